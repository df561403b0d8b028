//! Passes the timer of an unattended alert on to the alert that replaces it, as when a pod restarts
//! under another name. Otherwise a rule that fires for hours would never reach a step.
//!
//! A *replacement* is a new alert of the same group, with the same `alertname` and other labels,
//! that starts within a `group_interval` before or after the old one's end.

use alloc::collections::BTreeMap;
use core::ops::RangeInclusive;

use campana_base::{
    hash::{xxh64, xxh64_seeded},
    time::Timestamp,
};
use campana_model::{
    alert::{Entry, firing::POST_SPREAD},
    on_call::{OnCallStore, Per},
    route::Route,
};

use super::unattended::{Timer, Unattended};
use crate::{pipeline::Flush, state::StateRef};

/// The timers of the alerts that have just ended. Their group may be gone before the replacement
/// comes. A restart forgets them, and the replacement then counts from its own start.
#[derive(Debug, Default)]
pub(super) struct Replacements {
    /// By the [`kind`] of the alerts and the Unix second of their end, with the time to forget it.
    ended: BTreeMap<(u64, i64), (Timer, Timestamp)>,
}

/// Returns the times within which one alert ends if another one, which starts `at` a time, replaces
/// it. The same holds with start and end swapped.
pub(super) fn window(route: &Route, at: Timestamp) -> RangeInclusive<Timestamp> {
    at - route.group_interval..=at + route.group_interval
}

impl Replacements {
    /// Notes the timers of the alerts that a flush has found resolved, and gives the new alerts of
    /// that flush those of the alerts that they replace.
    pub(super) fn pass_on(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        flush: &Flush<'_>,
        group_key: &str,
    ) {
        let (now, route) = (state.now.wall, flush.route);
        // By then a flush has seen both the end and the start, whichever came first.
        let memory = route.group_interval * 2 + route.group_wait + POST_SPREAD;
        let entries = || flush.alerts.iter().map(|id| state.alert(*id));
        for entry in entries().filter(|entry| entry.alert.is_resolved(now)) {
            if let Some(old) = Unattended::of(state, records, flush, entry)
                && let Some(at) = old.ended_at.filter(|_| old.count.since.is_none())
            {
                let timer = old.timer(Per::Replacement);
                let key = (kind(state, route, group_key, entry), second(at));
                let (furthest, _) = self.ended.entry(key).or_insert((timer, at + memory));
                *furthest = furthest.furthest(timer);
            }
        }
        if self.ended.is_empty() {
            return;
        }
        let is_recent =
            |entry: &&Entry| !entry.alert.is_resolved(now) && now <= entry.start() + memory;
        for entry in entries().filter(is_recent) {
            let Some(new) = Unattended::of(state, records, flush, entry) else { continue };
            let start = entry.start().min(new.own);
            let window = window(route, start);
            // In whole seconds, as its own timer is found.
            let seconds = second(*window.start())..=second(*window.end());
            let has_just_ended = new.count.end.is_some_and(|end| seconds.contains(&second(end.at)));
            // An alert that has itself just ended, or was muted or acknowledged, starts again.
            if new.count.since == Some(new.own)
                && new.count.not_before <= start
                && !has_just_ended
                && let Some(timer) = self.furthest(kind(state, route, group_key, entry), &window)
                && let Some(count) = new.take_over(Per::Replacement, timer)
            {
                records.write_count(now, &route.receiver, new.hash, count);
            }
        }
    }

    fn furthest(&self, kind: u64, ends: &RangeInclusive<Timestamp>) -> Option<Timer> {
        let found = self.ended.range((kind, second(*ends.start()))..=(kind, second(*ends.end())));
        found.map(|(_, (timer, _))| *timer).reduce(Timer::furthest)
    }

    pub(super) fn sweep(&mut self, now: Timestamp) {
        self.ended.retain(|_, (_, forget_at)| now <= *forget_at);
    }
}

/// Returns a hash of what an alert and its replacement have in common: the group, the name and the
/// escalations. A warning that becomes critical must not take its age into other steps.
fn kind(state: &StateRef<'_>, route: &Route, group_key: &str, entry: &Entry) -> u64 {
    let (steps, labels) = (&state.config.extensions().steps, &entry.alert.labels);
    let all = steps.escalations(&route.receiver);
    let name = labels.get("alertname").unwrap_or_default();
    let of_group = xxh64_seeded(route.receiver.as_bytes(), xxh64(group_key.as_bytes()));
    let indexes = steps.matching(&route.receiver, labels).filter_map(|own| all.element_offset(own));
    indexes.fold(xxh64_seeded(name.as_bytes(), of_group), |hash, index| {
        xxh64_seeded(&index.to_le_bytes(), hash)
    })
}

const fn second(at: Timestamp) -> i64 {
    let (seconds, _) = at.parts();
    seconds
}
