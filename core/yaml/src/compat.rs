//! The released names of renamed items and methods. New code does not use them.

#[macro_use]
mod names;

use crate::yaml::{Cursor, decode::SourceLocation};

impl<'a> Cursor<'a> {
    #[deprecated(note = "renamed to `source_location`")]
    #[doc(hidden)]
    pub fn spot(&self) -> SourceLocation {
        self.source_location()
    }
}
