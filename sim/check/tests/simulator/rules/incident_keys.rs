//! The incidents that notifications, steps and rounds open and resolve at incident systems.

use campana_config::join_extensions;
use serde_json::{Value, json};

use super::{DAY, Test, config, escalation::firing, responds};

/// The settings of each incident system, with `KEY` for its account.
const SYSTEMS: [&str; 4] = [
    "pagerduty_configs: [{url: 'http://system/', routing_key: KEY}]",
    "opsgenie_configs: [{api_url: 'http://system/', api_key: KEY, update_alerts: true}]",
    "victorops_configs: [{api_url: 'http://system/', api_key: k, routing_key: KEY}]",
    "incidentio_configs: [{url: 'http://system/', alert_source_token: KEY}]",
];

/// Returns a configuration in which `team` has the key `a`, and `urgent` has `step_key`.
fn escalating(system: &str, step_key: &str, escalation: &str) -> String {
    let urgent = format!("- {{name: urgent, {}}}\n", system.replace("KEY", step_key));
    let main = config("group_interval: 10s", &urgent)
        .replace("webhook_configs: [{url: 'http://pager/'}]", &system.replace("KEY", "a"));
    let more = format!("escalations: [{{receiver: team, {escalation}}}]");
    String::from_utf8(join_extensions(main.as_bytes(), "more.yml", more.as_bytes())).expect("UTF-8")
}

/// Returns the accepted events: `+` or `-`, and the number of the incident key by its first use.
fn events(test: &Test) -> Vec<String> {
    let mut keys = Vec::new();
    let received = test.fleet.world.receivers().received("system").iter();
    let events = received.filter(|request| request.status == 200).filter_map(|request| {
        let body: Value = serde_json::from_slice(&request.body).expect("JSON");
        let closed = request.path.strip_suffix("/close").and_then(|path| path.rsplit('/').next());
        let named = ["dedup_key", "alias", "entity_id", "groupKey"].map(|key| body[key].as_str());
        let key = closed.or(named.into_iter().flatten().next())?.to_owned();
        let is_resolution = closed.is_some()
            || body["event_action"] == "resolve"
            || body["message_type"] == "RECOVERY"
            || body["status"] == "resolved";
        if !keys.contains(&key) {
            keys.push(key.clone());
        }
        let number = keys.iter().position(|known| *known == key)?;
        Some(format!("{}{number}", if is_resolution { '-' } else { '+' }))
    });
    events.collect()
}

/// Resolves `A/a` at a second, and returns the events from then on, sorted.
fn resolve(test: &mut Test, second: f64) -> Vec<String> {
    test.until(second);
    let earlier = events(test).len();
    test.post_at(second, "A/a", 0.0, second);
    test.until(second + 100.0);
    let mut later = events(test).split_off(earlier);
    later.sort();
    later
}

#[test]
#[ignore = "needs an optimized build"]
fn a_step_under_the_key_of_an_earlier_notification_opens_and_resolves_its_own_incident() {
    for system in SYSTEMS {
        for members in [1, 3] {
            for (key, receivers, triggers, resolutions) in [
                ("a", ["urgent", "urgent"], ["+0", "+1", "+2"], ["-0", "-1", "-2"]),
                ("a", ["team", "urgent"], ["+0", "+1", "+2"], ["-0", "-1", "-2"]),
                // At another account, the first step keeps the group's key.
                ("b", ["urgent", "urgent"], ["+0", "+0", "+1"], ["-0", "-0", "-1"]),
            ] {
                let [first, second] = receivers;
                let steps = format!(
                    "steps: [{{after: 100s, receiver: {first}}}, {{after: 200s, receiver: {second}}}]"
                );
                let mut test = firing(members, &escalating(system, key, &steps));
                test.until(250.0);
                test.kill(0);
                test.start(0);
                test.until(400.0);
                let case = format!("{system} {members} {key} {receivers:?}");
                assert_eq!(events(&test), triggers, "{case}");
                assert_eq!(resolve(&mut test, 400.0), resolutions, "{case}");
            }
        }
    }
}

#[test]
fn each_round_opens_an_incident_and_the_eleventh_resolves_the_oldest() {
    for system in SYSTEMS {
        let mut test = firing(1, &escalating(system, "a", "repeat: 100s"));
        test.until(1250.0);
        assert_eq!(events(&test).join(""), "+0+1+2+3+4+5+6+7+8+9+10+11-1+12-2", "{system}");
        assert_eq!(resolve(&mut test, 1250.0).join(""), "-0-10-11-12-3-4-5-6-7-8-9", "{system}");
    }
}

#[test]
fn a_post_after_the_last_step_opens_an_incident_and_a_flap_does_not() {
    let steps = "steps: [{after: 10m, receiver: urgent}]";
    for (members, is_flap, expected) in
        [(&[0][..], false, "+0+1+2"), (&[0, 1, 2], false, "+0+1+2"), (&[0], true, "+0+1")]
    {
        let mut test = Test::new(members.len() as u32, &escalating(SYSTEMS[0], "a", steps), &[]);
        test.post_untimed(0.0, members, "A/a");
        if is_flap {
            test.post_at(2002.0, "A/a", 0.0, 2002.0);
        }
        test.post_untimed(2003.0, members, "A/a");
        test.until(2200.0);
        let mut opened = events(&test);
        opened.sort();
        opened.dedup();
        assert_eq!(opened.concat(), expected, "{members:?} {is_flap}");
    }
}

#[test]
fn retries_and_further_alerts_go_to_the_incident_of_their_step() {
    let steps = "steps: [{after: 100s, receiver: urgent}]";
    let mut test = firing(1, &escalating(SYSTEMS[0], "a", steps));
    test.until(90.0);
    test.set("system", responds(503, None, 0.0));
    test.until(150.0);
    test.set("system", responds(200, None, 0.0));
    test.post_at(200.0, "A/b", 200.0, DAY);
    test.until(400.0);
    assert_eq!(events(&test), ["+0", "+1", "+0", "+1"]);
}

#[test]
fn an_incident_that_resolves_under_a_silence_does_not_swallow_the_next() {
    let steps = "steps: [{after: 20s, receiver: urgent}]";
    let mut test = firing(1, &escalating(SYSTEMS[0], "a", steps));
    test.until(50.0);
    let [starts, ends] = [50.0, 500.0].map(|second| test.fleet.stamp(test.began, second));
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "A", "isRegex": false}],
        "startsAt": starts, "endsAt": ends, "createdBy": "ann", "comment": "on it",
    });
    assert_eq!(test.send(0, "POST", "/api/v2/silences", &silence.to_string()).0, 200);
    assert_eq!(resolve(&mut test, 80.0), ["-0", "-1"]);
    test.post_at(600.0, "A/a", 600.0, DAY);
    test.until(700.0);
    assert_eq!(events(&test)[4..], ["+0", "+1"]);
}

#[test]
fn the_incident_of_a_step_is_resolved_after_its_receiver_was_renamed() {
    let steps = "steps: [{after: 100s, receiver: urgent}]";
    for system in SYSTEMS {
        for (members, restarts) in [(1, false), (1, true), (3, false)] {
            let text = escalating(system, "a", steps);
            let mut test = firing(members, &text);
            test.until(200.0);
            if restarts {
                test.kill(0);
            }
            test.fleet.reload(&text.replace("urgent", "loud")).expect("it loads");
            if restarts {
                test.start(0);
            }
            let case = format!("{system} {members} {restarts}");
            assert_eq!(resolve(&mut test, 500.0), ["-0", "-1"], "{case}");
            assert!(!events(&test).contains(&"+2".into()), "{case}");
        }
    }
}

#[test]
fn a_new_alert_and_its_step_do_not_join_incidents_that_only_single_posts_keep_open() {
    let steps = "steps: [{after: 10m, receiver: urgent}]";
    for (is_single, expected) in [(true, "+0+1+2+3+2"), (false, "+0+1+0+1+0")] {
        for system in SYSTEMS {
            let mut test = Test::new(1, &escalating(system, "a", steps), &[]);
            if is_single {
                test.post_untimed(0.0, &[0], "A/a");
            } else {
                test.post_at(0.0, "A/a", 0.0, DAY);
            }
            test.post_at(1000.0, "A/b", 1000.0, DAY);
            test.post_at(1700.0, "A/c", 1700.0, DAY);
            test.until(1800.0);
            assert_eq!(events(&test).concat(), expected, "{system}");
        }
    }
}
