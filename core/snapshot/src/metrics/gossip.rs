//! Gossip latency histograms. The cluster keeps its own counters; a view puts both on the page.

use alloc::{collections::BTreeMap, sync::Arc};

use campana_base::metric::METRIC_LABEL_VALUES_MAX;
use campana_gossip::ClockOffset;

use super::{Histogram, SECONDS};

/// Bucket bounds for probe round-trip times, in seconds.
const PINGS: [f64; 7] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5];

/// Gossip latency histograms and, in a view, the peers' clocks. A clone shares the histograms until
/// the next change.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Gossip {
    pings: Arc<BTreeMap<Arc<str>, Histogram<7>>>,
    delivered: Arc<BTreeMap<&'static str, Histogram<11>>>,
    clock_offsets: BTreeMap<Arc<str>, ClockOffset>,
}

impl Gossip {
    /// Records the round trip of a probe.
    pub fn record_ping(&mut self, peer: &Arc<str>, seconds: f64) {
        let pings = Arc::make_mut(&mut self.pings);
        if pings.len() < METRIC_LABEL_VALUES_MAX || pings.contains_key(peer) {
            pings.entry(peer.clone()).or_insert(Histogram::new(&PINGS)).observe(seconds);
        }
    }

    /// Removes the series of former peers. By default, each restart gives a peer a new name.
    pub fn retain_peers(&mut self, is_member: impl Fn(&str) -> bool) {
        Arc::make_mut(&mut self.pings).retain(|name, _| is_member(name));
    }

    /// Registers a state's histogram at zero, so that its first stream shows as an increase.
    pub fn add_state(&mut self, key: &'static str) {
        Arc::make_mut(&mut self.delivered).entry(key).or_insert(Histogram::new(&SECONDS));
    }

    /// Records how long a stream of records took.
    pub fn record_delivered(&mut self, key: &'static str, seconds: f64) {
        let delivered = Arc::make_mut(&mut self.delivered);
        delivered.entry(key).or_insert(Histogram::new(&SECONDS)).observe(seconds);
    }

    /// Replaces the offsets of the peers' clocks.
    pub fn set_clock_offsets(
        &mut self,
        offsets: impl IntoIterator<Item = (Arc<str>, ClockOffset)>,
    ) {
        self.clock_offsets = offsets.into_iter().take(METRIC_LABEL_VALUES_MAX).collect();
    }

    /// Returns the offsets of the clocks by peer.
    pub const fn clock_offsets(&self) -> &BTreeMap<Arc<str>, ClockOffset> {
        &self.clock_offsets
    }

    /// Returns the round trips by peer.
    pub fn pings(&self) -> impl Iterator<Item = (&Arc<str>, &Histogram<7>)> {
        self.pings.iter()
    }

    /// Returns the stream durations by the key of their state.
    pub fn delivered(&self) -> impl Iterator<Item = (&'static str, &Histogram<11>)> {
        self.delivered.iter().map(|(&key, histogram)| (key, histogram))
    }
}
