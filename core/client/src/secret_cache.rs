//! A cache that an integration keeps between attempts, for example for an access token.
//!
//! Entries named by an `Account` are shared by all integrations that use the account.

use alloc::{collections::BTreeMap, format, string::String};
use core::{ops::Bound, time::Duration};

use campana_base::{hash::sha256_hex, time::Timestamp};

use crate::Secret;

/// The prefix of the names of all entries that belong to an account.
const SHARED: &str = "account/";

/// A secret, and when it expires.
#[doc(hidden)]
pub type Entry = (Secret, Timestamp);

/// An account at a mail server or token server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[doc(hidden)]
pub struct Account(String);

impl Account {
    /// Identifies an account by a hash of `parts`. The hash is stored with refresh tokens, so it
    /// must not change between versions.
    #[doc(hidden)]
    pub fn new(parts: &[&str]) -> Self {
        Self(format!("{SHARED}{}/", sha256_hex(&parts.join("\n"))))
    }

    /// Returns the name of one of the account's entries.
    #[doc(hidden)]
    pub fn entry(&self, name: &str) -> String {
        format!("{}{name}", self.0)
    }
}

/// A request of which only one per account should be in flight, because its result decides whether
/// the others are needed.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Exclusive {
    #[doc(hidden)]
    pub account: Account,
    /// The account of the access token that the request carries, if that is another one.
    #[doc(hidden)]
    pub token_account: Option<Account>,
    /// How long to wait for another such request before sending this one anyway.
    #[doc(hidden)]
    pub wait_max: Duration,
}

/// A cache of named secrets, each with an expiry time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecretCache(BTreeMap<String, Entry>);

impl SecretCache {
    /// Returns the secret stored under `name`, unless it has expired.
    pub fn recall(&self, name: &str, now: Timestamp) -> Option<&Secret> {
        self.0.get(name).filter(|(_, until)| now < *until).map(|(secret, _)| secret)
    }

    /// Returns whether all entries have expired.
    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.0.values().all(|(_, until)| *until <= now)
    }

    /// Returns a copy with an entry added or replaced.
    #[must_use]
    pub fn with(&self, name: &str, secret: Secret, until: Timestamp) -> Self {
        let mut memory = self.clone();
        memory.0.insert(name.into(), (secret, until));
        memory
    }

    /// Returns a copy with an entry removed.
    #[must_use]
    pub fn without(&self, name: &str) -> Self {
        let mut memory = self.clone();
        memory.0.remove(name);
        memory
    }

    /// Returns the entries of all accounts.
    #[doc(hidden)]
    pub fn shared(&self) -> impl Iterator<Item = (&String, &Entry)> {
        self.with_prefix(SHARED)
    }

    /// Returns whether two memories have the same entries for an account.
    #[doc(hidden)]
    pub fn agrees_with(&self, other: &Self, account: &Account) -> bool {
        self.with_prefix(&account.0).eq(other.with_prefix(&account.0))
    }

    /// Returns this memory without the entries of accounts.
    #[doc(hidden)]
    pub fn without_shared(mut self) -> Self {
        self.retain(|name, _| !name.starts_with(SHARED));
        self
    }

    /// Returns this memory with the account entries of `other` in place of its own.
    #[doc(hidden)]
    pub fn with_shared(&self, other: &Self) -> Self {
        let mut memory = self.clone().without_shared();
        memory.0.extend(other.shared().map(|(name, entry)| (name.clone(), entry.clone())));
        memory
    }

    /// Returns an entry, even if it has expired.
    #[doc(hidden)]
    pub fn entry(&self, name: &str) -> Option<&Entry> {
        self.0.get(name)
    }

    #[doc(hidden)]
    pub fn insert(&mut self, name: String, entry: Entry) {
        self.0.insert(name, entry);
    }

    #[doc(hidden)]
    pub fn retain(&mut self, mut keep: impl FnMut(&str, &Entry) -> bool) {
        self.0.retain(|name, entry| keep(name, entry));
    }

    fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a String, &'a Entry)> {
        let tail = self.0.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        tail.take_while(move |(name, _)| name.starts_with(prefix))
    }
}
