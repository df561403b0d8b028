//! The file of `--web.config.file`: TLS, users, headers and rate limit of the web server.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_client::{
    Secret,
    schema::{Context, Field as _, PromDuration, keys},
};
use campana_labels::Mode;
use campana_yaml::{Abort, Cursor, Log, Problem};

use crate::{
    ConfigError, Origin, ServerTls, invisible,
    tls::{self, ServerTlsKey},
};

/// Maximum users in the web configuration, which is a hand-written file.
pub(crate) const WEB_USERS_MAX: usize = 1000;

/// Maximum `rate_limit.burst` in the web configuration. A larger value is an error.
pub(crate) const WEB_RATE_BURST_MAX: u64 = 1_000_000;

/// The access control and protocol settings of the web server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Web {
    /// The TLS settings; `None` means plain HTTP.
    pub tls: Option<ServerTls>,
    /// Whether HTTP/2 is offered over TLS.
    pub http2: bool,
    /// Headers added to every response.
    pub headers: Vec<(&'static str, Arc<str>)>,
    /// The bcrypt hash of each user's password; if empty, no authentication is required.
    pub users: BTreeMap<String, Secret>,
    /// The request rate limit.
    pub rate: Option<Rate>,
}

impl Default for Web {
    fn default() -> Self {
        Self { tls: None, http2: true, headers: Vec::new(), users: BTreeMap::new(), rate: None }
    }
}

/// A token bucket that holds `burst` requests and gains one each `interval`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// The average time between requests at the sustained rate.
    pub interval: Duration,
    /// The maximum number of requests in a burst.
    pub burst: u64,
}

/// The headers that may be set, and the values they may have, if those are restricted.
const HEADERS: [(&str, &[&str]); 5] = [
    ("Content-Security-Policy", &[]),
    ("Strict-Transport-Security", &[]),
    ("X-Content-Type-Options", &["nosniff"]),
    ("X-Frame-Options", &["deny", "sameorigin"]),
    ("X-XSS-Protection", &[]),
];

/// Parses the file of `--web.config.file`.
///
/// # Errors
/// The file is invalid; see [`load`](crate::load()).
pub fn web(text: &[u8], origin: &Origin<'_>) -> Result<Web, ConfigError> {
    invisible::read(text, |text| read(text, origin))
        .map_err(|problems| ConfigError { file: origin.file.to_owned(), problems })
}

keys! {
    /// The top level of the file of `--web.config.file`, which secures the API and the web UI.
    pub(super) WebKey as "web_config" {
        /// Enables HTTPS.
        TlsServerConfig = "tls_server_config": ServerTlsKey,
        /// HTTP/2 and response headers.
        HttpServerConfig = "http_server_config": HttpKey,
        /// User names and the bcrypt hashes of their passwords, with a cost from 4 to 15. If there
        /// are any, requests require basic authentication.
        BasicAuthUsers = "basic_auth_users": {"secret"},
        /// Limit on the request rate.
        RateLimit = "rate_limit": RateKey,
    }
}

fn read(text: &str, origin: &Origin<'_>) -> Result<Web, Vec<Problem>> {
    let one = |problem| Vec::from([problem]);
    let root = campana_yaml::load(text).map_err(one)?;
    let context = Context::new(Mode::Utf8, origin.directory);
    let log = Log::default();
    let mut web = Web::default();
    if let Some(root) = &root {
        let read = Cursor::root(root, &log).section(|key: WebKey, at| {
            if at.node.is_null() {
                return Ok(());
            }
            match key {
                WebKey::TlsServerConfig => {
                    tls::read_optional_server(&at, &context).map(|tls| web.tls = tls)
                }
                WebKey::HttpServerConfig => read_http(&at, &context, &mut web),
                WebKey::BasicAuthUsers => read_users(&at, &mut web.users),
                WebKey::RateLimit => read_rate(&at, &context).map(|rate| web.rate = rate),
            }
        });
        read.map_err(|Abort(problem)| one(*problem))?;
    }
    let problems = log.into_inner();
    if problems.is_empty() { Ok(web) } else { Err(problems) }
}

keys! {
    /// HTTP settings of the web server.
    HttpKey as "http_server_config" {
        /// Whether HTTP/2 is offered over TLS. `campana-std` serves only HTTP/1.1.
        Http2 = "http2": "boolean" => or(true),
        /// Headers added to every response. Allowed: `Content-Security-Policy`,
        /// `Strict-Transport-Security`, `X-Content-Type-Options`, `X-Frame-Options`,
        /// `X-XSS-Protection`.
        Headers = "headers": {"string"},
    }
}

fn read_http(at: &Cursor<'_>, context: &Context<'_>, web: &mut Web) -> Result<(), Abort> {
    at.section(|key: HttpKey, at| match key {
        HttpKey::Http2 => web.http2.read(&at, context),
        HttpKey::Headers => at.entries(|name, value| {
            let Some((name, values)) = HEADERS.iter().find(|(known, _)| *known == name) else {
                let known: Vec<&str> = HEADERS.iter().map(|(name, _)| *name).collect();
                let known = known.join(", ");
                return Err(value.fail(format!(
                    "HTTP header {name:?} can not be configured; allowed headers: {known}"
                )));
            };
            let text = value.text().unwrap_or_default();
            let is_allowed = values.is_empty()
                || text.is_empty()
                || values.iter().any(|allowed| allowed.eq_ignore_ascii_case(text));
            if !is_allowed || text.bytes().any(|b| b < b' ' || b == 0x7f) {
                let hint = if values.is_empty() { "one line".into() } else { values.join(", ") };
                let text = format!("invalid value for {name}: {text:?}; write {hint}");
                return Err(value.fail(text));
            }
            if !text.is_empty() {
                web.headers.push((name, Arc::from(text)));
            }
            Ok(())
        }),
    })
}

fn read_users(at: &Cursor<'_>, users: &mut BTreeMap<String, Secret>) -> Result<(), Abort> {
    at.entries(|name, value| {
        let hash = value.text().unwrap_or_default();
        if !is_bcrypt(hash) {
            let hint = "generate one with `htpasswd -nBC 10 USER` or another bcrypt tool";
            return Err(value.fail(format!("not a bcrypt hash; {hint}")));
        }
        if users.len() >= WEB_USERS_MAX {
            return Err(value.fail(format!("too many users; the maximum is {WEB_USERS_MAX}")));
        }
        users.insert(name.to_string(), Secret::new(hash));
        Ok(())
    })
}

/// Returns whether a string has the form of a bcrypt hash: `$2y$10$`, then 22 characters of salt
/// and 31 of hash, each with a canonical last character. Costs above 15 take more than two seconds
/// per check and are rejected.
fn is_bcrypt(text: &str) -> bool {
    let bytes = text.as_bytes();
    let [b'$', b'2', kind, b'$', tens @ b'0'..=b'9', ones @ b'0'..=b'9', b'$', rest @ ..] = bytes
    else {
        return false;
    };
    let cost = (tens - b'0') * 10 + (ones - b'0');
    let is_digit = |b: &u8| b.is_ascii_alphanumeric() || b"./".contains(b);
    // The last characters of salt and hash have padding bits, so only these values are valid.
    let ends = |at: usize, digits: &[u8]| rest.get(at).is_some_and(|last| digits.contains(last));
    matches!(kind, b'a' | b'b' | b'x' | b'y')
        && (4..=15).contains(&cost)
        && rest.len() == 53
        && rest.iter().all(is_digit)
        && ends(21, b".Oeu")
        && ends(52, b".CGKOSWaeimquy26")
}

keys! {
    /// A token bucket that all clients share. Requests above the limit get status 429.
    RateKey as "rate_limit" {
        /// Time in which the bucket gains one request. 0: no limit.
        Interval = "interval": "duration" => or("0s"),
        /// Capacity of the bucket. With an `interval`, 0 rejects every request.
        Burst = "burst": "unsigned" => or(0),
    }
}

fn read_rate(at: &Cursor<'_>, context: &Context<'_>) -> Result<Option<Rate>, Abort> {
    let mut interval = PromDuration::default();
    let mut burst = 0_u64;
    at.section(|key: RateKey, at| match key {
        RateKey::Interval => interval.read(&at, context),
        RateKey::Burst => burst.read(&at, context),
    })?;
    if interval.0.is_zero() {
        return Ok(None);
    }
    if burst > WEB_RATE_BURST_MAX {
        return Err(at.fail(format!("burst is too large; the maximum is {WEB_RATE_BURST_MAX}")));
    }
    Ok(Some(Rate { interval: interval.0, burst }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HASH: &str = "$2y$10$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2";

    fn parse(text: &str) -> Result<Web, String> {
        let origin = Origin { file: "web.yml", directory: "conf" };
        web(text.as_bytes(), &origin).map_err(|error| error.to_string())
    }

    #[test]
    fn all_parts_are_read() {
        let text = format!(
            "tls_server_config: {{cert_file: a.pem, key_file: a.key}}\n\
             http_server_config:\n  http2: false\n  headers:\n    X-Frame-Options: DENY\n    \
             Content-Security-Policy: \"default-src 'self'\"\n\
             basic_auth_users:\n  ann: {HASH}\n  bob: {HASH}\n\
             rate_limit: {{interval: 1s, burst: 20}}\n"
        );
        let web = parse(&text).expect("it is fine");
        assert!(web.tls.is_some() && !web.http2);
        assert_eq!(web.headers.len(), 2);
        assert_eq!(web.users.keys().collect::<Vec<_>>(), ["ann", "bob"]);
        assert_eq!(web.rate, Some(Rate { interval: Duration::from_secs(1), burst: 20 }));
        assert!(!format!("{web:?}").contains("abcdef"), "hashes are not shown");
        for plain in [
            "",
            "tls_server_config:",
            "tls_server_config: {}",
            "tls_server_config: {min_version: TLS12}",
        ] {
            assert_eq!(parse(plain).expect(plain), Web::default());
        }
    }

    #[test]
    fn invalid_settings_are_reported() {
        for (text, part) in [
            ("a: b", "field a not found"),
            ("basic_auth_users: {a: secret}", "not a bcrypt hash"),
            (
                "basic_auth_users: {a: $2y$31$abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0}",
                "not a bcrypt hash",
            ),
            (
                "basic_auth_users: {a: $2y$10$abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2}",
                "not a bcrypt hash",
            ),
            ("http_server_config: {headers: {Server: x}}", "can not be configured"),
            ("http_server_config: {headers: {X-Frame-Options: allow}}", "deny, sameorigin"),
            ("tls_server_config: {cert_file: a}", "missing one of key or key_file"),
            ("tls_server_config: {client_auth_type: RequestClientCert}", "missing one of cert"),
            ("tls_server_config: {certfile: a}", "field certfile not found"),
            ("rate_limit: {interval: soon}", "not a valid duration"),
        ] {
            let error = parse(text).expect_err(text);
            assert!(error.contains(part) && !error.contains("secret"), "{text}: {error}");
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "\\PC{0,60}", hash in "\\$2[aby]\\$[0-9]{2}\\$[./A-Za-z0-9]{20,21}[.Oeu][./A-Za-z0-9]{30}[.Caz]") {
            let _ = parse(&text);
            let known = parse(&format!("basic_auth_users: {{u: '{hash}'}}"));
            prop_assert_eq!(known.is_ok(), is_bcrypt(&hash));
        }
    }
}
