//! The released names of renamed items and methods. New code does not use them.

#[macro_use]
mod names;

use alloc::{
    string::{String, ToString},
    vec::Vec,
};

use crate::template::{Set, Value};

impl Set {
    #[deprecated(note = "renamed to `static_errors`")]
    #[doc(hidden)]
    pub fn flaws(&self, text: &str, is_html: bool, data: &Value) -> Vec<String> {
        self.static_errors(text, is_html, data).iter().map(ToString::to_string).collect()
    }
}
