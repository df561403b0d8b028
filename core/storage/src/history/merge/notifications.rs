//! Finds the notifications that several members have recorded.
//!
//! The sender's record is complete. The others have what its log entry proves, at the time of its
//! decision, and such a record counts only if the sender's is missing.
//!
//! Every member records a failed receipt, at the time at which it has learned of it.

use alloc::{borrow::Cow, collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::nflog::group_key;

use crate::history::{NotificationRecord, RecordedHistory};

/// How far a peer's record may lie outside the sender's attempts, because their clocks differ.
const SKEW_MAX: Duration = Duration::from_secs(60);

/// How far it usually does at most.
const SKEW_USUAL: Duration = Duration::from_secs(1);

/// How far two members' records of a failed receipt may differ in the time of the message.
const ROUNDING_MAX: Duration = Duration::from_millis(10);

/// How many notifications of a target are compared with a peer's record, from its time on.
const CANDIDATES_MAX: usize = 100;

/// A notification, as one member has recorded it.
pub(super) struct Notification<'a> {
    pub(super) at: Timestamp,
    pub(super) history: &'a RecordedHistory,
    pub(super) record: &'a NotificationRecord,
    /// The members that have a record of it. Each has at most one.
    known_to: Vec<usize>,
}

/// The receiver, the integration and the group's labels. Twin routes share their notifications.
type Target<'a> = (Cow<'a, str>, Cow<'a, str>, String);

/// Returns each notification once.
pub(super) fn merge(members: &[RecordedHistory]) -> Vec<Notification<'_>> {
    let mut by_target = BTreeMap::<Target<'_>, Vec<Notification<'_>>>::new();
    let records = members.iter().enumerate().flat_map(|(member, history)| {
        let new =
            move |(at, record)| Notification { at, history, record, known_to: [member].into() };
        history.notifications().map(new)
    });
    let (mut by_peers, own): (Vec<_>, Vec<_>) = records.partition(|new| new.record.is_by_peer());
    for new in own {
        add(by_target.entry(new.target()).or_default(), new);
    }
    // Close records join first, so that one of an absent member's notification cannot take their
    // place.
    by_peers.retain(|new| !join(by_target.entry(new.target()).or_default(), new, SKEW_USUAL));
    for new in by_peers {
        add(by_target.entry(new.target()).or_default(), new);
    }
    by_target.into_values().flatten().collect()
}

/// Adds a member's record to the notifications of its target, which are sorted by time.
fn add<'a>(all: &mut Vec<Notification<'a>>, new: Notification<'a>) {
    if !join(all, &new, SKEW_MAX) {
        all.insert(all.partition_point(|known| known.at <= new.at), new);
    }
}

/// Notes a member's record at the notification that it is of. Returns whether there is one.
fn join(all: &mut [Notification<'_>], new: &Notification<'_>, skew: Duration) -> bool {
    let member = new.known_to[0];
    let earliest = if new.record.attempts == 0 { new.began() - skew } else { new.at };
    let first = all.partition_point(|known| known.at < earliest);
    let candidates = all[first..].iter_mut().take(CANDIDATES_MAX);
    let candidates =
        candidates.filter(|known| !known.known_to.contains(&member) && known.is_same(new, skew));
    let same = candidates.min_by_key(|known| known.distance(new.at));
    same.map(|same| same.known_to.push(member)).is_some()
}

impl<'a> Notification<'a> {
    fn target(&self) -> Target<'a> {
        let Self { history, record, .. } = *self;
        let key = history.text(record.group_key);
        let labels = group_key::labels(&key).unwrap_or(&key).into();
        (history.text(record.receiver), history.text(record.integration), labels)
    }

    /// Returns whether another member's record is of this notification.
    fn is_same(&self, new: &Notification<'_>, skew: Duration) -> bool {
        let (own, other) = (self.record, new.record);
        let apart = |one: Timestamp, other: Timestamp| one.since(other).max(other.since(one));
        if own.is_delivered() != other.is_delivered() {
            false
        } else if other.is_by_peer() {
            self.distance(new.at) <= skew
        } else if other.attempts > 0 {
            // Two senders have sent two notifications, unless one history was given twice.
            self.at == new.at
        } else if own.attempts > 0 || self.history.error(own) != new.history.error(other) {
            false
        } else if own.took().is_zero() || other.took().is_zero() {
            // Only the receipt of a message that has reached nobody has the message's age.
            apart(self.at, new.at) <= skew
        } else {
            apart(self.began(), new.began()) <= ROUNDING_MAX
        }
    }

    /// Returns the time of its first attempt or, for a failed receipt, of the message.
    fn began(&self) -> Timestamp {
        self.at - self.record.took()
    }

    /// Returns how far a time is from the period in which it was sent.
    fn distance(&self, at: Timestamp) -> Duration {
        at.since(self.at).max((self.at - self.record.delay()).since(at))
    }
}
