//! The cost of notifications that are rendered from templates: Slack over TLS, and HTML email.

use std::{collections::BTreeSet, time::Duration};

use campana_tests::{
    mail_sink::MailSink,
    sink::{CA, Sink},
};
use serde_json::{Value, json};

use super::{ALERTS, Values, micros_each, wait_for};
use crate::{
    Subject,
    load::{self, Groups},
};

const GROUPS: usize = 500;
const GROUP_SIZE: usize = 5;

const SLACK_TEXT: &str = "{{ range .Alerts }}\
    *Alert:* {{ .Annotations.summary }} - `{{ .Labels.severity }}`\n\
    *Description:* {{ .Annotations.description }}\n\
    {{ range .Labels.SortedPairs }} • *{{ .Name }}:* `{{ .Value }}`\n{{ end }}{{ end }}";

pub(super) fn slack(subject: &Subject) -> Values {
    let sink = Sink::open_slack().map_err(|e| e.to_string())?;
    // Slack itself needs no `ca_file`, which both servers would read for each request.
    let receiver = json!({"name": "team", "slack_configs": [{
        "api_url": sink.url(), "channel": "#alerts", "text": SLACK_TEXT,
        "http_config": {"tls_config": {"ca": CA, "server_name": "localhost"}},
    }]});
    let each = measure(subject, &receiver, || sink.count())?;
    let bodies = sink.received().into_iter().map(|request| request.body);
    check(
        &bodies.map(|body| String::from_utf8_lossy(&body).into()).collect::<Vec<_>>(),
        subject.size(GROUPS),
    )?;
    Ok(vec![each])
}

pub(super) fn email(subject: &Subject) -> Values {
    let sink = MailSink::open().map_err(|e| e.to_string())?;
    let receiver = json!({"name": "team", "email_configs": [{
        "smarthost": sink.address().to_string(), "require_tls": false,
        "from": "alerts@example.test", "to": "team@example.test",
    }]});
    let each = measure(subject, &receiver, || sink.count())?;
    let unfolded = |mail: &String| mail.replace("=\r\n", "");
    check(&sink.mails().iter().map(unfolded).collect::<Vec<_>>(), subject.size(GROUPS))?;
    Ok(vec![each])
}

/// Returns the CPU time per notification in microseconds, without that of receiving the alerts.
fn measure(
    subject: &Subject,
    receiver: &Value,
    received: impl Fn() -> usize,
) -> Result<f64, String> {
    let route = json!({
        "receiver": "team", "group_by": ["alertname"],
        "group_wait": "2s", "group_interval": "10h", "repeat_interval": "40w",
    });
    let config = json!({"route": route, "receivers": [receiver]});
    let server = subject.start(&config.to_string(), &[])?;
    // The alerts start now, so that each group waits until it is complete.
    let (groups, now) = (subject.size(GROUPS), load::from_now(Duration::ZERO));
    let bodies = load::alerts_since(0..GROUP_SIZE * groups, Groups::Some(groups), now);
    server.post_all(ALERTS, &bodies, 4)?;
    server.wait_idle()?;
    let cpu = server.cpu()?;
    if received() > 0 {
        return Err("posting the alerts took longer than group_wait; use an idle machine".into());
    }
    wait_for(groups, received)
        .map_err(|error| format!("{error}\n{}", server.program.log().join("\n")))?;
    server.wait_idle()?;
    Ok(micros_each(server.cpu()? - cpu, groups))
}

/// Checks that there is one message per group, and that the messages list every alert.
fn check(messages: &[String], groups: usize) -> Result<(), String> {
    let pods = messages.iter().flat_map(|message| message.split(load::POD_PREFIX).skip(1));
    let listed: BTreeSet<&str> = pods.filter_map(|rest| rest.get(..8)).collect();
    let (received, expected) = ((messages.len(), listed.len()), (groups, GROUP_SIZE * groups));
    if received != expected {
        return Err(format!("received {received:?} messages and alerts instead of {expected:?}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_alert_or_a_duplicate_message_fails_the_run() {
        let pod = |n| load::alert(n, Groups::Some(GROUPS), &Default::default(), 0, "");
        let message =
            |group| (group..GROUP_SIZE * GROUPS).step_by(GROUPS).map(pod).collect::<String>();
        let mut messages: Vec<String> = (0..GROUPS).map(message).collect();
        assert_eq!(check(&messages, GROUPS), Ok(()));
        messages.push(message(0));
        assert!(check(&messages, GROUPS).is_err());
        messages.swap_remove(1);
        assert!(check(&messages, GROUPS).is_err());
    }
}
