//! The cost of notifications that are rendered from templates: Slack over TLS, and HTML email.

use std::{collections::BTreeSet, time::Duration};

use campana_tests::{
    mail_sink::{LaterMails, MailSink},
    sink::{CA, Sink},
};
use serde_json::{Value, json};

use super::{
    super::{
        Bench, Implementation,
        client::post_all,
        load::{self, Groups},
        micros_each,
    },
    notify::wait_for_count,
};

const GROUPS: usize = 1500;
const ALERTS: usize = 5 * GROUPS;

const SLACK_TEXT: &str = "{{ range .Alerts }}\
    *Alert:* {{ .Annotations.summary }} - `{{ .Labels.severity }}`\n\
    *Description:* {{ .Annotations.description }}\n\
    {{ range .Labels.SortedPairs }} • *{{ .Name }}:* `{{ .Value }}`\n{{ end }}{{ end }}";

pub(super) fn templates(bench: &mut Bench) -> Result<(), String> {
    bench.each("Slack over TLS", |bench, which| {
        let sink = Sink::open_slack().map_err(|e| e.to_string())?;
        // Slack itself needs no `ca_file`, which both servers would read for each request.
        let receiver = json!({"name": "team", "slack_configs": [{
            "api_url": sink.url(), "channel": "#alerts", "text": SLACK_TEXT,
            "http_config": {"tls_config": {"ca": CA, "server_name": "localhost"}},
        }]});
        let each = measure(bench, which, &receiver, || sink.count())?;
        let bodies = sink.received().into_iter().map(|request| request.body);
        check(&bodies.map(|body| String::from_utf8_lossy(&body).into()).collect::<Vec<_>>())?;
        bench.note("Slack over TLS: CPU per notification", "µs", which, each);
        Ok(())
    })?;
    bench.each("HTML email", |bench, which| {
        let sink = MailSink::open(LaterMails::Accepted, true).map_err(|e| e.to_string())?;
        let receiver = json!({"name": "team", "email_configs": [{
            "smarthost": sink.address().to_string(), "require_tls": false,
            "from": "alerts@example.test", "to": "team@example.test",
        }]});
        let each = measure(bench, which, &receiver, || sink.count())?;
        let unfolded = |mail: &String| mail.replace("=\r\n", "");
        check(&sink.record().mails.iter().map(unfolded).collect::<Vec<_>>())?;
        bench.note("HTML email: CPU per notification", "µs", which, each);
        Ok(())
    })
}

/// Returns the CPU time per notification in microseconds, without that of receiving the alerts.
fn measure(
    bench: &Bench,
    which: Implementation,
    receiver: &Value,
    received: impl Fn() -> usize,
) -> Result<f64, String> {
    let route = json!({
        "receiver": "team", "group_by": ["alertname"],
        "group_wait": "8s", "group_interval": "10h", "repeat_interval": "40w",
    });
    let config = json!({"route": route, "receivers": [receiver]});
    let server = bench.start(which, &config.to_string(), &[])?;
    // The alerts start now, so that each group waits until it is complete.
    let [starts, ends] = [0, 3600].map(|seconds| load::from_now(Duration::from_secs(seconds)));
    let bodies = load::since(0, ALERTS, Groups::Some(GROUPS), &starts, &ends);
    post_all(server.address(), "/api/v2/alerts", &bodies, 4)?;
    server.wait_idle()?;
    let cpu = server.cpu()?;
    if received() > 0 {
        return Err("posting the alerts took longer than group_wait; use an idle machine".into());
    }
    wait_for_count(received, GROUPS, Duration::from_secs(120))
        .map_err(|error| format!("{error}\n{}", server.program.log().join("\n")))?;
    server.wait_idle()?;
    Ok(micros_each(server.cpu()? - cpu, GROUPS))
}

/// Checks that there is one message per group, and that the messages list every alert.
fn check(messages: &[String]) -> Result<(), String> {
    let pods = messages.iter().flat_map(|message| message.split(load::POD_PREFIX).skip(1));
    let listed: BTreeSet<&str> = pods.filter_map(|rest| rest.get(..8)).collect();
    match (messages.len(), listed.len()) {
        (GROUPS, ALERTS) => Ok(()),
        (messages, alerts) => Err(format!(
            "received {messages} messages with {alerts} alerts instead of {GROUPS} with {ALERTS}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_alert_or_a_duplicate_message_fails_the_run() {
        let pod = |n| load::texts(n, Groups::Some(GROUPS)).0.map(|(_, value)| value).join(" ");
        let message = |group| (group..ALERTS).step_by(GROUPS).map(pod).collect::<String>();
        let mut messages: Vec<String> = (0..GROUPS).map(message).collect();
        assert_eq!(check(&messages), Ok(()));
        messages.push(message(0));
        assert!(check(&messages).is_err());
        messages.swap_remove(1);
        assert!(check(&messages).is_err());
    }
}
