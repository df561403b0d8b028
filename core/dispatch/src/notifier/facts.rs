//! The notifier's vocabulary, and questions about the engine's state. Nothing here owns state.

pub(crate) mod audience;
pub(crate) mod contact_lists;
pub(crate) mod due;
pub(crate) mod entry_merge;
pub(crate) mod inheritance;
pub(crate) mod lease_message;
pub(crate) mod limit_marks;
pub(crate) mod messages;
pub(crate) mod missed;
pub(crate) mod old_pages;
pub(crate) mod open;
pub(crate) mod page;
pub(crate) mod peer_log;
pub(crate) mod position;
pub(crate) mod reached;
pub(crate) mod report;
pub(crate) mod retention;
pub(crate) mod urgency;
pub(crate) mod verdict;
