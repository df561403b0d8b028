//! `route`: the routing tree as written.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_client::schema::{Context, keys, read_duration};
use campana_labels::Matcher;
use campana_model::route::{GROUP_INTERVAL, GROUP_WAIT, REPEAT_INTERVAL};
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use super::fields::{add_matchers, add_pairs, equal_map, regex_map, text_map};

/// A route as written.
#[derive(Debug, Default)]
pub struct Route {
    /// The location in the file.
    pub spot: SourceLocation,
    /// `receiver`; empty means the parent's.
    pub receiver: String,
    /// The location of the receiver's name, with the path of the route.
    pub receiver_spot: SourceLocation,
    /// `group_by` as written, `...` included; `None` means the parent's.
    pub group_by: Option<Vec<String>>,
    /// `match` (deprecated), sorted.
    pub equal: Vec<(String, String)>,
    /// `match_re` (deprecated), sorted.
    pub regex: Vec<(String, String)>,
    /// `matchers`, sorted.
    pub matchers: Vec<Matcher>,
    /// `mute_time_intervals`, with the location of each name.
    pub mute: Vec<(String, SourceLocation)>,
    /// `active_time_intervals`, with the location of each name.
    pub active: Vec<(String, SourceLocation)>,
    /// `continue`.
    pub continues: bool,
    /// `routes`.
    pub routes: Vec<Self>,
    /// `group_wait`; `None` means the parent's.
    pub group_wait: Option<Duration>,
    /// `group_interval`; `None` means the parent's.
    pub group_interval: Option<Duration>,
    /// `repeat_interval`; `None` means the parent's.
    pub repeat_interval: Option<Duration>,
    /// `labels`, sorted; merged with the parent's.
    pub labels: Vec<(String, String)>,
}

keys! {
    /// A node of the routing tree. An alert descends into the first child route that matches it,
    /// and is handled by the current route if none does. A child inherits `receiver`, `group_by`,
    /// the three timers and `labels`; the defaults below apply to the root. The root route needs a
    /// `receiver` and cannot have matchers, time intervals or `continue`.
    pub(super) RouteKey as "route" {
        /// Name of the receiver that is notified.
        Receiver = "receiver": "string",
        /// Labels whose values define a group; each group gets its own notifications. `['...']`
        /// groups by all labels, and `[]` puts all alerts into one group.
        GroupBy = "group_by": ["string"],
        /// Deprecated; use `matchers`. Labels that must have exactly these values.
        Match = "match": {"string"},
        /// Deprecated; use `matchers`. Labels that must match these regular expressions.
        MatchRe = "match_re": {"string"},
        /// An alert enters this route if it satisfies all of these matchers.
        Matchers = "matchers": ["matcher"],
        /// Names of time intervals during which this route sends no notifications. Not inherited.
        MuteTimeIntervals = "mute_time_intervals": ["string"],
        /// Names of time intervals outside of which this route sends no notifications. Not
        /// inherited.
        ActiveTimeIntervals = "active_time_intervals": ["string"],
        /// Whether an alert that matches this route is also tested against the following sibling
        /// routes.
        Continue = "continue": "boolean" => or(false),
        /// Child routes, tested in order.
        Routes = "routes": [RouteKey],
        /// Delay before the first notification of a new group, so that related and inhibiting
        /// alerts can arrive.
        GroupWait = "group_wait": "duration" => or_duration(GROUP_WAIT),
        /// Interval at which a group is checked for new and resolved alerts after its first
        /// notification. Cannot be 0.
        GroupInterval = "group_interval": "duration" => or_duration(GROUP_INTERVAL),
        /// Time after which an unchanged notification is sent again, rounded up to a multiple of
        /// `group_interval`. Cannot be 0.
        RepeatInterval = "repeat_interval": "duration" => or_duration(REPEAT_INTERVAL),
        /// Values that templates read as `.RouteLabels`, merged with those of the parent route.
        /// They do not affect grouping.
        Labels = "labels": {"string"} => templated(),
    }
}

/// Reads a route and its descendants.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<Route, Abort> {
    let mut route = Route { spot: at.source_location(), ..Route::default() };
    at.section(|key: RouteKey, at| {
        match key {
            RouteKey::Receiver => {
                route.receiver = at.text().unwrap_or_default().to_owned();
                let line = at.node.line;
                let column = at.node.column;
                route.receiver_spot =
                    SourceLocation { line, column, path: route.spot.path.clone() };
            }
            RouteKey::GroupBy => route.group_by = group_by(&at, context)?,
            RouteKey::Match => add_pairs(&mut route.equal, equal_map(&at)?, &at),
            RouteKey::MatchRe => add_pairs(&mut route.regex, regex_map(&at)?, &at),
            RouteKey::Matchers => add_matchers(&mut route.matchers, &at, context)?,
            RouteKey::MuteTimeIntervals => route.mute = interval_names(&at),
            RouteKey::ActiveTimeIntervals => route.active = interval_names(&at),
            RouteKey::Continue => route.continues = at.boolean().unwrap_or(false),
            RouteKey::Routes => {
                at.items(|_, item| {
                    if item.node.is_null() {
                        return Err(item.fail("a route is null; give it settings or remove it"));
                    }
                    route.routes.push(read(&item, context)?);
                    Ok(())
                })?;
            }
            RouteKey::GroupWait => route.group_wait = read_duration(&at)?,
            RouteKey::GroupInterval => route.group_interval = positive(&at, key.as_str())?,
            RouteKey::RepeatInterval => route.repeat_interval = positive(&at, key.as_str())?,
            RouteKey::Labels => route.labels = labels(&at, context)?,
        }
        Ok(())
    })?;
    Ok(route)
}

fn positive(at: &Cursor<'_>, key: &str) -> Result<Option<Duration>, Abort> {
    match read_duration(at)? {
        Some(Duration::ZERO) => Err(at.fail(format!("{key} cannot be zero"))),
        span => Ok(span),
    }
}

fn group_by(at: &Cursor<'_>, context: &Context<'_>) -> Result<Option<Vec<String>>, Abort> {
    let Some(items) = at.texts() else { return Ok(None) };
    let mut names: Vec<String> = Vec::new();
    let mut seen = BTreeSet::new();
    for item in &items {
        let name = item.text().unwrap_or_default();
        if name != "..." && !context.mode.allows_name(name) {
            return Err(item.fail(format!("invalid label name {name:?} in group_by list")));
        }
        names.push(name.to_string());
    }
    if names.iter().any(|name| name == "...") && names.iter().any(|name| name != "...") {
        return Err(at.fail(
            "cannot have wildcard group_by (`...`) and other labels at the same time; keep one",
        ));
    }
    match names.iter().find(|name| *name != "..." && !seen.insert(*name)) {
        Some(name) => Err(at.fail(format!("duplicated label {name:?} in group_by"))),
        None => Ok(Some(names)),
    }
}

fn interval_names(at: &Cursor<'_>) -> Vec<(String, SourceLocation)> {
    let items = at.texts().unwrap_or_default();
    items.iter().map(|i| (i.text().unwrap_or_default().to_owned(), i.source_location())).collect()
}

fn labels(at: &Cursor<'_>, context: &Context<'_>) -> Result<Vec<(String, String)>, Abort> {
    let labels = text_map(at)?;
    match labels.iter().find(|(name, _)| !context.mode.allows_name(name)) {
        Some((name, _)) => Err(at.fail(format!("invalid label name {name:?} in route labels"))),
        None => Ok(labels),
    }
}
