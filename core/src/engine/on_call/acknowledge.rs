//! Creates and expires acknowledgements.

use alloc::sync::Arc;
use core::time::Duration;

use crate::{
    alert,
    config::Config,
    engine::state::State,
    nflog::hashes::has,
    on_call::{
        Acknowledgement, AcknowledgementDraft, AcknowledgementError, OnCallStore,
        acknowledgement::ACKNOWLEDGEMENTS_MAX,
    },
    silence::NotFound,
    time::Timestamp,
};

/// Acknowledges the matching alerts that fire now.
pub(in crate::engine) fn create(
    now: Timestamp,
    draft: &AcknowledgementDraft,
    state: &mut State,
    records: &mut OnCallStore,
) -> Result<Acknowledgement, AcknowledgementError> {
    let id = state.next_id();
    store(now, (id, draft), state.alerts().iter().map(|(_, it)| it), state.config(), records)
}

/// Acknowledges those of `alerts` that match and fire now, under a given ID.
pub(in crate::engine) fn store<'a>(
    now: Timestamp,
    (id, draft): (Arc<str>, &AcknowledgementDraft),
    alerts: impl Iterator<Item = &'a alert::Entry>,
    config: &Config,
    records: &mut OnCallStore,
) -> Result<Acknowledgement, AcknowledgementError> {
    let all = records.acknowledgements();
    if all.iter().filter(|it| all.is_active(it, now)).count() >= ACKNOWLEDGEMENTS_MAX {
        return Err(AcknowledgementError::TooMany);
    }
    let new = draft.accept(now, &config.extensions().acknowledgements, alerts, id)?;
    records.write_acknowledgement(now, &new, config.extensions().steps.longest);
    Ok(new)
}

/// Ends an acknowledgement, for all its alerts or `only` for some. Returns it, unless it had
/// already ended.
pub(in crate::engine) fn expire(
    now: Timestamp,
    id: &str,
    only: Option<&[u64]>,
    records: &mut OnCallStore,
) -> Result<Option<Acknowledgement>, NotFound> {
    let mut ended =
        Arc::unwrap_or_clone(records.acknowledgements().get(id).ok_or(NotFound)?.clone());
    if ended.ends_at <= now {
        return Ok(None);
    }
    let all = records.acknowledgements();
    let mut open = ended.alerts.to_vec();
    open.retain(|it| all.end(&ended, *it).is_none_or(|end| !end.holds()));
    if let Some(own) = only.filter(|own| !open.iter().all(|it| has(own, *it))) {
        open.retain(|it| has(own, *it));
        open.iter().for_each(|it| records.release(now, *it, &ended.id));
        return Ok((!open.is_empty()).then_some(ended));
    }
    ended.ends_at = now;
    records.write_acknowledgement(now, &ended, Duration::ZERO);
    Ok(Some(ended))
}
