//! Parses the proxy settings.

use campana_yaml::{Abort, Cursor};

use crate::{
    Secret,
    http::ProxyConfig,
    schema::{keys, url},
};

keys! {
    /// The proxy keys of `http_config` and `oauth2`.
    pub(super) ProxyKey as "proxy" {
        /// URL of an `http`, `https` or `socks5` proxy.
        ProxyUrl = "proxy_url": "string",
        /// Hosts, domains, IP addresses and CIDR ranges that bypass the proxy, separated by commas.
        /// Requires `proxy_url`.
        NoProxy = "no_proxy": "string",
        /// Whether to use `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`. Excludes `proxy_url` and
        /// `no_proxy`.
        ProxyFromEnvironment = "proxy_from_environment": "boolean" => or(false),
        /// Headers sent to the proxy in CONNECT requests.
        ProxyConnectHeader = "proxy_connect_header": {["secret"]},
    }
}

/// Reads `key` if it is a proxy setting, and ignores it otherwise.
pub(super) fn read_proxy(
    key: ProxyKey,
    at: &Cursor<'_>,
    proxy: &mut ProxyConfig,
) -> Result<(), Abort> {
    match key {
        ProxyKey::ProxyUrl => {
            if let Some(text) = at.text() {
                let url = url::parse_any(text).map_err(|error| at.fail(error))?;
                proxy.url = Some(Secret::new(url));
            }
        }
        ProxyKey::NoProxy => proxy.no_proxy = at.text().unwrap_or_default().into(),
        ProxyKey::ProxyFromEnvironment => proxy.from_environment = at.boolean().unwrap_or(false),
        ProxyKey::ProxyConnectHeader => {
            at.entries(|name, at| {
                let values = at.texts().unwrap_or_default();
                let text = |at: &Cursor<'_>| Secret::new(at.text().unwrap_or_default());
                proxy.connect_header.push((name.into(), values.iter().map(text).collect()));
                Ok(())
            })?;
            proxy.connect_header.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
    }
    Ok(())
}

pub(super) fn check_proxy(proxy: &ProxyConfig) -> Result<(), &'static str> {
    // The URL may be empty, which some of the rules count as set.
    let has_url = proxy.url.as_ref().is_some_and(|url| !url.is_empty());
    let has_exceptions = !proxy.no_proxy.is_empty();
    if !proxy.connect_header.is_empty() && !proxy.from_environment && !has_url {
        return Err("if proxy_connect_header is configured, proxy_url or proxy_from_environment \
                    must also be configured");
    }
    if proxy.from_environment && has_url {
        return Err("if proxy_from_environment is configured, proxy_url must not be configured");
    }
    if proxy.from_environment && has_exceptions {
        return Err("if proxy_from_environment is configured, no_proxy must not be configured");
    }
    if has_exceptions && proxy.url.is_none() {
        return Err("if no_proxy is configured, proxy_url must also be configured");
    }
    Ok(())
}
