//! Rule 7: a fallback receiver is an ordinary receiver.

use campana_sim_world::Behaviour;

use super::{HOUR, Test, config, responder::visible, responds};

const FALLBACK: &str = "  on_failure: {receiver: phone, after: 10s}
- {name: phone, webhook_configs: [{url: 'http://phone/'}]}
";

fn failing(route: &str, rest: &str, flags: &[&str]) -> Test {
    let mut test = Test::new(1, &config(route, &format!("{FALLBACK}{rest}")), flags);
    test.set("pager", Behaviour::responds(404));
    test
}

#[test]
fn the_fallback_gets_the_resolution_although_resolved_alerts_are_collected() {
    let mut test = failing("group_interval: 5s", "", &["--alerts.gc-interval=1s"]);
    test.post(0, "A/a", 0.0, 20.0);
    test.until(15.0);
    test.set("pager", Behaviour::responds(200));
    test.until(300.0);
    test.assert_delivered("phone", &[(11, "+A/a"), (71, "-A/a")]);
}

#[test]
fn an_owed_alert_that_has_resolved_reaches_the_fallback_once() {
    let mut test = failing("group_interval: 5s", "", &[]);
    test.post(0, "A/a", 0.0, 3.0);
    test.until(HOUR);
    test.assert_delivered("phone", &[(11, "+A/a"), (11, "-A/a")]);
}

#[test]
fn the_fallback_gets_no_muted_alerts() {
    let rule = "inhibit_rules: [{source_matchers: [instance=a], target_matchers: [instance=b]}]";
    let mut test = failing("group_interval: 5m", rule, &[]);
    ["A/b", "A/c"].into_iter().for_each(|name| test.post(0, name, 0.0, HOUR));
    // Both are owed before they are muted.
    test.until(2.0);
    test.post(0, "B/a", 2.0, HOUR);
    test.fleet.silence_label(0, ("instance", "c"), HOUR).expect("valid");
    test.until(400.0);
    assert_eq!(test.alerts("phone"), ["+B/a"]);
}

#[test]
fn one_healthy_integration_keeps_the_fallback_quiet() {
    let text = config("group_interval: 5s", FALLBACK).replacen(
        "[{url:",
        "[{url: 'http://slow/'}, {url:",
        1,
    );
    let mut test = Test::new(1, &text, &[]);
    test.set("pager", Behaviour::responds(404));
    test.set("slow", responds(200, None, 4.5));
    for second in 0..40 {
        test.until(f64::from(second) * 5.0);
        test.post(0, &format!("A/{second}"), 0.0, HOUR);
    }
    test.assert_delivered("phone", &[]);
}

#[test]
fn restarts_do_not_reset_the_timer() {
    let mut test = failing("group_interval: 5m", "", &[]);
    test.post(0, "A/a", 0.0, HOUR);
    for second in [4.0, 8.0, 12.0, 16.0] {
        test.until(second);
        test.kill(0);
        test.start(0);
    }
    test.assert_delivered("phone", &[(11, "+A/a")]);
}

#[test]
fn each_receiver_has_its_own_timer() {
    let slow = "- {name: slow, on_failure: {receiver: phone, after: 1h}, webhook_configs: [{url: 'http://slow/'}]}";
    let mut test = failing("routes: [{receiver: slow, matchers: [alertname=S]}]", slow, &[]);
    test.set("slow", responds(200, None, 5.0));
    test.post(0, "S/a", 0.0, HOUR);
    test.until(3.0);
    test.post(0, "A/a", 3.0, HOUR);
    test.until(100.0);
    test.assert_delivered("phone", &[(14, "+A/a")]);
}

#[test]
fn a_reload_repairs_a_fallback_that_is_being_retried() {
    let mut test = failing("group_interval: 5m", "", &[]);
    test.set("phone", Behaviour::responds(503));
    test.post(0, "A/a", 0.0, HOUR);
    test.until(30.0);
    let repaired = config("group_interval: 5m", &FALLBACK.replace("//phone", "//mobile"));
    test.fleet.reload(&repaired).expect("valid");
    test.until(100.0);
    test.assert_delivered("mobile", &[(30, "+A/a")]);
}

#[test]
fn health_counts_only_what_is_still_owed() {
    let mut test = failing("group_interval: 5s", "", &[]);
    let waiting = |test: &mut Test| {
        let metrics = test.get("/metrics");
        let mut lines =
            metrics.lines().filter(|it| it.starts_with("campana_receiver_untold_groups{"));
        lines.find(|it| it.contains("\"team\"")).and_then(|it| it.chars().last())
    };
    test.post(0, "A/a", 0.0, HOUR);
    test.until(2.0);
    assert_eq!(waiting(&mut test), Some('1'));
    test.fleet.silence(0, "A", HOUR).expect("valid");
    test.until(100.0);
    assert_eq!(waiting(&mut test), Some('0'));
    test.assert_delivered("phone", &[]);
}

#[test]
fn a_forecast_does_not_resolve_the_other_alerts_of_the_fallback() {
    let mut test = failing("group_interval: 5m", "", &[]);
    ["A/a", "B/a"].into_iter().for_each(|name| test.post(0, name, 0.0, HOUR));
    test.until(20.0);
    test.assert_delivered("phone", &[(11, "+A/a +B/a")]);
    let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("A"));
    let explanation: serde_json::Value = serde_json::from_str(&test.get(&path)).expect("JSON");
    let forecast = explanation["forecast"].to_string();
    assert!(forecast.contains("team") && !forecast.contains("phone"), "{forecast}");
}

#[test]
fn the_timeline_says_why_the_fallback_was_notified_after_the_receiver_has_recovered() {
    let mut test = failing("group_interval: 30s", "", &[]);
    test.post(0, "A/a", 0.0, HOUR);
    test.until(20.0);
    test.set("pager", Behaviour::responds(200));
    test.until(600.0);
    let path = format!("/alerts/{}", test.fingerprint("A"));
    let text = visible(&test.page(0, &path));
    assert!(text.contains("phone was notified: fallback for team"), "{text}");
    assert_eq!(text.matches("fallback for").count(), 1, "{text}");
}

#[test]
fn every_integration_of_a_fallback_gets_the_page() {
    let rest = "  on_failure: {receiver: other, after: 1m}\n\
                - {name: other, webhook_configs: [{url: 'http://chat/'}, {url: 'http://phone/'}]}";
    let mut test = Test::new(1, &config("", rest), &[]);
    test.set("pager", Behaviour::responds(500));
    test.post(0, "A/a", 0.0, 900.0);
    test.until(100.0);
    ["chat", "phone"].into_iter().for_each(|it| test.assert_delivered(it, &[(61, "+A/a")]));
}
