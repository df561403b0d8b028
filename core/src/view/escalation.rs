//! The progress of escalations: the next step of an alert, and the steps that were delivered.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use super::{AlertFilter, Scratch, View};
use crate::{
    alert::Entry,
    group::Group,
    id::{AlertId, RouteId},
    on_call::{DueStep, escalation},
    route::Route,
    time::Timestamp,
};

impl View {
    /// Returns whether an alert is silenced, inhibited, or muted on all of its routes. Its
    /// [steps](Self::escalation_steps) show that only after its next flush.
    pub(crate) fn is_escalation_muted(&self, id: AlertId, entry: &Entry, now: Timestamp) -> bool {
        let is_muted = |id| !self.config.muted_by(self.config.tree.route(id), now).is_empty();
        self.muting(entry, now, &mut Scratch::default()).is_muted()
            || self.routes(id, entry).iter().copied().all(is_muted)
    }

    /// Returns the earliest step of some alerts that is not due yet. The count of a new alert is
    /// taken to start at the next flush of its group.
    pub(crate) fn next_step(&self, alerts: &[AlertId], now: Timestamp) -> Option<DueStep> {
        let schedule = self.schedule(now);
        if self.config.extensions().escalations.is_empty() {
            return None;
        }
        let source = |route| &self.config.tree.route(route).receiver;
        let (mut next, mut uncounted) = (None::<DueStep>, Vec::new());
        let mut offer = |id, entry, step: DueStep| {
            let is_earlier = next.as_ref().is_none_or(|it| step.due_at < it.due_at);
            if step.due_at > now && is_earlier && !self.is_escalation_muted(id, entry, now) {
                next = Some(step);
            }
        };
        let firing = |id: AlertId| self.alerts.get(id.0).filter(|it| !it.alert.is_resolved(now));
        for (id, entry) in alerts.iter().filter_map(|id| Some((*id, firing(*id)?))) {
            let steps = self.escalation_steps(id, entry, now);
            let escalates =
                |route| schedule.configured(source(route), &entry.alert).next().is_some();
            if steps.is_empty()
                && self.routes(id, entry).iter().copied().any(escalates)
                && !self.is_escalation_muted(id, entry, now)
            {
                uncounted.push(id);
            }
            steps.into_iter().for_each(|step| offer(id, entry, step));
        }
        uncounted.sort_unstable();
        for (_, group) in self.groups.iter().take_while(|_| !uncounted.is_empty()) {
            let members = group.members.iter().filter(|id| uncounted.binary_search(id).is_ok());
            for (id, entry) in members.filter_map(|id| Some((*id, firing(*id)?))) {
                let flush = self.wall_at(group.next_flush).max(now);
                let since =
                    self.acknowledgement(entry, now).map_or(flush, |it| it.ends_at.max(flush));
                for step in schedule.configured(source(group.route), &entry.alert) {
                    offer(id, entry, DueStep::new(&step.receiver, since, step.after));
                }
            }
        }
        next
    }

    /// Returns whether every integration of a step's receiver has received it in a group.
    pub(crate) fn is_step_delivered(&self, group: &Group, entry: &Entry, step: &DueStep) -> bool {
        let receivers =
            self.roster().selected(&step.receiver, self.at.wall).chain([&step.receiver]);
        let log: Vec<_> = receivers.flat_map(|it| self.receiver_log(&group.key, it)).collect();
        let has = |it| escalation::is_delivered(it, entry.nflog_hash, step.due_at);
        !log.is_empty() && log.into_iter().all(|(_, it)| has(it))
    }

    /// Returns the receivers of a group, without the channels of the people who were not notified
    /// and are not on call.
    pub(crate) fn group_receivers(&self, group: &Group, now: Timestamp) -> Vec<&Arc<str>> {
        let source = &self.config.tree.route(group.route).receiver;
        let steps = &self.config.extensions().steps;
        let mut all: Vec<_> = [source].into_iter().chain(steps.named(source)).collect();
        if let Some(steps) = steps.get(source).filter(|it| !it.reach.is_empty()) {
            let selected = all.iter().flat_map(|it| self.roster().selected(it, now));
            let known = selected.chain(self.nflog.keys_of(&group.key).map(|it| &it.receiver));
            let channels: BTreeSet<_> = known.filter_map(|it| steps.selectable(it)).collect();
            all.extend(channels);
        }
        all
    }

    /// Returns whether a filter names the receiver of a step that was notified of a route's alert.
    pub(crate) fn is_escalated_to(
        &self,
        filter: &AlertFilter,
        route: RouteId,
        entry: &Entry,
    ) -> bool {
        let Some(pattern) =
            filter.receiver.as_ref().filter(|_| filter.receiver_matchers.is_empty())
        else {
            return false;
        };
        self.escalated_to(self.config.tree.route(route), entry)
            .any(|it| pattern.is_match(it.as_bytes()))
    }

    /// Returns the receivers of steps that were notified that an alert of a route fires.
    pub(crate) fn escalated_to<'a>(
        &'a self,
        route: &'a Route,
        entry: &'a Entry,
    ) -> impl Iterator<Item = &'a Arc<str>> {
        self.config.extensions().steps.get(&route.receiver).into_iter().flat_map(move |steps| {
            let group_key = route.group_key(&route.group_labels(&entry.alert.labels)).into();
            let logged =
                self.nflog.keys_of(&group_key).filter_map(|it| steps.selectable(&it.receiver));
            steps.named.iter().chain(BTreeSet::from_iter(logged)).filter(move |receiver| {
                let mut log =
                    self.receiver_log(&group_key, receiver).into_iter().filter_map(|it| it.1);
                log.any(|it| it.firing.binary_search(&entry.nflog_hash).is_ok())
            })
        })
    }
}
