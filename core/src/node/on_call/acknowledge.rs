//! Writes acknowledgements to the notification log.

use alloc::sync::Arc;

use crate::{
    node::{
        notification_log::{Change, NotificationLog},
        state::State,
    },
    on_call::{
        Acknowledgement, AcknowledgementDraft, AcknowledgementError,
        acknowledgement::ACKNOWLEDGEMENTS_MAX,
    },
    silence::NotFound,
    time::Timestamp,
};

/// Acknowledges the matching alerts that fire now.
pub(super) fn create(
    now: Timestamp,
    draft: &AcknowledgementDraft,
    state: &mut State,
    log: &mut NotificationLog,
) -> Result<Acknowledgement, AcknowledgementError> {
    let all = log.acknowledgements();
    if all.iter().filter(|it| all.is_active(it, now)).count() >= ACKNOWLEDGEMENTS_MAX {
        return Err(AcknowledgementError::TooMany);
    }
    let id = state.next_id();
    let (settings, alerts) = (&state.config().extensions().acknowledgements, state.alerts().iter());
    let new = draft.accept(now, settings, alerts.map(|(_, it)| it), id)?;
    log.put(now, &new.key(), new.to_entry(now, None), Change::Shared);
    Ok(new)
}

/// Ends an acknowledgement. Returns it, unless it had already ended.
pub(super) fn expire(
    now: Timestamp,
    id: &str,
    log: &mut NotificationLog,
) -> Result<Option<Acknowledgement>, NotFound> {
    let mut ended = Arc::unwrap_or_clone(log.acknowledgements().get(id).ok_or(NotFound)?.clone());
    if ended.ends_at <= now {
        return Ok(None);
    }
    ended.ends_at = now;
    let key = ended.key();
    log.put(now, &key, ended.to_entry(now, log.get(&key)), Change::Shared);
    Ok(Some(ended))
}

/// Ends the acknowledgements of an alert that has resolved, so that none covers its next firing.
/// Returns whether it had any.
pub(super) fn on_resolved(now: Timestamp, hash: u64, log: &mut NotificationLog) -> bool {
    let records = log.acknowledgements().resolutions(hash, now);
    let had_any = !records.is_empty();
    for (key, entry) in records {
        log.put(now, &key, entry, Change::Shared);
    }
    had_any
}
