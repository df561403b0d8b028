//! Go's string literals: quoting and unquoting as `strconv` does.

use alloc::{string::String, vec::Vec};

use crate::wire::literal::{push_quoted, unquote_char};

/// Returns whether Go counts the character as printable (`strconv.IsPrint`): letters, marks,
/// numbers, punctuation, symbols and the space.
pub(super) fn is_print(c: char) -> bool {
    // Rust's `escape_debug` uses the same property, but also escapes quotes and grapheme extenders.
    match c {
        ' '..='~' => true,
        '\u{0}'..='\u{a0}' | '\u{ad}' => false,
        _ if is_extender(c) => true,
        _ => c.escape_debug().len() == 1,
    }
}

/// Combining marks, which Rust escapes in debug output and Go prints.
const fn is_extender(c: char) -> bool {
    matches!(c, '\u{300}'..='\u{36f}' | '\u{483}'..='\u{489}' | '\u{591}'..='\u{5bd}'
        | '\u{610}'..='\u{61a}' | '\u{64b}'..='\u{65f}' | '\u{900}'..='\u{902}'
        | '\u{1ab0}'..='\u{1ace}' | '\u{1dc0}'..='\u{1dff}' | '\u{20d0}'..='\u{20f0}'
        | '\u{fe00}'..='\u{fe0f}' | '\u{fe20}'..='\u{fe2f}')
}

/// Quotes a string with double quotes.
pub(super) fn quote(text: &str) -> String {
    quote_with(text, '"', false)
}

/// Quotes a string; `ascii` escapes everything that is not ASCII.
pub(super) fn quote_with(text: &str, quote: char, ascii: bool) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push(quote);
    for c in text.chars() {
        push_quoted(&mut out, c, quote, |c| is_print(c) && (!ascii || c.is_ascii()));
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
    let mut rest = literal.strip_prefix('"')?.strip_suffix('"')?;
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
