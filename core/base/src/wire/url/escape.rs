//! Percent-encoding and decoding.

use alloc::{string::String, vec::Vec};

/// A `%` that is not followed by two hex digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid URL escape: % must be followed by two hex digits")]
#[non_exhaustive]
pub struct InvalidEscape {
    /// The byte offset of the `%`.
    pub at: usize,
}

/// Returns whether a byte needs no escape in any part of a URL.
#[inline]
pub const fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'~')
}

/// Appends `text`, percent-encoding every byte except the ASCII bytes that `keep` accepts.
pub fn escape(out: &mut String, text: &str, keep: impl Fn(u8) -> bool) {
    for byte in text.bytes() {
        if byte.is_ascii() && keep(byte) {
            out.push(char::from(byte));
        } else {
            push_escape(out, byte);
        }
    }
}

/// Appends a path and query, percent-encoding the characters that are invalid in a URL. Existing
/// escapes are kept.
pub fn escape_invalid(out: &mut String, text: &str) {
    escape(out, text, |byte| {
        byte.is_ascii_graphic()
            && !matches!(byte, b'"' | b'<' | b'>' | b'\\' | b'^' | b'`' | b'{' | b'|' | b'}')
    });
}

/// Escapes a string for a URL query, as Go's `url.QueryEscape`.
pub fn escape_query(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b' ' => out.push('+'),
            _ if is_unreserved(byte) => out.push(char::from(byte)),
            _ => push_escape(&mut out, byte),
        }
    }
    out
}

/// Decodes `%XX` escapes as Go's `url.PathUnescape`, or as `url.QueryUnescape` if `plus_is_space`.
///
/// # Errors
/// The first invalid escape.
pub fn unescape(text: &str, plus_is_space: bool) -> Result<Vec<u8>, InvalidEscape> {
    let bytes = text.as_bytes();
    let mut out = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        out.push(match byte {
            b'%' => escaped_byte(bytes, at).ok_or(InvalidEscape { at })?,
            b'+' if plus_is_space => b' ',
            byte => byte,
        });
        at += if byte == b'%' { 3 } else { 1 };
    }
    Ok(out)
}

/// Decodes `%XX` escapes leniently: invalid ones are kept, and invalid UTF-8 becomes U+FFFD.
pub fn decode(bytes: &[u8]) -> String {
    let mut out = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        let escaped = if byte == b'%' { escaped_byte(bytes, at) } else { None };
        out.push(escaped.unwrap_or(byte));
        at += if escaped.is_some() { 3 } else { 1 };
    }
    String::from_utf8_lossy(&out).into_owned()
}

/// Checks that every `%` begins a valid escape.
pub(super) fn check_escapes(text: &str) -> Result<(), InvalidEscape> {
    match text.match_indices('%').find(|(at, _)| escaped_byte(text.as_bytes(), *at).is_none()) {
        Some((at, _)) => Err(InvalidEscape { at }),
        None => Ok(()),
    }
}

/// Returns the value of the two hex digits after the `%` at offset `at`.
fn escaped_byte(bytes: &[u8], at: usize) -> Option<u8> {
    let digit = |at: usize| char::from(*bytes.get(at)?).to_digit(16);
    Some((digit(at + 1)? * 16 + digit(at + 2)?) as u8)
}

fn push_escape(out: &mut String, byte: u8) {
    const DIGITS: &[u8; 16] = b"0123456789ABCDEF";
    out.push('%');
    out.push(char::from(DIGITS[usize::from(byte >> 4)]));
    out.push(char::from(DIGITS[usize::from(byte & 0xf)]));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn invalid_escapes_are_kept_or_located() {
        assert_eq!(decode(b"%41+%%42%zz%ff%4"), "A+%B%zz\u{fffd}%4");
        assert_eq!(unescape("a+%2b", false), Ok(b"a++".into()));
        assert_eq!(unescape("a+%2b", true), Ok(b"a +".into()));
        assert_eq!(unescape("%41%4", false), Err(InvalidEscape { at: 3 }));
        assert_eq!(unescape("%+1", true), Err(InvalidEscape { at: 0 }));
    }

    proptest! {
        #[test]
        fn unescape_reverses_escape_query(text in any::<String>()) {
            prop_assert_eq!(unescape(&escape_query(&text), true), Ok(text.into_bytes()));
        }
    }
}
