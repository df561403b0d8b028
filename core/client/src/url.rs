//! Parses and normalizes request URLs.

use alloc::{borrow::Cow, format, string::String};

use campana_base::url;
#[doc(hidden)]
pub use campana_base::url::host;

/// The parts of a URL that a request needs. It contains secrets, so it does not implement `Debug`.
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
        let (authority, path) = url::split_authority(rest);
        let (user, host) = url::split_userinfo(authority);
        if host.is_empty() || host.starts_with(':') {
            return Err("the URL has no host");
        }
        let wrong = "the URL's host contains an invalid character";
        let host = match host.rsplit_once(':') {
            Some((name, port)) if !name.is_ascii() => {
                format!("{}:{port}", ascii_name(name).ok_or(wrong)?).into()
            }
            _ => ascii_name(host).ok_or(wrong)?,
        };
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
        url::escape_invalid(&mut url, path);
        Ok(Self { url, user })
    }
}

/// Returns the ASCII form of a domain name (UTS 46), such as `xn--bcher-kva.example`; `None` if it
/// has none. An ASCII name is returned unchanged and unchecked.
pub fn ascii_name(name: &str) -> Option<Cow<'_, str>> {
    if name.is_ascii() {
        return Some(name.into());
    }
    idna::domain_to_ascii_cow(name.as_bytes(), idna::AsciiDenyList::URL).ok()
}

/// Decodes `%xx` escapes. Invalid escapes are left unchanged.
pub fn decode(text: &str) -> String {
    url::decode(text.as_bytes())
}

/// Returns a URL without user and fragment, percent-encoded as needed. The error never quotes it.
pub(super) fn usable(url: &str) -> Result<String, &'static str> {
    Target::parse(url).map(|target| target.url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_outside_ascii_gets_its_ascii_form() {
        for (url, expected) in [
            ("http://Example.org/", Some("http://Example.org/")),
            ("http://BÜCHER.example/", Some("http://xn--bcher-kva.example/")),
            ("http://bu\u{308}cher。example/", Some("http://xn--bcher-kva.example/")),
            ("http://example.bücher:8080/", Some("http://example.xn--bcher-kva:8080/")),
            ("http://a＠b/", None),
        ] {
            assert_eq!(usable(url).ok().as_deref(), expected, "{url}");
        }
    }
}
