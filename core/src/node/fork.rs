//! Forks: independent nodes that continue from a view, for forecasts and dry runs.

use alloc::{sync::Arc, vec::Vec};

use super::{Node, Start, dispatcher, flush::Parts, notification_log::NotificationLog};
use crate::{
    alert::{RouteLists, Store},
    cli::Options,
    config::Config,
    group::{Change, Flight, Groups, Routed},
    id::{AlertId, GroupId, RouteId},
    inhibit::Inhibitor,
    nflog::Entry,
    notify::Integration,
    persist::Saved,
    rng::Seed,
    time::{Now, Timestamp},
    view::View,
};

impl Node {
    /// Creates a node from a view, without a cluster or deliveries in flight. `config` must match
    /// the view's configuration in everything that affects notification decisions.
    pub(crate) fn fork(view: &View, options: Arc<Options>, config: Arc<Config>) -> Self {
        Self::fork_with(view, options, config, Groups::default())
    }

    /// Like [`fork`](Self::fork), with an empty group table that carries the start delay.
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
        node.track_silences(view.at);
        for id in view.routed..node.alerts.end() {
            node.reroute_alert(AlertId(id));
        }
        node
    }

    /// Copies the owed alerts of the view's node to a fork.
    pub(crate) fn adopt_pending(&mut self, view: &View) {
        self.nflog.adopt_pending(view.trail.outlook.pending.clone());
    }

    /// Sends at once, in a fork, the notifications that were in progress for a group: those with
    /// owed alerts, and the repeats that were due at its last `tick`.
    pub(crate) fn resume_flush(&mut self, now: Now, id: GroupId, tick: Timestamp) {
        let config = self.config.clone();
        let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
        // A flush that was due may have removed the group, or still be in progress.
        if cx.state.groups.get(id).is_none_or(|group| group.flight.is_some()) {
            return;
        }
        let flush = dispatcher::select(&mut cx.state, cx.log, &config, id, now.wall);
        let mut submission = dispatcher.notification(&mut cx.state, id, &flush, &mut Vec::new());
        let (route, group_key) = (flush.route, &submission.notification.group_key);
        let was_due = |integration: &&Arc<Integration>| {
            let key = integration.log_key(group_key, &route.receiver);
            let repeats =
                |it: &Entry| !it.firing.is_empty() && it.timestamp + route.repeat_interval < tick;
            cx.log.pending(&key).is_some() || cx.log.get(&key).is_some_and(repeats)
        };
        let integrations = config.receiver(&route.receiver).map_or(&[][..], |it| &it.integrations);
        // Until the cluster has settled, every integration's delivery is open and undecided.
        let awaits_cluster = !notifier.is_settled();
        let due: Vec<_> = integrations.iter().filter(|it| awaits_cluster || was_due(it)).collect();
        if due.is_empty() || flush.alerts.is_empty() {
            return;
        }
        // The alerts that had resolved by the tick leave the group when the flush succeeds.
        let members = cx.state.members(id).iter().map(|&id| (id, &cx.state.alert(id).alert));
        let resolved = members.filter(|(_, it)| it.is_resolved(tick) && it.updated_at <= tick);
        let flight = Flight {
            group: id,
            pending: due.len() as u32,
            errors: Vec::new(),
            alerts: flush.alerts.len(),
            resolved: resolved.map(|(id, it)| (id, it.updated_at)).collect(),
            held: false,
            overdue: false,
        };
        submission.flight = cx.state.groups.take_off(flight);
        for integration in due {
            notifier.resubmit(&mut cx, &submission, integration);
        }
        self.pump(now);
    }

    /// Schedules an immediate flush of every group.
    pub(crate) fn look_after_all(&mut self, now: Now) {
        let groups: Vec<GroupId> = self.groups.iter().map(|(id, _)| id).collect();
        for id in groups {
            self.groups.look_after(id, now.instant);
        }
    }

    /// Returns how another configuration would change the groups.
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
