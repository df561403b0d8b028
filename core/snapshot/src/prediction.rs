//! Whom alerts will page, and when, if nothing changes. `/explain` and all pages of the web UI ask
//! here.
//!
//! The times are those by which the engine sets its timers. A step is left out if a mute that is
//! already scheduled comes before it, because the count then starts again.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::{
    cell::{OnceCell, RefCell},
    iter::successors,
    ops::Range,
    time::Duration,
};

use campana_base::{
    id::{AlertId, RouteId},
    time::Timestamp,
};
use campana_labels::Labels;
use campana_model::{
    alert::Entry,
    group::Group,
    on_call::{DueStep, Per, escalation::ListEntry},
    page_label::is_page,
    route::Route,
    silence::Silence,
};

use crate::{Scratch, View};

/// Maximum boundaries of time intervals that are examined for one route or maintenance window.
/// Nothing is predicted after the last.
const BOUNDARIES_MAX: usize = 64;

/// The predictions at one time. It remembers what they share, so one serves a whole page.
#[derive(Debug)]
pub struct Prediction<'a> {
    view: &'a View,
    now: Timestamp,
    /// The silences that have yet to begin.
    pending_silences: OnceCell<Vec<Arc<Silence>>>,
    open_periods: RefCell<BTreeMap<RouteId, Option<Range<Timestamp>>>>,
}

impl View {
    /// Returns the predictions as of `now`.
    pub fn prediction(&self, now: Timestamp) -> Prediction<'_> {
        Prediction {
            view: self,
            now,
            pending_silences: OnceCell::new(),
            open_periods: RefCell::default(),
        }
    }
}

impl<'a> Prediction<'a> {
    /// Returns the steps of an alert that are still to come, the earliest first. They include the
    /// later entries of contact lists, and the page of the person on call after an acknowledgement
    /// or a time interval.
    pub fn steps(&self, id: AlertId) -> Vec<DueStep> {
        let mut steps = Vec::new();
        self.each_step(&[id], &mut |entry, step| {
            steps.extend(self.is_sent(entry, &step).then_some(step));
        });
        steps.sort_by(|a, b| (a.due_at, &a.receiver).cmp(&(b.due_at, &b.receiver)));
        steps.dedup_by(|a, b| (a.due_at, &a.receiver) == (b.due_at, &b.receiver));
        steps
    }

    /// Returns the steps that an unmuted alert has reached, and then those [to come](Self::steps),
    /// without the first notifications of people.
    pub fn escalation(&self, id: AlertId, entry: &Entry) -> Vec<DueStep> {
        let mut steps = self.view.escalation_steps(id, entry, self.now);
        let is_muted = self.view.is_escalation_muted(id, entry, self.now);
        steps.retain(|step| step.due_at <= self.now && !is_muted);
        steps.extend(self.steps(id).into_iter().filter(|step| !step.is_first()));
        steps
    }

    /// Returns the first of the [steps](Self::steps) of some alerts, and all others of that time.
    pub fn next_steps(&self, alerts: &[AlertId]) -> Vec<DueStep> {
        let mut next = Vec::<DueStep>::new();
        self.each_step(alerts, &mut |entry, step| {
            let is_new = next.iter().all(|known| {
                step.due_at < known.due_at
                    || step.due_at == known.due_at && step.receiver != known.receiver
            });
            if is_new && self.is_sent(entry, &step) {
                next.retain(|known| known.due_at == step.due_at);
                next.push(step);
            }
        });
        next.sort_by(|a, b| a.receiver.cmp(&b.receiver));
        next
    }

    /// Returns the receivers whose people are paged at once if some alerts lose their
    /// acknowledgements. An alert without a count waits for its flush.
    pub fn paged_on_release(&self, alerts: &[AlertId]) -> BTreeSet<&'a Arc<str>> {
        let (view, mut paged) = (self.view, BTreeSet::new());
        let schedules = &view.config.extensions().schedules;
        for (id, entry) in self.firing(alerts).take_while(|_| !schedules.is_empty()) {
            for route in view.routes(id, entry).iter().map(|id| view.config.tree.route(*id)) {
                if schedules.target(&route.receiver).is_some()
                    && !paged.contains(&route.receiver)
                    && self.open_period(route).is_some_and(|open| open.start == self.now)
                    && self.is_counted(route, entry)
                    && !self.is_muted(entry)
                {
                    paged.insert(&route.receiver);
                }
            }
        }
        paged
    }

    /// Returns the notification of `source` at a time, and the first round of steps that follows
    /// it for an alert with these labels, the earliest first.
    pub fn steps_from(&self, source: &Arc<str>, labels: &Labels, at: Timestamp) -> Vec<DueStep> {
        let escalations = self.view.config.extensions().steps.matching(source, labels);
        let configured = escalations.flat_map(|escalation| &escalation.steps);
        let mut steps = Vec::from([DueStep::new(source, at, Duration::ZERO)]);
        steps.extend(configured.map(|step| DueStep::new(&step.receiver, at, step.after)));
        steps.extend(Vec::from_iter(steps.iter().flat_map(|step| self.later_entries(step))));
        steps.sort_by_key(|step| step.due_at);
        steps
    }

    /// Returns the current period in which no time interval mutes a route, or else the next.
    pub fn open_period(&self, route: &Route) -> Option<Range<Timestamp>> {
        if !route.has_time_intervals() {
            return Some(self.now..Timestamp::MAX);
        }
        let mut known = self.open_periods.borrow_mut();
        known.entry(route.id).or_insert_with(|| self.find_open_period(route)).clone()
    }

    fn find_open_period(&self, route: &Route) -> Option<Range<Timestamp>> {
        let mut states = self.view.config.mute_states(route, self.now);
        let (start, _) = states.by_ref().take(BOUNDARIES_MAX).find(|(_, is_muted)| !is_muted)?;
        let end =
            states.enumerate().find(|(count, (_, is_muted))| *count == BOUNDARIES_MAX || *is_muted);
        Some(start..end.map_or(Timestamp::MAX, |(_, (at, _))| at))
    }

    fn firing(&self, alerts: &[AlertId]) -> impl Iterator<Item = (AlertId, &'a Entry)> {
        let entries = alerts.iter().filter_map(|id| Some((*id, self.view.alerts.get(id.0)?)));
        entries.filter(|(_, entry)| !entry.alert.is_resolved(self.now))
    }

    /// Offers the coming steps of some alerts that no time interval prevents.
    fn each_step(&self, alerts: &[AlertId], offer: &mut dyn FnMut(&'a Entry, DueStep)) {
        let (view, now) = (self.view, self.now);
        let schedule = view.schedule(now);
        // The alerts and routes whose counts will start at a flush.
        let mut uncounted = Vec::new();
        for (id, entry) in self.firing(alerts).take_while(|_| schedule.has_steps()) {
            let may_wait = self.may_wait(entry);
            for route in view.routes(id, entry).iter().map(|id| view.config.tree.route(*id)) {
                let has_steps = (may_wait || route.has_time_intervals())
                    && schedule.escalations.get(&route.receiver).is_some();
                let Some(open) = has_steps.then(|| self.open_period(route)).flatten() else {
                    continue;
                };
                let steps = if may_wait && open.start <= now {
                    view.steps_of(&route.receiver, entry, now)
                } else {
                    Vec::new()
                };
                // Only an alert with a count has steps, which saves a second lookup.
                if open.start > now || steps.is_empty() && !self.is_counted(route, entry) {
                    uncounted.extend(view.may_page_again(entry, now).then_some((route.id, id)));
                } else {
                    let steps = steps.into_iter();
                    let coming = steps.filter(|step| now < step.due_at && step.due_at < open.end);
                    let sure = coming.filter(|step| !self.may_restart(step, route, (id, entry)));
                    sure.for_each(|step| offer(entry, step));
                }
            }
        }
        uncounted.sort_unstable();
        for (_, group) in view.groups.iter().take_while(|_| !uncounted.is_empty()) {
            let Some((low, high)) = group.members.first().zip(group.members.last()) else {
                continue;
            };
            let rest = &uncounted[uncounted.partition_point(|own| *own < (group.route, *low))..];
            let wanted = &rest[..rest.partition_point(|own| *own <= (group.route, *high))];
            // Both lists are sorted, so search the longer one.
            let members = if wanted.len() < group.members.len() {
                let ids = wanted.iter().map(|(_, id)| *id);
                Vec::from_iter(ids.filter(|id| group.members.binary_search(id).is_ok()))
            } else {
                let is_wanted = |id: &AlertId| wanted.binary_search(&(group.route, *id)).is_ok();
                Vec::from_iter(group.members.iter().copied().filter(is_wanted))
            };
            for (id, entry) in self.firing(&members) {
                self.project(group, id, entry).into_iter().for_each(|step| offer(entry, step));
            }
        }
    }

    /// Returns whether a step is an entry of a contact list that another route can start again
    /// before it is due, by its first flush after a time interval.
    fn may_restart(&self, step: &DueStep, route: &Route, (id, entry): (AlertId, &Entry)) -> bool {
        let (config, now) = (&self.view.config, self.now);
        let opens_in_time = |other: &Route| match self.open_period(other) {
            Some(open) if now < open.start => open.start <= step.due_at,
            Some(open) => {
                open.end <= step.due_at
                    || !config.muted_by(other, now - other.group_interval).is_empty()
            }
            None => false,
        };
        step.entry.is_some()
            && self.view.routes(id, entry).iter().any(|other| {
                let other = config.tree.route(*other);
                other.id != route.id && other.has_time_intervals() && opens_in_time(other)
            })
    }

    /// Returns whether an alert whose count runs can have a step ahead. In a storm, this saves
    /// listing the steps of each alert.
    fn may_wait(&self, entry: &Entry) -> bool {
        self.view.config.extensions().has_later_steps()
            || self.view.acknowledgement(entry, self.now).is_some()
    }

    fn is_counted(&self, route: &Route, entry: &Entry) -> bool {
        let count = self.view.records.count(&route.receiver, entry.nflog_hash);
        count.is_some_and(|count| count.since.is_some())
    }

    /// Returns the steps of the count that the group's first unmuted flush will start.
    fn project(&self, group: &Group, id: AlertId, entry: &Entry) -> Vec<DueStep> {
        let (view, now) = (self.view, self.now);
        let (route, extensions) = (view.config.tree.route(group.route), view.config.extensions());
        let (source, labels) = (&route.receiver, &entry.alert.labels);
        let Some(open) = self.open_period(route) else { return Vec::new() };
        let next_flush = view.wall_at(group.next_flush).max(now);
        let flush = first_tick(next_flush, route.group_interval, open.start);
        let routes = view.routes(id, entry);
        let mut others = routes
            .iter()
            .map(|id| view.config.tree.route(*id))
            .filter(|other| other.id != route.id);
        // A count goes on until a flush has found the alert muted on all routes to its receiver.
        if others.clone().any(|other| {
            other.receiver == *source && (route.has_time_intervals() || other.has_time_intervals())
        }) || self.is_counted(route, entry) && flush == next_flush
        {
            return Vec::new();
        }
        let since = view.acknowledgement(entry, now).map_or(flush, |own| own.ends_at.max(flush));
        let is_on_call = extensions.schedules.target(source).is_some();
        let mut steps =
            Vec::from_iter(is_on_call.then(|| DueStep::new(source, since, Duration::ZERO)));
        // The alert may take over a count that runs: from another route, or from its group.
        let may_inherit = route.has_time_intervals()
            && others.any(|other| extensions.steps.are_alike(source, &other.receiver, labels));
        for escalation in extensions.steps.matching(source, labels).filter(|_| !may_inherit) {
            if escalation.per != Per::Group || group.flushes == 0 || group.members.len() == 1 {
                let own = escalation.steps.iter();
                steps.extend(own.map(|step| DueStep::new(&step.receiver, since, step.after)));
            }
        }
        // So may a contact list, if another route has begun it.
        if routes.len() == 1
            || !routes.iter().any(|id| view.config.tree.route(*id).has_time_intervals())
        {
            let entries = Vec::from_iter(steps.iter().flat_map(|step| self.later_entries(step)));
            steps.extend(entries);
        }
        // The first notification of a new alert is no step.
        let is_delayed = since > next_flush || route.has_time_intervals() && group.flushes > 0;
        steps.retain(|step| {
            (is_delayed || !step.is_first()) && now < step.due_at && step.due_at < open.end
        });
        steps
    }

    /// Returns the later entries of the contact list that a step will start.
    fn later_entries(&self, step: &DueStep) -> Vec<DueStep> {
        let contacts = self.view.roster().contacts(&step.receiver, step.due_at);
        let entries = contacts.filter(|(delay, _)| !delay.is_zero()).map(|(delay, receiver)| {
            let mut entry = step.clone();
            (entry.receiver, entry.due_at) = (receiver.clone(), step.due_at + delay);
            entry.entry = Some(Arc::new(ListEntry { step: step.clone(), start: step.due_at }));
            entry
        });
        entries.filter(|entry| !self.view.is_cancelled(entry, self.now)).collect()
    }

    /// Returns whether a step reaches somebody at its time, and no silence, inhibition or
    /// maintenance window comes before it.
    fn is_sent(&self, entry: &Entry, step: &DueStep) -> bool {
        let (view, labels) = (self.view, &entry.alert.labels);
        let pending = self.pending_silences.get_or_init(|| {
            view.silences.iter().filter(|silence| self.now < silence.starts_at).cloned().collect()
        });
        let is_silenced = || {
            pending
                .iter()
                .any(|silence| silence.starts_at <= step.due_at && silence.matches(labels))
        };
        let intervals = &view.config.intervals;
        let is_in_window = || {
            view.config.extensions().maintenance_windows.matching(labels).any(|window| {
                let times = successors(Some(self.now), |at| window.next_boundary(intervals, *at));
                let mut before = times.take_while(|at| *at <= step.due_at).enumerate();
                before.any(|(count, at)| count == BOUNDARIES_MAX || window.is_active(intervals, at))
            })
        };
        // Whomever an entry of a contact list selects has an entry too.
        let contacts = view.roster().contacts(&step.receiver, step.due_at);
        let contacts = contacts.take_while(|_| step.entry.is_none());
        let own = (!step.is_first()).then_some(&step.receiver);
        let at_once = contacts.filter_map(|(delay, name)| delay.is_zero().then_some(name));
        let mut senders = at_once.chain(own).filter_map(|name| view.config.receiver(name));
        senders.any(|sender| !sender.integrations.is_empty())
            && (is_page(labels) || !(self.is_muted(entry) || is_silenced() || is_in_window()))
    }

    fn is_muted(&self, entry: &Entry) -> bool {
        self.view.muting(entry, self.now, &mut Scratch::default()).is_muted()
    }
}

/// Returns the first of the times `first`, `first + interval` and so on that is not before `from`.
pub(crate) fn first_tick(first: Timestamp, interval: Duration, from: Timestamp) -> Timestamp {
    let interval = interval.as_nanos().max(1);
    let wait = from.since(first).as_nanos().next_multiple_of(interval);
    first + Duration::from_nanos(u64::try_from(wait).unwrap_or(u64::MAX))
}
