//! RE2 regular expressions in Go's syntax, with fast paths for the simple ones that most matchers
//! use.

use alloc::{boxed::Box, format, string::String, sync::Arc, vec::Vec};
use core::{fmt, ops::Range};

pub use self::error::{RegexError, RegexErrorKind};
use self::{
    literal::Plan,
    names::Names,
    parse::{Parsed, REGEX_BYTES_MAX},
};
use regex_automata::{
    Input,
    meta::{Builder, Config, Regex as Engine},
    nfa::thompson::WhichCaptures,
    util::{iter::Searcher, lazy},
};

mod class;
pub(crate) mod error;
mod escape;
pub(crate) mod literal;
mod names;
pub(crate) mod parse;
pub(crate) mod required;
mod size;
pub(crate) mod state;
#[cfg(test)]
mod tests;
mod wildcard;

/// Maximum bytes of a regular expression that is a list of names (`a|b|…`): about 40,000 host
/// names. Such a list needs no regex engine, and about as much memory as its source.
#[doc(hidden)]
pub const REGEX_NAMES_BYTES_MAX: usize = 2 << 20;

/// Maximum nesting depth of a regular expression that needs the regex engine. Its compiler recurses
/// per level: this depth takes 0.2 MB of stack, 1.6 MB unoptimized, and threads have 2 MB. Deeper
/// expressions are rejected, although Go accepts them up to `REGEX_DEPTH_MAX`.
#[doc(hidden)]
pub const REGEX_ENGINE_DEPTH_MAX: u32 = 128;

/// Maximum bytes of the automaton of one regular expression, enough for a few hundred thousand
/// states. An expression that needs more is rejected.
#[doc(hidden)]
pub const REGEX_NFA_BYTES_MAX: usize = 10 << 20;

/// Maximum literals under which a regular expression is indexed. With more it is treated as a
/// general pattern, since every literal costs an index entry.
#[doc(hidden)]
pub const REGEX_LITERALS_MAX: usize = 64;

/// A compiled expression. Clones share it.
#[derive(Clone)]
pub struct Regex(Arc<Inner>);

struct Inner {
    pattern: Box<str>,
    /// The names of the groups, the whole match first.
    groups: Box<[Option<Box<str>>]>,
    prefix: Option<Box<str>>,
    /// Minimum length of a match in bytes.
    min_len: usize,
    /// The [required literals](required), if neither `prefix` nor `matching` has them all.
    required: Box<[u8]>,
    matching: Matching,
}

enum Matching {
    /// The whole value is one of these; sorted.
    Words(Box<[Arc<str>]>),
    /// The value is the prefix followed by anything.
    Open {
        min_len: usize,
        newline: bool,
    },
    /// The whole value is one of many names.
    Names(Names),
    /// The value matches the [tokens](wildcard::tokens) in `required`. The engine is for unusual
    /// values.
    Wildcard(Lazy),
    Engine(Lazy),
}

/// A regex engine that is built on first use.
///
/// An engine takes about 10 kB and 50 µs to build, and most patterns of silences are never
/// evaluated, since another matcher of the silence decides first.
type Lazy = lazy::Lazy<Engine, Box<dyn Fn() -> Engine + Send + Sync>>;

/// The byte range of a capture group; `None` if the group did not participate in the match.
pub type Group = Option<Range<usize>>;

impl fmt::Debug for Regex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Regex").field(&self.0.pattern).finish()
    }
}

impl Regex {
    /// Compiles `^(?:pattern)$`, so that the expression must match a whole value.
    ///
    /// # Errors
    /// The pattern is not valid RE2 in Go's syntax, or exceeds a limit.
    pub fn anchored(pattern: &str) -> Result<Self, RegexError> {
        if pattern.len() > REGEX_BYTES_MAX
            && pattern.len() <= REGEX_NAMES_BYTES_MAX
            && let Some(names) = Names::read(pattern)
        {
            return Ok(Self(Arc::new(Inner {
                pattern: pattern.into(),
                groups: [None].into(),
                prefix: None,
                min_len: 0,
                required: Box::default(),
                matching: Matching::Names(names),
            })));
        }
        let whole = format!("^(?:{pattern})$");
        let (analysis, min_len, parsed) = match wildcard::analyze(pattern) {
            Some((analysis, min_len)) => (analysis, min_len, None),
            None => {
                let parsed = parse::parse(&whole, false)?;
                let min_len = parsed.hir.properties().minimum_len().unwrap_or(0);
                (literal::analyze(&parsed.hir), min_len, Some(parsed))
            }
        };
        let matching = match analysis.plan {
            Plan::Words(words) => Matching::Words(words.into_iter().map(Arc::from).collect()),
            Plan::Open { min_len, newline } => Matching::Open { min_len, newline },
            Plan::Engine => match (Names::read(pattern), &parsed) {
                (Some(names), _) => Matching::Names(names),
                (None, Some(parsed)) => Matching::Engine(engine(whole, parsed, false)?),
                (None, None) => Matching::Wildcard(lazy_engine(whole, false)),
            },
        };
        let required = match (&matching, &parsed) {
            (Matching::Open { .. }, _) => Box::default(),
            (Matching::Words(words), _) if words.len() <= REGEX_LITERALS_MAX => Box::default(),
            (_, Some(parsed)) => required::extract(&parsed.hir),
            (_, None) => wildcard::tokens(pattern),
        };
        Ok(Self(Arc::new(Inner {
            pattern: pattern.into(),
            groups: parsed.map_or_else(|| [None].into(), |parsed| parsed.groups.into()),
            prefix: analysis.prefix.map(Box::from),
            min_len,
            required,
            matching,
        })))
    }

    /// Compiles `pattern` for searching anywhere in a string, with capture groups.
    ///
    /// # Errors
    /// The pattern is not valid RE2 in Go's syntax, or exceeds a limit.
    pub fn unanchored(pattern: &str) -> Result<Self, RegexError> {
        let parsed = parse::parse(pattern, true)?;
        let matching = Matching::Engine(engine(pattern.into(), &parsed, true)?);
        Ok(Self(Arc::new(Inner {
            pattern: pattern.into(),
            groups: parsed.groups.into(),
            prefix: None,
            min_len: parsed.hir.properties().minimum_len().unwrap_or(0),
            required: Box::default(),
            matching,
        })))
    }

    /// Returns the expression as given, without the anchors.
    pub fn pattern(&self) -> &str {
        &self.0.pattern
    }

    /// Returns whether an anchored expression matches the whole of `value`, or whether an
    /// unanchored one matches somewhere in it. `value` is UTF-8.
    pub fn is_match(&self, value: &[u8]) -> bool {
        match &self.0.matching {
            Matching::Words(words) => {
                words.binary_search_by(|word| word.as_bytes().cmp(value)).is_ok()
            }
            Matching::Open { min_len, newline } => {
                let prefix = self.0.prefix.as_deref().unwrap_or("");
                value.strip_prefix(prefix.as_bytes()).is_some_and(|rest| {
                    rest.len() >= *min_len && (*newline || memchr::memchr(b'\n', rest).is_none())
                })
            }
            Matching::Names(names) => {
                core::str::from_utf8(value).is_ok_and(|value| names.contains(value))
            }
            Matching::Wildcard(engine) => wildcard::is_match(&self.0.required, value)
                .unwrap_or_else(|| engine.is_match(value)),
            Matching::Engine(engine) => value.len() >= self.0.min_len && engine.is_match(value),
        }
    }

    /// Returns whether the expression matches the empty string, which is the value of a missing
    /// label.
    pub fn matches_empty(&self) -> bool {
        self.is_match(b"")
    }

    /// Returns every value an anchored expression matches, sorted, when these are a few literals.
    /// An empty list means that it matches nothing.
    pub fn literals(&self) -> Option<&[Arc<str>]> {
        match &self.0.matching {
            Matching::Words(words) if words.len() <= REGEX_LITERALS_MAX => Some(words),
            _ => None,
        }
    }

    /// Returns the non-empty literal prefix of all values that an anchored expression matches, if
    /// there is one.
    pub fn prefix(&self) -> Option<&str> {
        self.0.prefix.as_deref()
    }

    /// Returns the literals that the values of an anchored expression contain: one of each choice.
    pub(super) fn required(&self) -> impl Iterator<Item = required::Choice<'_>> {
        required::choices(&self.0.required)
    }

    /// Returns the group names in order; the first entry is the whole match.
    pub fn group_names(&self) -> impl ExactSizeIterator<Item = Option<&str>> {
        self.0.groups.iter().map(Option::as_deref)
    }

    /// Returns the leftmost non-overlapping matches in `text`, each as the ranges of its groups,
    /// the whole match first. Only an unanchored expression yields matches.
    pub fn find_captures<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Vec<Group>> + 'a {
        let engine = match &self.0.matching {
            Matching::Engine(engine) | Matching::Wildcard(engine) => Some(engine),
            Matching::Words(_) | Matching::Open { .. } | Matching::Names(_) => None,
        };
        let mut search = engine
            .map(|engine| (engine, Searcher::new(Input::new(text)), engine.create_captures()));
        core::iter::from_fn(move || {
            let (engine, searcher, captures) = search.as_mut()?;
            searcher.advance(|input| {
                engine.search_captures(input, captures);
                Ok(captures.get_match())
            })?;
            let spans = 0..self.0.groups.len();
            Some(spans.map(|i| captures.get_group(i).map(|span| span.range())).collect())
        })
    }
}

/// Prepares the engine for `parsed`, the parse result of `whole`.
fn engine(whole: String, parsed: &Parsed, is_search: bool) -> Result<Lazy, RegexError> {
    if parsed.height > REGEX_ENGINE_DEPTH_MAX {
        return Err(RegexError::new(RegexErrorKind::NestingDepth, &whole));
    }
    if size::bound(&parsed.hir) > REGEX_NFA_BYTES_MAX {
        // The automaton may be too large, and only building it shows whether it is.
        let Some(engine) = build(parsed, is_search) else {
            return Err(RegexError::new(RegexErrorKind::TooLarge, &whole));
        };
        return Ok(Lazy::new(Box::new(move || engine.clone())));
    }
    Ok(lazy_engine(whole, is_search))
}

/// Prepares the engine for a pattern that is known to be valid and within the limits.
fn lazy_engine(whole: String, is_search: bool) -> Lazy {
    Lazy::new(Box::new(move || {
        let parsed = parse::parse(&whole, is_search).expect("the pattern was checked before");
        build(&parsed, is_search).expect("the size bound is below the limit")
    }))
}

/// Builds an engine; `None` if it is too large.
fn build(parsed: &Parsed, is_search: bool) -> Option<Engine> {
    let groups = if is_search { WhichCaptures::All } else { WhichCaptures::None };
    let config = Config::new()
        .nfa_size_limit(Some(REGEX_NFA_BYTES_MAX))
        .onepass(is_search)
        .which_captures(groups);
    Builder::new().configure(config).build_from_hir(&parsed.hir).ok()
}
