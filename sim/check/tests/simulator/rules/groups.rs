//! When a group flushes, when it is reported as resolved, and when it is closed.

use serde_json::json;

use super::{DAY, INHIBIT, Test, config, without_resolved};

#[test]
fn a_group_is_not_resolved_while_the_warm_up_holds_one_of_its_alerts() {
    let mut test = Test::new(1, &config("group_interval: 5m", INHIBIT), &[]);
    test.post(0, "A/a", 0.0, 20.0);
    test.post_at(10.0, "A/b", 10.0, DAY);
    test.stop_at(30.0, 0);
    test.start(0);
    test.until(400.0);
    test.assert_delivered("pager", &[(1, "+A/a"), (105, "+A/b -A/a")]);
}

#[test]
fn a_new_member_does_not_resolve_a_group_whose_other_alerts_it_has_not_got_yet() {
    let mut test = Test::new(2, &config("group_interval: 5m", ""), &[]);
    ["A/a", "A/b"].iter().for_each(|it| test.post_at(0.0, it, 0.0, DAY));
    test.replace_at(10.0, 0);
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.post_at(60.0, "A/b", 0.0, DAY);
    test.until(400.0);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b", "+A/b -A/a"]);
}

/// Gives both members new disks by second 20, while `A/a` and `A/b` fire. Only the log lists them.
fn cluster_that_has_lost_its_alerts() -> Test {
    let mut test = Test::new(2, &config("group_interval: 10s", ""), &[]);
    ["A/a", "A/b"].iter().for_each(|it| test.post_at(0.0, it, 0.0, DAY));
    test.replace_at(10.0, 1);
    test.replace_at(20.0, 0);
    test
}

#[test]
fn a_new_member_waits_for_missing_alerts_until_the_last_post_of_the_others_expires() {
    // The end in the last firing post, whether a resolution follows, and when it is delivered.
    for (end, is_posted, delivered) in
        [(55.0, false, 60), (55.0, true, 55), (45.0, true, 50), (280.0, true, 95)]
    {
        let mut test = cluster_that_has_lost_its_alerts();
        test.post_at(40.0, "A/a", 0.0, end);
        if is_posted {
            test.post_at(42.0, "A/a", 0.0, 42.0);
            test.post_at(44.0, "A/a", 0.0, 42.0);
        }
        test.until(400.0);
        test.assert_delivered("pager", &[(1, "+A/a +A/b"), (delivered, "-A/a")]);
    }
}

#[test]
fn a_new_member_waits_for_missing_alerts_as_long_as_the_slowest_sender_needs() {
    let mut test = cluster_that_has_lost_its_alerts();
    test.post_at(40.0, "A/a", 0.0, 48.0);
    test.post_at(41.0, "A/c", 0.0, 41.0);
    test.post_at(90.0, "A/b", 0.0, DAY);
    test.until(400.0);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b", "+A/b -A/a -A/c"]);
}

#[test]
fn a_post_from_before_a_restart_does_not_shorten_the_wait_for_missing_alerts() {
    let mut test = cluster_that_has_lost_its_alerts();
    test.post_at(30.0, "A/a", 0.0, 38.0);
    [1, 0].into_iter().for_each(|member| test.stop_at(33.0, member));
    [0, 1].into_iter().for_each(|member| test.start_at(34.0, member));
    test.post_at(90.0, "A/b", 0.0, DAY);
    test.until(400.0);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b", "+A/b -A/a"]);
}

#[test]
fn a_group_without_resolved_notifications_closes_on_every_member() {
    for members in [1, 3] {
        for ends_muted in [false, true] {
            let mut test =
                Test::new(members, &without_resolved(&config("group_interval: 1m", "")), &[]);
            test.post_at(0.0, "A/a", 0.0, 30.0);
            test.post_at(0.0, "A/b", 0.0, 200.0);
            test.until(150.0);
            if ends_muted {
                test.fleet.silence(0, "A", 150.0).expect("accepted");
            }
            test.post_at(400.0, "A/c", 400.0, DAY);
            test.until(500.0);
            let reasons = test.fleet.notifications("pager").into_iter().map(|it| it.reason);
            assert_eq!(
                Vec::from_iter(reasons),
                ["first notification"; 2],
                "{members} {ends_muted}"
            );
        }
    }
}

#[test]
fn an_entry_does_not_carry_alerts_that_have_resolved() {
    let mut test = Test::new(2, &without_resolved(&config("group_interval: 20s", "")), &[]);
    test.post_at(0.0, "A/stays", 0.0, DAY);
    for at in (0..10).map(|it| f64::from(it) * 100.0) {
        test.post_at(at, &format!("A/{at}"), at, at + 30.0);
    }
    test.until(925.0);
    let log = test.fleet.world.node(test.fleet.host(1)).expect("it runs").nflog();
    assert_eq!(Vec::from_iter(log.iter().map(|(_, entry)| entry.firing.len())), [2]);
}

#[test]
fn neither_a_reload_nor_the_end_of_a_silence_shortens_the_group_wait() {
    let text = config(
        "routes: [{continue: true}, {receiver: slow, group_wait: 30m}]",
        "- {name: slow, webhook_configs: [{url: 'http://slow/a'}]}",
    );
    let mut test = Test::new(1, &text, &[]);
    test.fleet.silence(0, "A", 100.0).expect("accepted");
    test.post(0, "A/a", 0.0, DAY);
    test.post(0, "B/a", 0.0, DAY);
    test.until(50.0);
    test.fleet.reload(&text.replace("slow/a", "slow/b")).expect("valid");
    test.until(2000.0);
    test.assert_delivered("slow", &[(1800, "+A/a"), (1800, "+B/a")]);
}

#[test]
fn a_peer_waits_for_the_successor_of_an_edited_silence() {
    let mut test = Test::new(2, &config("group_interval: 1h", ""), &[]);
    // A large silence is sent on a stream, and a small one with the next packet.
    let id = test.fleet.silence_with_comment(1, ("alertname", "A"), DAY, &"x".repeat(2000));
    test.post_at(5.0, "A/a", 5.0, DAY);
    test.until(30.05);
    let [starts, ends] = [30.0, DAY].map(|at| test.fleet.stamp(test.began, at));
    let body = json!({
        "id": id.expect("accepted"), "startsAt": starts, "endsAt": ends, "createdBy": "a",
        "comment": "b", "matchers": [{"name": "instance", "value": "a", "isRegex": false}],
    });
    let (_, successor) = test.send(1, "POST", "/api/v2/silences", &body.to_string());
    test.until(100.0);
    test.fleet.expire(1, successor["silenceID"].as_str().expect("an ID")).expect("accepted");
    test.until(200.0);
    test.assert_delivered("pager", &[(105, "+A/a")]);
}

#[test]
fn an_alert_between_two_flushes_is_reported_once_as_resolved() {
    for members in [1, 3] {
        let mut test = Test::new(members, &config("group_interval: 1m", ""), &[]);
        test.post_at(0.0, "A/long", 0.0, DAY);
        test.post_at(40.0, "A/short", 40.0, DAY);
        (0..15).for_each(|minute| {
            test.post_at(50.0 + f64::from(minute) * 60.0, "A/short", 40.0, 50.0)
        });
        test.assert_delivered("pager", &[(1, "+A/long"), (61, "+A/long -A/short")]);
    }
}

#[test]
fn an_alert_that_was_muted_throughout_its_new_group_is_resolved() {
    let old = config("group_interval: 10s", "  resolve_muted: true\n");
    let mut test = Test::new(1, &old, &[]);
    test.post_at(0.0, "A/a", 0.0, 100.0);
    // It keeps the old group alive.
    test.post_at(0.0, "A/b", 0.0, DAY);
    test.post_at(20.0, "B/b", 20.0, DAY);
    let new = old.replace("10s", "10s, routes: [{matchers: [instance=a]}]")
        + "inhibit_rules: [{source_matchers: [alertname=B], target_matchers: [instance=a]}]";
    test.fleet.reload(&new).expect("it loads");
    test.until(400.0);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b", "+B/b", "-A/a"]);
}

#[test]
fn muted_alerts_do_not_push_a_route_label_over_its_limit() {
    let label = "labels: {hosts: '{{ range .Alerts }}{{ .Labels.instance }}{{ end }}', \
                 count: '{{ len .Alerts }}'}";
    let rule = "inhibit_rules: [{source_matchers: [instance=a], target_matchers: [instance!=a]}]";
    let mut test = Test::new(1, &config(label, rule), &[]);
    let hosts = (0..200).map(|it| format!("{it:0100}")).chain(["a".into()]);
    let alerts = hosts.map(|it| serde_json::json!({"alertname": "A", "instance": it}));
    test.post_labels(0, &Vec::from_iter(alerts), 0.0, 600.0);
    test.until(200.0);
    let body = &test.fleet.world.receivers().received("pager")[0].body;
    for json in [String::from_utf8_lossy(body).into_owned(), test.get("/api/v2/alerts/groups")] {
        assert!(json.contains(r#""routeLabels":{"count":"201","hosts":"a"}"#), "{json}");
    }
}

#[test]
fn a_poll_shows_the_current_summary_of_a_group_in_its_route_labels() {
    let label = "labels: {name: '{{ .GroupLabels.alertname }}', \
                 all: '{{ .Status }} {{ .CommonLabels.site }}/{{ .CommonLabels.instance }}'}";
    let mut test = Test::new(1, &config(label, ""), &[]);
    let alert =
        |instance| serde_json::json!({"alertname": "A", "site": "eu", "instance": instance});
    let assert_polled = |test: &mut Test, all: &str| {
        let json = test.get("/api/v2/alerts/groups");
        assert!(json.contains(&format!(r#""routeLabels":{{"all":"{all}","name":"A"}}"#)), "{json}");
    };
    test.post_labels(0, &[alert("a")], 0.0, 60.0);
    test.until(40.0);
    assert_polled(&mut test, "firing eu/a");
    test.post_labels(0, &[alert("b")], 40.0, 600.0);
    // The first alert has resolved, and stays in the group until its next flush.
    test.until(70.0);
    assert_polled(&mut test, "firing eu/");
}
