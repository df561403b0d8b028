//! Which beat a heartbeat awaits, across edits of its settings and among members.
//!
//! The first run that is due after a beat is chosen when that beat arrives, and is stored. An edit
//! keeps that run if its time has come, and otherwise chooses the first one after the edit. So no
//! earlier schedule or window has to be known.

use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;

use super::{EARLY_BEAT_MAX, Period, RunRules, Sign};
use crate::nflog::notified::CLOCK_SKEW_MAX;

/// The content of a heartbeat's second record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expectation {
    /// The [digest](RunRules::digest) of the settings.
    pub rules: u64,
    /// When the first member loaded them.
    pub since: Timestamp,
    /// When the first member loaded the settings that these have replaced, if that is known.
    pub previous_since: Option<Timestamp>,
    /// What has to follow the last beat.
    pub awaited: Awaited,
}

/// What has to follow the last beat of a heartbeat, or else its first configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// Nothing: it is a switch.
    Nothing,
    /// A beat within this time.
    Timeout(Duration),
    /// The beat of a run.
    Run {
        /// The last beat.
        after: Timestamp,
        /// The first run since then that is due.
        at: Timestamp,
    },
    /// Any beat: the timeout had passed when a schedule replaced it.
    Overdue {
        /// The last beat.
        after: Timestamp,
        /// The end of the timeout.
        since: Timestamp,
    },
}

/// The expectation of one member, which may have other settings than the stored one.
#[derive(Clone, Copy, Debug)]
pub struct OwnExpectation {
    own: Expectation,
    /// Whether the last beat is older than the settings, and the earlier ones are unknown.
    is_provisional: bool,
    /// Since when this process has monitored the heartbeat.
    monitored_since: Timestamp,
}

impl Awaited {
    /// Returns whether a job's last sign has met this.
    fn is_met(self, last: &Sign) -> bool {
        match self {
            Self::Nothing | Self::Timeout(_) => false,
            Self::Run { at, .. } => at <= answered_until(last),
            Self::Overdue { after, .. } => after < last.at(),
        }
    }

    /// Returns whether this was chosen for a later beat than the `last` one. Members differ
    /// slightly in the time of one beat, if its member's clock is ahead.
    fn is_ahead_of(self, last: Timestamp) -> bool {
        match self {
            Self::Nothing | Self::Timeout(_) => false,
            Self::Run { after, .. } | Self::Overdue { after, .. } => after > last + CLOCK_SKEW_MAX,
        }
    }

    fn follows(self, last: &Sign) -> bool {
        !self.is_met(last) && !self.is_ahead_of(last.at())
    }

    /// Returns what the `rules` await if they apply to the time after `from`.
    fn first(rules: RunRules<'_>, last: &Sign, from: Timestamp) -> Self {
        match &rules.heartbeat.period {
            Period::Switch => Self::Nothing,
            Period::Timeout(timeout) => Self::Timeout(*timeout),
            Period::Schedule(schedule) => Self::Run {
                after: last.at(),
                at: rules.next_due(schedule, answered_until(last).max(from)),
            },
        }
    }

    /// Returns what is awaited once the `rules` have replaced those of this, at `edited_at`.
    fn edited(self, rules: RunRules<'_>, last: &Sign, edited_at: Timestamp) -> Self {
        let Period::Schedule(schedule) = &rules.heartbeat.period else {
            return Self::first(rules, last, edited_at);
        };
        // A window without a start may be new, and then it has not lasted for a day.
        let is_still_due = |run| {
            let from = answered_until(last).max(edited_at);
            run == rules.next_due_with_new_windows(schedule, from, edited_at)
        };
        match self {
            Self::Run { at, .. } if at <= edited_at || is_still_due(at) => self,
            Self::Overdue { .. } => self,
            Self::Timeout(timeout) if last.at() + timeout <= edited_at => {
                Self::Overdue { after: last.at(), since: last.at() + timeout }
            }
            Self::Nothing | Self::Timeout(_) | Self::Run { .. } => {
                Self::first(rules, last, edited_at)
            }
        }
    }
}

impl Expectation {
    /// Returns whether a clock that was far ahead has written this.
    pub fn is_from_the_future(&self, now: Timestamp) -> bool {
        self.since > now + CLOCK_SKEW_MAX || self.awaited.is_ahead_of(now)
    }

    /// Returns whether the same settings were edited after this, and have returned with `other`.
    fn is_superseded_by(&self, other: &Self) -> bool {
        self.rules == other.rules && Some(self.since) < other.previous_since
    }
}

impl OwnExpectation {
    /// Returns the expectation of settings that were loaded `now`. Without a `stored` one, they
    /// count as if they had always applied.
    pub fn new(
        rules: RunRules<'_>,
        last: &Sign,
        stored: Option<Expectation>,
        now: Timestamp,
    ) -> Self {
        let awaited = Awaited::first(rules, &last.without_failure(), Timestamp::MIN);
        let own = Expectation { rules: rules.digest(), since: now, previous_since: None, awaited };
        let mut new = Self { own, is_provisional: true, monitored_since: now };
        if let Some(stored) = stored {
            let (since, previous_since) =
                (stored.since.min(now), stored.previous_since.min(Some(now)));
            new.merge(rules, last, Expectation { since, previous_since, ..stored });
        }
        new
    }

    /// Returns the expectation, as it is stored.
    pub const fn get(&self) -> Expectation {
        self.own
    }

    /// Applies the `rules` of a reload. Returns whether they differ from the last ones.
    pub fn configure(&mut self, rules: RunRules<'_>, last: &Sign, now: Timestamp) -> bool {
        let digest = rules.digest();
        let is_edit = digest != self.own.rules;
        if is_edit {
            let awaited = self.own.awaited.edited(rules, &last.without_failure(), now);
            let previous_since = Some(self.own.since.min(now));
            self.own = Expectation { rules: digest, since: now, previous_since, awaited };
        }
        is_edit
    }

    /// Follows a change of the job's `last` sign.
    pub fn follow(&mut self, rules: RunRules<'_>, last: &Sign) {
        let last = &last.without_failure();
        if !self.own.awaited.follows(last) {
            self.own.awaited = Awaited::first(rules, last, Timestamp::MIN);
            self.is_provisional = last.at() <= self.own.since;
        }
    }

    /// Awaits the first run after a `rollback` to Alertmanager, which takes no reports, in place of
    /// one that was not yet late when that began.
    pub fn excuse_rollback(&mut self, rules: RunRules<'_>, rollback: &Range<Timestamp>) {
        if let Period::Schedule(schedule) = &rules.heartbeat.period
            && let Awaited::Run { at, .. } = &mut self.own.awaited
            && rollback.start < *at + schedule.grace
            && *at <= rollback.end
        {
            *at = rules.next_due(schedule, rollback.end);
        }
    }

    /// Learns from the expectation of a peer or of an earlier run. That of a later edit says
    /// nothing until this member has the same settings. If they have changed and returned, only a
    /// member that was down meanwhile follows: one that ran with them knows its own runs.
    pub fn merge(&mut self, rules: RunRules<'_>, last: &Sign, other: Expectation) {
        let last = &last.without_failure();
        let is_same = other.rules == self.own.rules;
        let was_missed = self.own.is_superseded_by(&other) && other.since <= self.monitored_since;
        if !was_missed && (other.since > self.own.since || other.is_superseded_by(&self.own)) {
            return;
        }
        if is_same {
            self.own.since = other.since;
            self.own.previous_since = self.own.previous_since.max(other.previous_since);
        } else if self.is_provisional {
            self.own.previous_since = self.own.previous_since.max(Some(other.since));
        }
        if other.awaited.follows(last) && (is_same || self.is_provisional) {
            self.own.awaited = match is_same {
                true => other.awaited,
                false => other.awaited.edited(rules, last, self.own.since),
            };
            self.is_provisional = false;
        }
    }

    /// Returns whether this is to replace the `stored` expectation. The latest edit wins, and among
    /// equal settings the member that has had them longest, so no two members write in turns.
    pub fn replaces(&self, stored: &Expectation, last: &Sign) -> bool {
        if stored.rules != self.own.rules {
            return self.own.since > stored.since;
        }
        stored.is_superseded_by(&self.own)
            || (self.own.since < stored.since && !self.own.is_superseded_by(stored))
            || stored.awaited.is_met(&last.without_failure())
    }
}

/// Returns the time up to which no run needs a further beat.
fn answered_until(last: &Sign) -> Timestamp {
    last.beat().map_or(last.at(), |beat| beat + EARLY_BEAT_MAX)
}
