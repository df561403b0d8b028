//! A few random fault scenarios and a sample of the grid. `campana-sim courses` and
//! `campana-sim grid` run the full sets.

use campana_sim::fault_scenarios::{FaultScenario, draw, grid, play};

#[track_caller]
fn assert_no_violations(courses: impl Iterator<Item = FaultScenario>) {
    let mut delivered = 0;
    for scenario in courses {
        let played = play(&scenario, false).expect("it can be played");
        assert_eq!(played.problems, [""; 0], "{}", scenario.name);
        delivered += played.delivered;
    }
    assert!(delivered > 0, "a notification was delivered");
}

#[test]
fn random_scenarios_have_no_violation() {
    assert_no_violations((1..=60).map(draw));
}

/// Regression seeds. About one scenario in 12,000 had a violation.
#[test]
fn regression_seeds_have_no_violation() {
    assert_no_violations([26_667, 33_608, 35_526, 35_865].into_iter().map(draw));
}

#[test]
fn the_grid_has_no_violation() {
    assert_no_violations(grid().into_iter().step_by(151));
}

#[test]
fn a_scenario_is_deterministic() {
    for seed in [3, 5, 8] {
        let digest = || play(&draw(seed), false).expect("it can be played").digest;
        assert_eq!(digest(), digest(), "seed {seed}");
    }
}
