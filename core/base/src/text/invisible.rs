//! Characters that cannot be seen, or look like a space. They come with text that is pasted from
//! web pages, chats and word processors.

use alloc::{format, string::String};

/// Returns the code point and name of an invisible character, such as `U+00A0 (no-break space)`;
/// `None` for any other character.
pub fn describe(c: char) -> Option<String> {
    Some(format!("U+{:04X} ({})", u32::from(c), name(c)?))
}

/// Returns `text` as it looks: with plain spaces, and without characters of zero width.
pub fn as_seen(text: &str) -> String {
    let seen = |c: char| match name(c) {
        Some(_) => c.is_whitespace().then_some(' '),
        None => Some(c),
    };
    text.chars().filter_map(seen).collect()
}

/// Names the first invisible character in an error message that quotes its input, unless the
/// message already has its code point.
pub fn annotate(message: String) -> String {
    let escaped = message
        .split("\\u{")
        .skip(1)
        .filter_map(|rest| char::from_u32(u32::from_str_radix(rest.split_once('}')?.0, 16).ok()?));
    let found = message.chars().chain(escaped).find_map(|c| Some((u32::from(c), describe(c)?)));
    match found {
        Some((code, found)) if !message.contains(&format!("U+{code:04X}")) => {
            format!("{message}; it contains the invisible character {found}")
        }
        _ => message,
    }
}

const fn name(c: char) -> Option<&'static str> {
    Some(match c {
        '\u{a0}' => "no-break space",
        '\u{ad}' => "soft hyphen",
        '\u{2000}'..='\u{200a}' | '\u{205f}' => "typographic space",
        '\u{200b}' => "zero-width space",
        '\u{200c}' => "zero-width non-joiner",
        '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            "text direction mark"
        }
        '\u{202f}' => "narrow no-break space",
        '\u{2060}' => "word joiner",
        '\u{3000}' => "ideographic space",
        '\u{feff}' => "byte-order mark",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_name_raw_and_escaped_characters_once() {
        let hint = "; it contains the invisible character U+00A0 (no-break space)";
        for message in ["unknown flag '--a\u{a0}b'", r#"invalid value "5m\u{a0}""#] {
            let annotated = annotate(message.into());
            assert_eq!(annotated, format!("{message}{hint}"));
            assert_eq!(annotate(annotated.clone()), annotated);
        }
        assert_eq!(annotate("Zürich \\u{zz}".into()), "Zürich \\u{zz}");
        assert_eq!(as_seen("a:\u{a0}b\u{200b}"), "a: b");
    }
}
