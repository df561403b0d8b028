//! Reloads: the file is read, parsed on a worker, and then applied in one step.
//!
//! Nothing changes until the new configuration is completely read and resolved. Alerts, silences,
//! the notification log and every group that exists in both configurations are kept, with their
//! timers and flushes in progress; see [`crate::group::Groups::compare`].

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::{
    Node, Output, Rehearsal, Work,
    flush::Parts,
    notification_log::{GroupKeys, is_outside},
    notifier::Abandoned,
    observation::Observation,
    tasks::Task,
};
use crate::{
    api::Reply,
    config::{Config, ConfigError, Receiver, TemplateFile},
    event::Event,
    group::{Groups, Next, Routed},
    id::{AlertId, Asker, CallId, GroupId, ReadId, WorkId},
    route::Tree,
    time::Now,
};

/// The reload in progress, and the calls that wait for reloads.
#[derive(Debug, Default)]
pub(super) struct Reloads {
    phase: Phase,
    /// Whether the reload in progress is a dry run.
    is_rehearsal: bool,
    callers: Vec<CallId>,
    /// Requests that arrived during a reload. One more reload serves them all, since the file may
    /// have changed after it was read.
    again: Option<Vec<CallId>>,
    /// The same for dry runs, which have a lower priority.
    rehearse_again: Vec<CallId>,
    /// The calls that wait for the report of a dry run, by job. These jobs do not block reloads.
    foreseen: BTreeMap<WorkId, Vec<CallId>>,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Reading(ReadId),
    Globbing(ReadId, Box<Config>),
    Parsing(WorkId),
    /// The configuration is loaded, and a regrouping is in progress.
    Changing,
}

impl Reloads {
    /// Queues a request for a reload or a dry run.
    fn request(&mut self, caller: Option<CallId>, is_rehearsal: bool) {
        if is_rehearsal {
            self.rehearse_again.extend(caller);
        } else {
            self.again.get_or_insert_default().extend(caller);
        }
    }

    /// Starts the queued requests if idle: reloads first, then dry runs. Returns whether it started
    /// any.
    fn begin(&mut self) -> bool {
        if !matches!(self.phase, Phase::Idle) {
            return false;
        }
        if let Some(callers) = self.again.take() {
            self.callers = callers;
            self.is_rehearsal = false;
            return true;
        }
        self.callers = core::mem::take(&mut self.rehearse_again);
        self.is_rehearsal = true;
        !self.callers.is_empty()
    }

    /// Ends the reload in progress and returns its callers.
    fn end(&mut self) -> Vec<CallId> {
        self.phase = Phase::Idle;
        core::mem::take(&mut self.callers)
    }

    fn is_reading(&self, id: ReadId) -> bool {
        matches!(self.phase, Phase::Reading(reading) if reading == id)
    }

    /// Takes the configuration that waits for the template files of this read.
    fn take_globbed(&mut self, id: ReadId) -> Option<Box<Config>> {
        match core::mem::take(&mut self.phase) {
            Phase::Globbing(globbing, config) if globbing == id => Some(config),
            phase => {
                self.phase = phase;
                None
            }
        }
    }

    pub(super) fn is_parsing(&self, id: WorkId) -> bool {
        matches!(self.phase, Phase::Parsing(parsing) if parsing == id)
    }

    /// Replies to the callers of a dry run. Returns whether the job was a dry run.
    pub(super) fn reply_to_dry_run(
        &mut self,
        id: WorkId,
        result: &Result<String, String>,
        outputs: &mut VecDeque<Output>,
    ) -> bool {
        let Some(callers) = self.foreseen.remove(&id) else { return false };
        let reply = |call| Output::Reply(call, Reply::Rehearsed(result.clone()));
        outputs.extend(callers.into_iter().map(reply));
        true
    }

    /// Cancels all reloads and dry runs, and returns their callers.
    pub(super) fn give_up(&mut self) -> Vec<CallId> {
        let Self { callers, again, rehearse_again, foreseen, .. } = core::mem::take(self);
        let waiting = callers.into_iter().chain(again.unwrap_or_default());
        waiting.chain(rehearse_again).chain(foreseen.into_values().flatten()).collect()
    }
}

impl Node {
    pub(super) fn on_reload_call(&mut self, call: CallId, dry_run: bool) {
        if !dry_run {
            self.log(Event::ReloadRequested { by: "api".into() });
        }
        self.reloads.request(Some(call), dry_run);
        self.begin_reload();
    }

    pub(super) fn on_hangup(&mut self) {
        if !self.shutdown.has_begun() {
            self.log(Event::ReloadRequested { by: "signal".into() });
            self.reloads.request(None, false);
            self.begin_reload();
        }
    }

    /// Starts a queued reload, unless one is in progress.
    fn begin_reload(&mut self) {
        if !self.reloads.begin() {
            return;
        }
        let Some(file) = &self.options.config_file else {
            return self.parse_config(crate::config::default_text().as_bytes().to_vec());
        };
        let path: Arc<str> = Arc::from(file.as_str());
        if !self.reloads.is_rehearsal {
            self.log(Event::ConfigurationLoading { file: path.to_string() });
        }
        let id = ReadId::of(Asker::Reload, self.ids.read.next());
        self.reloads.phase = Phase::Reading(id);
        self.outputs.push_back(Output::Read(id, path));
    }

    /// Handles the content of the configuration file. Returns whether a reload waited for it.
    pub(super) fn on_config_read(&mut self, id: ReadId, content: Result<Vec<u8>, String>) -> bool {
        if !self.reloads.is_reading(id) {
            return false;
        }
        match content {
            Ok(text) => self.parse_config(text),
            Err(error) => {
                let file = self.options.config_file.clone().unwrap_or_default();
                self.end_reload(Err(format!(
                    "couldn't load configuration (--config.file={file}): {error}"
                )));
            }
        }
        true
    }

    fn parse_config(&mut self, text: Vec<u8>) {
        self.parse(Work::LoadConfig { text, options: self.options.clone() });
    }

    fn parse(&mut self, work: Work) {
        let id = WorkId(self.ids.work.next());
        self.reloads.phase = Phase::Parsing(id);
        self.outputs.push_back(Output::Work(id, work));
    }

    pub(super) fn on_config(&mut self, now: Now, id: WorkId, result: Result<Config, ConfigError>) {
        if !self.reloads.is_parsing(id) {
            return self.ignore("configuration", id.0);
        }
        match result {
            // The template files are not read yet.
            Ok(config) if config.templates.is_none() => {
                let id = ReadId::of(Asker::Reload, self.ids.read.next());
                let needs = Box::new(config.needs());
                self.reloads.phase = Phase::Globbing(id, Box::new(config));
                self.outputs.push_back(Output::Glob(id, needs));
            }
            Ok(config) if self.reloads.is_rehearsal => self.begin_dry_run(config),
            Ok(config) if self.needs_regrouping(&config) => {
                self.reloads.phase = Phase::Changing;
                self.begin_regrouping(config);
            }
            Ok(config) => {
                self.apply(now, Arc::new(config));
                self.end_reload(Ok(()));
            }
            Err(error) => self.end_reload(Err(error.to_string())),
        }
    }

    pub(super) fn on_templates(&mut self, id: ReadId, files: Result<Vec<TemplateFile>, String>) {
        let Some(config) = self.reloads.take_globbed(id) else {
            return self.ignore("templates", id.0);
        };
        match files {
            Ok(files) => self.parse(Work::CompleteConfig { config, files }),
            Err(error) => self.end_reload(Err(error)),
        }
    }

    /// Starts the job that computes the report of a dry run, and continues with the next reload.
    fn begin_dry_run(&mut self, config: Config) {
        let id = WorkId(self.ids.work.next());
        let callers = self.reloads.end();
        self.reloads.foreseen.insert(id, callers);
        let view = self.view();
        let options = self.options.clone();
        let rehearsal = Box::new(Rehearsal { view, options, config: Box::new(config) });
        self.outputs.push_back(Output::Work(id, Work::Rehearse(rehearsal)));
        self.begin_reload();
    }

    /// Replies to the callers of the finished reload, and starts the next one. A failed reload
    /// changes nothing.
    pub(super) fn end_reload(&mut self, result: Result<(), String>) {
        let reply = match result {
            Err(err) if self.reloads.is_rehearsal => Reply::Rehearsed(Err(err)),
            Err(err) => {
                self.report(self.now, &Observation::ReloadFailed(&err));
                Reply::Reloaded(Err(err))
            }
            Ok(()) if !self.config.untold.is_empty() => {
                let file = self.options.config_file.as_deref().unwrap_or_default();
                Reply::ReloadedWithWarnings(self.config.untold_text(file))
            }
            Ok(()) => Reply::Reloaded(Ok(())),
        };
        for call in self.reloads.end() {
            self.outputs.push_back(Output::Reply(call, reply.clone()));
        }
        self.begin_reload();
    }

    /// Applies a configuration in one step.
    pub(crate) fn apply(&mut self, now: Now, config: Arc<Config>) {
        let old = core::mem::replace(&mut self.config, config);
        self.rebuild_inhibitor(&old);
        // Most reloads do not change the grouping, and then need no synchronous scan of the state.
        let before = (!self.config.tree.groups_as(&old.tree)).then(|| {
            let before = self.group_states(now, &old);
            self.regroup(now, &old);
            before
        });
        self.configure_components(now, &old);
        if let Some(before) = before {
            self.inherit(now, &old, self.has_peers());
            self.continue_notifications(now, &old, true);
            for id in self.groups_not_in(now, &before) {
                self.note_group(now, id);
            }
        } else if self.config.hash != old.hash {
            self.continue_notifications(now, &old, false);
        }
        self.announce_config(now);
    }

    /// Applies the active configuration to all components except alerts and groups.
    pub(super) fn configure_components(&mut self, now: Now, old: &Config) {
        // Integrations keep their cached state if the receivers are unchanged.
        let keeps_memory = self.config.receivers == old.receivers;
        self.notifier.deliveries_mut().configure(self.config.template_set(), keeps_memory);
        self.notifier.configure_fallbacks(now.instant, &self.config);
        self.configure_tracing();
        self.configure_recorder(now);
        self.record_config(now);
    }

    /// Lets the new groups continue from the notifications under the `old` configuration. With
    /// peers, alerts that are unknown here are left to them.
    pub(super) fn inherit(&mut self, now: Now, old: &Config, has_peers: bool) {
        let Parts { cx, .. } = self.parts(now);
        cx.log.carry_over_groups(&cx.state, old);
        let ended: Vec<AlertId> = cx
            .state
            .alerts
            .iter()
            .filter(|(_, it)| is_outside(now.wall, it))
            .map(|(id, _)| id)
            .collect();
        self.adopt_entries(now, &ended, !has_peers);
    }

    /// Lets groups adopt the log entries of earlier configurations, and brings those of the `ended`
    /// alerts back whose resolution is still to be sent.
    pub(super) fn adopt_entries(&mut self, now: Now, ended: &[AlertId], checks_absent: bool) {
        let Parts { cx, .. } = self.parts(now);
        let mut keys = GroupKeys::of(&cx.state);
        cx.log.adopt_moved(&cx.state, ended, &keys);
        for &id in ended {
            if self.alerts.get(id).is_some_and(|it| self.nflog.is_open_anywhere(&self.config, it)) {
                self.place_with(now, id, |_, _, _| {});
            }
        }
        let Parts { cx, .. } = self.parts(now);
        keys.update(&cx.state);
        for id in cx.log.adopt_regrouped(&cx.state, &keys) {
            self.place_with(now, id, |_, _, _| {});
        }
        if checks_absent {
            let Parts { cx, .. } = self.parts(now);
            cx.log.mark_absent_unconfirmed(&cx.state, &keys);
        }
        self.publish_log(now);
    }

    /// Moves owed alerts to the groups that they have now, if they `may_have_moved`, and returns
    /// those whose integration was removed.
    pub(super) fn move_owed(&mut self, now: Now, may_have_moved: bool) -> Vec<Abandoned> {
        let Parts { cx, notifier, .. } = self.parts(now);
        let has_digest = |key: &_| notifier.replaced_receiver(key).is_some();
        let (owed, abandoned) = cx.log.move_owed(&cx.state, may_have_moved, has_digest);
        owed.into_iter().for_each(|id| self.place(now, id));
        self.publish_log(now);
        let reason = "its integration was removed";
        abandoned.into_iter().map(|(key, alerts)| Abandoned { key, alerts, reason }).collect()
    }

    /// Continues the notifications under the new configuration, and flushes the groups for which it
    /// changes something.
    pub(super) fn continue_notifications(&mut self, now: Now, old: &Config, is_regrouped: bool) {
        let Parts { mut cx, notifier, .. } = self.parts(now);
        notifier.reconfigure(&mut cx);
        cx.log.follow_integrations(now.wall, old, cx.state.config);
        self.move_owed(now, is_regrouped).iter().for_each(|it| self.abandon(now, it));
        self.pump(now);
        let before: BTreeMap<&str, &Receiver> =
            old.receivers.iter().map(|it| (&*it.name, it)).collect();
        let is_changed = |new: &&Receiver| {
            before.get(&*new.name).is_none_or(|old| old.integrations != new.integrations)
        };
        let changed =
            self.config.receivers.iter().filter(is_changed).map(|it| it.name.clone()).collect();
        self.record_reload(now, &changed);
        // New groups have their resolved alerts back already.
        self.begin_task(now, Task::Reconfigure { changed, next: 0, recalls: !is_regrouped });
    }

    /// Reports the active configuration to the observers.
    pub(super) fn announce_config(&mut self, now: Now) {
        let config = self.config.clone();
        self.report(now, &Observation::Configured(&config));
    }

    /// Rebuilds the inhibition index if the rules changed.
    pub(super) fn rebuild_inhibitor(&mut self, old: &Config) {
        if self.config.inhibit_rules != old.inhibit_rules {
            let alerts = self.alerts.iter().map(|(id, entry)| (id, &entry.alert.labels));
            self.inhibitor.replace_rules(self.config.inhibit_rules.clone(), alerts);
        }
    }

    /// Regroups all alerts by the current routes. Returns the removed groups, ascending.
    pub(super) fn regroup(&mut self, now: Now, old: &Config) -> Vec<GroupId> {
        let mut ids = Vec::with_capacity(self.alerts.len());
        ids.extend(self.alerts.iter().map(|(id, _)| id));
        self.route_lists = Default::default();
        for &id in &ids {
            self.find_routes(id);
        }
        let routed = self.alerts.iter().filter(|(_, entry)| entry.groups > 0);
        let routed = routed.map(|(id, entry)| Routed {
            id,
            labels: &entry.alert.labels,
            starts_at: entry.alert.starts_at.at,
            routes: &entry.routes,
        });
        let change = self.groups.compare(&old.tree, &self.config.tree, routed);
        let moved: Vec<(Arc<str>, Arc<str>, Arc<str>)> = {
            let moved = |next| moved(&self.groups, &self.config.tree, next);
            change.rekeyed.iter().filter_map(moved).collect()
        };
        let mut ended = change.dropped.clone();
        ended.sort_unstable();
        self.groups.reroute(now, &self.config.tree, change);
        for (receiver, from, to) in moved {
            self.nflog.copy(now.wall, &self.config, &receiver, (&from, &to));
        }
        for id in ids {
            let entry = self.alerts.get_mut(id).expect("listed above");
            if entry.groups > 0 {
                entry.groups = entry.routes.len() as u32;
            }
        }
        ended
    }
}

/// Returns the receiver, the old key and the new key of a group that moves to another route.
fn moved(groups: &Groups, tree: &Tree, next: &Next) -> Option<(Arc<str>, Arc<str>, Arc<str>)> {
    let route = tree.route(next.route);
    let old = groups.get(next.id?)?.key.clone();
    Some((route.receiver.clone(), old, Arc::from(route.group_key(&next.labels))))
}
