//! Whom an escalation by hand skips, and timers across the time intervals of two routes.

use std::fs;

use super::test;

const FILES: &str = "
config:
  route:
    receiver: duty
    group_by: [alertname]
    repeat_interval: 2d
    routes:
    - {matchers: [shift=twins], receiver: day, active_time_intervals: [office], continue: true}
    - {matchers: [shift=twins], receiver: night, mute_time_intervals: [office]}
    - {matchers: [shift=apart], receiver: night, mute_time_intervals: [office], continue: true}
    - {matchers: [shift=~apart], receiver: day, active_time_intervals: [office]}
    - {matchers: [shift=shared], receiver: day, active_time_intervals: [office], continue: true}
    - {matchers: [shift=~shared], receiver: day, mute_time_intervals: [office]}
    - {matchers: [shift=gap], receiver: day, active_time_intervals: [office], continue: true}
    - {matchers: [shift=gap], receiver: night, active_time_intervals: [evening]}
    - {matchers: [shift=unlike], receiver: day, active_time_intervals: [office], continue: true}
    - {matchers: [shift=unlike], receiver: late, mute_time_intervals: [office]}
    - {matchers: [shift=people], receiver: duty, active_time_intervals: [office], continue: true}
    - {matchers: [shift=people], receiver: duty-call, mute_time_intervals: [office]}
  receivers:
  - {name: duty}
  - {name: duty-call}
  - {name: day, log_configs: [{}]}
  - {name: night, log_configs: [{}]}
  - {name: late, log_configs: [{}]}
  time_intervals:
  - {name: office, time_intervals: [{times: [{start_time: '09:00', end_time: '18:00'}]}]}
  - {name: evening, time_intervals: [{times: [{start_time: '18:01', end_time: '22:00'}]}]}
extensions:
  people:
  - {name: ann, via: {push: ann-push, call: ann-call}}
  - {name: bob, via: {push: bob-push, call: bob-call}}
  schedules:
  - {name: db, location: UTC, fallback: lead,
     rotations: [{from: 2026-01-05, every: 1w, people: [ann, bob]}]}
  receivers:
  - {name: duty, on_call: {schedule: db, via: push}}
  - {name: duty-call, on_call: {schedule: db, via: call}}
  - {name: backup, on_call: {schedule: db, via: call, next: true}}
  - {name: ann-push, log_configs: [{}]}
  - {name: ann-call, log_configs: [{}]}
  - {name: bob-push, log_configs: [{}]}
  - {name: bob-call, log_configs: [{}]}
  - {name: second, log_configs: [{}]}
  - {name: lead, log_configs: [{}]}
  escalations:
  - receiver: duty
    matchers: [alertname=A, shift!=people]
    steps: [{after: 5m, receiver: duty-call}, {after: 15m, receiver: backup}]
  - {receiver: duty, matchers: [alertname=Own], steps: [{after: 5m, receiver: duty-call}]}
  - {receiver: duty, matchers: [alertname=Rounds],
     steps: [{after: 5m, receiver: backup}], repeat: 20m}
  - {receiver: day, steps: &steps [{after: 15m, receiver: second}, {after: 30m, receiver: lead}]}
  - {receiver: night, steps: *steps}
  - {receiver: duty, matchers: [shift=people], steps: [{after: 5m, receiver: backup}]}
  - {receiver: duty-call, steps: [{after: 5m, receiver: backup}]}
  - {receiver: late, steps: [{after: 30m, receiver: lead}]}
tests:";

fn run(tests: &str) -> (i32, String) {
    let directory = campana_tests::tempdir();
    fs::write(directory.path().join("t.yml"), [FILES, tests].concat()).expect("it is writable");
    test(directory.path(), &["t.yml"])
}

#[test]
fn escalating_skips_the_steps_that_page_only_its_author() {
    let (code, out) = run("
- name: the skipped step is due for a successor
  events:
  - post: A
  - {at: 1m, ack: alertname=A}
  - {at: 2m, escalate: {matchers: alertname=A, author: ann}}
  - {at: 20m, override: {schedule: db, person: bob, for: 1d}}
  expect:
  - {at: 30s, person: ann, via: push, firing: A}
  - {at: 2m, person: bob, via: call, firing: A}
  - {at: 20m, person: bob, via: push, firing: A}
  - {at: 20m, person: bob, via: call, firing: A}
  - {at: 20m, person: ann, via: call, firing: A}
  until: 30m
- name: somebody else reaches that step
  events: [{post: A}, {at: 2m, escalate: {matchers: alertname=A, author: bob}}]
  expect:
  - {at: 30s, person: ann, via: push, firing: A}
  - {at: 2m, person: ann, via: call, firing: A}
  until: 10m
");
    assert_eq!(code, 0, "{out}");
    let (code, out) = run("
- events: [{post: Own}, {at: 2m, escalate: {matchers: alertname=Own, author: ann}}]
  expect: [{person: ann, via: push, firing: Own}]
");
    assert!(code == 1 && out.contains("page only you; name a receiver"), "{out}");
}

#[test]
fn a_timer_continues_on_the_route_that_takes_over_with_the_same_steps() {
    // The flushes of both groups come either before or after the last step.
    for (shift, start) in [("twins", 31), ("twins", 42), ("apart", 31), ("apart", 42)] {
        for (members, hour, first, next) in [(1, 17, "day", "night"), (3, 8, "night", "day")] {
            let (code, out) = run(&format!(
                "
- begins: 2026-01-05T{hour:02}:{start}:00Z
  members: {members}
  events: [{{post: {{alertname: A, shift: {shift}}}}}]
  expect:
  - {{at: 30s, receiver: {first}, firing: A}}
  - {{between: [15m30s, 15m31s], receiver: second, firing: A}}
  - {{receiver: {next}, firing: A}}
  - {{between: [30m30s, 30m32s], receiver: lead, firing: A}}
  until: 2h
"
            ));
            assert_eq!(code, 0, "{shift} from {hour}:{start}: {out}");
        }
    }
}

#[test]
fn two_routes_to_one_receiver_repeat_no_step() {
    for (members, hour) in [(1, 17), (3, 8)] {
        let (code, out) = run(&format!(
            "
- begins: 2026-01-05T{hour:02}:36:00Z
  members: {members}
  events: [{{post: {{alertname: A, shift: shared}}}}]
  expect:
  - {{receiver: day, firing: A, times: 2}}
  - {{between: [15m30s, 15m31s], receiver: second, firing: A}}
  - {{between: [30m30s, 30m32s], receiver: lead, firing: A}}
  until: 2h
"
        ));
        assert_eq!(code, 0, "from {hour}:36: {out}");
    }
}

#[test]
fn the_person_of_a_route_that_returns_is_paged_again() {
    let tests = "
- begins: 2026-01-05T17:31:00Z
  events: [{post: {alertname: A, shift: people}}]
  expect:
  - {at: 30s, person: ann, via: push, firing: A}
  - {at: 5m30s, person: bob, via: call, firing: A}
  - {at: 30m30s, person: ann, via: call, firing: A}
  - {at: 15h30m30s, person: ann, via: push, firing: A}
  until: 17h
";
    let (code, out) = run(tests);
    assert_eq!(code, 0, "{out}");
}

#[test]
fn a_timer_starts_again_after_a_gap_or_with_other_steps() {
    for shift in ["gap", "unlike"] {
        let (code, out) = run(&format!(
            "
- begins: 2026-01-05T17:31:00Z
  events: [{{post: {{alertname: A, shift: {shift}}}}}]
  expect: [{{at: 60m30s, receiver: lead, firing: A}}]
  others: allowed
  until: 2h
"
        ));
        assert_eq!(code, 0, "{shift}: {out}");
    }
}

#[test]
fn a_failure_does_not_blame_a_later_round() {
    for (expected, cause) in [
        ("receiver: backup, at: 5m30s", "backup sends nothing itself, and pages bob-call"),
        ("receiver: bob-call, at: 4m", "its escalation step is due 1m30s later"),
        ("receiver: bob-call, at: 7m", "delivered at 2026-01-05T00:05:30"),
    ] {
        let (code, out) = run(&format!(
            "
- events: [{{post: Rounds}}]
  expect: [{{{expected}, firing: Rounds}}]
  until: 10m
"
        ));
        assert!(code == 1 && out.contains(cause), "{expected}: {out}");
    }
}
