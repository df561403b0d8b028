//! A simulated machine: its clocks, its disk and its campana process.

use std::{
    cell::{Cell, OnceCell},
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::SocketAddr,
    sync::Arc,
    time::Duration,
};

use campana_base::{event::Event, rng::Seed};
use campana_config::{
    Config,
    settings::{ExternalUrl, Settings},
};
use campana_core::{
    engine::{
        Capability, Engine, Execute, Input, Output, RequestResult, Start, Work, WorkResult,
        gossip_settings, load_config,
    },
    id::{AppendId, CallId, SendId},
    simulation::unsendable::{self, Unsendable},
    time::{Instant, Now, Reason, Timestamp, zone::LocalZone},
};
use campana_model::{nflog, silence::Id};
use campana_snapshot::metrics::Traffic;
use campana_storage::{
    history,
    persist::{self, Saved, Step},
};
use campana_web::api::Site;

use crate::{clock::Clock, disk::Disk};

/// Where a host keeps its configuration.
const CONFIG_FILE: &str = "config.yml";
const PORT: u16 = 9093;
/// The simulated duration of one batch of incremental work, if the batch size is overridden.
const BATCH_DURATION: Duration = Duration::from_millis(1);

/// The least time between two checks of an engine. A page without a carrier stays without one.
const ASSERT_INTERVAL: Duration = Duration::from_secs(1);

/// The id of a simulated host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostId(pub u32);

/// Returns the gossip address of a host.
pub(crate) fn address(host: HostId) -> SocketAddr {
    let [_, b, c, d] = (host.0 + 1).to_be_bytes();
    SocketAddr::from(([10, b, c, d], 9094))
}

/// Returns the host of an address.
pub(crate) fn host_at(address: SocketAddr) -> Option<HostId> {
    let SocketAddr::V4(v4) = address else { return None };
    let [a, b, c, d] = v4.ip().octets();
    let number = u32::from_be_bytes([0, b, c, d]).checked_sub(1)?;
    (a == 10 && v4.port() == 9094).then_some(HostId(number))
}

/// What a host starts with.
#[derive(Clone, Debug)]
pub struct HostSpec {
    /// The configuration file.
    pub config: String,
    /// Command-line flags besides `--config.file`.
    pub flags: Vec<String>,
    /// The host's wall clock.
    pub clock: Clock,
    /// The time zone that `Local` refers to.
    pub local_zone: LocalZone,
    /// Transforms every configuration before it is applied.
    pub adapt: fn(Config) -> Config,
    /// The user's configurations with their template files, before `adapt` replaces their
    /// integrations. A simulated notification fails if the original integration could not send it.
    pub originals: Vec<Arc<Config>>,
    /// If set, only the heartbeats with these names are monitored.
    pub heartbeats: Option<Vec<String>>,
    /// Whether it takes part in a cluster. Hosts find each other by `--cluster.peer=host0:9094`,
    /// where the number is that of the [`HostId`].
    pub gossips: bool,
    /// If set, the node processes this many items per batch of an incremental task, and time passes
    /// between batches, so that other events interleave.
    pub batch_size: Option<usize>,
    /// Whether it records history.
    pub keeps_history: bool,
    /// Whether the engine's invariants are asserted, which costs a visit of all groups.
    pub asserts: bool,
}

impl HostSpec {
    /// Creates a host with a configuration, no flags and an exact clock.
    pub fn new(config: impl Into<String>) -> Self {
        let config = config.into();
        let adapt = |config| config;
        let (flags, clock) = (Vec::new(), Clock::default());
        let local_zone = LocalZone::default();
        Self {
            config,
            flags,
            clock,
            local_zone,
            adapt,
            originals: Vec::new(),
            heartbeats: None,
            gossips: false,
            batch_size: None,
            keeps_history: false,
            asserts: false,
        }
    }

    /// Makes a host that takes part in a cluster, with the hosts of these numbers as its peers.
    pub fn in_cluster(config: impl Into<String>, peers: impl Iterator<Item = u32>) -> Self {
        let flags = peers.map(|peer| format!("--cluster.peer=host{peer}:9094")).collect();
        Self { flags, gossips: true, ..Self::new(config) }
    }
}

/// The state that a host has acknowledged as durable, to clients or in its log.
#[derive(Debug, Default)]
pub(crate) struct Confirmed {
    /// The IDs of silences and acknowledgements, which have the same reply.
    silences: BTreeSet<Id>,
    /// Until when each of those acknowledgements must be stored.
    retained_until: BTreeMap<Id, Timestamp>,
    /// The timestamp and expiry of each notification log entry.
    log: BTreeMap<nflog::Key, (Timestamp, Timestamp)>,
    /// Whether the node has reported a journal failure, during which nothing is durable.
    is_broken: bool,
    /// The log as it was when each append in progress began.
    appending: BTreeMap<AppendId, nflog::Log>,
    /// The same for the append that completed last.
    appended: Option<nflog::Log>,
    /// When a delivery was last confirmed under each key.
    confirmed_at: BTreeMap<nflog::Key, Timestamp>,
}

impl Confirmed {
    pub(crate) fn silence(&mut self, id: &Id) {
        self.silences.insert(id.clone());
    }

    pub(crate) fn append_begins(&mut self, id: AppendId, node: &Engine) {
        self.appending.insert(id, node.nflog().clone());
    }

    pub(crate) fn append_ends(&mut self, id: AppendId) {
        self.appended = self.appending.remove(&id);
    }

    /// Records a log event: a journal failure, its recovery, or a delivered notification.
    pub(crate) fn observe(&mut self, now: Timestamp, node: &Engine, event: &Event) {
        match event {
            Event::AppendFailed { .. } => self.is_broken = true,
            Event::AppendRecovered { .. } => self.is_broken = false,
            Event::MaintenanceRunning { .. } => self.follow_successors(),
            _ => {}
        }
        let Event::NotifySuccess { receiver, integration, group_key, .. } = event else { return };
        if self.is_broken {
            return;
        }
        let Some((name, index)) = integration.trim_end_matches(']').split_once('[') else { return };
        let group_key = group_key.clone();
        let receiver = receiver.clone();
        let integration = name.into();
        let index = index.parse().unwrap_or(0);
        let key = nflog::Key { group_key, receiver, integration, index };
        // One append can confirm several deliveries, and the first has recorded its entry.
        if self.confirmed_at.insert(key.clone(), now) == Some(now) {
            return;
        }
        // A slow disk confirms a delivery late, and a newer entry is not confirmed with it.
        let confirmed = self.log.get(&key).map(|(at, _)| *at);
        let appended = self.appended.as_ref().and_then(|log| log.get(&key));
        let appended = appended.filter(|entry| Some(entry.timestamp) > confirmed);
        if let Some(entry) = appended.or(node.nflog().get(&key)) {
            self.log.insert(key, (entry.timestamp, entry.expires_at));
        }
    }

    /// Lets each confirmed entry expire with a newer one that has replaced it on the disk, such as
    /// a peer's with a shorter life.
    fn follow_successors(&mut self) {
        let Some(stored) = &self.appended else { return };
        for (key, (at, expires_at)) in &mut self.log {
            if let Some(newer) = stored.get(key).filter(|it| it.timestamp > *at) {
                *expires_at = newer.expires_at.min(*expires_at);
            }
        }
    }

    /// Returns the acknowledged state that a restarted node has lost.
    fn lost(&self, node: &Engine, now: Timestamp) -> Vec<String> {
        let view = node.snapshot().view();
        let is_stored = |id: &Id| {
            view.silences.get(&id.0).is_some() || view.acknowledgements().get(&id.0).is_some()
        };
        let is_required = |id: &Id| self.retained_until.get(id).is_none_or(|at| now < *at);
        let silences = self.silences.iter().filter(|id| is_required(id) && !is_stored(id));
        let silences = silences.map(|id| format!("silence {id}"));
        let is_lost = |(key, (at, expires_at)): &(&nflog::Key, &(Timestamp, Timestamp))| {
            let known = node.nflog().get(key).is_some_and(|entry| entry.timestamp >= *at);
            // Expired entries may have been collected. The margin allows for clock steps.
            !known && *expires_at > now + Duration::from_secs(60)
        };
        let entries = self.log.iter().filter(is_lost).map(|(key, _)| format!("log entry {key}"));
        silences.chain(entries).collect()
    }
}

/// An output of a host's node, for the simulation to execute.
#[derive(Debug)]
pub(crate) struct HostOutput {
    pub(crate) output: Output,
    /// The process incarnation that produced it.
    pub(crate) run: u32,
}

#[derive(Debug)]
pub(crate) struct Host {
    pub(crate) disk: Disk,
    /// The history files by name, if it keeps any.
    pub(crate) history: Option<BTreeMap<String, Vec<u8>>>,
    pub(crate) site: Site,
    pub(crate) traffic: Traffic,
    pub(crate) inbox: VecDeque<Input>,
    pub(crate) replies: BTreeMap<CallId, RequestResult>,
    /// The requests in flight that were not cancelled, each with its index at the receivers.
    pub(crate) sends: BTreeMap<SendId, Option<usize>>,
    pub(crate) log: Vec<(Timestamp, Event)>,
    /// When the node wants its next turn.
    pub(crate) wake_at: Option<Instant>,
    /// The last wake-up that was scheduled, so that none is scheduled twice.
    pub(crate) armed_at: Option<Instant>,
    /// The process incarnation. Events for an earlier one are dropped.
    pub(crate) run: u32,
    /// `None` while the process is down.
    pub(crate) node: Option<Engine>,
    /// Whether the process is frozen and takes no turns.
    pub(crate) is_paused: bool,
    pub(crate) calls: u64,
    /// The acknowledged state, which must survive a restart.
    pub(crate) confirmed: Confirmed,
    pub(crate) clock: Clock,
    /// Packets and bytes of gossip it has sent.
    pub(crate) packets: u64,
    pub(crate) gossip_bytes: u64,
    pub(crate) written_bytes: u64,
    id: HostId,
    gossips: bool,
    batch_size: Option<usize>,
    /// When the engine's invariants are next asserted, if they are.
    assert_at: Option<Instant>,
    adapter: Adapter,
    settings: Arc<Settings>,
    external: ExternalUrl,
}

impl Host {
    pub(crate) fn new(id: HostId, spec: HostSpec) -> Result<Self, String> {
        let file = format!("--config.file={CONFIG_FILE}");
        let flags: Vec<&str> = [&file].into_iter().chain(&spec.flags).map(String::as_str).collect();
        let settings = Settings::from_flags(&flags)?
            .without_variables()
            .with_local_zone(spec.local_zone.clone())
            .with(Capability::AccessControl)
            .with(Capability::OrderedWrites);
        let external = ExternalUrl::resolve(&settings, "host", PORT)?;
        let site = Site::with_settings(&settings, &external, 2).without_access_control();
        let mut disk = Disk::default();
        disk.write(CONFIG_FILE, spec.config.as_bytes());
        let in_zone = |config: &Arc<Config>| (**config).clone().in_zone(&spec.local_zone);
        let originals = spec.originals.iter().map(in_zone).collect();
        Ok(Self {
            disk,
            history: spec.keeps_history.then(BTreeMap::new),
            traffic: Traffic::new(u32::try_from(site.get_max()).unwrap_or(u32::MAX)),
            site,
            inbox: VecDeque::new(),
            replies: BTreeMap::new(),
            sends: BTreeMap::new(),
            log: Vec::new(),
            wake_at: None,
            armed_at: None,
            run: 0,
            node: None,
            is_paused: false,
            calls: 0,
            confirmed: Confirmed::default(),
            settings: Arc::new(settings),
            external,
            clock: spec.clock,
            packets: 0,
            gossip_bytes: 0,
            written_bytes: 0,
            id,
            gossips: spec.gossips,
            batch_size: spec.batch_size,
            assert_at: spec.asserts.then(Instant::default),
            adapter: Adapter {
                adapt: spec.adapt,
                originals,
                heartbeats: spec.heartbeats,
                active: Cell::new(None),
                undefined_template: OnceCell::new(),
            },
        })
    }

    /// Starts the process from the state on the disk.
    pub(crate) fn start(&mut self, at: Instant, seed: u64) -> Result<(), String> {
        let text = self.disk.read(CONFIG_FILE)?;
        let config = load_config(&text, &self.settings).map_err(|e| e.to_string())?;
        let mut config = self.adapter.config(config);
        if config.templates.is_none() {
            let files = self.disk.glob(&config.template_globs)?;
            config = config.complete(&files).map_err(|e| e.to_string())?;
        }
        let saved = self.recover(at)?;
        let gossip = if self.gossips {
            Some(gossip_settings(&self.settings, address(self.id))?)
        } else {
            None
        };
        self.run += 1;
        let start = Start::new(
            self.settings.clone(),
            Arc::new(config),
            Seed::from_number(
                seed.wrapping_mul(1_000_003)
                    .wrapping_add(u64::from(self.run))
                    .wrapping_add(u64::from(self.id.0) << 32),
            ),
        )
        .with_address(self.external.text.as_str().into(), format!("host{}", self.id.0).into())
        .with_saved(saved)
        .with_gossip(gossip);
        let mut node = Engine::new(self.now(at), start);

        if let Some(batch_size) = self.batch_size {
            node.set_batch_size(batch_size);
        }
        self.confirmed.is_broken = false;
        let lost = self.confirmed.lost(&node, self.now(at).wall);
        self.node = Some(node);
        if lost.is_empty() {
            Ok(())
        } else {
            Err(format!("it has lost what it confirmed: {lost:?}"))
        }
    }

    /// Recovers the stored state, as the runtimes do.
    fn recover(&mut self, at: Instant) -> Result<Saved, String> {
        let wall = self.now(at).wall;
        let mut found = self.disk.all();
        found.retain(|file| persist::is_state(&file.name));
        let recovery = persist::recover(found, *self.settings.storage_repair())?;
        self.log.extend(recovery.events.into_iter().map(|event| (wall, event)));
        for step in recovery.steps {
            match step {
                Step::Copy { from, to } => {
                    let bytes = self.disk.read(&from)?;
                    self.disk.write(&to, &bytes);
                }
                Step::Write(file) => self.disk.write(&file.name, &file.bytes),
                Step::Remove(name) => self.disk.remove(&name),
            }
        }
        let identify = |(name, bytes): (&String, &Vec<u8>)| {
            history::identify_file(name, bytes.len() as u64, bytes)
        };
        let history =
            self.history.as_ref().map(|files| files.iter().filter_map(identify).collect());
        Ok(Saved { history, ..recovery.saved })
    }

    /// Records that a silence or an acknowledgement was confirmed to a client.
    pub(crate) fn confirm(&mut self, id: &Id) {
        self.confirmed.silence(id);
        if let Some(view) = self.node.as_ref().map(|it| it.snapshot().view())
            && let Some(it) = view.acknowledgements().get(&id.0)
        {
            let until = it.ends_at + *self.settings.data_retention();
            self.confirmed.retained_until.insert(id.clone(), until);
        }
    }

    /// Kills the process: all state in memory and all operations in progress are lost.
    pub(crate) fn crash(&mut self) {
        self.node = None;
        self.is_paused = false;
        self.inbox.clear();
        self.confirmed.appending.clear();
        self.confirmed.follow_successors();
        self.confirmed.appended = None;
        self.sends.clear();
        self.wake_at = None;
        self.armed_at = None;
    }

    /// Removes all stored state, and with it the obligation to remember what was acknowledged.
    pub(crate) fn replace_disk(&mut self) {
        for file in self.disk.all().iter().filter(|file| file.name != CONFIG_FILE) {
            self.disk.remove(&file.name);
        }
        self.history.iter_mut().for_each(BTreeMap::clear);
        self.confirmed = Confirmed::default();
    }

    /// Appends to a file if it is a history file.
    pub(crate) fn record(&mut self, path: &str, bytes: &[u8]) {
        self.written_bytes += bytes.len() as u64;
        let name = path.rsplit('/').next().filter(|name| history::number_of(name).is_some());
        if let Some((files, name)) = self.history.as_mut().zip(name) {
            files.entry(name.to_owned()).or_default().extend_from_slice(bytes);
        }
    }

    /// Returns the host's clocks at a time of the world.
    pub(crate) fn now(&self, at: Instant) -> Now {
        self.clock.now(at)
    }

    /// Runs one turn of the node and returns its outputs.
    pub(crate) fn turn(&mut self, at: Instant) -> Vec<HostOutput> {
        let now = self.now(at);
        let Some(node) = &mut self.node else { return Vec::new() };
        let mut collector = Collect { outputs: Vec::new(), run: self.run, adapter: &self.adapter };
        let inbox = &mut self.inbox;
        let deadline = node.turn(now, || inbox.pop_front(), &mut collector);
        if self.assert_at.is_some_and(|due| due <= at)
            && deadline.is_none_or(|it| it.at > now.instant)
        {
            node.assert_invariants();
            self.assert_at = Some(at + ASSERT_INTERVAL);
        }
        // Inputs that are left over need another turn immediately.
        let again = (!inbox.is_empty()).then_some(at);
        self.wake_at = again.or(deadline.map(|deadline| match deadline.reason {
            Reason::Backlog if self.batch_size.is_some() => at + BATCH_DURATION,
            _ => self.clock.world_at(deadline.at),
        }));
        collector.outputs
    }

    /// Runs a job that the node offloads to a worker.
    pub(crate) fn work(&self, work: Work) -> WorkResult {
        self.adapter.work(work)
    }

    /// Replaces the configuration file; a reload reads it.
    pub(crate) fn write_config(&mut self, text: &str) {
        self.disk.write(CONFIG_FILE, text.as_bytes());
    }

    /// Returns the error of the first notification that failed for lack of a template.
    pub(crate) fn undefined_template(&self) -> Option<&str> {
        self.adapter.undefined_template.get().map(String::as_str)
    }

    /// Returns how long reads and saves take.
    pub(crate) fn disk_delay(&self) -> Duration {
        self.disk.delay
    }
}

/// Applies [`HostSpec::adapt`], [`HostSpec::originals`] and [`HostSpec::heartbeats`].
#[derive(Debug)]
struct Adapter {
    adapt: fn(Config) -> Config,
    originals: Vec<Config>,
    heartbeats: Option<Vec<String>>,
    /// The index of the original that was loaded last.
    active: Cell<Option<usize>>,
    /// See [`Host::undefined_template`].
    undefined_template: OnceCell<String>,
}

impl Adapter {
    fn config(&self, mut config: Config) -> Config {
        self.active.set(self.originals.iter().position(|it| it.hash == config.hash));
        if let Some(index) = self.active.get() {
            config.templates.clone_from(&self.originals[index].templates);
        }
        if let Some(names) = &self.heartbeats {
            config.retain_heartbeats(|name| names.iter().any(|it| it == name));
        }
        (self.adapt)(config)
    }

    fn work(&self, work: Work) -> WorkResult {
        let error = match (&work, self.active.get()) {
            (Work::Step(step), Some(index)) => unsendable::error(&self.originals[index], step),
            _ => None,
        };
        match (work, error) {
            (Work::Step(step), Some(Unsendable { error, lacks_template, .. })) => {
                if lacks_template {
                    let job = &step.job;
                    let (receiver, it) = (&job.notification.receiver, &job.integration);
                    let describe = || format!("{receiver}/{}[{}]: {error}", it.name, it.index);
                    self.undefined_template.get_or_init(describe);
                }
                unsendable::fail_attempt(*step, error)
            }
            (work, _) => match work.run() {
                WorkResult::Config(loaded) => {
                    WorkResult::Config(Box::new((*loaded).map(|it| self.config(it))))
                }
                done => done,
            },
        }
    }
}

struct Collect<'a> {
    outputs: Vec<HostOutput>,
    run: u32,
    adapter: &'a Adapter,
}

impl Execute for Collect<'_> {
    fn execute(&mut self, output: Output) {
        self.outputs.push(HostOutput { output, run: self.run });
    }

    fn run(&mut self, work: Work) -> WorkResult {
        self.adapter.work(work)
    }
}
