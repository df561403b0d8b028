//! Observers: each domain event is reported once, and consumed by the log, the metrics, the
//! decision log, receiver health, the event recorder, history and the tracer.
//!
//! Nothing is built for a disabled observer. The variant of an observation is known at each call
//! site, so the functions here are inlined; otherwise a flush would cost 600 more instructions.

mod failures;
pub(crate) mod what_if;

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Level, Part, SilenceChange},
    id::{CallId, ReadId, SendId, WorkId},
    rng::{Rng, Seed, Stream},
    time::{Deadline, Now, earliest_of},
};
use campana_client::{Exchange, HttpResponse, SendError};
use campana_config::{Config, settings::Settings};
use campana_dispatch::{
    delivery::{Deliveries, End, Finished, HealthEffect, Role},
    naming::{integration_id, integration_id_of, integration_name},
    notification_log::Abandoned,
};
use campana_integrations::{
    Integration,
    attempt::{AttemptWarnings, FallbackReport},
};
use campana_model::{
    decision_log::{DecisionKind, DecisionLog, Record},
    group::FlushResult,
    health::{self, HealthTracker, IntegrationKey},
    nflog::{self, KeyKind, SkipReason},
    on_call::{record::Id, store::Changed},
    silence::Silence,
};
use campana_snapshot::{
    compared::WhatIfJob,
    metrics::{FailureReason, Metrics, Suppressed},
    request::{IntegrationTestResult, WhatIfRequest},
};
use campana_storage::persist::Saved;

use self::what_if::WhatIfs;
use super::{
    Output, PartResult, Served,
    effects::Effects,
    history::History,
    observation::{Observation, ObserverContext},
    recorder::{EVENT_DRAIN, Recorder},
    tracing::{SPAN_DRAIN, Tracer},
};

/// How many abandoned alerts one log line names.
const LOGGED_ALERTS_MAX: usize = 10;

/// The components that store or export observations.
#[derive(Debug)]
pub(super) struct Observers {
    metrics: Metrics,
    decisions: DecisionLog,
    health: HealthTracker,
    tracer: Tracer,
    recorder: Option<Box<Recorder>>,
    history: Option<Box<History>>,
    what_ifs: WhatIfs,
}

impl Observers {
    /// `recorder` is `None` unless its feature is enabled.
    pub(super) fn new(
        now: Now,
        settings: &Settings,
        saved: &Saved,
        recorder: Option<Box<Recorder>>,
        seed: Seed,
    ) -> Self {
        let mut metrics = Metrics::new(settings.features.detail());
        metrics.set_alert_limit(settings.alerts_per_alertname_limit);
        Self {
            metrics,
            decisions: DecisionLog::default(),
            health: HealthTracker::default(),
            tracer: Tracer::new(Rng::new(seed, Stream::Trace), settings.environment.clone()),
            recorder,
            history: History::new(now.instant, settings, saved).map(Box::new),
            what_ifs: WhatIfs::default(),
        }
    }

    /// Applies a configuration to the tracer and the event recorder.
    pub(super) fn configure(
        &mut self,
        now: Now,
        config: &Config,
        settings: &Settings,
        fx: &mut Effects,
    ) {
        // The runtime traces its requests to clients only while tracing is on.
        if let Some(is_on) = self.tracer.configure(config) {
            fx.push(Output::Trace(is_on));
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.configure(now, config, settings, fx);
        }
    }

    pub(super) const fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Lends the metrics for counts that no other observer needs, such as replication's traffic.
    pub(super) const fn metrics_mut(&mut self) -> &mut Metrics {
        &mut self.metrics
    }

    /// Counts a failed journal write. Returns whether the journal worked before.
    pub(super) fn record_journal_failure(&mut self) -> bool {
        self.metrics.journal.record_failure()
    }

    /// Returns a copy of the metrics that includes those of the event recorder.
    pub(super) fn metrics_for_readers(&self) -> Metrics {
        let mut metrics = self.metrics.clone();
        metrics.recorder = self.recorder.as_ref().map(|recorder| recorder.counts());
        metrics
    }

    pub(super) const fn decisions(&self) -> &DecisionLog {
        &self.decisions
    }

    pub(super) const fn health(&self) -> &HealthTracker {
        &self.health
    }

    /// Records the results of a receiver test in the health of its integrations.
    pub(super) fn on_tested(&mut self, now: Now, receiver: &str, all: &[IntegrationTestResult]) {
        for result in all {
            self.health.tested((receiver, &result.integration), now.wall, result.error());
        }
    }

    /// Records the integrations that lack a secret file, each with its error.
    pub(super) fn on_secrets_checked(
        &mut self,
        now: Now,
        errors: &BTreeMap<IntegrationKey, Arc<str>>,
        fx: &mut Effects,
    ) {
        for (slot, change) in self.health.set_secret_errors(errors, now.wall) {
            fx.log(health_changed(&slot, change));
        }
    }

    /// Loads the health of receivers from the last run.
    pub(super) fn restore_health(
        &mut self,
        cx: &ObserverContext<'_>,
        saved: Vec<health::StoredHealth>,
    ) {
        if !cx.records.hand_pages().is_empty() {
            self.track_health(cx);
        }
        self.health.restore(saved);
    }

    /// Tracks the health of the receivers that are in use now.
    fn track_health(&mut self, cx: &ObserverContext<'_>) {
        let slots = cx.config.receivers_in_use(cx.records).flat_map(|receiver| {
            receiver.integrations.iter().map(|integration| slot(&receiver.name, integration))
        });
        let exists = |key: &str| cx.groups.has_key(key) || KeyKind::of(key) == KeyKind::Digest;
        self.health.configure(slots, exists);
    }

    pub(super) fn recorder(&self) -> Option<&Recorder> {
        self.recorder.as_deref()
    }

    pub(super) fn recorder_mut(&mut self) -> Option<&mut Recorder> {
        self.recorder.as_deref_mut()
    }

    pub(super) fn history(&self) -> Option<&History> {
        self.history.as_deref()
    }

    pub(super) fn history_mut(&mut self) -> Option<&mut History> {
        self.history.as_deref_mut()
    }

    /// Passes on the events and history that an input has caused.
    #[inline]
    pub(super) fn write(&mut self, cx: &ObserverContext<'_>, is_draining: bool, fx: &mut Effects) {
        if let Some(recorder) = &mut self.recorder {
            recorder.dispatch_events(cx.now, fx);
        }
        if let Some(history) = &mut self.history {
            history.write(cx, is_draining, fx);
        }
    }

    /// Abandons spans and events that a shutdown has `waited` for too long.
    pub(super) fn limit_drain(&mut self, waited: Duration, fx: &mut Effects) {
        if waited >= SPAN_DRAIN
            && let Some(export) = self.tracer.give_up()
        {
            fx.push(Output::Cancel(export));
        }
        if waited >= EVENT_DRAIN
            && let Some(recorder) = self.recorder.take()
        {
            recorder.drop_events(fx);
        }
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        let recorder = self.recorder.as_ref().and_then(|recorder| recorder.deadline());
        let history = self.history.as_ref().and_then(|history| history.deadline());
        earliest_of([self.tracer.deadline(), recorder, history])
    }

    /// Returns whether all events, history and spans are written.
    pub(super) fn is_idle(&self) -> bool {
        let recorder = self.recorder.as_ref();
        let history = self.history.as_ref();
        recorder.is_none_or(|recorder| recorder.is_idle())
            && history.is_none_or(|history| history.is_idle())
            && self.tracer.is_idle()
    }
}

// Jobs on history.
impl Observers {
    /// Starts, reports or cancels a what-if job.
    pub(super) fn on_what_if(
        &mut self,
        now: Now,
        call: CallId,
        request: WhatIfRequest,
        config: &Config,
        settings: &Arc<Settings>,
        fx: &mut Effects,
    ) {
        let request = what_if::with_extensions(request, config);
        self.what_ifs.on_request(now, call, request, self.history.as_deref(), settings, fx);
    }

    /// Passes the content of a history file to the what-if job.
    pub(super) fn on_history_read(
        &mut self,
        id: ReadId,
        content: Result<Vec<u8>, String>,
        fx: &mut Effects,
    ) {
        self.what_ifs.on_read(id, content, self.history.as_deref(), fx);
    }

    /// Continues the what-if job after one of its parts.
    pub(super) fn on_part(&mut self, now: Now, id: WorkId, result: PartResult, fx: &mut Effects) {
        self.what_ifs.on_part(now, id, result, fx);
    }

    /// Returns the status of the latest what-if job.
    pub(super) fn what_if(&self) -> Option<WhatIfJob> {
        self.what_ifs.last()
    }

    /// Handles a panic on a worker. Returns whether the job encoded or replayed history.
    pub(super) fn on_work_lost(
        &mut self,
        now: Now,
        id: WorkId,
        error: &str,
        fx: &mut Effects,
    ) -> bool {
        self.history.as_mut().is_some_and(|history| history.on_job_lost(now, id))
            || self.what_ifs.on_part_lost(now, id, error, fx)
    }
}

// Tracing.
impl Observers {
    /// Returns whether spans wait for their export.
    pub(super) const fn has_spans(&self) -> bool {
        self.tracer.has_spans()
    }

    /// Records the span of a request that the runtime has served.
    pub(super) fn trace_served(&mut self, now: Now, served: &Served) {
        self.tracer.serve(now, served);
    }

    /// Begins the span of a delivery's request, if tracing is on.
    #[inline]
    pub(super) fn trace_request(
        &mut self,
        now: Now,
        id: SendId,
        exchange: &mut Exchange,
        deliveries: &Deliveries,
    ) {
        self.tracer.trace_request(now, id, exchange, deliveries);
    }

    /// Ends the span of a delivery's request, if it has one.
    #[inline]
    pub(super) fn trace_response(
        &mut self,
        now: Now,
        id: SendId,
        result: &Result<HttpResponse, SendError>,
    ) {
        self.tracer.end_request(now, id, Some(result));
    }

    /// Exports the spans that are due; during the drain of a shutdown, all of them.
    pub(super) fn export_spans(&mut self, now: Now, is_draining: bool, fx: &mut Effects) {
        self.tracer.export_due(now, is_draining, fx);
    }

    /// Takes the result of an export. Returns whether it was awaited.
    pub(super) fn on_spans_exported(
        &mut self,
        now: Now,
        id: SendId,
        result: &Result<HttpResponse, SendError>,
        is_shutting_down: bool,
        fx: &mut Effects,
    ) -> bool {
        self.tracer.on_exported(now, id, result, is_shutting_down, fx)
    }
}

impl Observers {
    /// Handles an observation. Returns an event to log once the change is on disk.
    #[inline(always)]
    pub(super) fn observe(
        &mut self,
        cx: &ObserverContext<'_>,
        observation: &Observation<'_>,
        fx: &mut Effects,
    ) -> Option<Event> {
        self.update_metrics(cx, observation);
        self.record_decision(cx, observation);
        let change = self.update_health(cx, observation);
        if let Some(recorder) = &mut self.recorder {
            recorder.observe(cx, observation);
        }
        if let Some(history) = &mut self.history {
            history.observe(cx, observation);
        }
        if self.tracer.is_on() {
            self.tracer.observe(cx.now, observation);
            if let Observation::Configured(_) = observation {
                self.tracer.end_flushes(cx.now, |id| cx.groups.flush_in_progress(id).is_none());
            }
        }
        let mut log = |event| fx.log(event);
        if let Some(change) = change {
            log(change);
        }
        match observation {
            Observation::Finished(finished)
                if matches!(finished.end, End::Delivered(_)) && finished.attempts > 0 =>
            {
                if finished.plan.role.is_fallback()
                    && let Some(receiver) = cx.notifier.replaced_receiver(&finished.plan.log_key)
                {
                    log(Event::ReceiverReplaced {
                        receiver: receiver.clone(),
                        instead: finished.plan.notification.receiver.clone(),
                        alerts: finished.plan.notification.alerts.len() as u64,
                    });
                }
                return Some(Event::NotifySuccess {
                    receiver: finished.plan.notification.receiver.clone(),
                    integration: integration_name(&finished.plan.integration),
                    group_key: finished.plan.notification.group_key.clone(),
                    alerts: finished.plan.notification.alerts.len() as u64,
                    attempts: finished.attempts,
                    duration: finished.took,
                });
            }
            Observation::Finished(finished) if matches!(finished.end, End::Failed { .. }) => {
                failures::log_delivery(cx, finished, log)
            }
            Observation::Undelivered(undelivered) if !undelivered.is_from_peer => {
                failures::log_receipt(cx, undelivered, log)
            }
            Observation::FlushEnded(_, flush_result) => log_flush_end(cx, flush_result, log),
            Observation::Configured(config) => log_config(cx, config, log),
            observation => {
                if let Some(event) = event(cx, observation) {
                    log(event);
                }
            }
        }
        None
    }

    #[inline(always)]
    fn update_metrics(&mut self, cx: &ObserverContext<'_>, observation: &Observation<'_>) {
        let metrics = &mut self.metrics;
        match observation {
            Observation::Posted { firing, ended, errors } => {
                let count = firing + ended;
                let invalid = errors.len() as u64;
                metrics.record_received_many(*firing, *ended);
                metrics.record_subscriber_writes(count - invalid);
                metrics.record_processed_many(count - invalid);
                if invalid > 0 {
                    metrics.record_invalid(invalid);
                }
            }
            Observation::Limited { alertname, .. } => metrics.record_limited(alertname),
            Observation::Muted { flush } => {
                let mut looked_up = flush.alerts.len();
                for (reason, count) in &flush.muted {
                    metrics.notifications.record_suppressed(*reason, *count as u64);
                    if *reason == Suppressed::Silence {
                        looked_up += count;
                    }
                }
                // Each alert that reached the last stage was looked up among the silences.
                metrics.silences.store.record_queries(looked_up as u64);
            }
            // A deterministic state machine cannot measure the duration of a lookup.
            Observation::LookedUp { is_known } => metrics.nflog.record_query(0.0, *is_known),
            Observation::Decided(id, nflog::Decision::Notify(_)) => {
                if let Some(plan) = cx.deliveries.plan(*id) {
                    let name = plan.integration.name;
                    let receiver = &plan.notification.receiver;
                    metrics.notifications.record_notification(name, receiver);
                }
            }
            Observation::Abandoned(Abandoned { key, alerts, .. }) => {
                metrics.notifications.record_abandoned(
                    &key.integration,
                    &key.receiver,
                    alerts.len() as u64,
                );
            }
            Observation::Undelivered(undelivered) if !undelivered.is_from_peer => {
                let name = integration_id_of(&undelivered.key).name;
                metrics.notifications.record_failed(
                    name,
                    &undelivered.key.receiver,
                    FailureReason::Other,
                );
            }
            Observation::TemplatesFailed(report) => {
                metrics.notifications.record_replaced(report.integration.name, &report.receiver);
            }
            Observation::ServiceWarned(warnings) => {
                let count = warnings.texts.len() as u64;
                metrics.notifications.record_remarks(
                    warnings.integration.name,
                    &warnings.receiver,
                    count,
                );
            }
            Observation::Attempted(attempt) => metrics.notifications.record_attempt(
                attempt.integration.name,
                &attempt.receiver,
                attempt.took.as_secs_f64(),
                !attempt.failed,
            ),
            Observation::Finished(Finished { plan, end: End::Failed { cause, .. }, .. }) => {
                let name = plan.integration.name;
                let receiver = &plan.notification.receiver;
                metrics.notifications.record_failed(name, receiver, *cause);
            }
            Observation::Configured(config) => {
                let used = || config.receivers.iter().filter(|receiver| receiver.used);
                let integrations = used().map(|receiver| receiver.integrations.len());
                metrics.record_reload(
                    config.hash,
                    cx.now.wall,
                    used().count() as u64,
                    integrations.sum::<usize>() as u64,
                    config.inhibit_rules.len() as u64,
                );
                metrics.retain_receivers(|name| config.receiver(name).is_some());
                metrics.notifications.seed(used().flat_map(|receiver| {
                    receiver
                        .integrations
                        .iter()
                        .map(|integration| (integration.name, &*receiver.name))
                }));
            }
            Observation::ReloadFailed(_) => metrics.record_reload_failed(),
            Observation::ReloadHeld(reason) => metrics.record_reload_held(reason),
            Observation::Appended(append) => {
                metrics.journal.record_append(append.bytes.len() as u64, append.sync);
            }
            Observation::JournalRecovered => metrics.journal.record_recovery(),
            Observation::CheckpointEncoded(bytes) => {
                metrics.silences.store.record_snapshot(0.0, *bytes as u64);
                metrics.nflog.record_snapshot(0.0, *bytes as u64);
            }
            Observation::CheckpointSaved(result) => {
                metrics.silences.store.record_maintenance(result.is_ok());
                metrics.nflog.record_maintenance(result.is_ok());
            }
            Observation::Escalated(key) => metrics.record_escalation_steps(&key.receiver, 1),
            Observation::SilencesSwept => metrics.silences.store.record_gc(0.0),
            Observation::LogSwept { .. } => metrics.nflog.record_gc(0.0),
            Observation::Ignored { .. } => metrics.record_ignored_input(),
            _ => {}
        }
    }

    /// Adds a decision to the decision log.
    #[inline(always)]
    fn record_decision(&mut self, cx: &ObserverContext<'_>, observation: &Observation<'_>) {
        let (group_key, receiver, kind) = match observation {
            Observation::Flushed { group_key, receiver, alerts, left } => {
                let kind = DecisionKind::Flushed { alerts: *alerts as u32, left: *left as u32 };
                (*group_key, *receiver, kind)
            }
            Observation::Decided(id, decision) => {
                let Some(plan) = cx.deliveries.plan(*id) else { return };
                let integration = integration_id(&plan.integration);
                let kind = match decision {
                    nflog::Decision::Notify(reason) => {
                        DecisionKind::Told { integration, reason: reason.as_str() }
                    }
                    nflog::Decision::Skip(reason) => {
                        DecisionKind::Skipped { integration, reason: *reason }
                    }
                };
                (&plan.notification.group_key, &plan.notification.receiver, kind)
            }
            Observation::Delayed(id, wait) => {
                let Some(plan) = cx.deliveries.plan(*id) else { return };
                let integration = integration_id(&plan.integration);
                let kind = DecisionKind::Waiting { integration, reason: wait.as_str() };
                (&plan.notification.group_key, &plan.notification.receiver, kind)
            }
            Observation::Undelivered(undelivered) => {
                let integration = integration_id_of(&undelivered.key);
                let error = undelivered.error.clone();
                let kind = DecisionKind::Failed { integration, error };
                for group_key in
                    undelivered.group_keys.iter().filter(|key| **key != undelivered.key.group_key)
                {
                    let group_key = group_key.clone();
                    let receiver = undelivered.key.receiver.clone();
                    let record =
                        Record { at: cx.now.wall, group_key, receiver, what: kind.clone() };
                    self.decisions.push(record);
                }
                (&undelivered.key.group_key, &undelivered.key.receiver, kind)
            }
            Observation::Abandoned(abandoned) => {
                let kind = DecisionKind::Failed {
                    integration: integration_id_of(&abandoned.key),
                    error: abandoned.error(),
                };
                (&abandoned.key.group_key, &abandoned.key.receiver, kind)
            }
            Observation::Attempted(attempt) => {
                let Some(error) = attempt.retried.clone() else { return };
                let kind = DecisionKind::Retried {
                    integration: integration_id(&attempt.integration),
                    error,
                };
                (&attempt.group_key, &attempt.receiver, kind)
            }
            Observation::Finished(finished) => {
                let integration = integration_id(&finished.plan.integration);
                let kind = match &finished.end {
                    End::Delivered(_) => {
                        DecisionKind::Delivered { integration, attempts: finished.attempts }
                    }
                    End::Failed { error, .. } => {
                        DecisionKind::Failed { integration, error: error.clone() }
                    }
                    End::Skipped(_) => return,
                };
                let notification = &finished.plan.notification;
                (&notification.group_key, &notification.receiver, kind)
            }
            _ => return,
        };
        let group_key = group_key.clone();
        let receiver = receiver.clone();
        self.decisions.push(Record { at: cx.now.wall, group_key, receiver, what: kind });
    }
}

impl Observers {
    /// Updates the health of receivers. Returns the log event for a change, if any.
    #[inline(always)]
    fn update_health(
        &mut self,
        cx: &ObserverContext<'_>,
        observation: &Observation<'_>,
    ) -> Option<Event> {
        match observation {
            Observation::Decided(id, nflog::Decision::Notify(_)) => {
                let plan = cx.deliveries.plan(*id)?;
                let slot = slot(&plan.notification.receiver, &plan.integration);
                let since = cx.now.wall - cx.now.instant.since(plan.since);
                self.health.wanted(&slot, &plan.notification.group_key, since);
                None
            }
            Observation::Attempted(attempt) => {
                let slot = slot(&attempt.receiver, &attempt.integration);
                let now = cx.now.wall;
                let change = match &attempt.error {
                    // A summary of old pages makes one attempt, and its end says whether it counts.
                    Some(_) if attempt.role == Role::OldSummary && attempt.pause.is_none() => None,
                    Some(error) => self.health.failed(&slot, now, error, attempt.pause, false),
                    None if attempt.failed => None,
                    None => self.health.delivered(&slot, &attempt.group_key, now, attempt.waited),
                };
                change.map(|change| health_changed(&slot, change))
            }
            Observation::Finished(Finished { plan, end, health_effect, .. }) => match end {
                End::Skipped(SkipReason::ClaimedByPeer | SkipReason::Reconfigured)
                | End::Failed { cause: FailureReason::ContextCanceled, .. } => None,
                End::Delivered(_) | End::Skipped(_) => {
                    if self.health.has_waits() {
                        let slot = slot(&plan.notification.receiver, &plan.integration);
                        self.health.settled(&slot, &plan.notification.group_key);
                    }
                    None
                }
                End::Failed { error, .. } => {
                    let slot = slot(&plan.notification.receiver, &plan.integration);
                    let (now, group_key) = (cx.now.wall, &plan.notification.group_key);
                    let change = match health_effect {
                        HealthEffect::Counts => {
                            self.health.failed(&slot, now, &Arc::from(&**error), None, true)
                        }
                        HealthEffect::Excuses => self.health.excuse(&slot, group_key, now),
                        HealthEffect::None => {
                            self.health.settled(&slot, group_key);
                            None
                        }
                    };
                    change.map(|change| health_changed(&slot, change))
                }
            },
            Observation::Undelivered(undelivered) => {
                self.health.retract(&slot_of(&undelivered.key), undelivered.lost_at?);
                None
            }
            Observation::Checked(checked) => {
                let (slot, ..) = checked;
                self.health.checked(checked, cx.now.wall).map(|change| health_changed(slot, change))
            }
            Observation::Settled(key) => {
                self.health.settled(&slot_of(key), &key.group_key);
                None
            }
            Observation::Refused(key, pages) => {
                self.health.set_refused(&slot_of(key), Arc::clone(pages));
                None
            }
            Observation::Configured(_)
            | Observation::RecordChanged {
                changed: Changed { id: Id::HandPage(_), old: None, .. },
                ..
            } => {
                self.track_health(cx);
                None
            }
            _ => None,
        }
    }
}

fn slot(receiver: &Arc<str>, integration: &Integration) -> IntegrationKey {
    IntegrationKey { receiver: receiver.clone(), integration: integration_id(integration) }
}

fn slot_of(key: &nflog::Key) -> IntegrationKey {
    IntegrationKey { receiver: key.receiver.clone(), integration: integration_id_of(key) }
}

fn health_changed(slot: &IntegrationKey, change: health::Change) -> Event {
    let receiver = slot.receiver.clone();
    let integration = slot.integration.to_string().into();
    match change {
        health::Change::Fails(err) => {
            Event::ReceiverFails { receiver, integration, err: String::from(&*err) }
        }
        health::Change::Works(duration) => Event::ReceiverWorks { receiver, integration, duration },
    }
}

/// Returns the log event for an observation, if it has one.
#[inline(always)]
fn event(cx: &ObserverContext<'_>, observation: &Observation<'_>) -> Option<Event> {
    Some(match observation {
        Observation::Posted { errors, .. } if !errors.is_empty() => {
            Event::AlertsInvalid { count: errors.len() as u64, err: errors.join("\n") }
        }
        Observation::Limited { alertname, max } => {
            let err = format!("the limit of alerts with this name ({max}) is reached");
            Event::AlertLimited { alertname: (*alertname).into(), err }
        }
        // This would be built for each flush, and is rarely logged.
        Observation::Flushed { group_key, alerts, .. } if cx.settings.log_level <= Level::Debug => {
            Event::GroupFlushing { group_key: (*group_key).clone(), alerts: *alerts as u64 }
        }
        Observation::TemplatesFailed(FallbackReport {
            receiver,
            integration,
            group_key,
            texts,
        }) => {
            let texts = texts.iter().map(|text| format!("{}: {}", text.field, text.error).into());
            Event::TemplatesFailed {
                receiver: receiver.clone(),
                integration: integration_name(integration),
                group_key: group_key.clone(),
                err: texts.collect(),
            }
        }
        Observation::ServiceWarned(AttemptWarnings { receiver, integration, group_key, texts }) => {
            Event::NotifyRemark {
                receiver: receiver.clone(),
                integration: integration_name(integration),
                group_key: group_key.clone(),
                remarks: texts.iter().map(|text| text.as_str().into()).collect(),
            }
        }
        Observation::NewError(attempt, cause) => failures::retry_warning(cx, attempt, *cause)?,
        Observation::Delayed(id, wait) if cx.settings.log_level <= Level::Debug => {
            let plan = cx.deliveries.plan(*id)?;
            Event::NotifyDelayed {
                receiver: plan.notification.receiver.clone(),
                integration: integration_name(&plan.integration),
                group_key: plan.notification.group_key.clone(),
                reason: wait.as_str().into(),
            }
        }
        Observation::Abandoned(Abandoned { key, alerts, reason }) => Event::NotifyAbandoned {
            receiver: key.receiver.clone(),
            integration: integration_id_of(key).to_string().into(),
            group_key: key.group_key.clone(),
            alerts: alerts
                .iter()
                .take(LOGGED_ALERTS_MAX)
                .map(|abandoned| abandoned.alert.labels.to_string().into())
                .collect(),
            num_alerts: alerts.len() as u64,
            reason: (*reason).into(),
        },
        Observation::SilenceChanged(id, change) if cx.settings.log_silences => {
            let table = cx.silences.table();
            silence_changed(table.get(&id.0)?, *change)
        }
        Observation::ReloadFailed(err) | Observation::ReloadHeld(err) => {
            let file = cx.settings.config_file.clone().unwrap_or_default();
            Event::ConfigurationFailed { file, err: (*err).into() }
        }
        Observation::JournalFailed(err) => {
            Event::AppendFailed { part: Part::Journal, err: (*err).into() }
        }
        Observation::JournalRecovered => Event::AppendRecovered { part: Part::Journal },
        Observation::CheckpointSaved(Err(err)) => {
            Event::MaintenanceFailed { part: Part::Silences, err: err.clone() }
        }
        Observation::Escalated(key) => {
            Event::Escalated { group_key: key.group_key.clone(), receiver: key.receiver.clone() }
        }
        Observation::Audited(record) => record.event(),
        Observation::ReplyAccepted(reply) => Event::ReplyAccepted {
            receiver: reply.receiver.clone(),
            id: reply.id.clone(),
            alerts: reply.alerts.iter().map(|alert| format!("{alert}").into()).collect(),
        },
        Observation::ReplyIgnored(reply) => {
            let (_, description) = reply.reason.describe();
            Event::ReplyIgnored {
                receiver: reply.receiver.clone(),
                integration: reply.integration.clone(),
                author: reply.author.clone(),
                reason: description.into(),
            }
        }
        Observation::Cluster(event) => (*event).clone(),
        Observation::LogSwept { removed } => Event::MaintenanceDone {
            part: Part::Silences,
            removed: *removed as u64,
            bytes: 0,
            duration: Duration::ZERO,
        },
        Observation::Ignored { what, id } => Event::InputIgnored { what: (*what).into(), id: *id },
        _ => return None,
    })
}

fn silence_changed(silence: &Silence, change: SilenceChange) -> Event {
    let matchers = silence.matcher_sets.iter().flatten();
    let matchers = matchers
        .map(|matcher| format!("{}{}{}", matcher.name(), matcher.op().as_str(), matcher.value()));
    Event::SilenceChanged {
        change,
        id: silence.id.0.clone(),
        created_by: silence.created_by.clone(),
        comment: silence.comment.clone(),
        starts_at: silence.starts_at,
        ends_at: silence.ends_at,
        matchers: matchers.collect::<Vec<String>>().join(",").into(),
    }
}

fn log_flush_end(cx: &ObserverContext<'_>, flush_result: &FlushResult, mut log: impl FnMut(Event)) {
    let group = flush_result.gone.as_ref().or_else(|| cx.groups.get(flush_result.flight.group));
    let Some(group) = group else { return };
    if flush_result.gone.is_some() {
        log(Event::GroupRemoved { group_key: group.key.clone() });
    }
    if !flush_result.flight.errors.is_empty() {
        log(failures::of_flush(cx, group, &flush_result.flight));
    }
}

fn log_config(cx: &ObserverContext<'_>, config: &Config, mut log: impl FnMut(Event)) {
    let file = cx.settings.config_file.clone();
    let named = file.as_deref().unwrap_or(campana_config::EMBEDDED);
    for warning in &config.warnings {
        log(Event::ConfigurationWarning { warning: config.warning_text(named, warning) });
    }
    for warning in config.roster(cx.records.overrides()).warnings(cx.now.wall) {
        log(Event::ConfigurationWarning { warning });
    }
    for receiver in config.receivers.iter().filter(|receiver| !receiver.used) {
        log(Event::ReceiverSkipped { receiver: receiver.name.clone() });
    }
    log(match file {
        Some(file) => Event::ConfigurationLoaded { file },
        None => Event::ConfigurationEmbedded {},
    });
    for reason in config.access_rules().map(|rules| rules.warnings()).unwrap_or_default() {
        log(Event::AccessRulesUnsafe { reason });
    }
}
