//! Runs a fault scenario: executes its steps, heals all faults, and continues until no notification
//! is owed or the latency bound has passed.

use std::time::Duration;

use campana_core::time::Instant;

use super::{
    checker::{self, Problem},
    ground_truth::{AlertPost, Fact, GroundTruth, NEVER},
    scenario::{Alert, FaultScenario, NOBODY, Step},
};
use crate::{
    fleet::Fleet,
    host::{HostId, HostSpec},
    notification::Notification,
    receivers::Behaviour,
    sender::Sender,
};

/// The simulated time before a scenario begins. The clock then shows a full minute, and clusters
/// have settled unless a start delay holds them back.
const BEGINNING: Duration = Duration::from_secs(20);
/// How often the final phase checks for owed notifications.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The result of a scenario.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The violations, one line each.
    pub problems: Vec<String>,
    /// The events as readable lines, in order.
    pub timeline: Vec<String>,
    /// The digest of the trace.
    pub digest: u64,
    /// The number of accepted notifications.
    pub delivered: usize,
}

/// A scenario in progress.
struct Player {
    fleet: Fleet,
    truth: GroundTruth,
    /// One for each alert.
    senders: Vec<Sender>,
    /// The members that start as soon as their previous process has exited.
    starting: Vec<usize>,
}

/// Runs a scenario. With `traces`, the timeline also has every log line.
///
/// # Errors
/// The cluster does not start, or rejects a request.
pub fn play(scenario: &FaultScenario, traces: bool) -> Result<Outcome, String> {
    let mut player = Player::new(scenario, traces)?;
    let steps = scenario.steps.iter().map(|(after, step)| (player.truth.began + *after, step));
    for (at, step) in steps.collect::<Vec<_>>() {
        player.run_until(at)?;
        player.take(step)?;
    }
    player.heal()?;
    player.watch()?;
    Ok(player.result())
}

impl Player {
    fn new(scenario: &FaultScenario, traces: bool) -> Result<Self, String> {
        let setup = &scenario.setup;
        let text = setup.write(scenario.file);
        let mut fleet = Fleet::unsettled(scenario.seed, setup.members, |_| {
            let mut spec = HostSpec::new(text.as_str());
            spec.flags = setup.flags();
            spec.batch_size = [None, Some(1), Some(3)][scenario.seed as usize % 3];
            if traces {
                spec.flags.push("--log.level=debug".into());
            }
            spec
        })?;
        if traces {
            fleet.world.keep_trace_lines();
        }
        fleet.world.receivers_mut().set_behaviour(NOBODY, Behaviour::Refuses);
        fleet.world.run_for(BEGINNING.saturating_sub(fleet.world.age()));
        let truth = GroundTruth::new(scenario.clone(), fleet.world.now());
        let sender = |alert: &Alert| {
            if alert.repeats {
                Sender::new(&fleet, &alert.to)
            } else {
                Sender::once(&fleet, &alert.to)
            }
        };
        let senders = scenario.alerts.iter().map(sender).collect();
        Ok(Self { fleet, truth, senders, starting: Vec::new() })
    }

    /// Runs the simulation, including the senders' periodic posts.
    fn run_until(&mut self, until: Instant) -> Result<(), String> {
        loop {
            let rounds = self.senders.iter().map(Sender::next_round).enumerate();
            let (alert, at) = rounds.min_by_key(|(_, at)| *at).unwrap_or((0, NEVER));
            let start_at = self.fleet.world.now() + Duration::from_secs(1);
            if !self.starting.is_empty() && start_at <= until.min(at) {
                self.fleet.world.run_until(start_at);
                self.start_waiting()?;
            } else if at <= until {
                self.fleet.world.run_until(at);
                let took = self.senders[alert].round(&mut self.fleet)?;
                self.record_posts(alert, &took);
            } else {
                self.fleet.world.run_until(until);
                return Ok(());
            }
        }
    }

    fn take(&mut self, step: &Step) -> Result<(), String> {
        let hosts = self.fleet.hosts().to_vec();
        let now = self.fleet.world.now();
        match step {
            Step::Fire(alert) | Step::End(alert) => {
                let fires = matches!(step, Step::Fire(_));
                let Alert { name, instance, .. } = self.truth.scenario.alerts[*alert];
                self.truth.note(now, Fact::Fires(*alert, fires));
                let sender = &mut self.senders[*alert];
                let took = if fires {
                    sender.fire(&mut self.fleet, name, instance)?
                } else {
                    sender.end(&mut self.fleet, name, instance)?
                };
                self.record_posts(*alert, &took);
            }
            Step::Kill(host) => {
                self.fleet.world.kill(hosts[*host]);
                self.truth.note(now, Fact::Down { host: *host, is_killed: true });
            }
            Step::Stop(host) => {
                self.fleet.world.begin_shutdown(hosts[*host]);
                self.truth.note(now, Fact::Down { host: *host, is_killed: false });
            }
            Step::Start(host) if self.truth.up_since(*host, now).is_some() => {}
            Step::Start(host) => {
                self.starting.push(*host);
                self.start_waiting()?;
            }
            Step::Load(file) => {
                let text = self.truth.scenario.setup.write(*file);
                self.fleet.reload(&text)?;
                self.truth.note(now, Fact::Load(*file));
            }
            Step::Silence(host, instance, seconds) => {
                if self.truth.up_since(*host, now).is_none() {
                    return Ok(());
                }
                let until = now + Duration::from_secs_f64(*seconds);
                // The member evaluates the silence by its own clock.
                let ahead = self.fleet.world.clock_mut(hosts[*host]).offset_ns as f64 / 1e9;
                self.fleet.silence_label(*host, ("instance", instance), *seconds + ahead)?;
                self.truth.note(self.fleet.world.now(), Fact::Silence(*host, instance, until));
            }
            Step::SetBehaviour(host, webhook, behaviour) => {
                let receivers = self.fleet.world.receivers_mut();
                match host {
                    Some(host) => receivers.set_behaviour_for_host(
                        hosts[*host],
                        webhook,
                        Some(behaviour.clone()),
                    ),
                    None => receivers.set_behaviour(webhook, behaviour.clone()),
                }
                self.truth.note(now, Fact::Behaviour(*host, webhook, behaviour.clone()));
            }
            Step::Clock(host, seconds) => {
                self.fleet.world.clock_mut(hosts[*host]).offset_ns += seconds * 1_000_000_000;
                self.truth.note(now, Fact::Clock(seconds.unsigned_abs()));
            }
            Step::Cut(host) => {
                self.fleet.cut(&[*host]);
                self.truth.note(now, Fact::Cut);
            }
            Step::Heal => {
                self.fleet.world.network.heal();
                self.truth.note(now, Fact::Heal);
            }
        }
        Ok(())
    }

    /// Starts the waiting members whose previous process has exited.
    fn start_waiting(&mut self) -> Result<(), String> {
        for host in std::mem::take(&mut self.starting) {
            let id = self.fleet.host(host);
            if self.fleet.world.node(id).is_some() {
                self.starting.push(host);
                continue;
            }
            self.fleet.world.start(id)?;
            self.truth.note(self.fleet.world.now(), Fact::Up(host));
        }
        Ok(())
    }

    /// Records which members accepted a post of an alert.
    fn record_posts(&mut self, alert: usize, took: &[HostId]) {
        let at = self.fleet.world.now();
        let (fires, since) = self.truth.truth(alert, at);
        let until = if fires { at + self.senders[alert].validity() } else { since };
        for id in took {
            let host = self.fleet.hosts().iter().position(|it| it == id);
            let host = host.expect("the fleet has every host");
            self.truth
                .note(at, Fact::AlertPost { host, alert, post: AlertPost { at, fires, until } });
        }
    }

    /// Heals partitions and starts all members. The configuration stays.
    fn heal(&mut self) -> Result<(), String> {
        self.take(&Step::Heal)?;
        let now = self.fleet.world.now();
        for host in 0..self.fleet.hosts().len() {
            if self.truth.up_since(host, now).is_none() && !self.starting.contains(&host) {
                self.take(&Step::Start(host))?;
            }
        }
        Ok(())
    }

    /// Runs until no notification is owed or the latency bound has passed, and then for the
    /// scenario's `watch` time.
    fn watch(&mut self) -> Result<(), String> {
        let last = self.fleet.world.now() + checker::max_wait(&self.truth);
        while self.fleet.world.now() < last {
            self.run_until(self.fleet.world.now() + POLL_INTERVAL)?;
            if !checker::has_owed(&self.truth, &self.fleet) {
                break;
            }
        }
        self.run_until(self.fleet.world.now() + self.truth.scenario.watch)
    }

    fn result(self) -> Outcome {
        let began = self.truth.began;
        let seconds = |at: Instant| at.as_nanos() as f64 / 1e9 - began.as_nanos() as f64 / 1e9;
        let problems = checker::check(&self.truth, &self.fleet);
        let mut timeline: Vec<(Instant, String)> = Vec::new();
        for (at, fact) in &self.truth.list {
            timeline.push((*at, format!("{fact:?}")));
        }
        let receivers = self.fleet.world.receivers();
        let mut delivered = 0;
        for name in receivers.names() {
            for received in receivers.received(name) {
                let notification = Notification::read(received);
                delivered += usize::from(notification.accepted);
                let verb = if notification.accepted { "notifies" } else { "fails to notify" };
                timeline.push((
                    notification.at,
                    format!(
                        "    {:?} {verb} {name}: firing {:?}, resolved {:?} ({})",
                        notification.from,
                        notification.firing,
                        notification.resolved,
                        notification.reason
                    ),
                ));
            }
        }
        for Problem { at, text } in &problems {
            timeline.push((*at, format!("PROBLEM: {text}")));
        }
        for (at, line) in self.fleet.world.trace().lines() {
            timeline.push((*at, format!("        {line}")));
        }
        timeline.sort_by_key(|(at, _)| *at);
        Outcome {
            problems: problems
                .iter()
                .map(|it| format!("{} at {:.3}", it.text, seconds(it.at)))
                .collect(),
            timeline: timeline
                .iter()
                .map(|(at, it)| format!("{:10.3} {it}", seconds(*at)))
                .collect(),
            digest: self.fleet.world.trace().digest(),
            delivered,
        }
    }
}
