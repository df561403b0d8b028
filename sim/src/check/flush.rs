//! Flushes: an alert is due as soon as a flush has found it, however short it is. The other
//! invariants allow for any phase of the group's timer. These know the phase, from the start of the
//! group or from the member's log.

use super::{
    Findings, calls,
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
        let times = times(&path);
        for span in due.and(&configured).iter() {
            let within =
                times.iter().filter(|it| span.contains(it.from) && span.contains(it.until));
            if let Some(&at) = within.min_by(|a, b| a.until.total_cmp(&b.until)) {
                expect_shown(&path, "flush: every integration gets a found alert", at, found);
            }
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

/// Returns when a flush would make an alert pending. It does so before the member has settled.
pub(super) fn findable(path: &Path<'_>) -> Times {
    let Path { facts, member, state, .. } = *path;
    (state.notifiable.must.and(&facts.cluster.running[member]))
        .minus(&facts.cluster.reloading[member])
        .minus(&state.warming.may)
}

/// Returns periods within which a member's flush has certainly found an alert.
pub(super) fn times(path: &Path<'_>) -> Vec<Span> {
    let Path { facts, webhook, alert, member, .. } = *path;
    let has_twin = facts.role(webhook).is_in_rota()
        && facts.schedule.rota.as_ref().is_some_and(|it| it.has_twin);
    let due = findable(path);
    let mut times = facts.flushes(webhook, alert, member);
    if has_twin {
        // The log does not say which twin has flushed, but two flushes at once are of both.
        times = times.windows(2).filter(|it| it[0] == it[1]).map(|it| it[0]).collect();
    }
    times.extend(due.iter().filter_map(|it| first_flush(path, it.from)));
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
        let pause =
            if is_slow { rules::SUMMARY_INTERVAL + calls::wait_max(facts, webhook) } else { 0.0 };
        facts.siblings(alert).all(|it| {
            // The post of a resolved alert starts a group too.
            let (firing, before) = (&facts.states[it][member].firing, before.widened(pause, 0.0));
            !firing.kept.may.overlaps(before) && firing.next_post(before.from) > before.until
        }) && own.all(|it| facts.is_confirmed(it) && facts.finished(it) < at)
    };
    let steady = facts.cluster.ready[member].minus(&facts.cluster.reloading[member]);
    // An alert that arrives a moment earlier can flush the group at once.
    let is_ahead = |other: usize| {
        let post = facts.states[other][member].firing.last_post(at).filter(|_| other != alert);
        post.is_some_and(|it| {
            it.at > before.until
                && it.times.from.min(it.at) + facts.settings.group_wait <= at + facts.cluster.skew
        })
    };
    let is_new = !facts.siblings(alert).any(is_ahead)
        && (0..facts.schedule.webhooks.len()).all(is_closed)
        && state.firing.valid.must.around(at).is_some_and(|it| it.from == at)
        && steady.covers(Span::new(before.from.max(steady.next(0.0)), at));
    is_new.then(|| Span::new(at, at + facts.settings.group_wait * 1.002 + PROCESSING))
}
