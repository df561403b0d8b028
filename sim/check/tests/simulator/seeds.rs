//! The seeds of randomized tests. `CAMPANA_SEEDS` sets them: a number, or a range such as `7..9`.

use std::panic;

/// Runs a check for each seed and returns its results. Reports all seeds that fail.
///
/// By default these are the first `count` seeds, and `regressions`, which have found a bug.
pub(crate) fn for_each_seed<T>(count: u64, regressions: &[u64], check: fn(u64) -> T) -> Vec<T> {
    let number = |text: &str| text.parse::<u64>().expect("a number");
    let seeds: Vec<u64> = match std::env::var("CAMPANA_SEEDS") {
        Ok(text) => {
            let (first, last) = text.split_once("..").unwrap_or(("1", &text));
            (number(first)..=number(last)).collect()
        }
        Err(_) => (1..=count).chain(regressions.iter().copied()).collect(),
    };
    let mut failed = Vec::new();
    let run = |seed| panic::catch_unwind(|| check(seed)).inspect_err(|_| failed.push(seed)).ok();
    let results = seeds.into_iter().filter_map(run).collect();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
    results
}
