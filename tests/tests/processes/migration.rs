//! Migration from Alertmanager's data directory, and back.

mod second;

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{Stamp, Timestamp, rfc3339};
use campana_storage::persist::{self, Saved};
use campana_tests::{
    cluster::free_address,
    drivers::{Launcher, Output, Program, built_program, tool},
    scenario::Behaviour,
    sink::Sink,
};
use serde_json::json;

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

/// Follows docs/KUBERNETES.md: only the program changes.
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
    let start_alertmanager = || {
        let member = start(&tool("alertmanager"), 0);
        // It serves requests before it catches SIGTERM. The loop that reloads begins after that.
        post(&member, "/-/reload", b"");
        member
    };
    let mut member = start_alertmanager();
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
    assert_eq!(member.stop(), Ok(0));

    let mut member = start_alertmanager();
    expected.insert(add_silence(&member));
    wait("the peer has Alertmanager's state", || ids(&peer).is_superset(&expected));
    assert_eq!((&ids(&member), &ids(&peer)), (&expected, &expected));
    assert_eq!(peer.stop(), Ok(0));

    assert_eq!(member.stop(), Ok(0));
    assert_eq!(ids(&start(&campana, 0)), expected);
}

/// Returns a launcher for the directory `name`.
fn plain(executable: &Path, directory: &Path, name: &str) -> Launcher {
    Launcher::new(executable, directory)
        .config("{route: {receiver: r}, receivers: [{name: r}]}")
        .path("--storage.path", &directory.join(name))
}

/// Like [`plain`], but expired silences are forgotten after 2 s.
fn forgetful(executable: &Path, directory: &Path, name: &str) -> Launcher {
    plain(executable, directory, name)
        .flags(["--data.retention=2s", "--data.maintenance-interval=1s"])
}

#[test]
fn a_start_merges_no_forgotten_silence_and_keeps_the_others_through_a_crash() {
    let (directory, campana) = (campana_tests::tempdir(), built_program("campana"));
    let (directory, file) = (directory.path(), directory.path().join("data/silences"));
    let [own, other] = ["data", "other"].map(|name| forgetful(&campana, directory, name));
    // Another server and its export stand in for Alertmanager.
    let run_alertmanager = || {
        let mut server = other.start();
        let id = add_silence(&server);
        assert_eq!(server.stop(), Ok(0));
        let export = ["--storage.path=other", "--storage.export=data"];
        Output::of(Command::new(&campana).current_dir(directory).args(export)).success();
        id
    };
    let has = |bytes: &[u8], id: &str| String::from_utf8_lossy(bytes).contains(id);
    let old = run_alertmanager();
    let stale = fs::read(&file).expect("exported");
    let mut server = own.start();
    expire(&server, &old);
    let kept = add_silence(&server);
    wait("the file follows a running server", || {
        let bytes = fs::read(&file).expect("it is replaced atomically");
        has(&bytes, &kept) && !has(&bytes, &old)
    });
    assert_eq!(server.stop(), Ok(0));
    assert_eq!(fs::read(directory.join("data/silences.original")).expect("kept"), stale);

    // An earlier release leaves a stale file, and no copy.
    fs::remove_file(directory.join("data/silences.original")).expect("it exists");
    let new = run_alertmanager();
    assert!(has(&fs::read(&file).expect("exported"), &old));
    let mut server = own.clone().flags(["--no-storage.journal"]).start();
    server.wait_lines(&["Imported", "file=silences entries=1"]);
    server.kill();
    fs::write(&file, "damaged").expect("writable");
    let server = own.start();
    server.wait_lines(&["level=WARN", "Reading Alertmanager's file failed"]);
    let ids = BTreeSet::from_iter(silences(&server).iter().map(|it| it["id"].to_string()));
    assert_eq!(ids, BTreeSet::from([kept, new].map(|id| format!("{id:?}"))));
}

campana_tests::on_both! {
    a_file_that_another_process_writes_is_merged_and_stays_current,
    a_change_of_silences_reaches_the_file_without_a_checkpoint,
}

fn has_silence(file: &Path, id: &str) -> bool {
    fs::read(file).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(id))
}

fn a_file_that_another_process_writes_is_merged_and_stays_current(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (directory, file) = (directory.path(), directory.path().join("data/silences"));
    // Another server and its export stand in for an Alertmanager that shuts down late. Its
    // silences are older than campana's state.
    let theirs = ["first", "second"].map(|name| {
        let mut other = plain(executable, directory, name).start();
        let id = add_silence(&other);
        assert_eq!(other.stop(), Ok(0));
        (id, [format!("--storage.path={name}"), "--storage.export=data".into()])
    });
    let [(created, create), (replaced, replace)] = theirs;
    let write = |flags| Output::of(Command::new(executable).current_dir(directory).args(flags));
    let launcher = plain(executable, directory, "data");
    assert_eq!(launcher.start().stop(), Ok(0));
    let mut server = launcher.start();
    write(create).success();
    let own = add_silence(&server);
    wait("the updates continue", || has_silence(&file, &own) && has_silence(&file, &created));
    assert_eq!(silences(&server).len(), 2);

    write(replace).success();
    assert_eq!(server.stop(), Ok(0));
    assert!([&own, &created, &replaced].iter().all(|id| has_silence(&file, id)));
    assert!(!server.log().join("\n").contains("level=ERROR"), "{:#?}", server.log());
    fs::remove_file(&file).expect("it exists");
    assert_eq!(silences(&launcher.start()).len(), 3, "the last checkpoint has all");
}

fn a_change_of_silences_reaches_the_file_without_a_checkpoint(executable: &Path) {
    let directory = campana_tests::tempdir();
    let [file, nflog] = ["silences", "nflog"].map(|name| directory.path().join("data").join(name));
    fs::create_dir(directory.path().join("data")).expect("it is new");
    fs::write(&file, "").expect("writable");
    let server = plain(executable, directory.path(), "data").start();
    wait("the start has written both files", || nflog.exists());
    let id = add_silence(&server);
    wait("the file has the silence", || has_silence(&file, &id));
    let active = fs::read(&file).expect("it is replaced atomically");
    expire(&server, &id);
    wait("the file has its end", || fs::read(&file).is_ok_and(|bytes| bytes != active));
}

/// Makes the `nflog` of a data directory look as if Alertmanager had written it.
fn remove_seal(data: &Path) {
    let [_, (.., seal)] = persist::export(&Saved::default(), Duration::ZERO);
    let bytes = fs::read(data.join("nflog")).expect("exported");
    fs::write(data.join("nflog"), bytes.strip_suffix(&*seal).expect("sealed")).expect("writable");
}

#[test]
fn a_running_server_keeps_a_first_export_into_its_directory_current() {
    let (directory, campana) = (campana_tests::tempdir(), built_program("campana"));
    let mut server = plain(&campana, directory.path(), "data").start();
    let export = ["--storage.path=data", "--storage.export=data"];
    Output::of(Command::new(&campana).current_dir(&directory).args(export)).success();
    let later = add_silence(&server);
    assert_eq!(server.stop(), Ok(0));
    let file = fs::read(directory.path().join("data/silences")).expect("exported");
    assert!(String::from_utf8_lossy(&file).contains(&later));
}

#[test]
fn a_start_while_alertmanager_has_the_port_loses_no_silence() {
    let (directory, campana) = (campana_tests::tempdir(), built_program("campana"));
    let directory = directory.path();
    let [own, other] = ["data", "other"].map(|name| forgetful(&campana, directory, name));
    // Another server and its export stand in for Alertmanager, whose file lacks its last change.
    fs::create_dir(directory.join("data")).expect("it is new");
    fs::write(directory.join("data/silences"), "").expect("writable");
    let mut server = other.start();
    let id = add_silence(&server);
    let same_port = own.clone().flags([format!("--web.listen-address={}", server.address())]);
    assert!(same_port.try_start().expect_err("the port is taken").contains("in use"));
    assert_eq!(server.stop(), Ok(0));
    let export = ["--storage.path=other", "--storage.export=data"];
    Output::of(Command::new(&campana).current_dir(directory).args(export)).success();
    let kept = silences(&own.start());
    assert!(kept.len() == 1 && kept[0]["id"] == id, "{kept:?}");
}

#[test]
#[ignore = "needs Alertmanager"]
fn a_silence_that_alertmanager_has_expired_and_forgotten_stays_away() {
    let directory = campana_tests::tempdir();
    let [alertmanager, campana] = [tool("alertmanager"), built_program("campana")]
        .map(|executable| forgetful(&executable, directory.path(), "data"));
    // Alertmanager leaves an empty file if it has no silences.
    fs::create_dir(directory.path().join("data")).expect("it is new");
    fs::write(directory.path().join("data/silences"), "").expect("writable");
    let mut server = campana.start();
    let [ended, kept] = [(); 2].map(|()| add_silence(&server));
    assert_eq!(server.stop(), Ok(0));
    let mut server = alertmanager.start();
    expire(&server, &ended);
    wait("Alertmanager forgets it", || silences(&server).len() == 1);
    assert_eq!(server.stop(), Ok(0));
    let left = silences(&campana.start());
    assert!(left.len() == 1 && left[0]["id"] == kept, "{left:?}");
}

/// Runs a server that gets `alerts` and notifies `hook` of `Source`. Then another one resolves that
/// alert, without reaching `pager`, and stands in for Alertmanager. Returns the launcher for the
/// second migration.
fn roll_back_until_source_resolves(
    directory: &Path,
    config: &str,
    hook: &Sink,
    alerts: impl FnOnce(&Program),
) -> Launcher {
    let campana = built_program("campana");
    let launcher =
        |name| plain(&campana, directory, name).config(config).flags(["--dispatch.warm-up=0s"]);
    let mut server = launcher("data").start();
    alerts(&server);
    wait_count(hook, 1);
    assert_eq!(server.stop(), Ok(0));

    let without_pager = config.replace("{receiver: pager}", "");
    let mut server = launcher("other").config(&without_pager).start();
    post_until(&server, "Source", SystemTime::now() + Duration::from_hours(2));
    wait_count(hook, 2);
    post_until(&server, "Source", SystemTime::now());
    wait_count(hook, 3);
    assert_eq!(server.stop(), Ok(0));
    let export = ["--storage.path=other", "--storage.export=data"];
    Output::of(Command::new(&campana).current_dir(directory).args(export)).success();
    remove_seal(&directory.join("data"));
    launcher("data")
}

#[test]
fn the_expired_targets_of_a_source_that_ended_during_a_rollback_are_not_notified() {
    let (directory, hook) = (campana_tests::tempdir(), Sink::open().expect("a free port"));
    let config = format!(
        "route: {{receiver: hook, group_by: [alertname], group_wait: 20ms, group_interval: 1s}}\n\
         inhibit_rules: [{{source_matchers: [alertname=Source]}}]\n\
         receivers: [{{name: hook, webhook_configs: [{{url: '{}'}}]}}]\n",
        hook.url()
    );
    let mut expires_at = SystemTime::now();
    let launcher = roll_back_until_source_resolves(directory.path(), &config, &hook, |server| {
        let later = SystemTime::now() + Duration::from_hours(2);
        post_until(server, "Source", later);
        post_until(server, "Valid", later);
        wait_count(&hook, 1);
        expires_at = SystemTime::now() + Duration::from_secs(3);
        post_until(server, "Expired", expires_at);
    });
    thread::sleep(expires_at.duration_since(SystemTime::now()).unwrap_or_default());

    // The second run has no more trace of the source.
    for _ in 0..2 {
        let mut server = launcher.start();
        wait_count(&hook, 4);
        assert_eq!(alert_names(&server), ["Valid"]);
        assert_eq!(server.stop(), Ok(0));
    }
    assert_eq!(hook.count(), 4, "only the target that still fires is notified");
}

#[test]
fn a_pending_alert_whose_end_alertmanager_shows_is_neither_sent_nor_abandoned() {
    let directory = campana_tests::tempdir();
    let [hook, pager] = [(); 2].map(|()| Sink::open().expect("a free port"));
    let config = format!(
        "route: {{receiver: hook, group_wait: 20ms, group_interval: 1s, \
         routes: [{{receiver: hook, continue: true}}, {{receiver: pager}}]}}\n\
         receivers: [{{name: hook, webhook_configs: [{{url: '{}'}}]}}, \
         {{name: pager, webhook_configs: [{{url: '{}'}}]}}]\n",
        hook.url(),
        pager.url()
    );
    pager.behave(Behaviour::Responds(503));
    let launcher = roll_back_until_source_resolves(directory.path(), &config, &hook, |server| {
        post_until(server, "Source", SystemTime::now() + Duration::from_hours(2));
        server.wait_lines(&["Notify attempt failed", "receiver=pager"]);
    });
    pager.behave(Behaviour::Responds(200));
    let refused = pager.count();

    let mut server = launcher.start();
    assert!(alert_names(&server).is_empty());
    post_until(&server, "Later", SystemTime::now() + Duration::from_hours(2));
    wait_count(&pager, refused + 1);
    assert_eq!(server.stop(), Ok(0));
    let last = pager.received().pop().expect("counted");
    assert!(!String::from_utf8_lossy(&last.body).contains("Source"));
    assert!(!server.log().join("\n").contains("abandoned"), "{:#?}", server.log());
}

#[test]
fn an_acknowledgement_ends_for_the_alerts_that_ended_during_a_rollback() {
    let (directory, hook) = (campana_tests::tempdir(), Sink::open().expect("a free port"));
    let config = format!(
        "route: {{receiver: hook, group_by: [alertname], group_wait: 20ms, group_interval: 1s, \
         routes: [{{matchers: [alertname=Other], receiver: nobody}}]}}\n\
         inhibit_rules: [{{source_matchers: [alertname=Source]}}]\n\
         receivers: [{{name: hook, webhook_configs: [{{url: '{}'}}]}}, {{name: nobody}}]\n",
        hook.url()
    );
    let mut expires_at = SystemTime::now();
    let launcher = roll_back_until_source_resolves(directory.path(), &config, &hook, |server| {
        for (name, valid_seconds) in [("Source", 7200), ("Other", 7200), ("Expired", 5)] {
            expires_at = SystemTime::now() + Duration::from_secs(valid_seconds);
            post_until(server, name, expires_at);
            wait_count(&hook, 1);
            let matcher = json!({"name": "alertname", "value": name, "isRegex": false});
            let body = json!({"createdBy": name, "matchers": [matcher]});
            post(server, "/api/v2/acknowledgements", body.to_string().as_bytes());
        }
    });
    thread::sleep(expires_at.duration_since(SystemTime::now()).unwrap_or_default());

    // The second run has no more trace of the alerts.
    for _ in 0..2 {
        let mut server = launcher.start();
        let response = server.request("GET", "/api/v2/acknowledgements", b"").expect("a response");
        let all: Vec<serde_json::Value> = serde_json::from_slice(&response.body).expect("JSON");
        let active = all.iter().filter(|listed| listed["status"]["state"] == "active");
        assert_eq!(Vec::from_iter(active.map(|listed| &listed["createdBy"])), ["Other"]);
        assert_eq!(server.stop(), Ok(0));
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
    let files = |ending: &str| {
        let read = |name| fs::read(theirs.join(format!("{name}{ending}"))).expect("written");
        ["silences", "nflog"].map(read)
    };
    let originals = files("");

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
    assert_eq!(files(".original"), originals, "the originals are kept");
    let mut program = launcher.start();
    assert!(!program.log().join("\n").contains("Imported"), "nothing has changed");
    assert_eq!(silences(&program), after);
    program.kill();

    // Alertmanager runs on the same directory, and campana takes over what it has sent.
    let mut program = alertmanager.start();
    assert_eq!(silences(&program), after);
    let other = String::from_utf8_lossy(ALERTS).replace("Told", "Other");
    post(&program, "/api/v2/alerts", ALERTS);
    post(&program, "/api/v2/alerts", other.as_bytes());
    wait_count(&sink, 2);
    let resolved = String::from_utf8_lossy(ALERTS).replace("2120-01-01", "2026-01-02");
    post(&program, "/api/v2/alerts", resolved.as_bytes());
    wait_count(&sink, 3);
    thread::sleep(Duration::from_millis(300));
    assert_eq!(program.stop(), Ok(0));
    let mut program = launcher.start();
    program.wait_lines(&["Imported", "file=nflog entries=2"]);
    program.wait_lines(&["Dropped stored alerts", "count=1"]);
    post(&program, "/api/v2/alerts", other.as_bytes());
    thread::sleep(Duration::from_secs(3));
    assert_eq!(sink.count(), 3, "no duplicate is sent");
    assert_eq!(program.stop(), Ok(0));
    assert_eq!(files(".original"), originals, "the originals are kept once");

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
    post(&program, "/api/v2/alerts", other.as_bytes());
    thread::sleep(Duration::from_secs(3));
    assert_eq!(sink.count(), 3, "no duplicate is sent");
}

#[test]
fn an_export_names_the_pages_that_alertmanager_will_not_send() {
    let (directory, campana) = (campana_tests::tempdir(), built_program("campana"));
    let [up, down] = [(); 2].map(|()| Sink::open().expect("a free port"));
    down.behave(Behaviour::Responds(500));
    let receiver =
        |name, sink: &Sink| json!({"name": name, "webhook_configs": [{"url": sink.url()}]});
    let config = json!({
        "route": {"receiver": "pager", "group_by": ["alertname"], "group_wait": "0s",
            "routes": [{"matchers": ["alertname=Delivered"], "receiver": "chat"},
                {"matchers": ["alertname=Stepped"], "receiver": "chat"},
                {"matchers": ["alertname=OnCall"], "receiver": "duty"}]},
        "receivers": [receiver("chat", &up), receiver("pager", &down), {"name": "duty"}],
    });
    let rotation = json!({"from": "2020-01-06", "every": "1d", "people": ["ann"]});
    let extensions = json!({
        "people": [{"name": "ann", "via": {"push": "ann-push"}}],
        "schedules": [{"name": "db", "location": "UTC", "fallback": "chat",
            "rotations": [rotation]}],
        "receivers": [receiver("ann-push", &down),
            {"name": "duty", "on_call": {"schedule": "db", "via": "push"}}],
        "escalations": [{"receiver": "chat", "matchers": ["alertname=Stepped"],
            "steps": [{"after": "1s", "receiver": "pager"}]}],
    });
    fs::write(directory.path().join("more.yml"), extensions.to_string()).expect("writable");
    let launcher = Launcher::new(&campana, &directory).config(&config.to_string());
    let mut server =
        launcher.flags(["--dispatch.warm-up=0s", "--config.extensions-file=more.yml"]).start();
    for name in ["Delivered", "Ended", "Firing", "OnCall"] {
        post_until(&server, name, SystemTime::now() + Duration::from_hours(1));
        let label = format!(r#""alertname":"{name}""#);
        wait("the page is due", || {
            let mut all = up.received().into_iter().chain(down.received());
            all.any(|sent| String::from_utf8_lossy(&sent.body).contains(&label))
        });
    }
    post(&server, "/api/v2/alerts", br#"[{"labels": {"alertname": "Once"}}]"#);
    post_until(&server, "Stepped", SystemTime::now() + Duration::from_hours(1));
    for name in ["Once", "Stepped"] {
        wait("the page is due", || {
            down.received().iter().any(|sent| String::from_utf8_lossy(&sent.body).contains(name))
        });
    }
    for name in ["Delivered", "Ended"] {
        post_until(&server, name, SystemTime::now());
    }
    assert_eq!(server.stop(), Ok(0));
    let export = ["--storage.path=data", "--storage.export=data"];
    let output = Output::of(Command::new(&campana).current_dir(&directory).args(export));
    let named = Vec::from_iter(output.err.lines().filter(|line| line.contains("will not send")));
    assert_eq!((output.code, named.len()), (0, 4), "{output:?}");
    assert!(named[0].contains("receiver=ann-push") && named[0].contains("OnCall"), "{named:?}");
    assert!(named[1].contains("receiver=pager") && named[1].contains("Ended"), "{named:?}");
    assert!(named[2].contains("receiver=pager") && named[2].contains("Once"), "{named:?}");
    assert!(named[3].contains("receiver=pager") && named[3].contains("Stepped"), "{named:?}");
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

fn post_until(program: &Program, name: &str, end: SystemTime) {
    let end = Timestamp::EPOCH + end.duration_since(UNIX_EPOCH).expect("after 1970");
    let mut ends_at = String::new();
    rfc3339::write_millis(&mut ends_at, Stamp::utc(end));
    let body = json!([{"labels": {"alertname": name}, "endsAt": ends_at}]);
    post(program, "/api/v2/alerts", body.to_string().as_bytes());
}

fn alert_names(program: &Program) -> Vec<serde_json::Value> {
    let response = program.request("GET", "/api/v2/alerts", b"").expect("a response");
    let alerts: Vec<serde_json::Value> = serde_json::from_slice(&response.body).expect("JSON");
    alerts.iter().map(|alert| alert["labels"]["alertname"].clone()).collect()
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
