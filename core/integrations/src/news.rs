//! The changes that a notification reports to its recipient.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::{Labels, Severity, nflog::Reason};
use campana_template::{Changes, Duty, PageRequest};

use crate::{NotificationAlert, data::Data};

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
    /// The time, the author and the comment of the manual escalation that made the step due.
    pub request: Option<(Timestamp, Arc<str>, Arc<str>)>,
    /// The hash of each alert of a page by hand with that page, in ascending order.
    pub pages: Vec<(u64, PageRequest)>,
    /// The hash of each acknowledged firing alert with the author, in ascending order.
    pub acknowledged: Vec<(u64, Arc<str>)>,
    /// In a summary of old pages and its resolution, when their alerts fired.
    pub past_period: Option<Arc<str>>,
    /// In the same two, the alert whose severity or priority they have.
    pub most_severe: Option<Arc<GroupedAlert>>,
    /// The code with which an SMS reply acknowledges the firing alerts.
    pub reply_code: Option<Arc<str>>,
    /// Who is on call, if the group notifies a schedule.
    pub duty: Option<Arc<Duty>>,
    /// Whether the receiver is a channel of one of the `people`.
    pub is_for_person: bool,
}

/// An alert of a summary, with the labels of the group that it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupedAlert {
    /// Its hash in the notification log.
    pub hash: u64,
    /// The labels that its group is formed by.
    pub group_labels: Labels,
    /// The labels of its route, rendered.
    pub route_labels: Labels,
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
    /// A summary of the notifications above a receiver's limit, or of old pages.
    StormSummary,
    /// A notice that the shift of the recipient has begun.
    Handoff,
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

    /// Returns the page by hand that an alert belongs to.
    pub(super) fn page_of(&self, alert: &NotificationAlert) -> Option<&PageRequest> {
        let index = self.pages.binary_search_by_key(&alert.hash, |(hash, _)| *hash).ok()?;
        self.pages.get(index).map(|(_, page)| page)
    }

    /// Returns whether resolutions are the only reason for a notification of these alerts.
    pub(super) fn is_recovery<'a>(
        &self,
        alerts: impl Iterator<Item = &'a NotificationAlert>,
        reason: Reason,
    ) -> bool {
        let mut new = alerts.filter(|it| self.is_new(it)).peekable();
        reason != Reason::RepeatIntervalElapsed && new.peek().is_some() && new.all(|it| it.resolved)
    }

    /// Orders the alerts for a message that cannot have them all: its reason first, then by
    /// severity.
    pub(super) fn rank(&self, data: &mut Data<'_>) {
        let is_recovery = self.is_recovery(data.alerts.iter().copied(), data.reason);
        data.alerts.sort_by_cached_key(|it| {
            let (is_new, is_acknowledged) = (self.is_new(it), self.acknowledged_by(it).is_some());
            let leads = is_new && it.resolved == is_recovery;
            (!leads, it.resolved, !is_new, is_acknowledged, Severity::of(&it.alert.labels))
        });
    }

    /// Returns the news as templates see it.
    pub(super) fn for_templates(&self, data: &Data<'_>) -> Changes {
        let mut changes = Changes::default();
        for alert in &data.alerts {
            let id = alert.fingerprint.0;
            changes.unchanged.extend((!self.is_new(alert)).then_some(id));
            changes.acknowledged.extend(self.acknowledged_by(alert).map(|it| (id, it.clone())));
            changes.pages.extend(self.page_of(alert).map(|page| (id, page.clone())));
        }
        changes.pages.sort_unstable();
        changes.unchanged.sort_unstable();
        changes.acknowledged.sort_unstable();
        changes.is_recovery = self.is_recovery(data.alerts.iter().copied(), data.reason);
        (changes.step, changes.unacknowledged_for) = (self.step, self.unacknowledged_for);
        changes.request = self.request.clone().map(|(_, author, comment)| (author, comment));
        changes.is_summary = self.kind == NewsKind::StormSummary;
        changes.past_period.clone_from(&self.past_period);
        changes.duty.clone_from(&self.duty);
        changes.reply_code.clone_from(&self.reply_code);
        changes
    }
}
