//! Reloads that affect many alerts run in batches, with the same result as in one step.

use campana_snapshot::AlertFilter;
use proptest::{prelude::*, test_runner::RngSeed};

use super::*;

/// Grouping by alert name, by team, by all labels, and with an inhibition rule.
const CONFIGS: [&str; 4] = [
    "{group_by: [alertname]}",
    "{group_by: [team], routes: [{receiver: db, matchers: [team=db]}]}",
    "{group_by: ['...'], routes: [{receiver: db, matchers: ['team=~db|sql'], continue: true}]}",
    "{group_by: [alertname], routes: [{receiver: db, matchers: [team=db], group_by: [team]}]}
inhibit_rules: [{source_matchers: [alertname=A0], target_matchers: ['alertname=~A[12]']}]",
];

fn config(number: usize) -> String {
    format!(
        "route: {}
receivers:
  - {{name: hook, webhook_configs: [{{url: 'http://127.0.0.1:1/'}}]}}
  - {{name: db, webhook_configs: [{{url: 'http://127.0.0.1:2/'}}]}}
",
        CONFIGS[number].replacen(
            '{',
            "{receiver: hook, group_wait: 2s, group_interval: 5s, repeat_interval: 1h, ",
            1
        )
    )
}

/// One action in a generated scenario.
#[derive(Clone, Debug)]
enum Action {
    Post(u8, u8, bool),
    Wait(u16),
    Silence(u8),
    Reload(usize),
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let one = prop_oneof![
        4 => (0..4_u8, 0..3_u8, any::<bool>())
            .prop_map(|(name, team, ends)| Action::Post(name, team, ends)),
        3 => (1..9000_u16).prop_map(Action::Wait),
        1 => (0..4_u8).prop_map(Action::Silence),
        2 => (0..CONFIGS.len()).prop_map(Action::Reload),
    ];
    prop::collection::vec(one, 1..24)
}

/// Returns the times and bodies of the notifications of a node with this batch size.
fn notified(actions: &[Action], batch_size: usize) -> Vec<(u64, String)> {
    let mut rig = Rig::new(&config(0));
    rig.engine.set_batch_size(batch_size);
    let mut now = 0;
    for action in actions {
        match *action {
            Action::Post(name, team, ends) => {
                let name = format!("A{name}");
                let team = ["db", "sql", "web"][usize::from(team)];
                rig.post(&[("alertname", &name), ("team", team)], ends.then_some(now));
            }
            Action::Wait(ms) => now += u64::from(ms),
            Action::Silence(name) => {
                muting::silence(&mut rig, &format!("A{name}"), now + 6000);
            }
            Action::Reload(number) => {
                rig.world.config = config(number);
                rig.input(Input::request(CallId(9), Request::Reload { dry_run: false }));
            }
        }
        rig.until(now);
    }
    rig.until(now + 400_000);
    assert!(!rig.engine.reloader.is_regrouping());
    let mut notified = rig.world.sent;
    notified.sort();
    notified
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// The batch size of a reload does not affect the notifications in any scenario.
    #[test]
    fn a_reload_in_batches_has_the_same_result(actions in actions()) {
        prop_assert_eq!(notified(&actions, 1), notified(&actions, 1024));
    }
}

/// Returns a node with a batch size of one and seven notified alerts, which has just started
/// regrouping for another configuration.
fn regrouping_rig(number: usize) -> Rig {
    let mut rig = Rig::new(&config(0));
    for name in 0..7 {
        rig.post(&[("alertname", &format!("A{name}")), ("team", "db")], None);
    }
    rig.until(4000);
    rig.engine.set_batch_size(1);
    rig.world.config = config(number);
    rig.inputs.push_back(Input::request(CallId(9), Request::Reload { dry_run: false }));
    while !rig.engine.reloader.is_regrouping() {
        rig.turn(usize::MAX);
    }
    rig
}

/// Posts an alert that the node takes in its next turn.
fn post_soon(rig: &mut Rig, name: &str) {
    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs([("alertname", name), ("team", "sql")]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    rig.inputs.push_back(Input::request(CallId(7), Request::PostAlerts(batch)));
}

fn receivers(view: &View, labels: &Labels) -> Vec<Arc<str>> {
    let mut routes = Vec::new();
    view.config.tree.matches(labels, &mut routes);
    routes.iter().map(|route| view.config.tree.route(*route).receiver.clone()).collect()
}

#[test]
fn posts_and_readers_are_served_during_a_regrouping() {
    let mut rig = regrouping_rig(2);
    let sent = rig.world.sent.len();
    let mut turns = 0;
    while rig.engine.reloader.is_regrouping() && turns < 1000 {
        if turns < 20 {
            post_soon(&mut rig, &format!("B{turns}"));
            let replies = rig.world.replies.len();
            rig.turn(usize::MAX);
            rig.turn(usize::MAX);
            assert!(rig.world.replies.len() > replies, "answered after {turns} turns");
        } else {
            rig.turn(usize::MAX);
        }
        turns += 1;
        assert_eq!(rig.world.sent.len(), sent, "nothing is sent during the regrouping");
        // Each alert is seen with the receivers of the configuration that is shown.
        let view = rig.engine.view();
        let rows = view.list_alerts(&AlertFilter::default(), rig.now.wall, || ());
        assert_eq!(rows.as_slice().len(), rig.engine.state.alerts().len());
        for row in rows.as_slice() {
            let labels = &view.alerts.get(row.id.0).expect("listed").alert.labels;
            let mut seen: Vec<Arc<str>> = rows
                .routes_backwards(row)
                .map(|route| view.config.tree.route(route).receiver.clone())
                .collect();
            seen.reverse();
            assert_eq!(seen, receivers(&view, labels), "{labels} after {turns} turns");
        }
    }
    assert!(turns > 20, "the work was split into batches");
    rig.until(8000);
    // Each alert that was posted during the regrouping is notified exactly once.
    let notified =
        |name: &str| rig.world.sent.iter().filter(|(_, body)| body.contains(name)).count();
    assert_eq!((0..20).map(|n| notified(&format!("\"B{n}\""))).collect::<Vec<_>>(), [1; 20]);
    let groups = rig.engine.state.groups().iter();
    let members: usize = groups.map(|(_, group)| group.members.len()).sum();
    let known =
        rig.engine.state.alerts().iter().map(|(_, entry)| entry.groups as usize).sum::<usize>();
    assert_eq!((members, known), (27, 27));
}

#[test]
fn the_entries_of_a_returned_receiver_suppress_no_new_firing() {
    let post = |name, ends| Action::Post(name, 0, ends);
    let wait = || [Action::Wait(9000)];
    // The receiver `db` gets three alerts. Two resolve and fire again while it has no route.
    let actions = [
        &[Action::Reload(2), post(0, false), post(1, false), post(2, false)][..],
        &wait(),
        &[Action::Reload(0), post(0, true), post(2, true)],
        &wait(),
        &[post(0, false), post(2, false)],
        &wait(),
        &[Action::Reload(2)],
    ]
    .concat();
    for batch_size in [1, 1024] {
        let mut sent = notified(&actions, batch_size);
        sent.retain(|(at, body)| *at >= 27_000 && body.contains(r#""receiver":"db""#));
        let count = |name| sent.iter().filter(|(_, body)| body.contains(name)).count();
        // Each alert also resolves after `resolve_timeout`.
        assert_eq!(["A0", "A1", "A2"].map(count), [2, 1, 2], "in batches of {batch_size}");
    }
}

#[test]
fn a_shutdown_works_at_any_point_of_a_regrouping() {
    for turns in 0..40 {
        let mut rig = regrouping_rig(1);
        post_soon(&mut rig, "B");
        for _ in 0..turns {
            rig.turn(usize::MAX);
        }
        rig.input(Input::Shutdown);
        rig.until(60_000);
        assert!(rig.world.stopped, "after {turns} turns");
        let bytes = rig.world.saved.expect("a checkpoint");
        let checkpoint = persist::DataFile { name: persist::CHECKPOINT_FILE.into(), bytes };
        let saved = persist::recover(vec![checkpoint], false).expect("whole").saved;
        assert_eq!(saved.alerts.len(), 8, "after {turns} turns");
    }
}
