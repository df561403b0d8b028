//! The ledger: the pages that are due and have not been delivered.
//!
//! A *page* is one firing, due to one recipient, in one round. Until an integration accepts it, it
//! is [`Pending`] under that integration's key, on this member only. If some of the integration's
//! mailboxes or phone numbers accept it, it stays pending for the others as [`Deferred`], in the
//! shared log entry.
//!
//! [`NotificationLog::apply`] makes every change to the pending notifications, except that a start
//! restores them and a fork adopts them. Deferred recipients also change with the entry that holds
//! them: in `record_delivery`, in `forget`, and when a peer's entry wins. `Decided`, `Attempted`
//! and `Deferred` replace a whole list, so they end the pages that they omit.
//!
//! In simulations, `campana-core`'s `engine::self_check` asserts that every pending page has a
//! carrier.

#[cfg(test)]
mod tests;

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    cow_slab::Sorted,
    id::{DeliveryId, FlushId},
    time::Timestamp,
};
use campana_model::nflog::{
    FollowUp, Key, ListProgress, Notified, Pending,
    hashes::{has, sorted, union, with, without},
    notified::Deferred,
};

use super::{Change, NotificationLog, backlog::Backlog};
use crate::{delivery::Plan, state::StateRef};

/// The pending notifications of this member.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    pending: Sorted<Key, Pending>,
    /// The keys that have got more pending pages, each with the time at which they fell due.
    newly_due: Vec<(Key, Timestamp)>,
}

/// A reason for the pages under one key to change. Alerts are given by their hashes, ascending.
#[derive(Debug)]
pub enum Cause<'a> {
    /// A decision has found that exactly these alerts are pending.
    Decided(Arc<[u64]>),
    /// As `Decided`, and this delivery is about to send the plan. The alerts whose state that would
    /// change at the receiver are recorded, in case the process dies before the response.
    Attempted(Arc<[u64]>, DeliveryId, &'a Plan),
    /// The attempts have ended without success.
    Failed,
    /// This member has delivered these alerts as firing.
    Delivered(&'a [u64]),
    /// A new log entry, which may be a peer's, has these alerts as delivered.
    Logged(&'a [u64]),
    /// The alerts fell due at this time outside of a decision, for example by a handoff.
    Due(&'a [u64], Timestamp),
    /// As `Due`, although the log entry may have them as delivered. They keep their time even if
    /// other pages have fallen due meanwhile, or a busy group would never reach its fallback.
    Undelivered(&'a [u64], Timestamp),
    /// The alerts have not reached this mailbox or phone number.
    Missed(&'a [u64], &'a str),
    /// As `Missed`, for resolved alerts. The recipient gets them only if they fire again.
    Outdated(&'a [u64], &'a str),
    /// An attempt has left these recipients behind.
    Deferred(Vec<Deferred>),
    /// The pages of these alerts have ended, for every recipient.
    Withdrawn(&'a [u64]),
    /// A reload has given the group this key.
    Moved(&'a Key),
    /// Until this time, peers that have not reloaded may log another integration under the key.
    Contested(Timestamp),
    /// This is the [progress of contact lists](Pending::lists) now.
    Progressed(Arc<[(u64, ListProgress)]>),
    /// The group flushes again after the delivery.
    Followed(FollowUp),
}

impl Ledger {
    pub(super) const fn pending(&self) -> &Sorted<Key, Pending> {
        &self.pending
    }

    /// Continues with the pending notifications of another engine.
    pub(super) fn adopt(&mut self, pending: Sorted<Key, Pending>) {
        self.pending = pending;
    }

    /// Sets a key's pending notification, or removes it if nothing is left of it.
    pub(super) fn put(&mut self, key: &Key, pending: Pending) {
        if pending.alerts.is_empty() && pending.sent.is_empty() {
            self.pending.remove(key);
        } else {
            self.pending.put(key.clone(), pending, |_, _| true);
        }
    }
}

impl NotificationLog {
    /// Applies a cause to the pages under a key.
    pub(crate) fn apply(&mut self, now: Timestamp, key: &Key, cause: Cause<'_>) {
        match cause {
            Cause::Decided(alerts) => self.set_pending(now, key, alerts, None),
            Cause::Attempted(alerts, id, plan) => {
                self.set_pending(now, key, alerts, Some((id, plan)));
            }
            Cause::Failed => {
                self.revise(key, |old| Pending { sent: Arc::default(), ..old.clone() });
                self.changes.push_back((key.clone(), Change::Pending(None)));
            }
            // `Delivered` and `Logged` queue no change: the log entry that causes them is
            // journaled, and its record includes the pending alerts.
            Cause::Delivered(firing) => {
                if let Some(old) =
                    self.ledger.pending.remove(key).filter(|old| *old.alerts != *firing)
                {
                    self.ledger.put(key, Pending::new(now, without(&old.alerts, firing)));
                }
            }
            Cause::Logged(_) if self.is_contested(key) => {}
            Cause::Logged(firing) => self.revise(key, |old| old.without(now, firing)),
            Cause::Due(alerts, since) => {
                self.set_pending(since, key, union(self.pending_alerts(key), alerts), None);
            }
            Cause::Undelivered(alerts, since) => {
                // A receipt has failed, so the entry must stop counting the alerts as delivered.
                // Without an entry they are marked too, since the receiver may have seen them.
                let counts_any_as_delivered = |entry: &Notified| {
                    alerts.iter().any(|&hash| {
                        entry.fires(hash)
                            || entry.inherited_at(hash).or(entry.fired_before_mute(hash)).is_some()
                    })
                };
                if self.get(key).is_none_or(counts_any_as_delivered) {
                    self.mark_unconfirmed(now, key, alerts);
                }
                self.apply(now, key, Cause::Due(alerts, since));
                if self.pending(key).is_some_and(|old| since < old.since) {
                    self.revise(key, |old| Pending { since, oldest: alerts.into(), ..old.clone() });
                    self.ledger.newly_due.push((key.clone(), since));
                    self.changes.push_back((key.clone(), Change::Pending(None)));
                }
            }
            Cause::Missed(alerts, recipient) => self.defer(now, key, recipient, alerts, &[]),
            Cause::Outdated([], _) => {}
            Cause::Outdated(alerts, recipient) => self.defer(now, key, recipient, &[], alerts),
            Cause::Deferred(all) => self.set_deferred(now, key, all),
            Cause::Withdrawn(alerts) => {
                let mut all = self.deferred(key).to_vec();
                for deferred in &mut all {
                    deferred.pending.retain(|hash| !has(alerts, *hash));
                }
                self.set_deferred(now, key, all);
                if let Some(old) = self.pending(key) {
                    self.set_pending(now, key, without(&old.alerts, alerts), None);
                }
            }
            Cause::Moved(to) => {
                if let Some(pending) = self.ledger.pending.remove(key) {
                    self.ledger.put(to, pending);
                    self.changes.extend([key, to].map(|key| (key.clone(), Change::Pending(None))));
                }
            }
            Cause::Contested(contested_until) => {
                self.revise(key, |old| Pending { contested_until, ..old.clone() });
            }
            Cause::Progressed(lists) => {
                if self.pending(key).is_some_and(|old| old.lists != lists) {
                    self.revise(key, |old| Pending { lists, ..old.clone() });
                }
            }
            Cause::Followed(follow_up) => {
                if self.pending(key).is_some_and(|old| old.follow_up != follow_up) {
                    self.revise(key, |old| Pending { follow_up, ..old.clone() });
                }
            }
        }
    }

    /// Returns what the recipients under a key lack.
    pub fn backlog(&self, key: &Key) -> Backlog<'_> {
        Backlog { common: self.pending_alerts(key), deferred: self.deferred(key) }
    }

    /// Returns whether the success of a flush's last delivery would remove an alert from the group
    /// that has to carry its page. A reload can make a page pending after the flush has begun.
    #[inline]
    pub fn would_lose_page(&self, state: &StateRef<'_>, id: FlushId) -> bool {
        let Some(flush) = state.groups.flush_in_progress(id) else { return false };
        let leaving = flush.leaving(state.alerts);
        if flush.pending > 1 || leaving.clone().next().is_none() {
            return false;
        }
        let group = state.groups.get(flush.group).expect("a flushing group exists");
        let route = state.config.tree.route(group.route);
        self.used_keys(state.config, route, group.key.clone()).any(|key| {
            let backlog = self.backlog(&key);
            !backlog.is_empty() && leaving.clone().any(|id| backlog.needs_carrier(state.alert(id)))
        })
    }

    /// Returns whether the entry of a key may be another integration's, and so ends no page.
    pub(crate) fn is_contested(&self, key: &Key) -> bool {
        let until = self
            .pending(key)
            .map(|pending| pending.contested_until)
            .filter(|until| !until.is_zero());
        until.is_some_and(|until| self.get(key).is_some_and(|entry| entry.timestamp < until))
    }

    /// Returns the recipients under a key that lack a notification which the others have got.
    pub(crate) fn deferred(&self, key: &Key) -> &[Deferred] {
        self.get(key).map_or(&[], |entry| &entry.notes().deferred)
    }

    /// Returns `false` if no entry has deferred recipients, without a search.
    pub const fn may_have_deferred(&self) -> bool {
        self.has_had_deferred
    }

    /// Returns the keys with deferred recipients. It may scan the whole log.
    pub fn deferred_keys(&self) -> impl Iterator<Item = &Key> {
        let entries = self.has_had_deferred.then(|| self.entries().all()).into_iter().flatten();
        entries.filter(|(_, entry)| super::has_deferred(entry)).map(|(key, _)| key)
    }

    /// Takes a receiver that has got more pending pages, with the time at which they fell due.
    #[inline]
    pub(crate) fn pop_newly_due(&mut self) -> Option<(Key, Timestamp)> {
        self.ledger.newly_due.pop()
    }

    fn revise(&mut self, key: &Key, change: impl FnOnce(&Pending) -> Pending) {
        if let Some(new) = self.pending(key).map(change) {
            self.ledger.put(key, new);
        }
    }

    /// Sets the pending alerts. They count from `since` unless others were pending already.
    fn set_pending(
        &mut self,
        since: Timestamp,
        key: &Key,
        alerts: Arc<[u64]>,
        attempt: Option<(DeliveryId, &Plan)>,
    ) {
        let old = self.ledger.pending.get(key);
        let mut sent = old.map_or_else(Arc::default, |old| old.sent.clone());
        if let Some((_, plan)) = attempt {
            sent = changed_by(plan, self.get(key), &sent);
        }
        let is_same = match old {
            Some(old) => old.alerts == alerts && old.sent == sent,
            None => alerts.is_empty() && sent.is_empty(),
        };
        if is_same {
            return;
        }
        if alerts.iter().any(|hash| old.is_none_or(|old| !has(&old.alerts, *hash))) {
            self.ledger.newly_due.push((key.clone(), since));
        }
        let new = match old {
            Some(old) if !old.alerts.is_empty() => {
                let lists = old.lists_of(&alerts);
                Pending { alerts, sent, lists, ..old.clone() }
            }
            _ => Pending {
                sent,
                follow_up: old.map(|old| old.follow_up).unwrap_or_default(),
                basis: self.get(key).map_or(Timestamp::ZERO, |entry| entry.timestamp),
                ..Pending::new(since, alerts)
            },
        };
        self.ledger.put(key, new);
        self.changes.push_back((key.clone(), Change::Pending(attempt.map(|(id, _)| id))));
    }

    fn defer(&mut self, now: Timestamp, key: &Key, to: &str, pending: &[u64], outdated: &[u64]) {
        let mut all = self.deferred(key).to_vec();
        let old =
            all.extract_if(.., |deferred| deferred.recipient == to).next().unwrap_or_default();
        all.push(Deferred {
            recipient: to.into(),
            pending: sorted([&old.pending, pending].concat()),
            outdated: sorted([&old.outdated, outdated].concat()),
        });
        self.set_deferred(now, key, all);
    }

    fn set_deferred(&mut self, now: Timestamp, key: &Key, mut deferred: Vec<Deferred>) {
        deferred
            .retain(|recipient| !recipient.pending.is_empty() || !recipient.outdated.is_empty());
        if let Some(mut entry) =
            self.get(key).filter(|entry| entry.notes().deferred != deferred).cloned()
        {
            entry.notes_mut().deferred = deferred;
            let expires_at = entry.expires_at.max(now + super::REVISION_LIFE_MIN);
            self.renew(now, key, entry, expires_at);
        }
    }
}

/// Returns `earlier` and the alerts whose state at the receiver a delivery would change.
fn changed_by(plan: &Plan, entry: Option<&Notified>, earlier: &[u64]) -> Arc<[u64]> {
    let Some(entry) = entry else { return with(&plan.hashes.firing, earlier) };
    let new = plan.hashes.firing.iter().filter(|hash| !entry.fires(**hash));
    let resolves = |hash: &&u64| plan.integration.send_resolved && entry.fires(**hash);
    let changed: Vec<u64> =
        new.chain(plan.hashes.resolved.iter().filter(resolves)).copied().collect();
    union(earlier, &changed)
}
