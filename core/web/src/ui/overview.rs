//! The overview above a long alert list: its most frequent alert names and label values.
//!
//! All counts are exact. Labels such as `pod` have as many values as there are alerts, and an alert
//! can have hundreds of labels, so a sample selects the few values that are worth counting.

use alloc::{string::String, vec::Vec};
use core::{
    cmp::{Ordering, Reverse},
    ops::RangeInclusive,
};

use campana_base::{hash::xxh64, map::Map};
use campana_labels::PairsIter;
use campana_model::alert::Entry;
use maud::{Html, html};

use super::{formatting::grouped, label_links::LabelLinks};

/// The maximum number of alert names that are shown.
const NAMES_MAX: usize = 5;

/// The maximum number of label values that are shown.
const VALUES_MAX: usize = 6;

/// A label value is shown only if at least one in this many alerts has it.
const RAREST_SHARE: usize = 10;

/// The approximate number of alerts in the sample. Within these bounds, it has [`SAMPLE_BYTES`] of
/// labels. A list with less than twice as many alerts is examined whole.
const SAMPLE_ALERTS: RangeInclusive<usize> = 64..=400;
const SAMPLE_BYTES: usize = 80_000;

/// The maximum number of label values that are counted because part of the sample has them.
const CANDIDATES_MAX: usize = 24;

/// The number of clearly frequent values among those, after which no further one is counted.
const CLEAR_CANDIDATES_MAX: usize = VALUES_MAX + 2;

/// The maximum number of label values that are counted although the whole sample has them. Most of
/// those are on every alert, and are not shown.
const COMMON_CANDIDATES_MAX: usize = 3;

/// The number of labels from which skipping them is faster than reading them.
const SKIPPED_LABELS_MIN: usize = 3;

/// The number of alerts that are [prefetched](prefetch) at a time.
const PREFETCHED_ALERTS: usize = 8;

/// A label value that all but one in this many alerts have tells few of them apart, and ranks last
/// unless it is a location.
const USUAL_SHARE: usize = 10;

/// The endings of the labels that say where a failure is. Their values rank as if they were twice
/// as frequent, because many labels that only describe the exporter are frequent in a storm too.
const LOCATIONS: [&[u8]; 5] = [b"cluster", b"datacenter", b"namespace", b"region", b"zone"];

const ALERT_NAME: &[u8] = b"alertname";

/// A label with the number of alerts that have it.
#[derive(Clone, Copy)]
struct Count<'a> {
    name: &'a [u8],
    value: &'a [u8],
    alerts: usize,
}

impl Count<'_> {
    /// Returns whether the label groups some of `total` alerts, but not all.
    const fn narrows(&self, total: usize) -> bool {
        1 < self.alerts && self.alerts < total
    }
}

/// Renders the overview of some distinct alerts; nothing if no label tells them apart in groups.
pub(super) fn show(alerts: &[&Entry], links: &LabelLinks<'_>) -> Html {
    let (names, values) = count(alerts);
    let line = |title: &str, counts: &[Count<'_>], has_names: bool| {
        html! { @if !counts.is_empty() {
            ul.labels aria-label=(title) { @for count in counts {
                @let [name, value] = [count.name, count.value].map(String::from_utf8_lossy);
                @let text = LabelLinks::text(has_names.then_some(&*name), &value);
                @let content = html! { bdi { (text) } " " b { (grouped(count.alerts)) } };
                li { (links.show(&name, &value, &content)) }
            } }
        } }
    };
    html! { @if !names.is_empty() || !values.is_empty() {
        nav #overview aria-label="Overview" {
            @if !values.is_empty() { span.soft { "Top labels" } }
            (line("Most frequent labels", &values, true))
            @if !names.is_empty() { span.soft { "Top alerts" } }
            (line("Most frequent alert names", &names, false))
        }
    } }
}

/// Returns the alert names and the other labels to show.
fn count<'a>(alerts: &[&'a Entry]) -> (Vec<Count<'a>>, Vec<Count<'a>>) {
    let mut columns = Vec::from([Column::new(ALERT_NAME)]);
    for candidate in candidates(alerts) {
        let found = columns.binary_search_by_key(&candidate.name, |column| column.name);
        let index = found.unwrap_or_else(|index| {
            columns.insert(index, Column::new(candidate.name));
            index
        });
        columns[index].counts.push(Count { alerts: 0, ..candidate });
    }
    let mut names = Tally::default();
    for entry in alerts.chunks(PREFETCHED_ALERTS).flat_map(prefetch) {
        let mut labels = entry.alert.labels.iter_bytes();
        for column in &mut columns {
            let Some(value) = column.read(&mut labels) else { continue };
            if column.name == ALERT_NAME {
                names.add(ALERT_NAME, value, value);
            } else if let Some(count) = column.counts.iter_mut().find(|own| own.value == value) {
                count.alerts += 1;
            }
        }
    }
    let (mut names, total) = (names.counts, alerts.len());
    names.retain(|count| count.narrows(total));
    let values = columns.into_iter().flat_map(|column| column.counts);
    let values =
        values.filter(|count| count.narrows(total) && count.alerts * RAREST_SHARE >= total);
    (top(names, NAMES_MAX, total), top(values.collect(), VALUES_MAX, total))
}

/// Loads the labels of some alerts into the CPU cache. Here the cache misses overlap, which nearly
/// halves the time for wide label sets.
fn prefetch<'a, 'b>(alerts: &'b [&'a Entry]) -> &'b [&'a Entry] {
    const CACHE_LINE_BYTES: usize = 64;
    for entry in alerts {
        let lines = entry.alert.labels.as_bytes().iter().step_by(CACHE_LINE_BYTES);
        core::hint::black_box(lines.fold(0, |sum, byte| sum ^ byte));
    }
    alerts
}

/// A label name whose values are counted.
struct Column<'a> {
    name: &'a [u8],
    counts: Vec<Count<'a>>,
    /// How many labels the last alert had between the previous column and this one. Neighbouring
    /// alerts mostly have the same names.
    gap: usize,
}

impl<'a> Column<'a> {
    const fn new(name: &'a [u8]) -> Self {
        Self { name, counts: Vec::new(), gap: 0 }
    }

    /// Moves past the labels up to this name, and returns its value.
    fn read(&mut self, labels: &mut PairsIter<'a>) -> Option<&'a [u8]> {
        let mut ahead = labels.clone();
        let gap = core::mem::take(&mut self.gap);
        if gap > SKIPPED_LABELS_MIN {
            ahead.advance(gap - 1);
            // Names are sorted, so nothing was missed if the next one is still too small.
            if ahead.next().is_some_and(|(name, _)| name < self.name) {
                (*labels, self.gap) = (ahead, gap);
            }
            ahead = labels.clone();
        }
        loop {
            let (name, value) = ahead.next()?;
            // The first bytes differ most of the time.
            match name.first().cmp(&self.name.first()).then_with(|| name.cmp(self.name)) {
                Ordering::Less => (*labels, self.gap) = (ahead.clone(), self.gap + 1),
                Ordering::Equal => {
                    *labels = ahead;
                    return Some(value);
                }
                Ordering::Greater => return None,
            }
        }
    }
}

/// Returns the labels that are frequent in a sample, except for alert names.
fn candidates<'a>(alerts: &[&'a Entry]) -> Vec<Count<'a>> {
    let bytes: usize = alerts.iter().map(|entry| entry.alert.labels.as_bytes().len()).sum();
    let size = SAMPLE_BYTES / (bytes / alerts.len().max(1)).max(1);
    let size = size.clamp(*SAMPLE_ALERTS.start(), *SAMPLE_ALERTS.end());
    // Unlike positions, hashes do not follow patterns in the order in which alerts arrived.
    let hash_max = u64::MAX / (alerts.len() / size).max(1) as u64;
    let (mut tally, mut sampled) = (Tally::default(), 0);
    for entry in alerts.iter().filter(|entry| entry.nflog_hash <= hash_max) {
        sampled += 1;
        for (name, packed) in entry.alert.labels.packed_pairs() {
            tally.add(name, &packed[name.len() + 1..packed.len() - 1], packed);
        }
    }
    // A third of the required share leaves room for the sampling error.
    let is_frequent = |count: &Count<'_>| 3 * count.alerts * RAREST_SHARE >= sampled;
    tally.counts.retain(|count| count.name != ALERT_NAME && is_frequent(count));
    let (common, others) = tally.counts.into_iter().partition(|count| count.alerts == sampled);
    let (mut chosen, mut clear) = (top(common, COMMON_CANDIDATES_MAX, sampled), 0);
    for count in top(others, CANDIDATES_MAX, sampled) {
        chosen.push(count);
        // A value near the required share may turn out to be too rare.
        clear += usize::from(2 * count.alerts * RAREST_SHARE >= 3 * sampled);
        if clear == CLEAR_CANDIDATES_MAX {
            break;
        }
    }
    chosen
}

/// Returns the `max` labels of the highest rank among `total` alerts, in order.
fn top<'a>(mut counts: Vec<Count<'a>>, max: usize, total: usize) -> Vec<Count<'a>> {
    let rank = |count: &Count<'a>| {
        let is_location = LOCATIONS.iter().any(|ending| count.name.ends_with(ending));
        let is_usual = !is_location
            && count.name != ALERT_NAME
            && (total - count.alerts) * USUAL_SHARE < total;
        let weight = if is_location { 2 } else { 1 };
        (is_usual, Reverse(weight * count.alerts), count.name, count.value)
    };
    if max < counts.len() {
        counts.select_nth_unstable_by_key(max, rank);
        counts.truncate(max);
    }
    counts.sort_unstable_by_key(rank);
    counts
}

/// Counts labels without copying their text.
#[derive(Default)]
struct Tally<'a> {
    indexes: Map<u64, usize>,
    counts: Vec<Count<'a>>,
}

impl<'a> Tally<'a> {
    /// Counts one occurrence of a label, which `key` identifies within this tally.
    fn add(&mut self, name: &'a [u8], value: &'a [u8], key: &[u8]) {
        let index = *self.indexes.get_or_insert_with(xxh64(key), || {
            self.counts.push(Count { name, value, alerts: 0 });
            self.counts.len() - 1
        });
        self.counts[index].alerts += 1;
    }
}
