//! The stages of a notification, in the order of `decide.rs`. Each is a function of facts,
//! except that [`settle`] keeps its own two times.
//!
//! [`mute`], [`duties`], [`draft`] and [`recipients`] determine its content. [`settle`], [`wait`]
//! and [`dedup`] decide whether it is sent now, [`news`] what it reports as changed, and
//! [`incidents`] under which key. After an attempt comes [`retry`] or [`set_notifies`].

pub(crate) mod dedup;
pub(crate) mod draft;
pub(crate) mod duties;
pub(crate) mod incidents;
pub(crate) mod mute;
pub(crate) mod news;
pub(crate) mod recipients;
pub(crate) mod retry;
pub(crate) mod set_notifies;
pub(crate) mod settle;
pub(crate) mod unreached;
pub(crate) mod wait;
pub(crate) mod withdraw;
