//! URLs as Alertmanager accepts them.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
};

use super::{Context, Field};
pub use campana_base::url::redact;

use campana_base::url::{self, escape_query};
use campana_yaml::{Abort, Cursor, Out};

/// A non-secret `http` or `https` URL; empty if unset. Its credentials and query are shown as
/// `xxxxx`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Url(pub String);

impl Url {
    /// Wraps a string that is known to be a valid URL.
    pub fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// Falls back to `global` if this URL is unset.
    ///
    /// # Errors
    /// Neither is set, as when the global one is null. `name` identifies the URL in the message.
    pub fn or_global(&mut self, global: &Self, name: &str) -> Result<(), String> {
        if self.0.is_empty() {
            *self = global.clone();
        }
        if self.0.is_empty() {
            return Err(format!("no global {name} URL set"));
        }
        Ok(())
    }

    /// Returns the URL with a slash at the end of its path.
    #[must_use]
    pub fn with_slash(&self) -> Self {
        let end = self.0.find(['?', '#']).unwrap_or(self.0.len());
        let (path, rest) = self.0.split_at(end);
        if path.is_empty() || path.ends_with('/') {
            self.clone()
        } else {
            Self(format!("{path}/{rest}"))
        }
    }

    /// Returns the URL with `tail` appended verbatim to its path, and with the escaped `query`
    /// pairs added.
    pub fn extended(&self, tail: &str, query: &[(&str, &str)]) -> String {
        let url = self.0.split('#').next().unwrap_or_default();
        let (path, known) = url.split_once('?').unwrap_or((url, ""));
        let mut out = format!("{path}{tail}");
        let pairs = query
            .iter()
            .map(|(key, value)| format!("{}={}", escape_query(key), escape_query(value)));
        let known = (!known.is_empty()).then(|| known.to_owned());
        for (i, pair) in known.into_iter().chain(pairs).enumerate() {
            out.push(if i == 0 { '?' } else { '&' });
            out.push_str(&pair);
        }
        out
    }
}

impl Field for Url {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if let Some(text) = at.text() {
            self.0 = parse(text).map_err(|error| at.fail(error))?;
        }
        Ok(())
    }

    fn print(&self) -> Out {
        Out::text(&redact(&self.0))
    }

    fn is_zero(&self) -> bool {
        self.0.is_empty()
    }
}

/// The SMTP server as `host:port`. Both are empty if unset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Smarthost {
    /// A name or an address, without brackets; may be empty.
    pub host: String,
    /// A number or the name of a service.
    pub port: String,
}

/// Why an address is not `host:port`.
#[derive(Debug, thiserror::Error)]
enum AddressError<'a> {
    #[error("address {0}: missing ']' in address")]
    MissingBracket(&'a str),
    #[error("address {0}: missing port in address")]
    MissingPort(&'a str),
    #[error("address {0}: too many colons in address; write [address]:port")]
    TooManyColons(&'a str),
    #[error("address {0:?}: port cannot be empty")]
    EmptyPort(&'a str),
    #[error("address {0}: unexpected bracket or colon in address")]
    Unexpected(&'a str),
}

impl Smarthost {
    fn parse(text: &str) -> Result<Self, AddressError<'_>> {
        let (host, port) = match text.strip_prefix('[') {
            Some(rest) => {
                let Some((host, port)) = rest.split_once(']') else {
                    return Err(AddressError::MissingBracket(text));
                };
                let Some(port) = port.strip_prefix(':') else {
                    return Err(AddressError::MissingPort(text));
                };
                (host, port)
            }
            None => {
                let Some((host, port)) = text.rsplit_once(':') else {
                    return Err(AddressError::MissingPort(text));
                };
                if host.contains(':') {
                    return Err(AddressError::TooManyColons(text));
                }
                (host, port)
            }
        };
        if port.is_empty() {
            return Err(AddressError::EmptyPort(text));
        }
        if host.contains(['[', ']']) || port.contains(['[', ']', ':']) {
            return Err(AddressError::Unexpected(text));
        }
        Ok(Self { host: host.to_owned(), port: port.to_owned() })
    }
}

impl Field for Smarthost {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if let Some(text) = at.text() {
            if text.is_empty() {
                *self = Self::default();
                return Ok(());
            }
            if text.contains('@') {
                let error = "the address must be host:port without credentials, such as \
                             mail.local:25; set auth_username and auth_password instead";
                // Only an address that is invalid anyway is refused.
                Self::parse(text).map_err(|_| at.fail(error))?;
            }
            *self = Self::parse(text)
                .map_err(|error| at.fail(format!("{error}; write for example mail.local:25")))?;
        }
        Ok(())
    }

    fn print(&self) -> Out {
        Out::text(&self.to_string())
    }

    fn is_zero(&self) -> bool {
        self.host.is_empty() && self.port.is_empty()
    }
}

impl core::fmt::Display for Smarthost {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match &self.host {
            host if host.contains(':') => write!(f, "[{host}]:{}", self.port),
            host => write!(f, "{host}:{}", self.port),
        }
    }
}

/// Validates an `http` or `https` URL and returns it as it is sent, with spaces and non-ASCII
/// characters percent-encoded.
///
/// # Errors
/// Describes the error without repeating the URL, which may contain a secret.
pub fn parse(text: &str) -> Result<String, String> {
    url::parse_http(text).map_err(|error| error.to_string())
}

/// Validates a URL of any scheme, such as a proxy's, and percent-encodes it as necessary.
///
/// # Errors
/// Describes the error without repeating the URL, which may contain a password.
pub fn parse_any(text: &str) -> Result<String, String> {
    url::parse_any(text).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_http_urls_only() {
        assert_eq!(parse("http://h/a b?c=ü").as_deref(), Ok("http://h/a%20b?c=%C3%BC"));
        assert_eq!(parse("HTTPS://u:p@[::1]:80/%20").as_deref(), Ok("https://u:p@[::1]:80/%20"));
        assert_eq!(parse("http://h:").as_deref(), Ok("http://h:"));
        for (text, part) in [
            ("", "unsupported scheme \"\""),
            ("/a", "unsupported scheme \"\""),
            ("ftp://h", "unsupported scheme \"ftp\""),
            ("host:80", "unsupported scheme \"host\""),
            ("1h:80", "first path segment"),
            ("http://", "missing host"),
            ("http:h", "missing host"),
            ("http:///x", "missing host"),
            ("http://h:x", "invalid port"),
            ("http://me:s3/cret@h", "invalid port after host; in a password"),
            ("http://a b/", "in host name"),
            ("http://h/%zz", "escape"),
            ("http://h/\n", "control"),
            ("://h", "missing protocol scheme"),
            ("http://[::1", "missing ']'"),
        ] {
            let error = parse(text).expect_err(text);
            assert!(error.contains(part), "{text}: {error}");
        }
    }
}
