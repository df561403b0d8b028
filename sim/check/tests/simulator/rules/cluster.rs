//! Rule 6: in a cluster the newest fact wins.

use std::collections::BTreeSet;

use super::{DAY, HOUR, Test, config, responds};

fn pair() -> Test {
    Test::new(2, &config("group_interval: 20s", ""), &["--cluster.peer-timeout=3s"])
}

#[test]
fn a_group_does_not_stay_resolved_while_a_member_has_a_firing_alert() {
    let mut test = pair();
    test.post(1, "A/burns", 0.0, HOUR);
    test.until(10.0);
    test.post(0, "A/brief", 10.0, 15.0);
    test.until(300.0);
    assert_eq!(test.alerts("pager"), ["+A/burns", "+A/brief", "-A/brief", "+A/burns"]);
}

#[test]
fn a_firing_alert_yields_only_to_a_resolution_after_its_last_post() {
    // The first member sends the resolution at second 21, after the last post in both cases.
    for (last_post, expected) in [(4.0, &["+A/a", "-A/a"][..]), (8.0, &["+A/a", "-A/a", "+A/a"])] {
        let mut test = pair();
        (0..2).for_each(|member| test.post(member, "A/a", 0.0, HOUR));
        for second in [4.0, 6.0, 8.0] {
            test.until(second);
            if second == 6.0 {
                test.post(0, "A/a", 0.0, 6.0);
            } else if second == last_post {
                test.post(1, "A/a", 0.0, HOUR);
            }
        }
        test.until(300.0);
        assert_eq!(test.alerts("pager"), expected);
    }
}

#[test]
fn a_restored_alert_yields_to_a_newer_entry_of_a_peer() {
    let mut test = pair();
    (0..2).for_each(|member| test.post(member, "A/a", 0.0, 3000.0));
    test.until(10.0);
    test.kill(0);
    test.post(1, "A/a", 0.0, 10.0);
    // The later entry does not name the alert, not even as a recent resolution.
    test.until(2000.0);
    test.post(1, "A/b", 2000.0, 3.0 * HOUR);
    test.until(2100.0);
    test.start(0);
    test.until(2.0 * HOUR);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/b"]);
}

#[test]
fn a_restored_alert_does_not_yield_to_the_resolution_of_an_earlier_episode() {
    let mut test = pair();
    (0..2).for_each(|member| test.post(member, "A/a", 0.0, HOUR));
    test.until(5.0);
    (0..2).for_each(|member| test.post(member, "A/a", 0.0, 5.0));
    test.until(8.0);
    test.post(1, "A/a", 8.0, HOUR);
    test.kill(1);
    test.until(40.0);
    test.start(1);
    test.until(200.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a"]);
}

#[test]
fn an_alert_that_every_member_forgot_is_notified_when_it_fires_again() {
    let mut test = pair();
    (0..2).for_each(|member| test.post(member, "A/old", 0.0, 50.0));
    for member in 0..2 {
        test.until(10.0 + 20.0 * member as f64);
        test.kill(member);
        test.fleet.world.replace_disk(test.fleet.host(member));
        test.start(member);
    }
    test.until(100.0);
    (0..2).for_each(|member| test.post(member, "A/other", 100.0, HOUR));
    test.until(200.0);
    (0..2).for_each(|member| test.post(member, "A/old", 200.0, HOUR));
    test.until(300.0);
    assert_eq!(test.alerts("pager"), ["+A/old", "+A/other", "+A/old +A/other"]);
}

#[test]
fn an_alert_that_resolves_while_the_cluster_settles_is_delivered() {
    let mut test = pair();
    (0..2).for_each(|member| test.kill(member));
    test.start(0);
    test.post(0, "A/a", 0.0, 2.0);
    test.until(200.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
}

#[test]
#[ignore = "needs an optimized build"]
fn healthy_members_deliver_a_storm_once_however_long_the_queue_is() {
    // Four minutes of work, against a peer timeout of 15 s and a group interval of a minute.
    let mut test = Test::new(3, &config("group_interval: 1m", ""), &[]);
    test.set("pager", responds(200, None, 3.0));
    (0..3).for_each(|member| test.post_groups(member, "G", 5000, "critical"));
    test.until(300.0);
    let alerts = test.alerts("pager");
    assert_eq!((alerts.iter().collect::<BTreeSet<_>>().len(), alerts.len()), (5000, 5000));
}

#[test]
fn a_member_moves_up_as_soon_as_the_one_before_it_has_left() {
    let mut test = Test::new(2, &config("group_interval: 5m", ""), &["--cluster.peer-timeout=60s"]);
    test.post(1, "A/a", 0.0, HOUR);
    test.until(5.0);
    test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
    test.until(15.0);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
}

#[test]
fn a_new_episode_is_notified_if_an_unreachable_peer_may_have_resolved_the_last_one() {
    let mut test = Test::new(2, &config("group_interval: 5m", ""), &["--cluster.peer-timeout=3s"]);
    test.post(0, "A/a", 0.0, 280.0);
    test.until(100.0);
    test.post(1, "A/a", 0.0, 280.0);
    test.until(150.0);
    test.fleet.cut(&[0]);
    test.until(320.0);
    test.kill(0);
    test.post(1, "A/a", 320.0, HOUR);
    test.until(600.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a"]);
}

#[test]
fn a_member_that_moves_up_claims_the_lease_before_it_sends() {
    // The first member may have been declared dead by mistake, with its log entry on the way.
    let mut test = Test::new(4, &config("group_interval: 5m", ""), &["--cluster.peer-timeout=60s"]);
    test.post(1, "A/a", 0.0, HOUR);
    test.until(4.7);
    // The second departure wakes the notification during the pause after taking the lease.
    test.fleet.world.begin_shutdown(test.fleet.host(0));
    test.until(4.8);
    test.fleet.world.begin_shutdown(test.fleet.host(3));
    test.until(15.0);
    test.assert_delivered("pager", &[(5, "+A/a")]);
}

#[test]
fn a_restored_alert_is_not_repeated_over_a_resolution_that_a_peer_has_in_flight() {
    let config = config("group_interval: 20s, repeat_interval: 30s", "");
    let flags = ["--cluster.peer-timeout=3s", "--cluster.settle-timeout=0s"];
    let mut test = Test::new(2, &config, &flags);
    (0..2).for_each(|member| test.post(member, "A/a", 0.0, 200.0));
    test.until(10.0);
    test.kill(0);
    test.until(35.0);
    test.post(1, "A/a", 0.0, 35.0);
    test.set("pager", responds(200, None, 15.0));
    test.until(43.0);
    test.start(0);
    test.until(52.0);
    test.kill(0);
    test.until(300.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
}

#[test]
fn a_restored_alert_that_is_not_posted_again_still_repeats() {
    let config = config("group_interval: 20s, repeat_interval: 30s", "");
    let mut test = Test::new(2, &config, &["--cluster.peer-timeout=3s"]);
    test.post(0, "A/a", 0.0, 3.0 * HOUR);
    test.until(10.0);
    test.kill(0);
    test.start(0);
    test.until(100.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "+A/a"]);
}

#[test]
fn a_member_that_was_paused_does_not_send_what_a_peer_has_sent_meanwhile() {
    for ends in [HOUR, 30.0] {
        let mut test = pair();
        test.post_at(0.0, "A/a", 0.0, HOUR);
        test.until(0.5);
        // The gossip to a frozen machine is lost.
        test.fleet.cut(&[0]);
        test.fleet.world.pause(test.fleet.host(0));
        test.until(30.0);
        test.post(1, "A/a", 0.0, ends);
        test.until(60.0);
        let before = test.alerts("pager");
        assert_eq!(before.len(), if ends < 60.0 { 2 } else { 1 });
        test.fleet.world.network.heal();
        test.fleet.world.resume(test.fleet.host(0));
        test.until(300.0);
        assert_eq!(test.alerts("pager"), before);
    }
}

#[test]
fn a_member_that_is_paused_again_and_again_still_notifies() {
    let mut test = pair();
    test.post(0, "A/a", 0.0, HOUR);
    for second in [0.5, 4.0, 7.5] {
        test.until(second);
        test.fleet.world.pause(test.fleet.host(0));
        test.until(second + 3.0);
        test.fleet.world.resume(test.fleet.host(0));
    }
    test.assert_delivered("pager", &[(7, "+A/a")]);
}

#[test]
fn a_crash_during_a_resolution_does_not_hide_the_next_firing() {
    let mut test = Test::new(3, &config("group_interval: 1m", ""), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    // The first member learns of the resolution early, and crashes before the response.
    test.until(50.0);
    test.set("pager", responds(200, None, 5.0));
    test.post(0, "A/a", 0.0, 50.0);
    test.until(64.0);
    test.kill(0);
    [1, 2].into_iter().for_each(|member| test.post(member, "A/a", 0.0, 50.0));
    test.post_at(66.0, "A/a", 66.0, DAY);
    test.until(600.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a"]);
}
