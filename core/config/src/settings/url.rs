//! The server's external URL, and the route prefix derived from it.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
};

use campana_base::url::{split_authority, split_port, split_userinfo, unescape};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::parts::Settings;

/// The server's external URL and route prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalUrl {
    /// The URL without a trailing slash, for links and templates.
    pub text: String,
    /// The prefix of all routes: `/`, or an absolute path without a trailing slash.
    pub route_prefix: String,
}

impl ExternalUrl {
    /// Returns the decoded path of the URL without a trailing slash; empty for the root.
    pub fn path(&self) -> String {
        let path = split(&self.text).ok().and_then(|parts| decode(parts.path)).unwrap_or_default();
        path.split('/').filter(|step| !step.is_empty()).flat_map(|step| ["/", step]).collect()
    }

    /// Determines the external URL and the route prefix.
    ///
    /// Without `--web.external-url` the URL is `http://<hostname>:<bound_port>`, where the port is
    /// the one that the first listener is bound to. The prefix is `--web.route-prefix` or the URL's
    /// path. Fails if the scheme is not http or https.
    pub fn resolve(settings: &Settings, hostname: &str, bound_port: u16) -> Result<Self, String> {
        resolve(settings, hostname, bound_port).map_err(|error| error.to_string())
    }
}

fn resolve(settings: &Settings, hostname: &str, bound_port: u16) -> Result<ExternalUrl, UrlError> {
    let given = match &settings.web_external_url {
        Some(text) => text.clone(),
        None => format!("http://{hostname}:{bound_port}/"),
    };
    let parts = split(&given)?;
    let path = parts.path.trim_end_matches('/');
    let prefix = match &settings.web_route_prefix {
        Some(prefix) => prefix.clone(),
        None => decode(path).ok_or_else(|| refuse(&given, Defect::Path))?,
    };
    // An unset variable leaves a URL such as `http://:9093`.
    let host =
        if parts.authority.is_empty() || parts.authority.starts_with(':') { hostname } else { "" };
    let text = format!("{}://{host}{}{path}{}", parts.scheme, parts.authority, parts.rest);
    Ok(ExternalUrl {
        text: text.replace(' ', "%20"),
        route_prefix: format!("/{}", prefix.trim_matches('/')),
    })
}

/// Returns the welcome message for a server started without a configuration: its URL and an example
/// command. `address` is that of the first listener.
///
/// The message is plain text, because the quoting of a log line would break the command.
pub fn welcome(address: &str, external: &ExternalUrl) -> String {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, "9093"));
    let host = if matches!(host, "" | "0.0.0.0" | "[::]") { "localhost" } else { host };
    let url = format!("http://{host}:{port}{}", external.route_prefix.trim_end_matches('/'));
    format!(
        "\ncampana listens on {url} and prints notifications here. Post a first alert:\n\n  curl \
         -H 'Content-Type: application/json' {url}/api/v2/alerts \\\n    -d \
         '[{{\"labels\":{{\"alertname\":\"Hello\"}}}}]'\n\nA few seconds later, the notification \
         is logged with msg=notification.\n\n"
    )
}

/// Returns the message about a configuration file that exists at `path` but was not loaded.
pub fn unused_config_message(path: &str) -> String {
    format!(
        "Found a configuration in {path}, but it is not loaded. To use it, run:\n\n  campana \
         --config.file={path}\n\n"
    )
}

/// Validates an external URL before any listener is bound.
pub(super) fn check(text: &str) -> Result<(), UrlError> {
    let parts = split(text)?;
    decode(parts.path).map(drop).ok_or_else(|| refuse(text, Defect::Path))
}

/// An invalid `--web.external-url`.
#[derive(Debug, Error)]
#[error("cannot use --web.external-url {shown:?}: {defect}")]
pub(super) struct UrlError {
    /// The URL without its user info.
    shown: String,
    defect: Defect,
}

#[derive(Debug, Error)]
enum Defect {
    #[error("it has a control character")]
    ControlCharacter,
    #[error("invalid {0:?} scheme, only 'http' and 'https' are supported")]
    Scheme(String),
    #[error("its host has a space")]
    SpaceInHost,
    #[error("its port is not a number")]
    Port,
    #[error("its path is not valid")]
    Path,
}

struct Parts<'a> {
    scheme: String,
    authority: &'a str,
    path: &'a str,
    /// The query and the fragment, including `?` and `#`.
    rest: &'a str,
}

fn split(text: &str) -> Result<Parts<'_>, UrlError> {
    if text.chars().any(|c| c.is_control()) {
        return Err(refuse(text, Defect::ControlCharacter));
    }
    let split = text.split_once(":/").map(|(scheme, tail)| {
        (scheme, tail.strip_prefix('/').unwrap_or(&text[scheme.len() + 1..]))
    });
    let (scheme, tail) = split.unwrap_or(("", text));
    let scheme = scheme.to_ascii_lowercase();
    if !matches!(scheme.as_str(), "http" | "https") {
        return Err(refuse(text, Defect::Scheme(scheme)));
    }
    let (authority, tail) = split_authority(tail);
    let (path, rest) = tail.split_at(tail.find(['?', '#']).unwrap_or(tail.len()));
    let (_, host) = split_userinfo(authority);
    let (_, port) = split_port(host);
    if authority.contains(' ') {
        return Err(refuse(text, Defect::SpaceInHost));
    }
    if port.is_some_and(|port| !port.bytes().all(|byte| byte.is_ascii_digit())) {
        return Err(refuse(text, Defect::Port));
    }
    Ok(Parts { scheme, authority, path, rest })
}

fn refuse(text: &str, defect: Defect) -> UrlError {
    // The URL may contain a password, so the user info is omitted.
    let shown = match text.rsplit_once('@') {
        Some((_, tail)) => format!("…@{tail}"),
        None => text.to_owned(),
    };
    UrlError { shown, defect }
}

/// Decodes `%XX` escapes; `None` if one is invalid.
fn decode(path: &str) -> Option<String> {
    Some(String::from_utf8_lossy_owned(unescape(path, false).ok()?))
}
