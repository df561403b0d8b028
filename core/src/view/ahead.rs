//! What comes next, as the layers above find it by letting a node go on.

use alloc::{string::ToString as _, sync::Arc, vec::Vec};

use super::View;
use crate::{health::State, time::Timestamp};

/// A notification, as an integration was told it, or would be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// When, by the wall clock.
    pub at: Timestamp,
    /// The receiver.
    pub receiver: Arc<str>,
    /// Kind and number of the integration, such as `webhook[0]`.
    pub integration: Arc<str>,
    /// The key of the group.
    pub group_key: Arc<str>,
    /// `firing` or `resolved`.
    pub status: Arc<str>,
    /// Why.
    pub reason: Arc<str>,
    /// How many of its alerts fire.
    pub firing: u64,
    /// How many have ended.
    pub resolved: u64,
    /// The labels of its alerts, of many only the first.
    pub alerts: Vec<Arc<str>>,
}

impl Told {
    /// Returns the last error of the integration if it is failing, which makes a predicted delivery
    /// uncertain.
    pub(crate) fn failure<'a>(&self, view: &'a View) -> Option<&'a str> {
        view.health.iter().find_map(|(slot, health)| match &health.state {
            State::Fails { error, .. }
                if slot.receiver == self.receiver
                    && *slot.integration.to_string() == *self.integration =>
            {
                Some(&**error)
            }
            _ => None,
        })
    }
}

/// What comes next, in two cases.
#[derive(Clone, Debug, Default)]
pub struct Forecast {
    /// How many alerts it is about.
    pub alerts: usize,
    /// The time up to which the lists are complete. The forecast of a silence was cut short unless
    /// this is after the end of the silence.
    pub until: Timestamp,
    /// Of an alert what will be told if nothing changes, of a silence what it holds back.
    pub first: Vec<Told>,
    /// Of an alert what will be told if it ends now, of a silence what is told at its end.
    pub second: Vec<Told>,
}
