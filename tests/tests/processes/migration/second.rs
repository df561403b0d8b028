//! A second migration, after rollbacks of seconds and of days to the real Alertmanager.

use campana_tests::shim::Shim;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::*;

campana_tests::on_both! {
    a_short_rollback_forgets_only_what_has_ended: "needs Alertmanager",
    a_rollback_of_days_keeps_only_what_is_known_to_fire: "needs Alertmanager",
    a_rollback_after_a_crash_has_the_last_silences: "needs Alertmanager",
    the_last_silences_of_an_overlapping_alertmanager_are_kept: "needs Alertmanager",
    an_overlap_before_a_crash_is_no_second_migration: "needs Alertmanager",
    a_rollback_of_seconds_after_a_crash_revives_nothing: "needs Alertmanager",
    a_job_counts_from_the_last_of_two_rollbacks: "needs Alertmanager",
    a_short_rollback_keeps_an_alert_that_alertmanager_has_omitted: "needs Alertmanager",
    the_step_after_a_long_rollback_opens_an_incident_and_closes_the_old_one: "needs Alertmanager",
    a_failed_update_of_the_silences_is_repeated,
    an_export_does_not_hide_a_rollback: "needs Alertmanager",
    a_downtime_of_days_with_an_export_is_no_second_migration,
}

const DAYS: i64 = 3 * 86_400;
const NAMES: [&str; 4] = ["Firing", "Ended", "Unknown", "Pending"];

/// A directory in which campana has notified `Firing`, `Ended` and `Unknown`, and has a pending
/// page for `Pending`. It also has a page by hand, a job that works and one that has failed.
struct Site {
    directory: TempDir,
    hook: Sink,
    pager: Sink,
    campana: Launcher,
}

impl Site {
    /// Runs campana with its clock this many seconds in the past, and stops it.
    fn left(executable: &Path, ago: i64) -> Self {
        let directory = campana_tests::tempdir();
        let [hook, pager] = [(); 2].map(|()| Sink::open().expect("a free port"));
        let receiver =
            |name, sink: &Sink| json!({"name": name, "webhook_configs": [{"url": sink.url()}]});
        let config = json!({
            "route": {"receiver": "hook", "group_by": ["..."], "group_wait": "20ms",
                "group_interval": "1s", "repeat_interval": "1w",
                "routes": [{"matchers": ["alertname=Pending"], "receiver": "pager"}]},
            "receivers": [receiver("hook", &hook), receiver("pager", &pager)],
        });
        let jobs = "heartbeats: [{name: works, timeout: 1h}, {name: fails, timeout: 1h}]";
        fs::write(directory.path().join("more.yml"), jobs).expect("writable");
        fs::create_dir(directory.path().join("data")).expect("it is new");
        fs::write(directory.path().join("data/nflog"), "").expect("writable");
        let campana = Launcher::new(executable, &directory).config(&config.to_string());
        let campana = campana.flags(["--dispatch.warm-up=0s", "--config.extensions-file=more.yml"]);

        let shim = Shim::new().expect("a directory");
        shim.step_clock(-ago);
        pager.behave(Behaviour::Responds(503));
        let mut server = shim.apply(campana.clone(), directory.path()).start();
        NAMES.iter().for_each(|name| post_firing(&server, name));
        post(&server, "/api/v2/heartbeats/works", b"");
        post(&server, "/api/v2/heartbeats/fails/fail", b"");
        let page = json!({"receiver": "hook", "summary": "help", "createdBy": "ann"});
        post(&server, "/api/v2/pages", page.to_string().as_bytes());
        wait_count(&hook, 5);
        server.wait_lines(&["Notify attempt failed", "receiver=pager"]);
        assert_eq!(server.stop(), Ok(0));
        pager.behave(Behaviour::Responds(200));
        Self { directory, hook, pager, campana }
    }

    /// Lets Alertmanager resolve `Ended`, and notify `Firing` again.
    fn roll_back(&self) {
        let mut server = Launcher::new(&tool("alertmanager"), &self.directory).start();
        // It serves requests before it catches SIGTERM. The loop that reloads begins after that.
        post(&server, "/-/reload", b"");
        post_until(&server, "Ended", SystemTime::now());
        post_until(&server, "Firing", SystemTime::now());
        wait_count(&self.hook, 7);
        post_firing(&server, "Firing");
        wait_count(&self.hook, 8);
        // The log entry is written after the receiver responds.
        thread::sleep(Duration::from_millis(300));
        assert_eq!(server.stop(), Ok(0));
    }

    /// Starts campana, and waits until an alert has shown that the due notifications are sent.
    /// Returns it with the names of the other alerts, sorted.
    fn resume(&self, marker: &str) -> (Program, Vec<String>) {
        let server = self.campana.start();
        thread::sleep(Duration::from_secs(2));
        post_firing(&server, marker);
        wait("the marker is notified", || notified(&self.hook, marker) == 1);
        let names = alert_names(&server).into_iter();
        let mut names = Vec::from_iter(names.filter_map(|name| name.as_str().map(str::to_owned)));
        names.retain(|name| NAMES.contains(&&**name));
        names.sort();
        (server, names)
    }
}

fn post_firing(server: &Program, name: &str) {
    post_until(server, name, SystemTime::now() + Duration::from_hours(24 * 30));
}

/// Returns how many notifications have an alert name.
fn notified(sink: &Sink, name: &str) -> usize {
    let label = format!(r#""alertname":"{name}""#);
    sink.received()
        .iter()
        .filter(|sent| String::from_utf8_lossy(&sent.body).contains(&label))
        .count()
}

fn get(server: &Program, path: &str) -> String {
    server.request("GET", path, b"").expect("a response").text()
}

/// Returns the number of abandoned pages of `pager`.
fn abandoned(server: &Program) -> usize {
    let lines = server.log().into_iter();
    lines
        .filter(|line| line.contains("receiver=pager") && line.contains("while Alertmanager ran"))
        .count()
}

/// Asserts that the page by hand and the failed job fire, and that the working job is not late.
#[track_caller]
fn assert_own_alerts_stay(server: &Program) {
    let alerts: Vec<Value> = serde_json::from_str(&get(server, "/api/v2/alerts")).expect("JSON");
    let values = |label: &str| {
        Vec::from_iter(alerts.iter().filter_map(|alert| alert["labels"][label].as_str()))
    };
    assert_eq!((values("heartbeat"), values("campana_page").len()), (vec!["fails"], 1));
}

/// Asserts that the timeout of the working job has only just begun.
#[track_caller]
fn assert_job_counts_from_now(server: &Program) {
    let jobs: Vec<Value> = serde_json::from_str(&get(server, "/api/v2/heartbeats")).expect("JSON");
    let works = jobs.iter().find(|job| job["name"] == "works").expect("listed");
    let timeout = rfc3339::parse_rfc3339(works["dueAt"].as_str().expect("a time")).expect("valid");
    assert!(timeout.at.since(campana_host::clock::wall()) > Duration::from_mins(50), "{works}");
}

fn a_job_counts_from_the_last_of_two_rollbacks(executable: &Path) {
    let site = Site::left(executable, 2 * DAYS);
    let alertmanager = Launcher::new(&tool("alertmanager"), &site.directory);
    let roll_back = || {
        let mut server = alertmanager.start();
        post(&server, "/-/reload", b"");
        assert_eq!(server.stop(), Ok(0));
    };
    roll_back();
    let shim = Shim::new().expect("a directory");
    shim.step_clock(-DAYS);
    assert_eq!(shim.apply(site.campana.clone(), site.directory.path()).start().stop(), Ok(0));
    roll_back();
    let server = site.campana.start();
    assert_job_counts_from_now(&server);

    // An edit of its timeout does not bring the old beat back.
    let jobs = "heartbeats: [{name: works, timeout: 2h}]";
    fs::write(site.directory.path().join("more.yml"), jobs).expect("writable");
    post(&server, "/-/reload", b"");
    assert_job_counts_from_now(&server);
}

fn an_overlap_before_a_crash_is_no_second_migration(executable: &Path) {
    let site = Site::left(executable, 0);
    site.pager.behave(Behaviour::Responds(503));
    let mut alertmanager = Launcher::new(&tool("alertmanager"), &site.directory).start();
    post(&alertmanager, "/-/reload", b"");
    let mut server = site.campana.start();
    post_firing(&server, "Marker");
    wait("the marker is notified", || notified(&site.hook, "Marker") == 1);
    assert_eq!(alertmanager.stop(), Ok(0));
    server.kill();

    site.pager.behave(Behaviour::Responds(200));
    let (refused, shim) = (site.pager.count(), Shim::new().expect("a directory"));
    shim.step_clock(DAYS);
    let server = shim.apply(site.campana.clone(), site.directory.path()).start();
    assert_eq!(abandoned(&server), 0);
    wait_count(&site.pager, refused + 1);
}

fn a_rollback_of_seconds_after_a_crash_revives_nothing(executable: &Path) {
    let site = Site::left(executable, 0);
    site.pager.behave(Behaviour::Responds(503));
    let mut server = site.campana.start();
    post(&server, "/api/v2/heartbeats/works", b"");
    server.kill();
    site.roll_back();
    assert_eq!(site.resume("Marker").1, ["Firing", "Pending", "Unknown"]);
}

fn a_failed_update_of_the_silences_is_repeated(executable: &Path) {
    let directory = campana_tests::tempdir();
    let file = directory.path().join("data/silences");
    fs::create_dir(directory.path().join("data")).expect("it is new");
    fs::write(&file, "").expect("writable");
    let server = plain(executable, directory.path(), "data").start();
    wait("the start has written the files", || directory.path().join("data/nflog").exists());
    fs::remove_file(&file).and_then(|()| fs::create_dir(&file)).expect("writable");
    let id = add_silence(&server);
    server.wait_lines(&["level=ERROR", "data/silences"]);
    fs::remove_dir(&file).and_then(|()| fs::write(&file, "")).expect("writable");
    // This ends before the update that follows each start by 30 s.
    let timeout = Duration::from_secs(15);
    campana_tests::cluster::wait("the file has it", &[], timeout, || has_silence(&file, &id));
}

fn a_short_rollback_forgets_only_what_has_ended(executable: &Path) {
    let site = Site::left(executable, 0);
    site.roll_back();
    let refused = site.pager.count();
    let (server, names) = site.resume("Marker");
    assert_eq!(names, ["Firing", "Pending", "Unknown"]);
    wait_count(&site.pager, refused + 1);
    assert_eq!((site.hook.count(), abandoned(&server)), (9, 0));
    assert_own_alerts_stay(&server);
}

fn a_rollback_of_days_keeps_only_what_is_known_to_fire(executable: &Path) {
    let site = Site::left(executable, DAYS);
    site.roll_back();
    let refused = site.pager.count();
    // A start that fails changes nothing.
    let taken =
        format!("--web.listen-address={}", site.hook.url()[7..].split('/').next().expect("a host"));
    assert!(site.campana.clone().flags([taken]).try_start().expect_err("taken").contains("in use"));

    // The second run follows a crash, and is no migration.
    for (marker, abandoned_now) in [("First", 1), ("Second", 0)] {
        let (mut server, names) = site.resume(marker);
        assert_eq!(names, ["Firing"]);
        assert_eq!((site.pager.count(), abandoned(&server)), (refused, abandoned_now));
        assert_eq!(NAMES.map(|name| notified(&site.hook, name)), [3, 2, 1, 0]);
        assert_job_counts_from_now(&server);
        assert!(get(&server, "/api/v2/alerts").contains(r#""heartbeat":"fails""#));
        server.kill();
    }
    // If the alert still fires, its next post pages.
    let server = site.campana.start();
    post_firing(&server, "Pending");
    wait_count(&site.pager, refused + 1);
    // The log has its earlier firing as delivered, and the repeat is days away.
    post_firing(&server, "Unknown");
    wait("the new firing is notified", || notified(&site.hook, "Unknown") == 2);
}

fn an_export_does_not_hide_a_rollback(executable: &Path) {
    let site = Site::left(executable, 0);
    site.roll_back();
    let export = ["--storage.path=data", "--storage.export=data"];
    Output::of(Command::new(executable).current_dir(&site.directory).args(export)).success();
    assert_eq!(site.resume("Marker").1, ["Firing", "Pending", "Unknown"]);
}

fn a_downtime_of_days_with_an_export_is_no_second_migration(executable: &Path) {
    let site = Site::left(executable, DAYS);
    let export = ["--storage.path=data", "--storage.export=data"];
    Output::of(Command::new(executable).current_dir(&site.directory).args(export)).success();
    let refused = site.pager.count();
    let (server, names) = site.resume("Marker");
    assert_eq!(names, ["Ended", "Firing", "Pending", "Unknown"]);
    wait_count(&site.pager, refused + 1);
    assert_eq!(abandoned(&server), 0);
}

fn active_ids(server: &Program) -> BTreeSet<String> {
    let active =
        silences(server).into_iter().filter(|silence| silence["status"]["state"] == "active");
    active.map(|silence| silence["id"].as_str().expect("an ID").to_owned()).collect()
}

fn start_alertmanager(directory: &Path) -> Program {
    let server = plain(&tool("alertmanager"), directory, "data").start();
    post(&server, "/-/reload", b"");
    server
}

fn a_rollback_after_a_crash_has_the_last_silences(executable: &Path) {
    let directory = campana_tests::tempdir();
    let mut server = start_alertmanager(directory.path());
    let old = add_silence(&server);
    assert_eq!(server.stop(), Ok(0));
    let mut server = plain(executable, directory.path(), "data").start();
    wait("the start has written the files", || {
        directory.path().join("data/nflog.original").exists()
    });
    expire(&server, &old);
    let new = add_silence(&server);
    wait("the file has it", || has_silence(&directory.path().join("data/silences"), &new));
    server.kill();
    assert_eq!(active_ids(&start_alertmanager(directory.path())), BTreeSet::from([new]));
}

fn the_last_silences_of_an_overlapping_alertmanager_are_kept(executable: &Path) {
    let directory = campana_tests::tempdir();
    let mut alertmanager = start_alertmanager(directory.path());
    let theirs = add_silence(&alertmanager);
    let launcher = plain(executable, directory.path(), "data");
    let mut server = launcher.start();
    let expected = BTreeSet::from([theirs, add_silence(&server)]);
    assert_eq!(alertmanager.stop(), Ok(0));
    assert_eq!(server.stop(), Ok(0));
    assert_eq!(active_ids(&start_alertmanager(directory.path())), expected);
    assert_eq!(active_ids(&launcher.start()), expected);
}

/// Lets campana notify `Script` and its step at an incident system some seconds ago, and then
/// Alertmanager another alert of the same group. Returns the second campana and that system.
fn after_a_step(executable: &Path, ago: i64, directory: &TempDir, hook: &Sink) -> (Program, Sink) {
    let system = Sink::open().expect("a free port");
    let config = json!({
        "route": {"receiver": "hook", "group_wait": "20ms", "group_interval": "1s"},
        "receivers": [
            {"name": "hook", "webhook_configs": [{"url": hook.url()}]},
            {"name": "lead", "pagerduty_configs": [{"url": system.url(), "routing_key": "key"}]},
        ],
    });
    let steps = "escalations: [{receiver: hook, steps: [{after: 1s, receiver: lead}]}]";
    fs::write(directory.path().join("more.yml"), steps).expect("writable");
    let campana = Launcher::new(executable, directory).config(&config.to_string());
    let campana = campana.flags(["--dispatch.warm-up=0s", "--config.extensions-file=more.yml"]);
    let shim = Shim::new().expect("a directory");
    shim.step_clock(-ago);
    let mut server = shim.apply(campana.clone(), directory.path()).start();
    post_firing(&server, "Script");
    wait_count(&system, 1);
    assert_eq!(server.stop(), Ok(0));

    let mut server = Launcher::new(&tool("alertmanager"), directory).start();
    post(&server, "/-/reload", b"");
    post_firing(&server, "Other");
    wait("Alertmanager notifies", || notified(hook, "Other") == 1);
    thread::sleep(Duration::from_millis(300));
    assert_eq!(server.stop(), Ok(0));
    (campana.start(), system)
}

fn a_short_rollback_keeps_an_alert_that_alertmanager_has_omitted(executable: &Path) {
    let (directory, hook) = (campana_tests::tempdir(), Sink::open().expect("a free port"));
    let (server, _system) = after_a_step(executable, 0, &directory, &hook);
    assert_eq!(alert_names(&server), ["Script"]);
}

fn the_step_after_a_long_rollback_opens_an_incident_and_closes_the_old_one(executable: &Path) {
    for name in ["Script", "New"] {
        let (directory, hook) = (campana_tests::tempdir(), Sink::open().expect("a free port"));
        let (server, system) = after_a_step(executable, 3 * DAYS, &directory, &hook);
        let keys = |action: &str| {
            let bodies = system.received().into_iter();
            let events =
                bodies.map(|sent| serde_json::from_slice::<Value>(&sent.body).expect("JSON"));
            let own = events.filter(|event| event["event_action"] == action);
            BTreeSet::from_iter(own.map(|event| event["dedup_key"].to_string()))
        };
        post_firing(&server, name);
        wait("the step opens another incident", || keys("trigger").len() == 2);
        post_until(&server, name, SystemTime::now());
        wait("both incidents are resolved", || keys("resolve").is_superset(&keys("trigger")));
    }
}
