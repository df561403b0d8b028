//! Extensions, acknowledgements and heartbeats in configuration tests.

use std::fs;

use super::test;

const MAIN: &str = "
route: {receiver: chat, group_by: [alertname], group_wait: 30s}
time_intervals: [{name: night, time_intervals: [{times: [{start_time: '00:00', end_time: '02:00'}]}]}]
receivers: [{name: chat, log_configs: [{}]}, {name: lead, log_configs: [{}]}]
";

const EXTENSIONS: &str = "
acknowledgements: {duration: 1h}
receivers: [{name: phone, log_configs: [{}]}]
escalations:
  - receiver: chat
    matchers: [alertname=A]
    steps: [{after: 15m, receiver: phone}, {after: 45m, receiver: lead}]
heartbeats:
  - {name: job, timeout: 1h}
  - {name: site, timeout: 5m, matchers: [alertname=Watchdog], expect: [{site: eu}, {site: us}]}
maintenance_windows: [{name: backup, matchers: [alertname=Slow], during: [night]}]
";

/// Runs the tests of a file that begins with both configuration files.
fn run(tests: &str, words: &[&str]) -> (i32, String) {
    let directory = campana_tests::tempdir();
    let tests = format!("config: main.yml\nextensions: more.yml\ntests:{tests}");
    for (name, text) in
        [("main.yml", MAIN), ("more.yml", EXTENSIONS), ("empty.yml", "{}"), ("t.yml", &tests)]
    {
        fs::write(directory.path().join(name), text).expect("the directory is writable");
    }
    test(directory.path(), &[&["t.yml"], words].concat())
}

#[test]
fn steps_follow_acknowledgements_and_reloads() {
    let tests = "
- name: the count restarts when the acknowledgement ends
  events: [{post: A}, {at: 10m, ack: alertname=A}]
  expect:
  - {at: 30s, receiver: chat, firing: A}
  - {at: 1h25m, receiver: phone, firing: A}
  - {at: 1h55m, receiver: lead, firing: A}
- name: it is expired early
  events:
  - post: A
  - {at: 10m, ack: {name: mine, matchers: alertname=A, for: 2h}}
  - {at: 100m, expire: mine}
  - {at: 2h, resolve: A}
  expect:
  - {at: 30s, receiver: chat, firing: A}
  - {at: 115m, receiver: phone, firing: A}
  - {receiver: chat, resolved: A}
  - {receiver: phone, resolved: A}
- name: a reload of the main file keeps the extensions
  events: [{post: A}, {at: 1m, reload: main.yml}, {at: 20m, reload: {extensions: empty.yml}}]
  expect: [{at: 30s, receiver: chat, firing: A}, {at: 15m30s, receiver: phone, firing: A}]
- name: a test has its own extensions
  extensions: {escalations: [{receiver: chat, steps: [{after: 1m, receiver: lead}]}]}
  events: [{post: A}]
  expect: [{at: 30s, receiver: chat, firing: A}, {at: 90s, receiver: lead, firing: A}]
";
    let (code, out) = run(tests, &[]);
    assert_eq!((code, out.lines().last()), (0, Some("4 tests, 0 failed")), "{out}");
    let (_, out) = run(tests, &["--run=early", "--coverage"]);
    assert!(out.contains("  escalations[0].steps[1]: chat to lead\n"), "{out}");
    assert!(!out.contains("chat to phone"), "{out}");
    let (_, out) = run(tests, &["--run=restarts", "--config.extensions-file=empty.yml"]);
    assert!(out.contains("unknown receiver \"phone\""), "{out}");
}

#[test]
fn coverage_names_a_repeat_as_the_file_does() {
    let directory = campana_tests::tempdir();
    let file = "
config: {route: {receiver: chat}, receivers: [{name: chat, log_configs: [{}]}]}
extensions: {escalations: [{receiver: chat, repeat: 1h}]}
tests: [{name: a, events: [{post: A}], expect: [{receiver: chat, firing: A}], until: 5m}]";
    fs::write(directory.path().join("t.yml"), file).expect("the directory is writable");
    let (_, out) = test(directory.path(), &["t.yml", "--coverage"]);
    assert!(out.contains(":\n  escalations[0].repeat: chat\n"), "{out}");
}

#[test]
fn only_the_heartbeats_of_a_test_go_missing() {
    let tests = "
- name: a beat is late
  events: [{at: 30m, beat: job}, {at: 2h, beat: job}]
  expect:
  - {at: 90m30s, receiver: chat, firing: {heartbeat: job}}
  - {at: 2h30s, receiver: chat, resolved: HeartbeatMissing}
  - {at: 3h30s, receiver: chat, firing: HeartbeatMissing}
- name: one site beats
  events: [{at: 4m, beat: {name: site, labels: {site: eu}}}]
  expect: [{at: 5m30s, receiver: chat, firing: {site: us}}]
  until: 8m
- name: no beat at all
  heartbeats: job
  expect: [{receiver: chat, firing: HeartbeatMissing}]
- name: the window ends
  events: [{post: Slow}]
  expect: [{at: 2h, receiver: chat, firing: Slow}]
";
    let (code, out) = run(tests, &["--coverage"]);
    assert!(code == 0 && out.contains("4 tests, 0 failed"), "{out}");
    let parts = ["  heartbeat site\n", "  maintenance window backup\n", "  time interval night\n"];
    assert!(!parts.iter().any(|it| out.contains(it)), "{out}");
    let (_, out) = run(tests, &["--coverage", "--run=late"]);
    assert!(parts.iter().all(|it| out.contains(it)) && !out.contains("heartbeat job"), "{out}");
}

#[test]
fn failures_name_their_cause() {
    let chat = "{receiver: chat, firing: A}";
    for (events, expect, cause) in [
        // The test waits for the steps.
        ("", "", "sent    lead: firing A (first notification)   <-- UNEXPECTED"),
        ("", "{at: 10m, receiver: phone, firing: A}", "its escalation step is due 5m30s later"),
        (
            "{at: 1m, ack: alertname=A}",
            "{at: 15m30s, receiver: phone, firing: A}",
            "A is acknowledged by alertname=A",
        ),
        (
            "{post: Slow}",
            "{at: 30s, receiver: chat, firing: Slow}",
            "the maintenance window backup",
        ),
        // The test waits for the end of a window, and for a timeout.
        ("{post: Slow}", "", "sent    chat: firing Slow"),
        ("{resolve: A}, {beat: job}", "", "sent    chat: firing HeartbeatMissing"),
        ("{beat: jbo}", "", "unknown heartbeat \"jbo\"; defined heartbeats: job, site"),
        ("{beat: site}", "", "none of the label sets"),
        ("{ack: alertname=B}", "", "no firing alert matches"),
        ("{ack: {for: 1h}}", "", "t.yml:4:"),
        ("{reload: {extensions: {escalation: []}}}", "", "did you mean escalations?"),
    ] {
        let tests = format!("\n- {{events: [{{post: A}}, {events}], expect: [{chat}, {expect}]}}");
        let (code, out) = run(&tests, &[]);
        assert!(code == 1 && out.contains(cause), "{tests}\n{out}");
    }
}
