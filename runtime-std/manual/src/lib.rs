//! The manual as the servers serve it, so that it matches their version and needs no internet.
//!
//! It is a package of its own, so that a change to a page rebuilds only the servers.

/// The path, the media type and the content of each file.
pub static FILES: &[[&str; 3]] = &include!(concat!(env!("OUT_DIR"), "/files.rs"));
