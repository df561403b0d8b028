//! An alert sender that behaves like Prometheus. A firing alert is posted immediately and then
//! every minute, with `endsAt` four minutes ahead. A resolved alert is posted for 15 minutes.

use std::time::Duration;

use campana_core::time::Instant;
use serde_json::json;

use crate::{
    fleet::{self, Fleet},
    host::HostId,
};

/// The resend interval.
const RESEND_INTERVAL: Duration = Duration::from_secs(60);
/// The validity period of an alert that is resent.
const VALIDITY: Duration = Duration::from_secs(240);
/// The validity period of an alert that is posted once.
const LONG_VALIDITY: Duration = Duration::from_secs(86_400);
/// How long a resolved alert is resent.
const RESOLVED_RETENTION: Duration = Duration::from_secs(15 * 60);
/// The resend time of a sender that never resends.
const NEVER: Instant = Instant::from_nanos(u64::MAX);

/// An alert that is posted.
#[derive(Clone, Debug)]
struct Rule {
    name: String,
    instance: String,
    since: Instant,
    over: Option<Instant>,
}

/// A sender and the hosts it posts to.
#[derive(Clone, Debug)]
pub struct Sender {
    hosts: Vec<HostId>,
    rules: Vec<Rule>,
    validity: Duration,
    next_round: Instant,
}

impl Sender {
    /// Creates a sender that posts to the hosts with these numbers. Its resend interval starts now.
    pub fn new(fleet: &Fleet, numbers: &[usize]) -> Self {
        let hosts = numbers.iter().map(|&number| fleet.host(number)).collect();
        let next_round = fleet.world.now() + RESEND_INTERVAL;
        Self { hosts, rules: Vec::new(), validity: VALIDITY, next_round }
    }

    /// Creates a sender that posts each change once, with `endsAt` a day ahead.
    pub fn once(fleet: &Fleet, numbers: &[usize]) -> Self {
        Self { validity: LONG_VALIDITY, next_round: NEVER, ..Self::new(fleet, numbers) }
    }

    /// Returns the validity period of a firing post.
    pub fn validity(&self) -> Duration {
        self.validity
    }

    /// Returns the time of the next resend.
    pub fn next_round(&self) -> Instant {
        self.next_round
    }

    /// Starts firing an alert and posts it. Returns the hosts that accepted it.
    ///
    /// # Errors
    /// A host rejects the post.
    pub fn fire(
        &mut self,
        fleet: &mut Fleet,
        name: &str,
        instance: &str,
    ) -> Result<Vec<HostId>, String> {
        self.rules.retain(|rule| rule.name != name || rule.instance != instance);
        let name = name.to_owned();
        let instance = instance.to_owned();
        let rule = Rule { name, instance, since: fleet.world.now(), over: None };
        self.rules.push(rule.clone());
        self.post(fleet, &[rule])
    }

    /// Resolves an alert and posts it. Returns the hosts that accepted it.
    ///
    /// # Errors
    /// The alert is not firing, or a host rejects the post.
    pub fn end(
        &mut self,
        fleet: &mut Fleet,
        name: &str,
        instance: &str,
    ) -> Result<Vec<HostId>, String> {
        let now = fleet.world.now();
        let mut rules = self.rules.iter_mut();
        let rule = rules.find(|it| it.name == name && it.instance == instance && it.over.is_none());
        let rule = rule.ok_or_else(|| format!("{name}/{instance} does not fire"))?;
        rule.over = Some(now);
        let rule = rule.clone();
        self.post(fleet, &[rule])
    }

    /// Resends all alerts. Returns the hosts that accepted them.
    ///
    /// # Errors
    /// A host rejects the post.
    pub fn round(&mut self, fleet: &mut Fleet) -> Result<Vec<HostId>, String> {
        let now = fleet.world.now();
        self.next_round = self.next_round + RESEND_INTERVAL;
        self.rules.retain(|rule| rule.over.is_none_or(|at| now.since(at) <= RESOLVED_RETENTION));
        let rules = self.rules.clone();
        self.post(fleet, &rules)
    }

    /// Advances the simulation, resending alerts whenever that is due.
    ///
    /// # Errors
    /// A host rejects a post.
    pub fn run(&mut self, fleet: &mut Fleet, seconds: f64) -> Result<(), String> {
        let until = fleet.world.now() + Duration::from_secs_f64(seconds);
        while self.next_round <= until {
            fleet.world.run_until(self.next_round);
            self.round(fleet)?;
        }
        fleet.world.run_until(until);
        Ok(())
    }

    /// Posts alerts to the running hosts; the others miss them.
    fn post(&self, fleet: &mut Fleet, rules: &[Rule]) -> Result<Vec<HostId>, String> {
        let mut took = Vec::new();
        if rules.is_empty() {
            return Ok(took);
        }
        let validity = self.validity.as_secs_f64();
        let alerts: Vec<_> = rules
            .iter()
            .map(|rule| {
                let end = match rule.over {
                    Some(at) => fleet.stamp(at, 0.0),
                    None => fleet.stamp(fleet.world.now(), validity),
                };
                json!({
                    "labels": {"alertname": rule.name, "instance": rule.instance},
                    "startsAt": fleet.stamp(rule.since, 0.0),
                    "endsAt": end,
                    "generatorURL": "http://prometheus:9090/graph",
                })
            })
            .collect();
        let body = json!(alerts).to_string();
        for &host in &self.hosts {
            if fleet.world.node(host).is_none() {
                continue;
            }
            let response = fleet.world.request(host, "POST", "/api/v2/alerts", body.as_bytes())?;
            match response.status {
                _ if fleet::has_taken_alerts(&response) => took.push(host),
                // The host is shutting down.
                503 => {}
                status => {
                    let text = String::from_utf8_lossy(&response.body);
                    return Err(format!("{host:?} answers {status}: {text}"));
                }
            }
        }
        Ok(took)
    }
}
