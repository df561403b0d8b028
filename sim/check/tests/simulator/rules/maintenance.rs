//! Maintenance windows (docs/ON-CALL.md).

use std::time::Duration;

use campana_config::join_extensions;
use campana_core::time::rfc3339::parse_rfc3339;
use campana_sim_world::{Clock, Fleet, HostSpec};
use serde_json::{Value, json};

use super::{HOUR, Test, config};

const BACKUP: &str = "{name: backup, matchers: [instance=db], during: [night], comment: <i>dump}";

/// From 22:00 to 02:00, as Alertmanager's time intervals must write it.
const NIGHT: &str = "times: [{start_time: '22:00', end_time: '24:00'}, \
                     {start_time: '00:00', end_time: '02:00'}]";

/// Returns a configuration with the time interval `night` and these windows. Groups tick so rarely
/// that only the end of a mute flushes them.
fn with(night: &str, windows: &str, more: &str) -> String {
    let rest = format!(
        "- {{name: phone, webhook_configs: [{{url: 'http://phone/'}}]}}\n\
         time_intervals: [{{name: night, time_intervals: [{{{night}}}]}}]\n"
    );
    let main = config("group_interval: 20h, repeat_interval: 20h", &rest);
    let extensions = format!("maintenance_windows: [{windows}]\n{more}");
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8(joined).expect("UTF-8")
}

/// Starts members whose clocks show `time` at second 0.
fn start(members: u32, time: &str, config: &str) -> Test {
    let age = Duration::from_secs(60);
    let clock = Clock::showing(parse_rfc3339(time).expect("a time").at, age);
    let spec = |_| HostSpec { clock, ..HostSpec::new(config) };
    let fleet = if members == 1 {
        Fleet::standalone(1, spec(0))
    } else {
        Fleet::unsettled(1, members, spec)
    };
    let mut fleet = fleet.expect("it starts");
    fleet.world.run_for(age);
    Test { began: fleet.world.now(), fleet }
}

/// Posts an alert that has fired for long, so that its group flushes at once, to all members.
fn fire(test: &mut Test, name: &str, instance: &str) {
    let body = json!([{
        "labels": {"alertname": name, "instance": instance},
        "startsAt": "2020-01-01T00:00:00Z",
        "endsAt": "2100-01-01T00:00:00Z",
    }]);
    for host in test.fleet.hosts().to_vec() {
        let response =
            test.fleet.world.request(host, "POST", "/api/v2/alerts", body.to_string().as_bytes());
        assert_eq!(response.expect("it runs").status, 200);
    }
}

fn get(test: &mut Test, path: &str) -> Value {
    serde_json::from_str(&test.get(path)).expect("JSON")
}

/// In HertzBeat, a window cannot cross midnight.
#[test]
fn a_window_mutes_across_midnight_and_its_end_flushes() {
    for members in [1, 3] {
        let night = NIGHT.replace("02:00", "00:05");
        let mut test = start(members, "2027-01-04T23:55:00Z", &with(&night, BACKUP, ""));
        fire(&mut test, "A", "db");
        fire(&mut test, "B", "web");
        test.until(700.0);
        test.assert_delivered("pager", &[(0, "+B/web"), (600, "+A/db")]);
    }
}

/// In Keep, a future window mutes at once; in SigNoz, a series mutes between its occurrences.
#[test]
fn a_window_mutes_neither_before_nor_between_its_occurrences() {
    let mut test = start(1, "2027-01-04T21:00:00Z", &with(NIGHT, BACKUP, ""));
    for (hour, name) in [(0.0, "Before"), (1.0, "First"), (12.0, "Between"), (26.0, "Second")] {
        test.until(hour * HOUR);
        fire(&mut test, name, "db");
    }
    test.until(30.0 * HOUR);
    let mut first = test.delivered("pager");
    first.sort_by_key(|(at, name)| (name.clone(), *at));
    first.dedup_by_key(|(_, name)| name.clone());
    let hours: Vec<_> = first.iter().map(|(at, name)| (&**name, *at as f64 / HOUR)).collect();
    let expected =
        [("+Before/db", 0.0), ("+Between/db", 12.0), ("+First/db", 5.0), ("+Second/db", 29.0)];
    assert_eq!(hours, expected);
}

/// In Uptime Kuma, daylight saving time shifts windows.
#[test]
fn a_window_follows_the_local_clock_at_both_daylight_saving_changes() {
    // Berlin's clocks change at 01:00 UTC: from 02:00 to 03:00, and from 03:00 to 02:00.
    for (day, end, minutes) in [
        ("2027-03-28", "04:00", 120),
        ("2027-03-28", "02:30", 60),
        ("2027-10-31", "04:00", 180),
        ("2027-10-31", "03:00", 120),
        ("2027-10-31", "02:30", 30),
    ] {
        let night =
            format!("location: Europe/Berlin, times: [{{start_time: '00:30', end_time: '{end}'}}]");
        let mut test = start(1, &format!("{day}T00:00:00Z"), &with(&night, BACKUP, ""));
        fire(&mut test, "A", "db");
        test.until(5.0 * HOUR);
        assert_eq!(test.delivered("pager"), [(minutes * 60, "+A/db".to_owned())], "{day} {end}");
    }
}

#[test]
fn until_ends_a_window_with_or_without_time_intervals() {
    for during in ["", "during: [night], "] {
        let window = format!(
            "{{name: w, matchers: [instance=db], {during}until: 2027-01-05T00:30:00+01:00}}"
        );
        let mut test = start(1, "2027-01-04T23:00:00Z", &with(NIGHT, &window, ""));
        fire(&mut test, "A", "db");
        test.until(HOUR);
        fire(&mut test, "B", "db");
        test.until(2.0 * HOUR);
        test.assert_delivered("pager", &[(1800, "+A/db"), (3600, "+B/db")]);
        assert_eq!(get(&mut test, "/api/v2/maintenance-windows")[0]["state"], "expired");
    }
}

/// In Alertmanager, a long silence that was deleted can return from a peer.
#[test]
fn a_removed_window_ends_at_once_and_does_not_return() {
    let mut test = start(2, "2027-01-04T23:00:00Z", &with(NIGHT, BACKUP, ""));
    fire(&mut test, "A", "db");
    test.until(100.0);
    let host = test.fleet.host(0);
    test.fleet.world.write_config(host, &with(NIGHT, "", ""));
    assert_eq!(
        test.fleet.world.request(host, "POST", "/-/reload", b"").expect("it runs").status,
        200
    );
    test.until(400.0);
    fire(&mut test, "B", "db");
    test.until(500.0);
    test.assert_delivered("pager", &[(100, "+A/db"), (400, "+B/db")]);
    // Nothing was gossiped, so an Alertmanager in the cluster does not mute either.
    let node = |it| test.fleet.world.node(it).expect("it runs");
    assert!(test.fleet.hosts().iter().all(|it| node(*it).snapshot().view().silences.is_empty()));
}

#[test]
fn a_window_still_ends_after_a_restart() {
    let mut test = start(1, "2027-01-04T23:00:00Z", &with(NIGHT, BACKUP, ""));
    fire(&mut test, "A", "db");
    test.until(HOUR);
    test.kill(0);
    test.start(0);
    test.until(4.0 * HOUR);
    test.assert_delivered("pager", &[(3 * 3600, "+A/db")]);
}

#[test]
fn an_escalation_counts_from_the_end_of_a_window() {
    // No flush and no step falls into the window.
    let more = "escalations: [{receiver: team, steps: [{after: 6h, receiver: phone}]}]";
    let mut test = start(1, "2027-01-04T21:00:00Z", &with(NIGHT, BACKUP, more));
    fire(&mut test, "A", "db");
    test.until(12.0 * HOUR);
    test.assert_delivered("phone", &[(11 * 3600, "+A/db")]);
}

#[test]
fn readers_show_the_window_but_not_as_a_silence() {
    let mut test = start(1, "2027-01-04T21:00:00Z", &with(NIGHT, BACKUP, ""));
    let mut expected = json!({
        "name": "backup", "during": ["night"], "comment": "<i>dump", "state": "pending",
        "matchers": [{"name": "instance", "value": "db", "isRegex": false, "isEqual": true}],
        "startsAt": "2027-01-04T22:00:00.000Z", "endsAt": "2027-01-05T02:00:00.000Z",
    });
    assert_eq!(get(&mut test, "/api/v2/maintenance-windows"), json!([expected]));
    let page = test.get("/silences");
    assert!(page.contains("&lt;i&gt;dump") && page.contains("2027-01-04T22:00:00.000Z"), "{page}");
    assert!(test.get("/metrics").contains("window_active{window=\"backup\"} 0\n"));

    test.until(2.0 * HOUR);
    fire(&mut test, "A", "db");
    test.until(2.0 * HOUR + 10.0);
    expected["state"] = json!("active");
    expected.as_object_mut().expect("an object").remove("startsAt");
    assert_eq!(get(&mut test, "/api/v2/maintenance-windows"), json!([expected]));
    assert_eq!(get(&mut test, "/api/v2/silences"), json!([]));
    let alerts = get(&mut test, "/api/v2/alerts?active=false");
    assert_eq!(alerts[0]["status"]["state"], "suppressed");
    assert_eq!(alerts[0]["status"]["silencedBy"], json!(["maintenance-window:backup"]));
    assert_eq!(get(&mut test, "/api/v2/alerts?silenced=false"), json!([]));
    assert_eq!(get(&mut test, "/api/v2/alerts/groups?silenced=false"), json!([]));

    let print = test.fingerprint("A");
    let explained = get(&mut test, &format!("/api/v2/alerts/{print}/explain"));
    assert_eq!(explained["maintenanceWindows"], json!([expected]));
    assert_eq!(explained["groups"][0]["nextNotification"], "2027-01-05T02:00:00.000Z");
    let metrics = test.get("/metrics");
    for line in ["window_active{window=\"backup\"} 1\n", "alerts{state=\"suppressed\"} 1\n"] {
        assert!(metrics.contains(line), "{line}");
    }
    let link = "/silences#window-backup";
    for path in [&format!("/alerts/{print}"), "/status?labels=instance%3Ddb"] {
        assert!(test.get(path).contains(link), "{path}");
    }
    assert!(test.get("/?silenced=true").contains("window <bdi>backup"));
}

#[test]
fn a_window_that_has_ended_holds_no_valid_alert_after_a_kill() {
    let mut test = start(1, "2026-01-06T01:59:00Z", &with(NIGHT, BACKUP, ""));
    let alert =
        json!([{"labels": {"alertname": "A", "instance": "db"}, "endsAt": "2026-01-06T02:01:00Z"}]);
    assert_eq!(test.send(0, "POST", "/api/v2/alerts", &alert.to_string()).0, 200);
    test.until(59.0);
    test.kill(0);
    test.start_at(65.0, 0);
    test.until(300.0);
    test.assert_delivered("pager", &[(65, "+A/db")]);
}
