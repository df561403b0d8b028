//! Checks that no alert is notified that was muted throughout the decision to send it.

use std::time::Duration;

use super::{
    super::{run::Runner, truth::Span},
    Findings, Said, Told, seconds,
};
use crate::timing;

pub(super) fn check(runner: &Runner, told: &Told<'_>, findings: &mut Findings) {
    for alert in &runner.truth.alerts {
        let source = runner.source(alert);
        let wants_ends = runner.mix.settings.resolve_muted;
        let words = told.words(&alert.label()).iter().filter(|said| said.fires || !wants_ends);
        for said in words {
            let host = said.from.0 as usize;
            let age = runner.age_max(told, host, said.at);
            let decided = Span { from: said.at, until: said.at }.widened(age, Duration::ZERO);
            let by = match (is_silenced(runner, &alert.name, said, decided), source) {
                (true, _) => "NOT SILENCED",
                (false, Some(source)) if is_inhibited(runner, source, host, decided) => {
                    "NOT INHIBITED"
                }
                _ => continue,
            };
            findings.problems.push(format!(
                "{by}: {} told to {} by {:?} at {:.1}",
                alert.label(),
                told.integration.server,
                said.from,
                seconds(runner, said.at)
            ));
        }
    }
}

/// Returns whether a host had to honour a silence throughout a period. The host that acknowledged
/// it must do so from then on, the others once all faults have healed.
fn is_silenced(runner: &Runner, name: &str, said: &Said, decided: Span) -> bool {
    runner.truth.silences.iter().filter(|silence| silence.name == name).any(|silence| {
        let Some(promised) = silence.promised else { return false };
        // A clock that is behind begins it late.
        let begins_late = timing::SLACK + runner.truth.skew * 2;
        let known = if silence.by == said.from {
            promised
        } else {
            promised.max(runner.healed_at) + begins_late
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
