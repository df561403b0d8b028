//! Computes by when campana must deliver an episode that the model delivered.

use std::collections::BTreeSet;

use super::{
    comparison::{Comparison, last_status},
    report::{Allowance, Release},
};
use crate::{
    model::Origin,
    rules,
    schedule::{Attempt, OutageKind, Response, Span},
};

/// An episode of an alert at a webhook.
pub(super) struct Case<'a> {
    pub(super) alert: usize,
    /// From the start of the episode to the start of the next one.
    pub(super) period: Span,
    /// The model's first delivery of the episode.
    pub(super) expected: &'a Attempt,
    pub(super) origin: Origin,
    /// campana's attempts for the same group and webhook.
    pub(super) actual: &'a [&'a Attempt],
}

/// A deadline, or why there is none. `Err(None)` means that the episode can fall between two
/// flushes.
pub(super) type Deadline = Result<f64, Option<Release>>;

/// The waits that the allowances grant one member.
struct Waits<'a> {
    member: usize,
    allowed: &'a [Allowance],
    /// The general lateness and the slot wait.
    slack: f64,
    /// The phase allowance, or zero.
    phase: f64,
}

impl Comparison<'_> {
    /// Returns the earliest deadline of the members that can reach the webhook.
    pub(super) fn deadline(&self, case: &Case<'_>, until: f64, allowed: &[Allowance]) -> Deadline {
        let Attempt { webhook, group, .. } = *case.expected;
        let mut slack = self.lateness_max();
        if allowed.contains(&Allowance::Slot) {
            slack += self.slot_wait(case, Span::new(case.origin.flushed_at, until));
        }
        let phase = if allowed.contains(&Allowance::Phase) { self.phase(case) } else { 0.0 };
        let deadline =
            |member| self.member_deadline(case, &Waits { member, allowed, slack, phase });
        let members = (0..self.schedule.members)
            .filter(|member| !self.schedule.webhooks[webhook].is_unreachable(*member, group));
        let earliest = members.filter_map(|member| deadline(member).ok()).min_by(f64::total_cmp);
        earliest.map_or_else(|| deadline(case.expected.member), Ok)
    }

    /// Returns whether the webhook still shows the previous episode as firing, and no resolution
    /// was due before this episode began.
    pub(super) fn is_merged(&self, case: &Case<'_>) -> bool {
        let shown = last_status(case.actual.iter().copied(), case.alert, case.period.from);
        let Some((true, shown)) = shown else { return false };
        let Attempt { webhook, group, at, .. } = *case.expected;
        let resolutions = self.prediction.resolutions.get(&(webhook, case.alert));
        let mut resolutions = resolutions.into_iter().flatten();
        let Some(&resolved_at) = resolutions.find(|it| (shown.at..at).contains(it)) else {
            return true;
        };
        // Without `send_resolved`, Alertmanager records a resolution only if no alert of the group
        // fires. After a restart it may have lost one that campana still has.
        let is_involved = |alert: &usize| {
            let is_sibling = self.schedule.alerts[*alert].group == group;
            *alert == case.alert || is_sibling && !self.schedule.webhooks[webhook].send_resolved
        };
        let mut gaps = vec![Span::new(resolved_at, at)];
        for alert in (0..self.schedule.alerts.len()).filter(is_involved) {
            for member in 0..self.schedule.members {
                let firing = self.knowledge.possibly_firing(member, alert, f64::INFINITY);
                gaps = firing.iter().fold(gaps, |gaps, span| span.remove_from(&gaps));
            }
        }
        let phase = self.phase(case);
        !gaps.iter().any(|gap| {
            let slack = self.lateness_max() + self.slot_wait(case, *gap);
            // A gap that begins after the model's resolution waits for a flush of its own.
            let wait =
                if gap.from > resolved_at { self.schedule.settings.group_interval } else { phase };
            (0..self.schedule.members).all(|member| {
                let waits = Waits { member, allowed: &Allowance::ALL, slack, phase };
                self.extend(case, &waits, gap.from, gap.from + wait) < gap.until
            })
        })
    }

    /// Returns the phase allowance: one `group_interval`, or zero if the phases must be equal.
    fn phase(&self, case: &Case<'_>) -> f64 {
        if self.phase_can_differ(case) { self.schedule.settings.group_interval } else { 0.0 }
    }

    fn phase_can_differ(&self, case: &Case<'_>) -> bool {
        let Attempt { at, group, .. } = *case.expected;
        let interval = self.schedule.settings.group_interval;
        // A rate limit prolongs the flushes of all groups, also without an attempt of theirs.
        let overran = |it: &Attempt| {
            let is_own = it.group == group;
            is_own && (!it.response.is_success() || self.duration(it) > interval)
                || rate_limit_wait(it).is_some()
        };
        self.schedule.members > 1
            || self.schedule.outages.iter().any(|outage| outage.span.from < at)
            || self.schedule.reloads.iter().any(|reload| *reload < at)
            // The end of a silence flushes the group and restarts its timer.
            || self.schedule.silences.iter().any(|(of, span)| *of == group && span.until < at)
            || self
                .prediction
                .phase_shifts
                .get(&group)
                .is_some_and(|it| *it < case.origin.flushed_at)
            || self.actual.iter().take_while(|it| it.at < case.origin.flushed_at).any(overran)
    }

    /// Returns the deadline of one member. If the alert is muted or lost before it, the next period
    /// in which a flush must find the alert has a new one.
    fn member_deadline(&self, case: &Case<'_>, waits: &Waits<'_>) -> Deadline {
        let settings = self.schedule.settings;
        let (member, flushed_at) = (waits.member, case.origin.flushed_at);
        let muted = self.knowledge.muted(member, case.alert);
        let mut spans = self.knowledge.notifiable(member, case.alert);
        spans.retain(|span| span.until > flushed_at && span.from < case.period.until);
        let was_posted = self.knowledge.is_posted(member, case.alert, case.period, flushed_at);
        // Muting ends a debt, so only attempts since then count.
        let mutes = muted.iter().map(|span| span.until).filter(|until| *until <= flushed_at);
        let unmuted = Span::new(mutes.fold(case.period.from, f64::max), case.period.until);
        let was_attempted = was_posted
            && case.actual.iter().any(|it| {
                it.member == member && unmuted.contains(it.at) && it.firing.contains(&case.alert)
            });
        let phase = if self.is_restored(case, member) { 0.0 } else { waits.phase };
        let current = spans.first().filter(|span| span.from <= flushed_at);
        let is_found = was_attempted || current.is_some_and(|span| span.length() >= phase);
        let mut owed = is_found.then(|| {
            // A member that got the alert later than the model's sender has its own `group_wait`.
            let own = current.filter(|_| member != case.expected.member);
            let own = own.map_or(0.0, |span| span.from + settings.group_wait);
            (flushed_at, case.expected.at.max(own) + phase)
        });
        let mut release = muted.iter().any(|it| it.contains(flushed_at)).then_some(Release::Muted);
        let tick = settings.group_wait.max(settings.group_interval);
        let mut later = spans.iter().filter(|span| span.from > flushed_at && span.length() >= tick);
        loop {
            let next = || later.next().map(|it| (it.from, case.expected.at.max(it.from + tick)));
            let (since, due) = owed.take().or_else(next).ok_or(release)?;
            let deadline = self.extend(case, waits, since, due);
            let pending = Span::new(since, deadline);
            let mut outages = self.schedule.outages_of(member);
            if muted.iter().any(|span| span.overlaps(pending)) {
                release = Some(Release::Muted);
            } else if outages.any(|it| pending.contains(it.span.from) && it.durable_until < due) {
                release = Some(Release::DiskLost);
            } else {
                return Ok(deadline);
            }
        }
    }

    /// Returns whether a member restored the alert, and the model delivered it with its first flush
    /// after the start. Rule 5 then grants no phase allowance.
    fn is_restored(&self, case: &Case<'_>, member: usize) -> bool {
        let outages = self.schedule.outages_of(member).filter(|it| it.kind != OutageKind::Pause);
        let last = outages.filter(|it| it.span.until <= case.origin.flushed_at).last();
        let is_stored = |span: &Span| {
            last.is_some_and(|it| case.period.contains(span.from) && span.from < it.durable_until)
        };
        member == case.expected.member
            && case.origin.is_first
            && self.knowledge.firing(member, case.alert).iter().any(is_stored)
    }

    /// Returns the deadline of a notification that is pending from `since` and due at `due`. A wait
    /// of rules 2, 3 and 5 counts if it begins before the deadline, which it then moves.
    fn extend(&self, case: &Case<'_>, waits: &Waits<'_>, since: f64, due: f64) -> f64 {
        let mut holds = Vec::new();
        if waits.allowed.contains(&Allowance::Retry) {
            holds.extend(case.actual.iter().filter_map(|it| self.retry_wait(it, waits)));
        }
        if waits.allowed.contains(&Allowance::RateLimit) {
            let of_webhook = self.actual.iter().filter(|it| it.webhook == case.expected.webhook);
            holds.extend(of_webhook.filter_map(rate_limit_wait));
        }
        if waits.allowed.contains(&Allowance::Restart) {
            holds.extend(self.restart_waits(case, waits, since));
        }
        holds.sort_by(|a, b| a.from.total_cmp(&b.from));
        holds.iter().fold(due + waits.slack, |deadline, hold| {
            if hold.from <= deadline { deadline.max(hold.until + waits.slack) } else { deadline }
        })
    }

    /// Rule 2. The failure of a member that can never reach the webhook excuses no other member.
    fn retry_wait(&self, attempt: &Attempt, waits: &Waits<'_>) -> Option<Span> {
        let webhook = &self.schedule.webhooks[attempt.webhook];
        let wait = match attempt.response {
            _ if webhook.is_unreachable(attempt.member, attempt.group) => return None,
            Response::Status { code: 200..=299 | 429, .. } => return None,
            // A permanent refusal is tried again at the next flush.
            Response::Status { code: ..500, .. } => waits.phase,
            _ => rules::RETRY_INTERVAL_MAX.as_secs_f64(),
        };
        Some(Span::new(attempt.at, attempt.at + self.duration(attempt) + wait))
    }

    /// Rule 5: an outage that interrupts a pending notification, and the warm-up of an alert that
    /// an inhibit rule could mute.
    fn restart_waits(&self, case: &Case<'_>, waits: &Waits<'_>, since: f64) -> Vec<Span> {
        let settings = self.schedule.settings;
        let is_target = self.schedule.has_inhibit_rule() && case.expected.group == 1;
        let warm_up = if is_target { settings.warm_up } else { 0.0 };
        let mut holds = vec![Span::new(0.0, warm_up)];
        for outage in self.schedule.outages_of(waits.member) {
            let Span { from, until } = outage.span;
            holds.push(Span::new(until, until + warm_up));
            if from >= since {
                let start = settings.start_delay.max(settings.settle_timeout);
                let wait = if outage.kind == OutageKind::Pause { 0.0 } else { start };
                holds.push(Span::new(from, until + wait.max(settings.group_wait)));
            }
        }
        holds
    }

    /// Returns notifications ahead / slots × response time, if enough other groups had a request
    /// during a period to fill the slots.
    fn slot_wait(&self, case: &Case<'_>, period: Span) -> f64 {
        let mut groups = BTreeSet::new();
        let mut slowest: f64 = 0.0;
        for attempt in self.actual.iter().filter(|it| it.webhook == case.expected.webhook) {
            let busy = Span::new(attempt.at, attempt.at + self.duration(attempt));
            if attempt.group != case.expected.group && busy.overlaps(period) {
                groups.insert(attempt.group);
                slowest = slowest.max(busy.length());
            }
        }
        (groups.len() / rules::SLOTS) as f64 * slowest
    }

    /// Returns how long an attempt takes. One that hangs runs until the end of its flush (rule 4).
    pub(crate) fn duration(&self, attempt: &Attempt) -> f64 {
        let settings = self.schedule.settings;
        let round_trip = 2.0 * self.schedule.latency;
        match attempt.response {
            Response::Status { after, .. } => after + round_trip,
            Response::Refused => round_trip,
            Response::Hang => {
                let timeout = settings.group_interval.max(rules::FLUSH_TIMEOUT_MIN.as_secs_f64());
                timeout + attempt.member as f64 * settings.peer_timeout
            }
        }
    }
}

/// Rule 3: the pause of a webhook after a 429.
fn rate_limit_wait(attempt: &Attempt) -> Option<Span> {
    let Response::Status { code: 429, retry_after, .. } = attempt.response else { return None };
    let wait = match retry_after {
        Some(seconds) => f64::from(seconds).min(rules::RETRY_AFTER_MAX.as_secs_f64()),
        None => rules::RATE_LIMIT_PAUSE_MAX.as_secs_f64(),
    };
    Some(Span::new(attempt.at, attempt.at + wait))
}
