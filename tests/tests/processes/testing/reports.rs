//! The TAP and JUnit reports of `campanactl test`, as real readers parse them.

use std::{fs, path::Path, process::Command};

use serde_json::json;

use super::{Output, test};

/// Runs a file with a failing and a passing test, and one that cannot be read.
fn write_report(directory: &Path, form: &str) {
    let name = "a \"b\" <c> & \\ # SKIP\n\r\u{1}é: ...";
    let events = json!([{"post": {"alertname": "A", "text": name}}]);
    let expect = |at: &str| json!([{"at": at, "receiver": "a", "firing": "A"}]);
    let file = json!({
        "config": {"route": {"receiver": "a"}, "receivers": [{"name": "a", "log_configs": [{}]}, {"name": "b--->\nok 9"}]},
        "tests": [
            {"name": name, "events": events, "expect": expect("10m")},
            {"name": "passes", "events": events, "expect": expect("30s")},
        ],
    });
    fs::write(directory.join("t.yml"), file.to_string()).expect("a file");
    let (code, out) =
        test(directory, &["t.yml", "missing.yml", "--coverage", &format!("--report={form}")]);
    assert_eq!(code, 1, "{out}");
    fs::write(directory.join("report"), out).expect("a file");
}

fn run(directory: &Path, program: &str, args: &[&str]) -> String {
    Output::of(Command::new(program).current_dir(directory).args(args)).text().trim_end().to_owned()
}

#[test]
#[ignore = "needs prove"]
fn prove_reads_the_tap_report() {
    let directory = campana_tests::tempdir();
    write_report(directory.path(), "tap");
    let output = run(directory.path(), "prove", &["--norc", "-e", "cat", "report"]);
    assert!(
        output.contains("Tests: 3 Failed: 2") && output.contains("Failed tests:  1, 3"),
        "{output}"
    );
    assert!(!output.contains("Parse errors"), "{output}");
}

#[test]
#[ignore = "needs xmllint"]
fn an_xml_parser_reads_the_junit_report() {
    let directory = campana_tests::tempdir();
    write_report(directory.path(), "junit");
    let query = |xpath: &str| run(directory.path(), "xmllint", &["--xpath", xpath, "report"]);
    let counts = "concat(count(//testcase), count(//failure), /*/@tests, /*/@failures)";
    assert_eq!(query(counts), "3232");
    assert_eq!(query("string(//testcase[not(failure)]/@name)"), "passes");
    assert!(query("string(//testcase/@name)").starts_with("a \"b\" <c> & \\ # SKIP"));
    assert!(query("string(//failure)").contains("<-- MISSING"));
}
