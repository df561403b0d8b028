//! The record of a message that a service has accepted, and the index of those that are followed.
//!
//! A message is a possible acknowledgement, whose ID follows from the message's. So members that
//! read the same reply create the same one, and the ends of its firings have the usual records.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, hash::Fingerprint, time::Timestamp};
use serde::{Deserialize, Serialize};

use super::record::{Content, Id};
use crate::nflog::Key;

/// The messages of one attempt. It is stored as JSON. Members only ever advance its states.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Message {
    /// The group and integration of the notification, as in the notification log.
    pub key: Key,
    /// The hash of the integration's settings that the references depend on.
    pub origin: u64,
    /// When its content was current.
    pub as_of: Timestamp,
    /// Since when its alerts had been pending.
    pub pending_since: Timestamp,
    /// A firing that started later is not in the message.
    pub covers_until: Timestamp,
    /// The hash and the fingerprint of each firing alert, ascending.
    pub alerts: Vec<(u64, u64)>,
    /// Whether other recipients got the notification earlier.
    pub is_follow_up: bool,
    /// The message to each recipient.
    pub copies: Vec<MessageCopy>,
    /// Whether a reply to the message counts.
    pub replies: Replies,
}

/// The message to one recipient.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageCopy {
    /// The service's ID of the message.
    pub id: String,
    /// The phone number, channel or room; empty if it is a secret.
    pub to: String,
    /// Whether the message has arrived at this recipient.
    pub receipt: Receipt,
}

/// Whether a message has arrived. The greater state wins a merge.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Receipt {
    /// The service has not reported a result yet.
    Awaited,
    /// The service has no receipts, or the receipt is overdue.
    Unknown,
    /// The service has confirmed the delivery.
    Delivered,
    /// The message did not arrive, with this error.
    Failed(String),
}

/// Whether a reply counts. The greater state wins a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Replies {
    /// The message is an edit of an earlier one, which may have a reaction already.
    Unchecked,
    /// A reply acknowledges the message's alerts.
    Awaited,
    /// No reply counts, but the service repeats the message until it is canceled.
    Ignored,
    /// No reply counts, and there is no repetition left to cancel.
    Closed,
}

/// Why a reply has acknowledged nothing. History stores it, so variants are only ever appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IgnoreReason {
    /// The reply has no reply code.
    NoCode,
    /// No message to the sender's number has the reply's code.
    UnknownCode,
    /// The reply only quotes the message.
    Quotation,
    /// The liked text has several reply codes.
    Ambiguous,
    /// The message's alerts are already acknowledged.
    Acknowledged,
    /// The firing that the message showed has ended.
    Resolved,
    /// The message can no longer be answered.
    Closed,
    /// The check mark may be older than the message's last edit.
    BeforeEdit,
    /// This server lacks the message's alerts.
    UnknownAlerts,
    /// A limit of acknowledgements is reached.
    Failed,
}

impl IgnoreReason {
    /// Returns the reason as a keyword and in words.
    pub const fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::NoCode => ("no-code", "it has no reply code"),
            Self::UnknownCode => ("unknown-code", "no message to this number has its code"),
            Self::Quotation => ("quotation", "it only quotes the message; send the code"),
            Self::Ambiguous => ("ambiguous", "the liked text has several codes; send the code"),
            Self::Acknowledged => ("acknowledged", "its alerts are already acknowledged"),
            Self::Resolved => ("resolved", "the firing that its message showed has ended"),
            Self::Closed => ("closed", "its message can no longer be answered; answer a later one"),
            Self::BeforeEdit => ("before-edit", "the check mark may be older than the last edit"),
            Self::UnknownAlerts => {
                ("unknown-alerts", "this server lacks the alerts of its message")
            }
            Self::Failed => ("failed", "a limit of acknowledgements is reached"),
        }
    }
}

/// The ID of a message, which has its reply code in the high bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageId(pub u64);

impl MessageId {
    const HASH_BITS: u32 = 44;

    /// `code` has at most six digits, and is 0 for a message without one.
    pub const fn new(code: u32, hash: u64) -> Self {
        Self((code as u64) << Self::HASH_BITS | hash >> (64 - Self::HASH_BITS))
    }

    /// Returns the reply code, or 0 for a message without one.
    pub const fn code(self) -> u32 {
        (self.0 >> Self::HASH_BITS) as u32
    }

    /// Returns the ID of the acknowledgement that a reply creates, a UUID of version 8.
    pub fn acknowledgement(self) -> Arc<str> {
        format!("{:08x}-0000-8000-8000-{:012x}", self.0 as u32, self.0 >> 32).into()
    }
}

impl Message {
    /// Joins two members' versions. States only advance, so the greater of each is the later one.
    pub(crate) fn merge(&self, other: &Self) -> Self {
        // The other fields are equal, unless two IDs collide.
        let (first, other) = if self <= other { (self, other) } else { (other, self) };
        let mut merged = Self { replies: first.replies.max(other.replies), ..first.clone() };
        for (own, theirs) in merged.copies.iter_mut().zip(&other.copies) {
            own.receipt = (&own.receipt).max(&theirs.receipt).clone();
        }
        merged
    }

    /// Returns the fingerprint of the alert with a hash, if the message has it as firing.
    pub fn fingerprint(&self, hash: u64) -> Option<Fingerprint> {
        let index = self.alerts.binary_search_by_key(&hash, |(hash, _)| *hash).ok()?;
        let (_, fingerprint) = self.alerts[index];
        Some(Fingerprint(fingerprint))
    }

    /// Returns whether the receipt of any copy is still awaited.
    pub fn awaits_receipt(&self) -> bool {
        self.copies.iter().any(|copy| copy.receipt == Receipt::Awaited)
    }

    /// Returns the copies that did not arrive.
    pub fn failed(&self) -> impl Iterator<Item = &MessageCopy> {
        self.copies.iter().filter(|copy| matches!(copy.receipt, Receipt::Failed(_)))
    }

    /// Returns whether every copy has failed.
    pub fn has_failed(&self) -> bool {
        self.failed().count() == self.copies.len()
    }

    /// Returns whether it has failed, and no other recipient got the notification earlier.
    pub fn has_reached_nobody(&self) -> bool {
        !self.is_follow_up && self.has_failed()
    }
}

/// The messages that are followed. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Messages {
    by_id: Sorted<MessageId, Arc<Message>>,
    by_alert: Sorted<(u64, MessageId), ()>,
}

impl Messages {
    /// Adds or removes a message; a record of another kind is ignored.
    pub(super) fn insert(&mut self, id: &Id, content: &Content) {
        let &Id::Message(id) = id else { return };
        for (hash, _) in self.by_id.remove(&id).iter().flat_map(|old| &old.alerts) {
            self.by_alert.remove(&(*hash, id));
        }
        let Content::Message(Some(message)) = content else { return };
        self.by_id.put(id, message.clone(), |_, _| true);
        for (hash, _) in &message.alerts {
            self.by_alert.put((*hash, id), (), |(), ()| true);
        }
    }

    /// Returns whether no message is followed.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the message with an ID, if it is followed.
    pub fn get(&self, id: MessageId) -> Option<&Arc<Message>> {
        self.by_id.get(&id)
    }

    /// Returns the followed messages in the order of their IDs.
    pub fn iter(&self) -> impl Iterator<Item = (MessageId, &Arc<Message>)> {
        self.by_id.iter().map(|(id, message)| (*id, message))
    }

    /// Returns the messages that have an alert as firing.
    pub fn naming(&self, hash: u64) -> impl Iterator<Item = (MessageId, &Arc<Message>)> {
        let all = self.by_alert.iter_from(&(hash, MessageId(0))).map(|(key, ())| *key);
        all.take_while(move |(alert, _)| *alert == hash)
            .filter_map(|(_, id)| Some((id, self.get(id)?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nflog::{Entry, Value},
        on_call::record::Record,
    };

    const SAMPLE: &str = concat!(
        r#"{"key":{"group_key":"{}:{}","receiver":"team","integration":"twilio","index":0},"#,
        r#""origin":7,"as_of":2,"pending_since":1,"covers_until":3,"alerts":[[4,5]],"#,
        r#""is_follow_up":false,"copies":[{"id":"SM1","to":"+15555550101","#,
        r#""receipt":{"Failed":"busy"}}],"replies":"Awaited"}"#
    );

    #[test]
    fn a_sample_of_format_1_is_read_and_written() {
        let id = Id::Message(MessageId::new(4821, 1 << 20));
        let key = id.encode();
        assert_eq!((&*key.group_key, &*key.integration), ("campana/message", "012d500000000001"));
        assert_eq!(Id::decode(&key), Some(id.clone()));
        let mut entry = Entry::of_nothing(Timestamp::EPOCH, Timestamp::MAX);
        entry.receiver_data.insert("format".into(), Value::Int(1));
        assert_eq!(Record::decode(&id, &entry).content, Content::Message(None));
        entry.receiver_data.insert("message".into(), Value::Str(SAMPLE.into()));
        let record = Record::decode(&id, &entry);
        let Content::Message(Some(message)) = &record.content else { panic!("{record:?}") };
        assert!(message.has_reached_nobody());
        assert_eq!(record.encode(), entry);
    }
}
