//! The strings and sets of a file that are stored as deltas.

use alloc::{boxed::Box, collections::BTreeMap, vec::Vec};

use campana_labels::Labels;

use super::Tables;
use crate::{history::chain::Chain, persist::delta};

/// The estimated memory of an entry, without its bytes.
const ENTRY_BYTES: usize = 128;

/// They take the place of the placeholders with the same numbers.
#[derive(Debug, Default)]
pub(super) struct Deltas {
    /// Includes the complete texts that are bases, so that each is copied once.
    pub(super) texts: BTreeMap<u32, Chain>,
    /// The number of each base, which is a complete set, and the delta.
    pub(super) sets: BTreeMap<u32, (u32, Box<[u8]>)>,
    /// Their estimated memory.
    pub(super) bytes: usize,
}

impl Deltas {
    /// Keeps only the sets with these ascending numbers.
    pub(super) fn retain_sets(&mut self, numbers: &[u32]) {
        self.sets.retain(|number, (_, delta)| {
            let is_used = numbers.binary_search(number).is_ok();
            self.bytes -= if is_used { 0 } else { ENTRY_BYTES + delta.len() };
            is_used
        });
    }
}

impl Tables {
    /// Reads the delta of the next string. Returns `None` if it is invalid.
    pub(super) fn add_text_delta(&mut self, file: &[u8], base: u32, delta: &[u8]) -> Option<()> {
        let (from, to) = self.text(base)?;
        let Deltas { texts, bytes, .. } = &mut self.deltas;
        let base = texts.entry(base).or_insert_with(|| {
            *bytes += ENTRY_BYTES + to - from;
            Chain::new(&file[from..to])
        });
        let chain = base.then(delta)?;
        texts.insert(self.texts.len() as u32 + 1, chain);
        *bytes += ENTRY_BYTES + delta.len();
        Some(())
    }

    /// Reads the delta of the next set. Returns `None` if it is invalid.
    pub(super) fn add_set_delta(&mut self, file: &[u8], base: u32, delta: &[u8]) -> Option<()> {
        delta::target_len(self.packed_len(file, base), delta)?;
        self.deltas.sets.insert(self.sets.len() as u32 + 1, (base, delta.into()));
        self.deltas.bytes += ENTRY_BYTES + delta.len();
        Some(())
    }

    /// Returns a set that is stored as a delta.
    pub(super) fn delta_set(&self, file: &[u8], number: u32) -> Option<Labels> {
        let (base, delta) = self.deltas.sets.get(&number)?;
        let parts = self.set(*base).iter().filter_map(|it| self.pair(file, *it)).flatten();
        let packed: Vec<&[u8]> = parts.flat_map(|it| [it, &[0xFF]]).collect();
        delta::apply_to_set(&packed.concat(), delta)
    }

    /// Returns an upper bound on the bytes of the names and values in a set.
    pub(super) fn set_bytes(&self, file: &[u8], number: u32) -> usize {
        match self.deltas.sets.get(&number) {
            Some((base, delta)) => self.packed_len(file, *base) + delta.len(),
            None => self.packed_len(file, number),
        }
    }

    fn packed_len(&self, file: &[u8], set: u32) -> usize {
        let parts = self.set(set).iter().filter_map(|it| self.pair(file, *it)).flatten();
        parts.map(|it| it.len() + 1).sum()
    }
}
