//! The last result of logging in to a mail account, shared by all receivers that use the account.
//!
//! Servers lock an account after a few wrong passwords. So a refused login pauses the account, and
//! unless a login has recently worked, one session tests it while the others wait.

use alloc::{
    format,
    string::{String, ToString as _},
};

use super::EmailConfig;
use crate::{
    client::{
        Secret,
        files::Files,
        memory::{Account, Exclusive, Memory},
        oauth2,
    },
    hash::sha256_hex,
    limits::{ACCOUNT_WAIT_MAX, REFUSED_LOGIN_PAUSE_MAX},
    time::Timestamp,
};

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
    /// Returns `None` if the integration does not log in. All files must have been read.
    pub(in crate::notify) fn of(config: &EmailConfig, files: &Files) -> Option<Self> {
        if config.auth_username.is_empty() {
            return None;
        }
        let (host, port) = (config.smarthost.host.to_ascii_lowercase(), &config.smarthost.port);
        let port = super::port_number(port)?.to_string();
        let account = Account::new(&["smtp", &host, &port, &config.auth_username]);
        let client = config.auth_oauth2.as_ref().map(|it| oauth2::Client::new(it, files));
        let credentials = match &client {
            Some(client) => client.fingerprint(),
            None => format!(
                "{}\n{}\n{}\n{}",
                files.find(&config.auth_password_file).unwrap_or(config.auth_password.expose()),
                files.find(&config.auth_secret_file).unwrap_or(config.auth_secret.expose()),
                config.auth_identity,
                config.auth_mechanism
            ),
        };
        // The name is printed by `Debug`, so it has too little of the hash to confirm a guess.
        let entry = account.entry(&sha256_hex(&credentials)[..8]);
        Some(Self { account, token_account: client.map(|it| it.account()), entry })
    }

    /// Returns the end of the pause, if the account is paused.
    pub(super) fn paused_until(&self, memory: &Memory, now: Timestamp) -> Option<Timestamp> {
        self.valid_until(REFUSED, memory, now)
    }

    /// Returns how a session is serialized, unless the login has recently worked.
    pub(in crate::notify) fn exclusive(
        &self,
        memory: &Memory,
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
        memory: &Memory,
        now: Timestamp,
    ) -> Memory {
        let result = Secret::new(if is_accepted { ACCEPTED } else { REFUSED });
        memory.with(&self.entry, result, now + REFUSED_LOGIN_PAUSE_MAX)
    }

    fn valid_until(&self, result: &str, memory: &Memory, now: Timestamp) -> Option<Timestamp> {
        let (known, until) = memory.entry(&self.entry)?;
        // A wall clock that was set back does not lengthen the pause.
        let is_current = now < *until && until.since(now) <= REFUSED_LOGIN_PAUSE_MAX;
        (is_current && known.expose() == result).then_some(*until)
    }
}
