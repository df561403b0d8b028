//! Members that join a cluster with more silences than one state exchange can carry.

use std::time::Duration;

use campana_sim::{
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
    fleet.world.node(fleet.host(number)).expect("it runs").view().silences.len()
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
