//! The input that an error message repeats.

use alloc::{borrow::Cow, format};

/// Maximum bytes of an invalid regular expression that its error message shows.
pub const REGEX_SHOWN_BYTES_MAX: usize = 1024;

/// Shortens input that can contain a generated expression, so that the cause of the error is not
/// buried. Input of ordinary size is unchanged, as in Alertmanager's messages.
pub fn abbreviate(input: &str) -> Cow<'_, str> {
    abbreviate_to(input, REGEX_SHOWN_BYTES_MAX)
}

/// Cuts `input` to at most `bytes_max` bytes, and appends `…` if anything was cut.
pub fn abbreviate_to(input: &str, bytes_max: usize) -> Cow<'_, str> {
    let shown = &input[..input.floor_char_boundary(bytes_max)];
    if shown.len() < input.len() { format!("{shown}…").into() } else { input.into() }
}
