//! Settling at startup: members get time to find each other, and this node to receive their state.
//!
//! While chunks of a state arrive, the wait continues beyond the settle timeout, which then counts
//! from the last chunk. A node that cannot get the remainder notifies without it: a duplicate
//! notification is better than none.

use core::time::Duration;

use super::{Cluster, Effect, Status, Timer};
use crate::{event::Event, limits::GOSSIP_STATE_WAIT_MAX, time::Instant};

/// The minimum number of polls before Alertmanager settles. It polls longer while the number of
/// members changes; here the send leases prevent the duplicates that the longer wait avoids.
const POLLS_MIN: u64 = 5;
/// Gossip intervals between two polls.
const POLL_INTERVALS: u32 = 10;

/// The progress of settling.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settle {
    is_ready: bool,
    began: Instant,
    polls: u64,
}

impl Settle {
    pub(super) fn status(self) -> Status {
        if self.is_ready { Status::Ready } else { Status::Settling }
    }
}

impl Cluster {
    /// Starts polling every ten gossip intervals. With the defaults, settling takes at least 10 s.
    pub(super) fn start_settling(&mut self, now: Instant) {
        if self.settings.settle_timeout.is_zero() {
            self.time_out_rejoin();
            return self.end_settling();
        }
        self.settle.began = now;
        let interval = self.poll_interval();
        self.log(Event::SettleWaiting { interval });
        self.timers.set(Timer::SettlePoll, now + interval);
        self.timers.set(Timer::SettleEnd, now + self.settings.settle_timeout);
    }

    pub(super) fn settle_poll(&mut self, now: Instant) {
        self.settle.polls += 1;
        if self.settle.polls >= POLLS_MIN && self.has_state() && !self.rejoin.is_pending() {
            let polls = self.settle.polls;
            let elapsed = now.since(self.settle.began);
            self.log(Event::GossipSettled { polls, elapsed });
            return self.end_settling();
        }
        self.retry_rejoin(now);
        self.timers.set(Timer::SettlePoll, now + self.poll_interval());
    }

    pub(super) fn settle_end(&mut self, now: Instant) {
        self.time_out_rejoin();
        let polls = self.settle.polls;
        let elapsed = now.since(self.settle.began);
        let members = self.states_missing() as u64;
        if !self.has_state() {
            let extended = match members {
                0 => now + self.poll_interval(),
                _ => self.transfers.progress() + self.settings.settle_timeout,
            };
            let ends = extended.min(self.settle.began + GOSSIP_STATE_WAIT_MAX);
            if ends > now {
                return self.timers.set(Timer::SettleEnd, ends);
            }
            self.log(Event::StateMissing { members, elapsed });
            return self.end_settling();
        }
        self.log(Event::GossipNotSettled { polls, elapsed });
        self.end_settling();
    }

    /// Returns whether no state of other members is known to be missing or unmerged.
    pub(super) fn has_state(&self) -> bool {
        self.states_missing() == 0 && !self.transfers.is_merging()
    }

    fn end_settling(&mut self) {
        self.timers.clear(Timer::SettlePoll);
        self.timers.clear(Timer::SettleEnd);
        self.settle.is_ready = true;
        self.effects.push_back(Effect::Settled);
    }

    fn poll_interval(&self) -> Duration {
        // With a gossip interval of zero, polling must not become a busy loop.
        self.settings.gossip_interval.max(Duration::from_millis(1)) * POLL_INTERVALS
    }
}
