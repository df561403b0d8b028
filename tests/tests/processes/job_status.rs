//! The start, failure and exit status of a job, reported to its heartbeat with curl.

use std::{fs, path::Path};

use crate::heartbeats::assert_curl_steps;

campana_tests::on_both! {
    a_failure_raises_the_alert_until_the_next_beat,
    a_failure_is_found_in_every_kind_of_body,
}

fn a_failure_raises_the_alert_until_the_next_beat(executable: &Path) {
    assert_curl_steps(
        executable,
        &[
            ("job/fail", &["-HReferer: http://other.example/"], "403", "new"),
            ("job/start", &[], "200", "new"),
            ("jobs/start", &[], "404", "new"),
            ("job/done", &[], "404", "new"),
            ("job", &[], "200", "up"),
            ("job/fail", &[], "200", "missing"),
            ("job/start", &[], "200", "missing"),
            ("job/0", &["-AMozilla/5.0 PowerShell/7"], "200", "up"),
            ("job/137", &["-doutput"], "200", "missing"),
            ("job", &["--head"], "200", "up"),
            ("job/1", &["--head"], "200", "missing"),
            ("job", &["-HSec-Fetch-Site: none"], "200", "up"),
            ("job?status=down&msg=full", &[], "200", "missing"),
            ("job?status=up&msg=down", &[], "200", "up"),
            ("job/0?success=false", &[], "200", "missing"),
            ("job?success=1", &[], "200", "up"),
            ("job?exit_code=2", &[], "200", "missing"),
            ("job?status=up&status=up", &[], "200", "up"),
            ("job?status=down&status=up", &[], "200", "missing"),
            ("job", &["-dstatus=up&status=up"], "200", "up"),
            ("job", &["-dstatus=down&status=up"], "200", "missing"),
            ("job/exec-condition", &[], "200", "missing"),
            ("job?status_code=204", &[], "200", "up"),
            ("job/KILL", &[], "200", "missing"),
            ("job/success", &[], "200", "up"),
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
