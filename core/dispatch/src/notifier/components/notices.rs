//! Notices: messages about an [acknowledgement](acknowledged) or a [handoff](handoffs). They are
//! not in the notification log. A shared record stops the other members from sending one again.

pub(crate) mod acknowledged;
pub(crate) mod handoffs;
pub(crate) mod running;
