//! The timeline and the gaps, as `campanactl` prints them.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::drivers::Launcher;

use super::{DOWN, Output, TIMEOUT, ctl, recording::Recording};

campana_tests::on_both! {
    a_server_adds_all_current_mutes_and_a_response_stays_in_its_row,
}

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

const MUTING: &str = "
route:
  receiver: pager
  group_by: [alertname]
  group_wait: 10s
  group_interval: 1m
  routes:
  - {matchers: [env=staging], mute_time_intervals: [always]}
  - {matchers: [env=lab], active_time_intervals: [past]}
time_intervals:
- {name: always, time_intervals: [{}]}
- {name: past, time_intervals: [{years: ['1999']}]}
inhibit_rules: [{source_matchers: [alertname=Rack], target_matchers: [rack=r1]}]
receivers: [{name: pager, webhook_configs: [{url: 'http://h/'}]}]";

/// Returns the lines about mutes, without the IDs of silences.
fn mutes(history: &Path, words: &[&str]) -> Vec<String> {
    let (flag, directory) = (format!("--history={}", history.display()), campana_tests::tempdir());
    let words = [&["history", &flag, "--date.format=T"], words].concat();
    let Output { code, out, err } = ctl(directory.path(), &words);
    assert_eq!((code, &*err), (0, ""));
    let lines = out.lines().filter_map(|line| {
        let words = Vec::from_iter(line.split(" (silence ").next()?.split_whitespace().skip(1));
        ["muted", "inhibited", "silenced"].contains(words.first()?).then(|| words.join(" "))
    });
    lines.collect()
}

#[test]
fn mutes_are_named_even_if_they_began_before_the_period_or_the_bundle() {
    let mut recording = Recording::begin(MUTING, 7200);
    recording.silence("team=db", "ann", "upgrade").at(5);
    recording.fire(&[("alertname", "Slow"), ("env", "staging"), ("team", "db")]);
    recording.fire(&[("alertname", "Lab"), ("env", "lab")]);
    recording.fire(&[("alertname", "Disk"), ("rack", "r1")]).at(100);
    recording.fire(&[("alertname", "Rack")]).fire(&[("alertname", "Fan"), ("rack", "r1")]);
    recording.at(300);
    let since = recording.since_now();
    recording.at(400).resolve(&[("alertname", "Rack")]).at(600);
    let since_lifted = recording.since_now();
    recording.at(4000).fire(&[("alertname", "Late"), ("team", "db")]).at(4100);
    let directory = recording.stop();
    let (directory, bundle) = (directory.path(), directory.path().join("b.campana"));
    let history = format!("--history={}", directory.display());
    let path = bundle.to_str().expect("a plain path");
    assert_eq!(ctl(directory, &["bundle", path, &history, &since]).code, 0);
    let slow = [
        "muted Slow env=staging team=db by always, for the receiver pager",
        "silenced Slow env=staging team=db until T by ann: upgrade",
    ];
    for (history, since) in [(directory, "--since=1d"), (directory, &since), (&bundle, &since)] {
        for (selector, expected) in [
            ("Slow", &slow[..]),
            ("env=lab", &["muted Lab env=lab outside past, for the receiver pager"]),
            ("Disk", &["inhibited Disk rack=r1 by Rack"]),
            ("Rack", &[]),
            ("Late", &[]),
        ] {
            let mut found = mutes(history, &[selector, since]);
            found.sort();
            assert_eq!(found, expected, "{selector} {since} in {history:?}");
        }
    }
    assert_eq!(mutes(directory, &["Fan", &since]), ["inhibited Fan rack=r1 by Rack"]);
    assert_eq!(mutes(directory, &["Fan", &since_lifted]), [""; 0]);
    assert_eq!(mutes(directory, &["Lab", "--receiver=other"]), [""; 0]);
}

#[test]
fn a_mute_is_named_again_if_its_cause_or_the_firing_changes() {
    let [disk, fan] = ["Disk", "Fan"].map(|name| [("alertname", name), ("rack", "r1")]);
    let [old, new] = ["old", "new"].map(|unit| [("alertname", "Rack"), ("unit", unit)]);
    let mut recording = Recording::begin(MUTING, 3600);
    recording.silence("alertname=Disk", "ann", "upgrade").fire(&disk).at(100);
    recording.fire(&old).fire(&fan).at(300).resolve(&fan).at(301).fire(&fan).at(500);
    recording.fire(&new).resolve(&old).at(900).resolve(&disk).resolve(&fan).at(1200);
    let directory = recording.stop();
    assert_eq!(
        mutes(directory.path(), &["Disk"]),
        [
            "silenced Disk rack=r1 until T by ann: upgrade",
            "inhibited Disk rack=r1 by Rack old",
            "inhibited Disk rack=r1 by Rack new",
        ]
    );
    assert_eq!(
        mutes(directory.path(), &["Fan"]),
        ["old", "old", "new"].map(|unit| format!("inhibited Fan rack=r1 by Rack {unit}"))
    );
}

#[test]
fn a_mute_from_an_earlier_file_is_named() {
    let mut recording = Recording::begin(MUTING, 30 * 3600);
    recording.fire(&[("alertname", "Rack")]).fire(&[("alertname", "Disk"), ("rack", "r1")]);
    recording.at(29 * 3600).fire(&[("alertname", "Other")]).at(29 * 3600 + 600);
    let since = recording.since_now();
    recording.at(29 * 3600 + 900);
    let found = mutes(recording.stop().path(), &["Disk", &since]);
    assert_eq!(found, ["inhibited Disk rack=r1 by Rack"]);
}

fn a_server_adds_all_current_mutes_and_a_response_stays_in_its_row(executable: &Path) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}/", listener.local_addr().expect("an address"));
    thread::spawn(move || {
        for mut stream in listener.incoming().take(10).flatten() {
            let mut lines = BufReader::new(stream.try_clone().expect("a socket")).lines();
            lines.next();
            let response =
                "HTTP/1.1 400 No\r\nConnection: close\r\nContent-Length: 6\r\n\r\na\nb\tc\n";
            stream.write_all(response.as_bytes()).ok();
            // Unread input would reset the connection.
            lines.map_while(Result::ok).for_each(drop);
        }
    });
    let directory = campana_tests::tempdir();
    let config = MUTING.replace("http://h/", &url).replace("10s", "1s");
    let program = Launcher::new(executable, directory.path()).config(&config).start();
    let alerts = br#"[{"labels": {"alertname": "Rack"}},
        {"labels": {"alertname": "Disk", "rack": "r1", "env": "staging"}}]"#;
    assert_eq!(program.request("POST", "/api/v2/alerts", alerts).expect("a response").status, 200);
    let server = format!("--alertmanager.url={}", program.url());
    let wait_for = |words: &[&str], part: &str| {
        let until = Instant::now() + TIMEOUT;
        loop {
            let Output { out, .. } = ctl(directory.path(), &[words, &[&server]].concat());
            if out.contains(part) {
                break out;
            }
            assert!(Instant::now() < until, "{part} is not in {out}");
            thread::sleep(Duration::from_millis(100));
        }
    };
    let out = wait_for(&["history", "Disk"], "  inhibited  ");
    for cause in ["inhibited by Rack", "muted by always, for the receiver pager"] {
        assert!(out.contains(&format!("Disk env=staging rack=r1 is {cause}\n")), "{out}");
    }
    for words in [&["history", "Rack"][..], &["receiver", "show"], &["receiver", "test", "pager"]] {
        wait_for(words, "a\\nb\\tc");
    }
}

#[test]
fn every_command_reports_the_gaps() {
    let mut recording = Recording::begin(CONFIG, 3600);
    recording.fire(&[("alertname", "A")]).at(100).restart(200).fire(&[("alertname", "A")]);
    recording.at(400).crash(200).fire(&[("alertname", "A")]).at(700);
    let directory = recording.stop();
    let directory = directory.path();
    let causes = [
        "history begins then",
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
    std::fs::remove_file(directory.join("campana.history.00000001")).expect("it is there");
    assert_eq!(
        timeline(directory, &["Other"])[0],
        "GAP no history until T: older records were deleted"
    );
}
