//! A compact digest of a full state, from which members find the records that one may lack.
//!
//! Records fall into buckets by the hashes of their names, and a bucket's checksum depends on the
//! version of each of its records. Members with the same records have the same checksums; if two
//! checksums differ, the records of that bucket are sent. The hashes are part of the protocol and
//! never change.

use alloc::{vec, vec::Vec};

use campana_base::hash::xxh64;

/// Maximum digests by which members compare their records, 8 bytes each. Beyond a million records
/// each digest covers more of them, so more are transferred per missing record.
pub(crate) const GOSSIP_DIGESTS_MAX: usize = 1 << 16;

/// The target number of records per bucket. Fewer make the digest larger; more increase the records
/// sent for each missing one.
const RECORDS_PER_BUCKET: usize = 16;

/// The bucket checksums of one member's records; their number is a power of two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Digest(Vec<u64>);

impl Digest {
    /// Creates an empty digest sized for `count` records.
    pub(super) fn for_records(count: usize) -> Self {
        let buckets = (count / RECORDS_PER_BUCKET).next_power_of_two();
        Self(vec![0; buckets.min(GOSSIP_DIGESTS_MAX)])
    }

    /// Creates an empty digest of the same size; only digests of equal size can be compared.
    pub(super) fn empty_like(&self) -> Self {
        Self(vec![0; self.0.len()])
    }

    /// Adds a record by the hash of its name and that of its version.
    pub(super) fn add(&mut self, name: u64, version: u64) {
        let mut both = [0; 16];
        both[..8].copy_from_slice(&name.to_le_bytes());
        both[8..].copy_from_slice(&version.to_le_bytes());
        let bucket = self.bucket(name);
        self.0[bucket] = self.0[bucket].wrapping_add(xxh64(&both));
    }

    /// Returns whether two members may have different versions of a record.
    pub(super) fn differ_at(&self, other: &Self, name: u64) -> bool {
        self.0.get(self.bucket(name)) != other.0.get(other.bucket(name))
    }

    /// Returns the wire encoding.
    pub(super) fn encode(&self) -> Vec<u8> {
        self.0.iter().flat_map(|sum| sum.to_le_bytes()).collect()
    }

    /// Decodes a peer's digest; `None` if it is invalid.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (sums, rest) = bytes.as_chunks::<8>();
        let is_whole = rest.is_empty() && sums.len().is_power_of_two();
        let is_allowed = is_whole && sums.len() <= GOSSIP_DIGESTS_MAX;
        is_allowed.then(|| Self(sums.iter().map(|sum| u64::from_le_bytes(*sum)).collect()))
    }

    fn bucket(&self, name: u64) -> usize {
        name as usize & (self.0.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sums(like: &Digest, records: impl Iterator<Item = (u64, u64)>) -> Digest {
        let mut sums = like.empty_like();
        records.for_each(|(name, version)| sums.add(name, version));
        sums
    }

    #[test]
    fn only_the_buckets_of_changed_records_differ() {
        let all = || (0..10_000u64).map(|n| (xxh64(&n.to_le_bytes()), 1));
        let like = Digest::for_records(10_000);
        let one = sums(&like, all());
        let backwards: Vec<_> = all().collect();
        assert_eq!(one, sums(&like, backwards.into_iter().rev()), "the order does not matter");
        let newer =
            all().enumerate().map(|(n, (name, version))| (name, version + u64::from(n == 7)));
        let other = sums(&like, newer);
        let differing = all().filter(|(name, _)| one.differ_at(&other, *name)).count();
        assert!((1..64).contains(&differing), "{differing}");
        assert!(one.differ_at(&other, xxh64(&7u64.to_le_bytes())));
        let missing = sums(&like, all().skip(1));
        assert!(one.differ_at(&missing, xxh64(&0u64.to_le_bytes())));
    }

    #[test]
    fn digests_round_trip_and_invalid_ones_are_rejected() {
        for count in [0, 1, 16, 33, 5000, usize::MAX / 2] {
            let mut sums = Digest::for_records(count);
            sums.add(3, 4);
            let bytes = sums.encode();
            assert!(bytes.len() <= 8 * GOSSIP_DIGESTS_MAX);
            assert_eq!(Digest::decode(&bytes), Some(sums), "{count}");
            assert_eq!(Digest::decode(&bytes[1..]), None);
        }
        for len in [0, 3 * 8, 16 * GOSSIP_DIGESTS_MAX] {
            assert_eq!(Digest::decode(&vec![0; len]), None, "{len}");
        }
    }
}
