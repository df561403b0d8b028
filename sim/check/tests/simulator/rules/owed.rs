//! Rule 1: a due notification is owed.

use campana_sim_world::Behaviour;

use super::{HOUR, Test, config, responds};

const ABANDONED: &str = "campana_notification_alerts_abandoned_total{integration=\"webhook\"}";

/// Returns a test in which `A/a` was due at a failing receiver and has resolved at second 5.
fn owed(status: u16, config: &str) -> Test {
    let mut test = Test::new(1, config, &[]);
    test.set("pager", Behaviour::responds(status));
    test.post(0, "A/a", 0.0, HOUR);
    test.until(5.0);
    test.post(0, "A/a", 0.0, 5.0);
    test
}

#[test]
fn an_alert_that_resolves_during_an_outage_is_delivered_as_firing_then_resolved() {
    for status in [400, 429, 500, 503] {
        let mut test = owed(status, &config("group_interval: 30s", ""));
        test.until(200.0);
        test.set("pager", Behaviour::responds(200));
        test.until(212.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{status}");
    }
}

#[test]
fn an_outage_replays_no_flaps() {
    let mut test = owed(503, &config("group_interval: 10s", ""));
    for start in [20.0, 60.0, 100.0] {
        test.until(start);
        test.post(0, "A/a", start, HOUR);
        test.post(0, "A/b", start, start + 15.0);
        test.until(start + 20.0);
        test.post(0, "A/a", start, start + 20.0);
    }
    test.until(150.0);
    test.set("pager", Behaviour::responds(200));
    test.until(400.0);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b", "-A/a -A/b"]);
}

#[test]
fn an_alert_stays_owed_over_a_kill_and_over_a_shutdown() {
    for is_killed in [true, false] {
        let mut test = owed(503, &config("group_interval: 30s", ""));
        if is_killed {
            test.kill(0);
        } else {
            test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
        }
        test.set("pager", Behaviour::responds(200));
        test.until(60.0);
        test.start(0);
        test.until(300.0);
        test.assert_delivered("pager", &[(60, "+A/a"), (60, "-A/a")]);
    }
}

#[test]
fn an_alert_stays_owed_when_a_reload_regroups_or_reroutes_it() {
    let old = config("group_interval: 30s", "");
    let other = "- {name: other, webhook_configs: [{url: 'http://pager/'}]}";
    let rerouted = config("group_interval: 30s, routes: [{receiver: other}]", other);
    for new in [old.replace("[alertname]", "[instance]"), rerouted] {
        let mut test = owed(400, &old);
        test.set("pager", Behaviour::responds(200));
        test.fleet.reload(&new).expect("valid");
        test.until(300.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{new}");
    }
}

#[test]
fn an_alert_that_resolves_in_the_queue_for_a_slot_is_delivered() {
    let mut test = Test::new(1, &config("group_interval: 10s", ""), &[]);
    test.set("pager", responds(200, None, 8.0));
    test.post_groups(0, "Storm", 256, "info");
    test.until(1.0);
    test.post(0, "A/a", 1.0, 4.0);
    test.until(100.0);
    let own: Vec<_> =
        test.delivered("pager").into_iter().filter(|(_, it)| it.contains("A/a")).collect();
    assert_eq!(own, [(33, "+A/a".to_owned()), (41, "-A/a".to_owned())]);
}

#[test]
fn an_alert_that_resolves_during_the_peer_wait_is_delivered_by_the_second_member() {
    let mut test = Test::new(2, &config("group_interval: 5s", ""), &[]);
    test.post(1, "A/a", 0.0, 3.0);
    test.until(120.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
}

#[test]
fn an_episode_during_the_slow_resolution_of_the_last_one_is_delivered() {
    let mut test = Test::new(1, &config("group_interval: 4s", ""), &[]);
    test.post(0, "A/a", 0.0, 3.0);
    test.until(4.0);
    test.set("pager", responds(200, None, 9.0));
    test.until(6.0);
    test.post(0, "A/a", 6.0, 11.0);
    test.until(100.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a", "-A/a"]);
}

#[test]
fn a_muted_alert_is_not_owed_any_more() {
    let mut test = owed(503, &config("group_interval: 5m", ""));
    test.fleet.silence(0, "A", HOUR).expect("valid");
    test.set("pager", Behaviour::responds(200));
    test.until(2.0 * HOUR);
    test.assert_delivered("pager", &[]);
    assert!(test.get("/metrics").contains(&format!("{ABANDONED} 0")));
}

#[test]
fn a_page_stays_in_its_group_for_15_minutes_longer_than_in_alertmanager() {
    // Alertmanager gives it up at second 31.
    for (recovers_at, key) in [(920.0, "{}:{alertname"), (970.0, "{}/old_pages:")] {
        let mut test = owed(503, &config("group_interval: 30s", ""));
        test.until(recovers_at);
        test.set("pager", Behaviour::responds(200));
        test.until(HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
        assert!(test.fleet.notifications("pager").iter().all(|sent| sent.group.starts_with(key)));
    }
}

#[test]
fn an_alert_stays_owed_to_an_integration_that_moves_up_in_its_receiver() {
    let new = config("group_interval: 30s", "");
    let mut test = owed(503, &new.replace("[{url:", "[{url: 'http://good/'}, {url:"));
    test.fleet.reload(&new).expect("valid");
    test.set("pager", Behaviour::responds(200));
    test.until(100.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
    assert!(test.get("/metrics").contains(&format!("{ABANDONED} 0")));
}

#[test]
fn a_reload_that_leaves_an_alert_no_integration_abandons_it_and_says_why() {
    let old = config("group_interval: 30s", "- name: nobody\n");
    for (from, to, reason) in [
        ("[{url: 'http://pager/'}]", "[]", "its integration was removed"),
        ("receiver: team", "receiver: nobody", "it is now routed to no integration"),
    ] {
        let mut test = owed(503, &old);
        test.fleet.reload(&old.replace(from, to)).expect("valid");
        test.until(10.0);
        assert!(test.get("/metrics").contains(&format!("{ABANDONED} 1")));
        let errors = test.fleet.world.errors();
        assert!(errors.iter().any(|it| it.contains(reason)), "{errors:?}");
    }
}

#[test]
fn a_new_alert_after_a_repeated_resolution_in_one_post_is_not_later_than_in_alertmanager() {
    let text = config("group_interval: 10s", "").replace("wait: 1s", "wait: 30s");
    let mut test = Test::new(1, &text, &[]);
    test.post(0, "A/old", 0.0, 35.0);
    test.until(100.0);
    let alert = |instance: &str, starts: f64, ends: f64| {
        let labels = serde_json::json!({"alertname": "A", "instance": instance});
        let stamp = |second| test.fleet.stamp(test.began, second);
        serde_json::json!({"labels": labels, "startsAt": stamp(starts), "endsAt": stamp(ends)})
    };
    let body = format!("[{}, {}]", alert("old", 0.0, 35.0), alert("new", 100.0, HOUR));
    let host = test.fleet.host(0);
    test.fleet.world.request(host, "POST", "/api/v2/alerts", body.as_bytes()).expect("it runs");
    test.until(200.0);
    test.assert_delivered("pager", &[(30, "+A/old"), (40, "-A/old"), (100, "+A/new -A/old")]);
}

#[test]
fn the_pending_alerts_of_every_group_move_with_their_integration() {
    let hooks = |list| config("group_interval: 30s", "").replace("{url: 'http://pager/'}", list);
    let mut test = owed(503, &hooks("{url: 'http://good/'}, {url: 'http://pager/'}"));
    test.post(0, "B/a", 5.0, 8.0);
    test.until(10.0);
    test.fleet.reload(&hooks("{url: 'http://pager/'}, {url: 'http://good/'}")).expect("valid");
    test.set("pager", Behaviour::responds(200));
    test.until(100.0);
    for mut alerts in ["good", "pager"].map(|it| test.alerts(it)) {
        alerts.sort_unstable();
        assert_eq!(alerts, ["+A/a", "+B/a", "-A/a", "-B/a"]);
    }
}

#[test]
fn the_retry_of_a_removed_group_leaves_the_pages_of_a_later_one_with_its_key() {
    // The other groups make the later one get another ID.
    for others in 0..3 {
        let old = config("", "");
        let mut test = Test::new(1, &old, &[]);
        test.set("pager", responds(503, None, 20.0));
        test.post(0, "A/a", 0.0, HOUR);
        test.until(2.0);
        test.fleet.reload(&old.replace("[alertname]", "[instance]")).expect("valid");
        test.post_groups(0, "Other", others, "info");
        test.post(0, "A/b", 2.0, 10.0);
        test.until(4.0);
        test.fleet.reload(&old).expect("valid");
        test.until(12.0);
        test.set("pager", Behaviour::responds(200));
        test.until(100.0);
        let sent = test.alerts("pager");
        assert!(sent.iter().any(|alerts| alerts.contains("+A/b")), "{others}: {sent:?}");
    }
}
