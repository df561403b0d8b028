//! An alert that was posted once keeps firing until it has escalated (docs/SENDERS.md).

use campana_config::join_extensions;
use serde_json::json;

use super::{HOUR, Test, config, escalation::escalating, responds, without_resolved};

/// Both steps come after the default `resolve_timeout` of five minutes.
const STEPS: &str = "[{after: 10m, receiver: phone}, {after: 20m, receiver: lead}]";

fn start(members: u32) -> Test {
    Test::new(members, &escalating("", "", STEPS), &[])
}

impl Test {
    /// Waits until a second, and then posts an alert without any times to some members.
    pub(super) fn post_untimed(&mut self, second: f64, members: &[usize], name: &str) {
        self.until(second);
        let (name, instance) = name.split_once('/').expect("a name and an instance");
        let body = json!([{"labels": {"alertname": name, "instance": instance}}]).to_string();
        for &member in members {
            assert_eq!(self.send(member, "POST", "/api/v2/alerts", &body).0, 200);
        }
    }
}

#[test]
fn a_single_post_fires_until_an_hour_after_its_last_step() {
    for members in [&[0][..], &[0, 1, 2]] {
        let mut test = start(members.len() as u32);
        test.post_untimed(0.0, members, "A/a");
        // A sender's retry is the same post.
        test.post_untimed(9.0, members, "A/a");
        test.until(2.0 * HOUR);
        test.assert_delivered("pager", &[(1, "+A/a"), (4801, "-A/a")]);
        test.assert_delivered("phone", &[(601, "+A/a"), (4801, "-A/a")]);
        test.assert_delivered("lead", &[(1201, "+A/a"), (4801, "-A/a")]);
        assert_eq!(test.logged(0, "SinglePostHeld").len(), 1);
    }
}

#[test]
fn all_other_alerts_expire_as_in_alertmanager() {
    let mut test = start(1);
    test.post_untimed(0.0, &[0], "Twice/a");
    test.post_untimed(0.0, &[0], "Info/a");
    test.post(0, "WithEnd/a", 0.0, 300.0);
    test.post_untimed(11.0, &[0], "Twice/a");
    test.until(HOUR);
    let mut resolved = test.delivered("pager").split_off(3);
    resolved.sort();
    let resolved = Vec::from_iter(resolved.iter().map(|(at, alerts)| (*at, &**alerts)));
    assert_eq!(resolved, [(301, "-Info/a"), (301, "-WithEnd/a"), (361, "-Twice/a")]);
    test.assert_delivered("phone", &[]);
    assert_eq!(test.logged(0, "SinglePostHeld"), [""; 0]);
}

#[test]
fn a_reaction_or_a_sender_that_repeats_ends_the_hold() {
    type Reaction = fn(&mut Test);
    let acknowledge: Reaction = |test| _ = test.acknowledge(0, "2m");
    let silence: Reaction = |test| _ = test.fleet.silence(0, "A", 100.0).expect("it is valid");
    let resolve: Reaction = |test| test.post(0, "A/a", 0.0, 700.0);
    let repost: Reaction =
        |test| [700.0, 760.0].into_iter().for_each(|at| test.post_untimed(at, &[0], "A/a"));
    for (react, ends_by) in
        [(acknowledge, 701.0), (silence, 722.0), (resolve, 701.0), (repost, 1061.0)]
    {
        let mut test = start(1);
        test.post_untimed(0.0, &[0], "A/a");
        test.until(700.0);
        assert!(test.get("/api/v2/alerts").contains("alertname"));
        react(&mut test);
        test.until(ends_by);
        assert_eq!(test.get("/api/v2/alerts").trim(), "[]");
        test.until(HOUR);
        test.assert_delivered("lead", &[]);
    }
}

#[test]
fn an_acknowledgement_does_not_end_an_alert_before_its_timeout() {
    let mut test = start(1);
    test.post_untimed(0.0, &[0], "A/a");
    test.until(30.0);
    test.acknowledge(0, "8h");
    test.until(HOUR);
    test.assert_delivered("pager", &[(1, "+A/a"), (301, "-A/a")]);
}

#[test]
fn only_the_first_round_is_held_however_long_it_is() {
    let phone = "- {name: phone, webhook_configs: [{url: 'http://phone/'}]}";
    let extensions =
        "escalations: [{receiver: team, repeat: 150m, steps: [{after: 2h, receiver: phone}]}]";
    let main = config("group_interval: 60s", phone);
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    let mut test = Test::new(1, &String::from_utf8(joined).expect("UTF-8"), &[]);
    test.post_untimed(0.0, &[0], "A/a");
    test.until(6.0 * HOUR);
    test.assert_delivered("pager", &[(1, "+A/a"), (10801, "-A/a")]);
    test.assert_delivered("phone", &[(7201, "+A/a"), (10801, "-A/a")]);
}

#[test]
fn the_hold_outlasts_a_crash_or_a_freeze_even_across_a_step() {
    for (from, until) in
        [(100.0, 110.0), (250.0, 400.0), (500.0, 700.0), (1100.0, 5000.0), (1300.0, 1400.0)]
    {
        for is_freeze in [false, true] {
            let mut test = start(1);
            let host = test.fleet.host(0);
            test.post_untimed(0.0, &[0], "A/a");
            test.until(from);
            if is_freeze {
                test.fleet.world.pause(host);
                test.until(until);
                test.fleet.world.resume(host);
            } else {
                test.kill(0);
                test.start_at(until, 0);
            }
            test.until(3.0 * HOUR);
            for receiver in ["pager", "phone", "lead"] {
                let case = format!("{receiver}, down from {from}, freeze: {is_freeze}");
                assert_eq!(test.alerts(receiver), ["+A/a", "-A/a"], "{case}");
            }
        }
    }
}

#[test]
fn the_next_member_sends_the_last_step_after_the_hold_has_ended() {
    let mut test = start(2);
    test.post_untimed(0.0, &[0, 1], "A/a");
    test.until(1200.0);
    test.kill(0);
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("lead"), ["+A/a", "-A/a"]);
}

#[test]
fn the_last_of_many_posts_is_not_held_by_a_member_that_knows_only_that_one() {
    for has_disk in [true, false] {
        let mut test = start(2);
        for second in [0.0, 60.0] {
            test.post_untimed(second, &[0, 1], "A/a");
        }
        if has_disk {
            test.stop_at(100.0, 1);
            test.start(1);
        } else {
            test.replace_at(100.0, 1);
            test.post_untimed(101.0, &[0, 1], "A/a");
        }
        test.until(HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{has_disk}");
        test.assert_delivered("phone", &[]);
    }
}

#[test]
fn each_new_failure_is_held_even_if_no_resolution_is_sent() {
    let mut test = Test::new(1, &without_resolved(&escalating("", "", STEPS)), &[]);
    test.post_untimed(0.0, &[0], "A/a");
    test.post_untimed(HOUR, &[0], "A/a");
    test.until(2.0 * HOUR);
    test.assert_delivered("lead", &[(1201, "+A/a"), (4801, "+A/a")]);
}

#[test]
fn a_second_post_during_the_hold_keeps_it_and_the_timer() {
    for (members, restarts) in [(&[0][..], false), (&[0], true), (&[0, 1, 2], false)] {
        let mut test = start(members.len() as u32);
        test.post_untimed(0.0, members, "A/a");
        test.post_untimed(700.0, members, "A/a");
        if restarts {
            test.until(750.0);
            test.kill(0);
            test.start(0);
        }
        test.until(2.0 * HOUR);
        // A start shifts the flushes.
        let resolved_at = if restarts { 4830 } else { 4801 };
        test.assert_delivered("lead", &[(1201, "+A/a"), (resolved_at, "-A/a")]);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
    }
}

#[test]
fn a_post_shortly_before_the_last_step_repeats_and_inhibits_until_its_own_timeout() {
    let rule =
        "inhibit_rules: [{source_matchers: [alertname=A], target_matchers: [alertname=Info]}]\n";
    let mut test = Test::new(1, &escalating("repeat_interval: 21m", rule, STEPS), &[]);
    test.post_untimed(0.0, &[0], "A/a");
    test.post_untimed(1150.0, &[0], "A/a");
    test.post_at(1250.0, "Info/a", 1250.0, 1400.0);
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a", "+A/a", "-A/a"]);
    assert_eq!(test.alerts("lead"), ["+A/a", "-A/a"]);
}

#[test]
fn a_post_whose_timeout_outlasts_the_hour_repeats_until_that_timeout() {
    let global = "global: {resolve_timeout: 2h}\n";
    let mut test = Test::new(1, &escalating("repeat_interval: 3630s", global, STEPS), &[]);
    test.post_untimed(0.0, &[0], "A/a");
    test.until(3.0 * HOUR);
    test.assert_delivered("pager", &[(1, "+A/a"), (3661, "+A/a"), (7201, "-A/a")]);
    assert_eq!(test.logged(0, "SinglePostHeld"), [""; 0]);
}

#[test]
fn a_longer_timeout_does_not_release_a_post_whose_real_end_has_passed() {
    let mut test = start(1);
    test.post_untimed(0.0, &[0], "A/a");
    test.until(700.0);
    test.fleet.reload(&escalating("", "global: {resolve_timeout: 2h}\n", STEPS)).expect("it loads");
    test.until(3.0 * HOUR);
    test.assert_delivered("lead", &[(1201, "+A/a"), (4801, "-A/a")]);
}

#[test]
fn a_post_after_the_last_step_pages_and_escalates_as_a_new_firing() {
    for members in [&[0][..], &[0, 1, 2]] {
        let mut test = start(members.len() as u32);
        test.post_untimed(0.0, members, "A/a");
        test.post_untimed(2000.0, members, "A/a");
        test.until(HOUR);
        test.assert_delivered("pager", &[(1, "+A/a"), (2001, "+A/a")]);
        test.assert_delivered("phone", &[(601, "+A/a"), (2601, "+A/a")]);
        test.assert_delivered("lead", &[(1201, "+A/a"), (3201, "+A/a")]);
    }
}

#[test]
fn a_post_after_the_last_step_is_held_by_a_member_that_has_missed_the_first() {
    for first_at in [0, 1] {
        let mut test = start(2);
        test.post_untimed(0.0, &[first_at], "A/a");
        test.post_untimed(2000.0, &[0, 1], "A/a");
        test.until(HOUR);
        assert_eq!(test.alerts("lead"), ["+A/a", "+A/a"], "{first_at}");
    }
}

#[test]
fn a_member_that_has_missed_the_post_after_the_last_step_does_not_resolve_it() {
    let files = escalating("", "", STEPS).replace("group_wait: 1s", "group_wait: 90s");
    for posted_to in [0, 1] {
        let mut test = Test::new(2, &files, &[]);
        test.post_untimed(0.0, &[0, 1], "A/a");
        test.post_untimed(2000.0, &[posted_to], "A/a");
        test.until(HOUR);
        assert_eq!(test.alerts("lead"), ["+A/a", "+A/a"], "{posted_to}");
    }
}

#[test]
fn after_its_last_step_a_short_silence_does_not_escalate_it_again() {
    let mut test = start(1);
    test.post_untimed(0.0, &[0], "A/a");
    test.until(1510.0);
    test.fleet.silence(0, "A", 10.0).expect("it is valid");
    test.until(3.0 * HOUR);
    assert_eq!(test.alerts("phone"), ["+A/a", "-A/a"]);
}

#[test]
fn after_its_last_step_it_neither_repeats_nor_inhibits() {
    let rule =
        "inhibit_rules: [{source_matchers: [alertname=A], target_matchers: [alertname=Info]}]\n";
    for restarts in [false, true] {
        let mut test = Test::new(1, &escalating("repeat_interval: 30m", rule, STEPS), &[]);
        test.post_untimed(0.0, &[0], "A/a");
        test.post_at(10.0, "Info/a", 10.0, 1500.0);
        if restarts {
            test.until(1700.0);
            test.kill(0);
            test.start(0);
        }
        test.until(2.0 * HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a", "+Info/a", "-Info/a", "-A/a"], "{restarts}");
        assert_eq!(test.alerts("lead"), ["+A/a", "-A/a"], "{restarts}");
    }
}

#[test]
fn after_its_last_step_it_shares_its_timer_with_no_alert_of_its_group() {
    let files = escalating("", "", STEPS).replace("steps:", "per: group, steps:");
    // The second alert begins within the hour, and at its end.
    for (posted_at, step_at) in [(2000.0, 2641), (4790.0, 5401)] {
        let mut test = Test::new(1, &files, &[]);
        test.post_untimed(0.0, &[0], "A/a");
        test.post_untimed(posted_at, &[0], "A/b");
        test.until(2.0 * HOUR);
        let mut steps = test.delivered("phone").into_iter();
        let first = steps.find(|(_, alerts)| alerts.contains("+A/b"));
        assert_eq!(first.map(|(at, _)| at), Some(step_at));
    }
}

#[test]
fn after_its_last_step_a_handoff_pages_only_if_nobody_has_got_the_step() {
    let files = config("group_interval: 60s", "")
        + "--- # campana extensions file: more.yml
people: [{name: max, via: {push: max}}, {name: eva, via: {push: eva}}]
schedules:
- {name: net, location: UTC, fallback: team,
   rotations: [{from: 2020-01-01, every: 1w, people: [max]}]}
escalations: [{receiver: team, steps: [{after: 10m, receiver: network}]}]
receivers:
- {name: network, on_call: {schedule: net, via: push}}
- {name: max, webhook_configs: [{url: 'http://max/'}]}
- {name: eva, webhook_configs: [{url: 'http://eva/'}]}
";
    for (status, expected) in [(200, &[][..]), (503, &["+A/a", "-A/a"])] {
        let mut test = Test::new(1, &files, &[]);
        test.set("max", responds(status, None, 0.0));
        test.post_untimed(0.0, &[0], "A/a");
        test.until(1000.0);
        test.hand_over_to_eva();
        test.until(2.0 * HOUR);
        assert!(!test.requests("max").is_empty());
        assert_eq!(test.alerts("eva"), expected, "{status}");
    }
}
