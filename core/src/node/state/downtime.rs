//! Downtime handling: no alert expires because the process was not running.
//!
//! A sender renews its alerts before they expire. If the process was stopped or frozen, it missed
//! those posts, so each alert that was firing gets its validity period again. To distinguish such
//! an expiry from a real one, the node wakes up when alerts are about to expire. If it is on time,
//! it records in the journal that it is running; if it is late, it was paused.

use alloc::{collections::BTreeSet, vec::Vec};
use core::{num::NonZeroU32, time::Duration};

use crate::{
    alert::{Alert, Restored, Store},
    id::AlertId,
    persist::{GroupMark, GroupState},
    time::{Deadline, Now, Reason, Timestamp},
};

/// How far ahead an `endsAt` may be and still count as an expiry that the sender intends to renew.
/// Prometheus resends every minute, or every evaluation, and sets `endsAt` four such intervals
/// ahead. A later `endsAt` is taken as deliberate.
pub const RENEWABLE_EXPIRY_MAX: Duration = Duration::from_secs(3600);

/// How long after a restart an alert may keep firing if it was not explicitly resolved but expired
/// while the process was down.
pub const END_GRACE_MAX: Duration = Duration::from_secs(15 * 60);

/// The last time that the process was running is stored as the timer of this pseudo-group, which
/// earlier releases ignore: `next_flush` is that time, `flushes` the last resumption in Unix
/// seconds.
pub(in crate::node) const RUNNING_MARK: GroupMark = GroupMark(0);

/// Like [`RUNNING_MARK`], in the checkpoint of a shutdown only: nothing was lost up to
/// `next_flush`.
pub(in crate::node) const SHUTDOWN_MARK: GroupMark = GroupMark(1);

/// A wake-up that is this late means a pause.
const PAUSE_MIN: Duration = Duration::from_secs(2);

/// How many seconds before an expiry the node also wakes up, so that a pause is noticed even if it
/// ends right after the expiry.
const LEAD: i64 = 4;

/// Detects pauses of the process, and extends the alerts whose renewals it missed.
#[derive(Debug)]
pub(in crate::node) struct Downtime {
    /// The Unix seconds at which to wake up: at most one for each second of an hour.
    wake_ups: BTreeSet<i64>,
    /// The second of the last tracked expiry. The alerts of one post usually share it.
    last_expiry: i64,
    warm_up: Duration,
    /// When the process started, or its last pause ended.
    resumed_at: Timestamp,
    /// Where the stored state ends, if the last run did not store it at a shutdown. That run may
    /// have gone on with a failed disk, and sent resolutions that the log does not have.
    unrecorded_since: Option<Timestamp>,
}

/// Returns how long an alert is valid without another post, if its sender renews it.
fn validity(alert: &Alert) -> Option<Duration> {
    let validity = alert.ends_at.at.since(alert.updated_at);
    (!validity.is_zero() && validity <= RENEWABLE_EXPIRY_MAX).then_some(validity)
}

fn seconds(at: Timestamp) -> Option<NonZeroU32> {
    NonZeroU32::new(u32::try_from(at.parts().0).ok()?)
}

impl Downtime {
    pub(in crate::node) const fn new(now: Timestamp, warm_up: Duration) -> Self {
        Self {
            wake_ups: BTreeSet::new(),
            last_expiry: 0,
            warm_up,
            resumed_at: now,
            unrecorded_since: None,
        }
    }

    /// Records when a firing alert expires.
    #[inline]
    pub(in crate::node) fn track_expiry(&mut self, now: Timestamp, expiry: Timestamp) {
        let second = expiry.as_nanos() / 1_000_000_000 + 1;
        if second != self.last_expiry && expiry <= now + RENEWABLE_EXPIRY_MAX {
            self.last_expiry = second;
            self.wake_ups
                .extend([second - LEAD, second].into_iter().filter(|it| *it > now.parts().0));
        }
    }

    pub(in crate::node) fn deadline(&self, now: Now) -> Option<Deadline> {
        let at = Timestamp::from_parts(*self.wake_ups.first()?, 0);
        Some(Deadline { at: now.instant + at.since(now.wall), reason: Reason::Group })
    }

    /// Takes the wake-ups that are due. Returns `None` without one, else whether the process was
    /// paused.
    #[inline]
    pub(in crate::node) fn wake_up(&mut self, now: Timestamp) -> Option<bool> {
        let first = Timestamp::from_parts(*self.wake_ups.first()?, 0);
        if first > now {
            return None;
        }
        self.wake_ups = self.wake_ups.split_off(&(now.parts().0 + 1));
        Some(now.since(first) > PAUSE_MIN)
    }

    /// Returns the record that the process is running.
    pub(in crate::node) fn mark(&self, now: Timestamp) -> (GroupMark, GroupState) {
        (
            RUNNING_MARK,
            GroupState { next_flush: now, flushes: self.resumed_at.parts().0.unsigned_abs() },
        )
    }

    /// Returns the records for a checkpoint, ascending.
    pub(in crate::node) fn marks(
        &self,
        now: Timestamp,
        is_shutdown: bool,
    ) -> Vec<(GroupMark, GroupState)> {
        let running = self.mark(now);
        [running].into_iter().chain(is_shutdown.then_some((SHUTDOWN_MARK, running.1))).collect()
    }

    /// Records whether the last run, whose stored state ends at `stopped_at`, shut down there.
    pub(super) fn note_last_run(
        &mut self,
        stopped_at: Timestamp,
        saved: &[(GroupMark, GroupState)],
    ) {
        let has_shut_down =
            saved.iter().any(|(mark, it)| *mark == SHUTDOWN_MARK && it.next_flush >= stopped_at);
        self.unrecorded_since = (!has_shut_down).then_some(stopped_at);
    }

    /// Returns whether the resolution before an episode that began at `starts_at` may have been
    /// sent without a record.
    pub(in crate::node) fn may_have_lost_resolution(&self, starts_at: Timestamp) -> bool {
        self.unrecorded_since.is_some_and(|since| since < starts_at)
    }

    /// Marks the restored alerts whose ends were extended by the last run, which stored `mark`.
    pub(super) fn restore(alerts: &mut Store, mark: &GroupState) {
        let resumed_at = Timestamp::from_parts(mark.flushes.cast_signed(), 0);
        let latest_end = resumed_at + END_GRACE_MAX + Duration::from_secs(1);
        for id in (0..alerts.end()).map(AlertId) {
            let is_extended = |it: &Alert| {
                it.updated_at < resumed_at && it.ends_at.at <= latest_end && validity(it).is_some()
            };
            if let Some(entry) = alerts.get(id).filter(|entry| is_extended(&entry.alert)) {
                // The extension was the validity period, which gives the original end.
                let end = entry.alert.updated_at + entry.alert.ends_at.at.since(resumed_at);
                alerts.get_mut(id).expect("just seen").restored.stale_at = seconds(end);
            }
        }
    }

    /// Extends the alerts that were firing when the process stopped running. Returns whether any
    /// end changed.
    pub(in crate::node) fn resume(
        &mut self,
        now: Timestamp,
        stopped_at: Timestamp,
        alerts: &mut Store,
    ) -> bool {
        self.resumed_at = now;
        let mut has_changed = false;
        for id in (0..alerts.end()).map(AlertId) {
            let Some(entry) = alerts.get(id).filter(|it| !it.alert.is_resolved(stopped_at)) else {
                continue;
            };
            let (old_end, old) = (entry.alert.ends_at.at, entry.restored);
            let end = match (old.stale_at, validity(&entry.alert)) {
                // Repeated restarts do not renew the extension.
                (Some(_), _) => now + old_end.since(stopped_at).min(END_GRACE_MAX),
                (None, Some(validity)) => old_end.max(now + validity.min(END_GRACE_MAX)),
                (None, None) => old_end,
            };
            let stale_at = old
                .stale_at
                .or(seconds(old_end))
                .filter(|_| end > old_end || old.stale_at.is_some());
            let has_expired = stale_at.is_some_and(|at| i64::from(at.get()) <= now.parts().0);
            // It still inhibits during the warm-up, while its sender has time to post it.
            let stale_at =
                stale_at.map(|at| seconds(now + self.warm_up).map_or(at, |it| it.max(at)));
            alerts.set_end(id, end, now);
            alerts.get_mut(id).expect("just seen").restored =
                Restored { is_unconfirmed: true, has_expired, stale_at };
            has_changed |= end > old_end;
            self.track_expiry(now, end);
        }
        has_changed
    }

    /// Returns when the process started, or its last pause ended.
    pub(in crate::node) const fn resumed_at(&self) -> Timestamp {
        self.resumed_at
    }

    /// Returns where the stored state ends, if the last run crashed.
    pub(in crate::node) const fn unrecorded_since(&self) -> Option<Timestamp> {
        self.unrecorded_since
    }

    /// Sets [`unrecorded_since`](Self::unrecorded_since), for a replay.
    pub(super) const fn set_unrecorded_since(&mut self, since: Option<Timestamp>) {
        self.unrecorded_since = since;
    }
}
