//! The extensions file on a real server, and in the commands of `campanactl`.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{drivers::ctl, host::Host};
use serde_json::{Value, json};

campana_tests::on_both! {
    both_files_are_reloaded_together_or_not_at_all,
}

const MAIN: &str = "
route: {receiver: chat, group_wait: 10s}
receivers: [{name: chat, log_configs: [{}]}]
";

const EXTENSIONS: &str = "
receivers: [{name: phone, log_configs: [{}]}]
escalations: [{receiver: chat, steps: [{after: 12m, receiver: phone}]}]
";

const KEPT: &str = "the server's extensions are kept";

/// Runs `campanactl` in a directory. Returns whether it succeeded, and all of its output.
fn run_line(directory: &Path, line: &str) -> (bool, String) {
    let output = ctl(directory, &line.split(' ').collect::<Vec<_>>());
    (output.code == 0, output.text())
}

fn files() -> tempfile::TempDir {
    let directory = campana_tests::tempdir();
    let bad = EXTENSIONS.replace("receiver: phone", "receiver: phon");
    for (name, text) in
        [("main.yml", MAIN), ("more.yml", EXTENSIONS), ("bad.yml", &bad), ("empty.yml", "{}")]
    {
        fs::write(directory.path().join(name), text).expect("the directory is writable");
    }
    directory
}

/// Runs a what-if job on the server, and returns its result.
fn what_if(host: &Host, body: &Value) -> String {
    let request = |method, path: &str, body: &[u8]| -> Value {
        let response = host.program().request(method, path, body).expect("a response");
        serde_json::from_slice(&response.body).expect("JSON")
    };
    let until = Instant::now() + Duration::from_secs(60);
    let mut job = request("POST", "/api/v2/what-if", body.to_string().as_bytes());
    while job["state"] != "done" {
        assert!(Instant::now() < until && job["state"] != "failed", "{job}");
        thread::sleep(Duration::from_millis(50));
        job = match job["id"].as_str() {
            Some(id) => request("GET", &format!("/api/v2/what-if/{id}"), b""),
            // The first history file is not written yet.
            None => request("POST", "/api/v2/what-if", body.to_string().as_bytes()),
        };
    }
    job["answer"].to_string()
}

fn both_files_are_reloaded_together_or_not_at_all(executable: &Path) {
    let directory = files();
    let (home, path) = (directory.path(), directory.path().join("more.yml"));
    let flags = [format!("--config.extensions-file={}", path.display())];
    let mut host = Host::start(executable, MAIN, &flags).expect("it starts");
    let request = |host: &Host, method, path| {
        let response = host.program().request(method, path, b"").expect("a response");
        (response.status, response.text())
    };
    let active = |host: &Host| {
        let (_, status) = request(host, "GET", "/api/v2/status");
        serde_json::from_str::<Value>(&status).expect("JSON")["config"].take()
    };
    let has = |config: &Value, key: &str, text| config[key].as_str().expect(key).contains(text);
    let first = active(&host);
    assert!(has(&first, "extensions", "12m") && !has(&first, "original", "phone"), "{first}");
    assert!(request(&host, "GET", "/status").1.contains("aria-label=\"Extensions file\""));

    assert!(what_if(&host, &json!({"config": MAIN})).contains(KEPT));
    assert!(!what_if(&host, &json!({"config": MAIN, "extensions": ""})).contains(KEPT));
    let url = format!("--alertmanager.url=http://{}", host.program().address());
    let (_, out) = run_line(home, &format!("{url} what-if main.yml"));
    assert!(out.contains(KEPT), "{out}");
    let (is_ok, out) =
        run_line(home, &format!("{url} what-if main.yml --config.extensions-file=empty.yml"));
    assert!(is_ok && !out.contains(KEPT), "{out}");
    for (command, expected) in [("timeline a=b", "receiver phone: "), ("config show", "after: 12m")]
    {
        let (_, out) = run_line(home, &format!("{url} {command}"));
        assert!(out.contains(expected), "{out}");
    }

    let (main, more) = (MAIN.replace("10s", "11s"), EXTENSIONS.replace("12m", "13m"));
    for (main, more, error) in [
        (&*main, Some("\nescalations: 1"), "more.yml:2:14: "),
        (&*main, None, "--config.extensions-file="),
        ("route: {receiver: x}", Some(&*more), "config.yml:1:"),
    ] {
        host.write_config(main).expect("the directory is writable");
        more.map_or_else(|| fs::remove_file(&path), |it| fs::write(&path, it)).expect("writable");
        let (status, text) = request(&host, "POST", "/-/reload");
        assert!(status == 500 && text.contains(error), "{status}: {text}");
        assert_eq!(active(&host), first);
    }
    host.reload(&main);
    let last = active(&host);
    assert!(has(&last, "extensions", "13m") && has(&last, "original", "11s"), "{last}");
}

#[test]
fn history_commands_know_the_on_call_features() {
    let directory = files();
    let home = directory.path();
    let sample = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../sim/check/tests/simulator/history/on-call-sample.campana"
    );
    fs::copy(sample, home.join("sample")).expect("the directory is writable");
    let run = |line: &str| {
        run_line(home, &format!("{line} --history=sample --since=2000-01-01T00:00:00Z"))
    };
    let (_, out) = run("history show A");
    for text in [
        "phone webhook[0]: firing A (escalation step)",
        "created: alertname=\"A\" until ",
        "ended: alertname=\"A\", created by <b>on-call: see",
    ] {
        assert!(out.contains(text), "{text}: {out}");
    }
    assert_eq!(run("history export").1.matches("\"kind\":\"acknowledgement\"").count(), 2);

    let (is_ok, test) = run("history test --anonymise");
    assert!(is_ok && test.contains("extensions: |") && test.contains("ack:"), "{test}");
    assert!(!["Not covered", "<b>", "wiki"].iter().any(|it| test.contains(it)), "{test}");
    assert_eq!(test.matches("  receiver: phone\n    firing:").count(), 2, "{test}");
    fs::write(home.join("t.yml"), &test).expect("the directory is writable");
    let (is_ok, out) = run_line(home, "test t.yml");
    assert!(is_ok, "{out}");

    let main = "{route: {receiver: chat}, receivers: [{name: chat, webhook_configs: &a [{url: 'http://a/'}]}, \
                {name: phone, webhook_configs: *a}]}";
    fs::write(home.join("new.yml"), main).expect("the directory is writable");
    fs::write(home.join("new-heartbeat.yml"), "heartbeats: [{name: x, timeout: 1m}]")
        .expect("writable");
    let (is_ok, out) = run("what-if new.yml --fail-if=dropped --allow-partial-history");
    assert!(is_ok && out.contains(KEPT), "{out}");
    let (is_ok, out) = run("what-if new.yml --fail-if=dropped --config.extensions-file=empty.yml");
    assert!(!is_ok && out.contains("phone would lose alerts"), "{out}");
    let (is_ok, out) =
        run("what-if new.yml --fail-if=more>99% --config.extensions-file=new-heartbeat.yml");
    assert!(!is_ok && out.contains("cannot be checked: heartbeat x: it is new"), "{out}");
}

#[test]
fn commands_that_take_a_configuration_take_the_extensions() {
    let directory = files();
    for (line, expected) in [
        ("check-config main.yml", " - 2 receivers\n - 0 templates\n - extensions file 'more.yml'"),
        ("config routes show --config.file=main.yml", "receiver: chat"),
        ("config routes test a=b --config.file=main.yml", "chat"),
        ("timeline a=b --config.file=main.yml", "+12m10s"),
        ("receiver test phone --config.file=main.yml", "log[0]"),
    ] {
        let run =
            |file| run_line(directory.path(), &format!("{line} --config.extensions-file={file}"));
        let (is_ok, out) = run("more.yml");
        assert!(is_ok && out.contains(expected), "{line}: {out}");
        for (file, error) in [("bad.yml", "bad.yml:3:"), ("none.yml", "'none.yml' does not exist")]
        {
            let (is_ok, out) = run(file);
            assert!(!is_ok && out.contains(error), "{line}: {out}");
        }
    }
}
