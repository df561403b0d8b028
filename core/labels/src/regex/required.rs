//! The literals that a value must contain to match an expression, wherever they stand in it.
//!
//! `(dev-|prod-)?team-(1|2).*-db` requires one of `team-1` and `team-2`, and also `-db`. ASCII
//! letters are compared without case, so that `(?i)` does not multiply the literals.

use alloc::{boxed::Box, string::String, vec, vec::Vec};

use regex_syntax::hir::{Hir, HirKind};

use super::literal::{DEPTH, count, product, words};

/// Maximum literals that adjacent parts of an expression are multiplied out to.
const PRODUCT_MAX: usize = 16;

/// Maximum literals of one choice. Each costs an entry in an index.
const CHOICE_MAX: usize = 512;

// Bytes that UTF-8 never uses. In a wildcard pattern, each wildcard ends a choice of one literal.
pub(super) const ANY_CHAR: u8 = 0xFD;
pub(super) const ANY_TEXT: u8 = 0xFE;
const OR: u8 = 0xFF;

/// Non-empty literals, of which every match contains at least one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Choice<'a>(&'a [u8]);

impl<'a> Choice<'a> {
    pub(crate) fn literals(self) -> impl Iterator<Item = &'a [u8]> {
        self.0.split(|byte| *byte == OR)
    }
}

/// Returns the choices in the result of [`extract`], or in the tokens of a wildcard pattern.
pub(super) fn choices(packed: &[u8]) -> impl Iterator<Item = Choice<'_>> {
    let parts = packed.split(|byte| matches!(*byte, ANY_CHAR | ANY_TEXT));
    parts.filter(|part| !part.is_empty()).map(Choice)
}

/// Returns the choices of an expression, packed into one allocation.
pub(super) fn extract(hir: &Hir) -> Box<[u8]> {
    let pack = |choice: Vec<String>| Vec::from_iter(choice.iter().map(String::as_bytes)).join(&OR);
    Vec::from_iter(required(hir, 0).into_iter().map(pack)).join(&ANY_TEXT).into()
}

fn required(hir: &Hir, depth: u32) -> Vec<Vec<String>> {
    match hir.kind() {
        _ if depth > DEPTH => Vec::new(),
        HirKind::Concat(items) => of_sequence(items, depth + 1),
        HirKind::Capture(capture) => required(&capture.sub, depth + 1),
        HirKind::Repetition(repetition) if repetition.min > 0 => {
            required(&repetition.sub, depth + 1)
        }
        // Each branch contributes the choice whose shortest literal is the longest.
        HirKind::Alternation(branches) => {
            let shortest = |choice: &Vec<String>| choice.iter().map(String::len).min();
            let best = |branch| required(branch, depth + 1).into_iter().max_by_key(shortest);
            let all: Option<Vec<_>> = branches.iter().map(best).collect();
            all.and_then(|all| choice(all.concat())).into_iter().collect()
        }
        _ => few_words(hir, depth).and_then(choice).into_iter().collect(),
    }
}

/// Joins adjacent items into longer literals, which fewer values contain.
fn of_sequence(items: &[Hir], depth: u32) -> Vec<Vec<String>> {
    let (mut found, mut run) = (Vec::new(), vec![String::new()]);
    for item in items {
        let Some(next) = few_words(item, depth) else {
            found.extend(choice(core::mem::replace(&mut run, vec![String::new()])));
            found.extend(required(item, depth));
            continue;
        };
        match product(&run, &next).filter(|joined| joined.len() <= PRODUCT_MAX) {
            Some(joined) => run = joined,
            None => found.extend(choice(core::mem::replace(&mut run, next))),
        }
    }
    found.extend(choice(run));
    found
}

/// Returns all strings that an expression matches, in lower case, if there are few.
fn few_words(hir: &Hir, depth: u32) -> Option<Vec<String>> {
    // Folding the case of `(?i)` shortens the list.
    count(hir, depth).filter(|it| *it <= 4 * PRODUCT_MAX)?;
    let all = words(hir, depth).map(folded)?;
    (!all.is_empty() && all.len() <= PRODUCT_MAX).then_some(all)
}

fn folded(mut words: Vec<String>) -> Vec<String> {
    words.iter_mut().for_each(|word| word.make_ascii_lowercase());
    words.sort_unstable();
    words.dedup();
    words
}

/// Makes a choice of some words, unless one is empty or there are too many.
fn choice(words: Vec<String>) -> Option<Vec<String>> {
    let mut words = folded(words);
    if words.first().is_none_or(String::is_empty) || words.len() > CHOICE_MAX {
        return None;
    }
    // A value that contains `dev-team` also contains `team`.
    if words.len() <= PRODUCT_MAX {
        let all = words.clone();
        words.retain(|word| !all.iter().any(|part| part != word && word.contains(part)));
    }
    Some(words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Regex;

    #[test]
    fn literals_are_found_wherever_they_stand() {
        for (pattern, expected) in [
            (".*-00056-.*", "-00056-"),
            ("10.4.2:.+", "10 & 4 & 2:"),
            ("(dev-|prod-)?team-17(-.*)?", "team-17"),
            (r"host-(063|066)\.dc.[0-9]+", "host-063.dc|host-066.dc & 0|1|2|3|4|5|6|7|8|9"),
            (".*(Info|Test).*", "info|test"),
            ("(?i).*payment.*", "payment"),
            ("api-.*|.*-db", "-db|api-"),
            ("[a-z]+-(web-[a-z]+)+", "- & web-"),
            ("api-.*|.*", ""),
            ("(api)*.", ""),
        ] {
            let regex = Regex::anchored(pattern).unwrap();
            let text = |choice: Choice<'_>| {
                Vec::from_iter(choice.literals().map(String::from_utf8_lossy)).join("|")
            };
            assert_eq!(Vec::from_iter(regex.required().map(text)).join(" & "), expected);
        }
    }
}
