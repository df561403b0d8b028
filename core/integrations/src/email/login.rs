//! The last result of logging in to a mail account, shared by all receivers that use the account.
//!
//! Servers lock an account after a few wrong passwords. So a refused login pauses the account, and
//! unless a login has recently worked, one session tests it while the others wait.

use alloc::string::String;
use core::time::Duration;

use campana_base::{hash::sha256_hex, time::Timestamp};
use campana_client::{
    Secret,
    oauth2::ACCOUNT_WAIT_MAX,
    secret_cache::{Account, Exclusive, SecretCache},
};

/// The pause after a mail server refused a login. Servers lock accounts after some wrong passwords,
/// and a longer pause would delay mail once the account works again.
pub const REFUSED_LOGIN_PAUSE_MAX: Duration = Duration::from_secs(60);

/// The stored result of a login that worked. That of a refused one is its error message.
const ACCEPTED: &str = "accepted";

/// The pause of an account after a refused login.
pub(super) struct Pause<'a> {
    pub(super) until: Timestamp,
    /// The error of that login, with the server's reply and without credentials.
    pub(super) refusal: &'a str,
}

/// An account with one set of credentials. Other credentials have a result of their own, so a
/// corrected password is tried at once and one receiver's typo does not pause the others.
pub(crate) struct LoginState {
    account: Account,
    token_account: Option<Account>,
    entry: String,
}

impl LoginState {
    /// `credentials` is a string that changes with any of them. `token_account` is the account
    /// at the token server, for an OAuth 2.0 login.
    pub(super) fn new(account: Account, token_account: Option<Account>, credentials: &str) -> Self {
        // The name is printed by `Debug`, so it has too little of the hash to confirm a guess.
        let entry = account.entry(&sha256_hex(credentials)[..8]);
        Self { account, token_account, entry }
    }

    /// Returns the pause, if the account is paused.
    pub(super) fn pause<'a>(&self, memory: &'a SecretCache, now: Timestamp) -> Option<Pause<'a>> {
        let (result, until) = self.recent_result(memory, now)?;
        (result != ACCEPTED).then_some(Pause { until, refusal: result })
    }

    /// Returns how a session is serialized, unless the login has recently worked.
    pub(crate) fn exclusive(&self, memory: &SecretCache, now: Timestamp) -> Option<Exclusive> {
        let is_untested = !matches!(self.recent_result(memory, now), Some((ACCEPTED, _)));
        is_untested.then(|| Exclusive {
            account: self.account.clone(),
            token_account: self.token_account.clone(),
            wait_max: ACCOUNT_WAIT_MAX,
        })
    }

    /// Returns the memory with the result of a login: the error message if it was refused.
    pub(crate) fn record(
        &self,
        refusal: Option<&str>,
        memory: &SecretCache,
        now: Timestamp,
    ) -> SecretCache {
        let result = Secret::new(refusal.unwrap_or(ACCEPTED));
        memory.with(&self.entry, result, now + REFUSED_LOGIN_PAUSE_MAX)
    }

    /// Returns the stored result and its expiry, unless it has expired.
    fn recent_result<'a>(
        &self,
        memory: &'a SecretCache,
        now: Timestamp,
    ) -> Option<(&'a str, Timestamp)> {
        let (result, until) = memory.entry(&self.entry)?;
        // A wall clock that was set back does not lengthen the pause.
        let is_current = now < *until && until.since(now) <= REFUSED_LOGIN_PAUSE_MAX;
        is_current.then(|| (result.expose(), *until))
    }
}
