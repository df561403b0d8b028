//! The default messages and their links (docs/INTEGRATIONS.md).

use std::{fmt::Write as _, time::Duration};

use campana_sim_world::Behaviour;
use serde_json::{Value, json};

use super::{DAY, Test, config, escalation::escalating};

const PAGER: &str = "webhook_configs: [{url: 'http://pager/'}]";
const SERVICES: &str = "dingtalk_configs: [{webhook_url: 'http://dingtalk/', mention_all: true}]
  feishu_configs: [{webhook_url: 'http://feishu/'}]
  matrix_configs: [{api_url: 'http://matrix/', access_token: t, room_id: '!r'}]
  ntfy_configs: [{api_url: 'http://ntfy/', topic: t}]
  slack_configs: [{api_url: 'http://slack/'}]
  twilio_configs:
  - {api_url: 'http://sms', account_sid: a, auth_token: t, from: f, to: ['+11']}
  - {api_url: 'http://call', account_sid: a, auth_token: t, from: f, to: ['+11'], mode: call}";

/// Returns alerts with the labels that kube-prometheus gives them.
fn alerts() -> Vec<Value> {
    let exporter = "job=kube-state-metrics instance=10.42.3.17:8080 severity=warning";
    [
        (
            "KubePodCrashLooping",
            "The pod keeps restarting.",
            "pod=checkout-7d9f8b6c5d-x2k4q container=api reason=CrashLoopBackOff uid=3f1c2a9e",
        ),
        (
            "KubeDeploymentReplicasMismatch",
            "Replicas are missing.",
            "deployment=checkout pod=kps-kube-state-metrics-5c8d container=kube-state-metrics",
        ),
        ("PostgresDown", "Primary is not responding", "job=postgres pod=db-1 severity=critical"),
    ]
    .map(|(name, summary, own)| {
        let mut labels = json!({
            "alertname": name, "namespace": "payments", "cluster": "prod", "endpoint": "http",
            "prometheus": "monitoring/k8s",
        });
        for (name, value) in
            format!("{exporter} {own}").split(' ').flat_map(|it| it.split_once('='))
        {
            labels[name] = value.into();
        }
        json!({"labels": labels, "annotations": {"summary": summary}})
    })
    .into()
}

impl Test {
    fn post_until(&mut self, alerts: &[Value], ends: f64) {
        let mut alerts = alerts.to_vec();
        for alert in &mut alerts {
            alert["startsAt"] = json!(self.fleet.stamp(self.began, 0.0));
            alert["endsAt"] = json!(self.fleet.stamp(self.began, ends));
        }
        assert_eq!(self.send(0, "POST", "/api/v2/alerts", &json!(alerts).to_string()).0, 200);
    }

    /// Returns the messages to a service since a time, as their recipient sees them.
    fn texts(&self, service: &str, since: f64) -> Vec<String> {
        let since = self.began + Duration::from_secs_f64(since);
        let all = self.fleet.world.receivers().received(service).iter();
        all.filter(|it| it.at >= since && !it.body.is_empty()).map(|it| visible(&it.body)).collect()
    }
}

fn visible(body: &[u8]) -> String {
    let Ok(json) = serde_json::from_slice::<Value>(body) else {
        let form = String::from_utf8_lossy(body).replace('+', " ");
        let form = form.trim_end_matches("&MachineDetection=Enable");
        let mut parts = form.rsplit('=').next().expect("a value").split('%');
        let first = parts.next().expect("a part").to_owned();
        return parts.fold(first, |text, part| {
            let byte = u8::from_str_radix(&part[..2], 16).expect("an escape");
            format!("{text}{}{}", char::from(byte), &part[2..])
        });
    };
    let paths = "/markdown/text /at/isAtAll /card/header/template /card/header/title/content \
        /card/elements/0/content /body /formatted_body /title /message /priority \
        /attachments/0/pretext /attachments/0/title /text /embeds/0/description";
    let lines = paths.split(' ').filter_map(|path| {
        let value = json.pointer(path)?;
        Some(value.as_str().map_or_else(|| format!("({path}: {value})"), String::from))
    });
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn the_default_messages_of_an_incident_match_the_golden_file() {
    let text = escalating("", "", "[{after: 15m, receiver: team}]")
        .replace("alertname!=Info", "severity=critical")
        .replace("[alertname]", "[namespace]")
        .replace(PAGER, SERVICES);
    let mut test = Test::new(1, &text, &["--web.external-url=https://alerts.example.org"]);
    let (alerts, mut out, mut now) = (alerts(), String::new(), 0.0);
    for (stage, posted, ends, until) in [
        ("First page", &alerts[..1], DAY, 30.0),
        ("Addition", &alerts[1..], DAY, 100.0),
        ("Escalation", &alerts[..0], DAY, 1100.0),
        ("Partial recovery", &alerts[2..], 1100.0, 1200.0),
        ("Full recovery", &alerts[..2], 1200.0, 1300.0),
    ] {
        if stage == "Partial recovery" {
            let matcher = json!({"name": "container", "value": "api", "isRegex": false});
            let body = json!({"matchers": [matcher], "createdBy": "operator"}).to_string();
            assert_eq!(test.send(0, "POST", "/api/v2/acknowledgements", &body).0, 200);
        }
        test.post_until(posted, ends);
        test.until(until);
        for service in ["sms", "call", "ntfy", "matrix", "dingtalk", "feishu", "slack"] {
            for text in test.texts(service, now) {
                writeln!(out, "== {stage}: {service}\n{text}\n").expect("a string");
            }
        }
        now = until;
    }
    assert_golden("messages.txt", &out);
}

#[test]
fn the_summaries_of_a_storm_match_the_golden_file() {
    let text = config("", "  limit: {notifications: 5, per: 15m}")
        .replace("[alertname]", "[alertname, pod]")
        .replace(PAGER, SERVICES);
    let mut test = Test::new(1, &text, &["--web.external-url=https://alerts.example.org"]);
    let (mut storm, mut out) = (alerts(), String::new());
    for n in 0..197 {
        storm.insert(0, storm[0].clone());
        storm[0]["labels"]["pod"] = format!("checkout-7d9f8b6c5d-{n:05}").into();
    }
    test.post_until(&storm, 200.0);
    for (stage, since) in [("Storm", 1.5), ("Recovery", 301.5)] {
        test.until(since + 100.0);
        for service in ["sms", "call", "ntfy", "slack"] {
            for text in test.texts(service, since) {
                writeln!(out, "== {stage}: {service}\n{text}\n").expect("a string");
            }
        }
        if stage == "Storm" {
            let sms = test.texts("sms", since).remove(0);
            assert!(
                test.get(&sms[sms.rfind("/a/").expect("a link")..])
                    .contains("Acknowledge 195 alerts")
            );
        }
    }
    assert_golden("storm.txt", &out);
    for length in [10, 45, 400] {
        test.post_groups(0, &"Long".repeat(100)[..length], 300, "critical");
        test.fleet.run(70.0);
    }
    assert!(test.texts("sms", 0.0).iter().all(|it| it.len() <= 320));
}

#[test]
fn the_summaries_of_old_pages_match_the_golden_file() {
    let text = config("", "").replace(PAGER, SERVICES);
    let mut test = Test::new(1, &text, &["--web.external-url=https://alerts.example.org"]);
    let hosts = ["sms", "call", "ntfy", "matrix", "slack"];
    hosts.into_iter().for_each(|host| test.set(host, Behaviour::responds(400)));
    test.post_until(&alerts(), 240.0);
    test.until(1600.0);
    hosts.into_iter().for_each(|host| test.set(host, Behaviour::responds(200)));
    test.until(1800.0);
    let mut out = String::new();
    for host in hosts {
        for text in test.texts(host, 1600.0) {
            writeln!(out, "== {host}\n{text}\n").expect("a string");
        }
    }
    assert_golden("old-pages.txt", &out);
}

#[test]
fn a_call_for_help_has_its_author_and_comment_as_text() {
    let more = "telegram_configs: [{api_url: 'http://telegram/', bot_token: t, chat_id: 1}]
  discord_configs: [{webhook_url: 'http://discord/'}]
  acknowledge_by_reply: true";
    let steps = [1, 2, 3].map(|it| format!("{{after: {it}h, receiver: team}}")).join(", ");
    let text = escalating("", "", &format!("[{steps}]"));
    let text =
        text.replace(PAGER, &format!("{SERVICES}\n  {more}")).replace("from: f", "from: '+12'");
    let mut test = Test::new(1, &text, &["--web.external-url=https://alerts.example.org"]);
    test.post_until(&[json!({"labels": {"alertname": "A", "instance": "a"}})], DAY);
    let (markup, long) =
        ("I am *driving*,\n<!channel> [take](this) & {{ . }}", "long ".repeat(3000));
    let mut out = String::new();
    for (at, author, comment) in [(100.0, "<b>ann", markup), (200.0, &long[..250], &long)] {
        test.until(at);
        let matcher = json!({"name": "alertname", "value": "A", "isRegex": false});
        let body = json!({"matchers": [matcher], "createdBy": author, "comment": comment});
        assert_eq!(test.send(0, "POST", "/api/v2/escalations", &body.to_string()).0, 200);
        test.until(at + 20.0);
        for service in ["sms", "call", "ntfy", "matrix", "feishu", "slack", "telegram", "discord"] {
            writeln!(out, "== {service}\n{}\n", test.texts(service, at)[0]).expect("a string");
        }
    }
    for sms in test.texts("sms", 0.0) {
        assert!(sms.len() <= 320 && sms.contains("Reply "), "{sms}");
    }
    assert_golden("help.txt", &out);
    test.until(4000.0);
    assert!(test.texts("sms", 3700.0)[0].contains("Unacknowledged for 1h3m"));
}

fn assert_golden(name: &str, out: &str) {
    let path = &format!("{}/tests/simulator/rules/{name}", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, out).expect("it is writable");
    }
    assert_eq!(out, std::fs::read_to_string(path).expect("it exists"));
}

#[test]
fn a_link_works_on_a_server_with_other_routes_and_claims_no_unseen_resolution() {
    for count in [1, 4, 5, 300] {
        let annotations = json!({"summary": "long ".repeat(99)});
        let one = |n| json!({"alertname": "A", "instance": format!("{n:099}")});
        let alerts = (0..count).map(|n| json!({"labels": one(n), "annotations": annotations}));
        let alerts: Vec<Value> = alerts.collect();
        let mut sender = Test::new(1, &config("", "").replace(PAGER, SERVICES), &[]);
        sender.post_until(&alerts, DAY);
        sender.until(5.0);
        let sms = sender.texts("sms", 0.0).remove(0);
        assert!(sms.len() <= 320, "{sms}");
        let link = &sms[sms.rfind("/a/").expect("a link")..];

        let text = config("", "").replace("team", "other").replace("[alertname]", "[job]");
        let mut other = Test::new(1, &text, &[]);
        other.post(0, "B/a", 0.0, DAY);
        other.post_until(&alerts[1..], 1.0);
        other.until(2.0);
        assert!(other.get(link).contains("their state is unknown"), "{count}");
        other.post_until(&alerts, DAY);
        for test in [&mut sender, &mut other] {
            assert!(test.get(link).contains(&format!("Acknowledge {count} alert")), "{count}");
        }
        other.post_until(&alerts, 2.0);
        other.until(3.0);
        assert!(other.get(link).contains(" resolved at "), "{count}");
        assert!(other.get(&link[..9]).contains("The link is damaged"));
    }
}

#[test]
fn a_cluster_keeps_a_dingtalk_robot_within_its_quota_and_prefers_critical_alerts() {
    for members in [1, 3] {
        let robot = "dingtalk_configs: [{webhook_url: 'http://dingtalk/'}]";
        let mut test = Test::new(members, &config("", "").replace(PAGER, robot), &[]);
        (0..members as usize).for_each(|it| test.post_groups(it, "W", 70, "warning"));
        test.until(10.0);
        (0..members as usize).for_each(|it| test.post_groups(it, "C", 1, "critical"));
        test.until(280.0);
        let texts = test.texts("dingtalk", 0.0);
        assert_eq!(texts.len(), 71);
        assert!(texts[20].contains("CRITICAL"), "{}", texts[20]);
        let received = test.fleet.world.receivers().received("dingtalk");
        assert!(received.windows(21).all(|it| it[20].at.since(it[0].at).as_secs() >= 60));
    }
}
