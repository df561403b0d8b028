//! The node: a deterministic state machine that takes inputs and the current time, and returns
//! outputs and its next deadline.
//!
//! Components never hold references to each other. The node owns them all and lends each one its
//! dependencies for the duration of a call. There is one file per family of inputs.

mod alerts;
mod boot;
mod dispatcher;
mod downtime;
mod exchange;
mod flush;
mod fork;
mod gossip;
mod history;
mod io;
mod maintain;
mod notification_log;
mod notifier;
mod observation;
mod observers;
mod pipeline;
mod receiver_tests;
mod recorder;
mod regroup;
mod reload;
mod replay;
mod resume;
mod shutdown;
mod silences;
mod state;
mod storage;
mod tasks;
#[cfg(test)]
mod tests;
mod tokens;
mod tracing;
mod what_if;

use alloc::{boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec};

pub(crate) use self::resume::state as group_state;
pub use self::{
    boot::{Start, gossip_settings, gossip_start, load_config},
    exchange::{EncodedState, FullState, Records},
    history::{Packed, Packing},
    io::{Done, Garbage, Input, Output, Part, Parted, Rehearsal, WhatIf, Work},
    pipeline::{Decision, Stage},
    regroup::{Regroup, Regrouped},
    resume::Checkpoint,
    tracing::Served,
};
use self::{
    dispatcher::Dispatcher, downtime::Downtime, flush::Parts, notification_log::NotificationLog,
    notifier::Notifier, observation::Observation, observers::Observers, tasks::Task,
};
use crate::{
    alert::{RouteLists, Store},
    api::{Call, Reply},
    cli::Options,
    cluster::Cluster,
    config::Config,
    delivery::Ids,
    event::Event,
    group::Groups,
    id::{AlertId, Asker, CallId, ReadId, RouteId, WorkId},
    inhibit::Inhibitor,
    metrics::Metrics,
    nflog::Log,
    rng::Rng,
    silence::Silences,
    time::{Deadline, Now, Reason, Timestamp, earliest_of},
    view::{self, ClusterView, View},
};

/// The alert manager of one host, as a deterministic state machine. See the crate's documentation
/// for the contract.
#[derive(Debug)]
pub struct Node {
    options: Arc<Options>,
    config: Arc<Config>,
    external_url: Arc<str>,
    alerts: Store,
    route_lists: RouteLists,
    groups: Groups,
    silences: Silences,
    inhibitor: Inhibitor,
    nflog: NotificationLog,
    cluster: Option<Cluster>,
    dispatcher: Dispatcher,
    notifier: Notifier,
    downtime: Downtime,
    observers: Observers,
    receiver_tests: receiver_tests::ReceiverTests,
    what_ifs: what_if::WhatIfs,
    storage: storage::Storage,
    tokens: tokens::TokenFile,
    reloads: reload::Reloads,
    /// Boxed, because a regrouping is rarely in progress.
    regrouping: Option<Box<regroup::Regrouping>>,
    tasks: tasks::Tasks,
    shutdown: shutdown::Shutdown,
    ids: Ids,
    silence_ids: Rng,
    outputs: VecDeque<Output>,
    scratch: Scratch,
    started_at: Timestamp,
    /// The latest `now`, to detect a monotonic clock that goes backwards.
    now: Now,
    /// Whether the last call left due groups or deliveries unprocessed.
    has_backlog: bool,
}

/// Buffers that are reused from call to call.
#[derive(Debug, Default)]
struct Scratch {
    routes: Vec<RouteId>,
    known: Vec<Option<AlertId>>,
    muting: pipeline::Scratch,
}

impl Node {
    /// Handles one input.
    ///
    /// Never fails: errors in an input are reported through outputs. Any number of calls may come
    /// before [`poll`](Self::poll) drains the outputs.
    ///
    /// # Panics
    /// If the monotonic clock goes backwards, which violates the runtime's part of the contract.
    pub fn handle(&mut self, now: Now, input: Input) {
        assert!(now.instant >= self.now.instant, "the monotonic clock went back");
        self.record_pause(now);
        let before = core::mem::replace(&mut self.now, now).wall;
        match self.downtime.wake_up(now.wall).filter(|_| !self.shutdown.has_begun()) {
            Some(true) => {
                let has_changed = self.resume_alerts(now, before, before);
                self.record_extension(now, has_changed);
            }
            Some(false) => self.note_running(now),
            None => {}
        }
        if let Some(input) = self.postpone(input) {
            self.take(now, input);
        }
        if !self.shutdown.has_begun() {
            self.unmute(now);
        }
        self.dispatch_events(now);
        self.write_history(now, self.shutdown.is_draining());
        if self.observers.tracer.has_spans() {
            self.export_spans(now);
        }
        self.try_stop();
    }

    fn take(&mut self, now: Now, input: Input) {
        match input {
            Input::Appended(id, result) => self.on_appended(now, id, result),
            Input::Call(id, call) => self.on_call(now, id, call),
            Input::Datagram { from, bytes } => {
                self.with_cluster(now, |cluster, at| cluster.on_datagram(at, from, &bytes));
            }
            Input::Hangup => self.on_hangup(),
            Input::Globbed(id, files) => self.on_templates(id, files),
            Input::Recorded(id, result) if history::History::owns(id) => {
                self.on_history_written(now, result);
            }
            Input::Recorded(id, result) => self.on_recorded(id, result),
            Input::Read(id, content) => self.on_read(now, id, content),
            Input::Resolved(id, result) => {
                self.with_cluster(now, |cluster, at| cluster.on_resolved(at, id, result));
            }
            Input::Saved(id, result) => self.on_saved(now, id, result),
            Input::Sent(id, result) => {
                let is_awaited = match id.asker() {
                    Asker::Tracer => self.on_exported(now, id, &result),
                    Asker::Recorder => self.event_sent(now, id, &result),
                    Asker::Deliveries | Asker::Reload | Asker::WhatIf => {
                        self.observers.tracer.end_request(now, id, Some(&result));
                        self.notifier.deliveries_mut().on_sent(&mut self.ids, id, result)
                    }
                };
                if !is_awaited {
                    self.ignore("exchange", id.0);
                }
                self.pump(now);
            }
            Input::Served(served) => self.on_served(now, &served),
            Input::Shutdown => self.on_shutdown(now),
            Input::Stream(id, event) => {
                self.with_cluster(now, |cluster, at| cluster.on_stream(at, id, event));
            }
            Input::Timeout => self.on_timeout(now),
            Input::Worked(id, done) => self.on_worked(now, id, done),
        }
    }

    /// Takes the next output; call until it returns `None`.
    #[must_use = "outputs must be carried out"]
    pub fn poll(&mut self) -> Option<Output> {
        // A notification's intent goes to the journal before the notification goes to the receiver.
        if self.storage.take_intents()
            && let Some(output) = self.poll_journal()
        {
            return Some(output);
        }
        self.outputs.pop_front().or_else(|| self.poll_journal())
    }

    /// Returns when the node next needs an [`Input::Timeout`], and why.
    pub fn deadline(&self) -> Option<Deadline> {
        if let Some(regrouping) = &self.regrouping {
            return self.deadline_while_regrouping(regrouping);
        }
        if self.has_backlog || !self.tasks.is_empty() && !self.shutdown.has_begun() {
            return Some(Deadline { at: self.now.instant, reason: Reason::Backlog });
        }
        let always = earliest_of([
            self.cluster.as_ref().and_then(Cluster::deadline),
            self.notifier.deadline(),
            self.storage.deadline(),
            self.observers.deadline(),
        ]);
        if self.shutdown.is_stopped() {
            return None;
        }
        if self.shutdown.has_begun() {
            return earliest_of([self.shutdown.deadline(self.now.instant), always]);
        }
        let group = self.groups.next_at();
        let group = group.map(|at| Deadline { at, reason: Reason::Group });
        earliest_of([
            group,
            self.dispatcher.deadline(self.now),
            self.downtime.deadline(self.now),
            self.storage.next_round(),
            always,
        ])
    }

    /// Returns the deadline while a regrouping pauses flushes and notifications.
    fn deadline_while_regrouping(&self, regrouping: &regroup::Regrouping) -> Option<Deadline> {
        if !regrouping.is_awaited() {
            return Some(Deadline { at: self.now.instant, reason: Reason::Backlog });
        }
        earliest_of([
            self.cluster.as_ref().and_then(Cluster::deadline),
            self.notifier.lease_deadline(),
            self.storage.deadline(),
            self.storage.next_round(),
            self.observers.deadline(),
            self.dispatcher.deadline(self.now),
            self.downtime.deadline(self.now),
        ])
    }

    /// Returns a snapshot of the state for readers. It is cheap, and cheapest if no earlier view is
    /// alive.
    pub fn view(&self) -> Arc<View> {
        let mut trail = self.observers.decisions.clone();
        trail.outlook.pending = self.nflog.share_pending();
        trail.outlook.flushes_on_unmute = self.options.dispatch_flush_on_unmute;
        trail.outlook.is_recording =
            self.observers.history.as_ref().is_some_and(|it| it.is_recording());
        Arc::new(View {
            config: self.config.clone(),
            alerts: self.alerts.snapshot(),
            routed: self.regrouping.as_ref().map_or(u32::MAX, |it| it.routed()),
            groups: self.groups.snapshot(),
            silences: self.silences.table(),
            inhibitor: self.inhibitor.index(),
            metrics: self.metrics_for_readers(),
            cluster: self.cluster.as_ref().map(ClusterView::new).map(Arc::new),
            nflog: self.nflog().clone(),
            trail,
            health: self.observers.health.table(),
            what_if: self.what_ifs.last(),
            disk: self.disk_for_readers(),
            at: self.now,
            started_at: self.started_at,
        })
    }

    fn disk_for_readers(&self) -> view::disk::Disk {
        view::disk::Disk {
            error: self.storage.error().cloned(),
            saved_at: self.storage.saved_at(),
            history: self.observers.history.as_ref().map(|history| history.size()),
        }
    }

    fn metrics_for_readers(&self) -> Metrics {
        let mut metrics = self.observers.metrics.clone();
        metrics.recorder = self.observers.recorder.as_ref().map(|recorder| recorder.counts());
        metrics
    }

    /// Returns the notification log, for example to compare nodes.
    pub fn nflog(&self) -> &Log {
        self.nflog.entries()
    }

    /// Describes the work in progress, to diagnose a simulation that does not become idle.
    pub fn pending(&self) -> String {
        format!(
            "{} groups ({} flushing), {} deliveries, saving: {}, reload: {:?}, stopping: {}",
            self.groups.len(),
            self.groups.in_flight(),
            self.notifier.deliveries().len(),
            self.storage.is_saving(),
            self.reloads,
            self.shutdown.has_begun(),
        )
    }

    fn on_call(&mut self, now: Now, id: CallId, call: Call) {
        if self.shutdown.has_begun() {
            self.outputs.push_back(Output::Reply(id, Reply::Stopping));
            return;
        }
        match call {
            Call::Drill(request) => self.begin_receiver_test(now, id, &request),
            Call::ExpireSilence(silence) => self.expire_silence(now, id, &silence),
            Call::PostAlerts(batch) => self.post_alerts(now, id, &batch),
            Call::PutSilence(draft) => self.put_silence(now, id, *draft),
            Call::PutSilences(drafts) => self.put_silences(now, id, drafts),
            Call::Reload { dry_run } => self.on_reload_call(id, dry_run),
            Call::WhatIf(ask) => self.on_what_if(now, id, ask),
        }
    }

    fn on_timeout(&mut self, now: Now) {
        self.has_backlog = false;
        self.with_cluster(now, Cluster::on_timeout);
        let mut are_deliveries_due = false;
        if self.regrouping.is_none() {
            are_deliveries_due = self.notifier.on_timeout(now.instant, self.tasks.timers());
            self.pump(now);
        }
        self.announce_leases(now);
        self.export_spans(now);
        if self.storage.has_just_failed(now.instant) {
            self.on_journal_failed(now);
        }
        if self.shutdown.has_begun() {
            self.on_grace(now);
            return;
        }
        self.unmute(now);
        if self.regrouping.is_some() {
            self.maintain(now);
            self.regroup_some(now);
            return;
        }
        self.run_tasks(now);
        self.maintain(now);
        // Deliveries at their deadline end before the next flush of their group.
        if are_deliveries_due {
            self.has_backlog = true;
        } else {
            self.flush_due(now);
        }
        let count = self.tasks.timers();
        let Parts { mut cx, notifier, .. } = self.parts(now);
        notifier.flush_digests(&mut cx);
        notifier.admit(count);
        self.pump(now);
    }

    fn on_read(&mut self, now: Now, id: ReadId, content: Result<Vec<u8>, String>) {
        let is_awaited = match id.asker() {
            Asker::Reload => self.on_config_read(id, content),
            Asker::Recorder => self.event_read(now, id, &content),
            Asker::WhatIf => self.on_history_read(id, content),
            Asker::Deliveries | Asker::Tracer => {
                self.notifier.deliveries_mut().on_read(&mut self.ids, id, content)
            }
        };
        if !is_awaited {
            self.ignore("file", id.0);
        }
        self.pump(now);
    }

    fn on_worked(&mut self, now: Now, id: WorkId, done: Done) {
        match done {
            Done::Step(mut step) => {
                if let Some(replaced) = step.attempt.take_replaced() {
                    self.report(now, &Observation::TemplatesFailed(&replaced));
                }
                if let Some(remarks) = step.attempt.take_remarks() {
                    self.report(now, &Observation::ServiceWarned(&remarks));
                }
                if !self.receiver_tests.is_empty()
                    && let Some(delivery) = self.notifier.deliveries().delivery_at_work(id)
                {
                    self.receiver_tests.record_response(delivery, step.attempt.last_answer());
                }
                if !self.notifier.deliveries_mut().on_worked(now.instant, &mut self.ids, id, *step)
                {
                    self.ignore("step", id.0);
                }
                self.save_tokens();
                self.pump(now);
            }
            Done::Checkpoint(bytes) => self.on_checkpoint(id, bytes),
            Done::Config(result) => self.on_config(now, id, *result),
            Done::Rehearsed(report) => {
                if !self.reloads.reply_to_dry_run(id, &Ok(report), &mut self.outputs) {
                    self.ignore("rehearsal", id.0);
                }
            }
            Done::Regrouped(next) => self.on_regrouped(id, next),
            Done::Freed => {}
            Done::HistoryPacked(packed) => self.on_history_packed(now, *packed),
            Done::Records(records, source) => {
                self.begin_task(now, Task::Merge { records, source, work: id });
            }
            Done::State(state) => {
                self.with_cluster(now, |cluster, at| cluster.give_state(at, state.0));
            }
            Done::StreamRead(read) => {
                self.with_cluster(now, |cluster, at| cluster.on_read(at, *read))
            }
            Done::Panicked(text) => self.on_panicked(now, id, text),
            Done::Part(parted) => self.on_part(now, id, parted),
        }
    }

    /// Treats a job that panicked as a failed job; the node keeps running.
    fn on_panicked(&mut self, now: Now, id: WorkId, err: String) {
        self.log(Event::WorkPanicked { err: err.clone() });
        let was_reading = self.cluster.as_mut().is_some_and(|cluster| cluster.on_read_lost(id));
        // The job may have been decoding a peer's state.
        self.with_cluster(now, |cluster, at| cluster.end_merge(at, id));
        if was_reading {
            return;
        }
        if self.notifier.deliveries_mut().on_work_lost(now.instant, id) {
            self.pump(now);
        } else if self.reloads.is_parsing(id) {
            self.end_reload(Err(err));
        } else if self.regrouping.as_ref().is_some_and(|it| it.awaits(id)) {
            self.abort_regrouping(now);
            self.end_reload(Err(err));
        } else if self.on_history_lost(now, id) || self.on_part_lost(now, id, &err) {
            // The handler has already dealt with the failure.
        } else if self.reloads.reply_to_dry_run(id, &Err(err), &mut self.outputs) {
            // Only the callers of the dry run were waiting for the job.
        } else if self.storage.is_saving() {
            self.on_encode_lost(now);
        }
    }
}
