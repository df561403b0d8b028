//! Receipts: the alerts of a message that did not arrive become pending again.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc, vec::Vec};

use super::{has_ended, integration_of, is_acknowledged, known, still_firing};
use crate::{
    alert::firing::POST_SPREAD,
    engine::{
        context::Context,
        naming::integration_id_of,
        notification_log::{Cause, is_same_integration, keys_like},
        notifier::{Notifier, Report, lost::Backlog},
    },
    health::{Check, IntegrationKey},
    nflog::{Key, hashes::sorted},
    notify::{NotificationAlert, follow::Reference},
    on_call::message::{Message, MessageId, Receipt},
    time::Timestamp,
};

/// A message that a service accepted and could not deliver.
#[derive(Debug)]
pub(in crate::engine) struct Undelivered {
    pub(in crate::engine) key: Key,
    pub(in crate::engine) alerts: Arc<[NotificationAlert]>,
    pub(in crate::engine) error: String,
    /// Whether a peer has read the receipt, and has counted the failure.
    pub(in crate::engine) is_from_peer: bool,
    /// The time of the message, if this receipt shows that it has reached nobody.
    pub(in crate::engine) lost_at: Option<Timestamp>,
}

impl Notifier {
    /// Records the receipt of one copy of a message, or of all.
    pub(super) fn set_receipt(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        copy: Option<&Reference>,
        receipt: &Receipt,
    ) {
        let Some(old) = cx.records.messages().get(id).cloned() else { return };
        let mut new = Message::clone(&old);
        for it in new
            .copies
            .iter_mut()
            .filter(|it| copy.is_none_or(|copy| copy.id == it.id && copy.to == it.to))
        {
            it.receipt = receipt.max(&it.receipt).clone();
        }
        if new != *old {
            self.on_receipts(cx, id, &old, Some(&new), false);
            cx.records.write_message(cx.state.now.wall, id, Some(new));
        }
    }

    /// Acts on the receipts in which two versions of a message differ. Without `new`, it has ended.
    pub(super) fn on_receipts(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        old: &Message,
        new: Option<&Message>,
        is_from_peer: bool,
    ) {
        let Some(integration) = integration_of(cx.state.config, old) else { return };
        let key = Key { index: integration.index, ..old.key.clone() };
        let numbers = integration.kind.follower().into_iter().flat_map(|it| it.called_numbers());
        self.limits.calls.ended.extend(numbers.map(|it| (it.clone(), cx.state.now.instant)));
        if cx.state.config.queues_calls(&key) {
            // A message that has ended had no failed receipt that still matters.
            for (copy, before) in new.unwrap_or(old).copies.iter().zip(&old.copies) {
                if before.receipt == Receipt::Awaited && (new.is_none() || copy != before) {
                    self.on_call_ended(cx, &key, (id, old), copy);
                }
            }
            self.await_redials();
        }
        let checked = |error| {
            let (receiver, integration) = (key.receiver.clone(), integration_id_of(&key));
            Report::Checked(
                (IntegrationKey { receiver, integration }, Check::Receipts, error).into(),
            )
        };
        if new.is_none_or(|it| !it.awaits_receipt() && it.failed().next().is_none()) {
            self.reports.push_back(checked(None));
        }
        let Some(new) = new else { return };
        let mut lost_at = new.has_reached_nobody().then_some(new.as_of);
        for (copy, _) in new.copies.iter().zip(&old.copies).filter(|(new, old)| new != old) {
            let Receipt::Failed(error) = &copy.receipt else { continue };
            self.reports.push_back(checked(Some(error.as_str().into())));
            let alerts = cx.state.copy(&Vec::from_iter(known(cx, new)));
            let report = Undelivered {
                key: key.clone(),
                alerts,
                error: error.clone(),
                is_from_peer,
                lost_at: lost_at.take(),
            };
            self.reports.push_back(Report::Undelivered(Box::new(report)));
            for (key, hashes) in self.current_keys(cx, id, new, &key) {
                let (now, hashes) = (cx.state.now.wall, sorted(hashes));
                // The peer may have tried again already.
                let is_current =
                    cx.log.get(&key).is_some_and(|it| it.timestamp <= new.as_of + POST_SPREAD);
                if is_from_peer && !is_current {
                    continue;
                }
                // An acknowledged alert is not retried, but is due when its acknowledgement ends.
                let (acknowledged, hashes): (Vec<u64>, Vec<u64>) =
                    hashes.into_iter().partition(|it| is_acknowledged(cx, *it));
                if new.has_reached_nobody() {
                    cx.log.reopen(now, &key, &acknowledged);
                }
                if hashes.is_empty() {
                    continue;
                }
                // A peer's digest can have alerts that are not in this member's yet.
                self.fallbacks.include(cx.state.now.instant, &key, &hashes);
                if let Some(open) = self.open.get(&key).filter(|it| it.failures > 0) {
                    let before =
                        Backlog { common: cx.log.owed(&key), deferred: cx.log.deferred(&key) };
                    self.lost.entry(open.id).or_default().add(&copy.to, &hashes, before);
                }
                if new.has_reached_nobody() {
                    // They are pending as before the message, so `on_failure` counts from then.
                    let since = new.pending_since.min(now);
                    cx.log.apply(now, &key, Cause::Undelivered(&hashes, since));
                } else {
                    // A peer may have noted that in the entry from before the message.
                    cx.log.apply(now, &key, Cause::Missed(&hashes, &copy.to));
                }
            }
        }
    }

    /// Returns the firing alerts of a message by the keys that they have after any reloads.
    pub(in crate::engine::notifier) fn current_keys(
        &self,
        cx: &Context<'_>,
        id: MessageId,
        message: &Message,
        key: &Key,
    ) -> BTreeMap<Key, Vec<u64>> {
        let mut found = BTreeMap::<Key, Vec<u64>>::new();
        for entry in still_firing(cx, id, message).map(|it| cx.state.alert(it)) {
            let mut keys = Vec::from_iter(keys_like(cx.state.config, entry, key));
            if keys.contains(key) || self.replaced_receiver(key).is_some() {
                keys = [key.clone()].into();
            }
            keys.into_iter().for_each(|it| found.entry(it).or_default().push(entry.nflog_hash));
        }
        found
    }
}

/// Returns the alerts that are pending for any number under a key, and were in a failed message.
pub(in crate::engine::notifier) fn undelivered_pages(
    cx: &Context<'_>,
    key: &Key,
) -> impl Iterator<Item = u64> {
    let single = cx.log.deferred(key).iter().flat_map(|it| &it.pending);
    let all = cx.log.owed(key).iter().chain(single).copied();
    all.filter(move |hash| failed_at(cx, key, *hash).is_some())
}

/// Returns when an integration has last sent an alert's current firing in a message that failed.
#[inline]
pub(in crate::engine::notifier) fn failed_at(
    cx: &Context<'_>,
    key: &Key,
    hash: u64,
) -> Option<Timestamp> {
    let failed = cx.records.messages().naming(hash).filter(|(id, it)| {
        it.failed().next().is_some()
            && is_same_integration(&it.key, key)
            && !has_ended(cx, &id.acknowledgement(), hash)
    });
    failed.map(|it| it.1.as_of).max()
}
