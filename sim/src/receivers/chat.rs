//! A chat integration whose message is a webhook body, since webhooks cannot have a `limit`.

use campana_client::Exchange;
use serde_json::Value;

const MESSAGE: &str = concat!(
    r#"{"alerts":[{{ range $i, $_ := .Alerts }}{{ if $i }},{{ end }}"#,
    r#"{"status":"{{ .Status }}","labels":{{ toJson .Labels }}}{{ end }}],"#,
    r#""status":"{{ .Status }}","groupLabels":{{ toJson .GroupLabels }},"#,
    r#""notification_reason":"{{ .NotificationReason }}","isSummary":{{ .IsSummary }},"#,
    r#""isOld":{{ ne .PastPeriod "" }}}"#,
);

/// Returns an element of `slack_configs` whose requests the receivers record like a webhook's.
pub fn chat_settings(url: &str, token: &str, send_resolved: bool) -> String {
    format!(
        "{{api_url: '{url}', channel: webhook, send_resolved: {send_resolved}, \
         http_config: {{authorization: {{credentials: {token}}}}}, callback_id: '{MESSAGE}'}}"
    )
}

/// Replaces the body of such a request with its message.
pub(super) fn as_webhook(exchange: &Exchange) -> Option<Exchange> {
    let is_own = exchange.body.starts_with(br#"{"channel":"webhook""#);
    let body: Value = serde_json::from_slice(is_own.then_some(&exchange.body)?).ok()?;
    let mut exchange = exchange.clone();
    exchange.body = body["attachments"][0]["callback_id"].as_str()?.as_bytes().into();
    Some(exchange)
}
