//! The state of a swarm run, which the fault generator and the checkers share.

use std::time::Duration;

use campana_core::time::Instant;

use super::{
    member::Member,
    mix::{Kinds, Mix},
    prometheus::{Post, Prometheus},
    record::Recording,
    truth::{Disruption, Span, Truth},
};
use crate::{
    fleet::Fleet,
    heap::Heap,
    network::{Fault, FaultId},
    receivers::Behaviour,
    rng::SimRng,
};

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// The seed of all randomness.
    pub seed: u64,
    /// The number of hosts; random if `None`.
    pub nodes: Option<u32>,
    /// Whether flags and configuration are also random, instead of the defaults.
    pub draws_settings: bool,
    /// How long faults act.
    pub duration: Duration,
    /// The allowed kinds of faults.
    pub faults: Kinds,
    /// Whether the outcome has a timeline.
    pub timeline: bool,
    /// Whether the timeline has every packet, log line and file of the trace, too.
    pub traces: bool,
}

/// Converts the absolute value of a number of nanoseconds to a duration.
pub(super) const fn ns(ns: i64) -> Duration {
    Duration::from_nanos(ns.unsigned_abs())
}

/// An external event. Its `Debug` form appears in the timeline.
#[derive(Clone, Debug)]
pub(super) enum Action {
    Evaluate(usize),
    Post { host: usize, posts: Vec<Post> },
    Put { number: usize, faults: Vec<Fault> },
    Lift(usize),
    Kill(usize),
    CutPower(usize),
    Stop(usize),
    Start(usize),
    SetBehaviour(Option<Behaviour>),
    Step(usize, i64),
    Disk(usize, bool),
    PrometheusDown(usize),
    PrometheusUp(usize),
    DropPosts(usize, bool),
    Silence { host: usize, group: u64, seconds: u64 },
}

/// A run in progress.
#[derive(Debug)]
pub(super) struct Runner {
    pub(super) plan: Plan,
    pub(super) mix: Mix,
    pub(super) fleet: Fleet,
    pub(super) truth: Truth,
    pub(super) agenda: Heap<Action>,
    pub(super) rng: SimRng,
    pub(super) problems: Vec<String>,
    pub(super) timeline: Vec<(Instant, String)>,
    pub(super) servers: [Prometheus; 2],
    pub(super) put: Vec<(usize, Vec<FaultId>)>,
    pub(super) drops_posts: Vec<bool>,
    /// The maximum clock error of each host.
    pub(super) clock_errors: Vec<Duration>,
    /// The posts and uptime of each host.
    pub(super) members: Vec<Member>,
    /// When the cluster converged after healing.
    pub(super) healed_at: Instant,
    /// The inputs that the reference model needs and the other fields lack.
    pub(super) recording: Recording,
}

impl Runner {
    pub(super) fn note(&mut self, text: String) {
        self.timeline.push((self.fleet.world.now(), text));
    }

    pub(super) fn disruption(&mut self, from: Instant, until: Instant, disruption: Disruption) {
        self.truth.disruptions.push((Span { from, until }, disruption));
    }
}
