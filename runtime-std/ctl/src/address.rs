//! The server's URL, and percent-encoding.

use campana_core::{client::url::decode, template::escape_query};

use crate::session::Failure;

/// The address of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    /// Scheme, host, port and path, without a trailing slash or credentials.
    pub(crate) url: String,
    /// User and password of the URL.
    pub(crate) user: Option<(String, String)>,
}

impl Address {
    /// Parses `--alertmanager.url`. The scheme defaults to `http`, and the host to
    /// `localhost:9093`.
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let wrong = |why: &str| Err(format!("invalid --alertmanager.url {text:?}: {why}"));
        if text.chars().any(|c| c.is_control() || c == ' ') {
            return wrong("it has a space or a control character");
        }
        let (scheme, tail) = text.split_once("://").unwrap_or(("http", text));
        let scheme = scheme.to_ascii_lowercase();
        if !matches!(scheme.as_str(), "http" | "https") {
            return wrong("only http and https are supported");
        }
        let tail = &tail[..tail.find(['?', '#']).unwrap_or(tail.len())];
        let (authority, path) = tail.split_at(tail.find('/').unwrap_or(tail.len()));
        let (user, host) = match authority.rsplit_once('@') {
            Some((user, host)) => (Some(user), host),
            None => (None, authority),
        };
        let host = if host.is_empty() { "localhost:9093" } else { host };
        let (name, port) = match host.rsplit_once(':') {
            Some((name, port)) if !port.contains(']') => (name, Some(port)),
            _ => (host, None),
        };
        if name.is_empty() || (name.contains(':') && !name.starts_with('[')) {
            return wrong("its host is not valid; write an IPv6 address in brackets");
        }
        if port.is_some_and(|port| port.parse::<u16>().is_err()) {
            return wrong("its port is not a number from 0 to 65535");
        }
        let user = user.map(|user| {
            let (name, password) = user.split_once(':').unwrap_or((user, ""));
            (decode(name), decode(password))
        });
        Ok(Self { url: format!("{scheme}://{host}{}", path.trim_end_matches('/')), user })
    }
}

/// Returns a string, percent-encoded as one path segment.
pub(crate) fn segment(text: &str) -> String {
    escape_query(text).replace('+', "%20")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn urls_are_completed() {
        let url = |text: &str| Address::parse(text).map(|a| a.url);
        let ok = |url: &str| Ok(url.to_owned());
        assert_eq!(url("http://a:1/"), ok("http://a:1"));
        assert_eq!(url("https://a/am/?x"), ok("https://a/am"));
        assert_eq!(url("a:9"), ok("http://a:9"));
        assert_eq!(url("http://"), ok("http://localhost:9093"));
        assert_eq!(url("http://[::1]:5"), ok("http://[::1]:5"));
        for bad in ["ftp://a", "http://a:x", "http://a b", "http://::1"] {
            assert!(url(bad).is_err(), "{bad}");
        }
        let user = Address::parse("http://me:p%40ss@h").expect("it is fine").user;
        assert_eq!(user, Some(("me".to_owned(), "p@ss".to_owned())));
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(text in "\\PC{0,40}|(https?://)?[a-z:@/%\\[\\]0-9]{0,30}") {
            Address::parse(&text).ok();
            segment(&text);
        }
    }
}
