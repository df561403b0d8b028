//! The posts that each member received and its uptime, which determine what it must have known.

use std::time::Duration;

use campana_core::time::Instant;

use super::truth::{NEVER, Span};
use crate::rules::EXPIRED_KEPT_MAX;

/// One lifetime of a member's process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    pub(super) span: Span,
    /// Posts after this time may be lost in the restart, because the disk was slow or failing.
    pub(super) safe_until: Instant,
    /// Whether the run ended with a graceful shutdown.
    pub(super) was_stopped: bool,
}

/// An accepted post of one alert.
#[derive(Clone, Copy, Debug)]
pub(super) struct Update {
    pub(super) at: Instant,
    pub(super) end: Instant,
    pub(super) fires: bool,
}

/// One member.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) runs: Vec<Run>,
    /// The accepted posts, by alert index.
    pub(super) updates: Vec<Vec<Update>>,
    /// How far its clock can be ahead, which makes alerts expire earlier.
    pub(super) ahead: Duration,
    /// Since when its disk has been failing.
    broken_since: Option<Instant>,
    /// Until when the state on a repaired disk may be stale.
    repaired_at: Instant,
}

/// How long a repaired disk takes to hold the full state again.
const REPAIR_TIME: Duration = Duration::from_secs(30);

impl Member {
    /// Makes a member that starts now.
    pub(super) fn new(now: Instant) -> Self {
        let mut member = Self {
            runs: Vec::new(),
            updates: Vec::new(),
            ahead: Duration::ZERO,
            broken_since: None,
            repaired_at: Instant::from_nanos(0),
        };
        member.starts(now);
        member
    }

    pub(super) fn starts(&mut self, now: Instant) {
        let span = Span { from: now, until: NEVER };
        self.runs.push(Run { span, safe_until: NEVER, was_stopped: false });
    }

    /// Records that the process is killed or asked to stop. Writes of the last `unsynced` are lost.
    pub(super) fn ends(&mut self, now: Instant, unsynced: Duration) {
        let Some(run) = self.runs.last_mut().filter(|run| run.span.until == NEVER) else { return };
        run.span.until = now;
        run.was_stopped = unsynced.is_zero();
        let synced = Span { from: now, until: now }.widened(unsynced, Duration::ZERO).from;
        run.safe_until = match self.broken_since {
            Some(since) if now < self.repaired_at => since.min(synced),
            _ => synced,
        };
    }

    /// Returns whether the process runs and was not asked to stop.
    pub(super) fn is_running(&self, now: Instant) -> bool {
        self.runs.last().is_some_and(|run| now < run.span.until)
    }

    /// Notes that the disk fails, or works again.
    pub(super) fn disk(&mut self, now: Instant, fails: bool) {
        if fails {
            self.broken_since.get_or_insert(now);
            self.repaired_at = NEVER;
        } else if self.broken_since.is_some() {
            self.repaired_at = now + REPAIR_TIME;
        }
    }

    pub(super) fn receive(&mut self, alert: usize, update: Update) {
        if self.updates.len() <= alert {
            self.updates.resize(alert + 1, Vec::new());
        }
        self.updates[alert].push(update);
    }

    /// Returns the periods in which an alert fires at this member: from a firing post until a
    /// resolved one, or until the last post expires.
    pub(super) fn firing(&self, alert: usize) -> Vec<Span> {
        let updates = self.updates.get(alert).map_or(&[][..], Vec::as_slice);
        let mut spans: Vec<Span> = Vec::new();
        for (index, update) in updates.iter().enumerate().filter(|(_, update)| update.fires) {
            let next = updates.get(index + 1).map_or(NEVER, |next| next.at);
            let expires_at = self.expires_at(update).max(update.at);
            let span = Span { from: update.at, until: expires_at.min(next) };
            match spans.last_mut() {
                Some(last) if last.until == span.from => last.until = span.until,
                _ => spans.push(span),
            }
        }
        spans
    }

    /// Returns whether the last post of an alert has expired by a time. An alert that is kept
    /// beyond that because of an outage need not inhibit (rule 5).
    pub(super) fn has_expired(&self, alert: usize, at: Instant) -> bool {
        let last = self
            .updates
            .get(alert)
            .and_then(|updates| updates.iter().rfind(|update| update.at <= at));
        last.is_none_or(|update| update.end.before(self.ahead) <= at)
    }

    /// Returns when an alert expires if no further post follows. Downtime does not count against
    /// its validity period.
    fn expires_at(&self, update: &Update) -> Instant {
        let own = update.end.since(update.at);
        // A clock that is ahead expires it early, perhaps before the process stopped.
        let mut end = update.end.before(self.ahead);
        let mut is_renewed = false;
        for pair in self.runs.windows(2) {
            let before = pair[0];
            let after = pair[1];
            if after.span.from <= update.at || before.span.until >= end {
                continue;
            }
            if update.at > before.safe_until {
                return before.span.until.max(update.at);
            }
            // Rule 5 grants the validity period once. Further outages only do not count.
            let extended = if !std::mem::replace(&mut is_renewed, true) && end < after.span.from {
                after.span.from + own.min(EXPIRED_KEPT_MAX)
            } else {
                end + after.span.from.since(before.span.until)
            };
            end = extended.before(self.ahead);
        }
        end
    }

    /// Returns whether this member may have lost the writes that it made at a time.
    pub(super) fn may_forget(&self, at: Instant) -> bool {
        self.runs.iter().any(|run| run.span.has(at) && at > run.safe_until)
    }

    /// Returns the time of the first post of an alert at or after `from`.
    pub(super) fn first_post_since(&self, alert: usize, from: Instant) -> Option<Instant> {
        let updates = self.updates.get(alert)?;
        updates.iter().map(|update| update.at).find(|at| *at >= from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::from_nanos(seconds * 1_000_000_000)
    }

    fn span(from: u64, until: u64) -> Span {
        Span { from: at(from), until: at(until) }
    }

    fn member(updates: &[(u64, u64, bool)]) -> Member {
        let mut member = Member::new(at(0));
        for (when, end, fires) in updates {
            member.receive(0, Update { at: at(*when), end: at(*end), fires: *fires });
        }
        member
    }

    #[test]
    fn an_alert_fires_until_it_resolves_or_expires() {
        let sent = member(&[(10, 250, true), (70, 310, true), (100, 100, false)]);
        assert_eq!(sent.firing(0), [span(10, 100)]);
        let silent = member(&[(10, 250, true), (300, 540, true)]);
        assert_eq!(silent.firing(0), [span(10, 250), span(300, 540)]);
    }

    #[test]
    fn downtime_does_not_count_against_the_validity_period() {
        let mut away = member(&[(10, 250, true)]);
        away.ends(at(100), Duration::ZERO);
        away.starts(at(150));
        assert_eq!(away.firing(0), [span(10, 300)]);
        let mut long = member(&[(10, 250, true)]);
        long.ends(at(100), Duration::ZERO);
        long.starts(at(400));
        assert_eq!(long.firing(0), [span(10, 640)]);
    }

    #[test]
    fn unsynced_posts_are_lost() {
        let mut torn = member(&[(10, 250, true)]);
        torn.ends(at(11), Duration::from_secs(2));
        torn.starts(at(20));
        assert_eq!(torn.firing(0), [span(10, 11)]);
    }
}
