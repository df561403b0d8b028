//! Every scenario on every driver, as one test each: `sim::name`, `campana::name`,
//! `campana-std::name`, `oracle::name`. `backoff::name` simulates a scenario with failing receivers
//! with many seeds. All of these tests mostly sleep, and so do those of [`scripted`] and [`model`].
//!
//! The oracle is the real Alertmanager; its tests run only with `--ignored` or `--include-ignored`.

mod api;
mod corrections;
mod failures;
mod grouping;
mod inhibition;
mod intervals;
mod limits;
mod model;
mod reload;
mod resolving;
mod restart;
mod routing;
mod scripted;
mod silences;
mod timing;

use std::{ops::Range, process::ExitCode};

use campana_tests::{
    drivers::built_program,
    process,
    scenario::{Scenario, simulated},
    trials,
};
use libtest_mimic::{Failed, Trial};

/// Names each scenario by its function.
macro_rules! list {
    ($($name:ident),* $(,)?) => {
        vec![$($name(campana_tests::scenario::Scenario::new(stringify!($name)))),*]
    };
}
use list;

const BACKOFF_SEEDS: Range<u64> = 2..102;

fn all() -> Vec<Scenario> {
    let files = [
        api::all(),
        corrections::all(),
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

fn with_timing_flags(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.flags = process::flags(&scenario);
    scenario
}

/// Checks that a scenario holds whatever the retry backoff, which is random on a real server.
fn play_with_any_backoff(scenario: &Scenario) -> Result<(), Failed> {
    simulated::run_with_seeds(&with_timing_flags(scenario), BACKOFF_SEEDS)?;
    Ok(())
}

fn main() -> ExitCode {
    let arguments = trials::arguments();
    // The longest tests start first, and those that compute start last.
    let mut tests =
        vec![trials::on_oracle(&arguments, "model", None, model::predicts_alertmanager)];
    tests.extend(scripted::trials(&arguments));
    for program in ["campana", "campana-std"] {
        for scenario in all() {
            let (name, reason) = (format!("{program}::{}", scenario.name), scenario.simulated_only);
            let run = move || Ok(process::run(&scenario, &built_program(program), false)?);
            tests.push(match reason {
                Some(reason) => trials::not_applicable(name, reason),
                None => Trial::test(name, run),
            });
        }
    }
    for scenario in all() {
        let name = scenario.name.clone();
        let differs = scenario.skipped_on_oracle.or(scenario.simulated_only);
        tests.push(trials::on_oracle(&arguments, &name, differs, move |alertmanager| {
            Ok(process::run(&scenario, alertmanager, true)?)
        }));
    }
    for scenario in all().iter().map(with_timing_flags) {
        let name = format!("sim::{}", scenario.name);
        tests.push(Trial::test(name, move || Ok(simulated::run(&scenario)?)));
    }
    for scenario in failures::all().into_iter().filter(|it| it.simulated_only.is_none()) {
        let name = format!("backoff::{}", scenario.name);
        tests.push(Trial::test(name, move || play_with_any_backoff(&scenario)));
    }
    libtest_mimic::run(&arguments, tests).exit_code()
}
