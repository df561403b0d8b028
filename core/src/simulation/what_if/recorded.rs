//! How much of a period history covers.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use crate::{
    history::{Gap, RecordedHistory, ReplayInput},
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
};

/// The maximum number of gaps that are listed.
const LISTED_MAX: usize = 10;

/// The period to compare.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    /// Its start.
    pub since: Timestamp,
    /// Its end. History ends at its last record unless the server was still recording.
    pub until: Timestamp,
}

/// Returns for how much of the period the server was recording, and notes that describe it.
pub(super) fn measure(
    history: &RecordedHistory,
    replay_input: &ReplayInput,
    period: Period,
) -> (Duration, Vec<String>) {
    let (mut since, until) = (period.since.max(replay_input.begins), replay_input.ends);
    let mut gaps = history.gaps(since, until);
    if gaps.first().is_some_and(|gap| gap.from == period.since) {
        since = gaps.remove(0).until;
    }
    if since > until || since == until && since > replay_input.begins {
        return (Duration::ZERO, Vec::from(["history has no record of this period".into()]));
    }
    let recorded = Gap::covered(&gaps, since, until);
    let text = |it: Duration| format_prometheus(Duration::from_secs(it.as_secs()));
    let mut summary = format!(
        "history covers {} of the {} asked for, from {} to {}",
        text(recorded),
        text(period.until.since(period.since)),
        utc_millis(since),
        utc_millis(until),
    );
    match gaps.len() {
        0 => {}
        1 => summary += ", with 1 gap",
        count => summary += &format!(", with {count} gaps"),
    }
    let notes = [summary].into_iter().chain(gaps.iter().take(LISTED_MAX).map(Gap::describe));
    // A recording of one instant is not empty.
    (recorded.max(Duration::from_micros(1)), notes.collect())
}
