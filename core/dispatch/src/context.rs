//! The state that the notifier and on-call borrow from the engine.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    id::{AlertId, GroupId},
    time::Timestamp,
};
use campana_config::recipients::When;
use campana_gossip::Cluster;
use campana_model::{
    alert::Alert,
    group::Group,
    health::HealthTracker,
    nflog::{Key, KeyKind, hashes::sorted},
    on_call::{
        OnCallStore,
        escalation::{DueStep, Recipient, Schedule},
        message::{Message, MessageId},
    },
    route::Route,
};

use crate::{notification_log::NotificationLog, sender::is_sent_by, state::StateRef};

/// The state that the notifier and on-call borrow for one call.
pub struct Context<'a> {
    /// The configuration, the alerts and the groups, with the time of the call.
    pub state: StateRef<'a>,
    /// The last notified state and the pending notifications of each group and integration.
    pub log: &'a mut NotificationLog,
    /// The on-call records, such as acknowledgements, escalation counts and sent messages.
    pub records: &'a mut OnCallStore,
    /// The health of all receivers.
    pub health: &'a HealthTracker,
    /// This member's view of the cluster; `None` if clustering is disabled.
    pub cluster: Option<&'a Cluster>,
    /// Whether this member has the state of its peers, or has stopped waiting for it.
    pub is_synced: bool,
}

impl Context<'_> {
    /// Returns whether there are peers, or will be.
    pub fn has_peers(&self) -> bool {
        self.cluster.is_some_and(Cluster::has_company)
    }

    /// Returns whether an Alertmanager is among the members.
    pub(super) fn is_mixed(&self) -> bool {
        self.cluster.is_some_and(Cluster::is_mixed)
    }

    /// Returns the messages of an integration that had an alert and have reached nobody.
    pub(super) fn lost_messages(
        &self,
        key: &Key,
        hash: u64,
    ) -> impl Iterator<Item = (MessageId, &Arc<Message>)> {
        let all = self.records.messages().naming(hash);
        all.filter(move |(_, message)| {
            message.has_reached_nobody() && is_sent_by(self.state.config, message, key)
        })
    }

    pub(super) fn schedule(&self) -> Schedule<'_> {
        self.state.config.step_schedule(self.records, self.state.now.wall)
    }

    /// Returns the last step of the receiver `source` that is due for a recipient, with its time.
    #[inline]
    pub(super) fn last_due(
        &self,
        source: &Arc<str>,
        to: &Recipient<'_>,
        hash: u64,
        alert: &Alert,
    ) -> Option<(Timestamp, DueStep)> {
        let schedule = self.schedule();
        let mut steps = schedule.steps(source, hash, alert);
        if steps.is_empty() && self.state.awaits_source(alert) {
            steps.extend(schedule.first_without_count(source, hash, alert));
        }
        schedule.last_due(&steps, to).map(|(at, step)| (at, step.clone()))
    }

    /// Returns the other routes whose groups share the key of a group, and so its log entries.
    /// Those that a time interval mutes are left out.
    #[inline]
    pub(super) fn twins(&self, id: GroupId) -> Vec<&Route> {
        let state = &self.state;
        let tree = &state.config.tree;
        let Some(group) =
            state.groups.get(id).filter(|group| state.groups.is_key_shared(&group.key))
        else {
            return Vec::new();
        };
        let routes =
            group.members.iter().flat_map(|member| state.alert(*member).routes.iter().copied());
        let twins = routes.filter(|&route| {
            route != group.route && tree.route(route).key == tree.route(group.route).key
        });
        let twins = sorted(twins.collect()).into_iter().map(|route| tree.route(route));
        twins.filter(|twin| state.config.muted_by(twin, state.now.wall).is_empty()).collect()
    }

    /// Returns a time for questions about recipients.
    #[inline]
    pub(super) fn at(&self, time: Timestamp) -> When<'_> {
        When::At(self.schedule().roster(), time)
    }

    /// As [`at`](Self::at), for the time of the call.
    #[inline]
    pub(super) fn now(&self) -> When<'_> {
        self.at(self.state.now.wall)
    }

    /// Returns whether the pages of one receiver can go on to another now, or it is the same.
    pub(super) fn leads_to(&self, from: &Arc<str>, to: &str) -> bool {
        self.state.config.recipients_behind(from, self.now()).any(|found| **found.name == *to)
    }

    /// As [`leads_to`](Self::leads_to), for any of some ascending receivers.
    pub(super) fn leads_to_any(&self, from: &Arc<str>, to: &[Arc<str>]) -> bool {
        let mut behind = self.state.config.recipients_behind(from, self.now());
        behind.any(|found| to.binary_search(found.name).is_ok())
    }

    /// Returns whether a group must leave a receiver's pages alone, because they are a twin's.
    #[inline]
    pub fn is_left_to_twin(&self, id: GroupId, receiver: &Arc<str>) -> bool {
        let twins = self.twins(id);
        if twins.is_empty() {
            return false;
        }
        let config = self.state.config;
        let is_notified_by = |routes: &[&Route]| {
            let recipients = config.recipients(routes.iter().copied());
            recipients.notifies(receiver, self.now())
        };
        let group = self.state.groups.get(id).expect("only a group has twins");
        let own = config.tree.route(group.route);
        is_notified_by(&twins)
            && (!is_notified_by(&[own]) || !config.muted_by(own, self.state.now.wall).is_empty())
    }

    /// Returns the resolved alerts that are pending, or whose resolution has failed, for a receiver
    /// that a group leaves to a twin.
    #[inline]
    pub fn pending_at_twin(&self, id: GroupId, alerts: &[(AlertId, Timestamp)]) -> Vec<AlertId> {
        let config = self.state.config;
        let groups = &*self.state.groups;
        let is_shared = |group: &&Group| !alerts.is_empty() && groups.is_key_shared(&group.key);
        let Some(group) = groups.get(id).filter(is_shared) else { return Vec::new() };
        let keys = self.log.used_keys(config, config.tree.route(group.route), group.key.clone());
        let keys = Vec::from_iter(keys.filter(|key| self.is_left_to_twin(id, &key.receiver)));
        let has_failed_resolution = |key: &Key, hash| {
            self.log.may_be_firing(key, hash)
                && config.sends_resolved(key)
                && self.health.failure(&key.receiver).is_some()
        };
        let lacks = |key: &Key, id| {
            let alert = self.state.alert(id);
            self.log.backlog(key).needs_carrier(alert)
                || has_failed_resolution(key, alert.nflog_hash)
        };
        let ids = alerts.iter().map(|(id, _)| *id);
        ids.filter(|&id| keys.iter().any(|key| lacks(key, id))).collect()
    }

    /// Brings the log entries of a group up to date with the alerts that fire again.
    #[inline]
    pub fn mark_refired(&mut self, id: GroupId) {
        let is_own =
            |key: &Key| self.state.groups.get(id).is_some_and(|group| group.key == key.group_key);
        self.log.mark_refired(self.state.now.wall, is_own);
    }

    /// Returns whether a group still exists under a key. A reload can remove it and reuse its id.
    pub fn has_group(&self, id: GroupId, key: &Key) -> bool {
        self.state.groups.get(id).is_some_and(|group| {
            group.key == key.group_key && self.can_notify(group, &key.receiver)
        })
    }

    /// Returns whether a group can notify a receiver.
    #[inline]
    pub(super) fn can_notify(&self, group: &Group, receiver: &str) -> bool {
        let config = self.state.config;
        let recipients = config.recipients([config.tree.route(group.route)]);
        recipients.can_notify(receiver)
    }

    /// As [`can_notify`](Self::can_notify), for the group of a key, which need not exist any more.
    /// A digest has the alerts of any route.
    pub(super) fn can_notify_for(&self, key: &Key, receiver: &str) -> bool {
        let config = self.state.config;
        let recipients = config.recipients(config.tree.routes_of(&key.group_key));
        key.kind() == KeyKind::Digest || recipients.can_notify(receiver)
    }
}
