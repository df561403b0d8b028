//! How long a small post waits while the server does something large.

mod probe;

use std::{
    thread,
    time::{Duration, Instant, SystemTime},
};

use self::probe::Waits;
use super::{
    super::{
        Bench, Server, Which,
        client::{Client, post_all},
        load::{self, Groups},
        percentile,
    },
    gossip, notify, quiet,
};
use campana_tests::{cluster::free_address, sink::Sink};

/// How much a server knows, and how many seconds after its start it does what nobody can ask for.
#[derive(Clone, Copy)]
struct Size {
    alerts: usize,
    storm: u64,
    checkpoint: u64,
    collection: u64,
    /// Seconds between two turns of the groups that are told.
    interval: u64,
}

const SIZES: [Size; 2] = [
    Size { alerts: 10_000, storm: 3, checkpoint: 13, collection: 18, interval: 1 },
    Size { alerts: 1_000_000, storm: 17, checkpoint: 37, collection: 56, interval: 3 },
];

/// Alertmanager looks at every silence for every alert, which would take it hours beyond.
const PEER_MAX: usize = 10_000;

/// Alerts of a group, and alerts for each silence that matches none of them.
const EACH: usize = 4;
const PER_SILENCE: usize = 20;

/// One of so many groups is told.
const PER_TOLD: usize = 5;

/// Until everything is there over more connections than the usual four: that is not measured.
const FILLING: usize = 64;

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

/// How long something large may take.
const PATIENCE: Duration = Duration::from_secs(300);

const ALERTS: &str = "/api/v2/alerts";
const SILENCES: &str = "/api/v2/silences";

const TOO_SLOW: &str = "what comes before took too long on this machine; raise the times in SIZES";

type Outcome = Result<(), String>;

/// One round of one program at one size.
struct Round<'a> {
    bench: &'a mut Bench,
    which: Which,
    size: Size,
    load: &'a Load,
    waits: Waits,
}

/// What a server is to know.
struct Load {
    alerts: Vec<Vec<u8>>,
    silences: Vec<Vec<u8>>,
    /// One of the alerts, of a group that is not told.
    known: Vec<u8>,
    /// The notification log, and the same an hour later: a quarter was told again.
    logs: [Vec<u8>; 2],
}

pub(super) fn pauses(bench: &mut Bench) -> Outcome {
    for size in SIZES {
        if !bench.has_size(size.alerts) {
            continue;
        }
        let load = Load::new(size.alerts);
        bench.each(&format!("{} alerts", size.alerts), |bench, which| {
            if which == Which::Alertmanager && size.alerts > PEER_MAX {
                return Ok(());
            }
            let mut round = Round { bench, which, size, load: &load, waits: Waits::default() };
            round.ask()?;
            round.live()?;
            round.sum_up();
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
    /// Asks a server for one large thing after the other, and lets it meet other members.
    fn ask(&mut self) -> Outcome {
        let address = free_address();
        let server = &self.start(&quiet(), &[&format!("--cluster.listen-address={address}")])?;
        self.fill(server)?;
        server.rest()?;
        self.during(server, "idle", |_| Ok(()))?;
        let one = "/api/v2/alerts?filter=alertname%3DHighRequestLatency0000000";
        self.request(server, "query for one alert name", "GET", one)?;
        self.request(server, "query for all alerts", "GET", ALERTS)?;
        self.request(server, "metrics scrape", "GET", "/metrics")?;
        self.request(server, "reload without changes", "POST", "/-/reload")?;

        let peer = format!("--cluster.peer={address}");
        self.meet(server, "member joins", &peer, &[])?;
        self.meet(server, "member rejoins after an hour", &peer, &self.load.logs[1])?;

        if self.which != Which::Alertmanager {
            self.request(server, "reload dry run", "POST", "/-/reload?dry_run=true")?;
        }
        server.write_config(&quiet().replace("[alertname]", "[alertname, namespace]"))?;
        self.request(server, "reload with new grouping", "POST", "/-/reload")
    }

    /// Starts another member with a log of its own, until both have what the other one knows.
    fn meet(&mut self, server: &Server, what: &str, peer: &str, log: &[u8]) -> Outcome {
        let own = format!("--cluster.listen-address={}", free_address());
        let flags = [&own, peer, "--cluster.gossip-interval=20ms", "--cluster.settle-timeout=5m"];
        let silences = self.load.silences.len() as f64;
        let folder = Server::prepare(&quiet(), log)?;
        let mut member = None;
        self.during(server, what, |bench| {
            let member = member.insert(bench.start_in(server.which, folder, &flags)?);
            member.stand_back()?;
            until("the other member does not get the state", || {
                let mut client = member.connect()?;
                client.demand("GET", "/api/v2/status", b"")?;
                let is_settled = json(&client)?["cluster"]["status"] == "ready";
                Ok(is_settled && gossip::active(member)? >= silences)
            })?;
            member.rest()
        })?;
        // It says goodbye, so that nobody goes on looking for it.
        member.map_or(Ok(()), |mut member| member.program.stop().map(drop))
    }

    /// Lets a server do what is due.
    fn live(&mut self) -> Outcome {
        let Size { alerts, storm, checkpoint, collection, interval } = self.size;
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let flags = [
            &*format!("--dispatch.start-delay={storm}s"),
            &format!("--data.maintenance-interval={checkpoint}s"),
            &format!("--alerts.gc-interval={collection}s"),
        ];
        let server = &self.start(&lively(&sink.url(), interval), &flags)?;
        let began = Instant::now();
        let at = |seconds| began + Duration::from_secs(seconds);
        self.fill(server)?;

        let told = alerts / EACH / PER_TOLD;
        self.when(server, at(storm), &format!("{told} groups due at once"), || {
            notify::wait_for(&sink, told, PATIENCE)
        })?;
        self.silence(server)?;
        let saved_at = server.saved_at();
        self.when(server, at(checkpoint), "checkpoint", || {
            until("it makes no checkpoint", || Ok(server.saved_at() > saved_at))
        })?;

        let ended = load::ended((0..alerts).step_by(PER_TOLD), Groups::Some(alerts / EACH));
        post_all(server.address(), ALERTS, &ended, 4)?;
        notify::wait_for(&sink, told * 2, PATIENCE)?;
        let what = format!("{} resolved alerts garbage-collected", alerts / PER_TOLD);
        self.when(server, at(collection), &what, || {
            sleep_until(at(collection + 1));
            Ok(())
        })
    }

    /// Mutes everything, each time until the groups that are told have seen it.
    fn silence(&mut self, server: &Server) -> Outcome {
        let turn = Duration::from_secs(self.size.interval);
        let mut client = server.connect()?;
        self.during(server, "silence for all alerts created", |_| {
            client.demand("POST", SILENCES, &silence_for_all(HOUR))?;
            thread::sleep(turn);
            Ok(())
        })?;
        let answer = json(&client)?;
        let id = answer["silenceID"].as_str().ok_or("the answer has no id")?;
        self.during(server, "silence for all alerts deleted", |_| {
            client.demand("DELETE", &format!("/api/v2/silence/{id}"), b"")?;
            thread::sleep(turn / 3);
            Ok(())
        })?;
        client.demand("POST", SILENCES, &silence_for_all(turn + SECOND / 2))?;
        thread::sleep(turn);
        self.during(server, "silence for all alerts expires", |_| {
            thread::sleep(turn / 2);
            Ok(())
        })
    }

    /// Starts a server that has the log.
    fn start(&self, config: &str, flags: &[&str]) -> Result<Server, String> {
        self.bench.start_in(self.which, Server::prepare(config, &self.load.logs[0])?, flags)
    }

    /// Gives a server its alerts and silences.
    fn fill(&self, server: &Server) -> Outcome {
        post_all(server.address(), ALERTS, &self.load.alerts, 4)?;
        post_all(server.address(), SILENCES, &self.load.silences, FILLING).map(drop)
    }

    /// Measures while a request is answered.
    fn request(&mut self, server: &Server, what: &str, method: &str, path: &str) -> Outcome {
        let mut client = server.connect()?.forgetful();
        self.during(server, what, |_| client.demand(method, path, b"").map(drop))
    }

    /// Measures what a server begins by itself at a moment, until it has ended.
    fn when(
        &mut self,
        server: &Server,
        at: Instant,
        what: &str,
        wait: impl FnOnce() -> Outcome,
    ) -> Outcome {
        // Its clock began before it was ready.
        let earliest = at - server.ready_after.min(SECOND);
        if Instant::now() > earliest {
            return Err(format!("{what}: {TOO_SLOW}"));
        }
        sleep_until(earliest - SECOND / 4);
        self.during(server, what, |_| wait())
    }

    /// Notes how long a small post takes at most while something is done.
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

    /// Notes how long posts took beside all of it.
    fn sum_up(&mut self) {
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

/// A configuration under which every fifth group is told, and has a turn every few seconds.
fn lively(url: &str, interval: u64) -> String {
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

/// Waits until something holds; `otherwise` is the error.
fn until(otherwise: &str, mut holds: impl FnMut() -> Result<bool, String>) -> Outcome {
    let end = Instant::now() + PATIENCE;
    while !holds()? {
        if Instant::now() > end {
            return Err(otherwise.into());
        }
        thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}
