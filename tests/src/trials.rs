//! Scenarios as tests for `libtest-mimic`.

use std::path::Path;

use libtest_mimic::{Arguments, Completion, Failed, Trial};

use crate::drivers::tool;

/// Enough threads to overlap the waits, and few enough for two cores to keep up.
const THREADS: usize = 48;

/// Parses the command line of a test binary whose tests mostly sleep.
pub fn arguments() -> Arguments {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(THREADS);
    arguments
}

/// Returns a test that is always reported as ignored, with a reason.
pub fn not_applicable(name: String, reason: &'static str) -> Trial {
    Trial::ignorable_test(name, move || Ok(Completion::ignored_with(reason)))
}

/// Returns the ignored test `oracle::NAME`, which runs against the real Alertmanager unless there
/// is a reason why that `differs`.
pub fn on_oracle(
    arguments: &Arguments,
    name: &str,
    differs: Option<&'static str>,
    run: impl FnOnce(&Path) -> Result<(), Failed> + Send + 'static,
) -> Trial {
    let name = format!("oracle::{name}");
    // The harness prints no reason for a test that only has the ignored flag.
    let is_selected = arguments.ignored || arguments.include_ignored || arguments.list;
    match differs.or((!is_selected).then_some("needs Alertmanager")) {
        Some(reason) => not_applicable(name, reason),
        None => Trial::test(name, || run(&tool("alertmanager"))).with_ignored_flag(true),
    }
}
