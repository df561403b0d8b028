//! Rule 1: who inherits an undelivered page, and when a time interval ends one.
//!
//! In each test, `A/a` fires for the first 100 seconds, and the receiver `dead` is down.

use campana_sim_world::Behaviour;

use super::{DAY, HOUR, Test, old_pages::SLOW_GOSSIP, without_resolved};

/// A time at which the undelivered page is pending, and two at which it is old. At the last one,
/// the log entries have expired.
const PENDING: f64 = 400.0;
const OLD: f64 = HOUR;
const FORGOTTEN: f64 = 10.0 * HOUR;

const PAGE: [&str; 2] = ["+A/a", "-A/a"];
const NOTHING: [&str; 0] = [];

/// Returns a configuration. Each of the `routes` is a receiver, which further keys can follow, and
/// gets every alert. The receiver `NAME` posts to the host `NAME`, and so does `NAME2`.
fn routed(routes: &[&str]) -> String {
    let routes = routes.iter().map(|route| format!("{{continue: true, receiver: {route}}}"));
    let hooks = ["chat", "dead", "new", "ann", "bob"].into_iter().flat_map(|host| {
        let hook = format!("webhook_configs: [{{url: 'http://{host}/'}}]");
        ["", "2"].map(|suffix| format!("- {{name: {host}{suffix}, {hook}}}\n"))
    });
    let is_used = |hook: &String| {
        !hook.contains("2,") || routes.clone().any(|route| route.contains(&hook[9..14]))
    };
    format!(
        "route: {{receiver: nobody, group_by: [alertname], group_wait: 1s, group_interval: 30s,\n  \
         routes: [{}]}}\n\
         time_intervals: [{{name: hours, time_intervals: [{{years: ['1999']}}]}}]\n\
         receivers:\n- {{name: nobody}}\n{}",
        Vec::from_iter(routes.clone()).join(", "),
        String::from_iter(hooks.filter(is_used)),
    )
}

fn extended(config: &str, extensions: &str) -> String {
    format!("{config}--- # campana extensions file: more.yml\n{extensions}\n")
}

/// Returns a configuration in which `chat` escalates to a receiver.
fn escalating(step: &str) -> String {
    let steps = format!("[{{after: 20s, receiver: {step}}}]");
    extended(&routed(&["chat"]), &format!("escalations: [{{receiver: chat, steps: {steps}}}]"))
}

fn fired(members: u32, config: &str, down: &[&str]) -> Test {
    let mut test = Test::new(members, config, &SLOW_GOSSIP);
    for host in ["dead"].iter().chain(down) {
        test.set(host, Behaviour::responds(503));
    }
    test.post_at(0.0, "A/a", 0.0, 100.0);
    test
}

impl Test {
    fn reload_at(&mut self, second: f64, config: &str) {
        self.until(second);
        self.fleet.reload(config).expect("it loads");
    }

    /// Kills all members, and starts them with a configuration.
    fn restart_at(&mut self, second: f64, config: &str) {
        self.until(second);
        let members = 0..self.fleet.hosts().len();
        members.clone().for_each(|member| self.kill(member));
        self.fleet.reload(config).expect("nothing runs");
        members.for_each(|member| self.start(member));
    }

    /// Lets every receiver work from a second on, and runs until all have had their attempts.
    fn recover_all_at(&mut self, second: f64) {
        for host in ["chat", "dead", "new", "ann", "bob"] {
            self.recover_at(second, host);
        }
        self.until(second + 1.2 * HOUR);
    }
}

/// The members, the time of an edit, and whether it comes with a restart.
const CASES: [(u32, f64, bool); 7] = [
    (1, PENDING, false),
    (1, PENDING, true),
    (1, OLD, false),
    (1, OLD, true),
    (1, FORGOTTEN, true),
    (2, PENDING, false),
    (2, OLD, false),
];

/// Plays an edit in all [`CASES`], and requires the same notifications of `chat`, `dead` and `new`.
#[track_caller]
fn assert_edit(before: &str, after: &str, down: &[&str], expected: [&[&str]; 3]) {
    for (members, at, restarts) in CASES {
        let mut test = fired(members, before, down);
        if restarts {
            test.restart_at(at, after);
        } else {
            test.reload_at(at, after);
        }
        test.recover_all_at(at + 60.0);
        let case = format!("{members} members, at {at}, restart: {restarts}\n{after}");
        assert_eq!(["chat", "dead", "new"].map(|host| test.alerts(host)), expected, "{case}");
        assert_eq!(test.abandoned(), 0, "{case}");
    }
}

#[test]
fn a_removed_route_pages_nobody_who_has_got_the_alert() {
    assert_edit(&routed(&["dead", "chat"]), &routed(&["chat"]), &[], [&PAGE, &NOTHING, &NOTHING]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_removed_or_replaced_step_does_not_page_the_route_again() {
    for after in [routed(&["chat"]), escalating("new")] {
        assert_edit(&escalating("dead"), &after, &[], [&PAGE, &NOTHING, &NOTHING]);
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_destination_has_got_the_alert_under_any_name_and_in_any_group() {
    for route in ["chat2", "chat, group_by: [instance]"] {
        let (before, after) = (routed(&["dead", "chat"]), routed(&[route]));
        assert_edit(&before, &after, &[], [&PAGE, &NOTHING, &NOTHING]);
    }
}

#[test]
fn a_page_that_nobody_has_got_goes_to_the_new_receiver() {
    assert_edit(&routed(&["dead"]), &routed(&["new"]), &[], [&NOTHING, &NOTHING, &PAGE]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_page_follows_its_renamed_or_regrouped_receiver() {
    for route in ["dead2", "dead, group_by: [instance]"] {
        let (before, after) = (routed(&["dead", "chat"]), routed(&[route, "chat"]));
        assert_edit(&before, &after, &[], [&PAGE, &PAGE, &NOTHING]);
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_dead_destination_with_a_page_of_its_own_gets_that_one() {
    let (before, after) = (routed(&["dead", "chat"]), routed(&["chat"]));
    assert_edit(&before, &after, &["chat"], [&PAGE, &NOTHING, &NOTHING]);
}

#[test]
#[ignore = "needs an optimized build"]
fn the_pages_of_receivers_that_are_all_removed_become_one() {
    let (before, after) = (routed(&["dead", "chat"]), routed(&["new"]));
    assert_edit(&before, &after, &["chat"], [&NOTHING, &NOTHING, &PAGE]);
}

#[test]
#[ignore = "needs an optimized build"]
fn dead_receivers_that_are_all_renamed_keep_their_pages() {
    let (before, after) = (routed(&["dead", "chat"]), routed(&["chat2", "dead2"]));
    assert_edit(&before, &after, &["chat"], [&PAGE, &PAGE, &NOTHING]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_former_holder_gets_the_page_back_when_the_edit_is_reverted() {
    for (members, at, _) in CASES {
        let mut test = fired(members, &routed(&["dead"]), &["new"]);
        test.reload_at(at, &routed(&["new"]));
        test.reload_at(at + 100.0, &routed(&["dead"]));
        test.recover_all_at(at + 200.0);
        assert_eq!(["dead", "new"].map(|host| test.alerts(host)), [&PAGE[..], &[]], "{at}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_receiver_that_has_got_the_alert_is_remembered_while_it_is_removed() {
    for (members, at, _) in CASES {
        let mut test = fired(members, &routed(&["dead", "chat"]), &[]);
        test.reload_at(at, &routed(&["dead"]));
        test.restart_at(at + 100.0, &routed(&["chat"]));
        test.recover_all_at(at + 200.0);
        assert_eq!(test.alerts("chat"), PAGE, "{members} at {at}");
    }
}

#[test]
fn an_earlier_firing_is_no_evidence() {
    for at in [HOUR + PENDING, HOUR + OLD] {
        let mut test = fired(1, &routed(&["dead", "chat"]), &[]);
        test.reload_at(1000.0, &routed(&["dead"]));
        test.post_at(HOUR, "A/a", HOUR, HOUR + 100.0);
        test.reload_at(at, &routed(&["chat"]));
        test.recover_all_at(at + 60.0);
        assert_eq!(test.alerts("chat"), [PAGE, PAGE].concat(), "{at}");
    }
}

#[test]
fn an_earlier_firing_is_no_evidence_at_a_receiver_that_gets_no_resolutions() {
    let with = |routes: &[&str]| without_resolved(&routed(routes));
    for (at, has_start) in [(PENDING, true), (OLD, true), (PENDING, false), (OLD, false)] {
        let mut test = Test::new(1, &with(&["dead, group_by: [instance]", "chat"]), &[]);
        // It keeps the group of `chat` open, whose entry so takes the second firing for the first.
        test.post(0, "A/b", 0.0, DAY);
        for start in [0.0, 1000.0] {
            for (second, end) in [(start, start + 240.0), (start + 100.0, start + 100.0)] {
                test.until(second);
                if has_start {
                    test.post(0, "A/a", start, end);
                } else {
                    test.post_without_start(0, end);
                }
            }
            test.until(start + 200.0);
            test.set("dead", Behaviour::responds(503));
        }
        test.reload_at(1000.0 + at, &with(&["chat"]));
        test.until(1000.0 + at + 600.0);
        let pages = test.alerts("chat").into_iter().filter(|alerts| alerts.contains("+A/a"));
        assert_eq!(pages.count(), 2, "{at}, {has_start}");
    }
}

/// Returns [`routed`] with the time interval `hours` from second 120 to 1800, in whole minutes.
fn with_hours(test: &Test) -> impl Fn(&[&str]) -> String + use<> {
    let [from, until] = [120.0, 1800.0].map(|at| test.fleet.stamp(test.began, at));
    let hours =
        format!("times: [{{start_time: '{}', end_time: '{}'}}]", &from[11..16], &until[11..16]);
    move |routes| routed(routes).replace("years: ['1999']", &hours)
}

#[test]
fn an_earlier_firing_is_no_evidence_if_a_time_interval_has_held_its_resolution() {
    let chat = "chat, mute_time_intervals: [hours]";
    // The edit that removes the dead receiver may remove the time interval too.
    for then in [chat, "chat"] {
        let mut test = Test::new(1, &routed(&["chat"]), &[]);
        let with = with_hours(&test);
        test.reload_at(0.0, &with(&["dead", chat]));
        for start in [0.0, 1000.0] {
            test.until(start);
            test.post_without_start(0, start + 300.0);
            test.until(start + 500.0);
            test.set("dead", Behaviour::responds(503));
        }
        test.reload_at(OLD, &with(&[then]));
        test.until(OLD + 100.0);
        assert_eq!(test.alerts("chat"), [PAGE, PAGE].concat(), "{then}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_held_resolution_parts_two_firings_at_a_peer_and_after_a_restart() {
    let chat = "chat, group_by: [instance], mute_time_intervals: [hours]";
    for (members, restarts) in [(1, false), (1, true), (2, false)] {
        // The time interval can be gone before a flush sees the end of the second firing.
        for route in [chat, "chat, group_by: [instance]"] {
            let mut test = Test::new(members, &routed(&["chat"]), &SLOW_GOSSIP);
            let with = with_hours(&test);
            test.reload_at(0.0, &with(&["dead", chat]));
            test.post_at(0.0, "A/a", 0.0, 300.0);
            test.until(500.0);
            test.set("dead", Behaviour::responds(503));
            test.post_at(1000.0, "A/a", 1000.0, 1295.0);
            if restarts {
                test.restart_at(1100.0, &with(&["dead", chat]));
            }
            test.post_at(1200.0, "A/a", 1000.0, 1200.0);
            test.reload_at(1200.0, &with(&["dead", route]));
            test.reload_at(OLD, &with(&[route]));
            test.until(OLD + 100.0);
            assert_eq!(test.alerts("chat"), [PAGE, PAGE].concat(), "{members} {restarts} {route}");
        }
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_firing_whose_resolution_a_time_interval_has_held_is_evidence() {
    let chat = "chat, mute_time_intervals: [hours]";
    for (members, at, _) in CASES {
        let mut test = Test::new(members, &routed(&["chat"]), &SLOW_GOSSIP);
        let with = with_hours(&test);
        test.set("dead", Behaviour::responds(503));
        test.reload_at(0.0, &with(&["dead", chat]));
        test.post_at(0.0, "A/a", 0.0, 300.0);
        test.reload_at(at, &with(&[chat]));
        test.until(at + HOUR);
        assert_eq!(test.alerts("chat"), PAGE, "{members} at {at}");
    }
}

#[test]
fn a_time_interval_that_is_over_does_not_turn_a_flap_into_two_firings() {
    let chat = "chat, mute_time_intervals: [hours]";
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    let with = with_hours(&test);
    test.set("dead", Behaviour::responds(503));
    test.reload_at(0.0, &with(&["dead", chat]));
    test.post_at(0.0, "A/a", 0.0, HOUR);
    test.post_at(2000.0, "A/a", 0.0, 2000.0);
    test.post_at(2001.0, "A/a", 2001.0, 2100.0);
    test.reload_at(OLD, &with(&[chat]));
    test.until(OLD + 100.0);
    assert_eq!(test.alerts("chat"), PAGE);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_firing_that_was_muted_after_its_delivery_is_evidence_and_a_later_one_is_not() {
    let rule = "inhibit_rules: [{source_matchers: [instance=i], target_matchers: [instance=a]}]\n";
    let with = |routes: &[&str]| routed(routes) + rule;
    let chat = "chat, group_interval: 300s";
    for (members, at, restarts) in CASES {
        for (start, page_count) in [(0.0, 1), (610.0, 2)] {
            let mut test = Test::new(members, &with(&["dead", chat]), &SLOW_GOSSIP);
            test.set("dead", Behaviour::responds(503));
            test.post_at(0.0, "A/a", 0.0, 605.0);
            // The notification about the source leaves out `A/a`. Both end between two later ones.
            test.post_at(10.0, "A/i", 10.0, 620.0);
            test.post_at(f64::max(start, 600.0), "A/a", start, 800.0);
            if restarts {
                test.restart_at(800.0 + at, &with(&[chat]));
            } else {
                test.reload_at(800.0 + at, &with(&[chat]));
            }
            test.until(800.0 + at + 900.0);
            let all = test.alerts("chat");
            let pages = all.iter().filter(|alerts| alerts.contains("+A/a"));
            assert_eq!(pages.count(), page_count, "{members} {at} {restarts} {start}: {all:?}");
        }
    }
}

#[test]
fn a_firing_without_a_start_that_was_muted_after_its_delivery_is_evidence() {
    let rule = "inhibit_rules: [{source_matchers: [instance=i], target_matchers: [instance=a]}]\n";
    let chat = "chat, group_interval: 300s";
    let mut test = Test::new(1, &(routed(&["dead", chat]) + rule), &[]);
    test.set("dead", Behaviour::responds(503));
    test.post_without_start(0, 800.0);
    test.post_at(10.0, "A/i", 10.0, 620.0);
    test.until(800.0);
    test.post_without_start(0, 800.0);
    test.reload_at(OLD, &(routed(&[chat]) + rule));
    test.until(OLD + 900.0);
    assert_eq!(test.alerts("chat"), ["+A/a", "+A/i", "-A/a -A/i"]);
}

#[test]
fn a_member_that_was_down_at_the_end_learns_of_a_held_resolution() {
    let chat = "chat, mute_time_intervals: [hours]";
    let mut test = Test::new(2, &routed(&["chat"]), &SLOW_GOSSIP);
    let with = with_hours(&test);
    test.set("dead", Behaviour::responds(503));
    test.reload_at(0.0, &with(&["dead", chat]));
    for second in [0.0, 100.0] {
        test.until(second);
        (0..2).for_each(|member| test.post_without_start(member, second + 240.0));
    }
    test.stop_at(200.0, 1);
    test.start_at(900.0, 1);
    test.reload_at(OLD, &with(&[chat]));
    test.until(OLD + 900.0);
    assert_eq!(test.alerts("chat"), PAGE);
}

#[test]
fn a_flap_is_two_firings_once_any_receiver_has_got_the_resolution() {
    let slow = "chat, group_interval: 600s";
    for chat in [slow, &format!("{slow}, mute_time_intervals: [hours]")] {
        let mut test = Test::new(1, &routed(&["chat"]), &[]);
        let with = with_hours(&test);
        test.reload_at(0.0, &with(&["dead", chat]));
        test.post_at(0.0, "A/a", 0.0, 200.0);
        test.until(300.0);
        test.set("dead", Behaviour::responds(503));
        test.post_at(400.0, "A/a", 400.0, 900.0);
        test.reload_at(OLD, &with(&[chat]));
        test.until(OLD + 900.0);
        assert_eq!(test.alerts("chat"), [PAGE, PAGE].concat(), "{chat}");
    }
}

#[test]
fn a_flap_is_two_firings_while_a_time_interval_mutes_the_route() {
    let chat = "chat, group_interval: 600s, mute_time_intervals: [hours]";
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    let with = with_hours(&test);
    test.reload_at(0.0, &with(&["dead", chat]));
    test.post_at(0.0, "A/a", 0.0, 200.0);
    // The log loses sight of the resolution that `dead` has got.
    test.reload_at(300.0, &with(&["dead2", chat]));
    test.set("dead", Behaviour::responds(503));
    test.post_at(400.0, "A/a", 400.0, 900.0);
    test.reload_at(OLD, &with(&[chat]));
    test.until(OLD + 900.0);
    assert_eq!(test.alerts("chat"), [PAGE, PAGE].concat());
}

#[test]
#[ignore = "needs an optimized build"]
fn a_resolution_alone_is_no_evidence() {
    // The routes have one group key, but the alert begins and ends between two flushes of `chat`.
    let chat = "chat, group_interval: 300s";
    for (members, at, restarts) in CASES {
        let mut test = Test::new(members, &routed(&["dead", chat]), &SLOW_GOSSIP);
        (0..members as usize).for_each(|member| test.post(member, "A/b", 0.0, 2.0 * DAY));
        test.until(10.0);
        test.set("dead", Behaviour::responds(503));
        test.post_at(10.0, "A/a", 10.0, 100.0);
        if restarts {
            test.restart_at(at, &routed(&[chat]));
        } else {
            test.reload_at(at, &routed(&[chat]));
        }
        test.until(at + 900.0);
        let pages = test.alerts("chat").into_iter().filter(|alerts| alerts.contains("+A/a"));
        assert_eq!(pages.count(), 1, "{members} members, at {at}, restart: {restarts}");
    }
}

#[test]
fn an_alert_that_flaps_between_two_flushes_has_reached_those_who_have_it_as_firing() {
    let chat = "chat, mute_time_intervals: [hours]";
    let as_is: fn(&str) -> String = str::to_owned;
    for (edit, expected) in [(as_is, &PAGE[..]), (without_resolved, &PAGE[..1])] {
        for at in [PENDING, OLD] {
            let mut test = fired(1, &edit(&routed(&["dead", chat])), &[]);
            test.post_at(5.0, "A/a", 0.0, 5.0);
            test.post_at(10.0, "A/a", 10.0, 100.0);
            test.reload_at(at, &edit(&routed(&[chat])));
            test.until(at + 600.0);
            assert_eq!(test.alerts("chat"), expected, "{at}");
        }
    }
}

#[test]
fn a_delivery_that_only_a_peer_has_made_is_evidence() {
    for at in [PENDING, OLD] {
        // The second member cannot reach `chat`, and outlives the first.
        let mut test = Test::new(2, &routed(&["dead", "chat"]), &SLOW_GOSSIP);
        test.set("dead", Behaviour::responds(503));
        let (second, down) = (test.fleet.host(1), Some(Behaviour::Refuses));
        test.fleet.world.receivers_mut().set_behaviour_for_host(second, "chat", down);
        test.post_at(0.0, "A/a", 0.0, 100.0);
        test.until(at - 100.0);
        test.kill(0);
        test.fleet.world.receivers_mut().set_behaviour_for_host(second, "chat", None);
        test.reload_at(at, &routed(&["chat"]));
        test.recover_all_at(at + 60.0);
        assert_eq!(test.alerts("chat"), PAGE, "{at}");
    }
}

#[test]
fn a_page_that_only_a_lost_peer_had_is_no_evidence() {
    for at in [PENDING, OLD] {
        // Only the first member has the route to `chat`, and its page dies with it.
        let mut test = Test::new(2, &routed(&["dead"]), &SLOW_GOSSIP);
        ["dead", "chat"].into_iter().for_each(|host| test.set(host, Behaviour::responds(503)));
        let first = test.fleet.host(0);
        test.fleet.world.write_config(first, &routed(&["dead", "chat"]));
        assert_eq!(test.send(0, "POST", "/-/reload", "").0, 200);
        test.post_at(0.0, "A/a", 0.0, 100.0);
        test.until(at - 100.0);
        test.kill(0);
        test.reload_at(at, &routed(&["chat"]));
        test.recover_all_at(at + 60.0);
        assert_eq!(test.alerts("chat"), PAGE, "{at}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_page_that_only_a_new_key_has_caused_ends_with_its_alert() {
    for route in ["chat2", "chat, group_by: [instance]"] {
        for (members, recovers_at) in [(1, PENDING), (1, OLD), (2, PENDING), (2, OLD)] {
            let mut test = fired(members, &routed(&["chat"]), &[]);
            test.until(40.0);
            test.set("chat", Behaviour::responds(503));
            test.reload_at(40.0, &routed(&[route]));
            test.recover_all_at(recovers_at);
            assert_eq!(test.alerts("chat"), PAGE, "{route}, {members}, {recovers_at}");
        }
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn such_a_page_also_ends_if_the_edit_is_reverted() {
    for route in ["chat2", "chat, group_by: [instance]"] {
        for (members, restarts) in [(1, false), (1, true), (2, false)] {
            // The edit is reverted before and after the end, and its own page may have arrived.
            for (reverts_at, is_up) in [(60.0, false), (60.0, true), (PENDING, false)] {
                let mut test = fired(members, &routed(&["chat"]), &[]);
                test.until(20.0);
                test.set("chat", Behaviour::responds(if is_up { 200 } else { 503 }));
                test.reload_at(40.0, &routed(&[route]));
                test.until(50.0);
                test.set("chat", Behaviour::responds(503));
                if restarts {
                    test.restart_at(reverts_at, &routed(&["chat"]));
                } else {
                    test.reload_at(reverts_at, &routed(&["chat"]));
                }
                test.recover_all_at(reverts_at + 200.0);
                let later = test.delivered("chat").into_iter().filter(|(at, _)| *at > 50);
                let case = format!("{route}, {members}, {restarts}, {reverts_at}, {is_up}");
                assert_eq!(Vec::from_iter(later.map(|(_, alerts)| alerts)), ["-A/a"], "{case}");
            }
        }
    }
}

#[test]
fn such_a_page_also_ends_if_the_sender_gives_no_start() {
    let post = |test: &mut Test, second, ends_at| {
        test.until(second);
        let labels = serde_json::json!({"alertname": "A", "instance": "a"});
        let end = test.fleet.stamp(test.began, ends_at);
        let body = serde_json::json!([{"labels": labels, "endsAt": end}]).to_string();
        assert_eq!(test.send(0, "POST", "/api/v2/alerts", &body).0, 200);
    };
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    post(&mut test, 0.0, DAY);
    test.until(40.0);
    test.set("chat", Behaviour::responds(503));
    test.reload_at(40.0, &routed(&["chat, group_by: [instance]"]));
    post(&mut test, 300.0, 300.0);
    test.recover_all_at(OLD);
    assert_eq!(test.alerts("chat"), PAGE);
}

/// Returns a configuration in which the receiver `duty` pages Ann, and Bob from second 200 on.
fn with_team(test: &Test, routes: &[&str]) -> String {
    let from = &test.fleet.stamp(test.began, 200.0 - DAY)[..19];
    let team = format!(
        "people: [{{name: ann, via: {{push: ann}}}}, {{name: bob, via: {{push: bob}}}}]\n\
         schedules: [{{name: db, location: UTC, fallback: new, \
         rotations: [{{from: '{from}', every: 1d, people: [ann, bob]}}]}}]\n\
         receivers: [{{name: duty, on_call: {{schedule: db, via: push}}}}]"
    );
    extended(&format!("{}- {{name: duty}}\n", routed(routes)), &team)
}

#[test]
#[ignore = "needs an optimized build"]
fn a_team_that_has_got_the_alert_counts_with_all_its_people() {
    for (members, at, _) in CASES {
        for (ann_status, for_bob) in [(200, &NOTHING[..]), (503, &PAGE[..])] {
            let mut test = Test::new(members, &routed(&["chat"]), &SLOW_GOSSIP);
            test.set("dead", Behaviour::responds(503));
            test.set("ann", Behaviour::responds(ann_status));
            test.reload_at(0.0, &with_team(&test, &["dead", "duty"]));
            test.post_at(0.0, "A/a", 0.0, 100.0);
            test.reload_at(at, &with_team(&test, &["duty"]));
            test.until(at + HOUR);
            assert_eq!(test.alerts("bob"), for_bob, "{members} at {at}, {ann_status}");
        }
    }
}

#[test]
fn a_team_has_got_an_alert_without_a_start_that_ends_just_after_a_handoff() {
    let duty = "duty, mute_time_intervals: [hours]";
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    let with = |test: &Test, routes: &[&str]| {
        with_team(test, routes).replace(&routed(routes), &with_hours(test)(routes))
    };
    test.set("dead", Behaviour::responds(503));
    test.reload_at(0.0, &with(&test, &["dead", duty]));
    test.post_without_start(0, HOUR);
    test.until(300.0);
    test.post_without_start(0, 300.0);
    test.reload_at(OLD, &with(&test, &[duty]));
    test.until(OLD + 900.0);
    assert_eq!((test.alerts("ann")[0].as_str(), test.alerts("bob").len()), (PAGE[0], 0));
}

#[test]
fn a_person_who_has_got_the_alert_does_not_get_it_back_from_a_dead_successor() {
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    test.set("bob", Behaviour::responds(503));
    test.reload_at(0.0, &with_team(&test, &["duty"]));
    // Without a start, the log's times cannot show that Ann has got this very firing.
    test.post_without_start(0, HOUR);
    test.until(400.0);
    test.post_without_start(0, 400.0);
    test.until(DAY + 2.0 * HOUR);
    assert_eq!(test.alerts("ann"), PAGE);
}

#[test]
fn a_route_with_time_intervals_has_got_an_alert_without_a_start() {
    let chat = "chat, mute_time_intervals: [hours]";
    let mut test = Test::new(1, &routed(&["dead", chat]), &[]);
    test.set("dead", Behaviour::responds(503));
    test.post_without_start(0, HOUR);
    test.until(100.0);
    test.post_without_start(0, 100.0);
    test.reload_at(OLD, &routed(&[chat]));
    test.until(OLD + 100.0);
    assert_eq!(test.alerts("chat"), PAGE);
}

#[test]
fn a_start_that_renames_a_receiver_resolves_no_restored_alert() {
    let mut test = Test::new(1, &routed(&["chat"]), &[]);
    test.post(0, "A/a", 0.0, 240.0);
    test.until(10.0);
    test.kill(0);
    test.restart_at(500.0, &routed(&["chat2"]));
    test.until(600.0);
    assert_eq!(test.alerts("chat"), ["+A/a"]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_corrected_url_gets_its_page_although_a_sibling_differs_only_in_its_token() {
    let with = |url: &str| {
        let hooks = format!("[{{url: 'http://chat/?token=a'}}, {{url: 'http://{url}/?token=b'}}]");
        routed(&["chat"]).replace("[{url: 'http://chat/'}]", &hooks)
    };
    assert_edit(&with("dead"), &with("chat"), &[], [&[PAGE, PAGE].concat(), &NOTHING, &NOTHING]);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_channel_that_a_template_selects_does_not_count_for_another() {
    let with = |name: &str| {
        let routes = ["chat", "dead"]
            .map(|host| format!("{name}, matchers: [x!={host}], labels: {{host: {host}}}"));
        let hook = "webhook_configs: [{url: 'http://{{ .RouteLabels.host }}/'}]";
        format!("{}- {{name: {name}, {hook}}}\n", routed(&[&routes[0], &routes[1]]))
    };
    assert_edit(&with("any"), &with("all"), &[], [&PAGE, &PAGE, &NOTHING]);
}

/// Plays a time interval that mutes the routes with `HOURS` from the time [`OLD`] on for two hours.
/// All receivers recover meanwhile. `then` are the routes from the start of that mute.
fn muted_for_two_hours(members: u32, routes: &[&str], then: &[&str], down: &[&str]) -> Test {
    let with = |routes: &[&str], years: &str| {
        routed(routes).replace("HOURS", "mute_time_intervals: [hours]").replace("1999", years)
    };
    let mut test = fired(members, &with(routes, "1999"), down);
    test.reload_at(OLD, &with(then, "2000:2999"));
    test.recover_all_at(OLD + 0.5 * HOUR);
    assert_eq!(test.alerts("dead"), NOTHING, "it is muted");
    test.reload_at(OLD + 2.0 * HOUR, &with(then, "1999"));
    test.until(OLD + 3.0 * HOUR);
    test
}

#[test]
#[ignore = "needs an optimized build"]
fn a_time_interval_ends_an_old_page_if_somebody_has_got_the_alert_or_will() {
    let routes = ["dead, HOURS", "chat"];
    for members in [1, 2] {
        for (then, down) in [(&routes[..], &[][..]), (&routes[..1], &[]), (&routes, &["chat"])] {
            let mut test = muted_for_two_hours(members, &routes, then, down);
            let sent = ["chat", "dead"].map(|host| test.alerts(host));
            assert_eq!(sent, [&PAGE[..], &NOTHING], "{members}, {then:?}, {down:?}");
            assert_eq!(test.abandoned(), 0);
        }
    }
}

#[test]
fn an_old_page_does_not_yield_to_a_pending_one_that_a_time_interval_then_ends() {
    // With its long interval, the page of `chat` is still pending when the other one is old.
    let chat = "chat, group_interval: 2h, mute_time_intervals: [later]";
    let with = |routes: &[&str], [hours, later]: [&str; 2]| {
        let later = format!("[{{name: later, time_intervals: [{{years: ['{later}']}}]}}, {{name");
        routed(routes).replace("1999", hours).replacen("[{name", &later, 1)
    };
    let (never, always) = ("1999", "2000:2999");
    let routes = ["dead, mute_time_intervals: [hours]", chat];
    // The route of the old page is muted or removed.
    for (then, heir) in [(&routes[..], "dead"), (&routes[1..], "chat")] {
        let mut test = fired(1, &with(&routes, [never, never]), &["chat"]);
        test.reload_at(OLD, &with(then, [always, never]));
        test.reload_at(OLD + 600.0, &with(then, [always, always]));
        test.recover_all_at(3.0 * HOUR);
        test.reload_at(5.0 * HOUR, &with(then, [never, never]));
        test.until(6.0 * HOUR);
        assert_eq!(test.alerts(heir), PAGE, "{then:?}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn the_last_old_page_of_an_alert_waits_for_its_route() {
    let [night, chat] = ["dead, HOURS", "chat, HOURS"];
    for members in [1, 2] {
        // There is no other destination, or it is dead and muted too, or dead and removed.
        for (routes, then) in [
            (&[night][..], &[night][..]),
            (&[night, chat], &[night, chat]),
            (&[night, "chat"], &[night]),
        ] {
            let test = muted_for_two_hours(members, routes, then, &["chat"]);
            assert_eq!(test.alerts("dead"), PAGE, "{members}, {routes:?}, {then:?}");
        }
    }
}
