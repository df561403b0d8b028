//! HTTP server metrics: durations and sizes by handler, and the GET concurrency limit.

use alloc::{collections::BTreeMap, string::String};

use campana_base::time::Timestamp;
use campana_config::access::Permission;

use super::{
    Counter, Histogram, SECONDS,
    text::{Kind, Page},
};

const SIZES: [f64; 7] = [1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8];

const METHODS: [&str; 9] =
    ["get", "post", "delete", "head", "options", "put", "patch", "connect", "trace"];

/// The GET concurrency limit is reached: the response is 503.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConcurrencyLimitReached {
    /// The maximum number of concurrent GET requests.
    pub limit: u32,
}

/// A post of alerts or a beat that was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefusedPost {
    /// The time of the refusal.
    pub at: Timestamp,
    /// The status code.
    pub code: u16,
    /// The permission for its kind of request.
    pub permission: Permission,
}

/// The metrics of the runtime's HTTP server, kept behind one lock.
#[derive(Clone, Debug, PartialEq)]
pub struct Traffic {
    limit: u32,
    running: u32,
    pub(super) exceeded: Counter,
    scrapes: BTreeMap<u16, Counter>,
    refused_posts: BTreeMap<u16, Counter>,
    /// The last refused post.
    pub last_refused_post: Option<RefusedPost>,
    durations: BTreeMap<(&'static str, &'static str, u16), Histogram<11>>,
    sizes: BTreeMap<(&'static str, &'static str), Histogram<7>>,
}

impl Traffic {
    /// Creates metrics at zero, with a limit of `get_limit` concurrent GET requests.
    pub fn new(get_limit: u32) -> Self {
        Self {
            limit: get_limit,
            running: 0,
            exceeded: Counter::default(),
            scrapes: [200, 500, 503].map(|code| (code, Counter::default())).into(),
            // `increase` misses the first increment of a series that did not exist before.
            refused_posts: [400, 401, 403].map(|code| (code, Counter::default())).into(),
            last_refused_post: None,
            durations: BTreeMap::new(),
            sizes: BTreeMap::new(),
        }
    }

    /// Admits a request. Each success must be followed by one [`Traffic::end`] of the same method.
    /// Only GET requests are limited.
    pub fn begin(&mut self, method: &str) -> Result<(), ConcurrencyLimitReached> {
        if !method.eq_ignore_ascii_case("get") {
            return Ok(());
        }
        if self.running >= self.limit {
            self.exceeded.increase();
            return Err(ConcurrencyLimitReached { limit: self.limit });
        }
        self.running += 1;
        Ok(())
    }

    /// Ends an admitted request.
    pub fn end(&mut self, method: &str) {
        if method.eq_ignore_ascii_case("get") {
            self.running = self.running.saturating_sub(1);
        }
    }

    /// Records a response: the request's path without the route prefix, its method, the status
    /// code, the duration and the size of the body.
    pub fn record(&mut self, path: &str, method: &str, code: u16, seconds: f64, bytes: u64) {
        let Some(handler) = handler_label(path) else { return };
        let method = METHODS
            .into_iter()
            .find(|known| known.eq_ignore_ascii_case(method))
            .unwrap_or("unknown");
        // Status codes have three digits; other values would let a client add series.
        let code = if (100..600).contains(&code) { code } else { 0 };
        self.durations
            .entry((handler, method, code))
            .or_insert_with(|| Histogram::new(&SECONDS))
            .observe(seconds);
        if !handler.starts_with("/api/v2/") {
            self.sizes
                .entry((handler, method))
                .or_insert_with(|| Histogram::new(&SIZES))
                .observe(bytes as f64);
        }
        if handler == "/metrics"
            && let Some(counter) = self.scrapes.get_mut(&code)
        {
            counter.increase();
        }
    }

    /// Counts a post of alerts or a beat that was refused.
    pub fn record_refused_post(&mut self, post: RefusedPost) {
        self.refused_posts.entry(post.code).or_default().increase();
        self.last_refused_post = Some(post);
    }

    /// Puts the counts on a page.
    pub fn collect(&self, page: &mut Page) {
        let family = page.family(
            "alertmanager_http_request_duration_seconds",
            Kind::Histogram,
            "Duration of HTTP requests.",
        );
        for ((handler, method, code), histogram) in &self.durations {
            let code = alloc::format!("{code}");
            family
                .histogram(&[("code", &code), ("handler", handler), ("method", method)], histogram);
        }
        let family = page.family(
            "alertmanager_http_response_size_bytes",
            Kind::Histogram,
            "Size of HTTP response bodies in bytes.",
        );
        for ((handler, method), histogram) in &self.sizes {
            family.histogram(&[("handler", handler), ("method", method)], histogram);
        }
        let get = [("method", "get")];
        page.family(
            "alertmanager_http_requests_in_flight",
            Kind::Gauge,
            "Number of GET requests in flight.",
        )
        .number(&get, f64::from(self.running));
        page.family(
            "alertmanager_http_concurrency_limit_exceeded_total",
            Kind::Counter,
            "GET requests rejected because --web.get-concurrency was reached.",
        )
        .count(&get, self.exceeded);
        let family = page.family(
            "campana_posts_refused_total",
            Kind::Counter,
            "Posts of alerts or beats that were refused in whole or in part, by HTTP status code.",
        );
        for (code, &counter) in &self.refused_posts {
            family.count(&[("code", &alloc::format!("{code}"))], counter);
        }
        let family = page.family(
            "promhttp_metric_handler_requests_total",
            Kind::Counter,
            "Scrapes, by HTTP status code.",
        );
        for (code, &counter) in &self.scrapes {
            family.count(&[("code", &alloc::format!("{code}"))], counter);
        }
        page.gauge(
            "promhttp_metric_handler_requests_in_flight",
            "Number of scrapes in flight; always 1.",
            1.0,
        );
    }
}

/// Returns the value of the label `handler` for a request's path without the route prefix, or
/// `None` for a path that no handler serves. Unknown paths of API v2 share one value.
pub fn handler_label(path: &str) -> Option<&'static str> {
    const PLAIN: [&str; 12] = [
        "/",
        "/favicon.ico",
        "/metrics",
        "/-/healthy",
        "/-/ready",
        "/-/reload",
        "/api/v2/alerts",
        "/api/v2/alerts/groups",
        "/api/v2/openapi.yaml",
        "/api/v2/receivers",
        "/api/v2/silences",
        "/api/v2/status",
    ];
    let plain = PLAIN.into_iter().find(|&known| known == path);
    plain.or_else(|| {
        [
            ("/assets/", "/assets/*path"),
            ("/debug/", "/debug/*subpath"),
            ("/api/v1/", "/api/v1/*path"),
            ("/api/v2/silence/", "/api/v2/silence/{silenceID}"),
            ("/api/v2/", "/api/v2/{unknown}"),
        ]
        .into_iter()
        .find_map(|(prefix, label)| path.starts_with(prefix).then_some(label))
    })
}

/// Renders one scrape in the text format: the node's, HTTP and process metrics.
///
/// `names` holds the values of the parameter `name[]`; an empty list means every family. `more`
/// adds the families of higher layers.
pub fn scrape(
    metrics: &super::Metrics,
    traffic: &Traffic,
    process: &super::Process,
    names: &[String],
    more: impl FnOnce(&mut Page),
) -> String {
    let mut page = Page::new();
    metrics.collect(&mut page);
    traffic.collect(&mut page);
    process.collect(&mut page);
    more(&mut page);
    let mut out = String::with_capacity(32 * 1024);
    page.write_text(names, &mut out);
    out
}
