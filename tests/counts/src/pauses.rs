//! How long a node that knows a lot keeps everybody else waiting while it does something large.
//!
//! A [`Crowd`] is such a node with receivers, a disk and workers that take everything. What its
//! owner does between two moments at which it can take another input is one piece, and each piece
//! is handed to a [`Meter`].

pub mod peers;
mod worker;

use std::{collections::VecDeque, sync::Arc, time::Duration};

use campana_core::{
    api::Call,
    cli::Options,
    cluster::Settings,
    drive::{self, Execute},
    foresee::smoothly,
    id::{CallId, WorkId},
    label::{Matcher, Matchers, Op},
    nflog,
    node::{Done, Input, Node, Output, Start, Work, load_config},
    persist::Saved,
    rng::Seed,
    silence::{Draft, Id},
    time::{Instant, Now},
};

pub use self::worker::{Worker, tidy};
use crate::load::{self, START};

/// Measures one piece of work, which it does exactly once.
pub type Meter<'a> = &'a mut dyn FnMut(&mut dyn FnMut());

/// How much a node knows.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// Its alerts.
    pub alerts: usize,
    /// Its groups.
    pub groups: usize,
    /// Its silences, none of which matches.
    pub silences: usize,
    /// Records of its notification log about groups that are gone.
    pub records: usize,
    /// How many of those are an hour older than they could be.
    pub stale: usize,
}

impl Size {
    /// Returns the size with so many alerts, and everything else in proportion.
    pub const fn of(alerts: usize) -> Self {
        let groups = alerts / 4;
        Self { alerts, groups, silences: alerts / 20, records: alerts - groups, stale: 0 }
    }
}

/// Something large that a node is asked to do.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// Its name, without spaces.
    pub name: &'static str,
    /// Does it, and everything that follows from it.
    pub play: fn(&mut Crowd, Meter<'_>),
}

/// All of them, in the order in which one node can do them.
pub const OPERATIONS: [Operation; 12] = [
    Operation { name: "storm", play: |crowd, meter| crowd.pass(Duration::from_secs(30), meter) },
    Operation { name: "view", play: Crowd::look },
    Operation { name: "reload-same", play: |crowd, meter| crowd.reload(CONFIG, false, meter) },
    Operation {
        name: "reload-receiver",
        play: |crowd, meter| crowd.reload(ELSEWHERE, false, meter),
    },
    Operation { name: "reload-dry-run", play: |crowd, meter| crowd.reload(OTHER, true, meter) },
    Operation { name: "silence-all", play: |crowd, meter| crowd.silence(86_400, meter) },
    Operation { name: "silence-expired", play: Crowd::expire },
    Operation {
        name: "silence-ended",
        play: |crowd, meter| {
            crowd.silence(2 * ROUND.as_secs(), meter);
            crowd.pass(ROUND, meter);
        },
    },
    Operation {
        name: "checkpoint",
        play: |crowd, meter| crowd.pass(Duration::from_secs(15 * 60), meter),
    },
    Operation { name: "reload-regrouped", play: |crowd, meter| crowd.reload(OTHER, false, meter) },
    Operation { name: "all-end", play: Crowd::end_all },
    Operation { name: "collect", play: |crowd, meter| crowd.pass(2 * RETENTION, meter) },
];

/// In this time every group has its turn.
const ROUND: Duration = Duration::from_secs(5 * 60);

/// How long what has ended is remembered.
const RETENTION: Duration = Duration::from_secs(90 * 60);

/// Groups of some alerts each that are told of once.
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

/// The same with a receiver that is somewhere else.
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

/// The same with other groups, which are as many.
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

/// Alerts of one post.
const POST: usize = 64;

/// A node that knows a lot, and what is around it.
#[derive(Debug)]
pub struct Crowd {
    node: Node,
    now: Now,
    size: Size,
    /// What a reload reads.
    config: &'static str,
    inputs: VecDeque<Input>,
    /// What the worker has not begun with.
    work: VecDeque<(WorkId, Work)>,
    worker: Worker,
    /// The silence that was made last.
    silence: Option<Id>,
    posts: usize,
    /// What goes to other members.
    sent: Vec<Output>,
}

impl Crowd {
    /// Makes a node that knows so much, and whose groups have not flushed yet.
    pub fn new(size: Size, worker: Worker) -> Self {
        Self::make(size, None, worker)
    }

    /// As [`new`](Self::new), for a member of a cluster.
    fn member(size: Size, number: usize, worker: Worker) -> Self {
        let own = peers::address(number);
        let mut settings = Settings::new(format!("01HF0000000000000000{number:06}"), own);
        if number > 0 {
            settings.peers = vec![peers::address(0).to_string()];
        }
        Self::make(size, Some(settings), worker)
    }

    fn make(size: Size, gossip: Option<Settings>, worker: Worker) -> Self {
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
        let options = Options {
            config_file: Some("c.yml".into()),
            data_retention: RETENTION,
            ..Options::default()
        };
        let start = Start {
            config: Arc::new(load_config(CONFIG.as_bytes(), &options).expect("valid")),
            options: Arc::new(options),
            external_url: Arc::from("http://am"),
            hostname: Arc::from("am"),
            saved: Saved { nflog, history: Some(Vec::new()), ..Saved::default() },
            gossip,
            seed: Seed::from_number(1),
        };
        let now = Now { instant: Instant::from_nanos(0), wall: START };
        let mut node = Node::new(now, start);
        node.let_writes_overtake_syncs();
        let mut crowd = Self {
            node,
            now,
            size,
            config: CONFIG,
            inputs: VecDeque::new(),
            work: VecDeque::new(),
            worker,
            silence: None,
            posts: 0,
            sent: Vec::new(),
        };
        let unmeasured: Meter<'_> = &mut |piece| piece();
        for n in 0..size.silences {
            let ends_at = START + RETENTION / 2;
            let draft = Box::new(Draft { ends_at, ..load::foreign_silence(n, START) });
            crowd.inputs.push_back(Input::Call(CallId(1), Call::PutSilence(draft)));
            crowd.settle(unmeasured);
        }
        for first in (0..size.alerts).step_by(POST) {
            crowd.post(first..size.alerts.min(first + POST), false);
            crowd.settle(unmeasured);
        }
        crowd
    }

    /// Posts alerts, which are over or not.
    fn post(&mut self, numbers: impl IntoIterator<Item = usize>, are_over: bool) {
        let end = if are_over { self.now.wall } else { START + Duration::from_secs(400 * 86_400) };
        let groups = self.size.groups;
        let batch = load::batch_until(numbers.into_iter().map(|n| (n % groups, n / groups)), end);
        self.inputs.push_back(Input::Call(CallId(1), Call::PostAlerts(batch)));
    }

    /// Plays turns until nothing is left to do at this moment.
    fn settle(&mut self, meter: Meter<'_>) {
        loop {
            self.turn(meter);
            let is_due = self.node.deadline().is_some_and(|it| it.at <= self.now.instant);
            if !self.inputs.is_empty() || is_due {
                continue;
            }
            let Some((id, work)) = self.work.pop_front() else { return };
            // Somebody posts while a worker still reads what it was given.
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
            drive::turn(node, *now, || inputs.pop_front(), &mut outputs);
        });
        for output in outputs.0 {
            let answer = match output {
                Output::Work(id, work) if !matches!(work, Work::Step(_)) => {
                    self.work.push_back((id, work));
                    None
                }
                Output::Read(id, _) => Some(Input::Read(id, Ok(self.config.into()))),
                Output::Reply(_, campana_core::api::Reply::SilencePut(result)) => {
                    self.silence = Some(result.expect("a valid silence"));
                    None
                }
                Output::Datagram { .. } | Output::Resolve(..) | Output::Stream(..) => {
                    self.sent.push(output);
                    None
                }
                output => smoothly(output),
            };
            self.inputs.extend(answer);
        }
    }

    /// Lets time pass, and everything happen that falls due.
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

    /// Gives a reader the state, and writes beside it.
    fn look(&mut self, meter: Meter<'_>) {
        let mut view = None;
        meter(&mut || view = Some(self.node.view()));
        let spread = self.size.alerts / POST;
        self.post((0..POST).map(|n| n * spread), false);
        self.settle(meter);
        drop(view);
    }

    fn reload(&mut self, config: &'static str, dry_run: bool, meter: Meter<'_>) {
        self.config = config;
        self.inputs.push_back(Input::Call(CallId(1), Call::Reload { dry_run }));
        self.settle(meter);
        // What begins to be due is part of it.
        self.pass(Duration::from_secs(1), meter);
    }

    /// Makes a silence for everything, and lets the groups see it.
    fn silence(&mut self, seconds: u64, meter: Meter<'_>) {
        let all = Matcher::new("alertname", Op::Regex, ".+").expect("a valid matcher");
        let draft = Box::new(Draft {
            ends_at: self.now.wall + Duration::from_secs(seconds),
            matcher_sets: vec![Matchers::new(vec![all])],
            ..load::foreign_silence(0, self.now.wall)
        });
        self.inputs.push_back(Input::Call(CallId(1), Call::PutSilence(draft)));
        self.settle(meter);
        self.pass(ROUND, meter);
    }

    fn expire(&mut self, meter: Meter<'_>) {
        let id = self.silence.clone().expect("one was made before");
        self.inputs.push_back(Input::Call(CallId(1), Call::ExpireSilence(id)));
        self.settle(meter);
    }

    /// Ends every alert, in posts of the usual size.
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

    fn run(&mut self, work: Work) -> Done {
        work.run()
    }
}
