//! `http_config` and the sections inside of it.

use campana_core::client::HttpConfig;

use crate::schema::model::{Key, Section, file, typed};

/// The names of TLS versions.
pub(super) const TLS_VERSIONS: &[&str] = &["TLS10", "TLS11", "TLS12", "TLS13"];

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    let defaults = HttpConfig::default();
    vec![
        Section::new("http_config", "Settings of an HTTP client. At most one of `basic_auth`, `authorization`, `oauth2` and `bearer_token` may be set.", [
            vec![
                typed("basic_auth", "basic_auth", "HTTP basic authentication."),
                typed("authorization", "authorization", "Credentials in the `Authorization` header, such as a bearer token."),
                typed("oauth2", "oauth2", "OAuth 2.0 authentication."),
                typed("bearer_token", "secret", "Deprecated; use `authorization`. Bearer token."),
                file("bearer_token"),
                typed("tls_config", "tls_config", "TLS settings."),
                typed("follow_redirects", "boolean", "Whether HTTP redirects are followed.").or(defaults.follow_redirects),
                typed("enable_http2", "boolean", "Whether the client may use HTTP/2. `campana-std` always uses HTTP/1.1.").or(defaults.enable_http2),
                typed("http_headers", "map of http_header", "Further request headers, by name. Headers that the client sets itself, such as `Authorization` and `Content-Type`, are rejected."),
            ],
            proxy(),
        ].concat()),
        Section::new("basic_auth", "Credentials for HTTP basic authentication.", vec![
            typed("username", "string", "User name."),
            file("username"),
            secret_ref("username"),
            typed("password", "secret", "Password."),
            file("password"),
            secret_ref("password"),
        ]),
        Section::new("authorization", "The `Authorization` header of each request.", vec![
            typed("type", "string", "Authentication scheme. For `Basic`, use `basic_auth`.").or("Bearer"),
            typed("credentials", "secret", "The token or key that follows the scheme."),
            file("credentials"),
            secret_ref("credentials"),
        ]),
        Section::new("oauth2", "Fetches OAuth 2.0 access tokens and renews them before they expire.", [
            vec![
                typed("client_id", "string", "Client ID.").required(),
                typed("client_secret", "secret", "Client secret."),
                file("client_secret"),
                secret_ref("client_secret"),
                typed("token_url", "string", "URL of the token endpoint.").required(),
                typed("scopes", "list of string", "Scopes to request."),
                typed("endpoint_params", "map of string", "Further form parameters of the token request."),
                typed("grant_type", "string", "`client_credentials`, or `urn:ietf:params:oauth:grant-type:jwt-bearer` for the JWT bearer grant.").or("client_credentials"),
                typed("refresh_token", "secret", "Refresh token. With it, the refresh token grant is used.").campana_only(),
                file("refresh_token").campana_only(),
                typed("client_certificate_key", "secret", "RSA private key in PEM format that signs the JWT."),
                file("client_certificate_key"),
                secret_ref("client_certificate_key"),
                typed("client_certificate_key_id", "string", "Key ID (`kid`) in the JWT header."),
                typed("signature_algorithm", "string", "Algorithm that signs the JWT: `RS256`, `RS384` or `RS512`.").or("RS256"),
                typed("iss", "string", "Issuer claim of the JWT.").or_derived("`client_id`"),
                typed("audience", "string", "Audience claim of the JWT.").or_derived("`token_url`"),
                typed("claims", "map of any", "Further claims of the JWT."),
                typed("tls_config", "tls_config", "TLS settings of the token request."),
            ],
            proxy(),
        ].concat()),
        Section::new("tls_config", "TLS settings of a client. A client certificate and its key must be set together.", vec![
            typed("ca", "string", "CA certificates in PEM format that verify the server.").or_derived("the system's CAs"),
            file("ca"),
            secret_ref("ca"),
            typed("cert", "string", "Client certificate in PEM format, for mutual TLS."),
            file("cert"),
            secret_ref("cert"),
            typed("key", "secret", "Private key of the client certificate, in PEM format."),
            file("key"),
            secret_ref("key"),
            typed("server_name", "string", "Name sent in SNI and expected in the server's certificate.").or_derived("the host connected to"),
            typed("insecure_skip_verify", "boolean", "Whether to accept any server certificate without verification.").or(false),
            typed("min_version", "string", "Minimum TLS version. campana never uses a version below 1.2.").or("TLS12").one_of(TLS_VERSIONS),
            typed("max_version", "string", "Maximum TLS version. Below 1.2, every connection fails.").or("TLS13").one_of(TLS_VERSIONS),
        ]),
        Section::new("http_header", "The values of one request header.", vec![
            typed("values", "list of string", "Literal values."),
            typed("secrets", "list of secret", "Values that are hidden when the configuration is shown."),
            typed("files", "list of path", "Files that each contain one value."),
        ]),
    ]
}

#[rustfmt::skip]
fn proxy() -> Vec<Key> {
    vec![
        typed("proxy_url", "string", "URL of an `http`, `https` or `socks5` proxy."),
        typed("no_proxy", "string", "Hosts, domains, IP addresses and CIDR ranges that bypass the proxy, separated by commas. Requires `proxy_url`."),
        typed("proxy_from_environment", "boolean", "Whether to use `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`. Excludes `proxy_url` and `no_proxy`.").or(false),
        typed("proxy_connect_header", "map of list of secret", "Headers sent to the proxy in CONNECT requests."),
    ]
}

/// Describes `NAME_ref`, which refers to a secret manager that neither server has.
fn secret_ref(name: &str) -> Key {
    let help = format!("Not supported: a value is rejected. Use `{name}` or `{name}_file`.");
    typed(&format!("{name}_ref"), "string", &help)
}
