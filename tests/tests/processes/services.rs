//! DingTalk, Feishu, Matrix, ntfy and Twilio on both servers, against mocks that check requests.

pub(crate) mod mocks;
mod real;
mod replies;

use std::{
    collections::BTreeMap,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Ctl, Output},
    host::Host,
    scenario::{AlertSpec, alert},
};
use serde_json::{Value, json};

use self::mocks::Mocks;

campana_tests::on_both! {
    firing_and_resolved_notifications_arrive_once,
    refusals_show_in_health_until_a_reload_corrects_the_secrets,
    large_groups_are_shortened,
    a_matrix_repeat_is_a_new_message,
}

/// Text that would be markup or a mention in one of the services.
const HOSTILE: &str = "磁盘 <at id=all></at> @room </Say><Dial>1</Dial> <img src=x> [a](b) & 🔥";

/// The destinations of [`config`] that work, as the mocks name them.
const DESTINATIONS: [&str; 8] = [
    "Calls +15555550104",
    "Messages +15555550102",
    "Messages +15555550103",
    "Messages +15555550104",
    "dingtalk",
    "feishu",
    "matrix",
    "ntfy",
];

/// Returns a receiver with every service. Of the four SMS numbers, the mock always refuses the
/// first, and fails once for the second and the third.
fn receiver(mocks: &Mocks, secret: &str) -> Value {
    let url = |path: &str| format!("{}/{path}", mocks.url());
    let twilio = |mode: &str, to: &[&str]| {
        json!({
            "api_url": url("twilio"), "account_sid": "AC1", "auth_token": secret,
            "send_resolved": true,
            "from": "+15555550100", "to": to, "mode": mode,
        })
    };
    json!({
        "dingtalk_configs": [{"webhook_url": url("dingtalk?access_token=t"), "secret": secret}],
        "feishu_configs": [{"webhook_url": url("feishu"), "secret": secret}],
        "matrix_configs": [{"api_url": url("matrix"), "access_token": secret, "room_id": "!r:h"}],
        "ntfy_configs": [{"api_url": url("ntfy"), "topic": "alerts", "access_token": secret}],
        "twilio_configs": [
            twilio("sms", &["+15555550101", "+15555550102", "+15555550103", "+15555550104"]),
            twilio("call", &["+15555550104"]),
        ],
    })
}

fn config(mut receiver: Value, repeat_interval: &str) -> String {
    receiver["name"] = json!("team");
    let route = json!({
        "receiver": "team", "group_by": ["alertname"], "group_wait": "1s", "group_interval": "1s",
        "repeat_interval": repeat_interval,
    });
    json!({"route": route, "receivers": [receiver]}).to_string()
}

fn start(executable: &Path, config: &str) -> Host {
    let flags = ["--dispatch.warm-up=0s".into()];
    Host::start(executable, config, &flags).unwrap_or_else(|why| panic!("{why}"))
}

#[track_caller]
fn wait_until(host: &Host, mut is_done: impl FnMut() -> bool) {
    let end = Instant::now() + Duration::from_secs(90);
    while !is_done() {
        assert!(Instant::now() < end, "timed out:\n{}\n{:#?}", host.shown(), health(host));
        thread::sleep(Duration::from_millis(100));
    }
}

/// Returns the health of each integration of the only receiver.
fn health(host: &Host) -> Vec<Value> {
    let response = host.program().request("GET", "/api/v2/receivers/health", b"");
    serde_json::from_slice(&response.expect("a response").body).expect("a list")
}

fn is_every_integration(host: &Host, state: &str) -> bool {
    health(host).iter().all(|integration| integration["state"] == state)
}

fn small_group() -> Vec<AlertSpec> {
    vec![alert("DiskFull").label("instance", "db00").annotation("summary", HOSTILE)]
}

/// Returns a group whose default messages exceed the size limits.
fn large_group() -> Vec<AlertSpec> {
    let summary = format!("{HOSTILE} {}", "满🔥<".repeat(100));
    let one = |index| alert("DiskFull").label("instance", &format!("db{index:02}"));
    let one = |index| one(index).label("severity", "critical").annotation("summary", &summary);
    (0..25).map(one).collect()
}

fn resolved(alerts: Vec<AlertSpec>) -> Vec<AlertSpec> {
    alerts.into_iter().map(|alert| alert.starts(-60.0).ends(0.0)).collect()
}

fn firing_and_resolved_notifications_arrive_once(executable: &Path) {
    let mocks = Mocks::start();
    let host = start(executable, &config(receiver(&mocks, "s3cret"), "1h"));
    let metrics = || host.program().request("GET", "/metrics", b"").expect("a response").text();
    assert!(metrics().contains("alertmanager_notifications_total{integration=\"ntfy\"} 0"));
    let have = |count: usize| {
        let texts = mocks.accepted();
        DESTINATIONS.iter().all(|it| texts.get(*it).is_some_and(|texts| texts.len() >= count))
    };
    host.post(&small_group());
    wait_until(&host, || have(1) && is_every_integration(&host, "works"));
    host.post(&resolved(small_group()));
    wait_until(&host, || have(2));

    let texts = mocks.accepted();
    assert!(texts.keys().eq(DESTINATIONS), "{texts:?}");
    for (destination, texts) in texts {
        let [firing, resolved] = &texts[..] else { panic!("{destination}: {texts:#?}") };
        assert!(firing.to_lowercase().contains("firing"), "{destination}: {firing}");
        assert!(resolved.to_lowercase().contains("resolved"), "{destination}: {resolved}");
        assert!(firing.contains("DiskFull db00: 磁盘"), "{firing}");
        let has_link = !["ntfy", "Calls +15555550104"].contains(&&*destination);
        assert_eq!(firing.contains("/a/"), has_link, "{firing}");
        assert!(!resolved.contains("/a/"), "{resolved}");
    }
    host.program().wait_lines(&["rejected the request for +15555550101"]);
    for (integration, count) in [("feishu", 2), ("webhook", 0)] {
        let name = "alertmanager_notification_requests_total";
        let line = format!("{name}{{integration=\"{integration}\"}} {count}\n");
        wait_until(&host, || metrics().contains(&line));
    }

    let output = test_receiver(&host);
    let error = "not every recipient was notified: Twilio rejected the request for +15555550101";
    assert!(output.out.contains(error), "{output:?}");
    assert_eq!(output.code, 1);
}

fn test_receiver(host: &Host) -> Output {
    let client = Ctl::new(env!("CARGO_TARGET_TMPDIR")).server(&host.program().url());
    client.run(&["--no-version-check", "receiver", "test", "team"])
}

/// The mocks check the sizes. The long `group_interval` gives a busy machine time to render.
fn large_groups_are_shortened(executable: &Path) {
    let mocks = Mocks::start();
    let host = start(
        executable,
        &config(receiver(&mocks, "s3cret"), "1h")
            .replace(r#""group_interval":"1s""#, r#""group_interval":"5m""#),
    );
    host.post(&large_group());
    wait_until(&host, || mocks.accepted().keys().eq(DESTINATIONS));
    for text in mocks.accepted().values().flatten() {
        assert!(text.contains("DiskFull db00: 磁盘") && text.contains(" more"), "{text}");
    }
}

fn refusals_show_in_health_until_a_reload_corrects_the_secrets(executable: &Path) {
    let mocks = Mocks::start();
    let mut host = start(executable, &config(receiver(&mocks, "wrong-secret"), "1h"));
    host.post(&[alert("DiskFull")]);
    wait_until(&host, || is_every_integration(&host, "fails"));
    let expected = [
        ("dingtalk", "sign not match"),
        ("feishu", "sign match fail"),
        ("matrix", "M_UNKNOWN_TOKEN"),
        ("ntfy", "unauthorized"),
        ("twilio", "+15555550101: unexpected status code 401"),
        ("twilio", "+15555550104: unexpected status code 401"),
    ];
    let health = health(&host);
    assert_eq!(health.len(), expected.len());
    for (integration, (name, error)) in health.iter().map(Value::to_string).zip(expected) {
        assert!(integration.contains(name) && integration.contains(error), "{integration}");
    }
    assert_eq!(mocks.accepted(), BTreeMap::new());

    let output = test_receiver(&host).out;
    for (name, error) in expected {
        assert!(output.lines().any(|it| it.contains(name) && it.contains(error)), "{output}");
    }
    assert!(!format!("{output}{health:?}{:?}", host.log()).contains("wrong-secret"));

    host.reload(&config(receiver(&mocks, "s3cret"), "1h"));
    wait_until(&host, || is_every_integration(&host, "works"));
    wait_until(&host, || mocks.accepted().keys().eq(DESTINATIONS));
}

fn a_matrix_repeat_is_a_new_message(executable: &Path) {
    let mocks = Mocks::start();
    let matrix = json!({"matrix_configs": receiver(&mocks, "s3cret")["matrix_configs"]});
    let host = start(executable, &config(matrix, "1s"));
    host.post(&[alert("DiskFull")]);
    wait_until(&host, || mocks.accepted().get("matrix").is_some_and(|texts| texts.len() > 1));
    assert!(is_every_integration(&host, "works"));
}
