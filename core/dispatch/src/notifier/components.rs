//! The parts of the notifier that own state. None sees the notifier or another component: each gets
//! facts and borrowed dependencies, and returns what should happen.

pub(crate) mod fallback;
pub(crate) mod lease;
pub(crate) mod limit;
pub(crate) mod messages;
pub(crate) mod notices;
pub(crate) mod old_summaries;
pub(crate) mod open_table;
pub(crate) mod pacing;
pub(crate) mod phones;
pub(crate) mod receiver_tests;
pub(crate) mod summaries;
pub(crate) mod throttle;
pub(crate) mod withheld;
