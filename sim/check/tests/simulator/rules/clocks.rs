//! A wrong clock or an old disk costs no page (docs/CLUSTERING.md).

use std::time::Duration;

use campana_config::join_extensions;
use serde_json::json;

use super::{DAY, HOUR, Test, config};

const ROUTE: &str = "group_interval: 20s";

impl Test {
    fn set_ahead(&mut self, member: usize, seconds: u64) {
        let host = self.fleet.host(member);
        self.fleet.world.clock_mut(host).forward(Duration::from_secs(seconds));
    }

    /// Posts `A/a` to all members at a second, as one Prometheus of several.
    fn post_from(&mut self, second: f64, sender: &str, starts: f64, ends: f64) {
        self.until(second);
        let body = json!([{
            "labels": {"alertname": "A", "instance": "a"},
            "startsAt": self.fleet.stamp(self.began, starts),
            "endsAt": self.fleet.stamp(self.began, ends),
            "generatorURL": format!("http://{sender}/graph"),
        }]);
        for member in 0..self.fleet.hosts().len() {
            assert_eq!(self.send(member, "POST", "/api/v2/alerts", &body.to_string()).0, 200);
        }
    }

    /// Posts `A/a` as firing once a minute.
    fn keep_firing(&mut self, from: u32, until: u32) {
        for second in (from..=until).step_by(60).map(f64::from) {
            self.post_from(second, "one", from.into(), second + 240.0);
        }
    }

    /// Posts a silence of the instances that match, until a second. Returns its ID.
    fn put_silence(
        &mut self,
        member: usize,
        id: Option<&str>,
        instances: &str,
        ends: f64,
    ) -> String {
        let mut body = json!({
            "id": id,
            "matchers": [{"name": "instance", "value": instances, "isRegex": true}],
            "startsAt": self.fleet.stamp(self.began, 0.0),
            "endsAt": self.fleet.stamp(self.began, ends),
            "createdBy": "ann",
            "comment": "work",
        });
        if let Some(id) = id {
            let (_, stored) = self.send(member, "GET", &format!("/api/v2/silence/{id}"), "");
            body["startsAt"] = stored["startsAt"].clone();
        }
        let (status, body) = self.send(member, "POST", "/api/v2/silences", &body.to_string());
        assert_eq!(status, 200, "{body}");
        body["silenceID"].as_str().expect("an ID").to_owned()
    }

    fn listed_silences(&mut self, member: usize) -> usize {
        self.send(member, "GET", "/api/v2/silences", "").1.as_array().expect("a list").len()
    }
}

fn fast_server() -> Test {
    let mut test = Test::new(1, &config(ROUTE, ""), &[]);
    test.set_ahead(0, 3600);
    test
}

#[test]
fn a_fast_clock_pages_at_the_third_post_and_resolves_with_its_sender() {
    let mut test = fast_server();
    test.keep_firing(0, 600);
    test.post_from(630.0, "one", 0.0, 630.0);
    test.post_from(690.0, "one", 0.0, 630.0);
    test.until(HOUR);
    test.assert_delivered("pager", &[(120, "+A/a"), (640, "-A/a")]);
    assert_eq!(test.logged(0, "AlertsFireAfterEnd"), ["AlertsFireAfterEnd { count: 1 }"]);
}

#[test]
fn at_a_fast_clock_an_alert_resolves_when_its_end_repeats_or_its_posts_stop() {
    for (repeats, resolved_at) in [(true, 240), (false, 500)] {
        let mut test = fast_server();
        test.keep_firing(0, 120);
        test.post_from(185.0, "one", 0.0, 425.0);
        if repeats {
            test.post_from(230.0, "one", 0.0, 425.0);
        }
        test.until(HOUR);
        test.assert_delivered("pager", &[(120, "+A/a"), (resolved_at, "-A/a")]);
    }
}

#[test]
fn a_fast_clock_pages_once_for_a_pair_of_senders() {
    // The second sender evaluates at the same times, or has its own start and ends.
    for offset in [0.0, 15.0] {
        let mut test = fast_server();
        for second in (0..=600).step_by(60).map(f64::from) {
            test.post_from(second, "one", 0.0, second + 240.0);
            test.post_from(second + 2.0 + offset, "two", offset, second + offset + 240.0);
        }
        assert_eq!(test.alerts("pager"), ["+A/a"], "{offset}");
    }
}

#[test]
fn a_fast_clock_pages_for_a_sender_whose_url_changes() {
    let mut test = fast_server();
    for second in (0..=300).step_by(60).map(f64::from) {
        test.post_from(second, &format!("at-{second}"), 0.0, second + 240.0);
    }
    test.until(310.0);
    assert_eq!(test.alerts("pager"), ["+A/a"]);
}

#[test]
fn a_watchdog_keeps_beating_at_a_fast_clock() {
    let extensions = "heartbeats: [{name: prometheus, matchers: [alertname=A], timeout: 5m}]";
    let joined =
        join_extensions(config(ROUTE, "").as_bytes(), "extensions.yml", extensions.as_bytes());
    let mut test = Test::new(1, &String::from_utf8(joined).expect("UTF-8"), &[]);
    test.set_ahead(0, 3600);
    test.keep_firing(0, 1200);
    assert!(!test.get("/api/v2/alerts").contains("HeartbeatMissing"));
}

#[test]
fn a_member_with_a_fast_clock_resolves_nothing_that_fires() {
    for fast in [0, 1] {
        let mut test = Test::new(2, &config(ROUTE, ""), &[]);
        test.set_ahead(fast, 600);
        for from in [0, 1200] {
            let end = f64::from(from + 630);
            test.keep_firing(from, from + 600);
            assert_eq!(test.alerts("pager").last().expect("a page"), "+A/a", "{fast}");
            for second in [end, end + 60.0] {
                test.post_from(second, "one", from.into(), end);
            }
        }
        test.until(HOUR);
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a", "+A/a", "-A/a"], "{fast}");
    }
}

#[test]
fn the_resolutions_of_a_pair_one_evaluation_apart_revive_nothing_at_a_new_member() {
    for second_start in [0.0, 15.0] {
        let mut test = Test::new(2, &config(ROUTE, ""), &[]);
        test.keep_firing(0, 60);
        for second in (100..=1000).step_by(60).map(f64::from) {
            test.post_from(second, "one", 0.0, 100.0);
            test.post_from(second + 15.0, "two", second_start, 115.0);
            test.until(second + 16.0);
            if second == 160.0 {
                test.replace_at(200.0, 0);
            }
            assert_eq!(test.get("/api/v2/alerts").trim(), "[]", "{second_start} at {second}");
        }
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{second_start}");
    }
}

#[test]
fn any_number_of_replicas_resend_their_ends_and_revive_nothing() {
    for (replicas, has_one_url) in [(3, false), (3, true), (7, false), (7, true)] {
        let mut test = Test::new(1, &config(ROUTE, ""), &[]);
        test.keep_firing(0, 60);
        for second in (100..=1000).step_by(60).map(f64::from) {
            for replica in 0..replicas {
                let sender = if has_one_url { "one".into() } else { format!("replica-{replica}") };
                let offset = 8.0 * f64::from(replica);
                test.post_from(second + offset, &sender, 0.0, 100.0 + offset);
            }
        }
        assert_eq!(test.alerts("pager"), ["+A/a", "-A/a"], "{replicas}, {has_one_url}");
    }
}

#[test]
fn a_new_member_sends_an_old_resolution_when_it_repeats_or_after_three_minutes() {
    for (repeats, resolved_at) in [(true, 260), (false, 380)] {
        let mut test = Test::new(2, &config(ROUTE, ""), &[]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.replace_at(60.0, 0);
        test.until(200.0);
        test.post(0, "A/a", 0.0, 150.0);
        if repeats {
            test.until(260.0);
            test.post(0, "A/a", 0.0, 150.0);
        }
        test.until(HOUR);
        test.assert_delivered("pager", &[(1, "+A/a"), (resolved_at, "-A/a")]);
    }
}

#[test]
#[ignore = "needs an optimized build"]
fn an_edit_at_a_fast_clock_leaves_no_gap_and_unmutes_at_once() {
    // By the last clock, the first silence has ended already.
    for (ahead, lasts) in [(20, DAY), (120, DAY), (7200, DAY), (7200, HOUR)] {
        let mut test = Test::new(3, &config(ROUTE, ""), &[]);
        let id = test.put_silence(0, None, "a|b", lasts);
        test.until(5.0);
        test.set_ahead(2, ahead);
        for (member, name) in [(0, "A/a"), (1, "A/a"), (0, "B/b"), (1, "B/b")] {
            test.post(member, name, 5.0, DAY);
        }
        test.until(30.0);
        let id = test.put_silence(2, Some(&id), "a|c", DAY);
        test.until(70.0);
        assert_eq!(test.alerts("pager"), ["+B/b"], "{ahead}, {lasts}");
        assert_eq!(test.put_silence(2, Some(&id), "a|c", 2.0 * DAY), id);
        test.until(90.0);
        test.put_silence(2, Some(&id), "a|d", DAY);
        test.until(3.0 * HOUR);
        assert_eq!(test.alerts("pager"), ["+B/b"], "{ahead}, {lasts}");
        let silences = [0, 2].map(|member| {
            let node = test.fleet.world.node(test.fleet.host(member)).expect("it runs");
            let mut all = Vec::from_iter(node.snapshot().view().silences.iter().cloned());
            all.sort_by_key(|silence| silence.id.clone());
            all
        });
        assert_eq!(silences[0], silences[1], "the originals replace the provisional versions");
    }
}

#[test]
fn an_edit_that_a_member_learns_of_later_leaves_no_gap_and_can_be_expired_there() {
    let mut test = Test::new(2, &config(ROUTE, ""), &[]);
    let id = test.put_silence(0, None, "a", DAY);
    test.until(5.0);
    test.set_ahead(1, 7200);
    test.post(0, "A/a", 5.0, DAY);
    // A full state has the successor before the expiry.
    test.stop_at(10.0, 0);
    let id = test.put_silence(1, Some(&id), "a|b", DAY);
    test.start_at(60.0, 0);
    test.until(300.0);
    test.assert_delivered("pager", &[]);
    test.fleet.expire(0, &id).expect("it is known");
    test.until(600.0);
    test.assert_delivered("pager", &[(300, "+A/a")]);
    let (_, at_peer) = test.send(1, "GET", &format!("/api/v2/silence/{id}"), "");
    assert_eq!(at_peer["status"]["state"], "expired");
}

#[test]
fn a_silence_that_was_expired_or_shortened_does_not_return_with_an_old_disk() {
    for is_shortened in [false, true] {
        let mut test = Test::new(3, &config("", ""), &["--data.retention=10m"]);
        let id = test.put_silence(1, None, "a", 30.0 * DAY);
        test.stop_at(10.0, 0);
        if is_shortened {
            assert_eq!(test.put_silence(1, Some(&id), "a", 60.0), id);
        } else {
            test.fleet.expire(1, &id).expect("it is known");
        }
        // The ID outlasts the member that wrote it, and a restart of the other.
        test.replace_at(2000.0, 1);
        test.stop_at(2100.0, 2);
        test.start(2);
        test.start_at(2200.0, 0);
        test.post_at(2230.0, "A/a", 2230.0, DAY);
        test.until(2240.0);
        assert_eq!([0, 1, 2].map(|member| test.listed_silences(member)), [0; 3]);
        test.assert_delivered("pager", &[(2231, "+A/a")]);
        test.kill(0);
        test.start(0);
        assert_eq!(test.listed_silences(0), 0, "the checkpoint still has the old version");
    }
}

#[test]
fn the_id_of_an_expired_silence_is_dropped_at_its_original_end() {
    let mut test = Test::new(2, &config("", ""), &["--data.retention=10m"]);
    for lasts in [300.0, HOUR] {
        let id = test.put_silence(0, None, "a", lasts);
        test.fleet.expire(0, &id).expect("it is known");
    }
    for (second, kept) in [(HOUR - 60.0, 1), (HOUR + 1000.0, 0)] {
        test.until(second);
        let node = test.fleet.world.node(test.fleet.host(1)).expect("it runs");
        assert_eq!(node.on_call_records().len(), kept, "at {second}");
    }
}
