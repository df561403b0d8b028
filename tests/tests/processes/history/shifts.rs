//! `campanactl report --shifts`, and plain dates.

use std::time::Duration;

use campana_config::join_extensions;
use campana_core::time::rfc3339::utc_millis;
use serde_json::json;

use super::{Output, ctl, json_of, recording::Recording};

const HOUR: u64 = 3600;

const MAIN: &str = "
route:
  receiver: db-duty
  group_by: [alertname]
  group_wait: 10s
  repeat_interval: 1h
  routes: [{matchers: [team=web], receiver: web-duty}]
receivers: [{name: db-duty}, {name: web-duty}, {name: chat, log_configs: [{}]}]";

/// Ann has the daily turns of both schedules, with a push and then an SMS.
const EXTENSIONS: &str = "
people:
- {name: ann, via: {push: ann-push, sms: ann-sms}}
- {name: '=bob', via: {push: bob-push, sms: bob-sms}}
schedules:
- {name: db, location: UTC, fallback: chat, rotations: [{from: 2020-01-06, every: 1d, people: [ann]}]}
- {name: web, location: UTC, fallback: chat, rotations: [{from: 2020-01-06, every: 1d, people: [ann]}]}
escalations: [{receiver: db-duty, steps: [{after: 5m, receiver: db-sms}]}]
receivers:
- {name: db-duty, on_call: {schedule: db, via: push}}
- {name: db-sms, on_call: {schedule: db, via: sms}}
- {name: web-duty, on_call: {schedule: web, via: push}}
- {name: ann-push, log_configs: [{}]}
- {name: ann-sms, log_configs: [{}]}
- {name: bob-push, log_configs: [{}]}
- {name: bob-sms, log_configs: [{}]}";

#[test]
fn each_shift_is_a_row_with_its_firings() {
    let config = join_extensions(MAIN.as_bytes(), "more.yml", EXTENSIONS.as_bytes());
    let mut recording = Recording::begin(&String::from_utf8(config).expect("UTF-8"), 96 * HOUR);
    let (seconds, _) = recording.now().parts();
    // The second midnight, so that history also covers the day before in any time zone.
    let midnight = 48 * HOUR - seconds.cast_unsigned() % (24 * HOUR);
    let start = recording.at(midnight).now();
    let [first, second, third] = [0, 24, 48]
        .map(|hours| utc_millis(start + Duration::from_secs(hours * HOUR))[..10].to_owned());
    let (disk, site) = ([("alertname", "Disk")], [("alertname", "Site"), ("team", "web")]);
    // Two channels and two repeats, and then a second firing that lasts into the override.
    recording.at(midnight + HOUR).fire(&disk).at(midnight + 4 * HOUR).resolve(&disk);
    recording.at(midnight + 5 * HOUR).fire(&disk).fire(&site);
    let taken = json!({"schedule": "db", "person": "=bob", "createdBy": "bob", "duration": "90m"});
    recording.at(midnight + 6 * HOUR).post_json("/api/v2/overrides", &taken);
    recording.at(midnight + 7 * HOUR).resolve(&disk).resolve(&site).at(96 * HOUR);
    let path = format!(
        "/api/v2/history/shifts?format=csv&timezone=UTC&since={first}T00:00:00Z&until={third}T00:00:00Z"
    );
    let served = recording.get(&path, "");
    let directory = recording.stop();
    let history = format!("--history={}", directory.path().display());
    let report = |words: &[&str]| {
        let Output { code, out, err } =
            ctl(directory.path(), &[&["report", "--shifts", &history], words].concat());
        assert_eq!((code, &*err), (0, ""));
        out
    };

    let (since, until) = (format!("--since={first}"), format!("--until={third}"));
    let expected = format!(
        "schedule,person,startsAt,endsAt,hours,override,firings\r
db,ann,{first}T00:00:00Z,{first}T06:00:00Z,6.00,false,2\r
db,'=bob,{first}T06:00:00Z,{first}T07:30:00Z,1.50,true,1\r
db,ann,{first}T07:30:00Z,{second}T00:00:00Z,16.50,false,0\r
db,ann,{second}T00:00:00Z,{third}T00:00:00Z,24.00,false,0\r
web,ann,{first}T00:00:00Z,{second}T00:00:00Z,24.00,false,1\r
web,ann,{second}T00:00:00Z,{third}T00:00:00Z,24.00,false,0\r
"
    );
    assert_eq!(report(&[&since, &until, "--timezone=UTC", "--csv"]), expected);
    assert_eq!(served, expected);
    let marked = report(&[&since, &until, "--timezone=UTC", "--csv", "--bom"]);
    assert_eq!(marked, format!("\u{feff}{expected}"));
    let member = directory.path().to_str().expect("UTF-8");
    let twice = ["report", "--shifts", &since, &until, "--timezone=UTC", "--csv", member, member];
    assert_eq!(ctl(directory.path(), &twice).success(), expected, "each event counts once");

    // A date begins in the report's zone, and shifts are cut to the period.
    let until = format!("--until={second}");
    let text = report(&[&since, &until, "--timezone=Asia/Tokyo"]);
    let row = text.lines().find(|line| line.starts_with("web")).expect("a row");
    let [from, to] = ["00", "09"].map(|hour| format!("{first}T{hour}:00:00+09:00"));
    assert_eq!(
        Vec::from_iter(row.split_whitespace()),
        ["web", "ann", &from, &to, "9.00", "false", "0"]
    );
    let listed = json_of(report(&[&since, &until, "--timezone=UTC", "-ojson"]).as_bytes());
    let bob = json!({
        "schedule": "db", "person": "=bob", "hours": 1.5, "override": true, "firings": 1,
        "startsAt": format!("{first}T06:00:00.000Z"), "endsAt": format!("{first}T07:30:00.000Z"),
    });
    assert_eq!(listed["shifts"][1], bob);

    let Output { code, err, .. } =
        ctl(directory.path(), &["report", &history, "--since=2027-02-30"]);
    assert!(code == 1 && err.contains("a date such as"), "{err}");
}

#[test]
fn a_restart_divides_no_shift_and_a_colleague_in_a_list_counts_for_their_own() {
    let extensions = "
channels: [{name: push, webhook_configs: [{}]}]
people:
- {name: ann, addresses: {push: 'http://ann/'}, via: {all: [push, {after: 1m, receiver: bob/push}]}}
- {name: bob, addresses: {push: 'http://bob/'}}
schedules:
- {name: db, location: UTC, fallback: chat, rotations: [{from: 2020-01-06, every: 1d, people: [ann]}]}
- {name: web, location: UTC, fallback: chat, rotations: [{from: 2020-01-06, every: 1d, people: [bob]}]}
receivers:
- {name: db-duty, on_call: {schedule: db, via: all}}
- {name: web-duty, on_call: {schedule: web, via: push}}";
    let config = join_extensions(MAIN.as_bytes(), "more.yml", extensions.as_bytes());
    let mut recording = Recording::begin(&String::from_utf8(config).expect("UTF-8"), 96 * HOUR);
    let (seconds, _) = recording.now().parts();
    let midnight = 24 * HOUR - seconds.cast_unsigned() % (24 * HOUR);
    let since = utc_millis(recording.at(midnight).now());
    let disk = [("alertname", "Disk")];
    recording.at(midnight + HOUR).fire(&disk).at(midnight + 2 * HOUR).resolve(&disk);
    recording.at(midnight + 3 * HOUR).restart(60).at(midnight + 5 * HOUR).crash(60);
    let until = utc_millis(recording.at(midnight + 24 * HOUR).now());
    let path =
        format!("/api/v2/history/shifts?format=csv&timezone=UTC&since={since}&until={until}");
    let period = [since, until].map(|at| at.replace(".000", "")).join(",");
    assert_eq!(
        Vec::from_iter(recording.at(96 * HOUR).get(&path, "").lines().skip(1)),
        ["db,ann", "web,bob"].map(|shift| format!("{shift},{period},24.00,false,1"))
    );
    let listed = json_of(recording.get(&path.replace("format=csv&", ""), "").as_bytes());
    let note = listed["notes"][0].as_str().expect("a note on the gaps");
    assert!(note.ends_with("except within a shift that is recorded on both sides"), "{note}");
}
