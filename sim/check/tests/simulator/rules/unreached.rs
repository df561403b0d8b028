//! People who cannot be reached (docs/reference/on-call.md#a-person-who-cannot-be-reached).

use super::{
    DAY, HOUR, Test,
    contact_lists::{BACKUP, Edit, TWIN, started},
    responds,
};

pub(super) const ANN: [&str; 3] = ["ann-push", "ann-sms", "ann-call"];
const PLAIN: Edit = ("db, via: urgent}}", "db, via: push}}");
pub(super) const ON_FAILURE: Edit =
    ("db, via: urgent}}", "db, via: urgent}, on_failure: {receiver: boss, after: 1m}}");

/// Posts `A/a` while some hosts fail.
pub(super) fn failing(members: u32, edits: &[Edit], hosts: &[&str]) -> Test {
    let mut test = started(members, edits);
    test.break_hosts(hosts);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test
}

#[test]
#[ignore = "needs an optimized build"]
fn the_fallback_gets_the_alert_five_minutes_after_the_final_entry_and_then_its_resolution() {
    for members in [1, 3] {
        let mut test = failing(members, &[], &ANN);
        test.assert_sent(HOUR, "601 everyone");
        test.post_at(HOUR, "A/a", 0.0, HOUR);
        test.until(3.0 * HOUR);
        assert_eq!(test.alerts("everyone"), ["+A/a", "-A/a"]);
    }
    failing(1, &[PLAIN], &ANN).assert_sent(HOUR, "301 everyone");
}

#[test]
#[ignore = "needs an optimized build"]
fn a_channel_that_comes_twice_has_its_five_minutes_after_the_second_time() {
    let twice = ("{after: 5m, receiver: call}", "{after: 5m, receiver: push}");
    for members in [1, 3] {
        failing(members, &[twice], &ANN).assert_sent(HOUR, "601 everyone");
    }
}

#[test]
fn a_later_round_has_its_five_minutes_after_a_final_entry_that_has_failed_before() {
    let again = (
        "escalations: []",
        "escalations: [{receiver: duty, steps: [{after: 30m, receiver: duty}]}]",
    );
    let mut test = failing(1, &[again], &["ann-call"]);
    test.until(1000.0);
    test.break_hosts(&ANN);
    test.assert_sent(HOUR, "1 ann-push, 121 ann-sms, 2401 everyone");
}

/// Posts `A/a` as firing for 50 s every two minutes, and returns when a host first gets it.
fn first_page_of_flaps(test: &mut Test, from: f64, host: &str) -> Option<u64> {
    for start in (0..20).map(|flap| from + f64::from(flap) * 120.0) {
        test.post_at(start, "A/a", start, DAY);
        test.post_at(start + 50.0, "A/a", start, start + 50.0);
    }
    let mut all = test.delivered(host).into_iter();
    all.find(|(_, alerts)| alerts.contains("+A/a")).map(|(at, _)| at - from as u64)
}

#[test]
fn a_flapping_alert_reaches_the_next_entry() {
    let late = ("{after: 5m, receiver: call}", "{after: 25m, receiver: call}");
    let rare_flushes = ("group_interval: 60s", "group_interval: 5m");
    for (edits, due) in [(&[][..], 301), (&[rare_flushes], 301), (&[late], 1501)] {
        let mut test = started(1, edits);
        test.break_hosts(&["ann-push", "ann-sms"]);
        let first = first_page_of_flaps(&mut test, 0.0, "ann-call");
        assert!(first.is_some_and(|at| (due..=due + 120).contains(&at)), "{edits:?}: {first:?}");
    }
}

#[test]
fn a_flapping_alert_reaches_the_next_entry_behind_channels_that_fail_for_another_alert() {
    let mut test = started(1, &[]);
    test.break_hosts(&["ann-push", "ann-sms"]);
    test.post_at(0.0, "A/b", 0.0, DAY);
    let first = first_page_of_flaps(&mut test, HOUR, "ann-call");
    assert!(first.is_some_and(|at| (300..=421).contains(&at)), "{first:?}");
}

#[test]
fn a_short_firing_after_one_that_has_reached_the_person_begins_at_the_first_entry() {
    let mut test = failing(1, &[], &["ann-push"]);
    test.post_at(150.0, "A/a", 0.0, 150.0);
    test.post_at(600.0, "A/a", 600.0, DAY);
    test.post_at(630.0, "A/a", 600.0, 630.0);
    test.until(HOUR);
    assert_eq!(test.alerts("ann-sms"), ["+A/a", "-A/a", "+A/a", "-A/a"]);
    assert_eq!(test.alerts("ann-call"), [""; 0]);
}

#[test]
fn a_broken_channel_of_the_backup_wakes_nobody_for_a_firing_that_is_too_short_for_their_step() {
    for members in [1, 2] {
        let mut test = failing(members, &[BACKUP], &["bob-call"]);
        test.post_at(700.0, "A/a", 0.0, 700.0);
        test.post_at(900.0, "A/a", 900.0, DAY);
        test.post_at(1000.0, "A/a", 900.0, 1000.0);
        test.until(3.0 * HOUR);
        assert_eq!(test.alerts("bob-push"), ["+A/a", "-A/a"]);
        assert_eq!(test.alerts("everyone"), [""; 0]);
    }
}

#[test]
fn a_new_firing_reaches_the_fallback_although_a_channel_has_failed_since_the_last() {
    let mut test = failing(1, &[], &["ann-push"]);
    test.post_at(150.0, "A/a", 0.0, 150.0);
    test.until(300.0);
    test.break_hosts(&ANN);
    test.post_at(600.0, "A/a", 600.0, DAY);
    test.until(HOUR);
    let first = test.delivered("everyone").first().map(|(at, _)| *at);
    assert!(first.is_some_and(|at| (1200..=1261).contains(&at)), "{first:?}");
}

#[test]
fn a_broken_channel_neither_hides_nor_delays_a_firing_between_two_flushes() {
    let defaults = ("group_wait: 1s, group_interval: 60s", "group_wait: 30s, group_interval: 5m");
    for (members, status) in [(1, 401), (1, 503), (2, 401)] {
        let mut test = started(members, &[defaults]);
        test.set("ann-push", responds(status, None, 0.0));
        for (start, end) in [(0.0, 180.0), (360.0, 600.0)] {
            test.post_at(start, "A/a", start, DAY);
            test.post_at(end, "A/a", start, end);
        }
        test.until(HOUR);
        let pages = test.delivered("ann-sms").into_iter().filter(|(_, alerts)| alerts == "+A/a");
        assert_eq!(Vec::from_iter(pages.map(|(at, _)| at)), [150, 510], "{members} {status}");
        assert_eq!([test.alerts("ann-call"), test.alerts("everyone")].concat(), [""; 0]);
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn one_working_channel_wakes_nobody_else_even_when_the_other_pages_are_old() {
    for edits in [&[][..], &[ON_FAILURE]] {
        for working in ANN {
            let broken = Vec::from_iter(ANN.into_iter().filter(|host| *host != working));
            let mut test = failing(1, edits, &broken);
            test.post_at(HOUR, "A/a", 0.0, HOUR);
            test.until(4.0 * HOUR);
            assert_eq!(test.alerts(working), ["+A/a", "-A/a"]);
            assert_eq!([test.alerts("everyone"), test.alerts("boss")].concat(), [""; 0]);
        }
    }
}

#[test]
fn a_channel_that_another_route_reaches_does_not_count() {
    let second = (
        "- {name: backup,",
        "- {name: second, on_call: {schedule: db, via: call}}\n- {name: backup,",
    );
    failing(1, &[PLAIN, TWIN, second], &["ann-push"])
        .assert_sent(HOUR, "40 ann-call, 301 everyone");
    let on_failure =
        ("db, via: push}}", "db, via: push}, on_failure: {receiver: boss, after: 1m}}");
    let mut test = failing(1, &[PLAIN, on_failure, TWIN, second], &["ann-push"]);
    test.assert_sent(HOUR, "40 ann-call, 61 boss");
}

#[test]
fn an_on_failure_takes_the_place_of_the_fallback() {
    failing(1, &[ON_FAILURE], &ANN).assert_sent(HOUR, "361 boss");
    let of_channel = ("name: sms,", "name: sms, on_failure: {receiver: boss, after: 1m},");
    failing(1, &[of_channel], &ANN).assert_sent(HOUR, "181 boss");
}

#[test]
fn a_fallback_that_is_the_failing_channel_is_skipped() {
    let mut test = failing(1, &[PLAIN, ("fallback: everyone", "fallback: ann/push")], &ANN);
    test.until(900.0);
    test.set("ann-push", responds(200, None, 0.0));
    test.until(HOUR);
    assert_eq!(test.alerts("ann-push"), ["+A/a"]);
}

#[test]
fn the_fallback_gets_an_alert_once_although_the_backup_is_cut_off_too() {
    let all = [&ANN[..], &["bob-call", "bob-push"]].concat();
    let mut test = failing(1, &[BACKUP], &all);
    test.post_at(HOUR, "A/a", 0.0, HOUR);
    test.until(3.0 * HOUR);
    assert_eq!(test.alerts("everyone"), ["+A/a", "-A/a"]);
    let expected = "1 ann-push, 121 ann-sms, 301 ann-call, 961 everyone";
    failing(1, &[BACKUP], &all[3..]).assert_sent(HOUR, expected);
}

#[test]
fn an_acknowledgement_a_recovery_or_a_handoff_spares_the_fallback() {
    let mut test = failing(1, &[], &ANN);
    test.until(500.0);
    test.acknowledge(0, "2h");
    test.assert_sent(HOUR, "");

    let mut test = failing(1, &[], &ANN);
    test.until(500.0);
    test.set("ann-sms", responds(200, None, 0.0));
    test.until(HOUR);
    assert_eq!([test.alerts("ann-sms"), test.alerts("everyone")].concat(), ["+A/a"]);

    let mut test = failing(1, &[], &ANN);
    test.hand_to(590.0, "bob");
    test.assert_sent(HOUR, "590 bob-call, 650 bob-push");
}

#[test]
fn the_wait_outlasts_a_restart() {
    let mut test = failing(1, &[], &ANN);
    test.stop_at(400.0, 0);
    test.start_at(450.0, 0);
    test.assert_sent(HOUR, "601 everyone");
}

#[test]
fn the_fallback_of_another_schedule_of_the_same_person_gets_nothing() {
    let web = "schedules:\n- {name: web, location: UTC, fallback: boss, rotations: \
               [{from: 2026-01-01, every: 1w, people: [ann]}]}";
    let second = (
        "- {name: backup,",
        "- {name: second, on_call: {schedule: web, via: push}}\n- {name: backup,",
    );
    failing(1, &[("schedules:", web), second], &ANN).assert_sent(HOUR, "601 everyone");
}

#[test]
#[ignore = "needs an optimized build"]
fn a_person_who_is_the_fallback_begins_at_their_first_entry() {
    const MANAGERS: [Edit; 3] = [
        ("fallback: everyone", "fallback: second"),
        (
            "schedules:",
            "schedules:\n- {name: leads, location: UTC, fallback: boss, rotations: \
             [{from: 2026-01-01, every: 1w, people: [bob]}]}",
        ),
        (
            "- {name: backup,",
            "- {name: second, on_call: {schedule: leads, via: urgent}}\n- {name: backup,",
        ),
    ];
    for members in [1, 2] {
        let mut test = failing(members, &MANAGERS, &ANN);
        test.assert_sent(HOUR, "601 bob-call, 661 bob-push");
        test.post_at(HOUR, "A/a", 0.0, HOUR);
        test.until(3.0 * HOUR);
        assert_eq!([test.alerts("bob-call"), test.alerts("bob-push")], [["+A/a", "-A/a"]; 2]);
    }
    let mut test = failing(1, &MANAGERS, &ANN);
    test.until(630.0);
    test.acknowledge(0, "2h");
    test.assert_sent(HOUR, "601 bob-call");

    let all = [&ANN[..], &["bob-call", "bob-push"]].concat();
    failing(1, &MANAGERS, &all).assert_sent(HOUR, "961 boss");
}
