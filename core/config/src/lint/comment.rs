//! Finds values that YAML parses as comments: `channel: #alerts` leaves the channel empty.

use alloc::vec::Vec;

/// A value that was parsed as a comment: its line (from 1), column, key and intended text.
pub(super) struct CommentedValue<'a> {
    pub(super) line: u32,
    pub(super) column: u32,
    pub(super) key: &'a str,
    pub(super) text: &'a str,
}

/// Finds keys whose value is `#` directly followed by a word. A real comment has a space after the
/// `#`, and the key of a section is followed by nested lines.
pub(super) fn find(text: &str) -> Vec<CommentedValue<'_>> {
    let mut found = Vec::new();
    let mut lines = (1..).zip(text.lines()).peekable();
    while let Some((number, line)) = lines.next() {
        let begins = line.trim_start_matches([' ', '-']);
        let Some((key, rest)) = begins.split_once(':') else { continue };
        let is_key = !key.is_empty() && key.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
        let value = rest.trim_start();
        let is_word = value.strip_prefix('#').is_some_and(|word| {
            word.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '_' | '{'))
        });
        let indent = line.len() - begins.len();
        let next_line = lines.clone().map(|(_, next)| next).find(|next| !next.trim().is_empty());
        let is_section = next_line.is_some_and(|next| {
            let inner = next.trim_start();
            next.len() - inner.len() > indent || inner.starts_with("- ") && !line.contains("- ")
        });
        if is_key && is_word && rest.starts_with(' ') && !is_section {
            let column = u32::try_from(line.len() - value.len() + 1).unwrap_or(1);
            found.push(CommentedValue { line: number, column, key, text: value.trim_end() });
        }
    }
    found
}
