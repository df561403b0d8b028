//! The parser state that character classes depend on: the flags and the size budget.

use super::error::RegexError;

/// Budget for the character classes of one regular expression, counted in ranges: about 700 times
/// `\pL`, 4 MB. An expression that needs more is rejected.
pub(crate) const REGEX_CLASS_RANGES_MAX: usize = 500_000;

/// The flags that `(?imsU)` sets.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Flags {
    /// `i`: letters match in both cases.
    pub fold: bool,
    /// `m`: `^` and `$` match at line boundaries.
    pub multi: bool,
    /// `s`: `.` matches a line feed.
    pub dot_all: bool,
    /// `U`: repetitions are lazy by default, and greedy with `?`.
    pub lazy: bool,
}

/// The remaining budget for character classes.
pub(super) struct Budget<'a> {
    whole: &'a str,
    ranges: usize,
}

impl<'a> Budget<'a> {
    /// Creates the full budget for the expression `whole`.
    pub(super) const fn new(whole: &'a str) -> Self {
        Self { whole, ranges: REGEX_CLASS_RANGES_MAX }
    }

    /// Takes `ranges` from the budget.
    pub(super) fn charge(&mut self, ranges: usize) -> Result<(), RegexError> {
        match self.ranges.checked_sub(ranges) {
            Some(left) => {
                self.ranges = left;
                Ok(())
            }
            None => Err(RegexError::too_large(
                self.whole,
                &(REGEX_CLASS_RANGES_MAX, "ranges in character classes"),
            )),
        }
    }
}
