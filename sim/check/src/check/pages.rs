//! Pages by hand: a page reaches its receiver and nobody else, escalates until it is answered, and
//! ends when it has a cause to.
//!
//! The other invariants know nothing of pages. So they demand that a page changes nothing for its
//! originals, and that their acknowledgements, mutes and steps are as without it.

mod arrival;
mod causes;
mod ending;

use super::Findings;
use crate::{
    facts::{Facts, PROCESSING, PageAlert},
    rules,
    run::PageAttempt,
    schedule::{Paging, Recipient, Response, Span, Times},
};

/// The way of an alert of a page to a recipient.
#[derive(Clone, Copy)]
struct PagePath<'a> {
    facts: &'a Facts<'a>,
    paging: &'a Paging,
    alert: &'a PageAlert<'a>,
    recipient: Recipient,
}

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let Some(paging) = &facts.schedule.paging else { return };
    let alerts = facts.page_alerts();
    causes::check_addresses(facts, paging, found);
    arrival::check_refusals(facts, paging, &alerts, found);
    for alert in &alerts {
        for &recipient in paging.webhooks.keys() {
            let path = PagePath { facts, paging, alert, recipient };
            arrival::check(&path, found);
            causes::check(&path, found);
            ending::check(&path, &alerts, found);
        }
    }
}

impl PagePath<'_> {
    /// Returns how long after its start an unanswered page is due at the recipient.
    fn after(&self) -> f64 {
        match self.recipient {
            Recipient::First | Recipient::Successor => 0.0,
            Recipient::Step | Recipient::Fallback => self.paging.after,
        }
    }

    /// Returns when the recipient is on duty, by an exact clock.
    fn shift(&self) -> Span {
        match (self.recipient, self.paging.handoff) {
            (Recipient::First, Some(until)) => Span { until, ..Span::ALWAYS },
            (Recipient::Successor, Some(from)) => Span { from, ..Span::ALWAYS },
            _ => Span::ALWAYS,
        }
    }

    /// Returns when the webhook of a recipient fails.
    fn failing(&self, recipient: Recipient) -> Times {
        self.paging.webhooks[&recipient].faults.iter().map(|fault| fault.span).collect()
    }

    /// Returns when nothing delays a member's notification to the recipient: the member has
    /// settled and does not reload, and the retries after the last fault are over.
    fn undelayed(&self, member: usize) -> Times {
        let Self { facts, paging, recipient, .. } = *self;
        let hang = match recipient {
            Recipient::Fallback => rules::FALLBACK_TIMEOUT,
            _ => facts.flush_timeout() + facts.lateness(),
        };
        let retries = paging.webhooks[&recipient].faults.iter().map(|fault| {
            let in_flight = if fault.response == Response::Hang { hang } else { 0.0 };
            fault.span.widened(0.0, in_flight + rules::RETRY_INTERVAL_MAX)
        });
        (facts.cluster.ready[member].minus(&facts.cluster.reloading[member]))
            .minus(&retries.collect())
    }

    /// Returns the period in which the content of an attempt was decided.
    fn decided(&self, sent: &PageAttempt) -> Span {
        let sent_at = sent.at - self.facts.schedule.latency;
        let pause = self.facts.cluster.paused[sent.member].around(sent_at - PROCESSING);
        Span::new(pause.map_or(sent_at, |pause| pause.from) - PROCESSING, sent_at + 0.002)
    }

    /// Returns when a member must know of a delivery.
    fn known(&self, sent: &PageAttempt, member: usize) -> Times {
        let (cluster, finished) = (&self.facts.cluster, sent.at + self.facts.schedule.latency);
        if !sent.is_answered || cluster.paused[sent.member].contains(finished) {
            return Times::default();
        }
        cluster.spread(sent.member, finished).swap_remove(member)
    }

    /// Counts a case of a check, and records a violation unless it `holds`.
    fn case(
        &self,
        found: &mut Findings,
        name: &'static str,
        (member, period): (usize, Span),
        holds: bool,
    ) {
        found.case(name, period.until, holds, || {
            let PageAlert { index, original, may_end_at, answered, ended, .. } = self.alert;
            format!(
                "{} from m{member} to {:?} in {period:?}\n            it may end at \
                 {may_end_at:.3}, has ended in {:?}, and is answered in {:?}",
                self.facts.run.page_label(Some(*index), *original),
                self.recipient,
                ended[member],
                answered[member].must,
            )
        });
    }
}
