//! The core's hash map, which supports lookups but not iteration.
//!
//! The order of a hash map depends on its hasher and its history, so iterating one would make
//! outputs nondeterministic. Data that needs iteration is stored in a `BTreeMap`, a `Vec` or a
//! slab.
//!
//! The map grows and shrinks in shards of a few thousand keys (linear hashing), because rehashing a
//! million keys at once would block the event loop for a tenth of a second.
#![allow(clippy::disallowed_types, reason = "the one place that wraps a hash table")]

use alloc::vec::Vec;
use core::{
    borrow::Borrow,
    hash::{BuildHasher as _, Hash},
    mem,
};

use hashbrown::{HashTable, hash_table::Entry};
use rustc_hash::FxBuildHasher;

/// Average keys per shard at which another shard is added. A little over twice as many fit into a
/// table of 4096 slots.
const SHARD_KEYS: usize = 1700;

/// The number of low hash bits that select a key's slot within its shard.
const SHIFT: u32 = 12;

/// A lookup table. Keys are ids and fingerprints, which peers cannot choose freely enough to attack
/// the fast hasher; raw client strings belong in a `BTreeMap`.
#[derive(Clone, Debug)]
pub struct Map<K, V> {
    shards: Vec<HashTable<(K, V)>>,
    /// Selects the shard from a hash; may also select a shard that does not exist yet.
    mask: usize,
    len: usize,
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Self { shards: Vec::new(), mask: 0, len: 0 }
    }
}

fn hash<K: Hash + ?Sized>(key: &K) -> u64 {
    FxBuildHasher.hash_one(key)
}

/// Returns the shard index of a hash, given the number of shards.
fn shard_of(hash: u64, mask: usize, shards: usize) -> usize {
    let shard = (hash >> SHIFT) as usize & mask;
    // Keys of a shard that does not exist yet are in the shard that it will be split from.
    if shard < shards { shard } else { shard & (mask >> 1) }
}

/// Returns the occupied or vacant entry of a key.
fn entry<'a, K: Eq + Hash, V>(
    shards: &'a mut [HashTable<(K, V)>],
    mask: usize,
    key: &K,
) -> Entry<'a, (K, V)> {
    let hash = hash(key);
    let shard = shard_of(hash, mask, shards.len());
    shards[shard].entry(hash, |(known, _)| known == key, |(known, _)| self::hash(known))
}

impl<K: Eq + Hash, V> Map<K, V> {
    /// Creates an empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// Reserves capacity for `count` keys. Does nothing unless the map is empty.
    pub fn reserve(&mut self, count: usize) {
        if self.len == 0 {
            let shards = count.div_ceil(SHARD_KEYS).next_power_of_two();
            let each = count / shards;
            self.shards = Vec::new();
            self.shards.resize_with(shards, || HashTable::with_capacity(each + each / 16));
            self.mask = shards - 1;
        }
    }

    /// Sets a key's value and returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.make_room();
        match entry(&mut self.shards, self.mask, &key) {
            Entry::Occupied(known) => Some(mem::replace(&mut known.into_mut().1, value)),
            Entry::Vacant(free) => {
                free.insert((key, value));
                self.len += 1;
                None
            }
        }
    }

    /// Removes a key and returns its value.
    pub fn remove<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let hash = hash(key);
        let shard = shard_of(hash, self.mask, self.shards.len());
        let found =
            self.shards.get_mut(shard)?.find_entry(hash, |(known, _)| known.borrow() == key);
        let ((_, value), _) = found.ok()?.remove();
        self.len -= 1;
        if self.shards.len() > 1 && self.len < self.shards.len() * (SHARD_KEYS / 4) {
            self.merge();
        }
        Some(value)
    }

    /// Returns a mutable reference to a key's value.
    pub fn get_mut<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let hash = hash(key);
        let shard = shard_of(hash, self.mask, self.shards.len());
        let found = self.shards.get_mut(shard)?.find_mut(hash, |(known, _)| known.borrow() == key);
        found.map(|(_, value)| value)
    }

    /// Returns a key's value, inserting it first if it is missing.
    pub fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        self.make_room();
        let entry = match entry(&mut self.shards, self.mask, &key) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                self.len += 1;
                free.insert((key, make())).into_mut()
            }
        };
        &mut entry.1
    }

    /// Returns a key's value.
    pub fn get<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let hash = hash(key);
        let shard = self.shards.get(shard_of(hash, self.mask, self.shards.len()))?;
        shard.find(hash, |(known, _)| known.borrow() == key).map(|(_, value)| value)
    }

    /// Drops a few thousand keys and returns whether any remain. Only for a map that is no longer
    /// used: dropping a large one at once would take too long.
    pub fn forget_some(&mut self) -> bool {
        let shard = self.shards.pop();
        self.len -= shard.map_or(0, |shard| shard.len());
        self.len > 0
    }

    /// Returns whether a key is present.
    pub fn contains<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no keys.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds a shard before the existing ones become too large.
    fn make_room(&mut self) {
        if self.len >= self.shards.len() * SHARD_KEYS {
            self.split();
        }
    }

    /// Adds a shard by splitting the one that held its keys.
    #[cold]
    fn split(&mut self) {
        let new = self.shards.len();
        self.mask = (new + 1).next_power_of_two() - 1;
        if new == 0 {
            self.shards.push(HashTable::new());
            return;
        }
        let from = new & (self.mask >> 1);
        let whole = mem::take(&mut self.shards[from]);
        let half = whole.len() / 2 + whole.len() / 16;
        let [mut stay, mut leave] = [half; 2].map(HashTable::with_capacity);
        for (key, value) in whole {
            let hash = hash(&key);
            let leaves = shard_of(hash, self.mask, new + 1) == new;
            let shard = if leaves { &mut leave } else { &mut stay };
            shard.insert_unique(hash, (key, value), |(known, _)| self::hash(known));
        }
        self.shards[from] = stay;
        self.shards.push(leave);
    }

    /// Merges the last shard back into the one that it was split from.
    #[cold]
    fn merge(&mut self) {
        let Some(last) = self.shards.pop() else { return };
        let into = self.shards.len() & (self.mask >> 1);
        self.mask = self.shards.len().next_power_of_two() - 1;
        for (key, value) in last {
            self.shards[into].insert_unique(hash(&key), (key, value), |(known, _)| hash(known));
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn check(map: &Map<u64, u64>, model: &BTreeMap<u64, u64>, keys: u64) {
        assert_eq!((map.len(), map.is_empty()), (model.len(), model.is_empty()));
        for key in 0..keys {
            assert_eq!(
                (map.get(&key), map.contains(&key)),
                (model.get(&key), model.contains_key(&key))
            );
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(16))]
        #[test]
        fn behaves_like_a_map_at_any_size(
            spans in proptest::collection::vec((0u64..30_000, 0u64..30_000, any::<bool>()), 1..8),
            reserved in 0usize..40_000,
        ) {
            const KEYS: u64 = 60_000;
            let mut map = Map::new();
            let mut model = BTreeMap::new();
            map.reserve(reserved);
            for (from, count, is_insert) in spans {
                for key in from..from + count {
                    if !is_insert {
                        prop_assert_eq!(map.remove(&key), model.remove(&key));
                    } else if key % 3 == 0 {
                        let value = *map.get_or_insert_with(key, || from);
                        prop_assert_eq!(value, *model.entry(key).or_insert(from));
                    } else {
                        prop_assert_eq!(map.insert(key, count), model.insert(key, count));
                    }
                }
                check(&map, &model, KEYS);
                let most = map.shards.iter().map(HashTable::len).max().unwrap_or(0);
                prop_assert!(most < 3 * SHARD_KEYS, "a part has {} keys", most);
            }
            let keys: Vec<u64> = model.keys().copied().collect();
            for key in keys {
                *map.get_mut(&key).expect("it is there") += 1;
                prop_assert_eq!(map.remove(&key), model.remove(&key).map(|value| value + 1));
            }
            check(&map, &model, KEYS);
            let made = reserved.div_ceil(SHARD_KEYS).next_power_of_two();
            prop_assert!(map.shards.len() <= made, "{} parts for no key", map.shards.len());
        }
    }
}
