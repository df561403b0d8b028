//! Muting: no notification has an alert that its sender must know to be muted, or an undelivered
//! one that the warm-up holds.

use super::Findings;
use crate::facts::Facts;

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for it in &facts.run.attempts {
        let decided = facts.decided(it);
        for alert in it.alerts().filter(|alert| it.fires(*alert) || !facts.settings.resolve_muted) {
            let state = &facts.states[alert][it.member];
            let is_muted = state.muted.must.covers(decided);
            found.require(facts, "muting: a muted alert is not sent", (it, alert), !is_muted);
            if it.fires(alert) && facts.previous(it, alert).is_none() {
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
