//! In every kind of cluster, the webhook is sent, its notification log entry is gossiped, and the
//! peers send nothing.

use std::path::Path;

use campana_tests::{
    cluster::{Member, Setup, free_address, wait_ready},
    dedup_check::{CONFIG, Processes, Simulated, dedup_check},
    drivers::{built_program, tool},
};

fn processes(executables: [&Path; 3]) {
    let addresses = [(); 3].map(|()| free_address());
    let members = [0, 1, 2].map(|n| {
        let executable = executables[n];
        let name = ["a", "b", "c"][n];
        let gossip = addresses[n];
        let setup = Setup { executable, name, gossip, config: CONFIG, log: "debug" };
        let peers = addresses[..n].iter().map(|peer| format!("--cluster.peer={peer}"));
        let peers: Vec<String> = peers.collect();
        Member::start_as(setup, &[], &peers.iter().map(|peer| &**peer).collect::<Vec<_>>())
    });
    let [a, b, c] = &members;
    wait_ready(&[a, b, c]);
    dedup_check(&mut Processes(members));
}

#[test]
fn simulated() {
    (1..6).for_each(|seed| dedup_check(&mut Simulated::new(seed)));
}

#[test]
fn campana() {
    processes([&built_program("campana"); 3]);
}

#[test]
fn campana_std() {
    processes([&built_program("campana-std"); 3]);
}

#[test]
#[ignore = "needs Alertmanager"]
fn mixed() {
    let alertmanager = tool("alertmanager");
    processes([&built_program("campana"), &alertmanager, &built_program("campana-std")]);
}

#[test]
#[ignore = "needs Alertmanager"]
fn mixed_behind_alertmanager() {
    let alertmanager = tool("alertmanager");
    processes([&alertmanager, &built_program("campana-std"), &built_program("campana")]);
}

#[test]
#[ignore = "needs Alertmanager"]
fn mixed_before_two_alertmanagers() {
    let alertmanager = tool("alertmanager");
    processes([&built_program("campana"), &alertmanager, &alertmanager]);
}
