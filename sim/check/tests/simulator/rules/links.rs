//! The alerts that an acknowledge link offers (docs/TEMPLATES.md).

use serde_json::json;

use super::{DAY, Test};

/// `duty` pages a person, whose fallback is `spare`. Both get only the link.
const FILES: &str = "
route:
  receiver: duty
  group_by: [alertname]
  group_wait: 1s
  group_interval: 60s
  routes: [{receiver: web, matchers: [team=web]}]
receivers:
- {name: duty}
- {name: web, webhook_configs: [{url: 'http://web/'}]}
- {name: spare, webhook_configs: [{url: 'http://spare/', payload: '{{ .AcknowledgeURL }}'}]}
- name: ann
  on_failure: {receiver: spare, after: 10s}
  webhook_configs: [{url: 'http://ann/', payload: '{{ .AcknowledgeURL }}', send_resolved: false}]
--- # campana extensions file: more.yml
people: [{name: ann, via: {page: ann}}]
schedules:
- {name: db, location: UTC, fallback: ann,
   rotations: [{from: '2020-01-01T00:00', every: 1d, people: [ann]}]}
receivers: [{name: duty, on_call: {schedule: db, via: page}}]
";

impl Test {
    /// Posts alerts named `A` with some instances, for the person on call or for the web team.
    fn post_instances(&mut self, instances: std::ops::Range<u32>, is_web: bool, times: [f64; 2]) {
        let labels = instances.map(|it| {
            json!({"alertname": "A", "instance": it.to_string(), "team": if is_web { "web" } else { "" }})
        });
        self.post_labels(0, &Vec::from_iter(labels), times[0], times[1]);
    }

    pub(super) fn link(&self, receiver: &str, index: usize) -> String {
        let body = &self.fleet.world.receivers().received(receiver)[index].body;
        let text = String::from_utf8_lossy(body);
        text[text.find("/a/").expect("a link")..].trim_end_matches(['"', '\n']).to_owned()
    }

    /// Returns how many alerts the form of a link acknowledges.
    fn offered(&mut self, link: &str) -> usize {
        let page = self.get(link);
        let count = page.split_once(r#"type="submit">Acknowledge "#).map(|it| it.1);
        count.map_or(0, |it| it.split(' ').next().and_then(|it| it.parse().ok()).expect("a number"))
    }
}

#[test]
fn a_link_offers_only_the_alerts_of_its_message() {
    for receiver in ["ann", "spare"] {
        let mut test = Test::new(1, FILES, &[]);
        if receiver == "spare" {
            test.set("ann", super::responds(500, None, 0.0));
        }
        test.post_instances(0..6, false, [0.0, DAY]);
        test.post_instances(10..13, true, [0.0, DAY]);
        test.until(30.0);
        let link = test.link(receiver, 0);
        assert!(receiver == "ann" || test.link("ann", 0) == test.link("ann", 3), "retries differ");
        let unstamped = link.split('?').next().expect("a path").to_owned();
        // One has not been sent, although it began earlier.
        test.post_instances(6..7, false, [-100.0, DAY]);
        test.post_instances(7..8, false, [30.0, DAY]);
        assert_eq!([test.offered(&link), test.offered(&unstamped)], [6, 6], "{receiver}");

        test.post_instances(6..7, false, [-100.0, 30.0]);
        test.post_instances(0..2, false, [0.0, 30.0]);
        test.until(200.0);
        assert_eq!([test.offered(&link), test.offered(&unstamped)], [4, 5], "{receiver}");
        assert!(test.get(&link).contains("does not cover 1 similar alert"));
    }
}

#[test]
fn a_link_works_before_the_service_has_responded() {
    let mut test = Test::new(1, FILES, &[]);
    test.set("ann", super::responds(200, None, 8.0));
    test.post_instances(0..6, false, [0.0, DAY]);
    test.post_instances(10..13, true, [0.0, DAY]);
    test.until(5.0);
    assert_eq!(test.offered(&test.link("ann", 0)), 6);
}

#[test]
fn an_older_alert_does_not_take_the_place_of_one_that_has_resolved() {
    let mut test = Test::new(1, FILES, &[]);
    test.post_instances(0..6, false, [0.0, DAY]);
    test.until(30.0);
    test.post_instances(6..7, false, [-100.0, DAY]);
    test.until(100.0);
    let link = test.link("ann", 0);
    assert_eq!(test.offered(&link), 6);
    test.post_instances(0..1, false, [0.0, 100.0]);
    test.until(200.0);
    assert_eq!(test.offered(&link), 5);
}

#[test]
fn the_link_of_a_summary_offers_none_of_the_alerts_that_were_sent_alone() {
    let chat = "limit: {notifications: 5, per: 15m}\n  \
        slack_configs: [{api_url: 'http://slack/', pretext: '', text: '{{ .AcknowledgeURL }} '}]";
    let text = super::config("", "").replace("webhook_configs: [{url: 'http://pager/'}]", chat);
    let mut test = Test::new(1, &text.replace("[alertname]", "[alertname, instance]"), &[]);
    test.post_instances(0..20, false, [0.0, DAY]);
    test.until(30.0);
    let link = test.link("slack", 5).split(' ').next().expect("a link").to_owned();
    assert_eq!(test.offered(&link), 15);
    let mut offered = Vec::new();
    for resolved in 0..20 {
        test.post_instances(resolved..resolved + 1, false, [0.0, 30.0]);
        offered.push(test.offered(&link));
    }
    assert!(offered[0] >= 14 && offered.windows(2).all(|it| it[0] - it[1] <= 1), "{offered:?}");
    assert_eq!(offered[19], 0);
}

#[test]
fn a_link_covers_a_flap_between_flushes_but_no_later_firing() {
    let plain = FILES.replace("receiver: duty\n", "receiver: ann\n");
    for (count, text) in [(1, FILES), (6, FILES), (1, &plain), (6, &plain)] {
        let mut test = Test::new(1, text, &[]);
        test.post_instances(0..count, false, [0.0, 10.0]);
        test.until(20.0);
        test.post_instances(0..count, false, [20.0, 100.0]);
        test.until(90.0);
        let link = test.link("ann", 0);
        assert_eq!(test.offered(&link), count as usize);

        test.until(130.0);
        test.post_instances(0..count, false, [130.0, DAY]);
        test.until(200.0);
        assert_eq!([test.offered(&link), test.offered(&test.link("ann", 1))], [0, count as usize]);
        assert!(test.get(&link).contains("from a later firing"));
    }
}

#[test]
fn a_server_that_has_sent_nothing_offers_no_other_teams_alerts() {
    let mut sender = Test::new(1, FILES, &[]);
    sender.post_instances(0..6, false, [0.0, DAY]);
    sender.until(5.0);
    let (link, mut other) = (sender.link("ann", 0), Test::new(1, FILES, &[]));
    other.post_instances(10..16, true, [0.0, DAY]);
    other.until(5.0);
    assert_eq!(other.offered(&link), 0);
    assert!(other.get(&link).contains("their state is unknown"));
}
