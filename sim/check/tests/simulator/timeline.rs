//! The output of `campana-sim run --timeline`.

use std::{fs, process::Command};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn output(arguments: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_campana-sim"));
    let output = command.args(arguments.split(' ')).current_dir(ROOT).output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

#[test]
fn the_command_of_the_readme_shows_each_fault_and_explains_the_duplicate() {
    let readme = fs::read_to_string(format!("{ROOT}/README.md")).expect("a file");
    let command = readme.lines().find_map(|it| it.split_once("-p campana-sim -- "));
    let text = output(command.expect("the README has the command").1);
    let (timeline, verdict) = text.split_once("trace ").expect("a last line");
    // A timer that is not the default would add a line.
    assert_eq!(timeline, include_str!("timeline.txt"));
    assert!(verdict.ends_with(", violations: 0\n"), "{verdict}");
}

#[test]
fn a_generated_schedule_is_shown_in_words() {
    let text = output("run --timeline --file sim/tests/schedules/redial-behind-partition.json");
    for expected in ["FAULT: requests to ", "FAULT: a partition ", ", keeps ringing"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains(['{', '}']) && !text.contains("Some("), "{text}");
}
