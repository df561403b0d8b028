//! Packets over streams, as Alertmanager's TLS transport carries them.
//!
//! With TLS there are no datagrams. Each connection begins with a frame: either a stream frame,
//! followed by an ordinary stream, or a packet frame, followed by more packet frames. Each frame is
//! a separate [`StreamCommand::Write`], since Alertmanager loses data that follows a frame in the
//! same TLS record.
//!
//! Unlike in Alertmanager, an unreachable peer delays no other peer, and is dialled at most once a
//! second.

use alloc::{collections::BTreeMap, string::ToString as _, vec::Vec};
use core::{net::SocketAddr, time::Duration};

use campana_base::{id::StreamId, time::Instant};

use crate::{
    local::Local,
    payload::Frame,
    types::{Effect, StreamCommand},
};

/// Maximum TLS connections for gossip packets in each direction, as in Alertmanager. With more
/// peers, the least recently written connection is closed.
pub const GOSSIP_PIPES_MAX: usize = 1024;

/// Maximum packets queued while a TLS connection opens; further ones are dropped, as with UDP.
pub const GOSSIP_PIPE_PACKETS_MAX: usize = 64;

/// The idle timeout of a connection for packets. Members probe each other far more often.
pub(super) const IDLE: Duration = Duration::from_secs(300);
/// The delay before an unreachable address is dialled again.
const BACKOFF: Duration = Duration::from_secs(1);

/// The outbound connections that carry packets.
#[derive(Debug, Default)]
pub(super) struct Pipes {
    by_addr: BTreeMap<SocketAddr, Pipe>,
    /// Unreachable addresses, and when their backoff ends.
    backoff_until: BTreeMap<SocketAddr, Instant>,
}

#[derive(Debug)]
struct Pipe {
    id: StreamId,
    used: Instant,
    is_open: bool,
    /// Frames to send once the connection is open.
    waiting: Vec<Vec<u8>>,
}

impl Pipes {
    /// Returns whether an address was unreachable too recently to be dialled again.
    pub(super) fn is_backing_off(&self, now: Instant, addr: SocketAddr) -> bool {
        self.backoff_until.get(&addr).is_some_and(|&until| until > now)
    }

    /// Returns whether a pipe to an address is open, or being opened.
    pub(super) fn contains(&self, addr: SocketAddr) -> bool {
        self.by_addr.contains_key(&addr)
    }

    /// Returns the least recently used pipe if there is no room for another.
    pub(super) fn to_evict(&self) -> Option<StreamId> {
        if self.by_addr.len() < GOSSIP_PIPES_MAX {
            return None;
        }
        self.by_addr.values().min_by_key(|pipe| pipe.used).map(|pipe| pipe.id)
    }

    /// Adds a pipe that is being opened.
    pub(super) fn insert(&mut self, now: Instant, to: SocketAddr, id: StreamId) {
        self.by_addr.insert(to, Pipe { id, used: now, is_open: false, waiting: Vec::new() });
    }

    /// Marks a pipe as open, and returns its queued frames.
    pub(super) fn on_open(&mut self, addr: SocketAddr) -> Vec<Vec<u8>> {
        let Some(pipe) = self.by_addr.get_mut(&addr) else { return Vec::new() };
        pipe.is_open = true;
        core::mem::take(&mut pipe.waiting)
    }

    /// Sends a packet on the existing pipe to an address, or queues it until the pipe is open.
    pub(super) fn send_frame(
        &mut self,
        local: &mut Local,
        now: Instant,
        to: SocketAddr,
        bytes: &[u8],
    ) {
        let from = local.settings.advertise.to_string();
        let mut frame = Vec::with_capacity(bytes.len() + 48);
        Frame::Packet { from: &from, bytes }.encode(&mut frame);
        let pipe = self.by_addr.get_mut(&to).expect("it was just opened");
        pipe.used = now;
        if pipe.is_open {
            let id = pipe.id;
            local.effects.push_back(Effect::Stream(id, StreamCommand::Write(frame)));
        } else if pipe.waiting.len() < GOSSIP_PIPE_PACKETS_MAX {
            pipe.waiting.push(frame);
        } else {
            return;
        }
        local.count_tls(|secured| secured.packet_bytes_sent.add(bytes.len() as u64));
    }

    /// Forgets a pipe that is closed.
    pub(super) fn forget_pipe(&mut self, addr: SocketAddr) {
        self.by_addr.remove(&addr);
    }

    /// Backs off from an address whose pipe broke or could not be opened.
    pub(super) fn back_off_pipe(&mut self, now: Instant, addr: SocketAddr) {
        self.backoff_until.retain(|_, until| *until > now);
        if self.backoff_until.len() < GOSSIP_PIPES_MAX {
            self.backoff_until.insert(addr, now + BACKOFF);
        }
    }
}
