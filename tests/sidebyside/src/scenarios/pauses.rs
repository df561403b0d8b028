//! The latency of a small post while the server does a large operation.

mod probe;

use std::{
    thread,
    time::{Duration, Instant, SystemTime},
};

use self::probe::Waits;
use super::{
    super::{
        Bench, Implementation, Server,
        client::{Client, post_all},
        load::{self, Groups},
        percentile,
    },
    gossip, notify, quiet,
};
use campana_tests::{cluster::free_address, sink::Sink};

/// The size of a server's state, and the times in seconds after startup of the operations that no
/// request can trigger.
#[derive(Clone, Copy)]
struct Size {
    alerts: usize,
    storm: u64,
    checkpoint: u64,
    collection: u64,
    /// The `group_interval` of the notified groups, in seconds.
    interval: u64,
}

const SIZES: [Size; 2] = [
    Size { alerts: 10_000, storm: 3, checkpoint: 13, collection: 18, interval: 1 },
    Size { alerts: 1_000_000, storm: 17, checkpoint: 37, collection: 56, interval: 3 },
];

/// The maximum size for Alertmanager, which compares every alert with every silence and would take
/// hours above it.
const PEER_MAX: usize = 10_000;

/// The number of alerts per group, and per silence. No silence matches an alert.
const EACH: usize = 4;
const PER_SILENCE: usize = 20;

/// One in this many groups is notified.
const PER_NOTIFIED: usize = 5;

/// The number of connections that fill the server, more than the usual four. Filling is not
/// measured.
const FILLING: usize = 64;

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

/// The timeout for a large operation.
const TIMEOUT: Duration = Duration::from_secs(300);

const ALERTS: &str = "/api/v2/alerts";
const SILENCES: &str = "/api/v2/silences";

const TOO_SLOW: &str = "what comes before took too long on this machine; raise the times in SIZES";

type Outcome = Result<(), String>;

/// One round of one server at one size.
struct Round<'a> {
    bench: &'a mut Bench,
    which: Implementation,
    size: Size,
    load: &'a Load,
    waits: Waits,
}

/// The state that a server is filled with.
struct Load {
    alerts: Vec<Vec<u8>>,
    silences: Vec<Vec<u8>>,
    /// One of the alerts, from a group that is not notified.
    known: Vec<u8>,
    /// The notification log, and the same log an hour later, with a quarter of the entries updated.
    logs: [Vec<u8>; 2],
}

pub(super) fn pauses(bench: &mut Bench) -> Outcome {
    for size in SIZES {
        if !bench.has_size(size.alerts) {
            continue;
        }
        let load = Load::new(size.alerts);
        bench.each(&format!("{} alerts", size.alerts), |bench, which| {
            if which == Implementation::Alertmanager && size.alerts > PEER_MAX {
                return Ok(());
            }
            let mut round = Round { bench, which, size, load: &load, waits: Waits::default() };
            round.measure_requested()?;
            round.measure_scheduled()?;
            round.record_totals();
            Ok(())
        })?;
    }
    Ok(())
}

impl Load {
    fn new(alerts: usize) -> Self {
        let groups = Groups::Some(alerts / EACH);
        let (starts, ends) = (load::before_now(SECOND), load::from_now(HOUR * 9));
        let now = SystemTime::now();
        let again = |n: usize| if n.is_multiple_of(4) { now } else { now - HOUR };
        Self {
            alerts: load::since(0, alerts, groups, &starts, &ends),
            silences: load::silences(0, alerts / PER_SILENCE),
            known: load::since(1, 2, groups, &starts, &ends).remove(0),
            logs: [load::log(alerts, |_| now - HOUR), load::log(alerts, again)],
        }
    }
}

impl Round<'_> {
    /// Measures the large operations that requests and joining members trigger.
    fn measure_requested(&mut self) -> Outcome {
        let address = free_address();
        let server = &self.start(&quiet(), &[&format!("--cluster.listen-address={address}")])?;
        self.fill(server)?;
        server.wait_idle()?;
        self.during(server, "idle", |_| Ok(()))?;
        let one = "/api/v2/alerts?filter=alertname%3DHighRequestLatency0000000";
        self.request(server, "query for one alert name", "GET", one)?;
        self.request(server, "query for all alerts", "GET", ALERTS)?;
        self.request(server, "metrics scrape", "GET", "/metrics")?;
        self.request(server, "reload without changes", "POST", "/-/reload")?;

        let peer = format!("--cluster.peer={address}");
        self.measure_join(server, "member joins", &peer, &[])?;
        self.measure_join(server, "member rejoins after an hour", &peer, &self.load.logs[1])?;

        if self.which != Implementation::Alertmanager {
            self.request(server, "reload dry run", "POST", "/-/reload?dry_run=true")?;
        }
        server.write_config(&quiet().replace("[alertname]", "[alertname, namespace]"))?;
        self.request(server, "reload with new grouping", "POST", "/-/reload")
    }

    /// Starts another member with its own notification log, and measures until both are in sync.
    fn measure_join(&mut self, server: &Server, what: &str, peer: &str, log: &[u8]) -> Outcome {
        let own = format!("--cluster.listen-address={}", free_address());
        let flags = [&own, peer, "--cluster.gossip-interval=20ms", "--cluster.settle-timeout=5m"];
        let silences = self.load.silences.len() as f64;
        let directory = Server::prepare(&quiet(), log)?;
        let mut member = None;
        self.during(server, what, |bench| {
            let member = member.insert(bench.start_in(server.which, directory, &flags)?);
            member.set_idle_priority()?;
            until("the other member does not get the state", || {
                let mut client = member.connect()?;
                client.request_ok("GET", "/api/v2/status", b"")?;
                let is_settled = json(&client)?["cluster"]["status"] == "ready";
                Ok(is_settled && gossip::active(member)? >= silences)
            })?;
            member.wait_idle()
        })?;
        // Leave gracefully, so that the other member does not keep probing this one.
        member.map_or(Ok(()), |mut member| member.program.stop().map(drop))
    }

    /// Measures the large operations that the server's timers trigger.
    fn measure_scheduled(&mut self) -> Outcome {
        let Size { alerts, storm, checkpoint, collection, interval } = self.size;
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let flags = [
            &*format!("--dispatch.start-delay={storm}s"),
            &format!("--data.maintenance-interval={checkpoint}s"),
            &format!("--alerts.gc-interval={collection}s"),
        ];
        let server = &self.start(&notifying_config(&sink.url(), interval), &flags)?;
        let began = Instant::now();
        let at = |seconds| began + Duration::from_secs(seconds);
        self.fill(server)?;

        let notified = alerts / EACH / PER_NOTIFIED;
        self.when(server, at(storm), &format!("{notified} groups due at once"), || {
            notify::wait_for(&sink, notified, TIMEOUT)
        })?;
        self.silence(server)?;
        let saved_at = server.saved_at();
        self.when(server, at(checkpoint), "checkpoint", || {
            until("it makes no checkpoint", || Ok(server.saved_at() > saved_at))
        })?;

        let ended = load::ended((0..alerts).step_by(PER_NOTIFIED), Groups::Some(alerts / EACH));
        post_all(server.address(), ALERTS, &ended, 4)?;
        notify::wait_for(&sink, notified * 2, TIMEOUT)?;
        let what = format!("{} resolved alerts garbage-collected", alerts / PER_NOTIFIED);
        self.when(server, at(collection), &what, || {
            sleep_until(at(collection + 1));
            Ok(())
        })
    }

    /// Creates, deletes and expires a silence for all alerts, each time waiting until the notified
    /// groups have flushed.
    fn silence(&mut self, server: &Server) -> Outcome {
        let turn = Duration::from_secs(self.size.interval);
        let mut client = server.connect()?;
        self.during(server, "silence for all alerts created", |_| {
            client.request_ok("POST", SILENCES, &silence_for_all(HOUR))?;
            thread::sleep(turn);
            Ok(())
        })?;
        let response = json(&client)?;
        let id = response["silenceID"].as_str().ok_or("the answer has no id")?;
        self.during(server, "silence for all alerts deleted", |_| {
            client.request_ok("DELETE", &format!("/api/v2/silence/{id}"), b"")?;
            thread::sleep(turn / 3);
            Ok(())
        })?;
        client.request_ok("POST", SILENCES, &silence_for_all(turn + SECOND / 2))?;
        thread::sleep(turn);
        self.during(server, "silence for all alerts expires", |_| {
            thread::sleep(turn / 2);
            Ok(())
        })
    }

    /// Starts a server with the notification log.
    fn start(&self, config: &str, flags: &[&str]) -> Result<Server, String> {
        self.bench.start_in(self.which, Server::prepare(config, &self.load.logs[0])?, flags)
    }

    /// Gives a server its alerts and silences.
    fn fill(&self, server: &Server) -> Outcome {
        post_all(server.address(), ALERTS, &self.load.alerts, 4)?;
        post_all(server.address(), SILENCES, &self.load.silences, FILLING).map(drop)
    }

    /// Measures while a request is being served.
    fn request(&mut self, server: &Server, what: &str, method: &str, path: &str) -> Outcome {
        let mut client = server.connect()?.discarding();
        self.during(server, what, |_| client.request_ok(method, path, b"").map(drop))
    }

    /// Measures an operation that the server starts by itself at `at`, until it finishes.
    fn when(
        &mut self,
        server: &Server,
        at: Instant,
        what: &str,
        wait: impl FnOnce() -> Outcome,
    ) -> Outcome {
        // The server's timers started before it was ready.
        let earliest = at - server.ready_after.min(SECOND);
        if Instant::now() > earliest {
            return Err(format!("{what}: {TOO_SLOW}"));
        }
        sleep_until(earliest - SECOND / 4);
        self.during(server, what, |_| wait())
    }

    /// Records the maximum latency of a small post while `work` runs.
    fn during(
        &mut self,
        server: &Server,
        what: &str,
        work: impl FnOnce(&Bench) -> Outcome,
    ) -> Outcome {
        let bench = &*self.bench;
        let [own, bare] = self.waits.measure(server.address(), &self.load.known, || work(bench))?;
        self.note(what, own);
        if self.size.alerts > PEER_MAX {
            self.note(&format!("{what}: baseline server"), bare);
        }
        Ok(())
    }

    /// Records the p99 latency of posts across all operations.
    fn record_totals(&mut self) {
        let Waits { known, new, bare } = std::mem::take(&mut self.waits);
        for (what, mut took) in
            [("existing alert", known), ("new alert", new), ("baseline server", bare)]
        {
            let what = format!("overall p99: {what}");
            self.note(&what, percentile(&mut took, 99));
        }
    }

    fn note(&mut self, what: &str, took: Duration) {
        let what = format!("{}: {what}", self.size.alerts);
        self.bench.note(&what, "ms", self.which, took.as_secs_f64() * 1000.0);
    }
}

/// A configuration in which every fifth group is notified and flushes every few seconds.
fn notifying_config(url: &str, interval: u64) -> String {
    format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 10h, repeat_interval: 4d, \
         routes: [{{matchers: ['service=~\".*[05]\"'], group_wait: 0s, \
         group_interval: {interval}s}}]}}\n\
         receivers: [{{name: team, webhook_configs: [{{url: '{url}'}}]}}]\n"
    )
}

fn silence_for_all(lasts: Duration) -> Vec<u8> {
    let (starts, ends) = (load::before_now(SECOND), load::from_now(lasts));
    format!(
        "{{\"matchers\":[{{\"name\":\"alertname\",\"value\":\".+\",\"isRegex\":true}}],\
         \"startsAt\":\"{starts}\",\"endsAt\":\"{ends}\",\"createdBy\":\"somebody\",\
         \"comment\":\"everything\"}}"
    )
    .into()
}

fn json(client: &Client) -> Result<serde_json::Value, String> {
    serde_json::from_slice(client.body()).map_err(|e| e.to_string())
}

fn sleep_until(at: Instant) {
    thread::sleep(at.saturating_duration_since(Instant::now()));
}

/// Waits until a condition holds; `otherwise` is the error on timeout.
fn until(otherwise: &str, mut holds: impl FnMut() -> Result<bool, String>) -> Outcome {
    let end = Instant::now() + TIMEOUT;
    while !holds()? {
        if Instant::now() > end {
            return Err(otherwise.into());
        }
        thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}
