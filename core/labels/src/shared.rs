//! Deserialization of shared strings. serde's own implementation allocates each of them twice.

use alloc::sync::Arc;
use core::fmt;

use serde::{Deserializer, de};

/// Deserializes a string; the empty string does not allocate.
///
/// # Errors
/// The value is not a string.
pub fn deserialize_shared_str<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Arc<str>, D::Error> {
    struct Visitor;
    impl de::Visitor<'_> for Visitor {
        type Value = Arc<str>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a string")
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<Arc<str>, E> {
            Ok(if text.is_empty() { Arc::default() } else { Arc::from(text) })
        }
    }
    deserializer.deserialize_str(Visitor)
}

/// Replaces a value with a clone of the previous one if they are equal, so that consecutive equal
/// values share one allocation.
#[doc(hidden)]
pub fn share<T: Clone + PartialEq>(text: &mut T, last: &mut T) {
    if text == last { *text = last.clone() } else { *last = text.clone() }
}
