//! Checks that no event is quadratic in the size of a group, whatever the state of that group.

pub(crate) mod dimensions;
mod group;
pub(crate) mod history;

use self::group::{Action, EVENTS, Group, STATES};
use crate::{COUNTED, count, measured, steps};

/// The two numbers of alerts.
const SIZES: [usize; 2] = [64, 640];

/// How many times as much the larger group may cost.
const FACTOR_MAX: f64 = 13.0;

fn options() -> Vec<String> {
    let mut options = steps::options(COUNTED);
    // Each start and reload parses the default templates. That constant cost would hide growth.
    options.push("--toggle-collect=*::Set::with_defaults".into());
    options
}

/// Prints the factors of the cases whose names contain `filter`, and checks them.
pub(crate) fn check(filter: &str) -> Result<(), String> {
    let (stdout, profile) = count(&format!("scaling:{filter}"), &options())?;
    let instructions = steps::instructions(&profile, COUNTED)?;
    let bytes: Vec<u64> = stdout.split_whitespace().filter_map(|it| it.parse().ok()).collect();
    let runs = instructions.iter().zip(bytes.as_chunks().0);
    let runs: Vec<_> = runs.map(|(count, [disk, gossip])| [*count, *disk, *gossip]).collect();
    let cases = cases(filter);
    if cases.is_empty() || runs.len() != 2 * cases.len() {
        return Err(format!("{} runs were counted for {} cases", runs.len(), cases.len()));
    }
    println!(
        "{:<48}{:>19}{:>19}{:>19}",
        "members.state.event", "instructions", "bytes written", "bytes gossiped"
    );
    let mut failures = 0;
    for ((name, ..), [small, large]) in cases.iter().zip(runs.as_chunks().0) {
        let factors = [0, 1, 2].map(|it| large[it] as f64 / small[it].max(1) as f64);
        let columns = [0, 1, 2].map(|it| format!("{:>12} {:>5.1}x", large[it], factors[it]));
        let fails = factors.iter().any(|it| *it > FACTOR_MAX);
        println!("{name:<48}{}{}", columns.concat(), if fails { "  FAILED" } else { "" });
        failures += usize::from(fails);
    }
    match failures {
        0 => Ok(()),
        n => Err(format!("cases in which ten times the alerts cost over {FACTOR_MAX} times: {n}")),
    }
}

/// Runs each case in both sizes, and prints the bytes written and gossiped.
pub(crate) fn perform(filter: &str) {
    let mut counter = steps::Counter::default();
    for (_, members, prepare, event) in cases(filter) {
        for size in SIZES {
            let mut group = Group::new(members, size);
            prepare(&mut group);
            let before = group.servers.traffic();
            counter.count(measured, &mut || {
                event(&mut group);
                group.await_flush();
            });
            let after = group.servers.traffic();
            println!("{} {}", after[0] - before[0], after[1] - before[1]);
        }
    }
}

/// Returns the name, the number of members, the state and the event of each selected case.
fn cases(filter: &str) -> Vec<(String, u32, Action, Action)> {
    let mut all = Vec::new();
    for (state, prepare) in STATES {
        for (name, event) in EVENTS {
            // Two members remain when one leaves.
            let sizes: &[u32] = if name.starts_with("leave") { &[3] } else { &[1, 2] };
            all.extend(
                sizes.iter().map(|it| (format!("{it}.{state}.{name}"), *it, prepare, event)),
            );
        }
    }
    all.retain(|it| it.0.contains(filter));
    all
}
