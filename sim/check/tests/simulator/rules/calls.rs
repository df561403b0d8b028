//! Rule 11: calls under a limit take turns.

use campana_sim::{
    check::check,
    generate::empty,
    play::play,
    schedule::{Alert, Medium, Role, Sender, Span, Webhook},
};
use campana_sim_world::phone_settings;

use super::{DAY, HOUR, Test, config, responds};

/// Returns the settings of a receiver that calls one phone. A call lasts 20 seconds.
fn phone() -> String {
    phone_settings(Medium::Call, &[0], false) + "  limit: {notifications: 5, per: 15m}\n"
}

fn calling(route: &str, rest: &str) -> String {
    config(route, rest).replace("  webhook_configs: [{url: 'http://pager/'}]\n", &phone())
}

impl Test {
    /// Asserts the alerts of all calls, and that none began during another.
    #[track_caller]
    fn assert_calls(&self, expected: &[&str]) {
        let calls = self.delivered("pager");
        let names = calls.iter().map(|it| it.1.replace("/a", "").replace('+', ""));
        assert_eq!(Vec::from_iter(names), expected, "{calls:?}");
        assert!(calls.windows(2).all(|it| it[1].0 - it[0].0 >= 20), "{calls:?}");
    }
}

/// Fires one group at each time, and returns when a person first hears each. No call is refused.
fn heard_at(members: usize, starts: &[f64], phone: Webhook) -> Vec<f64> {
    let mut schedule = empty(1, members);
    (schedule.settings.limit, schedule.end) = (Some((5, 900.0)), 1500.0);
    schedule.webhooks.push(Webhook { medium: Medium::Call, role: Role::Primary, ..phone });
    for (group, at) in starts.iter().enumerate() {
        schedule.alerts.push(Alert::new(group, 0, vec![Span::new(*at, HOUR)]));
        Sender::prometheus(0..members).post(&mut schedule, group..group + 1, || 0.001);
    }
    let run = play(&schedule).expect("it can be played");
    assert_eq!(check(&run).violations.first(), None);
    assert!(run.attempts.iter().all(|it| it.rings_until.is_some()));
    let heard = |alert| run.attempts.iter().find(|it| !it.is_lost && it.fires(alert));
    (0..starts.len()).map(|it| heard(it).expect("it is heard").at).collect()
}

#[test]
fn whoever_answers_after_six_minutes_hears_the_whole_storm_in_one_call() {
    for members in [1, 3] {
        // The first flush is at second 130, the second at 430, and its redial a minute later.
        let asleep = Webhook { losses: vec![Span::new(0.0, 490.0)], ..Webhook::default() };
        let heard = heard_at(members, &[100.0; 12], asleep);
        assert!(heard.iter().all(|at| *at == heard[0] && *at < 505.0), "{heard:?}");
    }
}

#[test]
fn the_next_call_has_the_alerts_of_an_unanswered_one() {
    let asleep = Webhook { losses: vec![Span::new(0.0, 240.0)], ..Webhook::default() };
    // The redial is not answered either.
    let heard = heard_at(1, &[100.0, 300.0], asleep);
    assert!(heard[0] == heard[1] && heard[0] < 335.0, "{heard:?}");
}

#[test]
fn a_long_call_is_not_interrupted() {
    for members in [1, 3] {
        let phone = Webhook { call_length: Some(400.0), ..Webhook::default() };
        let heard = heard_at(members, &[100.0, 110.0], phone);
        assert!((400.0..415.0).contains(&(heard[1] - heard[0])), "{heard:?}");
    }
}

#[test]
fn calls_that_wait_together_become_one() {
    for members in [1, 3] {
        let mut test = Test::new(members, &calling("", ""), &[]);
        for (at, name) in [(0.0, "A/a"), (5.0, "B/a"), (6.0, "C/a"), (9.0, "D/a"), (40.0, "E/a")] {
            test.post_at(at, name, at, DAY);
        }
        test.until(HOUR);
        test.assert_calls(&["A", "B C D", "E"]);
    }
}

#[test]
fn a_second_outage_in_a_firing_group_rings_the_phone_but_not_a_webhook() {
    for (members, restarts) in [(1, false), (1, true), (3, false)] {
        let route = "group_interval: 1m, routes: [{receiver: chat, continue: true}, {}]";
        let chat = "- {name: chat, webhook_configs: [{url: 'http://chat/', send_resolved: false}]}";
        let mut test = Test::new(members, &calling(route, chat), &[]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.post_at(0.0, "A/b", 0.0, DAY);
        test.post_at(100.0, "A/b", 0.0, 100.0);
        test.until(200.0);
        if restarts {
            test.kill(0);
            test.start(0);
        }
        test.post_at(300.0, "A/a", 0.0, DAY);
        test.post_at(300.0, "A/b", 300.0, DAY);
        test.until(HOUR);
        let calls = test.delivered("pager");
        assert_eq!(test.alerts("pager"), ["+A/a +A/b"; 2], "{members} {restarts}");
        assert!((300..=365).contains(&calls[1].0), "{members} {restarts}: {calls:?}");
        if !restarts {
            assert_eq!(test.alerts("chat"), ["+A/a +A/b"], "{members}");
        }
    }
}

#[test]
fn a_second_outage_rings_after_a_restart_that_has_forgotten_the_first() {
    let mut test = Test::new(1, &calling("group_interval: 1m", ""), &["--alerts.gc-interval=1m"]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(0.0, "A/b", 0.0, DAY);
    test.post_at(100.0, "A/b", 0.0, 100.0);
    test.stop_at(1000.0, 0);
    test.start_at(1010.0, 0);
    test.post_at(1300.0, "A/a", 0.0, DAY);
    test.post_at(1300.0, "A/b", 1300.0, DAY);
    test.until(HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a +A/b"; 2]);
}

#[test]
fn a_member_with_an_empty_disk_takes_a_later_start_for_no_second_outage() {
    let mut test = Test::new(2, &calling("group_interval: 1m", ""), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.replace_at(300.0, 0);
    // The sender gives no start, or has been restarted.
    test.post_at(330.0, "A/a", 330.0, DAY);
    test.until(HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
}

#[test]
fn an_alert_that_returns_with_its_old_start_rings_no_second_time() {
    for members in [1, 3] {
        let mut test = Test::new(members, &calling("group_interval: 1m", ""), &[]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.post_at(0.0, "A/b", 0.0, DAY);
        test.post_at(100.0, "A/b", 0.0, 100.0);
        test.post_at(200.0, "A/b", 0.0, DAY);
        test.until(HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a +A/b"], "{members}");
    }
}

#[test]
fn a_number_that_stays_rate_limited_does_not_hold_the_summary_of_another() {
    let other = phone_settings(Medium::Call, &[1], false).replace("A1", "A0");
    let route = "routes: [{matchers: [severity=critical], receiver: urgent}]";
    let text = calling(route, &format!("- name: urgent\n{other}"))
        .replace("notifications: 5", "notifications: 1");
    let mut test = Test::new(1, &text, &[]);
    let receivers = test.fleet.world.receivers_mut();
    receivers.set_behaviour_for_body("pager", "Outage0", responds(429, None, 0.0));
    test.post_groups(0, "First", 1, "warning");
    test.until(60.0);
    test.set("pager", responds(429, None, 0.0));
    test.post_groups(0, "Slow", 2, "warning");
    test.until(70.0);
    test.post_groups(0, "Outage", 1, "critical");
    test.until(100.0);
    test.set("pager", responds(200, None, 0.0));
    test.until(200.0);
    let calls = test.delivered("pager");
    let has_called = |name: &str| calls.iter().any(|call| call.1.contains(name));
    assert!(has_called("Slow1") && !has_called("Outage0"), "{calls:?}");
}

#[test]
fn after_a_rate_limit_the_first_call_names_the_most_severe_alert() {
    for limit in ["notifications: 5", "notifications: 1"] {
        for critical_at in [0.0, 4.0, 10.0, 25.0] {
            for repaired_at in [40.0, 43.0, 47.0, 55.0] {
                let text = calling("", "").replace("notifications: 5", limit);
                let mut test = Test::new(1, &text, &[]);
                test.set("pager", responds(429, None, 0.0));
                test.post_groups(0, "Slow", 3, "warning");
                test.until(critical_at);
                test.post_groups(0, "Outage", 1, "critical");
                test.until(repaired_at);
                test.set("pager", responds(200, None, 0.0));
                test.until(300.0);
                let calls = test.delivered("pager");
                let case = format!("{limit}, {critical_at}, {repaired_at}: {calls:?}");
                assert!(calls[0].1.contains("Outage0"), "{case}");
                assert!((calls[0].0 as f64) < repaired_at + 15.0, "{case}");
                let named = |name: &str| calls.iter().filter(|call| call.1.contains(name)).count();
                assert_eq!(["Outage0", "Slow0", "Slow1", "Slow2"].map(named), [1; 4], "{case}");
            }
        }
    }
}

#[test]
fn two_receivers_with_one_number_get_the_next_two_calls() {
    let route = "routes: [{matchers: [severity=critical], receiver: urgent}]";
    let mut test = Test::new(1, &calling(route, &format!("- name: urgent\n{}", phone())), &[]);
    test.post_groups(0, "W", 3, "warning");
    test.post_groups(0, "C", 3, "critical");
    test.until(10.0);
    test.post_groups(0, "D", 1, "critical");
    test.until(600.0);
    test.assert_calls(&["C0 C1 C2", "W0 W1 W2", "D0"]);
}

#[test]
fn a_waiting_call_is_suspended_while_its_alert_is_acknowledged() {
    for (members, end) in [1, 3].into_iter().flat_map(|it| [(it, "expiry"), (it, "request")]) {
        let mut test = Test::new(members, &calling("", ""), &[]);
        test.post_at(0.0, "B/a", 0.0, DAY);
        test.post_at(5.0, "A/a", 5.0, DAY);
        test.until(10.0);
        let last = members as usize - 1;
        let id = test.acknowledge(last, if end == "expiry" { "990s" } else { "8h" });
        test.stop_at(100.0, 0);
        test.start(0);
        test.post_at(130.0, "A/a", 5.0, DAY);
        test.until(1000.0);
        test.assert_calls(&["B"]);
        if end == "request" {
            assert_eq!(
                test.send(last, "DELETE", &format!("/api/v2/acknowledgements/{id}"), "").0,
                200
            );
        }
        test.until(1005.0);
        test.assert_calls(&["B", "A"]);
    }
}

#[test]
fn an_acknowledged_alert_that_resolves_while_it_waits_causes_no_call() {
    let mut test = Test::new(1, &calling("", ""), &[]);
    for (at, name) in [(0.0, "B/a"), (4.0, "C/a"), (5.0, "A/a")] {
        test.post_at(at, name, at, DAY);
    }
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.post_at(12.0, "A/a", 5.0, 12.0);
    test.until(HOUR);
    test.assert_calls(&["B", "C"]);
}

#[test]
fn the_call_of_a_fallback_is_suspended_too() {
    let rest = format!("  on_failure: {{receiver: other, after: 30s}}\n- name: other\n{}", phone());
    let mut test = Test::new(1, &config("", &rest).replace("pager", "chat"), &[]);
    test.set("chat", responds(500, None, 0.0));
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(31.5);
    test.acknowledge(0, "10m");
    test.until(630.0);
    test.assert_calls(&[]);
    test.until(700.0);
    test.assert_calls(&["A"]);
}

#[test]
fn a_shutdown_does_not_dial_into_a_call() {
    let mut test = Test::new(1, &calling("", ""), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(5.0, "B/a", 5.0, DAY);
    test.stop_at(10.0, 0);
    test.start(0);
    test.until(40.0);
    test.assert_calls(&["A", "B"]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_healthy_cluster_leaves_all_calls_to_its_first_member() {
    // The later alerts begin at every moment around the end of the first call.
    for start in 16..32 {
        let mut test = Test::new(3, &calling("", ""), &["--cluster.peer-timeout=2s"]);
        for at in [0].into_iter().chain(start..start + 4).chain([50, 51, 60]).map(f64::from) {
            test.post_at(at, &format!("A{at}/a"), at, DAY);
        }
        test.until(300.0);
        let (calls, texts) = (test.fleet.world.receivers().received("pager"), test.alerts("pager"));
        assert!(calls.iter().all(|it| it.from == test.fleet.host(0)), "{start}: {texts:?}");
        assert_eq!(texts.concat().matches('+').count(), 8, "{start}: {texts:?}");
    }
}

#[test]
fn a_single_call_behind_a_slow_request_is_not_summarized() {
    let mut schedule = empty(1, 1);
    (schedule.settings.limit, schedule.end) = (Some((5, 900.0)), 400.0);
    let phone = Webhook { medium: Medium::Call, response_time: 5.0, ..Webhook::default() };
    schedule.webhooks.push(phone);
    for (group, at) in [100.0, 102.0].into_iter().enumerate() {
        schedule.alerts.push(Alert::new(group, 0, vec![Span::new(at, HOUR)]));
        Sender::prometheus(0..1).post(&mut schedule, group..group + 1, || 0.001);
    }
    let run = play(&schedule).expect("it can be played");
    assert_eq!(Vec::from_iter(run.attempts.iter().map(|it| it.is_summary)), [false, false]);
}
