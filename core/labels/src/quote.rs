//! Quoting and unquoting as in Go's `strconv.Quote` and `strconv.Unquote`.

mod printable;

use alloc::{string::String, vec::Vec};

use campana_base::{
    go_literal::{push_quoted, unquote_char},
    swar,
};

/// Appends `text` as a double-quoted Go string literal.
pub fn quote_into(out: &mut String, text: &str) {
    out.push('"');
    let mut rest = text;
    loop {
        let (plain, special) = rest.split_at(plain_run(rest.as_bytes()));
        out.push_str(plain);
        let mut chars = special.chars();
        let Some(c) = chars.next() else { break };
        push_quoted(out, c, '"', is_printable);
        rest = chars.as_str();
    }
    out.push('"');
}

/// Returns the number of leading bytes that are printable ASCII and need no escape. For most
/// strings that is all of them.
fn plain_run(bytes: &[u8]) -> usize {
    swar::run(bytes, |word| {
        swar::below(word, b' ')
            | swar::equal(word, b'"')
            | swar::equal(word, b'\\')
            | swar::equal(word, 0x7f)
            | swar::beyond_ascii(word)
    })
}

/// Returns `text` as a double-quoted Go string literal.
pub fn quote(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    quote_into(&mut out, text);
    out
}

/// Reads a double-quoted Go string literal with all of Go's escapes.
///
/// Returns `None` if the literal is malformed, or if its escapes produce invalid UTF-8.
pub fn unquote(literal: &str) -> Option<String> {
    let mut rest = literal.strip_circumfix('"', '"')?;
    let mut out = Vec::with_capacity(rest.len());
    while let Some(at) = memchr::memchr3(b'\\', b'"', b'\n', rest.as_bytes()) {
        out.extend_from_slice(&rest.as_bytes()[..at]);
        let escape = Some(&rest[at..]).filter(|text| text.starts_with('\\'))?;
        let (unit, after) = unquote_char(escape, '"')?;
        unit.push_to(&mut out);
        rest = after;
    }
    out.extend_from_slice(rest.as_bytes());
    String::from_utf8(out).ok()
}

/// Returns whether Go's `strconv.IsPrint` holds: letters, marks, numbers, punctuation, symbols and
/// the ASCII space.
pub fn is_printable(c: char) -> bool {
    match c {
        ' '..='~' => true,
        '\0'..='\u{a0}' => false,
        c => printable::BOUNDS.partition_point(|&bound| bound <= u32::from(c)) % 2 == 1,
    }
}

/// Returns whether a label name must be quoted in a matcher's canonical form.
pub fn needs_quotes(name: &str) -> bool {
    name.chars().any(is_reserved)
}

/// Returns whether a character ends an unquoted run in the UTF-8 matcher grammar.
pub fn is_reserved(c: char) -> bool {
    c.is_whitespace() || matches!(c, '{' | '}' | '!' | '=' | '~' | ',' | '\\' | '"' | '\'' | '`')
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use proptest::prelude::*;
    use regex_syntax::hir::{Class, HirKind};

    use super::*;

    #[test]
    fn quotes_as_go_does() {
        for (text, quoted) in [
            ("", r#""""#),
            ("a\\\"b'`", r#""a\\\"b'`""#),
            ("\x07\x08\x0c\n\r\t\x0b\0\x1f\x7f", r#""\a\b\f\n\r\t\v\x00\x1f\x7f""#),
            ("\u{80}\u{9f}\u{a0}¡\u{ad}é", r#""\u0080\u009f\u00a0¡\u00adé""#),
            ("\u{feff}\u{fffd}\u{e000}\u{378}\u{2028}", "\"\\ufeff\u{fffd}\\ue000\\u0378\\u2028\""),
            ("日本🙂🫨", "\"日本🙂🫨\""),
            ("\u{e0001}\u{10ffff}\u{ffff}", r#""\U000e0001\U0010ffff\uffff""#),
        ] {
            assert_eq!(quote(text), quoted);
            assert_eq!(unquote(&quote(text)).as_deref(), Some(text));
        }
    }

    #[test]
    fn a_special_character_is_found_at_any_offset() {
        for (special, quoted) in [
            ("\"", "\\\""),
            ("\\", "\\\\"),
            ("\n", "\\n"),
            ("\x1f", "\\x1f"),
            ("\x7f", "\\x7f"),
            ("é", "é"),
            ("~ ", "~ "),
        ] {
            for at in 0..20 {
                let before = "a~ !#[]z09".repeat(2);
                let after = "b ~".repeat(5);
                let text = [&before[..at], special, &after].concat();
                assert_eq!(quote(&text), format!("\"{}{quoted}{after}\"", &before[..at]));
            }
        }
    }

    #[test]
    fn unquotes_as_go_does() {
        for (literal, text) in [
            (r#""a\"b\\""#, "a\"b\\"),
            (r#""\x41\101\u00e9\U0001f642""#, "AAé🙂"),
            (r#""\xf0\x9f\x99\x82""#, "🙂"),
            (r#""tab	ok'`""#, "tab\tok'`"),
        ] {
            assert_eq!(unquote(literal).as_deref(), Some(text), "{literal}");
        }
        for literal in [
            "",
            "\"",
            "a",
            "'a'",
            "`a`",
            r#""a"#,
            r#""a"b""#,
            r#""\""#,
            r#""\'""#,
            r#""\d""#,
            r#""\x4""#,
            r#""\x4é""#,
            r#""\18""#,
            r#""\08a""#,
            r#""\400""#,
            r#""\ud800""#,
            r#""\U00110000""#,
            r#""\xf0\x9f""#,
            "\"a\nb\"",
        ] {
            assert_eq!(unquote(literal), None, "{literal}");
        }
    }

    /// Recomputes the table: the bounds of the classes' ranges above ASCII, alternating between the
    /// first character inside a range and the first one after it.
    #[test]
    fn printable_table_is_the_unicode_class() {
        let hir = regex_syntax::parse(r"[\p{L}\p{M}\p{N}\p{P}\p{S}]").unwrap();
        let HirKind::Class(Class::Unicode(class)) = hir.into_kind() else { panic!("a class") };
        let bounds: Vec<u32> = class
            .ranges()
            .iter()
            .flat_map(|range| [u32::from(range.start()), u32::from(range.end()) + 1])
            .filter(|&bound| bound > 0xa0)
            .collect();
        assert_eq!(bounds, printable::BOUNDS);
    }

    proptest! {
        #[test]
        fn unquote_reverses_quote(text in any::<String>()) {
            prop_assert_eq!(unquote(&quote(&text)), Some(text));
        }

        #[test]
        fn unquote_never_panics(text in r#""?([a-zé]|\\|["xuU0-9\n])*"?"#) {
            let _ = unquote(&text);
        }
    }
}
