//! The event loop: one thread that owns the node, feeds it inputs and executes its outputs.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
        mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel},
    },
    time::{Duration, Instant},
};

use campana_core::{
    api::{Call, Reply},
    client::{Answer, SendError, dialogue::Dialogue},
    drive::{self, Execute},
    id::{CallId, SendId},
    limits::{MAILBOX_MAX, SHUTDOWN_GRACE},
    node::{Done, Input, Node, Output, Work},
    view::View,
};
use campana_host::{
    caught::finish,
    client::{Client, Mailer},
    clock::Clock,
    files,
    lanes::Lanes,
    log::Log,
    memory::{self, Tidy},
    pool::Pool,
    storage::Writer,
    trust,
};

use crate::{
    front_end::FrontEnd,
    gossip::{self, Gossip},
};

/// How often the event loop checks at shutdown whether the last requests have completed.
const DRAIN_PACE: Duration = Duration::from_millis(10);

/// A message to the event loop.
pub(crate) enum Message {
    /// An I/O result, input from a peer, or a signal.
    Input(Input),
    /// An API call that changes state.
    Call(Call, SyncSender<Reply>),
    /// A request for a snapshot that includes all changes queued before it.
    View(SyncSender<Arc<View>>),
}

/// The input queue of the event loop. Senders block while it is full; the event loop itself never
/// sends.
#[derive(Clone)]
pub(crate) struct Mailbox {
    sender: SyncSender<Message>,
    dropped: Arc<AtomicU64>,
    /// Whether tracing is on, so that the node needs to know of each served request.
    pub(crate) is_traced: Arc<AtomicBool>,
}

/// The request's timeout expired.
#[derive(Debug)]
pub(crate) struct TimedOut;

impl Mailbox {
    /// Creates an empty queue and its receiving end.
    pub(crate) fn new() -> (Self, Receiver<Message>) {
        let (sender, receiver) = sync_channel(MAILBOX_MAX);
        (Self { sender, dropped: Arc::default(), is_traced: Arc::default() }, receiver)
    }

    /// Queues an input. It is discarded if the event loop has exited.
    pub(crate) fn push(&self, input: Input) {
        self.sender.send(Message::Input(input)).ok();
    }

    /// Queues an input, or drops it if the queue is full.
    pub(crate) fn offer(&self, input: Input) {
        if self.sender.try_send(Message::Input(input)).is_err() {
            self.dropped.fetch_add(1, Relaxed);
        }
    }

    /// Returns the number of inputs that were dropped because the queue was full.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped.load(Relaxed)
    }

    /// Makes an API call. Returns `None` if the event loop has exited.
    pub(crate) fn call(
        &self,
        call: Call,
        within: Option<Duration>,
    ) -> Result<Option<Reply>, TimedOut> {
        let (sender, receiver) = sync_channel(1);
        self.sender.send(Message::Call(call, sender)).ok();
        wait(&receiver, within)
    }

    /// Returns a snapshot of the state, or `None` if the event loop has exited.
    pub(crate) fn view(&self, within: Option<Duration>) -> Result<Option<Arc<View>>, TimedOut> {
        let (sender, receiver) = sync_channel(1);
        self.sender.send(Message::View(sender)).ok();
        wait(&receiver, within)
    }
}

fn wait<T>(receiver: &Receiver<T>, within: Option<Duration>) -> Result<Option<T>, TimedOut> {
    let Some(within) = within else { return Ok(receiver.recv().ok()) };
    match receiver.recv_timeout(within) {
        Ok(value) => Ok(Some(value)),
        Err(RecvTimeoutError::Disconnected) => Ok(None),
        Err(RecvTimeoutError::Timeout) => Err(TimedOut),
    }
}

/// The resources that execute the node's outputs.
pub(crate) struct Runtime {
    /// Runs CPU-bound work.
    pub(crate) compute: Pool,
    /// Runs disk I/O.
    pub(crate) disk: Pool,
    /// Runs requests to receivers.
    pub(crate) senders: Pool,
    pub(crate) client: Arc<Client>,
    pub(crate) mailer: Arc<Mailer>,
    /// The handle to the gossip thread; `None` without clustering.
    pub(crate) gossip: Option<Gossip>,
    pub(crate) mailbox: Mailbox,
    pub(crate) clock: Clock,
    pub(crate) log: Log,
    /// Writes the journal.
    pub(crate) journal: Writer,
    /// The data directory.
    pub(crate) storage: Arc<str>,
}

/// The operations in progress.
#[derive(Default)]
struct Pending {
    /// Messages that were taken from the queue and are not handled yet.
    lanes: Lanes<Message>,
    last_call: u64,
    calls: BTreeMap<CallId, SyncSender<Reply>>,
    /// The requests in flight to receivers, each with its cancellation flag.
    sends: BTreeMap<SendId, Arc<AtomicBool>>,
    views: Vec<SyncSender<Arc<View>>>,
    /// The number of jobs running on compute threads.
    works: usize,
}

impl Pending {
    fn put(&mut self, message: Message) {
        match &message {
            Message::Call(..) | Message::View(_) | Message::Input(Input::Appended(..)) => {
                self.lanes.push_awaited(message);
            }
            Message::Input(_) => self.lanes.push_other(message),
        }
    }
}

/// Runs the node on this thread until it has stopped and the last requests have completed.
pub(crate) fn run(
    mut node: Node,
    inbox: &Receiver<Message>,
    runtime: &Runtime,
    front_end: &FrontEnd,
) {
    node.let_writes_overtake_syncs();
    let pending = RefCell::new(Pending::default());
    let mut executor = OutputExecutor { runtime, pending: &pending, stopped: None };
    let mut tidy = Tidy::default();
    loop {
        let next = || next_input(inbox, &pending);
        let now = runtime.clock.now();
        let deadline = drive::turn(&mut node, now, next, &mut executor);
        tidy.poll(now.instant, deadline);
        let readers = std::mem::take(&mut pending.borrow_mut().views);
        if !readers.is_empty() {
            let view = node.view();
            for reader in readers {
                // The reader may have disconnected.
                reader.send(view.clone()).ok();
            }
        }
        let nap = (pending.borrow().works > 0).then_some(memory::PACE);
        let next = deadline.map(|deadline| runtime.clock.until(deadline.at));
        let mut within = nap.into_iter().chain(next).min();
        if let Some(stopped) = executor.stopped {
            if front_end.is_empty() || stopped.elapsed() > SHUTDOWN_GRACE {
                return;
            }
            within = Some(DRAIN_PACE);
        }
        let mut pending = pending.borrow_mut();
        if pending.lanes.is_empty() {
            let message = match within {
                None => inbox.recv().ok(),
                Some(within) => inbox.recv_timeout(within).ok(),
            };
            message.into_iter().for_each(|message| pending.put(message));
        }
    }
}

fn next_input(inbox: &Receiver<Message>, pending: &RefCell<Pending>) -> Option<Input> {
    let mut pending = pending.borrow_mut();
    loop {
        while pending.lanes.len() < MAILBOX_MAX
            && let Ok(message) = inbox.try_recv()
        {
            pending.put(message);
        }
        match pending.lanes.pop()? {
            Message::Input(input) => {
                match &input {
                    Input::Sent(id, _) => drop(pending.sends.remove(id)),
                    Input::Worked(..) => pending.works -= 1,
                    _ => {}
                }
                return Some(input);
            }
            Message::Call(call, reply) => {
                pending.last_call += 1;
                let id = CallId(pending.last_call);
                pending.calls.insert(id, reply);
                return Some(Input::Call(id, call));
            }
            Message::View(reply) => pending.views.push(reply),
        }
    }
}

struct OutputExecutor<'a> {
    runtime: &'a Runtime,
    pending: &'a RefCell<Pending>,
    stopped: Option<Instant>,
}

impl Execute for OutputExecutor<'_> {
    fn execute(&mut self, output: Output) {
        let Runtime { compute, senders, client, gossip, mailbox, clock, log, .. } = self.runtime;
        let storage = &self.runtime.storage;
        let mut pending = self.pending.borrow_mut();
        match output {
            Output::Append(append) => self.runtime.journal.append(append),
            Output::Remove(name) => self.runtime.journal.remove(name),
            Output::Cancel(id) => {
                // A request that has started runs to completion; the node ignores its result.
                if let Some(cancelled) = pending.sends.remove(&id) {
                    cancelled.store(true, Relaxed);
                }
            }
            Output::Datagram { to, bytes } => {
                if let Some(gossip) = gossip {
                    gossip.send(to, &bytes);
                }
            }
            Output::Glob(id, needs) => {
                let log = *log;
                self.on_disk(move || {
                    Input::Globbed(id, trust::gather(&needs, |event| log.write(event)))
                });
            }
            Output::Log(event) => log.write(&event),
            Output::Grpc(id, call, at) => self.start_dialogue(&mut pending, id, call, at),
            Output::Mail(id, session, at) => self.start_dialogue(&mut pending, id, session, at),
            Output::Read(id, path) => {
                self.on_disk(move || Input::Read(id, files::read(&path)));
            }
            Output::Record(id, path, bytes) => {
                self.on_disk(move || Input::Recorded(id, files::record(path.as_deref(), &bytes)));
            }
            Output::Reply(id, reply) => {
                if let Some(waiting) = pending.calls.remove(&id) {
                    // The client may have disconnected.
                    waiting.send(reply).ok();
                }
            }
            Output::Resolve(id, host) => {
                let mailbox = mailbox.clone();
                senders.run(move || mailbox.push(gossip::resolve(id, &host)));
            }
            Output::Save(id, name, bytes) => {
                let storage = storage.clone();
                self.on_disk(move || Input::Saved(id, files::save(&storage, name, &bytes)));
            }
            Output::Send(id, exchange, at) => {
                let client = client.clone();
                let clock = *clock;
                self.send(&mut pending, id, move || client.deliver(*exchange, clock.until(at)));
            }
            Output::Trace(is_on) => mailbox.is_traced.store(is_on, Relaxed),
            Output::Stopped => self.stopped = Some(Instant::now()),
            Output::Stream(id, command) => {
                if let Some(gossip) = gossip {
                    gossip.command(id, command);
                }
            }
            Output::Work(id, work) => {
                pending.works += 1;
                let mailbox = mailbox.clone();
                compute.run(move || {
                    memory::share_heap();
                    mailbox.push(Input::Worked(id, finish(work)));
                });
            }
        }
    }

    fn run(&mut self, work: Work) -> Done {
        finish(work)
    }
}

impl OutputExecutor<'_> {
    fn start_dialogue(
        &self,
        pending: &mut Pending,
        id: SendId,
        dialogue: Box<dyn Dialogue>,
        at: campana_core::time::Instant,
    ) {
        let mailer = self.runtime.mailer.clone();
        let clock = self.runtime.clock;
        self.send(pending, id, move || mailer.deliver(dialogue, clock.until(at)));
    }

    /// Runs blocking disk I/O on the disk pool.
    fn on_disk(&self, work: impl FnOnce() -> Input + Send + 'static) {
        let mailbox = self.runtime.mailbox.clone();
        self.runtime.disk.run(move || mailbox.push(work()));
    }

    /// Runs a delivery on a sender thread, unless it is cancelled before it starts.
    fn send(
        &self,
        pending: &mut Pending,
        id: SendId,
        deliver: impl FnOnce() -> Result<Answer, SendError> + Send + 'static,
    ) {
        let cancelled = Arc::new(AtomicBool::new(false));
        pending.sends.insert(id, cancelled.clone());
        let mailbox = self.runtime.mailbox.clone();
        self.runtime.senders.run(move || {
            if !cancelled.load(Relaxed) {
                mailbox.push(Input::Sent(id, deliver()));
            }
        });
    }
}
