//! Receipts: the alerts of a message that did not arrive become pending again.
//!
//! | When the receipt fails, the alert | Nobody was reached | Only this number was not |
//! |---|---|---|
//! | Fires | Pending | Pending for the number |
//! | Is acknowledged | Unconfirmed | Delivered |
//! | Is resolved, which may be a flap | Pending | Outdated at the number |
//! | Was found resolved by a flush | Unconfirmed | Outdated at the number |
//!
//! An unconfirmed or outdated alert is sent by the next flush that finds it firing. A pending one
//! that stays resolved gets [no last attempt](has_ended_before_receipt).

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
    vec::Vec,
};

use super::{has_ended, integration_of, is_acknowledged, known, still_firing};
use crate::{
    alert::{
        self,
        firing::{End, POST_SPREAD},
    },
    delivery::Plan,
    engine::{
        context::Context,
        naming::integration_id_of,
        notification_log::{Cause, is_same_integration, keys_like},
        notifier::{Notifier, Open, Report, lost::Backlog, wait::Wait},
    },
    health::{Check, IntegrationKey},
    id::AlertId,
    nflog::{Key, hashes::sorted},
    notify::{NotificationAlert, follow::Reference},
    on_call::{
        message::{Message, MessageId, Receipt},
        record::Id,
    },
    time::Timestamp,
};

/// A message that a service accepted and could not deliver.
#[derive(Debug)]
pub(in crate::engine) struct Undelivered {
    pub(in crate::engine) key: Key,
    /// The groups that have its alerts now. Those of a summary or after a reload are not in `key`.
    pub(in crate::engine) group_keys: Vec<Arc<str>>,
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
        if cx.state.config.queues_calls(&key) && !old.is_follow_up {
            self.on_call_receipts(cx, &key, id, new);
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
                group_keys: Vec::from_iter(
                    self.current_keys(cx, known(cx, new), &key).into_keys().map(|it| it.group_key),
                ),
                alerts,
                error: error.clone(),
                is_from_peer,
                lost_at: lost_at.take(),
            };
            self.reports.push_back(Report::Undelivered(Box::new(report)));
            self.undo_delivery(cx, &key, (id, new), &copy.to, is_from_peer);
        }
    }

    /// Applies the failed receipt of one number to the log, as the table above says.
    fn undo_delivery(
        &mut self,
        cx: &mut Context<'_>,
        key: &Key,
        (id, message): (MessageId, &Message),
        number: &str,
        is_from_peer: bool,
    ) {
        let now = cx.state.now.wall;
        let hash_of = |it| cx.state.alert(it).nflog_hash;
        let firing = BTreeSet::from_iter(still_firing(cx, id, message).map(hash_of));
        let flapping = maybe_flapping(cx, id, message).filter(|_| message.has_reached_nobody());
        let flapping = BTreeSet::from_iter(flapping.map(hash_of));
        for (key, hashes) in self.current_keys(cx, known(cx, message), key) {
            let entry = cx.log.get(&key);
            let is_last = |sent_at| sent_at <= message.as_of + POST_SPREAD;
            // The peer may have tried again already.
            if is_from_peer && !entry.is_some_and(|it| is_last(it.timestamp)) {
                continue;
            }
            let (current, mut ended): (Vec<u64>, Vec<u64>) = sorted(hashes)
                .into_iter()
                .partition(|it| firing.contains(it) || flapping.contains(it));
            // A later message has a receipt of its own.
            ended.retain(|&hash| {
                entry.is_some_and(|it| it.fires(hash) && is_last(it.sent_at(hash)))
            });
            let (acknowledged, pending): (Vec<u64>, Vec<u64>) =
                current.into_iter().partition(|it| is_acknowledged(cx, *it));
            if message.has_reached_nobody() {
                cx.log.reopen(now, &key, &[acknowledged, ended].concat());
                end_follow_ups(cx, &key, message);
            } else {
                cx.log.apply(now, &key, Cause::Outdated(&ended, number));
            }
            self.treat_as_redial(&key, message);
            if pending.is_empty() {
                continue;
            }
            // A peer's digest can have alerts that are not in this member's yet.
            self.fallbacks.include(cx.state.now.instant, &key, &pending);
            // It is decided again within seconds, and may be meant for another number. After a
            // peer's call, it is this member's own turn instead, whoever has read the receipt.
            let is_own = self.limits.calls.placed.contains_key(&id);
            let is_busy = |it: &&Open| it.failures > 0 || it.wait == Some(Wait::Call) && is_own;
            if let Some(open) = self.open.get(&key).filter(is_busy) {
                let before = Backlog { common: cx.log.owed(&key), deferred: cx.log.deferred(&key) };
                self.lost.entry(open.id).or_default().add(number, &pending, before);
            }
            if message.has_reached_nobody() {
                // They are pending as before the message, so `on_failure` counts from then.
                let since = message.pending_since.min(now);
                cx.log.apply(now, &key, Cause::Undelivered(&pending, since));
            } else {
                // A peer may have noted that in the entry from before the message.
                cx.log.apply(now, &key, Cause::Missed(&pending, number));
            }
        }
    }

    /// Makes a redial of a delivery that waits for this member's turn with the alerts of a peer's
    /// message. Without the failed receipt, it would have sent nothing.
    fn treat_as_redial(&mut self, key: &Key, message: &Message) {
        let was_sent = |it: &NotificationAlert| {
            !it.resolved
                && message.fingerprint(it.hash).is_some()
                && !alert::firing::started_after(&it.alert, message.as_of)
        };
        if let Some(open) = self.open.get_mut(key).filter(|it| it.group.is_some())
            && let Some(plan) = self.deliveries.plan(open.id)
            && self.deliveries.attempts(open.id) == 0
        {
            open.is_redial |= plan.notification.alerts.iter().all(was_sent);
        }
    }

    /// Returns alerts of a message under `key` by the keys that they have after any reloads.
    pub(in crate::engine::notifier) fn current_keys(
        &self,
        cx: &Context<'_>,
        alerts: impl Iterator<Item = AlertId>,
        key: &Key,
    ) -> BTreeMap<Key, Vec<u64>> {
        let mut found = BTreeMap::<Key, Vec<u64>>::new();
        for entry in alerts.map(|it| cx.state.alert(it)) {
            let mut keys = Vec::from_iter(keys_like(cx.state.config, entry, key));
            if keys.contains(key) || self.replaced_receiver(key).is_some() {
                keys = [key.clone()].into();
            }
            keys.into_iter().for_each(|it| found.entry(it).or_default().push(entry.nflog_hash));
        }
        found
    }
}

/// Ends the pages of the numbers whose receipts failed first, once a message has reached nobody.
/// The integration's own state then covers them.
fn end_follow_ups(cx: &mut Context<'_>, key: &Key, message: &Message) {
    let mut all = cx.log.deferred(key).to_vec();
    for number in all.iter_mut().filter(|it| message.failed().any(|copy| copy.to == it.recipient)) {
        number.pending.retain(|hash| message.fingerprint(*hash).is_none());
    }
    cx.log.apply(cx.state.now.wall, key, Cause::Deferred(all));
}

/// Returns the alerts that have resolved since a message, and that no flush has found resolved.
/// They are still in their groups, which can therefore carry their pages.
pub(in crate::engine::notifier) fn maybe_flapping(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    known(cx, message).filter(move |it| {
        let entry = cx.state.alert(*it);
        // A flush records no end that is older than the message, or that is a restored alert's.
        End::of(&entry.alert, cx.state.now.wall).is_some_and(|it| it.seen_at >= message.as_of)
            && !entry.restored.is_unconfirmed
            && !entry.is_missing_from_a_group()
            && !has_ended(cx, &id.acknowledgement(), entry.nflog_hash)
    })
}

/// Returns the alerts that a message has repeated because an earlier one reached nobody. They may
/// be resolved, but no flush has found that.
pub(in crate::engine::notifier) fn repeated_pages(
    cx: &Context<'_>,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    known(cx, message).filter(move |id| {
        let entry = cx.state.alert(*id);
        !entry.is_missing_from_a_group()
            && cx.lost_messages(&message.key, entry.nflog_hash).any(|(id, earlier)| {
                (message.pending_since..message.as_of).contains(&earlier.as_of)
                    && !has_ended(cx, &id.acknowledgement(), entry.nflog_hash)
            })
    })
}

/// Returns whether an alert was already resolved when a message about its last firing turned out to
/// be lost. That message was its last attempt.
pub(in crate::engine::notifier) fn has_ended_before_receipt(
    cx: &Context<'_>,
    key: &Key,
    copy: &NotificationAlert,
) -> bool {
    cx.lost_messages(key, copy.hash).any(|(id, message)| {
        receipt_at(cx, id) >= copy.alert.ends_at.at
            && !alert::firing::started_after(&copy.alert, message.as_of)
    })
}

/// Returns whether a number has missed a call about an alert's last firing.
pub(in crate::engine::notifier) fn has_missed_call(
    cx: &Context<'_>,
    plan: &Plan,
    number: &str,
    copy: &NotificationAlert,
) -> bool {
    plan.integration.kind.follower().is_some_and(|it| !it.called_numbers().is_empty())
        && cx.records.messages().naming(copy.hash).any(|(_, call)| {
            is_same_integration(&call.key, &plan.log_key)
                && call.failed().any(|it| it.to == number)
                && !alert::firing::started_after(&copy.alert, call.as_of)
        })
}

/// Returns whether an alert has been resolved since before the first of its messages turned out to
/// be lost. Unless it fires again, that is no reason to page a fallback.
pub(in crate::engine::notifier) fn has_ended_before_first_receipt(
    cx: &Context<'_>,
    hash: u64,
    is_own: impl Fn(&Key) -> bool,
) -> bool {
    let lost = cx.records.messages().naming(hash).filter(|(id, it)| {
        it.has_reached_nobody() && is_own(&it.key) && !has_ended(cx, &id.acknowledgement(), hash)
    });
    let Some((id, first)) = lost.min_by_key(|(id, _)| receipt_at(cx, *id)) else { return false };
    let stored = first.fingerprint(hash).and_then(|it| cx.state.alerts.find_hashed(it, hash));
    stored.map(|it| &cx.state.alert(it).alert).is_some_and(|alert| {
        alert.is_resolved(cx.state.now.wall) && alert.ends_at.at <= receipt_at(cx, id)
    })
}

/// Returns when the last receipt of a lost message was read. Only an acknowledgement changes its
/// record after that.
fn receipt_at(cx: &Context<'_>, id: MessageId) -> Timestamp {
    cx.records.get(&Id::Message(id)).map_or(Timestamp::ZERO, |it| it.timestamp)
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
