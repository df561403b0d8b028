//! The heartbeat monitor: tracks the last beats, stores and shares them, and raises and resolves
//! `HeartbeatMissing`.
//!
//! The last beat is exact in memory. Its record follows at a limited rate.
//! Every member raises the alert itself, with labels and a start that follow from the record, so
//! the cluster deduplicates it like an alert that Prometheus sends to all members.

mod clock;
mod expectations;
mod senders;
mod unflushed;

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::{
    id::GroupId,
    time::{Deadline, Instant, Now, Reason, Stamp, Timestamp, earliest_of},
    timer::Timers,
};
use campana_config::Config;
use campana_labels::Labels;
use campana_model::{
    alert::{AlertBatch, AlertTimes, AtStop, Entry, Store},
    nflog::notified::CLOCK_SKEW_MAX,
    on_call::{
        Heartbeat, HeartbeatStatus, Heartbeats, OnCallStore, Period,
        heartbeat::{
            ALERT_NAME, HEARTBEAT_GAP_DIVISOR, Judgement, NAME_LABEL, OwnExpectation, RunRules,
            Sign,
        },
        job_result::{Failure, Outcome},
        record::{Id, ON_CALL_RETENTION, Record},
    },
    page_label::is_page,
};
use campana_storage::history::detail::Detail;

use self::{clock::ClockWatch, expectations::expectation_in, unflushed::Unflushed};
use super::heartbeat_failures::OpenFailure;
use crate::{pipeline::Flush, state::StateRef};

/// How long before its expiry a record is renewed, which is also how long after it was written.
const RENEWAL_MARGIN: Duration = Duration::from_secs(ON_CALL_RETENTION.as_secs() / 2);

/// A heartbeat's timer that is this late means that the process was paused and missed beats. A
/// long regrouping counts as a pause too, which delays the alert once, by the grace period.
const HEARTBEAT_PAUSE_MIN: Duration = Duration::from_secs(2);

/// Beats from alert posts are stored and gossiped at most this many times per timeout. It must
/// exceed two, so that peers receive a delayed beat well before their own timeout.
const HEARTBEAT_WRITES_PER_TIMEOUT: u32 = 4;

/// The longest delay before a beat from an alert post is written, and so the most by which a crash
/// sets the last beat back.
const HEARTBEAT_WRITE_DELAY_MAX: Duration = Duration::from_secs(5 * 60);

/// How long `HeartbeatMissing` fires unless it is renewed, which happens after a third of that. It
/// expires if a version without heartbeats takes over the data directory.
const HEARTBEAT_ALERT_VALIDITY: Duration = Duration::from_secs(15 * 60);

/// How often a missing heartbeat checks whether the cluster has settled.
const HEARTBEAT_SETTLE_RECHECK: Duration = Duration::from_secs(1);

/// The state of the configured heartbeats. Its indexes are those of [`Heartbeats::as_slice`].
#[derive(Debug, Default)]
pub(super) struct HeartbeatMonitor {
    /// Shared with views.
    statuses: Arc<Vec<HeartbeatStatus>>,
    schedules: Vec<Schedule>,
    by_key: BTreeMap<Id, usize>,
    timers: Timers<usize>,
    orphans: Option<Orphans>,
    unflushed: Unflushed,
    /// `None` if no heartbeat has a schedule.
    clock: Option<ClockWatch>,
    /// Whether this member had the state of its peers at the last timer.
    is_settled: bool,
    is_disabled: bool,
    /// The long gaps between beats that history has not taken yet.
    gaps: Vec<Detail>,
}

/// The alerts whose heartbeats were removed from the configuration.
#[derive(Debug)]
struct Orphans {
    resolve_at: Instant,
    labels: Vec<Labels>,
}

/// What a heartbeat's timer has to do besides noticing the timeout.
#[derive(Clone, Debug)]
struct Schedule {
    key: Id,
    /// The earliest time for the next write of a beat from an alert post.
    write_at: Instant,
    /// Whether the last beat may be missing from the record.
    is_unwritten: bool,
    /// When the alert is next renewed, if it fires.
    renew_at: Instant,
    /// Whether a pause has already delayed the alert since the last beat.
    was_paused: bool,
    /// When the alerts of the unlisted senders are next checked and renewed, if there are any.
    senders_at: Option<Instant>,
    /// When the record of the expectation is next checked and renewed.
    expectation_at: Instant,
    /// Whether this member has loaded other settings than that record has.
    is_edited: bool,
}

/// How a beat arrived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum BeatSource {
    /// As a firing alert. Senders repeat those, so its record may be delayed.
    Alert,
    /// As a request of its own, whose response waits for the record.
    Request,
    /// As such a request that reports a failure, which raises the alert at once.
    Failure(Failure),
}

/// Returns the settings that decide which beats of a heartbeat are due.
pub fn run_rules<'a>(config: &'a Config, heartbeat: &'a Heartbeat) -> RunRules<'a> {
    let windows = &config.extensions().maintenance_windows;
    RunRules { heartbeat, windows, intervals: &config.intervals }
}

fn grace_end(heartbeat: &Heartbeat, now: Timestamp) -> Timestamp {
    now + heartbeat.grace()
}

/// Returns the history record of the gap that a beat ends, if it is long enough.
fn gap(status: &HeartbeatStatus, beat: Timestamp) -> Option<Detail> {
    let from = status.last.at();
    let heartbeat = &status.heartbeat;
    let is_long = !status.last.is_failure()
        && beat.since(from) > heartbeat.period.tolerance() / HEARTBEAT_GAP_DIVISOR;
    is_long.then(|| Detail::BeatGap(heartbeat.id().encode(), from, beat))
}

fn firing<'a>(alerts: &'a Store, labels: &Labels, now: Timestamp) -> Option<&'a Entry> {
    let entry = alerts.get(alerts.find(labels.fingerprint(), labels.as_bytes())?)?;
    Some(entry).filter(|entry| !entry.alert.is_resolved(now))
}

fn raise(labels: &Labels, annotations: &Labels, period: Range<Timestamp>, posts: &mut AlertBatch) {
    let times = (Some(Stamp::utc(period.start)), Some(Stamp::utc(period.end)));
    posts.push_labels(labels, annotations, "", times);
}

/// Returns the start and the end of an alert that is raised or renewed `now`.
fn validity(start: Timestamp, now: Timestamp) -> Range<Timestamp> {
    start.min(now)..now + HEARTBEAT_ALERT_VALIDITY
}

fn resolve(alerts: &Store, labels: &Labels, now: Timestamp, posts: &mut AlertBatch) {
    if let Some(Entry { alert, .. }) = firing(alerts, labels, now) {
        let times = (Some(Stamp::utc(alert.starts_at.at.min(now))), Some(Stamp::utc(now)));
        posts.push_labels(labels, &alert.annotations, "", times);
    }
}

/// Returns the first heartbeat with the name that an alert has.
fn heartbeat_of<'a>(state: &StateRef<'a>, labels: &Labels) -> Option<&'a Heartbeat> {
    let heartbeats = &state.config.extensions().heartbeats;
    Some(&heartbeats.as_slice()[heartbeats.first_of(labels.get(NAME_LABEL)?)?])
}

fn sender_alerts(statuses: &[HeartbeatStatus]) -> impl Iterator<Item = &Labels> {
    statuses.iter().flat_map(|status| &status.failed_senders).map(|sender| &sender.alert_labels)
}

impl HeartbeatMonitor {
    pub(super) fn statuses(&self) -> Arc<Vec<HeartbeatStatus>> {
        self.statuses.clone()
    }

    pub(super) fn take_gaps(&mut self) -> Vec<Detail> {
        core::mem::take(&mut self.gaps)
    }

    pub(super) fn deadline(&self, now: Now) -> Option<Deadline> {
        let at = earliest_of([
            self.orphans.as_ref().map(|orphans| orphans.resolve_at),
            self.unflushed.has_released().then_some(now.instant),
            self.clock.map(|clock| clock.next_at(now)),
            self.timers.next_at(),
        ])?;
        Some(Deadline { at, reason: Reason::Group })
    }

    /// Notes the flush of a group, for which the alert of a failure may have waited.
    #[inline]
    pub(super) fn on_flush(&mut self, state: &StateRef<'_>, group: GroupId, flush: &Flush<'_>) {
        self.unflushed.on_flush(state, group, flush);
    }

    /// Stops monitoring for good: beats are ignored, and no alert is raised or resolved.
    pub(super) fn disable(&mut self) {
        *self = Self { is_disabled: true, ..Self::default() };
    }

    /// Starts monitoring after the state was restored.
    pub(super) fn start(&mut self, state: &StateRef<'_>, records: &mut OnCallStore) {
        // The configuration of the last run may have had other heartbeats.
        let is_own = |labels: &&Labels| {
            labels.get("alertname") == Some(ALERT_NAME)
                && labels.get(NAME_LABEL).is_some_and(|name| records.has_heartbeat(name))
                && !is_page(labels)
        };
        if !records.is_empty() {
            let labels = state.alerts.iter().map(|(_, entry)| &entry.alert.labels);
            let labels = labels.filter(is_own).cloned().collect();
            self.orphans = Some(Orphans { resolve_at: state.now.instant, labels });
        }
        self.configure(state, records);
        self.restore_unflushed(state, records);
    }

    /// Waits again for the flushes of the restored alerts that no receiver had got.
    fn restore_unflushed(&mut self, state: &StateRef<'_>, records: &OnCallStore) {
        let undelivered = |labels: &Labels| {
            let entry = firing(state.alerts, labels, state.now.wall)?;
            (entry.restored.at_stop == AtStop::Undelivered).then_some(entry.alert.starts_at.at)
        };
        for HeartbeatStatus { heartbeat, last, .. } in self.statuses.iter() {
            if let Some(start) = undelivered(&heartbeat.alert_labels) {
                // The alert of a missed run begins after the last sign.
                self.unflushed.add(heartbeat, &heartbeat.alert_labels, start <= last.at());
            }
        }
        // The alert of a sender that has succeeded is among the orphans.
        let orphans = self.orphans.iter().flat_map(|orphans| &orphans.labels);
        for labels in sender_alerts(&self.statuses).chain(orphans) {
            if let Some(heartbeat) = heartbeat_of(state, labels)
                && undelivered(labels).is_some()
                && records.senders(&heartbeat.name).next().is_some()
            {
                self.unflushed.add(heartbeat, labels, true);
            }
        }
    }

    /// Follows the active configuration. A heartbeat keeps its state while its name and its
    /// expected labels stay the same.
    pub(super) fn configure(&mut self, state: &StateRef<'_>, records: &mut OnCallStore) {
        if self.is_disabled {
            return;
        }
        let now = state.now;
        let old = core::mem::take(self);
        let mut statuses = Vec::new();
        for (index, heartbeat) in state.config.extensions().heartbeats.as_slice().iter().enumerate()
        {
            let key = heartbeat.id();
            let heartbeat = heartbeat.clone();
            let is_missing = firing(state.alerts, &heartbeat.alert_labels, now.wall).is_some();
            let rules = run_rules(state.config, &heartbeat);
            let expected = records.get(&heartbeat.expectation_id()).and_then(expectation_in);
            let (last, not_before, expectation, mut schedule) = match old.by_key.get(&key) {
                Some(&at) => {
                    let HeartbeatStatus { ref last, not_before, mut expectation, .. } =
                        old.statuses[at];
                    let mut schedule = old.schedules[at].clone();
                    schedule.is_edited |= expectation.configure(rules, last, now.wall);
                    if heartbeat.includes_output != old.statuses[at].heartbeat.includes_output {
                        schedule.renew_at = now.instant;
                    }
                    (last.clone(), not_before, expectation, schedule)
                }
                None => {
                    let stored = records.get(&key).and_then(Sign::of);
                    let schedule = Schedule {
                        key: key.clone(),
                        write_at: now.instant,
                        is_unwritten: false,
                        renew_at: now.instant,
                        was_paused: false,
                        senders_at: None,
                        expectation_at: now.instant,
                        is_edited: expected.is_some_and(|stored| stored.rules != rules.digest()),
                    };
                    let last = stored.unwrap_or(&Sign::Configured(now.wall)).at_most(now.wall);
                    let grace_left = state.downtime.left_of(heartbeat.grace(), last.at());
                    let expectation = OwnExpectation::new(rules, &last, expected, now.wall);
                    (last, now.wall + grace_left, expectation, schedule)
                }
            };
            schedule.expectation_at = now.instant;
            schedule.is_edited |=
                expected.is_some_and(|stored| stored.is_from_the_future(now.wall));
            // This cannot wait for the timer: the next sweep would remove an expired record.
            keep_record(records, now.wall, &key, &last);
            statuses.push(HeartbeatStatus {
                heartbeat,
                is_missing,
                last,
                expectation,
                not_before,
                rollbacks: state.downtime.rollbacks().into(),
                failed_senders: Vec::new(),
            });
            self.schedules.push(schedule);
            self.by_key.insert(key, index);
            self.timers.set(index, now.instant);
        }
        self.statuses = Arc::new(statuses);
        let heartbeats = state.config.extensions().heartbeats.as_slice();
        self.clock = ClockWatch::new(heartbeats, old.clock, now);
        (self.unflushed, self.is_settled) = (old.unflushed, old.is_settled);
        self.unflushed.configure(|labels| {
            heartbeat_of(state, labels).is_some_and(|own| matches!(own.period, Period::Schedule(_)))
        });
        for (index, heartbeat) in heartbeats.iter().enumerate() {
            let is_first = index == 0 || heartbeats[index - 1].name != heartbeat.name;
            if is_first {
                self.load_senders(state, records, index);
            }
            let has_senders = !self.statuses[index].failed_senders.is_empty();
            self.schedules[index].senders_at = has_senders.then_some(now.instant);
        }
        let own = heartbeats.iter().map(|heartbeat| &heartbeat.alert_labels);
        let mut current: Vec<&[u8]> =
            own.chain(sender_alerts(&self.statuses)).map(Labels::as_bytes).collect();
        current.sort_unstable();
        let mut orphans = old.orphans.map(|orphans| orphans.labels).unwrap_or_default();
        let raised = old.statuses.iter().filter(|status| status.is_missing);
        orphans.extend(raised.map(|status| status.heartbeat.alert_labels.clone()));
        orphans.extend(sender_alerts(&old.statuses).cloned());
        orphans.retain(|labels| current.binary_search(&labels.as_bytes()).is_err());
        self.orphans =
            (!orphans.is_empty()).then_some(Orphans { resolve_at: now.instant, labels: orphans });
    }

    /// Returns the heartbeats, ascending, for which a post has a valid firing alert.
    pub(super) fn beats_in(
        heartbeats: &Heartbeats,
        batch: &AlertBatch,
        state: &StateRef<'_>,
    ) -> Vec<usize> {
        let now = state.now;
        let mut all = Vec::new();
        let mut found = Vec::new();
        for posted in batch.iter().filter(|posted| posted.invalid.is_none()) {
            // Without an end, an alert fires whatever `resolve_timeout` is.
            let times =
                AlertTimes::new(posted.starts_at, posted.ends_at, ON_CALL_RETENTION, now.wall);
            // By a fast clock the end has passed, and only the stored alert shows that it fires.
            let is_revived = || {
                let stored = state.alerts.find(posted.fingerprint, posted.labels);
                stored.is_some_and(|id| !state.alert(id).alert.is_resolved(now.wall))
            };
            if times.is_ok_and(|times| times.ends_at.at > now.wall || is_revived()) {
                heartbeats.of_alert(&Labels::from_packed(posted.labels), &mut found);
                all.extend_from_slice(&found);
            }
        }
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Applies a report, and adds the changes of alerts to `posts`. Returns whether it has cleared
    /// the failure of an unlisted sender.
    pub(super) fn on_report(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        judgement: &Judgement,
        posts: &mut AlertBatch,
    ) -> bool {
        if self.is_disabled {
            return false;
        }
        let (now, heartbeats) = (state.now.wall, &state.config.extensions().heartbeats);
        let Judgement { first, selected, sender, is_unlisted, outcome } = judgement;
        let heartbeat = &heartbeats.as_slice()[*first];
        let (source, has_cleared) = match outcome {
            Outcome::Nothing => return false,
            Outcome::Failure(failure) if *is_unlisted => {
                senders::fail(records, now, &heartbeat.name, sender, failure.clone());
                self.on_sender_report(state, records, *first, posts);
                return false;
            }
            Outcome::Failure(failure) => (BeatSource::Failure(failure.clone()), false),
            Outcome::Beat => {
                (BeatSource::Request, senders::succeed(records, now, heartbeats, judgement))
            }
        };
        for &index in selected {
            self.on_beat(state, records, index, &source, posts);
        }
        if has_cleared {
            self.on_sender_report(state, records, *first, posts);
        }
        has_cleared
    }

    /// Clears `failures` of the heartbeat with a name, without a beat, and adds the changes of
    /// alerts to `posts`.
    pub(super) fn clear_failures(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        name: &str,
        failures: &[OpenFailure],
        posts: &mut AlertBatch,
    ) {
        let first = state.config.extensions().heartbeats.first_of(name);
        let Some(first) = first.filter(|_| !self.is_disabled) else { return };
        for failure in failures {
            // Somebody has seen the failure.
            self.unflushed.remove(&failure.alert_labels);
            if matches!(failure.id, Id::Sender(..)) {
                senders::write_cleared(records, state.now.wall, failure.id.clone());
            }
        }
        self.on_sender_report(state, records, first, posts);
        for failure in failures {
            let Some(&index) = self.by_key.get(&failure.id) else { continue };
            let last = &mut Arc::make_mut(&mut self.statuses)[index].last;
            *last = last.without_failure();
            self.schedules[index].on_failure_changed(state.now);
            self.check(state, records, index, true, posts);
        }
    }

    /// Notes a beat or a failure, and adds the change of its alert to `posts`.
    pub(super) fn on_beat(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        index: usize,
        source: &BeatSource,
        posts: &mut AlertBatch,
    ) {
        let now = state.now;
        let Some(status) = Arc::make_mut(&mut self.statuses).get_mut(index) else { return };
        let schedule = &mut self.schedules[index];
        if let Some(gap) = gap(status, now.wall) {
            self.gaps.push(gap);
        }
        if let BeatSource::Failure(failure) = source {
            // A muted flush may have seen the missed run, which says nothing about this failure.
            if status.is_missing && !status.last.is_failure() {
                self.unflushed.add(&status.heartbeat, &status.heartbeat.alert_labels, true);
            }
            let continues = status.is_missing || status.last.is_failure();
            let since = if continues { status.timeout_at().min(now.wall) } else { now.wall };
            status.last = status.last.failed(now.wall, since, failure.clone());
            schedule.on_failure_changed(now);
        } else {
            status.last = Sign::Beat(now.wall);
        }
        schedule.is_unwritten = true;
        schedule.was_paused = false;
        if *source != BeatSource::Alert || status.is_missing {
            schedule.write_at = now.instant;
        }
        let has_failed = status.last.is_failure();
        self.check(state, records, index, has_failed, posts);
    }

    /// Notes that a peer's record of a heartbeat's sender is about to be stored. It may say that
    /// somebody has `cleared` the failure of the sender with these labels.
    pub(super) fn on_peer_sender(
        &mut self,
        state: &StateRef<'_>,
        name: &str,
        cleared: Option<&Labels>,
    ) {
        let heartbeats = &state.config.extensions().heartbeats;
        let Some(first) = heartbeats.first_of(name) else { return };
        if let Some(sender) = cleared {
            self.unflushed.remove(&heartbeats.as_slice()[first].sender_alert_labels(sender));
        }
        if let Some(schedule) = self.schedules.get_mut(first) {
            schedule.senders_at = Some(state.now.instant);
            self.timers.set(first, state.now.instant);
        }
    }

    /// Takes the beat of a peer's record, which `has_won` the merge or not.
    pub(super) fn on_peer_record(
        &mut self,
        state: &StateRef<'_>,
        key: &Id,
        record: &Record,
        has_won: bool,
    ) {
        let now = state.now;
        let Some((&index, theirs)) = self.by_key.get(key).zip(Sign::of(record)) else {
            return;
        };
        // A beat from the future counts as one that arrives now, but only the first time.
        if !has_won && theirs.at() > now.wall {
            return;
        }
        let old = self.statuses[index].last.clone();
        let is_missing = self.statuses[index].is_missing;
        let last = old.merge(&theirs.at_most(now.wall), has_won);
        if last.is_failure() && last != old {
            let schedule = &mut self.schedules[index];
            // If the merged state is not the peer's, no record has all of it for the next start.
            schedule.is_unwritten |= last != theirs.at_most(now.wall);
            schedule.write_at = now.instant;
        }
        // Only a request that clears a failure ends it without a beat.
        if old.is_failure() && !last.is_failure() && last.beat() <= old.beat() {
            self.unflushed.remove(&self.statuses[index].heartbeat.alert_labels);
        }
        if last != old {
            if last.is_failure() || old.is_failure() {
                self.schedules[index].renew_at = now.instant;
            }
            if let Some(gap) = gap(&self.statuses[index], last.at()) {
                self.gaps.push(gap);
            }
            let status = &mut Arc::make_mut(&mut self.statuses)[index];
            status.last = last.clone();
            status.expectation.follow(run_rules(state.config, &status.heartbeat), &last);
            self.schedules[index].was_paused = false;
        }
        // Any other change is a later beat, which only makes the timer early. That is harmless.
        let has_moved_back = last.at() < old.at();
        let is_ahead = theirs.at() > now.wall + CLOCK_SKEW_MAX;
        let affects_alert = (is_missing || last.is_failure()) && last != old;
        // A peer that has other settings, or is older, does not record the next run.
        let is_scheduled = matches!(self.statuses[index].heartbeat.period, Period::Schedule(_));
        if has_moved_back || is_ahead || affects_alert || is_scheduled && last != old {
            self.timers.set(index, now.instant);
        }
    }

    /// Handles up to `count` timers that are due, and returns the alerts to post. A firing one
    /// waits until the cluster `is_settled`, because peers may know a later beat.
    pub(super) fn due(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        is_settled: bool,
        count: usize,
    ) -> AlertBatch {
        let now = state.now;
        let mut posts = AlertBatch::new();
        self.is_settled = is_settled;
        if let Some(orphans) = self.orphans.take() {
            for labels in orphans.labels {
                self.unflushed.resolve(state, &labels, &mut posts);
            }
        }
        self.unflushed.resolve_released(state, &mut posts);
        if let Some(from) = self.clock.as_mut().and_then(|clock| clock.read(now)) {
            self.on_clock_jump(now, from);
        }
        for _ in 0..count {
            let Some((at, index)) = self.timers.pop_due(now.instant) else { break };
            let status = &mut Arc::make_mut(&mut self.statuses)[index];
            let schedule = &mut self.schedules[index];
            if now.instant.since(at) > HEARTBEAT_PAUSE_MIN && !schedule.was_paused {
                schedule.was_paused = true;
                status.not_before = grace_end(&status.heartbeat, now.wall);
            }
            self.check(state, records, index, is_settled, &mut posts);
        }
        posts
    }

    /// Sets the timers of schedules again, after the wall clock has jumped forward `from` a time. A
    /// job that was not late then has had no time to run, so its alert waits as after a start.
    fn on_clock_jump(&mut self, now: Now, from: Timestamp) {
        for (index, status) in Arc::make_mut(&mut self.statuses).iter_mut().enumerate() {
            if matches!(status.heartbeat.period, Period::Schedule(_)) {
                if from < status.timeout_at() {
                    status.not_before = grace_end(&status.heartbeat, now.wall);
                }
                self.timers.set(index, now.instant);
            }
        }
    }

    /// Writes the beats whose records were delayed, before a shutdown.
    pub(super) fn write_all(&mut self, now: Now, records: &mut OnCallStore) {
        for (status, schedule) in self.statuses.iter().zip(&mut self.schedules) {
            if schedule.is_unwritten {
                schedule.write(now, records, status);
            }
        }
    }

    /// Brings a heartbeat's record and alert up to date, and sets its timer.
    fn check(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        index: usize,
        may_raise: bool,
        posts: &mut AlertBatch,
    ) {
        let now = state.now;
        if self.schedules[index].senders_at.is_some_and(|at| at <= now.instant) {
            self.check_senders(state, records, index, may_raise, posts);
        }
        let status = &mut Arc::make_mut(&mut self.statuses)[index];
        // A clock that was set back must not postpone the alert.
        status.last = status.last.at_most(now.wall);
        if matches!(status.heartbeat.period, Period::Schedule(_))
            || self.schedules[index].expectation_at <= now.instant
        {
            self.check_expectation(state, records, index);
        }
        let status = &mut Arc::make_mut(&mut self.statuses)[index];
        let schedule = &mut self.schedules[index];
        status.not_before = status.not_before.min(grace_end(&status.heartbeat, now.wall));
        let is_due = schedule.is_unwritten && schedule.write_at <= now.instant;
        let kept_until = if is_due && schedule.write(now, records, status) {
            now.wall + RENEWAL_MARGIN
        } else {
            keep_record(records, now.wall, &schedule.key, &status.last)
        };
        let labels = &status.heartbeat.alert_labels;
        if status.is_missing && now.wall < status.timeout_at() {
            status.is_missing = false;
            self.unflushed.resolve(state, labels, posts);
        } else if !status.is_missing && may_raise && status.due_at() <= now.wall {
            status.is_missing = true;
            schedule.renew_at = now.instant;
        }
        if status.is_missing && may_raise && schedule.renew_at <= now.instant {
            self.unflushed.on_raise(state, &status.heartbeat, labels, status.last.is_failure());
            raise(labels, &status.annotations(), validity(status.timeout_at(), now.wall), posts);
            schedule.renew_at = now.instant + HEARTBEAT_ALERT_VALIDITY / 3;
        }
        let next = match status.due_at().min(kept_until).since(now.wall) {
            _ if status.is_missing => schedule.renew_at.max(now.instant + HEARTBEAT_SETTLE_RECHECK),
            Duration::ZERO => now.instant + HEARTBEAT_SETTLE_RECHECK,
            left => now.instant + left,
        };
        let next = schedule.senders_at.map_or(next, |at| at.min(next)).min(schedule.expectation_at);
        self.timers
            .set(index, if schedule.is_unwritten { next.min(schedule.write_at) } else { next });
    }
}

impl Schedule {
    /// Makes the record and the alert due, after a failure was reported or cleared.
    const fn on_failure_changed(&mut self, now: Now) {
        self.is_unwritten = true;
        self.write_at = now.instant;
        self.renew_at = now.instant;
    }

    /// Writes the last beat, unless a peer's record already has it. Returns whether it did.
    fn write(&mut self, now: Now, records: &mut OnCallStore, status: &HeartbeatStatus) -> bool {
        let old = records.get(&self.key);
        let is_written = old.and_then(Sign::of) != Some(&status.last)
            && records.put(self.key.clone(), status.last.to_record(now.wall, old), true);
        let delay = status.heartbeat.period.tolerance() / HEARTBEAT_WRITES_PER_TIMEOUT;
        let at = now.instant + delay.min(HEARTBEAT_WRITE_DELAY_MAX);
        // Delayed writes are due at whole seconds, so that many share an fsync.
        let second = Instant::from_nanos(at.as_nanos() / 1_000_000_000 * 1_000_000_000);
        self.write_at = if second > now.instant { second } else { at };
        self.is_unwritten = false;
        is_written
    }
}

/// Makes sure that a heartbeat has a record that does not expire, and that does not lie in the
/// future, where every restart would count it as a new beat. Returns when to check that again.
fn keep_record(records: &mut OnCallStore, now: Timestamp, key: &Id, last: &Sign) -> Timestamp {
    let (record, is_shared) = match records.get(key).map(|record| (record, Sign::of(record))) {
        None => (last.to_record(now, None), true),
        Some((old, Some(sign))) if sign.at() > now + CLOCK_SKEW_MAX => {
            (last.to_record(now, Some(old)), false)
        }
        Some((old, _)) if old.expires_at <= now + RENEWAL_MARGIN => (renewed(old, now), true),
        Some((old, _)) => return old.expires_at - RENEWAL_MARGIN,
    };
    records.put(key.clone(), record, is_shared);
    now + RENEWAL_MARGIN
}

/// Returns a record with a later expiry. With its timestamp unchanged, it replaces no later report.
fn renewed(old: &Record, now: Timestamp) -> Record {
    let mut renewed = old.clone();
    renewed.expires_at = now + ON_CALL_RETENTION;
    renewed
}
