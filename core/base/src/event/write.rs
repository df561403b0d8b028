//! Log lines in Alertmanager's two formats.

use alloc::string::String;
use core::fmt::Write as _;

use serde::{Deserialize, Serialize};

use super::{
    record::{Record, Value},
    table::Event,
};
use crate::{
    go_literal::push_quoted,
    json::{Escape, Json},
    time::{Stamp, Timestamp, duration::format_go_duration, rfc3339},
};

/// Maximum bytes of a value in a log line. Group keys contain the matchers of their routes, which
/// may list thousands of hosts.
pub(crate) const LOG_VALUE_BYTES_MAX: usize = 4096;

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Format {
    /// `key=value` pairs.
    #[default]
    Logfmt,
    /// One JSON object per line.
    Json,
}

impl Event {
    /// Appends the event as one line, with its newline.
    pub fn write_line(&self, wall: Timestamp, format: Format, out: &mut String) {
        let record = self.record(wall);
        match format {
            Format::Logfmt => write_logfmt(&record, out),
            Format::Json => write_json(&record, out),
        }
        out.push('\n');
    }
}

/// Appends a record as `key=value` pairs, without a newline. Times are UTC with milliseconds.
pub fn write_logfmt(record: &Record<'_>, out: &mut String) {
    out.push_str("time=");
    rfc3339::write_log(out, record.wall);
    out.push_str(" level=");
    out.push_str(record.level.as_str());
    pair(out, "source", record.source);
    pair(out, "msg", record.msg);
    let mut text = String::new();
    for (key, value) in &record.fields {
        text.clear();
        plain(value, &mut text);
        shorten(&mut text);
        pair(out, key, &text);
    }
}

/// Appends a record as one JSON object, without a newline. Times are UTC with nanoseconds.
pub fn write_json(record: &Record<'_>, out: &mut String) {
    let mut json = Json::new(Escape::Nothing);
    let mut text = String::new();
    json.object(|json| {
        rfc3339::write_nanos(&mut text, Stamp::utc(record.wall));
        json.text("time", &text);
        json.text("level", record.level.as_str());
        json.text("source", record.source);
        json.text("msg", record.msg);
        for (key, value) in &record.fields {
            text.clear();
            match value {
                Value::Count(_) | Value::Flag(_) => {
                    plain(value, &mut text);
                    json.key(key);
                    json.raw(&text);
                }
                Value::List(list) => json.texts(key, list.iter().map(|item| &**item)),
                _ => {
                    plain(value, &mut text);
                    shorten(&mut text);
                    json.text(key, &text);
                }
            }
        }
    });
    out.push_str(&json.text);
}

/// Truncates a value that is too long for a line, and appends the number of omitted bytes.
fn shorten(text: &mut String) {
    if text.len() > LOG_VALUE_BYTES_MAX {
        let kept = text.floor_char_boundary(LOG_VALUE_BYTES_MAX);
        let missing = text.len() - kept;
        text.truncate(kept);
        write!(text, "… ({missing} more bytes)").expect("writing to a String cannot fail");
    }
}

fn plain(value: &Value<'_>, out: &mut String) {
    match value {
        Value::Text(text) => out.push_str(text),
        Value::Count(n) => write!(out, "{n}").expect("writing to a String cannot fail"),
        Value::Flag(b) => out.push_str(if *b { "true" } else { "false" }),
        Value::Span(span) => out.push_str(&format_go_duration(*span)),
        Value::Time(at) => rfc3339::write_seconds(out, Stamp::utc(*at)),
        Value::List(list) => {
            out.push('[');
            for (i, item) in list.iter().enumerate() {
                if i > 0 {
                    out.push(' ');
                }
                out.push_str(item);
            }
            out.push(']');
        }
        Value::Hidden => {}
    }
}

fn pair(out: &mut String, key: &str, text: &str) {
    out.push(' ');
    out.push_str(key);
    out.push('=');
    if needs_quotes(text) { quote(out, text) } else { out.push_str(text) }
}

/// Returns whether a value would not read back as one word.
fn needs_quotes(text: &str) -> bool {
    text.is_empty()
        || text.chars().any(|c| match c {
            '\\' | '\x7f' => false,
            ' ' | '=' | '"' | '\u{fffd}' => true,
            c => !is_printable(c),
        })
}

/// Returns whether Go would print a character as it is.
fn is_printable(c: char) -> bool {
    // The standard library escapes what has no glyph, and combining marks, which Go prints.
    match c {
        ' '..='~' => true,
        c if c.is_control() || c.is_whitespace() => false,
        c => c.escape_debug().len() == 1 || c.is_alphanumeric() || is_mark(c),
    }
}

/// Returns whether a character combines with the one before it.
fn is_mark(c: char) -> bool {
    // Only these blocks of marks occur in names people write; others are escaped, which is safe.
    matches!(c, '\u{300}'..='\u{36f}' | '\u{483}'..='\u{487}' | '\u{591}'..='\u{5bd}'
        | '\u{64b}'..='\u{65f}' | '\u{900}'..='\u{903}' | '\u{93a}'..='\u{94d}'
        | '\u{e31}'..='\u{e3a}' | '\u{3099}'..='\u{309a}' | '\u{fe00}'..='\u{fe0f}')
}

/// Appends a double-quoted Go string literal.
fn quote(out: &mut String, text: &str) {
    out.push('"');
    for c in text.chars() {
        push_quoted(out, c, '"', |c| is_printable(c) || c == '\u{fffd}');
    }
    out.push('"');
}
