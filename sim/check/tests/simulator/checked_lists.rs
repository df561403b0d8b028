//! The checker notices falsified runs with contact lists.

use campana_sim::{
    check::check,
    generate::{Profile, empty, generate},
    play::play,
    run::{ContactAttempt, Run},
    schedule::{
        Acknowledgement, Alert, Contact, Entry, Fault, Response, Role, Schedule, Selector, Sender,
        Span, Team, Webhook,
    },
};

type Falsification = fn(&mut Run<'_>);

const fn entry(person: usize, index: usize) -> Contact {
    Contact::Entry { person, index }
}

/// Returns a schedule with an alert from second 100 to 2,000. The successor takes over at 300, and
/// his backup, whose channels all fail, is due at once.
fn listed() -> Schedule {
    let mut schedule = Schedule { end: 2500.0, ..empty(1, 1) };
    (schedule.settings.group_wait, schedule.settings.group_interval) = (5.0, 20.0);
    schedule.webhooks.push(Webhook::new(Role::Primary, true));
    schedule.alerts.push(Alert::new(0, 0, vec![Span::new(100.0, 2000.0)]));
    Sender::prometheus(0..1).post(&mut schedule, 0..1, || 0.0);
    let list = |faults: &[Fault]| {
        let webhook = Webhook { send_resolved: true, faults: faults.into(), ..Webhook::default() };
        [0.0, 90.0, 240.0].map(|after| Entry { after, webhook: webhook.clone() }).to_vec()
    };
    let outage = Fault::new(Span::new(0.0, 2500.0), Response::status(500));
    let lists = vec![list(&[]), list(&[]), list(&[outage])];
    schedule.team = Some(Team { lists, handoffs: vec![300.0, 3000.0], step: 150.0, repeat: None });
    schedule
}

fn remove(run: &mut Run<'_>, contact: Contact, fires: bool) {
    run.contact_attempts.retain(|sent| (sent.contact, sent.fires) != (contact, fires));
}

fn add(run: &mut Run<'_>, contact: Contact, at: f64) {
    let sent = ContactAttempt { at, contact, ..run.contact_attempts[0] };
    run.contact_attempts.insert(run.contact_attempts.partition_point(|own| own.at < at), sent);
}

#[track_caller]
fn assert_noticed(schedule: &Schedule, cases: &[(&str, Falsification)]) {
    let names = |run: &Run<'_>| Vec::from_iter(check(run).violations.iter().map(|own| own.name));
    let run = play(schedule).expect("it completes");
    assert_eq!(names(&run), [""; 0]);
    for (expected, falsify) in cases {
        let mut falsified = run.clone();
        falsify(&mut falsified);
        let names = names(&falsified);
        assert!(names.iter().any(|name| name.ends_with(expected)), "{expected}: {names:?}");
    }
}

#[test]
fn an_entry_that_is_missing_early_or_canceled_is_noticed() {
    assert_noticed(
        &listed(),
        &[
            ("a due entry is sent", |run| remove(run, entry(0, 1), true)),
            ("a due entry is sent", |run| remove(run, entry(1, 2), true)),
            ("only a due entry is sent", |run| add(run, entry(0, 1), 180.0)),
            // After the end of the shift, and by the time of the predecessor.
            ("only a due entry is sent", |run| add(run, entry(0, 2), 345.0)),
            ("only a due entry is sent", |run| add(run, entry(1, 1), 301.0)),
            ("gets the resolution", |run| remove(run, entry(0, 1), false)),
            ("takes goes to the fallback", |run| remove(run, Contact::Fallback, true)),
            ("alert goes to the fallback", |run| add(run, Contact::Fallback, 700.0)),
        ],
    );
}

#[test]
fn an_entry_after_an_acknowledgement_is_noticed() {
    let mut schedule = listed();
    let span = Span::new(150.0, 2400.0);
    let selector = Selector::Group(0);
    schedule.acknowledgements.push(Acknowledgement { member: 0, selector, span });
    let case: Falsification = |run| add(run, entry(0, 1), 195.0);
    assert_noticed(&schedule, &[("only an unattended alert is sent", case)]);
}

#[test]
fn the_generator_hands_running_lists_over() {
    let has_handoff = |seed| {
        let schedule = generate(Profile::Lists, seed);
        let team = schedule.team.as_ref().expect("the profile has one");
        let mut episodes = schedule.alerts.iter().flat_map(|alert| &alert.episodes);
        episodes.any(|episode| episode.contains(team.handoffs[0]))
    };
    assert!((1..=20).filter(|seed| has_handoff(*seed)).count() >= 10);
}
