//! The `receiver` commands: receiver health and test notifications.

mod offline;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use campana_client::http::Auth;
use campana_config::Config;
use campana_core::{
    label::Labels,
    time::{Timestamp, duration::format_prometheus, rfc3339::parse_api},
};
use campana_host::trust;
use campana_model::on_call::Overrides;
use campana_web::api;
use serde::{Deserialize, Serialize};

use crate::{
    client::{Client, Query},
    configuration,
    model::to_json,
    schedule,
    server::connect,
    session::{Failure, OutputFormat, Session, now, print},
    tabs::{align, row},
};

/// How many receivers are tested at a time. A test occupies one of the eight request threads of
/// `campana-std`, which have to accept alerts meanwhile.
const CONCURRENCY: usize = 2;

/// The name of an integration that is not known.
const UNKNOWN: &str = "*";

/// Why a receiver is not tested offline. Only a server stores the token that replaces a used one.
const SPENDS_REFRESH_TOKEN: &str = "cannot test this receiver without a server, because that could \
    invalidate its OAuth2 refresh token; start the server, and test it without --config.file";

#[derive(Deserialize)]
struct Name {
    name: String,
}

/// The health of an integration, as the server reports it.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Health {
    receiver: String,
    integration: String,
    state: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    failing_since: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_failed_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_error: Option<String>,
    waiting: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    waiting_since: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    refused_pages: Vec<RefusedPage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    paused_until: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delivered_at: Option<String>,
    delivered_in_last_day: u64,
}

/// An old page that a working integration refuses.
#[derive(Deserialize, Serialize)]
struct RefusedPage {
    alert: String,
    error: String,
}

/// The result of testing one integration.
#[derive(Deserialize, Serialize)]
struct IntegrationTestReport {
    integration: String,
    firing: NotificationTestReport,
    resolved: Option<NotificationTestReport>,
}

/// The result of one test notification.
#[derive(Deserialize, Serialize)]
struct NotificationTestReport {
    delivered: bool,
    attempts: u32,
    milliseconds: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Shows the health of the receivers, each with the channel that its `on_call` key selects.
pub(crate) fn show(session: &Session) -> Result<(), Failure> {
    let client = connect(session)?;
    let mut all: Vec<Health> = client.get("/receivers/health")?.json("GET /receivers/health")?;
    let mut wanted = Vec::new();
    for name in session.values() {
        let senders = [vec![name.clone()], schedule::selected(&client, name)?].concat();
        if !all.iter().any(|health| senders.contains(&health.receiver)) {
            let known: Vec<&str> = all.iter().map(|it| &*it.receiver).collect();
            return Err(format!(
                "no route uses the receiver {name:?}; receivers in use: {}",
                known.join(", ")
            ));
        }
        wanted.extend(senders);
    }
    all.retain(|it| wanted.is_empty() || wanted.contains(&it.receiver));
    if session.output_format() == OutputFormat::Json {
        return print(&(to_json(&all) + "\n"));
    }
    let now = now();
    let lines: String = all.iter().map(|it| it.line(now)).collect();
    print(&align(&lines))
}

impl Health {
    fn line(&self, now: Timestamp) -> String {
        let elapsed = |time: &Option<String>| {
            let at = parse_api(time.as_deref()?).ok()?.at;
            Some(format_prometheus(core::time::Duration::from_secs(now.since(at).as_secs())))
        };
        let mut more = Vec::new();
        if let Some(span) = elapsed(&self.failing_since) {
            let error = self.error.as_deref().unwrap_or_default().trim_end();
            more.push(format!("for {span}: {error}"));
        }
        if let Some(span) = elapsed(&self.test_failed_at) {
            let error = self.test_error.as_deref().unwrap_or_default().trim_end();
            more.push(format!("a test FAILED {span} ago: {error}"));
        }
        if let Some(until) = &self.paused_until {
            more.push(format!("rate limited until {until}"));
        }
        match (self.waiting, elapsed(&self.waiting_since)) {
            (0, _) | (_, None) => {}
            (1, Some(span)) => more.push(format!("1 group pending for {span}")),
            (count, Some(span)) => {
                more.push(format!("{count} groups pending, the oldest for {span}"))
            }
        }
        match elapsed(&self.delivered_at) {
            Some(span) => {
                let count = self.delivered_in_last_day;
                more.push(format!("{count} delivered in 24h, last {span} ago"));
            }
            None => more.push("nothing delivered yet".to_owned()),
        }
        let state = if self.state == "fails" { "FAILS" } else { &self.state };
        let mut lines = row(&[&self.receiver, &self.integration, state, &more.join("; ")]);
        for RefusedPage { alert, error } in &self.refused_pages {
            let text = format!("refuses the resolved alert {alert}: {}", error.trim_end());
            lines += &row(&["", "", "", &text]);
        }
        lines
    }
}

/// Where tests run: on a server, or in this process with a configuration file.
enum Tester {
    Server(Client),
    Local(Arc<Config>),
}

impl Tester {
    fn new(session: &Session) -> Result<Self, Failure> {
        if session.optional("config.file").is_none() {
            if session.optional(configuration::EXTENSIONS_FILE).is_some() {
                return Err("--config.extensions-file needs --config.file".to_owned());
            }
            return connect(session)
                .map(|it| Self::Server(it.with_default_timeout(session, TEST_TIMEOUT)));
        }
        let settings = configuration::settings(session, &[configuration::EXPAND_ENV])?;
        let config = configuration::load_with(session, settings)?;
        let files = trust::check_and_read_files(&config.needs(), |_| ())?;
        let config = config.complete(&files).map_err(|e| e.to_string())?;
        Ok(Self::Local(Arc::new(config)))
    }

    fn receivers(&self) -> Result<Vec<String>, Failure> {
        match self {
            Self::Server(client) => {
                let all: Vec<Name> = client.get("/receivers")?.json("GET /receivers")?;
                Ok(all.into_iter().map(|receiver| receiver.name).collect())
            }
            Self::Local(config) => {
                Ok(config.receivers.iter().map(|receiver| receiver.name.to_string()).collect())
            }
        }
    }

    /// Returns the receivers that the `on_call` key of a receiver selects now.
    fn selected(&self, name: &str) -> Result<Vec<String>, Failure> {
        match self {
            Self::Server(client) => schedule::selected(client, name),
            Self::Local(config) => {
                let overrides = Overrides::default();
                Ok(config
                    .roster(&overrides)
                    .selected(name, now())
                    .map(|it| it.to_string())
                    .collect())
            }
        }
    }

    /// Tests every receiver. If a test cannot be run, that error is the receiver's result.
    fn test_all(
        &self,
        session: &Session,
        labels: &[String],
    ) -> Result<BTreeMap<String, Vec<IntegrationTestReport>>, Failure> {
        let names = self.receivers()?;
        let next = AtomicUsize::new(0);
        let work = || {
            let mut results = Vec::new();
            while let Some(name) = names.get(next.fetch_add(1, Ordering::Relaxed)) {
                let result = match self {
                    // A client has one deadline for all its requests.
                    Self::Server(_) => Client::new(session)
                        .map(|it| it.with_default_timeout(session, TEST_TIMEOUT))
                        .and_then(|it| test_on_server(&it, name, labels)),
                    Self::Local(_) => self.test(name, labels),
                };
                results.push((
                    name.clone(),
                    result.unwrap_or_else(|it| vec![IntegrationTestReport::unknown(it)]),
                ));
            }
            results
        };
        Ok(thread::scope(|scope| {
            let workers: Vec<_> = (0..CONCURRENCY).map(|_| scope.spawn(work)).collect();
            workers.into_iter().flat_map(|it| it.join().expect("a test does not panic")).collect()
        }))
    }

    fn test(&self, name: &str, labels: &[String]) -> Result<Vec<IntegrationTestReport>, Failure> {
        let config = match self {
            Self::Server(client) => return test_on_server(client, name, labels),
            Self::Local(config) => config,
        };
        let Some(receiver) = config.receiver(name) else {
            let known = self.receivers()?.join(", ");
            return Err(format!("no such receiver: {name:?}; defined receivers: {known}"));
        };
        if receiver.integrations.iter().any(|integration| {
            matches!(&integration.http.auth, Auth::OAuth2(oauth2) if oauth2.refresh_token.is_some())
        }) {
            return Ok(vec![IntegrationTestReport::unknown(SPENDS_REFRESH_TOKEN.to_owned())]);
        }
        let pairs: Option<Vec<(&str, &str)>> =
            labels.iter().map(|label| label.split_once('=')).collect();
        let pairs = pairs.ok_or("labels must be written as NAME=VALUE")?;
        let results = offline::test(config, name, Labels::from_pairs(pairs))?;
        Ok(results.into_iter().map(IntegrationTestReport::from).collect())
    }
}

impl From<api::IntegrationTestResult> for IntegrationTestReport {
    fn from(it: api::IntegrationTestResult) -> Self {
        let integration = it.integration.to_string();
        Self {
            integration,
            firing: it.firing.into(),
            resolved: it.resolved.map(NotificationTestReport::from),
        }
    }
}

impl From<api::TestNotificationResult> for NotificationTestReport {
    fn from(it: api::TestNotificationResult) -> Self {
        Self {
            delivered: it.error.is_none(),
            attempts: it.attempts,
            milliseconds: u64::try_from(it.took.as_millis()).unwrap_or(u64::MAX),
            answer: it.answer,
            error: it.error,
        }
    }
}

/// Sends test notifications and prints the responses of the services.
pub(crate) fn test(session: &Session) -> Result<(), Failure> {
    let tester = Tester::new(session)?;
    let results = if session.switch("all") {
        if let Some(word) = session.values().iter().find(|word| !word.contains('=')) {
            return Err(format!("{word:?} is not a label (NAME=VALUE); --all takes no receiver"));
        }
        tester.test_all(session, session.values())?
    } else {
        let (name, labels) = session
            .values()
            .split_first()
            .ok_or_else(|| "no receiver specified; pass its name, or --all".to_owned())?;
        let mut results = BTreeMap::from([(name.clone(), tester.test(name, labels)?)]);
        for channel in tester.selected(name)? {
            results.retain(|_, it| !it.is_empty());
            results.insert(channel.clone(), tester.test(&channel, labels)?);
        }
        results
    };
    print(&if session.output_format() == OutputFormat::Json {
        to_json(&results) + "\n"
    } else {
        text(&results)
    })?;
    let tests = results.values().flatten();
    if tests.clone().next().is_none() {
        return Err("nothing was tested: there is no integration".to_owned());
    }
    match tests.clone().filter(|one| one.integration == UNKNOWN).count() {
        0 => {}
        1 => return Err("1 receiver could not be tested".to_owned()),
        n => return Err(format!("{n} receivers could not be tested")),
    }
    let failed = tests.filter(|one| !one.firing.delivered || one.resolved_failed()).count();
    match failed {
        0 => Ok(()),
        1 => Err("1 integration failed the test".to_owned()),
        n => Err(format!("{n} integrations failed the test")),
    }
}

/// The default timeout of a test, in which the server may wait for a call to be answered.
const TEST_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(120);

fn test_on_server(
    client: &Client,
    name: &str,
    labels: &[String],
) -> Result<Vec<IntegrationTestReport>, Failure> {
    let mut query = Query::default();
    for label in labels {
        query.push("label", label);
    }
    query.push("receiver", name);
    client.post(&format!("/receivers/test{query}"), "")?.json("POST /receivers/test")
}

impl IntegrationTestReport {
    /// Returns a placeholder for the integrations of a receiver whose test gave no result.
    fn unknown(error: Failure) -> Self {
        let error = Some(format!("no result: {error}"));
        let firing = NotificationTestReport {
            delivered: false,
            attempts: 0,
            milliseconds: 0,
            answer: None,
            error,
        };
        Self { integration: UNKNOWN.to_owned(), firing, resolved: None }
    }

    fn resolved_failed(&self) -> bool {
        self.resolved.as_ref().is_some_and(|resolved| !resolved.delivered)
    }
}

fn text(results: &BTreeMap<String, Vec<IntegrationTestReport>>) -> String {
    let mut out = String::new();
    for (name, tests) in results {
        if tests.is_empty() {
            out += &row(&[name, "no integrations, so nothing is sent"]);
        }
        for test in tests {
            out += &row(&[name, &test.integration, "firing", line(&test.firing).trim_end()]);
            if let Some(resolved) = &test.resolved {
                out += &row(&[name, &test.integration, "resolved", line(resolved).trim_end()]);
            }
        }
    }
    align(&out)
}

fn line(report: &NotificationTestReport) -> String {
    let how = match &report.error {
        None => format!("delivered in {} ms", report.milliseconds),
        Some(error) if report.attempts <= 1 => format!("FAILED: {error}"),
        Some(error) => format!("FAILED after {} attempts: {error}", report.attempts),
    };
    match &report.answer {
        Some(answer) if report.error.is_none() => format!("{how}: {answer}"),
        _ => how,
    }
}
