//! Heartbeats (docs/ON-CALL.md).

mod edits;
mod excused;
mod failures;
mod planned;
mod senders;
mod story;

use std::{collections::BTreeSet, time::Duration};

use campana_config::join_extensions;
use campana_sim_world::{Fleet, HostSpec};
use serde_json::{Value, json};

use super::{HOUR, Test, config};

const DAY: f64 = 24.0 * HOUR;
const PROMETHEUS: &str =
    "{name: prometheus, matchers: [alertname=Watchdog], timeout: 5m, labels: {instance: p}}";
const FIRES: &str = "+HeartbeatMissing/p";
const RESOLVES: &str = "-HeartbeatMissing/p";

/// Returns a configuration with these entries under `heartbeats`.
fn with(heartbeats: &str) -> String {
    let route = "group_interval: 30s, repeat_interval: 4d, \
                 routes: [{matchers: [alertname=Watchdog], receiver: nobody}]";
    let (main, extensions) =
        (config(route, "- name: nobody\n"), format!("heartbeats: [{heartbeats}]"));
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8(joined).expect("UTF-8")
}

/// Starts members. A single one has run for 20 seconds at second 0.
fn start(members: u32, heartbeats: &str) -> Test {
    Test::new(members, &with(heartbeats), &[])
}

fn job(timeout: &str) -> String {
    format!("{{name: job, timeout: {timeout}, labels: {{instance: p}}}}")
}

/// Posts an alert to a member once a minute, as Prometheus does.
fn resend(test: &mut Test, member: usize, name: &str, seconds: std::ops::RangeInclusive<u32>) {
    for second in seconds.step_by(60).map(f64::from) {
        test.until(second);
        test.post(member, name, 0.0, second + 240.0);
    }
}

fn call(test: &mut Test, member: usize, method: &str, path: &str) -> (u16, Value) {
    let response = test.fleet.world.request(test.fleet.host(member), method, path, b"");
    let response = response.expect("it runs");
    (response.status, serde_json::from_slice(&response.body).unwrap_or_default())
}

fn beat(test: &mut Test, member: usize, name: &str) {
    let (status, body) = call(test, member, "POST", &format!("/api/v2/heartbeats/{name}"));
    assert_eq!(status, 200, "{body}");
}

fn missing(test: &mut Test, member: usize) -> Vec<Value> {
    let (_, alerts) =
        call(test, member, "GET", "/api/v2/alerts?filter=alertname%3DHeartbeatMissing");
    alerts.as_array().expect("a list").clone()
}

fn restart(test: &mut Test, at: f64, down: f64) {
    test.until(at);
    test.kill(0);
    test.until(at + down);
    test.start(0);
}

#[test]
fn a_gap_raises_the_alert_once_and_the_next_beat_resolves_it() {
    let mut test = start(1, PROMETHEUS);
    resend(&mut test, 0, "Watchdog/a", 0..=600);
    test.until(2.0 * HOUR);
    let alerts = missing(&mut test, 0);
    let labels =
        json!({"alertname": "HeartbeatMissing", "heartbeat": "prometheus", "instance": "p"});
    assert_eq!(alerts[0]["labels"], labels);
    assert_eq!(alerts[0]["startsAt"], test.fleet.stamp(test.began, 900.0));
    let late = format!("is missing: late since {}", test.fleet.stamp(test.began, 900.0));
    assert_eq!(alerts[0]["annotations"]["summary"], format!("Heartbeat prometheus {late}"));
    resend(&mut test, 0, "Watchdog/a", 7210..=7210);
    test.until(8000.0);
    test.assert_delivered("pager", &[(901, FIRES), (7231, RESOLVES), (7511, FIRES)]);
}

/// In GoAlert, a monitor that was never pinged never alerts.
#[test]
fn a_heartbeat_that_was_never_seen_is_missing_after_one_timeout() {
    let mut test = start(1, PROMETHEUS);
    test.until(1000.0);
    test.assert_delivered("pager", &[(281, FIRES)]);
}

#[test]
fn a_silenced_alert_is_a_beat_but_a_resolved_invalid_or_other_one_is_not() {
    let mut test = start(1, PROMETHEUS);
    test.fleet.silence(0, "Watchdog", HOUR).expect("it is valid");
    test.fleet.silence(0, "Other", HOUR).expect("it is valid");
    resend(&mut test, 0, "Watchdog/a", 0..=600);
    test.until(700.0);
    test.post(0, "Watchdog/a", 0.0, 700.0);
    test.post(0, "Other/a", 0.0, HOUR);
    let (late, early) = (test.fleet.stamp(test.began, DAY), test.fleet.stamp(test.began, HOUR));
    let body = json!([{"labels": {"alertname": "Watchdog"}, "startsAt": late, "endsAt": early}]);
    let (host, body) = (test.fleet.host(0), body.to_string());
    let response = test.fleet.world.request(host, "POST", "/api/v2/alerts", body.as_bytes());
    assert_eq!(response.expect("it runs").status, 400);
    test.until(1200.0);
    let seconds: Vec<u64> = test.delivered("pager").iter().map(|it| it.0).collect();
    assert!(matches!(seconds[..], [900..=901]), "{seconds:?}");
}

#[test]
fn the_alert_of_a_missing_heartbeat_is_not_a_beat() {
    let mut test =
        start(1, "{name: any, matchers: [instance=p], timeout: 5m, labels: {instance: p}}");
    test.until(HOUR);
    // Another server forwards it.
    let labels = missing(&mut test, 0)[0]["labels"].clone();
    test.post_labels(0, &[labels], 280.0, 2.0 * HOUR);
    test.until(HOUR + 200.0);
    test.assert_delivered("pager", &[(281, FIRES)]);
}

/// In Grafana OnCall, an accidental GET arms a heartbeat.
#[test]
fn only_a_post_to_a_known_name_is_a_beat() {
    let mut test = start(1, &job("5m"));
    test.until(200.0);
    for method in ["PUT", "DELETE"] {
        assert_eq!(call(&mut test, 0, method, "/api/v2/heartbeats/job").0, 405);
    }
    let (status, body) = call(&mut test, 0, "POST", "/api/v2/heartbeats/jobs");
    assert!(status == 404 && body.to_string().contains("extensions file"), "{status} {body}");
    let (_, list) = call(&mut test, 0, "GET", "/api/v2/heartbeats");
    assert_eq!((list.as_array().map(Vec::len), &list[0]["state"]), (Some(1), &json!("new")));
    test.until(400.0);
    test.assert_delivered("pager", &[(281, FIRES)]);
}

/// In Grafana OnCall, a heartbeat cannot be retired.
#[test]
fn removing_a_heartbeat_resolves_its_alert() {
    for by_reload in [true, false] {
        let mut test = start(1, PROMETHEUS);
        test.until(400.0);
        test.fleet.world.write_config(test.fleet.host(0), &with(""));
        match by_reload {
            true => test.fleet.reload(&with("")).expect("it is valid"),
            false => restart(&mut test, 400.0, 0.0),
        }
        test.until(500.0);
        assert_eq!(test.alerts("pager"), [FIRES, RESOLVES], "{by_reload}");
        test.until(6.0 * DAY);
        assert_eq!(test.alerts("pager"), [FIRES, RESOLVES], "{by_reload}");
        let node = test.fleet.world.node(test.fleet.host(0)).expect("it runs");
        assert_eq!(node.nflog().len() + node.on_call_records().len(), 0, "the record expires");
    }
}

#[test]
fn a_reload_keeps_the_last_beat_and_applies_new_settings() {
    let mut test = start(1, &job("10m"));
    beat(&mut test, 0, "job");
    test.until(290.0);
    let other = "{name: a, timeout: 1d}";
    test.fleet.reload(&with(&format!("{other}, {}", job("5m")))).expect("it is valid");
    test.until(400.0);
    test.fleet.reload(&with(&job("5m").replace(": p", ": q"))).expect("it is valid");
    test.until(500.0);
    test.fleet.reload(&with(&job("1h").replace(": p", ": q"))).expect("it is valid");
    test.until(600.0);
    let changed = "+HeartbeatMissing/q -HeartbeatMissing/p";
    test.assert_delivered("pager", &[(301, FIRES), (421, changed), (511, "-HeartbeatMissing/q")]);
}

#[test]
fn each_expected_label_set_is_a_heartbeat() {
    let mut test = start(
        1,
        "{name: prometheus, matchers: [alertname=Watchdog], timeout: 5m, \
         expect: [{instance: eu}, {instance: us}]}",
    );
    test.post(0, "Watchdog/asia", 0.0, HOUR);
    resend(&mut test, 0, "Watchdog/eu", 0..=360);
    for query in ["", "?instance=asia"] {
        let (status, body) =
            call(&mut test, 0, "POST", &format!("/api/v2/heartbeats/prometheus{query}"));
        assert!(status == 400 && body.to_string().contains("instance="), "{status} {body}");
    }
    beat(&mut test, 0, "prometheus?instance=us");
    test.until(600.0);
    test.assert_delivered("pager", &[(281, "+HeartbeatMissing/us"), (371, "-HeartbeatMissing/us")]);
}

#[test]
fn restarts_do_not_hide_a_missed_daily_job() {
    for (is_seen, due) in [(false, 26 * 3600 - 19), (true, 27 * 3600 + 1)] {
        let mut test = start(1, &job("26h"));
        test.until(HOUR);
        if is_seen {
            beat(&mut test, 0, "job");
            test.fleet.world.cut_power(test.fleet.host(0));
            test.start(0);
        }
        (1..4).for_each(|n| restart(&mut test, f64::from(n) * 10.0 * HOUR, 10.0));
        test.assert_delivered("pager", &[(due, FIRES)]);
    }
}

#[test]
fn the_last_beat_outlasts_the_retention_and_a_long_downtime() {
    let mut test = start(1, &job("20d"));
    beat(&mut test, 0, "job");
    restart(&mut test, 6.0 * DAY, 13.0 * DAY);
    restart(&mut test, 19.5 * DAY, 0.0);
    test.until(20.0 * DAY + 100.0);
    test.assert_delivered("pager", &[(20 * 86_400 + 1, FIRES)]);
}

#[test]
fn a_start_waits_for_the_timeout_or_three_minutes() {
    for (timeout, wait) in [("1m", 60), ("10m", 180)] {
        let mut test = start(1, &job(timeout));
        // A run without a beat would have served a part of the wait.
        beat(&mut test, 0, "job");
        restart(&mut test, 0.0, HOUR);
        test.until(2.0 * HOUR);
        test.assert_delivered("pager", &[(3600 + wait, FIRES)]);
    }
}

#[test]
fn a_paused_process_waits_for_the_next_beat() {
    let mut test = start(1, PROMETHEUS);
    resend(&mut test, 0, "Watchdog/a", 0..=60);
    test.fleet.world.pause(test.fleet.host(0));
    test.until(HOUR);
    test.fleet.world.resume(test.fleet.host(0));
    resend(&mut test, 0, "Watchdog/a", 3660..=3660);
    test.until(2.0 * HOUR);
    test.assert_delivered("pager", &[(3961, FIRES)]);
}

#[test]
fn a_pause_that_ends_just_after_the_timeout_waits_too() {
    let mut test = start(1, PROMETHEUS);
    resend(&mut test, 0, "Watchdog/a", 0..=60);
    test.fleet.world.pause(test.fleet.host(0));
    test.until(365.0);
    test.fleet.world.resume(test.fleet.host(0));
    resend(&mut test, 0, "Watchdog/a", 420..=420);
    test.until(600.0);
    test.assert_delivered("pager", &[]);
}

#[test]
fn a_restart_neither_resolves_nor_repeats_the_alert() {
    let mut test = start(1, PROMETHEUS);
    test.until(400.0);
    let starts_at = missing(&mut test, 0)[0]["startsAt"].clone();
    restart(&mut test, 400.0, 1.0);
    restart(&mut test, 500.0, HOUR);
    test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
    test.start(0);
    test.until(3.0 * HOUR);
    assert_eq!(missing(&mut test, 0)[0]["startsAt"], starts_at);
    // A beat during the grace period resolves it.
    restart(&mut test, 3.0 * HOUR, 0.0);
    beat(&mut test, 0, "prometheus");
    test.until(3.0 * HOUR + 100.0);
    assert_eq!(test.alerts("pager"), [FIRES, RESOLVES]);
}

#[test]
fn frequent_posts_are_written_four_times_per_timeout_and_the_last_one_is_kept() {
    let mut test = start(1, &PROMETHEUS.replace("5m", "10m"));
    let mut records = BTreeSet::new();
    for second in (0..590).map(f64::from) {
        test.until(second);
        test.post(0, "Watchdog/a", 0.0, HOUR);
        let log = test.fleet.world.node(test.fleet.host(0)).expect("it runs").on_call_records();
        let beats = log.iter().filter(|(key, _)| *key.group_key == *"campana/heartbeat");
        records.extend(beats.map(|(_, entry)| entry.timestamp));
    }
    assert_eq!(records.len(), 4);
    test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
    test.start(0);
    test.until(HOUR);
    test.assert_delivered("pager", &[(1190, FIRES)]);
}

#[test]
fn members_without_posts_do_not_page_and_all_agree_on_the_alert() {
    let mut test = start(3, PROMETHEUS);
    resend(&mut test, 2, "Watchdog/a", 0..=660);
    test.until(1200.0);
    for member in 0..3 {
        let alerts = missing(&mut test, member);
        assert_eq!(alerts[0]["startsAt"], test.fleet.stamp(test.began, 960.0), "{member}");
    }
    beat(&mut test, 1, "prometheus");
    test.until(1202.0);
    assert!((0..3).all(|member| missing(&mut test, member).is_empty()));
    test.until(1400.0);
    test.assert_delivered("pager", &[(961, FIRES), (1201, RESOLVES)]);
    test.fleet.compare().expect("the records converge");
}

#[test]
fn a_member_with_a_new_disk_takes_the_time_of_its_peers() {
    for (is_seen, due) in [(false, 800..900), (true, 900..905)] {
        let mut test = start(2, &job("15m"));
        if is_seen {
            beat(&mut test, 1, "job");
        }
        test.until(300.0);
        test.kill(0);
        test.fleet.world.replace_disk(test.fleet.host(0));
        test.start(0);
        test.until(400.0);
        test.kill(1);
        test.until(1000.0);
        let delivered = test.delivered("pager");
        assert!(matches!(&delivered[..], [(at, _)] if due.contains(at)), "{delivered:?}");
    }
}

#[test]
fn a_peer_whose_clock_is_far_ahead_does_not_hide_a_missed_beat() {
    let mut test = start(2, &job("10m"));
    test.fleet.world.clock_mut(test.fleet.host(1)).offset_ns = 86_400 * 1_000_000_000;
    beat(&mut test, 1, "job");
    test.until(10.0);
    test.kill(1);
    restart(&mut test, 300.0, 0.0);
    test.until(700.0);
    let at = missing(&mut test, 0)[0]["startsAt"].as_str().expect("a time").to_owned();
    let [from, to] = [600.0, 602.0].map(|it| test.fleet.stamp(test.began, it));
    assert!((from..to).contains(&at), "{at}");
    // Nor does its record outrank later beats.
    beat(&mut test, 0, "job");
    restart(&mut test, 710.0, 0.0);
    test.until(1290.0);
    assert_eq!(missing(&mut test, 0), [] as [Value; 0]);
}

#[test]
fn the_alert_waits_until_the_cluster_has_settled() {
    let flags = vec!["--cluster.gossip-interval=2s".to_owned()];
    let spec = |_| HostSpec { flags: flags.clone(), ..HostSpec::new(with(&job("5s"))) };
    let fleet = Fleet::unsettled(1, 2, spec).expect("it starts");
    let mut test = Test { began: fleet.world.now(), fleet };
    test.until(20.0);
    assert_eq!(call(&mut test, 0, "GET", "/api/v2/status").1["cluster"]["status"], "settling");
    assert_eq!(missing(&mut test, 0), [] as [Value; 0]);
    test.fleet.settle(2, Duration::from_secs(200)).expect("it settles");
    test.fleet.run(2.0);
    assert_eq!(missing(&mut test, 0).len(), 1);
}

#[test]
fn forecasts_and_dry_runs_raise_no_alert() {
    let mut test = start(1, &PROMETHEUS.replace("instance: p", "instance: p, team: db"));
    // In a forecast, a false `HeartbeatMissing` would inhibit `A`.
    let inhibit = "inhibit_rules: [{source_matchers: [team=db], target_matchers: [alertname=A]}]";
    let text = with(&PROMETHEUS.replace("instance: p", "instance: p, team: db"))
        .replace("repeat_interval: 4d", "repeat_interval: 1h")
        .replace("- name: nobody\n", &format!("- name: nobody\n{inhibit}\n"));
    test.fleet.reload(&text).expect("it is valid");
    test.post(0, "A/a", 0.0, DAY);
    resend(&mut test, 0, "Watchdog/a", 0..=60);
    let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("A"));
    let (_, explained) = call(&mut test, 0, "GET", &path);
    assert_eq!(explained["groups"][0]["nextNotification"], test.fleet.stamp(test.began, 3631.0));

    test.until(400.0);
    test.fleet.world.write_config(test.fleet.host(0), &text.replace("5m", "6m"));
    let (status, report) = call(&mut test, 0, "POST", "/-/reload?dry_run=true");
    assert_eq!((status, &report["notificationsCount"]), (200, &json!(0)), "{report}");
}

#[test]
fn the_state_is_in_the_api_the_metrics_the_web_ui_and_history() {
    let heartbeats = format!("{PROMETHEUS}, {{name: job, timeout: 1h, expect: [{{site: <b>}}]}}");
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(with(&heartbeats)) };
    let fleet = Fleet::standalone(1, spec).expect("it starts");
    let mut test = Test { began: fleet.world.now(), fleet };
    test.post(0, "Watchdog/a", 0.0, HOUR);
    test.until(100.0);
    beat(&mut test, 0, "job");
    test.until(400.0);
    let [t0, t100, t300, t3700] =
        [0.0, 100.0, 300.0, 3700.0].map(|it| test.fleet.stamp(test.began, it));
    let (_, list) = call(&mut test, 0, "GET", "/api/v2/heartbeats");
    let expected = json!({
        "name": "job", "expect": {"site": "<b>"}, "matchers": [], "timeout": "1h", "state": "up",
        "lastBeatAt": t100, "dueAt": t3700,
        "labels": {"alertname": "HeartbeatMissing", "heartbeat": "job", "site": "<b>"},
    });
    assert_eq!(list[0], expected);
    let fields = ["state", "lastBeatAt", "dueAt"].map(|key| list[1][key].clone());
    assert_eq!(fields, [json!("missing"), json!(t0), json!(t300)]);
    for name in ["HeartbeatMissing", "Watchdog"] {
        let print = test.fingerprint(name);
        let (_, explained) = call(&mut test, 0, "GET", &format!("/api/v2/alerts/{print}/explain"));
        assert_eq!(explained["heartbeats"], json!([list[1]]), "{name}");
    }
    let metrics = test.get("/metrics");
    for line in [
        "campana_heartbeat_missing{heartbeat=\"prometheus\"} 1\n",
        "campana_heartbeat_missing{heartbeat=\"job\"} 0\n",
        "campana_heartbeat_age_seconds{heartbeat=\"prometheus\"} 400\n",
        "alertmanager_alerts_received_total{status=\"firing\",version=\"v2\"} 1\n",
    ] {
        assert!(metrics.contains(line), "{line}");
    }
    let page = test.get("/status");
    let section = page.split("id=\"heartbeats\"").nth(1).expect("the section");
    let [missing_at, up_at] = ["missing for 1m", "&lt;b&gt;"].map(|it| section.find(it).expect(it));
    assert!(missing_at < up_at, "{page}");
    assert!(test.get("/api/v2/history/problems").contains("HeartbeatMissing"));
}

/// The dead man's switch of docs/PRODUCTION.md, which watches campana itself.
#[test]
fn outgoing_beats_are_regular() {
    for (repeat_interval, period) in [("1m", 120), ("30s", 60)] {
        let route = format!("group_interval: 1m, repeat_interval: {repeat_interval}");
        let mut test = Test::new(1, &config(&route, ""), &[]);
        resend(&mut test, 0, "Watchdog/a", 0..=1200);
        let seconds: Vec<u64> = test.delivered("pager").iter().map(|it| it.0).collect();
        assert_eq!(seconds, Vec::from_iter((1..1200).step_by(period)), "{repeat_interval}");
    }
}

#[test]
fn a_failure_reaches_every_member_and_outlasts_a_restart() {
    let mut test = start(3, &job("1d"));
    test.until(10.0);
    beat(&mut test, 0, "job");
    test.until(20.0);
    beat(&mut test, 2, "job/3");
    restart(&mut test, 100.0, 10.0);
    test.until(HOUR);
    for member in 0..3 {
        let summary = &missing(&mut test, member)[0]["annotations"]["summary"];
        assert_eq!(summary, "Heartbeat job has failed: exit status 3");
        let (_, listed) = call(&mut test, member, "GET", "/api/v2/heartbeats");
        assert_eq!(listed[0]["lastBeatAt"], test.fleet.stamp(test.began, 10.0));
    }
    beat(&mut test, 1, "job/0");
    test.until(HOUR + 5.0);
    (0..3).for_each(|member| assert!(missing(&mut test, member).is_empty()));
}

#[test]
fn restarts_do_not_extend_the_grace_period_of_a_new_heartbeat() {
    let mut test = start(1, &job("100s"));
    for second in [30.0, 60.0] {
        test.stop_at(second, 0);
        test.start(0);
    }
    // The process started at second -20.
    test.until(75.0);
    assert!(missing(&mut test, 0).is_empty());
    test.until(85.0);
    assert_eq!(missing(&mut test, 0).len(), 1);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_job_that_keeps_failing_is_one_firing() {
    for story in ["restart", "empty disk", "missing"] {
        let mut test = start(3, &job(if story == "missing" { "1m" } else { "1d" }));
        beat(&mut test, 0, if story == "missing" { "job" } else { "job/1" });
        test.until(100.0);
        let began = missing(&mut test, 0)[0]["startsAt"].clone();
        let matchers = json!([{"name": "heartbeat", "value": "job", "isRegex": false}]);
        let body = json!({"matchers": matchers, "createdBy": "ann"}).to_string();
        assert_eq!(test.send(0, "POST", "/api/v2/acknowledgements", &body).0, 200);
        test.until(150.0);
        if story == "empty disk" {
            test.replace_at(150.0, 1);
        }
        beat(&mut test, 1, "job/1");
        (0..3).for_each(|member| test.stop_at(200.0, member));
        (0..3).for_each(|member| test.start_at(220.0, member));
        test.replace_at(400.0, 2);
        test.until(HOUR);
        assert_eq!(test.alerts("pager"), [FIRES], "{story}");
        for member in 0..3 {
            assert_eq!(missing(&mut test, member)[0]["startsAt"], began, "{story} {member}");
        }
        let (_, all) = call(&mut test, 0, "GET", "/api/v2/acknowledgements");
        assert_eq!(all[0]["alerts"].as_array().map(Vec::len), Some(1), "{story}");

        beat(&mut test, 2, "job");
        test.until(HOUR + 50.0);
        beat(&mut test, 0, "job/1");
        test.until(2.0 * HOUR);
        assert_eq!(test.alerts("pager"), [FIRES, RESOLVES, FIRES], "{story}");
    }
}
