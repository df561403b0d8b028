//! Parses `http_config` and its nested settings.

mod oauth2;
mod proxy;
mod tls;
mod value;

use alloc::{boxed::Box, format, string::ToString as _, sync::Arc, vec::Vec};

#[doc(hidden)]
pub use self::tls::OLD_VERSIONS;
pub use self::tls::{read_tls, version};
use self::{
    proxy::{ProxyKeys, check_proxy, read_proxy},
    value::{Pair, path, refuse_ref, value},
};
use super::{Auth, Header, OAuth2, TlsConfig};
use crate::{
    client::{HttpConfig, Secret},
    schema::{Context, keys, type_names},
    yaml::{Abort, Cursor},
};

type_names! {
    HttpConfig => "http_config" with HttpKeys,
    OAuth2 => "oauth2" with oauth2::OAuth2Keys,
    TlsConfig => "tls_config" with tls::TlsKeys,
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
    HttpKeys as "http_config" {
        /// HTTP basic authentication.
        "basic_auth": BasicAuthKeys,
        /// Credentials in the `Authorization` header, such as a bearer token.
        "authorization": AuthorizationKeys,
        /// OAuth 2.0 authentication.
        "oauth2": OAuth2,
        /// Deprecated; use `authorization`. Bearer token.
        "bearer_token": "secret",
        /// File that contains the value of `bearer_token`. Set only one of the two.
        "bearer_token_file": "path",
        /// TLS settings.
        "tls_config": TlsConfig,
        /// Whether HTTP redirects are followed.
        "follow_redirects": "boolean" => or(HttpConfig::default().follow_redirects),
        /// Whether the client may use HTTP/2. `campana-std` always uses HTTP/1.1.
        "enable_http2": "boolean" => or(HttpConfig::default().enable_http2),
        ..ProxyKeys,
        /// Further request headers, by name. Headers that the client sets itself, such as
        /// `Authorization` and `Content-Type`, are rejected.
        "http_headers": {HeaderKeys},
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
    at.fields(HttpKeys::NAMES, |key, at| {
        match key {
            "basic_auth" if !at.node.is_unset() => basic = Some(read_basic(&at, context)?),
            "authorization" if !at.node.is_unset() => {
                authorization = Some(read_authorization(&at, context)?);
            }
            "bearer_token" => bearer.inline = value(&at),
            "bearer_token_file" => bearer.file = path(&at, context),
            "tls_config" if !at.node.is_unset() => http.tls = Some(read_tls(&at, context)?),
            "follow_redirects" => http.follow_redirects = at.boolean().unwrap_or_default(),
            "enable_http2" => http.enable_http2 = at.boolean().unwrap_or_default(),
            "oauth2" if !at.node.is_unset() => oauth2 = Some(oauth2::read(&at, context)?),
            "http_headers" => {
                http.headers = read_headers(&at, context)?;
                http.has_headers = !at.node.is_unset();
            }
            _ => read_proxy(key, &at, &mut http.proxy)?,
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
    BasicAuthKeys as "basic_auth" {
        /// User name.
        "username": "string",
        /// File that contains the value of `username`. Set only one of the two.
        "username_file": "path",
        /// Not supported: a value is rejected. Use `username` or `username_file`.
        "username_ref": "string",
        /// Password.
        "password": "secret",
        /// File that contains the value of `password`. Set only one of the two.
        "password_file": "path",
        /// Not supported: a value is rejected. Use `password` or `password_file`.
        "password_ref": "string",
    }
}

fn read_basic(at: &Cursor<'_>, context: &Context<'_>) -> Result<(Pair, Pair), Abort> {
    let mut username = Pair::default();
    let mut password = Pair::default();
    at.fields(BasicAuthKeys::NAMES, |key, at| {
        match key {
            "username" => username.inline = value(&at),
            "username_file" => username.file = path(&at, context),
            "password" => password.inline = value(&at),
            "password_file" => password.file = path(&at, context),
            _ => refuse_ref(&at),
        }
        Ok(())
    })?;
    Ok((username, password))
}

keys! {
    /// The `Authorization` header of each request.
    AuthorizationKeys as "authorization" {
        /// Authentication scheme. For `Basic`, use `basic_auth`.
        "type": "string" => or("Bearer"),
        /// The token or key that follows the scheme.
        "credentials": "secret",
        /// File that contains the value of `credentials`. Set only one of the two.
        "credentials_file": "path",
        /// Not supported: a value is rejected. Use `credentials` or `credentials_file`.
        "credentials_ref": "string",
    }
}

fn read_authorization(at: &Cursor<'_>, context: &Context<'_>) -> Result<Authorization, Abort> {
    let mut read = Authorization::default();
    at.fields(AuthorizationKeys::NAMES, |key, at| {
        match key {
            "type" => {
                read.kind = at.text().map(str::trim).filter(|t| !t.is_empty()).map(Arc::from);
            }
            "credentials" => read.credentials.inline = value(&at),
            "credentials_file" => read.credentials.file = path(&at, context),
            _ => refuse_ref(&at),
        }
        Ok(())
    })?;
    Ok(read)
}

keys! {
    /// The values of one request header.
    HeaderKeys as "http_header" {
        /// Literal values.
        "values": ["string"],
        /// Values that are hidden when the configuration is shown.
        "secrets": ["secret"],
        /// Files that each contain one value.
        "files": ["path"],
    }
}

fn read_headers(at: &Cursor<'_>, context: &Context<'_>) -> Result<Vec<(Arc<str>, Header)>, Abort> {
    let mut headers: Vec<(Arc<str>, Header)> = Vec::new();
    at.entries(|name, at| {
        let mut header = Header::default();
        at.fields(HeaderKeys::NAMES, |key, at| {
            for item in at.texts().unwrap_or_default() {
                let text = item.text().unwrap_or_default().to_string();
                match key {
                    "values" => header.values.push(Arc::from(text)),
                    "secrets" => header.secrets.push(Secret::new(text)),
                    _ => header.files.push(Arc::from(context.join(&text))),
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
