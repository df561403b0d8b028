//! Pages by hand (docs/reference/on-call.md#pages-by-hand).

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
escalations:
- {receiver: chat, matchers: [alertname=Steps], steps: [{after: 10m, receiver: spare}]}
- {receiver: dba, matchers: [severity=warning], steps: [{after: 5m, receiver: backup}]}
- {receiver: dba, matchers: [instance=b], steps: [{after: 2m, receiver: vendor}]}
receivers:
- {name: network, on_call: {schedule: net, via: push}, on_failure: {receiver: spare, after: 30s}}
";

const FIRING: &str = "+A/a";
const RESOLVED: &str = "-A/a";

const ACKNOWLEDGE: &str = "/api/v2/acknowledgements";
const ESCALATE: &str = "/api/v2/escalations";

/// The name of a label, and a regular expression.
type Matcher = (&'static str, &'static str);
const ANY_PAGE: Matcher = ("campana_page", ".+");
const NAMED_A: Matcher = ("alertname", "A");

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
        for name in ["max", "eva", "spare", "vendor", "dba", "backup"] {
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

    /// Pages a receiver with a text, and returns the page's ID.
    #[track_caller]
    fn page_text_at(&mut self, second: f64, member: usize, receiver: &str, text: &str) -> String {
        self.until(second);
        let (status, body) = self.try_text(member, receiver, text);
        assert_eq!(status, 200, "{body}");
        body["pageID"].as_str().expect("an ID").to_owned()
    }

    fn try_text(&mut self, member: usize, receiver: &str, text: &str) -> (u16, Value) {
        let body = json!({"receiver": receiver, "summary": text, "createdBy": "sue"});
        self.send(member, "POST", "/api/v2/pages", &body.to_string())
    }

    /// Posts to `path` for the alerts that have a label with a value that matches an expression.
    fn select_at(
        &mut self,
        second: f64,
        path: &str,
        author: &str,
        matcher: Matcher,
    ) -> (u16, Value) {
        self.until(second);
        let (name, value) = matcher;
        let mut body = json!({
            "matchers": [{"name": name, "value": value, "isRegex": true}], "createdBy": author,
        });
        if path == ACKNOWLEDGE {
            body["duration"] = json!("1h");
        }
        self.send(0, "POST", path, &body.to_string())
    }

    /// Returns the state of each open page.
    fn pages_at(&mut self, second: f64, member: usize) -> Vec<String> {
        self.until(second);
        let (_, all) = self.send(member, "GET", "/api/v2/pages", "");
        let state = |page: &Value| page["status"]["state"].as_str().expect("a state").to_owned();
        all.as_array().expect("a list").iter().map(state).collect()
    }

    /// Returns the second of each accepted notification, with `+` if it fires and otherwise `-`.
    fn signs(&self, receiver: &str) -> String {
        let sign = |(at, alerts): (u64, String)| format!("{}{at}", &alerts[..1]);
        Vec::from_iter(self.delivered(receiver).into_iter().map(sign)).join(" ")
    }

    pub(super) fn hand_over_to_eva(&mut self) {
        let body =
            json!({"schedule": "net", "person": "eva", "createdBy": "eva", "duration": "1d"});
        assert_eq!(self.send(0, "POST", "/api/v2/overrides", &body.to_string()).0, 200);
    }
}

#[test]
fn a_receiver_is_paged_at_once_and_gets_repeats_and_the_resolution() {
    for (members, member) in [(1, 0), (3, 0), (3, 2)] {
        for (receiver, channel) in [("network", "max"), ("vendor", "vendor")] {
            let mut test = firing(members, &[("60s}", "60s, repeat_interval: 290s}")]);
            assert_eq!(test.page_at(20.0, member, receiver)["receiver"], receiver);
            test.post_at(400.0, "A/a", 0.0, 400.0);
            test.until(500.0);
            test.assert_delivered(channel, &[(20, FIRING), (320, FIRING), (421, RESOLVED)]);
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
fn a_copy_lasts_through_a_flap_between_two_flushes() {
    let mut test = firing(1, &[("group_interval: 60s", "group_interval: 1h, repeat_interval: 1d")]);
    test.page_at(20.0, 0, "network");
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.post_at(40.0, "A/a", 40.0, 30.0 * DAY);
    test.until(5.0 * HOUR);
    test.hand_over_to_eva();
    test.until(5.0 * HOUR + 10.0);
    assert_eq!(test.alerts("eva"), [FIRING]);
}

#[test]
fn a_copy_follows_no_replacement() {
    let mut test = firing(1, &[]);
    test.page_at(20.0, 0, "vendor");
    test.post_at(100.0, "A/a", 0.0, 100.0);
    test.post_at(110.0, "A/b", 110.0, DAY);
    test.until(HOUR);
    assert_eq!(test.signs("vendor"), "+20 -121");
}

#[test]
fn a_copy_sends_no_step_while_its_original_is_resolved() {
    let rare_flushes = [("group_interval: 60s", "group_interval: 30m")];
    for (fires_again, expected) in [(false, ""), (true, "+500")] {
        let mut test = firing(1, &rare_flushes);
        test.page_at(20.0, 0, "dba");
        test.post_at(100.0, "A/a", 0.0, 100.0);
        if fires_again {
            test.post_at(500.0, "A/a", 500.0, DAY);
        }
        test.until(HOUR);
        assert_eq!(test.signs("backup"), expected);
    }
}

#[test]
fn a_copy_pages_again_after_its_acknowledgement_and_has_no_end_after_a_day() {
    let slow = ("60s}", "10m, repeat_interval: 30d}");
    for restarts in [false, true] {
        let mut test = firing(1, &[slow]);
        test.page_at(20.0, 0, "network");
        test.page_at(20.0, 0, "vendor");
        test.select_at(30.0, ACKNOWLEDGE, "max", ANY_PAGE);
        if restarts {
            test.until(100.0);
            test.kill(0);
            test.start(0);
        }
        assert_eq!(test.pages_at(HOUR, 0), ["answered"; 2]);
        assert_eq!(test.pages_at(2.0 * DAY, 0), ["unanswered"; 2]);
        assert_eq!(["max", "vendor"].map(|name| test.signs(name)), ["+20 +3630"; 2]);
    }
}

#[test]
fn a_copy_whose_original_is_muted_pages_again_only_after_that_mute() {
    let steps = ("{receiver: dba, matchers: [severity=warning],", "{receiver: network,");
    let mut test = firing(1, &[steps, ("60s}", "60s, repeat_interval: 90m}")]);
    test.page_at(20.0, 0, "network");
    test.select_at(30.0, ACKNOWLEDGE, "max", ANY_PAGE);
    test.until(3620.0);
    test.fleet.silence(0, "A", HOUR + 30.0).expect("it is valid");
    test.until(2.0 * HOUR + 1000.0);
    assert_eq!(["max", "backup"].map(|name| test.signs(name)), ["+20 +7290", "+7590"]);
}

#[test]
fn the_copy_of_a_single_post_ends_only_if_that_is_resolved_or_by_its_own_time() {
    let repeats = [("60s}", "60s, repeat_interval: 10m}")];
    // The asker acknowledges before the hold would begin, or during it.
    for (name, acknowledged_at) in [("Steps", 10.0), ("Steps", 400.0), ("NoSteps", 10.0)] {
        for (is_resolved, expected) in [(false, "+200 -3800"), (true, "+200 -301")] {
            let mut test = firing(1, &repeats);
            let alert = format!("{name}/a");
            test.post_untimed(0.0, &[0], &alert);
            let acknowledge = |test: &mut Test| {
                test.select_at(acknowledged_at, ACKNOWLEDGE, "ann", ("alertname", ".*Steps"));
            };
            if acknowledged_at < 200.0 {
                acknowledge(&mut test);
            }
            test.until(200.0);
            let matchers = json!([{"name": "alertname", "value": name, "isRegex": false}]);
            let body = json!({"matchers": matchers, "createdBy": "ann", "receiver": "vendor"});
            assert_eq!(test.send(0, "POST", ESCALATE, &body.to_string()).0, 200);
            test.select_at(200.5, ACKNOWLEDGE, "kim", ANY_PAGE);
            if is_resolved {
                test.post_at(250.0, &alert, 0.0, 250.0);
            } else if acknowledged_at > 200.0 {
                acknowledge(&mut test);
            }
            test.until(2.0 * HOUR);
            assert!(test.alerts("chat").contains(&format!("-{alert}")));
            assert_eq!(test.signs("vendor"), expected, "{name} {acknowledged_at}");
        }
    }
}

#[test]
fn the_copy_of_an_alert_that_is_posted_repeatedly_without_an_end_expires_with_it() {
    let mut test = Test::new(1, &config("", ""), &[]);
    test.load(&[]);
    test.post_untimed(0.0, &[0], "A/a");
    test.post_untimed(60.0, &[0], "A/a");
    test.page_at(70.0, 0, "vendor");
    test.until(HOUR);
    assert_eq!(test.signs("vendor"), "+70 -361");
}

#[test]
fn the_copy_of_a_restored_single_post_with_an_early_start_outlasts_it() {
    let mut test = Test::new(1, &config("", ""), &[]);
    test.load(&[]);
    let start = test.fleet.stamp(test.began, 0.0);
    let alert = json!([{"labels": {"alertname": "A", "instance": "a"}, "startsAt": start}]);
    test.until(120.0);
    assert_eq!(test.send(0, "POST", "/api/v2/alerts", &alert.to_string()).0, 200);
    test.stop_at(130.0, 0);
    test.start(0);
    test.page_at(140.0, 0, "vendor");
    assert_eq!(test.pages_at(HOUR, 0), ["unanswered"]);
}

#[test]
fn the_copy_of_an_info_alert_reaches_the_fallback_of_the_schedule() {
    let edits = [
        (", on_failure: {receiver: spare, after: 30s}", ""),
        ("fallback: chat", "fallback: spare"),
    ];
    let mut test = firing(1, &edits);
    test.post_at(0.0, "A/a", 0.0, 0.0);
    test.post_labels(
        0,
        &[json!({"alertname": "A", "instance": "b", "severity": "info"})],
        0.0,
        DAY,
    );
    test.set("max", responds(500, None, 0.0));
    test.page_at(20.0, 0, "network");
    test.until(HOUR);
    assert_eq!(test.signs("spare"), "+320");
}

#[test]
fn only_the_rounds_of_an_escalation_repeat_a_text() {
    let repeats = ("60s}", "60s, repeat_interval: 10m}");
    let rounds = ("escalations:", "escalations:\n- {receiver: vendor, repeat: 25m}");
    for (edits, expected) in [(&[repeats][..], "+20"), (&[repeats, rounds], "+20 +1520 +3020")] {
        let mut test = firing(1, edits);
        test.page_text_at(20.0, 0, "vendor", "help");
        test.page_text_at(20.0, 0, "dba", "help");
        test.until(HOUR);
        assert_eq!(["vendor", "backup"].map(|name| test.signs(name)), [expected, "+320"]);
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_copy_ends_an_hour_after_the_last_member_has_lost_its_original() {
    let mut test = firing(2, &[]);
    test.page_at(20.0, 0, "vendor");
    test.replace_at(30.0, 1);
    assert_eq!(test.pages_at(2.0 * HOUR, 1), ["unanswered"]);
    assert_eq!(test.signs("vendor"), "+20");
    test.kill(0);
    assert_eq!(test.pages_at(3.1 * HOUR, 1), [""; 0]);
    assert_eq!(test.alerts("vendor"), [FIRING, RESOLVED]);
}

#[test]
fn a_forwarded_page_outlasts_the_first_and_ends_with_the_same_original() {
    for (is_text, expected) in [(true, "+30"), (false, "+30 -1021")] {
        let mut test = firing(1, &[]);
        if is_text {
            test.page_text_at(20.0, 0, "network", "help");
        } else {
            test.page_at(20.0, 0, "network");
        }
        test.until(30.0);
        let (_, pages) = test.send(0, "GET", "/api/v2/pages", "");
        let first = pages[0]["id"].as_str().expect("an ID");
        let matchers = json!([{"name": "campana_page", "value": first, "isRegex": false}]);
        let body = json!({"matchers": matchers, "createdBy": "max", "receiver": "vendor"});
        assert_eq!(test.send(0, "POST", ESCALATE, &body.to_string()).0, 200);
        assert_eq!(test.send(0, "DELETE", &format!("/api/v2/pages/{first}"), "").0, 200);
        test.post_at(1000.0, "A/a", 0.0, 1000.0);
        test.until(HOUR);
        assert_eq!(test.signs("vendor"), expected);
    }
}

#[test]
fn a_member_that_no_sender_reaches_does_not_end_a_copy() {
    let mut test = firing(2, &[]);
    test.post_at(1.0, "A/a", 0.0, 1.0);
    test.post_at(70.0, "A/a", 70.0, 300.0);
    test.page_at(140.0, 0, "vendor");
    test.until(200.0);
    test.fleet.cut(&[1]);
    let isolated = test.fleet.host(1);
    let refused = Some(responds(503, None, 0.0));
    for name in ["chat", "vendor"] {
        test.fleet.world.receivers_mut().set_behaviour_for_host(isolated, name, refused.clone());
    }
    test.post(0, "A/a", 70.0, DAY);
    assert_eq!(test.pages_at(600.0, 1), [""; 0]);
    test.fleet.world.network.heal();
    assert_eq!([0, 1].map(|member| test.pages_at(HOUR, member)), [["unanswered"]; 2]);
    assert_eq!(test.signs("vendor"), "+140");
}

#[test]
fn a_page_escalates_by_the_matching_escalations_or_else_by_the_first() {
    for members in [1, 3] {
        let mut test = firing(members, &[]);
        test.page_text_at(20.0, members as usize - 1, "dba", "Orders are lost");
        test.until(HOUR);
        assert_eq!(["dba", "backup", "vendor"].map(|name| test.signs(name)), ["+20", "+320", ""]);
        assert_eq!(test.alerts("chat"), [FIRING]);
    }
    let mut test = firing(1, &[]);
    test.post_at(1.0, "A/a", 0.0, 1.0);
    test.post_at(5.0, "A/b", 5.0, DAY);
    test.page_at(20.0, 0, "dba");
    test.until(HOUR);
    assert_eq!(["backup", "vendor"].map(|name| test.signs(name)), ["", "+140"]);
}

#[test]
fn nothing_mutes_a_page_and_it_mutes_nothing() {
    let window = "\nmaintenance_windows: [{name: w, matchers: [alertname=Page]}]\npeople:";
    let rules = "\ninhibit_rules:
- {source_matchers: [alertname=A], target_matchers: [alertname=Page]}
- {source_matchers: [alertname=Page], target_matchers: [alertname=B]}
receivers: [{name: chat";
    let mut test = firing(1, &[("\npeople:", window), ("\nreceivers: [{name: chat", rules)]);
    test.fleet.silence(0, "Page", HOUR).expect("it is valid");
    test.page_text_at(20.0, 0, "vendor", "help");
    test.post_at(30.0, "B/a", 30.0, DAY);
    test.until(100.0);
    assert_eq!(test.signs("vendor"), "+20");
    assert_eq!(test.alerts("chat"), [FIRING, "+B/a"]);
    assert!(!test.get("/api/v2/alerts").contains("suppressed"));
}

#[test]
fn a_post_neither_imitates_nor_ends_a_page() {
    let mut test = firing(1, &[]);
    let id = test.page_text_at(20.0, 0, "vendor", "help");
    let labels = json!({"alertname": "Page", "severity": "critical", "campana_page": id});
    test.until(30.0);
    test.post_labels(0, std::slice::from_ref(&labels), 20.0, 30.0);
    test.until(100.0);
    test.post_labels(0, &[labels], 100.0, DAY);
    test.until(200.0);
    assert_eq!(test.signs("vendor"), "+20");
    let sent = test.fleet.world.receivers().received("chat").last().expect("it is routed");
    assert!(String::from_utf8_lossy(&sent.body).contains("\"exported_campana_page\""));
}

#[test]
fn an_unanswered_page_of_a_removed_receiver_goes_to_the_root_route() {
    let removed =
        ("- {name: vendor, webhook_configs: [{url: 'http://vendor/'}]}", "- {name: vendor}");
    for (is_answered, expected) in [(false, "+1 +100"), (true, "+1")] {
        let mut test = firing(1, &[]);
        test.page_text_at(20.0, 0, "vendor", "help");
        if is_answered {
            assert_eq!(test.select_at(30.0, ACKNOWLEDGE, "kim", ANY_PAGE).0, 200);
        }
        test.until(100.0);
        test.load(&[removed]);
        test.until(1000.0);
        assert_eq!(test.signs("chat"), expected);
        let warnings = test.logged(0, "ConfigurationWarning").concat();
        assert_eq!(warnings.contains("can no longer be paged"), !is_answered, "{warnings}");
    }
}

#[test]
fn a_reload_that_adds_a_receiver_leaves_a_page_with_its_own() {
    let mut test = firing(1, &[]);
    let id = test.page_text_at(20.0, 0, "vendor", "help");
    test.until(30.0);
    test.load(&[("{name: nobody}", "{name: nobody, webhook_configs: [{url: 'http://other/'}]}")]);
    test.until(100.0);
    assert_eq!(test.send(0, "DELETE", &format!("/api/v2/pages/{id}"), "").0, 200);
    test.until(200.0);
    assert_eq!(["vendor", "spare", "other"].map(|name| test.signs(name)), ["+20 -100", "", ""]);
}

#[test]
fn only_the_paged_side_answers() {
    // Max is on call, and so has got the page. Eva has not.
    for (author, matcher, state) in [
        ("ann", NAMED_A, "unanswered"),
        ("eva", NAMED_A, "unanswered"),
        ("ann", ("campana_page", ".*"), "unanswered"),
        ("max", NAMED_A, "answered"),
        ("ann", ANY_PAGE, "answered"),
    ] {
        let mut test = firing(1, &[]);
        test.page_at(20.0, 0, "network");
        let (status, body) = test.select_at(30.0, ACKNOWLEDGE, author, matcher);
        assert_eq!(status, 200, "{body}");
        assert_eq!(test.pages_at(31.0, 0), [state], "{author} {matcher:?}");
        assert_eq!(body["openPages"].is_array(), state == "unanswered", "{body}");
    }
}

#[test]
fn a_request_that_matches_only_a_page_says_that_it_is_still_open() {
    let mut test = firing(1, &[]);
    let id = test.page_text_at(20.0, 0, "dba", "help");
    for path in [ACKNOWLEDGE, ESCALATE] {
        let (status, body) = test.select_at(30.0, path, "ann", ("alertname", "Page"));
        let text = body.to_string();
        assert!(status == 400 && text.contains("still open") && text.contains(&id), "{text}");
    }
}

#[test]
fn an_answered_page_resolves_with_its_acknowledgement_and_never_pages_again() {
    let rounds = ("escalations:", "escalations:\n- {receiver: network, repeat: 20m}");
    for members in [1, 3] {
        let mut test = firing(members, &[rounds, ("60s}", "60s, repeat_interval: 10m}")]);
        test.page_text_at(20.0, 0, "network", "help");
        test.select_at(30.0, ACKNOWLEDGE, "max", ANY_PAGE);
        test.until(100.0);
        test.hand_over_to_eva();
        assert_eq!(test.pages_at(2.0 * HOUR, 0), [""; 0]);
        assert_eq!(["max", "eva"].map(|name| test.signs(name)), ["+20 -3630", ""]);
    }
}

#[test]
fn an_acknowledgement_that_runs_out_during_a_downtime_pages_nobody() {
    let mut test = firing(1, &[]);
    test.page_text_at(20.0, 0, "dba", "help");
    test.select_at(30.0, ACKNOWLEDGE, "kim", ANY_PAGE);
    test.until(100.0);
    test.kill(0);
    test.start_at(3.0 * HOUR, 0);
    test.until(4.0 * HOUR);
    assert_eq!(["dba", "backup"].map(|name| test.signs(name)), ["+20 -10800", ""]);
}

#[test]
fn unacknowledging_and_escalating_make_a_page_unanswered_again() {
    for (is_escalated, expected) in [(false, "+400"), (true, "+100")] {
        let mut test = firing(1, &[]);
        test.page_text_at(20.0, 0, "dba", "help");
        let (_, answer) = test.select_at(30.0, ACKNOWLEDGE, "kim", ANY_PAGE);
        test.until(100.0);
        let (status, _) = if is_escalated {
            test.select_at(100.0, ESCALATE, "kim", ANY_PAGE)
        } else {
            let id = answer["acknowledgementID"].as_str().expect("an ID");
            test.send(0, "DELETE", &format!("{ACKNOWLEDGE}/{id}"), "")
        };
        assert_eq!(status, 200);
        assert_eq!(test.pages_at(2.0 * HOUR, 0), ["unanswered"]);
        assert_eq!(test.signs("backup"), expected);
    }
}

#[test]
fn a_page_resolves_after_a_day_without_an_answer_but_stays_while_it_is_answered() {
    let slow = [("60s}", "1h, repeat_interval: 30d}")];
    let mut test = firing(1, &slow);
    test.page_text_at(20.0, 0, "vendor", "help");
    test.until(2.0 * DAY);
    assert_eq!(test.signs("vendor"), "+20 -86420");

    let mut test = firing(1, &slow);
    test.page_text_at(20.0, 0, "vendor", "help");
    for day in [0.5, 3.5, 6.5] {
        test.until(day * DAY);
        let matchers = json!([{"name": "campana_page", "value": ".+", "isRegex": true}]);
        let body = json!({"matchers": matchers, "createdBy": "kim", "duration": "4d"});
        assert_eq!(test.send(0, "POST", ACKNOWLEDGE, &body.to_string()).0, 200);
    }
    assert_eq!(test.pages_at(10.0 * DAY, 0), ["answered"]);
}

#[test]
fn the_same_request_returns_the_same_open_page_for_a_minute() {
    let mut test = firing(2, &[]);
    let first = test.page_text_at(20.0, 0, "vendor", "help");
    assert_eq!(test.page_text_at(79.0, 1, "vendor", "help"), first);
    assert_ne!(test.page_text_at(79.0, 0, "vendor", "more help"), first);
    let second = test.page_text_at(81.0, 0, "vendor", "help");
    assert_ne!(second, first);
    test.send(0, "DELETE", &format!("/api/v2/pages/{second}"), "");
    assert_ne!(test.page_text_at(82.0, 0, "vendor", "help"), second);
}

#[test]
fn a_receiver_has_at_most_twenty_unanswered_pages() {
    let mut test = firing(1, &[]);
    for number in 0..20 {
        test.page_text_at(20.0, 0, "vendor", &format!("help {number}"));
    }
    let (status, body) = test.try_text(0, "vendor", "one more");
    assert!(status == 400 && body.to_string().contains("20 unanswered pages"), "{body}");
    test.page_text_at(20.0, 0, "dba", "one more");
    test.select_at(30.0, ACKNOWLEDGE, "kim", ANY_PAGE);
    test.page_text_at(30.0, 0, "vendor", "one more");
}

#[test]
fn a_page_has_the_hundred_most_severe_alerts() {
    let mut test = firing(1, &[]);
    let labels = |number: usize| {
        let severity = if number < 60 { "info" } else { "critical" };
        json!({"alertname": "A", "instance": format!("{severity}{number}"), "severity": severity})
    };
    test.post_labels(0, &Vec::from_iter((0..160).map(labels)), 0.0, DAY);
    test.page_at(20.0, 0, "vendor");
    test.until(30.0);
    let [sent] = &test.alerts("vendor")[..] else { panic!("one notification") };
    assert_eq!((sent.matches('+').count(), sent.matches("critical").count()), (100, 100));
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
fn the_acknowledgement_of_the_original_stays_and_its_end_pages_no_helper() {
    let mut test = firing(1, &[]);
    test.until(10.0);
    test.acknowledge(0, "100s");
    test.page_at(20.0, 0, "network");
    assert_eq!(test.acknowledged_at(30.0, 0), [1]);
    test.until(HOUR);
    test.assert_delivered("max", &[(20, FIRING)]);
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
        test.until(70.0);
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
        ("netwrok", r#"the nearest name is \"network\""#),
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
    assert!(visible(&chosen).contains("Page max (on call) now"), "{chosen}");
    assert!(chosen.contains(r#"name="receiver" value="network""#), "{chosen}");

    assert_eq!(test.page_at(20.0, 0, "network")["person"], "max");
    test.until(30.0);
    let sent = &test.fleet.world.receivers().received("max")[0];
    assert!(String::from_utf8_lossy(&sent.body).contains("Escalated by ann: the switch"));
    let list = visible(&test.page(0, "/"));
    assert!(list.contains("max (on call)") && list.contains("Page from ann to network"), "{list}");
    let link = visible(&test.page(0, "/acknowledge?filter=campana_page%3D~.%2B&receiver=max"));
    assert!(link.contains("from ann to network") && !link.contains("another receiver"), "{link}");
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
