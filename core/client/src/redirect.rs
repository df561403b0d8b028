//! HTTP redirects: the next request, and which headers and body it keeps.

mod login;

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::url::resolve;

use crate::{
    Exchange, HttpResponse, Secret, SendError, SendErrorKind,
    connection_plan::ConnectionPlan,
    url::{self, host},
};

/// Maximum redirects followed for one request; one more is an error.
pub(crate) const REDIRECTS_MAX: usize = 10;

/// How long the GET that follows a 303 on the same host may take. It only looks for a login page,
/// so the request counts as delivered after this time.
const SEE_OTHER_WAIT: Duration = Duration::from_secs(5);

/// The header that [`Redirects`] adds to the result of a request that was accepted with 303.
const SEE_OTHER: &str = "campana-see-other";

/// The headers that another host gets, besides those of the body. Any other may carry a secret.
const PUBLIC_HEADERS: [&str; 5] =
    ["accept", "accept-encoding", "accept-language", "traceparent", "user-agent"];

/// Headers that describe a body.
const BODY_HEADERS: [&str; 4] =
    ["content-encoding", "content-language", "content-location", "content-type"];

/// Google Apps Script processes the POST, then redirects to another host for the response.
const APPS_SCRIPT_HOSTS: (&str, &str) = ("script.google.com", "script.googleusercontent.com");

/// A request and the redirects that follow it. A runtime sends [`request`](Self::request) and
/// passes the result to [`advance`](Self::advance), until that returns the final result.
///
/// A 303 means that the server has processed the request, so sending it again would duplicate it.
/// Whatever happens to the following GET, the result is a success, unless it shows that the server
/// wanted a login instead. But proxies also send a 303 to lead to their portal, so another host has
/// to confirm the delivery, with a 2xx that is not HTML.
///
/// No body is sent twice to the same URL, because a handler may store it and then redirect.
#[derive(Debug)]
pub struct Redirects {
    first: Exchange,
    current: Option<Exchange>,
    count: usize,
    /// Set once a request other than a GET got a 303.
    see_other: Option<SeeOther>,
    /// Whether a redirect led to a URL that is typical of login pages.
    has_login_url: bool,
    /// The URLs that have received the body and responded with a redirect.
    posted: Vec<Secret>,
    /// Why the current request may be refused where Alertmanager's is not.
    difference: Option<Difference>,
}

/// Where a 303 and the redirects after it have led.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SeeOther {
    /// Only to the host that sent the 303.
    SameHost,
    /// To another host, even if they have returned since.
    OtherHost,
}

/// A redirect that campana follows more strictly than Alertmanager.
#[derive(Clone, Copy, Debug)]
enum Difference {
    /// After a 301 or 302, the request was repeated instead of replaced by a GET.
    KeptMethod,
    /// The `Location` had a user name, which was not sent.
    DroppedUser,
}

impl Difference {
    fn of(request: &Exchange, redirect: &HttpResponse, next: &Exchange) -> Option<Self> {
        let location = resolve(request.url.expose(), redirect.header("location")?)?;
        if url::Target::parse(&location).is_ok_and(|target| target.user.is_some()) {
            return Some(Self::DroppedUser);
        }
        (redirect.status < 303 && !next.is_query()).then_some(Self::KeptMethod)
    }

    /// Adds the probable cause to the body of a refusal, from which the error message is made.
    fn explain(self, mut response: HttpResponse) -> HttpResponse {
        let cause = match (self, response.status) {
            (Self::KeptMethod, 405 | 501) => {
                "the receiver redirected with 301 or 302 to a URL that refuses the notification; \
                 configure the final URL, or have the receiver respond with 2xx or 303: "
            }
            (Self::DroppedUser, 400 | 401 | 403) => {
                "the receiver redirected to a URL with credentials, which campana does not use; \
                 configure the final URL and its credentials: "
            }
            _ => return response,
        };
        response.body.splice(..0, cause.bytes());
        response
    }
}

impl Redirects {
    /// Starts with a request that is signed and compressed already.
    pub const fn new(first: Exchange) -> Self {
        Self {
            first,
            current: None,
            count: 0,
            see_other: None,
            has_login_url: false,
            posted: Vec::new(),
            difference: None,
        }
    }

    /// Returns the request to send next.
    pub fn request(&self) -> &Exchange {
        self.current.as_ref().unwrap_or(&self.first)
    }

    /// Returns a shorter time limit for the next request, if it has one. `rest` is the time until
    /// the attempt's deadline, before which an accepted request has to be reported.
    pub fn time_limit(&self, rest: impl FnOnce() -> Option<Duration>) -> Option<Duration> {
        (self.see_other == Some(SeeOther::SameHost))
            .then(|| rest().map_or(SEE_OTHER_WAIT, |rest| SEE_OTHER_WAIT.min(rest / 2)))
    }

    /// Returns whether a 303 has led to another host, whose response decides about the delivery.
    pub(super) fn needs_confirmation(&self) -> bool {
        self.see_other == Some(SeeOther::OtherHost)
    }

    /// Returns whether a page that has not arrived completely could still turn out to be a login.
    pub(super) fn may_become_login(&self, response: &HttpResponse) -> bool {
        let is_page = || is_labelled_html(response) || login::is_html(&response.body);
        self.count > 0 && is_success(response) && is_page() && !is_login_form(response)
    }

    /// Takes the result of the last request. Returns the final result, or `None` if there is
    /// another request to send.
    pub fn advance(
        &mut self,
        result: Result<HttpResponse, SendError>,
    ) -> Option<Result<HttpResponse, SendError>> {
        let response = match result {
            Ok(response) => response,
            Err(error) => return Some(self.conclude(Err(error))),
        };
        let request = self.request();
        if self.count > 0 && is_login_form(&response) {
            return Some(Err(login_error(request)));
        }
        let Some(next) = request.follow(&self.first, &response) else {
            let response = match self.difference {
                Some(difference) => difference.explain(response),
                None => response,
            };
            return Some(self.conclude(Ok(response)));
        };
        let leaves_host = request.leaves_host(&response);
        if !request.is_query() {
            self.posted.push(request.url.clone());
            self.see_other = (response.status == 303).then_some(SeeOther::SameHost);
        }
        if self.see_other.is_some() && leaves_host {
            self.see_other = Some(SeeOther::OtherHost);
        }
        let error = match next {
            Ok(next) if !next.is_query() && self.has_posted_to(&next.url) => failure(format!(
                "status {} redirects to a URL that has already received this request; have the \
                 receiver respond with 2xx or 303",
                response.status
            )),
            Ok(next) if self.count < REDIRECTS_MAX => {
                self.count += 1;
                self.difference = Difference::of(self.request(), &response, &next);
                self.has_login_url |= next.has_login_url(&self.first);
                self.current = Some(next);
                return None;
            }
            Ok(_) => failure(format!("stopped after {REDIRECTS_MAX} redirects")),
            Err(error) => error,
        };
        Some(self.conclude(Err(error)))
    }

    /// Compares URLs as a server does: the host's case, a default port and an empty path do not
    /// make another one.
    fn has_posted_to(&self, url: &Secret) -> bool {
        let resource = |url: &Secret| {
            let plan = ConnectionPlan::new(url.expose(), None).ok()?;
            Some((plan.https, plan.host.to_ascii_lowercase(), plan.port, plan.path))
        };
        self.posted.iter().any(|posted| resource(posted) == resource(url))
    }

    /// Derives the final result from that of the last request.
    fn conclude(&self, result: Result<HttpResponse, SendError>) -> Result<HttpResponse, SendError> {
        let body = match result {
            Ok(response) if is_success(&response) => {
                if self.has_login_url && login::is_html(&response.body) {
                    return Err(login_error(self.request()));
                }
                if self.needs_confirmation() && is_web_page(&response) {
                    return Err(failure(unconfirmed("a web page, possibly a login page")));
                }
                return Ok(match self.see_other {
                    Some(_) => response.with_see_other(),
                    None => response,
                });
            }
            Ok(HttpResponse { status: 401 | 403, .. }) => return result,
            _ if self.see_other.is_none() => return result,
            _ if self.has_login_url => return Err(login_error(self.request())),
            // The status decides about a retry, as for any other response.
            Ok(response) if self.needs_confirmation() => {
                let body = unconfirmed("this status").into_bytes();
                return Ok(HttpResponse { body, ..response });
            }
            Err(error) if self.needs_confirmation() => {
                let message = format!("{}: {}", unconfirmed("no response"), error.message);
                return Err(SendError { message, ..error });
            }
            Ok(response) => {
                format!("303 See Other; its target returned status {}", response.status)
            }
            Err(_) => "303 See Other; its target could not be read".to_string(),
        };
        Ok(HttpResponse { status: 200, headers: Vec::new(), body: body.into_bytes() }
            .with_see_other())
    }
}

/// Returns the error message for a 303 to another host that has ended with this `result`.
fn unconfirmed(result: &str) -> String {
    format!(
        "status 303 led to another host and then to {result}, so the delivery is not \
             confirmed; check the URL and the credentials, or have the receiver respond with 2xx"
    )
}

impl HttpResponse {
    /// Returns whether the request was accepted with a 303. The body is then that of another page,
    /// and need not have the format of the service.
    #[doc(hidden)]
    pub fn is_see_other(&self) -> bool {
        self.header(SEE_OTHER).is_some()
    }

    /// Returns whether the request was accepted with a 303, and the body is not a JSON object with
    /// the service's own verdict in `field`.
    #[doc(hidden)]
    pub fn is_see_other_without(&self, field: &str) -> bool {
        let json = || serde_json::from_slice::<serde_json::Value>(&self.body).unwrap_or_default();
        self.is_see_other() && json()[field].is_null()
    }

    fn with_see_other(mut self) -> Self {
        self.headers.push((SEE_OTHER.to_string(), String::new()));
        self
    }
}

impl Exchange {
    /// Returns the request that follows a response to this one, or `None` if the response is final:
    /// it is not a redirect, it has no `Location`, or redirects are disabled.
    ///
    /// A 303 is followed with GET. 307 and 308 repeat the request. So do 301 and 302 on the same
    /// host, as for a server that moved to TLS: a GET would lose the body. Credentials and
    /// custom headers are sent only to the host of `first`, the request that began the chain.
    ///
    /// [`Redirects`] also handles the failure of a request that follows a 303.
    ///
    /// # Errors
    /// The target is not an HTTP URL, a 301 or 302 leads to another host, or an earlier redirect
    /// has led to a login form.
    pub fn redirected(
        &self,
        first: &Self,
        response: &HttpResponse,
    ) -> Option<Result<Self, SendError>> {
        let is_redirected = self.url != first.url || self.method != first.method;
        let is_login_page =
            || is_success(response) && self.has_login_url(first) && login::is_html(&response.body);
        if is_redirected && (is_login_form(response) || is_login_page()) {
            return Some(Err(login_error(self)));
        }
        self.follow(first, response)
    }

    fn is_query(&self) -> bool {
        matches!(self.method, "GET" | "HEAD")
    }

    /// Returns whether a redirect leads to another host, other than that of Apps Script's results.
    fn leaves_host(&self, redirect: &HttpResponse) -> bool {
        let location = redirect.header("location").unwrap_or_default();
        resolve(self.url.expose(), location).is_some_and(|url| {
            let (from, to) = (host(self.url.expose()), host(&url));
            !from.eq_ignore_ascii_case(to) && (from, to) != APPS_SCRIPT_HOSTS
        })
    }

    /// Returns whether the URL is typical of a login page, and its last segment differs from that
    /// of the configured URL.
    fn has_login_url(&self, first: &Self) -> bool {
        let name = login::page_name(self.url.expose());
        name.is_some() && name != login::page_name(first.url.expose())
    }

    fn follow(&self, first: &Self, response: &HttpResponse) -> Option<Result<Self, SendError>> {
        if !self.http.follow_redirects || !matches!(response.status, 301 | 302 | 303 | 307 | 308) {
            return None;
        }
        let location = response.header("location").filter(|location| !location.is_empty())?;
        let url = resolve(self.url.expose(), location)
            .ok_or("the URL has no scheme")
            .and_then(|url| url::usable(&url));
        let url = match url {
            Ok(url) => url,
            Err(why) => return Some(Err(failure(format!("failed to follow a redirect: {why}")))),
        };
        let mut next = self.clone();
        let is_in = |list: &[&str], name: &str| list.contains(&&*name.to_ascii_lowercase());
        let (from, to) = (host(self.url.expose()), host(&url));
        let drops_body =
            response.status == 303 || self.is_query() || (from, to) == APPS_SCRIPT_HOSTS;
        if response.status < 307 && drops_body {
            next.body = Vec::new().into();
            if next.method != "HEAD" {
                next.method = "GET";
            }
            next.headers.retain(|(name, _)| !is_in(&BODY_HEADERS, name));
        } else if response.status < 307 && !from.eq_ignore_ascii_case(to) {
            let message = format!(
                "status {} redirects to {to}, possibly a login page, so nothing was delivered; \
                 check the URL and the credentials",
                response.status
            );
            return Some(Err(failure(message)));
        }
        if !host(first.url.expose()).eq_ignore_ascii_case(to) {
            next.headers
                .retain(|(name, _)| is_in(&PUBLIC_HEADERS, name) || is_in(&BODY_HEADERS, name));
        }
        next.url = Secret::new(url);
        Some(Ok(next))
    }
}

fn is_success(response: &HttpResponse) -> bool {
    (200..300).contains(&response.status)
}

fn is_labelled_html(response: &HttpResponse) -> bool {
    response.header("content-type").unwrap_or_default().to_ascii_lowercase().contains("html")
}

/// Returns whether a response is HTML. The label alone is not enough, since many frameworks put it
/// on a plain `ok`.
fn is_web_page(response: &HttpResponse) -> bool {
    login::is_html(&response.body) || is_labelled_html(response) && login::has_tag(&response.body)
}

fn is_login_form(response: &HttpResponse) -> bool {
    is_success(response) && login::has_login_form(&response.body)
}

fn login_error(request: &Exchange) -> SendError {
    let host = host(request.url.expose());
    failure(format!(
        "redirected to a login page of {host}, so nothing was delivered; check the URL and the \
         credentials"
    ))
}

const fn failure(message: String) -> SendError {
    SendError { kind: SendErrorKind::Connection, message }
}

#[cfg(test)]
mod tests {
    use alloc::sync::Arc;

    use super::*;
    use crate::HttpConfig;

    fn exchange(url: &str) -> Exchange {
        let header = |name: &str| (Arc::from(name), Secret::new("v"));
        Exchange {
            method: "POST",
            url: Secret::new(url),
            headers: ["Content-Type", "User-Agent", "Authorization", "X-Own"].map(header).into(),
            body: Arc::from(&b"body"[..]),
            timeout: None,
            http: Arc::new(HttpConfig::default()),
            proxies: Arc::default(),
            reads_answer: false,
            signing: None,
            gzip: false,
        }
    }

    fn response(status: u16, location: &str) -> HttpResponse {
        let headers = [("location".to_string(), location.to_string())].into();
        HttpResponse { status, headers, body: Vec::new() }
    }

    fn names(exchange: &Exchange) -> Vec<&str> {
        exchange.headers.iter().map(|(name, _)| &**name).collect()
    }

    #[test]
    fn a_redirect_becomes_a_request() {
        let first = exchange("https://h/a");
        let get_request = Exchange { method: "GET", ..first.clone() };
        for status in [301, 302, 303] {
            let next =
                get_request.redirected(&get_request, &response(status, "/b?c")).expect("followed");
            let next = next.expect("a target");
            assert_eq!(
                (next.method, next.url.expose(), &*next.body),
                ("GET", "https://h/b?c", &b""[..])
            );
            assert_eq!(names(&next), ["User-Agent", "Authorization", "X-Own"]);
        }
        for status in [301, 302] {
            let next = first.redirected(&first, &response(status, "https://H:444/b"));
            let next = next.expect("followed").expect("a target");
            assert_eq!((next.method, &*next.body), ("POST", &b"body"[..]));
            assert_eq!(names(&next), names(&first));
        }
        for status in [307, 308] {
            let next = first.redirected(&first, &response(status, "http://x/")).expect("followed");
            let next = next.expect("a target");
            assert_eq!(
                (next.method, next.url.expose(), &*next.body),
                ("POST", "http://x/", &b"body"[..])
            );
            assert_eq!(names(&next), ["Content-Type", "User-Agent"]);
            // Dropped credentials are not restored on a redirect back to the original host.
            let back = next.redirected(&first, &response(307, "https://h/")).expect("followed");
            assert_eq!(names(&back.expect("a target")), ["Content-Type", "User-Agent"]);
        }
    }

    #[test]
    fn a_301_or_302_to_another_host_is_not_a_delivery() {
        let first = exchange("https://h/a");
        for (status, location) in [301, 302].map(|status| (status, "https://login.example/?next=a"))
        {
            let error = first.redirected(&first, &response(status, location)).expect("followed");
            let error = error.expect_err("nothing was delivered");
            assert_eq!(error.kind, SendErrorKind::Connection);
            assert!(error.message.contains("nothing was delivered"), "{error}");
            assert!(!error.message.contains("next=a"), "{error}");
        }
        let script = exchange("https://script.google.com/macros/s/x/exec");
        let response = response(302, "https://script.googleusercontent.com/macros/echo?y");
        let next = script.redirected(&script, &response).expect("followed").expect("a target");
        assert_eq!((next.method, &*next.body), ("GET", &b""[..]));
    }

    fn page(status: u16, body: &str) -> Result<HttpResponse, SendError> {
        Ok(HttpResponse { status, headers: Vec::new(), body: body.into() })
    }

    /// Returns the final result of a POST. Only the last of `results` may end the chain.
    fn chain(results: &[Result<HttpResponse, SendError>]) -> Result<HttpResponse, SendError> {
        let mut redirects = Redirects::new(exchange("https://h/a"));
        let (last, before) = results.split_last().expect("a result");
        for result in before {
            assert_eq!(redirects.advance(result.clone()), None);
        }
        redirects.advance(last.clone()).expect("the end")
    }

    #[test]
    fn see_other_is_followed_with_get_within_a_time_limit() {
        let mut redirects = Redirects::new(exchange("https://h/a"));
        assert_eq!(redirects.time_limit(|| None), None);
        assert_eq!(redirects.advance(Ok(response(303, "https://h/1"))), None);
        let next = redirects.request();
        assert_eq!((next.method, &*next.body), ("GET", &b""[..]));
        assert_eq!(names(next), ["User-Agent", "Authorization", "X-Own"]);
        assert_eq!(redirects.time_limit(|| None), Some(SEE_OTHER_WAIT));
        let rest = Duration::from_secs(2);
        assert_eq!(redirects.time_limit(|| Some(rest)), Some(rest / 2));
        // The response of another host decides, so it has all the time of the attempt.
        assert_eq!(redirects.advance(Ok(response(302, "https://x/1"))), None);
        assert_eq!(redirects.time_limit(|| None), None);
    }

    #[test]
    fn another_host_has_to_confirm_a_see_other() {
        let labelled = |body| {
            let headers = [("content-type".into(), "text/html".into())].into();
            page(200, body).map(|response| HttpResponse { headers, ..response })
        };
        let to = |status, location| Ok(response(status, location));
        for way in [
            &[to(303, "https://x/1")][..],
            &[to(303, "/1"), to(302, "https://x/2")],
            &[to(303, "https://x/1"), to(302, "https://h/2")],
        ] {
            let after = |last| chain(&[way, &[last]].concat());
            for last in [page(204, ""), page(200, r#"{"a":"<html>"}"#), labelled("ok")] {
                assert!(after(last).expect("confirmed").is_see_other());
            }
            let down = Err(failure("connection refused".into()));
            for last in [page(200, "<!doctype html>"), labelled("<p>Wait</p>"), down] {
                let error = after(last).expect_err("not confirmed");
                assert!(error.message.contains("is not confirmed"), "{error}");
            }
            for status in [404, 503] {
                assert_eq!(after(page(status, "")).expect("a response").status, status);
            }
        }
        assert!(chain(&[to(303, "app://x")]).is_err());

        let mut script = Redirects::new(exchange("https://script.google.com/macros/s/x/exec"));
        assert_eq!(script.advance(to(303, "https://script.googleusercontent.com/echo")), None);
        assert!(script.advance(page(200, "<html>")).expect("the end").is_ok());
    }

    #[test]
    fn only_a_login_undoes_a_see_other_on_the_same_host() {
        let see = |location| Ok(response(303, location));
        let down = || Err(failure("connection refused".into()));
        for last in [page(200, "done"), page(404, ""), page(503, ""), down(), see("app://h")] {
            let result = chain(&[see("/1"), last]).expect("accepted");
            assert!(result.status == 200 && result.is_see_other());
        }
        assert!(chain(&[see("app://h")]).expect("accepted").is_see_other());
        for status in [401, 403] {
            assert_eq!(chain(&[see("/1"), page(status, "")]), page(status, ""));
        }
        for results in [
            &[see("/1"), page(200, "<form>Please sign in</form>")][..],
            &[see("https://sso/login"), down()],
            &[see("/oauth2/authorize?x"), Ok(response(302, "/start")), page(200, "<html>")],
        ] {
            let error = chain(results).expect_err("a login");
            assert!(error.message.contains("login page"), "{error}");
        }
        let hook = exchange("http://h/hooks/sso");
        assert!(!exchange("https://h/hooks/sso/").has_login_url(&hook));
        assert!(exchange("https://h/login").has_login_url(&hook));
        // Other redirects do not imply acceptance, and a page without a redirect is not inspected.
        assert_eq!(chain(&[Ok(response(307, "/1")), down()]), down());
        assert_eq!(chain(&[Ok(response(307, "/1")), page(404, "")]), page(404, ""));
        assert_eq!(chain(&[page(200, "<form>Sign in")]), page(200, "<form>Sign in"));
    }

    #[test]
    fn a_body_is_never_sent_twice_to_one_url() {
        let to = |status, location| Ok(response(status, location));
        for results in [
            &[to(302, "/a")][..],
            &[to(307, "https://H:443/a#top")],
            &[to(308, "/b"), to(301, "/a")],
            &[to(308, "/b"), to(307, "/c"), to(307, "/b")],
        ] {
            let error = chain(results).expect_err("a loop");
            assert!(error.message.contains("has already received this request"), "{error}");
        }
        assert_eq!(chain(&[to(307, "/a?again"), page(200, "")]), page(200, ""));
        assert!(chain(&[to(303, "/a"), page(200, "")]).expect("accepted").is_see_other());
    }

    #[test]
    fn a_refusal_after_a_stricter_redirect_names_the_cause() {
        let text = |status, location, last| {
            let result = chain(&[Ok(response(status, location)), page(last, "no")]);
            String::from_utf8(result.expect("a response").body).expect("text")
        };
        assert!(text(302, "/done", 405).starts_with("the receiver redirected with 301 or 302"));
        assert!(text(307, "https://u:p@h/b", 401).contains("a URL with credentials"));
        assert_eq!([text(307, "/done", 405), text(302, "/done", 500)], ["no", "no"]);
    }

    #[test]
    fn the_result_in_a_json_body_counts_after_a_see_other() {
        let after = |body| chain(&[Ok(response(303, "/1")), page(200, body)]).expect("accepted");
        assert!(after("thanks").is_see_other_without("ok"));
        assert!(after(r#"{"id":1}"#).is_see_other_without("ok"));
        assert!(!after(r#"{"ok":false}"#).is_see_other_without("ok"));
        assert!(!page(200, "thanks").expect("a page").is_see_other_without("ok"));
    }

    #[test]
    fn single_steps_recognize_a_login_too() {
        let first = exchange("https://h/a");
        let form = page(200, "<form><input type=password>").expect("a page");
        assert!(first.redirected(&first, &form).is_none());
        for status in [302, 303, 307] {
            let next = first.redirected(&first, &response(status, "/b")).expect("followed");
            assert!(next.expect("a target").redirected(&first, &form).expect("a login").is_err());
        }
    }

    #[test]
    fn final_responses_are_not_followed() {
        let first = exchange("https://h/a");
        assert!(first.redirected(&first, &response(200, "/b")).is_none());
        assert!(first.redirected(&first, &response(304, "/b")).is_none());
        assert!(first.redirected(&first, &response(302, "")).is_none());
        assert!(first.redirected(&first, &response(302, "ftp://x/")).expect("followed").is_err());
        let http = HttpConfig { follow_redirects: false, ..HttpConfig::default() };
        let stays = Exchange { http: Arc::new(http), ..first.clone() };
        assert!(stays.redirected(&first, &response(302, "/b")).is_none());
    }

    #[test]
    fn only_the_configured_host_gets_secret_headers() {
        let first = exchange("https://a.b/");
        let names_at = |location| {
            let next = first.redirected(&first, &response(307, location)).expect("followed");
            names(&next.expect("a target")).join(" ")
        };
        assert_eq!(names_at("https://A.b:1/x"), "Content-Type User-Agent Authorization X-Own");
        for other in ["https://x.a.b/", "https://xa.b/", "https://b/"] {
            assert_eq!(names_at(other), "Content-Type User-Agent");
        }
    }
}
