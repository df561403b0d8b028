//! Resolution: a webhook gets the end of each alert that it got, and never a false one (rule 5).

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    findings::first,
};
use crate::{
    facts::{Facts, NEVER},
    rules,
    schedule::{Attempt, Settings, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in &facts.run.attempts {
        for &alert in &it.resolved {
            let path = Path::new(facts, it.webhook, alert, it.member);
            let (firing, decided) = (&path.state.firing, facts.decided(it));
            // A peer's record of an end overrides the extension of a restored alert.
            let is_extended =
                firing.kept.must.covers(decided) && !firing.valid.must.covers(decided);
            let posted = Span::new(firing.last_post(it.at).map_or(0.0, |it| it.at), decided.until);
            let has_ended = is_extended
                && facts.states[alert].iter().any(|it| it.firing.ends().overlaps(posted));
            let holds = facts.schedule.webhooks[it.webhook].send_resolved
                && (!firing.kept.must.covers(decided)
                    || found.excuses(first([(Allowance::PeerOverride, has_ended)])))
                && !fires_at_peer(&path, it);
            found.require(facts, "resolution: a firing alert is not resolved", (it, alert), holds);
        }
    }
    for path in paths(facts, |_| true) {
        if facts.schedule.webhooks[path.webhook].send_resolved {
            ends(&path, found);
            short_alerts(&path, found);
        }
    }
}

/// Returns whether a member resolves a restored alert that a connected peer has sent as firing
/// since the stop, and still has as firing (rule 6).
fn fires_at_peer(path: &Path<'_>, attempt: &Attempt) -> bool {
    let Path { facts, webhook, alert, member, state } = *path;
    let (decided, skew) = (facts.decided(attempt), 2.0 * facts.cluster.skew);
    let outage = facts.schedule.outages_of(member).rfind(|it| it.span.until <= decided.from);
    outage.zip(facts.shown(webhook, alert, attempt.at)).is_some_and(|(outage, shown)| {
        let since = Span::new(facts.decided(shown).from, decided.until);
        state.firing.next_post(outage.span.until) > attempt.at
            && attempt.at < outage.span.until + rules::RESEND_DELAY
            && facts.states[alert][shown.member]
                .firing
                .next_post(outage.span.from + rules::SHUTDOWN_WAIT + skew)
                < since.from
            && facts.states[alert][shown.member].notifiable.must.covers(since)
            && since.length() + skew < 2.0 * facts.settings.repeat_interval
            && facts.known(shown, member).covers(decided)
            && !facts.cluster.regrouping.overlaps(since)
    })
}

/// Returns when no member that runs has an alert as firing.
pub(super) fn gone(facts: &Facts<'_>, alert: usize) -> Times {
    let members = facts.states[alert].iter().zip(&facts.cluster.alive);
    members.map(|(it, alive)| it.firing.kept.may.and(alive)).collect::<Times>().complement()
}

/// Checks the last firing notification before or within each period in which the alert is gone.
fn ends(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let tick =
        if facts.role(webhook).is_fallback() { rules::FALLBACK_INTERVAL } else { facts.tick() };
    let open = state.firing.kept.may.or(&state.firing.kept_by_peer);
    for gap in gone(facts, alert).minus(&open).iter() {
        let all = facts.deliveries(webhook, alert);
        let Some(last) = all.clone().rfind(|it| it.at < gap.until && it.fires(alert)) else {
            continue;
        };
        let met_at =
            all.clone().find(|it| it.at >= last.at && !it.fires(alert)).map_or(NEVER, |it| it.at);
        let from = facts.cluster.running[member].next(gap.from.max(facts.finished(last)));
        // A digest learns from the group's flush that a mute is over.
        let was_muted = state.muted.may.overlaps(Span::new(from - facts.tick(), from));
        let tick =
            tick + if was_muted && facts.role(webhook).is_fallback() { facts.tick() } else { 0.0 };
        if met_at > gap.from && from + tick < gap.until && has_alert(path, last, from) {
            let due = Span::new(from, awaits_sibling_until(path, from + tick));
            path.expect(found, "resolution: an end is delivered", due, met_at, |it| {
                let holds_group = |other: usize| {
                    other != alert
                        && facts.role(webhook).is_step()
                        && facts.states[other][member].firing.kept.may.overlaps(it)
                        && facts
                            .attempts(webhook, other)
                            .any(|sent| sent.at < it.until && sent.fires(other))
                };
                // A restored alert is left to a peer that has sent it since, and stays (rule 6).
                let posted = state.firing.last_post(it.until).map_or(0.0, |post| post.at);
                let is_left = !facts.cluster.running[member].covers(Span::new(posted, last.at))
                    && facts.cluster.running[last.member].covers(Span::new(posted, it.until));
                let until = if is_left {
                    path.deadline(left_until(facts, last) + tick, met_at).0
                } else {
                    0.0
                };
                let it = Span::new(it.from, it.until.max(until));
                first([
                    (Allowance::PeerOverride, met_at.min(facts.schedule.end) <= until),
                    (Allowance::Superseded, it.until > gap.until),
                    (Allowance::GroupFiring, facts.siblings(alert).any(holds_group)),
                ])
                .or_else(|| waiver(path, last, it))
            });
        }
    }
}

/// Returns until when a resolution can be left to the peer that sent the `last` notification: its
/// log entry expires, and then it has two chances to repeat the alert (rule 6).
fn left_until(facts: &Facts<'_>, last: &Attempt) -> f64 {
    let Settings { repeat_interval, group_interval, .. } = facts.settings;
    let expiry = facts.finished(last) + 2.0 * (repeat_interval + facts.cluster.skew);
    expiry + 2.0 * (repeat_interval + group_interval)
}

/// Returns until when a resolution that is due `at` a time can wait for another alert of its group,
/// which the warm-up holds (rule 9).
fn awaits_sibling_until(path: &Path<'_>, at: f64) -> f64 {
    let Path { facts, alert, member, .. } = *path;
    let Some(outage) = facts.schedule.outages_of(member).rfind(|it| it.span.until <= at) else {
        return at;
    };
    let is_held = |other: usize| {
        let state = &facts.states[other][member];
        let last = facts.attempts(path.webhook, other).rfind(|it| it.at < at && it.fires(other));
        let is_pending =
            state.warming.may.contains(at) && last.is_some_and(|it| !facts.is_confirmed(it));
        other != alert
            && (state.firing.kept.may.contains(at) || is_pending)
            && (state.warming.may.contains(at)
                || !state.notifiable.must.contains(at)
                    && state.firing.next_post(outage.span.until) > at)
    };
    // Or for one that the log lists as firing, and that the process does not have.
    let is_unknown = |other: usize| {
        other != alert
            && facts.shown(path.webhook, other, at).is_some()
            && !facts.states[other][member]
                .firing
                .kept
                .may
                .overlaps(Span::new(outage.span.until, at))
            && path.state.firing.started_at(at).is_some_and(|it| it < outage.span.until)
    };
    if facts.siblings(alert).any(|it| is_held(it) || is_unknown(it)) {
        at.max(outage.span.until + facts.settings.warm_up)
    } else {
        at
    }
}

/// Returns whether a member sent a notification, or had its alert as firing since then.
pub(super) fn has_alert(path: &Path<'_>, last: &Attempt, until: f64) -> bool {
    last.member == path.member || path.state.firing.valid.must.overlaps(Span::new(last.at, until))
}

/// Returns why a member may not record the end of an alert whose `last` notification was firing.
pub(super) fn waiver(path: &Path<'_>, last: &Attempt, waiting: Span) -> Option<Allowance> {
    let Path { facts, webhook, member, state, .. } = *path;
    let since = Span::new(facts.decided(last).from, waiting.until);
    // A later firing need not have reached a step.
    let firing_at = if facts.role(webhook).is_routed() { waiting.from } else { last.at };
    let ended = state.firing.valid.must.last(firing_at).map_or(since.from, |it| it.until);
    let ending = Span::new(ended.min(waiting.from), waiting.until);
    let configs = facts.schedule.reloads.iter().map(|it| &it.1).chain([&facts.schedule.config]);
    let quiet = Times::from_iter(configs.filter_map(|it| it.quiet))
        .widened(facts.cluster.skew, facts.cluster.skew);
    let muted = if facts.settings.resolve_muted { &quiet } else { &state.muted.may };
    let is_reloaded = facts.regrouping(webhook).overlaps(since)
        || !facts.configured(webhook, member).must.covers(since);
    first([
        (Allowance::Muted, muted.overlaps(ending)),
        (Allowance::Reload, is_reloaded),
        (Allowance::StateLost, facts.cluster.lost_at(member, last.at) < waiting.until),
        (
            Allowance::Unreachable,
            last.member != member && !facts.known(last, member).covers(ending),
        ),
    ])
}

/// Checks that an alert which fires and ends between two flushes of a firing group is reported.
fn short_alerts(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let short = state.firing.valid.may.iter().filter(|it| it.length() < facts.tick());
    for span in
        short.filter(|it| facts.role(webhook).is_routed() && state.firing.valid.must.overlaps(*it))
    {
        let due = span.widened(0.0, facts.tick());
        let is_open = |during: Span| {
            facts.siblings(alert).any(|other| {
                facts.shown(webhook, other, span.from).is_some()
                    && facts.states[other][member].notifiable.must.covers(during)
            })
        };
        if is_open(due) {
            // Alertmanager reports no alert that the log already has as resolved.
            let met_at = facts.deliveries(webhook, alert).next().map_or(NEVER, |it| it.at);
            path.expect(found, "resolution: a short alert is reported", due, met_at, |it| {
                let is_regrouped = facts.cluster.regrouping.overlaps(Span { from: 0.0, ..it });
                first([
                    (Allowance::Superseded, !is_open(it)),
                    (
                        Allowance::Muted,
                        facts
                            .anywhere(alert, |it| &it.muted.may)
                            .overlaps(it.widened(facts.tick(), 0.0)),
                    ),
                    (Allowance::Reload, is_regrouped),
                    // It was never pending, so it has no old page (rule 9).
                    (Allowance::Superseded, path.old_at(it.from) < it.until),
                    // A peer's later notification stands for all that ended before it.
                    (
                        Allowance::PeerOverride,
                        facts.attempts(webhook, alert).any(|other| {
                            other.member != member
                                && Span::new(span.until, it.until).contains(other.at)
                                && !facts.states[alert][other.member]
                                    .firing
                                    .valid
                                    .must
                                    .overlaps(span)
                        }),
                    ),
                ])
                .or_else(|| path.withdrawal(it))
            });
        }
    }
}
