//! What-if: replays history with another configuration, in incremental steps.

mod budget;
mod heartbeats;
mod on_call;
mod recorded;
mod settings;

use alloc::{boxed::Box, collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use self::budget::Budget;
pub use self::recorded::Period;

use campana_base::id::RouteId;
use campana_config::{Config, EMBEDDED, SERVER_EXTENSIONS};
use campana_snapshot::compared::TRIAL_NOTE;
use campana_storage::history::{
    RecordedHistory,
    script::{Purpose, Script},
};

use super::{
    ReplayError,
    compare::{Comparison, compare_tallies, note_peers},
    leavers::Leavers,
    past::{REPLAY_STOPS, Replay, Slot, load_routing, read_recorded_config},
    pending,
    tally::Tally,
};
use crate::engine::{Part, PartResult, WhatIf};

/// The maximum number of untested routes or other parts that a note names.
const ROUTES_LISTED_MAX: usize = 10;

/// The configuration to try.
#[derive(Debug)]
pub struct Candidate {
    /// The configuration, with its templates.
    pub config: Config,
    /// Whether some of its template files could not be read.
    pub lacks_templates: bool,
}

/// The result of a [`Job`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The differences.
    pub comparison: Comparison,
    /// How much of the period is recorded.
    pub recorded: Duration,
    /// The integrations whose notifications count as sent only because template files are missing.
    pub unchecked: Vec<String>,
    /// The heartbeats whose alerts history cannot predict, each with the reason.
    pub unknown_heartbeats: Vec<String>,
    /// Whether the candidate's access rules let nobody post alerts. The replay does not apply them.
    pub refuses_alerts: bool,
}

/// Two replays of one period: with the recorded configurations, and with a candidate.
#[derive(Debug)]
pub struct Job {
    script: Arc<Script>,
    config: Arc<Config>,
    sides: [(Replay, Tally); 2],
    /// The notifications that history has.
    real: Tally,
    /// How long both continue after the last record; `None` until both have reached it.
    tail: Option<Duration>,
    recorded: Duration,
    notes: Vec<String>,
    /// Whether the recorded configurations only log.
    is_trial: bool,
    heartbeats: heartbeats::Changes,
}

impl Job {
    /// Prepares both replays.
    ///
    /// # Errors
    /// There is no history, or a recorded configuration is invalid.
    pub fn new(
        history: &RecordedHistory,
        candidate: Candidate,
        period: Period,
    ) -> Result<Self, ReplayError> {
        Self::prepare(history, candidate, period, |_, _| Ok(()))
    }

    /// As [`new`](Self::new); `check` can reject the candidate before a replay begins.
    fn prepare(
        history: &RecordedHistory,
        candidate: Candidate,
        period: Period,
        check: fn(&Script, &Config) -> Result<(), ReplayError>,
    ) -> Result<Self, ReplayError> {
        let mut script = Script::new(history, (period.since, period.until), Purpose::Compare)
            .ok_or(ReplayError::NoHistory)?;
        let replay_input = &mut script.replay_input;
        if history.is_live() {
            replay_input.lasts += period.until.since(replay_input.ends);
            replay_input.ends = period.until;
        }
        // Nothing is known after the last record, so receivers are assumed to work from then on.
        script.failures.iter_mut().for_each(|it| it.until = it.until.min(replay_input.ends));
        let (recorded, mut notes) = recorded::measure(history, replay_input, period);
        notes.extend(history.read_errors().iter().cloned());
        let config = Arc::new(candidate.config.in_zone(&replay_input.local_zone()));
        if config.extensions().file.as_deref() == Some(SERVER_EXTENSIONS) {
            notes.push("no extensions file was given, so the server's extensions are kept".into());
        }
        notes.extend(settings::notes(history, &config));
        let mut old = read_recorded_config(&replay_input.config, &replay_input.flags)?;
        let replayed = replay_input.begins..replay_input.ends;
        let leavers = Leavers::find(history, replayed, &config, period.until).map(Arc::new);
        if let Some(leavers) = &leavers {
            leavers.remove_from(&mut old);
            let names = leavers.names.iter().map(|name| String::from(&**name)).collect();
            notes.extend(listed("both runs skip removed people whose rotations have ended", names));
        }
        let is_trial = recorded::only_logs(&script, &old);
        if is_trial {
            notes.push(TRIAL_NOTE.into());
        }
        let mut heartbeats = heartbeats::compare(&script, &config)?;
        let script = Arc::new(script);
        let new_script = heartbeats.script.take().map_or_else(|| script.clone(), Arc::new);
        let tally = |Script { replay_input, .. }: &Script, config: &Config| {
            let mut tally = Tally::new(
                period.since.max(replay_input.begins),
                replay_input.ends,
                replay_input.local_zone(),
            );
            tally.add_earlier(replay_input, config);
            tally
        };
        let (old_tally, new_tally) = (tally(&script, &old), tally(&new_script, &config));
        let mut real = tally(&script, &old);
        real.add_notifications(history);
        check(&new_script, &config)?;
        let before = Replay::without(script.clone(), leavers)?;
        let after = Replay::checked(new_script, config.clone(), candidate.lacks_templates)?;
        let sides = [(before, old_tally), (after, new_tally)];
        Ok(Self { script, config, sides, real, tail: None, recorded, notes, is_trial, heartbeats })
    }

    /// Performs one step of the work, and returns the report if it was the last.
    ///
    /// # Errors
    /// A recorded configuration is invalid.
    pub fn step(&mut self) -> Result<Option<Report>, ReplayError> {
        if self.recorded.is_zero() {
            return Ok(Some(self.report(Comparison::default())));
        }
        for (replay, tally) in &mut self.sides {
            let is_done = run_step(replay, self.tail.unwrap_or_default())?;
            if is_done && self.tail.is_some() {
                replay.stop();
            }
            while let Some(history) = replay.take_file() {
                tally.add(&history);
            }
            if !is_done {
                return Ok(None);
            }
        }
        if self.tail.is_none() {
            self.tail = self.sides.iter().map(|(replay, _)| time_to_send(replay)).max();
            return Ok(None);
        }
        for (labels, new, recorded) in self.heartbeats.moved.drain(..) {
            self.sides[1].1.move_start(&labels, new, recorded);
        }
        let [(_, before), (replay, after)] = &self.sides;
        let unsendable = &replay.findings().unsendable;
        Ok(Some(self.report(compare_tallies([before, after], &self.config, unsendable))))
    }

    /// Returns the progress, from 0 to 1.
    pub fn progress(&self) -> f64 {
        self.sides.iter().map(|(replay, _)| replay.done() / 2.0).sum()
    }

    fn report(&self, mut comparison: Comparison) -> Report {
        let findings = self.sides[1].0.findings();
        comparison.is_trial = self.is_trial;
        let notes = &mut comparison.notes;
        notes.extend_from_slice(&self.notes);
        if !self.config.extensions().schedules.is_empty() {
            let (view, end) = (self.sides[0].0.view(), self.script.replay_input.ends);
            notes.extend(view.roster().describe_changes(self.config.roster(view.overrides()), end));
        }
        for ((receiver, integration), error) in &findings.unsendable {
            notes.push(format!("{receiver} {integration} cannot send some notifications: {error}"));
        }
        let mut unchecked = Vec::new();
        for ((receiver, integration), error) in &findings.unchecked {
            let name = format!("{receiver} {integration}");
            notes.push(format!("{name} is not checked, as template files were not read: {error}"));
            unchecked.push(name);
        }
        let outages = self.script.replay_input.outages.iter();
        let failing: BTreeSet<_> = outages.map(|it| (&it.receiver, &it.integration)).collect();
        for (receiver, integration) in failing {
            notes.push(format!("{receiver} {integration} had outages; both runs include them"));
        }
        if !self.recorded.is_zero() {
            notes.extend(inexact_baseline(&self.sides[0].1, &self.real));
        }
        if self.config.broken_templates > 0 {
            let note = "message text is not compared, and the new configuration has templates that \
                        always fail; campanactl check-config lists them";
            notes.push(note.into());
        }
        notes.extend(untested_routes(&self.config, &self.sides[1].1));
        notes.extend(on_call::untested_steps(&self.config, &self.sides[1].1));
        notes.extend(on_call::projected_rounds(&self.config, self.tail.unwrap_or_default()));
        notes.extend(on_call::acknowledgements(&self.script));
        notes.extend(on_call::untested_windows(&self.config, &self.script));
        let unknown_heartbeats = Vec::from_iter(self.heartbeats.unknown.iter().cloned());
        notes.extend(listed("some heartbeats are not tested", unknown_heartbeats.clone()));
        note_peers(&mut comparison, &self.script.replay_input);
        let refuses_alerts = settings::refuses_alerts(&self.config);
        Report {
            comparison,
            recorded: self.recorded,
            unchecked,
            unknown_heartbeats,
            refuses_alerts,
        }
    }
}

/// Runs a replay for a few tenths of a second of CPU time. Returns whether it has ended.
fn run_step(replay: &mut Replay, tail: Duration) -> Result<bool, ReplayError> {
    let (mut work, rendered) = (0, replay.alerts_rendered());
    // Each route and integration renders an alert again. That costs a sixteenth of a stop.
    while work + (replay.alerts_rendered() - rendered) / 16 < REPLAY_STOPS {
        // A stop can flush every alert, and each stop can add alerts.
        work += 1 + replay.alert_count() / 64;
        if replay.play(tail, 1)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns a note on the integrations for which the replay with the recorded configurations differs
/// from history. A comparison cannot continue from the recorded state after a crash, for example.
fn inexact_baseline(replayed: &Tally, real: &Tally) -> Option<String> {
    let describe = |((receiver, integration), [replayed, real]): (&Slot, [u64; 2])| {
        format!("{receiver} {integration} ({replayed} instead of {real})")
    };
    let names = replayed.differences(real).into_iter().map(describe).collect();
    listed("the notifications before the change are simulated, and differ from history", names)
}

/// Returns a note on the routes without children that delivered no alert in a run.
fn untested_routes(config: &Config, tally: &Tally) -> Option<String> {
    let (mut tested, mut ids) = (BTreeSet::new(), Vec::new());
    for (labels, episode) in tally.episodes() {
        ids.clear();
        config.tree.matches(&labels.0, &mut ids);
        let has_delivered = |id: &&RouteId| {
            let receiver = &*config.tree.route(**id).receiver;
            let schedules = &config.extensions().schedules;
            episode.received.iter().any(|it| schedules.leads_to(receiver, &tally.slots[it.0].0.0))
        };
        tested.extend(ids.iter().filter(has_delivered).copied());
    }
    let routes = config.tree.iter().filter(|it| it.children.is_empty() && !tested.contains(&it.id));
    let names = routes.map(|it| format!("{} to {}", it.key, it.receiver)).collect();
    listed("routes that delivered no alert are not tested", names)
}

/// Returns a note that lists the first names, if there are any.
fn listed(text: &str, mut names: Vec<String>) -> Option<String> {
    if let Some(others) = names.len().checked_sub(ROUTES_LISTED_MAX).filter(|others| *others > 0) {
        names.truncate(ROUTES_LISTED_MAX);
        names.push(format!("and {others} more"));
    }
    let names = names.join(", ");
    (!names.is_empty()).then(|| format!("{text}: {names}"))
}

/// Returns how long a replay takes to send its pending notifications and escalation steps.
fn time_to_send(replay: &Replay) -> Duration {
    let view = replay.view();
    let flushes = pending::groups(&view).into_iter().map(|group| group.next_flush);
    let wait = flushes.max().map(|last| last.since(view.at.instant));
    // The count of an escalation starts at a flush.
    let wait = wait.map(|wait| wait + view.config.extensions().steps.longest);
    let is_failing = view.pending.iter().next().is_some();
    let wait = wait.max(pending::steps(&view, false).iter().map(|at| at.since(view.at.wall)).max());
    wait.map_or(Duration::ZERO, |wait| wait + pending::delivery_time(&view.config, is_failing))
}

/// A job on a server.
#[derive(Debug)]
struct ServerJob {
    job: Job,
    budget: Budget,
}

/// Starts a job on a server: reads the history and both configurations.
pub(crate) fn start(request: WhatIf) -> PartResult {
    match ServerJob::new(request) {
        Ok(job) => PartResult::GoesOn(0.0, Box::new(job)),
        Err(error) => PartResult::Ended(Err(error.into())),
    }
}

impl ServerJob {
    fn new(request: WhatIf) -> Result<Self, ReplayError> {
        let loaded = load_routing(request.config.as_bytes(), &request.settings);
        let config = loaded.map_err(|mut error| {
            // The text is from the request's field `config`, not from the server's file.
            if error.file == request.settings.config_file.as_deref().unwrap_or(EMBEDDED) {
                error.file = "config".into();
            }
            ReplayError::Candidate(error)
        })?;
        // A request must not make the server read files.
        let candidate = Candidate { lacks_templates: !config.template_globs.is_empty(), config };
        let budget = Budget::new(request.files.iter().map(|(_, bytes)| bytes.len() as u64).sum());
        let period = Period { since: request.since, until: request.until };
        let history = Budget::read(request.files)?;
        let job = Job::prepare(&history, candidate, period, Budget::check_state)?;
        Ok(Self { job, budget })
    }

    fn step(&mut self) -> Result<Option<Report>, ReplayError> {
        self.job.sides.iter().try_for_each(|(replay, _)| self.budget.check_output(replay))?;
        self.job.step()
    }
}

impl Part for ServerJob {
    fn go_on(mut self: Box<Self>) -> PartResult {
        match self.step() {
            Ok(None) => PartResult::GoesOn(self.job.progress(), self),
            Ok(Some(report)) => PartResult::Ended(Ok(report.comparison)),
            Err(error) => PartResult::Ended(Err(error.into())),
        }
    }
}
