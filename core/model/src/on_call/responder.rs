//! The record of a receiver that 0.7.0 has paged by hand for an alert. This version only reads it,
//! to make a [page](super::hand_page) of it.

use campana_base::time::Timestamp;

use crate::alert::firing::End;

/// The last request to page one receiver for one alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Responder {
    /// When the page was requested.
    pub added_at: Timestamp,
    /// The end of the firing that was in progress then.
    pub(crate) end: Option<End>,
}

impl Responder {
    /// Returns whether the firing for which the responder was added goes on.
    pub fn is_active(self) -> bool {
        self.end.is_none_or(|end| !end.holds())
    }
}
