//! Replacements: an alert that replaces an unattended one reaches a step when that would have.
//! `escalation` forbids any earlier step.

use super::{
    Findings,
    deadline::{Path, paths},
};
use crate::{
    facts::{Facts, NEVER},
    schedule::{Role, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    if facts.settings.is_per_alert {
        return;
    }
    for path in paths(facts, |role| matches!(role, Role::Step(_))) {
        let Path { webhook, alert, member, .. } = path;
        for duty in facts.duties(facts.role(webhook), member) {
            for old in facts.siblings(alert).filter(|old| *old != alert) {
                let Some(due) = due_at(&path, old, duty.after) else { continue };
                let (name, met_at) = (
                    "replacement: it takes over the timer",
                    facts.next_firing(webhook, alert, 0.0),
                );
                path.expect(found, name, Span::new(due, due), met_at, |waiting| {
                    path.withdrawal(waiting)
                });
            }
        }
    }
}

/// Returns by when a step is due if the first firing of a path's alert certainly replaces that of
/// an `old` one, and nothing disturbs either.
fn due_at(path: &Path<'_>, old: usize, after: f64) -> Option<f64> {
    let Path { facts, webhook, alert, member, state } = *path;
    let [before, own] =
        [old, alert].map(|of| facts.states[of][member].firing.valid.must.iter().next());
    let (before, own) = before.zip(own)?;
    let is_near = |at: f64| (at - before.until).abs() < facts.settings.group_interval - 2.0;
    let counted = before.from + facts.tick();
    let due = (counted + after * 1.002).max(own.from.max(before.until) + facts.tick() + 1.0);
    // A later start may follow the flush that sees the end.
    if !is_near(own.from) || own.from > before.until || counted >= before.until || due == NEVER {
        return None;
    }
    let period = Span::new(before.from, due + facts.lateness());
    let is_replaced = facts.states[old].iter().all(|state| {
        let mut later = state.firing.posts.iter().filter(|post| post.at >= before.until - 1.0);
        let is_end = |at: f64| (at - before.until).abs() < 1.0;
        state.firing.valid.must.covers(before.widened(-1.0, -1.0))
            && !state.firing.kept.may.overlaps(Span::new(before.until + 1.0, period.until))
            && later.all(|post| post.at > period.until || !post.fires() && is_end(post.times.until))
    });
    let is_new = facts.states[alert].iter().all(|state| {
        let mut posts = state.firing.posts.iter().filter(|post| post.at < period.until);
        state.firing.valid.must.covers(Span::new(own.from + 1.0, period.until))
            && posts.all(|post| post.fires() && (!post.has_start || is_near(post.times.from)))
    });
    let is_unattended = |of: usize| {
        facts.states[of].iter().all(|state| {
            !state.muted.may.or(&state.acknowledged.may).or(&state.warming.may).overlaps(period)
        }) && facts.escalations(of).all(|at| at > period.until)
    };
    let is_steady = facts.is_calm(period)
        && facts.cluster.skew < 0.5
        && facts.schedule.reloads.iter().all(|(at, _)| *at > period.until)
        && facts.configured(webhook, member).must.covers(period)
        && state.notifiable.must.covers(Span::new(own.from, period.until));
    (is_replaced && is_new && is_unattended(old) && is_unattended(alert) && is_steady)
        .then_some(due)
}
