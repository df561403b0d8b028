//! The start, failure and exit status of a job, reported to its heartbeat with curl.

use std::{fs, path::Path};

use crate::heartbeats::{assert_curl_steps, assert_curl_steps_for};

campana_tests::on_both! {
    a_failure_raises_the_alert_until_the_next_beat,
    a_failure_is_found_in_every_kind_of_body,
    the_configured_texts_decide,
    a_switch_without_a_failure_text_still_loads,
    the_texts_are_searched_in_up_to_16_mib,
}

fn a_failure_raises_the_alert_until_the_next_beat(executable: &Path) {
    assert_curl_steps(
        executable,
        &[
            ("job/fail", &["-HReferer: http://other.example/"], "403", "new"),
            ("job/start", &[], "200", "new"),
            ("jobs/start", &[], "404", "new"),
            ("job/done", &[], "400", "missing"),
            ("job", &[], "200", "up"),
            ("job/fail", &[], "200", "missing"),
            ("job/start", &[], "200", "missing"),
            ("job?status=in_progress", &[], "200", "missing"),
            ("job/complete?net=10.0.0.0/8", &[], "200", "up"),
            ("job?host=db1/8", &[], "400", "missing"),
            ("job?net=10.0.0.0%2F8", &[], "200", "up"),
            ("job", &[r#"-d{"files":3}"#], "400", "missing"),
            ("job/0", &["-AMozilla/5.0 PowerShell/7"], "200", "up"),
            ("job/137", &["-doutput"], "200", "missing"),
            ("job", &["--head"], "200", "up"),
            ("job/1", &["--head"], "200", "missing"),
            ("job", &["-HSec-Fetch-Site: none"], "200", "up"),
            ("job?status=down&msg=full", &[], "200", "missing"),
            ("job?status=up&msg=down", &[], "200", "up"),
            ("job?success=false", &[], "200", "missing"),
            ("job?success=1", &[], "200", "up"),
            ("job?exit_code=2", &[], "200", "missing"),
            ("job?status=up&status=up", &[], "200", "up"),
            ("job?status=down&status=up", &[], "200", "missing"),
            ("job", &["-dstatus=up&status=up"], "200", "up"),
            ("job", &["-dstatus=down&status=up"], "200", "missing"),
            ("job/exec-condition", &[], "200", "missing"),
            ("job?status_code=204", &[], "200", "up"),
            ("job/KILL", &[], "200", "missing"),
            ("job/success?rc=1", &[], "200", "up"),
            ("job", &[r#"-Fdata={"heartbeat":{"status":0},"monitor":{}}"#], "200", "missing"),
            ("job", &[r#"-d{"heartbeat":null,"monitor":null}"#], "200", "missing"),
            ("job/", &[], "200", "up"),
        ],
    );
}

fn a_failure_is_found_in_every_kind_of_body(executable: &Path) {
    let directory = campana_tests::tempdir();
    let file = |name: &str, text: String| {
        let path = directory.path().join(name);
        fs::write(&path, text).expect("the directory is writable");
        path.display().to_string()
    };
    let output = "copied \"a file\"\n".repeat(100_000);
    let report = serde_json::json!({"output": output, "status": "failed"}).to_string();
    let (report, log) = (format!("@{}", file("report", report)), file("log", output));
    let log = format!("-Flog=@{log}");
    assert_curl_steps(
        executable,
        &[
            ("job", &["-Fstatus=down"], "200", "missing"),
            ("job", &[&log, "-Fstatus=up"], "200", "up"),
            ("job", &[&log, "-Fstatus=down"], "200", "missing"),
            ("job", &["-HTransfer-Encoding: chunked", "-dstatus=up"], "200", "up"),
            ("job", &["-HTransfer-Encoding: chunked", "-dstatus=down"], "200", "missing"),
            ("job", &[&log], "200", "up"),
            ("job", &["--data-binary", &report], "200", "missing"),
        ],
    );
}

fn the_configured_texts_decide(executable: &Path) {
    let long_log = format!("-dlog={}&phase=FAILURE", "a".repeat(100_000));
    assert_curl_steps_for(
        executable,
        r#"{name: job, timeout: 1h, failure_text: [FAILURE],
            success_text: ['"status":"SUCCESS"', all good]}"#,
        &[
            ("job", &[r#"-d{"build":{"phase":"STARTED"}}"#], "200", "new"),
            ("job/0", &[], "200", "new"),
            ("job", &[r#"-d{"build":{"status":"SUCCESS"}}"#], "200", "up"),
            ("job/start", &["-dFAILURE"], "200", "up"),
            ("job", &[&long_log], "200", "missing"),
            ("job", &[], "200", "missing"),
            ("job?msg=all+good&status=Completed+0+failed", &[], "200", "up"),
            ("job/1?msg=all+good", &[], "200", "missing"),
        ],
    );
}

fn a_switch_without_a_failure_text_still_loads(executable: &Path) {
    let steps = [("job/1", &[][..], "200", "missing"), ("job", &["-dok"], "200", "up")];
    assert_curl_steps_for(executable, "{name: job, success_text: [ok]}", &steps);
}

fn the_texts_are_searched_in_up_to_16_mib(executable: &Path) {
    let directory = campana_tests::tempdir();
    let file = |name: &str, middle: &str, half: usize| {
        let (path, output) = (directory.path().join(name), "x".repeat(half));
        fs::write(&path, format!("{output}{middle}{output}")).expect("the directory is writable");
        format!("-d@{}", path.display())
    };
    let (failed, fine, huge) =
        (file("failed", "FAILURE", 1 << 20), file("fine", "", 8 << 20), file("huge", "x", 8 << 20));
    let chunked = "-HTransfer-Encoding: chunked";
    assert_curl_steps_for(
        executable,
        "{name: job, timeout: 1h, failure_text: [FAILURE]}",
        &[
            ("job", &[&failed, chunked], "200", "missing"),
            ("job", &[&fine], "200", "up"),
            ("job", &[&huge], "400", "missing"),
        ],
    );
    assert_curl_steps(executable, &[("job", &[&huge, chunked], "200", "up")]);
}

#[test]
fn check_config_knows_switches_and_the_permission_beat() {
    let directory = campana_tests::tempdir();
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("the directory is writable");
    };
    write("main.yml", "route: {receiver: chat}\nreceivers: [{name: chat, log_configs: [{}]}]");
    write("web.yml", "{}");
    let (switch, cron) = ("{name: job, success_text: [ok]", "{users: [cron], may: [beat]}");
    for (extensions, problem) in [
        (format!("heartbeats: [{switch}}}]"), Some("no failure_text")),
        (format!("heartbeats: [{switch}, failure_text: [bad]}}]"), None),
        (format!("heartbeats: [{switch}, schedule: 0 * * * *}}]"), None),
        ("access: {anonymous: [beat]}".into(), None),
        (format!("access: {{grants: [{cron}]}}"), Some("the permission beat can authenticate")),
    ] {
        write("e.yml", &extensions);
        let files = ["main.yml", "--config.extensions-file=e.yml", "--web.config.file=web.yml"];
        let output =
            campana_tests::drivers::ctl(&directory, &[&["check-config"], &files[..]].concat());
        let text = output.out + &output.err;
        assert_eq!(output.code != 0, problem.is_some(), "{extensions}: {text}");
        assert!(text.contains(problem.unwrap_or_default()), "{extensions}: {text}");
    }
}

#[test]
fn a_test_knows_schedules_and_senders() {
    let directory = campana_tests::tempdir();
    let file = "
config:
  route: {receiver: chat, group_by: [...]}
  receivers: [{name: chat, log_configs: [{}]}]
extensions:
  heartbeats: [{name: job, schedule: 30 2 * * 1-5, location: Europe/Berlin}, {name: switch}]
tests:
- name: the run after the weekend is missing
  begins: 2027-01-08T00:00:00Z
  events: [{at: 2h, beat: job}]
  expect: [{at: 74h30m30s, receiver: chat, firing: {heartbeat: job}}]
- name: another host succeeds
  events:
  - {at: 0s, beat: {name: switch, labels: {instance: db1, rc: '1'}}}
  - {at: 1s, beat: {name: switch, labels: {instance: db2}}}
  expect: [{at: 30s, receiver: chat, firing: {instance: db1}}]
";
    fs::write(directory.path().join("test.yml"), file).expect("the directory is writable");
    campana_tests::drivers::ctl(&directory, &["test", "test.yml"]).success();
}

#[test]
fn a_beat_in_a_test_and_a_posted_alert_need_no_success_text() {
    let directory = campana_tests::tempdir();
    let file = "
config:
  route: {receiver: chat, group_by: [alertname]}
  receivers: [{name: chat, log_configs: [{send_resolved: false}]}]
extensions:
  heartbeats: [{name: job, timeout: 1h, matchers: [alertname=Done], success_text: [GOOD]}]
tests:
- name: the timeout counts from the last of them
  events:
  - {at: 50m, beat: job}
  - {at: 100m, post: {alertname: Done}}
  expect:
  - {at: 100m30s, receiver: chat, firing: Done}
  - {at: 160m30s, receiver: chat, firing: HeartbeatMissing}
  until: 161m
";
    fs::write(directory.path().join("test.yml"), file).expect("the directory is writable");
    campana_tests::drivers::ctl(&directory, &["test", "test.yml"]).success();
}

#[test]
fn an_expected_label_is_not_a_result() {
    let directory = campana_tests::tempdir();
    let file = "
config: {route: {receiver: chat}, receivers: [{name: chat, log_configs: [{}]}]}
extensions: {heartbeats: [{name: job, timeout: 1h, expect: [{rc: '1'}]}]}
tests:
- name: only the second beat reports a failure
  events:
  - {at: 0s, beat: {name: job, labels: {rc: '1'}}}
  - {at: 10m, beat: {name: job, labels: {rc: '1', state: '1'}}}
  expect: [{at: 10m30s, receiver: chat, firing: HeartbeatMissing}]
  until: 11m
";
    fs::write(directory.path().join("test.yml"), file).expect("the directory is writable");
    campana_tests::drivers::ctl(&directory, &["test", "test.yml"]).success();
}
