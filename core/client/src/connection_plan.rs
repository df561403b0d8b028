//! The connection plan for one request: the host to connect to, the proxy handshake, and the
//! request target. Runtimes only execute it.

pub(crate) mod tunnel;

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    sync::Arc,
};

pub use self::tunnel::{Tunnel, TunnelStep};

use campana_base::url::{split_authority, split_host_port, split_userinfo};

use crate::{
    Exchange, Secret, SendError, SendErrorKind,
    proxy::{Proxy, ProxyKind},
};

/// The connection plan for one request.
#[derive(Clone, Debug, PartialEq)]
pub struct ConnectionPlan {
    /// Whether the connection to the target uses TLS.
    pub https: bool,
    /// Host and port as the `Host` header shows them.
    pub authority: String,
    /// The target's host, an IPv6 address without its brackets.
    pub host: String,
    /// The target's port.
    pub port: u16,
    /// Path and query, starting with a slash.
    pub path: Secret,
    /// The proxy, if any.
    pub proxy: Option<Arc<Proxy>>,
}

/// A connection pool key. Requests can share a connection if this and their TLS settings are equal.
#[derive(Clone, Debug, PartialEq)]
pub struct PoolKey {
    proxy: Option<Arc<Proxy>>,
    /// `None` if a proxy relays requests to any host.
    target: Option<(bool, String, u16)>,
}

impl Exchange {
    /// Returns the request's connection plan.
    ///
    /// # Errors
    /// The URL cannot be used. The error never quotes it.
    pub fn connection_plan(&self) -> Result<ConnectionPlan, SendError> {
        let mut plan = ConnectionPlan::new(self.url.expose(), None)?;
        plan.proxy = self.proxies.of(plan.https, &plan.host, plan.port).cloned();
        Ok(plan)
    }
}

impl ConnectionPlan {
    /// Returns the connection plan for an absolute URL, direct or through a proxy.
    ///
    /// # Errors
    /// The URL cannot be used. The error never quotes it.
    pub fn new(url: &str, proxy: Option<Arc<Proxy>>) -> Result<Self, SendError> {
        let invalid = |message: &str| SendError {
            kind: SendErrorKind::Invalid,
            message: message.to_string(),
        };
        let (https, rest) = match url.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (false, rest),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => (true, rest),
            Some(_) => return Err(invalid("unsupported protocol scheme")),
            None => return Err(invalid("the URL has no scheme")),
        };
        let rest = rest.split('#').next().unwrap_or_default();
        let (authority, path) = split_authority(rest);
        let (_, authority) = split_userinfo(authority);
        let (host, port) = split_host_port(authority, if https { 443 } else { 80 })
            .ok_or_else(|| invalid("the URL has no valid host and port"))?;
        let slash = if path.starts_with('/') { "" } else { "/" };
        Ok(Self {
            https,
            authority: authority.to_owned(),
            host: host.to_owned(),
            port,
            path: Secret::new(format!("{slash}{path}")),
            proxy,
        })
    }

    /// Returns host and port to connect to.
    pub fn dial(&self) -> (&str, u16) {
        match &self.proxy {
            Some(proxy) => (&proxy.host, proxy.port),
            None => (&self.host, self.port),
        }
    }

    /// Returns the host to expect in the proxy's certificate, if the proxy uses TLS.
    pub fn proxy_tls(&self) -> Option<&str> {
        let proxy = self.proxy.as_deref().filter(|proxy| proxy.kind == ProxyKind::Https)?;
        Some(&proxy.host)
    }

    /// Returns whether the target or the proxy uses TLS.
    pub fn needs_tls(&self) -> bool {
        self.https || self.proxy_tls().is_some()
    }

    /// Returns the proxy handshake that must complete before anything is sent to the target.
    pub fn tunnel(&self) -> Option<Tunnel> {
        let proxy = self.proxy.as_ref().filter(|_| !self.is_relayed())?;
        Some(Tunnel::new(proxy.clone(), &self.host, self.port))
    }

    /// Returns whether the proxy forwards the request itself, without a tunnel.
    pub fn is_relayed(&self) -> bool {
        !self.https && self.proxy.as_ref().is_some_and(|proxy| proxy.kind != ProxyKind::Socks5)
    }

    /// Returns the request target: path and query, or the absolute URL for a forwarding proxy.
    pub fn target(&self) -> String {
        if self.is_relayed() {
            format!("http://{}{}", self.authority, self.path.expose())
        } else {
            self.path.expose().to_owned()
        }
    }

    /// Returns the value of `Proxy-Authorization` for a request that the proxy forwards.
    pub fn proxy_authorization(&self) -> Option<Secret> {
        self.proxy.as_ref().filter(|_| self.is_relayed())?.authorization()
    }

    /// Returns the connection pool key.
    pub fn peer(&self) -> PoolKey {
        let target = (self.https, self.host.clone(), self.port);
        PoolKey { proxy: self.proxy.clone(), target: (!self.is_relayed()).then_some(target) }
    }

    /// Builds the error for a failure to connect to [`dial`](Self::dial), with `why` as the cause.
    pub fn broken(&self, why: &str) -> SendError {
        let prefix = match self.proxy.as_deref() {
            None => "",
            Some(Proxy { kind: ProxyKind::Socks5, .. }) => "socks connect tcp: ",
            Some(_) => "proxyconnect tcp: ",
        };
        SendError { kind: SendErrorKind::Connection, message: format!("{prefix}{why}") }
    }
}
