//! A gossip relay, which forwards UDP packets and TCP streams to one member and can block peers.
//!
//! The member advertises the relay's address, so its peers connect to the relay. This simulates
//! network partitions without the privileges that network namespaces need.

use std::{
    fs, io,
    net::{Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    thread,
    time::Duration,
};

use crate::cluster::{Member, free_address};

/// How often the relay's threads check whether it is closed.
const POLL: Duration = Duration::from_millis(20);

/// A relay in front of one member, which closes on drop.
#[derive(Debug)]
pub struct Relay {
    /// Where peers reach the member.
    pub address: SocketAddr,
    state: Arc<State>,
}

#[derive(Debug)]
struct State {
    address: SocketAddr,
    member: SocketAddr,
    is_closed: AtomicBool,
    streams: Mutex<Vec<TcpStream>>,
    blocked: Mutex<Vec<BlockedPeer>>,
}

/// A member whose traffic is blocked.
#[derive(Clone, Copy, Debug)]
struct BlockedPeer {
    /// The source address of its packets.
    gossip: SocketAddr,
    /// Its process id, which identifies its streams because they come from arbitrary ports.
    process: u32,
}

impl Relay {
    /// Opens a relay to a member.
    ///
    /// # Errors
    /// If no port is free.
    pub fn open(member: SocketAddr) -> io::Result<Self> {
        let address = free_address();
        let packets = UdpSocket::bind(address)?;
        packets.set_read_timeout(Some(POLL))?;
        let listener = TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        let state = Arc::new(State {
            address,
            member,
            is_closed: AtomicBool::new(false),
            streams: Mutex::new(Vec::new()),
            blocked: Mutex::new(Vec::new()),
        });
        let shared = state.clone();
        thread::spawn(move || pass_packets(&packets, &shared));
        let shared = state.clone();
        thread::spawn(move || accept(&listener, &shared));
        Ok(Self { address, state })
    }

    /// Blocks these members and unblocks all others. Packets from blocked members are dropped, and
    /// all open streams are closed.
    pub fn block(&self, members: &[&Member]) {
        let blocked = members
            .iter()
            .map(|member| BlockedPeer { gossip: member.gossip, process: member.program.id() });
        *self.state.blocked() = blocked.collect();
        self.state.break_streams();
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.state.is_closed.store(true, SeqCst);
        self.state.break_streams();
    }
}

impl State {
    fn streams(&self) -> MutexGuard<'_, Vec<TcpStream>> {
        self.streams.lock().expect("no thread panics with the lock held")
    }

    fn blocked(&self) -> MutexGuard<'_, Vec<BlockedPeer>> {
        self.blocked.lock().expect("no thread panics with the lock held")
    }

    fn lets_packets_pass(&self, from: SocketAddr) -> bool {
        from != self.member && self.blocked().iter().all(|peer| peer.gossip != from)
    }

    fn lets_stream_pass(&self, from: SocketAddr) -> bool {
        let blocked = self.blocked().clone();
        if blocked.is_empty() {
            return true;
        }
        let Some(socket) = socket_of(from, self.address) else { return false };
        let is_blocked = blocked.iter().any(|peer| has_socket(peer.process, &socket));
        // A socket that was closed in the meantime has no owner, and may have been a blocked
        // peer's.
        !is_blocked && socket_of(from, self.address) == Some(socket)
    }

    fn break_streams(&self) {
        for stream in self.streams().drain(..) {
            // The stream may already be closed.
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

fn pass_packets(packets: &UdpSocket, state: &State) {
    let mut buffer = [0; 1 << 16];
    while !state.is_closed.load(SeqCst) {
        let Ok((length, from)) = packets.recv_from(&mut buffer) else { continue };
        if state.lets_packets_pass(from) {
            // Packets may be lost.
            let _ = packets.send_to(&buffer[..length], state.member);
        }
    }
}

fn accept(listener: &TcpListener, state: &State) {
    while !state.is_closed.load(SeqCst) {
        match listener.accept() {
            Ok((stream, from)) if state.lets_stream_pass(from) => {
                // If the member is not listening, the stream is closed.
                let _ = join(stream, from, state);
            }
            Ok(_) => {}
            Err(_) => thread::sleep(POLL),
        }
    }
}

/// Returns the `/proc` name of the socket that connects two addresses, or `None` if no process has
/// it open. Both addresses must match: on a busy machine, several processes use the same source
/// port for different destinations.
fn socket_of(from: SocketAddr, to: SocketAddr) -> Option<String> {
    let ends = [printed(from)?, printed(to)?];
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let mut rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let row = rows.find(|row| row.get(1..3) == Some(&[&*ends[0], &*ends[1]]))?;
    let inode = row.get(9).filter(|inode| **inode != "0")?;
    Some(format!("socket:[{inode}]"))
}

/// Formats an address as in `/proc/net/tcp`, with the IP address in native byte order.
fn printed(address: SocketAddr) -> Option<String> {
    let SocketAddr::V4(v4) = address else { return None };
    let ip = u32::from_ne_bytes(v4.ip().octets());
    Some(format!("{ip:08X}:{:04X}", v4.port()))
}

fn has_socket(process: u32, socket: &str) -> bool {
    let open = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    open.filter_map(|entry| fs::read_link(entry.path()).ok())
        .any(|target| target.to_str() == Some(socket))
}

fn join(peer: TcpStream, from: SocketAddr, state: &State) -> io::Result<()> {
    peer.set_nonblocking(false)?;
    let member = TcpStream::connect_timeout(&state.member, Duration::from_secs(1))?;
    let ends = [peer.try_clone()?, member.try_clone()?];
    let mut streams = state.streams();
    // Check again under the lock, so that no stream escapes a concurrent partition.
    if !state.lets_stream_pass(from) {
        return Ok(());
    }
    streams.extend(ends);
    drop(streams);
    let mut from_peer = peer.try_clone()?;
    let mut to_peer = peer;
    let mut from_member = member.try_clone()?;
    let mut to_member = member;
    thread::spawn(move || {
        let _ = io::copy(&mut from_peer, &mut to_member);
        let _ = to_member.shutdown(Shutdown::Write);
    });
    thread::spawn(move || {
        let _ = io::copy(&mut from_member, &mut to_peer);
        let _ = to_peer.shutdown(Shutdown::Write);
    });
    Ok(())
}
