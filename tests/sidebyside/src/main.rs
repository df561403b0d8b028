//! `sidebyside`: benchmarks campana against Alertmanager and writes `BENCHMARKS.md`.
#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

use std::{
    collections::BTreeMap,
    fmt::Display,
    fs,
    io::ErrorKind,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

use campana_sidebyside::{
    Bench, Figures, Implementation, Origin, Plan, Row, dictionary, draw, draw_growth, find, floor,
    names, write_page,
};
use campana_tests::drivers::{PEERS, built_program, find_tool};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::Value;

const USAGE: &str = "usage: sidebyside [scenario..] [options]

Benchmarks campana and campana-std against the Alertmanager in the directory CAMPANA_PEERS, and
writes BENCHMARKS.md and its charts in docs/. Scenarios that are not named keep their stored results.
Use a release build on an otherwise idle machine.

options: --rounds N    rounds per scenario (5)
         --more        add the rounds to stored results from the same commit and machine
         --size-min N  skip smaller sizes and keep their stored results
         --size-max N  skip larger sizes (1000000) and keep their stored results
         --only NAME   measure only alertmanager, campana or campana-std; may be repeated
         --small FILE  also measure this small-profile campana-std (.ci/size) in idle
         --static FILE also measure this static campana in ingest, memory, notify and templates
         --dry         print the page instead of writing files
         --page        regenerate the page from the stored results, without measuring
         --floor       measure the cost of JSON and HTTP alone on this machine
         --dictionary  measure the memory and CPU cost of interning labels
         --list        list the scenarios";

/// The sizes that are measured by default.
const SIZES: RangeInclusive<usize> = 0..=1_000_000;

struct Arguments {
    scenarios: Vec<String>,
    rounds: usize,
    sizes: RangeInclusive<usize>,
    only: Vec<Implementation>,
    small: Option<PathBuf>,
    static_build: Option<PathBuf>,
    more: bool,
    dry: bool,
    page: bool,
}

fn main() -> ExitCode {
    match read_arguments().and_then(|arguments| arguments.map_or(Ok(()), |it| run(&it))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("sidebyside: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Parses the command line. Returns `None` if an option such as `--help` was handled completely.
fn read_arguments() -> Result<Option<Arguments>, String> {
    let mut arguments = Arguments {
        scenarios: Vec::new(),
        rounds: 5,
        sizes: SIZES,
        only: Vec::new(),
        small: None,
        static_build: None,
        more: false,
        dry: false,
        page: false,
    };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or(format!("{word} needs a value\n\n{USAGE}"));
        let number =
            |text: String| text.parse().map_err(|_| format!("{text:?} is not a valid number"));
        match word.as_str() {
            "--help" | "-h" => {
                println!("{USAGE}");
                return Ok(None);
            }
            "--floor" => {
                let (taken, notified) = floor()?;
                println!(
                    "{taken:.2} µs for an alert taken in, {notified:.1} µs for a notification"
                );
                return Ok(None);
            }
            "--dictionary" => {
                for (how, (bytes, micros)) in
                    ["packed", "with a dictionary"].iter().zip(dictionary())
                {
                    println!("{how}: {bytes} bytes and {micros:.2} µs for a new alert");
                }
                return Ok(None);
            }
            "--list" => {
                names().for_each(|name| println!("{name}"));
                return Ok(None);
            }
            "--rounds" => arguments.rounds = number(value()?)?,
            "--size-min" => arguments.sizes = number(value()?)?..=*arguments.sizes.end(),
            "--size-max" => arguments.sizes = *arguments.sizes.start()..=number(value()?)?,
            "--only" => {
                let name = value()?;
                let which =
                    Implementation::find(&name).ok_or(format!("unknown server {name:?}"))?;
                arguments.only.push(which);
            }
            "--more" => arguments.more = true,
            "--small" => arguments.small = Some(value()?.into()),
            "--static" => arguments.static_build = Some(value()?.into()),
            "--dry" => arguments.dry = true,
            "--page" => arguments.page = true,
            name if find(name).is_some() => arguments.scenarios.push(name.into()),
            _ => return Err(format!("unknown scenario or option {word:?}\n\n{USAGE}")),
        }
    }
    if arguments.more && !arguments.only.is_empty() {
        return Err("--more cannot be used with --only: ratios need all servers in a round".into());
    }
    if arguments.scenarios.is_empty() {
        arguments.scenarios = names().map(str::to_owned).collect();
    }
    Ok(Some(arguments))
}

fn run(arguments: &Arguments) -> Result<(), String> {
    // Servers inherit the limit, and the sinks keep a connection per notification in flight.
    let most = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: most, maximum: most })
        .map_err(|e| format!("cannot open many files: {e}"))?;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).ok_or("no folder above")?;
    let kept = root.join("docs/benchmarks.json");
    let mut figures = read_stored(&kept)?;
    let place = |row: &Row| names().position(|name| name == row.scenario);
    figures.rows.sort_by_key(place);
    if arguments.page {
        return write(root, &kept, &figures);
    }
    let plan = Plan {
        rounds: arguments.rounds,
        sizes: arguments.sizes.clone(),
        programs: programs(arguments)?,
        small: arguments.small.clone(),
    };
    let mut bench = Bench::new(plan);
    for name in &arguments.scenarios {
        let scenario = find(name).ok_or("a scenario that was there is gone")?;
        let new = bench.play(scenario)?;
        let origin = Origin { commit: commit(root), machine: machine() };
        if arguments.more {
            figures.extend(name, &origin, new.rows)
        } else {
            figures.replace(name, &origin, new.rows, arguments.sizes != SIZES)
        }
        figures.rows.sort_by_key(place);
        if !arguments.dry {
            write(root, &kept, &figures)?;
        }
    }
    if arguments.dry {
        println!("{}", write_page(&figures));
    }
    Ok(())
}

fn programs(arguments: &Arguments) -> Result<BTreeMap<Implementation, PathBuf>, String> {
    let only = &arguments.only;
    let wanted = |which: &Implementation| only.is_empty() || only.contains(which);
    let mut programs = BTreeMap::new();
    for which in Implementation::ALL.into_iter().filter(wanted) {
        let path = match which {
            Implementation::Alertmanager => find_tool(which.name()).ok_or(format!(
                "set {PEERS} to a directory with alertmanager; see CONTRIBUTING.md"
            ))?,
            _ => built_program(which.name()),
        };
        programs.insert(which, path);
    }
    if let Some(path) = &arguments.static_build {
        programs.insert(Implementation::CampanaStatic, path.clone());
    }
    Ok(programs)
}

/// Reads the stored results. An unreadable file is an error, because it would be overwritten.
fn read_stored(path: &Path) -> Result<Figures, String> {
    let wrong = |why: &dyn Display| {
        format!("{}: {why}; restore it, or remove it to start over", path.display())
    };
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Figures::default()),
        Err(error) => return Err(wrong(&error)),
    };
    let value: Value = serde_json::from_str(&text).map_err(|error| wrong(&error))?;
    Figures::from_json(&value).ok_or_else(|| wrong(&"not the rows that this program writes"))
}

fn write(root: &Path, kept: &Path, figures: &Figures) -> Result<(), String> {
    let json = serde_json::to_string_pretty(&figures.to_json()).map_err(|e| e.to_string())?;
    let files = [
        (kept.to_owned(), json + "\n"),
        (root.join("BENCHMARKS.md"), write_page(figures)),
        (root.join("docs/benchmarks.svg"), draw(figures)),
        (root.join("docs/growth.svg"), draw_growth(figures)),
    ];
    for (path, text) in files {
        fs::write(&path, text).map_err(|e| format!("{}: {e}", path.display()))?;
    }
    Ok(())
}

/// Returns the commit of the working tree, with a suffix if the code has uncommitted changes.
fn commit(root: &Path) -> String {
    let git = |arguments: &[&str]| Command::new("git").current_dir(root).args(arguments).output();
    let head = git(&["rev-parse", "--short", "HEAD"]).map(|output| output.stdout);
    let head = head.map_or("?".into(), |text| String::from_utf8_lossy(&text).trim().to_owned());
    let is_clean = git(&["diff", "--quiet", "HEAD", "--", "*.rs", "*.toml", "*.lock"])
        .is_ok_and(|output| output.status.success());
    if is_clean { head } else { head + " with changes" }
}

/// Describes the machine that this runs on.
fn machine() -> String {
    let file = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let line = |text: String, key: &str| {
        let found = text.lines().find_map(|line| line.strip_prefix(key).map(str::to_owned));
        found.unwrap_or_default().trim_start_matches([' ', '\t', ':']).to_owned()
    };
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpu = line(file("/proc/cpuinfo"), "model name");
    let memory = line(file("/proc/meminfo"), "MemTotal");
    let kibibytes: f64 = memory.trim_end_matches(" kB").parse().unwrap_or_default();
    let memory = format!("{:.0} GiB", kibibytes / f64::from(1 << 20));
    let kernel = file("/proc/sys/kernel/osrelease");
    format!("{cores} cores, {cpu}, {memory}, Linux {}", kernel.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_results_may_be_missing_but_not_corrupt() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("benchmarks.json");
        assert!(read_stored(&path).expect("a first run").rows.is_empty());
        for (text, why) in [
            ("<<<<<<<", "expected value at line 1 column 1"),
            (r#"{"rows": [{}]}"#, "not the rows that this program writes"),
        ] {
            fs::write(&path, text).expect("written");
            assert_eq!(
                read_stored(&path).expect_err("damaged"),
                format!("{}: {why}; restore it, or remove it to start over", path.display())
            );
        }
    }
}
