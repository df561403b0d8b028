//! The seeds of randomized tests. `CAMPANA_SEEDS` sets them: a number, or a range such as `7..9`.

use std::panic;

/// Runs a check for each seed and returns its results. Reports all seeds that fail.
pub(crate) fn for_each_seed<T>(default: u64, check: fn(u64) -> T) -> Vec<T> {
    let number = |text: &str| text.parse::<u64>().expect("a number");
    let seeds = match std::env::var("CAMPANA_SEEDS") {
        Ok(text) => {
            text.split_once("..").map_or_else(|| 1..=number(&text), |(a, b)| number(a)..=number(b))
        }
        Err(_) => 1..=default,
    };
    let mut failed = Vec::new();
    let run = |seed| panic::catch_unwind(|| check(seed)).inspect_err(|_| failed.push(seed)).ok();
    let results = seeds.filter_map(run).collect();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
    results
}
