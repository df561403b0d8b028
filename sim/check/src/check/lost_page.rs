//! Lost pages: the floor below the exact invariants. It has no allowances, and judges by the
//! notifications that the receivers accepted.
//!
//! A page is *due* once its alert has fired at one running member for the longer of `group_wait`
//! and `group_interval`, plus 10 s, plus a step's `after`. It is *lost* if no integration of the
//! receiver shows the alert as firing, from the start of that period until five minutes after the
//! page is due.
//!
//! Fallbacks, heartbeats, repeats, short firings and alerts that were only restored are left to the
//! exact invariants.

use super::{
    Findings,
    deadline::{Path, paths},
    findings::describe,
};
use crate::{
    facts::{Facts, NEVER, PROCESSING},
    rules,
    schedule::{Alert, Medium, Span, Times},
};

/// For how long a due page can be missing until it counts as lost.
pub(super) const LOST_AFTER: f64 = 300.0;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let flush = facts.settings.group_wait.max(facts.settings.group_interval);
    for path in paths(facts, |role| !role.is_fallback()) {
        let Path { webhook, alert, member, .. } = path;
        if facts.schedule.alerts[alert].group == Alert::HEARTBEAT {
            continue;
        }
        let role = facts.role(webhook);
        let possible = firing(&path).and(&accepting(&path));
        for (after, responsible) in responsibilities(&path) {
            let limit = flush + rules::LATENESS_MAX + after + LOST_AFTER + 2.0 * facts.cluster.skew;
            for period in possible.and(&responsible).lasting(limit).iter() {
                let period = Span::new(period.from, period.from + limit);
                let mut integrations = facts.schedule.webhooks_of(role);
                let holds = integrations.any(|it| shows(facts, it, alert, period));
                found.case(
                    "lost page: a due page reaches its receiver",
                    period.until,
                    holds,
                    || {
                        let label = facts.schedule.alerts[alert].label();
                        format!("{role:?} lacks {label} in {period:?}")
                            + &describe(facts, alert, member)
                    },
                );
            }
        }
    }
}

/// Returns when the member runs, was posted the alert since it started, and has it firing, unmuted
/// and routed to the webhook.
fn firing(path: &Path<'_>) -> Times {
    let Path { facts, webhook, member, state, .. } = *path;
    let since_post =
        |run: Span| Span::new(state.firing.next_post(run.from), run.until.min(facts.schedule.end));
    Times::from_iter(facts.cluster.running[member].iter().map(since_post))
        .and(&state.firing.valid.must)
        .minus(&state.muted.may)
        .and(&facts.configured(webhook, member).must)
}

/// Returns when the webhook accepts the member's requests, and its SMS and calls arrive.
fn accepting(path: &Path<'_>) -> Times {
    let schedule = path.facts.schedule;
    let (webhook, group) = (&schedule.webhooks[path.webhook], schedule.alerts[path.alert].group);
    let faults = webhook.faults.iter();
    let errors = faults.filter(|it| it.affects(path.member, group) && !it.response.is_success());
    let refusing = errors.map(|it| it.span).chain(webhook.rate_limit.map(|it| it.span));
    Times::from_iter(refusing.chain(webhook.losses.iter().copied())).complement()
}

/// Returns each way in which the receiver is paged: its `after`, and when it applies.
fn responsibilities(path: &Path<'_>) -> Vec<(f64, Times)> {
    let Path { facts, webhook, alert, member, state } = *path;
    let (role, unacknowledged) = (facts.role(webhook), state.acknowledged.may.complement());
    if role.is_routed() {
        let is_phone =
            matches!(facts.schedule.webhooks[webhook].medium, Medium::Sms | Medium::Call);
        let always = Times::between(0.0, NEVER);
        return vec![(0.0, if is_phone { unacknowledged } else { always })];
    }
    // A step's period starts again when the route's receiver is sent the alert's resolution.
    let routed = facts.run.attempts.iter().filter(|it| facts.role(it.webhook).is_routed());
    let resolutions = routed.filter(|it| it.resolved.contains(&alert));
    let restarts = resolutions.map(|it| Span::new(it.at, it.at + PROCESSING)).collect();
    let unattended = unacknowledged.minus(&restarts);

    let duties = facts.duties(role, member).into_iter();
    duties.map(|duty| (duty.after, unattended.and(&duty.shifts.must))).collect()
}

/// Returns whether the last status that has arrived at a webhook is "firing" at some time.
fn shows(facts: &Facts<'_>, webhook: usize, alert: usize, period: Span) -> bool {
    let arrivals = facts.arrivals(webhook, alert);
    let before = arrivals.clone().rfind(|it| it.at < period.from);
    arrivals.filter(|it| period.contains(it.at)).chain(before).any(|it| it.fires(alert))
}
