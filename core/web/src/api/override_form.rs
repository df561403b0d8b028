//! The submission of the On-call page's forms, which work without JavaScript.

use alloc::{boxed::Box, format, string::String};

use campana_base::{
    hash::Fingerprint,
    time::{Timestamp, rfc3339::parse_rfc3339},
};
use campana_model::on_call::{OverrideDraft, submission::ShiftSubmission, typed_time::parse_field};
use campana_snapshot::request::{self, Request, RequestError, RequestResult};

use super::{
    Head, Response, Site,
    form::{Fields, record_id},
    head::parse_query,
    route::Endpoint,
};
use crate::ui::{About, OverrideOutcome};

/// Parses a submitted form, which creates an override or ends one.
pub(super) fn read(fields: &Fields) -> Result<Request, String> {
    let last = |name: &str| {
        let found = fields.iter().rfind(|(key, text)| key == name && !text.trim().is_empty());
        found.map(|(_, text)| &**text)
    };
    if let Some(id) = last("expire") {
        return Ok(Request::EndOverride(id.into()));
    }
    let exact = |name| Some(parse_rfc3339(last(name)?).ok()?.at);
    let zone = last("zone").unwrap_or("UTC");
    let time = |name, shown: Option<Timestamp>| {
        let Some(text) = last(name) else { return Ok(shown) };
        parse_field(text, zone, shown).map(Some).map_err(|why| unchanged(&why))
    };
    let [schedule, person, author] =
        [last("schedule"), last("person"), last("author").or(last("person"))]
            .map(|text| text.unwrap_or_default().into());
    let mut draft = OverrideDraft::new(schedule, person, author);
    let (start, end) = (exact("shiftStart"), exact("shiftEnd"));
    (draft.starts_at, draft.ends_at) = (time("start", start)?, time("end", end)?);
    let submission = |id| {
        let digest = Fingerprint(u64::from_str_radix(last("overrides")?, 16).ok()?);
        Some(ShiftSubmission { id, shift: start?..end?, digest, seen_at: exact("seenAt")? })
    };
    if let Some(id) = record_id(fields) {
        draft.submission = Some(submission(id).ok_or_else(|| unchanged("the form is incomplete"))?);
    }
    Ok(Request::CreateOverride(Box::new(draft)))
}

/// Responds to a submitted form, usually by returning to its schedule. Returns `None` for the
/// errors that any request can get.
pub(super) fn respond(site: &Site, head: &Head<'_>, result: &RequestResult) -> Option<Response> {
    let refuse = |why| Some(site.refuse_form(head, Endpoint::OverrideForm, &unchanged(why)));
    let outcome = match result {
        Ok(request::Response::OverrideCreated(id)) => OverrideOutcome::Created((**id).into()),
        Ok(request::Response::AlreadyEnded) => OverrideOutcome::AlreadyEnded,
        Ok(_) => OverrideOutcome::Ended,
        Err(RequestError::NotFound) => return refuse("this server has no such override"),
        Err(RequestError::Invalid(error)) => return refuse(error),
        Err(_) => return None,
    };
    let prefix = &site.mount.link_prefix(head);
    let about = About { prefix, mode: site.mode, build: &site.build };
    let query = parse_query(head.raw_query().unwrap_or_default());
    let schedule = query.iter().find(|(name, _)| name == "schedule").map(|(_, value)| &**value);
    Some(Response::redirect(303, outcome.link(about, schedule), false))
}

fn unchanged(why: &str) -> String {
    format!("The schedule is unchanged: {why}.")
}
