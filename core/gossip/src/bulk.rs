//! Records to send to every member by stream: one log per key, with a cursor per member.
//!
//! A member gets one stream at a time for each key. More records accumulate while it is in flight,
//! and the next stream carries them all, up to a limit: a slow member gets fewer and larger streams
//! and delays no other member. A failed stream is retried while the member is live. A log that
//! grows too long drops its oldest records, which full exchanges deliver later.
//!
//! If a member's streams stall, as behind a firewall that passes only UDP, the records that fit are
//! also copied to it in packets. Packets are not acknowledged, so the streams go on.

use alloc::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Instant;

use crate::member::MemberId;

/// Maximum bytes of records queued per key for sending by stream; beyond that, the oldest are
/// dropped and arrive by full exchange. A storm of 50,000 notifications fits.
pub(crate) const GOSSIP_BULK_BYTES_MAX: usize = 16 << 20;

/// Maximum bytes of records per stream; the rest waits for the next one. Far below the limit of any
/// peer (20 MiB), and large enough for a storm of 5,000 notifications.
pub(crate) const GOSSIP_BULK_MESSAGE_BYTES: usize = 1 << 20;

/// The delay before a failed stream is retried.
const RETRY: Duration = Duration::from_secs(1);

/// How long a member's records may wait for a stream before they are copied in packets. It is far
/// above the time of a healthy stream, and far below the peer timeout.
const STALLED_AFTER: Duration = Duration::from_secs(3);

/// How often each record is copied, since packets can be lost.
const COPIES: usize = 3;

/// The packets with copies that a member gets per key and gossip tick: 100 kB/s by default.
const COPY_PACKETS_PER_TICK: usize = 20;

/// The bytes of records up to which such a packet is filled. It leaves room for tunnels, because a
/// path that drops large packets is one reason why streams stall.
pub(super) const SMALL_PACKET_BYTES: usize = 1000;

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
    /// When the first stream began that has not arrived yet.
    waiting_since: Option<Instant>,
    /// The index of the next record for each round of copies.
    copied: [u64; COPIES],
}

impl Cursor {
    const fn new(next: u64) -> Self {
        Self { next, is_busy: false, retry_at: None, waiting_since: None, copied: [next; COPIES] }
    }
}

/// Records of one key for one packet to a member whose streams stall.
#[derive(Debug)]
pub(super) struct PacketCopy {
    pub(super) key: &'static str,
    pub(super) member: MemberId,
    pub(super) data: Vec<u8>,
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
            log.members.entry(member).or_insert(Cursor::new(end));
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
        let cursor = log.members.get_mut(&member).expect("just read");
        cursor.is_busy = true;
        cursor.waiting_since.get_or_insert(now);
        Some(Batch { key, member, data: data.into(), upto })
    }

    /// Takes the packets of one gossip tick for the members whose streams stall. `room` is the size
    /// of the largest record of a key that fits into a packet.
    pub(super) fn copies(&mut self, now: Instant, room: impl Fn(&str) -> usize) -> Vec<PacketCopy> {
        let mut copies = Vec::new();
        for (&key, Log { base, records, members, .. }) in &mut self.0 {
            for (&member, cursor) in members {
                if cursor.waiting_since.is_none_or(|since| now < since + STALLED_AFTER) {
                    continue;
                }
                // A round ends where the one before it was, so that a record's copies go out in
                // different ticks.
                let mut end = *base + records.len() as u64;
                let mut packets = Vec::new();
                for copied in &mut cursor.copied {
                    let start = cursor.next.max(*copied);
                    let due =
                        records.range((start - *base) as usize..(end.max(start) - *base) as usize);
                    *copied = start + fill(&mut packets, due, room(key));
                    end = start;
                }
                copies.extend(packets.into_iter().map(|data| PacketCopy { key, member, data }));
            }
        }
        copies
    }

    /// Returns whether records wait for a stream that may stall, and have not been copied.
    pub(super) fn may_need_copies(&self) -> bool {
        self.0.values().any(|log| {
            let is_behind = |cursor: &Cursor| cursor.copied.iter().any(|next| *next < log.end());
            log.members.values().any(is_behind)
        })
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
            Some(upto) => {
                cursor.next = upto.max(base);
                cursor.waiting_since = None;
            }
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

/// Adds records to the `packets` of a tick while there is space, and skips those above `room`.
/// Returns how many are done.
fn fill<'a>(
    packets: &mut Vec<Vec<u8>>,
    records: impl Iterator<Item = &'a Option<Record>>,
    room: usize,
) -> u64 {
    let mut done = 0;
    for record in records {
        if let Some((_, bytes)) = record.as_ref().filter(|(_, bytes)| bytes.len() <= room) {
            let has_space = packets.len() < COPY_PACKETS_PER_TICK;
            match packets.last_mut() {
                Some(last) if last.len() + bytes.len() <= SMALL_PACKET_BYTES.min(room) => {
                    last.extend_from_slice(bytes);
                }
                _ if has_space => packets.push(bytes.to_vec()),
                _ => break,
            }
        }
        done += 1;
    }
    done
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
