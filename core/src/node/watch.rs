//! What happened is said once, and everybody who watches makes of it what they need: the log and
//! the counters here, the trail of decisions, the event recorder, and the spans of traces.
//!
//! Nothing is built for a watcher that is not there. What becomes of a thing that happens is known
//! where it is said, so the functions here are compiled into those places: a flush would cost six
//! hundred instructions more otherwise.

use alloc::{
    boxed::Box,
    collections::VecDeque,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::{
    Node, Output,
    disk::Promised,
    happened::{Around, Happened},
    history::History,
    notifier::{self, Abandoned},
    recorder::Recorder,
    tracing::Tracer,
};
use crate::{
    config::{self, Config},
    delivery::{End, Finished},
    event::{Event, Level, Part, SilenceChange},
    group::Landed,
    health::{self, Healths, Slot},
    metrics::{FailureReason, INTEGRATIONS, Metrics, Suppressed},
    nflog::{self, SkipReason},
    notify::{
        Integration,
        attempt::{Remarks, Replaced},
    },
    silence::Silence,
    time::{Deadline, Now, earliest_of},
    trail::{Record, Trail, What, Who},
};

/// How many abandoned alerts one log line names.
const LOGGED_ALERTS_MAX: usize = 10;

/// Who keeps what they were told, or passes it on.
#[derive(Debug)]
pub(super) struct Watchers {
    pub(super) metrics: Metrics,
    pub(super) trail: Trail,
    pub(super) health: Healths,
    pub(super) tracer: Tracer,
    pub(super) recorder: Option<Box<Recorder>>,
    pub(super) history: Option<Box<History>>,
}

impl Watchers {
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let recorder = self.recorder.as_ref().and_then(|recorder| recorder.deadline());
        let history = self.history.as_ref().and_then(|history| history.deadline());
        earliest_of([self.tracer.deadline(), recorder, history])
    }

    /// Tells whether everything has gone out.
    pub(super) fn is_idle(&self) -> bool {
        let recorder = self.recorder.as_ref();
        let history = self.history.as_ref();
        recorder.is_none_or(|recorder| recorder.is_idle())
            && history.is_none_or(|history| history.is_idle())
            && self.tracer.is_idle()
    }
}

impl Node {
    /// Says what happened to everybody who watches.
    #[inline(always)]
    pub(super) fn report(&mut self, now: Now, what: &Happened<'_>) {
        let around = Around {
            now,
            options: &self.options,
            config: &self.config,
            alerts: &self.alerts,
            groups: &self.groups,
            silences: &self.silences,
            inhibitor: &self.inhibitor,
            deliveries: self.notifier.deliveries(),
            cluster: self.cluster.as_ref(),
        };
        if let Some(told) = self.watchers.hear(&around, what, &mut self.outputs) {
            self.promise(Promised::Told(told));
        }
    }

    /// Has an event printed, unless the flags say that nobody wants to see it.
    pub(super) fn log(&mut self, event: Event) {
        print(&mut self.outputs, self.options.log_level, event);
    }

    pub(super) fn ignore(&mut self, what: &str, id: u64) {
        self.report(self.now, &Happened::Ignored { what, id });
    }
}

fn print(outputs: &mut VecDeque<Output>, level: Level, event: Event) {
    if event.level() >= level {
        outputs.push_back(Output::Log(event));
    }
}

impl Watchers {
    /// Takes what happened. Returns what is to be printed once it is on disk.
    #[inline(always)]
    fn hear(
        &mut self,
        around: &Around<'_>,
        what: &Happened<'_>,
        outputs: &mut VecDeque<Output>,
    ) -> Option<Event> {
        self.count(around, what);
        self.remember(around, what);
        let change = self.mind(around, what);
        if let Some(recorder) = &mut self.recorder {
            recorder.hear(around, what);
        }
        if self.tracer.is_on() {
            self.tracer.hear(around.now, what);
        }
        let mut log = |event| print(outputs, around.options.log_level, event);
        change.into_iter().for_each(&mut log);
        match what {
            Happened::Finished(it) if matches!(it.end, End::Delivered(_)) && it.attempts > 0 => {
                return Some(Event::NotifySuccess {
                    receiver: it.plan.notification.receiver.clone(),
                    integration: name(&it.plan.integration),
                    group_key: it.plan.notification.group_key.clone(),
                    alerts: it.plan.notification.alerts.len() as u64,
                    attempts: it.attempts,
                    duration: it.took,
                });
            }
            Happened::Landed(_, landed) => print_landed(around, landed, log),
            Happened::Configured(config) => print_config(around, config, log),
            what => event(around, what).into_iter().for_each(&mut log),
        }
        None
    }

    #[inline(always)]
    fn count(&mut self, around: &Around<'_>, what: &Happened<'_>) {
        let metrics = &mut self.metrics;
        match what {
            Happened::Posted { firing, ended, errors } => {
                let (count, invalid) = (firing + ended, errors.len() as u64);
                metrics.record_received_many(*firing, *ended);
                metrics.record_subscriber_writes(count - invalid);
                metrics.record_processed_many(count - invalid);
                if invalid > 0 {
                    metrics.record_invalid(invalid);
                }
            }
            Happened::Limited { alertname, .. } => metrics.record_limited(alertname),
            Happened::Muted { flush } => {
                let mut looked_up = flush.alerts.len();
                for (reason, count) in &flush.muted {
                    metrics.notifications.record_suppressed(*reason, *count as u64);
                    if *reason == Suppressed::Silence {
                        looked_up += count;
                    }
                }
                // Each alert that got so far was looked up among the silences, which come last.
                metrics.silences.store.record_queries(looked_up as u64);
            }
            // A look-up takes no time that a deterministic machine could tell.
            Happened::LookedUp { is_known } => metrics.nflog.record_query(0.0, *is_known),
            Happened::Decided(id, nflog::Decision::Notify(_)) => {
                if let Some(plan) = around.deliveries.plan(*id) {
                    let (name, receiver) = (plan.integration.name, &plan.notification.receiver);
                    metrics.notifications.record_notification(name, receiver);
                }
            }
            Happened::Abandoned(Abandoned { key, alerts, .. }) => {
                metrics.notifications.record_abandoned(
                    &key.integration,
                    &key.receiver,
                    alerts.len() as u64,
                );
            }
            Happened::TextsReplaced(it) => {
                metrics.notifications.record_replaced(it.integration.name, &it.receiver);
            }
            Happened::Remarked(it) => {
                let count = it.texts.len() as u64;
                metrics.notifications.record_remarks(it.integration.name, &it.receiver, count);
            }
            Happened::Attempted(it) => metrics.notifications.record_attempt(
                it.integration.name,
                &it.receiver,
                it.took.as_secs_f64(),
                !it.failed,
            ),
            Happened::Finished(Finished { plan, end: End::Failed { cause, .. }, .. }) => {
                let (name, receiver) = (plan.integration.name, &plan.notification.receiver);
                metrics.notifications.record_failed(name, receiver, *cause);
            }
            Happened::Configured(config) => {
                let used = || config.receivers.iter().filter(|receiver| receiver.used);
                let integrations = used().map(|receiver| receiver.integrations.len());
                metrics.record_reload(
                    config.hash,
                    around.now.wall,
                    used().count() as u64,
                    integrations.sum::<usize>() as u64,
                    config.inhibit_rules.len() as u64,
                );
                metrics.notifications.seed(used().flat_map(|receiver| {
                    receiver.integrations.iter().map(|it| (it.name, &*receiver.name))
                }));
            }
            Happened::Refused(_) => metrics.record_reload_failed(),
            Happened::Appended(append) => {
                metrics.journal.record_append(append.bytes.len() as u64, append.sync);
            }
            Happened::JournalIsBack => metrics.journal.record_recovery(),
            Happened::Encoded(bytes) => {
                metrics.silences.store.record_snapshot(0.0, *bytes as u64);
                metrics.nflog.record_snapshot(0.0, *bytes as u64);
            }
            Happened::Saved(result) => {
                metrics.silences.store.record_maintenance(result.is_ok());
                metrics.nflog.record_maintenance(result.is_ok());
            }
            Happened::Ignored { .. } => metrics.record_ignored_input(),
            _ => {}
        }
    }

    /// Remembers decisions for explanations.
    #[inline(always)]
    fn remember(&mut self, around: &Around<'_>, what: &Happened<'_>) {
        let (group_key, receiver, decision) = match what {
            Happened::Flushed { group_key, receiver, alerts, left } => {
                let what = What::Flushed { alerts: *alerts as u32, left: *left as u32 };
                (*group_key, *receiver, what)
            }
            Happened::Decided(id, decision) => {
                let Some(plan) = around.deliveries.plan(*id) else { return };
                let integration = who(&plan.integration);
                let what = match decision {
                    nflog::Decision::Notify(reason) => {
                        What::Told { integration, reason: reason.as_str() }
                    }
                    nflog::Decision::Skip(reason) => What::Skipped { integration, reason: *reason },
                };
                (&plan.notification.group_key, &plan.notification.receiver, what)
            }
            Happened::Delayed(id, wait) => {
                let Some(plan) = around.deliveries.plan(*id) else { return };
                let what = What::Retried {
                    integration: who(&plan.integration),
                    error: wait.as_str().into(),
                };
                (&plan.notification.group_key, &plan.notification.receiver, what)
            }
            Happened::Abandoned(it) => {
                let what = What::Failed { integration: who_of(&it.key), error: it.error() };
                (&it.key.group_key, &it.key.receiver, what)
            }
            Happened::Attempted(it) => {
                let Some(error) = it.retried.clone() else { return };
                let what = What::Retried { integration: who(&it.integration), error };
                (&it.group_key, &it.receiver, what)
            }
            Happened::Finished(finished) => {
                let integration = who(&finished.plan.integration);
                let what = match &finished.end {
                    End::Delivered(_) => {
                        What::Delivered { integration, attempts: finished.attempts }
                    }
                    End::Failed { error, .. } => What::Failed { integration, error: error.clone() },
                    End::Skipped(_) => return,
                };
                let notification = &finished.plan.notification;
                (&notification.group_key, &notification.receiver, what)
            }
            _ => return,
        };
        let (group_key, receiver) = (group_key.clone(), receiver.clone());
        let at = around.now.wall;
        let is_wait = matches!(what, Happened::Delayed(..));
        self.trail.push(Record { at, group_key, receiver, what: decision }, is_wait);
    }
}

impl Watchers {
    /// Keeps up with how the receivers are. Returns what is new about that.
    #[inline(always)]
    fn mind(&mut self, around: &Around<'_>, what: &Happened<'_>) -> Option<Event> {
        match what {
            Happened::Decided(id, nflog::Decision::Notify(_)) => {
                let plan = around.deliveries.plan(*id)?;
                let slot = slot(&plan.notification.receiver, &plan.integration);
                let since = around.now.wall - around.now.instant.since(plan.since);
                self.health.wanted(&slot, &plan.notification.group_key, since);
                None
            }
            Happened::Attempted(it) => {
                let slot = slot(&it.receiver, &it.integration);
                let now = around.now.wall;
                let change = match &it.error {
                    Some(error) => self.health.failed(&slot, now, error, it.pause, false),
                    None if it.failed => None,
                    None => self.health.delivered(&slot, &it.group_key, now, it.waited),
                };
                change.map(|change| health_changed(&slot, change))
            }
            Happened::Finished(Finished { plan, end, .. }) => match end {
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
                    let error = Arc::from(&**error);
                    let change = self.health.failed(&slot, around.now.wall, &error, None, true);
                    change.map(|change| health_changed(&slot, change))
                }
            },
            Happened::Settled(key) => {
                let slot = Slot { receiver: key.receiver.clone(), integration: who_of(key) };
                self.health.settled(&slot, &key.group_key);
                None
            }
            Happened::Configured(config) => {
                let used = config.receivers.iter().filter(|receiver| receiver.used);
                let slots = used.flat_map(|receiver| {
                    receiver.integrations.iter().map(|it| slot(&receiver.name, it))
                });
                let is_there = |key: &str| around.groups.has_key(key) || notifier::is_digest(key);
                self.health.configure(slots, is_there);
                None
            }
            _ => None,
        }
    }
}

fn slot(receiver: &Arc<str>, integration: &Integration) -> Slot {
    Slot { receiver: receiver.clone(), integration: who(integration) }
}

fn health_changed(slot: &Slot, change: health::Change) -> Event {
    let receiver = slot.receiver.clone();
    let integration = slot.integration.to_string().into();
    match change {
        health::Change::Fails(err) => {
            Event::ReceiverFails { receiver, integration, err: String::from(&*err) }
        }
        health::Change::Works(duration) => Event::ReceiverWorks { receiver, integration, duration },
    }
}

/// Returns the event that a log has of something.
#[inline(always)]
fn event(around: &Around<'_>, what: &Happened<'_>) -> Option<Event> {
    Some(match what {
        Happened::Posted { errors, .. } if !errors.is_empty() => {
            Event::AlertsInvalid { count: errors.len() as u64, err: errors.join("\n") }
        }
        Happened::Limited { alertname, max } => {
            let err = format!("the limit of alerts with this name ({max}) is reached");
            Event::AlertLimited { alertname: (*alertname).into(), err }
        }
        // Built for each flush, and rarely wanted.
        Happened::Flushed { group_key, alerts, .. } if around.options.log_level <= Level::Debug => {
            Event::GroupFlushing { group_key: (*group_key).clone(), alerts: *alerts as u64 }
        }
        Happened::TextsReplaced(Replaced { receiver, integration, group_key, texts }) => {
            let texts = texts.iter().map(|it| format!("{}: {}", it.field, it.error).into());
            Event::TemplatesFailed {
                receiver: receiver.clone(),
                integration: name(integration),
                group_key: group_key.clone(),
                err: texts.collect(),
            }
        }
        Happened::Remarked(Remarks { receiver, integration, group_key, texts }) => {
            Event::NotifyRemark {
                receiver: receiver.clone(),
                integration: name(integration),
                group_key: group_key.clone(),
                remarks: texts.iter().map(|text| text.as_str().into()).collect(),
            }
        }
        Happened::Attempted(it) => Event::NotifyAttemptFailed {
            receiver: it.receiver.clone(),
            integration: name(&it.integration),
            group_key: it.group_key.clone(),
            attempts: it.attempt,
            err: it.retried.clone()?,
        },
        Happened::Delayed(id, wait) if around.options.log_level <= Level::Debug => {
            let plan = around.deliveries.plan(*id)?;
            Event::NotifyDelayed {
                receiver: plan.notification.receiver.clone(),
                integration: name(&plan.integration),
                group_key: plan.notification.group_key.clone(),
                reason: wait.as_str().into(),
            }
        }
        Happened::Abandoned(Abandoned { key, alerts, reason }) => Event::NotifyAbandoned {
            receiver: key.receiver.clone(),
            integration: who_of(key).to_string().into(),
            group_key: key.group_key.clone(),
            alerts: alerts
                .iter()
                .take(LOGGED_ALERTS_MAX)
                .map(|it| it.alert.labels.to_string().into())
                .collect(),
            num_alerts: alerts.len() as u64,
            reason: (*reason).into(),
        },
        Happened::Silenced(id, change) if around.options.log_silences => {
            let table = around.silences.table();
            silence_changed(table.get(&id.0)?, *change)
        }
        Happened::Refused(err) => {
            let file = around.options.config_file.clone().unwrap_or_default();
            Event::ConfigurationFailed { file, err: (*err).into() }
        }
        Happened::JournalFailed(err) => {
            Event::AppendFailed { part: Part::Journal, err: (*err).into() }
        }
        Happened::JournalIsBack => Event::AppendRecovered { part: Part::Journal },
        Happened::Saved(Err(err)) => {
            Event::MaintenanceFailed { part: Part::Silences, err: err.clone() }
        }
        Happened::Ignored { what, id } => Event::InputIgnored { what: (*what).into(), id: *id },
        _ => return None,
    })
}

fn silence_changed(silence: &Silence, change: SilenceChange) -> Event {
    let matchers = silence.matcher_sets.iter().flatten();
    let matchers = matchers.map(|it| format!("{}{}{}", it.name(), it.op().as_str(), it.value()));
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

fn print_landed(around: &Around<'_>, landed: &Landed, mut log: impl FnMut(Event)) {
    let group = landed.gone.as_ref().or_else(|| around.groups.get(landed.flight.group));
    let Some(group) = group else { return };
    if landed.gone.is_some() {
        log(Event::GroupRemoved { group_key: group.key.clone() });
    }
    if !landed.flight.errors.is_empty() {
        let (num_alerts, err) = (landed.flight.alerts as u64, landed.flight.errors.join("\n"));
        log(Event::NotifyFailed { group_key: group.key.clone(), num_alerts, err });
    }
}

fn print_config(around: &Around<'_>, config: &Config, mut log: impl FnMut(Event)) {
    let file = around.options.config_file.clone();
    let named = file.as_deref().unwrap_or(config::EMBEDDED);
    for warning in &config.warnings {
        log(Event::ConfigurationWarning { warning: format!("{named}:{warning}") });
    }
    for receiver in config.receivers.iter().filter(|receiver| !receiver.used) {
        log(Event::ReceiverSkipped { receiver: receiver.name.clone() });
    }
    log(match file {
        Some(file) => Event::ConfigurationLoaded { file },
        None => Event::ConfigurationEmbedded {},
    });
}

const fn who(integration: &Integration) -> Who {
    Who { name: integration.name, index: integration.index }
}

/// Returns the integration of a log key.
pub(super) fn who_of(key: &nflog::Key) -> Who {
    let name = INTEGRATIONS.into_iter().find(|name| **name == *key.integration);
    Who { name: name.unwrap_or("log"), index: key.index }
}

/// Returns an integration's name and place, as `webhook[0]`.
pub(super) fn name(integration: &Integration) -> Arc<str> {
    who(integration).to_string().into()
}
