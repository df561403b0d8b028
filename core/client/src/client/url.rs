//! Parses and normalizes request URLs.

use alloc::string::String;
use core::fmt::Write as _;

use crate::wire::punycode;

/// The parts of a URL that a request needs. It contains secrets, so it does not implement `Debug`.
#[doc(hidden)]
pub struct Target {
    /// The URL without user and fragment, percent-encoded where it must be.
    pub(super) url: String,
    /// User and password, decoded.
    pub(super) user: Option<(String, String)>,
}

impl Target {
    /// Parses a URL. The error never quotes it.
    #[doc(hidden)]
    pub fn parse(url: &str) -> Result<Self, &'static str> {
        if url.contains("{{") {
            return Err("the URL contains a template, and templates in URLs are not supported");
        }
        if url.contains(|c: char| c.is_ascii_control()) {
            return Err("the URL contains a control character");
        }
        let (scheme, rest) = url.split_once("://").ok_or("the URL has no scheme")?;
        let is = |name| scheme.eq_ignore_ascii_case(name);
        let scheme = if is("http") {
            "http://"
        } else if is("https") {
            "https://"
        } else {
            return Err("the URL's scheme is neither http nor https");
        };
        let rest = rest.split('#').next().unwrap_or_default();
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (user, host) = match authority.rsplit_once('@') {
            Some((user, host)) => (Some(user), host),
            None => (None, authority),
        };
        if host.is_empty() || host.starts_with(':') {
            return Err("the URL has no host");
        }
        let wrong = "the URL's host contains an invalid character";
        let host = punycode::host(host).ok_or(wrong)?;
        if !host.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~:[]%".contains(&b)) {
            return Err(wrong);
        }
        let user = user.map(|user| {
            let (user, password) = user.split_once(':').unwrap_or((user, ""));
            (decode(user), decode(password))
        });
        let mut url = String::with_capacity(scheme.len() + rest.len());
        url.push_str(scheme);
        url.push_str(&host);
        encode(&mut url, path);
        Ok(Self { url, user })
    }
}

/// Appends a path and query, percent-encoding characters that are invalid in a request line.
fn encode(out: &mut String, path: &str) {
    for c in path.chars() {
        if c.is_ascii_graphic() && !r#""<>\^`{|}"#.contains(c) {
            out.push(c);
            continue;
        }
        for byte in c.encode_utf8(&mut [0; 4]).bytes() {
            write!(out, "%{byte:02X}").expect("writing to a String cannot fail");
        }
    }
}

/// Decodes `%xx` escapes. Invalid escapes are left unchanged.
#[doc(hidden)]
pub fn decode(text: &str) -> String {
    let mut bytes = alloc::vec::Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        let digit = |at: usize| char::from(*tail.get(at)?).to_digit(16);
        match (*first, digit(0), digit(1)) {
            (b'%', Some(high), Some(low)) => {
                bytes.push((high * 16 + low) as u8);
                rest = &tail[2..];
            }
            (byte, ..) => {
                bytes.push(byte);
                rest = tail;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns a URL without user and fragment, percent-encoded as needed. The error never quotes it.
pub(super) fn usable(url: &str) -> Result<String, &'static str> {
    Target::parse(url).map(|target| target.url)
}

/// Returns the host of an absolute URL, without its port.
#[doc(hidden)]
pub fn host(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let authority = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    match authority.rsplit_once(':') {
        // A colon inside brackets belongs to an IPv6 address.
        Some((host, port)) if !port.contains(']') => host,
        _ => authority,
    }
}
