//! The results of the checker: violations, and counts of checks and allowances.

use std::{collections::BTreeMap, fmt};

use crate::{
    facts::{Bounds, Facts},
    schedule::Attempt,
};

/// The results for one run.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The violations.
    pub violations: Vec<Violation>,
    /// How many cases each check had.
    pub checked: BTreeMap<&'static str, usize>,
    /// How many cases needed each allowance.
    pub allowed: BTreeMap<Allowance, usize>,
    /// Why each correct duplicate was sent, by the index of its attempt.
    pub duplicates: BTreeMap<usize, &'static str>,
}

/// A case in which an invariant does not hold.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// The invariant and its check.
    pub name: &'static str,
    /// The time of the wrong notification, or the deadline of the missing one.
    pub at: f64,
    /// The case in one line, followed by the facts about its alert.
    pub text: String,
}

/// A documented reason why a notification may be late, missing or sent again.
/// docs/development/SIMULATION.md gives the rule and the bound of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Allowance {
    /// The group's timer has another phase than Alertmanager's.
    TimerPhase,
    /// An earlier notification of the group was in flight, or waiting for its turn.
    InFlight,
    /// All slots of the integration, or both of the member's places at Pushover, were busy.
    SlotWait,
    /// An attempt for the group failed.
    Retry,
    /// The webhook responded with status 429.
    RateLimit,
    /// The notification was above the receiver's limit, and waited for the next summary.
    Summary,
    /// The phone was in another call.
    OtherCall,
    /// The member stopped running, or had not settled yet.
    Restart,
    /// The warm-up held the alert.
    WarmUp,
    /// The alert was muted.
    Muted,
    /// A regular flush or a retry fell between the two halves of a peer's edit of a silence.
    SilenceEdit,
    /// The alert was acknowledged.
    Acknowledged,
    /// The person's shift was over.
    OffDuty,
    /// A step's receiver still showed another alert of the group, which fired.
    GroupFiring,
    /// The alert fired again or resolved before the deadline.
    Superseded,
    /// The page had become old, and its summary or a fallback receiver delivered it in time.
    OldPage,
    /// A peer's newer log entry overrode the alert.
    PeerOverride,
    /// A reload changed the group or the integration.
    Reload,
    /// A crash or a new disk lost the state.
    StateLost,
    /// The log entry had expired, two repeat intervals after its notification.
    EntryExpired,
    /// The alert had become pending before it ended.
    Pending,
    /// A request got no success response, so that the receiver's state was unknown.
    Unconfirmed,
    /// A partition, an outage or packet loss kept a record from the member.
    Unreachable,
    /// Members saw different posts or mutes, and so have different escalation counts.
    SeparateCounts,
    /// Two members retried at the same time when a webhook recovered.
    ConcurrentRetries,
    /// A response and the gossip about it took longer than the peer timeout.
    SlowResponse,
    /// The case fails only if all clocks are taken to be exact.
    ClockError,
    /// The deadline was after the end of the run.
    RunEnded,
}

impl Findings {
    /// Returns the first of the most harmful violations.
    pub fn worst(&self) -> Option<&Violation> {
        self.violations.iter().min_by_key(|it| it.harm())
    }

    pub(super) fn allow(&mut self, allowance: Allowance) {
        *self.allowed.entry(allowance).or_default() += 1;
    }

    /// Counts a case of a check, and records a violation unless it `holds`.
    pub(super) fn case(
        &mut self,
        name: &'static str,
        at: f64,
        holds: bool,
        text: impl FnOnce() -> String,
    ) {
        *self.checked.entry(name).or_default() += 1;
        self.violations.extend((!holds).then(|| Violation { name, at, text: text() }));
    }

    /// As [`Self::case`], for an alert in an attempt.
    pub(super) fn require(
        &mut self,
        facts: &Facts<'_>,
        name: &'static str,
        (attempt, alert): (&Attempt, usize),
        holds: bool,
    ) {
        let text = || facts.run.describe(attempt) + &describe(facts, alert, attempt.member);
        self.case(name, attempt.at, holds, text);
    }

    /// Counts an allowance, and returns whether there is one.
    pub(super) fn excuses(&mut self, allowance: Option<Allowance>) -> bool {
        allowance.inspect(|it| self.allow(*it)).is_some()
    }
}

/// Returns the first allowance that applies.
pub(super) fn first<const N: usize>(all: [(Allowance, bool); N]) -> Option<Allowance> {
    all.into_iter().find(|it| it.1).map(|it| it.0)
}

/// Describes the facts about an alert at a member, in indented lines.
pub(super) fn describe(facts: &Facts<'_>, alert: usize, member: usize) -> String {
    let (it, label) = (&facts.states[alert][member], facts.schedule.alerts[alert].label());
    let all =
        [("valid", &it.firing.valid), ("muted", &it.muted), ("acknowledged", &it.acknowledged)];
    let lines = all.into_iter().filter(|it| it.1.may.iter().next().is_some());
    lines
        .map(|(name, Bounds { must, may })| {
            let more = if format!("{must:?}") == format!("{may:?}") {
                String::new()
            } else {
                format!(", possibly {may:?}")
            };
            format!("\n            {label} is {name} at m{member}: {must:?}{more}")
        })
        .collect()
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "of \"{}\": {}", self.name, self.text)
    }
}
