//! Parses `http_config` and its nested settings.

mod oauth2;
mod proxy;
mod tls;
mod value;

use alloc::{boxed::Box, format, string::ToString as _, sync::Arc, vec::Vec};

#[doc(hidden)]
pub use self::tls::OLD_VERSIONS;
pub use self::tls::{read_tls, version};

use campana_yaml::{Abort, Cursor};

use self::{
    proxy::{ProxyKey, check_proxy, read_proxy},
    value::{Pair, path, refuse_ref, value},
};
use super::{Auth, Header, OAuth2, TlsConfig};
use crate::{
    HttpConfig, Secret,
    schema::{Context, keys, type_names},
};

type_names! {
    HttpConfig => "http_config" with HttpKey,
    OAuth2 => "oauth2" with oauth2::OAuth2Key,
    TlsConfig => "tls_config" with tls::TlsKey,
}

/// Headers that the client sets itself or derives from other settings.
const RESERVED: [&str; 18] = [
    "authorization",
    "host",
    "content-encoding",
    "content-length",
    "content-type",
    "user-agent",
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "www-authenticate",
    "accept-encoding",
    "x-prometheus-remote-write-version",
    "x-prometheus-remote-read-version",
    "x-prometheus-scrape-timeout-seconds",
    "x-amz-date",
    "x-amz-security-token",
    "x-amz-content-sha256",
];

#[derive(Default)]
struct Authorization {
    kind: Option<Arc<str>>,
    credentials: Pair,
}

/// Reads the settings of `oauth2`.
///
/// # Errors
/// The first invalid value.
pub fn read_oauth2(at: &Cursor<'_>, context: &Context<'_>) -> Result<OAuth2, Abort> {
    let (read, twice) = oauth2::read(at, context)?;
    oauth2::check(&read, twice).map_err(|text| at.fail(text))?;
    Ok(read)
}

keys! {
    /// Settings of an HTTP client. At most one of `basic_auth`, `authorization`, `oauth2` and
    /// `bearer_token` may be set.
    HttpKey as "http_config" {
        /// HTTP basic authentication.
        BasicAuth = "basic_auth": BasicAuthKey,
        /// Credentials in the `Authorization` header, such as a bearer token.
        Authorization = "authorization": AuthorizationKey,
        /// OAuth 2.0 authentication.
        OAuth2 = "oauth2": OAuth2,
        /// Deprecated; use `authorization`. Bearer token.
        BearerToken = "bearer_token": "secret",
        /// File that contains the value of `bearer_token`. Set only one of the two.
        BearerTokenFile = "bearer_token_file": "path",
        /// TLS settings.
        TlsConfig = "tls_config": TlsConfig,
        /// Whether HTTP redirects are followed.
        FollowRedirects = "follow_redirects": "boolean"
            => or(HttpConfig::default().follow_redirects),
        /// Whether the client may use HTTP/2. `campana-std` always uses HTTP/1.1.
        EnableHttp2 = "enable_http2": "boolean" => or(HttpConfig::default().enable_http2),
        ..Proxy(ProxyKey),
        /// Further request headers, by name. Headers that the client sets itself, such as
        /// `Authorization` and `Content-Type`, are rejected.
        HttpHeaders = "http_headers": {HeaderKey},
    }
}

/// Reads an `http_config`, defaults filled in.
///
/// # Errors
/// The first invalid value.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<HttpConfig, Abort> {
    let mut http = HttpConfig::default();
    if at.node.is_null() {
        // An unquoted `Null` gives zero values instead of the defaults.
        (http.follow_redirects, http.enable_http2) = (false, false);
    }
    let mut basic = None;
    let mut authorization = None;
    let mut bearer = Pair::default();
    let mut oauth2 = None;
    at.section(|key: HttpKey, at| {
        match key {
            HttpKey::BasicAuth | HttpKey::Authorization | HttpKey::TlsConfig | HttpKey::OAuth2
                if at.node.is_unset() => {}
            HttpKey::BasicAuth => basic = Some(read_basic(&at, context)?),
            HttpKey::Authorization => authorization = Some(read_authorization(&at, context)?),
            HttpKey::BearerToken => bearer.inline = value(&at),
            HttpKey::BearerTokenFile => bearer.file = path(&at, context),
            HttpKey::TlsConfig => http.tls = Some(read_tls(&at, context)?),
            HttpKey::FollowRedirects => http.follow_redirects = at.boolean().unwrap_or_default(),
            HttpKey::EnableHttp2 => http.enable_http2 = at.boolean().unwrap_or_default(),
            HttpKey::OAuth2 => oauth2 = Some(oauth2::read(&at, context)?),
            HttpKey::HttpHeaders => {
                http.headers = read_headers(&at, context)?;
                http.has_headers = !at.node.is_unset();
            }
            HttpKey::Proxy(key) => read_proxy(key, &at, &mut http.proxy)?,
        }
        Ok(())
    })?;
    http.auth = auth(basic, authorization, bearer, oauth2).map_err(|text| at.fail(text))?;
    check_proxy(&http.proxy).map_err(|text| at.fail(text))?;
    Ok(http)
}

/// Decides what the `Authorization` header carries; the checks run in Alertmanager's order.
fn auth(
    basic: Option<(Pair, Pair)>,
    authorization: Option<Authorization>,
    bearer: Pair,
    oauth2: Option<(OAuth2, [bool; 2])>,
) -> Result<Auth, &'static str> {
    if bearer.both() {
        return Err("at most one of bearer_token & bearer_token_file must be configured");
    }
    if (basic.is_some() || oauth2.is_some()) && bearer.any() {
        return Err("at most one of basic_auth, oauth2, bearer_token & bearer_token_file must be \
                    configured");
    }
    if let Some((username, password)) = &basic {
        if username.both() {
            return Err(
                "at most one of basic_auth username, username_file & username_ref must be \
                        configured",
            );
        }
        if password.both() {
            return Err(
                "at most one of basic_auth password, password_file & password_ref must be \
                        configured",
            );
        }
    }
    const MANY: &str = "at most one of basic_auth, oauth2 & authorization must be configured";
    match (authorization, basic) {
        (Some(_), _) if bearer.any() => {
            Err("authorization is not compatible with bearer_token & bearer_token_file")
        }
        (Some(authorization), _) if authorization.credentials.both() => {
            Err("at most one of authorization credentials & credentials_file must be configured")
        }
        (Some(Authorization { kind: Some(kind), .. }), _) if kind.eq_ignore_ascii_case("basic") => {
            Err("authorization type cannot be set to \"basic\", use \"basic_auth\" instead")
        }
        (Some(_), Some(_)) => Err(MANY),
        (Some(_), None) | (None, Some(_)) if oauth2.is_some() => Err(MANY),
        (Some(Authorization { kind, credentials }), None) => Ok(Auth::Scheme {
            kind: kind.unwrap_or_else(|| Arc::from("Bearer")),
            credentials: credentials.secret(),
        }),
        (None, Some((username, password))) => {
            Ok(Auth::Basic { username: username.text(), password: password.secret() })
        }
        (None, None) if bearer.any() => {
            Ok(Auth::Scheme { kind: Arc::from("Bearer"), credentials: bearer.secret() })
        }
        (None, None) => match oauth2 {
            None => Ok(Auth::None),
            Some((oauth2, twice)) => {
                oauth2::check(&oauth2, twice)?;
                Ok(Auth::OAuth2(Box::new(oauth2)))
            }
        },
    }
}

keys! {
    /// Credentials for HTTP basic authentication.
    BasicAuthKey as "basic_auth" {
        /// User name.
        Username = "username": "string",
        /// File that contains the value of `username`. Set only one of the two.
        UsernameFile = "username_file": "path",
        /// Not supported: a value is rejected. Use `username` or `username_file`.
        UsernameRef = "username_ref": "string",
        /// Password.
        Password = "password": "secret",
        /// File that contains the value of `password`. Set only one of the two.
        PasswordFile = "password_file": "path",
        /// Not supported: a value is rejected. Use `password` or `password_file`.
        PasswordRef = "password_ref": "string",
    }
}

fn read_basic(at: &Cursor<'_>, context: &Context<'_>) -> Result<(Pair, Pair), Abort> {
    let mut username = Pair::default();
    let mut password = Pair::default();
    at.section(|key: BasicAuthKey, at| {
        match key {
            BasicAuthKey::Username => username.inline = value(&at),
            BasicAuthKey::UsernameFile => username.file = path(&at, context),
            BasicAuthKey::Password => password.inline = value(&at),
            BasicAuthKey::PasswordFile => password.file = path(&at, context),
            BasicAuthKey::UsernameRef | BasicAuthKey::PasswordRef => refuse_ref(&at),
        }
        Ok(())
    })?;
    Ok((username, password))
}

keys! {
    /// The `Authorization` header of each request.
    AuthorizationKey as "authorization" {
        /// Authentication scheme. For `Basic`, use `basic_auth`.
        Type = "type": "string" => or("Bearer"),
        /// The token or key that follows the scheme.
        Credentials = "credentials": "secret",
        /// File that contains the value of `credentials`. Set only one of the two.
        CredentialsFile = "credentials_file": "path",
        /// Not supported: a value is rejected. Use `credentials` or `credentials_file`.
        CredentialsRef = "credentials_ref": "string",
    }
}

fn read_authorization(at: &Cursor<'_>, context: &Context<'_>) -> Result<Authorization, Abort> {
    let mut read = Authorization::default();
    at.section(|key: AuthorizationKey, at| {
        match key {
            AuthorizationKey::Type => {
                read.kind = at.text().map(str::trim).filter(|t| !t.is_empty()).map(Arc::from);
            }
            AuthorizationKey::Credentials => read.credentials.inline = value(&at),
            AuthorizationKey::CredentialsFile => read.credentials.file = path(&at, context),
            AuthorizationKey::CredentialsRef => refuse_ref(&at),
        }
        Ok(())
    })?;
    Ok(read)
}

keys! {
    /// The values of one request header.
    HeaderKey as "http_header" {
        /// Literal values.
        Values = "values": ["string"],
        /// Values that are hidden when the configuration is shown.
        Secrets = "secrets": ["secret"],
        /// Files that each contain one value.
        Files = "files": ["path"],
    }
}

fn read_headers(at: &Cursor<'_>, context: &Context<'_>) -> Result<Vec<(Arc<str>, Header)>, Abort> {
    let mut headers: Vec<(Arc<str>, Header)> = Vec::new();
    at.entries(|name, at| {
        let mut header = Header::default();
        at.section(|key: HeaderKey, at| {
            for item in at.texts().unwrap_or_default() {
                let text = item.text().unwrap_or_default().to_string();
                match key {
                    HeaderKey::Values => header.values.push(Arc::from(text)),
                    HeaderKey::Secrets => header.secrets.push(Secret::new(text)),
                    HeaderKey::Files => header.files.push(Arc::from(context.join(&text))),
                }
            }
            Ok(())
        })?;
        if RESERVED.iter().any(|reserved| reserved.eq_ignore_ascii_case(name)) {
            return Err(at.fail(format!("setting header {name:?} is not allowed")));
        }
        headers.push((Arc::from(name), header));
        Ok(())
    })?;
    headers.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(headers)
}
