//! A few random fault scenarios and a sample of the grid. `campana-sim courses` and
//! `campana-sim grid` run the full sets.

use campana_sim::courses::{Course, draw, grid, play};

#[track_caller]
fn assert_lawful(courses: impl Iterator<Item = Course>) {
    let mut told = 0;
    for course in courses {
        let played = play(&course, false).expect("it can be played");
        assert_eq!(played.problems, [""; 0], "{}", course.name);
        told += played.told;
    }
    assert!(told > 0, "somebody was told something");
}

#[test]
fn courses_keep_the_law() {
    assert_lawful((1..=60).map(draw));
}

/// Regression seeds. About one scenario in 12,000 had a violation.
#[test]
fn courses_that_broke_the_law_keep_it() {
    assert_lawful([26_667, 33_608, 35_526, 35_865].into_iter().map(draw));
}

#[test]
fn the_grid_keeps_the_law() {
    assert_lawful(grid().into_iter().step_by(151));
}

#[test]
fn a_course_is_the_same_each_time() {
    for seed in [3, 5, 8] {
        let digest = || play(&draw(seed), false).expect("it can be played").digest;
        assert_eq!(digest(), digest(), "seed {seed}");
    }
}
