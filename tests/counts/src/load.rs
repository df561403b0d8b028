//! The workload for benchmarks and cost tests: alerts of a realistic size, and a node that is
//! driven directly on virtual time.

use std::{
    sync::Arc,
    time::{self, Duration},
};

use campana_base::rng::Seed;
use campana_config::settings::Settings;
use campana_core::{
    engine::{Capability, Input, Output, Request, Start, load_config},
    id::CallId,
    label::{Labels, Matcher, Matchers, Op},
    simulation::run::{Run, World, successful_result},
    time::{Instant, Now, Stamp, Timestamp},
};
use campana_model::{alert::AlertBatch, silence::Draft};
use campana_storage::persist::Saved;

/// The wall clock time at which hosts start.
pub const START: Timestamp = Timestamp::from_parts(1_700_000_000, 0);

/// One route that groups by alert name, with the intervals of a default installation.
pub const CONFIG: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
";

/// As [`CONFIG`], but with intervals so long that a group flushes only once.
pub const FLUSH_ONCE: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 30s
  group_interval: 20w
  repeat_interval: 20w
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
";

/// Returns a configuration with `count` sibling routes, each for one `service`.
pub fn many_routes(count: usize) -> String {
    let mut text = String::from("route:\n  receiver: hook\n  group_by: [alertname]\n  routes:\n");
    for n in 0..count {
        text +=
            &format!("    - matchers: ['service=\"service-{n:04}\"', 'severity=~\"warn.*\"']\n");
    }
    text + "receivers:\n  - name: hook\n    webhook_configs: [{url: 'http://127.0.0.1:1/'}]\n"
}

/// Returns the labels of an alert: ten pairs, about 220 bytes.
pub fn labels(group: usize, instance: usize) -> Labels {
    Labels::from_pairs([
        ("alertname", format!("HighRequestLatency{group:05}").as_str()),
        ("cluster", "prod-eu-west-1"),
        ("container", "frontend"),
        ("endpoint", "http-metrics"),
        ("instance", &format!("10.{}.{}:9100", instance / 250, instance % 250)),
        ("job", "kubernetes-pods"),
        ("namespace", "checkout"),
        ("pod", &format!("frontend-7d9c5b8f4-{instance:06}")),
        ("service", &format!("service-{:04}", group % 500)),
        ("severity", "warning"),
    ])
}

/// Returns the annotations of an alert: two strings of about 100 bytes.
pub fn annotations(instance: usize) -> Labels {
    let tail = "for the last ten minutes, which is above the objective of 300 milliseconds";
    Labels::from_pairs([
        ("description", format!("Latency of instance {instance} is high {tail}")),
        ("summary", format!("Requests to instance {instance} are slow {tail}")),
    ])
}

/// Returns a batch of alerts: `(group, instance)` each.
pub fn batch(alerts: impl IntoIterator<Item = (usize, usize)>) -> AlertBatch {
    // The client sets an explicit end time, far in the future.
    batch_until(alerts, START + Duration::from_secs(365 * 86_400))
}

/// Returns a batch of alerts with the given end time.
pub fn batch_until(alerts: impl IntoIterator<Item = (usize, usize)>, end: Timestamp) -> AlertBatch {
    let mut batch = AlertBatch::new();
    for (group, instance) in alerts {
        let url = "http://prometheus.example:9090/graph?g0.expr=latency&g0.tab=1";
        let times = (Some(Stamp::utc(START)), Some(Stamp::utc(end)));
        batch.push_labels(&labels(group, instance), &annotations(instance), url, times);
    }
    batch
}

/// Returns the body of a POST of alerts as Prometheus sends it.
pub fn body(alerts: impl IntoIterator<Item = (usize, usize)>) -> String {
    let object = |labels: &Labels| {
        let pairs = labels.iter().map(|(name, value)| (name.to_string(), value.into()));
        serde_json::Value::Object(pairs.collect())
    };
    let list: Vec<_> = alerts
        .into_iter()
        .map(|(group, instance)| {
            serde_json::json!({
                "annotations": object(&annotations(instance)),
                "endsAt": "2023-11-14T23:20:00.123456789Z",
                "startsAt": "2023-11-14T22:13:20.123456789Z",
                "generatorURL": "http://prometheus.example:9090/graph?g0.expr=latency&g0.tab=1",
                "labels": object(&labels(group, instance)),
            })
        })
        .collect();
    serde_json::to_string(&list).expect("plain JSON")
}

/// Returns silence number `n`, which matches no alert of [`labels`]. The silences cycle through
/// three forms: a nonexistent instance, a pod pattern, and alternative alert names.
pub fn foreign_silence(n: usize, now: Timestamp) -> Draft {
    let matcher = |name, op, value: &str| Matcher::new(name, op, value).expect("a valid matcher");
    let matchers = match n % 3 {
        0 => vec![
            matcher("cluster", Op::Equal, "prod-eu-west-1"),
            matcher("instance", Op::Equal, &format!("192.168.0.{n}:9100")),
        ],
        1 => vec![matcher("pod", Op::Regex, &format!("backend-{n}-.*"))],
        _ => vec![matcher("alertname", Op::Regex, &format!("DiskFull{n}|DiskSlow{n}"))],
    };
    Draft {
        id: None,
        matcher_sets: vec![Matchers::new(matchers)],
        starts_at: now,
        ends_at: now + Duration::from_secs(1_000_000),
        created_by: Arc::from("somebody"),
        comment: Arc::from("planned work"),
        annotations: Default::default(),
    }
}

/// A node whose notifications and disk writes always succeed.
pub struct Host(pub Run<Receivers>);

/// The cost of running a node until it is idle.
#[derive(Clone, Copy, Debug, Default)]
pub struct Effort {
    /// Requests sent.
    pub sent: usize,
    /// Time spent on the event loop.
    pub event_loop: Duration,
    /// Time spent in worker jobs, off the event loop.
    pub workers: Duration,
}

impl Host {
    /// Starts a node with a configuration.
    pub fn new(config: &str) -> Self {
        Self::again(config, Saved::default())
    }

    /// Starts a node with a configuration and the saved state of a previous run.
    pub fn again(config: &str, saved: Saved) -> Self {
        let settings =
            Settings::default().with_config_file("c.yml").with(Capability::OrderedWrites);
        let start = Start::new(
            Arc::new(settings.clone()),
            Arc::new(load_config(config.as_bytes(), &settings).expect("valid")),
            Seed::from_number(1),
        )
        .with_address(Arc::from("http://am"), Arc::from("am"))
        .with_saved(saved);
        let now = Now { instant: Instant::from_nanos(0), wall: START };
        let run = Run::begin(now, start, Receivers::default());

        Self(run)
    }

    /// Starts a node with `groups` groups of `each` alerts, none of them flushed yet.
    pub fn with_alerts(config: &str, groups: usize, each: usize) -> Self {
        let mut host = Self::new(config);
        for group in 0..groups {
            host.post(batch((0..each).map(|instance| (group, instance))));
        }
        host
    }

    /// Adds silences that match no alert.
    pub fn silence(&mut self, count: usize) {
        for n in 0..count {
            let draft = Box::new(foreign_silence(n, self.0.now.wall));
            self.handle(Input::request(CallId(1), Request::PutSilence(draft)));
        }
    }

    /// Posts a batch and discards the response.
    pub fn post(&mut self, batch: AlertBatch) {
        self.handle(Input::request(CallId(1), Request::PostAlerts(batch)));
    }

    /// Passes an input to the node and discards its outputs, except that journal appends are
    /// completed. Expired deadlines are not processed.
    pub fn handle(&mut self, input: Input) {
        let Run { engine: node, now, .. } = &mut self.0;
        node.handle(*now, input);
        while let Some(output) = node.poll() {
            if let Output::Append(append) = output {
                node.handle(*now, Input::Appended(append.id, Ok(())));
            }
        }
    }

    /// Advances the clock without running the node.
    pub fn pass(&mut self, span: Duration) {
        self.0.set(self.0.now.instant + span);
    }

    /// Shuts down the node and returns its checkpoint.
    pub fn end(mut self) -> Vec<u8> {
        self.0.input(Input::Shutdown);
        self.0.world.checkpoint
    }

    /// Runs the event loop at the current time until it is idle.
    pub fn settle(&mut self) -> Effort {
        self.0.world.effort = Effort::default();
        let begin = time::Instant::now();
        self.0.play_until(self.0.now.instant);
        let Effort { sent, workers, .. } = self.0.world.effort;
        Effort { sent, workers, event_loop: begin.elapsed().saturating_sub(workers) }
    }
}

/// Receivers and a disk that always succeed, with the accumulated cost.
#[derive(Debug, Default)]
pub struct Receivers {
    effort: Effort,
    checkpoint: Vec<u8>,
}

impl World for Receivers {
    fn carry_out(&mut self, _: Now, output: Output) -> Option<Input> {
        match output {
            Output::Work(id, work) => {
                let begin = time::Instant::now();
                let done = work.run();
                self.effort.workers += begin.elapsed();
                return Some(Input::Worked(id, done));
            }
            Output::Save(id, _, bytes) => {
                self.checkpoint = bytes;
                return Some(Input::Saved(id, Ok(())));
            }
            Output::Mail(..) | Output::Send(..) => self.effort.sent += 1,
            _ => {}
        }
        successful_result(output)
    }
}
