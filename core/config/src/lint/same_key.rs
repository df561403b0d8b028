//! Finds routes whose groups share notification log entries, although their options differ.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};

use campana_base::id::RouteId;
use campana_model::route::{Route, Tree};

/// Returns the path and the text of a warning for each such set among `routes`, which come with
/// their paths.
pub(super) fn check(tree: &Tree, routes: &[(RouteId, String)]) -> Vec<(String, String)> {
    let mut routes = Vec::from_iter(routes.iter().map(|(id, path)| (tree.route(*id), &**path)));
    routes.sort_by_key(|&(route, _)| log_scope(route));
    let sets = routes.chunk_by(|(one, _), (other, _)| log_scope(one) == log_scope(other));
    sets.filter_map(warning).collect()
}

fn log_scope(route: &Route) -> (&str, &str) {
    (&route.key, &route.receiver)
}

fn warning(set: &[(&Route, &str)]) -> Option<(String, String)> {
    let ((last, path), others) = set.split_last()?;
    let options =
        BTreeSet::from_iter(others.iter().flat_map(|(other, _)| differences(last, other)));
    if options.is_empty() {
        return None;
    }
    let text = format!(
        "this route has the same matchers and receiver {:?} as {}, but differs in {}; their groups \
         can have the same key, and then suppress each other's notifications; merge the routes, or \
         give each its own receiver",
        last.receiver,
        Vec::from_iter(others.iter().map(|(_, path)| *path)).join(" and "),
        Vec::from_iter(options).join(", "),
    );
    Some(((*path).into(), text))
}

/// Returns the options in which two routes differ, after inheritance.
fn differences(one: &Route, other: &Route) -> impl Iterator<Item = &'static str> {
    let differ = |own: &[Arc<str>], others: &[Arc<str>]| {
        BTreeSet::from_iter(own) != BTreeSet::from_iter(others)
    };
    let options = [
        ("group_by", one.group_by != other.group_by),
        ("group_wait", one.group_wait != other.group_wait),
        ("group_interval", one.group_interval != other.group_interval),
        ("repeat_interval", one.repeat_interval != other.repeat_interval),
        ("mute_time_intervals", differ(&one.mute_time_intervals, &other.mute_time_intervals)),
        ("active_time_intervals", differ(&one.active_time_intervals, &other.active_time_intervals)),
        ("labels", one.labels != other.labels),
    ];
    options.into_iter().filter_map(|(name, differs)| differs.then_some(name))
}
