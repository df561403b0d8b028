//! When an alert is muted at a member, or held by the warm-up.

use super::{Bounds, Cluster, Facts, Firing, INSTANT, NEVER, PROCESSING};
use crate::{
    rules,
    run::Receipt,
    schedule::{Alert, OutageKind, Span, Times},
};

/// Returns when each silence is active at each member.
pub(super) fn silences(facts: &Facts<'_>) -> Vec<Vec<Bounds>> {
    let all = facts.schedule.silences.iter().zip(&facts.run.silences);
    all.map(|(it, receipt)| active(&facts.cluster, it.member, it.span, receipt)).collect()
}

/// Returns when a silence or an acknowledgement that `author` created is active at each member.
pub(super) fn active(
    cluster: &Cluster<'_>,
    author: usize,
    span: Span,
    receipt: &Receipt,
) -> Vec<Bounds> {
    // Its times come from one clock and are compared with another.
    let skew = 2.0 * cluster.skew + 0.002;
    let expired_at = receipt.expired_at.unwrap_or(NEVER);
    let must = Span::new(span.from + skew, span.until.min(expired_at) - skew);
    let must = Times::from_iter(receipt.is_confirmed.then_some(must));
    let may = Times::from_iter(receipt.may_exist.then_some(span.widened(0.0, skew)));
    let expiry =
        cluster.spread(author, if receipt.is_expiry_confirmed { expired_at } else { NEVER });
    let known = cluster.spread(author, span.from).into_iter().zip(expiry);
    known
        .map(|(created, expired)| Bounds {
            must: must.and(&created),
            may: may.minus(&expired.widened(-skew, 0.0)),
        })
        .collect()
}

/// Returns when a silence, a maintenance window, a time interval or an inhibition mutes an alert.
pub(super) fn of(
    cluster: &Cluster<'_>,
    silences: &[Vec<Bounds>],
    inhibited: &Bounds,
    alert: usize,
    member: usize,
) -> Bounds {
    let (schedule, skew) = (cluster.schedule, cluster.skew);
    let labels = &schedule.alerts[alert];
    let own = schedule.silences.iter().zip(silences).filter(|(it, _)| it.selector.matches(labels));
    // After a planned mute, a heartbeat has the same grace as after a start.
    let timeout = schedule.settings.heartbeat_timeout.filter(|_| labels.group == Alert::HEARTBEAT);
    let grace = timeout.map_or(0.0, |it| it.min(rules::HEARTBEAT_GRACE_MAX));
    // After a silence or an interval, the grace holds only a firing alert, and so is not certain.
    let with_grace = |silence: Span, active: &Bounds| {
        let ends_on_schedule = active.may.contains(silence.until);
        let grace = Times::between(silence.until, silence.until + grace + 2.0 * skew);
        let may = if timeout.is_some() && ends_on_schedule {
            active.may.or(&grace)
        } else {
            active.may.clone()
        };
        Bounds { must: active.must.clone(), may }
    };
    let mut all: Vec<Bounds> =
        own.map(|(silence, active)| with_grace(silence.span, &active[member])).collect();
    let mut add = |loaded: Bounds, must: &Times, may: &Times| {
        all.push(Bounds { must: loaded.must.and(must), may: loaded.may.and(may) });
    };
    for config in schedule.reloads.iter().map(|it| &it.1).chain([&schedule.config]) {
        let window =
            config.window.filter(|it| it.0.matches(labels)).map(|it| it.1.widened(0.0, grace));
        let times = Times::from_iter(window.into_iter().chain(config.quiet));
        let loaded = cluster
            .with_config(member, |it| (it.window, it.quiet) == (config.window, config.quiet));
        let after_quiet = Times::from_iter(config.quiet.map(|quiet| quiet.widened(0.0, grace)));
        add(loaded, &times.widened(-skew, -skew), &times.or(&after_quiet).widened(skew, skew));
    }
    all.push(inhibited.clone());
    Bounds {
        must: all.iter().flat_map(|it| it.must.iter()).collect(),
        may: all.into_iter().map(|it| it.may).collect(),
    }
}

/// Returns when another alert inhibits an alert.
pub(super) fn inhibited(
    cluster: &Cluster<'_>,
    firing: &[Vec<Firing>],
    alert: usize,
    member: usize,
) -> Bounds {
    let (schedule, skew) = (cluster.schedule, cluster.skew);
    let Some(source) = schedule.source(alert).map(|it| &firing[it][member]) else {
        return Bounds::default();
    };
    // An extended alert inhibits only during the warm-up.
    let steps = schedule.clock_steps.iter().map(|it| it.0);
    let starts = schedule.outages_of(member).map(|it| it.span.until).chain(steps);
    let warm_ups: Times =
        starts.map(|at| Span::new(at, at + schedule.settings.warm_up + 2.0 * skew)).collect();
    let may = source.valid.may.or(&source.kept.may.and(&warm_ups));
    let rule = cluster.with_config(member, |it| it.inhibits);
    Bounds { must: rule.must.and(&source.valid.must), may: rule.may.and(&may) }
}

/// Returns when the warm-up holds an alert that began before the start and could be inhibited.
pub(super) fn warming(
    cluster: &Cluster<'_>,
    firing: &Firing,
    alert: usize,
    member: usize,
) -> Bounds {
    let (schedule, warm_up) = (cluster.schedule, cluster.schedule.settings.warm_up);
    let (mut must, mut may) = (Vec::new(), Vec::new());
    let starts =
        schedule.outages_of(member).map(|it| (it.span.until, it.kind != OutageKind::Pause));
    for (at, is_start) in starts.chain([(0.0, true)]) {
        let is_old =
            |skew: f64| move |it: &super::firing::Update| it.times.from.min(it.at) < at + skew;
        let old = firing.posts.iter().filter(|it| is_old(cluster.skew)(it));
        let starts = old.map(|it| it.times.from.min(it.at));
        let began = starts.fold(Span::new(NEVER, -NEVER), |all, it| {
            Span::new(all.from.min(it), all.until.max(it))
        });
        let left = cluster.left_of(member, at, warm_up, began);
        if began.from < NEVER {
            let left = if is_start { left.until } else { warm_up };
            may.push(Span::new(at, at + left * 1.002 + PROCESSING));
        }
        let newer = firing.posts.iter().find(|it| !it.has_start || !is_old(-cluster.skew)(it));
        let until = newer.map_or(NEVER, |it| it.at).min(at + left.from * 0.998);
        // The next process has its own rest of the warm-up.
        let stop = schedule
            .outages_of(member)
            .find(|it| it.span.from >= at && it.kind != OutageKind::Pause);
        must.extend(
            is_start.then_some(Span::new(at, stop.map_or(until, |it| it.span.until.min(until)))),
        );
    }
    let rule = cluster.with_config(member, |it| it.inhibits && schedule.alerts[alert].is_target());
    Bounds {
        must: rule.must.and(&Times::from_iter(must)),
        may: rule.may.and(&Times::from_iter(may)),
    }
}

/// Returns when an alert is valid and not muted at a member that flushes. One that was inhibited
/// at a stop counts as muted during the warm-up, until it is posted again.
pub(super) fn notifiable(
    cluster: &Cluster<'_>,
    firing: &Firing,
    (muted, inhibited): (&Bounds, &Bounds),
    member: usize,
) -> Bounds {
    let settings = cluster.schedule.settings;
    let (mut must_hold, mut may_hold) = (
        muted.must.widened(-INSTANT, -INSTANT),
        muted.may.or(&Times::between(0.0, settings.start_delay)),
    );
    let mut may_inhibit = inhibited.may.clone();
    for it in cluster.schedule.outages_of(member) {
        let Span { from, until } = it.span;
        let stop = Span::new(
            cluster.durable_until(it).min(from) - rules::RUNNING_PRECISION,
            until.min(from + rules::SHUTDOWN_WAIT),
        );
        let held = |margin: f64| {
            Times::between(until, firing.next_post(until).min(until + settings.warm_up + margin))
        };
        let margin = 1.0 + 2.0 * cluster.skew;
        // A new configuration can unmute it.
        if inhibited.must.covers(stop)
            && !cluster.reloading[member].overlaps(it.span)
            && it.kind != OutageKind::Pause
            && !firing.posts.is_empty()
        {
            // The next start checks again whether the alert was muted.
            let later = cluster.schedule.outages_of(member).find(|it| it.span.from >= until);
            let process = Times::between(until, later.map_or(f64::INFINITY, |it| it.span.until));
            must_hold = must_hold.or(&held(-margin).and(&process));
        }
        if cluster.reloading[member].overlaps(it.span) {
            must_hold = must_hold.minus(&Times::between(from - PROCESSING, from));
        }
        if may_inhibit.overlaps(stop) {
            may_inhibit = may_inhibit.or(&held(margin));
            may_hold = may_hold.or(&held(margin));
        }
        may_hold = may_hold.or(&Times::between(from, until + settings.start_delay));
    }
    Bounds {
        must: firing.valid.must.minus(&may_hold),
        may: firing.valid.may.and(&cluster.alive[member]).minus(&must_hold),
    }
}
