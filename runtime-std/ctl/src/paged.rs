//! Finds who was paged for the alerts of `alert query`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::{address::segment, client::Client, configuration, model::Alert, session::Session};

/// The maximum length of a list with this column. Each alert costs the server a forecast.
const ALERTS_MAX: usize = 20;

/// Returns, by fingerprint, the people and the receivers of steps that were notified of each alert.
/// `None` if the server has neither, or does not say.
pub(crate) fn find(
    session: &Session,
    client: &Client,
    alerts: &[Alert],
) -> Option<BTreeMap<String, String>> {
    let config = configuration::of_server(session).ok()?;
    let extensions = config.extensions();
    if extensions.schedules.is_empty() && extensions.escalations.is_empty() {
        return None;
    }
    if alerts.len() > ALERTS_MAX {
        session.hint(format_args!("to see who was paged, select at most {ALERTS_MAX} alerts"));
        return None;
    }
    let paged = |alert: &Alert| {
        let path = format!("/alerts/{}/explain", segment(&alert.fingerprint));
        let explanation: Value = client.get(&path).ok()?.json(&path).ok()?;
        let groups = explanation["groups"].as_array()?.iter();
        let log = groups.filter_map(|it| it["told"].as_array()).flatten();
        let receivers =
            log.filter(|it| it["what"] == "that it fires").filter_map(|it| it["receiver"].as_str());
        let names = receivers.map(|it| extensions.schedules.owner(it).map_or(it, |it| it));
        Some((alert.fingerprint.clone(), Vec::from_iter(BTreeSet::from_iter(names)).join(", ")))
    };
    alerts.iter().map(paged).collect()
}
