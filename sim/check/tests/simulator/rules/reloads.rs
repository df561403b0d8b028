//! Rule 1: a reload loses no pending page, and retries those that have failed.

use serde_json::json;

use super::{
    DAY, INHIBIT, Test, config,
    escalation::{STEPS, escalating, firing},
    responds, without_resolved,
};

/// Returns a configuration whose receiver posts to two hosts, in this order.
fn two_webhooks(first: &str, second: &str) -> String {
    format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 10s}}
receivers:
- name: team
  webhook_configs: [{{url: 'http://{first}/'}}, {{url: 'http://{second}/'}}]
"
    )
}

#[test]
#[ignore = "needs an optimized build"]
fn members_that_reload_one_by_one_deliver_to_an_integration_that_has_moved() {
    let (old, new) = (two_webhooks("chat", "pager"), two_webhooks("pager", "chat"));
    let mut lost = Vec::new();
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        // The alert keeps firing, or ends before the first reload or after it.
        for (gap, ends) in
            [1.0, 10.0, 33.0].into_iter().flat_map(|it| [(it, DAY), (it, 15.0), (it, 45.0)])
        {
            let mut test = Test::new(3, &old, &["--cluster.peer-timeout=2s"]);
            test.set("pager", responds(503, None, 0.0));
            test.post_at(0.0, "A/a", 0.0, ends);
            for (turn, member) in order.into_iter().enumerate() {
                test.until(28.0 + gap * turn as f64);
                test.fleet.world.write_config(test.fleet.host(member), &new);
                assert_eq!(test.send(member, "POST", "/-/reload", "").0, 200);
            }
            test.until(120.0);
            test.set("pager", responds(200, None, 0.0));
            test.until(150.0);
            lost.extend(
                (!test.alerts("pager").contains(&"+A/a".into())).then_some((order, gap, ends)),
            );
        }
    }
    assert_eq!(lost, []);
}

#[test]
fn a_reload_of_the_same_file_retries_a_failed_page_and_a_failed_step_at_once() {
    for status in [400, 500] {
        let text = escalating("", "", STEPS);
        let mut test = firing(1, &text);
        ["pager", "phone"].iter().for_each(|it| test.set(it, responds(status, None, 0.0)));
        test.until(150.0);
        ["pager", "phone"].iter().for_each(|it| test.set(it, responds(200, None, 0.0)));
        for at in [150.0, 200.0] {
            test.until(at);
            test.fleet.reload(&text).expect("valid");
        }
        test.until(290.0);
        ["pager", "phone"].iter().for_each(|it| test.assert_delivered(it, &[(150, "+A/a")]));
    }
}

#[test]
fn a_reload_that_regroups_in_the_background_retries_a_failed_page() {
    let mut test = Test::new(1, &config("", ""), &[]);
    test.set("pager", responds(400, None, 0.0));
    // More alerts than a reload handles in one step.
    let alerts = (0..300).map(|it| json!({"alertname": "A", "instance": it.to_string()}));
    test.post_labels(0, &Vec::from_iter(alerts), 0.0, DAY);
    test.until(150.0);
    test.set("pager", responds(200, None, 0.0));
    test.fleet.reload(&config("", INHIBIT)).expect("valid");
    test.until(290.0);
    assert_eq!(Vec::from_iter(test.delivered("pager").iter().map(|(at, _)| *at)), [150]);
}

#[test]
fn a_reload_does_not_end_a_rate_limit() {
    let text = config("", "");
    let mut test = firing(1, &text);
    test.set("pager", responds(429, Some(40), 0.0));
    test.until(10.0);
    test.set("pager", responds(200, None, 0.0));
    test.fleet.reload(&text).expect("valid");
    test.until(60.0);
    test.assert_delivered("pager", &[(41, "+A/a")]);
}

#[test]
fn a_page_that_a_reload_moves_into_a_flush_in_progress_is_delivered() {
    let [old, new] = ["{matchers: [instance=a], continue: true},", ""].map(|first| {
        config(
            &format!("routes: [{first} {{receiver: chat, group_wait: 30s, group_interval: 1m}}]"),
            "- {name: chat, webhook_configs: [{url: 'http://chat/'}]}\n",
        )
    });
    // With 300 alerts, the reload regroups in the background.
    for others in [0, 300] {
        let mut test = Test::new(1, &without_resolved(&old), &[]);
        test.set("pager", responds(503, None, 0.0));
        test.set("chat", responds(200, None, 5.0));
        // The first alert is too short for the chat, whose flush is about to remove it.
        test.post_at(0.0, "A/a", 0.0, 10.0);
        (0..=others).for_each(|it| test.post(0, &format!("A/{it}"), 0.0, DAY));
        test.until(32.0);
        test.fleet.reload(&without_resolved(&new)).expect("valid");
        test.until(600.0);
        let pages = test.delivered("chat").into_iter().filter(|(_, it)| it.contains("+A/a"));
        assert_eq!(Vec::from_iter(pages.map(|(at, _)| at)), [90], "{others} other alerts");
    }
}
