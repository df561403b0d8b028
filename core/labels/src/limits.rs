//! The limits that this crate enforces, with the reason for each value.

/// Maximum input length of the matcher parsers in bytes; longer input is an error. Far above
/// hand-written matchers, and low enough that one request cannot keep the node busy parsing.
pub const MATCHERS_BYTES: usize = REGEX_NAMES_BYTES_MAX + 4096;

/// Maximum bytes of a regular expression, except for lists of names. Parsing this much takes tens
/// of milliseconds. Longer expressions are rejected.
pub const REGEX_BYTES_MAX: usize = 256 << 10;

/// Maximum bytes of a regular expression that is a list of names (`a|b|…`): about 40,000 host
/// names. Such a list needs no regex engine, and about as much memory as its source.
pub const REGEX_NAMES_BYTES_MAX: usize = 2 << 20;

/// Maximum bytes of an invalid regular expression that its error message shows.
pub const REGEX_SHOWN_BYTES_MAX: usize = 1024;

/// Maximum nesting depth of a regular expression, as in Go. Deeper ones are rejected.
pub const REGEX_DEPTH_MAX: u32 = 1000;

/// Maximum nesting depth of a regular expression that needs the regex engine. Its compiler recurses
/// per level: this depth takes 0.2 MB of stack, 1.6 MB unoptimized, and threads have 2 MB. Deeper
/// expressions are rejected, although Go accepts them up to [`REGEX_DEPTH_MAX`].
pub const REGEX_ENGINE_DEPTH_MAX: u32 = 128;

/// Maximum repeat count in a regular expression, alone or as the product of nested ones, as in Go.
pub const REGEX_REPEAT_MAX: u32 = 1000;

/// Budget for the character classes of one regular expression, counted in ranges: about 700 times
/// `\pL`, 4 MB. An expression that needs more is rejected.
pub const REGEX_CLASS_RANGES_MAX: usize = 500_000;

/// Maximum bytes of the automaton of one regular expression, enough for a few hundred thousand
/// states. An expression that needs more is rejected.
pub const REGEX_NFA_BYTES_MAX: usize = 10 << 20;

/// Maximum number of literals that a regular expression is expanded to for direct comparison. With
/// more it runs in the regex engine, whose cost does not grow with their number.
pub const REGEX_WORDS_MAX: usize = 1024;

/// Maximum total bytes of the literals of [`REGEX_WORDS_MAX`], for the same reason.
pub const REGEX_WORD_BYTES_MAX: usize = 64 << 10;

/// Maximum literals under which a regular expression is indexed. With more it is treated as a
/// general pattern, since every literal costs an index entry.
pub const REGEX_LITERALS_MAX: usize = 64;

/// Maximum bytes of the literal prefix extracted from a regular expression. A longer prefix is
/// truncated, which only makes an index slightly less selective.
pub const REGEX_PREFIX_BYTES_MAX: usize = 256;
