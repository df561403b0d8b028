//! Forecasts as JSON.

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_model::silence::Draft;
use campana_snapshot::{
    View,
    forecast::{FORECAST_HORIZON, FORECAST_ITEMS_MAX, Forecast, ForecastNotification},
};

/// Writes the forecast notifications that contain an alert.
pub(super) fn of_alert(json: &mut Json, view: &View, now: Timestamp, forecast: &Forecast) {
    json.object(|json| {
        json.text("until", &utc_millis(forecast.until));
        json.truth("complete", forecast.until >= now + FORECAST_HORIZON);
        list(json, view, "ifNothingChanges", &forecast.first);
        list(json, view, "ifItEndsNow", &forecast.second);
    });
}

/// Writes the notifications that a silence would suppress, and those sent when it expires.
pub(super) fn of_silence(json: &mut Json, view: &View, draft: &Draft, forecast: &Forecast) {
    json.object(|json| {
        json.number("alerts", forecast.alerts);
        json.text("until", &utc_millis(forecast.until));
        json.truth("complete", forecast.until > draft.ends_at);
        list(json, view, "heldBack", &forecast.first);
        list(json, view, "atItsEnd", &forecast.second);
    });
}

/// Writes the first notifications of a list, and their total number.
fn list(json: &mut Json, view: &View, name: &str, all: &[ForecastNotification]) {
    json.number(&alloc::format!("{name}Count"), all.len());
    json.key(name);
    json.list(all.iter().take(FORECAST_ITEMS_MAX), |json, item| {
        json.object(|json| {
            json.text("at", &utc_millis(item.at));
            json.text("receiver", &item.receiver);
            json.text("integration", &item.integration);
            json.text("groupKey", &item.group_key);
            json.text("status", &item.status);
            json.text("reason", &item.reason);
            json.number("firing", item.firing);
            json.number("resolved", item.resolved);
            if let Some(error) = item.failure(view) {
                json.text("error", error);
            }
        });
    });
}
