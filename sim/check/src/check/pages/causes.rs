//! A page goes only to its own recipients, to none of them early, and to none once it is answered.

use super::PagePath;
use crate::{
    check::Findings,
    facts::{Facts, PROCESSING},
    run::PageAttempt,
    schedule::{Paging, Recipient, Span},
};

/// Checks that pages and other alerts keep to their receivers, and that a page has only the alerts
/// that its response lists.
pub(super) fn check_addresses(facts: &Facts<'_>, paging: &Paging, found: &mut Findings) {
    for sent in &facts.run.page_attempts {
        let is_requested = sent.page.is_some_and(|index| {
            let (page, receipt) = (&paging.pages[index], &facts.run.pages[index]);
            let group = sent.original.map(|alert| facts.schedule.alerts[alert].group);
            let is_copied =
                |alert| !receipt.page.is_confirmed || receipt.originals.contains(&alert);
            receipt.page.may_exist && group == page.copies && sent.original.is_none_or(is_copied)
        });
        let holds = is_requested && sent.recipient.is_some();
        let name = "pages: only a requested page reaches only its recipients";
        found.case(name, sent.at, holds, || facts.run.describe_page(sent));
    }
}

pub(super) fn check(path: &PagePath<'_>, found: &mut Findings) {
    let PagePath { facts, alert, recipient, .. } = *path;
    let margin = 2.0 * facts.cluster.skew + PROCESSING;
    for sent in alert.attempts(recipient).filter(|sent| sent.fires) {
        let (member, decided) = (sent.member, path.decided(sent));
        // Once one page is overdue, others join its digest without waiting as long (rule 7).
        let joins =
            recipient == Recipient::Fallback && sent.is_listed && has_overdue_page(path, sent);
        let after = if joins { 0.0 } else { path.after() };
        let due_at = (alert.page.at + after * 0.998).max(path.shift().from) - margin;
        let is_on_duty = sent.is_listed || decided.from < path.shift().until + margin;
        let holds = sent.at >= due_at && is_on_duty && may_have_failed(path, sent);
        path.case(found, "pages: only a due recipient is paged", (member, decided), holds);
        if sent.is_listed {
            continue;
        }
        let is_answered = alert.answered[member].must.covers(decided);
        path.case(found, "pages: an answered page is not sent", (member, decided), !is_answered);
        // A page that has ended before its first delivery is still delivered (rule 1).
        let has_it = alert
            .deliveries(recipient)
            .any(|earlier| earlier.fires && path.known(earlier, member).covers(decided));
        let running = alert.ended[member].and(&facts.cluster.ready[member]);
        let is_over = running.covers(decided.widened(facts.tick() + facts.lateness(), 0.0));
        path.case(
            found,
            "pages: an ended page is not sent again",
            (member, decided),
            !(has_it && is_over),
        );
    }
}

/// Returns whether the request of an attempt has a page that is older than the fallback's `after`.
fn has_overdue_page(path: &PagePath<'_>, sent: &PageAttempt) -> bool {
    let all = path.facts.run.page_attempts.iter();
    let together = all.filter(|other| (other.at, other.recipient) == (sent.at, sent.recipient));
    let mut pages = together.filter_map(|other| other.page);
    pages.any(|index| path.paging.pages[index].at + path.after() <= sent.at + PROCESSING)
}

/// Returns whether the receiver may have lacked the page, if an attempt goes to its fallback.
fn may_have_failed(path: &PagePath<'_>, sent: &PageAttempt) -> bool {
    let since = Span::new(path.alert.page.at, sent.at);
    path.recipient != Recipient::Fallback
        || path.failing(Recipient::First).overlaps(since)
        || !path.facts.cluster.ready.iter().all(|ready| ready.covers(since))
}
