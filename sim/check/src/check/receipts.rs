//! Receipts: the page in a lost SMS or an unanswered call is sent again, the SMS once per flush.
//! That of an alert which has resolved gets one more attempt. `duplicates` checks that no other is.

use super::{
    Allowance, Findings, calls, deadline::Path, limit::is_follow_up, old_pages::is_behind,
};
use crate::{
    facts::Facts,
    rules,
    schedule::{Attempt, Role, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for lost in facts.run.attempts.iter().filter(|sent| sent.is_lost && !sent.only_resolves()) {
        if !facts.is_phone(lost.webhook) {
            once_per_flush(facts, lost, found);
        }
        let span = retry_period(facts, lost);
        if span.until > facts.schedule.end
            || !facts.is_calm(span)
            || has_failed_request(facts, facts.role(lost.webhook), span)
        {
            continue;
        }
        for &alert in &lost.firing {
            if stays_wanted(facts, lost.webhook, alert, span) {
                let path = Path::new(facts, lost.webhook, alert, lost.member);
                let holds = facts.next_firing(lost.webhook, alert, lost.at + 0.001) <= span.until
                    || found.excuses(path.regains_old_entry(span).then_some(Allowance::Reload));
                found.require(facts, "receipts: a lost page is sent again", (lost, alert), holds);
            } else {
                last_attempt(facts, lost, alert, span, found);
            }
        }
    }
}

/// Returns the period from the decision on a lost message until its retry must have arrived.
fn retry_period(facts: &Facts<'_>, lost: &Attempt) -> Span {
    let limit = facts.schedule.limit(facts.role(lost.webhook));
    let summaries = limit.map_or(0.0, |_| 2.0 * rules::SUMMARY_INTERVAL);
    let calls =
        if facts.is_phone(lost.webhook) { calls::wait_max(facts, lost.webhook) } else { 0.0 };
    let takes = rules::REPLY_TIME + 2.0 * facts.tick() + facts.lateness() + summaries + calls;
    Span::new(facts.decided(lost).from, lost.at + takes + 2.0 * facts.cluster.skew)
}

/// Returns whether any request to a receiver fails during a period.
fn has_failed_request(facts: &Facts<'_>, role: Role, span: Span) -> bool {
    let mut own = facts.run.attempts.iter().filter(|attempt| facts.role(attempt.webhook) == role);
    own.any(|attempt| {
        facts.finished(attempt) > span.from
            && attempt.at < span.until
            && !attempt.response.is_success()
    })
}

/// Returns whether every member must want to page a webhook for an alert during a whole period.
fn stays_wanted(facts: &Facts<'_>, webhook: usize, alert: usize, span: Span) -> bool {
    let role = facts.role(webhook);
    facts.states[alert].iter().enumerate().all(|(member, state)| {
        state.notifiable.must.minus(&state.acknowledged.may).covers(span)
            && !state.warming.may.overlaps(span)
            && facts.configured(webhook, member).must.covers(span)
            && (role.is_routed()
                || facts.duties(role, member).iter().any(|duty| duty.shifts.must.covers(span)))
    })
}

/// Requires one more attempt within a calm `span` if the first message about an alert is
/// lost and the alert then stays resolved.
fn last_attempt(facts: &Facts<'_>, lost: &Attempt, alert: usize, span: Span, found: &mut Findings) {
    let role = facts.role(lost.webhook);
    let is_wanted = facts.states[alert].iter().enumerate().all(|(member, state)| {
        state.firing.valid.must.overlaps(facts.decided(lost))
            && !state.firing.kept.may.contains(span.until)
            && !state.muted.may.overlaps(span)
            && !state.acknowledged.may.overlaps(span)
            && !state.warming.may.overlaps(span)
            && facts.configured(lost.webhook, member).must.covers(span)
            && !facts.cluster.reloading[member].overlaps(span)
            && (role.is_routed() || facts.on_duty(role, member).must.covers(span))
    });
    let is_first = facts.previous(lost, alert).is_none_or(|earlier| !earlier.fires(alert));
    if is_wanted && is_first {
        let webhooks = (0..facts.schedule.webhooks.len())
            .filter(|other| *other == lost.webhook || is_behind(facts.role(*other), role));
        let next_at = |webhook| {
            let from = if webhook == lost.webhook { lost.at + 0.001 } else { 0.0 };
            facts
                .next_firing(webhook, alert, from)
                .min(facts.next_old_summary(webhook, alert, from))
        };
        let holds = webhooks.map(next_at).any(|at| at <= span.until);
        found.require(
            facts,
            "receipts: a lost page that has resolved gets one more attempt",
            (lost, alert),
            holds,
        );
    }
}

/// Returns the period from the decision on a message until working polls have read its receipt.
pub(super) fn awaited(facts: &Facts<'_>, message: &Attempt) -> Span {
    let ended = message.rings_until.unwrap_or(message.at).max(facts.finished(message));
    Span::new(facts.decided(message).from, ended + rules::REPLY_TIME)
}

/// Checks the retries by the sender of a lost SMS, while the alerts of its group do not change.
fn once_per_flush(facts: &Facts<'_>, lost: &Attempt, found: &mut Findings) {
    let Some(&alert) = lost.firing.first() else { return };
    let span = Span::new(lost.at, lost.at + 0.9 * facts.settings.group_interval);
    let around = span.widened(facts.lateness(), 0.0);
    let is_steady = |sibling: usize| {
        let state = &facts.states[sibling][lost.member];
        state.notifiable.must.minus(&state.acknowledged.may).covers(around)
            || !state.firing.kept.may.overlaps(around.widened(facts.tick(), 0.0))
    };
    if facts.is_calm(around)
        && !facts.cluster.reloading[lost.member].overlaps(around)
        && facts.siblings(alert).all(is_steady)
    {
        let own = facts.deliveries(lost.webhook, alert).filter(|sent| sent.member == lost.member);
        let retries = own.clone().filter(|sent| sent.at > lost.at && span.contains(sent.at));
        // Steps and rounds go to all numbers, and are not counted.
        let count = retries.filter(|retry| is_follow_up(facts, retry)).count();
        // A retry must not cause the flush for the next one. The timer of a step may add one, and
        // so may each further round.
        let round = facts.schedule.rota.as_ref().and_then(|rota| rota.repeat);
        let timers = 1 + round.map_or(0, |period| (span.length() / period) as usize);
        let mut flushes = facts.flushes(lost.webhook, alert, lost.member);
        flushes.retain(|flush| {
            let offset = facts.schedule.clock_offset(lost.member, flush.until);
            let exact = flush.widened(offset - facts.cluster.skew, -offset - facts.cluster.skew);
            flush.overlaps(span)
                && !own.clone().any(|sent| exact.contains(facts.finished(sent) - 0.001))
        });
        found.require(
            facts,
            "receipts: one retry per flush",
            (lost, alert),
            count <= flushes.len() + timers,
        );
    }
}
