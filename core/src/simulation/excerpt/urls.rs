//! Removes from a text the parts of URLs that may have a secret.

use alloc::{format, string::String};

use campana_base::url::{split_authority, split_userinfo};
use campana_client::secret::MASK;

/// Reduces each URL in a text to its scheme and host.
pub(super) fn clean_urls(text: &str) -> String {
    replace_urls(text, |_| MASK.into())
}

/// As [`clean_urls`]. If a URL has more than a host, `path` gets it without its scheme, and returns
/// the new path.
pub(super) fn replace_urls(text: &str, mut path: impl FnMut(&str) -> String) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("://") {
        let (url, after) = after.split_at(after.find(char::is_whitespace).unwrap_or(after.len()));
        let (authority, _) = split_authority(url);
        let (_, host) = split_userinfo(authority);
        out += &format!("{before}://{host}");
        if host != url {
            out += &format!("/{}", path(url));
        }
        rest = after;
    }
    out + rest
}
