//! Polls keep to the limits of their services, also in a receiver test (docs/REPLIES.md).

use campana_sim::schedule::Medium;
use campana_sim_world::{Behaviour, phone_settings};

use super::{Test, config, responds};

const PUSHOVER: &str = "api.pushover.net";
const SERVICES: [(Medium, &str); 3] =
    [(Medium::Push, PUSHOVER), (Medium::Chat, "slack.com"), (Medium::Sms, "phones")];

fn taking_replies(medium: Medium) -> String {
    let own = format!("  acknowledge_by_reply: true\n{}", phone_settings(medium, &[0], false));
    config("", "").replace("  webhook_configs: [{url: 'http://pager/'}]\n", &own)
}

impl Test {
    /// Returns the times of the polls that a service has got.
    fn polls(&self, service: &str) -> Vec<f64> {
        let all = self.fleet.world.receivers().received(service).iter();
        let polls = all.filter(|it| it.body.is_empty() && it.path != "/1/messages.json");
        polls.map(|it| it.at.since(self.began).as_secs_f64()).collect()
    }

    fn test_receiver(&mut self) -> String {
        self.send(0, "POST", "/api/v2/receivers/test?receiver=team", "").1.to_string()
    }
}

#[test]
fn pushover_gets_one_poll_at_a_time() {
    let mut test = Test::new(1, &taking_replies(Medium::Push), &[]);
    test.set(PUSHOVER, responds(200, None, 0.5));
    test.post_groups(0, "A", 8, "critical");
    test.until(120.0);
    let polls = test.polls(PUSHOVER);
    assert!(polls.len() > 80 && polls.windows(2).all(|it| it[1] - it[0] >= 0.5), "{polls:?}");
}

#[test]
#[ignore = "needs an optimized build"]
fn refused_polls_back_off_and_resume() {
    for ((medium, service), (groups, status)) in
        SERVICES.into_iter().flat_map(|it| [(1, 400), (100, 401), (100, 429)].map(|to| (it, to)))
    {
        let mut test = Test::new(1, &taking_replies(medium), &[]);
        test.post_groups(0, "A", groups, "critical");
        test.until(100.0);
        test.set(service, Behaviour::responds(status));
        test.until(1000.0);
        let count = |test: &Test, from| test.polls(service).iter().filter(|at| **at > from).count();
        // Six waits fit. After each come a chat's two messages, or a round if the limit has ended.
        let most = 6 * if status == 429 { 6 } else { 2 };
        assert!(
            (3..=most).contains(&count(&test, 110.0)),
            "{service} {status}: {:?}",
            test.polls(service)
        );
        assert!(test.get("/api/v2/receivers/health").contains("cannot poll"), "{service} {status}");
        test.set(service, Behaviour::responds(200));
        test.until(1400.0);
        assert!(count(&test, 1340.0) >= 9, "{service} {status}");
    }
}

#[test]
fn a_receiver_test_fails_if_replies_or_receipts_cannot_be_read() {
    for (medium, service, advice) in [
        (Medium::Sms, "phones", "the right to read messages"),
        (Medium::Sms, "phones", "the right to list messages"),
        (Medium::Chat, "slack.com", "cannot poll for replies"),
        (Medium::Push, PUSHOVER, "cannot poll for replies"),
    ] {
        let mut test = Test::new(1, &taking_replies(medium), &[]);
        let passed = test.test_receiver();
        assert!(!passed.contains("error") && !test.polls(service).is_empty(), "{passed}");
        test.fleet.world.receivers_mut().set_behaviour_for_polls(Behaviour::responds(403));
        let failed = test.test_receiver();
        assert!(failed.contains(advice), "{failed}");
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn an_accepted_message_ends_the_waits_after_refusals() {
    for (medium, service) in SERVICES {
        for (members, groups, status) in [(1, 1, 401), (1, 3, 401), (3, 3, 401), (1, 3, 429)] {
            let polls_after = |status| {
                let mut test = Test::new(members, &taking_replies(medium), &[]);
                (0..members as usize).for_each(|it| test.post_groups(it, "A", groups, "critical"));
                test.until(100.0);
                test.set(service, Behaviour::responds(status));
                test.until(900.0);
                test.set(service, Behaviour::responds(200));
                test.post_at(900.0, "B/a", 900.0, 2000.0);
                test.until(960.0);
                test.polls(service).iter().filter(|at| **at > 920.0).count()
            };
            assert_eq!(polls_after(status), polls_after(200), "{service} {groups} {status}");
        }
    }
}

#[test]
fn polls_that_are_still_refused_get_one_try_per_message() {
    for (medium, service) in SERVICES {
        let mut test = Test::new(1, &taking_replies(medium), &[]);
        test.fleet.world.receivers_mut().set_behaviour_for_polls(Behaviour::responds(403));
        test.post_groups(0, "A", 20, "critical");
        for at in [900.0, 1000.0, 1100.0] {
            test.post_at(at, &format!("B{at}/a"), at, 2000.0);
        }
        test.until(1200.0);
        assert_eq!(test.polls(service).iter().filter(|at| **at > 900.0).count(), 3, "{service}");
    }
}
