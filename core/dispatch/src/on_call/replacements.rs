//! Passes the timer of an unattended alert on to the alert that replaces it, as when a pod restarts
//! under another name. Otherwise a rule that fires for hours would never reach a step.
//!
//! A *replacement* is a new alert of the same group, with the same `alertname` and other labels,
//! that starts within a `group_interval` before or after the old one's end, and before a flush or a
//! receiver has seen that end. So the incident has never looked over.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{
    alert::Entry,
    on_call::{OnCallStore, Per, record::Id},
    route::Route,
};

use super::unattended::{Timer, Unattended};
use crate::{pipeline::Flush, state::StateRef};

/// What an alert and its replacement have in common besides their group. A warning that becomes
/// critical must not take its age into other steps.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Kind<'a> {
    name: Option<&'a str>,
    /// The indexes of its escalations among those of the route's receiver.
    escalations: Vec<usize>,
}

/// The alerts of one kind that have ended in the same second.
#[derive(Clone, Copy)]
struct Ended {
    /// The furthest of their timers.
    timer: Timer,
    /// When a flush or a delivery has recorded their ends.
    seen_at: Timestamp,
}

/// Gives the new alerts of a flush the timers of the resolved ones that they replace.
pub(super) fn pass_on(state: &StateRef<'_>, records: &mut OnCallStore, flush: &Flush<'_>) {
    let (now, route) = (state.now.wall, flush.route);
    let entries = || flush.alerts.iter().map(|id| state.alert(*id));
    let mut by_kind = BTreeMap::<Kind<'_>, BTreeMap<i64, Ended>>::new();
    for entry in entries().filter(|entry| entry.alert.is_resolved(now)) {
        if let Some(old) = Unattended::of(state, records, flush, entry)
            && let Some(at) = old.ended_at.filter(|_| old.count.since.is_none())
        {
            let record = records.get(&Id::Count(old.hash, route.receiver.clone()));
            let seen_at = record.expect("the alert has a count").timestamp;
            let timer = old.timer(Per::Replacement);
            let all = by_kind.entry(kind(state, route, entry)).or_default();
            let ended = all.entry(second(at)).or_insert(Ended { timer, seen_at });
            *ended =
                Ended { timer: ended.timer.furthest(timer), seen_at: ended.seen_at.max(seen_at) };
        }
    }
    if by_kind.is_empty() {
        return;
    }
    for entry in entries().filter(|entry| !entry.alert.is_resolved(now)) {
        let Some(all) = by_kind.get(&kind(state, route, entry)) else { continue };
        let Some(new) = Unattended::of(state, records, flush, entry) else { continue };
        let start = entry.start().min(new.own);
        let window = second(start - route.group_interval)..=second(start + route.group_interval);
        let has_just_ended = new.count.end.is_some_and(|end| window.contains(&second(end.at)));
        let replaced = all.range(window).filter(|(_, old)| start <= old.seen_at);
        // An alert that has itself just ended, or was muted or acknowledged, starts again.
        if new.count.since == Some(new.own)
            && new.count.not_before <= start
            && !has_just_ended
            && let Some(timer) = replaced.map(|(_, old)| old.timer).reduce(Timer::furthest)
            && let Some(count) = new.take_over(Per::Replacement, timer)
        {
            records.write_count(now, &route.receiver, new.hash, count);
        }
    }
}

fn kind<'a>(state: &StateRef<'_>, route: &Route, entry: &'a Entry) -> Kind<'a> {
    let (steps, labels) = (&state.config.extensions().steps, &entry.alert.labels);
    let all = steps.escalations(&route.receiver);
    let indexes = steps.matching(&route.receiver, labels).filter_map(|own| all.element_offset(own));
    Kind { name: labels.get("alertname"), escalations: indexes.collect() }
}

const fn second(at: Timestamp) -> i64 {
    let (seconds, _) = at.parts();
    seconds
}
