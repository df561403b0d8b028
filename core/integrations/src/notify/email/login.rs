//! The last result of logging in to a mail account, shared by all receivers that use the account.
//!
//! Servers lock an account after a few wrong passwords. So a refused login pauses the account, and
//! unless a login has recently worked, one session tests it while the others wait.

use alloc::string::String;
use core::time::Duration;

use crate::{
    client::{
        Secret,
        oauth2::ACCOUNT_WAIT_MAX,
        secret_cache::{Account, Exclusive, SecretCache},
    },
    hash::sha256_hex,
    time::Timestamp,
};

/// The pause after a mail server refused a login. Servers lock accounts after some wrong passwords,
/// and a longer pause would delay mail once the account works again.
pub const REFUSED_LOGIN_PAUSE_MAX: Duration = Duration::from_secs(60);

const ACCEPTED: &str = "accepted";
const REFUSED: &str = "refused";

/// An account with one set of credentials. Other credentials have a result of their own, so a
/// corrected password is tried at once and one receiver's typo does not pause the others.
pub(in crate::notify) struct LoginState {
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

    /// Returns the end of the pause, if the account is paused.
    pub(super) fn paused_until(&self, memory: &SecretCache, now: Timestamp) -> Option<Timestamp> {
        self.valid_until(REFUSED, memory, now)
    }

    /// Returns how a session is serialized, unless the login has recently worked.
    pub(in crate::notify) fn exclusive(
        &self,
        memory: &SecretCache,
        now: Timestamp,
    ) -> Option<Exclusive> {
        let is_untested = self.valid_until(ACCEPTED, memory, now).is_none();
        is_untested.then(|| Exclusive {
            account: self.account.clone(),
            token_account: self.token_account.clone(),
            wait_max: ACCOUNT_WAIT_MAX,
        })
    }

    /// Returns the memory with the result of a login.
    pub(in crate::notify) fn record(
        &self,
        is_accepted: bool,
        memory: &SecretCache,
        now: Timestamp,
    ) -> SecretCache {
        let result = Secret::new(if is_accepted { ACCEPTED } else { REFUSED });
        memory.with(&self.entry, result, now + REFUSED_LOGIN_PAUSE_MAX)
    }

    fn valid_until(&self, result: &str, memory: &SecretCache, now: Timestamp) -> Option<Timestamp> {
        let (known, until) = memory.entry(&self.entry)?;
        // A wall clock that was set back does not lengthen the pause.
        let is_current = now < *until && until.since(now) <= REFUSED_LOGIN_PAUSE_MAX;
        (is_current && known.expose() == result).then_some(*until)
    }
}
