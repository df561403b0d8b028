//! Detects Unicode lookalikes of matcher syntax. Chat clients, word processors and some keyboards
//! produce them, and a silence that contains one would mute nothing without any error.

use alloc::{format, string::String};

/// Returns the syntax that an unquoted character resembles, if it has no meaning of its own.
const fn intended(c: char) -> Option<&'static str> {
    Some(match c {
        '“' | '”' | '„' | '‟' | '«' | '»' | '＂' | '‘' | '‚' => "\"",
        '＝' => "=",
        '！' => "!",
        '～' | '∼' => "~",
        '\u{a0}' | '\u{3000}' => "a regular space",
        _ => return None,
    })
}

/// Returns whether a character is invisible and has no meaning in any script.
const fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}' | '\u{2060}' | '\u{feff}')
}

/// Describes the first suspicious character in a matcher string, if any. Visible characters inside
/// straight quotes are taken as intended.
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
        if !is_quoted && let Some(intended) = intended(c) {
            return Some(format!(
                "{c} (U+{code:04X}) is not valid here; write {intended}, or put the value in \
                 straight quotes (\") if the character is part of the value"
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
    fn lookalikes_of_matcher_syntax_are_reported() {
        for (text, part) in [
            ("severity=“critical”", "“ (U+201C) is not valid here; write \""),
            ("severity＝critical", "write ="),
            ("severity=\u{200b}critical", "invisible character (U+200B)"),
            ("severity=\"crit\u{ad}ical\"", "invisible"),
            ("a=~\"b\",c=„d“", "U+201E"),
            ("a\u{a0}=b", "write a regular space"),
        ] {
            let message = lookalike(text).expect(text);
            assert!(message.contains(part), "{text}: {message}");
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
