//! The progress of escalations: the next step of an alert, and the steps that were delivered.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::{AlertId, RouteId},
    time::Timestamp,
};
use campana_config::recipients::{Path, Recipient, When};
use campana_model::{
    alert::{Entry, Watch, firing},
    group::Group,
    on_call::{DueStep, Duty, ManualEscalation, escalation},
    route::Route,
};

use crate::{AlertFilter, Scratch, View};

impl View {
    /// Returns whether an alert is silenced, inhibited, or muted on all of its routes. Its
    /// [steps](Self::escalation_steps) show that only after its next flush.
    pub fn is_escalation_muted(&self, id: AlertId, entry: &Entry, now: Timestamp) -> bool {
        let is_muted = |id| !self.config.muted_by(self.config.tree.route(id), now).is_empty();
        self.muting(entry, now, &mut Scratch::default()).is_muted()
            || self.routes(id, entry).iter().copied().all(is_muted)
    }

    /// Returns whether an alert can page again by itself. A single post cannot after its last step,
    /// nor can a page by hand that ends with its acknowledgement.
    pub(crate) fn may_page_again(&self, entry: &Entry, now: Timestamp) -> bool {
        entry.watch != Watch::Lingering && !self.records.is_answered_for_good(entry.nflog_hash, now)
    }

    /// Returns the receivers that a manual escalation of a firing alert would notify, given its
    /// `author` if that is known.
    pub fn next_by_hand(
        &self,
        id: AlertId,
        entry: &Entry,
        author: Option<&str>,
        now: Timestamp,
    ) -> Vec<Arc<str>> {
        if self.config.extensions().escalations.is_empty() {
            return Vec::new();
        }
        let routes = self.routes(id, entry);
        let routes = routes.iter().map(|it| self.config.tree.route(*it));
        let sources = routes.filter(|it| self.config.muted_by(it, now).is_empty());
        // Only a new alert under `per: group` looks at its group, which takes a search.
        let members = |route: RouteId| {
            let group = self
                .groups
                .iter()
                .filter(move |it| it.1.route == route && it.1.members.binary_search(&id).is_ok());
            group.take(1).flat_map(|it| it.1.members.iter()).filter_map(|it| self.alerts.get(it.0))
        };
        let sources = sources.map(|it| (&it.receiver, move || members(it.id)));
        let next = self.schedule(now).next_by_hand(sources, entry.nflog_hash, &entry.alert, author);
        next.filter(|_| !self.is_escalation_muted(id, entry, now))
            .map(|it| it.0)
            .unwrap_or_default()
    }

    /// Returns the manual escalations of an alert from a time on, oldest first.
    pub fn manual_escalations(&self, entry: &Entry, since: Timestamp) -> Vec<&ManualEscalation> {
        let all = self.records.manual_escalations().since(entry.nflog_hash, since);
        let mut all = Vec::from_iter(all.map(|it| &*it.1));
        all.sort_by_key(|it| it.at);
        all
    }

    /// Returns when the manual escalation with an ID was made, and the receivers that it has paged
    /// about an alert. After a reload those are unknown.
    pub fn paged_by_hand(
        &self,
        request_id: &str,
        (id, entry): (AlertId, &Entry),
    ) -> Option<(Timestamp, Vec<Arc<str>>)> {
        let mut all = self.records.manual_escalations().since(entry.nflog_hash, Timestamp::EPOCH);
        let (moved, request) = all.find(|(_, request)| *request.id == *request_id)?;
        if self.metrics.reloaded_at() > Some(request.at) {
            return None;
        }
        let mut receivers = Vec::new();
        let routes = self.routes(id, entry);
        let routes = routes.iter().map(|route| self.config.tree.route(*route));
        for route in routes.filter(|route| self.config.muted_by(route, request.at).is_empty()) {
            let table = &self.config.extensions().steps;
            for escalation in table.matching(&route.receiver, &entry.alert.labels) {
                let round = escalation.repeat.unwrap_or(Duration::MAX).as_nanos();
                let own = escalation.steps.iter().filter(|step| {
                    moved
                        .to
                        .checked_sub(step.after)
                        .is_some_and(|past| past.as_nanos() % round == 0)
                });
                receivers.extend(own.map(|step| step.receiver.clone()));
            }
        }
        Some((request.at, receivers))
    }

    /// Returns why a group notifies a receiver of an alert, if a person or a schedule is involved.
    pub fn duty(
        &self,
        (group, receiver): (&Group, &str),
        entry: &Entry,
        now: Timestamp,
    ) -> Option<Duty> {
        let source = &self.config.tree.route(group.route).receiver;
        self.schedule(now).duty((source, receiver), firing::start(&entry.alert), false)
    }

    /// Returns whether an alert is a person's: they have acknowledged it, or one of its routes or a
    /// step that was delivered pages them now.
    pub fn belongs_to(&self, person: &str, id: AlertId, entry: &Entry, now: Timestamp) -> bool {
        let is_person = |name: &str| name.eq_ignore_ascii_case(person);
        let pages =
            |it: &Arc<str>| self.roster().paged_by(it, now).person.is_some_and(|it| is_person(&it));
        let has_step = |route: &Route| {
            let named = self.config.extensions().steps.named(&route.receiver);
            named.iter().any(pages)
                && self.escalated_to(route, entry).any(|it| named.contains(it) && pages(it))
        };
        let routes = self.routes(id, entry);
        let mut routes = routes.iter().map(|it| self.config.tree.route(*it));
        self.acknowledgements()
            .all_active(entry.nflog_hash, now)
            .any(|it| is_person(&it.created_by))
            || routes.any(|it| pages(&it.receiver) || has_step(it))
    }

    /// Returns whether every integration of a step's receiver has received it in a group.
    pub(crate) fn is_step_delivered(&self, group: &Group, entry: &Entry, step: &DueStep) -> bool {
        let receivers =
            self.roster().selected_first(&step.receiver, self.at.wall).chain([&step.receiver]);
        let log: Vec<_> = receivers.flat_map(|it| self.receiver_log(&group.key, it)).collect();
        let has = |it| escalation::is_delivered(it, entry.nflog_hash, step.due_at);
        !log.is_empty() && log.into_iter().all(|(_, it)| has(it))
    }

    /// Returns the receivers of a group, without the channels of the people who were not notified
    /// and are not on call.
    pub fn group_receivers(&self, group: &Group, now: Timestamp) -> Vec<&Arc<str>> {
        let route = self.config.tree.route(group.route);
        let current = self.config.recipients([route]).list(When::At(self.roster(), now));
        let (mut all, mut selected) = (Vec::new(), Vec::new());
        for Recipient { name, path, .. } in current {
            match path {
                Path::Own | Path::Step => all.push(name),
                Path::OnCall => selected.push(name),
                Path::Fallback => {}
            }
        }
        let steps = self.config.extensions().steps.get(&route.receiver);
        if let Some(steps) = steps.filter(|steps| !steps.reach.is_empty()) {
            let notified = self.nflog.keys_of(&group.key).map(|key| &key.receiver);
            let channels = notified.chain(selected).filter_map(|name| steps.selectable(name));
            all.extend(BTreeSet::from_iter(channels));
        }
        all
    }

    /// Returns whether a filter names the receiver of a step that was notified of a route's alert.
    pub fn is_escalated_to(&self, filter: &AlertFilter, route: RouteId, entry: &Entry) -> bool {
        let Some(pattern) =
            filter.receiver.as_ref().filter(|_| filter.receiver_matchers.is_empty())
        else {
            return false;
        };
        self.escalated_to(self.config.tree.route(route), entry)
            .any(|it| pattern.is_match(it.as_bytes()))
    }

    /// Returns the receivers of steps that were notified that an alert of a route fires, themselves
    /// or through the channel that they select.
    pub fn escalated_to<'a>(
        &'a self,
        route: &'a Route,
        entry: &'a Entry,
    ) -> impl Iterator<Item = &'a Arc<str>> {
        let steps = self.config.extensions().steps.get(&route.receiver);
        steps.into_iter().flat_map(move |steps| {
            let group_key = route.group_key(&route.group_labels(&entry.alert.labels)).into();
            let logged =
                self.nflog.keys_of(&group_key).filter_map(|it| steps.selectable(&it.receiver));
            steps.named.iter().chain(BTreeSet::from_iter(logged)).filter(move |receiver| {
                let has = |receiver: &Arc<str>| {
                    let log = self.receiver_log(&group_key, receiver).into_iter();
                    log.filter_map(|it| it.1).any(|it| it.fires(entry.nflog_hash))
                };
                // The same person may have got the alert by another duty.
                let (now, roster) = (self.at.wall, self.roster());
                let is_reached = |channel: &Arc<str>| {
                    let own =
                        self.schedule(now).steps(&route.receiver, entry.nflog_hash, &entry.alert);
                    own.iter().any(|it| it.receiver == **receiver && it.due_at <= now)
                        || roster.selected(&route.receiver, now).all(|it| it != channel)
                };
                has(receiver) || roster.selected(receiver, now).any(|it| has(it) && is_reached(it))
            })
        })
    }
}
