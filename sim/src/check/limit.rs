//! Limits: a process exceeds no limit, and sends a summary at most once a minute (rule 11).

use super::Findings;
use crate::{
    facts::Facts,
    rules,
    schedule::{Attempt, Layout, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for webhook in 0..facts.schedule.webhooks.len() {
        let Some((count, per)) = facts.schedule.limit(facts.role(webhook)) else { continue };
        for member in 0..facts.schedule.members {
            let own =
                facts.run.attempts.iter().filter(|it| (it.webhook, it.member) == (webhook, member));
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
            let is_first = |it: &Attempt| {
                let last = own.clone().rfind(|old| old.at < it.at && old.group == it.group);
                !lost.may.overlaps(Span::new(last.map_or(0.0, |it| it.at), it.at))
                    && !own.clone().any(|old| {
                        old.at < it.at && old.group == it.group && !facts.is_confirmed(old)
                    })
            };
            let firing =
                own.clone().filter(|it| !it.is_summary && !it.reason.ends_with("resolved"));
            let counted: Vec<_> = firing.filter(|it| is_first(it)).collect();
            spaced(facts, "limit: the excess is not sent alone", &counted, (count, per), found);
        }
    }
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
