//! Truncation of strings to the length limits of integrations.

use alloc::{borrow::Cow, format};

/// The marker that replaces truncated text.
const MARK: &str = "…";

/// Truncates a string to `max` characters, including an ellipsis if `max` is above three. Also
/// returns whether it was truncated.
pub fn truncate_chars(text: &str, max: usize) -> (Cow<'_, str>, bool) {
    if text.chars().nth(max).is_none() {
        return (Cow::Borrowed(text), false);
    }
    let head = |count: usize| text.char_indices().nth(count).map_or(text, |(end, _)| &text[..end]);
    if max <= 3 {
        return (Cow::Borrowed(head(max)), true);
    }
    (Cow::Owned(format!("{}{MARK}", head(max - 1))), true)
}

/// Truncates a string to `max` bytes at a character boundary, including an ellipsis, or to `max`
/// dots if the ellipsis does not fit. Also returns whether it was truncated.
pub fn truncate_bytes(text: &str, max: usize) -> (Cow<'_, str>, bool) {
    if text.len() <= max {
        return (Cow::Borrowed(text), false);
    }
    let Some(room) = max.checked_sub(MARK.len()) else {
        return (Cow::Borrowed(&"..."[..max]), true);
    };
    let end = text.floor_char_boundary(room);
    (Cow::Owned(format!("{}{MARK}", &text[..end])), true)
}
