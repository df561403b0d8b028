//! Acknowledgements as JSON, and the gauges of acknowledgements and escalations.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::cmp::Reverse;

use campana_base::{
    id::AlertId,
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_labels::{Matcher, Matchers};
use campana_model::{alert::Entry, on_call::Acknowledgement};
use campana_snapshot::{View, metrics::Page};

use super::stream::matcher_set;

/// Selects acknowledgements for a list.
#[derive(Clone, Debug)]
pub(super) struct Filter {
    pub(super) active: bool,
    pub(super) expired: bool,
    /// Matchers that one matcher set must all contain, exactly as written.
    pub(super) matchers: Vec<Matcher>,
}

/// Returns the selected acknowledgements: the active ones first, and each kind newest first.
pub(super) fn list(view: &View, now: Timestamp, filter: &Filter) -> String {
    let all = view.acknowledgements();
    let has_matchers =
        |set: &Matchers| filter.matchers.iter().all(|it| set.as_slice().contains(it));
    let mut selected: Vec<_> = all
        .iter()
        .filter(|it| if all.is_active(it, now) { filter.active } else { filter.expired })
        .filter(|it| it.matcher_sets.iter().any(has_matchers))
        .collect();
    selected.sort_by_cached_key(|it| (!all.is_active(it, now), Reverse(it.starts_at)));
    let covered = view.acknowledged_alerts(now);
    let mut json = Json::default();
    json.list(selected, |json, it| write(json, view, now, it, covered.get(&*it.id)));
    json.text
}

/// Returns the acknowledgement with an ID, active or not.
pub(super) fn one(view: &View, now: Timestamp, id: &str) -> Option<String> {
    let acknowledgement = view.acknowledgements().get(id)?;
    let mut json = Json::default();
    write(&mut json, view, now, acknowledgement, view.acknowledged_alerts(now).get(id));
    Some(json.text)
}

/// Adds the gauges to a scrape.
pub(super) fn collect(view: &View, now: Timestamp, page: &mut Page) {
    let all = view.acknowledgements();
    let (mut acknowledged, mut pending, mut exhausted) = (0, 0, 0);
    if !all.is_empty() || view.config.extensions().has_later_steps() {
        for (id, entry) in view.alerts.iter().map(|(id, entry)| (AlertId(id), entry)) {
            if view.acknowledgement(entry, now).is_some() {
                acknowledged += 1;
            } else if let Some(last) = view.escalation_steps(id, entry, now).last()
                && !view.is_escalation_muted(id, entry, now)
            {
                *if last.due_at > now { &mut pending } else { &mut exhausted } += 1;
            }
        }
    }
    for (name, help, count) in [
        (
            "campana_acknowledgements_active",
            "Number of active acknowledgements.",
            all.iter().filter(|it| all.is_active(it, now)).count(),
        ),
        (
            "campana_acknowledged_alerts",
            "Number of firing alerts that are acknowledged.",
            acknowledged,
        ),
        (
            "campana_escalation_pending_alerts",
            "Number of unacknowledged alerts with an escalation step that is not due yet.",
            pending,
        ),
        (
            "campana_escalation_exhausted_alerts",
            "Number of alerts that are still unacknowledged after their last escalation step.",
            exhausted,
        ),
    ] {
        page.gauge(name, help, count as f64);
    }
}

fn write(
    json: &mut Json,
    view: &View,
    now: Timestamp,
    it: &Acknowledgement,
    covered: Option<&Vec<&Entry>>,
) {
    let write_set = |json: &mut Json, set: &Matchers| {
        let mut bytes = Vec::new();
        matcher_set(&mut bytes, set);
        json.raw(&String::from_utf8_lossy(&bytes));
    };
    let mut alerts: Vec<_> = covered.into_iter().flatten().map(|it| it.fingerprint).collect();
    alerts.sort_unstable();
    json.object(|json| {
        json.text("id", &it.id);
        json.key("status");
        let is_active = view.acknowledgements().is_active(it, now);
        json.object(|json| json.text("state", if is_active { "active" } else { "expired" }));
        json.key("alerts");
        json.list(alerts, |json, fingerprint| json.string(&fingerprint.to_string()));
        json.text("comment", &it.comment);
        json.text("createdBy", &it.created_by);
        json.text("endsAt", &utc_millis(it.ends_at));
        json.key("matchers");
        write_set(json, it.matcher_sets.first().unwrap_or(&Matchers::default()));
        if it.matcher_sets.len() > 1 {
            json.key("matcherSets");
            json.list(&it.matcher_sets, write_set);
        }
        json.text("startsAt", &utc_millis(it.starts_at));
    });
}
