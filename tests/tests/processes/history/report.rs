//! `campanactl report`.

use serde_json::json;

use super::{Output, ctl, json_of, recording::Recording};

const CONFIG: &str = "
route:
  receiver: chat
  group_by: [alertname]
  group_wait: 10s
  group_interval: 1m
  repeat_interval: 100h
  routes:
  - {matchers: [severity=page], receiver: pager}
  - {matchers: [team=gone], receiver: pager}
receivers:
- {name: chat, webhook_configs: [{url: 'http://h/', send_resolved: false}]}
- {name: pager, webhook_configs: [{url: 'http://h/'}]}";

const HOUR: u64 = 3600;

#[test]
fn the_report_lists_noisy_alerts_and_unused_routes_and_silences() {
    let flap = [("alertname", "Flap"), ("severity", "page")];
    let mut recording = Recording::begin(CONFIG, 6 * HOUR);
    recording.at(HOUR).fire(&flap).at(HOUR + 600).resolve(&flap);
    for round in 0..3 {
        let start = 4 * HOUR + round * 600;
        recording.at(start).fire(&flap).at(start + 100).resolve(&flap);
    }
    recording.silence("alertname=Muted", "ops", "used").silence("alertname=Typo", "ops", "=cmd");
    recording
        .fire(&[("alertname", "Muted")])
        .at(4 * HOUR + 2000)
        .resolve(&[("alertname", "Muted")]);
    recording
        .fire(&[("alertname", "=1+1\n"), ("n", "1")])
        .fire(&[("alertname", "=1+1\n"), ("n", "2")]);
    let hour = recording.at(5 * HOUR).hour_of_day();
    recording.at(6 * HOUR - 1);
    let directory = recording.stop();
    let history = format!("--history={}", directory.path().display());
    // POSIX zones in which the period is around 03:00 and around 15:00.
    let [night, day] = [21, 9].map(|shift| format!("--timezone=ZZZ{}", (hour + shift) % 24));
    let report = |words: &[&str]| {
        let Output { code, out, err } =
            ctl(directory.path(), &[&["report", &history], words].concat());
        assert_eq!((code, &*err), (0, ""));
        out
    };

    let json = json_of(report(&["--since=170m", &night, "-ojson"]).as_bytes());
    let row = |receiver, name, [sent, fired, short, flapping]: [u64; 4], change: i64| {
        json!({
            "receiver": receiver, "alertname": name, "notifications": sent, "atNight": sent, "failed": 0,
            "fired": fired, "shortLived": short, "flapping": flapping, "change": change,
        })
    };
    let rows = [
        row("pager", "Flap", [6, 3, 3, 1], 4),
        row("chat", "=1+1\n", [1, 2, 0, 0], 1),
        row("", "Muted", [0, 1, 0, 0], 0),
    ];
    assert_eq!(json["alerts"], json!(rows));
    assert_eq!(json["unusedRoutes"], json!([{"key": "{}/{team=\"gone\"}", "receiver": "pager"}]));
    assert_eq!(json["unusedSilences"].as_array().map(Vec::len), Some(1));
    assert_eq!(json["unusedSilences"][0]["matchers"], json!(["alertname=\"Typo\""]));

    // An alert that started firing before the period is not counted.
    assert_eq!(json_of(report(&["--since=30m", "-ojson"]).as_bytes())["alerts"], json!([]));

    let csv = report(&["--since=170m", &day, "--csv"]);
    assert!(csv.contains("\r\nalert,chat,'=1+1\\n,1,0,0,2,0,0,1,,,,,\r\n"), "{csv}");
    let marked = report(&["--since=170m", &day, "--csv", "--bom"]);
    assert!(csv.starts_with("kind,") && marked.starts_with("\u{feff}kind,"), "{marked}");
    let error = ctl(directory.path(), &["report", &history, "--bom"]).failure();
    assert!(error.contains("--bom needs --csv"), "{error}");
    // History does not cover the week before.
    let text = report(&[&day]);
    let line = text.lines().find(|line| line.contains("Flap ")).expect("a row");
    assert_eq!(
        Vec::from_iter(line.split_whitespace()),
        ["pager", "Flap", "8", "0", "0", "4", "3", "1", "unknown"]
    );
    assert!(text.contains("Note: the change is unknown") && text.contains("=1+1\\n"), "{text}");
    let Output { code, err, .. } =
        ctl(directory.path(), &["report", &history, "--since=3d", "--until=2d"]);
    assert!(code == 1 && err.contains("no record of this period; it begins later"), "{err}");
}
