//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::echo::REGEX_SHOWN_BYTES_MAX;
pub use crate::label::{
    parse::error::MATCHERS_BYTES,
    regex::{
        REGEX_ENGINE_DEPTH_MAX, REGEX_LITERALS_MAX, REGEX_NAMES_BYTES_MAX, REGEX_NFA_BYTES_MAX,
        literal::{REGEX_PREFIX_BYTES_MAX, REGEX_WORD_BYTES_MAX, REGEX_WORDS_MAX},
        parse::{REGEX_BYTES_MAX, REGEX_DEPTH_MAX, REGEX_REPEAT_MAX},
        state::REGEX_CLASS_RANGES_MAX,
    },
};
