//! Fallback: a fallback receiver gets the alerts that have been pending on every integration of
//! its primary receiver for `after`, and nothing earlier (rule 7).

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    findings::first,
    memory::first_notifications,
};
use crate::{
    facts::{Facts, NEVER, PROCESSING},
    rules,
    schedule::{Attempt, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in first_notifications(facts, |role| role.replaces().is_some()) {
        // Once one alert is overdue, others join without waiting as long.
        let holds = (0..facts.states.len())
            .any(|alert| was_overdue(&Path::new(facts, it.webhook, alert, it.member), it.at))
            || facts
                .attempts(it.webhook, path.alert)
                .any(|other| other.at < it.at && other.member != it.member);
        found.require(facts, "fallback: only after its delay", (it, path.alert), holds);
    }
    paths(facts, |role| role.replaces().is_some()).iter().for_each(|path| overdue(path, found));
}

fn primaries(path: &Path<'_>) -> impl Iterator<Item = usize> + Clone {
    let role =
        path.facts.role(path.webhook).replaces().expect("the path is to a fallback receiver");
    path.facts.schedule.webhooks_of(role)
}

/// Returns whether an alert may have been pending on all integrations for `after` before a time.
fn was_overdue(path: &Path<'_>, at: f64) -> bool {
    let Path { facts, alert, member, state, .. } = *path;
    let after = facts.settings.fallback_after * 0.998 - 2.0 * facts.cluster.skew - PROCESSING;
    let pending = primaries(path).fold(Times::between(0.0, at), |pending, webhook| {
        // After a delivery, the alert can become pending again with any change or failure.
        let attempts = facts.attempts(webhook, alert).map(|it| facts.decided(it).from);
        let changes = state.notifiable.may.minus(&facts.cluster.reloading[member]);
        let starts = changes.iter().map(|it| it.from).chain(attempts);
        let until = |from: f64| {
            let later = facts.deliveries(webhook, alert).filter(|it| it.at >= from);
            later
                .map(|it| facts.known(it, member).next(0.0))
                .find(|it| *it < NEVER)
                .unwrap_or(NEVER)
        };
        pending
            .and(&starts.filter(|it| *it < at).map(|from| Span::new(from, until(from))).collect())
    });
    pending
        .and(&Times::between(state.notifiable.may.next(0.0), at))
        .iter()
        .any(|it| it.length() >= after)
}

/// Checks the first time in each firing at which a member's attempts have failed everywhere.
fn overdue(path: &Path<'_>, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    for span in state.notifiable.must.iter() {
        let is_own = |it: &&Attempt| it.member == member && span.contains(it.at) && it.fires(alert);
        let tried = primaries(path).map(|it| facts.attempts(it, alert).find(is_own));
        let failed = tried
            .map(|it| it.filter(|it| !it.response.is_success()).map_or(NEVER, |it| it.at))
            .fold(0.0, f64::max);
        let all = primaries(path).chain([webhook]);
        if failed == NEVER || all.clone().any(|it| facts.shown(it, alert, failed).is_some()) {
            continue;
        }
        let met_at = all.map(|it| facts.next_firing(it, alert, span.from)).fold(NEVER, f64::min);
        let due = failed
            + facts.settings.fallback_after
            + rules::FALLBACK_INTERVAL
            + 2.0 * facts.cluster.skew;
        path.expect(
            found,
            "fallback: an overdue alert is forwarded",
            Span::new(span.from, due),
            met_at,
            |it| {
                // An alert that flaps during an outage is delivered once.
                let flaps =
                    span.until < it.until && facts.next_firing(webhook, alert, 0.0) < it.from;
                first([(Allowance::Superseded, flaps)]).or_else(|| {
                    primaries(path)
                        .chain([webhook])
                        .find_map(|webhook| Path { webhook, ..*path }.withdrawal(it))
                })
            },
        );
    }
}
