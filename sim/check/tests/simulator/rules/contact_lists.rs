//! Contact lists (docs/reference/on-call.md#contact-lists).

use serde_json::json;

use super::{DAY, HOUR, Test, config, responds};

/// Each receiver posts to the host of its name, with `-` for `/`.
const FILES: &str = "
route: {receiver: duty, group_by: [alertname], group_wait: 1s, group_interval: 60s}
receivers: [{name: duty}, {name: second}]
--- # campana extensions file: more.yml
channels:
- {name: push, webhook_configs: [{}]}
- {name: sms, webhook_configs: [{}]}
- {name: call, webhook_configs: [{}]}
people:
- name: ann
  addresses: {push: 'http://ann-push/', sms: 'http://ann-sms/', call: 'http://ann-call/'}
  via: {urgent: [push, {after: 2m, receiver: sms}, {after: 5m, receiver: call}]}
- name: bob
  addresses: {push: 'http://bob-push/', call: 'http://bob-call/'}
  via: {urgent: [call, {after: 1m, receiver: push}]}
schedules:
- {name: db, location: UTC, fallback: everyone,
   rotations: [{from: 2026-01-01, every: 1w, people: [ann, bob]}]}
escalations: []
receivers:
- {name: duty, on_call: {schedule: db, via: urgent}}
- {name: backup, on_call: {schedule: db, via: urgent, next: true}}
- {name: everyone, webhook_configs: [{url: 'http://everyone/'}]}
- {name: boss, webhook_configs: [{url: 'http://boss/'}]}
";

const HOSTS: [&str; 7] =
    ["ann-push", "ann-sms", "ann-call", "bob-call", "bob-push", "everyone", "boss"];

pub(super) type Edit = (&'static str, &'static str);

pub(super) const BACKUP: Edit =
    ("escalations: []", "escalations: [{receiver: duty, steps: [{after: 10m, receiver: backup}]}]");
const SWAPPED: Edit = ("[ann, bob]", "[bob, ann]");
/// A second route with the same group key, whose receiver needs an `on_call` key.
pub(super) const TWIN: Edit = (
    "group_interval: 60s}",
    "group_interval: 60s, routes: [{continue: true}, {receiver: second, group_wait: 40s}]}",
);

const BOSS: &str = "- {name: boss, webhook_configs: [{url: 'http://boss/'}]}";
const ANN: &str = "1 ann-push, 121 ann-sms, 301 ann-call";

/// Starts members with the edited files.
pub(super) fn started(members: u32, edits: &[Edit]) -> Test {
    let mut test = Test::new(members, &config("", ""), &[]);
    test.load_lists(edits);
    test
}

/// As [`started`], and posts `A/a`.
pub(super) fn firing(members: u32, edits: &[Edit]) -> Test {
    let mut test = started(members, edits);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test
}

impl Test {
    pub(super) fn load_lists(&mut self, edits: &[Edit]) {
        let mut text = FILES.to_owned();
        for (old, new) in edits {
            assert!(text.contains(old), "the files lack {old}");
            text = text.replace(old, new);
        }
        self.fleet.reload(&text).expect("it loads");
    }

    pub(super) fn break_hosts(&mut self, hosts: &[&str]) {
        hosts.iter().for_each(|host| self.set(host, responds(500, None, 0.0)));
    }

    pub(super) fn hand_to(&mut self, second: f64, person: &str) {
        self.until(second);
        let body =
            json!({"schedule": "db", "person": person, "createdBy": "ann", "duration": "1d"});
        assert_eq!(self.send(0, "POST", "/api/v2/overrides", &body.to_string()).0, 200);
    }

    /// Runs until a second, and compares all accepted notifications: their second, their host, and
    /// their alerts unless those are only `A/a` as firing.
    #[track_caller]
    pub(super) fn assert_sent(&mut self, second: f64, expected: &str) {
        self.until(second);
        let mut all = Vec::new();
        for host in HOSTS {
            all.extend(self.delivered(host).into_iter().map(|(at, alerts)| (at, host, alerts)));
        }
        all.sort_by_key(|(at, ..)| *at);
        let describe = |(at, host, alerts): &(u64, &str, String)| match &**alerts {
            "+A/a" => format!("{at} {host}"),
            _ => format!("{at} {host} {alerts}"),
        };
        assert_eq!(Vec::from_iter(all.iter().map(describe)).join(", "), expected);
    }
}

#[test]
fn each_person_begins_at_their_first_entry_and_the_steps_keep_their_times() {
    for members in [1, 3] {
        firing(members, &[]).assert_sent(HOUR, ANN);
        let expected = format!("{ANN}, 601 bob-call, 661 bob-push");
        firing(members, &[BACKUP]).assert_sent(HOUR, &expected);
    }
}

#[test]
fn a_repeat_interval_repeats_each_entry_and_does_not_start_the_list() {
    let mut test = firing(1, &[("group_wait: 1s", "group_wait: 1s, repeat_interval: 1h")]);
    test.assert_sent(1.5 * HOUR, &format!("{ANN}, 3661 ann-push, 3781 ann-sms, 3961 ann-call"));
}

#[test]
fn a_channel_can_come_twice_and_the_first_entry_can_wait() {
    let list = ("[push, {after: 2m,", "[{after: 10s, receiver: sms}, {after: 2m,");
    firing(1, &[list]).assert_sent(HOUR, "11 ann-sms, 121 ann-sms, 301 ann-call");
}

#[test]
fn an_acknowledgement_cancels_the_later_entries_and_its_end_starts_the_list_again() {
    let mut test = firing(1, &[]);
    test.until(150.0);
    test.acknowledge(0, "10m");
    let again = "750 ann-push, 870 ann-sms, 1050 ann-call";
    test.assert_sent(HOUR, &format!("1 ann-push, 121 ann-sms, {again}"));
}

#[test]
fn a_silence_cancels_the_later_entries_and_its_end_starts_the_list_again() {
    let mut test = firing(1, &[]);
    test.until(100.0);
    let body = json!({
        "matchers": [{"name": "alertname", "value": "A", "isRegex": false}],
        "startsAt": test.fleet.stamp(test.began, 0.0), "endsAt": test.fleet.stamp(test.began, 700.5),
        "createdBy": "ann", "comment": "work",
    });
    assert_eq!(test.send(0, "POST", "/api/v2/silences", &body.to_string()).0, 200);
    test.assert_sent(HOUR, "1 ann-push, 700 ann-push, 820 ann-sms, 1000 ann-call");
}

#[test]
fn the_resolution_cancels_the_later_entries_and_goes_to_those_that_were_sent() {
    let mut test = firing(1, &[]);
    test.post_at(290.0, "A/a", 0.0, 290.0);
    test.assert_sent(HOUR, "1 ann-push, 121 ann-sms, 301 ann-push -A/a, 301 ann-sms -A/a");
}

#[test]
fn a_failing_entry_does_not_delay_the_next() {
    let mut test = started(1, &[]);
    test.break_hosts(&["ann-push"]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.assert_sent(HOUR, "121 ann-sms, 301 ann-call");
}

#[test]
#[ignore = "needs an optimized build"]
fn an_alert_that_resolves_undelivered_goes_on_until_one_entry_has_it() {
    for (members, interval) in [(1, "interval: 60s"), (1, "interval: 5m"), (2, "interval: 60s")] {
        let mut test = started(members, &[("interval: 60s", interval)]);
        test.break_hosts(&["ann-push"]);
        test.post_at(0.0, "A/a", 0.0, DAY);
        test.post_at(30.0, "A/a", 0.0, 30.0);
        test.until(3.0 * HOUR);
        assert_eq!(test.alerts("ann-sms"), ["+A/a", "-A/a"]);
        assert_eq!(test.delivered("ann-sms")[0], (121, "+A/a".to_owned()));
        assert_eq!([test.alerts("ann-call"), test.alerts("everyone")].concat(), [""; 0]);
    }
}

#[test]
fn an_entry_has_delivered_a_resolved_alert_if_one_of_its_integrations_has() {
    let both =
        "- {name: both, webhook_configs: [{url: 'http://boss/'}, {url: 'http://ann-push/'}]}";
    let mut test = started(1, &[("[push, {after: 2m", "[both, {after: 2m"), (BOSS, both)]);
    test.break_hosts(&["ann-push"]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.assert_sent(HOUR, "1 boss, 61 boss -A/a");
}

#[test]
fn a_successor_begins_at_their_first_entry() {
    for members in [1, 2] {
        let mut test = firing(members, &[]);
        test.hand_to(200.0, "bob");
        test.hand_to(1000.0, "ann");
        let back = "1000 ann-push, 1120 ann-sms, 1300 ann-call";
        let expected = format!("1 ann-push, 121 ann-sms, 200 bob-call, 260 bob-push, {back}");
        test.assert_sent(HOUR, &expected);
    }
}

#[test]
fn a_successor_by_a_reload_begins_at_their_first_entry_also_across_a_restart() {
    let mut test = firing(1, &[SWAPPED]);
    test.until(1000.0);
    test.load_lists(&[]);
    test.stop_at(1050.0, 0);
    test.start_at(1060.0, 0);
    test.assert_sent(HOUR, "1 bob-call, 61 bob-push, 1000 ann-push, 1120 ann-sms, 1300 ann-call");
}

#[test]
fn a_restart_keeps_the_times_and_a_reload_applies_to_the_running_list() {
    let mut test = firing(1, &[]);
    test.stop_at(50.0, 0);
    test.start_at(140.0, 0);
    test.until(200.0);
    test.load_lists(&[("after: 5m", "after: 4m")]);
    test.assert_sent(HOUR, "1 ann-push, 140 ann-sms, 241 ann-call");
}

#[test]
fn each_round_starts_the_list_and_a_short_one_does_not_cut_it_off() {
    let rounds = |edit| firing(1, &[("escalations: []", edit)]);
    rounds("escalations: [{receiver: duty, repeat: 10m}]")
        .assert_sent(1000.0, &format!("{ANN}, 601 ann-push, 721 ann-sms, 901 ann-call"));
    rounds("escalations: [{receiver: duty, repeat: 110s}]").assert_sent(
        450.0,
        "1 ann-push, 111 ann-push, 121 ann-sms, 221 ann-push, 231 ann-sms, 301 ann-call, \
         331 ann-push, 341 ann-sms, 411 ann-call, 441 ann-push",
    );
}

#[test]
fn escalating_by_hand_starts_the_list_of_the_step_and_moves_no_other() {
    let steps = "escalations: [{receiver: duty, steps: [{after: 10m, receiver: backup}, \
                 {after: 20m, receiver: boss}]}]";
    let mut test = firing(1, &[("escalations: []", steps)]);
    test.escalate_at(30.0, 0);
    test.escalate_at(40.0, 0);
    let expected = "1 ann-push, 30 bob-call, 40 boss, 90 bob-push, 121 ann-sms, 301 ann-call";
    test.assert_sent(HOUR, expected);
}

#[test]
fn whoever_has_acknowledged_and_calls_for_help_is_not_called() {
    let mut test = firing(1, &[BACKUP]);
    test.until(20.0);
    test.acknowledge(0, "1h");
    test.escalate_at(30.0, 0);
    test.assert_sent(0.5 * HOUR, "1 ann-push, 30 bob-call, 90 bob-push");
}

#[test]
fn routes_with_the_same_list_share_its_run_and_another_runs_beside_it() {
    let second = |receiver| firing(1, &[TWIN, ("- {name: backup,", receiver)]);
    second("- {name: second, on_call: {schedule: db, via: urgent}}\n- {name: backup,")
        .assert_sent(HOUR, ANN);
    second("- {name: second, on_call: {schedule: db, via: call}}\n- {name: backup,")
        .assert_sent(HOUR, "1 ann-push, 40 ann-call, 121 ann-sms, 301 ann-call");
}

#[test]
fn a_second_route_with_a_group_of_its_own_does_not_delay_the_list() {
    let route = (
        "group_interval: 60s}",
        "group_interval: 60s, routes: [{continue: true}, \
         {receiver: second, matchers: [alertname=A], group_wait: 40s}]}",
    );
    let second = (
        "- {name: backup,",
        "- {name: second, on_call: {schedule: db, via: urgent}}\n- {name: backup,",
    );
    let expected = "1 ann-push, 40 ann-push, 121 ann-sms, 121 ann-sms, 301 ann-call, 301 ann-call";
    firing(1, &[route, second]).assert_sent(HOUR, expected);
}

#[test]
fn a_replacement_takes_over_the_list() {
    let mut test = firing(1, &[]);
    test.post_at(200.0, "A/a", 0.0, 200.0);
    test.post_at(210.0, "A/b", 210.0, DAY);
    test.until(HOUR);
    assert_eq!(test.delivered("ann-call"), [(301, "+A/b".to_owned())]);
}

#[test]
fn a_list_holds_a_single_post_and_a_later_handoff_pages_nobody() {
    // The hour after the last entry counts only while its person is on call.
    for (has_handoff, end) in [(false, 4801), (true, 3601)] {
        let mut test = started(1, &[("after: 5m", "after: 20m")]);
        let alert = json!([{"labels": {"alertname": "A", "instance": "a"}}]);
        assert_eq!(test.send(0, "POST", "/api/v2/alerts", &alert.to_string()).0, 200);
        if has_handoff {
            test.hand_to(2000.0, "bob");
        }
        let ends = format!("{end} ann-push -A/a, {end} ann-sms -A/a, {end} ann-call -A/a");
        test.assert_sent(2.0 * HOUR, &format!("1 ann-push, 121 ann-sms, 1201 ann-call, {ends}"));
    }
}

#[test]
fn a_page_by_hand_runs_the_list() {
    let mut test = started(1, &[]);
    let body = json!({"receiver": "backup", "summary": "help", "createdBy": "sue"});
    assert_eq!(test.send(0, "POST", "/api/v2/pages", &body.to_string()).0, 200);
    test.until(HOUR);
    let times = |host| Vec::from_iter(test.delivered(host).into_iter().map(|(at, _)| at));
    assert_eq!([times("bob-call"), times("bob-push")], [[0], [60]]);
}

#[test]
fn moving_a_person_to_a_channel_loses_no_page_or_resolution() {
    const OWN: [Edit; 3] = [
        ("{push: 'http://ann-push/', ", "{"),
        ("[push, {after: 2m, receiver: sms}, {after: 5m, receiver: call}]", "own, push: own"),
        (
            "- {name: boss,",
            "- {name: own, webhook_configs: [{url: 'http://ann-push/'}]}\n- {name: boss,",
        ),
    ];
    const MOVED: Edit = (OWN[1].0, "push");
    // The alert resolves just before the move, and no flush has found that.
    let mut test = firing(1, &OWN);
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.load_lists(&[MOVED]);
    test.until(HOUR);
    assert_eq!(test.alerts("ann-push"), ["+A/a", "-A/a"]);

    // Its page is still pending at the move.
    let mut test = started(1, &OWN);
    test.break_hosts(&["ann-push"]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(30.0, "A/a", 0.0, 30.0);
    test.until(100.0);
    test.load_lists(&[MOVED]);
    test.set("ann-push", responds(200, None, 0.0));
    test.until(HOUR);
    assert_eq!(test.alerts("ann-push"), ["+A/a", "-A/a"]);
}

#[test]
fn the_forecast_has_the_entries() {
    let mut test = firing(1, &[]);
    test.until(10.0);
    let fingerprint = test.fingerprint("A");
    let page = super::responder::visible(&test.get(&format!("/alerts/{fingerprint}")));
    assert!(page.contains("ann/sms") && page.contains("ann/call"), "{page}");
}

#[test]
fn a_running_list_continues_in_another_role_and_one_that_is_over_starts_again() {
    for members in [1, 2] {
        let mut test = firing(members, &[BACKUP]);
        test.hand_to(630.0, "bob");
        let ann_as_backup = "630 ann-push, 661 bob-push, 750 ann-sms, 930 ann-call";
        test.assert_sent(HOUR, &format!("{ANN}, 601 bob-call, {ann_as_backup}"));
    }
    // Both lists run, and the two people swap their roles.
    let mut test = firing(1, &[BACKUP, ("after: 10m", "after: 3m")]);
    test.hand_to(200.0, "bob");
    test.assert_sent(HOUR, "1 ann-push, 121 ann-sms, 181 bob-call, 241 bob-push, 301 ann-call");

    let mut test = firing(1, &[BACKUP]);
    test.hand_to(700.0, "bob");
    let again = "700 ann-push, 700 bob-call, 760 bob-push, 820 ann-sms, 1000 ann-call";
    test.assert_sent(HOUR, &format!("{ANN}, 601 bob-call, 661 bob-push, {again}"));
}

#[test]
fn a_role_with_another_list_starts_that_one() {
    let other = ("db, via: urgent, next: true", "db, via: other, next: true");
    let lists = ("via: {urgent: [", "via: {other: [push, {after: 5m, receiver: push}], urgent: [");
    let mut test = firing(1, &[BACKUP, other, lists]);
    test.hand_to(630.0, "bob");
    test.until(HOUR);
    test.assert_delivered("bob-call", &[(630, "+A/a")]);
}
