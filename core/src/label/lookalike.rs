//! Characters that look like those of the grammar of matchers and are others. Chats, word
//! processors and some keyboards write them; a silence with one of them would quietly mute nothing.

use alloc::{format, string::String};

/// Returns what a character outside of quotes looks like, where it has no meaning of its own.
const fn meant(c: char) -> Option<&'static str> {
    Some(match c {
        '“' | '”' | '„' | '‟' | '«' | '»' | '＂' | '‘' | '‚' => "\"",
        '＝' => "=",
        '！' => "!",
        '～' | '∼' => "~",
        '\u{a0}' | '\u{3000}' => "a regular space",
        _ => return None,
    })
}

/// Tells whether a character cannot be seen, and means nothing in any script.
const fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}' | '\u{2060}' | '\u{feff}')
}

/// Says what is odd about a text of matchers, if anything is. What stands in straight quotes is
/// meant, as long as it can be seen.
pub fn lookalike(text: &str) -> Option<String> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    for c in text.chars() {
        let code = u32::from(c);
        if is_invisible(c) {
            return Some(format!(
                "the input contains an invisible character (U+{code:04X}); remove it"
            ));
        }
        if !is_quoted && let Some(meant) = meant(c) {
            return Some(format!(
                "{c} (U+{code:04X}) is not valid here; write {meant}, or put the value in straight \
                 quotes (\") if the character is part of the value"
            ));
        }
        if c == '"' && !is_escaped {
            is_quoted = !is_quoted;
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_looks_like_grammar_is_told() {
        for (text, part) in [
            ("severity=“critical”", "“ (U+201C) is not valid here; write \""),
            ("severity＝critical", "write ="),
            ("severity=\u{200b}critical", "invisible character (U+200B)"),
            ("severity=\"crit\u{ad}ical\"", "invisible"),
            ("a=~\"b\",c=„d“", "U+201E"),
            ("a\u{a0}=b", "write a regular space"),
        ] {
            let odd = lookalike(text).expect(text);
            assert!(odd.contains(part), "{text}: {odd}");
        }
        for text in [
            "severity=critical",
            "name=\"Bob’s “disk”\"",
            "note=Bob’s",
            "city=Zürich",
            "a=\"\\\"“\"",
            "who=👩\u{200d}💻",
        ] {
            assert_eq!(lookalike(text), None, "{text}");
        }
    }
}
