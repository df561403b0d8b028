//! Filters alerts by a query while files are read, so that the records of other alerts are skipped
//! and take no memory.

use alloc::vec::Vec;

use campana_base::hash::{FNV_OFFSET, fnv1a_continue};
use campana_labels::Matcher;

use super::query::HistoryFilter;

/// How one name-value pair relates to the matchers, with one bit per matcher.
#[derive(Clone, Copy, Debug, Default)]
struct Pair {
    /// The matchers on this label name.
    named: u64,
    /// The subset of `named` that the value satisfies.
    satisfied: u64,
}

/// Filters the alerts of one file after another.
#[derive(Debug)]
pub(super) struct AlertFilter<'a> {
    /// The first 64 matchers. The query applies the rest, since it checks the results again.
    matchers: &'a [Matcher],
    fingerprint: Option<u64>,
    /// The matchers that an alert without their label satisfies.
    absent: u64,
    /// The match bits of each pair of the current file.
    pairs: Vec<Pair>,
    /// The pairs of the previous alert, each with the hash up to it: consecutive alerts often share
    /// a prefix.
    last: Vec<(u32, u64)>,
}

impl<'a> AlertFilter<'a> {
    /// Returns the filter for a query; `None` if the query does not restrict alerts by their
    /// labels.
    pub(super) fn new(query: &'a HistoryFilter) -> Option<Self> {
        if !query.is_about_some() {
            return None;
        }
        let matchers = &query.matchers[..query.matchers.len().min(64)];
        let bits = matchers.iter().enumerate();
        let absent =
            bits.fold(0, |bits, (index, it)| bits | u64::from(it.matches_empty()) << index);
        let (pairs, last) = (Vec::new(), Vec::new());
        Some(Self { matchers, fingerprint: query.fingerprint, absent, pairs, last })
    }

    /// Returns whether it selects one alert, by its fingerprint.
    pub(super) const fn is_about_one(&self) -> bool {
        self.fingerprint.is_some()
    }

    /// Starts a new file, which has its own pair numbers.
    pub(super) fn begin_file(&mut self) {
        self.pairs.clear();
        self.last.clear();
    }

    /// Adds the next pair of the file.
    pub(super) fn pair(&mut self, name: &[u8], value: &[u8]) {
        let mut pair = Pair::default();
        for (index, matcher) in self.matchers.iter().enumerate() {
            if matcher.name().as_bytes() == name {
                pair.named |= 1 << index;
                pair.satisfied |= u64::from(matcher.matches_value(value)) << index;
            }
        }
        self.pairs.push(pair);
    }

    /// Returns whether the query selects an alert, given the numbers of its pairs (from 1) and a
    /// lookup of their strings.
    pub(super) fn selects<'b>(
        &mut self,
        pairs: &[u32],
        text: impl Fn(u32) -> Option<[&'b [u8]; 2]>,
    ) -> bool {
        let (mut named, mut satisfied) = (0, 0);
        for number in pairs {
            let index = (*number as usize).checked_sub(1);
            let pair = index.and_then(|index| self.pairs.get(index)).copied().unwrap_or_default();
            named |= pair.named;
            satisfied |= pair.satisfied;
        }
        let all = u64::MAX.checked_shr(64 - self.matchers.len() as u32).unwrap_or(0);
        if (satisfied | (self.absent & !named)) != all {
            return false;
        }
        let Some(fingerprint) = self.fingerprint else { return true };
        let shared = self.last.iter().zip(pairs).take_while(|((last, _), it)| last == *it).count();
        self.last.truncate(shared);
        let mut hash = self.last.last().map_or(FNV_OFFSET, |(_, hash)| *hash);
        for number in &pairs[shared..] {
            for text in text(*number).into_iter().flatten() {
                hash = fnv1a_continue(fnv1a_continue(hash, text), &[0xFF]);
            }
            self.last.push((*number, hash));
        }
        hash == fingerprint
    }
}
