//! Whether the run of a contact list has begun, by the evidence of the notification log.

use alloc::{sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{
    alert::{self, Watch},
    nflog::{Key, hashes::has},
    on_call::escalation::{ListEntry, is_delivered},
};

use crate::{
    context::Context,
    notification_log::{group_key, keys_of},
    pipeline::Flush,
};

/// Returns whether an entry of the run of another one was sent in a group, or is pending.
pub(crate) fn has_begun(
    cx: &Context<'_>,
    group_key: &Arc<str>,
    hash: u64,
    run: &ListEntry,
) -> bool {
    has_page_since(cx, group_key, hash, &run.step.receiver, run.start)
}

/// Starts the lists of a group's alerts now whose person has had no page, although their first
/// entry was due a while ago. Otherwise that person would get all overdue entries at once.
pub(super) fn start_late_lists(cx: &mut Context<'_>, own_key: &Arc<str>, flush: &Flush<'_>) {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    // Only the log of the peers shows whether they have paged.
    if !config.extensions().schedules.has_delays() || !cx.is_synced {
        return;
    }
    for id in &flush.alerts {
        let entry = cx.state.alert(*id);
        let alert::Entry { alert, nflog_hash: hash, watch, .. } = entry;
        if alert.is_resolved(now) || *watch == Watch::Lingering {
            continue;
        }
        let schedule = cx.schedule();
        // The routes that select a person share one run, which another one may have begun.
        let is_paged = |receiver: &str| {
            let keys = entry.routes.iter().map(|route| group_key(config.tree.route(*route), entry));
            let mut keys = keys.chain([own_key.clone()]);
            keys.any(|key| has_page_since(cx, &key, *hash, receiver, Timestamp::EPOCH))
        };
        let on_call = schedule.on_call_receivers(&flush.route.receiver);
        let unpaged = Vec::from_iter(on_call.filter(|receiver| !is_paged(receiver)));
        if unpaged.is_empty() {
            continue;
        }
        let steps = schedule.steps(&flush.route.receiver, *hash, alert);
        let late = steps.iter().filter(|step| {
            step.entry.is_none() && step.due_at <= now && unpaged.contains(&&step.receiver)
        });
        for list in Vec::from_iter(late.filter_map(|step| schedule.late_list(*hash, step))) {
            cx.records.write_list_start(now, *hash, list);
        }
    }
}

/// Returns whether a receiver that `on_call` selects lacks a page, or has had one `since` a time.
fn has_page_since(
    cx: &Context<'_>,
    group_key: &Arc<str>,
    hash: u64,
    on_call: &str,
    since: Timestamp,
) -> bool {
    let has_page = |key: Key| {
        let entry = cx.log.get(&key);
        has(cx.log.pending_alerts(&key), hash)
            || is_delivered(entry, hash, since)
            || entry.is_some_and(|entry| entry.is_unconfirmed(hash) && entry.timestamp >= since)
    };
    let selected = cx.schedule().roster().selected(on_call, cx.state.now.wall);
    selected
        .flat_map(|name| keys_of(cx.state.config.receiver(name), group_key.clone()))
        .any(has_page)
}
