//! The body of a report, which is the output of a job or a statement of its result.

mod collector;
mod vendors;

use alloc::{borrow::Cow, string::String};

pub use self::collector::ReportBody;

use campana_model::on_call::job_result::{
    Body, Statements, decode_pair, is_exit_field, is_result_field,
};

use self::vendors::VendorFields;
use super::json::{ParseError, Parser, lossy};

/// Receives the name and the value of each field. A body can have millions, so none are collected.
type Visit<'a> = &'a mut dyn FnMut(&str, &str);

/// Reads the body of a report. Uptime Kuma can send its webhook in the `query` too. `length` is the
/// announced one.
pub(super) fn read(query: &str, bytes: &[u8], length: Option<u64>) -> Body {
    let (bytes, is_cut) = collector::split_mark(bytes);
    let is_whole = !is_cut && length.is_none_or(|length| length <= bytes.len() as u64);
    let (mut statements, mut vendor) = (Statements::default(), VendorFields::default());
    for (name, value) in query.split(['&', '?']).map(decode_pair) {
        vendor.add(&name, &value);
    }
    let is_json = visit_fields(&lossy(bytes), &mut |name, value| {
        statements.add_field(name, value);
        vendor.add(name, value);
    });
    let sender = vendor.finish(&mut statements);
    Body { bytes: bytes.into(), is_whole, statements, is_json, sender }
}

/// Visits the fields of a body. Returns whether it is a JSON object or list with content.
fn visit_fields(body: &str, visit: Visit<'_>) -> bool {
    let body = body.trim_start_matches('\u{feff}').trim();
    if body.starts_with(['{', '[']) {
        return visit_json(body, visit);
    }
    let (mut count, mut data) = (0, None);
    visit_form(body, &mut |name, value| {
        count += 1;
        if name == "data" && value.starts_with('{') {
            data = Some(String::from(value));
        }
        visit(name, value);
    });
    // The form of Uptime Kuma's webhook only wraps its JSON.
    data.is_some_and(|json| count == 1 && visit_json(&json, visit))
}

/// Visits the fields of a form, or of lines of variables.
fn visit_form(body: &str, visit: Visit<'_>) {
    match body.split_once('=') {
        _ if body.starts_with("--") => visit_parts(body, visit),
        // Variables as `env` prints them.
        _ if body.contains('\n') && body.lines().all(is_variable) => {
            visit_variables(body, is_result_field, visit);
        }
        Some((first_name, _)) if !first_name.contains(char::is_whitespace) => {
            for (name, value) in body.split('&').filter(|pair| pair.contains('=')).map(decode_pair)
            {
                visit(&name, &value);
            }
            // Among variables, a name in lower case or a value of several lines hides no failure.
            if body.split_once('\n').is_some_and(|(first, _)| !first.contains('&')) {
                visit_variables(body, is_exit_field, visit);
            }
        }
        _ => {}
    }
}

/// Visits the members of a JSON object. Returns whether the text is an object or a list with
/// content, even a broken one, and not a log that begins with a bracket.
fn visit_json(text: &str, visit: Visit<'_>) -> bool {
    let mut parser = Parser::new(text);
    let is_json = match (parser.skip(), text[1..].trim_start().chars().next()) {
        // A value that more text follows is the first line of a log.
        (Ok(()), first) => parser.is_blank() && !matches!(first, Some('}' | ']')),
        (Err(_), first) => matches!(first, Some('"' | '{')),
    };
    if is_json {
        visit_members(text, visit);
    }
    is_json
}

/// Visits the members of a JSON object up to any error. A string is decoded, and any other value is
/// as it was written.
fn visit_members(text: &str, visit: Visit<'_>) {
    let mut parser = Parser::new(text);
    let _broken: Result<_, ParseError> = parser.object("object", |parser, key| {
        let start = parser.at();
        parser.skip()?;
        let written = text[start..parser.at()].trim();
        let string = Parser::new(written).text("string").ok().flatten();
        visit(&key, &string.unwrap_or(Cow::Borrowed(written)));
        Ok(())
    });
}

/// Returns a member of a JSON object.
fn member(object: &str, wanted: &str) -> Option<String> {
    let mut found = None;
    visit_members(object, &mut |name, value| {
        if name == wanted {
            found = Some(value.into());
        }
    });
    found
}

fn visit_variables(body: &str, is_wanted: fn(&str) -> bool, visit: Visit<'_>) {
    let all = body.lines().filter_map(|line| line.split_once('='));
    all.filter(|(name, _)| is_wanted(name)).for_each(|(name, value)| visit(name, value));
}

fn is_variable(line: &str) -> bool {
    let is_name_byte = |byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_');
    line.split_once('=').is_some_and(|(name, _)| name.bytes().all(is_name_byte))
}

/// Visits the fields of a `multipart/form-data` body, whose first line is the boundary.
fn visit_parts(text: &str, visit: Visit<'_>) {
    let Some((boundary, rest)) = text.split_once("\r\n") else { return };
    for (head, value) in rest.split(boundary).filter_map(|part| part.split_once("\r\n\r\n")) {
        let name = head.split_once("; name=").and_then(|(_, rest)| rest.split([';', '\r']).next());
        if let Some(name) = name {
            visit(name.trim_matches('"'), value.trim());
        }
    }
}
