//! The notifications that a node still has to send, apart from repeats.

use alloc::vec::Vec;
use core::time::Duration;

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_model::{alert::Entry, group::Group};
use campana_snapshot::{Scratch, View};

/// Covers a retry behind a circuit breaker, the warm-up, and the peer waits of nine members.
const MARGIN: Duration = Duration::from_secs(180);

/// Returns the groups with a resolved alert, or with a firing one that is neither silenced nor
/// inhibited and that an integration has not received.
pub fn groups(view: &View) -> Vec<&Group> {
    let now = view.at.wall;
    let mut scratch = Scratch::default();
    let mut muting = view.mutings(now, &mut scratch);
    let is_pending = |group: &&Group| {
        let log = view.log_entries(group);
        let people =
            view.roster().selected_first(&view.config.tree.route(group.route).receiver, now);
        let pages: Vec<_> = people.flat_map(|it| view.receiver_log(&group.key, it)).collect();
        let is_unsent = |alert: &Entry| {
            let hash = alert.nflog_hash;
            let lacks = |firing: &[u64]| firing.binary_search(&hash).is_err();
            log.iter().any(|(_, it)| it.is_none_or(|it| lacks(&it.firing)))
                || pages.iter().any(|(_, it)| it.is_none_or(|it| lacks(&it.firing)))
                    && view.acknowledgement(alert, now).is_none()
        };
        let mut alerts = group.members.iter().filter_map(|id| view.alerts.get(id.0));
        group.flight.is_some()
            || alerts.any(|it| it.alert.is_resolved(now) || is_unsent(it) && !muting(it).is_muted())
    };
    view.groups.iter().map(|(_, group)| group).filter(is_pending).collect()
}

/// Returns the times of the escalation steps that are still ahead. Those of acknowledged alerts
/// follow the end of the acknowledgement, and count only `with_acknowledged`.
pub fn steps(view: &View, with_acknowledged: bool) -> Vec<Timestamp> {
    let now = view.at.wall;
    let alerts = view.alerts.iter();
    let alerts =
        alerts.filter(|(_, it)| with_acknowledged || view.acknowledgement(it, now).is_none());
    let steps = alerts.flat_map(|(id, entry)| view.all_steps(AlertId(id), entry, now));
    steps.filter(|it| !it.is_repeat).map(|it| it.due_at).filter(|at| *at > now).collect()
}

/// Returns how long after a flush its notifications may still leave, `on_failure` included. The
/// fallbacks of schedules count only if a receiver `may_fail`.
pub fn delivery_time(config: &Config, may_fail: bool) -> Duration {
    let all = config.receivers.iter().filter_map(|receiver| receiver.on_failure.as_ref());
    let (defaults, written): (Vec<_>, Vec<_>) = all.partition(|fallback| fallback.is_default);
    // A page passes through each fallback once, and goes on only from one that selects a person.
    let schedules = &config.extensions().schedules;
    let onward = schedules.iter().filter(|own| schedules.target(&own.fallback).is_some()).count();
    let defaults = defaults.iter().filter(|_| may_fail).take(onward + 1);
    let waits = defaults.map(|fallback| fallback.after + schedules.longest_list);
    waits
        .chain(written.iter().map(|fallback| fallback.after))
        .fold(MARGIN, Duration::saturating_add)
}
