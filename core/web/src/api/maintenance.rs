//! Maintenance windows as JSON and as metrics.

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_labels::Labels;
use campana_model::on_call::MaintenanceWindow;
use campana_snapshot::{
    View,
    metrics::{Kind, Page},
};

use super::Response;
use crate::ui::write_set;

pub(super) fn list(view: &View, now: Timestamp) -> Response {
    let (windows, mut json) = (&view.config.extensions().maintenance_windows, Json::default());
    json.list(windows.iter(), |json, it| write(json, view, now, it));
    Response::json(200, json.text)
}

/// Adds to an alert's explanation the windows that match it, active or not.
pub(super) fn explain(json: &mut Json, view: &View, now: Timestamp, labels: &Labels) {
    let mut windows = view.config.extensions().maintenance_windows.matching(labels).peekable();
    if windows.peek().is_some() {
        json.key("maintenanceWindows");
        json.list(windows, |json, it| write(json, view, now, it));
    }
}

fn write(json: &mut Json, view: &View, now: Timestamp, window: &MaintenanceWindow) {
    let occurrence = window.occurrence(&view.config.intervals, now);
    let times = [
        ("startsAt", occurrence.and_then(|it| it.starts_at)),
        ("endsAt", occurrence.and_then(|it| it.ends_at)),
        ("until", window.until),
    ];
    json.object(|json| {
        json.text("name", &window.name);
        json.text("state", window.state(&view.config.intervals, now).as_str());
        for (key, at) in times {
            at.inspect(|at| json.text(key, &utc_millis(*at)));
        }
        json.texts("during", window.during.iter().map(|it| &**it));
        json.key("matchers");
        write_set(json, window.matchers.as_slice());
        json.text("comment", &window.comment);
    });
}

/// Adds the metric of maintenance windows to a scrape.
pub(super) fn collect(view: &View, now: Timestamp, page: &mut Page) {
    let family = page.family(
        "campana_maintenance_window_active",
        Kind::Gauge,
        "Whether the maintenance window mutes its alerts now (1) or not (0).",
    );
    for window in view.config.extensions().maintenance_windows.iter() {
        let is_active = window.is_active(&view.config.intervals, now);
        family.number(&[("window", &window.name)], f64::from(u8::from(is_active)));
    }
}
