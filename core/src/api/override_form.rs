//! The submission of the On-call page's forms, which work without JavaScript.

use alloc::{boxed::Box, format, string::String};

use super::{Head, Response, Site, head::parse_query};
use crate::{
    on_call::{OverrideDraft, parse_shift_time},
    request::{self, Request, RequestError, RequestResult},
    ui::{self, About},
};

/// Parses a submitted form, which creates an override or ends one.
pub(super) fn read(body: &[u8]) -> Result<Request, Response> {
    let pairs = parse_query(&String::from_utf8_lossy(body));
    // An optional field follows the hidden field with its default.
    let last = |name: &str| {
        let found = pairs.iter().rfind(|(key, text)| key == name && !text.trim().is_empty());
        found.map(|(_, text)| &**text)
    };
    if let Some(id) = last("expire") {
        return Ok(Request::EndOverride(id.into()));
    }
    let time = |name| {
        let time = last(name).map(|text| parse_shift_time(text, last("zone").unwrap_or("UTC")));
        time.transpose().map_err(|why| refuse(&why))
    };
    let [schedule, person, author] =
        [last("schedule"), last("person"), last("author").or(last("person"))]
            .map(|it| it.unwrap_or_default().into());
    let mut draft = OverrideDraft::new(schedule, person, author);
    (draft.starts_at, draft.ends_at) = (time("start")?, time("end")?);
    Ok(Request::CreateOverride(Box::new(draft)))
}

/// Responds to a submitted form, usually by returning to its schedule. Returns `None` for the
/// errors that any request can get.
pub(super) fn respond(site: &Site, head: &Head<'_>, result: &RequestResult) -> Option<Response> {
    let is_created = match result {
        Ok(it) => matches!(it, request::Response::OverrideCreated(_)),
        Err(RequestError::NotFound) => return Some(refuse("this server has no such override")),
        Err(RequestError::Invalid(error)) => return Some(refuse(error)),
        Err(_) => return None,
    };
    let prefix = &site.mount.link_prefix(head);
    let about = About { prefix, mode: site.mode, build: &site.build };
    let query = parse_query(head.raw_query().unwrap_or_default());
    let schedule = query.iter().find(|it| it.0 == "schedule").map(|it| &*it.1);
    Some(Response::redirect(303, ui::changed_schedule_link(about, schedule, is_created), false))
}

fn refuse(why: &str) -> Response {
    Response::text(400, format!("The schedule is unchanged: {why}. Go back and try again.\n"))
}
