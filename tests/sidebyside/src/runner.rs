//! Runs the rounds of a scenario on all servers, and contains their failures.
#![allow(clippy::print_stderr, reason = "progress")]

use std::{
    panic,
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use crate::{
    Implementation, Results, Scenario,
    scenarios::{Part, Schedule, Values},
    server::Server,
};

/// A binary to measure.
#[derive(Debug)]
pub struct Subject {
    /// The implementation.
    pub which: Implementation,
    /// The binary.
    pub path: PathBuf,
    /// Whether workloads are reduced to a check that they work.
    pub is_smoke: bool,
}

impl Subject {
    pub(crate) fn start(&self, config: &str, flags: &[&str]) -> Result<Server, String> {
        Server::start(self.which, &self.path, config, flags)
    }

    /// Returns a workload's size, which a smoke test reduces.
    pub(crate) fn size(&self, full: usize) -> usize {
        if self.is_smoke { full.div_ceil(100) } else { full }
    }

    /// Returns a workload's duration, which a smoke test reduces.
    pub(crate) fn duration(&self, seconds: u64) -> Duration {
        Duration::from_secs(seconds) / if self.is_smoke { 30 } else { 1 }
    }
}

/// Runs a scenario and returns whether all of it succeeded. A server's values for a part are
/// replaced only if all their rounds succeeded.
pub fn run(scenario: &Scenario, subjects: &[Subject], results: &mut Results) -> bool {
    eprintln!("{}: started", scenario.name);
    let began = Instant::now();
    let jobs = scenario.parts.iter().flat_map(|part| subjects.iter().map(move |it| (part, it)));
    let jobs: Vec<Job<'_>> = jobs.collect();
    let rounds = if subjects.iter().any(|it| it.is_smoke) { 1 } else { scenario.rounds };
    let outcomes = match scenario.schedule {
        Schedule::InTurn => in_turn(&jobs, rounds),
        Schedule::Staggered(gap) => staggered(&jobs, rounds, gap),
    };
    for (number, (part, subject)) in jobs.iter().enumerate() {
        let rounds = outcomes.iter().skip(number).step_by(jobs.len()).cloned();
        let Some(rounds) = rounds.collect::<Option<Vec<_>>>() else { continue };
        for (place, row) in part.rows.iter().enumerate() {
            results.set(row, subject.which, rounds.iter().map(|values| values[place]).collect());
        }
    }
    eprintln!("{}: ended after {:.0?}", scenario.name, began.elapsed());
    outcomes.iter().all(Option::is_some)
}

type Job<'a> = (&'a Part, &'a Subject);
/// The values of one round of a job, or `None` after a failure.
type Outcome = Option<Vec<f64>>;

/// Does not repeat a failed job, so that a timeout is spent only once.
fn in_turn(jobs: &[Job<'_>], rounds: usize) -> Vec<Outcome> {
    let mut outcomes: Vec<Outcome> = Vec::new();
    for (number, job) in jobs.repeat(rounds).into_iter().enumerate() {
        let has_failed = number.checked_sub(jobs.len()).is_some_and(|it| outcomes[it].is_none());
        outcomes.push(if has_failed { None } else { measure(job) });
    }
    outcomes
}

fn staggered(jobs: &[Job<'_>], rounds: usize, gap: Duration) -> Vec<Outcome> {
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for job in jobs.repeat(rounds) {
            threads.push(scope.spawn(move || measure(job)));
            thread::sleep(gap);
        }
        threads.into_iter().map(|it| it.join().ok().flatten()).collect()
    })
}

fn measure((part, subject): Job<'_>) -> Outcome {
    let values = panic::catch_unwind(|| -> Values {
        let values = (part.measure)(subject)?;
        assert_eq!(values.len(), part.rows.len(), "one value per row");
        Ok(values)
    });
    let name = format!("  {}, {}", part.rows[0].name, subject.which);
    values
        .unwrap_or_else(|_| Err("the runner panicked".into()))
        .inspect(|values| eprintln!("{name}: {values:.3?}"))
        .inspect_err(|error| eprintln!("{name}: FAILED: {error}"))
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SCENARIOS, scenarios::Row};

    const PARTS: &[Part] = &[
        Part {
            rows: &[Row::new("a", "")],
            measure: |subject| match subject.which {
                Implementation::Alertmanager => panic!("a bug"),
                Implementation::Campana => Err("a timeout".into()),
                Implementation::CampanaStd => Ok(vec![7.0]),
            },
        },
        Part {
            rows: &[Row::new("b", ""), Row::new("c", "")],
            measure: |subject| Ok(vec![5.0, f64::from(subject.which as u8)]),
        },
    ];

    #[test]
    fn a_failure_loses_neither_other_nor_earlier_values() {
        let subject = |which| Subject { which, path: PathBuf::new(), is_smoke: false };
        for schedule in [Schedule::InTurn, Schedule::Staggered(Duration::ZERO)] {
            let scenario = Scenario { parts: PARTS, rounds: 3, schedule, ..SCENARIOS[0] };
            let mut results = Results::default();
            results.set(&PARTS[0].rows[0], Implementation::Campana, vec![9.0]);
            assert!(!run(&scenario, &Implementation::ALL.map(subject), &mut results));
            let medians = |row| Implementation::ALL.map(|which| results.median(row, which));
            assert_eq!(
                scenario.rows().map(medians).collect::<Vec<_>>(),
                [[None, Some(9.0), Some(7.0)], [Some(5.0); 3], [0.0, 1.0, 2.0].map(Some)]
            );
        }
    }
}
