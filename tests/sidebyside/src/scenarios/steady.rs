//! The steady state: a small installation, and a cluster whose alerts keep changing their names.

use std::{
    fs,
    process::{Child, Command},
    thread,
    time::{Duration, Instant, SystemTime},
};

use campana_tests::sink::Sink;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{
    super::{
        Bench, Implementation, Server,
        load::{self, Groups},
    },
    MIB, gossip,
};

const MINUTE: Duration = Duration::from_secs(60);

/// Durations in minutes. The measurement spans two maintenance intervals.
const WARM_UP: u32 = 2;
const MEASURED: u32 = 30;
const POD_LIFE: u32 = 10;
const RESOLVED_POSTS: u32 = 15;

const ESCALATION: &str = "escalations: [{receiver: team, steps: [{after: 15m, receiver: team}]}]";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Workload {
    Small,
    /// As `Small`, with an annotation that differs in each post.
    SmallChanging,
    Churn,
    ChurnOnCall,
}

const WORKLOADS: [(Workload, &str); 4] = [
    (Workload::Small, "small installation"),
    (Workload::SmallChanging, "small installation, changing annotation"),
    (Workload::Churn, "30 minutes of churn"),
    (Workload::ChurnOnCall, "30 minutes of churn, with on-call"),
];

/// Values, each with its name and unit.
type Values = Vec<(&'static str, &'static str, f64)>;

pub(super) fn steady(bench: &mut Bench) -> Result<(), String> {
    let shared = &*bench;
    let servers =
        Implementation::ALL.into_iter().filter(|it| shared.plan.programs.contains_key(it));
    let runs: Vec<_> = servers.flat_map(|which| WORKLOADS.map(|it| (which, it))).collect();
    let results: Vec<_> = thread::scope(|scope| {
        let start = |&(which, (workload, _)): &_| scope.spawn(move || run(shared, which, workload));
        let threads: Vec<_> = runs.iter().map(start).collect();
        threads.into_iter().map(|it| it.join().expect("a sender does not panic")).collect()
    });
    for ((which, (_, name)), values) in runs.into_iter().zip(results) {
        for (what, unit, value) in values.map_err(|e| format!("{name}, {which}: {e}"))? {
            bench.note(&format!("{name}: {what}"), unit, which, value);
        }
    }
    Ok(())
}

fn run(bench: &Bench, which: Implementation, workload: Workload) -> Result<Values, String> {
    let sink = Sink::open().map_err(|e| e.to_string())?;
    let config = super::config(&sink.url(), "30s", "5m").replace("40w", "4h");
    let values = if workload.has_churn() { churn } else { small }(bench, which, workload, &config)?;
    if sink.count() < workload.rules() as usize {
        return Err(format!("only {} notifications were sent", sink.count()));
    }
    Ok(values)
}

fn small(
    bench: &Bench,
    which: Implementation,
    workload: Workload,
    config: &str,
) -> Result<Values, String> {
    let servers = [bench.start(which, config, &[])?, bench.start(which, config, &[])?];
    let (cpu, trace) =
        workload.send(&servers, || Ok((servers[0].cpu()?, Trace::attach(&servers[1])?)))?;
    let ((bytes, syncs), per_day) = (trace.totals()?, f64::from(24 * 60 / MEASURED));
    Ok(vec![
        ("CPU per day", "s", (servers[0].cpu()? - cpu) * per_day),
        ("written per day", "MiB", bytes / MIB * per_day),
        ("fsyncs per day", "calls", syncs * per_day),
    ])
}

fn churn(
    bench: &Bench,
    which: Implementation,
    workload: Workload,
    config: &str,
) -> Result<Values, String> {
    let extensions = NamedTempFile::new().map_err(|e| e.to_string())?;
    fs::write(&extensions, ESCALATION).map_err(|e| e.to_string())?;
    let flag = format!("--config.extensions-file={}", extensions.path().display());
    let escalates = workload == Workload::ChurnOnCall && which != Implementation::Alertmanager;
    let members = gossip::start(bench, which, config, escalates.then_some(&*flag).as_slice())?;
    let totals = || Ok::<_, String>((gossip::cpu(&members)?, gossip::sent(&members)?));
    let (before, after) = (workload.send(&members, totals)?, totals()?);
    Ok(vec![("total CPU", "s", after.0 - before.0), ("gossip", "MB", (after.1 - before.1) / 1e6)])
}

impl Workload {
    fn has_churn(self) -> bool {
        matches!(self, Self::Churn | Self::ChurnOnCall)
    }

    fn rules(self) -> u32 {
        if self.has_churn() { 100 } else { 20 }
    }

    /// Posts to all servers until the measurement ends. Calls `begin` after the warm-up.
    fn send<T>(
        self,
        servers: &[Server],
        begin: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let mut clients = servers.iter().map(Server::connect).collect::<Result<Vec<_>, _>>()?;
        let (began, wall, per_minute) = (Instant::now(), SystemTime::now(), 2 * self.rules());
        let mut post = |number: u32| {
            thread::sleep((MINUTE * number / per_minute).saturating_sub(began.elapsed()));
            let body = self.body(wall, number);
            clients.iter_mut().try_for_each(|client| {
                match client.post("/api/v2/alerts", body.as_bytes()) {
                    // Prometheus goes on after a 503, which a slow disk causes.
                    Ok(response) if [200, 503].contains(&response.status) => Ok(()),
                    failed => Err(format!("post {number}: {failed:?}")),
                }
            })
        };
        (0..WARM_UP * per_minute).try_for_each(&mut post)?;
        let begun = begin()?;
        (WARM_UP * per_minute..(WARM_UP + MEASURED) * per_minute).try_for_each(post)?;
        Ok(begun)
    }

    /// Returns a post of one rule. The second sender evaluates it half a minute after the first.
    fn body(self, began: SystemTime, number: u32) -> String {
        let rules = self.rules();
        let (minute, slot) = (number / (2 * rules), number % (2 * rules));
        let at = |minute| load::at(began + MINUTE * minute + MINUTE * slot / (2 * rules));
        let alert = |pod: u32, from, until| {
            let (labels, mut annotations) =
                load::texts((pod * rules + slot % rules) as usize, Groups::Some(rules as usize));
            if self == Self::SmallChanging {
                annotations[0].1 += &format!(" The value is {number}.");
            }
            let url =
                format!("http://prometheus-{}.example:9090/graph?g0.expr=latency", slot / rules);
            json!({"labels": Value::from_iter(labels), "annotations": Value::from_iter(annotations),
                "startsAt": at(from), "endsAt": at(until), "generatorURL": url})
        };
        if !self.has_churn() {
            return Value::from_iter((0..10).map(|pod| alert(pod, 0, minute + 4))).to_string();
        }
        // Two pods are replaced each minute.
        let pods = 2 * minute.saturating_sub(RESOLVED_POSTS)..2 * (minute + POD_LIFE);
        let alerts = pods.map(|pod| {
            let end = pod / 2 + 1;
            alert(pod, end.saturating_sub(POD_LIFE), if end <= minute { end } else { minute + 4 })
        });
        Value::from_iter(alerts).to_string()
    }
}

/// A trace of a server's writes and syncs.
struct Trace {
    strace: Child,
    output: NamedTempFile,
}

impl Trace {
    fn attach(server: &Server) -> Result<Self, String> {
        let output = NamedTempFile::new().map_err(|e| e.to_string())?;
        let strace = Command::new("strace")
            .args(["-fyzqq", "-s0", "--trace=write,pwrite64,fsync,fdatasync", "-o"])
            .arg(output.path())
            .arg(format!("--attach={}", server.program.id()))
            .spawn()
            .map_err(|e| format!("strace: {e}"))?;
        Ok(Self { strace, output })
    }

    /// Returns the bytes that were written to the data directory, and the number of syncs.
    fn totals(&self) -> Result<(f64, f64), String> {
        let text = fs::read_to_string(&self.output).map_err(|e| e.to_string())?;
        let writes = text.lines().filter(|it| it.contains("/data/"));
        let bytes = writes.filter_map(|it| it.rsplit_once("= ")?.1.parse::<f64>().ok()).sum();
        match text.matches("sync(").count() {
            0 => Err("strace saw no sync; it needs permission to attach to the server".into()),
            syncs => Ok((bytes, syncs as f64)),
        }
    }
}

impl Drop for Trace {
    fn drop(&mut self) {
        self.strace.kill().and_then(|()| self.strace.wait()).ok();
    }
}
