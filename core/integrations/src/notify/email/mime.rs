//! MIME encoding of emails: headers, and a text and an HTML part as alternatives.
//!
//! The layout matches that of Alertmanager and Go's library byte for byte: headers are folded only
//! if a line would be too long, values are encoded only if necessary, and parts are
//! quoted-printable. The exception is address headers: addresses must not be in encoded words, so
//! only the display names are encoded.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use super::address::{Mailbox, mailboxes, quote, valid_mailboxes};
use crate::{
    time::{
        Timestamp,
        civil::{Civil, day_number, weekday},
    },
    word,
};

/// The maximum length of a quoted-printable line, including the `=` of a soft line break.
const LINE_MAX: usize = 76;
/// The maximum length of a header line, and the line length when folding.
const HEADER_MAX: usize = 998;
const FOLDED_MAX: usize = 78;
/// What fits between `=?utf-8?q?` and `?=` in an encoded word of 75 characters.
const WORD_MAX: usize = 63;

/// Writes a mail: these headers in this order, and the parts that are not empty.
pub(super) fn message(
    headers: &[(String, String)],
    boundary: &str,
    text: &str,
    html: &str,
) -> Vec<u8> {
    // Typical headers and escapes fit without growing the buffer.
    let mut out = Vec::with_capacity(1024 + (text.len() + html.len()) * 9 / 8);
    let mut line = |name: &str, value: &str| {
        append(&mut out, &[&folded([name, ": ", value].concat()), "\r\n"]);
    };
    for (name, value) in headers {
        line(name, value);
    }
    line("Content-Type", &format!("multipart/alternative;  boundary={boundary}"));
    line("MIME-Version", "1.0");
    for (kind, part) in [("plain", text), ("html", html)] {
        if part.is_empty() {
            continue;
        }
        let encoding = "\r\nContent-Transfer-Encoding: quoted-printable\r\n";
        append(&mut out, &["\r\n--", boundary, encoding]);
        append(&mut out, &["Content-Type: text/", kind, "; charset=UTF-8\r\n\r\n"]);
        quoted_printable(part.as_bytes(), &mut out);
    }
    if text.is_empty() && html.is_empty() {
        append(&mut out, &["\r\n"]);
    }
    append(&mut out, &["\r\n--", boundary, "--\r\n"]);
    out
}

fn append(out: &mut Vec<u8>, texts: &[&str]) {
    texts.iter().for_each(|text| out.extend_from_slice(text.as_bytes()));
}

/// Folds a header line at spaces if it is too long for mail servers.
fn folded(line: String) -> String {
    if line.len() <= HEADER_MAX {
        return line;
    }
    let mut out = String::with_capacity(line.len() + line.len() / 32);
    let mut column = 0;
    for (number, word) in line.split(' ').enumerate() {
        // Do not fold between the name and the first word of the value.
        if number > 1 && column + 1 + word.len() > FOLDED_MAX {
            out.push_str("\r\n");
            column = 0;
        }
        if number > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += word.len();
    }
    out
}

/// Returns whether a header's value is a list of addresses.
pub(super) fn has_addresses(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let name = name.strip_prefix("resent-").unwrap_or(&name);
    matches!(name, "from" | "to" | "cc" | "bcc" | "sender" | "reply-to")
}

/// Formats a list of addresses for a header: unchanged if possible, otherwise with display names
/// encoded as needed and with spaces at which a long line can be folded.
pub(super) fn addresses(text: &str) -> String {
    let is_plain = text.bytes().all(|b| matches!(b, b' '..=b'~' | b'\t'));
    if is_plain && text.len() < HEADER_MAX - FOLDED_MAX && mailboxes(text).is_ok() {
        return text.to_string();
    }
    let (found, _) = valid_mailboxes(text);
    if found.is_empty() {
        return header_value(text);
    }
    let written = found.iter().map(|Mailbox { name, address }| {
        let is_atoms = name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b' ');
        match name.is_ascii() {
            _ if name.is_empty() => address.clone(),
            true if is_atoms => format!("{name} <{address}>"),
            true => format!("{} <{address}>", quote(name)),
            false => format!("{} <{address}>", encoded_words(name, is_plain_in_name)),
        }
    });
    written.collect::<Vec<String>>().join(", ")
}

/// Encodes a whole header value with the Q encoding of RFC 2047, if necessary.
pub(super) fn header_value(text: &str) -> String {
    // Encoded words can be folded, which a long run without spaces cannot.
    let can_fold = text.split(' ').all(|word| word.len() < HEADER_MAX - FOLDED_MAX);
    if can_fold && text.bytes().all(|b| matches!(b, b' '..=b'~' | b'\t')) {
        return text.to_string();
    }
    encoded_words(text, |c| matches!(c, ' '..='~') && !matches!(c, '=' | '?' | '_'))
}

/// Returns whether a character needs no escape in an encoded display name (RFC 2047, section 5).
fn is_plain_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, ' ' | '!' | '*' | '+' | '-' | '/')
}

fn encoded_words(text: &str, needs_no_escape: fn(char) -> bool) -> String {
    let mut out = String::from("=?utf-8?q?");
    let mut used = 0;
    for c in text.chars() {
        let is_plain = needs_no_escape(c);
        let width = if is_plain { 1 } else { 3 * c.len_utf8() };
        if used + width > WORD_MAX {
            out.push_str("?= =?utf-8?q?");
            used = 0;
        }
        used += width;
        match c {
            ' ' => out.push('_'),
            c if is_plain => out.push(c),
            c => out.extend(c.encode_utf8(&mut [0; 4]).bytes().flat_map(escape).map(char::from)),
        }
    }
    out.push_str("?=");
    out
}

/// Encodes text as quoted-printable. All line breaks become CR LF, and whitespace before them is
/// escaped.
fn quoted_printable(mut rest: &[u8], out: &mut Vec<u8>) {
    let mut column = 0;
    loop {
        let mut literal = rest.split_off(..literal_prefix(rest)).unwrap_or_default();
        while let Some(line) = literal.split_off(..LINE_MAX - 1 - column) {
            out.extend_from_slice(line);
            column += line.len();
            if literal.is_empty() {
                break;
            }
            soft_break(&mut column, out);
        }
        out.extend_from_slice(literal);
        column += literal.len();
        rest = match rest {
            [] => return escape_last_blank(column, out),
            [b'\r', b'\n', rest @ ..] | [b'\r' | b'\n', rest @ ..] => {
                escape_last_blank(column, out);
                out.extend_from_slice(b"\r\n");
                column = 0;
                rest
            }
            [byte, rest @ ..] => {
                push_escaped(*byte, &mut column, out);
                rest
            }
        };
    }
}

/// Returns the number of leading bytes that quoted-printable does not escape within a line.
fn literal_prefix(bytes: &[u8]) -> usize {
    // Without an early exit, a block is checked with vector instructions.
    let is_printable = |byte: &u8| matches!(byte, b' '..=b'~') & (*byte != b'=');
    let is_all = |block: &&[u8; 16]| block.iter().fold(true, |all, byte| all & is_printable(byte));
    let marks = |word| {
        word::below(word, b' ')
            | word::equal(word, b'=')
            | word::equal(word, 0x7f)
            | word::beyond_ascii(word)
    };
    let mut length = 16 * bytes.as_chunks().0.iter().take_while(is_all).count();
    loop {
        length += word::run(&bytes[length..], marks);
        if bytes.get(length) != Some(&b'\t') {
            return length;
        }
        length += 1;
    }
}

/// Escapes whitespace at the end of a line, which mail servers may strip.
fn escape_last_blank(column: usize, out: &mut Vec<u8>) {
    if column > 0
        && let Some(blank) = out.pop_if(|last| matches!(last, b' ' | b'\t'))
    {
        push_escaped(blank, &mut (column - 1), out);
    }
}

#[inline]
fn push_escaped(byte: u8, column: &mut usize, out: &mut Vec<u8>) {
    if *column + 3 > LINE_MAX - 1 {
        soft_break(column, out);
    }
    out.extend_from_slice(&escape(byte));
    *column += 3;
}

fn soft_break(column: &mut usize, out: &mut Vec<u8>) {
    out.extend_from_slice(b"=\r\n");
    *column = 0;
}

fn escape(byte: u8) -> [u8; 3] {
    let digit = |value: u8| b"0123456789ABCDEF"[usize::from(value)];
    [b'=', digit(byte >> 4), digit(byte & 15)]
}

/// Formats a time for the `Date` header, in UTC.
pub(super) fn date(at: Timestamp) -> String {
    const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let Civil { year, month, day, hour, minute, second, .. } = Civil::at(at, 0);
    let weekday = DAYS[usize::from(weekday(day_number(year, month, day)))];
    let month = MONTHS[usize::from(month - 1)];
    format!("{weekday}, {day:02} {month} {year:04} {hour:02}:{minute:02}:{second:02} +0000")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn encoded(text: &str) -> String {
        let mut out = Vec::new();
        quoted_printable(text.as_bytes(), &mut out);
        String::from_utf8(out).expect("it is ASCII")
    }

    #[test]
    fn values_are_encoded_where_they_must_be() {
        assert_eq!(header_value("[FIRING:1]  (a = b)?"), "[FIRING:1]  (a = b)?");
        assert_eq!(header_value("Sübject firing \n x"), "=?utf-8?q?S=C3=BCbject_firing_=0A_x?=");
        assert_eq!(header_value("Jürgen <x@y>"), "=?utf-8?q?J=C3=BCrgen_<x@y>?=");
        assert_eq!(header_value("a=b?c_d ü"), "=?utf-8?q?a=3Db=3Fc=5Fd_=C3=BC?=");
        let long = header_value(&"ä".repeat(12));
        let word = "=C3=A4".repeat(10);
        assert_eq!(long, format!("=?utf-8?q?{word}?= =?utf-8?q?=C3=A4=C3=A4?="));
    }

    #[test]
    fn only_the_names_of_addresses_are_encoded() {
        assert_eq!(addresses("Ops  <a@b>,c@d"), "Ops  <a@b>,c@d");
        assert_eq!(
            addresses("Jürgen Groß <x@y>, \"Ops, Night\" <a@b>, Team <t@b>, c@d"),
            "=?utf-8?q?J=C3=BCrgen_Gro=C3=9F?= <x@y>, \"Ops, Night\" <a@b>, Team <t@b>, c@d"
        );
        assert_eq!(addresses("\"Doe, Jö\" <j@b>"), "=?utf-8?q?Doe=2C_J=C3=B6?= <j@b>");
        // A non-ASCII address is unchanged: the email is sent only to servers with SMTPUTF8.
        assert_eq!(addresses("a@bücher.example"), "a@xn--bcher-kva.example");
        assert_eq!(addresses("Bär <bär@b>"), "=?utf-8?q?B=C3=A4r?= <bär@b>");
        assert_eq!(addresses("not ä list"), "=?utf-8?q?not_=C3=A4_list?=");
    }

    #[test]
    fn long_headers_are_folded() {
        let to: Vec<String> = (0..60).map(|n| format!("person-{n:02}@example.com")).collect();
        for text in [to.join(","), to.join(", ")] {
            let headers = [("To".to_string(), addresses(&text))];
            let mail = String::from_utf8(message(&headers, "B", "", "")).expect("a text");
            assert!(mail.lines().all(|line| line.len() <= FOLDED_MAX), "{mail}");
            let (header, _) = mail.split_once("\r\nContent-Type").expect("the next header");
            assert_eq!(header.replace("\r\n", ""), format!("To: {}", to.join(", ")));
        }
    }

    #[test]
    fn text_is_wrapped_and_escaped() {
        assert_eq!(encoded("a=b\tü\nc \r\nd\t\re"), "a=3Db\t=C3=BC\r\nc=20\r\nd=09\r\ne");
        assert_eq!(encoded(&"x".repeat(75)), "x".repeat(75));
        assert_eq!(encoded(&"x".repeat(76)), format!("{}=\r\nx", "x".repeat(75)));
        assert_eq!(
            encoded(&format!("{}ü", "x".repeat(73))),
            format!("{}=\r\n=C3=BC", "x".repeat(73))
        );
        // An escaped space is wider than a literal one.
        assert_eq!(encoded(&format!("{} ", "x".repeat(74))), format!("{}=\r\n=20", "x".repeat(74)));
        assert_eq!(encoded(&format!("{} ", "x".repeat(72))), format!("{}=20", "x".repeat(72)));
        assert_eq!(encoded(" \n\n "), "=20\r\n\r\n=20");
    }

    #[test]
    fn dates_have_the_rfc_5322_format() {
        assert_eq!(date(Timestamp::from_parts(0, 0)), "Thu, 01 Jan 1970 00:00:00 +0000");
        assert_eq!(
            date(Timestamp::from_parts(1_709_251_201, 5)),
            "Fri, 01 Mar 2024 00:00:01 +0000"
        );
    }

    #[test]
    fn a_mail_without_parts_is_one_boundary() {
        let headers = [("A".to_string(), "b".to_string())];
        let expected = "A: b\r\nContent-Type: multipart/alternative;  boundary=B\r\n\
                        MIME-Version: 1.0\r\n\r\n\r\n--B--\r\n";
        assert_eq!(message(&headers, "B", "", ""), expected.as_bytes());
    }

    proptest! {
        #[test]
        fn quoted_printable_is_short_and_can_be_read(text in "[a-c=ü \t\n\u{0}]{0,300}") {
            let written = encoded(&text);
            let mut read: Vec<u8> = Vec::new();
            for line in written.split("\r\n") {
                prop_assert!(line.len() <= LINE_MAX, "{}", line.len());
                prop_assert!(!line.ends_with([' ', '\t']));
                let (line, is_soft) = line.strip_suffix('=').map_or((line, false), |l| (l, true));
                let mut pieces = line.split('=');
                read.extend(pieces.next().unwrap_or_default().bytes());
                for piece in pieces {
                    let byte = u8::from_str_radix(&piece[..2], 16);
                    read.push(byte.expect("two digits"));
                    read.extend(piece[2..].bytes());
                }
                if !is_soft {
                    read.push(b'\n');
                }
            }
            prop_assert_eq!(read.strip_suffix(b"\n"), Some(text.as_bytes()));
        }

        #[test]
        fn a_line_is_filled_before_it_is_wrapped(text in "([a-z\t]{0,90}[=ü\u{7f}]?){0,4}x") {
            let (mut expected, mut column) = (String::new(), 0);
            for byte in text.bytes() {
                let is_literal = byte.is_ascii_lowercase() || byte == b'\t';
                let escaped = format!("={byte:02X}");
                let unit = if is_literal { char::from(byte).into() } else { escaped };
                if column + unit.len() > 75 {
                    expected += "=\r\n";
                    column = 0;
                }
                expected += &unit;
                column += unit.len();
            }
            prop_assert_eq!(encoded(&text), expected);
        }

        #[test]
        fn no_value_breaks_its_line(text in any::<String>()) {
            let value = header_value(&text);
            prop_assert!(value.bytes().all(|b| matches!(b, b' '..=b'~' | b'\t')));
        }
    }
}
