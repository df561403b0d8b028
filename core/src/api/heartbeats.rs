//! Heartbeats: the request of a beat, and their state as JSON and as metrics.

#[cfg(test)]
mod tests;

use alloc::{string::String, vec::Vec};

use campana_base::wire::url::decode;

use super::{
    Response,
    beat_body::{add_fields, fields},
    head::{Head, parse_query},
    json::lossy,
};
use crate::{
    label::Labels,
    metrics::{Kind, Page},
    on_call::{
        HeartbeatStatus,
        job_result::{Appended, Condition, JobReport, RequestText, Suffix},
    },
    request::Request,
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
    ui::write_set,
    view::View,
    wire::json::Json,
};

/// Returns the request for `NAME` or `NAME/STATUS`.
pub(super) fn beat(head: &Head<'_>, path: &str, body: &[u8]) -> Result<Request, Response> {
    let unknown = "unknown status; use start, success, fail, an exit status or $SERVICE_RESULT";
    let report = read_report(path, head.raw_query().unwrap_or_default(), body);
    report.map(|it| Request::ReportJob(it.into())).ok_or_else(|| Response::message(404, unknown))
}

/// Programs append `/STATUS`, `?QUERY` or both to the text of a URL, even if that has a query. Only
/// the heartbeat's settings can tell that from a value, so the report has each possible meaning.
fn read_report(path: &str, query: &str, body: &[u8]) -> Option<JobReport> {
    let body = lossy(body);
    let text = RequestText {
        query: decode(query.replace('+', " ").as_bytes()).into(),
        body: Some(body.as_ref().into()),
    };
    let body = fields(&body);
    let of_url = |query: &str| {
        let query = parse_query(query);
        let labels = Labels::from_pairs(query.iter().map(|(name, value)| (name, value)));
        let mut report = match path.split_once('/') {
            Some((name, status)) => JobReport::new(name.into(), labels).with_status(status)?,
            None => JobReport::new(path.into(), labels),
        };
        // The first name of a second query is marked, so that it is a field but no label.
        let unmark = |(name, value): (String, _)| (name.trim_start_matches('?').into(), value);
        add_fields(&mut report, &Vec::from_iter(query.into_iter().map(unmark)));
        Some(report)
    };
    let with_body = |mut report: JobReport| {
        add_fields(&mut report, &body);
        report.with_text(text.clone())
    };
    let last_pair = |query: &str| parse_query(query).pop().unwrap_or_default();
    // The meaning of a query if a status ends at an offset.
    let status_before = |query: &str, end: usize| {
        let (own, status) = query[..end].trim_end_matches('/').rsplit_once('/')?;
        let report = with_body(of_url(&[own, &query[end..]].concat())?);
        let (label, value) = last_pair(own);
        let has_slash = own.rsplit('&').next().is_some_and(|pair| pair.contains('/'));
        let suffix = Suffix { label: &label, value: &value, has_slash, status };
        let condition = of_url(query)?.condition_for(&suffix);
        Some(Appended { label, report: report.with_appended_status(status)?, condition })
    };
    let read = |query: &str| {
        let failure = query.find("/fail&").and_then(|at| status_before(query, at + "/fail".len()));
        let last = status_before(query, query.len());
        Some(with_body(of_url(query)?).or_appended(last).or_appended(failure))
    };
    // The meaning of the query if a second one begins at an offset.
    let query_from = |at: usize| {
        let (own, appended) = query.split_at(at);
        let joined = [own, &appended.replace('?', "&?")].concat();
        let report = read(&joined)?.or_appended(status_before(&joined, at));
        let (label, _) = last_pair(own);
        let condition = if path.contains('/') { Condition::Label } else { Condition::None };
        Some(Appended { label, report, condition })
    };
    let [last, first] = [query.rfind('?'), query.find('?')].map(|at| at.and_then(query_from));
    Some(read(query)?.or_appended(last).or_appended(first))
}

pub(super) fn list(view: &View) -> Response {
    let mut json = Json::default();
    json.list(view.heartbeats(), write);
    Response::json(200, json.text)
}

/// Adds to an alert's explanation the heartbeats that raised it, or for which it is a beat.
pub(super) fn explain(json: &mut Json, view: &View, labels: &Labels) {
    let mut beats = Vec::new();
    view.config.extensions().heartbeats.of_alert(labels, &mut beats);
    let all = view.heartbeats().iter().enumerate();
    let mut related = all
        .filter(|(at, it)| beats.contains(at) || it.heartbeat.alert_labels == *labels)
        .peekable();
    if related.peek().is_some() {
        json.key("heartbeats");
        json.list(related.map(|(_, it)| it), write);
    }
}

fn write(json: &mut Json, status: &HeartbeatStatus) {
    let heartbeat = &status.heartbeat;
    json.object(|json| {
        json.text("name", &heartbeat.name);
        json.map("expect", heartbeat.expect.iter());
        json.text("state", status.state());
        status.last_beat().inspect(|at| json.text("lastBeatAt", &utc_millis(*at)));
        json.text("dueAt", &utc_millis(status.due_at()));
        let timeout = Some(heartbeat.timeout).filter(|_| heartbeat.has_timeout());
        json.text("timeout", &format_prometheus(timeout.unwrap_or_default()));
        json.key("matchers");
        write_set(json, heartbeat.matchers.as_slice());
        json.map("labels", heartbeat.alert_labels.iter());
    });
}

/// Adds the metrics of heartbeats to a scrape, with one series per name.
pub(super) fn collect(view: &View, now: Timestamp, page: &mut Page) {
    type Value = fn(&[HeartbeatStatus], Timestamp) -> f64;
    let gauges: [(&str, &str, Value); 2] = [
        (
            "campana_heartbeat_missing",
            "Number of the heartbeat's label sets that are missing; 0 or 1 without expect.",
            |all, _| all.iter().filter(|it| it.is_missing).count() as f64,
        ),
        (
            "campana_heartbeat_age_seconds",
            "Time since the last beat, or since the heartbeat was first configured, in seconds. \
             With expect, the longest such time.",
            |all, now| {
                let ages = all.iter().map(|it| now.since(it.last.at()));
                ages.max().unwrap_or_default().as_secs_f64()
            },
        ),
    ];
    for (name, help, value) in gauges {
        let family = page.family(name, Kind::Gauge, help);
        for all in view.heartbeats().chunk_by(|a, b| a.heartbeat.name == b.heartbeat.name) {
            family.number(&[("heartbeat", &all[0].heartbeat.name)], value(all, now));
        }
    }
}
