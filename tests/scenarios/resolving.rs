//! Resolution of alerts.

use std::time::Duration;

use campana_tests::scenario::{Behaviour, Scenario, alert, at, firing, resolved};
use serde_json::json;

pub(crate) fn all() -> Vec<Scenario> {
    crate::list![
        a_resolution_is_notified_at_the_next_flush,
        some_alerts_resolve_and_then_all,
        an_alert_resolved_before_the_first_flush_is_not_notified,
        an_alert_resolves_at_its_end_time,
        an_alert_without_refreshes_resolves_after_resolve_timeout,
        a_refresh_restarts_resolve_timeout,
        refiring_after_a_resolution_is_a_first_notification,
        refiring_between_two_flushes_is_not_notified,
        refiring_while_the_resolution_is_in_flight_is_notified,
        a_member_without_peers_notifies_such_a_refiring,
        a_cluster_notifies_such_a_refiring_once,
        a_resolution_is_not_notified_without_send_resolved,
    ]
}

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

fn a_resolution_is_notified_at_the_next_flush(s: Scenario) -> Scenario {
    let notified = resolved(["A"]).reason("all alerts resolved");
    s.config(CONFIG)
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .resolve([alert("A")])
        .expect("default", at(3.0), notified.body(json!({"status": "resolved"})))
        .until(5.5)
}

fn some_alerts_resolve_and_then_all(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .at(0.0)
        .post([alert("A").label("i", "1"), alert("A").label("i", "2")])
        .expect("default", at(1.0), firing(["A 1", "A 2"]))
        .at(1.6)
        .resolve([alert("A").label("i", "1")])
        .expect(
            "default",
            at(3.0),
            firing(["A 2"]).resolved(["A 1"]).reason("some alerts resolved"),
        )
        .at(3.6)
        .resolve([alert("A").label("i", "2")])
        .expect("default", at(5.0), resolved(["A 2"]).reason("all alerts resolved"))
        .until(7.5)
}

fn an_alert_resolved_before_the_first_flush_is_not_notified(s: Scenario) -> Scenario {
    s.config(CONFIG).at(0.0).post([alert("A")]).at(0.4).resolve([alert("A")]).until(3.5)
}

fn an_alert_resolves_at_its_end_time(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .at(0.0)
        .post([alert("A").ends(1.8)])
        .expect("default", at(1.0), firing(["A"]))
        .expect("default", at(3.0), resolved(["A"]))
}

fn an_alert_without_refreshes_resolves_after_resolve_timeout(s: Scenario) -> Scenario {
    s.config(format!("global: {{resolve_timeout: 2s}}\n{CONFIG}"))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .expect("default", at(3.0), resolved(["A"]))
}

fn a_refresh_restarts_resolve_timeout(s: Scenario) -> Scenario {
    s.config(format!("global: {{resolve_timeout: 2s}}\n{CONFIG}"))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.5)
        .post([alert("A")])
        .expect("default", at(5.0), resolved(["A"]))
}

fn refiring_after_a_resolution_is_a_first_notification(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .resolve([alert("A")])
        .expect("default", at(3.0), resolved(["A"]))
        .at(3.6)
        .post([alert("A")])
        .expect("default", at(4.6), firing(["A"]).reason("first notification"))
        .until(7.0)
}

fn refiring_between_two_flushes_is_not_notified(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .resolve([alert("A")])
        .at(2.2)
        .post([alert("A")])
        .until(5.5)
}

fn refiring_while_the_resolution_is_in_flight_is_notified(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .flag("--dispatch.warm-up=0s")
        // By then a member of a cluster has settled.
        .at(3.0)
        .post([alert("A")])
        .expect("default", at(4.0), firing(["A"]))
        .at(4.6)
        .sink("default", Behaviour::RespondsAfter(Duration::from_secs(3)))
        .resolve([alert("A")])
        .expect("default", at(6.0), resolved(["A"]))
        // The only post of the new firing comes before the receiver has responded.
        .at(6.6)
        .post([alert("A")])
        .expect("default", at(9.0), firing(["A"]))
        .until(14.0)
}

fn a_member_without_peers_notifies_such_a_refiring(s: Scenario) -> Scenario {
    refiring_while_the_resolution_is_in_flight_is_notified(s)
        .flag("--cluster.listen-address=127.0.0.1:0")
        .flag("--cluster.settle-timeout=1s")
}

fn a_cluster_notifies_such_a_refiring_once(mut s: Scenario) -> Scenario {
    s.members = 2;
    refiring_while_the_resolution_is_in_flight_is_notified(s)
        .until(120.0)
        .simulated_only("it has two members")
}

fn a_resolution_is_not_notified_without_send_resolved(s: Scenario) -> Scenario {
    s.config(CONFIG.replace("url:", "send_resolved: false, url:"))
        .at(0.0)
        .post([alert("A").label("i", "1"), alert("A").label("i", "2")])
        .expect("default", at(1.0), firing(["A 1", "A 2"]))
        .at(1.6)
        .resolve([alert("A").label("i", "1"), alert("A").label("i", "2")])
        .at(3.6)
        .post([alert("A").label("i", "1")])
        .expect("default", at(4.6), firing(["A 1"]).reason("first notification"))
        .at(5.2)
        .resolve([alert("A").label("i", "1")])
        .post([alert("A").label("i", "2")])
        .expect("default", at(6.6), firing(["A 2"]).reason("new alerts added"))
}
