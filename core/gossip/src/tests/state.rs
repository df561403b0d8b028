//! Chunked transfer of states too large for one exchange, and settling when the transfer fails.

use alloc::{format, string::String, vec};

use campana_base::event::Event;

use super::net::{Net, ms, s};

/// Bytes of a record.
const SIZE: usize = 16 << 10;
/// A number of records that campana members transfer in chunks: 10 MiB.
const MANY: usize = 640;
/// A number of records too large even for one exchange with Alertmanager: 22 MiB.
const TOO_MANY: usize = 1408;

fn names(count: usize) -> impl Iterator<Item = String> {
    (0..count).map(|n| format!("{n:04}"))
}

/// A cluster of two that has settled, with a large state on both.
fn pair(seed: u64, count: usize) -> Net {
    let mut net = Net::new(2, seed);
    net.run(s(20));
    net.keep(0, names(count), SIZE);
    net.keep(1, names(count), SIZE);
    net
}

fn has_all(net: &Net, node: usize, count: usize) -> bool {
    names(count).all(|name| net.nodes[node].has(&name, 1))
}

#[test]
fn a_joining_member_gets_the_state_once_and_then_settles() {
    let mut net = pair(1, MANY);
    let peers = vec![net.nodes[0].addr, net.nodes[1].addr];
    let joined = net.add("n02", peers);
    while !net.nodes[joined].cluster.is_settled() {
        net.run(ms(50));
    }
    assert!(has_all(&net, joined, MANY));
    assert_eq!(net.nodes[joined].cluster.states_missing(), 0);
    let whole = MANY * SIZE;
    assert!((whole..whole + whole / 4).contains(&net.given), "{} bytes", net.given);
    // Members with the same records exchange only digests.
    let before = net.given;
    net.run(s(600));
    assert!(net.given - before < 2 * SIZE, "{} bytes", net.given - before);
    // A record that only one member has does not cause a transfer of the whole state.
    net.keep(0, vec![String::from("late")].into_iter(), SIZE);
    let before = net.given;
    net.run(s(600));
    assert!((0..3).all(|node| net.nodes[node].has("late", 1)));
    assert!(net.given - before < whole / 4, "{} bytes", net.given - before);
}

#[test]
fn high_priority_records_are_sent_first() {
    let mut net = pair(2, MANY);
    net.keep(0, vec![String::from("first")].into_iter(), SIZE);
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    while net.nodes[joined].records.is_empty() {
        net.run(ms(1));
    }
    assert!(net.nodes[joined].has("first", 1) && !has_all(&net, joined, MANY));
}

#[test]
fn chunks_are_pushed_to_members_that_never_request_them() {
    let mut net = pair(3, TOO_MANY);
    let peers = vec![net.nodes[0].addr, net.nodes[1].addr];
    let old = net.add("n02", peers);
    net.nodes[old].sends_all = true;
    net.run(s(9));
    assert!(has_all(&net, old, TOO_MANY));
    let before = net.given;
    net.run(s(60));
    // Each exchange sends as much as the member accepts at once, and nothing more is pushed.
    assert!(net.given - before < 5 * (17 << 20), "{} bytes", net.given - before);
}

#[test]
fn a_large_unchunked_state_is_accepted() {
    let mut net = pair(4, TOO_MANY);
    net.nodes[0].sends_all = true;
    net.nodes[1].sends_all = true;
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    net.run(s(12));
    assert!(has_all(&net, joined, TOO_MANY) && net.nodes[joined].cluster.is_settled());
}

#[test]
fn broken_streams_delay_and_lose_nothing() {
    let mut net = pair(5, MANY);
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    net.run(ms(12));
    assert!(!has_all(&net, joined, MANY), "the transfer is in progress");
    net.broken_streams = true;
    net.run(s(30));
    assert!(!net.nodes[joined].cluster.is_settled());
    assert_eq!(net.nodes[joined].cluster.states_missing(), 1);
    net.broken_streams = false;
    net.run(s(5));
    assert!(has_all(&net, joined, MANY) && net.nodes[joined].cluster.is_settled());
}

#[test]
fn another_member_completes_an_interrupted_transfer() {
    let mut net = pair(6, MANY);
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    net.run(ms(12));
    assert!(!has_all(&net, joined, MANY), "the transfer is in progress");
    net.crash(0);
    net.run(s(30));
    assert!(has_all(&net, joined, MANY) && net.nodes[joined].cluster.is_settled());
}

#[test]
fn settling_times_out_if_no_member_has_the_missing_state() {
    let mut net = Net::new(1, 7);
    net.run(s(20));
    net.keep(0, names(MANY), SIZE);
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    net.run(ms(12));
    net.crash(0);
    net.run(s(55));
    assert!(!net.nodes[joined].cluster.is_settled());
    net.run(s(10));
    let node = &net.nodes[joined];
    assert!(node.cluster.is_settled() && !has_all(&net, joined, MANY));
    assert_eq!(node.cluster.states_missing(), 1);
    let is_expected = |event: &Event| matches!(event, Event::StateMissing { members: 1, .. });
    assert_eq!(node.log.iter().filter(|event| is_expected(event)).count(), 1);
}

#[test]
fn an_oversized_record_is_logged_and_affects_no_other() {
    let mut net = pair(8, 3);
    net.keep(0, vec![String::from("huge")].into_iter(), 5 << 20);
    let peers = vec![net.nodes[0].addr];
    let joined = net.add("n02", peers);
    net.run(s(20));
    assert!(has_all(&net, joined, 3) && !net.nodes[joined].has("huge", 1));
    assert!(net.nodes[joined].cluster.is_settled());
    net.broadcast(0, "huge", 2, 5 << 20);
    net.run(s(5));
    assert!(!net.nodes[1].has("huge", 2));
    let is_expected =
        |event: &&Event| matches!(event, Event::RecordTooLarge { record, .. } if record == "huge");
    assert_eq!(net.nodes[0].log.iter().filter(is_expected).count(), 1);
}
