//! What the members of a cluster share about a limit: the times of summaries, and two values in the
//! data of their log entries.

use alloc::vec::Vec;
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::nflog::{Notified, codec};

use super::audience::IntegrationData;

/// How long a summary waits for the other groups of a burst, which are flushed in batches.
pub(crate) const GATHER_TIME: Duration = Duration::from_secs(1);

/// The minimum time between two summaries to one destination.
pub(crate) const SUMMARY_INTERVAL: Duration = Duration::from_secs(60);

/// The time of the group's last notification that counted.
const COUNTED: &str = "campana/counted";

/// The time and the destination of the group's last summary, until its next incident.
const SUMMARIZED: &str = "campana/summarized";

/// A summary that has had a group.
pub(crate) struct Summarized {
    pub(crate) at: Timestamp,
    /// The hash of the rendered channel, mailbox or topic.
    pub(crate) destination: u64,
}

/// Returns the labels that have the same value in both sets, for a summary of both groups.
pub(crate) fn shared(a: &Labels, b: &Labels) -> Labels {
    Labels::from_pairs(a.iter().filter(|(name, value)| b.get(name) == Some(value)))
}

/// Notes in the data of a log entry that its notification counts towards a limit.
pub(crate) fn mark_counted(data: &mut IntegrationData, now: Timestamp) {
    codec::put_numbers(data, COUNTED, [codec::number(now)].into_iter());
}

/// Notes in the data of a log entry that it was in a summary to a destination.
pub(crate) fn mark_summarized(data: &mut IntegrationData, now: Timestamp, destination: u64) {
    codec::put_numbers(data, SUMMARIZED, [codec::number(now), destination].into_iter());
}

/// Returns whether a group has been in a summary since its incident began.
pub(crate) fn is_summarized(entry: &Notified) -> bool {
    entry.data.contains_key(SUMMARIZED)
}

/// Returns the time of an entry's counted notification, unless the `old` entry had that too.
pub(crate) fn newly_counted(entry: &Notified, old: Option<&Notified>) -> Option<Timestamp> {
    Some(codec::time(*new_numbers(entry, old, COUNTED)?.first()?))
}

/// Returns an entry's summary, unless the `old` entry had that too.
pub(crate) fn newly_summarized(entry: &Notified, old: Option<&Notified>) -> Option<Summarized> {
    match new_numbers(entry, old, SUMMARIZED)?[..] {
        [at, destination, ..] => Some(Summarized { at: codec::time(at), destination }),
        _ => None,
    }
}

fn new_numbers(entry: &Notified, old: Option<&Notified>, name: &str) -> Option<Vec<u64>> {
    let numbers = codec::numbers(&entry.data, name);
    old.is_none_or(|old| codec::numbers(&old.data, name) < numbers).then_some(numbers)
}

#[cfg(test)]
mod tests {
    use campana_model::nflog::Value;

    use super::*;

    #[test]
    fn the_shared_values_keep_their_format() {
        let mut data = IntegrationData::new();
        mark_counted(&mut data, Timestamp::from_nanos(0x1f));
        mark_summarized(&mut data, Timestamp::from_nanos(0x20), 0xabc);
        let stored = [
            ("campana/counted", "000000000000001f"),
            ("campana/summarized", "00000000000000200000000000000abc"),
        ];
        let stored = stored.map(|(name, text)| (name.into(), Value::Str(text.into())));
        assert_eq!(data, IntegrationData::from(stored));
    }
}
