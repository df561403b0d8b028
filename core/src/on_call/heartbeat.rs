//! Heartbeats: their settings, their status and their records.

mod expected;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use thiserror::Error;

pub(crate) use self::expected::ExpectedLabels;
use super::{
    job_result::{JobReport, Outcome, ResultTexts},
    record::{Content, Id, ON_CALL_RETENTION, Record},
};
use crate::{
    label::{Labels, Matchers, index::Lists},
    nflog::notified::next,
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
};

/// How long at most a process that could not receive beats waits for one before it raises an alert.
/// Prometheus resends alerts every minute. A shorter timeout shortens the wait.
const HEARTBEAT_GRACE_MAX: Duration = Duration::from_secs(3 * 60);

/// History has the gaps between beats that exceed the timeout divided by this, and so at most this
/// many records per timeout. What-if cannot test a shorter timeout than that, and says so.
pub(crate) const HEARTBEAT_GAP_DIVISOR: u32 = 2;

/// The name of the alert for a missing heartbeat.
pub(crate) const ALERT_NAME: &str = "HeartbeatMissing";

/// The label of that alert with the heartbeat's name.
pub(crate) const NAME_LABEL: &str = "heartbeat";

/// The end of that alert's summary if the job has reported a failure.
pub(crate) const FAILED: &str = "has failed";

/// A signal that must arrive regularly. An entry of the file with `expect` is one heartbeat for
/// each of its label sets.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Heartbeat {
    /// The name of its entry.
    pub name: Arc<str>,
    /// The alerts whose posts are beats; without matchers, none.
    pub matchers: Matchers,
    /// The labels that a beat must have; empty without `expect`.
    pub expect: Labels,
    /// The longest time between two beats; [`Duration::MAX`] if it [has none](Self::has_timeout).
    pub timeout: Duration,
    /// All labels of its `HeartbeatMissing` alert.
    pub alert_labels: Labels,
    pub(crate) texts: ResultTexts,
}

/// A heartbeat and what a member knows about it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HeartbeatStatus {
    /// The settings.
    pub heartbeat: Arc<Heartbeat>,
    /// Whether its alert fires.
    pub is_missing: bool,
    pub(crate) last: Sign,
    /// The end of the grace period after a start.
    pub(crate) not_before: Timestamp,
}

/// The time from which a heartbeat's timeout counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    /// When it was first configured, if it was never seen.
    Configured(Timestamp),
    /// Its last beat.
    Beat(Timestamp),
    /// Its job has reported a failure since the last beat.
    Failed {
        /// The last report.
        at: Timestamp,
        /// The start of the alert: the first report, or a timeout before that.
        since: Timestamp,
        /// The last beat.
        beat: Option<Timestamp>,
    },
}

/// Why a beat is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BeatError {
    /// No heartbeat has the name.
    #[error("unknown heartbeat; define it under heartbeats in the extensions file")]
    Unknown,
    /// The labels select none of the expected label sets, of which this is the first.
    #[error("the beat has none of the label sets under expect; give one, such as {0}")]
    Unexpected(String),
}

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
}

impl Heartbeat {
    /// Returns whether it needs regular beats. Otherwise it is a switch: a failure raises its
    /// alert, and a beat resolves it.
    pub fn has_timeout(&self) -> bool {
        self.timeout != Duration::MAX
    }

    /// Returns whether an HTTP request needs a `success_text` to be a beat.
    #[doc(hidden)]
    pub fn has_success_text(&self) -> bool {
        !self.texts.success.is_empty()
    }

    /// Returns how long it waits for a beat after a start, a pause or a maintenance window.
    pub(crate) fn grace(&self) -> Duration {
        self.timeout.min(HEARTBEAT_GRACE_MAX)
    }

    pub(crate) fn id(&self) -> Id {
        let hash = (!self.expect.is_empty()).then(|| self.expect.nflog_hash());
        Id::Heartbeat(self.name.clone(), hash)
    }
}

impl HeartbeatStatus {
    /// Returns the time of the last beat; `None` if there was none.
    pub const fn last_beat(&self) -> Option<Timestamp> {
        self.last.beat()
    }

    /// Returns when the timeout ends or has ended, or when the job first failed: the alert's start.
    pub fn timeout_at(&self) -> Timestamp {
        self.last.failing_since().unwrap_or_else(|| self.last.at() + self.heartbeat.timeout)
    }

    /// Returns when the alert is raised unless a beat arrives: after the timeout, and not during
    /// the grace period after a start.
    pub fn due_at(&self) -> Timestamp {
        if self.last.is_failure() { self.last.at() } else { self.timeout_at().max(self.not_before) }
    }

    /// Returns `missing` while the alert fires, `new` before the first beat, and otherwise `up`.
    pub const fn state(&self) -> &'static str {
        match self.last {
            _ if self.is_missing => "missing",
            Sign::Configured(_) => "new",
            Sign::Beat(_) => "up",
            Sign::Failed { .. } => "missing",
        }
    }

    /// Returns the annotations of the alert.
    pub(crate) fn annotations(&self) -> Labels {
        let Heartbeat { name, expect, timeout, .. } = &*self.heartbeat;
        let of = if expect.is_empty() { String::new() } else { format!(" of {expect}") };
        let since = match self.last {
            Sign::Configured(at) => format!("it was configured at {}", utc_millis(at)),
            Sign::Beat(at) => utc_millis(at),
            Sign::Failed { at, .. } => {
                return Labels::from_pairs([
                    ("summary", format!("Heartbeat {name}{of} {FAILED}")),
                    ("description", format!("The job reported a failure at {}.", utc_millis(at))),
                ]);
            }
        };
        let timeout = format_prometheus(*timeout);
        Labels::from_pairs([
            ("summary", format!("Heartbeat {name}{of} is missing")),
            ("description", format!("No beat since {since}; the timeout is {timeout}.")),
        ])
    }
}

impl Sign {
    pub(crate) const fn at(self) -> Timestamp {
        let (Self::Configured(at) | Self::Beat(at) | Self::Failed { at, .. }) = self;
        at
    }

    pub(crate) const fn is_failure(self) -> bool {
        matches!(self, Self::Failed { .. })
    }

    const fn beat(self) -> Option<Timestamp> {
        match self {
            Self::Configured(_) => None,
            Self::Beat(at) => Some(at),
            Self::Failed { beat, .. } => beat,
        }
    }

    const fn failing_since(self) -> Option<Timestamp> {
        if let Self::Failed { since, .. } = self { Some(since) } else { None }
    }

    /// Moves a time that is in the future to `now`.
    pub(crate) fn at_most(self, now: Timestamp) -> Self {
        match self {
            Self::Configured(at) => Self::Configured(at.min(now)),
            Self::Beat(at) => Self::Beat(at.min(now)),
            Self::Failed { at, since, beat } => {
                Self::Failed { at: at.min(now), since: since.min(now), beat }
            }
        }
    }

    /// Returns the last beat of the two or, without a beat, the first configuration. A failure
    /// is ordered by whether the `other` record `has_won`, which clock skew does not affect.
    pub(crate) fn merge(self, other: Self, has_won: bool) -> Self {
        match (self, other) {
            (Self::Beat(a), Self::Beat(b)) => Self::Beat(a.max(b)),
            (Self::Configured(a), Self::Configured(b)) => Self::Configured(a.min(b)),
            (Self::Configured(_), sign) | (sign, Self::Configured(_)) => sign,
            _ if has_won => other.after(self),
            _ => self.after(other),
        }
    }

    /// Completes a failure with an `earlier` sign that its member may not have known. The alert
    /// starts with the first failure that no beat has followed.
    fn after(self, earlier: Self) -> Self {
        let Self::Failed { at, since, beat } = self else { return self };
        let beat = beat.max(earlier.beat());
        let starts = [Some(since), earlier.failing_since()].into_iter().flatten();
        Self::Failed { at, since: starts.filter(|it| Some(*it) > beat).fold(at, Ord::min), beat }
    }

    pub(crate) const fn of(record: &Record) -> Option<Self> {
        if let Content::Heartbeat(sign) = record.content { Some(sign) } else { None }
    }

    /// Returns the record. That of a beat replaces `old`.
    pub(crate) fn to_record(self, now: Timestamp, old: Option<&Record>) -> Record {
        let timestamp = match self {
            Self::Beat(at) | Self::Failed { at, .. } => {
                old.map_or(at, |it| at.max(next(it.timestamp)))
            }
            // The later timestamp wins a merge, also on members that only pass records on. This
            // one is on the first day of 1970, so that it loses to every beat, and is the later
            // the earlier the heartbeat was configured.
            Self::Configured(at) => Timestamp::from_micros((1 << 34) - at.parts().0),
        };
        Record::new(timestamp, now + ON_CALL_RETENTION, Content::Heartbeat(self))
    }
}

impl Heartbeats {
    /// Indexes heartbeats, each with the matchers that the alerts of its beats satisfy.
    pub(crate) fn new(mut all: Vec<(Heartbeat, Matchers)>) -> Self {
        all.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
        let (list, conditions): (Vec<Arc<Heartbeat>>, Vec<_>) =
            all.into_iter().map(|(it, matchers)| (Arc::new(it), matchers)).unzip();
        let index = conditions.iter().enumerate().filter(|(_, it)| !it.is_empty()).collect();
        let mut expected = BTreeMap::<_, ExpectedLabels>::new();
        for (index, heartbeat) in list.iter().enumerate() {
            expected.entry(heartbeat.name.clone()).or_default().add(index, &heartbeat.expect);
        }
        Self { list, conditions, index, expected }
    }

    /// Returns the heartbeats with the names that `keep` accepts.
    pub(crate) fn retained(&self, keep: impl Fn(&str) -> bool) -> Self {
        let all = self.list.iter().zip(&self.conditions).filter(|(it, _)| keep(&it.name));
        Self::new(all.map(|(it, matchers)| ((**it).clone(), matchers.clone())).collect())
    }

    /// Returns the heartbeats, sorted by name.
    pub fn as_slice(&self) -> &[Arc<Heartbeat>] {
        &self.list
    }

    /// Returns whether the post of an alert can be a beat.
    #[inline]
    pub(crate) const fn has_matchers(&self) -> bool {
        !self.index.is_empty()
    }

    /// Sets `found` to the indexes of the heartbeats for which a firing alert is a beat.
    pub(crate) fn of_alert(&self, labels: &Labels, found: &mut Vec<usize>) {
        self.index.find(labels, found);
        found.retain(|_| labels.get("alertname") != Some(ALERT_NAME));
    }

    /// Returns the indexes of the heartbeats that a request is for, and what it means for them.
    pub(crate) fn judge(&self, report: &JobReport) -> Result<(Vec<usize>, Outcome), BeatError> {
        let expected = self.expected.get(&report.name).ok_or(BeatError::Unknown)?;
        let report = report.interpreted(expected);
        let indexes = self.select(&report.name, expected, &report.labels)?;
        let selected: Vec<_> = indexes.iter().map(|index| &*self.list[*index]).collect();
        Ok((indexes, report.outcome(&selected)))
    }

    /// Returns the indexes of the heartbeats of a name whose expected labels are among `labels`. If
    /// the name has only one heartbeat, its labels may be left out.
    fn select(
        &self,
        name: &str,
        expected: &ExpectedLabels,
        labels: &Labels,
    ) -> Result<Vec<usize>, BeatError> {
        let first = self.list.partition_point(|heartbeat| *heartbeat.name < *name);
        let first_set = &self.list[first].expect;
        let is_only = self.list.get(first + 1).is_none_or(|next| *next.name != *name);
        let agrees = |(name, value)| labels.get(name).is_none_or(|given| given == value);
        if is_only && first_set.iter().all(agrees) {
            return Ok([first].into());
        }
        let found = expected.select(labels);
        if found.is_empty() { Err(BeatError::Unexpected(first_set.to_string())) } else { Ok(found) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nflog::{Entry, Value};

    const AT: Timestamp = Timestamp::from_parts(1_800_000_000, 5);

    #[test]
    fn the_samples_of_format_1_are_written_and_read() {
        let heartbeat = |expect| Heartbeat {
            name: "job".into(),
            matchers: Matchers::default(),
            expect,
            timeout: Duration::from_secs(60),
            alert_labels: Labels::empty(),
            texts: ResultTexts::default(),
        };
        let key = heartbeat(Labels::empty()).id().encode();
        assert_eq!(
            [&*key.group_key, &key.receiver, &key.integration],
            ["campana/heartbeat", "job", "-"]
        );
        assert_eq!(
            &*heartbeat(Labels::from_pairs([("a", "b")])).id().encode().integration,
            "608891b6a4fd3588"
        );
        for (sign, field, timestamp) in [
            (Sign::Beat(AT), "beat", AT),
            (Sign::Failed { at: AT, since: AT, beat: None }, "failed", AT),
            (Sign::Configured(AT), "configured", Timestamp::from_micros(15_379_869_184)),
        ] {
            let fields = [("format", 1), (field, 1_800_000_000_000_000_005)];
            let mut sample = Entry {
                receiver_data: fields.map(|(name, it)| (name.into(), Value::Int(it))).into(),
                ..Entry::of_nothing(timestamp, Timestamp::from_parts(1_800_432_000, 5))
            };
            assert_eq!(sign.to_record(AT, None).encode(), sample);
            assert_eq!(
                Sign::of(&Record::decode(&Id::decode(&key).expect("reserved"), &sample)),
                Some(sign)
            );
            sample.receiver_data.insert("format".into(), Value::Int(2));
            assert_eq!(
                Sign::of(&Record::decode(&Id::decode(&key).expect("reserved"), &sample)),
                None
            );
        }
    }
}
