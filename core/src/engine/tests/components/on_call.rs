//! Tests of the components that the extensions file enables, without a node.

use alloc::{boxed::Box, string::ToString as _, sync::Arc, vec, vec::Vec};

use campana_base::{id::GroupId, rng::Seed};
use campana_config::{access::Peer, join_extensions, settings::Settings};
use campana_dispatch::{
    context::Context,
    dispatcher::{self, Dispatcher},
    on_call::OnCall,
    state::State,
};
use campana_labels::Labels;
use campana_model::{
    alert::AlertBatch,
    on_call::{JobReport, OnCallStore},
    silence::Draft,
};
use campana_snapshot::request::Request;

use super::{CONFIG, at, log, post, silence};
use crate::engine::{access::Auditor, load_config};

/// 08:00 UTC is the time 0 of the tests.
const MORNING: &str = "
time_intervals:
  - {name: morning, time_intervals: [{times: [{start_time: '08:00', end_time: '08:02'}]}]}
";

fn state(extensions: &str) -> State {
    let text = join_extensions([CONFIG, MORNING].concat().as_bytes(), "x", extensions.as_bytes());
    let config = load_config(&text, &Settings::default()).expect("valid");
    State::new(at(0), &Settings::default(), Arc::new(config), Seed::from_number(0))
}

/// Evaluates the escalations of a group. Returns the number of alerts for each selected receiver.
fn evaluate(
    (on_call, state, records): &mut (OnCall, State, OnCallStore),
    seconds: u64,
    id: GroupId,
    is_flush: bool,
) -> Vec<usize> {
    let config = state.config().clone();
    let (state, log, health) = (state.lend(at(seconds)), &mut log(), &Default::default());
    let mut cx = Context { state, log, records, health, cluster: None, is_synced: true };
    let flush = dispatcher::select(&mut cx.state, cx.log, &config, id, at(seconds).wall);
    let steps = if is_flush {
        on_call.on_flush(&mut cx, &config, id, &flush, &[])
    } else {
        on_call.overdue_steps(&mut cx, &config, id, &flush)
    };
    steps.iter().map(|selection| selection.alerts.len()).collect()
}

#[test]
fn the_escalator_selects_an_alert_one_step_after_its_first_flush() {
    let mut state = state(
        "receivers: [{name: lead, log_configs: [{}]}]
escalations: [{receiver: hook, steps: [{after: 1m, receiver: lead}]}]",
    );
    post(&mut state, "A", "x");
    let (id, _) = state.pop_due(at(2).instant).expect("a tick");
    let mut rig = (OnCall::default(), state, OnCallStore::default());
    assert_eq!(evaluate(&mut rig, 2, id, true), [0]);
    assert_eq!(rig.0.deadline(at(0)).map(|it| it.at), Some(at(62).instant));
    assert_eq!([61, 62].map(|now| rig.0.pop_due(&mut rig.1.lend(at(now)))), [None, Some(id)]);
    assert_eq!(evaluate(&mut rig, 62, id, false), [1]);
    assert!(rig.0.deadline(at(0)).is_none());
}

#[test]
fn the_heartbeat_monitor_raises_an_alert_one_timeout_after_the_last_beat() {
    let (mut state, mut records) =
        (state("heartbeats: [{name: job, timeout: 1m}]"), OnCallStore::default());
    let mut on_call = OnCall::default();
    on_call.start(&state.lend(at(0)), &mut records);
    // The first timer stores what the heartbeat awaits.
    on_call.check_heartbeats(&state.lend(at(0)), &mut records, true, 10).expect("due");
    let report = JobReport::of_labels("job".into(), &Labels::empty());
    let beat = state.config().extensions().heartbeats.judge(&report).expect("it is known");
    let mut posts = AlertBatch::new();
    on_call.on_report(&state.lend(at(30)), &mut records, &beat, &mut posts);
    assert!(posts.is_empty());
    assert_eq!(on_call.deadline(at(0)).map(|it| it.at), Some(at(90).instant));
    // Peers may know a later beat until the cluster has settled.
    assert!(
        on_call
            .check_heartbeats(&state.lend(at(90)), &mut records, false, 10)
            .expect("due")
            .is_empty()
    );
    let posts = on_call.check_heartbeats(&state.lend(at(91)), &mut records, true, 10).expect("due");
    let [alert] = &Vec::from_iter(posts.iter())[..] else { panic!("one alert") };
    assert_eq!(Labels::from_packed(alert.labels).get("alertname"), Some("HeartbeatMissing"));
    assert_eq!(alert.starts_at.map(|it| it.at), Some(at(90).wall));
}

#[test]
fn the_end_of_a_maintenance_window_is_reported_once() {
    let state = state("maintenance_windows: [{name: w, matchers: [job=a], during: [morning]}]");
    let mut dispatcher = Dispatcher::new(Arc::default(), true);
    dispatcher.start(at(0).wall, &state);
    let ends = [0, 119, 125, 130].map(|now| {
        let ended = dispatcher.take_expired(at(now).wall, &state, 10);
        Vec::from_iter(ended.iter().map(|it| it.ends_at))
    });
    assert_eq!(ends, [vec![], vec![], vec![at(120).wall], vec![]]);
}

#[test]
fn the_auditor_sets_the_author_and_records_a_refusal() {
    let mut state = state(
        "access:
  grants:
    - {users: [ann], may: [silence], scope: {job: [a]}}
    - {users: [bob], may: [silence], scope: {job: [b]}}",
    );
    let id = silence(&mut state);
    let stored = state.silences().table().get(&id.0).expect("stored").clone();
    let rules = state.config().access_rules().expect("rules");
    let mut auditor = Auditor::default();
    let mut put = |user| {
        let mut call = Request::PutSilence(Box::new(Draft {
            id: None,
            matcher_sets: stored.matcher_sets.to_vec(),
            starts_at: at(0).wall,
            ends_at: at(60).wall,
            created_by: "forged".into(),
            comment: "test".into(),
            annotations: Default::default(),
        }));
        let actor = Arc::new(rules.identify(&Peer::default(), Some(user)));
        let (log, records) = (log(), OnCallStore::default());
        let pages = log.pages(state.config());
        let result = auditor.begin(at(0), &actor, &mut call, &state, &records, pages);
        let Request::PutSilence(draft) = call else { panic!("the call keeps its kind") };
        (
            result.map(|()| draft.created_by).map_err(|it| it.to_string()),
            auditor.take_records().len(),
        )
    };
    assert_eq!(put("ann"), (Ok("ann".into()), 0));
    let (result, records) = put("bob");
    assert!(result.as_ref().is_err_and(|it| it.ends_with(r#"the matcher job="b""#)), "{result:?}");
    assert_eq!(records, 1);
}
