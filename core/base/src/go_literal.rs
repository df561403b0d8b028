//! The escapes of Go's string and character literals, as `strconv` writes and reads them.

use alloc::{string::String, vec::Vec};
use core::fmt::Write as _;

/// Appends a character inside a literal that is delimited by `quote`. A character for which
/// `is_printable` is false is escaped.
#[inline]
pub fn push_quoted(out: &mut String, c: char, quote: char, is_printable: impl Fn(char) -> bool) {
    if c == quote || c == '\\' {
        out.push('\\');
        out.push(c);
    } else if is_printable(c) {
        out.push(c);
    } else {
        push_escape(out, c);
    }
}

/// One element of a literal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unit {
    /// The value of a `\x` or octal escape, which may be part of a UTF-8 sequence.
    Byte(u8),
    /// A character, escaped or not.
    Char(char),
}

impl Unit {
    /// Appends the byte, or the character in UTF-8.
    pub fn push_to(self, out: &mut Vec<u8>) {
        match self {
            Self::Byte(byte) => out.push(byte),
            Self::Char(c) => out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }

    /// Returns the value of the byte or the code point.
    pub const fn code(self) -> u32 {
        match self {
            Self::Byte(byte) => byte as u32,
            Self::Char(c) => c as u32,
        }
    }
}

/// Reads one character or escape from the inside of a literal that is delimited by `quote`, and
/// returns it with the remaining input. Returns `None` if it is malformed.
pub fn unquote_char(text: &str, quote: char) -> Option<(Unit, &str)> {
    let mut chars = text.chars();
    let first = chars.next()?;
    if first == quote {
        return None;
    }
    if first != '\\' {
        return Some((Unit::Char(first), chars.as_str()));
    }
    let c = chars.next()?;
    let rest = chars.as_str();
    let plain = |c| Some((Unit::Char(c), rest));
    match c {
        'a' => plain('\u{7}'),
        'b' => plain('\u{8}'),
        'f' => plain('\u{c}'),
        'n' => plain('\n'),
        'r' => plain('\r'),
        't' => plain('\t'),
        'v' => plain('\u{b}'),
        '\\' => plain('\\'),
        '\'' | '"' if c == quote => plain(c),
        'x' => {
            let (code, rest) = digits(rest, 2, 16)?;
            Some((Unit::Byte(u8::try_from(code).ok()?), rest))
        }
        'u' | 'U' => {
            let (code, rest) = digits(rest, if c == 'u' { 4 } else { 8 }, 16)?;
            Some((Unit::Char(char::from_u32(code)?), rest))
        }
        '0'..='7' => {
            let (code, rest) = digits(&text[1..], 3, 8)?;
            Some((Unit::Byte(u8::try_from(code).ok()?), rest))
        }
        _ => None,
    }
}

fn push_escape(out: &mut String, c: char) {
    match c {
        '\x07' => out.push_str("\\a"),
        '\x08' => out.push_str("\\b"),
        '\x0c' => out.push_str("\\f"),
        '\n' => out.push_str("\\n"),
        '\r' => out.push_str("\\r"),
        '\t' => out.push_str("\\t"),
        '\x0b' => out.push_str("\\v"),
        c => {
            let code = u32::from(c);
            match code {
                0..0x80 => write!(out, "\\x{code:02x}"),
                0x80..0x1_0000 => write!(out, "\\u{code:04x}"),
                _ => write!(out, "\\U{code:08x}"),
            }
            .expect("writing to a String cannot fail");
        }
    }
}

/// Reads exactly `count` digits, at most eight.
fn digits(text: &str, count: usize, radix: u32) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at_checked(count)?;
    let number = digits.chars().try_fold(0_u32, |n, c| Some(n * radix + c.to_digit(radix)?))?;
    Some((number, rest))
}
