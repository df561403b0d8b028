//! `group_wait`: nothing makes a new group notify before its oldest alert has waited that long.

use super::{Findings, memory::first_notifications};
use crate::{
    facts::{Facts, NEVER, PROCESSING},
    schedule::{Layout, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let wait = facts.settings.group_wait * 0.998 - 2.0 * facts.cluster.skew - PROCESSING;
    for (attempt, path) in first_notifications(facts, Role::is_routed) {
        if path.state.firing.posts.is_empty() || wait <= 0.0 {
            continue;
        }
        // A group lasts until a flush has delivered its last resolution to every integration.
        let lasts_until = |end: f64| {
            let wrong =
                facts.cluster.with_config(path.member, |it| it.layout == Layout::WrongAddress);
            let flushed =
                facts.cluster.ready[path.member].minus(&wrong.may).next(end) + 2.0 * facts.tick();
            let all = (0..facts.schedule.webhooks.len())
                .filter(|it| !facts.role(*it).is_in_rota())
                .map(|webhook| super::deadline::Path { webhook, ..path });
            all.map(|it| if it.is_open() { it.deadline(flushed, NEVER).0 } else { NEVER })
                .fold(0.0, f64::max)
                + facts.tick()
        };
        let (waiting, mut stored) = (Span::new(attempt.at - wait, attempt.at), Times::default());
        for it in facts.siblings(path.alert).map(|it| &facts.states[it][path.member].firing) {
            let posts = it.posts.iter().filter(|it| it.at <= attempt.at);
            stored = posts
                .map(|it| Span::new(it.times.from.min(it.at), it.at + 0.001))
                .chain(it.kept.may.iter())
                // A log entry that a reload brings back returns its resolved alerts to a group.
                .chain(facts.cluster.regrouping.iter().filter(|at| {
                    it.kept.may.next(0.0) < at.from && facts.cluster.regrouping.next(0.0) < at.from
                }))
                .chain(stored.iter())
                .collect();
        }
        let holds = stored
            .last(waiting.from)
            .is_some_and(|it| it.until > waiting.from || lasts_until(it.until) > waiting.from);
        found.require(facts, "group wait: a new group waits", (attempt, path.alert), holds);
    }
}
