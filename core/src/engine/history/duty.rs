//! The duty behind a notification. A reader of history could not derive it after a reload.

use crate::{engine::observation::ObserverContext, nflog::Key, on_call::Duty, time::Timestamp};

/// Returns the duty behind a notification of alerts, the first of which started at a time.
pub(super) fn duty(
    cx: &ObserverContext<'_>,
    key: &Key,
    first_start: impl FnOnce() -> Option<Timestamp>,
    is_step: bool,
) -> Option<Duty> {
    let (now, schedule) = (cx.now.wall, cx.config.step_schedule(cx.records, cx.now.wall));
    if schedule.schedules.is_empty() {
        return None;
    }
    let since = first_start().map_or(now, |at| at.min(now));
    // Twin routes share a key, and a fallback digest has no route.
    let sources = cx.config.tree.routes_of(&key.group_key).map(|it| &*it.receiver).chain([""]);
    let all = sources.filter_map(|it| schedule.duty((it, &key.receiver), since, is_step));
    all.min_by_key(|it| it.selected_by.is_none())
}
