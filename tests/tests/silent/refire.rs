//! An alert that fires again while its resolved notification is in flight.

use std::{path::Path, time::Duration};

use campana_tests::{
    cluster::free_address,
    host::Host,
    scenario::{Behaviour, alert},
};

use crate::Scenario;

pub(crate) fn all() -> Vec<Scenario> {
    crate::list![
        a_node_without_peers_notifies_a_refiring_alert,
        a_node_without_gossip_notifies_a_refiring_alert,
    ]
}

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

const TIMEOUT: Duration = Duration::from_secs(12);

fn a_node_without_peers_notifies_a_refiring_alert(executable: &Path) {
    let address = format!("--cluster.listen-address={}", free_address());
    fires_again(executable, &[address, "--cluster.settle-timeout=1s".into()]);
}

fn a_node_without_gossip_notifies_a_refiring_alert(executable: &Path) {
    fires_again(executable, &[]);
}

fn fires_again(executable: &Path, flags: &[String]) {
    let mut host = Host::start(executable, CONFIG, flags).expect("it runs");
    host.post(&[alert("A")]);
    host.wait_notified("default", &["firing A"], TIMEOUT);
    host.behave("default", Behaviour::RespondsAfter(Duration::from_secs(3))).expect("it is open");
    host.post(&[alert("A").ends(0.0)]);
    let ended = ["firing A", "resolved A"];
    host.wait_notified("default", &ended, TIMEOUT);
    // Post only once, before the receiver has responded.
    host.post(&[alert("A")]);
    let again = [ended[0], ended[1], "firing A"];
    host.wait_notified("default", &again, TIMEOUT);
    host.assert_notifications_stay("default", &again, Duration::from_secs(5));
}
