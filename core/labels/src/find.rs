//! Case-insensitive substring search.

use alloc::string::String;

/// Returns whether `text` contains `word`, ignoring case. `word` must be in lower case.
pub fn contains_ignore_case(text: &[u8], word: &[u8]) -> bool {
    let Some((first, rest)) = word.split_first() else { return true };
    if !word.is_ascii() {
        let lower = String::from_utf8_lossy(text).to_lowercase();
        return lower.as_bytes().windows(word.len()).any(|part| part == word);
    }
    let Some(last) = text.len().checked_sub(rest.len()) else { return false };
    // Scanning for the first letter alone is fast, and it is usually absent.
    let mut from = 0;
    while let Some(at) =
        text[from..last].iter().position(|byte| byte.to_ascii_lowercase() == *first)
    {
        let begin = from + at + 1;
        if text[begin..begin + rest.len()].eq_ignore_ascii_case(rest) {
            return true;
        }
        from = begin;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_ignores_case() {
        for (text, word, is_found) in [
            ("Host Host-0123", "host-0", true),
            ("hhhost", "host", true),
            ("ho", "host", false),
            ("", "", true),
            ("GRÖSSE", "größe", false),
            ("Größe", "größe", true),
            ("ÄÖ", "äö", true),
        ] {
            assert_eq!(
                contains_ignore_case(text.as_bytes(), word.as_bytes()),
                is_found,
                "{text} {word}"
            );
        }
    }
}
