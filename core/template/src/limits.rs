//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::template::{
    env::{TEMPLATE_DEPTH_MAX, TEMPLATE_OUTPUT_MAX, TEMPLATE_STEPS_MAX},
    exec::eval::TEMPLATE_VALUE_DEPTH_MAX,
    parse::TEMPLATE_NESTING_MAX,
    set::TEMPLATE_BYTES_MAX,
    static_check::TEMPLATE_ERRORS_MAX,
};

released_names!(limits);
