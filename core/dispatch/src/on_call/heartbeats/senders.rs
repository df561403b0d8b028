//! The records and alerts of the senders that `expect` does not list.
//!
//! Each sender has a record with its last result, of which the later write wins. The alerts follow
//! from the records alone, so every member raises the same ones.

use alloc::{sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::{
    alert::AlertBatch,
    on_call::{
        Heartbeat, Heartbeats, OnCallStore,
        heartbeat::{
            FailedSender, Judgement,
            sender::{SenderFailure, other_senders},
        },
        job_result::Failure,
        record::{Content, Id, ON_CALL_RETENTION},
    },
};

use super::{
    HEARTBEAT_ALERT_VALIDITY, HEARTBEAT_SETTLE_RECHECK, HeartbeatMonitor, RENEWAL_MARGIN,
    Unflushed, raise, renewed, validity,
};
use crate::state::StateRef;

/// Maximum number of failed senders per heartbeat with their own alerts. The rest share one. A
/// success that clears nothing gets a record only while the heartbeat has fewer than this.
const FAILED_SENDERS_MAX: usize = 100;

/// Maximum number of senders' records per heartbeat. That of a cleared failure stays until no peer
/// can bring the failure back, so senders with ever new names would otherwise have no bound.
const SENDER_RECORDS_MAX: usize = 1000;

fn record_id(name: &Arc<str>, sender: &Labels) -> Id {
    Id::Sender(name.clone(), sender.nflog_hash())
}

fn failures(records: &OnCallStore, name: &Arc<str>) -> Vec<Arc<SenderFailure>> {
    records.senders(name).flatten().cloned().collect()
}

fn write_success(records: &mut OnCallStore, now: Timestamp, id: Id) {
    records.write(now, id, now + ON_CALL_RETENTION, Content::Sender(None));
}

/// Records that somebody has cleared a failure. Unlike a success, that ends its alert at once.
pub(super) fn write_cleared(records: &mut OnCallStore, now: Timestamp, id: Id) {
    records.write(now, id, now + ON_CALL_RETENTION, Content::SenderCleared);
}

fn renew(records: &mut OnCallStore, now: Timestamp, id: Id) {
    if let Some(old) = records.get(&id).filter(|old| old.expires_at <= now + RENEWAL_MARGIN) {
        let record = renewed(old, now);
        records.put(id, record, true);
    }
}

/// Records the failure of a sender, or of [`other_senders`] if there are too many.
pub(super) fn fail(
    records: &mut OnCallStore,
    now: Timestamp,
    name: &Arc<str>,
    sender: &Labels,
    failure: Failure,
) {
    let (failed, others) = (failures(records, name), other_senders());
    let failing_since =
        |sender: &Labels| failed.iter().find(|old| old.sender == *sender).map(|old| old.since);
    let named = failed.iter().filter(|old| !old.sender.is_empty() && old.sender != others);
    let has_room = named.count() < FAILED_SENDERS_MAX
        && (records.get(&record_id(name, sender)).is_some()
            || records.senders(name).count() < SENDER_RECORDS_MAX);
    let has_own_alert = has_room || sender.is_empty() || failing_since(sender).is_some();
    let sender = if has_own_alert { sender.clone() } else { others };
    let (id, since) = (record_id(name, &sender), failing_since(&sender).unwrap_or(now).min(now));
    let content = SenderFailure { sender, since, at: now, failure };
    records.write(now, id, now + ON_CALL_RETENTION, Content::Sender(Some(content.into())));
}

/// Records a success. Returns whether it has cleared a failure.
pub(super) fn succeed(
    records: &mut OnCallStore,
    now: Timestamp,
    heartbeats: &Heartbeats,
    Judgement { first, selected, sender, is_unlisted, .. }: &Judgement,
) -> bool {
    let name = &heartbeats.as_slice()[*first].name;
    let mut cleared = failures(records, name);
    cleared.retain(|failed| {
        // A reload may have listed the sender since its failure.
        let is_listed_now =
            || heartbeats.listing(*first, &failed.sender).iter().any(|own| selected.contains(own));
        failed.sender.is_empty() || failed.sender == *sender || is_listed_now()
    });
    for failed in &cleared {
        write_success(records, now, record_id(name, &failed.sender));
    }
    // A peer may know an earlier failure of this sender that has not arrived here yet.
    if *is_unlisted && !sender.is_empty() && cleared.iter().all(|old| old.sender != *sender) {
        let id = record_id(name, sender);
        if records.get(&id).is_some() || records.senders(name).count() < FAILED_SENDERS_MAX {
            write_success(records, now, id);
        }
    }
    !cleared.is_empty()
}

fn raise_sender(
    state: &StateRef<'_>,
    unflushed: &mut Unflushed,
    heartbeat: &Heartbeat,
    sender: &FailedSender,
    posts: &mut AlertBatch,
) {
    unflushed.on_raise(state, heartbeat, &sender.alert_labels, true);
    let period = validity(sender.report.since, state.now.wall);
    raise(&sender.alert_labels, &sender.annotations(heartbeat), period, posts);
}

impl HeartbeatMonitor {
    /// Reads the failed senders from the records into the status of the `first` heartbeat of a
    /// name, and renews those records. Returns the senders that it had before.
    pub(super) fn load_senders(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        first: usize,
    ) -> Vec<FailedSender> {
        let (now, heartbeats) = (state.now, &state.config.extensions().heartbeats);
        let heartbeat = &heartbeats.as_slice()[first];
        let mut failed = Vec::new();
        for report in failures(records, &heartbeat.name) {
            let listing = heartbeats.listing(first, &report.sender);
            if listing.is_empty() {
                renew(records, now.wall, record_id(&heartbeat.name, &report.sender));
                let alert_labels = heartbeat.sender_alert_labels(&report.sender);
                failed.push(FailedSender { alert_labels, report });
            } else {
                listing.into_iter().for_each(|index| self.adopt(state, index, &report));
            }
        }
        let status = &mut Arc::make_mut(&mut self.statuses)[first];
        core::mem::replace(&mut status.failed_senders, failed)
    }

    /// Hands a failure to the heartbeat that a reload has added for its sender.
    fn adopt(&mut self, state: &StateRef<'_>, index: usize, report: &SenderFailure) {
        let last = &mut Arc::make_mut(&mut self.statuses)[index].last;
        if !last.is_failure() && last.beat() < Some(report.at) {
            let SenderFailure { since, at, failure, .. } = report.clone();
            *last = last.failed(at, since, failure);
            self.schedules[index].on_failure_changed(state.now);
            self.timers.set(index, state.now.instant);
        }
    }

    /// Brings the alerts of a name's senders up to date with a report to this member.
    pub(super) fn on_sender_report(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        first: usize,
        posts: &mut AlertBatch,
    ) {
        let old = self.resolve_senders(state, records, first, posts);
        let status = &self.statuses[first];
        for sender in status.failed_senders.iter().filter(|sender| !old.contains(sender)) {
            raise_sender(state, &mut self.unflushed, &status.heartbeat, sender, posts);
        }
        let renewal = state.now.instant + HEARTBEAT_ALERT_VALIDITY / 3;
        let at = *self.schedules[first].senders_at.get_or_insert(renewal);
        self.timers.set(first, self.timers.get(first).map_or(at, |timer| timer.min(at)));
    }

    /// Brings the alerts of a name's senders up to date with their records, and renews them.
    pub(super) fn check_senders(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        first: usize,
        may_raise: bool,
        posts: &mut AlertBatch,
    ) {
        self.resolve_senders(state, records, first, posts);
        let status = &self.statuses[first];
        for sender in status.failed_senders.iter().filter(|_| may_raise) {
            raise_sender(state, &mut self.unflushed, &status.heartbeat, sender, posts);
        }
        let wait = if may_raise { HEARTBEAT_ALERT_VALIDITY / 3 } else { HEARTBEAT_SETTLE_RECHECK };
        self.schedules[first].senders_at =
            (!status.failed_senders.is_empty()).then_some(state.now.instant + wait);
    }

    /// As [`load_senders`](Self::load_senders), and resolves the alerts of the cleared ones.
    fn resolve_senders(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        first: usize,
        posts: &mut AlertBatch,
    ) -> Vec<FailedSender> {
        let old = self.load_senders(state, records, first);
        let status = &self.statuses[first];
        for cleared in old.iter().filter(|sender| !status.raises(&sender.alert_labels)) {
            self.unflushed.resolve(state, &cleared.alert_labels, posts);
        }
        old
    }
}
