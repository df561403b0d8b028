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
    schedule::{Layout, Role, Span, Times},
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
        times = of_both_twins(path, &times);
    }
    times.extend(due.iter().filter_map(|it| first_flush(path, it.from)));
    times.retain(|it| due.covers(*it));
    times
}

/// The log does not say which twin has flushed. Two flushes at once are of both, unless one twin
/// may have flushed twice: because the member's turn for an earlier flush comes just then, or
/// because the other twin's timer has another phase.
fn of_both_twins(path: &Path<'_>, flushes: &[Span]) -> Vec<Span> {
    let leads = (1..=path.member)
        .map(|it| it as f64 * path.facts.settings.peer_timeout)
        .filter(|it| *it > 0.0);
    let is_turn = |at: f64| {
        leads.clone().any(|lead| flushes.iter().any(|it| (at - it.from - lead).abs() < 0.001))
    };
    let interval = path.facts.settings.group_interval;
    let single =
        Vec::from_iter(flushes.chunk_by(Span::eq).filter(|it| it.len() == 1).map(|it| it[0].from));
    let has_other_phase = |at: f64| {
        let mut before = single.iter().filter(|it| (at - 0.998 * interval..at).contains(it));
        before.any(|last| single.iter().any(|it| (it - last - interval).abs() < 0.002 * interval))
    };
    let pairs = flushes.windows(2).filter(|it| it[0] == it[1]).map(|it| it[0]);
    pairs.filter(|it| !is_turn(it.from) && !has_other_phase(it.from)).collect()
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
            // An alert that has expired only here stays until a peer resolves it (rule 6).
            let is_left_to_peer = firing.last_post(before.from).is_some_and(|post| post.fires())
                && facts.anywhere(it, |it| &it.firing.kept.may).overlaps(before);
            !is_left_to_peer
                && !firing.kept.may.overlaps(before)
                && firing.next_post(before.from) > before.until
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
    // The attempts at a wrong address are not recorded.
    let failing = facts.cluster.with_config(member, |it| it.layout == Layout::WrongAddress).may;
    let has_failed = failing.last(at).filter(|it| it.overlaps(before)).is_some_and(|it| {
        facts
            .flushes(0, alert, member)
            .iter()
            .any(|flush| flush.from > it.from && flush.overlaps(before) && flush.until < at)
    });
    let is_new = !facts.siblings(alert).any(is_ahead)
        && !has_failed
        && (0..facts.schedule.webhooks.len()).all(is_closed)
        && state.firing.valid.must.around(at).is_some_and(|it| it.from == at)
        && steady.covers(Span::new(before.from.max(steady.next(0.0)), at));
    is_new.then(|| Span::new(at, at + facts.settings.group_wait * 1.002 + PROCESSING))
}
