//! Percent-encoding and decoding.

use alloc::{string::String, vec::Vec};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, percent_encode};

/// A `%` that is not followed by two hex digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid URL escape: % must be followed by two hex digits")]
#[non_exhaustive]
pub struct InvalidEscape {
    /// The byte offset of the `%`.
    pub at: usize,
}

/// The bytes to escape in a path segment or a query value: all but the unreserved ones.
pub const COMPONENT: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// The bytes that Go's `URL.EscapedPath` escapes.
pub const PATH: &AsciiSet = &reserved_except(b"$&+,/:;=@");

/// The bytes that are invalid anywhere in a URL.
const INVALID: &AsciiSet = &reserved_except(b"!#$%&'()*+,/:;=?@[]");

/// Returns the bytes of [`COMPONENT`] without those of `kept`, which must be ASCII.
pub const fn reserved_except(mut kept: &[u8]) -> AsciiSet {
    let mut set = COMPONENT.union(AsciiSet::EMPTY);
    while let [byte, rest @ ..] = kept {
        set = set.remove(*byte);
        kept = rest;
    }
    set
}

/// Appends `text`, percent-encoding the bytes in `set` and all that are not ASCII.
pub fn escape(out: &mut String, text: &str, set: &'static AsciiSet) {
    out.extend(percent_encode(text.as_bytes(), set));
}

/// Appends a path and query, percent-encoding the characters that are invalid in a URL. Existing
/// escapes are kept.
pub fn escape_invalid(out: &mut String, text: &str) {
    escape(out, text, INVALID);
}

/// Escapes a string for a URL query, as Go's `url.QueryEscape`.
pub fn escape_query(text: &str) -> String {
    let chunks = percent_encode(text.as_bytes(), COMPONENT);
    let mut out = String::with_capacity(text.len());
    out.extend(chunks.map(|chunk| if chunk == "%20" { "+" } else { chunk }));
    out
}

/// Decodes `%XX` escapes as Go's `url.PathUnescape`, or as `url.QueryUnescape` if `plus_is_space`.
///
/// # Errors
/// The first invalid escape.
pub fn unescape(text: &str, plus_is_space: bool) -> Result<Vec<u8>, InvalidEscape> {
    check_escapes(text)?;
    let spaced = (plus_is_space && text.contains('+')).then(|| text.replace('+', " "));
    let mut out = Vec::with_capacity(text.len());
    out.extend(percent_decode(spaced.as_deref().unwrap_or(text).as_bytes()));
    Ok(out)
}

/// Decodes `%XX` escapes leniently: invalid ones are kept, and invalid UTF-8 becomes U+FFFD.
pub fn decode(bytes: &[u8]) -> String {
    percent_decode(bytes).decode_utf8_lossy().into_owned()
}

/// Checks that every `%` begins a valid escape.
///
/// # Errors
/// The first invalid escape.
pub fn check_escapes(text: &str) -> Result<(), InvalidEscape> {
    let is_valid = |at: usize| {
        let digits = text.as_bytes().get(at + 1..at + 3);
        digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
    };
    match text.match_indices('%').find(|(at, _)| !is_valid(*at)) {
        Some((at, _)) => Err(InvalidEscape { at }),
        None => Ok(()),
    }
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

    #[test]
    fn only_the_invalid_characters_of_a_url_are_escaped() {
        for c in '\0'..='\u{7f}' {
            let is_valid = c.is_ascii_graphic() && !"\"<>\\^`{|}".contains(c);
            let mut out = String::new();
            escape_invalid(&mut out, c.encode_utf8(&mut [0; 4]));
            assert_eq!(out.len(), if is_valid { 1 } else { 3 }, "{c:?}");
        }
    }

    proptest! {
        #[test]
        fn unescape_reverses_escape_query(text in any::<String>()) {
            prop_assert_eq!(unescape(&escape_query(&text), true), Ok(text.into_bytes()));
        }
    }
}
