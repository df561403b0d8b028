//! RE2 regular expressions in Go's syntax, with fast paths for the simple ones that most matchers
//! use.

use alloc::{boxed::Box, format, string::String, sync::Arc, vec::Vec};
use core::{fmt, ops::Range};

pub use self::error::{RegexError, RegexErrorKind};
use self::{
    literal::Plan,
    names::Names,
    parse::{Parsed, REGEX_BYTES_MAX},
    program::Program,
};
use once_cell::race::OnceBox;
use regex_automata::{
    Input,
    meta::{Builder, Config, Regex as Engine},
    util::iter::Searcher,
};

mod class;
mod error;
mod escape;
pub(crate) mod literal;
mod names;
pub(crate) mod parse;
mod program;
pub(crate) mod required;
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
    pattern: Arc<str>,
    /// Empty only while the expression is [dormant](Regex::dormant).
    compiled: OnceBox<Compiled>,
}

struct Compiled {
    /// The names of the groups, the whole match first.
    groups: Box<[Option<Box<str>>]>,
    prefix: Option<Box<str>>,
    /// Minimum length of a match in bytes.
    min_len: usize,
    /// The [required literals](required), if neither `prefix` nor `matching` has them.
    required: Box<[u8]>,
    matching: Matching,
}

enum Matching {
    /// The whole value is one of these; sorted.
    Words(Box<[Arc<str>]>),
    /// The value is the prefix followed by anything.
    Open { min_len: usize, newline: bool },
    /// The whole value is one of many names.
    Names(Names),
    /// The value matches these [tokens](wildcard::tokens). The first unusual value compiles the
    /// program.
    Wildcard { tokens: Box<[u8]>, program: OnceBox<Program> },
    /// Any other anchored expression.
    Program(Program),
    /// An unanchored expression, with its groups.
    Search(Engine),
}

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
        Ok(Self::of(pattern, Compiled::anchored(pattern)?))
    }

    fn of(pattern: &str, compiled: Compiled) -> Self {
        let compiled = OnceBox::with_value(compiled.into());
        Self(Arc::new(Inner { pattern: pattern.into(), compiled }))
    }

    /// Returns a copy of an anchored expression that has only its text until it is used again.
    pub(super) fn dormant(&self) -> Self {
        Self(Arc::new(Inner { pattern: self.0.pattern.clone(), compiled: OnceBox::new() }))
    }

    /// Returns whether a [dormant](Self::dormant) copy would free more than it allocates.
    pub(super) fn is_large(&self) -> bool {
        self.0.compiled.get().is_some_and(|it| match &it.matching {
            Matching::Open { .. } => false,
            Matching::Wildcard { program, .. } => program.get().is_some(),
            Matching::Words(words) => words.len() > 2,
            Matching::Names(_) | Matching::Program(_) | Matching::Search(_) => true,
        })
    }

    fn compiled(&self) -> &Compiled {
        self.0.compiled.get_or_init(|| {
            Compiled::anchored(&self.0.pattern).expect("it was compiled before").into()
        })
    }

    /// Returns the pattern without copying it.
    pub(super) fn shared_pattern(&self) -> Arc<str> {
        self.0.pattern.clone()
    }

    /// Compiles `pattern` for searching anywhere in a string, with capture groups.
    ///
    /// # Errors
    /// The pattern is not valid RE2 in Go's syntax, or exceeds a limit.
    pub fn unanchored(pattern: &str) -> Result<Self, RegexError> {
        let parsed = parse::parse(pattern, true)?;
        let matching = Matching::Search(build(pattern, &parsed, search_engine)?);
        let (groups, required) = (parsed.groups.into(), Box::default());
        Ok(Self::of(pattern, Compiled { groups, prefix: None, min_len: 0, required, matching }))
    }

    /// Checks that an anchored expression does not close the group that its anchors enclose.
    pub(super) fn check_enclosed(&self) -> Result<(), RegexError> {
        let pattern = self.pattern();
        let error = pattern.contains(')').then(|| parse::parse(pattern, false).err()).flatten();
        error.filter(|it| it.kind() == RegexErrorKind::UnexpectedParen).map_or(Ok(()), Err)
    }

    /// Returns the bytes of an unanchored expression's automata.
    #[doc(hidden)]
    pub fn search_bytes(&self) -> usize {
        if let Matching::Search(it) = &self.compiled().matching { it.memory_usage() } else { 0 }
    }

    /// Returns the expression as given, without the anchors.
    pub fn pattern(&self) -> &str {
        &self.0.pattern
    }

    /// Returns whether an anchored expression matches the whole of `value`, or whether an
    /// unanchored one matches somewhere in it. `value` is UTF-8.
    pub fn is_match(&self, value: &[u8]) -> bool {
        let Compiled { prefix, min_len, matching, .. } = self.compiled();
        let prefix = prefix.as_deref().unwrap_or("").as_bytes();
        let run = |it: &Program| core::str::from_utf8(value).is_ok_and(|value| it.is_match(value));
        match matching {
            Matching::Words(words) => {
                words.binary_search_by(|word| word.as_bytes().cmp(value)).is_ok()
            }
            Matching::Open { min_len, newline } => value.strip_prefix(prefix).is_some_and(|rest| {
                rest.len() >= *min_len && (*newline || memchr::memchr(b'\n', rest).is_none())
            }),
            Matching::Names(names) => {
                core::str::from_utf8(value).is_ok_and(|value| names.contains(value))
            }
            Matching::Wildcard { tokens, program } => wildcard::is_match(tokens, value)
                .unwrap_or_else(|| {
                    let compile = || wildcard_program(&self.0.pattern).into();
                    value.starts_with(prefix) && run(program.get_or_init(compile))
                }),
            Matching::Program(it) => {
                value.len() >= *min_len && value.starts_with(prefix) && run(it)
            }
            Matching::Search(engine) => engine.is_match(value),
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
        match &self.compiled().matching {
            Matching::Words(words) if words.len() <= REGEX_LITERALS_MAX => Some(words),
            _ => None,
        }
    }

    /// Returns the non-empty literal prefix of all values that an anchored expression matches, if
    /// there is one.
    pub fn prefix(&self) -> Option<&str> {
        self.compiled().prefix.as_deref()
    }

    /// Returns the literals that the values of an anchored expression contain: one of each choice.
    pub(super) fn required(&self) -> impl Iterator<Item = required::Choice<'_>> {
        let Compiled { required, matching, .. } = self.compiled();
        required::choices(match matching {
            Matching::Wildcard { tokens, .. } => tokens,
            _ => required,
        })
    }

    /// Returns the group names in order; the first entry is the whole match.
    pub fn group_names(&self) -> impl ExactSizeIterator<Item = Option<&str>> {
        self.compiled().groups.iter().map(Option::as_deref)
    }

    /// Returns the leftmost non-overlapping matches in `text`, each as the ranges of its groups,
    /// the whole match first. Only an unanchored expression yields matches.
    pub fn find_captures<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Vec<Group>> + 'a {
        let Compiled { groups, matching, .. } = self.compiled();
        let engine = if let Matching::Search(engine) = matching { Some(engine) } else { None };
        let mut search = engine
            .map(|engine| (engine, Searcher::new(Input::new(text)), engine.create_captures()));
        core::iter::from_fn(move || {
            let (engine, searcher, captures) = search.as_mut()?;
            searcher.advance(|input| {
                engine.search_captures(input, captures);
                Ok(captures.get_match())
            })?;
            let spans = 0..groups.len();
            Some(spans.map(|i| captures.get_group(i).map(|span| span.range())).collect())
        })
    }
}

impl Compiled {
    fn anchored(pattern: &str) -> Result<Self, RegexError> {
        if pattern.len() > REGEX_BYTES_MAX
            && pattern.len() <= REGEX_NAMES_BYTES_MAX
            && let Some(names) = Names::read(unanchor(pattern))
        {
            let (matching, required) = (Matching::Names(names), Box::default());
            return Ok(Self {
                groups: [None].into(),
                prefix: None,
                min_len: 0,
                required,
                matching,
            });
        }
        let (analysis, min_len, parsed) = match wildcard::analyze(pattern) {
            Some((analysis, min_len)) => (analysis, min_len, None),
            None => {
                let parsed = parse::parse(&anchor(pattern), false)?;
                let min_len = parsed.hir.properties().minimum_len().unwrap_or(0);
                // More words than the pattern lists would take more memory than its program.
                let listed = 1 + memchr::memchr_iter(b'|', pattern.as_bytes()).count();
                let analysis = literal::analyze(&parsed.hir, listed.max(REGEX_LITERALS_MAX));
                (analysis, min_len, Some(parsed))
            }
        };
        let matching = match analysis.plan {
            Plan::Words(words) => Matching::Words(words.into_iter().map(Arc::from).collect()),
            Plan::Open { min_len, newline } => Matching::Open { min_len, newline },
            Plan::Engine => match (Names::read(pattern), &parsed) {
                (Some(names), _) => Matching::Names(names),
                (None, Some(it)) => Matching::Program(build(&anchor(pattern), it, program)?),
                (None, None) => Matching::Wildcard {
                    tokens: wildcard::tokens(pattern),
                    program: OnceBox::new(),
                },
            },
        };
        let required = match (&matching, &parsed) {
            (Matching::Open { .. } | Matching::Wildcard { .. }, _) => Box::default(),
            (Matching::Words(words), _) if words.len() <= REGEX_LITERALS_MAX => Box::default(),
            (_, Some(parsed)) => required::extract(&parsed.hir),
            // A single name with escaped dots, which was not parsed either.
            (_, None) => wildcard::tokens(pattern),
        };
        let groups = parsed.map_or_else(|| [None].into(), |parsed| parsed.groups.into());
        Ok(Self { groups, prefix: analysis.prefix.map(Box::from), min_len, required, matching })
    }
}

fn anchor(pattern: &str) -> String {
    format!("^(?:{pattern})$")
}

/// Removes the anchors that the matchers of `match_re` have in their text.
fn unanchor(pattern: &str) -> &str {
    pattern.strip_circumfix("^(?:", ")$").unwrap_or(pattern)
}

/// Compiles `parsed`, the parse result of `whole`, within the limits of depth and size.
fn build<T>(
    whole: &str,
    parsed: &Parsed,
    compile: fn(&Parsed) -> Option<T>,
) -> Result<T, RegexError> {
    if parsed.height > REGEX_ENGINE_DEPTH_MAX {
        return Err(RegexError::new(RegexErrorKind::NestingDepth, whole));
    }
    let limit = &(REGEX_NFA_BYTES_MAX, "bytes after compilation");
    compile(parsed).ok_or_else(|| RegexError::too_large(whole, limit))
}

fn program(parsed: &Parsed) -> Option<Program> {
    Program::new(&parsed.hir, REGEX_NFA_BYTES_MAX)
}

fn wildcard_program(pattern: &str) -> Program {
    let parsed = parse::parse(&anchor(pattern), false).ok();
    parsed.as_ref().and_then(program).expect("a wildcard pattern is valid and short")
}

fn search_engine(parsed: &Parsed) -> Option<Engine> {
    // A lazy DFA would keep up to 2 MB for each thread.
    let config = Config::new().nfa_size_limit(Some(REGEX_NFA_BYTES_MAX)).hybrid(false);
    Builder::new().configure(config).build_from_hir(&parsed.hir).ok()
}
