//! The released names of renamed items and methods. New code does not use them.

#[macro_use]
mod names;

use alloc::string::String;

use crate::{
    client::{Exchange, SendError, connection_plan::ConnectionPlan},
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

impl<'a> Context<'a> {
    #[deprecated(note = "renamed to `warn_missed_notifications`")]
    #[doc(hidden)]
    pub fn warn_untold(&self, at: &Cursor<'_>, text: impl Into<String>) {
        self.warn_missed_notifications(at, text)
    }
}
