//! An engine in virtual time.

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    rng::Seed,
    time::{Instant, Now, Timestamp},
};
use campana_client::HttpResponse;
use campana_config::Config;
use campana_storage::persist::Saved;

use super::{
    ForecastNotification, RecordingReceivers, simulation_settings, with_logging_integrations,
};
use crate::engine::{
    Capability, Engine, Execute, Input, Output, Settings, Start, Work, WorkResult,
};

/// The environment of a simulated node: its disk, its receivers and its API clients.
pub trait World {
    /// Executes an output and returns the resulting input; `None` if there is none, or none yet.
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input>;

    /// Does work that the node runs within its turn.
    fn work(&mut self, work: Work) -> WorkResult {
        work.run()
    }

    /// Returns when the next delayed response is due.
    fn next(&self) -> Option<Instant> {
        None
    }

    /// Returns a delayed response that is due.
    fn answer(&mut self, _now: Instant) -> Option<Input> {
        None
    }
}

/// A node that runs in virtual time.
#[derive(Debug)]
pub struct Run<W> {
    /// The engine.
    pub engine: Engine,
    /// Its environment.
    pub world: W,
    /// Its clocks. The wall clock may be changed freely.
    pub now: Now,
    /// The inputs that the node has not processed yet.
    pub inputs: VecDeque<Input>,
}

impl<W: World> Run<W> {
    /// Starts a run with a new node.
    pub fn begin(now: Now, start: Start, world: W) -> Self {
        Self::of(now, Engine::new(now, start), world)
    }

    pub(super) fn of(now: Now, mut engine: Engine, world: W) -> Self {
        engine.enable(Capability::AccessControl);
        let mut run = Self { engine, world, now, inputs: VecDeque::new() };
        run.settle();
        run
    }

    /// Processes an input and everything that follows from it at the same instant.
    pub fn input(&mut self, input: Input) {
        self.inputs.push_back(input);
        self.settle();
    }

    /// Processes the queued inputs, and those that result from them, until none is left.
    pub fn settle(&mut self) {
        loop {
            self.turn(usize::MAX);
            if self.inputs.is_empty() {
                return;
            }
        }
    }

    /// Runs one turn of the event loop, with at most `inputs_max` of the inputs.
    pub fn turn(&mut self, inputs_max: usize) {
        let Self { engine, world, now, inputs } = self;
        let mut outputs = Outputs(Vec::new(), world);
        let mut left = inputs_max;
        let next = || {
            left = left.checked_sub(1)?;
            inputs.pop_front()
        };
        engine.turn(*now, next, &mut outputs);
        // Inputs left over from a turn come before the results of its outputs.
        let Outputs(outputs, world) = outputs;
        for output in outputs {
            inputs.extend(world.carry_out(*now, output));
        }
    }

    /// Returns when the next deadline or response is due.
    pub fn next(&self) -> Option<Instant> {
        let deadline = self.engine.deadline().map(|deadline| deadline.at);
        let next = deadline.into_iter().chain(self.world.next()).min();
        next.map(|next| next.max(self.now.instant))
    }

    /// Advances time to `end`, stopping at each deadline and response.
    pub fn play_until(&mut self, end: Instant) {
        let mut stops = usize::MAX;
        self.play_for(end, &mut stops);
    }

    /// As [`play_until`](Self::play_until), but each stop decrements `stops`, and zero ends the
    /// call. Returns whether `end` was reached.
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

    /// Advances both clocks to `at` without running the node.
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

/// Returns the result of an output in an environment where receivers accept every notification and
/// every disk write succeeds. There are no files to read.
pub fn successful_result(output: Output) -> Option<Input> {
    let accepted = |status| Ok(HttpResponse { status, ..HttpResponse::default() });
    Some(match output {
        Output::Append(append) => Input::Appended(append.id, Ok(())),
        Output::CheckSecrets(check) => Input::SecretsChecked(check.run(|_| None).into()),
        Output::Export(_) => Input::Exported(Default::default()),
        Output::Glob(id, _) => Input::Globbed(id, Ok(Vec::new())),
        Output::Grpc(id, ..) | Output::Send(id, ..) => Input::Sent(id, accepted(200)),
        Output::Mail(id, ..) => Input::Sent(id, accepted(250)),
        Output::Read(id, _) => Input::Read(id, Err("there are no files here".into())),
        Output::Record(id, ..) => Input::Recorded(id, Ok(())),
        Output::Resolve(id, _) => Input::Resolved(id, Err("there are no names here".into())),
        Output::Save(id, ..) | Output::SaveCheckpoint(id, ..) => Input::Saved(id, Ok(())),
        Output::Work(id, work) => Input::Worked(id, work.run()),
        Output::Cancel(_)
        | Output::Datagram { .. }
        | Output::Log(_)
        | Output::Remove(_)
        | Output::Response(..)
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

/// The input of [`simulate`].
#[derive(Debug)]
pub struct Simulation {
    /// The configuration.
    pub config: Config,
    /// The initial state of the node.
    pub saved: Saved,
    /// The wall clock time at which the simulation starts.
    pub begins: Timestamp,
    /// The inputs, each with its offset from the start.
    pub happenings: Vec<(Duration, Input)>,
    /// How long to simulate.
    pub lasts: Duration,
}

impl Simulation {
    /// Creates a simulation of a node without saved state and without inputs.
    pub fn new(config: Config, begins: Timestamp) -> Self {
        let saved = Saved::default();
        let happenings = Vec::new();
        let lasts = Duration::ZERO;
        Self { config, saved, begins, happenings, lasts }
    }
}

/// Runs a simulation and returns the notifications that would be sent, in chronological order.
pub fn simulate(question: Simulation) -> Vec<ForecastNotification> {
    let Simulation { config, saved, begins, mut happenings, lasts } = question;
    let start = Start::new(
        Arc::new(simulation_settings(&Settings::default())),
        Arc::new(with_logging_integrations(config)),
        Seed::from_number(0),
    )
    .with_saved(saved);
    let first = Instant::from_nanos(0);
    let mut run =
        Run::begin(Now { instant: first, wall: begins }, start, RecordingReceivers::default());
    happenings.sort_by_key(|(after, _)| *after);
    for (after, input) in happenings.into_iter().filter(|(after, _)| *after <= lasts) {
        run.play_until(first + after);
        run.input(input);
    }
    run.play_until(first + lasts);
    run.world.told
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use campana_base::{id::CallId, time::Stamp};
    use campana_labels::Labels;
    use campana_model::alert::AlertBatch;
    use campana_snapshot::request::Request;

    use super::*;
    use crate::engine::load_config;

    #[test]
    fn notifications_have_their_receiver_time_and_reason() {
        let text = b"
route:
  receiver: a
  group_by: [alertname]
  group_wait: 2s
  group_interval: 5s
  routes: [{matchers: [team=db], receiver: b}]
receivers:
  - {name: a, webhook_configs: [{url: 'http://h/'}, {url: 'http://h/', send_resolved: false}]}
  - {name: b, email_configs: [{to: me@h, from: it@h, smarthost: 'h:25'}]}
";
        let config = load_config(text, &Settings::default()).expect("valid");
        let post = |alert: &str, team: &str, ends: i64| {
            let mut batch = AlertBatch::new();
            let labels = Labels::from_pairs([("alertname", alert), ("team", team)]);
            let ends = Stamp::utc(Timestamp::from_parts(ends, 0));
            batch.push_raised(&labels, &Labels::empty(), "", (None, Some(ends)));
            Input::request(CallId(1), Request::PostAlerts(batch))
        };
        let at = Duration::from_secs;
        let sent = simulate(Simulation {
            happenings: vec![
                (at(4), post("A", "web", 104)),
                (at(0), post("A", "web", 900)),
                (at(1), post("B", "db", 900)),
            ],
            lasts: at(60),
            ..Simulation::new(config, Timestamp::from_parts(100, 0))
        });
        let sent: Vec<(i64, &str, &str, &str, u64, u64)> = sent
            .iter()
            .map(|it| {
                let at = it.at.parts().0;
                (at, &*it.receiver, &*it.integration, &*it.reason, it.firing, it.resolved)
            })
            .collect();
        assert_eq!(
            sent,
            [
                (102, "a", "webhook[0]", "first notification", 1, 0),
                (102, "a", "webhook[1]", "first notification", 1, 0),
                (103, "b", "email[0]", "first notification", 1, 0),
                (107, "a", "webhook[0]", "all alerts resolved", 0, 1),
            ]
        );
    }
}
