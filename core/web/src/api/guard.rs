//! Access control for the HTTP server: basic authentication and rate limiting.
//!
//! Verifying a bcrypt hash takes tens of milliseconds, so a worker does it ([`PasswordCheck`]), and
//! verified credentials are cached as keyed digests. Every check takes as long as one against the
//! most expensive hash, whether or not the user exists.

use alloc::{collections::VecDeque, format, string::String, sync::Arc};
use core::iter;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_base::time::Instant;
use campana_client::Secret;
use campana_config::Web;
use sha2::{Digest as _, Sha256};

use super::{Head, Response};

/// Maximum verified basic auth passwords that are cached, because bcrypt is slow. The oldest one is
/// evicted, and verified again at its next use.
pub(crate) const WEB_PASSWORDS_CACHED_MAX: usize = 100;

/// Maximum basic auth passwords queued for verification, which is sequential; further requests get
/// status 503. At the usual bcrypt cost, the last one waits five seconds.
pub(crate) const WEB_PASSWORDS_QUEUED_MAX: usize = 64;

/// The salt and digest of a bcrypt hash whose password is unknown. Used for nonexistent users.
const DUMMY_HASH: &str = "$Dz0kVYQvK1rq3oT8b5nJYuQ7wXh2mCfE9aLsGiR4tUyPpOlKjHgSe";

/// The authentication and rate limit state of the HTTP server.
#[derive(Debug)]
pub struct Guard {
    web: Arc<Web>,
    /// The secret key that makes the cached digests useless outside this process.
    key: [u8; 32],
    verified: VecDeque<[u8; 32]>,
    /// The number of password checks in progress.
    open: usize,
    tokens: Option<TokenBucket>,
}

#[derive(Debug)]
struct TokenBucket {
    /// The fill level in nanoseconds; one token equals the rate limit's interval.
    level: u128,
    at: Instant,
}

/// The result of checking a request.
#[derive(Debug)]
pub enum Checked {
    /// The request may proceed.
    Pass,
    /// The request is rejected with this response.
    Refuse(Response),
    /// A password must be verified first; see [`Guard::settle`].
    Verify(PasswordCheck),
}

/// The credentials of a request under access rules, where a password is optional.
#[derive(Debug)]
pub enum Login {
    /// The request has no password, or there are no users.
    Anonymous,
    /// The password of this user is known to be right.
    User(String),
    /// A password must be verified first; see [`Guard::settle`].
    Verify(PasswordCheck),
}

/// A password to check against a hash.
#[derive(Clone, Debug)]
pub struct PasswordCheck {
    hash: Secret,
    /// The highest bcrypt cost among all users.
    cost_max: u8,
    /// The password that the client sent.
    pub password: Secret,
    user: String,
    /// Whether the user exists. If not, every password is rejected.
    is_user: bool,
    digest: [u8; 32],
}

impl PasswordCheck {
    /// Returns the user name that the client sent.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Returns the bcrypt hashes to verify the password against. Only the first determines the
    /// result; the others make all checks take the same time.
    pub fn hashes(&self) -> impl Iterator<Item = Secret> {
        // Each cost step doubles the time, so these add up to the difference from the maximum.
        let rest = (cost(&self.hash)..self.cost_max).map(dummy_hash);
        iter::once(self.hash.clone()).chain(rest)
    }
}

impl Guard {
    /// Creates a guard. `key` must be 32 random bytes.
    pub fn new(web: Arc<Web>, key: [u8; 32]) -> Self {
        Self { web, key, verified: VecDeque::new(), open: 0, tokens: None }
    }

    /// Applies new settings. As in Alertmanager, the rate limit keeps its value from startup.
    pub fn replace(&mut self, web: Arc<Web>) {
        if *self.web != *web {
            let rate = self.web.rate;
            self.web = Arc::new(Web { rate, ..(*web).clone() });
            self.verified.clear();
        }
    }

    /// Applies the rate limit and authentication to a request head.
    pub fn check(&mut self, now: Instant, head: &Head<'_>) -> Checked {
        match self.login(now, Some(head)) {
            Ok(Login::Anonymous) if !self.web.users.is_empty() => {
                Checked::Refuse(self.unauthorized())
            }
            Ok(Login::Anonymous | Login::User(_)) => Checked::Pass,
            Ok(Login::Verify(proof)) => Checked::Verify(proof),
            Err(response) => Checked::Refuse(response),
        }
    }

    /// Applies the rate limit to a request, and reads the credentials of `head`, if it is given.
    ///
    /// # Errors
    /// Returns the response to send if the rate limit or the limit on password checks is reached.
    pub fn login(&mut self, now: Instant, head: Option<&Head<'_>>) -> Result<Login, Response> {
        if !self.take_token(now) {
            return Err(self.dress(Response::text(429, "Too Many Requests\n")));
        }
        let head = head.filter(|_| !self.web.users.is_empty());
        let Some((user, password)) = head.and_then(credentials) else {
            return Ok(Login::Anonymous);
        };
        let known = self.web.users.get(&user);
        let cost_max = self.web.users.values().map(cost).max().unwrap_or_default();
        let hash = known.cloned().unwrap_or_else(|| dummy_hash(cost_max));
        let digest = self.digest(&[&user, hash.expose(), &password]);
        if known.is_some() && self.verified.contains(&digest) {
            return Ok(Login::User(user));
        }
        let is_user = known.is_some();
        let password = Secret::new(password);
        if self.open >= WEB_PASSWORDS_QUEUED_MAX {
            let text = "Too many concurrent password checks, try again later.\n";
            return Err(self.dress(Response::text(503, text)));
        }
        self.open += 1;
        Ok(Login::Verify(PasswordCheck { hash, cost_max, password, user, is_user, digest }))
    }

    /// Records whether the password matched the first hash of `proof`. Must be called for every
    /// [`PasswordCheck`].
    ///
    /// # Errors
    /// Returns the response to send if the request is rejected.
    pub fn settle(&mut self, proof: &PasswordCheck, is_right: bool) -> Result<(), Response> {
        self.open = self.open.saturating_sub(1);
        if !is_right || !proof.is_user {
            return Err(self.unauthorized());
        }
        if self.verified.len() >= WEB_PASSWORDS_CACHED_MAX {
            self.verified.pop_front();
        }
        self.verified.push_back(proof.digest);
        Ok(())
    }

    /// Sets the configured headers on a response, replacing those with the same names.
    #[must_use]
    pub fn dress(&self, mut response: Response) -> Response {
        for (name, value) in &self.web.headers {
            response.headers.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
            response.headers.push((name, String::from(&**value).into()));
        }
        response
    }

    /// Like [`dress`](Self::dress), and makes a 401 response ask for a password if there are users.
    #[must_use]
    pub fn challenge(&self, response: Response) -> Response {
        if response.status == 401 && !self.web.users.is_empty() {
            return self.dress(response.header("WWW-Authenticate", "Basic"));
        }
        self.dress(response)
    }

    fn take_token(&mut self, now: Instant) -> bool {
        let Some(rate) = self.web.rate else { return true };
        let interval = rate.interval.as_nanos();
        let full = u128::from(rate.burst);
        let full = full.saturating_mul(interval);
        let tokens = self.tokens.get_or_insert(TokenBucket { level: full, at: now });
        let gained = now.since(tokens.at).as_nanos();
        tokens.level = tokens.level.saturating_add(gained).min(full);
        tokens.at = now;
        if tokens.level < interval {
            return false;
        }
        tokens.level -= interval;
        true
    }

    fn unauthorized(&self) -> Response {
        let response = Response::text(401, "Unauthorized\n");
        self.dress(response.header("WWW-Authenticate", "Basic"))
    }

    /// Hashes `parts`. Each has a length prefix, so that different lists never yield the same
    /// bytes.
    fn digest(&self, parts: &[&str]) -> [u8; 32] {
        let mut hasher = Sha256::new();
        hasher.update(self.key);
        for part in parts {
            hasher.update((part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        }
        hasher.finalize().into()
    }
}

/// Returns the cost of a well-formed bcrypt hash.
fn cost(hash: &Secret) -> u8 {
    hash.expose().get(4..6).and_then(|digits| digits.parse().ok()).unwrap_or_default()
}

/// Returns a hash with the given cost that matches no known password.
fn dummy_hash(cost: u8) -> Secret {
    Secret::new(format!("$2b${cost:02}{DUMMY_HASH}"))
}

/// Parses the user name and password from `Authorization: Basic`.
fn credentials(head: &Head<'_>) -> Option<(String, String)> {
    let is_it = |(name, _): &&(&str, &str)| name.eq_ignore_ascii_case("authorization");
    let (_, value) = head.headers.iter().find(is_it)?;
    let (scheme, encoded) = value.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let decoded = STANDARD.decode(encoded.trim()).ok()?;
    let text = String::from_utf8(decoded).ok()?;
    let (user, password) = text.split_once(':')?;
    Some((user.into(), password.into()))
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;
    use core::time::Duration;

    use campana_config::{Origin, Rate, web};

    use super::*;

    fn guard(text: &str) -> Guard {
        let origin = Origin { file: "web.yml", directory: "" };
        Guard::new(Arc::new(web(text.as_bytes(), &origin).expect("valid")), [7; 32])
    }

    const USERS: &str = "basic_auth_users:\n  \
        ann: $2y$05$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2\n  \
        bob: $2y$08$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2\n\
        http_server_config: {headers: {X-Frame-Options: deny}}\n";

    fn check(guard: &mut Guard, authorization: Option<&str>) -> Checked {
        let headers: &[(&str, &str)] = match authorization {
            Some(value) => &[("authorization", value)],
            None => &[],
        };
        let head = Head { method: "GET", target: "/metrics", headers };
        guard.check(Instant::from_nanos(0), &head)
    }

    fn status(checked: Checked) -> u16 {
        match checked {
            Checked::Refuse(response) => response.status,
            _ => 0,
        }
    }

    #[test]
    fn a_verified_password_is_cached() {
        let mut guard = guard(USERS);
        let value = format!("Basic {}", STANDARD.encode("ann:pass:word"));
        let Checked::Verify(proof) = check(&mut guard, Some(&value)) else {
            panic!("expected a password check")
        };
        assert_eq!(proof.password.expose(), "pass:word");
        assert!(guard.settle(&proof, false).is_err());
        assert!(matches!(check(&mut guard, Some(&value)), Checked::Verify(_)));
        assert!(guard.settle(&proof, true).is_ok());
        assert!(matches!(check(&mut guard, Some(&value)), Checked::Pass));
        let other = format!("basic {}", STANDARD.encode("ann:other"));
        assert!(matches!(check(&mut guard, Some(&other)), Checked::Verify(_)));
    }

    #[test]
    fn an_unknown_user_costs_the_same_and_is_rejected() {
        let mut guard = guard(USERS);
        let value = format!("Basic {}", STANDARD.encode("eve:x"));
        let Checked::Verify(proof) = check(&mut guard, Some(&value)) else {
            panic!("expected a password check")
        };
        let costs =
            |proof: &PasswordCheck| proof.hashes().map(|hash| cost(&hash)).collect::<Vec<_>>();
        assert_eq!(costs(&proof), [8]);
        assert!(proof.hashes().all(|hash| hash.expose().len() == 60));
        let value = format!("Basic {}", STANDARD.encode("ann:x"));
        let Checked::Verify(cheap) = check(&mut guard, Some(&value)) else {
            panic!("expected a password check")
        };
        assert_eq!(costs(&cheap), [5, 5, 6, 7], "the total equals cost 8");
        let refused = guard.settle(&proof, true).expect_err("there is no eve");
        assert_eq!(refused.status, 401);
        assert!(refused.headers.iter().any(|(name, _)| *name == "WWW-Authenticate"));
        assert!(refused.headers.iter().any(|(name, _)| *name == "X-Frame-Options"));
    }

    #[test]
    fn concurrent_password_checks_are_bounded() {
        let mut guard = guard(USERS);
        let value = format!("Basic {}", STANDARD.encode("eve:x"));
        let proofs: Vec<_> = (0..WEB_PASSWORDS_QUEUED_MAX)
            .map(|_| match check(&mut guard, Some(&value)) {
                Checked::Verify(proof) => proof,
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(status(check(&mut guard, Some(&value))), 503);
        assert!(guard.settle(&proofs[0], false).is_err());
        assert!(matches!(check(&mut guard, Some(&value)), Checked::Verify(_)));
    }

    #[test]
    fn configured_headers_replace_others() {
        let guard = guard(USERS);
        let response = Response::empty(200).header("x-frame-options", "sameorigin");
        let updated = guard.dress(response);
        assert_eq!(updated.headers, [("X-Frame-Options", "deny".into())]);
    }

    #[test]
    fn missing_or_malformed_credentials_are_rejected() {
        let mut guard = guard(USERS);
        for value in [None, Some("Basic"), Some("Basic !"), Some("Bearer YTpi"), Some("Basic YQ==")]
        {
            assert_eq!(status(check(&mut guard, value)), 401, "{value:?}");
        }
        assert!(guard.dress(Response::empty(200)).headers.len() == 1);
    }

    #[test]
    fn the_token_bucket_refills_over_time() {
        let mut guard = guard("");
        let rate = Rate { interval: Duration::from_secs(1), burst: 2 };
        guard.web = Arc::new(Web { rate: Some(rate), ..Web::default() });
        let mut at = |ms: u64| {
            let head = Head { method: "GET", target: "/", headers: &[] };
            status(guard.check(Instant::from_nanos(ms * 1_000_000), &head))
        };
        assert_eq!([at(0), at(0), at(0), at(999), at(1000), at(1001)], [0, 0, 429, 429, 0, 429]);
        assert_eq!([at(60_000), at(60_000), at(60_000)], [0, 0, 429]);
    }
}
