//! The store of on-call records, with their indexes and the lifetime of each kind.

mod merge;

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};
use core::{
    cell::{Cell, RefCell},
    ops::Range,
    time::Duration,
};

use campana_base::{cow_slab::Sorted, time::Timestamp};

use super::{
    Acknowledgement, Acknowledgements, ManualEscalation, Override, Overrides,
    escalation::Count,
    hand_page::{HandPage, HandPages},
    heartbeat::sender::SenderFailure,
    manual::ManualEscalations,
    message::{Message, MessageId, Messages},
    record::{Content, Id, ON_CALL_RETENTION, Record},
    responder::Responder,
};
use crate::{
    alert::firing::{Cause, End, Evidence, Status},
    nflog::{Entry, Key, notified::next},
};

/// How long the record of a message lasts, even with a shorter `--data.retention`.
const MESSAGE_LIFE_MIN: Duration = Duration::from_secs(2 * 3600);

/// All on-call records, and the changes to journal and gossip. Clones are cheap (copy-on-write).
#[derive(Clone, Debug)]
pub struct OnCallStore {
    /// How long the records of stopped counts and of ended acknowledgements are kept.
    retention: Duration,
    records: Sorted<Id, Record>,
    /// An index of the records of acknowledgements.
    acknowledgements: Acknowledgements,
    messages: Messages,
    overrides: Overrides,
    manual: ManualEscalations,
    hand_pages: HandPages,
    /// How many records are about silences.
    shortened_silences: usize,
    changes: VecDeque<Changed>,
}

/// The records at one time, for a worker that encodes them.
#[derive(Clone, Debug)]
pub struct OnCallSnapshot(Sorted<Id, Record>);

impl OnCallSnapshot {
    /// Returns the records in the order of their IDs.
    pub fn iter(&self) -> impl Iterator<Item = (&Id, &Record)> {
        self.0.iter()
    }

    /// Returns the number of records of all kinds.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there is no record.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// As [`encode`](Self::encode), without the messages, which have phone numbers, and the other
    /// records that no replay reads.
    pub fn encode_for_history(&self) -> impl Iterator<Item = (Key, Entry)> {
        let kept = self.0.iter().filter(|(id, _)| is_read_by_replay(id));
        kept.map(|(id, record)| (id.encode(), record.encode()))
    }

    /// As [`encode`](Self::encode), for the overrides that have not ended.
    pub fn encode_overrides(&self, now: Timestamp) -> impl Iterator<Item = (Key, Entry)> {
        let open = self.0.iter().filter(move |(_, record)| {
            matches!(&record.content, Content::Override(own) if now < own.ends_at)
        });
        open.map(|(id, record)| (id.encode(), record.encode()))
    }

    /// Returns all records as entries of the notification log.
    pub fn encode(&self) -> impl Iterator<Item = (Key, Entry)> {
        self.0.iter().map(|(id, record)| (id.encode(), record.encode()))
    }
}

const fn is_read_by_replay(id: &Id) -> bool {
    match id {
        Id::Acknowledgement(_)
        | Id::AcknowledgedFiring(..)
        | Id::Count(..)
        | Id::Heartbeat(..)
        | Id::ListStart(..)
        | Id::ManualEscalation(_)
        | Id::Override(_)
        | Id::HandPage(_) => true,
        Id::Expectation(..)
        | Id::Handoff(_)
        | Id::Message(_)
        | Id::Notice(..)
        | Id::Responder(..)
        | Id::Sender(..)
        | Id::ShortenedSilence(_) => false,
    }
}

/// A record that was written.
#[derive(Clone, Debug)]
pub struct Changed {
    /// The subject of the record.
    pub id: Id,
    /// Whether it is to be gossiped.
    pub is_shared: bool,
    /// The content before the write; `None` if the record is new.
    pub old: Option<Content>,
}

impl Default for OnCallStore {
    fn default() -> Self {
        Self {
            retention: ON_CALL_RETENTION,
            records: Sorted::default(),
            acknowledgements: Acknowledgements::default(),
            messages: Messages::default(),
            overrides: Overrides::default(),
            manual: ManualEscalations::default(),
            hand_pages: HandPages::default(),
            shortened_silences: 0,
            changes: VecDeque::new(),
        }
    }
}

impl OnCallStore {
    /// Takes the records out of the stored entries of the notification log.
    pub fn extract(entries: &mut Vec<(Key, Entry)>, retention: Duration) -> Self {
        let mut store = Self { retention, ..Self::default() };
        entries.retain(|(key, entry)| {
            let Some(id) = Id::decode(key) else { return true };
            let record = Record::decode(&id, entry);
            store.records.put(id, record, Record::wins_over);
            false
        });
        store.index();
        store
    }

    /// Returns a copy-on-write snapshot of all records.
    pub fn snapshot(&self) -> OnCallSnapshot {
        OnCallSnapshot(self.records.clone())
    }

    /// Returns the index of the stored acknowledgements.
    pub const fn acknowledgements(&self) -> &Acknowledgements {
        &self.acknowledgements
    }

    /// Returns the number of records of all kinds, including those about silences.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns whether there is no on-call state. The records about silences are none.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.records.len() == self.shortened_silences
    }

    /// Returns the number of records about shortened silences.
    pub const fn shortened_silences(&self) -> usize {
        self.shortened_silences
    }

    /// Returns the stored record with an ID.
    pub fn get(&self, id: &Id) -> Option<&Record> {
        self.records.get(id)
    }

    /// Returns the stored record with an ID, or else the one that follows it.
    pub(super) fn first_from(&self, id: &Id) -> Option<(&Id, &Record)> {
        self.records.iter_from(id).next()
    }

    /// Returns the counts of an alert, each with its first receiver and its expiry.
    pub fn counts(&self, hash: u64) -> impl Iterator<Item = (&Arc<str>, Count, Timestamp)> {
        let all = self.records.iter_from(&Id::Count(hash, Arc::default()));
        let own =
            all.take_while(move |(id, _)| matches!(id, Id::Count(alert, _) if *alert == hash));
        own.filter_map(|(id, record)| match (id, &record.content) {
            (Id::Count(_, receiver), Content::Count(count)) => {
                Some((receiver, *count, record.expires_at))
            }
            _ => None,
        })
    }

    /// Returns the escalation count of the alert with a hash for one receiver.
    pub fn count(&self, receiver: &str, hash: u64) -> Option<Count> {
        self.counts(hash).find(|(name, ..)| ***name == *receiver).map(|(_, count, _)| count)
    }

    /// Returns the stored overrides, including ended ones.
    pub const fn overrides(&self) -> &Overrides {
        &self.overrides
    }

    /// Returns the index of the stored manual escalations.
    #[inline]
    pub const fn manual_escalations(&self) -> &ManualEscalations {
        &self.manual
    }

    /// Returns the index of the stored pages by hand.
    #[inline]
    pub const fn hand_pages(&self) -> &HandPages {
        &self.hand_pages
    }

    /// Returns the responders of 0.7.0, each with the hash of its alert and its receiver.
    pub fn responders(&self) -> impl Iterator<Item = (u64, &Arc<str>, Responder)> {
        let later = self.records.iter_from(&Id::Responder(0, Arc::default()));
        let own = later.take_while(|(id, _)| matches!(id, Id::Responder(..)));
        own.filter_map(|(id, record)| match (id, &record.content) {
            (Id::Responder(hash, receiver), Content::Responder(responder)) => {
                Some((*hash, receiver, *responder))
            }
            _ => None,
        })
    }

    /// Returns the messages that are followed for receipts or replies.
    pub const fn messages(&self) -> &Messages {
        &self.messages
    }

    /// Returns the messages with a reply code, even those that are no longer followed.
    pub fn with_reply_code(&self, code: u32) -> impl Iterator<Item = MessageId> {
        let all = self.records.iter_from(&Id::Message(MessageId::new(code, 0)));
        all.map_while(move |(id, _)| match id {
            Id::Message(id) if id.code() == code => Some(*id),
            _ => None,
        })
    }

    /// Returns the latest start of an alert that is still in the firing which a message has shown.
    pub fn covers_until(&self, id: MessageId, message: &Message, hash: u64) -> Timestamp {
        let end = self.acknowledgements.end_by_id(&id.acknowledgement(), hash);
        let revoked = end.filter(|end| !end.holds());
        revoked
            .map_or(message.covers_until, |end| message.covers_until.max(end.at).max(end.seen_at))
    }

    /// Returns whether a heartbeat of this name has a record.
    pub fn has_heartbeat(&self, name: &str) -> bool {
        let next = self.records.iter_from(&Id::Heartbeat(name.into(), None)).next();
        matches!(next, Some((Id::Heartbeat(found, _), _)) if **found == *name)
    }

    /// Returns the failure, if any, in each record of a heartbeat's unlisted senders.
    pub fn senders(&self, name: &Arc<str>) -> impl Iterator<Item = Option<&Arc<SenderFailure>>> {
        let all = self.records.iter_from(&Id::Sender(name.clone(), 0));
        let own = all.take_while(move |(id, _)| matches!(id, Id::Sender(of, _) if of == name));
        own.map(|(_, record)| match &record.content {
            Content::Sender(failure) => failure.as_ref(),
            _ => None,
        })
    }

    /// Returns the number of changes that wait to be polled.
    #[inline]
    pub fn unpublished(&self) -> usize {
        self.changes.len()
    }

    /// Takes the next change.
    #[inline]
    pub fn poll(&mut self) -> Option<Changed> {
        self.changes.pop_front()
    }

    /// Writes an acknowledgement. One that ends early is kept as long as its earlier version, which
    /// a peer could otherwise bring back. Steps count from its end, so it outlives the `last_step`.
    pub fn write_acknowledgement(
        &mut self,
        now: Timestamp,
        new: &Acknowledgement,
        last_step: Duration,
    ) {
        let id = Id::Acknowledgement(new.id.clone());
        let expires_at =
            self.get(&id).map_or(new.ends_at + self.retention.max(last_step), |old| old.expires_at);
        self.write(now, id, expires_at, Content::Acknowledgement(Arc::new(new.clone())));
    }

    /// Ends an acknowledgement for one alert, for good.
    pub fn release(&mut self, now: Timestamp, hash: u64, id: &Arc<str>) {
        let Some(record) = self.get(&Id::Acknowledgement(id.clone())) else { return };
        let end = End { status: Status::Sent, ..End::new(now, now, Cause::Released) };
        let (id, expires_at) = (Id::AcknowledgedFiring(hash, id.clone()), record.expires_at);
        self.write(now, id, expires_at, Content::AcknowledgedFiring(end));
    }

    /// Writes a manual escalation. Without it, its steps would fall due again at their old times,
    /// so it outlives the `last_step` and the log entries that were written before that.
    pub fn write_manual_escalation(&mut self, new: &Arc<ManualEscalation>, last_step: Duration) {
        let (id, expires_at) =
            (Id::ManualEscalation(new.id.clone()), new.at + last_step + self.retention);
        self.write(new.at, id, expires_at, Content::ManualEscalation(new.clone()));
    }

    /// Writes a page. Every version outlives the earlier ones, so no peer opens an ended page
    /// again.
    pub fn write_hand_page(&mut self, now: Timestamp, page: HandPage) {
        let id = Id::HandPage(page.id.clone());
        let earlier = self.get(&id).map_or(now, |old| old.expires_at);
        self.write(now, id, earlier.max(now + ON_CALL_RETENTION), Content::HandPage(page.into()));
    }

    /// Writes an override. All versions expire together, so no peer brings an ended one back.
    pub fn write_override(&mut self, now: Timestamp, new: Override) {
        let id = Id::Override(new.id.clone());
        let expires_at = self.get(&id).map_or(new.ends_at + self.retention, |old| old.expires_at);
        self.write(now, id, expires_at, Content::Override(Arc::new(new)));
    }

    /// Writes a message, or its end. All versions expire together, so no peer brings one back.
    pub fn write_message(&mut self, now: Timestamp, id: MessageId, new: Option<Message>) {
        let (id, life) =
            (Id::Message(id), self.retention.clamp(MESSAGE_LIFE_MIN, ON_CALL_RETENTION));
        let expires_at = self.get(&id).map_or(now + life, |old| old.expires_at);
        self.write(now, id, expires_at, Content::Message(new.map(Arc::new)));
    }

    /// Writes the escalation count of an alert for a receiver. Its retention depends on whether the
    /// count is running.
    pub fn write_count(&mut self, now: Timestamp, receiver: &Arc<str>, hash: u64, count: Count) {
        let id = Id::Count(hash, receiver.clone());
        let life = if count.since.is_some() { ON_CALL_RETENTION } else { self.retention };
        self.write(now, id, now + life, Content::Count(count));
    }

    /// Writes a record that replaces the stored one, even if a faster clock wrote that.
    pub fn write(&mut self, at: Timestamp, id: Id, expires_at: Timestamp, content: Content) {
        let timestamp = self.get(&id).map_or(at, |old| at.max(next(old.timestamp)));
        // Members derive the time of a final end from the same entry or record, and their state
        // exchange compares only times. So different ends need different times.
        let shift = match content {
            Content::AcknowledgedFiring(End { status: Status::Sent, seen_at, .. }) => {
                Duration::from_nanos(seen_at.as_nanos().unsigned_abs() % 999_983)
            }
            _ => Duration::ZERO,
        };
        self.put(id, Record::new(timestamp + shift, expires_at, content), true);
    }

    /// Stores a record if it wins over the stored one, and returns whether it did.
    pub fn put(&mut self, id: Id, record: Record, is_shared: bool) -> bool {
        let wins = self.get(&id).is_none_or(|old| record.wins_over(old));
        if wins {
            self.replace(id, record, is_shared);
        }
        wins
    }

    fn replace(&mut self, id: Id, record: Record, is_shared: bool) {
        let old = self.get(&id).map(|old| old.content.clone());
        self.shortened_silences +=
            usize::from(old.is_none() && matches!(id, Id::ShortenedSilence(_)));
        self.acknowledgements.insert(&id, &record.content);
        self.index_later(&id, &record.content);
        self.records.put(id.clone(), record, |_, _| true);
        self.changes.push_back(Changed { id, is_shared, old });
    }

    /// Applies evidence to the acknowledgements of an alert, except those from a time that the
    /// evidence `misses`.
    pub fn update_acknowledgements(
        &mut self,
        now: Timestamp,
        hash: u64,
        evidence: Evidence,
        misses: &Range<Timestamp>,
    ) {
        let all = self.acknowledgements.naming(hash);
        // A reply is about the firing of its message, which may have ended before it was read.
        let began = |acknowledgement: &Acknowledgement| {
            let mut messages = self.messages.naming(hash);
            let answered = messages.find(|(id, _)| id.acknowledgement() == acknowledgement.id);
            answered.map_or(acknowledgement.starts_at, |(_, message)| message.as_of)
        };
        let affected = all.filter(|acknowledgement| {
            now < acknowledgement.ends_at && !misses.contains(&began(acknowledgement))
        });
        let changed = affected.filter_map(|acknowledgement| {
            let known = self.acknowledgements.end(acknowledgement, hash);
            let end = evidence.apply(known, began(acknowledgement), now)?;
            let expires_at = self.get(&Id::Acknowledgement(acknowledgement.id.clone()))?.expires_at;
            Some((Id::AcknowledgedFiring(hash, acknowledgement.id.clone()), expires_at, end))
        });
        self.write_ends(now, changed.collect());
    }

    /// As [`update_acknowledgements`](Self::update_acknowledgements), for those unanswered messages
    /// of an alert to which the evidence `applies`.
    #[inline]
    pub fn update_messages(
        &mut self,
        now: Timestamp,
        hash: u64,
        evidence: Evidence,
        applies: impl Fn(&Self, MessageId, &Message) -> bool,
    ) {
        if self.messages.is_empty() {
            return;
        }
        let all = self.messages.naming(hash).filter(|(id, message)| applies(self, *id, message));
        let changed = all.filter_map(|(message_id, message)| {
            let id = message_id.acknowledgement();
            let is_answered = self.acknowledgements.get(&id).is_some();
            if is_answered {
                return None;
            }
            let known = self.acknowledgements.end_by_id(&id, hash);
            let end = evidence.apply(known, message.as_of, now)?;
            let expires_at = self.get(&Id::Message(message_id))?.expires_at;
            Some((Id::AcknowledgedFiring(hash, id), expires_at, end))
        });
        self.write_ends(now, changed.collect());
    }

    fn write_ends(&mut self, now: Timestamp, ends: Vec<(Id, Timestamp, End)>) {
        for (id, expires_at, end) in ends {
            self.write(now, id, expires_at, Content::AcknowledgedFiring(end));
        }
    }

    /// Applies evidence to those counts of an alert that `applies` accepts, given their receiver.
    pub fn update_counts(
        &mut self,
        now: Timestamp,
        hash: u64,
        evidence: Evidence,
        applies: impl Fn(&Self, &Arc<str>, Count) -> bool,
    ) {
        let all = self.counts(hash).filter(|(receiver, count, _)| applies(self, receiver, *count));
        let changed = all.filter_map(|(receiver, count, _)| {
            Some((receiver.clone(), count.apply(evidence, now)?))
        });
        for (receiver, count) in changed.collect::<Vec<_>>() {
            self.write_count(now, &receiver, hash, count);
        }
    }

    /// Removes the expired records among about `count` after an ID. Returns where to continue.
    pub fn sweep(&mut self, now: Timestamp, after: Option<&Id>, count: usize) -> Option<Id> {
        let Self { records, acknowledgements, messages, overrides, manual, hand_pages, .. } = self;
        let index = RefCell::new((acknowledgements, messages, overrides, manual, hand_pages));
        let has_removed_silence = Cell::new(false);
        let next = records.retain_some(after, count, |id, record| {
            let stays = record.expires_at > now;
            if !stays {
                let (acknowledgements, messages, overrides, manual, hand_pages) =
                    &mut *index.borrow_mut();
                match id {
                    Id::Acknowledgement(_) | Id::AcknowledgedFiring(..) => {
                        acknowledgements.remove(id)
                    }
                    Id::Message(_) => messages.insert(id, &Content::Message(None)),
                    Id::Override(id) => overrides.remove(id),
                    Id::ManualEscalation(id) => manual.remove(id),
                    Id::HandPage(id) => hand_pages.remove(id),
                    Id::ShortenedSilence(_) => has_removed_silence.set(true),
                    // These have no index.
                    Id::Count(..)
                    | Id::Expectation(..)
                    | Id::Handoff(_)
                    | Id::Heartbeat(..)
                    | Id::ListStart(..)
                    | Id::Notice(..)
                    | Id::Responder(..)
                    | Id::Sender(..) => {}
                }
            }
            stays
        });
        if has_removed_silence.get() {
            self.count_shortened_silences();
        }
        next
    }

    fn count_shortened_silences(&mut self) {
        let later = self.records.iter_from(&Id::ShortenedSilence("".into()));
        self.shortened_silences =
            later.take_while(|(id, _)| matches!(id, Id::ShortenedSilence(_))).count();
    }

    fn index(&mut self) {
        self.acknowledgements = Acknowledgements::default();
        for (id, record) in self.records.iter().take_while(|(id, _)| !matches!(id, Id::Count(..))) {
            self.acknowledgements.insert(id, &record.content);
        }
        for (id, record) in self.records.clone().iter_from(&Id::Message(MessageId(0))) {
            self.index_later(id, &record.content);
        }
        self.count_shortened_silences();
    }

    /// Indexes a record of a kind from [`Id::Message`] on, and ignores any other.
    fn index_later(&mut self, id: &Id, content: &Content) {
        // A message leaves its index even if the new version is unreadable.
        self.messages.insert(id, content);
        match content {
            Content::Override(replacement) => self.overrides.insert(replacement.clone()),
            Content::ManualEscalation(request) => self.manual.insert(request),
            Content::HandPage(page) => self.hand_pages.insert(page),
            Content::Acknowledgement(_)
            | Content::AcknowledgedFiring(_)
            | Content::Count(_)
            | Content::Expectation(_)
            | Content::Handoff(..)
            | Content::Heartbeat(_)
            | Content::ListStart(_)
            | Content::Message(_)
            | Content::Notice
            | Content::Responder(_)
            | Content::Sender(_)
            | Content::SenderCleared
            | Content::ShortenedSilence(_)
            | Content::Unknown => {}
        }
    }
}
