//! A member that misses posts, or returns from an outage, pages nobody in vain
//! (docs/reference/delivery.md).

use campana_config::join_extensions;
use campana_sim_world::Behaviour;

use super::{DAY, HOUR, Test, config, responds};

/// Posts `A/a` every four minutes, without times. The members in `missing` get none in a period.
fn lapse(config: &str, missing: &[usize], period: std::ops::Range<u32>) -> Test {
    let mut test = Test::new(2, config, &[]);
    for second in (0..=1920).step_by(240) {
        let gets_post = |member: &usize| !(missing.contains(member) && period.contains(&second));
        test.post_untimed(second.into(), &Vec::from_iter((0..2).filter(gets_post)), "A/a");
    }
    test
}

#[test]
fn an_alert_that_lapses_at_one_member_is_no_second_outage() {
    for member in [0, 1] {
        for period in [240..241, 240..1500] {
            let mut test = lapse(&config("group_interval: 20s", ""), &[member], period.clone());
            test.until(HOUR);
            assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{member}, {period:?}");
            assert_eq!(test.delivered("pager")[1].0, 2221, "{member}, {period:?}");
        }
    }
}

#[test]
fn an_alert_that_lapses_at_all_members_is_a_second_outage() {
    let test = lapse(&config("group_interval: 20s", ""), &[0, 1], 240..241);
    test.assert_delivered("pager", &[(1, "+A/a"), (301, "-A/a"), (481, "+A/a")]);
}

#[test]
fn a_peer_that_has_kept_an_alert_is_no_evidence_once_it_is_gone_or_lets_it_lapse() {
    for is_killed in [true, false] {
        let mut test = Test::new(2, &config("group_interval: 20s", ""), &[]);
        test.post_untimed(0.0, &[0, 1], "A/a");
        test.post_untimed(240.0, &[1], "A/a");
        test.until(330.0);
        if is_killed {
            test.kill(1);
        }
        test.post_untimed(if is_killed { 480.0 } else { 600.0 }, &[0], "A/a");
        test.until(700.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a"], "{is_killed}");
    }
}

#[test]
fn an_acknowledgement_outlasts_a_lapse_at_one_member() {
    let mut test = Test::new(2, &site_config(), &[]);
    test.post_untimed(0.0, &[0, 1], "A/a");
    test.post_untimed(20.0, &[0, 1], "A/a");
    test.acknowledge(1, "8h");
    test.post_untimed(260.0, &[1], "A/a");
    for second in [500.0, 740.0] {
        test.post_untimed(second, &[0, 1], "A/a");
    }
    test.assert_delivered("lead", &[]);
}

/// Returns a configuration in which `A` escalates, with the heartbeats `job` and `watchdog`.
fn site_config() -> String {
    let route = "routes: [{matchers: [alertname=Watchdog], receiver: nobody}, \
                 {matchers: [alertname=HeartbeatMissing], group_by: [instance]}]";
    let receivers = "- {name: lead, webhook_configs: [{url: 'http://lead/'}]}\n- name: nobody";
    let extensions = "
escalations: [{receiver: team, matchers: [alertname=A], steps: [{after: 2m, receiver: lead}]}]
heartbeats:
- {name: job, timeout: 3m, labels: {instance: job}}
- {name: watchdog, matchers: [alertname=Watchdog], timeout: 5m, labels: {instance: watchdog}}";
    let main = config(&format!("group_interval: 60s, {route}"), receivers);
    let joined = join_extensions(main.as_bytes(), "extensions.yml", extensions.as_bytes());
    String::from_utf8(joined).expect("UTF-8")
}

/// An outage of the first member's site, from second 30 to 630.
struct Site {
    test: Test,
    gets_alerts: bool,
    is_down: bool,
}

impl Site {
    fn new(gets_alerts: bool) -> Self {
        Self { test: Test::new(3, &site_config(), &[]), gets_alerts, is_down: false }
    }

    fn set_uplink(&mut self, behaviour: &Behaviour) {
        let host = self.test.fleet.host(0);
        for receiver in ["pager", "lead"] {
            let receivers = self.test.fleet.world.receivers_mut();
            receivers.set_behaviour_for_host(host, receiver, Some(behaviour.clone()));
        }
    }

    /// Posts the alerts and the beats of a second. The job reaches the second member.
    fn post(&mut self, second: f64) {
        self.test.until(second);
        for member in usize::from(self.is_down && !self.gets_alerts)..3 {
            for name in ["A/a", "Watchdog/a"] {
                self.test.post(member, name, 0.0, second + 240.0);
            }
        }
        assert_eq!(self.test.send(1, "POST", "/api/v2/heartbeats/job", "").0, 200);
    }

    /// Plays the outage, in which `A` fires and is acknowledged at the peers.
    fn lose(&mut self, uplink: &Behaviour) {
        self.post(0.0);
        self.test.until(30.0);
        self.test.fleet.cut(&[0]);
        self.set_uplink(uplink);
        self.is_down = true;
        self.test.acknowledge(1, "8h");
        for second in (60..=600).step_by(60) {
            self.post(second.into());
        }
        self.test.until(630.0);
        self.is_down = false;
    }

    /// Returns the pages that the first member has delivered since its return.
    fn pages(&self, receiver: &str) -> Vec<(u64, String)> {
        let fleet = &self.test.fleet;
        let all = fleet.notifications(receiver).into_iter();
        let own = all.filter(|sent| sent.from == fleet.host(0) && !sent.firing.is_empty());
        own.map(|sent| self.test.describe(&sent)).filter(|(at, _)| *at >= 630).collect()
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_site_that_returns_sends_no_acknowledged_step_and_no_healthy_heartbeat() {
    for gets_alerts in [true, false] {
        for uplink in [responds(503, None, 0.0), Behaviour::Refuses] {
            // Nothing can stop a retry that has dialed the peers just before their return.
            for (receivers_lag, pages_max) in [(0.0, 1), (1.5, 0)] {
                let mut site = Site::new(gets_alerts);
                site.lose(&uplink);
                site.test.fleet.world.network.heal();
                site.test.until(630.0 + receivers_lag);
                site.set_uplink(&responds(200, None, 0.0));
                for second in (632..=900).step_by(60) {
                    site.post(second.into());
                }
                let mut pages = site.pages("lead");
                pages
                    .extend(site.pages("pager").into_iter().filter(|(_, alerts)| alerts != "+A/a"));
                let case = format!("{gets_alerts}, {uplink:?}, {receivers_lag}");
                assert!(pages.len() <= pages_max, "{case}: {pages:?}");
            }
        }
    }
}

#[test]
fn steps_and_heartbeats_wait_for_peers_that_return_later_but_for_15_seconds_at_most() {
    for peers_return in [true, false] {
        let mut site = Site::new(true);
        site.lose(&responds(503, None, 0.0));
        // This page is the first success, and does not wait.
        let receivers = site.test.fleet.world.receivers_mut();
        receivers.set_behaviour_for_body("pager", "Real", responds(200, None, 0.0));
        site.test.post(0, "Real/a", 0.0, DAY);
        site.test.until(630.5);
        site.set_uplink(&responds(200, None, 0.0));
        site.test.until(635.0);
        if peers_return {
            site.test.fleet.world.network.heal();
        }
        site.post(660.0);
        let pages = [site.pages("pager"), site.pages("lead")].concat();
        assert_eq!(pages[0].1, "+Real/a");
        let later = Vec::from_iter(pages[1..].iter().map(|(at, alerts)| (*at >= 645, &**alerts)));
        let expected = [(true, "+HeartbeatMissing/job"), (true, "+A/a")];
        assert_eq!(later, if peers_return { &[][..] } else { &expected }, "{pages:?}");
    }
}

#[test]
fn a_failure_that_only_the_site_has_got_pages_after_its_return() {
    let mut site = Site::new(true);
    site.lose(&responds(503, None, 0.0));
    assert_eq!(site.test.send(0, "POST", "/api/v2/heartbeats/job/fail", "").0, 200);
    site.post(700.0);
    site.test.until(710.0);
    site.test.fleet.world.network.heal();
    site.test.until(730.0);
    site.set_uplink(&responds(200, None, 0.0));
    site.post(800.0);
    let pages = Vec::from_iter(site.pages("pager").into_iter().map(|(_, alerts)| alerts));
    assert_eq!(pages, ["+HeartbeatMissing/job"]);
}
