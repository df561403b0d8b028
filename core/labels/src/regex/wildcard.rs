//! Short patterns of literal text and the wildcards `.`, `.*` and `.+`, such as `10.1.2.3:.*`.
//!
//! Most silences have this form. It is always valid, and parsing it would be most of the cost of
//! loading a silence. Matching it needs no compiled program.

use alloc::{boxed::Box, string::String, vec, vec::Vec};

use super::{
    literal::{Analysis, Plan, REGEX_PREFIX_BYTES_MAX},
    required::{ANY_CHAR, ANY_TEXT},
};

/// Maximum bytes of a value that [`is_match`] takes. Its time is the product of both lengths.
const VALUE_BYTES_MAX: usize = 256;

/// Returns the literal bytes and wildcards of a pattern that [`analyze`] accepts.
pub(super) fn tokens(pattern: &str) -> Box<[u8]> {
    let (mut tokens, mut bytes) = (Vec::with_capacity(pattern.len()), pattern.bytes().peekable());
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => tokens.extend(bytes.next()),
            b'.' if bytes.next_if_eq(&b'*').is_some() => tokens.push(ANY_TEXT),
            b'.' => tokens.push(ANY_CHAR),
            b'+' => tokens.push(ANY_TEXT),
            literal => tokens.push(literal),
        }
    }
    tokens.into()
}

/// Returns whether [`tokens`] match a whole value. Returns `None` for an unusual value: a long one,
/// or one with a byte that `.` does not match by itself.
pub(super) fn is_match(tokens: &[u8], value: &[u8]) -> Option<bool> {
    if value.len() > VALUE_BYTES_MAX || !value.is_ascii() || value.contains(&b'\n') {
        return None;
    }
    let (mut token, mut at) = (0, 0);
    // The token after the last `.*`, and where it was tried. An earlier `.*` need not take more,
    // because the last one can do so instead.
    let mut retry = None;
    while let Some(&byte) = value.get(at) {
        match (tokens.get(token), retry) {
            (Some(&ANY_TEXT), _) if token + 1 == tokens.len() => return Some(true),
            (Some(&ANY_TEXT), _) => (token, retry) = (token + 1, Some((token + 1, at))),
            (Some(&next), _) if next == byte || next == ANY_CHAR => {
                (token, at) = (token + 1, at + 1)
            }
            (_, Some((next, from))) => {
                (token, at, retry) = (next, from + 1, Some((next, from + 1)))
            }
            (_, None) => return Some(false),
        }
    }
    Some(tokens[token..].iter().all(|it| *it == ANY_TEXT))
}

/// Returns what parsing and analysing the anchored pattern would: its analysis, and the minimum
/// length of a match in bytes. Returns `None` for a pattern of another form.
pub(super) fn analyze(pattern: &str) -> Option<(Analysis, usize)> {
    // A pattern of this length cannot reach any other limit either.
    if pattern.len() > REGEX_PREFIX_BYTES_MAX {
        return None;
    }
    let mut prefix = String::new();
    let mut min_len = 0;
    // `None` until the first wildcard.
    let mut plan = None;
    let mut chars = pattern.chars().peekable();
    while let Some(c) = chars.next() {
        let literal = match c {
            '.' => {
                let repeat = chars.next_if(|next| matches!(next, '*' | '+'));
                let length = usize::from(repeat != Some('*'));
                min_len += length;
                let is_open = plan.is_none() && repeat.is_some() && chars.peek().is_none();
                let open = Plan::Open { min_len: length, newline: false };
                plan = Some(if is_open { open } else { Plan::Engine });
                continue;
            }
            '\\' => chars.next_if_eq(&'.')?,
            '^' | '$' | '*' | '+' | '?' | '(' | ')' | '[' | ']' | '{' | '}' | '|' => return None,
            c => c,
        };
        min_len += literal.len_utf8();
        if plan.is_none() {
            prefix.push(literal);
        }
    }
    let plan = plan.unwrap_or_else(|| Plan::Words(vec![prefix.clone()]));
    Some((Analysis { plan, prefix: Some(prefix).filter(|text| !text.is_empty()) }, min_len))
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use proptest::prelude::*;

    use super::{
        super::{literal, parse, program},
        *,
    };
    use crate::regex::{REGEX_ENGINE_DEPTH_MAX, Regex};

    /// Returns whether the pattern has the form, after comparing the result with the parser's.
    fn agrees_with_the_parser(pattern: &str) -> bool {
        let Some(found) = analyze(pattern) else { return false };
        let parsed = parse::parse(&format!("^(?:{pattern})$"), false).expect("a valid pattern");
        let min_len = parsed.hir.properties().minimum_len().unwrap_or(0);
        assert_eq!(found, (literal::analyze(&parsed.hir, 1), min_len), "{pattern:?}");
        assert_eq!(parsed.groups, [None]);
        assert!(parsed.height <= REGEX_ENGINE_DEPTH_MAX);
        assert!(program(&parsed).is_some());
        true
    }

    #[test]
    fn usual_and_longest_patterns_need_no_parser() {
        for pattern in ["", "api", ".*", "api-.+", "10.1.2.3:.*", r"db\.example\..*", ".*ü.*"] {
            assert!(agrees_with_the_parser(pattern), "{pattern}");
        }
        for part in ["a", ".", ".+"] {
            assert!(agrees_with_the_parser(&part.repeat(REGEX_PREFIX_BYTES_MAX / part.len())));
        }
        assert!(!agrees_with_the_parser(&"a".repeat(REGEX_PREFIX_BYTES_MAX + 1)));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]
        #[test]
        fn the_result_equals_the_parsers(pattern in r"([aü\n]|\.[*+]?|\\\.|[ -~]){0,6}") {
            agrees_with_the_parser(&pattern);
        }

        #[test]
        fn matching_equals_the_engines(
            pattern in r"([ab]|\.[*+]?|\\\.){0,6}",
            values in prop::collection::vec("[ab.]{0,7}", 8),
        ) {
            let engine = Regex::unanchored(&format!("^(?:{pattern})$")).expect("a valid pattern");
            for value in values.iter().map(String::as_bytes) {
                prop_assert_eq!(is_match(&tokens(&pattern), value), Some(engine.is_match(value)));
            }
        }
    }
}
