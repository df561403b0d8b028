//! Calls: a due alert is in the next call or the one after it, no call is placed into another, and
//! an acknowledgement suspends a call (rule 11).

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    delivery::expect_shown,
    flush, limit,
};
use crate::{
    facts::{Facts, PROCESSING},
    rules,
    schedule::{Attempt, CALL_LENGTH, Medium, Role, Span},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for webhook in (0..facts.schedule.webhooks.len()).filter(|it| facts.is_phone(*it)) {
        overlaps(facts, webhook, found);
    }
    for it in facts.run.attempts.iter().filter(|it| facts.is_phone(it.webhook)) {
        let Some(&first) = it.firing.first().filter(|_| it.resolved.is_empty()) else { continue };
        let holds = !it.firing.iter().all(|alert| {
            let state = &facts.states[*alert][it.member];
            state.acknowledged.must.and(&state.firing.valid.must).covers(facts.decided(it))
        });
        found.require(facts, "calls: none is about acknowledged alerts", (it, first), holds);
        if it.is_lost {
            it.firing.iter().for_each(|alert| unanswered(facts, it, *alert, found));
        }
    }
    for path in paths(facts, Role::is_routed).iter().filter(|it| facts.is_phone(it.webhook)) {
        let flushes = flush::times(path);
        for end in path.state.acknowledged.may.iter().map(|it| Span::new(it.until, it.until)) {
            let was_found = |it: &Span| {
                it.until < end.from
                    && flush::findable(path).covers(Span::new(it.from, end.until + PROCESSING))
            };
            // An acknowledgement that the member has lost ends unnoticed.
            let was_known = path.state.acknowledged.must.overlaps(end.widened(1.0, 0.0));
            if was_known && flushes.iter().any(was_found) {
                expect_shown(path, "calls: due again after an acknowledgement", end, found);
            }
        }
    }
}

/// Requires that a member places at most one call without an alert that is `due` at its phone.
pub(super) fn expect_in_two_calls(
    path: &Path<'_>,
    (due, met_at): (Span, f64),
    waiver: impl Fn(Span) -> Option<Allowance>,
    found: &mut Findings,
) {
    let Path { facts, webhook, alert, member, .. } = *path;
    let turn = due.until + member as f64 * facts.settings.peer_timeout;
    let calls = placed(facts, webhook).into_iter();
    let mut later = calls.filter(|it| it.member == member && facts.decided(it).from > turn);
    if let Some(second) = later.nth(1) {
        let waiting = Span::new(due.from, second.at);
        let holds = met_at <= second.at
            || found.excuses(waiver(waiting).or_else(|| path.wait_besides_calls(waiting)));
        found.require(
            facts,
            "calls: a due alert is in one of the next two",
            (second, alert),
            holds,
        );
    }
}

/// Returns the longest time for which the running call and two more can keep a phone busy.
pub(super) fn wait_max(facts: &Facts<'_>, webhook: usize) -> f64 {
    let length = facts.schedule.webhooks[webhook].call_length.unwrap_or(CALL_LENGTH);
    3.0 * (length.max(rules::CALL_TIME_MAX) + rules::LATENESS_MAX)
}

/// Returns until when a request can make its phone count as busy.
pub(super) fn busy_until(facts: &Facts<'_>, call: &Attempt) -> f64 {
    // A request that fails takes the phone only until its response.
    if !call.response.is_success() {
        return facts.finished(call);
    }
    let end = call.rings_until.unwrap_or(call.at);
    let is_polled = facts.is_calm(Span::new(call.at, end + rules::REPLY_TIME));
    let noticed = end + if is_polled { rules::REPLY_TIME } else { rules::CALL_TIME_MAX };
    noticed.max(call.at + rules::CALL_TIME_MAX)
}

/// An alert is due again once the receipt of its unanswered call is read.
fn unanswered(facts: &Facts<'_>, call: &Attempt, alert: usize, found: &mut Findings) {
    let path = Path::new(facts, call.webhook, alert, call.member);
    let read = call.rings_until.unwrap_or(call.at) + rules::REPLY_TIME;
    let due = Span::new(facts.decided(call).from, read);
    let is_firing = facts.states[alert].iter().all(|it| it.notifiable.must.covers(due));
    if is_firing && facts.is_calm(due) {
        let met_at = facts.next_firing(call.webhook, alert, call.at + 0.001);
        let waiver = |it| path.withdrawal(it).or_else(|| path.interruption(read, it));
        expect_in_two_calls(&path, (due, met_at), waiver, found);
    }
}

fn overlaps(facts: &Facts<'_>, webhook: usize, found: &mut Findings) {
    let calls = placed(facts, webhook);
    for (index, call) in calls.iter().enumerate() {
        let Some(last) = calls[..index].iter().rfind(|it| it.rings_until.is_some()) else {
            continue;
        };
        // Two members can dial before either has heard of the other's call.
        let is_known = last.member == call.member
            || call.at > facts.finished(last) + facts.cluster.gossip_time(last.at);
        if is_known && limit::is_healthy(facts, last, call) {
            // After a timeout, the member cannot know whether the phone has rung.
            let has_timed_out = !facts.is_confirmed(last)
                && facts.finished(last) - facts.decided(last).from >= rules::FLUSH_TIMEOUT_MIN;
            let holds = call.rings_until.is_some()
                || found.excuses(has_timed_out.then_some(Allowance::Unconfirmed));
            found.case("calls: they do not overlap", call.at, holds, || facts.run.describe(call));
        }
    }
}

/// Returns the calls that the service has accepted, with one part of each summary.
fn placed<'a>(facts: &Facts<'a>, webhook: usize) -> Vec<&'a Attempt> {
    let own = facts.run.attempts.iter().filter(|it| it.webhook == webhook);
    let mut calls = Vec::from_iter(own.filter(|it| it.response.is_success()));
    calls.dedup_by_key(|it| (it.at, it.member));
    calls
}

impl Facts<'_> {
    /// Returns whether a webhook takes calls.
    pub(super) fn is_phone(&self, webhook: usize) -> bool {
        self.schedule.webhooks[webhook].medium == Medium::Call
    }
}
