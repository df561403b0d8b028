//! Label sets, alerts and notification data of probe requests.

use std::sync::Arc;

use campana_config::settings::{ExternalUrl, Settings};
use campana_core::{
    engine::Request,
    label::{Labels, Mode},
    time::{Stamp, Timestamp},
};
use campana_integrations::{
    Integration, Job, Kind, Notification, NotificationAlert, data::Data, render,
};
use campana_model::{
    alert::{self, Alert},
    nflog::Reason,
};
use campana_template::Set;
use campana_web::api::{Head, Next, Site};
use serde_json::{Value as Json, json};

use super::{Failure, ProbeRequest, ProbeResult, fields, time};

/// The external URL, unless the request sets one.
const EXTERNAL_URL: &str = "http://am.example:9093";

/// Reads a label set.
pub(super) fn labels(json: &Json) -> Result<Labels, Failure> {
    let Some(map) = json.as_object() else {
        return Err(Failure::new(format!("a label set must be an object, not {json}")));
    };
    let mut pairs = Vec::new();
    for (name, value) in map {
        match value.as_str() {
            Some(value) => pairs.push((name, value)),
            None => return Err(Failure::new(format!("the value of {name} must be a text"))),
        }
    }
    Ok(Labels::from_pairs(pairs))
}

/// Reads a list of label sets.
pub(super) fn label_sets(json: &Json) -> Result<Vec<Labels>, Failure> {
    json.as_array().map_or(&[][..], |list| list).iter().map(labels).collect()
}

/// Reads the request's alerts.
pub(super) fn alerts(request: &ProbeRequest) -> Result<Vec<Alert>, Failure> {
    let list = request.get("alerts").and_then(Json::as_array).map_or(&[][..], |list| list);
    list.iter().map(alert).collect()
}

fn alert(json: &Json) -> Result<Alert, Failure> {
    let set =
        |key: &str| json.get(key).filter(|v| !v.is_null()).map_or(Ok(Labels::empty()), labels);
    let text = |key: &str| json.get(key).and_then(Json::as_str).unwrap_or_default();
    let stamp = |key: &str| match text(key) {
        "" => Ok(Stamp::ZERO),
        text => time(text),
    };
    Ok(Alert {
        labels: set("labels")?,
        annotations: set("annotations")?,
        generator_url: text("generatorURL").into(),
        starts_at: stamp("startsAt")?,
        ends_at: stamp("endsAt")?,
        updated_at: stamp("updatedAt")?.at,
        timeout: json.get("timeout").and_then(Json::as_bool).unwrap_or(false),
    })
}

/// Returns the notification that the request describes, for a receiver.
pub(super) fn notification(
    request: &ProbeRequest,
    receiver: &str,
    now: Timestamp,
) -> Result<Notification, Failure> {
    let group_labels = request.get("group_labels").map_or(Ok(Labels::empty()), labels)?;
    let notified = alerts(request)?.into_iter().map(|alert| {
        let fingerprint = alert.labels.fingerprint();
        let hash = alert.labels.nflog_hash();
        NotificationAlert::new(alert, fingerprint, hash, now)
    });
    Ok(Notification {
        receiver: receiver.into(),
        group_key: request.text_or("group_key", &format!("{{}}:{group_labels}"))?.into(),
        aggregation: None,
        route_labels: request.get("route_labels").map_or(Ok(Labels::empty()), labels)?,
        group_labels,
        alerts: notified.collect(),
        external_url: request.text_or("external_url", EXTERNAL_URL)?.into(),
        tick: now,
        flush: 1,
    })
}

/// Returns the request's notification reason.
pub(super) fn reason(request: &ProbeRequest) -> Result<Reason, Failure> {
    let text = request.text_or("reason", Reason::FirstNotification.as_str())?;
    let all = [
        Reason::FirstNotification,
        Reason::NewAlertsAdded,
        Reason::AllAlertsResolved,
        Reason::SomeAlertsResolved,
        Reason::RepeatIntervalElapsed,
        Reason::None,
    ];
    Ok(all.into_iter().find(|reason| reason.as_str() == text).unwrap_or(Reason::Unknown))
}

/// Builds the template data from the request's alerts.
pub(super) fn template_data(request: &ProbeRequest) -> Result<campana_template::Data, Failure> {
    let receiver = request.text_or("receiver", "x")?;
    let kind = Kind::Log(Box::default());
    let job = Job {
        notification: Arc::new(notification(request, &receiver, request.now()?)?),
        integration: Arc::new(Integration { send_resolved: true, ..Integration::new(kind, 0) }),
        reason: reason(request)?,
        user_agent: "".into(),
        hostname: "".into(),
        environment: Arc::default(),
        templates: Set::new(),
        stored: Default::default(),
    };
    Ok(render::template_data(&Data::new(&job)))
}

/// Returns the error with which the server would reject a posted alert, if any.
fn problem(alert: &Alert, mode: Mode) -> Option<String> {
    if alert.starts_at.at.is_zero() {
        // A posted alert always has a start: the server fills it in.
        return Some("start time missing".into());
    }
    let times = (Some(alert.starts_at), Some(alert.ends_at));
    if let Err(error) = alert::AlertTimes::new(times.0, times.1, Default::default(), Timestamp::MAX)
    {
        return Some(error.into());
    }
    // Empty labels are dropped on ingestion, so give them a value to have them validated too.
    let pairs = |labels: &Labels| -> Json {
        let full = |value: &str| if value.is_empty() { " ".into() } else { value.into() };
        labels.iter().map(|(name, value)| (name.to_owned(), Json::String(full(value)))).collect()
    };
    let body = json!([{
        "labels": pairs(&alert.labels),
        "annotations": pairs(&alert.annotations),
    }]);
    let flags: &[&str] = match mode {
        Mode::Classic => &["--enable-feature=classic-mode"],
        Mode::Utf8 => &["--enable-feature=utf8-strict-mode"],
        Mode::Fallback => &[],
    };
    let settings = Settings::from_flags(flags).expect("valid flags");
    let external = ExternalUrl { text: EXTERNAL_URL.into(), route_prefix: "/".into() };
    let site = Site::with_settings(&settings, &external, 1);
    let headers = [("Content-Type", "application/json")];
    let head = Head { method: "POST", target: "/api/v2/alerts", headers: &headers };
    match site.route(&head, body.to_string().as_bytes(), None).action {
        Next::Request(_, Request::PostAlerts(batch)) => {
            batch.iter().next()?.invalid.map(String::from)
        }
        Next::Respond(response) => Some(String::from_utf8_lossy(&response.body).into_owned()),
        _ => Some("internal error: alerts are posted elsewhere".into()),
    }
}

/// `alert`: validates alerts, and returns their names, fingerprints and statuses.
pub(super) fn alerts_checked(request: &ProbeRequest) -> ProbeResult {
    let mode = request.mode()?;
    let now = request.now()?;
    let results = alerts(request)?.into_iter().map(|alert| {
        let problem = problem(&alert, mode);
        let fingerprint = alert.labels.fingerprint();
        let resolved = alert.is_resolved(now);
        let name = alert.labels.get("alertname").unwrap_or_default();
        let word = if resolved { "resolved" } else { "active" };
        let short: String = fingerprint.to_string().chars().take(7).collect();
        let mut result = json!({
            "fingerprint": fingerprint.to_string(),
            "status": campana_integrations::data::status(resolved),
            "name": name,
            "string": format!("{name}[{short}][{word}]"),
        });
        if let Some(problem) = problem {
            result["invalid"] = problem.into();
        }
        result
    });
    Ok(fields([("results", results.collect::<Vec<_>>().into())]))
}
