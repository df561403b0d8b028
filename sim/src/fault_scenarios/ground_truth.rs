//! The ground truth of a scenario, and the part of it that each member could know.

use std::{collections::BTreeMap, time::Duration};

use campana_core::time::Instant;

use super::scenario::{Alert, CAUSE, FaultScenario, File};
use crate::{receivers::Behaviour, rules::EXPIRED_KEPT_MAX};

/// Later than everything.
pub(super) const NEVER: Instant = Instant::from_nanos(u64::MAX / 2);

/// A state change. Its `Debug` form appears in the timeline.
#[derive(Clone, Debug)]
pub(super) enum Fact {
    /// A member runs.
    Up(usize),
    /// A member is down or shutting down.
    Down {
        /// The member.
        host: usize,
        /// Whether it was killed rather than stopped gracefully.
        is_killed: bool,
    },
    /// An alert fires (`true`) or resolves.
    Fires(usize, bool),
    /// A member accepted a post of an alert.
    AlertPost {
        /// The member.
        host: usize,
        /// The alert.
        alert: usize,
        /// The content of the post.
        post: AlertPost,
    },
    /// A configuration is loaded.
    Load(File),
    /// A member acknowledged a silence for an instance, with its end time.
    Silence(usize, &'static str, Instant),
    /// A webhook changes its behaviour, for one member or for all.
    Behaviour(Option<usize>, &'static str, Behaviour),
    /// A member's clock has stepped by some seconds.
    Clock(u64),
    /// A partition begins.
    Cut,
    /// All partitions heal.
    Heal,
}

/// One post of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AlertPost {
    pub(super) at: Instant,
    pub(super) fires: bool,
    /// The `endsAt` of the post.
    pub(super) until: Instant,
}

/// All state changes of a scenario, in order.
#[derive(Debug)]
pub(super) struct GroundTruth {
    pub(super) scenario: FaultScenario,
    pub(super) began: Instant,
    pub(super) list: Vec<(Instant, Fact)>,
}

impl GroundTruth {
    pub(super) fn new(scenario: FaultScenario, began: Instant) -> Self {
        let mut list = vec![(began, Fact::Load(scenario.file))];
        list.extend((0..scenario.setup.members as usize).map(|host| (began, Fact::Up(host))));
        Self { scenario, began, list }
    }

    pub(super) fn note(&mut self, at: Instant, fact: Fact) {
        self.list.push((at, fact));
    }

    /// Returns the facts recorded up to a time, newest first.
    fn before(&self, at: Instant) -> impl Iterator<Item = &(Instant, Fact)> {
        self.list.iter().rev().filter(move |(when, _)| *when <= at)
    }

    /// Returns every moment at which something may have changed, in order.
    pub(super) fn moments(&self) -> Vec<Instant> {
        let mut moments: Vec<Instant> = self.list.iter().map(|(at, _)| *at).collect();
        for (_, fact) in &self.list {
            match fact {
                Fact::AlertPost { host, post, .. } => moments.push(self.expires_at(*host, *post)),
                Fact::Silence(_, _, until) => moments.push(*until),
                _ => {}
            }
        }
        moments.extend([self.quiet().0, self.quiet().1]);
        moments.retain(|&at| at >= self.began && at < NEVER);
        moments.sort_unstable();
        moments.dedup();
        moments
    }

    /// Returns when a member started, if it runs at `at`.
    pub(super) fn up_since(&self, host: usize, at: Instant) -> Option<Instant> {
        let found = self.before(at).find_map(|(when, fact)| match fact {
            Fact::Up(it) if *it == host => Some(Some(*when)),
            Fact::Down { host: it, .. } if *it == host => Some(None),
            _ => None,
        });
        found.flatten()
    }

    /// Returns whether an alert really fires, and since when.
    pub(super) fn truth(&self, alert: usize, at: Instant) -> (bool, Instant) {
        let found = self.before(at).find_map(|(when, fact)| match fact {
            Fact::Fires(it, fires) if *it == alert => Some((*fires, *when)),
            _ => None,
        });
        found.unwrap_or((false, self.began))
    }

    /// Returns the active configuration and when it was loaded.
    pub(super) fn file(&self, at: Instant) -> (File, Instant) {
        let found = self.before(at).find_map(|(when, fact)| match fact {
            Fact::Load(file) => Some((*file, *when)),
            _ => None,
        });
        found.expect("a configuration was loaded at first")
    }

    /// Returns the last post of an alert that a member accepted.
    pub(super) fn last_post(&self, host: usize, alert: usize, at: Instant) -> Option<AlertPost> {
        self.before(at).find_map(|(_, fact)| match fact {
            Fact::AlertPost { host: to, alert: of, post } if (*to, *of) == (host, alert) => {
                Some(*post)
            }
            _ => None,
        })
    }

    /// Returns whether an alert fires according to a member's posts, or `None` if that is unknown.
    pub(super) fn sees_firing(&self, host: usize, alert: usize, at: Instant) -> Option<bool> {
        let post = self.last_post(host, alert, at)?;
        // A member whose clock is behind sees the resolution's `endsAt` in the future, and keeps
        // the later `endsAt` that it already has. Only a repeated resolution is certain to take
        // effect.
        if !post.fires && !self.scenario.alerts[alert].repeats && !self.skew().is_zero() {
            return None;
        }
        Some(post.fires && at < self.expires_at(host, post))
    }

    /// Returns when a post expires at a member. If the member is down at that time, the post is
    /// valid for another validity period after the restart.
    pub(super) fn expires_at(&self, host: usize, post: AlertPost) -> Instant {
        let span = post.until.since(post.at).min(EXPIRED_KEPT_MAX);
        let mut until = post.until;
        while self.up_since(host, until).is_none() {
            let start = self.list.iter().find_map(|(when, fact)| {
                let is_it = *when > until && matches!(fact, Fact::Up(it) if *it == host);
                is_it.then_some(*when)
            });
            let Some(start) = start else { return NEVER };
            until = start + span;
        }
        until
    }

    /// Returns how a webhook treats a member's requests.
    pub(super) fn behaviour(&self, host: usize, webhook: &str, at: Instant) -> Behaviour {
        let mut behaviours: BTreeMap<Option<usize>, &Behaviour> = BTreeMap::new();
        for (_, fact) in self.before(at) {
            if let Fact::Behaviour(from, to, behaviour) = fact
                && *to == webhook
            {
                behaviours.entry(*from).or_insert(behaviour);
            }
        }
        let behaviour = behaviours.get(&Some(host)).or_else(|| behaviours.get(&None));
        behaviour.map_or(Behaviour::responds(200), |behaviour| (*behaviour).clone())
    }

    /// Returns the longest response time of a webhook in this scenario, not counting hangs.
    pub(super) fn slowest(&self, webhook: &str) -> Duration {
        let spans = self.list.iter().map(|(_, fact)| match fact {
            Fact::Behaviour(_, to, Behaviour::Responds { after, .. }) if *to == webhook => *after,
            _ => Duration::ZERO,
        });
        spans.max().unwrap_or_default()
    }

    /// Returns the maximum skew between members and senders. Silences and alerts end that much
    /// later at a member whose clock was set back.
    pub(super) fn skew(&self) -> Duration {
        let steps = self.list.iter().map(|(_, fact)| match fact {
            Fact::Clock(seconds) => *seconds,
            _ => 0,
        });
        Duration::from_secs(steps.sum())
    }

    /// Returns whether any member may consider an alert muted at a time.
    pub(super) fn may_be_muted(&self, alert: usize, at: Instant) -> bool {
        let it = &self.scenario.alerts[alert];
        let skew = self.skew();
        let silences = |fact: &Fact| match fact {
            Fact::Silence(_, what, until) => *what == it.instance && at < *until + skew,
            _ => false,
        };
        let is_silenced = self.before(at).any(|(_, fact)| silences(fact));
        is_silenced || self.is_quiet(at) || self.may_be_inhibited(alert, at)
    }

    /// Returns whether a time interval mutes all alerts.
    pub(super) fn is_quiet(&self, at: Instant) -> bool {
        let (from, until) = self.quiet();
        self.file(at).0 == File::Quiet && from <= at && at < until
    }

    fn quiet(&self) -> (Instant, Instant) {
        let minute = |minute: u32| self.began + Duration::from_secs(60) * minute;
        (minute(self.scenario.setup.quiet.0), minute(self.scenario.setup.quiet.1))
    }

    fn may_be_inhibited(&self, alert: usize, at: Instant) -> bool {
        let Some(cause) = self.cause(alert) else { return false };
        let mut hosts = 0..self.scenario.setup.members as usize;
        let skew = self.skew();
        let may_see_firing = |host| {
            let Some(post) = self.last_post(host, cause, at) else { return false };
            // A clock that is behind sees the resolution's `endsAt` in the future.
            let is_fresh = !skew.is_zero() && at < post.at + skew;
            is_fresh || self.sees_firing(host, cause, at) != Some(false)
        };
        self.file(at).0 == File::Inhibits && (self.truth(cause, at).0 || hosts.any(may_see_firing))
    }

    /// Returns the alert that can inhibit this one.
    pub(super) fn cause(&self, alert: usize) -> Option<usize> {
        let alerts = &self.scenario.alerts;
        let is_cause =
            |other: &Alert| other.name == CAUSE && other.instance == alerts[alert].instance;
        if alerts[alert].name == CAUSE { None } else { alerts.iter().position(is_cause) }
    }
}
