//! Finds the rotations and people that never get a shift. The result does not depend on the date.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::{Stamp, Timestamp, rfc3339::write_seconds};
use campana_client::schema::Warning;
use campana_model::{
    interval::Intervals,
    on_call::{Roster, rotation::Rotation},
};

use super::Sections;

/// How long a rotation is followed beyond two of its cycles. It covers yearly time intervals.
const HORIZON: Duration = Duration::from_secs(10 * 365 * 86_400);

/// Maximum handoffs and edges of time intervals that are examined for one rotation. With hourly
/// turns, that is over two years.
const STEPS_MAX: usize = 20_000;

/// The shifts that a rotation gives out.
#[derive(Default)]
struct Usage<'a> {
    people: BTreeSet<&'a Arc<str>>,
    /// Whether a later rotation has taken one of its turns.
    is_covered: bool,
}

/// Follows a rotation until all of its people have had a shift. The `later` ones take precedence.
fn usage<'a>(own: &'a Rotation, later: &[Rotation], intervals: &Intervals) -> Usage<'a> {
    let (mut usage, mut at) = (Usage::default(), own.handoff(0));
    let end = own.handoff(2 * own.people.len() as i64) + HORIZON;
    let count = BTreeSet::from_iter(&own.people).len();
    for _ in 0..STEPS_MAX {
        let mut next = own.next_boundary(intervals, at);
        if let Some(turn) = own.active_turn(intervals, at) {
            match later.iter().find(|it| it.active_turn(intervals, at).is_some()) {
                None => _ = usage.people.insert(own.person(turn)),
                Some(other) if other.during.is_empty() => {
                    (usage.is_covered, next) = (true, other.until)
                }
                Some(other) => {
                    usage.is_covered = true;
                    next = next.into_iter().chain(other.next_boundary(intervals, at)).min();
                }
            }
        }
        match next.filter(|it| *it < end && usage.people.len() < count) {
            Some(next) => at = next,
            None => break,
        }
    }
    usage
}

/// Returns from when a rotation with `during` is covered for good by a later one without. It is not
/// if a still later one takes over its time intervals.
fn hidden_from(own: &Rotation, later: &[Rotation]) -> Option<Timestamp> {
    let covers = |it: &Rotation| it.during.is_empty() && it.until.is_none();
    let index = later.iter().position(covers).filter(|_| !own.during.is_empty())?;
    let is_replaced =
        later[index..].iter().flat_map(|it| &it.during).any(|it| own.during.contains(it));
    Some(later[index].handoff(0)).filter(|at| !is_replaced && own.until.is_none_or(|it| *at < it))
}

impl Sections {
    /// Adds the warnings, except those about rotations that never apply, which it returns.
    pub(in crate::extensions) fn unused(
        &self,
        roster: Roster<'_>,
        warnings: &mut Vec<Warning>,
    ) -> Vec<Warning> {
        let mut hidden = Vec::new();
        for schedule in roster.schedules.iter() {
            let all = &schedule.rotations;
            if matches!(&all[..], [it] if it.during.is_empty() && it.until.is_none()) {
                continue;
            }
            // The people who have a shift, or whose rotation is the subject of a warning.
            let mut covered = BTreeSet::new();
            for (index, (own, at)) in all.iter().zip(&self.rotations[&schedule.name]).enumerate() {
                let (later, mut time) = (&all[index + 1..], String::new());
                let Usage { people, is_covered } = usage(own, later, roster.intervals);
                // Its time intervals may also lie beyond the horizon.
                covered.extend(
                    own.people.iter().filter(|it| people.is_empty() || people.contains(it)),
                );
                if people.is_empty() && is_covered {
                    let text = "this rotation never applies, because later ones in the list cover \
                                all of its time; move it after them, or remove it";
                    hidden.push(Warning(at.problem("", text)));
                } else if let Some(from) = hidden_from(own, later) {
                    write_seconds(&mut time, Stamp::utc(from));
                    let text = format!(
                        "this rotation no longer applies from {time}, because a later one in the \
                         list is always active; move it after that one, or end it with until"
                    );
                    warnings.push(Warning(at.problem("", text)));
                }
            }
            for (name, at) in &self.members[&schedule.name] {
                let person = roster.schedules.person(name).map(|it| &it.name);
                if person.is_some_and(|it| covered.insert(it)) {
                    let text = format!(
                        "{name:?} never gets a shift in schedule {:?}, because each of their turns \
                         is outside of during and until, or covered by a later rotation; change \
                         every or the list of people",
                        schedule.name
                    );
                    warnings.push(Warning(at.problem("", text)));
                }
            }
        }
        hidden
    }
}
