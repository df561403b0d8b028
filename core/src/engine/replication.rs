//! Replication: broadcasts and relays records to the cluster, and executes its I/O.

use alloc::{boxed::Box, string::String, vec::Vec};
use core::{fmt::Write as _, time::Duration};

use campana_base::{
    event::Event,
    hash::xxh64,
    rng::{Rng, Seed, Stream},
    time::{Deadline, Instant, Now},
};
use campana_dispatch::{
    notifier::{LEASES, LeaseMessage},
    state::lapses::{LAPSES, LapseMessage},
};
use campana_gossip::{
    Cluster, Effect, Source, StateRequest,
    payload::{NFLOG_KEY, SILENCES_KEY},
};
use campana_model::{
    nflog,
    on_call::record,
    silence::{self, Silences},
};
use campana_snapshot::metrics::Metrics;

use super::{
    Output, Records, Work,
    effects::Effects,
    exchange::{encode_entry, encode_silence},
};

/// Maximum bytes of a peer's message, or of its records, that are decoded inline. Larger ones are
/// decoded on a worker, so that a large state does not block the event loop.
pub(crate) const GOSSIP_INLINE_BYTES_MAX: usize = 16 << 10;

/// How long a node that shuts down waits for its peers to learn that it leaves. Alertmanager's
/// value.
pub(crate) const LEAVE_WAIT: Duration = Duration::from_secs(10);

/// The node's membership in a cluster. After each change, call [`poll`](Self::poll) until it
/// returns `None`.
#[derive(Debug)]
pub(super) struct Replication {
    /// `None` if clustering is off.
    cluster: Option<Cluster>,
}

/// An event in the cluster that concerns other components.
pub(super) enum Notice {
    /// A peer sent a few records.
    Records(Records, Source),
    /// A peer requests the full state.
    StateWanted(StateRequest),
    MemberLeft,
    /// The wait for the state of the peers is over.
    Settled,
    /// This node has left.
    Departed,
    Log(Event),
}

impl Replication {
    pub(super) fn new(now: Now, settings: Option<campana_gossip::Settings>, seed: Seed) -> Self {
        let create = |settings| Cluster::new(now, settings, Rng::new(seed, Stream::Cluster));
        Self { cluster: settings.map(create) }
    }

    pub(super) const fn cluster(&self) -> Option<&Cluster> {
        self.cluster.as_ref()
    }

    pub(super) const fn cluster_mut(&mut self) -> Option<&mut Cluster> {
        self.cluster.as_mut()
    }

    pub(super) const fn is_enabled(&self) -> bool {
        self.cluster.is_some()
    }

    /// Returns whether there are peers, or will be.
    pub(super) fn has_peers(&self) -> bool {
        self.cluster.as_ref().is_some_and(Cluster::has_company)
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        self.cluster.as_ref().and_then(Cluster::deadline)
    }

    /// Multiplies the size limit for decoding a peer's message inline by a fraction.
    pub(super) fn scale_inline_limit(&mut self, numerator: usize, denominator: usize) {
        if let Some(cluster) = self.cluster_mut() {
            cluster.set_inline_max(numerator.saturating_mul(GOSSIP_INLINE_BYTES_MAX / denominator));
        }
    }

    /// Starts to join the cluster.
    pub(super) fn join(&mut self, now: Instant, metrics: &mut Metrics) {
        let Some(cluster) = &mut self.cluster else { return };
        metrics.set_cluster_enabled(true);
        for key in [NFLOG_KEY, SILENCES_KEY] {
            metrics.gossip.add_state(key);
            cluster.add_state(key);
        }
        cluster.set_inline_max(GOSSIP_INLINE_BYTES_MAX);
        cluster.join(now);
    }

    /// Gossips a notification log entry.
    pub(super) fn broadcast_entry(
        &mut self,
        now: Instant,
        key: &nflog::Key,
        entry: &nflog::Entry,
        metrics: &mut Metrics,
    ) {
        let Some(cluster) = &mut self.cluster else { return };
        let bytes = encode_entry(key, entry);
        if cluster.member_count() > 1 {
            metrics.nflog.record_propagated();
        }
        // Each member writes its own counts, so they need no relaying.
        let is_count = matches!(record::Id::decode(key), Some(record::Id::Count(..)));
        let broadcast = if is_count { Cluster::broadcast_once } else { Cluster::broadcast };
        broadcast(cluster, now, NFLOG_KEY, record_name(key).as_bytes(), bytes);
    }

    /// Gossips the current version of a silence.
    pub(super) fn broadcast_silence(
        &mut self,
        now: Instant,
        silences: &Silences,
        id: &silence::Id,
        metrics: &mut Metrics,
    ) {
        let Some(cluster) = &mut self.cluster else { return };
        let Some(bytes) = encode_silence(silences, id) else { return };
        if cluster.member_count() > 1 {
            metrics.silences.store.record_propagated();
        }
        cluster.broadcast(now, SILENCES_KEY, id.0.as_bytes(), bytes);
    }

    pub(super) fn broadcast_lease(&mut self, now: Instant, lease: &LeaseMessage) {
        let Some(cluster) = &mut self.cluster else { return };
        let bytes = postcard::to_vec(lease).expect("plain data encodes");
        cluster.broadcast(now, LEASES, record_name(&lease.key).as_bytes(), bytes);
    }

    pub(super) fn broadcast_lapses(&mut self, now: Instant, message: &LapseMessage) {
        let Some(cluster) = &mut self.cluster else { return };
        let bytes = message.encode();
        cluster.broadcast_once(now, LAPSES, &xxh64(&bytes).to_le_bytes(), bytes);
    }

    /// Relays a log entry that was new to this node.
    pub(super) fn relay_entry(
        &mut self,
        now: Instant,
        key: &nflog::Key,
        source: Source,
        entry: impl FnOnce() -> nflog::Entry,
    ) {
        self.relay(now, NFLOG_KEY, record_name(key).as_bytes(), source, || {
            Some(encode_entry(key, &entry()))
        });
    }

    /// Relays a silence that was new to this node.
    pub(super) fn relay_silence(
        &mut self,
        now: Instant,
        silences: &Silences,
        id: &silence::Id,
        source: Source,
    ) {
        self.relay(now, SILENCES_KEY, id.0.as_bytes(), source, || encode_silence(silences, id));
    }

    fn relay(
        &mut self,
        now: Instant,
        key: &'static str,
        record: &[u8],
        source: Source,
        encode: impl FnOnce() -> Option<Vec<u8>>,
    ) {
        let Some(cluster) = &mut self.cluster else { return };
        if source == Source::Stream {
            // Every member gets such a record without this node, so it only supersedes the version
            // that is queued here.
            cluster.supersede(now, key, record);
        } else if let Some(bytes) = encode() {
            cluster.relay(now, key, record, bytes, source);
        }
    }

    /// Executes the effects of the cluster, up to the next one that concerns other components.
    pub(super) fn poll(&mut self, metrics: &mut Metrics, fx: &mut Effects) -> Option<Notice> {
        let cluster = self.cluster.as_mut()?;
        while let Some(effect) = cluster.poll() {
            match effect {
                Effect::Datagram { to, bytes } => fx.push(Output::Datagram { to, bytes }),
                Effect::Stream(id, command) => fx.push(Output::Stream(id, command)),
                Effect::Resolve(id, host) => fx.push(Output::Resolve(id, host)),
                // A small message is decoded inline, and a large one on a worker.
                Effect::Merge { key, data, source } if data.len() <= GOSSIP_INLINE_BYTES_MAX => {
                    return Some(Notice::Records(Records::decode(&key, &data), source));
                }
                Effect::Merge { key, data, source } => {
                    let id = fx.work(Work::DecodeRecords { key, data, source });
                    if source == Source::FullState {
                        cluster.begin_merge(id);
                    }
                }
                Effect::WantState(stream) => {
                    if let Some(wanted) = cluster.wanted(stream) {
                        return Some(Notice::StateWanted(wanted));
                    }
                }
                Effect::Joined(_) | Effect::Updated(_) => {}
                Effect::Left(_) => return Some(Notice::MemberLeft),
                Effect::Settled => return Some(Notice::Settled),
                Effect::Departed(_) => return Some(Notice::Departed),
                Effect::Pinged { peer, rtt } => {
                    metrics.gossip.record_ping(&peer, rtt.as_secs_f64())
                }
                Effect::Delivered { key, took } => {
                    metrics.gossip.record_delivered(key, took.as_secs_f64())
                }
                Effect::Log(event) => return Some(Notice::Log(event)),
            }
        }
        if let Some((id, unread)) = cluster.next_unread(&mut fx.ids().work) {
            fx.push(Output::Work(id, Work::ReadStream(Box::new(unread))));
        }
        None
    }
}

/// Returns the name of a log entry in the gossip queue, with one allocation.
fn record_name(key: &nflog::Key) -> String {
    let mut name = String::with_capacity(key.group_key.len() + key.receiver.len() + 24);
    write!(name, "{key}").expect("a string accepts any text");
    name
}
