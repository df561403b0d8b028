//! A corrected configuration takes effect at once, and a reverted one suppresses no notification.

use campana_tests::scenario::{Behaviour, Scenario, alert, at, firing, resolved};

pub(crate) fn all() -> Vec<Scenario> {
    crate::list![
        a_reverted_receiver_change_notifies_again,
        a_reverted_receiver_rename_notifies_again,
        a_reverted_grouping_change_notifies_again,
        a_reverted_route_change_notifies_again,
        a_closed_port_fixed_by_a_reload_is_notified_at_once,
        a_hanging_url_fixed_by_a_reload_is_notified_at_once,
        a_rejecting_url_fixed_by_a_reload_is_notified_at_once,
        a_webhook_added_by_a_reload_is_notified_at_once,
        removing_an_inhibit_rule_notifies_at_once,
    ]
}

/// A configuration whose `group_interval` is too long for any scenario to reach the next flush.
const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 5m}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
- {name: other, webhook_configs: [{url: '{{sink:other}}'}]}
";

/// Fires an alert after a short warm-up, with campana's default timing otherwise.
fn fire(s: Scenario, config: &str) -> Scenario {
    s.config(config).flag("--dispatch.warm-up=1s").at(1.0).post([alert("A")])
}

fn a_reverted_receiver_change_notifies_again(s: Scenario) -> Scenario {
    change_and_revert(s, &CONFIG.replace("receiver: team", "receiver: other"), "other")
}

fn a_reverted_receiver_rename_notifies_again(s: Scenario) -> Scenario {
    change_and_revert(s, &CONFIG.replace("team", "crew"), "default")
}

fn a_reverted_grouping_change_notifies_again(s: Scenario) -> Scenario {
    change_and_revert(s, &CONFIG.replace("[alertname]", "[severity]"), "default")
}

/// An alert is notified, resolves under another configuration that notifies `sink`, and fires again
/// under the first one.
fn change_and_revert(s: Scenario, other: &str, sink: &str) -> Scenario {
    fire(s, CONFIG)
        .expect("default", at(2.0), firing(["A"]))
        .at(3.0)
        .reload(other.replace("group_interval: 5m", "group_interval: 3s"))
        .expect(sink, at(3.0), firing(["A"]))
        .at(4.0)
        .resolve([alert("A")])
        .expect(sink, at(6.0), resolved(["A"]))
        .at(7.0)
        .reload(CONFIG)
        .expect("default", at(7.0), resolved(["A"]))
        .at(10.0)
        .post([alert("A")])
        .expect("default", at(11.0), firing(["A"]))
}

fn a_reverted_route_change_notifies_again(s: Scenario) -> Scenario {
    fire(s, CONFIG)
        .skipped_on_oracle("it notifies again whenever a group moves to another route")
        .expect("default", at(2.0), firing(["A"]))
        .at(3.0)
        .reload(CONFIG.replace("5m}", "3s, routes: [{matchers: [alertname=A]}]}"))
        .at(4.0)
        .resolve([alert("A")])
        .expect("default", at(6.0), resolved(["A"]))
        .at(7.0)
        .reload(CONFIG)
        .at(10.0)
        .post([alert("A")])
        .expect("default", at(11.0), firing(["A"]))
}

/// The port is closed, so the delivery is in backoff when the reload fixes the URL.
fn a_closed_port_fixed_by_a_reload_is_notified_at_once(s: Scenario) -> Scenario {
    fix_by_a_reload(fire(s.sink("default", Behaviour::Refuses), CONFIG))
}

/// The receiver hangs, so an attempt is in flight when the reload fixes the URL.
fn a_hanging_url_fixed_by_a_reload_is_notified_at_once(s: Scenario) -> Scenario {
    let s = fire(s.sink("default", Behaviour::Hangs), CONFIG);
    fix_by_a_reload(s.expect("default", at(2.0), firing(["A"])))
}

/// The receiver rejects the request, so the delivery has failed when the reload fixes the URL.
fn a_rejecting_url_fixed_by_a_reload_is_notified_at_once(s: Scenario) -> Scenario {
    let s = fire(s.sink("default", Behaviour::Responds(404)), CONFIG).may_log_errors();
    fix_by_a_reload(s.expect("default", at(2.0), firing(["A"])))
}

fn fix_by_a_reload(s: Scenario) -> Scenario {
    s.at(4.0)
        .reload(CONFIG.replace("{{sink}}", "{{sink:right}}"))
        .expect("right", at(4.0), firing(["A"]))
        .until(7.0)
}

fn a_webhook_added_by_a_reload_is_notified_at_once(s: Scenario) -> Scenario {
    fire(s, CONFIG)
        .expect("default", at(2.0), firing(["A"]))
        .at(3.0)
        .reload(CONFIG.replace("{url: '{{sink}}'}", "{url: '{{sink}}'}, {url: '{{sink:second}}'}"))
        .expect("second", at(3.0), firing(["A"]))
        .until(6.0)
}

fn removing_an_inhibit_rule_notifies_at_once(s: Scenario) -> Scenario {
    let rule = "inhibit_rules: [{source_matchers: [alertname=B], target_matchers: [alertname=A]}]";
    fire(s, &format!("{CONFIG}{rule}\n"))
        .post([alert("B")])
        .expect("default", at(2.0), firing(["B"]))
        .at(3.0)
        .reload(CONFIG)
        .expect("default", at(3.0), firing(["A"]))
        .until(6.0)
}
