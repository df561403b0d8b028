//! Escalation: a step is sent once an alert has been unattended for its `after`, and only then.

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    delivery::unknown_resolution,
    findings::first,
    memory,
};
use crate::{
    facts::{Facts, NEVER, PROCESSING},
    rules,
    schedule::{Attempt, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in memory::first_notifications(facts, |role| step(role).is_some()) {
        let decided = facts.decided(it);
        let (name, holds) = if path.state.acknowledged.must.covers(decided) {
            ("escalation: an acknowledged alert has no step", false)
        } else {
            (
                "escalation: only a due step is sent",
                memory::has_cause(&path, it, &due(&path), found),
            )
        };
        // A member that takes the alert for delivered lists it with the others.
        let holds = holds || found.excuses(unknown_resolution(&path, decided));
        found.require(facts, name, (it, path.alert), holds);
    }
    paths(facts, |role| matches!(role, Role::Step(_))).iter().for_each(|path| steps(path, found));
}

const fn step(role: Role) -> Option<usize> {
    match role {
        Role::Step(step) => Some(step),
        Role::StepFallback => Some(0),
        _ => None,
    }
}

/// Returns the periods in which a count has certainly stopped. A flush must find a mute or an end.
fn stops(path: &Path<'_>) -> Times {
    let Path { facts, alert, member, state, .. } = *path;
    let flushing = facts.cluster.ready[member].minus(&facts.cluster.reloading[member]);
    let muted = state.muted.must.and(&state.firing.valid.must);
    // A post with an earlier start revokes an end.
    let is_final = |gap: &Span| {
        let mut posts = facts.states[alert].iter().flat_map(|it| &it.firing.posts);
        state.firing.kept.must.contains(gap.from - 2.0 * facts.cluster.skew - 0.5)
            && !posts.any(|it| {
                it.at > gap.from && it.fires() && it.times.from < gap.from + facts.cluster.skew
            })
    };
    let ended: Times = state.firing.kept.may.complement().iter().filter(is_final).collect();
    let found =
        [&muted, &ended].map(|it| it.and(&flushing).lasting(facts.tick() + facts.lateness()));
    // The member's own flush need not find an end that a peer has delivered.
    let delivered = ended.iter().filter_map(|gap| {
        let counted =
            state.notifiable.may.last(gap.from)?.from + facts.tick() + 2.0 * facts.cluster.skew;
        let resolves = |it: &&Attempt| {
            gap.contains(facts.decided(it).from)
                && !it.fires(alert)
                && facts.states[alert][it.member]
                    .firing
                    .valid
                    .must
                    .overlaps(Span::new(counted, it.at))
        };
        let known = facts.known(facts.deliveries(0, alert).find(resolves)?, member);
        Some(known.and(&flushing).and(&Times::from_iter([gap])))
    });
    found.into_iter().map(|it| it.widened(-facts.tick(), 0.0)).chain(delivered).collect()
}

/// Returns when the step of a webhook may be due at a member.
pub(super) fn due(path: &Path<'_>) -> Times {
    let Path { facts, webhook, alert, member, state } = *path;
    let Some(step) = step(facts.role(webhook)) else { return Times::default() };
    let after = facts.settings.steps[step] - 2.0 * facts.cluster.skew - PROCESSING;
    // Members agree on the earliest start of a count.
    let counting = facts.anywhere(alert, |it| &it.notifiable.may);
    let early = |stop: Span| {
        let since = state.notifiable.may.last(stop.from).map_or(0.0, |it| it.until);
        let until = counting.next(since) + after;
        Span::new(stop.from, until.min(facts.cluster.lost_at(member, stop.from)))
    };
    let acknowledged = state.acknowledged.must.iter().map(|it| {
        let is_interrupted =
            facts.states[alert].iter().any(|of| of.firing.ends().overlaps(it.widened(0.0, after)));
        Span::new(
            it.from,
            if is_interrupted {
                it.until
            } else {
                (it.until + after).min(facts.cluster.lost_at(member, it.from))
            },
        )
    });
    let firsts = facts.certain_new_starts(alert).map(|it| Span::new(it.until, it.from + after));
    let firsts = firsts.chain([Span::new(0.0, counting.next(0.0) + after)]);
    memory::current(path)
        .minus(&stops(path).iter().map(early).chain(acknowledged).chain(firsts).collect())
}

/// Returns whether a step may fall due within a period by a count that has started again, although
/// the webhook got the alert by an older one.
pub(super) fn may_have_restarted(path: &Path<'_>, period: Span) -> bool {
    let Path { facts, webhook, alert, member, state } = *path;
    let Some(after) = step(facts.role(webhook)).map(|it| facts.settings.steps[it]) else {
        return false;
    };
    let counting =
        state.notifiable.must.and(&facts.cluster.ready[member]).minus(&state.warming.may);
    counting.minus(&resets(path)).complement().iter().any(|it| {
        let due = it.widened(
            2.0 * facts.cluster.skew - after,
            after + facts.tick() + 2.0 * facts.cluster.skew,
        );
        let has_earlier = facts.anywhere(alert, |it| &it.notifiable.must).contains(it.until - 1.0)
            && state.muted.may.overlaps(it);
        let own = if has_earlier { due.until } else { it.until + after };
        due.overlaps(period) && facts.shown(webhook, alert, period.until.min(own)).is_some()
    })
}

/// Returns the periods after which a member's count may start again.
fn resets(path: &Path<'_>) -> Times {
    let Path { facts, alert, state, .. } = *path;
    let reposted =
        |at| state.firing.next_post(at).min(state.firing.valid.must.complement().next(at));
    let ends = facts.states[alert].iter().enumerate().map(|(peer, it)| {
        let new_starts = facts.cluster.new_starts(peer, &it.firing);
        // A peer's end holds until the member is posted the alert again.
        let held = |end: Span| Span { until: end.until.max(reposted(end.from)), ..end };
        Times::from_iter(it.firing.ends().iter().map(held))
            .or(&new_starts.map(|it| Span::new(it.at, it.at + 0.001)).collect())
    });
    let resolutions = facts.run.attempts.iter().filter(|it| it.resolved.contains(&alert));
    Times::from_iter(ends)
        .or(&resolutions
            .map(|it| Span::new(it.at, facts.finished(it).max(reposted(it.at))))
            .collect())
        .or(&state.muted.may)
        .or(&state.acknowledged.may)
        .or(&facts.cluster.regrouping)
}

/// Checks each period in which a member's count must run.
fn steps(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let (cluster, Some(step)) = (&facts.cluster, step(facts.role(webhook))) else { return };
    // A step is sent again if the count has stopped at every member since the last one.
    let mut stopped = Times::between(0.0, NEVER);
    for (peer, it) in facts.states[alert].iter().enumerate() {
        stopped =
            stopped.and(&stops(&Path::new(facts, webhook, alert, peer)).or(&it.acknowledged.must));
    }
    let flushing = state
        .notifiable
        .must
        .and(&cluster.ready[member])
        .minus(&cluster.reloading[member])
        .minus(&state.warming.may);
    let unattended = state.firing.valid.must.and(&facts.configured(webhook, member).must);
    for span in unattended.minus(&resets(path)).iter() {
        let flushing = flushing.and(&Times::from_iter([span]));
        let started = flushing.lasting(facts.tick()).next(0.0) + facts.tick();
        let due = started + facts.settings.steps[step] * 1.002 + 2.0 * cluster.skew;
        let due = flushing.widened(0.0, -rules::RUNNING_PRECISION).next(due);
        if due > facts.schedule.end {
            continue;
        }
        let restarted = stopped.last(span.from).map_or(0.0, |it| it.from);
        let shown =
            facts.shown(webhook, alert, span.from).filter(|it| facts.finished(it) > restarted);
        let met_at = shown.map_or_else(|| facts.next_firing(webhook, alert, span.from), |it| it.at);
        path.expect(found, "escalation: a due step is sent", Span::new(due, due), met_at, |it| {
            first([
                // A receiver that already has the alert gets only its resolution.
                (
                    Allowance::Superseded,
                    facts.shown(webhook, alert, due).is_some()
                        && !state.firing.valid.must.covers(it),
                ),
                (Allowance::StateLost, cluster.lost_at(member, started) < it.until),
            ])
            .or_else(|| path.withdrawal(it))
            .or_else(|| unknown_resolution(path, it))
        });
    }
}
