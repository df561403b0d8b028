//! The recipes of `docs/SENDERS.md` for other programs, replayed as those programs send them.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Output, Program, built_program},
    mock,
};
use campana_yaml::Node;

/// Returns the code block in a language that contains `text`.
fn block(language: &str, text: &str) -> String {
    let page = super::pages().into_iter().find(|it| it.name == "SENDERS.md");
    let page = page.expect("the page exists");
    page.blocks(&[language]).into_iter().find(|it| it.contains(text)).expect(text).to_owned()
}

fn start(directory: &Path, extensions: &str) -> Program {
    fs::write(directory.join("e.yml"), extensions).expect("the directory is writable");
    let launcher = Launcher::new(&built_program("campana"), directory);
    launcher.flags(["--config.extensions-file=e.yml"]).start()
}

/// Returns the values that some labels have in each firing alert, joined by spaces.
fn firing(server: &Program, labels: &[&str]) -> BTreeSet<String> {
    let response = server.request("GET", "/api/v2/alerts", b"").expect("a response");
    let alerts: Vec<serde_json::Value> = serde_json::from_slice(&response.body).expect("a list");
    let values = |alert: &serde_json::Value| {
        Vec::from_iter(labels.iter().filter_map(|it| alert["labels"][*it].as_str())).join(" ")
    };
    alerts.iter().map(values).collect()
}

/// Follows keys through YAML maps, and through the first item of each list.
fn find<'a>(node: &'a Node, keys: &[&str]) -> Option<&'a Node> {
    keys.iter().try_fold(node, |node, name| {
        let map =
            if let campana_yaml::Value::List(items) = &node.value { items.first()? } else { node };
        map.entries().iter().find(|(key, _)| key.text() == Some(*name)).map(|(_, value)| value)
    })
}

fn text<'a>(node: &'a Node, keys: &[&str]) -> Option<&'a str> {
    find(node, keys)?.text()
}

#[test]
fn each_endpoint_of_gatus_has_its_own_alert() {
    let directory = campana_tests::tempdir();
    let server = start(directory.path(), &block("yaml", "name: gatus"));
    let gatus = campana_yaml::load(&block("yaml", "alerting:")).expect("YAML").expect("a document");
    let provider = find(&gatus, &["alerting", "custom"]).expect("a provider");
    assert_eq!(text(provider, &["default-alert", "send-on-resolved"]), Some("true"));
    let campana_yaml::Value::List(endpoints) =
        &find(&gatus, &["endpoints"]).expect("endpoints").value
    else {
        panic!("the endpoints are not a list")
    };

    let mut expected = BTreeSet::new();
    for state in ["TRIGGERED", "RESOLVED"] {
        let status = text(provider, &["placeholders", "ALERT_TRIGGERED_OR_RESOLVED", state]);
        for endpoint in endpoints {
            let [group, name] = ["group", "name"].map(|it| text(endpoint, &[it]).unwrap_or(""));
            let url = text(endpoint, &["alerts", "provider-override", "url"]);
            let url = url.or_else(|| text(provider, &["url"])).expect("a URL");
            // Gatus inserts the values without encoding them.
            let path = url
                .replace("http://campana:9093", "")
                .replace("[ALERT_TRIGGERED_OR_RESOLVED]", status.unwrap_or(state))
                .replace("[ENDPOINT_GROUP]", group)
                .replace("[ENDPOINT_NAME]", name);
            let response = server.request("POST", &path, b"").expect("a response");
            assert_eq!(response.status, 200, "{path}: {}", response.text());

            let label = format!("/{group} {name}");
            if !expected.remove(&label) {
                expected.insert(label);
            }
            assert_eq!(firing(&server, &["group", "endpoint"]), expected, "{path}");
        }
    }
}

#[test]
fn the_template_for_slack_shows_the_output_of_a_job() {
    let directory = campana_tests::tempdir();
    let slack = mock::Server::start(mock::Tls::None, |_| mock::response("200 OK", "", "ok"));
    let url = format!("api_url: http://{}/", slack.address());
    let receivers =
        block("yaml", "slack_configs").replace("api_url_file: /etc/campana/slack-url", &url);
    let extensions = directory.path().join("extensions.yml");
    fs::write(&extensions, block("yaml", "include_output")).expect("the directory is writable");
    let server = Launcher::new(&built_program("campana"), &directory)
        .config(&format!("route: {{receiver: jobs, group_wait: 0s}}\n{receivers}"))
        .path("--config.extensions-file", &extensions)
        .start();
    server
        .request("POST", "/api/v2/heartbeats/backup/2", b"``` <!here>\nfull")
        .expect("a response");
    let end = Instant::now() + Duration::from_secs(60);
    while slack.received().is_empty() {
        assert!(Instant::now() < end, "Slack has got nothing");
        thread::sleep(Duration::from_millis(20));
    }
    let body: serde_json::Value = serde_json::from_str(&slack.received()[0].body).expect("JSON");
    let expected = "Heartbeat backup has failed: exit status 2\n```''' &lt;!here&gt;\nfull```\n";
    assert_eq!(body["attachments"][0]["text"], expected);
}

#[test]
fn the_systemd_unit_reports_every_result() {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let token = "0123456789abcdef0123456789abcdef";
    fs::write(home.join("jobs.token"), token).expect("the directory is writable");
    fs::write(home.join("monitors.token"), token.to_uppercase()).expect("it is writable");
    fs::write(home.join("campana.header"), format!("Authorization: Bearer {token}\n"))
        .expect("the directory is writable");
    let access = block("yaml", "access:").replace("  grants:", "  anonymous: [read]\n  grants:");
    let server = start(home, &(access + &block("yaml", "instance: db1")));
    let unit = block("ini", "[Service]").replace("\\\n", " ");
    let line = unit.lines().find_map(|it| it.strip_prefix("ExecStopPost=-")).expect("a command");
    let line = line.replace("/etc/backup/", "").replace("http://campana-1:9093", &server.url());
    assert!(!line.contains("//campana"), "{line}");

    let failures = "exit-code signal core-dump timeout oom-kill watchdog protocol resources";
    let report = |host: &str, result: &str| {
        let line = line.replace("${SERVICE_RESULT}", result).replace("%H", host);
        let words = Vec::from_iter(line.split_whitespace());
        Output::of(Command::new(words[0]).args(&words[1..]).current_dir(home)).success();
    };
    for result in failures.split(' ').flat_map(|it| [it, "success"]) {
        report("db1", result);
        report("db2", "success");
        assert_eq!(firing(&server, &["instance"]).is_empty(), result == "success", "{result}");
    }
}

#[test]
fn each_monitor_and_notice_of_uptime_kuma_has_its_own_alert() {
    let directory = campana_tests::tempdir();
    let server = start(directory.path(), "{}");
    for (id, message) in [("1", "down"), ("2", "down"), ("2", "up"), ("", "a.org"), ("", "b.org")] {
        let (mut body, mut is_shown) = (String::new(), true);
        for part in block("liquid", "labels").split("{% ") {
            let (tag, text) = part.split_once(" %}").unwrap_or(("endif", part));
            is_shown = match tag {
                "if heartbeatJSON" => !id.is_empty(),
                "if heartbeatJSON.status == 1" => message == "up",
                "else" => !is_shown,
                "endif" => true,
                _ => panic!("unknown tag {tag}"),
            };
            body.extend(is_shown.then_some(text));
        }
        let body = body
            .replace("{{ name | json }}", "\"shop\"")
            .replace("{{ monitorJSON.id }}", id)
            .replace("{{ msg | json }}", &format!("{message:?}"))
            .replace("{{ heartbeatJSON.time }}", "2020-01-01 00:00:00.000");
        let response = server.request("POST", "/api/v2/alerts", body.as_bytes());
        assert_eq!(response.expect("a response").status, 200, "{body}");
    }
    let alerts = firing(&server, &["monitor", "monitor_id", "notice"]);
    assert_eq!(Vec::from_iter(alerts), ["a.org", "b.org", "shop 1"]);
}
