//! The replies in an inbox, which name their messages by codes.
//!
//! Reading consumes nothing, so every poll of every member finds the same replies again. Shared
//! records say which have been used, and which have been reported as ignored.

use alloc::{collections::BTreeMap, vec::Vec};
use core::cell::LazyCell;

use campana_config::Config;
use campana_integrations::follow::{Reply, ReplyForm};
use campana_model::{
    alert::firing::POST_SPREAD,
    nflog::{Key, hashes::sorted, notified::CLOCK_SKEW_MAX},
    on_call::{
        message::{IgnoreReason, Message, MessageId},
        record::{Content, Id},
    },
};

use super::replies::{
    Answer, ReplyReader, alerts_of, author, ignored_report, is_same_phone, sender_name,
};
use crate::{
    context::Context,
    notifier::facts::{
        messages::{REPLY_REPORTED_FOR, unanswered},
        report::Report,
    },
    sender::hash_of,
};

/// The names of the records of a reply.
const USED: &str = "campana/used-reply";
const REPORTED: &str = "campana/ignored-reply";

/// Handles the replies, newest first, in the inbox of the integrations with an `origin`.
pub(crate) fn read(
    reader: &mut ReplyReader,
    cx: &mut Context<'_>,
    origin: u64,
    replies: &[Reply],
) -> Vec<Report> {
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let recipients = LazyCell::new(|| recipients(config, origin));
    let mut reports = Vec::new();
    for reply in replies.iter().rev() {
        let used = Id::Notice(reply.id, USED.into());
        if cx.records.get(&used).is_some() {
            continue;
        }
        let named = named_messages(cx, origin, reply);
        let record = match answer_named(reader, cx, reply, &named, &mut reports) {
            Answer::Accepted => used,
            Answer::Postponed => continue,
            // It is not marked as used, since the record of its message may still be on its way.
            Answer::Ignored(reason) => {
                let reported = Id::Notice(reply.id, REPORTED.into());
                let is_recent = reply.at.is_none_or(|at| now.since(at) < REPLY_REPORTED_FOR);
                if !is_recent || cx.records.get(&reported).is_some() {
                    continue;
                }
                let recipient = recipients.iter().find(|(to, _)| is_same_phone(to, &reply.from));
                let Some((_, any_key)) = recipient else {
                    // The other texts of strangers are not reported.
                    let Some(report) = stranger_report(cx, origin, reply, reason) else { continue };
                    reports.push(report);
                    cx.records.write(now, reported, now + REPLY_REPORTED_FOR * 2, Content::Notice);
                    continue;
                };
                let known = named.iter().find_map(|id| cx.records.messages().get(*id));
                let key = known.map_or(any_key, |message| &message.key);
                let is_in_flight = reason == IgnoreReason::UnknownCode
                    && reply.codes.iter().any(|code| reader.is_code_unrecorded(cx, *code));
                if is_in_flight || named.iter().any(|id| has_created(cx, *id, key, reply)) {
                    continue;
                }
                let alerts = subject(cx, origin, reply, &named);
                reports.push(ignored_report(author(config, key, reply), key, reason, alerts));
                reported
            }
        };
        cx.records.write(now, record, now + REPLY_REPORTED_FOR * 2, Content::Notice);
    }
    reports
}

/// Applies a reply to the messages that it names, and returns the best result.
fn answer_named(
    reader: &mut ReplyReader,
    cx: &mut Context<'_>,
    reply: &Reply,
    named: &[MessageId],
    reports: &mut Vec<Report>,
) -> Answer {
    if reply.form == ReplyForm::Quotation {
        return Answer::Ignored(IgnoreReason::Quotation);
    }
    // A like quotes its message, in which another number can happen to be a code too.
    let has_one_code = named.windows(2).all(|pair| pair[0].code() == pair[1].code());
    if reply.form == ReplyForm::Like && !has_one_code {
        return Answer::Ignored(IgnoreReason::Ambiguous);
    }
    if reply.codes.is_empty() {
        return Answer::Ignored(IgnoreReason::NoCode);
    }
    let answers = Vec::from_iter(named.iter().map(|id| reader.answer(cx, *id, reply, reports)));
    if answers.contains(&Answer::Postponed) {
        Answer::Postponed
    } else if answers.contains(&Answer::Accepted) {
        Answer::Accepted
    } else {
        answers.first().copied().unwrap_or(Answer::Ignored(IgnoreReason::UnknownCode))
    }
}

/// Returns the messages whose codes a reply has, except those that its sender cannot have seen.
fn named_messages(cx: &Context<'_>, origin: u64, reply: &Reply) -> Vec<MessageId> {
    let all = reply.codes.iter().flat_map(|code| cx.records.with_reply_code(*code));
    let may_be_meant = |id: &MessageId| {
        cx.records.messages().get(*id).is_none_or(|message| was_sent(message, origin, reply))
    };
    let mut named = Vec::from_iter(all.filter(may_be_meant));
    named.sort_unstable();
    named.dedup();
    named
}

/// Returns whether the sender of a reply had got a message by then.
fn was_sent(message: &Message, origin: u64, reply: &Reply) -> bool {
    precedes(message, origin, reply)
        && message.copies.iter().any(|copy| is_same_phone(&copy.to, &reply.from))
}

/// Returns whether a message was sent, to anybody, before a reply arrived in its inbox.
fn precedes(message: &Message, origin: u64, reply: &Reply) -> bool {
    message.origin == origin && reply.at.is_none_or(|at| at + CLOCK_SKEW_MAX >= message.as_of)
}

/// Returns the report about a reply from a number that no integration texts, if it has the code of
/// a message. The person may have a second phone, or forward the messages.
fn stranger_report(
    cx: &Context<'_>,
    origin: u64,
    reply: &Reply,
    reason: IgnoreReason,
) -> Option<Report> {
    let ids = reply.codes.iter().flat_map(|code| cx.records.with_reply_code(*code));
    let mut messages = ids.filter_map(|id| Some((id, cx.records.messages().get(id)?)));
    let (id, message) = messages.find(|(_, message)| precedes(message, origin, reply))?;
    let author = sender_name(cx.state.config, &message.key, reply);
    Some(ignored_report(author, &message.key, reason, sorted(alerts_of(cx, id))))
}

/// Returns whether a reply has created the acknowledgement of a message, on a member whose version
/// keeps no record of that.
fn has_created(cx: &Context<'_>, id: MessageId, key: &Key, reply: &Reply) -> bool {
    cx.records.acknowledgements().get(&id.acknowledgement()).is_some_and(|acknowledgement| {
        reply.form != ReplyForm::Quotation
            && reply.at.is_some_and(|at| at <= acknowledgement.starts_at)
            && acknowledgement.created_by == author(cx.state.config, key, reply)
    })
}

/// Returns the alerts of the `named` messages, or else those that wait for the sender's reply.
fn subject(cx: &Context<'_>, origin: u64, reply: &Reply, named: &[MessageId]) -> Vec<u64> {
    let mut alerts = Vec::from_iter(named.iter().flat_map(|id| alerts_of(cx, *id)));
    if alerts.is_empty() {
        let sent = cx.records.messages().iter().filter(|(_, message)| {
            was_sent(message, origin, reply)
                && reply.at.is_none_or(|at| at + POST_SPREAD >= message.as_of)
        });
        let open = sent.flat_map(|(id, message)| unanswered(cx, id, message));
        alerts.extend(open.map(|alert| cx.state.alert(alert).nflog_hash));
    }
    sorted(alerts)
}

/// Returns the numbers whose replies to an origin count, each with a key of its integration.
fn recipients(config: &Config, origin: u64) -> BTreeMap<&str, Key> {
    let mut found = BTreeMap::new();
    for receiver in config.receivers.iter().filter(|receiver| config.takes_replies(&receiver.name))
    {
        for integration in &receiver.integrations {
            let Some(follower) = integration.kind.follower() else { continue };
            if hash_of(&follower.origin()) != origin {
                continue;
            }
            for number in follower.texted_numbers() {
                found.insert(&**number, integration.log_key(&"".into(), &receiver.name));
            }
        }
    }
    found
}
