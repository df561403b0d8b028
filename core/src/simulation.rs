//! Simulates a node in virtual time: which receivers are notified of which alerts, when and why.
//!
//! A [`run::Run`] is a node in virtual time, in a [`run::World`] that executes its outputs.
//! [`run::simulate`] is the shortcut: it feeds inputs to a node whose receivers accept everything,
//! and returns their notifications. [`reload`] compares two such nodes, [`past`] replays history,
//! [`what_if`] replays it with another configuration, and [`forecast`] continues from a server's
//! current state.
//!
//! ```
//! use std::{sync::Arc, time::Duration};
//!
//! use campana_core::{
//!     alert::AlertBatch,
//!     id::CallId,
//!     label::Labels,
//!     engine::{Input, Request, Settings, load_config},
//!     simulation::run::{Simulation, simulate},
//!     time::{Stamp, Timestamp},
//! };
//!
//! let text = b"route: {receiver: team, group_wait: 30s, repeat_interval: 4h}
//! receivers: [{name: team, webhook_configs: [{url: 'http://example/'}]}]";
//! let config = load_config(text, &Settings::default()).expect("it is valid");
//!
//! // An alert fires at 08:00 and never resolves.
//! let mut batch = AlertBatch::new();
//! let labels = Labels::from_pairs([("alertname", "DiskFull")]);
//! let end = Timestamp::from_parts(1_000_000, 0);
//! batch.push_labels(&labels, &Labels::empty(), "", (None, Some(Stamp::utc(end))));
//! let sent = simulate(Simulation {
//!     happenings: vec![(Duration::ZERO, Input::request(CallId(1), Request::PostAlerts(batch)))],
//!     lasts: Duration::from_secs(5 * 3600),
//!     ..Simulation::new(config, Timestamp::from_parts(8 * 3600, 0))
//! });
//!
//! let sent: Vec<(i64, &str)> = sent.iter().map(|it| (it.at.parts().0, &*it.reason)).collect();
//! let repeated = (12 * 3600 + 5 * 60 + 30, "repeat interval elapsed");
//! assert_eq!(sent, [(8 * 3600 + 30, "first notification"), repeated]);
//! ```

pub mod compare;
mod error;
pub mod excerpt;
pub mod forecast;
mod inhibitors;
mod leavers;
pub mod past;
pub mod pending;
pub mod reload;
pub mod run;
mod tally;
pub mod unsendable;
pub mod what_if;

use alloc::{boxed::Box, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::{Event, Level},
    time::Now,
};
use campana_config::{
    Config,
    settings::{Capability, Settings},
};
use campana_integrations::{Integration, Kind, log::LogConfig};

pub use self::error::ReplayError;
pub use campana_snapshot::forecast::ForecastNotification;

/// Receivers that accept everything and record their notifications. For a node whose integrations
/// [only log](with_logging_integrations).
#[derive(Clone, Debug, Default)]
pub struct RecordingReceivers {
    /// The notifications, in the order sent.
    pub told: Vec<ForecastNotification>,
    /// The last logged notification, which counts as sent once its success is logged.
    printed: Option<ForecastNotification>,
}

impl RecordingReceivers {
    /// Processes a log event.
    pub fn on_event(&mut self, now: Now, event: Event) {
        match event {
            Event::Notification {
                receiver,
                status,
                group_key,
                reason,
                firing,
                resolved,
                alerts,
            } => {
                self.printed = Some(ForecastNotification {
                    at: now.wall,
                    receiver,
                    integration: Arc::default(),
                    group_key,
                    status,
                    reason,
                    firing,
                    resolved,
                    alerts,
                });
            }
            // An attempt with nothing to send succeeds too, but logs no notification.
            Event::NotifySuccess { integration, .. } => {
                let sent =
                    self.printed.take().map(|sent| ForecastNotification { integration, ..sent });
                self.told.extend(sent);
            }
            _ => {}
        }
    }
}

/// Replaces every integration with one that logs, and disables tracing and the event recorder.
/// Timing is unaffected: it depends only on the names and indexes of integrations, and on
/// `send_resolved`.
#[must_use]
pub fn with_logging_integrations(config: Config) -> Config {
    replace_integrations(config, |_, integration| logging_kind(integration))
}

/// Returns the logging replacement of an integration.
fn logging_kind(integration: &Integration) -> Kind {
    Kind::Log(Box::new(LogConfig { send_resolved: integration.send_resolved }))
}

/// Replaces each integration with the result of `kind`, which also gets the receiver's name, and
/// disables tracing and the event recorder.
#[must_use]
pub fn replace_integrations(
    mut config: Config,
    kind: impl Fn(&str, &Integration) -> Kind,
) -> Config {
    for receiver in &mut config.receivers {
        config
            .replaced
            .entry(receiver.name.clone())
            .or_insert_with(|| receiver.integrations.clone());
        for integration in &mut receiver.integrations {
            let kind = kind(&receiver.name, integration);
            *integration = Arc::new(Integration { kind, ..(**integration).clone() });
        }
    }
    (config.tracing, config.event_recorder) = (None, None);
    config.disable_replies();
    config
}

/// Returns settings for a run in which only the notifications matter: the node logs everything,
/// notifies without a start delay, and writes nothing to disk.
#[must_use]
pub fn simulation_settings(settings: &Settings) -> Settings {
    let mut settings = settings.clone();
    settings.log_level = Level::Debug;
    settings.storage_journal = false;
    settings.capabilities.retain(|capability| *capability != Capability::HostFiles);
    settings.maintenance_interval = Duration::from_secs(365 * 86_400);
    settings.dispatch_start_delay = Duration::ZERO;
    settings.dispatch_warm_up = Duration::ZERO;
    settings.features.event_recorder = false;
    settings.history_retention = Duration::ZERO;
    settings
}
