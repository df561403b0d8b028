//! `campana-sim courses` and `campana-sim grid`.

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Instant,
};

use super::{FaultScenario, draw, grid, play};
use crate::parallel::{self, attempt};

/// The maximum number of failed scenarios that are printed for each kind of violation.
const SHOWN_MAX: usize = 200;

/// The command-line options.
#[derive(Debug)]
struct Options {
    from: u64,
    count: u64,
    only: Option<String>,
    jobs: u64,
    traces: bool,
}

/// Runs random scenarios: many with a summary, or one (`--seed`) with its timeline. Returns whether
/// all passed.
///
/// # Errors
/// The arguments are invalid.
pub fn courses_command(args: &[String]) -> Result<bool, String> {
    let options = read(args, &["--from", "--count", "--seed", "--jobs"])?;
    if let Some(seed) = &options.only {
        let seed = seed.parse().map_err(|_| format!("--seed: {seed:?} is no number"))?;
        return show(&draw(seed), options.traces).map_err(|error| error.to_string());
    }
    let scenario = |number| draw(options.from + number);
    many(options.count, options.jobs, scenario).map_err(|error| error.to_string())
}

/// Runs the whole grid, or one scenario (`--only`) with its timeline. Returns whether all passed.
///
/// # Errors
/// The arguments are invalid.
pub fn grid_command(args: &[String]) -> Result<bool, String> {
    let options = read(args, &["--only", "--jobs"])?;
    let scenarios = grid();
    if let Some(name) = &options.only {
        let is_it = |scenario: &&FaultScenario| scenario.name.ends_with(&format!(" {name}"));
        let scenario = scenarios.iter().find(is_it);
        let scenario =
            scenario.ok_or_else(|| format!("--only: no course of the grid is {name}"))?;
        return show(scenario, options.traces).map_err(|error| error.to_string());
    }
    many(scenarios.len() as u64, options.jobs, |number| scenarios[number as usize].clone())
        .map_err(|error| error.to_string())
}

fn read(args: &[String], known: &[&str]) -> Result<Options, String> {
    let mut options = Options { from: 1, count: 1000, only: None, jobs: 2, traces: false };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        if arg == "--trace" {
            options.traces = true;
            continue;
        }
        if !known.contains(&arg.as_str()) {
            let known = known.join(", ");
            return Err(format!("unknown option {arg:?}; there are {known} and --trace"));
        }
        let value = args.next().ok_or_else(|| format!("{arg} needs a value"))?;
        let number = || value.parse::<u64>().map_err(|_| format!("{arg}: {value:?} is no number"));
        match arg.as_str() {
            "--from" => options.from = number()?,
            "--count" => options.count = number()?,
            "--jobs" => options.jobs = number()?.max(1),
            _ => options.only = Some(value.clone()),
        }
    }
    Ok(options)
}

/// Runs one scenario and prints its timeline.
fn show(scenario: &FaultScenario, traces: bool) -> io::Result<bool> {
    let mut out = io::stdout().lock();
    writeln!(out, "{:?} {:?}", scenario.setup, scenario.file)?;
    for alert in &scenario.alerts {
        writeln!(out, "{alert:?}")?;
    }
    for (at, step) in &scenario.steps {
        writeln!(out, "after {:.3} s: {step:?}", at.as_secs_f64())?;
    }
    match attempt(|| play(scenario, traces)) {
        Ok(played) => {
            for line in &played.timeline {
                writeln!(out, "{line}")?;
            }
            writeln!(out, "{}, trace {:016x}", scenario.name, played.digest)?;
            for problem in &played.problems {
                writeln!(out, "PROBLEM: {problem}")?;
            }
            Ok(played.problems.is_empty())
        }
        Err(error) => {
            writeln!(out, "{}: {error}", scenario.name)?;
            Ok(false)
        }
    }
}

/// Runs many scenarios in parallel, and prints one line for each that fails.
fn many(count: u64, jobs: u64, scenario: impl Fn(u64) -> FaultScenario + Sync) -> io::Result<bool> {
    let began = Instant::now();
    let delivered = AtomicUsize::new(0);
    let failed: Mutex<BTreeMap<u64, (String, Vec<String>)>> = Mutex::default();
    parallel::for_each(
        count,
        jobs,
        || true,
        |number| {
            let scenario = scenario(number);
            let problems = match attempt(|| play(&scenario, false)) {
                Ok(played) => {
                    delivered.fetch_add(played.delivered, Ordering::Relaxed);
                    played.problems
                }
                Err(error) => vec![error],
            };
            if !problems.is_empty() {
                let mut failed = failed.lock().unwrap_or_else(PoisonError::into_inner);
                failed.insert(number, (scenario.name, problems));
            }
        },
    );
    let failed = failed.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut out = io::stdout().lock();
    let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, problems) in failed.values() {
        let first = problems.first().map_or("", String::as_str);
        let kind = first.split(':').next().unwrap_or_default();
        let seen = kinds.entry(kind).or_default();
        *seen += 1;
        if *seen <= SHOWN_MAX {
            writeln!(out, "{name}: {first}")?;
        }
    }
    let delivered = delivered.into_inner();
    let seconds = began.elapsed().as_secs();
    writeln!(
        out,
        "{count} courses in {seconds} s, {delivered} notifications, {} failed",
        failed.len()
    )?;
    for (kind, count) in kinds {
        writeln!(out, "{count:>7} {kind}")?;
    }
    Ok(failed.is_empty())
}
