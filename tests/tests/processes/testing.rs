//! Configuration tests, as run by `campanactl test`.

mod coverage;
mod files;
mod hand_pages;
mod on_call;
mod paging;
mod reports;
mod strictness;

use std::{fs, path::Path};

use campana_tests::drivers::{Output, ctl};

/// Runs `campanactl test` in a directory, and returns its exit code and output.
fn test(directory: &Path, words: &[&str]) -> (i32, String) {
    let Output { code, out, .. } = ctl(directory, &[&["test"], words].concat());
    (code, out)
}

/// Returns a directory with the example test file and its configuration.
fn example() -> tempfile::TempDir {
    let directory = campana_tests::tempdir();
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/testing");
    for name in ["alertmanager.yml", "alerts.test.yml"] {
        fs::copy(data.join(name), directory.path().join(name)).expect("the directory is writable");
    }
    directory
}

#[test]
fn the_example_passes_and_another_configuration_fails() {
    let directory = example();
    let (code, out) = test(directory.path(), &["alerts.test.yml"]);
    assert_eq!((code, out.lines().last()), (0, Some("9 tests, 0 failed")), "{out}");
    let config =
        fs::read_to_string(directory.path().join("alertmanager.yml")).expect("just copied");
    let changed = config.replacen("severity=\"page\"", "severity=\"critical\"", 1);
    fs::write(directory.path().join("new.yml"), changed).expect("the directory is writable");
    let words = ["alerts.test.yml", "--config.file=new.yml", "--run=on-call hears"];
    let (code, out) = test(directory.path(), &words);
    assert_eq!(code, 1);
    assert_eq!(
        out,
        "alerts.test.yml\n  FAILED  on-call hears of a page after 30 seconds, and of its end
          0s  do      post DiskFull db1 page
         30s  expect  on-call: firing DiskFull at 30s   <-- MISSING: DiskFull is routed to mail
         30s  sent    mail: firing DiskFull db1 page (first notification)   \
         <-- UNEXPECTED: no notification is expected for this receiver
         20m  do      post DiskFull db1 page (resolved)
      20m30s  expect  on-call: resolved DiskFull at 20m30s   \
      <-- MISSING: DiskFull is not firing at that time
1 test, 1 failed\n"
    );
}

#[test]
fn file_errors_are_reported_with_their_location() {
    let directory = example();
    let text = "config: alertmanager.yml\ntests:\n- name: x\n  event: []\n  events:\n  \
                - {at: 5 minutes, post: A}\n  - {at: 5m, resolve: B}\n  expect:\n  \
                - {at: 5m, receiver: mial, firing: C}\n- name: y\n";
    fs::write(directory.path().join("bad.yml"), text).expect("the directory is writable");
    let (code, out) = test(directory.path(), &["bad.yml", "missing.yml"]);
    assert_eq!(code, 1);
    let lines: Vec<&str> = out.lines().filter(|line| line.contains(".yml:")).collect();
    assert_eq!(
        lines,
        [
            "bad.yml:4:3: tests[0]: field event not found; did you mean events?",
            "bad.yml:6:10: tests[0].events[0].at: unknown unit \" minutes\" in duration \"5 \
             minutes\"; write a duration since the start such as 5m, or a timestamp such as \
             2026-01-31T18:00:00+01:00",
            "bad.yml:7:23: tests[0].events[1].resolve: no alert posted earlier matches B",
            "bad.yml:9:24: tests[0].expect[0].receiver: unknown receiver \"mial\"; defined \
             receivers: mail, on-call, db-chat",
            "bad.yml:9:38: tests[0].expect[0].firing: no alert posted in this test matches C",
            "bad.yml:10:3: tests[1]: missing `expect:`; write `expect: []` if no notification \
             may be sent",
            "missing.yml: No such file or directory (os error 2)",
        ]
    );
}

#[test]
fn an_incident_can_be_anonymised() {
    let directory = campana_tests::tempdir();
    let history_dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/afternoon/campana");
    let history = format!("--history={}", history_dir.display());
    let words = ["history", "test", "team=db", "severity=page", "--since=2000-01-01T00:00:00Z"];
    let text = ctl(&directory, &[&words[..], &[&history, "--anonymise"]].concat()).success();
    // Routes match on these labels, so they are not anonymised, and the file says so.
    assert!(text.contains("because the configuration matches on them: severity=page, team=db"));
    assert!(text.contains("alertname: alertname-1"), "{text}");
    let tests = text.split("\ntests:").nth(1).expect("it has tests");
    assert!(!tests.contains("Fast") && !tests.contains("example:9100"), "{tests}");
    fs::write(directory.path().join("incident.yml"), &*text).expect("the directory is writable");
    let (code, out) = test(directory.path(), &["incident.yml"]);
    assert_eq!(code, 0, "{out}");
}

#[test]
fn an_integration_keeps_its_state_when_a_reload_moves_it() {
    let directory = campana_tests::tempdir();
    let old =
        "{route: {receiver: a}, receivers: [{name: a, webhook_configs: [{url: 'http://a/'}]}]}";
    let new = old.replace("[{url", "[{url: 'http://added/'}, {url");
    let tests = "
config: old.yml
tests:
- name: only the added integration gets the alert
  events: [{post: A}, {at: 1m, reload: new.yml}]
  expect:
  - {at: 30s, receiver: a, integration: 'webhook[0]', firing: A}
  - {at: 1m, receiver: a, integration: 'webhook[0]', firing: A}
";
    for (name, text) in [("old.yml", old), ("new.yml", &new), ("t.yml", tests)] {
        fs::write(directory.path().join(name), text).expect("the directory is writable");
    }
    let (status, output) = test(directory.path(), &["t.yml"]);
    assert_eq!(status, 0, "{output}");
}
