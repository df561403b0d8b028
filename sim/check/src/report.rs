//! Plays and checks schedules for the command line: one with its timeline, or falsified copies.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    sync::{Mutex, PoisonError},
};

use campana_sim::{
    check::{Findings, Violation, check},
    generate::default_settings,
    parallel::{attempt, for_each},
    play::{play, play_on_fleet},
    schedule::Schedule,
    shrink::shrink,
    tamper::{Reaction, Tampering, Trial, trials},
};

use crate::Arguments;

/// The maximum number of runs that a summary lists under one heading.
pub(crate) const LISTED_MAX: usize = 60;

/// Returns the description of one run, and whether it passed.
pub(crate) fn one(arguments: &Arguments, mut schedule: Schedule) -> Result<(String, bool), String> {
    if arguments.shrinks {
        schedule = shrunk(arguments, schedule);
    }
    if let Some(path) = &arguments.save {
        save(&schedule, Path::new(path))?;
    }
    let Findings { violations, duplicates, .. } = findings(arguments, &schedule, true).0;
    let mut lines = Vec::from_iter(violations.iter().map(|it| (it.at, format!("VIOLATION {it}"))));
    let (mut text, mut digest) = (String::new(), 0);
    if let Ok((run, fleet)) = attempt(|| play_on_fleet(&schedule, arguments.traces)) {
        digest = run.digest;
        if arguments.timeline {
            text += &run.setup(default_settings(schedule.settings.is_clustered));
            lines.splice(..0, run.timeline(&duplicates));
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

/// Shrinks a schedule to its worst violation.
pub(crate) fn shrunk(arguments: &Arguments, schedule: Schedule) -> Schedule {
    let found = |schedule: &Schedule| findings(arguments, schedule, false).0;
    match found(&schedule).worst().map(|it| it.name) {
        Some(name) => shrink(schedule, |it| found(it).violations.iter().any(|it| it.name == name)),
        None => schedule,
    }
}

pub(crate) fn encode(schedule: &Schedule) -> String {
    serde_json::to_string(schedule).expect("plain data encodes")
}

pub(crate) fn save(schedule: &Schedule, path: &Path) -> Result<(), String> {
    let text = encode(schedule) + "\n";
    let written =
        path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))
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
        ("removed pages noticed", Some(Tampering::LostPage), arguments.lost_at_least),
        ("noticed", None, arguments.at_least),
    ] {
        let own = all.iter().filter(|it| only.is_none_or(|only| it.0.0 == only));
        let total: usize = own.clone().map(|it| it.1.len()).sum();
        let noticed = own.filter(|it| matches!(it.0.1, Reaction::Noticed(_)));
        let noticed: usize = noticed.map(|it| it.1.len()).sum();
        let share = 100.0 * noticed as f64 / total as f64;
        text += &format!("{name}: {noticed} of {total}, {share:.1} %\n");
        passes &= share >= floor;
    }
    (text, passes)
}

/// Plays and checks a schedule, and also returns the digest of its trace. An error, a panic or a
/// second run that differs is a violation.
pub(crate) fn findings(arguments: &Arguments, schedule: &Schedule, twice: bool) -> (Findings, u64) {
    let result = attempt(|| {
        let run = play(schedule)?;
        if twice && play(schedule)?.digest != run.digest {
            return Err("not deterministic: two runs of the schedule differ".to_owned());
        }
        Ok((check(&run), run.digest))
    });
    let (mut found, digest) = result.unwrap_or_else(|text| {
        let violations = vec![Violation { name: "operation: the run completes", at: 0.0, text }];
        (Findings { violations, ..Findings::default() }, 0)
    });
    found.violations.retain(|it| it.name.contains(&arguments.invariant));
    (found, digest)
}
