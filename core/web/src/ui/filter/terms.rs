//! Splits a search into terms, each of which is a word or a filter.

use alloc::vec::Vec;

/// Splits a search at whitespace, except in quotes, in braces and around an operator.
pub(in crate::ui) fn split(mut rest: &str) -> Vec<&str> {
    let mut all = Vec::new();
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        if rest.is_empty() {
            return all;
        }
        let (term, others) = rest.split_at(term_length(rest));
        all.push(term);
        rest = others;
    }
}

/// Returns whether a text starts with a filter.
pub(super) fn is_filter(text: &str) -> bool {
    text.starts_with(['@', '{']) || operands(text).is_some()
}

/// Returns the name that a text starts with, and everything after its operator, if one follows.
pub(super) fn operands(text: &str) -> Option<(&str, &str)> {
    let length = match text.starts_with('"') {
        true => unquoted(text).next()?.0,
        false => text.find(|c: char| c.is_whitespace() || "=!,\"'".contains(c))?,
    };
    let (name, rest) = text.split_at(text.strip_prefix(AGE).map_or(length, |_| AGE.len()));
    let operators = if name == AGE { &["<", ">"][..] } else { &["=~", "=", "!=", "!~"] };
    let value = operators.iter().find_map(|it| rest.trim_start().strip_prefix(it))?;
    (!name.is_empty()).then_some((name, value))
}

/// The filter that has operators of its own.
const AGE: &str = "@age";

/// Returns the length of the first term, which may have several matchers between commas.
fn term_length(text: &str) -> usize {
    let (mut value_at, mut depth) = (value_offset(text), 0usize);
    for (at, c) in unquoted(text) {
        match c {
            '{' => depth += 1,
            '}' => depth = depth.saturating_sub(1),
            _ if at < value_at || depth > 0 => {}
            ',' => value_at = at + 1 + value_offset(&text[at + 1..]),
            _ if c.is_whitespace() => return at,
            _ => {}
        }
    }
    text.len()
}

/// Returns the offset of the value if a text starts with a matcher, and 0 otherwise.
fn value_offset(text: &str) -> usize {
    let Some((name, value)) = operands(text) else { return 0 };
    // In `team= env=prod`, the first value is empty.
    let is_spaced = text[name.len()..].starts_with(char::is_whitespace);
    let value =
        if is_spaced || !is_filter(value.trim_start()) { value.trim_start() } else { value };
    text.len() - value.len()
}

/// Returns the characters outside of quotes, with their offsets.
fn unquoted(text: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    text.char_indices().filter(move |&(_, c)| {
        let is_quote = c == '"' && !is_escaped;
        is_quoted ^= is_quote;
        is_escaped = c == '\\' && !is_escaped;
        !is_quoted && !is_quote
    })
}
