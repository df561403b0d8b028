//! The model's notification pipeline: from a group's timer to the notification log.

use super::state::{Entry, Flush, Model, Origin, Step, Task};
use crate::schedule::{Attempt, Response, Role};

/// The minimum time that a flush gets, in addition to the peer wait.
const FLUSH_TIMEOUT_MIN: f64 = 10.0;
const BACKOFF_FIRST: f64 = 0.5;
const BACKOFF_FACTOR: f64 = 1.5;
const BACKOFF_MAX: f64 = 60.0;

impl Model<'_> {
    fn flush(&mut self, member: usize, group: usize) -> Option<&mut Flush> {
        self.members[member].groups.get_mut(&group)?.flush.as_mut()
    }

    fn peer_wait(&self, member: usize) -> f64 {
        let position = self.peers(member).filter(|peer| *peer < member).count();
        position as f64 * self.schedule.settings.peer_timeout
    }

    pub(super) fn tick(&mut self, member: usize, group: usize, group_id: u64) {
        let timeout = self.schedule.settings.group_interval.max(FLUSH_TIMEOUT_MIN);
        let deadline = self.timer(member, self.now, timeout + self.peer_wait(member));
        let id = self.next_id();
        let state = &mut self.members[member];
        let Some(current) = state.groups.get_mut(&group).filter(|it| it.id == group_id) else {
            return;
        };
        let wall = self.now + state.clock_offset;
        let (firing, resolved): (Vec<usize>, Vec<usize>) =
            current.alerts.keys().partition(|alert| current.alerts[alert].0 > wall);
        let origin = Origin { flushed_at: self.now, is_first: state.flushed.insert(group) };
        let finished = resolved.clone();
        let (pending, has_failed) = (0, false);
        current.flush =
            Some(Flush { id, origin, deadline, firing, resolved, finished, pending, has_failed });
        if state.is_settled {
            self.mute_and_fan_out(member, group);
        } else {
            self.plan(deadline, member, Task::Flush(group, id, Step::SettleDeadline));
        }
    }

    pub(super) fn mute_and_fan_out(&mut self, member: usize, group: usize) {
        let (schedule, now) = (self.schedule, self.now);
        let wait_until = self.timer(member, now, self.peer_wait(member));
        let state = &mut self.members[member];
        let Some(flush) = state.groups.get_mut(&group).and_then(|it| it.flush.as_mut()) else {
            return;
        };
        let config = schedule.config_at(now);
        let passes = |alert: &usize| {
            let silences =
                schedule.silences.iter().filter(|it| it.expired_at.is_none_or(|at| now < at));
            let mut mutes = silences.map(|it| (it.selector, it.span)).chain(config.window);
            let is_silenced = config.quiet.is_some_and(|it| it.contains(now))
                || mutes
                    .any(|(of, span)| of.matches(&schedule.alerts[*alert]) && span.contains(now));
            let source = schedule.source(*alert).filter(|_| config.inhibits);
            let source = source.and_then(|source| state.alerts.get(&source));
            !is_silenced && source.is_none_or(|source| source.until <= now + state.clock_offset)
        };
        flush.firing.retain(passes);
        flush.resolved.retain(passes);
        if flush.firing.is_empty() && flush.resolved.is_empty() {
            return self.end_flush(member, group);
        }
        flush.pending = schedule.webhooks_of(Role::Primary).count();
        for webhook in schedule.webhooks_of(Role::Primary) {
            self.plan_step(wait_until, member, group, Step::Deduplicate(webhook));
        }
    }

    /// Plans a step of a webhook, or its failure if the flush deadline comes first.
    fn plan_step(&mut self, at: f64, member: usize, group: usize, step: Step) {
        let Some(&mut Flush { id, deadline, .. }) = self.flush(member, group) else { return };
        let (at, step) = if at < deadline { (at, step) } else { (deadline, Step::Fail) };
        self.plan(at, member, Task::Flush(group, id, step));
    }

    pub(super) fn continue_flush(&mut self, member: usize, group: usize, id: u64, step: Step) {
        let now = self.now;
        let Some(flush) = self.flush(member, group).filter(|flush| flush.id == id) else { return };
        match step {
            Step::SettleDeadline if flush.pending > 0 => {}
            Step::SettleDeadline => {
                flush.has_failed = true;
                self.end_flush(member, group);
            }
            // A process that was paused finds its deadline passed.
            _ if now >= flush.deadline => self.end_webhook(member, group, false),
            Step::Fail => self.end_webhook(member, group, false),
            Step::Deduplicate(webhook) => self.deduplicate(member, group, webhook),
            Step::Request(webhook, backoff) => self.request(member, group, webhook, backoff),
            Step::Succeed(webhook) => self.write_log(member, group, webhook),
        }
    }

    fn deduplicate(&mut self, member: usize, group: usize, webhook: usize) {
        let send_resolved = self.schedule.webhooks[webhook].send_resolved;
        let repeat_interval = self.schedule.settings.repeat_interval;
        let state = &self.members[member];
        let Some(flush) = state.groups.get(&group).and_then(|it| it.flush.as_ref()) else { return };
        let has_new = |now: &[usize], logged: &[usize]| now.iter().any(|it| !logged.contains(it));
        let is_due = match state.log.get(&(group, webhook)) {
            None => !flush.firing.is_empty(),
            Some(entry) if has_new(&flush.firing, &entry.firing) => true,
            Some(entry) if flush.firing.is_empty() => !entry.firing.is_empty(),
            Some(entry) if send_resolved && has_new(&flush.resolved, &entry.resolved) => true,
            Some(entry) => entry.at < flush.origin.flushed_at - repeat_interval,
        };
        if !is_due {
            self.end_webhook(member, group, true);
        } else if flush.firing.is_empty() && !send_resolved {
            self.write_log(member, group, webhook);
        } else {
            let at = self.now + self.schedule.latency;
            self.plan_step(at, member, group, Step::Request(webhook, BACKOFF_FIRST));
        }
    }

    /// Connection errors and 5xx are retried, other failures are not. `Retry-After` is ignored.
    fn request(&mut self, member: usize, group: usize, webhook: usize, backoff: f64) {
        let (at, latency) = (self.now, self.schedule.latency);
        let send_resolved = self.schedule.webhooks[webhook].send_resolved;
        let response = self.responders[webhook].respond(at, member, group);
        let Some(flush) = self.flush(member, group) else { return };
        let (firing, origin) = (flush.firing.clone(), flush.origin);
        let resolved = if send_resolved { flush.resolved.clone() } else { Vec::new() };
        let attempt = Attempt {
            at,
            member,
            webhook,
            group,
            firing,
            resolved,
            response,
            ..Attempt::default()
        };
        self.prediction.attempts.push((attempt, origin));
        // The backoff runs from the start of an attempt.
        let retry_at = at + backoff * (0.5 + (self.random)());
        let retry = Step::Request(webhook, (backoff * BACKOFF_FACTOR).min(BACKOFF_MAX));
        let (next, step) = match response {
            Response::Hang => (f64::INFINITY, Step::Fail),
            Response::Refused => (retry_at.max(at + 2.0 * latency), retry),
            Response::Status { code: 200..=299, after, .. } => {
                (at + after + latency, Step::Succeed(webhook))
            }
            Response::Status { code: 500..=599, after, .. } => {
                (retry_at.max(at + after + 2.0 * latency), retry)
            }
            Response::Status { after, .. } => (at + after + latency, Step::Fail),
        };
        self.plan_step(next, member, group, step);
    }

    fn write_log(&mut self, member: usize, group: usize, webhook: usize) {
        let at = self.now;
        let Some(flush) = self.flush(member, group) else { return };
        let entry = Entry { at, firing: flush.firing.clone(), resolved: flush.resolved.clone() };
        for &alert in &entry.resolved {
            self.prediction.resolutions.entry((webhook, alert)).or_default().push(at);
        }
        for peer in self.peers(member).collect::<Vec<_>>() {
            let gossip = Task::Gossip((group, webhook), entry.clone());
            self.plan(at + self.schedule.settings.gossip_interval, peer, gossip);
        }
        self.members[member].log.insert((group, webhook), entry);
        self.end_webhook(member, group, true);
    }

    fn end_webhook(&mut self, member: usize, group: usize, has_succeeded: bool) {
        let Some(flush) = self.flush(member, group) else { return };
        flush.has_failed |= !has_succeeded;
        flush.pending -= 1;
        if flush.pending == 0 {
            self.end_flush(member, group);
        }
    }

    /// Removes resolved alerts that were not posted again, and the group if it is then empty. The
    /// next tick comes `group_interval` after the last one, or at once if that has passed.
    fn end_flush(&mut self, member: usize, group: usize) {
        let groups = &mut self.members[member].groups;
        let Some(current) = groups.get_mut(&group) else { return };
        let Some(flush) = current.flush.take() else { return };
        let began = flush.origin.flushed_at;
        if !flush.has_failed {
            let is_finished = |alert: &usize| flush.finished.contains(alert);
            current.alerts.retain(|alert, (_, posted)| !is_finished(alert) || *posted > began);
        }
        let is_reposted = flush.firing.is_empty() && current.alerts.values().any(|it| it.0 < began);
        let (id, is_empty) = (current.id, current.alerts.is_empty());
        if is_empty {
            groups.remove(&group);
        }
        let next = self.timer(member, began, self.schedule.settings.group_interval);
        if flush.has_failed || is_reposted || next < self.now {
            self.prediction.phase_shifts.entry(group).or_insert(began);
        }
        if !is_empty {
            self.plan(next, member, Task::Tick(group, id));
        }
    }
}
