//! Follows messages after a service has accepted them: records them, [polls](polls) for their
//! [receipts] and [replies], and ends them. Also sends the [notices] of acknowledgements and
//! [handoffs].
//!
//! The records are shared, so every member can poll. The state here is lost at a restart.

mod backoff;
mod handoffs;
mod inbox;
mod notices;
mod polls;
pub(super) mod receipts;
pub(super) mod replies;
mod ringing;

use alloc::{collections::BTreeMap, format, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

use self::{notices::Notices, polls::Polls};
use super::Notifier;
use crate::{
    alert::firing::{self, End, Evidence, POST_SPREAD, Status},
    config::Config,
    delivery::{DeliveryPurpose, Ids, Plan, SentMessage},
    digest_key::SUMMARY_KEY,
    engine::{
        context::Context,
        notification_log::{group_key, is_same_integration},
    },
    hash::{Fingerprint, xxh64, xxh64_seeded},
    id::{AlertId, DeliveryId},
    label::Labels,
    nflog::{
        Key,
        hashes::{has, sorted},
    },
    notify::{Integration, Notification},
    on_call::{
        message::{Message, MessageCopy, MessageId, Receipt, Replies},
        record::{Content, Id},
        store::Changed,
    },
    time::{Instant, Timestamp, earliest},
};

/// Maximum messages that are followed. The oldest ones beyond it end.
const FOLLOWED_MAX: usize = 2000;

/// Maximum followed messages of one group and integration, and of the alerts in them. Older
/// messages end, except that the newest two always stay.
const FOLLOWED_PER_GROUP_MAX: usize = 16;
const FOLLOWED_ALERTS_PER_GROUP_MAX: usize = 1000;

/// How long a receipt is awaited. Some carriers send none, so the message then counts as delivered.
const RECEIPT_WAIT: Duration = Duration::from_secs(3600);

/// How long Pushover repeats a message at most.
const REPEATS_FOR: Duration = Duration::from_secs(3 * 3600);

/// How long a message is kept, without polls, in case the end of its firings is revoked.
const REVOCATION_WAIT: Duration = Duration::from_secs(15 * 60);

/// The state of polls and notices.
#[derive(Debug, Default)]
pub(super) struct Following {
    next_at: Option<Instant>,
    polls: Polls,
    notices: Notices,
    handoffs: handoffs::Handoffs,
    /// The reply codes of recent attempts, each with the hash of its notification and its expiry.
    codes: BTreeMap<u32, (u64, Instant)>,
    /// The messages whose receipts a peer has read, in their old and new versions.
    merged: Vec<(MessageId, Arc<Message>, Option<Arc<Message>>)>,
    /// Since when the reply to a message has waited for alerts that this member lacks.
    postponed: BTreeMap<MessageId, Instant>,
    /// The alerts that were just acknowledged.
    acknowledged: Vec<u64>,
}

impl Following {
    pub(super) const fn next_at(&self) -> Option<Instant> {
        self.next_at
    }

    fn wake_at(&mut self, at: Instant) {
        self.next_at = earliest(self.next_at, Some(at));
    }
}

impl Notifier {
    /// Continues with the restored records.
    pub(in crate::engine) fn resume_following(&mut self, cx: &Context<'_>) {
        if !cx.records.messages().is_empty() {
            self.schedule_round(cx.state.now);
        }
        cx.records.acknowledgements().iter().for_each(|it| self.schedule_notices(cx, it, false));
    }

    /// Applies a new configuration, which may have a working token or another person on call.
    pub(in crate::engine) fn configure_following(&mut self, now: Instant, config: &Config) {
        self.following.polls.backoff.forget_refusals();
        self.check_handoffs(now, config);
    }

    /// Schedules the work that follows from a changed record.
    pub(in crate::engine) fn on_record(&mut self, cx: &Context<'_>, changed: &Changed) {
        let (now, Some(record)) = (cx.state.now, cx.records.get(&changed.id)) else { return };
        match (&changed.id, &changed.old, &record.content) {
            (Id::Message(id), old, Content::Message(new)) => {
                self.schedule_round(now);
                let sent = new.as_ref().filter(|_| old.is_none() && !changed.is_shared);
                if let Some(it) =
                    sent.and_then(|it| integration_of(cx.state.config, it)?.kind.follower())
                {
                    self.following.polls.backoff.on_accepted(now.instant, hash_of(&it.account()));
                }
                // A returning member takes older failures from the notification log.
                if let Some(Content::Message(Some(old))) = old
                    && old.awaits_receipt()
                    && !changed.is_shared
                    && now.wall.since(record.timestamp) < self.peer_timeout
                {
                    self.following.merged.push((*id, old.clone(), new.clone()));
                    self.following.wake_at(now.instant);
                }
            }
            (Id::Override(_), ..) => {
                self.fallbacks.on_override(now.instant);
                self.check_handoffs(now.instant, cx.state.config);
            }
            (Id::Handoff(_), ..) if !changed.is_shared => {
                self.check_handoffs(now.instant, cx.state.config);
            }
            (_, None, Content::Acknowledgement(new)) => {
                self.schedule_notices(cx, new, changed.is_shared);
                if !cx.records.messages().is_empty() {
                    self.following.acknowledged.extend(&*new.alerts);
                    self.following.wake_at(now.instant);
                }
            }
            _ => {}
        }
    }

    #[inline]
    pub(in crate::engine) fn is_following_due(&self, now: Instant) -> bool {
        self.following.next_at.is_some_and(|at| at <= now) && !self.is_stopping
    }

    /// Starts the polls, notices and redials that are due. Poll afterwards.
    #[cold]
    pub(in crate::engine) fn follow(&mut self, cx: &mut Context<'_>, ids: &mut Ids) {
        self.following.next_at = None;
        for (id, old, new) in core::mem::take(&mut self.following.merged) {
            self.on_receipts(cx, id, &old, new.as_deref(), true);
        }
        let acknowledged = sorted(core::mem::take(&mut self.following.acknowledged));
        replies::close_acknowledged(cx, &acknowledged);
        self.redial(cx);
        self.await_redials();
        self.send_notices(cx);
        self.send_handoffs(cx);
        self.run_round(cx, ids);
    }

    pub(super) fn await_redials(&mut self) {
        self.following.next_at = earliest(self.following.next_at, self.limits.redials.next_at());
    }

    /// Records the messages of an attempt, if there is a reason to follow them.
    #[cold]
    pub(super) fn on_sent(&mut self, cx: &mut Context<'_>, id: DeliveryId, sent: SentMessage) {
        let (now, plan, key) = (cx.state.now, &sent.plan, &sent.plan.log_key);
        let Some(follower) = plan.integration.kind.follower() else { return };
        self.following.polls.backoff.on_accepted(now.instant, hash_of(&follower.account()));
        let can = follower.abilities();
        let takes_replies = can.replies && cx.state.config.takes_replies(&key.receiver);
        if plan.errand == DeliveryPurpose::Test && !self.is_handoff(id) {
            if !self.is_stopping && self.tests.await_polls(now.instant, id, &sent, takes_replies) {
                self.schedule_round(now);
            }
            return;
        }
        let sent_as_firing = plan.notification.alerts.iter().filter(|it| !it.resolved);
        let (firing, mut ended): (Vec<_>, Vec<_>) = sent_as_firing.partition(|copy| {
            let stored = cx.state.alerts.find_hashed(copy.fingerprint, copy.hash);
            stored.is_some_and(|it| !cx.state.alert(it).alert.is_resolved(now.wall))
        });
        // No reply covers an alert that has ended, but a failed receipt undoes its delivery too.
        ended.retain(|_| can.receipts && plan.errand != DeliveryPurpose::Test);
        let alerts = firing.iter().chain(&ended).map(|it| (it.hash, it.fingerprint.0));
        let alerts = sorted(alerts.collect());
        let covers_until = firing.iter().map(|it| it.alert.starts_at.at).fold(plan.as_of, Ord::max);
        // An alert that has resolved during the request ends like any other, with a flush.
        ended.retain(|copy| {
            let stored = cx.state.find(copy).map(|it| &cx.state.alert(it).alert);
            stored.and_then(|it| End::of(it, now.wall)).is_none_or(|it| it.seen_at < plan.as_of)
        });
        // The numbers of an SMS share a code. Other messages are answered one by one, and an edited
        // one may have a reaction already.
        let new = sent.references.chunks(if can.receipts { usize::MAX } else { 1 });
        let edited = sent.edits.chunks(1).map(|it| (it, Replies::Unchecked));
        for (references, awaited) in new.map(|it| (it, Replies::Awaited)).chain(edited) {
            let replies = match takes_replies {
                _ if firing.is_empty() => Replies::Closed,
                true => awaited,
                false if can.cancels => Replies::Ignored,
                false => Replies::Closed,
            };
            if replies == Replies::Closed && !can.receipts {
                continue;
            }
            let hash = xxh64(format!("{key} {:?} {references:?}", plan.as_of).as_bytes());
            let receipt = || if can.receipts { Receipt::Awaited } else { Receipt::Unknown };
            let copies = references.iter().cloned();
            let message = Message {
                key: key.clone(),
                origin: hash_of(&follower.origin()),
                as_of: plan.as_of,
                pending_since: pending_since(cx, plan),
                covers_until,
                alerts: alerts.clone(),
                is_follow_up: sent.is_follow_up,
                copies: copies
                    .map(|it| MessageCopy { id: it.id, to: it.to, receipt: receipt() })
                    .collect(),
                replies,
            };
            let id = MessageId::new(sent.code.unwrap_or(0), hash);
            cx.records.write_message(now.wall, id, Some(message));
            if cx.state.config.queues_calls(key) {
                self.limits.calls.placed.insert(id, now.instant);
            }
            let end = Evidence::Ended(End::new(now.wall, now.wall, firing::Cause::Resolved));
            for copy in &ended {
                cx.records.update_messages(now.wall, copy.hash, end, |_, it, _| it == id);
            }
        }
    }

    /// Ends the messages that need nothing more, and those beyond the limits. Returns the others,
    /// newest first, each with whether it is the newest of its group.
    fn review(&mut self, cx: &mut Context<'_>) -> Vec<(MessageId, Arc<Message>, bool)> {
        let now = cx.state.now.wall;
        let mut all: Vec<_> =
            cx.records.messages().iter().map(|(id, it)| (id, it.clone())).collect();
        all.sort_by_key(|(_, it)| Reverse(it.as_of));
        let (mut open, mut sizes) = (Vec::new(), BTreeMap::<_, (usize, usize, Timestamp)>::new());
        for (id, mut message) in all {
            if message.awaits_receipt() && now.since(message.as_of) > RECEIPT_WAIT {
                self.set_receipt(cx, id, None, &Receipt::Unknown);
                message = cx.records.messages().get(id).cloned().unwrap_or(message);
            }
            // The retries to a dead number must not displace a message that can be answered.
            let is_lost = message.failed().count() == message.copies.len();
            let (count, alerts, newest) =
                sizes.entry((message.key.clone(), is_lost)).or_insert((0, 0, message.as_of));
            // A later summary is about other alerts.
            let fits = *message.key.group_key == *SUMMARY_KEY
                || *count < FOLLOWED_PER_GROUP_MAX && *alerts < FOLLOWED_ALERTS_PER_GROUP_MAX;
            if (fits || *count < 2) && open.len() < FOLLOWED_MAX && !is_over(cx, id, &message) {
                (*count, *alerts) = (*count + 1, *alerts + message.alerts.len());
                let is_newest = message.as_of == *newest;
                open.push((id, message, is_newest));
            } else {
                cx.records.write_message(now, id, None);
            }
        }
        open
    }

    /// Builds a notification of some alerts, as the templates of a key's integration would see it.
    fn notification_of(&self, cx: &mut Context<'_>, key: &Key, alerts: &[AlertId]) -> Notification {
        let config = cx.state.config;
        let group = alerts.first().and_then(|id| {
            let entry = cx.state.alert(*id);
            let mut routes = entry.routes.iter().map(|it| config.tree.route(*it));
            let route = routes.find(|it| group_key(it, entry) == key.group_key)?;
            let labels = entry.alert.labels.clone();
            cx.state.groups.find(route, &labels)
        });
        let group = group.and_then(|id| cx.state.groups.get(id));
        Notification {
            receiver: key.receiver.clone(),
            group_key: key.group_key.clone(),
            group_labels: group.map_or_else(Labels::empty, |it| it.labels.clone()),
            route_labels: group.map_or_else(Labels::empty, |it| it.route_labels.clone()),
            alerts: cx.state.copy(alerts),
            external_url: self.external_url.clone(),
            tick: cx.state.now.wall,
            flush: 0,
        }
    }
}

/// Returns since when the alerts of a plan have been pending. Those of a summary are pending under
/// the keys of their groups.
fn pending_since(cx: &Context<'_>, plan: &Plan) -> Timestamp {
    if *plan.log_key.group_key != *SUMMARY_KEY {
        return cx.log.pending(&plan.log_key).map_or(plan.as_of, |it| it.since);
    }
    let members = cx.log.all_pending().filter(|(key, it)| {
        is_same_integration(key, &plan.log_key)
            && it.owed.iter().any(|hash| has(&plan.hashes.firing, *hash))
    });
    members.map(|(_, it)| it.since).fold(plan.as_of, Ord::min)
}

fn is_over(cx: &Context<'_>, id: MessageId, message: &Message) -> bool {
    let (now, acknowledgement) = (cx.state.now.wall, id.acknowledgement());
    if cx.records.get(&Id::Message(id)).is_none_or(|it| it.expires_at <= now) {
        return true;
    }
    let has_ended = |hash| {
        let end = cx.records.acknowledgements().end_by_id(&acknowledgement, hash);
        end.is_some_and(|it| {
            it.status == Status::Sent || it.holds() && now.since(it.seen_at) > REVOCATION_WAIT
        })
    };
    let repeats = is_repeating(cx.state.config, message, now);
    let is_needed = repeats
        || message.replies <= Replies::Awaited
        || message.failed().next().is_some()
        // A late reply is reported with the alerts of its message.
        || id.code() != 0 && now.since(message.as_of) < inbox::REPORTED_FOR
        || cx.records.acknowledgements().get(&acknowledgement).is_some_and(|it| now < it.ends_at);
    !(message.awaits_receipt()
        || repeats && !ringing::is_canceled_with_group(cx, message)
        || is_needed && !message.alerts.iter().all(|it| has_ended(it.0)))
}

/// Returns whether the service may still be repeating a message.
fn is_repeating(config: &Config, message: &Message, now: Timestamp) -> bool {
    let follower = integration_of(config, message).and_then(|it| it.kind.follower());
    message.replies != Replies::Closed
        && now.since(message.as_of) < REPEATS_FOR
        && follower.is_some_and(|it| it.abilities().cancels)
}

/// Returns the integration that has sent a message. A reload may have moved or removed it.
pub(super) fn integration_of<'a>(
    config: &'a Config,
    message: &Message,
) -> Option<&'a Arc<Integration>> {
    let same = config.receiver(&message.key.receiver)?.integrations.iter().filter(|it| {
        *it.name == *message.key.integration
            && it.kind.follower().is_some_and(|it| hash_of(&it.origin()) == message.origin)
    });
    same.min_by_key(|it| it.index != message.key.index)
}

/// Returns the alerts of a message that this member knows, firing or not.
fn known(cx: &Context<'_>, message: &Message) -> impl Iterator<Item = AlertId> {
    message.alerts.iter().filter_map(|it| cx.state.alerts.find_hashed(Fingerprint(it.1), it.0))
}

/// Returns the alerts of a message that are [`still_firing`], and that nobody has acknowledged.
pub(super) fn unanswered(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    still_firing(cx, id, message).filter(|it| !is_acknowledged(cx, cx.state.alert(*it).nflog_hash))
}

/// Returns the alerts that are still in the firing that a message has reported.
fn still_firing(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    let acknowledgement = id.acknowledgement();
    let spread = if cx.has_peers() { POST_SPREAD } else { Duration::ZERO };
    known(cx, message).filter(move |it| {
        let entry = cx.state.alert(*it);
        let covers_until = || cx.records.covers_until(id, message, entry.nflog_hash);
        !entry.alert.is_resolved(cx.state.now.wall)
            && (firing::started_by(entry, message.covers_until + spread)
                || firing::started_by(entry, covers_until() + spread))
            && !has_ended(cx, &acknowledgement, entry.nflog_hash)
    })
}

/// Returns whether one alert of a message fires, and no flush has found it resolved since.
pub(super) fn fires_still(cx: &Context<'_>, id: MessageId, message: &Message, hash: u64) -> bool {
    let alert = message.fingerprint(hash).and_then(|it| cx.state.alerts.find_hashed(it, hash));
    alert.is_some_and(|it| !cx.state.alert(it).alert.is_resolved(cx.state.now.wall))
        && !has_ended(cx, &id.acknowledgement(), hash)
}

fn has_ended(cx: &Context<'_>, acknowledgement: &Arc<str>, hash: u64) -> bool {
    cx.records.acknowledgements().end_by_id(acknowledgement, hash).is_some_and(|it| it.holds())
}

pub(super) fn is_acknowledged(cx: &Context<'_>, hash: u64) -> bool {
    cx.records.acknowledgements().covers(hash, cx.state.now.wall)
}

fn hash_of(parts: &[&str]) -> u64 {
    parts.iter().fold(0, |hash, part| xxh64_seeded(part.as_bytes(), hash))
}
