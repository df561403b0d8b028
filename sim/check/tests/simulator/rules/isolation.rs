//! Rules 2 to 4: failures are isolated, rate limits have a scope, and attempts have no extra
//! timeout.

use campana_sim_world::Behaviour;

use super::{HOUR, Test, config, responds};

const OTHER: &str = "- {name: other, webhook_configs: [{url: 'http://pager/other'}]}";

#[test]
fn a_dead_webhook_gets_few_requests_and_everything_soon_after_its_return() {
    for interval in ["10s", "5m"] {
        let mut test = Test::new(1, &config(&format!("group_interval: {interval}"), ""), &[]);
        test.set("pager", Behaviour::responds(503));
        test.post_groups(0, "G", 50, "critical");
        test.until(61.0);
        let count = test.requests("pager").len();
        assert!(count <= 150, "{count} requests in the first minute");
        test.until(400.0);
        let requests = test.requests("pager");
        for name in (0..50).map(|n| format!("+G{n}/a")) {
            let own = requests.iter().filter(|(_, alerts)| *alerts == name).map(|(at, _)| *at);
            let times: Vec<u64> = own.chain([400]).collect();
            assert!(times[0] == 1 && times.windows(2).all(|it| it[1] - it[0] <= 60), "{times:?}");
        }
        test.set("pager", Behaviour::responds(200));
        test.until(410.0);
        assert_eq!(test.delivered("pager").len(), 50);
    }
}

#[test]
fn a_first_attempt_never_waits_for_the_failures_of_other_groups() {
    for failure in
        [responds(500, None, 0.0), responds(503, Some(3600), 0.0), responds(502, None, 5.0)]
    {
        let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
        test.fleet.world.receivers_mut().set_behaviour_for_body("pager", "Bad", failure);
        test.post_groups(0, "Bad", 200, "critical");
        test.until(90.0);
        test.post(0, "A/a", 90.0, HOUR);
        test.until(100.0);
        test.assert_delivered("pager", &[(91, "+A/a")]);
    }
}

#[test]
fn errors_about_single_messages_do_not_pace_the_retries_of_others() {
    let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
    test.set("pager", Behaviour::responds(500));
    test.post_groups(0, "Bad", 30, "critical");
    test.post(0, "A/a", 0.0, HOUR);
    test.until(100.0);
    test.fleet.world.receivers_mut().set_behaviour_for_body(
        "pager",
        "\"A\"",
        Behaviour::responds(200),
    );
    test.until(110.0);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
}

#[test]
fn a_failing_integration_does_not_delay_the_flushes_of_another() {
    let text = config("group_interval: 5m", "").replace("[{url:", "[{url: 'http://down/'}, {url:");
    let mut test = Test::new(1, &text, &[]);
    test.set("down", Behaviour::Hangs);
    test.fleet.silence_label(0, ("instance", "b"), 30.0).expect("valid");
    test.post(0, "A/a", 0.0, HOUR);
    test.post(0, "A/b", 0.0, HOUR);
    test.until(100.0);
    test.assert_delivered("pager", &[(1, "+A/a"), (30, "+A/a +A/b")]);
}

#[test]
fn integrations_that_refuse_do_not_keep_flushing_for_each_other() {
    let text = config("group_interval: 10s", "")
        .replace("[{url:", "[{url: 'http://a/'}, {url: 'http://b/'}, {url:");
    let mut test = Test::new(1, &text, &[]);
    test.set("a", responds(400, None, 0.3));
    test.set("b", responds(400, None, 0.7));
    test.set("pager", responds(503, None, 0.0));
    test.post(0, "A/a", 0.0, HOUR);
    // A silence that expires flushes the group between two ticks.
    test.fleet.silence_label(0, ("instance", "b"), 11.5).expect("valid");
    test.post(0, "A/b", 0.0, HOUR);
    test.until(100.0);
    assert!(test.requests("a").len() <= 21, "{:?}", test.requests("a"));
}

#[test]
fn retry_after_on_a_503_paces_retries_to_ten_seconds_at_most() {
    let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
    test.set("pager", responds(503, Some(3600), 0.0));
    test.post(0, "A/a", 0.0, HOUR);
    test.until(30.0);
    let times: Vec<u64> = test.requests("pager").into_iter().map(|(at, _)| at).collect();
    assert_eq!(times, [1, 10, 19, 28]);
}

#[test]
fn a_rate_limit_holds_its_scope_only_and_is_probed_after_a_minute() {
    let route = "group_interval: 5m, routes: [{receiver: other, matchers: [alertname=Other]}]";
    let mut test = Test::new(1, &config(route, OTHER), &[]);
    test.set("pager", responds(429, Some(600), 0.0));
    test.post(0, "A/a", 0.0, HOUR);
    test.until(5.0);
    test.set("pager", Behaviour::responds(200));
    test.post(0, "B/a", 5.0, HOUR);
    test.post(0, "Other/a", 5.0, HOUR);
    test.until(30.0);
    let fingerprint = test.fingerprint("B");
    for path in [format!("/api/v2/alerts/{fingerprint}/explain"), format!("/alerts/{fingerprint}")]
    {
        assert!(test.get(&path).contains("rate limit is reached"), "{path}");
    }
    test.until(100.0);
    test.assert_delivered("pager", &[(6, "+Other/a"), (61, "+A/a"), (61, "+B/a")]);
}

#[test]
fn without_retry_after_the_pause_doubles_to_ten_seconds() {
    let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
    test.set("pager", Behaviour::responds(429));
    test.post_groups(0, "G", 5, "info");
    test.until(40.0);
    let times: Vec<u64> = test.requests("pager").into_iter().map(|(at, _)| at).collect();
    assert_eq!(times, [1, 1, 1, 1, 1, 2, 4, 8, 16, 26, 36]);
}

#[test]
fn rate_limited_notifications_leave_by_severity_then_age_and_keep_their_place() {
    let mut test = Test::new(1, &config("group_interval: 10s", ""), &[]);
    test.set("pager", Behaviour::responds(429));
    for (at, name, severity) in
        [(0.0, "Old", "warning"), (3.0, "New", "warning"), (6.0, "Page", "critical")]
    {
        test.until(at);
        test.post_groups(0, name, 1, severity);
    }
    test.until(100.0);
    assert!(test.requests("pager").iter().all(|(at, alerts)| *at < 8 || alerts == "+Page0/a"));
    test.set("pager", Behaviour::responds(200));
    test.until(111.0);
    assert_eq!(test.alerts("pager"), ["+Page0/a", "+Old0/a", "+New0/a"]);
}

#[test]
fn a_success_that_was_in_flight_does_not_lift_a_rate_limit() {
    let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
    test.set("pager", responds(429, Some(30), 0.0));
    test.fleet.world.receivers_mut().set_behaviour_for_body(
        "pager",
        "Slow",
        responds(200, None, 3.0),
    );
    test.post_groups(0, "Slow", 5, "info");
    test.post_groups(0, "G", 100, "info");
    test.until(30.9);
    assert_eq!(test.delivered("pager").len(), 5);
    assert!(test.requests("pager").iter().all(|(at, _)| *at == 1), "{:?}", test.requests("pager"));
}

#[test]
fn a_slow_receiver_has_the_whole_flush_to_respond() {
    let mut test = Test::new(1, &config("group_interval: 2m", ""), &[]);
    test.set("pager", responds(200, None, 119.0));
    test.post(0, "A/a", 0.0, HOUR);
    test.until(600.0);
    test.assert_delivered("pager", &[(1, "+A/a")]);
}

#[test]
fn a_refused_page_is_retried_once_the_service_accepts_another_message() {
    for (status, is_test) in [(401, false), (400, false), (403, true)] {
        let mut test = Test::new(1, &config("", ""), &[]);
        test.set("pager", responds(status, None, 0.0));
        test.post(0, "A/a", 0.0, 900.0);
        test.until(50.0);
        test.set("pager", responds(200, None, 0.0));
        if is_test {
            test.send(0, "POST", "/api/v2/receivers/test?receiver=team", "");
        } else {
            test.post(0, "B/a", 50.0, 900.0);
        }
        test.until(53.0);
        assert!(test.alerts("pager").contains(&"+A/a".to_owned()), "{status}");
    }
}
