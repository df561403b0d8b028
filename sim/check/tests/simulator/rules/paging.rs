//! Paging another team by hand (docs/ON-CALL.md).

use std::time::Duration;

use serde_json::{Value, json};

use super::{DAY, HOUR, Test, config, responder::visible, responds};

/// No route and no escalation names `network` or `vendor`.
const FILES: &str = "
route: {receiver: chat, group_by: [alertname], group_wait: 1s, group_interval: 60s}
receivers: [{name: chat, webhook_configs: [{url: 'http://chat/'}]}, {name: nobody}]
--- # campana extensions file: more.yml
people: [{name: max, via: {push: max}}, {name: eva, via: {push: eva}}]
schedules:
- {name: net, location: UTC, fallback: chat,
   rotations: [{from: 2020-01-01, every: 1w, people: [max]}]}
receivers:
- {name: network, on_call: {schedule: net, via: push}, on_failure: {receiver: spare, after: 30s}}
";

const FIRING: &str = "+A/a";
const RESOLVED: &str = "-A/a";

/// Starts members with the edited files, and posts `A/a`.
fn firing(members: u32, edits: &[(&str, &str)]) -> Test {
    let mut test = Test::new(members, &config("", ""), &[]);
    let fraction = test.fleet.world.wall(test.fleet.host(0)).parts().1;
    test.began = test.began + (Duration::from_secs(2) - Duration::from_nanos(fraction.into()));
    test.load(edits);
    test.post_at(0.0, "A/a", 0.0, 30.0 * DAY);
    test
}

impl Test {
    fn load(&mut self, edits: &[(&str, &str)]) {
        let mut text = FILES.to_owned();
        for name in ["max", "eva", "spare", "vendor"] {
            text += &format!("- {{name: {name}, webhook_configs: [{{url: 'http://{name}/'}}]}}\n");
        }
        let text = edits.iter().fold(text, |text, (old, new)| text.replace(old, new));
        self.fleet.reload(&text).expect("it loads");
    }

    fn try_paging(&mut self, member: usize, receiver: &str) -> (u16, Value) {
        let matchers = json!([{"name": "alertname", "value": "A", "isRegex": false}]);
        let body = json!({
            "matchers": matchers, "createdBy": "ann", "comment": "the switch", "receiver": receiver,
        });
        self.send(member, "POST", "/api/v2/escalations", &body.to_string())
    }

    /// Pages a receiver for the alerts named `A`, and returns the first step of the response.
    #[track_caller]
    fn page_at(&mut self, second: f64, member: usize, receiver: &str) -> Value {
        self.until(second);
        let (status, mut body) = self.try_paging(member, receiver);
        assert_eq!(status, 200, "{body}");
        body["steps"][0].take()
    }

    fn hand_over_to_eva(&mut self) {
        let body =
            json!({"schedule": "net", "person": "eva", "createdBy": "eva", "duration": "1d"});
        assert_eq!(self.send(0, "POST", "/api/v2/overrides", &body.to_string()).0, 200);
    }
}

#[test]
fn a_receiver_is_paged_at_once_and_gets_repeats_and_the_resolution() {
    for (members, member) in [(1, 0), (3, 0), (3, 2)] {
        for (receiver, channel) in [("network", "max"), ("vendor", "vendor")] {
            let mut test = firing(members, &[("60s}", "60s, repeat_interval: 5m}")]);
            assert_eq!(test.page_at(20.0, member, receiver)["receiver"], receiver);
            test.post_at(400.0, "A/a", 0.0, 400.0);
            test.until(500.0);
            test.assert_delivered(channel, &[(20, FIRING), (361, FIRING), (421, RESOLVED)]);
            assert_eq!(test.alerts("chat"), [FIRING, FIRING, RESOLVED]);
        }
    }
}

#[test]
fn it_ends_with_the_firing_and_leaves_the_other_alerts_of_the_group_alone() {
    let mut test = firing(1, &[]);
    test.page_at(20.0, 0, "network");
    test.post_at(30.0, "A/b", 30.0, DAY);
    test.post_at(100.0, "A/a", 0.0, 100.0);
    test.post_at(200.0, "A/a", 200.0, DAY);
    test.page_at(HOUR, 0, "network");
    test.until(2.0 * HOUR);
    test.assert_delivered("max", &[(20, FIRING), (121, RESOLVED), (3600, "+A/a +A/b")]);
}

#[test]
fn it_lasts_through_a_flap_between_two_flushes_and_beyond_the_retention() {
    let mut test = firing(1, &[("group_interval: 60s", "group_interval: 1h, repeat_interval: 1d")]);
    test.page_at(20.0, 0, "network");
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.post_at(40.0, "A/a", 40.0, 30.0 * DAY);
    test.until(8.0 * DAY);
    test.hand_over_to_eva();
    test.until(8.0 * DAY + 10.0);
    assert_eq!(test.alerts("eva"), [FIRING]);
}

#[test]
fn handoffs_and_on_failure_apply() {
    let mut test = firing(1, &[]);
    test.page_at(20.0, 0, "network");
    test.set("eva", responds(500, None, 0.0));
    test.until(100.0);
    test.hand_over_to_eva();
    test.post_at(200.0, "A/a", 0.0, 200.0);
    test.until(300.0);
    assert_eq!(test.alerts("max"), [FIRING, RESOLVED]);
    assert_eq!(test.requests("eva")[0], (100, FIRING.to_owned()));
    assert_eq!(test.delivered("spare")[0], (130, FIRING.to_owned()));
}

#[test]
fn the_successor_gets_a_page_that_has_failed_until_the_alert_resolved() {
    let mut test = firing(1, &[("after: 30s", "after: 1h")]);
    test.set("max", responds(500, None, 0.0));
    test.page_at(20.0, 0, "network");
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.until(200.0);
    test.hand_over_to_eva();
    test.until(600.0);
    assert_eq!(test.alerts("eva"), [FIRING, RESOLVED]);
}

#[test]
fn it_ends_an_acknowledgement_and_the_end_of_a_later_one_pages_again() {
    let mut test = firing(1, &[]);
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.page_at(20.0, 0, "network");
    test.until(30.0);
    test.acknowledge(0, "100s");
    test.until(200.0);
    // Whoever passes the alert on is not paged by that.
    test.acknowledge(0, "8h");
    test.page_at(300.0, 0, "vendor");
    test.until(HOUR);
    test.assert_delivered("max", &[(20, FIRING), (130, FIRING)]);
    test.assert_delivered("vendor", &[(300, FIRING)]);
}

#[test]
fn a_member_with_a_new_disk_takes_over_from_a_lost_one() {
    let mut test = firing(2, &[]);
    test.page_at(20.0, 0, "network");
    test.replace_at(30.0, 1);
    test.post_at(100.0, "A/a", 0.0, DAY);
    test.until(200.0);
    test.kill(0);
    test.post_at(300.0, "A/a", 0.0, 300.0);
    test.until(600.0);
    assert_eq!(test.alerts("max"), [FIRING, RESOLVED]);
}

#[test]
fn a_pending_page_survives_a_crash_and_reloads_that_move_its_group() {
    let routes = "routes: [{matchers: [instance=a]}], group_wait";
    for edit in [("4h", "4h"), ("group_wait", routes), ("[alertname]", "[instance]")] {
        let edits = [("after: 30s", "after: 1h"), edit];
        let mut test = firing(1, &edits[..1]);
        test.page_at(10.0, 0, "vendor");
        test.set("max", responds(500, None, 0.0));
        test.page_at(20.0, 0, "network");
        test.until(30.0);
        test.kill(0);
        test.start(0);
        test.post_at(40.0, "A/a", 0.0, 40.0);
        test.load(&edits);
        test.set("max", responds(200, None, 0.0));
        test.until(HOUR);
        assert_eq!(test.alerts("max"), [FIRING, RESOLVED], "{edit:?}");
        assert_eq!(test.alerts("vendor"), [FIRING, RESOLVED], "{edit:?}");
    }
}

#[test]
fn an_alert_on_several_routes_pages_once_even_during_group_wait() {
    let routes =
        "group_wait: 50s, routes: [{receiver: nobody, continue: true}, {matchers: [instance=a]}]";
    let mut test = firing(1, &[("group_wait: 1s", routes)]);
    test.page_at(20.0, 0, "network");
    test.until(HOUR);
    test.assert_delivered("max", &[(20, FIRING)]);
    test.assert_delivered("chat", &[(50, FIRING)]);
}

#[test]
fn a_request_that_would_page_nobody_is_refused() {
    let window = "maintenance_windows: [{name: w, matchers: [alertname=A]}]\npeople:";
    let mut test = firing(1, &[("\npeople:", &format!("\n{window}"))]);
    for (receiver, reason) in [
        ("netwrok", "no receiver is named"),
        ("", "no receiver is named"),
        ("nobody", "notifies nobody"),
        ("network", "silenced, inhibited or muted"),
    ] {
        let (status, body) = test.try_paging(0, receiver);
        assert!(status == 400 && body.to_string().contains(reason), "{receiver}: {status} {body}");
    }
}

#[test]
fn the_message_the_web_ui_and_history_name_the_request() {
    let template = "slack_configs: [{api_url: 'http://max/'}]";
    let mut test = firing(1, &[("webhook_configs: [{url: 'http://max/'}]", template)]);
    test.until(10.0);
    assert!(visible(&test.page(0, "/")).contains("Escalate…"));
    let form = "/acknowledge?filter=alertname%3DA&action=escalate";
    assert!(visible(&test.page(0, form)).contains("network: max (on call)"));
    let chosen = test.page(0, &format!("{form}&to=network"));
    assert!(visible(&chosen).contains("Escalate now to max (on call)"), "{chosen}");
    assert!(chosen.contains(r#"name="receiver" value="network""#), "{chosen}");

    assert_eq!(test.page_at(20.0, 0, "network")["person"], "max");
    test.until(30.0);
    let sent = &test.fleet.world.receivers().received("max")[0];
    assert!(String::from_utf8_lossy(&sent.body).contains("Escalated by ann: the switch"));
    let list = visible(&test.page(0, "/"));
    assert!(list.contains("max (on call)") && list.contains("escalated by ann"), "{list}");
    let link = visible(&test.page(0, "/acknowledge?filter=alertname%3DA&receiver=max"));
    assert!(link.contains("Escalated to network by ann") && !link.contains("another receiver"));
    let events = test.get("/api/v2/history");
    assert!(events.contains(r#""receiver":"network","createdBy":"ann""#), "{events}");
    assert!(events.contains(r#""selectedBy":"network""#), "{events}");
}

#[test]
fn no_row_promises_the_successor_an_acknowledged_alert() {
    let mut test = firing(1, &[("route: {receiver: chat", "route: {receiver: network")]);
    test.until(10.0);
    test.acknowledge(0, "1h");
    test.hand_over_to_eva();
    test.until(20.0);
    let list = test.page(0, "/");
    assert!(list.contains("acknowledged by") && !list.contains("will be notified"), "{list}");
}
