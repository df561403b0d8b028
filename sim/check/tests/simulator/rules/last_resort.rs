//! The fallback of a schedule is the last resort
//! (docs/reference/on-call.md#a-person-who-cannot-be-reached).

use serde_json::{Value, json};

use super::{
    DAY, HOUR, Test,
    contact_lists::{BACKUP, Edit, started},
    responds,
    unreached::{ANN, ON_FAILURE, failing},
};

const LEAD: Edit = (
    "escalations: []",
    "escalations: [{receiver: duty, steps: [{after: 10m, receiver: backup}, \
     {after: 30m, receiver: boss}]}]",
);
const ROUNDS: Edit = ("{receiver: duty, steps", "{receiver: duty, repeat: 1h, steps");

const PEOPLE: [&str; 5] = ["ann-push", "ann-sms", "ann-call", "bob-call", "bob-push"];
const ALL: [&str; 6] = ["ann-push", "ann-sms", "ann-call", "bob-call", "bob-push", "boss"];

/// Returns the seconds of the fallback's notifications with a firing alert, until a second.
fn woken(test: &mut Test, second: f64) -> Vec<u64> {
    test.until(second);
    let all = test.delivered("everyone").into_iter();
    all.filter(|(_, alerts)| alerts.contains('+')).map(|(at, _)| at).collect()
}

/// Returns the annotation `undelivered` of each alert in the first notification to a host.
fn reasons(test: &Test, host: &str) -> Vec<String> {
    let first = &test.fleet.world.receivers().received(host)[0];
    let body: Value = serde_json::from_slice(&first.body).expect("JSON");
    let reason = |alert: &Value| alert["annotations"]["undelivered"].as_str().map(String::from);
    body["alerts"].as_array().expect("a list").iter().filter_map(reason).collect()
}

#[test]
fn it_waits_for_the_last_step_and_its_list() {
    assert_eq!(woken(&mut failing(1, &[BACKUP], &PEOPLE), HOUR), [961]);
    assert_eq!(woken(&mut failing(1, &[LEAD], &ALL), HOUR), [2101]);
}

#[test]
fn only_a_delivered_step_after_the_unreached_person_spares_it() {
    for (broken, expected) in [
        (&ANN[..], &[][..]),
        (&PEOPLE, &[]),
        (&["ann-push", "ann-sms", "ann-call", "boss"], &[]),
        (&["boss"], &[]),
        (&["bob-call", "bob-push", "boss"], &[2101]),
    ] {
        assert_eq!(woken(&mut failing(1, &[LEAD], broken), HOUR), expected, "{broken:?}");
    }
}

#[test]
fn the_team_channel_of_a_later_step_does_not_spare_it() {
    let chat = ("next: true}}", "next: true}, webhook_configs: [{url: 'http://boss/'}]}");
    assert_eq!(woken(&mut failing(1, &[BACKUP, chat], &PEOPLE), HOUR), [961]);
}

#[test]
fn a_step_has_its_own_list_although_an_earlier_one_has_the_same_channel() {
    let call = ("db, via: urgent, next: true", "db, via: call");
    assert_eq!(woken(&mut failing(1, &[BACKUP, call], &["ann-call"]), HOUR), [901]);
}

#[test]
fn each_round_that_reaches_nobody_wakes_it_once_after_its_last_step() {
    assert_eq!(woken(&mut failing(1, &[LEAD, ROUNDS], &ALL), 2.0 * HOUR), [2101, 5701]);

    let mut test = failing(1, &[LEAD, ROUNDS], &PEOPLE);
    test.until(HOUR);
    test.break_hosts(&["boss"]);
    assert_eq!(woken(&mut test, 2.0 * HOUR), [5701]);

    let mut test = failing(1, &[LEAD, ROUNDS], &[]);
    test.until(HOUR);
    test.break_hosts(&PEOPLE);
    assert_eq!(woken(&mut test, 3.0 * HOUR), [0; 0]);
}

#[test]
fn a_single_post_reaches_it_with_or_without_an_escalation() {
    let one_entry = ("db, via: urgent}}", "db, via: push}}");
    for (edits, expected) in [(&[LEAD][..], 2101), (&[], 601), (&[one_entry], 301)] {
        let mut test = started(1, edits);
        test.break_hosts(&ALL);
        test.post_untimed(0.0, &[0], "A/a");
        assert_eq!(woken(&mut test, 3.0 * HOUR), [expected], "{edits:?}");
    }
}

#[test]
fn an_alert_whose_sender_dies_before_the_steps_reaches_it() {
    let mut test = started(1, &[LEAD]);
    test.break_hosts(&ALL);
    test.post_at(0.0, "A/a", 0.0, 240.0);
    assert_eq!(woken(&mut test, 3.0 * HOUR), [601]);
}

#[test]
fn a_handoff_a_reload_or_a_restart_during_the_wait_does_not_lose_the_page() {
    let mut test = failing(1, &[LEAD], &ALL);
    test.hand_to(2000.0, "bob");
    // Ann is the backup now, and her list takes five minutes.
    assert_eq!(woken(&mut test, HOUR), [2600]);

    let mut test = failing(1, &[LEAD], &ALL);
    test.until(1500.0);
    test.load_lists(&[]);
    assert_eq!(woken(&mut test, HOUR), [1500]);

    let mut test = failing(1, &[LEAD], &ALL);
    test.until(1500.0);
    test.kill(0);
    test.start_at(1900.0, 0);
    assert_eq!(woken(&mut test, HOUR), [2200]);
}

#[test]
fn a_step_that_was_due_while_the_server_was_down_gets_its_chance_first() {
    let mut test = failing(1, &[LEAD], &PEOPLE);
    test.until(1500.0);
    test.kill(0);
    test.start_at(2400.0, 0);
    assert_eq!(woken(&mut test, HOUR), [0; 0]);
    assert_eq!(test.delivered("boss").len(), 1);
}

#[test]
fn a_step_that_is_due_at_once_for_a_replacement_gets_its_chance_first() {
    let mut test = started(1, &[LEAD]);
    test.break_hosts(&PEOPLE);
    let info = [json!({"alertname": "A", "instance": "a", "severity": "info"})];
    test.post_labels(0, &info, 0.0, DAY);
    test.until(2700.0);
    test.post_labels(0, &info, 0.0, 2700.0);
    test.post_at(2700.0, "A/b", 2700.0, DAY);
    assert_eq!(woken(&mut test, 2.0 * HOUR), [0; 0]);
    assert!(test.alerts("boss").iter().any(|alerts| alerts.contains("+A/b")));
}

#[test]
fn the_loss_of_a_member_during_the_wait_does_not_lose_the_page() {
    let mut test = failing(2, &[BACKUP], &PEOPLE);
    test.until(700.0);
    test.kill(0);
    assert_eq!(woken(&mut test, 1200.0), [961]);
}

#[test]
fn a_crash_loop_reaches_it_although_each_alert_is_short() {
    let mut test = failing(1, &[BACKUP], &PEOPLE);
    for pod in 0..10 {
        let (old, start) = (if pod == 0 { "A/a".into() } else { format!("A/{pod}") }, pod * 200);
        let end = f64::from(start + 200);
        test.post_at(end, &old, start.into(), end);
        test.post_at(end, &format!("A/{}", pod + 1), end, DAY);
    }
    let first = woken(&mut test, 2100.0).first().copied();
    assert!(first.is_some_and(|at| (961..=1300).contains(&at)), "{first:?}");
}

#[test]
fn resolved_and_info_alerts_stay_pending_for_the_person_unless_on_failure_asks_for_them() {
    for is_info in [false, true] {
        for (edits, forwarded) in [(&[][..], 0), (&[ON_FAILURE], 1)] {
            let mut test = started(1, edits);
            test.break_hosts(&ANN);
            let severity = if is_info { "info" } else { "critical" };
            let labels = [json!({"alertname": "A", "instance": "a", "severity": severity})];
            test.post_labels(0, &labels, 0.0, DAY);
            test.until(30.0);
            test.post_labels(0, &labels, 0.0, if is_info { DAY } else { 30.0 });
            test.until(HOUR);
            test.set("ann-sms", responds(200, None, 0.0));
            assert_eq!(woken(&mut test, 2.0 * HOUR), [0; 0], "{severity}");
            let pages = |host| test.alerts(host).iter().filter(|own| *own == "+A/a").count();
            assert_eq!(pages("boss"), forwarded, "{severity}");
            assert!(forwarded == 1 || pages("ann-sms") == 1, "{severity}");
        }
    }
}

#[test]
fn a_fallback_that_has_failed_is_not_woken_after_the_resolution() {
    let mut test = failing(1, &[], &["ann-push", "ann-sms", "ann-call", "everyone"]);
    test.post_at(700.0, "A/a", 0.0, 700.0);
    test.until(770.0);
    test.set("everyone", responds(200, None, 0.0));
    assert_eq!(woken(&mut test, 2.0 * HOUR), [0; 0]);
}

#[test]
fn schedules_share_its_notification_which_names_the_people() {
    let edits = [
        ("60s}", "60s, routes: [{matchers: [alertname=B], receiver: second}]}"),
        (
            "schedules:",
            "schedules:\n- {name: web, location: UTC, fallback: everyone, rotations: \
             [{from: 2026-01-01, every: 1w, people: [bob]}]}",
        ),
        (
            "- {name: backup,",
            "- {name: second, on_call: {schedule: web, via: push}}\n- {name: backup,",
        ),
        ("db, via: urgent}}", "db, via: push}}"),
    ];
    let mut test = failing(1, &edits, &PEOPLE);
    test.post_at(0.0, "B/b", 0.0, DAY);
    test.assert_sent(HOUR, "301 everyone +A/a +B/b");
    let reasons = reasons(&test, "everyone");
    assert!(
        reasons[0].starts_with("ann was not reached, so you are notified instead; ann/push has")
    );
    assert!(reasons[1].starts_with("bob was not reached"), "{reasons:?}");
}

#[test]
fn the_annotation_names_only_those_who_lack_the_alert() {
    for (edits, broken, host, expected) in [
        (BACKUP, &PEOPLE[..], "everyone", "ann and bob were not reached"),
        (BACKUP, &PEOPLE[1..], "everyone", "bob was not reached"),
        (ON_FAILURE, &ANN, "boss", "ann was not reached"),
    ] {
        let mut test = failing(1, &[edits], broken);
        test.until(HOUR);
        let reasons = reasons(&test, host);
        assert!(reasons[0].starts_with(expected), "{reasons:?}");
    }
}

#[test]
fn a_step_from_before_a_handoff_does_not_answer_for_the_successor() {
    let step = (
        "escalations: []",
        "escalations: [{receiver: duty, steps: [{after: 10m, receiver: boss}]}]",
    );
    let mut test = failing(1, &[step], &["bob-call", "bob-push"]);
    test.hand_to(1800.0, "bob");
    assert_eq!(woken(&mut test, HOUR), [2160]);
}

#[test]
fn a_round_in_which_the_sparing_step_fails_has_its_last_step_too() {
    let mut test = failing(1, &[LEAD, ROUNDS], &["ann-push", "ann-sms", "ann-call", "boss"]);
    test.until(3000.0);
    test.break_hosts(&PEOPLE);
    assert_eq!(woken(&mut test, 2.0 * HOUR), [5701]);
}

#[test]
fn the_steps_of_another_team_do_not_wake_it_again() {
    let edits = [
        BACKUP,
        ROUNDS,
        ("60s}", "60s, routes: [{continue: true}, {matchers: [instance=a], receiver: second}]}"),
        (
            "- {name: backup,",
            "- {name: second, on_call: {schedule: db, via: push}}\n- {name: backup,",
        ),
    ];
    assert_eq!(woken(&mut failing(1, &edits, &["ann-push"]), 2.0 * HOUR), [301]);
}

#[test]
fn a_muted_route_with_the_same_key_does_not_shorten_the_wait() {
    let edits = [
        BACKUP,
        (
            "60s}",
            "60s, routes: [{continue: true}, \
             {receiver: second, mute_time_intervals: [always]}]}\n\
             time_intervals: [{name: always, time_intervals: [{}]}]",
        ),
        (
            "- {name: backup,",
            "- {name: second, on_call: {schedule: db, via: urgent}}\n- {name: backup,",
        ),
    ];
    assert_eq!(woken(&mut failing(1, &edits, &ANN), HOUR), [0; 0]);
}

#[test]
fn the_digest_of_a_removed_on_failure_does_not_spare_it() {
    let mut test =
        failing(1, &[ON_FAILURE, ("receiver: boss, after", "receiver: everyone, after")], &ANN);
    test.until(1000.0);
    test.load_lists(&[]);
    assert_eq!(woken(&mut test, HOUR), [361, 1000]);
}

#[test]
fn each_further_alert_pages_it_at_an_incident_system() {
    let system = (
        "webhook_configs: [{url: 'http://everyone/'}]",
        "pagerduty_configs: [{url: 'http://everyone/', routing_key: a}]",
    );
    let mut test = failing(1, &[system], &ANN);
    test.post_at(1000.0, "B/b", 1000.0, DAY);
    test.until(HOUR);
    let key =
        |body: &[u8]| serde_json::from_slice::<Value>(body).expect("JSON")["dedup_key"].take();
    let [first, second] = test.fleet.world.receivers().received("everyone") else { panic!("two") };
    assert_ne!(key(&first.body), key(&second.body));
}
