//! False pages: a destination that has got an alert is not paged for it again once it is over,
//! whatever reloads have done to groups, receivers and steps meanwhile (rule 1).

use super::Findings;
use crate::{
    facts::{Facts, Update},
    rules,
    schedule::{Attempt, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let all = facts.run.attempts.iter().chain(&facts.run.old_summaries);
    // Steps, rounds and fallbacks can owe a destination several pages for one firing.
    let routed =
        all.filter(|sent| sent.response.is_success() && facts.role(sent.webhook).is_routed());
    for sent in routed {
        for &alert in sent.firing.iter().filter(|alert| is_over(facts, sent, **alert)) {
            let mut earlier = facts.arrivals(sent.webhook, alert);
            let holds = !earlier.any(|earlier| must_count(facts, earlier, sent, alert));
            found.require(
                facts,
                "false page: an alert that is over wakes nobody twice",
                (sent, alert),
                holds,
            );
        }
    }
}

/// Returns whether an alert has ended at every member, so long before a message that a flush must
/// have seen that.
fn is_over(facts: &Facts<'_>, sent: &Attempt, alert: usize) -> bool {
    let margin = facts.tick() + facts.lateness() + rules::CLOCK_SKEW_MAX;
    let recently = facts.decided(sent).widened(margin, 0.0);
    !facts.anywhere(alert, |state| &state.firing.kept.may).overlaps(recently)
}

/// Returns whether an `earlier` message has taken the last firing of an alert to the destination of
/// a `later` one, and the sender of that must know it.
fn must_count(facts: &Facts<'_>, earlier: &Attempt, later: &Attempt, alert: usize) -> bool {
    let between =
        Span::new(facts.decided(earlier).from, later.at).widened(2.0 * facts.cluster.skew, 0.0);
    let has_fired_since = facts.states[alert].iter().any(|state| {
        let starts_since = |post: &Update| between.contains(post.times.from);
        state.firing.may_start_in(between) || state.firing.posts.iter().any(starts_since)
    });
    // Its page must have been made after that knowledge, and at a member that has kept it.
    let spread_at = facts.finished(earlier) + facts.cluster.gossip_time(earlier.at);
    earlier.fires(alert)
        && earlier.is_redirected == later.is_redirected
        && spread_at < facts.decided(later).from
        && !has_fired_since
        && facts.known(earlier, later.member).covers(Span::new(spread_at, later.at))
}
