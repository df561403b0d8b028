//! Every scenario on every driver, as one test each: `sim::name`, `campana::name`,
//! `campana-std::name`, `oracle::name`.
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

use std::process::ExitCode;

use campana_tests::{
    drivers::{EXACT, PEERS, built_program, peer, process},
    runner::{self, Outcome, Test},
    scenario::{Scenario, simulated},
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
        "sim" => {
            let mut scenario = scenario.clone();
            scenario.flags.splice(..0, EXACT.map(str::to_owned));
            simulated::run(&scenario)
        }
        "oracle" => {
            let executable = peer("alertmanager").expect("looked for before");
            process::run(scenario, &executable, is_oracle)
        }
        program => process::run(scenario, &built_program(program), is_oracle),
    };
    played.map(|()| None)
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
    runner::run(tests, THREADS)
}
