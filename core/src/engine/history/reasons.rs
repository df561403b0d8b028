//! The reasons that history records beside its events: the duty behind a notification, and the
//! mutes that no silence explains. A reader could not derive them after a reload.

use alloc::{collections::BTreeMap, vec::Vec};

use crate::{
    engine::{observation::ObserverContext, pipeline::Flush},
    hash::xxh64_seeded,
    history::detail::MuteCause,
    inhibit,
    metrics::Suppressed,
    nflog::Key,
    on_call::Duty,
    template::subject_of,
    time::Timestamp,
};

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

/// Returns the alerts that an inhibition or a maintenance window has begun to mute at a flush.
pub(super) fn new_mutes(
    cx: &ObserverContext<'_>,
    flush: &Flush<'_>,
) -> BTreeMap<MuteCause, Vec<u64>> {
    let (now, index, mut scratch) =
        (cx.now.wall, cx.inhibitor.index(), inhibit::Scratch::default());
    let is_live = |id| cx.alerts.get(id).is_some_and(|it| !it.alert.is_resolved(now));
    let (mut query, mut all) = (index.query(is_live, &mut scratch), BTreeMap::<_, Vec<_>>::new());
    let mut by_source = BTreeMap::<_, Vec<_>>::new();
    for entry in flush.newly_muted.iter().filter_map(|id| cx.alerts.get(*id)) {
        let labels = &entry.alert.labels;
        if let Some(by) = query.inhibited_by(labels) {
            by_source.entry(by.source).or_default().push(entry.nflog_hash);
        }
        if let Some(window) = cx.config.muting_windows(labels, now).next() {
            all.entry(MuteCause::Window(window.name.clone())).or_default().push(entry.nflog_hash);
        }
    }
    for (id, hashes) in by_source {
        let Some(source) = cx.alerts.get(id) else { continue };
        let subject = subject_of(&source.alert.labels);
        all.insert(MuteCause::Inhibition(source.fingerprint.0, subject), hashes);
    }
    all
}

/// Returns the time intervals that mute the group of a flush, and its alerts. Each alert comes with
/// a hash of its firing and the receiver, so that later flushes do not record it again.
pub(super) fn muting_intervals(
    cx: &ObserverContext<'_>,
    flush: &Flush<'_>,
) -> (MuteCause, Vec<(u64, u64)>) {
    let receiver = flush.route.receiver.clone();
    let entries = flush.outside_hours.iter().filter_map(|id| cx.alerts.get(*id));
    let alerts = entries.map(|it| {
        let firing = it.nflog_hash ^ it.alert.starts_at.at.as_nanos().cast_unsigned();
        (it.nflog_hash, xxh64_seeded(receiver.as_bytes(), firing))
    });
    let (alerts, names) = (alerts.collect(), flush.muted_by.clone().unwrap_or_default());
    let is_outside = flush.muted.iter().any(|it| it.0 == Suppressed::ActiveTimeInterval);
    (MuteCause::Intervals { receiver, names, is_outside }, alerts)
}
