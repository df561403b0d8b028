//! The names and values with which the clients of other monitors report a failed job.

const NAMES: [&str; 8] =
    ["status", "state", "success", "result", "exit_code", "exit_status", "status_code", "rc"];

/// `firing` is not a failure: it is the status in the webhook of a watchdog.
const FAILURES: [&str; 8] =
    ["down", "fail", "failed", "failure", "error", "false", "critical", "triggered"];

/// Returns whether a parameter or a field of a beat reports a failure.
pub(crate) fn is_failure(name: &str, value: &str) -> bool {
    let is_among =
        |words: &[&str], it: &str| words.iter().any(|word| word.eq_ignore_ascii_case(it));
    let has_failed = |number: f64| match name.eq_ignore_ascii_case("success") {
        true => number == 0.0,
        false => number.is_finite() && number != 0.0 && number != 200.0,
    };
    let value = value.trim();
    is_among(&NAMES, name) && (is_among(&FAILURES, value) || value.parse().is_ok_and(has_failed))
}
