//! Receipts: the alerts of a message that did not arrive become pending again.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc, vec::Vec};

use super::{has_ended, integration_of, is_acknowledged, known, unanswered};
use crate::{
    alert::firing::POST_SPREAD,
    engine::{
        context::Context,
        naming::integration_id_of,
        notification_log::{alert_keys, is_same_integration},
        notifier::{Notifier, Report},
    },
    hash::Fingerprint,
    health::{Check, IntegrationKey},
    nflog::{
        Key,
        hashes::{has, sorted, without},
        notified::Deferred,
    },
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
                // The peer may have tried again already.
                let is_current =
                    cx.log.get(&key).is_some_and(|it| it.timestamp <= new.as_of + POST_SPREAD);
                if new.has_reached_nobody() && (is_current || !is_from_peer) {
                    self.reopen(cx, &key, &sorted(hashes), new);
                } else if !is_from_peer {
                    defer(cx, &key, hashes, &copy.to);
                }
            }
        }
    }

    /// Returns the unanswered alerts of a message by the keys that they have after any reloads.
    fn current_keys(
        &self,
        cx: &Context<'_>,
        id: MessageId,
        message: &Message,
        key: &Key,
    ) -> BTreeMap<Key, Vec<u64>> {
        let mut found = BTreeMap::<Key, Vec<u64>>::new();
        for entry in unanswered(cx, id, message).map(|it| cx.state.alert(it)) {
            let mut keys = Vec::from_iter(alert_keys(cx.state.config, entry));
            keys.retain(|it| is_same_integration(it, key));
            if keys.contains(key) || self.replaced_receiver(key).is_some() {
                keys = [key.clone()].into();
            }
            keys.into_iter().for_each(|it| found.entry(it).or_default().push(entry.nflog_hash));
        }
        found
    }

    /// Makes alerts pending as before the message, so that `on_failure` counts from the first one.
    fn reopen(&mut self, cx: &mut Context<'_>, key: &Key, hashes: &[u64], message: &Message) {
        let (now, since) = (cx.state.now, message.pending_since.min(cx.state.now.wall));
        if cx.log.get(key).is_none_or(|entry| hashes.iter().any(|it| entry.fires(*it))) {
            cx.log.mark_unconfirmed(now.wall, key, hashes);
        }
        cx.log.add_owed(since, key, hashes);
        self.fallbacks.on_owed(
            now.instant.before(now.wall.since(since)),
            cx.state.config,
            &key.receiver,
        );
    }
}

/// Makes alerts pending for one recipient.
fn defer(cx: &mut Context<'_>, key: &Key, hashes: Vec<u64>, recipient: &str) {
    let mut all = cx.log.get(key).map(|it| it.notes().deferred.clone()).unwrap_or_default();
    let old = all.extract_if(.., |it| it.recipient == recipient).next().unwrap_or_default();
    let pending = sorted([old.pending, hashes].concat());
    all.push(Deferred { recipient: recipient.into(), pending, outdated: old.outdated });
    cx.log.set_deferred(cx.state.now.wall, key, all);
}

/// Ends the retries that failed receipts have caused for alerts that were just acknowledged.
pub(super) fn withdraw(cx: &mut Context<'_>, acknowledged: &[u64]) {
    let (now, mut keys) = (cx.state.now.wall, BTreeMap::<Key, Vec<u64>>::new());
    for &hash in acknowledged.iter().filter(|it| is_acknowledged(cx, **it)) {
        for message in failures(cx, hash) {
            let index = message.alerts.partition_point(|it| it.0 < hash);
            let alert = message
                .alerts
                .get(index)
                .and_then(|it| cx.state.alerts.find_hashed(Fingerprint(it.1), hash));
            let current =
                alert.into_iter().flat_map(|it| alert_keys(cx.state.config, cx.state.alert(it)));
            let own = current
                .filter(|it| is_same_integration(it, &message.key))
                .chain([message.key.clone()]);
            own.for_each(|it| keys.entry(it).or_default().push(hash));
        }
    }
    for (key, hashes) in keys {
        let mut all = cx.log.get(&key).map(|it| it.notes().deferred.clone()).unwrap_or_default();
        all.iter_mut().for_each(|it| it.pending.retain(|hash| !has(&hashes, *hash)));
        cx.log.set_deferred(now, &key, all);
        cx.log.set_owed(now, &key, without(&cx.log.owed(&key).into(), &hashes), None);
    }
}

/// Returns whether an integration has sent an alert's current firing in a message that failed.
#[inline]
pub(in crate::engine::notifier) fn has_failed(cx: &Context<'_>, key: &Key, hash: u64) -> bool {
    !cx.records.messages().is_empty()
        && failures(cx, hash).any(|it| is_same_integration(&it.key, key))
}

fn failures<'a>(cx: &'a Context<'_>, hash: u64) -> impl Iterator<Item = &'a Arc<Message>> {
    let failed = cx.records.messages().naming(hash).filter(|it| it.1.failed().next().is_some());
    failed.filter(move |it| !has_ended(cx, &it.0.acknowledgement(), hash)).map(|it| it.1)
}
