//! Forecasts of notifications. A higher layer computes them by simulating the node.

use alloc::{string::ToString as _, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::{health::State, silence::Draft};

use crate::View;

/// How far the forecast of an alert looks ahead.
pub const FORECAST_HORIZON: Duration = Duration::from_secs(86_400);

/// The maximum number of notifications in each list of a forecast.
pub const FORECAST_ITEMS_MAX: usize = 100;

/// The reason of a forecast notification that delivers a step of an escalation.
pub const STEP_REASON: &str = "escalation step";

/// The subject of a forecast.
#[derive(Clone, Copy, Debug)]
pub enum ForecastSubject<'a> {
    /// The future notifications about an alert.
    Alert(AlertId),
    /// The notifications that a silence would suppress.
    Silence(&'a Draft),
}

/// A notification that was or would be sent to an integration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForecastNotification {
    /// The wall-clock time of the notification.
    pub at: Timestamp,
    /// The receiver.
    pub receiver: Arc<str>,
    /// The integration's name and index, such as `webhook[0]`.
    pub integration: Arc<str>,
    /// The group key.
    pub group_key: Arc<str>,
    /// `firing` or `resolved`.
    pub status: Arc<str>,
    /// The reason for the notification.
    pub reason: Arc<str>,
    /// The number of firing alerts.
    pub firing: u64,
    /// The number of resolved alerts.
    pub resolved: u64,
    /// The labels of the alerts; only the first ones if there are many.
    pub alerts: Vec<Arc<str>>,
}

impl ForecastNotification {
    /// Returns the last error of the integration if it is failing, which makes a predicted delivery
    /// uncertain.
    #[doc(hidden)]
    pub fn failure<'a>(&self, view: &'a View) -> Option<&'a str> {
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

/// The forecast for an alert or a silence, as two lists of notifications.
#[derive(Clone, Debug, Default)]
pub struct Forecast {
    /// The number of alerts that the forecast covers.
    pub alerts: usize,
    /// The time up to which the lists are complete. The forecast of a silence was cut short unless
    /// this is after the end of the silence.
    pub until: Timestamp,
    /// For an alert, the notifications if nothing changes. For a silence, those that it suppresses.
    pub first: Vec<ForecastNotification>,
    /// For an alert, the notifications if it resolves now. For a silence, those sent at its expiry.
    pub second: Vec<ForecastNotification>,
}
