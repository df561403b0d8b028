//! Records to send to every member by stream: one log per key, with a cursor per member.
//!
//! A member gets one stream at a time for each key. More records accumulate while it is in flight,
//! and the next stream carries them all, up to a limit: a slow member gets fewer and larger streams
//! and delays no other member. A failed stream is retried while the member is live. A log that
//! grows too long drops its oldest records, which full exchanges deliver later.

use alloc::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::member::MemberId;
use crate::time::Instant;

/// Maximum bytes of records queued per key for sending by stream; beyond that, the oldest are
/// dropped and arrive by full exchange. A storm of 50,000 notifications fits.
pub const GOSSIP_BULK_BYTES_MAX: usize = 16 << 20;

/// Maximum bytes of records per stream; the rest waits for the next one. Far below the limit of any
/// peer (20 MiB), and large enough for a storm of 5,000 notifications.
pub const GOSSIP_BULK_MESSAGE_BYTES: usize = 1 << 20;

/// The delay before a failed stream is retried.
const RETRY: Duration = Duration::from_secs(1);

/// The size charged per record in addition to its bytes, so that many small records are bounded
/// too.
const RECORD_OVERHEAD: usize = 64;

/// The key of a record's state, and the record's name within it.
pub(super) type RecordName = (&'static str, Arc<[u8]>);

/// The records of every key.
#[derive(Debug, Default)]
pub(super) struct Bulk(BTreeMap<&'static str, Log>);

/// A record's name and its bytes.
type Record = (Arc<[u8]>, Arc<[u8]>);

/// Records in arrival order. Indexes count from the first record ever added.
#[derive(Debug, Default)]
struct Log {
    /// The index of the first retained record.
    base: u64,
    /// `None` for a record that a newer one replaced.
    records: VecDeque<Option<Record>>,
    indexes: BTreeMap<Arc<[u8]>, u64>,
    bytes: usize,
    /// The cursors of the members that still lack records.
    members: BTreeMap<MemberId, Cursor>,
}

#[derive(Clone, Copy, Debug)]
struct Cursor {
    next: u64,
    is_busy: bool,
    retry_at: Option<Instant>,
}

/// Records for one stream to one member.
#[derive(Clone, Debug)]
pub(super) struct Batch {
    pub(super) key: &'static str,
    pub(super) member: MemberId,
    pub(super) data: Arc<[u8]>,
    upto: u64,
}

/// An encoded batch, reused for members that get the same records, because compression is most of
/// the work.
#[derive(Debug)]
pub(super) struct EncodedBatch {
    pub(super) key: &'static str,
    pub(super) data: Arc<[u8]>,
    /// The size of the part before compression.
    pub(super) part_bytes: usize,
    pub(super) bytes: Vec<u8>,
}

/// The result of sending a batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outcome {
    key: &'static str,
    member: MemberId,
    /// The member's new cursor position, if the records arrived.
    upto: Option<u64>,
}

impl Batch {
    /// Returns the batch's outcome.
    pub(super) fn outcome(&self, has_arrived: bool) -> Outcome {
        Outcome { key: self.key, member: self.member, upto: has_arrived.then_some(self.upto) }
    }
}

impl Bulk {
    /// Adds a record for `targets`; returns how many others were dropped to make room.
    pub(super) fn push(
        &mut self,
        name: RecordName,
        bytes: Arc<[u8]>,
        targets: impl Iterator<Item = MemberId>,
    ) -> usize {
        self.remove(&name);
        let log = self.0.entry(name.0).or_default();
        let end = log.end();
        for member in targets {
            log.members.entry(member).or_insert(Cursor {
                next: end,
                is_busy: false,
                retry_at: None,
            });
        }
        log.bytes += bytes.len() + RECORD_OVERHEAD;
        log.indexes.insert(name.1.clone(), end);
        log.records.push_back(Some((name.1, bytes)));
        let mut dropped = 0;
        while log.bytes > GOSSIP_BULK_BYTES_MAX {
            dropped += usize::from(log.pop());
        }
        log.trim();
        dropped
    }

    /// Drops a record, for example when a newer version is sent by packet.
    pub(super) fn remove(&mut self, (key, record): &RecordName) {
        let Some(log) = self.0.get_mut(key) else { return };
        let Some(index) = log.indexes.remove(record) else { return };
        let slot = &mut log.records[(index - log.base) as usize];
        let (_, bytes) = slot.take().expect("an indexed record exists");
        log.bytes -= bytes.len() + RECORD_OVERHEAD;
    }

    /// Takes the next batch, for the member furthest behind that has no stream in flight.
    pub(super) fn next(&mut self, now: Instant) -> Option<Batch> {
        let (&key, log) = self.0.iter_mut().find(|(_, log)| log.idle(now).is_some())?;
        let member = log.idle(now).expect("just found");
        let from = log.members[&member].next;
        let mut data = Vec::new();
        let mut upto = from;
        for record in log.records.range((from - log.base) as usize..) {
            if let Some((_, bytes)) = record {
                if !data.is_empty() && data.len() + bytes.len() > GOSSIP_BULK_MESSAGE_BYTES {
                    break;
                }
                data.extend_from_slice(bytes);
            }
            upto += 1;
        }
        if data.is_empty() {
            // All records that the member lacked were replaced, so there is nothing to send.
            log.members.remove(&member);
            log.trim();
            return self.next(now);
        }
        log.members.get_mut(&member).expect("just read").is_busy = true;
        Some(Batch { key, member, data: data.into(), upto })
    }

    /// Records the outcome of a batch.
    pub(super) fn end(&mut self, now: Instant, outcome: Outcome) {
        let Some(log) = self.0.get_mut(outcome.key) else { return };
        let base = log.base;
        let end = log.end();
        let Some(cursor) = log.members.get_mut(&outcome.member) else { return };
        cursor.is_busy = false;
        cursor.retry_at = None;
        match outcome.upto {
            // The log may have dropped records beyond those that the member received.
            Some(upto) => cursor.next = upto.max(base),
            None => cursor.retry_at = Some(now + RETRY),
        }
        if cursor.next >= end {
            log.members.remove(&outcome.member);
        }
        log.trim();
    }

    /// Returns the time of the earliest retry.
    pub(super) fn next_retry(&self) -> Option<Instant> {
        let cursors = self.0.values().flat_map(|log| log.members.values());
        cursors.filter(|cursor| !cursor.is_busy).filter_map(|cursor| cursor.retry_at).min()
    }

    /// Forgets a member that is no longer live.
    pub(super) fn forget(&mut self, member: MemberId) {
        for log in self.0.values_mut() {
            log.members.remove(&member);
            log.trim();
        }
    }

    /// Returns whether a member lacks records and has neither a stream in flight nor a retry
    /// scheduled.
    pub(super) fn has_work(&self) -> bool {
        self.0.values().any(|log| {
            log.members.values().any(|cursor| !cursor.is_busy && cursor.retry_at.is_none())
        })
    }

    /// Returns how many records have yet to reach every member.
    pub(super) fn len(&self) -> usize {
        self.0.values().map(|log| log.indexes.len()).sum()
    }
}

impl Log {
    fn end(&self) -> u64 {
        self.base + self.records.len() as u64
    }

    fn idle(&self, now: Instant) -> Option<MemberId> {
        self.members
            .iter()
            .filter(|(_, cursor)| !cursor.is_busy && cursor.retry_at.is_none_or(|at| at <= now))
            .min_by_key(|(_, cursor)| cursor.next)
            .map(|(&member, _)| member)
    }

    /// Drops the oldest slot; returns whether it held a record.
    fn pop(&mut self) -> bool {
        let Some(record) = self.records.pop_front() else { return false };
        self.base += 1;
        let base = self.base;
        for cursor in self.members.values_mut() {
            cursor.next = cursor.next.max(base);
        }
        if let Some((name, bytes)) = &record {
            self.indexes.remove(name);
            self.bytes -= bytes.len() + RECORD_OVERHEAD;
        }
        record.is_some()
    }

    /// Drops the records that every member has received.
    fn trim(&mut self) {
        let end = self.end();
        let needed = self.members.values().map(|cursor| cursor.next).min().unwrap_or(end);
        while self.base < needed {
            self.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    const NOW: Instant = Instant::from_nanos(0);
    const A: MemberId = MemberId(1);
    const B: MemberId = MemberId(2);

    fn push(bulk: &mut Bulk, name: &str, bytes: &str) -> usize {
        let name = ("k", name.as_bytes().into());
        bulk.push(name, bytes.as_bytes().into(), [A, B].into_iter())
    }

    fn next(bulk: &mut Bulk) -> Batch {
        bulk.next(NOW).expect("a batch")
    }

    #[test]
    fn each_member_goes_at_its_own_pace() {
        let mut bulk = Bulk::default();
        push(&mut bulk, "1", "one ");
        let a = next(&mut bulk);
        let b = next(&mut bulk);
        assert_eq!((a.member, &*a.data, b.member), (A, b"one ".as_slice(), B));
        assert!(bulk.next(NOW).is_none());
        push(&mut bulk, "2", "two ");
        push(&mut bulk, "3", "three");
        bulk.end(NOW, a.outcome(true));
        assert_eq!(bulk.next_retry(), None);
        let more = next(&mut bulk);
        assert_eq!((more.member, &*more.data), (A, b"two three".as_slice()));
        bulk.end(NOW, b.outcome(false));
        let retry = bulk.next_retry().expect("it failed");
        assert!(bulk.next(NOW).is_none());
        let again = bulk.next(retry).expect("due");
        assert_eq!((again.member, &*again.data), (B, b"one two three".as_slice()));
        bulk.end(retry, again.outcome(true));
        assert_eq!(bulk.len(), 2);
        bulk.end(retry, more.outcome(true));
        assert_eq!((bulk.len(), bulk.has_work()), (0, false));
    }

    #[test]
    fn newer_records_replace_older_ones() {
        let mut bulk = Bulk::default();
        push(&mut bulk, "1", "old");
        push(&mut bulk, "2", "x");
        push(&mut bulk, "1", "new");
        assert_eq!(&*next(&mut bulk).data, b"xnew");
        bulk.remove(&("k", b"1".as_slice().into()));
        bulk.remove(&("k", b"2".as_slice().into()));
        assert!(bulk.next(NOW).is_none());
        bulk.forget(A);
        assert_eq!((bulk.len(), bulk.has_work()), (0, false));
    }

    #[test]
    fn a_log_is_bounded() {
        let mut bulk = Bulk::default();
        let large: Arc<[u8]> = vec![0; GOSSIP_BULK_BYTES_MAX / 4].into();
        let mut dropped = 0;
        for i in 0..10u8 {
            dropped += bulk.push(("k", [i].as_slice().into()), large.clone(), [A].into_iter());
        }
        assert_eq!((dropped, bulk.len()), (7, 3));
        let batch = next(&mut bulk);
        assert_eq!(batch.data.len(), large.len());
        for i in 0..10u8 {
            bulk.push(("k", [i].as_slice().into()), large.clone(), [A].into_iter());
        }
        bulk.end(NOW, batch.outcome(true));
        assert_eq!(bulk.len(), 3);
    }
}
