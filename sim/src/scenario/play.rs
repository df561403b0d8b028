//! Runs a scenario on a target and checks the outcome.

use std::collections::{BTreeMap, BTreeSet};

use campana_core::{label::Labels, time::Timestamp};
use campana_model::{nflog::Reason, page_label::PAGE_LABEL};
use serde_json::{Value, json};

use super::{
    AlertSelector, Behaviour, Scenario, SilenceSpec, Step,
    check::{ExecutedStep, Line, Notification, Tolerance, check},
    page_names::PageNames,
    subset,
};

/// A server that a scenario runs against: a real process or a simulated one.
pub trait Target {
    /// Advances time until `to` seconds after the start.
    fn advance(&mut self, to: f64);
    /// Returns the time on the timeline.
    fn now(&self) -> f64;
    /// Returns the wall clock.
    fn wall(&self) -> Timestamp;
    /// Sends a request and returns the status and body.
    ///
    /// # Errors
    /// No response was received.
    fn request(&mut self, method: &str, path: &str, body: &[u8]) -> Result<(u16, Vec<u8>), String>;
    /// Sends a beat with these labels, and returns the status and body. `path` is its HTTP form.
    ///
    /// # Errors
    /// No response was received.
    fn beat(&mut self, path: &str, _name: &str, _labels: Labels) -> Result<(u16, Vec<u8>), String> {
        self.request("POST", path, b"")
    }
    /// Changes how a sink responds.
    fn set_behaviour(&mut self, sink: &str, behaviour: Behaviour);
    /// Replaces the configuration file. `text` still contains the sink placeholders.
    fn write_config(&mut self, text: &str);
    /// Stops the server, gracefully if `clean`, and starts it again.
    ///
    /// # Errors
    /// The server did not stop or did not start.
    fn restart(&mut self, clean: bool) -> Result<(), String>;
    /// Takes a cluster member down, or brings it back.
    ///
    /// # Errors
    /// The target has no such member, or it is already in that state.
    fn member(&mut self, number: u32, is_there: bool) -> Result<(), String> {
        let does = if is_there { "return" } else { "be lost" };
        Err(format!("member {number} cannot {does}: only the simulator has members"))
    }
    /// Advances time until only repeats can follow.
    ///
    /// # Errors
    /// The target does not support this, or that time is too far ahead.
    fn run_until_idle(&mut self) -> Result<(), String> {
        Err("only the simulator can continue until nothing new is sent".to_owned())
    }
    /// Returns the notifications that the sinks received and the errors that the server logged.
    fn outcome(&mut self) -> Outcome;
}

/// The observations of a run.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The notifications that the sinks received, in order.
    pub notifications: Vec<Notification>,
    /// Log lines of level error.
    pub errors: Vec<String>,
}

/// Runs a scenario and checks its expectations.
///
/// # Errors
/// The timeline, with each failure marked.
pub fn play(
    scenario: &Scenario,
    target: &mut impl Target,
    oracle: bool,
    tolerance: Tolerance,
) -> Result<(), Vec<Line>> {
    let mut silences = BTreeMap::new();
    let mut pages = PageNames::default();
    let mut done = Vec::new();
    for timed in scenario.steps.iter().filter(|timed| timed.audience.includes(oracle)) {
        target.advance(timed.at);
        let at = target.now();
        let result = perform(&timed.step, target, &mut silences, &mut pages);
        done.push(ExecutedStep { at, text: describe(&timed.step), failure: result.err() });
    }
    let end = scenario.end(oracle);
    target.advance(end + tolerance.late);
    if scenario.runs_until_idle
        && let Err(why) = target.run_until_idle()
    {
        let text = "continue until nothing new can be sent".to_owned();
        done.push(ExecutedStep { at: end, text, failure: Some(why) });
    }
    let mut outcome = target.outcome();
    for notification in &mut outcome.notifications {
        let bodies = notification.integrations.iter_mut().map(|(_, body)| body);
        bodies.chain([&mut notification.body]).for_each(|body| pages.replace_ids(body));
    }
    if scenario.runs_until_idle {
        let repeat = Reason::RepeatIntervalElapsed.as_str();
        outcome.notifications.retain(|it| it.at <= end || it.body["notification_reason"] != repeat);
    }
    if !scenario.may_log_errors && !oracle {
        for line in &outcome.errors {
            let failure = Some("the program logged an error".to_owned());
            done.push(ExecutedStep { at: end, text: line.clone(), failure });
        }
    }
    let expected: Vec<_> =
        scenario.expected.iter().filter(|e| e.audience.includes(oracle)).collect();
    check(&done, &expected, scenario.allows_unexpected, &outcome.notifications, tolerance).map_err(
        |mut timeline| {
            if let Some(reason) = scenario.differs_on_oracle {
                timeline.push(Line::note(end, &format!("Alertmanager differs: {reason}")));
            }
            timeline
        },
    )
}

type Ids = BTreeMap<String, String>;

fn perform(
    step: &Step,
    target: &mut impl Target,
    silences: &mut Ids,
    pages: &mut PageNames,
) -> Result<(), String> {
    match step {
        Step::Acknowledge { name, matchers, seconds } => {
            let id = acknowledge(target, name, &pages.matchers_json(matchers), *seconds)?;
            silences.insert(format!("ack {name}"), id);
        }
        Step::Escalate { matchers, receiver, author } => {
            let matchers = pages.matchers_json(matchers);
            let author = author.as_deref().unwrap_or("scenario");
            let body = json!({"matchers": matchers, "createdBy": author, "receiver": receiver});
            let id = create(target, "/api/v2/escalations", &body, "escalationID")?;
            receiver.iter().for_each(|receiver| pages.add(&id, receiver));
        }
        Step::Page { receiver, summary, author } => {
            let author = author.as_deref().unwrap_or("scenario");
            let body = json!({"receiver": receiver, "summary": summary, "createdBy": author});
            pages.add(&create(target, "/api/v2/pages", &body, "pageID")?, receiver);
        }
        Step::ResolvePages(labels) => {
            resolve_pages(target, &AlertSelector::Labels(labels.clone()), pages)?;
        }
        Step::Override { name, body } => {
            let id = create(target, "/api/v2/overrides", body, "overrideID")?;
            silences.insert(format!("override {name}"), id);
        }
        Step::EndOverride(name) => {
            let id = silences.get(&format!("override {name}")).ok_or("it was not created")?;
            request_text(target, "DELETE", &format!("/api/v2/overrides/{id}"), "", 200)?;
        }
        Step::Beat(name, labels) => {
            let pair =
                |(name, value): &(String, String)| format!("{}={}", encoded(name), encoded(value));
            let query = labels.iter().map(pair).collect::<Vec<_>>().join("&");
            let path = format!("/api/v2/heartbeats/{}?{query}", encoded(name));
            let labels = Labels::from_pairs(labels.iter().map(|(name, value)| (name, value)));
            expect_status(target.beat(&path, name, labels)?, 200)?;
        }
        Step::ExpireAcknowledgement(name) => {
            let id = silences.get(&format!("ack {name}")).ok_or("it was not created")?;
            request_text(target, "DELETE", &format!("/api/v2/acknowledgements/{id}"), "", 200)?;
        }
        Step::SetBehaviour(sink, behaviour) => target.set_behaviour(sink, behaviour.clone()),
        Step::ExpireSilence(name) => {
            let id = silences.get(name).ok_or("no silence has this name")?;
            request_text(target, "DELETE", &format!("/api/v2/silence/{id}"), "", 200)?;
        }
        Step::KillMember(member) => target.member(*member, false)?,
        Step::StartMember(member) => target.member(*member, true)?,
        Step::Routed { labels, receivers, is_inhibited } => {
            check_routes(target, labels, receivers.as_deref(), *is_inhibited)?;
        }
        Step::Metric { sample, value } => {
            let text = request_text(target, "GET", "/metrics", "", 200)?;
            let prefix = format!("{sample} ");
            let found = text.lines().find_map(|line| line.strip_prefix(&prefix));
            let found = found.ok_or("there is no such sample")?;
            if found.trim().parse() != Ok(*value) {
                return Err(format!("it is {found}"));
            }
        }
        Step::Post(alerts) => {
            let wall = target.wall();
            let body: Value = alerts.iter().map(|alert| alert.json(wall)).collect();
            request_text(target, "POST", "/api/v2/alerts", &body.to_string(), 200)?;
        }
        Step::Reload { text, succeeds } => {
            target.write_config(text);
            request_text(target, "POST", "/-/reload", "", if *succeeds { 200 } else { 500 })?;
        }
        Step::Request { method, path, body, status, json } => {
            let text = request_text(target, method, &filled(path, silences), body, *status)?;
            if !json.is_null() {
                let wanted: Value = serde_json::from_str(&filled(&json.to_string(), silences))
                    .expect("ids need no escapes");
                let found = serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))?;
                if let Some(difference) = subset::difference(&wanted, &found) {
                    return Err(difference);
                }
            }
        }
        Step::Restart { clean } => target.restart(*clean)?,
        Step::Silence(silence) => put_silence(silence, target, silences)?,
    }
    Ok(())
}

/// Percent-encodes every byte of a part of a URL.
fn encoded(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// Creates an acknowledgement and returns its ID.
fn acknowledge(
    target: &mut impl Target,
    name: &str,
    matchers: &[Value],
    seconds: Option<f64>,
) -> Result<String, String> {
    let mut body = json!({"matchers": matchers, "createdBy": "scenario", "comment": name});
    if let Some(seconds) = seconds {
        body["duration"] = format!("{:.0}ms", seconds * 1e3).into();
    }
    create(target, "/api/v2/acknowledgements", &body, "acknowledgementID")
}

/// Posts a body, and returns the ID that the response has under `key`.
fn create(target: &mut impl Target, path: &str, body: &Value, key: &str) -> Result<String, String> {
    let text = request_text(target, "POST", path, &body.to_string(), 200)?;
    let response: Value = serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))?;
    response[key].as_str().map(str::to_owned).ok_or(text)
}

/// Resolves the open pages with a selected alert.
fn resolve_pages(
    target: &mut impl Target,
    selector: &AlertSelector,
    pages: &PageNames,
) -> Result<(), String> {
    let text = request_text(target, "GET", "/api/v2/alerts", "", 200)?;
    let alerts: Vec<Value> = serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))?;
    let selected = alerts.iter().filter(|alert| selector.is(&pages.named(alert)));
    let ids =
        BTreeSet::from_iter(selected.filter_map(|alert| alert["labels"][PAGE_LABEL].as_str()));
    if ids.is_empty() {
        return Err("no such page is open".to_owned());
    }
    for id in ids {
        request_text(target, "DELETE", &format!("/api/v2/pages/{id}"), "", 200)?;
    }
    Ok(())
}

fn put_silence(
    silence: &SilenceSpec,
    target: &mut impl Target,
    silences: &mut Ids,
) -> Result<(), String> {
    let id = silences.get(&silence.name).map(String::as_str);
    let body = silence.json(target.wall(), id).to_string();
    let text = request_text(target, "POST", "/api/v2/silences", &body, 200)?;
    let response: Value = serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))?;
    let id = response["silenceID"].as_str().ok_or("no silenceID in the answer")?;
    silences.insert(silence.name.clone(), id.to_owned());
    Ok(())
}

/// Checks an alert's receivers and whether it is inhibited.
fn check_routes(
    target: &mut impl Target,
    labels: &[(String, String)],
    receivers: Option<&[String]>,
    is_inhibited: bool,
) -> Result<(), String> {
    let text = request_text(target, "GET", "/api/v2/alerts", "", 200)?;
    let alerts: Vec<Value> = serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))?;
    let wanted: BTreeMap<&str, &str> = labels.iter().map(|(n, v)| (&**n, &**v)).collect();
    let found = alerts.iter().find(|alert| alert["labels"] == serde_json::json!(wanted));
    let found = found.ok_or("there is no such alert")?;
    let texts = |list: &Value, key: &str| -> Vec<String> {
        let items = list.as_array().into_iter().flatten();
        let texts = items.filter_map(|it| if key.is_empty() { it } else { &it[key] }.as_str());
        let mut texts: Vec<String> = texts.map(str::to_owned).collect();
        texts.sort();
        texts.dedup();
        texts
    };
    if let Some(receivers) = receivers {
        let goes = texts(&found["receivers"], "name");
        let mut wanted = receivers.to_vec();
        wanted.sort();
        wanted.dedup();
        if goes != wanted {
            return Err(format!("it is routed to {}", goes.join(", ")));
        }
    }
    let by = texts(&found["status"]["inhibitedBy"], "");
    match (is_inhibited, by.is_empty()) {
        (true, true) => Err("nothing inhibits it".to_owned()),
        (false, false) => {
            let source = alerts.iter().find(|it| it["fingerprint"] == *by[0]);
            let source = source.map(super::key_of).unwrap_or_default();
            Err(format!("it is inhibited by {source}"))
        }
        _ => Ok(()),
    }
}

fn request_text(
    target: &mut impl Target,
    method: &str,
    path: &str,
    body: &str,
    status: u16,
) -> Result<String, String> {
    expect_status(target.request(method, path, body.as_bytes())?, status)
}

/// Returns the body of a response that has this status.
fn expect_status((found, response): (u16, Vec<u8>), status: u16) -> Result<String, String> {
    let text = String::from_utf8_lossy(&response).into_owned();
    if found == status { Ok(text) } else { Err(format!("status {found}, not {status}: {text}")) }
}

fn filled(text: &str, silences: &Ids) -> String {
    silences
        .iter()
        .fold(text.to_owned(), |text, (name, id)| text.replace(&format!("{{{name}}}"), id))
}

fn describe(step: &Step) -> String {
    match step {
        Step::Acknowledge { name, .. } => format!("acknowledge {name}"),
        Step::Escalate { receiver: Some(receiver), .. } => format!("escalate to {receiver}"),
        Step::Escalate { receiver: None, .. } => "escalate".to_owned(),
        Step::Page { receiver, .. } => format!("page {receiver}"),
        Step::ResolvePages(labels) => {
            format!("resolve the page {}", AlertSelector::Labels(labels.clone()))
        }
        Step::Override { name, .. } => format!("override {name}"),
        Step::EndOverride(name) => format!("end override {name}"),
        Step::Beat(name, labels) => {
            labels.iter().fold(format!("beat {name}"), |text, (_, value)| format!("{text} {value}"))
        }
        Step::ExpireAcknowledgement(name) => format!("expire acknowledgement {name}"),
        Step::SetBehaviour(sink, Behaviour::Responds(200)) => format!("{sink} works"),
        Step::SetBehaviour(sink, Behaviour::Responds(status)) => {
            format!("{sink} responds with {status}")
        }
        Step::SetBehaviour(sink, behaviour) => format!("{sink}: {behaviour:?}"),
        Step::ExpireSilence(name) => format!("expire silence {name}"),
        Step::KillMember(member) => format!("take down member {member}"),
        Step::StartMember(member) => format!("bring back member {member}"),
        Step::Routed { labels, receivers, is_inhibited } => {
            let key = super::expect::key(labels.iter().map(|(name, value)| (&**name, &**value)));
            let inhibited = if *is_inhibited { " and is inhibited" } else { "" };
            match receivers {
                Some(receivers) => {
                    format!("{key} is routed to {}{inhibited}", receivers.join(", "))
                }
                None => format!("{key} is inhibited"),
            }
        }
        Step::Metric { sample, value } => format!("{sample} must be {value}"),
        Step::Post(alerts) => {
            let keys: Vec<String> = alerts
                .iter()
                .map(|alert| alert.key() + if alert.is_resolved() { " (resolved)" } else { "" })
                .collect();
            format!("post {}", keys.join(", "))
        }
        Step::Reload { succeeds: true, .. } => "reload".into(),
        Step::Reload { succeeds: false, .. } => "reload an invalid file".into(),
        Step::Request { method, path, .. } => format!("{method} {path}"),
        Step::Restart { clean: true } => "restart".into(),
        Step::Restart { clean: false } => "kill and restart".into(),
        Step::Silence(silence) => format!("silence {}", silence.name),
    }
}
