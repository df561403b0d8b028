//! The part of the report about hours on call.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc};
use core::{ops::Range, time::Duration};

use campana_base::time::{Timestamp, duration::format_prometheus};
use campana_model::on_call::Roster;

/// How long each person was on call. The backup and the fallback do not count.
#[derive(Clone, Debug, Default)]
pub(super) struct Hours {
    /// The totals, by schedule and person.
    totals: BTreeMap<(Arc<str>, Arc<str>), Duration>,
    /// For how much of the period history does not say who was on call.
    pub(super) unknown: Duration,
}

impl Hours {
    /// Adds the shifts of a part of the period.
    pub(super) fn add(&mut self, part: &Range<Timestamp>, roster: Roster<'_>) {
        for schedule in roster.schedules.iter() {
            for shift in roster.clipped_shifts(schedule, part.clone()) {
                let Some(person) = shift.person else { continue };
                let total = self.totals.entry((schedule.name.clone(), person)).or_default();
                *total += shift.ends_at.since(shift.starts_at);
            }
        }
    }

    /// Returns each schedule and person with their time on call.
    pub(super) fn rows(&self) -> impl Iterator<Item = (&str, &str, Duration)> {
        self.totals.iter().map(|((schedule, person), total)| (&**schedule, &**person, *total))
    }
}

/// Returns the caveat about the time for which history does not say who was on call, if any.
pub(super) fn unknown_note(unknown: Duration) -> Option<String> {
    let seconds = unknown.as_nanos().div_ceil(1_000_000_000) as u64;
    let unknown = format_prometheus(Duration::from_secs(seconds));
    (seconds > 0)
        .then(|| format!("the hours on call leave out {unknown}, for which history names nobody"))
}

/// Formats a duration as a number of hours.
pub(super) fn decimal(total: Duration) -> String {
    format!("{:.2}", total.as_secs_f64() / 3600.0)
}
