//! Finds the firings that several members have recorded, each at its own times.
//!
//! A member that ran throughout a firing has it whole. Across a gap, a member may have divided one
//! firing or joined two, so such a record counts only if no member has a whole one at that time.

use alloc::{collections::BTreeMap, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;
use campana_labels::Labels;

use crate::history::{HistoryFilter, RecordedHistory};

/// How far the times of one post may differ between members.
const SPREAD: Duration = Duration::from_secs(5);

/// One firing of an alert.
pub(super) struct Firing<'a> {
    pub(super) labels: &'a Labels,
    pub(super) starts_at: Timestamp,
    pub(super) ended_at: Option<Timestamp>,
    /// From its first record to its end, or to the end of the member's records.
    pub(super) seen: Range<Timestamp>,
    member: usize,
    is_whole: bool,
}

/// Returns the firings up to a time. Those of one alert are in order, and do not overlap.
pub(super) fn merge(members: &[RecordedHistory], until: Timestamp) -> Vec<Firing<'_>> {
    let mut by_alert = BTreeMap::<&[u8], Vec<Firing<'_>>>::new();
    for (member, history) in members.iter().enumerate() {
        let gaps = history.gaps(Timestamp::EPOCH, until);
        let last_record =
            gaps.last().filter(|gap| gap.until == until).map_or(until, |gap| gap.from);
        let filter = HistoryFilter { until: Some(until), ..HistoryFilter::default() };
        for (episode, recorded_at) in history.recorded_episodes(&filter) {
            let labels = history.labels(episode.alert);
            let starts_at = episode.starts_at;
            let ended_at = episode.ended_at;
            let seen = recorded_at..ended_at.unwrap_or(last_record).max(recorded_at);
            // At the edge of a gap, the start or the end is only the member's first or last record.
            let is_whole = gaps.iter().all(|gap| gap.until < starts_at || seen.end < gap.from);
            let firing = Firing { labels, starts_at, ended_at, seen, member, is_whole };
            by_alert.entry(labels.as_bytes()).or_default().push(firing);
        }
    }
    by_alert.into_values().flat_map(distinct).collect()
}

/// Reduces the records of one alert, which are in the order of the members, to its firings.
fn distinct(all: Vec<Firing<'_>>) -> Vec<Firing<'_>> {
    let (whole, mut partial): (Vec<_>, Vec<_>) = all.into_iter().partition(|own| own.is_whole);
    partial.sort_by_key(|own| own.seen.start);
    partial.dedup_by(|later, earlier| {
        let is_same = earlier.meets(later);
        if is_same && earlier.seen.end < later.seen.end {
            (earlier.seen.end, earlier.ended_at) = (later.seen.end, later.ended_at);
        }
        is_same
    });
    let mut kept: Vec<Firing<'_>> = Vec::new();
    for new in whole.into_iter().chain(partial) {
        let first = kept.partition_point(|own| own.seen.end + SPREAD < new.seen.start);
        let mut near = kept[first..].iter_mut().take_while(|own| own.meets(&new));
        match near.find(|own| own.member != new.member || !new.is_whole) {
            // The notifications of the member that had it first must follow its start.
            Some(same) => same.seen.start = same.seen.start.min(new.seen.start),
            None => {
                let index = kept.partition_point(|own| own.seen.start <= new.seen.start);
                kept.insert(index, new);
            }
        }
    }
    for index in 1..kept.len() {
        let [earlier, later] = &mut kept[index - 1..=index] else { continue };
        earlier.ended_at.get_or_insert(earlier.seen.end);
        later.seen.start = later.seen.start.max(earlier.seen.end);
        later.seen.end = later.seen.end.max(later.seen.start);
    }
    kept
}

impl Firing<'_> {
    fn meets(&self, other: &Self) -> bool {
        self.seen.start <= other.seen.end + SPREAD && other.seen.start <= self.seen.end + SPREAD
    }
}
