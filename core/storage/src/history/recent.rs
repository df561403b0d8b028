//! A cache of the numbers of recently written strings and sets.
//!
//! On a miss the value is written again under a new number, which costs some space in the file. In
//! return the cache has a small fixed size, however many values there are, and stays in the CPU
//! cache.

use alloc::vec::Vec;

/// One bucket, most recently used entry first. An insertion evicts the last entry.
type Bucket = [(u64, u32); 4];

/// A set-associative cache from hashes to numbers.
#[derive(Debug)]
pub(super) struct Recent {
    /// Their count is a power of two; they are allocated on the first insertion.
    buckets: Vec<Bucket>,
    count: usize,
}

impl Recent {
    /// Creates a cache for up to four numbers per bucket; `buckets` must be a power of two.
    pub(super) const fn new(buckets: usize) -> Self {
        Self { buckets: Vec::new(), count: buckets }
    }

    /// Returns the number of a hash.
    pub(super) fn get(&mut self, hash: u64) -> Option<u32> {
        let bucket_index = self.bucket_index(hash);
        let bucket = self.buckets.get_mut(bucket_index)?;
        let found = bucket.iter().position(|(known, number)| *known == hash && *number > 0)?;
        bucket[..=found].rotate_right(1);
        Some(bucket[0].1)
    }

    /// Stores the number of a hash. The number must not be 0.
    pub(super) fn insert(&mut self, hash: u64, number: u32) {
        if self.buckets.is_empty() {
            self.buckets.resize(self.count, Bucket::default());
        }
        let bucket_index = self.bucket_index(hash);
        let bucket = &mut self.buckets[bucket_index];
        bucket.rotate_right(1);
        bucket[0] = (hash, number);
    }

    const fn bucket_index(&self, hash: u64) -> usize {
        hash as usize & (self.count - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recently_used_entries_are_kept() {
        let mut recent = Recent::new(2);
        assert_eq!(recent.get(0), None);
        for n in 1..=100u32 {
            recent.insert(u64::from(n) * 2, n);
            assert_eq!(recent.get(2), Some(1));
        }
        let known: Vec<u32> = (1..=100).filter_map(|n: u64| recent.get(n * 2)).collect();
        assert_eq!(known, [1, 98, 99, 100]);
        assert_eq!(recent.get(3), None);
    }
}
