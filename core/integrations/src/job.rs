//! The notification of one flush, and the delivery job of each integration.

use alloc::{collections::BTreeMap, string::String, sync::Arc};

use crate::Integration;
pub use campana_client::{Environment, FailureReason, Outcome};

use campana_base::{
    hash::Fingerprint,
    time::{Stamp, Timestamp},
};
use campana_client::{Sender, http::Auth};
use campana_labels::{
    Labels,
    alert::Alert,
    nflog::{self, Reason},
};

/// Maximum alerts in a notification that counts as light work, which the event loop runs inline.
pub const LIGHT_ALERTS_MAX: usize = 16;

/// Maximum bytes of labels and annotations in a light notification; see [`LIGHT_ALERTS_MAX`].
pub const LIGHT_ALERT_BYTES_MAX: usize = 16 << 10;

/// The notification of one flush of one group. Built once, and shared by all integrations.
#[derive(Clone, Debug)]
pub struct Notification {
    /// The receiver's name, as configured.
    pub receiver: Arc<str>,
    /// The group's key, part of the notification log's keys.
    pub group_key: Arc<str>,
    /// The aggregation ID of the group's route; `None` if the notification is not of one group.
    pub aggregation: Option<u64>,
    /// The labels that the alerts are grouped by.
    pub group_labels: Labels,
    /// The route's labels, rendered.
    pub route_labels: Labels,
    /// The alerts that are left after muting, in no particular order.
    pub alerts: Arc<[NotificationAlert]>,
    /// The external URL of this server, without a trailing slash.
    pub external_url: Arc<str>,
    /// The wall-clock time of the tick that the flush belongs to.
    pub tick: Timestamp,
    /// The group's flush number, from 1.
    pub flush: u64,
}

/// An alert as it appears in a notification.
#[derive(Clone, Debug)]
pub struct NotificationAlert {
    /// The alert. `ends_at` is zero unless it is resolved, so that it cannot resolve during
    /// delivery.
    pub alert: Alert,
    /// Its fingerprint.
    pub fingerprint: Fingerprint,
    /// Its hash in the notification log.
    pub hash: u64,
    /// Whether it was resolved when the flush began.
    pub resolved: bool,
}

impl NotificationAlert {
    /// Captures an alert for a notification, with its status at `now`.
    pub fn new(mut alert: Alert, fingerprint: Fingerprint, hash: u64, now: Timestamp) -> Self {
        let resolved = alert.is_resolved(now);
        if !resolved {
            alert.ends_at = Stamp::ZERO;
        }
        Self { alert, fingerprint, hash, resolved }
    }
}

/// One integration's part of a notification.
#[derive(Clone, Debug)]
pub struct Job {
    /// The notification to send.
    pub notification: Arc<Notification>,
    /// The integration that sends it.
    pub integration: Arc<Integration>,
    /// The reason for the notification.
    pub reason: Reason,
    /// `User-Agent` of HTTP requests.
    pub user_agent: Arc<str>,
    /// The process's environment.
    pub environment: Arc<Environment>,
    /// The host name of this machine, for the `Message-Id` of emails.
    pub hostname: Arc<str>,
    /// The templates for rendering.
    pub templates: campana_template::Set,
    /// The data that the group's last notification to this integration stored; empty for the first
    /// notification.
    pub stored: BTreeMap<String, nflog::Value>,
}

impl Job {
    /// Returns the sender of an attempt's requests.
    pub fn sender(&self) -> Sender<'_> {
        Sender {
            name: self.integration.name,
            http: &self.integration.http,
            user_agent: &self.user_agent,
            environment: &self.environment,
        }
    }

    /// Returns whether each step of an attempt takes only microseconds: a few short alerts, no
    /// templates, and nothing to sign.
    pub fn is_light(&self) -> bool {
        let alerts = &self.notification.alerts;
        let bytes = |entry: &NotificationAlert| {
            entry.alert.labels.as_bytes().len() + entry.alert.annotations.as_bytes().len()
        };
        self.integration.kind.is_light()
            && !matches!(self.integration.http.auth, Auth::OAuth2(_))
            && alerts.len() <= LIGHT_ALERTS_MAX
            && alerts.iter().map(bytes).sum::<usize>() <= LIGHT_ALERT_BYTES_MAX
    }

    /// Returns the alerts that this integration sends: all of them, or only the firing ones without
    /// `send_resolved`.
    pub fn sent_alerts(&self) -> impl Iterator<Item = &NotificationAlert> {
        self.integration.sent_alerts(&self.notification)
    }
}
