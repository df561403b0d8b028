//! The switchboard: a node is a value; you tell it what happened and what time it is, and it tells
//! you what to do and when to come back.
//!
//! Parts never hold references to parts. The node owns them all, takes itself apart where an input
//! concerns several, and hands each what it needs. One file per family of inputs.

mod alerts;
mod boot;
mod chores;
mod disk;
mod dispatcher;
mod downtime;
mod drills;
mod ending;
mod exchange;
mod flush;
mod fork;
mod gossip;
mod happened;
mod history;
mod io;
mod maintain;
mod notification_log;
mod notifier;
mod pipeline;
mod recorder;
mod regroup;
mod reload;
mod replay;
mod resume;
mod silences;
mod state;
#[cfg(test)]
mod tests;
mod tokens;
mod tracing;
mod watch;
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
    chores::Chore, dispatcher::Dispatcher, downtime::Downtime, flush::Parts, happened::Happened,
    notification_log::NotificationLog, notifier::Notifier, watch::Watchers,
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

/// An alert manager of one host, as a deterministic state machine. See the crate's documentation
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
    watchers: Watchers,
    drills: drills::Drills,
    what_ifs: what_if::WhatIfs,
    disk: disk::Disk,
    tokens: tokens::TokenFile,
    reloads: reload::Reloads,
    /// Boxed: there is hardly ever one.
    regrouping: Option<Box<regroup::Regrouping>>,
    chores: chores::Chores,
    ending: ending::Ending,
    ids: Ids,
    silence_ids: Rng,
    outputs: VecDeque<Output>,
    scratch: Scratch,
    started_at: Timestamp,
    /// The latest `now` seen, to notice a monotonic clock that goes back.
    now: Now,
    /// Whether the last call left ripe groups or deliveries behind.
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
    /// Takes one input.
    ///
    /// Never fails: what is wrong with an input is answered by outputs. Any number of calls may
    /// come before [`poll`](Self::poll) drains the outputs.
    ///
    /// # Panics
    /// When the monotonic clock goes back, which breaks the runtime's part of the contract.
    pub fn handle(&mut self, now: Now, input: Input) {
        assert!(now.instant >= self.now.instant, "the monotonic clock went back");
        self.remember_pause(now);
        let before = core::mem::replace(&mut self.now, now).wall;
        match self.downtime.wake_up(now.wall).filter(|_| !self.ending.has_begun()) {
            Some(true) => {
                let has_changed = self.resume_alerts(now, before, before);
                self.remember_extension(now, has_changed);
            }
            Some(false) => self.note_running(now),
            None => {}
        }
        if let Some(input) = self.postpone(input) {
            self.take(now, input);
        }
        if !self.ending.has_begun() {
            self.unmute(now);
        }
        self.hand_events_out(now);
        self.write_history(now, self.ending.is_draining());
        if self.watchers.tracer.has_spans() {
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
                        self.watchers.tracer.end_request(now, id, Some(&result));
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
        // What is about to be told is handed to the disk before it is handed to the receiver.
        if self.disk.take_intents()
            && let Some(output) = self.poll_journal()
        {
            return Some(output);
        }
        self.outputs.pop_front().or_else(|| self.poll_journal())
    }

    /// Returns when the node wants an [`Input::Timeout`], and for what.
    pub fn deadline(&self) -> Option<Deadline> {
        if let Some(regrouping) = &self.regrouping {
            return self.deadline_beside(regrouping);
        }
        if self.has_backlog || !self.chores.is_empty() && !self.ending.has_begun() {
            return Some(Deadline { at: self.now.instant, reason: Reason::Backlog });
        }
        let always = earliest_of([
            self.cluster.as_ref().and_then(Cluster::deadline),
            self.notifier.deadline(),
            self.disk.deadline(),
            self.watchers.deadline(),
        ]);
        if self.ending.is_over() {
            return None;
        }
        if self.ending.has_begun() {
            return earliest_of([self.ending.deadline(self.now.instant), always]);
        }
        let group = self.groups.next_at();
        let group = group.map(|at| Deadline { at, reason: Reason::Group });
        earliest_of([
            group,
            self.dispatcher.deadline(self.now),
            self.downtime.deadline(self.now),
            self.disk.next_round(),
            always,
        ])
    }

    /// Returns the deadline while groups and notifications stand still.
    fn deadline_beside(&self, regrouping: &regroup::Regrouping) -> Option<Deadline> {
        if !regrouping.is_awaited() {
            return Some(Deadline { at: self.now.instant, reason: Reason::Backlog });
        }
        earliest_of([
            self.cluster.as_ref().and_then(Cluster::deadline),
            self.notifier.lease_deadline(),
            self.disk.deadline(),
            self.disk.next_round(),
            self.watchers.deadline(),
            self.dispatcher.deadline(self.now),
            self.downtime.deadline(self.now),
        ])
    }

    /// Returns the state for readers. Cheap, and cheapest when no earlier view is alive.
    pub fn view(&self) -> Arc<View> {
        let mut trail = self.watchers.trail.clone();
        trail.outlook.pending = self.nflog.share_pending();
        trail.outlook.flushes_on_unmute = self.options.dispatch_flush_on_unmute;
        trail.outlook.is_recording =
            self.watchers.history.as_ref().is_some_and(|it| it.is_recording());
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
            health: self.watchers.health.table(),
            what_if: self.what_ifs.last(),
            disk: self.disk_for_readers(),
            at: self.now,
            started_at: self.started_at,
        })
    }

    fn disk_for_readers(&self) -> view::disk::Disk {
        view::disk::Disk {
            error: self.disk.error().cloned(),
            saved_at: self.disk.saved_at(),
            history: self.watchers.history.as_ref().map(|history| history.size()),
        }
    }

    fn metrics_for_readers(&self) -> Metrics {
        let mut metrics = self.watchers.metrics.clone();
        metrics.recorder = self.watchers.recorder.as_ref().map(|recorder| recorder.counts());
        metrics
    }

    /// Returns the notification log, for whoever compares nodes.
    pub fn nflog(&self) -> &Log {
        self.nflog.entries()
    }

    /// Returns what is under way, in words, for a simulation that does not come to rest.
    pub fn pending(&self) -> String {
        format!(
            "{} groups ({} flushing), {} deliveries, saving: {}, reload: {:?}, stopping: {}",
            self.groups.len(),
            self.groups.in_flight(),
            self.notifier.deliveries().len(),
            self.disk.is_saving(),
            self.reloads,
            self.ending.has_begun(),
        )
    }

    fn on_call(&mut self, now: Now, id: CallId, call: Call) {
        if self.ending.has_begun() {
            self.outputs.push_back(Output::Reply(id, Reply::Stopping));
            return;
        }
        match call {
            Call::Drill(drill) => self.begin_drill(now, id, &drill),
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
            are_deliveries_due = self.notifier.on_timeout(now.instant, self.chores.timers());
            self.pump(now);
        }
        self.announce_leases(now);
        self.export_spans(now);
        if self.disk.has_just_failed(now.instant) {
            self.on_journal_failed(now);
        }
        if self.ending.has_begun() {
            self.on_grace(now);
            return;
        }
        self.unmute(now);
        if self.regrouping.is_some() {
            self.maintain(now);
            self.regroup_some(now);
            return;
        }
        self.do_chores(now);
        self.maintain(now);
        // Deliveries at their deadline end before the next flush of their group.
        if are_deliveries_due {
            self.has_backlog = true;
        } else {
            self.flush_due(now);
        }
        let count = self.chores.timers();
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
                    self.report(now, &Happened::TextsReplaced(&replaced));
                }
                if let Some(remarks) = step.attempt.take_remarks() {
                    self.report(now, &Happened::Remarked(&remarks));
                }
                if !self.drills.is_empty()
                    && let Some(delivery) = self.notifier.deliveries().delivery_at_work(id)
                {
                    self.drills.hear(delivery, step.attempt.last_answer());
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
                if !self.reloads.answer(id, &Ok(report), &mut self.outputs) {
                    self.ignore("rehearsal", id.0);
                }
            }
            Done::Regrouped(next) => self.on_regrouped(id, next),
            Done::Freed => {}
            Done::HistoryPacked(packed) => self.on_history_packed(now, *packed),
            Done::Records(records, source) => {
                self.begin_chore(now, Chore::Merge { records, source, work: id });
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

    /// A job that panicked fails like any other; the node goes on.
    fn on_panicked(&mut self, now: Now, id: WorkId, err: String) {
        self.log(Event::WorkPanicked { err: err.clone() });
        let was_reading = self.cluster.as_mut().is_some_and(|cluster| cluster.on_read_lost(id));
        // The state of a peer may have been in it.
        self.with_cluster(now, |cluster, at| cluster.end_merge(at, id));
        if was_reading {
            return;
        }
        if self.notifier.deliveries_mut().on_work_lost(now.instant, id) {
            self.pump(now);
        } else if self.reloads.is_parsing(id) {
            self.end_reload(Err(err));
        } else if self.regrouping.as_ref().is_some_and(|it| it.awaits(id)) {
            self.cut_regrouping(now);
            self.end_reload(Err(err));
        } else if self.on_history_lost(now, id) || self.on_part_lost(now, id, &err) {
            // Who asked is told.
        } else if self.reloads.answer(id, &Err(err), &mut self.outputs) {
            // Nothing else waits for it.
        } else if self.disk.is_saving() {
            self.on_encode_lost(now);
        }
    }
}
