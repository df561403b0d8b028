//! The input queue of the event loop.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
        mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel},
    },
    time::Duration,
};

use campana_config::access::Actor;
use campana_core::engine::{Input, Request, RequestResult, Snapshot};
use campana_host::{event_loop, lanes::MAILBOX_MAX};

/// A message to the event loop. Input from peers shares the one queue, as `Input`.
pub(crate) type Message = event_loop::Message<SyncSender<RequestResult>, SyncSender<Snapshot>>;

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
        actor: Option<Arc<Actor>>,
        call: Request,
        within: Option<Duration>,
    ) -> Result<Option<RequestResult>, TimedOut> {
        let (sender, receiver) = sync_channel(1);
        self.sender.send(Message::Request(actor, call, sender)).ok();
        wait(&receiver, within)
    }

    /// Returns a snapshot of the state, or `None` if the event loop has exited.
    pub(crate) fn view(&self, within: Option<Duration>) -> Result<Option<Snapshot>, TimedOut> {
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
