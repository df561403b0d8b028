//! A runtime without an HTTP server or a cluster; see `docs/EMBEDDING.md`.
//!
//! It takes the server's flags, and the commands `fire NAME` and `resolve NAME` on standard input.
//! It shuts down at the end of its input.

#![allow(clippy::print_stdout, clippy::print_stderr)]

use std::{
    env,
    error::Error,
    io,
    net::SocketAddr,
    process::ExitCode,
    sync::{
        Arc,
        mpsc::{self, Receiver, Sender},
    },
    thread,
    time::Duration,
};

use campana_core::{
    AlertBatch, Exchange, Labels, StreamCommand, StreamProtocol,
    engine::{Input, Request, RequestResult, Response, Settings, Snapshot},
    id::{ResolveId, SendId, StreamId},
    time::{Instant, Stamp},
};
use campana_host::{
    client::{Client, Mailer},
    clock::{self, Clock},
    event_loop::{self, Backend, EventLoop},
    pool::{Pool, SENDERS_MAX},
    start::{self, Restored},
};

type Message = event_loop::Message<Sender<RequestResult>, Sender<Snapshot>>;

const STACK_BYTES: usize = 2 << 20;

/// Runs everything that blocks on other threads, and queues the results for the event loop.
struct Threads {
    pool: Pool,
    queue: Sender<Message>,
    client: Arc<Client>,
    mailer: Arc<Mailer>,
    clock: Clock,
}

impl Threads {
    fn spawn(&self, job: impl FnOnce() -> Input + Send + 'static) {
        let queue = self.queue.clone();
        // The queue is closed only after the shutdown, when no result matters.
        self.pool.run(move || drop(queue.send(Message::Input(job()))));
    }
}

impl Backend for Threads {
    type ReplySender = Sender<RequestResult>;
    type ViewSender = Sender<Snapshot>;
    type Delivery = ();

    fn send_reply(sender: Self::ReplySender, reply: RequestResult) {
        sender.send(reply).ok();
    }

    fn send_view(sender: Self::ViewSender, view: Snapshot) {
        sender.send(view).ok();
    }

    fn spawn_disk_io(&self, job: impl FnOnce() -> Input + Send + 'static) {
        self.spawn(job);
    }

    fn spawn_compute(&self, job: impl FnOnce() -> Input + Send + 'static) {
        self.spawn(job);
    }

    // One attempt. The engine decides about retries.
    fn start_request(&self, id: SendId, exchange: Box<Exchange>, deadline: Instant) {
        let (client, clock) = (self.client.clone(), self.clock);
        self.spawn(move || Input::Sent(id, client.deliver(*exchange, clock.until(deadline))));
    }

    fn start_stream_protocol(&self, id: SendId, it: Box<dyn StreamProtocol>, deadline: Instant) {
        let (mailer, clock) = (self.mailer.clone(), self.clock);
        self.spawn(move || Input::Sent(id, mailer.deliver(it, clock.until(deadline))));
    }

    // The request runs until its deadline, and the engine ignores its result.
    fn cancel((): Self::Delivery) {}

    // Only a cluster member uses these three.
    fn send_datagram(&self, _: SocketAddr, _: &[u8]) {}
    fn resolve(&self, _: ResolveId, _: String) {}
    fn command_stream(&self, _: StreamId, _: StreamCommand) {}

    // There are no HTTP requests to trace.
    fn set_tracing(&self, _: bool) {}
}

/// Posts the alert of a command, and waits until the engine has stored it.
fn post(queue: &Sender<Message>, command: &str) -> Result<(), Box<dyn Error>> {
    let (name, ends_at) = match command.split_once(' ') {
        // It resolves after `resolve_timeout`, unless it is posted again.
        Some(("fire", name)) => (name, None),
        Some(("resolve", name)) => (name, Some(Stamp::utc(clock::wall()))),
        _ => return Err("expected `fire NAME` or `resolve NAME`".into()),
    };
    let (mut batch, labels) = (AlertBatch::new(), Labels::from_pairs([("alertname", name)]));
    batch.push_labels(&labels, &Labels::empty(), "", (None, ends_at));
    let (sender, response) = mpsc::channel();
    queue.send(Message::Request(None, Request::PostAlerts(batch), sender))?;
    match response.recv()?.map_err(|e| e.to_string())? {
        Response::AlertsPosted(errors) if !errors.is_empty() => Err(errors.join("; ").into()),
        _ => Ok(()),
    }
}

/// Stands for the program that raises the alerts.
fn read_commands(queue: &Sender<Message>) {
    for command in io::stdin().lines().map_while(Result::ok) {
        match post(queue, command.trim()) {
            Ok(()) => println!("stored {command:?}"),
            Err(error) => println!("refused {command:?}: {error}"),
        }
    }
    queue.send(Message::Input(Input::Shutdown)).ok();
}

/// Runs the engine on this thread until it has stopped.
fn drive(mut event_loop: EventLoop<'_, Threads>, inbox: &Receiver<Message>, clock: Clock) {
    let mut received = None;
    loop {
        let deadline = event_loop.turn(|| received.take().or_else(|| inbox.try_recv().ok()));
        if event_loop.stopped_at().is_some() {
            return;
        }
        let waits = [deadline.map(|at| clock.until(at)), event_loop.poll_interval()];
        let wait = waits.into_iter().flatten().min().unwrap_or(Duration::MAX);
        // A turn does a bounded amount of work, and may have left the message.
        received = received.or_else(|| inbox.recv_timeout(wait).ok());
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    let flags = Vec::from_iter(env::args().skip(1));
    let settings = Settings::from_flags(&Vec::from_iter(flags.iter().map(String::as_str)))?;
    let egress = settings.egress().clone();

    let (queue, inbox) = mpsc::channel();
    let journal_results = queue.clone();
    let on_appended = move |input| drop(journal_results.send(Message::Input(input)));
    let Restored { engine, resources, lock, .. } = start::restore(settings, on_appended)?;

    let threads = Threads {
        pool: Pool::new("pager", SENDERS_MAX, STACK_BYTES)?,
        queue: queue.clone(),
        client: Client::new(egress.clone(), resources.log).into(),
        mailer: Mailer::new(egress, resources.log).into(),
        clock: resources.clock,
    };
    thread::spawn(move || read_commands(&queue));
    drive(EventLoop::new(engine, &threads, &resources), &inbox, resources.clock);
    resources.journal.finish();
    drop(lock);
    Ok(())
}

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
