//! What a member knows about a heartbeat, and what its alerts say.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::ops::Range;

use campana_base::time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis};
use campana_labels::{Labels, job_output::OUTPUT_ANNOTATION};

use super::{
    Awaited, Heartbeat, OwnExpectation, Period,
    sender::{SenderFailure, other_senders},
    sign::Sign,
};
use crate::on_call::job_result::{Failure, FailureReason};

/// What the summary of an alert says if no beat has come, as opposed to a report.
pub const IS_MISSING: &str = "is missing";

/// A heartbeat and what a member knows about it.
#[derive(Clone, Debug)]
pub struct HeartbeatStatus {
    /// The settings.
    pub heartbeat: Arc<Heartbeat>,
    /// Whether its own alert fires.
    pub is_missing: bool,
    /// The last beat or failure report, or else the time of the first configuration.
    pub last: Sign,
    /// What has to follow the last beat.
    pub expectation: OwnExpectation,
    /// The end of the grace period after a start.
    pub not_before: Timestamp,
    /// The last times in which Alertmanager has run in campana's place, and taken no reports,
    /// oldest first.
    pub rollbacks: Vec<Range<Timestamp>>,
    /// The unlisted senders that have failed. Only the first heartbeat of a name has them.
    pub failed_senders: Vec<FailedSender>,
}

/// An unlisted sender whose alert fires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedSender {
    /// The labels of the sender's alert.
    pub alert_labels: Labels,
    /// The failure that the sender has reported.
    pub report: Arc<SenderFailure>,
}

impl HeartbeatStatus {
    /// Returns the time of the last beat; `None` if there was none.
    pub const fn last_beat(&self) -> Option<Timestamp> {
        self.last.beat()
    }

    /// Returns when the next beat is or was late, or when the job first failed: the alert's start.
    pub fn timeout_at(&self) -> Timestamp {
        let tolerance = self.heartbeat.period.tolerance();
        let own = match (&self.last, self.expectation.get().awaited) {
            (Sign::Failed { since, .. }, _) => return *since,
            (_, Awaited::Overdue { since, .. }) => since,
            (_, Awaited::Run { at, .. }) => return at + tolerance,
            (last, Awaited::Nothing | Awaited::Timeout(_)) => last.at() + tolerance,
        };
        // A timeout that had not passed at a rollback counts from the second migration.
        self.rollbacks.iter().fold(own, |own, rollback| {
            let is_excused = rollback.start < own && self.last.at() < rollback.end;
            if is_excused { own.max(rollback.end + tolerance) } else { own }
        })
    }

    /// Returns when the alert is raised unless a beat arrives: after the timeout, and not during
    /// the grace period after a start.
    pub fn due_at(&self) -> Timestamp {
        if self.last.is_failure() {
            return self.last.at();
        }
        self.timeout_at().max(self.not_before)
    }

    /// Returns whether it has raised, or can raise by itself, an alert with these labels.
    pub fn raises(&self, labels: &Labels) -> bool {
        self.heartbeat.alert_labels == *labels
            || self.failed_senders.iter().any(|sender| sender.alert_labels == *labels)
    }

    /// Returns how many of its alerts fire.
    pub fn firing_alerts(&self) -> usize {
        usize::from(self.is_missing) + self.failed_senders.len()
    }

    /// Returns `missing` while an alert fires, `new` before the first beat, and otherwise `up`. An
    /// unlisted sender says nothing about a label set of `expect`.
    pub fn state(&self) -> &'static str {
        let has_failed_sender = self.heartbeat.expect.is_empty() && !self.failed_senders.is_empty();
        match self.last {
            _ if self.is_missing || has_failed_sender => "missing",
            Sign::Configured(_) => "new",
            Sign::Beat(_) => "up",
            Sign::Failed { .. } => "missing",
        }
    }

    /// Returns the annotations of its own alert.
    pub fn annotations(&self) -> Labels {
        let heartbeat = &*self.heartbeat;
        let since = match &self.last {
            Sign::Configured(at) => format!("it was configured at {}", utc_millis(*at)),
            Sign::Beat(at) => utc_millis(*at),
            Sign::Failed { at, failure, .. } => {
                let (event, description) = describe(failure, *at);
                let own = annotations(heartbeat, &heartbeat.expect, &event, &description);
                return with_output(heartbeat, own, failure);
            }
        };
        let period = match &heartbeat.period {
            Period::Schedule(schedule) => format!("the schedule is {}", schedule.describe()),
            period @ (Period::Switch | Period::Timeout(_)) => {
                format!("the timeout is {}", format_prometheus(period.tolerance()))
            }
        };
        let event = format!("{IS_MISSING}: late since {}", utc_millis(self.timeout_at()));
        let description = format!("No beat since {since}; {period}.");
        annotations(heartbeat, &heartbeat.expect, &event, &description)
    }
}

impl FailedSender {
    /// Returns the annotations of the alert, which say how a person can resolve it.
    pub fn annotations(&self, heartbeat: &Heartbeat) -> Labels {
        let SenderFailure { sender, at, failure, .. } = &*self.report;
        let (event, description) = describe(failure, *at);
        let name = &heartbeat.name;
        let advice = if sender.is_empty() {
            "It named no sender, so any success resolves this alert.".into()
        } else if *sender == other_senders() {
            format!(
                "Too many senders have failed, and this alert stands for the rest. To resolve it, \
                 clear the failure on the status page, or run: campanactl heartbeat clear {name} \
                 senders=others"
            )
        } else {
            "The next success of this sender resolves the alert. If the sender is gone, clear its \
             failure on the status page, or with campanactl heartbeat clear."
                .into()
        };
        let own = annotations(heartbeat, sender, &event, &format!("{description} {advice}"));
        with_output(heartbeat, own, failure)
    }
}

/// Adds the output of a failure, unless `include_output` has been removed since the report.
fn with_output(heartbeat: &Heartbeat, annotations: Labels, failure: &Failure) -> Labels {
    if !heartbeat.includes_output || failure.output.is_empty() {
        return annotations;
    }
    Labels::from_pairs(annotations.iter().chain([(OUTPUT_ANNOTATION, &*failure.output)]))
}

/// Returns the end of the summary of a failure, and its description.
fn describe(failure: &Failure, at: Timestamp) -> (String, String) {
    let at = utc_millis(at);
    match &failure.reason {
        FailureReason::Reported(result) => {
            let result = if result.is_empty() { String::new() } else { format!(": {result}") };
            (format!("has failed{result}"), format!("The job reported a failure at {at}{result}."))
        }
        FailureReason::Unreadable(reason) => (
            "has sent an unreadable report".into(),
            format!("The report at {at} is unreadable: {reason}."),
        ),
    }
}

/// Adds a summary and a description to the configured annotations. Configured ones go first.
fn annotations(heartbeat: &Heartbeat, sender: &Labels, event: &str, description: &str) -> Labels {
    let of = if sender.is_empty() { String::new() } else { format!(" of {sender}") };
    let summary = format!("Heartbeat {}{of} {event}", heartbeat.name);
    let own = [("summary", &*summary), ("description", description)].map(|(name, text)| {
        let configured = heartbeat.annotations.get(name);
        (name, configured.map_or_else(|| text.into(), |first| format!("{first} - {text}")))
    });
    let others = heartbeat.annotations.filter(|name| own.iter().all(|(own, _)| *own != name));
    Labels::from_pairs(others.iter().chain(own.iter().map(|(name, text)| (*name, text.as_str()))))
}
