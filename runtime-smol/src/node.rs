//! Runs the event loop, with tasks on smol's executors for the node's outputs.

use std::{net::SocketAddr, sync::atomic::Ordering::Relaxed};

use campana_client::{Exchange, stream_protocol::StreamProtocol};
use campana_core::{
    engine::{Engine, Input, RequestResult, Snapshot},
    id::{ResolveId, SendId, StreamId},
    time::Instant,
};
use campana_gossip::StreamCommand;
use campana_host::{
    clock::Clock,
    event_loop::{Backend, EventLoop, Resources},
    pool::Pool,
};
use smol::{Executor, Task, channel};

use crate::{exchange::Client, gossip::Gossip, mailbox::Mailbox, stream_protocol::Driver};

/// The executors and clients that execute the node's outputs.
pub(crate) struct Runtime {
    /// Runs requests to receivers.
    pub(crate) senders: &'static Executor<'static>,
    /// Runs CPU-bound work.
    pub(crate) compute: &'static Executor<'static>,
    /// Runs disk I/O. An idle thread of smol's own pool wakes up twice a second.
    pub(crate) disk: Pool,
    pub(crate) mailbox: &'static Mailbox,
    pub(crate) client: &'static Client,
    pub(crate) driver: &'static Driver,
    /// The gossip sockets; `None` without clustering.
    pub(crate) gossip: Option<&'static Gossip>,
    pub(crate) clock: Clock,
}

/// Runs the node on this thread until it has stopped.
pub(crate) fn run(node: Engine, runtime: &Runtime, resources: &Resources) {
    runtime.mailbox.attach();
    let mut event_loop = EventLoop::new(node, runtime, resources);
    loop {
        let deadline = event_loop.turn(|| runtime.mailbox.take());
        if event_loop.stopped_at().is_some() {
            return;
        }
        let poll = event_loop.poll_interval().map(|interval| std::time::Instant::now() + interval);
        let next = deadline.and_then(|at| runtime.clock.system(at));
        runtime.mailbox.wait(poll.into_iter().chain(next).min());
    }
}

impl Runtime {
    fn gossip(&self) -> &'static Gossip {
        self.gossip.expect("only a node that takes part in a cluster gossips")
    }
}

impl Backend for Runtime {
    type ReplySender = channel::Sender<RequestResult>;
    type ViewSender = channel::Sender<Snapshot>;
    type Delivery = Task<()>;

    fn send_reply(sender: Self::ReplySender, reply: RequestResult) {
        sender.try_send(reply).ok();
    }

    fn send_view(sender: Self::ViewSender, view: Snapshot) {
        sender.try_send(view).ok();
    }

    fn spawn_disk_io(&self, job: impl FnOnce() -> Input + Send + 'static) {
        let mailbox = self.mailbox;
        self.disk.run(move || mailbox.push(job()));
    }

    fn spawn_compute(&self, job: impl FnOnce() -> Input + Send + 'static) {
        let mailbox = self.mailbox;
        self.compute.spawn(async move { mailbox.push(job()) }).detach();
    }

    fn start_request(&self, id: SendId, exchange: Box<Exchange>, deadline: Instant) -> Task<()> {
        let &Self { senders, mailbox, client, clock, .. } = self;
        senders.spawn(async move {
            let result = client.deliver(*exchange, clock.system(deadline)).await;
            mailbox.push(Input::Sent(id, result));
        })
    }

    fn start_stream_protocol(
        &self,
        id: SendId,
        mut protocol: Box<dyn StreamProtocol>,
        deadline: Instant,
    ) -> Task<()> {
        let &Self { senders, mailbox, driver, clock, .. } = self;
        senders.spawn(async move {
            driver.run(&mut *protocol, clock.system(deadline)).await;
            mailbox.push(Input::Sent(id, protocol.result()));
        })
    }

    fn cancel(task: Task<()>) {
        // Dropping a task cancels it.
        drop(task);
    }

    fn send_datagram(&self, to: SocketAddr, bytes: &[u8]) {
        self.gossip().send(to, bytes);
    }

    fn resolve(&self, id: ResolveId, host: String) {
        self.gossip().resolve(id, host);
    }

    fn command_stream(&self, id: StreamId, command: StreamCommand) {
        self.gossip().command(id, command);
    }

    fn set_tracing(&self, is_on: bool) {
        self.mailbox.is_traced.store(is_on, Relaxed);
    }
}
