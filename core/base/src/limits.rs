//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::{event::write::LOG_VALUE_BYTES_MAX, instrument::METRIC_LABEL_VALUES_MAX};
