//! Worst-case durations that follow from the settings alone.
//!
//! They decide how long a run lasts and how old the content of a request can be. The
//! [fault scenarios](crate::fault_scenarios), whose reloads the reference model cannot play, also
//! use them as a latency bound. An alert that fires, is not muted and has reached a member is
//! delivered within
//!
//! > S + max(w, i) + F + (p + 1) · T + Q + D
//!
//! where *w* and *i* are `group_wait` and `group_interval`, *T* is `--cluster.peer-timeout` and *p*
//! the member's position among the live ones. *F* is the longest flush, *Q* the wait for a slot,
//! *D* the response time, and *S* the rest of the wait after a start.

use std::time::Duration;

use campana_core::time::Instant;

use crate::rules::{FLUSH_TIMEOUT_MIN, SLOTS};

/// The margin of every bound, for gossip, requests in flight and the wait for objections to a
/// lease.
pub const SLACK: Duration = Duration::from_secs(5);

/// The settings that the bound depends on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// `group_wait` of the alert's route.
    pub group_wait: Duration,
    /// `group_interval` of the alert's route.
    pub group_interval: Duration,
    /// `--cluster.peer-timeout`.
    pub peer_timeout: Duration,
    /// `--dispatch.start-delay`.
    pub start_delay: Duration,
    /// `--dispatch.warm-up`.
    pub warm_up: Duration,
    /// `--cluster.settle-timeout`; zero if clustering is off.
    pub settle_timeout: Duration,
}

/// A sender's position in the cluster, and the load and latency of its integration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    /// The member's position among the live members, from 0. `None` without peers, when there is no
    /// peer wait.
    pub position: Option<u32>,
    /// The number of groups that notify the integration.
    pub groups: u64,
    /// The receiver's response time.
    pub response_time: Duration,
}

impl Settings {
    /// Returns the maximum latency from an alert's arrival to its delivery, at a member that has
    /// not just started.
    pub fn bound(&self, placement: &Placement) -> Duration {
        let tick = self.group_wait.max(self.group_interval);
        tick + self.flush_max(placement)
            + self.peer_wait(placement)
            + queue(placement)
            + placement.response_time
    }

    /// Returns the deadline of an alert that reached a member at `reached`. The member started at
    /// `started`.
    pub fn deadline(&self, placement: &Placement, started: Instant, reached: Instant) -> Instant {
        reached.max(started + self.start_max()) + self.bound(placement) + SLACK
    }

    /// Returns the longest wait after a start.
    pub fn start_max(&self) -> Duration {
        // All of them begin with the process, so the longest one decides.
        self.start_delay.max(self.warm_up).max(self.settle_timeout)
    }

    /// Returns the maximum duration of a flush. Anything undelivered by then is left to the next
    /// flush.
    pub fn flush_max(&self, placement: &Placement) -> Duration {
        self.group_interval.max(FLUSH_TIMEOUT_MIN) + self.peer_wait(placement)
    }

    /// Returns how long a member waits for the peers before it and then for objections: one peer
    /// timeout per position, plus one for itself.
    pub fn peer_wait(&self, placement: &Placement) -> Duration {
        match placement.position {
            Some(position) => self.peer_timeout * (position + 1),
            None => Duration::ZERO,
        }
    }
}

/// Returns the maximum wait for one of the integration's concurrency slots.
pub fn queue(placement: &Placement) -> Duration {
    let rounds = placement.groups.div_ceil(SLOTS as u64);
    placement.response_time * u32::try_from(rounds).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    const DEFAULTS: Settings = Settings {
        group_wait: seconds(30),
        group_interval: seconds(300),
        peer_timeout: seconds(15),
        start_delay: seconds(0),
        warm_up: seconds(15),
        settle_timeout: seconds(60),
    };

    #[test]
    fn a_member_alone_waits_for_nobody() {
        let placement = Placement { position: None, groups: 1, response_time: seconds(0) };
        assert_eq!(DEFAULTS.bound(&placement), seconds(300 + 300));
        let quick = Settings { group_interval: seconds(1), ..DEFAULTS };
        // A flush lasts ten seconds at least.
        assert_eq!(quick.bound(&placement), seconds(30 + 10));
    }

    #[test]
    fn each_position_has_its_timeout_twice() {
        let placement =
            |position| Placement { position: Some(position), groups: 1, response_time: seconds(0) };
        assert_eq!(DEFAULTS.bound(&placement(0)), seconds(600 + 2 * 15));
        assert_eq!(DEFAULTS.bound(&placement(2)), seconds(600 + 2 * 45));
    }

    #[test]
    fn every_64_groups_add_one_response_time() {
        let placement = |groups| Placement { position: None, groups, response_time: seconds(2) };
        assert_eq!(DEFAULTS.bound(&placement(1)), seconds(600 + 2 + 2));
        assert_eq!(DEFAULTS.bound(&placement(64)), seconds(600 + 2 + 2));
        assert_eq!(DEFAULTS.bound(&placement(65)), seconds(600 + 4 + 2));
        assert_eq!(DEFAULTS.bound(&placement(300)), seconds(600 + 10 + 2));
    }

    #[test]
    fn only_a_start_that_is_not_over_counts() {
        let at = |seconds: u64| Instant::from_nanos(seconds * 1_000_000_000);
        let placement = Placement { position: Some(0), groups: 1, response_time: seconds(0) };
        let wait = |settings: Settings, reached| {
            let by = settings.deadline(&placement, at(1000), at(reached));
            by.since(at(1000) + settings.bound(&placement) + SLACK).as_secs()
        };
        assert_eq!(wait(Settings { settle_timeout: seconds(0), ..DEFAULTS }, 1002), 15);
        assert_eq!(wait(DEFAULTS, 1002), 60);
        assert_eq!(wait(DEFAULTS, 2000), 1000);
    }
}
