//! Reloads that change the grouping or the inhibition rules of a large number of alerts.
//!
//! A worker computes the new state from a copy of the current one. Until the result is applied,
//! flushes, notifications and incremental tasks are paused, so that the copy stays valid. Posts,
//! silences, readers and peers are served as usual; alerts that arrive meanwhile join their groups
//! at the end. The old configuration stays active until the result is complete, and is then
//! replaced atomically.

use alloc::{boxed::Box, collections::VecDeque, sync::Arc, vec::Vec};

use super::{
    Done, Garbage, Input, Node, Output, Work,
    notification_log::{Change, NotificationLog},
    tasks::EXPENSIVE_ITEM_COST,
};
use crate::{
    api::Call,
    cli::Options,
    config::Config,
    event::Event,
    group::Groups,
    id::{AlertId, Asker, GroupId, WorkId},
    inhibit::Inhibitor,
    nflog,
    time::Now,
    view::View,
};

/// A job that rebuilds the groups and the inhibition index for a new configuration.
#[derive(Debug)]
pub struct Regroup {
    view: Arc<View>,
    /// The flags. They must keep the forked node from having external effects.
    pub(crate) options: Arc<Options>,
    config: Arc<Config>,
    /// An empty group table that carries the start delay.
    groups: Groups,
    log: NotificationLog,
    has_peers: bool,
}

/// The groups and the inhibition index for a new configuration.
#[derive(Debug)]
pub struct Regrouped {
    config: Arc<Config>,
    /// The new inhibitor, if the inhibition rules changed.
    inhibitor: Option<Inhibitor>,
    groups: Option<NewGroups>,
}

/// The new groups, if the grouping changed.
#[derive(Debug)]
struct NewGroups {
    table: Groups,
    /// The old groups that no longer exist, ascending.
    ended: Vec<GroupId>,
    /// The groups that were removed, created or rescheduled.
    changed: Vec<GroupId>,
    /// The entries to add to the notification log.
    log: Vec<(nflog::Key, nflog::Entry)>,
    events: Vec<Event>,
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
struct RemainingWork {
    old: Arc<Config>,
    /// Whether the groups were rebuilt.
    is_regrouped: bool,
    /// The index of the first alert whose routes are not recomputed yet.
    routed: u32,
    log: VecDeque<(nflog::Key, nflog::Entry)>,
    changed: VecDeque<GroupId>,
}

impl Regroup {
    /// Rebuilds the groups and the inhibition index for the new configuration.
    pub(crate) fn run(self) -> Regrouped {
        let Self { view, options, config, groups, log, has_peers } = self;
        let now = view.at;
        let old = view.config.clone();
        let mut node = Node::fork_with(&view, options, old.clone(), groups);
        node.nflog = log;
        // Discard the forked node's startup outputs.
        while node.poll().is_some() {}
        node.config = config.clone();
        node.rebuild_inhibitor(&old);
        let groups = (!config.tree.groups_as(&old.tree)).then(|| {
            let before = node.group_states(now, &old);
            let ended = node.regroup(now, &old);
            node.inherit(now, &old, has_peers);
            let mut changed = node.groups_not_in(now, &before);
            changed.extend(&ended);
            changed.sort_unstable();
            changed.dedup();
            let log = node.nflog().news_since(&view.nflog);
            let mut events = Vec::new();
            while let Some(output) = node.poll() {
                if let Output::Log(event) = output {
                    events.push(event);
                }
            }
            NewGroups { table: core::mem::take(&mut node.groups), ended, changed, log, events }
        });
        let has_rules = config.inhibit_rules != old.inhibit_rules;
        Regrouped { config, inhibitor: has_rules.then_some(node.inhibitor), groups }
    }
}

impl Regrouping {
    /// Returns the index of the first alert whose routes are not recomputed yet.
    pub(super) fn routed(&self) -> u32 {
        match &self.stage {
            Stage::Applied(rest) => rest.routed,
            Stage::Awaited | Stage::Computed(_) => u32::MAX,
        }
    }

    /// Returns whether the worker is still running.
    pub(super) fn is_awaited(&self) -> bool {
        matches!(self.stage, Stage::Awaited)
    }

    /// Returns whether the regrouping waits for this job.
    pub(super) fn awaits(&self, work: WorkId) -> bool {
        self.work == work && self.is_awaited()
    }
}

impl Node {
    /// Returns whether applying `config` in one step would block the event loop for too long.
    pub(super) fn needs_regrouping(&self, config: &Config) -> bool {
        let needs_rebuild = !config.tree.groups_as(&self.config.tree)
            || config.inhibit_rules != self.config.inhibit_rules;
        needs_rebuild && self.alerts.len().max(self.nflog().len()) > self.tasks.batch_size()
    }

    /// Starts regrouping all alerts for `config` on a worker.
    pub(super) fn begin_regrouping(&mut self, config: Config) {
        let work = WorkId(self.ids.work.next());
        let job = Regroup {
            view: self.view(),
            options: self.options.clone(),
            config: Arc::new(config),
            groups: self.groups.emptied(),
            log: self.nflog.clone(),
            has_peers: self.has_peers(),
        };
        self.regrouping = Some(Box::new(Regrouping {
            work,
            stage: Stage::Awaited,
            postponed: Vec::new(),
            new_alerts: Vec::new(),
            indexed: 0,
            returned: Vec::new(),
        }));
        self.outputs.push_back(Output::Work(work, Work::Regroup(Box::new(job))));
    }

    pub(super) fn on_regrouped(&mut self, work: WorkId, next: Box<Regrouped>) {
        match &mut self.regrouping {
            Some(regrouping) if regrouping.awaits(work) => regrouping.stage = Stage::Computed(next),
            _ => self.ignore("groups", work.0),
        }
    }

    /// Postpones an input for deliveries while a regrouping pauses them. Returns any other input.
    pub(super) fn postpone(&mut self, input: Input) -> Option<Input> {
        let Some(regrouping) = &mut self.regrouping else { return Some(input) };
        let waits = match &input {
            Input::Call(_, Call::Drill(_)) | Input::Worked(_, Done::Step(_)) => true,
            Input::Worked(id, Done::Panicked(_)) => !regrouping.awaits(*id),
            Input::Read(id, _) => id.asker() == Asker::Deliveries,
            Input::Sent(id, _) => id.asker() == Asker::Deliveries,
            _ => false,
        };
        if !waits {
            return Some(input);
        }
        regrouping.postponed.push(input);
        None
    }

    /// Postpones the grouping of a new alert during a regrouping. Returns whether it did.
    pub(super) fn place_later(&mut self, id: AlertId) -> bool {
        let Some(regrouping) = &mut self.regrouping else { return false };
        regrouping.new_alerts.push(id);
        true
    }

    /// Postpones returning a known alert to the groups that it may be missing from.
    pub(super) fn complete_later(&mut self, id: AlertId) {
        let Some(regrouping) = &mut self.regrouping else { return };
        let entry = self.alerts.get(id).expect("just found");
        if (entry.groups as usize) < entry.routes.len() {
            regrouping.returned.push(id);
        }
        if id.0 >= regrouping.routed() {
            self.find_routes(id);
        }
    }

    /// Runs the next batch of the regrouping in progress.
    pub(super) fn regroup_some(&mut self, now: Now) {
        let Some(regrouping) = &mut self.regrouping else { return };
        let stage = match core::mem::take(&mut regrouping.stage) {
            Stage::Awaited => Some(Stage::Awaited),
            Stage::Computed(next) => Some(self.apply_regrouped(now, next)),
            Stage::Applied(rest) => self.finish_some(now, rest).map(Stage::Applied),
        };
        if let (Some(regrouping), Some(stage)) = (&mut self.regrouping, stage) {
            regrouping.stage = stage;
        }
    }

    /// Switches to the new configuration as soon as its inhibitor has all alerts.
    fn apply_regrouped(&mut self, now: Now, mut next: Box<Regrouped>) -> Stage {
        let regrouping = self.regrouping.as_mut().expect("a regrouping is in progress");
        if let Some(inhibitor) = &mut next.inhibitor {
            let left = regrouping.new_alerts.iter().skip(regrouping.indexed);
            for &id in left.take(self.tasks.batch_size()) {
                regrouping.indexed += 1;
                if let Some(entry) = self.alerts.get(id) {
                    inhibitor.on_alert(id, &entry.alert.labels);
                }
            }
            if regrouping.indexed < regrouping.new_alerts.len() {
                return Stage::Computed(next);
            }
        }
        let Regrouped { config, inhibitor, groups } = *next;
        let old = core::mem::replace(&mut self.config, config);
        if let Some(inhibitor) = inhibitor {
            let before = core::mem::replace(&mut self.inhibitor, inhibitor);
            self.free(Box::new(before));
        }
        let mut rest = RemainingWork {
            old,
            is_regrouped: groups.is_some(),
            routed: u32::MAX,
            log: VecDeque::new(),
            changed: VecDeque::new(),
        };
        if let Some(mut groups) = groups {
            self.groups.go_on_with(&mut groups.table, &groups.ended);
            self.free(Box::new((groups.table, groups.ended)));
            self.route_lists = Default::default();
            self.outputs.extend(groups.events.into_iter().map(Output::Log));
            rest = RemainingWork {
                routed: 0,
                log: groups.log.into(),
                changed: groups.changed.into(),
                ..rest
            };
        }
        self.configure_components(now, &rest.old);
        self.announce_config(now);
        Stage::Applied(rest)
    }

    /// Runs one batch of the work that remains after the switch. Returns `None` when it is finished
    /// and notifications resume.
    fn finish_some(&mut self, now: Now, mut rest: RemainingWork) -> Option<RemainingWork> {
        let count = self.tasks.batch_size().div_ceil(EXPENSIVE_ITEM_COST);
        if rest.routed < self.alerts.end() {
            let indexes = self.tasks.next(rest.routed, self.alerts.end());
            rest.routed = indexes.end;
            indexes.for_each(|index| self.reroute_alert(AlertId(index)));
        } else if !rest.log.is_empty() {
            rest.routed = u32::MAX;
            for (key, entry) in rest.log.drain(..count.min(rest.log.len())) {
                self.nflog.put(now.wall, &key, entry, Change::Shared);
            }
            self.publish_log(now);
        } else if !rest.changed.is_empty() {
            rest.routed = u32::MAX;
            for id in rest.changed.drain(..count.min(rest.changed.len())) {
                self.groups.rearm(id);
                self.note_group(now, id);
            }
        } else if self.place_some(now, count) {
            self.end_regrouping(now, &rest);
            self.free(Box::new(rest));
            return None;
        }
        Some(rest)
    }

    /// Recomputes an alert's routes and group count after a configuration change.
    pub(super) fn reroute_alert(&mut self, id: AlertId) {
        if self.alerts.get(id).is_none() {
            return;
        }
        self.find_routes(id);
        let entry = self.alerts.get(id).expect("just seen");
        let routes = entry.routes.iter().map(|&route| self.config.tree.route(route));
        let labels = &entry.alert.labels;
        let groups = routes.filter(|route| self.groups.holds(route, id, labels)).count();
        self.alerts.get_mut(id).expect("just seen").groups = groups as u32;
    }

    /// Adds one batch of the postponed alerts to their groups. Returns whether none are left.
    fn place_some(&mut self, now: Now, count: usize) -> bool {
        let Some(regrouping) = &mut self.regrouping else { return true };
        let new_alerts =
            regrouping.new_alerts.split_off(regrouping.new_alerts.len().saturating_sub(count));
        let returned = regrouping.returned.len().saturating_sub(count);
        let returned = regrouping.returned.split_off(returned);
        let is_last = regrouping.new_alerts.is_empty() && regrouping.returned.is_empty();
        new_alerts.into_iter().for_each(|id| self.place(now, id));
        returned.into_iter().for_each(|id| self.complete(now, id));
        is_last
    }

    /// Ends the regrouping and resumes notifications.
    fn end_regrouping(&mut self, now: Now, rest: &RemainingWork) {
        let Some(regrouping) = self.regrouping.take() else { return };
        self.continue_notifications(now, &rest.old, rest.is_regrouped);
        for input in regrouping.postponed {
            self.take(now, input);
        }
        self.end_reload(Ok(()));
    }

    /// Resumes notifications without waiting for the worker, and keeps the old configuration. If
    /// the new one is already active, the regrouping is completed instead.
    pub(super) fn abort_regrouping(&mut self, now: Now) {
        while self.regrouping.as_ref().is_some_and(|it| matches!(it.stage, Stage::Applied(_))) {
            self.regroup_some(now);
        }
        self.place_some(now, usize::MAX);
        let Some(regrouping) = self.regrouping.take() else { return };
        for input in regrouping.postponed {
            self.take(now, input);
        }
    }

    /// Drops a large value on a worker, because that is slow.
    fn free(&mut self, garbage: Box<dyn Garbage>) {
        let id = WorkId(self.ids.work.next());
        self.outputs.push_back(Output::Work(id, Work::Free(garbage)));
    }
}
