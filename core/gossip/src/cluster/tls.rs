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

use super::{
    Cluster, Effect, StreamCommand, StreamEvent, Timer, TlsStats, exchange::Exchange, purpose::Kind,
};
use crate::{
    id::StreamId,
    limits::{GOSSIP_PIPE_PACKETS_MAX, GOSSIP_PIPES_MAX},
    time::Instant,
    wire::gossip::Frame,
};

/// The idle timeout of a connection for packets. Members probe each other far more often.
const IDLE: Duration = Duration::from_secs(300);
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

impl Cluster {
    /// Sends a packet as a datagram or, with TLS, in a frame.
    pub(super) fn send_packet(&mut self, to: SocketAddr, bytes: Vec<u8>) {
        if !self.settings.tls {
            return self.effects.push_back(Effect::Datagram { to, bytes });
        }
        let now = self.now;
        if self.pipes.backoff_until.get(&to).is_some_and(|&until| until > now) {
            return;
        }
        let from = self.settings.advertise.to_string();
        let mut frame = Vec::with_capacity(bytes.len() + 48);
        Frame::Packet { from: &from, bytes: &bytes }.encode(&mut frame);
        if !self.pipes.by_addr.contains_key(&to) {
            self.open_pipe(now, to);
        }
        let pipe = self.pipes.by_addr.get_mut(&to).expect("it was just opened");
        pipe.used = now;
        if pipe.is_open {
            let id = pipe.id;
            self.effects.push_back(Effect::Stream(id, StreamCommand::Write(frame)));
        } else if pipe.waiting.len() < GOSSIP_PIPE_PACKETS_MAX {
            pipe.waiting.push(frame);
        } else {
            return;
        }
        self.count_tls(|secured| secured.packet_bytes_sent.add(bytes.len() as u64));
    }

    /// Updates the TLS transport's counters, if TLS is enabled.
    pub(super) fn count_tls(&mut self, count: impl FnOnce(&mut TlsStats)) {
        if let Some(secured) = &mut self.stats.secured {
            count(secured);
        }
    }

    /// Counts a failed TLS connection.
    pub(super) fn count_failure(&mut self, id: StreamId) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let is_pipe = matches!(exchange.kind, Kind::Pipe);
        let is_theirs =
            matches!(exchange.kind, Kind::Framed(_) | Kind::Served | Kind::Responding(_));
        self.count_tls(|secured| match (is_theirs, is_pipe) {
            (true, _) => secured.read_errors.increase(),
            (_, true) => secured.packet_errors.increase(),
            (_, false) => secured.stream_errors.increase(),
        });
    }

    fn open_pipe(&mut self, now: Instant, to: SocketAddr) {
        if self.pipes.by_addr.len() >= GOSSIP_PIPES_MAX {
            let idle = self.pipes.by_addr.values().min_by_key(|pipe| pipe.used);
            if let Some(id) = idle.map(|pipe| pipe.id) {
                self.drop_exchange(id);
            }
        }
        let id = self.open(now, to, Kind::Pipe);
        let pipe = Pipe { id, used: now, is_open: false, waiting: Vec::new() };
        self.pipes.by_addr.insert(to, pipe);
    }

    /// Handles an established outbound connection: a pipe sends its queued frames, and a stream
    /// sends its stream frame.
    pub(super) fn on_tls_connected(&mut self, id: StreamId) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let mut frames = Vec::new();
        if matches!(exchange.kind, Kind::Pipe) {
            // It stays open from here on.
            self.timers.clear(Timer::Stream(id));
            if let Some(pipe) = self.pipes.by_addr.get_mut(&exchange.peer) {
                pipe.is_open = true;
                frames = core::mem::take(&mut pipe.waiting);
            }
        } else {
            self.count_tls(|secured| secured.streams_sent.increase());
            let mut frame = Vec::new();
            Frame::Stream.encode(&mut frame);
            frames.push(frame);
        }
        let writes =
            frames.into_iter().map(|frame| Effect::Stream(id, StreamCommand::Write(frame)));
        self.effects.extend(writes);
    }

    /// Forgets a pipe that is closed.
    pub(super) fn forget_pipe(&mut self, addr: SocketAddr) {
        self.pipes.by_addr.remove(&addr);
    }

    /// Backs off from an address whose pipe broke or could not be opened.
    pub(super) fn back_off_pipe(&mut self, now: Instant, addr: SocketAddr) {
        self.pipes.backoff_until.retain(|_, until| *until > now);
        if self.pipes.backoff_until.len() < GOSSIP_PIPES_MAX {
            self.pipes.backoff_until.insert(addr, now + BACKOFF);
        }
    }

    /// Handles bytes of an inbound connection that has not sent a stream frame yet.
    pub(super) fn handle_frames(&mut self, now: Instant, id: StreamId, bytes: &[u8]) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let Exchange { kind: Kind::Framed(buffer), peer, .. } = exchange else { return };
        let peer = *peer;
        let mut buffer = core::mem::take(buffer);
        buffer.extend_from_slice(bytes);
        let mut at = 0;
        loop {
            match Frame::decode(&buffer[at..]) {
                Ok(None) => break,
                Ok(Some((Frame::Stream, len))) => {
                    self.count_tls(|secured| secured.streams_received.increase());
                    let rest = buffer.split_off(at + len);
                    if let Some(exchange) = self.exchanges.get_mut(&id) {
                        exchange.kind = Kind::Served;
                    }
                    if !rest.is_empty() {
                        self.handle_stream_event(now, id, StreamEvent::Data(rest));
                    }
                    return;
                }
                Ok(Some((Frame::Packet { bytes, .. }, len))) => {
                    self.timers.set(Timer::Stream(id), now + IDLE);
                    let bytes_received = bytes.len() as u64;
                    self.count_tls(|secured| {
                        secured.packet_bytes_received.add(bytes_received);
                    });
                    self.handle_packet(now, peer, bytes);
                    at += len;
                }
                Err(error) => {
                    self.count_failure(id);
                    return self.end_exchange(now, id, Err(error.into()));
                }
            }
        }
        buffer.drain(..at);
        if let Some(exchange) = self.exchanges.get_mut(&id) {
            exchange.kind = Kind::Framed(buffer);
        }
    }
}
