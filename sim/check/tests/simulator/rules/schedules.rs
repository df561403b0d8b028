//! Schedules, and escalations that do not give up (docs/SCHEDULES.md, docs/ON-CALL.md).

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};

use super::{
    DAY, HOUR, INHIBIT, Test, config,
    escalation::{STEPS, escalating, firing},
    responder::{assert_in_order, links, visible},
    responds,
};

const FILES: &str = "
route: {receiver: duty, group_by: [alertname], group_wait: 1s, group_interval: 70s}
receivers:
- {name: duty}
--- # campana extensions file: more.yml
people:
- {name: ann, via: {push: ann, call: ann-phone}}
- {name: bob, via: {push: bob, call: bob-phone}}
- {name: cem, via: {push: cem, call: cem-phone}}
- {name: dee, via: {push: dee, call: dee}}
schedules:
- {name: db, location: UTC, fallback: all,
   rotations: [{from: FROM, every: 1d, people: [ann, bob, cem]}]}
escalations: [{receiver: duty, steps: [{after: 10m, receiver: backup}], repeat: 20m}]
receivers:
- {name: duty, on_call: {schedule: db, via: push}}
- {name: backup, on_call: {schedule: db, via: call, next: true}}
";

const HOOKS: [&str; 8] = ["all", "ann", "ann-phone", "bob", "bob-phone", "cem", "cem-phone", "dee"];

/// Starts members with the edited files. Ann hands over to Bob at second 300.
fn team(members: u32, edits: &[(&str, &str)]) -> Test {
    let mut test = Test::new(members, &config("", ""), &[]);
    let fraction = test.fleet.world.wall(test.fleet.host(0)).parts().1;
    test.began = test.began + (Duration::from_secs(2) - Duration::from_nanos(fraction.into()));
    test.edit(edits);
    test.until(0.0);
    test
}

fn paged(members: u32, edits: &[(&str, &str)]) -> Test {
    let mut test = team(members, edits);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test
}

impl Test {
    fn edit(&mut self, edits: &[(&str, &str)]) {
        let mut text = FILES.to_owned();
        for name in HOOKS {
            text += &format!("- {{name: {name}, webhook_configs: [{{url: 'http://{name}/'}}]}}\n");
        }
        let text = edits.iter().fold(text, |text, (old, new)| text.replace(old, new));
        let from = self.fleet.stamp(self.began, 300.5 - DAY);
        self.fleet.reload(&text.replace("FROM", &from[..19])).expect("it loads");
    }

    fn take_over(&mut self, member: usize, person: &str, duration: &str) -> String {
        let body =
            json!({"schedule": "db", "person": person, "createdBy": "x", "duration": duration});
        let (status, body) = self.send(member, "POST", "/api/v2/overrides", &body.to_string());
        assert_eq!(status, 200, "{body}");
        body["overrideID"].as_str().expect("an ID").to_owned()
    }

    /// Runs until a second, and compares the notifications of all people. `+A/a` is left out.
    #[track_caller]
    fn assert_pages(&mut self, until: f64, expected: &str) {
        self.until(until);
        let of = |name| self.delivered(name).into_iter().map(move |(at, it)| (at, name, it));
        let mut all: Vec<_> = HOOKS.into_iter().flat_map(of).collect();
        all.sort();
        let lines: Vec<_> = all.iter().map(|(at, name, it)| format!("{at} {name} {it}")).collect();
        assert_eq!(lines.join(", ").replace(" +A/a", ""), expected);
    }

    fn bodies(&self, host: &str) -> Vec<Value> {
        let all = self.fleet.world.receivers().received(host).iter();
        all.map(|it| serde_json::from_slice(&it.body).expect("JSON")).collect()
    }
}

#[test]
fn the_successor_is_paged_and_the_count_continues() {
    for members in [1, 3] {
        let mut test = paged(members, &[]);
        test.post_at(1850.0, "A/a", 0.0, 1850.0);
        test.assert_pages(
            HOUR,
            "1 ann, 300 bob, 601 cem-phone, 1201 bob, 1801 cem-phone, \
             1891 ann -A/a, 1891 bob -A/a, 1891 cem-phone -A/a",
        );
    }
}

#[test]
fn whoever_calls_for_help_is_not_paged_by_that() {
    for members in [1, 3] {
        let mut test = paged(members, &[]);
        test.until(10.0);
        test.acknowledge(0, "8h");
        let step = test.escalate_at(100.0, 0);
        assert_eq!((&step["receiver"], &step["person"]), (&"backup".into(), &"bob".into()));
        test.assert_pages(
            1400.0,
            "1 ann, 100 bob-phone, 300 bob, 300 cem-phone, 700 bob, 1300 cem-phone",
        );
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn history_has_the_people_and_the_reasons_on_every_member() {
    let mut test = paged(2, &[]);
    test.until(100.0);
    test.take_over(0, "dee", "100s");
    test.escalate_at(250.0, 0);
    test.post_at(400.0, "A/a", 0.0, 400.0);
    // A reload must not change the past.
    test.until(500.0);
    test.edit(&[("[ann, bob, cem]", "[cem, ann]")]);
    test.until(DAY / 2.0);
    for member in [0, 1] {
        let (_, body) =
            test.send(member, "GET", "/api/v2/history?kind=override&kind=escalation", "");
        let events = body["events"].as_array().expect("a list").iter();
        let events = Vec::from_iter(events.map(|it| json!([it["kind"], it["createdBy"]])));
        assert_eq!(events, [json!(["override", "x"]), json!(["escalation", "ann"])]);
        let (_, body) = test.send(member, "GET", "/api/v2/history?receiver=backup", "");
        assert_eq!(body["events"][0]["person"], "bob", "{body}");
        let lanes = test.page(member, "/history");
        let page = test.page(member, &links(&lanes, "/alerts/")[0]);
        let expected = [
            "Started firing",
            "ann (on call) was notified via ann",
            "dee (on call) was notified via dee",
            "override by x",
            "Escalated by ann: “help”",
            "bob (backup) was notified via bob-phone",
            "handoff at",
            "Resolved",
        ];
        assert_in_order(&visible(&page), &expected);
    }
}

#[test]
fn an_incident_survives_a_handoff_and_a_crash_until_the_backup_replies() {
    let sms = "acknowledge_by_reply: true, twilio_configs: [{api_url: 'http://carrier/', \
        account_sid: AC1, auth_token: t, from: '+15555550100', to: ['+15555550101'], \
        send_resolved: true, message: 'page-{{ .Status }} delivered 30 {{ .ReplyCode }}'}]";
    let chat = "{name: duty, notify_acknowledged: true, webhook_configs: [{url: 'http://chat/'}]}";
    let mut test =
        paged(3, &[("webhook_configs: [{url: 'http://cem-phone/'}]", sms), ("{name: duty}", chat)]);
    test.until(400.0);
    test.kill(0);
    test.post_at(1850.0, "A/a", 0.0, 1850.0);
    test.assert_pages(HOUR, "1 ann, 300 bob, 1891 ann -A/a, 1891 bob -A/a");
    let texts = test.fleet.world.receivers().carrier.sent.iter().map(|it| &*it.2[0]);
    assert_eq!(Vec::from_iter(texts), ["page-firing", "page-resolved"]);
    assert_eq!(test.alerts("chat"), ["+A/a", "+A/a", "-A/a"]);
    assert_eq!(test.bodies("chat")[1]["commonAnnotations"]["acknowledged_by"], "cem");
}

#[test]
fn an_acknowledged_alert_pages_the_successor_when_that_ends() {
    let mut test = paged(1, &[]);
    test.until(120.0);
    test.acknowledge(0, "1h");
    test.assert_pages(4400.0, "1 ann, 3720 bob, 4320 cem-phone");
}

#[test]
fn the_predecessor_gets_neither_repeats_nor_new_alerts() {
    let mut test = paged(1, &[("70s}", "70s, repeat_interval: 5m}")]);
    test.post_at(400.0, "A/b", 400.0, DAY);
    test.assert_pages(600.0, "1 ann, 300 bob, 421 bob +A/b");
}

#[test]
fn good_news_neither_rings_a_person_nor_cancels_the_emergency_of_another() {
    let pushover = ["ann", "bob"].map(|it| {
        let settings = format!("user_key: {it}, token: t, title: a, message: m");
        (
            format!("webhook_configs: [{{url: 'http://{it}/'}}]"),
            format!("pushover_configs: [{{{settings}}}]"),
        )
    });
    let mut test = team(1, &pushover.each_ref().map(|(old, new)| (&**old, &**new)));
    test.post_at(0.0, "A/a", 0.0, 320.0);
    test.post_at(0.0, "A/b", 0.0, 400.0);
    test.post_at(380.0, "A/c", 380.0, DAY);
    test.until(450.0);
    let mut owners = BTreeMap::new();
    let requests = test.fleet.world.receivers().received("api.pushover.net").iter().map(|it| {
        let value = |name| it.query.split('&').find_map(|it| it.strip_prefix(name));
        if let Some((_, tag)) = it.path.split_once("cancel_by_tag/") {
            return format!("cancel {}", owners[&tag[..32]]);
        }
        let user = value("user=").expect("a user");
        owners.extend(value("tags=").map(|tag| (tag, user)));
        format!("{user} {}", value("priority=").expect("a priority"))
    });
    let mut requests = Vec::from_iter(requests);
    requests[2..].sort();
    assert_eq!(requests, ["ann 2", "bob 2", "ann 0", "ann 0", "bob 0", "bob 2", "cancel ann"]);
}

#[test]
fn the_report_counts_neither_a_lost_sms_nor_a_recovery_as_a_page() {
    let sms = "twilio_configs: [{api_url: 'http://carrier', account_sid: a, auth_token: t, \
        from: f, to: ['+11'], message: 'x undelivered'}]";
    let mut test = paged(1, &[("webhook_configs: [{url: 'http://ann/'}]", sms)]);
    test.post_at(0.0, "A/b", 0.0, 320.0);
    test.until(400.0);
    let (_, report) = test.send(0, "GET", "/api/v2/history/report", "");
    let column = |table: &str, keys: [&str; 2]| {
        let rows = report[table].as_array().expect("rows").iter();
        Vec::from_iter(rows.map(|row| keys.map(|it| row[it].to_string()).join(" ")))
    };
    assert_eq!(column("people", ["person", "pages"]), [r#""bob" 1"#]);
    assert_eq!(column("receivers", ["receiver", "notifications"]), [r#""bob" 2"#, r#""ann" 0"#]);
}

#[test]
fn missed_rounds_are_sent_once() {
    let mut test = paged(1, &[]);
    test.stop_at(700.0, 0);
    test.start_at(4400.0, 0);
    test.assert_pages(4700.0, "1 ann, 300 bob, 601 cem-phone, 4400 bob, 4400 cem-phone");
}

#[test]
fn a_gap_goes_to_the_fallback() {
    paged(1, &[("FROM", "2200-01-01")]).assert_pages(700.0, "1 all, 601 all");
}

#[test]
fn an_override_survives_a_crash_and_its_end_pages_again() {
    let mut test = paged(1, &[]);
    test.until(50.0);
    let id = test.take_over(0, "dee", "1h");
    test.until(60.0);
    test.kill(0);
    test.start(0);
    test.until(200.0);
    assert_eq!(test.send(0, "DELETE", &format!("/api/v2/overrides/{id}"), "").0, 200);
    test.assert_pages(400.0, "1 ann, 50 dee, 200 ann, 300 bob");
}

#[test]
fn a_partition_that_hides_an_override_pages_both() {
    let mut test = team(2, &[]);
    test.fleet.cut(&[1]);
    test.take_over(1, "cem", "1h");
    test.post_at(100.0, "A/a", 100.0, DAY);
    test.assert_pages(200.0, "101 ann, 101 cem");
}

#[test]
fn an_override_of_a_removed_person_is_ignored() {
    let mut test = paged(1, &[]);
    test.take_over(0, "dee", "1h");
    test.until(50.0);
    test.edit(&[("- {name: dee, via", "# ")]);
    test.assert_pages(200.0, "1 dee, 50 ann");
    assert!(
        format!("{:?}", test.fleet.world.log(test.fleet.host(0)))
            .contains("is ignored: unknown person")
    );
}

#[test]
fn a_failing_channel_falls_back_and_its_retries_end_with_the_shift() {
    let mut test =
        paged(1, &[("{name: duty}", "{name: duty, on_failure: {receiver: backup, after: 1m}}")]);
    test.set("ann", responds(500, None, 0.0));
    test.assert_pages(299.0, "61 bob-phone");
    test.until(300.5);
    test.set("ann", responds(200, None, 0.0));
    test.post_at(400.0, "A/a", 0.0, 400.0);
    test.until(HOUR);
    assert_eq!(test.alerts("ann"), [""; 0]);
    for name in ["bob", "bob-phone", "cem-phone"] {
        assert_eq!(test.alerts(name), ["+A/a", "-A/a"], "{name}");
    }
}

#[test]
fn a_fallback_follows_handoffs_and_overrides_at_once() {
    let chat = "- {name: chat, webhook_configs: [{url: 'http://chat/'}], \
                on_failure: {receiver: duty, after: 30s}}";
    let mut test =
        paged(1, &[("route: {receiver: duty", "route: {receiver: chat"), ("- {name: duty}", chat)]);
    test.set("chat", responds(500, None, 0.0));
    test.assert_pages(320.0, "31 ann, 300 bob");
    test.take_over(0, "dee", "1h");
    test.assert_pages(330.0, "31 ann, 300 bob, 320 dee");
}

#[test]
fn an_undelivered_alert_that_has_resolved_goes_to_the_successor() {
    for members in [1, 3] {
        let mut test = team(members, &[]);
        test.set("ann", responds(500, None, 0.0));
        test.post_at(100.0, "A/a", 100.0, 200.0);
        test.until(300.5);
        test.set("ann", responds(200, None, 0.0));
        test.until(HOUR);
        assert_eq!(test.alerts("ann"), [""; 0]);
        assert_eq!(test.alerts("bob"), ["+A/a", "-A/a"]);
    }
}

#[test]
fn a_resolved_alert_that_came_through_on_failure_goes_to_the_successor() {
    let chat = "- {name: chat, webhook_configs: [{url: 'http://chat/'}], \
                on_failure: {receiver: duty, after: 30s}}";
    let edits = [("route: {receiver: duty", "route: {receiver: chat"), ("- {name: duty}", chat)];
    for members in [1, 3] {
        let mut test = team(members, &edits);
        ["chat", "ann"].into_iter().for_each(|host| test.set(host, responds(500, None, 0.0)));
        test.post_at(100.0, "A/a", 100.0, 200.0);
        test.until(400.0);
        assert_eq!(test.alerts("bob"), ["+A/a", "-A/a"]);
        ["chat", "ann"].into_iter().for_each(|host| test.set(host, responds(200, None, 0.0)));
        test.until(HOUR);
        assert_eq!(test.alerts("ann"), [""; 0]);
        assert_eq!(test.alerts("bob"), ["+A/a", "-A/a"]);
    }
}

#[test]
fn a_resolved_alert_goes_to_the_person_whom_a_reload_puts_on_call() {
    let mut test = team(1, &[]);
    test.set("ann", responds(500, None, 0.0));
    test.post_at(10.0, "A/a", 10.0, 20.0);
    test.until(100.0);
    test.edit(&[("[ann, bob, cem]", "[cem, bob, ann]")]);
    test.until(250.0);
    assert_eq!(test.alerts("cem"), ["+A/a", "-A/a"]);
}

#[test]
fn an_old_page_goes_to_the_successor() {
    let mut test = team(1, &[]);
    // The schedule's fallback would take the page.
    ["bob", "all"].into_iter().for_each(|host| test.set(host, responds(500, None, 0.0)));
    test.post_at(400.0, "A/a", 400.0, 410.0);
    test.until(HOUR);
    test.take_over(0, "dee", "1d");
    test.until(HOUR + 10.0);
    assert_eq!(test.alerts("dee"), ["+A/a", "-A/a"]);
    test.set("bob", responds(200, None, 0.0));
    test.until(3.0 * HOUR);
    assert_eq!(test.alerts("bob"), [""; 0]);
}

#[test]
fn the_end_of_the_warm_up_pages() {
    let mut test = team(1, &[("route:", &format!("{INHIBIT}\nroute:"))]);
    test.replace_at(0.0, 0);
    test.post_at(1.0, "A/a", -HOUR, DAY);
    test.assert_pages(200.0, "75 ann");
}

#[test]
fn a_handoff_message_lists_acknowledged_alerts_once() {
    for members in [1, 3] {
        let mut test = paged(members, &[("fallback: all", "fallback: all, handoff_via: push")]);
        test.until(100.0);
        test.acknowledge(0, "8h");
        test.stop_at(400.0, 0);
        test.start(0);
        test.until(HOUR);
        let text = "bob is now on call for db. Open alerts: A a (acknowledged by on-call).";
        assert_eq!(test.bodies("bob")[0]["commonAnnotations"]["summary"], text);
        assert_eq!(Vec::from_iter(test.delivered("bob").iter().map(|it| it.0)), [300]);
    }
}

#[test]
fn templates_name_the_people() {
    let chat = "{name: duty, slack_configs: [{api_url: 'http://chat/', \
        text: '{{ .OnCallSchedule }} {{ .OnCall }} {{ .OnCallNext }} {{ .EscalationStep }}'}]}";
    let mut test = paged(1, &[("{name: duty}", chat)]);
    test.until(1202.0);
    let texts =
        Vec::from_iter(test.bodies("chat").iter().map(|it| it["attachments"][0]["text"].clone()));
    assert_eq!([&texts[0], &texts[texts.len() - 1]], ["db ann bob 0", "db bob cem 2"]);
}

#[test]
fn changing_pods_ring_only_per_group() {
    for (members, per, rings_at) in
        [(1, "alert", None), (1, "group", Some(301)), (3, "group", Some(301))]
    {
        let mut test =
            Test::new(members, &escalating("", "", &format!("{STEPS}, per: {per}")), &[]);
        for at in (0..10).map(|it| f64::from(it) * 70.0) {
            test.post_at(at, &format!("A/{at}"), at, at + 70.0);
        }
        test.until(HOUR);
        assert_eq!(test.delivered("lead").first().map(|it| it.0), rings_at);
        test.post_at(HOUR, "A/0", HOUR, DAY);
        test.until(2.0 * HOUR);
        assert_eq!(test.delivered("lead").last(), Some(&(3901, "+A/0".into())), "a new incident");
    }
}

#[test]
fn an_acknowledgement_of_all_alerts_stops_the_count_of_a_group() {
    let mut test = firing(1, &escalating("", "", &format!("{STEPS}, per: group")));
    test.until(50.0);
    test.acknowledge(0, "1h");
    test.post_at(170.0, "A/b", 170.0, DAY);
    test.until(400.0);
    test.assert_delivered("phone", &[(281, "+A/b")]);
}

#[test]
fn renaming_a_receiver_keeps_the_count() {
    for members in [1, 3] {
        let text = escalating("", "", STEPS);
        let mut test = firing(members, &text);
        for (at, name) in [(80.0, "crew"), (200.0, "team")] {
            test.until(at);
            test.fleet.reload(&text.replace("team", name)).expect("it loads");
        }
        test.until(HOUR);
        test.assert_delivered("phone", &[(101, "+A/a")]);
        test.assert_delivered("lead", &[(301, "+A/a")]);
    }
}

#[test]
fn the_fallback_gets_a_page_again_when_an_acknowledgement_expires() {
    let fallback = "{name: ann, on_failure: {receiver: dee, after: 30s}, webhook";
    for members in [1, 3] {
        let mut test = team(members, &[("{name: ann, webhook", fallback)]);
        test.set("ann", responds(500, None, 0.0));
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.until(50.5);
        test.acknowledge(0, "100s");
        test.assert_pages(290.0, "31 dee, 180 dee");
    }
}

#[test]
fn a_twin_route_has_its_own_fallback() {
    let routes = "70s, routes: [{receiver: duty, continue: true}, {receiver: second}]}";
    let second = "- {name: second, on_call: {schedule: db, via: push, next: true},
   on_failure: {receiver: dee, after: 30s}}\n- {name: backup,";
    let main = "- {name: duty}\n- {name: second}\n";
    let edits = [("70s}", routes), ("- {name: backup,", second), ("- {name: duty}\n", main)];
    let mut test = team(1, &edits);
    test.set("bob", responds(500, None, 0.0));
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.assert_pages(290.0, "1 ann, 31 dee");
}

#[test]
fn an_acknowledged_alert_that_flaps_pages_at_the_next_flush() {
    for members in [1, 3] {
        let mut test = paged(members, &[]);
        test.until(10.0);
        test.acknowledge(0, "1h");
        test.post_at(20.0, "A/a", 0.0, 20.0);
        test.post_at(25.0, "A/a", 25.0, DAY);
        test.assert_pages(290.0, "1 ann, 71 ann");
    }
}

#[test]
fn the_fallback_hears_of_an_alert_that_flaps_in_step_with_its_checks() {
    let fallback = "{name: ann, on_failure: {receiver: dee, after: 15s}, webhook";
    let mut test = team(1, &[("{name: ann, webhook", fallback), ("70s}", "5s}")]);
    test.set("ann", responds(500, None, 0.0));
    for start in (0..20).map(|it| f64::from(it) * 10.0) {
        test.post_at(start, "A/a", start, DAY);
        test.post_at(start + 3.0, "A/a", start, start + 3.0);
    }
    test.until(200.0);
    let firing = test.delivered("dee").into_iter().filter(|it| it.1 == "+A/a").map(|it| it.0);
    assert_eq!(Vec::from_iter(firing), [16, 76, 136, 196]);
}

const HANDOFFS: (&str, &str) = ("fallback: all", "fallback: all, handoff_via: push");

impl Test {
    fn handoffs(&self, host: &str) -> Vec<String> {
        let all = self.bodies(host).into_iter();
        all.filter_map(|it| Some(it["commonAnnotations"]["summary"].as_str()?.into())).collect()
    }
}

#[test]
fn a_receiver_that_gains_on_call_pages_at_once_and_later_reloads_page_nobody() {
    let without = ("- {name: duty, on_call: {schedule: db, via: push}}\n", "");
    for members in [1, 3] {
        let mut test = paged(members, &[without]);
        test.until(10.0);
        test.edit(&[]);
        // After the turn of the last member, a new alert waits for the next flush.
        test.post_at(45.0, "A/b", 45.0, DAY);
        for (second, people) in [(50.0, "[ann, bob, cem]"), (55.0, "[ann, cem, bob]")] {
            test.until(second);
            test.edit(&[("[ann, bob, cem]", people)]);
        }
        test.assert_pages(65.0, "10 ann");
    }
}

#[test]
fn a_reload_that_changes_the_person_sends_one_handoff_message() {
    for members in [1, 3] {
        let mut test = team(members, &[HANDOFFS]);
        for (second, people) in
            [(100.0, "[dee, bob]"), (150.0, "[dee, bob]"), (200.0, "[ann, bob]")]
        {
            test.until(second);
            test.edit(&[HANDOFFS, ("[ann, bob, cem]", people)]);
        }
        test.until(290.0);
        assert_eq!(test.handoffs("dee"), ["dee is now on call for db. No open alerts."]);
        assert_eq!(test.handoffs("ann").len(), 1);
    }
}

#[test]
fn a_handoff_during_a_downtime_is_announced_without_a_claim_about_alerts() {
    let mut test = team(1, &[HANDOFFS]);
    test.stop_at(100.0, 0);
    test.start_at(HOUR, 0);
    test.until(2.0 * HOUR);
    let text = "bob is now on call for db. The server has just started, and does not know the open \
        alerts yet.";
    assert_eq!(test.handoffs("bob"), [text]);
}

#[test]
fn a_handoff_message_that_does_not_arrive_makes_its_channel_failing() {
    let sms = "twilio_configs: [{api_url: 'http://carrier', account_sid: a, auth_token: t, \
        from: f, to: ['+11']}]";
    // The carrier takes the second word of a message as its receipt.
    let name = ("name: bob, via", "name: 'bob undelivered', via");
    let people = ("[ann, bob, cem]", "[ann, 'bob undelivered']");
    let mut test =
        team(1, &[HANDOFFS, name, people, ("webhook_configs: [{url: 'http://bob/'}]", sms)]);
    test.until(320.0);
    assert!(test.get("/api/v2/receivers/health").contains("status undelivered"));
}

#[test]
fn the_forecast_names_the_team_channel_and_the_person_once_each() {
    let mut test = paged(1, &[("- {name: duty}", "- {name: duty, log_configs: [{}]}")]);
    let path = format!("/alerts/{}", test.fingerprint("A"));
    let text = visible(&test.get(&path));
    for line in ["duty: notification, if", "ann: notification, if"] {
        assert_eq!(text.matches(line).count(), 1, "{line} in {text}");
    }
}

#[test]
fn every_integration_of_a_successor_gets_an_undelivered_alert_that_has_resolved() {
    let mut test = team(1, &[("'http://bob/'}", "'http://bob/'}, {url: 'http://watch/'}")]);
    test.set("ann", responds(500, None, 0.0));
    test.post_at(0.0, "A/a", 0.0, 100.0);
    test.until(600.0);
    assert_eq!(["bob", "watch"].map(|it| test.alerts(it)), [["+A/a", "-A/a"]; 2]);
}

#[test]
fn a_reload_reports_consecutive_shifts_that_change_alike_as_one() {
    let mut test = team(1, &[("[ann, bob, cem]", "[ann, ann, bob]")]);
    test.edit(&[("[ann, bob, cem]", "[dee, dee, bob]")]);
    let log = format!("{:?}", test.fleet.world.log(test.fleet.host(0))).replace(['\\', '"'], "");
    let [from, until] = [2.0, 4.0].map(|days| test.fleet.stamp(test.began, 300.5 + days * DAY));
    let line = format!("dee replaces ann from {}Z until {}Z", &from[..19], &until[..19]);
    assert!(log.contains(&line), "no {line} in {log}");
}
