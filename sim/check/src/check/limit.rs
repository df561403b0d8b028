//! Limits: a process exceeds no limit, and sends a summary at most once a minute. A healthy cluster
//! sends as few summaries (rule 11).

use super::{Findings, calls, deadline::Path, escalation::may_fall_due};
use crate::{
    facts::{Facts, NEVER, State},
    rules,
    schedule::{Attempt, Layout, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    // The notifications of a fallback receiver are free.
    for webhook in (0..facts.schedule.webhooks.len()).filter(|it| !facts.role(*it).is_fallback()) {
        let Some((count, per)) = facts.schedule.limit(facts.role(webhook)) else { continue };
        healthy(facts, webhook, found);
        for member in 0..facts.schedule.members {
            let own =
                facts.run.attempts.iter().filter(|it| (it.webhook, it.member) == (webhook, member));
            let own = Vec::from_iter(own.filter(|it| !is_follow_up(facts, it)));
            let own = own.iter().copied();
            let mut summaries: Vec<_> =
                own.clone().filter(|it| it.is_summary && facts.is_confirmed(it)).collect();
            summaries.dedup_by_key(|it| it.at);
            spaced(
                facts,
                "limit: one summary a minute",
                &summaries,
                (1, rules::SUMMARY_INTERVAL),
                found,
            );

            // Retries are free. The attempts to a wrong address are not recorded.
            let lost = facts
                .cluster
                .with_config(member, |it| webhook == 0 && it.layout == Layout::WrongAddress);
            let is_call = facts.is_phone(webhook);
            let is_first = |it: &Attempt| {
                let last = own.clone().rfind(|old| old.at < it.at && old.group == it.group);
                // A call that got the busy tone or no answer is placed again, by any member that
                // has not heard of a later one.
                let is_earlier = |old: &&Attempt| {
                    (old.webhook, old.group) == (webhook, it.group) && old.at < it.at
                };
                let calls = facts.run.attempts.iter().filter(|_| is_call).filter(is_earlier);
                let is_known = |old: &&Attempt| {
                    old.member == member
                        || facts.known(old, member).contains(facts.decided(it).from)
                };
                let known = calls.clone().rfind(is_known).map_or(0.0, |old| old.at);
                !lost.may.overlaps(Span::new(last.map_or(0.0, |it| it.at), it.at))
                    && last.is_none_or(|it| facts.is_confirmed(it))
                    && calls
                        .filter(|old| old.at >= known)
                        .all(|old| old.rings_until.is_some() && !old.is_lost)
            };
            let firing = own.clone().filter(|it| !it.is_summary && !it.only_resolves());
            let counted: Vec<_> = firing.filter(|it| is_first(it)).collect();
            spaced(facts, "limit: the excess is not sent alone", &counted, (count, per), found);
        }
    }
}

/// Returns whether an attempt is for only one of several numbers. One that has missed a message
/// gets its own retries and summaries.
pub(super) fn is_follow_up(facts: &Facts<'_>, attempt: &Attempt) -> bool {
    let alert = attempt.alerts().next().expect("a notification has alerts");
    let mut others = facts.other_numbers(attempt.webhook).flat_map(|it| facts.attempts(it, alert));
    let is_shared = |it: &Attempt| {
        (it.member, &it.firing) == (attempt.member, &attempt.firing)
            && facts.decided(it).overlaps(facts.decided(attempt))
    };
    facts.other_numbers(attempt.webhook).next().is_some() && !others.any(is_shared)
}

/// Checks the messages of all members to a webhook, for as long as nothing has failed.
fn healthy(facts: &Facts<'_>, webhook: usize, found: &mut Findings) {
    let role = facts.role(webhook);
    let all = facts.run.attempts.iter().filter(|it| facts.role(it.webhook) == role);
    let failure =
        all.clone().find(|it| !it.response.is_success() || it.is_lost).map_or(NEVER, |it| it.at);
    let own = all.filter(|it| it.webhook == webhook && it.at < failure);
    let mut summaries = Vec::from_iter(own.clone().filter(|it| it.is_summary));
    summaries.dedup_by_key(|it| (it.at, it.member));
    for pair in summaries
        .windows(2)
        .filter(|it| it[0].member < it[1].member && is_healthy(facts, it[0], it[1]))
    {
        let mut parts = own.clone().filter(|it| (it.at, it.member) == (pair[1].at, pair[1].member));
        let holds = pair[1].at - pair[0].at >= rules::SUMMARY_INTERVAL - facts.lateness()
            || parts.any(|it| it.alerts().any(|alert| was_left_out(facts, it, alert)));
        let name = "limit: a healthy cluster sends one summary a minute";
        found.case(name, pair[1].at, holds, || facts.run.describe(pair[1]));
    }
}

/// Returns whether the members could coordinate two attempts at one webhook.
pub(super) fn is_healthy(facts: &Facts<'_>, first: &Attempt, last: &Attempt) -> bool {
    let is_quick = facts.schedule.webhooks[last.webhook].response_time
        + facts.cluster.gossip_time(0.0)
        + 2.0 * facts.cluster.skew
        < facts.settings.peer_timeout / 2.0;
    let span = Span::new(first.at - facts.lateness(), last.at);
    // A member that has an alert before the others does not wait for them.
    let is_shared = |alert: usize| {
        let since =
            |it: &State| it.firing.last_post(last.at - facts.lateness()).map(|it| it.fires());
        facts.states[alert].iter().all(|it| since(it) == since(&facts.states[alert][0]))
    };
    facts.is_calm(
        span.widened(calls::wait_max(facts, last.webhook).min(span.from - 70.0).max(0.0), 0.0),
    ) && !facts.cluster.reloading[last.member].overlaps(span.widened(rules::SUMMARY_INTERVAL, 0.0))
        && (first.member == last.member
            || is_quick && first.alerts().chain(last.alerts()).all(is_shared))
}

/// Returns whether an attempt has a change or a page that has waited for a whole interval.
fn was_left_out(facts: &Facts<'_>, attempt: &Attempt, alert: usize) -> bool {
    let (valid, last) =
        (&facts.states[alert][attempt.member].firing.valid, facts.previous(attempt, alert));
    let changes = if attempt.fires(alert) { valid.may.clone() } else { valid.must.complement() };
    let waited = Span::new(
        last.map_or(0.0, |it| it.at - rules::SUMMARY_INTERVAL),
        attempt.at - rules::SUMMARY_INTERVAL,
    );
    let path = Path::new(facts, attempt.webhook, alert, attempt.member);
    let is_due_again = |since: Span| {
        since.length() > 0.0
            && (path.state.firing.may_start_in(since) || may_fall_due(&path, since))
    };
    last.is_some_and(|it| it.fires(alert)) != attempt.fires(alert) && changes.overlaps(waited)
        || attempt.fires(alert)
            && last.is_some_and(|it| is_due_again(Span { from: it.at, ..waited }))
}

/// Requires at most `count` attempts in any period of length `per` without a restart or reload.
fn spaced(
    facts: &Facts<'_>,
    name: &'static str,
    attempts: &[&Attempt],
    (count, per): (usize, f64),
    found: &mut Findings,
) {
    for (first, last) in attempts.windows(count + 1).map(|it| (it[0], it[count])) {
        let (span, cluster) = (Span::new(facts.decided(first).from, last.at), &facts.cluster);
        if cluster.running[last.member].minus(&cluster.reloading[last.member]).covers(span) {
            // A member's clock can run fast.
            found.case(name, last.at, span.length() >= per * 0.998, || facts.run.describe(last));
        }
    }
}
