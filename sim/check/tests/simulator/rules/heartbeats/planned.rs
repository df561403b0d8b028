//! Jobs with a schedule, and the grace period after a planned mute.

use serde_json::json;

use super::{FIRES, HOUR, RESOLVES, Test, beat, call, job, restart, start, with};

const HOURLY: &str = "{name: job, schedule: '0 * * * *', grace: 10m, labels: {instance: p}}";

/// Returns the second of the test at which the next full hour begins.
fn full_hour(test: &Test) -> f64 {
    let stamp = test.fleet.stamp(test.began, 0.0);
    let (minute, second) = (&stamp[14..16], &stamp[17..19]);
    let number = |text: &str| text.parse::<f64>().expect("a number");
    HOUR - number(minute) * 60.0 - number(second)
}

#[test]
fn a_beat_counts_from_a_minute_before_its_time_until_the_grace_has_passed() {
    for (beat_after, is_late) in [(-61.0, true), (-60.0, false), (599.0, false), (610.0, true)] {
        let mut test = start(1, HOURLY);
        let hour = full_hour(&test);
        test.until(hour + beat_after);
        beat(&mut test, 0, "job");
        test.until(hour + 620.0);
        beat(&mut test, 0, "job");
        test.until(hour + HOUR + 599.0);
        let at = hour as u64;
        let late = [(at + 601, FIRES), (at + 631, RESOLVES)];
        test.assert_delivered("pager", if is_late { &late } else { &[] });
    }
}

#[test]
fn a_time_in_a_downtime_counts_after_the_grace_period_of_the_start() {
    for (grace, wait) in [("10m", 180), ("1m", 60)] {
        let mut test = start(1, &HOURLY.replace("10m", grace));
        let hour = full_hour(&test);
        beat(&mut test, 0, "job");
        restart(&mut test, 1.0, hour + 999.0);
        test.until(hour + 2000.0);
        test.assert_delivered("pager", &[(hour as u64 + 1000 + wait, FIRES)]);
    }
}

#[test]
fn the_api_and_the_status_page_show_when_the_next_beat_is_due() {
    let mut test = start(1, "{name: job, schedule: '0 * * * *', location: Asia/Tokyo}");
    let due = test.fleet.stamp(test.began, full_hour(&test) + HOUR);
    let (_, list) = call(&mut test, 0, "GET", "/api/v2/heartbeats");
    let fields = ["schedule", "location", "grace", "dueAt"].map(|key| list[0][key].clone());
    assert_eq!(fields, [json!("0 * * * *"), json!("Asia/Tokyo"), json!("1h"), json!(due)]);
    let page = test.get("/status");
    assert!(page.contains("0 * * * * in Asia/Tokyo") && page.contains(&due), "{page}");
}

#[test]
fn the_grace_period_follows_a_silence_unless_somebody_expires_it() {
    for (story, expected) in
        [("stays away", &[(1180, FIRES)][..]), ("resumes", &[]), ("expired", &[(900, FIRES)])]
    {
        let mut test = Test::new(1, &with(&job("10m")).replace("30s", "1h"), &[]);
        let id = test.fleet.silence(0, "HeartbeatMissing", 1000.0).expect("it is valid");
        test.until(900.0);
        if story == "expired" {
            test.fleet.expire(0, &id).expect("it exists");
        }
        test.until(1179.0);
        if story == "resumes" {
            beat(&mut test, 0, "job");
        }
        test.until(1500.0);
        test.assert_delivered("pager", expected);
    }
}

#[test]
fn the_grace_period_follows_a_time_interval() {
    for resumes in [true, false] {
        let mut test = start(1, &job("10m"));
        let hour = full_hour(&test);
        let end = &test.fleet.stamp(test.began, hour)[11..16];
        let night = format!(
            "time_intervals: [{{name: night, time_intervals: [{{times: \
             [{{start_time: '00:00', end_time: '{end}'}}]}}]}}]\n"
        );
        let route = "routes: [{matchers: [heartbeat=job], mute_time_intervals: [night]}, ";
        test.fleet
            .reload(&(night + &with(&job("10m")).replace("routes: [", route)))
            .expect("valid");
        test.until(hour - 60.0);
        let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("HeartbeatMissing"));
        let (_, explained) = call(&mut test, 0, "GET", &path);
        let forecast = &explained["groups"][0]["nextNotification"];
        assert_eq!(*forecast, test.fleet.stamp(test.began, hour + 180.0));
        test.until(hour + 179.0);
        if resumes {
            beat(&mut test, 0, "job");
        }
        test.until(hour + 400.0);
        let late = [(hour as u64 + 180, FIRES)];
        test.assert_delivered("pager", if resumes { &[] } else { &late });
    }
}
