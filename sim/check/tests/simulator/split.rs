//! Alerts of a large organisation, sharded over clusters by a label (docs/LIMITS.md). Each is
//! notified once by its own cluster, and the loss of one cluster affects no other.

use campana_sim_world::{
    Fleet,
    fleet::{PAGER, config},
};

const CLUSTERS: u32 = 10;
const TEAMS: u32 = 60;

/// Which cluster Prometheus' relabelling sends the alerts of a team to.
fn cluster_of(team: u32) -> u32 {
    team % CLUSTERS
}

#[test]
fn clusters_that_share_alerts_by_label_are_independent() {
    let (short_of_one, lost) = (3, 7);
    let mut delivered = Vec::new();
    for number in 0..CLUSTERS {
        let seed = u64::from(number);
        let mut fleet = Fleet::new(seed, 2, &config("5s", "30s", "4h")).expect("it settles");
        let gone = match number {
            _ if number == short_of_one => 1,
            _ if number == lost => 2,
            _ => 0,
        };
        for member in 0..gone {
            let host = fleet.host(member);
            fleet.world.kill(host);
        }
        for team in (0..TEAMS).filter(|team| cluster_of(*team) == number) {
            for member in gone..2 {
                fleet.post(member, &format!("Team{team}"), "a", None).expect("posted");
            }
        }
        fleet.run(120.0);
        let notices = fleet.notifications(PAGER);
        delivered.extend(notices.iter().flat_map(|notice| notice.firing.clone()));
    }
    delivered.sort();
    let mut expected: Vec<String> = (0..TEAMS)
        .filter(|team| cluster_of(*team) != lost)
        .map(|team| format!("Team{team}"))
        .collect();
    expected.sort();
    let names: Vec<&str> =
        delivered.iter().map(|name| name.split('/').next().unwrap_or(name)).collect();
    assert_eq!(names, expected);
}
