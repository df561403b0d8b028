//! The released API, as an adapter over the current one. Nothing else uses it.

#[macro_use]
mod names;
pub(crate) mod call;
pub mod drive;
mod io;
pub(crate) mod limits;
mod methods;
pub mod node;
pub(crate) mod notified;
pub(crate) mod notify;
pub(crate) mod options;
pub(crate) mod simulation;
