//! The fields that say what a notification changes for its recipient, such as `.NewAlerts`.
//!
//! Like the links, they are computed on demand and are not printed with the data.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::{Timestamp, duration::format_prometheus};
use campana_labels::Severity;

use crate::{
    subject::one_line,
    value::{Alert, Data, Text, Value},
};

/// The longest author and comment of a manual escalation in a message. Longer ones are cut, so that
/// the alerts and the link keep their room.
pub(super) const AUTHOR_CHARS_MAX: usize = 40;
const COMMENT_CHARS_MAX: usize = 200;

/// The facts about one message that are not in its [`Data`]. By default, every alert is new.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Changes {
    /// The fingerprints of the alerts whose status the recipient knows, ascending.
    pub unchanged: Vec<u64>,
    /// The fingerprints of the acknowledged alerts with the authors, ascending.
    pub acknowledged: Vec<(u64, Text)>,
    /// Whether resolutions are the only reason for the message.
    pub is_recovery: bool,
    /// Whether the message summarizes the notifications above a limit, or old pages.
    pub is_summary: bool,
    /// In a summary of old pages and its resolution, when their alerts fired.
    pub past_period: Option<Text>,
    /// The escalation step, from 1; otherwise 0.
    pub step: u32,
    /// How long the alerts of the step have been unacknowledged.
    pub unacknowledged_for: Duration,
    /// The author and the comment, if the step was requested by hand.
    pub request: Option<(Text, Text)>,
    /// The fingerprints of the alerts that belong to pages by hand, ascending, with those pages.
    pub pages: Vec<(u64, PageRequest)>,
    /// The code with which a reply acknowledges.
    pub reply_code: Option<Text>,
    /// The time of the notification, which its retries keep while they have the same alerts.
    pub tick: Option<Timestamp>,
    /// Who is on call, if the group notifies a schedule.
    pub duty: Option<Arc<Duty>>,
    /// The fingerprints of the alerts that are omitted to shorten the message, ascending. A `range`
    /// prints nothing for them, but still visits them, so that every count stays true.
    pub omitted: Vec<u64>,
}

/// Who is on call in a schedule. A name is empty if there is no such person.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Duty {
    /// The name of the schedule.
    pub schedule: Text,
    /// The person on call.
    pub person: Text,
    /// The following person of the rotation.
    pub next: Text,
}

/// The author and the text of a page by hand.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PageRequest {
    /// Who has paged.
    pub author: Text,
    /// The summary, or the comment on the copies, which may be empty.
    pub text: Text,
    /// Whether the page has copies of alerts.
    pub has_copies: bool,
}

impl Changes {
    /// Returns a field of a notification or of an alert.
    pub(super) fn field(&self, value: &Value, name: &str) -> Option<Value> {
        let duty = || self.duty.as_deref().cloned().unwrap_or_default();
        let request = || self.request.as_ref().map_or(("", ""), |it| (&*it.0, &*it.1));
        Some(match (value, name) {
            (Value::Data(_), "OnCall") => Value::Str(duty().person),
            (Value::Data(_), "OnCallNext") => Value::Str(duty().next),
            (Value::Data(_), "OnCallSchedule") => Value::Str(duty().schedule),
            (Value::Data(_), "EscalationStep") => Value::int(self.step.into()),
            (Value::Data(_), "UnacknowledgedFor") => Value::text(self.waited()),
            (Value::Data(_), "EscalatedBy") => Value::text(one_line(request().0, AUTHOR_CHARS_MAX)),
            (Value::Data(_), "EscalationComment") => {
                Value::text(one_line(request().1, COMMENT_CHARS_MAX))
            }
            (Value::Data(_), "ReplyCode") => {
                Value::Str(self.reply_code.clone().unwrap_or_default())
            }
            (Value::Data(data), "NewAlerts") => self.alerts(data, |it| self.is_new(it)),
            (Value::Data(data), "UnchangedAlerts") => self.alerts(data, |it| !self.is_new(it)),
            (Value::Data(data), "LeadingAlerts") => self.leading(data),
            (Value::Data(data), "LeadingNames") => {
                Value::text(crate::subject::names(&self.leading(data)))
            }
            (Value::Data(_), "IsSummary") => Value::Bool(self.is_summary),
            (Value::Data(_), "PastPeriod") => {
                Value::Str(self.past_period.clone().unwrap_or_default())
            }
            (Value::Data(data), "IsRecovery") => {
                Value::Bool(self.is_recovery || &*data.status == "resolved")
            }
            (Value::Data(_), "AcknowledgedBy") => {
                let mut authors: Vec<&str> = self.acknowledged.iter().map(|it| &*it.1).collect();
                authors.sort_unstable();
                authors.dedup();
                Value::text(authors.join(", "))
            }
            (Value::Alert(alert), "AcknowledgedBy") => {
                Value::Str(self.author(alert).cloned().unwrap_or_default())
            }
            (Value::Alert(alert), "IsNew") => Value::Bool(self.is_new(alert)),
            _ => return None,
        })
    }

    pub(super) fn omits(&self, value: &Value) -> bool {
        matches!(value, Value::Alert(alert) if has(&self.omitted, alert))
    }

    fn is_new(&self, alert: &Alert) -> bool {
        !has(&self.unchanged, alert)
    }

    fn leading(&self, data: &Data) -> Value {
        Value::Alerts(Some(self.leading_alerts(data).into()), true)
    }

    /// Returns the alerts that are the reason for the message.
    pub(super) fn leading_alerts(&self, data: &Data) -> Vec<Arc<Alert>> {
        let status = if self.is_recovery { "resolved" } else { &*data.status };
        let all = data.alerts.as_deref().unwrap_or_default();
        let has_new = all.iter().any(|it| &*it.status == status && self.is_new(it));
        self.ranked(data, |it| &*it.status == status && self.is_new(it) == has_new)
    }

    fn author(&self, alert: &Alert) -> Option<&Text> {
        let index = self.acknowledged.binary_search_by_key(&fingerprint(alert), |it| it.0).ok()?;
        Some(&self.acknowledged[index].1)
    }

    fn alerts(&self, data: &Data, is_wanted: impl Fn(&Alert) -> bool) -> Value {
        Value::Alerts(Some(self.ranked(data, is_wanted).into()), true)
    }

    fn ranked(&self, data: &Data, is_wanted: impl Fn(&Alert) -> bool) -> Vec<Arc<Alert>> {
        let all = data.alerts.as_deref().unwrap_or_default().iter();
        let mut alerts: Vec<Arc<Alert>> = all.filter(|it| is_wanted(it)).cloned().collect();
        alerts.sort_by_cached_key(|it| {
            let severity = Severity::parse(it.labels.value_of("severity").map_or("", |it| it));
            (&*it.status != "firing", self.author(it).is_some(), severity)
        });
        alerts
    }

    fn waited(&self) -> String {
        match self.unacknowledged_for.as_secs() {
            _ if self.step == 0 => String::new(),
            seconds @ ..60 => format_prometheus(Duration::from_secs(seconds)),
            seconds => format_prometheus(Duration::from_secs(seconds / 60 * 60)),
        }
    }
}

/// Returns an alert's fingerprint; 0 in sample data that has none.
pub(super) fn fingerprint(alert: &Alert) -> u64 {
    u64::from_str_radix(&alert.fingerprint, 16).unwrap_or_default()
}

fn has(fingerprints: &[u64], alert: &Alert) -> bool {
    !fingerprints.is_empty() && fingerprints.binary_search(&fingerprint(alert)).is_ok()
}
