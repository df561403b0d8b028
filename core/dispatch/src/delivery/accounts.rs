//! State that integrations share because they use the same account: tokens and login results.
//!
//! An attempt works on a copy, and its changes are merged after every step. A request that changes
//! an account's state is serialized: the other attempts wait, and then continue with its result.

mod serialize;
#[cfg(test)]
mod tests;
mod token_file;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

pub use self::token_file::TokenFileError;

use campana_base::{id::DeliveryId, time::Timestamp};
use campana_client::{
    oauth2::is_refresh_token,
    secret_cache::{Account, Entry, SecretCache},
};
use campana_integrations::Attempt;

/// Cached tokens and login results of all accounts. Beyond it the cache is emptied, and only the
/// newest refresh tokens are kept, up to half this number.
const ACCOUNT_ENTRIES_MAX: usize = 8192;

/// The shared state of all accounts, and the deliveries that wait to use it.
#[derive(Debug, Default)]
pub struct Accounts {
    memory: SecretCache,
    /// Whether a refresh token has changed since they were last encoded.
    has_unsaved_tokens: bool,
    /// The delivery whose serialized request is in flight, for each account.
    holders: BTreeMap<Account, DeliveryId>,
    /// The deliveries that wait for a holder.
    waiting: BTreeMap<Account, BTreeSet<DeliveryId>>,
    /// Waiting deliveries that must be checked again.
    woken: Vec<DeliveryId>,
}

impl Accounts {
    /// Adds the refresh tokens of an earlier process.
    ///
    /// # Errors
    /// The file is damaged or has an unknown format. No token is added then.
    pub fn restore(&mut self, bytes: &[u8]) -> Result<(), TokenFileError> {
        let tokens = token_file::decode(bytes)?;
        for (name, entry) in tokens.filter(|(name, _)| is_refresh_token(name)) {
            self.memory.insert(name, entry);
        }
        Ok(())
    }

    /// Encodes the refresh tokens if they have changed since the last call.
    pub fn take_unsaved(&mut self) -> Option<Vec<u8>> {
        core::mem::take(&mut self.has_unsaved_tokens).then(|| {
            token_file::encode(self.memory.shared().filter(|(name, _)| is_refresh_token(name)))
        })
    }

    /// Records that the result of [`take_unsaved`](Self::take_unsaved) was not written.
    pub const fn mark_unsaved(&mut self) {
        self.has_unsaved_tokens = true;
    }

    /// Merges the changes of an attempt's last step.
    pub(super) fn merge(&mut self, attempt: &mut Attempt) {
        let Some(before) = attempt.take_baseline() else { return };
        let after = attempt.memory();
        // A refused token is removed only if no other attempt has replaced it meanwhile.
        self.memory
            .retain(|name, entry| after.entry(name).is_some() || before.entry(name) != Some(entry));
        for (name, entry) in after.shared().filter(|(name, it)| before.entry(name) != Some(it)) {
            self.has_unsaved_tokens |= is_refresh_token(name);
            self.memory.insert(name.clone(), entry.clone());
        }
        self.sweep(attempt.now());
    }

    /// Ends a delivery's serialized request, if it has one, and wakes those that wait for it.
    pub(super) fn release(&mut self, id: DeliveryId) {
        for (account, _) in self.holders.extract_if(.., |_, holder| *holder == id) {
            self.woken.extend(self.waiting.remove(&account).into_iter().flatten());
        }
    }

    /// Schedules another check of a waiting delivery.
    pub(super) fn wake(&mut self, id: DeliveryId) {
        self.woken.push(id);
    }

    fn sweep(&mut self, now: Timestamp) {
        // A wall clock that is wrong for a while must not cost a refresh token.
        self.memory.retain(|name, (_, until)| now < *until || is_refresh_token(name));
        if self.memory.shared().count() <= ACCOUNT_ENTRIES_MAX {
            return;
        }
        let tokens = self.memory.shared().filter(|(name, _)| is_refresh_token(name));
        let mut tokens: Vec<(String, Entry)> =
            tokens.map(|(k, v)| (k.clone(), v.clone())).collect();
        tokens.sort_by_key(|(_, (_, until))| core::cmp::Reverse(*until));
        self.memory = SecretCache::default();
        for (name, entry) in tokens.into_iter().take(ACCOUNT_ENTRIES_MAX / 2) {
            self.memory.insert(name, entry);
        }
    }
}
