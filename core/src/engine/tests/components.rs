//! Tests of single components. None of them builds a node.

mod delivery;
mod on_call;

use alloc::{sync::Arc, vec, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::{Event, Level},
    id::{AlertId, CallId, ReadId},
    rng::{Rng, Seed, Stream},
    time::{Instant, Now, Timestamp},
};
use campana_config::{Config, settings::Settings};
use campana_dispatch::{
    delivery::Deliveries,
    dispatcher::Dispatcher,
    notification_log::NotificationLog,
    notifier::{Notifier, RECEIVER_TESTS_MAX},
    state::{Downtime, State, WakeUp},
};
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    alert::{
        AlertBatch, AlertTimes,
        firing::{Transition, Update},
    },
    nflog::{Key, Log},
    silence::{self, Draft},
};
use campana_snapshot::{
    metrics::Metrics,
    request::{ReceiverTest, ReceiverTestError, RequestError, Response, WhatIfRequest},
};
use campana_storage::persist::Saved;

use super::CONFIG;
use crate::engine::{
    Output, Work,
    effects::Effects,
    load_config,
    observers::Observers,
    reloader::{Loading, Reloader},
    replication::Replication,
    scheduler::{Scheduler, ShutdownStep, Task, shutdown::SHUTDOWN_GRACE},
    storage::{Ack, AppendOutcome, Storage},
};

fn at(seconds: u64) -> Now {
    let elapsed = Duration::from_secs(seconds);
    let wall = Timestamp::from_parts(1_800_000_000, 0) + elapsed;
    Now { instant: Instant::from_nanos(0) + elapsed, wall }
}

fn config(text: &str) -> Arc<Config> {
    Arc::new(load_config(text.as_bytes(), &Settings::default()).expect("valid"))
}

fn state() -> State {
    State::new(at(0), &Settings::default(), config(CONFIG), Seed::from_number(0))
}

fn log() -> NotificationLog {
    let retention = Duration::from_secs(60);
    NotificationLog::new(Log::default(), retention)
}

fn drain(fx: &mut Effects) -> Vec<Output> {
    core::iter::from_fn(|| fx.pop()).collect()
}

/// Posts a new alert. Returns its id and the number of groups that it created.
fn post(state: &mut State, name: &str, job: &str) -> (AlertId, usize) {
    let (mut batch, now) = (AlertBatch::new(), at(0));
    let labels = Labels::from_pairs([("alertname", name), ("job", job)]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    let times = AlertTimes::new(None, None, Duration::from_secs(300), now.wall).expect("valid");
    let posted = batch.iter().next().expect("one alert");
    let Ok(Update { id, transition: Transition::New, .. }) =
        state.upsert(now, None, &posted, times, false)
    else {
        panic!("the alert is new");
    };
    state.index_alert(id);
    let mut created = 0;
    state.place(now, id, &mut |_| {}, |_, _| created += 1);
    (id, created)
}

/// Creates a silence that ends after a minute.
fn silence(state: &mut State) -> silence::Id {
    let matcher = Matcher::new("job", Op::Equal, "a").expect("valid");
    let draft = Draft {
        id: None,
        matcher_sets: vec![Matchers::sorted(vec![matcher])],
        starts_at: at(0).wall,
        ends_at: at(60).wall,
        created_by: "test".into(),
        comment: "test".into(),
        annotations: Default::default(),
    };
    state.set_silence(at(0).wall, draft).expect("valid").id
}

#[test]
fn effects_drop_events_below_the_log_level() {
    let mut fx = Effects::new(Level::Info);
    fx.log(Event::GroupCreated { group_key: "a".into() });
    fx.log(Event::WorkPanicked { err: "broken".into() });
    assert!(matches!(drain(&mut fx)[..], [Output::Log(Event::WorkPanicked { .. })]));
}

#[test]
fn state_groups_alerts_and_regroups_them_for_other_routes() {
    let mut state = state();
    let created = [("A", "x"), ("A", "y"), ("B", "x"), ("C", "x")];
    assert_eq!(created.map(|(name, job)| post(&mut state, name, job).1), [1, 0, 1, 1]);
    assert_eq!(state.pop_due(at(1).instant), None, "group_wait has not elapsed");

    let old = state.replace_config(config(&CONFIG.replace("[alertname]", "[job]")));
    assert_eq!(state.regroup(at(1), &old).ended.len(), 3);
    let mut sizes: Vec<usize> = state.groups().iter().map(|(_, it)| it.members.len()).collect();
    sizes.sort_unstable();
    assert_eq!(sizes, [1, 3]);
}

#[test]
fn the_dispatcher_reports_a_silence_that_was_expired_early_once() {
    let (mut state, mut dispatcher) = (state(), Dispatcher::new(Arc::default(), true));
    let id = silence(&mut state);
    dispatcher.start(at(0).wall, &state);
    assert_eq!(state.expire_silence(at(10).wall, &id), Ok(true));
    dispatcher.start(at(0).wall, &state);
    let mut expired = |now| dispatcher.take_expired(at(now).wall, &state, 10).len();
    assert_eq!([expired(9), expired(10), expired(60)], [0, 1, 0]);
}

#[test]
fn downtime_wakes_up_around_an_expiry_and_takes_a_late_wake_up_for_a_pause() {
    let mut downtime = Downtime::new(at(0), Duration::ZERO);
    downtime.track_expiry(at(0).wall, at(300).wall);
    let deadline = |downtime: &Downtime| downtime.deadline(at(0)).map(|it| it.at);
    assert_eq!(deadline(&downtime), Some(at(297).instant));
    assert_eq!([296, 297].map(|now| downtime.wake_up(at(now).wall)), [None, Some(WakeUp::OnTime)]);
    assert_eq!(deadline(&downtime), Some(at(301).instant));
    assert_eq!(downtime.wake_up(at(304).wall), Some(WakeUp::AfterPause));
    assert_eq!(deadline(&downtime), None);
}

#[test]
fn downtime_gives_a_firing_alert_its_validity_period_again() {
    // The alert is valid for 300 seconds, so it has resolved before the second stop.
    let ends = [10, 310].map(|stopped_at| {
        let mut state = state();
        let (id, _) = post(&mut state, "A", "x");
        state.resume(at(400), at(stopped_at).wall, &Log::default());
        (state.extend_restored(), state.alerts().get(id).expect("stored").alert.ends_at.at)
    });
    assert_eq!(ends, [(true, at(700).wall), (false, at(300).wall)]);
}

#[test]
fn the_log_keeps_an_expired_entry_with_open_alerts_while_its_group_exists() {
    let mut log = log();
    let key =
        Key { group_key: "g".into(), receiver: "r".into(), integration: "log".into(), index: 0 };
    log.mark_unconfirmed(at(0).wall, &key, &[7]);
    log.sweep(at(100).wall, None, 10, |_| true, |_| true);
    assert!(log.may_be_firing(&key, 7) && log.swept_until() == Timestamp::ZERO);
    log.sweep(at(100).wall, None, 10, |_| false, |_| true);
    assert!(!log.may_be_firing(&key, 7) && log.swept_until() >= at(0).wall);
}

#[test]
fn storage_acknowledges_a_silence_only_after_its_append() {
    for is_written in [true, false] {
        let (mut state, mut fx, now) = (state(), Effects::new(Level::Error), at(0).instant);
        let mut storage = Storage::new(now, &Settings::default(), &Saved::default());
        let id = silence(&mut state);
        storage.note_silence(now, state.silences(), &id);
        let ack = Ack::Response(CallId(1), Ok(Response::SilenceStored(id)), "applied");
        storage.acknowledge_when_durable(now, ack, &mut fx);
        let append = storage.next_append(now, state.alerts()).expect("a change");
        storage.release_acks(now, &mut fx);
        assert!(fx.pop().is_none() && append.sync);
        if is_written {
            assert_eq!(storage.on_appended(now, append.id, Ok(())), AppendOutcome::Succeeded);
            storage.release_acks(now, &mut fx);
            assert!(matches!(
                drain(&mut fx)[..],
                [Output::Response(_, Ok(Response::SilenceStored(_)))]
            ));
        } else {
            storage.fail(now, "full", &mut fx);
            assert!(matches!(
                drain(&mut fx)[..],
                [Output::Response(_, Err(RequestError::NotDurable(_)))]
            ));
        }
    }
}

#[test]
fn replication_contacts_its_peer_after_joining() {
    let mut settings = Settings::default();
    settings.cluster.peers = vec!["127.0.0.1:2".into()];
    let address = "127.0.0.1:1".parse().expect("an address");
    let settings = crate::engine::gossip_settings(&settings, address).expect("valid");
    for (settings, is_enabled) in [(Some(settings), true), (None, false)] {
        let mut replication = Replication::new(at(0), settings, Seed::from_number(0));
        let (mut metrics, mut fx) = (Metrics::default(), Effects::new(Level::Error));
        replication.join(at(0).instant, &mut metrics);
        while replication.poll(&mut metrics, &mut fx).is_some() {}
        assert_eq!(drain(&mut fx).iter().any(|it| matches!(it, Output::Stream(..))), is_enabled);
        assert!(replication.cluster().is_none_or(|it| it.member_count() == 1));
        assert_eq!(replication.has_peers(), is_enabled);
    }
}

#[test]
fn requests_during_a_reload_share_the_next_one() {
    let settings = Arc::new(Settings { config_file: Some("c.yml".into()), ..Settings::default() });
    let (mut reloader, mut fx) = (Reloader::default(), Effects::new(Level::Error));
    (1..=3).for_each(|call| reloader.request(CallId(call), false, &settings, &mut fx));
    let [Output::Read(id, _)] = drain(&mut fx)[..] else { panic!("one read") };
    let other = reloader.on_config_read(ReadId(id.0 + 1), Ok(Vec::new()), &settings, &mut fx);
    assert!(matches!(other, Loading::Unexpected));

    reloader.finish(Ok(()), &config(CONFIG), &settings, &mut fx);
    assert!(matches!(drain(&mut fx)[..], [Output::Response(CallId(1), _), Output::Read(..)]));
    reloader.finish(Ok(()), &config(CONFIG), &settings, &mut fx);
    let outputs = drain(&mut fx);
    assert!(matches!(
        outputs[..],
        [Output::Response(CallId(2), _), Output::Response(CallId(3), _)]
    ));
}

#[test]
fn only_a_large_change_of_grouping_needs_a_worker() {
    let mut state = state();
    post(&mut state, "A", "x");
    post(&mut state, "B", "x");
    let is_needed = |(from, to), batch_size| {
        Reloader::needs_regrouping(
            &state,
            &log(),
            &config(&CONFIG.replace::<&str>(from, to)),
            batch_size,
        )
    };
    assert!(is_needed(("[alertname]", "[job]"), 1) && is_needed(("=crit", "=high"), 1));
    assert!(!is_needed(("[alertname]", "[job]"), 2) && !is_needed(("12s", "13s"), 1));
}

#[test]
fn tasks_for_expired_silences_share_a_scan_that_has_not_begun() {
    for (next, count) in [(0, 1), (5, 2)] {
        let mut scheduler = Scheduler::default();
        scheduler.push(Task::Unmute { ended: silence::Ended::new(Vec::new()).into(), next });
        scheduler.push(Task::Unmute { ended: silence::Ended::new(Vec::new()).into(), next: 0 });
        assert_eq!(core::iter::from_fn(|| scheduler.pop()).count(), count);
    }
}

#[test]
fn a_shutdown_saves_after_notifications_and_drains_after_saving() {
    let (mut scheduler, now) = (Scheduler::default(), at(0).instant);
    assert!(scheduler.begin_shutdown(now) && !scheduler.begin_shutdown(now));
    // This checkpoint had started earlier.
    scheduler.on_saved();
    assert!(
        scheduler.next_shutdown_step(false).is_none()
            && matches!(scheduler.next_shutdown_step(true), Some(ShutdownStep::Save))
    );
    assert!(!scheduler.is_grace_over(now) && scheduler.is_grace_over(now + SHUTDOWN_GRACE));
    scheduler.on_saving();
    assert!(scheduler.next_shutdown_step(true).is_none());
    scheduler.on_saved();
    assert!(matches!(scheduler.next_shutdown_step(false), Some(ShutdownStep::Drain)));
}

#[test]
fn receiver_tests_are_limited_and_need_a_known_receiver() {
    let rng = || Rng::new(Seed::from_number(0), Stream::Delivery);
    let deliveries = Deliveries::new(rng(), rng(), Arc::default(), Arc::default());
    let mut notifier = Notifier::new(at(0), &Settings::default(), deliveries, Arc::default());
    let config = config(CONFIG);
    let mut begin = |call: usize, receiver: &str| {
        let request = ReceiverTest {
            receiver: receiver.into(),
            labels: Labels::empty(),
            is_rate_limited: false,
        };
        notifier.begin_test(at(0), CallId(call as u64), &request, &config)
    };
    assert!(matches!(begin(0, "other"), Err(ReceiverTestError::Unknown(_))));
    assert!((0..RECEIVER_TESTS_MAX).all(|call| begin(call, "hook").is_ok()));
    assert!(matches!(begin(RECEIVER_TESTS_MAX, "hook"), Err(ReceiverTestError::Busy)));
    assert_eq!(notifier.deliveries().len(), RECEIVER_TESTS_MAX);
}

#[test]
fn cancelling_a_what_if_job_also_replies_to_the_call_that_started_it() {
    let settings = Arc::new(Settings::default());
    let saved = Saved { history: Some(Vec::new()), ..Saved::default() };
    let mut observers = Observers::new(at(0), &settings, &saved, None, Seed::from_number(0));
    let (config, mut fx) = (config(CONFIG), Effects::new(Level::Error));
    let begin = WhatIfRequest::Begin { config: CONFIG.into(), since: Duration::from_secs(60) };
    observers.on_what_if(at(0), CallId(1), begin, &config, &settings, &mut fx);
    assert!(matches!(drain(&mut fx)[..], [Output::Work(_, Work::WhatIf(_))]));
    observers.on_what_if(at(0), CallId(2), WhatIfRequest::Cancel(1), &config, &settings, &mut fx);
    let outputs = drain(&mut fx);
    assert!(matches!(
        outputs[..],
        [Output::Response(CallId(1), Err(RequestError::WhatIf(_))), Output::Response(CallId(2), _)]
    ));
}

#[test]
fn a_shutdown_abandons_the_tasks_but_not_the_backlog() {
    let (mut scheduler, now) = (Scheduler::default(), at(0).instant);
    assert_eq!(scheduler.backlog_deadline(now), None);
    scheduler.push(Task::SweepAlerts { next: 0 });
    assert_eq!(scheduler.backlog_deadline(now).map(|it| it.at), Some(now));
    scheduler.begin_shutdown(now);
    assert_eq!(scheduler.backlog_deadline(now), None);
    scheduler.set_backlog(true);
    assert_eq!(scheduler.backlog_deadline(now).map(|it| it.at), Some(now));
}
