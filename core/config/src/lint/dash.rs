//! Finds a stray dash, which splits one element of a list into two valid ones.

use alloc::{format, vec::Vec};

use campana_yaml::{Node, Problem};

use super::{Finding, Severity};
use crate::{
    connection::Syntax,
    walk::{Place, Schema},
};

/// Checks the elements of a list.
pub(super) fn find(schema: &Schema, place: &Place<'_>, items: &[Node]) -> Vec<Finding> {
    let section = place.type_name.trim_start_matches("list of ");
    let check = |(i, item): (usize, &Node)| {
        // The halves of a split element have no key in common.
        let is_half = |other: &&Node| {
            keys(other).next().is_some()
                && keys(item).all(|it| it == "location" || keys(other).all(|key| key != it))
        };
        let (previous, next) =
            (items[..i].last().filter(is_half), items.get(i + 1).filter(is_half));
        let (severity, text) = match section {
            "inhibit_rule" => inhibit_rule(item, previous.or(next).is_some())?,
            "time_period" if item.is_null() || keys(item).eq(["location"]) => {
                (Severity::Strict, "this period has no times or days, so it is always active")
            }
            "time_period" if is_split_office_hours(previous?, item) => (
                Severity::Advice,
                "these are separate periods: all of those days, and those hours on every day",
            ),
            "route" if is_split_route(previous?, item) => (
                Severity::Advice,
                "this route matches every alert, and the one before it has only matchers",
            ),
            _ if section.ends_with("_config")
                && keys(item).next().is_some()
                && has_destination(schema, section, previous.or(next)?)
                && !has_destination(schema, section, item) =>
            {
                (Severity::Advice, "this is a separate integration without its own destination")
            }
            _ => return None,
        };
        let text = format!("{text}; remove the stray dash, or add the missing keys");
        let path = format!("{}[{i}]", place.path);
        Some((severity, Problem::new(item.line, item.column, path, text)))
    };
    items.iter().enumerate().filter_map(check).collect()
}

fn keys(node: &Node) -> impl Iterator<Item = &str> {
    node.entries().iter().filter(|(_, value)| !value.is_null()).filter_map(|(key, _)| key.text())
}

fn inhibit_rule(rule: &Node, has_other_half: bool) -> Option<(Severity, &'static str)> {
    let has = |prefix| keys(rule).any(|it| it.starts_with(prefix));
    let text = match (has("source_"), has("target_")) {
        (true, false) => "this rule has no target matchers, so it can mute every other alert",
        // By itself, such a rule hides a helper alert, as kube-prometheus-stack does on purpose.
        (false, true) if has_other_half => {
            "this rule has no source matchers, so any other alert can mute its targets"
        }
        (false, false) if has_other_half => "these keys do not apply to the rule next to them",
        _ => return None,
    };
    // One side and `equal` is the usual way to mute all alerts of a host that is down.
    let severity = if has_other_half { Severity::Strict } else { Severity::Advice };
    (has_other_half || !has("equal")).then_some((severity, text))
}

fn is_split_route(first: &Node, second: &Node) -> bool {
    let is_matcher = |key: &str| key.starts_with("match");
    keys(first).all(is_matcher)
        && !keys(second).any(is_matcher)
        && keys(second).any(|it| it == "receiver")
}

/// Returns whether one period has working days, and the other hours of the working day. With a
/// weekend or a night instead, separate periods are usual.
fn is_split_office_hours(first: &Node, second: &Node) -> bool {
    let has_working_days = |period: &Node| {
        let ranges = period.items_of("weekdays").iter().filter_map(Node::text);
        let names = ranges.flat_map(|it| it.split(':')).map(str::to_lowercase);
        names.filter(|it| !matches!(it.trim(), "saturday" | "sunday")).count() > 1
    };
    let has_working_hours = |period: &Node| {
        let is_by_day = |range: &Node| {
            let time = |key| range.get(key).and_then(Node::text).unwrap_or_default();
            time("start_time") > "00:00" && time("end_time") < "23:59"
        };
        let ranges = period.items_of("times");
        !ranges.is_empty() && ranges.iter().all(is_by_day)
    };
    has_working_days(first) && has_working_hours(second)
        || has_working_days(second) && has_working_hours(first)
}

fn has_destination(schema: &Schema, section: &str, integration: &Node) -> bool {
    let mut declared = keys(integration).filter_map(|name| schema.key(section, name));
    declared.any(|key| key.type_name == "path" || Syntax::of(section, key).is_some())
}
