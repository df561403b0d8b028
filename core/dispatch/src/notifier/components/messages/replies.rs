//! Replies: the codes in messages, and the acknowledgements that replies create.
//!
//! A reply covers the alerts of its message that still fire, unless a flush has found them resolved
//! since. It counts once.

use alloc::{
    boxed::Box, collections::BTreeMap, format, string::ToString as _, sync::Arc, vec::Vec,
};
use core::time::Duration;

use campana_base::{
    hash::{Fingerprint, xxh64, xxh64_seeded},
    time::Instant,
};
use campana_config::Config;
use campana_integrations::follow::Reply;
use campana_labels::{Matcher, Matchers, Op};
use campana_model::{
    alert,
    nflog::{Key, hashes::sorted},
    on_call::{
        AcknowledgementDraft,
        message::{IgnoreReason, Message, MessageId, Replies},
    },
};
use campana_storage::history::{
    audit::{ACKNOWLEDGE, AuditRecord, Outcome, describe},
    detail::IgnoredReply,
};

use crate::{
    context::Context,
    delivery::Plan,
    naming::integration_id_of,
    notification_log::is_outside,
    notifier::facts::{
        messages::{has_ended, hashes_of, is_acknowledged, is_repeating, printable, unanswered},
        report::{AcceptedReply, Report},
    },
    on_call::acknowledge,
    sender::current_key,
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

/// The reply codes in use, and the replies that wait.
#[derive(Debug, Default)]
pub(crate) struct ReplyReader {
    /// The reply codes of recent attempts.
    codes: BTreeMap<u32, Reservation>,
    /// Since when the reply to a message has waited for alerts that this member lacks.
    postponed: BTreeMap<MessageId, Instant>,
    /// The alerts that were just acknowledged, and whose messages may need no more replies.
    acknowledged: Vec<u64>,
}

#[derive(Debug)]
struct Reservation {
    /// The hash of the notification, whose retries get the same code.
    owner: u64,
    until: Instant,
}

/// The result of a reply to one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Accepted,
    /// Its alerts are not established yet, so a later poll reads it again.
    Postponed,
    Ignored(IgnoreReason),
}

/// The reasons why a reply may cover more alerts later than it does now.
struct Doubts {
    /// Whether this member lacks an open alert of the message.
    lacks_alert: bool,
    /// Whether an alert has resolved since the last flush, and may fire again without a new
    /// message.
    may_flap: bool,
}

impl ReplyReader {
    /// Reserves a code that no other recent message has, if a reply to this one needs it.
    #[cold]
    pub(crate) fn reserve_code(&mut self, cx: &Context<'_>, plan: &Plan) -> Option<Arc<str>> {
        let has_inbox = plan.integration.kind.follower()?.abilities().inbox;
        let firing = plan.notification.alerts.iter().filter(|copy| !copy.resolved);
        let needs_code = has_inbox
            && cx.state.config.takes_replies(&plan.log_key.receiver)
            && firing.clone().any(|copy| !is_acknowledged(cx, copy.hash));
        if !needs_code {
            return None;
        }
        // The alerts count too, because two members can send different ones at the same instant.
        let owner = xxh64(format!("{} {:?}", plan.log_key, plan.notification.tick).as_bytes());
        let owner = firing.fold(owner, |owner, copy| owner ^ copy.hash);
        let mut codes = (0..2 * CODE_TRIES_MAX).map(|index| {
            let lowest = if index < CODE_TRIES_MAX { 1000 } else { 100_000 };
            (lowest + xxh64_seeded(&index.to_le_bytes(), owner) % (9 * lowest)) as u32
        });
        let code = codes.find(|code| match self.codes.get(code) {
            Some(reservation) => reservation.owner == owner,
            None => cx.records.with_reply_code(*code).next().is_none(),
        })?;
        let until = cx.state.now.instant + CODE_RESERVED_FOR;
        self.codes.insert(code, Reservation { owner, until });
        Some(code.to_string().into())
    }

    pub(crate) fn has_codes(&self) -> bool {
        !self.codes.is_empty()
    }

    /// Returns whether a code is that of an attempt which has not ended.
    pub(super) fn is_code_unrecorded(&self, cx: &Context<'_>, code: u32) -> bool {
        self.codes.contains_key(&code) && cx.records.with_reply_code(code).next().is_none()
    }

    /// Removes the codes that have expired, and the waits of messages that have ended.
    pub(crate) fn sweep(&mut self, cx: &Context<'_>) {
        self.codes.retain(|_, reservation| cx.state.now.instant < reservation.until);
        self.postponed.retain(|id, _| cx.records.messages().get(*id).is_some());
    }

    /// Notes alerts that were acknowledged, for [`close_acknowledged`](Self::close_acknowledged).
    pub(crate) fn on_acknowledged(&mut self, alerts: &[u64]) {
        self.acknowledged.extend(alerts);
    }

    /// Stops taking replies to the messages that recent acknowledgements have answered.
    pub(crate) fn close_acknowledged(&mut self, cx: &mut Context<'_>) {
        let alerts = sorted(core::mem::take(&mut self.acknowledged));
        let messages = alerts.iter().flat_map(|hash| cx.records.messages().naming(*hash));
        for (id, message) in
            BTreeMap::from_iter(messages.map(|(id, message)| (id, message.clone())))
        {
            close_if_answered(cx, id, &message);
        }
    }

    /// Handles the reactions to a message, newest first. `before` is its state before the poll, and
    /// `is_complete` says that the poll has read them all.
    pub(crate) fn on_reactions(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        before: Replies,
        reactions: &[Reply],
        is_complete: bool,
    ) -> Vec<Report> {
        let mut reports = Vec::new();
        let message = cx.records.messages().get(id);
        let Some(message) = message.filter(|message| message.replies <= Replies::Awaited).cloned()
        else {
            return reports;
        };
        let is_edit = before == Replies::Unchecked;
        let Some(first) = reactions.last() else {
            if is_edit && is_complete {
                on_edit_checked(cx, id, &message);
            }
            return reports;
        };
        let answer = if is_edit {
            Answer::Ignored(IgnoreReason::BeforeEdit)
        } else {
            self.answer(cx, id, first, &mut reports)
        };
        if let Answer::Ignored(reason) = answer {
            let open =
                Vec::from_iter(hashes_of(&message).filter(|hash| !is_acknowledged(cx, *hash)));
            // An edit keeps the mark that has acknowledged the alerts, which is not worth a report.
            if !open.is_empty() {
                let author = author(cx.state.config, &message.key, first);
                reports.push(ignored_report(author, &message.key, reason, open));
            }
            advance(cx, id, Replies::Closed);
        }
        reports
    }

    /// Acknowledges the firings of the message that a reply is meant for.
    pub(super) fn answer(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        reply: &Reply,
        reports: &mut Vec<Report>,
    ) -> Answer {
        let now = cx.state.now.instant;
        let message = cx.records.messages().get(id).filter(|message| {
            message.replies == Replies::Awaited
                && cx.state.config.takes_replies(&message.key.receiver)
                && cx.records.acknowledgements().get(&id.acknowledgement()).is_none()
        });
        let Some(message) = message.cloned() else { return Answer::Ignored(why_closed(cx, id)) };
        let Doubts { lacks_alert, may_flap } = doubts(cx, id, &message);
        if lacks_alert && now < *self.postponed.entry(id).or_insert(now) + MISSING_ALERTS_WAIT {
            return Answer::Postponed;
        }
        let has_unanswered = unanswered(cx, id, &message).next().is_some();
        let answer = if has_unanswered {
            acknowledge_message(cx, id, &message, reply, reports)
        } else if may_flap {
            return Answer::Postponed;
        } else if lacks_alert {
            // The message stays open, because a peer may have the alerts.
            return Answer::Ignored(IgnoreReason::UnknownAlerts);
        } else if is_answered(cx, id, &message) {
            Answer::Ignored(IgnoreReason::Acknowledged)
        } else {
            Answer::Ignored(IgnoreReason::Resolved)
        };
        advance(cx, id, Replies::Closed);
        answer
    }
}

fn acknowledge_message(
    cx: &mut Context<'_>,
    id: MessageId,
    message: &Message,
    reply: &Reply,
    reports: &mut Vec<Report>,
) -> Answer {
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let key = &message.key;
    let alerts = Vec::from_iter(unanswered(cx, id, message));
    let alerts = Vec::from_iter(alerts.into_iter().map(|alert| cx.state.alert(alert)));
    let id = id.acknowledgement();
    let via = format!("{}/{}", key.receiver, integration_id_of(key));
    let author = author(config, key, reply);
    let comment = format!("Reply to {via}");
    let draft =
        AcknowledgementDraft::new([matchers(&alerts)].into(), author.clone(), comment.into(), None);
    let mut audit =
        AuditRecord::new(Some(&author), via, ACKNOWLEDGE, &describe(&id, &draft.matcher_sets));
    let stored =
        acknowledge::store(now, id.clone(), &draft, alerts.iter().copied(), config, cx.records);
    let answer = match stored {
        Ok(new) => {
            audit.facts.ends_at = Some(new.ends_at);
            let alerts = alerts.iter().map(|alert| alert.fingerprint).collect();
            let accepted = AcceptedReply { receiver: key.receiver.clone(), id, alerts };
            reports.push(Report::ReplyAccepted(Box::new(accepted)));
            Answer::Accepted
        }
        Err(error) => {
            audit = audit.ended(Outcome::Failed, &error.to_string());
            Answer::Ignored(IgnoreReason::Failed)
        }
    };
    reports.push(Report::Audited(Box::new(audit)));
    answer
}

/// Returns the report, for the log and the timelines of some alerts, that a reply has acknowledged
/// nothing.
pub(super) fn ignored_report(
    author: Arc<str>,
    key: &Key,
    reason: IgnoreReason,
    alerts: Vec<u64>,
) -> Report {
    Report::ReplyIgnored(Box::new(IgnoredReply {
        author,
        receiver: key.receiver.clone(),
        integration: integration_id_of(key).to_string().into(),
        alerts,
        reason,
    }))
}

/// Takes an edited message that has no check mark. A later mark is for this text only.
fn on_edit_checked(cx: &mut Context<'_>, id: MessageId, edit: &Message) {
    advance(cx, id, Replies::Awaited);
    let replaced = cx.records.messages().iter().filter(|(_, earlier)| {
        earlier.as_of < edit.as_of && earlier.origin == edit.origin && earlier.copies == edit.copies
    });
    for id in Vec::from_iter(replaced.map(|(id, _)| id)) {
        advance(cx, id, Replies::Closed);
    }
}

fn doubts(cx: &Context<'_>, id: MessageId, message: &Message) -> Doubts {
    let now = cx.state.now.wall;
    let acknowledgement = id.acknowledgement();
    let mut doubts = Doubts { lacks_alert: false, may_flap: false };
    for &(hash, fingerprint) in &message.alerts {
        if has_ended(cx, &acknowledgement, hash) || is_acknowledged(cx, hash) {
            continue;
        }
        match cx.state.alerts.find_hashed(Fingerprint(fingerprint), hash) {
            Some(alert) => {
                let entry = cx.state.alert(alert);
                doubts.may_flap |= entry.alert.is_resolved(now) && !is_outside(now, entry);
            }
            None => doubts.lacks_alert = true,
        }
    }
    doubts
}

/// Returns why a message takes no more replies.
fn why_closed(cx: &Context<'_>, id: MessageId) -> IgnoreReason {
    let alerts = alerts_of(cx, id);
    let acknowledgement = id.acknowledgement();
    if alerts.is_empty() {
        IgnoreReason::Closed
    } else if alerts.iter().all(|hash| is_acknowledged(cx, *hash)) {
        IgnoreReason::Acknowledged
    } else if alerts.iter().all(|hash| has_ended(cx, &acknowledgement, *hash)) {
        IgnoreReason::Resolved
    } else {
        IgnoreReason::Closed
    }
}

/// Returns the alerts of a message, as far as its records still have them.
pub(super) fn alerts_of(cx: &Context<'_>, id: MessageId) -> Vec<u64> {
    match cx.records.messages().get(id) {
        Some(message) => hashes_of(message).collect(),
        None => cx.records.acknowledgements().alerts_of(&id.acknowledgement()).collect(),
    }
}

/// Returns whether two numbers have the same first two and last eight digits. Carriers differ in
/// between, as with the 1 after +52 in Mexico and the 9 after +54 in Argentina.
pub(super) fn is_same_phone(one: &str, other: &str) -> bool {
    let ends = |number: &str| {
        let digits = Vec::from_iter(number.bytes().filter(u8::is_ascii_digit));
        Some((*digits.first_chunk::<2>()?, *digits.last_chunk::<8>()?))
    };
    one == other || ends(one).is_some_and(|own| ends(other) == Some(own))
}

/// Returns the name under which the reply of a recipient is recorded.
pub(super) fn author(config: &Config, key: &Key, reply: &Reply) -> Arc<str> {
    let owner = config.extensions().schedules.owner(&key.receiver);
    owner.cloned().unwrap_or_else(|| sender_name(config, key, reply))
}

/// Returns the sender of a reply. Every reader sees it, so most of a phone number is masked under
/// access rules, and if any spelling of it comes from an environment variable.
pub(super) fn sender_name(config: &Config, key: &Key, reply: &Reply) -> Arc<str> {
    let name = printable(&reply.from);
    let is_hidden = |number: &str| config.expanded.hide(number) != number;
    let follower = config.integration(key).and_then(|integration| integration.kind.follower());
    let mut numbers = follower.into_iter().flat_map(|follower| follower.texted_numbers());
    let is_masked = config.access_rules().is_some()
        || is_hidden(&name)
        || numbers.any(|number| is_same_phone(number, &name) && is_hidden(number));
    match name.strip_prefix('+') {
        Some(digits) if is_masked && digits.is_ascii() => {
            format!("phone ending in {}", &digits[digits.len().saturating_sub(4)..]).into()
        }
        _ => name.into(),
    }
}

/// Returns matchers for the labels that some alerts share.
fn matchers(alerts: &[&alert::Entry]) -> Matchers {
    let common = alerts[0].alert.labels.iter().filter(|(name, value)| {
        name.len() + value.len() <= MATCHER_BYTES_MAX
            && alerts.iter().all(|entry| entry.alert.labels.get(name) == Some(value))
    });
    let common = common.filter_map(|(name, value)| Matcher::new(name, Op::Equal, value).ok());
    let mut all: Vec<_> = common.take(MATCHERS_MAX).collect();
    if all.is_empty() {
        all.extend(Matcher::new("alertname", Op::Regex, "(?s).*"));
    }
    Matchers::new(all)
}

/// Moves the replies of a message on to a later state. They never move back.
pub(crate) fn advance(cx: &mut Context<'_>, id: MessageId, replies: Replies) {
    if let Some(old) = cx.records.messages().get(id).filter(|old| old.replies < replies) {
        let new = Message { replies, ..Message::clone(old) };
        cx.records.write_message(cx.state.now.wall, id, Some(new));
    }
}

/// Returns whether all alerts of a message that still fire are acknowledged. If none does, the
/// firing alerts of its group count.
fn is_answered(cx: &Context<'_>, id: MessageId, message: &Message) -> bool {
    let acknowledgement = id.acknowledgement();
    let mut own = hashes_of(message).filter(|hash| !has_ended(cx, &acknowledgement, *hash));
    if own.clone().next().is_some() {
        return own.all(|hash| is_acknowledged(cx, hash));
    }
    cx.log.get(&current_key(cx.state.config, message)).is_some_and(|entry| {
        !entry.firing.is_empty() && entry.firing.iter().all(|hash| is_acknowledged(cx, *hash))
    })
}

/// Stops taking replies to a message that is answered, and returns its state. An unread reply
/// would otherwise renew the acknowledgement when that ends.
pub(super) fn close_if_answered(cx: &mut Context<'_>, id: MessageId, message: &Message) -> Replies {
    if message.replies > Replies::Awaited || !is_answered(cx, id, message) {
        return message.replies;
    }
    // A message that the service repeats stays tracked, so that it is canceled.
    let repeats = is_repeating(cx.state.config, message, cx.state.now.wall);
    let state = if repeats { Replies::Ignored } else { Replies::Closed };
    advance(cx, id, state);
    state
}
