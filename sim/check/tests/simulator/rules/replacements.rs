//! A new alert takes over the timer of one that it replaces (docs/reference/on-call.md).

use serde_json::json;

use super::{DAY, HOUR, Test, escalation::escalating, responds};

const STEPS: &str = "[{after: 15m, receiver: phone}]";

/// Lets `A/a` fire for ten minutes, and a `new` alert from a second on. Flushes are a minute apart.
fn replaced(members: u32, config: &str, new: &str, new_start: f64, prepare: fn(&mut Test)) -> Test {
    let mut test = Test::new(members, config, &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(10.0);
    prepare(&mut test);
    if new_start < 590.0 {
        test.post_at(new_start, new, new_start, DAY);
    }
    test.post_at(590.0, "A/a", 0.0, 590.0);
    test.post_at(new_start.max(590.0), new, new_start, DAY);
    test.until(HOUR);
    test
}

fn first_step(test: &Test) -> Option<u64> {
    test.delivered("phone").first().map(|(at, _)| *at)
}

#[test]
#[ignore = "needs an optimized build"]
fn the_timer_continues_if_the_start_is_near_the_end_and_before_the_flush_that_sees_it() {
    for members in [1, 3] {
        for (start, step_at) in
            [(500.0, 1441), (535.0, 901), (590.0, 901), (599.0, 901), (605.0, 1506)]
        {
            let test = replaced(members, &escalating("", "", STEPS), "A/b", start, |_| {});
            assert_eq!(first_step(&test), Some(step_at), "{members} members, start at {start}");
        }
    }
}

#[test]
fn any_other_alert_counts_from_its_own_first_flush() {
    let default = escalating("", "", STEPS);
    let per_alert = default.replace("steps:", "per: alert, steps:");
    let one_group = default.replace("group_by: [alertname]", "group_by: []");
    let nothing: fn(&mut Test) = |_| {};
    let acknowledge: fn(&mut Test) = |test| _ = test.acknowledge(0, "8h");
    for (case, config, new, start, prepare, step_at) in [
        ("per: alert", &per_alert, "A/b", 590.0, nothing, 1501),
        ("another name", &one_group, "B/b", 590.0, nothing, 1501),
        ("acknowledged", &default, "A/b", 590.0, acknowledge, 1501),
        ("the same labels", &default, "A/a", 620.0, nothing, 1521),
    ] {
        assert_eq!(first_step(&replaced(1, config, new, start, prepare)), Some(step_at), "{case}");
    }
}

#[test]
fn a_warning_does_not_take_its_age_into_the_steps_of_a_critical_alert() {
    let other = "steps: [{after: 1h, receiver: lead}]}, \
                 {receiver: team, matchers: [severity=critical], steps:";
    let config = escalating("", "", STEPS)
        .replace("alertname!=Info", "severity=warning")
        .replacen("steps:", other, 1);
    let mut test = Test::new(1, &config, &[]);
    let labels = |severity| [json!({"alertname": "A", "instance": "a", "severity": severity})];
    test.post_labels(0, &labels("warning"), 0.0, 590.0);
    test.until(590.0);
    test.post_labels(0, &labels("critical"), 590.0, DAY);
    test.until(HOUR);
    assert_eq!(first_step(&test), Some(1501));
}

#[test]
fn a_flush_that_has_seen_the_end_stops_the_timer_even_if_the_alert_stays_in_its_group() {
    let config = escalating("", "", STEPS);
    let fail: fn(&mut Test) = |test| test.set("pager", responds(503, None, 0.0));
    assert_eq!(first_step(&replaced(1, &config, "A/b", 599.0, fail)), Some(901));
    assert_eq!(first_step(&replaced(1, &config, "A/b", 605.0, fail)), Some(1561));
}

#[test]
fn the_flush_of_another_route_does_not_keep_the_timer_from_an_alert_that_has_started_by_then() {
    let routes = "group_wait: 1s, routes: [{receiver: lead, continue: true, group_wait: 0s}, {}]";
    let config = escalating("", "", STEPS).replace("group_wait: 1s", routes);
    assert_eq!(first_step(&replaced(1, &config, "A/b", 595.0, |_| {})), Some(901));
}

#[test]
fn an_acknowledgement_ends_a_chain_of_replacements() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(590.0, "A/a", 0.0, 590.0);
    test.post_at(590.0, "A/b", 590.0, DAY);
    test.until(610.0);
    test.acknowledge(0, "8h");
    test.post_at(620.0, "A/b", 590.0, 620.0);
    test.post_at(630.0, "A/c", 630.0, DAY);
    test.until(HOUR);
    assert_eq!(first_step(&test), Some(1561));
}
