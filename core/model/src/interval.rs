//! Time intervals: calendars that mute routes.
//!
//! A named interval is a list of [`Spec`]s and matches if any of them does. A spec matches if all
//! its fields do, and a field matches if any of its ranges does. A field that is present but empty
//! therefore never matches. The configuration builds the fields with the parse functions of
//! [`field`], one string at a time.

mod boundary;
pub mod field;

#[cfg(test)]
mod tests;

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

pub use self::field::{
    DayOfMonthRange, IntervalError, Location, MonthRange, TimeRange, WeekdayRange, YearRange,
    parse_day_of_month_range, parse_location, parse_month_range, parse_time_range,
    parse_weekday_range, parse_year_range,
};

use campana_base::time::{
    Timestamp,
    civil::{date_of, days_in_month, weekday},
    zone::LocalZone,
};

/// One calendar rule. A field that is `None` does not restrict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Spec {
    /// Times of day.
    pub times: Option<Vec<TimeRange>>,
    /// Days of the week.
    pub weekdays: Option<Vec<WeekdayRange>>,
    /// Days of the month.
    pub days_of_month: Option<Vec<DayOfMonthRange>>,
    /// Months.
    pub months: Option<Vec<MonthRange>>,
    /// Years.
    pub years: Option<Vec<YearRange>>,
    /// The time zone in which the fields are evaluated; UTC by default.
    pub location: Option<Location>,
}

impl Spec {
    /// Returns whether `at` satisfies every field.
    pub fn contains(&self, at: Timestamp) -> bool {
        let (utc, _) = at.parts();
        let local = utc + self.location.as_ref().map_or(0, |l| l.offset_seconds(utc));
        let day_number = local.div_euclid(86_400);
        let minute = (local.rem_euclid(86_400) / 60) as u16;
        let (year, month, day) = date_of(day_number);
        any_matches(&self.times, |range| range.contains(minute))
            && any_matches(&self.days_of_month, |range| {
                range.contains(day, days_in_month(year, month))
            })
            && any_matches(&self.months, |range| range.contains(month))
            && any_matches(&self.weekdays, |range| range.contains(weekday(day_number)))
            && any_matches(&self.years, |range| range.contains(year))
    }

    /// Returns whether the rule names dates, and not only weekdays and times of day.
    pub(crate) const fn has_dates(&self) -> bool {
        self.days_of_month.is_some() || self.months.is_some() || self.years.is_some()
    }
}

fn any_matches<T>(ranges: &Option<Vec<T>>, is_match: impl Fn(&T) -> bool) -> bool {
    ranges.as_ref().is_none_or(|ranges| ranges.iter().any(is_match))
}

/// The rules of one named interval. An interval without rules never matches.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TimeInterval {
    /// The rules, at least one of which must match.
    pub specs: Vec<Spec>,
}

impl TimeInterval {
    /// Returns whether `at` lies in the interval.
    pub fn contains(&self, at: Timestamp) -> bool {
        self.specs.iter().any(|spec| spec.contains(at))
    }

    /// Returns how many rules match at `at`. The API lists a muting interval's name once per
    /// matching rule.
    pub fn matching(&self, at: Timestamp) -> usize {
        self.specs.iter().filter(|spec| spec.contains(at)).count()
    }
}

/// All intervals of a configuration by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Intervals(BTreeMap<Arc<str>, TimeInterval>);

impl Intervals {
    /// Creates an empty table.
    pub const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Adds an interval and returns the previous one of that name.
    pub fn insert(&mut self, name: Arc<str>, interval: TimeInterval) -> Option<TimeInterval> {
        self.0.insert(name, interval)
    }

    /// Resolves the location `Local` to `local`.
    pub fn localize(&mut self, local: &LocalZone) {
        let specs = self.0.values_mut().flat_map(|interval| &mut interval.specs);
        specs.filter_map(|spec| spec.location.as_mut()).for_each(|it| it.localize(local));
    }

    /// Returns the names of all intervals, sorted.
    pub fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.0.keys()
    }

    /// Returns the interval with this name.
    pub fn get(&self, name: &str) -> Option<&TimeInterval> {
        self.0.get(name)
    }

    /// Returns those of `names` that are active at `at`, in the given order, each once per matching
    /// rule. An unknown name is never active; the configuration rejects such names.
    pub fn holding(&self, names: &[Arc<str>], at: Timestamp) -> Vec<Arc<str>> {
        let mut holding = Vec::new();
        for name in names {
            let times = self.0.get(name).map_or(0, |interval| interval.matching(at));
            holding.extend(core::iter::repeat_n(name, times).cloned());
        }
        holding
    }
}
