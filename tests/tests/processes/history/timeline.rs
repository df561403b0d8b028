//! The timeline and the gaps, as `campanactl` prints them.

use std::path::Path;

use super::{DOWN, Output, ctl, recording::Recording};

const CONFIG: &str = "
route: {receiver: pager, group_by: [alertname], group_wait: 10s, group_interval: 1m}
receivers: [{name: pager, webhook_configs: [{url: 'http://h/'}]}]";

/// Returns the lines of the timeline without their times, with single spaces.
fn timeline(directory: &Path, words: &[&str]) -> Vec<String> {
    let history = format!("--history={}", directory.display());
    let Output { code, out, err } =
        ctl(directory, &[&["history", "show", &history, "--date.format=T"], words].concat());
    assert_eq!((code, &*err), (0, ""));
    out.lines().map(|line| line.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")).collect()
}

fn events(directory: &Path, words: &[&str]) -> Vec<String> {
    timeline(directory, words).into_iter().filter(|line| !line.starts_with("GAP")).collect()
}

#[test]
fn each_line_is_one_event_about_the_alert_that_was_asked_for() {
    let (a, b) = ([("alertname", "Disk"), ("host", "a")], [("alertname", "Disk"), ("host", "b")]);
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&a).fire(&b).fire(&[("alertname", "Odd"), ("v", "\u{1b}[2J\nx\ty")]);
    recording.at(5).annotate(&a, "new").at(20).resolve(&b).at(100);
    let directory = recording.stop();
    assert_eq!(
        events(directory.path(), &["host=b"]),
        [
            "FIRING Disk host=b",
            "delivered pager webhook[0]: firing Disk host=b, with 1 other alert (first notification)",
            "resolved Disk host=b",
            "delivered pager webhook[0]: resolved Disk host=b, with 1 other alert (some alerts resolved)",
        ]
    );
    let of_a = events(directory.path(), &["host=a"]);
    assert_eq!(of_a[..2], ["FIRING Disk host=a", "updated Disk host=a (annotations changed)"]);
    assert!(of_a[3].contains(": firing Disk host=a, with 1 other alert (some"), "{of_a:#?}");
    assert_eq!(events(directory.path(), &["Odd"])[0], "FIRING Odd v=\\u{1b}[2J\\nx\\ty");
}

#[test]
fn a_notification_is_named_after_its_most_severe_alert() {
    for critical in ["a", "b", "c"] {
        let mut recording = Recording::begin(CONFIG, 3600);
        for host in ["a", "b", "c"] {
            let severity = if host == critical { "critical" } else { "info" };
            recording.fire(&[("alertname", "Disk"), ("host", host), ("severity", severity)]);
        }
        recording.at(20);
        let lines = events(recording.stop().path(), &["Disk"]);
        let expected = format!(": firing Disk host={critical} severity=critical, with 2 other");
        assert!(lines[3].contains(&expected), "{lines:#?}");
    }
}

#[test]
fn an_alert_that_is_renewed_without_a_start_fires_once() {
    let mut recording = Recording::begin(CONFIG, 3600);
    for minute in 0..5 {
        recording.at(60 * minute).fire_for(&[("alertname", "Cron")], 90);
    }
    recording.at(600);
    let lines = events(recording.stop().path(), &["Cron"]);
    let kinds: Vec<&str> = lines.iter().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(kinds, ["FIRING", "delivered", "resolved", "delivered"], "{lines:#?}");
}

#[test]
fn a_fallback_notification_names_the_failed_receiver_and_does_not_change_the_alert() {
    let config = format!(
        "route: {{receiver: a}}
receivers:
- {{name: a, webhook_configs: [{{url: '{DOWN}'}}], on_failure: {{receiver: b, after: 1m}}}}
- {{name: b, log_configs: [{{}}]}}"
    );
    let mut recording = Recording::begin_with(&config, 900, |config| config);
    recording.fire(&[("alertname", "A")]).at(900);
    let lines = events(recording.stop().path(), &["A"]);
    let delivered = "delivered b log[0]: firing A, fallback for a (first notification)";
    assert!(lines.iter().any(|line| line == delivered), "{lines:#?}");
    assert!(!lines.iter().any(|line| line.starts_with("updated")), "{lines:#?}");
}

#[test]
fn every_command_reports_the_gaps() {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&[("alertname", "A")]).at(100).restart(200).fire(&[("alertname", "A")]);
    recording.at(400).crash(200).fire(&[("alertname", "A")]).at(700);
    let directory = recording.stop();
    let directory = directory.path();
    let causes = [
        "older records were deleted or never written",
        "the server was stopped, or ran without history",
        "the server crashed or was killed",
        "the server was stopped, or ran without history",
    ];
    let gaps = timeline(directory, &["Other"]);
    assert_eq!(gaps[..4], causes.map(|cause| format!("GAP no history until T: {cause}")));
    let (history, config) = (format!("--history={}", directory.display()), directory.join("c.yml"));
    std::fs::write(&config, CONFIG).expect("a file");
    let bundle = directory.join("b.campana");
    let [config, bundle] = [&config, &bundle].map(|path| path.to_str().expect("a plain path"));
    let commands: [&[&str]; 7] = [
        &["history", "export"],
        &["history", "test"],
        &["replay"],
        &["report"],
        &["report", "--csv"],
        &["what-if", config],
        &["bundle", bundle],
    ];
    for command in commands {
        let Output { code, out, err } = ctl(directory, &[command, &[&history]].concat());
        assert_eq!(code, 0, "{command:?}: {out}{err}");
        assert!(
            causes[1..].iter().all(|it| out.contains(it) || err.contains(it)),
            "{command:?}: {out}{err}"
        );
    }
    let Output { code, err, .. } = ctl(directory, &["replay", &history, "--since=5m"]);
    assert!(code == 1 && err.contains("history has no record of this period"), "{err}");
    for (words, error) in [
        (&["bundle", config][..], "it exists and is not a bundle"),
        (&["what-if", config, "--fail-if="], "--fail-if has no condition"),
        (&["history", "--since=1h", "--until=2h"], "--since must be before --until"),
    ] {
        let Output { code, err, .. } = ctl(directory, &[words, &[&history]].concat());
        assert!(code == 1 && err.contains(error), "{words:?}: {err}");
    }
    std::fs::remove_file(directory.join("campana.history.00000002")).expect("it is there");
    assert!(timeline(directory, &["Other"])[1].ends_with("a history file is damaged or missing"));
}
