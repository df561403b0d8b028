//! Tracked messages: what happens after a service has accepted one.
//!
//! [`tracking`] records a message and ends it. In between, [`polls`] read its [`receipts`] and
//! [`replies`], and cancel it if it keeps ringing.
//!
//! The records are shared, so every member can poll. The state here is lost at a restart.

mod backoff;
pub(crate) mod demands;
pub(crate) mod inbox;
pub(crate) mod polls;
pub(crate) mod receipts;
pub(crate) mod replies;
mod ringing;
pub(crate) mod subject;
pub(crate) mod tracking;
