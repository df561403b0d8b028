//! Heartbeats: their settings, their status and their records.

mod cron;
mod expectation;
mod expected;
mod expression;
mod index;
#[cfg(test)]
mod model_tests;
mod runs;
pub mod sender;
mod sign;
mod status;
#[cfg(test)]
mod tests;

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

pub use self::{
    cron::JobSchedule,
    expectation::{Awaited, Expectation, OwnExpectation},
    index::{Heartbeats, Judgement},
    runs::RunRules,
    sign::Sign,
    status::{FailedSender, HeartbeatStatus, IS_MISSING},
};
use super::{job_result::ResultTexts, record::Id};
pub use crate::inhibit::{HEARTBEAT_ALERT as ALERT_NAME, HEARTBEAT_LABEL as NAME_LABEL};

use campana_base::time::Timestamp;
use campana_labels::{Labels, Matchers};

/// How long at most a process that could not receive beats waits for one before it raises an alert.
/// Prometheus resends alerts every minute. A shorter timeout shortens the wait.
const HEARTBEAT_GRACE_MAX: Duration = Duration::from_secs(3 * 60);

/// How long before a scheduled time a beat counts for it. The job's clock may be ahead.
const EARLY_BEAT_MAX: Duration = Duration::from_secs(60);

/// History has the gaps between beats that exceed the [tolerance](Period::tolerance) divided by
/// this. What-if cannot test a shorter timeout or grace than that, and says so.
pub const HEARTBEAT_GAP_DIVISOR: u32 = 2;

/// A signal that must arrive regularly. An entry of the file with `expect` is one heartbeat for
/// each of its label sets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The name of its entry.
    pub name: Arc<str>,
    /// The alerts whose posts are beats; without matchers, none.
    pub matchers: Matchers,
    /// The labels that a beat must have; empty without `expect`.
    pub expect: Labels,
    /// When its beats are due.
    pub period: Period,
    /// All labels of its own `HeartbeatMissing` alert.
    pub alert_labels: Labels,
    /// The configured annotations of its alerts.
    pub annotations: Labels,
    /// The strings that mark a report as a success or a failure.
    pub texts: ResultTexts,
    /// Whether the alert of a failure has the end of the report's body.
    pub includes_output: bool,
}

/// When the beats of a heartbeat are due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Period {
    /// Never: a failure raises the alert, and a beat resolves it.
    Switch,
    /// This long after the last beat.
    Timeout(Duration),
    /// After each scheduled time.
    Schedule(Arc<JobSchedule>),
}

impl Heartbeat {
    /// Returns whether only a report can raise its alert.
    pub fn is_switch(&self) -> bool {
        self.period == Period::Switch
    }

    /// Returns whether an HTTP request needs a `success_text` to be a beat.
    pub fn has_success_text(&self) -> bool {
        !self.texts.success.is_empty()
    }

    /// Returns how long it waits for a beat after a start, a pause or a planned mute.
    pub fn grace(&self) -> Duration {
        self.period.tolerance().min(HEARTBEAT_GRACE_MAX)
    }

    /// Returns the ID of the heartbeat's record: its name, and the hash of any expected labels.
    pub fn id(&self) -> Id {
        Id::Heartbeat(self.name.clone(), self.expect_hash())
    }

    /// Returns the ID of the record with the heartbeat's [`Expectation`].
    pub fn expectation_id(&self) -> Id {
        Id::Expectation(self.name.clone(), self.expect_hash())
    }

    fn expect_hash(&self) -> Option<u64> {
        (!self.expect.is_empty()).then(|| self.expect.nflog_hash())
    }

    /// Returns the labels that all alerts of its name have.
    pub(crate) fn common_labels(&self) -> Labels {
        self.alert_labels.filter(|name| self.expect.get(name).is_none())
    }

    /// Returns the labels of an unlisted sender's alert. A sender cannot change a configured label,
    /// and so the route; its own gets a prefix, as in Prometheus.
    pub fn sender_alert_labels(&self, sender: &Labels) -> Labels {
        let common = self.common_labels();
        let mut pairs = Vec::from_iter(common.iter().map(|(name, value)| (name.into(), value)));
        for (name, value) in sender.iter() {
            let mut name = String::from(name);
            while pairs.iter().any(|(taken, _)| *taken == name) {
                name = format!("exported_{name}");
            }
            pairs.push((name, value));
        }
        Labels::from_pairs::<String, _>(pairs)
    }
}

impl Period {
    /// Returns the timeout or the grace: no shorter gap between beats raises the alert.
    pub fn tolerance(&self) -> Duration {
        match self {
            Self::Switch => Duration::MAX,
            Self::Timeout(timeout) => *timeout,
            Self::Schedule(schedule) => schedule.grace,
        }
    }

    /// Returns from when the beat after this one is late, if no run is excused.
    pub fn deadline_after(&self, beat: Timestamp) -> Timestamp {
        match self {
            Self::Schedule(schedule) => schedule.next_after(beat + EARLY_BEAT_MAX) + schedule.grace,
            Self::Switch | Self::Timeout(_) => beat + self.tolerance(),
        }
    }

    /// Returns the latest beat after which the next one is late from `deadline`.
    pub fn beat_before(&self, deadline: Timestamp) -> Timestamp {
        match self {
            Self::Schedule(schedule) => {
                deadline - schedule.grace - EARLY_BEAT_MAX - Duration::from_millis(1)
            }
            Self::Switch | Self::Timeout(_) => deadline - self.tolerance(),
        }
    }
}
