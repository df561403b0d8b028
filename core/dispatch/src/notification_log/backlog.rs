//! What the recipients of one group and integration lack.
//!
//! | Table | Who lacks what | Kept in |
//! |---|---|---|
//! | `Pending::alerts` | All recipients lack a page | The ledger of this member |
//! | `Deferred::pending` | One mailbox or phone number lacks a page | The shared log entry |
//! | `Deferred::outdated` | One of them lacks a resolution or a repeat | The shared log entry |
//!
//! [`Backlog`] reads the three as one. `NotificationLog::apply` in `ledger.rs` changes them. The
//! last two also change with their entry: by a delivery, a peer's entry or a move.
//!
//! The page of an alert that resolved long ago leaves these tables for `old_pages.rs`.
//!
//! An entry's unconfirmed alerts only say what the receiver may believe. A failed receipt is
//! entered into these tables, and the notifier's state of phones only decides when they are tried
//! again.

use campana_model::{
    alert::{self, Mark},
    nflog::{hashes::has, notified::Deferred},
};

/// The alerts that the recipients under one key lack. All lists are ascending.
#[derive(Clone, Copy)]
pub struct Backlog<'a> {
    /// The pages that every recipient lacks.
    pub(crate) common: &'a [u64],
    /// The recipients that lack something which the others have got.
    pub(crate) deferred: &'a [Deferred],
}

impl<'a> Backlog<'a> {
    /// Returns whether no recipient lacks a page, a resolution or a repeat.
    pub const fn is_empty(self) -> bool {
        self.common.is_empty() && self.deferred.is_empty()
    }

    /// Returns what one recipient lacks besides the common pages.
    pub(crate) fn of(self, recipient: &str) -> Option<&'a Deferred> {
        self.deferred.iter().find(|deferred| deferred.recipient == recipient)
    }

    /// Returns whether any recipient lacks the page of an alert.
    pub(crate) fn has_page(self, hash: u64) -> bool {
        has(self.common, hash) || self.deferred.iter().any(|deferred| has(&deferred.pending, hash))
    }

    /// Returns whether a resolved alert must stay in its group, because a recipient lacks its page.
    ///
    /// A single recipient's page does not keep an alert that is silenced or inhibited. No
    /// notification has that alert, so the page would neither be delivered nor expire.
    pub(crate) fn needs_carrier(self, resolved: &alert::Entry) -> bool {
        let hash = resolved.nflog_hash;
        has(self.common, hash) || (resolved.mark != Mark::Suppressed && self.has_page(hash))
    }

    /// Returns the alerts whose page any recipient lacks, unordered and with repetitions.
    pub fn pages(self) -> impl Iterator<Item = u64> + 'a {
        let single = self.deferred.iter().flat_map(|deferred| &deferred.pending);
        self.common.iter().chain(single).copied()
    }

    /// As [`pages`](Self::pages), with the alerts of which a recipient has an outdated state.
    pub(crate) fn alerts(self) -> impl Iterator<Item = u64> + 'a {
        let outdated = self.deferred.iter().flat_map(|deferred| &deferred.outdated);
        self.pages().chain(outdated.copied())
    }

    /// Returns whether a single recipient lacks anything about an alert that the others have got.
    pub(crate) fn is_anyone_behind(self, hash: u64) -> bool {
        self.deferred.iter().any(|deferred| deferred.lacks(hash))
    }
}
