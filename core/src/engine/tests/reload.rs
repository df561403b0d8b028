//! Reloads: the state that they keep or move, and the reports of dry runs.

use proptest::prelude::*;

use super::*;

const BY_TEAM: &str = "
route:
  receiver: hook
  group_by: [alertname]
  group_wait: 2s
  group_interval: 5s
  repeat_interval: 1h
  routes:
    - receiver: db
      matchers: [team=db]
receivers:
  - name: hook
    webhook_configs: [{url: 'http://127.0.0.1:1/'}]
  - name: db
    webhook_configs: [{url: 'http://127.0.0.1:2/'}]
";

fn reload(rig: &mut Rig, config: &str) {
    rig.world.config = config.into();
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
    let reply = rig.world.replies.last();
    let is_loaded =
        matches!(reply, Some(Ok(Response::Reloaded(None)) | Ok(Response::Reloaded(Some(_)))));
    assert!(is_loaded, "{reply:?}");
}

#[test]
fn the_response_lists_the_warnings() {
    let mut rig = Rig::new(BY_TEAM);
    reload(&mut rig, "route: {receiver: a}\nreceivers:\n- name: a\n- name: b\n");
    let Some(Ok(Response::Reloaded(Some(warnings)))) = rig.world.replies.last() else {
        panic!("no warnings: {:?}", rig.world.replies.last())
    };
    assert_eq!(warnings, "c.yml:4:3: receivers[1]: receiver \"b\" is not used by any route");
    reload(&mut rig, BY_TEAM);
    assert!(matches!(rig.world.replies.last(), Some(Ok(Response::Reloaded(None)))));
}

#[test]
fn lint_warnings_are_logged_at_each_load() {
    let mut rig = Rig::new(BY_TEAM);
    let logged = |rig: &Rig| {
        let is_lint_warning = |event: &&Event| {
            matches!(event, Event::ConfigurationWarning { warning }
                if warning.starts_with("c.yml:") && warning.contains("is not used by any route"))
        };
        rig.world.events.iter().filter(is_lint_warning).count()
    };
    assert_eq!(logged(&rig), 0);
    for times in 1..3 {
        reload(&mut rig, "route: {receiver: a}\nreceivers: [{name: a}, {name: b}]");
        assert_eq!(logged(&rig), times);
    }
}

fn dry_run(rig: &mut Rig, config: &str) -> serde_json::Value {
    rig.world.config = config.into();
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: true }));
    match rig.world.replies.last() {
        Some(Ok(Response::DryRun(report))) => serde_json::from_str(report).expect("JSON"),
        reply => panic!("no report: {reply:?}"),
    }
}

#[test]
fn a_group_that_moves_to_another_route_is_not_notified_again() {
    let mut rig = Rig::new(BY_TEAM);
    rig.post(&[("alertname", "A"), ("team", "db")], None);
    rig.until(4000);
    let wider = BY_TEAM.replace("[team=db]", "['team=~db|sql']");
    let report = dry_run(&mut rig, &wider);
    assert_eq!(report["rekeyedCount"], 1, "{report}");
    assert_eq!(report["rekeyed"][0]["from"], "{}/{team=\"db\"}:{alertname=\"A\"}");
    assert_eq!(report["rekeyed"][0]["to"], "{}/{team=~\"db|sql\"}:{alertname=\"A\"}");
    assert_eq!(report["notificationsCount"], 0, "{report}");
    let before = rig.engine.deadline();
    reload(&mut rig, &wider);
    assert_eq!(rig.engine.deadline(), before);
    rig.until(60_000);
    assert_eq!(rig.sent_at(), [2000]);
    rig.post(&[("alertname", "A"), ("team", "db")], Some(60_000));
    rig.until(70_000);
    assert_eq!(rig.sent_at().len(), 2, "the resolution is sent through the new route");
}

#[test]
fn a_notification_in_flight_while_its_group_moves_is_not_duplicated() {
    for batch_size in [1024, 1] {
        let mut rig = Rig::new(BY_TEAM);
        rig.engine.set_batch_size(batch_size);
        rig.world.status = 503;
        rig.post(&[("alertname", "A"), ("team", "db")], None);
        rig.post(&[("alertname", "B"), ("team", "db")], None);
        rig.until(2000);
        rig.world.status = 200;
        rig.world.config = BY_TEAM.replace("[team=db]", "['team=~db|sql']");
        rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
        rig.until(60_000);
        let sent = rig.world.sent.len();
        assert_eq!(sent, 4, "one failure and one success each: {:?}", rig.sent_at());
    }
}

#[test]
fn a_dry_run_reports_the_notifications_and_changes_nothing() {
    let mut rig = Rig::new(BY_TEAM);
    rig.post(&[("alertname", "A"), ("team", "db")], None);
    rig.post(&[("alertname", "B")], None);
    rig.until(4000);
    let other = BY_TEAM.replace("receiver: db\n", "receiver: hook\n");
    let report = dry_run(&mut rig, &other);
    assert_eq!((&report["kept"], &report["createdCount"]), (&1.into(), &1.into()), "{report}");
    assert_eq!(report["dropped"][0]["receiver"], "db");
    assert_eq!(report["notifications"][0]["receiver"], "hook");
    assert_eq!(report["notifications"][0]["integration"], "webhook[0]");
    assert_eq!(report["notifications"][0]["reason"], "first notification");
    assert_eq!(rig.engine.state.config().tree.root().children.len(), 1);
    rig.until(30_000);
    assert_eq!(rig.sent_at(), [2000, 2000]);

    let more = BY_TEAM.replace(":1/'}", ":1/'}, {url: 'http://b/'}");
    let report = dry_run(&mut rig, &more);
    let integrations: Vec<&str> = report["notifications"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|caused| caused["integration"].as_str())
        .collect();
    assert_eq!(integrations, ["webhook[1]"], "only the new integration is notified");

    rig.world.config = "route: {}".into();
    rig.input(Input::request(CallId(9), Request::Reload { dry_run: true }));
    assert!(matches!(rig.world.replies.last(), Some(Err(RequestError::DryRun(_)))));
}

/// One action in a generated scenario.
#[derive(Clone, Debug)]
enum Action {
    Post(u8, bool),
    Wait(u16),
    Reload,
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let one = prop_oneof![
        (0..6_u8, any::<bool>()).prop_map(|(name, ends)| Action::Post(name, ends)),
        (1..9000_u16).prop_map(Action::Wait),
        Just(Action::Reload),
    ];
    prop::collection::vec(one, 1..24)
}

fn run(actions: &[Action], reloads: bool) -> Vec<(u64, String)> {
    let mut rig = Rig::new(BY_TEAM);
    let mut now = 0;
    for action in actions {
        match *action {
            Action::Post(name, ends) => {
                let name = alloc::format!("A{name}");
                let team = if name.ends_with(['1', '3']) { "db" } else { "web" };
                rig.post(&[("alertname", &name), ("team", team)], ends.then_some(now));
            }
            Action::Wait(ms) => {
                now += u64::from(ms);
                rig.until(now);
            }
            Action::Reload if reloads => {
                let sent = rig.world.sent.len();
                let before = rig.engine.deadline();
                reload(&mut rig, BY_TEAM);
                assert_eq!((rig.world.sent.len(), rig.engine.deadline()), (sent, before));
                let report = dry_run(&mut rig, BY_TEAM);
                for what in ["rekeyed", "created", "dropped", "notifications"] {
                    assert_eq!(report[what], serde_json::json!([]), "{report}");
                }
            }
            Action::Reload => {}
        }
    }
    rig.until(now + 20_000);
    rig.world.sent
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Reloads of an unchanged file have no effect in any scenario.
    #[test]
    fn reloads_of_the_same_file_have_no_effect(actions in actions()) {
        prop_assert_eq!(run(&actions, true), run(&actions, false));
    }
}

#[test]
fn a_dry_run_predicts_the_resolutions_of_muted_alerts() {
    let mut rig =
        Rig::new(&BY_TEAM.replace("name: hook\n", "name: hook\n    resolve_muted: false\n"));
    rig.post(&[("alertname", "A"), ("team", "web")], None);
    rig.until(4000);
    muting::silence(&mut rig, "A", 100_000_000);
    rig.post(&[("alertname", "A"), ("team", "web")], Some(5000));
    rig.until(20_000);
    assert_eq!(rig.sent_at(), [2000], "the resolution is muted");

    let report = dry_run(&mut rig, BY_TEAM);
    assert_eq!(report["notificationsCount"], 1, "{report}");
    assert_eq!(report["notifications"][0]["reason"], "all alerts resolved");
    reload(&mut rig, BY_TEAM);
    rig.until(30_000);
    assert_eq!(rig.sent_at().len(), 2, "as the dry run predicted");
}

#[test]
fn a_dry_run_predicts_where_pending_alerts_go() {
    let mut rig = Rig::new(BY_TEAM);
    rig.world.status = 503;
    for name in ["Fires", "Resolves"] {
        rig.post(&[("alertname", name), ("team", "web")], None);
    }
    rig.post(&[("alertname", "Stays"), ("team", "other")], None);
    rig.until(3000);
    rig.post(&[("alertname", "Resolves"), ("team", "web")], Some(3000));

    assert_eq!(dry_run(&mut rig, BY_TEAM)["notificationsCount"], 0);
    let moved = BY_TEAM.replace("[team=db]", "[team=web]");
    let report = dry_run(&mut rig, &moved);
    let describe = |it: &serde_json::Value, reason: &str| {
        format!("{} {} {}", it["receiver"], it["groupKey"], it[reason])
    };
    let listed = report["notifications"].as_array().expect("a list").iter();
    let mut predicted: Vec<String> = listed.map(|it| describe(it, "reason")).collect();

    rig.world.status = 200;
    rig.world.sent.clear();
    reload(&mut rig, &moved);
    rig.until(30_000);
    let sent = rig.world.sent.iter().map(|(_, body)| serde_json::from_str(body).expect("JSON"));
    let mut sent: Vec<String> = sent.map(|it| describe(&it, "notification_reason")).collect();
    // Its retry does not depend on the reload.
    sent.retain(|it| !it.contains("Stays"));
    predicted.sort();
    sent.sort();
    assert_eq!(sent.len(), 3, "one alert fires, and the other fires and resolves: {sent:?}");
    assert_eq!(predicted, sent);
}
