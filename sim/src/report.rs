//! Plays and checks schedules for the command line: one with its timeline, or many with a summary.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, Write as _},
    path::Path,
    sync::{Mutex, PoisonError},
    time::Instant,
};

use campana_sim::{
    check::{Findings, Violation, check},
    parallel::{attempt, for_each},
    play::{play, play_on_fleet},
    schedule::Schedule,
    shrink::shrink,
    tamper::{Reaction, Tampering, Trial, trials},
};

use crate::Arguments;

/// One run in this many is played twice, to check that runs are deterministic.
const TWICE_EVERY: u64 = 50;
/// The maximum number of runs that a summary lists for each kind of violation.
const LISTED_MAX: usize = 30;
/// The maximum number of failures that a sweep shrinks. Each takes about a hundred runs.
const SAVED_MAX: usize = 10;

/// Returns the description of one run, and whether it passed.
pub(crate) fn one(arguments: &Arguments, mut schedule: Schedule) -> Result<(String, bool), String> {
    if arguments.shrinks {
        schedule = shrunk(arguments, schedule);
    }
    if let Some(path) = &arguments.save {
        save(&schedule, Path::new(path))?;
    }
    let violations = findings(arguments, &schedule, true).violations;
    let mut lines = Vec::from_iter(violations.iter().map(|it| (it.at, format!("VIOLATION {it}"))));
    let (mut text, mut digest) = (String::new(), 0);
    if let Ok((run, fleet)) = attempt(|| play_on_fleet(&schedule, arguments.traces)) {
        digest = run.digest;
        if arguments.timeline {
            let Schedule { members, settings, flags, config, link, clocks, disk_delay, .. } =
                &schedule;
            text += &format!("members: {members}, {settings:?} {flags:?}\n{config:?}\n");
            text += &format!("{link:?}, clocks: {clocks:?}, disk delay: {disk_delay}\n");
            text.extend(schedule.rota.iter().map(|it| format!("{it:?}\n")));
            text.extend(schedule.webhooks.iter().map(|it| format!("{it:?}\n")));
            lines.splice(..0, run.timeline());
        }
        for (at, line) in fleet.world.trace().lines() {
            lines.push((fleet.world.age_at(*at).as_secs_f64(), format!("      {line}")));
        }
    }
    lines.sort_by(|a, b| a.0.total_cmp(&b.0));
    text.extend(lines.iter().map(|(at, line)| format!("{at:9.3} {line}\n")));
    text += &format!("trace {digest:016x}, violations: {}\n", violations.len());
    Ok((text, violations.is_empty()))
}

/// Shrinks a schedule to its first fatal violation, or else to its first.
fn shrunk(arguments: &Arguments, schedule: Schedule) -> Schedule {
    let violations = |schedule: &Schedule| findings(arguments, schedule, false).violations;
    match violations(&schedule).iter().min_by_key(|it| !it.is_fatal()) {
        Some(first) => shrink(schedule, |it| violations(it).iter().any(|it| it.name == first.name)),
        None => schedule,
    }
}

fn save(schedule: &Schedule, path: &Path) -> Result<(), String> {
    let text = serde_json::to_string(schedule).expect("plain data encodes") + "\n";
    let written =
        path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))
}

/// Returns the summary of many runs, and whether all passed. `case` returns the schedule with a
/// number, and the command that shows it.
pub(crate) fn many(
    arguments: &Arguments,
    case: impl Fn(u64) -> (String, Schedule) + Sync,
) -> (String, bool) {
    let (began, summary) = (Instant::now(), Mutex::new(Summary::default()));
    let is_early = || arguments.within.is_none_or(|it| began.elapsed() <= it);
    for_each(arguments.seeds, arguments.jobs, is_early, |number| {
        let (command, schedule) = case(number);
        let found = findings(arguments, &schedule, number.is_multiple_of(TWICE_EVERY));
        let mut summary = summary.lock().unwrap_or_else(PoisonError::into_inner);
        summary.add(number, &command, &found);
        if summary.runs.is_multiple_of(500) {
            // A failure to print progress is not an error.
            let _ = write!(io::stderr(), "{}", summary.headline(began));
        }
    });
    let summary = summary.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut text = "| Measure | Count | Runs |\n| --- | ---: | ---: |\n".to_owned();
    for (name, (count, runs)) in &summary.counts {
        text += &format!("| {name} | {count} | {runs} |\n");
    }
    for (name, runs) in &summary.violations {
        text += &format!("\n{name} (runs: {})\n", runs.len());
        text.extend(runs.values().take(LISTED_MAX).map(|it| format!("  {it}\n")));
    }
    if let Some(directory) = &arguments.save {
        let others = summary.failed.difference(&summary.fatal);
        for number in summary.fatal.iter().chain(others).take(SAVED_MAX) {
            let (command, schedule) = case(*number);
            let words =
                Vec::from_iter(command.split(' ').skip(1).filter(|it| !it.starts_with("--")));
            let path = Path::new(directory).join(words.join("-") + ".json");
            text += &match save(&shrunk(arguments, schedule), &path) {
                Ok(()) => format!("shrunk: run --timeline --file {}\n", path.display()),
                Err(error) => error + "\n",
            };
        }
    }
    (format!("{text}\n{}", summary.headline(began)), summary.passes(arguments.tolerated))
}

/// Returns how the checker reacts to falsified copies of many runs, and whether it notices enough.
pub(crate) fn tampered(
    arguments: &Arguments,
    case: impl Fn(u64) -> (String, Schedule) + Sync,
) -> (String, bool) {
    let all = Mutex::new(BTreeMap::<_, BTreeMap<u64, String>>::new());
    for_each(
        arguments.seeds,
        arguments.jobs,
        || true,
        |number| {
            let (command, schedule) = case(number);
            // `many` reports the runs that fail by themselves.
            let Ok(run) = attempt(|| play(&schedule)) else { return };
            let honest = check(&run);
            let tried =
                if honest.violations.is_empty() { trials(&run, &honest) } else { Vec::new() };
            let mut all = all.lock().unwrap_or_else(PoisonError::into_inner);
            for Trial { tampering, reaction, text } in tried {
                all.entry((tampering, reaction))
                    .or_default()
                    .insert(number, format!("{command}: {text}"));
            }
        },
    );
    let all = all.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut text = "| Tampering | Reaction | Count |\n| --- | --- | ---: |\n".to_owned();
    let (mut missed, mut passes) = (String::new(), true);
    for ((tampering, reaction), cases) in &all {
        text += &format!("| {tampering:?} | {reaction:?} | {} |\n", cases.len());
        if !matches!(reaction, Reaction::Noticed(_)) {
            missed += &format!("\n{tampering:?}, {reaction:?}\n");
            missed.extend(cases.values().take(LISTED_MAX).map(|it| format!("  {it}\n")));
        }
    }
    text += &(missed + "\n");
    for (name, only, floor) in [
        ("lost pages noticed", Some(Tampering::LostPage), arguments.lost_at_least),
        ("noticed", None, arguments.at_least),
    ] {
        let own = all.iter().filter(|it| only.is_none_or(|only| it.0.0 == only));
        let total: usize = own.clone().map(|it| it.1.len()).sum();
        let noticed = own.filter(|it| matches!(it.0.1, Reaction::Noticed(_)));
        let noticed: usize = noticed.map(|it| it.1.len()).sum();
        let share = 100.0 * noticed as f64 / total as f64;
        text += &format!("{name}: {noticed} of {total}, {share:.1} %\n");
        passes &= share >= floor as f64;
    }
    (text, passes)
}

#[derive(Default)]
struct Summary {
    runs: usize,
    /// The runs with a violation, and with a fatal one.
    failed: BTreeSet<u64>,
    fatal: BTreeSet<u64>,
    /// The checks and allowances, each with its total and the number of runs that had it.
    counts: BTreeMap<String, (usize, usize)>,
    /// The first violation of each kind in each run.
    violations: BTreeMap<&'static str, BTreeMap<u64, String>>,
}

impl Summary {
    fn add(&mut self, number: u64, command: &str, found: &Findings) {
        self.runs += 1;
        self.failed.extend((!found.violations.is_empty()).then_some(number));
        self.fatal.extend(found.violations.iter().any(Violation::is_fatal).then_some(number));
        let checked = found.checked.iter().map(|(it, count)| (format!("checked: {it}"), count));
        let allowed = found.allowed.iter().map(|(it, count)| (format!("allowance: {it:?}"), count));
        for (name, count) in checked.chain(allowed) {
            let sums = self.counts.entry(name).or_default();
            *sums = (sums.0 + count, sums.1 + 1);
        }
        for Violation { name, at, text } in &found.violations {
            let line = || format!("{command}: at {at:.3}, {}", text.lines().next().unwrap_or(""));
            self.violations.entry(name).or_default().entry(number).or_insert_with(line);
        }
    }

    fn headline(&self, began: Instant) -> String {
        let seconds = began.elapsed().as_secs();
        format!(
            "runs: {} in {seconds} s, with a violation: {}, fatal: {}\n",
            self.runs,
            self.failed.len(),
            self.fatal.len()
        )
    }

    fn passes(&self, tolerated_in_1000: usize) -> bool {
        self.fatal.is_empty() && 1000 * self.failed.len() <= tolerated_in_1000 * self.runs
    }
}

/// Plays and checks a schedule. An error, a panic or a second run that differs is a violation.
fn findings(arguments: &Arguments, schedule: &Schedule, twice: bool) -> Findings {
    let result = attempt(|| {
        let run = play(schedule)?;
        if twice && play(schedule)?.digest != run.digest {
            return Err("not deterministic: two runs of the schedule differ".to_owned());
        }
        Ok(check(&run))
    });
    let mut found = result.unwrap_or_else(|text| Findings {
        violations: vec![Violation { name: "operation: the run completes", at: 0.0, text }],
        ..Findings::default()
    });
    found.violations.retain(|it| it.name.contains(&arguments.invariant));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_duplicate_in_1000_runs_can_be_tolerated_and_no_lost_page_or_panic() {
        let duplicate = "duplicates: a notification has news";
        for (name, runs, tolerated, passes) in [
            (duplicate, 1000, 1, true),
            (duplicate, 999, 1, false),
            (duplicate, 1000, 0, false),
            ("fallback: an overdue alert is forwarded", 5000, 1, false),
            ("operation: the run completes", 5000, 1, false),
        ] {
            let mut summary = Summary { runs: runs - 1, ..Summary::default() };
            let violations = vec![Violation { name, at: 0.0, text: String::new() }];
            summary.add(0, "", &Findings { violations, ..Findings::default() });
            assert_eq!(summary.passes(tolerated), passes, "{name} in {runs}");
        }
    }
}
