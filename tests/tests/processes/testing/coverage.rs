//! `campanactl test --coverage` and `--coverage-min`.

use std::fs;

use super::{example, test};

#[test]
fn uncovered_items_are_listed() {
    let directory = example();
    let (code, out) =
        test(directory.path(), &["alerts.test.yml", "--coverage", "--coverage-min=100"]);
    assert_eq!((code, out.lines().last()), (0, Some("coverage: 100% (8 of 8)")), "{out}");

    // The alert is muted by `nights`, but a test of routes does not check that.
    let (code, out) = test(directory.path(), &["alerts.test.yml", "--coverage", "--run=team=db"]);
    let (_, coverage) = out.split_once("0 failed\n").expect("the test passes");
    assert_eq!(code, 0);
    assert_eq!(
        coverage,
        r#"coverage: 37.5% (3 of 8)
not reached in alertmanager.yml:
  route {}/{severity="page"}/0 to on-call
  receiver mail
  receiver on-call
  inhibit_rules[0]: {severity="page"} inhibits {severity="info"}
  time interval nights
"#
    );
    for (minimum, expected) in [("37.5", 0), ("38%", 1), ("101", 1), ("", 1)] {
        let flag = format!("--coverage-min={minimum}");
        let (code, out) = test(directory.path(), &["alerts.test.yml", "--run=team=db", &flag]);
        assert_eq!(code, expected, "{flag}\n{out}");
    }
}

#[test]
fn a_fallback_receiver_is_reached_when_it_is_notified() {
    let directory = campana_tests::tempdir();
    let file = "
config:
  route: {receiver: a}
  receivers:
    - {name: a, log_configs: [{}], on_failure: {receiver: b, after: 1m}}
    - {name: b, log_configs: [{}]}
routes: {x=y: a}
tests: [{name: down, events: [{fails: a}, {post: A}], expect: [{receiver: b, firing: A}], until: 5m}]
";
    fs::write(directory.path().join("t.yml"), file).expect("the directory is writable");
    let (_, out) = test(directory.path(), &["t.yml", "--coverage", "--run=x=y"]);
    assert!(out.ends_with("not reached in t.yml:2:\n  receiver b\n"), "{out}");
    let (code, out) = test(directory.path(), &["t.yml", "--coverage-min=100"]);
    assert_eq!(code, 0, "{out}");
}
