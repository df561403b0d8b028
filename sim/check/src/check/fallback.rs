//! Fallback: a fallback receiver gets each page that has been pending on every integration of its
//! primary receiver for `after`, and nothing earlier (rule 7).

use super::{
    Allowance, Findings,
    deadline::{Path, paths},
    delivery::unknown_resolution,
    escalation,
    findings::first,
    flush,
    group_status::FIRST,
    memory::first_notifications,
    receipts,
};
use crate::{
    facts::{Duty, Facts, NEVER, PROCESSING},
    rules,
    schedule::{Attempt, Role, Span, Times},
};

pub(super) fn check(facts: &Facts<'_>, found: &mut Findings) {
    for (it, path) in first_notifications(facts, Role::is_fallback) {
        let replaced = facts.replaced(facts.role(it.webhook), it.member);
        // Once one alert is overdue, others join without waiting as long.
        let is_overdue = |alert: usize| {
            let path = Path::new(facts, it.webhook, alert, it.member);
            escalation::lost_by_peers(&path, it).chain([it.member]).any(|member| {
                let path = Path::new(facts, it.webhook, alert, member);
                replaced.iter().any(|(primary, _)| was_overdue(&path, *primary, it.at))
            })
        };
        let holds = (0..facts.states.len()).any(is_overdue)
            || facts
                .attempts(it.webhook, path.alert)
                .any(|other| other.at < it.at && other.member != it.member);
        found.require(facts, "fallback: only after its delay", (it, path.alert), holds);
    }
    for path in paths(facts, Role::is_fallback) {
        for (primary, duties) in facts.replaced(facts.role(path.webhook), path.member) {
            if duties.is_empty() {
                overdue(&path, primary, found);
            }
            duties.iter().for_each(|duty| overdue_steps(&path, (primary, duty), found));
        }
    }
}

/// Returns whether an alert may have been pending on all integrations for `after` before a time.
fn was_overdue(path: &Path<'_>, primary: Role, at: f64) -> bool {
    let Path { facts, alert, member, state, .. } = *path;
    let after = facts.settings.fallback_after * 0.998 - 2.0 * facts.cluster.skew - PROCESSING;
    let pending =
        facts.schedule.webhooks_of(primary).fold(Times::between(0.0, at), |pending, webhook| {
            // After a delivery, the alert can become pending again with any change or failure.
            let attempts = facts.attempts(webhook, alert).map(|it| facts.decided(it).from);
            let changes = state.notifiable.may.minus(&facts.cluster.reloading[member]);
            // The end of even the shortest mute pages a person again.
            let mutes = state.muted.may.iter().filter(|_| primary.is_in_rota());
            let unattended = state.acknowledged.must.iter().chain(mutes).map(|it| it.until);
            // A round can wait for a busy phone or a summary without any attempt.
            // The fallback's notification may have waited for the member's turn since.
            let turn = member as f64 * (facts.settings.peer_timeout + rules::LEASE_PAUSE);
            let round =
                [0.0, turn].map(|wait| at - wait - after - PROCESSING).into_iter().filter(|&by| {
                    let since = Span::new(
                        facts.shown(webhook, alert, by).map_or(by, |it| it.at),
                        by + PROCESSING,
                    );
                    facts.schedule.limit(primary).is_some()
                        && escalation::may_fall_due(&Path { webhook, ..*path }, since)
                });
            let starts =
                changes.iter().map(|it| it.from).chain(attempts).chain(unattended).chain(round);
            let until = |from: f64| {
                // A resolution to a second number can have been decided before the new firing.
                let at = |it: &Attempt| {
                    if it.fires(alert) { it.at } else { facts.decided(it).from + PROCESSING }
                };
                let later = facts.deliveries(webhook, alert).filter(|it| at(it) >= from);
                // A peer whose flush has missed a short alert only reports its resolution.
                later
                    .filter(|it| {
                        it.member == member
                            || it.fires(alert)
                            || facts.shown(webhook, alert, it.at).is_some()
                    })
                    .map(|it| facts.known(it, member).next(counts_from(facts, it, alert)))
                    .find(|it| *it < NEVER)
                    .unwrap_or(NEVER)
            };
            pending.and(
                &starts.filter(|it| *it < at).map(|from| Span::new(from, until(from))).collect(),
            )
        });
    pending
        .and(&Times::between(state.notifiable.may.next(0.0), at))
        .iter()
        .any(|it| it.length() >= after)
}

/// Returns from when a delivery keeps an alert from the fallback. A call after an unanswered one
/// does so only with its receipt (rule 11).
fn counts_from(facts: &Facts<'_>, delivery: &Attempt, alert: usize) -> f64 {
    let is_redial = facts.is_phone(delivery.webhook)
        && facts.previous(delivery, alert).is_some_and(|it| facts.has_failed_receipt(it));
    if is_redial { delivery.at + rules::CALL_TIME_MAX } else { 0.0 }
}

/// Checks the first time in each firing at which an alert is pending on every integration.
fn overdue(path: &Path<'_>, primary: Role, found: &mut Findings) {
    let Path { facts, webhook, alert, member, state } = *path;
    let primaries = || facts.schedule.webhooks_of(primary);
    let flushes = if primary == Role::Primary { flush::times(path) } else { Vec::new() };
    for span in state.notifiable.must.iter() {
        let is_own = |it: &&Attempt| it.member == member && span.contains(it.at) && it.fires(alert);
        let flushed = flushes.iter().filter(|it| span.contains(it.from)).map(|it| it.until);
        let flushed = flushed.fold(NEVER, f64::min);
        let pending_at = |primary: usize| {
            let lacks = |at: f64| {
                facts.shown(primary, alert, at).is_none()
                    || facts
                        .arrivals(primary, alert)
                        .rfind(|it| it.at < at)
                        .is_none_or(|it| !it.fires(alert))
            };
            // A first notification says that the alert is pending, whatever the webhook shows.
            let tried = facts.attempts(primary, alert).find(is_own).filter(|it| {
                (!it.response.is_success() || facts.has_failed_receipt(it))
                    && !it.only_resolves()
                    && (lacks(it.at) || it.reason == FIRST && !it.is_summary)
            });
            // It can also wait behind a rate limit, or go to a wrong address.
            tried.map_or(NEVER, |it| it.at).min(if lacks(flushed) { flushed } else { NEVER })
        };
        let failed = primaries().map(pending_at).reduce(f64::max).unwrap_or(NEVER);
        if failed == NEVER || facts.shown(webhook, alert, failed).is_some() {
            continue;
        }
        let arrivals = primaries().map(|it| facts.next_arrival(it, alert, span.from));
        let met_at = arrivals.fold(facts.next_firing(webhook, alert, span.from), f64::min);
        let lost = FailedReceipts::of(path, primary);
        let due = lost.read_by(failed + delay_max(facts));
        path.expect(
            found,
            "fallback: an overdue alert is forwarded",
            Span::new(span.from, due),
            met_at,
            |it| {
                // An alert that flaps during an outage is delivered once.
                let flaps =
                    span.until < it.until && facts.next_firing(webhook, alert, 0.0) < it.from;
                // The first receiver has got it after all, so an acknowledgement ends the page, and
                // so does a reload that removes the digest.
                let mut firsts = facts.schedule.webhooks_of(Role::Primary);
                let firings = facts.anywhere(alert, |it| &it.firing.kept.may);
                let began = firings.around(span.from).unwrap_or(span).from;
                let has_recovered = primary.is_fallback()
                    && firsts.any(|first| facts.next_arrival(first, alert, began) < it.until);
                let mut all = primaries().chain([webhook]).map(|webhook| Path { webhook, ..*path });
                let is_back = primaries().any(|webhook| {
                    Path { webhook, ..*path }.regains_old_entry(Span::new(failed, it.until))
                });
                // A member that has lost the log entry of a delivery can get it back from a peer.
                let mut shown = primaries().filter_map(|first| facts.shown(first, alert, failed));
                let has_recovered = has_recovered
                    || shown.any(|sent| {
                        facts
                            .known(sent, member)
                            .iter()
                            .any(|known| known.from > failed && known.from < it.until)
                    });
                first([
                    (Allowance::Reload, is_back),
                    (Allowance::Superseded, flaps),
                    (Allowance::Acknowledged, has_recovered && state.acknowledged.may.overlaps(it)),
                    (Allowance::Reload, has_recovered && facts.regrouping(webhook).overlaps(it)),
                ])
                .or_else(|| {
                    all.find_map(|path| {
                        path.withdrawal(it).or_else(|| unknown_resolution(&path, it))
                    })
                })
                .or_else(|| lost.waiver(it))
            },
        );
    }
}

/// Checks that each page of a duty reaches the primary receiver or the fallback.
fn overdue_steps(path: &Path<'_>, (primary, duty): (Role, &Duty), found: &mut Findings) {
    let Path { facts, webhook, .. } = *path;
    let all = facts.schedule.webhooks_of(primary).chain([webhook]);
    let all = Vec::from_iter(all.map(|webhook| Path { webhook, ..*path }));
    let lost = FailedReceipts::of(path, primary);
    for page in escalation::required(&all[0], duty) {
        let primaries = &all[..all.len() - 1];
        let met_at =
            primaries.iter().map(|it| page.arrived_at(it)).fold(page.met_at(path), f64::min);
        // The wait starts again when a peer delivers another page of the group.
        let attempts = primaries.iter().flat_map(|it| facts.attempts(it.webhook, it.alert));
        let peers = attempts.filter(|it| {
            it.member != path.member && it.response.is_success() && !facts.has_failed_receipt(it)
        });
        let since = peers.fold(page.due, |since, it| {
            let waited = facts.settings.fallback_after + facts.lateness();
            if it.at < since + waited { since.max(facts.finished(it)) } else { since }
        });
        let due = Span::new(page.due, lost.read_by(since + delay_max(facts)));
        path.expect(found, "fallback: an overdue page is forwarded", due, met_at, |waiting| {
            // An alert that flaps during an outage is delivered once.
            let reached = facts.deliveries(all[0].webhook, path.alert).rfind(|it| it.at < page.due);
            let flaps = !path.state.firing.valid.must.covers(waiting)
                && facts.next_firing(webhook, path.alert, reached.map_or(0.0, |it| it.at))
                    < page.due;
            first([
                (Allowance::OffDuty, !duty.shifts.must.covers(waiting)),
                (Allowance::Superseded, flaps),
            ])
            .or_else(|| all.iter().find_map(|it| page.waiver(it, waiting)))
            .or_else(|| lost.waiver(Span { from: page.from, ..waiting }))
        });
    }
}

fn delay_max(facts: &Facts<'_>) -> f64 {
    facts.settings.fallback_after + rules::FALLBACK_INTERVAL + 2.0 * facts.cluster.skew
}

/// The lost SMS and unanswered calls with an alert to a primary receiver. A member must take each
/// for a delivery until its receipt is read.
struct FailedReceipts<'a> {
    path: Path<'a>,
    /// From each message to its receipt.
    awaited: Vec<Span>,
}

impl<'a> FailedReceipts<'a> {
    fn of(path: &Path<'a>, primary: Role) -> Self {
        let Path { facts, alert, .. } = *path;
        let all = facts.schedule.webhooks_of(primary).flat_map(|it| facts.deliveries(it, alert));
        let failed = all.filter(|it| it.fires(alert) && facts.has_failed_receipt(it));
        Self { path: *path, awaited: failed.map(|it| receipts::awaited(facts, it)).collect() }
    }

    /// Returns when the receipts are read that are outstanding `at` a time.
    fn read_by(&self, at: f64) -> f64 {
        self.awaited.iter().filter(|it| it.contains(at)).map(|it| it.until).fold(at, f64::max)
    }

    /// Returns why a receipt within a period may not have made the page pending again.
    fn waiver(&self, waiting: Span) -> Option<Allowance> {
        let Path { facts, state, .. } = self.path;
        self.awaited.iter().filter(|it| it.overlaps(waiting)).find_map(|it| {
            first([
                (Allowance::Acknowledged, state.acknowledged.may.overlaps(waiting)),
                (Allowance::Superseded, !state.firing.valid.must.covers(*it)),
                (Allowance::Unconfirmed, !facts.is_calm(*it)),
            ])
        })
    }
}
