//! `http_config`: the HTTP client settings of an integration, as plain data.

mod print;
pub mod read;

use alloc::{boxed::Box, sync::Arc, vec::Vec};

use crate::{Secret, SecretSource, schema::Any};

/// The HTTP client settings of an integration.
#[derive(Clone, Debug, PartialEq)]
pub struct HttpConfig {
    /// What the `Authorization` header carries.
    pub auth: Auth,
    /// The TLS settings; `None` means the system's root certificates and no client certificate.
    pub tls: Option<TlsConfig>,
    /// Whether redirects are followed; if not, a 3xx is the final response.
    pub follow_redirects: bool,
    /// Whether to use HTTP/2 if the server offers it over TLS. The threaded runtime always uses
    /// HTTP/1.1, which every receiver supports.
    pub enable_http2: bool,
    /// The proxy settings.
    pub proxy: ProxyConfig,
    /// Custom headers, sorted by name as written.
    pub headers: Vec<(Arc<str>, Header)>,
    /// Whether the `http_headers` section is present. It is printed even if it is empty.
    pub has_headers: bool,
}

impl Default for HttpConfig {
    fn default() -> Self {
        Self {
            auth: Auth::None,
            tls: None,
            follow_redirects: true,
            enable_http2: true,
            proxy: ProxyConfig::default(),
            headers: Vec::new(),
            has_headers: false,
        }
    }
}

/// What the `Authorization` header carries.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Auth {
    /// The header is not sent.
    #[default]
    None,
    /// `Basic`, from a user name and a password, each of which may be missing.
    Basic {
        /// The user name.
        username: Option<TextSource>,
        /// The password.
        password: Option<SecretSource>,
    },
    /// A scheme and its credentials.
    Scheme {
        /// The scheme, `Bearer` unless configured; never `Basic`.
        kind: Arc<str>,
        /// The credentials; without any, the header is the scheme and a space.
        credentials: Option<SecretSource>,
    },
    /// An access token from an OAuth 2 token endpoint.
    OAuth2(Box<OAuth2>),
}

/// The OAuth 2 settings for obtaining an access token.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OAuth2 {
    /// The client ID.
    pub client_id: Arc<str>,
    /// The client secret.
    pub client_secret: Option<SecretSource>,
    /// The ID of the client's key, for `kid`.
    pub key_id: Arc<str>,
    /// The client's RSA key in PEM, to sign assertions with.
    pub key: Option<SecretSource>,
    /// The grant type as written; anything but [`JWT_BEARER`] means client credentials.
    pub grant_type: Arc<str>,
    /// The signature algorithm for assertions, as written: `RS256` (also if empty), `RS384` or
    /// `RS512`.
    pub signature_algorithm: Arc<str>,
    /// The `iss` claim of assertions; the client ID if empty.
    pub issuer: Arc<str>,
    /// The `aud` claim of assertions; the token URL if empty.
    pub audience: Arc<str>,
    /// Additional claims of assertions: a map, or null.
    pub claims: Any,
    /// A refresh token from a user's one-time consent, which is exchanged for access tokens. A
    /// campana extension.
    pub refresh_token: Option<SecretSource>,
    /// The scopes to request.
    pub scopes: Vec<Arc<str>>,
    /// The token endpoint, as written.
    pub token_url: Arc<str>,
    /// Additional parameters of the token request, sorted by name.
    pub endpoint_params: Vec<(Arc<str>, Arc<str>)>,
    /// The TLS settings for the token endpoint.
    pub tls: Option<TlsConfig>,
    /// The proxy settings for the token endpoint.
    pub proxy: ProxyConfig,
}

/// The grant type in which the client authenticates with a signed JWT assertion.
pub const JWT_BEARER: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";

/// The proxy settings as configured. [`Proxies`](crate::proxy::Proxies) selects the proxy for a
/// URL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProxyConfig {
    /// The proxy URL, which may contain a user name and password. Empty means no proxy.
    pub url: Option<Secret>,
    /// The targets that bypass the proxy, separated by commas.
    pub no_proxy: Arc<str>,
    /// Whether to take the settings from environment variables instead.
    pub from_environment: bool,
    /// The headers of the `CONNECT` request, sorted by name as written.
    pub connect_header: Vec<(Arc<str>, Vec<Secret>)>,
}

/// A string that is given inline in the configuration or in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TextSource {
    /// The inline value.
    Inline(Arc<str>),
    /// The path of a file, whose content is trimmed of whitespace.
    File(Arc<str>),
}

/// The values of one configured header; each makes a header line of its own, in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// Values shown in the clear.
    pub values: Vec<Arc<str>>,
    /// Values that are secret.
    pub secrets: Vec<Secret>,
    /// Files that hold one value each.
    pub files: Vec<Arc<str>>,
}

/// The TLS client settings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsConfig {
    /// The CA certificates to trust instead of the system's.
    pub ca: Option<TextSource>,
    /// The client certificate; comes with `key`.
    pub cert: Option<TextSource>,
    /// The client key; comes with `cert`.
    pub key: Option<SecretSource>,
    /// The name to expect in the server's certificate instead of the URL's host.
    pub server_name: Option<Arc<str>>,
    /// Whether the server's certificate is not checked at all.
    pub insecure_skip_verify: bool,
    /// The minimum version; TLS 1.2 by default.
    pub min_version: Option<TlsVersion>,
    /// The maximum version.
    pub max_version: Option<TlsVersion>,
}

/// A TLS version, as named in the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    /// `TLS10`
    Tls10,
    /// `TLS11`
    Tls11,
    /// `TLS12`
    Tls12,
    /// `TLS13`
    Tls13,
}

impl TlsVersion {
    /// The names of all versions in the configuration.
    pub const NAMES: &[&str] = &["TLS10", "TLS11", "TLS12", "TLS13"];

    /// Reads a version as the configuration names it.
    pub fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "TLS10" => Self::Tls10,
            "TLS11" => Self::Tls11,
            "TLS12" => Self::Tls12,
            "TLS13" => Self::Tls13,
            _ => return None,
        })
    }

    /// Returns the version as the configuration names it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Tls10 => "TLS10",
            Self::Tls11 => "TLS11",
            Self::Tls12 => "TLS12",
            Self::Tls13 => "TLS13",
        }
    }
}
