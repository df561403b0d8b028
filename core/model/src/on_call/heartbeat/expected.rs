//! The index of one heartbeat's `expect`, so that a beat costs the same among any number of sets.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

use campana_labels::Labels;

use crate::on_call::job_result::ListedValues;

/// The label sets that the heartbeats of one name expect.
#[derive(Clone, Debug, Default)]
pub(super) struct ExpectedLabels {
    pub(super) values: ListedValues,
    /// The label names of the sets. Most heartbeats have the same names in every set.
    shapes: BTreeSet<Vec<String>>,
    /// The index of each set's heartbeat, by the set's bytes.
    heartbeats: BTreeMap<Vec<u8>, usize>,
}

impl ExpectedLabels {
    /// Adds the set of the heartbeat with this index.
    pub(super) fn add(&mut self, index: usize, set: &Labels) {
        self.values.add(set);
        self.shapes.insert(set.iter().map(|(name, _)| name.into()).collect());
        self.heartbeats.insert(set.as_bytes().into(), index);
    }

    /// Returns the indexes of the heartbeats whose sets are among `labels`, ascending.
    pub(super) fn select(&self, labels: &Labels) -> Vec<usize> {
        let find = |shape: &Vec<String>| {
            let pairs = shape.iter().map(|name| Some((name.as_str(), labels.get(name)?)));
            let set = Labels::from_pairs(pairs.collect::<Option<Vec<_>>>()?);
            // An empty value is no label, and the set without it may be another heartbeat's.
            let is_whole = set.iter().count() == shape.len();
            self.heartbeats.get(set.as_bytes()).copied().filter(|_| is_whole)
        };
        let mut found: Vec<usize> = self.shapes.iter().filter_map(find).collect();
        found.sort_unstable();
        found
    }
}
