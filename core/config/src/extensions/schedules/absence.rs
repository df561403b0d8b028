//! `people[].away`: the periods in which a person takes no turns.

use alloc::{format, vec::Vec};
use core::ops::Range;

use campana_client::schema::keys;
use campana_yaml::{Abort, Cursor};

use super::rotation::read_local_time;

/// Maximum periods of a person, which each of their schedules copies and searches. A configuration
/// with more is rejected.
const PERIODS_MAX: usize = 500;

keys! {
    /// A period in which a person is away. Times are on the local clock of each schedule.
    pub(super) AbsenceKey as "absence" {
        /// Start of the absence, such as `2027-08-02T09:00`. A date alone means midnight.
        From = "from": "string" => required(),
        /// Time at which the person is back, written like `from`.
        Until = "until": "string" => required(),
    }
}

/// Reads the periods, as seconds since 1970 on a local clock.
pub(super) fn read(at: &Cursor<'_>) -> Result<Vec<Range<i64>>, Abort> {
    let mut periods = Vec::new();
    at.items(|_, at| read_period(&at).map(|period| periods.extend(period)))?;
    if periods.len() > PERIODS_MAX {
        let text = format!("too many absences: the limit is {PERIODS_MAX}; remove the past ones");
        return Err(at.fail(text));
    }
    Ok(periods)
}

fn read_period(at: &Cursor<'_>) -> Result<Option<Range<i64>>, Abort> {
    let (mut from, mut until, before) = (None, None, at.complaints());
    at.section(|key: AbsenceKey, at| {
        let time = Some(read_local_time(&at)?);
        match key {
            AbsenceKey::From => from = time,
            AbsenceKey::Until => until = time,
        }
        Ok(())
    })?;
    match from.zip(until) {
        _ if at.complaints() > before => Ok(None),
        Some((from, until)) if from < until => Ok(Some(from..until)),
        Some(_) => Err(at.fail("until is not after from; write the time when the person is back")),
        None => Err(
            at.fail("an absence needs from and until; write {from: 2027-08-02, until: 2027-08-16}")
        ),
    }
}
