//! Runs the example runtime of `docs/EMBEDDING.md`.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{
        atomic::{AtomicUsize, Ordering::SeqCst},
        mpsc::{self, Receiver},
    },
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::built_example,
    mock::{Server, Tls, response},
    tempdir,
};
use serde_json::Value;

const TIMEOUT: Duration = Duration::from_secs(60);

struct Pager {
    child: Child,
    /// Its standard output and its log.
    lines: Receiver<String>,
}

impl Pager {
    fn start(directory: &Path, hook: &Server, flags: &[&str]) -> Self {
        let config = format!(
            "route: {{receiver: hook, group_by: [alertname], group_wait: 0s, group_interval: 1s}}\n\
             receivers: [{{name: hook, webhook_configs: [{{url: 'http://{}/'}}]}}]",
            hook.address()
        );
        fs::write(directory.join("pager.yml"), config).expect("it is writable");
        let (reader, writer) = std::io::pipe().expect("a pipe");
        let child = Command::new(built_example("pager"))
            .current_dir(directory)
            .args(["--config.file=pager.yml", "--storage.path=data", "--log.level=debug"])
            .args(flags)
            .stdin(Stdio::piped())
            .stdout(writer.try_clone().expect("a descriptor"))
            .stderr(writer)
            .spawn()
            .expect("it starts");
        let (sender, lines) = mpsc::channel();
        let mut output = BufReader::new(reader).lines().map_while(Result::ok);
        thread::spawn(move || output.try_for_each(|it| sender.send(it)));
        Self { child, lines }
    }

    fn enter(&mut self, command: &str) {
        writeln!(self.child.stdin.as_ref().expect("a pipe"), "{command}").expect("it reads");
    }

    /// Skips its output up to the next line with a text.
    fn await_line(&self, text: &str) {
        let (end, mut seen) = (Instant::now() + TIMEOUT, Vec::<String>::new());
        while seen.last().is_none_or(|it| !it.contains(text)) {
            let line = self.lines.recv_timeout(end.saturating_duration_since(Instant::now()));
            seen.push(line.unwrap_or_else(|_| panic!("no {text:?} in {seen:#?}")));
        }
    }
}

impl Drop for Pager {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

#[test]
fn the_example_retries_and_repeats_nothing_after_a_kill() {
    let attempts = AtomicUsize::new(0);
    let hook = Server::start(Tls::None, move |_| match attempts.fetch_add(1, SeqCst) {
        0 => response("503 Service Unavailable", "", ""),
        _ => response("200 OK", "", ""),
    });
    let directory = tempdir();
    let mut pager = Pager::start(directory.path(), &hook, &[]);
    pager.enter("fire DiskFull");
    pager.await_line("Notify success");
    // The journal is written in order, so it has the delivery once it has a later alert.
    pager.enter("resolve Other");
    pager.await_line("stored \"resolve Other\"");
    drop(pager);

    let mut pager = Pager::start(directory.path(), &hook, &[]);
    pager.enter("fire DiskFull");
    // Without its notification log, it would send the older group first.
    pager.enter("fire HostDown");
    pager.await_line("Notify success");
    pager.enter("resolve DiskFull");
    pager.await_line("Notify success");
    let sent = hook.received().into_iter().map(|it| {
        let body: Value = serde_json::from_str(&it.body).expect("JSON");
        format!("{} {}", body["status"], body["groupLabels"]["alertname"]).replace('"', "")
    });
    assert_eq!(
        Vec::from_iter(sent),
        ["firing DiskFull", "firing DiskFull", "firing HostDown", "resolved DiskFull"]
    );
    // This closes its input.
    assert!(pager.child.wait().expect("it ends").success());
}

#[test]
fn the_example_applies_the_egress_rules() {
    let (hook, directory) = (Server::start(Tls::None, |_| response("200 OK", "", "")), tempdir());
    let mut pager = Pager::start(directory.path(), &hook, &["--notify.deny-egress=loopback"]);
    pager.enter("fire DiskFull");
    pager.await_line("--notify.deny-egress");
    assert_eq!(hook.connections(), 0);
}

#[test]
fn the_example_refuses_cluster_peers() {
    let (hook, directory) = (Server::start(Tls::None, |_| response("200 OK", "", "")), tempdir());
    let peer = format!("--cluster.peer={}", hook.address());
    let mut pager = Pager::start(directory.path(), &hook, &[&peer]);
    pager.await_line("cannot join a cluster");
    assert!(!pager.child.wait().expect("it ends").success());
}
