//! The deadline of a due notification, which all checks for missing notifications share.

use std::collections::BTreeSet;

use super::{
    Allowance, Findings, calls,
    findings::{describe, first},
    limit::is_follow_up,
    old_pages,
};
use crate::{
    facts::{Bounds, Facts, NEVER, State},
    rules,
    schedule::{Attempt, Layout, Medium, OutageKind, Response, Role, Span},
};

/// The way of an alert from a member to a webhook.
#[derive(Clone, Copy)]
pub(super) struct Path<'a> {
    pub(super) facts: &'a Facts<'a>,
    pub(super) webhook: usize,
    pub(super) alert: usize,
    pub(super) member: usize,
    pub(super) state: &'a State,
}

/// Returns the paths to the webhooks with some roles, except those that fail for good.
pub(super) fn paths<'a>(facts: &'a Facts<'a>, has: impl Fn(Role) -> bool) -> Vec<Path<'a>> {
    let mut paths = Vec::new();
    for webhook in (0..facts.schedule.webhooks.len()).filter(|it| has(facts.role(*it))) {
        for alert in 0..facts.states.len() {
            let all = (0..facts.schedule.members).map(|it| Path::new(facts, webhook, alert, it));
            paths.extend(all.filter(Path::is_open));
        }
    }
    paths
}

impl<'a> Path<'a> {
    pub(super) fn new(facts: &'a Facts<'a>, webhook: usize, alert: usize, member: usize) -> Self {
        Self { facts, webhook, alert, member, state: &facts.states[alert][member] }
    }

    /// Returns whether the webhook accepts the member's requests for the alert in the end.
    pub(super) fn is_open(&self) -> bool {
        let schedule = self.facts.schedule;
        let (webhook, group) =
            (&schedule.webhooks[self.webhook], schedule.alerts[self.alert].group);
        schedule.reaches(webhook.role, self.alert) && !webhook.is_unreachable(self.member, group)
    }

    /// Requires a notification that becomes due within a period, and was delivered at `met_at`.
    /// `waiver` returns why it may be missing, given the period up to the deadline.
    pub(super) fn expect(
        &self,
        found: &mut Findings,
        name: &'static str,
        due: Span,
        met_at: f64,
        waiver: impl Fn(Span) -> Option<Allowance>,
    ) {
        let Self { facts, webhook, alert, member, .. } = *self;
        if due.from > facts.schedule.end {
            return;
        }
        let waiver = |it| waiver(it).or_else(|| self.interruption(due.until, it));
        if facts.is_phone(webhook) {
            calls::expect_in_two_calls(self, (due, met_at), waiver, found);
        }
        let (deadline, needed) = self.deadline(due.until, met_at);
        let holds = if met_at <= deadline {
            needed.into_iter().for_each(|it| found.allow(it));
            true
        } else {
            let waiting =
                Span::new(due.from, self.handover(due).map_or(deadline, |it| it.min(deadline)));
            found.excuses(waiver(waiting))
        };
        found.case(name, deadline, holds, || {
            let (label, more) =
                (facts.schedule.alerts[alert].label(), describe(facts, alert, member));
            let path = format!("{label} from m{member} to webhook {webhook}");
            format!("{path}: due in {due:?}, delivered at {met_at:.3}{more}")
        });
    }

    /// Returns the deadline of a notification, and the allowances that moved it towards `met_at`.
    /// A wait counts if it begins before the deadline.
    pub(super) fn deadline(&self, due: f64, met_at: f64) -> (f64, BTreeSet<Allowance>) {
        let lateness = self.facts.lateness();
        let (mut deadline, mut needed) = (due + lateness, BTreeSet::new());
        // A summary after this time must have the alert, so it is no reason to wait for the next.
        let mut joins_by = deadline;
        for (allowance, wait) in if met_at > deadline { self.waits(due) } else { Vec::new() } {
            let is_own_summary =
                allowance == Allowance::Summary && self.has_summarized_at(wait.from);
            if wait.from > if is_own_summary { joins_by } else { deadline } {
                continue;
            }
            if !is_own_summary {
                joins_by = joins_by.max(wait.until + lateness);
            }
            if deadline < met_at.min(wait.until + lateness) {
                deadline = wait.until + lateness;
                needed.insert(allowance);
            }
        }
        (deadline, needed)
    }

    /// Returns whether the member has delivered a summary to all numbers of the webhook at a time.
    fn has_summarized_at(&self, at: f64) -> bool {
        let all = &self.facts.run.attempts;
        let then = all[all.partition_point(|it| it.at < at)..].iter().take_while(|it| it.at == at);
        let mut own = then.filter(|it| (it.webhook, it.member) == (self.webhook, self.member));
        own.any(|it| self.facts.is_confirmed(it) && !is_follow_up(self.facts, it))
    }

    /// Returns why an alert may have stopped being pending during a period (rules 1 and 6).
    pub(super) fn withdrawal(&self, waiting: Span) -> Option<Allowance> {
        self.withdrawal_in_group(waiting).or_else(|| {
            let old_at = Some(self.old_at(waiting.from)).filter(|at| *at < waiting.until)?;
            old_pages::waiver(self, waiting.from, old_at)
        })
    }

    /// Returns the earliest time at which a page that is pending `since` a time is old (rule 1).
    pub(super) fn old_at(&self, since: f64) -> f64 {
        let firing = &self.state.firing;
        let valid = firing.valid.must.last(since).map_or(since, |it| it.until);
        // A resolution can be posted long after the end.
        let mut later = firing.posts.iter().filter(|it| it.at > valid);
        let ends = [firing.last_post(valid), later.next()].into_iter().flatten();
        ends.filter(|it| !it.fires()).fold(valid, |at, it| at.min(it.times.until))
            + self.facts.flush_timeout()
            + rules::PENDING_GRACE
    }

    /// As [`withdrawal`](Self::withdrawal), except that the page does not become old.
    pub(super) fn withdrawal_in_group(&self, waiting: Span) -> Option<Allowance> {
        let Self { facts, webhook, alert, member, state } = *self;
        let valid = state.firing.valid.must.last(waiting.from).map_or(waiting.from, |it| it.until);
        let role = facts.role(webhook);
        let posted = state.firing.last_post(waiting.from).map_or(waiting.from, |it| it.at);
        // Without `send_resolved`, a peer records a resolution without a request.
        let has_ended_at = |peer: usize| {
            // A request that hangs leaves a log entry, which then gets the resolution.
            let has_ended = !facts.states[alert][peer].firing.kept.must.contains(waiting.until);
            let is_logged = |it: &Attempt| {
                it.member == peer
                    && Span::new(posted, waiting.until).contains(it.at)
                    && (!it.fires(alert) || it.response == Response::Hang && has_ended)
            };
            let is_restored =
                !facts.cluster.running[member].covers(Span::new(posted, waiting.from));
            let mut others =
                facts.schedule.webhooks_of(role).flat_map(|it| facts.deliveries(it, alert));
            peer != member
                && !facts.schedule.webhooks[webhook].send_resolved
                && (facts.shown(webhook, alert, waiting.from).is_some()
                    || others.any(|it| is_logged(it) && it.firing.is_empty())
                    || facts.attempts(webhook, alert).any(|it| {
                        is_logged(it)
                            && (is_restored
                                || it.at < waiting.from
                                    && !facts.states[alert][peer].firing.kept.must.contains(it.at))
                    }))
                && facts.states[alert][peer]
                    .firing
                    .ends()
                    .overlaps(Span::new(posted - 2.0 * facts.cluster.skew, waiting.until))
        };
        let overrides = |it: &Attempt| {
            let is_restored =
                !facts.cluster.running[member].covers(Span::new(posted, waiting.until));
            let is_newer =
                it.member != member && facts.finished(it) + 2.0 * facts.cluster.skew > posted;
            // By a slow clock, a post just after the resolution looks older than that.
            let newer_from = it.at + 2.0 * facts.cluster.skew;
            let reposted = state.firing.next_post(facts.cluster.running[member].next(newer_from));
            // An alert that only this member had is not in the entries of its peers.
            let is_dropped = is_restored && facts.shown(webhook, alert, it.at).is_some();
            is_newer
                && it.response.is_success()
                && it.at < waiting.until
                && (it.resolved.contains(&alert) || is_dropped)
                && reposted > waiting.from
        };
        // The resolution at the route's own receiver ends the count of a restored alert.
        let has_ended_count = role.is_step()
            && !facts.cluster.running[member].covers(Span::new(posted, waiting.from))
            && facts.deliveries(0, alert).any(|it| {
                !it.fires(alert) && overrides(it) && state.firing.next_post(waiting.from) > it.at
            });
        // An alert that has resolved moves to the successor, whatever other duty a person has.
        let has_moved = || {
            let mut shifts = facts.duties(role, member).into_iter().map(|it| it.shifts);
            valid < waiting.until
                && shifts.any(|it| {
                    it.may.overlaps(waiting) && !it.must.covers(waiting) && it.may.next(0.0) < valid
                })
        };
        first([
            (Allowance::Muted, state.muted.may.overlaps(waiting)),
            (
                Allowance::Acknowledged,
                (role.has_duties() || facts.is_phone(webhook))
                    && state.acknowledged.may.overlaps(waiting),
            ),
            (
                Allowance::OffDuty,
                role.is_in_rota()
                    && (!facts.on_duty(role, member).must.covers(waiting) || has_moved()),
            ),
            // A single number lacks it, and gets it with the step of the new firing.
            (
                Allowance::Superseded,
                state.firing.may_start_in(waiting)
                    && facts.other_numbers(webhook).any(|it| {
                        facts.shown(it, alert, waiting.from).is_some()
                            || facts.next_firing(it, alert, waiting.from) < waiting.until
                    }),
            ),
            (Allowance::PeerOverride, facts.attempts(webhook, alert).any(overrides)),
            (Allowance::PeerOverride, has_ended_count),
            (Allowance::PeerOverride, (0..facts.schedule.members).any(has_ended_at)),
        ])
    }

    /// Returns whether a configuration brings back a receiver name or a grouping within a period,
    /// with an old log entry that has the alert as delivered. That entry counts only if the alert
    /// has kept firing, or if the member has lost its last configuration with its disk (rule 1).
    pub(super) fn regains_old_entry(&self, period: Span) -> bool {
        let Self { facts, webhook, alert, member, state } = *self;
        let returns = |keys: Layout| {
            let loaded = |member| facts.cluster.with_config(member, |it| it.layout.keys() == keys);
            let Bounds { must, may } = loaded(member);
            let changes = may.minus(&must).and(&facts.regrouping(webhook));
            changes.iter().filter(|it| it.overlaps(period) && must.contains(it.until)).any(|back| {
                let is_logged = |it: &&Attempt| {
                    it.at < back.from && loaded(it.member).may.overlaps(facts.decided(it))
                };
                let last = facts.arrivals(webhook, alert).rfind(is_logged);
                last.filter(|it| it.fires(alert)).is_some_and(|it| {
                    state.firing.kept.may.covers(Span::new(it.at, back.from))
                        || facts.cluster.lost_at(member, it.at) < back.until
                            && !facts.cluster.running[member].covers(back)
                })
            })
        };
        [Layout::Plain, Layout::Renamed, Layout::Regrouped].into_iter().any(returns)
    }

    /// Returns why any notification may be missing after a period.
    pub(super) fn interruption(&self, due: f64, waiting: Span) -> Option<Allowance> {
        let Self { facts, webhook, member, .. } = *self;
        let mut outages = facts.schedule.outages_of(member).filter(|it| it.span.overlaps(waiting));
        first([
            (Allowance::Reload, !facts.configured(webhook, member).must.covers(waiting)),
            (Allowance::StateLost, outages.any(|it| facts.cluster.durable_until(it) < due)),
            (Allowance::RunEnded, waiting.until > facts.schedule.end),
        ])
    }

    /// Returns whether the webhook itself may have delayed a notification during a period.
    pub(super) fn may_wait_for_service(&self, period: Span) -> bool {
        let of_member = [Allowance::Restart, Allowance::WarmUp, Allowance::Reload];
        self.waits(period.from).iter().any(|it| !of_member.contains(&it.0) && it.1.overlaps(period))
    }

    /// Returns a reason other than calls and summaries for a notification to wait within a period.
    pub(super) fn wait_besides_calls(&self, period: Span) -> Option<Allowance> {
        let waits = self.waits(period.from).into_iter().filter(|it| it.1.overlaps(period));
        let of_calls = [Allowance::OtherCall, Allowance::Summary, Allowance::InFlight];
        waits.map(|it| it.0).find(|it| !of_calls.contains(it))
    }

    /// Returns the start of a shutdown that must send a due notification, because that waits only
    /// for the member's turn (rule 5).
    fn handover(&self, due: Span) -> Option<f64> {
        let Self { facts, webhook, alert, member, .. } = *self;
        let outage = facts.schedule.outages_of(member).find(|it| it.span.until > due.from)?;
        let period = Span::new(due.from - facts.lateness(), outage.span.from);
        let is_idle = !self.waits(due.until).iter().any(|it| it.1.overlaps(period))
            && !facts
                .attempts(webhook, alert)
                .any(|it| period.widened(0.0, rules::SHUTDOWN_WAIT).contains(it.at));
        (outage.kind == OutageKind::Replace && due.until < period.until && is_idle)
            .then_some(period.until)
    }

    /// Returns the periods in which Pushover's limit on requests holds a notification.
    fn waits_for_place(&self) -> Vec<Span> {
        let Self { facts, webhook, member, .. } = *self;
        let is_pushover = |webhook: usize| facts.schedule.webhooks[webhook].medium == Medium::Push;
        let (mut held_until, mut waits) = (Vec::<f64>::new(), Vec::new());
        for attempt in facts.run.attempts.iter().filter(|attempt| {
            is_pushover(webhook) && is_pushover(attempt.webhook) && attempt.member == member
        }) {
            held_until.retain(|until| *until > attempt.at);
            held_until.push(facts.finished(attempt).min(attempt.at + rules::PUSHOVER_PLACE_TIME));
            if held_until.len() >= rules::PUSHOVER_PLACES {
                let first_free = held_until.iter().copied().fold(NEVER, f64::min);
                waits.push(Span::new(attempt.at, first_free));
            }
        }
        waits
    }

    /// Returns the periods in which the rules let a notification wait, by their start.
    fn waits(&self, due: f64) -> Vec<(Allowance, Span)> {
        let Self { facts, webhook, alert, member, state } = *self;
        // As in Alertmanager, the previous flush may still be waiting for the member's turn.
        let overrun = member as f64 * facts.settings.peer_timeout - facts.settings.group_interval;
        let mut waits = Vec::from_iter(
            (overrun > 0.0).then_some((Allowance::InFlight, Span::new(due, due + overrun))),
        );
        // A member that can never reach the webhook must not delay the others.
        for it in facts
            .attempts(webhook, alert)
            .filter(|it| Self { member: it.member, ..*self }.is_open())
        {
            let (allowance, pause) = match it.response {
                // A later request has the alert.
                Response::Status { code: 200..=299, .. } if facts.decided(it).from > due => {
                    continue;
                }
                Response::Status { code: 200..=299 | 429, .. } => (Allowance::InFlight, 0.0),
                Response::Status { code: ..500, .. } if !facts.role(webhook).is_fallback() => {
                    // The retry at the next flush can wait for the lease of each peer.
                    let leases = (facts.schedule.members - 1) as f64 * facts.settings.peer_timeout;
                    (Allowance::Retry, facts.settings.group_interval + leases)
                }
                _ => (Allowance::Retry, rules::RETRY_INTERVAL_MAX),
            };
            let mut wait = Span::new(it.at, facts.finished(it) + pause);
            // A pause can outlast the deadline of a digest, which is then flushed a minute later.
            let paused = facts.cluster.paused[it.member].iter().find(|it| it.overlaps(wait));
            if let Some(paused) = paused.filter(|_| facts.role(webhook).is_fallback()) {
                wait.until = wait.until.max(paused.until + pause);
            }
            waits.push((allowance, wait));
        }
        let (mut in_flight, mut asked) = (Vec::<f64>::new(), due);
        let all = facts.run.attempts.iter().chain(&facts.run.old_summaries);
        let mut all = Vec::from_iter(all.filter(|it| it.webhook == webhook));
        all.sort_by(|one, other| one.at.total_cmp(&other.at));
        for it in all {
            if !it.response.is_success() {
                // The wait for the phone starts again with each retry.
                asked = asked.max(facts.finished(it) + rules::RETRY_INTERVAL_MAX);
            }
            if let Response::Status { code: 429, retry_after, .. } = it.response {
                let pause = retry_after.map_or(rules::RATE_LIMIT_PAUSE_MAX, f64::from);
                waits.push((
                    Allowance::RateLimit,
                    Span::new(
                        it.at,
                        it.at + pause.min(rules::RETRY_AFTER_MAX) + rules::RELEASE_TIME,
                    ),
                ));
            }
            if it.is_summary && !it.is_old {
                // The summaries of peers delay an alert for one interval in all, or for two if a
                // peer sends a part of its group. A reload that regroups it starts the wait again.
                let regrouped = facts.regrouping(webhook).last(it.at + rules::SUMMARY_INTERVAL);
                let due = regrouped.map_or(due, |it| it.until.max(due));
                let has_part = |other: &Attempt| {
                    other.member != member
                        && other.response.is_success()
                        && (due.min(it.at)..=it.at).contains(&other.at)
                };
                let is_of_group = it.group == facts.schedule.alerts[alert].group;
                let last = match is_of_group || facts.attempts(webhook, alert).any(has_part) {
                    _ if it.member == member => NEVER,
                    true => due + rules::SUMMARY_INTERVAL,
                    false => due,
                };
                let from = facts.finished(it).min(last);
                waits.push((Allowance::Summary, Span::new(it.at, from + rules::SUMMARY_INTERVAL)));
            }
            if facts.is_phone(webhook) {
                let wait_max = calls::wait_max(facts, webhook);
                // After a long outage, one of the member's own calls can still go first.
                let resumed = facts.cluster.running[member]
                    .last(it.at)
                    .filter(|_| it.member == member)
                    .map_or(0.0, |it| it.from);
                let last =
                    (asked + rules::SUMMARY_INTERVAL + wait_max).max(resumed + wait_max / 3.0);
                let until = calls::busy_until(facts, it).min(last);
                waits.push((Allowance::OtherCall, Span::new(it.at, until)));
            }
            in_flight.retain(|until| *until > it.at);
            in_flight.push(facts.finished(it));
            if in_flight.len() >= rules::SLOTS {
                waits.push((Allowance::SlotWait, Span::new(it.at, facts.finished(it))));
            }
        }
        waits.extend(self.waits_for_place().into_iter().map(|span| (Allowance::SlotWait, span)));
        waits.extend(
            facts.cluster.ready[member].complement().iter().map(|it| (Allowance::Restart, it)),
        );
        waits.extend(state.warming.may.iter().map(|it| (Allowance::WarmUp, it)));
        // A receiver with a new name gets its own `after`, as does each fallback in its chain.
        let chain = std::iter::successors(facts.role(webhook).replaces(), |it| it.replaces());
        let afters = chain.count() as f64 * facts.settings.fallback_after;
        let renamed = facts.regrouping(webhook).and(&facts.cluster.renaming).widened(0.0, afters);
        let new_groups = facts.regrouping(webhook).or(&renamed);
        let new_groups = new_groups.widened(0.0, facts.settings.group_wait);
        waits.extend(new_groups.iter().map(|it| (Allowance::Reload, it)));
        waits.sort_by(|a, b| a.1.from.total_cmp(&b.1.from));
        waits
    }
}
