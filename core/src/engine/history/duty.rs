//! The duty behind a notification. A reader of history could not derive it after a reload.

use campana_base::time::Timestamp;
use campana_model::{nflog::Key, on_call::Duty};

use crate::engine::observation::ObserverContext;

/// Returns the duty behind a notification. `first_start` gives the earliest start of its alerts.
pub(super) fn duty(
    cx: &ObserverContext<'_>,
    key: &Key,
    first_start: impl FnOnce() -> Option<Timestamp>,
    is_step: bool,
) -> Option<Duty> {
    let now = cx.now.wall;
    let schedule = cx.config.step_schedule(cx.records, cx.now.wall);
    if schedule.schedules.is_empty() {
        return None;
    }
    let since = first_start().map_or(now, |at| at.min(now));
    // Twin routes share a key, and a fallback digest has no route.
    let sources =
        cx.config.tree.routes_of(&key.group_key).map(|route| &*route.receiver).chain([""]);
    let all = sources.filter_map(|source| schedule.duty((source, &key.receiver), since, is_step));
    all.min_by_key(|duty| duty.selected_by.is_none())
}
