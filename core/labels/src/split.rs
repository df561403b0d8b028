//! Lenient splitting of labels that users type.

use alloc::vec::Vec;

/// Splits `team=db severity=critical` into labels, which are separated by spaces or commas and may
/// be enclosed in braces. A space within a value is kept, since a new label begins only with a name
/// followed by `=`.
pub fn split_labels(text: &str) -> Vec<&str> {
    let text = text.trim();
    let text = text.strip_circumfix('{', '}').unwrap_or(text);
    let is_separator = |c: char| c == ',' || c.is_whitespace();
    let (mut all, mut from) = (Vec::new(), 0);
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (at, c) in text.char_indices() {
        if is_separator(c)
            && !is_quoted
            && starts_with_label(text[at..].trim_start_matches(is_separator))
        {
            all.push(&text[from..at]);
            from = at;
        }
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
    }
    all.push(&text[from..]);
    let labels = all.into_iter().map(|label| label.trim_matches(is_separator));
    labels.filter(|label| !label.is_empty()).collect()
}

/// Returns whether `text` starts with a label: a name, quoted or without spaces, followed by `=`.
fn starts_with_label(text: &str) -> bool {
    let name = match text.strip_prefix('"') {
        Some(rest) => rest.find('"').map(|end| end + 2),
        None => text.find(|c: char| c == '=' || c == ',' || c == '"' || c.is_whitespace()),
    };
    name.is_some_and(|end| end > 0 && text[end..].trim_start().starts_with('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_split_at_spaces_and_commas() {
        for text in [
            "team=db severity=critical",
            "team=db, severity=critical",
            "{team=db,severity=critical}",
            "  team=db ,  severity=critical , ",
        ] {
            assert_eq!(split_labels(text), ["team=db", "severity=critical"], "{text}");
        }
        assert_eq!(split_labels("a=\"x, b=y\" \"c d\"=e"), ["a=\"x, b=y\"", "\"c d\"=e"]);
        assert_eq!(split_labels("text=the disk is full"), ["text=the disk is full"]);
        assert_eq!(split_labels(" "), [""; 0]);
    }
}
