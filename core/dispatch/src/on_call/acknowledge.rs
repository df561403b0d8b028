//! Creates and expires acknowledgements.

use alloc::sync::Arc;
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::{
    alert,
    nflog::hashes::has,
    on_call::{
        Acknowledgement, AcknowledgementDraft, AcknowledgementError, OnCallStore,
        acknowledgement::ACKNOWLEDGEMENTS_MAX,
    },
    silence::NotFound,
};

use crate::context::Context;

/// Acknowledges the matching alerts that fire now, under a given ID. Without naming a page, only a
/// person whom it has reached answers it.
pub fn create(
    cx: &mut Context<'_>,
    id: Arc<str>,
    draft: &AcknowledgementDraft,
) -> Result<Acknowledgement, AcknowledgementError> {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let pages = cx.log.pages(config);
    let alerts = cx.state.alerts.iter().map(|(_, entry)| entry);
    let covered = alerts.filter(|entry| pages.is_answered_by(draft, entry, now));
    store(now, id, draft, covered, config, cx.records)
}

/// Acknowledges those of `alerts` that match and fire now, under a given ID.
pub(crate) fn store<'a>(
    now: Timestamp,
    id: Arc<str>,
    draft: &AcknowledgementDraft,
    alerts: impl Iterator<Item = &'a alert::Entry>,
    config: &Config,
    records: &mut OnCallStore,
) -> Result<Acknowledgement, AcknowledgementError> {
    let all = records.acknowledgements();
    let active = all.iter().filter(|acknowledgement| all.is_active(acknowledgement, now));
    if active.count() >= ACKNOWLEDGEMENTS_MAX {
        return Err(AcknowledgementError::TooMany);
    }
    let new = draft.accept(now, &config.extensions().acknowledgements, alerts, id)?;
    records.write_acknowledgement(now, &new, config.extensions().steps.longest);
    Ok(new)
}

/// Ends an acknowledgement, for all its alerts or `only` for some. Returns it, unless it had
/// already ended.
pub fn expire(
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
    let mut covered = ended.alerts.to_vec();
    covered.retain(|hash| all.end(&ended, *hash).is_none_or(|end| !end.holds()));
    // The acknowledgement also covers other alerts, for which it stays active.
    if let Some(selected) = only
        && !covered.iter().all(|hash| has(selected, *hash))
    {
        covered.retain(|hash| has(selected, *hash));
        for &hash in &covered {
            records.release(now, hash, &ended.id);
        }
        return Ok((!covered.is_empty()).then_some(ended));
    }
    ended.ends_at = now;
    records.write_acknowledgement(now, &ended, Duration::ZERO);
    Ok(Some(ended))
}
