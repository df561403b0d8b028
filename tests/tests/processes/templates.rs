//! Failing templates on both servers: the notification is still sent, and templates that always
//! fail are reported at the reload and in the metrics.

use std::{
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Output, Program, ctl, tool},
    sink::Sink,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    a_notification_is_sent_although_its_templates_fail,
    the_fallback_message_is_used_only_for_alerts_that_fail,
    the_silence_link_of_a_resolved_notification_fills_the_form,
}

/// The timeout for steps that should be quick.
const WAIT_MAX: Duration = Duration::from_secs(20);

const ROUTE: &str =
    "route: {receiver: team, group_by: [alertname], group_wait: 0s, group_interval: 1h}\n";

fn wait(mut is_done: impl FnMut() -> bool) -> bool {
    let end = Instant::now() + WAIT_MAX;
    while Instant::now() < end {
        if is_done() {
            return true;
        }
        thread::sleep(Duration::from_millis(20));
    }
    false
}

fn post(program: &Program, name: &str, summary: &str) {
    let alert =
        json!([{"labels": {"alertname": name}, "annotations": {"summary": summary, "n": summary}}]);
    let response = program.request("POST", "/api/v2/alerts", alert.to_string().as_bytes());
    assert_eq!(response.expect("a response").status, 200);
}

fn metric(program: &Program, name: &str) -> f64 {
    let page = program.request("GET", "/metrics", b"").expect("a response").text();
    let line = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    line.unwrap_or_else(|| panic!("no {name} in\n{page}")).parse().expect("a number")
}

/// Waits for a post to `path` and returns its body.
#[track_caller]
fn received_body(program: &Program, sink: &Sink, path: &str) -> Value {
    let find = || sink.received().into_iter().find(|got| got.line.contains(path));
    assert!(wait(|| find().is_some()), "nothing at {path}:\n{}", program.log().join("\n"));
    serde_json::from_slice(&find().expect("it was there").body).expect("JSON")
}

fn a_notification_is_sent_although_its_templates_fail(executable: &Path) {
    let sink = Sink::open().expect("a port");
    let url = sink.url();
    let directory = campana_tests::tempdir();
    let file = directory.path().join("config.yml");
    let write = |text: &str| fs::write(&file, text).expect("the directory is writable");
    write(&format!("{ROUTE}receivers: [{{name: team}}]\n"));
    let program = Launcher::new(executable, &directory).start();
    assert_eq!(metric(&program, "campana_config_broken_templates"), 0.0);

    write(&format!(
        "{ROUTE}receivers:\n\
         - name: team\n\
         \x20 discord_configs:\n\
         \x20 - webhook_url: {url}/discord\n\
         \x20   title: '{{{{ template \"team.title\" . }}}}'\n\
         \x20 pagerduty_configs:\n\
         \x20 - {{url: '{url}/pagerduty', routing_key: k, description: '{{{{ .Sumary }}}}'}}\n\
         \x20 mattermost_configs:\n\
         \x20 - {{webhook_url: '{url}/mattermost', channel: '{{{{ template \"team.room\" . }}}}'}}\n"
    ));
    let dry = program.request("POST", "/-/reload?dry_run=true", b"").expect("a response");
    assert!(dry.status == 200 && dry.text().contains("team.title"), "{dry:?}");
    let response = program.request("POST", "/-/reload", b"").expect("a response");
    assert_eq!(response.status, 200);
    let name = file.to_str().expect("a plain path");
    for (place, why, end) in [
        ("6:12: receivers[0].discord_configs[0].title", "team.title", "fallback message is sent"),
        ("8:", "field Sumary in type template.Data", "fallback message is sent"),
        ("10:", "team.room", "no notification can be sent"),
    ] {
        let text = response.text();
        let is_it = |line: &&str| line.starts_with(&format!("{name}:{place}"));
        let line = text.lines().find(is_it).unwrap_or_else(|| panic!("no {place} in {text}"));
        let says = [why, end, "receiver \"team\""].iter().all(|part| line.contains(part));
        assert!(says, "{line}");
        assert!(program.wait_log(why, WAIT_MAX), "{why}: {}", program.log().join("\n"));
    }
    assert_eq!(metric(&program, "campana_config_broken_templates"), 3.0);

    post(&program, "Down", "It is down.");
    let link = "/#/alerts?receiver=team";
    let title = received_body(&program, &sink, "/discord")["embeds"][0]["title"].clone();
    let title = title.as_str().expect("a title");
    assert!(title.starts_with("[FIRING:1] Down: It is down. http://"), "{title}");
    assert!(
        title.contains(link) && title.contains("template \"team.title\" not defined"),
        "{title}"
    );
    let event = received_body(&program, &sink, "/pagerduty");
    let summary = event["payload"]["summary"].as_str().expect("a summary");
    assert!(summary.starts_with("[FIRING:1] Down: It is down. http://"), "{summary}");
    assert!(summary.contains("can't evaluate field Sumary"), "{summary}");

    // A destination that fails to render has no fallback.
    let failed =
        "alertmanager_notifications_failed_total{integration=\"mattermost\",reason=\"other\"}";
    assert!(wait(|| metric(&program, failed) == 1.0), "{}", program.log().join("\n"));
    assert!(!sink.received().iter().any(|got| got.line.contains("/mattermost")));
    let replaced = |name: &str| {
        let family = "campana_notification_requests_with_broken_templates_total";
        metric(&program, &format!("{family}{{integration=\"{name}\"}}"))
    };
    let counts = ["discord", "pagerduty", "mattermost"].map(replaced);
    assert_eq!(counts, [1.0, 1.0, 0.0]);
    let lines = program.wait_lines(&["Template rendering failed", "title: "]);
    assert_eq!(lines.len(), 1, "{}", program.log().join("\n"));
}

fn the_fallback_message_is_used_only_for_alerts_that_fail(executable: &Path) {
    let sink = Sink::open().expect("a port");
    let directory = campana_tests::tempdir();
    let file = directory.path().join("config.yml");
    let text = format!(
        "{ROUTE}receivers:\n- name: team\n  discord_configs:\n  - webhook_url: {}\n    \
         message: '{{{{ slice .CommonAnnotations.n 0 5 }}}}'\n",
        sink.url()
    );
    fs::write(&file, text).expect("the directory is writable");
    let program = Launcher::new(executable, &directory).start();
    post(&program, "Long", "123456789");
    post(&program, "Short", "123");
    assert!(wait(|| sink.count() == 2), "{}", program.log().join("\n"));
    let mut texts: Vec<String> = sink
        .received()
        .iter()
        .map(|got| serde_json::from_slice::<Value>(&got.body).expect("JSON"))
        .map(|body| body["embeds"][0]["description"].as_str().expect("a string").to_owned())
        .collect();
    texts.sort();
    assert_eq!(texts[0], "12345");
    assert!(
        texts[1].starts_with("[FIRING:1] Short\n\n- firing: Short: 123\n\nhttp://"),
        "{texts:?}"
    );
    assert!(texts[1].contains("(the template of message failed: "), "{texts:?}");
    assert_eq!(metric(&program, "campana_config_broken_templates"), 0.0);
}

fn the_silence_link_of_a_resolved_notification_fills_the_form(executable: &Path) {
    let directory = campana_tests::tempdir();
    let labels = json!({"alertname": "Disk", "mount": "/a, b}"});
    let data =
        json!({"commonLabels": labels, "alerts": [{"status": "resolved", "labels": labels}]});
    fs::write(directory.path().join("data.json"), data.to_string()).expect("a file");
    let link = render(directory.path(), ".SilenceURL", &["--template.data=data.json"]).success();
    let config = format!("{ROUTE}receivers: [{{name: team}}]");
    let program = Launcher::new(executable, &directory).config(&config).start();
    let page = program.request("GET", link.trim(), b"").expect("a response");
    let page = String::from_utf8_lossy(&page.body);
    for value in ["alertname", "Disk", "mount", "/a, b}"] {
        assert!(page.contains(&format!("value=\"{value}\"")), "{value}: {page}");
    }
}

fn render(directory: &Path, action: &str, flags: &[&str]) -> Output {
    let text = format!("--template.text={{{{ {action} }}}}");
    ctl(directory, &[&["template", "render", "--template.glob=*.tmpl", &text], flags].concat())
}

#[test]
fn the_additional_functions_compute_these_values() {
    let directory = campana_tests::tempdir();
    for (action, expected) in [
        (r#"add 1 "2" 3000000"#, "3000003"),
        ("add 1 0.5", "1.5"),
        ("add 9223372036854775807 1", "9.223372036854776e+18"),
        ("2 | sub 5", "3"),
        ("div 7 2", "3"),
        ("div 7 2.0", "3.5"),
        (r#"div "1" "8" | humanizePercentage"#, "12.5%"),
        (r#"index ("db:9100" | split ":") 0"#, "db"),
        (r#""盘a" | split "" | join "-""#, "盘-a"),
        (r#""b,a,,b" | split "," | uniq | join "-""#, "b-a-"),
        (r#"list 1 "1" 1 | uniq | toJson"#, r#"[1,"1"]"#),
        (r#"list "b" 9 10 | sortAlpha"#, "[10 9 b]"),
        (r#".CommonLabels.none | default "x""#, "x"),
        (r#"(dict).none | default "x""#, "x"),
        (r#""0" | default "x""#, "0"),
        (r#""磁盘已满" | trunc (add 1 1)"#, "磁盘"),
        (r#""磁盘已满" | trunc -1"#, "满"),
        (r#""ab" | trunc -5"#, "ab"),
        (r#"list ("abc" | hasPrefix "ab") ("abc" | hasPrefix "b")"#, "[true false]"),
        (r#"list ("abc" | contains "b") ("b" | contains "abc")"#, "[true false]"),
        ("list (humanize 1234567) (humanize -0.012) (humanize1024 1536)", "[1.235M -12m 1.5ki]"),
        ("humanizeTimestamp 86400.25", "1970-01-02 00:00:00.25 +0000 UTC"),
    ] {
        assert_eq!(render(directory.path(), action, &[]).success(), expected, "{action}");
    }
    for (action, error) in [
        ("div 1 0", "division by zero"),
        (r#"add 1 "x""#, "invalid syntax"),
        ("uniq 1", "expected a list, got int"),
        ("humanizeTimestamp 1e12", "out of range"),
    ] {
        assert!(render(directory.path(), action, &[]).failure().contains(error), "{action}");
    }
}

#[test]
#[ignore = "needs promtool"]
fn the_humanize_functions_agree_with_prometheus() {
    let directory = campana_tests::tempdir();
    let (mut templates, mut rendered) = (json!({}), json!({}));
    for (kind, exponent_max) in
        [("", 30), ("1024", 30), ("Percentage", 30), ("Duration", 15), ("Timestamp", 8)]
    {
        let mut values = String::from(r#"0 1 1023 1024 1435065584.128 "-0" "NaN" "+Inf" "-Inf""#);
        for exponent in -30..=exponent_max {
            values += &format!(r#" 1e{exponent} -1.23456e{exponent} "9.9996e{exponent}""#);
        }
        let name = format!("humanize{kind}");
        let calls: Vec<_> = values.split(' ').map(|it| format!("{name} {it}")).collect();
        let action = calls.join(" }}|{{ ");
        templates[&name] = format!("{{{{ {action} }}}}").into();
        rendered[&name] = render(directory.path(), &action, &[]).success().into();
    }
    let rule = json!({"alert": "A", "expr": "vector(1)", "annotations": templates});
    let alerts = json!([{"exp_annotations": rendered}]);
    let check = json!({"eval_time": "0m", "alertname": "A", "exp_alerts": alerts});
    for (name, content) in [
        ("rules.yml", json!({"groups": [{"name": "g", "rules": [rule]}]})),
        ("test.yml", json!({"rule_files": ["rules.yml"], "tests": [{"alert_rule_test": [check]}]})),
    ] {
        fs::write(directory.path().join(name), content.to_string()).expect("a file");
    }
    let mut promtool = Command::new(tool("promtool"));
    Output::of(promtool.current_dir(&directory).args(["test", "rules", "test.yml"])).success();
}
