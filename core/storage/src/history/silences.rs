//! Matches the silences in history with its alerts. An index finds the candidates, so the cost
//! follows the number of matches, and not that of all pairs.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use campana_base::time::Timestamp;
use campana_labels::index::Index;
use campana_model::silence::Silence;

use super::{Episode, PerAlert, RecordedHistory, SilenceIndex, TICK};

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
        let last = BTreeMap::from_iter(self.silences().map(|(index, own)| (&own.id, (own, index))));
        let was_active =
            |(silence, _): &(&Silence, SilenceIndex)| silence.starts_at < silence.ends_at;
        let last = Vec::from_iter(last.into_values().filter(was_active));
        let (index, mut candidates) = (index_of(last.iter().map(|(own, _)| *own)), Vec::new());
        for episode in episodes {
            let labels = self.labels(episode.alert);
            // A silence that is still pending has muted nothing.
            let until =
                episode.ended_at.unwrap_or(Timestamp::MAX).min(self.recorded_until() + TICK);
            index.candidates(labels, &mut candidates);
            let muting = candidates.iter().map(|found| last[*found]).filter(|(silence, _)| {
                silence.starts_at.as_micros() < until.as_micros()
                    && silence.ends_at.as_micros() > episode.starts_at.as_micros()
                    && silence.matches(labels)
            });
            episode.silences = muting.map(|(_, position)| position).collect();
        }
    }

    /// Returns the versions of silences that match one of the `selected` alerts.
    pub(super) fn silences_matching(&self, selected: &PerAlert<bool>) -> BTreeSet<SilenceIndex> {
        let all = Vec::from_iter(self.silences());
        let (mut index, mut candidates) = (index_of(all.iter().map(|(_, own)| *own)), Vec::new());
        let mut matching = BTreeSet::new();
        for (_, labels) in self.alerts().filter(|(alert, _)| selected[*alert]) {
            index.candidates(labels, &mut candidates);
            for &position in &candidates {
                let (version, silence) = all[position];
                if silence.matches(labels) {
                    matching.insert(version);
                    // A broad silence would be a candidate for every further alert.
                    silence.matcher_sets.iter().for_each(|set| index.remove(position, set));
                }
            }
        }
        matching
    }
}
