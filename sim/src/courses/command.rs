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

use super::{Course, draw, grid, play};
use crate::crowd::{self, attempt};

/// The maximum number of failed scenarios that are printed for each kind of violation.
const SHOWN_MAX: usize = 200;

/// The command-line options.
#[derive(Debug)]
struct Asked {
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
pub fn courses_command(words: &[String]) -> Result<bool, String> {
    let asked = read(words, &["--from", "--count", "--seed", "--jobs"])?;
    if let Some(seed) = &asked.only {
        let seed = seed.parse().map_err(|_| format!("--seed: {seed:?} is no number"))?;
        return show(&draw(seed), asked.traces).map_err(|error| error.to_string());
    }
    let course = |number| draw(asked.from + number);
    many(asked.count, asked.jobs, course).map_err(|error| error.to_string())
}

/// Runs the whole grid, or one scenario (`--only`) with its timeline. Returns whether all passed.
///
/// # Errors
/// The arguments are invalid.
pub fn grid_command(words: &[String]) -> Result<bool, String> {
    let asked = read(words, &["--only", "--jobs"])?;
    let courses = grid();
    if let Some(name) = &asked.only {
        let is_it = |course: &&Course| course.name.ends_with(&format!(" {name}"));
        let course = courses.iter().find(is_it);
        let course = course.ok_or_else(|| format!("--only: no course of the grid is {name}"))?;
        return show(course, asked.traces).map_err(|error| error.to_string());
    }
    many(courses.len() as u64, asked.jobs, |number| courses[number as usize].clone())
        .map_err(|error| error.to_string())
}

fn read(words: &[String], known: &[&str]) -> Result<Asked, String> {
    let mut asked = Asked { from: 1, count: 1000, only: None, jobs: 2, traces: false };
    let mut words = words.iter();
    while let Some(word) = words.next() {
        if word == "--trace" {
            asked.traces = true;
            continue;
        }
        if !known.contains(&word.as_str()) {
            let known = known.join(", ");
            return Err(format!("unknown option {word:?}; there are {known} and --trace"));
        }
        let value = words.next().ok_or_else(|| format!("{word} needs a value"))?;
        let number = || value.parse::<u64>().map_err(|_| format!("{word}: {value:?} is no number"));
        match word.as_str() {
            "--from" => asked.from = number()?,
            "--count" => asked.count = number()?,
            "--jobs" => asked.jobs = number()?.max(1),
            _ => asked.only = Some(value.clone()),
        }
    }
    Ok(asked)
}

/// Runs one scenario and prints its timeline.
fn show(course: &Course, traces: bool) -> io::Result<bool> {
    let mut out = io::stdout().lock();
    writeln!(out, "{:?} {:?}", course.setup, course.file)?;
    for alert in &course.alerts {
        writeln!(out, "{alert:?}")?;
    }
    for (at, step) in &course.steps {
        writeln!(out, "after {:.3} s: {step:?}", at.as_secs_f64())?;
    }
    match attempt(|| play(course, traces)) {
        Ok(played) => {
            for line in &played.timeline {
                writeln!(out, "{line}")?;
            }
            writeln!(out, "{}, trace {:016x}", course.name, played.digest)?;
            for problem in &played.problems {
                writeln!(out, "PROBLEM: {problem}")?;
            }
            Ok(played.problems.is_empty())
        }
        Err(error) => {
            writeln!(out, "{}: {error}", course.name)?;
            Ok(false)
        }
    }
}

/// Runs many scenarios in parallel, and prints one line for each that fails.
fn many(count: u64, jobs: u64, course: impl Fn(u64) -> Course + Sync) -> io::Result<bool> {
    let began = Instant::now();
    let told = AtomicUsize::new(0);
    let failed: Mutex<BTreeMap<u64, (String, Vec<String>)>> = Mutex::default();
    crowd::side_by_side(
        count,
        jobs,
        || true,
        |number| {
            let course = course(number);
            let problems = match attempt(|| play(&course, false)) {
                Ok(played) => {
                    told.fetch_add(played.told, Ordering::Relaxed);
                    played.problems
                }
                Err(error) => vec![error],
            };
            if !problems.is_empty() {
                let mut failed = failed.lock().unwrap_or_else(PoisonError::into_inner);
                failed.insert(number, (course.name, problems));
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
    let told = told.into_inner();
    let seconds = began.elapsed().as_secs();
    writeln!(out, "{count} courses in {seconds} s, {told} notifications, {} failed", failed.len())?;
    for (kind, count) in kinds {
        writeln!(out, "{count:>7} {kind}")?;
    }
    Ok(failed.is_empty())
}
