//! The limits that this crate enforces, with the reason for each value.
//!
//! Users write templates, and a mistake in one must not stop the process. Exceeding a limit
//! fails the rendering or the load with an error that names the limit.

/// Maximum bytes of one template source. The default templates total 30 kilobytes.
pub const TEMPLATE_BYTES_MAX: usize = 4 << 20;

/// Maximum nesting of blocks and parentheses in a template source, `else if` counting as one level.
/// The parser is recursive.
pub const TEMPLATE_NESTING_MAX: usize = 200;

/// Maximum nesting of templates, blocks and parentheses during execution, which is recursive. Go's
/// limit of 100000 relies on growable stacks.
pub const TEMPLATE_DEPTH_MAX: usize = 400;

/// Maximum steps of one rendering. A notification of 10000 alerts with 50 labels each takes about
/// two million.
pub const TEMPLATE_STEPS_MAX: u64 = 10_000_000;

/// Maximum bytes of one rendering, and of any intermediate string. The largest payload of any
/// integration is an email of a few megabytes.
pub const TEMPLATE_OUTPUT_MAX: usize = 16 << 20;

/// Maximum static errors reported per template string; the next load reports the remaining ones.
pub const TEMPLATE_ERRORS_MAX: usize = 10;

/// Maximum nesting of the lists and maps that a template builds. Printing and dropping them
/// recurses.
pub const TEMPLATE_VALUE_DEPTH_MAX: u16 = 100;

/// Maximum text template strings of a configuration that are compiled in advance; further ones are
/// parsed for each notification. Receivers share most of their strings.
pub(crate) const TEMPLATES_PREPARED_TEXT_MAX: usize = 2000;

/// As [`TEMPLATES_PREPARED_TEXT_MAX`], for HTML. Each holds an escaped copy of the templates that
/// it calls, which is tens of kilobytes for an email.
pub(crate) const TEMPLATES_PREPARED_HTML_MAX: usize = 100;

// Released names, which new code does not use.
#[deprecated(note = "renamed")]
#[doc(hidden)]
pub use self::TEMPLATE_ERRORS_MAX as TEMPLATE_FLAWS_MAX;
