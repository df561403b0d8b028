//! Collects the [evidence](Evidence) about firings from posts, flushes and the notification log,
//! for acknowledgements and the counts of escalations.

use alloc::sync::Arc;
use core::ops::Range;

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_model::{
    alert::{
        self,
        firing::{Cause, End, Evidence, POST_SPREAD, Transition, Update},
    },
    nflog::{Key, Notified},
    on_call::OnCallStore,
};

use crate::{context::Context, delivery::Plan, state::Downtime};

/// The period that evidence misses if it is complete.
const NOTHING: Range<Timestamp> = Timestamp::ZERO..Timestamp::ZERO;

/// Applies evidence to everything that lasts for one firing of an alert.
pub fn apply(records: &mut OnCallStore, now: Timestamp, hash: u64, evidence: Evidence) {
    records.update_acknowledgements(now, hash, evidence, &NOTHING);
    update_pages(records, now, hash, evidence, &NOTHING);
}

/// Applies evidence to the counts and the unanswered messages of an alert.
fn update_pages(
    records: &mut OnCallStore,
    now: Timestamp,
    hash: u64,
    evidence: Evidence,
    misses: &Range<Timestamp>,
) {
    records.update_messages(now, hash, evidence, |_, _, message| !misses.contains(&message.as_of));
    records.update_counts(now, hash, evidence, |_, _, count| {
        !count.since.is_some_and(|at| misses.contains(&at))
    });
}

/// Handles the post of a firing alert, with the `start` that its sender gave. Returns whether
/// that changed a record.
pub fn on_posted(cx: &mut Context<'_>, update: &Update, start: Option<Timestamp>) -> bool {
    let now = cx.state.now.wall;
    let entry = cx.state.alert(update.id);
    let records = &mut *cx.records;
    let hash = entry.nflog_hash;
    let unpublished = records.unpublished();
    let (end, misses) = match update.transition {
        Transition::New => {
            // A peer that has stayed knows how the firings ended that began in the meantime.
            let since = cx.state.downtime.resumed_at();
            let have_stayed = cx.cluster.is_some_and(|cluster| {
                cluster.have_stayed(cx.state.now.instant.before(now.since(since)))
            });
            let misses = if have_stayed { since..Timestamp::MAX } else { NOTHING };
            (End::before(&entry.alert, since), misses)
        }
        Transition::Refired(end) => ((!update.was_kept_by_peer).then_some(end), NOTHING),
        Transition::Renewed | Transition::Resolved(_) => (None, NOTHING),
    };
    if let Some(evidence) = end.map(|end| Evidence::Refired(end, start)) {
        let was_acknowledged = records.acknowledgements().covers(hash, now);
        records.update_acknowledgements(now, hash, evidence, &misses);
        let has_lost_acknowledgement =
            || was_acknowledged && !records.acknowledgements().covers(hash, now);
        if entry.groups == 0 || has_lost_acknowledgement() {
            update_pages(records, now, hash, evidence, &misses);
        } else {
            // An unattended alert that flaps between two flushes keeps its count, or it would never
            // escalate. So its messages can still be answered.
            let before = update.before;
            let evidence = Evidence::Flapped(entry.alert.starts_at.at);
            records.update_messages(now, hash, evidence, |records, id, message| {
                let until = records.covers_until(id, message, hash);
                let was_covered = before.starts_at <= until + POST_SPREAD;
                was_covered && entry.alert.starts_at.at > until
            });
        }
    }
    if let Some(start) = start {
        apply(records, now, hash, Evidence::FiresSince(start));
    }
    records.unpublished() > unpublished
}

/// Handles the post that resolves an alert. An acknowledged firing ends at once, and not at the
/// next flush: only the records outlast a rolling restart with empty disks.
pub fn on_resolution_posted(cx: &mut Context<'_>, id: AlertId) {
    let now = cx.state.now.wall;
    let entry = cx.state.alert(id);
    if cx.records.acknowledgements().covers(entry.nflog_hash, now) {
        on_resolved(cx.records, now, entry, cx.state.downtime);
    }
}

/// Handles an alert that a flush has found resolved.
pub(super) fn on_resolved(
    records: &mut OnCallStore,
    now: Timestamp,
    entry: &alert::Entry,
    downtime: &Downtime,
) {
    let Some(evidence) = End::of(&entry.alert, now).map(Evidence::Ended) else { return };
    // The expiry of a restored alert says nothing about a firing that only the peers have seen.
    let misses = if entry.restored.is_unconfirmed { downtime.period() } else { NOTHING };
    records.update_acknowledgements(now, entry.nflog_hash, evidence, &misses);
    update_pages(records, now, entry.nflog_hash, evidence, &misses);
}

/// Ends the counts of the resolved alerts in a delivered notification. A retry, or a
/// delivery that waited for this member's turn, can find a resolution that no flush does, and the
/// receiver takes the next firing for a new one.
pub fn on_delivered(cx: &mut Context<'_>, plan: &Plan) {
    let now = cx.state.now.wall;
    let resumed_at = cx.state.downtime.resumed_at();
    let sent = plan.integration.sent_alerts(&plan.notification);
    for copy in sent.filter(|copy| copy.resolved && copy.alert.updated_at >= resumed_at) {
        if let Some(end) = End::of(&copy.alert, plan.as_of) {
            cx.records.update_counts(now, copy.hash, Evidence::Ended(end), |_, _, _| true);
        }
    }
}

/// Handles the resolutions in a peer's log entry. The peer may be one that records no ends.
pub(crate) fn on_peer_entry(
    records: &mut OnCallStore,
    now: Timestamp,
    config: &Config,
    key: &Key,
    entry: &Notified,
) {
    let recorded =
        entry.notes().resolutions.iter().map(|resolution| (resolution.hash, resolution.at));
    // An entry without a lineage may be from Alertmanager. That remembers no alerts, so its
    // notifications describe the present: its resolved alerts have ended by the entry's time.
    let lacks_lineage = entry.lineage().is_none();
    let others: &[u64] = if lacks_lineage { &entry.resolved } else { &[] };
    // An entry that has moved with its integration has a later time, and no lineage at all.
    let is_moved = entry.notes().lineage.is_empty();
    let others = others.iter().filter(|hash| !(is_moved && entry.resolution(**hash).is_some()));
    // A digest or a retry also logs resolutions that no flush has found. If those were not sent
    // either, a flap must keep its count. A peer whose flush finds one ends the count itself.
    let ends_pages = lacks_lineage || config.sends_resolved(key);
    for (hash, at) in recorded.chain(others.map(|hash| (*hash, entry.timestamp))) {
        let at = at.min(now);
        let evidence = Evidence::Ended(End::new(at, at, Cause::Resolved));
        records.update_acknowledgements(now, hash, evidence, &NOTHING);
        if ends_pages {
            update_pages(records, now, hash, evidence, &NOTHING);
        }
    }
}

/// Handles a log entry that was written, here or by a peer.
pub fn on_entry(
    records: &mut OnCallStore,
    now: Timestamp,
    config: &Config,
    key: &Key,
    entry: &Notified,
) {
    if !entry.resolved.is_empty() && config.sends_resolved(key) {
        // With the time of the entry, all members write the same records.
        let at = if now.since(entry.timestamp) < POST_SPREAD { entry.timestamp } else { now };
        let evidence = Evidence::ResolutionSent(entry.timestamp);
        // A count starts with its first receiver, so only a resolution to that one is final. A step
        // can get a false one from a member that no sender reaches.
        let is_first = |records: &OnCallStore, source: &Arc<str>| {
            let people = config.roster(records.overrides()).selected(source, at);
            people.chain([source]).any(|receiver| *receiver == key.receiver)
        };
        for &hash in &*entry.resolved {
            records.update_acknowledgements(at, hash, evidence, &NOTHING);
            records.update_messages(at, hash, evidence, |_, _, _| true);
            records
                .update_counts(at, hash, evidence, |records, source, _| is_first(records, source));
        }
    }
}
