//! Jobs for the tests of this crate and of `campana-core`.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::time::{Stamp, Timestamp, rfc3339::parse_api};
use campana_client::{HttpConfig, Secret, secret::TemplateUrl};
use campana_labels::{Labels, alert::Alert, nflog::Reason};
use campana_template::Set;

use crate::{Attempt, Integration, Job, Kind, Notification, NotificationAlert, WebhookConfig};

pub const URL: &str = "http://hook.example/alerts/s3cret-path";

/// An alert that started at `starts`, and is resolved if `ends` is not empty.
pub fn make_alert(
    labels: Labels,
    annotations: Labels,
    starts: &str,
    ends: &str,
    url: &str,
) -> NotificationAlert {
    let stamp = |text: &str| parse_api(text).expect("a time");
    let ends_at = if ends.is_empty() { Stamp::ZERO } else { stamp(ends) };
    NotificationAlert {
        fingerprint: labels.fingerprint(),
        hash: labels.nflog_hash(),
        resolved: !ends.is_empty(),
        alert: Alert {
            labels,
            annotations,
            generator_url: url.into(),
            starts_at: stamp(starts),
            ends_at,
            updated_at: Timestamp::EPOCH,
            timeout: false,
        },
    }
}

/// A firing alert with one label.
pub fn firing(name: &str) -> NotificationAlert {
    make_alert(Labels::from_pairs([("alertname", name)]), Labels::empty(), "2024-01-01", "", "")
}

/// A resolved alert with one label.
pub fn resolved(name: &str) -> NotificationAlert {
    let labels = Labels::from_pairs([("alertname", name)]);
    make_alert(labels, Labels::empty(), "2024-01-01", "2024-01-02", "")
}

pub fn notification(receiver: &str, alerts: Vec<NotificationAlert>) -> Notification {
    Notification {
        receiver: receiver.into(),
        group_key: "{}:{}".into(),
        aggregation: None,
        group_labels: Labels::empty(),
        route_labels: Labels::empty(),
        alerts: alerts.into(),
        external_url: "http://am.example:9093".into(),
        tick: parse_api("2024-03-01T00:00:00Z").expect("a time").at,
        flush: 1,
    }
}

pub fn integration(kind: Kind, http: HttpConfig) -> Integration {
    Integration { send_resolved: true, http: Arc::new(http), ..Integration::new(kind, 0) }
}

pub fn webhook() -> WebhookConfig {
    WebhookConfig { url: TemplateUrl(Secret::new(URL)), ..WebhookConfig::default() }
}

pub fn job(alerts: Vec<NotificationAlert>, kind: Kind, http: HttpConfig) -> Job {
    Job {
        notification: Arc::new(notification("x", alerts)),
        integration: Arc::new(integration(kind, http)),
        reason: Reason::FirstNotification,
        user_agent: "Alertmanager/0.33.1".into(),
        environment: Arc::default(),
        hostname: "am.example".into(),
        templates: Set::with_defaults(),
        stored: BTreeMap::new(),
    }
}

/// An attempt that has done nothing yet.
pub fn attempt() -> Attempt {
    Attempt::new(parse_api("2024-03-01T00:00:01Z").expect("a time").at, 7, Arc::default())
}
