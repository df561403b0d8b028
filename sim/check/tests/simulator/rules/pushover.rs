//! Pushover gets two requests at a time, and a pause after a server error
//! (docs/reference/integrations.md).

use campana_sim::schedule::Medium;
use campana_sim_world::{Behaviour, phone_settings};

use super::{HOUR, Test, responds};

/// The names under which the simulator lists Pushover's messages, and its polls.
const MESSAGES: &str = "pager";
const POLLS: &str = "api.pushover.net";

/// Starts a server with two receivers of different applications, of which `team` takes replies.
fn start() -> Test {
    let [team, other] = [0, 1].map(|phone| phone_settings(Medium::Push, &[phone], false));
    let config = format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 1s, \
         routes: [{{receiver: other, matchers: [alertname=~Other.*]}}]}}\n\
         receivers:\n- name: team\n  acknowledge_by_reply: true\n{team}- name: other\n{other}"
    );
    Test::new(1, &config, &[])
}

/// Returns the second at which each message or poll has arrived.
fn seconds(test: &Test, kind: &str) -> Vec<f64> {
    let all = test.fleet.world.receivers().received(kind).iter();
    all.map(|request| request.at.since(test.began).as_secs_f64()).collect()
}

#[test]
fn messages_and_polls_of_all_receivers_share_two_places() {
    let mut test = start();
    test.set(MESSAGES, responds(200, None, 0.7));
    test.set(POLLS, responds(200, None, 0.7));
    test.post_groups(0, "A", 10, "critical");
    for second in (10..40).step_by(3) {
        test.until(f64::from(second));
        test.post_groups(0, &format!("Other{second}x"), 3, "critical");
    }
    test.until(60.0);
    let (messages, polls) = (seconds(&test, MESSAGES), seconds(&test, POLLS));
    assert!(messages.len() == 40 && polls.len() > 20, "{messages:?} {polls:?}");
    let mut all = [messages, polls].concat();
    all.sort_by(f64::total_cmp);
    assert!(all.windows(3).all(|three| three[2] - three[0] > 0.69), "{all:?}");
}

#[test]
fn a_storm_delays_neither_another_receiver_nor_a_more_severe_alert() {
    for (name, severity) in [("Other", "info"), ("Urgent", "critical")] {
        let mut test = start();
        test.set(MESSAGES, responds(200, None, 1.0));
        test.post_groups(0, "A", 100, "warning");
        test.until(5.5);
        test.post_groups(0, name, 1, severity);
        test.until(9.0);
        let received = test.fleet.world.receivers().received(MESSAGES);
        assert!(
            received.iter().any(|request| String::from_utf8_lossy(&request.body).contains(name)),
            "{name}"
        );
    }
}

#[test]
fn a_request_that_hangs_gives_up_its_place_after_ten_seconds() {
    let mut test = start();
    test.set(MESSAGES, Behaviour::Hangs);
    test.post_groups(0, "A", 5, "critical");
    test.until(60.0);
    let seconds = Vec::from_iter(seconds(&test, MESSAGES).into_iter().map(f64::floor));
    assert_eq!(seconds, [1.0, 1.0, 11.0, 11.0, 21.0]);
}

#[test]
fn a_server_error_is_retried_after_five_seconds() {
    for status in [500, 503] {
        let mut test = start();
        test.set(MESSAGES, responds(status, None, 1.0));
        test.post_groups(0, "A", 1, "critical");
        test.until(20.0);
        let seconds = Vec::from_iter(seconds(&test, MESSAGES).into_iter().map(f64::floor));
        assert_eq!(seconds, [1.0, 7.0, 13.0, 19.0], "{status}");
    }
}

#[test]
fn a_cluster_sends_a_storm_to_many_receivers_once() {
    const PEOPLE: usize = 60;
    let mut config = String::from("route:\n  receiver: p0\n  group_wait: 1s\n  routes:\n");
    config
        .extend((0..PEOPLE).map(|person| format!("  - {{receiver: p{person}, continue: true}}\n")));
    config += "receivers:\n";
    for person in 0..PEOPLE {
        config += &format!("- name: p{person}\n{}", phone_settings(Medium::Push, &[person], false));
    }
    let mut test = Test::new(3, &config, &[]);
    // The queue takes four times as long as a lease.
    test.set(MESSAGES, responds(200, None, 2.0));
    test.post_at(0.0, "A/a", 0.0, HOUR);
    test.until(120.0);
    assert_eq!(seconds(&test, MESSAGES).len(), PEOPLE);
}
