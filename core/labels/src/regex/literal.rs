//! Static analysis of anchored expressions: literal sets and prefixes.

use alloc::{string::String, vec, vec::Vec};

use regex_syntax::hir::{Class, Dot, Hir, HirKind, Look, Repetition};

/// Maximum number of literals that a regular expression is expanded to for direct comparison. With
/// more it runs as a program.
pub(crate) const REGEX_WORDS_MAX: usize = 1024;

/// Maximum total bytes of the literals of [`REGEX_WORDS_MAX`], for the same reason.
pub(crate) const REGEX_WORD_BYTES_MAX: usize = 64 << 10;

/// Maximum bytes of the literal prefix extracted from a regular expression. A longer prefix is
/// truncated, which only makes an index slightly less selective.
pub(crate) const REGEX_PREFIX_BYTES_MAX: usize = 256;

/// Maximum nesting depth that is analysed. Simple expressions are shallower, and the analysis is
/// recursive.
pub(super) const DEPTH: u32 = 32;

/// The matching strategy.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Plan {
    /// The value is one of these, sorted.
    Words(Vec<String>),
    /// The value is the prefix plus at least `min_len` bytes, with line feeds allowed if `newline`.
    Open { min_len: usize, newline: bool },
    /// The regex engine is needed.
    Engine,
}

/// The result of analysing an expression.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Analysis {
    pub plan: Plan,
    /// The common prefix of all matches; never empty.
    pub prefix: Option<String>,
}

/// Analyses an expression of the form `^(?:...)$`. It is expanded to at most `words_max` words.
pub(super) fn analyze(hir: &Hir, words_max: usize) -> Analysis {
    let Some(body) = body(hir) else { return Analysis { plan: Plan::Engine, prefix: None } };
    let mut prefix = Prefix::default();
    body.iter().all(|hir| prefix.extend(hir, 0));
    let is_few = count_of(body, 0).is_some_and(|it| it <= words_max);
    let plan = match is_few.then(|| words_of(body, 0)).flatten() {
        Some(words) => Plan::Words(words),
        None => open(body).unwrap_or(Plan::Engine),
    };
    // A truncated prefix no longer describes the part before `.*`.
    let plan = match plan {
        Plan::Open { .. } if prefix.is_truncated => Plan::Engine,
        plan => plan,
    };
    Analysis { plan, prefix: Some(prefix.text).filter(|text| !text.is_empty()) }
}

/// Returns the part between the two anchors. A stray `)` in a pattern can produce an expression of
/// another shape, which has no such part.
fn body(hir: &Hir) -> Option<&[Hir]> {
    let HirKind::Concat(items) = hir.kind() else { return None };
    let is = |hir: &Hir, look| matches!(hir.kind(), HirKind::Look(l) if *l == look);
    let start = items.iter().take_while(|hir| is(hir, Look::Start)).count();
    let end = items.iter().rev().take_while(|hir| is(hir, Look::End)).count();
    (start > 0 && end > 0).then(|| &items[start..items.len() - end])
}

/// Recognises a literal followed by `.*` or `.+`.
fn open(body: &[Hir]) -> Option<Plan> {
    let (last, before) = body.split_last()?;
    if !matches!(before, [] | [_]) || !before.iter().all(|h| h.properties().is_literal()) {
        return None;
    }
    let HirKind::Repetition(Repetition { min, max: None, sub, .. }) = last.kind() else {
        return None;
    };
    let newline = match sub {
        sub if **sub == Hir::dot(Dot::AnyChar) => true,
        sub if **sub == Hir::dot(Dot::AnyCharExceptLF) => false,
        _ => return None,
    };
    // A minimum of two or more characters cannot be expressed as a byte count.
    (*min <= 1).then_some(Plan::Open { min_len: *min as usize, newline })
}

/// Returns an upper bound on the number of [`words`], which is much cheaper than listing them.
pub(super) fn count(hir: &Hir, depth: u32) -> Option<usize> {
    match hir.kind() {
        _ if depth > DEPTH => None,
        HirKind::Empty | HirKind::Literal(_) => Some(1),
        HirKind::Class(Class::Unicode(class)) => Some(class.iter().map(|it| it.len()).sum()),
        HirKind::Class(Class::Bytes(_)) => Some(0),
        HirKind::Look(_) => None,
        HirKind::Repetition(rep) => {
            let (max, one) = (rep.max?, count(&rep.sub, depth + 1)?);
            (rep.min..=max).try_fold(0_usize, |sum, it| sum.checked_add(one.checked_pow(it)?))
        }
        HirKind::Capture(capture) => count(&capture.sub, depth + 1),
        HirKind::Concat(items) => count_of(items, depth + 1),
        HirKind::Alternation(items) => {
            items.iter().try_fold(0_usize, |sum, it| sum.checked_add(count(it, depth + 1)?))
        }
    }
}

fn count_of(items: &[Hir], depth: u32) -> Option<usize> {
    items.iter().try_fold(1_usize, |product, it| product.checked_mul(count(it, depth)?))
}

/// Returns all strings that the concatenation of `items` matches, sorted, if there are few.
fn words_of(items: &[Hir], depth: u32) -> Option<Vec<String>> {
    let mut all = vec![String::new()];
    for item in items {
        all = product(&all, &words(item, depth)?)?;
    }
    all.sort_unstable();
    all.dedup();
    Some(all)
}

pub(super) fn words(hir: &Hir, depth: u32) -> Option<Vec<String>> {
    if depth > DEPTH {
        return None;
    }
    match hir.kind() {
        HirKind::Empty => Some(vec![String::new()]),
        HirKind::Literal(literal) => Some(vec![core::str::from_utf8(&literal.0).ok()?.into()]),
        HirKind::Class(Class::Unicode(class)) => {
            let count: usize = class.iter().map(|range| range.len()).sum();
            let chars = class.iter().flat_map(|range| range.start()..=range.end());
            (count <= REGEX_WORDS_MAX).then(|| chars.map(String::from).collect())
        }
        // The empty class is represented as a byte class.
        HirKind::Class(Class::Bytes(class)) => class.ranges().is_empty().then(Vec::new),
        HirKind::Look(_) => None,
        HirKind::Repetition(rep) => repeated(rep, depth),
        HirKind::Capture(capture) => words(&capture.sub, depth + 1),
        HirKind::Concat(items) => words_of(items, depth + 1),
        HirKind::Alternation(items) => {
            let mut all = Vec::new();
            for item in items {
                all.extend(words(item, depth + 1)?);
                within(all.len(), all.iter().map(String::len).sum())?;
            }
            all.sort_unstable();
            all.dedup();
            Some(all)
        }
    }
}

fn repeated(rep: &Repetition, depth: u32) -> Option<Vec<String>> {
    let max = rep.max?;
    let one = words(&rep.sub, depth + 1)?;
    let mut all = Vec::new();
    let mut times = vec![String::new()];
    for i in 0..=max {
        if i >= rep.min {
            all.extend(times.iter().cloned());
            within(all.len(), all.iter().map(String::len).sum())?;
        }
        if i < max {
            times = product(&times, &one)?;
        }
    }
    all.sort_unstable();
    all.dedup();
    Some(all)
}

/// Returns each of `a` followed by each of `b`.
pub(super) fn product(a: &[String], b: &[String]) -> Option<Vec<String>> {
    let bytes = |list: &[String]| list.iter().map(String::len).sum::<usize>();
    within(
        a.len().saturating_mul(b.len()),
        bytes(a).saturating_mul(b.len()).saturating_add(bytes(b).saturating_mul(a.len())),
    )?;
    Some(a.iter().flat_map(|x| b.iter().map(move |y| [x.as_str(), y].concat())).collect())
}

/// Returns `Some` if this many strings with this total size are within the limits.
fn within(texts: usize, bytes: usize) -> Option<()> {
    (texts <= REGEX_WORDS_MAX && bytes <= REGEX_WORD_BYTES_MAX).then_some(())
}

/// The common prefix of all matches.
#[derive(Default)]
struct Prefix {
    text: String,
    /// Whether the prefix was truncated at the limit.
    is_truncated: bool,
}

impl Prefix {
    /// Appends the common prefix of all matches of `hir`. Returns `true` if `hir` matches nothing
    /// but that prefix, so that the next item may be appended too.
    fn extend(&mut self, hir: &Hir, depth: u32) -> bool {
        if self.is_truncated || depth > DEPTH {
            return false;
        }
        match hir.kind() {
            // Anchors and word boundaries consume no input.
            HirKind::Empty | HirKind::Look(_) => true,
            HirKind::Literal(literal) => {
                core::str::from_utf8(&literal.0).is_ok_and(|text| self.push(text))
            }
            HirKind::Class(_) => false,
            HirKind::Repetition(rep) => {
                if rep.min == 0 {
                    return false;
                }
                (0..rep.min).all(|_| self.extend(&rep.sub, depth + 1)) && rep.max == Some(rep.min)
            }
            HirKind::Capture(capture) => self.extend(&capture.sub, depth + 1),
            HirKind::Concat(items) => items.iter().all(|hir| self.extend(hir, depth + 1)),
            HirKind::Alternation(items) => {
                if let Some(common) = common(items, depth) {
                    self.push(&common);
                }
                false
            }
        }
    }

    fn push(&mut self, text: &str) -> bool {
        let free = REGEX_PREFIX_BYTES_MAX.saturating_sub(self.text.len());
        let end = text.floor_char_boundary(free);
        self.text.push_str(&text[..end]);
        self.is_truncated |= end < text.len();
        !self.is_truncated
    }
}

/// Returns the common prefix of all alternatives.
fn common(items: &[Hir], depth: u32) -> Option<String> {
    let mut common: Option<String> = None;
    for item in items {
        let mut prefix = Prefix::default();
        prefix.extend(item, depth + 1);
        let Some(text) = &mut common else {
            common = Some(prefix.text);
            continue;
        };
        let same = text.bytes().zip(prefix.text.bytes()).take_while(|(a, b)| a == b).count();
        text.truncate(text.floor_char_boundary(same));
    }
    common
}
