//! A page ends at those who have got it: after a request, after its acknowledgement has run out,
//! and after its original. It does not end without one of these causes.

use super::PagePath;
use crate::{
    check::{Allowance, Findings, findings::first},
    facts::{NEVER, PageAlert},
    rules,
    schedule::{Layout, Recipient, Span, Times},
};

/// `all` has the alerts of all pages.
pub(super) fn check(path: &PagePath<'_>, all: &[PageAlert<'_>], found: &mut Findings) {
    let PagePath { paging, alert, recipient, .. } = *path;
    let sends_resolved = paging.webhooks[&recipient].send_resolved;
    for sent in alert.attempts(recipient).filter(|sent| !sent.fires) {
        let holds = sends_resolved && sent.at >= alert.may_end_at;
        let case = (sent.member, path.decided(sent));
        path.case(found, "resolution: a page does not end without a cause", case, holds);
    }
    if sends_resolved {
        expect_resolution(path, all, found);
    }
}

/// Requires the resolution after the last firing notification, from each member that has had the
/// alert, and knows of that notification and of the end.
fn expect_resolution(path: &PagePath<'_>, all: &[PageAlert<'_>], found: &mut Findings) {
    let PagePath { facts, paging, alert, recipient } = *path;
    let Some(last) = alert.deliveries(recipient).rfind(|sent| sent.fires) else { return };
    let resolution = alert.deliveries(recipient).find(|sent| sent.at >= last.at && !sent.fires);
    let met_at = resolution.map_or(NEVER, |sent| sent.at);
    let digest = if recipient == Recipient::Fallback { rules::FALLBACK_INTERVAL } else { 0.0 };
    let takes = facts.tick() + facts.lateness() + digest;
    for member in 0..facts.schedule.members {
        let raised = alert.open(facts, member).and(&facts.cluster.ready[member]);
        let raised =
            raised.lasting(2.0 * rules::RUNNING_PRECISION).next(0.0) + rules::RUNNING_PRECISION;
        let had_at = if last.member == member { last.at } else { raised };
        let has_alert =
            Times::between(had_at, facts.cluster.lost_at(member, had_at).min(facts.schedule.end));
        let able = has_alert.and(&path.known(last, member)).and(&path.undelayed(member));
        let Some(period) = alert.ended[member].and(&able).lasting(takes).iter().next() else {
            continue;
        };
        // An end is sent at once. One that has had to wait goes with the next flush.
        let is_at_once = able.covers(period.widened(facts.tick(), 0.0));
        let period = Span::new(
            period.from,
            period.from + takes - if is_at_once { facts.tick() } else { 0.0 },
        );

        let has_duty = recipient == Recipient::Step || paging.handoff.is_some();
        let holds_group = |other: &PageAlert<'_>| {
            other.index == alert.index && !other.ended[member].covers(period)
        };
        let regrouped =
            facts.cluster.with_config(member, |config| config.layout == Layout::Regrouped);
        let is_regrouped =
            regrouped.may.minus(&regrouped.must).overlaps(Span::new(last.at, period.until));
        let holds = met_at <= period.until
            || found.excuses(first([
                (Allowance::GroupFiring, has_duty && all.iter().any(holds_group)),
                (Allowance::Reload, is_regrouped),
            ]));
        path.case(found, "resolution: a page ends", (member, period), holds);
    }
}
