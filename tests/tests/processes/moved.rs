//! Members started as the Prometheus operator starts its pods: one that returns under its name at
//! a new address, and two that share a name.

use std::{net::SocketAddr, path::Path, thread, time::Duration};

use campana_tests::{
    cluster::{
        CONFIG, GOSSIP_TIMEOUT, Member, PEER_TIMEOUT, SETTLE_TIMEOUT, Setup, free_address, wait,
        wait_ready,
    },
    drivers::{built_program, tool},
};

const FIRST: &str = "alertmanager-main-0";
const SECOND: &str = "alertmanager-main-1";
/// One probe, and a margin for a loaded machine. Alertmanager needs more than 30 s.
const MOVE: Duration = Duration::from_secs(12);
/// Alertmanager declares a member dead within 7 s and forgets it 30 s later.
const FORGETTING: Duration = Duration::from_secs(60);

/// Starts a pod with the operator's flags. `pods` has the addresses of all pods, its own included.
fn pod(executable: &Path, number: usize, pods: [SocketAddr; 2], more: &[&str]) -> Member {
    let gossip = pods[number];
    let own = [
        format!("--cluster.listen-address=[{}]:{}", gossip.ip(), gossip.port()),
        format!("--cluster.peer=localhost:{}", pods[0].port()),
        format!("--cluster.peer=localhost:{}", pods[1].port()),
    ];
    let mut flags = vec![
        "--data.retention=120h",
        "--web.route-prefix=/",
        "--cluster.label=monitoring/main",
        "--cluster.reconnect-timeout=5m",
    ];
    flags.extend(own.iter().map(String::as_str).chain(more.iter().copied()));
    let name = [FIRST, SECOND][number];
    Member::start_as(Setup { executable, name, gossip, config: CONFIG, log: "info" }, &[], &flags)
}

/// Starts two pods and waits until they are ready.
fn pair(first: &Path, second: &Path) -> (Member, Member) {
    let pods = [free_address(), free_address()];
    let pair = (pod(first, 0, pods, &[]), pod(second, 1, pods, &[]));
    wait_ready(&[&pair.0, &pair.1]);
    pair
}

/// Returns whether `member` lists `peer` at its current address.
fn lists(member: &Member, peer: &Member) -> bool {
    let status = member.json("/api/v2/status");
    let mut peers = status["cluster"]["peers"].as_array().into_iter().flatten();
    peers.any(|it| it["name"] == *peer.name && it["address"] == *peer.gossip.to_string())
}

fn logged(member: &Member, text: &str) -> Vec<String> {
    member.program.log().into_iter().filter(|line| line.contains(text)).collect()
}

fn readiness(member: &Member) -> u16 {
    member.program.request("GET", "/-/ready", b"").expect("it responds").status
}

/// Silences `Quiet` on the pod that stayed, and posts it and `Down` to both pods.
fn silence_and_post(moved: &Member, stayed: &Member) {
    stayed.silence("Quiet");
    for alert in ["Quiet", "Down"] {
        [moved, stayed].iter().for_each(|member| member.post(alert, None));
    }
}

/// Checks that only `Down` is notified, once, and that new silences reach the moved pod.
fn assert_one_cluster(moved: &Member, stayed: &Member) {
    let both = [moved, stayed];
    wait_ready(&both);
    thread::sleep(PEER_TIMEOUT * 2);
    assert_eq!([moved.notifications(), stayed.notifications()].concat(), ["firing Down"]);
    let id = stayed.silence("Later");
    wait("a new silence", &both, GOSSIP_TIMEOUT, || moved.state_of(&id) == "active");
    for member in both {
        assert_eq!(logged(member, "Two peers use the same name"), [""; 0]);
    }
}

fn a_pod_moves(moving: &Path, staying: &Path) {
    let (mut first, stayed) = pair(moving, staying);
    first.program.kill();
    let moved = pod(moving, 0, [free_address(), stayed.gossip], &[]);
    silence_and_post(&moved, &stayed);
    wait("the new address", &[&moved, &stayed], MOVE, || lists(&stayed, &moved));
    assert_one_cluster(&moved, &stayed);
    let moves = stayed.program.wait_lines(&["Peer moved to a new address"]);
    let fields = format!("peer={FIRST} address={} previous={}", moved.gossip, first.gossip);
    assert!(matches!(&moves[..], [line] if line.ends_with(&fields)), "{moves:?}");
}

fn a_pod_moves_beside_alertmanager(name: &str) {
    let alertmanager = tool("alertmanager");
    let executable = built_program(name);
    let (mut first, stayed) = pair(&executable, &alertmanager);
    first.program.kill();
    let moved = pod(&executable, 0, [free_address(), stayed.gossip], &[]);
    let both = [&moved, &stayed];
    // Longer than settling takes otherwise.
    thread::sleep(Duration::from_secs(12));
    silence_and_post(&moved, &stayed);
    assert!(!lists(&stayed, &moved));
    assert_eq!(readiness(&moved), 503);
    wait("the new address", &both, FORGETTING, || lists(&stayed, &moved));
    assert_one_cluster(&moved, &stayed);
    assert_eq!(readiness(&moved), 200);
    assert_eq!(logged(&moved, "no longer waiting"), [""; 0]);
}

fn two_pods_share_a_name(name: &str) {
    let executable = built_program(name);
    let (mut first, second) = pair(&executable, &executable);
    let pods = [free_address(), second.gossip];
    let twin = pod(&executable, 0, pods, &["--cluster.settle-timeout=12s"]);
    twin.post("Down", None);
    let all = [&first, &second, &twin];
    wait("the twin notifies", &all, SETTLE_TIMEOUT, || twin.notifications() == ["firing Down"]);
    assert_eq!(twin.program.wait_lines(&["no longer waiting"]).len(), 1);
    assert!(lists(&second, &first) && !lists(&second, &twin));
    for (member, kept, ignored) in [(&second, &first, &twin), (&twin, &twin, &first)] {
        let expected = format!(
            "msg=\"Two peers use the same name: both addresses respond to probes, and the other \
             one is ignored. Give each member its own --cluster.peer-name\" component=cluster \
             peer={FIRST} address={} other={}",
            kept.gossip, ignored.gossip
        );
        let lines = member.program.wait_lines(&[expected.as_str()]);
        assert_eq!(lines.len(), 1, "{:?}", member.program.log());
    }
    first.program.kill();
    wait("the twin's address", &[&second, &twin], MOVE * 2, || lists(&second, &twin));
}

#[test]
fn campana_accepts_a_pod_at_a_new_address() {
    a_pod_moves(&built_program("campana"), &built_program("campana"));
}

#[test]
fn campana_std_accepts_a_pod_at_a_new_address() {
    a_pod_moves(&built_program("campana-std"), &built_program("campana-std"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_accepts_alertmanager_at_a_new_address() {
    let alertmanager = tool("alertmanager");
    a_pod_moves(&alertmanager, &built_program("campana"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_accepts_alertmanager_at_a_new_address() {
    let alertmanager = tool("alertmanager");
    a_pod_moves(&alertmanager, &built_program("campana-std"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_waits_until_alertmanager_accepts_its_new_address() {
    a_pod_moves_beside_alertmanager("campana");
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_waits_until_alertmanager_accepts_its_new_address() {
    a_pod_moves_beside_alertmanager("campana-std");
}

#[test]
fn campana_logs_two_live_pods_with_one_name() {
    two_pods_share_a_name("campana");
}

#[test]
fn campana_std_logs_two_live_pods_with_one_name() {
    two_pods_share_a_name("campana-std");
}
