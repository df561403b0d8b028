//! The heartbeats of a configuration, and which of them a beat is for.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_labels::{Labels, Matchers, index::Lists};

use super::{ALERT_NAME, Heartbeat, expected::ExpectedLabels, sender};
use crate::on_call::job_result::{Failure, FailureReason, JobReport, Outcome, output};

/// The heartbeats of a configuration, indexed by their matchers and expected labels.
#[derive(Clone, Debug, Default)]
pub struct Heartbeats {
    /// Sorted by name; those of one name are in the order of the file.
    list: Vec<Arc<Heartbeat>>,
    /// The matchers of each heartbeat that has any, with one more for each expected label.
    conditions: Vec<Matchers>,
    index: Lists,
    /// The label sets of each name.
    expected: BTreeMap<Arc<str>, ExpectedLabels>,
    /// The grace period of each heartbeat, by the labels of its alert.
    graces: Arc<BTreeMap<Vec<u8>, Duration>>,
}

/// Whom a report is from, and what it says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judgement {
    /// The index of the first heartbeat with the report's name.
    pub first: usize,
    /// The indexes of the heartbeats for which a success is a beat.
    pub selected: Vec<usize>,
    /// The labels that name the sender; empty if the report names none.
    pub sender: Labels,
    /// Whether the sender has no heartbeat of its own, so that its failure needs its own alert.
    pub is_unlisted: bool,
    /// Whether the report is a beat, a failure or neither.
    pub outcome: Outcome,
}

impl Heartbeats {
    /// Indexes heartbeats, each with the matchers that the alerts of its beats satisfy.
    pub fn new(mut all: Vec<(Heartbeat, Matchers)>) -> Self {
        all.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
        let (list, conditions): (Vec<Arc<Heartbeat>>, Vec<_>) =
            all.into_iter().map(|(heartbeat, matchers)| (Arc::new(heartbeat), matchers)).unzip();
        let index =
            conditions.iter().enumerate().filter(|(_, matchers)| !matchers.is_empty()).collect();
        let mut expected = BTreeMap::<_, ExpectedLabels>::new();
        let mut graces = BTreeMap::new();
        for (index, heartbeat) in list.iter().enumerate() {
            expected.entry(heartbeat.name.clone()).or_default().add(index, &heartbeat.expect);
            graces.insert(heartbeat.alert_labels.as_bytes().into(), heartbeat.grace());
        }
        Self { list, conditions, index, expected, graces: graces.into() }
    }

    /// Returns the heartbeats with the names that `keep` accepts.
    pub fn retained(&self, keep: impl Fn(&str) -> bool) -> Self {
        let all = self.list.iter().map(|heartbeat| &**heartbeat).zip(&self.conditions);
        let kept = all.filter(|(heartbeat, _)| keep(&heartbeat.name));
        Self::new(kept.map(|(heartbeat, matchers)| (heartbeat.clone(), matchers.clone())).collect())
    }

    /// Returns only the grace periods, for a fork, which mutes alerts but monitors no heartbeats.
    pub fn only_graces(&self) -> Self {
        Self { graces: self.graces.clone(), ..Self::default() }
    }

    /// Returns the heartbeats, sorted by name.
    pub fn as_slice(&self) -> &[Arc<Heartbeat>] {
        &self.list
    }

    /// Returns the index of the first heartbeat with a name.
    pub fn first_of(&self, name: &str) -> Option<usize> {
        let first = self.list.partition_point(|heartbeat| *heartbeat.name < *name);
        self.list.get(first).is_some_and(|heartbeat| *heartbeat.name == *name).then_some(first)
    }

    /// Returns whether any alert has a grace period.
    #[inline]
    pub fn has_graces(&self) -> bool {
        !self.graces.is_empty()
    }

    /// Returns the grace period of the heartbeat whose own alert has these labels.
    pub fn grace_of(&self, labels: &Labels) -> Option<Duration> {
        self.graces.get(labels.as_bytes()).copied()
    }

    /// Returns whether the post of an alert can be a beat.
    #[inline]
    pub const fn has_matchers(&self) -> bool {
        !self.index.is_empty()
    }

    /// Sets `found` to the indexes of the heartbeats for which a firing alert is a beat.
    pub fn of_alert(&self, labels: &Labels, found: &mut Vec<usize>) {
        self.index.find(labels, found);
        found.retain(|_| labels.get("alertname") != Some(ALERT_NAME));
    }

    /// Returns the indexes of the heartbeats whose own alerts stand for a sender. `first` is the
    /// first heartbeat of their name.
    pub fn listing(&self, first: usize, sender: &Labels) -> Vec<usize> {
        let heartbeat = &self.list[first];
        if heartbeat.expect.is_empty() {
            return Vec::from_iter(sender.is_empty().then_some(first));
        }
        self.expected[&heartbeat.name].select(sender)
    }

    /// Returns the labels of the alert that a beat in a configuration test raises for an unlisted
    /// sender.
    pub fn sender_alert(&self, name: &str, labels: &Labels) -> Option<Labels> {
        let judgement = self.judge(&JobReport::of_labels(name.into(), labels))?;
        (judgement.is_unlisted && matches!(judgement.outcome, Outcome::Failure(_)))
            .then(|| self.list[judgement.first].sender_alert_labels(&judgement.sender))
    }

    /// Returns what the sender of a report has to correct. A success that `has_cleared` a failure
    /// has done what it was sent for.
    pub fn fault(&self, judgement: &Judgement, has_cleared: bool) -> Option<String> {
        let effect = match &judgement.outcome {
            Outcome::Failure(Failure { reason: FailureReason::Unreadable(reason), .. }) => {
                return Some(format!(
                    "the report is unreadable, and has raised the alert: {reason}"
                ));
            }
            _ if has_cleared || !judgement.selected.is_empty() => return None,
            Outcome::Failure(_) => "the failure has raised an alert, but it",
            Outcome::Beat | Outcome::Nothing => "the beat",
        };
        Some(format!(
            "{effect} has none of the label sets under expect; list its sender, or give \
             one, such as {}",
            self.list[judgement.first].expect
        ))
    }

    /// Judges a report. Returns `None` if no heartbeat has its name.
    pub fn judge(&self, report: &JobReport) -> Option<Judgement> {
        let first = self.first_of(&report.name)?;
        let (heartbeat, expected) = (&self.list[first], &self.expected[&report.name]);
        let query = report.read_query(&expected.values);
        let of_format = report.body.as_ref().map(|body| &body.sender);
        // `expect` can list the sender that a format names, as its alert shows it.
        let added = of_format.into_iter().flat_map(Labels::iter);
        let added = added.filter(|(name, _)| query.labels.get(name).is_none());
        let labels = &Labels::from_pairs(query.labels.iter().chain(added));

        let instance = labels.filter(|name| name == "instance");
        let named = of_format.filter(|_| instance.is_empty()).unwrap_or(&instance);
        let of_expect = labels.filter(|name| expected.values.has_label(name));
        let named = named.iter().filter(|(name, _)| of_expect.get(name).is_none());
        let sender = sender::bounded(of_expect.iter().chain(named));

        // If the name has only one heartbeat, its labels may be left out.
        let is_only = self.list.get(first + 1).is_none_or(|next| next.name != heartbeat.name);
        let agrees = |(name, value)| labels.get(name).is_none_or(|given| given == value);
        let selected = match is_only && heartbeat.expect.iter().all(agrees) {
            true => [first].into(),
            false => expected.select(labels),
        };
        let is_unlisted = selected.is_empty() || heartbeat.expect.is_empty() && !sender.is_empty();
        let mut outcome = report.outcome(&query, &heartbeat.texts, heartbeat.is_switch());
        if let (Outcome::Failure(failure), Some(body)) = (&mut outcome, &report.body)
            && heartbeat.includes_output
        {
            failure.output = output::end_of(&body.bytes);
        }
        Some(Judgement { first, selected, sender, is_unlisted, outcome })
    }
}
