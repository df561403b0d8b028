//! `schedules[].rotations[]`: people who take turns.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_base::time::duration::parse_prometheus;
use campana_client::schema::keys;
use campana_model::{
    interval::Location,
    on_call::{
        rotation::{Rotation, first_instant},
        typed_time::parse_local,
    },
};
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use crate::extensions::{
    maintenance::{IntervalNames, read_during},
    text::location,
};

pub(super) const EXAMPLE: &str = "{from: 2027-01-04T09:00, every: 1w, people: [NAME]}";

/// Maximum weeks of a turn, whose shifts are computed from its start. A longer one is rejected.
const TURN_WEEKS_MAX: u64 = 53;

keys! {
    /// People who take turns. Times are on the local clock of the schedule's `location`.
    pub(super) RotationKey as "rotation" {
        /// Start of the first person's turn, such as `2027-01-04T09:00` or `2027-01-04 09:00`.
        From = "from": "string" => required(),
        /// Length of a turn in whole hours, days or weeks.
        Every = "every": "duration" => required(),
        /// Names of the people, in the order of their turns.
        People = "people": ["string"] => required(),
        /// Time from which the rotation is no longer active, written like `from`.
        Until = "until": "string" => or_derived("no end"),
        /// Names of the time intervals in which the rotation is active. Turns also pass outside of
        /// them.
        During = "during": ["string"] => or_derived("always"),
    }
}

/// A rotation whose time zone is not known yet.
pub(super) struct Draft {
    from: i64,
    every: i64,
    until: Option<i64>,
    during: Vec<Arc<str>>,
    people: Vec<Arc<str>>,
}

impl Draft {
    pub(super) fn in_zone(self, zone: &Location) -> Rotation {
        let Self { from, every, until, during, people } = self;
        let until = until.map(|it| first_instant(zone, it));
        Rotation { location: zone.clone(), from, every, until, during, people }
    }
}

/// Reads a rotation, and adds the names that it refers to to `members` and `intervals`.
pub(super) fn read(
    at: &Cursor<'_>,
    members: &mut Vec<(String, SourceLocation)>,
    intervals: &mut IntervalNames,
) -> Result<Option<Draft>, Abort> {
    let (mut from, mut every, mut until) = (None, None, None);
    let (mut during, mut people) = (Vec::new(), Vec::new());
    let before = at.complaints();
    at.section(|key: RotationKey, at| {
        match key {
            RotationKey::From => from = Some(read_local_time(&at)?),
            RotationKey::Until => until = Some(read_local_time(&at)?),
            RotationKey::Every => every = Some(read_every(&at)?),
            RotationKey::During => during = read_during(&at, intervals, "rotate")?,
            RotationKey::People => {
                for item in at.texts().unwrap_or_default() {
                    let name = item.text().unwrap_or_default();
                    members.push((name.into(), location(&item)));
                    people.push(name.into());
                }
            }
        }
        Ok(())
    })?;
    if at.complaints() > before {
        return Ok(None);
    }
    let (Some(from), Some(every)) = (from, every) else {
        return Err(at.fail(format!("a rotation needs from and every; write {EXAMPLE}")));
    };
    if people.is_empty() {
        return Err(at.fail("rotation has no people; add people: [NAME], or remove the rotation"));
    }
    if until.is_some_and(|until| until <= from) {
        return Err(at.fail("until is not after from; change one of them, or remove the rotation"));
    }
    Ok(Some(Draft { from, every, until, during, people }))
}

fn read_every(at: &Cursor<'_>) -> Result<i64, Abort> {
    let text = at.text().unwrap_or_default();
    let whole = parse_prometheus(text).ok().filter(|it| it.as_millis().is_multiple_of(3_600_000));
    match whole.map(|it| it.as_secs()) {
        Some(seconds @ 1..) if seconds <= TURN_WEEKS_MAX * 7 * 86_400 => Ok(seconds as i64),
        _ => Err(at.fail(format!(
            "{text:?} is not a valid length of a turn; write whole hours, days or weeks up to \
             {TURN_WEEKS_MAX}w, such as 12h, 1d or 2w"
        ))),
    }
}

/// Reads a date with an optional time of day, as seconds since 1970 on the same clock.
pub(super) fn read_local_time(at: &Cursor<'_>) -> Result<i64, Abort> {
    let text = at.text().unwrap_or_default();
    parse_local(text).ok_or_else(|| {
        at.fail(format!(
            "{text:?} is not a valid local time; write for example 2027-01-04T09:00, without an \
             offset, because the schedule's location applies"
        ))
    })
}
