//! A bounded cache of compiled texts, which threads share without a lock.

use alloc::{borrow::Cow, boxed::Box};
use core::{
    fmt,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use campana_base::hash::xxh64;
use once_cell::race::OnceBox;

/// Values by their source. Nothing is evicted: a cache lives only as long as its configuration.
/// Once their weights add up to `WEIGHT_MAX`, further values are computed for each use.
pub(super) struct Memo<T, const WEIGHT_MAX: usize> {
    root: OnceBox<Entry<T>>,
    weight: AtomicUsize,
}

/// A node of a trie, in which each two bits of a hash select a child.
struct Entry<T> {
    source: Box<str>,
    value: T,
    children: [OnceBox<Self>; 4],
}

impl<T: Clone, const WEIGHT_MAX: usize> Memo<T, WEIGHT_MAX> {
    /// Returns the value of a source. `compute` returns it with its weight.
    pub(super) fn get(&self, source: &str, compute: impl FnOnce() -> (T, usize)) -> Cow<'_, T> {
        let (mut slot, mut hash) = (&self.root, xxh64(source.as_bytes()));
        while let Some(entry) = slot.get() {
            if *entry.source == *source {
                return Cow::Borrowed(&entry.value);
            }
            slot = &entry.children[hash as usize % 4];
            hash = hash.rotate_right(2);
        }
        let (value, weight) = compute();
        let add = |sum: usize| sum.checked_add(weight).filter(|it| *it <= WEIGHT_MAX);
        if self.weight.try_update(Relaxed, Relaxed, add).is_ok() {
            let entry =
                Entry { source: source.into(), value: value.clone(), children: Default::default() };
            // If another thread has taken the slot, the next use stores the value.
            if slot.set(entry.into()).is_err() {
                self.weight.fetch_sub(weight, Relaxed);
            }
        }
        Cow::Owned(value)
    }
}

impl<T, const WEIGHT_MAX: usize> Default for Memo<T, WEIGHT_MAX> {
    fn default() -> Self {
        Self { root: OnceBox::new(), weight: AtomicUsize::new(0) }
    }
}

/// Omits the sources, since a URL or a key can be a template.
impl<T, const WEIGHT_MAX: usize> fmt::Debug for Memo<T, WEIGHT_MAX> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Memo").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString as _, vec::Vec};

    use super::*;

    #[test]
    fn values_are_computed_once_up_to_the_limit() {
        let (memo, mut computed) = (Memo::<usize, 200>::default(), Vec::new());
        for number in (0..103).chain(0..103) {
            let value = memo.get(&number.to_string(), || {
                computed.push(number);
                (number, 2)
            });
            assert_eq!(*value, number);
        }
        assert_eq!(computed, Vec::from_iter((0..103).chain(100..103)));
    }
}
