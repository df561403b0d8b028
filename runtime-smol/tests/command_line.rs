//! Black-box tests of the binary's output and startup failures. This file also makes `cargo test`
//! build the binary, which the scenario tests run.

use std::process::{Command, Output};

fn run(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_campana"));
    command.args(arguments).output().expect("the binary was built with this test")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn version_and_help_go_to_standard_output() {
    let version = run(&["--version"]);
    assert!(version.status.success());
    assert!(text(&version.stdout).contains("compatible with Alertmanager 0.35"), "{version:?}");
    let help = run(&["--help"]);
    assert!(help.status.success());
    assert!(text(&help.stdout).contains("--config.file"), "{help:?}");
}

#[test]
fn an_unsupported_flag_value_is_rejected_with_a_reason() {
    let refused = run(&["--web.listen-address=vsock://:9093"]);
    assert_eq!(refused.status.code(), Some(1));
    assert!(text(&refused.stderr).contains("not available in this version"), "{refused:?}");
}

#[test]
fn an_invalid_configuration_fails_startup() {
    let refused = run(&["--config.file=tests/no-such-file.yml"]);
    assert_eq!(refused.status.code(), Some(1));
    assert!(text(&refused.stderr).contains("tests/no-such-file.yml"), "{refused:?}");
}
