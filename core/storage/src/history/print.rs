//! History as JSON.

use alloc::format;

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};

use super::{
    coverage::Gap,
    format::Resolution,
    read::{Event, EventKind, RecordedHistory},
    search::Episode,
};

/// Writes a time under a key.
pub fn time_json(json: &mut Json, key: &str, at: Timestamp) {
    json.text(key, &utc_millis(at));
}

fn time(json: &mut Json, key: &str, us: i64) {
    time_json(json, key, Timestamp::from_micros(us));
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

pub(super) fn alert(json: &mut Json, history: &RecordedHistory, alert: u32) {
    let (labels, _) = &history.alerts[alert as usize];
    json.text("fingerprint", &format!("{}", labels.fingerprint()));
    json.map("labels", labels.iter());
}

/// Writes an event as an object.
pub fn event_json(json: &mut Json, history: &RecordedHistory, event: &Event) {
    json.object(|json| {
        time(json, "at", event.at);
        json.text("kind", event.what.kind());
        match event.what {
            EventKind::Fires { alert: id, words, starts_at, .. } => {
                alert(json, history, id);
                json.map("annotations", history.annotation_set(words).iter());
                time(json, "startsAt", starts_at);
                if history.is_update(event) {
                    json.truth("update", true);
                }
            }
            EventKind::Ends { alert: id, ended_at, how } => {
                alert(json, history, id);
                time(json, "endsAt", ended_at);
                json.truth("said", how != Resolution::Silent);
            }
            EventKind::Told(index) => {
                let notification = &history.told[index as usize];
                json.text("receiver", &history.text(notification.receiver));
                json.text("integration", &history.text(notification.integration));
                if let Some(duty) = history.duty(notification) {
                    duty.person.iter().for_each(|it| json.text("person", it));
                    duty.selected_by.iter().for_each(|it| json.text("selectedBy", it));
                    duty.override_by.iter().for_each(|it| json.text("overrideBy", it));
                }
                json.text("groupKey", &history.text(notification.group_key));
                json.truth("delivered", notification.error.is_empty());
                if notification.is_by_peer() {
                    json.truth("peer", true);
                }
                if notification.error.is_empty() {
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
                let silence = &history.silences[index as usize];
                json.text("id", &silence.id.0);
                json.text("createdBy", &silence.created_by);
                json.text("comment", &silence.comment);
                let matchers = silence.matcher_sets.iter().flat_map(|set| set.as_slice());
                json.key("matchers");
                json.list(matchers, |json, matcher| json.string(&format!("{matcher}")));
                time(json, "startsAt", silence.starts_at.as_micros());
                time(json, "endsAt", silence.ends_at.as_micros());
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
        json.map("annotations", history.annotation_set(episode.words).iter());
        time(json, "startsAt", episode.starts_at);
        if let Some(ended_at) = episode.ended_at {
            time(json, "endsAt", ended_at);
        }
        json.number("notifications", episode.told.len());
        json.number("failed", episode.failed);
        let mut receivers: alloc::vec::Vec<_> = episode
            .told
            .iter()
            .map(|notification| history.text(history.told[*notification as usize].receiver))
            .collect();
        receivers.sort();
        receivers.dedup();
        json.texts("receivers", receivers.iter().map(|name| &**name));
        json.key("silences");
        json.list(&episode.silences, |json, index| {
            let silence = &history.silences[*index as usize];
            json.object(|json| {
                json.text("id", &silence.id.0);
                json.text("createdBy", &silence.created_by);
                json.text("comment", &silence.comment);
            });
        });
    });
}
