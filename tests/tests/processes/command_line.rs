//! The output and the startup failures of both servers.

use std::{path::Path, process::Command};

use campana_tests::drivers::{Launcher, Output};

campana_tests::on_both! {
    version_and_help_go_to_standard_output,
    an_unsupported_flag_value_is_rejected_with_a_reason,
    an_invalid_configuration_fails_startup,
}

fn version_and_help_go_to_standard_output(executable: &Path) {
    for (flag, part) in
        [("--version", "compatible with Alertmanager 0.35"), ("--help", "--config.file")]
    {
        let text = Output::of(Command::new(executable).arg(flag)).success();
        assert!(text.contains(part), "{text}");
    }
}

fn an_unsupported_flag_value_is_rejected_with_a_reason(executable: &Path) {
    assert_refused(
        executable,
        "--web.listen-address=vsock://:9093",
        "not available in this version",
    );
}

fn an_invalid_configuration_fails_startup(executable: &Path) {
    assert_refused(executable, "--config.file=no-such-file.yml", "no-such-file.yml");
}

fn assert_refused(executable: &Path, flag: &str, reason: &str) {
    let directory = campana_tests::tempdir();
    let error = Launcher::new(executable, &directory).flags([flag]).try_start().expect_err(flag);
    assert!(error.contains("exit status: 1:") && error.contains(reason), "{error}");
}
