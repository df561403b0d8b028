//! The escapers, each of which makes a value safe for one kind of context.

use alloc::{
    borrow::Cow,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::url::escape_query;

use super::{
    attribute::{self, Kind},
    transition::{decode_css, is_js_ident, strip_tags},
};
use crate::{
    escaper::Escaper,
    json::to_json,
    print::sprint,
    value::{Safe, Value},
};

/// The replacement for a value that cannot be made safe.
const FAILSAFE: &str = "ZgotmplZ";

impl Escaper {
    /// Escapes a string that is trusted as `safe`. Returns `None` if it is unchanged, as most are.
    pub(super) fn apply(self, text: &str, safe: Option<Safe>, max: usize) -> Option<String> {
        let is_html = safe == Some(Safe::Html);
        let is_plain = || !text.bytes().any(|byte| HAS_ENTITY[usize::from(byte)]);
        Some(match self {
            Self::Attr | Self::Html | Self::RcData if is_plain() => return None,
            Self::Attr if is_html => replace(&strip_tags(text), |c| plain_html(c, false), true),
            Self::Html if is_html => return None,
            Self::RcData if is_html => replace(text, |c| plain_html(c, false), true),
            Self::Attr | Self::Html | Self::RcData => replace(text, |c| plain_html(c, true), true),
            Self::NoSpace if text.is_empty() => FAILSAFE.into(),
            Self::NoSpace if is_html => replace(&strip_tags(text), |c| no_space(c, false), false),
            Self::NoSpace => replace(text, |c| no_space(c, true), false),
            Self::Comment => String::new(),
            Self::Css => css(text),
            Self::CssValue => css_value(text),
            Self::HtmlName => html_name(text),
            Self::JsRegexp if text.is_empty() => "(?:)".into(),
            Self::JsRegexp => replace_js(text, js_regexp),
            Self::JsStr => replace_js(text, js_str),
            Self::JsTmplLit => replace_js(text, js_template),
            Self::JsVal => js_value(&Value::text(text), max),
            Self::Srcset => srcset(text, safe),
            Self::UrlEscape => url(text, safe == Some(Safe::Url)),
            Self::UrlNormalize => url(text, true),
            Self::UrlFilter if safe == Some(Safe::Url) || is_safe_url(text) => return None,
            Self::UrlFilter => format!("#{FAILSAFE}"),
            Self::AuthorHtml => escape_html(text),
            Self::AuthorUrlQuery => escape_query(text),
        })
    }
}

/// Returns a value as a string, with the content type it is trusted as. Nil is the empty string.
pub(super) fn stringify(value: &Value, max: usize) -> (Cow<'_, str>, Option<Safe>) {
    match value {
        Value::Nil => ("".into(), None),
        Value::Str(text) => (Cow::Borrowed(text), None),
        Value::Safe(safe, text) => (Cow::Borrowed(text), Some(*safe)),
        value => (sprint(core::slice::from_ref(value), max).into(), None),
    }
}

/// Escapes HTML special characters.
pub(crate) fn escape_html(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\0' => out.push('\u{fffd}'),
            '"' => out.push_str("&#34;"),
            '\'' => out.push_str("&#39;"),
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            c => out.push(c),
        }
    }
    out
}

fn replace(
    text: &str,
    entity: impl Fn(char) -> Option<&'static str>,
    all_characters: bool,
) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match entity(c) {
            Some(entity) => out.push_str(entity),
            // Some browsers end an unquoted attribute at Unicode noncharacters.
            None if !all_characters
                && matches!(c, '\u{fdd0}'..='\u{fdef}' | '\u{fff0}'..='\u{ffff}') =>
            {
                out.push_str(&format!("&#x{:x};", u32::from(c)));
            }
            None => out.push(c),
        }
    }
    out
}

/// Whether [`plain_html`] replaces a byte. All characters with an entity are ASCII.
const HAS_ENTITY: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < 0x80_u8 {
        table[byte as usize] = plain_html(byte as char, true).is_some();
        byte += 1;
    }
    table
};

const fn plain_html(c: char, amp: bool) -> Option<&'static str> {
    Some(match c {
        '\0' => "\u{fffd}",
        '"' => "&#34;",
        '&' if amp => "&amp;",
        '\'' => "&#39;",
        '+' => "&#43;",
        '<' => "&lt;",
        '>' => "&gt;",
        _ => return None,
    })
}

const fn no_space(c: char, amp: bool) -> Option<&'static str> {
    Some(match c {
        '\0' => "&#xfffd;",
        '\t' => "&#9;",
        '\n' => "&#10;",
        '\u{b}' => "&#11;",
        '\u{c}' => "&#12;",
        '\r' => "&#13;",
        ' ' => "&#32;",
        '=' => "&#61;",
        '`' => "&#96;",
        _ => return plain_html(c, amp),
    })
}

fn html_name(text: &str) -> String {
    let name = text.to_lowercase();
    let letters = name.bytes().all(|b| b.is_ascii_digit() || b.is_ascii_lowercase());
    if name.is_empty() || !letters || attribute::kind(&name) != Kind::Plain {
        return FAILSAFE.into();
    }
    name
}

/// Only the schemes http, https and mailto, or none, are safe.
fn is_safe_url(text: &str) -> bool {
    match text.split_once(':') {
        Some((scheme, _)) if !scheme.contains('/') => {
            ["http", "https", "mailto"].iter().any(|safe| scheme.eq_ignore_ascii_case(safe))
        }
        _ => true,
    }
}

fn url(text: &str, normalize: bool) -> String {
    let bytes = text.as_bytes();
    let mut out = String::with_capacity(text.len());
    let mut copied = 0;
    for (i, byte) in bytes.iter().enumerate() {
        let hex = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_hexdigit);
        let keep = match byte {
            b'!' | b'#' | b'$' | b'&' | b'*' | b'+' | b',' | b'/' | b':' | b';' | b'=' | b'?'
            | b'@' | b'[' | b']' => normalize,
            b'-' | b'.' | b'_' | b'~' => true,
            b'%' => normalize && hex(i + 1) && hex(i + 2),
            _ => byte.is_ascii_alphanumeric(),
        };
        if !keep {
            // The kept bytes are ASCII, so a run of them is on character boundaries.
            out.push_str(text.get(copied..i).unwrap_or_default());
            out.push_str(&format!("%{byte:02x}"));
            copied = i + 1;
        }
    }
    out + &text[copied..]
}

fn srcset(text: &str, safe: Option<Safe>) -> String {
    if safe == Some(Safe::Url) {
        return url(text, true).replace(',', "%2c");
    }
    let space = |c: char| matches!(c, ' ' | '\t' | '\n' | '\u{c}' | '\r');
    let candidate = |part: &str| {
        let trimmed = part.trim_start_matches(space);
        let (before, rest) = part.split_at(part.len() - trimmed.len());
        let (address, tail) = rest.split_at(rest.find(space).unwrap_or(rest.len()));
        if is_safe_url(address) && tail.chars().all(|c| space(c) || c.is_ascii_alphanumeric()) {
            return format!("{before}{}{tail}", url(address, true));
        }
        format!("#{FAILSAFE}")
    };
    let parts: Vec<String> = text.split(',').map(candidate).collect();
    parts.join(",")
}

fn css(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\0' | '\t' | '\n' | '\u{c}' | '\r' | '"' | '&' | '\'' | '(' | ')' | '+' | '/'
            | ':' | ';' | '<' | '>' | '{' | '}' => {
                out.push_str(&format!("\\{:x}", u32::from(c)));
                // A space keeps the next character from being read as part of the escape.
                let runs_on = |next: &char| {
                    next.is_ascii_hexdigit() || matches!(next, ' ' | '\t' | '\n' | '\u{c}' | '\r')
                };
                if chars.peek().is_none_or(runs_on) {
                    out.push(' ');
                }
            }
            '\\' => out.push_str("\\\\"),
            c => out.push(c),
        }
    }
    out
}

fn css_value(text: &str) -> String {
    let decoded = decode_css(text);
    let unsafe_character = |c: char| {
        matches!(
            c,
            '\0' | '"'
                | '\''
                | '('
                | ')'
                | '/'
                | ';'
                | '@'
                | '['
                | '\\'
                | ']'
                | '`'
                | '{'
                | '}'
                | '<'
                | '>'
        )
    };
    let names: String = decoded
        .chars()
        .filter(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
        .map(|c| c.to_ascii_lowercase())
        .collect();
    if decoded.contains(unsafe_character)
        || decoded.contains("--")
        || names.contains("expression")
        || names.contains("mozbinding")
    {
        return FAILSAFE.into();
    }
    decoded
}

fn replace_js(text: &str, special: impl Fn(char) -> Option<&'static str>) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\u{c}' => out.push_str("\\f"),
            '\r' => out.push_str("\\r"),
            '\0'..='\u{1f}' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            c => match special(c) {
                Some(escape) => out.push_str(escape),
                None => out.push(c),
            },
        }
    }
    out
}

const fn js_str(c: char) -> Option<&'static str> {
    Some(match c {
        '"' => "\\u0022",
        '`' => "\\u0060",
        '&' => "\\u0026",
        '\'' => "\\u0027",
        '+' => "\\u002b",
        '/' => "\\/",
        '<' => "\\u003c",
        '>' => "\\u003e",
        '\\' => "\\\\",
        _ => return None,
    })
}

const fn js_template(c: char) -> Option<&'static str> {
    Some(match c {
        '$' => "\\u0024",
        '{' => "\\u007b",
        '}' => "\\u007d",
        _ => return js_str(c),
    })
}

const fn js_regexp(c: char) -> Option<&'static str> {
    Some(match c {
        '$' => "\\$",
        '(' => "\\(",
        ')' => "\\)",
        '*' => "\\*",
        '-' => "\\-",
        '.' => "\\.",
        '?' => "\\?",
        '[' => "\\[",
        ']' => "\\]",
        '^' => "\\^",
        '{' => "\\{",
        '|' => "\\|",
        '}' => "\\}",
        '`' => return None,
        _ => return js_str(c),
    })
}

/// Writes a value as a JavaScript expression: JSON, except that a `fmt.Stringer` becomes a string.
pub(super) fn js_value(value: &Value, max: usize) -> String {
    let shown = match value {
        Value::Time(_) => None,
        value => value.stringer(),
    };
    let shown = shown.map(Value::text);
    let json = match to_json(shown.as_ref().unwrap_or(value), max) {
        Ok(json) => json,
        Err(error) => {
            let error = error.to_string().replace("*/", "* /").replace("</script", "\\x3C/script");
            return format!(" /* {error} */null ", error = error.replace("<!--", "\\x3C!--"));
        }
    };
    let bytes = json.as_bytes();
    let ident = |byte: Option<&u8>| byte.is_some_and(|byte| is_js_ident(*byte));
    if ident(bytes.first()) || ident(bytes.last()) { format!(" {json} ") } else { json }
}
