//! The services behind the scripted phones: Pushover, whose messages ring until they are
//! canceled, Twilio, whose calls get the busy tone during another one, and Slack. Their messages
//! become the requests of webhooks.

mod polls;

use std::collections::BTreeMap;

use campana_client::{Exchange, Secret};
use serde_json::{Value, json};

use crate::script::{CALL_LENGTH, Form, Medium, RINGING_TIME, Span, Webhook};

/// The text of every message: the status, the reason, whether it is a summary, the alerts and the
/// reply code.
const MESSAGE: &str = "={{ .Status }}={{ .NotificationReason }}=\
    {{ if .PastPeriod }}old{{ else }}{{ .IsSummary }}{{ end }}=\
    {{ range .Alerts }}{{ .Status }}/{{ .Labels.alertname }}/{{ .Labels.instance }},{{ end }}=\
    {{ .ReplyCode }}";

const SLACK: &str = "https://slack.com/api/";

/// What a service has done with a message after it has accepted it.
#[derive(Clone, Debug, Default)]
pub struct Fate {
    /// Until when a message rings or a call lasts; `None` if it never did.
    pub rings_until: Option<f64>,
    /// Whether the message gets a failed receipt.
    pub is_lost: bool,
    /// When the receipt of a lost SMS is final.
    fails_at: f64,
    /// The request that posted the chat message.
    pub thread: Option<usize>,
    /// The request with the copy in its thread.
    pub copy: Option<usize>,
    answers: Vec<(f64, Form)>,
    tag: String,
    code: String,
    webhook: usize,
    member: usize,
    /// Whether it has arrived with a firing alert.
    pages: bool,
}

impl Fate {
    /// Returns the answers in order. A canceled message has no button.
    pub fn answers(&self) -> impl Iterator<Item = (f64, Form)> {
        self.answers.iter().copied().filter(|it| self.rings_until.is_none_or(|at| it.0 < at))
    }
}

/// The accepted messages, by the index of their request.
#[derive(Clone, Debug, Default)]
pub(super) struct Phones {
    pub(super) fates: BTreeMap<usize, Fate>,
    /// The end of the last call to each webhook.
    busy_until: BTreeMap<usize, f64>,
    pub(super) webhooks: Vec<Webhook>,
    /// The periods in which polls hang, are refused, or get malformed responses.
    pub(super) poll_faults: Vec<Span>,
    polls: usize,
}

/// Returns the settings of a receiver whose webhooks, given by their indexes, are phones.
pub fn phone_settings(medium: Medium, webhooks: &[usize], send_resolved: bool) -> String {
    let shared = format!("send_resolved: {send_resolved}, message: '{MESSAGE}'");
    if medium == Medium::Push {
        let keys = format!("user_key: w{0}, token: scheduled{0}", webhooks[0]);
        return format!("  pushover_configs: [{{{keys}, title: t, url: '', {shared}}}]\n");
    }
    if medium == Medium::Chat {
        return format!(
            "  slack_configs: [{{app_token: t{0}, channel: w{0}, update_message: true, \
             post_updates_to_thread: true, {1}}}]\n",
            webhooks[0],
            shared.replace("message:", "text:"),
        );
    }
    let to = Vec::from_iter(webhooks.iter().map(|it| format!("+1555{it:07}")));
    format!(
        "  twilio_configs: [{{api_url: 'http://phones/', account_sid: A{}, auth_token: t, \
         from: '+15559999999', to: {to:?}, mode: {}, {shared}}}]\n",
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
    url.starts_with("http://phones/") || url.contains("token=scheduled") || url.starts_with(SLACK)
}

/// Returns the body of a request to Slack, and null for any other.
fn chat_body(exchange: &Exchange) -> Value {
    let body =
        exchange.url.expose().starts_with(SLACK).then(|| serde_json::from_slice(&exchange.body));
    body.and_then(Result::ok).unwrap_or_default()
}

/// Returns the webhook and the text of a message to a phone.
pub(super) fn message(exchange: &Exchange) -> Option<(usize, String)> {
    let chat = chat_body(exchange);
    let get = |name| is_scheduled(exchange).then(|| parameter(exchange, name)).flatten();
    let string = |it: &Value| it.as_str().map(String::from);
    let (to, text) = match string(&chat["channel"]) {
        Some(to) => (to, string(&chat["attachments"][0]["text"])?),
        None => (
            get("user").or_else(|| get("To"))?,
            ["message", "Body", "Twiml"].into_iter().find_map(get)?,
        ),
    };
    Some((to.trim_start_matches('w').trim_start_matches("%2B1555").parse().ok()?, text))
}

/// Returns the request of a webhook for a message to a phone.
pub(super) fn as_webhook(exchange: &Exchange) -> Option<Exchange> {
    let (webhook, text) = message(exchange)?;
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
        "isOld": is_summary == "old",
    });
    let mut converted = exchange.clone();
    converted.url = Secret::new(format!("http://pager/{webhook}"));
    converted.body = body.to_string().into_bytes().into();
    Some(converted)
}

impl Phones {
    /// Accepts the message in the request with an index, and returns the response.
    pub(super) fn accept(
        &mut self,
        at: f64,
        index: usize,
        member: usize,
        sent: &Exchange,
    ) -> String {
        let (webhook, text) = message(sent).expect("it is a message");
        let (tag, chat) = (parameter(sent, "tags").unwrap_or_default(), chat_body(sent));
        let code = text.rsplit('=').next().unwrap_or_default().to_owned();
        let phone = self.webhooks.get(webhook);
        let is_lost = phone.is_some_and(|it| it.losses.iter().any(|it| it.contains(at)));
        let fails_after = phone.and_then(|it| it.fails_after);
        let fails_at = at + fails_after.unwrap_or(0.0);
        let mut fate = Fate { tag, code, webhook, member, is_lost, fails_at, ..Fate::default() };
        let receipt = (!fate.tag.is_empty()).then(|| index.to_string());
        if receipt.is_some() {
            fate.rings_until = Some(f64::INFINITY);
        } else if parameter(sent, "Twiml").is_some() {
            let busy_until = self.busy_until.entry(webhook).or_default();
            if *busy_until <= at {
                let length = phone.and_then(|it| it.call_length).unwrap_or(CALL_LENGTH);
                let ringing_time = fails_after.unwrap_or(RINGING_TIME);
                *busy_until = at + if is_lost { ringing_time } else { length };
                fate.rings_until = Some(*busy_until);
            }
        } else if !chat.is_null() {
            fate.thread = chat["ts"].as_str().map_or(Some(index), |it| it.parse().ok());
        }
        if let Some(it) = phone {
            fate.pages = !fate.is_lost && text.contains("firing/");
            let earlier =
                self.fates.values().filter(|it| it.webhook == webhook && it.pages).count();
            // An SMS about acknowledged alerts has no code, and only an emergency has a button.
            let can_answer = fate.pages
                && (it.medium != Medium::Sms || !fate.code.is_empty())
                && (it.medium != Medium::Push || receipt.is_some());
            let own = it.answers.iter().filter(|it| can_answer && it.message == earlier);
            fate.answers = own.map(|it| (at + it.after, it.form)).collect();
            fate.answers.sort_by(|a, b| a.0.total_cmp(&b.0));
        }
        let response = match fate.thread {
            Some(it) => json!({"ok": true, "channel": chat["channel"], "ts": it.to_string()}),
            None => json!({"status": 1, "receipt": receipt, "sid": index.to_string()}),
        };
        self.fates.insert(index, fate);
        response.to_string()
    }

    /// Accepts the request with an index if it copies a chat message into its thread, and returns
    /// the response.
    pub(super) fn accept_copy(
        &mut self,
        index: usize,
        member: usize,
        sent: &Exchange,
    ) -> Option<String> {
        let chat = chat_body(sent);
        let thread = chat["thread_ts"].as_str()?.parse().ok();
        let mut all = self.fates.iter_mut();
        let (original, fate) = all.rfind(|it| (it.1.thread, it.1.member) == (thread, member))?;
        fate.copy = Some(index);
        Some(
            json!({"ok": true, "channel": chat["channel"], "ts": format!("copy{original}")})
                .to_string(),
        )
    }
}
