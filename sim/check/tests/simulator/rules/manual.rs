//! Manual escalations (docs/ON-CALL.md).

use serde_json::{Value, json};

use super::{
    DAY, HOUR, Test,
    escalation::{STEPS, escalating, firing, standard},
};

impl Test {
    /// Escalates the alerts named `A`, with further fields.
    fn try_escalation(&mut self, member: usize, mut body: Value) -> (u16, Value) {
        body["matchers"] = json!([{"name": "alertname", "value": "A", "isRegex": false}]);
        body["createdBy"] = "ann".into();
        self.send(member, "POST", "/api/v2/escalations", &body.to_string())
    }

    /// Escalates the alerts named `A` at a second, and returns the first step of the response.
    #[track_caller]
    pub(super) fn escalate_at(&mut self, second: f64, member: usize) -> Value {
        self.until(second);
        let (status, mut body) = self.try_escalation(member, json!({"comment": "help"}));
        assert_eq!(status, 200, "{body}");
        body["steps"][0].take()
    }

    #[track_caller]
    fn assert_not_escalated(&mut self, body: Value, why: &str) {
        let (status, body) = self.try_escalation(0, body);
        assert!(status == 400 && body.to_string().contains(why), "{status} {body}");
    }
}

#[test]
fn the_next_step_is_sent_at_once_and_later_ones_keep_their_spacing() {
    for (members, member) in [(1, 0), (3, 0), (3, 2)] {
        let mut test = standard(members);
        assert_eq!(test.escalate_at(20.0, member)["receiver"], "phone");
        test.until(HOUR);
        test.assert_delivered("pager", &[(1, "+A/a")]);
        test.assert_delivered("phone", &[(20, "+A/a")]);
        test.assert_delivered("lead", &[(220, "+A/a")]);
    }
}

#[test]
fn a_post_with_the_old_start_restores_neither_the_acknowledgement_nor_the_count() {
    let mut test = standard(1);
    test.until(4.0);
    test.acknowledge(0, "8h");
    test.until(6.0);
    test.post(0, "A/a", 0.0, 6.0);
    test.until(40.0);
    test.post(0, "A/a", 40.0, DAY);
    test.escalate_at(45.0, 0);
    test.until(50.0);
    test.post(0, "A/a", 0.0, DAY);
    test.until(HOUR);
    test.assert_delivered("phone", &[(45, "+A/a")]);
    test.assert_delivered("lead", &[(245, "+A/a")]);
}

#[test]
fn each_request_goes_one_step_further_until_none_is_left() {
    let mut test = standard(1);
    test.escalate_at(20.0, 0);
    // The same form, submitted twice.
    let seen = json!({"seenAt": test.fleet.stamp(test.began, 19.0)});
    test.assert_not_escalated(seen, "escalated after seenAt");
    assert_eq!(test.escalate_at(30.0, 0)["receiver"], "lead");
    test.assert_not_escalated(json!({}), "no next step");
    test.until(HOUR);
    test.assert_delivered("phone", &[(20, "+A/a")]);
    test.assert_delivered("lead", &[(30, "+A/a")]);
}

#[test]
fn two_members_that_get_the_same_request_move_one_step() {
    let mut test = standard(2);
    (0..2).for_each(|member| assert_eq!(test.escalate_at(20.0, member)["receiver"], "phone"));
    test.until(HOUR);
    test.assert_delivered("lead", &[(220, "+A/a")]);
}

#[test]
fn it_ends_the_acknowledgement_only_for_its_own_alerts() {
    let mut test = standard(1);
    test.post(0, "A/b", 0.0, DAY);
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.until(500.0);
    let alerts: Value =
        serde_json::from_str(&test.get("/api/v2/alerts?filter=instance%3Db")).expect("JSON");
    let (status, _) = test.try_escalation(0, json!({"fingerprints": [alerts[0]["fingerprint"]]}));
    assert_eq!(status, 200);
    test.until(HOUR);
    test.assert_delivered("phone", &[(500, "+A/b")]);
    test.assert_delivered("lead", &[(700, "+A/b")]);
}

#[test]
fn a_later_acknowledgement_or_firing_counts_from_zero() {
    let mut test = standard(1);
    test.escalate_at(20.0, 0);
    test.until(30.0);
    test.acknowledge(0, "10m");
    test.post_at(1000.0, "A/a", 0.0, 1000.0);
    test.post_at(2000.0, "A/a", 2000.0, DAY);
    test.until(HOUR);
    test.assert_delivered("phone", &[(20, "+A/a"), (730, "+A/a"), (1021, "-A/a"), (2101, "+A/a")]);
    test.assert_delivered("lead", &[(930, "+A/a"), (1021, "-A/a"), (2301, "+A/a")]);
}

#[test]
fn it_does_not_wait_for_the_first_flush() {
    let mut test =
        firing(1, &escalating("", "", STEPS).replace("group_wait: 1s", "group_wait: 50s"));
    test.escalate_at(5.0, 0);
    test.until(HOUR);
    test.assert_delivered("pager", &[(50, "+A/a")]);
    test.assert_delivered("phone", &[(5, "+A/a")]);
    test.assert_delivered("lead", &[(205, "+A/a")]);
}

#[test]
fn it_survives_a_kill_and_an_empty_disk() {
    let mut test = standard(1);
    test.escalate_at(20.0, 0);
    test.kill(0);
    test.start_at(30.0, 0);
    test.post_at(31.0, "A/a", 0.0, DAY);
    test.until(HOUR);
    test.assert_delivered("lead", &[(220, "+A/a")]);

    let mut test = standard(2);
    test.escalate_at(20.0, 1);
    test.replace_at(40.0, 0);
    test.post_at(60.0, "A/a", 0.0, DAY);
    test.stop_at(150.0, 1);
    test.until(HOUR);
    test.assert_delivered("phone", &[(20, "+A/a")]);
    test.assert_delivered("lead", &[(220, "+A/a")]);
}

#[test]
fn a_refused_request_says_why_and_changes_nothing() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &[]);
    test.assert_not_escalated(json!({}), "no firing alert matches");
    test.post(0, "A/a", 0.0, DAY);
    test.acknowledge(0, "8h");
    test.assert_not_escalated(json!({"duration": "1h"}), "duration");
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "A", "isRegex": false}],
        "startsAt": test.fleet.stamp(test.began, 0.0), "endsAt": test.fleet.stamp(test.began, 99.0),
        "createdBy": "bob", "comment": "work",
    });
    assert_eq!(test.send(0, "POST", "/api/v2/silences", &silence.to_string()).0, 200);
    test.assert_not_escalated(json!({}), "silenced, inhibited or muted");
    test.until(HOUR);
    test.assert_delivered("phone", &[]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_backup_who_has_acknowledged_reaches_the_next_step() {
    for members in [1, 3] {
        for story in ["by time", "by hand", "twice", "expired", "restart", "repeat"] {
            let repeat = if story == "repeat" { ", repeat: 2h" } else { "" };
            let mut test = firing(members, &escalating("", "", &format!("{STEPS}{repeat}")));
            let first = if story == "by hand" { 20 } else { 101 };
            if story == "by hand" {
                test.escalate_at(20.0, 0);
                test.until(30.0);
                test.acknowledge(0, "8h");
            }
            test.until(110.0);
            test.acknowledge(0, if story == "expired" { "14m" } else { "8h" });
            test.until(500.0);
            if story == "twice" {
                test.acknowledge(0, "9h");
            } else if story == "restart" {
                test.kill(0);
                test.start(0);
                test.post_at(600.0, "A/a", 0.0, DAY);
            }
            let step = test.escalate_at(1000.0, members as usize - 1);
            assert_eq!(step["receiver"], "lead", "{story}");
            test.stop_at(2000.0, 0);
            test.start(0);
            test.until(HOUR);
            test.assert_delivered("pager", &[(1, "+A/a")]);
            test.assert_delivered("phone", &[(first, "+A/a")]);
            test.assert_delivered("lead", &[(1000, "+A/a")]);
        }
    }
}

#[test]
fn after_the_last_step_an_acknowledged_alert_starts_over() {
    let mut test = standard(1);
    test.until(400.0);
    test.acknowledge(0, "8h");
    assert_eq!(test.escalate_at(500.0, 0)["receiver"], "phone");
    assert_eq!(test.escalate_at(510.0, 0)["receiver"], "lead");
    test.until(HOUR);
    test.assert_delivered("phone", &[(101, "+A/a"), (500, "+A/a")]);
    test.assert_delivered("lead", &[(301, "+A/a"), (510, "+A/a")]);
}

const PER_GROUP: &str = "[{after: 1h, receiver: phone}, {after: 65m, receiver: lead}], per: group";

#[test]
fn an_alert_that_takes_over_a_count_takes_over_its_escalation() {
    for members in [1, 3] {
        let mut test = firing(members, &escalating("", "", PER_GROUP));
        test.escalate_at(20.0, members as usize - 1);
        for (at, old, new) in [(70.0, "A/a", "A/b"), (190.0, "A/b", "A/c")] {
            test.post_at(at, old, 0.0, at);
            test.post_at(at, new, at, DAY);
        }
        test.stop_at(280.0, 0);
        test.start(0);
        test.until(2.0 * HOUR);
        assert_eq!(test.alerts("phone"), ["+A/a", "+A/b -A/a", "+A/c -A/b"]);
        test.assert_delivered("lead", &[(320, "+A/c")]);
    }
}

#[test]
fn an_inherited_step_counts_as_reached() {
    for acknowledges in [false, true] {
        let mut test = firing(1, &escalating("", "", PER_GROUP));
        test.escalate_at(20.0, 0);
        test.post_at(30.0, "A/a", 0.0, 30.0);
        test.post_at(30.0, "A/b", 30.0, DAY);
        test.until(90.0);
        if acknowledges {
            test.acknowledge(0, "8h");
        }
        assert_eq!(test.escalate_at(100.0, 0)["receiver"], "lead");
        test.until(2.0 * HOUR);
        assert_eq!(test.alerts("phone"), ["+A/a", "+A/b -A/a"]);
        test.assert_delivered("lead", &[(100, "+A/b")]);
    }
}

#[test]
fn the_start_of_another_alert_does_not_add_to_an_escalation() {
    let mut test = firing(1, &escalating("", "", PER_GROUP));
    test.acknowledge(0, "8h");
    test.post_at(30.0, "A/b", 30.0, DAY);
    test.escalate_at(1000.0, 0);
    test.until(2.0 * HOUR);
    test.assert_delivered("phone", &[(1000, "+A/a +A/b")]);
    test.assert_delivered("lead", &[(1300, "+A/a +A/b")]);
}

#[test]
fn a_new_alert_has_reached_the_steps_of_its_group_before_its_first_flush() {
    for (members, is_replaced) in [(1, true), (1, false), (3, true)] {
        let mut test = firing(members, &escalating("", "", PER_GROUP));
        test.escalate_at(20.0, 0);
        test.post_at(30.0, "A/b", 30.0, DAY);
        if is_replaced {
            test.post_at(30.0, "A/a", 0.0, 30.0);
        }
        test.until(35.0);
        let (status, body) = test.try_escalation(members as usize - 1, json!({"comment": "help"}));
        let steps = body["steps"].as_array().filter(|_| status == 200).expect("it has steps");
        assert!(steps.iter().all(|it| it["receiver"] == "lead"), "{body}");
        test.until(2.0 * HOUR);
        test.assert_delivered("lead", &[(35, if is_replaced { "+A/b" } else { "+A/a +A/b" })]);
    }
}
