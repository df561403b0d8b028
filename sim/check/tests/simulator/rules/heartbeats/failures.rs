//! A reported failure is notified, says why, and can be cleared.

use serde_json::json;

use super::{
    Test, call, missing, restart, start,
    story::{
        Event::{Clear, Kill, Report, Start},
        extensions, notifications, pages,
    },
    with,
};

const DAILY: &str = "schedule: '@daily'";

/// Returns the alerts of a story's notifications.
fn alerts(notifications: Vec<(u32, String)>) -> Vec<String> {
    notifications.into_iter().map(|(_, alerts)| alerts).collect()
}

fn fail(test: &mut Test, rest: &str, body: &str) {
    let (host, path) = (test.fleet.host(0), format!("/api/v2/heartbeats/job/1{rest}"));
    let response = test.fleet.world.request(host, "POST", &path, body.as_bytes());
    assert_eq!(response.expect("it runs").status, 200);
}

#[test]
fn with_a_schedule_a_failure_is_notified_although_a_success_follows_at_once() {
    let daily = &extensions(DAILY, "");
    for (failure, success, expected) in
        [("/1", "/0", ["+", "-"]), ("/1?instance=a", "/0?instance=a", ["+a", "-a"])]
    {
        let both = |member| [(5, Report(0, failure)), (5, Report(member, success))];
        let restarted = [&both(0)[..], &[(5, Kill(0)), (6, Start(0, daily))]].concat();
        let lost_member = [&both(0)[..], &[(5, Kill(0))]].concat();
        for (members, events) in
            [(1, &both(0)[..]), (1, &restarted), (2, &both(1)), (2, &lost_member)]
        {
            let notified = notifications(members, daily, events, 30);
            assert!(notified.iter().all(|(minute, _)| *minute < 9), "{notified:?}");
            assert_eq!(alerts(notified), expected, "{events:?}");
        }
        for keys in ["timeout: 25h", "labels: {}"] {
            assert_eq!(notifications(1, &extensions(keys, ""), &both(0), 30), [], "{keys}");
        }
    }
}

#[test]
fn a_failure_that_joins_a_notified_group_waits_for_its_next_flush() {
    let events = [
        (5, Report(0, "/1?instance=a")),
        (7, Report(0, "/1?instance=b")),
        (7, Report(0, "/0?instance=b")),
    ];
    let notified = alerts(notifications(1, &extensions(DAILY, ""), &events, 30));
    assert_eq!(notified, ["+a", "+a +b", "+a -b"]);
}

#[test]
fn a_failure_just_after_a_window_waits_for_the_end_of_its_grace_period() {
    let window = "{name: w, matchers: [heartbeat=job], until: 2027-01-11T00:10:00Z}";
    for (minute, expected) in [(5, &[][..]), (10, &["+", "-"])] {
        let events = [(minute, Report(0, "/1")), (minute, Report(0, "/0"))];
        assert_eq!(alerts(notifications(1, &extensions(DAILY, window), &events, 30)), expected);
    }
}

#[test]
fn a_beat_that_is_a_moment_late_and_a_cleared_failure_page_nobody() {
    let hourly = &extensions("schedule: '10 * * * *', grace: 5m", "");
    assert_eq!(notifications(1, hourly, &[(15, Report(0, "/start")), (15, Report(0, ""))], 30), []);
    let events = [(5, Report(0, "/1?instance=a")), (5, Clear(0, ""))];
    assert_eq!(notifications(1, &extensions(DAILY, ""), &events, 30), []);
}

#[test]
fn a_failure_that_is_cleared_before_its_first_flush_pages_at_no_member() {
    let listed = "schedule: '@daily', expect: [{instance: a}, {instance: b}]";
    for (keys, failure) in [(DAILY, "/1"), (DAILY, "/1?instance=a"), (listed, "/1?instance=a")] {
        for (member, beats) in [(0, &[][..]), (1, &[(1, Report(0, "/0?instance=a"))])] {
            let events = [beats, &[(5, Report(0, failure)), (5, Clear(member, ""))]].concat();
            assert_eq!(notifications(3, &extensions(keys, ""), &events, 30), [], "{events:?}");
        }
    }
}

#[test]
fn clearing_is_no_beat() {
    let timeout = &extensions("timeout: 20m", "");
    for (failure, expected) in [("/1?instance=a", ["+a", "-a", "+"]), ("/1", ["+", "-", "+"])] {
        let events = [(1, Report(0, "")), (5, Report(0, failure)), (10, Clear(1, ""))];
        let notified = notifications(2, timeout, &events, 30);
        assert_eq!(notified.last().map(|(minute, _)| *minute), Some(21), "{notified:?}");
        assert_eq!(alerts(notified), expected);
    }
}

#[test]
fn clearing_is_no_beat_for_a_job_that_has_never_sent_one() {
    for keys in ["timeout: 20m", "schedule: '15 * * * *', grace: 5m"] {
        let text = &extensions(keys, "");
        let restarted = [(7, Kill(0)), (7, Start(0, text))];
        for (members, between) in [(1, &[][..]), (1, &restarted), (2, &[])] {
            let events = [&[(5, Report(0, "/1"))], between, &[(12, Clear(members - 1, ""))]];
            let found = pages(members as u32, text, &events.concat(), 50);
            assert_eq!(found, [5, 20], "{keys} {events:?}");
        }
        // It was late before its failure, and still is.
        let events = [(25, Report(0, "/1")), (30, Clear(0, ""))];
        assert_eq!(notifications(1, text, &events, 55), [(20, "+".into())], "{keys}");
    }
}

#[test]
fn a_failure_is_notified_although_the_missed_run_before_it_was_muted() {
    let window = "{name: w, matchers: [alertname=HeartbeatMissing], until: 2027-01-11T00:20:00Z}";
    let text = &extensions("schedule: '10 * * * *', grace: 5m", window);
    let events = [(21, Report(0, "/1")), (21, Report(0, "/0"))];
    assert_eq!(alerts(notifications(1, text, &events, 40)), ["+", "-"]);
}

#[test]
fn a_cleared_failure_does_not_return_from_a_member_that_was_down() {
    let listed = &extensions("expect: [{instance: a}, {instance: b}]", "");
    for text in [listed, &extensions("labels: {}", "")] {
        let events = [
            (5, Report(0, "/1?instance=a")),
            (5, Report(0, "/1?instance=b")),
            (8, Kill(1)),
            (10, Clear(0, "?instance=a")),
            (12, Start(1, text)),
            (20, Kill(0)),
            (25, Report(1, "/0?instance=b")),
        ];
        assert_eq!(alerts(notifications(2, text, &events, 40)), ["+a +b", "+b -a", "-b"], "{text}");
    }
}

#[test]
fn the_output_reaches_every_member_and_outlasts_a_restart_while_the_key_is_set() {
    for rest in ["", "?instance=a"] {
        let mut test = start(2, "{name: job, include_output: true}");
        fail(&mut test, rest, "first");
        fail(&mut test, rest, &("\u{20ac}".repeat(2000) + "\x1b[31m full\n"));
        let expected = json!("\u{20ac}".repeat(995) + " full");
        test.until(5.0);
        assert_eq!(missing(&mut test, 1)[0]["annotations"]["output"], expected);
        test.replace_at(10.0, 0);
        test.until(100.0);
        test.kill(1);
        restart(&mut test, 100.0, 3600.0);
        test.until(4000.0);
        assert_eq!(missing(&mut test, 0)[0]["annotations"]["output"], expected);
        test.fleet.reload(&with("{name: job}")).expect("it is valid");
        test.fleet.run(2.0);
        assert_eq!(missing(&mut test, 0)[0]["annotations"].get("output"), None);
    }
}

#[test]
fn a_query_that_names_no_sender_clearly_clears_nothing() {
    let mut test = start(1, "{name: job}");
    fail(&mut test, "?instance=a", "");
    for (rest, status, cleared) in [
        ("job?instance=", 422, None),
        ("job?instance", 422, None),
        ("job?instance=a&instance=b", 422, None),
        ("jobs", 404, None),
        ("job?host=a", 200, Some(0)),
        ("job?instance=a", 200, Some(1)),
        ("job", 200, Some(0)),
    ] {
        let path = format!("/api/v2/heartbeat-failures/{rest}");
        let (found, body) = call(&mut test, 0, "DELETE", &path);
        assert_eq!((found, body["cleared"].as_u64()), (status, cleared), "{rest}: {body}");
    }
}
