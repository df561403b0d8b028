//! Cluster members defer notifications to each other, but never indefinitely.

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::{Member, Setup, free_address, wait, wait_ready},
    scenario::Behaviour,
};
use rustix::process::Signal;

use super::Case;

pub(crate) fn all() -> Vec<Case> {
    super::cases![
        the_second_member_notifies_if_the_first_is_refused,
        the_second_member_notifies_if_the_first_hangs,
        a_peer_timeout_of_one_second_is_enough,
        a_peer_timeout_of_a_fifth_of_a_second_is_enough,
        a_dead_first_member_costs_one_second,
        a_dead_first_member_costs_a_fifth_of_a_second,
        a_member_notifies_after_an_outage,
        a_released_lease_wakes_the_waiting_member: "it has no leases, so both members notify",
    ]
}

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

/// The margin for gossip, clocks and a loaded machine. The simulator checks the exact times.
const SLACK: Duration = Duration::from_secs(20);

/// A peer timeout longer than the flush timeout of ten seconds, as with the defaults. The first
/// member then starts its next flush before the second one's peer wait is over.
const LONGER_THAN_A_FLUSH: Duration = Duration::from_secs(12);

fn the_second_member_notifies_if_the_first_is_refused(executable: &Path) {
    assert_second_member_takes_over(executable, LONGER_THAN_A_FLUSH, Behaviour::Refuses);
}

fn the_second_member_notifies_if_the_first_hangs(executable: &Path) {
    assert_second_member_takes_over(executable, LONGER_THAN_A_FLUSH, Behaviour::Hangs);
}

fn a_peer_timeout_of_one_second_is_enough(executable: &Path) {
    assert_second_member_takes_over(executable, Duration::from_secs(1), Behaviour::Refuses);
}

fn a_peer_timeout_of_a_fifth_of_a_second_is_enough(executable: &Path) {
    assert_second_member_takes_over(executable, Duration::from_millis(200), Behaviour::Refuses);
}

/// Asserts that the second member notifies, and not before the first one's peer timeout.
fn assert_second_member_takes_over(
    executable: &Path,
    peer_timeout: Duration,
    behaviour: Behaviour,
) {
    let [a, b] = pair(executable, CONFIG, peer_timeout, &[]);
    a.sink.behave(behaviour);
    let posted = Instant::now();
    a.post("A", None);
    b.post("A", None);
    wait("the second member notifies", &[&a, &b], peer_timeout * 2 + SLACK, || {
        b.notifications() == ["firing A"]
    });
    assert!(b.sink.received()[0].at >= posted + peer_timeout, "it has not waited");
}

fn a_dead_first_member_costs_one_second(executable: &Path) {
    assert_dead_member_is_skipped(executable, Duration::from_secs(1));
}

fn a_dead_first_member_costs_a_fifth_of_a_second(executable: &Path) {
    assert_dead_member_is_skipped(executable, Duration::from_millis(200));
}

/// Kills the first member, and asserts that the second notifies before it detects the failure.
fn assert_dead_member_is_skipped(executable: &Path, peer_timeout: Duration) {
    let [a, b] = pair(executable, CONFIG, peer_timeout, &["--cluster.probe-interval=1m"]);
    a.program.signal(Signal::KILL);
    b.post("A", None);
    wait("the second member notifies", &[&b], peer_timeout * 2 + SLACK, || {
        b.notifications() == ["firing A"]
    });
    assert_eq!(b.peers(), ["a", "b"], "the first still counts");
}

/// Both members fail to deliver for a while, and then the receiver recovers.
fn a_member_notifies_after_an_outage(executable: &Path) {
    let peer_timeout = Duration::from_millis(200);
    let [a, b] = pair(executable, CONFIG, peer_timeout, &[]);
    for member in [&a, &b] {
        member.sink.behave(Behaviour::Refuses);
        member.post("A", None);
    }
    thread::sleep(Duration::from_secs(4));
    for member in [&a, &b] {
        member.sink.behave(Behaviour::Responds(200));
    }
    // Allow for the retry backoff.
    wait("a member notifies", &[&a, &b], SLACK, || {
        let notified = [a.notifications(), b.notifications()].concat();
        notified.first().is_some_and(|notified| notified == "firing A")
    });
}

/// The first member flushes late: it announces its lease shortly before the second would send, and
/// fails permanently soon afterwards.
fn a_released_lease_wakes_the_waiting_member(executable: &Path) {
    let peer_timeout = Duration::from_secs(25);
    let config = CONFIG.replace("group_interval: 2s", "group_interval: 5m");
    let [a, b] = pair(executable, &config, peer_timeout, &[]);
    a.sink.behave(Behaviour::Hangs);
    b.post("A", None);
    let margin = Duration::from_secs(5);
    thread::sleep(peer_timeout - margin);
    let leased = Instant::now();
    a.post("A", None);
    thread::sleep(margin + Duration::from_secs(2));
    assert_eq!(b.notifications(), [""; 0], "the first member holds the lease");
    // The request in flight is aborted, and the retry gets a response.
    a.sink.behave(Behaviour::Refuses);
    a.sink.behave(Behaviour::Responds(400));
    // If the lease were not released, it would last for a whole peer timeout.
    wait("the second member notifies", &[&a, &b], peer_timeout - leased.elapsed(), || {
        b.notifications() == ["firing A"]
    });
}

/// Starts members `a` and `b`, in this order of position, and waits until they see each other.
pub(crate) fn pair(
    executable: &Path,
    config: &str,
    peer_timeout: Duration,
    more: &[&str],
) -> [Member; 2] {
    let timeout = format!("--cluster.peer-timeout={}ms", peer_timeout.as_millis());
    let flags = [&[&*timeout, "--cluster.settle-timeout=1s"], more].concat();
    let setup = |name| Setup { executable, name, gossip: free_address(), config, log: "debug" };
    let a = Member::start_as(setup("a"), &[], &flags);
    let b = Member::start_as(setup("b"), &[&a], &flags);
    wait_ready(&[&a, &b]);
    [a, b]
}
