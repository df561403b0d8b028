//! The body of a beat, which is the output of a job or a report of its result.

use alloc::{collections::VecDeque, string::String, vec::Vec};

use super::{
    OTHER_BODY_MAX,
    head::parse_query,
    json::{ParseError, Parser},
};
use crate::on_call::job_result::{Claim, JobReport, is_exit_field};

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

/// Returns the fields of a body that is a JSON object or a form.
pub(super) fn fields(body: &str) -> Fields {
    let body = body.trim();
    let form = match body.split_once('=') {
        _ if body.starts_with('{') => return members(body),
        _ if body.starts_with("--") => parts(body),
        // Variables as `env` prints them.
        _ if body.contains('\n') && body.lines().all(is_variable) => variables(body, |_| true),
        Some((name, _)) if !name.contains(char::is_whitespace) => {
            let mut form = parse_query(body);
            // Among variables, a name in lower case or a value of several lines hides no failure.
            if body.split_once('\n').is_some_and(|(first, _)| !first.contains('&')) {
                form.extend(variables(body, is_exit_field));
            }
            form
        }
        _ => Vec::new(),
    };
    match &form[..] {
        // The form of Uptime Kuma's webhook only wraps its JSON.
        [(name, json)] if name == "data" => members(json),
        _ => form,
    }
}

fn variables(body: &str, is_wanted: fn(&str) -> bool) -> Fields {
    let all = body.lines().filter_map(|it| it.split_once('='));
    all.filter(|it| is_wanted(it.0)).map(|it| (it.0.into(), it.1.into())).collect()
}

fn is_variable(line: &str) -> bool {
    let is_name = |it: &str| it.bytes().all(|it| matches!(it, b'A'..=b'Z' | b'0'..=b'9' | b'_'));
    line.split_once('=').is_some_and(|it| is_name(it.0))
}

/// Adds the fields of a query or a body to a report, with the meaning that they have in the
/// webhooks of Uptime Kuma, Duplicati, Grafana and Alertmanager.
pub(super) fn add_fields(report: &mut JobReport, fields: &Fields) {
    let has = |name: &str| fields.iter().any(|it| it.0 == name);
    let (is_kuma, has_alerts) = (has("monitor"), has("receiver") || has("alerts"));
    for (name, value) in fields {
        let claim = match (&**name, &**value) {
            ("heartbeat", "null") if is_kuma => Some(Claim::NoResult),
            ("heartbeat", json) => {
                members(json).iter().find(|it| it.0 == "status").and_then(|it| match &*it.1 {
                    "0" => Some(Claim::Failure),
                    "1" => Some(Claim::Success),
                    // Pending, or in maintenance.
                    "2" | "3" => Some(Claim::NoResult),
                    _ => None,
                })
            }
            // With GET, a test or a warning has nothing but its text.
            ("msg", text) if text.ends_with(" Testing") || text.contains(" will expire in ") => {
                Some(Claim::Notice)
            }
            ("status", "resolved") if has_alerts => Some(Claim::Resolved),
            // Duplicati's report, as JSON or as text.
            ("Data", json) => {
                let result = members(json).into_iter().find(|(name, _)| name == "ParsedResult");
                result.inspect(|(name, result)| report.add(name, result));
                None
            }
            ("message", text) => {
                let result = text.lines().find_map(|it| it.strip_prefix("ParsedResult:"));
                result.inspect(|it| report.add("ParsedResult", it));
                // After an exception, it has no result.
                let has = |start: &str| text.lines().any(|it| it.starts_with(start));
                let is_count = text.lines().any(|it| it.split(' ').take(2).eq(["Failed:", "0"]));
                (has("Failed: ") && !is_count && has("Details: ")).then_some(Claim::Failure)
            }
            _ => None,
        };
        match claim {
            Some(claim) => report.add_claim(name, "", claim),
            None if is_nested(value) => {}
            None => report.add(name, value),
        }
    }
}

/// Returns whether a value is a JSON object or list, whose words are not a status.
fn is_nested(value: &str) -> bool {
    let mut parser = Parser::new(value);
    value.starts_with(['{', '[']) && parser.skip().is_ok() && parser.is_blank()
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
