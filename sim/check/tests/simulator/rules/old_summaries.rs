//! Rule 1: what a summary of old pages says, what splits it, and what its pages cost.

use campana_sim_world::Behaviour;
use serde_json::{Value, json};

use super::{
    DAY, HOUR, Test, config,
    old_pages::{PAGER, outage},
};

#[test]
fn a_summary_that_is_too_large_is_halved_and_one_refused_alert_blocks_no_other() {
    // Only 413 names the size. The others are about the message because another one has passed.
    for status in [413, 400, 500] {
        let mut test = outage(1, &config("", ""), &[]);
        ["C/a", "D/a"].into_iter().for_each(|name| test.post(0, name, 0.0, 5.0));
        test.recover_at(1600.0, "pager");
        let receivers = test.fleet.world.receivers_mut();
        receivers.set_behaviour_for_body(
            "pager",
            "\"alertname\":\"C\"",
            Behaviour::responds(status),
        );
        // A temporary error needs an accepted message between each two of three failures.
        let others = match status {
            413 => 0,
            400 => 1,
            _ => 3,
        };
        for other in 0..others {
            let at = 1600.0 + 100.0 * f64::from(other);
            test.post_at(at, &format!("Other{other}/a"), at, DAY);
        }
        test.until(HOUR);
        let sent = test.old_summaries("pager");
        let mut got =
            Vec::from_iter(sent.iter().filter(|one| one.accepted).flat_map(|one| &one.firing));
        got.sort_unstable();
        assert_eq!(got, ["A/a", "B/a", "D/a"], "{status}");
        let sizes = sent.iter().map(|one| one.firing.len()).skip_while(|size| *size < 4);
        let sizes = sizes.skip_while(|size| *size == 4);
        assert_eq!(sizes.take(1).collect::<Vec<_>>(), [2], "{status}");
        assert!(sent.len() < 25, "{status}: {}", sent.len());
    }
}

#[test]
fn temporary_errors_split_no_summary_unless_three_of_them_single_it_out() {
    for others in [0, 1] {
        let mut test = outage(1, &config("", ""), &[]);
        test.recover_at(1400.0, "pager");
        let receivers = test.fleet.world.receivers_mut();
        receivers.set_behaviour_for_body("pager", "\"A\"", Behaviour::responds(500));
        for other in 0..others {
            test.post_at(1600.0, &format!("Other{other}/a"), 1600.0, DAY);
        }
        test.until(3.0 * HOUR);
        let sent = test.old_summaries("pager");
        assert!(sent.len() > 3 && sent.iter().all(|one| one.firing.len() == 2), "{sent:?}");
    }
}

/// Returns the accepted trigger of a PagerDuty receiver with these keys, whose old pages are a
/// warning and an info alert.
fn pagerduty_summary(keys: &str) -> Value {
    let pagerduty =
        format!("pagerduty_configs: [{{url: 'http://pager/', routing_key: k, {keys}}}]");
    let mut test = Test::new(1, &config("", "").replace(PAGER, &pagerduty), &[]);
    test.set("pager", Behaviour::responds(503));
    let alerts = [("Slow", "info"), ("Full", "warning")]
        .map(|(name, severity)| json!({"alertname": name, "severity": severity}));
    test.post_labels(0, &alerts, 0.0, 5.0);
    test.recover_at(1600.0, "pager");
    test.until(HOUR);
    let mut received = test.fleet.world.receivers().received("pager").iter();
    let summary = received.find(|request| request.status == 200).expect("a summary");
    serde_json::from_slice::<Value>(&summary.body).expect("JSON")["payload"].take()
}

#[test]
fn a_summary_for_which_templates_give_nothing_is_over_and_as_severe_as_its_alerts() {
    let summary = pagerduty_summary(
        "description: '{{ .CommonLabels.alertname }}', severity: '{{ .CommonLabels.severity }}'",
    );
    let text = summary["summary"].as_str().expect("a text");
    assert!(
        text.starts_with("Summary: 2 alerts fired from ") && text.contains("are over"),
        "{text}"
    );
    assert_eq!(summary["severity"], "warning");

    let summary = pagerduty_summary("description: 'own text', severity: critical");
    assert_eq!([&summary["summary"], &summary["severity"]], ["own text", "critical"]);
}

impl Test {
    fn health(&mut self, member: usize) -> Value {
        self.send(member, "GET", "/api/v2/receivers/health", "").1[0].take()
    }
}

/// Returns a test in which the pager refuses every message about `A/a` with a status.
fn refused(members: u32, status: u16) -> Test {
    let mut test = outage(members, &config("", ""), &[]);
    let receivers = test.fleet.world.receivers_mut();
    receivers.set_behaviour_for_body("pager", "\"A\"", Behaviour::responds(status));
    test.recover_at(10.0, "pager");
    test
}

#[test]
fn a_refused_old_page_is_listed_and_tried_but_its_receiver_works() {
    for members in [1, 2] {
        let mut test = refused(members, 404);
        test.post_at(HOUR, "Other/a", HOUR, HOUR + 5.0);
        for second in [1.5 * HOUR, 4.0 * HOUR] {
            test.until(second);
            for member in 0..members as usize {
                let health = test.health(member);
                assert_ne!(health["state"], "fails", "{health}");
                assert_eq!(health["waitingSince"], Value::Null, "{health}");
                let page = &health["refusedPages"][0];
                assert_eq!(page["alert"], r#"{alertname="A", instance="a"}"#, "{health}");
                assert!(page["error"].as_str().is_some_and(|error| error.contains("404")));
            }
            test.kill(0);
            test.start(0);
        }
        let receivers = test.fleet.world.receivers_mut();
        receivers.set_behaviour_for_body("pager", "\"A\"", Behaviour::responds(200));
        test.until(6.0 * HOUR);
        assert!(test.alerts("pager").ends_with(&["+A/a".into(), "-A/a".into()]));
        assert_eq!(test.health(0)["refusedPages"], Value::Null);
    }
}

#[test]
fn an_old_page_counts_if_its_error_is_not_about_it_or_nothing_else_was_accepted() {
    for (status, has_other) in [(404, false), (401, true), (500, true)] {
        let mut test = refused(1, status);
        if has_other {
            test.post_at(HOUR, "Other/a", HOUR, HOUR + 5.0);
        }
        test.until(4.0 * HOUR);
        let health = test.health(0);
        assert!(health["waitingSince"].is_string(), "{status}: {health}");
        assert_eq!(health["refusedPages"], Value::Null, "{status}");
    }
}

#[test]
fn a_refused_old_page_hides_no_later_outage() {
    let mut test = refused(1, 404);
    test.post_at(HOUR, "Other/a", HOUR, HOUR + 5.0);
    test.until(2.0 * HOUR);
    test.set("pager", Behaviour::responds(404));
    test.post(0, "Later/a", 2.0 * HOUR, 2.0 * HOUR + 5.0);
    for hours in [2.1, 3.0, 6.0] {
        test.until(hours * HOUR);
        let health = test.health(0);
        assert!(health["state"] == "fails" && health["waitingSince"].is_string(), "{health}");
    }
}

#[test]
fn a_refused_old_page_hides_no_broken_new_url() {
    let mut test = refused(1, 404);
    test.post_at(HOUR, "Other/a", HOUR, HOUR + 5.0);
    test.until(2.0 * HOUR);
    test.set("typo", Behaviour::responds(404));
    test.fleet.reload(&config("", "").replace("//pager/", "//typo/")).expect("it loads");
    test.until(2.5 * HOUR);
    let health = test.health(0);
    assert!(health["state"] == "fails" && health["waitingSince"].is_string(), "{health}");
}

/// Returns a test in which three receivers lack `count` alerts of 64 KiB each. Every tenth of them
/// is critical. They all have one, or each has its own.
fn large_pages(count: usize, are_shared: bool) -> Test {
    let names = ["a", "b", "c"];
    let routes = names
        .map(|name| format!("{{receiver: {name}, continue: true, matchers: [to=~.*{name}.*]}}"));
    let hooks = names.map(|name| {
        format!("- {{name: {name}, webhook_configs: [{{url: 'http://{name}/', max_alerts: 1}}]}}\n")
    });
    let text = config(&format!("routes: [{}]", routes.join(",")), &hooks.concat());
    let mut test = Test::new(1, &text, &[]);
    names.into_iter().for_each(|name| test.set(name, Behaviour::responds(400)));
    let [starts, ends] = [0.0, 5.0].map(|second| test.fleet.stamp(test.began, second));
    for number in 0..count {
        let to = match number {
            _ if are_shared => "abc",
            0..10 => "b",
            _ => "a",
        };
        let severity = if number % 10 == 9 { "critical" } else { "info" };
        let alert = json!([{
            "labels": {"alertname": to, "instance": number.to_string(), "to": to, "severity": severity},
            "annotations": {"log": "x".repeat(64 << 10)},
            "startsAt": starts, "endsAt": ends,
        }]);
        assert_eq!(test.send(0, "POST", "/api/v2/alerts", &alert.to_string()).0, 200);
    }
    test.until(1600.0);
    test
}

#[test]
#[ignore = "needs an optimized build"]
fn the_pages_of_one_alert_share_its_memory_and_keep_its_text_through_a_restart() {
    let mut test = large_pages(400, true);
    test.kill(0);
    test.recover_at(1600.0, "c");
    test.start(0);
    test.until(1700.0);
    assert_eq!(test.abandoned(), 0);
    let mut received = test.fleet.world.receivers().received("c").iter();
    let summary = received.find(|request| request.status == 200).expect("a summary");
    let summary: Value = serde_json::from_slice(&summary.body).expect("JSON");
    assert_eq!(summary["truncatedAlerts"], 399);
    assert_eq!(summary["alerts"][0]["annotations"]["log"].as_str().map(str::len), Some(64 << 10));
}

#[test]
fn large_summaries_that_are_due_together_are_sent_one_after_the_other() {
    let mut test = large_pages(8, true);
    test.kill(0);
    ["a", "b", "c"].into_iter().for_each(|name| test.recover_at(1600.0, name));
    test.start(0);
    test.until(1700.0);
    let [a, b, c] = ["a", "b", "c"].map(|name| {
        let mut received = test.fleet.world.receivers().received(name).iter();
        received.find(|request| request.status == 200).expect("a summary").at
    });
    for pause in [b.since(a), c.since(b)] {
        assert!((200..1000).contains(&pause.as_millis()), "{pause:?}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn beyond_32_mib_the_integration_with_the_most_abandons_its_least_severe_pages() {
    let mut test = large_pages(600, false);
    // 512 texts fill the memory, and each page adds a little.
    assert!((88..100).contains(&test.abandoned()), "{}", test.abandoned());
    let errors = test.fleet.world.errors();
    let abandoned = Vec::from_iter(errors.iter().filter(|error| error.contains("32 MiB")));
    let is_expendable = |error: &&String| !error.contains("critical") && !error.contains("\"b\"");
    assert!(!abandoned.is_empty() && abandoned.iter().all(is_expendable), "{abandoned:?}");
}
