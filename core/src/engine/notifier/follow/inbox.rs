//! The replies in an inbox, which name their messages by codes.
//!
//! Reading consumes nothing, so every poll of every member finds the same replies again. Shared
//! records say which have been used, and which have been reported as ignored.

use alloc::{collections::BTreeMap, vec::Vec};
use core::{cell::LazyCell, time::Duration};

use super::{
    hash_of,
    replies::{Answer, alerts_of, author},
    unanswered,
};
use crate::{
    alert::firing::POST_SPREAD,
    config::Config,
    engine::{context::Context, notifier::Notifier},
    nflog::{Key, hashes::sorted, notified::CLOCK_SKEW_MAX},
    notify::follow::{Reply, ReplyForm},
    on_call::{
        message::{IgnoreReason, Message, MessageId},
        record::{Content, Id},
    },
};

/// The age up to which an ignored reply is reported. The records of replies last twice as long.
pub(super) const REPORTED_FOR: Duration = Duration::from_secs(3600);

/// The names of the records of a reply.
const USED: &str = "campana/used-reply";
const REPORTED: &str = "campana/ignored-reply";

impl Notifier {
    /// Handles the replies, newest first, in the inbox of the integrations with an `origin`.
    pub(super) fn on_inbox(&mut self, cx: &mut Context<'_>, origin: u64, replies: &[Reply]) {
        let (now, config) = (cx.state.now.wall, cx.state.config);
        let recipients = LazyCell::new(|| recipients(config, origin));
        for reply in replies.iter().rev() {
            let [used, reported] = [USED, REPORTED].map(|it| Id::Notice(reply.id, it.into()));
            if cx.records.get(&used).is_some() {
                continue;
            }
            let named = named_messages(cx, origin, reply);
            let record = match self.answer_named(cx, reply, &named) {
                Answer::Accepted => used,
                Answer::Postponed => continue,
                // It is tried again, since the record of its message may still be on its way.
                Answer::Ignored(reason) => {
                    let is_new = cx.records.get(&reported).is_none()
                        && reply.at.is_none_or(|at| now.since(at) < REPORTED_FOR);
                    let Some(key) = is_new.then(|| recipients.get(&*reply.from)).flatten() else {
                        continue;
                    };
                    let known = named.iter().find_map(|it| cx.records.messages().get(*it));
                    let key = known.map_or(key, |it| &it.key).clone();
                    let is_in_flight = reason == IgnoreReason::UnknownCode
                        && reply.codes.iter().any(|it| self.is_code_unrecorded(cx, *it));
                    if is_in_flight || named.iter().any(|it| has_created(cx, *it, &key, reply)) {
                        continue;
                    }
                    self.report_ignored(
                        cx,
                        &key,
                        reply,
                        reason,
                        subject(cx, origin, reply, &named),
                    );
                    reported
                }
            };
            cx.records.write(now, record, now + REPORTED_FOR * 2, Content::Notice);
        }
    }

    /// Applies a reply to the messages that it names, and returns the best result.
    fn answer_named(&mut self, cx: &mut Context<'_>, reply: &Reply, named: &[MessageId]) -> Answer {
        let has_one_code = named.windows(2).all(|it| it[0].code() == it[1].code());
        Answer::Ignored(match reply.form {
            ReplyForm::Quotation => IgnoreReason::Quotation,
            // Another number in the message happens to be the code of another one.
            ReplyForm::Like if !has_one_code => IgnoreReason::Ambiguous,
            _ if reply.codes.is_empty() => IgnoreReason::NoCode,
            _ => {
                let answers = Vec::from_iter(named.iter().map(|it| self.answer(cx, *it, reply)));
                let best = [Answer::Postponed, Answer::Accepted].into_iter();
                match best.chain(answers.first().copied()).find(|it| answers.contains(it)) {
                    Some(answer) => return answer,
                    None => IgnoreReason::UnknownCode,
                }
            }
        })
    }

    /// Returns whether a code is that of an attempt which has not ended.
    fn is_code_unrecorded(&self, cx: &Context<'_>, code: u32) -> bool {
        self.following.codes.contains_key(&code)
            && cx.records.with_reply_code(code).next().is_none()
    }
}

/// Returns the messages whose codes a reply has, except those that its sender cannot have seen.
fn named_messages(cx: &Context<'_>, origin: u64, reply: &Reply) -> Vec<MessageId> {
    let all = reply.codes.iter().flat_map(|it| cx.records.with_reply_code(*it));
    let may_be_meant = |id: &MessageId| {
        cx.records.messages().get(*id).is_none_or(|it| was_sent(it, origin, reply))
    };
    let mut named = Vec::from_iter(all.filter(may_be_meant));
    named.sort_unstable();
    named.dedup();
    named
}

/// Returns whether the sender of a reply had got a message by then.
fn was_sent(message: &Message, origin: u64, reply: &Reply) -> bool {
    message.origin == origin
        && message.copies.iter().any(|it| it.to == reply.from)
        && reply.at.is_none_or(|at| at + CLOCK_SKEW_MAX >= message.as_of)
}

/// Returns whether a reply has created the acknowledgement of a message, on a member whose version
/// keeps no record of that.
fn has_created(cx: &Context<'_>, id: MessageId, key: &Key, reply: &Reply) -> bool {
    cx.records.acknowledgements().get(&id.acknowledgement()).is_some_and(|it| {
        reply.form != ReplyForm::Quotation
            && reply.at.is_some_and(|at| at <= it.starts_at)
            && it.created_by == author(cx.state.config, key, reply)
    })
}

/// Returns the alerts of the `named` messages, or else those that wait for the sender's reply.
fn subject(cx: &Context<'_>, origin: u64, reply: &Reply, named: &[MessageId]) -> Vec<u64> {
    let mut alerts = Vec::from_iter(named.iter().flat_map(|it| alerts_of(cx, *it)));
    if alerts.is_empty() {
        let sent = cx.records.messages().iter().filter(|(_, it)| {
            was_sent(it, origin, reply) && reply.at.is_none_or(|at| at + POST_SPREAD >= it.as_of)
        });
        let open = sent.flat_map(|(id, it)| unanswered(cx, id, it));
        alerts.extend(open.map(|it| cx.state.alert(it).nflog_hash));
    }
    sorted(alerts)
}

/// Returns the numbers whose replies to an origin count, each with a key of its integration.
fn recipients(config: &Config, origin: u64) -> BTreeMap<&str, Key> {
    let mut found = BTreeMap::new();
    for receiver in config.receivers.iter().filter(|it| config.takes_replies(&it.name)) {
        for integration in &receiver.integrations {
            let follower = integration.kind.follower().filter(|it| hash_of(&it.origin()) == origin);
            for number in follower.into_iter().flat_map(|it| it.texted_numbers()) {
                found.insert(&**number, integration.log_key(&"".into(), &receiver.name));
            }
        }
    }
    found
}
