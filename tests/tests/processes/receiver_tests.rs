//! Receiver tests on both servers, as requested by `campanactl receiver test`.

use std::{fs, path::Path};

use campana_tests::{
    drivers::{Ctl, Launcher, Output, ctl},
    scenario::Behaviour,
    sink::Sink,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    receivers_are_tested,
    every_receiver_is_reported_however_many_are_down,
    the_health_of_a_receiver_includes_the_person_on_call,
}

#[test]
fn receivers_of_a_file_are_tested_without_a_server() {
    let directory = campana_tests::tempdir();
    let config = directory.path().join("c.yml");
    let (hook, pager) = (Sink::open().expect("a port"), Sink::open().expect("a port"));
    pager.behave(Behaviour::Responds(403));
    let (to_hook, to_pager) = (hook.url(), pager.url());
    let text = format!(
        "route: {{receiver: team}}\nreceivers:\n- name: team\n  webhook_configs: [{{url: \
         '{to_hook}'}}]\n- name: pager\n  webhook_configs: [{{url: '{to_pager}'}}]\n"
    );
    fs::write(&config, text).expect("the directory is writable");
    let file = format!("--config.file={}", config.display());
    let Output { code, out, err } = ctl(&directory, &["receiver", "test", "--all", &file]);
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!((code, lines.len()), (1, 3), "{out}{err}");
    assert!(
        lines[0].starts_with("pager  webhook[0]  firing    FAILED: unexpected status"),
        "{out}"
    );
    assert!(lines[1].starts_with("team   webhook[0]  firing    delivered in "), "{out}");
    assert_eq!(hook.count(), 2);
    let Output { code, err, .. } = ctl(&directory, &["receiver", "test", &file, "nobody"]);
    assert!(code == 1 && err.contains("defined receivers: team, pager"), "{err}");
}

#[test]
fn a_failing_template_fails_the_test() {
    let directory = campana_tests::tempdir();
    let (config, chat) = (directory.path().join("c.yml"), Sink::open().expect("a port"));
    let discord = json!({"webhook_url": chat.url(), "message": "{{ template \"gone\" . }}"});
    let receivers = json!([{"name": "team", "discord_configs": [discord]}]);
    let text = json!({"route": {"receiver": "team"}, "receivers": receivers}).to_string();
    fs::write(&config, text).expect("the directory is writable");
    let file = format!("--config.file={}", config.display());
    let Output { code, out, err } = ctl(&directory, &["receiver", "test", "team", &file]);
    assert_eq!(code, 1, "{out}{err}");
    assert!(out.contains("FAILED: only the fallback message was sent: message: "), "{out}");
    assert_eq!(chat.count(), 2, "the resolved notification follows");

    let Output { code, out, err } = ctl(&directory, &["receiver", "test", "--all", "team", &file]);
    assert!(code == 1 && out.is_empty() && err.contains("takes no receiver"), "{out}{err}");
}

fn receivers_are_tested(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (good, bad) = (Sink::open().expect("a port"), Sink::open().expect("a port"));
    bad.behave(Behaviour::Responds(404));
    let (to_good, to_bad) = (good.url(), bad.url());
    let text = format!(
        "route: {{receiver: team}}\nreceivers:\n- name: team\n  webhook_configs: [{{url: \
         '{to_good}'}}, {{url: '{to_bad}'}}]\n- {{name: nobody}}\n"
    );
    let program = Launcher::new(executable, &directory).config(&text).start();
    let client = Ctl::new(&directory).server(&program.url()).flag("--no-version-check");
    let test = |words: &[&str]| client.run(&[&["receiver", "test"], words].concat());
    let Output { code, out, err } = test(&["team", "severity=page"]);
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!((code, lines.len()), (1, 3), "{out}{err}");
    assert!(lines[0].starts_with("team  webhook[0]  firing    delivered in "), "{out}");
    assert!(lines[0].ends_with(" ms: 200") && lines[1].contains("resolved  delivered"), "{out}");
    let failed = "team  webhook[1]  firing    FAILED: unexpected status code 404";
    assert!(lines[2].starts_with(failed), "{out}");
    assert_eq!(err, "campanactl: error: 1 integration failed the test\n");
    let bodies: Vec<Value> = good
        .received()
        .iter()
        .map(|request| serde_json::from_slice(&request.body).expect("JSON"))
        .collect();
    let notified: Vec<_> =
        bodies.iter().map(|it| (&it["status"], &it["alerts"][0]["labels"])).collect();
    let labels = json!({"alertname": "CampanaTest", "severity": "page", "test": "true"});
    assert_eq!(notified, [(&json!("firing"), &labels), (&json!("resolved"), &labels)]);
    let server = format!("--alertmanager.url={}", program.url());
    let Output { code, out: shown, err } =
        ctl(&directory, &["receiver", "show", "--no-version-check", &server]);
    let lines: Vec<&str> = shown.lines().collect();
    assert_eq!((code, lines.len()), (0, 2), "{shown}{err}");
    assert!(
        lines[0].starts_with("team  webhook[0]  works    2 delivered in 24h, last "),
        "{shown}"
    );
    let Output { code, out, .. } = test(&["--all", "-o", "json"]);
    let all: Value = serde_json::from_str(&out).expect("JSON");
    assert_eq!((code, &all["nobody"]), (1, &json!([])));
    assert_eq!(all["team"][0]["firing"]["delivered"], true, "{out}");
    let Output { code, err, .. } = test(&["tema"]);
    assert!(code == 1 && err.contains("available receivers: 'team', 'nobody'"), "{err}");
}

fn the_health_of_a_receiver_includes_the_person_on_call(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (good, phone) = (Sink::open().expect("a port"), Sink::open().expect("a port"));
    let webhook = |name: &str, url| json!({"name": name, "webhook_configs": [{"url": url}]});
    let main = json!({"route": {"receiver": "duty"}, "receivers": [webhook("duty", good.url())]});
    let rotation = json!({"from": "2024-01-01T09:00", "every": "1w", "people": ["ann"]});
    let extensions = json!({
        "people": [{"name": "ann", "via": {"push": "phone"}}],
        "schedules": [{"name": "db", "location": "UTC", "fallback": "all", "rotations": [rotation]}],
        "receivers": [
            webhook("phone", phone.url()),
            webhook("all", good.url()),
            {"name": "duty", "on_call": {"schedule": "db", "via": "push"}},
        ],
    });
    fs::write(directory.path().join("more.yml"), extensions.to_string()).expect("it is writable");
    let launcher = Launcher::new(executable, &directory).config(&main.to_string());
    let program = launcher.flags(["--config.extensions-file=more.yml"]).start();
    let client = Ctl::new(&directory).server(&program.url()).flag("--no-version-check");
    for (status, fails) in [(403, true), (200, false)] {
        phone.behave(Behaviour::Responds(status));
        assert_eq!(client.run(&["receiver", "test", "duty"]).code, i32::from(fails));
        let Output { out, .. } = client.run(&["receiver", "show", "duty"]);
        let line = out.lines().find(|line| line.starts_with("phone")).expect("ann's channel");
        assert_eq!(line.contains("a test FAILED"), fails, "{out}");
        let page = program.request("GET", "/status", b"").expect("a response").text();
        assert_eq!(page.contains("<h1>Receiver phone failed a test</h1>"), fails, "{page}");
    }
}

fn every_receiver_is_reported_however_many_are_down(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (good, bad) = (Sink::open().expect("a port"), Sink::open().expect("a port"));
    bad.behave(Behaviour::Responds(503));
    let webhook = |name: &str, url| json!({"name": name, "webhook_configs": [{"url": url}]});
    // More receivers than are tested concurrently, and each takes ten seconds.
    let mut receivers: Vec<Value> =
        (0..3).map(|n| webhook(&format!("down{n}"), bad.url())).collect();
    receivers.push(webhook("pager", good.url()));
    let text = json!({"route": {"receiver": "pager"}, "receivers": receivers}).to_string();
    let program = Launcher::new(executable, &directory).config(&text).start();
    let server = format!("--alertmanager.url={}", program.url());
    for (timeout, cause, error) in [
        ("--timeout=18s", "503", "3 integrations failed the test"),
        ("--timeout=5s", "no result", "3 receivers could not be tested"),
    ] {
        let Output { code, out, err } =
            ctl(&directory, &["receiver", "test", "--all", &server, timeout]);
        let failed = out.lines().filter(|line| line.starts_with("down") && line.contains(cause));
        assert_eq!((code, failed.count()), (1, 3), "{out}{err}");
        assert_eq!(out.matches("delivered in").count(), 2, "{out}");
        assert!(err.contains(error), "{err}");
    }
}
