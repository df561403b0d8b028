//! A joining member has all of its peers' silences before it sends any notification.

use std::{collections::BTreeSet, fs, path::Path, thread, time::Duration};

use campana_core::{
    label::{Matcher, Matchers, Op},
    time::Timestamp,
};
use campana_model::silence::Silence;
use campana_storage::persist::{self, Saved};
use campana_tests::{
    cluster::{Member, PEER_TIMEOUT, SETTLE_TIMEOUT, Setup, free_address, wait, wait_ready},
    drivers::{built_program, tool},
};

campana_tests::on_both! {
    a_joining_member_has_every_silence_before_it_notifies: "needs the machine to itself",
}

/// Enough silences to exceed 20 MiB with their comments, the most that some members accept at once.
const SILENCES: usize = 30_000;
const COMMENT_BYTES: usize = 800;

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

const UNSILENCED: [&str; 2] = ["firing Loud", "firing Louder"];

/// The time that a debug build on a loaded machine needs to transfer the state.
const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_does_the_same() {
    // Alertmanager reports that it is ready even if its state transfer has timed out.
    let _alone = crate::alone();
    let mut notifications = join(&tool("alertmanager"));
    // On a busy machine it sometimes sends a notification twice. Only its silences matter here.
    notifications.dedup();
    assert_eq!(notifications, UNSILENCED);
}

fn a_joining_member_has_every_silence_before_it_notifies(executable: &Path) {
    let _shared = crate::shared();
    assert_eq!(join(executable), UNSILENCED);
}

/// Posts silenced and unsilenced alerts to a member that joins, and returns its notifications.
fn join(executable: &Path) -> Vec<String> {
    let directory = campana_tests::tempdir();
    let data = directory.path().join("data");
    fs::create_dir(&data).expect("it is ours");
    let saved = Saved { silences: (0..SILENCES).map(silence).collect(), ..Saved::default() };
    for (_, name, _, bytes) in persist::export(&saved, Duration::from_secs(3600)) {
        fs::write(data.join(name), bytes).expect("there is room");
    }
    let setup =
        |name| Setup { executable, name, gossip: free_address(), config: CONFIG, log: "debug" };
    let storage = format!("--storage.path={}", data.display());
    let a = Member::start_as(setup("a"), &[], &[&storage]);
    assert_eq!(ids(&a).len(), SILENCES);
    let b = Member::start_as(setup("b"), &[&a], &[]);
    b.post(&name(SILENCES - 1), None);
    b.post("Loud", None);
    wait("it says that it is ready", &[&a, &b], TIMEOUT, || is_ready(&b));
    assert_eq!(ids(&b).len(), SILENCES, "silences of a member that is ready");
    wait("it has settled", &[&a, &b], TIMEOUT, || b.peers() == ["a", "b"]);
    assert!(ids(&b) == ids(&a), "they are the same");
    wait("it notifies the unsilenced alert", &[&a, &b], TIMEOUT, || !b.notifications().is_empty());
    b.post(&name(0), None);
    b.post("Louder", None);
    let has_last = || b.notifications().iter().any(|it| it == UNSILENCED[1]);
    wait("it notifies the new alert", &[&a, &b], TIMEOUT, has_last);
    b.notifications()
}

/// Returns the name of the alert that a silence is for.
fn name(n: usize) -> String {
    format!("Quiet{n:05}")
}

fn silence(n: usize) -> Silence {
    let matcher = Matcher::new("alertname", Op::Equal, &name(n)).expect("a valid matcher");
    Silence {
        id: format!("00000000-0000-4000-8000-{n:012}").as_str().into(),
        matcher_sets: vec![Matchers::new(vec![matcher])],
        starts_at: Timestamp::from_parts(1_600_000_000, 0),
        ends_at: Timestamp::from_parts(4_000_000_000, 0),
        updated_at: Timestamp::from_parts(1_600_000_000, 0),
        created_by: "me".into(),
        comment: "x".repeat(COMMENT_BYTES).into(),
        annotations: Default::default(),
    }
}

fn is_ready(member: &Member) -> bool {
    let response = member.program.request("GET", "/-/ready", b"").expect("a response");
    response.status == 200
}

/// Returns the ids of the silences that a member shows.
fn ids(member: &Member) -> BTreeSet<String> {
    let silences = member.json("/api/v2/silences");
    let silences = silences.as_array().expect("a list").iter();
    silences.map(|silence| silence["id"].as_str().expect("an id").to_owned()).collect()
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_shares_a_large_state_with_alertmanager() {
    share_large_state("campana");
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_shares_a_large_state_with_alertmanager() {
    share_large_state("campana-std");
}

/// Checks that 26 MiB of silences, more than Alertmanager 0.34 accepts at once, reach an
/// Alertmanager that joins campana, and a campana that has only Alertmanager as its initial peer.
fn share_large_state(name: &str) {
    // On a busy machine, Alertmanager cannot compress this state within its TCP timeout.
    let _alone = crate::alone();
    let alertmanager = tool("alertmanager");
    let ours = built_program(name);
    let a = Member::start(&ours, "a", &[], &[]);
    let comment: String =
        (0..900_000usize).map(|at| char::from(b'a' + (at * at % 23) as u8)).collect();
    let ids: Vec<String> =
        (0..30).map(|n| a.silence_because(&format!("Quiet{n}"), &comment)).collect();
    let has_all = |member: &Member| ids.iter().all(|id| member.state_of(id) == "active");
    let b = Member::start(&alertmanager, "b", &[&a], &[]);
    wait("what a knew is on b", &[&a, &b], SETTLE_TIMEOUT, || has_all(&b));
    let c = Member::start(&ours, "c", &[&b], &[]);
    wait_ready(&[&a, &b, &c]);
    assert!(has_all(&c), "it is ready once it has all");
    c.post("Quiet0", None);
    thread::sleep(PEER_TIMEOUT * 4);
    assert_eq!(c.notifications(), Vec::<String>::new());
}
