//! Golden tests for notifications, with the expected requests in human-readable files.
//!
//! `testdata/notify/NAME.yml` is a configuration. Comments at its top describe the scenario:
//!
//! - `#! told {…}` an alert as JSON: labels, annotations, generatorURL, startsAt, endsAt
//! - `#! firing NAME`, `#! resolved NAME` an alert with nothing but a name
//! - `#! group {…}` the group's labels, `#! reason TEXT` the reason for the notification
//! - `#! new NAME` the only new firing alert, `#! step NUMBER` an escalation step after 15 minutes
//! - `#! file PATH TEXT` a file's content; other files are missing
//! - `#! environment NAME VALUE` an environment variable
//! - `#! answer STATUS TEXT` the server's next response, `#! header NAME VALUE` one of its headers
//! - `#! broken TEXT` a connection error instead of a response
//! - `#! after SECONDS` another attempt follows, with the cache and stored data of the first
//! - `#! stored KEY VALUE` data that the group's last notification stored
//! - `#! secret TEXT` a secret that must not appear in debug output or in the outcome
//!
//! For each integration of the only receiver, `NAME.yml.out` has the requests (`>`), the warnings
//! (`!`) and the outcome (`=`). With `UPDATE_GOLDEN=1` that file is written instead of compared.
#![allow(clippy::disallowed_methods, reason = "tests read and write golden files")]
#![allow(clippy::unwrap_used)]

use std::{
    collections::{BTreeMap, VecDeque},
    env,
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use campana_client::{
    Environment, Exchange, HttpResponse, Outcome, Secret, SendError, SendErrorKind, SessionInput,
};
use campana_config::{LoadOptions, Origin, load};
use campana_core::{
    label::{Labels, Mode},
    time::{Stamp, Timestamp, rfc3339::parse_api},
};
use campana_integrations::{
    Attempt, Integration, Job, News, Notification, NotificationAlert, Step,
};
use campana_model::{
    alert::Alert,
    nflog::{self, Reason},
};
use serde_json::Value;

const NOW: i64 = 1_709_251_200;

#[derive(Default)]
struct Case {
    alerts: Vec<NotificationAlert>,
    group: Labels,
    reason: String,
    news: News,
    files: BTreeMap<String, String>,
    environment: Environment,
    responses: Vec<Result<HttpResponse, String>>,
    after: Vec<i64>,
    stored: BTreeMap<String, nflog::Value>,
    secrets: Vec<String>,
}

fn labels(value: &Value) -> Labels {
    let pairs = value.as_object().into_iter().flatten();
    Labels::from_pairs(pairs.map(|(name, value)| (name.as_str(), value.as_str().unwrap())))
}

fn parse_alert(value: &Value) -> NotificationAlert {
    let stamp = |key: &str, or: &str| parse_api(value[key].as_str().unwrap_or(or)).unwrap();
    let labels = labels(&value["labels"]);
    let resolved = !value["endsAt"].is_null();
    let ends_at = if resolved { stamp("endsAt", "") } else { Stamp::ZERO };
    NotificationAlert {
        fingerprint: labels.fingerprint(),
        hash: labels.nflog_hash(),
        resolved,
        alert: Alert {
            annotations: self::labels(&value["annotations"]),
            labels,
            generator_url: value["generatorURL"].as_str().unwrap_or_default().into(),
            starts_at: stamp("startsAt", "2024-01-01T00:00:00Z"),
            ends_at,
            updated_at: Timestamp::from_parts(NOW, 0),
            timeout: false,
        },
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

impl Case {
    fn read(text: &str) -> Self {
        let mut case = Self::default();
        for line in text.lines().filter_map(|line| line.strip_prefix("#! ")) {
            let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
            let (first, second) = rest.split_once(' ').unwrap_or((rest, ""));
            let named = |ends: Option<&str>| {
                parse_alert(&serde_json::json!({ "labels": { "alertname": rest }, "endsAt": ends }))
            };
            match word {
                "told" => case.alerts.push(parse_alert(&json(rest))),
                "firing" => case.alerts.push(named(None)),
                "resolved" => case.alerts.push(named(Some("2024-01-02T00:00:00Z"))),
                "new" => case.news.new = Some([named(None).hash].into()),
                "step" => {
                    case.news.step = rest.parse().unwrap();
                    case.news.unacknowledged_for = Duration::from_secs(905);
                }
                "group" => case.group = labels(&json(rest)),
                "reason" => rest.clone_into(&mut case.reason),
                "file" => drop(case.files.insert(first.into(), second.replace("\\n", "\n"))),
                "environment" => {
                    drop(case.environment.insert(first.into(), Secret::new(second)));
                }
                "answer" => case.responses.push(Ok(HttpResponse {
                    status: first.parse().unwrap(),
                    headers: Vec::new(),
                    body: second.into(),
                })),
                "header" => {
                    let Some(Ok(response)) = case.responses.last_mut() else {
                        panic!("no response")
                    };
                    response.headers.push((first.into(), second.into()));
                }
                "broken" => case.responses.push(Err(rest.into())),
                "stored" => {
                    let value = nflog::Value::Str(second.into());
                    drop(case.stored.insert(first.into(), value));
                }
                "after" => case.after.push(rest.parse().unwrap()),
                "secret" => case.secrets.push(rest.into()),
                _ => panic!("{line}"),
            }
        }
        if case.alerts.is_empty() {
            case.alerts
                .push(parse_alert(&serde_json::json!({ "labels": { "alertname": "Down" } })));
        }
        case
    }

    fn job(&self, integration: &Arc<Integration>, templates: &campana_template::Set) -> Job {
        let reasons =
            [Reason::FirstNotification, Reason::AllAlertsResolved, Reason::RepeatIntervalElapsed];
        let reason = reasons.into_iter().find(|reason| reason.as_str() == self.reason);
        Job {
            notification: Arc::new(Notification {
                receiver: "x".into(),
                group_key: format!("{{}}:{}", self.group).into(),
                aggregation: None,
                group_labels: self.group.clone(),
                route_labels: Labels::empty(),
                alerts: self.alerts.clone().into(),
                external_url: "http://am.example:9093".into(),
                tick: Timestamp::from_parts(NOW, 0),
                flush: 1,
            }),
            integration: integration.clone(),
            reason: reason.unwrap_or(Reason::FirstNotification),
            user_agent: "Alertmanager/0.33.1".into(),
            hostname: "am.example".into(),
            templates: templates.clone(),
            environment: Arc::new(self.environment.clone()),
            stored: self.stored.clone(),
        }
    }

    /// Runs the attempts of one integration and appends a transcript to `out`.
    fn run(&self, mut job: Job, out: &mut String) {
        let mut responses: VecDeque<_> = self.responses.iter().cloned().collect();
        let mut memory = Arc::default();
        let mut now = NOW;
        let mut seen = format!("{job:?}");
        for after in std::iter::once(None).chain(self.after.iter().map(Some)) {
            if let Some(after) = after {
                now += after;
                writeln!(out, "-- {after} s later").unwrap();
            }
            let mut attempt =
                Attempt::new(Timestamp::from_parts(now, 5_000_000), 7, Arc::clone(&memory));
            attempt.set_news(self.news.clone());
            let mut fed = SessionInput::Start;
            loop {
                let step = attempt.step(&job, fed);
                write!(seen, "{step:?}{attempt:?}").unwrap();
                for text in attempt.take_warnings().into_iter().flat_map(|it| it.texts) {
                    writeln!(out, "! {text}").unwrap();
                }
                fed = match step {
                    Step::Done(outcome) => {
                        end(out, &outcome);
                        break;
                    }
                    Step::Print(_) => panic!("nothing is printed"),
                    Step::Mail(session) => {
                        let mail = session.mail();
                        writeln!(out, "> MAIL {} {:?}", mail.from, mail.to).unwrap();
                        writeln!(out, "{}", String::from_utf8_lossy(&mail.content)).unwrap();
                        SessionInput::Sent(response(out, responses.pop_front()))
                    }
                    Step::Read(path) => SessionInput::File(match self.files.get(&*path) {
                        Some(text) => Ok(text.clone().into()),
                        None => Err(format!("open {path}: no such file or directory")),
                    }),
                    Step::Send(exchange) => {
                        request(out, &exchange);
                        SessionInput::Sent(response(out, responses.pop_front()))
                    }
                };
            }
            if let Some(store) = &attempt.kept().store {
                writeln!(out, "= stores {store:?}").unwrap();
                job.stored.clone_from(store);
            }
            if let Some(kept) = &attempt.kept().memory {
                memory = Arc::new(kept.clone());
            }
        }
        for secret in &self.secrets {
            let end = out.rfind("= ").unwrap();
            let is_redacted = !seen.contains(secret) && !out[end..].contains(secret);
            assert!(is_redacted, "{secret} in {seen}{}", &out[end..]);
        }
    }
}

fn request(out: &mut String, exchange: &Exchange) {
    writeln!(out, "> {} {}", exchange.method, exchange.url.expose()).unwrap();
    for (name, value) in &exchange.headers {
        writeln!(out, "> {name}: {}", value.expose()).unwrap();
    }
    if let Some(timeout) = exchange.timeout {
        writeln!(out, "> within {timeout:?}").unwrap();
    }
    match std::str::from_utf8(&exchange.body) {
        Ok(body) => writeln!(out, "{}", body.trim_suffix('\n')).unwrap(),
        Err(_) => writeln!(out, "{:?}", exchange.body).unwrap(),
    }
}

fn response(
    out: &mut String,
    response: Option<Result<HttpResponse, String>>,
) -> Result<HttpResponse, SendError> {
    match response {
        Some(Err(message)) => Err(SendError { kind: SendErrorKind::Connection, message }),
        response => {
            let response = response
                .and_then(Result::ok)
                .unwrap_or_else(|| HttpResponse { status: 200, ..HttpResponse::default() });
            writeln!(out, "< {}", response.status).unwrap();
            Ok(response)
        }
    }
}

fn end(out: &mut String, outcome: &Outcome) {
    match outcome {
        Outcome::Delivered => writeln!(out, "= delivered"),
        Outcome::Retry { error, cause, retry_after: None } => {
            writeln!(out, "= again ({}): {error}", cause.as_str())
        }
        Outcome::Retry { error, cause, retry_after: Some(wait) } => {
            writeln!(out, "= again after {wait:?} ({}): {error}", cause.as_str())
        }
        Outcome::Fail { error, cause } => {
            writeln!(out, "= failed ({}): {error}", cause.as_str())
        }
    }
    .unwrap();
}

fn transcript(text: &str, name: &str) -> String {
    let origin = Origin { file: name, directory: "" };
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(120 * 3600) };
    let config = load(text.as_bytes(), &origin, &rules).unwrap_or_else(|error| panic!("{error}"));
    // Complete the configuration without reading any file from disk.
    let config = config.complete(&[]).unwrap();
    let case = Case::read(text);
    let mut out = String::new();
    for integration in &config.receivers[0].integrations {
        let job = case.job(integration, config.templates.as_ref().unwrap());
        writeln!(out, "{}[{}]", integration.name, integration.index).unwrap();
        case.run(job, &mut out);
    }
    out
}

fn cases() -> Vec<PathBuf> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/notify");
    let mut cases: Vec<_> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "yml"))
        .collect();
    cases.sort();
    cases
}

#[test]
fn integrations_send_the_expected_requests() {
    let mut wrong = Vec::new();
    for path in cases() {
        let text = fs::read_to_string(&path).unwrap();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let actual = transcript(&text, &name);
        let expected_path = path.with_extension("yml.out");
        if env::var_os("UPDATE_GOLDEN").is_some() {
            fs::write(expected_path, actual).unwrap();
            continue;
        }
        let expected = fs::read_to_string(&expected_path).unwrap_or_default();
        if expected != actual {
            wrong.push(format!("{name}\n--- expected\n{expected}--- actual\n{actual}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
