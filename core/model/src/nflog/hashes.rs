//! Ascending lists of alert hashes.

use alloc::{sync::Arc, vec::Vec};

/// Returns whether a list has a hash.
pub fn has(list: &[u64], hash: u64) -> bool {
    list.binary_search(&hash).is_ok()
}

/// Sorts items and removes duplicates.
pub fn sorted<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort_unstable();
    items.dedup();
    items
}

/// Shares a list; the empty one takes no memory.
pub fn list(hashes: Vec<u64>) -> Arc<[u64]> {
    if hashes.is_empty() { Arc::default() } else { hashes.into() }
}

/// Returns the hashes of two lists, which may be in any order.
pub fn union(one: &[u64], other: &[u64]) -> Arc<[u64]> {
    list(sorted([one, other].concat()))
}

/// Returns a list with more hashes. It is shared if there are none.
pub fn with(list: &Arc<[u64]>, more: &[u64]) -> Arc<[u64]> {
    if more.is_empty() { list.clone() } else { union(list, more) }
}

/// Returns a list without the hashes of another.
pub fn without(list: &Arc<[u64]>, left_out: &[u64]) -> Arc<[u64]> {
    let stays = |hash: &u64| !has(left_out, *hash);
    if list.iter().all(stays) { list.clone() } else { list.iter().copied().filter(stays).collect() }
}
