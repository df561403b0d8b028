//! Why an alert was or was not notified, as JSON.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_model::nflog::Notified;

use crate::{
    View,
    explanation::{Explanation, describe_notified},
    forecast::Forecast,
};

/// Returns the explanation of an alert; `None` if there is no such alert. With a `forecast`,
/// `extend` appends it to the object.
///
/// ```text
/// {"fingerprint", "labels", "status": {"state", "silencedBy", "inhibitedBy"},
///  "routes": [{"receiver", "path", "groupKey", "mutedBy"}],
///  "groups": [{"key", "nextFlush", "nextNotification", "flushes", "alerts",
///              "told": [{"integration", "at", "what"}], "mutedBy"}],
///  "decisions": [{"at", "receiver", "groupKey", "integration", "what", "detail"}],
///  "acknowledgement": {"id", "createdBy", "comment", "startsAt", "endsAt"},
///  "escalation": [{"receiver", "dueAt", "state"}]}
/// ```
pub fn explain(
    view: &View,
    now: Timestamp,
    fingerprint: &str,
    forecast: Option<&Forecast>,
    extend: impl FnOnce(&mut Json, &Forecast),
) -> Option<String> {
    let why = view.why(now, fingerprint)?;
    let labels = &why.entry.alert.labels;
    let texts = |json: &mut Json, name: &str, texts: &[String]| {
        json.texts(name, texts.iter().map(|text| &**text));
    };
    let mut json = Json::default();
    json.object(|json| {
        json.text("fingerprint", fingerprint);
        json.map("labels", labels.iter());
        json.key("status");
        json.object(|json| {
            let resolved = why.entry.alert.is_resolved(now);
            let state = match (resolved, why.muting.is_muted()) {
                (true, _) => "resolved",
                (false, true) => "suppressed",
                (false, false) => "active",
            };
            json.text("state", state);
            json.texts("silencedBy", why.muting.silenced_by.iter().map(|id| &*id.0));
            let source = why.muting.inhibited_by.and_then(|id| view.alerts.get(id.0));
            let source: Vec<String> =
                source.map(|it| it.fingerprint.to_string()).into_iter().collect();
            texts(json, "inhibitedBy", &source);
        });
        let mut routes = Vec::new();
        view.config.tree.matches(labels, &mut routes);
        json.key("routes");
        json.list(routes, |json, id| {
            let route = view.config.tree.route(id);
            json.object(|json| {
                json.text("receiver", &route.receiver);
                json.text("path", &route.path);
                json.text("groupKey", &route.group_key(&route.group_labels(labels)));
                texts(json, "mutedBy", &view.intervals_muting(id, now));
            });
        });
        json.key("groups");
        json.list(&why.groups, |json, (group, muted)| {
            json.object(|json| {
                json.text("key", &group.key);
                json.text("nextFlush", &utc_millis(view.wall_at(group.next_flush)));
                let route = view.config.tree.route(group.route);
                let receivers = view.group_receivers(group, now);
                // The forecast includes the people whose shift is still to begin.
                let later = forecast.iter().flat_map(|it| &it.first).map(|it| &it.receiver);
                let later = later.filter(|name| view.config.recipients([route]).can_notify(name));
                let due = receivers.iter().copied().chain(later).filter_map(|receiver| {
                    view.next_notification(&why, (group, receiver), forecast)
                });
                json.text("nextNotification", &due.min().map(utc_millis).unwrap_or_default());
                json.number("flushes", group.flushes);
                json.number("alerts", group.members.len());
                json.key("told");
                let log = receivers.into_iter().flat_map(|receiver| {
                    let log = view.receiver_log(&group.key, receiver).into_iter();
                    log.map(move |it| (Some(receiver).filter(|it| **it != route.receiver), it))
                });
                let log = log.filter(|(step, (_, entry))| step.is_none() || entry.is_some());
                json.list(log, |json, (step, (who, entry))| {
                    json.object(|json| {
                        if let Some(receiver) = step {
                            json.text("receiver", receiver);
                        }
                        json.text("integration", &who.to_string());
                        let at = entry.and_then(Notified::notified_at).map(utc_millis);
                        json.text("at", &at.unwrap_or_default());
                        json.text("what", describe_notified(entry, why.entry.nflog_hash));
                    });
                });
                texts(json, "mutedBy", muted);
            });
        });
        json.key("decisions");
        json.list(&why.records, |json, record| {
            json.object(|json| {
                json.text("at", &utc_millis(record.at));
                json.text("receiver", &record.receiver);
                json.text("groupKey", &record.group_key);
                let who = record.what.integration().map(|who| who.to_string());
                json.text("integration", &who.unwrap_or_default());
                json.text("what", record.what.word());
                json.text("detail", &record.what.detail());
            });
        });
        on_call(json, view, now, &why, fingerprint);
        if let Some(forecast) = forecast {
            extend(json, forecast);
        }
    });
    Some(json.text)
}

/// Writes the alert's active acknowledgement and its escalation steps, if it has any.
fn on_call(json: &mut Json, view: &View, now: Timestamp, why: &Explanation<'_>, fingerprint: &str) {
    if let Some(it) = view.acknowledgement(why.entry, now) {
        json.key("acknowledgement");
        json.object(|json| {
            json.text("id", &it.id);
            json.text("createdBy", &it.created_by);
            json.text("comment", &it.comment);
            json.text("startsAt", &utc_millis(it.starts_at));
            json.text("endsAt", &utc_millis(it.ends_at));
        });
    }
    let Some((id, entry)) = view.alert_by_print(fingerprint) else { return };
    let steps = view.prediction(now).escalation(id, entry);
    if steps.is_empty() {
        return;
    }
    json.key("escalation");
    json.list(&steps, |json, step| {
        let state = if step.due_at > now {
            "scheduled"
        } else if why.groups.iter().any(|(group, _)| view.is_step_delivered(group, entry, step)) {
            "delivered"
        } else {
            "due"
        };
        json.object(|json| {
            json.text("receiver", &step.receiver);
            json.text("dueAt", &utc_millis(step.due_at));
            json.text("state", state);
        });
    });
}
