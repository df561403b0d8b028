//! The body of a beat, which is the output of a job or a report of its result.

use alloc::{collections::VecDeque, string::String, vec::Vec};

use super::{
    OTHER_BODY_MAX,
    head::parse_query,
    json::{ParseError, Parser, lossy},
};
use crate::on_call::job_result::is_failure;

/// How many bytes are kept of each end of a long body.
const END_BYTES: usize = OTHER_BODY_MAX / 2;

/// The length of the longest escape sequence of JSON, `\u0000`.
const ESCAPE_BYTES: usize = 6;

type Fields = Vec<(String, String)>;

/// Collects the beginning and the end of a body of any length. The middle of a long report is the
/// output of the job, so the rest is still a form or a JSON object.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct BodyEnds {
    first: Vec<u8>,
    last: VecDeque<u8>,
    is_cut: bool,
}

impl BodyEnds {
    /// Adds the next bytes of the body.
    pub fn push(&mut self, bytes: &[u8]) {
        let (first, rest) = bytes.split_at(bytes.len().min(END_BYTES - self.first.len()));
        self.first.extend_from_slice(first);
        self.is_cut |= self.last.len() + rest.len() > END_BYTES;
        let rest = &rest[rest.len().saturating_sub(END_BYTES)..];
        self.last.drain(..(self.last.len() + rest.len()).saturating_sub(END_BYTES));
        self.last.extend(rest);
    }

    /// Returns the body, without its middle if it is long.
    pub fn finish(mut self) -> Vec<u8> {
        if self.is_cut {
            // Half an escape sequence would end a JSON string, or make it invalid.
            while self.first.iter().rev().take(ESCAPE_BYTES).any(|it| *it == b'\\') {
                self.first.pop();
            }
            while self.last.pop_front_if(|it| matches!(it, b'\\' | b'"')).is_some() {}
        }
        self.first.extend(self.last);
        self.first
    }
}

/// Returns whether a body is a JSON object or a form that reports a failure.
pub(super) fn reports_failure(body: &[u8]) -> bool {
    let body = lossy(body);
    let body = body.trim();
    let fields = match body.split_once('=') {
        _ if body.starts_with('{') => members(body),
        _ if body.starts_with("--") => parts(body),
        Some((name, _)) if !name.contains(char::is_whitespace) => parse_query(body),
        _ => Vec::new(),
    };
    fields.iter().any(|(name, value)| is_failure(name, value) || is_kuma_down(name, value))
}

/// Returns whether a field is that of Uptime Kuma's webhook, in which status 0 means down.
pub(super) fn is_kuma_down(name: &str, value: &str) -> bool {
    name == "heartbeat" && members(value).iter().any(|it| it.0 == "status" && it.1 == "0")
}

/// Returns the members of a JSON object up to any error, each value as written but without quotes.
fn members(text: &str) -> Fields {
    let (mut parser, mut all) = (Parser::new(text), Vec::new());
    let result: Result<_, ParseError> = parser.object("object", |parser, key| {
        let start = parser.at();
        parser.skip()?;
        all.push((key.into(), text[start..parser.at()].trim().trim_matches('"').into()));
        Ok(())
    });
    // An object that more text follows is the first line of a log.
    if result.is_ok() && !text[parser.at()..].trim().is_empty() { Vec::new() } else { all }
}

/// Returns the fields of a `multipart/form-data` body, whose first line is the boundary.
fn parts(text: &str) -> Fields {
    let Some((boundary, rest)) = text.split_once("\r\n") else { return Vec::new() };
    let field = |part: &str| {
        let (head, value) = part.split_once("\r\n\r\n")?;
        let name = head.split_once("; name=")?.1.split([';', '\r']).next()?;
        Some((name.trim_matches('"').into(), value.into()))
    };
    rest.split(boundary).filter_map(field).collect()
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    fn multipart(log: &str, status: &str) -> String {
        let part = |name, value| {
            format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n")
        };
        part("\"log\"; filename=\"status\"", log) + &part("\"status\"", status) + "--b--\r\n"
    }

    #[test]
    fn a_failure_is_found_in_a_report_but_not_in_output() {
        for (body, has_failed) in [
            (r#"{"heartbeat": {"monitorID": 1, "status": 0}, "msg": "down"}"#, true),
            (r#"{"success": false}"#, true),
            (r#"{"status": "FAILED"}"#, true),
            (r#"{"exit_code": 1.0}"#, true),
            (r#"{"status": "failed", "log": "unescaped "quotes""}"#, true),
            ("status=down&msg=disk full", true),
            (&multipart("ok", "down"), true),
            (&multipart("down", "up"), false),
            (r#"{"heartbeat": {"status": 1}, "state": "ohio", "status": 200.0}"#, false),
            (r#"{"status": "firing", "alerts": [{"status": "error"}]}"#, false),
            ("{\"status\": \"error\"}\n{\"status\": \"ok\"}", false),
            ("GET /?a&status=down&b returned 200", false),
            ("status=error msg=retrying\nstatus=ok", false),
        ] {
            assert_eq!(reports_failure(body.as_bytes()), has_failed, "{body}");
        }
    }

    #[test]
    fn a_failure_is_found_wherever_a_long_output_is_cut() {
        let line = r#"é \"a\" \\\u00e9\n"#;
        for shift in 0..line.len() {
            let log = format!("{0}{1}{0}", "x".repeat(shift), line.repeat(10_000));
            for body in [
                format!(r#"{{"log": "{log}", "status": "down"}}"#),
                format!(r#"{{"status": "down", "log": "{log}"}}"#),
                format!("log={log}&status=down"),
                multipart(&log, "down"),
            ] {
                let mut ends = BodyEnds::default();
                body.as_bytes().chunks(1 + shift * 5000).for_each(|it| ends.push(it));
                let kept = ends.finish();
                assert!(kept.len() <= OTHER_BODY_MAX && reports_failure(&kept), "{shift}");
            }
        }
    }
}
