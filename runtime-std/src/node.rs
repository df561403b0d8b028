//! Runs the event loop, with thread pools for the node's outputs.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
        mpsc::{Receiver, SyncSender},
    },
    time::Duration,
};

use campana_client::{Exchange, HttpResponse, SendError, stream_protocol::StreamProtocol};
use campana_core::{
    engine::{Engine, Input, RequestResult, SHUTDOWN_GRACE, Snapshot},
    id::{ResolveId, SendId, StreamId},
    time::Instant,
};
use campana_gossip::StreamCommand;
use campana_host::{
    client::{Client, Mailer},
    clock::Clock,
    event_loop::{Backend, EventLoop, Resources},
    lanes::{Lanes, MAILBOX_MAX},
    pool::Pool,
};

use crate::{
    front_end::FrontEnd,
    gossip::{self, Gossip},
    mailbox::{Mailbox, Message},
};

/// How often the event loop checks at shutdown whether the last requests have completed.
const DRAIN_PACE: Duration = Duration::from_millis(10);

/// The thread pools and clients that execute the node's outputs.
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
}

/// Runs the node on this thread until it has stopped and the last requests have completed.
pub(crate) fn run(
    node: Engine,
    inbox: &Receiver<Message>,
    runtime: &Runtime,
    resources: &Resources,
    front_end: &FrontEnd,
) {
    let mut event_loop = EventLoop::new(node, runtime, resources);
    // Messages that were taken from the queue and are not handled yet.
    let mut lanes = Lanes::default();
    loop {
        let deadline = event_loop.turn(|| next_message(inbox, &mut lanes));
        let next = deadline.map(|at| runtime.clock.until(at));
        let mut within = event_loop.poll_interval().into_iter().chain(next).min();
        if let Some(stopped_at) = event_loop.stopped_at() {
            if front_end.is_empty() || stopped_at.elapsed() > SHUTDOWN_GRACE {
                return;
            }
            within = Some(DRAIN_PACE);
        }
        if lanes.is_empty() {
            let message = match within {
                None => inbox.recv().ok(),
                Some(within) => inbox.recv_timeout(within).ok(),
            };
            message.into_iter().for_each(|message| message.enqueue(&mut lanes));
        }
    }
}

fn next_message(inbox: &Receiver<Message>, lanes: &mut Lanes<Message>) -> Option<Message> {
    while lanes.len() < MAILBOX_MAX
        && let Ok(message) = inbox.try_recv()
    {
        message.enqueue(lanes);
    }
    lanes.pop()
}

impl Backend for Runtime {
    type ReplySender = SyncSender<RequestResult>;
    type ViewSender = SyncSender<Snapshot>;
    /// The cancellation flag.
    type Delivery = Arc<AtomicBool>;

    fn send_reply(sender: Self::ReplySender, reply: RequestResult) {
        sender.send(reply).ok();
    }

    fn send_view(sender: Self::ViewSender, view: Snapshot) {
        sender.send(view).ok();
    }

    fn spawn_disk_io(&self, job: impl FnOnce() -> Input + Send + 'static) {
        self.spawn(&self.disk, job);
    }

    fn spawn_compute(&self, job: impl FnOnce() -> Input + Send + 'static) {
        self.spawn(&self.compute, job);
    }

    fn start_request(
        &self,
        id: SendId,
        exchange: Box<Exchange>,
        deadline: Instant,
    ) -> Self::Delivery {
        let client = self.client.clone();
        let clock = self.clock;
        self.start_delivery(id, move || client.deliver(*exchange, clock.until(deadline)))
    }

    fn start_stream_protocol(
        &self,
        id: SendId,
        protocol: Box<dyn StreamProtocol>,
        deadline: Instant,
    ) -> Self::Delivery {
        let mailer = self.mailer.clone();
        let clock = self.clock;
        self.start_delivery(id, move || mailer.deliver(protocol, clock.until(deadline)))
    }

    fn cancel(cancelled: Self::Delivery) {
        // A request that has started runs to completion; the node ignores its result.
        cancelled.store(true, Relaxed);
    }

    fn send_datagram(&self, to: SocketAddr, bytes: &[u8]) {
        if let Some(gossip) = &self.gossip {
            gossip.send(to, bytes);
        }
    }

    fn resolve(&self, id: ResolveId, host: String) {
        self.spawn(&self.senders, move || gossip::resolve(id, &host));
    }

    fn command_stream(&self, id: StreamId, command: StreamCommand) {
        if let Some(gossip) = &self.gossip {
            gossip.command(id, command);
        }
    }

    fn set_tracing(&self, is_on: bool) {
        self.mailbox.is_traced.store(is_on, Relaxed);
    }
}

impl Runtime {
    /// Runs a job on a pool and queues its result.
    fn spawn(&self, pool: &Pool, job: impl FnOnce() -> Input + Send + 'static) {
        let mailbox = self.mailbox.clone();
        pool.run(move || mailbox.push(job()));
    }

    /// Runs a delivery on a sender thread, unless it is cancelled before it starts. Returns its
    /// cancellation flag.
    fn start_delivery(
        &self,
        id: SendId,
        deliver: impl FnOnce() -> Result<HttpResponse, SendError> + Send + 'static,
    ) -> Arc<AtomicBool> {
        let flag = Arc::new(AtomicBool::new(false));
        let cancelled = flag.clone();
        let mailbox = self.mailbox.clone();
        self.senders.run(move || {
            if !cancelled.load(Relaxed) {
                mailbox.push(Input::Sent(id, deliver()));
            }
        });
        flag
    }
}
