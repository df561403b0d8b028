//! Keeps the [`Expectation`] of each heartbeat and its record in line with each other.

use alloc::sync::Arc;

use campana_model::on_call::{
    OnCallStore,
    heartbeat::Expectation,
    record::{Content, Id, ON_CALL_RETENTION, Record},
};

use super::{HEARTBEAT_SETTLE_RECHECK, HeartbeatMonitor, RENEWAL_MARGIN, renewed, run_rules};
use crate::state::StateRef;

/// Returns the expectation in a record; `None` for any other record.
pub(super) const fn expectation_in(record: &Record) -> Option<Expectation> {
    if let Content::Expectation(expectation) = record.content { Some(expectation) } else { None }
}

impl HeartbeatMonitor {
    /// Learns from a peer's expectation, whether or not its record wins the merge.
    pub(in crate::on_call) fn on_peer_expectation(
        &mut self,
        state: &StateRef<'_>,
        heartbeat: &Id,
        record: &Record,
    ) {
        let Some((&index, theirs)) = self.by_key.get(heartbeat).zip(expectation_in(record)) else {
            return;
        };
        let status = &mut Arc::make_mut(&mut self.statuses)[index];
        status.expectation.merge(run_rules(state.config, &status.heartbeat), &status.last, theirs);
        self.schedules[index].expectation_at = state.now.instant;
        self.timers.set(index, state.now.instant);
    }

    /// Brings a heartbeat's expectation up to date with its last sign and the record, and then the
    /// record with the expectation. That waits until the member is settled: what it has derived
    /// from an old or empty disk must not replace what its peers know.
    pub(super) fn check_expectation(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        index: usize,
    ) {
        let now = state.now;
        let status = &mut Arc::make_mut(&mut self.statuses)[index];
        let schedule = &mut self.schedules[index];
        let (id, rules) =
            (status.heartbeat.expectation_id(), run_rules(state.config, &status.heartbeat));
        let stored = records.get(&id).and_then(expectation_in);
        status.expectation.follow(rules, &status.last);
        if let Some(stored) = stored {
            status.expectation.merge(rules, &status.last, stored);
        }
        for rollback in &status.rollbacks {
            status.expectation.excuse_rollback(rules, rollback);
        }
        if !self.is_settled {
            schedule.expectation_at = now.instant + HEARTBEAT_SETTLE_RECHECK;
            return;
        }
        let own = status.expectation.get();
        let is_edited = core::mem::take(&mut schedule.is_edited);
        let is_outdated = |stored: Expectation| {
            stored != own && (is_edited || status.expectation.replaces(&stored, &status.last))
        };
        match records.get(&id) {
            Some(old) if !stored.is_some_and(is_outdated) => {
                if old.expires_at <= now.wall + RENEWAL_MARGIN {
                    records.put(id.clone(), renewed(old, now.wall), true);
                }
            }
            _ => {
                let expires_at = now.wall + ON_CALL_RETENTION;
                records.write(now.wall, id.clone(), expires_at, Content::Expectation(own));
            }
        }
        let expires_at = records.get(&id).expect("it was found or written").expires_at;
        schedule.expectation_at = now.instant + (expires_at - RENEWAL_MARGIN).since(now.wall);
    }
}
