//! Clusters of real processes on loopback, in which each member has its own webhook receiver.
#![allow(clippy::print_stderr, reason = "a failed wait prints the state of each member")]

use std::{
    collections::BTreeSet,
    fs,
    net::{Ipv4Addr, SocketAddr},
    ops::Range,
    path::Path,
    process::{self},
    sync::atomic::{AtomicU32, Ordering},
    thread,
    time::{Duration, Instant},
};

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    drivers::{EXACT, Launcher, Program, built_program, launcher::with_defaults},
    host::flags_for_all_metrics,
    sink::Sink,
};

/// The timeout for settling, which takes at least four polls two seconds apart. It allows for a
/// loaded machine.
pub const SETTLE_TIMEOUT: Duration = Duration::from_secs(40);
/// The timeout for gossip to reach a few members on a loaded machine. It is far shorter than the
/// minute between two exchanges of the whole state.
pub const GOSSIP_TIMEOUT: Duration = Duration::from_secs(15);
/// The notification delay per position in the cluster.
pub const PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// The range of ports that are assigned to members.
const PORTS: Range<u16> = 12_000..32_000;

/// The maximum number of log lines and notifications per member that a failed wait prints.
const SHOWN_MAX: usize = 400;

/// A configuration with one group per alert name and short group timers.
pub const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
";

/// The settings that a member starts with.
#[derive(Clone, Copy, Debug)]
pub struct Setup<'a> {
    /// The server binary.
    pub executable: &'a Path,
    /// The peer name.
    pub name: &'a str,
    /// The gossip listen address.
    pub gossip: SocketAddr,
    /// The configuration; `{{sink}}` is replaced with the URL of the member's receiver.
    pub config: &'a str,
    /// The log level.
    pub log: &'a str,
}

/// A cluster member with its own webhook sink. All sinks represent the same receiver.
#[derive(Debug)]
pub struct Member {
    /// The peer name.
    pub name: String,
    /// The process.
    pub program: Program,
    /// The gossip listen address.
    pub gossip: SocketAddr,
    /// The sink that receives this member's notifications.
    pub sink: Sink,
    flags: Vec<String>,
    directory: TempDir,
}

impl Member {
    /// Starts a member with [`CONFIG`] on a free port.
    pub fn start(executable: &Path, name: &str, peers: &[&Self], flags: &[&str]) -> Self {
        let setup =
            Setup { executable, name, gossip: free_address(), config: CONFIG, log: "debug" };
        Self::start_as(setup, peers, flags)
    }

    /// Starts a member that joins its peers. The given flags override the default ones.
    ///
    /// # Panics
    /// If the member does not start.
    pub fn start_as(setup: Setup<'_>, peers: &[&Self], flags: &[&str]) -> Self {
        let Setup { executable, name, gossip, .. } = setup;
        let directory = crate::tempdir();
        let sink = Sink::open().expect("a free port");
        let config = setup.config.replace("{{sink}}", &sink.url());
        let mut all = vec![
            format!("--log.level={}", setup.log),
            format!("--cluster.listen-address={gossip}"),
            format!("--cluster.peer-name={name}"),
            format!("--cluster.peer-timeout={}s", PEER_TIMEOUT.as_secs()),
        ];
        if !executable.ends_with("alertmanager") {
            // Notify old alerts immediately, as Alertmanager does.
            all.extend(EXACT.iter().map(|&flag| flag.to_owned()));
        }
        let mut all = with_defaults(all, flags);
        all.extend(peers.iter().map(|peer| format!("--cluster.peer={}", peer.gossip)));
        let program = Launcher::new(executable, &directory).config(&config).flags(&all).start();
        Self { name: name.into(), program, gossip, sink, flags: all, directory }
    }

    /// Stops the member with SIGTERM, and starts another binary with the same name, gossip address
    /// and data.
    ///
    /// # Panics
    /// If the old process does not exit or the new one does not start.
    pub fn replace(&mut self, executable: &Path) {
        self.program.signal(Signal::TERM);
        assert_eq!(self.program.wait(), Ok(0), "{}", self.name);
        self.program = Launcher::new(executable, &self.directory).flags(&self.flags).start();
    }

    /// Returns the response body of a GET request, or null if it is not JSON.
    ///
    /// # Panics
    /// If the member does not respond.
    pub fn json(&self, path: &str) -> Value {
        let response = self.program.request("GET", path, b"").expect("a response");
        serde_json::from_slice(&response.body).unwrap_or(Value::Null)
    }

    /// Returns the names of the peers that the member lists, or none until it is ready.
    pub fn peers(&self) -> Vec<String> {
        let cluster = &self.json("/api/v2/status")["cluster"];
        if cluster["status"] != "ready" {
            return Vec::new();
        }
        let peers = cluster["peers"].as_array().into_iter().flatten();
        peers.map(|peer| peer["name"].as_str().unwrap_or_default().to_owned()).collect()
    }

    /// Silences an alert name and returns the silence's id.
    ///
    /// # Panics
    /// If the silence is rejected.
    pub fn silence(&self, value: &str) -> String {
        self.silence_because(value, "why")
    }

    /// Silences an alert name with a comment and returns the silence's id.
    ///
    /// # Panics
    /// If the silence is rejected.
    pub fn silence_because(&self, value: &str, comment: &str) -> String {
        let body = json!({
            "matchers": [{"name": "alertname", "value": value, "isRegex": false}],
            "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z",
            "createdBy": "me", "comment": comment,
        });
        let response =
            self.program.request("POST", "/api/v2/silences", body.to_string().as_bytes());
        let response = response.expect("a response");
        assert_eq!(response.status, 200, "{}", response.text());
        let id: Value = serde_json::from_slice(&response.body).expect("JSON");
        id["silenceID"].as_str().expect("an id").to_owned()
    }

    /// Expires a silence.
    ///
    /// # Panics
    /// If the request is rejected.
    pub fn expire(&self, id: &str) {
        let response = self.program.request("DELETE", &format!("/api/v2/silence/{id}"), b"");
        assert_eq!(response.expect("a response").status, 200);
    }

    /// Returns the state of a silence, or an empty string if the silence is unknown.
    pub fn state_of(&self, id: &str) -> String {
        let silence = self.json(&format!("/api/v2/silence/{id}"));
        silence["status"]["state"].as_str().unwrap_or_default().to_owned()
    }

    /// Posts one alert.
    ///
    /// # Panics
    /// If the alert is rejected.
    pub fn post(&self, alert: &str, ends: Option<&str>) {
        let labels = json!({"alertname": alert});
        let body = match ends {
            Some(ends) => {
                json!([{"labels": labels, "startsAt": "2020-01-01T00:00:00Z", "endsAt": ends}])
            }
            None => json!([{"labels": labels, "startsAt": "2020-01-01T00:00:00Z"}]),
        };
        let response = self.program.request("POST", "/api/v2/alerts", body.to_string().as_bytes());
        assert_eq!(response.expect("a response").status, 200);
    }

    /// Returns the notifications that the member sent, each as `status alertname`.
    ///
    /// # Panics
    /// If a notification is not JSON.
    pub fn notifications(&self) -> Vec<String> {
        let received = self.sink.received();
        let notified = received.iter().map(|request| {
            let body: Value = serde_json::from_slice(&request.body).expect("JSON");
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            format!("{} {}", text(&body["status"]), text(&body["groupLabels"]["alertname"]))
        });
        notified.collect()
    }
}

/// Returns an address that is free for both UDP and TCP. Each port is returned only once, and is
/// below the ephemeral range, where a client could take it before the member starts.
///
/// # Panics
/// If no port is free.
pub fn free_address() -> SocketAddr {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let first = process::id().wrapping_mul(101);
    let used = used_ports();
    let mut ports = (0..PORTS.len()).map(|_| {
        let number = first.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed)) as usize;
        PORTS.start + (number % PORTS.len()) as u16
    });
    let port = ports.find(|port| !used.contains(port)).expect("a free port");
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// A server with the settings and the peer that add metrics.
#[derive(Debug)]
pub struct AllMetrics {
    /// The process.
    pub program: Program,
    peer: Member,
    _directory: TempDir,
}

impl AllMetrics {
    /// Starts the server and its peer.
    ///
    /// # Panics
    /// If one of them does not start.
    pub fn start() -> Self {
        let executable = built_program("campana");
        let directory = crate::tempdir();
        let peer = Member::start(&executable, "peer", &[], &[]);
        let program = Launcher::new(&executable, &directory)
            .gossip()
            .flags(flags_for_all_metrics(directory.path()))
            .flags([format!("--cluster.peer={}", peer.gossip)])
            .start();
        Self { program, peer, _directory: directory }
    }

    /// Returns the metrics, once they have the peer.
    ///
    /// # Panics
    /// If the server does not respond, or does not reach its peer.
    pub fn page(&self) -> String {
        let scrape = || self.program.request("GET", "/metrics", b"").expect("a response").text();
        let has_peer = || scrape().contains(r#"_seconds{peer="peer"}"#);
        wait("the peer", &[&self.peer], GOSSIP_TIMEOUT, has_peer);
        scrape()
    }
}

/// Returns the local ports of all TCP and UDP sockets, as the kernel lists them.
///
/// Binding a port to try it would occupy it: a process that another thread spawns meanwhile keeps
/// a copy of the socket until its `exec`, which can take long on a busy machine.
fn used_ports() -> BTreeSet<u16> {
    let read = |table| fs::read_to_string(format!("/proc/net/{table}")).unwrap_or_default();
    let tables = ["tcp", "tcp6", "udp", "udp6"].map(read);
    let local = tables.iter().flat_map(|table| table.lines());
    let local = local.filter_map(|line| line.split_whitespace().nth(1)?.rsplit_once(':'));
    local.filter_map(|(_, port)| u16::from_str_radix(port, 16).ok()).collect()
}

/// Waits until a condition holds.
///
/// # Panics
/// On timeout, after printing the status, notifications and log of each member.
#[track_caller]
pub fn wait(what: &str, members: &[&Member], timeout: Duration, holds: impl Fn() -> bool) {
    let end = Instant::now() + timeout;
    while !holds() {
        if Instant::now() >= end {
            for member in members {
                let seen = member.json("/api/v2/status")["cluster"].clone();
                let notified = member.notifications();
                let log = member.program.log();
                eprintln!(
                    "{}: {seen}\n{:?}",
                    member.name,
                    &notified[..notified.len().min(SHOWN_MAX)]
                );
                eprintln!("{}\n", log[log.len().saturating_sub(SHOWN_MAX)..].join("\n"));
            }
            panic!("timed out after {timeout:?}: {what}");
        }
        thread::sleep(Duration::from_millis(50));
    }
}

/// Waits until all members are ready and list exactly each other as peers.
///
/// # Panics
/// On timeout.
#[track_caller]
pub fn wait_ready(members: &[&Member]) {
    let mut names: Vec<&str> = members.iter().map(|member| &*member.name).collect();
    names.sort_unstable();
    for member in members {
        wait(&format!("{names:?} seen by {}", member.name), members, SETTLE_TIMEOUT, || {
            member.peers() == names
        });
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, UdpSocket};

    use super::{free_address, used_ports};

    #[test]
    fn bound_ports_count_as_used() {
        let (tcp, udp) = (free_address(), free_address());
        let _sockets = (TcpListener::bind(tcp).expect("free"), UdpSocket::bind(udp).expect("free"));
        let used = used_ports();
        assert!(used.contains(&tcp.port()) && used.contains(&udp.port()), "{used:?}");
    }
}
