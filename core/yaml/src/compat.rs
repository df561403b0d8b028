//! The released names of renamed methods. New code does not use them.

use crate::yaml::{Cursor, decode::SourceLocation};

impl<'a> Cursor<'a> {
    #[deprecated(note = "renamed to `source_location`")]
    #[doc(hidden)]
    pub fn spot(&self) -> SourceLocation {
        self.source_location()
    }
}
