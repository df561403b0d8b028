//! Heartbeats: the request of a beat, and their state as JSON and as metrics.

#[cfg(test)]
mod tests;

use alloc::vec::Vec;

use campana_base::{
    json::Json,
    time::{Timestamp, duration::format_prometheus, rfc3339::utc_millis},
};
use campana_labels::Labels;
use campana_model::on_call::{
    HeartbeatStatus, Period,
    job_result::{JobReport, Statement},
};
use campana_snapshot::{
    View,
    metrics::{Kind, Page},
};

use super::{Response, beat_body, head::Head};
use crate::ui::write_set;

/// Returns the report of a request for `NAME` or `NAME/STATUS`.
pub(super) fn report(head: &Head<'_>, path: &str, body: &[u8]) -> JobReport {
    let (name, status) = path.split_once('/').unzip();
    let query = head.raw_query().unwrap_or_default();
    JobReport {
        name: name.unwrap_or(path).into(),
        path: status.map(Statement::of_segment),
        query: query.into(),
        body: Some(beat_body::read(query, body, head.content_length())),
    }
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
    let mut related = all.filter(|(at, it)| beats.contains(at) || it.raises(labels)).peekable();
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
        let timeout =
            if let Period::Timeout(timeout) = heartbeat.period { Some(timeout) } else { None };
        json.text("timeout", &format_prometheus(timeout.unwrap_or_default()));
        if let Period::Schedule(schedule) = &heartbeat.period {
            json.text("schedule", &schedule.expression);
            json.text("location", schedule.location.name());
            json.text("grace", &format_prometheus(schedule.grace));
        }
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
            "Number of the heartbeat's label sets and unlisted senders whose alert fires.",
            |all, _| all.iter().map(HeartbeatStatus::firing_alerts).sum::<usize>() as f64,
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
