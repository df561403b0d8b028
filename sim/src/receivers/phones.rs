//! The services behind the phones of a schedule: Pushover, whose messages ring until they are
//! canceled, and Twilio, whose calls get the busy tone during another one. Their messages become
//! the requests of webhooks.

use std::collections::BTreeMap;

use campana_core::client::{Exchange, Secret};
use serde_json::{Value, json};

use crate::{rules, schedule::Medium};

/// The text of every message: the status, the reason, whether it is a summary, and the alerts.
const MESSAGE: &str = "={{ .Status }}={{ .NotificationReason }}={{ .IsSummary }}=\
    {{ range .Alerts }}{{ .Status }}/{{ .Labels.alertname }}/{{ .Labels.instance }},{{ end }}=";

/// What a service has done with a message after it has accepted it.
#[derive(Clone, Debug, Default)]
pub(super) struct Fate {
    /// Until when a message rings or a call lasts; `None` if it never did.
    pub(super) rings_until: Option<f64>,
    tag: String,
}

/// The accepted messages, by the index of their request.
#[derive(Clone, Debug, Default)]
pub(super) struct Phones {
    pub(super) fates: BTreeMap<usize, Fate>,
    /// The end of the last call to each URL.
    busy_until: BTreeMap<String, f64>,
}

/// Returns the settings of a receiver whose webhooks, given by their indexes, are phones.
pub fn phone_settings(medium: Medium, webhooks: &[usize], send_resolved: bool) -> String {
    let shared = format!("send_resolved: {send_resolved}, message: '{MESSAGE}'");
    if medium == Medium::Push {
        let keys = format!("user_key: w{0}, token: scheduled{0}", webhooks[0]);
        return format!("  pushover_configs: [{{{keys}, title: t, url: '', {shared}}}]\n");
    }
    let to = Vec::from_iter(webhooks.iter().map(|it| format!("+1555{it:07}")));
    format!(
        "  twilio_configs: [{{api_url: 'http://phones/', account_sid: A{}, auth_token: t, \
         from: f, to: {to:?}, mode: {}, {shared}}}]\n",
        webhooks[0],
        if medium == Medium::Call { "call" } else { "sms" },
    )
}

/// Returns a parameter of a request's query or form. Only the escapes of [`MESSAGE`] are undone.
fn parameter(exchange: &Exchange, name: &str) -> Option<String> {
    let query = exchange.url.expose().split_once('?').map(|it| it.1);
    let mut pairs = query.or(str::from_utf8(&exchange.body).ok())?.split('&');
    let value = pairs.find_map(|it| it.strip_prefix(name)?.strip_prefix('='))?;
    Some(value.replace("%3D", "=").replace("%2F", "/").replace("%2C", ",").replace('+', " "))
}

fn is_scheduled(exchange: &Exchange) -> bool {
    let url = exchange.url.expose();
    url.starts_with("http://phones/") || url.contains("token=scheduled")
}

/// Returns the request of a webhook for a message to a phone.
pub(super) fn as_webhook(exchange: &Exchange) -> Option<Exchange> {
    let get = |name| is_scheduled(exchange).then(|| parameter(exchange, name)).flatten();
    let to = get("user").or_else(|| get("To"))?;
    let webhook: usize = to.trim_start_matches('w').trim_start_matches("%2B1555").parse().ok()?;
    let text = ["message", "Body", "Twiml"].into_iter().find_map(get)?;
    let parts = Vec::from_iter(text.rsplit('='));
    let [_, alerts, is_summary, reason, status, ..] = parts[..] else { return None };
    let alerts = alerts.split_terminator(',').map(|alert| {
        let parts = Vec::from_iter(alert.split('/'));
        json!({"status": parts[0], "labels": {"alertname": parts[1], "instance": parts[2]}})
    });
    let body = json!({
        "alerts": Value::from_iter(alerts),
        "status": status,
        "notification_reason": reason,
        "isSummary": is_summary == "true",
    });
    let mut converted = exchange.clone();
    converted.url = Secret::new(format!("http://pager/{webhook}"));
    converted.body = body.to_string().into_bytes().into();
    Some(converted)
}

impl Phones {
    /// Accepts the message in the request with an index, and returns the response. `to` is the URL
    /// of its webhook.
    pub(super) fn accept(&mut self, at: f64, index: usize, to: &str, sent: &Exchange) -> String {
        let mut fate = Fate { tag: parameter(sent, "tags").unwrap_or_default(), rings_until: None };
        let receipt = (!fate.tag.is_empty()).then(|| index.to_string());
        if receipt.is_some() {
            fate.rings_until = Some(f64::INFINITY);
        } else if parameter(sent, "Twiml").is_some() {
            let busy_until = self.busy_until.entry(to.to_owned()).or_default();
            if *busy_until <= at {
                *busy_until = at + rules::CALL_LENGTH;
                fate.rings_until = Some(*busy_until);
            }
        }
        self.fates.insert(index, fate);
        json!({"status": 1, "receipt": receipt, "sid": index.to_string()}).to_string()
    }

    /// Returns the response to a poll or a cancellation, if the request is one.
    pub(super) fn follow(&mut self, at: f64, exchange: &Exchange) -> Option<String> {
        let url = exchange.url.expose();
        let (path, _) = url.split_once(".json").filter(|_| is_scheduled(exchange))?;
        let parts = Vec::from_iter(path.rsplit('/'));
        let status = match parts[..2] {
            [_, "Messages"] => "delivered".into(),
            [sid, "Calls"] => match self.fates[&sid.parse().ok()?].rings_until {
                Some(until) if at < until => "in-progress".into(),
                Some(_) => "completed".into(),
                None => "busy".into(),
            },
            [id, "cancel_by_tag"] | ["cancel", id] => {
                let all = self.fates.iter_mut();
                for (_, it) in all.filter(|it| it.0.to_string() == id || it.1.tag == id) {
                    it.rings_until = it.rings_until.map(|until| until.min(at));
                }
                Value::from(1)
            }
            _ => return None,
        };
        Some(json!({"status": status}).to_string())
    }
}
