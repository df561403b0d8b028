//! The simulated network between hosts, and between hosts and receivers.
//!
//! Every packet and stream segment gets a [`Verdict`]. Faults are rules that can be added and
//! removed at any time; the first one that matches a packet decides.

use std::{collections::BTreeMap, time::Duration};

use crate::{host::HostId, rng::SimRng};

/// The network's decision about a packet between two hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It arrives after this delay.
    Pass(Duration),
    /// It is lost.
    Drop,
    /// It is held at the sender until no fault matches it.
    Hold,
}

/// A one-way fault from the first set of hosts to the second. Both directions need two faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Nothing arrives.
    Cut(Vec<HostId>, Vec<HostId>),
    /// Nothing arrives until the fault is lifted; then everything does.
    Clog(Vec<HostId>, Vec<HostId>),
}

impl Fault {
    fn verdict(&self, from: HostId, to: HostId) -> Option<Verdict> {
        let (senders, receivers, verdict) = match self {
            Self::Cut(senders, receivers) => (senders, receivers, Verdict::Drop),
            Self::Clog(senders, receivers) => (senders, receivers, Verdict::Hold),
        };
        (senders.contains(&from) && receivers.contains(&to)).then_some(verdict)
    }
}

/// The handle of an injected fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(u64);

/// The properties of links between hosts while no fault applies.
#[derive(Clone, Copy, Debug, Default)]
pub struct Link {
    /// The minimum one-way delay.
    pub delay: Duration,
    /// The maximum random extra delay. Jitter above the time between packets reorders them.
    pub jitter: Duration,
    /// The probability that a packet is lost. Streams retransmit it, which delays them.
    pub loss: f64,
    /// The probability that a packet arrives twice.
    pub repeat: f64,
    /// The probability that a stream is reset, per segment.
    pub breaks: f64,
}

/// The network.
#[derive(Clone, Debug)]
pub struct Network {
    /// The one-way delay between a host and a receiver.
    pub delay: Duration,
    /// The properties of links between hosts.
    pub link: Link,
    /// Whether DNS lookups of hosts fail.
    pub names_fail: bool,
    /// Whether a firewall drops the streams between all hosts, and passes their packets.
    pub drops_streams: bool,
    /// The size above which packets between hosts are lost.
    pub packet_bytes_max: usize,
    faults: BTreeMap<FaultId, Fault>,
    count: u64,
    rng: SimRng,
}

impl Network {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            link: Link::default(),
            names_fail: false,
            drops_streams: false,
            packet_bytes_max: usize::MAX,
            faults: BTreeMap::new(),
            count: 0,
            rng: SimRng::new(seed, 1),
        }
    }

    /// Injects a fault.
    pub fn inject(&mut self, fault: Fault) -> FaultId {
        self.count += 1;
        self.faults.insert(FaultId(self.count), fault);
        FaultId(self.count)
    }

    /// Partitions two sets of hosts from each other, in both directions.
    pub fn cut(&mut self, one: &[HostId], other: &[HostId]) -> [FaultId; 2] {
        [
            self.inject(Fault::Cut(one.to_vec(), other.to_vec())),
            self.inject(Fault::Cut(other.to_vec(), one.to_vec())),
        ]
    }

    /// Removes a fault, if it is still active.
    pub fn remove(&mut self, id: FaultId) {
        self.faults.remove(&id);
    }

    /// Removes all faults.
    pub fn heal(&mut self) {
        self.faults.clear();
    }

    fn fault(&self, from: HostId, to: HostId) -> Option<Verdict> {
        self.faults.values().find_map(|fault| fault.verdict(from, to))
    }

    fn span(&mut self) -> Duration {
        self.link.delay + self.rng.between(Duration::ZERO, self.link.jitter)
    }

    /// Returns the verdict for a packet.
    pub(crate) fn packet(&mut self, from: HostId, to: HostId) -> Verdict {
        match self.fault(from, to) {
            Some(verdict) => verdict,
            None if self.rng.happens(self.link.loss) => Verdict::Drop,
            None => Verdict::Pass(self.span()),
        }
    }

    /// Returns the delay of a packet's duplicate, if it is duplicated.
    pub(crate) fn again(&mut self) -> Option<Duration> {
        self.rng.happens(self.link.repeat).then(|| self.span())
    }

    /// Returns the delay of a stream segment. `None` resets the stream.
    pub(crate) fn segment(&mut self) -> Option<Duration> {
        /// The retransmission delay.
        const AGAIN: Duration = Duration::from_millis(200);
        if self.rng.happens(self.link.breaks) {
            return None;
        }
        let mut span = self.span();
        // Retransmissions are bounded: total loss is a partition, which is a separate fault.
        for _ in 0..10 {
            if !self.rng.happens(self.link.loss) {
                break;
            }
            span += AGAIN;
        }
        Some(span)
    }

    /// Returns whether a stream is currently blocked in this direction.
    pub(crate) fn is_blocked(&self, from: HostId, to: HostId) -> bool {
        self.drops_streams || self.fault(from, to).is_some()
    }
}
