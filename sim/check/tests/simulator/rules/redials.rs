//! Rule 11: under a limit, an unanswered call is redialed once.

use campana_sim::{
    check::check,
    generate::empty,
    play::play,
    schedule::{
        Acknowledgement, Alert, Attempt, Medium, Role, Rota, Schedule, Selector, Sender, Silence,
        Span, Webhook,
    },
};

use super::{DAY, HOUR};

/// The start of the first alert. The cluster has settled by then.
const START: f64 = 100.0;

/// The second of the first call: after the default `group_wait`, and the second for which a call
/// waits for others of its burst.
const FIRST_CALL: u64 = 30 + 1;

/// The flushes of a group in an hour, with the default `group_interval` of five minutes.
const FLUSHES: usize = 60 / 5;

/// Returns an hour with default timers and a limit of 5, in which one group fires at each time.
/// Calls ring for 60 s until the person `wakes`. Times count from [`START`].
fn night(members: usize, starts: &[f64], wakes: f64) -> Schedule {
    let mut schedule = empty(1, members);
    (schedule.settings.limit, schedule.end) = (Some((5, 900.0)), START + HOUR);
    let losses = vec![Span::new(0.0, START + wakes)];
    schedule.webhooks.push(Webhook { medium: Medium::Call, losses, ..Webhook::default() });
    for (group, at) in starts.iter().enumerate() {
        schedule.alerts.push(Alert::new(group, 0, vec![Span::new(START + at, DAY)]));
        Sender::prometheus(0..members).post(&mut schedule, group..group + 1, || 0.001);
    }
    schedule
}

/// As [`night`], with eight groups at once and a critical alert after 20 s.
fn storm(members: usize, wakes: f64) -> Schedule {
    let mut schedule = night(members, &[[0.0; 8].as_slice(), &[20.0]].concat(), wakes);
    schedule.alerts[8].labels.push(("severity", "critical"));
    schedule
}

/// Returns the times of the selected requests of a run that passes its checks.
fn times(schedule: &Schedule, is_selected: impl Fn(&Attempt) -> bool) -> Vec<u64> {
    let run = play(schedule).expect("it can be played");
    assert_eq!(check(&run).violations.first(), None);
    let mut all = Vec::from_iter(
        run.attempts.iter().filter(|it| is_selected(it)).map(|it| (it.at - START) as u64),
    );
    all.dedup();
    all
}

#[test]
fn a_sleeper_hears_the_critical_alert_of_a_storm_within_eight_minutes() {
    for members in [1, 3] {
        let heard = times(&storm(members, 360.0), |it| !it.is_lost && it.fires(8));
        assert!(matches!(heard[..], [360..=480]), "{members}: {heard:?}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_phone_that_nobody_answers_rings_twice_per_flush() {
    for members in [1, 3] {
        for schedule in [night(members, &[0.0], DAY), storm(members, DAY)] {
            let calls = times(&schedule, |_| true);
            assert_eq!(calls.len(), 2 * FLUSHES, "{members}: {calls:?}");
            assert!(calls.chunks(2).all(|it| (60..75).contains(&(it[1] - it[0]))), "{calls:?}");
        }
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn an_acknowledgement_a_mute_or_a_handoff_ends_the_redial() {
    const SPAN: Span = Span::new(START + 80.0, START + 2.0 * HOUR);
    let changes: [fn(&mut Schedule); 3] = [
        |it| {
            it.acknowledgements.push(Acknowledgement {
                member: 0,
                selector: Selector::Group(0),
                span: SPAN,
            })
        },
        |it| it.silences.push(Silence::new(0, Selector::Group(0), SPAN)),
        |it| {
            it.rota = Some(Rota {
                rotations: vec![0.0, SPAN.from],
                has_twin: false,
                repeat: None,
                is_per_group: false,
                substitute: None,
                absences: Vec::new(),
            });
            it.webhooks[0].role = Role::Person(0);
            it.webhooks.insert(0, Webhook::default());
            it.webhooks.extend((1..=3).map(|it| Webhook::new(Role::Person(it), false)));
        },
    ];
    for (members, change) in [1, 3].into_iter().flat_map(|it| changes.map(|change| (it, change))) {
        let mut schedule = night(members, &[0.0], DAY);
        change(&mut schedule);
        assert_eq!(times(&schedule, |it| it.is_lost), [FIRST_CALL], "the call is not redialed");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_redial_delays_no_step_and_no_fallback() {
    for members in [1, 3] {
        let mut schedule = night(members, &[0.0], DAY);
        (schedule.settings.fallback_after, schedule.settings.steps[0]) = (90.0, 100.0);
        schedule.webhooks.extend([Role::Fallback, Role::Step(0)].map(|it| Webhook::new(it, true)));
        // Both count from the first flush, after 30 s.
        assert_eq!(times(&schedule, |it| it.webhook > 0), [120, 130]);
    }
}

#[test]
fn a_call_that_is_missed_during_an_acknowledgement_is_due_again_when_that_ends() {
    let (mut schedule, span) = (night(1, &[0.0], 100.0), Span::new(START + 40.0, START + 200.0));
    schedule.acknowledgements.push(Acknowledgement {
        member: 0,
        selector: Selector::Group(0),
        span,
    });
    let calls = times(&schedule, |_| true);
    assert!(matches!(calls[..], [FIRST_CALL, 200..=205]), "{calls:?}");
}
