//! The deprecated items behave as they did in 0.1.

#![allow(deprecated, reason = "deprecated items are the subject of these tests")]

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use campana_core::{
    alert::AlertBatch,
    api::Call,
    cli::Options,
    client::{Answer, Fed, Outcome, Request},
    config,
    event::{Event, Format},
    foresee::{Ears, Run},
    id::CallId,
    label::Labels,
    limits,
    metrics::{Detail, Gauge, Metrics},
    nflog::Reason,
    node::{Input, Start, load_config},
    notify::{Attempt, Job, Notification, Step},
    persist::Saved,
    rng::Seed,
    template::Set,
    time::{Instant, Now, Timestamp},
    ui,
};
use serde_json::{Value, json};

const NOW: Timestamp = Timestamp::from_parts(1_800_000_000, 0);

#[test]
fn limits_keep_their_values() {
    assert_eq!((limits::CHIPS_MAX, limits::PAGE_OPEN_ALERTS_MAX), (24, 30));
}

#[test]
fn metrics_are_recorded() {
    let mut metrics = Metrics::new(Detail::default());
    for firing in [true, true, false] {
        metrics.record_received(firing);
    }
    metrics.record_processed(0.25);
    metrics.record_group_limited();
    let mut text = String::new();
    metrics.write_text(&mut text);
    for (name, end) in [
        ("alertmanager_alerts_received_total{status=\"firing\"", " 2"),
        ("alertmanager_alerts_received_total{status=\"resolved\"", " 1"),
        ("alertmanager_dispatcher_alert_processing_duration_seconds_sum", " 0.25"),
        ("alertmanager_dispatcher_alert_processing_duration_seconds_count", " 1"),
        ("alertmanager_dispatcher_aggregation_group_limit_reached_total", " 1"),
    ] {
        let line = text.lines().find(|line| line.starts_with(name));
        assert!(line.is_some_and(|line| line.ends_with(end)), "{name}: {line:?}");
    }
    let mut gauge = Gauge::default();
    gauge.set_count(7);
    assert_eq!(gauge, Gauge(7.0));
}

#[test]
fn events_are_logged() {
    let [second, minute] = [1, 60].map(Duration::from_secs);
    let route = || String::from("r");
    let err = || String::from("e");
    for (event, level, fields) in [
        (
            Event::RepeatBeyondRetention {
                repeat_interval: minute,
                retention: second,
                route: route(),
            },
            "WARN",
            "component=configuration repeat_interval=1m0s retention=1s route=r",
        ),
        (
            Event::RepeatBelowGroupInterval {
                repeat_interval: second,
                group_interval: minute,
                route: route(),
            },
            "WARN",
            "component=configuration repeat_interval=1s group_interval=1m0s route=r",
        ),
        (
            Event::NotifyCanceled { group_key: "g".into(), num_alerts: 2, err: err() },
            "DEBUG",
            "component=dispatcher aggrGroup=g num_alerts=2 err=e",
        ),
        (Event::SilenceBroken { id: "s".into(), err: err() }, "ERROR", "silences id=s err=e"),
        (Event::InhibitRuleNameRepeated { name: "n".into() }, "DEBUG", "inhibitor name=n"),
        (
            Event::RequestFailed { method: "GET".into(), path: "/".into(), code: 500, err: err() },
            "ERROR",
            "component=api method=GET path=/ code=500 err=e",
        ),
        (Event::RequestsLimited { limit: 8 }, "WARN", "component=api limit=8"),
    ] {
        let mut line = String::new();
        event.write_line(NOW, Format::Logfmt, &mut line);
        assert_eq!(event.level().as_str(), level, "{line}");
        assert!(line.trim_end().ends_with(fields), "{line}");
    }
}

#[test]
fn an_alert_is_explained() {
    let options = Arc::new(Options::default());
    let config = load_config(config::default_text().as_bytes(), &options).expect("it is valid");
    let start = Start {
        options,
        config: Arc::new(config),
        external_url: Arc::default(),
        hostname: Arc::default(),
        gossip: None,
        saved: Saved::default(),
        seed: Seed::from_number(0),
    };
    let first = Now { instant: Instant::from_nanos(0), wall: NOW };
    let mut run = Run::begin(first, start, Ears::default());
    let labels = Labels::from_pairs([("alertname", "A")]);
    let mut batch = AlertBatch::new();
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    run.input(Input::Call(CallId(1), Call::PostAlerts(batch)));
    run.play_until(Instant::from_nanos(120_000_000_000));
    let view = run.node.view();

    assert_eq!(ui::explain(&view, view.at.wall, "0000000000000000"), None);
    let fingerprint = labels.fingerprint().to_string();
    let text = ui::explain(&view, view.at.wall, &fingerprint).expect("the alert exists");
    let body: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(body["fingerprint"], fingerprint);
    assert_eq!(body["labels"], json!({"alertname": "A"}));
    assert_eq!(body["status"], json!({"state": "active", "silencedBy": [], "inhibitedBy": []}));
    for (list, members) in [
        ("routes", "receiver path groupKey mutedBy"),
        ("groups", "key nextFlush nextNotification flushes alerts mutedBy"),
        ("decisions", "at receiver groupKey integration what detail"),
    ] {
        for member in members.split(' ') {
            assert!(body[list][0].get(member).is_some(), "{list}[0].{member}: {text}");
        }
    }
}

#[test]
fn a_single_request_uses_only_the_http_config_of_the_integration() {
    let job = webhook_job("{authorization: {credentials_file: /token}}");
    for (status, error) in [(204, None), (503, Some("webhook returned HTTP 503"))] {
        let mut attempt = single_request();
        let step = attempt.step(&job, Fed::Start);
        assert!(matches!(&step, Step::Read(path) if &**path == "/token"), "{step:?}");
        let step = attempt.step(&job, Fed::File(Ok(b"secret".to_vec())));
        assert_sends(&step, "http://other.example/", "Bearer secret");
        match (attempt.step(&job, response(status, "")), error) {
            (Step::Done(Outcome::Delivered), None) => {}
            (Step::Done(Outcome::Fail { error, .. }), Some(expected)) => {
                assert_eq!(error, expected);
            }
            (step, _) => panic!("{status}: {step:?}"),
        }
    }
}

#[test]
fn a_single_request_fetches_and_keeps_an_oauth2_token() {
    let job =
        webhook_job("{oauth2: {client_id: i, client_secret: s, token_url: 'http://id.example/'}}");
    let mut attempt = single_request();
    assert_sends(&attempt.step(&job, Fed::Start), "http://id.example/", "Basic aTpz");
    let token = r#"{"access_token":"t","token_type":"Bearer","expires_in":3600}"#;
    assert_sends(&attempt.step(&job, response(200, token)), "http://other.example/", "Bearer t");
    assert!(matches!(attempt.step(&job, response(200, "")), Step::Done(Outcome::Delivered)));
    assert!(attempt.kept().memory.is_some());
}

fn single_request() -> Attempt {
    Attempt::of(NOW, 1, Arc::default(), Request::new("PUT", "http://other.example/"))
}

fn response(status: u16, body: &str) -> Fed {
    let headers = vec![("content-type".into(), "application/json".into())];
    Fed::Sent(Ok(Answer { status, headers, body: body.into() }))
}

#[track_caller]
fn assert_sends(step: &Step, url: &str, authorization: &str) {
    let Step::Send(exchange) = step else { panic!("{step:?}") };
    assert_eq!(exchange.url.expose(), url);
    let header = exchange.headers.iter().find(|(name, _)| &**name == "Authorization");
    assert_eq!(header.map(|(_, value)| value.expose()), Some(authorization));
}

/// Returns a job for a webhook whose own URL is in a file, which a single request must not read.
fn webhook_job(http_config: &str) -> Job {
    let text = format!(
        "route: {{receiver: r}}\n\
         receivers: [{{name: r, webhook_configs: [{{url_file: /url, http_config: {http_config}}}]}}]"
    );
    let config = load_config(text.as_bytes(), &Options::default()).expect("it is valid");
    let notification = Notification {
        receiver: "r".into(),
        group_key: "{}:{}".into(),
        group_labels: Labels::empty(),
        route_labels: Labels::empty(),
        alerts: Vec::new().into(),
        external_url: Arc::default(),
        tick: NOW,
        flush: 1,
    };
    Job {
        notification: Arc::new(notification),
        integration: config.receiver("r").expect("it is defined").integrations[0].clone(),
        reason: Reason::FirstNotification,
        user_agent: "test".into(),
        environment: Arc::default(),
        hostname: Arc::default(),
        templates: Set::with_defaults(),
        stored: BTreeMap::new(),
    }
}
