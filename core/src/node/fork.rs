//! Nodes that go on from what a view shows, apart from the one it comes from: for questions about
//! what would be.

use alloc::{sync::Arc, vec::Vec};

use super::{Node, Start, dispatcher, flush::Parts, notification_log::NotificationLog};
use crate::{
    alert::{RouteLists, Store},
    cli::Options,
    config::Config,
    group::{Change, Groups, Routed},
    id::{AlertId, GroupId, RouteId},
    inhibit::Inhibitor,
    nflog::Entry,
    persist::Saved,
    rng::Seed,
    time::{Now, Timestamp},
    view::View,
};

impl Node {
    /// Makes a node of a view, alone and with nothing on its way. `config` is the one of the view,
    /// as far as it decides who is told what.
    pub(crate) fn fork(view: &View, options: Arc<Options>, config: Arc<Config>) -> Self {
        Self::fork_with(view, options, config, Groups::default())
    }

    /// As [`fork`](Self::fork), with an empty table of groups that says how they wait.
    pub(super) fn fork_with(
        view: &View,
        options: Arc<Options>,
        config: Arc<Config>,
        groups: Groups,
    ) -> Self {
        let start = Start {
            options,
            config,
            external_url: Arc::default(),
            hostname: Arc::default(),
            gossip: None,
            saved: Saved::default(),
            seed: Seed::from_number(0),
        };
        let mut node = Self::new(view.at, start);
        node.alerts = Store::from_snapshot(&view.alerts);
        node.groups = groups.filled(&view.groups, view.at.instant);
        node.silences.set_table(view.silences.clone());
        node.inhibitor = Inhibitor::from_index(view.inhibitor.clone());
        node.nflog = NotificationLog::new(view.nflog.clone(), node.options.data_retention);
        node.watch_silences(view.at);
        for id in view.routed..node.alerts.end() {
            node.route_anew(AlertId(id));
        }
        node
    }

    /// Makes a fork owe the alerts that the node of its view owes.
    pub(crate) fn adopt_pending(&mut self, view: &View) {
        self.nflog.adopt_pending(view.trail.outlook.pending.clone());
    }

    /// Sends at once, in a fork, the notifications that were in progress for a group: those with
    /// owed alerts, and the repeats that were due at its last `tick`.
    pub(crate) fn resume_flush(&mut self, now: Now, id: GroupId, tick: Timestamp) {
        let config = self.config.clone();
        let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
        // A flush that was due has removed it.
        if cx.state.groups.get(id).is_none() {
            return;
        }
        let flush = dispatcher::select(&mut cx.state, cx.log, &config, id, now.wall);
        let submission = dispatcher.notification(&mut cx.state, id, &flush, &mut Vec::new());
        let (route, group_key) = (flush.route, &submission.notification.group_key);
        for integration in config.receiver(&route.receiver).iter().flat_map(|it| &it.integrations) {
            let key = integration.log_key(group_key, &route.receiver);
            let repeats =
                |it: &Entry| !it.firing.is_empty() && it.timestamp + route.repeat_interval < tick;
            let was_due = cx.log.pending(&key).is_some() || cx.log.get(&key).is_some_and(repeats);
            if was_due && !flush.alerts.is_empty() {
                notifier.submit(&mut cx, &submission, integration);
            }
        }
        self.pump(now);
    }

    /// Lets every group flush now.
    pub(crate) fn look_after_all(&mut self, now: Now) {
        let groups: Vec<GroupId> = self.groups.iter().map(|(id, _)| id).collect();
        for id in groups {
            self.groups.look_after(id, now.instant);
        }
    }

    /// Says what another configuration would make of the groups.
    pub(crate) fn compare_groups(&self, config: &Config) -> Change {
        let alerts = self.alerts.iter().filter(|(_, entry)| entry.groups > 0);
        let mut routes: Vec<(AlertId, Arc<[RouteId]>)> = Vec::with_capacity(self.alerts.len());
        let (mut lists, mut found) = (RouteLists::default(), Vec::new());
        for (id, entry) in alerts {
            found.clear();
            config.tree.matches(&entry.alert.labels, &mut found);
            routes.push((id, lists.share(&found)));
        }
        let routed = routes.iter().filter_map(|(id, routes)| {
            let alert = &self.alerts.get(*id)?.alert;
            let starts_at = alert.starts_at.at;
            Some(Routed { id: *id, labels: &alert.labels, starts_at, routes })
        });
        self.groups.compare(&self.config.tree, &config.tree, routed)
    }
}
