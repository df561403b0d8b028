//! Simulates a separate node in virtual time, and records its flushes for one alert.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use campana_core::{
    alert::AlertBatch,
    api::Call,
    cli::Options,
    config::Config,
    event::Event,
    foresee::{Ears, Run, Told, World, printing, undisturbed},
    id::{CallId, RouteId},
    label::Labels,
    node::{Input, Output, Start},
    persist::Saved,
    rng::Seed,
    time::{Instant, Now, Stamp, Timestamp},
};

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
    pub(super) span: Duration,
}

/// One flush of a group.
pub(super) struct Look {
    /// The time of the flush.
    pub(super) at: Timestamp,
    /// The group's route.
    pub(super) route: RouteId,
    /// The group's key, which groups of other routes may have as well.
    pub(super) group: Arc<str>,
    /// The receiver of the group's route.
    pub(super) receiver: Arc<str>,
    /// The notifications that were sent.
    pub(super) told: Vec<Told>,
    /// Why nothing was sent; empty if something was.
    pub(super) why: String,
    /// Whether the group was removed.
    pub(super) gone: bool,
}

/// The result of a simulation.
pub(super) struct Looks {
    /// The flushes, in chronological order.
    pub(super) looks: Vec<Look>,
    /// Whether the simulation stopped at the limit on flushes.
    pub(super) cut: bool,
}

/// The node's uptime when the alert fires. It is not zero, so that mistakes show.
const BOOT: Duration = Duration::from_secs(1);

/// Simulates the alert on a new node.
pub(super) fn run(config: Config, plan: &Plan, looks_max: usize) -> Looks {
    let config = Arc::new(printing(config));
    let start = Start {
        options: Arc::new(undisturbed(&Options::default())),
        config: config.clone(),
        external_url: "http://localhost:9093".into(),
        hostname: "localhost".into(),
        saved: Saved::default(),
        gossip: None,
        seed: Seed::from_number(1),
    };
    let boot = Now { instant: Instant::from_nanos(0), wall: plan.start - BOOT };
    let begin = boot.instant + BOOT;
    let watcher = Watcher { config, looks: Vec::new(), due: Vec::new(), ears: Ears::default() };
    let mut run = Run::begin(boot, start, watcher);
    let mut post = Some(begin);
    while run.world.looks.len() < looks_max {
        let Some(next) = run.next().into_iter().chain(post).min() else { break };
        if next.since(begin) > plan.span {
            return Looks { looks: run.world.looks, cut: false };
        }
        run.set(next);
        let before = run.world.looks.len();
        if post == Some(next) {
            let (batch, is_last) = posted(plan, run.now.wall);
            run.input(Input::Call(CallId(next.as_nanos()), Call::PostAlerts(batch)));
            let over = plan.resolve_after.map(|after| begin + after);
            let due = next + plan.resend;
            post = (!is_last).then(|| over.filter(|over| due > *over).unwrap_or(due));
        } else {
            find_due(&mut run);
            run.settle();
        }
        explain(&mut run, before);
    }
    Looks { cut: run.world.looks.len() >= looks_max, looks: run.world.looks }
}

/// Builds a post as Prometheus does: a firing alert ends four resend intervals ahead. Also returns
/// whether this post resolves the alert.
fn posted(plan: &Plan, now: Timestamp) -> (AlertBatch, bool) {
    let over = plan.resolve_after.map(|after| plan.start + after).filter(|over| *over <= now);
    let end = over.unwrap_or(now + 4 * plan.resend);
    let mut batch = AlertBatch::new();
    let span = (Some(Stamp::utc(plan.start)), Some(Stamp::utc(end)));
    batch.push_labels(&plan.labels, &Labels::empty(), "", span);
    (batch, over.is_some())
}

/// Records the node's flushes and notifications.
struct Watcher {
    config: Arc<Config>,
    looks: Vec<Look>,
    /// The groups that flush now: key and route.
    due: Vec<(Arc<str>, RouteId)>,
    ears: Ears,
}

impl World for Watcher {
    fn carry_out(&mut self, now: Now, output: Output) -> Option<Input> {
        match &output {
            Output::Log(Event::GroupFlushing { group_key, .. }) => {
                let due = self.due.iter().position(|(key, _)| key == group_key);
                let (group, route) = self.due.remove(due?);
                let receiver = self.config.tree.route(route).receiver.clone();
                let told = Vec::new();
                let why = String::new();
                let gone = false;
                self.looks.push(Look { at: now.wall, route, group, receiver, told, why, gone });
            }
            Output::Log(Event::GroupRemoved { group_key }) => {
                let is = |look: &&mut Look| look.group == *group_key && !look.gone;
                if let Some(look) = self.looks.iter_mut().rev().find(is) {
                    look.gone = true;
                }
            }
            _ => {}
        }
        let input = self.ears.carry_out(now, output);
        for told in self.ears.told.drain(..) {
            let is = |look: &&mut Look| {
                look.at == told.at && look.group == told.group_key && look.receiver == told.receiver
            };
            if let Some(look) = self.looks.iter_mut().rev().find(is) {
                look.told.push(told);
            }
        }
        input
    }
}

/// Records which groups flush next.
fn find_due(run: &mut Run<Watcher>) {
    let view = run.node.view();
    let due = view.groups.iter().filter(|(_, group)| group.next_flush <= run.now.instant);
    run.world.due = due.map(|(_, group)| (group.key.clone(), group.route)).collect();
}

/// Adds the reason to each flush from index `from` on that sent nothing.
fn explain(run: &mut Run<Watcher>, from: usize) {
    for at in from..run.world.looks.len() {
        if run.world.looks[at].told.is_empty() {
            run.world.looks[at].why = why(run, &run.world.looks[at]);
        }
    }
}

/// Returns why a flush sent nothing.
fn why(run: &Run<Watcher>, look: &Look) -> String {
    let view = run.node.view();
    let group =
        view.groups.iter().find(|(_, group)| group.key == look.group && group.route == look.route);
    let muted: BTreeSet<&str> =
        group.iter().flat_map(|(_, group)| group.muted_by.iter().map(|name| &**name)).collect();
    if !muted.is_empty() {
        let names: Vec<&str> = muted.into_iter().collect();
        return format!("muted by time interval {}", names.join(", "));
    }
    let receiver = run.world.config.receivers.iter().find(|r| r.name == look.receiver);
    if receiver.is_some_and(|receiver| receiver.integrations.is_empty()) {
        return format!("receiver {} has no integrations", look.receiver);
    }
    let resolved = view.alerts.iter().all(|(_, entry)| entry.alert.is_resolved(run.now.wall));
    if resolved {
        "the alert has resolved, and no resolved notification is due".to_owned()
    } else {
        "the group is unchanged, and repeat_interval has not elapsed".to_owned()
    }
}
