//! The checker notices falsified runs with pages by hand, replacements and single posts.

use campana_sim::{
    check::{Harm, check},
    generate::{Profile, empty, generate},
    play::play,
    run::{PageAttempt, Run},
    schedule::{
        Acknowledgement, Alert, Attempt, Ending, Fault, Page, PageRequest, Paging, Recipient,
        Response, Role, Schedule, Selector, Sender, Span, Timestamps, Webhook,
    },
};

type Falsification = fn(&mut Run<'_>);

/// The pages of [`paged`], by their indexes.
const LEFT_ALONE: usize = 0;
const ANSWERED: usize = 1;
const RESOLVED: usize = 2;
const COPY: usize = 3;
const TAKEN_BACK: usize = 4;

/// Returns a server whose route has a step after `after` seconds, and flushes every 30 s.
fn server(after: f64) -> Schedule {
    let mut schedule = Schedule { end: 1500.0, ..empty(1, 1) };
    (schedule.settings.group_wait, schedule.settings.group_interval) = (5.0, 30.0);
    schedule.settings.steps = [after, 0.0];
    schedule.webhooks.extend([Role::Primary, Role::Step(0)].map(|role| Webhook::new(role, true)));
    schedule
}

fn add_alert(schedule: &mut Schedule, episodes: &[Span], sender: &Sender) {
    let index = schedule.alerts.len();
    schedule.alerts.push(Alert::new(0, index, episodes.to_vec()));
    sender.post(schedule, index..index + 1, || 0.0);
}

/// Returns a schedule with an alert from second 100 to 900, and five pages at 200, which have a
/// step after 45 s.
fn paged(handoff: Option<f64>) -> Schedule {
    let mut schedule = server(240.0);
    add_alert(&mut schedule, &[Span::new(100.0, 900.0)], &Sender::prometheus(0..1));
    let page = Page { at: 200.0, ..Page::default() };
    let answered = Page { answer: Some((0, Span::new(220.0, 420.0))), ..page };
    let pages = vec![
        page.clone(),
        answered.clone(),
        Page { resolution: Some((0, 500.0)), ..page.clone() },
        Page { copies: Some(0), ..page },
        Page { taken_back_at: Some(300.0), ..answered },
    ];
    let third = if handoff.is_some() { Recipient::Successor } else { Recipient::Fallback };
    let webhooks = [Recipient::First, Recipient::Step, third]
        .map(|recipient| (recipient, Webhook::new(Role::Primary, true)));
    schedule.paging = Some(Paging { webhooks: webhooks.into(), after: 45.0, handoff, pages });
    schedule
}

/// Asserts that a run passes, and that each falsification violates the check with a name.
#[track_caller]
fn assert_noticed(schedule: &Schedule, falsifications: &[(&str, Falsification)]) {
    let honest = play(schedule).expect("it can be played");
    assert_eq!(check(&honest).violations, []);
    for (index, (name, falsify)) in falsifications.iter().enumerate() {
        let mut run = honest.clone();
        falsify(&mut run);
        let names = Vec::from_iter(check(&run).violations.iter().map(|found| found.name));
        assert!(names.iter().any(|found| found.starts_with(name)), "{index}, {name}: {names:?}");
    }
}

fn remove(run: &mut Run<'_>, page: usize, recipient: Recipient) {
    run.page_attempts.retain(|sent| (sent.page, sent.recipient) != (Some(page), Some(recipient)));
}

fn remove_resolutions(run: &mut Run<'_>, page: usize) {
    run.page_attempts.retain(|sent| sent.page != Some(page) || sent.fires);
}

/// Adds a notification like the first one of a page.
fn add(run: &mut Run<'_>, page: usize, at: f64, recipient: Option<Recipient>, fires: bool) {
    let first = run.page_attempts.iter().find(|sent| sent.page == Some(page)).expect("it is sent");
    let added = PageAttempt { at, recipient, fires, ..first.clone() };
    run.page_attempts.insert(run.page_attempts.partition_point(|sent| sent.at < at), added);
}

#[test]
fn a_page_must_reach_its_receiver_and_its_step() {
    const LOST: &str = "lost page: a page by hand";
    let schedule = paged(None);
    assert_noticed(
        &schedule,
        &[
            (LOST, |run| remove(run, LEFT_ALONE, Recipient::First)),
            (LOST, |run| remove(run, COPY, Recipient::First)),
            (LOST, |run| remove(run, LEFT_ALONE, Recipient::Step)),
            (LOST, |run| remove(run, TAKEN_BACK, Recipient::Step)),
            ("pages: a due page is sent", |run| {
                run.page_attempts.iter_mut().for_each(|sent| sent.at += 28.0);
            }),
            ("pages: a member takes", |run| run.pages[ANSWERED].refused.push(PageRequest::Answer)),
        ],
    );
    let mut run = play(&schedule).expect("it can be played");
    run.page_attempts.clear();
    assert_eq!(check(&run).worst().map(|found| found.harm()), Some(Harm::LostPage));
}

#[test]
fn a_page_must_follow_a_handoff_and_a_failure() {
    const NOT_DUE: &str = "pages: only a due recipient";
    assert_noticed(
        &paged(Some(600.0)),
        &[
            ("lost page:", |run| remove(run, LEFT_ALONE, Recipient::Successor)),
            (NOT_DUE, |run| add(run, LEFT_ALONE, 590.0, Some(Recipient::Successor), true)),
            (NOT_DUE, |run| add(run, LEFT_ALONE, 610.0, Some(Recipient::First), true)),
        ],
    );
    let mut failing = paged(None);
    let webhooks = &mut failing.paging.as_mut().expect("it has pages").webhooks;
    let outage = Fault::new(Span::new(190.0, 600.0), Response::status(500));
    webhooks.get_mut(&Recipient::First).expect("it exists").faults.push(outage);
    assert_noticed(
        &failing,
        &[("pages: a due page reaches the fallback", |run| {
            remove(run, LEFT_ALONE, Recipient::Fallback);
        })],
    );
}

#[test]
fn a_page_must_wake_nobody_else_and_nobody_after_its_answer_or_its_end() {
    const NOT_DUE: &str = "pages: only a due recipient";
    const ANSWERED_SENT: &str = "pages: an answered page";
    assert_noticed(
        &paged(None),
        &[
            ("pages: only a requested", |run| add(run, LEFT_ALONE, 210.0, None, true)),
            ("pages: only a requested", |run| run.page_attempts[0].page = None),
            (NOT_DUE, |run| add(run, LEFT_ALONE, 240.0, Some(Recipient::Step), true)),
            (NOT_DUE, |run| add(run, LEFT_ALONE, 300.0, Some(Recipient::Fallback), true)),
            (ANSWERED_SENT, |run| add(run, ANSWERED, 250.0, Some(Recipient::Step), true)),
            (ANSWERED_SENT, |run| add(run, ANSWERED, 421.0, Some(Recipient::First), true)),
            ("pages: an ended page", |run| add(run, RESOLVED, 600.0, Some(Recipient::First), true)),
        ],
    );
}

#[test]
fn a_page_must_end_with_a_cause_and_only_then() {
    const ENDS: &str = "resolution: a page ends";
    const NO_CAUSE: &str = "resolution: a page does not end";
    assert_noticed(
        &paged(None),
        &[
            (ENDS, |run| remove_resolutions(run, RESOLVED)),
            (ENDS, |run| remove_resolutions(run, ANSWERED)),
            (ENDS, |run| remove_resolutions(run, COPY)),
            (NO_CAUSE, |run| add(run, LEFT_ALONE, 1400.0, Some(Recipient::First), false)),
            (NO_CAUSE, |run| add(run, ANSWERED, 410.0, Some(Recipient::First), false)),
            (NO_CAUSE, |run| add(run, TAKEN_BACK, 430.0, Some(Recipient::First), false)),
            (NO_CAUSE, |run| add(run, COPY, 890.0, Some(Recipient::First), false)),
        ],
    );
}

#[test]
fn a_page_and_its_original_must_not_affect_each_other() {
    assert_noticed(
        &paged(None),
        &[("escalation: a due step", |run| run.attempts.retain(|sent| sent.webhook == 0))],
    );
    let mut acknowledged = paged(None);
    let (selector, span) = (Selector::Group(0), Span::new(210.0, 2000.0));
    acknowledged.acknowledgements.push(Acknowledgement { member: 0, selector, span });
    assert_noticed(
        &acknowledged,
        &[
            ("lost page:", |run| remove(run, COPY, Recipient::Step)),
            ("escalation: an acknowledged", |run| send_again(run, 0, 345.0, 1)),
        ],
    );
}

/// Adds a copy of the first notification with an alert, for a webhook.
fn send_again(run: &mut Run<'_>, alert: usize, at: f64, webhook: usize) {
    let first = run.attempts.iter().find(|sent| sent.fires(alert)).expect("it is sent");
    let added = Attempt { at, webhook, firing: vec![alert], resolved: vec![], ..first.clone() };
    run.attempts.insert(run.attempts.partition_point(|sent| sent.at < at), added);
}

#[test]
fn only_a_replacement_must_take_over_a_timer() {
    const EARLY: &str = "escalation: only a due step";
    // The first alert's step would be due at 345.
    let with_gap = |gap: f64| {
        let mut schedule = server(240.0);
        for episode in [Span::new(100.0, 250.0), Span::new(250.0 + gap, 1200.0)] {
            add_alert(&mut schedule, &[episode], &Sender::prometheus(0..1));
        }
        schedule
    };
    assert_noticed(
        &with_gap(-10.0),
        &[
            ("replacement:", |run| {
                let steps = run.attempts.iter_mut().filter(|sent| sent.webhook == 1);
                steps.for_each(|sent| sent.at += 160.0);
            }),
            (EARLY, |run| send_again(run, 1, 330.0, 1)),
        ],
    );
    assert_noticed(&with_gap(35.0), &[(EARLY, |run| send_again(run, 1, 345.0, 1))]);
    let mut per_alert = with_gap(-10.0);
    per_alert.settings.is_per_alert = true;
    assert_noticed(&per_alert, &[(EARLY, |run| send_again(run, 1, 345.0, 1))]);
}

#[test]
fn a_single_post_must_survive_a_second_post_and_linger_for_an_hour() {
    const FALSE_END: &str = "resolution: a firing alert is not resolved";
    // The step is due at 605.
    let posted_at = |times: &[f64]| {
        let mut schedule = Schedule { end: 6000.0, ..server(500.0) };
        schedule.settings.repeat_interval = 1800.0;
        let (ending, timestamps) = (Ending::PostsOnce, Timestamps::None);
        let sender = Sender { members: 0..1, ending, timestamps, ..Sender::default() };
        let episodes = Vec::from_iter(times.iter().map(|at| Span::new(*at, at + 1.0)));
        add_alert(&mut schedule, &episodes, &sender);
        schedule
    };
    let resolve_early: Falsification = |run| {
        let resolutions = run.attempts.iter_mut().filter(|sent| sent.firing.is_empty());
        resolutions.for_each(|sent| sent.at = 4100.0);
    };
    assert_noticed(
        &posted_at(&[100.0]),
        &[
            (FALSE_END, resolve_early),
            ("resolution: an end", |run| run.attempts.retain(|sent| !sent.firing.is_empty())),
            ("duplicates:", |run| send_again(run, 0, 1930.0, 0)),
        ],
    );
    assert_noticed(
        &posted_at(&[100.0, 450.0]),
        &[
            (FALSE_END, resolve_early),
            ("escalation: a due step", |run| run.attempts.retain(|sent| sent.webhook == 0)),
        ],
    );
    assert_noticed(
        &posted_at(&[100.0, 1000.0]),
        &[("delivery: a new firing", |run| {
            run.attempts.retain(|sent| !(1000.0..1400.0).contains(&sent.at));
        })],
    );
}

#[test]
#[ignore = "needs an optimized build"]
fn random_runs_have_pages_that_arrive_and_end() {
    let schedules = (1..).map(|seed| generate(Profile::OnCall, seed));
    let mut missing = vec!["lost page: a page by hand", "resolution: a page ends"];
    for schedule in schedules.filter(|schedule| schedule.paging.is_some()).take(3) {
        let found = check(&play(&schedule).expect("it can be played"));
        assert_eq!(found.violations.first(), None, "seed {}", schedule.seed);
        missing.retain(|name| !found.checked.keys().any(|own| own.starts_with(name)));
    }
    assert_eq!(missing, [""; 0]);
}
