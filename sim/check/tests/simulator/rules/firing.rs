//! What ends a firing, and with it an acknowledgement and the count of an escalation.

use serde_json::Value;

use super::{
    DAY, HOUR, Test,
    escalation::{STEPS, escalating, firing, standard},
    without_resolved,
};

fn acknowledged(mut test: Test) -> Test {
    test.until(10.0);
    test.acknowledge(0, "8h");
    test
}

/// Returns the reasons for the changes of acknowledgements in the history of the first member.
fn reasons(test: &mut Test) -> Vec<String> {
    let body = test.get("/api/v2/history?kind=acknowledgement-change&since=24h");
    let body: Value = serde_json::from_str(&body).expect("JSON");
    let events = body["events"].as_array().expect("a list").iter();
    events.map(|it| it["reason"].as_str().expect("a reason").to_owned()).collect()
}

#[test]
fn a_missed_scrape_of_one_sender_ends_no_acknowledgement() {
    for members in [1, 3] {
        for starts in [[0.0, 25.0], [25.0, 0.0]] {
            let mut test = acknowledged(standard(members));
            test.post_at(20.0, "A/a", 5.0, 20.0);
            test.post_at(30.0, "A/a", starts[0], DAY);
            test.post_at(50.0, "A/a", starts[1], DAY);
            test.until(600.0);
            test.assert_delivered("phone", &[]);
            assert_eq!(reasons(&mut test), ["resolved", "resumed"]);
        }
    }
}

#[test]
fn an_end_that_a_flush_has_seen_is_final_only_if_a_receiver_got_it() {
    let loud = escalating("", "", STEPS);
    for members in [1, 2] {
        for (config, is_acknowledged, step) in [
            (loud.clone(), true, &[(180, "+A/a")][..]),
            (without_resolved(&loud), true, &[]),
            (without_resolved(&loud), false, &[(101, "+A/a")]),
        ] {
            let test = firing(members, &config);
            let mut test = if is_acknowledged { acknowledged(test) } else { test };
            test.post_at(50.0, "A/a", 5.0, 50.0);
            test.post_at(80.0, "A/a", 0.0, DAY);
            test.until(280.0);
            test.assert_delivered("phone", step);
        }
    }
}

#[test]
fn a_resolution_that_only_a_step_has_got_does_not_restart_the_count() {
    let config = escalating("", "", STEPS).replace("pager/'", "pager/', send_resolved: false");
    // The first member is posted a resolution, or no renewal.
    for is_posted in [true, false] {
        let mut test = Test::new(2, &config, &[]);
        test.post(0, "A/a", 0.0, if is_posted { DAY } else { 110.0 });
        test.post(1, "A/a", 0.0, DAY);
        test.until(110.0);
        if is_posted {
            test.post(0, "A/a", 0.0, 110.0);
        }
        test.until(150.0);
        test.post(1, "A/a", 0.0, DAY);
        test.until(320.0);
        assert_eq!(test.alerts("phone"), ["+A/a", "-A/a", "+A/a"]);
        assert_eq!(test.alerts("lead"), ["+A/a"]);
    }
}

#[test]
fn a_late_resolution_of_an_earlier_firing_ends_no_acknowledgement() {
    let mut test = acknowledged(standard(1));
    test.post_at(55.0, "A/a", -500.0, -100.0);
    test.post_at(70.0, "A/a", 0.0, DAY);
    test.until(600.0);
    test.assert_delivered("phone", &[]);
}

#[test]
fn a_new_start_ends_nothing_while_some_member_runs() {
    for has_new_disks in [false, true] {
        let mut test = acknowledged(standard(2));
        for (member, at) in [(0, 100.0), (1, 200.0)] {
            if has_new_disks {
                test.replace_at(at, member);
            } else {
                test.stop_at(at, member);
                test.start_at(at + 5.0, member);
            }
            test.post_at(at + 8.0, "A/a", at + 7.0, DAY);
        }
        test.until(900.0);
        assert_eq!(test.alerts("pager"), ["+A/a"]);
        test.assert_delivered("phone", &[]);
    }
}

#[test]
fn a_new_start_after_all_members_were_down_is_a_new_firing() {
    for members in [1, 3] {
        let mut test = acknowledged(standard(members));
        (0..members as usize).for_each(|member| test.stop_at(20.0 + member as f64 * 5.0, member));
        (0..members as usize).for_each(|member| test.start_at(500.0, member));
        test.post_at(502.0, "A/a", 502.0, DAY);
        test.until(700.0);
        let [_, (first, _)] = test.delivered("pager")[..] else { panic!("two notifications") };
        let [(step, _)] = test.delivered("phone")[..] else { panic!("one step") };
        assert!(
            (503..=511).contains(&first) && (99..=100).contains(&(step - first)),
            "{first} {step}"
        );
        assert_eq!(reasons(&mut test), ["new-firing"]);
    }
}

#[test]
fn a_member_that_remembers_an_earlier_firing_ends_no_acknowledgement() {
    // It has seen that firing resolve, or lets it expire after its return.
    for stops_at in [30.0, 70.0] {
        let mut test = Test::new(2, &escalating("", "", STEPS), &[]);
        test.post_at(0.0, "A/a", 0.0, 50.0);
        test.stop_at(stops_at, 1);
        test.post_at(200.0, "A/a", 200.0, DAY);
        test.until(210.0);
        test.acknowledge(0, "8h");
        test.start_at(220.0, 1);
        test.until(400.0);
        test.post_at(400.0, "A/a", 200.0, DAY);
        test.until(900.0);
        test.assert_delivered("phone", &[]);
    }
}

#[test]
fn a_returning_member_counts_a_new_firing_as_its_peer_does() {
    let mut test = Test::new(2, &escalating("", "", STEPS), &[]);
    test.post_without_start(0, HOUR);
    test.post_without_start(1, HOUR);
    test.stop_at(10.0, 0);
    test.until(20.0);
    test.post_without_start(1, 20.0);
    test.until(500.0);
    test.post_without_start(1, HOUR);
    test.start_at(510.0, 0);
    test.post_without_start(0, HOUR);
    test.until(700.0);
    test.assert_delivered("phone", &[(601, "+A/a")]);
}

#[test]
fn the_second_firing_of_an_alert_without_a_start_waits_for_its_step() {
    let mut test = Test::new(1, &escalating("", "", STEPS), &[]);
    for (at, ends) in [(0.0, HOUR), (90.0, 90.0), (500.0, HOUR)] {
        test.until(at);
        test.post_without_start(0, ends);
    }
    test.until(700.0);
    test.assert_delivered("phone", &[(601, "+A/a")]);
}

#[test]
fn an_alert_that_every_member_has_forgotten_begins_a_new_firing() {
    let mut test = Test::new(2, &escalating("", "", STEPS), &[]);
    test.post_at(0.0, "A/a", 0.0, 240.0);
    let mut test = acknowledged(test);
    test.replace_at(20.0, 0);
    test.replace_at(40.0, 1);
    test.post_at(1000.0, "A/a", 1000.0, 1240.0);
    test.until(1200.0);
    test.assert_delivered("pager", &[(1, "+A/a"), (1001, "+A/a")]);
    test.assert_delivered("phone", &[(1101, "+A/a")]);
}

#[test]
fn history_says_why_an_acknowledgement_ended() {
    let mut test = standard(1);
    test.post(0, "A/expires", 0.0, 100.0);
    test.post(0, "A/resolves", 0.0, DAY);
    test.acknowledge(0, "10m");
    test.post_at(200.0, "A/resolves", 0.0, 200.0);
    test.stop_at(500.0, 0);
    test.start_at(700.0, 0);
    test.until(800.0);
    assert_eq!(reasons(&mut test), ["not-renewed", "resolved", "timeout"]);
}
