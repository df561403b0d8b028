//! The submission of the acknowledge page's forms, which work without JavaScript.

use alloc::{boxed::Box, format, string::String, vec::Vec};

use campana_base::time::duration::parse_prometheus;
use campana_labels::Mode;
use campana_model::on_call::{
    AcknowledgementDraft, EscalationDraft, EscalationError, submission::AlertsSubmission,
};
use campana_snapshot::request::{self, Request, RequestError, RequestResult};

use super::{
    Head, Response, Site,
    decode::limit_to_seen,
    form::{Fields, record_id},
    head::parse_query,
    route::Endpoint,
};
use crate::ui::{self, About, Outcome};

/// Parses a submitted form, which creates an acknowledgement, expires one, or escalates.
pub(super) fn read(pairs: &Fields) -> Result<Request, String> {
    let all = |name| pairs.iter().filter(move |(key, _)| key == name).map(|(_, text)| &**text);
    let last = |name| all(name).next_back().unwrap_or_default().trim();
    if !last("expire").is_empty() {
        let id = last("expire").into();
        let parts = Vec::from_iter(all("part").map(|page| (!page.is_empty()).then(|| page.into())));
        return Ok(if parts.is_empty() {
            Request::ExpireAcknowledgement(id)
        } else {
            Request::ExpireAcknowledgementParts { id, parts }
        });
    }
    let sets = ui::parse_matcher_sets(Mode::Utf8, all("matchers"))
        .map_err(|why| unchanged(&format!("{why}")))?;
    let duration = Some(last("duration")).filter(|it| !it.is_empty()).map(parse_prometheus);
    let duration = duration
        .transpose()
        .map_err(|why| unchanged(&format!("{why}; use a duration such as 2h")))?;
    let draft =
        AcknowledgementDraft::new(sets, last("author").into(), last("comment").into(), duration);
    let fingerprints = all("fingerprints").next_back().map(|it| it.split(','));
    let mut draft = limit_to_seen(draft, fingerprints, all("seenAt").next_back())
        .map_err(|why| unchanged(&why))?;
    let acknowledgements = last("acknowledgements").split(' ').map(Into::into).collect();
    draft.submission = record_id(pairs).map(|id| AlertsSubmission { id, acknowledgements });
    if !last("escalate").is_empty() {
        let receiver = all("receiver").next_back();
        if all("to").next_back().is_some_and(|choice| choice != receiver.unwrap_or_default()) {
            return Err(unchanged(
                "the button did not have your choice yet; check it, and try again",
            ));
        }
        let receiver = receiver.map(Into::into);
        return Ok(Request::Escalate(Box::new(EscalationDraft { selection: draft, receiver })));
    }
    Ok(Request::Acknowledge(Box::new(draft)))
}

/// Responds to a submitted form, usually by returning to its page. Returns `None` for the errors
/// that any request can get.
pub(super) fn respond(site: &Site, head: &Head<'_>, result: &RequestResult) -> Option<Response> {
    let refuse = |reason: &str| Some(site.refuse_form(head, Endpoint::AcknowledgeForm, reason));
    let (outcome, record) = match result {
        Ok(
            request::Response::Acknowledged(id)
            | request::Response::AcknowledgedWithoutPages { id, .. },
        ) => (Outcome::ACKNOWLEDGED, Some(&**id)),
        Ok(request::Response::Escalated(it)) => (Outcome::ESCALATED, Some(&*it.id)),
        Ok(request::Response::AlreadyEnded) => (Outcome::ALREADY_ENDED, None),
        Ok(_) => (Outcome::UNACKNOWLEDGED, None),
        Err(RequestError::NotFound) => (Outcome::NOT_FOUND, None),
        Err(RequestError::Escalation(EscalationError::Outdated)) => (Outcome::OUTDATED, None),
        Err(
            RequestError::NothingToAcknowledge
            | RequestError::Escalation(EscalationError::NoAlerts),
        ) => (Outcome::LATE, None),
        Err(RequestError::Escalation(why)) => {
            return refuse(&format!("Nothing was escalated: {why}."));
        }
        Err(RequestError::Invalid(error)) => return refuse(&unchanged(error)),
        Err(error @ RequestError::OnlyPagesMatch(_)) => {
            return refuse(&unchanged(&format!("{error}")));
        }
        Err(_) => return None,
    };
    let prefix = &site.mount.link_prefix(head);
    let about = About { prefix, mode: site.mode, build: &site.build };
    let query = parse_query(head.raw_query().unwrap_or_default());
    Some(Response::redirect(303, outcome.link(about, &query, record), false))
}

fn unchanged(why: &str) -> String {
    format!("Nothing was acknowledged or escalated: {why}.")
}
