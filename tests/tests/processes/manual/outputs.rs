//! The guides show what their commands really print on a terminal, apart from times and IDs. A line
//! with only an ellipsis stands for any lines.

use std::{
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{Timestamp, rfc3339::utc_millis};
use campana_tests::{
    drivers::{Launcher, Output, built_program},
    sink::Sink,
};
use serde_json::{Value, json};

use super::{Page, TIMEOUT, check, pages};

const ELLIPSIS: &str = "…";

/// The configuration of the guides that show none.
const TEAMS: &str = "
route: {receiver: team, group_by: [alertname], routes: [{matchers: [team=db], receiver: team-db}]}
receivers:
- {name: team, webhook_configs: [{url: SINK}]}
- {name: team-db, webhook_configs: [{url: SINK}]}
";

/// The configuration that the example of a test file is written for.
const TESTED: &str = "
route:
  receiver: chat
  routes:
  - {matchers: [severity=page], receiver: on-call}
  - {matchers: [team=db], receiver: db-chat, continue: true}
  - {matchers: [severity=info], receiver: archive}
receivers:
- {name: chat, webhook_configs: [{url: SINK}]}
- {name: on-call, webhook_configs: [{url: SINK}]}
- {name: db-chat, webhook_configs: [{url: SINK}]}
- {name: archive, webhook_configs: [{url: SINK}]}
";

fn page(name: &str) -> Page {
    pages().into_iter().find(|page| page.name == name).expect("the page exists")
}

fn disk_full() -> Value {
    json!({
        "labels": {"alertname": "DiskFull", "instance": "db1", "team": "db"},
        "annotations": {"summary": "Disk is 95% full"},
    })
}

/// Replaces the times and IDs of a line, and the padding of its columns.
fn normalized(line: &str) -> String {
    let words = Vec::from_iter(line.split_whitespace());
    let replaced = words.iter().enumerate().map(|(index, word)| {
        let consists_of = |others: &str| {
            word.chars().all(|letter| letter.is_ascii_hexdigit() || others.contains(letter))
        };
        match word.len() {
            33 | 36 if consists_of("-") => "ID",
            10 if consists_of("-") && word.contains('-') => "DATE",
            8 if consists_of(":") && word.contains(':') => "TIME",
            _ if matches!(words.get(index + 1), Some(&("ms:" | "ago"))) => "DURATION",
            _ => word,
        }
    });
    Vec::from_iter(replaced).join(" ")
}

fn is_shown_as(printed: &[String], shown: &[String]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((first, rest)) if first == ELLIPSIS => {
            (0..=printed.len()).any(|skipped| is_shown_as(&printed[skipped..], rest))
        }
        Some((first, rest)) => printed.first() == Some(first) && is_shown_as(&printed[1..], rest),
    }
}

fn run_on_terminal(home: &Path, command: &str) -> String {
    let client = built_program("campanactl");
    let path = format!("{}:/usr/bin:/bin", client.parent().expect("a directory").display());
    let mut script = Command::new("script");
    script.args(["-qec", command, "/dev/null"]).current_dir(home).env_clear();
    script.env("HOME", home).env("PATH", path).env("NO_COLOR", "1").env("TZ", "UTC");
    Output::of(&mut script).text()
}

/// Checks the outputs of a guide among some `files`. The first of those configures a server, which
/// has notified `alert`.
fn check_outputs(guide: &Page, files: &[(&str, &str)], mut alert: Value) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let sink = Sink::open().expect("a free port");
    for (name, text) in files {
        let text = text.replace("SINK", &format!("'{}'", sink.url()));
        fs::write(home.join(name), text).expect("the directory is writable");
    }
    let (config, _) = files[0];
    let launcher = Launcher::new(&built_program("campana"), home).exact_timing();
    let server = launcher.flags([format!("--config.file={config}")]).start();
    fs::create_dir_all(home.join(".config/amtool")).expect("the directory is writable");
    let defaults = format!("alertmanager.url: {}\nauthor: ann\n", server.url());
    fs::write(home.join(".config/amtool/config.yml"), defaults).expect("it is writable");

    // An alert that is older than `group_wait` is notified at once.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("later than 1970");
    let started_at = Timestamp::from_parts(now.as_secs().cast_signed() - 60, 0);
    alert["startsAt"] = utc_millis(started_at).into();
    let posted = server.request("POST", "/api/v2/alerts", json!([alert]).to_string().as_bytes());
    assert_eq!(posted.expect("it responds").status, 200);
    let deadline = Instant::now() + TIMEOUT;
    while !run_on_terminal(home, "campanactl history").contains("delivered") {
        assert!(Instant::now() < deadline, "{:#?}", server.log());
        thread::sleep(Duration::from_millis(100));
    }

    let lines = |text: &str| Vec::from_iter(text.trim().lines().map(normalized));
    let blocks = guide.blocks(&["console"]);
    assert!(blocks.len() >= 3, "{} shows too few results", guide.name);
    let mut problems = Vec::new();
    for example in blocks.iter().flat_map(|block| block.split("$ ").skip(1)) {
        let (command, shown) = example.split_once('\n').expect("a command has a line");
        let printed = run_on_terminal(home, &command.replace("http://HOST:19093", &server.url()));
        if !is_shown_as(&lines(&printed), &lines(shown)) {
            problems.push(format!("$ {command}\n{printed}"));
        }
    }
    check(&format!("{} shows other output than this", guide.name), &problems);
}

#[test]
fn getting_started_shows_real_output() {
    let guide = page("GETTING-STARTED.md");
    let alert = json!({
        "labels": {"alertname": "AlwaysFiring", "instance": "demo", "severity": "page"},
        "annotations": {"summary": "This alert always fires."},
    });
    check_outputs(&guide, &[("alertmanager.yml", guide.blocks(&["yaml"])[0])], alert);
}

#[test]
fn migrating_shows_real_output() {
    let guide = page("MIGRATING.md");
    let files = [("trial.yml", guide.blocks(&["yaml"])[0]), ("alertmanager.yml", TEAMS)];
    check_outputs(&guide, &files, disk_full());
}

#[test]
fn testing_configurations_shows_real_output() {
    let guide = page("TESTING-CONFIGS.md");
    let files = [
        ("alertmanager.yml", TESTED),
        ("new.yml", &TESTED.replace("severity=page", "severity=critical")),
        ("alerts.test.yml", guide.blocks(&["yaml"])[0]),
    ];
    check_outputs(&guide, &files, disk_full());
}

#[test]
fn troubleshooting_shows_real_output() {
    check_outputs(&page("TROUBLESHOOTING.md"), &[("alertmanager.yml", TEAMS)], disk_full());
}

#[test]
fn the_page_of_campanactl_shows_real_output() {
    check_outputs(&page("CAMPANACTL.md"), &[("alertmanager.yml", TEAMS)], disk_full());
}
