//! The HTTP layer: Alertmanager's API v2 and the endpoints around it. Turns requests into calls,
//! queries and responses.
//!
//! A runtime reads the request head and passes it to [`Site::admit`]. If the request is admitted,
//! the runtime reads the body, passes both to [`Site::route`] and performs the resulting
//! [`Next`]: it sends a response, makes a call to the node and sends [`Site::respond`], or runs a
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
mod beat_body;
pub(crate) mod decode;
mod error_page;
pub(crate) mod eviction;
mod forecast;
mod form;
pub mod frame;
pub(crate) mod guard;
mod hand_page_form;
mod hand_pages;
mod head;
pub(crate) mod health;
mod heartbeat_failures;
mod heartbeats;
pub(crate) mod history;
pub(crate) mod json;
mod maintenance;
mod mount;
mod origin;
mod override_form;
mod page;
mod params;
mod previews;
mod query;
mod query_context;
mod receiver_test;
mod refusals;
mod respond;
mod response;
mod result;
pub(crate) mod route;
mod schedules;
mod served;
mod site;
mod stream;
mod submit;
#[cfg(test)]
mod tests;
mod unknown;
mod uri;
mod what_if;

use alloc::{
    borrow::Cow,
    boxed::Box,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec,
    vec::Vec,
};

pub use self::{
    access::Denial,
    beat_body::ReportBody,
    eviction::{ConnectionState, EvictionQueue, HEAD_GRACE},
    guard::{Checked, Guard, Login, PasswordCheck},
    head::Head,
    query::Query,
    query_context::{ForecastFn, QueryContext},
    refusals::{
        RefusalLog,
        challenges::{Challenge, Challenges},
    },
    response::{PLAIN_ON_TLS, Response},
    served::served,
    site::Site,
    stream::ResponseStream,
};
use self::{
    decode::{refuse, silence::SILENCE_BODY_MAX},
    history::HistoryQuery,
    origin::CROSS_ORIGIN,
    params::Params,
    query::QueryKind,
    route::{Endpoint, Operation, Target, route},
    schedules::ScheduleQuery,
};
pub use campana_snapshot::request::{
    IntegrationTestResult, ReceiverTest, ReceiverTestError, TestNotificationResult, WhatIfRequest,
};

use campana_base::{
    event::Event,
    time::{Timestamp, duration::format_go_duration},
};
use campana_config::access::Actor;
use campana_labels::quote::quote;
use campana_model::silence::Id;
use campana_snapshot::request;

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
    /// Read the body and pass it to [`Site::route`]. Send [`Site::body_too_large`] if it exceeds
    /// the limit.
    Read {
        /// The maximum body size in bytes.
        body_max: usize,
    },
}

/// The result of handling a request.
#[derive(Clone, Debug)]
pub struct Routed {
    /// The action for the runtime to perform.
    pub action: Next,
    /// The events to log.
    pub events: Vec<Event>,
}

impl Routed {
    const fn respond(response: Response) -> Self {
        Self { action: Next::Respond(response), events: Vec::new() }
    }
}

/// The action that the runtime must perform for a request.
#[derive(Clone, Debug)]
pub enum Next {
    /// Send this response.
    Respond(Response),
    /// Pass this request and its actor to the engine, and send [`Site::respond`] for the result.
    Request(Option<Arc<Actor>>, request::Request),
    /// Send [`Query::response`], or stream the response with [`Query::begin`].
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
                Operation::PostSilence
                | Operation::Forecast
                | Operation::PostAcknowledgement
                | Operation::Escalate,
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
            Endpoint::V2(Operation::Beat) => return Admit::Read { body_max },
            _ if head.content_length().is_some_and(|length| length > body_max as u64) => {
                let text = format!("the request body is too large: the limit is {body_max} bytes");
                return Admit::Respond(too_large(&text).handler(target.handler));
            }
            _ => return Admit::Read { body_max },
        };
        Admit::Respond(self.add_api_headers(response.handler(target.handler), head))
    }

    /// Decodes and validates an admitted request, which has an actor if there are access rules. Has
    /// no side effects; the cost is proportional to the body size.
    pub fn route(&self, head: &Head<'_>, body: &[u8], actor: Option<&Arc<Actor>>) -> Routed {
        let target = self.target_for(head, actor.map(Arc::as_ref));
        let authorized = actor.map_or(Ok(()), |it| self.authorize(head, &target, it));
        let target = match authorized.map_err(|denial| denial.response).and(target) {
            Ok(target) => target,
            Err(response) => return Routed::respond(response),
        };
        let mut routed = self.handle_target(head, body, &target, actor.map(Arc::as_ref));
        match &mut routed.action {
            // Posts are neither scoped nor audited.
            Next::Request(sender, _) if !target.permission.is_for_senders() => {
                *sender = actor.cloned()
            }
            Next::Query(query) => query.actor = actor.cloned(),
            _ => {}
        }
        routed
    }

    /// Returns whether a request is a beat whose body may exceed the limit, as the output of a job
    /// can. The runtime then [routes](Self::route) the request with the [`ReportBody`], even
    /// if that is incomplete.
    pub fn shortens_body(&self, head: &Head<'_>) -> bool {
        head.raw_path().contains("/heartbeats/")
            && head.content_length().is_none_or(|it| it > OTHER_BODY_MAX as u64)
            && self.target(head).is_ok_and(|it| it.endpoint == Endpoint::V2(Operation::Beat))
    }

    /// Returns whether a request is for an endpoint that reads history, without decoding it.
    pub fn reads_history(&self, head: &Head<'_>) -> bool {
        let wants_history = |page: crate::ui::Page| {
            page.wants_history(Timestamp::EPOCH, &Default::default()).is_some()
        };
        matches!(head.method, "GET" | "HEAD")
            && !self.storage.is_empty()
            && self.target(head).is_ok_and(|target| match target.endpoint {
                Endpoint::Page => page::find(self, head).is_some_and(wants_history),
                // Its only parameter is a time, which may be in the past.
                Endpoint::V2(Operation::Schedules) => head.raw_query().is_some(),
                endpoint => matches!(endpoint, Endpoint::V2(Operation::History(_))),
            })
    }

    fn handle_target(
        &self,
        head: &Head<'_>,
        body: &[u8],
        target: &Target<'_>,
        actor: Option<&Actor>,
    ) -> Routed {
        let respond = Routed::respond;
        let query = |kind| {
            let handler = target.handler;
            let allowed = self.origins.allowed(head);
            let action = Next::Query(Query {
                kind,
                handler,
                allowed,
                history: None,
                actor: None,
                refused_form: None,
            });
            Routed { action, events: Vec::new() }
        };
        match target.endpoint {
            Endpoint::Page => match page::find(self, head) {
                Some(page) => query(QueryKind::Page(
                    Box::new(page),
                    page::zone(head),
                    self.mount.link_prefix(head),
                )),
                None => respond(Response::empty(404)),
            },
            Endpoint::AcknowledgeForm
            | Endpoint::AskWhatIf
            | Endpoint::ClearFailuresForm
            | Endpoint::HandPageForm
            | Endpoint::OverrideForm => {
                Routed { action: self.submit(head, body, target, actor), events: Vec::new() }
            }
            Endpoint::Description => {
                let response = page::description(self, head).handler(target.handler);
                respond(self.add_api_headers(response, head))
            }
            Endpoint::Asset(asset) if page::is_cached(head, asset) => {
                respond(page::not_modified(asset).handler(target.handler))
            }
            Endpoint::Asset(asset) => query(QueryKind::Asset(asset)),
            Endpoint::SignIn => respond(self.return_from_sign_in(head)),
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
                let action = match params.dry_run() {
                    Ok(dry_run) => Next::Request(None, request::Request::Reload { dry_run }),
                    Err(response) => Next::Respond(response.handler(target.handler)),
                };
                Routed { action, events: Vec::new() }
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
                    Next::Respond(self.add_api_headers(response.handler(target.handler), head))
                });
                if let Next::Respond(response) = &action {
                    events.push(refused(head, response));
                }
                Routed { action, events }
            }
        }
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
    pub(crate) fn target<'a>(&self, head: &Head<'a>) -> Result<Target<'a>, Response> {
        self.target_for(head, None)
    }

    /// As [`target`](Self::target), with the request's actor if there are access rules.
    fn target_for<'a>(
        &self,
        head: &Head<'a>,
        actor: Option<&Actor>,
    ) -> Result<Target<'a>, Response> {
        let found = route(&self.mount, head);
        let handler = match &found {
            Ok(target) => Cow::Borrowed(target.handler),
            Err(response) => response.handler.clone(),
        };
        let is_v2 = handler.starts_with("/api/v2/");
        if is_v2 && let Some(response) = self.origins.preflight(head, actor) {
            return Err(Response { handler, ..response });
        }
        if let Some(response) = self.refuse_without_rules(head, &found) {
            return Err(Response { handler, ..response });
        }
        match found {
            Ok(target)
                if target.endpoint == Endpoint::V2(Operation::Beat)
                    && previews::is_preview(head) =>
            {
                let text = "a link preview or a prefetch is not a report; a job that sends this \
                            User-Agent must use POST\n";
                Err(Response { handler, ..Response::text(403, text) })
            }
            Ok(target)
                if matches!(
                    target.endpoint,
                    Endpoint::Reload
                        | Endpoint::AskWhatIf
                        | Endpoint::V2(Operation::Beat | Operation::TestReceiver)
                        | Endpoint::AcknowledgeForm
                        | Endpoint::ClearFailuresForm
                        | Endpoint::HandPageForm
                        | Endpoint::OverrideForm
                ) && self.origins.is_foreign(head) =>
            {
                let text = format!("{CROSS_ORIGIN}; allow another site with --web.cors.origin\n");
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
    ) -> Result<Next, Response> {
        let query = head.raw_query().unwrap_or_default();
        let mut params = Params::new(query, self.mode);
        params.check(operation, query)?;
        let kind = match operation {
            Operation::PostAlerts => {
                let batch = decode::alerts(body, self.mode).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::PostAlerts(batch)));
            }
            Operation::PostSilence => {
                let draft = decode::silence(body).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::PutSilence(Box::new(draft))));
            }
            Operation::PostSilences => {
                let drafts = decode::silences(body).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::PutSilences(drafts)));
            }
            Operation::TestReceiver => {
                return Ok(Next::Request(
                    None,
                    request::Request::TestReceiver(Box::new(receiver_test::read(&params)?)),
                ));
            }
            Operation::AskWhatIf if self.storage.is_empty() => return Err(no_history()),
            Operation::AskWhatIf => {
                return Ok(Next::Request(
                    None,
                    request::Request::WhatIf(what_if::read(&params, body)?),
                ));
            }
            Operation::WhatIf => {
                let request = WhatIfRequest::Look(what_if::number(&target.id)?);
                return Ok(Next::Request(None, request::Request::WhatIf(request)));
            }
            Operation::CancelWhatIf => {
                let request = WhatIfRequest::Cancel(what_if::number(&target.id)?);
                return Ok(Next::Request(None, request::Request::WhatIf(request)));
            }
            Operation::Forecast => {
                QueryKind::Forecast(Box::new(decode::forecast(body).map_err(refuse)?))
            }
            Operation::ExpireSilence => {
                let id = uuid("silenceID", &target.id)?;
                return Ok(Next::Request(None, request::Request::ExpireSilence(Id::from(id))));
            }
            Operation::Silence => QueryKind::Silence(uuid("silenceID", &target.id)?.to_string()),
            Operation::PostAcknowledgement => {
                let draft = decode::acknowledgement(body, self.mode).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::Acknowledge(Box::new(draft))));
            }
            Operation::Escalate => {
                let draft = decode::escalation(body, self.mode).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::Escalate(Box::new(draft))));
            }
            Operation::ExpireAcknowledgement => {
                let id = uuid("id", &target.id)?.into();
                return Ok(Next::Request(None, request::Request::ExpireAcknowledgement(id)));
            }
            Operation::Acknowledgement => {
                QueryKind::Acknowledgement(uuid("id", &target.id)?.into())
            }
            Operation::Acknowledgements => QueryKind::Acknowledgements(params.acknowledgements()?),
            Operation::Explain => QueryKind::Explain(target.id.to_string()),
            Operation::Status => QueryKind::Status,
            Operation::WhoAmI => QueryKind::WhoAmI,
            Operation::Health => QueryKind::Health,
            Operation::Beat => {
                let report = heartbeats::report(head, &target.id, body).into();
                return Ok(Next::Request(None, request::Request::ReportJob(report)));
            }
            Operation::ClearFailures => {
                let request = heartbeat_failures::request(&target.id, query);
                return Ok(Next::Request(None, request.map_err(|why| params::invalid(&why))?));
            }
            Operation::Schedules => QueryKind::Schedules(ScheduleQuery::timelines(&params)?),
            Operation::Calendar => QueryKind::Schedules(ScheduleQuery::Calendar {
                schedule: target.id.to_string(),
                person: params.all("person").last().map(String::from),
            }),
            Operation::Overrides => QueryKind::Schedules(ScheduleQuery::Overrides {
                with_expired: params.strict_flag("expired", false)?,
            }),
            Operation::PostOverride => {
                let draft = decode::schedule_override(body).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::CreateOverride(Box::new(draft))));
            }
            Operation::EndOverride => {
                let id = uuid("id", &target.id)?.into();
                return Ok(Next::Request(None, request::Request::EndOverride(id)));
            }
            Operation::Pages => QueryKind::HandPages,
            Operation::PostPage => {
                let draft = decode::hand_page(body).map_err(refuse)?;
                return Ok(Next::Request(None, request::Request::CreatePage(Box::new(draft))));
            }
            Operation::ResolvePage => {
                let id = Arc::from(&*target.id);
                return Ok(Next::Request(None, request::Request::ResolvePage(id)));
            }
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
        Ok(Next::Query(Query {
            kind,
            handler,
            allowed,
            history: None,
            actor: None,
            refused_form: None,
        }))
    }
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

fn v1(head: &Head<'_>, target: &Target<'_>) -> Routed {
    let body = "{\"status\":\"deprecated\",\"error\":\"API v1 was deprecated in version 0.16.0 and \
        removed in version 0.27.0; use the equivalent API v2 endpoint\"}";
    let response = Response::json(410, body.into()).handler(target.handler);
    let event =
        Event::ApiV1Used { method: head.method.to_string(), path: head.raw_path().to_string() };
    Routed { action: Next::Respond(response), events: vec![event] }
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
