//! The start, a reload, its dry run and `check-config` agree about files and environment variables.

use std::{fs, path::Path, thread, time::Duration};

use campana_tests::{
    drivers::{Ctl, Launcher, Output, Program, ctl, tool},
    sink::Sink,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    unusable_files_are_reported_everywhere,
    variables_reach_the_receiver_and_nothing_else,
}

fn config(list: &str, integrations: &Value) -> String {
    let route = json!({"receiver": "r", "group_wait": "0s"});
    json!({"route": route, "receivers": [{"name": "r", list: integrations}]}).to_string()
}

fn request(server: &Program, method: &str, path: &str) -> (u16, String) {
    let response = server.request(method, path, b"").expect("a response");
    (response.status, response.text())
}

fn unusable_files_are_reported_everywhere(executable: &Path) {
    let directory = campana_tests::tempdir();
    let write = |name, text: &str| fs::write(directory.path().join(name), text).expect("writable");
    let with = |http| {
        config("webhook_configs", &json!([{"url": "http://127.0.0.1:1/", "http_config": http}]))
    };
    write("empty", "\n");
    write("token", "t");
    let launcher = Launcher::new(executable, &directory);
    let server = launcher.config(&with(json!({"bearer_token_file": "none"}))).start();
    assert!(server.wait_log("could not read a secret", Duration::from_secs(20)));
    for (http, is_refused, part) in [
        (json!({"bearer_token_file": "none"}), false, "bearer_token_file: could not read"),
        (json!({"basic_auth": {"password_file": "empty"}}), false, "empty is empty"),
        (json!({"tls_config": {"ca_file": "none.pem"}}), true, "none.pem"),
        (json!({"tls_config": {"ca_file": "token"}}), true, "tls_config"),
    ] {
        let is_invalid = http["tls_config"]["ca_file"] == "token";
        write("config.yml", &with(http));
        for path in ["/-/reload?dry_run=true", "/-/reload"] {
            let (status, text) = request(&server, "POST", path);
            assert!((status != 200) == is_refused && text.contains(part), "{path}: {text}");
        }
        for (flag, code) in [("--strict", is_refused), ("--no-strict", is_invalid)] {
            let output = ctl(&directory, &["check-config", flag, "config.yml"]);
            assert!(output.code == i32::from(code) && output.text().contains(part), "{output:?}");
        }
    }
    assert!(request(&server, "GET", "/api/v2/status").1.contains("password_file"));
    write("config.yml", &with(json!({"bearer_token_file": "token"})));
    assert_eq!(request(&server, "POST", "/-/reload"), (200, String::new()));
    for flag in ["--web.config.file=token", "--cluster.tls-config=token"] {
        let output = ctl(&directory, &["check-config", "--strict", flag, "config.yml"]);
        assert!(output.code == 1 && output.out.contains("settings: token:1:"), "{output:?}");
    }
}

fn variables_reach_the_receiver_and_nothing_else(executable: &Path) {
    let directory = campana_tests::tempdir();
    let sink = Sink::open().expect("a port");
    let text = "
route: {receiver: r, group_wait: 0s}
receivers:
- name: r
  pagerduty_configs: [{url: '${env:URL}', routing_key: k}]
  email_configs: [{to: a@b, from: a@b, smarthost: '${env:RELAY}'}]";
    let (url, relay) = (sink.url() + "/hunter2", "127.0.0.1:hunter2");
    let launcher =
        Launcher::new(executable, &directory).config(text).flags(["--config.expand-env"]);
    let mut server = launcher.env("URL", &url).env("RELAY", relay).start();
    assert_eq!(request(&server, "POST", "/-/reload").0, 200);
    let path = directory.path().join("config.yml");
    fs::write(&path, text.replace("URL", "UNSET")).expect("writable");
    let (status, error) = request(&server, "POST", "/-/reload");
    assert!(status == 500 && error.contains("config.yml:5:") && error.contains("UNSET"), "{error}");
    fs::write(&path, text).expect("writable");

    server.request("POST", "/api/v2/alerts", br#"[{"labels": {"a": "b"}}]"#).expect("a response");
    assert!(server.wait_log("<redacted>", Duration::from_secs(20)), "{:#?}", server.log());
    let mut shown = request(&server, "GET", "/api/v2/status").1;
    assert!(shown.contains("smarthost: ${env:RELAY}"), "{shown}");
    shown += &request(&server, "GET", "/status").1;
    assert!((0..400).any(|_| {
        thread::sleep(Duration::from_millis(50));
        sink.count() == 1
    }));
    assert_eq!(server.stop(), Ok(0));
    assert!(sink.received()[0].line.ends_with("/hunter2"));
    shown += &server.log().concat();
    for line in [
        "history export --history=data",
        "what-if config.yml --history=data",
        "config routes show --config.file=config.yml",
    ] {
        shown += &ctl(&directory, &line.split(' ').collect::<Vec<_>>()).success();
    }
    assert!(!shown.contains("hunter2"), "{shown}");

    let args = ["check-config", "--strict", "--config.expand-env", "config.yml"];
    assert_eq!(ctl(&directory, &args).code, 1);
    Output::of(Ctl::new(&directory).command(&args).env("URL", url).env("RELAY", relay)).success();
}

#[test]
#[ignore = "needs amtool"]
fn the_rollback_check_agrees_with_amtool() {
    let directory = campana_tests::tempdir();
    let write = |name, text: &str| fs::write(directory.path().join(name), text).expect("writable");
    let compare = |path: &str, what: &str| {
        let theirs = Ctl::of(&tool("amtool"), &directory).run(&["check-config", path]);
        let ours = ctl(&directory, &["check-config", "--alertmanager", path]);
        assert_eq!(ours.code == 0, theirs.code == 0, "{what}: {ours:?} {theirs:?}");
    };
    write("c.yml", "{route: {receiver: r}, receivers: [{name: r}], templates: [t]}");
    let manual = include_str!("../../../docs/TEMPLATES.md").split("\n## ");
    let rows = manual.filter(|it| it.starts_with("Functions")).flat_map(str::lines);
    let code =
        rows.filter(|it| it.starts_with('|')).flat_map(|it| it.split('`').skip(1).step_by(2));
    let names: Vec<_> = code.filter_map(|it| it.split(' ').next()).collect();
    assert!(names.len() > 25, "{names:?}");
    for name in names {
        write("t", &format!("{{{{ {name} }}}}"));
        compare("c.yml", name);
    }
    let good = concat!(env!("CARGO_MANIFEST_DIR"), "/../core/testdata/config/good");
    for entry in fs::read_dir(good).expect("a directory") {
        let path = entry.expect("readable").path().display().to_string();
        if Path::new(&path).extension().is_some_and(|it| it == "yml") {
            compare(&path, &path);
        }
    }
}

#[test]
fn a_stricter_check_has_one_verdict() {
    let directory = campana_tests::tempdir();
    let ntfy = json!([{"topic": "t", "http_config": {"tls_config": {"ca_file": "none.pem"}}}]);
    fs::write(directory.path().join("c.yml"), config("ntfy_configs", &ntfy)).expect("writable");
    assert!(ctl(&directory, &["check-config", "c.yml"]).success().contains("  SUCCESS\nFound:"));
    for flag in ["--alertmanager", "--strict"] {
        let Output { code, out, .. } = ctl(&directory, &["check-config", flag, "c.yml"]);
        assert!(out.starts_with("Checking 'c.yml'  FAILED: ") && !out.contains("SUCCESS"), "{out}");
        assert_eq!(code, 1);
    }
}
