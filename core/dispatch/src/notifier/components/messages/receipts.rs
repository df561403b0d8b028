//! Receipts: the alerts of a message that did not arrive become pending again.
//!
//! | When the receipt fails, the alert | Nobody was reached | Only this number was not |
//! |---|---|---|
//! | Fires | Pending | Pending for the number |
//! | Is acknowledged | Unconfirmed | Delivered |
//! | Is resolved, which may be a flap | Pending | SMS: pending. Call: outdated |
//! | Was found resolved by a flush | Unconfirmed, old page | Outdated. SMS: old page |
//!
//! An unconfirmed or outdated alert is sent by the next flush that finds it firing. One that stays
//! resolved gets one more attempt: by its group if it is pending, or else in a summary.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_integrations::{NotificationAlert, follow::Reference};
use campana_model::{
    alert::firing::{POST_SPREAD, earliest_start, started_after},
    health::{Check, IntegrationKey},
    nflog::{
        Key,
        hashes::{has, sorted},
    },
    on_call::message::{Message, MessageId, Receipt},
};

use crate::{
    context::Context,
    delivery::Plan,
    naming::integration_id_of,
    notification_log::{Cause, Stage},
    notifier::facts::{
        messages::{called_numbers, find_alert, is_acknowledged, still_firing},
        missed::{ReceiptChange, maybe_flapping},
        report::Report,
    },
    sender::{is_sent_by, sender_of},
};

/// Receipts that a peer has read, and that this member has not applied yet.
#[derive(Debug)]
pub(crate) struct PeerReceipts {
    pub(crate) id: MessageId,
    pub(crate) old: Arc<Message>,
    pub(crate) new: Option<Arc<Message>>,
}

impl PeerReceipts {
    pub(crate) fn change(&self) -> ReceiptChange<'_> {
        ReceiptChange { id: self.id, old: &self.old, new: self.new.as_deref(), is_from_peer: true }
    }
}

/// Returns a message with the receipt of one copy, or of all; `None` if that changes nothing.
pub(crate) fn with_receipt(
    old: &Message,
    only: Option<&Reference>,
    receipt: &Receipt,
) -> Option<Message> {
    let mut new = old.clone();
    for copy in &mut new.copies {
        if only.is_none_or(|only| only.id == copy.id && only.to == copy.to) {
            copy.receipt = receipt.max(&copy.receipt).clone();
        }
    }
    (new != *old).then_some(new)
}

/// Returns the report that the receipts of a key's integration fail, or without an `error` succeed.
pub(crate) fn health_report(key: &Key, error: Option<&str>) -> Report {
    let user =
        IntegrationKey { receiver: key.receiver.clone(), integration: integration_id_of(key) };
    Report::Checked((user, Check::Receipts, error.map(Arc::from)).into())
}

/// Returns whether a plan has nothing but firings that a message has had too.
pub(crate) fn only_repeats(plan: &Plan, message: &Message) -> bool {
    plan.notification.alerts.iter().all(|copy| {
        !copy.resolved
            && message.fingerprint(copy.hash).is_some()
            && !started_after(&copy.alert, message.as_of)
    })
}

/// The failed receipt of one number. It changes the log as the table above says, key by key.
pub(crate) struct FailedReceipt<'a> {
    pub(crate) id: MessageId,
    pub(crate) message: &'a Message,
    pub(crate) number: &'a str,
    is_from_peer: bool,
    /// The alerts whose pages are still current.
    current: BTreeSet<u64>,
}

impl<'a> FailedReceipt<'a> {
    pub(crate) fn new(
        cx: &Context<'_>,
        id: MessageId,
        message: &'a Message,
        number: &'a str,
        is_from_peer: bool,
    ) -> Self {
        let hash_of = |alert| cx.state.alert(alert).nflog_hash;
        let mut current = BTreeSet::from_iter(still_firing(cx, id, message).map(hash_of));
        // A call about a resolved alert is not repeated if another number may answer.
        let is_sms = sender_of(cx.state.config, message)
            .is_some_and(|sender| called_numbers(sender).is_empty());
        if message.has_reached_nobody() || is_sms {
            current.extend(maybe_flapping(cx, id, message).map(hash_of));
        }
        Self { id, message, number, is_from_peer, current }
    }

    /// Returns whether the peer that has read the receipt may have tried again under a key.
    pub(crate) fn is_superseded(&self, cx: &Context<'_>, key: &Key) -> bool {
        let last_at = cx.log.get(key).map(|entry| entry.timestamp);
        self.is_from_peer && last_at.is_none_or(|at| at > self.message.as_of + POST_SPREAD)
    }

    /// Undoes the delivery of those `alerts` under a key that need no page now. Returns the others,
    /// ascending, for [`make_pending`](Self::make_pending).
    pub(crate) fn undo(&self, cx: &mut Context<'_>, key: &Key, alerts: Vec<u64>) -> Vec<u64> {
        let now = cx.state.now.wall;
        let (current, mut ended): (Vec<u64>, Vec<u64>) =
            sorted(alerts).into_iter().partition(|hash| self.current.contains(hash));
        // If a later message has had an alert, that has a receipt of its own.
        let entry = cx.log.get(key);
        let sent_by = self.message.as_of + POST_SPREAD;
        ended.retain(|&hash| {
            entry.is_some_and(|entry| entry.fires(hash) && entry.sent_at(hash) <= sent_by)
        });
        let (acknowledged, pages): (Vec<u64>, Vec<u64>) =
            current.into_iter().partition(|hash| is_acknowledged(cx, *hash));
        if self.message.has_reached_nobody() {
            cx.log.reopen(now, key, &[acknowledged, ended].concat());
            self.end_follow_ups(cx, key);
        } else {
            cx.log.apply(now, key, Cause::Outdated(&ended, self.number));
        }
        pages
    }

    /// Returns those of the message's `alerts` under a key that have resolved, and that no group
    /// sends again. Each is due, unless the message was its last attempt already.
    pub(crate) fn resolved_pages(
        &self,
        cx: &Context<'_>,
        key: &Key,
        alerts: &[u64],
    ) -> Vec<(NotificationAlert, Stage)> {
        let message = self.message;
        let ended = alerts.iter().filter(|hash| !self.current.contains(hash));
        let ids = Vec::from_iter(ended.filter_map(|hash| find_alert(cx, message, *hash)));
        let page = |copy: &NotificationAlert| {
            let hash = copy.hash;
            let start = earliest_start(&copy.alert);
            let mut acknowledgements = cx.records.acknowledgements().naming(hash);
            let others = cx.records.messages().naming(hash).map(|(_, other)| other);
            let others = Vec::from_iter(others.filter(|other| {
                is_sent_by(cx.state.config, other, key)
                    && other.copies.iter().any(|sent| sent.to == self.number)
            }));
            // A later message has a receipt of its own.
            let is_covered = others.iter().any(|other| other.as_of > message.as_of)
                || has(cx.log.pending_alerts(key), hash)
                || acknowledgements.any(|acknowledgement| acknowledgement.starts_at >= start);
            let was_last = copy.alert.ends_at.at <= message.as_of
                && others.iter().any(|earlier| {
                    (start..message.as_of).contains(&earlier.as_of)
                        && earlier.failed().any(|failed| failed.to == self.number)
                });
            let stage = if was_last { Stage::Exhausted } else { Stage::Due };
            (copy.resolved && !is_covered).then(|| (copy.clone(), stage))
        };
        cx.state.copy(&ids).iter().filter_map(page).collect()
    }

    /// Makes some `pages` pending under a key, for the number or for the whole integration.
    pub(crate) fn make_pending(&self, cx: &mut Context<'_>, key: &Key, pages: &[u64]) {
        let now = cx.state.now.wall;
        if self.message.has_reached_nobody() {
            // They are pending as before the message, so `on_failure` counts from then.
            let since = self.message.pending_since.min(now);
            cx.log.apply(now, key, Cause::Undelivered(pages, since));
        } else {
            cx.log.apply(now, key, Cause::Missed(pages, self.number));
        }
    }

    /// Ends the pages of the numbers whose receipts failed first, once the message has reached
    /// nobody. The integration's own state then covers them.
    fn end_follow_ups(&self, cx: &mut Context<'_>, key: &Key) {
        let mut all = cx.log.deferred(key).to_vec();
        for number in &mut all {
            if self.message.failed().any(|copy| copy.to == number.recipient) {
                number.pending.retain(|hash| self.message.fingerprint(*hash).is_none());
            }
        }
        cx.log.apply(cx.state.now.wall, key, Cause::Deferred(all));
    }
}
