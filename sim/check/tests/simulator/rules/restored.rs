//! Rule 5: a restored alert is a memory until it is posted again.

use super::{
    DAY, INHIBIT, Test, config,
    escalation::{STEPS, escalating, standard},
    responds,
};

#[test]
fn a_muted_alert_that_is_not_posted_again_is_never_notified() {
    for restarts in [1, 2] {
        let mut test = Test::new(1, &config("group_interval: 20s", INHIBIT), &[]);
        test.fleet.silence(0, "B", 100.0).expect("accepted");
        ["Cause/a", "A/a", "B/a"].iter().for_each(|it| test.post(0, it, 0.0, 240.0));
        test.stop_at(10.0, 0);
        test.start_at(300.0, 0);
        if restarts == 2 {
            test.stop_at(400.0, 0);
            test.start_at(410.0, 0);
        }
        test.until(900.0);
        assert_eq!(test.alerts("pager"), ["+Cause/a", "-Cause/a"]);
    }
}

#[test]
fn a_silence_that_has_ended_holds_no_valid_alert_after_a_restart() {
    // It ends during the downtime, or during the warm-up.
    for (silence_ends, sent_at) in [(15.0, 20), (30.0, 30)] {
        let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
        test.fleet.silence_label(0, ("instance", "a"), silence_ends).expect("accepted");
        test.post(0, "Valid/a", 0.0, 60.0);
        test.post(0, "Expired/a", 0.0, 12.0);
        test.stop_at(10.0, 0);
        test.start_at(20.0, 0);
        test.until(200.0);
        test.assert_delivered("pager", &[(sent_at, "+Valid/a")]);
    }
}

#[test]
fn a_stale_alert_is_not_sent_to_a_receiver_that_was_added_during_the_downtime() {
    let text = config("group_interval: 20s", "");
    let mut test = Test::new(1, &text, &[]);
    test.post(0, "A/a", 0.0, 240.0);
    test.stop_at(10.0, 0);
    test.fleet
        .world
        .write_config(test.fleet.host(0), &text.replace("team", "crew").replace("pager", "new"));
    test.start_at(300.0, 0);
    test.until(900.0);
    test.assert_delivered("new", &[]);
}

#[test]
fn the_step_of_a_stale_alert_waits_for_its_post() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &[]);
    // One ends during the downtime, and the other during the warm-up.
    test.post(0, "A/a", 0.0, 70.0);
    test.post(0, "B/a", 0.0, 90.0);
    test.stop_at(10.0, 0);
    test.start_at(80.0, 0);
    test.post_at(110.0, "A/a", 0.0, DAY);
    test.until(290.0);
    test.assert_delivered("phone", &[(110, "+A/a")]);
}

#[test]
fn a_returning_member_sends_no_step_that_its_peer_has_stopped() {
    for is_paused in [false, true] {
        for is_resolved in [false, true] {
            let mut test = standard(2);
            let host = test.fleet.host(0);
            test.until(10.0);
            if is_paused {
                test.fleet.world.pause(host)
            } else {
                test.kill(0)
            }
            test.until(80.0);
            if is_resolved {
                test.post(1, "A/a", 0.0, 80.0)
            } else {
                _ = test.acknowledge(1, "8h")
            }
            test.until(500.0);
            if is_paused {
                test.fleet.world.resume(host)
            } else {
                test.start(0)
            }
            test.until(1200.0);
            test.assert_delivered("phone", &[]);
        }
    }
}

#[test]
fn a_returning_member_without_peers_escalates_when_it_has_settled() {
    let mut test = standard(2);
    test.until(10.0);
    (0..2).for_each(|member| test.kill(member));
    test.start_at(200.0, 0);
    test.until(290.0);
    test.assert_delivered("phone", &[(210, "+A/a")]);
}

#[test]
fn on_a_new_disk_an_alert_waits_a_resend_period_for_the_one_that_inhibits_it() {
    for ends in [70.0, DAY] {
        let mut test = Test::new(1, &config("group_interval: 5m", INHIBIT), &[]);
        test.replace_at(0.0, 0);
        test.post_at(1.0, "A/a", -100.0, ends - 1.0);
        test.post_at(60.0, "Cause/a", -100.0, ends);
        test.until(300.0);
        assert_eq!(test.alerts("pager"), ["+Cause/a"]);
    }
}

#[test]
fn the_warm_up_delays_no_fallback_of_other_alerts() {
    let rest = format!(
        "  on_failure: {{receiver: spare, after: 5s}}\n\
         - {{name: spare, webhook_configs: [{{url: 'http://spare/'}}]}}\n{INHIBIT}"
    );
    let mut test = Test::new(1, &config("", &rest), &[]);
    test.set("pager", responds(500, None, 0.0));
    test.replace_at(0.0, 0);
    test.post_at(1.0, "B/a", 1.0, DAY);
    test.until(50.0);
    test.assert_delivered("spare", &[(7, "+B/a")]);
}
