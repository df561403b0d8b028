//! Replies: the codes in messages, and the acknowledgements that replies create.
//!
//! A reply covers the alerts of its message that still fire, unless a flush has found them resolved
//! since. It counts once.

use alloc::{
    boxed::Box, collections::BTreeMap, format, string::ToString as _, sync::Arc, vec::Vec,
};
use core::time::Duration;

use super::{has_ended, is_acknowledged, is_repeating, notices::printable, unanswered};
use crate::{
    alert,
    config::Config,
    delivery::Plan,
    engine::{
        access::{ACKNOWLEDGE, describe},
        context::Context,
        naming::integration_id_of,
        notification_log::is_outside,
        notifier::{Notifier, Report},
        on_call::acknowledge,
    },
    hash::{Fingerprint, xxh64, xxh64_seeded},
    history::{
        audit::{AuditRecord, Outcome},
        detail::IgnoredReply,
    },
    label::{Matcher, Matchers, Op},
    nflog::Key,
    notify::follow::Reply,
    on_call::{
        AcknowledgementDraft,
        message::{IgnoreReason, Message, MessageId, Replies},
    },
};

/// How long a code stays reserved for the retries of its notification.
const CODE_RESERVED_FOR: Duration = Duration::from_secs(5 * 60);

/// How many codes of four digits are tried, and then of six. If all are taken, the SMS has none.
const CODE_TRIES_MAX: u64 = 16;

/// Maximum labels, and bytes of each, in the matchers of a reply's acknowledgement. They only
/// describe it, so the others are left out.
const MATCHERS_MAX: usize = 16;
const MATCHER_BYTES_MAX: usize = 200;

/// How long a reply waits for alerts that this member lacks: a peer may have them, and Prometheus
/// sends them again within a minute.
const MISSING_ALERTS_WAIT: Duration = Duration::from_secs(90);

/// A reply that has created an acknowledgement.
#[derive(Debug)]
pub(in crate::engine) struct AcceptedReply {
    pub(in crate::engine) receiver: Arc<str>,
    pub(in crate::engine) id: Arc<str>,
    pub(in crate::engine) alerts: Vec<Fingerprint>,
}

/// The result of a reply to one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Accepted,
    /// Its alerts are not established yet, so a later poll reads it again.
    Postponed,
    Ignored(IgnoreReason),
}

impl Notifier {
    /// Returns a code that no other recent message has, if a reply to this one needs it.
    #[cold]
    pub(in crate::engine::notifier) fn reply_code(
        &mut self,
        cx: &Context<'_>,
        plan: &Plan,
    ) -> Option<Arc<str>> {
        plan.integration.kind.follower().filter(|it| {
            it.abilities().inbox && cx.state.config.takes_replies(&plan.log_key.receiver)
        })?;
        plan.notification.alerts.iter().find(|it| !it.resolved && !is_acknowledged(cx, it.hash))?;
        // Two members can send different alerts at the same instant.
        let alerts = plan.notification.alerts.iter().filter(|it| !it.resolved);
        let seed = xxh64(format!("{} {:?}", plan.log_key, plan.notification.tick).as_bytes());
        let seed = alerts.fold(seed, |seed, it| seed ^ it.hash);
        let mut codes = (0..2 * CODE_TRIES_MAX).map(|index| {
            let first = if index < CODE_TRIES_MAX { 1000 } else { 100_000 };
            (first + xxh64_seeded(&index.to_le_bytes(), seed) % (9 * first)) as u32
        });
        let reserved = &mut self.following.codes;
        let code = codes.find(|code| match reserved.get(code) {
            Some((owner, _)) => *owner == seed,
            None => cx.records.with_reply_code(*code).next().is_none(),
        })?;
        reserved.insert(code, (seed, cx.state.now.instant + CODE_RESERVED_FOR));
        self.schedule_round(cx.state.now);
        Some(code.to_string().into())
    }

    /// Handles the reactions to a message, newest first. `before` is its state before the poll, and
    /// `is_complete` says that the poll has read them all.
    pub(super) fn on_reactions(
        &mut self,
        cx: &mut Context<'_>,
        (id, before): (MessageId, Replies),
        replies: &[Reply],
        is_complete: bool,
    ) {
        let message = cx.records.messages().get(id).filter(|it| it.replies <= Replies::Awaited);
        let Some(message) = message.cloned() else { return };
        let answer = match (replies.last(), before) {
            (None, Replies::Unchecked) if is_complete => return on_edit_checked(cx, id, &message),
            (None, _) => return,
            (Some(_), Replies::Unchecked) => Answer::Ignored(IgnoreReason::BeforeEdit),
            (Some(reply), _) => self.answer(cx, id, reply),
        };
        if let (Answer::Ignored(reason), Some(reply)) = (answer, replies.last()) {
            let alerts = message.alerts.iter().map(|it| it.0);
            let open = alerts.filter(|it| !is_acknowledged(cx, *it)).collect::<Vec<_>>();
            // An edit keeps the mark that has acknowledged the alerts.
            if !open.is_empty() {
                self.report_ignored(cx, &message.key, reply, reason, open);
            }
            advance(cx, id, Replies::Closed);
        }
    }

    /// Acknowledges the firings of the message that a reply is meant for.
    pub(super) fn answer(&mut self, cx: &mut Context<'_>, id: MessageId, reply: &Reply) -> Answer {
        let (now, config) = (cx.state.now.instant, cx.state.config);
        let message = cx.records.messages().get(id).filter(|it| {
            it.replies == Replies::Awaited
                && config.takes_replies(&it.key.receiver)
                && cx.records.acknowledgements().get(&id.acknowledgement()).is_none()
        });
        let Some(message) = message.cloned() else { return Answer::Ignored(why_closed(cx, id)) };
        let (is_missing, may_flap) = doubts(cx, id, &message);
        if is_missing
            && now < *self.following.postponed.entry(id).or_insert(now) + MISSING_ALERTS_WAIT
        {
            return Answer::Postponed;
        }
        let is_open = unanswered(cx, id, &message).next().is_some();
        let answer = match is_open {
            true => self.acknowledge_message(cx, id, &message, reply),
            false if may_flap => return Answer::Postponed,
            false if is_missing => return Answer::Ignored(IgnoreReason::UnknownAlerts),
            false if is_answered(cx, id, &message) => Answer::Ignored(IgnoreReason::Acknowledged),
            false => Answer::Ignored(IgnoreReason::Resolved),
        };
        advance(cx, id, Replies::Closed);
        answer
    }

    fn acknowledge_message(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        message: &Message,
        reply: &Reply,
    ) -> Answer {
        let (now, config, key) = (cx.state.now.wall, cx.state.config, &message.key);
        let alerts = Vec::from_iter(unanswered(cx, id, message));
        let alerts: Vec<_> = alerts.into_iter().map(|it| cx.state.alert(it)).collect();
        let (id, via) =
            (id.acknowledgement(), format!("{}/{}", key.receiver, integration_id_of(key)));
        let (author, comment) = (author(config, key, reply), format!("Reply to {via}"));
        let sets = [matchers(&alerts)].into();
        let draft = AcknowledgementDraft::new(sets, author.clone(), comment.into(), None);
        let mut audit =
            AuditRecord::new(Some(&author), via, ACKNOWLEDGE, &describe(&id, &draft.matcher_sets));
        let stored = acknowledge::store(
            now,
            (id.clone(), &draft),
            alerts.iter().copied(),
            config,
            cx.records,
        );
        let answer = match stored {
            Ok(new) => {
                audit.facts.ends_at = Some(new.ends_at);
                let alerts = alerts.iter().map(|it| it.fingerprint).collect();
                let accepted = AcceptedReply { receiver: key.receiver.clone(), id, alerts };
                self.reports.push_back(Report::ReplyAccepted(Box::new(accepted)));
                Answer::Accepted
            }
            Err(error) => {
                audit = audit.ended(Outcome::Failed, &error.to_string());
                Answer::Ignored(IgnoreReason::Failed)
            }
        };
        self.reports.push_back(Report::Audited(Box::new(audit)));
        answer
    }

    /// Says in the log, and in the timelines of some alerts, that a reply has acknowledged nothing.
    pub(super) fn report_ignored(
        &mut self,
        cx: &Context<'_>,
        key: &Key,
        reply: &Reply,
        reason: IgnoreReason,
        alerts: Vec<u64>,
    ) {
        self.reports.push_back(Report::ReplyIgnored(Box::new(IgnoredReply {
            author: author(cx.state.config, key, reply),
            receiver: key.receiver.clone(),
            integration: integration_id_of(key).to_string().into(),
            alerts,
            reason,
        })));
    }
}

/// Takes an edited message that has no check mark. A later mark is for this text only.
fn on_edit_checked(cx: &mut Context<'_>, id: MessageId, edit: &Message) {
    advance(cx, id, Replies::Awaited);
    let is_replaced = |it: &Message| {
        it.as_of < edit.as_of && it.origin == edit.origin && it.copies == edit.copies
    };
    let replaced = cx.records.messages().iter().filter(|it| is_replaced(it.1));
    for id in Vec::from_iter(replaced.map(|it| it.0)) {
        advance(cx, id, Replies::Closed);
    }
}

/// Returns whether this member lacks an open alert of a message, and whether one has resolved since
/// the last flush, and so may fire again without a new message.
fn doubts(cx: &Context<'_>, id: MessageId, message: &Message) -> (bool, bool) {
    let (now, id) = (cx.state.now.wall, id.acknowledgement());
    let open =
        message.alerts.iter().filter(|it| !has_ended(cx, &id, it.0) && !is_acknowledged(cx, it.0));
    let stored = open.map(|it| cx.state.alerts.find_hashed(Fingerprint(it.1), it.0));
    let may_flap = |it: &alert::Entry| it.alert.is_resolved(now) && !is_outside(now, it);
    (stored.clone().any(|it| it.is_none()), stored.flatten().any(|it| may_flap(cx.state.alert(it))))
}

/// Returns why a message takes no more replies.
fn why_closed(cx: &Context<'_>, id: MessageId) -> IgnoreReason {
    let (alerts, id) = (alerts_of(cx, id), id.acknowledgement());
    match alerts.iter().find(|it| !is_acknowledged(cx, **it)) {
        _ if alerts.is_empty() => IgnoreReason::Closed,
        None => IgnoreReason::Acknowledged,
        Some(_) if alerts.iter().all(|it| has_ended(cx, &id, *it)) => IgnoreReason::Resolved,
        Some(_) => IgnoreReason::Closed,
    }
}

/// Returns the alerts of a message, as far as its records still have them.
pub(super) fn alerts_of(cx: &Context<'_>, id: MessageId) -> Vec<u64> {
    match cx.records.messages().get(id) {
        Some(message) => message.alerts.iter().map(|it| it.0).collect(),
        None => cx.records.acknowledgements().alerts_of(&id.acknowledgement()).collect(),
    }
}

/// Returns the name under which a reply is recorded. Every reader sees it, so most of a phone
/// number is masked under access rules, and if it comes from an environment variable.
pub(super) fn author(config: &Config, key: &Key, reply: &Reply) -> Arc<str> {
    if let Some(owner) = config.extensions().schedules.owner(&key.receiver) {
        return owner.clone();
    }
    let name = printable(&reply.from);
    let is_masked = config.access_rules().is_some() || config.expanded.hide(&name) != name;
    match name.strip_prefix('+').filter(|it| it.is_ascii() && is_masked) {
        Some(digits) => format!("phone ending in {}", &digits[digits.len().saturating_sub(4)..]),
        None => name,
    }
    .into()
}

/// Returns matchers for the labels that some alerts share.
fn matchers(alerts: &[&alert::Entry]) -> Matchers {
    let common = alerts[0].alert.labels.iter().filter(|(name, value)| {
        name.len() + value.len() <= MATCHER_BYTES_MAX
            && alerts.iter().all(|it| it.alert.labels.get(name) == Some(value))
    });
    let common = common.filter_map(|(name, value)| Matcher::new(name, Op::Equal, value).ok());
    let mut all: Vec<_> = common.take(MATCHERS_MAX).collect();
    if all.is_empty() {
        all.extend(Matcher::new("alertname", Op::Regex, "(?s).*"));
    }
    Matchers::new(all)
}

pub(super) fn advance(cx: &mut Context<'_>, id: MessageId, replies: Replies) {
    if let Some(old) = cx.records.messages().get(id).filter(|it| it.replies < replies) {
        let new = Message { replies, ..Message::clone(old) };
        cx.records.write_message(cx.state.now.wall, id, Some(new));
    }
}

/// Returns whether all alerts of a message that still fire are acknowledged. If none does, the
/// firing alerts of its group count.
fn is_answered(cx: &Context<'_>, id: MessageId, message: &Message) -> bool {
    let id = id.acknowledgement();
    let mut own = message.alerts.iter().map(|it| it.0).filter(|it| !has_ended(cx, &id, *it));
    if own.clone().next().is_some() {
        return own.all(|it| is_acknowledged(cx, it));
    }
    let group = cx.log.get(&message.key).filter(|it| !it.firing.is_empty());
    group.is_some_and(|entry| entry.firing.iter().all(|it| is_acknowledged(cx, *it)))
}

/// Stops taking replies to a message that is answered, and returns its state. An unread reply
/// would otherwise renew the acknowledgement when that ends.
pub(super) fn review(cx: &mut Context<'_>, id: MessageId, message: &Message) -> Replies {
    if message.replies > Replies::Awaited || !is_answered(cx, id, message) {
        return message.replies;
    }
    let repeats = is_repeating(cx.state.config, message, cx.state.now.wall);
    let state = if repeats { Replies::Ignored } else { Replies::Closed };
    advance(cx, id, state);
    state
}

/// [Reviews](review) the messages of alerts that were just acknowledged.
pub(super) fn close_acknowledged(cx: &mut Context<'_>, hashes: &[u64]) {
    let all = hashes.iter().flat_map(|it| cx.records.messages().naming(*it));
    for (id, message) in BTreeMap::from_iter(all.map(|(id, it)| (id, it.clone()))) {
        review(cx, id, &message);
    }
}
