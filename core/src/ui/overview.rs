//! The overview above a long alert list: its most frequent alert names and label values.
//!
//! All counts are exact. Labels such as `pod` have as many values as there are alerts, so a sample
//! selects the values that are worth counting.

use alloc::{string::String, vec, vec::Vec};
use core::cmp::Reverse;

use maud::{Markup, html};

use super::{formatting::grouped, label_links::LabelLinks};
use crate::{alert::Entry, hash::xxh64, map::Map};

/// The maximum number of alert names that are shown.
const NAMES_MAX: usize = 5;

/// The maximum number of label values that are shown.
const VALUES_MAX: usize = 6;

/// A label value is shown only if at least one in this many alerts has it.
const RAREST_SHARE: usize = 10;

/// The approximate minimum size of the sample. A list with less than twice as many alerts is
/// examined whole.
const SAMPLE_ALERTS: usize = 400;

/// The maximum number of label values that are counted in all alerts.
const CANDIDATES_MAX: usize = 64;

/// The number of [buckets](bucket) that the counted values are spread over.
const BUCKETS: usize = 256;

/// The labels that say where a failure is. Their values rank as if they were twice as frequent,
/// because many labels that only describe the exporter are frequent in a storm too.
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
pub(super) fn show(alerts: &[&Entry], links: &LabelLinks<'_>) -> Markup {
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
    let mut values = candidates(alerts);
    let mut buckets = vec![Vec::new(); BUCKETS];
    for (index, count) in values.iter_mut().enumerate() {
        count.alerts = 0;
        buckets[bucket(count.name, count.value)].push(index);
    }
    let mut names = Tally::default();
    for entry in alerts {
        for (name, value) in entry.alert.labels.iter_bytes() {
            if name == ALERT_NAME {
                names.add(name, value, value);
            }
            for &index in &buckets[bucket(name, value)] {
                let count = &mut values[index];
                if count.value == value && count.name == name {
                    count.alerts += 1;
                    break;
                }
            }
        }
    }
    let (mut names, total) = (names.counts, alerts.len());
    names.retain(|count| count.narrows(total));
    values.retain(|count| count.narrows(total) && count.alerts * RAREST_SHARE >= total);
    (top(names, NAMES_MAX), top(values, VALUES_MAX))
}

/// Returns the bucket of a label, which takes only its lengths and so rules out most candidates
/// without a comparison.
const fn bucket(name: &[u8], value: &[u8]) -> usize {
    (name.len() * 31 + value.len()) % BUCKETS
}

/// Returns the labels that are frequent in a sample, except for alert names.
fn candidates<'a>(alerts: &[&'a Entry]) -> Vec<Count<'a>> {
    // Unlike positions, hashes do not follow patterns in the order in which alerts arrived.
    let stride = (alerts.len() / SAMPLE_ALERTS).max(1) as u64;
    let (mut tally, mut sampled) = (Tally::default(), 0);
    for entry in alerts.iter().filter(|entry| entry.nflog_hash.is_multiple_of(stride)) {
        sampled += 1;
        let labels = &entry.alert.labels;
        for ((name, value), (_, packed)) in labels.iter_bytes().zip(labels.packed_pairs()) {
            tally.add(name, value, packed);
        }
    }
    // A third of the required share leaves room for the sampling error.
    let is_frequent = |count: &Count<'_>| 3 * count.alerts * RAREST_SHARE >= sampled;
    tally.counts.retain(|count| count.name != ALERT_NAME && is_frequent(count));
    top(tally.counts, CANDIDATES_MAX)
}

/// Returns the `max` labels of the highest rank, in order.
fn top<'a>(mut counts: Vec<Count<'a>>, max: usize) -> Vec<Count<'a>> {
    let rank = |count: &Count<'a>| {
        let weight = if LOCATIONS.contains(&count.name) { 2 } else { 1 };
        (Reverse(weight * count.alerts), count.name, count.value)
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
