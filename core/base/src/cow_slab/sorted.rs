//! A copy-on-write sorted map with cheap clones: entries are stored in chunks that clones share
//! until one of them writes.

use alloc::{sync::Arc, vec::Vec};
use core::borrow::Borrow;

/// Maximum entries per chunk; one more splits it. A write to a shared chunk therefore clones only a
/// few dozen entries.
const CHUNK_MAX: usize = 64;

/// Number of entries by which a full chunk grows. Doubling would typically leave a third unused.
const GROWTH: usize = 8;

type Chunk<K, V> = Vec<(K, V)>;

/// A map that is ordered by key.
#[derive(Clone, Debug)]
pub struct Sorted<K, V> {
    /// No chunk is empty, and their key ranges ascend without overlap.
    chunks: Arc<Vec<Arc<Chunk<K, V>>>>,
    len: usize,
}

impl<K, V> Default for Sorted<K, V> {
    fn default() -> Self {
        Self { chunks: Arc::default(), len: 0 }
    }
}

impl<K: Ord + Clone, V: Clone> Sorted<K, V> {
    /// Creates a map from entries in ascending key order.
    pub fn from_ascending(entries: impl IntoIterator<Item = (K, V)>) -> Self {
        let mut chunks = Vec::new();
        let mut len = 0;
        // Leave chunks half full, so that the next inserts do not split them.
        let mut chunk = Vec::with_capacity(CHUNK_MAX / 2);
        for entry in entries {
            len += 1;
            chunk.push(entry);
            if chunk.len() == CHUNK_MAX / 2 {
                let full = core::mem::replace(&mut chunk, Vec::with_capacity(CHUNK_MAX / 2));
                chunks.push(Arc::new(full));
            }
        }
        if !chunk.is_empty() {
            chunks.push(Arc::new(chunk));
        }
        Self { chunks: Arc::new(chunks), len }
    }

    /// Returns a key's value.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let chunk = self.chunks.get(self.chunk_of(key))?;
        let index = chunk.binary_search_by(|(known, _)| known.borrow().cmp(key)).ok()?;
        Some(&chunk[index].1)
    }

    /// Stores a value. If the key exists, `replaces(new, old)` decides whether to overwrite it.
    /// Returns whether the value was stored.
    pub fn put(&mut self, key: K, value: V, replaces: impl FnOnce(&V, &V) -> bool) -> bool {
        let at = self.chunk_of(&key);
        let Some(chunk) = self.chunks.get(at) else {
            self.chunks = Arc::new(alloc::vec![Arc::new(alloc::vec![(key, value)])]);
            self.len = 1;
            return true;
        };
        match chunk.binary_search_by(|(known, _)| known.cmp(&key)) {
            Ok(index) if !replaces(&value, &chunk[index].1) => return false,
            Ok(index) => {
                let chunks = Arc::make_mut(&mut self.chunks);
                Arc::make_mut(&mut chunks[at])[index].1 = value;
            }
            Err(index) => {
                let chunks = Arc::make_mut(&mut self.chunks);
                let chunk = Arc::make_mut(&mut chunks[at]);
                if chunk.len() == chunk.capacity() {
                    chunk.reserve_exact(GROWTH);
                }
                chunk.insert(index, (key, value));
                if chunk.len() > CHUNK_MAX {
                    let upper = chunk.split_off(CHUNK_MAX / 2);
                    chunk.shrink_to_fit();
                    chunks.insert(at + 1, Arc::new(upper));
                }
                self.len += 1;
            }
        }
        true
    }

    /// Removes a key and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let at = self.chunk_of(key);
        let chunk = self.chunks.get(at)?;
        let index = chunk.binary_search_by(|(known, _)| known.borrow().cmp(key)).ok()?;
        let chunks = Arc::make_mut(&mut self.chunks);
        let chunk = Arc::make_mut(&mut chunks[at]);
        let (_, value) = chunk.remove(index);
        if chunk.is_empty() {
            chunks.remove(at);
        }
        self.len -= 1;
        Some(value)
    }

    /// Scans about `count` entries after the key `after`, and keeps those for which `keep` returns
    /// true. Returns the last key scanned, or `None` at the end of the map. Unchanged chunks stay
    /// shared.
    pub fn retain_some(
        &mut self,
        after: Option<&K>,
        count: usize,
        keep: impl Fn(&K, &V) -> bool,
    ) -> Option<K> {
        let first = after.map_or(0, |key| self.chunks.partition_point(|it| it[0].0 <= *key));
        let mut end = first;
        let mut seen = 0;
        while seen < count
            && let Some(chunk) = self.chunks.get(end)
        {
            seen += chunk.len();
            end += 1;
        }
        let last = self.chunks[first..end].last().and_then(|chunk| chunk.last());
        let last = last.filter(|_| end < self.chunks.len()).map(|(key, _)| key.clone());
        let is_unchanged =
            |chunk: &Arc<Chunk<K, V>>| chunk.iter().all(|(key, value)| keep(key, value));
        if self.chunks[first..end].iter().all(is_unchanged) {
            return last;
        }
        let mut kept: Vec<Arc<Chunk<K, V>>> = Vec::with_capacity(end - first);
        for chunk in &mut Arc::make_mut(&mut self.chunks)[first..end] {
            if !is_unchanged(chunk) {
                let before = chunk.len();
                let chunk = Arc::make_mut(chunk);
                chunk.retain(|(key, value)| keep(key, value));
                self.len -= before - chunk.len();
            }
            match kept.last_mut() {
                // Merge a small chunk into its predecessor.
                Some(last) if last.len() + chunk.len() <= CHUNK_MAX / 2 => {
                    Arc::make_mut(last).extend(chunk.iter().cloned());
                }
                _ if chunk.is_empty() => {}
                _ => kept.push(chunk.clone()),
            }
        }
        Arc::make_mut(&mut self.chunks).splice(first..end, kept);
        last
    }

    /// Returns every entry, in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.chunks.iter().flat_map(|chunk| chunk.iter().map(|(key, value)| (key, value)))
    }

    /// Returns the entries from a key on, in the order of the keys.
    pub fn iter_from<'a>(
        &'a self,
        key: &K,
    ) -> impl Iterator<Item = (&'a K, &'a V)> + use<'a, K, V> {
        let chunks = &self.chunks[self.chunk_of(key)..];
        let before = chunks.first().map_or(0, |it| it.partition_point(|(known, _)| known < key));
        chunks.iter().flat_map(|chunk| chunk.iter()).skip(before).map(|(key, value)| (key, value))
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the index of the chunk that would contain the key.
    fn chunk_of<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        let later = self.chunks.get(1..).unwrap_or_default();
        later.partition_point(|chunk| chunk[0].0.borrow().cmp(key).is_le())
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn entries(table: &Sorted<u16, u8>) -> Vec<(u16, u8)> {
        table.iter().map(|(key, value)| (*key, *value)).collect()
    }

    proptest! {
        #[test]
        fn behaves_like_a_map_and_clones_are_isolated(
            first in proptest::collection::btree_map(0u16..900, any::<u8>(), 0..300),
            steps in proptest::collection::vec((0u16..900, any::<u8>(), any::<bool>()), 0..300),
            removed in proptest::collection::vec(0u16..900, 0..300),
            limit in any::<u8>(),
            batch in 1usize..400,
        ) {
            let mut table = Sorted::from_ascending(first.clone());
            let mut map = first.clone();
            let before = table.clone();
            for (key, value, wins) in steps {
                let stored = wins || !map.contains_key(&key);
                prop_assert_eq!(table.put(key, value, |_, _| wins), stored);
                if stored {
                    map.insert(key, value);
                }
                prop_assert_eq!(table.get(&key), map.get(&key));
            }
            for key in removed {
                prop_assert!(table.iter_from(&key).eq(map.range(key..)));
                prop_assert_eq!(table.remove(&key), map.remove(&key));
            }
            prop_assert_eq!(entries(&table), Vec::from_iter(map.clone()));
            let mut after = None;
            loop {
                let keep = |key: &u16, value: &u8| *value < limit || key.is_multiple_of(7);
                after = table.retain_some(after.as_ref(), batch, keep);
                if after.is_none() {
                    break;
                }
            }
            map.retain(|key, value| *value < limit || key.is_multiple_of(7));
            prop_assert_eq!((table.len(), table.is_empty()), (map.len(), map.is_empty()));
            prop_assert!(table.chunks.iter().all(|chunk| (1..=CHUNK_MAX).contains(&chunk.len())));
            prop_assert!((0..900).all(|key| table.get(&key) == map.get(&key)));
            prop_assert_eq!(entries(&table), Vec::from_iter(map));
            prop_assert_eq!(entries(&before), Vec::from_iter(BTreeMap::clone(&first)));
        }
    }
}
