//! Migration from Alertmanager's data directory, and back.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant, SystemTime},
};

use campana_tests::{
    cluster::free_address,
    drivers::{Launcher, Output, Program, built_program, tool},
    sink::Sink,
};

use crate::operations::wait;

const ALERTS: &[u8] = br#"[{"labels":{"alertname":"Told","job":"x"},
    "startsAt":"2026-01-01T00:00:00Z","endsAt":"2120-01-01T00:00:00Z"}]"#;
const SILENCE: &[u8] = br#"{"matchers":[{"name":"job","value":"a|b","isRegex":true},
    {"name":"team","value":"c","isRegex":false,"isEqual":false}],
    "startsAt":"2020-01-01T00:00:00Z","endsAt":"2120-01-01T00:00:00Z",
    "createdBy":"me","comment":"moves"}"#;

#[test]
#[ignore = "needs Alertmanager"]
fn campana_migrates_from_alertmanager_and_back() {
    moves(&built_program("campana"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_migrates_from_alertmanager_and_back() {
    moves(&built_program("campana-std"));
}

/// Follows docs/KUBERNETES.md: the export replaces the files of a member that is still running.
#[test]
#[ignore = "needs Alertmanager"]
fn the_rollback_of_a_member_and_a_second_migration_lose_and_revive_no_silence() {
    let (campana, homes) = (built_program("campana"), [(); 2].map(|()| campana_tests::tempdir()));
    let addresses = [(); 2].map(|()| free_address());
    let start = |executable: &Path, member: usize| {
        Launcher::new(executable, &homes[member])
            .config("{route: {receiver: r}, receivers: [{name: r}]}")
            .flags(["--data.retention=2s", "--data.maintenance-interval=1s"])
            .flags([format!("--cluster.listen-address={}", addresses[member])])
            .flags([format!("--cluster.peer={}", addresses[0])])
            .start()
    };
    let mut member = start(&tool("alertmanager"), 0);
    let old = add_silence(&member);
    assert_eq!(member.stop(), Ok(0));

    let (mut member, mut peer) = (start(&campana, 0), start(&campana, 1));
    wait("the peer has the imported silence", || silences(&peer).len() == 1);
    expire(&member, &old);
    wait("both forget it", || silences(&member).is_empty() && silences(&peer).is_empty());
    let ids = |it: &Program| {
        BTreeSet::from_iter(
            silences(it).iter().map(|it| it["id"].as_str().expect("an ID").to_owned()),
        )
    };
    let mut expected = BTreeSet::from([add_silence(&member)]);
    let export = ["--storage.path=data", "--storage.export=data"];
    Output::of(Command::new(&campana).current_dir(&homes[0]).args(export)).success();
    assert_eq!(member.stop(), Ok(0));

    let mut member = start(&tool("alertmanager"), 0);
    expected.insert(add_silence(&member));
    wait("the peer has Alertmanager's state", || ids(&peer).is_superset(&expected));
    assert_eq!((&ids(&member), &ids(&peer)), (&expected, &expected));
    assert_eq!(peer.stop(), Ok(0));

    let manual = include_str!("../../../docs/KUBERNETES.md");
    let script = manual.split("sh -c '").nth(1).and_then(|it| it.split('\'').next());
    let script = script.expect("the manual has it").replace("/alertmanager", "data");
    Output::of(Command::new("sh").current_dir(&homes[0]).args(["-c", &script])).success();
    assert_eq!(member.stop(), Ok(0));
    assert_eq!(ids(&start(&campana, 0)), expected);
}

#[test]
fn a_second_migration_reports_the_newer_files_that_it_skips() {
    let (directory, campana) = (campana_tests::tempdir(), built_program("campana"));
    let config = "{route: {receiver: r}, receivers: [{name: r}]}";
    let launcher = Launcher::new(&campana, &directory).config(config);
    assert_eq!(launcher.start().stop(), Ok(0));
    let later = SystemTime::now() + Duration::from_secs(3600);
    for (newer, older) in [("silences", "nflog"), ("nflog", "silences")] {
        for (name, at) in [(newer, later), (older, SystemTime::UNIX_EPOCH)] {
            let file = fs::File::create(directory.path().join("data").join(name));
            file.and_then(|it| it.set_len(1).and(it.set_modified(at))).expect("it is writable");
        }
        let log = launcher.start().log().join("\n");
        let has = |name| log.contains(&format!("data/{name} hint="));
        assert!(has(newer) && !has(older), "{log}");
        assert!(!log.contains("ERROR") && !log.contains("failed"), "{log}");
    }
}

fn moves(campana: &Path) {
    let alertmanager = tool("alertmanager");
    let sink = Sink::open().expect("a free port");
    let directory = campana_tests::tempdir();
    let text = format!(
        "global: {{resolve_timeout: 48h}}\n\
         route: {{receiver: hook, group_by: [alertname], group_wait: 20ms, group_interval: 1s, \
         repeat_interval: 24h}}\n\
         receivers: [{{name: hook, webhook_configs: [{{url: '{}'}}]}}]\n",
        sink.url()
    );
    let alertmanager = Launcher::new(&alertmanager, &directory).config(&text);
    let theirs = directory.path().join("data");
    let home = directory.path().join("home");

    // Alertmanager writes its files at shutdown.
    let mut program = alertmanager.start();
    post(&program, "/api/v2/silences", SILENCE);
    expire(&program, &add_silence(&program));
    post(&program, "/api/v2/alerts", ALERTS);
    wait_count(&sink, 1);
    // The log entry is written after the receiver responds.
    thread::sleep(Duration::from_millis(300));
    let before = silences(&program);
    assert_eq!(program.stop(), Ok(0));
    let files = || ["silences", "nflog"].map(|name| fs::read(theirs.join(name)).expect("written"));
    let originals = files();

    // campana imports the files, and logs that it did.
    let launcher = Launcher::new(campana, &directory).flags(["--dispatch.warm-up=0s"]);
    let mut program = launcher.start();
    for (file, entries) in [("silences", 2), ("nflog", 1)] {
        program.wait_lines(&[format!("file={file} entries={entries}").as_str()]);
    }
    assert_eq!(silences(&program), before);
    post(&program, "/api/v2/alerts", ALERTS);
    post(&program, "/api/v2/silences", SILENCE);
    thread::sleep(Duration::from_secs(3));
    assert_eq!(sink.count(), 1, "no duplicate is sent");
    let after = silences(&program);
    assert_eq!(after.len(), 3);
    assert_eq!(program.stop(), Ok(0));
    assert_eq!(files(), originals, "the originals are left alone");
    let mut program = launcher.start();
    assert!(!program.log().join("\n").contains("Imported"), "they are read once");
    assert!(!program.log().join("\n").contains("not imported again"));
    assert_eq!(silences(&program), after);
    program.kill();

    // Export the state and return to Alertmanager.
    let export = ["--storage.path=data", "--storage.export=home"];
    fs::create_dir(&home).expect("it is new");
    fs::write(home.join("silences"), "newer").expect("it is writable");
    for _ in 0..2 {
        Output::of(Command::new(campana).current_dir(&directory).args(export)).success();
        assert_eq!(fs::read(home.join("silences.replaced")).expect("a copy"), b"newer");
    }
    let program = alertmanager.path("--storage.path", &home).start();
    assert_eq!(silences(&program), after);
    post(&program, "/api/v2/alerts", ALERTS);
    thread::sleep(Duration::from_secs(3));
    assert_eq!(sink.count(), 1, "no duplicate is sent");
}

/// Creates a silence, and returns its ID.
fn add_silence(program: &Program) -> String {
    post(program, "/api/v2/silences", SILENCE).split('"').nth(3).expect("an ID").to_owned()
}

fn expire(program: &Program, id: &str) {
    let response = program.request("DELETE", &format!("/api/v2/silence/{id}"), b"");
    assert_eq!(response.expect("a response").status, 200);
}

fn post(program: &Program, path: &str, body: &[u8]) -> String {
    let response = program.request("POST", path, body).expect("a response");
    assert_eq!(response.status, 200, "{}", response.text());
    response.text()
}

/// Returns all silences in the order of their ids.
fn silences(program: &Program) -> Vec<serde_json::Value> {
    let response = program.request("GET", "/api/v2/silences", b"").expect("a response");
    let mut list: Vec<serde_json::Value> = serde_json::from_slice(&response.body).expect("JSON");
    list.sort_by_key(|silence| silence["id"].to_string());
    list
}

fn wait_count(sink: &Sink, count: usize) {
    let end = Instant::now() + Duration::from_secs(20);
    while sink.count() < count && Instant::now() < end {
        thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(sink.count(), count);
}
