//! What mutes the alerts of a query now. History has only the first cause that a flush found, and
//! none before that flush, so the server is asked, as for the status on an alert's page.

use campana_storage::history::{AlertIndex, HistoryFilter, MuteCause, MuteSource, RecordedHistory};
use campana_template::subject_of;
use serde::Deserialize;

use crate::{client::Client, model::AlertStatus, session::Session};

/// The maximum number of alerts to ask about, the latest first. Each costs the server a forecast.
const ALERTS_MAX: usize = 20;

/// The prefix of a maintenance window among the IDs of silences.
const WINDOW_PREFIX: &str = "maintenance-window:";

/// The prefix of an active time interval that does not apply.
const OUTSIDE_PREFIX: &str = "not ";

/// The response of `GET /api/v2/alerts/{fingerprint}/explain`.
#[derive(Deserialize)]
struct Explanation {
    status: AlertStatus,
    routes: Vec<Route>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Route {
    receiver: String,
    muted_by: Vec<String>,
}

/// Returns the current mutes, each with the index of its alert. There are none unless the query
/// selects alerts on a server, up to the present.
pub(super) fn mutes(
    session: &Session,
    history: &RecordedHistory,
    query: &HistoryFilter,
) -> Vec<(AlertIndex, MuteSource)> {
    let is_current = query.until.is_none() && session.optional("history").is_none();
    if !is_current || !query.is_about_some() {
        return Vec::new();
    }
    let Ok(client) = Client::new(session) else { return Vec::new() };
    let mut firing = history.episodes(&HistoryFilter { receiver: None, ..query.clone() });
    firing.retain(|episode| episode.ended_at.is_none());
    if firing.len() > ALERTS_MAX {
        session.hint(format_args!("to see all current mutes, select at most {ALERTS_MAX} alerts"));
    }
    let mut all = Vec::new();
    for alert in firing.iter().take(ALERTS_MAX).map(|episode| episode.alert) {
        let labels = history.labels(alert);
        let path = format!("/alerts/{}/explain", labels.fingerprint());
        // The alert may be gone, and its history is worth showing without this.
        let explanation = client.get(&path).and_then(|response| response.json(&path)).ok();
        let sources = explanation.into_iter().flat_map(|found| sources(history, found));
        all.extend(sources.filter(|source| source.concerns(query)).map(|source| (alert, source)));
    }
    all.sort();
    all.dedup();
    all
}

fn sources(history: &RecordedHistory, explanation: Explanation) -> Vec<MuteSource> {
    let Explanation { status, routes } = explanation;
    if status.state == "resolved" {
        return Vec::new();
    }
    let silences = status.silenced_by.iter().filter_map(|id| {
        let (index, _) = history.silences().rfind(|(_, silence)| *silence.id.0 == **id)?;
        Some(MuteSource::Silence(index))
    });
    let windows = status.silenced_by.iter().filter_map(|id| id.strip_prefix(WINDOW_PREFIX));
    let mut causes = Vec::from_iter(windows.map(|name| MuteCause::Window(name.into())));
    let inhibiting = status.inhibited_by.iter().filter_map(|id| u64::from_str_radix(id, 16).ok());
    for fingerprint in inhibiting {
        let source = history.label_sets().find(|labels| labels.fingerprint().0 == fingerprint);
        let unrecorded = || format!("the alert {fingerprint:016x}");
        let subject = source.map_or_else(unrecorded, subject_of);
        causes.push(MuteCause::Inhibition(fingerprint, subject));
    }
    for Route { receiver, muted_by } in &routes {
        for name in muted_by {
            let outside = name.strip_prefix(OUTSIDE_PREFIX);
            causes.push(MuteCause::Intervals {
                receiver: receiver.as_str().into(),
                names: vec![outside.unwrap_or(name).into()],
                is_outside: outside.is_some(),
            });
        }
    }
    silences.chain(causes.into_iter().map(MuteSource::Other)).collect()
}
