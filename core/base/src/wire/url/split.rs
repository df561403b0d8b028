//! Splitting of URLs into their parts, without validation.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
};

/// Splits the text after `//` into the authority and the path with its query and fragment.
pub fn split_authority(rest: &str) -> (&str, &str) {
    rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()))
}

/// Splits an authority into its userinfo, without the `@`, and its host with the port.
pub fn split_userinfo(authority: &str) -> (Option<&str>, &str) {
    authority.rsplit_once('@').map_or((None, authority), |(user, host)| (Some(user), host))
}

/// Returns the host and port of a URL, as written. The scheme is optional.
pub fn authority(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    split_userinfo(split_authority(rest).0).1
}

/// Returns the host of an absolute URL, without its port.
pub fn host(url: &str) -> &str {
    split_port(authority(url)).0
}

/// Returns the host, without brackets, and the port of an authority that has no userinfo; `None`
/// if the host is empty or the port is invalid.
pub fn split_host_port(authority: &str, default: u16) -> Option<(&str, u16)> {
    let (host, port) = split_port(authority);
    let port = if port.is_empty() { default } else { port.parse().ok()? };
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    (!host.is_empty()).then_some((host, port))
}

/// Returns `host:port`, an IPv6 address in brackets.
pub fn join_host_port(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        host.to_string() + ":" + &port.to_string()
    }
}

/// Returns a URL with its password, if any, masked.
pub fn redact(url: &str) -> String {
    let Some((scheme, rest)) = url.split_once("://") else { return url.to_owned() };
    let (authority, tail) = split_authority(rest);
    let (userinfo, host) = split_userinfo(authority);
    match userinfo.and_then(|userinfo| userinfo.split_once(':')) {
        Some((user, _)) => format!("{scheme}://{user}:xxxxx@{host}{tail}"),
        None => url.to_owned(),
    }
}

fn split_port(authority: &str) -> (&str, &str) {
    match authority.rsplit_once(':') {
        // A colon inside brackets belongs to an IPv6 address.
        Some((host, port)) if !port.contains(']') => (host, port),
        _ => (authority, ""),
    }
}
