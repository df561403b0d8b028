//! Settings that are given either inline or as a file.

use alloc::{format, string::String};

use campana_client::Secret;
use campana_yaml::{Abort, Cursor};

/// Inherits the global value and file if neither is set. Returns whether one is set afterwards.
pub fn or_global(own: (&mut Secret, &mut String), global: (&Secret, &String)) -> bool {
    if own.0.is_empty() && own.1.is_empty() {
        own.0.clone_from(global.0);
        own.1.clone_from(global.1);
    }
    !(own.0.is_empty() && own.1.is_empty())
}

/// Checks that a setting is not given both inline and as a file.
///
/// # Errors
/// Both are set.
pub fn at_most_one(at: &Cursor<'_>, key: &str, inline: bool, file: bool) -> Result<(), Abort> {
    if inline && file {
        return Err(at.fail(format!("at most one of {key} & {key}_file must be configured")));
    }
    Ok(())
}

/// Checks that a setting is given either inline or as a file.
///
/// # Errors
/// Both are set or none is.
pub fn exactly_one(at: &Cursor<'_>, key: &str, inline: bool, file: bool) -> Result<(), Abort> {
    if !inline && !file {
        return Err(at.fail(format!("one of {key} or {key}_file must be configured")));
    }
    at_most_one(at, key, inline, file)
}
