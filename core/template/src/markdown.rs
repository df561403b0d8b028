//! Escaping of text for Markdown.

use alloc::{format, string::String};

/// Returns Markdown that shows `text` literally, on one line.
///
/// It uses numeric character references, because Feishu does not know backslash escapes.
pub fn escape_markdown(text: &str) -> String {
    let text = text.trim();
    let mut out = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let (before, after) = (&text[..at], &text[at + c.len_utf8()..]);
        let is_markup = match c {
            '\\' | '`' | '*' | '~' | '[' | ']' | '<' | '>' | '&' | '|' => true,
            // Inside a word it is not emphasis, and it is common in label values.
            '_' => {
                !before.ends_with(char::is_alphanumeric)
                    || !after.starts_with(char::is_alphanumeric)
            }
            // Headings, rules and list items.
            '#' | '-' | '+' | '=' => at == 0,
            '.' | ')' => {
                after.starts_with(char::is_whitespace)
                    && before.bytes().all(|it| it.is_ascii_digit())
            }
            _ => false,
        };
        if is_markup {
            out += &format!("&#{};", u32::from(c));
        } else {
            out.push(if c.is_control() { ' ' } else { c });
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_escaped_and_ordinary_text_is_not() {
        for (text, expected) in [
            (
                "node_exporter 10.0.0.1:9100 (db-1) #2 磁盘",
                "node_exporter 10.0.0.1:9100 (db-1) #2 磁盘",
            ),
            ("[a](b) <at>", "&#91;a&#93;(b) &#60;at&#62;"),
            ("*a* _b_ `c` &lt;", "&#42;a&#42; &#95;b&#95; &#96;c&#96; &#38;lt;"),
            (" # a\n# b", "&#35; a # b"),
            ("12. a", "12&#46; a"),
        ] {
            assert_eq!(escape_markdown(text), expected);
        }
    }
}
