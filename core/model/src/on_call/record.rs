//! The records of on-call state, and their encoding as entries of the notification log.
//!
//! Such an entry lists no alerts, and no group has its key. So it is journaled and gossiped like
//! any other, and Alertmanager and released versions pass it on without acting on it.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::{Labels, Matchers, Mode, parse};
use once_cell::race::OnceBox;

use super::{
    Acknowledgement, ManualEscalation, Override,
    acknowledgement::print,
    escalation::{Count, GroupStart, MovedStart},
    hand_page::{HandPage, PageAlert},
    heartbeat::{Awaited, Expectation, Sign, sender::SenderFailure},
    job_result::{Failure, FailureReason},
    manual::Move,
    message::{Message, MessageId},
    responder::Responder,
    shortened::Shortening,
};
use crate::{
    alert::firing::{Cause, End, Status},
    nflog::{Entry, Key, Value, codec, hashes::sorted},
};

/// How long the record of a running count or a heartbeat outlives its last renewal. A member that
/// is down for longer starts its escalations again.
pub const ON_CALL_RETENTION: Duration = Duration::from_secs(5 * 24 * 3600);

// The reserved group keys.
const ACKNOWLEDGEMENT: &str = "campana/acknowledgement";
const ACKNOWLEDGEMENT_END: &str = "campana/acknowledgement-resolved";
const COUNT: &str = "campana/escalation";
const HANDOFF: &str = "campana/handoff";
const HAND_PAGE: &str = "campana/page-by-hand";
const HEARTBEAT: &str = "campana/heartbeat";
const HEARTBEAT_EXPECTATION: &str = "campana/heartbeat-expectation";
const HEARTBEAT_SENDER: &str = "campana/heartbeat-sender";
const LIST_START: &str = "campana/contact-list";
const MANUAL_ESCALATION: &str = "campana/manual-escalation";
const MESSAGE: &str = "campana/message";
const NOTICE: &str = "campana/notice";
const OVERRIDE: &str = "campana/override";
const RESPONDER: &str = "campana/responder";
const SHORTENED_SILENCE: &str = "campana/shortened-silence";

const FORMAT: i64 = 1;

/// The field with the output of a failed job.
pub const OUTPUT_FIELD: &str = "output";

const MOVE_FIELDS: [&str; 3] = ["leads", "moved-from", "moved-to"];

// The fields of a `GroupStart`.
const GROUP_FIELDS: [&str; 4] = ["group-since", "group-for", "group-moved-to", "group-moved-for"];
const REPLACED_FIELDS: [&str; 4] =
    ["replaced-since", "replaced-for", "replaced-moved-to", "replaced-moved-for"];

// The stored names, in the order of the variants.
const CAUSES: [(Cause, &str); 4] = [
    (Cause::Resolved, "resolved"),
    (Cause::Expired, "expired"),
    (Cause::Restarted, "restarted"),
    (Cause::Released, "released"),
];
const STATUSES: [(Status, &str); 3] =
    [(Status::Unsent, "unsent"), (Status::Revoked, "revoked"), (Status::Sent, "sent")];

/// The subject of a record. Alerts are given by their hashes.
///
/// The store indexes ranges of this order, so a new variant goes last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Id {
    /// An acknowledgement, by its ID.
    Acknowledgement(Arc<str>),
    /// The firing of one alert of an acknowledgement. It has its own record, so that no concurrent
    /// write can undo its end or the acknowledgement's expiry.
    AcknowledgedFiring(u64, Arc<str>),
    /// The escalation of an alert that this receiver is notified of.
    Count(u64, Arc<str>),
    /// The last handoff of a schedule that has handoff messages.
    Handoff(Arc<str>),
    /// A heartbeat, with the hash of its expected labels.
    Heartbeat(Arc<str>, Option<u64>),
    /// A heartbeat, with the hash of the labels of a sender that it does not list.
    Sender(Arc<str>, u64),
    /// A message that a service has accepted.
    Message(MessageId),
    /// Something that only one member should do, such as the notice of an acknowledgement, with the
    /// hash of its destination.
    Notice(u64, Arc<str>),
    /// An override of an on-call schedule, by its ID.
    Override(Arc<str>),
    /// A manual escalation, by its ID.
    ManualEscalation(Arc<str>),
    /// A receiver that 0.7.0 has paged by hand for an alert.
    Responder(u64, Arc<str>),
    /// A silence whose end was moved to an earlier time, by its ID.
    ShortenedSilence(Arc<str>),
    /// A page by hand, by its ID.
    HandPage(Arc<str>),
    /// A contact list, named `PERSON/VIA`, that has begun late for an alert.
    ListStart(u64, Arc<str>),
    /// The beat that a heartbeat awaits, with the hash of its expected labels.
    Expectation(Arc<str>, Option<u64>),
}

/// The content of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The current version of an acknowledgement.
    Acknowledgement(Arc<Acknowledgement>),
    /// The end of the firing of one acknowledged alert.
    AcknowledgedFiring(End),
    /// Since when an alert has waited for somebody to react.
    Count(Count),
    /// What has to follow the last beat of a heartbeat.
    Expectation(Expectation),
    /// The current version of a page by hand.
    HandPage(Arc<HandPage>),
    /// Who is on call, or an empty name in a gap, and since when.
    Handoff(Arc<str>, Timestamp),
    /// The time from which a heartbeat's timeout counts.
    Heartbeat(Sign),
    /// The time from which the entries of a contact list count.
    ListStart(Timestamp),
    /// An escalation that a user has requested.
    ManualEscalation(Arc<ManualEscalation>),
    /// `None` once the message is no longer followed.
    Message(Option<Arc<Message>>),
    /// It was done.
    Notice,
    /// The current version of an override.
    Override(Arc<Override>),
    /// The last request to page a receiver for an alert.
    Responder(Responder),
    /// `None` after a success.
    Sender(Option<Arc<SenderFailure>>),
    /// Somebody has cleared the failure of a sender, which has reported no success.
    SenderCleared,
    /// The version of a silence that has shortened it.
    ShortenedSilence(Shortening),
    /// The record is damaged or in another format, and is only passed on.
    Unknown,
}

/// One version of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The later one wins on members that only pass records on.
    pub timestamp: Timestamp,
    /// When the record may be garbage collected.
    pub expires_at: Timestamp,
    /// The decoded fields that this version knows.
    pub content: Content,
    /// The fields that this version does not know.
    others: Fields,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Fields(BTreeMap<String, Value>);

impl Id {
    /// Returns the subject of a key, if it is that of a record.
    #[inline]
    pub fn decode(key: &Key) -> Option<Self> {
        let name = || key.receiver.clone();
        let hash = || u64::from_str_radix(&key.integration, 16).ok();
        Some(match &*key.group_key {
            ACKNOWLEDGEMENT => Self::Acknowledgement(name()),
            ACKNOWLEDGEMENT_END => Self::AcknowledgedFiring(hash()?, name()),
            COUNT => Self::Count(hash()?, name()),
            HANDOFF => Self::Handoff(name()),
            HAND_PAGE => Self::HandPage(name()),
            HEARTBEAT => Self::Heartbeat(name(), hash()),
            HEARTBEAT_EXPECTATION => Self::Expectation(name(), hash()),
            HEARTBEAT_SENDER => Self::Sender(name(), hash()?),
            LIST_START => Self::ListStart(hash()?, name()),
            MANUAL_ESCALATION => Self::ManualEscalation(name()),
            MESSAGE => Self::Message(MessageId(hash()?)),
            NOTICE => Self::Notice(hash()?, name()),
            OVERRIDE => Self::Override(name()),
            RESPONDER => Self::Responder(hash()?, name()),
            SHORTENED_SILENCE => Self::ShortenedSilence(name()),
            _ => return None,
        })
    }

    /// Returns the notification log key under which the record is stored and gossiped.
    pub fn encode(&self) -> Key {
        let (kind, name, hash) = match self {
            Self::Acknowledgement(id) => (ACKNOWLEDGEMENT, id, None),
            Self::AcknowledgedFiring(hash, id) => (ACKNOWLEDGEMENT_END, id, Some(*hash)),
            Self::Count(hash, receiver) => (COUNT, receiver, Some(*hash)),
            Self::Expectation(name, hash) => (HEARTBEAT_EXPECTATION, name, *hash),
            Self::Handoff(name) => (HANDOFF, name, None),
            Self::HandPage(id) => (HAND_PAGE, id, None),
            Self::Heartbeat(name, hash) => (HEARTBEAT, name, *hash),
            Self::ListStart(hash, list) => (LIST_START, list, Some(*hash)),
            Self::ManualEscalation(id) => (MANUAL_ESCALATION, id, None),
            Self::Message(MessageId(id)) => (MESSAGE, &Arc::from("-"), Some(*id)),
            Self::Notice(hash, id) => (NOTICE, id, Some(*hash)),
            Self::Override(id) => (OVERRIDE, id, None),
            Self::Responder(hash, receiver) => (RESPONDER, receiver, Some(*hash)),
            Self::Sender(name, hash) => (HEARTBEAT_SENDER, name, Some(*hash)),
            Self::ShortenedSilence(id) => (SHORTENED_SILENCE, id, None),
        };
        static NO_HASH: OnceBox<Arc<str>> = OnceBox::new();
        let no_hash = || NO_HASH.get_or_init(|| Box::new("-".into())).clone();
        let integration = hash.map_or_else(no_hash, |hash| format!("{hash:016x}").into());
        Key { group_key: kind.into(), receiver: name.clone(), integration, index: 0 }
    }
}

impl Record {
    pub(crate) fn new(timestamp: Timestamp, expires_at: Timestamp, content: Content) -> Self {
        Self { timestamp, expires_at, content, others: Fields::default() }
    }

    /// Decodes a notification log entry. Unreadable content becomes [`Content::Unknown`].
    pub fn decode(id: &Id, entry: &Entry) -> Self {
        let all = || Fields(entry.receiver_data.clone());
        let mut rest = all();
        let (content, others) = match rest.take_content(id) {
            // A map that was emptied keeps its allocation.
            Some(content) if rest.0.is_empty() => (content, Fields::default()),
            Some(content) => (content, rest),
            None => (Content::Unknown, all()),
        };
        Self { timestamp: entry.timestamp, expires_at: entry.expires_at, content, others }
    }

    /// Returns the record as a notification log entry, including its unknown fields.
    pub fn encode(&self) -> Entry {
        let mut fields = self.others.clone();
        fields.put_content(&self.content);
        Entry { receiver_data: fields.0, ..Entry::of_nothing(self.timestamp, self.expires_at) }
    }

    /// Returns whether this version wins a merge in the notification log.
    pub fn wins_over(&self, other: &Self) -> bool {
        let is_tie = self.timestamp == other.timestamp;
        self.timestamp > other.timestamp || is_tie && self.encode() > other.encode()
    }
}

impl Acknowledgement {
    /// Reads an entry. Returns `None` if it is of another kind or format, or is damaged.
    pub fn from_entry(key: &Key, entry: &Entry) -> Option<Self> {
        match Record::decode(&Id::decode(key)?, entry).content {
            Content::Acknowledgement(acknowledgement) => {
                Some(Arc::unwrap_or_clone(acknowledgement))
            }
            _ => None,
        }
    }
}

impl Fields {
    fn take_content(&mut self, id: &Id) -> Option<Content> {
        self.0.remove("format").filter(|format| *format == Value::Int(FORMAT))?;
        let set =
            |line: &str| Some(Matchers::new(parse::matchers(Mode::Utf8, line).ok()?.matchers));
        Some(match id {
            Id::Acknowledgement(id) => Content::Acknowledgement(Arc::new(Acknowledgement {
                id: id.clone(),
                matcher_sets: self.text("matchers")?.split('\n').map(set).collect::<Option<_>>()?,
                created_by: self.text("author")?.into(),
                comment: self.text("comment")?.into(),
                starts_at: self.time("start")?,
                ends_at: self.time("end")?,
                alerts: sorted(codec::take_numbers(&mut self.0, "alerts")).into(),
                covers_until: self.time("covers-until")?,
            })),
            Id::AcknowledgedFiring(..) => {
                // A released version records only when it noticed the end.
                let noticed =
                    self.time("at").map(|at| End::new(Timestamp::EPOCH, at, Cause::Resolved));
                Content::AcknowledgedFiring(self.end().or(noticed)?)
            }
            Id::Count(..) => Content::Count(Count {
                not_before: self.time("not-before")?,
                since: self.time("since"),
                end: self.end(),
                ended_since: self.time("ended-since"),
                group: self.group_start(GROUP_FIELDS),
                replaced: self.group_start(REPLACED_FIELDS),
                passed_at: self.time("passed"),
            }),
            Id::ManualEscalation(id) => {
                let alerts = codec::take_numbers(&mut self.0, "alerts");
                let [leads, from, to] =
                    MOVE_FIELDS.map(|name| codec::take_numbers(&mut self.0, name));
                (alerts.len() == leads.len()).then_some(())?;
                let moves = alerts.into_iter().enumerate().map(|(at, hash)| {
                    let [lead, from, to] = [&leads, &from, &to]
                        .map(|nanos| Duration::from_nanos(nanos.get(at).copied().unwrap_or(0)));
                    (hash, Move { lead, from, to })
                });
                let matchers = self.text("matchers")?;
                Content::ManualEscalation(Arc::new(ManualEscalation {
                    id: id.clone(),
                    matcher_sets: matchers.split('\n').map(set).collect::<Option<_>>()?,
                    created_by: self.text("author")?.into(),
                    comment: self.text("comment")?.into(),
                    at: self.time("at")?,
                    receiver: self.text("receiver").map(Arc::from),
                    moves: moves.collect(),
                }))
            }
            Id::Message(_) => Content::Message(match self.text("message") {
                Some(json) => Some(Arc::new(serde_json::from_str(&json).ok()?)),
                None => None,
            }),
            Id::Handoff(_) => Content::Handoff(self.text("person")?.into(), self.time("since")?),
            Id::HandPage(id) => Content::HandPage(Arc::new(HandPage {
                id: id.clone(),
                receiver: self.text("receiver")?.into(),
                created_by: self.text("author")?.into(),
                text: self.text("text")?.into(),
                created_at: self.time("created")?,
                selection: codec::take_numbers(&mut self.0, "selection").pop()?,
                alerts: PageAlert::decode_all(
                    &self.text("alerts")?,
                    &codec::take_numbers(&mut self.0, "following"),
                )?,
            })),
            Id::ListStart(..) => Content::ListStart(self.time("start")?),
            Id::Notice(..) => Content::Notice,
            Id::Responder(..) => {
                Content::Responder(Responder { added_at: self.time("added")?, end: self.end() })
            }
            Id::ShortenedSilence(_) => Content::ShortenedSilence(Shortening {
                updated_at: self.time("updated")?,
                ends_at: self.time("end")?,
            }),
            Id::Override(id) => Content::Override(Arc::new(Override {
                id: id.clone(),
                schedule: self.text("schedule")?.into(),
                person: self.text("person")?.into(),
                starts_at: self.time("start")?,
                ends_at: self.time("end")?,
                created_by: self.text("author")?.into(),
                created_at: self.time("created")?,
            })),
            Id::Heartbeat(..) => {
                let (beat, configured) = (self.time("beat"), self.time("configured"));
                let failure = self.time("failed").map(|since| Sign::Failed {
                    at: self.time("failed-again").unwrap_or(since),
                    since,
                    beat,
                    configured,
                    failure: self.failure(),
                });
                let last = failure.or(beat.map(Sign::Beat));
                Content::Heartbeat(last.or(configured.map(Sign::Configured))?)
            }
            Id::Expectation(..) => Content::Expectation(Expectation {
                rules: codec::take_numbers(&mut self.0, "rules").pop()?,
                since: self.time("since")?,
                previous_since: self.time("previous-since"),
                awaited: self.awaited()?,
            }),
            Id::Sender(..) if self.0.remove("cleared").is_some() => Content::SenderCleared,
            Id::Sender(..) => Content::Sender(match self.time("failed") {
                Some(since) => {
                    let sender: BTreeMap<String, String> =
                        serde_json::from_str(&self.text("sender")?).ok()?;
                    Some(Arc::new(SenderFailure {
                        sender: Labels::from_pairs(sender),
                        since,
                        at: self.time("failed-again").unwrap_or(since),
                        failure: self.failure(),
                    }))
                }
                None => None,
            }),
        })
    }

    fn put_content(&mut self, content: &Content) {
        match content {
            Content::Acknowledgement(acknowledgement) => {
                self.put_text("matchers", &print(&acknowledgement.matcher_sets));
                self.put_text("author", &acknowledgement.created_by);
                self.put_text("comment", &acknowledgement.comment);
                self.put_time("start", acknowledgement.starts_at);
                self.put_time("end", acknowledgement.ends_at);
                self.put_time("covers-until", acknowledgement.covers_until);
                codec::put_numbers(&mut self.0, "alerts", acknowledgement.alerts.iter().copied());
            }
            Content::AcknowledgedFiring(end) => {
                self.put_time("at", end.holds().then_some(end.seen_at));
                self.put_end(*end);
            }
            Content::Count(count) => {
                self.put_time("not-before", count.not_before);
                self.put_time("since", count.since);
                self.put_time("ended-since", count.ended_since);
                self.put_time("passed", count.passed_at);
                self.put_group_start(GROUP_FIELDS, count.group);
                self.put_group_start(REPLACED_FIELDS, count.replaced);
                count.end.into_iter().for_each(|end| self.put_end(end));
            }
            Content::Expectation(expectation) => {
                codec::put_numbers(&mut self.0, "rules", [expectation.rules].into_iter());
                self.put_time("since", expectation.since);
                self.put_time("previous-since", expectation.previous_since);
                self.put_awaited(expectation.awaited);
            }
            Content::Handoff(person, since) => {
                self.put_text("person", person);
                self.put_time("since", *since);
            }
            Content::HandPage(page) => {
                self.put_text("receiver", &page.receiver);
                self.put_text("author", &page.created_by);
                self.put_text("text", &page.text);
                self.put_time("created", page.created_at);
                codec::put_numbers(&mut self.0, "selection", [page.selection].into_iter());
                self.put_text("alerts", &PageAlert::encode_all(&page.alerts));
                let following = page.alerts.iter().filter(|alert| alert.follows_original);
                codec::put_numbers(&mut self.0, "following", following.map(|alert| alert.hash));
            }
            Content::Heartbeat(Sign::Beat(at)) => self.put_time("beat", *at),
            Content::Heartbeat(Sign::Failed { at, since, beat, configured, failure }) => {
                // Released versions take `failed` as the start of the alert.
                self.put_failure(*since, *at, failure);
                self.put_time("beat", *beat);
                self.put_time("configured", *configured);
            }
            Content::Heartbeat(Sign::Configured(at)) => self.put_time("configured", *at),
            Content::ListStart(at) => self.put_time("start", *at),
            Content::ManualEscalation(request) => {
                self.put_text("matchers", &print(&request.matcher_sets));
                self.put_text("author", &request.created_by);
                self.put_text("comment", &request.comment);
                self.put_time("at", request.at);
                if let Some(receiver) = &request.receiver {
                    self.put_text("receiver", receiver);
                }
                self.put_moves(&request.moves);
            }
            Content::Message(Some(message)) => {
                self.put_text(
                    "message",
                    &serde_json::to_string(&**message).expect("plain data encodes"),
                );
            }
            Content::Sender(Some(failed)) => {
                let sender = BTreeMap::from_iter(failed.sender.iter());
                self.put_text("sender", &serde_json::to_string(&sender).expect("strings encode"));
                self.put_failure(failed.since, failed.at, &failed.failure);
            }
            Content::SenderCleared => _ = self.0.insert("cleared".into(), Value::Int(1)),
            Content::Message(None) | Content::Notice | Content::Sender(None) => {}
            Content::Override(replacement) => {
                self.put_text("schedule", &replacement.schedule);
                self.put_text("person", &replacement.person);
                self.put_time("start", replacement.starts_at);
                self.put_time("end", replacement.ends_at);
                self.put_text("author", &replacement.created_by);
                self.put_time("created", replacement.created_at);
            }
            Content::Responder(responder) => {
                self.put_time("added", responder.added_at);
                responder.end.into_iter().for_each(|end| self.put_end(end));
            }
            Content::ShortenedSilence(shortening) => {
                self.put_time("updated", shortening.updated_at);
                self.put_time("end", shortening.ends_at);
            }
            Content::Unknown => return,
        }
        self.0.insert("format".into(), Value::Int(FORMAT));
    }

    fn put_moves(&mut self, moves: &[(u64, Move)]) {
        codec::put_numbers(&mut self.0, "alerts", moves.iter().map(|(hash, _)| *hash));
        // A record of 0.4.0 is passed on as it was, with only the leads.
        let has_positions = moves.iter().any(|(_, moved)| !moved.to.is_zero());
        let names = if has_positions { &MOVE_FIELDS[..] } else { &MOVE_FIELDS[..1] };
        for (index, name) in names.iter().enumerate() {
            let all = moves.iter().map(|(_, moved)| [moved.lead, moved.from, moved.to][index]);
            let nanos = all.map(|duration| u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX));
            codec::put_numbers(&mut self.0, name, nanos);
        }
    }

    fn awaited(&mut self) -> Option<Awaited> {
        let Some(after) = self.time("after") else {
            let timeout = codec::take_numbers(&mut self.0, "timeout").pop();
            return Some(
                timeout.map(Duration::from_nanos).map_or(Awaited::Nothing, Awaited::Timeout),
            );
        };
        let run = self.time("run").map(|at| Awaited::Run { after, at });
        run.or_else(|| Some(Awaited::Overdue { after, since: self.time("overdue")? }))
    }

    fn put_awaited(&mut self, awaited: Awaited) {
        match awaited {
            Awaited::Nothing => {}
            Awaited::Timeout(timeout) => {
                let nanos = u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX);
                codec::put_numbers(&mut self.0, "timeout", [nanos].into_iter());
            }
            Awaited::Run { after, at } => {
                self.put_time("after", after);
                self.put_time("run", at);
            }
            Awaited::Overdue { after, since } => {
                self.put_time("after", after);
                self.put_time("overdue", since);
            }
        }
    }

    fn failure(&mut self) -> Failure {
        let reason = match self.text("unreadable") {
            Some(reason) => FailureReason::Unreadable(reason.into()),
            None => FailureReason::Reported(self.text("result").unwrap_or_default().into()),
        };
        Failure { reason, output: self.text(OUTPUT_FIELD).unwrap_or_default().into() }
    }

    fn put_failure(&mut self, since: Timestamp, at: Timestamp, failure: &Failure) {
        self.put_time("failed", since);
        self.put_time("failed-again", (at != since).then_some(at));
        match &failure.reason {
            FailureReason::Reported(result) if result.is_empty() => {}
            FailureReason::Reported(result) => self.put_text("result", result),
            FailureReason::Unreadable(reason) => self.put_text("unreadable", reason),
        }
        if !failure.output.is_empty() {
            self.put_text(OUTPUT_FIELD, &failure.output);
        }
    }

    fn group_start(&mut self, [since, own, to, alert]: [&str; 4]) -> Option<GroupStart> {
        let (since, own) = (self.time(since)?, self.time(own)?);
        let alert = codec::take_numbers(&mut self.0, alert).pop();
        let moved = self.time(to).zip(alert);
        Some(GroupStart { since, own, moved: moved.map(|(to, alert)| MovedStart { to, alert }) })
    }

    fn put_group_start(&mut self, [since, own, to, alert]: [&str; 4], start: Option<GroupStart>) {
        let Some(start) = start else { return };
        self.put_time(since, start.since);
        self.put_time(own, start.own);
        if let Some(moved) = start.moved {
            self.put_time(to, moved.to);
            codec::put_numbers(&mut self.0, alert, [moved.alert].into_iter());
        }
    }

    fn end(&mut self) -> Option<End> {
        let (at, seen_at) = (self.time("ended")?, self.time("seen")?);
        let (cause, status) = (self.text("cause")?, self.text("status")?);
        let (cause, _) = CAUSES.into_iter().find(|(_, name)| *name == cause)?;
        let (status, _) = STATUSES.into_iter().find(|(_, name)| *name == status)?;
        Some(End { at, seen_at, cause, status })
    }

    fn put_end(&mut self, end: End) {
        self.put_time("ended", end.at);
        self.put_time("seen", end.seen_at);
        let (_, cause) = CAUSES[end.cause as usize];
        let (_, status) = STATUSES[end.status as usize];
        self.put_text("cause", cause);
        self.put_text("status", status);
    }

    fn text(&mut self, name: &str) -> Option<String> {
        if let Value::Str(text) = self.0.remove(name)? { Some(text) } else { None }
    }

    fn time(&mut self, name: &str) -> Option<Timestamp> {
        if let Value::Int(at) = self.0.remove(name)? {
            Some(Timestamp::from_nanos(at))
        } else {
            None
        }
    }

    fn put_text(&mut self, name: &str, text: &str) {
        self.0.insert(name.into(), Value::Str(text.to_string()));
    }

    fn put_time(&mut self, name: &str, at: impl Into<Option<Timestamp>>) {
        self.0.extend(at.into().map(|at| (name.into(), Value::Int(at.as_nanos()))));
    }
}

#[cfg(test)]
mod tests;
