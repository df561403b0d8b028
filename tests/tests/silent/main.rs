//! Scenarios in which a notification must be sent despite a fault, and no false resolution may be
//! sent. Each is one test per server binary, with real processes.
//!
//! With `--ignored` they run against Alertmanager (`oracle::`), which validates their
//! expectations; if it behaves differently, the list gives the reason. The arguments are those of
//! libtest. Timeouts are generous, because the machine may be loaded, but far shorter than the wait
//! for the next flush or for a flush to time out.

mod delivery;
mod integrations;
mod peers;
mod refire;
mod reload;
mod restart;
mod state;

use std::{path::Path, process::ExitCode};

use campana_tests::{drivers::built_program, trials};
use libtest_mimic::Trial;

/// One scenario, which panics if its expectations are not met.
struct Scenario {
    name: &'static str,
    run: fn(&Path),
    /// The reason why the scenario does not apply to Alertmanager.
    differs_on_oracle: Option<&'static str>,
}

/// Lists scenarios, named after their functions. An optional string says why Alertmanager differs.
macro_rules! list {
    ($($name:ident $(: $why:literal)?),* $(,)?) => {
        vec![$($crate::Scenario {
            name: stringify!($name),
            run: $name,
            differs_on_oracle: None$(.or(Some($why)))?,
        }),*]
    };
}
use list;

const PROGRAMS: [&str; 2] = ["campana", "campana-std"];

fn all() -> Vec<Scenario> {
    // The longest first.
    let files = [
        state::all(),
        peers::all(),
        delivery::all(),
        restart::all(),
        integrations::all(),
        refire::all(),
        reload::all(),
    ];
    files.into_iter().flatten().collect()
}

/// Returns the flags for a server without gossip. Alertmanager has no warm-up flag.
fn alone(executable: &Path, warm_up: &str) -> Vec<String> {
    let is_campana = !executable.ends_with("alertmanager");
    Vec::from_iter(is_campana.then(|| format!("--dispatch.warm-up={warm_up}")))
}

fn main() -> ExitCode {
    let arguments = trials::arguments();
    let (mut tests, mut oracle_tests) = (Vec::new(), Vec::new());
    for Scenario { name, run, differs_on_oracle } in all() {
        for program in PROGRAMS {
            tests.push(Trial::test(format!("{program}::{name}"), move || {
                run(&built_program(program));
                Ok(())
            }));
        }
        oracle_tests.push(trials::on_oracle(&arguments, name, differs_on_oracle, move |oracle| {
            run(oracle);
            Ok(())
        }));
    }
    // Alertmanager reports that it is ready even if its state transfer timed out, so it must not
    // compete with the debug builds for the CPU.
    let results =
        [tests, oracle_tests].map(|tests| libtest_mimic::run(&arguments, tests).exit_code());
    if results == [ExitCode::SUCCESS; 2] { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
