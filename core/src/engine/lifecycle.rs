//! The start of an engine, its reloads, and the forks and replays that simulations run.
//!
//! History has the effects of posts, not each post, and the waits for peers and receivers, not
//! their causes. A replay therefore changes an engine in ways that no input can.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Part},
    id::{AlertId, CallId, GroupId},
    rng::{Rng, Seed, Stream},
    time::{Now, Stamp, Timestamp},
};
use campana_config::{
    Config, Receiver,
    build::Build,
    settings::{Capability, Settings},
};
use campana_dispatch::{
    delivery::Deliveries,
    dispatcher::{self, Dispatcher},
    naming::integration_name,
    notification_log::{
        Abandoned, KnownConfig, MovedPending, Mover, NotificationLog, Reached, ReturnedEntries,
    },
    notifier::Notifier,
    on_call::{
        OnCall,
        hand_pages::{self, responders},
    },
    state::{NewStart, RestoredAlerts, State},
};
use campana_gossip::Cluster;
use campana_integrations::Integration;
use campana_model::{
    alert::{
        Alert, AlertBatch, Watch,
        firing::{Cause, End},
    },
    group::{self, FlushInProgress, Groups},
    nflog::{Log, Notified},
    on_call::OnCallStore,
    silence::{self, Silence},
};
use campana_snapshot::{View, request::Request};
use campana_storage::{
    history::{
        detail::{self, AlertState, Detail, Redirected, Timer},
        script::{Failure, LONG, Restart, RunningState},
    },
    persist::{self, EarlierRuns, Saved},
};

use super::{
    Engine, Input, Regroup, Start,
    effects::Effects,
    history,
    observation::Observation,
    observers::Observers,
    parts::Parts,
    phase::Scope,
    regrouping,
    reloader::{Loading, PostponedAlerts, Progress, Reloader},
    replication::Replication,
    scheduler::{Scheduler, Task},
    storage::Storage,
};

// Start.
impl Engine {
    /// Creates an engine. Drain [`poll`](Self::poll) before the first input.
    pub fn new(now: Now, start: Start) -> Self {
        let Start {
            settings,
            external_url,
            hostname,
            config,
            gossip,
            mut saved,
            mut abandoned,
            seed,
            files_max,
        } = start;
        // If Alertmanager has run since, its configuration was the last one, and is unknown.
        let last_config =
            KnownConfig::extract(&mut saved.nflog).filter(|_| saved.merged_after.is_none());
        let reached = Reached::extract(&mut saved.nflog);

        let user_agent = format!("Alertmanager/{}", Build::this().compatible);
        let rng = |stream| Rng::new(seed, stream);
        let backoff = rng(Stream::Delivery);
        let nonces = rng(Stream::Nonce);
        let recorder = settings.features.event_recorder;
        let recorder = super::recorder::start(recorder, &hostname, &user_agent, rng(Stream::Event));
        let mut deliveries = Deliveries::new(backoff, nonces, Arc::from(user_agent), hostname);
        deliveries.set_file_limit(files_max);
        deliveries.set_environment(settings.environment.clone());
        deliveries.redact(&config.expanded);
        deliveries.configure(config.template_set(), true);
        let mut engine = Self {
            state: State::new(now, &settings, config.clone(), seed),
            nflog: NotificationLog::new(Log::default(), settings.data_retention),
            dispatcher: Dispatcher::new(external_url.clone(), settings.dispatch_flush_on_unmute),
            records: OnCallStore::default(),
            on_call: OnCall::default(),
            notifier: Notifier::new(now, &settings, deliveries, external_url),
            replication: Replication::new(now, gossip, seed),
            storage: Storage::new(now.instant, &settings, &saved),
            observers: Observers::new(now, &settings, &saved, recorder, seed),
            auditor: Default::default(),
            reloader: Reloader::default(),
            scheduler: Scheduler::default(),
            secrets: Default::default(),
            effects: Effects::new(settings.log_level),
            settings,
            started_at: now.wall,
            now,
        };

        engine.report(now, &Observation::Configured(&config));

        engine.notifier.configure(now.instant, &config);
        engine.observers.configure(now, &config, &engine.settings, &mut engine.effects);
        engine.report(now, &Observation::Started);
        engine.nflog.restore_reached(reached);
        let (unreachable, redirected) = engine.restore(now, saved, last_config);
        abandoned.extend(unreachable);
        engine.note_run_length(now);
        engine.on_call.start(&engine.state.lend(now), &mut engine.records);
        let Parts { cx, notifier, .. } = engine.parts(now);
        notifier.resume_background_work(&cx);
        engine.drain(now, Scope::Changes);
        if engine.replication.is_enabled() {
            // No notification is sent until the cluster has settled.
            engine.notifier.await_cluster();
            engine.check_sync(now);
            engine.replication.join(now.instant, engine.observers.metrics_mut());
            engine.drain(now, Scope::Changes);
        }
        engine.write_observations(now, false);
        // These are reported only now, because history records nothing before its first file is
        // started.
        for alerts in &abandoned {
            engine.report(now, &Observation::Abandoned(alerts));
        }
        engine.report_redirected(now, redirected);
        for capability in engine.settings.capabilities.clone() {
            engine.enable(capability);
        }
        engine
    }

    /// Restores the saved state. The differences from the `last_config` have the effects of a
    /// reload. Returns the pending alerts that nobody can get, and the new destinations.
    fn restore(
        &mut self,
        now: Now,
        mut saved: Saved,
        last_config: Option<KnownConfig>,
    ) -> (Vec<Abandoned>, Vec<Redirected>) {
        let mut earlier_runs = saved.earlier_runs();
        if self.settings.capabilities.contains(&Capability::HostFiles) {
            // With this record, the next start relies on the seal of Alertmanager's file.
            earlier_runs.rollbacks.get_or_insert_default();
        }
        let counts = [
            (Part::Silences, saved.silences.len()),
            (Part::Nflog, saved.nflog.len()),
            (Part::Alerts, saved.alerts.len()),
        ];
        // Alertmanager's files contain no alerts, so in that case a missing alert proves nothing.
        let has_alerts = !saved.alerts.is_empty() || !saved.groups.is_empty();
        let has_alerts = has_alerts && saved.merged_after.is_none();
        self.state.restore_silences(now.wall, saved.silences);
        self.dispatcher.start(now.wall, &self.state);
        let ignored: Vec<silence::Id> = self
            .state
            .silences()
            .table()
            .iter()
            .filter(|silence| silence.is_for_some_receivers())
            .map(|silence| silence.id.clone())
            .collect();
        for id in &ignored {
            self.warn_ignored(id);
        }
        let logged_at =
            saved.nflog.iter().map(|(_, entry)| entry.timestamp).max().unwrap_or_default();
        self.records = OnCallStore::extract(&mut saved.nflog, self.settings.data_retention);
        let (cx, observers, _) = self.observing(now);
        observers.restore_health(&cx, saved.health);
        self.remove_shortened_silences(now);
        self.nflog.restore(saved.nflog, self.replication.has_peers());
        self.nflog.mark_refired(now.wall, |_| true);
        let outline = self.state.config().outline.clone();
        let needs_journaling = last_config.is_none() && self.settings.storage_journal;
        let last_config = last_config.unwrap_or_else(|| KnownConfig::new(outline.clone()));
        let last_outline = last_config.outline.clone();
        self.nflog.set_known_config(last_config, needs_journaling);
        let mover = if self.replication.has_peers() { Mover::ThisMember } else { Mover::Alone };
        let redirected = self.nflog.move_with_integrations(now.wall, self.state.config(), mover);
        self.nflog.name_destinations(now.wall, usize::MAX);
        let logged_at =
            self.nflog().all().map(|(_, entry)| entry.timestamp).fold(logged_at, Ord::max);
        // Like those of a peer, Alertmanager's entries are newer than the stored alerts.
        let logged_at = saved.merged_after.unwrap_or(logged_at);
        let RestoredAlerts { ids: restored, stopped_at } =
            self.state.restore_alerts(now.wall, saved.alerts, &earlier_runs, logged_at);
        self.resume_alerts(now, stopped_at, stopped_at.max(logged_at));

        // The groups are journaled later, once their next flush times are known.
        let is_over = |id: &AlertId| {
            self.state.alerts().get(*id).is_some_and(|entry| entry.alert.is_resolved(now.wall))
        };
        let (ended, firing): (Vec<AlertId>, Vec<AlertId>) = restored.into_iter().partition(is_over);
        self.state.reserve_groups(saved.groups.len().min(firing.len()));
        for id in firing {
            self.state.place(now, id, &mut self.effects.logger(), |_, _| {});
        }
        // Alerts that are unknown here may be known to peers.
        let checks_absent = has_alerts && self.settings.cluster.peers.is_empty();
        let Self { state, nflog, effects, .. } = self;
        regrouping::adopt_entries(now, state, nflog, &ended, checks_absent, effects);
        if last_outline != outline {
            let state = self.state.lend(now);
            let log = &mut self.nflog;
            ReturnedEntries::find(&state, log, &last_outline).distrust(&state, log, usize::MAX);
        }
        if self.nflog.has_changes() {
            self.drain(now, Scope::Changes);
        }
        // After an upgrade or a migration, the log may not change before the next kill.
        if self.nflog().all().next().is_some() {
            self.store_known_config(now);
        }
        responders::withdraw_pending(&mut self.parts(now).cx);
        let abandoned = self.move_pending(now);
        for timer in self.state.resume_groups(now, saved.groups) {
            self.storage.note_timer(now.instant, timer);
        }
        for (part, entries) in counts.into_iter().filter(|(_, entries)| *entries > 0) {
            let duration = Duration::ZERO;
            self.effects.log(Event::Restored { part, entries: entries as u64, duration });
        }
        (abandoned, redirected)
    }

    fn report_redirected(&mut self, now: Now, integrations: Vec<Redirected>) {
        if !integrations.is_empty() {
            self.report(now, &Observation::Noted(&Detail::Redirected(integrations)));
        }
    }

    /// Extends the alerts that were firing when the process stopped running, at a start or after a
    /// pause. Log entries from after `log_known_until` are newer than those alerts. Returns whether
    /// any end changed.
    pub(super) fn resume_alerts(
        &mut self,
        now: Now,
        stopped_at: Timestamp,
        log_known_until: Timestamp,
    ) -> bool {
        self.notifier.resume(log_known_until);
        self.state.resume(now, stopped_at, self.nflog.entries());
        let has_changed = self.state.extend_restored();
        if has_changed {
            self.save_extension(now);
        }
        has_changed
    }

    /// Brings a checkpoint forward: the journal has the old ends of extended alerts, which would
    /// count as expired at the next start.
    pub(crate) fn save_extension(&mut self, now: Now) {
        self.storage.hasten_checkpoint(now.instant + Duration::from_secs(1));
    }
}

// Reloads.
impl Engine {
    /// Continues a reload after one of its steps. `what` and `id` identify the step's result in
    /// the log, in case no reload waited for it.
    pub(super) fn on_loading(&mut self, now: Now, loading: Loading, what: &str, id: u64) {
        let mut config = match loading {
            Loading::Unexpected => return self.ignore(what, id),
            Loading::Continues => return,
            Loading::Failed(error) => return self.end_reload(Err(error)),
            Loading::Loaded(config) => config,
        };
        if self.replication.is_enabled()
            && let Some(error) = config.gossip_bypass(&self.settings)
        {
            return self.end_reload(Err(error));
        }
        if self.reloader.is_automatic() {
            if let Some(reason) = config.needs_confirmation(self.state.config()) {
                self.report(now, &Observation::ReloadHeld(&reason));
                return self.respond_to_reload(Err(reason));
            }
            Arc::make_mut(&mut config).keep_access_warning(self.state.config());
        } else if self.state.config().access_rules().is_some() {
            Arc::make_mut(&mut config).check_rules_remain(self.state.config());
        }
        self.mark_refired(now);
        if self.reloader.is_dry_run() {
            let view = self.view();
            let config = Box::new(Arc::unwrap_or_clone(config));
            self.reloader.begin_dry_run(view, config, &self.settings, &mut self.effects);
        } else if Reloader::needs_regrouping(
            &self.state,
            &self.nflog,
            &config,
            self.scheduler.batch_size().items(),
        ) {
            let settings = self.settings.clone();
            let has_peers = self.replication.has_peers();
            let job =
                Regroup::new(self.view(), &self.state, &self.nflog, settings, config, has_peers);
            self.reloader.begin_regrouping(job, &mut self.effects);
        } else {
            self.apply(now, config);
            self.end_reload(Ok(()));
        }
    }

    pub(super) fn end_reload(&mut self, result: Result<(), String>) {
        if let Err(err) = &result
            && !self.reloader.is_dry_run()
        {
            self.report(self.now, &Observation::ReloadFailed(err));
        }
        self.respond_to_reload(result);
    }

    fn respond_to_reload(&mut self, result: Result<(), String>) {
        self.auditor.on_reloaded(self.now.instant, self.reloader.callers(), &result);
        self.report_audit(self.now);
        self.reloader.finish(result, self.state.config(), &self.settings, &mut self.effects);
    }

    /// Applies a configuration in one step.
    pub(crate) fn apply(&mut self, now: Now, config: Arc<Config>) {
        self.mark_refired(now);
        let old = self.state.replace_config(config);
        self.state.rebuild_inhibitor(&old);
        // Most reloads do not change the grouping, and then need no synchronous scan of the state.
        let old_grouping = if self.state.groups_alike(&self.state.config().tree, &old.tree) {
            None
        } else {
            let old_groups = self.state.group_states(now, &old);
            let old_routes =
                campana_dispatch::notification_log::OldRoutes::new(&old, self.state.alerts());
            regrouping::regroup(now, &mut self.state, &mut self.nflog, &old);
            Some((old_groups, old_routes))
        };
        self.configure_components(now, &old);
        if let Some((old_groups, old_routes)) = old_grouping {
            let has_peers = self.replication.has_peers();
            let Self { state, nflog, effects, .. } = self;
            regrouping::inherit(now, state, nflog, &old_routes, has_peers, effects);
            let state = self.state.lend(now);
            let log = &mut self.nflog;
            ReturnedEntries::find(&state, log, &old.outline).distrust(&state, log, usize::MAX);
            self.continue_notifications(now, &old, true);
            for id in self.state.groups_not_in(now, &old_groups) {
                self.note_group(now, id);
            }
        } else if self.state.config().hash != old.hash {
            self.continue_notifications(now, &old, false);
        }
        self.announce_config(now);
        self.retry_failed(now, &old);
    }

    /// Applies the active configuration to all components except alerts and groups.
    fn configure_components(&mut self, now: Now, old: &Config) {
        // Integrations keep their cached state if the receivers are unchanged.
        let keeps_memory = self.state.config().receivers == old.receivers;
        self.notifier.deliveries_mut().configure(self.state.config().template_set(), keeps_memory);
        self.notifier.deliveries_mut().redact(&self.state.config().expanded);
        self.notifier.configure(now.instant, self.state.config());
        self.on_call.configure(&self.state.lend(now), &mut self.records);
        self.drain(now, Scope::Changes);
        self.dispatcher.configure(now.wall, self.state.config());
        self.observers.configure(now, self.state.config(), &self.settings, &mut self.effects);
        self.report(now, &Observation::Switched);
        self.auditor.on_configured(self.reloader.callers(), old, self.state.config());
        let old_roster = old.roster(self.records.overrides());
        let new_roster = self.state.config().roster(self.records.overrides());
        self.reloader.compare_shifts(now.wall, old_roster, new_roster, &mut self.effects);
        let moved = hand_pages::reload_warnings(now.wall, &self.records, old, self.state.config());
        self.reloader.warn(moved, &mut self.effects);
    }

    /// Moves pending alerts to the groups that they have now, and returns those that no integration
    /// can get any more.
    fn move_pending(&mut self, now: Now) -> Vec<Abandoned> {
        let Parts { mut cx, notifier, .. } = self.parts(now);
        let MovedPending { still_pending, abandoned } = notifier.move_pending(&mut cx);
        for id in still_pending {
            self.place(now, id);
        }
        abandoned
    }

    /// Continues the notifications under the new configuration, and flushes the groups for which it
    /// changes something.
    fn continue_notifications(&mut self, now: Now, old: &Config, is_regrouped: bool) {
        let Parts { mut cx, notifier, .. } = self.parts(now);
        notifier.continue_deliveries(&mut cx);
        let mover = match cx.cluster.filter(|_| cx.has_peers()).map(Cluster::position) {
            None => Mover::Alone,
            Some(0) => Mover::ThisMember,
            Some(_) => Mover::FirstMember,
        };
        let redirected = cx.log.move_with_integrations(now.wall, cx.state.config, mover);
        self.report_redirected(now, redirected);
        for alerts in &self.move_pending(now) {
            self.report(now, &Observation::Abandoned(alerts));
        }
        self.drain(now, Scope::Deliveries);
        let config = self.state.config();
        let old_receivers: BTreeMap<&str, &Receiver> =
            old.receivers.iter().map(|receiver| (&*receiver.name, receiver)).collect();
        let is_changed = |new: &&Receiver| {
            let has_on_call =
                |config: &Config| config.extensions().schedules.target(&new.name).is_some();
            // Only a flush makes the first page of the person on call due.
            let gains_on_call = has_on_call(config) && !has_on_call(old);
            let differs = |previous: &&Receiver| old.as_written(previous) != config.as_written(new);
            gains_on_call || old_receivers.get(&*new.name).is_none_or(differs)
        };
        let changed = config
            .receivers
            .iter()
            .filter(is_changed)
            .map(|receiver| receiver.name.clone())
            .collect();
        self.report(now, &Observation::ReceiversChanged(&changed));
        // A regrouping has already returned the resolved alerts to their groups.
        self.begin_task(now, Task::Reconfigure { changed, next: 0, then_rejoins: !is_regrouped });
    }

    /// Reports the active configuration to the observers.
    fn announce_config(&mut self, now: Now) {
        let config = self.state.config().clone();
        self.report(now, &Observation::Configured(&config));
        self.secrets.on_configured(now.instant);
    }

    /// Runs the next batch of the regrouping in progress, and resumes notifications after the last.
    pub(super) fn regroup_some(&mut self, now: Now) {
        let progress = self.reloader.regroup_batch(
            now,
            &mut self.state,
            &mut self.nflog,
            self.scheduler.batch_size(),
            &mut self.effects,
        );
        match progress {
            Progress::Nothing => {}
            Progress::Switched(old) => {
                self.configure_components(now, &old);
                self.announce_config(now);
            }
            Progress::Rescheduled(ids) => {
                for id in ids {
                    self.note_group(now, id);
                }
            }
            Progress::AlertsRemain => {
                if self.place_postponed(now, self.scheduler.batch_size().expensive_items()) {
                    self.end_regrouping(now);
                }
            }
        }
    }

    /// Adds one batch of the postponed alerts to their groups. Returns whether none are left.
    fn place_postponed(&mut self, now: Now, count: usize) -> bool {
        let PostponedAlerts { new, returned, is_last } = self.reloader.take_alerts(count);
        for id in new {
            self.place(now, id);
        }
        for id in returned {
            self.complete(now, id);
        }
        is_last
    }

    /// Ends the regrouping and resumes notifications.
    fn end_regrouping(&mut self, now: Now) {
        let (result, postponed) = self.reloader.end_regrouping();
        if let Some(result) = &result {
            self.continue_notifications(now, &result.old, result.is_regrouped);
        }
        for input in postponed {
            self.take(now, input);
        }
        if let Some(result) = result {
            self.retry_failed(now, &result.old);
            self.end_reload(Ok(()));
            self.effects.free(result);
        }
    }

    /// Resumes notifications without waiting for the worker, and keeps the old configuration. If
    /// the new one is already active, the regrouping is completed instead.
    pub(super) fn abort_regrouping(&mut self, now: Now) {
        while self.reloader.has_switched() {
            self.regroup_some(now);
        }
        self.place_postponed(now, usize::MAX);
        self.end_regrouping(now);
    }
}

// Forks, which continue from a view to forecast notifications.
impl Engine {
    /// Creates an engine from a view, without a cluster or deliveries in flight. `config` must
    /// match the view's configuration in everything that affects notification decisions.
    pub(crate) fn fork(view: &View, settings: Arc<Settings>, config: Arc<Config>) -> Self {
        let start = Start::new(settings, config, Seed::from_number(0));
        let mut engine = Self::new(view.at, start);
        engine.disable_heartbeats();
        engine.state.continue_from(view, Groups::default());
        engine.nflog = NotificationLog::new(view.nflog.clone(), engine.settings.data_retention);
        engine
            .nflog
            .set_known_config(KnownConfig::new(engine.state.config().outline.clone()), false);
        engine.records = view.records.clone();
        engine.dispatcher.start(view.at.wall, &engine.state);
        engine
    }

    /// Stops the monitoring of heartbeats for good, in a simulation that gets no beats. Their
    /// alerts then change only through posts, like any other. So do those of pages by hand.
    pub(crate) fn disable_heartbeats(&mut self) {
        self.on_call.disable_heartbeats();
        self.on_call.disable_pages();
    }

    /// Lets a fork ignore the ends of the silences that match no alert of its groups. Each end
    /// costs a pass over all alerts.
    pub(crate) fn ignore_other_silences(&mut self, view: &View) {
        let (mut own, mut scratch) = (BTreeSet::new(), Default::default());
        let members = view.groups.iter().flat_map(|(_, group)| group.members.iter());
        for entry in members.filter_map(|id| view.alerts.get(id.0)) {
            let matching = view.silences.matching(entry, view.at.wall, &mut scratch);
            own.extend(matching.map(|silence| silence.id.0.clone()));
        }
        self.dispatcher.retain_silences(|id| own.contains(id));
    }

    /// Copies the pending alerts of the view's engine to a fork.
    pub(crate) fn adopt_pending(&mut self, view: &View) {
        self.nflog.adopt_pending(view.pending.clone());
    }

    /// Sends at once, in a fork, the notifications that were in progress for a group: those with
    /// pending alerts, and the repeats that were due at its last `tick`.
    pub(crate) fn resume_flush(&mut self, now: Now, id: GroupId, tick: Timestamp) {
        let config = self.state.config().clone();
        let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
        // A flush that was due may have removed the group, or still be in progress.
        if cx.state.groups.get(id).is_none_or(|group| group.flight.is_some()) {
            return;
        }
        let flush = dispatcher::select(&mut cx.state, cx.log, &config, id, now.wall);
        let mut submission = dispatcher.notification(&mut cx.state, id, &flush, &mut Vec::new());
        let route = flush.route;
        let group_key = &submission.notification.group_key;
        let was_due = |integration: &&Arc<Integration>| {
            let key = integration.log_key(group_key, &route.receiver);
            let repeats = |entry: &Notified| {
                !entry.firing.is_empty() && entry.timestamp + route.repeat_interval < tick
            };
            cx.log.pending(&key).is_some() || cx.log.get(&key).is_some_and(repeats)
        };
        let integrations =
            config.receiver(&route.receiver).map_or(&[][..], |receiver| &receiver.integrations);
        // Until the cluster has settled, every integration's delivery is open and undecided.
        let awaits_cluster = !notifier.is_settled();
        let due: Vec<_> = integrations
            .iter()
            .filter(|integration| awaits_cluster || was_due(integration))
            .collect();
        if due.is_empty() || flush.alerts.is_empty() {
            return;
        }
        // The alerts that had resolved by the tick leave the group when the flush succeeds.
        let mut resolved = dispatcher::resolved_members(&cx.state, id, tick);
        resolved.retain(|(_, posted_at)| *posted_at <= tick);
        let in_progress = FlushInProgress {
            group: id,
            pending: due.len() as u32,
            errors: Vec::new(),
            alerts: flush.alerts.len(),
            resolved,
            held: false,
        };
        submission.flush_id = cx.state.groups.begin_flush(in_progress);
        for integration in due {
            notifier.resubmit(&mut cx, &submission, integration);
        }
        self.drain(now, Scope::Deliveries);
    }

    /// Schedules an immediate flush of every group.
    pub(crate) fn flush_all(&mut self, now: Now) {
        self.state.flush_all(now);
    }

    /// Returns how another configuration would change the groups.
    pub(crate) fn compare_groups(&self, config: &Config) -> group::Change {
        self.state.compare_groups(config)
    }
}

// Replays of history.
impl Engine {
    /// Completes the start of a replay's engine.
    pub(crate) fn replay_start(&mut self, now: Now, restart: &Restart) {
        let started_at =
            restart.running.as_ref().map_or(now.wall, |running| running.process.started_at);
        let earlier_runs = restart.running.as_ref().map(|running| {
            let timers = Vec::from_iter(running.process.timers.iter().map(|timer| timer.stored()));
            EarlierRuns::decode(&timers).lengths
        });
        let warm_up = Settings::of_recorded(&restart.flags).dispatch_warm_up;
        self.state.begin_replay(started_at, warm_up, earlier_runs);
        if restart.awaits_cluster {
            self.notifier.await_cluster();
        }
        if restart.is_start {
            return;
        }
        // The process was running, so the effects of a restart are undone.
        let Some(RunningState { process, alerts }) = &restart.running else {
            let timers = Vec::from_iter(restart.saved.groups.iter().copied().map(Timer::of_stored));
            return self.continue_groups(now, &timers, &[]);
        };
        self.started_at = process.started_at;

        let rounds = process.next_rounds.map(|at| now.instant + at.since(now.wall));
        self.storage.schedule_mut().set_next_rounds(rounds);
        let retention = self.settings.data_retention;
        self.nflog = NotificationLog::new(Log::default(), retention);
        self.nflog.set_known_config(KnownConfig::new(self.state.config().outline.clone()), false);
        let mut entries = restart.saved.nflog.clone();
        self.records = OnCallStore::extract(&mut entries, self.settings.data_retention);
        self.nflog.restore(entries, false);
        self.continue_groups(now, &process.timers, alerts);
    }

    fn continue_groups(&mut self, now: Now, timers: &[Timer], states: &[AlertState]) {
        // Discard the due wake-ups, which would extend the recorded alerts once more.
        self.state.wake_up(now.wall);
        for (id, tick) in self.state.continue_groups(now, timers, states) {
            self.resume_flush(now, id, tick);
        }
    }

    /// Returns the state that this engine would start from after a recorded restart: the alerts
    /// and silences that the server read then, with this engine's notifications and timers.
    /// The alerts with the hashes `single_posts` are this engine's too.
    pub(crate) fn replay_restart(
        &self,
        now: Now,
        restart: &Restart,
        single_posts: &BTreeSet<u64>,
    ) -> Saved {
        let mut saved = restart.saved.clone();
        if restart.is_complete && saved.groups.is_empty() && saved.alerts.is_empty() {
            // The disk is new.
            return saved;
        }
        let own = persist::decode(&self.state_to_save(now, 0).encode()).unwrap_or_default();
        // Garbage collection follows this engine's groups, not those of the recorded server.
        saved.alerts.retain(|alert| !alert.is_resolved(self.now.wall) || self.has_alert(alert));
        // Of two alerts with the same labels the first one counts.
        let is_single = |alert: &Alert| single_posts.contains(&alert.labels.nflog_hash());
        saved.alerts.retain(|alert| !is_single(alert));
        let is_kept = |alert: &Alert| alert.is_resolved(restart.wall) || is_single(alert);
        saved.alerts.extend(own.alerts.into_iter().filter(is_kept));
        saved.nflog = own.nflog;
        saved.groups.retain(|(mark, _)| mark.is_of_process());
        saved.groups.extend(own.groups.into_iter().filter(|(mark, _)| !mark.is_of_process()));
        saved
    }

    pub(crate) fn alert_count(&self) -> usize {
        self.state.alerts().len()
    }

    pub(crate) fn has_alert(&self, alert: &Alert) -> bool {
        self.state.find_alert(alert).is_some()
    }

    /// Posts an alert with the given times. If it fires, it then has its recorded start and no end.
    pub(crate) fn replay_post(
        &mut self,
        now: Now,
        alert: &Alert,
        starts_at: Option<Stamp>,
        ends_at: Option<Stamp>,
    ) {
        let batch = AlertBatch::of(alert, (starts_at, ends_at));
        self.handle(now, Input::request(CallId(1), Request::PostAlerts(batch)));
        if alert.ends_at.at.since(now.wall) > LONG / 2 {
            self.state.set_times(now, alert);
        }
    }

    /// Posts an alert as its sender did. Unless its next post `is_followed`, it then has no end.
    pub(crate) fn replay_open_post(
        &mut self,
        now: Now,
        alert: &Alert,
        post: &detail::Post,
        is_followed: bool,
    ) {
        let stored = |state: &State| state.alerts().get(state.find_alert(alert)?).cloned();
        let timeout = self.state.config().resolve_timeout;
        let lingering = stored(&self.state).filter(|entry| {
            entry.watch == Watch::Lingering && now.wall > entry.alert.updated_at + timeout
        });
        let (start, end) = post.times;
        let batch = AlertBatch::of(alert, (start.map(Stamp::utc), end.map(Stamp::utc)));
        self.handle(now, Input::request(CallId(1), Request::PostAlerts(batch)));
        if let Some(before) = lingering {
            let new = Alert { starts_at: Stamp::utc(now.wall), ..alert.clone() };
            self.replay_new_start(now, &new, before.alert.updated_at);
        }
        if !is_followed {
            self.state.set_hold(now, alert, detail::SinglePostHold::None);
        }
    }

    /// Puts a resolved alert that was posted into its groups.
    pub(crate) fn replay_rejoin(&mut self, now: Now, alert: &Alert) {
        if let Some(id) = self.state.find_alert(alert) {
            self.rejoin(now, id);
        }
    }

    /// Begins the new firing of an alert that was last posted at `posted_at`, before a downtime.
    pub(crate) fn replay_new_start(&mut self, now: Now, alert: &Alert, posted_at: Timestamp) {
        let fingerprint = alert.labels.fingerprint();
        let starts_at = alert.starts_at;
        let end = End::new(posted_at, starts_at.at.min(now.wall), Cause::Restarted);
        let new =
            self.state.find_alert(alert).map(|id| (id, NewStart { fingerprint, starts_at, end }));
        self.begin_new_firings(now, new.into_iter().collect());
        self.drain(now, Scope::Changes);
    }

    pub(crate) fn replay_expiry(&mut self, now: Now, alert: &Alert) {
        self.state.expire_alert(now, alert);
    }

    pub(crate) fn replay_hold(&mut self, now: Now, alert: &Alert, hold: detail::SinglePostHold) {
        self.state.set_hold(now, alert, hold);
    }

    pub(crate) fn replay_annotations(&mut self, alert: &Alert) {
        self.state.annotate_alert(alert);
    }

    /// Gives alerts the ends that they got after a start or a pause.
    pub(crate) fn replay_extension(&mut self, now: Now, alerts: &[AlertState]) {
        // Discard the due wake-ups, which would extend these alerts once more.
        self.state.wake_up(now.wall);
        if self.now.wall < now.wall {
            self.state.resume(now, self.now.wall, self.nflog.entries());
        }
        self.state.extend_alerts(now, alerts);
    }

    /// Merges a complete silence as it is, without journaling or gossiping it.
    pub(crate) fn take_silence(&mut self, now: Now, silence: Silence) {
        let id = silence.id.clone();
        if self.state.merge_silence(now.wall, silence) {
            self.track_silence(&id);
            self.report(now, &Observation::SilenceMerged(&id));
        }
    }

    /// Applies the active configuration again, which checks the escalations, for example.
    pub(crate) fn replay_same_config(&mut self, now: Now) {
        self.apply(now, self.state.config().clone());
    }

    /// Flushes the groups of the receivers whose integrations a reload changed. If it changed only
    /// masked secrets, the replay has not reloaded yet.
    pub(crate) fn replay_reload(&mut self, now: Now, changed: &[Arc<str>], is_masked: bool) {
        if is_masked {
            self.continue_notifications(now, &self.state.config().clone(), false);
        }
        self.state.flush_receivers(now, |receiver| changed.contains(receiver));
    }

    /// Makes the firing alerts due again for the integrations that have got new destinations.
    pub(crate) fn replay_redirection(&mut self, now: Now, integrations: &[Redirected]) {
        self.nflog.replay_redirection(now.wall, integrations);
        self.drain(now, Scope::Changes);
    }

    /// Ends the wait for the cluster.
    pub(crate) fn replay_settled(&mut self, now: Now) {
        self.begin_task(now, Task::RejoinResolved { next: 0, ends_cluster_wait: true });
    }

    /// Retries the notifications of a failure that is over. The real backoff was random.
    pub(crate) fn replay_recovery(&mut self, now: Now, failure: &Failure) {
        let Some(receiver) = self.state.config().receiver(&failure.receiver) else { return };
        let has_failed = |integration: &&Arc<Integration>| {
            *integration_name(integration) == *failure.integration
        };
        let Some(integration) = receiver.integrations.iter().find(has_failed) else { return };
        let group_key = failure.group_key.as_deref().unwrap_or_default();
        let key = integration.log_key(&group_key.into(), &receiver.name);
        self.notifier.retry_now(&key, failure.group_key.is_none());
        self.drain(now, Scope::Deliveries);
    }

    /// Writes all pending history notes now.
    pub(crate) fn flush_history(&mut self, now: Now) {
        self.write_observations(now, true);
    }

    /// Returns the state with which a file of this running process would begin now.
    pub(crate) fn history_state(&mut self, now: Now) -> Option<detail::State> {
        let (cx, ..) = self.observing(now);
        history::running_state(&cx)
    }
}
