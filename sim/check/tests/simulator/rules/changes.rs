//! Rule 1: the effects of a changed configuration, which are the same for a reload and a restart.

use campana_config::settings::Settings;
use campana_core::simulation::past::load_routing;
use campana_storage::persist;

use super::{DAY, Test, config, recipients::NUMBERS, responds};

/// How a member gets another configuration.
#[derive(Clone, Copy, Debug)]
enum Way {
    Reload,
    Restart,
    /// A start after `kill -9`, which finds the last configuration in the journal.
    Crash,
}

const WAYS: [Way; 3] = [Way::Reload, Way::Restart, Way::Crash];

/// The members of a single server and of a cluster, in the orders in which they are changed.
const ORDERS: [&[usize]; 4] = [&[0], &[0, 1, 2], &[2, 1, 0], &[1, 0, 2]];

fn cases() -> impl Iterator<Item = (Way, &'static [usize])> {
    WAYS.into_iter().flat_map(|way| ORDERS.map(|order| (way, order)))
}

/// Returns a configuration whose receiver has these integrations.
fn with(integrations: &str) -> String {
    config("group_interval: 10s", "")
        .replace("webhook_configs: [{url: 'http://pager/'}]", integrations)
}

fn webhooks(urls: &[&str]) -> String {
    let all = Vec::from_iter(urls.iter().map(|url| format!("{{url: 'http://{url}'}}")));
    with(&format!("webhook_configs: [{}]", all.join(", ")))
}

impl Test {
    fn of(members: &[usize], config: &str) -> Self {
        Self::new(members.len() as u32, config, &["--cluster.peer-timeout=2s"])
    }

    /// Changes the configuration of some members, 40 seconds apart, from a second on.
    fn change(&mut self, second: f64, way: Way, members: &[usize], config: &str) {
        for (turn, &member) in members.iter().enumerate() {
            self.until(second + 40.0 * turn as f64);
            let host = self.fleet.host(member);
            self.fleet.world.write_config(host, config);
            match way {
                Way::Reload => assert_eq!(self.send(member, "POST", "/-/reload", "").0, 200),
                Way::Restart => self.fleet.world.stop(host).expect("it stops"),
                Way::Crash => self.kill(member),
            }
            if !matches!(way, Way::Reload) {
                self.start(member);
            }
        }
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_pending_page_follows_its_integration_and_no_other_is_notified_again() {
    for (way, order) in cases() {
        for new in [&["pager", "chat"][..], &["pager"]] {
            for ends in [DAY, 15.0] {
                let mut test = Test::of(order, &webhooks(&["chat", "pager"]));
                test.set("pager", responds(503, None, 0.0));
                test.post_at(0.0, "A/a", 0.0, ends);
                test.change(35.0, way, order, &webhooks(new));
                test.until(200.0);
                test.set("pager", responds(200, None, 0.0));
                test.until(300.0);
                let case = format!("{way:?} {order:?} {new:?} {ends}");
                let all = &["+A/a", "-A/a"][..if ends == DAY { 1 } else { 2 }];
                let pager = test.alerts("pager");
                assert_eq!(pager.first().map(|first| &**first), Some("+A/a"), "{case}");
                assert_eq!(pager.last().map(|last| &**last), all.last().copied(), "{case}");
                if order.len() == 1 {
                    assert_eq!(test.alerts("chat"), all, "{case}");
                    assert_eq!(pager, all, "{case}");
                }
            }
        }
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn a_new_order_repeats_no_delivered_page() {
    for (way, order) in cases() {
        for new in [&["pager", "chat"][..], &["pager"]] {
            let mut test = Test::of(order, &webhooks(&["chat", "pager"]));
            test.post_at(0.0, "A/a", 0.0, DAY);
            test.change(35.0, way, order, &webhooks(new));
            test.post_at(250.0, "A/a", 0.0, 250.0);
            test.until(300.0);
            let case = format!("{way:?} {order:?} {new:?}");
            assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{case}");
            assert_eq!(test.alerts("chat"), ["+A/a", "-A/a"][..new.len()], "{case}");
        }
    }
}

#[test]
fn robots_that_differ_only_in_their_queries_keep_their_state() {
    for way in WAYS {
        let mut test = Test::of(&[0], &webhooks(&["bot/?token=a"]));
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.change(35.0, way, &[0], &webhooks(&["bot/?token=b", "bot/?token=a"]));
        test.until(100.0);
        let queries = test.fleet.world.receivers().received("bot").iter().map(|sent| &*sent.query);
        assert_eq!(Vec::from_iter(queries), ["token=a", "token=b"], "{way:?}");
    }
}

#[test]
fn a_new_destination_gets_the_firing_alerts_once_and_then_their_resolution() {
    for (way, order) in cases() {
        let mut test = Test::of(order, &webhooks(&["wrong"]));
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.change(35.0, way, order, &webhooks(&["right"]));
        test.post_at(250.0, "A/a", 0.0, 250.0);
        test.until(300.0);
        assert_eq!(test.alerts("wrong"), ["+A/a"], "{way:?} {order:?}");
        assert_eq!(test.alerts("right"), ["+A/a", "-A/a"], "{way:?} {order:?}");
        assert_eq!(test.fleet.notifications("right")[0].reason, "first notification");
    }
}

#[test]
fn a_new_destination_gets_each_of_many_groups_once() {
    for way in WAYS {
        let mut test = Test::of(&[0], &webhooks(&["wrong"]));
        let names = Vec::from_iter((100..300).map(|group| format!("G{group}/a")));
        names.iter().for_each(|name| test.post_at(0.0, name, 0.0, DAY));
        test.change(135.0, way, &[0], &webhooks(&["right"]));
        test.until(300.0);
        let mut alerts = test.alerts("right");
        alerts.sort();
        assert_eq!(alerts, Vec::from_iter(names.iter().map(|name| format!("+{name}"))), "{way:?}");
    }
}

#[test]
fn a_new_destination_keeps_the_pending_pages_and_resolutions() {
    for way in WAYS {
        let mut test = Test::of(&[0], &webhooks(&["wrong"]));
        test.post_at(0.0, "A/delivered", 0.0, 15.0);
        test.until(5.0);
        test.set("wrong", responds(503, None, 0.0));
        test.post_at(5.0, "B/pending", 5.0, 15.0);
        test.change(35.0, way, &[0], &webhooks(&["right"]));
        test.until(200.0);
        let mut alerts = test.alerts("right");
        alerts.sort();
        assert_eq!(alerts, ["+B/pending", "-A/delivered", "-B/pending"], "{way:?}");
    }
}

#[test]
fn an_alert_that_the_warm_up_holds_still_reaches_a_new_destination() {
    let inhibit = "inhibit_rules: [{source_matchers: [alertname=Cause], \
                   target_matchers: [instance=held]}]";
    let mut test = Test::of(&[0], &(webhooks(&["wrong"]) + inhibit));
    ["A/held", "A/other"].iter().for_each(|name| test.post_at(0.0, name, 0.0, DAY));
    test.change(135.0, Way::Restart, &[0], &(webhooks(&["right"]) + inhibit));
    test.until(300.0);
    assert_eq!(test.alerts("right"), ["+A/other", "+A/held +A/other"]);
}

#[test]
fn only_the_new_number_of_a_list_gets_the_firing_alerts() {
    for (way, order) in cases() {
        let new = with(NUMBERS);
        let mut test = Test::of(order, &new.replace("5550103", "5550199"));
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.change(35.0, way, order, &new);
        test.until(250.0);
        assert_eq!(test.messages(), ["firing"; 3], "{way:?} {order:?}");
    }
}

#[test]
fn credentials_queries_and_texts_are_not_a_destination() {
    let pagerduty = |more| format!("pagerduty_configs: [{{url: 'http://pager/', {more}}}]");
    let login = |password| {
        format!("webhook_configs: [{{url: 'http://ann:{password}@pager/hook?key={password}'}}]")
    };
    let key = |key| format!("opsgenie_configs: [{{api_url: 'http://pager/', api_key: {key}}}]");
    for (old, new, requests) in [
        (login("a"), login("b"), 1),
        (key("a"), key("b"), 1),
        (pagerduty("routing_key: a"), pagerduty("routing_key: a, description: other"), 1),
        (pagerduty("routing_key: a"), pagerduty("routing_key: b"), 2),
        (login("a"), login("a").replace("hook?", "other?"), 2),
    ] {
        for way in WAYS {
            let mut test = Test::of(&[0], &with(&old));
            test.post_at(0.0, "A/a", 0.0, DAY);
            test.change(35.0, way, &[0], &with(&new));
            test.until(100.0);
            assert_eq!(test.requests("pager").len(), requests, "{way:?} {new}");
        }
    }
}

#[test]
fn the_stored_hashes_cover_no_password_of_a_url() {
    let destination = |login: &str| {
        let text = webhooks(&[&format!("{login}@pager/hook")]);
        let config = load_routing(text.as_bytes(), &Settings::default()).expect("it is valid");
        config.receiver("team").expect("it has one").integrations[0].destination.clone()
    };
    assert_eq!(destination("ann:a"), destination("ann:b"));
    assert_ne!(destination("ann:a"), destination("bob:a"));
}

#[test]
fn a_change_is_noticed_although_the_first_run_after_an_upgrade_was_killed() {
    let mut test = Test::of(&[0], &webhooks(&["wrong"]));
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(35.0);
    let host = test.fleet.host(0);
    test.fleet.world.stop(host).expect("it stops");
    // An earlier version leaves no record of its configuration.
    let disk = test.fleet.world.disk_mut(host);
    let path = "campana.checkpoint";
    let mut saved = persist::decode(&disk.read(path).expect("it is there")).expect("it is valid");
    saved.nflog.retain(|(key, _)| &*key.group_key != "campana/configuration");
    disk.write(path, &persist::encode(&saved));
    test.start(0);
    test.change(60.0, Way::Crash, &[0], &webhooks(&["right"]));
    test.until(200.0);
    assert_eq!([test.alerts("wrong"), test.alerts("right")], [["+A/a"]; 2]);
}

#[test]
fn members_whose_files_stay_different_notify_each_destination_once() {
    for changed in [0, 1] {
        let mut test = Test::of(&[0, 1], &webhooks(&["old"]));
        test.post_at(0.0, "A/a", 0.0, DAY);
        // Each member has an alert that the other lacks.
        test.post(0, "A/first", 0.0, DAY);
        test.post(1, "A/second", 0.0, DAY);
        test.change(35.0, Way::Reload, &[changed], &webhooks(&["new"]));
        test.post_at(100.0, "A/b", 100.0, DAY);
        test.until(200.0);
        let settled = [test.alerts("old"), test.alerts("new")];
        assert!(settled[1].iter().any(|alerts| alerts.contains("+A/b")), "{settled:?}");
        test.until(2000.0);
        assert_eq!([test.alerts("old"), test.alerts("new")], settled);
    }
}

#[test]
fn members_with_relays_of_their_own_send_a_page_once() {
    let mut test = Test::of(&[0, 1], &webhooks(&["relay"]));
    test.change(0.0, Way::Reload, &[0], &webhooks(&["east"]));
    test.change(40.0, Way::Reload, &[1], &webhooks(&["west"]));
    test.post_at(150.0, "A/a", 150.0, DAY);
    test.until(400.0);
    assert_eq!([test.alerts("east"), test.alerts("west")].concat(), ["+A/a"]);
}

#[test]
fn a_pending_page_goes_to_the_integration_of_another_kind_that_replaces_its_own() {
    let chat = "discord_configs: [{webhook_url: 'http://chat/', title: '{{ .Status }}'}]";
    let statuses = |test: &Test| {
        let bodies = test.fleet.world.receivers().received("chat").iter().map(|sent| &sent.body);
        let titles = bodies.map(|body| {
            let message: serde_json::Value = serde_json::from_slice(body).expect("JSON");
            message["embeds"][0]["title"].as_str().expect("a title").to_owned()
        });
        Vec::from_iter(titles)
    };
    let both = format!("{chat}\n  webhook_configs: [{{url: 'http://broken/'}}]");
    let beside = format!("{chat}\n  webhook_configs: [{{url: 'http://mail/'}}]");
    for way in WAYS {
        for (old, changes) in [
            (&["broken/"][..], &[chat][..]),
            (&["broken/"], &[&both, chat]),
            (&["broken/", "mail/"], &[&beside]),
        ] {
            let mut test = Test::of(&[0], &webhooks(old));
            test.set("broken", responds(503, None, 0.0));
            test.post_at(0.0, "A/a", 0.0, 15.0);
            for (second, new) in [35.0, 75.0].into_iter().zip(changes) {
                test.change(second, way, &[0], &with(new));
            }
            test.until(200.0);
            assert_eq!(statuses(&test), ["firing", "resolved"], "{way:?} {changes:?}");
            assert_eq!(test.alerts("mail").len(), 2 * (old.len() - 1), "{way:?}");
            assert!(!test.fleet.world.errors().iter().any(|error| error.contains("bandoned")));
        }
    }
}

#[test]
fn an_old_name_that_returns_does_not_hide_a_new_firing() {
    for way in WAYS {
        let old = webhooks(&["pager"]);
        let mut test = Test::of(&[0], &old);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.change(35.0, way, &[0], &old.replace("team", "crew"));
        test.post_at(60.0, "A/a", 0.0, 60.0);
        // The name returns before the first flush of the next firing.
        test.post_at(200.0, "A/a", 200.0, DAY);
        test.change(200.5, way, &[0], &old);
        test.until(300.0);
        assert_eq!(test.alerts("pager"), ["+A/a", "+A/a", "-A/a", "+A/a"], "{way:?}");
    }
}
