//! Overrides that overlap each other, or an absence of their person. The newer override wins, which
//! can undo an agreed swap, or page somebody on leave.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
use core::ops::Range;

use campana_base::time::Timestamp;

use super::{Override, Roster, warnings::FormatTime};

/// Maximum overrides in each list of an [`Overlap`], whose total would otherwise grow with the
/// square of their number. Those that start first are listed.
const LISTED_MAX: usize = 10;

/// How an override overlaps with the others of its schedule and with absences, from now on.
#[derive(Debug, Default)]
pub struct Overlap<'a> {
    /// The older overrides that it takes time from.
    pub covers: Vec<&'a Override>,
    /// The newer overrides that take time from it.
    pub covered_by: Vec<&'a Override>,
    /// Whether those leave none of its time.
    pub is_covered: bool,
    /// Its person, with their first absence in its time, unless it is covered.
    pub away: Option<(&'a str, Range<Timestamp>)>,
}

impl Overlap<'_> {
    /// Describes the absence, if there is one: `pages cem, who is away from ... until ...`.
    pub fn describe_absence(&self, time: FormatTime<'_>) -> Option<String> {
        let (person, period) = self.away.as_ref()?;
        let [from, until] = [period.start, period.end].map(time);
        Some(format!("pages {person}, who is away from {from} until {until}"))
    }

    /// Describes the overlap with other overrides, if there is one: `covers the override of bob`.
    pub fn describe_overrides(&self) -> Option<String> {
        let extent = if self.is_covered { "covered by" } else { "partly covered by" };
        let sides = [(extent, &self.covered_by), ("covers", &self.covers)];
        let parts = sides.into_iter().filter(|(_, others)| !others.is_empty());
        let parts = Vec::from_iter(parts.map(|(relation, others)| {
            let noun = if others.len() == 1 { "override" } else { "overrides" };
            let people = Vec::from_iter(others.iter().map(|other| &*other.person));
            format!("{relation} the {noun} of {}", people.join(", "))
        }));
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    /// Describes both kinds of overlap, if there is any.
    pub fn describe(&self, time: FormatTime<'_>) -> Option<String> {
        let parts = [self.describe_overrides(), self.describe_absence(time)].into_iter().flatten();
        parts.reduce(|first, second| format!("{first}; {second}"))
    }
}

impl<'a> Roster<'a> {
    /// Returns the overlap of each override that has not ended and is not ignored, by its ID.
    pub fn overlaps(&self, now: Timestamp) -> BTreeMap<&'a str, Overlap<'a>> {
        let mut found = BTreeMap::new();
        for schedule in self.schedules.iter() {
            let mut all = Vec::from_iter(self.overrides.of(&schedule.name).map(|own| &**own));
            all.retain(|own| now < own.ends_at && self.defect(own).is_none());
            all.sort_by_key(|own| own.starts_at);
            for &own in &all {
                let mut overlap = overlap(own, &all, now);
                let person = self.schedules.person(&own.person).filter(|_| !overlap.is_covered);
                let absences = person.into_iter().flat_map(|person| schedule.absences_of(person));
                let within = absences.filter(|away| own.overlaps(&(away.start.max(now)..away.end)));
                overlap.away =
                    within.min_by_key(|away| away.start).map(|away| (&*own.person, away));
                found.insert(&*own.id, overlap);
            }
        }
        found
    }
}

/// Compares an override with all of its schedule, which are sorted by their starts.
fn overlap<'a>(own: &Override, all: &[&'a Override], now: Timestamp) -> Overlap<'a> {
    let mut overlap = Overlap::default();
    let mut covered_until = own.starts_at.max(now);
    let is_overlapping = |other: &&&Override| {
        other.id != own.id && other.starts_at < own.ends_at && own.starts_at < other.ends_at
    };
    for other in all.iter().filter(is_overlapping) {
        let is_newer = other.precedence() > own.precedence();
        if is_newer && other.starts_at <= covered_until {
            covered_until = covered_until.max(other.ends_at);
        }
        let list = if is_newer { &mut overlap.covered_by } else { &mut overlap.covers };
        if list.len() < LISTED_MAX {
            list.push(other);
        }
    }
    Overlap { is_covered: covered_until >= own.ends_at, ..overlap }
}
