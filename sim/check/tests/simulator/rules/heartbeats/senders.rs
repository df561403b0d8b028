//! A success clears only its own sender's failure.

use serde_json::json;

use super::{DAY, HOUR, Test, beat, call, missing, restart, start, with};

const TWO_HOSTS: &str = "{name: job, expect: [{instance: a}, {instance: b}]}";

fn report(test: &mut Test, member: usize, rest: &str) -> u16 {
    let (status, _) = call(test, member, "POST", &format!("/api/v2/heartbeats/job{rest}"));
    status
}

/// Clears failures, and returns their number.
fn clear(test: &mut Test, query: &str) -> u64 {
    let (_, body) = call(test, 0, "DELETE", &format!("/api/v2/heartbeat-failures/job{query}"));
    body["cleared"].as_u64().expect("a number")
}

/// Returns the `instance` of each firing alert, or `-` if it has none, sorted.
fn failed(test: &mut Test, member: usize) -> String {
    let alerts = missing(test, member);
    let mut names = Vec::from_iter(
        alerts.iter().map(|alert| alert["labels"]["instance"].as_str().unwrap_or("-")),
    );
    names.sort_unstable();
    names.join(" ")
}

/// Sends reports a second apart, each with its status and the alerts that fire afterwards.
#[track_caller]
fn assert_steps(heartbeat: &str, steps: &[(&str, u16, &str)]) {
    let mut test = start(2, heartbeat);
    for (number, &(rest, status, expected)) in steps.iter().enumerate() {
        assert_eq!(report(&mut test, number % 2, rest), status, "{number}: {rest}");
        test.fleet.run(1.0);
        assert_eq!([failed(&mut test, 0), failed(&mut test, 1)], [expected; 2], "{number}: {rest}");
    }
}

#[test]
fn without_expect_the_instance_is_the_sender() {
    assert_steps(
        "{name: job}",
        &[
            ("/1?instance=a", 200, "a"),
            ("/0?instance=b", 200, "a"),
            ("?instance=b&status=odd", 400, "a b"),
            ("/1", 200, "- a b"),
            ("/start?instance=a", 200, "- a b"),
            ("?instance=a/0", 200, "b"),
            ("/1?instance=a", 200, "a b"),
            ("/0", 200, "a b"),
        ],
    );
}

#[test]
fn a_sender_that_expect_lacks_has_its_own_alert() {
    assert_steps(
        TWO_HOSTS,
        &[
            ("/1?instance=a", 200, "a"),
            ("/1?instance=c", 400, "a c"),
            ("/1", 400, "- a c"),
            ("/0?instance=b", 200, "a c"),
            ("/0?instance=d", 400, "a c"),
            ("/0?instance=c", 200, "a"),
            ("/1?instance=d", 400, "a d"),
            ("/1", 400, "- a d"),
            ("/0", 200, "a d"),
            ("/0", 400, "a d"),
        ],
    );
    assert_steps(
        "{name: job, expect: [{instance: a}]}",
        &[("/1", 200, "a"), ("/1?instance=c", 400, "a c"), ("/0", 200, "c")],
    );
}

#[test]
fn expect_can_list_the_sender_that_a_format_names() {
    assert_steps(
        "{name: job, expect: [{group_key: a}]}",
        &[("/1?groupKey=a", 200, "-"), ("/0?groupKey=b", 400, "-"), ("/0?groupKey=a", 200, "")],
    );
    assert_steps(
        "{name: job, expect: [{group_key: a}, {group_key: b}]}",
        &[("/1?groupKey=a", 200, "-"), ("/0?groupKey=b", 200, "-"), ("/0?groupKey=a", 200, "")],
    );
}

#[test]
fn the_alert_of_a_sender_says_what_happened_and_keeps_the_configured_labels() {
    let settings = "labels: {instance: p}, annotations: {runbook_url: wiki, summary: Backup}";
    let mut test = start(1, &format!("{{name: job, {settings}}}"));
    beat(&mut test, 0, "job/3?instance=db1");
    let alert = &missing(&mut test, 0)[0];
    let labels = json!({
        "alertname": "HeartbeatMissing", "heartbeat": "job",
        "instance": "p", "exported_instance": "db1",
    });
    assert_eq!((&alert["labels"], &alert["annotations"]["runbook_url"]), (&labels, &json!("wiki")));
    let summary = r#"Backup - Heartbeat job of {instance="db1"} has failed: exit status 3"#;
    assert_eq!(alert["annotations"]["summary"], summary);
    assert!(alert["annotations"]["description"].to_string().contains("heartbeat clear"));
    assert!(test.get("/api/v2/heartbeats").contains(r#""state":"missing""#));
    assert!(test.get("/metrics").contains("campana_heartbeat_missing{heartbeat=\"job\"} 1\n"));
    assert!(test.get("/status").contains("db1&quot;} failed for"));
}

#[test]
fn the_senders_beyond_100_share_one_alert() {
    let mut test = start(1, "{name: job}");
    (0..105).for_each(|host| beat(&mut test, 0, &format!("job/1?instance=h{host}")));
    let alerts = missing(&mut test, 0);
    let shared = alerts.iter().filter(|alert| alert["labels"]["senders"] == "others");
    assert_eq!((alerts.len(), shared.count()), (101, 1));
    test.until(1.0);
    beat(&mut test, 0, "job/0?instance=h104");
    beat(&mut test, 0, "job/0?instance=h0");
    test.until(2.0);
    assert_eq!(missing(&mut test, 0).len(), 100);
    beat(&mut test, 0, "job/0");
    for (query, cleared, left) in [("?senders=others", 1, 99), ("", 99, 0)] {
        assert_eq!(clear(&mut test, query), cleared);
        test.fleet.run(1.0);
        assert_eq!(missing(&mut test, 0).len(), left);
    }
}

#[test]
fn senders_with_ever_new_names_leave_a_bounded_number_of_records() {
    let mut test = start(1, "{name: job}");
    let records = |test: &Test| {
        test.fleet.world.node(test.fleet.host(0)).expect("it runs").on_call_records().len()
    };
    (0..150).for_each(|pod| beat(&mut test, 0, &format!("job/0?instance=ok{pod}")));
    assert_eq!(records(&test), 100 + 2, "the senders, the heartbeat and its expectation");
    for pod in 0..950 {
        beat(&mut test, 0, &format!("job/1?instance=bad{pod}"));
        clear(&mut test, "");
    }
    assert_eq!(records(&test), 1000 + 3, "also the rest");
}

#[test]
fn a_failure_is_one_firing_across_restarts_and_new_disks() {
    let mut test = start(2, "{name: job}");
    beat(&mut test, 0, "job/1?instance=a");
    test.until(5.0);
    let began = missing(&mut test, 1)[0]["startsAt"].clone();
    beat(&mut test, 1, "job/2?instance=a");
    test.replace_at(100.0, 0);
    test.until(200.0);
    test.kill(1);
    restart(&mut test, 300.0, HOUR);
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("pager"), ["+HeartbeatMissing/a"]);
    assert_eq!(missing(&mut test, 0)[0]["startsAt"], began);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_failure_outlasts_the_retention_and_a_long_downtime() {
    let mut test = start(1, "{name: job}");
    beat(&mut test, 0, "job/1?instance=a");
    restart(&mut test, 6.0 * DAY, 7.0 * DAY);
    test.until(13.0 * DAY + HOUR);
    assert_eq!(failed(&mut test, 0), "a");
}

#[test]
fn the_later_report_wins_after_a_partition_or_a_downtime() {
    let mut test = start(2, "{name: job}");
    test.fleet.cut(&[0]);
    beat(&mut test, 0, "job/1?instance=a");
    beat(&mut test, 0, "job/0?instance=b");
    test.until(10.0);
    beat(&mut test, 1, "job/0?instance=a");
    beat(&mut test, 1, "job/1?instance=b");
    test.until(20.0);
    test.fleet.world.network.heal();
    test.until(300.0);
    assert_eq!([failed(&mut test, 0), failed(&mut test, 1)], ["b", "b"]);
    test.kill(0);
    beat(&mut test, 1, "job/0?instance=b");
    test.start_at(400.0, 0);
    test.until(500.0);
    assert_eq!([failed(&mut test, 0), failed(&mut test, 1)], ["", ""]);
}

#[test]
fn listing_a_failed_sender_continues_its_alert_and_removing_the_heartbeat_resolves_it() {
    let mut test = start(1, "{name: job}");
    beat(&mut test, 0, "job/1?instance=a");
    beat(&mut test, 0, "job/1?instance=c");
    test.until(50.0);
    test.fleet.reload(&with(TWO_HOSTS)).expect("it is valid");
    restart(&mut test, 100.0, 1.0);
    test.until(HOUR);
    assert_eq!((failed(&mut test, 0), test.alerts("pager").len()), ("a c".into(), 1));
    beat(&mut test, 0, "job/0?instance=a");
    for (heartbeats, expected) in [(TWO_HOSTS, "c"), ("{name: job}", "c"), ("", "")] {
        test.fleet.reload(&with(heartbeats)).expect("it is valid");
        test.fleet.run(5.0);
        assert_eq!(failed(&mut test, 0), expected, "{heartbeats}");
    }
}

#[test]
fn the_failures_of_a_sender_do_not_hide_that_no_beat_comes() {
    for timing in ["timeout: 90m", "schedule: '0 * * * *', grace: 30m"] {
        let mut test = start(1, &format!("{{name: job, {timing}}}"));
        beat(&mut test, 0, "job/0?instance=b");
        // The alert of a may be silenced or acknowledged, so it cannot stand for the end of b.
        for run in 1..=6 {
            test.until(f64::from(run) * HOUR / 3.0);
            beat(&mut test, 0, "job/1?instance=a");
        }
        assert_eq!(failed(&mut test, 0), "- a", "{timing}");
        beat(&mut test, 0, "job/0?instance=b");
        test.fleet.run(1.0);
        assert_eq!(failed(&mut test, 0), "a", "{timing}");
    }
}
