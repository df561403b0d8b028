//! The destinations that have got an alert of which a page is still undelivered.
//!
//! A log entry forgets an alert with its resolution, but a page can outlast that by days. So from
//! the end of such an alert until its last page has ended, this table keeps where the alert went.
//! It is local to this member, and stored. An empty disk loses it together with the pages.

use alloc::{collections::BTreeSet, format, sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, time::Timestamp};
use campana_model::{
    digest_key::OLD_PAGE_RECORD_PREFIX,
    nflog::{Entry, Key, Value, codec},
};

use super::{Change, NotificationLog};

/// What follows [`OLD_PAGE_RECORD_PREFIX`] in the group key of a record, before the alert's hash.
const KIND: &str = "reached/";

/// The key of the format's number in the receiver data. Other formats are ignored.
const FORMAT_KEY: &str = "format";
const FORMAT: Value = Value::Int(1);

/// The key of the pairs of a mark and a time.
const MARKS_KEY: &str = "marks";

/// The watched alerts, by their hashes. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Reached {
    by_alert: Sorted<u64, Watched>,
}

#[derive(Clone, Debug, Default)]
struct Watched {
    /// The start of the last firing for which this process has searched the log.
    searched_start: Timestamp,
    /// The marks of destinations, ascending, each with a time at which the alert that it has got
    /// was firing. `notifier/facts/reached.rs` defines the marks.
    marks: Arc<[(u64, Timestamp)]>,
}

impl Reached {
    /// Takes the records out of the stored entries of the log. History must not get them, because
    /// a guessed address could be checked against a mark.
    pub fn extract(entries: &mut Vec<(Key, Entry)>) -> Self {
        let mut reached = Self::default();
        entries.retain(|(key, entry)| {
            let Some(hash) = hash_of(key) else { return true };
            if entry.receiver_data.get(FORMAT_KEY) == Some(&FORMAT) {
                let numbers = codec::numbers(&entry.receiver_data, MARKS_KEY);
                let (pairs, _) = numbers.as_chunks();
                let marks = pairs.iter().map(|[mark, at]| (*mark, codec::time(*at))).collect();
                reached.by_alert.put(hash, Watched { marks, ..Watched::default() }, |_, _| true);
            }
            false
        });
        reached
    }

    /// Returns the keys of all records, for a checkpoint.
    pub fn record_keys(&self) -> impl Iterator<Item = Key> {
        let stored = self.by_alert.iter().filter(|(_, watched)| !watched.marks.is_empty());
        stored.map(|(hash, _)| record_key(*hash))
    }

    /// Returns the record to store under a key, if that is the key of one.
    #[inline]
    pub fn record(&self, key: &Key) -> Option<Entry> {
        let marks = self.marks(hash_of(key)?);
        if marks.is_empty() {
            return Some(Entry::of_nothing(codec::NO_ENTRY, codec::NO_ENTRY));
        }
        let mut record = Entry::of_nothing(codec::NO_ENTRY, Timestamp::MAX);
        record.receiver_data.insert(FORMAT_KEY.into(), FORMAT);
        let numbers = marks.iter().flat_map(|(mark, at)| [*mark, codec::number(*at)]);
        codec::put_numbers(&mut record.receiver_data, MARKS_KEY, numbers);
        Some(record)
    }

    /// Returns whether no alert is watched.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_alert.is_empty()
    }

    pub(crate) fn is_watched(&self, hash: u64) -> bool {
        self.by_alert.get(&hash).is_some()
    }

    /// Returns whether the log was searched for the firing with this start, or for a later one.
    pub(crate) fn was_searched(&self, hash: u64, start: Timestamp) -> bool {
        self.by_alert.get(&hash).is_some_and(|watched| watched.searched_start >= start)
    }

    /// Returns the marks of those who have got the firing with this start, or a later one.
    pub(crate) fn since(&self, hash: u64, start: Timestamp) -> impl Iterator<Item = u64> + Clone {
        self.marks(hash).iter().filter(move |(_, at)| *at >= start).map(|(mark, _)| *mark)
    }

    fn marks(&self, hash: u64) -> &[(u64, Timestamp)] {
        self.by_alert.get(&hash).map_or(&[], |watched| &watched.marks)
    }
}

impl NotificationLog {
    /// Returns where the alerts with undelivered pages went.
    #[inline]
    pub const fn reached(&self) -> &Reached {
        &self.reached
    }

    /// Continues with the stored table.
    pub fn restore_reached(&mut self, reached: Reached) {
        self.reached = reached;
    }

    /// Watches an alert from now on. The caller searches the log for the firing with this start.
    pub(crate) fn watch(&mut self, hash: u64, searched_start: Timestamp) {
        let known = self.reached.by_alert.get(&hash).cloned().unwrap_or_default();
        self.reached.by_alert.put(hash, Watched { searched_start, ..known }, |_, _| true);
    }

    /// Records that a destination with some `marks` has got a watched alert that fired `at` a time.
    pub(crate) fn note_reached(&mut self, hash: u64, marks: &[u64], at: Timestamp) {
        let Some(watched) = self.reached.by_alert.get(&hash) else { return };
        // A repeat of the same firing is no news, and must not cause a write.
        let start = watched.searched_start.min(at);
        let known = BTreeSet::from_iter(self.reached.since(hash, start));
        let new = Vec::from_iter(marks.iter().copied().filter(|mark| !known.contains(mark)));
        if !new.is_empty() {
            let others = watched.marks.iter().copied().filter(|(mark, _)| !new.contains(mark));
            let all = BTreeSet::from_iter(others.chain(new.iter().map(|mark| (*mark, at))));
            self.set_marks(hash, all.into_iter().collect());
        }
    }

    /// Takes back that a destination with some `marks` has got an alert.
    pub(crate) fn retract_reached(&mut self, hash: u64, marks: &[u64]) {
        let known = self.reached.marks(hash);
        let rest: Arc<[_]> =
            known.iter().copied().filter(|(mark, _)| !marks.contains(mark)).collect();
        if rest.len() < known.len() {
            self.set_marks(hash, rest);
        }
    }

    /// Forgets the watched alerts that have no page any more.
    pub fn sweep_reached(&mut self) {
        if self.reached.is_empty() {
            return;
        }
        let mut unneeded = BTreeSet::from_iter(self.reached.by_alert.iter().map(|(hash, _)| *hash));
        let keys = self.all_pending().map(|(key, _)| key).chain(self.deferred_keys());
        let old = self.old_pages.iter().map(|page| page.copy.hash);
        for hash in keys.flat_map(|key| self.backlog(key).pages()).chain(old) {
            unneeded.remove(&hash);
        }
        for hash in unneeded {
            if self.reached.by_alert.remove(&hash).is_some_and(|old| !old.marks.is_empty()) {
                self.changes.push_back((record_key(hash), Change::Local));
            }
        }
    }

    fn set_marks(&mut self, hash: u64, marks: Arc<[(u64, Timestamp)]>) {
        let watched = self.reached.by_alert.get(&hash).expect("only a watched alert has marks");
        self.reached.by_alert.put(hash, Watched { marks, ..watched.clone() }, |_, _| true);
        self.changes.push_back((record_key(hash), Change::Local));
    }
}

fn record_key(hash: u64) -> Key {
    codec::local_key(&format!("{OLD_PAGE_RECORD_PREFIX}{KIND}{hash:016x}"))
}

#[inline]
fn hash_of(key: &Key) -> Option<u64> {
    let digits = key.group_key.strip_prefix(OLD_PAGE_RECORD_PREFIX)?.strip_prefix(KIND)?;
    u64::from_str_radix(digits, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_of_format_1_is_read_and_written() {
        let key = codec::local_key("campana/old-page/reached/00000000000000ff");
        let marks = Value::Str(format!("{:016x}{:016x}{:016x}{:016x}", 1, 5, 2, 7));
        let sample = Entry {
            receiver_data: [("format".into(), Value::Int(1)), ("marks".into(), marks)].into(),
            ..Entry::of_nothing(Timestamp::EPOCH, Timestamp::MAX)
        };
        let mut entries = Vec::from([(key.clone(), sample.clone())]);
        let reached = Reached::extract(&mut entries);
        assert_eq!(entries, []);
        assert_eq!(Vec::from_iter(reached.since(255, Timestamp::from_nanos(6))), [2]);
        assert_eq!(reached.record(&key), Some(sample));
    }
}
