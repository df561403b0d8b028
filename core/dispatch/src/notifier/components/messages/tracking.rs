//! The life of a message's record: from the attempt that sent it until nothing needs it any more.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    sync::Arc,
    vec::Vec,
};
use core::{cmp::Reverse, time::Duration};

use campana_base::{hash::xxh64, time::Timestamp};
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::firing::{Cause, End, Evidence, Status},
    nflog::{
        Key, KeyKind,
        hashes::{has, sorted},
    },
    on_call::{
        message::{Message, MessageCopy, MessageId, Receipt, Replies},
        record::Id,
    },
};

use super::ringing;
use crate::{
    context::Context,
    delivery::{Plan, Role, SentMessage},
    notification_log::is_same_integration,
    notifier::facts::messages::{
        REPLY_REPORTED_FOR, TRACKED_PER_GROUP_MAX, hashes_of, is_repeating,
    },
    sender::hash_of,
};

/// Maximum messages that are tracked. The oldest ones beyond it end.
const TRACKED_MAX: usize = 2000;

/// Maximum alerts in the tracked messages of one group and integration. Older messages end, except
/// that the newest two always stay.
const TRACKED_ALERTS_PER_GROUP_MAX: usize = 1000;

/// How long a receipt is awaited. Some carriers send none, so the message then counts as delivered.
const RECEIPT_WAIT: Duration = Duration::from_secs(3600);

/// How long a message is kept, without polls, in case the end of its firings is revoked.
const REVOCATION_WAIT: Duration = Duration::from_secs(15 * 60);

/// A message that is still tracked.
pub(crate) struct Tracked {
    pub(crate) id: MessageId,
    pub(crate) message: Arc<Message>,
    /// Whether it is the newest of its group.
    pub(crate) is_newest: bool,
}

/// Records the messages of an attempt that have a receipt, take replies or can be canceled. Returns
/// their IDs.
pub(crate) fn record(cx: &mut Context<'_>, sent: &SentMessage) -> Vec<MessageId> {
    let now = cx.state.now.wall;
    let plan = &sent.plan;
    let key = &plan.log_key;
    let Some(follower) = plan.integration.kind.follower() else { return Vec::new() };
    let abilities = follower.abilities();
    let takes_replies = abilities.replies && cx.state.config.takes_replies(&key.receiver);

    let sent_as_firing = plan.notification.alerts.iter().filter(|copy| !copy.resolved);
    let (firing, mut resolved_since): (Vec<_>, Vec<_>) = sent_as_firing.partition(|copy| {
        let stored = cx.state.alerts.find_hashed(copy.fingerprint, copy.hash);
        // An old page is not about the firing that its alert may have now.
        plan.role != Role::OldSummary
            && stored.is_some_and(|id| !cx.state.alert(id).alert.is_resolved(now))
    });
    // No reply covers an alert that has resolved. The record needs it only if a failed receipt
    // could undo its delivery.
    if !abilities.receipts || !plan.role.carries_pages() {
        resolved_since.clear();
    }
    let alerts = firing.iter().chain(&resolved_since).map(|copy| (copy.hash, copy.fingerprint.0));
    let alerts = sorted(alerts.collect());
    let covers_until = firing.iter().map(|copy| copy.alert.starts_at.at).fold(plan.as_of, Ord::max);
    let has_ended = |copy| plan.role == Role::OldSummary || is_revived(cx, plan, copy);
    let revived = Vec::from_iter(resolved_since.iter().filter(|copy| has_ended(copy)));

    // The numbers of an SMS share a code. Other messages are answered one by one, and an edited one
    // may have a reaction already.
    let new = sent.references.chunks(if abilities.receipts { usize::MAX } else { 1 });
    let new = new.map(|references| (references, Replies::Awaited));
    let edited = sent.edits.chunks(1).map(|references| (references, Replies::Unchecked));
    let mut recorded = Vec::new();
    for (references, awaited) in new.chain(edited) {
        let replies = if firing.is_empty() {
            Replies::Closed
        } else if takes_replies {
            awaited
        } else if abilities.cancels {
            Replies::Ignored
        } else {
            Replies::Closed
        };
        if replies == Replies::Closed && !abilities.receipts {
            continue;
        }
        let receipt = if abilities.receipts { Receipt::Awaited } else { Receipt::Unknown };
        let copies = references.iter().cloned().map(|reference| MessageCopy {
            id: reference.id,
            to: reference.to,
            receipt: receipt.clone(),
        });
        let message = Message {
            key: key.clone(),
            origin: hash_of(&follower.origin()),
            as_of: plan.as_of,
            pending_since: pending_since(cx, plan),
            covers_until,
            alerts: alerts.clone(),
            is_follow_up: sent.is_follow_up,
            copies: copies.collect(),
            replies,
        };
        let hash = xxh64(format!("{key} {:?} {references:?}", plan.as_of).as_bytes());
        let id = MessageId::new(sent.code.unwrap_or(0), hash);
        cx.records.write_message(now, id, Some(message));
        let end = Evidence::Ended(End::new(now, now, Cause::Resolved));
        for copy in &revived {
            cx.records.update_messages(now, copy.hash, end, |_, other, _| other == id);
        }
        recorded.push(id);
    }
    recorded
}

/// Returns whether an alert that a plan has as firing had resolved before the plan was made. No
/// flush will record that end. One that has resolved during the request ends like any other.
fn is_revived(cx: &Context<'_>, plan: &Plan, copy: &NotificationAlert) -> bool {
    let stored = cx.state.find(copy).map(|id| &cx.state.alert(id).alert);
    let end = stored.and_then(|alert| End::of(alert, cx.state.now.wall));
    end.is_none_or(|end| end.seen_at < plan.as_of)
}

/// Returns since when the alerts of a plan have been pending. Those of a summary are pending under
/// the keys of their groups.
fn pending_since(cx: &Context<'_>, plan: &Plan) -> Timestamp {
    if plan.log_key.kind() != KeyKind::Summary {
        return cx.log.pending(&plan.log_key).map_or(plan.as_of, |pending| pending.since);
    }
    let members = cx.log.all_pending().filter(|(key, pending)| {
        is_same_integration(key, &plan.log_key)
            && pending.alerts.iter().any(|hash| has(&plan.hashes.firing, *hash))
    });
    members.map(|(_, pending)| pending.since).fold(plan.as_of, Ord::min)
}

/// Returns all recorded messages, in the order in which a [`Review`] takes them.
pub(crate) fn newest_first(cx: &Context<'_>) -> Vec<(MessageId, Arc<Message>)> {
    let all = cx.records.messages().iter();
    let mut all = Vec::from_iter(all.map(|(id, message)| (id, message.clone())));
    all.sort_by_key(|(_, message)| Reverse(message.as_of));
    all
}

pub(crate) fn is_receipt_overdue(message: &Message, now: Timestamp) -> bool {
    message.awaits_receipt() && now.since(message.as_of) > RECEIPT_WAIT
}

/// One pass over all messages, which ends those that need nothing more or are beyond the limits.
#[derive(Default)]
pub(crate) struct Review {
    /// The messages that stay, newest first.
    pub(crate) tracked: Vec<Tracked>,
    usage: BTreeMap<Quota, Usage>,
    /// The alerts of the newer messages whose receipts are awaited.
    awaited: BTreeSet<u64>,
}

/// The messages that share a limit.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Quota {
    key: Key,
    /// The retries to a dead number must not displace a message that can be answered.
    is_lost: bool,
}

struct Usage {
    messages: usize,
    alerts: usize,
    newest: Timestamp,
}

impl Review {
    /// Keeps or ends the next older message.
    pub(crate) fn add(&mut self, cx: &mut Context<'_>, id: MessageId, message: Arc<Message>) {
        let is_lost = message.failed().count() == message.copies.len();
        let quota = Quota { key: message.key.clone(), is_lost };
        let usage = self.usage.entry(quota).or_insert(Usage {
            messages: 0,
            alerts: 0,
            newest: message.as_of,
        });
        let has_room =
            usage.messages < TRACKED_PER_GROUP_MAX && usage.alerts < TRACKED_ALERTS_PER_GROUP_MAX;
        // A later summary is about other alerts, so it displaces no earlier one.
        let is_summary = matches!(message.key.kind(), KeyKind::Summary | KeyKind::OldPages);
        let fits = has_room || usage.messages < 2 || is_summary;
        // A failed receipt shows that the next message about a resolved alert is its last attempt.
        let precedes_awaited = message.failed().next().is_some()
            && hashes_of(&message).any(|hash| self.awaited.contains(&hash));
        let stays = precedes_awaited || is_needed(cx, id, &message);
        if fits && self.tracked.len() < TRACKED_MAX && stays {
            if message.awaits_receipt() {
                self.awaited.extend(hashes_of(&message));
            }
            usage.messages += 1;
            usage.alerts += message.alerts.len();
            let is_newest = message.as_of == usage.newest;
            self.tracked.push(Tracked { id, message, is_newest });
        } else {
            cx.records.write_message(cx.state.now.wall, id, None);
        }
    }
}

/// Returns whether anything can still happen to a message.
fn is_needed(cx: &Context<'_>, id: MessageId, message: &Message) -> bool {
    let now = cx.state.now.wall;
    if cx.records.get(&Id::Message(id)).is_none_or(|record| record.expires_at <= now) {
        return false;
    }
    let repeats = is_repeating(cx.state.config, message, now);
    if message.awaits_receipt() || (repeats && !ringing::is_canceled_with_group(cx, message)) {
        return true;
    }
    // Otherwise it matters only while one of its firings lasts.
    let acknowledgements = cx.records.acknowledgements();
    let acknowledgement = id.acknowledgement();
    let has_ended = |hash| {
        acknowledgements.end_by_id(&acknowledgement, hash).is_some_and(|end| {
            end.status == Status::Sent || (end.holds() && now.since(end.seen_at) > REVOCATION_WAIT)
        })
    };
    let is_unsettled =
        repeats || message.replies <= Replies::Awaited || message.failed().next().is_some();
    // A late reply is reported with the alerts of its message.
    let may_get_late_reply = id.code() != 0 && now.since(message.as_of) < REPLY_REPORTED_FOR;
    let is_acknowledged = acknowledgements.get(&acknowledgement).is_some_and(|by| now < by.ends_at);
    (is_unsettled || may_get_late_reply || is_acknowledged) && !hashes_of(message).all(has_ended)
}
