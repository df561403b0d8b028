//! When a member raises `HeartbeatMissing`, according to the beats that it can know.

use super::{Bounds, Cluster, Firing, INSTANT, NEVER, PROCESSING};
use crate::{
    rules,
    schedule::{OutageKind, Span, Times},
};

/// Returns the facts of the alert by member.
pub(super) fn missing(cluster: &Cluster<'_>) -> Vec<Firing> {
    let (schedule, margin) = (cluster.schedule, 2.0 * cluster.skew + PROCESSING);
    if schedule.settings.is_switch {
        return failed(cluster, margin);
    }
    let timeout = schedule.settings.heartbeat_timeout.unwrap_or(NEVER);
    let grace = timeout.min(rules::HEARTBEAT_GRACE_MAX);
    let mut must_live = vec![Times::between(0.0, timeout - margin); schedule.members];
    let mut may_live = Times::between(0.0, timeout + margin);
    for beat in schedule.beats.iter().filter(|it| schedule.is_running(it.member, it.at)) {
        may_live = may_live.or(&Times::between(beat.at, beat.at + timeout + margin));
        let fresh = Times::between(beat.at, beat.at + timeout - margin);
        let process = Times::from_iter(cluster.running[beat.member].around(beat.at));
        must_live[beat.member] = must_live[beat.member].or(&fresh.and(&process));
        // The beats of an alert are written four times per timeout.
        let written = beat.at + if beat.is_alert { timeout / 4.0 } else { 0.0 };
        if process.contains(written) {
            for (live, known) in must_live.iter_mut().zip(cluster.spread(beat.member, written)) {
                *live = live.or(&fresh.and(&known));
            }
        }
    }
    let of_member = |(member, mut must_live): (usize, Times)| {
        let mut may_wait = Vec::new();
        for it in schedule.outages_of(member) {
            let beats = schedule.beats.iter().filter(|beat| beat.at < it.span.until + grace);
            let last_beat = Span::new(-NEVER, beats.map(|it| it.at).fold(0.0, f64::max));
            let left = match it.kind {
                OutageKind::Pause => Span::new(grace, grace),
                _ => cluster.left_of(member, it.span.until, grace, last_beat),
            };
            // On an empty disk, the timeout counts from the start.
            let durable = cluster.durable_until(it).min(it.span.from);
            may_wait.push(
                it.span.widened(
                    0.0,
                    margin
                        + if cluster.running[member]
                            .last(it.span.from)
                            .is_none_or(|run| durable < run.from)
                        {
                            timeout
                        } else {
                            left.until
                        },
                ),
            );
            let was_live = must_live.covers(Span::new(durable - margin, it.span.from - 0.001));
            if it.kind != OutageKind::Pause && (was_live || durable == -NEVER) {
                must_live = must_live
                    .or(&Times::between(it.span.until, it.span.until + left.from - margin));
            }
        }
        let steps = schedule.clock_steps.iter().filter(|it| it.1 == member);
        may_wait.extend(steps.map(|it| Span::new(it.0, it.0 + grace + margin)));
        let must = cluster.ready[member].minus(&may_live).minus(&Times::from_iter(may_wait));
        let valid = Bounds { must, may: Times::between(0.0, NEVER).minus(&must_live) };
        Firing { kept: valid.clone(), valid, ..Firing::default() }
    };
    must_live.into_iter().enumerate().map(of_member).collect()
}

/// As [`missing`], for a switch: the last report that a member knows decides.
fn failed(cluster: &Cluster<'_>, margin: f64) -> Vec<Firing> {
    let schedule = cluster.schedule;
    let reports = schedule.beats.iter().filter(|it| schedule.is_running(it.member, it.at));
    let reports = reports.map(|it| (it, cluster.spread(it.member, it.at + INSTANT)));
    let (failures, beats): (Vec<_>, Vec<_>) = reports.partition(|it| it.0.fails);
    let of_member = |member: usize| {
        let mut valid = Bounds::default();
        for (failure, known) in &failures {
            let after = |at: f64| beats.iter().filter(move |it| it.0.at > at);
            let next = after(failure.at - margin).next().map_or(NEVER, |it| it.0.at);
            let ended = after(failure.at + margin).map(|it| it.1[member].widened(-PROCESSING, 0.0));
            let raised = known[member].and(&cluster.ready[member]).widened(-margin - 1.0, 0.0);
            valid.must = valid.must.or(&raised.and(&Times::between(0.0, next)));
            valid.may = valid.may.or(&Times::between(failure.at, NEVER).minus(&ended.collect()));
        }
        Firing { kept: valid.clone(), valid, ..Firing::default() }
    };
    (0..schedule.members).map(of_member).collect()
}
