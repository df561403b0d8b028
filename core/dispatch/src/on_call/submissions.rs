//! Answers the forms of the web UI that must not be applied: those that are sent again, and those
//! that are out of date.

use alloc::{boxed::Box, format, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::on_call::{AcknowledgementDraft, Escalated, OnCallStore, OverrideDraft};
use campana_snapshot::request::{RequestError, Response};

use crate::state::State;

/// Returns the response to a form that has already acknowledged or escalated.
///
/// # Errors
/// The alerts have an acknowledgement that the form did not show.
pub fn screen_alerts(
    now: Timestamp,
    draft: &AcknowledgementDraft,
    state: &State,
    records: &OnCallStore,
) -> Result<Option<Response>, RequestError> {
    let Some(submission) = &draft.submission else { return Ok(None) };
    let (id, known) = (submission.id.clone(), records.acknowledgements());
    if let Some(earlier) = known.get(&id) {
        let is_active = known.is_active(earlier, now);
        return Ok(Some(if is_active {
            Response::Acknowledged(id)
        } else {
            Response::AlreadyEnded
        }));
    }
    if records.manual_escalations().contains(&id) {
        return Ok(Some(Response::Escalated(Box::new(Escalated {
            id,
            steps: Vec::new(),
            open_pages: Vec::new(),
        }))));
    }
    let selected = state.alerts().iter().filter(|(_, entry)| draft.selects(entry, now));
    let mut active = selected.flat_map(|(_, entry)| known.all_active(entry.nflog_hash, now));
    match active.find(|other| !submission.acknowledgements.contains(&other.id)) {
        Some(unseen) => {
            outdated(&format!("{} has acknowledged some of the alerts", unseen.created_by))
        }
        None => Ok(None),
    }
}

/// Returns the response to a form that has already created its override.
///
/// # Errors
/// The overrides have changed since the form loaded.
pub fn screen_shift(
    now: Timestamp,
    draft: &OverrideDraft,
    records: &OnCallStore,
) -> Result<Option<Response>, RequestError> {
    let Some(submission) = &draft.submission else { return Ok(None) };
    let known = records.overrides();
    if let Some(earlier) = known.get(&submission.id) {
        let created = Response::OverrideCreated(earlier.id.clone());
        return Ok(Some(if now < earlier.ends_at { created } else { Response::AlreadyEnded }));
    }
    let requested = draft.starts_at.unwrap_or(now).max(now)..draft.ends_at.unwrap_or(now);
    // After Back, the form has loaded again, and so has another ID.
    let overlapping = known.of(&draft.schedule).filter(|other| other.overlaps(&requested));
    if let Some(winner) = overlapping.max_by_key(|other| (other.created_at, &other.id))
        && (&winner.person, &winner.created_by) == (&draft.person, &draft.created_by)
        && (winner.starts_at.max(now)..winner.ends_at) == requested
    {
        return Ok(Some(Response::OverrideCreated(winner.id.clone())));
    }
    let mut newer = known.of(&draft.schedule).filter(|other| other.created_at > submission.seen_at);
    if let Some(unseen) = newer.find(|other| other.overlaps(&requested)) {
        let (author, person) = (&unseen.created_by, &unseen.person);
        return outdated(&format!("{author} has put {person} on call in this period"));
    }
    // Times do not reveal an override that has been ended, or that a peer has sent late.
    if known.digest(&draft.schedule, &submission.shift) != submission.digest {
        return outdated("the overrides of this shift have changed");
    }
    Ok(None)
}

fn outdated(change: &str) -> Result<Option<Response>, RequestError> {
    Err(RequestError::Invalid(format!("{change} since the form loaded")))
}
