//! Flushes: an alert is due as soon as a flush has found it, however short it is. The other
//! invariants allow for any phase of the group's timer. These know the phase, from the start of the
//! group or from its notifications.

use super::{
    Findings,
    deadline::{Path, paths},
    delivery::expect_shown,
};
use crate::{
    facts::{Facts, PROCESSING},
    rules,
    schedule::{Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for path in paths(facts, Role::is_routed) {
        let Path { webhook, alert, member, .. } = path;
        let (due, configured) = (findable(&path), facts.configured(webhook, member).must);
        for at in times(&path).into_iter().filter(|it| configured.covers(*it)) {
            expect_shown(&path, "flush: every integration gets a found alert", at, found);
        }
        let own = facts.attempts(webhook, alert).filter(|it| it.member == member);
        for it in own.filter(|it| !it.is_summary && !it.is_regrouped && !it.firing.is_empty()) {
            let decided = facts.decided(it);
            if due.covers(decided.widened(facts.lateness(), 0.0)) && configured.covers(decided) {
                let name = "flush: a notification has all alerts of its group";
                expect_shown(&path, name, decided, found);
            }
        }
    }
}

/// Returns when a flush would make an alert pending.
fn findable(path: &Path<'_>) -> Times {
    let Path { facts, member, state, .. } = *path;
    (state.notifiable.must.and(&facts.cluster.ready[member]))
        .minus(&facts.cluster.reloading[member])
        .minus(&state.warming.may)
}

/// Returns periods within which a member's flush has certainly found an alert.
pub(super) fn times(path: &Path<'_>) -> Vec<Span> {
    let Path { facts, alert, member, .. } = *path;
    let (schedule, due) = (facts.schedule, findable(path));
    let mut times = Vec::from_iter(due.iter().filter_map(|it| first_flush(path, it.from)));
    // The routes of a rota have their own groups, each with its own timer.
    let shows_flush = |role: Role| match &schedule.rota {
        Some(rota) if facts.role(path.webhook).is_in_rota() => {
            matches!(role, Role::Person(_)) && !rota.has_twin
        }
        _ => role.is_routed(),
    };
    // Nothing but the member's turn delays the requests to these webhooks.
    let prompt =
        schedule.webhooks.iter().enumerate().filter(|(_, it)| {
            shows_flush(it.role) && it.faults.is_empty() && it.rate_limit.is_none()
        });
    let turn = if schedule.members > 1 { facts.lateness() } else { 0.0 };
    for (webhook, it) in prompt.filter(|it| schedule.limit(it.1.role).is_none()) {
        let slots = if it.response_time > 0.0 { facts.lateness() + it.response_time } else { 0.0 };
        let own = facts.attempts(webhook, alert).filter(|it| it.member == member);
        // A step between two flushes lists the alerts that a person has.
        let is_new = |at| it.role.is_routed() || facts.shown(webhook, alert, at).is_none();
        let flushes = own.filter(|it| it.fires(alert) && !it.is_regrouped && is_new(it.at));
        times.extend(flushes.map(|it| facts.decided(it).widened(turn + slots, 0.0)));
    }
    times.retain(|it| due.covers(*it));
    times
}

/// Returns the first flush of a group that an alert starts `at` a time, if there was no group.
fn first_flush(path: &Path<'_>, at: f64) -> Option<Span> {
    let Path { facts, alert, member, state, .. } = *path;
    // A group remains until its resolved alerts are delivered everywhere.
    let closing = facts.settings.group_interval * 1.002 + facts.lateness();
    let before = Span::new(at - closing, at - 0.01);
    let is_closed = |webhook: usize| {
        let is_slow = facts.schedule.webhooks[webhook].rate_limit.is_some()
            || facts.schedule.limit(facts.role(webhook)).is_some();
        let mut own = facts.attempts(webhook, alert).filter(|it| it.at < at);
        let pause = if is_slow { rules::SUMMARY_INTERVAL + rules::CALL_WAIT_MAX } else { 0.0 };
        facts.siblings(alert).all(|it| {
            // The post of a resolved alert starts a group too.
            let (firing, before) = (&facts.states[it][member].firing, before.widened(pause, 0.0));
            !firing.kept.may.overlaps(before) && firing.next_post(before.from) > before.until
        }) && own.all(|it| facts.is_confirmed(it) && facts.finished(it) < at)
    };
    let steady = facts.cluster.ready[member].minus(&facts.cluster.reloading[member]);
    let is_new = (0..facts.schedule.webhooks.len()).all(is_closed)
        && state.firing.valid.must.around(at).is_some_and(|it| it.from == at)
        && steady.covers(Span::new(before.from.max(steady.next(0.0)), at));
    is_new.then(|| Span::new(at, at + facts.settings.group_wait * 1.002 + PROCESSING))
}
