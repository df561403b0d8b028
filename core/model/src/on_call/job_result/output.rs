//! Turns the body of a report into the text of the annotation `output`.

use alloc::{string::String, sync::Arc};

use anstyle_parse::{DefaultCharAccumulator, Parser, Perform};

/// Maximum characters of the annotation. A longer output loses its beginning.
const OUTPUT_CHARS_MAX: usize = 1000;

/// How many bytes of a body's end are read. Escape sequences can take up most of them.
const READ_BYTES_MAX: usize = 32 << 10;

/// The text that a terminal would print.
#[derive(Default)]
struct PlainText {
    text: String,
    /// Whether a carriage return has ended the current line, as in a progress bar.
    has_returned: bool,
}

/// Returns the end of a body as text, without escape sequences and other control characters.
pub(in crate::on_call) fn end_of(body: &[u8]) -> Arc<str> {
    let end = String::from_utf8_lossy(&body[body.len().saturating_sub(READ_BYTES_MAX)..]);
    let (mut parser, mut plain) = (Parser::<DefaultCharAccumulator>::new(), PlainText::default());
    for line in end.lines() {
        // CAN ends a sequence that would otherwise swallow the rest, as in binary output.
        line.bytes().chain(*b"\x18\n").for_each(|byte| parser.advance(&mut plain, byte));
    }
    let text = plain.text.trim_end();
    let start = text.char_indices().nth_back(OUTPUT_CHARS_MAX - 1).map_or(0, |(index, _)| index);
    text[start..].trim_start_matches('\n').into()
}

impl PlainText {
    fn push(&mut self, character: char) {
        if core::mem::take(&mut self.has_returned) && character != '\n' {
            self.text.push('\n');
        }
        self.text.push(character);
    }
}

impl Perform for PlainText {
    fn print(&mut self, character: char) {
        if !character.is_control() {
            self.push(character);
        }
    }

    fn execute(&mut self, byte: u8) {
        match byte {
            b'\r' => self.has_returned = !self.text.ends_with('\n'),
            b'\n' | b'\t' => self.push(byte.into()),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_is_the_text_that_a_terminal_would_print() {
        for (body, expected) in [
            (&b"\x1b[1;31mdisk\x1b[0m full\r\n\tretry\n\n"[..], "disk full\n\tretry"),
            (b"\x1b]8;;http://a\x1b\\link\x1b]8;;\x07 \x1b(Bend", "link end"),
            (b"\x1b]0;title without an end\nerror", "error"),
            (b"\r10%\r99%\r\x1b[K\ndone", "10%\n99%\ndone"),
            (b"a\0\x07\x7f\xc2\x9b\xffb", "a\u{fffd}b"),
            (b"", ""),
        ] {
            assert_eq!(&*end_of(body), expected);
        }
    }

    #[test]
    fn the_limit_counts_characters_after_the_escapes_are_gone() {
        let body = "x".repeat(100_000) + &"\x1b[31m\u{e9}\x1b[0m".repeat(999) + "\n";
        assert_eq!(*end_of(body.as_bytes()), String::from("x") + &"\u{e9}".repeat(999));
    }
}
