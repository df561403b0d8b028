//! Replies: the codes in messages, and the acknowledgements that replies create.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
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
        notifier::{Notifier, Report},
        on_call::acknowledge,
    },
    hash::{xxh64, xxh64_seeded},
    history::audit::{AuditRecord, Outcome},
    label::{Matcher, Matchers, Op},
    nflog::notified::CLOCK_SKEW_MAX,
    notify::follow::Reply,
    on_call::{
        AcknowledgementDraft,
        message::{Message, MessageId, Replies},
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
        let seed = xxh64(format!("{} {:?}", plan.log_key, plan.notification.tick).as_bytes());
        let mut codes = (0..2 * CODE_TRIES_MAX).map(|index| {
            let first = if index < CODE_TRIES_MAX { 1000 } else { 100_000 };
            (first + xxh64_seeded(&index.to_le_bytes(), seed) % (9 * first)) as u32
        });
        let reserved = &mut self.following.codes;
        let code = codes.find(|code| match reserved.get(code) {
            Some((owner, _)) => *owner == seed,
            None => !cx.records.has_reply_code(*code),
        })?;
        reserved.insert(code, (seed, cx.state.now.instant + CODE_RESERVED_FOR));
        self.schedule_round(cx.state.now);
        Some(code.to_string().into())
    }

    /// Acknowledges the firings of a message if one of the replies, newest first, is meant for it.
    pub(super) fn on_replies(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        replies: &[Reply],
        needs_code: bool,
    ) {
        let (now, config, new_id) = (cx.state.now.wall, cx.state.config, id.acknowledgement());
        let Some(message) = cx.records.messages().get(id).cloned() else { return };
        let is_meant = |reply: &&Reply| {
            !needs_code
                || id.code() != 0
                    && reply.codes.contains(&id.code())
                    && message.copies.iter().any(|it| it.to == reply.from)
                    && reply.at.is_none_or(|at| at + CLOCK_SKEW_MAX >= message.as_of)
        };
        let Some(reply) = replies.iter().rfind(is_meant) else { return };
        if message.replies != Replies::Awaited || !config.takes_replies(&message.key.receiver) {
            return;
        }
        let alerts = Vec::from_iter(unanswered(cx, id, &message));
        let alerts: Vec<_> = alerts.into_iter().map(|it| cx.state.alert(it)).collect();
        if !alerts.is_empty() && cx.records.acknowledgements().get(&new_id).is_none() {
            let via = format!("{}/{}", message.key.receiver, integration_id_of(&message.key));
            let owner = config.extensions().schedules.owner(&message.key.receiver);
            let (author, comment) = (
                owner.map_or_else(|| author(config, reply), |it| it.to_string()),
                format!("Reply to {via}"),
            );
            let sets = [matchers(&alerts)].into();
            let draft = AcknowledgementDraft::new(sets, (*author).into(), comment.into(), None);
            let object = describe(&new_id, &draft.matcher_sets);
            let mut audit = AuditRecord::new(Some(&author), via, ACKNOWLEDGE, &object);
            match acknowledge::store(now, (new_id, &draft), alerts.into_iter(), config, cx.records)
            {
                Ok(new) => audit.facts.ends_at = Some(new.ends_at),
                Err(error) => audit = audit.ended(Outcome::Failed, &error.to_string()),
            }
            self.reports.push_back(Report::Replied(Box::new(audit)));
        }
        advance(cx, id, Replies::Closed);
    }
}

/// Returns the name under which a reply is recorded. Every reader sees it, so access rules mask
/// most of a phone number.
fn author(config: &Config, reply: &Reply) -> String {
    let name = printable(&reply.from);
    match name.strip_prefix('+').filter(|it| it.is_ascii() && config.access_rules().is_some()) {
        Some(digits) => format!("phone ending in {}", &digits[digits.len().saturating_sub(4)..]),
        None => name,
    }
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
