//! Tests of the notifier and the observers, with the state that they borrow and without a node.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Level},
    id::SendId,
    rng::{Rng, Seed, Stream},
    time::{Instant, Now},
};
use campana_client::{Exchange, HttpResponse};
use campana_config::settings::Settings;
use campana_dispatch::{
    context::Context,
    delivery::{Deliveries, Effect, End, Finished},
    dispatcher::{self, Dispatcher},
    notification_log::NotificationLog,
    notifier::{Notifier, Report, Wait},
    state::State,
};
use campana_model::{
    health,
    nflog::{Decision, Key, Reason, SkipReason},
};
use campana_storage::persist::Saved;

use super::{at, drain, log, post, silence, state};
use crate::engine::{
    Output,
    effects::Effects,
    observation::{Observation, ObserverContext},
    observers::Observers,
    storage::Storage,
};

/// One alert in one group, whose ticks are at 2 seconds and then every 5, and one webhook.
struct Rig {
    now: Now,
    settings: Settings,
    state: State,
    log: NotificationLog,
    notifier: Notifier,
    observers: Observers,
    fx: Effects,
    /// The requests that have no response yet.
    requests: Vec<(SendId, Exchange)>,
    decisions: Vec<Decision>,
    waits: Vec<Wait>,
    finished: Vec<Finished>,
    /// The events that must not be logged before their change is on disk.
    deferred: Vec<Event>,
}

impl Rig {
    fn new() -> Self {
        let (now, settings, mut state, seed) =
            (at(0), Settings::default(), state(), Seed::from_number(0));
        post(&mut state, "A", "x");
        let config = state.config().clone();
        let rng = || Rng::new(seed, Stream::Delivery);
        let mut deliveries = Deliveries::new(rng(), rng(), Arc::default(), Arc::default());
        deliveries.configure(config.template_set(), false);
        let mut rig = Self {
            now,
            state,
            log: log(),
            notifier: Notifier::new(now, &settings, deliveries, Arc::default()),
            observers: Observers::new(now, &settings, &Saved::default(), None, seed),
            fx: Effects::new(Level::Info),
            settings,
            requests: Vec::new(),
            decisions: Vec::new(),
            waits: Vec::new(),
            finished: Vec::new(),
            deferred: Vec::new(),
        };
        rig.observe(&Observation::Configured(&config));
        drain(&mut rig.fx);
        rig
    }

    /// Submits the flush of the group at one of its ticks. Returns whether a delivery began.
    fn flush(&mut self, seconds: u64) -> bool {
        self.now = at(seconds);
        let config = self.state.config().clone();
        let (id, _) = self.state.pop_due(self.now.instant).expect("a tick");
        let mut state = self.state.lend(self.now);
        let flush = dispatcher::select(&mut state, &self.log, &config, id, self.now.wall);
        let dispatcher = Dispatcher::new(Arc::default(), false);
        let submission = dispatcher.notification(&mut state, id, &flush, &mut Vec::new());
        let health = self.observers.health();
        let mut cx = Context {
            state,
            log: &mut self.log,
            records: &mut Default::default(),
            health,
            cluster: None,
            is_synced: true,
        };
        let integration = &config.receivers[0].integrations[0];
        let has_begun = self.notifier.submit(&mut cx, &submission, integration);
        self.poll();
        has_begun
    }

    /// Takes all reports of the notifier, runs its steps and informs the observers.
    fn poll(&mut self) {
        loop {
            let (state, health) = (self.state.lend(self.now), self.observers.health());
            let mut cx = Context {
                state,
                log: &mut self.log,
                records: &mut Default::default(),
                health,
                cluster: None,
                is_synced: true,
            };
            let Some(report) = self.notifier.poll(&mut cx, self.fx.ids()) else { return };
            match report {
                Report::LookedUp(is_known) => self.observe(&Observation::LookedUp { is_known }),
                Report::Decided(id, decision) => {
                    self.observe(&Observation::Decided(id, decision));
                    self.decisions.push(decision);
                }
                Report::NewError(it, cause) => self.observe(&Observation::NewError(&it, cause)),
                Report::Delayed(_, wait) => self.waits.push(wait),
                Report::Effect(Effect::Work(id, work)) => {
                    let deliveries = self.notifier.deliveries_mut();
                    assert!(deliveries.on_worked(self.now.instant, self.fx.ids(), id, work.run()));
                }
                Report::Effect(Effect::Send(id, exchange, _)) => {
                    self.requests.push((id, *exchange));
                }
                Report::Effect(Effect::Attempted(it)) => self.observe(&Observation::Attempted(&it)),
                Report::Effect(Effect::Finished(it)) => {
                    self.observe(&Observation::Finished(&it));
                    self.finished.push(*it);
                }
                other => panic!("unexpected report: {other:?}"),
            }
        }
    }

    /// Responds to the only request in flight.
    fn respond(&mut self, status: u16) {
        assert_eq!(self.requests.len(), 1);
        let (id, _) = self.requests.remove(0);
        let response = Ok(HttpResponse { status, ..HttpResponse::default() });
        assert!(self.notifier.deliveries_mut().on_sent(self.fx.ids(), id, response));
        self.poll();
    }

    /// Advances to the notifier's next deadline.
    fn wait(&mut self) {
        let instant = self.notifier.deadline().expect("a timer").at;
        self.now = Now { instant, wall: self.now.wall + instant.since(self.now.instant) };
        self.notifier.on_timeout(instant, usize::MAX);
        self.notifier.admit(usize::MAX);
        self.poll();
    }

    fn observe(&mut self, observation: &Observation<'_>) {
        let cx = ObserverContext {
            records: &Default::default(),
            now: self.now,
            settings: &self.settings,
            config: self.state.config(),
            alerts: self.state.alerts(),
            groups: self.state.groups(),
            silences: self.state.silences(),
            inhibitor: self.state.inhibitor(),
            deliveries: self.notifier.deliveries(),
            cluster: None,
            log: &self.log,
            notifier: &self.notifier,
            downtime: self.state.downtime(),
            storage: &Storage::new(at(0).instant, &self.settings, &Saved::default()),
            started_at: at(0).wall,
        };
        self.deferred.extend(self.observers.observe(&cx, observation, &mut self.fx));
    }

    /// Returns the outcome and the number of attempts of each finished delivery.
    fn ends(&self) -> Vec<(End, u32)> {
        self.finished.iter().map(|it| (it.end.clone(), it.attempts)).collect()
    }

    /// Returns the numbers of alerts that the log has as pending and as delivered.
    fn pending_and_delivered(&self) -> (usize, usize) {
        let key = key();
        (
            self.log.pending_alerts(&key).len(),
            self.log.get(&key).map_or(0, |entry| entry.firing.len()),
        )
    }

    fn health(&self) -> health::State {
        self.observers.health().table().values().next().expect("one integration").state.clone()
    }

    /// Returns the value of a series.
    fn metric(&self, series: &str) -> String {
        let mut page = String::new();
        self.observers.metrics_for_readers().write_text(&mut page);
        let prefix = format!("alertmanager_{series} ");
        page.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap_or("missing").to_string()
    }

    /// Takes the logged events.
    fn events(&mut self) -> Vec<Event> {
        let event = |output| match output {
            Output::Log(event) => event,
            other => panic!("unexpected output: {other:?}"),
        };
        drain(&mut self.fx).into_iter().map(event).collect()
    }
}

const GROUP_KEY: &str = "{}:{alertname=\"A\"}";
const DELIVERED: End = End::Delivered(Reason::FirstNotification);

fn key() -> Key {
    let (receiver, integration) = ("hook".into(), "webhook".into());
    Key { group_key: GROUP_KEY.into(), receiver, integration, index: 0 }
}

#[test]
fn the_notifier_sends_a_flush_and_logs_it_after_the_response() {
    let mut rig = Rig::new();
    assert!(rig.flush(2));
    assert_eq!(rig.decisions, [Decision::Notify(Reason::FirstNotification)]);
    let body = String::from_utf8_lossy(&rig.requests[0].1.body).into_owned();
    assert!(body.contains(r#""labels":{"alertname":"A","job":"x"}"#), "{body}");
    assert_eq!((rig.ends(), rig.pending_and_delivered()), (Vec::new(), (1, 0)));

    rig.respond(200);
    assert!(!rig.notifier.has_pending() && rig.notifier.deadline().is_none());
    assert_eq!((rig.ends(), rig.pending_and_delivered()), ([(DELIVERED, 1)].into(), (0, 1)));
}

#[test]
fn the_notifier_repeats_a_notification_only_after_the_repeat_interval() {
    let mut rig = Rig::new();
    rig.flush(2);
    rig.respond(200);
    let requests = [7, 12, 17].map(|tick| {
        rig.flush(tick);
        rig.requests.len()
    });
    assert_eq!(requests, [0, 0, 1]);
    let skip = Decision::Skip(SkipReason::RepeatNotDue { due_at: at(14).wall });
    assert_eq!(rig.decisions[1..], [skip, skip, Decision::Notify(Reason::RepeatIntervalElapsed)]);
}

#[test]
fn the_notifier_opens_one_delivery_per_group_and_integration() {
    let mut rig = Rig::new();
    rig.flush(2);
    post(&mut rig.state, "A", "y");
    assert!(!rig.flush(7));
    assert_eq!(rig.pending_and_delivered(), (2, 0));
    rig.respond(200);
    assert_eq!(rig.pending_and_delivered(), (1, 1));
}

#[test]
fn the_notifier_retries_a_temporary_failure_but_not_a_permanent_one() {
    let mut rig = Rig::new();
    rig.flush(2);
    rig.respond(500);
    assert!(rig.requests.is_empty() && rig.finished.is_empty());
    rig.wait();
    rig.respond(400);
    assert!(matches!(rig.ends()[..], [(End::Failed { is_final: true, .. }, 2)]));
    assert!(rig.notifier.has_pending() && rig.notifier.deadline().is_none());
    assert_eq!(rig.pending_and_delivered(), (1, 0));
}

#[test]
fn the_notifier_holds_notifications_until_the_cluster_has_settled() {
    let mut rig = Rig::new();
    rig.notifier.await_cluster();
    rig.flush(2);
    assert_eq!((&rig.waits[..], rig.requests.len()), (&[Wait::ClusterSync][..], 0));
    rig.notifier.settle(rig.now.instant);
    rig.wait();
    assert_eq!((rig.now.instant, rig.requests.len()), (at(2).instant, 1));
}

#[test]
fn observers_count_posts_and_log_the_invalid_alerts() {
    let mut rig = Rig::new();
    rig.fx = Effects::new(Level::Debug);
    rig.observe(&Observation::Posted { firing: 3, ended: 2, errors: &["a".into(), "b".into()] });
    assert_eq!(rig.events(), [Event::AlertsInvalid { count: 2, err: "a\nb".into() }]);
    let series = [
        r#"alerts_received_total{status="firing",version="v2"}"#,
        r#"alerts_received_total{status="resolved",version="v2"}"#,
        r#"alerts_invalid_total{version="v2"}"#,
    ];
    assert_eq!(series.map(|it| rig.metric(it)), ["3", "2", "2"]);
}

#[test]
fn observers_record_each_attempt_and_defer_the_log_event_of_a_success() {
    let mut rig = Rig::new();
    rig.flush(2);
    rig.respond(500);
    rig.wait();
    rig.respond(200);
    assert!(matches!(rig.events()[..], [Event::NotifyAttemptFailed { attempts: 1, .. }]));
    assert!(matches!(rig.deferred[..], [Event::NotifySuccess { alerts: 1, attempts: 2, .. }]));
    let totals = [
        "notifications_total",
        "notification_requests_total",
        "notification_requests_failed_total",
    ];
    let totals = totals.map(|name| rig.metric(&format!("{name}{{integration=\"webhook\"}}")));
    assert_eq!(totals, ["1", "2", "1"]);
    let records = rig.observers.decisions().latest();
    let newest_first: Vec<&str> = records.map(|record| record.what.word()).collect();
    assert_eq!(newest_first, ["delivered", "retried", "decided"]);
}

#[test]
fn observers_mark_a_receiver_as_failing_until_its_next_delivery() {
    let mut rig = Rig::new();
    assert_eq!(rig.health(), health::State::Untried);
    rig.flush(2);
    rig.respond(400);
    let error = String::from("unexpected status code 400");
    assert_eq!(rig.health(), health::State::Fails { since: at(2).wall, error: error.clone() });
    let (receiver, integration) = (Arc::<str>::from("hook"), Arc::<str>::from("webhook[0]"));
    let fails = Event::ReceiverFails {
        receiver: receiver.clone(),
        integration: integration.clone(),
        err: error,
    };
    let events = rig.events();
    assert!(
        matches!(&events[..], [first, Event::NotifyFailed { num_alerts: 1, .. }] if *first == fails)
    );

    rig.flush(7);
    rig.respond(200);
    assert_eq!(rig.health(), health::State::Works);
    let duration = Duration::from_secs(5);
    assert_eq!(rig.events(), [Event::ReceiverWorks { receiver, integration, duration }]);
}

#[test]
fn a_retry_does_not_cancel_the_flush_at_the_end_of_a_silence() {
    let mut rig = Rig::new();
    post(&mut rig.state, "A", "a");
    let id = silence(&mut rig.state);
    assert!(rig.flush(2));
    rig.respond(503);
    assert_eq!(rig.state.expire_silence(rig.now.wall, &id), Ok(true));
    retry(&mut rig);
    assert_eq!(flush_after_silence(&mut rig, &id), Some(rig.now.instant));
}

#[test]
fn an_alert_that_a_retry_left_out_is_flushed_at_the_end_of_its_silence() {
    let mut rig = Rig::new();
    post(&mut rig.state, "A", "a");
    assert!(rig.flush(2));
    rig.respond(503);
    let id = silence(&mut rig.state);
    retry(&mut rig);
    assert_eq!(rig.state.expire_silence(rig.now.wall, &id), Ok(true));
    assert_eq!(flush_after_silence(&mut rig, &id), Some(rig.now.instant));
}

/// Advances until the retry has started.
fn retry(rig: &mut Rig) {
    let has_started = (0..3).any(|_| {
        rig.wait();
        !rig.requests.is_empty()
    });
    assert!(has_started);
}

/// Processes the end of a silence before the group's next tick. Returns the time of the next flush.
fn flush_after_silence(rig: &mut Rig, id: &silence::Id) -> Option<Instant> {
    assert!(rig.state.groups().next_at() > Some(rig.now.instant));
    let ended = rig.state.silences().table().get(&id.0).expect("stored").clone();
    let muted = rig.state.alerts().iter().filter(|(_, it)| ended.matches(&it.alert.labels));
    for alert in Vec::from_iter(muted.map(|it| it.0)) {
        Dispatcher::new(Arc::default(), true).flush_unmuted(&mut rig.state.lend(rig.now), alert);
    }
    rig.state.groups().next_at()
}
