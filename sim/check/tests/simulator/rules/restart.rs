//! Rule 5: a restart, kill or pause loses nothing and invents nothing.

use super::{HOUR, INHIBIT, Test, config, responds};

#[test]
fn an_alert_that_expires_during_a_restart_within_its_group_wait_is_delivered() {
    let text = config("group_interval: 10s", "").replace("wait: 1s", "wait: 10s");
    let mut test = Test::new(1, &text, &[]);
    test.post(0, "A/a", 0.0, 30.0);
    test.until(2.0);
    test.kill(0);
    test.until(100.0);
    test.start(0);
    test.until(300.0);
    test.assert_delivered("pager", &[(100, "+A/a"), (130, "-A/a")]);
}

#[test]
fn an_alert_that_expired_before_a_kill_stays_resolved_and_inhibits_nothing() {
    // No flush and no post comes between the expiry and the kill.
    let mut test = Test::new(1, &config("group_interval: 5m", INHIBIT), &[]);
    test.post(0, "Cause/a", 0.0, 60.0);
    test.until(65.0);
    test.kill(0);
    test.start(0);
    test.until(66.0);
    test.post(0, "A/a", 66.0, HOUR);
    test.until(200.0);
    test.assert_delivered("pager", &[(1, "+Cause/a"), (65, "-Cause/a"), (67, "+A/a")]);
}

#[test]
fn an_alert_that_expired_during_downtime_causes_no_repeat_and_stops_inhibiting() {
    let mut test = Test::new(1, &config("group_interval: 1m, repeat_interval: 5m", INHIBIT), &[]);
    test.post(0, "Cause/a", 0.0, 240.0);
    test.post(0, "A/a", 0.0, 2.0 * HOUR);
    test.until(10.0);
    test.kill(0);
    test.until(1000.0);
    test.start(0);
    test.until(1300.0);
    test.assert_delivered("pager", &[(1, "+Cause/a"), (1075, "+A/a"), (1240, "-Cause/a")]);
}

#[test]
fn repeated_restarts_neither_resolve_an_extended_alert_nor_renew_its_extension() {
    let mut test = Test::new(1, &config("group_interval: 10s", ""), &[]);
    test.post(0, "A/a", 0.0, 100.0);
    test.until(10.0);
    test.kill(0);
    test.until(200.0);
    for stop in [230.0, 260.0, 290.0] {
        test.start(0);
        test.until(stop);
        test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
    }
    test.start(0);
    test.until(299.0);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
    test.until(315.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
}

#[test]
fn a_shutdown_retries_what_has_failed() {
    let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
    test.set("pager", responds(503, Some(300), 0.0));
    test.post_groups(0, "G", 5, "info");
    test.until(2.0);
    test.set("pager", responds(200, None, 0.0));
    test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
    assert_eq!(test.delivered("pager").len(), 5);
}

#[test]
fn a_shutdown_does_not_wait_for_a_receiver_that_keeps_failing() {
    for status in [429, 500, 503] {
        let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
        test.set("pager", responds(status, None, 0.0));
        test.post_groups(0, "G", 5, "info");
        test.until(10.0);
        test.fleet.world.stop(test.fleet.host(0)).expect("it stops");
        assert_eq!(test.fleet.world.now().since(test.began).as_secs(), 10, "{status}");
    }
}

#[test]
fn a_pause_resolves_nothing() {
    for resumes in [60.5, 500.0] {
        let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
        test.post(0, "A/a", 0.0, 60.0);
        test.until(10.0);
        test.fleet.world.pause(test.fleet.host(0));
        test.until(resumes);
        test.fleet.world.resume(test.fleet.host(0));
        test.until(resumes + 50.0);
        assert!(test.get("/api/v2/alerts").contains("\"A\""), "{resumes}");
        assert_eq!(test.alerts("pager"), ["+A/a"]);
        test.until(resumes + 361.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"]);
    }
}

#[test]
fn a_new_alert_in_a_restored_group_is_not_later_than_with_alertmanager() {
    // Alertmanager starts the group's timer with the first post after the restart.
    for (reposts, expected) in [(false, 31), (true, 301)] {
        let mut test = Test::new(1, &config("group_interval: 5m", ""), &[]);
        test.post(0, "A/a", 0.0, 2.0 * HOUR);
        test.until(10.0);
        test.kill(0);
        test.start(0);
        test.until(20.0);
        if reposts {
            test.post(0, "A/a", 0.0, 2.0 * HOUR);
        }
        test.until(30.0);
        test.post(0, "A/b", 30.0, HOUR);
        test.until(400.0);
        test.assert_delivered("pager", &[(1, "+A/a"), (expected, "+A/a +A/b")]);
    }
}

#[test]
fn an_alert_that_resolves_during_the_warm_up_is_delivered_after_it() {
    let mut test = Test::new(1, &config("group_interval: 5m", INHIBIT), &[]);
    test.until(100.0);
    test.kill(0);
    test.start(0);
    test.post(0, "A/a", 0.0, 105.0);
    test.until(102.0);
    let path = format!("/api/v2/alerts/{}/explain", test.fingerprint("A"));
    assert!(test.get(&path).contains("the warm-up is not over"));
    test.until(200.0);
    test.assert_delivered("pager", &[(175, "+A/a"), (175, "-A/a")]);
}

#[test]
fn a_new_episode_is_notified_if_a_failed_disk_lost_the_resolution_before_it() {
    let mut test = Test::new(1, &config("group_interval: 10s", ""), &[]);
    let host = test.fleet.host(0);
    test.post(0, "A/a", 0.0, 25.0);
    test.until(10.0);
    test.fleet.world.disk_mut(host).save_error = Some("no space left on device".to_owned());
    test.until(60.0);
    test.fleet.world.stop(host).expect("it stops");
    test.fleet.world.disk_mut(host).save_error = None;
    test.start(0);
    test.until(70.0);
    test.post(0, "A/a", 70.0, HOUR);
    test.until(200.0);
    assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a"]);
}

#[test]
fn a_reboot_notifies_again_only_if_the_sender_gives_a_new_start() {
    for (starts, expected) in [(0.0, 1), (70.0, 2)] {
        let mut test = Test::new(1, &config("group_interval: 10s", ""), &[]);
        test.post(0, "A/a", 0.0, 240.0);
        test.stop_at(10.0, 0);
        test.start_at(60.0, 0);
        test.post_at(70.0, "A/a", starts, HOUR);
        test.until(200.0);
        assert_eq!(test.alerts("pager"), vec!["+A/a"; expected]);
    }
}

#[test]
fn warm_ups_do_not_add_up_in_a_crash_loop() {
    let mut test = Test::new(1, &config("", INHIBIT), &[]);
    for second in [0.0, 30.0, 60.0, 90.0, 120.0] {
        test.until(second);
        test.kill(0);
        test.start(0);
        test.post(0, "A/a", -5.0, HOUR);
    }
    test.until(150.0);
    // Each of the two kills within the warm-up can lose 3 s.
    assert!(matches!(test.delivered("pager")[..], [(75..=81, _)]), "{:?}", test.delivered("pager"));
}
