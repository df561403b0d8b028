//! Ends the state that only a successful notification would otherwise remove.

use alloc::vec::Vec;
use core::time::Duration;

use super::Notifier;
use crate::{
    alert,
    engine::context::Context,
    group::{FlushInProgress, FlushResult},
    nflog::{
        Key,
        hashes::{has, sorted},
    },
};

/// How long a process tries to deliver a resolution at least, even after a long downtime or with a
/// shorter `--data.retention`.
const RESOLUTION_RETRY_MIN: Duration = Duration::from_secs(3600);

impl Notifier {
    /// Removes the alerts that are past their retention from the group of a flush that has failed,
    /// or has found a failing delivery still open. Poll afterwards.
    #[cold]
    pub(in crate::engine) fn expire_resolved(
        &mut self,
        cx: &mut Context<'_>,
        result: &mut FlushResult,
    ) {
        let (now, config, id) = (cx.state.now, cx.state.config, result.flight.group);
        let Some(group) = cx.state.groups.get(id) else { return };
        let keys: Vec<Key> =
            cx.log.used_keys(config, config.tree.route(group.route), group.key.clone()).collect();
        let is_failing =
            |key: &Key| self.open.contains(key) && cx.health.failure(&key.receiver).is_some();
        if result.flight.errors.is_empty() && !keys.iter().any(is_failing) {
            return;
        }
        let mut resolved = result.flight.resolved.clone();
        resolved.retain(|it| {
            cx.state.alerts.get(it.0).is_some_and(|it| is_past_retention(cx, &keys, it))
        });
        if resolved.is_empty() {
            return;
        }
        let flush = FlushInProgress { errors: Vec::new(), held: false, resolved, ..result.flight };
        FlushResult { left: result.left, gone: result.gone, .. } =
            cx.state.groups.settle(now.instant, flush, cx.state.alerts);
        let [left, members] = [&result.left[..], cx.state.members(id)]
            .map(|ids| sorted(ids.iter().map(|it| cx.state.alert(*it).nflog_hash).collect()));
        for key in keys {
            cx.log.forget(now.wall, &key, &left, |hash| has(&members, hash));
            if result.gone.is_some() {
                self.withdraw(cx, Some(id), key);
            }
        }
    }

    /// Removes the failures, counts and leases that no delivery will use again.
    pub(in crate::engine) fn sweep(&mut self, cx: &Context<'_>) {
        self.limits.sweep(cx, &self.deliveries);
        self.failed.retain(|key, _| cx.state.config.receiver(&key.receiver).is_some());
        let is_pending = |key: &Key| {
            self.open.contains(key) || self.failed.contains_key(key) || self.limits.has_summary(key)
        };
        self.leases.sweep(cx.state.now.instant, is_pending);
    }
}

/// Returns whether the resolution of an alert is too old to be retried under these keys.
pub(super) fn is_past_retention(cx: &Context<'_>, keys: &[Key], entry: &alert::Entry) -> bool {
    let (now, alert) = (cx.state.now.wall, &entry.alert);
    now.since(alert.ends_at.at.max(alert.updated_at)) > cx.log.retention().max(RESOLUTION_RETRY_MIN)
        && now.since(cx.state.downtime.resumed_at()) > RESOLUTION_RETRY_MIN
        && !keys.iter().any(|key| has(cx.log.owed(key), entry.nflog_hash))
}
