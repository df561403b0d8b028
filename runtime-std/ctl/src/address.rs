//! The server's URL, and percent-encoding.

use campana_base::url::{COMPONENT, escape, split_authority, split_port, split_userinfo};
use campana_client::url::decode;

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
        let wrong =
            |why: &str| Err(format!("invalid --alertmanager.url {:?}: {why}", masked(text)));
        if text.chars().any(|c| c.is_control() || c == ' ') {
            return wrong("it has a space or a control character");
        }
        let (scheme, tail) = text.split_once("://").unwrap_or(("http", text));
        let scheme = scheme.to_ascii_lowercase();
        if !matches!(scheme.as_str(), "http" | "https") {
            return wrong("only http and https are supported");
        }
        let (authority, rest) = split_authority(tail);
        let path = &rest[..rest.find(['?', '#']).unwrap_or(rest.len())];
        let (user, host) = split_userinfo(authority);
        let host = if host.is_empty() { "localhost:9093" } else { host };
        let (name, port) = split_port(host);
        let has_bad_port = port.is_some_and(|port| port.parse::<u16>().is_err());
        // In `ann:12/34@host`, the user would be taken for a host, and be sent the password.
        let is_clearly_host = !has_bad_port && (name.contains(['.', '[']) || name == "localhost");
        let ends_login = rest.contains('@') && (has_bad_port || !rest.contains("/@"));
        if authority.contains(':') && ends_login && !is_clearly_host {
            return wrong(
                "in a password, write / as %2F, ? as %3F and # as %23; in a path, @ as %40",
            );
        }
        if name.is_empty() || (name.contains(':') && !name.starts_with('[')) {
            return wrong("its host is not valid; write an IPv6 address in brackets");
        }
        if has_bad_port {
            return wrong("its port is not a number from 0 to 65535");
        }
        let user = user.map(|user| {
            let (name, password) = user.split_once(':').unwrap_or((user, ""));
            (decode(name), decode(password))
        });
        Ok(Self { url: format!("{scheme}://{host}{}", path.trim_end_matches('/')), user })
    }
}

/// Masks everything in a URL that may be its password, even if the URL is invalid.
fn masked(url: &str) -> String {
    let Some((credentials, host)) = url.rsplit_once('@') else { return url.to_owned() };
    let scheme = credentials.find(':').filter(|at| credentials[*at..].starts_with("://"));
    let (scheme, credentials) = credentials.split_at(scheme.map_or(0, |at| at + "://".len()));
    match credentials.split_once(':') {
        Some((user, _)) => format!("{scheme}{user}:xxxxx@{host}"),
        None => url.to_owned(),
    }
}

/// Masks the passwords of the URLs among `arguments` in an error, which may quote a misplaced one.
pub(crate) fn without_passwords(error: Failure, arguments: &[String]) -> Failure {
    let urls = arguments.iter().map(|it| &it[it.find("://").unwrap_or(0)..]);
    urls.fold(error, |error, url| error.replace(url, &masked(url)))
}

/// Returns a string, percent-encoded as one path segment.
pub(crate) fn segment(text: &str) -> String {
    let mut escaped = String::new();
    escape(&mut escaped, text, COMPONENT);
    escaped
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

    #[test]
    fn no_error_has_a_password() {
        for password in ["s3/cret", "s3#cret", "s3?cret", "s3@cr/et", "12/s3", "/s3", "s3 cret"] {
            for scheme in ["http://", "ftp://", ""] {
                let url = format!("{scheme}me:{password}@h:1/a");
                let error = Address::parse(&url).expect_err(&url);
                assert!(error.contains(&format!("\"{scheme}me:xxxxx@h:1/a\"")), "{error}");
                assert!(!error.contains("its port"), "{error}");
            }
        }
        for url in
            ["http://me:p@ss@h", "http://a:1/@team", "http://a.example:1/b@c", "https://a/b@c"]
        {
            Address::parse(url).expect(url);
        }
        for scheme in ["http://", ""] {
            let url = format!("{scheme}me:s3/cret@h");
            let error = without_passwords(format!("unexpected {url}"), &[url]);
            assert_eq!(error, format!("unexpected {scheme}me:xxxxx@h"));
        }
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(text in "\\PC{0,40}|(https?://)?[a-z:@/%\\[\\]0-9]{0,30}") {
            Address::parse(&text).ok();
            segment(&text);
        }
    }
}
