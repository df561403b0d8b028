//! Escalating by hand moves forward, also after an acknowledgement: to the first step that the
//! alert has not reached, and not to an earlier one. `escalation` requires the step itself.

use super::{Findings, deadline::Path, escalation::interruptions};
use crate::{
    facts::Facts,
    run::EscalationReceipt,
    schedule::{Attempt, Escalation, Role, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let webhook = |step| facts.schedule.webhooks_of(Role::Step(step)).next();
    let Some((first, second)) = webhook(0).zip(webhook(1)) else { return };
    for (request, receipt) in facts.schedule.escalations.iter().zip(&facts.run.escalations) {
        let is_between = |alert: &usize| is_between(facts, (first, second), *alert, request);
        let alerts = Vec::from_iter(receipt.steps.iter().filter_map(|it| it.0).filter(is_between));
        for &alert in &alerts {
            let holds = !names(receipt, alert, "step0");
            found.case("manual: it goes to a step that was not reached", request.at, holds, || {
                format!("{} at m{}", facts.schedule.alerts[alert].label(), request.member)
            });
            let after = Span::new(request.at, request.at + facts.lateness());
            let is_page = |it: &Attempt| {
                after.contains(facts.decided(it).until)
                    && it.reason == "new alerts added"
                    && it.firing.iter().all(|it| alerts.contains(it))
            };
            if names(receipt, alert, "step1") {
                let holds = !facts.attempts(first, alert).any(is_page);
                found.case("manual: it pages no earlier step", request.at, holds, || {
                    facts.schedule.alerts[alert].label()
                });
            }
        }
    }
}

/// Returns whether the response to a request lists a receiver for an alert.
pub(super) fn names(receipt: &EscalationReceipt, alert: usize, receiver: &str) -> bool {
    receipt.steps.iter().any(|it| it.0 == Some(alert) && it.1 == receiver)
}

/// Returns whether an alert's firing had certainly reached the first step and not the second by the
/// time of its only request, with nothing but acknowledgements to stop its count.
fn is_between(
    facts: &Facts<'_>,
    (first, second): (usize, usize),
    alert: usize,
    request: &Escalation,
) -> bool {
    let Some(sent) = facts.shown(first, alert, request.at) else { return false };
    let [path, next] = [first, second].map(|it| Path::new(facts, it, alert, request.member));
    let counted = sent.at - facts.settings.steps[0] - 2.0 * facts.cluster.skew - 1.0;
    let since = Span::new(counted, request.at + facts.lateness());
    facts.known(sent, request.member).contains(request.at)
        && facts.is_calm(since)
        && facts.configured(second, request.member).must.covers(since)
        && facts.escalations(alert).filter(|at| *at < since.until).count() == 1
        && facts.states[alert].iter().all(|it| it.notifiable.must.covers(since))
        && !interruptions(&path).or(&facts.cluster.reloading[path.member]).overlaps(since)
        && !path.state.acknowledged.may.overlaps(Span::new(counted, sent.at))
        && !facts.attempts(first, alert).any(|it| since.contains(it.at) && !facts.is_confirmed(it))
        && !facts.attempts(second, alert).any(|it| it.at <= request.at && it.fires(alert))
        && !next.may_wait_for_service(Span::new(counted, request.at))
}
