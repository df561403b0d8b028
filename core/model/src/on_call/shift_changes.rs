//! The shifts that another configuration gives to somebody else.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{fmt, time::Duration};

use campana_base::time::{Stamp, Timestamp, earliest, rfc3339::write_seconds};

use super::{OnCallSchedule, Roster};

/// How far ahead two configurations are compared. Later changes are not listed.
const SHIFT_CHANGE_HORIZON: Duration = Duration::from_secs(30 * 86_400);

/// Maximum changes in a log or in a text. A last line counts the others.
const SHIFT_CHANGE_LINES_MAX: usize = 100;

/// A period that changes hands. `None` stands for the fallback receiver.
#[derive(Debug)]
pub struct ShiftChange<'a> {
    pub schedule: &'a OnCallSchedule,
    pub starts_at: Timestamp,
    pub ends_at: Timestamp,
    pub before: Option<&'a Arc<str>>,
    pub after: Option<&'a Arc<str>>,
}

impl<'a> Roster<'a> {
    /// Returns the changes of the next 30 days in the schedules that both have, earliest first.
    pub fn changes_to(self, new: Self, now: Timestamp) -> Vec<ShiftChange<'a>> {
        let (mut all, end) = (Vec::<ShiftChange<'a>>::new(), now + SHIFT_CHANGE_HORIZON);
        for schedule in new.schedules.iter() {
            let Some(old) = self.schedules.get(&schedule.name) else { continue };
            let is_self_contained = old.rotations.iter().all(|rotation| rotation.during.is_empty())
                && self
                    .overrides
                    .of(&old.name)
                    .all(|replacement| self.defect(replacement) == new.defect(replacement));
            if old == schedule && is_self_contained {
                continue;
            }
            let (mut at, mut previous) = (now, None);
            while at < end {
                let next = earliest(self.next_boundary(old, at), new.next_boundary(schedule, at));
                let ends_at = next.unwrap_or(end);
                let (before, after) = (self.on_call(old, at), new.on_call(schedule, at));
                match all.last_mut() {
                    _ if before == after => {}
                    Some(last) if previous == Some((before, after)) => last.ends_at = ends_at,
                    _ => all.push(ShiftChange { schedule, starts_at: at, ends_at, before, after }),
                }
                (at, previous) = (ends_at, Some((before, after)));
            }
        }
        all.sort_by_key(|change| change.starts_at);
        all
    }

    /// Returns the same changes as lines of text.
    pub fn describe_changes(self, new: Self, now: Timestamp) -> Vec<String> {
        let all = self.changes_to(new, now);
        let mut lines: Vec<String> =
            all.iter().take(SHIFT_CHANGE_LINES_MAX).map(|change| change.to_string()).collect();
        if all.len() > lines.len() {
            lines.push(format!("{} shifts change hands in total", all.len()));
        }
        lines
    }
}

impl fmt::Display for ShiftChange<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [before, after] = [self.before, self.after]
            .map(|person| person.map_or_else(|| "the fallback".into(), |name| format!("{name:?}")));
        let [from, until] = [self.starts_at, self.ends_at].map(|at| {
            let mut text = String::new();
            write_seconds(&mut text, Stamp::utc(at));
            text
        });
        let name = &self.schedule.name;
        write!(f, "schedule {name:?}: {after} replaces {before} from {from} until {until}")
    }
}
