//! The event loop: one thread that owns the node, feeds it inputs and executes its outputs.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    thread::{self, Thread},
    time::Instant,
};

use campana_core::{
    api::{Call, Reply},
    client::dialogue::Dialogue,
    drive::{self, Execute},
    id::{CallId, SendId},
    limits::{GOSSIP_MAILBOX_MAX, MAILBOX_MAX},
    node::{Done, Input, Node, Output, Work},
    view::View,
};
use campana_host::{
    caught::finish,
    clock::Clock,
    files,
    lanes::Lanes,
    log::Log,
    memory::{self, Tidy},
    storage::Writer,
    trust,
};
use smol::{Executor, Task, channel, lock::Semaphore};

use crate::{dialogue::Mailer, exchange::Client, gossip::Gossip};

/// A message to the event loop.
enum Message {
    /// An I/O result or a signal.
    Input(Input),
    /// Input from a cluster peer.
    Gossip(Input),
    /// An API call that changes state.
    Call(Call, channel::Sender<Reply>),
    /// A request for a snapshot that includes all changes queued before it.
    View(channel::Sender<Arc<View>>),
}

/// The input queue of the event loop.
///
/// Clients and peers have separate capacities and wait when theirs is exhausted. Results of the
/// node's own operations never wait: their number is bounded by the operations it started.
pub(crate) struct Mailbox {
    /// `None` after the event loop has exited.
    messages: Mutex<Option<Lanes<Message>>>,
    room: Semaphore,
    gossip_room: Semaphore,
    dropped: AtomicU64,
    /// Whether tracing is on, so that the node needs to know of each served request.
    pub(crate) is_traced: AtomicBool,
    event_loop: OnceLock<Thread>,
}

impl Mailbox {
    /// Makes an empty queue.
    pub(crate) fn new() -> Self {
        Self {
            messages: Mutex::new(Some(Lanes::default())),
            room: Semaphore::new(MAILBOX_MAX),
            gossip_room: Semaphore::new(GOSSIP_MAILBOX_MAX),
            dropped: AtomicU64::new(0),
            is_traced: AtomicBool::new(false),
            event_loop: OnceLock::new(),
        }
    }

    /// Drops all messages, so that callers who wait for a reply learn that none will come.
    pub(crate) fn close(&self) {
        *self.lock() = None;
        self.room.add_permits(MAILBOX_MAX);
    }

    fn lock(&self) -> MutexGuard<'_, Option<Lanes<Message>>> {
        self.messages.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues an input without waiting.
    pub(crate) fn push(&self, input: Input) {
        self.put(Message::Input(input));
    }

    /// Queues input from a peer, waiting for capacity.
    pub(crate) async fn gossip(&self, input: Input) {
        self.gossip_room.acquire().await.forget();
        self.put(Message::Gossip(input));
    }

    /// Queues input from a peer, or drops it if the queue is full.
    pub(crate) fn try_gossip(&self, input: Input) {
        if let Some(room) = self.gossip_room.try_acquire() {
            room.forget();
            self.put(Message::Gossip(input));
        } else {
            self.dropped.fetch_add(1, Relaxed);
        }
    }

    /// Returns the number of peer inputs that were dropped because the queue was full.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped.load(Relaxed)
    }

    /// Makes an API call. Returns `None` if the event loop has exited.
    pub(crate) async fn call(&self, call: Call) -> Option<Reply> {
        let (sender, receiver) = channel::bounded(1);
        self.put_with_room(Message::Call(call, sender)).await;
        receiver.recv().await.ok()
    }

    /// Returns a snapshot of the state, or `None` if the event loop has exited.
    pub(crate) async fn view(&self) -> Option<Arc<View>> {
        let (sender, receiver) = channel::bounded(1);
        self.put_with_room(Message::View(sender)).await;
        receiver.recv().await.ok()
    }

    async fn put_with_room(&self, message: Message) {
        self.room.acquire().await.forget();
        self.put(message);
    }

    fn put(&self, message: Message) {
        if let Some(messages) = &mut *self.lock() {
            match &message {
                Message::Call(..) | Message::View(_) | Message::Input(Input::Appended(..)) => {
                    messages.push_awaited(message);
                }
                Message::Input(_) | Message::Gossip(_) => messages.push_other(message),
            }
        }
        if let Some(event_loop) = self.event_loop.get() {
            event_loop.unpark();
        }
    }

    fn take(&self) -> Option<Message> {
        let message = self.lock().as_mut()?.pop()?;
        match &message {
            Message::Input(_) => {}
            Message::Gossip(_) => self.gossip_room.add_permits(1),
            Message::Call(..) | Message::View(_) => self.room.add_permits(1),
        }
        Some(message)
    }

    /// Sleeps until there is a message or the deadline passes.
    fn wait(&self, deadline: Option<Instant>) {
        while self.lock().as_ref().is_some_and(Lanes::is_empty) {
            match deadline {
                None => thread::park(),
                Some(deadline) => match deadline.checked_duration_since(Instant::now()) {
                    Some(rest) if !rest.is_zero() => thread::park_timeout(rest),
                    _ => return,
                },
            }
        }
    }
}

/// The resources that execute the node's outputs.
pub(crate) struct Runtime {
    /// Runs requests to receivers.
    pub(crate) senders: &'static Executor<'static>,
    /// Runs CPU-bound work.
    pub(crate) compute: &'static Executor<'static>,
    pub(crate) mailbox: &'static Mailbox,
    pub(crate) client: &'static Client,
    pub(crate) mailer: &'static Mailer,
    /// The gossip sockets; `None` without clustering.
    pub(crate) gossip: Option<&'static Gossip>,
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
    last_call: u64,
    calls: BTreeMap<CallId, channel::Sender<Reply>>,
    sends: BTreeMap<SendId, Task<()>>,
    views: Vec<channel::Sender<Arc<View>>>,
    /// The number of jobs running on compute threads.
    works: usize,
}

/// Runs the node on this thread until it has stopped.
pub(crate) fn run(mut node: Node, runtime: &Runtime) {
    runtime.mailbox.event_loop.set(thread::current()).expect("the node has one event loop");
    node.let_writes_overtake_syncs();
    let pending = RefCell::new(Pending::default());
    let mut executor = OutputExecutor { runtime, pending: &pending, stopped: false };
    let mut tidy = Tidy::default();
    while !executor.stopped {
        let next = || next_input(runtime.mailbox, &pending);
        let now = runtime.clock.now();
        let deadline = drive::turn(&mut node, now, next, &mut executor);
        tidy.poll(now.instant, deadline);
        let readers = std::mem::take(&mut pending.borrow_mut().views);
        if !readers.is_empty() {
            let view = node.view();
            for reader in readers {
                // The reader may have disconnected.
                reader.try_send(view.clone()).ok();
            }
        }
        if !executor.stopped {
            let nap = (pending.borrow().works > 0).then(|| Instant::now() + memory::PACE);
            let next = deadline.and_then(|deadline| runtime.clock.system(deadline.at));
            runtime.mailbox.wait(nap.into_iter().chain(next).min());
        }
    }
}

fn next_input(mailbox: &Mailbox, pending: &RefCell<Pending>) -> Option<Input> {
    let mut pending = pending.borrow_mut();
    loop {
        match mailbox.take()? {
            Message::Input(input) | Message::Gossip(input) => {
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
    stopped: bool,
}

impl OutputExecutor<'_> {
    fn start_dialogue(
        &self,
        pending: &mut Pending,
        id: SendId,
        dialogue: Box<dyn Dialogue>,
        at: campana_core::time::Instant,
    ) {
        let &Runtime { senders, mailbox, mailer, clock, .. } = self.runtime;
        let task = senders.spawn(async move {
            let result = mailer.deliver(dialogue, clock.system(at)).await;
            mailbox.push(Input::Sent(id, result));
        });
        pending.sends.insert(id, task);
    }

    /// Runs blocking disk I/O on the blocking thread pool.
    fn on_disk(&self, work: impl FnOnce() -> Input + Send + 'static) {
        let mailbox = self.runtime.mailbox;
        smol::unblock(move || mailbox.push(work())).detach();
    }

    fn gossip(&self) -> &'static Gossip {
        self.runtime.gossip.expect("only a node that takes part in a cluster gossips")
    }
}

impl Execute for OutputExecutor<'_> {
    fn execute(&mut self, output: Output) {
        let &Runtime { senders, compute, mailbox, client, clock, log, .. } = self.runtime;
        let mut pending = self.pending.borrow_mut();
        match output {
            Output::Append(append) => self.runtime.journal.append(append),
            Output::Remove(name) => self.runtime.journal.remove(name),
            // Dropping a task cancels it.
            Output::Cancel(id) => drop(pending.sends.remove(&id)),
            Output::Datagram { to, bytes } => self.gossip().send(to, &bytes),
            Output::Glob(id, needs) => {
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
                    waiting.try_send(reply).ok();
                }
            }
            Output::Resolve(id, host) => self.gossip().resolve(id, host),
            Output::Save(id, name, bytes) => {
                let storage = self.runtime.storage.clone();
                self.on_disk(move || Input::Saved(id, files::save(&storage, name, &bytes)));
            }
            Output::Send(id, exchange, at) => {
                let task = senders.spawn(async move {
                    let result = client.deliver(*exchange, clock.system(at)).await;
                    mailbox.push(Input::Sent(id, result));
                });
                pending.sends.insert(id, task);
            }
            Output::Stream(id, command) => self.gossip().command(id, command),
            Output::Stopped => self.stopped = true,
            Output::Trace(is_on) => mailbox.is_traced.store(is_on, Relaxed),
            Output::Work(id, work) => {
                pending.works += 1;
                let task = compute.spawn(async move {
                    memory::share_heap();
                    mailbox.push(Input::Worked(id, finish(work)));
                });
                task.detach();
            }
        }
    }

    fn run(&mut self, work: Work) -> Done {
        finish(work)
    }
}
