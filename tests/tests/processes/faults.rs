//! Host faults under real processes: disks that are full, failing or slow and then recover, and
//! wall clocks that step by an hour. Acknowledged writes survive, no duplicates are sent, and the
//! server reports the fault.

mod space;

use std::{
    fs,
    io::Write as _,
    net::TcpStream,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Program},
    shim::Shim,
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

/// Linux `errno` values.
const EIO: i32 = 5;
const ENOSPC: i32 = 28;

/// The timeout for any step on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(30);

const CONFIG: &str = "
route: {receiver: hook, group_by: [alertname], group_wait: 100ms, group_interval: 1s,
  repeat_interval: 24h}
receivers: [{name: hook, webhook_configs: [{url: '{{sink}}'}]}]
";

campana_tests::on_both! {
    a_full_disk_that_recovers,
    a_disk_that_fails_and_recovers,
    a_small_file_system_that_fills_up: "needs user namespaces",
    a_slow_disk_delays_neither_posts_nor_notifications,
    slow_history_reads_delay_no_post,
    clocks_that_step_by_an_hour,
    a_connection_survives_a_pause,
}

/// A server with its own directory, sink and fault injection.
struct Test {
    executable: PathBuf,
    directory: TempDir,
    sink: Sink,
    shim: Option<Shim>,
    program: Program,
    /// The silences whose creation returned 200.
    confirmed: Vec<String>,
}

impl Test {
    /// Starts a server with the shim.
    fn with_shim(executable: &Path) -> Self {
        Self::with_flags(executable, &[])
    }

    fn with_flags(executable: &Path, flags: &[&str]) -> Self {
        let shim = Shim::new().expect("a directory");
        let (directory, sink) = prepare();
        let program =
            shim.apply(launcher(executable, &directory), directory.path()).flags(flags).start();
        let executable = executable.to_owned();
        Self { executable, directory, sink, shim: Some(shim), program, confirmed: Vec::new() }
    }

    /// Starts a server on a file system of this many bytes, in a private mount namespace. It gets
    /// as much as fits of the files that `fill` writes to a directory.
    fn on_volume(executable: &Path, size: usize, fill: impl FnOnce(&Path)) -> Self {
        let (directory, sink) = prepare();
        let old = directory.path().join("old");
        fs::create_dir(&old).expect("the directory is writable");
        fill(&old);
        let setup = format!("mount -t tmpfs -o size={size} tmpfs data && (cp old/* data || true)");
        let program = launcher(executable, &directory).in_namespace(&setup).start();
        let executable = executable.to_owned();
        Self { executable, directory, sink, shim: None, program, confirmed: Vec::new() }
    }

    /// Returns the data directory as seen from outside the server's namespace.
    fn volume(&self) -> PathBuf {
        format!("/proc/{}/root{}", self.program.pid(), self.data().display()).into()
    }

    fn data(&self) -> PathBuf {
        self.directory.path().join("data")
    }

    fn shim(&self) -> &Shim {
        self.shim.as_ref().expect("it was started with one")
    }

    /// Kills the server and restarts it on `data`, keeping the current clock offset.
    fn restart(&mut self, data: &Path) {
        self.program.kill();
        let mut launcher = launcher(&self.executable, &self.directory).path("--storage.path", data);
        if let Some(shim) = &self.shim {
            launcher = shim.apply(launcher, self.directory.path());
        }
        self.program = launcher.start();
    }

    /// Posts alerts that do not end soon, and returns the status.
    fn post(&self, names: &[&str]) -> u16 {
        let alert = |name: &&str| {
            json!({"labels": {"alertname": name}, "startsAt": "2020-01-01T00:00:00Z",
                "endsAt": "2099-01-01T00:00:00Z"})
        };
        let body = Value::from(names.iter().map(alert).collect::<Vec<_>>()).to_string();
        self.program
            .request_once("POST", "/api/v2/alerts", body.as_bytes())
            .expect("a response")
            .status
    }

    /// Creates a silence, records its id if it is acknowledged, and returns the status.
    fn silence(&mut self, name: &str) -> u16 {
        let body = json!({
            "matchers": [{"name": "alertname", "value": name, "isRegex": false}],
            "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z",
            "createdBy": "me", "comment": "x".repeat(200),
        });
        let response =
            self.program.request("POST", "/api/v2/silences", body.to_string().as_bytes());
        let response = response.expect("a response");
        let id: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if response.status == 200 {
            self.confirmed.push(id["silenceID"].as_str().expect("an id").to_owned());
        }
        response.status
    }

    fn states(&self) -> Vec<(String, String)> {
        let response = self.program.request("GET", "/api/v2/silences", b"").expect("a response");
        let list: Value = serde_json::from_slice(&response.body).expect("JSON");
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let list = list.as_array().expect("a list").iter();
        list.map(|it| (text(&it["id"]), text(&it["status"]["state"]))).collect()
    }

    /// Asserts that all acknowledged silences exist and have not expired. One may be pending if the
    /// clock went back.
    #[track_caller]
    fn assert_all_silences_exist(&self) {
        let states = self.states();
        for id in &self.confirmed {
            let state = states.iter().find(|(known, _)| known == id).map(|(_, state)| &**state);
            let lives = matches!(state, Some("active" | "pending"));
            assert!(lives, "{id} is {state:?}: {:#?}", self.program.log());
        }
    }

    fn metric(&self, name: &str) -> f64 {
        let page = self.program.request("GET", "/metrics", b"").expect("a response").text();
        let value = page.lines().find_map(|line| line.strip_prefix(&format!("{name} ")));
        value.and_then(|value| value.parse().ok()).expect("it has this metric")
    }

    /// Returns how often a group was notified.
    fn notification_count(&self, name: &str) -> usize {
        let key = format!("\"groupLabels\":{{\"alertname\":\"{name}\"}}");
        let received = self.sink.received();
        received.iter().filter(|it| String::from_utf8_lossy(&it.body).contains(&key)).count()
    }

    #[track_caller]
    fn wait(&self, what: &str, holds: impl Fn(&Self) -> bool) {
        let end = Instant::now() + TIMEOUT;
        while !holds(self) {
            assert!(Instant::now() < end, "{what}: {:#?}", self.program.log());
            thread::sleep(Duration::from_millis(50));
        }
    }

    /// Asserts the behaviour of a failed disk: changes apply and are notified, nothing is
    /// acknowledged, and the server reports the failure.
    #[track_caller]
    fn assert_disk_failed(&mut self, error: &str, news: &str) {
        assert_eq!(self.silence("Unconfirmed"), 503, "{:#?}", self.program.log());
        assert!(self.program.wait_log(error, TIMEOUT), "{:#?}", self.program.log());
        self.wait("the metric reports the failure", |test| {
            test.metric("campana_journal_healthy") == 0.0
        });
        // Alerting is the server's purpose, so alerts are still accepted and notified.
        assert_eq!(self.post(&[news]), 503);
        self.wait("it notifies", |test| test.notification_count(news) == 1);
        assert_eq!(self.program.request("GET", "/-/healthy", b"").expect("a response").status, 200);
    }

    /// Asserts that writes are acknowledged and kept again once the disk has recovered.
    #[track_caller]
    fn assert_recovers(&mut self) {
        self.wait("it is healthy", |test| test.metric("campana_journal_healthy") == 1.0);
        assert_eq!(self.silence("After"), 200);
        self.assert_all_silences_exist();
    }

    /// Asserts that nothing is missing after a restart, and that nothing is notified again.
    #[track_caller]
    fn assert_persisted(&self, names: &[&str]) {
        self.assert_all_silences_exist();
        self.post(names);
        thread::sleep(Duration::from_secs(3));
        for name in names {
            assert_eq!(self.notification_count(name), 1, "{name}: {:#?}", self.program.log());
        }
    }
}

fn prepare() -> (TempDir, Sink) {
    let directory = campana_tests::tempdir();
    let sink = Sink::open().expect("a port");
    let config = CONFIG.replace("{{sink}}", &sink.url());
    fs::write(directory.path().join("config.yml"), config).expect("the directory is writable");
    fs::create_dir(directory.path().join("data")).expect("the directory is writable");
    (directory, sink)
}

fn launcher(executable: &Path, directory: &TempDir) -> Launcher {
    Launcher::new(executable, directory).flags(["--dispatch.warm-up=0s"])
}

/// Tests recovery from writes that fail partway, from failing syncs, or from both.
fn disk(executable: &Path, (writes, syncs): (i32, i32), error: &str) {
    let mut test = Test::with_shim(executable);
    assert_eq!((test.silence("Before"), test.post(&["A"])), (200, 200));
    test.wait("it notifies", |test| test.notification_count("A") == 1);
    test.shim().fail(writes, syncs);
    test.assert_disk_failed(error, "B");
    // The copy simulates a kill during the fault. Earlier acknowledged writes must be in it.
    let copy = test.directory.path().join("copy");
    copy_all(&test.data(), &copy);
    test.shim().fail(0, 0);
    test.assert_recovers();
    let data = test.data();
    test.restart(&data);
    test.assert_persisted(&["A", "B"]);
    let only_first = test.confirmed.drain(..).next();
    test.confirmed.extend(only_first);
    test.restart(&copy);
    test.assert_all_silences_exist();
}

fn a_full_disk_that_recovers(executable: &Path) {
    disk(executable, (ENOSPC, 0), "No space left on device");
}

fn a_disk_that_fails_and_recovers(executable: &Path) {
    disk(executable, (0, EIO), "Input/output error");
    disk(executable, (EIO, EIO), "Input/output error");
}

/// How long each call to a slow disk takes: far longer than any delay that a loaded machine adds.
const STALL: Duration = Duration::from_secs(20);

fn a_slow_disk_delays_neither_posts_nor_notifications(executable: &Path) {
    for sync in ["mixed", "always", "interval", "never"] {
        let sync = format!("--storage.sync={sync}");
        // Checkpoints and log lines are written all the time.
        let flags = [&*sync, "--data.maintenance-interval=200ms", "--log.level=debug"];
        let mut test = Test::with_flags(executable, &flags);
        test.wait("a post is acknowledged", |test| test.post(&["Before"]) == 200);
        test.shim().slow_down(STALL);
        let begun = Instant::now();
        let names = ["A", "B", "C", "D", "E", "F", "G", "H"];
        for name in names {
            assert_eq!(test.post(&[name]), 503, "{sync}");
        }
        test.wait("all are notified", |test| {
            names.iter().all(|name| test.notification_count(name) == 1)
        });
        assert!(begun.elapsed() < STALL / 2, "{sync}: {:?}", begun.elapsed());

        test.shim().slow_down(Duration::ZERO);
        test.wait("posts are acknowledged again", |test| test.post(&["After"]) == 200);
        let data = test.data();
        test.restart(&data);
        let alerts = test.program.request("GET", "/api/v2/alerts", b"").expect("a response");
        let alerts: Vec<Value> = serde_json::from_slice(&alerts.body).expect("JSON");
        assert_eq!(alerts.len(), names.len() + 2, "{sync}");
    }
}

/// Large posts are parsed on the threads that also render notifications.
fn slow_history_reads_delay_no_post(executable: &Path) {
    let test = Test::with_shim(executable);
    test.post(&["Before"]);
    test.wait("history is written", |test| {
        let mut files = fs::read_dir(test.data()).expect("it is there").flatten();
        files.any(|file| file.file_name().to_string_lossy().contains("history"))
    });
    test.shim().slow_down(STALL);
    let address = test.program.address();
    let readers = thread::available_parallelism().map_or(2, |cores| cores.get().max(2));
    let waiting = (0..readers).map(|_| {
        let mut stream = TcpStream::connect(address).expect("it listens");
        write!(stream, "GET /api/v2/history HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("sent");
        stream
    });
    let _waiting: Vec<TcpStream> = waiting.collect();
    thread::sleep(Duration::from_millis(500));
    let begun = Instant::now();
    let mut body = json!([{"labels": {"alertname": "Large"}}]).to_string();
    body.insert_str(1, &" ".repeat(campana_host::listen::LARGE_BODY_BYTES));
    let response = test.program.request_once("POST", "/api/v2/alerts", body.as_bytes());
    assert_eq!(response.expect("a response").status, 503);
    test.wait("it is notified", |test| test.notification_count("Large") == 1);
    assert!(begun.elapsed() < STALL / 2, "{:?}", begun.elapsed());
}

fn copy_all(from: &Path, to: &Path) {
    fs::create_dir(to).expect("the directory is writable");
    for entry in fs::read_dir(from).expect("it is there") {
        let path = entry.expect("it is there").path();
        fs::copy(&path, to.join(path.file_name().expect("a file"))).expect("there is room");
    }
}

/// Uses a real file system of 512 KiB in a private mount namespace.
fn a_small_file_system_that_fills_up(executable: &Path) {
    let mut test = Test::on_volume(executable, 512 << 10, |_| {});
    assert_eq!((test.silence("Before"), test.post(&["A"])), (200, 200));
    test.wait("it notifies", |test| test.notification_count("A") == 1);
    // Fill the file system from outside the namespace, as another process would.
    let inside = test.volume();
    let ballast = inside.join("ballast");
    let mut file = fs::File::create(&ballast).expect("we may look into it");
    while file.write_all(&[b'x'; 4096]).is_ok() {}
    drop(file);
    // The free space in the last page is soon used up.
    let full = (0..100).any(|n| test.silence(&format!("Fills{n}")) == 503);
    assert!(full, "100 silences of 200 bytes fit into one page");
    test.assert_disk_failed("No space left on device", "B");
    fs::remove_file(&ballast).expect("it is ours");
    test.assert_recovers();
    // Copy the files as a kill would leave them, because the file system vanishes with the process.
    test.program.signal(Signal::STOP);
    let copy = test.directory.path().join("copy");
    copy_all(&inside, &copy);
    test.restart(&copy);
    test.assert_persisted(&["A", "B"]);
}

fn clocks_that_step_by_an_hour(executable: &Path) {
    const HOUR: i64 = 3600;
    let mut test = Test::with_shim(executable);
    // A silence's start comes from the wall clock, so create it early enough to be active at every
    // later offset.
    test.shim().step_clock(-2 * HOUR);
    // The event loop reads the clock once per turn, and its first one may still be running.
    test.assert_all_silences_exist();
    assert_eq!((test.silence("Quiet"), test.post(&["A", "Quiet"])), (200, 200));
    test.wait("it notifies", |test| test.notification_count("A") == 1);
    let mut names = vec!["A".to_owned()];
    // Step forward, back, further back and to the correct time; then repeat across restarts.
    for (round, hours) in [1, 0, -1, 0, 1, -1, 0].into_iter().enumerate() {
        test.shim().step_clock(hours * HOUR);
        if round >= 4 {
            let data = test.data();
            test.restart(&data);
        }
        let name = format!("S{round}");
        names.push(name.clone());
        let all: Vec<&str> = names.iter().map(|name| &**name).chain(["Quiet"]).collect();
        assert_eq!(test.post(&all), 200, "{hours} h");
        test.wait("the new alert is notified", |test| test.notification_count(&name) == 1);
        assert_eq!(test.silence(&format!("Other{round}")), 200, "{hours} h");
        // Let every group flush several times.
        thread::sleep(Duration::from_millis(2500));
        for name in &names {
            assert_eq!(
                test.notification_count(name),
                1,
                "{name} at {hours} h: {:#?}",
                test.program.log()
            );
        }
        assert_eq!(test.notification_count("Quiet"), 0, "{hours} h");
        test.assert_all_silences_exist();
        // A new change must apply, whatever the clock showed before.
        let id = test.confirmed.remove(1);
        let path = format!("/api/v2/silence/{id}");
        let response = test.program.request("DELETE", &path, b"").expect("a response");
        assert_eq!(response.status, 200, "{hours} h");
        let states = test.states();
        let state = states.iter().find(|(known, _)| *known == id).map(|(_, state)| &**state);
        assert_eq!(state, Some("expired"), "{hours} h");
        assert!(!test.program.log().iter().any(|line| line.contains("panicked")));
    }
}

fn a_connection_survives_a_pause(executable: &Path) {
    let test = Test::with_shim(executable);
    let mut stream = TcpStream::connect(test.program.address()).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    for signal in [Signal::STOP, Signal::CONT, Signal::CONT] {
        thread::sleep(Duration::from_millis(200));
        test.program.signal(signal);
    }
    let request = b"GET /-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let response = campana_tests::http::round_trip(&mut stream, request);
    assert_eq!(response.expect("a response").status, 200);
}
