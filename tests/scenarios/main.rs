//! Every scenario on every driver, as one test each: `sim::name`, `campana::name`,
//! `campana-std::name`, `oracle::name`. `backoff::name` simulates a scenario with failing receivers
//! with many seeds.
//!
//! The arguments are those of libtest: name filters, `--exact` and `--list`. `--test-threads=N`
//! sets the number of concurrent scenarios, which mostly sleep. The oracle needs the environment
//! variable `CAMPANA_PEERS`, the directory of the real Alertmanager.
#![allow(clippy::print_stdout, reason = "it reports as test programs do")]

mod api;
mod failures;
mod grouping;
mod inhibition;
mod intervals;
mod limits;
mod reload;
mod resolving;
mod restart;
mod routing;
mod silences;
mod timing;

use std::{ops::Range, process::ExitCode};

use campana_tests::{
    drivers::{EXACT, PEERS, built_program, peer, process},
    runner::{self, Outcome, Test},
    scenario::{Scenario, check::Tolerance, simulated},
};

/// Names each scenario by its function.
macro_rules! list {
    ($($name:ident),* $(,)?) => {
        vec![$($name(campana_tests::scenario::Scenario::new(stringify!($name)))),*]
    };
}
use list;

/// Enough threads to overlap the waits, and few enough for two cores to keep up.
const THREADS: usize = 24;
const BACKOFF_SEEDS: Range<u64> = 2..102;
const DRIVERS: [&str; 4] = ["sim", "campana", "campana-std", "oracle"];

fn all() -> Vec<Scenario> {
    let files = [
        api::all(),
        failures::all(),
        grouping::all(),
        inhibition::all(),
        intervals::all(),
        limits::all(),
        reload::all(),
        resolving::all(),
        restart::all(),
        routing::all(),
        silences::all(),
        timing::all(),
    ];
    files.into_iter().flatten().collect()
}

/// Runs a scenario on a driver.
fn play(driver: &str, scenario: &Scenario) -> Outcome {
    let is_oracle = driver == "oracle";
    let skipped = match driver {
        "sim" => None,
        "oracle" => scenario.skipped_on_oracle.or(scenario.simulated_only),
        _ => scenario.simulated_only,
    };
    if skipped.is_some() {
        return Ok(skipped);
    }
    let played = match driver {
        "sim" => simulated::run(&with_exact_timing(scenario)),
        "oracle" => {
            let executable = peer("alertmanager").expect("looked for before");
            process::run(scenario, &executable, is_oracle)
        }
        program => process::run(scenario, &built_program(program), is_oracle),
    };
    played.map(|()| None)
}

fn with_exact_timing(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.flags.splice(..0, EXACT.map(str::to_owned));
    scenario
}

/// Checks that a scenario holds whatever the retry backoff, which is random on a real server.
fn play_with_any_backoff(scenario: &Scenario) -> Outcome {
    let tolerances = [Tolerance::NONE, process::TOLERANCE];
    simulated::run_with_seeds(&with_exact_timing(scenario), BACKOFF_SEEDS, &tolerances)?;
    Ok(None)
}

fn main() -> ExitCode {
    let mut drivers = DRIVERS.to_vec();
    if peer("alertmanager").is_none() {
        println!("the oracle is skipped: {PEERS} does not name the folder of the real programs");
        drivers.retain(|driver| *driver != "oracle");
    }
    let mut tests = Vec::new();
    for driver in drivers {
        for scenario in all() {
            let name = format!("{driver}::{}", scenario.name);
            tests.push(Test::new(name, move || play(driver, &scenario)));
        }
    }
    for scenario in failures::all().into_iter().filter(|it| it.simulated_only.is_none()) {
        let name = format!("backoff::{}", scenario.name);
        tests.push(Test::new(name, move || play_with_any_backoff(&scenario)));
    }
    runner::run(tests, THREADS)
}
