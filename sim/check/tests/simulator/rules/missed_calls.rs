//! Missed calls and lost SMS, in every combination of the settings and events that affect them.
//!
//! Delivery timers have their defaults, and times count from the start of the first alert. Each row
//! is judged by the messages to the phones, the step and the fallback.

use std::{ops::Range, sync::Mutex, thread};

use campana_config::join_extensions;
use campana_sim::{
    generate::{default_settings, empty},
    parallel::{attempt, for_each},
    play::play_on_fleet,
    schedule::{
        Acknowledgement, Alert, Attempt, Config, Fault, Medium, Outage, OutageKind::Stop, Response,
        Role, Schedule, Selector, Sender, Span, Webhook,
    },
};
use campana_sim_world::phone_settings;
use serde_json::Value;

use super::{DAY, Test};

/// The cluster has settled by then, and polls for receipts follow 4 s after each flush.
const START: f64 = 22.0;
/// The flushes of the first group. A run ends before the last.
const FLUSHES: [f64; 3] = [30.0, 330.0, 630.0];
const SECOND_GROUP_STARTS: f64 = 150.0;
const FALLBACK_AFTER: f64 = 190.0;
const STEP_AFTER: f64 = 250.0;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Number {
    Answers,
    /// The receipt fails after a minute, also that of an SMS.
    RingsOut,
    FailsAtOnce,
}

/// What the first alert does. Each flap ends before the second flush.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Course {
    Steady,
    /// It is resolved when the first receipts arrive.
    FlapsDuringRing,
    /// It is resolved when the redial is due.
    FlapsBeforeRedial,
    /// It is resolved when the last receipt of the redial arrives, and when the fallback is due.
    FlapsAfterRedial,
    EndsDuringRing,
    EndsAfterRedial,
}

#[derive(Clone, Copy, Debug)]
struct Row {
    members: usize,
    medium: Medium,
    numbers: &'static [Number],
    has_limit: bool,
    send_resolved: bool,
    course: Course,
    groups: usize,
}

fn rows() -> Vec<Row> {
    use self::{Course::*, Number::*};
    const NUMBERS: [&[Number]; 9] = [
        &[Answers],
        &[RingsOut],
        &[FailsAtOnce],
        &[Answers, Answers],
        &[Answers, RingsOut],
        &[FailsAtOnce, Answers],
        &[RingsOut, RingsOut],
        &[RingsOut, FailsAtOnce],
        &[FailsAtOnce, FailsAtOnce],
    ];
    const COURSES: [Course; 6] = [
        Steady,
        FlapsDuringRing,
        FlapsBeforeRedial,
        FlapsAfterRedial,
        EndsDuringRing,
        EndsAfterRedial,
    ];
    let mut rows = Vec::new();
    for (numbers, course) in NUMBERS.into_iter().flat_map(|it| COURSES.map(|course| (it, course))) {
        rows.extend((0..32).map(|bits| Row {
            members: if bits & 1 == 0 { 1 } else { 3 },
            medium: if bits & 2 == 0 { Medium::Call } else { Medium::Sms },
            has_limit: bits & 4 != 0,
            send_resolved: bits & 8 != 0,
            groups: if bits & 16 == 0 { 1 } else { 2 },
            numbers,
            course,
        }));
    }
    rows
}

impl Row {
    fn is_answered(self) -> bool {
        self.numbers.contains(&Number::Answers)
    }

    fn is_redialed(self) -> bool {
        self.medium == Medium::Call && self.has_limit && !self.is_answered()
    }

    /// Returns when the first alert is resolved.
    fn gap(self) -> Range<f64> {
        let rings = self.numbers.contains(&Number::RingsOut);
        let (after_receipt, after_redial) = if rings { (95.0, 105.0) } else { (40.0, 93.0) };
        match self.course {
            Course::Steady => DAY..DAY,
            Course::FlapsDuringRing => 32.0..120.0,
            Course::FlapsBeforeRedial => after_receipt..140.0,
            Course::FlapsAfterRedial => after_redial..260.0,
            Course::EndsDuringRing => 32.0..DAY,
            Course::EndsAfterRedial => after_redial..DAY,
        }
    }

    fn stays_resolved(self) -> bool {
        matches!(self.course, Course::EndsDuringRing | Course::EndsAfterRedial)
    }

    /// The webhooks are the numbers, the fallback and the step.
    fn schedule(self) -> Schedule {
        let mut schedule = empty(1, self.members);
        schedule.settings = default_settings(self.members > 1);
        // No member fails, and a probe every second would take most of the test's time.
        schedule.settings.probe_interval = 5.0;
        schedule.settings.limit = Some((5, 900.0));
        schedule.settings.fallback_after = FALLBACK_AFTER;
        schedule.settings.steps[0] = STEP_AFTER;
        schedule.end = START + FLUSHES[2] - 1.0;
        schedule.webhooks.extend(self.numbers.iter().map(|it| Webhook {
            medium: self.medium,
            losses: Vec::from_iter((*it != Number::Answers).then_some(Span::new(0.0, DAY))),
            fails_after: Some(if *it == Number::RingsOut { 60.0 } else { 0.0 }),
            ..Webhook::new(Role::Primary, self.send_resolved)
        }));
        schedule.webhooks.extend([Role::Fallback, Role::Step(0)].map(|it| Webhook::new(it, false)));

        let span = |from, until| Span::new(START + from, START + until);
        let first = vec![span(0.0, self.gap().start), span(self.gap().end, 2.0 * DAY)];
        let firings = [first, vec![span(SECOND_GROUP_STARTS, DAY)]];
        for (group, firings) in firings.into_iter().enumerate().take(self.groups) {
            schedule.alerts.push(Alert::new(group, 0, firings));
            Sender::prometheus(0..self.members).post(&mut schedule, group..group + 1, || 0.001);
        }
        if !self.has_limit {
            // A generated file always has a limit for calls.
            schedule.config = edited(&schedule, "  limit:", "# limit:");
        }
        schedule
    }
}

/// Returns the generated configuration with a replacement in its main file.
fn edited(schedule: &Schedule, from: &str, to: &str) -> Config {
    let main = schedule.main_file(&schedule.config, |it| format!("http://pager/{it}"));
    let (main, more) = (main.replace(from, to), schedule.extensions_file(&schedule.config));
    let both = join_extensions(main.as_bytes(), "extensions.yml", more.as_bytes());
    Config { text: Some(String::from_utf8_lossy(&both).into_owned()), ..Config::default() }
}

/// The messages of a row.
struct Night {
    row: Row,
    messages: Vec<Attempt>,
}

impl Night {
    fn play(row: Row, schedule: &Schedule) -> Self {
        let (run, _) = play_on_fleet(schedule, false).expect("it runs");
        let mut messages = [run.attempts, run.old_summaries].concat();
        messages.sort_by(|one, other| one.at.total_cmp(&other.at));
        Self { row, messages }
    }

    /// Returns when a webhook was sent an alert as firing.
    fn pages(&self, webhook: usize, alert: usize) -> Vec<f64> {
        let own = self.messages.iter().filter(|it| it.webhook == webhook && it.fires(alert));
        own.map(|it| (it.at - START).floor()).collect()
    }

    fn fallback(&self, alert: usize) -> Vec<f64> {
        self.pages(self.row.numbers.len(), alert)
    }

    fn step(&self, alert: usize) -> Vec<f64> {
        self.pages(self.row.numbers.len() + 1, alert)
    }

    /// Returns the pages of the first alert to each number that does not answer.
    fn missed(&self) -> impl Iterator<Item = Vec<f64>> {
        let all = 0..self.row.numbers.len();
        all.filter(|it| self.row.numbers[*it] != Number::Answers).map(|it| self.pages(it, 0))
    }

    fn a_missed_number_is_tried_at_the_next_flush(&self) -> bool {
        self.row.stays_resolved()
            || self.missed().all(|it| count(&it, FLUSHES[1]..FLUSHES[1] + 5.0) == 1)
    }

    /// A call that another number has answered is not repeated.
    fn a_resolved_alert_gets_one_more_attempt(&self) -> bool {
        let expected = usize::from(self.row.medium == Medium::Sms || !self.row.is_answered());
        !self.row.stays_resolved()
            || self.missed().all(|it| count(&it, self.row.gap().start..DAY) == expected)
    }

    fn whoever_answers_hears_each_alert_once_and_on_time(&self) -> bool {
        let due = [FLUSHES[0], SECOND_GROUP_STARTS + FLUSHES[0]];
        let mut numbers = self.row.numbers.iter().enumerate();
        numbers.all(|(index, number)| {
            *number != Number::Answers
                || (0..self.row.groups).all(|it| is_once_at(&self.pages(index, it), due[it]))
        })
    }

    fn an_answered_page_causes_no_summary_redial_or_fallback(&self) -> bool {
        // The later members have had their turns by then.
        let quiet_from = FLUSHES[0] + if self.row.members == 1 { 2.0 } else { 32.0 };
        let turns = usize::from(self.row.members > 1 && self.row.has_limit) * 2;
        !self.row.is_answered()
            || self.messages.iter().all(|it| !it.is_summary)
                && self.missed().all(|it| count(&it, quiet_from..FLUSHES[1]) <= turns)
                && (0..self.row.groups).all(|it| self.fallback(it).is_empty())
    }

    fn a_call_that_nobody_answers_is_redialed(&self) -> bool {
        // The redial waits for the end of a flap.
        let first_by = if self.row.course == Course::Steady { 105.0 } else { 150.0 };
        let periods = [FLUSHES[0]..first_by, FLUSHES[1]..FLUSHES[1] + 75.0];
        !self.row.is_redialed()
            || self.row.stays_resolved()
            || self.missed().all(|it| periods.iter().all(|within| count(&it, within.clone()) > 1))
    }

    fn the_fallback_keeps_its_time(&self) -> bool {
        self.row.is_answered() || self.fallback(0).first() == Some(&(FLUSHES[0] + FALLBACK_AFTER))
    }

    fn the_step_keeps_its_time(&self) -> bool {
        match self.row.stays_resolved() {
            true => self.step(0).is_empty(),
            false => is_once_at(&self.step(0), FLUSHES[0] + STEP_AFTER),
        }
    }

    fn a_number_gets_two_calls_per_flush_and_one_from_a_later_member(&self) -> bool {
        let second = FLUSHES[..2].iter().map(|at| at + SECOND_GROUP_STARTS);
        let mut flushes = Vec::from_iter(second.filter(|_| self.row.groups > 1).chain(FLUSHES));
        flushes.sort_by(f64::total_cmp);
        let calls_max = if self.row.members == 1 { 2 } else { 3 };
        (0..self.row.numbers.len()).all(|number| {
            let own = self.messages.iter().filter(|it| it.webhook == number);
            let mut calls = Vec::from_iter(own.map(|it| it.at - START));
            // A summary is listed once per group.
            calls.dedup();
            flushes.windows(2).all(|it| count(&calls, it[0]..it[1]) <= calls_max)
        })
    }
}

fn count(times: &[f64], within: Range<f64>) -> usize {
    times.iter().filter(|at| within.contains(at)).count()
}

/// A call under a limit waits a second for others.
fn is_once_at(times: &[f64], due: f64) -> bool {
    times == [due] || times == [due + 1.0]
}

fn judge(row: Row) -> Result<(), String> {
    let night = Night::play(row, &row.schedule());
    let rules = [
        ("next flush", night.a_missed_number_is_tried_at_the_next_flush()),
        ("resolved", night.a_resolved_alert_gets_one_more_attempt()),
        ("heard once", night.whoever_answers_hears_each_alert_once_and_on_time()),
        ("answered", night.an_answered_page_causes_no_summary_redial_or_fallback()),
        ("redial", night.a_call_that_nobody_answers_is_redialed()),
        ("fallback", night.the_fallback_keeps_its_time()),
        ("step", night.the_step_keeps_its_time()),
        ("bounded", night.a_number_gets_two_calls_per_flush_and_one_from_a_later_member()),
    ];
    let broken = Vec::from_iter(rules.iter().filter(|(_, holds)| !holds).map(|(name, _)| name));
    if broken.is_empty() {
        return Ok(());
    }
    let messages = night.messages.iter().map(|Attempt { at, member, webhook, firing, .. }| {
        format!(" {:.0}s:{member}>{webhook}{firing:?}", at - START)
    });
    Err(format!("breaks {broken:?}:{}", String::from_iter(messages)))
}

#[test]
#[ignore = "needs an optimized build"]
fn a_missed_call_never_counts_as_heard_and_disturbs_nothing_else() {
    assert_rows_pass(&rows());
}

#[test]
fn a_sample_of_the_table_passes() {
    // Each number and course has 32 rows, so this step takes one or two, with changing settings.
    assert_rows_pass(&Vec::from_iter(rows().into_iter().step_by(23)));
}

fn assert_rows_pass(rows: &[Row]) {
    let failures = Mutex::new(Vec::new());
    let jobs = thread::available_parallelism().map_or(2, |it| it.get() as u64);
    let run = |index: u64| {
        let row = rows[index as usize];
        let failure = attempt(|| judge(row)).err().map(|it| format!("{row:?} {it}"));
        failures.lock().expect("no panic").extend(failure);
    };
    for_each(rows.len() as u64, jobs, || true, run);
    let failures = failures.into_inner().expect("no panic");
    let (failed, all) = (failures.len(), rows.len());
    let legend = "time:member>webhook[firing alerts]";
    assert!(failed == 0, "{failed} of {all} rows fail ({legend}):\n{}", failures.join("\n"));
}

/// The row from which the cases outside the table start.
const ASLEEP: Row = Row {
    members: 1,
    medium: Medium::Call,
    numbers: &[Number::RingsOut],
    has_limit: true,
    send_resolved: false,
    course: Course::Steady,
    groups: 1,
};

#[test]
fn an_unanswered_call_is_repeated_until_it_is_acknowledged() {
    use Number::{Answers, FailsAtOnce};
    for numbers in [&[Answers, FailsAtOnce], &[FailsAtOnce, FailsAtOnce]] {
        let mut schedule = Row { numbers, has_limit: false, ..ASLEEP }.schedule();
        let span = Span::new(START + FLUSHES[1] + 2.0, DAY);
        let selector = Selector::Group(0);
        schedule.acknowledgements.push(Acknowledgement { member: 0, selector, span });
        schedule.end += 3.0 * FLUSHES[1];
        let (run, fleet) = play_on_fleet(&schedule, false).expect("it runs");
        let missed = run.attempts.iter().filter(|call| call.webhook == 1);
        assert_eq!(Vec::from_iter(missed.map(|call| (call.at - START).floor())), FLUSHES[..2]);
        // Only the poll for the last call's receipt follows the acknowledgement.
        let last_request = fleet.world.receivers().received("phones").last().expect("a request");
        let last_at = fleet.world.age_at(last_request.at).as_secs_f64();
        assert!((span.from..span.from + 5.0).contains(&last_at), "{numbers:?}: {last_at}");
    }
}

#[test]
fn a_reload_repeats_a_lost_step_only_with_other_settings() {
    let mut schedule = ASLEEP.schedule();
    let losses = vec![Span::new(0.0, DAY)];
    schedule.webhooks[2] =
        Webhook { medium: Medium::Sms, losses, ..Webhook::new(Role::Step(0), false) };
    schedule.reloads = vec![
        (START + 400.0, Config::default()),
        (START + 450.0, edited(&schedule, "14400s", "14401s")),
        (START + 500.0, edited(&schedule, "A2, auth_token: t", "A2, auth_token: u")),
    ];
    assert_eq!(Night::play(ASLEEP, &schedule).step(0), [280.0, 330.0, 500.0]);
}

/// Returns the configuration of a row with two numbers, in which each of some `numbers` has an
/// integration of its own at one account. `edit` changes their settings.
fn one_integration_each(schedule: &Schedule, numbers: [usize; 2], edit: [&str; 2]) -> Config {
    let [first, second] = numbers.map(|number| {
        let list = phone_settings(Medium::Call, &[number], false).replace("A1", "A0");
        let (_, entry) = list.trim_end().split_once(": [").expect("a list");
        entry.strip_suffix(']').expect("a list").replace(edit[0], edit[1])
    });
    let shared = phone_settings(Medium::Call, &[0, 1], false);
    edited(schedule, &shared, &format!("  twilio_configs: [{first}, {second}]\n"))
}

#[test]
fn a_missed_call_follows_its_integration_through_a_reload_while_it_rings() {
    const NO_EDIT: [&str; 2] = ["A0", "A0"];
    const NEW_SENDER: [&str; 2] = ["+15559999999", "+15559999998"];
    let reloads = [([1, 0], NO_EDIT), ([0, 1], NEW_SENDER), ([1, 0], NEW_SENDER)];
    for members in [1, 3] {
        for (order, edit) in reloads {
            let row = Row { members, numbers: &[Number::RingsOut, Number::Answers], ..ASLEEP };
            let mut schedule = Schedule { end: START + 300.0, ..row.schedule() };
            schedule.reloads = vec![(START + 60.0, one_integration_each(&schedule, order, edit))];
            schedule.config = one_integration_each(&schedule, [0, 1], NO_EDIT);
            let night = Night::play(row, &schedule);
            let (missed, answered) = (night.pages(0, 0), night.pages(1, 0));
            let case = format!("{members}, {order:?}, {edit:?}: {missed:?} {answered:?}");
            assert!(missed.len() == 2 && count(&missed, 91.0..110.0) == 1, "{case}");
            assert_eq!(answered.len(), 1, "{case}");
        }
    }
}

#[test]
fn a_missed_call_of_a_removed_integration_rings_no_other_account() {
    let row = Row { numbers: &[Number::RingsOut, Number::Answers], ..ASLEEP };
    let mut schedule = Schedule { end: START + 300.0, ..row.schedule() };
    let shared = phone_settings(Medium::Call, &[0, 1], false);
    let only_second = phone_settings(Medium::Call, &[1], false);
    schedule.reloads = vec![(START + 60.0, edited(&schedule, &shared, &only_second))];
    schedule.config = one_integration_each(&schedule, [0, 1], ["A0", "A0"]);
    let night = Night::play(row, &schedule);
    assert_eq!([night.pages(0, 0).len(), night.pages(1, 0).len()], [1, 1]);
}

#[test]
fn a_call_whose_receipt_a_new_account_cannot_read_is_placed_again() {
    for (account, calls) in [("A0", 1), ("A7", 2)] {
        let mut schedule = Schedule { end: START + 300.0, ..ASLEEP.schedule() };
        schedule.poll_faults = vec![Span::new(START + 50.0, DAY)];
        let config = edited(&schedule, "account_sid: A0", &format!("account_sid: {account}"));
        schedule.reloads = vec![(START + 50.0, config)];
        let pages = Night::play(ASLEEP, &schedule).pages(0, 0);
        assert_eq!(pages.len(), calls, "{account}: {pages:?}");
    }
}

#[test]
fn a_missed_last_attempt_does_not_hide_the_next_firing() {
    let row = Row { numbers: &[Number::FailsAtOnce], has_limit: false, ..ASLEEP };
    let mut schedule = row.schedule();
    // The steady alert is acknowledged during the last attempt, and only keeps the group.
    let firings = vec![Span::new(START, START + 100.0), Span::new(START + 400.0, DAY)];
    schedule.alerts.push(Alert::new(0, 1, firings));
    Sender::prometheus(0..1).post(&mut schedule, 1..2, || 0.001);
    let span = Span::new(START + 332.0, DAY);
    schedule.acknowledgements.push(Acknowledgement {
        member: 0,
        selector: Selector::Group(0),
        span,
    });
    schedule.end += 10.0;
    assert_eq!(Night::play(row, &schedule).pages(0, 1), FLUSHES);
}

#[test]
fn a_busy_number_is_not_called_again_while_the_other_rings() {
    let numbers = &[Number::FailsAtOnce, Number::RingsOut];
    let row = Row { members: 3, numbers, has_limit: false, ..ASLEEP };
    assert_eq!(Night::play(row, &row.schedule()).pages(0, 0), FLUSHES[..2]);
}

#[test]
fn the_explanation_shows_a_missed_call_in_a_flap_or_a_summary() {
    for (course, groups, end) in [(Course::FlapsDuringRing, 1, 200.0), (Course::Steady, 2, 320.0)] {
        let schedule = Schedule { end: START + end, ..Row { course, groups, ..ASLEEP }.schedule() };
        let (_, fleet) = play_on_fleet(&schedule, false).expect("it runs");
        let mut test = Test { began: fleet.world.now(), fleet };
        let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("Group0"));
        let explained: Value = serde_json::from_str(&test.get(&path)).expect("JSON");
        assert_eq!(explained["groups"][0]["told"][0]["what"], "unconfirmed", "{explained}");
        let mut decisions = explained["decisions"].as_array().expect("a list").iter();
        let last = decisions.find(|it| it["receiver"] == "team").expect("a decision");
        assert_eq!(last["detail"], "+15550000000: the call ended with status no-answer");
    }
}

#[test]
fn the_follow_up_to_a_dead_number_delays_no_page_to_a_working_one() {
    let row = Row { numbers: &[Number::Answers, Number::FailsAtOnce], ..ASLEEP };
    // Another group is due with the follow-up, or the same one returns after its last attempt.
    for (course, group, starts) in [(Course::Steady, 1, 300.5), (Course::EndsAfterRedial, 0, 400.0)]
    {
        let mut schedule = Row { course, ..row }.schedule();
        schedule.alerts.push(Alert::new(group, 1, vec![Span::new(START + starts, DAY)]));
        Sender::prometheus(0..1).post(&mut schedule, 1..2, || 0.001);
        let night = Night::play(row, &schedule);
        let heard = night.pages(0, 1);
        assert!(is_once_at(&heard, starts.floor() + FLUSHES[0]), "{course:?}: {heard:?}");
        assert!(night.messages.iter().all(|it| !it.is_summary));
    }
}

/// The group and the firings of each alert.
type Alerts<'a> = &'a [(usize, &'a [(f64, f64)])];

/// Returns the schedule of a row with other alerts.
fn schedule_of(row: Row, alerts: Alerts<'_>) -> Schedule {
    let mut schedule = Row { groups: 0, ..row }.schedule();
    for (index, (group, firings)) in alerts.iter().enumerate() {
        let firings = firings.iter().map(|(from, until)| Span::new(START + from, START + until));
        schedule.alerts.push(Alert::new(*group, index, firings.collect()));
        Sender::prometheus(0..row.members).post(&mut schedule, index..index + 1, || 0.001);
    }
    schedule
}

/// Plays a row with other alerts. The last number answers from `wakes_at` on.
fn night_of(row: Row, wakes_at: f64, alerts: Alerts<'_>) -> Night {
    let mut schedule = schedule_of(row, alerts);
    schedule.webhooks[row.numbers.len() - 1].losses = vec![Span::new(0.0, START + wakes_at)];
    Night::play(row, &schedule)
}

#[test]
fn a_missed_alert_that_has_ended_does_not_use_up_the_redial_of_the_next() {
    for starts in [110.0, 150.0] {
        let night = night_of(ASLEEP, 200.0, &[(0, &[(0.0, 50.0)]), (1, &[(starts, DAY)])]);
        let calls = night.pages(0, 1);
        assert!(matches!(calls[..], [first, second] if second < first + 75.0), "{calls:?}");
    }
}

#[test]
fn the_receipt_of_an_earlier_firing_does_not_end_the_page_of_a_short_one() {
    // The last attempt rings from 331 to 391, and the second firing is due at 375.
    for ends in [385.0, 395.0] {
        let calls = night_of(ASLEEP, 350.0, &[(0, &[(0.0, 200.0), (345.0, ends)])]).pages(0, 0);
        assert_eq!(count(&calls, 391.0..410.0), 1, "{calls:?}");
    }
}

#[test]
fn a_firing_that_begins_during_a_resolution_call_escalates_on_time() {
    let row = Row { numbers: &[Number::Answers, Number::RingsOut], send_resolved: true, ..ASLEEP };
    let steps = night_of(row, 60.0, &[(0, &[(0.0, 200.0), (345.0, DAY)])]).step(0);
    assert_eq!(count(&steps, 345.0 + STEP_AFTER..376.0 + STEP_AFTER), 1, "{steps:?}");
}

#[test]
fn a_missed_alert_that_has_ended_reaches_the_fallback() {
    for group in [0, 1] {
        let night = night_of(ASLEEP, DAY, &[(0, &[(0.0, 50.0)]), (group, &[(110.0, DAY)])]);
        assert_eq!(night.fallback(0), [FLUSHES[0] + FALLBACK_AFTER]);
        assert_eq!(night.fallback(1).len(), 1);
    }
}

/// The first number answers only about the first alert, which has ended when the second is due.
fn night_with_two_sleepers(second: impl FnOnce(&mut Webhook)) -> Night {
    let row = Row { numbers: &[Number::Answers, Number::Answers], ..ASLEEP };
    let mut schedule = schedule_of(row, &[(0, &[(0.0, 100.0)]), (0, &[(200.0, DAY)])]);
    schedule.webhooks[0].losses = vec![Span::new(START + 150.0, DAY)];
    second(&mut schedule.webhooks[1]);
    Night::play(row, &schedule)
}

#[test]
fn a_number_that_missed_an_ended_alert_is_called_about_the_next_with_the_others() {
    let night = night_with_two_sleepers(|it| it.losses = vec![Span::new(0.0, START + 300.0)]);
    assert_eq!(night.pages(1, 0), [31.0]);
    assert_eq!([night.pages(0, 1), night.pages(1, 1)], [[331.0]; 2]);
}

#[test]
fn a_number_with_failed_requests_does_not_wait_behind_one_that_never_answers() {
    let outage = Fault::new(Span::new(0.0, START + 340.0), Response::status(503));
    let night = night_with_two_sleepers(|it| it.faults = vec![outage]);
    let (missed, heard) = (night.pages(0, 1), night.pages(1, 1));
    assert!(missed.len() <= 4 && count(&heard, 340.0..420.0) > 0, "{missed:?} {heard:?}");
}

#[test]
fn a_resolved_alert_in_the_group_causes_no_further_messages_to_a_dead_number() {
    let numbers = &[Number::Answers, Number::FailsAtOnce];
    for (medium, members, send_resolved) in [Medium::Sms, Medium::Call]
        .into_iter()
        .flat_map(|it| [(it, 2, false), (it, 2, true), (it, 3, false), (it, 3, true)])
    {
        let row = Row { members, medium, numbers, send_resolved, ..ASLEEP };
        let mut schedule = schedule_of(row, &[(0, &[(0.0, DAY)]), (0, &[(0.0, 200.0)])]);
        schedule.end += 300.0;
        let pages = Night::play(row, &schedule).pages(1, 0);
        assert!(count(&pages, FLUSHES[2]..DAY) <= members, "{row:?}: {pages:?}");
    }
}

#[test]
fn a_later_members_turn_does_not_replace_the_redial_of_a_busy_phone() {
    for members in 1..=3 {
        let row = Row { members, numbers: &[Number::FailsAtOnce], ..ASLEEP };
        let night = night_of(row, 80.0, &[(0, &[(0.0, DAY)])]);
        assert_eq!(count(&night.pages(0, 0), 80.0..105.0), 1, "{row:?}: {:?}", night.pages(0, 0));
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_later_member_calls_a_missed_number_although_requests_for_another_fail() {
    // The time of the ring decides which member reads the receipt. During a restart of the first
    // member, the second places the call.
    let restart = Outage { member: 0, span: Span::new(START + 20.0, START + 45.0), kind: Stop };
    let rings = [(2, 30.0), (2, 40.0), (2, 55.0), (2, 60.0), (3, 40.0), (3, 60.0)];
    for ((members, ring), outage) in
        rings.into_iter().flat_map(|it| [(it, None), (it, Some(restart))])
    {
        let row = Row { members, numbers: &[Number::RingsOut, Number::Answers], ..ASLEEP };
        let mut schedule = row.schedule();
        schedule.outages.extend(outage);
        schedule.webhooks[0].fails_after = Some(ring);
        schedule.webhooks[0].losses = vec![Span::new(0.0, START + 60.0)];
        schedule.webhooks[1].faults = vec![Fault::new(Span::new(0.0, DAY), Response::status(503))];
        let night = Night::play(row, &schedule);
        let (pages, case) = (night.pages(0, 0), format!("{members}, {ring}, {outage:?}"));
        assert_eq!(count(&pages, 30.0 + ring..150.0), 1, "{case}: {pages:?}");
        assert_eq!(night.fallback(0), [0.0; 0], "{case}");
    }
}

#[test]
fn failing_requests_for_one_number_do_not_make_the_members_call_the_other_for_ever() {
    for members in 1..=3 {
        let row = Row { members, numbers: &[Number::FailsAtOnce, Number::Answers], ..ASLEEP };
        let mut schedule = row.schedule();
        schedule.webhooks[1].faults = vec![Fault::new(Span::new(0.0, DAY), Response::status(503))];
        let pages = Night::play(row, &schedule).pages(0, 0);
        assert!((1..=3).contains(&count(&pages, 0.0..FLUSHES[1])), "{members}: {pages:?}");
    }
}
