//! Go's string literals: quoting and unquoting as `strconv` does.

use alloc::{string::String, vec::Vec};

use campana_base::go_literal::{push_quoted, unquote_char};
use campana_labels::quote::is_printable;

/// Quotes a string with double quotes.
pub(super) fn quote(text: &str) -> String {
    quote_with(text, '"', false)
}

/// Quotes a string; `ascii` escapes everything that is not ASCII.
pub(super) fn quote_with(text: &str, quote: char, ascii: bool) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push(quote);
    for c in text.chars() {
        push_quoted(&mut out, c, quote, |c| is_printable(c) && (!ascii || c.is_ascii()));
    }
    out.push(quote);
    out
}

/// Parses a quoted literal; a raw one loses carriage returns. Returns `None` if it is malformed.
/// Each invalid UTF-8 byte becomes U+FFFD.
pub(super) fn unquote(literal: &str) -> Option<String> {
    if let Some(raw) = literal.strip_prefix('`') {
        return Some(raw.strip_suffix('`')?.replace('\r', ""));
    }
    let mut rest = literal.strip_circumfix('"', '"')?;
    let mut out = Vec::with_capacity(rest.len());
    while !rest.is_empty() {
        let (unit, after) = unquote_char(rest, '"')?;
        unit.push_to(&mut out);
        rest = after;
    }
    Some(lossy(&out))
}

/// Converts bytes to a string as Go's encoders do: each invalid UTF-8 byte becomes one U+FFFD.
pub(super) fn lossy(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        out.push_str(chunk.valid());
        out.extend(chunk.invalid().iter().map(|_| '\u{fffd}'));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn combining_marks_are_printable() {
        assert_eq!(quote("\u{e01}\u{e31} \u{915}\u{94d}"), "\"\u{e01}\u{e31} \u{915}\u{94d}\"");
        assert_eq!(quote("\u{ad}\u{200b}"), r#""\u00ad\u200b""#);
    }
}
