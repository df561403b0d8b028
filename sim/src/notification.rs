//! Requests as a receiver got them, and the webhook notifications in them.

use std::sync::Arc;

use campana_core::time::Instant;
use serde_json::Value;

use crate::host::HostId;

/// A request that a receiver got.
#[derive(Clone, Debug)]
pub struct Received {
    /// The time of arrival.
    pub at: Instant,
    /// The sender.
    pub from: HostId,
    /// The path of the URL; mails have none.
    pub path: String,
    /// The query of the URL, without the `?`.
    pub query: String,
    /// The body.
    pub body: Arc<[u8]>,
    /// The response status; 0 if there is no response.
    pub status: u16,
}

/// A notification that reached a receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// The time of arrival.
    pub at: Instant,
    /// The sender.
    pub from: HostId,
    /// Whether the receiver responded with a 2xx status.
    pub accepted: bool,
    /// The group's key.
    pub group: String,
    /// The `notification_reason` of the body.
    pub reason: String,
    /// The alerts that fire, as `alertname/instance`, sorted.
    pub firing: Vec<String>,
    /// The resolved alerts, in the same form.
    pub resolved: Vec<String>,
}

impl Notification {
    /// Parses a webhook body. Missing fields are empty.
    pub fn read(received: &Received) -> Self {
        let body: Value = serde_json::from_slice(&received.body).unwrap_or(Value::Null);
        let [firing, resolved] = Self::alerts_in(&body);
        Self {
            at: received.at,
            from: received.from,
            accepted: (200..300).contains(&received.status),
            group: text(&body["groupKey"]),
            reason: text(&body["notification_reason"]),
            firing,
            resolved,
        }
    }

    /// Returns the firing and the resolved alerts of a webhook's body, as the fields have them.
    pub fn alerts_in(body: &Value) -> [Vec<String>; 2] {
        let mut firing = Vec::new();
        let mut resolved = Vec::new();
        for alert in body["alerts"].as_array().into_iter().flatten() {
            let labels = &alert["labels"];
            let name = format!("{}/{}", text(&labels["alertname"]), text(&labels["instance"]));
            if alert["status"] == "firing" { firing.push(name) } else { resolved.push(name) }
        }
        firing.sort();
        resolved.sort();
        [firing, resolved]
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
