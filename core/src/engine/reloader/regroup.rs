//! Reloads that change the grouping or the inhibition rules of a large number of alerts.
//!
//! A worker computes the new state from a copy of the current one. Until the result is applied,
//! flushes, notifications and incremental tasks are paused, so that the copy stays valid. Posts,
//! silences, readers and peers are served as usual; alerts that arrive meanwhile join their groups
//! at the end. The old configuration stays active until the result is complete, and is then
//! replaced atomically.

use alloc::{boxed::Box, collections::VecDeque, sync::Arc, vec::Vec};
use core::mem::take;

use campana_base::{
    id::{AlertId, GroupId, WorkId},
    rng::Seed,
    time::Now,
};
use campana_config::{Config, settings::Settings};
use campana_dispatch::{
    notification_log::{Change, NotificationLog, OldRoutes, ReturnedEntries},
    state::State,
};
use campana_model::nflog;
use campana_snapshot::View;

use super::{
    Phase, Reloader,
    job::{NewGroups, Regroup, Regrouped},
};
use crate::engine::{Input, Output, Work, effects::Effects, regrouping, scheduler::BatchSize};

/// The result of one batch of a regrouping, which the engine has to act on.
pub(in crate::engine) enum Progress {
    Nothing,
    /// The new configuration has replaced this one.
    Switched(Arc<Config>),
    /// The timers of these groups changed.
    Rescheduled(Vec<GroupId>),
    /// Only the [postponed alerts](Reloader::take_alerts) remain.
    AlertsRemain,
}

/// A batch of the alerts that were posted during a regrouping and wait for their groups.
#[derive(Default)]
pub(in crate::engine) struct PostponedAlerts {
    pub(in crate::engine) new: Vec<AlertId>,
    /// Known alerts that may be missing from their groups.
    pub(in crate::engine) returned: Vec<AlertId>,
    /// Whether no alerts remain after this batch.
    pub(in crate::engine) is_last: bool,
}

/// The differences between the old and the new groups. See [`NewGroups`] for the fields.
struct GroupChanges {
    ended: Vec<GroupId>,
    changed: Vec<GroupId>,
    returned: ReturnedEntries,
}

/// A regrouping in progress.
#[derive(Debug)]
pub(super) struct Regrouping {
    work: WorkId,
    stage: Stage,
    /// The inputs for deliveries, which are handled after the regrouping.
    postponed: Vec<Input>,
    /// The new alerts that arrived during the regrouping.
    new_alerts: Vec<AlertId>,
    /// How many of the new alerts were added to the new inhibitor.
    indexed: usize,
    /// Known alerts that were posted again and may be missing from their groups.
    returned: Vec<AlertId>,
}

#[derive(Debug, Default)]
enum Stage {
    /// The worker is running.
    #[default]
    Awaited,
    /// The worker's result has arrived.
    Computed(Box<Regrouped>),
    /// The new configuration is active.
    Applied(RemainingWork),
}

/// The work that remains after the new configuration is applied.
#[derive(Debug)]
pub(in crate::engine) struct RemainingWork {
    /// The previous configuration.
    pub(in crate::engine) old: Arc<Config>,
    /// Whether the groups were rebuilt.
    pub(in crate::engine) is_regrouped: bool,
    /// The index of the first alert whose routes are not recomputed yet.
    routed: u32,
    log: VecDeque<(nflog::Key, nflog::Notified)>,
    returned: Box<ReturnedEntries>,
    changed: VecDeque<GroupId>,
}

impl Regroup {
    /// Prepares the regrouping of all alerts for `config`. `view` shows `state` and `log`.
    pub(in crate::engine) fn new(
        view: Arc<View>,
        state: &State,
        log: &NotificationLog,
        settings: Arc<Settings>,
        config: Arc<Config>,
        has_peers: bool,
    ) -> Self {
        Self {
            view,
            settings,
            config,
            groups: state.groups().emptied(),
            log: log.clone(),
            has_peers,
        }
    }

    /// Rebuilds the groups and the inhibition index for the new configuration.
    pub(crate) fn run(self) -> Regrouped {
        let Self { view, settings, config, groups, mut log, has_peers } = self;
        let now = view.at;
        let mut fx = Effects::new(settings.log_level);
        let mut state = State::new(now, &settings, view.config.clone(), Seed::from_number(0));
        state.continue_from(&view, groups);
        let old = state.replace_config(config.clone());
        state.rebuild_inhibitor(&old);
        let changes = if state.groups_alike(&config.tree, &old.tree) {
            None
        } else {
            let before = state.group_states(now, &old);
            let routes = OldRoutes::new(&old, state.alerts());
            let ended = regrouping::regroup(now, &mut state, &mut log, &old);
            regrouping::inherit(now, &mut state, &mut log, &routes, has_peers, &mut fx);
            let mut changed = state.groups_not_in(now, &before);
            changed.extend(&ended);
            changed.sort_unstable();
            changed.dedup();
            let returned = ReturnedEntries::find(&state.lend(now), &log, &old.outline);
            Some(GroupChanges { ended, changed, returned })
        };
        let (table, inhibitor) = state.into_tables();
        let groups = changes.map(|GroupChanges { ended, changed, returned }| {
            let log = log.entries().changed_since(&view.nflog);
            let events = fx.outputs().drain(..).map(|output| match output {
                Output::Log(event) => event,
                _ => unreachable!("placing alerts in groups only logs"),
            });
            let events = events.collect();
            NewGroups { table, ended, changed, log, returned, events }
        });
        let has_new_rules = config.inhibit_rules != old.inhibit_rules;
        Regrouped { config, inhibitor: has_new_rules.then_some(inhibitor), groups }
    }
}

impl Reloader {
    /// Returns whether applying `config` in one step would block the event loop for too long.
    pub(in crate::engine) fn needs_regrouping(
        state: &State,
        log: &NotificationLog,
        config: &Config,
        batch_size: usize,
    ) -> bool {
        let needs_rebuild = !state.groups_alike(&config.tree, &state.config().tree)
            || config.inhibit_rules != state.config().inhibit_rules;
        needs_rebuild && state.alerts().len().max(log.entries().len()) > batch_size
    }

    /// Returns whether a regrouping is in progress.
    #[inline]
    pub(in crate::engine) const fn is_regrouping(&self) -> bool {
        matches!(self.phase, Phase::Regrouping(_))
    }

    fn regrouping(&self) -> Option<&Regrouping> {
        if let Phase::Regrouping(regrouping) = &self.phase { Some(regrouping) } else { None }
    }

    fn regrouping_mut(&mut self) -> Option<&mut Regrouping> {
        if let Phase::Regrouping(regrouping) = &mut self.phase { Some(regrouping) } else { None }
    }

    fn stage(&self) -> Option<&Stage> {
        self.regrouping().map(|regrouping| &regrouping.stage)
    }

    /// Returns the index of the first alert whose routes are not recomputed yet.
    pub(in crate::engine) fn routed(&self) -> u32 {
        match self.stage() {
            Some(Stage::Applied(rest)) => rest.routed,
            _ => u32::MAX,
        }
    }

    /// Returns whether the worker is still running.
    pub(in crate::engine) fn awaits_regrouping(&self) -> bool {
        matches!(self.stage(), Some(Stage::Awaited))
    }

    /// Returns whether the new configuration is already active.
    pub(in crate::engine) fn has_switched(&self) -> bool {
        matches!(self.stage(), Some(Stage::Applied(_)))
    }

    /// Returns whether the regrouping waits for this job.
    pub(in crate::engine) fn is_regrouping_job(&self, work: WorkId) -> bool {
        self.awaits_regrouping()
            && self.regrouping().is_some_and(|regrouping| regrouping.work == work)
    }

    /// Starts a job on a worker.
    pub(in crate::engine) fn begin_regrouping(&mut self, job: Regroup, fx: &mut Effects) {
        self.phase = Phase::Regrouping(Box::new(Regrouping {
            work: fx.work(Work::Regroup(Box::new(job))),
            stage: Stage::Awaited,
            postponed: Vec::new(),
            new_alerts: Vec::new(),
            indexed: 0,
            returned: Vec::new(),
        }));
    }

    /// Handles the result of a job. Returns whether it was awaited.
    pub(in crate::engine) fn on_regrouped(&mut self, work: WorkId, next: Box<Regrouped>) -> bool {
        let is_awaited = self.is_regrouping_job(work);
        if is_awaited && let Some(regrouping) = self.regrouping_mut() {
            regrouping.stage = Stage::Computed(next);
        }
        is_awaited
    }

    /// Postpones an input for deliveries while a regrouping pauses them. Returns any other input.
    #[inline]
    pub(in crate::engine) fn postpone(&mut self, input: Input) -> Option<Input> {
        if !self.is_regrouping() || !input.is_for_deliveries() {
            return Some(input);
        }
        self.regrouping_mut()?.postponed.push(input);
        None
    }

    /// Postpones the grouping of a new alert during a regrouping. Returns whether it did.
    pub(in crate::engine) fn place_later(&mut self, id: AlertId) -> bool {
        let Some(regrouping) = self.regrouping_mut() else { return false };
        regrouping.new_alerts.push(id);
        true
    }

    /// Postpones returning a known alert to the groups that it may be missing from.
    pub(in crate::engine) fn complete_later(&mut self, id: AlertId, state: &mut State) {
        let Some(regrouping) = self.regrouping_mut() else { return };
        if state.is_incomplete(id) {
            regrouping.returned.push(id);
        }
        if id.0 >= self.routed() {
            state.find_routes(id);
        }
    }

    /// Runs the next batch of the regrouping in progress.
    pub(in crate::engine) fn regroup_batch(
        &mut self,
        now: Now,
        state: &mut State,
        log: &mut NotificationLog,
        batch: BatchSize,
        fx: &mut Effects,
    ) -> Progress {
        let Some(regrouping) = self.regrouping_mut() else { return Progress::Nothing };
        match &mut regrouping.stage {
            Stage::Awaited => Progress::Nothing,
            Stage::Computed(_) => regrouping.switch(state, batch.items(), fx),
            Stage::Applied(rest) => rest.run_batch(now, state, log, batch),
        }
    }

    /// Takes up to `count` each of the new and the known alerts that wait for their groups.
    pub(in crate::engine) fn take_alerts(&mut self, count: usize) -> PostponedAlerts {
        let Some(regrouping) = self.regrouping_mut() else { return PostponedAlerts::default() };
        let take_last = |ids: &mut Vec<AlertId>| ids.split_off(ids.len().saturating_sub(count));
        let new = take_last(&mut regrouping.new_alerts);
        let returned = take_last(&mut regrouping.returned);
        let is_last = regrouping.new_alerts.is_empty() && regrouping.returned.is_empty();
        PostponedAlerts { new, returned, is_last }
    }

    /// Ends the regrouping. Returns its result if it has switched, and the postponed inputs.
    pub(in crate::engine) fn end_regrouping(&mut self) -> (Option<RemainingWork>, Vec<Input>) {
        let Some(regrouping) = self.regrouping_mut() else { return Default::default() };
        let stage = take(&mut regrouping.stage);
        let postponed = take(&mut regrouping.postponed);
        self.phase = Phase::Applying;
        let result = if let Stage::Applied(rest) = stage { Some(rest) } else { None };
        (result, postponed)
    }
}

impl Regrouping {
    /// Switches to the new configuration as soon as its inhibitor has all alerts.
    fn switch(&mut self, state: &mut State, batch_size: usize, fx: &mut Effects) -> Progress {
        let Stage::Computed(mut next) = take(&mut self.stage) else {
            return Progress::Nothing;
        };
        if let Some(inhibitor) = &mut next.inhibitor {
            for &id in self.new_alerts.iter().skip(self.indexed).take(batch_size) {
                self.indexed += 1;
                if let Some(entry) = state.alerts().get(id) {
                    inhibitor.on_alert(id, &entry.alert.labels);
                }
            }
            if self.indexed < self.new_alerts.len() {
                self.stage = Stage::Computed(next);
                return Progress::Nothing;
            }
        }
        let Regrouped { config, inhibitor, groups } = *next;
        let old = state.replace_config(config);
        if let Some(mut inhibitor) = inhibitor {
            state.swap_inhibitor(&mut inhibitor);
            fx.free(inhibitor);
        }
        let mut rest = RemainingWork {
            old: old.clone(),
            is_regrouped: groups.is_some(),
            routed: u32::MAX,
            log: VecDeque::new(),
            returned: Box::default(),
            changed: VecDeque::new(),
        };
        if let Some(mut groups) = groups {
            state.swap_groups(&mut groups.table, &groups.ended);
            fx.free((groups.table, groups.ended));
            fx.extend(groups.events.into_iter().map(Output::Log));
            rest.routed = 0;
            rest.log = groups.log.into();
            rest.changed = groups.changed.into();
            *rest.returned = groups.returned;
        }
        self.stage = Stage::Applied(rest);
        Progress::Switched(old)
    }
}

impl RemainingWork {
    fn run_batch(
        &mut self,
        now: Now,
        state: &mut State,
        log: &mut NotificationLog,
        batch: BatchSize,
    ) -> Progress {
        let count = batch.expensive_items();
        if self.routed < state.alerts().end() {
            let indexes = batch.next(self.routed, state.alerts().end());
            self.routed = indexes.end;
            for index in indexes {
                state.reroute_alert(AlertId(index));
            }
            Progress::Nothing
        } else if !self.log.is_empty() {
            self.routed = u32::MAX;
            for (key, entry) in self.log.drain(..count.min(self.log.len())) {
                log.put(now.wall, &key, entry, Change::Shared);
            }
            Progress::Nothing
        } else if !self.returned.is_empty() {
            self.routed = u32::MAX;
            self.returned.distrust(&state.lend(now), log, count);
            Progress::Nothing
        } else if !self.changed.is_empty() {
            self.routed = u32::MAX;
            let ids: Vec<GroupId> = self.changed.drain(..count.min(self.changed.len())).collect();
            for &id in &ids {
                state.lend(now).groups.rearm(id);
            }
            Progress::Rescheduled(ids)
        } else {
            Progress::AlertsRemain
        }
    }
}
