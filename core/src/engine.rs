//! The engine: a deterministic state machine that takes inputs and the current time, and returns
//! outputs and its next deadline.
//!
//! Components never hold references to each other. The engine owns them all and lends each one its
//! dependencies for the duration of a call; a component calls upwards by returning a value. This
//! file dispatches inputs and timers, `flow` has the path of an alert, and `lifecycle` the start,
//! reloads, forks and replays.

mod access;
mod boot;
mod checkpoint;
mod effects;
mod exchange;
pub(crate) mod flow;
pub(crate) mod history;
mod io;
mod lifecycle;
mod observation;
pub(crate) mod observers;
mod parts;
mod phase;
pub(crate) mod recorder;
mod regrouping;
mod reloader;
pub(crate) mod replication;
pub(crate) mod scheduler;
mod secrets;
mod self_check;
mod snapshot;
pub(crate) mod storage;
#[cfg(test)]
mod tests;
pub(crate) mod tracing;
pub(crate) mod turn;

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    event::{self, Event},
    id::{AppendId, CallId, GroupId, ReadId, Requester, SaveId, WorkId, WorkOwner},
    time::{Deadline, Now, Reason, Timestamp, earliest_of},
};
use campana_config::{
    access::{Actor, Rules},
    hold,
};
use campana_dispatch::{
    dispatcher::Dispatcher,
    notification_log::NotificationLog,
    notifier::Notifier,
    on_call::OnCall,
    state::{State, WakeUp, group_timer},
};
use campana_gossip::Cluster;
use campana_model::{
    alert,
    nflog::{self, Log},
    on_call::{OnCallStore, job_result::JobReport, record},
};
use campana_snapshot::{ClusterView, View};
use campana_storage::{
    history::detail::Detail,
    persist::{Image, Round, Volume},
};

use self::{
    access::Auditor,
    effects::Effects,
    history::History,
    observation::{Observation, ObserverContext},
    observers::Observers,
    parts::Parts,
    phase::{Phase, Scope, TimerStage},
    recorder::EVENT_DRAIN,
    reloader::{Reloader, Trigger},
    replication::{LEAVE_WAIT, Replication},
    scheduler::{Scheduler, ShutdownStep, Task, task::TASK_BATCH_SIZE},
    secrets::SecretWatch,
    storage::{Ack, AppendOutcome, Storage},
    turn::{INPUTS_PER_TURN_MAX, LIGHT_WORK_PER_TURN_MAX},
};

pub use self::{
    boot::{Start, gossip_settings, gossip_start},
    checkpoint::Checkpoint,
    exchange::{EncodedState, FullState, Records},
    history::{Packed, Packing},
    io::{Garbage, Input, Output, Part, PartResult, ReloadDryRun, WhatIf, Work, WorkResult},
    reloader::{Regroup, Regrouped},
    secrets::{SecretCheck, SecretErrors},
    snapshot::Snapshot,
    storage::Export,
    turn::Execute,
};
#[doc(hidden)]
pub use self::{
    flow::FLUSHES_PER_CALL_MAX,
    history::HISTORY_FILE_BYTES,
    recorder::webhook::{
        EVENT_BATCH_BYTES, EVENT_BATCH_MAX, EVENT_BATCH_WAIT, EVENT_POST_TIMEOUT, EVENT_POST_TRIES,
        EVENT_POST_WAIT, EVENT_WORKERS,
    },
    scheduler::shutdown::SHUTDOWN_GRACE,
};
#[doc(inline)]
pub use campana_config::{
    load_config,
    settings::{Capability, Settings},
};
#[doc(hidden)]
pub use campana_dispatch::notification_log::{Abandoned, forget_alerts, unexported_pages};
#[doc(inline)]
pub use campana_dispatch::pipeline::{Decision, Stage};
#[doc(inline)]
pub use campana_snapshot::request::{Request, RequestError, RequestResult, Response, Served};

/// The alert manager of one host, as a deterministic state machine. See the crate's documentation
/// for the contract.
#[derive(Debug)]
pub struct Engine {
    state: State,
    nflog: NotificationLog,
    records: OnCallStore,
    dispatcher: Dispatcher,
    on_call: OnCall,
    notifier: Notifier,
    replication: Replication,
    storage: Storage,
    observers: Observers,
    auditor: Auditor,
    reloader: Reloader,
    scheduler: Scheduler,
    secrets: SecretWatch,
    effects: Effects,
    settings: Arc<Settings>,
    started_at: Timestamp,
    /// The latest `now`, to detect a monotonic clock that goes backwards.
    now: Now,
}

/// The progress of a request that was accepted.
enum Handled {
    /// The response is sent at once.
    Done(Response),
    /// The result waits for the journal. The text describes the change, in case the disk fails.
    Journaled(RequestResult, &'static str),
    /// A component responds later.
    Started,
}

// The public interface.
impl Engine {
    /// Runs one iteration of the event loop: handles the available inputs, executes the engine's
    /// outputs, and returns the next deadline.
    ///
    /// At most 16 inputs are handled. A passed deadline is then handled in every
    /// turn, so that a flood of inputs cannot starve timers. Inputs come first so that timers see
    /// all available information: a flush must not send an alert whose silence or inhibiting alert
    /// has already arrived, and a request must not time out if its response has arrived. Call the
    /// function again at the returned deadline or on the next input, whichever is first; `None`
    /// means that only an input can make the engine act.
    ///
    /// [Light](Work::is_light) jobs run inline, because a round trip to another thread costs more
    /// than the job. Beyond 64 per turn they go to a worker anyway, so that a burst cannot delay
    /// inputs.
    pub fn turn(
        &mut self,
        now: Now,
        mut next_input: impl FnMut() -> Option<Input>,
        executor: &mut impl Execute,
    ) -> Option<Deadline> {
        for _ in 0..INPUTS_PER_TURN_MAX {
            let Some(input) = next_input() else { break };
            self.handle(now, input);
        }
        if self.deadline().is_some_and(|deadline| deadline.at <= now.instant) {
            self.handle(now, Input::Timeout);
        }
        let mut light_jobs = 0;
        while let Some(output) = self.poll() {
            match output {
                Output::Work(id, work)
                    if light_jobs < LIGHT_WORK_PER_TURN_MAX && work.is_light() =>
                {
                    light_jobs += 1;
                    let done = executor.run(work);
                    self.handle(now, Input::Worked(id, done));
                }
                output => executor.execute(output),
            }
        }
        self.deadline()
    }

    /// Asserts that every pending notification will be tried again. It visits all groups, so it is
    /// for simulations, between two turns.
    #[doc(hidden)]
    pub fn assert_invariants(&mut self) {
        // After a start or a reload, it takes several turns until every pending alert is in a
        // delivery, or in a group or a digest that will flush.
        let is_idle = self.deadline().is_none_or(|deadline| deadline.at > self.now.instant);
        if is_idle && self.phase() == Phase::Running {
            let Parts { cx, notifier, .. } = self.parts(self.now);
            self_check::assert_pages_are_carried(&cx, notifier);
        }
    }

    /// Handles one input.
    ///
    /// Never fails: errors in an input are reported through outputs. Any number of calls may come
    /// before [`poll`](Self::poll) drains the outputs.
    ///
    /// # Panics
    /// If the monotonic clock goes backwards, which violates the runtime's part of the contract.
    pub fn handle(&mut self, now: Now, input: Input) {
        assert!(now.instant >= self.now.instant, "the monotonic clock went back");
        if self.observers.history().is_some()
            && let Some(pause) = History::pause_since(now, self.now.instant, || self.deadline())
        {
            self.report(now, &Observation::Noted(&pause));
        }
        if let Some(cluster) = self.replication.cluster_mut() {
            cluster.read_clock(now);
            if cluster.detect_pause(now.instant) && cluster.member_count() > 1 {
                self.notifier.catch_up(self.now.instant, now.instant);
            }
        }
        let last_input_at = core::mem::replace(&mut self.now, now).wall;
        if let Some(wake_up) = self.state.wake_up(now.wall)
            && self.phase() != Phase::Stopping
        {
            self.on_wake_up(now, last_input_at, wake_up);
        }
        // Nothing may find a single post expired before its check.
        if !self.state.single_posts().is_empty() && self.phase() != Phase::Stopping {
            self.check_single_posts(now);
        }
        if let Some(input) = self.reloader.postpone(input) {
            self.take(now, input);
        }
        if self.phase() != Phase::Stopping {
            self.unmute(now);
            self.check_sync(now);
            self.drain(now, Scope::Changes);
        }
        self.write_observations(now, self.scheduler.is_draining());
        if self.observers.has_spans() {
            self.export_spans(now);
        }
        self.try_stop();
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
        self.effects.pop().or_else(|| self.poll_journal())
    }

    /// Returns when the engine next needs an [`Input::Timeout`], and why.
    pub fn deadline(&self) -> Option<Deadline> {
        let phase = self.phase();
        if phase == Phase::Regrouping {
            return self.deadline_while_regrouping();
        }
        if let Some(backlog) = self.scheduler.backlog_deadline(self.now.instant) {
            return Some(backlog);
        }
        let even_when_stopping = earliest_of([
            self.replication.deadline(),
            self.notifier.deadline(),
            self.storage.deadline(),
            self.observers.deadline(),
        ]);
        if self.scheduler.is_stopped() {
            return None;
        }
        if phase == Phase::Stopping {
            let shutdown = self.scheduler.shutdown_deadline(self.now.instant);
            return earliest_of([shutdown, even_when_stopping]);
        }
        let group = self.state.groups().next_at();
        let group = group.map(|at| Deadline { at, reason: Reason::Group });
        earliest_of([
            group,
            self.nflog.deadline(),
            self.on_call.deadline(self.now),
            self.dispatcher.deadline(self.now),
            self.state.downtime().deadline(self.now),
            self.state.post_deadline(self.now),
            self.storage.next_round(),
            self.secrets.deadline(),
            even_when_stopping,
        ])
    }

    /// Returns a snapshot of the state for readers. It is cheap, and cheapest if no earlier view is
    /// alive.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot(self.view())
    }

    /// Returns the labels of the alerts that have old pages, for tests that wait for a summary.
    #[doc(hidden)]
    pub fn alerts_of_old_pages(&self) -> impl Iterator<Item = &campana_labels::Labels> {
        self.nflog.old_pages().alerts()
    }

    /// Returns an immutable snapshot of the current state, for readers.
    #[doc(hidden)]
    pub fn view(&self) -> Arc<View> {
        let mut metrics = self.observers.metrics_for_readers();
        if let Some(cluster) = self.replication.cluster() {
            metrics.gossip.set_clock_offsets(cluster.clock_offsets());
        }
        Arc::new(View {
            config: self.state.config().clone(),
            alerts: self.state.alerts().snapshot(),
            routed: self.reloader.routed(),
            groups: self.state.groups().snapshot(),
            silences: self.state.silences().table(),
            inhibitor: self.state.inhibitor().index(),
            metrics,
            cluster: self.replication.cluster().map(ClusterView::new).map(Arc::new),
            nflog: self.nflog().clone(),
            pending: self.nflog.share_pending(),
            records: self.records.clone(),
            heartbeats: self.on_call.heartbeat_statuses(),
            decisions: self.observers.decisions().clone(),
            health: self.observers.health().table(),
            what_if: self.observers.what_if(),
            disk: campana_snapshot::disk::Disk {
                error: self.storage.error().cloned(),
                saved_at: self.storage.saved_at(),
                history: self.observers.history().map(History::size),
            },
            is_recording: self.observers.history().is_some_and(History::is_recording),
            external_url: self.dispatcher.external_url().clone(),
            flushes_on_unmute: self.settings.dispatch_flush_on_unmute,
            warm_up_ends: self.state.downtime().inhibits_until(self.now),
            at: self.now,
            started_at: self.started_at,
        })
    }

    /// Returns the notification log, for example to compare nodes.
    pub fn nflog(&self) -> &Log {
        self.nflog.entries()
    }

    /// Returns the on-call records as they are gossiped, for example to compare nodes.
    #[doc(hidden)]
    pub fn on_call_records(&self) -> Vec<(nflog::Key, nflog::Entry)> {
        self.records.snapshot().encode().collect()
    }

    /// Returns the settings that the engine was started with.
    #[doc(hidden)]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the access rules of the active configuration.
    #[doc(hidden)]
    pub fn access_rules(&self) -> Option<&Arc<Rules>> {
        self.state.config().access_rules()
    }

    /// Describes the work in progress, to diagnose a simulation that does not become idle.
    pub fn pending(&self) -> String {
        format!(
            "{} groups ({} flushing), {} deliveries, saving: {}, reload: {:?}, stopping: {}",
            self.state.groups().len(),
            self.state.groups().in_flight(),
            self.notifier.deliveries().len(),
            self.storage.is_saving(),
            self.reloader,
            self.phase() == Phase::Stopping,
        )
    }

    /// Makes use of a capability of the runtime.
    pub(crate) fn enable(&mut self, capability: Capability) {
        #[deny(clippy::wildcard_enum_match_arm, reason = "a new capability needs its own arm")]
        match capability {
            Capability::AccessControl => self.auditor.trust_requests(),
            Capability::Credentials | Capability::FailureDetails => {}
            Capability::HostFiles => {
                self.storage.spares.enable(self.now.wall);
                self.storage.exporter.enable(self.now.instant);
                self.secrets.enable(self.now.instant);
            }
            Capability::OrderedWrites => self.storage.allow_overtaking(),
            _ => unreachable!("every capability has an arm, as the lint above checks"),
        }
    }

    /// Reports a new measurement of the data directory's volume, so that the engine keeps room for
    /// its next checkpoint. Poll afterwards.
    #[doc(hidden)]
    pub fn set_volume(&mut self, volume: Volume) {
        let alerts = self.state.alerts().len();
        let is_saving = self.storage.is_saving() && self.storage.error().is_none();
        let space = self.storage.space_mut();
        space.on_measured(volume);
        self.observers.metrics_mut().journal.set_space(
            volume,
            space.journal_limit(alerts),
            space.reserve(alerts),
        );
        // A checkpoint in progress uses the reserve.
        if is_saving {
            return;
        }
        let shortage = space.shortage(alerts);
        if shortage > 0 {
            self.storage.spares.remove(&mut self.effects);
        }
        // The measurement has the spare until its removal is complete.
        if let Some(history) = self.observers.history_mut() {
            history.fit(self.now, volume, shortage.saturating_sub(volume.spare), &mut self.effects);
        }
    }

    /// Returns the first journal file that the checkpoint in progress does not cover, if only the
    /// earlier ones can still make room for it: the journal has failed, and no history is left.
    #[doc(hidden)]
    pub fn replaceable_journal(&self) -> Option<u64> {
        let first_uncovered = self.storage.failed_journal()?;
        (!self.has_history()).then_some(first_uncovered)
    }

    fn has_history(&self) -> bool {
        self.observers.history().is_some_and(|history| history.size().bytes > 0)
    }

    /// Keeps rotated OAuth2 refresh tokens across restarts. Call it before the first input, with
    /// the content of `campana_storage::persist::TOKENS_FILE`, `None` if there is no such file, or
    /// the error of reading it.
    ///
    /// From then on the engine writes that file with [`Output::Save`], and the runtime must make it
    /// readable only by its owner. Without this call the tokens are kept in memory only.
    pub fn persist_refresh_tokens(&mut self, stored: Result<Option<&[u8]>, String>) {
        self.storage.restore_tokens(stored, self.notifier.deliveries_mut(), &mut self.effects);
    }

    /// Sets the maximum number of items that an incremental task visits per call, and scales the
    /// size limits of the journal and of inline peer messages to match. Simulations use it so that
    /// a few alerts exercise the same code as many.
    pub fn set_batch_size(&mut self, batch_size: usize) {
        self.scheduler.set_batch_size(batch_size);
        self.replication.scale_inline_limit(batch_size, TASK_BATCH_SIZE);
        self.storage.space_mut().scale(batch_size, TASK_BATCH_SIZE);
    }
}

// Inputs and timers.
impl Engine {
    /// Returns the deadline while a regrouping pauses flushes and notifications.
    fn deadline_while_regrouping(&self) -> Option<Deadline> {
        if !self.reloader.awaits_regrouping() {
            return Some(Deadline { at: self.now.instant, reason: Reason::Backlog });
        }
        earliest_of([
            self.replication.deadline(),
            self.notifier.lease_deadline(),
            self.storage.deadline(),
            self.storage.next_round(),
            self.observers.deadline(),
            self.dispatcher.silence_deadline(self.now),
            self.state.downtime().deadline(self.now),
        ])
    }

    #[inline]
    fn phase(&self) -> Phase {
        // Both hold only within `on_shutdown`, which must see the regrouping in order to end it.
        if self.reloader.is_regrouping() {
            Phase::Regrouping
        } else if self.scheduler.is_shutting_down() {
            Phase::Stopping
        } else {
            Phase::Running
        }
    }

    /// Handles a wake-up that was set for the time at which alerts expire.
    fn on_wake_up(&mut self, now: Now, last_input_at: Timestamp, wake_up: WakeUp) {
        if wake_up == WakeUp::AfterPause {
            // Senders could not renew their alerts while the process was paused.
            let has_changed = self.resume_alerts(now, last_input_at, last_input_at);
            return self.report(now, &Observation::Extended { has_changed });
        }
        if self.replication.cluster().is_some_and(|cluster| cluster.member_count() > 1)
            && let Some(lapsing) = self.state.lapsing(now.wall)
        {
            self.begin_task(now, Task::AskPeers { lapsing, next: 0 });
        }
        if self.state.take_expired(now.wall) {
            // Without this record, a restart would extend the expired alert as one that was still
            // firing when the process stopped.
            self.note_running(now);
        } else {
            self.storage.note_routine_timer(now.instant, self.state.downtime().mark(now.wall));
        }
    }

    /// Passes an input to its component, and the resulting changes to the other components.
    fn take(&mut self, now: Now, input: Input) {
        let affects_deliveries = input.is_for_deliveries() || matches!(input, Input::Shutdown);
        match input {
            Input::Appended(id, result) => self.on_appended(now, id, result),
            Input::Audit(_)
            | Input::FilesChanged
            | Input::FileUnsettled(_)
            | Input::Hangup
            | Input::Served(_)
                if self.phase() == Phase::Stopping => {}
            Input::Audit(record) => self.report(now, &Observation::Audited(&record)),
            Input::Request(id, actor, request) => self.on_request(now, id, actor.as_ref(), request),
            Input::Datagram { from, bytes } => {
                self.with_cluster(now, |cluster, at| cluster.on_datagram(at, from, &bytes));
            }
            Input::Exported(news) => {
                if !self.storage.exporter.on_exported(now.instant, *news) {
                    self.ignore("export", 0);
                }
            }
            Input::FilesChanged => {
                self.reloader.reload(Trigger::ChangedFiles, &self.settings, &mut self.effects);
            }
            Input::FileUnsettled(file) => {
                self.report(now, &Observation::ReloadHeld(&hold::unsettled(&file)));
            }
            Input::Hangup => {
                self.reloader.reload(Trigger::Signal, &self.settings, &mut self.effects)
            }
            Input::Globbed(id, files) => {
                let loading = self.reloader.on_templates(id, files, &mut self.effects);
                self.on_loading(now, loading, "templates", id.0);
            }
            Input::Recorded(id, result) if History::owns(id) => {
                if let Some(history) = self.observers.history_mut() {
                    history.on_written(now, result, &mut self.effects);
                }
            }
            Input::Recorded(id, result) => match self.observers.recorder_mut() {
                Some(recorder) => recorder.on_recorded(id, result, &mut self.effects),
                None => self.ignore("record", id.0),
            },
            Input::Read(id, content) => self.on_read(now, id, content),
            Input::Resolved(id, result) => {
                self.with_cluster(now, |cluster, at| cluster.on_resolved(at, id, result));
            }
            Input::Saved(id, result) => self.on_saved(now, id, result),
            Input::SecretsChecked(result) => self.on_secrets_checked(now, &result),
            Input::Sent(id, result) => {
                let is_awaited = match id.requester() {
                    Requester::Tracer => {
                        let is_shutting_down = self.phase() == Phase::Stopping;
                        self.observers.on_spans_exported(
                            now,
                            id,
                            &result,
                            is_shutting_down,
                            &mut self.effects,
                        )
                    }
                    Requester::Recorder => self.observers.recorder_mut().is_some_and(|recorder| {
                        recorder.on_sent(now, id, &result, &mut self.effects)
                    }),
                    Requester::Deliveries | Requester::Reload | Requester::WhatIf => {
                        self.observers.trace_response(now, id, &result);
                        self.notifier.deliveries_mut().on_sent(self.effects.ids(), id, result)
                    }
                };
                if !is_awaited {
                    self.ignore("exchange", id.0);
                }
            }
            Input::Served(served) => self.observers.trace_served(now, &served),
            Input::Shutdown => self.on_shutdown(now),
            Input::Stream(id, event) => {
                self.with_cluster(now, |cluster, at| cluster.on_stream(at, id, event));
            }
            Input::Timeout => self.on_timeout(now),
            Input::Worked(id, done) => self.on_worked(now, id, done),
        }
        self.drain(now, if affects_deliveries { Scope::Deliveries } else { Scope::Changes });
    }

    /// Handles a request. If it has an actor, it is limited to the actor's scopes, and audited.
    fn on_request(
        &mut self,
        now: Now,
        id: CallId,
        actor: Option<&Arc<Actor>>,
        mut request: Request,
    ) {
        let admitted = self.admit(now, actor, &mut request);
        let handled = admitted.and_then(|()| self.dispatch(now, id, actor, request));
        // The response must follow the journal records of its change.
        self.drain(now, Scope::Changes);
        if actor.is_some() {
            match &handled {
                Ok(Handled::Started) => self.auditor.defer(id),
                Ok(Handled::Done(response) | Handled::Journaled(Ok(response), _)) => {
                    self.auditor.end(now.instant, Ok(response))
                }
                Ok(Handled::Journaled(Err(error), _)) | Err(error) => {
                    self.auditor.end(now.instant, Err(error))
                }
            }
            self.report_audit(now);
        }
        match handled {
            Ok(Handled::Journaled(result, applied)) => {
                self.acknowledge_when_durable(Ack::Response(id, result, applied));
            }
            Ok(Handled::Done(response)) => {
                self.effects.push(Output::Response(id, Ok(response)));
            }
            Ok(Handled::Started) => {}
            Err(error) => self.effects.push(Output::Response(id, Err(error))),
        }
    }

    fn report_audit(&mut self, now: Now) {
        for record in &self.auditor.take_records() {
            self.report(now, &Observation::Audited(record));
        }
    }

    fn admit(
        &mut self,
        now: Now,
        actor: Option<&Arc<Actor>>,
        request: &mut Request,
    ) -> Result<(), RequestError> {
        if self.phase() == Phase::Stopping {
            return Err(RequestError::Stopping);
        }
        // The configuration has access rules, but the runtime does not apply them.
        if !self.auditor.trusts_requests() && self.access_rules().is_some() {
            return Err(RequestError::Unchecked);
        }
        let Some(actor) = actor else { return Ok(()) };
        let pages = self.nflog.pages(self.state.config());
        let checked = self.auditor.begin(now, actor, request, &self.state, &self.records, pages);
        checked.map_err(|reason| RequestError::Forbidden(reason.to_string()))
    }

    fn dispatch(
        &mut self,
        now: Now,
        id: CallId,
        actor: Option<&Arc<Actor>>,
        request: Request,
    ) -> Result<Handled, RequestError> {
        #[deny(clippy::wildcard_enum_match_arm, reason = "a new request needs its own arm")]
        Ok(match request {
            Request::Acknowledge(draft) => self.acknowledge(now, &draft)?,
            Request::Beat { name, labels } => {
                self.report_job(now, &JobReport::of_labels(name, &labels))?
            }
            Request::JobFailed(name, labels) => {
                self.report_job(now, &JobReport::of_labels(name, &labels).with_path("fail"))?
            }
            Request::JobStarted(name, labels) => {
                self.report_job(now, &JobReport::of_labels(name, &labels).with_path("start"))?
            }
            Request::ReportJob(report) => self.report_job(now, &report)?,
            Request::ClearFailures { name, sender } => self.clear_failures(now, &name, &sender)?,
            Request::CreateOverride(draft) => self.create_override(now, &draft)?,
            Request::CreatePage(draft) => self.create_page(now, &draft)?,
            Request::ResolvePage(id) => self.resolve_page(now, &id, actor),
            Request::EndOverride(id) => self.end_override(now, &id)?,
            Request::Escalate(draft) => self.escalate(now, &draft)?,
            Request::ExpireAcknowledgement(id) => self.expire_acknowledgement(now, &id, None),
            Request::ExpireAcknowledgementParts { id, parts } => {
                self.expire_acknowledgement(now, &id, Some(&parts))
            }
            Request::ExpireSilence(id) => self.expire_silence(now, &id),
            Request::PostAlerts(batch) => self.post_alerts(now, &batch),
            Request::PutSilence(draft) => self.put_silence(now, *draft),
            Request::PutSilences(drafts) => self.put_silences(now, drafts),
            // An anonymous client under access rules. Without rules, a request has no actor.
            Request::Reload { dry_run: false }
                if self.settings.config_auto_reload
                    && actor.is_some_and(|actor| actor.user().is_none()) =>
            {
                self.reloader.reload(Trigger::Sidecar(id), &self.settings, &mut self.effects);
                Handled::Started
            }
            Request::Reload { dry_run } => {
                self.reloader.request(id, dry_run, &self.settings, &mut self.effects);
                Handled::Started
            }
            Request::TestReceiver(test) => {
                let started = self.notifier.begin_test(now, id, &test, self.state.config());
                started.map(|()| Handled::Started).map_err(RequestError::ReceiverTest)?
            }
            Request::WhatIf(request) => {
                let config = self.state.config();
                let settings = &self.settings;
                self.observers.on_what_if(now, id, request, config, settings, &mut self.effects);
                Handled::Started
            }
            _ => unreachable!("every request has an arm, as the lint above checks"),
        })
    }

    /// Runs the timers of the current phase. Each stage sees the effects of those before it.
    fn on_timeout(&mut self, now: Now) {
        self.scheduler.set_backlog(false);
        let count = self.scheduler.batch_size().timers();
        // Deliveries at their deadline end before the next flush of their group.
        let mut are_deliveries_due = false;
        for stage in self.phase().timer_stages() {
            match stage {
                TimerStage::Gossip => self.with_cluster(now, Cluster::on_timeout),
                TimerStage::Deliveries => {
                    self.follow_acknowledgements(now);
                    are_deliveries_due = self.notifier.on_timeout(now.instant, count);
                }
                TimerStage::Upkeep => {
                    self.announce_leases(now);
                    self.export_spans(now);
                    if self.storage.has_just_failed(now.instant) {
                        self.on_journal_failed(now);
                    }
                    self.update_alertmanager_files(now);
                }
                TimerStage::Grace => self.on_grace(now),
                TimerStage::Regrouping => {
                    self.unmute(now);
                    self.maintain(now);
                    self.regroup_some(now);
                }
                TimerStage::Tasks => {
                    self.unmute(now);
                    self.run_tasks(now);
                }
                TimerStage::Rounds => {
                    self.maintain(now);
                    self.check_secrets(now);
                    self.check_heartbeats(now);
                    self.check_pages(now);
                    self.follow_resolved(now);
                }
                TimerStage::Flushes | TimerStage::Escalations if are_deliveries_due => {
                    self.scheduler.set_backlog(true);
                    continue;
                }
                TimerStage::Flushes => self.flush_due(now),
                TimerStage::Escalations => {
                    let next_flush = self.state.groups().next_at();
                    self.scheduler.set_backlog(next_flush.is_some_and(|at| at <= now.instant));
                    if !self.on_call.has_due_steps(now.instant) {
                        continue;
                    }
                    self.escalate_due(now);
                }
                TimerStage::Admission => {
                    let Parts { mut cx, notifier, ids, .. } = self.parts(now);
                    if notifier.is_background_work_due(now.instant) {
                        notifier.run_background_work(&mut cx, ids);
                    }
                    notifier.flush_digests(&mut cx);
                    notifier.admit(count);
                }
            }
            self.drain(now, stage.scope());
        }
    }

    fn on_read(&mut self, now: Now, id: ReadId, content: Result<Vec<u8>, String>) {
        let is_awaited = match id.requester() {
            Requester::Reload => {
                let loading =
                    self.reloader.on_config_read(id, content, &self.settings, &mut self.effects);
                self.on_loading(now, loading, "file", id.0);
                true
            }
            Requester::Recorder => self
                .observers
                .recorder_mut()
                .is_some_and(|recorder| recorder.on_read(now, id, &content, &mut self.effects)),
            Requester::WhatIf => {
                self.observers.on_history_read(id, content, &mut self.effects);
                true
            }
            Requester::Deliveries | Requester::Tracer => {
                self.notifier.deliveries_mut().on_read(self.effects.ids(), id, content)
            }
        };
        if !is_awaited {
            self.ignore("file", id.0);
        }
    }

    fn on_worked(&mut self, now: Now, id: WorkId, done: WorkResult) {
        match done {
            WorkResult::Step(mut step) => {
                let replaced = step.attempt.take_replaced();
                if let Some(replaced) = &replaced {
                    self.report(now, &Observation::TemplatesFailed(replaced));
                }
                if let Some(warnings) = step.attempt.take_warnings() {
                    self.report(now, &Observation::ServiceWarned(&warnings));
                }
                let failures = replaced.as_ref().map_or(&[][..], |replaced| &replaced.texts);
                self.notifier.record_step(id, &step.attempt, failures);
                let deliveries = self.notifier.deliveries_mut();
                let is_awaited = deliveries.on_worked(now.instant, self.effects.ids(), id, *step);
                if !is_awaited {
                    self.ignore("step", id.number());
                }
                self.storage.save_tokens(self.notifier.deliveries_mut(), &mut self.effects);
            }
            WorkResult::Checkpoint(bytes) => self.on_checkpoint(id, bytes),
            WorkResult::Config(result) => {
                let loading =
                    self.reloader.on_parsed(id, *result, &self.settings, &mut self.effects);
                self.on_loading(now, loading, "configuration", id.number());
            }
            WorkResult::DryRun(report) => {
                if !self.reloader.reply_to_dry_run(id, &Ok(report), &mut self.effects) {
                    self.ignore("dry run", id.number());
                }
            }
            WorkResult::Regrouped(next) => {
                if !self.reloader.on_regrouped(id, next) {
                    self.ignore("groups", id.number());
                }
            }
            WorkResult::Freed => {}
            WorkResult::HistoryPacked(packed) => {
                if let Some(history) = self.observers.history_mut() {
                    history.on_packed(now, *packed);
                }
            }
            WorkResult::Records(records, source) => {
                self.begin_task(now, Task::Merge { records, source, work: id });
            }
            WorkResult::State(EncodedState(chunk)) => {
                self.with_cluster(now, |cluster, at| cluster.give_state(at, chunk));
            }
            WorkResult::StreamRead(read) => {
                self.with_cluster(now, |cluster, at| cluster.on_read(at, *read))
            }
            WorkResult::Panicked(text) => self.on_panicked(now, id, text),
            WorkResult::Part(result) => self.observers.on_part(now, id, result, &mut self.effects),
        }
    }

    /// Treats a job that panicked as a failed job; the engine keeps running.
    fn on_panicked(&mut self, now: Now, id: WorkId, err: String) {
        self.effects.log(Event::WorkPanicked { err: err.clone() });
        match id.owner() {
            WorkOwner::Deliveries => {
                _ = self.notifier.deliveries_mut().on_work_lost(now.instant, id)
            }
            WorkOwner::Cluster => self.with_cluster(now, |cluster, at| {
                cluster.on_read_lost(id);
                cluster.end_merge(at, id);
            }),
            WorkOwner::Storage if self.storage.is_encoding(id) => self.on_encode_lost(now),
            WorkOwner::Reload if self.reloader.is_parsing(id) => self.end_reload(Err(err)),
            WorkOwner::Regrouping if self.reloader.is_regrouping_job(id) => {
                self.abort_regrouping(now);
                self.end_reload(Err(err));
            }
            WorkOwner::DryRun => {
                _ = self.reloader.reply_to_dry_run(id, &Err(err), &mut self.effects)
            }
            WorkOwner::Observers => {
                _ = self.observers.on_work_lost(now, id, &err, &mut self.effects)
            }
            WorkOwner::Storage | WorkOwner::Reload | WorkOwner::Regrouping | WorkOwner::Nobody => {}
        }
    }
}

// Observers.
impl Engine {
    /// Lends the observers a read-only view of all other components.
    #[inline(always)]
    fn observing(&mut self, now: Now) -> (ObserverContext<'_>, &mut Observers, &mut Effects) {
        let cx = ObserverContext {
            now,
            settings: &self.settings,
            config: self.state.config(),
            alerts: self.state.alerts(),
            groups: self.state.groups(),
            silences: self.state.silences(),
            inhibitor: self.state.inhibitor(),
            deliveries: self.notifier.deliveries(),
            cluster: self.replication.cluster(),
            log: &self.nflog,
            records: &self.records,
            notifier: &self.notifier,
            downtime: self.state.downtime(),
            storage: &self.storage,
            started_at: self.started_at,
        };
        (cx, &mut self.observers, &mut self.effects)
    }

    /// Reports an observation to all observers.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn report(&mut self, now: Now, observation: &Observation<'_>) {
        let (cx, observers, fx) = self.observing(now);
        if let Some(event) = observers.observe(&cx, observation, fx) {
            self.acknowledge_when_durable(Ack::Log(event));
        }
    }

    /// Reports a result that nothing waited for.
    fn ignore(&mut self, what: &str, id: u64) {
        self.report(self.now, &Observation::Ignored { what, id });
    }

    #[inline]
    fn write_observations(&mut self, now: Now, is_draining: bool) {
        let (cx, observers, fx) = self.observing(now);
        observers.write(&cx, is_draining, fx);
    }

    fn export_spans(&mut self, now: Now) {
        let is_draining = self.scheduler.is_draining();
        self.observers.export_spans(now, is_draining, &mut self.effects);
    }
}

// The journal and checkpoints.
impl Engine {
    fn acknowledge_when_durable(&mut self, ack: Ack) {
        self.storage.acknowledge_when_durable(self.now.instant, ack, &mut self.effects);
    }

    /// Journals when a group flushes next.
    fn note_group(&mut self, now: Now, id: GroupId) {
        if let Some(group) = self.state.groups().get(id) {
            self.storage.note_group(now, group, &self.state.config().tree);
        }
    }

    /// As [`note_group`](Self::note_group), after a flush. Without the record, a restart only
    /// flushes the group again.
    fn note_flushed(&mut self, now: Now, id: GroupId) {
        if let Some(group) = self.state.groups().get(id) {
            let timer = group_timer::state(now, group, &self.state.config().tree);
            self.storage.note_routine_timer(now.instant, timer);
        }
    }

    /// Records in the journal that the process is running.
    fn note_running(&mut self, now: Now) {
        self.storage.note_timer(now.instant, self.state.downtime().mark(now.wall));
    }

    /// Records in the journal for how long the process has run, while waits depend on that.
    fn note_run_length(&mut self, now: Now) {
        if let Some(record) = self.state.pop_run_length(now.instant) {
            self.storage.note_timer(now.instant, record);
        }
    }

    /// Returns the next output that waited for the journal, or the next append.
    fn poll_journal(&mut self) -> Option<Output> {
        if let Some((id, step)) = self.storage.next_step(self.now.instant) {
            return Some(Output::Work(id, Work::Step(step)));
        }
        // The journal has failed, and that has not been reported yet.
        if self.storage.error().is_some() && !self.observers.metrics().journal.has_failed() {
            self.on_journal_failed(self.now);
            return self.effects.pop();
        }
        let Some(append) = self.storage.next_append(self.now.instant, self.state.alerts()) else {
            self.storage.release_acks(self.now.instant, &mut self.effects);
            return self.effects.pop();
        };
        self.report(self.now, &Observation::Appended(&append));
        Some(Output::Append(append))
    }

    fn on_appended(&mut self, now: Now, id: AppendId, result: Result<(), String>) {
        match self.storage.on_appended(now.instant, id, result) {
            AppendOutcome::UnknownId => return self.ignore("append", id.0),
            AppendOutcome::Failed => return self.on_journal_failed(now),
            AppendOutcome::Succeeded => {}
        }
        self.storage.release_acks(now.instant, &mut self.effects);
        if self.storage.is_journal_full(self.state.alerts().len()) && self.phase() == Phase::Running
        {
            self.checkpoint();
        }
    }

    /// Reports a disk failure to all waiters. Notifications continue.
    fn on_journal_failed(&mut self, now: Now) {
        let Some(err) = self.storage.error().cloned() else { return };
        self.free_disk_space(now);
        if self.observers.record_journal_failure() {
            self.report(now, &Observation::JournalFailed(&err));
        }
        self.storage.spares.on_journal_bypassed(now.wall);
        self.storage.fail(now.instant, &err, &mut self.effects);
    }

    /// Removes the spare or, if there is none, a part of history.
    fn free_disk_space(&mut self, now: Now) {
        if !self.storage.spares.remove(&mut self.effects)
            && let Some(history) = self.observers.history_mut()
        {
            history.free_disk_space(now, &mut self.effects);
        }
    }

    /// Starts a checkpoint. Returns `false` if one is already in progress.
    fn checkpoint(&mut self) -> bool {
        self.mark_refired(self.now);
        let alerts = self.state.alerts();
        let is_last = self.scheduler.is_shutting_down();
        let Some(journal) = self.storage.begin_checkpoint(self.now.wall, alerts, is_last) else {
            return false;
        };
        self.storage.retry_tokens(self.notifier.deliveries_mut(), &mut self.effects);

        let state = self.state_to_save(self.now, journal);
        self.storage.encode_checkpoint(state, &mut self.effects);
        true
    }

    /// Returns the state for a checkpoint that is continued by the journal file number `journal`.
    fn state_to_save(&self, now: Now, journal: u64) -> Checkpoint {
        let image = Image {
            journal,
            groups: self.state.downtime().marks(now).collect(),
            alerts: self.state.alerts().snapshot(),
            silences: self.state.silences().table(),
            nflog: self.nflog().clone(),
            intents: Default::default(),
            health: self.observers.health().table(),
        };
        Checkpoint {
            image,
            pending: self.nflog.share_pending(),
            old_pages: self.nflog.old_pages().clone(),
            reached: self.nflog.reached().clone(),
            retention: self.settings.data_retention,
            known_config: self.nflog.known_config().cloned(),
            records: self.records.snapshot(),
            groups: self.state.groups().snapshot(),
            config: self.state.config().clone(),
            now,
        }
    }

    fn on_checkpoint(&mut self, work: WorkId, bytes: Vec<u8>) {
        if !self.storage.is_encoding(work) {
            return self.ignore("checkpoint", work.number());
        }
        self.report(self.now, &Observation::CheckpointEncoded(bytes.len()));
        let alerts = self.state.alerts().len();
        self.storage.space_mut().on_encoded(bytes.len(), alerts);
        self.storage.write_checkpoint(bytes, alerts, &mut self.effects);
    }

    fn on_saved(&mut self, now: Now, id: SaveId, result: Result<(), String>) {
        let deliveries = self.notifier.deliveries_mut();
        let is_token_file =
            self.storage.on_tokens_saved(id, &result, deliveries, &mut self.effects);
        if is_token_file {
            return;
        }
        if !self.storage.on_saved(now.instant, id, result.is_ok()) {
            return self.ignore("checkpoint", id.0);
        }
        self.on_checkpoint_ended(now, result.is_ok());
        if result.is_err() {
            if !self.has_history() {
                self.storage.stop_blocking_journal();
            }
            self.free_disk_space(now);
        }
        self.report(now, &Observation::CheckpointSaved(&result));
        self.scheduler.on_saved();
    }

    /// Treats a failure to encode a checkpoint as a failure to write it.
    fn on_encode_lost(&mut self, now: Now) {
        self.storage.on_encode_lost(now.instant);
        self.on_checkpoint_ended(now, false);
        self.scheduler.on_saved();
    }

    /// Removes the files that a checkpoint makes obsolete, and reports a recovery of the journal.
    fn on_checkpoint_ended(&mut self, now: Now, ok: bool) {
        let (obsolete_files, has_recovered) = self.storage.end_checkpoint(now, ok);
        self.effects.extend(obsolete_files.into_iter().map(Output::Remove));
        if has_recovered {
            self.report(now, &Observation::JournalRecovered);
        }
    }
}

// Incremental tasks.
impl Engine {
    /// Starts a task. Its first batch runs at once, unless other tasks are queued or a regrouping
    /// has paused them all.
    fn begin_task(&mut self, now: Now, task: Task) {
        if self.scheduler.has_tasks() || self.phase() == Phase::Regrouping {
            self.scheduler.push(task);
        } else if let Some(rest) = self.run_batch(now, task) {
            self.scheduler.push(rest);
        }
    }

    /// Runs one batch of the oldest task.
    fn run_tasks(&mut self, now: Now) {
        if let Some(task) = self.scheduler.pop()
            && let Some(rest) = self.run_batch(now, task)
        {
            self.scheduler.put_back(rest);
        }
    }

    /// Runs one batch of a task, and returns the task if it is not finished.
    fn run_batch(&mut self, now: Now, task: Task) -> Option<Task> {
        let batch = self.scheduler.batch_size();
        match task {
            Task::AskPeers { lapsing, next } => {
                let indexes = batch.next(next, self.state.alerts().end());
                let next = indexes.end;
                self.ask_peers(now, &self.state.find_lapses(now.wall, lapsing, indexes));
                (next < self.state.alerts().end()).then_some(Task::AskPeers { lapsing, next })
            }
            Task::Merge { records, source, work } => {
                match self.merge_some(now, *records, source, batch.expensive_items()) {
                    Some(rest) => Some(Task::Merge { records: Box::new(rest), source, work }),
                    None => {
                        self.with_cluster(now, |cluster, at| cluster.end_merge(at, work));
                        None
                    }
                }
            }
            Task::Reconfigure { changed, next, then_rejoins } => {
                if self.nflog.name_destinations(now.wall, batch.expensive_items()) {
                    return Some(Task::Reconfigure { changed, next, then_rejoins });
                }
                let indexes = batch.next(next, self.state.groups().end());
                let next = indexes.end;
                for id in indexes.map(GroupId) {
                    if Dispatcher::reconfigure(&mut self.state.lend(now), id, &changed) {
                        self.note_group(now, id);
                    }
                }
                if next < self.state.groups().end() {
                    return Some(Task::Reconfigure { changed, next, then_rejoins });
                }
                if !then_rejoins {
                    return None;
                }
                self.run_batch(now, Task::RejoinResolved { next: 0, ends_cluster_wait: false })
            }
            Task::RejoinResolved { next, ends_cluster_wait } => {
                let indexes = batch.next(next, self.state.alerts().end());
                let next = indexes.end;
                self.rejoin_resolved(now, indexes);
                if next < self.state.alerts().end() {
                    return Some(Task::RejoinResolved { next, ends_cluster_wait });
                }
                if ends_cluster_wait {
                    self.notifier.settle(now.instant);
                    self.report(now, &Observation::Noted(&Detail::Settled));
                    // This begins the new firings of restored alerts. If the deliveries that waited
                    // for the cluster decided first, such a firing would be sent twice.
                    self.check_sync(now);
                }
                None
            }
            Task::SweepAlerts { next } => self.sweep_alerts(now, next),
            Task::SweepSilences { next, removed } => self.sweep_silences(now, next, removed),
            Task::SweepRecords { after, removed } => {
                self.sweep_records(now, after.as_ref(), removed)
            }
            Task::SweepLog { after, removed } => self.sweep_log(now, after, removed),
            Task::Unmute { mut ended, next } => {
                let next = self.unmute_some(now, &mut ended, next);
                (next < self.state.alerts().end()).then_some(Task::Unmute { ended, next })
            }
        }
    }

    /// Starts the maintenance rounds that are due.
    fn maintain(&mut self, now: Now) {
        self.note_run_length(now);
        while let Some(round) = self.storage.pop_due(now.instant) {
            match round {
                Round::SweepAlerts => self.begin_task(now, Task::SweepAlerts { next: 0 }),
                Round::Maintain => {
                    self.effects.log(Event::MaintenanceRunning { part: event::Part::Silences });
                    self.begin_task(now, Task::SweepSilences { next: 0, removed: 0 });
                }
            }
        }
    }

    /// Removes one batch of resolved alerts, and returns the remaining task.
    fn sweep_alerts(&mut self, now: Now, next: u32) -> Option<Task> {
        let indexes = self.scheduler.batch_size().next(next, self.state.alerts().end());
        let next = indexes.end;

        // A failed receipt makes the page of a resolved alert pending again.
        let is_used = |entry: &alert::Entry| {
            let mut messages = self.records.messages().naming(entry.nflog_hash);
            self.notifier.is_in_digest(entry.nflog_hash)
                || messages.any(|(_, message)| message.awaits_receipt())
        };
        self.state.sweep_alerts(now.wall, indexes, is_used);
        (next < self.state.alerts().end()).then_some(Task::SweepAlerts { next })
    }

    /// Removes one batch of silences that are past their retention, and returns the remaining task.
    /// The on-call records are swept next.
    fn sweep_silences(&mut self, now: Now, next: u32, removed: usize) -> Option<Task> {
        let slots = self.scheduler.batch_size().next_expensive(next, self.state.silences().slots());
        let next = slots.end;
        let removed = removed + self.state.sweep_silences(now.wall, slots);
        if next < self.state.silences().slots() {
            return Some(Task::SweepSilences { next, removed });
        }
        self.report(now, &Observation::SilencesSwept);
        self.sweep_records(now, None, removed)
    }

    /// Removes one batch of expired on-call records, and returns the remaining task.
    fn sweep_records(
        &mut self,
        now: Now,
        after: Option<&record::Id>,
        removed: usize,
    ) -> Option<Task> {
        let before = self.records.len();
        let after = self.records.sweep(now.wall, after, self.scheduler.batch_size().items());
        let removed = removed + before - self.records.len();
        if after.is_some() {
            return Some(Task::SweepRecords { after, removed });
        }
        self.sweep_log(now, None, removed)
    }

    /// Removes one batch of expired log entries, and returns the remaining task. A checkpoint
    /// starts after the last batch.
    fn sweep_log(&mut self, now: Now, after: Option<nflog::Key>, removed: usize) -> Option<Task> {
        let before = self.nflog().len();
        let after = self.nflog.sweep(
            now.wall,
            after.as_ref(),
            self.scheduler.batch_size().items(),
            |key| self.state.groups().has_key(key),
            |name| self.state.config().receiver(name).is_some(),
        );
        let removed = removed + before - self.nflog().len();
        if after.is_some() {
            return Some(Task::SweepLog { after, removed });
        }
        self.sweep_components(now);
        self.report(now, &Observation::LogSwept { removed });
        self.checkpoint();
        None
    }
}

// Shutdown.
impl Engine {
    fn on_shutdown(&mut self, now: Now) {
        if !self.scheduler.begin_shutdown(now.instant) {
            return;
        }
        if self.phase() == Phase::Regrouping {
            self.abort_regrouping(now);
        }
        self.follow_acknowledgements(now);
        self.state.stop(now.wall);
        self.on_call.stop(now, &mut self.records);
        self.auditor.on_shutdown();
        self.report_audit(now);
        // A replay of history ends at the `Stopping` record, so all changes must precede it.
        self.drain(now, Scope::Changes);
        self.report(now, &Observation::Noted(&Detail::Stopping));
        let Parts { mut cx, notifier, .. } = self.parts(now);
        notifier.stop(&mut cx);
        for call in self.reloader.give_up() {
            self.effects.push(Output::Response(call, Err(RequestError::Stopping)));
        }
    }

    /// Cancels the remaining deliveries when the grace period has ended.
    fn on_grace(&mut self, now: Now) {
        if self.scheduler.is_grace_over(now.instant) && !self.notifier.deliveries().is_empty() {
            let sends = self.notifier.deliveries().len() as u64;
            self.effects.log(Event::ShutdownCut { sends, requests: 0 });
            self.notifier.deliveries_mut().cancel_all(now.instant);
        }
    }

    /// Advances the shutdown, if one was requested.
    fn try_stop(&mut self) {
        if self.phase() != Phase::Stopping {
            return;
        }
        let is_quiet = self.notifier.deliveries().is_empty() && !self.storage.has_pending_acks();
        match self.scheduler.next_shutdown_step(is_quiet) {
            Some(ShutdownStep::Save) if !self.storage.exporter.finish(self.now.instant) => {}
            // A checkpoint that is already in progress must finish first.
            Some(ShutdownStep::Save) if self.checkpoint() => self.scheduler.on_saving(),
            Some(ShutdownStep::Drain) => self.finish_exports(),
            Some(ShutdownStep::Save) | None => {}
        }
    }

    /// Waits a limited time for events and spans to be exported.
    fn finish_exports(&mut self) {
        let now = self.now;
        let waited = self.scheduler.drained_for(now.instant);
        if waited.is_none() {
            self.report(now, &Observation::Stopping);
            self.write_observations(now, true);
            self.export_spans(now);
        }
        let waited = waited.unwrap_or_default();
        self.observers.limit_drain(waited, &mut self.effects);
        let awaits_tokens = self.storage.is_saving_tokens() && waited < EVENT_DRAIN;
        if !self.observers.is_idle() || awaits_tokens {
            return;
        }
        self.scheduler.on_drained();
        if self.replication.is_enabled() {
            self.with_cluster(now, |cluster, at| cluster.leave(at, LEAVE_WAIT));
            self.drain(now, Scope::Changes);
        } else {
            self.on_departed();
        }
    }

    /// Emits the final output, after the state is saved and the engine has left the cluster.
    fn on_departed(&mut self) {
        self.scheduler.on_departed();
        self.effects.push(Output::Stopped);
    }
}
