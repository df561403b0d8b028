//! The configuration and the silences of an installation with many teams.

use std::time::Duration;

use serde_json::{Value, json};

use crate::load;

/// The address of every service. No group flushes, so nothing is sent there.
const NOWHERE: &str = "127.0.0.1:1";

const SLACK_TITLE: &str = "[{{ .Status | toUpper }}{{ if eq .Status \"firing\" }}:\
    {{ .Alerts.Firing | len }}{{ end }}] {{ .CommonLabels.alertname }}";

const SLACK_TEXT: &str = "{{ range .Alerts }}\
    *{{ .Labels.instance | reReplaceAll \"^([^.:]+).*\" \"$1\" }}* {{ .Annotations.summary }} \
    since {{ .StartsAt | tz \"Europe/Berlin\" | date \"15:04\" }}\n\
    {{ if match \"^https?://\" .Annotations.runbook }}<{{ .Annotations.runbook }}|Runbook>{{ end }}\
    {{ end }}";

/// Returns a route with a regular expression and a receiver for each team.
pub(super) fn config(teams: usize, integrations: impl Fn(usize) -> Value) -> Value {
    let route = |n| {
        let matcher = format!("namespace=~\"(dev-|prod-)?team-{n}(-.*)?\"");
        json!({"receiver": format!("team-{n}"), "matchers": [matcher], "continue": true})
    };
    let receiver = |n| {
        let mut receiver = integrations(n);
        receiver["name"] = format!("team-{n}").into();
        receiver
    };
    let url = format!("http://{NOWHERE}/");
    json!({
        "global": {
            "smtp_smarthost": NOWHERE, "smtp_from": "alerts@example.test",
            "slack_api_url": url, "pagerduty_url": url, "opsgenie_api_url": url,
        },
        "route": {
            "receiver": "team-0",
            "group_by": ["alertname", "namespace"],
            "group_wait": "10h",
            "routes": Vec::from_iter((0..teams).rev().map(route)),
        },
        "receivers": Vec::from_iter((0..teams).map(receiver)),
    })
}

/// Returns five integrations of a team. Slack has its own templates, and the others the defaults.
pub(super) fn integrations(n: usize) -> Value {
    json!({
        "email_configs": [{"to": format!("team-{n}@example.test")}],
        "opsgenie_configs": [{"api_key": format!("key-{n}")}],
        "pagerduty_configs": [{"routing_key": format!("key-{n}")}],
        "slack_configs": [{
            "channel": format!("#team-{n}"), "send_resolved": true,
            "title": SLACK_TITLE, "text": SLACK_TEXT,
        }],
        "webhook_configs": [{"url": format!("http://{NOWHERE}/{n}")}],
    })
}

pub(super) fn host(n: usize) -> String {
    format!("host-{n:05}.dc1.example.com")
}

/// Returns an expression for 40 hosts with any port.
pub(super) fn host_list(first: usize, step: usize) -> String {
    format!("({}):.*", Vec::from_iter((0..40).map(|it| host(first + it * step))).join("|"))
}

/// Returns the POST body of a silence.
pub(super) fn silence(matchers: &Value) -> Vec<u8> {
    let silence = json!({
        "matchers": matchers,
        "startsAt": load::before_now(Duration::from_secs(1)),
        "endsAt": load::from_now(Duration::from_secs(86_400)),
        "createdBy": "somebody",
        "comment": "planned work",
    });
    silence.to_string().into_bytes()
}
