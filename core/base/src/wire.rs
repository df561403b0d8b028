//! General-purpose encodings.

pub mod json;
pub mod literal;
pub mod protobuf;
pub mod text;
pub mod url;
