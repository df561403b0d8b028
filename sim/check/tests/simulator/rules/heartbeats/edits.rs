//! An edit of a schedule makes no earlier time due, and hides no missed run.

use super::story::{
    DAY,
    Event::{Jump, Kill, Reload, Replace, Report, Start},
    HOUR, extensions, notifications, pages,
};

/// Returns the extensions file of a job that runs every hour at a minute, and may take five.
fn hourly(minute: u32) -> String {
    extensions(&format!("schedule: '{minute} * * * *', grace: 5m"), "")
}

#[test]
fn the_times_before_an_edit_were_never_due() {
    let new = &extensions("schedule: '0 5 * * *'", "");
    for old in [
        "schedule: '0 2 * * *'",
        "schedule: '0 5 * * *', location: Europe/Moscow",
        "timeout: 25h",
        "labels: {}",
    ] {
        let (old, beat) = (&extensions(old, ""), (2 * HOUR + 5, Report(0, "")));
        for edit in [
            &[(14 * HOUR, Reload(0, new))][..],
            &[(14 * HOUR, Kill(0)), (14 * HOUR, Start(0, new))],
            &[(14 * HOUR, Reload(0, new)), (15 * HOUR, Kill(0)), (16 * HOUR, Start(0, new))],
        ] {
            let events = [&[beat], edit].concat();
            assert_eq!(pages(1, old, &events, DAY + 7 * HOUR), [DAY + 6 * HOUR], "{old} {edit:?}");
        }
    }
}

#[test]
fn a_run_that_was_missed_or_is_in_its_grace_stays_due() {
    let (old, new, third) = (&hourly(10), &hourly(50), &hourly(55));
    for (events, page) in [
        (&[(12, Reload(0, new))][..], 15),
        (&[(12, Reload(0, new)), (13, Reload(0, third))], 15),
        (&[(20, Reload(0, new))], 15),
        (&[(20, Kill(0)), (21, Start(0, new))], 15),
        (&[(5, Kill(0)), (20, Start(0, new))], 23),
    ] {
        let events = [events, &[(30, Report(0, ""))]].concat();
        let expected = [(page, "+".into()), (30, "-".into())];
        assert_eq!(notifications(1, old, &events, 45), expected, "{events:?}");
    }
}

#[test]
fn a_timeout_that_has_passed_stays_missed_under_a_schedule() {
    let (old, new) = (&extensions("timeout: 10m", ""), &extensions("schedule: '@daily'", ""));
    for (edit, page) in
        [(&[(20, Reload(0, new))][..], 11), (&[(5, Kill(0)), (20, Start(0, new))], 23)]
    {
        let events = [&[(1, Report(0, ""))], edit, &[(40, Report(0, ""))]].concat();
        let expected = [(page, "+".into()), (40, "-".into())];
        assert_eq!(notifications(1, old, &events, 3 * HOUR), expected, "{edit:?}");
    }
}

#[test]
fn a_restart_or_a_reload_without_an_edit_of_the_times_hides_no_run() {
    let same = &extensions("schedule: '10 * * * *', grace: 5m, labels: {a: b}", "");
    assert_eq!(pages(1, &hourly(10), &[(5, Kill(0)), (20, Start(0, same))], 30), [23]);
    assert_eq!(pages(1, &hourly(10), &[(12, Reload(0, same))], 30), [15]);
}

#[test]
fn members_that_reload_minutes_apart_agree_on_the_first_edit() {
    let (old, beat) = (&hourly(10), (11, Report(1, "")));
    for (new, [first, second], page) in [
        // The new time has passed before both reloads.
        (20, [30, 40], HOUR + 25),
        // The old time passes between them.
        (30, [HOUR + 8, HOUR + 12], HOUR + 35),
        // The new time passes between them.
        (35, [30, 38], 40),
    ] {
        let new = &hourly(new);
        let events =
            [beat, (first, Reload(0, new)), (second, Reload(1, new)), (second + 1, Kill(0))];
        assert_eq!(pages(2, old, &events, page + 10), [page], "{new}");
    }
}

#[test]
fn a_peer_that_has_not_reloaded_is_no_edit() {
    let (old, new) = (&hourly(10), &hourly(20));
    // The old member takes a beat, and the new one is down at the time of the next run.
    let events = [(5, Reload(0, new)), (11, Report(1, "")), (15, Kill(0)), (30, Start(0, new))];
    assert_eq!(pages(2, old, &events, 50), [33]);
    // The old member restarts, and then reloads just after that time.
    let events =
        [(5, Reload(0, new)), (6, Kill(1)), (7, Start(1, old)), (8, Reload(1, new)), (9, Kill(0))];
    assert_eq!(pages(2, old, &events, 50), [25]);
}

#[test]
fn a_member_with_an_empty_or_old_disk_learns_the_due_run_from_its_peer() {
    let (old, new, beat) = (&hourly(10), &hourly(20), (11, Report(0, "")));
    for events in [
        &[(30, Reload(0, new)), (35, Replace(1, new))][..],
        &[(30, Replace(1, new)), (35, Replace(0, new)), (38, Replace(1, new))],
        &[(12, Kill(1)), (30, Reload(0, new)), (35, Start(1, new))],
    ] {
        let events = [&[beat], events, &[(45, Kill(0))]].concat();
        assert_eq!(pages(2, old, &events, 2 * HOUR), [HOUR + 25], "{events:?}");
    }
    // The run at minute 10 is in its grace when the schedule comes with a new disk.
    assert_eq!(pages(2, old, &[(11, Replace(1, new)), (13, Kill(0))], 19), [15]);
}

#[test]
fn a_jump_of_the_clock_past_the_grace_pages_after_the_wait_of_a_start() {
    let daily = &extensions("schedule: '0 5 * * *'", "");
    let jump = (10, Jump(0, 7 * HOUR));
    // The idle process reads its clock within a minute.
    assert_eq!(pages(1, daily, &[jump], HOUR), [14]);
    assert_eq!(pages(1, daily, &[jump, (12, Report(0, ""))], HOUR), [0; 0]);
    // A further jump does not begin the wait again.
    assert_eq!(pages(1, daily, &[jump, (12, Jump(0, HOUR))], HOUR), [13]);
    // A jump into the grace leaves the rest of it.
    assert_eq!(pages(1, daily, &[(10, Jump(0, 5 * HOUR + 20))], HOUR), [40]);
}
