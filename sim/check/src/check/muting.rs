//! Muting: no notification has an alert that its sender must know to be muted, or an undelivered
//! one that the warm-up holds.

use super::{Allowance, Findings, findings::first};
use crate::{
    facts::Facts,
    schedule::{Attempt, Span},
};

/// On a steady link, the halves of an edit arrive within a tenth of a second. With this
/// `group_interval` or more, a flush in between is taken for an extra one, which is forbidden.
const SPARSE_FLUSHES: f64 = 60.0;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in &facts.run.attempts {
        let decided = facts.decided(it);
        for alert in it.alerts().filter(|alert| it.fires(*alert) || !facts.settings.resolve_muted) {
            let state = &facts.states[alert][it.member];
            let is_muted =
                state.muted.must.covers(decided) && !found.excuses(half_edit(facts, it, alert));
            found.require(facts, "muting: a muted alert is not sent", (it, alert), !is_muted);
            // A follow-up to one number also lists the acknowledged alerts of the others.
            let is_listed = || {
                state.acknowledged.may.overlaps(decided)
                    && facts
                        .other_numbers(it.webhook)
                        .any(|other| facts.shown(other, alert, decided.from).is_some())
            };
            if it.fires(alert) && facts.previous(it, alert).is_none() && !is_listed() {
                let is_held = state.warming.must.covers(decided);
                found.require(
                    facts,
                    "muting: the warm-up holds older targets",
                    (it, alert),
                    !is_held,
                );
            }
        }
    }
}

/// Returns whether the sender of an attempt may have had only the expiry of an edited silence.
pub(super) fn half_edit(facts: &Facts<'_>, attempt: &Attempt, alert: usize) -> Option<Allowance> {
    let (schedule, decided) = (facts.schedule, facts.decided(attempt));
    let silences = schedule
        .silences
        .iter()
        .filter(|it| it.member != attempt.member && it.selector.matches(&schedule.alerts[alert]));
    let mut edits = silences.flat_map(|silence| {
        silence.edits.iter().map(|(at, _)| {
            // A one-way partition can pass the packet with the expiry, but not the stream after it.
            let known = facts.cluster.spread(silence.member, *at)[attempt.member].next(*at);
            Span::new(
                *at,
                known.max(at + facts.cluster.gossip_time(*at)) + 2.0 * facts.cluster.skew,
            )
        })
    });
    let last = facts.attempts(attempt.webhook, alert).rfind(|it| it.at < attempt.at);
    let interval = facts.settings.group_interval;
    let flushes = facts.flushes(attempt.webhook, alert, attempt.member);
    let may_be_regular = flushes.iter().any(|it| it.widened(-interval, interval).overlaps(decided))
        || facts.settings.group_interval < SPARSE_FLUSHES
        || schedule.link.jitter > 0.001
        || last.is_some_and(|it| !it.response.is_success());
    first([(Allowance::SilenceEdit, may_be_regular && edits.any(|it| it.overlaps(decided)))])
}
