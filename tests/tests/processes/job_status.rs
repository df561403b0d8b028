//! The start, failure and exit status of a job, reported to its heartbeat with curl.

use std::path::Path;

use crate::heartbeats::assert_curl_steps;

campana_tests::on_both! {
    a_failure_raises_the_alert_until_the_next_beat,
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
        ],
    );
}
