//! General-purpose encodings.

pub mod json;
pub mod protobuf;
pub mod text;
pub mod url;
