//! Rule 11: notifications above a limit are summarized.

use campana_sim_world::chat_settings;
use serde_json::json;

use super::{DAY, HOUR, Test, config, escalation::escalating, recipients::NUMBERS, responds};

const PAGER: &str = "webhook_configs: [{url: 'http://pager/'}]";
const LIMIT: &str = "limit: {notifications: 5, per: 15m}";

fn limited(config: &str) -> String {
    let chat = chat_settings("http://pager/", "t", true);
    config.replace(PAGER, &format!("slack_configs: [{chat}]\n  {LIMIT}"))
}

/// Fires 200 groups for an hour, and returns after their summary.
fn storm(members: u32, config: &str) -> Test {
    let mut test = Test::new(members, &limited(config), &[]);
    (0..members as usize).for_each(|it| test.post_groups(it, "A", 200, "warning"));
    test.until(10.0);
    assert_eq!(test.counts(0), [vec![(1, 1, 0); 5], vec![(2, 195, 0)]].concat());
    test
}

impl Test {
    /// Returns the second and the numbers of firing and resolved alerts of the later deliveries.
    fn counts(&self, skipped: usize) -> Vec<(u64, usize, usize)> {
        let all = self.delivered("pager").into_iter().skip(skipped);
        all.map(|(at, it)| (at, it.matches('+').count(), it.matches('-').count())).collect()
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_storm_and_its_end_take_five_notifications_and_one_summary_each() {
    for members in [1, 3] {
        let mut test = storm(members, &config("", ""));
        test.until(2.0 * HOUR);
        assert_eq!(test.counts(6), [vec![(3601, 0, 1); 5], vec![(3602, 0, 195)]].concat());
        assert!(test.fleet.world.pending(test.fleet.host(0)).contains("0 groups"));
    }
}

#[test]
fn later_excess_waits_a_minute_and_the_window_slides() {
    let mut test = storm(1, &config("", ""));
    test.post_at(10.0, "B/a", 10.0, DAY);
    test.post_at(20.0, "Short/a", 20.0, 30.0);
    let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("B"));
    assert!(test.get(&path).contains("limit was reached, so it is sent in a summary"));
    test.post_at(890.0, "C/a", 890.0, DAY);
    test.post_at(901.0, "D/a", 901.0, DAY);
    test.until(1000.0);
    assert_eq!(test.counts(6), [(62, 2, 0), (322, 0, 1), (892, 1, 0), (902, 1, 0)]);
}

#[test]
fn an_alert_that_fires_again_while_its_resolution_waits_is_notified() {
    for restarts in [false, true] {
        let mut test = storm(1, &config("group_interval: 10s", ""));
        test.post_at(10.0, "B/a", 10.0, 70.0);
        test.post_at(95.0, "B/a", 95.0, DAY);
        test.until(97.0);
        if restarts {
            test.kill(0);
            test.start(0);
        }
        test.until(400.0);
        let counts = Vec::from_iter(test.counts(6).iter().map(|it| (it.1, it.2)));
        assert_eq!(counts, [(1, 0), (1, 0)], "{restarts}");
    }
}

#[test]
fn a_member_that_missed_a_summarized_resolution_does_not_page() {
    let mut test = storm(2, &config("group_interval: 10s", ""));
    test.post_at(10.0, "B/a", 10.0, DAY);
    test.until(70.0);
    test.post(0, "B/a", 10.0, 70.0);
    test.until(600.0);
    let counts = Vec::from_iter(test.counts(6).iter().map(|it| (it.1, it.2)));
    assert_eq!(counts, [(1, 0), (0, 1)]);
}

#[test]
fn a_retry_after_a_failed_receipt_is_free_and_no_delivery() {
    let sms = "twilio_configs: [{api_url: 'http://carrier/', account_sid: a, auth_token: t, \
               from: f, to: '+15555550101', message: '{{ .IsSummary }} undelivered'}]";
    let text = config("group_interval: 30s", &format!("  {LIMIT}")).replace(PAGER, sms);
    let mut test = Test::new(1, &text, &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(295.0);
    let sent = test.fleet.world.receivers().carrier.sent.iter().map(|it| it.2[0].clone());
    assert_eq!(Vec::from_iter(sent), ["false"; 10]);
    let health = test.get("/api/v2/receivers/health");
    assert!(health.contains("\"deliveredInLastDay\":0"), "{health}");
    assert!(!health.contains("\"deliveredAt\":\""), "{health}");
}

#[test]
fn a_retry_after_a_failed_receipt_obeys_the_service_while_the_window_is_full() {
    let sms = "twilio_configs: [{api_url: 'http://carrier/', account_sid: a, auth_token: t, \
               from: f, to: '+15555550101', message: 'A undelivered'}]";
    let limit = "  limit: {notifications: 1, per: 15m}";
    let mut test = Test::new(1, &config("group_interval: 30s", limit).replace(PAGER, sms), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(2.0);
    let rate_limit = responds(429, Some(20), 0.5);
    test.fleet.world.receivers_mut().set_behaviour_for_body("carrier", "Body=", rate_limit);
    test.until(60.0);
    assert_eq!(test.fleet.world.receivers().received("carrier").len(), 2);
}

#[test]
fn repeats_are_summarized_once_per_window() {
    let mut test = storm(1, &config("group_interval: 30s, repeat_interval: 1m", ""));
    test.until(900.0);
    assert_eq!(test.counts(6), []);
    test.until(1700.0);
    assert_eq!(test.counts(6).iter().map(|it| it.1).sum::<usize>(), 200);
    assert!(test.counts(6).len() <= 7);
}

#[test]
fn the_excess_stays_pending_through_restarts_and_reloads() {
    let text = limited(&config("", ""));
    for (event, expected) in [("kill", 6), ("replace", 1), ("edit", 1), ("remove", 20)] {
        let mut test = storm(1, &config("", ""));
        (0..20).for_each(|it| test.post(0, &format!("B{it}/a"), 10.0, 15.0));
        test.until(20.0);
        match event {
            "kill" => {
                test.kill(0);
                test.start(0);
            }
            "replace" => test.replace_at(20.0, 0),
            "edit" => test.fleet.reload(&text.replace("pager/", "pager/?new")).expect("valid"),
            _ => test.fleet.reload(&text.replace(LIMIT, "")).expect("valid"),
        }
        test.until(70.0);
        let firing: Vec<_> = test.counts(6).iter().map(|it| it.1).filter(|it| *it > 0).collect();
        assert_eq!((firing.len(), firing.iter().sum()), (expected, 20), "{event}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_failed_summary_is_retried_and_falls_back() {
    let rest = "  on_failure: {receiver: other, after: 2m}\n\
                - {name: other, webhook_configs: [{url: 'http://other/'}]}";
    for status in [400, 429, 500, 503] {
        let mut test = Test::new(1, &limited(&config("", rest)), &[]);
        test.set("pager", responds(status, None, 0.0));
        test.post_groups(0, "A", 200, "warning");
        test.until(400.0);
        assert_eq!(test.alerts("other")[0].matches('+').count(), 200);
        test.set("pager", responds(200, None, 0.0));
        test.until(800.0);
        let mut firing: Vec<_> = test.counts(0).iter().map(|it| it.1).collect();
        firing.sort_unstable();
        assert_eq!(firing, [1, 1, 1, 1, 1, 195], "{status}");
    }
}

#[test]
fn a_deferred_number_gets_one_summary_of_its_own() {
    let numbers = NUMBERS.replace(".Status", "len .Alerts }}{{ if .IsSummary }}s{{ end");
    let mut test = Test::new(1, &config("", &format!("  {LIMIT}")).replace(PAGER, &numbers), &[]);
    test.set_number(2, 500);
    test.post_groups(0, "A", 200, "warning");
    test.until(30.0);
    assert_eq!(test.messages(), ["1 1 1 1 1 195s", "", "1 1 1 1 1 195s"]);
    test.set_number(2, 200);
    test.until(800.0);
    for messages in test.messages() {
        assert_eq!((messages.split(' ').count(), messages.matches("195").count()), (6, 1));
    }
}

#[test]
fn summarized_alerts_escalate_unless_they_are_acknowledged() {
    let mut test = storm(1, &escalating("", "", "[{after: 5m, receiver: team}]"));
    let matcher = json!({"name": "alertname", "value": "A1..", "isRegex": true});
    let body = json!({"matchers": [matcher], "createdBy": "operator"}).to_string();
    assert_eq!(test.send(0, "POST", "/api/v2/acknowledgements", &body).0, 200);
    test.until(800.0);
    assert_eq!(test.counts(6), [(302, 100, 0)]);
}

#[test]
fn each_templated_destination_gets_its_own_summary() {
    let email = "email_configs: [{to: '{{ .CommonLabels.severity }}@h', from: a@h, \
                 smarthost: 'mail:25', html: '', text: 'count {{ len .Alerts }}'}]";
    let mut test = Test::new(1, &config("", &format!("  {LIMIT}")).replace(PAGER, email), &[]);
    test.post_groups(0, "A", 25, "warning");
    test.until(0.5);
    test.post_groups(0, "B", 30, "critical");
    test.until(10.0);
    let mails = &test.fleet.world.receivers().received("mail:25")[5..];
    assert_eq!(mails.len(), 2);
    for (mail, parts) in mails.iter().zip([["warning@h", "count 20"], ["critical@h", "count 30"]]) {
        let text = String::from_utf8_lossy(&mail.body);
        assert!(parts.iter().all(|it| text.contains(it)), "{text}");
    }
}

#[test]
fn a_cluster_sends_as_much_as_one_server_in_a_long_storm() {
    let [alone, cluster] = [1, 3].map(|members| {
        let mut test = storm(members, &config("", ""));
        for round in 1..=30 {
            test.until(10.0 + 10.0 * f64::from(round));
            let prefix = format!("B{round}-");
            (0..members as usize).for_each(|it| test.post_groups(it, &prefix, 3, "warning"));
        }
        test.until(600.0);
        let counts = test.counts(6);
        (counts.len(), counts.iter().map(|it| it.1).sum::<usize>())
    });
    assert_eq!((alone, cluster), ((6, 90), (6, 90)));
}
