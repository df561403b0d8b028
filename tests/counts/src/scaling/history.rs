//! Checks that no read of history compares all alerts with all silences.

use campana_counts::history::{READS, Storm};

use super::FACTOR_MAX;
use crate::{COUNTED, count, measured, steps};

/// The two numbers of alerts. Each storm has a tenth as many silences.
const SIZES: [usize; 2] = [500, 5000];

/// Prints the factor of each read, and checks them.
pub(crate) fn check() -> Result<(), String> {
    let (_, profile) = count("history", &super::options())?;
    let counts = steps::instructions(&profile, COUNTED)?;
    let ([small, large], []) = counts.as_chunks::<{ READS.len() }>() else {
        return Err(format!("{} reads were counted", counts.len()));
    };
    println!("{:<28}{:>13}{:>13}", "instructions with alerts", SIZES[0], SIZES[1]);
    let mut failures = Vec::new();
    for (((name, _), small), large) in READS.iter().zip(small).zip(large) {
        let factor = *large as f64 / *small as f64;
        println!("{name:<28}{small:>13}{large:>13}{factor:>6.1}x");
        failures.extend((factor > FACTOR_MAX).then_some(*name));
    }
    match failures.join(", ") {
        names if names.is_empty() => Ok(()),
        names => Err(format!("ten times the storm costs over {FACTOR_MAX} times as much: {names}")),
    }
}

/// Runs all reads in both sizes.
pub(crate) fn perform() {
    let mut counter = steps::Counter::default();
    for storm in SIZES.map(Storm::new) {
        for (_, read) in READS {
            counter.count(measured, &mut || read(&storm));
        }
    }
}
