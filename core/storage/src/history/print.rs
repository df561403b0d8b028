//! History as JSON.

use alloc::format;

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};

use super::{
    coverage::Gap,
    format::Resolution,
    read::{AlertIndex, Event, EventKind, RecordedHistory},
    search::Episode,
};

/// Writes a time under a key.
pub fn time_json(json: &mut Json, key: &str, at: Timestamp) {
    json.text(key, &utc_millis(at));
}

/// Writes the field `gaps`.
pub fn gaps_json(json: &mut Json, gaps: &[Gap]) {
    json.key("gaps");
    json.list(gaps, |json, gap| {
        json.object(|json| {
            time_json(json, "from", gap.from);
            time_json(json, "until", gap.until);
            json.text("cause", gap.cause.name());
        });
    });
}

pub(super) fn alert(json: &mut Json, history: &RecordedHistory, alert: AlertIndex) {
    let labels = history.labels(alert);
    json.text("fingerprint", &format!("{}", labels.fingerprint()));
    json.map("labels", labels.iter());
}

/// Writes an event as an object.
pub fn event_json(json: &mut Json, history: &RecordedHistory, event: &Event) {
    json.object(|json| {
        time_json(json, "at", event.at);
        json.text("kind", event.kind.name());
        match event.kind {
            EventKind::Fires { alert: id, annotations, starts_at, .. } => {
                alert(json, history, id);
                json.map("annotations", history.annotation_set(annotations).iter());
                time_json(json, "startsAt", starts_at);
                if history.is_update(event) {
                    json.truth("update", true);
                }
            }
            EventKind::Ends { alert: id, ended_at, how } => {
                alert(json, history, id);
                time_json(json, "endsAt", ended_at);
                json.truth("said", how != Resolution::Silent);
            }
            EventKind::Notification(index) => {
                let notification = history.notification(index);
                json.text("receiver", &history.text(notification.receiver));
                json.text("integration", &history.text(notification.integration));
                if let Some(duty) = history.duty(notification) {
                    duty.person.iter().for_each(|it| json.text("person", it));
                    duty.selected_by.iter().for_each(|it| json.text("selectedBy", it));
                    duty.override_by.iter().for_each(|it| json.text("overrideBy", it));
                }
                json.text("groupKey", &history.text(notification.group_key));
                json.truth("delivered", notification.is_delivered());
                if notification.is_by_peer() {
                    json.truth("peer", true);
                }
                if notification.is_delivered() {
                    json.text("reason", &history.text(notification.reason));
                } else {
                    json.text("error", &history.text(notification.error));
                }
                json.number("attempts", notification.attempts);
                json.number("milliseconds", notification.took_us / 1000);
                json.key("alerts");
                json.list(history.notified_alerts(notification), |json, (id, resolved)| {
                    json.object(|json| {
                        alert(json, history, *id);
                        json.text("status", if *resolved { "resolved" } else { "firing" });
                    });
                });
            }
            EventKind::Silence(index, _) => {
                let silence = history.silence(index);
                json.text("id", &silence.id.0);
                json.text("createdBy", &silence.created_by);
                json.text("comment", &silence.comment);
                let matchers = silence.matcher_sets.iter().flat_map(|set| set.as_slice());
                json.key("matchers");
                json.list(matchers, |json, matcher| json.string(&format!("{matcher}")));
                time_json(json, "startsAt", silence.starts_at);
                time_json(json, "endsAt", silence.ends_at);
            }
            EventKind::Config(hash, _) => json.text("hash", &format!("{hash:016x}")),
            EventKind::Member(name, is_there) => {
                json.text("name", &history.text(name));
                json.truth("joined", is_there);
            }
            EventKind::Run(version, flags, _) => {
                json.text("version", &history.text(version));
                json.text("flags", &history.text(flags));
            }
            EventKind::Clock(_) | EventKind::Whole(_) => {}
        }
    });
}

/// Writes one firing episode of an alert as an object.
pub fn episode_json(json: &mut Json, history: &RecordedHistory, episode: &Episode) {
    json.object(|json| {
        alert(json, history, episode.alert);
        json.map("annotations", history.annotation_set(episode.annotations).iter());
        time_json(json, "startsAt", episode.starts_at);
        if let Some(ended_at) = episode.ended_at {
            time_json(json, "endsAt", ended_at);
        }
        json.number("notifications", episode.delivered.len());
        json.number("failed", episode.failed);
        let mut receivers: alloc::vec::Vec<_> = episode
            .delivered
            .iter()
            .map(|notification| history.text(history.notification(*notification).receiver))
            .collect();
        receivers.sort();
        receivers.dedup();
        json.texts("receivers", receivers.iter().map(|name| &**name));
        json.key("silences");
        json.list(&episode.silences, |json, index| {
            let silence = history.silence(*index);
            json.object(|json| {
                json.text("id", &silence.id.0);
                json.text("createdBy", &silence.created_by);
                json.text("comment", &silence.comment);
            });
        });
    });
}
