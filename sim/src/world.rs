//! The simulation loop: takes the next event from the queue, processes it and schedules its
//! effects.

mod costs;
mod gossip;

use std::{collections::BTreeSet, time::Duration};

use campana_base::event::{Event, Level};
use campana_client::{Exchange, SendError, SendErrorKind, smtp::Session};
use campana_core::{
    engine::{self, Engine, Input, Output, Request},
    id::{CallId, SendId},
    simulation::forecast,
    time::{Instant, Timestamp},
};
use campana_snapshot::metrics::Process;
use campana_storage::persist::Append;
use campana_web::api::{Admit, Head, Next, QueryContext, Response};

use crate::{
    clock::START,
    heap::Heap,
    host::{Host, HostId, HostOutput, HostSpec},
    network::Network,
    receivers::{Reaction, Receivers},
    rng::SimRng,
    streams::{Side as StreamSide, Streams},
    trace::Trace,
};

/// The number of rounds without the clock advancing after which a run counts as stuck.
const ROUNDS_MAX: u32 = 100_000;
/// The timeout for an API call or a shutdown.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A simulation: hosts, receivers, the network and the event queue.
#[derive(Debug)]
pub struct World {
    now: Instant,
    seed: u64,
    heap: Heap<Scheduled>,
    hosts: Vec<Host>,
    /// The network; change it at any time.
    pub network: Network,
    receivers: Receivers,
    streams: Streams,
    trace: Trace,
}

/// A request to a host.
#[derive(Debug)]
pub enum Submitted {
    /// The response needed no call to the node.
    Done(Option<Response>),
    /// A call, with the method, the target and the `Content-Length` of its request.
    Request(HostId, CallId, [String; 3]),
}

/// A message from a host to a receiver.
#[derive(Debug)]
enum Sent {
    Mail(Box<Session>),
    Request(Box<Exchange>),
}

/// A scheduled event.
#[derive(Debug)]
enum Scheduled {
    /// A request reaches its receiver.
    Arrives { host: HostId, run: u32, id: SendId, sent: Sent },
    /// A node gets an input.
    Input { host: HostId, run: u32, input: Box<Input> },
    /// A packet that a fault held back is tried again.
    Held { from: HostId, to: HostId, bytes: Vec<u8> },
    /// A packet arrives.
    Packet { from: HostId, to: HostId, bytes: Vec<u8> },
    /// A stream segment arrives.
    Segment { number: u64, to: StreamSide },
    /// An append to a file completes.
    Syncs { host: HostId, run: u32, append: Append, result: Result<(), String> },
    /// A save of a file completes.
    Saves { host: HostId, run: u32, save: Box<Output> },
    /// A host's timer expires.
    Wakes { host: HostId, run: u32 },
}

impl World {
    /// Creates an empty world. All randomness derives from the seed.
    pub fn new(seed: u64) -> Self {
        Self {
            now: START,
            seed,
            heap: Heap::default(),
            hosts: Vec::new(),
            network: Network::new(seed),
            receivers: Receivers::default(),
            streams: Streams::default(),
            trace: Trace::new(),
        }
    }

    /// Adds a host and starts its process.
    ///
    /// # Errors
    /// The host's flags or configuration are invalid.
    pub fn add_host(&mut self, spec: HostSpec) -> Result<HostId, String> {
        let id = HostId(u32::try_from(self.hosts.len()).expect("worlds are small"));
        self.hosts.push(Host::new(id, spec)?);
        self.start(id)?;
        Ok(id)
    }

    /// Starts the process of a host that is down.
    ///
    /// # Errors
    /// The host's files are invalid, or it has lost acknowledged state.
    pub fn start(&mut self, id: HostId) -> Result<(), String> {
        let now = self.now;
        let seed = self.seed;
        self.host_mut(id).start(now, seed)?;
        self.trace.note(now, format_args!("{id:?} starts"));
        self.take_turn(id);
        self.settle();
        Ok(())
    }

    /// Kills the process of a host.
    pub fn kill(&mut self, id: HostId) {
        self.trace.note(self.now, format_args!("{id:?} is killed"));
        self.break_streams_of(id);
        self.host_mut(id).crash();
    }

    /// Cuts a host's power: the process dies, and unsynced writes may be lost.
    pub fn cut_power(&mut self, id: HostId) {
        self.kill(id);
        let mut rng = SimRng::new(self.seed ^ self.now.as_nanos(), 9);
        self.host_mut(id).disk.lose_power(&mut rng);
    }

    /// Shuts a host's process down gracefully, and waits until it has exited.
    ///
    /// # Errors
    /// The process does not exit in time.
    pub fn stop(&mut self, id: HostId) -> Result<(), String> {
        self.put(id, Input::Shutdown);
        let until = self.now + CALL_TIMEOUT;
        while self.host(id).node.is_some() {
            if !self.step(until) {
                return Err(format!("it does not end: {}", self.pending(id)));
            }
        }
        Ok(())
    }

    /// Starts a graceful shutdown of a host's process, without waiting for it.
    pub fn begin_shutdown(&mut self, id: HostId) {
        self.put(id, Input::Shutdown);
    }

    /// Freezes the process of a host, as SIGSTOP does. Its clocks go on and its inputs queue up.
    pub fn pause(&mut self, id: HostId) {
        self.trace.note(self.now, format_args!("{id:?} is paused"));
        self.host_mut(id).is_paused = true;
    }

    /// Lets a paused process continue.
    pub fn resume(&mut self, id: HostId) {
        self.trace.note(self.now, format_args!("{id:?} resumes"));
        self.host_mut(id).is_paused = false;
        self.take_turn(id);
        self.settle();
    }

    /// Empties the data directory of a host that does not run.
    pub fn replace_disk(&mut self, id: HostId) {
        self.trace.note(self.now, format_args!("{id:?} gets a new disk"));
        self.host_mut(id).replace_disk();
    }

    /// Replaces the configuration file of a host, for its next reload or start.
    pub fn write_config(&mut self, id: HostId, text: &str) {
        self.host_mut(id).write_config(text);
    }

    /// Sends a request to a host and runs the simulation until the response.
    ///
    /// # Errors
    /// The host is down or does not respond in time.
    pub fn request(
        &mut self,
        id: HostId,
        method: &str,
        target: &str,
        body: &[u8],
    ) -> Result<Response, String> {
        let submitted = self.submit(id, method, target, body)?;
        self.await_response(id, submitted)
    }

    /// Like [`request`](Self::request) for an empty POST, which the host takes as `request`.
    pub(crate) fn post_as(
        &mut self,
        id: HostId,
        target: &str,
        request: Request,
    ) -> Result<Response, String> {
        self.trace.note(self.now, format_args!("{id:?} POST {target}"));
        let submitted = self.call(id, request, ["POST", target, "0"].map(str::to_owned));
        self.await_response(id, submitted)
    }

    /// Passes a request to a host's engine. `head` has its method, target and length.
    fn call(&mut self, id: HostId, request: Request, head: [String; 3]) -> Submitted {
        let host = self.host_mut(id);
        host.calls += 1;
        let call_id = CallId(host.calls);
        self.put(id, Input::request(call_id, request));
        Submitted::Request(id, call_id, head)
    }

    fn await_response(&mut self, id: HostId, mut submitted: Submitted) -> Result<Response, String> {
        let until = self.now + CALL_TIMEOUT;
        loop {
            if let Some(response) = self.response(&mut submitted) {
                return Ok(response);
            }
            if !self.step(until) {
                return Err(format!("no reply: {}", self.pending(id)));
            }
        }
    }

    /// Sends a request to a host without advancing time. Fails if the host is down.
    pub fn submit(
        &mut self,
        id: HostId,
        method: &str,
        target: &str,
        body: &[u8],
    ) -> Result<Submitted, String> {
        self.trace.note(self.now, format_args!("{id:?} {method} {target}"));
        self.trace.note_bytes(body);
        let length = body.len().to_string();
        let headers = headers(&length);
        let head = Head { method, target, headers: &headers };
        let now = self.now;
        let host = self.host_mut(id);
        let wall = host.now(now).wall;
        let node = host.node.as_ref().ok_or("connection refused")?;
        if let Admit::Respond(response) = host.site.admit(&head) {
            return Ok(Submitted::Done(Some(response)));
        }
        let handled = host.site.route(&head, body, None);
        host.log.extend(handled.events.into_iter().map(|event| (wall, event)));
        match handled.action {
            Next::Respond(response) => Ok(Submitted::Done(Some(response))),
            Next::Query(query) => {
                let side = QueryContext {
                    traffic: &host.traffic,
                    process: Process::default(),
                    packets_dropped: 0,
                    give_way: || (),
                    foresee: forecast::make_forecast,
                };
                let query = match &host.history {
                    Some(files) => query.with_history(files.clone().into_iter().collect()),
                    None => query,
                };
                Ok(Submitted::Done(Some(query.response(
                    &host.site,
                    &node.snapshot().view(),
                    wall,
                    &side,
                ))))
            }
            Next::Request(_, call) => {
                Ok(self.call(id, call, [method.to_owned(), target.to_owned(), length]))
            }
        }
    }

    /// Takes the response to a request, if it has arrived.
    pub fn response(&mut self, submitted: &mut Submitted) -> Option<Response> {
        let (host, call, [method, target, length]) = match submitted {
            Submitted::Done(response) => return response.take(),
            Submitted::Request(id, call, head) => (self.host_mut(*id), call, head),
        };
        let reply = host.replies.remove(call)?;
        match &reply {
            Ok(engine::Response::SilenceStored(id)) => host.confirm(id),
            Ok(
                engine::Response::Acknowledged(id)
                | engine::Response::AcknowledgedWithoutPages { id, .. },
            ) => host.confirm(&(**id).into()),
            Ok(engine::Response::SilencesImported(all)) => {
                all.iter().flatten().for_each(|it| host.confirmed.silence(it))
            }
            _ => {}
        }
        Some(host.site.respond(&Head { method, target, headers: &headers(length) }, reply))
    }

    /// Runs until a simulated time.
    ///
    /// # Panics
    /// If the simulation is stuck: events keep occurring without the clock advancing.
    pub fn run_until(&mut self, until: Instant) {
        while self.step(until) {}
        self.now = self.now.max(until);
    }

    /// Runs for a duration; panics like [`Self::run_until`].
    pub fn run_for(&mut self, span: Duration) {
        self.run_until(self.now + span);
    }

    /// Returns the world's clock.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Returns how long the world has run.
    pub fn age(&self) -> Duration {
        self.now.since(START)
    }

    /// Returns the time from the start of the simulation until `at`.
    pub fn age_at(&self, at: Instant) -> Duration {
        at.since(START)
    }

    /// Returns the wall clock of a host.
    pub fn wall(&self, id: HostId) -> Timestamp {
        self.host(id).now(self.now).wall
    }

    /// Returns the receivers and their recorded requests.
    pub fn receivers(&self) -> &Receivers {
        &self.receivers
    }

    /// Returns the receivers, to change how they behave.
    pub fn receivers_mut(&mut self) -> &mut Receivers {
        &mut self.receivers
    }

    /// Returns a host's disk, to inject faults.
    pub fn disk_mut(&mut self, id: HostId) -> &mut crate::Disk {
        &mut self.host_mut(id).disk
    }

    /// Returns a host's wall clock, to set it.
    pub fn clock_mut(&mut self, id: HostId) -> &mut crate::Clock {
        &mut self.host_mut(id).clock
    }

    /// Returns the node of a host, unless it does not run.
    pub fn node(&self, id: HostId) -> Option<&Engine> {
        self.host(id).node.as_ref()
    }

    /// Returns the hosts.
    pub fn host_ids(&self) -> impl Iterator<Item = HostId> + use<> {
        (0..self.hosts.len() as u32).map(HostId)
    }

    /// Returns the log of a host.
    pub fn log(&self, id: HostId) -> &[(Timestamp, Event)] {
        &self.host(id).log
    }

    /// See [`Host::undefined_template`].
    pub(crate) fn undefined_template(&self, id: HostId) -> Option<&str> {
        self.host(id).undefined_template()
    }

    /// Returns the log lines of level error of all hosts.
    pub fn errors(&self) -> Vec<String> {
        let log = self.hosts.iter().flat_map(|host| &host.log);
        let errors = log.filter(|(_, event)| event.level() == Level::Error);
        errors.map(|(_, event)| format!("{event:?}")).collect()
    }

    /// Returns the trace; its digest is the same for every run of the same seed and inputs.
    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    /// Keeps the lines of the trace from now on.
    pub fn keep_trace_lines(&mut self) {
        self.trace.keep_lines();
    }

    /// Describes the pending work of a host.
    pub fn pending(&self, id: HostId) -> String {
        self.host(id).node.as_ref().map_or_else(|| "it does not run".into(), |node| node.pending())
    }

    /// Processes all events of the next instant, unless that is after `until`. Returns whether
    /// there were any.
    fn step(&mut self, until: Instant) -> bool {
        let Some(at) = self.heap.next_at().filter(|&at| at <= until) else { return false };
        self.now = self.now.max(at);
        self.settle();
        true
    }

    /// Processes all events that are due now, including those that they cause immediately.
    fn settle(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let mut dirty = BTreeSet::new();
            while let Some(scheduled) = self.heap.pop_due(self.now) {
                dirty.extend(self.dispatch(scheduled));
            }
            if dirty.is_empty() {
                return;
            }
            for id in dirty {
                self.take_turn(id);
            }
        }
        let pending: Vec<String> =
            (0..self.hosts.len()).map(|i| self.pending(HostId(i as u32))).collect();
        panic!("the clock does not move (seed {}): {pending:?}", self.seed);
    }

    /// Processes one event, and returns the host whose node needs a turn.
    fn dispatch(&mut self, scheduled: Scheduled) -> Option<HostId> {
        let now = self.now;
        let (host, run) = match scheduled {
            // The request was already sent, so it arrives even if its sender has died since.
            Scheduled::Arrives { host, run, id, sent } => {
                self.arrive(host, run, id, sent);
                return None;
            }
            Scheduled::Held { from, to, bytes } => {
                self.carry_packet(from, to, bytes);
                return None;
            }
            Scheduled::Packet { from, to, bytes } => return self.packet_arrives(from, to, bytes),
            Scheduled::Segment { number, to } => return self.segment_arrives(number, to),
            Scheduled::Input { host, run, .. }
            | Scheduled::Saves { host, run, .. }
            | Scheduled::Syncs { host, run, .. }
            | Scheduled::Wakes { host, run } => (host, run),
        };
        let it = self.host_mut(host);
        if it.run != run || it.node.is_none() {
            return None;
        }
        match scheduled {
            Scheduled::Arrives { .. }
            | Scheduled::Held { .. }
            | Scheduled::Packet { .. }
            | Scheduled::Segment { .. } => None,
            Scheduled::Input { input, .. } => {
                if let Input::Sent(id, result) = &*input
                    && let Some(request) = it.sends.remove(id)?
                    && result.is_ok()
                {
                    self.receivers.mark_answered(request);
                }
                self.host_mut(host).inbox.push_back(*input);
                Some(host)
            }
            Scheduled::Saves { save, .. } => {
                let Output::Save(id, name, content) = *save else {
                    unreachable!("only saves are put here");
                };
                let result = it.disk.save(name, &content);
                it.inbox.push_back(Input::Saved(id, result));
                Some(host)
            }
            Scheduled::Syncs { append, result, .. } => {
                if append.sync && result.is_ok() {
                    let end = append.offset + append.bytes.len() as u64;
                    it.disk.sync(&append.file, end);
                }
                it.confirmed.append_ends(append.id);
                it.inbox.push_back(Input::Appended(append.id, result));
                Some(host)
            }
            Scheduled::Wakes { .. } => {
                if it.armed_at.is_some_and(|at| at <= now) {
                    it.armed_at = None;
                }
                it.wake_at.is_some_and(|at| at <= now).then_some(host)
            }
        }
    }

    fn arrive(&mut self, host: HostId, run: u32, id: SendId, sent: Sent) {
        let reaction = match sent {
            Sent::Request(exchange) => {
                self.trace.note(self.now, format_args!("{host:?} tells {:?}", exchange.method));
                self.trace.note_bytes(&exchange.body);
                let reaction = self.receivers.take(self.now, host, &exchange);
                let (request, sender) = (self.receivers.last_request(), self.host_mut(host));
                if sender.run == run {
                    sender.sends.entry(id).and_modify(|it| *it = request);
                }
                reaction
            }
            Sent::Mail(session) => {
                self.trace.note(self.now, format_args!("{host:?} mails {:?}", session.mail()));
                self.trace.note_bytes(&session.mail().content);
                self.receivers.take_mail(self.now, host, *session)
            }
        };
        if let Reaction::After(wait, result) = reaction {
            let at = self.now + wait + self.network.delay;
            let input = Box::new(Input::Sent(id, result));
            self.heap.push(at, Scheduled::Input { host, run, input });
        }
    }

    fn take_turn(&mut self, id: HostId) {
        if self.host(id).is_paused {
            return;
        }
        let now = self.now;
        let outputs = self.host_mut(id).turn(now);
        for host_output in outputs {
            self.execute(id, host_output);
        }
        let host = self.host_mut(id);
        let run = host.run;
        if let Some(at) = host.wake_at.map(|at| at.max(now))
            && host.armed_at != Some(at)
        {
            host.armed_at = Some(at);
            self.heap.push(at, Scheduled::Wakes { host: id, run });
        }
    }

    fn append(&mut self, host: HostId, run: u32, append: Append, file_at: Instant) {
        self.trace.note(self.now, format_args!("{host:?} appends to {}", append.file));
        self.trace.note_bytes(&append.bytes);
        self.host_mut(host).written_bytes += append.bytes.len() as u64;
        let Host { disk, node, confirmed, .. } = self.host_mut(host);
        node.iter().for_each(|node| confirmed.append_begins(append.id, node));
        let result = disk.append(&append.file, append.offset, &append.bytes);
        // A write is faster than a sync, and may complete before a sync that began earlier.
        let at = if append.sync { file_at } else { self.now + file_at.since(self.now) / 4 };
        self.heap.push(at, Scheduled::Syncs { host, run, append, result });
    }

    /// Completes outputs whose I/O is not simulated in detail: gRPC calls and recorded files.
    fn complete_stubbed(&mut self, host: HostId, run: u32, output: &Output, at: Instant) {
        let input = match output {
            Output::Grpc(send, ..) => Input::Sent(*send, Ok(Default::default())),
            Output::Record(record, path, bytes) => {
                self.host_mut(host).record(path.as_deref().unwrap_or_default(), bytes);
                Input::Recorded(*record, Ok(()))
            }
            _ => return,
        };
        self.heap.push(at, Scheduled::Input { host, run, input: Box::new(input) });
    }

    fn execute(&mut self, id: HostId, host_output: HostOutput) {
        let HostOutput { output, run } = host_output;
        let now = self.now;
        let file_at = now + self.host(id).disk_delay();
        let input_event = |input| Scheduled::Input { host: id, run, input: Box::new(input) };
        match output {
            Output::Append(append) => self.append(id, run, append, file_at),
            Output::Remove(name) => {
                self.trace.note(now, format_args!("{id:?} removes {name}"));
                self.host_mut(id).disk.remove(&name);
                self.host_mut(id).history.iter_mut().for_each(|files| drop(files.remove(&*name)));
            }
            Output::Cancel(send) => {
                self.trace.note(now, format_args!("{id:?} cancels {send}"));
                self.host_mut(id).sends.remove(&send);
            }
            Output::Datagram { to, bytes } => self.send_packet(id, to, bytes),
            Output::Resolve(resolve, name) => self.resolve(id, run, resolve, &name),
            Output::Stream(stream, command) => self.command(id, run, stream, command),
            Output::Log(event) => {
                self.trace.note(now, format_args!("{id:?} logs {event:?}"));
                let host = self.host_mut(id);
                let wall = host.now(now).wall;
                if let Some(node) = &host.node {
                    host.confirmed.observe(wall, node, &event);
                }
                host.log.push((wall, event));
            }
            Output::Glob(read, needs) => {
                let globs = &needs.globs;
                self.trace.note(now, format_args!("{id:?} reads {globs:?}"));
                let files = self.host(id).disk.glob(globs);
                self.heap.push(file_at, input_event(Input::Globbed(read, files)));
            }
            Output::Read(read, path) => {
                self.trace.note(now, format_args!("{id:?} reads {path}"));
                let content = self.host(id).disk.read(&path);
                self.heap.push(file_at, input_event(Input::Read(read, content)));
            }
            Output::Response(call, reply) => {
                self.trace.note(now, format_args!("{id:?} replies {reply:?}"));
                let earlier = self.host_mut(id).replies.insert(call, reply);
                assert!(earlier.is_none(), "{id:?} answers call {call} twice");
            }
            Output::Save(save, name, content) => {
                self.trace.note(now, format_args!("{id:?} saves {name}"));
                self.trace.note_bytes(&content);
                self.host_mut(id).written_bytes += content.len() as u64;
                let save = Box::new(Output::Save(save, name, content));
                self.heap.push(file_at, Scheduled::Saves { host: id, run, save });
            }
            Output::Mail(send, session, deadline) => {
                let timeout_at = self.host(id).clock.world_at(deadline);
                self.send(id, run, send, Sent::Mail(session), timeout_at);
            }
            Output::Send(send, exchange, deadline) => {
                let own = exchange.timeout.map(|timeout| now + timeout);
                let deadline = self.host(id).clock.world_at(deadline);
                let timeout_at = own.map_or(deadline, |own| deadline.min(own));
                self.send(id, run, send, Sent::Request(exchange), timeout_at);
            }
            Output::Grpc(..) | Output::Record(..) | Output::Trace(_) => {
                self.complete_stubbed(id, run, &output, file_at);
            }
            Output::Stopped => {
                self.trace.note(now, format_args!("{id:?} has stopped"));
                self.break_streams_of(id);
                self.host_mut(id).crash();
            }
            Output::Work(work, job) => {
                let done = self.host(id).work(job);
                self.heap.push(now, input_event(Input::Worked(work, done)));
            }
            _ => unreachable!("a new output needs a capability, and its handler here"),
        }
    }

    fn send(&mut self, host: HostId, run: u32, id: SendId, sent: Sent, timeout_at: Instant) {
        let now = self.now;
        let error = SendError {
            kind: SendErrorKind::Timeout,
            message: "context deadline exceeded".to_owned(),
        };
        self.host_mut(host).sends.insert(id, None);
        self.heap.push(now + self.network.delay, Scheduled::Arrives { host, run, id, sent });
        let input = Box::new(Input::Sent(id, Err(error)));
        self.heap.push(timeout_at.max(now), Scheduled::Input { host, run, input });
    }

    /// Queues an input and processes it immediately.
    fn put(&mut self, id: HostId, input: Input) {
        let run = self.host(id).run;
        self.heap.push(self.now, Scheduled::Input { host: id, run, input: Box::new(input) });
        self.settle();
    }

    fn host(&self, id: HostId) -> &Host {
        &self.hosts[id.0 as usize]
    }

    fn host_mut(&mut self, id: HostId) -> &mut Host {
        &mut self.hosts[id.0 as usize]
    }
}

const fn headers(length: &str) -> [(&str, &str); 2] {
    [("Content-Type", "application/json"), ("Content-Length", length)]
}
