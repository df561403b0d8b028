//! Cases that the scenario language cannot express, such as a frozen process or a member whose
//! receiver is down. In each, a notification must be sent despite a fault, and no false resolution.
//!
//! Each runs on both servers, and on Alertmanager unless the list gives a reason. Timeouts are
//! generous, but far shorter than the wait for the next flush or for a flush to time out.

mod delivery;
mod integrations;
mod peers;
mod restart;

use std::path::Path;

use campana_tests::{drivers::built_program, trials};
use libtest_mimic::{Arguments, Trial};

/// One case, which panics if its expectations are not met.
struct Case {
    name: &'static str,
    run: fn(&Path),
    /// The reason why the case does not apply to Alertmanager.
    differs_on_oracle: Option<&'static str>,
}

/// Lists cases, named after their functions. An optional string says why Alertmanager differs.
macro_rules! cases {
    ($($name:ident $(: $why:literal)?),* $(,)?) => {
        vec![$($crate::scripted::Case {
            name: stringify!($name),
            run: $name,
            differs_on_oracle: None$(.or(Some($why)))?,
        }),*]
    };
}
use cases;

const PROGRAMS: [&str; 2] = ["campana", "campana-std"];

fn all() -> Vec<Case> {
    // The longest first.
    let files = [integrations::all(), peers::all(), delivery::all(), restart::all()];
    files.into_iter().flatten().collect()
}

/// Returns the flags for a server without gossip. Alertmanager has no warm-up flag.
fn alone(executable: &Path, warm_up: &str) -> Vec<String> {
    let is_campana = !executable.ends_with("alertmanager");
    Vec::from_iter(is_campana.then(|| format!("--dispatch.warm-up={warm_up}")))
}

/// Returns the tests `campana::scripted::NAME`, and the same for `campana-std` and `oracle`.
pub(crate) fn trials(arguments: &Arguments) -> Vec<Trial> {
    let mut tests = Vec::new();
    for Case { name, run, differs_on_oracle } in all() {
        let name = format!("scripted::{name}");
        for program in PROGRAMS {
            tests.push(Trial::test(format!("{program}::{name}"), move || {
                run(&built_program(program));
                Ok(())
            }));
        }
        tests.push(trials::on_oracle(arguments, &name, differs_on_oracle, move |oracle| {
            run(oracle);
            Ok(())
        }));
    }
    tests
}
