//! Converts the requests that the simulated receivers got to the attempts of a schedule.

use std::collections::{BTreeMap, BTreeSet};

use campana_sim_world::{Fate, Notification, Receivers, Request, START};
use serde_json::Value;

use crate::schedule::{Attempt, Layout, Medium, NEW_PATH, Schedule};

/// Returns the requests for some URLs as attempts, in order, except those with a page by hand.
/// A URL's index is its webhook.
///
/// # Panics
/// If a request has no alert, or one that is not in the schedule.
pub(super) fn attempts(
    receivers: &Receivers,
    schedule: &Schedule,
    urls: &[String],
) -> Vec<Attempt> {
    let labels = schedule.alerts.iter().enumerate().map(|(index, alert)| (alert.label(), index));
    let labels: BTreeMap<String, usize> = labels.collect();
    let indices = |alerts: Vec<String>| {
        let mut indices: Vec<usize> = alerts.iter().map(|label| labels[label]).collect();
        indices.sort_unstable();
        indices
    };
    let requests = receivers.requests();
    let attempts = requests.iter().enumerate().filter_map(|(index, request)| {
        let Request { at, from, url, body, response, is_answered } = request;
        let webhook = urls.iter().position(|known| known == url.trim_end_matches(NEW_PATH))?;
        let body: Value = serde_json::from_slice(body).expect("a webhook gets JSON");
        if super::pages::has_page(&body) {
            return None;
        }
        let text = |field: &str| body[field].as_str().unwrap_or_default();
        let [firing, resolved] = Notification::alerts_in(&body).map(indices);
        let first = firing.iter().chain(&resolved).next().expect("a notification has alerts");
        let fate = receivers.fate(index).cloned().unwrap_or_default();
        let Fate { rings_until, is_lost, thread, copy, .. } = fate;
        let is_copied = thread.is_none_or(|first_post| first_post == index)
            || copy.is_some_and(|copy| requests[copy].is_answered);
        // A lost SMS, or a call that gets the busy tone, is repeated like a request without a
        // response.
        let is_busy = schedule.webhooks[webhook].medium == Medium::Call && rings_until.is_none();
        let is_old = body["isOld"] == true || text("groupKey").starts_with("{}/old_pages:");
        Some(Attempt {
            rings_until,
            is_lost,
            thread,
            answers: fate.answers().collect(),
            at: at.since(START).as_secs_f64(),
            member: from.0 as usize,
            webhook,
            group: schedule.alerts[*first].group,
            firing,
            resolved,
            response: *response,
            is_answered: *is_answered && is_copied && !is_busy && !is_lost,
            reason: text("notification_reason").to_owned(),
            status: text("status").to_owned(),
            is_regrouped: body["groupLabels"]["instance"].is_string(),
            is_redirected: url.ends_with(NEW_PATH),
            is_summary: body["isSummary"] == true || is_old,
            is_old,
        })
    });
    attempts.flat_map(|attempt| split(schedule, attempt)).collect()
}

/// Returns the time and the webhook of each SMS that is the notice of an acknowledgement.
pub(super) fn notices(receivers: &Receivers) -> Vec<(f64, usize)> {
    let all = receivers.received("phones").iter().filter_map(|sms| {
        let form = str::from_utf8(&sms.body).ok().filter(|form| form.contains("+acknowledged+"))?;
        let webhook = form.strip_prefix("To=%2B1555")?.get(..7)?.parse().ok()?;
        Some((sms.at.since(START).as_secs_f64(), webhook))
    });
    all.collect()
}

/// Splits a summary into one attempt per group.
fn split(schedule: &Schedule, attempt: Attempt) -> Vec<Attempt> {
    if !attempt.is_summary {
        return vec![attempt];
    }
    let groups: BTreeSet<usize> = attempt.alerts().map(|it| schedule.alerts[it].group).collect();
    let is_regrouped = !schedule.webhooks[attempt.webhook].role.is_in_rota()
        && schedule
            .reloads
            .iter()
            .any(|(at, it)| *at <= attempt.at && it.layout == Layout::Regrouped);
    let part = |group| {
        let mut part = Attempt { group, is_regrouped, ..attempt.clone() };
        for alerts in [&mut part.firing, &mut part.resolved] {
            alerts.retain(|it| schedule.alerts[*it].group == group);
        }
        part
    };
    groups.into_iter().map(part).collect()
}
