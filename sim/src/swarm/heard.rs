//! What each member was told by the senders, and when it ran: so what it had to know.

use std::time::Duration;

use campana_core::time::Instant;

use super::truth::{NEVER, Span};
use crate::rules::EXPIRED_KEPT_MAX;

/// From a start of the program to its end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    pub(super) span: Span,
    /// What was heard later than this may be gone after the next start: the disk had no time for
    /// it, or took nothing.
    pub(super) safe_until: Instant,
    /// Whether the run ended with a graceful shutdown.
    pub(super) was_stopped: bool,
}

/// What a post that was taken said of an alert.
#[derive(Clone, Copy, Debug)]
pub(super) struct Word {
    pub(super) at: Instant,
    pub(super) end: Instant,
    pub(super) fires: bool,
}

/// One member.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) runs: Vec<Run>,
    /// By the place of the alert in the truth.
    pub(super) words: Vec<Vec<Word>>,
    /// How far its clock is ahead at most: ends come earlier by this.
    pub(super) ahead: Duration,
    /// Since when its disk takes nothing.
    broken_since: Option<Instant>,
    /// Until when the state on a mended disk may be old.
    mended_at: Instant,
}

/// How long it takes until a mended disk has everything again.
const MENDS: Duration = Duration::from_secs(30);

impl Member {
    /// Makes a member that starts now.
    pub(super) fn new(now: Instant) -> Self {
        let mut member = Self {
            runs: Vec::new(),
            words: Vec::new(),
            ahead: Duration::ZERO,
            broken_since: None,
            mended_at: Instant::from_nanos(0),
        };
        member.starts(now);
        member
    }

    pub(super) fn starts(&mut self, now: Instant) {
        let span = Span { from: now, until: NEVER };
        self.runs.push(Run { span, safe_until: NEVER, was_stopped: false });
    }

    /// Notes that the program ends, or is asked to. What the disk could not keep in the time
    /// `unsynced` before is lost.
    pub(super) fn ends(&mut self, now: Instant, unsynced: Duration) {
        let Some(run) = self.runs.last_mut().filter(|run| run.span.until == NEVER) else { return };
        run.span.until = now;
        run.was_stopped = unsynced.is_zero();
        let synced = Span { from: now, until: now }.widened(unsynced, Duration::ZERO).from;
        run.safe_until = match self.broken_since {
            Some(since) if now < self.mended_at => since.min(synced),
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
            self.mended_at = NEVER;
        } else if self.broken_since.is_some() {
            self.mended_at = now + MENDS;
        }
    }

    pub(super) fn hears(&mut self, alert: usize, word: Word) {
        if self.words.len() <= alert {
            self.words.resize(alert + 1, Vec::new());
        }
        self.words[alert].push(word);
    }

    /// Returns when an alert counts as firing here, from a post that says so
    /// until one that says that it is over, or until its sender was silent for as long as it gave
    /// itself.
    pub(super) fn firing(&self, alert: usize) -> Vec<Span> {
        let words = self.words.get(alert).map_or(&[][..], Vec::as_slice);
        let mut spans: Vec<Span> = Vec::new();
        for (place, word) in words.iter().enumerate().filter(|(_, word)| word.fires) {
            let next = words.get(place + 1).map_or(NEVER, |next| next.at);
            let lapses = self.lapses(word).max(word.at);
            let span = Span { from: word.at, until: lapses.min(next) };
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
        let last = self.words.get(alert).and_then(|words| words.iter().rfind(|word| word.at <= at));
        last.is_none_or(|word| word.end.before(self.ahead) <= at)
    }

    /// Returns when an alert ends of which nothing more is heard after a word. Time in which the
    /// program did not run is no silence of the sender.
    fn lapses(&self, word: &Word) -> Instant {
        let own = word.end.since(word.at);
        // A clock that is ahead ends it early, perhaps before the program did.
        let mut end = word.end.before(self.ahead);
        let mut is_renewed = false;
        for pair in self.runs.windows(2) {
            let before = pair[0];
            let after = pair[1];
            if after.span.from <= word.at || before.span.until >= end {
                continue;
            }
            if word.at > before.safe_until {
                return before.span.until.max(word.at);
            }
            // Rule 5 grants the validity period once. Further outages only do not count.
            let anew = if !std::mem::replace(&mut is_renewed, true) && end < after.span.from {
                after.span.from + own.min(EXPIRED_KEPT_MAX)
            } else {
                end + after.span.from.since(before.span.until)
            };
            end = anew.before(self.ahead);
        }
        end
    }

    /// Tells whether what this member did at a time may be lost to it.
    pub(super) fn may_forget(&self, at: Instant) -> bool {
        self.runs.iter().any(|run| run.span.has(at) && at > run.safe_until)
    }

    /// Returns when an alert was heard of first from a time on.
    pub(super) fn heard_from(&self, alert: usize, from: Instant) -> Option<Instant> {
        let words = self.words.get(alert)?;
        words.iter().map(|word| word.at).find(|at| *at >= from)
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

    fn member(words: &[(u64, u64, bool)]) -> Member {
        let mut member = Member::new(at(0));
        for (when, end, fires) in words {
            member.hears(0, Word { at: at(*when), end: at(*end), fires: *fires });
        }
        member
    }

    #[test]
    fn an_alert_fires_until_its_sender_says_otherwise_or_nothing() {
        let said = member(&[(10, 250, true), (70, 310, true), (100, 100, false)]);
        assert_eq!(said.firing(0), [span(10, 100)]);
        let silent = member(&[(10, 250, true), (300, 540, true)]);
        assert_eq!(silent.firing(0), [span(10, 250), span(300, 540)]);
    }

    #[test]
    fn time_without_the_program_is_no_silence() {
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
    fn what_the_disk_did_not_take_is_forgotten() {
        let mut torn = member(&[(10, 250, true)]);
        torn.ends(at(11), Duration::from_secs(2));
        torn.starts(at(20));
        assert_eq!(torn.firing(0), [span(10, 11)]);
    }
}
