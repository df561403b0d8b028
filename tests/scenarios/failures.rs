//! Receivers that fail or reject notifications.

use std::time::Duration;

use campana_tests::scenario::{
    Behaviour::{Hangs, Refuses, Responds, RespondsAfter, RetryAfter},
    Scenario, alert, at, between, firing, resolved,
};
use serde_json::json;

pub(crate) fn all() -> Vec<Scenario> {
    crate::list![
        a_server_error_is_retried,
        a_client_error_waits_for_the_next_tick,
        retry_after_is_honoured,
        a_hanging_receiver_times_out_and_is_retried,
        a_refused_connection_is_retried,
        a_flush_ends_at_its_deadline_and_the_next_begins,
        only_the_failed_integration_is_retried,
        a_slow_receiver_is_notified_once,
        an_alert_that_resolves_while_its_receiver_fails_stays_owed,
        a_resolved_notification_is_retried,
        a_receiver_fails_and_recovers,
        the_fallback_receiver_is_notified_of_the_resolution,
    ]
}

const DROPS_RESOLVED: &str = "it drops an undelivered alert once that has resolved";

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

fn a_server_error_is_retried(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .sink("default", Responds(500))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]).reason("first notification"))
        .expect("default", between(1.25, 4.5), firing(["A"]).reason("first notification"))
        .times(1, 8)
        .at(2.0)
        .sink("default", Responds(200))
        .until(7.0)
}

fn a_client_error_waits_for_the_next_tick(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .may_log_errors()
        .sink("default", Responds(400))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .expect("default", at(3.0), firing(["A"]).reason("first notification"))
        .at(4.0)
        .sink("default", Responds(200))
        .expect("default", at(5.0), firing(["A"]).reason("first notification"))
        .until(7.5)
}

fn retry_after_is_honoured(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .may_log_errors()
        .sink("default", RetryAfter(503, 2))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.01)
        .sink("default", Responds(200))
        .expect("default", between(3.0, 3.1), firing(["A"]))
        .ours()
        .expect("default", between(1.25, 1.75), firing(["A"]))
        .oracle()
        .differs_on_oracle("it ignores Retry-After")
        .until(5.5)
}

fn a_hanging_receiver_times_out_and_is_retried(s: Scenario) -> Scenario {
    s.config(CONFIG.replace("url:", "timeout: 1s, url:"))
        .sink("default", Hangs)
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .sink("default", Responds(200))
        .expect("default", between(2.0, 2.2), firing(["A"]))
        .until(5.5)
}

fn a_refused_connection_is_retried(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .sink("default", Refuses)
        .at(0.0)
        .post([alert("A")])
        .at(1.7)
        .sink("default", Responds(200))
        .expect("default", between(1.7, 4.5), firing(["A"]))
        .until(6.0)
}

fn a_flush_ends_at_its_deadline_and_the_next_begins(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .may_log_errors()
        .sink("default", Responds(500))
        .at(0.0)
        .post([alert("A")])
        .expect("default", between(1.0, 10.0), firing(["A"]))
        .times(4, 20)
        .at(10.6)
        .sink("default", Responds(200))
        // The first flush may retry once more, before or after the recovery. The next is at 11 s.
        .expect("default", between(10.0, 11.1), firing(["A"]))
        .times(1, 2)
        // Exactly one of those requests succeeded.
        .at(12.0)
        .get("/api/v2/receivers/health", json!([{"waiting": 0, "deliveredInLastDay": 1}]))
        .ours()
        .until(16.0)
}

fn only_the_failed_integration_is_retried(s: Scenario) -> Scenario {
    s.config(
        "
route: {receiver: team, group_wait: 1s, group_interval: 2s}
receivers:
- name: team
  webhook_configs:
  - {url: '{{sink:good}}'}
  - {url: '{{sink:bad}}'}
",
    )
    .may_log_errors()
    .sink("bad", Responds(404))
    .at(0.0)
    .post([alert("A")])
    .expect("good", at(1.0), firing(["A"]))
    .expect("bad", at(1.0), firing(["A"]))
    .expect("bad", at(3.0), firing(["A"]))
    .at(3.6)
    .resolve([alert("A")])
    .expect("good", at(5.0), resolved(["A"]))
    .expect("bad", at(5.0), firing(["A"]))
    .ours()
    .expect("bad", at(7.0), firing(["A"]))
    .ours()
    .differs_on_oracle(DROPS_RESOLVED)
    .until(7.5)
}

fn a_slow_receiver_is_notified_once(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .sink("default", RespondsAfter(Duration::from_millis(2500)))
        .at(0.0)
        .post([alert("A").label("i", "1")])
        .expect("default", at(1.0), firing(["A 1"]))
        .at(2.4)
        .post([alert("A").label("i", "2")])
        .sink("default", Responds(200))
        .expect("default", between(3.5, 3.6), firing(["A 1", "A 2"]))
        .until(6.5)
}

fn an_alert_that_resolves_while_its_receiver_fails_stays_owed(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .may_log_errors()
        .sink("default", Responds(400))
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .resolve([alert("A")])
        .sink("default", Responds(200))
        .expect("default", at(3.0), firing(["A"]))
        .ours()
        .expect("default", at(3.0), resolved(["A"]))
        .ours()
        .differs_on_oracle(DROPS_RESOLVED)
        .until(5.5)
}

fn a_resolved_notification_is_retried(s: Scenario) -> Scenario {
    s.config(CONFIG)
        .may_log_errors()
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(1.6)
        .sink("default", Responds(400))
        .resolve([alert("A")])
        .expect("default", at(3.0), resolved(["A"]))
        .at(3.6)
        .sink("default", Responds(200))
        .expect("default", at(5.0), resolved(["A"]).reason("all alerts resolved"))
        .until(7.5)
}

const WITH_FALLBACK: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 2s}
receivers:
- name: team
  webhook_configs: [{url: '{{sink}}'}]
  on_failure: {receiver: deputy, after: 3s}
- name: deputy
  webhook_configs: [{url: '{{sink:deputy}}'}]
";

fn a_receiver_fails_and_recovers(s: Scenario) -> Scenario {
    let health = "/api/v2/receivers/health";
    s.config(WITH_FALLBACK)
        .skipped_on_oracle("it has no fallback receivers")
        .may_log_errors()
        .at(0.0)
        .post([alert("A")])
        .expect("default", at(1.0), firing(["A"]))
        .at(2.0)
        .sink("default", Refuses)
        .post([alert("B"), alert("C")])
        // The fallback receiver gets one message for both alerts, with the reason.
        .expect(
            "deputy",
            between(6.0, 8.5),
            firing(["B team was not reached", "C team was not reached"]),
        )
        .at(9.0)
        .get(
            health,
            json!([
                {"receiver": "team", "state": "fails", "waiting": 2},
                {"receiver": "deputy", "state": "works", "waiting": 0, "deliveredInLastDay": 1},
            ]),
        )
        .metric("campana_receiver_failing{integration=\"webhook[0]\",receiver_name=\"team\"}", 1.0)
        .at(10.0)
        .sink("default", Responds(200))
        .expect("default", between(10.0, 15.0), firing(["B"]))
        .expect("default", between(10.0, 15.0), firing(["C"]))
        .at(16.0)
        .get(health, json!([{"receiver": "team", "state": "works", "waiting": 0}, {}]))
        .until(18.0)
}

fn the_fallback_receiver_is_notified_of_the_resolution(s: Scenario) -> Scenario {
    let replaced = ["A team was not reached"];
    s.config(WITH_FALLBACK)
        .simulated_only("it takes minutes")
        .may_log_errors()
        .sink("default", Refuses)
        .at(0.0)
        .post([alert("A")])
        .expect("deputy", between(4.0, 8.0), firing(replaced))
        .at(100.0)
        .post([alert("B")])
        .expect("deputy", between(101.0, 170.0), firing([replaced[0], "B team was not reached"]))
        .at(200.0)
        .sink("default", Responds(200))
        .expect("default", between(200.0, 205.0), firing(["A"]))
        .expect("default", between(200.0, 205.0), firing(["B"]))
        .at(250.0)
        .resolve([alert("A"), alert("B")])
        .expect("default", between(250.0, 255.0), resolved(["A"]))
        .expect("default", between(250.0, 255.0), resolved(["B"]))
        .expect("deputy", between(250.0, 320.0), resolved([replaced[0], "B team was not reached"]))
        .until(600.0)
}
