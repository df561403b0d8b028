//! `campana-sim`: runs seeded simulations, one in detail or many with a summary.

mod membership;
mod report;
mod soak;
mod sweep;

use std::{
    fs,
    io::{self, Write as _},
    process::ExitCode,
    time::Duration,
};

use campana_core::time::duration::parse_prometheus;
use campana_sim::{
    generate::{Bounds, FaultKind, Profile, generate_within, grid},
    schedule::Schedule,
};

use self::sweep::KnownFailures;

const USAGE: &str = "\
usage: campana-sim run --seed N [options]      one seed
       campana-sim many --seeds N [options]    many seeds, and a summary
       campana-sim explore --seeds N [options] new seeds in most profiles; it fails on a lost page,
                                               an aborted run, or violations in over 1 run in 100
       campana-sim run --file PATH [options]   a schedule that --save has written
       campana-sim tamper --seeds N [--at-least PERCENT] [--lost-at-least PERCENT] [options]
                                               the share of falsified runs that the checker notices,
                                               and that of the runs with a removed page
       campana-sim courses [--count N] [--seed N] [options]
                                               the profile flushes; --seed shows one run
       campana-sim on-call [--seeds N] [--seed N] [options]
                                               the profile on-call; --seed shows one run
       campana-sim grid [--only NAME] [options]
                                               one fault in every setting; --only shows one run
       campana-sim membership [--nodes N]... [--seeds N] [--jobs N] [--write]
                                               membership against SWIM and Lifeguard
       campana-sim soak [--short]              90 days, or 6, in which no cost may grow

options: --profile NAME     mixed (the default), swarm, delivery, on-call, flushes, workload,
                            schedules or lists; --only is another name for this option
         --nodes K          the number of members (random)
         --settings WORD    drawn for random flags, plain for the defaults (drawn)
         --duration TIME    how long alerts and faults begin at most (30m)
         --faults LIST      all, none, or some of
                            network,partitions,crashes,clocks,receivers,disks,prometheus,posts
         --side-paths WORD  no leaves out schedules, phones, flaps, crash loops and long outages
         --invariant TEXT   report only the violations whose name contains the text
         --timeline         one run: show the timeline
         --trace            one run: with every packet, log line and file in it
         --shrink           one run: first remove the events that its worst violation does not need
         --save PATH        one run: write its schedule to a file; many: write the shrunk schedules
                            of the worst failures to a directory
         --from N           many: the first seed (1)
         --known PATH       many: the list of the seeds that must fail; all others must pass
         --within TIME      many: begin no run after this much real time
         --jobs N           many and membership: runs at the same time (2)

The profiles flushes and workload ignore --nodes, --settings, --duration and --faults.
";

#[derive(Debug, Default)]
struct Arguments {
    /// The profile, or the name of a schedule of the grid.
    only: Option<String>,
    bounds: Bounds,
    /// The options that set the bounds, as they were given.
    bound_options: String,
    first: u64,
    seeds: u64,
    has_seed: bool,
    jobs: u64,
    within: Option<Duration>,
    invariant: String,
    timeline: bool,
    traces: bool,
    shrinks: bool,
    file: Option<String>,
    save: Option<String>,
    /// The percentage of tamperings that must be noticed.
    at_least: f64,
    /// The same for removed pages alone.
    lost_at_least: f64,
    known: Option<KnownFailures>,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    // A failure to write to stdout or stderr cannot be reported.
    match execute(&args) {
        Ok((text, has_passed)) => {
            let _ = write!(io::stdout(), "{text}");
            ExitCode::from(u8::from(!has_passed))
        }
        Err(error) => {
            let _ = writeln!(
                io::stderr(),
                "campana-sim: {error}\nFor the usage, run campana-sim --help."
            );
            ExitCode::from(2)
        }
    }
}

/// Returns the output of a command, and whether all its runs passed.
fn execute(args: &[String]) -> Result<(String, bool), String> {
    let (verb, rest) = args.split_first().ok_or("a command is missing")?;
    if args.iter().any(|arg| matches!(arg.as_str(), "--help" | "-h" | "help")) {
        return Ok((USAGE.to_owned(), true));
    }
    if verb != "many" && rest.iter().any(|it| it == "--known") {
        return Err("--known applies only to the command many".into());
    }
    let (profile, seeds) = match verb.as_str() {
        "membership" => return membership::command(rest).map(|()| (String::new(), true)),
        "soak" => return soak::command(rest),
        "grid" => return run_grid(read(rest, 0)?),
        "explore" => return Ok(sweep::explore(&read(rest, 100)?)),
        "run" | "many" | "tamper" => ("mixed", 100),
        "courses" => ("flushes", 1000),
        "on-call" => ("on-call", 100),
        _ => return Err(format!("unknown command {verb:?}")),
    };
    let mut it = read(rest, seeds)?;
    it.timeline |= verb != "run";
    let name = it.only.as_deref().unwrap_or(profile);
    let profile = find("profile", &Profile::ALL, name)?;
    let case = |number: u64| it.case((name, profile), number);
    if verb == "tamper" {
        return Ok(report::tampered(&it, case));
    }
    if let Some(path) = &it.file {
        let text =
            fs::read_to_string(path).map_err(|error| format!("cannot read {path}: {error}"))?;
        let schedule = serde_json::from_str(&text).map_err(|error| format!("{path}: {error}"))?;
        return report::one(&it, schedule);
    }
    let is_one = verb == "run" || verb != "many" && it.has_seed;
    if is_one { report::one(&it, case(0).1) } else { Ok(sweep::many(&it, case)) }
}

impl Arguments {
    /// Returns the schedule with a number in a profile, and the command that shows it.
    fn case(&self, (name, profile): (&str, Profile), number: u64) -> (String, Schedule) {
        let seed = self.first + number;
        let command = sweep::command(name, seed) + &self.bound_options;
        (command, generate_within(profile, seed, &self.bounds))
    }
}

fn run_grid(mut arguments: Arguments) -> Result<(String, bool), String> {
    arguments.timeline = true;
    if let Some(name) = &arguments.only {
        let cell = grid().find(|it| it.0 == *name).ok_or(format!("the grid has no {name:?}"))?;
        return report::one(&arguments, cell.1);
    }
    let cells: Vec<_> = grid().map(|(name, it)| (format!("grid --only {name}"), it)).collect();
    arguments.seeds = cells.len() as u64;
    Ok(sweep::many(&arguments, |number| cells[number as usize].clone()))
}

fn read(args: &[String], seeds: u64) -> Result<Arguments, String> {
    let mut it = Arguments { first: 1, seeds, jobs: 2, ..Arguments::default() };
    let mut args = args.iter().map(String::as_str);
    while let Some(arg) = args.next() {
        if matches!(arg, "--timeline" | "--trace" | "--shrink") {
            it.timeline = true;
            it.traces |= arg == "--trace";
            it.shrinks |= arg == "--shrink";
            continue;
        }
        let value = args.next().ok_or_else(|| format!("{arg} needs a value"))?;
        let number =
            || value.parse::<u64>().map_err(|_| format!("{arg}: {value:?} is not a number"));
        let percent = || value.parse().map_err(|_| format!("{arg}: {value:?} is not a number"));
        let duration = || parse_prometheus(value).map_err(|error| format!("{arg}: {error}"));
        match arg {
            "--seed" => (it.first, it.has_seed) = (number()?, true),
            "--from" => it.first = number()?,
            "--seeds" | "--count" => match number()? {
                0 => return Err(format!("{arg} must be at least 1")),
                seeds => it.seeds = seeds,
            },
            "--jobs" => it.jobs = number()?.max(1),
            "--within" => it.within = Some(duration()?),
            "--profile" | "--only" => it.only = Some(value.to_owned()),
            "--known" => it.known = Some(KnownFailures::read(value)?),
            "--file" => it.file = Some(value.to_owned()),
            "--save" => it.save = Some(value.to_owned()),
            "--at-least" => it.at_least = percent()?,
            "--lost-at-least" => it.lost_at_least = percent()?,
            "--side-paths" => {
                it.bounds.has_side_paths = find("answer", &[("yes", true), ("no", false)], value)?;
            }
            "--invariant" => it.invariant = value.to_owned(),
            "--nodes" => match number()? {
                nodes @ 1..=1000 => it.bounds.members = Some(nodes as usize),
                _ => return Err("--nodes must be between 1 and 1000".into()),
            },
            "--duration" => it.bounds.duration = duration()?.as_secs_f64(),
            "--faults" if value == "all" => it.bounds.faults = Bounds::default().faults,
            "--faults" if value == "none" => it.bounds.faults.clear(),
            "--faults" => {
                let kinds = value.split(',').map(|name| find("fault", &FaultKind::ALL, name));
                it.bounds.faults = kinds.collect::<Result<_, _>>()?;
            }
            "--settings" => {
                it.bounds.has_default_flags =
                    find("settings", &[("drawn", false), ("plain", true)], value)?;
            }
            _ => return Err(format!("unknown option {arg:?}")),
        }
        if matches!(arg, "--nodes" | "--duration" | "--faults" | "--settings" | "--side-paths") {
            it.bound_options += &format!(" {arg} {value}");
        }
    }
    if it.known.is_some() && !(it.bound_options.is_empty() && it.invariant.is_empty()) {
        return Err(
            "--known cannot be combined with options that change a run or its checks".into()
        );
    }
    Ok(it)
}

fn find<T: Copy>(kind: &str, all: &[(&str, T)], name: &str) -> Result<T, String> {
    all.iter().find(|it| it.0 == name).map(|it| it.1).ok_or_else(|| {
        let names = Vec::from_iter(all.iter().map(|it| it.0)).join(", ");
        format!("unknown {kind} {name:?}; expected one of {names}")
    })
}
