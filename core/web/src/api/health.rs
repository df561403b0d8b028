//! Receiver health, as JSON and as metrics.

use alloc::{string::String, vec::Vec};

use campana_base::{
    json::{Escape, Json},
    time::{Stamp, Timestamp, rfc3339::write_millis},
};
use campana_model::health::{Health, IntegrationKey, State};
use campana_snapshot::{
    View,
    metrics::{Kind, Page},
};

/// Maximum integrations with health metrics in a scrape. If there are more, unhealthy ones are
/// shown.
pub(crate) const HEALTH_SERIES_MAX: usize = 1000;

/// Lists the integrations of all receivers in use, in configuration order.
pub(super) fn health(view: &View, now: Timestamp) -> String {
    let used = view.receivers_in_use();
    let mut json = Json::new(Escape::Separators);
    json.list(used.flat_map(|receiver| view.health_of(receiver)), |json, (slot, health)| {
        json.object(|json| write(json, &slot, &health, now));
    });
    json.text
}

fn write(json: &mut Json, slot: &IntegrationKey, health: &Health, now: Timestamp) {
    let time = |json: &mut Json, key: &str, at: Option<Timestamp>| {
        let Some(at) = at else { return };
        let mut text = String::new();
        write_millis(&mut text, Stamp::utc(at));
        json.text(key, &text);
    };
    json.text("receiver", &slot.receiver);
    json.text("integration", &alloc::format!("{}", slot.integration));
    json.text("state", health.state.word());
    if let State::Fails { since, error } = &health.state {
        time(json, "failingSince", Some(*since));
        json.text("error", error);
    }
    if let Some(test) = health.failed_test(now) {
        time(json, "testFailedAt", Some(test.at));
        json.text("testError", &test.error);
    }
    json.number("waiting", health.waiting);
    time(json, "waitingSince", health.oldest);
    if !health.refused.is_empty() {
        json.key("refusedPages");
        json.list(health.refused.iter(), |json, page| {
            json.object(|json| {
                json.text("alert", &alloc::format!("{}", page.labels));
                json.text("error", &page.error);
            });
        });
    }
    time(json, "pausedUntil", health.paused(now));
    time(json, "deliveredAt", health.delivered_at);
    json.number("deliveredInLastDay", health.delivered_of_late(now));
}

/// Adds the receiver health metrics to a scrape. If there are too many integrations, keeps the
/// failing ones and those with the most pending notifications.
pub(super) fn collect(view: &View, now: Timestamp, page: &mut Page) {
    let mut all: Vec<(&IntegrationKey, &Health)> = view.health.iter().collect();
    if all.len() > HEALTH_SERIES_MAX {
        all.sort_by_key(|(_, health)| {
            let fails = matches!(health.state, State::Fails { .. });
            core::cmp::Reverse((fails, health.waiting))
        });
        all.truncate(HEALTH_SERIES_MAX);
    }
    type Value = fn(&Health, Timestamp) -> f64;
    let gauges: [(&str, &str, Value); 3] = [
        (
            "campana_receiver_failing",
            "Whether the integration is failing (1) or not (0).",
            |health, _| f64::from(u8::from(matches!(health.state, State::Fails { .. }))),
        ),
        (
            "campana_receiver_untold_groups",
            "Number of groups with a pending notification for the integration.",
            |health, _| health.waiting as f64,
        ),
        (
            "campana_receiver_oldest_untold_seconds",
            "Age of the integration's oldest pending notification, in seconds.",
            |health, now| health.oldest.map_or(0.0, |oldest| now.since(oldest).as_secs_f64()),
        ),
    ];
    let labels =
        |slot: &IntegrationKey| (alloc::format!("{}", slot.integration), slot.receiver.clone());
    for (name, help, value) in gauges {
        let family = page.family(name, Kind::Gauge, help);
        for (slot, health) in &all {
            let (integration, receiver) = labels(slot);
            let labels = [("integration", &*integration), ("receiver_name", &*receiver)];
            family.number(&labels, value(health, now));
        }
    }
    let family = page.family(
        "campana_notification_delay_seconds",
        Kind::Histogram,
        "Time from when a notification was due until it was delivered, in seconds.",
    );
    family.declare();
    // Ten series for each idle integration would be most of a large installation's scrape.
    for (slot, health) in all.iter().filter(|(_, health)| health.delays.totals().count > 0) {
        let (integration, receiver) = labels(slot);
        let labels = [("integration", &*integration), ("receiver_name", &*receiver)];
        family.histogram(&labels, &health.delays);
    }
}
