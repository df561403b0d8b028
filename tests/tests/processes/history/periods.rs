//! History shows the period that was asked for, and reads only the files of that period.

use std::time::Duration;

use campana_core::time::{Timestamp, rfc3339::utc_millis};
use campana_storage::history::file_name;
use serde_json::json;

use super::{ctl, json_of, recording::Recording};

const CONFIG: &str = "
route: {receiver: team, group_interval: 1h}
receivers: [{name: team, log_configs: [{}]}]";

const DAY: u64 = 86_400;

/// Returns the two times below the heading of the History page.
fn period(page: &str) -> Vec<&str> {
    let (_, rest) = page.split_once("</h1>").expect("a heading");
    let times = rest.split("<time datetime=\"").skip(1).take(2);
    times.map(|time| &time[..16]).collect()
}

#[test]
fn last_night_is_the_night_that_began_yesterday() {
    let mut recording = Recording::begin(CONFIG, 0);
    let (seconds, _) = recording.now().parts();
    let minute = seconds / 60;
    for (local_minute, end) in [(20 * 60 + 34, 9 * 60), (12 * 60, 9 * 60), (3 * 60, 3 * 60)] {
        let cookie = format!("campana-offset={}", local_minute - minute % 1440);
        let midnight = minute - local_minute;
        let expected = [midnight - 6 * 60, midnight + end]
            .map(|minute| utc_millis(Timestamp::from_parts(minute * 60, 0))[..16].to_owned());
        assert_eq!(period(&recording.get("/history?range=night", &cookie)), expected);
    }
}

#[test]
fn a_custom_period_has_the_offsets_of_its_own_dates() {
    let mut recording = Recording::begin(CONFIG, 0);
    let target = "/history?from=2025-03-29T12:00&to=2025-03-30T12:00";
    let page = recording.get(target, "campana-offset=60; campana-zone=Europe/Berlin");
    assert_eq!(period(&page), ["2025-03-29T11:00", "2025-03-30T10:00"]);
    let page = recording.get(target, "campana-offset=60; campana-zone=Unknown/Place");
    assert_eq!(period(&page), ["2025-03-29T11:00", "2025-03-30T11:00"]);
}

#[test]
fn a_period_that_ends_before_it_begins_is_an_error() {
    let mut recording = Recording::begin(CONFIG, 0);
    for (from, to, error) in [
        ("2025-03-30T12:00", "2025-03-29T12:00", "From must be before To."),
        ("2200-01-01T00:00", "2200-01-02T00:00", "From is in the future."),
    ] {
        let page = recording.get(&format!("/history?from={from}&to={to}"), "");
        for part in [error, &format!("value=\"{from}\""), &format!("value=\"{to}\"")] {
            assert!(page.contains(part), "{part} is not in {page}");
        }
        assert!(!page.contains("No alert is recorded"), "{page}");
    }
}

#[test]
fn the_axis_of_a_week_names_every_day() {
    let mut recording = Recording::begin(CONFIG, 60);
    recording.fire(&[("alertname", "A")]).at(60);
    let (seconds, _) = recording.now().parts();
    let at_noon = format!("campana-offset={}", 720 - seconds / 60 % 1440);
    let page = recording.get("/history?range=week", &at_noon);
    let labels = page.split("y=\"18\">").skip(1).filter_map(|rest| rest.split('<').next());
    let mut labels = Vec::from_iter(labels);
    labels.sort_unstable();
    assert_eq!(labels, ["Fri", "Mon", "Sat", "Sun", "Thu", "Tue", "Wed"]);
}

/// Records five files with an alert that fires throughout, and damages the first and the last two.
/// Returns a minute of the second one.
fn five_days() -> (Recording, [String; 2]) {
    let mut recording = Recording::begin(CONFIG, 5 * DAY);
    let at = recording.now() + Duration::from_secs(DAY * 3 / 2);
    recording.fire(&[("alertname", "Watchdog")]).at(5 * DAY - 3600);
    for number in [1, 4, 5] {
        recording.damage(number);
    }
    (recording, [at, at + Duration::from_secs(60)].map(utc_millis))
}

#[test]
fn only_the_files_of_a_period_are_read() {
    let (mut recording, [since, until]) = five_days();
    // A reader names each damaged file that it has read. The server leaves out the earlier ones.
    let events = recording.get(&format!("/api/v2/history?since={since}&until={until}"), "");
    assert!(!events.contains(&file_name(4)), "{events}");
    assert_eq!(json_of(events.as_bytes())["gaps"], json!([]));
    let directory = recording.stop();
    let history = format!("--history={}", directory.path().display());
    let (since, until) = (format!("--since={since}"), format!("--until={until}"));
    for command in [&["history", "Watchdog"][..], &["history", "export"], &["report"]] {
        let output = ctl(directory.path(), &[command, &[&history, &since, &until]].concat());
        assert_eq!((output.code, &*output.err), (0, ""), "{command:?}");
    }
    assert!(ctl(directory.path(), &["history", &history, &since]).err.contains(&file_name(4)));
}
