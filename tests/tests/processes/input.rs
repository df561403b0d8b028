//! Ordinary input: what Alertmanager accepts is accepted, and a refusal names its cause.

use std::{fs, path::Path, time::Duration};

use campana_tests::{
    drivers::{Ctl, Launcher, Program, ctl, tool},
    http,
};
use serde_json::{Value, json};
use tempfile::TempDir;

campana_tests::on_both! {
    generated_values_that_alertmanager_accepts_are_accepted: "needs Alertmanager",
    refused_alerts_are_logged_once_with_their_reason,
    addresses_that_alertmanager_starts_with_are_accepted,
    a_cluster_error_names_its_flag,
    an_invisible_character_in_a_web_or_gossip_file_is_named,
    text_after_imported_silences_is_ignored_with_a_warning,
    hints_that_amtool_lacks_need_a_terminal,
    muting_a_name_that_looks_like_a_matcher_warns_in_scripts_too,
    own_endpoints_reject_what_they_would_ignore,
}

const CONFIG: &str = "route: {receiver: a}\nreceivers: [{name: a}]\n";
const WAIT_MAX: Duration = Duration::from_secs(20);

fn start(executable: &Path, flags: &[&str]) -> Result<(Program, TempDir), String> {
    let directory = campana_tests::tempdir();
    Ok((Launcher::new(executable, &directory).config(CONFIG).flags(flags).try_start()?, directory))
}

/// Returns every concatenation of one string from each list.
fn product(lists: &[&[&str]]) -> Vec<String> {
    lists.iter().fold(vec![String::new()], |heads, tails| {
        let join =
            |head: &String| tails.iter().map(|tail| format!("{head}{tail}")).collect::<Vec<_>>();
        heads.iter().flat_map(join).collect()
    })
}

/// Returns request bodies with their paths. Each varies one field of a valid alert or silence.
fn generated_requests() -> Vec<(&'static str, Value)> {
    let urls = product(&[
        &["http://", "HTTPS://u:p%40@", "/", ""],
        &["h", "h_x:80", "[::1]:9", "bü.example:"],
        &["", "/a b|c", "/%", "?a=%"],
        &["", "#", "#/90%-full", "#@tenant/x"],
    ]);
    let times = product(&[
        &["2020-01-02"],
        &["T", " "],
        &["03:04:05", "3:04:05", "03:04", "03:04:05.123456", "03:04:05,5"],
        &["", "Z", "+02:00", "-0700"],
    ]);
    let names = product(&[&["a", "a.b", "ü", "1", " "], &["", "_x", "-x"]]);
    let regexes = product(&[&["", "(?i)"], &["a|b", "a{,3}", r"\Qa.b\E", r"[\w-.]+", r"a\/b"]]);
    let with = |base: &Value, field: &str, value: Value| {
        let mut body = base.clone();
        body[field] = value;
        body
    };
    let alert = json!({"labels": {"a": "b"}});
    let matcher = json!({"name": "a", "value": "b", "isRegex": true});
    let silence = json!({
        "matchers": [matcher], "createdBy": "me", "comment": "",
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2200-01-01T00:00:00Z",
    });
    let (mut alerts, mut silences) = (Vec::new(), Vec::new());
    alerts.extend(urls.iter().map(|url| with(&alert, "generatorURL", json!(url))));
    for time in &times {
        alerts.extend(["startsAt", "endsAt"].map(|field| with(&alert, field, json!(time))));
        silences.push(with(&silence, "startsAt", json!(time)));
    }
    for name in &names {
        let pairs = json!({name: "x", "other": null});
        alerts.extend(["labels", "annotations"].map(|field| with(&alert, field, pairs.clone())));
        silences.push(with(&silence, "matchers", json!([with(&matcher, "name", json!(name))])));
    }
    for regex in &regexes {
        silences.push(with(&silence, "matchers", json!([with(&matcher, "value", json!(regex))])));
    }
    for field in ["id", "annotations", "generatorURL", "status"] {
        alerts.push(with(&alert, field, Value::Null));
        silences.push(with(&silence, field, Value::Null));
    }
    let alerts = alerts.into_iter().map(|alert| ("/api/v2/alerts", json!([alert])));
    alerts.chain(silences.into_iter().map(|silence| ("/api/v2/silences", silence))).collect()
}

fn generated_values_that_alertmanager_accepts_are_accepted(executable: &Path) {
    let alertmanager = tool("alertmanager");
    let theirs = start(&alertmanager, &[]).expect("it starts");
    let ours = start(executable, &["--storage.sync=never"]).expect("it starts");
    let (mut accepted, mut refused) = (0, Vec::new());
    for (path, body) in generated_requests() {
        let post = |program: &Program| {
            program.request("POST", path, body.to_string().as_bytes()).expect("a response")
        };
        if post(&theirs.0).status == 200 {
            accepted += 1;
            let response = post(&ours.0);
            if response.status != 200 {
                refused.push(format!("{body}: {}", response.text()));
            }
        }
    }
    assert!(accepted > 200, "Alertmanager accepted only {accepted}");
    assert!(refused.is_empty(), "{refused:#?}");
}

fn refused_alerts_are_logged_once_with_their_reason(executable: &Path) {
    let (program, _directory) = start(executable, &[]).expect("it starts");
    let reversed = r#"[{"labels":{"a":"b"},"startsAt":"2020-01-02","endsAt":"2020-01-01"}]"#;
    let link = r#"[{"labels":{"a":"b"},"generatorURL":"http://me:hunter2@a b/"}]"#;
    let refusals = [
        ("/api/v2/alerts", "application/json", reversed, "start time must be before end time"),
        ("/api/v2/alerts", "application/json", link, "0.generatorURL in body must be of type uri"),
        ("/api/v2/alerts", "application/json", "[{", "parsing alerts body"),
        ("/api/v2/alerts", "text/plain", "", "unsupported media type"),
        ("/wrong/api/v2/alerts", "application/json", "", "404 page not found"),
    ];
    for (path, media_type, body, reason) in refusals {
        // A request that is refused by its head announces a body and does not send it.
        let request = format!(
            "POST {path} HTTP/1.1\r\nHost: h\r\nUser-Agent: ruler/1\r\nConnection: close\r\n\
             Content-Type: {media_type}\r\n{}Content-Length: {}\r\n\r\n{body}",
            if body.is_empty() { "Expect: 100-continue\r\n" } else { "" },
            body.len().max(1),
        );
        for _ in 0..3 {
            let response = http::raw(program.address(), request.as_bytes()).expect("a response");
            assert!((400..500).contains(&response.status), "{}", response.head);
        }
        assert!(program.wait_log(reason, WAIT_MAX), "{reason}: {:#?}", program.log());
    }
    let mut lines = program.log();
    lines.retain(|line| line.contains("level=WARN source=event.rs:AlertsRefused"));
    assert_eq!(lines.len(), refusals.len(), "{lines:#?}");
    assert!(lines[1].ends_with("user_agent=ruler/1 suppressed=2"), "{lines:#?}");
    assert!(!program.log().concat().contains("hunter2"));
}

fn addresses_that_alertmanager_starts_with_are_accepted(executable: &Path) {
    for flags in [
        &["--web.listen-address=127.0.0.1:"][..],
        &["--web.listen-address=[::ffff:127.0.0.1]:0"],
        &["--cluster.listen-address=[127.0.0.1,::1]:0"],
        &["--cluster.listen-address=127.0.0.1:0", "--cluster.peer=127.0.0.1:"],
        &["--cluster.listen-address=127.0.0.1:0", "--cluster.tcp-timeout=0s"],
        &["--web.external-url=http://:9093"],
        &["--auto-gomemlimit.ratio=0"],
    ] {
        let (program, _directory) = start(executable, flags).expect("it starts");
        let response = program.request("GET", "/-/healthy", b"").expect("a response");
        assert_eq!(response.status, 200, "{flags:?}");
    }
}

fn a_cluster_error_names_its_flag(executable: &Path) {
    let label = "x".repeat(256);
    let flags = [("peer", "127.0.0.1"), ("advertise-address", "127.0.0.1"), ("label", &*label)];
    for (name, value) in flags {
        let flag = format!("--cluster.{name}={value}");
        let result = start(executable, &["--cluster.listen-address=127.0.0.1:0", &flag]);
        let error = result.expect_err("it is refused");
        for (other, _) in flags {
            assert_eq!(error.contains(&format!("--cluster.{other}")), other == name, "{error}");
        }
    }
}

fn an_invisible_character_in_a_web_or_gossip_file_is_named(executable: &Path) {
    let directory = campana_tests::tempdir();
    let file = directory.path().join("tls.yml");
    let client = "tls_client_config: {server_name: a}\n";
    for (flag, rest) in [("--web.config.file", ""), ("--cluster.tls-config", client)] {
        let flag = format!("{flag}={}", file.display());
        for (line, character) in [
            ("\u{a0}\u{a0}cert_file: a.pem", "U+00A0 (no-break space) in column 1"),
            ("  cert_file:\u{a0}a.pem", "U+00A0 (no-break space) in column 13"),
            ("  cert_file\u{200b}: a.pem", "U+200B (zero-width space) in column 12"),
        ] {
            let text = format!("tls_server_config:\n{line}\n  key_file: a.key\n{rest}");
            fs::write(&file, text).expect("a file");
            let result = start(executable, &["--cluster.listen-address=127.0.0.1:0", &flag]);
            let error = result.expect_err("it is refused");
            let hint = format!("line 2 has the invisible character {character}");
            assert!(error.contains(&hint), "{flag}: {error}");
        }
    }
}

fn text_after_imported_silences_is_ignored_with_a_warning(executable: &Path) {
    let (program, directory) = start(executable, &[]).expect("it starts");
    let silences = json!([{
        "matchers": [{"name": "a", "value": "b", "isRegex": false}], "createdBy": "me",
        "comment": "c", "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2200-01-01T00:00:00Z",
    }]);
    let file = directory.path().join("silences.json");
    fs::write(&file, format!("{silences}\npod \"export\" deleted\n")).expect("a file");
    let client = Ctl::new(&directory).server(&program.url());
    let args = ["silence", "import", "silences.json"];
    let output = client.run(&args);
    let warning = "Warning: ignored the text after the silences: expected value at line 2 column 1";
    assert_eq!(output.err, "");
    assert!(client.run_on_terminal(&args).contains(warning));
    let id = output.success();
    let response = program.request("GET", &format!("/api/v2/silence/{}", id.trim_end()), b"");
    assert_eq!(response.expect("a response").status, 200);
}

fn hints_that_amtool_lacks_need_a_terminal(executable: &Path) {
    let (program, directory) = start(executable, &[]).expect("it starts");
    let amtool = directory.path().join("amtool");
    let campanactl = campana_tests::drivers::built_program("campanactl");
    std::os::unix::fs::symlink(&campanactl, &amtool).expect("a link");
    for (name, args, hint) in [
        (&amtool, ["alert", "query", "{alertname=x}"], "as an alert name"),
        (&amtool, ["alert", "add", "a=~("], "as an alert name"),
        (&amtool, ["silence", "query", "a=“b”"], "U+201C"),
        (&campanactl, ["alert", "query", "job:up"], "as an alert name"),
    ] {
        let client = Ctl::of(name, &directory).server(&program.url());
        assert_eq!(client.run(&args).err, "", "{args:?}");
        assert!(client.run_on_terminal(&args).contains(hint), "{args:?}");
    }
}

fn muting_a_name_that_looks_like_a_matcher_warns_in_scripts_too(executable: &Path) {
    let (program, directory) = start(executable, &[]).expect("it starts");
    let campanactl = campana_tests::drivers::built_program("campanactl");
    let client = Ctl::of(&campanactl, &directory).server(&program.url());
    client.run(&["alert", "add", "alertname=job:up"]).success();
    for command in ["ack", "silence"] {
        let output = client.run(&[command, "add", "--author=me", "--comment=why", "job:up"]);
        let warning = r#""job:up" is interpreted as an alert name: alertname="job:up""#;
        assert!(output.err.contains(warning), "{command}: {}", output.err);
        output.success();
    }
}

fn own_endpoints_reject_what_they_would_ignore(executable: &Path) {
    let (program, _directory) = start(executable, &[]).expect("it starts");
    for (request, status, reason) in [
        ("POST /-/reload?dry_run=1", 200, "notificationsCount"),
        ("POST /-/reload?dry_run", 200, "notificationsCount"),
        ("POST /-/reload?dry_run=ture", 422, "must be true or false"),
        ("POST /-/reload?dryRun=true", 422, "valid parameters: dry_run"),
        ("GET /api/v2/acknowledgements?expired=all", 422, "must be true or false"),
        ("GET /api/v2/acknowledgements?expired=0&_=1", 200, "[]"),
        ("GET /api/v2/history?from=1h", 422, "valid parameters: since, until"),
        ("GET /api/v2/history?q=a;b", 422, "as %3B"),
        ("GET /api/v2/history/report?receiver=a", 422, "is unknown"),
        ("GET /api/v2/alerts?from=1h", 200, "[]"),
        ("POST /api/v2/receivers/test?receiver=a&receiver=b", 422, "only once"),
        ("POST /api/v2/silences/import?dry_run=true []", 422, "valid parameters: none"),
        ("POST /api/v2/silences/import [][]", 400, "text follows"),
        (r#"POST /api/v2/silences/import [{"matcherSets":[[],[]]}]"#, 200, "one silence per set"),
        (r#"POST /api/v2/silences/forecast {"matcherSets":[[],[]]}"#, 400, "one silence per set"),
        (r#"POST /api/v2/what-if {"since":"1h"}"#, 400, "valid fields: config, extensions"),
        ("POST /api/v2/acknowledgements {}{}", 400, "text follows"),
    ] {
        let words: Vec<_> = request.split(' ').chain([""]).collect();
        let response =
            program.request(words[0], words[1], words[2].as_bytes()).expect("a response");
        let text = String::from_utf8_lossy(&response.body);
        assert!(response.status == status && text.contains(reason), "{request}: {text}");
    }
}

/// Returns the output of `check-config` for a configuration and its template file, `a.tmpl`.
fn check_config(config: &str, template: &str) -> String {
    let directory = campana_tests::tempdir();
    fs::write(directory.path().join("c.yml"), config).expect("a file");
    fs::write(directory.path().join("a.tmpl"), template).expect("a file");
    ctl(&directory, &["check-config", "c.yml"]).out
}

#[test]
fn a_template_error_names_its_line() {
    let output = check_config(&format!("{CONFIG}templates: [a.tmpl]\n"), "\n\n{{ nothing }}\n");
    assert!(output.contains("FAILED: a.tmpl:3:1: "), "{output}");
}

#[test]
fn an_invisible_character_is_named_if_it_is_the_cause() {
    for (config, line, character) in [
        ("route:\n\u{a0}\u{a0}receiver: a\nreceivers: [{name: a}]\n", 2, "U+00A0 (no-break space)"),
        ("route:\n  receiver:\u{a0}a\nreceivers: [{name: a}]\n", 2, "U+00A0 (no-break space)"),
        ("route: {receiver: a}\nreceivers:\n- name: a\u{200b}\n", 3, "U+200B (zero-width space)"),
    ] {
        let output = check_config(config, "");
        let hint = format!("line {line} has the invisible character {character}");
        assert!(output.contains(&hint), "{output}");
    }
    let output = check_config("route: {receiver: b} # a\u{a0}note\nreceivers: [{name: a}]\n", "");
    assert!(output.contains("undefined receiver") && !output.contains("invisible"), "{output}");
}
