//! Parses the proxy settings.

use crate::{
    client::{Secret, http::ProxyConfig},
    schema::{keys, url},
    yaml::{Abort, Cursor},
};

keys! {
    /// The proxy keys of `http_config` and `oauth2`.
    pub(super) ProxyKeys as "proxy" {
        /// URL of an `http`, `https` or `socks5` proxy.
        "proxy_url": "string",
        /// Hosts, domains, IP addresses and CIDR ranges that bypass the proxy, separated by commas.
        /// Requires `proxy_url`.
        "no_proxy": "string",
        /// Whether to use `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`. Excludes `proxy_url` and
        /// `no_proxy`.
        "proxy_from_environment": "boolean" => or(false),
        /// Headers sent to the proxy in CONNECT requests.
        "proxy_connect_header": {["secret"]},
    }
}

/// Reads `key` if it is a proxy setting, and ignores it otherwise.
pub(super) fn read_proxy(key: &str, at: &Cursor<'_>, proxy: &mut ProxyConfig) -> Result<(), Abort> {
    match key {
        "proxy_url" => {
            if let Some(text) = at.text() {
                let url = url::parse_any(text).map_err(|error| at.fail(error))?;
                proxy.url = Some(Secret::new(url));
            }
        }
        "no_proxy" => proxy.no_proxy = at.text().unwrap_or_default().into(),
        "proxy_from_environment" => proxy.from_environment = at.boolean().unwrap_or(false),
        "proxy_connect_header" => {
            at.entries(|name, at| {
                let values = at.texts().unwrap_or_default();
                let text = |at: &Cursor<'_>| Secret::new(at.text().unwrap_or_default());
                proxy.connect_header.push((name.into(), values.iter().map(text).collect()));
                Ok(())
            })?;
            proxy.connect_header.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        _ => {}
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
