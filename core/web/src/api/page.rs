//! Serves the pages and static assets of the web UI.

use alloc::{format, string::String, sync::Arc};

use campana_base::{
    hash::fnv1a,
    time::{Timestamp, duration, zone::LocalZone},
};
use campana_snapshot::{View, compared::WhatIfJob, forecast::ForecastSubject, noise::Clock};

use super::{
    Head, Query, Response, WhatIfRequest,
    head::parse_query,
    query_context::QueryContext,
    route::{Endpoint, prefix_of},
    site::Site,
};
use crate::ui::{About, Asset, CONTENT_POLICY, HttpInputs, Page, RenderInputs};

/// Returns the page for a request that was routed to the web UI.
pub(super) fn find(site: &Site, head: &Head<'_>) -> Option<Page> {
    let path = super::head::unescape_path(head.raw_path())?;
    let inside = path.strip_prefix(prefix_of(&site.mount, head))?;
    let inside = if inside.is_empty() { "/" } else { inside };
    Page::find(inside, &parse_query(head.raw_query().unwrap_or_default()))
}

/// Returns the user's time zone, from the cookies that the UI's script sets. The current UTC offset
/// replaces a zone that this server does not know.
pub(super) fn zone(head: &Head<'_>) -> Clock {
    let cookie = |wanted: &str| {
        let all = head.header("cookie")?.split(';');
        let mut pairs = all.filter_map(|cookie| cookie.trim().split_once('='));
        pairs.find_map(|(name, value)| (name == wanted && !value.is_empty()).then_some(value))
    };
    let minutes = cookie("campana-offset").and_then(|minutes| minutes.parse().ok());
    let offset = minutes.filter(|minutes| (-1440..=1440).contains(minutes)).unwrap_or(0);
    cookie("campana-zone").and_then(LocalZone::parse).map_or(Clock::Offset(offset), Clock::Zone)
}

/// Renders a page.
pub(super) fn render(
    site: &Site,
    query: &Query,
    (page, zone, prefix): (&Page, &Clock, &str),
    view: &Arc<View>,
    now: Timestamp,
    &QueryContext { foresee, traffic, .. }: &QueryContext<'_>,
) -> Response {
    let about = About { prefix, mode: site.mode, build: &site.build };
    let inputs = RenderInputs {
        zone: zone.clone(),
        remembers: !site.storage.is_empty(),
        foresee: Some(&|id| foresee(view, now, ForecastSubject::Alert(id))),
    };
    let stored = query.history_files(view, now);
    let http = HttpInputs {
        actor: query.actor.as_deref(),
        refused_post: traffic.last_refused_post,
        refused_form: query.refused_form.as_deref(),
    };
    let rendered = page.render_for(http, about, view, now, inputs, &stored);
    let is_refused = query.refused_form.as_ref().is_some_and(|form| form.is_error());
    let status = if is_refused { 400 } else { rendered.status };
    let response = Response::empty(status)
        .header("Content-Type", rendered.content_type)
        .header("Content-Security-Policy", CONTENT_POLICY)
        .header("X-Content-Type-Options", "nosniff")
        .header("X-Frame-Options", "deny")
        // With `no-referrer` browsers post forms with `Origin: null`, which counts as foreign.
        .header("Referrer-Policy", "same-origin")
        .header("Cache-Control", "no-cache, no-store, must-revalidate")
        .header("Pragma", "no-cache")
        .header("Expires", "0");
    Response { compressible: true, ..response.body(rendered.body) }
}

/// Parses the submitted what-if form.
pub(super) fn what_if(pairs: &[(String, String)]) -> Result<WhatIfRequest, String> {
    let last = |name: &str| pairs.iter().rev().find(|(key, _)| key == name).map(|(_, text)| text);
    let extensions = last("extensions").map(|it| &**it).filter(|it| !it.trim().is_empty());
    let config = super::what_if::joined(last("config").map_or("", |it| it), extensions);
    let since = last("since").map_or("7d", |since| &**since);
    match duration::parse_prometheus(since) {
        Ok(since) => Ok(WhatIfRequest::Begin { config, since }),
        Err(_) => Err("since must be a duration such as 7d".into()),
    }
}

/// Redirects to the page of a submitted what-if job, or reports the error.
pub(super) fn what_if_redirect(
    site: &Site,
    head: &Head<'_>,
    result: &Result<Option<WhatIfJob>, String>,
) -> Response {
    let prefix = site.mount.link_prefix(head);
    match result {
        Ok(job) => {
            let number = job.as_ref().map_or(0, |job| job.number);
            Response::redirect(303, format!("{prefix}/what-if?id={number}"), false)
        }
        Err(error) => site.refuse_form(head, Endpoint::AskWhatIf, error),
    }
}

/// Returns a static asset. Its name carries no version, so browsers revalidate it, and it is resent
/// only if it has changed.
pub(super) fn asset(asset: Asset) -> Response {
    let response = Response::empty(200)
        .header("Content-Type", asset.content_type)
        .header("Vary", "Accept-Encoding");
    Response { compressible: true, ..with_cache_headers(response, asset).body(asset.body.into()) }
}

/// Returns whether the client's cached copy of an asset is current.
pub(super) fn is_cached(head: &Head<'_>, asset: Asset) -> bool {
    let known = head.header("if-none-match").unwrap_or_default();
    known.split(',').any(|tag| tag.trim().trim_start_matches("W/") == tag_of(asset))
}

/// Returns the 304 response for an asset.
pub(super) fn not_modified(asset: Asset) -> Response {
    with_cache_headers(Response::empty(304), asset)
}

fn with_cache_headers(response: Response, asset: Asset) -> Response {
    response
        .header("X-Content-Type-Options", "nosniff")
        .header("Cache-Control", "no-cache")
        .header("ETag", format!("W/{}", tag_of(asset)))
}

fn tag_of(asset: Asset) -> String {
    // The ETag is sent as a weak one, because the response may be compressed.
    format!("\"{:016x}\"", fnv1a(asset.body.as_bytes()))
}

/// Returns the OpenAPI description with this server's path prefix. A test compares it with the
/// routes.
pub(super) fn description(site: &Site, head: &Head<'_>) -> Response {
    let prefix = site.mount.link_prefix(head);
    let place = format!("- url: {prefix}/api/v2\n");
    let text = include_str!("openapi.yaml").replacen("- url: /api/v2\n", &place, 1);
    let response = Response::empty(200).header("Content-Type", "application/yaml");
    Response { compressible: true, ..response.body(text) }
}
