//! State exchanges with more silences than one message carries.

use std::time::Duration;

use campana_sim_world::{
    Fleet, HostSpec,
    fleet::{PAGER, config},
};

/// The number of silences. Their comments total 25 MiB, which exceeds the limit of Alertmanager
/// 0.34 and of earlier campana versions. Debug builds use fewer and larger silences, which take as
/// long as many small ones in a release build.
const SILENCES: usize = if cfg!(debug_assertions) { 1600 } else { 30_000 };
const COMMENT: usize = (25 << 20) / SILENCES;

/// A cluster of three in which `Down` was silenced before everything else was.
fn fleet(seed: u64) -> Fleet {
    let mut fleet = Fleet::new(seed, 3, &config("5s", "30s", "4h")).expect("it settles");
    fleet.silence(0, "Down", 36_000.0).expect("made");
    let comment: String = (0..COMMENT).map(|at| char::from(b'a' + (at * at % 23) as u8)).collect();
    for number in 0..SILENCES {
        let name = format!("Other{number}");
        let label = ("alertname", &*name);
        fleet.silence_with_comment(number % 3, label, 36_000.0, &comment).expect("made");
        if number % 100 == 0 {
            fleet.run(0.2);
        }
    }
    fleet.run(5.0);
    assert!((0..3).all(|number| count(&fleet, number) == SILENCES + 1));
    fleet
}

fn count(fleet: &Fleet, number: usize) -> usize {
    fleet.world.node(fleet.host(number)).expect("it runs").snapshot().view().silences.len()
}

/// Joins a new host and fires the silenced alert on every host. Returns how long the host took to
/// settle, and whether it reported itself as not ready meanwhile.
fn join(fleet: &mut Fleet) -> (Duration, bool) {
    let number = fleet.join(HostSpec::new(config("5s", "30s", "4h"))).expect("it starts");
    let began = fleet.world.now();
    fleet.post_all("Down", "a", None).expect("posted");
    let host = fleet.host(number);
    let is_ready = |fleet: &Fleet| fleet.views().any(|(id, _, ready)| id == host && ready);
    let mut was_waiting = false;
    while !is_ready(fleet) {
        let ready = fleet.world.request(host, "GET", "/-/ready", b"").expect("it responds");
        was_waiting |= ready.status == 503 && count(fleet, number) <= SILENCES;
        assert!(fleet.world.now().since(began) < Duration::from_secs(300), "it settles");
        fleet.run(0.1);
    }
    assert_eq!(count(fleet, number), SILENCES + 1, "it is ready once it has all");
    let ready = fleet.world.request(host, "GET", "/-/ready", b"").expect("it responds");
    assert_eq!((ready.status, &*ready.body), (200, b"OK".as_slice()));
    (fleet.world.now().since(began), was_waiting)
}

#[test]
fn a_joining_member_has_every_silence_before_it_notifies() {
    let mut fleet = fleet(1);
    let (took, _) = join(&mut fleet);
    assert!(took < Duration::from_secs(20), "{took:?}");
    fleet.run(120.0);
    assert_eq!(fleet.notifications(PAGER), []);
    fleet.compare().expect("the same everywhere");
    assert_eq!(fleet.world.errors(), [] as [&str; 0]);
}

#[test]
fn loss_and_broken_streams_delay_the_join_deterministically() {
    let run = |seed| {
        let mut fleet = fleet(seed);
        fleet.world.network.link.loss = 0.1;
        fleet.world.network.link.breaks = 0.2;
        let (_, was_waiting) = join(&mut fleet);
        assert!(was_waiting, "it reports that it is not ready");
        fleet.run(60.0);
        assert_eq!(fleet.notifications(PAGER), []);
        fleet.world.trace().digest()
    };
    assert_eq!(run(2), run(2));
}

/// Returns the bytes of gossip that all members have sent.
fn sent(fleet: &mut Fleet) -> f64 {
    let mut total = 0.0;
    for host in fleet.hosts().to_vec() {
        let page = fleet.world.request(host, "GET", "/metrics", b"").expect("it responds").body;
        let page = String::from_utf8_lossy(&page);
        let lines =
            page.lines().filter(|it| it.starts_with("alertmanager_cluster_messages_sent_size"));
        total += lines.filter_map(|it| it.rsplit_once(' ')?.1.parse::<f64>().ok()).sum::<f64>();
    }
    total
}

#[test]
fn a_periodic_exchange_transfers_only_the_differences_in_both_directions() {
    let plain = config("5s", "30s", "4h");
    let mut fleet = Fleet::new(1, 1, &plain).expect("it settles");
    for number in 0..1000 {
        fleet.silence(0, &format!("Old{number}"), 36_000.0).expect("made");
    }
    // This member starts no exchange of its own.
    let flags = vec!["--cluster.pushpull-interval=100h".to_owned()];
    fleet.join(HostSpec { flags, ..HostSpec::new(plain) }).expect("it starts");
    fleet.run(200.0);
    let before = sent(&mut fleet);
    fleet.cut(&[1]);
    (0..2).for_each(|member| drop(fleet.silence(member, "New", 3600.0).expect("made")));
    fleet.run(1.5);
    fleet.world.network.heal();
    fleet.run(1.0);
    assert_eq!([count(&fleet, 0), count(&fleet, 1)], [1001; 2], "the packets are lost");
    fleet.run(600.0);
    fleet.compare().expect("the same everywhere");
    let bytes = sent(&mut fleet) - before;
    assert!(bytes < before / 3.0, "{bytes} bytes in ten exchanges, {before} for the state");
}
