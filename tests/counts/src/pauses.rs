//! Measures how long large operations stall the event loop of a node with a large state.
//!
//! A [`LargeNode`] is such a node, with receivers, a disk and workers that always succeed. The work
//! of its event loop between two chances to take an input is one step, and each step is passed to a
//! [`Meter`].

pub mod installation;
pub mod peers;
mod worker;

use std::{collections::VecDeque, sync::Arc, time::Duration};

use campana_base::rng::Seed;
use campana_config::settings::Settings;
use campana_core::{
    engine::{
        Capability, Engine, Execute, Input, Output, Request, Response, Start, Work, WorkResult,
        load_config,
    },
    id::{CallId, WorkId},
    label::{Matcher, Matchers, Op},
    simulation::run::successful_result,
    time::{Instant, Now, Timestamp},
};
use campana_model::{
    nflog,
    silence::{Draft, Id},
};
use campana_storage::persist::Saved;

pub use self::worker::{Worker, coalesce_heap};
use crate::load::{self, START};

/// Runs one step exactly once and measures it.
pub type Meter<'a> = &'a mut dyn FnMut(&mut dyn FnMut());

/// The size of a node's state.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// The number of alerts.
    pub alerts: usize,
    /// The number of groups.
    pub groups: usize,
    /// The number of silences, none of which matches an alert.
    pub silences: usize,
    /// The number of notification log entries for groups that no longer exist.
    pub records: usize,
    /// The number of those entries that are an hour out of date.
    pub stale: usize,
}

impl Size {
    /// Returns the size with this many alerts, and everything else in proportion.
    pub const fn of(alerts: usize) -> Self {
        let groups = alerts / 4;
        Self { alerts, groups, silences: alerts / 20, records: alerts - groups, stale: 0 }
    }
}

/// A large operation.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// Its name, without spaces.
    pub name: &'static str,
    /// Runs the operation and all work that it causes.
    pub play: fn(&mut LargeNode, Meter<'_>),
}

/// All large operations, in an order in which one node can run them.
pub const OPERATIONS: [Operation; 12] = [
    Operation { name: "storm", play: |large, meter| large.pass(Duration::from_secs(30), meter) },
    Operation { name: "view", play: LargeNode::snapshot },
    Operation { name: "reload-same", play: |large, meter| large.reload(CONFIG, false, meter) },
    Operation {
        name: "reload-receiver",
        play: |large, meter| large.reload(ELSEWHERE, false, meter),
    },
    Operation { name: "reload-dry-run", play: |large, meter| large.reload(OTHER, true, meter) },
    Operation { name: "silence-all", play: |large, meter| large.silence(86_400, meter) },
    Operation { name: "silence-expired", play: LargeNode::expire },
    Operation {
        name: "silence-ended",
        play: |large, meter| {
            large.silence(2 * ROUND.as_secs(), meter);
            large.pass(ROUND, meter);
        },
    },
    Operation {
        name: "checkpoint",
        play: |large, meter| large.pass(Duration::from_secs(15 * 60), meter),
    },
    Operation { name: "reload-regrouped", play: |large, meter| large.reload(OTHER, false, meter) },
    Operation { name: "all-end", play: LargeNode::end_all },
    Operation { name: "collect", play: |large, meter| large.pass(2 * RETENTION, meter) },
];

/// The group interval, within which every group flushes.
const ROUND: Duration = Duration::from_secs(5 * 60);

/// The data retention period.
const RETENTION: Duration = Duration::from_secs(90 * 60);

/// A configuration in which each group is notified only once.
const CONFIG: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 20w
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
";

/// The same configuration with another webhook URL.
const ELSEWHERE: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 20w
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:2/'}]
";

/// The same configuration with another `group_by`, which yields the same number of groups.
const OTHER: &str = "
route:
  receiver: hook
  group_by: [alertname, namespace]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 20w
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
";

/// The number of alerts per post.
const POST: usize = 64;

/// A node with a large state, and its simulated environment.
#[derive(Debug)]
pub struct LargeNode {
    node: Engine,
    now: Now,
    size: Size,
    /// The configuration that a reload reads.
    config: String,
    /// The last checkpoint.
    checkpoint: Vec<u8>,
    inputs: VecDeque<Input>,
    /// The jobs that the worker has not started.
    work: VecDeque<(WorkId, Work)>,
    worker: Worker,
    /// The most recently created silence.
    silence: Option<Id>,
    posts: usize,
    /// The outputs addressed to other members.
    sent: Vec<Output>,
}

impl LargeNode {
    /// Creates a node of this size whose groups have not flushed yet.
    pub fn new(size: Size, worker: Worker) -> Self {
        Self::make(size, None, worker)
    }

    /// As [`new`](Self::new), for a member of a cluster.
    fn member(size: Size, number: usize, worker: Worker) -> Self {
        let own = peers::address(number);
        let mut settings =
            campana_gossip::Settings::new(format!("01HF0000000000000000{number:06}"), own);
        if number > 0 {
            settings.peers = vec![peers::address(0).to_string()];
        }
        Self::make(size, Some(settings), worker)
    }

    fn make(size: Size, gossip: Option<campana_gossip::Settings>, worker: Worker) -> Self {
        let until = START + RETENTION;
        let entry = |n: usize| {
            let at = if n < size.stale { START - Duration::from_secs(3600) } else { START };
            nflog::Entry::new(at, until, vec![1], Vec::new(), Default::default())
        };
        let key = |n: usize| nflog::Key {
            group_key: format!("{{}}:{{alertname=\"A{n:07}\"}}").into(),
            receiver: "hook".into(),
            integration: "webhook".into(),
            index: 0,
        };
        let nflog = (0..size.records).map(|n| (key(n), entry(n))).collect();
        let flags = [&*format!("--data.retention={}s", RETENTION.as_secs())];
        let saved = Saved { nflog, ..Saved::default() };
        let mut large =
            Self { size, ..Self::start((CONFIG, &flags), saved, gossip, START, worker) };
        let unmeasured: Meter<'_> = &mut |step| step();
        for n in 0..size.silences {
            let ends_at = START + RETENTION / 2;
            let draft = Box::new(Draft { ends_at, ..load::foreign_silence(n, START) });
            large.inputs.push_back(Input::request(CallId(1), Request::PutSilence(draft)));
            large.settle(unmeasured);
        }
        for first in (0..size.alerts).step_by(POST) {
            large.post(first..size.alerts.min(first + POST), false);
            large.settle(unmeasured);
        }
        large
    }

    /// Starts a node that has only its saved state.
    fn start(
        (config, flags): (&str, &[&str]),
        saved: Saved,
        gossip: Option<campana_gossip::Settings>,
        wall: Timestamp,
        worker: Worker,
    ) -> Self {
        let settings = Settings::from_flags(&[&["--config.file=c.yml"], flags].concat())
            .expect("valid")
            .with(Capability::OrderedWrites);
        let start = Start::new(
            Arc::new(settings.clone()),
            Arc::new(load_config(config.as_bytes(), &settings).expect("valid")),
            Seed::from_number(1),
        )
        .with_address(Arc::from("http://am"), Arc::from("am"))
        .with_saved(Saved { history: Some(Vec::new()), ..saved })
        .with_gossip(gossip);
        let now = Now { instant: Instant::from_nanos(0), wall };
        Self {
            node: Engine::new(now, start),
            now,
            size: Size::of(0),
            config: config.into(),
            checkpoint: Vec::new(),
            inputs: VecDeque::new(),
            work: VecDeque::new(),
            worker,
            silence: None,
            posts: 0,
            sent: Vec::new(),
        }
    }

    /// Posts firing or resolved alerts.
    fn post(&mut self, numbers: impl IntoIterator<Item = usize>, resolved: bool) {
        let end = if resolved { self.now.wall } else { START + Duration::from_secs(400 * 86_400) };
        let groups = self.size.groups;
        let batch = load::batch_until(numbers.into_iter().map(|n| (n % groups, n / groups)), end);
        self.inputs.push_back(Input::request(CallId(1), Request::PostAlerts(batch)));
    }

    /// Runs the event loop at the current time until it is idle.
    fn settle(&mut self, meter: Meter<'_>) {
        loop {
            self.turn(meter);
            let is_due = self.node.deadline().is_some_and(|it| it.at <= self.now.instant);
            if !self.inputs.is_empty() || is_due {
                continue;
            }
            let Some((id, work)) = self.work.pop_front() else { return };
            // A client posts while a worker still holds its snapshot of the state.
            self.posts += 1;
            let spread = self.size.alerts / POST;
            if spread > 0 {
                let first = self.posts % spread;
                self.post((0..POST).map(|n| first + n * spread), false);
                self.turn(meter);
            }
            let done = self.worker.run(work, || meter(&mut || {}));
            self.inputs.push_back(Input::Worked(id, done));
        }
    }

    fn turn(&mut self, meter: Meter<'_>) {
        let Self { node, now, inputs, .. } = self;
        let mut outputs = Outputs(Vec::new());
        meter(&mut || {
            node.turn(*now, || inputs.pop_front(), &mut outputs);
        });
        for output in outputs.0 {
            let response = match output {
                Output::Work(id, work) if !matches!(work, Work::Step(_)) => {
                    self.work.push_back((id, work));
                    None
                }
                Output::Read(id, _) => Some(Input::Read(id, Ok(self.config.clone().into()))),
                Output::Save(id, _, bytes) => {
                    self.checkpoint = bytes;
                    Some(Input::Saved(id, Ok(())))
                }
                Output::Response(_, Err(error)) => panic!("{error}"),
                Output::Response(_, Ok(Response::SilenceStored(id))) => {
                    self.silence = Some(id);
                    None
                }
                Output::Datagram { .. } | Output::Resolve(..) | Output::Stream(..) => {
                    self.sent.push(output);
                    None
                }
                output => successful_result(output),
            };
            self.inputs.extend(response);
        }
    }

    /// Advances the clock, processing every deadline on the way.
    fn pass(&mut self, span: Duration, meter: Meter<'_>) {
        let end = self.now.instant + span;
        while let Some(next) = self.node.deadline().map(|it| it.at).filter(|at| *at <= end) {
            self.set(next);
            self.settle(meter);
        }
        self.set(end);
    }

    fn set(&mut self, at: Instant) {
        let passed = at.since(self.now.instant);
        self.now = Now { instant: self.now.instant + passed, wall: self.now.wall + passed };
    }

    /// Takes a snapshot for a reader, and posts alerts while it is held.
    fn snapshot(&mut self, meter: Meter<'_>) {
        let mut view = None;
        meter(&mut || view = Some(self.node.snapshot().view()));
        let spread = self.size.alerts / POST;
        self.post((0..POST).map(|n| n * spread), false);
        self.settle(meter);
        drop(view);
    }

    /// Notifies all groups, and then measures a change of `group_by` that keeps their keys.
    pub fn regroup_under_same_keys(&mut self, meter: Meter<'_>) {
        self.pass(ROUND, &mut |step| step());
        self.reload(&CONFIG.replace("[alertname]", "[alertname, absent]"), false, meter);
    }

    fn reload(&mut self, config: &str, dry_run: bool, meter: Meter<'_>) {
        self.config = config.into();
        self.inputs.push_back(Input::request(CallId(1), Request::Reload { dry_run }));
        self.settle(meter);
        // Include the flushes that the reload makes due.
        self.pass(Duration::from_secs(1), meter);
    }

    /// Creates a silence for all alerts, and lets every group flush.
    fn silence(&mut self, seconds: u64, meter: Meter<'_>) {
        let all = Matcher::new("alertname", Op::Regex, ".+").expect("a valid matcher");
        let draft = Box::new(Draft {
            ends_at: self.now.wall + Duration::from_secs(seconds),
            matcher_sets: vec![Matchers::new(vec![all])],
            ..load::foreign_silence(0, self.now.wall)
        });
        self.inputs.push_back(Input::request(CallId(1), Request::PutSilence(draft)));
        self.settle(meter);
        self.pass(ROUND, meter);
    }

    fn expire(&mut self, meter: Meter<'_>) {
        let id = self.silence.clone().expect("one was made before");
        self.inputs.push_back(Input::request(CallId(1), Request::ExpireSilence(id)));
        self.settle(meter);
    }

    /// Resolves every alert, in posts of the usual size.
    fn end_all(&mut self, meter: Meter<'_>) {
        for first in (0..self.size.alerts).step_by(POST) {
            self.post(first..self.size.alerts.min(first + POST), true);
            self.settle(meter);
        }
    }
}

struct Outputs(Vec<Output>);

impl Execute for Outputs {
    fn execute(&mut self, output: Output) {
        self.0.push(output);
    }

    fn run(&mut self, work: Work) -> WorkResult {
        work.run()
    }
}
