//! The changes that a notification reports to its recipient.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::NotificationAlert;

/// The changes since an integration's last notification of a group. The notifier computes them for
/// each attempt, and they are never stored. By default, every alert is new.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct News {
    /// The kind of message.
    pub kind: NewsKind,
    /// The hashes of the firing alerts that are new to the recipient or escalated, ascending.
    /// `None` means all.
    pub new: Option<Arc<[u64]>>,
    /// The hashes of the alerts whose resolution the recipient has got already, ascending.
    pub resolved_earlier: Option<Arc<[u64]>>,
    /// The escalation step that the notification delivers, from 1; 0 if it is not a step.
    pub step: u32,
    /// How long the alerts of that step have been unacknowledged.
    pub unacknowledged_for: Duration,
    /// The hash of each acknowledged firing alert with the author, in ascending order.
    pub acknowledged: Vec<(u64, Arc<str>)>,
    /// The code with which an SMS reply acknowledges the firing alerts.
    pub reply_code: Option<Arc<str>>,
}

/// The kind of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum NewsKind {
    /// A notification of firing or resolved alerts.
    #[default]
    Ordinary,
    /// A notice that somebody has acknowledged the alerts.
    Acknowledgement,
    /// A summary of the notifications above a receiver's limit.
    StormSummary,
}

impl News {
    /// Returns whether the status of an alert, firing or resolved, is new to the recipient.
    pub fn is_new(&self, alert: &NotificationAlert) -> bool {
        let has = |hashes: &[u64]| hashes.binary_search(&alert.hash).is_ok();
        if alert.resolved {
            !self.resolved_earlier.as_deref().is_some_and(has)
        } else {
            self.new.as_deref().is_none_or(has)
        }
    }

    /// Returns whether the notification delivers an escalation step.
    pub const fn is_step(&self) -> bool {
        self.step > 0
    }

    /// Returns who has acknowledged an alert.
    pub fn acknowledged_by(&self, alert: &NotificationAlert) -> Option<&Arc<str>> {
        let index = self.acknowledged.binary_search_by_key(&alert.hash, |it| it.0).ok()?;
        Some(&self.acknowledged[index].1)
    }
}
