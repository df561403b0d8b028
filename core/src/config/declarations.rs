//! The sections of the configuration that `schema!` declares.

use super::raw::{recorder::EventRecorder, tracing::Tracing};
use crate::{
    notify::{Global, Kind},
    schema::{Declarations, Describe as _},
};

/// Returns the keys, types and defaults of `global`, `tracing`, `event_recorder`, the integrations
/// and the structs inside of them. Sections with a reader of their own, such as `route` and
/// `http_config`, are not included.
pub fn declarations() -> Declarations {
    let mut declarations = Declarations::new();
    Global::describe(&mut declarations);
    Tracing::describe(&mut declarations);
    EventRecorder::describe(&mut declarations);
    Kind::declare(&mut declarations);
    declarations
}
