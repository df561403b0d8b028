//! The released names of renamed items and methods. New code does not use them.

#[macro_use]
mod names;

use alloc::string::String;

use crate::{
    client::{Exchange, SendError, connection_plan::ConnectionPlan, smtp::Session},
    schema::Context,
    yaml::Cursor,
};

impl Exchange {
    #[deprecated(note = "renamed to `connection_plan`")]
    #[doc(hidden)]
    pub fn way(&self) -> Result<ConnectionPlan, SendError> {
        self.connection_plan()
    }
}

/// Released runtimes pool SMTP connections with these methods. Every session ends with `QUIT`, so
/// their pools stay empty.
#[doc(hidden)]
#[allow(clippy::unused_self, reason = "the signatures are released")]
impl Session {
    #[deprecated(note = "SMTP connections are not reused")]
    pub const fn allow_reuse(&mut self) {}

    #[deprecated(note = "SMTP connections are not reused")]
    pub const fn is_open(&self) -> bool {
        false
    }

    #[deprecated(note = "SMTP connections are not reused")]
    pub fn can_follow(&self, _previous: &Self) -> bool {
        false
    }

    #[deprecated(note = "SMTP connections are not reused")]
    #[must_use]
    pub fn following(&self, previous: Self) -> Self {
        previous
    }

    #[deprecated(note = "SMTP connections are not reused")]
    pub const fn needs_new_connection(&self) -> bool {
        true
    }

    #[deprecated(note = "SMTP connections are not reused")]
    pub fn quit(&mut self) {}
}

impl<'a> Context<'a> {
    #[deprecated(note = "renamed to `warn_missed_notifications`")]
    #[doc(hidden)]
    pub fn warn_untold(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.warn_missed_notifications(at, text)
    }
}
