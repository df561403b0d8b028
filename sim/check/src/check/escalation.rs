//! Escalation: a step is sent once an alert has been unattended for its `after`, and only then. The
//! person on call gets a step without a delay, and again in each shift and each round.

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    delivery::unknown_resolution,
    findings::first,
    flush, manual, memory,
};
use crate::{
    facts::{Duty, Facts, NEVER, PROCESSING, State},
    rules,
    schedule::{Attempt, Role, Rota, Span, Times},
};

/// A page that a member must send.
#[derive(Clone, Copy)]
pub(super) struct Required {
    pub(super) name: &'static str,
    /// When it is due at the latest.
    pub(super) due: f64,
    /// When its count has started at the latest.
    started: f64,
    /// The start of the unattended period, shift or round.
    pub(super) from: f64,
    /// A notification that the receiver still shows at `from` counts if it is from after this time.
    pub(super) renewed: f64,
    /// Whether a manual escalation may have ended the acknowledgement before this page.
    follows_call_for_help: bool,
}

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in memory::first_notifications(facts, Role::has_duties) {
        let decided = facts.decided(it);
        // Good news lists the alerts that the receiver may have got from a request that failed.
        let mut earlier = facts.attempts(it.webhook, path.alert).filter(|other| other.at < it.at);
        // So does a follow-up to one number, with those that the other numbers have.
        let is_shared = |other| facts.shown(other, path.alert, it.at).is_some();
        let is_listed = (it.only_resolves() || facts.other_numbers(it.webhook).any(is_shared))
            && earlier.any(|it| it.fires(path.alert));
        let (name, holds) = if path.state.acknowledged.must.covers(decided) {
            ("escalation: an acknowledged alert has no step", false)
        } else {
            (
                "escalation: only a due step is sent",
                memory::has_cause(&path, it, &due(&path), found),
            )
        };
        // A member that takes the alert for delivered lists it with the others.
        let holds = holds
            || found.excuses(first([
                (Allowance::Unconfirmed, is_listed),
                (
                    Allowance::Pending,
                    is_inherited(&path, decided)
                        || is_left_by_peer(&path, it)
                        || lost_by_peers(&path, it).next().is_some(),
                ),
            ]))
            || found.excuses(unknown_resolution(&path, decided));
        found.require(facts, name, (it, path.alert), holds);
    }
    for path in paths(facts, Role::is_step) {
        for duty in duties(&path) {
            for page in required(&path, &duty) {
                let due = Span::new(page.due, page.due);
                // A second page ends with its shift, even if the person has another duty.
                let has_it = facts.shown(path.webhook, path.alert, page.due).is_some();
                path.expect(found, page.name, due, page.met_at(&path), |it| {
                    page.waiver(&path, it)
                        .or(first([(Allowance::OffDuty, has_it && !duty.shifts.must.covers(it))]))
                });
            }
        }
    }
}

/// Returns whether a peer's page is still pending for one of several numbers. Members share that.
fn is_left_by_peer(path: &Path<'_>, attempt: &Attempt) -> bool {
    let Path { facts, webhook, alert, member, state } = *path;
    let is_pending = |it: &Attempt| {
        it.member != member
            && it.at < attempt.at
            && it.fires(alert)
            && facts.next_firing(webhook, alert, it.at) >= attempt.at
            && !facts.states[alert][it.member].muted.must.overlaps(Span::new(it.at, attempt.at))
    };
    facts.other_numbers(webhook).next().is_some()
        && !state.acknowledged.must.covers(facts.decided(attempt))
        && facts.attempts(webhook, alert).any(is_pending)
}

/// Returns the peers whose last message before an attempt was lost, at a receiver that its fallback
/// replaces. The receipt makes the page pending on every member.
pub(super) fn lost_by_peers(path: &Path<'_>, attempt: &Attempt) -> impl Iterator<Item = usize> {
    let Path { facts, webhook, alert, member, state } = *path;
    let replaced = facts.replaced(facts.role(webhook), member).into_iter();
    let all = replaced.flat_map(move |it| facts.schedule.webhooks_of(it.0));
    let last = all.filter_map(move |it| facts.shown(it, alert, attempt.at));
    last.filter(move |it| {
        it.is_lost
            && it.member != member
            && !state.acknowledged.must.overlaps(Span::new(it.at, attempt.at))
    })
    .map(|it| it.member)
}

/// Returns whether a person takes over a page that a predecessor has not got.
fn is_inherited(path: &Path<'_>, decided: Span) -> bool {
    let Path { facts, webhook, member, state, alert } = *path;
    let lacks = |other: usize| {
        let due = due(&Path { webhook: other, ..*path });
        due.last(decided.until).is_some_and(|last| {
            let since =
                state.firing.started_at(last.until).map_or(last.from, |it| it.max(last.from));
            // A delivery counts if the member knows of it, and its clock puts it after the start.
            let delivered = facts.deliveries(other, alert).find(|it| {
                it.at
                    + facts.schedule.clock_offset(it.member, it.at).clamp(-facts.cluster.skew, 0.0)
                    >= since
                    && it.fires(alert)
                    && facts.known(it, member).contains(decided.from)
            });
            // The failed receipt of a later message makes it pending again.
            let has_failed = facts
                .shown(other, alert, decided.from)
                .is_some_and(|it| facts.has_failed_receipt(it));
            let delivered = delivered.filter(|_| !has_failed).map_or(NEVER, |it| it.at);
            let during = Span::new(last.from, decided.until.min(delivered));
            let duties = facts.duties(facts.role(other), member);
            delivered > last.until.min(decided.from)
                && !duties.iter().any(|it| it.shifts.must.covers(during))
        })
    };
    let people =
        (0..facts.schedule.webhooks.len()).filter(|it| matches!(facts.role(*it), Role::Person(_)));
    facts.role(webhook).is_in_rota()
        && facts.on_duty(facts.role(webhook), member).may.overlaps(decided)
        && !state.acknowledged.must.covers(decided)
        && people.into_iter().any(lacks)
}

fn duties(path: &Path<'_>) -> Vec<Duty> {
    path.facts.duties(path.facts.role(path.webhook), path.member)
}

/// Returns the periods in which a count has certainly stopped. A flush must find a mute or an end.
fn stops(path: &Path<'_>) -> Times {
    let Path { facts, alert, member, state, .. } = *path;
    let flushing = facts.cluster.ready[member].minus(&facts.cluster.reloading[member]);
    let routed = facts.configured(path.webhook, member).may;
    let muted = state.muted.must.and(&state.firing.valid.must).and(&routed);
    // A post with an earlier start revokes an end.
    let is_final = |gap: &Span| {
        let mut posts = facts.states[alert].iter().flat_map(|it| &it.firing.posts);
        state.firing.kept.must.contains(gap.from - 2.0 * facts.cluster.skew - 0.5)
            && !posts.any(|it| {
                it.at > gap.from && it.fires() && it.times.from < gap.from + facts.cluster.skew
            })
    };
    let ended: Times = state.firing.kept.may.complement().iter().filter(is_final).collect();
    let ended = ended.minus(&state.firing.kept_by_peer);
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

/// Returns when a step to a webhook may be due at a member.
fn due(path: &Path<'_>) -> Times {
    let (facts, own) = (path.facts, duties(path).into_iter().map(|duty| due_by(path, &duty)));
    // The pages of a person at two levels count for the fallbacks of both.
    let replaced = match facts.role(path.webhook) {
        role @ Role::LevelFallback(_) => facts.replaced(role, path.member),
        _ => Vec::new(),
    };
    let shared = replaced.iter().flat_map(|(person, levels)| {
        let all = facts.duties(*person, path.member).into_iter();
        all.map(|duty| due_by(path, &duty).and(&levels[0].shifts.may))
    });
    own.chain(shared).collect()
}

/// Returns whether a manual escalation may have moved a step into a period. It moves it forward, so
/// the step is due no later than `after` from then.
fn is_moved(path: &Path<'_>, duty: &Duty, period: Span) -> bool {
    let skew = 2.0 * path.facts.cluster.skew;
    let moved = |at: f64| Span::new(at - skew, at + duty.after + skew + PROCESSING);
    path.facts.escalations(path.alert).any(|at| moved(at).overlaps(period))
}

/// Returns when a member has confirmed that it made a duty's step due, within a period.
fn requested_at(path: &Path<'_>, duty: &Duty, period: Span) -> Option<f64> {
    let Path { facts, alert, member, webhook, .. } = *path;
    let name = match facts.role(webhook) {
        Role::Step(step) => format!("step{step}"),
        Role::Person(_) if duty.after > 0.0 => Rota::LEVELS[1].to_owned(),
        _ => return None,
    };
    let all = facts.schedule.escalations.iter().zip(&facts.run.escalations);
    let own = all.filter(|(it, receipt)| {
        it.member == member && period.contains(it.at) && manual::names(receipt, alert, &name)
    });
    own.map(|it| it.0.at).reduce(f64::min)
}

/// Returns when the second step is due after a request for the first one within a period.
fn follows_request_at(path: &Path<'_>, duty: &Duty, period: Span) -> Option<f64> {
    let Path { facts, webhook, .. } = *path;
    let first = facts.schedule.webhooks_of(Role::Step(0)).next()?;
    let requested = requested_at(&Path { webhook: first, ..*path }, duty, period)?;
    let spacing = (duty.after - facts.settings.steps[0]) * 1.002;
    (facts.role(webhook) == Role::Step(1)).then_some(requested + spacing)
}

/// Returns whether a count outlasts a gap between two firings, because no flush falls into that.
fn is_flap(path: &Path<'_>, gap: Span) -> bool {
    let Path { facts, alert, .. } = *path;
    let gap = gap.widened(1.0, 1.0);
    // The groups of the rota and of the primary receiver both end all counts of the alert.
    let routed = [Role::Primary, Role::Person(0)].map(|it| facts.schedule.webhooks_of(it).next());
    let is_unseen = |(member, state): (usize, &State)| {
        let mut flushes =
            routed.iter().flatten().flat_map(|it| facts.inspections(*it, alert, member));
        facts.cluster.ready[member].minus(&facts.cluster.reloading[member]).covers(gap)
            && !state.muted.may.or(&state.acknowledged.may).overlaps(gap)
            && [gap.from, gap.until].iter().all(|at| state.firing.valid.must.contains(*at))
            && !facts.cluster.new_starts(member, &state.firing).any(|it| gap.contains(it.at))
            && !flushes.any(|it| it.overlaps(gap))
    };
    // Any other notification of the group finds the resolution too.
    let resolves = |it: &Attempt| {
        (it.group == facts.schedule.alerts[alert].group || facts.role(it.webhook).is_fallback())
            && gap.overlaps(Span::new(facts.decided(it).from, facts.finished(it)))
    };
    gap.length() < facts.tick()
        && facts.states[alert].iter().enumerate().all(is_unseen)
        && !facts.run.attempts.iter().any(resolves)
}

/// Returns when a count that has `started` takes over the manual escalation of another alert of its
/// group.
fn inherited_at(path: &Path<'_>, duty: &Duty, started: f64) -> Option<f64> {
    let Path { facts, webhook, member, .. } = *path;
    let applies = duty.is_per_group && !facts.schedule.escalations.is_empty();
    let times = facts.siblings(path.alert).filter(|_| applies).filter_map(|alert| {
        let other = Path::new(facts, webhook, alert, member);
        let running = other.state.notifiable.must.and(&facts.cluster.running[member]);
        requested_at(&other, duty, running.minus(&resets(&other)).around(started)?)
    });
    times.map(|at| at.max(started)).reduce(f64::min)
}

/// Returns whether a manual escalation within a period may have gone past a webhook's step, because
/// the alert had reached that before.
fn may_be_passed(path: &Path<'_>, duty: &Duty, period: Span) -> bool {
    let Path { facts, alert, .. } = *path;
    requested_at(path, duty, period).is_none()
        && facts.escalations(alert).any(|at| period.contains(at))
}

/// Returns whether a page may fall due again within a period.
pub(super) fn may_fall_due(path: &Path<'_>, period: Span) -> bool {
    let all = duties(path);
    // A person with two duties can get the first page before the count has started.
    let has_both = all.iter().filter(|it| it.shifts.may.overlaps(period)).count() > 1;
    // So can a receiver whose step for an earlier firing was still pending.
    let mut attempts = path.facts.attempts(path.webhook, path.alert);
    let last = attempts.rfind(|it| it.at < period.from && it.fires(path.alert));
    let is_fallback = path.facts.role(path.webhook).is_fallback();
    let was_pending = last.is_some_and(|it| is_fallback || !it.response.is_success())
        && path.state.firing.ends().next(0.0) < period.from;
    all.iter().any(|duty| {
        let due = due_by(path, duty);
        // Without its start, a firing is not known to be in a notification before its first flush.
        let lacks_start = path.state.firing.posts.iter().any(|it| !it.has_start);
        let is_early = if duty.after > 0.0 { has_both || was_pending } else { lacks_start };
        let slack = if is_early { path.facts.tick() } else { 0.0 };
        // The phase of the rounds depends on the flush that started the count.
        let may_recur = duty.round.is_some() || duty.is_per_group || is_moved(path, duty, period);
        // A shift can begin at any time between the earliest and the latest.
        let may_begin = duty.shifts.may.minus(&duty.shifts.must);
        let begins = |it: Span| duty.shifts.must.contains(it.until) && it.overlaps(period);
        due.iter().any(|it| period.widened(slack, 0.0).contains(it.from))
            || due.overlaps(period) && (may_recur || may_begin.iter().any(begins))
    })
}

fn due_by(path: &Path<'_>, duty: &Duty) -> Times {
    let Path { facts, alert, member, state, .. } = *path;
    let after = if duty.is_per_group { 0.0 } else { duty.after };
    let after = after - 2.0 * facts.cluster.skew - PROCESSING;
    // Members agree on the earliest start of a count.
    let counting = facts.anywhere(alert, |it| &it.notifiable.may);
    let early = |stop: Span| {
        let since = state.notifiable.may.last(stop.from).map_or(0.0, |it| it.until);
        let until = counting.next(since) + after;
        Span::new(stop.from, until.min(facts.cluster.lost_at(member, stop.from)))
    };
    let acknowledged = state.acknowledged.must.iter().map(|it| {
        let is_interrupted = facts.states[alert].iter().enumerate().any(|(peer, of)| {
            let period = it.widened(0.0, after);
            of.firing.ends().overlaps(period)
                || facts.cluster.new_starts(peer, &of.firing).any(|post| period.contains(post.at))
        });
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
    // A manual escalation ends the wait of the count that runs then.
    let skew = 2.0 * facts.cluster.skew;
    let timers = &facts.inherited_timers[alert];
    let shortened = |wait: Span| {
        // A replacement takes over a timer, with its manual escalations.
        let inherited = timers.iter().filter(|(takeover, _)| takeover.overlaps(wait));
        let inherited = inherited.map(|(takeover, since)| {
            let moves = facts.siblings(alert).flat_map(|other| facts.escalations(other));
            let moved = moves.filter(|at| (since - skew..takeover.until).contains(at));
            takeover.from.max(moved.fold(since + after, f64::min) - skew)
        });
        let wait = Span::new(wait.from, inherited.fold(wait.until, f64::min));
        let later = facts.escalations(alert).filter(|at| *at > wait.from - skew);
        Span::new(wait.from, later.fold(wait.until, |until, at| until.min(at - skew - 0.001)))
    };
    let stops = stops(path);
    let waits = stops.iter().map(early).chain(acknowledged).chain(firsts);
    (memory::current(path).and(&duty.shifts.may)).minus(&waits.map(shortened).collect())
}

/// Returns whether a step may fall due within a period by a count that has started again, although
/// the webhook got the alert by an older one.
pub(super) fn may_have_restarted(path: &Path<'_>, period: Span) -> bool {
    let Path { facts, webhook, alert, member, state } = *path;
    if !facts.role(webhook).has_duties() {
        return false;
    }
    let counting =
        state.notifiable.must.and(&facts.cluster.ready[member]).minus(&state.warming.may);
    let stops =
        counting.and(&facts.configured(webhook, member).must).minus(&resets(path)).complement();
    let afters = duties(path).into_iter().map(|it| it.after);
    afters.flat_map(|after| stops.iter().map(move |it| (after, it))).any(|(after, it)| {
        let due = it.widened(
            2.0 * facts.cluster.skew - after,
            after + facts.tick() + 2.0 * facts.cluster.skew,
        );
        // A peer's count goes on if it lacks the mute, or if that falls between two of its flushes.
        let has_missed = |peer: usize| {
            peer != member
                && facts.cluster.running[peer].covers(it)
                && !facts.flushes(webhook, alert, peer).iter().any(|flush| flush.overlaps(it))
        };
        let has_earlier =
            (facts.anywhere(alert, |it| &it.notifiable.must).contains(it.until - 1.0)
                || (0..facts.schedule.members).any(has_missed))
                && state.muted.may.overlaps(it);
        // The step of an earlier count stays pending for as long as it fails.
        let last = facts.attempts(webhook, alert).rfind(|old| old.at < it.until + after);
        let was_pending = last.is_some_and(|old| old.fires(alert) && !old.response.is_success());
        let own = if has_earlier || was_pending { due.until } else { it.until + after };
        due.overlaps(period) && facts.shown(webhook, alert, period.until.min(own)).is_some()
    })
}

/// Returns the periods after which a member's count may start again.
fn resets(path: &Path<'_>) -> Times {
    interruptions(path).or(&path.state.acknowledged.may)
}

/// As [`resets`], without the acknowledgements.
pub(super) fn interruptions(path: &Path<'_>) -> Times {
    possible_ends(path).or(&path.state.muted.may)
}

/// Returns the periods in which a member may take the firing for ended.
fn possible_ends(path: &Path<'_>) -> Times {
    let Path { facts, webhook, alert, state, .. } = *path;
    let reposted =
        |at| state.firing.next_post(at).min(state.firing.valid.must.complement().next(at));
    let ends = facts.states[alert].iter().enumerate().map(|(peer, it)| {
        // A peer that has missed the posts of a whole validity period takes the firing for expired.
        let expiries = facts
            .cluster
            .late_starts(peer, &it.firing)
            .filter(|it| state.firing.kept.may.contains(it.at - (it.times.until - it.at)));
        let new_starts = facts.cluster.new_starts(peer, &it.firing).chain(expiries);
        // A peer's end holds until the member is posted the alert again.
        let held = |end: Span| {
            // If only the peer has the end, its next flush makes that known.
            let mut flushes = facts.flushes(webhook, alert, peer).into_iter();
            let found = flushes.find(|it| it.until > end.from).map_or(end.from, |it| it.until);
            let known = found.min(end.from + facts.tick()) + facts.cluster.gossip_time(found);
            let is_foreign = state.firing.valid.must.covers(Span::new(end.from, known))
                || state.firing.next_post(end.until + 1.0) < found
                    && it.firing.next_post(end.until + 1.0) > found;
            let until = end.until.max(reposted(end.from));
            Span { until: if is_foreign { until.max(known) } else { until }, ..end }
        };
        Times::from_iter(it.firing.ends().iter().map(held))
            .or(&new_starts.map(|it| Span::new(it.at, it.at + 0.001)).collect())
    });
    let resolutions = facts.run.attempts.iter().filter(|it| it.resolved.contains(&alert));
    Times::from_iter(ends).or(&resolutions
        .map(|it| Span::new(it.at, facts.finished(it).max(reposted(it.at))))
        .collect())
}

/// Returns the pages of each period in which a member's count must run.
pub(super) fn required(path: &Path<'_>, duty: &Duty) -> Vec<Required> {
    let Path { facts, webhook, alert, member, state } = *path;
    let (cluster, skew, mut pages) = (&facts.cluster, 2.0 * facts.cluster.skew, Vec::new());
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
    let flushes = flush::times(path);
    let sharing = facts.siblings(alert).filter(|_| duty.is_per_group).chain([alert]);
    let mut moves = Vec::from_iter(sharing.flat_map(|it| facts.escalations(it)));
    moves.sort_by(f64::total_cmp);
    // From the start of the last count to the end of its unattended period.
    let mut counted = Span::new(NEVER, 0.0);
    for span in unattended.minus(&resets(path)).iter() {
        let flushing = flushing.and(&Times::from_iter([span]));
        let found = flushes.iter().filter(|it| span.from <= it.from && it.until <= span.until);
        // Only a member that has settled can tell that a start during its downtime is a new firing.
        let is_new_start = cluster
            .new_starts(member, &state.firing)
            .any(|it| (0.0..PROCESSING).contains(&(span.from - it.at)));
        let found = found.filter(|it| !is_new_start || cluster.ready[member].covers(**it));
        let continues =
            counted.length() > 0.0 && is_flap(path, Span::new(counted.until, span.from));
        let found = found.map(|it| it.until).chain(continues.then_some(counted.from));
        let started = found.fold(flushing.lasting(facts.tick()).next(0.0) + facts.tick(), f64::min);
        counted = Span::new(started, span.until);
        // The count of a group runs on while another of its alerts fires.
        let runs_on = |stop: &Span| {
            let mut others = facts.siblings(alert).filter(|it| duty.is_per_group && *it != alert);
            others.any(|it| facts.anywhere(it, |it| &it.firing.kept.may).overlaps(*stop))
        };
        let restarted = stopped.last(span.from).filter(|it| !runs_on(it)).map_or(0.0, |it| it.from);
        // Whoever ends an acknowledgement by a manual escalation is not paged by that.
        let is_call_for_help = duty.after == 0.0
            && facts
                .escalations(alert)
                .any(|at| (restarted - skew..=span.from + skew).contains(&at));
        let waiting = Span::new(restarted - skew, started + duty.after + skew);
        let is_passed = duty.after > 0.0 && may_be_passed(path, duty, waiting);
        let restarted = if is_call_for_help || is_passed { 0.0 } else { restarted };
        // A late page for the last firing counts if this one had begun, and was not posted yet.
        let unposted = state.firing.started_at(span.from).filter(|at| {
            duty.after == 0.0 && !state.firing.valid.may.overlaps(Span::new(*at, restarted))
        });
        let restarted = unposted.map_or(restarted, |at| at.min(restarted));
        let requests = [
            requested_at(path, duty, span),
            follows_request_at(path, duty, span),
            inherited_at(path, duty, started),
        ];
        let requested = requests.into_iter().flatten().fold(NEVER, f64::min);
        for shift in duty.shifts.must.iter() {
            let paging = flushing.and(&Times::from_iter([shift]));
            let paging = paging.widened(0.0, -rules::RUNNING_PRECISION);
            let began = duty.shifts.may.last(shift.from).map_or(shift.from, |it| it.from) - skew;
            let mut page = Required {
                name: match facts.role(webhook) {
                    Role::Step(_) => "escalation: a due step is sent",
                    _ => "schedules: an unattended alert pages",
                },
                due: paging.next((started + duty.after * 1.002).min(requested) + skew),
                started: started.min(requested),
                from: span.from.max(began),
                renewed: restarted.max(began),
                follows_call_for_help: is_call_for_help,
            };
            while page.due <= facts.schedule.end {
                pages.push(page);
                let (from, round) = (page.due - skew, duty.round.unwrap_or(NEVER));
                // A manual escalation goes past the round that would come before its step.
                let passed = |due: f64, at: f64| match (from..due).contains(&at) {
                    true => at + round * 1.002 + skew,
                    false => due,
                };
                let due = paging
                    .next(moves.iter().copied().fold(page.due + round * 1.002 + skew, passed));
                page =
                    Required { name: "schedules: pages repeat", due, from, renewed: from, ..page };
            }
        }
    }
    pages
}

impl Required {
    /// Returns when the webhook of a path has got this page.
    pub(super) fn met_at(&self, path: &Path<'_>) -> f64 {
        let Path { facts, webhook, alert, .. } = *path;
        let shown = facts.shown(webhook, alert, self.from);
        let shown = shown.filter(|it| facts.finished(it) > self.renewed);
        shown.map_or_else(|| facts.next_firing(webhook, alert, self.from), |it| it.at)
    }

    /// As [`Self::met_at`], without lost SMS and unanswered calls.
    pub(super) fn arrived_at(&self, path: &Path<'_>) -> f64 {
        let Path { facts, webhook, alert, .. } = *path;
        let last = facts.arrivals(webhook, alert).rfind(|it| it.at < self.from);
        let shown = last.filter(|it| it.fires(alert) && facts.finished(it) > self.renewed);
        shown.map_or_else(|| facts.next_arrival(webhook, alert, self.from), |it| it.at)
    }

    /// Returns why the webhook of a path may lack this page after a period.
    pub(super) fn waiver(&self, path: &Path<'_>, waiting: Span) -> Option<Allowance> {
        let Path { facts, webhook, alert, member, state } = *path;
        first([
            // A receiver that already has the alert gets only its resolution.
            (
                Allowance::Superseded,
                facts.shown(webhook, alert, self.due).is_some()
                    && !state.firing.valid.must.covers(waiting),
            ),
            // The end of the alert at a peer ends that count as well.
            (
                Allowance::PeerOverride,
                facts.shown(webhook, alert, self.due).is_some()
                    && facts.attempts(webhook, alert).any(|it| {
                        it.member != member
                            && waiting.contains(it.at)
                            && it.resolved.contains(&alert)
                    }),
            ),
            (Allowance::StateLost, facts.cluster.lost_at(member, self.started) < waiting.until),
            // A call for help pages no number of a person who has got the alert on another.
            (
                Allowance::Acknowledged,
                state.acknowledged.may.overlaps(Span::new(self.from - PROCESSING, self.from))
                    && self.follows_call_for_help
                    && facts
                        .other_numbers(webhook)
                        .any(|it| self.met_at(&Path { webhook: it, ..*path }) < self.from),
            ),
        ])
        .or_else(|| path.withdrawal(waiting))
        .or_else(|| unknown_resolution(path, waiting))
    }
}
