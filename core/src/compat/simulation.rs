//! The released form of [`simulation::run`]. A [`Run`] has public fields of the released types, so
//! it cannot wrap the current one.

#![allow(missing_docs, reason = "the items that these adapt are documented")]

use alloc::{
    collections::VecDeque,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{
    drive::{self, Execute},
    node::{Input, Node, Output, PartResult, ReloadDryRun, Start, WhatIf, Work, WorkResult},
    options::Options,
};
use crate::{
    client::HttpResponse,
    config::Config,
    delivery::StepWork,
    history::{RecordedHistory, ReplayInput},
    persist::Saved,
    simulation::{
        self, ForecastNotification, RecordingReceivers,
        past::{self, Replay},
        reload, run, what_if,
    },
    time::{Instant, Now, Timestamp},
};

pub trait World {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input>;

    fn work(&mut self, work: Work) -> WorkResult {
        work.run()
    }

    fn next(&self) -> Option<Instant> {
        None
    }

    fn answer(&mut self, _now: Instant) -> Option<Input> {
        None
    }
}

#[derive(Debug)]
pub struct Run<W> {
    pub node: Node,
    pub world: W,
    pub now: Now,
    pub inputs: VecDeque<Input>,
}

impl<W: World> Run<W> {
    pub fn begin(now: Now, start: Start, world: W) -> Self {
        Self::of(now, Node::new(now, start), world)
    }

    fn of(now: Now, mut node: Node, world: W) -> Self {
        node.trust_calls();
        let mut run = Self { node, world, now, inputs: VecDeque::new() };
        run.settle();
        run
    }

    pub fn input(&mut self, input: Input) {
        self.inputs.push_back(input);
        self.settle();
    }

    pub fn settle(&mut self) {
        loop {
            self.turn(usize::MAX);
            if self.inputs.is_empty() {
                return;
            }
        }
    }

    pub fn turn(&mut self, inputs_max: usize) {
        let Self { node, world, now, inputs } = self;
        let mut outputs = Outputs(Vec::new(), world);
        let mut left = inputs_max;
        let next = || {
            left = left.checked_sub(1)?;
            inputs.pop_front()
        };
        drive::turn(node, *now, next, &mut outputs);
        // Inputs left over from a turn come before the results of its outputs.
        let Outputs(outputs, world) = outputs;
        for output in outputs {
            inputs.extend(world.carry_out(*now, output));
        }
    }

    pub fn next(&self) -> Option<Instant> {
        let deadline = self.node.deadline().map(|deadline| deadline.at);
        let next = deadline.into_iter().chain(self.world.next()).min();
        next.map(|next| next.max(self.now.instant))
    }

    pub fn play_until(&mut self, end: Instant) {
        let mut stops = usize::MAX;
        self.play_for(end, &mut stops);
    }

    pub fn play_for(&mut self, end: Instant, stops: &mut usize) -> bool {
        while let Some(next) = self.next().filter(|next| *next <= end) {
            let Some(left) = stops.checked_sub(1) else { return false };
            *stops = left;
            self.set(next);
            while let Some(response) = self.world.answer(next) {
                self.inputs.push_back(response);
            }
            self.settle();
        }
        self.set(end);
        true
    }

    pub fn set(&mut self, at: Instant) {
        let passed = at.since(self.now.instant);
        self.now = Now { instant: self.now.instant + passed, wall: self.now.wall + passed };
    }
}

struct Outputs<'w, W>(Vec<Output>, &'w mut W);

impl<W: World> Execute for Outputs<'_, W> {
    fn execute(&mut self, output: Output) {
        self.0.push(output);
    }

    fn run(&mut self, work: Work) -> WorkResult {
        self.1.work(work)
    }
}

pub fn successful_result(output: Output) -> Option<Input> {
    let accepted = |status| Ok(HttpResponse { status, ..HttpResponse::default() });
    Some(match output {
        Output::Append(append) => Input::Appended(append.id, Ok(())),
        Output::Glob(id, _) => Input::Globbed(id, Ok(Vec::new())),
        Output::Grpc(id, ..) | Output::Send(id, ..) => Input::Sent(id, accepted(200)),
        Output::Mail(id, ..) => Input::Sent(id, accepted(250)),
        Output::Read(id, _) => Input::Read(id, Err("there are no files here".into())),
        Output::Record(id, ..) => Input::Recorded(id, Ok(())),
        Output::Resolve(id, _) => Input::Resolved(id, Err("there are no names here".into())),
        Output::Save(id, ..) => Input::Saved(id, Ok(())),
        Output::Work(id, work) => Input::Worked(id, work.run()),
        Output::Cancel(_)
        | Output::Datagram { .. }
        | Output::Log(_)
        | Output::Remove(_)
        | Output::Reply(..)
        | Output::Stopped
        | Output::Stream(..)
        | Output::Trace(_) => return None,
    })
}

impl World for RecordingReceivers {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        match output {
            Output::Log(event) => {
                self.on_event(now, event);
                None
            }
            output => successful_result(output),
        }
    }
}

#[derive(Debug)]
pub struct Simulation {
    pub config: Config,
    pub saved: Saved,
    pub begins: Timestamp,
    pub happenings: Vec<(Duration, Input)>,
    pub lasts: Duration,
}

impl Simulation {
    pub fn new(config: Config, begins: Timestamp) -> Self {
        let saved = Saved::default();
        let happenings = Vec::new();
        let lasts = Duration::ZERO;
        Self { config, saved, begins, happenings, lasts }
    }
}

pub fn replay(
    replay_input: &ReplayInput,
    config: Option<Config>,
    options: &Options,
    watch: impl FnMut(f64),
) -> Result<RecordedHistory, String> {
    Ok(Replay::begin(replay_input.clone(), config, options)?.finish(watch)?)
}

impl Replay {
    #[doc(hidden)]
    pub fn begin(
        replay_input: ReplayInput,
        config: Option<Config>,
        _options: &Options,
    ) -> Result<Self, String> {
        Ok(Self::of(Arc::new(replay_input.into()), config)?)
    }
}

pub fn simulate(
    Simulation { config, saved, begins, happenings, lasts }: Simulation,
) -> Vec<ForecastNotification> {
    let happenings = happenings.into_iter().map(|(at, input)| (at, input.into())).collect();
    run::simulate(run::Simulation { config, saved, begins, happenings, lasts })
}

#[must_use]
pub fn simulation_options(options: &Options) -> Options {
    Options::of(&simulation::simulation_settings(&options.settings()))
}

pub fn read_config(text: &[u8], options: &Options) -> Result<Config, String> {
    past::load_routing(text, &options.settings()).map_err(|error| error.to_string())
}

pub fn dry_run_report(job: ReloadDryRun) -> String {
    reload::dry_run(job.into())
}

pub fn begin(job: WhatIf) -> PartResult {
    what_if::start(job.into())
}

pub fn refuse(work: StepWork, error: String) -> WorkResult {
    simulation::unsendable::fail_attempt(work, error).into()
}
