//! The checker reports a page that has reached nobody, in falsified runs.

use campana_sim::{
    check::{Harm, check},
    generate::empty,
    play::play,
    run::Run,
    schedule::{
        Acknowledgement, Alert, Fault, Medium, Outage, OutageKind, Response, Role, Schedule,
        Selector, Sender, Silence, Span, Webhook,
    },
};

/// Returns a schedule with default timers, an alert that fires from second 100 to 1,000, and two
/// integrations. Its page is due at 410 and lost at 710. A step follows after 120 s.
fn incident() -> Schedule {
    let mut it = Schedule { end: 1500.0, ..empty(1, 1) };
    it.settings.steps = [120.0, 0.0];
    it.webhooks
        .extend([Role::Primary, Role::Primary, Role::Step(0)].map(|it| Webhook::new(it, true)));
    it.alerts.push(Alert::new(0, 0, vec![Span::new(100.0, 1000.0)]));
    Sender::prometheus(0..1).post(&mut it, 0..1, || 0.0);
    it
}

/// Returns the seconds at which pages are lost in a falsified run.
fn lost_at(schedule: &Schedule, falsify: fn(&mut Run<'_>)) -> Vec<f64> {
    let mut run = play(schedule).expect("it can be played");
    assert_eq!(check(&run).violations, []);
    falsify(&mut run);
    let lost = check(&run).violations.into_iter().filter(|it| it.harm() == Harm::LostPage);
    let mut times = Vec::from_iter(lost.map(|it| it.at.round()));
    times.dedup();
    times
}

#[test]
fn a_page_is_lost_if_no_integration_has_it_five_minutes_after_it_was_due() {
    let lost = |falsify| lost_at(&incident(), falsify);
    assert_eq!(lost(|it| it.attempts.retain(|it| it.webhook != 0)), [0.0; 0]);
    assert_eq!(lost(|it| it.attempts.retain(|it| it.webhook == 2)), [710.0]);
    assert_eq!(lost(|it| it.attempts.retain(|it| it.webhook != 2)), [830.0]);
    assert_eq!(lost(|it| it.attempts.iter_mut().for_each(|it| it.at += 579.0)), [0.0; 0]);
    assert_eq!(lost(|it| it.attempts.iter_mut().for_each(|it| it.at += 581.0)), [710.0, 830.0]);
    assert_eq!(lost(|it| it.attempts.iter_mut().for_each(|it| it.is_lost = true)), [710.0, 830.0]);
}

#[test]
fn a_mute_a_restart_or_an_outage_of_the_receiver_only_starts_the_period_again() {
    const SPAN: Span = Span::new(110.0, 150.0);
    let lost = |change: fn(&mut Schedule)| {
        let mut schedule = incident();
        change(&mut schedule);
        lost_at(&schedule, |it| it.attempts.clear())
    };
    assert_eq!(
        lost(|it| it.silences.push(Silence::new(0, Selector::Group(0), SPAN))),
        [760.0, 880.0]
    );
    // The first post after the start is at second 160.
    assert_eq!(lost(|it| it.add_outage(Outage::new(0, SPAN, OutageKind::Kill))), [770.0, 890.0]);
    assert_eq!(
        lost(|it| it.webhooks[2].faults.push(Fault::new(SPAN, Response::Refused))),
        [710.0, 880.0]
    );
    let acknowledge = |it: &mut Schedule| {
        it.acknowledgements.push(Acknowledgement {
            member: 0,
            selector: Selector::Group(0),
            span: SPAN,
        });
    };
    assert_eq!(lost(acknowledge), [710.0, 880.0]);
}

#[test]
fn a_lost_sms_or_an_unanswered_call_requires_the_fallback() {
    for medium in [Medium::Sms, Medium::Call] {
        for (role, fallback) in
            [(Role::Primary, Role::Fallback), (Role::Step(0), Role::StepFallback)]
        {
            let mut schedule = incident();
            schedule.settings.fallback_after = 100.0;
            schedule.webhooks.remove(0);
            let phone = schedule.webhooks.iter_mut().find(|it| it.role == role).expect("the role");
            (phone.medium, phone.losses) = (medium, vec![Span::ALWAYS]);
            schedule.webhooks.push(Webhook::new(fallback, true));
            let mut run = play(&schedule).expect("it can be played");
            assert_eq!(check(&run).violations, []);
            run.attempts.retain(|it| it.webhook != 2);
            let name = check(&run).worst().map_or("", |it| it.name);
            assert!(name.starts_with("fallback: an overdue"), "{medium:?} {role:?}: {name}");
        }
    }
}
