//! One name at two addresses: moves, conflicts and outdated announcements.

use alloc::{format, string::ToString as _, vec, vec::Vec};
use core::net::SocketAddr;

use campana_base::event::Event;

use super::net::{Net, ms, s};
use crate::{
    Cluster, Settings,
    address::GOSSIP_ADDRESS_CHECKS_MAX,
    memberlist::{Alive, Message, VSN},
};

/// Returns the address at which `node` has a live member `n00`.
fn address_of_first(net: &Net, node: usize) -> Option<SocketAddr> {
    net.nodes[node].cluster.members().find(|peer| &*peer.name == "n00").map(|peer| peer.address)
}

fn count(net: &Net, node: usize, is_wanted: fn(&Event) -> bool) -> usize {
    net.nodes[node].log.iter().filter(|event| is_wanted(event)).count()
}

fn conflicts(net: &Net, node: usize) -> usize {
    count(net, node, |event| matches!(event, Event::PeerNameConflict { .. }))
}

fn alive(name: &str, addr: SocketAddr) -> Message {
    Message::Alive(Alive { incarnation: 9, node: name.into(), addr, meta: Vec::new(), vsn: VSN })
}

/// The old address is still alive, suspect, dead or forgotten when the member returns.
#[test]
fn a_member_is_accepted_at_a_new_address_after_one_probe() {
    for (seed, downtime) in (0..40).zip([0, 1, 2, 3, 4, 5, 6, 10, 33, 60].into_iter().cycle()) {
        let size = [2, 3, 5][seed as usize % 3];
        let mut net = if seed < 30 { Net::new(size, seed) } else { Net::with_tls(size, seed) };
        let others = 1..usize::from(size);
        net.run(s(15));
        net.crash(0);
        net.run(s(downtime));
        let moved = net.add("n00", others.clone().map(|node| net.nodes[node].addr).collect());
        let address = net.nodes[moved].addr;
        net.run(ms(100));
        // Too large for a packet, so no other member relays it.
        net.broadcast(1, "during the move", 1, 5000);
        net.run(ms(1100));
        for node in others.clone() {
            assert_eq!(address_of_first(&net, node), Some(address), "seed {seed}");
        }
        assert!(net.nodes[moved].has("during the move", 1), "seed {seed}");
        let departures = |net: &Net| net.nodes.iter().map(|node| node.left.len()).sum::<usize>();
        let before = departures(&net);
        net.run(s(9));
        assert!(net.nodes[moved].cluster.is_settled(), "seed {seed}");
        net.run(s(120));
        assert_eq!(departures(&net), before, "seed {seed}");
        for node in others.chain([moved]) {
            assert_eq!(net.nodes[node].cluster.member_count(), usize::from(size), "seed {seed}");
            assert_eq!(conflicts(&net, node), 0, "seed {seed}");
            assert_eq!(net.nodes[node].cluster.failed_peers(), 0, "seed {seed}");
        }
    }
}

#[test]
fn another_member_at_the_old_address_does_not_prevent_the_move() {
    let mut net = Net::new(2, 1);
    net.run(s(15));
    net.crash(0);
    net.start(Settings::new("other", net.nodes[0].addr));
    let moved = net.add("n00", vec![net.nodes[1].addr]);
    net.run(ms(1100));
    assert_eq!(address_of_first(&net, 1), Some(net.nodes[moved].addr));
}

#[test]
fn an_address_that_does_not_respond_changes_nothing() {
    let mut net = Net::new(2, 2);
    net.run(s(15));
    let outdated = alive("n00", SocketAddr::from(([10, 0, 0, 99], 9094)));
    for node in 0..2 {
        net.inject(node, &outdated);
    }
    net.run(s(5));
    assert_eq!(address_of_first(&net, 1), Some(net.nodes[0].addr));
    assert_eq!((conflicts(&net, 0), conflicts(&net, 1)), (0, 0));
    net.crash(0);
    net.inject(1, &outdated);
    net.run(ms(1100));
    assert_eq!(address_of_first(&net, 1), Some(net.nodes[0].addr));
}

#[test]
fn a_live_member_is_not_displaced_over_a_broken_link_or_lost_packets() {
    for is_cut in [true, false] {
        let mut net = Net::new(3, 3);
        net.run(s(15));
        if is_cut {
            net.cut(&[0], &[1]);
        } else {
            net.loss = 1.0;
        }
        let twin = net.add("n00", vec![net.nodes[1].addr]);
        net.run(s(20));
        assert_eq!(address_of_first(&net, 1), Some(net.nodes[0].addr));
        let conflict = Event::PeerNameConflict {
            peer: "n00".into(),
            address: net.nodes[0].addr.to_string(),
            other: net.nodes[twin].addr.to_string(),
        };
        assert!(net.nodes[1].log.contains(&conflict), "{:?}", net.nodes[1].log);
    }
}

#[test]
fn a_conflict_ends_when_the_known_address_fails() {
    let mut net = Net::new(2, 4);
    net.run(s(15));
    let twin = net.add("n00", vec![net.nodes[1].addr]);
    net.run(s(61));
    assert_eq!(conflicts(&net, 1), 1);
    net.crash(0);
    net.run(s(6));
    assert_eq!(address_of_first(&net, 1), Some(net.nodes[twin].addr));
}

#[test]
fn a_member_that_is_not_accepted_waits_for_the_settle_timeout_at_most() {
    let mut net = Net::new(2, 5);
    net.run(s(15));
    let twin = net.add("n00", vec![net.nodes[1].addr]);
    net.run(s(55));
    net.broadcast(1, "late", 1, 100);
    net.run(s(4));
    assert!(net.nodes[twin].cluster.awaits_state());
    assert!(net.nodes[twin].has("late", 1), "the exchange is repeated");
    net.run(ms(1100));
    assert!(net.nodes[twin].cluster.is_settled());
    let timed_out = Event::RejoinTimedOut { peers: net.nodes[1].addr.to_string() };
    assert!(net.nodes[twin].log.contains(&timed_out));
    assert_eq!(count(&net, twin, |event| matches!(event, Event::RejoinWaiting { .. })), 1);
}

#[test]
fn a_member_that_a_peer_finds_waits_too() {
    let mut net = Net::new(2, 6);
    net.run(s(15));
    let twin = net.add("n00", Vec::new());
    let address = net.nodes[twin].addr;
    let now = net.now();
    let Cluster { local, streams, dialer, .. } = &mut net.nodes[1].cluster;
    dialer.dial(local, streams, now, address, super::SyncReason::Refresh);
    net.drain(1);
    net.run(s(20));
    assert!(net.nodes[twin].cluster.awaits_state());
}

#[test]
fn the_wait_ends_when_the_peer_is_gone() {
    let mut net = Net::new(2, 7);
    net.run(s(15));
    let twin = net.add("n00", vec![net.nodes[1].addr]);
    net.run(s(1));
    net.crash(1);
    net.run(s(15));
    assert!(net.nodes[twin].cluster.is_settled());
}

#[test]
fn address_checks_are_bounded() {
    let mut net = Net::new(1, 8);
    for port in 1..=2 {
        for n in 0..2 * GOSSIP_ADDRESS_CHECKS_MAX {
            net.inject(0, &alive(&format!("m{n}"), SocketAddr::from(([10, 0, 1, n as u8], port))));
        }
    }
    assert_eq!(net.nodes[0].cluster.address_checks.pending.len(), GOSSIP_ADDRESS_CHECKS_MAX);
    net.run(s(2));
    assert!(net.nodes[0].cluster.address_checks.pending.is_empty());
}
