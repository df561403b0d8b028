//! A receiver that a manual escalation names is paged at once, and only for that firing. The other
//! invariants cover its resolution, its duplicates and its mutes.

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    delivery::unknown_resolution,
    escalation::possible_ends,
    findings::first,
    manual, memory,
};
use crate::{
    facts::{Facts, NEVER, PROCESSING},
    schedule::{Attempt, Escalation, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    let is_responder: fn(Role) -> bool = |role| role == Role::Responder;
    for path in paths(facts, is_responder) {
        for request in confirmed(&path).filter(|request| request.member == path.member) {
            expect_page(&path, request, found);
        }
    }
    for (attempt, path) in memory::first_notifications(facts, is_responder) {
        let holds = has_request(&path, attempt);
        found.require(
            facts,
            "responder: only a requested firing is sent",
            (attempt, path.alert),
            holds,
        );
    }
}

/// Returns when a member must know that the responder has the alert's current firing.
pub(super) fn certain(path: &Path<'_>) -> Times {
    let (cluster, ends) = (&path.facts.cluster, possible_ends(path));
    let known = confirmed(path).map(|request| {
        let until = ends.next(request.at - 2.0 * cluster.skew - PROCESSING);
        let known = cluster.spread(request.member, request.at).swap_remove(path.member);
        known.and(&Times::between(request.at, until))
    });
    known.collect()
}

/// Returns whether the responder may be paged again within a period: by another request, or by the
/// end of an acknowledgement.
pub(super) fn may_fall_due(path: &Path<'_>, period: Span) -> bool {
    let Path { facts, alert, webhook, .. } = *path;
    let acknowledged = facts.anywhere(alert, |state| &state.acknowledged.may);
    facts.role(webhook) == Role::Responder
        && (facts.responder_requests(alert).any(|at| period.contains(at))
            || acknowledged.overlaps(period)
                && !path.state.acknowledged.must.contains(period.until))
}

/// Returns the requests whose responses list the responder for the alert.
fn confirmed<'a>(path: &Path<'a>) -> impl Iterator<Item = &'a Escalation> + use<'a> {
    let Path { facts, alert, .. } = *path;
    let all = facts.schedule.escalations.iter().zip(&facts.run.escalations);
    all.filter(move |(_, receipt)| manual::names(receipt, alert, "responder"))
        .map(|(request, _)| request)
}

/// Requires the page of a request from the member that has confirmed it.
fn expect_page(path: &Path<'_>, request: &Escalation, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let skew = 2.0 * facts.cluster.skew;
    // Like a step, the page waits for the peers' state, and for a post of a restored alert.
    let sending = state.notifiable.must.and(&facts.cluster.ready[member]);
    let sending = sending.minus(&facts.cluster.reloading[member]).minus(&state.warming.may);
    let due = sending.next(request.at) + skew;
    if due == NEVER || possible_ends(path).overlaps(Span::new(request.at - skew, due)) {
        return;
    }
    // A notification that is in flight at the request counts.
    let mut pages = facts.deliveries(webhook, alert).filter(|sent| sent.fires(alert));
    let page = pages.find(|sent| facts.finished(sent) >= request.at - skew);
    let met_at = page.map_or(NEVER, |sent| sent.at);
    path.expect(
        found,
        "responder: a request pages at once",
        Span::new(due, due),
        met_at,
        |waiting| {
            let waiting = Span::new(request.at, waiting.until);
            first([(
                Allowance::StateLost,
                facts.cluster.lost_at(member, request.at) < waiting.until,
            )])
            .or_else(|| path.withdrawal(waiting))
            .or_else(|| unknown_resolution(path, waiting))
        },
    );
}

/// Returns whether a request precedes an attempt, without an end of the firing in between that its
/// member must know: one whose resolution both the responder and the route's receiver have got.
fn has_request(path: &Path<'_>, attempt: &Attempt) -> bool {
    let Path { facts, webhook, alert, member, .. } = *path;
    let decided = facts.decided(attempt);
    let Some(requested) =
        facts.responder_requests(alert).filter(|at| *at <= decided.until).reduce(f64::max)
    else {
        return false;
    };
    let is_resolved = |receiver: usize| {
        facts.deliveries(receiver, alert).any(|sent| {
            let known = facts.known(sent, member);
            !sent.fires(alert)
                && facts.decided(sent).from > requested + 2.0 * facts.cluster.skew
                && facts.cluster.spread(sent.member, requested)[sent.member].contains(sent.at)
                && known.covers(Span::new(decided.from - facts.lateness(), decided.until))
        })
    };
    !(is_resolved(webhook) && facts.schedule.webhooks_of(Role::Primary).any(is_resolved))
}
