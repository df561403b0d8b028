//! Escaping of user-supplied text for terminals and spreadsheets, which must not interpret it.

use alloc::{borrow::Cow, format, string::String};

/// Escapes the characters that would break a line, move the cursor or reorder text.
pub fn for_terminal(text: &str) -> Cow<'_, str> {
    let is_unsafe =
        |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if !text.contains(is_unsafe) {
        return Cow::Borrowed(text);
    }
    let mut out = String::new();
    for c in text.chars() {
        if is_unsafe(c) {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
    }
    Cow::Owned(out)
}

/// Returns a CSV cell. Text that a spreadsheet would take for a formula, a number or a date gets a
/// leading apostrophe.
pub fn csv_cell(text: &str) -> String {
    let text = for_terminal(text);
    let is_active = |c: char| c.is_numeric() || c.is_whitespace() || "=+-@.'＝＋－＠".contains(c);
    let guard = if text.starts_with(is_active) { "'" } else { "" };
    if text.contains([',', ';', '"']) {
        format!("\"{guard}{}\"", text.replace('"', "\"\""))
    } else {
        format!("{guard}{text}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        assert_eq!(for_terminal("é\u{1b}[2J\n\tx\u{202e}"), "é\\u{1b}[2J\\n\\tx\\u{202e}");
        for (text, cell) in [
            ("DiskFull", "DiskFull"),
            ("=1+1", "'=1+1"),
            (" @x", "' @x"),
            ("007", "'007"),
            ("a;=b\r\n", "\"a;=b\\r\\n\""),
            ("-\"a\",b", "\"'-\"\"a\"\",b\""),
        ] {
            assert_eq!(csv_cell(text), cell);
        }
    }
}
