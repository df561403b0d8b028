//! Validation and normalization of configured URLs.

use alloc::{boxed::Box, format, string::String};

use super::{
    escape::{InvalidEscape, check_escapes, escape, escape_invalid, reserved_except},
    split::{split_authority, split_userinfo},
};

/// Why a URL is invalid. The messages begin with those of Go.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UrlError {
    /// The URL contains an ASCII control character.
    #[error("net/url: invalid control character in URL")]
    ControlCharacter,
    /// The URL begins with a colon.
    #[error("missing protocol scheme")]
    MissingScheme,
    /// The text before the first colon is neither a scheme nor a path.
    #[error("first path segment in URL cannot contain colon")]
    ColonInFirstSegment,
    /// The scheme, which may be empty, is not `http` or `https`.
    #[error("unsupported scheme {0:?} for URL; write http://… or https://…")]
    Scheme(Box<str>),
    /// The userinfo contains a character that must be escaped.
    #[error("net/url: invalid userinfo")]
    Userinfo,
    /// The URL has no host.
    #[error("missing host for URL; write for example http://host:port/path")]
    MissingHost,
    /// An IPv6 address is not closed.
    #[error("missing ']' in host")]
    MissingBracket,
    /// The host contains a `[` after its start.
    #[error("invalid IP-literal")]
    IpLiteral,
    /// The host contains this invalid character.
    #[error("invalid character {0:?} in host name")]
    HostCharacter(char),
    /// The host escapes the ASCII character with these hex digits.
    #[error("invalid URL escape \"%{0}\"")]
    HostEscape(Box<str>),
    /// This text after the host is not a colon and a number.
    #[error("invalid port {0:?} after host")]
    Port(Box<str>),
    /// An escape is malformed.
    #[error(transparent)]
    Escape(#[from] InvalidEscape),
    /// The port is invalid, and may be the start of a password, which the message must not show.
    #[error("invalid port after host; in a password, write / as %2F, ? as %3F and # as %23")]
    PasswordAsPort,
}

/// Validates an `http` or `https` URL and returns it as it is sent, with spaces and non-ASCII
/// characters percent-encoded.
///
/// # Errors
/// The URL is invalid, or has another scheme or no host.
pub fn parse_http(text: &str) -> Result<String, UrlError> {
    let (scheme, rest) = split_scheme(text)?;
    if !matches!(&*scheme.to_ascii_lowercase(), "http" | "https") {
        return Err(UrlError::Scheme(scheme.into()));
    }
    let (authority, tail) = split_authority(rest.strip_prefix("//").ok_or(UrlError::MissingHost)?);
    let (userinfo, host) = split_userinfo(authority);
    check_userinfo(userinfo.unwrap_or_default())?;
    check_host(host, tail)?;
    let path = tail.split(['?', '#']).next().unwrap_or_default();
    check_escapes(path)?;
    let mut out = format!("{}://{authority}", scheme.to_ascii_lowercase());
    push_path(&mut out, path);
    escape_invalid(&mut out, &tail[path.len()..]);
    // Drop an empty fragment.
    if out.ends_with('#') {
        out.pop();
    }
    Ok(out)
}

/// Validates a URL of any scheme, such as a proxy's, and percent-encodes it as necessary.
///
/// # Errors
/// The URL is invalid.
pub fn parse_any(text: &str) -> Result<String, UrlError> {
    let (scheme, rest) = split_scheme(text)?;
    let mut out = match scheme {
        "" => String::new(),
        scheme => format!("{}:", scheme.to_ascii_lowercase()),
    };
    let rest = match rest.strip_prefix("//") {
        None => rest,
        Some(rest) => {
            let (authority, tail) = split_authority(rest);
            let (userinfo, host) = split_userinfo(authority);
            check_escapes(userinfo.unwrap_or_default())?;
            if !host.is_empty() {
                check_host(host, tail)?;
            }
            if !(authority.is_empty() && tail.is_empty()) {
                out += "//";
            }
            out += authority;
            tail
        }
    };
    check_escapes(rest.split('?').next().unwrap_or_default())?;
    escape_invalid(&mut out, rest);
    Ok(out)
}

/// Splits a URL after its scheme, which is empty if there is none.
///
/// # Errors
/// The URL has a control character, or a colon that can neither end a scheme nor be in a path.
pub fn split_scheme(text: &str) -> Result<(&str, &str), UrlError> {
    // A fold has no early exit, so it can be vectorized for the URLs of posted alerts.
    if text.bytes().fold(false, |any, byte| any | byte.is_ascii_control()) {
        return Err(UrlError::ControlCharacter);
    }
    match text.split_once(':') {
        Some(("", _)) => Err(UrlError::MissingScheme),
        Some((scheme, rest)) if is_scheme(scheme) => Ok((scheme, rest)),
        Some((first, _)) if !first.contains(['/', '?', '#']) => Err(UrlError::ColonInFirstSegment),
        _ => Ok(("", text)),
    }
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"+-.".contains(&b))
}

/// Checks the user and password of a URL.
///
/// # Errors
/// A character must be escaped, or an escape is invalid.
pub fn check_userinfo(userinfo: &str) -> Result<(), UrlError> {
    if !userinfo.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.~:!$&'()*+,;=%@".contains(&b)) {
        return Err(UrlError::Userinfo);
    }
    Ok(check_escapes(userinfo)?)
}

/// Checks a host with its port. `tail` is the rest of the URL.
fn check_host(host: &str, tail: &str) -> Result<(), UrlError> {
    let (name, port) = match (host.strip_prefix('['), host.rfind(':')) {
        (Some(rest), _) => {
            let Some((name, port)) = rest.split_once(']') else {
                return Err(UrlError::MissingBracket);
            };
            (name, port)
        }
        (None, Some(at)) => host.split_at(at),
        (None, None) => (host, ""),
    };
    let digits = port.trim_prefix(':');
    if (!port.is_empty() && !port.starts_with(':')) || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return Err(if tail.contains('@') {
            UrlError::PasswordAsPort
        } else {
            UrlError::Port(port.into())
        });
    }
    if host.is_empty() {
        return Err(UrlError::MissingHost);
    }
    if let Some(c) = name.chars().find(|c| matches!(c, ' ' | '\\' | '^' | '`' | '{' | '|' | '}')) {
        return Err(UrlError::HostCharacter(c));
    }
    if name.contains('[') {
        return Err(UrlError::IpLiteral);
    }
    check_escapes(name)?;
    // Only non-ASCII bytes and the `%` of an IPv6 zone may be escaped in a host.
    let escaped = name.match_indices('%').filter_map(|(at, _)| name.get(at + 1..at + 3));
    match escaped.into_iter().find(|hex| *hex != "25" && hex.starts_with(|c| c < '8')) {
        Some(hex) => Err(UrlError::HostEscape(hex.into())),
        None => Ok(()),
    }
}

/// Appends a path, unchanged if it is valid; otherwise fully percent-encoded, as in Go.
fn push_path(out: &mut String, path: &str) {
    if path.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.~$&+,/:;=@%!'()*[]".contains(&b)) {
        out.push_str(path);
    } else {
        escape(out, path, const { &reserved_except(b"$&+,/:;=@%") });
    }
}
