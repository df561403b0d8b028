//! Checks that no alert is notified that was muted throughout the decision to send it.

use std::time::Duration;

use crate::swarm::{
    analysis::seconds,
    deliveries::{Deliveries, SentStatus},
    findings::Findings,
    runner::Runner,
    truth::Span,
};
use crate::timing;

pub(super) fn check(runner: &Runner, deliveries: &Deliveries<'_>, findings: &mut Findings) {
    for alert in &runner.truth.alerts {
        let source = runner.source(alert);
        let resolves_muted = runner.mix.settings.resolve_muted;
        let statuses =
            deliveries.statuses(&alert.label()).iter().filter(|sent| sent.fires || !resolves_muted);
        for sent in statuses {
            let host = sent.from.0 as usize;
            let age = runner.age_max(deliveries, host, sent.at);
            let decided = Span { from: sent.at, until: sent.at }.widened(age, Duration::ZERO);
            let by = match (is_silenced(runner, &alert.name, sent, decided), source) {
                (true, _) => "NOT SILENCED",
                (false, Some(source)) if is_inhibited(runner, source, host, decided) => {
                    "NOT INHIBITED"
                }
                _ => continue,
            };
            findings.problems.push(format!(
                "{by}: {} told to {} by {:?} at {:.1}",
                alert.label(),
                deliveries.integration.server,
                sent.from,
                seconds(runner, sent.at)
            ));
        }
    }
}

/// Returns whether a host had to honour a silence throughout a period. The host that acknowledged
/// it must do so from then on, the others once all faults have healed.
fn is_silenced(runner: &Runner, name: &str, sent: &SentStatus, decided: Span) -> bool {
    runner.truth.silences.iter().filter(|silence| silence.name == name).any(|silence| {
        let Some(acknowledged_at) = silence.acknowledged_at else { return false };
        // A clock that is behind begins it late.
        let begins_late = timing::SLACK + runner.truth.skew * 2;
        let known = if silence.by == sent.from {
            acknowledged_at
        } else {
            acknowledged_at.max(runner.healed_at) + begins_late
        };
        // A clock that is ahead ends it early.
        let obeyed = Span { from: known, until: silence.span.until };
        obeyed.holds(decided.widened(Duration::ZERO, runner.truth.skew))
    })
}

/// Returns whether the inhibiting alert was firing at a host throughout a period.
fn is_inhibited(runner: &Runner, source: usize, host: usize, decided: Span) -> bool {
    let member = &runner.members[host];
    member.firing(source).iter().any(|span| span.holds(decided))
        && ![decided.from, decided.until].into_iter().any(|at| member.has_expired(source, at))
}
