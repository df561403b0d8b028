//! Matches the silences in history with its alerts. An index finds the candidates, so the cost
//! follows the number of matches, and not that of all pairs.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use campana_labels::index::Index;
use campana_model::silence::Silence;

use super::{Episode, RecordedHistory};

/// Indexes silences by their positions in a sequence.
fn index_of<'a>(silences: impl Iterator<Item = &'a Silence>) -> Index<usize> {
    let mut index = Index::new();
    for (position, silence) in silences.enumerate() {
        for set in &silence.matcher_sets {
            index.insert(position, set);
        }
    }
    index
}

impl RecordedHistory {
    /// Adds the silences that muted each episode, in the order of their IDs.
    pub(super) fn add_silences(&self, episodes: &mut [Episode]) {
        if episodes.is_empty() {
            return;
        }
        // Only the last version of each silence counts.
        let versions = self.silences.iter().zip(0..);
        let last = BTreeMap::from_iter(versions.map(|version @ (own, _)| (&own.id, version)));
        let was_active = |(silence, _): &(&Silence, u32)| silence.starts_at < silence.ends_at;
        let last = Vec::from_iter(last.into_values().filter(was_active));
        let (index, mut candidates) = (index_of(last.iter().map(|(own, _)| *own)), Vec::new());
        for episode in episodes {
            let (labels, _) = &self.alerts[episode.alert as usize];
            let until = episode.ended_at.unwrap_or(i64::MAX);
            index.candidates(labels, &mut candidates);
            let muting = candidates.iter().map(|found| last[*found]).filter(|(silence, _)| {
                silence.starts_at.as_micros() < until
                    && silence.ends_at.as_micros() > episode.starts_at
                    && silence.matches(labels)
            });
            episode.silences = muting.map(|(_, position)| position).collect();
        }
    }

    /// Returns, for each version of a silence, whether it matches one of the `selected` alerts.
    pub(super) fn silences_matching(&self, selected: &[bool]) -> Vec<bool> {
        let (mut index, mut candidates) = (index_of(self.silences.iter()), Vec::new());
        let mut matching = vec![false; self.silences.len()];
        for ((labels, _), _) in self.alerts.iter().zip(selected).filter(|(_, is)| **is) {
            index.candidates(labels, &mut candidates);
            for &position in &candidates {
                let silence = &self.silences[position];
                if silence.matches(labels) {
                    matching[position] = true;
                    // A broad silence would be a candidate for every further alert.
                    silence.matcher_sets.iter().for_each(|set| index.remove(position, set));
                }
            }
        }
        matching
    }
}
