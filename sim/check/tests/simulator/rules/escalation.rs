//! Escalations and acknowledgements (docs/ON-CALL.md).

use std::ops::Range;

use campana_config::join_extensions;
use serde_json::{Value, json};

use super::{DAY, HOUR, Test, config, responds};

pub(crate) const STEPS: &str = "[{after: 100s, receiver: phone}, {after: 300s, receiver: lead}]";

/// Returns a configuration whose receiver `team` escalates with these steps.
pub(crate) fn escalating(route: &str, rest: &str, steps: &str) -> String {
    let receivers = "- {name: phone, webhook_configs: [{url: 'http://phone/'}]}\n\
                     - {name: lead, webhook_configs: [{url: 'http://lead/'}]}\n";
    let main = config(&format!("group_interval: 60s, {route}"), &format!("{receivers}{rest}"));
    let extensions =
        format!("escalations: [{{receiver: team, matchers: [alertname!=Info], steps: {steps}}}]");
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8(joined).expect("UTF-8")
}

/// Starts members, and posts `A/a` to all of them.
pub(crate) fn firing(members: u32, config: &str) -> Test {
    let mut test = Test::new(members, config, &[]);
    (0..members as usize).for_each(|member| test.post(member, "A/a", 0.0, 30.0 * DAY));
    test
}

pub(crate) fn standard(members: u32) -> Test {
    firing(members, &escalating("", "", STEPS))
}

impl Test {
    pub(crate) fn send(
        &mut self,
        member: usize,
        method: &str,
        path: &str,
        body: &str,
    ) -> (u16, Value) {
        let response =
            self.fleet.world.request(self.fleet.host(member), method, path, body.as_bytes());
        let response = response.expect("it runs");
        (response.status, serde_json::from_slice(&response.body).unwrap_or_default())
    }

    /// Posts `A/a` with only an end, which becomes its start too.
    pub(crate) fn post_without_start(&mut self, member: usize, ends: f64) {
        let labels = json!({"alertname": "A", "instance": "a"});
        let body = json!([{"labels": labels, "endsAt": self.fleet.stamp(self.began, ends)}]);
        assert_eq!(self.send(member, "POST", "/api/v2/alerts", &body.to_string()).0, 200);
    }

    /// Renews `A/a` without a start every 30 seconds.
    fn renew_without_start(&mut self, seconds: Range<u32>) {
        for second in seconds.step_by(30).map(f64::from) {
            self.until(second);
            self.post_without_start(0, second + 240.0);
        }
    }

    /// Acknowledges the alerts named `A`, and returns the ID.
    pub(crate) fn acknowledge(&mut self, member: usize, duration: &str) -> String {
        let matchers = json!([{"name": "alertname", "value": "A", "isRegex": false}]);
        let body = json!({"matchers": matchers, "createdBy": "on-call", "duration": duration});
        let (status, body) =
            self.send(member, "POST", "/api/v2/acknowledgements", &body.to_string());
        assert_eq!(status, 200, "{body}");
        body["acknowledgementID"].as_str().expect("an ID").to_owned()
    }
}

#[test]
fn steps_follow_the_first_notification_and_every_receiver_gets_the_resolution() {
    let mut test = standard(1);
    test.post(0, "Info/a", 0.0, 400.0);
    test.until(400.0);
    test.post(0, "A/a", 0.0, 400.0);
    test.until(HOUR);
    test.assert_delivered("phone", &[(101, "+A/a"), (421, "-A/a")]);
    test.assert_delivered("lead", &[(301, "+A/a"), (421, "-A/a")]);
    assert_eq!(test.delivered("pager").len(), 4, "two groups fire and resolve");
}

#[test]
fn steps_count_although_the_first_notification_is_not_delivered() {
    let mut test = standard(1);
    test.set("pager", responds(500, None, 0.0));
    test.until(200.0);
    test.assert_delivered("phone", &[(101, "+A/a")]);
}

#[test]
fn a_resolved_alert_does_not_escalate() {
    let mut test = standard(1);
    test.until(99.0);
    test.post(0, "A/a", 0.0, 99.0);
    test.until(HOUR);
    test.assert_delivered("phone", &[]);
}

#[test]
fn a_later_alert_of_the_group_has_its_own_count_and_steps_carry_the_current_alerts() {
    let mut test = standard(1);
    test.until(30.0);
    test.post(0, "A/b", 30.0, DAY);
    test.until(200.0);
    test.assert_delivered("pager", &[(1, "+A/a"), (61, "+A/a +A/b")]);
    test.assert_delivered("phone", &[(101, "+A/a"), (161, "+A/a +A/b")]);
}

#[test]
fn a_step_may_notify_a_receiver_again() {
    let steps = "[{after: 50s, receiver: team}, {after: 100s, receiver: phone}, \
                 {after: 200s, receiver: phone}]";
    let mut test = firing(1, &escalating("", "", steps));
    test.until(HOUR);
    test.assert_delivered("pager", &[(1, "+A/a"), (51, "+A/a")]);
    test.assert_delivered("phone", &[(101, "+A/a"), (201, "+A/a")]);
}

#[test]
fn an_acknowledgement_stops_repeats_and_steps_until_it_expires_and_then_the_count_starts_again() {
    let mut test = firing(1, &escalating("repeat_interval: 10m", "", STEPS));
    test.until(150.0);
    test.acknowledge(0, "1h");
    test.until(HOUR + 500.0);
    test.assert_delivered("pager", &[(1, "+A/a"), (3781, "+A/a")]);
    test.assert_delivered("phone", &[(101, "+A/a"), (3850, "+A/a")]);
    test.assert_delivered("lead", &[(4050, "+A/a")]);
}

#[test]
fn expiring_an_acknowledgement_restarts_the_count_on_every_member() {
    let mut test = firing(3, &escalating("", "", "[{after: 10s, receiver: phone}]"));
    test.until(5.0);
    let id = test.acknowledge(2, "1h");
    test.until(70.0);
    assert_eq!(test.send(1, "DELETE", &format!("/api/v2/acknowledgements/{id}"), "").0, 200);
    test.until(HOUR);
    test.assert_delivered("phone", &[(80, "+A/a")]);
}

#[test]
fn an_acknowledgement_covers_neither_new_alerts_nor_a_new_firing() {
    let mut test = standard(1);
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.post(0, "A/b", 10.0, DAY);
    test.until(170.0);
    test.post(0, "A/a", 0.0, 170.0);
    test.until(190.0);
    // The sender reuses the old start.
    test.post(0, "A/a", 0.0, DAY);
    test.until(350.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "+A/a +A/b", "+A/b -A/a", "+A/a +A/b"]);
    test.assert_delivered("phone", &[(161, "+A/b"), (341, "+A/a +A/b")]);
}

#[test]
fn a_new_firing_between_two_flushes_ends_the_acknowledgement_and_restarts_the_count() {
    for starts in [10.0, 20.0] {
        let mut test = standard(1);
        test.until(10.0);
        test.acknowledge(0, "8h");
        test.post(0, "A/a", 0.0, 10.0);
        test.until(20.0);
        test.post(0, "A/a", starts, DAY);
        test.until(200.0);
        test.assert_delivered("phone", &[(120, "+A/a")]);
    }
}

#[test]
fn a_new_firing_during_a_restart_ends_the_acknowledgement() {
    let mut test = standard(1);
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.kill(0);
    test.until(50.0);
    test.start(0);
    test.post(0, "A/a", 40.0, DAY);
    test.until(200.0);
    test.assert_delivered("phone", &[(150, "+A/a")]);
}

#[test]
fn an_alert_that_flaps_between_flushes_still_escalates() {
    let mut test = standard(1);
    for at in [20.0, 80.0] {
        test.until(at);
        test.post(0, "A/a", 0.0, at);
        test.until(at + 5.0);
        test.post(0, "A/a", at + 5.0, DAY);
    }
    test.until(200.0);
    test.assert_delivered("phone", &[(101, "+A/a")]);
}

#[test]
fn a_step_that_fell_due_while_its_alert_flapped_is_sent_at_once() {
    let mut test = standard(1);
    test.until(95.0);
    test.post(0, "A/a", 0.0, 95.0);
    test.until(105.0);
    test.post(0, "A/a", 105.0, DAY);
    test.until(200.0);
    test.assert_delivered("phone", &[(105, "+A/a")]);
}

#[test]
fn a_step_waits_for_the_start_delay() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &["--dispatch.start-delay=30s"]);
    test.post(0, "A/a", 0.0, DAY);
    test.until(100.0);
    test.kill(0);
    test.start(0);
    test.until(200.0);
    test.assert_delivered("phone", &[(130, "+A/a")]);
}

#[test]
fn an_acknowledgement_stops_a_step_that_is_being_retried() {
    let mut test = standard(1);
    test.set("phone", responds(500, None, 0.0));
    test.until(110.0);
    assert!(!test.requests("phone").is_empty());
    test.acknowledge(0, "8h");
    test.set("phone", responds(200, None, 0.0));
    test.until(HOUR);
    test.assert_delivered("phone", &[]);
}

#[test]
fn a_silence_between_two_flushes_restarts_the_count() {
    for flags in [&[][..], &["--no-dispatch.flush-on-unmute"]] {
        let mut test = Test::new(1, &escalating("", "", STEPS), flags);
        test.post(0, "A/a", 0.0, DAY);
        test.until(10.0);
        test.fleet.silence(0, "A", 20.5).expect("accepted");
        test.until(200.0);
        test.assert_delivered("phone", &[(130, "+A/a")]);
    }
}

#[test]
fn a_new_firing_during_a_silence_waits_for_its_step() {
    for members in [1, 2] {
        let mut test = standard(members);
        let post = |test: &mut Test, name: &str, starts: f64, ends: f64| {
            test.until(starts);
            (0..members as usize).for_each(|member| test.post(member, name, starts, ends));
        };
        test.until(110.0);
        test.fleet.silence_label(0, ("instance", "a"), 490.5).expect("accepted");
        post(&mut test, "A/b", 110.0, DAY);
        test.until(130.0);
        (0..members as usize).for_each(|member| test.post(member, "A/a", 0.0, 130.0));
        post(&mut test, "A/a", 500.0, DAY);
        test.until(800.0);
        let expected = [(101, "+A/a"), (181, "-A/a"), (221, "+A/b"), (700, "+A/a +A/b")];
        test.assert_delivered("phone", &expected);
    }
}

#[test]
fn an_inhibition_stops_the_count_and_its_end_starts_it_again() {
    let rule =
        "inhibit_rules: [{source_matchers: [alertname=Info], target_matchers: [alertname=A]}]";
    let mut test = firing(1, &escalating("", rule, STEPS));
    test.until(90.0);
    test.post(0, "Info/a", 90.0, 400.0);
    test.until(600.0);
    test.assert_delivered("phone", &[(521, "+A/a")]);
}

#[test]
fn an_inhibition_that_only_a_peer_sees_delays_no_step() {
    let rule =
        "inhibit_rules: [{source_matchers: [alertname=Info], target_matchers: [alertname=A]}]";
    let mut test = firing(2, &escalating("", rule, STEPS));
    test.until(30.0);
    test.post(1, "Info/a", 30.0, DAY);
    test.until(400.0);
    test.assert_delivered("phone", &[(101, "+A/a")]);
    test.assert_delivered("lead", &[(301, "+A/a")]);
}

#[test]
fn the_count_resumes_after_a_mute_time_interval() {
    // The simulation starts shortly after 09:16.
    let night = "time_intervals: [{name: night, time_intervals: \
                 [{times: [{start_time: '09:18', end_time: '10:00'}]}]}]";
    let route = "routes: [{mute_time_intervals: [night]}]";
    let mut test = firing(1, &escalating(route, night, STEPS));
    test.until(HOUR);
    // The first flush after 10:00 is at second 2581.
    test.assert_delivered("phone", &[(2681, "+A/a")]);
}

#[test]
fn the_count_and_an_acknowledgement_survive_a_power_cut() {
    let mut test = standard(1);
    for at in [50.0, 150.0] {
        test.until(at);
        if at > 100.0 {
            test.acknowledge(0, "8h");
        }
        test.fleet.world.cut_power(test.fleet.host(0));
        test.start(0);
        test.post(0, "A/a", 0.0, DAY);
    }
    test.until(HOUR);
    test.assert_delivered("phone", &[(101, "+A/a")]);
    test.assert_delivered("lead", &[]);
}

#[test]
fn a_reload_that_rewrites_the_route_keeps_the_count_and_repeats_no_step() {
    let mut test = standard(1);
    test.until(150.0);
    let config = escalating("routes: [{matchers: [alertname=A]}]", "", STEPS);
    test.fleet.reload(&config).expect("valid");
    test.until(400.0);
    test.post(0, "A/a", 0.0, 400.0);
    test.until(HOUR);
    assert_eq!(test.alerts("phone"), ["+A/a", "-A/a"]);
    assert_eq!(test.delivered("lead")[0], (301, "+A/a".to_owned()));
}

#[test]
fn a_reload_that_shortens_a_step_applies_at_once() {
    let mut test = standard(1);
    test.until(10.0);
    test.fleet.reload(&escalating("", "", "[{after: 20s, receiver: phone}]")).expect("valid");
    test.until(200.0);
    test.assert_delivered("phone", &[(21, "+A/a")]);
}

#[test]
fn no_step_is_repeated_when_the_records_would_have_expired() {
    let mut test = firing(1, &escalating("repeat_interval: 100d", "", STEPS).replace("60s", "1h"));
    test.until(12.0 * DAY);
    test.assert_delivered("phone", &[(101, "+A/a")]);
}

#[test]
fn a_member_that_gets_the_alert_late_adopts_the_earlier_start() {
    let mut test = Test::new(2, &escalating("", "", STEPS), &[]);
    test.fleet.cut(&[0]);
    test.post(1, "A/a", 0.0, DAY);
    test.until(30.0);
    test.post(0, "A/a", 0.0, DAY);
    test.until(40.0);
    test.fleet.world.network.heal();
    test.until(200.0);
    test.kill(1);
    test.until(400.0);
    assert_eq!(test.delivered("lead").iter().map(|(at, _)| *at).collect::<Vec<_>>(), [301]);
}

#[test]
fn an_alert_that_is_renewed_without_a_start_escalates() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &[]);
    test.renew_without_start(0..600);
    test.assert_delivered("phone", &[(101, "+A/a")]);
    test.assert_delivered("lead", &[(301, "+A/a")]);
}

#[test]
fn an_alert_that_is_renewed_without_a_start_stays_acknowledged_until_it_resolves() {
    let mut test = Test::new(1, &escalating("repeat_interval: 2m", "", STEPS), &[]);
    test.renew_without_start(0..30);
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.renew_without_start(30..600);
    test.assert_delivered("pager", &[(1, "+A/a")]);
    test.assert_delivered("phone", &[]);

    // It fires again before a flush has found it resolved.
    test.until(605.0);
    test.post_without_start(0, 605.0);
    test.renew_without_start(610..760);
    test.assert_delivered("phone", &[(710, "+A/a")]);
}

#[test]
fn one_member_sends_the_step_of_an_alert_without_a_start() {
    for order in [[0, 1], [1, 0]] {
        let mut test = Test::new(2, &escalating("", "", STEPS), &[]);
        test.post_without_start(order[0], HOUR);
        // Both flush before they have heard of the other's count.
        test.until(0.002);
        test.post_without_start(order[1], HOUR);
        test.until(290.0);
        assert_eq!(test.alerts("phone"), ["+A/a"], "{order:?}");
    }
}

#[test]
fn a_partition_duplicates_a_step_and_an_acknowledgement_stops_only_its_side() {
    let mut test = standard(2);
    test.until(10.0);
    test.fleet.cut(&[0]);
    test.until(200.0);
    test.acknowledge(0, "8h");
    test.until(400.0);
    assert_eq!(test.alerts("phone"), ["+A/a", "+A/a"]);
    assert_eq!(test.alerts("lead"), ["+A/a"]);
}

#[test]
fn a_new_member_does_not_repeat_an_alert_that_was_acknowledged_long_ago() {
    let mut test = firing(2, &config("group_interval: 60s, repeat_interval: 2m", ""));
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.until(900.0);
    test.kill(0);
    test.fleet.world.replace_disk(test.fleet.host(0));
    test.start(0);
    test.post(0, "A/a", 0.0, DAY);
    test.until(1200.0);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
}

#[test]
fn steps_that_fall_due_with_the_flushes_of_many_groups_cause_no_early_repeat() {
    let steps = "[{after: 120s, receiver: phone}]";
    let mut test = Test::new(1, &escalating("repeat_interval: 120s", "", steps), &[]);
    test.set("phone", responds(200, None, 0.2));
    test.post_groups(0, "A", 20, "page");
    test.until(200.0);
    let seconds = |receiver| Vec::from_iter(test.requests(receiver).into_iter().map(|it| it.0));
    assert_eq!(seconds("phone"), [121; 20]);
    assert_eq!(seconds("pager"), [[1; 20], [181; 20]].concat());
}
