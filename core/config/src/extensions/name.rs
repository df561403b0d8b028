//! The names of heartbeats, schedules and maintenance windows.

use alloc::{collections::BTreeSet, format, sync::Arc};

use campana_yaml::{Abort, Cursor};

/// Maximum bytes of a name, which is part of URLs and of gossiped keys. A configuration with a
/// longer one is rejected.
const ON_CALL_NAME_BYTES_MAX: usize = 128;

/// Reads the name of a `kind` of entry, and adds it to those that are `taken`. A name needs no
/// escaping in a URL.
pub(super) fn read(
    at: &Cursor<'_>,
    kind: &str,
    taken: &mut BTreeSet<Arc<str>>,
) -> Result<Option<Arc<str>>, Abort> {
    let Some(name) = at.text() else { return Ok(None) };
    let is_valid = name.len() <= ON_CALL_NAME_BYTES_MAX
        && name.starts_with(|it: char| it.is_ascii_alphanumeric())
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.".contains(&it));
    if !is_valid {
        return Err(at.fail(format!(
            "invalid {kind} name {name:?}; use up to {ON_CALL_NAME_BYTES_MAX} letters, digits, \
             \"-\", \"_\" and \".\", starting with a letter or digit"
        )));
    }
    if !taken.insert(name.into()) {
        return Err(at.fail(format!("{kind} {name:?} is not unique; rename one of them")));
    }
    Ok(Some(name.into()))
}
