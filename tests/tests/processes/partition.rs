//! Network partitions of real processes on loopback. Both sides notify, and after the partition
//! heals they form one cluster with the same state.
#![allow(clippy::print_stderr, reason = "results are printed")]

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::{Member, PEER_TIMEOUT, SETTLE_TIMEOUT, Setup, free_address, wait, wait_ready},
    drivers::{built_program, tool},
    relay::Relay,
};
use serde_json::Value;

/// A configuration in which each group is notified only once.
const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 5m}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
";
/// The extra delay that a member is allowed.
const MARGIN: Duration = Duration::from_secs(2);
const NAMES: [&str; 3] = ["a", "b", "c"];

/// Members, each behind a relay of its own.
struct Net {
    members: Vec<Member>,
    relays: Vec<Relay>,
}

impl Net {
    fn start(executables: &[&Path]) -> Self {
        let mut members = Vec::new();
        let mut relays = Vec::<Relay>::new();
        for (executable, name) in executables.iter().zip(NAMES) {
            let gossip = free_address();
            let relay = Relay::open(gossip).expect("a free port");
            let mut flags = vec![
                format!("--cluster.advertise-address={}", relay.address),
                "--cluster.reconnect-interval=1s".into(),
                "--cluster.settle-timeout=4s".into(),
            ];
            flags.extend(relays.iter().map(|other| format!("--cluster.peer={}", other.address)));
            let flags: Vec<&str> = flags.iter().map(|flag| &**flag).collect();
            let setup = Setup { executable, name, gossip, config: CONFIG, log: "debug" };
            members.push(Member::start_as(setup, &[], &flags));
            relays.push(relay);
        }
        let net = Self { members, relays };
        wait_ready(&net.all());
        net
    }

    fn all(&self) -> Vec<&Member> {
        self.members.iter().collect()
    }

    /// Partitions the first `left` members from the others, and waits until both sides notice.
    fn partition(&self, left: usize) {
        let (one, other) = self.members.split_at(left);
        let (one, other): (Vec<&Member>, Vec<&Member>) =
            (one.iter().collect(), other.iter().collect());
        for (n, relay) in self.relays.iter().enumerate() {
            relay.block(if n < left { &other } else { &one });
        }
        for side in [&one, &other] {
            wait_ready(side);
        }
    }

    fn heal(&self) {
        self.relays.iter().for_each(|relay| relay.block(&[]));
    }

    /// Posts each alert to some members, and asserts which members have notified it so far.
    fn assert_senders(&self, alerts: &[(&str, &[&Member], &[&str])]) {
        for (alert, to, _) in alerts {
            to.iter().for_each(|member| member.post(alert, None));
        }
        thread::sleep(PEER_TIMEOUT * (self.members.len() as u32 - 1) + MARGIN);
        for (alert, _, expected) in alerts {
            let firing = format!("firing {alert}");
            wait(&format!("{alert} sent by {expected:?}"), &self.all(), SETTLE_TIMEOUT, || {
                expected.iter().all(|name| senders_of(&self.members, &firing).contains(name))
            });
            assert_eq!(senders_of(&self.members, &firing), *expected, "{alert}");
        }
    }
}

/// Returns the name of the sender of each notification that equals `text`.
fn senders_of<'a>(members: &'a [Member], text: &str) -> Vec<&'a str> {
    let by = members.iter().flat_map(|member| {
        let notified = member.notifications().into_iter().filter(|notified| notified == text);
        notified.map(|_| &*member.name)
    });
    by.collect()
}

fn silences(member: &Member) -> Vec<Value> {
    let mut known = member.json("/api/v2/silences").as_array().cloned().unwrap_or_default();
    known.sort_by_key(|silence| silence["id"].to_string());
    known
}

/// Partitions the first `left` members from the others. Both sides notify and accept silences.
/// After healing, all members have the same state and send no duplicates.
fn partition_and_heal(executables: &[&Path], left: usize) {
    let net = Net::start(executables);
    let all = net.all();
    let (one, other) = all.split_at(left);
    net.assert_senders(&[("Whole", &all, &["a"])]);
    net.partition(left);
    let ids = [one[0].silence("OfOne"), other[0].silence("OfOther")];
    let firsts = [&*one[0].name, &*other[0].name];
    net.assert_senders(&[
        ("Both", &all, &firsts),
        ("One", one, &firsts[..1]),
        ("Other", other, &firsts[1..]),
    ]);
    for (side, foreign) in [(one, &ids[1]), (other, &ids[0])] {
        assert!(side.iter().all(|member| member.state_of(foreign).is_empty()), "it is cut");
    }
    net.heal();
    let healed = Instant::now();
    wait_ready(&all);
    wait("all know both silences", &all, SETTLE_TIMEOUT, || {
        all.iter().all(|member| {
            let known = silences(member);
            known.len() == ids.len() && known == silences(all[0])
        })
    });
    eprintln!("{executables:?}: equal {:?} after the cut", healed.elapsed());
    // Post the one-sided alerts to all members. Any member that lacks the log entry would notify.
    net.assert_senders(&[
        ("Healed", &all, &["a"]),
        ("One", &all, &firsts[..1]),
        ("Other", &all, &firsts[1..]),
    ]);
}

#[test]
fn a_partition_of_three_campanas_heals() {
    partition_and_heal(&[built_program("campana").as_path(); 3], 2);
}

#[test]
fn a_partition_of_three_campana_stds_heals() {
    partition_and_heal(&[built_program("campana-std").as_path(); 3], 2);
}

#[test]
fn a_partition_between_campana_and_campana_std_heals() {
    partition_and_heal(&[&built_program("campana"), &built_program("campana-std")], 1);
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_partition_between_campana_and_alertmanager_heals() {
    let alertmanager = tool("alertmanager");
    partition_and_heal(&[&alertmanager, &built_program("campana-std")], 1);
}
