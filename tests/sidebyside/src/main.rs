//! `sidebyside`: benchmarks campana against Alertmanager and writes `docs/BENCHMARKS.md`.
#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use campana_sidebyside::{Implementation, Origin, Results, SCENARIOS, Scenario, Subject, run};
use campana_tests::drivers::{PEERS, built_program, built_program_in, find_tool};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

const USAGE: &str = "usage: sidebyside [SCENARIO...] [--smoke DIR] [--page]

Benchmarks campana and campana-std against Alertmanager, and writes BENCHMARKS.md, benchmarks.svg
and benchmarks.json in docs/ after each scenario. Needs strace and an otherwise idle machine.
Name scenarios to repeat only those; the page then gives their commit and machine if these differ.

  --smoke DIR    check the scenarios with tiny workloads and any build, and write to DIR
  --page         write the page from the stored results, without measuring
  CAMPANA_BIN    the directory of the `dist` builds of campana and campana-std
  CAMPANA_PEERS  the directory of alertmanager (target/tools)";

fn main() -> ExitCode {
    match run_command() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("sidebyside: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run_command() -> Result<(), String> {
    let usage = format!("{USAGE}\n\nscenarios: {}", SCENARIOS.map(|it| it.name).join(" "));
    let mut directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
    let (mut named, mut is_smoke, mut is_page_only) = (Vec::new(), false, false);
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        match word.as_str() {
            "--help" | "-h" => {
                println!("{usage}");
                return Ok(());
            }
            "--smoke" => {
                directory = words.next().ok_or("--smoke needs a directory")?.into();
                is_smoke = true;
            }
            "--page" => is_page_only = true,
            name => {
                let scenario = SCENARIOS.into_iter().find(|it| it.name == name);
                named.push(scenario.ok_or(format!("unknown argument {name:?}\n\n{usage}"))?);
            }
        }
    }
    if is_page_only {
        return Results::read(&directory)?.write(&directory);
    }
    measure(&named, &directory, is_smoke)
}

/// Measures the named scenarios, or all if none is named.
fn measure(named: &[Scenario], directory: &Path, is_smoke: bool) -> Result<(), String> {
    // Servers inherit the limit, and the sinks keep a connection per notification in flight.
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })
        .map_err(|e| format!("cannot raise the limit of open files: {e}"))?;
    let subject =
        |which| Ok::<_, String>(Subject { which, path: program(which, is_smoke)?, is_smoke });
    let [alertmanager, campana, campana_std] = Implementation::ALL.map(subject);
    let subjects = [alertmanager?, campana?, campana_std?];
    let origin = Origin::detect(&subjects)?;
    let (mut results, scenarios) = match named {
        [] => (Results::new(origin.clone()), &SCENARIOS[..]),
        _ => (Results::read(directory)?, named),
    };
    let mut failed = Vec::new();
    for scenario in scenarios {
        results.begin(scenario, &origin);
        if !run(scenario, &subjects, &mut results) {
            failed.push(scenario.name);
        }
        results.write(directory)?;
    }
    if failed.is_empty() {
        return Ok(());
    }
    Err(format!("measurements failed; repeat them with `sidebyside {}`", failed.join(" ")))
}

fn program(which: Implementation, is_smoke: bool) -> Result<PathBuf, String> {
    match which {
        Implementation::Alertmanager => find_tool(which.name())
            .ok_or(format!("alertmanager is missing; run .ci/setup, or set {PEERS}")),
        _ if is_smoke => Ok(built_program(which.name())),
        _ => Ok(built_program_in("dist", which.name())),
    }
}
