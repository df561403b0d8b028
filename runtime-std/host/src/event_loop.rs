//! The event loop: one thread that owns the engine, feeds it inputs and executes its outputs.
//!
//! A runtime supplies the input queue, waits between turns, and implements [`Backend`] for the
//! operations that depend on its concurrency model.

use std::{cell::RefCell, collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

use campana_client::{Exchange, smtp::Session, stream_protocol::StreamProtocol};
use campana_config::access::Actor;
use campana_core::{
    engine::{
        Engine, Execute, Input, Output, Request, RequestResult, Response, Snapshot, Work,
        WorkResult,
    },
    id::{CallId, ResolveId, SaveId, SendId, StreamId},
    time::Instant,
};
use campana_gossip::StreamCommand;
use campana_storage::persist::{CHECKPOINT_FILE, Spare};

use crate::{
    access::AccessControl,
    auto_reload,
    clock::Clock,
    files,
    lanes::Lanes,
    log::Log,
    memory::{self, Consolidator},
    storage::Writer,
    unwind::run_work,
    validate, worker,
};

/// A message to the event loop. `R` and `V` are the channels that return a reply and a snapshot.
pub enum Message<R, V> {
    /// An I/O result or a signal.
    Input(Input),
    /// Input from a cluster peer, if the runtime's queue has a separate capacity for peers.
    Gossip(Input),
    /// A request that changes state, with its sender if access rules apply to it.
    Request(Option<Arc<Actor>>, Request, R),
    /// A request for a snapshot that includes all changes queued before it.
    View(V),
}

impl<R, V> Message<R, V> {
    /// Appends the message to its lane, depending on whether a client waits for it.
    pub fn enqueue(self, lanes: &mut Lanes<Self>) {
        match &self {
            Self::Request(..) | Self::View(_) | Self::Input(Input::Appended(..)) => {
                lanes.push_awaited(self);
            }
            Self::Input(_) | Self::Gossip(_) => lanes.push_other(self),
        }
    }
}

/// The operations that each runtime implements in its own concurrency model. Results return to the
/// engine through the runtime's input queue.
pub trait Backend {
    /// The channel that returns the reply to an API call.
    type ReplySender;
    /// The channel that returns a snapshot.
    type ViewSender;
    /// The handle of a request in flight to a receiver. It is dropped when the result arrives.
    type Delivery;

    /// Sends a reply. It is discarded if the client has disconnected.
    fn send_reply(sender: Self::ReplySender, reply: RequestResult);

    /// Sends a snapshot. It is discarded if the reader has disconnected.
    fn send_view(sender: Self::ViewSender, view: Snapshot);

    /// Runs blocking disk I/O on another thread and queues its result.
    fn spawn_disk_io(&self, job: impl FnOnce() -> Input + Send + 'static);

    /// Runs CPU-bound work on a compute thread and queues its result.
    fn spawn_compute(&self, job: impl FnOnce() -> Input + Send + 'static);

    /// Starts an HTTP request, whose result is an [`Input::Sent`].
    fn start_request(
        &self,
        id: SendId,
        exchange: Box<Exchange>,
        deadline: Instant,
    ) -> Self::Delivery;

    /// Starts an SMTP session or a gRPC call, whose result is an [`Input::Sent`].
    fn start_stream_protocol(
        &self,
        id: SendId,
        protocol: Box<dyn StreamProtocol>,
        deadline: Instant,
    ) -> Self::Delivery;

    /// Starts an SMTP session, by default like any other stream protocol.
    fn start_mail(&self, id: SendId, session: Box<Session>, deadline: Instant) -> Self::Delivery {
        self.start_stream_protocol(id, session, deadline)
    }

    /// Cancels a delivery, if that is still possible.
    fn cancel(delivery: Self::Delivery);

    /// Sends a gossip packet.
    fn send_datagram(&self, to: SocketAddr, bytes: &[u8]);

    /// Starts the DNS lookup of a peer.
    fn resolve(&self, id: ResolveId, host: String);

    /// Executes a command on a gossip stream.
    fn command_stream(&self, id: StreamId, command: StreamCommand);

    /// Sets whether served requests are reported to the engine, which traces them.
    fn set_tracing(&self, is_on: bool);
}

/// The resources that are the same in every runtime.
pub struct Resources {
    /// The source of the engine's time.
    pub clock: Clock,
    /// The destination of the engine's log events.
    pub log: Log,
    /// Writes the journal.
    pub journal: Writer,
    /// Receives the access rules of each new configuration.
    pub access: Arc<AccessControl>,
}

/// An engine with its operations in progress.
pub struct EventLoop<'a, B: Backend> {
    backend: &'a B,
    resources: &'a Resources,
    /// Both the input source and the output executor of a turn use this.
    pending: RefCell<Pending<B>>,
    engine: Engine,
    consolidator: Consolidator,
    stopped_at: Option<std::time::Instant>,
}

impl<'a, B: Backend> EventLoop<'a, B> {
    /// Creates the event loop of an engine.
    pub fn new(engine: Engine, backend: &'a B, resources: &'a Resources) -> Self {
        let pending = RefCell::new(Pending {
            last_call: 0,
            calls: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            views: Vec::new(),
            reloads: Vec::new(),
            compute_jobs: 0,
        });
        Self {
            backend,
            resources,
            pending,
            engine,
            consolidator: Consolidator::default(),
            stopped_at: None,
        }
    }

    /// Runs one iteration: handles messages from `next_message`, executes the engine's outputs and
    /// serves the requested snapshots. Returns the engine's next deadline.
    pub fn turn(
        &mut self,
        mut next_message: impl FnMut() -> Option<Message<B::ReplySender, B::ViewSender>>,
    ) -> Option<Instant> {
        let Self { backend, resources, pending, engine, consolidator, stopped_at } = self;
        let next_input = || pending.borrow_mut().next_input(&mut next_message);
        resources.journal.volume().take().into_iter().for_each(|it| engine.set_volume(it));
        let replaceable_journal = engine.replaceable_journal();
        let mut executor = OutputExecutor {
            backend: *backend,
            resources,
            pending,
            stopped_at,
            replaceable_journal,
        };
        let now = resources.clock.now();
        let deadline = engine.turn(now, next_input, &mut executor);
        let had_rules = resources.access.has_rules();
        resources.access.update(engine.access_rules());
        if resources.access.has_rules() != had_rules {
            resources.journal.mark_access_rules(!had_rules, resources.log);
        }
        pending.get_mut().reloads.drain(..).for_each(|(sender, it)| B::send_reply(sender, it));
        consolidator.poll(now.instant, deadline);
        let readers = std::mem::take(&mut pending.get_mut().views);
        if !readers.is_empty() {
            let view = engine.snapshot();
            for reader in readers {
                B::send_view(reader, view.clone());
            }
        }
        deadline.map(|deadline| deadline.at)
    }

    /// Returns the maximum wait before the next turn while compute jobs run, see [`memory::PACE`].
    pub fn poll_interval(&self) -> Option<Duration> {
        (self.pending.borrow().compute_jobs > 0).then_some(memory::PACE)
    }

    /// Returns when the engine finished its shutdown, or `None` while it runs.
    pub fn stopped_at(&self) -> Option<std::time::Instant> {
        self.stopped_at
    }
}

/// The operations in progress.
struct Pending<B: Backend> {
    last_call: u64,
    calls: BTreeMap<CallId, B::ReplySender>,
    deliveries: BTreeMap<SendId, B::Delivery>,
    views: Vec<B::ViewSender>,
    /// The replies to reloads, which wait until the new access rules apply.
    reloads: Vec<(B::ReplySender, RequestResult)>,
    /// The number of jobs running on compute threads.
    compute_jobs: usize,
}

impl<B: Backend> Pending<B> {
    /// Takes messages until one is an input for the engine.
    fn next_input(
        &mut self,
        mut next_message: impl FnMut() -> Option<Message<B::ReplySender, B::ViewSender>>,
    ) -> Option<Input> {
        loop {
            match next_message()? {
                Message::Input(input) | Message::Gossip(input) => {
                    match &input {
                        Input::Sent(id, _) => drop(self.deliveries.remove(id)),
                        Input::Worked(..) => self.compute_jobs -= 1,
                        Input::Hangup => auto_reload::note_other_reload(),
                        _ => {}
                    }
                    return Some(input);
                }
                Message::Request(actor, request, sender) => {
                    if matches!(request, Request::Reload { dry_run: false }) {
                        auto_reload::note_other_reload();
                    }
                    self.last_call += 1;
                    let id = CallId(self.last_call);
                    self.calls.insert(id, sender);
                    return Some(Input::Request(id, actor, request));
                }
                Message::View(sender) => self.views.push(sender),
            }
        }
    }
}

struct OutputExecutor<'a, B: Backend> {
    backend: &'a B,
    resources: &'a Resources,
    pending: &'a RefCell<Pending<B>>,
    stopped_at: &'a mut Option<std::time::Instant>,
    replaceable_journal: Option<u64>,
}

impl<B: Backend> OutputExecutor<'_, B> {
    fn save(&self, id: SaveId, name: &'static str, bytes: Vec<u8>, spare: Option<Spare>) {
        let Resources { log, journal, .. } = self.resources;
        let (volume, replaceable, log) = (journal.volume().clone(), self.replaceable_journal, *log);
        self.backend.spawn_disk_io(move || {
            Input::Saved(id, volume.save(name, &bytes, spare, replaceable, log))
        });
    }
}

impl<B: Backend> Execute for OutputExecutor<'_, B> {
    fn execute(&mut self, output: Output) {
        let backend = self.backend;
        let Resources { log, journal, .. } = self.resources;
        let mut pending = self.pending.borrow_mut();
        match output {
            Output::Append(append) => journal.append(append),
            Output::Cancel(id) => {
                if let Some(delivery) = pending.deliveries.remove(&id) {
                    B::cancel(delivery);
                }
            }
            Output::CheckSecrets(check) => backend.spawn_disk_io(move || {
                Input::SecretsChecked(Box::new(check.run(validate::read_secret)))
            }),
            Output::Datagram { to, bytes } => backend.send_datagram(to, &bytes),
            Output::Export(export) => {
                let (updater, log) = (journal.rollback().clone(), *log);
                backend
                    .spawn_disk_io(move || Input::Exported(Box::new(updater.update(*export, log))));
            }
            Output::Glob(id, needs) => {
                let log = *log;
                backend.spawn_disk_io(move || {
                    Input::Globbed(id, validate::glob(&needs, |event| log.write(event)))
                });
            }
            Output::Grpc(id, call, at) => {
                pending.deliveries.insert(id, backend.start_stream_protocol(id, call, at));
            }
            Output::Log(event) => log.write(&event),
            Output::Mail(id, session, at) => {
                pending.deliveries.insert(id, backend.start_mail(id, session, at));
            }
            Output::Read(id, path) => {
                backend.spawn_disk_io(move || Input::Read(id, files::read(&path)));
            }
            Output::Record(id, path, bytes) => {
                let volume = journal.volume().clone();
                backend.spawn_disk_io(move || {
                    let result = files::record(path.as_deref(), &bytes, volume.directory());
                    volume.on_written(bytes.len(), result.is_ok());
                    Input::Recorded(id, result)
                });
            }
            Output::Remove(name) => journal.remove(name),
            Output::Response(id, reply @ Ok(Response::Reloaded(_))) => {
                let sender = pending.calls.remove(&id);
                pending.reloads.extend(sender.map(|sender| (sender, reply)));
            }
            Output::Response(id, reply) => {
                if let Some(sender) = pending.calls.remove(&id) {
                    B::send_reply(sender, reply);
                }
            }
            Output::Resolve(id, host) => backend.resolve(id, host),
            Output::Save(id, name, bytes) => self.save(id, name, bytes, None),
            Output::SaveCheckpoint(id, spare, bytes) => {
                self.save(id, CHECKPOINT_FILE, bytes, Some(*spare));
            }
            Output::Send(id, exchange, at) => {
                pending.deliveries.insert(id, backend.start_request(id, exchange, at));
            }
            Output::Stopped => *self.stopped_at = Some(std::time::Instant::now()),
            Output::Stream(id, command) => backend.command_stream(id, command),
            Output::Trace(is_on) => backend.set_tracing(is_on),
            Output::Work(id, work) => {
                pending.compute_jobs += 1;
                let dedicated = worker::for_work(&work);
                let job = move || {
                    memory::share_heap();
                    Input::Worked(id, run_work(work))
                };
                match dedicated {
                    Some(worker) => backend.spawn_disk_io(move || worker.run(job)),
                    None => backend.spawn_compute(job),
                }
            }
            _ => unreachable!("a new output needs a capability, and its handler here"),
        }
    }

    fn run(&mut self, work: Work) -> WorkResult {
        run_work(work)
    }
}
