//! Which routes, receivers, inhibit rules, time intervals and extensions tests have reached.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use campana_config::Config;
use campana_core::{id::AlertId, label::Labels, time::Timestamp};
use campana_snapshot::View;

use super::{Scenario, Setup};

/// A part of a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Route(u32),
    Receiver(Arc<str>),
    InhibitRule(usize),
    TimeInterval(Arc<str>),
    /// The indexes of an escalation and of its step.
    Step(usize, usize),
    Heartbeat(Arc<str>),
    MaintenanceWindow(Arc<str>),
}

/// The coverage of some configurations. It prints as a report.
#[derive(Debug, Default)]
pub struct Coverage {
    /// Each configuration with the parts that no test has reached, by its hash.
    configs: BTreeMap<u64, (Setup, BTreeSet<Part>)>,
}

impl Coverage {
    /// Adds the configurations of a test, whether it runs or not.
    pub fn include(&mut self, scenario: &Scenario) {
        for setup in &scenario.setups {
            let new = || (setup.clone(), parts(&setup.config).collect());
            self.configs.entry(setup.config.hash).or_insert_with(new);
        }
    }

    /// Returns the share of parts that were reached, from 0 to 100.
    pub fn percent(&self) -> f64 {
        let (reached, all) = self.counts();
        if all == 0 { 0.0 } else { (100 * reached) as f64 / all as f64 }
    }

    fn counts(&self) -> (usize, usize) {
        let all: usize = self.configs.values().map(|(it, _)| parts(&it.config).count()).sum();
        (all - self.configs.values().map(|(_, missed)| missed.len()).sum::<usize>(), all)
    }

    /// Notes what the firing alerts of a node reach. Time intervals count only in a test that
    /// checks notifications, since no other result depends on them.
    pub(super) fn observe(&mut self, view: &View, now: Timestamp, checks_notifications: bool) {
        let config = &view.config;
        let Some((_, missed)) = self.configs.get_mut(&config.hash) else { return };
        let alerts = view.alerts.iter().map(|(_, entry)| &entry.alert);
        let firing: Vec<&Labels> =
            alerts.filter(|it| !it.is_resolved(now)).map(|it| &it.labels).collect();
        let mut ids = Vec::new();
        for labels in &firing {
            ids.clear();
            config.tree.matches(labels, &mut ids);
            for route in ids.iter().map(|id| config.tree.route(*id)) {
                missed.remove(&Part::Receiver(route.receiver.clone()));
                for id in std::iter::successors(Some(route.id), |id| config.tree.route(*id).parent)
                {
                    missed.remove(&Part::Route(id.0));
                }
                let muting = config.intervals.holding(&route.mute_time_intervals, now);
                let intervals = muting.iter().chain(&route.active_time_intervals);
                for name in intervals.filter(|_| checks_notifications) {
                    missed.remove(&Part::TimeInterval(name.clone()));
                }
            }
        }
        if checks_notifications {
            for status in view.heartbeats().iter().filter(|status| status.firing_alerts() > 0) {
                missed.remove(&Part::Heartbeat(status.heartbeat.name.clone()));
            }
            for window in firing.iter().flat_map(|labels| config.muting_windows(labels, now)) {
                missed.remove(&Part::MaintenanceWindow(window.name.clone()));
                for name in config.intervals.holding(&window.during, now) {
                    missed.remove(&Part::TimeInterval(name));
                }
            }
            for (id, entry) in
                view.alerts.iter().filter(|_| !config.extensions().schedules.is_empty())
            {
                // A receiver with `on_call` may have no integration that could be notified.
                for step in view.escalation_steps(AlertId(id), entry, now) {
                    if step.due_at <= now
                        && config.extensions().schedules.target(&step.receiver).is_some()
                    {
                        missed.remove(&Part::Receiver(step.receiver));
                    }
                }
            }
            missed.retain(|part| !matches!(part, Part::Step(i, k) if is_due(view, (*i, *k), now)));
        }
        missed.retain(|part| {
            let Part::InhibitRule(index) = part else { return true };
            let rule = &config.inhibit_rules[*index];
            let mut sources = firing.iter().filter(|it| rule.source.matches(it));
            !sources.any(|source| firing.iter().any(|target| rule.inhibits(source, target)))
        });
    }

    /// Notes that a receiver was notified, which `on_failure` and escalations do without a route.
    pub(super) fn notified(&mut self, scenario: &Scenario, receiver: &str) {
        for setup in &scenario.setups {
            if let Some((_, missed)) = self.configs.get_mut(&setup.config.hash) {
                missed.remove(&Part::Receiver(receiver.into()));
            }
        }
    }
}

/// Returns whether a step of an escalation has become due for a firing alert.
fn is_due(view: &View, (index, step): (usize, usize), now: Timestamp) -> bool {
    let escalation = &view.config.extensions().escalations[index];
    let receiver = &escalation.steps[step].receiver;
    // An earlier step to the same receiver does not count for this one.
    let needed = escalation.steps[..=step].iter().filter(|it| it.receiver == *receiver).count();
    view.alerts.iter().any(|(id, entry)| {
        let mut routes = Vec::new();
        view.config.tree.matches(&entry.alert.labels, &mut routes);
        routes.retain(|it| view.config.tree.route(*it).receiver == escalation.receiver);
        let steps = view.escalation_steps(AlertId(id), entry, now).into_iter();
        // A page by hand that matches no escalation follows the first one.
        let table = &view.config.extensions().steps;
        let mut applying = table.matching(&escalation.receiver, &entry.alert.labels);
        !routes.is_empty()
            && applying.any(|own| own.matchers == escalation.matchers)
            && steps.filter(|it| it.receiver == *receiver && it.due_at <= now).count() >= needed
    })
}

fn parts(config: &Config) -> impl Iterator<Item = Part> {
    let routes = config.tree.iter().map(|route| Part::Route(route.id.0));
    let receivers = config.receivers.iter().map(|it| Part::Receiver(it.name.clone()));
    let rules = (0..config.inhibit_rules.len()).map(Part::InhibitRule);
    let intervals = config.intervals.names().cloned().map(Part::TimeInterval);
    let escalations = config.extensions().escalations.iter().enumerate();
    let steps = escalations.flat_map(|(i, it)| (0..it.steps.len()).map(move |k| Part::Step(i, k)));
    let heartbeats = config.extensions().heartbeats.as_slice().chunk_by(|a, b| a.name == b.name);
    let heartbeats = heartbeats.map(|it| Part::Heartbeat(it[0].name.clone()));
    let windows = config.extensions().maintenance_windows.iter();
    let windows = windows.map(|it| Part::MaintenanceWindow(it.name.clone()));
    routes
        .chain(receivers)
        .chain(rules)
        .chain(intervals)
        .chain(steps)
        .chain(heartbeats)
        .chain(windows)
}

fn describe(config: &Config, part: &Part) -> String {
    match part {
        Part::Route(id) => {
            let route = config.tree.route(campana_core::id::RouteId(*id));
            format!("route {} to {}", route.path, route.receiver)
        }
        Part::Receiver(name) => format!("receiver {name}"),
        Part::InhibitRule(index) => {
            let rule = &config.inhibit_rules[*index];
            format!("inhibit_rules[{index}]: {} inhibits {}", rule.source, rule.target)
        }
        Part::Step(index, step) => {
            let escalation = &config.extensions().escalations[*index];
            let (from, to) = (&escalation.receiver, &escalation.steps[*step].receiver);
            // `repeat` is stored as a last step.
            if escalation.repeat.is_some() && step + 1 == escalation.steps.len() {
                return format!("escalations[{index}].repeat: {from}");
            }
            format!("escalations[{index}].steps[{step}]: {from} to {to}")
        }
        Part::Heartbeat(name) => format!("heartbeat {name}"),
        Part::MaintenanceWindow(name) => format!("maintenance window {name}"),
        Part::TimeInterval(name) => format!("time interval {name}"),
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (reached, all) = self.counts();
        let percent = (self.percent() * 10.0).floor() / 10.0;
        writeln!(f, "coverage: {percent}% ({reached} of {all})")?;
        let mut configs: Vec<_> = self.configs.values().filter(|it| !it.1.is_empty()).collect();
        configs.sort_by_key(|(setup, _)| &setup.name);
        for (setup, missed) in configs {
            writeln!(f, "not reached in {}:", setup.name)?;
            missed.iter().try_for_each(|it| writeln!(f, "  {}", describe(&setup.config, it)))?;
        }
        Ok(())
    }
}
