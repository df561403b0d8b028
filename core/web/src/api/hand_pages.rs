//! The open pages by hand as JSON.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::cmp::Reverse;

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_model::on_call::HandPage;
use campana_snapshot::View;

/// Lists the open pages, newest first.
pub(super) fn list(view: &View, now: Timestamp) -> String {
    let mut open = Vec::from_iter(view.hand_pages().iter().filter(|page| page.is_open()));
    open.sort_by_key(|page| Reverse(page.created_at));
    let mut json = Json::default();
    json.list(open, |json, page| json.object(|json| write(json, view, now, page)));
    json.text
}

fn write(json: &mut Json, view: &View, now: Timestamp, page: &HandPage) {
    json.text("id", &page.id);
    json.text("receiver", &page.receiver);
    if let Some(person) = view.roster().paged_by(&page.receiver, now).person {
        json.text("person", &person);
    }
    json.text("summary", &page.text);
    json.text("createdBy", &page.created_by);
    json.text("startsAt", &utc_millis(page.created_at));
    json.key("status");
    let state = if view.records.is_unanswered(page, now) { "unanswered" } else { "answered" };
    json.object(|json| json.text("state", state));
    let mut alerts = Vec::from_iter(page.open_alerts().map(|alert| alert.labels.fingerprint()));
    alerts.sort_unstable();
    json.key("alerts");
    json.list(alerts, |json, fingerprint| json.string(&fingerprint.to_string()));
}
