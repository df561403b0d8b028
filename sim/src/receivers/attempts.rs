//! Connects the simulated receivers with a [`Schedule`]: its webhooks respond to the requests, and
//! the requests become its attempts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use campana_core::{client::Exchange, time::Instant};

use super::{
    behaviour::Behaviour,
    phones::{Fate, Phones},
};
use crate::{
    clock::START,
    host::HostId,
    notification,
    schedule::{Alert, Attempt, Layout, Medium, NEW_PATH, Responder, Response, Schedule},
};

/// An HTTP request and the response to it.
#[derive(Clone, Debug)]
struct Request {
    at: Instant,
    from: HostId,
    url: String,
    body: Arc<[u8]>,
    response: Response,
    is_answered: bool,
}

/// The scripted webhooks and the requests to all receivers.
#[derive(Clone, Debug, Default)]
pub(super) struct AttemptLog {
    /// The webhooks that respond as a schedule says, by URL.
    scripts: BTreeMap<String, Responder>,
    /// Every HTTP request, refused connections included.
    requests: Vec<Request>,
}

impl AttemptLog {
    /// Records a request and how it was treated.
    pub(super) fn record(
        &mut self,
        at: Instant,
        from: HostId,
        exchange: &Exchange,
        behaviour: &Behaviour,
    ) {
        let (url, body) = (exchange.url.expose().to_owned(), exchange.body.clone());
        self.requests.push(Request {
            at,
            from,
            url,
            body,
            response: behaviour.response(),
            is_answered: false,
        });
    }

    pub(super) fn clear(&mut self) {
        self.requests.clear();
    }

    pub(super) fn last_index(&self) -> Option<usize> {
        self.requests.len().checked_sub(1)
    }

    pub(super) fn mark_answered(&mut self, index: usize) {
        self.requests[index].is_answered = true;
    }

    pub(super) fn script(&mut self, url: String, responder: Responder) {
        self.scripts.insert(url, responder);
    }

    pub(super) fn scripted(
        &mut self,
        at: Instant,
        from: HostId,
        exchange: &Exchange,
    ) -> Option<Behaviour> {
        let responder = self.scripts.get_mut(exchange.url.expose().trim_end_matches(NEW_PATH))?;
        let (_, rest) = str::from_utf8(&exchange.body).ok()?.split_once(r#""alertname":""#)?;
        let number = rest.split('"').next()?.strip_prefix("Group");
        let group = number.map_or(Some(Alert::HEARTBEAT), |it| it.parse().ok())?;
        Some(match responder.respond(at.since(START).as_secs_f64(), from.0 as usize, group) {
            Response::Hang => Behaviour::Hangs,
            Response::Refused => Behaviour::Refuses,
            Response::Status { code, retry_after, after } => {
                let header = retry_after.map(|it| ("retry-after".to_owned(), it.to_string()));
                let (headers, after) =
                    (header.into_iter().collect(), Duration::from_secs_f64(after));
                Behaviour::Responds { status: code, headers, after }
            }
        })
    }

    pub(super) fn attempts(
        &self,
        schedule: &Schedule,
        urls: &[String],
        phones: &Phones,
    ) -> Vec<Attempt> {
        let labels = schedule.alerts.iter().enumerate().map(|(index, it)| (it.label(), index));
        let labels: BTreeMap<String, usize> = labels.collect();
        let indices = |alerts: Vec<String>| {
            let mut indices: Vec<usize> = alerts.iter().map(|label| labels[label]).collect();
            indices.sort_unstable();
            indices
        };
        let attempts = self.requests.iter().enumerate().filter_map(
            |(index, Request { at, from, url, body, response, is_answered })| {
                let webhook =
                    urls.iter().position(|known| known == url.trim_end_matches(NEW_PATH))?;
                let body = serde_json::from_slice(body).expect("a webhook gets JSON");
                let [firing, resolved] = notification::labels(&body).map(indices);
                let first =
                    firing.iter().chain(&resolved).next().expect("a notification has alerts");
                let fate = phones.fates.get(&index).cloned().unwrap_or_default();
                let Fate { rings_until, is_lost, thread, copy, .. } = fate;
                let is_copied = thread.is_none_or(|it| it == index)
                    || copy.is_some_and(|it| self.requests[it].is_answered);
                // A lost SMS, or a call that gets the busy tone, is repeated like a request without
                // a response.
                let is_busy =
                    schedule.webhooks[webhook].medium == Medium::Call && rings_until.is_none();
                let is_old = body["isOld"] == true
                    || notification::text(&body["groupKey"]).starts_with("{}/old_pages:");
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
                    reason: notification::text(&body["notification_reason"]),
                    status: notification::text(&body["status"]),
                    is_regrouped: body["groupLabels"]["instance"].is_string(),
                    is_redirected: url.ends_with(NEW_PATH),
                    is_summary: body["isSummary"] == true || is_old,
                    is_old,
                })
            },
        );
        attempts.flat_map(|it| split(schedule, it)).collect()
    }
}

/// Splits a summary into one attempt per group.
fn split(schedule: &Schedule, attempt: Attempt) -> Vec<Attempt> {
    if !attempt.is_summary {
        return vec![attempt];
    }
    let groups: BTreeSet<usize> = attempt.alerts().map(|it| schedule.alerts[it].group).collect();
    let is_regrouped = !schedule.is_in_rota(schedule.webhooks[attempt.webhook].role)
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
