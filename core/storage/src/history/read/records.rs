//! The events of recorded history, and the references by which they name its other records.

use core::time::Duration;

use campana_base::time::Timestamp;

#[cfg(doc)]
use super::RecordedHistory;
use super::{Detail, Lifecycle, Outcome, Resolution};

/// An alert of one [`RecordedHistory`], which has its [labels](RecordedHistory::labels).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertIndex(pub(super) u32);

/// A [notification](RecordedHistory::notification) of one [`RecordedHistory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NotificationIndex(pub(super) u32);

/// A version of a [silence](RecordedHistory::silence) in one [`RecordedHistory`]. Later versions
/// are greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SilenceIndex(pub(super) u32);

/// A reference to a string in a history file; resolve it with [`RecordedHistory::text`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Text {
    pub(super) file: u32,
    pub(super) number: u32,
}

impl Text {
    /// Returns whether the string is empty.
    pub const fn is_empty(self) -> bool {
        self.number == 0
    }

    /// Returns the index of its file.
    pub(in crate::history) const fn file(self) -> u32 {
        self.file
    }
}

/// A notification.
#[derive(Clone, Copy, Debug)]
pub struct NotificationRecord {
    /// The receiver.
    pub receiver: Text,
    /// The integration, such as `webhook[0]`.
    pub integration: Text,
    /// The group's key.
    pub group_key: Text,
    /// Why it was sent, in words.
    pub(in crate::history) reason: Text,
    /// Why delivery failed; empty if it succeeded.
    pub(in crate::history) error: Text,
    /// How many attempts it took.
    pub attempts: u32,
    /// How long they took, in microseconds.
    pub(in crate::history) took_us: u64,
    /// The range of its alerts in [`RecordedHistory::notified_alerts`].
    pub(super) alerts: (u32, u32),
    /// The wait, the duration of the last attempt, and whether a failure was permanent.
    pub outcome: Outcome,
    /// The index of its [duty](RecordedHistory::duty).
    pub(super) duty: Option<u32>,
}

/// Why a notification was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotificationReason {
    /// A step of an escalation was due.
    EscalationStep,
    /// `repeat_interval` had elapsed.
    Repeat,
    /// Some alerts of its group had resolved, and others still fired.
    PartialRecovery,
    /// Any other reason, such as a new alert. That of a peer's notification is unknown.
    Other,
}

impl NotificationRecord {
    /// Returns whether the service accepted it.
    pub const fn is_delivered(&self) -> bool {
        self.error.is_empty()
    }

    /// Returns how long its attempts took. For a failed receipt, that is the age of the message.
    pub const fn took(&self) -> Duration {
        Duration::from_micros(self.took_us)
    }

    /// Returns whether another cluster member sent the notification. Such a record has only the
    /// facts from the notification log.
    pub const fn is_by_peer(&self) -> bool {
        self.attempts == 0 && self.error.is_empty()
    }

    /// Returns how long it took from when it became due, earlier flushes included.
    pub fn delay(&self) -> Duration {
        Duration::from_micros(self.outcome.waited_us.max(self.took_us))
    }
}

/// The kind and data of an event.
#[derive(Clone, Copy, Debug)]
pub enum EventKind {
    /// An alert fires, or its annotations changed.
    Fires {
        /// The alert.
        alert: AlertIndex,
        /// Its annotations.
        annotations: Text,
        /// When it started firing.
        starts_at: Timestamp,
        /// Whether it was already firing when the file began.
        is_known: bool,
    },
    /// An alert resolved.
    Ends {
        /// The alert.
        alert: AlertIndex,
        /// When it resolved.
        ended_at: Timestamp,
        /// How it was resolved.
        how: Resolution,
    },
    /// A notification was delivered, or has failed.
    Notification(NotificationIndex),
    /// A version of a silence, and whether it existed when the file began.
    Silence(SilenceIndex, bool),
    /// A configuration: its hash and its text.
    Config(u64, Text),
    /// A cluster member joined (`true`) or left.
    Member(Text, bool),
    /// The process started, stopped or began a new file; with its version and flags.
    Run(Text, Text, Lifecycle),
    /// The wall clock jumped by this many microseconds.
    Clock(i64),
    /// The initial state of the file with this index is complete.
    Whole(u32),
}

/// A recorded event.
#[derive(Clone, Copy, Debug)]
pub struct Event {
    /// When it happened, to the microsecond.
    pub at: Timestamp,
    /// How long a flush that ran after this event had already been due, in microseconds.
    pub(super) late_us: u64,
    /// Whether it only restates the existing state at the beginning of a file.
    pub is_restated: bool,
    /// Its kind and data.
    pub kind: EventKind,
}

impl Event {
    /// Returns how long a flush that ran after this event had already been due.
    pub const fn late(&self) -> Duration {
        Duration::from_micros(self.late_us)
    }
}

/// An event or a detail.
#[derive(Clone, Copy, Debug)]
pub enum Record<'a> {
    /// An event, which has its own time.
    Event(&'a Event),
    /// A detail, with the time at which it was recorded.
    Detail(Timestamp, &'a Detail),
}
