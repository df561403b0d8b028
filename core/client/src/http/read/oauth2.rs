//! Parses the `oauth2` settings.

use alloc::{sync::Arc, vec::Vec};

use campana_yaml::{Abort, Cursor};

use super::{
    proxy::{ProxyKey, check_proxy, read_proxy},
    tls::read_tls,
    value::{Pair, path, refuse_ref, value},
};
use crate::{
    http::{JWT_BEARER, OAuth2, TlsConfig},
    schema::{Context, Field as _, keys},
};

keys! {
    /// Fetches OAuth 2.0 access tokens and renews them before they expire.
    pub(super) OAuth2Key as "oauth2" {
        /// Client ID.
        ClientId = "client_id": "string" => required(),
        /// Client secret.
        ClientSecret = "client_secret": "secret",
        /// File that contains the value of `client_secret`. Set only one of the two.
        ClientSecretFile = "client_secret_file": "path",
        /// Not supported: a value is rejected. Use `client_secret` or `client_secret_file`.
        ClientSecretRef = "client_secret_ref": "string",
        /// Key ID (`kid`) in the JWT header.
        ClientCertificateKeyId = "client_certificate_key_id": "string",
        /// RSA private key in PEM format that signs the JWT.
        ClientCertificateKey = "client_certificate_key": "secret",
        /// File that contains the value of `client_certificate_key`. Set only one of the two.
        ClientCertificateKeyFile = "client_certificate_key_file": "path",
        /// Not supported: a value is rejected. Use `client_certificate_key` or
        /// `client_certificate_key_file`.
        ClientCertificateKeyRef = "client_certificate_key_ref": "string",
        /// `client_credentials`, or `urn:ietf:params:oauth:grant-type:jwt-bearer` for the JWT
        /// bearer grant.
        GrantType = "grant_type": "string" => or("client_credentials"),
        /// Algorithm that signs the JWT: `RS256`, `RS384` or `RS512`.
        SignatureAlgorithm = "signature_algorithm": "string" => or("RS256"),
        /// Issuer claim of the JWT.
        Iss = "iss": "string" => or_derived("`client_id`"),
        /// Audience claim of the JWT.
        Audience = "audience": "string" => or_derived("`token_url`"),
        /// Further claims of the JWT.
        Claims = "claims": {"any"},
        /// Refresh token. With it, the refresh token grant is used.
        RefreshToken = "refresh_token": "secret" => campana_only(),
        /// File that contains the value of `refresh_token`. Set only one of the two.
        RefreshTokenFile = "refresh_token_file": "path" => campana_only(),
        /// Scopes to request.
        Scopes = "scopes": ["string"],
        /// URL of the token endpoint.
        TokenUrl = "token_url": "string" => required(),
        /// Further form parameters of the token request.
        EndpointParams = "endpoint_params": {"string"},
        /// TLS settings of the token request.
        TlsConfig = "tls_config": TlsConfig,
        ..Proxy(ProxyKey),
    }
}

/// Reads the settings. For [`check`], also returns whether the secret and the key are each given
/// both inline and as a file.
///
/// # Errors
/// The first invalid value.
pub(super) fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<(OAuth2, [bool; 2]), Abort> {
    let mut read = OAuth2::default();
    let mut secret = Pair::default();
    let mut key = Pair::default();
    let mut refresh = Pair::default();
    at.section(|name: OAuth2Key, at| {
        let text = |at: &Cursor<'_>| -> Arc<str> { at.text().unwrap_or_default().into() };
        match name {
            OAuth2Key::ClientId => read.client_id = text(&at),
            OAuth2Key::ClientSecret => secret.inline = value(&at),
            OAuth2Key::ClientSecretFile => secret.file = path(&at, context),
            OAuth2Key::ClientCertificateKeyId => read.key_id = text(&at),
            OAuth2Key::ClientCertificateKey => key.inline = value(&at),
            OAuth2Key::ClientCertificateKeyFile => key.file = path(&at, context),
            OAuth2Key::ClientSecretRef | OAuth2Key::ClientCertificateKeyRef => refuse_ref(&at),
            OAuth2Key::GrantType => read.grant_type = text(&at),
            OAuth2Key::SignatureAlgorithm => read.signature_algorithm = text(&at),
            OAuth2Key::Iss => read.issuer = text(&at),
            OAuth2Key::Audience => read.audience = text(&at),
            OAuth2Key::Claims => {
                at.entries(|_, _| Ok(()))?;
                read.claims.read(&at, context)?;
            }
            OAuth2Key::RefreshToken => refresh.inline = value(&at),
            OAuth2Key::RefreshTokenFile => refresh.file = path(&at, context),
            OAuth2Key::Scopes => {
                read.scopes = at.texts().unwrap_or_default().iter().map(text).collect()
            }
            OAuth2Key::TokenUrl => read.token_url = text(&at),
            OAuth2Key::EndpointParams => read.endpoint_params = parameters(&at)?,
            OAuth2Key::TlsConfig if at.node.is_null() => {}
            OAuth2Key::TlsConfig => read.tls = Some(read_tls(&at, context)?),
            OAuth2Key::Proxy(name) => read_proxy(name, &at, &mut read.proxy)?,
        }
        Ok(())
    })?;
    check_proxy(&read.proxy).map_err(|error| at.fail(error))?;
    if refresh.both() {
        let text = "at most one of oauth2 refresh_token & refresh_token_file must be configured";
        return Err(at.fail(text));
    }
    let twice = [secret.both(), key.both()];
    read.refresh_token = refresh.secret();
    (read.client_secret, read.key) = (secret.secret(), key.secret());
    Ok((read, twice))
}

/// Additional token request parameters, as name and value.
type Parameters = Vec<(Arc<str>, Arc<str>)>;

fn parameters(at: &Cursor<'_>) -> Result<Parameters, Abort> {
    let mut read = Vec::new();
    at.entries(|name, at| {
        read.push((name.into(), at.text().unwrap_or_default().into()));
        Ok(())
    })?;
    read.sort();
    Ok(read)
}

/// Checks that the settings are consistent, in Alertmanager's order.
///
/// # Errors
/// The first rule that is violated.
pub(super) fn check(oauth2: &OAuth2, twice: [bool; 2]) -> Result<(), &'static str> {
    let is_jwt = *oauth2.grant_type == *JWT_BEARER;
    if oauth2.client_id.is_empty() {
        Err("oauth2 client_id must be configured")
    } else if oauth2.token_url.is_empty() {
        Err("oauth2 token_url must be configured")
    } else if is_jwt && twice[1] {
        Err("at most one of oauth2 client_certificate_key, client_certificate_key_file & \
             client_certificate_key_ref must be configured using \
             grant-type=urn:ietf:params:oauth:grant-type:jwt-bearer")
    } else if is_jwt && !matches!(&*oauth2.signature_algorithm, "" | "RS256" | "RS384" | "RS512") {
        Err("valid signature algorithms are RS256, RS384 and RS512")
    } else if !is_jwt && twice[0] {
        Err("at most one of oauth2 client_secret, client_secret_file & client_secret_ref must be \
             configured using grant-type=client_credentials")
    } else {
        Ok(())
    }
}
