//! Simulates a separate node in virtual time, and records its flushes for one alert.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use campana_base::{event::Event, rng::Seed};
use campana_config::{Config, settings::Settings};
use campana_core::{
    engine::{Input, Output, Request, Start},
    id::{CallId, RouteId},
    label::Labels,
    simulation::{
        ForecastNotification, RecordingReceivers,
        run::{Run, World},
        simulation_settings, with_logging_integrations,
    },
    time::{Instant, Now, Stamp, Timestamp},
};
use campana_model::{alert::AlertBatch, decision_log::DecisionKind, nflog::SkipReason};

/// The scenario of the simulated alert.
pub(super) struct Plan {
    /// Its labels.
    pub(super) labels: Labels,
    /// When it starts firing.
    pub(super) start: Timestamp,
    /// How often it is posted again.
    pub(super) resend: Duration,
    /// When it resolves, counted from the start.
    pub(super) resolve_after: Option<Duration>,
    /// How long to simulate.
    pub(super) duration: Duration,
}

/// One flush of a group.
pub(super) struct Flush {
    /// The time of the flush.
    pub(super) at: Timestamp,
    /// The group's route.
    pub(super) route: RouteId,
    /// The group's key, which groups of other routes may have as well.
    pub(super) group: Arc<str>,
    /// The receiver of the group's route, or of an escalation step.
    pub(super) receiver: Arc<str>,
    /// The notifications that were sent.
    pub(super) sent: Vec<ForecastNotification>,
    /// Why nothing was sent; empty if something was.
    pub(super) why: String,
    /// Whether the group was removed.
    pub(super) gone: bool,
}

/// The result of a simulation.
pub(super) struct Simulation {
    /// The flushes, in chronological order.
    pub(super) flushes: Vec<Flush>,
    /// Whether the simulation stopped at the limit on flushes.
    pub(super) is_truncated: bool,
}

/// The node's uptime when the alert fires. It is not zero, so that mistakes show.
const BOOT: Duration = Duration::from_secs(1);

/// Simulates the alert on a new node.
pub(super) fn run(config: Config, plan: &Plan, flushes_max: usize) -> Simulation {
    let config = Arc::new(with_logging_integrations(config));
    let start = Start::new(
        Arc::new(simulation_settings(&Settings::default())),
        config.clone(),
        Seed::from_number(1),
    )
    .with_address("http://localhost:9093".into(), "localhost".into());
    let boot = Now { instant: Instant::from_nanos(0), wall: plan.start - BOOT };
    let begin = boot.instant + BOOT;
    let observer = Observer {
        due: due_at_first_post(&config, &plan.labels),
        config,
        flushes: Vec::new(),
        receivers: RecordingReceivers::default(),
    };
    let mut run = Run::begin(boot, start, observer);
    let mut post = Some(begin);
    while run.world.flushes.len() < flushes_max {
        let Some(next) = run.next().into_iter().chain(post).min() else { break };
        if next.since(begin) > plan.duration {
            return Simulation { flushes: run.world.flushes, is_truncated: false };
        }
        run.set(next);
        let before = run.world.flushes.len();
        if post == Some(next) {
            let (batch, is_last) = posted(plan, run.now.wall);
            run.input(Input::request(CallId(next.as_nanos()), Request::PostAlerts(batch)));
            let over = plan.resolve_after.map(|after| begin + after);
            let due = next + plan.resend;
            post = (!is_last).then(|| over.filter(|over| due > *over).unwrap_or(due));
        } else {
            find_due(&mut run);
            run.settle();
        }
        explain(&mut run, before);
    }
    Simulation { is_truncated: run.world.flushes.len() >= flushes_max, flushes: run.world.flushes }
}

/// Builds a post as Prometheus does: a firing alert ends four resend intervals ahead. Also returns
/// whether this post resolves the alert.
fn posted(plan: &Plan, now: Timestamp) -> (AlertBatch, bool) {
    let over = plan.resolve_after.map(|after| plan.start + after).filter(|over| *over <= now);
    let end = over.unwrap_or(now + 4 * plan.resend);
    let mut batch = AlertBatch::new();
    let times = (Some(Stamp::utc(plan.start)), Some(Stamp::utc(end)));
    batch.push_labels(&plan.labels, &Labels::empty(), "", times);
    (batch, over.is_some())
}

/// Records the node's flushes and notifications.
struct Observer {
    config: Arc<Config>,
    flushes: Vec<Flush>,
    /// The groups that flush now: key and route.
    due: Vec<(Arc<str>, RouteId)>,
    receivers: RecordingReceivers,
}

impl World for Observer {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        match &output {
            Output::Log(Event::GroupFlushing { group_key, .. }) => {
                let due = self.due.iter().position(|(key, _)| key == group_key);
                let (group, route) = self.due.remove(due?);
                let receiver = self.config.tree.route(route).receiver.clone();
                let sent = Vec::new();
                let why = String::new();
                let gone = false;
                self.flushes.push(Flush { at: now.wall, route, group, receiver, sent, why, gone });
            }
            Output::Log(Event::GroupRemoved { group_key }) => {
                let is = |flush: &&mut Flush| flush.group == *group_key && !flush.gone;
                if let Some(flush) = self.flushes.iter_mut().rev().find(is) {
                    flush.gone = true;
                }
            }
            _ => {}
        }
        let input = self.receivers.carry_out(now, output);
        for sent in self.receivers.told.drain(..) {
            let is = |flush: &&mut Flush| {
                flush.at == sent.at
                    && flush.group == sent.group_key
                    && flush.receiver == sent.receiver
            };
            if let Some(flush) = self.flushes.iter_mut().rev().find(is) {
                flush.sent.push(sent);
            } else if let Some(last) =
                self.flushes.iter().rfind(|it| it.group == sent.group_key).or(self.flushes.last())
            {
                // An escalation notifies another receiver, or falls between two flushes.
                // A summary has a group key of its own.
                let (at, receiver) = (sent.at, sent.receiver.clone());
                let (route, group, why) = (last.route, last.group.clone(), String::new());
                self.flushes.push(Flush {
                    at,
                    route,
                    group,
                    receiver,
                    sent: vec![sent],
                    why,
                    gone: false,
                });
            }
        }
        input
    }
}

/// Returns the groups without a `group_wait`, which flush before [`find_due`] can see them.
fn due_at_first_post(config: &Config, labels: &Labels) -> Vec<(Arc<str>, RouteId)> {
    let mut ids = Vec::new();
    config.tree.matches(labels, &mut ids);
    let routes = ids.into_iter().map(|id| config.tree.route(id));
    let due = routes.filter(|route| route.group_wait.is_zero());
    due.map(|route| (route.group_key(&route.group_labels(labels)).into(), route.id)).collect()
}

/// Records which groups flush next.
fn find_due(run: &mut Run<Observer>) {
    let view = run.engine.snapshot().view();
    let due = view.groups.iter().filter(|(_, group)| group.next_flush <= run.now.instant);
    run.world.due = due.map(|(_, group)| (group.key.clone(), group.route)).collect();
}

/// Adds the reason to each flush from index `from` on that sent nothing.
fn explain(run: &mut Run<Observer>, from: usize) {
    for at in from..run.world.flushes.len() {
        if run.world.flushes[at].sent.is_empty() {
            run.world.flushes[at].why = why(run, &run.world.flushes[at]);
        }
    }
}

/// Returns why a flush sent nothing.
fn why(run: &Run<Observer>, flush: &Flush) -> String {
    let view = run.engine.snapshot().view();
    let group = view
        .groups
        .iter()
        .find(|(_, group)| group.key == flush.group && group.route == flush.route);
    let muted: BTreeSet<&str> =
        group.iter().flat_map(|(_, group)| group.muted_by.iter().map(|name| &**name)).collect();
    if !muted.is_empty() {
        let names: Vec<&str> = muted.into_iter().collect();
        return format!("muted by time interval {}", names.join(", "));
    }
    let mut labels = view.alerts.iter().map(|(_, entry)| &entry.alert.labels);
    if let Some(window) = labels.find_map(|it| view.config.muting_windows(it, flush.at).next()) {
        return format!("muted by maintenance window {}", window.name);
    }
    if run.world.config.discards(&flush.receiver) {
        return format!("receiver {} has no integrations", flush.receiver);
    }
    let resolved = view.alerts.iter().all(|(_, entry)| entry.alert.is_resolved(run.now.wall));
    if resolved {
        return "the alert has resolved, and no resolved notification is due".to_owned();
    }
    let mut decisions = view.decisions.latest().take_while(|record| record.at >= flush.at);
    let reason = decisions.find_map(|record| match record.what {
        _ if record.group_key != flush.group || record.receiver != flush.receiver => None,
        DecisionKind::Skipped { reason: SkipReason::RepeatNotDue { .. }, .. } => None,
        DecisionKind::Skipped { .. } | DecisionKind::Waiting { .. } => Some(record.what.detail()),
        _ => None,
    });
    reason.unwrap_or_else(|| "the group is unchanged, and repeat_interval has not elapsed".into())
}
