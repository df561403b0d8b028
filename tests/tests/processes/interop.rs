//! Clusters on real sockets, of campana alone and mixed with Alertmanager.

use std::{collections::BTreeSet, fs, path::Path, thread, time::Duration};

use campana_tests::{
    cluster::{
        CONFIG, GOSSIP_TIMEOUT, Member, PEER_TIMEOUT, SETTLE_TIMEOUT, Setup, free_address, wait,
        wait_ready,
    },
    drivers::{built_program, tool},
};
use rustix::process::Signal;

use crate::pki::Pki;

/// Less than failure detection needs, so that only the announcement of a leave is in time.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(4);

/// Asserts that a silence created on one member reaches all, and so does its expiry.
#[track_caller]
fn share_silence(from: &Member, members: &[&Member]) {
    let id = from.silence("Quiet");
    for member in members {
        let what = format!("the silence of {} on {}", from.name, member.name);
        wait(&what, members, GOSSIP_TIMEOUT, || member.state_of(&id) == "active");
    }
    from.expire(&id);
    for member in members {
        let what = format!("the end of the silence of {} on {}", from.name, member.name);
        wait(&what, members, GOSSIP_TIMEOUT, || member.state_of(&id) == "expired");
    }
}

/// Posts an alert to all members, and asserts that only the first one notifies.
#[track_caller]
fn share_log(first: &Member, members: &[&Member], alert: &str) {
    members.iter().for_each(|member| member.post(alert, None));
    let firing = format!("firing {alert}");
    wait(&format!("{} sends {firing}", first.name), members, GOSSIP_TIMEOUT, || {
        first.notifications().contains(&firing)
    });
    thread::sleep(PEER_TIMEOUT * members.len() as u32);
    let notified = |member: &Member| {
        member.notifications().iter().filter(|notified| **notified == firing).count()
    };
    for member in members {
        let expected = usize::from(member.name == first.name);
        assert_eq!(notified(member), expected, "{} sends {firing}", member.name);
    }
}

/// Kills the first member, and asserts that the next one sends only the notification that is due.
#[track_caller]
fn take_over(mut first: Member, next: &Member, alert: &str) {
    first.program.kill();
    let before = next.notifications();
    next.post(alert, Some("2021-01-01T00:00:00Z"));
    let resolved = format!("resolved {alert}");
    // The next member keeps its peer wait until it detects the failure.
    wait(&format!("{} sends {resolved}", next.name), &[next], PEER_TIMEOUT * 4, || {
        next.notifications().contains(&resolved)
    });
    assert_eq!(next.notifications()[before.len()..], [resolved]);
}

fn campana_only_cluster(name: &str) {
    let executable = built_program(name);
    let a = Member::start(&executable, "a", &[], &[]);
    let b = Member::start(&executable, "b", &[&a], &[]);
    let mut c = Member::start(&executable, "c", &[&a], &[]);
    wait_ready(&[&a, &b, &c]);
    for from in [&a, &b, &c] {
        share_silence(from, &[&a, &b, &c]);
    }
    share_log(&a, &[&a, &b, &c], "Disk");
    // A stopping member announces that it leaves, so no failure detection is needed. It saves its
    // state first, which a busy disk delays.
    c.program.signal(Signal::TERM);
    assert_eq!(c.program.wait(), Ok(0));
    wait("c has left", &[&a, &b], LEAVE_TIMEOUT, || {
        [&a, &b].iter().all(|member| member.peers() == ["a", "b"])
    });
    // A member that joins later gets the full state.
    let id = b.silence("Old");
    let d = Member::start(&executable, "d", &[&b], &[]);
    wait_ready(&[&a, &b, &d]);
    wait("what b knew is on d", &[&b, &d], GOSSIP_TIMEOUT, || d.state_of(&id) == "active");
    d.post("Disk", None);
    thread::sleep(PEER_TIMEOUT * 3);
    assert_eq!(d.notifications(), Vec::<String>::new(), "a has already notified it");
    take_over(a, &b, "Disk");
    for member in [&b, &d] {
        let log = member.program.log();
        let bad = log.iter().any(|line| line.contains("level=ERROR"));
        assert!(!bad, "{}: {log:#?}", member.name);
    }
}

fn mixed_cluster(name: &str) {
    let alertmanager = tool("alertmanager");
    let ours = built_program(name);
    // The member whose name sorts first notifies; the one that starts second joins.
    for we_are_first in [true, false] {
        let (first, second) =
            if we_are_first { (&ours, &alertmanager) } else { (&alertmanager, &ours) };
        let a = Member::start(first, "a", &[], &[]);
        let early = a.silence("Early");
        let b = Member::start(second, "b", &[&a], &[]);
        wait_ready(&[&a, &b]);
        wait("what a knew is on b", &[&a, &b], GOSSIP_TIMEOUT, || b.state_of(&early) == "active");
        share_silence(&a, &[&a, &b]);
        share_silence(&b, &[&a, &b]);
        share_log(&a, &[&a, &b], "Disk");
        take_over(a, &b, "Disk");
    }
}

/// Asserts that `other` has every cluster metric family that `model` has.
#[track_caller]
fn compare_metrics(model: &Member, other: &Member) {
    let families = |member: &Member| -> BTreeSet<String> {
        let page = member.program.request("GET", "/metrics", b"").expect("a response").text();
        let names = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
        let about = ["_cluster_", "_tls_transport_", "_gossip_", "_peer_"];
        let names = names.filter(|name| about.iter().any(|part| name.contains(part)));
        names.map(ToOwned::to_owned).collect()
    };
    let model = families(model);
    let other = families(other);
    assert!(!model.is_empty());
    let missing: Vec<_> = model.difference(&other).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// Writes certificates and a configuration that requires them, and returns its flag.
fn tls_settings(directory: &Path) -> String {
    Pki(directory).authority("ca");
    Pki(directory).issue("ca", "peer", &["127.0.0.1"]);
    let settings = "
tls_server_config:
  {cert_file: peer.pem, key_file: peer.key, client_ca_file: ca.pem,
   client_auth_type: RequireAndVerifyClientCert}
tls_client_config: {ca_file: ca.pem, cert_file: peer.pem, key_file: peer.key}
";
    let path = directory.join("tls.yml");
    fs::write(&path, settings).expect("the directory is writable");
    format!("--cluster.tls-config={}", path.display())
}

/// Tests gossip over mutual TLS with a cluster label. A member without TLS is kept out.
fn with_tls(name: &str, other: &Path) {
    let directory = campana_tests::tempdir();
    let tls = tls_settings(directory.path());
    let flags = [&*tls, "--cluster.label=us"];
    let ours = built_program(name);
    let a = Member::start(other, "a", &[], &flags);
    let b = Member::start(&ours, "b", &[&a], &flags);
    let mut c = Member::start(&ours, "c", &[&a], &flags);
    let stranger = Member::start(&ours, "d", &[&a, &b], &["--cluster.label=us"]);
    wait_ready(&[&a, &b, &c]);
    for from in [&a, &b, &c] {
        share_silence(from, &[&a, &b, &c]);
    }
    share_log(&a, &[&a, &b, &c], "Disk");
    compare_metrics(&a, &b);
    c.program.signal(Signal::TERM);
    wait("c has left", &[&a, &b], LEAVE_TIMEOUT, || {
        [&a, &b].iter().all(|member| member.peers() == ["a", "b"])
    });
    assert_eq!(c.program.wait(), Ok(0));
    wait_ready(&[&stranger]);
    take_over(a, &b, "Disk");
}

/// A member with another label, or none, exchanges no gossip with the cluster.
#[test]
fn members_with_another_label_are_rejected() {
    for name in ["campana", "campana-std"] {
        let ours = built_program(name);
        let a = Member::start(&ours, "a", &[], &["--cluster.label=us"]);
        let b = Member::start(&ours, "b", &[&a], &["--cluster.label=us"]);
        let other = Member::start(&ours, "c", &[&a, &b], &["--cluster.label=them"]);
        let bare = Member::start(&ours, "d", &[&a, &b], &[]);
        wait_ready(&[&a, &b]);
        let known = a.silence("Ours");
        let theirs = other.silence("Theirs");
        wait("b knows it", &[&a, &b], GOSSIP_TIMEOUT, || b.state_of(&known) == "active");
        for members in [&[&a, &b][..], &[&other], &[&bare]] {
            wait_ready(members);
        }
        assert_ne!(b.state_of(&theirs), "active");
        assert_ne!(other.state_of(&known), "active");
        assert_ne!(bare.state_of(&known), "active");
    }
}

#[test]
fn campanas_gossip_over_tls() {
    with_tls("campana", &built_program("campana"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_gossips_over_tls_with_alertmanager() {
    let alertmanager = tool("alertmanager");
    with_tls("campana", &alertmanager);
}

#[test]
fn campanas_form_a_cluster() {
    campana_only_cluster("campana");
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_clusters_with_alertmanager() {
    mixed_cluster("campana");
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_does_not_repeat_a_notification_for_a_resolution_that_is_posted_again() {
    let alertmanager = tool("alertmanager");
    let config = CONFIG.replace("[alertname]", "[job]").replace("interval: 2s", "interval: 6s");
    let start = |executable: &Path, name, peers: &[&Member]| {
        let setup =
            Setup { executable, name, gossip: free_address(), config: &config, log: "info" };
        Member::start_as(setup, peers, &[])
    };
    let a = start(&built_program("campana"), "a", &[]);
    let b = start(&alertmanager, "b", &[&a]);
    wait_ready(&[&a, &b]);
    for (count, name) in (1..).zip(["Old", "B", "C"]) {
        for member in [&a, &b] {
            member.post(name, None);
            if name != "Old" {
                member.post("Old", Some("2021-01-01T00:00:00Z"));
            }
        }
        wait("a notifies", &[&a, &b], SETTLE_TIMEOUT, || a.notifications().len() == count);
        thread::sleep(PEER_TIMEOUT + PEER_TIMEOUT / 3);
    }
    assert_eq!(b.notifications(), Vec::<String>::new());
}

#[test]
fn campana_stds_form_a_cluster() {
    campana_only_cluster("campana-std");
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_clusters_with_alertmanager() {
    mixed_cluster("campana-std");
}

#[test]
fn campana_std_gossips_over_tls() {
    with_tls("campana-std", &built_program("campana"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_gossips_over_tls_with_alertmanager() {
    let alertmanager = tool("alertmanager");
    with_tls("campana-std", &alertmanager);
}
