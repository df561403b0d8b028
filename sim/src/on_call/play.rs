//! Plays a plan on virtual time, second by second.

use std::{collections::BTreeMap, fmt, ops::Range, time::Duration};

use campana_core::time::Instant;
use serde_json::{Value, json};

use super::plan::{END, Fault, FaultKind, Plan, RESEND};
use crate::{Behaviour, Fleet, HostSpec, Notification};

/// How long a run continues after the last alert has ended.
const AFTERMATH: u64 = 400;

/// How long the sender keeps posting a resolved alert, as Prometheus does.
const RESOLVED_FOR: u64 = 900;

/// What happened in a run.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// For each reaction, when it was active; `None` if no member accepted it.
    pub(super) reactions: Vec<Option<Range<u64>>>,
    /// The accepted notifications by receiver, each with its time.
    pub(super) notifications: BTreeMap<&'static str, Vec<(f64, Notification)>>,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "reactions: {:?}", self.reactions)?;
        for (receiver, all) in &self.notifications {
            for (at, Notification { from, firing, resolved, .. }) in all {
                writeln!(f, "{receiver} {at:.1} {from:?} firing {firing:?} resolved {resolved:?}")?;
            }
        }
        Ok(())
    }
}

struct Run<'a> {
    plan: &'a Plan,
    fleet: Fleet,
    began: Instant,
    starved: Option<usize>,
    /// The paths that expire the accepted reactions.
    paths: Vec<Option<String>>,
    outcome: Outcome,
}

pub(super) fn play(plan: &Plan) -> Result<Outcome, String> {
    let config = plan.config(false, "2000-01-01T00:00:00Z");
    let fleet = match plan.members {
        1 => Fleet::standalone(plan.seed, HostSpec::new(config))?,
        count => Fleet::new(plan.seed, count as u32, &config)?,
    };
    let count = plan.reactions.len();
    let outcome = Outcome { reactions: vec![None; count], ..Outcome::default() };
    let began = fleet.world.now() + Duration::from_secs(1);
    let mut run = Run { plan, fleet, began, starved: None, paths: vec![None; count], outcome };
    run.reload(false)?;
    for second in 0..END + AFTERMATH {
        run.fleet.world.run_until(began + Duration::from_secs(second));
        for fault in &plan.faults {
            if fault.span.start == second || fault.span.end == second {
                run.switch(fault, fault.span.start == second)?;
            }
        }
        run.post(second)?;
        (0..count).try_for_each(|index| run.react(index, second))?;
    }
    for receiver in ["chat", "phone", "lead", "ops"] {
        let all = run.fleet.notifications(receiver).into_iter();
        let timed = all.map(|it| (it.at.since(began).as_secs_f64(), it)).collect();
        run.outcome.notifications.insert(receiver, timed);
    }
    Ok(run.outcome)
}

impl Run<'_> {
    fn stamp(&self, second: u64) -> String {
        self.fleet.stamp(self.began, second as f64)
    }

    fn reload(&mut self, is_rekeyed: bool) -> Result<(), String> {
        self.fleet.reload(&self.plan.config(is_rekeyed, &self.stamp(self.plan.window_until)))
    }

    /// Begins or ends a fault.
    fn switch(&mut self, fault: &Fault, begins: bool) -> Result<(), String> {
        let (host, all) = (self.fleet.host(fault.member), self.fleet.hosts().to_vec());
        let world = &mut self.fleet.world;
        match (fault.kind, begins) {
            (FaultKind::Kill, true) => world.kill(host),
            (FaultKind::PowerCut, true) => world.cut_power(host),
            (FaultKind::NewDisk, true) => {
                world.kill(host);
                world.replace_disk(host);
            }
            (FaultKind::Kill | FaultKind::PowerCut | FaultKind::NewDisk, false) => {
                world.start(host)?
            }
            (FaultKind::Blackout, true) => all.into_iter().for_each(|it| world.kill(it)),
            (FaultKind::Blackout, false) => all.into_iter().try_for_each(|it| world.start(it))?,
            (FaultKind::Partition, true) => self.fleet.cut(&[fault.member]),
            (FaultKind::Partition, false) => world.network.heal(),
            (FaultKind::Starved, _) => self.starved = begins.then_some(fault.member),
            (FaultKind::PhoneDown, _) => {
                let status = if begins { 503 } else { 200 };
                world.receivers_mut().set_behaviour("phone", Behaviour::responds(status));
            }
            (FaultKind::Reload, _) => self.reload(begins)?,
        }
        Ok(())
    }

    /// Posts the alerts that change or are due again to every member.
    fn post(&mut self, second: u64) -> Result<(), String> {
        let mut alerts = Vec::new();
        for alert in &self.plan.alerts {
            let Some(episode) = alert.episodes.iter().rfind(|it| it.start <= second) else {
                continue;
            };
            let (since, ends) = match second < episode.end {
                true => (episode.start, second + 4 * RESEND),
                false => (episode.end, episode.end),
            };
            if (second - since).is_multiple_of(RESEND) && second < episode.end + RESOLVED_FOR {
                let (name, instance) = (alert.name, &alert.instance);
                let labels = json!({"alertname": name, "instance": instance, "severity": "page"});
                let (starts, ends) = (self.stamp(episode.start), self.stamp(ends));
                alerts.push(json!({"labels": labels, "startsAt": starts, "endsAt": ends}));
            }
        }
        if second.is_multiple_of(RESEND) && !self.plan.beat_gap.contains(&second) {
            alerts.push(json!({"labels": {"alertname": "Watchdog"}}));
        }
        if alerts.is_empty() {
            return Ok(());
        }
        let (body, starved) = (Value::Array(alerts), self.starved);
        for member in (0..self.plan.members).filter(|it| Some(*it) != starved) {
            self.request(member, "POST", "/api/v2/alerts", &body)?;
        }
        Ok(())
    }

    /// Creates or expires a reaction, if that is due.
    fn react(&mut self, index: usize, second: u64) -> Result<(), String> {
        let reaction = &self.plan.reactions[index];
        if reaction.span.start == second {
            let value = &self.plan.alerts[reaction.alert].instance;
            let mut body = json!({
                "matchers": [{"name": "instance", "value": value, "isRegex": false}],
                "createdBy": "sim",
                "comment": "looking",
            });
            let (path, one, id) = if reaction.is_silence {
                body["startsAt"] = self.stamp(second).into();
                body["endsAt"] = self.stamp(reaction.span.end).into();
                ("/api/v2/silences", "/api/v2/silence", "silenceID")
            } else {
                body["duration"] = format!("{}s", reaction.span.end - second).into();
                ("/api/v2/acknowledgements", "/api/v2/acknowledgements", "acknowledgementID")
            };
            if let Some(response) = self.request(reaction.member, "POST", path, &body)? {
                let id = response[id].as_str().ok_or("the response has no ID")?;
                self.paths[index] = Some(format!("{one}/{id}"));
                self.outcome.reactions[index] = Some(reaction.span.clone());
            }
        } else if let Some(path) = self.paths[index].clone()
            && reaction.expired_at == Some(second)
            && self.request(reaction.member, "DELETE", &path, &Value::Null)?.is_some()
        {
            self.outcome.reactions[index] = Some(reaction.span.start..second);
        }
        Ok(())
    }

    /// Returns the body of the response, unless the member is down or refuses the request.
    fn request(
        &mut self,
        member: usize,
        method: &str,
        path: &str,
        body: &Value,
    ) -> Result<Option<Value>, String> {
        let host = self.fleet.host(member);
        if self.fleet.world.node(host).is_none() {
            return Ok(None);
        }
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let response = self.fleet.world.request(host, method, path, body.as_bytes())?;
        let value = serde_json::from_slice(&response.body).unwrap_or_default();
        if response.status != 200 && self.plan.faults.is_empty() {
            return Err(format!("{method} {path}: {} {value}", response.status));
        }
        Ok((response.status == 200).then_some(value))
    }
}
