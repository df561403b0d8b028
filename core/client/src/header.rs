//! Validation and canonicalization of HTTP headers.

use alloc::{
    format,
    string::{String, ToString as _},
};

use crate::{
    Outcome,
    outcome::{fail, retry},
};

/// Canonicalizes a header name as Go does: `x-api-key` becomes `X-Api-Key`. An invalid name is
/// returned unchanged.
pub fn canonical(name: &str) -> String {
    if !is_token(name) {
        return name.to_string();
    }
    let mut start = true;
    name.chars()
        .map(|c| {
            let c = if start { c.to_ascii_uppercase() } else { c.to_ascii_lowercase() };
            start = c == '-';
            c
        })
        .collect()
}

/// Returns whether a string is a valid header name or method.
pub fn is_token(name: impl AsRef<[u8]>) -> bool {
    let name = name.as_ref();
    let symbols = b"!#$%&'*+-.^_`|~";
    !name.is_empty() && name.iter().all(|b| b.is_ascii_alphanumeric() || symbols.contains(b))
}

/// Returns whether a header name and value are both valid.
pub(super) fn is_valid(name: &str, value: &str) -> bool {
    is_token(name) && is_value(value)
}

fn is_value(value: &str) -> bool {
    value.bytes().all(|b| (b >= 0x20 || b == b'\t') && b != 0x7f)
}

/// Rejects a name or value that would allow header injection.
pub(super) fn check_line(name: &str, value: &str) -> Result<(), Outcome> {
    if !is_token(name) {
        return Err(fail(format!("invalid header field name {name:?}")));
    }
    if !is_value(value) {
        return Err(retry(format!("invalid header field value for {name:?}")));
    }
    Ok(())
}
