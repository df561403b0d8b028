//! Routes a request to an endpoint by its path and method. Every row names the permission that its
//! requests need.

use alloc::{borrow::Cow, format, string::String, vec::Vec};

use campana_config::access::Permission::{
    self, Acknowledge, Admin, Basic, Beat, Health, Metrics, Override, Post, Read, Reload, Silence,
};
use percent_encoding::{CONTROLS, utf8_percent_encode};

use super::{
    head::{Head, clean_path, escape_path, unescape_path},
    history::Resource,
    mount::Mount,
    response::{Response, allow},
};
use crate::ui::{self, Asset, Page};

/// The endpoint that a request addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    /// A web UI page. The specific page is resolved again when the request is handled.
    Page,
    /// A static asset of the web UI.
    Asset(Asset),
    /// The OpenAPI description of API v2.
    Description,
    /// Asks an anonymous browser for its password, and then returns to the web UI.
    SignIn,
    /// The liveness check, which always succeeds.
    Healthy,
    /// The readiness check, which fails while the node waits for the state of its peers.
    Ready,
    /// The metrics.
    Metrics,
    /// A configuration reload.
    Reload,
    /// The submission of the what-if form.
    AskWhatIf,
    /// The submission of a form of the acknowledge page.
    AcknowledgeForm,
    /// The submission of a form of the On-call page.
    OverrideForm,
    /// The submission of a form that creates or resolves a page by hand.
    HandPageForm,
    /// The submission of the status page's form that clears the failures of a heartbeat.
    ClearFailuresForm,
    /// Any endpoint of the removed API v1.
    V1,
    /// An operation of API v2.
    V2(Operation),
}

/// The operations of API v2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Status,
    Receivers,
    Alerts,
    PostAlerts,
    Groups,
    Silences,
    PostSilence,
    PostSilences,
    Silence,
    ExpireSilence,
    Acknowledgements,
    PostAcknowledgement,
    Acknowledgement,
    ExpireAcknowledgement,
    Escalate,
    Explain,
    Health,
    History(Resource),
    TestReceiver,
    Forecast,
    AskWhatIf,
    WhatIf,
    CancelWhatIf,
    WhoAmI,
    Heartbeats,
    Beat,
    ClearFailures,
    MaintenanceWindows,
    Schedules,
    Calendar,
    Overrides,
    PostOverride,
    EndOverride,
    Pages,
    PostPage,
    ResolvePage,
}

impl Operation {
    /// Returns whether the request's media types must be JSON. A beat's body is ignored, so that
    /// any client can send one.
    pub(super) const fn uses_json(self) -> bool {
        !matches!(self, Self::Beat | Self::Calendar)
    }
}

/// A routed request: its endpoint and its `handler` label for the metrics.
#[derive(Clone, Debug)]
pub(crate) struct Target<'a> {
    pub(crate) endpoint: Endpoint,
    pub(super) handler: &'static str,
    pub(super) permission: Permission,
    /// The decoded path parameters, such as an ID or an alert fingerprint.
    pub(super) id: Cow<'a, str>,
}

impl Target<'_> {
    /// Returns a target without a path parameter.
    const fn new(endpoint: Endpoint, handler: &'static str, permission: Permission) -> Self {
        Self { endpoint, handler, permission, id: Cow::Borrowed("") }
    }

    /// Returns the permission that will do instead of the usual one. Whoever may acknowledge may
    /// resolve a page by hand, and test their own receivers. The engine checks the rest.
    pub(super) fn alternative_permission(&self) -> Option<Permission> {
        matches!(
            self.endpoint,
            Endpoint::HandPageForm | Endpoint::V2(Operation::ResolvePage | Operation::TestReceiver)
        )
        .then_some(Acknowledge)
    }
}

/// The `handler` label for a single silence.
const SILENCE: &str = "/api/v2/silence/{silenceID}";

/// The paths of silence forecasts, what-if jobs and alert explanations (campana extensions).
const FORECAST: &str = "/api/v2/silences/forecast";
const WHAT_IF: &str = "/api/v2/what-if/{id}";
const EXPLAIN: &str = "/api/v2/alerts/{fingerprint}/explain";

/// The paths of acknowledgements (a campana extension).
const ACKNOWLEDGEMENTS: &str = "/api/v2/acknowledgements";
const ACKNOWLEDGEMENT: &str = "/api/v2/acknowledgements/{id}";

/// The path of manual escalations (a campana extension).
const ESCALATIONS: &str = "/api/v2/escalations";

/// The paths of pages by hand (a campana extension).
const PAGES: &str = "/api/v2/pages";
const PAGE: &str = "/api/v2/pages/{id}";

/// The path of the silence import (a campana extension).
const IMPORT: &str = "/api/v2/silences/import";

/// The path of receiver tests (a campana extension).
const TEST: &str = "/api/v2/receivers/test";

/// The path of receiver health (a campana extension).
const HEALTH: &str = "/api/v2/receivers/health";

/// The paths of heartbeats and maintenance windows (campana extensions).
const HEARTBEATS: &str = "/api/v2/heartbeats";
const HEARTBEAT: &str = "/api/v2/heartbeats/{name}";
const JOB_STATUS: &str = "/api/v2/heartbeats/{name}/{status}";
const FAILURES: &str = "/api/v2/heartbeat-failures/{name}";
const WINDOWS: &str = "/api/v2/maintenance-windows";

/// The methods of a beat. Cron jobs use whichever their client defaults to.
const BEAT: &[(&str, Operation, Permission)] = &[
    ("GET", Operation::Beat, Beat),
    ("HEAD", Operation::Beat, Beat),
    ("POST", Operation::Beat, Beat),
];

/// The paths of schedules and their overrides (campana extensions).
const SCHEDULES: &str = "/api/v2/schedules";
const CALENDAR: &str = "/api/v2/schedules/{name}/calendar.ics";
const OVERRIDES: &str = "/api/v2/overrides";
const OVERRIDE: &str = "/api/v2/overrides/{id}";

/// The path of the OpenAPI description (a campana extension).
const DESCRIPTION: &str = "/api/v2/openapi.yaml";

struct Plain {
    path: &'static str,
    methods: &'static [&'static str],
    endpoint: Endpoint,
    permission: Permission,
}

const fn plain(
    path: &'static str,
    methods: &'static [&'static str],
    endpoint: Endpoint,
    permission: Permission,
) -> Plain {
    Plain { path, methods, endpoint, permission }
}

const PLAIN: &[Plain] = &[
    plain("/", &["GET"], Endpoint::Page, Read),
    plain("/metrics", &["GET"], Endpoint::Metrics, Metrics),
    plain("/-/healthy", &["GET", "HEAD"], Endpoint::Healthy, Health),
    plain("/-/ready", &["GET", "HEAD"], Endpoint::Ready, Health),
    plain("/-/reload", &["POST"], Endpoint::Reload, Reload),
    plain("/sign-in", &["GET"], Endpoint::SignIn, Basic),
    plain("/api/v1/alerts", &["GET", "POST"], Endpoint::V1, Basic),
    plain("/api/v1/silences", &["GET", "POST"], Endpoint::V1, Basic),
    plain("/api/v1/status", &["GET"], Endpoint::V1, Basic),
    plain("/api/v1/receivers", &["GET"], Endpoint::V1, Basic),
];

const V1_SILENCE: Plain = plain("/api/v1/silence/:sid", &["DELETE", "GET"], Endpoint::V1, Basic);

/// Routes a request, or returns an immediate response such as a redirect or a 404.
pub(super) fn route<'a>(mount: &Mount, head: &Head<'a>) -> Result<Target<'a>, Response> {
    route_below(mount, prefix_of(mount, head), head)
}

/// Returns the prefix that the path of a request is relative to. Links carry the external path, so
/// that one is served too, for a browser that bypasses the proxy (`kubectl port-forward`).
pub(super) fn prefix_of<'m>(mount: &'m Mount, head: &Head<'_>) -> &'m str {
    let Mount { route, external, .. } = mount;
    if external.is_empty() || external == route {
        return route;
    }
    // A path that is about to be redirected has the prefix of its clean form.
    let head = &Head { target: &clean_path(head.raw_path()), ..*head };
    let path = unescape_path(head.raw_path()).unwrap_or_default();
    let endpoint = |prefix: &str| route_below(mount, prefix, head).ok().map(|it| it.endpoint);
    let is_external = path.strip_prefix(&**external).is_some_and(|rest| rest.starts_with('/'))
        && endpoint(external).is_some()
        // The pages of alerts and silences match any id, as in `/alerts/status`.
        && endpoint(route).is_none_or(|endpoint| endpoint == Endpoint::Page);
    // Grafana takes a server that has this path for Mimir, and then refuses it.
    let is_probe = path == "/alertmanager/api/v2/status"
        && head.header("user-agent").is_some_and(|it| it.starts_with("Grafana"));
    if is_external && !is_probe { external } else { route }
}

fn route_below<'a>(mount: &Mount, prefix: &str, head: &Head<'a>) -> Result<Target<'a>, Response> {
    let raw = head.raw_path();
    let Some(path) = unescape_path(raw).filter(|path| path.starts_with('/')) else {
        return Err(Response::text(400, "400 Bad Request: invalid path\n"));
    };
    let clean = clean_path(&path);
    if clean != path {
        let public = strip(prefix, &clean).map(|inside| mount.public(head, inside));
        return Err(redirect(head, public.as_deref().unwrap_or(&clean)));
    }
    if !prefix.is_empty() && path == "/" {
        return Err(if head.method == "GET" {
            Response::redirect(302, mount.link_prefix(head), true)
        } else {
            not_allowed(head.method, &["GET"])
        });
    }
    let Some(inside) = strip(prefix, &path) else { return Err(not_found()) };
    if inside == "/api/v2" {
        return Err(redirect(head, &mount.public(head, "/api/v2/")));
    }
    if inside.starts_with("/api/v2/") {
        return route_v2(head, inside, raw.trim_prefix(prefix));
    }
    // Redirect links to the second UI that Alertmanager added in version 0.35. Browsers keep the
    // fragment.
    if matches!(inside, "/ui" | "/ui/") && head.method == "GET" {
        return Err(Response::redirect(302, mount.link_prefix(head) + "/", true));
    }
    route_plain(mount, head, inside)
}

/// Returns the part of `path` below `prefix`.
fn strip<'p>(prefix: &str, path: &'p str) -> Option<&'p str> {
    path.strip_prefix(prefix).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn route_plain<'a>(mount: &Mount, head: &Head<'_>, inside: &str) -> Result<Target<'a>, Response> {
    let is_silence = |path: &str| {
        path.strip_prefix("/api/v1/silence/").is_some_and(|id| !id.is_empty() && !id.contains('/'))
    };
    let exact = PLAIN.iter().find(|plain| plain.path == inside);
    let found = exact.or_else(|| is_silence(inside).then_some(&V1_SILENCE));
    if let Some(plain) = found {
        if plain.methods.contains(&head.method) {
            return Ok(Target::new(plain.endpoint, plain.path, plain.permission));
        }
        return Err(not_allowed(head.method, plain.methods).handler(plain.path));
    }
    if inside == ui::ACKNOWLEDGE_PATH && head.method == "POST" {
        return Ok(Target::new(Endpoint::AcknowledgeForm, "/", Acknowledge));
    }
    if inside == ui::ON_CALL_PATH && head.method == "POST" {
        return Ok(Target::new(Endpoint::OverrideForm, "/", Override));
    }
    if inside == ui::HAND_PAGE_PATH && head.method == "POST" {
        return Ok(Target::new(Endpoint::HandPageForm, "/", Permission::Page));
    }
    if inside == "/status" && head.method == "POST" {
        return Ok(Target::new(Endpoint::ClearFailuresForm, "/", Acknowledge));
    }
    if inside == "/what-if" && head.method == "POST" {
        return Ok(Target::new(Endpoint::AskWhatIf, "/", Admin));
    }
    if head.method == "GET" || head.method == "HEAD" {
        if let Some(asset) = inside.strip_prefix("/assets/").and_then(ui::asset) {
            return Ok(Target::new(Endpoint::Asset(asset), "/assets/*path", Read));
        }
        if let Some(path) = inside.strip_prefix("/manual/")
            && let Some(&[_, content_type, body]) = mount.manual.iter().find(|it| it[0] == path)
        {
            return Ok(Target::new(
                Endpoint::Asset(Asset { content_type, body }),
                "/assets/*path",
                Read,
            ));
        }
        if let Some(page) = Page::find(inside, &[]) {
            let permission = if matches!(page, Page::WhatIf(_)) { Admin } else { Read };
            return Ok(Target::new(Endpoint::Page, "/", permission));
        }
    }
    // Redirect a path that differs from a route only in case or in a trailing slash.
    let trimmed = inside.trim_end_matches('/');
    let meant = PLAIN.iter().find(|plain| {
        plain.path.trim_end_matches('/').eq_ignore_ascii_case(trimmed)
            && plain.methods.contains(&head.method)
    });
    let Some(plain) = meant else { return Err(not_found()) };
    Err(redirect(head, &mount.public(head, plain.path)))
}

fn route_v2<'a>(head: &Head<'a>, inside: &str, shown: &str) -> Result<Target<'a>, Response> {
    let path = inside.trim_end_matches('/');
    if path == DESCRIPTION && head.method == "GET" {
        return Ok(Target::new(Endpoint::Description, DESCRIPTION, Read));
    }
    let mut id = "";
    let mut fits = |pattern| parameters(pattern, path).map(|found| id = found).is_some();
    // The methods of each path, sorted.
    let (handler, operations): (_, &[(&str, Operation, Permission)]) = match path {
        // Only used to report the allowed method; GET was handled above.
        DESCRIPTION => (DESCRIPTION, &[("GET", Operation::Status, Read)]),
        "/api/v2/history" => {
            ("/api/v2/history", &[("GET", Operation::History(Resource::Events), Read)])
        }
        "/api/v2/history/problems" => {
            ("/api/v2/history/problems", &[("GET", Operation::History(Resource::Problems), Read)])
        }
        "/api/v2/history/files" => {
            ("/api/v2/history/files", &[("GET", Operation::History(Resource::Files), Admin)])
        }
        "/api/v2/history/shifts" => {
            ("/api/v2/history/shifts", &[("GET", Operation::History(Resource::Shifts), Read)])
        }
        "/api/v2/history/report" => {
            ("/api/v2/history/report", &[("GET", Operation::History(Resource::Report), Read)])
        }
        HEALTH => (HEALTH, &[("GET", Operation::Health, Read)]),
        HEARTBEATS => (HEARTBEATS, &[("GET", Operation::Heartbeats, Read)]),
        WINDOWS => (WINDOWS, &[("GET", Operation::MaintenanceWindows, Read)]),
        TEST => (TEST, &[("POST", Operation::TestReceiver, Admin)]),
        "/api/v2/what-if" => ("/api/v2/what-if", &[("POST", Operation::AskWhatIf, Admin)]),
        FORECAST => (FORECAST, &[("POST", Operation::Forecast, Read)]),
        IMPORT => (IMPORT, &[("POST", Operation::PostSilences, Silence)]),
        "/api/v2/whoami" => ("/api/v2/whoami", &[("GET", Operation::WhoAmI, Basic)]),
        "/api/v2/status" => ("/api/v2/status", &[("GET", Operation::Status, Read)]),
        "/api/v2/receivers" => ("/api/v2/receivers", &[("GET", Operation::Receivers, Read)]),
        "/api/v2/alerts" => (
            "/api/v2/alerts",
            &[("GET", Operation::Alerts, Read), ("POST", Operation::PostAlerts, Post)],
        ),
        "/api/v2/alerts/groups" => ("/api/v2/alerts/groups", &[("GET", Operation::Groups, Read)]),
        "/api/v2/silences" => (
            "/api/v2/silences",
            &[("GET", Operation::Silences, Read), ("POST", Operation::PostSilence, Silence)],
        ),
        ACKNOWLEDGEMENTS => (
            ACKNOWLEDGEMENTS,
            &[
                ("GET", Operation::Acknowledgements, Read),
                ("POST", Operation::PostAcknowledgement, Acknowledge),
            ],
        ),
        ESCALATIONS => (ESCALATIONS, &[("POST", Operation::Escalate, Acknowledge)]),
        SCHEDULES => (SCHEDULES, &[("GET", Operation::Schedules, Read)]),
        OVERRIDES => (
            OVERRIDES,
            &[("GET", Operation::Overrides, Read), ("POST", Operation::PostOverride, Override)],
        ),
        PAGES => (
            PAGES,
            &[("GET", Operation::Pages, Read), ("POST", Operation::PostPage, Permission::Page)],
        ),
        _ if fits(PAGE) => (PAGE, &[("DELETE", Operation::ResolvePage, Permission::Page)]),
        _ if fits(OVERRIDE) => (OVERRIDE, &[("DELETE", Operation::EndOverride, Override)]),
        _ if fits(CALENDAR) => (CALENDAR, &[("GET", Operation::Calendar, Read)]),
        _ if fits(HEARTBEAT) => (HEARTBEAT, BEAT),
        _ if fits(FAILURES) => (FAILURES, &[("DELETE", Operation::ClearFailures, Acknowledge)]),
        _ if fits(JOB_STATUS) => (JOB_STATUS, BEAT),
        _ if fits(ACKNOWLEDGEMENT) => (
            ACKNOWLEDGEMENT,
            &[
                ("DELETE", Operation::ExpireAcknowledgement, Acknowledge),
                ("GET", Operation::Acknowledgement, Read),
            ],
        ),
        _ if fits(SILENCE) => (
            SILENCE,
            &[("DELETE", Operation::ExpireSilence, Silence), ("GET", Operation::Silence, Read)],
        ),
        _ if fits(WHAT_IF) => (
            WHAT_IF,
            &[("DELETE", Operation::CancelWhatIf, Admin), ("GET", Operation::WhatIf, Admin)],
        ),
        _ if fits(EXPLAIN) => (EXPLAIN, &[("GET", Operation::Explain, Read)]),
        _ => {
            let text = format!("path {shown} was not found");
            return Err(Response::error(404, 404, &text).handler("/api/v2/{unknown}"));
        }
    };
    let method = head.method;
    if let Some(&(_, operation, permission)) = operations.iter().find(|row| row.0 == method) {
        let endpoint = Endpoint::V2(operation);
        return Ok(Target { endpoint, handler, permission, id: Cow::Owned(id.into()) });
    }
    let methods: Vec<&str> = operations.iter().map(|(method, ..)| *method).collect();
    let methods = methods.join(",");
    let text = format!("method {method} is not allowed, but [{methods}] are");
    Err(Response::error(405, 405, &text).header("Allow", methods).handler(handler))
}

/// Returns the segments of a path that stand for the adjacent parameters of a pattern.
fn parameters<'p>(pattern: &str, path: &'p str) -> Option<&'p str> {
    let (prefix, suffix) = (pattern.split_once('{')?.0, pattern.rsplit_once('}')?.1);
    let found = path.strip_circumfix(prefix, suffix)?;
    (!found.is_empty() && found.split('/').count() == pattern.matches('{').count()).then_some(found)
}

/// Responds to an unsupported method on a known path. OPTIONS gets the same `Allow` header.
fn not_allowed(method: &str, methods: &[&str]) -> Response {
    let response = match method {
        "OPTIONS" => Response::empty(200),
        _ => Response::text(405, "Method Not Allowed\n"),
    };
    response.header("Allow", allow(methods))
}

fn not_found() -> Response {
    Response::text(404, "404 page not found\n")
}

fn redirect(head: &Head<'_>, path: &str) -> Response {
    let mut location = String::new();
    escape_path(&mut location, path);
    if let Some(query) = head.raw_query() {
        location.push('?');
        // No byte may terminate the header line, and a heartbeat's result must not be lost.
        location.extend(utf8_percent_encode(query, const { &CONTROLS.add(b' ') }));
    }
    // After status 301, clients would repeat a POST as a GET, which succeeds and stores nothing.
    Response::redirect(307, location, head.method == "GET")
}
