//! Recognizes the failure reports of other monitors' clients, which must not count as beats.

use alloc::{string::String, vec::Vec};

use super::{
    head::parse_query,
    json::{ParseError, Parser, lossy},
};

/// The names under which those clients report a result.
const NAMES: [&str; 8] =
    ["status", "state", "success", "result", "exit_code", "exit_status", "status_code", "rc"];

/// Their words for a failure. `firing` is not one: it is the status in the webhook of a watchdog.
const FAILURES: [&str; 8] =
    ["down", "fail", "failed", "failure", "error", "false", "critical", "triggered"];

/// Returns whether the query reports a failure, or a body that is a form or a JSON object.
pub(super) fn reports_failure(query: &[(String, String)], body: &[u8]) -> bool {
    let body = lossy(body);
    let body = body.trim();
    let pairs = match members(body) {
        Ok(members) => members,
        // Anything else is the output of the job.
        Err(_) if body.contains(char::is_whitespace) => Vec::new(),
        Err(_) => parse_query(body),
    };
    query.iter().chain(&pairs).any(|(name, value)| is_failure(name, value))
}

fn is_failure(name: &str, value: &str) -> bool {
    let is_among =
        |words: &[&str], it: &str| words.iter().any(|word| word.eq_ignore_ascii_case(it));
    let has_failed = |number: i64| match name {
        "success" => number == 0,
        _ => number != 0 && number != 200,
    };
    // In the webhook of Uptime Kuma, 0 means down.
    let is_down = |it: &(String, String)| it.0 == "status" && it.1 == "0";
    name == "heartbeat" && members(value).is_ok_and(|all| all.iter().any(is_down))
        || is_among(&NAMES, name)
            && (is_among(&FAILURES, value) || value.parse().is_ok_and(has_failed))
}

/// Returns the members of a JSON object, each value as written but without quotes.
fn members(text: &str) -> Result<Vec<(String, String)>, ParseError> {
    let mut all = Vec::new();
    Parser::new(text).object("object", |parser, key| {
        let start = parser.at();
        parser.skip()?;
        all.push((key.into(), text[start..parser.at()].trim().trim_matches('"').into()));
        Ok(())
    })?;
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_found_in_the_query_or_a_short_body() {
        for (query, body, has_failed) in [
            ("status=TRIGGERED", "", true),
            ("heartbeat=%7B%22status%22:0%7D", "", true),
            ("", r#"{"heartbeat": {"monitorID": 1, "status": 0}, "msg": "down"}"#, true),
            ("", r#"{"success": false}"#, true),
            ("", r#"{"status": "failed"}"#, true),
            ("", "status=down&msg=full", true),
            ("state=ohio&status=200", r#"{"heartbeat": {"status": 1}}"#, false),
            ("", r#"{"status": "firing", "alerts": [{"status": "error"}]}"#, false),
            ("", "GET /?a&status=down&b returned 200", false),
        ] {
            assert_eq!(
                reports_failure(&parse_query(query), body.as_bytes()),
                has_failed,
                "{query}{body}"
            );
        }
    }
}
