//! Silences that have just ended, and the alerts that they muted.

use alloc::{sync::Arc, vec::Vec};

use campana_labels::{Labels, index::Lists};

use super::{Silence, index_matchers};

/// Maximum silences that are [joined](Ended::join). Indexing them takes a few milliseconds.
const JOINED_MAX: usize = 2048;

/// Some ended silences, indexed so that all alerts can be checked against them in one pass.
#[derive(Debug)]
pub struct Ended {
    silences: Vec<Arc<Silence>>,
    /// `None` until the first lookup.
    lists: Option<Lists>,
    /// The result of the last lookup, kept for its capacity.
    found: Vec<usize>,
}

impl Ended {
    /// Takes the ended silences, without indexing them yet.
    pub const fn new(silences: Vec<Arc<Silence>>) -> Self {
        Self { silences, lists: None, found: Vec::new() }
    }

    /// Takes the silences of `other`, unless they are too many. Returns whether it did.
    pub fn join(&mut self, other: &mut Self) -> bool {
        let fits = self.silences.len() + other.silences.len() <= JOINED_MAX;
        if fits {
            self.silences.append(&mut other.silences);
            self.lists = None;
        }
        fits
    }

    /// Returns the silences that match a label set, and the number of comparisons.
    pub fn matching(
        &mut self,
        labels: &Labels,
    ) -> (impl ExactSizeIterator<Item = &Silence> + use<'_>, usize) {
        let all = self.silences.iter().map(|it| &**it);
        let lists = self.lists.get_or_insert_with(|| index_matchers(all));
        self.found.clear();
        let comparisons = lists.find(labels, &mut self.found);
        (self.found.iter().map(|at| &*self.silences[*at]), comparisons)
    }
}
