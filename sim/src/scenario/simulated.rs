//! Runs scenarios in the simulator, on virtual time with nanosecond precision.

use std::{collections::BTreeMap, fmt::Write as _, ops::Range, time::Duration};

use campana_base::event::{Event, Format};
use campana_client::{Secret, secret::TemplateUrl};
use campana_config::{Config, Receiver};
use campana_core::{
    engine::Request, id::AlertId, label::Labels, simulation::replace_integrations, time::Timestamp,
};
use campana_integrations::{Kind, WebhookConfig};
use campana_model::page_label::PAGE_LABEL;
use campana_snapshot::View;
use serde_json::Value;

use super::{
    AlertSelector, Behaviour, Expected, Scenario,
    check::{Line, Notification, Tolerance, show},
    coverage::Coverage,
    idle,
    page_names::PageNames,
    play::{Outcome, Target, play},
    time::{duration_text, rfc3339_text},
};
use crate::{Clock, HostId, HostSpec, Received, World};

/// The downtime of a restart.
const DOWNTIME: Duration = Duration::from_millis(200);
/// The time that a cluster gets to settle before the scenario begins.
const SETTLE_TIME: Duration = Duration::from_secs(60);
/// The maximum number of missing notifications that are diagnosed.
const REASONS_MAX: usize = 5;
/// How often a test waits for pending notifications. One can lead to the next.
const WAITS_MAX: usize = 8;
/// How often coverage is observed. Time intervals change at whole minutes.
const OBSERVATION: Duration = Duration::from_secs(60);

/// Runs a scenario twice. It must pass, and both runs must be identical.
///
/// # Errors
/// The marked timeline with the log, or the first difference between the runs.
pub fn run(scenario: &Scenario) -> Result<(), String> {
    let first = once(scenario)?;
    let second = once(scenario)?;
    if first.trace().digest() == second.trace().digest() {
        return Ok(());
    }
    let pairs = first.trace().lines().iter().zip(second.trace().lines());
    let differ = pairs.into_iter().find(|(a, b)| a != b);
    Err(format!("two runs of the same seed differ, first here: {differ:?}"))
}

fn once(scenario: &Scenario) -> Result<World, String> {
    let mut target = Simulated::begin(scenario)?;
    target.world.keep_trace_lines();
    match play(scenario, &mut target, false, Tolerance::NONE) {
        Ok(()) => Ok(target.world),
        Err(timeline) => Err(format!("{}\nlog:\n{}", show(&timeline), target.log())),
    }
}

/// Runs a scenario with each seed, which decides the jitter of retries. A scenario that fails here
/// fails now and then on a real server, whose seed is random.
///
/// # Errors
/// The first failing seed, with its marked timeline.
pub fn run_with_seeds(scenario: &Scenario, seeds: Range<u64>) -> Result<(), String> {
    for seed in seeds {
        let mut target = Simulated::with_seed(scenario, seed)?;
        play(scenario, &mut target, false, Tolerance::NONE)
            .map_err(|timeline| format!("seed {seed}:\n{}", show(&timeline)))?;
    }
    Ok(())
}

/// Runs a scenario, and diagnoses why expected notifications are missing.
///
/// # Errors
/// The marked timeline; a single line if the scenario cannot start.
pub fn test(scenario: &Scenario) -> Result<(), String> {
    test_covering(scenario, None)
}

/// As [`test()`], and adds what the scenario reaches to `coverage`.
///
/// # Errors
/// As [`test()`].
pub fn test_covering(
    scenario: &Scenario,
    mut coverage: Option<&mut Coverage>,
) -> Result<(), String> {
    let mut target = Simulated::begin(scenario)?;
    target.coverage = coverage.as_deref_mut().map(std::mem::take);
    let played = play(scenario, &mut target, false, Tolerance::NONE);
    if let Some(coverage) = coverage {
        *coverage = target.coverage.take().unwrap_or_default();
        target.accepted().iter().for_each(|notice| coverage.notified(scenario, &notice.sink));
    }
    target.check_templates(scenario)?;
    let Err(mut timeline) = played else { return target.check_integrations() };
    let missing = |line: &&mut Line| line.mark.as_deref() == Some("MISSING");
    for line in timeline.iter_mut().filter(missing).take(REASONS_MAX) {
        let is = |it: &&Expected| line.text == it.text();
        if let Some(expected) = scenario.expected.iter().find(is)
            && let Some(why) = why_not(scenario, expected)
        {
            line.mark = Some(format!("MISSING: {why}"));
        }
    }
    Err(show(&timeline))
}

/// Runs a scenario and returns its notifications, in order of time.
///
/// # Errors
/// The scenario cannot start, or a template file is missing.
pub fn notifications(scenario: &Scenario) -> Result<Vec<Notification>, String> {
    let mut target = Simulated::begin(scenario)?;
    // Failed expectations do not matter here: the caller inspects the notifications.
    drop(play(scenario, &mut target, false, Tolerance::NONE));
    target.check_templates(scenario)?;
    Ok(target.outcome().notifications)
}

/// Replays the scenario until a missing notification was due, and queries the server about the
/// alert at that time.
fn why_not(scenario: &Scenario, expected: &Expected) -> Option<String> {
    let named = expected.content.selectors().next()?;
    let mut before = scenario.clone();
    let until = expected.window.to.min(scenario.end(false));
    before.steps.retain(|timed| timed.at <= until);
    before.expected.clear();
    before.runs_until_idle = false;
    before.until = Some(until);
    let mut target = Simulated::begin(&before).ok()?;
    // These steps have already been checked.
    drop(play(&before, &mut target, false, Tolerance::NONE));
    let alerts = target.json("/api/v2/alerts")?;
    let alerts = alerts.as_array()?;
    let view = target.world.node(target.host())?.snapshot().view();
    let Some(alert) = meant(&view, alerts, named, &expected.sink) else {
        return Some(format!("{named} is not firing at that time"));
    };
    let names = |list: &Value| -> Vec<String> {
        let texts = list.as_array().into_iter().flatten();
        texts.filter_map(|it| it["name"].as_str().or(it.as_str())).map(str::to_owned).collect()
    };
    let receivers = names(&alert["receivers"]);
    let (labels, now) = (labels_of(alert), target.wall());
    let (id, entry) = view.alerts.iter().find(|(_, it)| it.alert.labels == labels)?;
    if let Some(window) = view.config.muting_windows(&labels, now).next() {
        return Some(format!("{named} is muted by the maintenance window {}", window.name));
    }
    let is_empty = |receiver: &Receiver| receiver.integrations.is_empty();
    if view.config.receiver(&expected.sink).is_some_and(is_empty) {
        let sink = &expected.sink;
        return Some(match view.roster().first_channel(sink, now) {
            Some(channel) => format!(
                "{sink} sends nothing itself, and pages {channel} at that time; expect that \
                 receiver, or a `person:`"
            ),
            None => format!("{sink} has no integrations"),
        });
    }
    if let Some(acknowledgement) = view.acknowledgement(entry, now) {
        return Some(format!("{named} is acknowledged by {}", acknowledgement.comment));
    }
    let steps = view.steps_to(&expected.sink, (AlertId(id), entry), now);
    let is_step = !steps.is_empty();
    // A step that is due has another cause, even if a later step or round has the same receiver.
    if let Some(step) = steps.first().filter(|step| step.due_at > now) {
        let wait = duration_text(step.due_at.since(now).as_secs_f64().round());
        return Some(format!("its escalation step is due {wait} later"));
    }
    if !is_step && !receivers.contains(&expected.sink) {
        let describe = |name: &String| match view.roster().first_channel(name, now) {
            Some(channel) => format!("{name} (on call: {channel})"),
            None => name.clone(),
        };
        let receivers: Vec<_> = receivers.iter().map(describe).collect();
        return Some(format!("{named} is routed to {}", receivers.join(", ")));
    }
    let status = &alert["status"];
    if let Some(id) = names(&status["silencedBy"]).first() {
        let silence = target.json(&format!("/api/v2/silence/{id}"))?;
        return Some(format!("{named} is silenced by {}", silence["comment"].as_str()?));
    }
    if let Some(by) = names(&status["inhibitedBy"]).first() {
        let source = alerts.iter().find(|alert| alert["fingerprint"] == **by)?;
        return Some(format!("{named} is inhibited by {}", super::key_of(source)));
    }
    let id = alert["fingerprint"].as_str()?;
    let explained = target.json(&format!("/api/v2/alerts/{id}/explain"))?;
    let routes = explained["routes"].as_array()?;
    let muted: Vec<String> = routes
        .iter()
        .filter(|route| route["receiver"] == *expected.sink)
        .flat_map(|route| names(&route["mutedBy"]))
        .collect();
    if !muted.is_empty() {
        return Some(format!("its route is muted by {}", muted.join(", ")));
    }
    let decisions = explained["decisions"].as_array()?;
    let last = decisions.iter().find(|it| it["receiver"] == *expected.sink);
    Some(match last {
        Some(last) => {
            let at = last["at"].as_str()?;
            format!("{} at {at}: {}", last["what"].as_str()?, last["detail"].as_str()?)
        }
        None => "its group has not been flushed yet".to_owned(),
    })
}

/// Returns the alert that an expectation for a `sink` means. A name fits both an original and its
/// copies in pages by hand.
fn meant<'a>(
    view: &View,
    alerts: &'a [Value],
    selector: &AlertSelector,
    sink: &str,
) -> Option<&'a Value> {
    let mut pages = PageNames::default();
    view.hand_pages().iter().for_each(|page| pages.add(&page.id, &page.receiver));
    let rank = |alert: &&Value| {
        let page_id = alert["labels"][PAGE_LABEL].as_str();
        let route = page_id.map(|id| view.config.tree.page_route(id));
        (!view.config.recipients(route).can_notify(sink), page_id.is_some())
    };
    alerts.iter().filter(|alert| selector.is(&pages.named(alert))).min_by_key(rank)
}

/// Replaces every integration with a webhook, using one simulated server per receiver.
fn to_servers(config: Config) -> Config {
    let mut config = replace_integrations(config, |receiver, integration| {
        let send_resolved = integration.send_resolved;
        let path = format!("{}/{}", integration.name, integration.index);
        let url = TemplateUrl(Secret::new(format!("http://{}/{path}", server(receiver))));
        Kind::Webhook(Box::new(WebhookConfig { send_resolved, url, ..WebhookConfig::default() }))
    });
    // The template files of the configuration are not on the simulated disk.
    config.templates.get_or_insert_with(campana_template::Set::with_defaults);
    config
}

/// Returns the host name of a receiver's server. It is hex-encoded, because receiver names may
/// contain any character.
fn server(receiver: &str) -> String {
    receiver.bytes().fold("receiver-".to_owned(), |mut name, byte| {
        write!(name, "{byte:02x}").expect("writing to a string cannot fail");
        name
    })
}

fn url(server: &str) -> String {
    format!("http://{server}/hook")
}

/// A world with one host, or with a cluster.
#[derive(Debug)]
struct Simulated {
    world: World,
    hosts: Vec<HostId>,
    sinks: Vec<String>,
    sinks_are_receivers: bool,
    /// Whether the test has changed the behaviour of a receiver.
    has_had_outage: bool,
    /// The simulated time at which the scenario began.
    begun: Duration,
    coverage: Option<Coverage>,
    checks_notifications: bool,
    /// The last post of each alert that a member has missed while it was down, by its labels.
    missed: BTreeMap<HostId, BTreeMap<String, Value>>,
}

impl Simulated {
    fn begin(scenario: &Scenario) -> Result<Self, String> {
        Self::with_seed(scenario, 1)
    }

    fn with_seed(scenario: &Scenario, seed: u64) -> Result<Self, String> {
        let mut world = World::new(seed);
        let begun = if scenario.members > 1 { SETTLE_TIME } else { Duration::ZERO };
        let mut hosts = Vec::new();
        let config = Scenario::render(&scenario.config, url);
        for member in 0..scenario.members {
            let mut spec = match scenario.members {
                1 => HostSpec::new(config.clone()),
                _ => HostSpec::in_cluster(
                    config.clone(),
                    (0..scenario.members).filter(|peer| *peer != member),
                ),
            };
            spec.flags.extend_from_slice(&scenario.flags);
            spec.asserts = !scenario.sinks_are_receivers;
            spec.local_zone = scenario.local_zone.clone();
            spec.heartbeats.clone_from(&scenario.heartbeats);
            if let Some(begins) = scenario.begins {
                spec.clock = Clock::showing(begins, begun);
            }
            if scenario.sinks_are_receivers {
                spec.adapt = to_servers;
                spec.originals = scenario.setups.iter().map(|it| it.config.clone()).collect();
            }
            hosts.push(world.add_host(spec)?);
        }
        world.run_for(begun);
        let sinks_are_receivers = scenario.sinks_are_receivers;
        let sinks = scenario.sinks();
        let checks_notifications = !scenario.expected.is_empty() || !scenario.allows_unexpected;
        let (coverage, missed) = Default::default();
        Ok(Self {
            world,
            hosts,
            has_had_outage: false,
            sinks,
            sinks_are_receivers,
            begun,
            coverage,
            checks_notifications,
            missed,
        })
    }

    /// Keeps the alerts of a post for the members that are down. In a configuration test they fire
    /// until they are resolved, so their sender posts them again.
    fn note_missed(&mut self, body: &[u8]) {
        let (now, alerts) = (rfc3339_text(self.wall()), serde_json::from_slice::<Vec<Value>>(body));
        for host in self.hosts.iter().filter(|it| self.world.node(**it).is_none()) {
            for mut alert in alerts.iter().flatten().cloned() {
                if alert["startsAt"].is_null() {
                    alert["startsAt"] = now.clone().into();
                }
                self.missed.entry(*host).or_default().insert(alert["labels"].to_string(), alert);
            }
        }
    }

    /// Starts a member, and posts it the alerts that it has missed.
    fn bring_back(&mut self, host: HostId) -> Result<(), String> {
        self.world.start(host)?;
        if let Some(missed) = self.missed.remove(&host) {
            let body = Value::from_iter(missed.into_values()).to_string();
            self.world.request(host, "POST", "/api/v2/alerts", body.as_bytes())?;
        }
        Ok(())
    }

    /// Returns the first member that runs.
    fn host(&self) -> HostId {
        let runs = |host: &&HostId| self.world.node(**host).is_some();
        self.hosts.iter().find(runs).copied().unwrap_or(self.hosts[0])
    }

    /// Fails if a notification needed a template that may be in a file which was not found.
    fn check_templates(&self, scenario: &Scenario) -> Result<(), String> {
        let mut unmatched = scenario.setups.iter().flat_map(|it| &it.unmatched_globs);
        let Some(pattern) = unmatched.next() else { return Ok(()) };
        match self.hosts.iter().find_map(|host| self.world.undefined_template(*host)) {
            Some(error) => Err(format!(
                "cannot check a notification: {error}\nno file matches {pattern}; name the \
                 template files with `templates:` in the test file"
            )),
            None => Ok(()),
        }
    }

    /// Fails if a receiver counts as notified although one of its integrations could not render or
    /// address that group's notification.
    fn check_integrations(&mut self) -> Result<(), String> {
        let accepted = self.accepted();
        for (_, event) in self.hosts.iter().flat_map(|host| self.world.log(*host)) {
            let Event::NotifyFailed { group_key, err, .. } = event else { continue };
            let is_own = |it: &&str| it.contains("unrecoverable") && !it.contains("status code");
            for error in err.lines().filter(is_own) {
                let is_notified = |it: &Notification| {
                    it.body["groupKey"] == **group_key
                        && error.starts_with(&format!("{}/", it.sink))
                };
                if accepted.iter().any(is_notified) {
                    return Err(format!("{error}  <-- ONE INTEGRATION WAS NOT NOTIFIED"));
                }
            }
        }
        Ok(())
    }

    fn json(&mut self, path: &str) -> Option<Value> {
        let (_, body) = self.request("GET", path, b"").ok()?;
        serde_json::from_slice(&body).ok()
    }

    fn log(&self) -> String {
        let mut text = String::new();
        let events: &[(Timestamp, Event)] = self.world.log(self.host());
        for (wall, event) in events {
            event.write_line(*wall, Format::Logfmt, &mut text);
            text.truncate(text.trim_end().len());
            text.push('\n');
        }
        text
    }

    /// Returns the notifications that the configuration's receivers accepted. A notification that
    /// several integrations of one receiver accepted counts once, at the earliest time.
    fn accepted(&self) -> Vec<Notification> {
        let mut received: Vec<(&str, &Received)> = Vec::new();
        for name in self.world.receivers().names() {
            let taken = self.world.receivers().received(name).iter();
            let taken = taken.filter(|it| (200..300).contains(&it.status));
            received.extend(taken.map(|it| (&*it.path, it)));
        }
        received.sort_by_key(|(_, it)| it.at);
        let mut accepted: Vec<Notification> = Vec::new();
        for (path, received) in received {
            let (kind, index) = path.trim_start_matches('/').split_once('/').unwrap_or_default();
            let id = format!("{kind}[{index}]");
            let notice = self.notice(received, "");
            let sink = campana_template::unquote_meta(
                notice.body["receiver"].as_str().unwrap_or_default(),
            );
            let same = accepted.iter_mut().rev().find(|known| {
                known.sink == sink
                    && known.body["groupKey"] == notice.body["groupKey"]
                    && known.integrations.iter().all(|(other, _)| *other != id)
                    && is_same(&known.body, &notice.body)
            });
            let integration = (id, notice.body.clone());
            match same {
                Some(known) => {
                    known.integrations.push(integration);
                    // An integration without `send_resolved` gets fewer alerts.
                    if count(&known.body) < count(&notice.body) {
                        known.body = notice.body;
                    }
                }
                None => {
                    accepted.push(Notification { sink, integrations: vec![integration], ..notice })
                }
            }
        }
        accepted
    }

    fn notices(&self, sink: &str) -> Vec<Notification> {
        let received = self.world.receivers().received(sink).iter();
        received.map(|received| self.notice(received, sink)).collect()
    }

    fn notice(&self, received: &Received, sink: &str) -> Notification {
        Notification {
            at: (self.world.age_at(received.at).saturating_sub(self.begun)).as_secs_f64(),
            sink: sink.to_owned(),
            body: serde_json::from_slice(&received.body).unwrap_or(Value::Null),
            status: received.status,
            integrations: Vec::new(),
        }
    }
}

fn count(body: &Value) -> usize {
    body["alerts"].as_array().map_or(0, Vec::len)
}

/// Returns whether two bodies have the same alerts. Resolved alerts are ignored if one body has
/// none.
fn is_same(a: &Value, b: &Value) -> bool {
    let fingerprints = |body: &Value, status: &str| -> Vec<String> {
        let alerts = body["alerts"].as_array().into_iter().flatten();
        let alerts = alerts.filter(|alert| alert["status"] == status);
        alerts.map(|alert| alert["fingerprint"].to_string()).collect()
    };
    let (ended_a, ended_b) = (fingerprints(a, "resolved"), fingerprints(b, "resolved"));
    fingerprints(a, "firing") == fingerprints(b, "firing")
        && (ended_a == ended_b || ended_a.is_empty() || ended_b.is_empty())
}

impl Target for Simulated {
    fn advance(&mut self, to: f64) {
        let to = self.begun + Duration::from_secs_f64(to);
        loop {
            let (host, left) = (self.host(), to.saturating_sub(self.world.age()));
            let Some(coverage) = &mut self.coverage else { return self.world.run_for(left) };
            if let Some(node) = self.world.node(host) {
                coverage.observe(
                    &node.snapshot().view(),
                    self.world.wall(host),
                    self.checks_notifications,
                );
            }
            self.world.run_for(left.min(OBSERVATION));
            if left.is_zero() {
                return;
            }
        }
    }

    fn now(&self) -> f64 {
        (self.world.age() - self.begun).as_secs_f64()
    }

    fn wall(&self) -> Timestamp {
        self.world.wall(self.host())
    }

    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let runs: Vec<HostId> =
            self.hosts.iter().filter(|host| self.world.node(**host).is_some()).copied().collect();
        let first = runs.first().ok_or("no cluster member is running")?;
        let response = self.world.request(*first, method, path, body)?;
        // Prometheus posts its alerts to every member, and an operator reloads all of them.
        if method == "POST" && matches!(path, "/api/v2/alerts" | "/-/reload") {
            for host in &runs[1..] {
                self.world.request(*host, method, path, body)?;
            }
        }
        if method == "POST" && path == "/api/v2/alerts" && self.sinks_are_receivers {
            self.note_missed(body);
        }
        Ok((response.status, response.body))
    }

    /// Bypasses HTTP if a request would need the heartbeat's `success_text`.
    fn beat(&mut self, path: &str, name: &str, labels: Labels) -> Result<(u16, Vec<u8>), String> {
        let running = self.hosts.iter().find_map(|host| Some((*host, self.world.node(*host)?)));
        let (first, node) = running.ok_or("no cluster member is running")?;
        let view = node.snapshot().view();
        let mut heartbeats = view.heartbeats().iter().map(|status| &status.heartbeat);
        if !heartbeats.any(|heartbeat| *heartbeat.name == *name && heartbeat.has_success_text()) {
            return self.request("POST", path, b"");
        }
        let response =
            self.world.post_as(first, path, Request::Beat { name: name.into(), labels })?;
        Ok((response.status, response.body))
    }

    fn set_behaviour(&mut self, sink: &str, behaviour: Behaviour) {
        use crate::Behaviour as Sim;
        self.has_had_outage = true;
        let behaviour = match behaviour {
            Behaviour::Responds(status) => Sim::responds(status),
            Behaviour::RespondsAfter(after) => {
                Sim::Responds { status: 200, headers: Vec::new(), after }
            }
            Behaviour::RetryAfter(status, seconds) => Sim::Responds {
                status,
                headers: vec![("retry-after".to_owned(), seconds.to_string())],
                after: Duration::ZERO,
            },
            Behaviour::Hangs => Sim::Hangs,
            Behaviour::Refuses => Sim::Refuses,
        };
        let name = if self.sinks_are_receivers { server(sink) } else { sink.to_owned() };
        self.world.receivers_mut().set_behaviour(&name, behaviour);
    }

    fn write_config(&mut self, text: &str) {
        let text = Scenario::render(text, url);
        self.hosts.iter().for_each(|host| self.world.write_config(*host, &text));
    }

    fn restart(&mut self, clean: bool) -> Result<(), String> {
        let host = self.host();
        if clean {
            self.world.stop(host)?;
        } else {
            self.world.kill(host);
        }
        self.world.run_for(DOWNTIME);
        self.world.start(host)
    }

    fn member(&mut self, number: u32, is_there: bool) -> Result<(), String> {
        let place = number.checked_sub(1).and_then(|place| self.hosts.get(place as usize));
        let host = *place.ok_or_else(|| format!("there is no member {number}"))?;
        match (is_there, self.world.node(host).is_some()) {
            (true, false) => self.bring_back(host),
            (false, true) => {
                self.world.kill(host);
                Ok(())
            }
            (true, true) => Err(format!("member {number} is already running")),
            (false, false) => Err(format!("member {number} is already down")),
        }
    }

    fn run_until_idle(&mut self) -> Result<(), String> {
        for _ in 0..WAITS_MAX {
            let mut waits = Vec::new();
            for node in self.hosts.iter().filter_map(|host| self.world.node(*host)) {
                let mut view = (*node.snapshot().view()).clone();
                // A view has the time of the node's last turn.
                let passed = self.wall().since(view.at.wall);
                view.at.wall = view.at.wall + passed;
                view.at.instant = view.at.instant + passed;
                waits.extend(idle::next_wait(
                    &view,
                    node.alerts_of_old_pages(),
                    self.has_had_outage,
                )?);
            }
            let Some(longest) = waits.iter().map(|wait| wait.duration).max() else { break };
            let delivered = self.accepted().len();
            self.advance(self.now() + longest.as_secs_f64());
            // Whatever is still pending is for receivers that stay down.
            if waits.iter().all(|wait| wait.is_unmuted) && self.accepted().len() == delivered {
                break;
            }
        }
        Ok(())
    }

    fn outcome(&mut self) -> Outcome {
        let mut notices = if self.sinks_are_receivers {
            self.accepted()
        } else {
            self.sinks.iter().flat_map(|sink| self.notices(sink)).collect()
        };
        notices.sort_by(|a, b| a.at.total_cmp(&b.at));
        Outcome { notifications: notices, errors: self.world.errors() }
    }
}

/// Returns the labels of an alert of a webhook's body.
pub fn labels_of(alert: &Value) -> Labels {
    let labels = alert["labels"].as_object().into_iter().flatten();
    Labels::from_pairs(labels.map(|(name, value)| (&**name, value.as_str().unwrap_or_default())))
}
