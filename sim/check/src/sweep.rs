//! Plays many schedules, reports them by harm, and decides whether the sweep passes.

mod known;

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    path::Path,
    sync::{Mutex, PoisonError},
    time::Instant,
};

use campana_sim::{
    check::{Findings, Harm, Violation},
    generate::Profile,
    parallel::for_each,
    schedule::Schedule,
};

pub(crate) use self::known::KnownFailures;
use crate::{
    Arguments,
    report::{LISTED_MAX, encode, findings, save, shrunk},
};

/// One run in this many is played twice, to check that runs are deterministic.
const TWICE_EVERY: u64 = 50;
/// The maximum number of failures that a sweep shrinks. Each takes about a hundred runs.
const SAVED_MAX: usize = 10;
/// Among new seeds, one run in this many may have a violation that is not fatal.
const RUNS_PER_NEW_FAILURE: usize = 100;

/// The failures with which a sweep passes. A [fatal](Harm::is_fatal) one is never among them.
#[derive(Clone, Copy)]
enum Expected<'a> {
    /// Exactly the listed ones among its runs.
    Known(&'a KnownFailures),
    /// At most one in [`RUNS_PER_NEW_FAILURE`] runs.
    Rare,
}

/// Returns the command that shows the run of a seed.
pub(crate) fn command(profile: &str, seed: u64) -> String {
    format!("run --profile {profile} --seed {seed}")
}

/// Returns the report of many runs, and whether just the known ones have failed. `case` returns the
/// schedule with a number, and the command that shows it.
pub(crate) fn many(
    arguments: &Arguments,
    case: impl Fn(u64) -> (String, Schedule) + Sync,
) -> (String, bool) {
    let none = KnownFailures::default();
    let expected = Expected::Known(arguments.known.as_ref().unwrap_or(&none));
    sweep(arguments, arguments.seeds, expected, |number| Some(case(number)))
}

/// Plays the same seeds in all profiles. Returns the report, and whether failures were rare.
pub(crate) fn explore(arguments: &Arguments) -> (String, bool) {
    let runs = arguments.seeds * checked_profiles().count() as u64;
    sweep(arguments, runs, Expected::Rare, |number| distinct_case(arguments, number))
}

/// Returns the profiles whose notifications are checked.
fn checked_profiles() -> impl Iterator<Item = (&'static str, Profile)> {
    Profile::ALL.into_iter().filter(|it| it.1 != Profile::Workload)
}

/// Returns a run of [`explore`], unless it is a copy: if `mixed` draws an on-call schedule for a
/// seed, `schedules` generates the same run.
fn distinct_case(arguments: &Arguments, number: u64) -> Option<(String, Schedule)> {
    let count = checked_profiles().count() as u64;
    let (profile, index) = (checked_profiles().nth((number % count) as usize)?, number / count);
    let case = arguments.case(profile, index);
    let is_copy = profile.1 == Profile::Schedules
        && encode(&case.1) == encode(&arguments.case(("mixed", Profile::Mixed), index).1);
    (!is_copy).then_some(case)
}

fn sweep(
    arguments: &Arguments,
    count: u64,
    expected: Expected<'_>,
    case: impl Fn(u64) -> Option<(String, Schedule)> + Sync,
) -> (String, bool) {
    let (began, summary) = (Instant::now(), Mutex::new(Summary::default()));
    let is_early = || arguments.within.is_none_or(|it| began.elapsed() <= it);
    for_each(count, arguments.jobs, is_early, |number| {
        let Some((command, schedule)) = case(number) else { return };
        let (found, digest) = findings(arguments, &schedule, number.is_multiple_of(TWICE_EVERY));
        let mut summary = summary.lock().unwrap_or_else(PoisonError::into_inner);
        summary.add(number, command, &found, digest);
        if summary.runs.len().is_multiple_of(500) {
            // A failure to print progress is not an error.
            let _ = write!(io::stderr(), "{}", summary.headline(began));
        }
    });
    let summary = summary.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut text = summary.tables();
    if let Some(directory) = &arguments.save {
        let worst_first = Harm::ALL.into_iter().flat_map(|it| summary.failures(it));
        for (command, schedule) in worst_first.take(SAVED_MAX).filter_map(|it| case(it.0)) {
            let words =
                Vec::from_iter(command.split(' ').skip(1).filter(|it| !it.starts_with("--")));
            let path = Path::new(directory).join(words.join("-") + ".json");
            text += &match save(&shrunk(arguments, schedule), &path) {
                Ok(()) => format!("shrunk: run --timeline --file {}\n", path.display()),
                Err(error) => error + "\n",
            };
        }
    }
    let errors = summary.errors(expected);
    text += &format!("\ntraces: {:016x}\n{}", summary.digest, summary.headline(began));
    text.extend(errors.iter().take(LISTED_MAX).map(|it| format!("FAILED: {it}\n")));
    (text, errors.is_empty())
}

#[derive(Default)]
struct Summary {
    /// The command and the worst violation of each run, by its number.
    runs: BTreeMap<u64, (String, Option<Violation>)>,
    /// The checks and allowances, each with its total and the number of runs that had it.
    counts: BTreeMap<String, (usize, usize)>,
    /// The sum of the digests of all traces, which does not depend on the order of the runs.
    digest: u64,
}

impl Summary {
    fn add(&mut self, number: u64, command: String, found: &Findings, digest: u64) {
        self.runs.insert(number, (command, found.worst().cloned()));
        self.digest = self.digest.wrapping_add(digest);
        let checked = found.checked.iter().map(|(it, count)| (format!("checked: {it}"), count));
        let allowed = found.allowed.iter().map(|(it, count)| (format!("allowance: {it:?}"), count));
        for (name, count) in checked.chain(allowed) {
            let sums = self.counts.entry(name).or_default();
            *sums = (sums.0 + count, sums.1 + 1);
        }
    }

    /// Returns the runs whose worst violation has a harm, with their numbers and commands.
    fn failures(&self, harm: Harm) -> impl Iterator<Item = (u64, &str, &Violation)> {
        let all = self.runs.iter().filter_map(|(at, it)| Some((*at, &*it.0, it.1.as_ref()?)));
        all.filter(move |it| it.2.harm() == harm)
    }

    /// Returns the numbers of runs with a violation, and with a fatal one.
    fn failed(&self) -> (usize, usize) {
        let all = self.runs.values().filter_map(|it| it.1.as_ref());
        (all.clone().count(), all.filter(|it| it.harm().is_fatal()).count())
    }

    fn tables(&self) -> String {
        let mut text = "| Measure | Count | Runs |\n| --- | ---: | ---: |\n".to_owned();
        for (name, (count, runs)) in &self.counts {
            text += &format!("| {name} | {count} | {runs} |\n");
        }
        text += "\nRuns by their worst harm:\n";
        for harm in Harm::ALL {
            text += &format!("{}: {}\n", harm.name(), self.failures(harm).count());
            for (_, command, it) in self.failures(harm).take(LISTED_MAX) {
                let case = it.text.lines().next().unwrap_or_default();
                text += &format!("  {command}: at {:.3}, \"{}\": {case}\n", it.at, it.name);
            }
        }
        text
    }

    fn headline(&self, began: Instant) -> String {
        let (runs, seconds) = (self.runs.len(), began.elapsed().as_secs());
        let (failed, fatal) = self.failed();
        format!("runs: {runs} in {seconds} s, with a violation: {failed}, fatal: {fatal}\n")
    }

    /// Returns the reasons for which the sweep fails.
    fn errors(&self, expected: Expected<'_>) -> Vec<String> {
        let (failed, fatal) = self.failed();
        match expected {
            Expected::Known(known) => (self.runs.values())
                .filter_map(|(run, it)| known.difference(run, it.as_ref().map(Violation::harm)))
                .collect(),
            Expected::Rare if fatal > 0 => vec!["a run was aborted or has lost a page".into()],
            Expected::Rare if failed * RUNS_PER_NEW_FAILURE > self.runs.len() => {
                vec![format!("more than 1 run in {RUNS_PER_NEW_FAILURE} has a violation")]
            }
            Expected::Rare => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ABORTED: &str = "operation: the run completes";
    const LOST: &str = "lost page: a due page reaches its receiver";
    const LATE: &str = "fallback: an overdue alert is forwarded";
    const DUPLICATE: &str = "duplicates: a notification has news";

    /// Returns the summary of the first seeds of `mixed`, of which seed 1 violates some checks.
    fn summary(runs: u64, names: &[&'static str]) -> Summary {
        let mut summary = Summary::default();
        for seed in 1..=runs {
            let names = names.iter().filter(|_| seed == 1);
            let violations = names.map(|name| Violation { name, at: 0.0, text: String::new() });
            let found = Findings { violations: violations.collect(), ..Findings::default() };
            summary.add(seed, command("mixed", seed), &found, 0);
        }
        summary
    }

    #[test]
    fn new_seeds_pass_with_one_failed_run_in_100_unless_that_is_fatal() {
        for (runs, names, passes) in [
            (100, &[DUPLICATE, LATE, LATE][..], true),
            (99, &[DUPLICATE], false),
            (5000, &[DUPLICATE, LOST], false),
            (5000, &[ABORTED], false),
        ] {
            let errors = summary(runs, names).errors(Expected::Rare);
            assert_eq!(errors.is_empty(), passes, "{names:?} in {runs}");
        }
    }

    #[test]
    fn fixed_seeds_must_fail_exactly_as_listed() {
        let listed = "mixed 1 duplicate A page arrives twice.";
        for (list, names, expected) in [
            (listed, &[DUPLICATE][..], None),
            ("mixed 11 duplicate It is not in this sweep.", &[], None),
            (listed, &[], Some("it is listed but passes; remove its line")),
            (listed, &[DUPLICATE, LATE], Some("late-page, but listed as duplicate")),
            (listed, &[DUPLICATE, LOST], Some("lost-page, which must be fixed")),
            ("swarm 1 duplicate x", &[DUPLICATE], Some("duplicate, which is not a known failure")),
        ] {
            let known = KnownFailures::parse(list).expect("a valid list");
            let expected = expected.map(|it| format!("run --profile mixed --seed 1: {it}"));
            assert_eq!(summary(10, names).errors(Expected::Known(&known)), expected.as_slice());
        }
    }

    #[test]
    fn a_run_that_two_profiles_generate_is_explored_once() {
        let arguments = Arguments { first: 20_270_102_494, ..Arguments::default() };
        let commands = (0..6).filter_map(|it| distinct_case(&arguments, it)).map(|it| it.0);
        let distinct = ["mixed", "swarm", "delivery", "on-call", "flushes"];
        assert_eq!(Vec::from_iter(commands), distinct.map(|it| command(it, arguments.first)));
        assert!((1..10).any(|index| distinct_case(&arguments, 6 * index + 5).is_some()));
    }
}
