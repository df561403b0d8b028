//! The files of `--web.config.file` and `--cluster.tls-config`.

use super::http::TLS_VERSIONS;
use crate::schema::model::{Section, file, typed};

#[rustfmt::skip]
pub(super) fn sections() -> Vec<Section> {
    vec![
        Section::new("web_config", "The top level of the file of `--web.config.file`, which secures the API and the web UI.", vec![
            typed("tls_server_config", "tls_server_config", "Enables HTTPS."),
            typed("http_server_config", "http_server_config", "HTTP/2 and response headers."),
            typed("basic_auth_users", "map of secret", "User names and the bcrypt hashes of their passwords, with a cost from 4 to 15. If there are any, requests require basic authentication."),
            typed("rate_limit", "rate_limit", "Limit on the request rate."),
        ]),
        Section::new("tls_server_config", "TLS settings of a server. A certificate and its key are required.", vec![
            typed("cert", "string", "Server certificate chain in PEM format."),
            file("cert"),
            typed("key", "secret", "Private key in PEM format."),
            file("key"),
            typed("client_auth_type", "string", "Policy for client certificates (mutual TLS).").or("NoClientCert").one_of(&["NoClientCert", "RequestClientCert", "RequireAnyClientCert", "VerifyClientCertIfGiven", "RequireAndVerifyClientCert"]),
            typed("client_ca", "string", "CA certificates in PEM format that verify clients. Required by the policies that verify."),
            file("client_ca"),
            typed("client_allowed_sans", "list of string", "Subject alternative names, one of which a client certificate must have."),
            typed("min_version", "string", "Minimum TLS version. campana never uses a version below 1.2.").or("TLS12").one_of(TLS_VERSIONS),
            typed("max_version", "string", "Maximum TLS version. A version below 1.2 is rejected.").or("TLS13").one_of(TLS_VERSIONS),
            typed("cipher_suites", "list of string", "Allowed TLS 1.2 cipher suites, by their IANA names. CBC suites and RSA key exchange are dropped with a warning; a list of only those is rejected."),
            typed("curve_preferences", "list of string", "Allowed key exchange groups: `X25519`, `X25519MLKEM768`, `CurveP256`, `CurveP384`, `CurveP521`."),
            typed("prefer_server_cipher_suites", "boolean", "Accepted, but has no effect."),
        ]),
        Section::new("http_server_config", "HTTP settings of the web server.", vec![
            typed("http2", "boolean", "Whether HTTP/2 is offered over TLS. `campana-std` serves only HTTP/1.1.").or(true),
            typed("headers", "map of string", "Headers added to every response. Allowed: `Content-Security-Policy`, `Strict-Transport-Security`, `X-Content-Type-Options`, `X-Frame-Options`, `X-XSS-Protection`."),
        ]),
        Section::new("rate_limit", "A token bucket that all clients share. Requests above the limit get status 429.", vec![
            typed("interval", "duration", "Time in which the bucket gains one request. 0: no limit.").or("0s"),
            typed("burst", "unsigned", "Capacity of the bucket. With an `interval`, 0 rejects every request.").or(0),
        ]),
        Section::new("cluster_tls_config", "The top level of the file of `--cluster.tls-config`, which makes cluster members gossip over TLS.", vec![
            typed("tls_server_config", "tls_server_config", "TLS settings of connections from peers.").required(),
            typed("tls_client_config", "tls_config", "TLS settings of connections to peers.").required(),
        ]),
    ]
}
