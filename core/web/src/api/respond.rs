//! Responses to queries: JSON written directly from the view.
//!
//! Keys are in Alertmanager's order: alphabetical, except that a composed type lists its own fields
//! first. As in Alertmanager, `<`, `>` and `&` are escaped only in the strings of alerts and
//! silences, which [`stream`](super::stream) writes.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    json::{Escape, Json},
    time::{Stamp, Timestamp, rfc3339::write_millis},
    url::{COMPONENT, escape},
};
use campana_config::{
    access::{Actor, UNCHECKED, phone},
    is_reader,
};
use campana_gossip::MissingPeer;
use campana_labels::Matcher;
use campana_snapshot::{
    ClusterView, View,
    explain::explain,
    forecast::ForecastSubject,
    metrics::{Counter, scrape},
    selects,
};
use campana_storage::persist::LazyFile;

use super::{
    Query, Response, access, acknowledgements, forecast, hand_pages, health, heartbeats,
    maintenance,
    query::QueryKind,
    query_context::QueryContext,
    site::Site,
    stream::{self, ITEM_BYTES, ResponseStream},
};

impl Query {
    /// Builds the complete response from a view at wall-clock time `now`. Has no side effects, and
    /// is too slow for the event loop thread.
    pub fn response(
        &self,
        site: &Site,
        view: &Arc<View>,
        now: Timestamp,
        query_context: &QueryContext<'_>,
    ) -> Response {
        self.begin(site, view, now, query_context, usize::MAX).0
    }

    /// Builds the response, or only the first chunk of a long list. Once the body reaches
    /// `chunk_bytes` bytes, the remainder is returned as a [`ResponseStream`], and the total length
    /// is unknown.
    pub fn begin(
        &self,
        site: &Site,
        view: &Arc<View>,
        now: Timestamp,
        query_context: &QueryContext<'_>,
        chunk_bytes: usize,
    ) -> (Response, Option<ResponseStream>) {
        if self.is_unchecked(site, view) {
            return (Response::message(503, UNCHECKED), None);
        }
        let actor = self.actor.as_deref();
        let mut response = match &self.kind {
            QueryKind::WhoAmI => Response::json(200, access::whoami(actor)),
            QueryKind::Metrics(names) => {
                return (metrics(view, now, query_context, names).handler(self.handler), None);
            }
            QueryKind::Ready { has_body } => {
                return (ready(view, *has_body).handler(self.handler), None);
            }
            QueryKind::Status => {
                with_missing_peers(view, Response::json(200, status(site, view, actor)))
            }
            QueryKind::History(query) => query.respond(&self.history_files(view, now), view, now),
            QueryKind::Health => Response::json(200, health::health(view, now)),
            QueryKind::Schedules(query) => query.respond(&self.history_files(view, now), view, now),
            QueryKind::HandPages => Response::json(200, hand_pages::list(view, now)),
            QueryKind::Heartbeats => heartbeats::list(view),
            QueryKind::MaintenanceWindows => maintenance::list(view, now),
            QueryKind::Receivers(matchers) => Response::json(200, receivers(view, matchers)),
            QueryKind::Alerts(filter) => {
                let list =
                    ResponseStream::alerts(view.clone(), filter, now, query_context.give_way);
                return self.list(site, list, chunk_bytes);
            }
            QueryKind::Groups(filter) => {
                let list =
                    ResponseStream::groups(view.clone(), filter, now, query_context.give_way);
                return self.list(site, list, chunk_bytes);
            }
            QueryKind::Silences(states, filter) => {
                let silences = view.silences.list(now, *states, filter);
                return self.list(site, ResponseStream::silences(silences, now), chunk_bytes);
            }
            QueryKind::Page(page, zone, prefix) => {
                let page = (&**page, zone, &**prefix);
                let response = super::page::render(site, self, page, view, now, query_context);
                return (response.handler(self.handler), None);
            }
            QueryKind::Asset(asset) => {
                return (super::page::asset(*asset).handler(self.handler), None);
            }
            QueryKind::Explain(fingerprint) => {
                let alert = view.alert_by_print(fingerprint);
                let forecast = alert
                    .map(|(id, _)| (query_context.foresee)(view, now, ForecastSubject::Alert(id)));
                let text = explain(view, now, fingerprint, forecast.as_ref(), |json, forecast| {
                    if let Some((_, entry)) = alert {
                        heartbeats::explain(json, view, &entry.alert.labels);
                        maintenance::explain(json, view, now, &entry.alert.labels);
                    }
                    json.key("forecast");
                    forecast::of_alert(json, view, now, forecast);
                });
                text.map_or_else(|| Response::empty(404), |text| Response::json(200, text))
            }
            QueryKind::Forecast(draft) => {
                if let Err(error) = draft.check(now, site.mode) {
                    return (self.finish(site, Response::message(400, &error.to_string())), None);
                }
                let mut json = Json::default();
                let forecast = (query_context.foresee)(view, now, ForecastSubject::Silence(draft));
                forecast::of_silence(&mut json, view, draft, &forecast);
                Response::json(200, json.text)
            }
            QueryKind::Acknowledgements(filter) => {
                Response::json(200, acknowledgements::list(view, now, filter))
            }
            QueryKind::Acknowledgement(id) => acknowledgements::one(view, now, id)
                .map_or_else(|| Response::empty(404), |text| Response::json(200, text)),
            QueryKind::Silence(id) => match view.silences.get(id) {
                Some(it) => Response::json_bytes(200, stream::one_silence(it, now)),
                None => Response::empty(404),
            },
        };
        let error_fields: &[&str] = match self.kind {
            _ if !is_reader(actor) => &[],
            QueryKind::Explain(_) => &["error", "detail"],
            QueryKind::Health => &["error", "testError"],
            QueryKind::History(_) | QueryKind::Forecast(_) => &["error"],
            _ => &[],
        };
        for field in error_fields {
            let json = String::from_utf8_lossy(&response.body);
            response.body =
                phone::mask_json_errors(&json, field, |error| view.config.public_error(error))
                    .into();
        }
        (self.finish(site, response), None)
    }

    /// If the query is for the raw history files, returns its response and the parts of the body,
    /// which [`begin`](Self::begin) would read into memory.
    pub fn download(
        &self,
        site: &Site,
        view: &View,
        now: Timestamp,
    ) -> Option<(Response, Vec<LazyFile>)> {
        let is_download = matches!(&self.kind, QueryKind::History(query) if query.is_download());
        (is_download && !self.is_unchecked(site, view)).then(|| {
            let (response, parts) = super::history::download(&self.history_files(view, now));
            (self.finish(site, response), parts)
        })
    }

    /// Returns the response for a query that other readers of history leave no room for.
    pub fn history_busy(&self, site: &Site) -> Response {
        let text = "Too many requests are reading history, try again in a few seconds.\n";
        self.finish(site, Response::text(503, text).header("Retry-After", "5"))
    }

    fn is_unchecked(&self, site: &Site, view: &View) -> bool {
        self.actor.is_none() && !site.ignores_rules && view.config.access_rules().is_some()
    }

    /// Writes the first chunk of a list.
    fn list(
        &self,
        site: &Site,
        mut rest: ResponseStream,
        chunk_bytes: usize,
    ) -> (Response, Option<ResponseStream>) {
        let mut body =
            Vec::with_capacity(rest.likely_len().min(chunk_bytes.saturating_add(ITEM_BYTES)));
        let is_long = rest.write(&mut body, chunk_bytes);
        (self.finish(site, Response::json_bytes(200, body)), is_long.then_some(rest))
    }

    fn finish(&self, site: &Site, response: Response) -> Response {
        site.origins.add_api_headers(response.handler(self.handler), self.allowed.clone())
    }
}

/// Responds to a readiness check. The instance is not ready while it waits for the state of its
/// peers, so that a rolling restart does not stop the last member that has the silences. While
/// gossip is merely settling it is ready, as Alertmanager always is.
fn ready(view: &View, has_body: bool) -> Response {
    if !view.cluster.as_ref().is_some_and(|cluster| cluster.awaits_state) {
        return super::ok_response(has_body);
    }
    let text = "Waiting for cluster state sync (silences and notification log).\n";
    let response = Response::empty(503).header("Content-Type", "text/plain; charset=utf-8");
    response.body(if has_body { text.into() } else { String::new() })
}

fn metrics(
    view: &View,
    now: Timestamp,
    query_context: &QueryContext<'_>,
    names: &[String],
) -> Response {
    let metrics = view.metrics_at(now);
    let text = scrape(&metrics, query_context.traffic, &query_context.process, names, |page| {
        health::collect(view, now, page);
        acknowledgements::collect(view, now, page);
        heartbeats::collect(view, now, page);
        maintenance::collect(view, now, page);
        page.gauge(
            "campana_access_rules_enabled",
            "Whether the configuration has access rules.",
            f64::from(view.config.access_rules().is_some()),
        );
        if let Some(cluster) = &view.cluster {
            cluster.collect(&metrics.gossip, page);
            page.counter(
                "campana_cluster_packets_dropped_total",
                "Gossip packets dropped unread because this instance was overloaded.",
                Counter(query_context.packets_dropped),
            );
        }
    });
    let response = Response::empty(200)
        .header("Content-Type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores");
    Response { compressible: true, ..response.body(text) }
}

/// Names the missing peers in a header, since the fields of the status are Alertmanager's.
fn with_missing_peers(view: &View, response: Response) -> Response {
    /// Proxies refuse large headers.
    const HEADER_BYTES_MAX: usize = 2000;
    let mut list = String::new();
    for MissingPeer { address, name, .. } in view.missing_peers() {
        let separator = if list.is_empty() { "" } else { ", " };
        let mut item = format!("{separator}{address};name=");
        escape(&mut item, name.as_deref().unwrap_or_default(), COMPONENT);
        if list.len() + item.len() <= HEADER_BYTES_MAX {
            list.push_str(&item);
        }
    }
    if list.is_empty() { response } else { response.header("Campana-Missing-Peers", list) }
}

fn status(site: &Site, view: &View, actor: Option<&Actor>) -> String {
    let build = &site.build;
    let mut json = Json::new(Escape::Separators);
    json.object(|json| {
        json.key("cluster");
        json.object(|json| cluster(json, view.cluster.as_deref()));
        json.key("config");
        json.object(|json| {
            json.text("original", &view.config.status_text(actor));
            if view.config.extensions().file.is_some() {
                let [_, extensions] = view.config.printed_for(actor);
                json.text("extensions", extensions);
            }
        });
        let mut started_at = String::new();
        write_millis(&mut started_at, Stamp::utc(view.started_at));
        json.text("uptime", &started_at);
        json.key("versionInfo");
        json.object(|json| {
            json.text("branch", build.tags);
            json.text("buildDate", build.date);
            json.text("buildUser", build.user);
            json.text("goVersion", build.language);
            json.text("revision", &site.revision);
            json.text("version", build.compatible);
        });
    });
    json.text
}

/// Writes the cluster status. The name is omitted if clustering is disabled.
fn cluster(json: &mut Json, cluster: Option<&ClusterView>) {
    let Some(cluster) = cluster else {
        json.texts("peers", []);
        return json.text("status", "disabled");
    };
    json.text("name", &cluster.name);
    json.key("peers");
    json.list(&cluster.peers, |json, peer| {
        json.object(|json| {
            json.text("address", &peer.address.to_string());
            json.text("name", &peer.name);
        });
    });
    json.text("status", cluster.status.as_str());
}

fn receivers(view: &View, matchers: &[Matcher]) -> String {
    let chosen = view.config.receivers.iter().filter(|it| selects(matchers, &it.labels));
    let mut json = Json::new(Escape::Separators);
    json.list(chosen, |json, receiver| {
        json.object(|json| {
            json.map("labels", receiver.labels.iter());
            json.text("name", &receiver.name);
        });
    });
    json.text
}
