//! Splitting of URLs into their parts, without validation.

use alloc::{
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
    let port = match port {
        None | Some("") => default,
        Some(port) => port.parse().ok()?,
    };
    let host = host.strip_circumfix('[', ']').unwrap_or(host);
    (!host.is_empty()).then_some((host, port))
}

/// Splits an authority that has no userinfo into its host and its port, both as written.
pub fn split_port(authority: &str) -> (&str, Option<&str>) {
    match authority.rsplit_once(':') {
        // A colon inside brackets belongs to an IPv6 address.
        Some((host, port)) if !port.contains(']') => (host, Some(port)),
        _ => (authority, None),
    }
}

/// Returns `host:port`, an IPv6 address in brackets.
pub fn join_host_port(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        host.to_string() + ":" + &port.to_string()
    }
}

/// What a masked part of a URL shows. Unlike `<secret>`, it is valid there.
pub const MASKED: &str = "xxxxx";

/// Returns a URL with its credentials, query and fragment masked. The scheme is optional.
pub fn redact(url: &str) -> String {
    let (origin, tail) = redacted_origin(url);
    match tail.find(['?', '#']) {
        Some(at) => format!("{origin}{}{MASKED}", &tail[..=at]),
        None => origin + tail,
    }
}

/// As [`redact`], and masks the path too.
pub fn redact_path(url: &str) -> String {
    let (origin, tail) = redacted_origin(url);
    if matches!(tail, "" | "/") { origin + tail } else { format!("{origin}/{MASKED}") }
}

/// Splits a URL after its authority, whose credentials are masked.
fn redacted_origin(url: &str) -> (String, &str) {
    let is_scheme = |at: &usize| !url[..*at].contains(['/', '?', '#', '@']);
    let (scheme, rest) = url.split_at(url.find("://").filter(is_scheme).map_or(0, |at| at + 3));
    let (authority, tail) = split_authority(rest);
    let origin = match split_userinfo(authority) {
        (Some(user), host) if user.contains(':') => format!("{scheme}{MASKED}:{MASKED}@{host}"),
        (Some(_), host) => format!("{scheme}{MASKED}@{host}"),
        (None, host) => format!("{scheme}{host}"),
    };
    (origin, tail)
}
