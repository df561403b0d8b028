//! Finds indexed literals anywhere in a value, ignoring ASCII case.
//!
//! An automaton would have to be rebuilt for every new silence. Instead, the literals are hashed,
//! and so is each part of the value that has the first byte and the length of one of them.

use alloc::vec::Vec;

/// Maximum bytes of a literal that are indexed: one bit for each length.
const LENGTH_MAX: usize = u64::BITS as usize;

/// The number of classes that first bytes fall into.
const CLASSES: usize = 64;

/// The first bytes and lengths of the literals of one label name.
#[derive(Clone, Debug)]
pub(super) struct Shapes {
    /// For each class, bit `n` is set if a literal of `n + 1` bytes was added.
    lengths: [u64; CLASSES],
    literals: usize,
}

impl Default for Shapes {
    fn default() -> Self {
        Self { lengths: [0; CLASSES], literals: 0 }
    }
}

impl Shapes {
    pub(super) fn add(&mut self, literal: &[u8]) {
        self.lengths[class(literal[0])] |= 1 << (literal.len().min(LENGTH_MAX) - 1);
        self.literals += 1;
    }

    /// Returns whether the literal was the last. Its shape remains, which only costs lookups.
    pub(super) const fn remove_one(&mut self) -> bool {
        self.literals -= 1;
        self.literals == 0
    }

    /// Returns the [`hash`] of each indexed literal in a value, once however often it occurs.
    pub(super) fn find(
        &self,
        name: u64,
        value: &[u8],
        is_indexed: impl Fn(u64) -> bool,
    ) -> Vec<u64> {
        let mut found = Vec::new();
        for (start, first) in value.iter().enumerate() {
            let (mut lengths, mut hash) = (self.lengths[class(*first)], name);
            for byte in &value[start..] {
                if lengths == 0 {
                    break;
                }
                hash = extend(hash, *byte);
                if lengths & 1 == 1 && is_indexed(hash) {
                    found.push(hash);
                }
                lengths >>= 1;
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}

/// Returns the key of a literal of the label with this name hash.
pub(super) fn hash(name: u64, literal: &[u8]) -> u64 {
    literal.iter().take(LENGTH_MAX).copied().fold(name, extend)
}

/// One step of FNV-1a.
const fn extend(hash: u64, byte: u8) -> u64 {
    (hash ^ byte.to_ascii_lowercase() as u64).wrapping_mul(0x100_0000_01b3)
}

/// Both cases of a letter have one class, which no digit or usual punctuation shares.
const fn class(byte: u8) -> usize {
    byte.to_ascii_uppercase() as usize % CLASSES
}
