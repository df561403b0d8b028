//! Gossip I/O: a UDP socket, a TCP listener and the streams, all served by one polling thread. None
//! of them exist without clustering.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    net::{SocketAddr, TcpListener, UdpSocket},
    os::fd::{AsFd as _, BorrowedFd, OwnedFd},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread,
    time::Instant,
};

use campana_base::event::Event;
use campana_core::{
    engine::Input,
    id::{ResolveId, StreamId},
};
use campana_gossip::{
    GOSSIP_BULK_STREAMS_MAX, GOSSIP_DIALS_MAX, GOSSIP_PIPES_MAX, GOSSIP_STREAMS_MAX, StreamCommand,
    StreamEvent,
};
use campana_host::{
    gossip::{Sockets, Tls, canonical, for_socket_family, resolved},
    listen::ACCEPT_PAUSE,
    log::Log,
};
use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};

use crate::{
    mailbox::Mailbox,
    stream::{Stream, StreamUpdate},
};

/// The thread's stack size: it makes no deep calls, and its buffer is on the heap.
const STACK: usize = 64 << 10;

/// The stack size with TLS, whose handshakes make deep calls.
const TLS_STACK: usize = 256 << 10;

/// The read buffer size, which is enough for any UDP packet.
const READ_BYTES: usize = 64 << 10;

/// The maximum number of packets read before the other sockets are served.
const PACKETS_AT_ONCE: usize = 256;

/// The maximum number of open streams, including lingering ones. Further inbound streams are
/// closed. With TLS, the streams that carry packets are added to this limit.
const STREAMS_MAX: usize = GOSSIP_STREAMS_MAX + GOSSIP_BULK_STREAMS_MAX + GOSSIP_DIALS_MAX + 64;

/// The event loop's handle to the gossip thread. No method blocks.
pub(crate) struct Gossip {
    udp: Option<UdpSocket>,
    is_v6: bool,
    queue: Arc<CommandQueue>,
}

/// Commands from the event loop to the gossip thread.
struct CommandQueue {
    commands: Mutex<VecDeque<(StreamId, StreamCommand)>>,
    wakeup: OwnedFd,
}

impl CommandQueue {
    fn commands(&self) -> MutexGuard<'_, VecDeque<(StreamId, StreamCommand)>> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Gossip {
    /// Starts the thread.
    pub(crate) fn start(sockets: Sockets, mailbox: Mailbox, log: Log) -> io::Result<Self> {
        let Sockets { streams: tcp, packets: udp, tls } = sockets;
        tcp.set_nonblocking(true)?;
        udp.iter().try_for_each(|udp| udp.set_nonblocking(true))?;
        let wakeup = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let queue = Arc::new(CommandQueue { commands: Mutex::default(), wakeup });
        let gossip = Self {
            udp: udp.as_ref().map(UdpSocket::try_clone).transpose()?,
            is_v6: tcp.local_addr()?.is_ipv6(),
            queue: queue.clone(),
        };
        let (stack, streams_max) = match tls {
            None => (STACK, STREAMS_MAX),
            Some(_) => (TLS_STACK, STREAMS_MAX + 2 * GOSSIP_PIPES_MAX),
        };
        let mut thread = Thread {
            tcp,
            udp,
            tls,
            streams_max,
            queue,
            mailbox,
            log,
            streams: BTreeMap::new(),
            accepted: 0,
            pause: None,
            buffer: vec![0; READ_BYTES],
        };
        let builder = thread::Builder::new().name("gossip".into()).stack_size(stack);
        builder.spawn(move || thread.run())?;
        Ok(gossip)
    }

    /// Sends a packet, or drops it if the socket buffer is full.
    pub(crate) fn send(&self, to: SocketAddr, bytes: &[u8]) {
        let Some(udp) = &self.udp else { return };
        udp.send_to(bytes, for_socket_family(self.is_v6, to)).ok();
    }

    /// Queues a stream command.
    pub(crate) fn command(&self, id: StreamId, command: StreamCommand) {
        self.queue.commands().push_back((id, command));
        // The write can only fail if the eventfd is already signalled.
        rustix::io::write(&self.queue.wakeup, &1_u64.to_ne_bytes()).ok();
    }
}

/// Resolves a host name, which may block. An IP address resolves to itself.
pub(crate) fn resolve(id: ResolveId, host: &str) -> Input {
    resolved(id, campana_host::names::look_up(host, 0))
}

/// The thread that serves the sockets.
struct Thread {
    tcp: TcpListener,
    udp: Option<UdpSocket>,
    tls: Option<Tls>,
    /// How many streams may be open.
    streams_max: usize,
    queue: Arc<CommandQueue>,
    mailbox: Mailbox,
    log: Log,
    streams: BTreeMap<StreamId, Stream>,
    /// How many streams peers have opened so far.
    accepted: u64,
    /// The end of the pause in accepting after file descriptors ran out.
    pause: Option<Instant>,
    buffer: Vec<u8>,
}

impl Thread {
    fn run(&mut self) {
        loop {
            let ready = self.wait();
            if ready.wakeup {
                let mut count = [0; 8];
                rustix::io::read(&self.queue.wakeup, &mut count).ok();
            }
            // Take commands even without a wakeup, so that none waits for the next iteration.
            let commands = std::mem::take(&mut *self.queue.commands());
            commands.into_iter().for_each(|(id, command)| self.execute(id, command));
            if ready.udp {
                self.take_packets();
            }
            if ready.tcp {
                self.accept();
            }
            for (id, flags) in ready.streams {
                self.serve(id, flags);
            }
            let now = Instant::now();
            self.streams.retain(|_, stream| !stream.is_over(now));
        }
    }

    /// Blocks until a socket is ready or a deadline passes.
    fn wait(&mut self) -> Ready {
        let now = Instant::now();
        self.pause = self.pause.filter(|&until| until > now);
        let linger_until = self.streams.values().filter_map(Stream::linger_until);
        let until = linger_until.chain(self.pause).min();
        let within = until.map(|until| until.saturating_duration_since(now));
        let within = within.and_then(|within| Timespec::try_from(within).ok());

        let mut fds = vec![readable(self.queue.wakeup.as_fd())];
        for stream in self.streams.values() {
            let (socket, wants) = stream.wants();
            fds.push(PollFd::new(socket, wants));
        }
        let listener = self.pause.is_none().then(|| readable(self.tcp.as_fd()));
        let packets = self.udp.as_ref().map(|udp| readable(udp.as_fd()));
        let has_listener = listener.is_some();
        let has_packets = packets.is_some();
        fds.extend(listener.into_iter().chain(packets));
        if poll(&mut fds, within.as_ref()).is_err() {
            // Interrupted by a signal, or temporarily out of memory: poll again.
            return Ready::default();
        }
        let mut flags = fds.iter().map(PollFd::revents);
        let mut next = || flags.next().unwrap_or(PollFlags::empty());
        let wakeup = !next().is_empty();
        let streams: Vec<_> = self.streams.keys().map(|&id| (id, next())).collect();
        Ready {
            wakeup,
            streams: streams.into_iter().filter(|(_, flags)| !flags.is_empty()).collect(),
            tcp: has_listener && !next().is_empty(),
            udp: has_packets && !next().is_empty(),
        }
    }

    fn take_packets(&mut self) {
        let Some(udp) = &self.udp else { return };
        for _ in 0..PACKETS_AT_ONCE {
            let Ok((n, from)) = udp.recv_from(&mut self.buffer) else { return };
            let from = canonical(from);
            let bytes = self.buffer[..n].to_vec();
            self.mailbox.offer(Input::Datagram { from, bytes });
        }
    }

    fn accept(&mut self) {
        match self.tcp.accept() {
            Ok((socket, from)) => {
                if self.streams.len() >= self.streams_max {
                    return;
                }
                let Ok(stream) = Stream::accepted(socket, self.tls.as_ref()) else { return };
                self.accepted += 1;
                let id = StreamId::accepted(self.accepted);
                self.streams.insert(id, stream);
                self.report(id, StreamEvent::Accepted { from: canonical(from) });
            }
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => {}
            Err(e) if e.kind() == io::ErrorKind::ConnectionAborted => {}
            Err(_) => {
                // Out of file descriptors or memory: pause until some are freed.
                self.log.write(&Event::ConnectionsLimited { limit: self.streams_max as u64 });
                self.pause = Some(Instant::now() + ACCEPT_PAUSE);
            }
        }
    }

    /// Executes a stream command of the node.
    fn execute(&mut self, id: StreamId, command: StreamCommand) {
        match command {
            StreamCommand::Open { to } => match Stream::connect(to, self.tls.as_ref()) {
                Ok(stream) => drop(self.streams.insert(id, stream)),
                Err(e) => self.report(id, StreamEvent::Failed(e.to_string())),
            },
            StreamCommand::Write(bytes) => {
                let Some(stream) = self.streams.get_mut(&id) else { return };
                if let Err(e) = stream.write(bytes) {
                    self.fail(id, &e);
                }
            }
            StreamCommand::Close => {
                if let Some(stream) = self.streams.get_mut(&id) {
                    stream.close();
                }
            }
        }
    }

    /// Serves a ready stream. Blocks while the event loop's queue is full, which applies
    /// backpressure to peers.
    fn serve(&mut self, id: StreamId, flags: PollFlags) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let is_wanted = stream.linger_until().is_none();
        let report = |update| {
            let event = match update {
                StreamUpdate::Connected => StreamEvent::Connected,
                StreamUpdate::Data(bytes) => StreamEvent::Data(bytes),
                StreamUpdate::Closed => StreamEvent::Closed,
            };
            if is_wanted {
                self.mailbox.push(Input::Stream(id, event));
            }
        };
        if let Err(e) = stream.serve(flags, &mut self.buffer, report) {
            self.fail(id, &e);
        }
    }

    fn fail(&mut self, id: StreamId, e: &io::Error) {
        self.report(id, StreamEvent::Failed(e.to_string()));
        self.streams.remove(&id);
    }

    /// Reports a stream event to the node, unless the node has closed the stream.
    fn report(&self, id: StreamId, event: StreamEvent) {
        if self.streams.get(&id).is_none_or(|stream| stream.linger_until().is_none()) {
            self.mailbox.push(Input::Stream(id, event));
        }
    }
}

/// The result of one `poll` call.
#[derive(Default)]
struct Ready {
    wakeup: bool,
    udp: bool,
    tcp: bool,
    streams: Vec<(StreamId, PollFlags)>,
}

fn readable(fd: BorrowedFd<'_>) -> PollFd<'_> {
    PollFd::from_borrowed_fd(fd, PollFlags::IN)
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read as _, Write as _},
        net::{IpAddr, TcpStream},
        sync::mpsc::Receiver,
        time::Duration,
    };

    use campana_base::event::{Format, Level};
    use campana_host::gossip::bind;

    use super::*;
    use crate::mailbox::Message;

    const WAIT: Duration = Duration::from_secs(10);

    fn start() -> (Gossip, SocketAddr, Receiver<Message>) {
        let log = Log { level: Level::Error, format: Format::Json };
        let sockets = bind("127.0.0.1:0", None).expect("free ports");
        let bound = sockets.streams.local_addr().expect("bound");
        let (mailbox, inbox) = Mailbox::new();
        (Gossip::start(sockets, mailbox, log).expect("a thread"), bound, inbox)
    }

    fn next(inbox: &Receiver<Message>) -> Input {
        match inbox.recv_timeout(WAIT) {
            Ok(Message::Input(input)) => input,
            _ => panic!("no input arrived"),
        }
    }

    #[test]
    fn an_inbound_stream_is_read_written_and_closed() {
        let (gossip, bound, inbox) = start();
        let mut peer = TcpStream::connect(bound).expect("it listens");
        let own = peer.local_addr().expect("connected");
        let Input::Stream(id, StreamEvent::Accepted { from }) = next(&inbox) else {
            panic!("not accepted")
        };
        assert_eq!((id, from), (StreamId::accepted(1), own));
        peer.write_all(b"question").expect("open");
        let Input::Stream(_, StreamEvent::Data(bytes)) = next(&inbox) else { panic!("no data") };
        assert_eq!(bytes, b"question");
        // Write more than the socket buffer holds. Input after the close must be ignored.
        gossip.command(id, StreamCommand::Write(vec![7; 8 << 20]));
        gossip.command(id, StreamCommand::Write(b"end".to_vec()));
        gossip.command(id, StreamCommand::Close);
        peer.write_all(b"more").expect("open");
        let mut response = Vec::new();
        peer.read_to_end(&mut response).expect("a clean EOF");
        assert_eq!((response.len(), &response[8 << 20..]), ((8 << 20) + 3, &b"end"[..]));
        drop(peer);
        assert!(inbox.recv_timeout(Duration::from_millis(50)).is_err(), "it was closed");
    }

    #[test]
    fn streams_are_opened_or_fail() {
        let (gossip, _, inbox) = start();
        let peer = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let to = peer.local_addr().expect("bound");
        gossip.command(StreamId(1), StreamCommand::Open { to });
        assert!(matches!(next(&inbox), Input::Stream(StreamId(1), StreamEvent::Connected)));
        gossip.command(StreamId(1), StreamCommand::Write(b"hello".to_vec()));
        let (mut socket, _) = peer.accept().expect("it calls");
        let mut read = [0; 5];
        socket.read_exact(&mut read).expect("bytes");
        assert_eq!(&read, b"hello");
        socket.shutdown(std::net::Shutdown::Write).expect("open");
        assert!(matches!(next(&inbox), Input::Stream(StreamId(1), StreamEvent::Closed)));
        gossip.command(StreamId(1), StreamCommand::Close);
        assert_eq!(socket.read(&mut read).expect("a clean EOF"), 0);
        drop(peer);
        gossip.command(StreamId(2), StreamCommand::Open { to });
        assert!(matches!(next(&inbox), Input::Stream(StreamId(2), StreamEvent::Failed(_))));
    }

    #[test]
    fn packets_travel_both_ways() {
        let (gossip, bound, inbox) = start();
        let peer = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        peer.set_read_timeout(Some(WAIT)).expect("a socket");
        let own = peer.local_addr().expect("bound");
        gossip.send(own, b"ping");
        let mut buffer = [0; 16];
        let (n, from) = peer.recv_from(&mut buffer).expect("a packet");
        assert_eq!((&buffer[..n], from), (&b"ping"[..], bound));
        peer.send_to(b"ack", bound).expect("sent");
        let Input::Datagram { from, bytes } = next(&inbox) else { panic!("no packet") };
        assert_eq!((from, &*bytes), (own, &b"ack"[..]));
    }

    #[test]
    fn hosts_are_looked_up() {
        let local = IpAddr::from([127, 0, 0, 1]);
        let Input::Resolved(ResolveId(1), found) = resolve(ResolveId(1), "127.0.0.1") else {
            panic!("not resolved")
        };
        assert_eq!(found, Ok(vec![local]));
        let Input::Resolved(_, found) = resolve(ResolveId(2), "localhost") else {
            panic!("not resolved")
        };
        assert!(found.is_ok_and(|found| found.contains(&local)));
    }
}
