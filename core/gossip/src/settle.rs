//! Settling at startup: members get time to find each other, and this node to receive their state.
//!
//! While chunks of a state arrive, the wait continues beyond the settle timeout, which then counts
//! from the last chunk. A node that cannot get the remainder notifies without it: a duplicate
//! notification is better than none.

use core::time::Duration;

use campana_base::{event::Event, time::Instant};

use crate::{
    dial::Dialer,
    local::Local,
    rejoin::Rejoin,
    streams::Streams,
    timer::Timer,
    transfer::Transfers,
    types::{Effect, Status},
};

/// Maximum total time that a joining node waits for its peers' state, even while the transfer makes
/// progress, before it notifies without it. A gigabyte takes two minutes on a typical network.
pub(crate) const GOSSIP_STATE_WAIT_MAX: Duration = Duration::from_secs(600);

/// The minimum number of polls before Alertmanager settles. It polls longer while the number of
/// members changes; here the send leases prevent the duplicates that the longer wait avoids.
const POLLS_MIN: u64 = 5;
/// Gossip intervals between two polls.
const POLL_INTERVALS: u32 = 10;

/// The progress of settling.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settle {
    began: Instant,
    polls: u64,
}

impl Settle {
    /// Starts polling every ten gossip intervals. With the defaults, settling takes at least 10 s.
    pub(super) fn start_settling(&mut self, local: &mut Local, rejoin: &mut Rejoin, now: Instant) {
        if local.settings.settle_timeout.is_zero() {
            rejoin.time_out_rejoin(local);
            return end_settling(local);
        }
        self.began = now;
        let interval = poll_interval(local);
        local.log(Event::SettleWaiting { interval });
        local.timers.set(Timer::SettlePoll, now + interval);
        local.timers.set(Timer::SettleEnd, now + local.settings.settle_timeout);
    }

    pub(super) fn settle_poll(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        transfers: &Transfers,
        rejoin: &mut Rejoin,
        now: Instant,
    ) {
        self.polls += 1;
        if self.polls >= POLLS_MIN && transfers.has_state() && !rejoin.is_pending() {
            let polls = self.polls;
            let elapsed = now.since(self.began);
            local.log(Event::GossipSettled { polls, elapsed });
            return end_settling(local);
        }
        rejoin.retry_rejoin(local, streams, dialer, now);
        local.timers.set(Timer::SettlePoll, now + poll_interval(local));
    }

    pub(super) fn settle_end(
        &mut self,
        local: &mut Local,
        transfers: &Transfers,
        rejoin: &mut Rejoin,
        now: Instant,
    ) {
        rejoin.time_out_rejoin(local);
        let polls = self.polls;
        let elapsed = now.since(self.began);
        let members = transfers.missing() as u64;
        if !transfers.has_state() {
            let extended = match members {
                0 => now + poll_interval(local),
                _ => transfers.progress() + local.settings.settle_timeout,
            };
            let ends = extended.min(self.began + GOSSIP_STATE_WAIT_MAX);
            if ends > now {
                return local.timers.set(Timer::SettleEnd, ends);
            }
            local.log(Event::StateMissing { members, elapsed });
            return end_settling(local);
        }
        local.log(Event::GossipNotSettled { polls, elapsed });
        end_settling(local);
    }
}

fn end_settling(local: &mut Local) {
    local.timers.clear(Timer::SettlePoll);
    local.timers.clear(Timer::SettleEnd);
    local.status = Status::Ready;
    local.effects.push_back(Effect::Settled);
}

fn poll_interval(local: &Local) -> Duration {
    // With a gossip interval of zero, polling must not become a busy loop.
    local.settings.gossip_interval.max(Duration::from_millis(1)) * POLL_INTERVALS
}
