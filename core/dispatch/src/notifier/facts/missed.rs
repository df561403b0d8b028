//! Questions about missed messages: those that a service accepted, and whose receipt has failed.
//! One that has reached none of its recipients is *lost*.

use campana_base::{id::AlertId, time::Timestamp};
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::firing::{End, started_after},
    nflog::Key,
    on_call::message::{Message, MessageId},
};

use super::messages::{called_numbers, has_ended, known};
use crate::{
    context::Context,
    delivery::Plan,
    sender::{current_key, is_sent_by},
};

/// Two versions of a message that differ in their receipts.
#[derive(Clone, Copy)]
pub(crate) struct ReceiptChange<'a> {
    pub(crate) id: MessageId,
    pub(crate) old: &'a Message,
    /// `None` if the record has ended, so that no failed receipt matters.
    pub(crate) new: Option<&'a Message>,
    /// Whether a peer has read the receipts.
    pub(crate) is_from_peer: bool,
}

/// Returns when an integration has last sent an alert's current firing in a message that failed.
#[inline]
pub(crate) fn failed_at(cx: &Context<'_>, key: &Key, hash: u64) -> Option<Timestamp> {
    let failed = cx.records.messages().naming(hash).filter(|(id, message)| {
        message.failed().next().is_some()
            && is_sent_by(cx.state.config, message, key)
            && !has_ended(cx, &id.acknowledgement(), hash)
    });
    failed.map(|(_, message)| message.as_of).max()
}

/// Returns whether any recipient under a key lacks a page that was in a failed message.
pub(crate) fn has_missed_page(cx: &Context<'_>, key: &Key) -> bool {
    cx.log.backlog(key).pages().any(|hash| failed_at(cx, key, hash).is_some())
}

/// Returns the alerts that have resolved since a message, and that no flush has found resolved.
/// They are still in their groups, which can therefore carry their pages.
pub(crate) fn maybe_flapping(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    known(cx, message).filter(move |alert| {
        let entry = cx.state.alert(*alert);
        let end = End::of(&entry.alert, cx.state.now.wall);
        // A flush records no end that is older than the message, or that is a restored alert's.
        let is_recordable =
            end.is_some_and(|end| end.seen_at >= message.as_of) && !entry.restored.is_unconfirmed;
        is_recordable
            && !entry.is_missing_from_a_group()
            && !has_ended(cx, &id.acknowledgement(), entry.nflog_hash)
    })
}

/// Returns the alerts that a message has repeated because an earlier one reached nobody. They may
/// be resolved, but no flush has found that.
pub(crate) fn repeated_pages(cx: &Context<'_>, message: &Message) -> impl Iterator<Item = AlertId> {
    let key = current_key(cx.state.config, message);
    known(cx, message).filter(move |alert| {
        let entry = cx.state.alert(*alert);
        !entry.is_missing_from_a_group()
            && cx.lost_messages(&key, entry.nflog_hash).any(|(id, earlier)| {
                (message.pending_since..message.as_of).contains(&earlier.as_of)
                    && !has_ended(cx, &id.acknowledgement(), entry.nflog_hash)
            })
    })
}

/// Returns whether a number has missed a call about an alert's last firing.
pub(crate) fn has_missed_call(
    cx: &Context<'_>,
    plan: &Plan,
    number: &str,
    copy: &NotificationAlert,
) -> bool {
    !called_numbers(&plan.integration).is_empty()
        && cx.records.messages().naming(copy.hash).any(|(_, call)| {
            is_sent_by(cx.state.config, call, &plan.log_key)
                && call.failed().any(|failed| failed.to == number)
                && !started_after(&copy.alert, call.as_of)
        })
}
