//! The steady state: a small installation, and a cluster whose alerts keep changing their names.

use std::{
    fs,
    ops::Range,
    process::{Child, Command},
    time::{Duration, Instant, SystemTime},
};

use campana_tests::sink::Sink;
use tempfile::NamedTempFile;

use super::{
    ALERTS, MIB, Part, Row, Scenario, Schedule, Values, cluster, config, duplicates, open_sink,
    sleep_until,
};
use crate::{
    Implementation, Subject,
    load::{self, Groups},
    server::Server,
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "steady",
    title: "Steady state",
    about: "\
Two senders post each rule once a minute, like a Prometheus pair.

- **200 alerts** of 20 rules fire on one server. With **changing text**, an annotation differs in
  every post. campana [stores alerts](DURABILITY.md); Alertmanager does not.
- A **cluster** of three has 2,000 alerts of 100 rules. Each is replaced after ten minutes and
  posted as resolved for 15 more. Values are totals of the members; gossip is before compression.
- With **on-call**, each of those alerts escalates after five minutes. Alertmanager has no
  escalations and runs the plain cluster workload.

All servers run concurrently, once, with default timers and full churn from the start. After one
minute of warm-up, 15 minutes are measured and scaled to a day. They contain one snapshot and three
group intervals, but no four-hourly repeat or half-hourly alert garbage collection. Memory is read
at the end. `strace` counts the writes of a second instance.",
    rounds: 1,
    // Spreads the posts to the clusters, which recur every 300 ms.
    schedule: Schedule::Staggered(Duration::from_millis(350)),
    parts: &[
        Part {
            rows: &[
                Row::charted("200 alerts: CPU time per day", "s"),
                Row::charted("200 alerts: memory", "MiB"),
                Row::charted("200 alerts: disk writes per day", "MiB"),
                Row::new("200 alerts: fsyncs per day", ""),
            ],
            measure: |subject| single(subject, Kind::Constant).map(Vec::from),
        },
        Part {
            rows: &[
                Row::new("Changing text: CPU time per day", "s"),
                Row::new("Changing text: disk writes per day", "MiB"),
            ],
            measure: |it| single(it, Kind::Changing).map(|[cpu, _, writes, _]| vec![cpu, writes]),
        },
        Part {
            rows: &[
                Row::charted("Cluster: CPU time per day", "s"),
                Row::new("Cluster: memory", "MiB"),
                Row::charted("Cluster: gossip per day", "MiB"),
            ],
            measure: |subject| clustered(subject, false),
        },
        Part {
            rows: &[
                Row::new("On-call: CPU time per day", "s"),
                Row::new("On-call: memory", "MiB"),
                Row::charted("On-call: gossip per day", "MiB"),
            ],
            measure: |subject| clustered(subject, subject.which != Implementation::Alertmanager),
        },
    ],
};

/// Durations in minutes. The measurement spans one default maintenance interval.
const WARM_UP: u32 = 1;
const MEASURED: u32 = 15;
const POD_LIFE: u32 = 10;
const RESOLVED_POSTS: u32 = 15;
const STEP: u32 = 5;

const PER_DAY: f64 = (24 * 60 / MEASURED) as f64;
/// A post that is later than this is skipped, so that a slow server cannot extend the run.
const DELAY_MAX: Duration = Duration::from_secs(5);

fn single(subject: &Subject, kind: Kind) -> Result<[f64; 4], String> {
    let (sink, workload) = (open_sink()?, Workload::new(subject, kind));
    let flag = format!("--data.maintenance-interval={}", workload.minutes(MEASURED));
    let start = || subject.start(&workload.config(&sink), &[&flag]);
    let servers = [start()?, start()?];
    let [timed, traced] = &servers;
    let (before, trace) = workload.send(&servers, || Ok((timed.cpu()?, Trace::attach(traced)?)))?;
    let (cpu, (bytes, syncs)) = (timed.cpu()? - before, trace.totals()?);
    duplicates(&sink, workload.rules as usize)?;
    Ok([cpu * PER_DAY, timed.resident()? / MIB, bytes / MIB * PER_DAY, syncs * PER_DAY])
}

fn clustered(subject: &Subject, escalates: bool) -> Values {
    let (sink, workload) = (open_sink()?, Workload::new(subject, Kind::Churn));
    let extensions = NamedTempFile::new().map_err(|e| e.to_string())?;
    let step = format!("{{after: {}, receiver: team}}", workload.minutes(STEP));
    fs::write(&extensions, format!("escalations: [{{receiver: team, steps: [{step}]}}]"))
        .map_err(|e| e.to_string())?;
    let flag = format!("--config.extensions-file={}", extensions.path().display());
    let flag = escalates.then_some(&*flag);
    let members = cluster::start(subject, &workload.config(&sink), flag.as_slice())?;
    let sum = |value: fn(&Server) -> _| members.iter().map(value).sum::<Result<f64, String>>();
    let totals = || {
        let gossip = sum(|it| it.metric("alertmanager_cluster_messages_sent_size_total"))?;
        Ok((sum(Server::cpu)?, gossip / MIB))
    };
    let (before, after) = (workload.send(&members, totals)?, totals()?);
    let memory = sum(Server::resident)? / MIB;
    duplicates(&sink, workload.rules as usize)?;
    if escalates && sum(|it| it.metric("campana_escalation_steps_delivered_total"))? == 0.0 {
        return Err("no escalation step was delivered".into());
    }
    Ok(vec![(after.0 - before.0) * PER_DAY, memory, (after.1 - before.1) * PER_DAY])
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Constant,
    /// An annotation differs in each post.
    Changing,
    /// Two pods of each rule are replaced per minute.
    Churn,
}

struct Workload {
    kind: Kind,
    rules: u32,
    minute: Duration,
}

impl Workload {
    fn new(subject: &Subject, kind: Kind) -> Self {
        let rules = subject.size(if kind == Kind::Churn { 100 } else { 20 }) as u32;
        Self { kind, rules, minute: subject.duration(60) }
    }

    fn minutes(&self, count: u32) -> String {
        format!("{}s", (self.minute * count).as_secs())
    }

    fn config(&self, sink: &Sink) -> String {
        config(sink, &format!("{}s", self.minute.as_secs() / 2), &self.minutes(5))
    }

    /// Posts to all servers until the measurement ends. Calls `begin` after the warm-up. Fails if
    /// the servers missed more than 2% of the posts, which would understate their cost.
    fn send<T>(
        &self,
        servers: &[Server],
        begin: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let mut clients = servers.iter().map(Server::connect).collect::<Result<Vec<_>, _>>()?;
        let (began, wall, per_minute) = (Instant::now(), SystemTime::now(), 2 * self.rules);
        let mut post = |minutes: Range<u32>| {
            let mut missed = 0;
            for number in minutes.start * per_minute..minutes.end * per_minute {
                let due = began + self.minute * number / per_minute;
                sleep_until(due);
                let body = self.body(wall, number);
                for (client, server) in clients.iter_mut().zip(servers) {
                    if due.elapsed() > DELAY_MAX {
                        missed += 1;
                    } else if client.request_ok("POST", ALERTS, &body).is_err() {
                        missed += 1;
                        *client = server.connect()?;
                    }
                }
            }
            sleep_until(began + self.minute * minutes.end);
            Ok::<u32, String>(missed)
        };
        post(0..WARM_UP)?;
        let begun = begin()?;
        let missed = post(WARM_UP..WARM_UP + MEASURED)?;
        let posts = MEASURED * per_minute * servers.len() as u32;
        if missed * 50 > posts {
            return Err(format!("{missed} of {posts} posts failed or were late"));
        }
        Ok(begun)
    }

    /// Returns a post of one rule. The second sender evaluates it half a minute after the first.
    fn body(&self, began: SystemTime, number: u32) -> Vec<u8> {
        // The senders have already run for this many minutes, so there is no ramp-up.
        const AGE: u32 = POD_LIFE + RESOLVED_POSTS;
        let rules = self.rules;
        let (minute, slot) = (AGE + number / (2 * rules), number % (2 * rules));
        let first = began - self.minute * AGE + self.minute * slot / (2 * rules);
        let value = (self.kind == Kind::Changing).then(|| format!(" The value is {number}."));
        let value = value.unwrap_or_default();
        let alert = |pod: u32, from: u32, until: u32| {
            let n = (pod * rules + slot % rules) as usize;
            let times = [from, until].map(|minute| load::at(first + self.minute * minute));
            load::alert(n, Groups::Some(rules as usize), &times, slot / rules, &value)
        };
        if self.kind != Kind::Churn {
            return load::body((0..10).map(|pod| alert(pod, 0, minute + 4)));
        }
        load::body((2 * (minute - RESOLVED_POSTS)..2 * (minute + POD_LIFE)).map(|pod| {
            let end = pod / 2 + 1;
            alert(pod, end - POD_LIFE, if end <= minute { end } else { minute + 4 })
        }))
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

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn churn_is_the_same_from_the_first_post_to_the_last() {
        let workload = Workload { kind: Kind::Churn, rules: 100, minute: Duration::from_secs(60) };
        let began = SystemTime::now();
        for number in [0, 199, 200, 3199] {
            let now = load::at(began + Duration::from_millis(300) * number);
            let alerts: Vec<Value> = serde_json::from_slice(&workload.body(began, number)).unwrap();
            let new = alerts.iter().filter(|it| it["startsAt"] == now).count();
            let firing = alerts.iter().filter(|it| it["endsAt"].as_str() > Some(&now)).count();
            assert_eq!((new, firing, alerts.len()), (2, 20, 50));
        }
    }
}
