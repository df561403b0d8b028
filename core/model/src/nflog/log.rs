//! Log entries, and the rules for writing, merging and expiring them.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc, vec::Vec};

pub use campana_labels::nflog::{Key, Value};

use campana_base::{cow_slab::Sorted, time::Timestamp};
use campana_labels::share;
use once_cell::race::OnceBox;
use serde::{Deserialize, Serialize};

use super::Notified;

/// The last notification of a group to an integration.
///
/// The order of the fields is the order of precedence in a merge: the later timestamp wins, and the
/// rest only breaks ties, so that peers with equal timestamps end up with the same entry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Entry {
    /// When the notification was sent.
    pub timestamp: Timestamp,
    /// When the entry expires.
    pub expires_at: Timestamp,
    /// The hashes of the alerts that fired then, ascending.
    pub firing: Arc<[u64]>,
    /// The hashes of the alerts that were resolved then, ascending.
    pub resolved: Arc<[u64]>,
    /// The data that the integration stores for its next notification.
    pub receiver_data: BTreeMap<String, Value>,
}

impl Entry {
    /// Creates an entry without alerts or receiver data.
    pub fn of_nothing(timestamp: Timestamp, expires_at: Timestamp) -> Self {
        Self {
            timestamp,
            expires_at,
            firing: Arc::default(),
            resolved: Arc::default(),
            receiver_data: BTreeMap::new(),
        }
    }

    /// Creates an entry from hashes in any order, as peers and files may hold them.
    pub fn new(
        timestamp: Timestamp,
        expires_at: Timestamp,
        firing: Vec<u64>,
        resolved: Vec<u64>,
        receiver_data: BTreeMap<String, Value>,
    ) -> Self {
        let sorted = |mut hashes: Vec<u64>| {
            hashes.sort_unstable();
            hashes.dedup();
            Arc::from(hashes)
        };
        Self {
            timestamp,
            expires_at,
            firing: sorted(firing),
            resolved: sorted(resolved),
            receiver_data,
        }
    }
}

/// A node's notification log: the latest entry for each key. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Log {
    entries: Sorted<Key, Slot>,
    names: Names,
}

/// Returns the keys of a group in a table.
pub fn keys_of<'a, V: Clone>(
    table: &'a Sorted<Key, V>,
    group_key: &Arc<str>,
) -> impl Iterator<Item = &'a Key> + use<'a, V> {
    let (receiver, integration) = Default::default();
    let first = Key { group_key: group_key.clone(), receiver, integration, index: 0 };
    table.iter_from(&first).map(|it| it.0).take_while(move |it| it.group_key == first.group_key)
}

/// An entry, and its encoded form once a reader has asked for it.
#[derive(Debug)]
struct Slot {
    entry: Notified,
    encoded: OnceBox<Entry>,
}

impl Slot {
    const fn new(entry: Notified) -> Self {
        Self { entry, encoded: OnceBox::new() }
    }

    fn encoded(&self) -> &Entry {
        self.encoded.get_or_init(|| Box::new(self.entry.encode()))
    }
}

impl Clone for Slot {
    fn clone(&self) -> Self {
        Self::new(self.entry.clone())
    }
}

/// The names in the last key written. Most keys have the same names, and share their allocations.
#[derive(Clone, Debug, Default)]
struct Names {
    receiver: Arc<str>,
    integration: Arc<str>,
}

impl Log {
    /// Loads the saved entries that `decode` returns, including expired ones: the next sweep drops
    /// those.
    pub fn load(
        &mut self,
        saved: Vec<(Key, Entry)>,
        mut decode: impl FnMut(&Key, Entry) -> Option<Notified>,
    ) {
        let is_ascending = self.entries.is_empty() && saved.is_sorted_by(|(a, _), (b, _)| a < b);
        let saved = saved.into_iter().filter_map(|(key, it)| decode(&key, it).map(|it| (key, it)));
        if !is_ascending {
            return saved.for_each(|(key, entry)| _ = self.put(key, entry));
        }
        // The tree is built without a lookup for each entry.
        self.entries = Sorted::from_ascending(saved.map(|(mut key, entry)| {
            self.names.share(&mut key);
            (key, Slot::new(entry))
        }));
    }

    /// As [`get`](Self::get), without encoding the entry.
    pub fn notified(&self, key: &Key) -> Option<&Notified> {
        self.entries.get(key).map(|it| &it.entry)
    }

    /// As [`iter`](Self::iter), without encoding the entries.
    pub fn all(&self) -> impl Iterator<Item = (&Key, &Notified)> {
        self.entries.iter().map(|(key, it)| (key, &it.entry))
    }

    /// Returns the keys of a group.
    pub fn keys_of<'a>(&'a self, group_key: &Arc<str>) -> impl Iterator<Item = &'a Key> + use<'a> {
        keys_of(&self.entries, group_key)
    }

    /// Returns the keys from `first` on, ascending.
    pub fn keys_from<'a>(&'a self, first: &Key) -> impl Iterator<Item = &'a Key> + use<'a> {
        self.entries.iter_from(first).map(|it| it.0)
    }

    /// Returns a key's entry, expired or not.
    pub fn get(&self, key: &Key) -> Option<&Entry> {
        self.entries.get(key).map(Slot::encoded)
    }

    /// Returns every entry, in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&Key, &Entry)> {
        self.entries.iter().map(|(key, it)| (key, it.encoded()))
    }

    /// Returns the entries that were added or changed since an earlier state of the log.
    pub fn changed_since(&self, earlier: &Self) -> Vec<(Key, Notified)> {
        let mut before = earlier.all().peekable();
        let is_changed = |(key, entry): &(&Key, &Notified)| {
            while before.next_if(|(known, _)| known < key).is_some() {}
            before.next_if(|(known, _)| known == key).is_none_or(|(_, known)| known != *entry)
        };
        self.all().filter(is_changed).map(|(key, entry)| (key.clone(), entry.clone())).collect()
    }

    /// Keeps the entries that `stays` accepts, among about `count` after a key.
    pub fn retain_some(
        &mut self,
        after: Option<&Key>,
        count: usize,
        stays: impl Fn(&Key, &Notified) -> bool,
    ) -> Option<Key> {
        self.entries.retain_some(after, count, |key, it| stays(key, &it.entry))
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Stores an entry if it wins over the stored one, and returns whether it did. That is
    /// commutative, associative and idempotent.
    pub fn put(&mut self, mut key: Key, entry: Notified) -> bool {
        self.names.share(&mut key);
        self.entries.put(key, Slot::new(entry), |new, old| new.entry.wins_over(&old.entry))
    }
}

impl Names {
    fn share(&mut self, key: &mut Key) {
        share(&mut key.receiver, &mut self.receiver);
        share(&mut key.integration, &mut self.integration);
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use proptest::prelude::*;

    use super::*;

    fn key(receiver: &str) -> Key {
        Key {
            group_key: "{}:{a=\"b\"}".into(),
            receiver: receiver.into(),
            integration: "webhook".into(),
            index: 2,
        }
    }

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_parts(secs, 0)
    }

    #[test]
    fn keys_print_as_peers_write_them() {
        assert_eq!(key("team x").to_string(), "{}:{a=\"b\"}:team x/webhook/2");
    }

    fn value() -> impl Strategy<Value = Value> {
        prop_oneof![
            "[ab]{0,2}".prop_map(Value::Str),
            (-2i64..2).prop_map(Value::Int),
            prop_oneof![Just(0.0), Just(-0.0), Just(f64::NAN), any::<f64>()]
                .prop_map(Value::Double),
        ]
    }

    fn record() -> impl Strategy<Value = (Key, Entry)> {
        let hashes = || proptest::collection::vec(0u64..3, 0..3);
        let data = proptest::collection::btree_map("[kl]", value(), 0..2);
        ("[rs]", 0i64..3, 3i64..8, hashes(), hashes(), data)
            .prop_map(|(r, t, e, f, s, data)| (key(&r), Entry::new(at(t), at(e), f, s, data)))
    }

    fn merged(records: impl IntoIterator<Item = (Key, Entry)>) -> Vec<(Key, Entry)> {
        let mut log = Log::default();
        for (key, entry) in records {
            log.put(key, Notified::decode(entry));
        }
        log.iter().map(|(key, entry)| (key.clone(), entry.clone())).collect()
    }

    proptest! {
        #[test]
        fn merging_ignores_order_grouping_and_repetition(
            a in proptest::collection::vec(record(), 0..6),
            b in proptest::collection::vec(record(), 0..6),
        ) {
            let ab = merged(a.iter().chain(&b).cloned());
            prop_assert_eq!(&ab, &merged(b.iter().chain(&a).rev().cloned()));
            let parts = merged(merged(a.clone()).into_iter().chain(merged(b.clone())));
            prop_assert_eq!(&ab, &parts);
            prop_assert_eq!(&ab, &merged(a.iter().chain(&b).chain(&a).cloned()));
        }

        #[test]
        fn records_survive_their_binary_form(record in record()) {
            let bytes = postcard::to_vec(&record).expect("encodes");
            prop_assert_eq!(postcard::from_bytes::<(Key, Entry)>(&bytes).expect("decodes"), record);
        }
    }
}
