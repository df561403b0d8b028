//! The notifier's state of the delivery of a group or a digest.

use alloc::boxed::Box;

use campana_base::{id::GroupId, time::Instant};
use campana_model::nflog::FollowUp;

use super::{audience::Audience, verdict::Wait};

/// The state of a notification between its submission and its result.
///
/// Its flags have three sources, and those of different sources combine freely:
///
/// | Source | Flags | Valid combinations |
/// |---|---|---|
/// | A flush or a receipt | `is_fresh`, `is_withdrawn`, `is_redial` | Only a group has redials |
/// | The last draft | `is_belated`, `is_step` | All, since a restart restores a step late |
/// | Drafts and later flushes | `resolution_follows`, `flush_again` | Only a group flushes again |
#[derive(Debug)]
pub(crate) struct Open {
    /// The group; `None` for a fallback digest.
    pub(crate) group: Option<GroupId>,
    /// Since when the notification is pending.
    pub(crate) since: Instant,
    /// When its last attempt failed; `None` if it has alerts that no attempt had.
    pub(crate) failed_at: Option<Instant>,
    /// When it last made this member dial its missing peers.
    pub(crate) dialed_at: Option<Instant>,
    /// The number of failed attempts, which wraps around.
    pub(crate) failures: u8,
    /// Whether the plan still has the alerts exactly as the flush found them just now.
    pub(crate) is_fresh: bool,
    /// Whether the last flush of its group found nothing to send.
    pub(crate) is_withdrawn: bool,
    /// The reason why the delivery waits, if it does.
    pub(crate) wait: Option<Wait>,
    /// A group to flush when the delivery ends: a flush found changes while it was open.
    pub(crate) flush_again: Option<GroupId>,
    /// Whether a resolved notification is overdue once this one is delivered.
    pub(crate) resolution_follows: bool,
    /// Whether it pages only for alerts that have resolved while they were pending.
    pub(crate) is_belated: bool,
    /// Whether it has a step of an escalation that is not delivered yet.
    pub(crate) is_step: bool,
    /// Whether it only repeats a missed message between two flushes. It then leaves resolved alerts
    /// alone, because sending or flushing them in a flap would restart their escalations.
    pub(crate) is_redial: bool,
    pub(crate) admission: Admission,
    /// The recipients of the current attempt, if some lack an earlier notification.
    pub(crate) audience: Option<Box<Audience>>,
}

/// How the receiver's limit has treated a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    Undecided,
    /// It is sent alone, and its retries are free.
    Alone,
    Summarized,
}

impl Open {
    /// Returns the state of a notification that a flush has just submitted.
    pub(crate) const fn new(group: Option<GroupId>, since: Instant) -> Self {
        Self {
            group,
            since,
            failed_at: None,
            dialed_at: None,
            failures: 0,
            is_fresh: true,
            is_withdrawn: false,
            wait: None,
            flush_again: None,
            resolution_follows: false,
            is_belated: false,
            is_step: false,
            is_redial: false,
            admission: Admission::Undecided,
            audience: None,
        }
    }

    /// Returns the state with which a flush continues a notification that has `failed`.
    pub(crate) fn continuing(failed: &Self, group: Option<GroupId>) -> Self {
        // The limit has counted a notification that went alone, and decides about any other again.
        let admission = match failed.admission {
            Admission::Alone => Admission::Alone,
            Admission::Undecided | Admission::Summarized => Admission::Undecided,
        };
        Self {
            failed_at: failed.failed_at,
            failures: failed.failures,
            admission,
            ..Self::new(group, failed.since)
        }
    }

    /// Returns the reasons to flush the group again after the delivery.
    pub(crate) const fn follow_up(&self) -> FollowUp {
        FollowUp { news: self.flush_again.is_some(), resolution: self.resolution_follows }
    }

    /// Asserts the combinations of the table above.
    #[inline]
    pub(crate) fn debug_assert_valid(&self) {
        debug_assert!(
            self.group.is_some() || !self.is_redial,
            "a digest is redialed by its own flush, and as a redial would drop its resolutions"
        );
        debug_assert!(
            self.group.is_some() || self.flush_again.is_none(),
            "a digest has its own timer, and would flush a group that it does not belong to"
        );
    }

    pub(crate) const fn count_failure(&mut self) {
        self.failures = self.failures.wrapping_add(1);
    }
}
