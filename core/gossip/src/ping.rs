//! The stateless parts of pinging: acks, and requests to relays.

use alloc::{string::ToString as _, vec::Vec};
use core::net::SocketAddr;

use campana_base::id::StreamId;

use crate::{
    error::ExchangeError,
    formula::INDIRECT_CHECKS,
    gossip::Gossip,
    local::Local,
    member::MemberId,
    memberlist::{Ack, IndirectPing, Message, NodeState, Ping, StreamMessage, encode_stream},
    streams::Streams,
    types::StreamCommand,
};

/// The minimum protocol version with nacks.
const NACK_PROTOCOL: u8 = 4;

/// Acks a ping addressed to this node, to the source address in the ping or else to the
/// packet's sender.
pub(super) fn on_ping(
    local: &mut Local,
    streams: &mut Streams,
    gossip: &mut Gossip,
    from: SocketAddr,
    ping: Ping,
) {
    if !local.is_me(&ping.node) {
        return local.refuse(from, &"ping addressed to another member name");
    }
    let ack = Ack { seq_no: ping.seq_no, payload: Vec::new() };
    gossip.send_message(local, streams, ping.source.unwrap_or(from), &Message::Ack(ack));
}

/// Acks a TCP ping that is addressed to this node.
pub(super) fn on_tcp_ping(
    local: &mut Local,
    id: StreamId,
    ping: &Ping,
) -> Result<(), ExchangeError> {
    if local.is_me(&ping.node) {
        let ack = Ack { seq_no: ping.seq_no, payload: Vec::new() };
        let bytes = encode_stream(&[], &StreamMessage::Ack(ack));
        local.command(id, StreamCommand::Write(bytes));
        Ok(())
    } else {
        Err(ExchangeError::MisdirectedPing)
    }
}

/// Asks up to three other members to ping `target`; returns how many of them send nacks.
pub(super) fn ask_relays(
    local: &mut Local,
    streams: &mut Streams,
    gossip: &mut Gossip,
    target: MemberId,
    name: &str,
    addr: SocketAddr,
    seq: u32,
) -> i32 {
    let me = local.me;
    let relays = local.members.random(&mut local.rng, INDIRECT_CHECKS, |id, member| {
        id != me && id != target && member.state == NodeState::Alive
    });
    let mut expected = 0;
    for id in relays {
        let Some(relay) = local.members.get(id) else { continue };
        let nack = local.settings.lifeguard && relay.protocol() >= NACK_PROTOCOL;
        expected += i32::from(nack);
        let ping = Message::IndirectPing(IndirectPing {
            seq_no: seq,
            target: addr,
            node: name.to_string(),
            nack,
            source: Some(local.settings.advertise),
            source_node: local.name.to_string(),
        });
        gossip.send_message(local, streams, relay.addr, &ping);
    }
    expected
}
