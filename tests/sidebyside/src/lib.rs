//! Benchmarks campana against Alertmanager, with the same workload on one machine.
//!
//! In each round, a scenario runs on every server in turn, so that noise on the machine affects all
//! of them alike. The result is the ratio within a round; the page shows its median and range.

pub mod client;
mod curve;
mod dictionary;
mod figures;
mod floor;
mod load;
mod page;
mod picture;
mod scenarios;
mod server;
mod summary;

use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    path::PathBuf,
    time::{Duration, Instant},
};

use tempfile::TempDir;

pub use self::{
    curve::draw_growth,
    dictionary::dictionary,
    figures::{Figures, Origin, Row},
    floor::floor,
    page::write_page,
    picture::draw,
    scenarios::{Scenario, find, names},
    server::{Implementation, Server},
};

/// The settings of a benchmark run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The number of rounds per scenario.
    pub rounds: usize,
    /// The sizes to measure; others are skipped.
    pub sizes: RangeInclusive<usize>,
    /// The binary of each server.
    pub programs: BTreeMap<Implementation, PathBuf>,
    /// The small-profile build of `campana-std`, if it is to be measured too.
    pub small: Option<PathBuf>,
}

/// A benchmark run in progress, which collects results and prints its progress.
#[derive(Debug)]
pub struct Bench {
    plan: Plan,
    figures: Figures,
    scenario: &'static str,
    began: Instant,
}

impl Bench {
    /// Begins a run.
    pub fn new(plan: Plan) -> Self {
        Self { plan, figures: Figures::default(), scenario: "", began: Instant::now() }
    }

    /// Runs a scenario and returns its results.
    ///
    /// # Errors
    /// If a server fails or behaves incorrectly.
    pub fn play(&mut self, scenario: Scenario) -> Result<Figures, String> {
        self.scenario = scenario.name;
        (scenario.play)(self).map_err(|error| format!("{}: {error}", scenario.name))?;
        Ok(std::mem::take(&mut self.figures))
    }

    /// Runs `work` on each server in turn, in every round.
    fn each(
        &mut self,
        what: &str,
        mut work: impl FnMut(&mut Self, Implementation) -> Result<(), String>,
    ) -> Result<(), String> {
        let rounds = self.plan.rounds;
        let mut servers: Vec<Implementation> = self.plan.programs.keys().copied().collect();
        if !scenarios::WITH_STATIC.contains(&self.scenario) {
            servers.retain(|which| *which != Implementation::CampanaStatic);
        }
        for round in 1..=rounds {
            for &which in &servers {
                self.say(&format!("{what}, round {round} of {rounds}, {which}"));
                work(self, which).map_err(|error| format!("{what}, {which}: {error}"))?;
            }
        }
        Ok(())
    }

    /// Returns whether a size is within the plan.
    fn has_size(&self, size: usize) -> bool {
        self.plan.sizes.contains(&size)
    }

    /// Starts a server with a configuration and extra flags.
    fn start(&self, which: Implementation, config: &str, flags: &[&str]) -> Result<Server, String> {
        Server::start(which, &self.plan.programs[&which], config, flags)
    }

    /// As [`Self::start`], in a prepared directory.
    fn start_in(
        &self,
        which: Implementation,
        directory: TempDir,
        flags: &[&str],
    ) -> Result<Server, String> {
        Server::start_in(which, &self.plan.programs[&which], directory, flags)
    }

    /// Starts the small-profile binary, if there is one and `which` is `campana-std`.
    fn start_small(&self, which: Implementation, config: &str) -> Result<Option<Server>, String> {
        let small = self.plan.small.as_ref().filter(|_| which == Implementation::CampanaStd);
        small.map(|path| Server::start(which, path, config, &[])).transpose()
    }

    /// Records a measured value.
    fn note(&mut self, what: &str, unit: &'static str, which: Implementation, value: f64) {
        self.say(&format!("  {what}: {} {unit}", page::short(value)));
        self.figures.note(self.scenario, what, unit, which, value);
    }

    #[allow(clippy::print_stderr, reason = "progress")]
    fn say(&self, text: &str) {
        eprintln!("{:7.1} {}: {text}", self.began.elapsed().as_secs_f64(), self.scenario);
    }
}

/// Returns the microseconds per item.
fn micros_each(seconds: f64, count: usize) -> f64 {
    seconds * 1e6 / count.max(1) as f64
}

/// Returns a percentile of the values; `part` is in percent.
fn percentile(values: &mut [Duration], part: usize) -> Duration {
    values.sort_unstable();
    let place = (values.len() * part / 100).min(values.len().saturating_sub(1));
    values.get(place).copied().unwrap_or_default()
}
