//! A maintenance window that pauses a job excuses its runs.

use super::story::{
    DAY,
    Event::{self, Kill, Reload, Replace, Report, Start},
    HOUR, extensions, pages,
};

const DAILY: &str = "schedule: '0 9 * * *', labels: {team: db}";
const MONDAY_RUN: (u32, Event<'_>) = (9 * HOUR + 5, Report(0, ""));

/// The end of the grace on Wednesday.
const NEXT_RUN_MISSED: u32 = 2 * DAY + 10 * HOUR;

/// The end of Tuesday, and of the wait that follows a window.
const WINDOW_OVER: u32 = 2 * DAY + 3;

fn window(matchers: &str, during: &str) -> String {
    format!("{{name: {during}, matchers: [{matchers}], during: [{during}]}}")
}

fn holiday() -> String {
    extensions(DAILY, &window("heartbeat=job", "tuesday"))
}

#[test]
fn only_a_whole_date_that_names_the_heartbeat_excuses_a_run() {
    for (matchers, during, page) in [
        ("heartbeat=job", "tuesday", NEXT_RUN_MISSED),
        ("heartbeat=job, team=db", "noon-to-noon", NEXT_RUN_MISSED),
        ("heartbeat=job", "two-dates", NEXT_RUN_MISSED + DAY),
        ("heartbeat=job", "january-tuesdays", NEXT_RUN_MISSED),
        ("heartbeat=job", "midweek", WINDOW_OVER + DAY),
        ("heartbeat=job", "date-and-weekday", WINDOW_OVER + DAY),
        ("heartbeat=job", "mornings", DAY + 12 * HOUR + 3),
        ("heartbeat=~job", "tuesday", WINDOW_OVER),
        ("team=db", "tuesday", WINDOW_OVER),
        ("heartbeat=job, team=web", "tuesday", DAY + 10 * HOUR),
    ] {
        let text = &extensions(DAILY, &window(matchers, during));
        assert_eq!(pages(1, text, &[MONDAY_RUN], page + HOUR), [page], "{text}");
    }
}

#[test]
fn a_window_excuses_no_failure_no_earlier_run_and_no_timeout() {
    let failure = (DAY + 9 * HOUR, Report(0, "/1"));
    assert_eq!(pages(1, &holiday(), &[MONDAY_RUN, failure], WINDOW_OVER + 9), [WINDOW_OVER]);
    for keys in ["schedule: '30 23 * * *'", "timeout: 25h"] {
        let text = &holiday().replace("schedule: '0 9 * * *'", keys);
        assert_eq!(pages(1, text, &[MONDAY_RUN], WINDOW_OVER + 9), [WINDOW_OVER], "{keys}");
    }
}

#[test]
fn windows_that_would_excuse_a_whole_year_excuse_nothing() {
    let both = ["two-dates", "other-dates"].map(|days| window("heartbeat=job", days)).join(", ");
    let (always, without) = (&extensions(DAILY, &both), &extensions(DAILY, ""));
    assert_eq!(pages(1, always, &[(20 * HOUR, Reload(0, without))], DAY), [20 * HOUR]);
    let monthly = &extensions("schedule: '0 9 12 * *'", &window("heartbeat=job", "two-dates"));
    assert_eq!(pages(1, monthly, &[], WINDOW_OVER + DAY + 9), [WINDOW_OVER + DAY]);
}

#[test]
fn a_run_stays_excused_or_missed_when_the_windows_are_edited() {
    let (with, without) = (&holiday(), &extensions(DAILY, ""));
    let (noon, end) = (DAY + 12 * HOUR, NEXT_RUN_MISSED + HOUR);
    for edit in [&[(noon, Reload(0, without))][..], &[(DAY, Kill(0)), (noon, Start(0, without))]] {
        assert_eq!(pages(1, with, &[&[MONDAY_RUN], edit].concat(), end), [NEXT_RUN_MISSED]);
    }
    let added_late = [MONDAY_RUN, (DAY, Kill(0)), (noon, Start(0, with))];
    assert_eq!(pages(1, without, &added_late, end), [WINDOW_OVER]);
    // The edit counts only before a run.
    let removed = [MONDAY_RUN, (DAY + 8 * HOUR, Reload(0, without))];
    assert_eq!(pages(1, with, &removed, end), [DAY + 10 * HOUR]);
    let added = [MONDAY_RUN, (DAY + 9 * HOUR + 30, Reload(0, with))];
    assert_eq!(pages(1, without, &added, end), [WINDOW_OVER]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_member_that_was_down_while_a_window_came_and_went_knows_its_excused_runs() {
    let (with, without) = (&holiday(), &extensions(DAILY, ""));
    let (added, removed) = (20 * HOUR, DAY + 12 * HOUR);
    let returns = (removed + HOUR, Start(1, without));
    for edits in [
        &[(added, Reload(0, with)), (removed, Reload(0, without)), returns][..],
        &[(added, Reload(0, with)), (removed, Reload(0, without)), returns, (2 * DAY, Kill(0))],
        &[(added, Reload(0, with)), (DAY, Kill(0)), (removed, Start(0, without)), returns],
    ] {
        let events = [&[MONDAY_RUN, (12 * HOUR, Kill(1))], edits].concat();
        assert_eq!(pages(2, without, &events, NEXT_RUN_MISSED + 9), [NEXT_RUN_MISSED], "{edits:?}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_window_that_only_a_peer_has_had_excuses_nothing_on_a_member_that_ran_without_it() {
    let (with, without) = (&holiday(), &extensions(DAILY, ""));
    let (added, removed) = (20 * HOUR, DAY + 9 * HOUR + 30);
    let events = [MONDAY_RUN, (added, Reload(1, with)), (removed, Reload(1, without))];
    assert_eq!(pages(2, without, &events, DAY + 11 * HOUR), [DAY + 10 * HOUR]);
}

#[test]
fn a_new_window_without_a_start_that_ends_within_a_day_excuses_nothing() {
    let job = "schedule: '10 * * * *', grace: 5m";
    let short = "{name: w, matchers: [heartbeat=job], until: 2027-01-11T00:30:00Z}";
    let (with, without) = (&extensions(job, short), &extensions(job, ""));
    // The window only mutes the missed run.
    assert_eq!(pages(1, without, &[(5, Reload(0, with))], HOUR), [33]);
}

#[test]
fn a_member_with_an_empty_disk_knows_the_runs_that_a_removed_window_has_excused() {
    let job = "schedule: '10 * * * *', grace: 5m";
    let paused = "{name: w, matchers: [heartbeat=job], until: 2027-01-11T00:30:00Z}";
    let (with, without) = (&extensions(job, paused), &extensions(job, ""));
    let events = [(35, Replace(1, without)), (40, Replace(0, without))];
    assert_eq!(pages(2, with, &events, 2 * HOUR), [HOUR + 15]);
}
