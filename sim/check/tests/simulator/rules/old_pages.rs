//! Rule 1: a page that outlasts its alert by far goes out in a summary.

use campana_sim_world::{Behaviour, Notification};
use serde_json::{Value, json};

use super::{DAY, HOUR, Test, config};

const ABANDONED: &str = "campana_notification_alerts_abandoned_total{integration=\"webhook\"}";
pub(super) const PAGER: &str = "webhook_configs: [{url: 'http://pager/'}]";
const FALLBACK: &str = "  on_failure: {receiver: backup, after: 2m}\n\
                        - {name: backup, webhook_configs: [{url: 'http://backup/'}]}";

/// Flags for long tests, in which the constant work of gossip would take most of the time.
pub(super) const SLOW_GOSSIP: [&str; 2] =
    ["--cluster.probe-interval=10s", "--cluster.gossip-interval=1s"];

/// Returns a test in which `A/a` and `B/a` fired for five seconds while the pager was down. With
/// the default timers, their pages are old at second 1501.
pub(super) fn outage(members: u32, text: &str, flags: &[&str]) -> Test {
    let flags = [flags, &SLOW_GOSSIP].concat();
    let mut test = Test::new(members, text, &flags);
    test.set("pager", Behaviour::responds(503));
    for name in ["A/a", "B/a"] {
        test.post_at(0.0, name, 0.0, 5.0);
    }
    test
}

impl Test {
    pub(super) fn recover_at(&mut self, second: f64, receiver: &str) {
        self.until(second);
        self.set(receiver, Behaviour::responds(200));
    }

    /// Returns the requests with a summary of old pages or its resolution.
    pub(super) fn old_summaries(&self, receiver: &str) -> Vec<Notification> {
        let all = self.fleet.world.receivers().received(receiver).iter().map(Notification::read);
        all.filter(|sent| sent.group.starts_with("{}/old_pages:")).collect()
    }

    pub(super) fn abandoned(&mut self) -> u64 {
        let metrics = self.get("/metrics");
        let count = metrics.lines().find_map(|line| line.strip_prefix(ABANDONED));
        count.expect("the metric exists").trim().parse().expect("a number")
    }
}

#[test]
fn old_pages_go_out_once_in_one_summary_under_its_own_key() {
    for members in [1, 3] {
        let mut test = outage(members, &config("", ""), &[]);
        test.recover_at(HOUR, "pager");
        test.until(3.0 * HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a +B/a", "-A/a -B/a"], "{members}");
        let [summary, resolution] = &test.fleet.notifications("pager")[..] else { unreachable!() };
        assert!(summary.group.starts_with("{}/old_pages:{id="), "{summary:?}");
        assert_eq!(summary.group, resolution.group);
        assert_eq!(test.abandoned(), 0);
    }
}

#[test]
fn the_wait_doubles_from_a_minute_to_an_hour_whatever_the_error() {
    for status in [400, 401, 429, 500, 503] {
        let mut test = outage(1, &config("", ""), &[]);
        test.set("pager", Behaviour::responds(status));
        test.until(4.0 * HOUR);
        let attempts = test.old_summaries("pager");
        let waits = attempts.windows(2).map(|pair| pair[1].at.since(pair[0].at).as_secs() / 60);
        assert_eq!(Vec::from_iter(waits), [1, 2, 4, 8, 16, 32, 60, 60], "{status}");
        assert!(attempts[1..].iter().all(|attempt| attempt.firing.len() == 2), "{status}");
    }
}

#[test]
fn a_success_a_reload_and_a_restart_end_the_wait() {
    let text = config("", "");
    let events: [fn(&mut Test); 4] = [
        |test| test.post(0, "C/a", 0.0, DAY),
        |test| test.fleet.reload(&config("", "")).expect("valid"),
        |test| {
            test.kill(0);
            test.start(0);
        },
        // The next process may not have the disk.
        |test| test.replace_at(2.0 * HOUR, 0),
    ];
    for (index, event) in events.into_iter().enumerate() {
        let mut test = outage(1, &text, &[]);
        test.recover_at(2.0 * HOUR, "pager");
        event(&mut test);
        test.until(2.0 * HOUR + 5.0);
        assert!(
            test.alerts("pager").ends_with(&["+A/a +B/a".into(), "-A/a -B/a".into()]),
            "{index}"
        );
        // Nothing comes back from the journal or a checkpoint.
        let count = test.alerts("pager").len();
        test.kill(0);
        test.start(0);
        test.until(2.0 * HOUR + 200.0);
        assert_eq!(test.alerts("pager").len(), count, "{index}");
    }
}

#[test]
fn a_page_that_became_old_while_the_server_was_down_is_sent_at_its_start() {
    let mut test = outage(1, &config("", ""), &[]);
    test.stop_at(10.0, 0);
    test.recover_at(DAY, "pager");
    test.start(0);
    test.until(DAY + 5.0);
    assert_eq!(test.alerts("pager"), ["+A/a +B/a", "-A/a -B/a"]);
}

#[test]
fn the_resolution_of_a_summary_is_retried_also_after_a_restart() {
    let mut test = outage(1, &config("", ""), &[]);
    let receivers = test.fleet.world.receivers_mut();
    receivers.set_behaviour_for_body("pager", "all alerts resolved", Behaviour::responds(503));
    test.recover_at(1600.0, "pager");
    test.until(HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a +B/a"]);
    test.kill(0);
    let receivers = test.fleet.world.receivers_mut();
    receivers.set_behaviour_for_body("pager", "all alerts resolved", Behaviour::responds(200));
    test.start(0);
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a +B/a", "-A/a -B/a"]);
    let all = test.fleet.notifications("pager");
    assert_eq!(all[0].group, all[1].group);
}

#[test]
fn each_destination_gets_its_own_summary() {
    let url = "http://{{ if eq .GroupLabels.alertname \"A\" }}a{{ else }}b{{ end }}/";
    let mut test = outage(1, &config("", "").replace("http://pager/", url), &[]);
    ["a", "b"].into_iter().for_each(|host| test.set(host, Behaviour::responds(503)));
    test.recover_at(HOUR, "a");
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("a"), ["+A/a", "-A/a"]);
    test.recover_at(2.0 * HOUR, "b");
    test.until(4.0 * HOUR);
    assert_eq!(test.alerts("b"), ["+B/a", "-B/a"]);
}

#[test]
fn each_opsgenie_responder_and_jira_project_gets_its_own_summary() {
    for integration in [
        "opsgenie_configs: [{api_url: 'http://pager/', api_key: k, \
         responders: [{type: team, name: 'to-{{ .GroupLabels.alertname }}'}]}]",
        "jira_configs: [{api_url: 'http://pager/', issue_type: Bug, \
         project: 'to-{{ .GroupLabels.alertname }}'}]",
    ] {
        let mut test = outage(1, &config("", "").replace(PAGER, integration), &[]);
        test.recover_at(HOUR, "pager");
        let failed = test.fleet.world.receivers().received("pager").len();
        test.until(3.0 * HOUR);
        let requests = &test.fleet.world.receivers().received("pager")[failed..];
        let bodies =
            String::from_iter(requests.iter().map(|sent| String::from_utf8_lossy(&sent.body)));
        assert!(bodies.contains("to-A") && bodies.contains("to-B"), "{integration}: {bodies}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_summary_leaves_out_what_a_fallback_has_got() {
    // The fallback works, recovers before the pages are old or after that, or is due after that.
    for (recovers_at, after) in [(0.0, "2m"), (600.0, "2m"), (1800.0, "2m"), (0.0, "40m")] {
        for members in [1, 2] {
            let mut test = outage(members, &config("", &FALLBACK.replace("2m", after)), &[]);
            test.set("backup", Behaviour::responds(503));
            test.recover_at(recovers_at, "backup");
            test.recover_at(HOUR, "pager");
            test.until(2.0 * HOUR);
            let case = format!("{recovers_at}, {after}, {members}");
            assert_eq!(test.alerts("backup"), ["+A/a +B/a", "-A/a -B/a"], "{case}");
            assert_eq!(test.alerts("pager"), [""; 0], "{case}");
            assert_eq!(test.abandoned(), 0, "{case}");
        }
    }
}

#[test]
fn a_silence_ends_an_old_page_and_a_later_firing_replaces_it() {
    let mut test = outage(1, &config("", ""), &[]);
    test.post(0, "C/a", 0.0, 5.0);
    test.until(HOUR);
    test.fleet.silence(0, "A", HOUR).expect("valid");
    test.post(0, "B/a", HOUR, DAY);
    test.recover_at(3.0 * HOUR, "pager");
    test.until(4.0 * HOUR);
    assert_eq!(test.alerts("pager"), ["+B/a", "+C/a", "-C/a"]);
}

#[test]
fn an_old_page_leaves_a_group_that_keeps_failing() {
    let mut test = outage(1, &config("", ""), &[]);
    test.post(0, "A/b", 0.0, DAY);
    test.recover_at(HOUR, "pager");
    test.until(HOUR + 15.0);
    assert_eq!(test.alerts("pager"), ["+A/b", "+A/a +B/a", "-A/a -B/a"]);
}

#[test]
fn old_pages_follow_a_reload() {
    let two = "webhook_configs: [{url: 'http://good/'}, {url: 'http://pager/'}]";
    let old = config("", "- name: nobody\n").replace(PAGER, two);
    let swapped = "webhook_configs: [{url: 'http://pager/'}, {url: 'http://good/'}]";
    let to_other =
        old.replace("receiver: team", "receiver: other") + &format!("- {{name: other, {PAGER}}}");
    for new in [old.replace(two, swapped), old.replace("[alertname]", "[instance]"), to_other] {
        let mut test = outage(1, &old, &[]);
        test.until(HOUR);
        test.fleet.reload(&new).expect("valid");
        test.recover_at(HOUR + 10.0, "pager");
        test.until(2.0 * HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a +B/a", "-A/a -B/a"], "{new}");
        assert_eq!(test.old_summaries("good"), [], "{new}");
    }
    let mut test = outage(1, &old, &[]);
    test.until(HOUR);
    test.fleet.reload(&old.replace("receiver: team", "receiver: nobody")).expect("valid");
    test.until(HOUR + 5.0);
    assert_eq!(test.abandoned(), 2);
}

#[test]
fn the_most_severe_and_then_the_newest_thousand_are_kept() {
    let mut test = outage(1, &config("", ""), &[]);
    test.set("pager", Behaviour::responds(400));
    let alert = |name: &str, severity: &str, number: usize| {
        let instance = number.to_string();
        json!({"alertname": name, "instance": instance, "severity": severity})
    };
    let waves = [
        (0.0, "Old", "critical", 400),
        (100.0, "Mid", "warning", 400),
        (200.0, "New", "warning", 500),
    ];
    for (at, name, severity, count) in waves {
        test.until(at);
        let labels = Vec::from_iter((0..count).map(|number| alert(name, severity, number)));
        test.post_labels(0, &labels, at, at + 5.0);
    }
    test.recover_at(HOUR, "pager");
    assert_eq!(test.abandoned(), 302);
    test.until(2.0 * HOUR);
    let [summary, _] = &test.fleet.notifications("pager")[..] else { panic!("not one summary") };
    let count = |name| summary.firing.iter().filter(|alert| alert.starts_with(name)).count();
    assert_eq!(["Old", "Mid", "New"].map(count), [400, 100, 500]);
}

#[test]
fn an_old_page_is_abandoned_visibly_after_the_retention() {
    let mut test = outage(1, &config("", ""), &["--data.retention=3h"]);
    test.until(3.0 * HOUR);
    assert_eq!(test.abandoned(), 0);
    test.recover_at(3.0 * HOUR + 70.0, "pager");
    assert_eq!(test.abandoned(), 2);
    assert!(test.fleet.world.errors().iter().any(|error| error.contains("--data.retention")));
    test.until(6.0 * HOUR);
    test.assert_delivered("pager", &[]);
}

#[test]
fn a_member_that_was_cut_off_drops_its_old_pages_only_if_its_peer_has_notified_since() {
    for has_notified in [true, false] {
        let mut test = outage(2, &config("", ""), &[]);
        let [first, _] = [0, 1].map(|member| test.fleet.host(member));
        test.fleet.cut(&[0]);
        // The peer never has this alert, so its log cannot show a delivery.
        test.post(0, "C/a", 0.0, 5.0);
        let down = Some(Behaviour::Refuses);
        test.fleet.world.receivers_mut().set_behaviour_for_host(first, "pager", down);
        test.recover_at(2.0, "pager");
        if has_notified {
            test.until(1800.0);
            test.post(1, "D/a", 1800.0, DAY);
        }
        test.until(2400.0);
        test.fleet.world.network.heal();
        test.until(HOUR);
        test.fleet.world.receivers_mut().set_behaviour_for_host(first, "pager", None);
        test.until(2.0 * HOUR);
        let sent = test.old_summaries("pager").into_iter().filter(|sent| sent.accepted);
        let expected: &[&str] = if has_notified { &[] } else { &["C/a"] };
        assert_eq!(Vec::from_iter(sent.flat_map(|sent| sent.firing)), expected);
    }
}

#[test]
fn a_webhook_learns_that_the_alerts_are_over_and_when_they_fired() {
    let mut test = outage(1, &config("", ""), &[]);
    test.recover_at(1600.0, "pager");
    test.until(HOUR);
    let [.., summary, resolution] = test.fleet.world.receivers().received("pager") else {
        panic!("no requests")
    };
    let [summary, resolution]: [Value; 2] =
        [summary, resolution].map(|sent| serde_json::from_slice(&sent.body).expect("JSON"));
    let [from, to] = [0.0, 5.0].map(|second| test.fleet.stamp(test.began, second));
    let text =
        format!("fired from {} {} to {} UTC and is over", &from[..10], &from[11..16], &to[11..16]);
    assert_eq!(summary["alerts"][0]["annotations"]["delivered_late"], text);
    assert_eq!(resolution["alerts"][0]["endsAt"].as_str().map(|end| &end[..19]), Some(&to[..19]));
}

/// Returns a test in which the SMS about `A/a` is accepted at second 1, and its receipt cannot be
/// read until second `receipt_at`. By then the alert has resolved and left its group.
fn lost_sms(members: u32, rest: &str, receipt_at: f64) -> Test {
    let phone = "twilio_configs: [{api_url: 'http://carrier/', account_sid: a, auth_token: t, \
                 from: f, to: '+15555550101', send_resolved: false, message: 'A undelivered'}]";
    let text = config("group_interval: 10s", rest).replace(PAGER, phone);
    let mut test = Test::new(members, &text, &["--alerts.gc-interval=10s"]);
    test.post_at(0.0, "A/a", 0.0, 5.0);
    test.until(1.1);
    test.set("carrier", Behaviour::responds(503));
    test.until(receipt_at);
    assert_eq!(test.fleet.world.receivers().carrier.sent.len(), 1);
    test.set("carrier", Behaviour::responds(200));
    test
}

#[test]
fn a_receipt_that_fails_after_the_group_has_ended_causes_one_more_attempt() {
    for (members, restarts) in [(1, false), (1, true), (3, false)] {
        let mut test = lost_sms(members, "", 100.0);
        if restarts {
            test.kill(0);
            test.start(0);
        }
        test.until(HOUR);
        assert_eq!(test.fleet.world.receivers().carrier.sent.len(), 2, "{members}, {restarts}");
        let errors = test.fleet.world.errors();
        assert!(errors.iter().any(|error| error.contains("did not arrive either")), "{errors:?}");
    }
}

#[test]
fn the_fallback_gets_a_resolved_alert_whose_last_attempt_is_lost_too() {
    for members in [1, 3] {
        let mut test = lost_sms(members, &FALLBACK.replace("2m", "10m"), 100.0);
        test.until(HOUR);
        assert_eq!(test.fleet.world.receivers().carrier.sent.len(), 2);
        assert_eq!(test.alerts("backup"), ["+A/a", "-A/a"]);
        assert!(test.delivered("backup").iter().all(|(at, _)| (600..700).contains(at)));
    }
}

#[test]
fn a_summary_whose_receipt_fails_is_sent_once_more() {
    let phone = "twilio_configs: [{api_url: 'http://carrier/', account_sid: a, auth_token: t, \
                 from: f, to: '+15555550101', send_resolved: false, message: 'A undelivered'}]";
    let mut test = outage(1, &config("", ""), &[]);
    test.until(HOUR);
    test.fleet.reload(&config("", "").replace(PAGER, phone)).expect("valid");
    test.until(DAY);
    assert_eq!(test.fleet.world.receivers().carrier.sent.len(), 2);
}
