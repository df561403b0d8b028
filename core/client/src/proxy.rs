//! Proxy selection, compatible with Go's HTTP client. Performs no I/O.

mod exceptions;
#[cfg(test)]
mod tests;

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_base::url::{split_authority, split_host_port, split_userinfo};

use self::exceptions::Exceptions;
use crate::{Environment, Secret, http::ProxyConfig, redactor::may_be_key, url::decode};

/// The rules that select the proxy for a request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Proxies {
    http: Option<Arc<Proxy>>,
    https: Option<Arc<Proxy>>,
    /// `None` means that every request is proxied, even one to localhost.
    exceptions: Option<Exceptions>,
}

/// A proxy.
#[derive(Clone, Debug, PartialEq)]
pub struct Proxy {
    /// The proxy protocol.
    pub kind: ProxyKind,
    /// Its host, an IPv6 address without its brackets.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// The user name and password for the proxy.
    pub(super) user: Option<(Secret, Secret)>,
    /// The headers of `CONNECT` requests, sorted.
    pub(super) connect_header: Vec<(Arc<str>, Secret)>,
}

/// A proxy protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyKind {
    /// HTTP.
    Http,
    /// HTTP over TLS.
    Https,
    /// SOCKS version 5; the proxy resolves names.
    Socks5,
}

/// Why proxy settings cannot be used. It carries no data, since they contain secrets.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProxyError {
    #[error("the proxy URL has no scheme; use http://host:port")]
    MissingScheme,
    #[error("the proxy URL's scheme must be http, https or socks5")]
    Scheme,
    #[error("the proxy URL has no valid host and port")]
    Authority,
    #[error("proxy_connect_header contains an invalid header name or value")]
    ConnectHeader,
}

impl Proxies {
    /// Builds the rules from the settings, and from the environment if the settings refer to it.
    ///
    /// # Errors
    /// A proxy's URL cannot be used. The error never quotes it.
    pub fn new(config: &ProxyConfig, environment: &Environment) -> Result<Self, String> {
        Self::build(config, environment).map_err(|error| error.to_string())
    }

    /// As [`new`](Self::new), with a typed error.
    pub(super) fn build(
        config: &ProxyConfig,
        environment: &Environment,
    ) -> Result<Self, ProxyError> {
        let header = &config.connect_header;
        if config.from_environment {
            let first = |names: [&str; 2]| {
                names.iter().find_map(|name| environment.get(*name)).map(Secret::expose)
            };
            let proxy =
                |names| first(names).map(|url| Proxy::parse_lenient(url, header)).transpose();
            let exceptions = first(["NO_PROXY", "no_proxy"]).unwrap_or_default();
            return Ok(Self {
                http: proxy(["HTTP_PROXY", "http_proxy"])?,
                https: proxy(["HTTPS_PROXY", "https_proxy"])?,
                exceptions: Some(Exceptions::parse(exceptions)),
            });
        }
        let Some(url) = config.url.as_ref().filter(|url| !url.is_empty()) else {
            return Ok(Self::default());
        };
        let (proxy, exceptions) = if config.no_proxy.is_empty() {
            (Arc::new(Proxy::parse(url.expose(), header)?), None)
        } else {
            let exceptions = Exceptions::parse(&config.no_proxy);
            (Proxy::parse_lenient(url.expose(), header)?, Some(exceptions))
        };
        Ok(Self { http: Some(proxy.clone()), https: Some(proxy), exceptions })
    }

    /// Returns the proxy for requests to a host, or `None` for a direct connection.
    pub fn of(&self, https: bool, host: &str, port: u16) -> Option<&Arc<Proxy>> {
        let proxy = if https { self.https.as_ref() } else { self.http.as_ref() };
        let direct = self.exceptions.as_ref().is_some_and(|list| list.bypasses(host, port));
        proxy.filter(|_| !direct)
    }

    /// Returns the secrets to redact from error messages.
    pub(super) fn secrets(&self) -> impl Iterator<Item = &str> {
        let proxies = self.http.iter().chain(&self.https);
        proxies.flat_map(|proxy| {
            let names = proxy.user.iter().map(|(name, _)| name);
            let passwords = proxy.user.iter().map(|(_, password)| password);
            let user = names.filter(|name| may_be_key(name.expose())).chain(passwords);
            user.chain(proxy.connect_header.iter().map(|(_, value)| value)).map(Secret::expose)
        })
    }
}

impl Proxy {
    /// Parses a URL whose scheme defaults to `http`.
    fn parse_lenient(
        url: &str,
        header: &[(Arc<str>, Vec<Secret>)],
    ) -> Result<Arc<Self>, ProxyError> {
        let has_host = url.split_once("://").is_some_and(|(_, rest)| !rest.is_empty());
        let url = if has_host { url.to_owned() } else { format!("http://{url}") };
        Self::parse(&url, header).map(Arc::new)
    }

    fn parse(url: &str, header: &[(Arc<str>, Vec<Secret>)]) -> Result<Self, ProxyError> {
        let Some((scheme, rest)) = url.split_once("://") else {
            return Err(ProxyError::MissingScheme);
        };
        let (kind, default) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (ProxyKind::Http, 80),
            "https" => (ProxyKind::Https, 443),
            "socks5" | "socks5h" => (ProxyKind::Socks5, 1080),
            _ => return Err(ProxyError::Scheme),
        };
        let (user, authority) = split_userinfo(split_authority(rest).0);
        let (host, port) = split_host_port(authority, default).ok_or(ProxyError::Authority)?;
        let user = user.map(|user| {
            let (user, password) = user.split_once(':').unwrap_or((user, ""));
            (Secret::new(decode(user)), Secret::new(decode(password)))
        });
        let mut connect_header: Vec<_> = header
            .iter()
            .flat_map(|(name, values)| values.iter().map(|value| (name.clone(), value.clone())))
            .collect();
        connect_header.sort_by(|(a, _), (b, _)| a.cmp(b));
        for (name, value) in &connect_header {
            if !crate::header::is_valid(name, value.expose()) {
                return Err(ProxyError::ConnectHeader);
            }
        }
        Ok(Self { kind, host: host.to_owned(), port, user, connect_header })
    }

    /// Returns the value of `Proxy-Authorization`, if the proxy URL has credentials.
    pub(super) fn authorization(&self) -> Option<Secret> {
        let (user, password) = self.user.as_ref()?;
        let pair = format!("{}:{}", user.expose(), password.expose());
        Some(Secret::new(format!("Basic {}", STANDARD.encode(pair))))
    }
}
