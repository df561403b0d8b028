//! `maintenance_windows`: mutes that follow the time intervals of the main file.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};

use campana_base::time::{Timestamp, rfc3339::parse_rfc3339};
use campana_client::schema::{Context, keys};
use campana_labels::Matchers;
use campana_model::{
    on_call::{MaintenanceWindow, MaintenanceWindows},
    silence,
};
use campana_yaml::{Abort, Cursor, Problem, decode::SourceLocation};

use super::{name, text::location};
use crate::raw::{self, fields::add_matchers};

/// Maximum number of maintenance windows. A page computes the next occurrence of each. A
/// configuration with more is rejected.
const MAINTENANCE_WINDOWS_MAX: usize = 1_000;

/// The names of time intervals, with their locations.
pub(super) type IntervalNames = Vec<(String, SourceLocation)>;

keys! {
    /// Mutes alerts like a silence, during time intervals of the main file.
    pub(super) WindowKey as "maintenance_window" {
        /// Unique name.
        Name = "name": "string" => required(),
        /// Matchers that select the muted alerts. At least one must not match the empty string.
        Matchers = "matchers": ["matcher"] => required(),
        /// Names of the time intervals in which the window mutes.
        During = "during": ["string"] => or_derived("always"),
        /// RFC 3339 timestamp from which the window mutes nothing. A plain date means 00:00 UTC.
        Until = "until": "string" => or_derived("no end"),
        /// Reason for the window, shown in the web UI.
        Comment = "comment": "string",
    }
}

/// Reads the section, and adds the time intervals that it refers to to `intervals`.
pub(super) fn read(
    at: &Cursor<'_>,
    context: &Context<'_>,
    intervals: &mut IntervalNames,
) -> Result<MaintenanceWindows, Abort> {
    let (mut all, mut names) = (Vec::new(), BTreeSet::new());
    at.items(|_, at| {
        let (mut name, mut matchers, mut during) = (None, Vec::new(), Vec::new());
        let (mut until, mut comment) = (None, Arc::default());
        let before = at.complaints();
        at.section(|key: WindowKey, at| {
            match key {
                WindowKey::Name => name = name::read(&at, "maintenance window", &mut names)?,
                WindowKey::Matchers => add_matchers(&mut matchers, &at, context)?,
                WindowKey::During => during = read_during(&at, intervals, "mute")?,
                WindowKey::Until => until = Some(read_until(&at)?),
                WindowKey::Comment => comment = at.text().unwrap_or_default().into(),
            }
            Ok(())
        })?;
        if at.complaints() > before {
            return Ok(());
        }
        let name =
            name.ok_or_else(|| at.fail("missing name in maintenance window; add name: NAME"))?;
        let matchers = Matchers::sorted(matchers);
        if silence::is_too_broad(&matchers) {
            return Err(at.fail(format!(
                "maintenance window {name:?} needs a matcher that does not match the empty \
                 string; add for example matchers: [team=\"db\"]"
            )));
        }
        if all.len() == MAINTENANCE_WINDOWS_MAX {
            return Err(at.fail(format!(
                "too many maintenance windows: the limit is {MAINTENANCE_WINDOWS_MAX}; remove or \
                 combine some"
            )));
        }
        all.push(MaintenanceWindow {
            name,
            matchers,
            during,
            until,
            comment,
            grace: core::time::Duration::ZERO,
        });
        Ok(())
    })?;
    Ok(MaintenanceWindows::new(all))
}

/// Reads `during`. An empty list is an error, because omitting the key means always.
pub(super) fn read_during(
    at: &Cursor<'_>,
    intervals: &mut IntervalNames,
    verb: &str,
) -> Result<Vec<Arc<str>>, Abort> {
    let before = at.complaints();
    let items = at.texts().unwrap_or_default();
    if items.is_empty() && at.complaints() == before {
        let text = format!("during is empty; name a time interval, or remove it to {verb} always");
        return Err(at.fail(text));
    }
    let name = |item: &Cursor<'_>| {
        let name = item.text().unwrap_or_default();
        intervals.push((name.into(), location(item)));
        name.into()
    };
    Ok(items.iter().map(name).collect())
}

fn read_until(at: &Cursor<'_>) -> Result<Timestamp, Abort> {
    let text = at.text().unwrap_or_default();
    parse_rfc3339(text)
        .or_else(|_| parse_rfc3339(&format!("{text}T00:00:00Z")))
        .map(|it| it.at)
        .map_err(|_| {
            at.fail(format!(
                "{text:?} is not a valid RFC 3339 timestamp or date; write for example \
             2027-06-30T00:00:00Z or 2027-06-30"
            ))
        })
}

/// Reports the names that no time interval of the main file has.
pub(super) fn check_intervals(
    names: &IntervalNames,
    main: &raw::File,
    problems: &mut Vec<Problem>,
) {
    let defined = main.mute_time_intervals.iter().chain(&main.time_intervals);
    let defined: BTreeSet<&str> = defined.map(|it| &*it.name).collect();
    for (name, location) in names.iter().filter(|(name, _)| !defined.contains(&**name)) {
        let text = format!(
            "undefined time interval {name:?}; define it under time_intervals in the main file, \
             or check the spelling"
        );
        problems.push(location.problem("", text));
    }
}
