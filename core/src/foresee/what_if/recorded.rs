//! How much of a period history covers.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::Period;
use crate::{
    history::{Course, Life, Past, What},
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
};

/// Returns for how much of the period the server was recording, and a sentence that says so.
pub(super) fn measure(past: &Past, course: &Course, period: Period) -> (Duration, String) {
    let since = period.since.max(course.begins);
    let runs = runs(past, course.ends).into_iter();
    let runs = runs.map(|(from, to)| (from.max(since), to.min(course.ends)));
    let runs: Vec<_> = runs.filter(|(from, to)| from <= to).collect();
    let (Some((first, _)), Some((_, last))) = (runs.first(), runs.last()) else {
        return (Duration::ZERO, "history has no record of this period".into());
    };
    let recorded: Duration = runs.iter().map(|(from, to)| to.since(*from)).sum();
    let text = |it: Duration| format_prometheus(Duration::from_secs(it.as_secs()));
    let mut note = format!(
        "history covers {} of the {} asked for, from {} to {}",
        text(recorded),
        text(period.until.since(period.since)),
        utc_millis(*first),
        utc_millis(*last),
    );
    match runs.len() - 1 {
        0 => {}
        1 => note += ", with 1 gap",
        gaps => note += &format!(", with {gaps} gaps"),
    }
    // A recording of one instant is not empty.
    (recorded.max(Duration::from_micros(1)), note)
}

/// Returns when each process began and stopped recording. One that was killed is known to have run
/// until its last record only.
fn runs(past: &Past, end: Timestamp) -> Vec<(Timestamp, Timestamp)> {
    let mut runs = Vec::new();
    let (mut began, mut previous) = (None, Timestamp::EPOCH);
    for event in &past.events {
        let at = Timestamp::from_nanos(event.at.saturating_mul(1000));
        match event.what {
            What::Run(_, _, Life::Starts) => {
                runs.extend(began.replace(at).map(|it| (it, previous)))
            }
            What::Run(_, _, Life::GoesOn) => began = began.or(Some(at)),
            What::Run(_, _, Life::Stops) => runs.extend(began.take().map(|it| (it, at))),
            _ => {}
        }
        previous = at;
    }
    runs.extend(began.map(|it| (it, end)));
    runs
}
