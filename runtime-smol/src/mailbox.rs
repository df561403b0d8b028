//! The input queue of the event loop.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    thread::{self, Thread},
    time::Instant,
};

use campana_config::access::Actor;
use campana_core::engine::{Input, Request, RequestResult, Snapshot};
use campana_host::{
    event_loop,
    lanes::{Lanes, MAILBOX_MAX},
};
use smol::{channel, lock::Semaphore};

/// Maximum packets and stream chunks from peers that are queued for the event loop. Further packets
/// are dropped, and further chunks wait. The separate queue keeps clients from starving peers'
/// probes.
const GOSSIP_MAILBOX_MAX: usize = 1024;

/// A message to the event loop.
pub(crate) type Message =
    event_loop::Message<channel::Sender<RequestResult>, channel::Sender<Snapshot>>;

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

    /// Registers this thread as the event loop, which new messages wake.
    pub(crate) fn attach(&self) {
        self.event_loop.set(thread::current()).expect("the node has one event loop");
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
    pub(crate) async fn call(
        &self,
        actor: Option<Arc<Actor>>,
        call: Request,
    ) -> Option<RequestResult> {
        let (sender, receiver) = channel::bounded(1);
        self.put_with_room(Message::Request(actor, call, sender)).await;
        receiver.recv().await.ok()
    }

    /// Returns a snapshot of the state, or `None` if the event loop has exited.
    pub(crate) async fn view(&self) -> Option<Snapshot> {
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
            message.enqueue(messages);
        }
        if let Some(event_loop) = self.event_loop.get() {
            event_loop.unpark();
        }
    }

    /// Takes the next message, and frees its capacity.
    pub(crate) fn take(&self) -> Option<Message> {
        let message = self.lock().as_mut()?.pop()?;
        match &message {
            Message::Input(_) => {}
            Message::Gossip(_) => self.gossip_room.add_permits(1),
            Message::Request(..) | Message::View(_) => self.room.add_permits(1),
        }
        Some(message)
    }

    /// Sleeps until there is a message or the deadline passes.
    pub(crate) fn wait(&self, deadline: Option<Instant>) {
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
