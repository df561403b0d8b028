//! Immutable snapshots of an engine's state, the queries and metrics that are computed from them
//! outside the event loop, and the requests to an engine.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod compared;
pub mod disk;
mod escalation;
pub mod explain;
pub mod explanation;
pub mod forecast;
mod gauges;
mod gossip;
mod list;
pub mod metrics;
pub mod noise;
mod on_call;
pub mod paged;
pub mod past_rosters;
mod past_shifts;
pub mod prediction;
pub mod request;
mod route_labels;
mod summaries;

use alloc::{borrow::Cow, sync::Arc, vec::Vec};

pub use self::{
    list::{
        AlertFilter, Listed, ListedGroup, ListedGroups, Row, Rows, Scratch, cmp_listed, selects,
    },
    summaries::{AlertSummaries, AlertSummary},
};

use campana_base::{
    cow_slab::{Snapshot, Sorted},
    id::{AlertId, RouteId},
    time::{Instant, Now, Timestamp},
};
use campana_config::{Config, Receiver};
use campana_model::{
    alert::Entry,
    decision_log::{DecisionLog, IntegrationId},
    group::Group,
    health::{self, Health, IntegrationKey},
    inhibit, nflog,
    on_call::{HeartbeatStatus, OnCallStore},
    silence,
};

use crate::metrics::Metrics;

/// Maximum matchers in one parameter of a GET request; a request with more is rejected.
pub const FILTERS_MAX: usize = 100;

/// A snapshot of a node's state. It is cheap to create, because its parts are shared with the node
/// until the node changes them.
#[derive(Clone, Debug)]
pub struct View {
    /// The active configuration.
    pub config: Arc<Config>,
    /// All alerts; indexes are [`AlertId`]s.
    pub alerts: Snapshot<Entry>,
    /// The index of the first alert that a reload has not yet rerouted. For this and later alerts,
    /// [`View::routes`] computes the routes. Nearly always [`u32::MAX`].
    pub routed: u32,
    /// All groups.
    pub groups: Snapshot<Group>,
    /// All silences.
    pub silences: Arc<silence::Table>,
    /// Which alerts inhibit others.
    pub inhibitor: Arc<inhibit::Index>,
    /// The node's metrics. The runtime keeps the HTTP metrics.
    pub metrics: Metrics,
    /// The cluster as this node sees it; `None` if clustering is disabled.
    pub cluster: Option<Arc<ClusterView>>,
    /// The notification log: the last notification per group and integration.
    pub nflog: nflog::Log,
    /// The pages that each integration has yet to receive.
    pub pending: Sorted<nflog::Key, nflog::Pending>,
    /// Acknowledgements, overrides and the other on-call records.
    pub records: OnCallStore,
    /// The status of each heartbeat.
    pub heartbeats: Arc<Vec<HeartbeatStatus>>,
    /// The health of each integration.
    pub health: health::Table,
    /// The decision log.
    pub decisions: DecisionLog,
    /// The most recent what-if job.
    pub what_if: Option<compared::WhatIfJob>,
    /// The storage status.
    pub disk: disk::Disk,
    /// Whether history is being written.
    pub is_recording: bool,
    /// The URL at which users reach this node.
    pub external_url: Arc<str>,
    /// `--dispatch.flush-on-unmute`.
    pub flushes_on_unmute: bool,
    /// The end of the warm-up for restored alerts.
    pub warm_up_ends: Timestamp,
    /// The node's clocks when the view was created. Groups schedule flushes by the monotonic one.
    pub at: Now,
    /// When the node started, by the wall clock.
    pub started_at: Timestamp,
}

impl View {
    /// Returns the routes of an alert.
    pub fn routes<'a>(&self, id: AlertId, entry: &'a Entry) -> Cow<'a, Arc<[RouteId]>> {
        if id.0 < self.routed {
            return Cow::Borrowed(&entry.routes);
        }
        let mut routes = Vec::new();
        self.config.tree.matches(&entry.alert.labels, &mut routes);
        Cow::Owned(Arc::from(routes))
    }

    /// Returns the health of each integration of a receiver.
    pub fn health_of(&self, receiver: &Receiver) -> impl Iterator<Item = (IntegrationKey, Health)> {
        receiver.integrations.iter().map(|own| {
            let integration = IntegrationId { name: own.name, index: own.index };
            let key = IntegrationKey { receiver: receiver.name.clone(), integration };
            let health = self.health.get(&key).cloned().unwrap_or_default();
            (key, health)
        })
    }

    /// Returns the failed peers that are still being retried; none if clustering is disabled.
    pub fn missing_peers(&self) -> &[campana_gossip::MissingPeer] {
        self.cluster.as_ref().map_or(&[], |cluster| &cluster.missing_peers)
    }

    /// Converts a monotonic instant to wall-clock time, assuming that the wall clock does not jump.
    pub fn wall_at(&self, instant: Instant) -> Timestamp {
        self.at.wall + instant.since(self.at.instant)
    }
}

/// A cluster as one of its nodes sees it.
#[derive(Clone, Debug)]
pub struct ClusterView {
    /// This node's name.
    pub name: Arc<str>,
    /// Whether gossip has settled.
    pub status: campana_gossip::Status,
    /// The members sorted by name, including this node.
    pub peers: Vec<campana_gossip::Peer>,
    /// This node's position among the members, starting at 0.
    pub position: usize,
    /// The failed peers that are still being retried.
    pub missing_peers: Vec<campana_gossip::MissingPeer>,
    /// The local health score, 0 (healthy) to 7.
    pub health_score: u32,
    /// Whether this node is waiting for the state of its peers, or has yet to request it.
    pub awaits_state: bool,
    /// The number of current or former members whose state this node has not yet received.
    pub states_missing: usize,
    /// The number of records queued for gossip.
    pub queued: usize,
    /// The gossip counters.
    pub stats: campana_gossip::Stats,
}

impl ClusterView {
    /// Takes a snapshot of a cluster.
    pub fn new(cluster: &campana_gossip::Cluster) -> Self {
        Self {
            name: cluster.name().clone(),
            status: cluster.status(),
            peers: cluster.members().collect(),
            position: cluster.position(),
            missing_peers: cluster.missing_peers(),
            health_score: cluster.health_score(),
            awaits_state: cluster.awaits_state(),
            states_missing: cluster.states_missing(),
            queued: cluster.queued(),
            stats: cluster.stats().clone(),
        }
    }
}

/// Whether an alert is muted, and by what.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Muting {
    /// Active silences that match it, sorted by id, then the maintenance windows that mute it, each
    /// as `maintenance-window:NAME`.
    pub silenced_by: Vec<silence::Id>,
    /// One alert that inhibits it.
    pub inhibited_by: Option<AlertId>,
}

impl Muting {
    /// Returns whether the alert is silenced or inhibited.
    pub fn is_muted(&self) -> bool {
        self.inhibited_by.is_some() || !self.silenced_by.is_empty()
    }
}
