//! A cluster on a faulty network: a site that returns, a firewall for TCP, and wrong clocks.

use std::time::Duration;

use campana_model::silence::Silence;
use campana_sim_world::Behaviour;
use serde_json::json;

use super::{DAY, HOUR, Test, config, responds};

const INCIDENTS: usize = 10;

impl Test {
    /// Sets how the pager responds to the first member.
    fn set_uplink(&mut self, behaviour: Behaviour) {
        let host = self.fleet.host(0);
        self.fleet.world.receivers_mut().set_behaviour_for_host(host, "pager", Some(behaviour));
    }

    /// Returns the seconds at which the first member has delivered a page that contains `name`.
    fn pages_of_first(&self, name: &str) -> Vec<u64> {
        let all = self.fleet.notifications("pager");
        let own = all.iter().filter(|notification| notification.from == self.fleet.host(0));
        let pages = own.map(|notification| self.describe(notification));
        pages.filter(|(_, text)| text.contains(&format!("+{name}"))).map(|(at, _)| at).collect()
    }

    /// Cuts off the first member at a second, and lets incidents begin and end without it.
    fn lose_site(&mut self, second: f64, prefix: &str, uplink: Behaviour) {
        self.until(second);
        self.fleet.cut(&[0]);
        self.set_uplink(uplink);
        for (at, ends) in [(second + 30.0, DAY), (second + 60.0, second + 60.0)] {
            for number in 0..INCIDENTS {
                self.post_at(at, &format!("{prefix}{number}/a"), second + 30.0, ends);
            }
        }
    }

    fn silence_at(&self, member: usize, id: &str) -> Silence {
        let node = self.fleet.world.node(self.fleet.host(member)).expect("it runs");
        Silence::clone(node.snapshot().view().silences.get(id).expect("it is known"))
    }

    /// Returns the messages of a member's log that contain a text.
    pub(super) fn logged(&self, member: usize, text: &str) -> Vec<String> {
        let events = self.fleet.world.log(self.fleet.host(member)).iter();
        events.map(|(_, event)| format!("{event:?}")).filter(|line| line.contains(text)).collect()
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_site_that_returns_does_not_replay_its_backlog() {
    for members in [2, 3] {
        for gossip_lag in [0.0, 3.0] {
            let mut test = Test::new(members, &config("group_interval: 30s", ""), &[]);
            for (begins, prefix) in [(0.0, "First"), (604.0, "Second")] {
                test.lose_site(begins, prefix, responds(503, None, 0.0));
                test.until(begins + 201.0);
                test.set_uplink(responds(200, None, 0.0));
                test.until(begins + 201.0 + gossip_lag);
                test.fleet.world.network.heal();
                test.until(begins + 600.0);
                let stale = test.pages_of_first(prefix);
                assert!(stale.len() <= 1, "{members}, {gossip_lag}, {prefix}: {stale:?}");
            }
        }
    }
}

#[test]
fn only_resolved_pages_wait_for_missing_peers_and_only_once() {
    let mut test = Test::new(2, &config("group_interval: 30s", ""), &[]);
    test.kill(1);
    test.lose_site(0.0, "Over", responds(503, None, 0.0));
    for number in 0..INCIDENTS {
        test.post_at(70.0, &format!("Firing{number}/a"), 70.0, DAY);
    }
    test.until(200.0);
    test.set_uplink(responds(200, None, 0.0));
    test.until(300.0);
    let (firing, over) = (test.pages_of_first("Firing"), test.pages_of_first("Over"));
    assert!(firing.len() == INCIDENTS && firing.iter().all(|at| *at <= 203), "{firing:?}");
    assert!(
        over.len() == INCIDENTS && over[1..].iter().all(|at| (215..=218).contains(at)),
        "{over:?}"
    );

    test.lose_site(300.0, "Again", responds(503, None, 0.0));
    test.until(500.0);
    test.set_uplink(responds(200, None, 0.0));
    test.until(600.0);
    let again = test.pages_of_first("Again");
    assert!(again.len() == INCIDENTS && again.iter().all(|at| *at <= 503), "{again:?}");
}

#[test]
fn a_flaky_local_receiver_does_not_use_up_the_wait_of_another() {
    let route = "group_interval: 30s, routes: [{matchers: [alertname=Local], receiver: local}]";
    let local = "- {name: local, webhook_configs: [{url: 'http://local/'}]}";
    let mut test = Test::new(2, &config(route, local), &[]);
    test.lose_site(0.0, "Over", responds(503, None, 0.0));
    test.set("local", responds(503, None, 0.0));
    test.post_at(100.0, "Local/a", 100.0, DAY);
    test.until(103.0);
    test.set("local", responds(200, None, 0.0));
    test.until(201.0);
    test.set_uplink(responds(200, None, 0.0));
    test.until(204.0);
    test.fleet.world.network.heal();
    test.until(600.0);
    assert_eq!(test.pages_of_first("Over").len(), 1);
}

#[test]
fn a_server_without_peers_sends_its_backlog_at_once() {
    let mut test = Test::new(1, &config("group_interval: 30s", ""), &[]);
    test.lose_site(0.0, "Over", responds(503, None, 0.0));
    test.until(200.0);
    test.set_uplink(responds(200, None, 0.0));
    test.until(203.0);
    assert_eq!(test.pages_of_first("Over").len(), INCIDENTS);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_burst_is_deduplicated_without_tcp() {
    for (members, groups) in [(2, 40), (3, 40), (3, 1000)] {
        let mut test = Test::new(members, &config("", ""), &[]);
        test.fleet.world.network.drops_streams = true;
        for (second, prefix) in [(0.0, "First"), (100.0, "Second")] {
            test.until(second);
            for member in 0..members as usize {
                test.post_groups(member, prefix, groups, "warning");
            }
        }
        test.until(200.0);
        assert_eq!(test.alerts("pager").len(), 2 * groups, "{members} members");
    }
}

#[test]
fn large_groups_are_deduplicated_on_a_path_that_drops_large_packets() {
    let mut test = Test::new(3, &config("", ""), &[]);
    test.fleet.world.network.drops_streams = true;
    test.fleet.world.network.packet_bytes_max = 1172;
    for (second, size) in [(200.0, 12), (300.0, 18), (400.0, 24), (500.0, 30)] {
        test.until(second);
        let labels = |number| json!({"alertname": format!("Rack{size}-{}", number % 4), "instance": format!("{number}")});
        let labels = Vec::from_iter((0..4 * size).map(labels));
        (0..3).for_each(|member| test.post_labels(member, &labels, second, HOUR));
    }
    test.until(600.0);
    assert_eq!(test.alerts("pager").len(), 16);
}

#[test]
#[ignore = "needs an optimized build"]
fn a_silence_that_is_expired_at_a_fast_clock_ends_everywhere() {
    // By the fast clock, the short silence has ended already.
    for (ahead, lasts) in [(180, DAY), (7200, DAY), (7200, HOUR)] {
        let mut test = Test::new(3, &config("", ""), &[]);
        let fast = test.fleet.host(2);
        test.fleet.world.clock_mut(fast).forward(Duration::from_secs(ahead));
        let silence = test.fleet.silence(0, "A", lasts).expect("it is valid");
        test.post_at(5.0, "A/a", 5.0, HOUR);
        test.until(60.0);
        let muted = test.alerts("pager");
        test.fleet.expire(2, &silence).expect("it is known");
        test.until(90.0);
        assert_eq!((muted.len(), test.alerts("pager").len()), (0, 1), "{ahead}, {lasts}");
        let status = test.get(&format!("/api/v2/silence/{silence}"));
        assert!(status.contains(r#""state":"expired""#), "{status}");
        // The original replaces the provisional version when the clock gets there.
        test.until(ahead as f64 + 300.0);
        let [right, fast] = [0, 2].map(|member| test.silence_at(member, &silence));
        assert_eq!(right, fast, "{ahead}, {lasts}");
    }
}

#[test]
fn an_expiry_ends_a_silence_among_three_different_clocks() {
    let mut test = Test::new(3, &config("", ""), &[]);
    let [middle, fast] = [1, 2].map(|member| test.fleet.host(member));
    test.fleet.world.clock_mut(middle).forward(Duration::from_secs(3600));
    test.fleet.world.clock_mut(fast).forward(Duration::from_secs(7200));
    // Each round has other times, and so another order of the provisional versions.
    for round in 1..=20 {
        let silence = test.fleet.silence(0, "A", DAY).expect("it is valid");
        test.until(f64::from(round) * 100.0 - 90.3);
        test.fleet.expire(2, &silence).expect("it is known");
        test.until(f64::from(round) * 100.0);
        for member in 0..3 {
            let now = test.fleet.world.wall(test.fleet.host(member));
            assert!(test.silence_at(member, &silence).ends_at <= now, "{round}, {member}");
        }
    }
}

#[test]
fn expiring_a_silence_that_has_ended_adds_nothing_to_the_history_of_a_peer() {
    let mut test = Test::new(2, &config("", ""), &[]);
    let silence = test.fleet.silence(1, "A", 30.0).expect("it is valid");
    test.until(60.0);
    let mentions = |test: &mut Test| test.get("/api/v2/history").matches(&*silence).count();
    let before = mentions(&mut test);
    test.fleet.expire(1, &silence).expect("it is known");
    test.until(120.0);
    assert!(before > 0);
    assert_eq!(mentions(&mut test), before);
}

#[test]
fn a_slow_clock_follows_an_expiry_and_changes_nothing_at_the_others() {
    let mut test = Test::new(2, &config("", ""), &[]);
    let slow = test.fleet.host(1);
    test.fleet.world.clock_mut(slow).back(Duration::from_secs(600));
    let silence = test.fleet.silence(0, "A", DAY).expect("it is valid");
    test.until(60.0);
    let starts_at = test.silence_at(0, &silence).starts_at;
    assert_eq!(test.silence_at(1, &silence).starts_at, starts_at, "a start is never moved");
    test.fleet.expire(0, &silence).expect("it is known");
    let expired = test.silence_at(0, &silence);
    for second in [70.0, 620.0, 1200.0] {
        test.until(second);
        assert_eq!(test.silence_at(0, &silence), expired);
        assert!(test.silence_at(1, &silence).ends_at <= test.fleet.world.wall(slow), "{second}");
    }
}

#[test]
fn a_wrong_clock_is_reported_once_and_until_it_is_right() {
    const GAUGE: &str = "campana_cluster_clock_offset_seconds{";
    let offset = |test: &mut Test| {
        let metrics = test.get("/metrics");
        let line = metrics.lines().find(|line| line.starts_with(GAUGE)).expect("it is measured");
        line.rsplit(' ').next().and_then(|value| value.parse::<f64>().ok()).expect("a number")
    };
    let mut test = Test::new(2, &config("", ""), &[]);
    let peer = test.fleet.host(1);
    test.fleet.world.clock_mut(peer).forward(Duration::from_secs(25));
    test.until(200.0);
    assert!((offset(&mut test) - 25.0).abs() < 1.0);
    assert_eq!(test.logged(0, "PeerClock"), [""; 0]);

    test.fleet.world.clock_mut(peer).back(Duration::from_secs(145));
    test.until(1200.0);
    assert!((offset(&mut test) + 120.0).abs() < 1.0);
    assert!(test.get("/status").contains("clock is 2 minutes behind"));
    assert!(test.get("/status").contains("<h1>The clock of member "));
    assert_eq!([0, 1].map(|member| test.logged(member, "PeerClockDiffers").len()), [1, 1]);

    test.fleet.world.clock_mut(peer).forward(Duration::from_secs(120));
    test.until(1400.0);
    assert!(!test.get("/status").contains("clock is"));
    assert_eq!(test.logged(0, "PeerClockAgrees").len(), 1);
}

#[test]
fn a_member_that_is_lost_and_returns_is_logged_once_each() {
    let mut test = Test::new(3, &config("", ""), &[]);
    let count = |test: &Test| ["MemberFailed", "MemberReturned"].map(|it| test.logged(0, it).len());
    test.fleet.cut(&[2]);
    test.until(1200.0);
    assert_eq!(count(&test), [1, 0]);
    test.fleet.world.network.heal();
    test.until(2400.0);
    assert_eq!(count(&test), [1, 1]);
}
