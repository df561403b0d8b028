//! Reads the input files that a command names.

use std::{fs, path::Path};

use crate::session::Failure;

/// Checks that a path names something that can be read as a file.
pub(crate) fn check(path: &str) -> Result<(), Failure> {
    match Path::new(path) {
        found if found.is_dir() => Err(format!("'{path}' is a directory")),
        found if found.exists() => Ok(()),
        _ => Err(format!("path '{path}' does not exist")),
    }
}

/// Reads a whole file.
pub(crate) fn read(path: &str) -> Result<Vec<u8>, Failure> {
    fs::read(path).map_err(|e| {
        let text = e.to_string();
        format!("open {path}: {}", text.split(" (os error").next().unwrap_or(&text).to_lowercase())
    })
}
