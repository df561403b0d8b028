//! The checker: tests a [`Run`] against the invariants, one in each file.
//!
//! Rule numbers are those of docs/reference/delivery.md. The checker uses nothing from
//! the crates in `core`.

mod answers;
mod calls;
mod comparison;
mod contact_lists;
mod deadline;
mod delivery;
mod duplicates;
mod escalation;
mod fallback;
mod false_pages;
mod findings;
mod flush;
mod group_status;
mod group_wait;
mod harm;
mod heartbeats;
mod limit;
mod lost_page;
mod manual;
mod memory;
mod muting;
mod old_pages;
mod operation;
mod pages;
mod receipts;
mod replacement;
mod resolution;
mod withdrawal;

pub use self::{
    findings::{Allowance, Findings, Violation},
    harm::Harm,
};
use crate::{facts::Facts, run::Run};

const INVARIANTS: [fn(&Facts<'_>, &mut Findings); 24] = [
    answers::check,
    calls::check,
    comparison::check,
    contact_lists::check,
    delivery::check,
    duplicates::check,
    escalation::check,
    fallback::check,
    false_pages::check,
    flush::check,
    group_status::check,
    group_wait::check,
    heartbeats::check,
    limit::check,
    lost_page::check,
    manual::check,
    memory::check,
    muting::check,
    old_pages::check,
    pages::check,
    receipts::check,
    replacement::check,
    resolution::check,
    withdrawal::check,
];

/// Returns the violations of a run in order of time, with the counts of checks and allowances.
pub fn check(run: &Run<'_>) -> Findings {
    let skew = run.schedule.clock_error_max();
    let mut found = check_with_skew(run, skew);
    if skew > 0.0 {
        let strict = check_with_skew(run, 0.0).violations.len();
        (found.violations.len()..strict).for_each(|_| found.allow(Allowance::ClockError));
    }
    found.violations.sort_by(|a, b| a.at.total_cmp(&b.at));
    found
}

fn check_with_skew(run: &Run<'_>, skew: f64) -> Findings {
    let (facts, mut found) = (Facts::new(run, skew), Findings::default());
    operation::check(&facts, &mut found);
    if run.schedule.config.text.is_none() {
        INVARIANTS.iter().for_each(|check| check(&facts, &mut found));
    }
    found
}
