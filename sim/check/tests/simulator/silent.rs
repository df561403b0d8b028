//! Regression tests for faults that once caused a lost notification or a false resolution. Each
//! checks the content, sender and time of the notifications.

use std::{fmt::Write as _, ops::RangeInclusive, time::Duration};

use campana_core::time::Instant;
use campana_sim_world::{
    Behaviour, Fleet, HostSpec, Notification, Sender,
    fleet::{PAGER, config},
};
use serde_json::{Value, json};

/// An expected notification: its window in seconds, its sender, and the output of [`describe`].
type Expected<'a> = (RangeInclusive<f64>, u32, &'a str);

/// Formats the alerts of a notification.
fn describe(notice: &Notification) -> String {
    let mut text = String::new();
    for (status, alerts) in [("firing", &notice.firing), ("resolved", &notice.resolved)] {
        for alert in alerts {
            let gap = if text.is_empty() { "" } else { ", " };
            write!(text, "{gap}{status} {alert}").expect("writing to a string cannot fail");
        }
    }
    text
}

/// Asserts the complete list of notifications that a receiver accepted since a time.
#[track_caller]
fn assert_delivered(fleet: &Fleet, receiver: &str, since: Instant, expected: &[Expected<'_>]) {
    let notices = fleet.notifications(receiver);
    let delivered: Vec<(f64, u32, String)> = notices
        .iter()
        .filter(|notice| notice.at >= since)
        .map(|notice| (notice.at.since(since).as_secs_f64(), notice.from.0, describe(notice)))
        .collect();
    let is_right = delivered.len() == expected.len()
        && delivered.iter().zip(expected).all(|((at, from, text), (when, who, what))| {
            when.contains(at) && from == who && text == what
        });
    assert!(is_right, "{receiver} got\n  {delivered:?}, and not\n  {expected:?}");
}

/// A configuration with this route and these receivers.
fn setup(route: &str, receivers: &str) -> String {
    format!("route: {{receiver: team, group_by: [alertname], {route}}}\nreceivers:\n{receivers}")
}

/// A receiver whose webhooks are at these hosts.
fn receiver(name: &str, hosts: &[&str]) -> String {
    let hooks: Vec<String> =
        hosts.iter().map(|host| format!("{{url: 'http://{host}/'}}")).collect();
    format!("- {{name: {name}, webhook_configs: [{}]}}\n", hooks.join(", "))
}

/// Returns a behaviour that responds with 200 after some seconds.
fn responds_after(seconds: f64) -> Behaviour {
    Behaviour::Responds {
        status: 200,
        headers: Vec::new(),
        after: Duration::from_secs_f64(seconds),
    }
}

/// Posts something to the first host.
fn request(fleet: &mut Fleet, target: &str, body: &Value) {
    let first = fleet.host(0);
    let response = fleet.world.request(first, "POST", target, body.to_string().as_bytes());
    assert_eq!(response.expect("it responds").status, 200);
}

// --- concurrency slots ---

/// The notifications of one webhook never wait for those of another.
#[test]
fn a_hanging_webhook_does_not_block_another() {
    let config = setup("repeat_interval: 4h", &receiver("team", &["dead", PAGER]));
    let mut fleet = Fleet::new(1, 1, &config).expect("it settles");
    fleet.world.receivers_mut().set_behaviour("dead", Behaviour::Hangs);
    let since = fleet.world.now();
    for group in 0..300 {
        fleet.post_all(&format!("Group{group}"), "a", Some(7200.0)).expect("posted");
    }
    fleet.run(40.0);
    let notices = fleet.notifications(PAGER);
    assert_eq!(notices.len(), 300, "all groups are notified after group_wait");
    let last = notices.iter().map(|notice| notice.at.since(since)).max().expect("300 notices");
    assert!(last <= Duration::from_secs(35), "{last:?}");
}

/// Groups whose notifications hang free their slots for the others, by the next flush at the
/// latest.
#[test]
fn groups_that_hang_do_not_starve_the_others() {
    let config = setup("group_wait: 30s, group_interval: 1m", &receiver("team", &[PAGER]));
    let mut fleet = Fleet::new(1, 1, &config).expect("it settles");
    fleet.world.receivers_mut().set_behaviour(PAGER, responds_after(0.1));
    fleet.world.receivers_mut().set_behaviour_for_body(
        PAGER,
        "\"alertname\":\"Stuck",
        Behaviour::Hangs,
    );
    let since = fleet.world.now();
    // Those that hang flush just before the others, each time.
    for (name, count) in [("Stuck", 100), ("Group", 200)] {
        let labels = |number: i32| json!({"labels": {"alertname": format!("{name}{number}")}});
        request(&mut fleet, "/api/v2/alerts", &(0..count).map(labels).collect());
        fleet.run(0.01);
    }
    // `group_wait` or `group_interval`, the longest flush, and the wait for a slot.
    fleet.world.run_until(since + Duration::from_secs(60 + 60 + 5));
    let mut delivered: Vec<String> = fleet.notifications(PAGER).iter().map(describe).collect();
    delivered.sort();
    let mut all: Vec<String> = (0..200).map(|number| format!("firing Group{number}/")).collect();
    all.sort();
    assert_eq!(delivered, all, "each once");
}

// --- peer waits and leases ---

/// Fires one alert in a cluster of two whose first member cannot deliver, and expects the second to
/// notify within the window `when`.
#[track_caller]
fn second_notifies(
    peer_timeout: &str,
    route: &str,
    when: RangeInclusive<f64>,
    fault: impl Fn(&mut Fleet),
) {
    let config = setup(route, &receiver("team", &[PAGER]));
    let flag = format!("--cluster.peer-timeout={peer_timeout}");
    let mut fleet = Fleet::with_flags(1, 2, &config, &[&flag]).expect("it settles");
    fault(&mut fleet);
    let since = fleet.world.now();
    fleet.post_all("Down", "a", Some(7200.0)).expect("posted");
    fleet.run(300.0);
    assert_delivered(&fleet, PAGER, since, &[(when, 1, "firing Down/a")]);
}

#[test]
fn the_second_member_notifies_when_flushes_are_shorter_than_the_peer_timeout() {
    for behaviour in [Behaviour::Refuses, Behaviour::responds(503), Behaviour::Hangs] {
        second_notifies("15s", "group_wait: 0s, group_interval: 10s", 15.0..=18.0, |fleet| {
            let first = fleet.host(0);
            fleet.world.receivers_mut().set_behaviour_for_host(
                first,
                PAGER,
                Some(behaviour.clone()),
            );
        });
    }
}

/// The first member takes the lease and dies.
#[test]
fn a_member_that_dies_with_the_lease_delays_by_one_peer_timeout() {
    let config = setup("group_wait: 0s, group_interval: 10s", &receiver("team", &[PAGER]));
    let mut fleet = Fleet::new(1, 2, &config).expect("it settles");
    let first = fleet.host(0);
    fleet.world.receivers_mut().set_behaviour_for_host(first, PAGER, Some(Behaviour::Hangs));
    let since = fleet.world.now();
    fleet.post_all("Down", "a", Some(7200.0)).expect("posted");
    fleet.run(20.0);
    fleet.world.kill(first);
    fleet.run(300.0);
    assert_delivered(&fleet, PAGER, since, &[(15.0..=30.0, 1, "firing Down/a")]);
}

#[test]
fn short_peer_timeouts_do_not_block_the_second_member() {
    for (peer_timeout, seconds) in [("1s", 1.0), ("500ms", 0.5), ("200ms", 0.2)] {
        let when = seconds..=2.0 * seconds + 0.5;
        let route = "group_wait: 0s, group_interval: 5m";
        second_notifies(peer_timeout, route, when.clone(), |fleet| {
            let first = fleet.host(0);
            fleet.world.kill(first);
        });
        second_notifies(peer_timeout, route, when, |fleet| {
            let first = fleet.host(0);
            fleet.world.receivers_mut().set_behaviour_for_host(
                first,
                PAGER,
                Some(Behaviour::Refuses),
            );
        });
    }
}

#[test]
fn short_peer_timeouts_lose_no_notification_after_an_outage() {
    for (peer_timeout, seconds) in [("1s", 1.0), ("500ms", 0.5), ("200ms", 0.2)] {
        let config = setup("group_wait: 0s, group_interval: 10s", &receiver("team", &[PAGER]));
        let flag = format!("--cluster.peer-timeout={peer_timeout}");
        let mut fleet = Fleet::with_flags(1, 2, &config, &[&flag]).expect("it settles");
        fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::Refuses);
        fleet.post_all("Down", "a", Some(7200.0)).expect("posted");
        fleet.run(65.0);
        fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::responds(200));
        let since = fleet.world.now();
        fleet.run(300.0);
        let delivered = fleet.notifications(PAGER);
        let texts: Vec<String> = delivered.iter().map(describe).collect();
        // The peer may learn too late of a lease that is shorter than a gossip tick.
        let times = if seconds < 0.4 { 1..=2 } else { 1..=1 };
        assert!(times.contains(&texts.len()), "peer-timeout {peer_timeout}: {texts:?}");
        assert!(texts.iter().all(|text| text == "firing Down/a"), "{texts:?}");
        // A tick, a flush in progress, and the peer waits of both members.
        let bound = Duration::from_secs_f64(10.0 + 10.0 + 4.0 * seconds + 1.0);
        assert!(delivered[0].at.since(since) <= bound, "{:?}", delivered[0].at.since(since));
    }
}

/// The second member flushes first, and defers while the first member is sending.
#[test]
fn a_released_lease_is_taken_over_immediately() {
    let config = setup("group_wait: 10s, group_interval: 5m", &receiver("team", &[PAGER]));
    let mut fleet = Fleet::new(1, 2, &config).expect("it settles");
    let first = fleet.host(0);
    let refusal =
        Behaviour::Responds { status: 400, headers: Vec::new(), after: Duration::from_secs(8) };
    fleet.world.receivers_mut().set_behaviour_for_host(first, PAGER, Some(refusal));
    let since = fleet.world.now();
    fleet.post(1, "Down", "a", Some(7200.0)).expect("posted");
    fleet.run(10.0);
    fleet.post(0, "Down", "a", Some(7200.0)).expect("posted");
    // The first member flushes after 20 s and gets a permanent error after 28 s.
    fleet.run(120.0);
    assert_delivered(&fleet, PAGER, since, &[(28.0..=30.0, 1, "firing Down/a")]);
}

// --- false resolutions ---

#[test]
fn a_restart_does_not_resolve_a_firing_alert() {
    for members in [1, 2] {
        for downtime in [240.0, 270.0, 300.0] {
            let mut fleet = Fleet::new(1, members, &config("5s", "30s", "4h")).expect("it settles");
            let all: Vec<usize> = (0..members as usize).collect();
            let mut sender = Sender::new(&fleet, &all);
            let since = fleet.world.now();
            sender.fire(&mut fleet, "Down", "a").expect("posted");
            // The next resend comes almost a minute after the start.
            sender.run(&mut fleet, 62.0).expect("posted");
            let first = fleet.host(0);
            fleet.world.kill(first);
            sender.run(&mut fleet, downtime).expect("posted");
            fleet.world.start(first).expect("it starts");
            sender.run(&mut fleet, 900.0).expect("posted");
            assert_delivered(&fleet, PAGER, since, &[(4.0..=7.0, 0, "firing Down/a")]);
        }
    }
}

/// An alert that resolved during downtime is notified when its sender posts the resolution.
#[test]
fn a_resolution_during_a_restart_is_notified_when_it_is_posted() {
    let mut fleet = Fleet::new(1, 1, &config("5s", "30s", "4h")).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 62.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.kill(first);
    sender.run(&mut fleet, 60.0).expect("the host is down");
    sender.end(&mut fleet, "Down", "a").expect("the host is down");
    sender.run(&mut fleet, 240.0).expect("the host is down");
    let since = fleet.world.now();
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 900.0).expect("posted");
    // The next resend is after 58 s; the group's next tick at most 30 s later.
    assert_delivered(&fleet, PAGER, since, &[(58.0..=90.0, 0, "resolved Down/a")]);
}

/// An alert that is no longer posted keeps firing for its validity period after the restart.
#[test]
fn an_alert_that_expired_during_a_restart_resolves_after_its_validity_period() {
    let mut fleet = Fleet::new(1, 1, &config("5s", "30s", "4h")).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 62.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.kill(first);
    fleet.run(300.0);
    let since = fleet.world.now();
    fleet.world.start(first).expect("it starts");
    fleet.run(900.0);
    assert_delivered(&fleet, PAGER, since, &[(240.0..=275.0, 0, "resolved Down/a")]);
}

/// Restored and never delivered: it is not held back until its sender says that it has resolved.
#[test]
fn an_alert_that_resolved_during_a_restart_is_delivered_and_then_resolved() {
    let mut fleet = Fleet::new(1, 1, &config("30s", "30s", "4h")).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    let since = fleet.world.now();
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 5.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.kill(first);
    sender.run(&mut fleet, 20.0).expect("the host is down");
    sender.end(&mut fleet, "Down", "a").expect("the host is down");
    sender.run(&mut fleet, 40.0).expect("the host is down");
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 900.0).expect("posted");
    let expected = [(65.0..=76.0, 0, "firing Down/a"), (120.0..=150.0, 0, "resolved Down/a")];
    assert_delivered(&fleet, PAGER, since, &expected);
}

// --- alerts that fire again ---

#[test]
fn a_new_episode_is_notified_after_a_kill_interrupted_the_resolution() {
    let mut fleet = Fleet::new(1, 1, &config("5s", "30s", "4h")).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 20.0).expect("posted");
    fleet.world.receivers_mut().set_behaviour(PAGER, responds_after(3.0));
    let since = fleet.world.now();
    sender.end(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 16.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.kill(first);
    sender.run(&mut fleet, 10.0).expect("the host is down");
    sender.fire(&mut fleet, "Down", "a").expect("the host is down");
    sender.run(&mut fleet, 5.0).expect("the host is down");
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 300.0).expect("posted");
    // The next resend is 9 s after the start, the group's next tick at most 30 s later.
    let expected = [(14.0..=16.0, 0, "resolved Down/a"), (31.0..=75.0, 0, "firing Down/a")];
    assert_delivered(&fleet, PAGER, since, &expected);
}

/// The receiver accepted the firing notification, but the process died before the response.
#[test]
fn the_resolution_is_sent_after_a_kill_interrupted_the_firing_notification() {
    let mut fleet = Fleet::new(1, 1, &config("5s", "30s", "4h")).expect("it settles");
    fleet.world.receivers_mut().set_behaviour(PAGER, responds_after(3.0));
    let mut sender = Sender::new(&fleet, &[0]);
    let since = fleet.world.now();
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 6.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.kill(first);
    sender.run(&mut fleet, 10.0).expect("the host is down");
    sender.end(&mut fleet, "Down", "a").expect("the host is down");
    sender.run(&mut fleet, 40.0).expect("the host is down");
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 300.0).expect("posted");
    // The first request got no response, so the alert is still owed.
    let expected = [
        (4.0..=7.0, 0, "firing Down/a"),
        (56.0..=67.0, 0, "firing Down/a"),
        (60.0..=95.0, 0, "resolved Down/a"),
    ];
    assert_delivered(&fleet, PAGER, since, &expected);
}

#[test]
fn a_shutdown_with_a_resolution_in_flight_sends_it_once() {
    for members in [1, 2] {
        let mut fleet = Fleet::new(1, members, &config("5s", "30s", "4h")).expect("it settles");
        let all: Vec<usize> = (0..members as usize).collect();
        let mut sender = Sender::new(&fleet, &all);
        sender.fire(&mut fleet, "Down", "a").expect("posted");
        sender.run(&mut fleet, 20.0).expect("posted");
        fleet.world.receivers_mut().set_behaviour(PAGER, responds_after(3.0));
        let since = fleet.world.now();
        sender.end(&mut fleet, "Down", "a").expect("posted");
        sender.run(&mut fleet, 16.0).expect("posted");
        let first = fleet.host(0);
        fleet.world.stop(first).expect("it ends");
        sender.run(&mut fleet, 10.0).expect("the host is down");
        fleet.world.start(first).expect("it starts");
        sender.run(&mut fleet, 300.0).expect("posted");
        assert_delivered(&fleet, PAGER, since, &[(14.0..=16.0, 0, "resolved Down/a")]);
    }
}

// --- muting ---

#[test]
fn every_resolution_is_sent_with_resolve_muted() {
    let config = setup(
        "group_wait: 5s, group_interval: 30s",
        "- {name: team, resolve_muted: true, webhook_configs: [{url: 'http://pager/'}]}\n",
    );
    let mut fleet = Fleet::new(1, 1, &config).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    let since = fleet.world.now();
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.fire(&mut fleet, "Down", "b").expect("posted");
    sender.run(&mut fleet, 20.0).expect("posted");
    fleet.silence_label(0, ("instance", "b"), 7200.0).expect("made");
    sender.end(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 30.0).expect("posted");
    sender.end(&mut fleet, "Down", "b").expect("posted");
    sender.run(&mut fleet, 300.0).expect("posted");
    let expected = [
        (4.0..=7.0, 0, "firing Down/a, firing Down/b"),
        (34.0..=37.0, 0, "resolved Down/a"),
        (64.0..=67.0, 0, "resolved Down/b"),
    ];
    assert_delivered(&fleet, PAGER, since, &expected);
}

// --- restarts ---

/// The alert is older than the process, so it waits for the warm-up at most.
#[test]
fn a_corrected_address_is_used_at_once_after_a_restart() {
    let config = |host| setup("group_wait: 5s, group_interval: 5m", &receiver("team", &[host]));
    let mut fleet = Fleet::new(1, 1, &config("nobody")).expect("it settles");
    fleet.world.receivers_mut().set_behaviour("nobody", Behaviour::Refuses);
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 65.0).expect("posted");
    let (since, first) = (fleet.world.now(), fleet.host(0));
    fleet.world.stop(first).expect("it ends");
    fleet.world.write_config(first, &config(PAGER));
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 200.0).expect("posted");
    assert_delivered(&fleet, PAGER, since, &[(0.0..=75.0, 0, "firing Down/a")]);
}

#[test]
fn a_silence_that_expired_during_a_restart_releases_its_alerts_immediately() {
    let mut fleet = Fleet::new(1, 1, &config("5s", "5m", "4h")).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    fleet.silence(0, "Down", 60.0).expect("made");
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 50.0).expect("posted");
    let first = fleet.host(0);
    fleet.world.stop(first).expect("it ends");
    sender.run(&mut fleet, 20.0).expect("the host is down");
    let since = fleet.world.now();
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 600.0).expect("posted");
    assert_delivered(&fleet, PAGER, since, &[(0.0..=75.0, 0, "firing Down/a")]);
}

// --- ticks ---

/// The first flush waits for the start delay; the second comes one interval after it.
#[test]
fn ticks_are_spaced_from_the_first_flush_after_the_start_delay() {
    let mut fleet = Fleet::unsettled(1, 1, |_| HostSpec {
        flags: vec!["--dispatch.start-delay=30s".into(), "--dispatch.warm-up=0s".into()],
        ..HostSpec::new(config("0s", "30s", "4h"))
    })
    .expect("it starts");
    let since = fleet.world.now();
    let mut sender = Sender::new(&fleet, &[0]);
    fleet.run(0.2);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 29.9).expect("posted");
    sender.fire(&mut fleet, "Down", "b").expect("posted");
    sender.run(&mut fleet, 120.0).expect("posted");
    let expected =
        [(30.0..=30.05, 0, "firing Down/a"), (60.0..=60.5, 0, "firing Down/a, firing Down/b")];
    assert_delivered(&fleet, PAGER, since, &expected);
}

// --- members that know different alerts ---

#[test]
fn members_with_different_alerts_of_a_group_notify_each_once() {
    let mut fleet = Fleet::new(1, 2, &config("5s", "30s", "4h")).expect("it settles");
    let mut senders = [Sender::new(&fleet, &[0]), Sender::new(&fleet, &[1])];
    for (sender, instance) in senders.iter_mut().zip(["a", "b"]) {
        sender.fire(&mut fleet, "Down", instance).expect("posted");
    }
    run_both(&mut fleet, &mut senders, 3600.0);
    for alert in ["Down/a", "Down/b"] {
        let notices = fleet.notifications(PAGER);
        let delivered = notices.iter().filter(|it| it.firing.iter().any(|firing| firing == alert));
        assert_eq!(
            delivered.count(),
            1,
            "{alert}: {:?}",
            notices.iter().map(describe).collect::<Vec<_>>()
        );
    }
}

/// Runs the world while two senders post.
fn run_both(fleet: &mut Fleet, senders: &mut [Sender; 2], seconds: f64) {
    let steps = (seconds / 10.0) as u32;
    for _ in 0..steps {
        let [first, second] = &mut *senders;
        first.run(fleet, 5.0).expect("posted");
        second.run(fleet, 5.0).expect("posted");
    }
}

/// The alert expires at a member that gets no more posts, while it still fires at the other.
/// Another webhook of the receiver hangs, so that the group retries at each interval.
#[test]
fn a_member_that_gets_no_posts_leaves_the_alert_to_its_peer() {
    let config = setup("group_wait: 5s, group_interval: 30s", &receiver("team", &[PAGER, "dead"]));
    let mut fleet = Fleet::new(1, 2, &config).expect("it settles");
    fleet.world.receivers_mut().set_behaviour("dead", Behaviour::Hangs);
    let mut senders = [Sender::new(&fleet, &[0]), Sender::new(&fleet, &[1])];
    for sender in &mut senders {
        sender.fire(&mut fleet, "Down", "a").expect("posted");
    }
    run_both(&mut fleet, &mut senders, 60.0);
    let [_, second_sender] = &mut senders;
    second_sender.run(&mut fleet, 1800.0).expect("posted");
    let delivered: Vec<String> = fleet.notifications(PAGER).iter().map(describe).collect();
    assert_eq!(delivered, ["firing Down/a"]);
}

/// The sender repeats the resolution for 15 minutes, while the group keeps firing.
#[test]
fn a_repeated_resolution_is_notified_once() {
    for members in [1, 2] {
        let mut fleet = Fleet::new(1, members, &config("5s", "30s", "4h")).expect("it settles");
        let all: Vec<usize> = (0..members as usize).collect();
        let mut sender = Sender::new(&fleet, &all);
        sender.fire(&mut fleet, "Down", "a").expect("posted");
        sender.fire(&mut fleet, "Down", "b").expect("posted");
        sender.run(&mut fleet, 20.0).expect("posted");
        sender.end(&mut fleet, "Down", "a").expect("posted");
        // New alerts cause notifications, none of which may repeat the resolution.
        for joins in ["c", "d", "e"] {
            sender.run(&mut fleet, 130.0).expect("posted");
            sender.fire(&mut fleet, "Down", joins).expect("posted");
        }
        sender.run(&mut fleet, 1200.0).expect("posted");
        let notices = fleet.notifications(PAGER);
        let delivered =
            notices.iter().filter(|it| it.resolved.iter().any(|alert| alert == "Down/a"));
        assert_eq!(delivered.count(), 1, "{:?}", notices.iter().map(describe).collect::<Vec<_>>());
    }
}

/// Another member notified last, with its own alert, and its log entry carries the first alert
/// over.
#[test]
fn a_resolution_known_to_one_member_is_sent_after_a_peer_notified() {
    let mut fleet = Fleet::new(1, 2, &config("5s", "30s", "4h")).expect("it settles");
    let mut senders = [Sender::new(&fleet, &[0]), Sender::new(&fleet, &[1])];
    senders[0].fire(&mut fleet, "Down", "a").expect("posted");
    run_both(&mut fleet, &mut senders, 60.0);
    senders[1].fire(&mut fleet, "Down", "b").expect("posted");
    run_both(&mut fleet, &mut senders, 120.0);
    let since = fleet.world.now();
    senders[0].end(&mut fleet, "Down", "a").expect("posted");
    run_both(&mut fleet, &mut senders, 300.0);
    // That notification resolves the whole group at the receiver.
    let expected = [(0.0..=35.0, 0, "resolved Down/a"), (0.0..=80.0, 1, "firing Down/b")];
    assert_delivered(&fleet, PAGER, since, &expected);
}

/// The member that notified dies as soon as the new member is ready to notify.
#[test]
fn a_member_that_joins_during_a_notification_does_not_repeat_it() {
    let config = config("5s", "30s", "4h");
    for tenths in 0..12 {
        let mut fleet = Fleet::with_flags(1, 2, &config, &[]).expect("it settles");
        let mut sender = Sender::new(&fleet, &[0, 1]);
        let since = fleet.world.now();
        fleet.world.kill(fleet.host(1));
        sender.fire(&mut fleet, "Down", "a").expect("posted");
        fleet.run(4.4 + f64::from(tenths) / 10.0);
        fleet.world.start(fleet.host(1)).expect("it starts");
        sender.run(&mut fleet, 20.0).expect("posted");
        fleet.world.kill(fleet.host(0));
        sender.run(&mut fleet, 400.0).expect("posted");
        assert_delivered(&fleet, PAGER, since, &[(4.0..=7.0, 0, "firing Down/a")]);
    }
}

/// One member's delivery is unconfirmed, and the other's confirmed delivery takes precedence.
#[test]
fn an_unconfirmed_attempt_of_a_peer_does_not_repeat_a_delivery() {
    let mut fleet = Fleet::new(1, 2, &config("5s", "30s", "4h")).expect("it settles");
    let second = fleet.host(1);
    fleet.world.receivers_mut().set_behaviour_for_host(second, PAGER, Some(Behaviour::Hangs));
    fleet.cut(&[1]);
    let since = fleet.world.now();
    let mut sender = Sender::new(&fleet, &[0, 1]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 70.0).expect("posted");
    fleet.world.network.heal();
    sender.run(&mut fleet, 600.0).expect("posted");
    assert_delivered(&fleet, PAGER, since, &[(4.0..=7.0, 0, "firing Down/a")]);
}

/// Log entries normally last for two repeat intervals, which is too short while repeats fail.
#[test]
fn a_member_that_starts_during_a_receiver_outage_learns_old_log_entries() {
    let mut fleet = Fleet::new(1, 2, &config("5s", "30s", "1m")).expect("it settles");
    let first = fleet.host(0);
    let second = fleet.host(1);
    fleet.world.kill(second);
    let mut sender = Sender::new(&fleet, &[0, 1]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 20.0).expect("posted");
    fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::responds(503));
    let since = fleet.world.now();
    sender.run(&mut fleet, 400.0).expect("posted");
    fleet.world.start(second).expect("it starts");
    sender.run(&mut fleet, 60.0).expect("posted");
    fleet.world.kill(first);
    sender.end(&mut fleet, "Down", "a").expect("posted");
    fleet.world.receivers_mut().set_behaviour(PAGER, Behaviour::responds(200));
    sender.run(&mut fleet, 200.0).expect("posted");
    assert_delivered(&fleet, PAGER, since, &[(460.0..=530.0, 1, "resolved Down/a")]);
}

/// Both members sent the resolution during a partition, and the surviving one also sent the next
/// episode.
#[test]
fn a_restart_does_not_resolve_an_episode_that_began_during_a_partition() {
    let flags = ["--dispatch.warm-up=0s"];
    let mut fleet = Fleet::with_flags(1, 2, &config("5s", "30s", "4h"), &flags).expect("it starts");
    fleet.settle(2, Duration::from_secs(60)).expect("it settles");
    let mut senders = [Sender::new(&fleet, &[0]), Sender::new(&fleet, &[1])];
    for sender in &mut senders {
        sender.fire(&mut fleet, "Down", "a").expect("posted");
        fleet.run(1.0);
    }
    run_both(&mut fleet, &mut senders, 20.0);
    fleet.cut(&[0]);
    for sender in &mut senders {
        sender.end(&mut fleet, "Down", "a").expect("posted");
    }
    run_both(&mut fleet, &mut senders, 50.0);
    fleet.world.kill(fleet.host(0));
    let [_, second_sender] = &mut senders;
    second_sender.fire(&mut fleet, "Down", "a").expect("posted");
    second_sender.run(&mut fleet, 20.0).expect("posted");
    fleet.world.network.heal();
    fleet.world.start(fleet.host(0)).expect("it starts");
    second_sender.run(&mut fleet, 100.0).expect("posted");
    let delivered: Vec<String> = fleet.notifications(PAGER).iter().map(describe).collect();
    let apart = ["firing Down/a", "resolved Down/a", "resolved Down/a", "firing Down/a"];
    assert_eq!(delivered[..4], apart);
    // It is unknown which of the two the receiver got last, so the firing alert is sent again.
    assert_eq!(delivered[4..], ["firing Down/a"]);
}

// --- regrouping after a restart ---

/// Restarts with another configuration while a notified alert fires, and then resolves the alert.
/// Returns the notifications since the restart.
fn delivered_after_a_restart_with(new: &dyn Fn(&str) -> String) -> Vec<String> {
    let old = config("5s", "30s", "4h");
    let new = new(&old);
    assert_ne!(new, old);
    let mut fleet = Fleet::new(1, 1, &old).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 20.0).expect("posted");
    let before = fleet.notifications(PAGER).len();
    assert_eq!(before, 1);
    let first = fleet.host(0);
    fleet.world.stop(first).expect("it ends");
    fleet.world.write_config(first, &new);
    fleet.world.start(first).expect("it starts");
    sender.run(&mut fleet, 300.0).expect("posted");
    sender.end(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 300.0).expect("posted");
    fleet.notifications(PAGER)[before..].iter().map(describe).collect()
}

#[test]
fn a_route_that_is_rewritten_during_a_restart_repeats_nothing() {
    let routed = |old: &str| {
        old.replace("receivers:", "  routes: [{matchers: [alertname=Down]}]\nreceivers:")
    };
    assert_eq!(delivered_after_a_restart_with(&routed), ["resolved Down/a"]);
}

/// The group is a different one, so its first notification is not a duplicate.
#[test]
fn an_alert_that_is_regrouped_during_a_restart_sends_its_resolution() {
    let regrouped = |old: &str| old.replace("[alertname]", "[alertname, instance]");
    assert_eq!(delivered_after_a_restart_with(&regrouped), ["firing Down/a", "resolved Down/a"]);
}

#[test]
fn a_resolution_just_before_regrouping_is_sent() {
    let old = config("5s", "30s", "4h");
    let mut fleet = Fleet::new(1, 1, &old).expect("it settles");
    let mut sender = Sender::new(&fleet, &[0]);
    sender.fire(&mut fleet, "Down", "a").expect("posted");
    sender.run(&mut fleet, 20.0).expect("posted");
    let since = fleet.world.now();
    sender.end(&mut fleet, "Down", "a").expect("posted");
    fleet.reload(&old.replace("[alertname]", "[alertname, instance]")).expect("a good one");
    sender.run(&mut fleet, 300.0).expect("posted");
    assert_delivered(&fleet, PAGER, since, &[(0.0..=35.0, 0, "resolved Down/a")]);
}
