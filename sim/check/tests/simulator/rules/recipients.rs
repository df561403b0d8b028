//! Each integration and each phone number has its own pending state.

use super::{
    DAY, HOUR, Test, config,
    escalation::{STEPS, escalating, firing},
    responds,
};

pub(crate) const NUMBERS: &str = "twilio_configs: [{api_url: 'http://sms', account_sid: a, auth_token: t, \
    from: f, to: ['+15555550101', '+15555550102', '+15555550103'], message: '{{ .Status }}'}]";

impl Test {
    pub(crate) fn set_number(&mut self, number: u8, status: u16) {
        let (text, behaviour) = (format!("555010{number}"), responds(status, None, 0.0));
        self.fleet.world.receivers_mut().set_behaviour_for_body("sms", &text, behaviour);
    }

    /// Returns the messages that each of the numbers has accepted.
    pub(crate) fn messages(&self) -> [String; 3] {
        [1, 2, 3].map(|number| {
            let all =
                self.fleet.world.receivers().received("sms").iter().filter(|it| it.status == 200);
            let bodies = all.map(|it| String::from_utf8_lossy(&it.body).into_owned());
            let own = bodies.filter(|it| it.contains(&format!("555010{number}")));
            own.filter_map(|it| Some(it.split_once("Body=")?.1.to_owned()))
                .collect::<Vec<_>>()
                .join(" ")
        })
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_deferred_number_gets_an_alert_that_has_resolved_and_delays_no_other_number() {
    for (members, restarts) in [(1, false), (1, true), (2, false), (2, true)] {
        let text = config("group_interval: 30s", "")
            .replace("webhook_configs: [{url: 'http://pager/'}]", NUMBERS);
        let mut test = Test::new(members, &text, &[]);
        (2..=3).for_each(|number| test.set_number(number, 500));
        test.post_at(0.0, "A/a", 0.0, 10.0);
        test.until(60.0);
        assert_eq!(test.messages(), ["firing resolved", "", ""]);
        if restarts {
            test.kill(0);
            test.start(0);
        }
        test.set_number(3, 200);
        test.until(150.0);
        assert_eq!(test.messages(), ["firing resolved", "", "firing resolved"]);
        test.until(HOUR);
        test.set_number(2, 200);
        test.until(2.0 * HOUR);
        let [first, second, third] = test.messages();
        assert_eq!([first, third], ["firing resolved"; 2]);
        let summaries = Vec::from_iter(second.split(' '));
        assert!(
            matches!(summaries[..], [page, end] if page.contains("is+over") && end.ends_with("resolved")),
            "{second}"
        );
        assert!(!test.fleet.world.errors().iter().any(|it| it.contains("bandoned")));
        assert!(test.fleet.world.pending(test.fleet.host(0)).contains("0 groups"));
    }
}

/// Returns a test at second 60, by which an alert has fired and resolved, and the second number has
/// got neither. Also returns its configuration.
fn with_deferred_number(members: u32) -> (Test, String) {
    let text = config("group_interval: 30s", "")
        .replace("webhook_configs: [{url: 'http://pager/'}]", NUMBERS);
    let mut test = Test::new(members, &text, &[]);
    test.set_number(2, 500);
    test.post_at(0.0, "A/a", 0.0, 10.0);
    test.until(60.0);
    assert_eq!(test.messages(), ["firing resolved", "", "firing resolved"]);
    (test, text)
}

#[test]
fn the_page_of_a_deferred_number_moves_to_its_new_group_and_is_sent_once() {
    for (members, restarts) in [(1, false), (1, true), (3, false)] {
        let (mut test, old) = with_deferred_number(members);
        let new = old.replace("[alertname]", "[alertname, instance]");
        if restarts {
            test.kill(0);
        }
        test.fleet.reload(&new).expect("valid");
        if restarts {
            test.start(0);
        }
        test.until(100.0);
        test.set_number(2, 200);
        test.until(300.0);
        assert_eq!(test.messages(), ["firing resolved"; 3], "{members} {restarts}");
        test.fleet.reload(&old).expect("valid");
        test.until(HOUR);
        assert_eq!(test.messages(), ["firing resolved"; 3], "{members} {restarts}");
    }
}

#[test]
fn the_page_of_a_deferred_number_that_moves_into_a_flush_in_progress_is_delivered() {
    let [old, new] = ["{matchers: [instance=a], continue: true},", ""].map(|first| {
        config(&format!("routes: [{first} {{group_wait: 30s, group_interval: 1m}}]"), "")
            .replace("webhook_configs", &format!("{NUMBERS}\n  webhook_configs"))
            .replace("{{ .Status }}", "{{ range .Alerts.Firing }}{{ .Labels.instance }}{{ end }}")
            .replace("from: f,", "from: f, send_resolved: false,")
    });
    let mut test = Test::new(1, &old, &[]);
    test.set_number(2, 500);
    test.set("pager", responds(200, None, 5.0));
    // The first alert is too short for the second route, whose flush is about to remove it.
    test.post_at(0.0, "A/a", 0.0, 10.0);
    test.post(0, "A/b", 0.0, DAY);
    test.until(32.0);
    test.fleet.reload(&new).expect("valid");
    test.until(40.0);
    test.set_number(2, 200);
    test.until(600.0);
    let pages = test.messages().map(|messages| messages.matches('a').count());
    assert_eq!(pages, [1, 1, 1], "{:?}", test.messages());
}

#[test]
fn the_page_of_a_deferred_number_follows_a_renamed_receiver_and_reaches_nobody_else() {
    let (mut test, old) = with_deferred_number(1);
    test.fleet.reload(&old.replace("team", "other")).expect("valid");
    test.set_number(2, 200);
    test.until(HOUR);
    assert_eq!(test.messages(), ["firing resolved"; 3]);

    let (mut test, old) = with_deferred_number(1);
    let new = old.replace("receiver: team", "receiver: other")
        + "- name: other\n  webhook_configs: [{url: 'http://other/'}]\n";
    test.fleet.reload(&new).expect("valid");
    test.until(HOUR);
    assert_eq!(test.alerts("other"), [""; 0]);
    let errors = test.fleet.world.errors();
    assert!(errors.iter().any(|error| error.contains("no longer notified")), "{errors:?}");
}

#[test]
fn the_page_of_a_deferred_number_survives_a_swap_that_the_members_reload_in_any_order() {
    const OTHER: &str =
        "{api_url: 'http://first', account_sid: b, auth_token: t, from: f, to: ['+15555550109']}";
    for (members, order, sender) in [(1, &[0][..], "g"), (2, &[0, 1], "f"), (2, &[1, 0], "f")] {
        let (mut test, one) = with_deferred_number(members);
        test.fleet.reload(&one.replace("}}'}]", &format!("}}}}'}}, {OTHER}]"))).expect("valid");
        let swapped = one
            .replace("from: f", &format!("from: {sender}"))
            .replace("twilio_configs: [", &format!("twilio_configs: [{OTHER}, "));
        for member in order {
            test.fleet.run(100.0);
            let host = test.fleet.host(*member);
            test.fleet.world.write_config(host, &swapped);
            let response = test.fleet.world.request(host, "POST", "/-/reload", b"");
            assert_eq!(response.expect("it runs").status, 200);
        }
        test.set_number(2, 200);
        test.until(HOUR);
        assert_eq!(test.messages(), ["firing resolved"; 3], "{order:?}");
    }
}

#[test]
fn a_number_that_is_removed_in_a_cluster_makes_no_old_alert_new_and_is_forgotten() {
    let numbers = NUMBERS.replace("{{ .Status }}", "{{ len .NewAlerts }}");
    let text = config("group_interval: 30s", "")
        .replace("webhook_configs: [{url: 'http://pager/'}]", &numbers);
    let mut test = Test::new(2, &text, &[]);
    test.set_number(2, 500);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(60.0);
    test.fleet.reload(&text.replace("'+15555550102', ", "")).expect("valid");
    test.post_at(100.0, "A/b", 100.0, DAY);
    test.until(600.0);
    test.set_number(2, 200);
    test.fleet.reload(&text).expect("valid");
    test.until(HOUR);
    // It returns as a new recipient, to which both alerts are new.
    assert_eq!(test.messages(), ["1 1", "2", "1 1"]);
}

#[test]
fn the_page_of_a_deferred_number_ends_if_its_alert_resolves_under_a_silence() {
    let text = config("group_interval: 1m", "")
        .replace("webhook_configs: [{url: 'http://pager/'}]", NUMBERS);
    let mut test = Test::new(1, &text, &[]);
    test.set_number(2, 500);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(20.0);
    test.fleet.silence(0, "A", HOUR).expect("it is valid");
    test.post_at(40.0, "A/a", 0.0, 40.0);
    test.until(50.0);
    test.set_number(2, 200);
    // The engine asserts that no page stays behind when the alert leaves its group.
    test.until(2.0 * HOUR);
    assert_eq!(test.messages(), ["firing resolved", "resolved", "firing resolved"]);
}

#[test]
fn the_page_of_a_deferred_number_is_abandoned_with_its_integration() {
    let (mut test, _) = with_deferred_number(1);
    test.fleet.reload(&config("group_interval: 30s", "")).expect("valid");
    test.until(70.0);
    let errors = test.fleet.world.errors();
    let abandoned = errors.iter().filter(|error| error.contains("its integration was removed"));
    assert_eq!(abandoned.count(), 1, "{errors:?}");
}

#[test]
fn the_page_of_a_deferred_number_stays_when_its_integration_moves_up() {
    for members in [1, 3] {
        let first = "{api_url: 'http://first', account_sid: b, auth_token: t, from: f, to: ['+15555550109']}";
        let (mut test, one) = with_deferred_number(members);
        let two = one.replace("twilio_configs: [", &format!("twilio_configs: [{first}, "));
        for (second, text) in [(70.0, &two), (100.0, &one)] {
            test.until(second);
            test.fleet.reload(text).expect("valid");
        }
        test.until(130.0);
        test.set_number(2, 200);
        test.until(HOUR);
        assert_eq!(test.messages(), ["firing resolved"; 3], "{members}");
        assert!(!test.fleet.world.errors().iter().any(|error| error.contains("bandoned")));
    }
}

#[test]
fn an_acknowledgement_withdraws_the_step_of_a_deferred_number() {
    let text =
        escalating("", "", STEPS).replace("webhook_configs: [{url: 'http://phone/'}]", NUMBERS);
    let mut test = firing(1, &text);
    test.set_number(2, 500);
    test.until(110.0);
    test.acknowledge(0, "8h");
    test.set_number(2, 200);
    test.until(HOUR);
    assert_eq!(test.messages(), ["firing", "", "firing"]);
}

#[test]
fn an_acknowledgement_withdraws_a_step_from_its_fallback() {
    // Before the fallback is due, and while it is being retried.
    for at in [105.0, 115.0] {
        let steps = "[{after: 100s, receiver: phone}]";
        let text = escalating("", "", steps)
            .replace("name: phone,", "name: phone, on_failure: {receiver: lead, after: 10s},");
        let mut test = firing(1, &text);
        test.set("phone", responds(401, None, 0.0));
        test.set("lead", responds(500, None, 0.0));
        test.until(at);
        test.acknowledge(0, "8h");
        test.set("lead", responds(200, None, 0.0));
        test.until(HOUR);
        test.assert_delivered("lead", &[]);
    }
}

#[test]
fn a_failed_integration_does_not_resolve_the_group_at_its_neighbour() {
    let text = escalating("", "", STEPS).replace("phone/'}", "phone/'}, {url: 'http://broken/'}");
    let mut test = firing(1, &text);
    test.set("broken", responds(400, None, 0.0));
    test.post(0, "A/b", 0.0, 150.0);
    test.until(110.0);
    test.acknowledge(0, "8h");
    test.set("broken", responds(200, None, 0.0));
    test.until(HOUR);
    assert_eq!(test.alerts("phone"), ["+A/a +A/b", "+A/a -A/b"]);
    test.assert_delivered("broken", &[]);
}

#[test]
fn a_shutdown_sends_what_waits_for_its_turn_unless_a_peer_is_sending_it() {
    let mut test = Test::new(2, &config("", ""), &[]);
    test.fleet.world.receivers_mut().set_behaviour_for_body(
        "pager",
        "Slow",
        responds(200, None, 10.0),
    );
    test.post_at(0.0, "Slow/a", 0.0, DAY);
    test.post(1, "A/a", 0.0, DAY);
    test.stop_at(5.0, 1);
    test.until(100.0);
    test.assert_delivered("pager", &[(1, "+Slow/a"), (6, "+A/a")]);
}

#[test]
fn an_integration_that_is_inserted_before_another_gets_the_firing_alerts_once() {
    for members in [1, 3] {
        let old = config("group_interval: 1m", "");
        let mut test = Test::new(members, &old, &[]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.until(50.0);
        test.fleet.reload(&old.replace("[{url:", "[{url: 'http://added/'}, {url:")).expect("valid");
        test.until(300.0);
        assert_eq!(test.alerts("added"), ["+A/a"]);
        assert_eq!(test.alerts("pager"), ["+A/a"]);
    }
}

#[test]
fn an_integration_that_moves_gets_its_resolution() {
    for (members, reload_at) in [(1, 50.0), (1, 70.0), (3, 50.0), (3, 70.0)] {
        let old = config("group_interval: 1m", "");
        let mut test = Test::new(members, &old, &[]);
        test.post_at(0.0, "A/a", 0.0, 40.0);
        test.until(30.0);
        test.set("pager", responds(503, None, 0.0));
        test.until(reload_at);
        test.fleet.reload(&old.replace("[{url:", "[{url: 'http://added/'}, {url:")).expect("valid");
        test.set("pager", responds(200, None, 0.0));
        test.until(300.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{members} {reload_at}");
        assert_eq!(test.alerts("added"), [""; 0]);
    }
}

#[test]
fn a_new_integration_does_not_inherit_the_entries_of_a_removed_one() {
    for members in [1, 3] {
        let one = config("group_interval: 1m", "");
        let two = |name| one.replace("pager/'}", &format!("pager/'}}, {{url: 'http://{name}/'}}"));
        let mut test = Test::new(members, &two("removed"), &[]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        for (at, text) in [(50.0, &one), (100.0, &two("added"))] {
            test.until(at);
            test.fleet.reload(text).expect("valid");
        }
        test.until(300.0);
        assert_eq!(["pager", "removed", "added"].map(|it| test.alerts(it)), [["+A/a"]; 3]);
    }
}
