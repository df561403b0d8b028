//! Plays and checks schedules for the command line: one with its timeline, or many with a summary.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write as _},
    sync::{Mutex, PoisonError},
    time::Instant,
};

use campana_sim::{
    check::{Findings, Violation, check},
    parallel::{attempt, for_each},
    play::{play, play_on_fleet},
    schedule::Schedule,
    shrink::shrink,
    tamper::{Reaction, Trial, trials},
};

use crate::Arguments;

/// One run in this many is played twice, to check that runs are deterministic.
const TWICE_EVERY: u64 = 50;
/// The maximum number of runs that a summary lists for each kind of violation.
const LISTED_MAX: usize = 30;

/// Returns the description of one run, and whether it passed.
pub(crate) fn one(arguments: &Arguments, mut schedule: Schedule) -> Result<(String, bool), String> {
    let violations = |schedule: &Schedule, twice| findings(arguments, schedule, twice).violations;
    if arguments.shrinks
        && let Some(first) = violations(&schedule, false).first()
    {
        schedule =
            shrink(schedule, |it| violations(it, false).iter().any(|it| it.name == first.name));
    }
    if let Some(path) = &arguments.save {
        let text = serde_json::to_string(&schedule).expect("plain data encodes") + "\n";
        fs::write(path, text).map_err(|error| format!("cannot write {path}: {error}"))?;
    }
    let violations = violations(&schedule, true);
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
    (format!("{text}\n{}", summary.headline(began)), summary.failed == 0)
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
    let (mut noticed, mut total, mut missed) = (0, 0, String::new());
    for ((tampering, reaction), cases) in &all {
        text += &format!("| {tampering:?} | {reaction:?} | {} |\n", cases.len());
        total += cases.len();
        if let Reaction::Noticed(_) = reaction {
            noticed += cases.len();
        } else {
            missed += &format!("\n{tampering:?}, {reaction:?}\n");
            missed.extend(cases.values().take(LISTED_MAX).map(|it| format!("  {it}\n")));
        }
    }
    let share = 100.0 * noticed as f64 / total as f64;
    let last = format!("noticed: {noticed} of {total}, {share:.1} %\n");
    (format!("{text}{missed}\n{last}"), share >= arguments.at_least as f64)
}

#[derive(Default)]
struct Summary {
    runs: usize,
    failed: usize,
    /// The checks and allowances, each with its total and the number of runs that had it.
    counts: BTreeMap<String, (usize, usize)>,
    /// The first violation of each kind in each run.
    violations: BTreeMap<&'static str, BTreeMap<u64, String>>,
}

impl Summary {
    fn add(&mut self, number: u64, command: &str, found: &Findings) {
        self.runs += 1;
        self.failed += usize::from(!found.violations.is_empty());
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
        format!("runs: {} in {seconds} s, with a violation: {}\n", self.runs, self.failed)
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
