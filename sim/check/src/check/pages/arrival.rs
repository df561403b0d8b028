//! An unanswered page reaches its receiver at once, and then its step, its next person, or the
//! fallback of a receiver that fails.

use super::PagePath;
use crate::{
    check::{Findings, lost_page::LOST_AFTER},
    facts::{Facts, PageAlert},
    rules,
    schedule::{PageRequest, Paging, Recipient, Span, Times},
};

pub(super) fn check(path: &PagePath<'_>, found: &mut Findings) {
    let PagePath { facts, alert, recipient, .. } = *path;
    let skew = facts.cluster.skew;
    let shift = Times::from_iter([path.shift().widened(-skew, -skew)]);
    let takes = path.after() * 1.002 + facts.lateness() + 2.0 * skew;
    for member in 0..facts.schedule.members {
        let due = alert.open(facts, member).minus(&alert.answered[member].may).and(&shift);
        let mut expect = |name, periods: Times, limit: &dyn Fn(Span) -> f64| {
            for period in periods.iter().filter(|period| period.length() >= limit(*period)) {
                let period = Span::new(period.from, period.from + limit(period));
                path.case(found, name, (member, period), shows(path, recipient, period));
            }
        };
        if recipient == Recipient::Fallback {
            // A receiver that has the page needs no fallback.
            let delivered = alert.deliveries(Recipient::First).next();
            let lacking = Times::between(0.0, delivered.map_or(facts.schedule.end, |sent| sent.at));
            let overdue = due.and(&path.undelayed(member)).and(&path.failing(Recipient::First));
            let limit = takes + facts.tick() + rules::FALLBACK_INTERVAL;
            expect("pages: a due page reaches the fallback", overdue.and(&lacking), &|_| limit);
            continue;
        }
        let accepted = due.minus(&path.failing(recipient));
        expect("lost page: a page by hand reaches its receiver", accepted, &|_| takes + LOST_AFTER);
        // Only a new page and a handoff do not wait for a flush.
        let is_fresh = |period: Span| {
            period.from <= alert.page.at + facts.cluster.gossip_time(alert.page.at)
                || period.from == path.shift().from + skew
        };
        let limit = |period| takes + if is_fresh(period) { 0.0 } else { facts.tick() };
        expect("pages: a due page is sent", due.and(&path.undelayed(member)), &limit);
    }
}

/// Checks that a member takes the answer to a page that it must have, and the request to resolve
/// it.
pub(super) fn check_refusals(
    facts: &Facts<'_>,
    paging: &Paging,
    alerts: &[PageAlert<'_>],
    found: &mut Findings,
) {
    for alert in alerts {
        let refused = &facts.run.pages[alert.index].refused;
        for (request, member, at) in paging.pages[alert.index].requests() {
            // A peer's page is raised once the member has the rest of the cluster's state.
            let has_page = alert.open(facts, member).and(&facts.cluster.ready[member]);
            if matches!(request, PageRequest::Answer | PageRequest::Resolve)
                && has_page.minus(&facts.cluster.reloading[member]).covers(Span::new(at - 2.0, at))
            {
                let text = || format!("{request:?} of page {} at m{member}", alert.index);
                found.case(
                    "pages: a member takes a reaction",
                    at,
                    !refused.contains(&request),
                    text,
                );
            }
        }
    }
}

/// Returns whether the last status that has arrived at a recipient is "firing" at some time.
fn shows(path: &PagePath<'_>, recipient: Recipient, period: Span) -> bool {
    let deliveries = path.alert.deliveries(recipient);
    let before = deliveries.clone().rfind(|sent| sent.at < period.from);
    deliveries.filter(|sent| period.contains(sent.at)).chain(before).any(|sent| sent.fires)
}
