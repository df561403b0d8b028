//! The requests about pages by hand, and the notifications that carry their alerts.

use campana_sim_world::{Receivers, Request, START};
use campana_web::api::Response;
use serde_json::{Value, json};

use crate::{
    run::{PageAttempt, PageReceipt},
    schedule::{Alert, Page, PageRequest, Paging, Schedule, Selector},
};

const PAGE_LABEL: &str = "campana_page";

/// The results of the requests about one page.
#[derive(Clone, Default)]
pub(super) struct PageClient {
    pub(super) receipt: PageReceipt,
    page_id: Option<String>,
    answer_id: Option<String>,
}

impl PageClient {
    /// Returns the method with the path, and the body of a request, unless it lacks an ID.
    pub(super) fn request(
        &mut self,
        (index, page): (usize, &Page),
        request: PageRequest,
        at: f64,
    ) -> Option<(String, Value)> {
        let matchers =
            |name: &str, value: &str| json!([{"name": name, "value": value, "isRegex": false}]);
        let PageReceipt { page: created, answer, .. } = &mut self.receipt;
        Some(match request {
            PageRequest::Create => {
                created.may_exist = true;
                let mut body = json!({"receiver": Paging::RECEIVER, "createdBy": "sim"});
                if let Some((name, value)) = page.copies.map(|group| Selector::Group(group).label())
                {
                    body["matchers"] = matchers(name, &value);
                    body["comment"] = Page::text(index).into();
                    ("POST /api/v2/escalations".into(), body)
                } else {
                    body["summary"] = Page::text(index).into();
                    ("POST /api/v2/pages".into(), body)
                }
            }
            PageRequest::Answer => {
                let (_, span) = page.answer?;
                let body = json!({
                    "matchers": matchers(PAGE_LABEL, self.page_id.as_ref()?),
                    "createdBy": "sim",
                    "duration": format!("{:.0}s", span.length()),
                });
                answer.may_exist = true;
                ("POST /api/v2/acknowledgements".into(), body)
            }
            PageRequest::TakeBack => {
                let id = self.answer_id.as_ref()?;
                answer.expired_at = Some(at);
                (format!("DELETE /api/v2/acknowledgements/{id}"), Value::Null)
            }
            PageRequest::Resolve => {
                let id = self.page_id.as_ref()?;
                created.expired_at = Some(at);
                (format!("DELETE /api/v2/pages/{id}"), Value::Null)
            }
        })
    }

    /// Records a response, and returns whether the request can get it. The checker judges whether
    /// the member could lack the page.
    pub(super) fn accept(
        &mut self,
        schedule: &Schedule,
        page: &Page,
        request: PageRequest,
        response: &Response,
    ) -> bool {
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let id = |key: &str| body[key].as_str().map(String::from);
        let PageReceipt { page: created, answer, originals, refused } = &mut self.receipt;
        match (request, response.status) {
            (PageRequest::Create, 200) => {
                created.is_confirmed = true;
                self.page_id = id("pageID").or_else(|| id("escalationID"));
                let steps = body["steps"].as_array().into_iter().flatten();
                let original =
                    |step: &Value| super::alert_of(schedule, step["fingerprint"].as_str()?);
                *originals = steps.filter_map(original).collect();
                return self.page_id.is_some() && originals.is_empty() == page.copies.is_none();
            }
            (PageRequest::Answer, 200) => {
                answer.is_confirmed = true;
                self.answer_id = id("acknowledgementID");
            }
            (PageRequest::TakeBack, 200) => answer.is_expiry_confirmed = true,
            (PageRequest::Resolve, 200) => created.is_expiry_confirmed = true,
            (PageRequest::Create, 400) if page.copies.is_some() => created.may_exist = false,
            (PageRequest::Answer, 400) => answer.may_exist = false,
            (PageRequest::TakeBack, 404) => answer.expired_at = None,
            (PageRequest::Resolve, 404) => created.expired_at = None,
            _ => return false,
        }
        refused.extend((response.status != 200).then_some(request));
        true
    }
}

/// Returns whether a notification has an alert of a page.
pub(super) fn has_page(body: &Value) -> bool {
    alerts(body).any(|alert| alert["labels"][PAGE_LABEL].is_string())
}

/// Returns each alert of the requests that have a page or go to a recipient of pages, in order.
pub(super) fn attempts(receivers: &Receivers, schedule: &Schedule) -> Vec<PageAttempt> {
    let Some(paging) = &schedule.paging else { return Vec::new() };
    let mut attempts = Vec::new();
    for Request { at, from, url, body, response, is_answered } in receivers.requests() {
        let recipient = paging.webhooks.keys().copied().find(|own| own.url() == *url);
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        if recipient.is_none() && !has_page(&body) {
            continue;
        }
        let has_resolution = alerts(&body).any(|alert| alert["status"] != "firing");
        attempts.extend(alerts(&body).map(|alert| {
            let (labels, annotations) = (&alert["labels"], &alert["annotations"]);
            let has_text = |index: &usize| {
                ["summary", "comment"].iter().any(|name| annotations[name] == Page::text(*index))
            };
            let is_original =
                |own: &Alert| own.all_labels().all(|(name, value)| labels[name] == value);
            PageAttempt {
                at: at.since(START).as_secs_f64(),
                member: from.0 as usize,
                recipient,
                page: (0..paging.pages.len()).find(has_text),
                original: schedule.alerts.iter().position(is_original),
                fires: alert["status"] == "firing",
                is_listed: has_resolution || has_several_pages(&body),
                response: *response,
                is_answered: *is_answered,
            }
        }));
    }
    attempts
}

fn has_several_pages(body: &Value) -> bool {
    let first = &body["alerts"][0]["labels"][PAGE_LABEL];
    alerts(body).any(|alert| alert["labels"][PAGE_LABEL] != *first)
}

fn alerts(body: &Value) -> impl Iterator<Item = &Value> {
    body["alerts"].as_array().into_iter().flatten()
}
