//! Delivery: an alert that a flush finds reaches every integration, even if it resolves meanwhile
//! (rule 1), and is repeated at `repeat_interval`.

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    findings::first,
    memory::first_notifications,
};
use crate::{
    facts::{Facts, NEVER},
    schedule::{Alert, Attempt, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for path in paths(facts, Role::is_routed) {
        if facts.schedule.alerts[path.alert].group != Alert::HEARTBEAT {
            firing(&path, "delivery: a firing alert is delivered", found);
        }
        repeats(&path, found);
        new_firings(&path, found);
        new_destination(&path, found);
    }
    paths(facts, |role| !role.is_fallback()).iter().for_each(|path| pending(path, found));
    siblings(facts, found);
}

/// Checks that an alert which a member sends to one integration as news reaches the receiver's
/// other integrations too. That needs no bound on the time at which a step or a shift made it due.
fn siblings(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in first_notifications(facts, |role| !role.is_fallback()) {
        let decided = facts.decided(it);
        // A retry or a late notification can be of a page that the others have had.
        let is_current = path.state.notifiable.must.covers(decided.widened(facts.lateness(), 0.0));
        let is_first = facts
            .attempts(it.webhook, path.alert)
            .all(|old| old.at >= it.at || facts.is_confirmed(old));
        // One that has waited for its service has the alerts that arrived since its flush.
        let has_waited = path.may_wait_for_service(decided.widened(facts.lateness(), 0.0));
        if !is_first || has_waited || it.only_resolves() {
            continue;
        }
        let others = facts.schedule.webhooks_of(facts.role(it.webhook));
        for other in others.map(|webhook| Path { webhook, ..path }) {
            // An integration that has got no request for the group cannot have had the page.
            let is_new = || {
                path.state.notifiable.may.covers(decided)
                    && facts.attempts(other.webhook, path.alert).all(|old| old.at >= decided.from)
            };
            if other.webhook != it.webhook && other.is_open() && (is_current || is_new()) {
                expect_shown(&other, "delivery: all integrations get a page", decided, found);
            }
        }
    }
}

/// Checks each period in which a flush must find the alert. The check starts again with the first
/// post after a start, and after a peer has resolved the alert (rule 6).
pub(super) fn firing(path: &Path<'_>, name: &'static str, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let configured = facts.configured(webhook, member).must.minus(&facts.cluster.reloading[member]);
    for span in state.notifiable.must.and(&configured).iter() {
        let resolutions = facts.deliveries(webhook, alert).filter(|it| !it.fires(alert));
        let learned = resolutions
            .filter(|it| it.at < span.until)
            .map(|it| facts.known(it, member).next(span.from));
        let reposts = learned
            .chain([span.from])
            .map(|at| state.firing.next_post(at + 2.0 * facts.cluster.skew));
        let mut starts: Vec<f64> = [span.from].into_iter().chain(reposts).collect();
        starts.sort_by(f64::total_cmp);
        starts.dedup();
        for from in starts.into_iter().filter(|it| it + facts.tick() < span.until) {
            expect_shown(path, name, Span::new(from, from + facts.tick()), found);
        }
    }
}

/// Checks that an alert which the old destination of a webhook has got reaches the new one too, if
/// it fires when the member learns of that.
fn new_destination(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let from = facts.cluster.with_config(member, |config| config.is_redirected).must.next(0.0);
    if from == NEVER || !facts.schedule.is_redirectable(webhook) {
        return;
    }
    let due = Span::new(from, state.firing.next_post(from).max(from) + facts.tick());
    let configured = facts.configured(webhook, member).must.minus(&facts.cluster.reloading[member]);
    let is_known = |old: &Attempt| facts.known(old, member).covers(due.widened(facts.tick(), 0.0));
    if !state.notifiable.must.and(&configured).covers(due)
        || !facts.shown(webhook, alert, from).is_some_and(is_known)
    {
        return;
    }
    let first =
        facts.deliveries(webhook, alert).find(|sent| sent.is_redirected && sent.fires(alert));
    let met_at = first.map_or(NEVER, |sent| sent.at);
    path.expect(found, "delivery: a new destination gets a firing alert", due, met_at, |waiting| {
        path.withdrawal(waiting)
    });
}

/// Requires that the webhook shows the alert as firing at some time from the start of `due` on.
pub(super) fn expect_shown(path: &Path<'_>, name: &'static str, due: Span, found: &mut Findings) {
    let Path { facts, webhook, alert, .. } = *path;
    let shown = facts.shown(webhook, alert, due.from);
    let met_at = shown.map_or_else(|| facts.next_firing(webhook, alert, due.from), |it| it.at);
    path.expect(found, name, due, met_at, |it| {
        path.withdrawal(it).or_else(|| unknown_resolution(path, it))
    });
}

/// Returns why a member may think that the webhook still shows the alert as firing.
pub(super) fn unknown_resolution(path: &Path<'_>, waiting: Span) -> Option<Allowance> {
    let Path { facts, webhook, alert, member, .. } = *path;
    let last =
        facts.deliveries(webhook, alert).rfind(|it| it.at < waiting.from && !it.fires(alert))?;
    // A member records a request before it sends it.
    let is_own = last.member == member
        && facts.cluster.lost_at(member, last.at - facts.schedule.latency) > waiting.until;
    let restarts = facts.regrouping(webhook).minus(&facts.cluster.running[member]);
    let restarts = restarts.and(&Times::between(last.at, waiting.until));
    first([
        (Allowance::Reload, restarts.iter().any(|it| path.regains_old_entry(it))),
        (Allowance::Unreachable, !is_own && !facts.known(last, member).covers(waiting)),
    ])
}

/// Checks that a failed attempt with an undelivered alert is followed by its delivery.
fn pending(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, .. } = *path;
    let mut met_at = 0.0;
    for it in facts.attempts(webhook, alert).filter(|it| it.member == member && it.fires(alert)) {
        let due = facts.decided(it);
        // After a peer's resolution, it can list an alert that its sender takes for delivered.
        let is_news = || {
            facts.previous(it, alert).is_none_or(|last| {
                last.member == member
                    || path.state.firing.valid.must.overlaps(Span::new(last.at, it.at))
            })
        };
        if it.at > met_at
            && !it.response.is_success()
            && facts.shown(webhook, alert, it.at).is_none()
            && is_news()
        {
            met_at = facts.next_firing(webhook, alert, it.at);
            path.expect(
                found,
                "delivery: a failed notification stays pending",
                due,
                met_at,
                |it| {
                    first([(Allowance::Acknowledged, was_premature(path, due))])
                        .or_else(|| path.withdrawal(it))
                        .or_else(|| unknown_resolution(path, it))
                },
            );
        }
    }
}

/// Returns whether a step was due only because the member lacked a peer's acknowledgement.
fn was_premature(path: &Path<'_>, due: Span) -> bool {
    let Path { facts, webhook, alert, member, state } = *path;
    let duties = facts.duties(facts.role(webhook), member);
    let after =
        duties.iter().filter(|it| it.shifts.may.overlaps(due)).map(|it| it.after).reduce(f64::min);
    after.map(|it| due.widened(it, 0.0)).is_some_and(|counted| {
        facts.anywhere(alert, |it| &it.acknowledged.must).overlaps(counted)
            && !state.acknowledged.must.overlaps(counted)
    })
}

/// Checks that a firing which began while no member ran, or in the hour after the last step of a
/// single post, is notified, whatever the webhook shows.
fn new_firings(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let dues = facts
        .certain_new_starts(alert)
        .map(|it| (it.from, Span::new(it.until, it.until + facts.tick())));
    for (started, due) in
        dues.filter(|it| state.notifiable.must.minus(&facts.cluster.reloading[member]).covers(it.1))
    {
        let met_at = facts.next_firing(webhook, alert, started);
        path.expect(
            found,
            "delivery: a new firing without a resolution is notified",
            due,
            met_at,
            |it| path.withdrawal(it),
        );
    }
}

/// Returns when a repeat is due. Above a limit, that is once per window (rule 11).
fn repeat_due(path: &Path<'_>, last: f64) -> f64 {
    let Path { facts, webhook, .. } = *path;
    let due = last + facts.settings.repeat_interval;
    let Some((count, per)) = facts.schedule.limit(facts.role(webhook)) else { return due };
    let window =
        Span::new(due - per, due + facts.tick() + facts.lateness() + 2.0 * facts.cluster.skew);
    let own = facts.run.attempts.iter().filter(|it| it.webhook == webhook);
    let counted =
        own.filter(|it| !it.is_summary && !it.firing.is_empty() && window.contains(it.at));
    if counted.count() < count { due } else { due.max(last + per) }
}

fn repeats(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let unattended = state
        .notifiable
        .must
        .minus(&state.acknowledged.may)
        .minus(&facts.cluster.reloading[member]);
    let reversed = facts.cluster.with_config(member, |it| it.is_reversed);
    let reordered = reversed.may.minus(&reversed.must);
    let all: Vec<_> =
        facts.attempts(webhook, alert).filter(|it| it.response.is_success()).collect();
    for (index, it) in all.iter().enumerate().filter(|(_, it)| it.fires(alert)) {
        // A moved entry must be later than the one that it replaces (rule 1).
        let moved = reordered.next(it.at);
        let last =
            if moved < repeat_due(path, facts.finished(it)) + facts.tick() { moved } else { 0.0 };
        let from = repeat_due(path, facts.finished(it).max(last)) + 2.0 * facts.cluster.skew;
        let next = all.get(index + 1).map_or(NEVER, |it| it.at);
        let due = Span::new(from, from + facts.tick());
        // A restored alert causes no repeat in a cluster until it is posted again (rule 6).
        let posted = state.firing.last_post(from).map_or(from, |it| it.at);
        if next > from
            && from < facts.schedule.end
            && unattended.covers(Span { from: posted, ..due })
        {
            path.expect(found, "delivery: an unacknowledged alert is repeated", due, next, |it| {
                first([(Allowance::Superseded, !unattended.covers(it))])
                    .or_else(|| path.withdrawal(it))
            });
        }
    }
}
