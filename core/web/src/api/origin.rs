//! Cross-origin requests: CORS for allowed origins, and CSRF protection against all others.
//!
//! A browser sends simple requests from any origin without a preflight, and exposes the response
//! only if a header permits it. Most writes under `/api/v2` have a JSON body or the method
//! `DELETE`, which both require a preflight ([`Origins::preflight`]). A reload, a beat and a form
//! of the web UI have neither, so they are rejected from foreign origins ([`Origins::is_foreign`]).

use alloc::{
    borrow::ToOwned as _,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_config::access::Actor;
use campana_labels::Regex;

use super::{Head, Response};

/// The beginning of the error for a write from another origin.
pub(super) const CROSS_ORIGIN: &str = "cross-origin request denied; if a proxy rewrites Host, set \
    --web.external-url to the URL that the browser uses";

/// The methods that an allowed origin may use.
const METHODS: [&str; 4] = ["GET", "POST", "HEAD", "DELETE"];

/// The origins that may use the API in addition to the server's own.
#[derive(Clone, Debug)]
pub(super) struct Origins {
    /// `None` allows no other origin and omits all CORS headers.
    allowed: Option<Regex>,
    /// The host and port of the external URL.
    external: String,
}

impl Origins {
    /// Takes the regular expression of `--web.cors.origin` and the external URL. An invalid
    /// expression, which flag parsing already rejects, allows no origin.
    pub(super) fn new(expression: Option<&str>, external_url: &str) -> Self {
        let allowed = expression.and_then(|expression| Regex::anchored(expression).ok());
        Self { allowed, external: authority(external_url).to_owned() }
    }

    /// Returns the origin of a request if it is allowed to use the API.
    pub(super) fn allowed(&self, head: &Head<'_>) -> Option<String> {
        let allowed = self.allowed.as_ref()?;
        let origin = origin(head)?;
        allowed.is_match(origin.as_bytes()).then(|| origin.to_string())
    }

    /// Adds the headers of every API v2 response. `allowed` is the origin that may read it.
    pub(super) fn add_api_headers(&self, response: Response, allowed: Option<String>) -> Response {
        let mut response = response.header("Cache-Control", "no-store");
        if self.allowed.is_some() {
            response = response.header("Vary", "Origin");
        }
        match allowed {
            Some(origin) => response.header("Access-Control-Allow-Origin", origin),
            None => response,
        }
    }

    /// Responds to a CORS preflight. Returns `None` if the request is not a preflight or CORS is
    /// disabled; it is then handled like any other `OPTIONS` request, which grants nothing.
    pub(super) fn preflight(&self, head: &Head<'_>, actor: Option<&Actor>) -> Option<Response> {
        const VARY: &str = "Origin, Access-Control-Request-Method, Access-Control-Request-Headers";
        self.allowed.as_ref()?;
        let method = head.header("access-control-request-method")?;
        if head.method != "OPTIONS" {
            return None;
        }
        let response = Response::empty(204).header("Vary", VARY);
        let method = METHODS.into_iter().find(|known| known.eq_ignore_ascii_case(method));
        let wanted = head.header("access-control-request-headers").unwrap_or_default();
        // A page must not speak for the proxy, which may pass on these headers unchanged.
        let is_trusted = |name: &str| {
            let name = name.trim().replace('_', "-");
            let is_same = |it: &str| it.replace('_', "-").eq_ignore_ascii_case(&name);
            // In the response, `*` would allow them all.
            let others = ["x-forwarded-host", "*"];
            actor.is_some_and(|it| it.identity_headers().chain(others).any(is_same))
        };
        let wanted = Vec::from_iter(wanted.split(',').filter(|it| !is_trusted(it)));
        let wanted = wanted.join(",").trim().to_ascii_lowercase();
        let (Some(method), Some(origin)) = (method, self.allowed(head)) else {
            return Some(response);
        };
        let response = response
            .header("Access-Control-Allow-Origin", origin)
            .header("Access-Control-Allow-Methods", method);
        if wanted.is_empty() {
            return Some(response);
        }
        Some(response.header("Access-Control-Allow-Headers", wanted))
    }

    /// Returns whether a browser sent the request from an origin that is neither the server's own
    /// nor allowed. Non-browser clients send no origin.
    pub(super) fn is_foreign(&self, head: &Head<'_>) -> bool {
        self.allowed(head).is_none() && self.is_cross_origin(head)
    }

    /// Returns whether a browser sent the request from another origin, allowed or not.
    pub(super) fn is_cross_origin(&self, head: &Head<'_>) -> bool {
        // Browsers send `Sec-Fetch-Site` on encrypted and local connections.
        if let Some(site) = head.header("sec-fetch-site") {
            return !matches!(site, "same-origin" | "none");
        }
        let is_read = matches!(head.method, "GET" | "HEAD");
        let Some(origin) = origin(head).or(head.header("referer").filter(|_| is_read)) else {
            // Over plain HTTP, a page can make a browser send a GET that names no site.
            return is_read
                && head.header("accept-language").is_some()
                && head.header("user-agent").is_some_and(|it| it.starts_with("Mozilla/"));
        };
        // A reverse proxy may have rewritten the host. Scripts cannot set either header.
        let own = [head.header("host"), head.header("x-forwarded-host"), Some(&*self.external)];
        let is_own = |own: &str| !own.is_empty() && own.eq_ignore_ascii_case(authority(origin));
        !own.into_iter().flatten().any(is_own)
    }
}

fn origin<'a>(head: &Head<'a>) -> Option<&'a str> {
    head.header("origin").filter(|origin| !origin.is_empty())
}

/// Returns the host and port of a URL or an origin. The result is empty for `null`, which a browser
/// sends for a hidden origin.
fn authority(url: &str) -> &str {
    if url.contains("://") { campana_base::url::authority(url) } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head<'a>(headers: &'a [(&'a str, &'a str)]) -> Head<'a> {
        Head { method: "POST", target: "/-/reload", headers }
    }

    #[test]
    fn the_pattern_must_match_the_whole_origin() {
        let allowed = |expression: &str, origin: &str| {
            let origins = Origins::new(Some(expression), "http://own:9093");
            origins.allowed(&head(&[("Origin", origin)])).is_some()
        };
        let one = r"https://(a|b)\.example";
        assert!(allowed(one, "https://a.example") && allowed(one, "https://b.example"));
        let others = [
            "https://a.example:444",
            "http://a.example",
            "https://a.example.org",
            "https://x.a.example",
            "null",
            "",
        ];
        for other in others {
            assert!(!allowed(one, other), "{other}");
        }
        assert!(allowed(".*", "null") && !allowed(".*", ""));
        assert!(!allowed("(", "("));
    }

    #[test]
    fn foreign_origins_are_detected_from_browser_headers() {
        let origins = Origins::new(Some("https://friend"), "https://me:pw@alerts.example/am");
        let host = ("Host", "10.0.0.1:9093");
        for (headers, is_foreign) in [
            (&[host][..], false),
            (&[host, ("Origin", "http://10.0.0.1:9093")], false),
            (&[host, ("Origin", "http://10.0.0.1:9094")], true),
            (&[host, ("Origin", "https://Alerts.example")], false),
            (&[host, ("Origin", "http://x"), ("X-Forwarded-Host", "x")], false),
            (&[host, ("Origin", "https://friend")], false),
            (&[host, ("Origin", "https://friend"), ("Sec-Fetch-Site", "cross-site")], false),
            (&[host, ("Origin", "http://x")], true),
            (&[host, ("Origin", "null")], true),
            (&[host, ("Origin", "")], false),
            (&[host, ("Origin", "http://x"), ("Sec-Fetch-Site", "same-origin")], false),
            (&[host, ("Sec-Fetch-Site", "none")], false),
            (&[host, ("Sec-Fetch-Site", "same-site")], true),
            (&[host, ("Sec-Fetch-Site", "cross-site")], true),
        ] {
            assert_eq!(origins.is_foreign(&head(headers)), is_foreign, "{headers:?}");
        }
    }
}
