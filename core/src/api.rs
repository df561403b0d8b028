//! The HTTP layer: Alertmanager's API v2 and the endpoints around it. Turns requests into calls,
//! queries and responses.
//!
//! A runtime reads the request head and passes it to [`Site::admit`]. If the request is admitted,
//! the runtime reads the body, passes both to [`Site::handle`] and performs the resulting
//! [`Action`]: it sends a response, makes a call to the node and sends [`Site::reply`], or runs a
//! query on the node's view. None of these steps keeps state, so they can run on any thread.
//!
//! Status codes, bodies, headers and the order of checks match Alertmanager, including the quirks
//! of its framework, because clients depend on them. There are a few deliberate differences. Bodies
//! have a size limit (413). A `null` in place of an alert or a matcher yields a 400 instead of a
//! closed connection. A silence with several matcher sets does not break the silence list:
//! `matchers` holds its first set and `matcherSets` holds all of them.
//!
//! Tools expect a known Alertmanager version in `versionInfo.version` of the status, so that field
//! holds the version that campana is compatible with. `branch` is `campana`, and `revision` holds
//! campana's own version.

mod access;
mod acknowledge_form;
mod acknowledgements;
pub(crate) mod decode;
pub(crate) mod eviction;
mod forecast;
pub mod frame;
pub(crate) mod guard;
mod head;
pub(crate) mod health;
mod heartbeats;
pub(crate) mod history;
pub(crate) mod json;
mod maintenance;
mod mount;
mod origin;
mod page;
mod params;
mod query;
mod receiver_test;
mod refusals;
mod respond;
mod response;
mod route;
mod served;
mod side;
mod site;
mod stream;
#[cfg(test)]
mod tests;
mod uri;
mod what_if;

use alloc::{
    borrow::Cow,
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec,
    vec::Vec,
};

pub use self::{
    access::Denial,
    eviction::{ConnectionState, EvictionQueue},
    guard::{Checked, Guard, Login, PasswordCheck},
    head::Head,
    query::Query,
    refusals::RefusalLog,
    response::{PLAIN_ON_TLS, Response},
    side::{ForecastFn, ForecastSubject, QueryContext},
    site::Site,
    stream::ResponseStream,
};
use self::{
    decode::{refuse, silence::SILENCE_BODY_MAX},
    history::HistoryQuery,
    params::Params,
    query::QueryKind,
    route::{Endpoint, Operation, Target, route},
};
pub use crate::call::{
    Call, IntegrationTestResult, ReceiverTest, ReceiverTestError, Reply, Request,
    TestNotificationResult, WhatIfRequest,
};
use crate::{
    event::Event,
    label::quote::quote,
    silence::{Id, SetError},
    time::{Timestamp, duration::format_go_duration},
    wire::json::{Escape, Json},
};

/// Maximum body size of `POST /api/v2/alerts` in bytes. Prometheus posts 64 to 256 alerts at once,
/// a few hundred kilobytes. A larger body gets status 413.
pub const ALERTS_BODY_MAX: usize = 32 << 20;

/// Maximum body size of a bulk silence request in bytes: several such requests fit into the
/// journal's buffer (`JOURNAL_PENDING_BYTES_MAX`). A larger body gets status 413.
pub const SILENCES_BODY_MAX: usize = 8 << 20;

/// Maximum bytes of an ignored body, such as one sent with GET. A larger body gets status 413.
pub const OTHER_BODY_MAX: usize = 64 << 10;

/// The decision about a request, based on its head alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admit {
    /// Send this response without reading the body.
    Respond(Response),
    /// Read the body and pass it to [`Site::handle`]. Send [`Site::body_too_large`] if it exceeds
    /// the limit.
    Read {
        /// The maximum body size in bytes.
        body_max: usize,
    },
}

/// The result of handling a request.
#[derive(Clone, Debug)]
pub struct Handled {
    /// The action for the runtime to perform.
    pub action: Action,
    /// The events to log.
    pub events: Vec<Event>,
}

impl Handled {
    const fn respond(response: Response) -> Self {
        Self { action: Action::Respond(response), events: Vec::new() }
    }
}

/// The action that the runtime must perform for a request.
#[derive(Clone, Debug)]
pub enum Action {
    /// Send this response.
    Respond(Response),
    /// Pass this call to the node, and send [`Site::reply`] for its reply.
    Call(Call),
    /// Send [`Query::answer`], or stream the response with [`Query::begin`].
    Query(Query),
}

impl Site {
    /// Admits or rejects a request based on its head alone.
    pub fn admit(&self, head: &Head<'_>) -> Admit {
        self.target(head).map_or_else(Admit::Respond, |target| self.admit_target(head, &target))
    }

    fn admit_target(&self, head: &Head<'_>, target: &Target<'_>) -> Admit {
        let body_max = match target.endpoint {
            Endpoint::V2(Operation::PostAlerts) => ALERTS_BODY_MAX,
            Endpoint::V2(
                Operation::PostSilence | Operation::Forecast | Operation::PostAcknowledgement,
            ) => SILENCE_BODY_MAX,
            Endpoint::V2(Operation::PostSilences) => SILENCES_BODY_MAX,
            Endpoint::V2(Operation::AskWhatIf) | Endpoint::AskWhatIf => ALERTS_BODY_MAX,
            Endpoint::AcknowledgeForm => SILENCE_BODY_MAX,
            // These bodies are ignored; they are read to keep the connection usable.
            _ => OTHER_BODY_MAX,
        };
        let response = match target.endpoint {
            Endpoint::V2(it) if it.uses_json() && head.has_body() && !head.has_json() => {
                not_json(head)
            }
            Endpoint::V2(it) if it.uses_json() && !head.accepts_json() => {
                let text =
                    "unsupported media type requested, only [application/json] are available";
                Response::error(406, 406, text)
            }
            _ if head.content_length().is_some_and(|length| length > body_max as u64) => {
                let text = format!("the request body is too large: the limit is {body_max} bytes");
                return Admit::Respond(too_large(&text).handler(target.handler));
            }
            _ => return Admit::Read { body_max },
        };
        Admit::Respond(self.add_api_headers(response.handler(target.handler), head))
    }

    /// Decodes and validates a request. Has no side effects; the cost is proportional to the body
    /// size. Under access rules, use [`handle_as`](Self::handle_as).
    pub fn handle(&self, head: &Head<'_>, body: &[u8]) -> Handled {
        match self.target(head) {
            Ok(target) => self.handle_target(head, body, &target),
            Err(response) => Handled::respond(response),
        }
    }

    /// Returns whether a request is for an endpoint that reads history, without decoding it.
    #[doc(hidden)]
    pub fn reads_history(&self, head: &Head<'_>) -> bool {
        let wants_history =
            |page: crate::ui::Page| page.wants_history(Timestamp::EPOCH, 0).is_some();
        matches!(head.method, "GET" | "HEAD")
            && !self.storage.is_empty()
            && self.target(head).is_ok_and(|target| match target.endpoint {
                Endpoint::Page => page::find(self, head).is_some_and(wants_history),
                endpoint => matches!(endpoint, Endpoint::V2(Operation::History(_))),
            })
    }

    fn handle_target(&self, head: &Head<'_>, body: &[u8], target: &Target<'_>) -> Handled {
        let respond = Handled::respond;
        let query = |kind| {
            let handler = target.handler;
            let allowed = self.origins.allowed(head);
            let action =
                Action::Query(Query { kind, handler, allowed, history: None, actor: None });
            Handled { action, events: Vec::new() }
        };
        match target.endpoint {
            Endpoint::Page => match page::find(self, head) {
                Some(page) => query(QueryKind::Page(
                    Box::new(page),
                    page::offset(head),
                    self.mount.link_prefix(head),
                )),
                None => respond(Response::empty(404)),
            },
            Endpoint::AskWhatIf => {
                let action = match page::what_if(body) {
                    Ok(request) => Action::Call(Call::WhatIf(request)),
                    Err(response) => Action::Respond(response.handler(target.handler)),
                };
                Handled { action, events: Vec::new() }
            }
            Endpoint::AcknowledgeForm => match acknowledge_form::read(body) {
                Ok(request) => Handled { action: Action::Call(request.into()), events: Vec::new() },
                Err(response) => respond(response.handler(target.handler)),
            },
            Endpoint::Description => {
                let response = page::description(self, head).handler(target.handler);
                respond(self.add_api_headers(response, head))
            }
            Endpoint::Asset(asset) if page::is_cached(head, asset) => {
                respond(page::not_modified(asset).handler(target.handler))
            }
            Endpoint::Asset(asset) => query(QueryKind::Asset(asset)),
            Endpoint::Healthy => {
                respond(ok_response(head.method != "HEAD").handler(target.handler))
            }
            Endpoint::Ready => query(QueryKind::Ready { has_body: head.method != "HEAD" }),
            Endpoint::Metrics => {
                let params = Params::new(head.raw_query().unwrap_or_default(), self.mode);
                query(QueryKind::Metrics(params.all("name[]").map(String::from).collect()))
            }
            Endpoint::Reload => {
                let params = Params::new(head.raw_query().unwrap_or_default(), self.mode);
                let dry_run = params.all("dry_run").last().is_some_and(|value| value == "true");
                Handled { action: Action::Call(Call::Reload { dry_run }), events: Vec::new() }
            }
            Endpoint::V1 => v1(head, target),
            Endpoint::V2(operation) => {
                let mut events = Vec::new();
                // An HTTP/2 request head does not have to announce a body.
                let is_unannounced = !body.is_empty() && !head.has_body();
                let done = if is_unannounced && operation.uses_json() && !head.has_json() {
                    Err(not_json(head))
                } else {
                    self.operate(head, body, operation, target, &mut events)
                };
                let action = done.unwrap_or_else(|response| {
                    Action::Respond(self.add_api_headers(response.handler(target.handler), head))
                });
                if let Action::Respond(response) = &action {
                    events.push(refused(head, response));
                }
                Handled { action, events }
            }
        }
    }

    /// Converts the node's reply to a call into an HTTP response.
    pub fn reply(&self, head: &Head<'_>, reply: Reply) -> Response {
        if let Some(reason) = reply.refusal() {
            return self.refuse(head, self.target(head).ok().as_ref(), 403, reason);
        }
        if let Some(response) = acknowledge_form::reply(self, head, &reply) {
            return response;
        }
        let (response, is_v2) = match reply {
            Reply::AlertsPosted(errors) if errors.is_empty() => (Response::empty(200), true),
            Reply::Drilled(result) => (receiver_test::to_response(&result), true),
            Reply::AlertsPosted(errors) => (Response::message(400, &errors.join("\n")), true),
            Reply::NotStored(text) => (Response::message(503, &text), true),
            Reply::SilenceExpired(Ok(())) => (Response::empty(200), true),
            Reply::SilenceExpired(Err(_)) => match self.target(head).map(|it| it.endpoint) {
                Ok(Endpoint::V2(Operation::Beat)) => (heartbeats::unknown(), true),
                _ => (Response::empty(404), true),
            },
            Reply::SilencePut(Ok(id)) => {
                let endpoint = self.target(head).map(|target| target.endpoint);
                let is_acknowledgement =
                    endpoint == Ok(Endpoint::V2(Operation::PostAcknowledgement));
                let key = if is_acknowledgement { "acknowledgementID" } else { "silenceID" };
                let mut json = Json::new(Escape::Separators);
                json.object(|json| json.text(key, &id.0));
                (Response::json(200, json.text), true)
            }
            Reply::SilencePut(Err(error)) => {
                let status = if error == SetError::NotFound { 404 } else { 400 };
                (Response::message(status, &error.to_string()), true)
            }
            Reply::SilencesPut(results) => (Response::json(200, import_results(&results)), true),
            Reply::Rehearsed(Ok(report)) => (Response::json(200, report), false),
            Reply::Reloaded(Ok(())) => (Response::empty(200), false),
            Reply::ReloadedWithWarnings(warnings) => {
                let text = "The new configuration is active. Warnings:";
                (Response::text(200, format!("{text}\n{warnings}\n")), false)
            }
            Reply::Reloaded(Err(error)) | Reply::Rehearsed(Err(error)) => {
                (Response::text(500, format!("failed to reload config: {error}\n")), false)
            }
            Reply::WhatIf(result) => match self.target(head).map(|target| target.endpoint) {
                Ok(Endpoint::AskWhatIf) => (page::what_if_redirect(self, head, &result), false),
                _ => (what_if::to_response(&result), true),
            },
            Reply::Stopping => (Response::text(503, "The server is shutting down.\n"), false),
        };
        let handler = self.target(head).map_or("", |target| target.handler);
        let response = response.handler(handler);
        if is_v2 { self.add_api_headers(response, head) } else { response }
    }

    /// Returns the response for a GET request that exceeds the concurrency limit.
    pub fn gate_full(&self) -> Response {
        let max = self.get_max;
        let text =
            format!("Limit of concurrent GET requests reached ({max}), try again later.\n\n");
        Response::text(503, text)
    }

    /// Returns the response for a request that timed out.
    pub fn timed_out(&self) -> Response {
        let timeout = format_go_duration(self.timeout.unwrap_or_default());
        Response::empty(503)
            .header("Content-Type", "text/plain; charset=utf-8")
            .body(format!("Exceeded configured timeout of {timeout}.\n"))
    }

    /// Returns the response for a body that exceeds the size limit.
    pub fn body_too_large(&self) -> Response {
        too_large("the request body is too large")
    }

    /// Routes a request, or returns an immediate response, such as that to a CORS preflight.
    fn target<'a>(&self, head: &Head<'a>) -> Result<Target<'a>, Response> {
        let found = route(&self.mount, head);
        let handler = match &found {
            Ok(target) => Cow::Borrowed(target.handler),
            Err(response) => response.handler.clone(),
        };
        let is_v2 = handler.starts_with("/api/v2/");
        if is_v2 && let Some(response) = self.origins.preflight(head) {
            return Err(Response { handler, ..response });
        }
        match found {
            Ok(target)
                if matches!(
                    target.endpoint,
                    Endpoint::Reload
                        | Endpoint::AskWhatIf
                        | Endpoint::V2(Operation::Beat | Operation::TestReceiver)
                        | Endpoint::AcknowledgeForm
                ) && self.origins.is_foreign(head) =>
            {
                let text = "cross-origin request denied; allow the origin with --web.cors.origin\n";
                Err(Response { handler, ..Response::text(403, text) })
            }
            Err(response) if is_v2 => Err(self.add_api_headers(response, head)),
            found => found,
        }
    }

    /// Adds the headers that every API v2 response carries.
    fn add_api_headers(&self, response: Response, head: &Head<'_>) -> Response {
        self.origins.add_api_headers(response, self.origins.allowed(head))
    }

    fn operate(
        &self,
        head: &Head<'_>,
        body: &[u8],
        operation: Operation,
        target: &Target<'_>,
        events: &mut Vec<Event>,
    ) -> Result<Action, Response> {
        let mut params = Params::new(head.raw_query().unwrap_or_default(), self.mode);
        let kind = match operation {
            Operation::PostAlerts => {
                let batch = decode::alerts(body, self.mode).map_err(refuse)?;
                return Ok(Action::Call(Call::PostAlerts(batch)));
            }
            Operation::PostSilence => {
                let draft = decode::silence(body).map_err(refuse)?;
                return Ok(Action::Call(Call::PutSilence(Box::new(draft))));
            }
            Operation::PostSilences => {
                let drafts = decode::silences(body).map_err(refuse)?;
                return Ok(Action::Call(Call::PutSilences(drafts)));
            }
            Operation::TestReceiver => {
                return Ok(Action::Call(Call::Drill(Box::new(ReceiverTest::read(&params)?))));
            }
            Operation::AskWhatIf if self.storage.is_empty() => return Err(no_history()),
            Operation::AskWhatIf => {
                return Ok(Action::Call(Call::WhatIf(what_if::read(&params, body)?)));
            }
            Operation::WhatIf => {
                let request = WhatIfRequest::Look(what_if::number(&target.id)?);
                return Ok(Action::Call(Call::WhatIf(request)));
            }
            Operation::CancelWhatIf => {
                let request = WhatIfRequest::Cancel(what_if::number(&target.id)?);
                return Ok(Action::Call(Call::WhatIf(request)));
            }
            Operation::Forecast => {
                QueryKind::Forecast(Box::new(decode::silence(body).map_err(refuse)?))
            }
            Operation::ExpireSilence => {
                let id = uuid("silenceID", &target.id)?;
                return Ok(Action::Call(Call::ExpireSilence(Id::from(id))));
            }
            Operation::Silence => QueryKind::Silence(uuid("silenceID", &target.id)?.to_string()),
            Operation::PostAcknowledgement => {
                let draft = decode::acknowledgement(body, self.mode).map_err(refuse)?;
                return Ok(Action::Call(Request::Acknowledge(Box::new(draft)).into()));
            }
            Operation::ExpireAcknowledgement => {
                let id = uuid("id", &target.id)?.into();
                return Ok(Action::Call(Request::ExpireAcknowledgement(id).into()));
            }
            Operation::Acknowledgement => {
                QueryKind::Acknowledgement(uuid("id", &target.id)?.into())
            }
            Operation::Acknowledgements => QueryKind::Acknowledgements(params.acknowledgements()?),
            Operation::Explain => QueryKind::Explain(target.id.to_string()),
            Operation::Status => QueryKind::Status,
            Operation::WhoAmI => QueryKind::WhoAmI,
            Operation::Health => QueryKind::Health,
            Operation::Beat => return Ok(Action::Call(heartbeats::beat(head, &target.id))),
            Operation::Heartbeats => QueryKind::Heartbeats,
            Operation::MaintenanceWindows => QueryKind::MaintenanceWindows,
            Operation::History(resource) if !self.storage.is_empty() => {
                QueryKind::History(Box::new(HistoryQuery::read(&mut params, resource)?))
            }
            Operation::History(_) => return Err(no_history()),
            Operation::Receivers => QueryKind::Receivers(params.receiver_matchers()?),
            Operation::Alerts => QueryKind::Alerts(params.alert_filter()?),
            Operation::Groups => QueryKind::Groups(params.alert_filter()?),
            Operation::Silences => {
                let (states, filter) = params.silences()?;
                QueryKind::Silences(states, filter)
            }
        };
        events.append(&mut params.events);
        let handler = target.handler;
        let allowed = self.origins.allowed(head);
        Ok(Action::Query(Query { kind, handler, allowed, history: None, actor: None }))
    }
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

/// Returns a 413 response. It closes the connection, because the rest of the body is not read.
fn too_large(text: &str) -> Response {
    Response::error(413, 413, text).header("Connection", "close")
}

fn no_history() -> Response {
    let text = "history is disabled: --history.retention or --history.size-max is 0";
    Response::message(404, text)
}

/// Checks that `id` looks like a UUID: 8-4-4-4-12 hex digits, or 32 without dashes.
fn uuid<'a>(parameter: &str, id: &'a str) -> Result<&'a str, Response> {
    let is_dash = |i: usize| matches!(i, 8 | 13 | 18 | 23);
    let is_hex = |b: u8| b.is_ascii_hexdigit();
    let is_uuid = match id.len() {
        32 => id.bytes().all(is_hex),
        36 => id.bytes().enumerate().all(|(i, b)| if is_dash(i) { b == b'-' } else { is_hex(b) }),
        _ => false,
    };
    if is_uuid {
        return Ok(id);
    }
    let text = format!("{parameter} in path must be of type uuid: {}", quote(id));
    Err(Response::error(422, 601, &text))
}

fn v1(head: &Head<'_>, target: &Target<'_>) -> Handled {
    let body = "{\"status\":\"deprecated\",\"error\":\"API v1 was deprecated in version 0.16.0 and \
        removed in version 0.27.0; use the equivalent API v2 endpoint\"}";
    let response = Response::json(410, body.into()).handler(target.handler);
    let event =
        Event::ApiV1Used { method: head.method.to_string(), path: head.raw_path().to_string() };
    Handled { action: Action::Respond(response), events: vec![event] }
}

fn refused(head: &Head<'_>, response: &Response) -> Event {
    Event::RequestRefused {
        method: head.method.to_string(),
        path: head.raw_path().to_string(),
        code: response.status,
        err: String::from_utf8_lossy(&response.body).trim_end().to_string(),
    }
}

/// Returns the response for a successful health or readiness check.
fn ok_response(has_body: bool) -> Response {
    let body = if has_body { "OK" } else { "" };
    Response::empty(200).header("Content-Type", "text/plain; charset=utf-8").body(body.into())
}

fn not_json(head: &Head<'_>) -> Response {
    let media = quote(&head.media_type());
    let text = format!("unsupported media type {media}, only [application/json] are allowed");
    Response::error(415, 415, &text)
}

released_names!(api);
