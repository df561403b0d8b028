//! The HTTP responses for the results of the engine's requests.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
};

use campana_base::json::{Escape, Json};
use campana_model::{
    on_call::{Escalated, Paged},
    silence::{Id, SetError},
};
use campana_snapshot::request::{RequestError, RequestResult, Response};

use super::{
    Head, Response as Http, Site, acknowledge_form, hand_page_form, heartbeat_failures,
    override_form, page, receiver_test, route::Endpoint, what_if,
};

/// The forms that get an error as text.
const PLAIN_FORMS: [Endpoint; 4] = [
    Endpoint::AcknowledgeForm,
    Endpoint::ClearFailuresForm,
    Endpoint::HandPageForm,
    Endpoint::OverrideForm,
];

impl Site {
    /// Converts the result of a request into an HTTP response.
    pub fn respond(&self, head: &Head<'_>, result: RequestResult) -> Http {
        let target = self.target(head).ok();
        if let Err(RequestError::Forbidden(reason)) = &result {
            return self.refuse(head, target.as_ref(), 403, reason);
        }
        // A form of the web UI gets a redirect where the API gets JSON.
        let is_form = |endpoint| target.as_ref().is_some_and(|it| it.endpoint == endpoint);
        let api = |response| self.add_api_headers(response, head);
        let what_if = |result| {
            if is_form(Endpoint::AskWhatIf) {
                page::what_if_redirect(self, head, &result)
            } else {
                api(what_if::to_response(&result))
            }
        };
        let form = match target.as_ref().map(|it| it.endpoint) {
            Some(Endpoint::AcknowledgeForm) => acknowledge_form::respond(self, head, &result),
            Some(Endpoint::ClearFailuresForm) => {
                heartbeat_failures::respond_to_form(self, head, &result)
            }
            Some(Endpoint::HandPageForm) => hand_page_form::respond(self, head, &result),
            Some(Endpoint::OverrideForm) => override_form::respond(self, head, &result),
            _ => None,
        };
        #[deny(clippy::wildcard_enum_match_arm, reason = "a new response needs its own arm")]
        let succeeded = |response| match response {
            Response::AlertsPosted(errors) if !errors.is_empty() => {
                api(Http::message(400, &errors.join("\n")))
            }
            Response::AlertsPosted(_)
            | Response::AcknowledgementExpired
            | Response::AlreadyEnded
            | Response::BeatAccepted
            | Response::OverrideEnded
            | Response::PageResolved
            | Response::SilenceExpired => api(Http::empty(200)),
            Response::ReportFaulted(fault) => api(Http::message(400, &fault)),
            Response::Acknowledged(id) => api(created("acknowledgementID", &id)),
            Response::AcknowledgedWithoutPages { id, open_pages } => {
                api(acknowledged_without_pages(&id, &open_pages))
            }
            Response::FailuresCleared(count) => api(heartbeat_failures::cleared(count)),
            Response::Paged(page) => api(paged(&page)),
            Response::Escalated(it) => api(Http::json(200, escalated(&it))),
            Response::OverrideCreated(id) => api(created("overrideID", &id)),
            Response::SilenceStored(id) => api(created("silenceID", &id.0)),
            Response::SilencesImported(all) => api(Http::json(200, import_results(&all))),
            Response::ReceiverTested(all) => api(receiver_test::to_response(&Ok(all))),
            Response::DryRun(report) => Http::json(200, report),
            Response::Reloaded(warnings) => reloaded(warnings.as_deref()),
            Response::WhatIf(job) => what_if(Ok(job)),
            _ => unreachable!("every response has an arm, as the lint above checks"),
        };
        let response = form.unwrap_or_else(|| match result {
            Ok(response) => succeeded(response),
            Err(RequestError::WhatIf(error)) => what_if(Err(error)),
            Err(RequestError::ReceiverTest(error)) => api(receiver_test::to_response(&Err(error))),
            Err(RequestError::NotFound) => api(Http::empty(404)),
            Err(error @ (RequestError::Reload(_) | RequestError::DryRun(_))) => {
                Http::text(500, format!("{error}\n"))
            }
            Err(error @ RequestError::Stopping) => Http::text(503, format!("{error}\n")),
            Err(error) if PLAIN_FORMS.into_iter().any(is_form) => {
                Http::text(status(&error), format!("{error}\n"))
            }
            Err(error) => api(Http::message(status(&error), &error.to_string())),
        });
        response.handler(target.map_or("", |it| it.handler))
    }
}

const fn status(error: &RequestError) -> u16 {
    match error {
        RequestError::NotDurable(_) | RequestError::Unchecked => 503,
        RequestError::Silence(SetError::NotFound) | RequestError::UnknownHeartbeat => 404,
        _ => 400,
    }
}

/// Returns the response to a successful reload, with the lines of its warnings.
fn reloaded(warnings: Option<&str>) -> Http {
    let Some(lines) = warnings else { return Http::empty(200) };
    Http::text(200, format!("The new configuration is active. Warnings:\n{lines}\n"))
}

fn created(key: &'static str, id: &str) -> Http {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| json.text(key, id));
    Http::json(200, json.text)
}

fn acknowledged_without_pages(id: &str, open_pages: &[Arc<str>]) -> Http {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.text("acknowledgementID", id);
        write_open_pages(json, open_pages);
    });
    Http::json(200, json.text)
}

fn write_open_pages(json: &mut Json, ids: &[Arc<str>]) {
    if !ids.is_empty() {
        json.texts("openPages", ids.iter().map(|id| &**id));
    }
}

fn paged(page: &Paged) -> Http {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.text("pageID", &page.id);
        json.text("receiver", &page.receiver);
        page.person.iter().for_each(|person| json.text("person", person));
    });
    Http::json(200, json.text)
}

fn escalated(it: &Escalated) -> String {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.text("escalationID", &it.id);
        json.key("steps");
        json.list(&it.steps, |json, step| {
            json.object(|json| {
                json.text("fingerprint", &step.fingerprint.to_string());
                json.text("receiver", &step.receiver);
                step.person.iter().for_each(|it| json.text("person", it));
            });
        });
        write_open_pages(json, &it.open_pages);
    });
    json.text
}

/// Returns the result of a silence import as JSON: the IDs in request order, and the errors of the
/// rejected silences.
fn import_results(results: &[Result<Id, String>]) -> String {
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        let ids = results.iter().map(|result| result.as_ref().map_or("", |id| &*id.0));
        json.texts("silenceIDs", ids);
        let errors = results.iter().enumerate();
        let errors = errors.filter_map(|(index, result)| Some((index, result.as_ref().err()?)));
        json.key("errors");
        json.list(errors, |json, (index, error)| {
            json.object(|json| {
                json.number("index", index);
                json.text("message", error);
            });
        });
    });
    json.text
}
