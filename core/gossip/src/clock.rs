//! The offsets of the peers' wall clocks. They are only reported, and decide nothing.
//!
//! Each full state between campana members carries its sender's time. A sample is too low by the
//! time of the transfer, which the TCP timeout bounds.

use alloc::{format, sync::Arc};

use campana_base::{
    event::Event,
    time::{Instant, Now, Timestamp},
};

/// How far a peer's clock may differ before that is reported.
const OFFSET_MAX_SECONDS: f64 = 30.0;

/// How far the clock of a peer is ahead of this host's.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ClockOffset {
    /// The offset, which is negative if the peer's clock is behind.
    pub seconds: f64,
}

impl ClockOffset {
    /// Returns whether an operator should correct one of the two clocks.
    pub const fn is_wrong(self) -> bool {
        self.seconds.abs() > OFFSET_MAX_SECONDS
    }

    /// Returns an event if a peer's clock has become wrong or right since the `last` sample.
    pub(super) fn change(self, last: Option<Self>, peer: &Arc<str>) -> Option<Event> {
        let peer = peer.clone();
        match (last.is_some_and(Self::is_wrong), self.is_wrong()) {
            (false, true) => {
                Some(Event::PeerClockDiffers { peer, offset: format!("{:+.0}s", self.seconds) })
            }
            (true, false) => Some(Event::PeerClockAgrees { peer }),
            (false, false) | (true, true) => None,
        }
    }
}

/// This host's wall clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct WallClock {
    /// The last reading of both clocks.
    pub(super) read_at: Now,
    /// Until when a peer's time may be from before a pause of this process.
    pub(super) stale_until: Instant,
}

impl WallClock {
    pub(super) fn new(now: Now) -> Self {
        Self { read_at: now, stale_until: Instant::default() }
    }

    pub(super) fn at(&self, now: Instant) -> Timestamp {
        self.read_at.wall + now.since(self.read_at.instant)
    }

    /// Compares the time in a peer's state with this clock, unless that time may be old.
    pub(super) fn offset_of(&self, now: Instant, theirs: Timestamp) -> Option<ClockOffset> {
        let seconds = |later: Timestamp, earlier| later.since(earlier).as_secs_f64();
        let ours = self.at(now);
        let offset = ClockOffset { seconds: seconds(theirs, ours) - seconds(ours, theirs) };
        (now >= self.stale_until).then_some(offset)
    }
}
