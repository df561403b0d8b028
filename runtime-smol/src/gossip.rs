//! Gossip I/O: UDP packets, TCP streams and DNS lookups.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    net::{SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use async_io::{Async, Timer};
use campana_core::{
    engine::Input,
    id::{ResolveId, StreamId},
};
use campana_gossip::{
    GOSSIP_PIPE_PACKETS_MAX, GOSSIP_PIPES_MAX, GOSSIP_STREAMS_MAX, StreamCommand, StreamEvent,
};
use campana_host::{
    gossip::{GOSSIP_LINGER, Sockets, Tls, canonical, for_socket_family, resolved},
    listen::ACCEPT_PAUSE,
    send_error,
};
use futures_rustls::{TlsAcceptor, TlsConnector};
use smol::{
    Executor, channel, future,
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
};

use crate::{
    dialer::{self, Stream},
    mailbox::Mailbox,
    resolver::Resolver,
};

/// Maximum writes queued for one gossip stream. A full exchange takes one or two, and packets that
/// waited for a connection arrive all at once; a longer queue means that the peer is not reading.
const GOSSIP_WRITES_MAX: usize = 4 * GOSSIP_PIPE_PACKETS_MAX;

/// Maximum sockets of inbound streams, including those that the node has closed and the peer has
/// not.
const GOSSIP_SOCKETS_MAX: usize = 2 * GOSSIP_STREAMS_MAX + GOSSIP_PIPES_MAX;

/// Larger than any UDP packet.
const PACKET_BYTES_MAX: usize = 65_536;
/// The size of one stream read.
const READ_BYTES: usize = 16 << 10;

/// The size of one stream write.
const WRITE_BYTES: usize = 128 << 10;

/// Converts a socket to a stream that sends FIN when it is closed. An `Async` sends none until it
/// is dropped, and a peer that has sent records waits for it.
fn with_shutdown(stream: Async<TcpStream>) -> smol::net::TcpStream {
    stream.into()
}

/// The gossip sockets and the open streams.
pub(crate) struct Gossip {
    executor: &'static Executor<'static>,
    mailbox: &'static Mailbox,
    resolver: &'static Resolver,
    packets: Option<Async<UdpSocket>>,
    tls: Option<Tls>,
    listener: Async<TcpListener>,
    /// Whether packets use a dual-stack socket.
    is_v6: bool,
    /// The timeout for a write.
    write_timeout: Duration,
    /// The write queue of each stream that the node has not closed.
    streams: Mutex<BTreeMap<StreamId, channel::Sender<Vec<u8>>>>,
    /// The number of open inbound streams.
    accepted: AtomicUsize,
    /// The number of streams that may still have data to write.
    writing: AtomicUsize,
}

impl Gossip {
    /// Registers the sockets with the reactor.
    pub(crate) fn new(
        executor: &'static Executor<'static>,
        mailbox: &'static Mailbox,
        resolver: &'static Resolver,
        sockets: Sockets,
        write_timeout: Duration,
    ) -> io::Result<Self> {
        Ok(Self {
            executor,
            mailbox,
            resolver,
            is_v6: sockets.streams.local_addr()?.is_ipv6(),
            packets: sockets.packets.map(Async::new).transpose()?,
            tls: sockets.tls,
            listener: Async::new(sockets.streams)?,
            write_timeout,
            streams: Mutex::default(),
            accepted: AtomicUsize::new(0),
            writing: AtomicUsize::new(0),
        })
    }

    /// Starts receiving packets and accepting streams.
    pub(crate) fn start(&'static self) {
        if let Some(packets) = &self.packets {
            self.executor.spawn(self.receive(packets)).detach();
        }
        self.executor.spawn(self.accept()).detach();
    }

    async fn receive(&self, packets: &Async<UdpSocket>) {
        let mut buffer = vec![0; PACKET_BYTES_MAX];
        loop {
            match packets.recv_from(&mut buffer).await {
                Ok((len, from)) => {
                    let from = canonical(from);
                    let bytes = buffer[..len].to_vec();
                    // The packet is dropped if the queue is full; peers retransmit.
                    self.mailbox.try_gossip(Input::Datagram { from, bytes });
                }
                // An ICMP error for a packet that was sent earlier, or out of memory.
                Err(_) => {
                    Timer::after(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Sends a packet, or drops it if the socket buffer is full.
    pub(crate) fn send(&self, to: SocketAddr, bytes: &[u8]) {
        let to = for_socket_family(self.is_v6, to);
        // Errors are ignored: only the peer's acknowledgement proves delivery.
        self.packets.as_ref().map(|packets| packets.get_ref().send_to(bytes, to));
    }

    async fn accept(&'static self) {
        let mut last = 0;
        loop {
            match self.listener.accept().await {
                Ok((stream, from)) => {
                    if self.accepted.load(Relaxed) >= GOSSIP_SOCKETS_MAX {
                        // Close the socket, so that the peer fails immediately instead of waiting.
                        continue;
                    }
                    last += 1;
                    self.accepted.fetch_add(1, Relaxed);
                    let id = StreamId::accepted(last);
                    let from = canonical(from);
                    let commands = self.enter(id);
                    self.executor
                        .spawn(async move {
                            self.report(id, StreamEvent::Accepted { from }).await;
                            let opened =
                                future::or(self.set_up_inbound(stream), cancelled(&commands)).await;
                            match opened {
                                Ok(wire) => self.relay(id, wire, &commands).await,
                                Err(e) => self.report(id, StreamEvent::Failed(e.to_string())).await,
                            }
                            self.accepted.fetch_sub(1, Relaxed);
                        })
                        .detach();
                }
                // Out of file descriptors or memory: closing streams may free some.
                Err(_) => {
                    Timer::after(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Executes a stream command of the node without blocking.
    pub(crate) fn command(&'static self, id: StreamId, command: StreamCommand) {
        match command {
            StreamCommand::Open { to } => {
                let commands = self.enter(id);
                self.executor.spawn(self.dial(id, to, commands)).detach();
            }
            StreamCommand::Write(bytes) => {
                let streams = self.lock();
                let queued = streams.get(&id).map(|queue| queue.try_send(bytes));
                if let Some(Err(channel::TrySendError::Full(_))) = queued {
                    let event = StreamEvent::Failed("the peer reads too slowly".into());
                    self.mailbox.push(Input::Stream(id, event));
                }
            }
            // The writer sees the closed queue after it has written everything.
            StreamCommand::Close => drop(self.lock().remove(&id)),
        }
    }

    fn enter(&self, id: StreamId) -> channel::Receiver<Vec<u8>> {
        let (sender, receiver) = channel::bounded(GOSSIP_WRITES_MAX);
        self.lock().insert(id, sender);
        receiver
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<StreamId, channel::Sender<Vec<u8>>>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn report(&self, id: StreamId, event: StreamEvent) {
        self.mailbox.gossip(Input::Stream(id, event)).await;
    }

    async fn dial(&self, id: StreamId, to: SocketAddr, commands: channel::Receiver<Vec<u8>>) {
        match future::or(self.connect(to), cancelled(&commands)).await {
            Ok(wire) => {
                self.report(id, StreamEvent::Connected).await;
                self.relay(id, wire, &commands).await;
            }
            Err(e) => self.report(id, StreamEvent::Failed(e.to_string())).await,
        }
    }

    async fn connect(&self, to: SocketAddr) -> io::Result<Box<dyn Stream>> {
        let stream = with_shutdown(dialer::race(vec![to]).await?);
        let Some(tls) = &self.tls else { return Ok(Box::new(stream)) };
        let (config, name) = tls.client(to);
        let handshake = TlsConnector::from(config).connect(name, stream);
        Ok(Box::new(handshake.await.map_err(handshake_failed)?))
    }

    /// Sets up an inbound stream, including the TLS handshake.
    async fn set_up_inbound(&self, stream: Async<TcpStream>) -> io::Result<Box<dyn Stream>> {
        stream.get_ref().set_nodelay(true).ok();
        let stream = with_shutdown(stream);
        let Some(tls) = &self.tls else { return Ok(Box::new(stream)) };
        let handshake = TlsAcceptor::from(tls.server()).accept(stream);
        Ok(Box::new(handshake.await.map_err(handshake_failed)?))
    }

    /// Relays bytes in both directions until the node closes the stream.
    async fn relay(
        &self,
        id: StreamId,
        wire: Box<dyn Stream>,
        commands: &channel::Receiver<Vec<u8>>,
    ) {
        let (mut reader, mut writer) = smol::io::split(wire);
        self.writing.fetch_add(1, Relaxed);
        let written = {
            let reading = async {
                self.read(id, &mut reader).await;
                future::pending().await
            };
            future::or(self.write(id, &mut writer, commands), reading).await
        };
        let closed = async { written && writer.close().await.is_ok() };
        let is_closed = future::or(closed, timeout_after(self.write_timeout)).await;
        self.writing.fetch_sub(1, Relaxed);
        if is_closed {
            // Drain the socket: closing it with unread data sends RST, which discards data that the
            // peer has not read yet.
            let mut rest = [0; 1024];
            let drained = async {
                while matches!(reader.read(&mut rest).await, Ok(1..)) {}
                true
            };
            future::or(drained, timeout_after(GOSSIP_LINGER)).await;
        }
    }

    async fn read(&self, id: StreamId, reader: &mut (impl AsyncRead + Unpin)) {
        let mut buffer = vec![0; READ_BYTES];
        loop {
            let event = match reader.read(&mut buffer).await {
                Ok(0) => StreamEvent::Closed,
                Ok(len) => StreamEvent::Data(buffer[..len].to_vec()),
                Err(e) if e.kind() == ErrorKind::UnexpectedEof => {
                    StreamEvent::Failed("the peer closed the connection unexpectedly".into())
                }
                Err(e) => StreamEvent::Failed(e.to_string()),
            };
            let is_last = !matches!(event, StreamEvent::Data(_));
            self.report(id, event).await;
            if is_last {
                return;
            }
            // Yield, because megabytes may follow.
            future::yield_now().await;
        }
    }

    /// Writes until the node closes the stream. Returns whether all writes succeeded.
    async fn write(
        &self,
        id: StreamId,
        writer: &mut (impl AsyncWrite + Unpin),
        commands: &channel::Receiver<Vec<u8>>,
    ) -> bool {
        while let Ok(bytes) = commands.recv().await {
            let write = async {
                for (number, chunk) in bytes.chunks(WRITE_BYTES).enumerate() {
                    // The kernel would accept megabytes at once, while clients wait for this
                    // thread.
                    if number > 0 {
                        future::yield_now().await;
                    }
                    writer.write_all(chunk).await?;
                }
                writer.flush().await
            };
            let late = async {
                Timer::after(self.write_timeout).await;
                Err(ErrorKind::TimedOut.into())
            };
            if let Err(e) = future::or(write, late).await {
                self.report(id, StreamEvent::Failed(e.to_string())).await;
                return false;
            }
        }
        true
    }

    /// Closes all streams, and waits briefly until their queued data is handed to the kernel.
    pub(crate) async fn finish(&self) {
        self.lock().clear();
        let finished = async {
            while self.writing.load(Relaxed) > 0 {
                Timer::after(Duration::from_millis(2)).await;
            }
            true
        };
        future::or(finished, timeout_after(GOSSIP_LINGER)).await;
    }

    /// Looks up a host's addresses.
    pub(crate) fn resolve(&'static self, id: ResolveId, host: String) {
        let look_up = async move {
            self.mailbox.push(resolved(id, self.resolver.look_up(&host, 0).await));
        };
        self.executor.spawn(look_up).detach();
    }
}

fn handshake_failed(e: io::Error) -> io::Error {
    // On a lossy network, a peer gives up on a handshake when its probe times out. Peers that have
    // no cipher suite in common send an alert instead.
    if matches!(e.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) {
        return io::Error::other("the peer closed the connection during the TLS handshake");
    }
    io::Error::other(send_error::handshake(&e))
}

async fn timeout_after(span: Duration) -> bool {
    Timer::after(span).await;
    false
}

/// Completes when the node cancels a stream that is not open yet. The node writes nothing before
/// the stream is open, so the only possible event is the closing of the queue.
async fn cancelled<T>(commands: &channel::Receiver<Vec<u8>>) -> io::Result<T> {
    commands.recv().await.ok();
    Err(ErrorKind::TimedOut.into())
}
