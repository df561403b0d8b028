//! Downtime handling: no alert expires because the process was not running.
//!
//! A sender renews its alerts before they expire. If the process was stopped or frozen, it missed
//! those posts, so each alert that was firing gets its validity period again. To distinguish such
//! an expiry from a real one, the engine wakes up when alerts are about to expire. If it is on
//! time, it records in the journal that it is running; if it is late, it was paused.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::{
    num::NonZeroU32,
    ops::{Range, RangeInclusive},
    time::Duration,
};

use campana_base::{
    cow_slab::Snapshot,
    hash::Fingerprint,
    id::AlertId,
    time::{Deadline, Instant, Now, Reason, Stamp, Timestamp, earliest},
};
use campana_model::alert::{
    Alert, Entry, Restored, Store,
    firing::{self, End, LastPost, RESENT_VALIDITY_MAX, Update},
};
use campana_storage::persist::{GroupMark, GroupState, LastRun, OwnEnd, Rollbacks, RunLength};

use super::{
    expiries::{Expiries, second_after},
    group_timer::GroupTimer,
    runs::Runs,
};

/// How far ahead an `endsAt` may be and still count as an expiry that the sender intends to renew.
/// Prometheus resends every minute, or every evaluation, and sets `endsAt` four such intervals
/// ahead. A later `endsAt` is taken as deliberate.
pub(crate) const RENEWABLE_EXPIRY_MAX: Duration = Duration::from_secs(3600);

/// How long after a restart an alert may keep firing if it was not explicitly resolved but expired
/// while the process was down.
pub(crate) const END_GRACE_MAX: Duration = RESENT_VALIDITY_MAX;

/// A wake-up that is this late means a pause.
const PAUSE_MIN: Duration = Duration::from_secs(2);

/// How many seconds before an expiry the engine also wakes up, so that a pause is noticed even if
/// it ends right after the expiry.
const LEAD: i64 = 4;

/// Detects pauses of the process, and extends the alerts whose renewals it missed.
#[derive(Debug)]
pub struct Downtime {
    /// The Unix seconds at which to wake up: at most one for each second of an hour.
    wake_ups: BTreeSet<i64>,
    /// The first second that the last wake-up was for.
    woken_for: i64,
    /// The second of the last tracked expiry. The alerts of one post usually share it.
    last_expiry: i64,
    expiries: Expiries,
    warm_up: Duration,
    /// When the process started, and when its warm-up ends.
    started_at: Timestamp,
    warm_up_ends: Instant,
    runs: Runs,
    /// `None` in a runtime that does not know Alertmanager's files.
    rollbacks: Option<Rollbacks>,
    /// The last time in which the process did not run: it ends at the start, or after a pause.
    period: Range<Timestamp>,
    /// When the shutdown began.
    stopping_at: Option<Timestamp>,
    /// Until when the senders have time to post the alerts from before the last downtime.
    awaits_posts_until: Instant,
    /// The restored alerts that were posted with a new start, until it is known whether a peer ran
    /// in between. `None` in a replay, whose history has the result.
    new_starts: Option<BTreeMap<AlertId, NewStart>>,
    /// The last firing posts of resolved alerts that would have expired during the warm-up, by
    /// their hash in the notification log.
    last_firing_posts: BTreeMap<u64, LastPost>,
}

/// A restored alert that begins a new firing if, at some time after its last post, no member ran.
#[derive(Clone, Copy, Debug)]
pub struct NewStart {
    /// The alert's fingerprint, to detect that its ID has been reused for another alert.
    pub fingerprint: Fingerprint,
    /// The posted start, which becomes the start of the new firing.
    pub starts_at: Stamp,
    /// The end of the previous firing, at its last post.
    pub end: End,
}

/// How punctual a wake-up for expiring alerts was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakeUp {
    /// The wake-up was not late enough to indicate a pause.
    OnTime,
    /// It was more than `PAUSE_MIN` late, so the process was paused.
    AfterPause,
}

/// The Unix seconds of a wake-up. They stand for the ends that have just passed, and for those that
/// are `LEAD` seconds ahead.
#[derive(Clone, Copy, Debug)]
pub struct Lapsing {
    first: i64,
    last: i64,
}

impl Lapsing {
    pub(super) fn contains(self, end: Timestamp) -> bool {
        self.seconds().iter().any(|seconds| seconds.contains(&second_after(end)))
    }

    const fn seconds(self) -> [RangeInclusive<i64>; 2] {
        [self.first..=self.last, self.first + LEAD..=self.last + LEAD]
    }
}

/// Returns an end if [`Expiries`] counts it.
#[inline]
fn counted(now: Timestamp, end: Timestamp, posted_at: Timestamp) -> Option<Timestamp> {
    (now < end && end <= posted_at + RENEWABLE_EXPIRY_MAX).then_some(end)
}

/// Returns how long an alert is valid without another post, if its sender renews it.
fn validity(alert: &Alert) -> Option<Duration> {
    let validity = alert.ends_at.at.since(alert.updated_at);
    (!validity.is_zero() && validity <= RENEWABLE_EXPIRY_MAX).then_some(validity)
}

fn seconds(at: Timestamp) -> Option<NonZeroU32> {
    NonZeroU32::new(u32::try_from(unix_seconds(at)).ok()?)
}

#[inline]
const fn unix_seconds(at: Timestamp) -> i64 {
    let (seconds, _) = at.parts();
    seconds
}

impl Downtime {
    /// Creates the tracker for a process that starts `now` and warms up for `warm_up`.
    pub fn new(now: Now, warm_up: Duration) -> Self {
        Self {
            wake_ups: BTreeSet::new(),
            woken_for: 0,
            last_expiry: 0,
            expiries: Expiries::default(),
            warm_up,
            started_at: now.wall,
            warm_up_ends: now.instant + warm_up,
            runs: Runs::new(now),
            rollbacks: None,
            period: now.wall..now.wall,
            stopping_at: None,
            awaits_posts_until: now.instant + warm_up,
            new_starts: Some(BTreeMap::new()),
            last_firing_posts: BTreeMap::new(),
        }
    }

    /// Records when a firing alert expires.
    #[inline]
    pub fn track_expiry(&mut self, now: Timestamp, expiry: Timestamp) {
        let second = second_after(expiry);
        if second != self.last_expiry && expiry <= now + RENEWABLE_EXPIRY_MAX {
            self.last_expiry = second;
            for wake_up in [second - LEAD, second] {
                if wake_up > unix_seconds(now) {
                    self.wake_ups.insert(wake_up);
                }
            }
        }
    }

    /// Records that a post has moved the end of an alert.
    #[inline]
    pub(super) fn count_expiry(&mut self, now: Timestamp, update: &Update) {
        let from = counted(now, update.before.ends_at, update.before.at);
        self.expiries.shift(from, counted(now, update.ends_at, now));
    }

    /// Moves the end of an alert without a post.
    pub(super) fn move_end(
        &mut self,
        now: Timestamp,
        alerts: &mut Store,
        id: AlertId,
        to: Timestamp,
    ) {
        let Alert { ends_at, updated_at, .. } =
            alerts.get(id).expect("the caller has seen it").alert;
        self.expiries.shift(counted(now, ends_at.at, updated_at), counted(now, to, updated_at));
        self.track_expiry(now, to);
        alerts.set_end(id, to, now);
    }

    pub(super) fn lapsing(&mut self, now: Timestamp) -> Option<Lapsing> {
        let lapsing = Lapsing { first: self.woken_for, last: unix_seconds(now) };
        let mut seconds = lapsing.seconds().into_iter();
        seconds.any(|seconds| self.expiries.has_any(seconds)).then_some(lapsing)
    }

    pub(super) fn take_expired(&mut self, now: Timestamp) -> bool {
        self.expiries.take_expired(now)
    }

    /// Returns when to wake up next, for expiring alerts or to journal the length of this run.
    pub fn deadline(&self, now: Now) -> Option<Deadline> {
        let wake_up = self.wake_ups.first().map(|second| Timestamp::from_parts(*second, 0));
        let at =
            earliest(wake_up.map(|at| now.instant + at.since(now.wall)), self.runs.next_write())?;
        Some(Deadline { at, reason: Reason::Group })
    }

    /// Takes the wake-ups that are due, if any.
    #[inline]
    pub fn wake_up(&mut self, now: Timestamp) -> Option<WakeUp> {
        let first = Timestamp::from_parts(*self.wake_ups.first()?, 0);
        if first > now {
            return None;
        }
        self.woken_for = unix_seconds(first);
        self.wake_ups = self.wake_ups.split_off(&(unix_seconds(now) + 1));
        Some(if now.since(first) > PAUSE_MIN { WakeUp::AfterPause } else { WakeUp::OnTime })
    }

    /// Returns the record that the process is running.
    pub fn mark(&self, now: Timestamp) -> GroupTimer {
        let run = LastRun { resumed_at: self.resumed_at(), until: self.stopping_at.unwrap_or(now) };
        let (mark, state) = run.encode();
        GroupTimer { mark, state }
    }

    /// Returns that record and those of the last runs, for a checkpoint.
    pub fn marks(&self, now: Now) -> impl Iterator<Item = (GroupMark, GroupState)> {
        let marks = [self.mark(now.wall).into_pair()].into_iter();
        marks
            .chain(self.runs.records(now.instant))
            .chain(self.rollbacks.iter().flat_map(Rollbacks::encode))
    }

    /// Returns the last times in which Alertmanager has run in campana's place, oldest first.
    pub fn rollbacks(&self) -> &[Range<Timestamp>] {
        self.rollbacks.as_ref().map_or(&[], Rollbacks::periods)
    }

    pub(super) fn restore_rollbacks(&mut self, rollbacks: Option<Rollbacks>) {
        self.rollbacks = rollbacks;
    }

    /// Returns the earlier runs that shorten the waits of this one.
    pub fn earlier_runs(&self) -> &[RunLength] {
        self.runs.earlier()
    }

    /// Continues the waits of the last runs. Heartbeats wait for `grace` at most.
    pub(super) fn restore_runs(
        &mut self,
        lengths: &[RunLength],
        has_inhibit_rules: bool,
        grace: Duration,
    ) {
        let warm_up = if has_inhibit_rules { self.warm_up } else { Duration::ZERO };
        self.runs.restore(lengths, warm_up.max(grace));
    }

    /// Returns the record of this run's length if it is due to be journaled.
    pub(super) fn pop_run_length(&mut self, now: Instant) -> Option<GroupTimer> {
        self.runs.pop_due(now)
    }

    /// Returns how much of a wait after the start is left for something that began `since`.
    pub(crate) fn left_of(&self, period: Duration, since: Timestamp) -> Duration {
        period - self.runs.served(period, since)
    }

    /// Records the start of a shutdown, during which posts are refused.
    pub(super) const fn stop(&mut self, now: Timestamp) {
        self.stopping_at = Some(now);
    }

    /// Returns the own ends of the alerts that were extended, for a checkpoint.
    pub fn own_ends(alerts: &Snapshot<Entry>) -> impl Iterator<Item = OwnEnd> {
        alerts.iter().filter_map(|(_, entry)| {
            let at = Timestamp::from_parts(entry.restored.stale_at?.get().into(), 0);
            Some(OwnEnd { hash: entry.nflog_hash, at })
        })
    }

    /// Marks the restored alerts whose ends were extended by the last run.
    pub(super) fn restore(
        alerts: &mut Store,
        LastRun { resumed_at, .. }: LastRun,
        own_ends: &BTreeMap<u64, Timestamp>,
    ) {
        let latest_end = resumed_at + END_GRACE_MAX + Duration::from_secs(1);
        for id in (0..alerts.end()).map(AlertId) {
            let Some(Entry { alert, nflog_hash, .. }) =
                alerts.get(id).filter(|entry| entry.alert.updated_at < resumed_at)
            else {
                continue;
            };
            // Earlier releases did not store the own end, but the extension was the validity
            // period.
            let is_extended = alert.ends_at.at <= latest_end && validity(alert).is_some();
            let derived =
                is_extended.then(|| alert.updated_at + alert.ends_at.at.since(resumed_at));
            if let Some(end) = own_ends.get(nflog_hash).copied().or(derived) {
                alerts.get_mut(id).expect("just seen").restored.stale_at = seconds(end);
            }
        }
    }

    /// Records that the process runs again.
    pub(super) fn resume(&mut self, now: Now, stopped_at: Timestamp) {
        self.period = stopped_at..now.wall;
        self.awaits_posts_until = now.instant + self.warm_up;
    }

    /// Extends the alerts that were firing when the process stopped running. Returns whether any
    /// end changed.
    pub(super) fn extend(&mut self, alerts: &mut Store) -> bool {
        let Range { start: stopped_at, end: now } = self.period;
        let mut has_changed = false;
        for id in (0..alerts.end()).map(AlertId) {
            let Some(entry) = alerts.get(id).filter(|entry| !entry.alert.is_resolved(stopped_at))
            else {
                continue;
            };
            let old_end = entry.alert.ends_at.at;
            let old = entry.restored;
            let end = match (old.stale_at, validity(&entry.alert)) {
                // Repeated restarts do not renew the extension.
                (Some(_), _) => now + old_end.since(stopped_at).min(END_GRACE_MAX),
                (None, Some(validity)) => old_end.max(now + validity.min(END_GRACE_MAX)),
                (None, None) => old_end,
            };
            // The first extension records the alert's own end, and later ones keep that.
            let stale_at = match old.stale_at {
                None if end > old_end => seconds(old_end),
                recorded => recorded,
            };
            let has_expired = stale_at.is_some_and(|at| i64::from(at.get()) <= unix_seconds(now));

            alerts.set_end(id, end, now);
            alerts.get_mut(id).expect("just seen").restored =
                Restored { is_unconfirmed: true, has_expired, stale_at, ..old };
            has_changed |= end > old_end;
            self.track_expiry(now, end);
            self.expiries.shift(None, (end <= now + RENEWABLE_EXPIRY_MAX).then_some(end));
        }
        has_changed
    }

    /// Returns when the process started, or its last pause ended.
    pub const fn resumed_at(&self) -> Timestamp {
        self.period.end
    }

    /// Returns the last time in which the process did not run.
    #[inline]
    pub(crate) fn period(&self) -> Range<Timestamp> {
        self.period.clone()
    }

    pub(crate) const fn started_at(&self) -> Timestamp {
        self.started_at
    }

    pub(crate) const fn warm_up_ends(&self) -> Instant {
        self.warm_up_ends
    }

    /// Returns the end of the warm-up for an alert, which earlier runs may have held already.
    pub(crate) fn warm_up_ends_for(&self, alert: &Alert) -> Instant {
        self.warm_up_ends.before(self.runs.served(self.warm_up, alert.starts_at.at))
    }

    /// Returns the end of the warm-up for restored alerts, which also follows a pause.
    pub const fn awaits_posts_until(&self) -> Instant {
        self.awaits_posts_until
    }

    /// As [`awaits_posts_until`](Self::awaits_posts_until), by the wall clock.
    #[inline]
    pub fn inhibits_until(&self, now: Now) -> Timestamp {
        if now.instant < self.awaits_posts_until {
            now.wall + self.awaits_posts_until.since(now.instant)
        } else {
            Timestamp::ZERO
        }
    }

    /// Lets a fork continue the warm-up for restored alerts.
    pub(super) fn continue_warm_up(&mut self, now: Now, until: Timestamp) {
        self.period = now.wall..now.wall;
        self.runs = Runs::new(now);
        self.awaits_posts_until = now.instant + until.since(now.wall);
    }

    /// Notes the start that the sender of a firing alert gave.
    #[inline]
    pub(super) fn on_renewed(
        &mut self,
        now: Timestamp,
        update: &Update,
        fingerprint: Fingerprint,
        starts_at: Stamp,
    ) {
        let Some(all) = &mut self.new_starts else { return };
        if let Some(end) = update.before.end_during_downtime(starts_at.at, now) {
            all.insert(update.id, NewStart { fingerprint, starts_at, end });
        } else if all.get(&update.id).is_some_and(|new_start| starts_at.at <= new_start.end.at) {
            // The other sender of a pair has seen it fire throughout.
            all.remove(&update.id);
        }
    }

    /// Keeps the post that a resolution has replaced, for [`resent_by`](Self::resent_by).
    pub(super) fn on_resolved(&mut self, now: Timestamp, hash: u64, before: LastPost) {
        let warm_up_ends = self.started_at + self.warm_up;
        if now >= warm_up_ends {
            self.last_firing_posts.clear();
        } else if before.at < before.ends_at && before.ends_at < warm_up_ends {
            self.last_firing_posts.insert(hash, before);
        }
    }

    /// Returns by when the sender of a resolved alert has posted its other alerts to this process:
    /// when the last firing post expires, and at the end of the warm-up at the latest.
    pub(crate) fn resent_by(&self, now: Now, hash: u64, alert: &Alert) -> Instant {
        let last_post = if firing::is_posted_resolved(alert) {
            self.last_firing_posts.get(&hash).map(|post| (post.at, post.ends_at))
        } else {
            Some((alert.updated_at, alert.ends_at.at))
        };
        let latest = self.warm_up_ends_for(alert);
        match last_post {
            Some((at, end)) if at >= self.resumed_at() => {
                latest.min(now.instant + end.since(now.wall))
            }
            _ => latest,
        }
    }

    #[inline]
    pub(super) fn take_new_starts(&mut self) -> Option<BTreeMap<AlertId, NewStart>> {
        self.new_starts.as_mut().filter(|starts| !starts.is_empty()).map(core::mem::take)
    }

    pub(super) const fn is_replay(&self) -> bool {
        self.new_starts.is_none()
    }

    /// Prepares the replay of a process that started at this time. The engine was created with the
    /// rest of its `warm_up`, but a pause is followed by a whole one, which earlier runs share too.
    pub(super) fn begin_replay(
        &mut self,
        started_at: Timestamp,
        warm_up: Duration,
        earlier_runs: Option<Vec<RunLength>>,
    ) {
        if let Some(earlier) = earlier_runs {
            self.runs.adopt(earlier);
        }
        self.started_at = started_at;
        self.warm_up = warm_up;
        self.new_starts = None;
    }
}
