//! OAuth 2 token requests and responses, compatible with Go's client.

mod error;

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{fmt::Write as _, time::Duration};

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use campana_base::{hash::sha256_hex, time::Timestamp};
use campana_template::escape_query;
use serde_json::{Value as Json, json};
use sha2::{Digest as _, Sha256};

use self::error::{RequestError, ResponseError};
use crate::{
    Environment, Exchange, HttpConfig, HttpResponse, Secret,
    exchange::Signing,
    files::Files,
    http::{JWT_BEARER, OAuth2},
    proxy::Proxies,
    redactor::{Redactor, may_be_key},
    secret_cache::{Account, Exclusive, SecretCache},
    url,
};

/// How long an attempt waits for another one that tests the login of the same mail account or
/// fetches its access token. Then it proceeds, so that a hanging connection does not block it.
pub const ACCOUNT_WAIT_MAX: Duration = Duration::from_secs(5);

/// As [`ACCOUNT_WAIT_MAX`], for a request with a refresh token. It is longer, since a server may
/// revoke a refresh token that is used twice.
const REFRESH_WAIT_MAX: Duration = Duration::from_secs(30);

/// How long a rotated refresh token is kept without another rotation. It outlives its receiver, so
/// that a configuration can be rolled back.
const REFRESH_TOKEN_RETENTION: Duration = Duration::from_secs(5 * 365 * 24 * 3600);

/// How long before its expiry a token stops being used.
const EXPIRY_MARGIN: Duration = Duration::from_secs(10);
/// How long an assertion is valid, in seconds.
const ASSERTION_AGE: u64 = 600;
/// The names of the account's entries: the access token, the authentication style of the token
/// endpoint, and the refresh token that has replaced the configured one.
const TOKEN: &str = "access token";
const STYLE: &str = "style";
const REFRESH: &str = "refresh token";

/// The OAuth 2 settings of one integration, with the secrets read from its files.
#[doc(hidden)]
pub struct Client<'a> {
    config: &'a OAuth2,
    secret: &'a str,
    key: &'a str,
    refresh: &'a str,
}

/// How a token request authenticates the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AuthStyle {
    /// Whether the client credentials are in the body instead of the `Authorization` header.
    in_body: bool,
    /// Whether the style is being probed, so that the other one may be tried next.
    is_probe: bool,
}

/// The interpretation of a token response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TokenResult {
    /// The value of `Authorization`, and the updated cache.
    Token(Secret, SecretCache),
    /// Repeat the request with this style.
    Retry(AuthStyle),
    /// The request failed with this error.
    Failed(ResponseError),
}

/// Returns whether an entry of a memory is a rotated refresh token.
#[doc(hidden)]
pub fn is_refresh_token(name: &str) -> bool {
    name.ends_with(REFRESH)
}

impl<'a> Client<'a> {
    #[doc(hidden)]
    pub fn new(config: &'a OAuth2, files: &'a Files) -> Self {
        let read = |source: &'a Option<crate::SecretSource>| {
            source.as_ref().map_or("", |source| files.secret(source))
        };
        Self {
            config,
            secret: read(&config.client_secret),
            key: read(&config.key),
            refresh: read(&config.refresh_token),
        }
    }

    fn is_jwt(&self) -> bool {
        *self.config.grant_type == *JWT_BEARER
    }

    /// Identifies the grant. A new client secret or other scopes do not invalidate a rotated
    /// refresh token, but a new configured one does.
    #[doc(hidden)]
    pub fn account(&self) -> Account {
        Account::new(&["oauth2", &self.config.token_url, &self.config.client_id, self.refresh])
    }

    /// Returns the name of an entry that only clients with equal settings share.
    fn entry(&self, name: &str) -> String {
        self.account().entry(&format!("{name} {}", sha256_hex(&format!("{:?}", self.config))))
    }

    /// Returns how requests for tokens are serialized.
    pub(super) fn exclusive(&self) -> Exclusive {
        let wait_max = if self.refresh.is_empty() { ACCOUNT_WAIT_MAX } else { REFRESH_WAIT_MAX };
        Exclusive { account: self.account(), token_account: None, wait_max }
    }

    /// Returns a string that changes with the settings and with the secrets.
    #[doc(hidden)]
    pub fn fingerprint(&self) -> String {
        self.entry(&self.credentials_hash())
    }

    /// Returns the memory without the access token, which was refused.
    pub(super) fn forget(&self, memory: &SecretCache) -> SecretCache {
        memory.without(&self.entry(TOKEN))
    }

    /// Returns a hash of the credentials, so that a changed secret invalidates the cached token.
    fn credentials_hash(&self) -> String {
        let mut text = format!("{}\n{}\n{}", self.config.client_id, self.secret, self.key);
        if !self.refresh.is_empty() {
            text += &format!("\n{}", self.refresh);
        }
        sha256_hex(&text)
    }

    /// Returns the value of `Authorization` for a cached token that is still valid.
    pub(super) fn recall(&self, memory: &SecretCache, now: Timestamp) -> Option<Secret> {
        let (credentials_hash, value) =
            memory.recall(&self.entry(TOKEN), now)?.expose().split_once(' ')?;
        (credentials_hash == self.credentials_hash()).then(|| Secret::new(value))
    }

    /// Returns the authentication style to try first.
    pub(super) fn first_style(&self, memory: &SecretCache, now: Timestamp) -> AuthStyle {
        let known =
            memory.recall(&self.entry(STYLE), now).and_then(|style| style.expose().split_once(' '));
        match known {
            _ if self.is_jwt() => AuthStyle { in_body: true, is_probe: false },
            Some((credentials_hash, style)) if credentials_hash == self.credentials_hash() => {
                AuthStyle { in_body: style == "body", is_probe: false }
            }
            _ => AuthStyle { in_body: false, is_probe: true },
        }
    }

    /// Builds the token request.
    ///
    /// # Errors
    /// The token URL, the proxy, a parameter or the claims are invalid.
    pub(super) fn request_token(
        &self,
        auth_style: AuthStyle,
        context: &RequestContext<'_>,
        redactor: &mut Redactor,
    ) -> Result<Exchange, RequestError> {
        let config = self.config;
        redactor.add(self.secret);
        redactor.add(&escape_query(self.secret));
        redactor.add(self.key);
        redactor.add(self.refresh);
        redactor.add_url(&config.token_url);
        redactor.add_path_keys(&config.token_url);
        let params = config.endpoint_params.iter().map(|(_, value)| value);
        params.filter(|value| may_be_key(value)).for_each(|value| redactor.add(value));
        let url = url::usable(&config.token_url).map_err(RequestError::Url)?;
        let proxies = Proxies::build(&config.proxy, context.environment)?;
        proxies.secrets().for_each(|secret| redactor.add(secret));
        let mut headers: Vec<(Arc<str>, Secret)> = Vec::new();
        let mut add = |name: &str, value: &str| headers.push((name.into(), Secret::new(value)));
        add("Content-Type", "application/x-www-form-urlencoded");
        add("User-Agent", context.user_agent);
        let mut form = self.form()?;
        if !self.refresh.is_empty() {
            let rotated = context.memory.recall(&self.account().entry(REFRESH), context.now);
            let current = rotated.map_or(self.refresh, Secret::expose);
            redactor.add(current);
            redactor.add(&escape_query(current));
            form.push(("refresh_token", current.to_string()));
        }
        let mut signing = None;
        if self.is_jwt() {
            let assertion = ("assertion", String::new());
            form.push(assertion);
            form.sort();
            signing = Some(self.signing(&form, context)?.into());
        } else if auth_style.in_body {
            form.push(("client_id", config.client_id.to_string()));
            if !self.secret.is_empty() {
                form.push(("client_secret", self.secret.to_string()));
            }
        } else {
            let [id, secret] = [&config.client_id, self.secret].map(escape_query);
            let pair = STANDARD.encode(format!("{id}:{secret}"));
            redactor.add(&pair);
            add("Authorization", &format!("Basic {pair}"));
        }
        form.sort();
        Ok(Exchange {
            method: "POST",
            url: Secret::new(url),
            headers,
            body: encode(&form).into_bytes().into(),
            timeout: context.timeout,
            http: Arc::new(HttpConfig { tls: config.tls.clone(), ..HttpConfig::default() }),
            proxies: Arc::new(proxies),
            reads_answer: true,
            signing,
            gzip: false,
        })
    }

    fn form(&self) -> Result<Vec<(&'a str, String)>, RequestError> {
        let kind = if self.is_jwt() {
            JWT_BEARER
        } else if self.refresh.is_empty() {
            "client_credentials"
        } else {
            "refresh_token"
        };
        let mut form = Vec::from([("grant_type", kind.to_string())]);
        if !self.config.scopes.is_empty() {
            form.push(("scope", self.config.scopes.join(" ")));
        }
        for (name, value) in &self.config.endpoint_params {
            match form.iter_mut().find(|(known, _)| *known == &**name) {
                None => form.push((name, value.to_string())),
                // Some servers require a different grant type.
                Some((known, own)) if *known == "grant_type" => *own = value.to_string(),
                Some(_) => return Err(RequestError::ReservedParameter(name.clone())),
            }
        }
        Ok(form)
    }

    fn signing(
        &self,
        form: &[(&str, String)],
        context: &RequestContext<'_>,
    ) -> Result<Signing, RequestError> {
        let config = self.config;
        let or = |text: &'a Arc<str>, other: &'a Arc<str>| -> &'a str {
            if text.is_empty() { other } else { text }
        };
        let algorithm = if config.signature_algorithm.is_empty() {
            "RS256".into()
        } else {
            config.signature_algorithm.clone()
        };
        let mut header = json!({ "alg": &*algorithm, "typ": "JWT" });
        if !config.key_id.is_empty() {
            header["kid"] = Json::from(&*config.key_id);
        }
        let now = context.now.parts().0;
        let mut claims = json!({
            "iss": or(&config.issuer, &config.client_id),
            "sub": &*config.client_id,
            "jti": unique_id(context),
            "aud": or(&config.audience, &config.token_url),
            "iat": now,
            "exp": now.saturating_add_unsigned(ASSERTION_AGE),
        });
        if !config.scopes.is_empty() {
            claims["scope"] = Json::from(config.scopes.join(" "));
        }
        if let Json::Object(own) = config.claims.to_json()? {
            own.into_iter().for_each(|(name, value)| claims[name.as_str()] = value);
        }
        let part = |json: &Json| URL_SAFE_NO_PAD.encode(json.to_string());
        let at = form.iter().position(|(name, _)| *name == "assertion").unwrap_or_default();
        let before = encode(&form[..=at]);
        let after = encode(&form[at + 1..]);
        let separator = if after.is_empty() { "" } else { "&" };
        Ok(Signing {
            algorithm,
            key: Secret::new(self.key),
            input: format!("{}.{}", part(&header), part(&claims)),
            before,
            after: format!("{separator}{after}"),
        })
    }

    /// Interprets a response from the token endpoint.
    pub(super) fn read(
        &self,
        auth_style: AuthStyle,
        response: &HttpResponse,
        memory: &SecretCache,
        now: Timestamp,
    ) -> TokenResult {
        match parse(response) {
            Err(_) if auth_style.is_probe && !auth_style.in_body => {
                TokenResult::Retry(AuthStyle { in_body: true, is_probe: true })
            }
            Err(why) => TokenResult::Failed(why),
            Ok(token) => {
                let credentials_hash = self.credentials_hash();
                let until = match token.seconds {
                    0 => Timestamp::MAX,
                    seconds => now + Duration::from_secs(seconds) - EXPIRY_MARGIN,
                };
                let mut memory = memory.with(
                    &self.entry(TOKEN),
                    Secret::new(format!("{credentials_hash} {}", token.value)),
                    until,
                );
                if let Some(refresh) = token.refresh.filter(|_| !self.refresh.is_empty()) {
                    let (name, until) =
                        (self.account().entry(REFRESH), now + REFRESH_TOKEN_RETENTION);
                    memory = memory.with(&name, Secret::new(refresh), until);
                }
                if auth_style.is_probe {
                    let style = if auth_style.in_body { "body" } else { "header" };
                    let style = Secret::new(format!("{credentials_hash} {style}"));
                    memory = memory.with(&self.entry(STYLE), style, Timestamp::MAX);
                }
                TokenResult::Token(Secret::new(token.value), memory)
            }
        }
    }
}

/// The inputs of a token request other than the settings.
pub(super) struct RequestContext<'a> {
    pub(super) environment: &'a Environment,
    pub(super) user_agent: &'a str,
    pub(super) timeout: Option<Duration>,
    pub(super) now: Timestamp,
    pub(super) nonce: u64,
    pub(super) memory: &'a SecretCache,
}

/// Returns a unique UUID for the `jti` claim.
fn unique_id(context: &RequestContext<'_>) -> String {
    let digest = Sha256::digest(format!("{} {}", context.nonce, context.now.as_nanos()));
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    uuid::Builder::from_random_bytes(bytes).into_uuid().to_string()
}

/// Encodes a form as `application/x-www-form-urlencoded`.
fn encode(form: &[(&str, String)]) -> String {
    let mut out = String::new();
    for (name, value) in form {
        let separator = if out.is_empty() { "" } else { "&" };
        write!(out, "{separator}{}={}", escape_query(name), escape_query(value))
            .expect("writing to a String cannot fail");
    }
    out
}

struct Token {
    /// The value of `Authorization`.
    value: String,
    /// The lifetime; 0 means that the token does not expire.
    seconds: u64,
    /// The new refresh token, if the server rotated it.
    refresh: Option<String>,
}

fn parse(response: &HttpResponse) -> Result<Token, ResponseError> {
    let kind = response.header("content-type").unwrap_or_default();
    let kind = kind.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    let text = String::from_utf8_lossy(&response.body);
    let is_form = matches!(&*kind, "application/x-www-form-urlencoded" | "text/plain");
    let body = if is_form { form_as_json(&text) } else { serde_json::from_str(&text) };
    let body = body.unwrap_or(Json::Null);
    let field = |name: &str| body.get(name).and_then(Json::as_str).filter(|it| !it.is_empty());
    if let Some(code) = field("error") {
        let details = ["error_description", "error_uri"].into_iter().filter_map(field);
        let details = details.map(String::from).collect();
        return Err(ResponseError::Refused { code: code.into(), details });
    }
    if !(200..300).contains(&response.status) {
        return Err(ResponseError::Status { status: response.status, body: text.into_owned() });
    }
    if !is_form && !body.is_object() {
        return Err(ResponseError::NotAnObject);
    }
    let token = field("access_token").ok_or(ResponseError::MissingToken)?;
    if token.bytes().any(|b| b < b' ' || b == 0x7f) {
        return Err(ResponseError::InvalidToken);
    }
    let scheme = match field("token_type") {
        None => "Bearer",
        Some(kind) if kind.eq_ignore_ascii_case("bearer") => "Bearer",
        Some(kind) if kind.eq_ignore_ascii_case("mac") => "MAC",
        Some(kind) if kind.eq_ignore_ascii_case("basic") => "Basic",
        Some(kind) if kind.bytes().all(|b| b.is_ascii_graphic()) => kind,
        Some(_) => return Err(ResponseError::InvalidTokenType),
    };
    let seconds = match body.get("expires_in") {
        Some(Json::String(text)) => text.parse().unwrap_or(0),
        Some(number) => number.as_u64().or(number.as_f64().map(|it| it as u64)).unwrap_or(0),
        None => 0,
    };
    let refresh = field("refresh_token").map(String::from);
    Ok(Token { value: format!("{scheme} {token}"), seconds, refresh })
}

fn form_as_json(text: &str) -> serde_json::Result<Json> {
    let decode = |text: &str| url::decode(&text.replace('+', " "));
    let pairs = text.trim().split('&').filter_map(|pair| pair.split_once('='));
    Ok(Json::Object(pairs.map(|(name, value)| (decode(name), decode(value).into())).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_response_variants_are_parsed() {
        let read = |kind: &str, body: &str| {
            let headers = [("content-type".into(), kind.into())].into();
            parse(&HttpResponse { status: 200, headers, body: body.into() })
                .map(|token| (token.value, token.seconds))
        };
        let is = |value: &str, seconds| Ok((value.to_string(), seconds));
        let json = "application/json; charset=utf-8";
        assert_eq!(read(json, r#"{"access_token":"t"}"#), is("Bearer t", 0));
        assert_eq!(
            read("", r#"{"access_token":"t","token_type":"BEARER","expires_in":"7"}"#),
            is("Bearer t", 7)
        );
        assert_eq!(
            read(json, r#"{"access_token":"t","token_type":"DPoP","expires_in":7.9}"#),
            is("DPoP t", 7)
        );
        assert_eq!(
            read("text/plain", "access_token=a%2Bb&expires_in=9&token_type=mac"),
            is("MAC a+b", 9)
        );
    }
}
