mod on_call;

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_config::settings::{ExternalUrl, Features, Settings};
use campana_labels::Mode;
use campana_model::silence::SetError;
use campana_snapshot::request::{RequestError, Response as Done};
use proptest::prelude::*;

use super::{history::Resource, mount::Mount, *};

const JSON: (&str, &str) = ("Content-Type", "application/json");

fn site_at(url: &str) -> Site {
    let settings = Settings { web_external_url: Some(url.to_owned()), ..Settings::default() };
    let external = ExternalUrl::resolve(&settings, "host", 9093).expect("a valid URL");
    Site::with_settings(&settings, &external, 4)
}

fn site() -> Site {
    site_at("http://localhost:9093/")
}

fn head<'a>(
    method: &'a str,
    target: &'a str,
    headers: &'a [(&'static str, &'static str)],
) -> Head<'a> {
    Head { method, target, headers }
}

/// Sends a request that must get an immediate response.
fn send(site: &Site, head: &Head<'_>, body: &[u8]) -> Response {
    match site.admit(head) {
        Admit::Respond(response) => response,
        Admit::Read { .. } => match site.route(head, body, None).action {
            Next::Respond(response) => response,
            action => panic!("{} {}: {action:?}", head.method, head.target),
        },
    }
}

fn get(target: &str) -> Response {
    send(&site(), &head("GET", target, &[]), b"")
}

fn post(target: &str, body: &str) -> Response {
    send(&site(), &head("POST", target, &[JSON, ("Content-Length", "1")]), body.as_bytes())
}

fn text(response: &Response) -> &str {
    core::str::from_utf8(&response.body).expect("UTF-8")
}

fn value<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
    response.headers.iter().find(|(n, _)| *n == name).map(|(_, value)| &**value)
}

#[test]
fn posts_are_refused_with_alertmanagers_bodies() {
    let alerts = "/api/v2/alerts";
    let silences = "/api/v2/silences";
    let silence = |fields: &str| {
        format!(
            "{{\"comment\":\"\",\"createdBy\":\"\",\"startsAt\":\"2030-01-01T00:00:00Z\",\
             \"endsAt\":\"2031-01-01T00:00:00Z\",{fields}}}"
        )
    };
    let object = |code: u16, message: &str| format!("{{\"code\":{code},\"message\":{message}}}");
    let parse = |body: &str, why: &str| {
        object(400, &format!("\"parsing {body} body from \\\"\\\" failed, because {why}\""))
    };
    let rows: Vec<(&str, String, u16, String)> = [
        (alerts, "", 422, object(602, "\"alerts in body is required\"")),
        (alerts, " \n", 422, object(602, "\"alerts in body is required\"")),
        (alerts, "[{}]", 422, object(602, "\"0.labels in body is required\"")),
        (alerts, r#"[{"labels":null}]"#, 422, object(602, "\"0.labels in body is required\"")),
        (
            alerts,
            r#"[{"labels":{"a":"b"}},{"generatorURL":"foo"}]"#,
            422,
            object(601, r#""1.generatorURL in body must be of type uri: \"foo\"""#),
        ),
        (alerts, "[{}", 400, parse("alerts", "unexpected EOF")),
        (
            alerts,
            "[{},]",
            400,
            parse("alerts", "invalid character ']' looking for beginning of value"),
        ),
        (
            alerts,
            "{}",
            400,
            parse(
                "alerts",
                "json: cannot unmarshal object into Go value of type models.PostableAlerts",
            ),
        ),
        (
            alerts,
            r#"[{"labels":{"a":1}}]"#,
            400,
            parse(
                "alerts",
                "json: cannot unmarshal number into Go struct field Alert.labels of type string: \\\"a\\\"",
            ),
        ),
        (alerts, "[null]", 400, parse("alerts", "alert 0 is null")),
        (silences, "", 422, object(602, "\"silence in body is required\"")),
        (silences, "{}", 422, object(602, "\"comment in body is required\"")),
        (silences, "null", 422, object(602, "\"comment in body is required\"")),
        (
            silences,
            r#"{"Comment":"","createdby":"","endsAt":"","matchers":[{"name":"a","value":"b"}]}"#,
            422,
            object(602, "\"matchers.0.isRegex in body is required\""),
        ),
        (silences, r#"{"matchers":[null]}"#, 400, parse("silence", "matcher 0 is null")),
    ]
    .into_iter()
    .map(|(path, body, status, want)| (path, body.to_string(), status, want))
    .chain([
        (
            silences,
            silence("\"matchers\":[]"),
            422,
            object(612, "\"matchers in body should have at least 1 items\""),
        ),
        (
            silences,
            silence(
                r#""matchers":[{"name":"a","value":"[","isRegex":true}],"endsAt":"2000-01-01""#,
            ),
            400,
            "\"Failed to create silence: start time must be before end time\"\n".to_owned(),
        ),
    ])
    .collect();
    for (path, body, status, want) in rows {
        let response = post(path, &body);
        assert_eq!((response.status, text(&response)), (status, &*want), "{path} {body}");
        assert_eq!(value(&response, "Content-Type"), Some("application/json"));
        assert_eq!(value(&response, "Cache-Control"), Some("no-store"));
        assert_eq!(response.handler, path);
    }
    let body = silence(r#""matchers":[{"name":"a","value":"[","isRegex":true}]"#);
    let response = post(silences, &body);
    let begin = "\"invalid silence: invalid label matcher 0: invalid regular expression \\\"[\\\"";
    assert!(response.status == 400 && text(&response).starts_with(begin), "{}", text(&response));
    let bad_time = post(alerts, r#"[{"labels":{},"startsAt":"x"}]"#);
    assert!(text(&bad_time).contains("parsing time"), "{}", text(&bad_time));
}

#[test]
fn assets_are_resent_only_if_changed() {
    let asset = crate::ui::asset("app.js").expect("it is there");
    let whole = page::asset(asset);
    assert!(whole.status == 200 && whole.body.starts_with(b"const root"));
    let tag = value(&whole, "ETag").expect("it has one");
    let ask = |tag: &str| {
        let headers = [("If-None-Match", tag)];
        let head = Head { method: "GET", target: "/assets/app.js", headers: &headers };
        site().route(&head, b"", None).action
    };
    assert!(matches!(ask(tag), Next::Respond(known) if known.status == 304));
    assert!(matches!(ask("W/\"other\""), Next::Query(_)));
}

#[test]
fn gets_are_refused_with_alertmanagers_bodies() {
    for (target, status, want) in [
        ("/api/v2/alerts?filter=foo", 400, "\"bad matcher format: foo\"\n"),
        ("/api/v2/alerts/groups?filter=foo", 400, "\"bad matcher format: foo\"\n"),
        ("/api/v2/silences?filter=a=b&filter=foo", 400, "\"bad matcher format: foo\"\n"),
        (
            "/api/v2/receivers?receiver_matchers=foo",
            400,
            "\"failed to parse receiver_matchers param: bad matcher format: foo\"\n",
        ),
        ("/api/v2/alerts?filter=%7Ba=b", 400, "\"unexpected open or close brace: {a=b\"\n"),
        (
            "/api/v2/silence/zzz",
            422,
            r#"{"code":601,"message":"silenceID in path must be of type uuid: \"zzz\""}"#,
        ),
        (
            "/api/v2/silence/",
            404,
            r#"{"code":404,"message":"path /api/v2/silence/ was not found"}"#,
        ),
        ("/api/v2/nope", 404, r#"{"code":404,"message":"path /api/v2/nope was not found"}"#),
        ("/nope", 404, "404 page not found\n"),
        ("/debug/pprof/", 404, "404 page not found\n"),
        ("/api/v1/nope", 404, "404 page not found\n"),
    ] {
        let response = get(target);
        assert_eq!((response.status, text(&response)), (status, want), "{target}");
    }
    let response = get("/api/v2/alerts?receiver=[");
    let begin = "\"failed to parse receiver param: error parsing regexp: ";
    assert!(response.status == 400 && text(&response).starts_with(begin), "{}", text(&response));
    let v1 = get("/api/v1/silence/x");
    assert!(v1.status == 410 && text(&v1).starts_with("{\"status\":\"deprecated\",\"error\":\""));
    assert_eq!(text(&v1).chars().last(), Some('\n'));
    assert_eq!(get("/assets/nope").status, 404);
    assert_eq!(text(&get("/-/healthy")), "OK");
}

#[test]
fn methods_media_types_and_sizes() {
    let site = site();
    let text_type = [("content-type", "text/plain; x=y"), ("content-length", "2")];
    let html = [("accept", "text/html")];
    let long = [JSON, ("content-length", "999999999")];
    type Row<'a> = (&'a str, &'a str, &'a [(&'a str, &'a str)], u16, &'a str);
    let rows: [Row<'_>; 9] = [
        (
            "POST",
            "/api/v2/alerts",
            &text_type,
            415,
            r#"{"code":415,"message":"unsupported media type \"text/plain\", only [application/json] are allowed"}"#,
        ),
        (
            "POST",
            "/api/v2/alerts",
            &[("content-length", "2")],
            415,
            r#"{"code":415,"message":"unsupported media type \"application/octet-stream\", only [application/json] are allowed"}"#,
        ),
        (
            "GET",
            "/api/v2/status",
            &html,
            406,
            r#"{"code":406,"message":"unsupported media type requested, only [application/json] are available"}"#,
        ),
        (
            "PUT",
            "/api/v2/alerts",
            &[],
            405,
            r#"{"code":405,"message":"method PUT is not allowed, but [GET,POST] are"}"#,
        ),
        (
            "HEAD",
            "/api/v2/status",
            &[],
            405,
            r#"{"code":405,"message":"method HEAD is not allowed, but [GET] are"}"#,
        ),
        (
            "POST",
            "/api/v2/alerts",
            &long,
            413,
            r#"{"code":413,"message":"the request body is too large: the limit is 33554432 bytes"}"#,
        ),
        ("GET", "/-/reload", &[], 405, "Method Not Allowed\n"),
        ("HEAD", "/", &[], 405, "Method Not Allowed\n"),
        ("OPTIONS", "/-/reload", &[], 200, ""),
    ];
    for (method, target, headers, status, want) in rows {
        let response = send(&site, &Head { method, target, headers }, b"");
        assert_eq!((response.status, text(&response)), (status, want), "{method} {target}");
    }
    let allow = |method, target| {
        let response = send(&site, &head(method, target, &[]), b"");
        value(&response, "Allow").map(str::to_owned)
    };
    assert_eq!(allow("GET", "/-/reload").as_deref(), Some("OPTIONS, POST"));
    assert_eq!(allow("PUT", "/-/ready").as_deref(), Some("GET, HEAD, OPTIONS"));
    assert_eq!(allow("OPTIONS", "/api/v2/silence/x").as_deref(), Some("DELETE,GET"));
    assert_eq!(allow("PUT", "/nope"), None);
}

const ORIGIN: (&str, &str) = ("Origin", "https://ui.example");

/// Sends a CORS preflight request.
fn preflight(site: &Site, target: &str, method: &'static str, headers: &'static str) -> Response {
    let all = [
        ORIGIN,
        ("Access-Control-Request-Method", method),
        ("Access-Control-Request-Headers", headers),
    ];
    send(site, &head("OPTIONS", target, &all), b"")
}

fn permissions(response: &Response) -> Vec<&str> {
    let is_one = |name: &str| name.starts_with("Access-Control-");
    response.headers.iter().filter(|(name, _)| is_one(name)).map(|(_, value)| &**value).collect()
}

#[test]
fn other_origins_get_no_permission() {
    let site = site();
    for (method, target) in
        [("GET", "/api/v2/nope"), ("GET", "/api/v2/openapi.yaml"), ("POST", "/api/v2/alerts")]
    {
        let response = send(&site, &head(method, target, &[ORIGIN, JSON]), b"[");
        assert_eq!(permissions(&response), [""; 0], "{target}");
        assert_eq!(value(&response, "Vary"), None);
    }
    for target in ["/api/v2/silences", "/api/v2/alerts", "/api/v2/silence/x", "/-/reload"] {
        for method in ["POST", "DELETE", "GET"] {
            let response = preflight(&site, target, method, "content-type");
            assert_eq!(permissions(&response), [""; 0], "{method} {target}");
        }
    }
}

#[test]
fn requests_without_a_preflight_change_nothing() {
    let site = site();
    let length = ("Content-Length", "2");
    let kinds = ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data", ""];
    for target in ["/api/v2/silences", "/api/v2/alerts", "/api/v2/pages"] {
        for kind in kinds {
            // An HTTP/2 request head does not have to include a length.
            for headers in
                [&[ORIGIN, ("Content-Type", kind), length][..], &[("Content-Type", kind)]]
            {
                let response = send(&site, &head("POST", target, headers), b"[]");
                assert_eq!(response.status, 415, "{target} {headers:?}");
            }
        }
    }
    for target in ["/-/reload", "/-/reload?dry_run=true"] {
        let response = send(&site, &head("POST", target, &[ORIGIN]), b"");
        assert_eq!((response.status, &*response.handler), (403, "/-/reload"));
        assert!(text(&response).contains("--web.cors.origin"), "{}", text(&response));
        let own = [("Origin", "http://localhost:9093")];
        for headers in [&[][..], &own] {
            let handled = site.route(&head("POST", target, headers), b"", None);
            assert!(
                matches!(handled.action, Next::Request(None, request::Request::Reload { .. })),
                "{headers:?}"
            );
        }
    }
}

#[test]
fn an_origin_that_is_allowed_may_use_the_api() {
    let settings =
        Settings { web_cors_origin: Some("https://ui.example".to_owned()), ..Settings::default() };
    let external = ExternalUrl::resolve(&settings, "host", 9093).expect("a valid URL");
    let site = Site::with_settings(&settings, &external, 4);
    let response = send(&site, &head("GET", "/api/v2/nope", &[ORIGIN]), b"");
    assert_eq!(permissions(&response), ["https://ui.example"]);
    assert_eq!(value(&response, "Vary"), Some("Origin"));
    let other = send(&site, &head("GET", "/api/v2/nope", &[("Origin", "https://x")]), b"");
    assert_eq!((permissions(&other), value(&other, "Vary")), (Vec::new(), Some("Origin")));
    let ask = |method, headers| {
        let response = preflight(&site, "/api/v2/silences", method, headers);
        assert_eq!((response.status, value(&response, "Cache-Control")), (204, None));
        permissions(&response).join(" ")
    };
    assert_eq!(ask("POST", "Content-Type"), "https://ui.example POST content-type");
    assert_eq!(ask("DELETE", ""), "https://ui.example DELETE");
    assert_eq!(ask("POST", "x-secret"), "https://ui.example POST x-secret");
    assert_eq!(ask("PUT", ""), "");
    // CORS applies only to the API; other endpoints never send its headers.
    for (method, target) in [("GET", "/-/healthy"), ("PUT", "/metrics"), ("OPTIONS", "/-/reload")] {
        let response = send(&site, &head(method, target, &[ORIGIN]), b"");
        assert_eq!(permissions(&response), [""; 0], "{target}");
    }
    let reload = site.route(&head("POST", "/-/reload", &[ORIGIN]), b"", None);
    assert!(matches!(reload.action, Next::Request(None, request::Request::Reload { .. })));
}

#[test]
fn redirects_lead_to_the_canonical_path() {
    let root = site();
    let am = site_at("http://h/am/");
    for (site, target, status, location) in [
        (&root, "//metrics?x=1", 307, "/metrics?x=1"),
        (
            &root,
            "//api/v2/heartbeats/a?status=down&msg=ü",
            307,
            "/api/v2/heartbeats/a?status=down&msg=%C3%BC",
        ),
        (&root, "/metrics/", 307, "/metrics"),
        (&root, "/METRICS", 307, "/metrics"),
        (&root, "/api/v2", 307, "/api/v2/"),
        (&root, "/a%20b/../-/Ready", 307, "/-/Ready"),
        (&am, "/", 302, "/am"),
        (&am, "/am/ui/", 302, "/am/"),
        (&am, "/am", 307, "/am/"),
        (&am, "/am/api/v2", 307, "/am/api/v2/"),
        (&am, "/am/-/healthy/", 307, "/am/-/healthy"),
    ] {
        let response = send(site, &head("GET", target, &[]), b"");
        assert_eq!((response.status, value(&response, "Location")), (status, Some(location)));
    }
    for target in ["/metrics", "/amx", "/api/v2/status"] {
        assert_eq!(send(&am, &head("GET", target, &[]), b"").status, 404, "{target}");
    }
    assert_eq!(text(&send(&am, &head("GET", "/am/-/healthy", &[]), b"")), "OK");
    let missing = send(&am, &head("GET", "/am/api/v2/x", &[]), b"");
    assert!(text(&missing).contains("path /api/v2/x was not found"));
}

#[test]
fn results_are_converted_to_responses() {
    let site = site();
    let alerts = head("POST", "/api/v2/alerts", &[]);
    let respond = |result| {
        let response = site.respond(&alerts, result);
        (response.status, text(&response).to_owned())
    };
    assert_eq!(respond(Ok(Done::AlertsPosted(Vec::new()))), (200, String::new()));
    let errors = ["a<b".to_string(), "c\"".to_string()].to_vec();
    assert_eq!(respond(Ok(Done::AlertsPosted(errors))), (400, "\"a<b\\nc\\\"\"\n".to_owned()));
    assert_eq!(
        respond(Ok(Done::SilenceStored(Id::from("x-1")))),
        (200, "{\"silenceID\":\"x-1\"}\n".to_owned())
    );
    assert_eq!(
        respond(Err(RequestError::Silence(SetError::NotFound))),
        (404, "\"silence not found\"\n".to_owned())
    );
    assert_eq!(
        respond(Err(RequestError::Silence(SetError::TooMany { count: 3, limit: 2 }))),
        (400, "\"exceeded maximum number of silences: 3 (limit: 2)\"\n".to_owned())
    );
    assert_eq!(
        respond(Ok(Done::SilencesImported([Ok(Id::from("x")), Err("a<b".to_owned())].to_vec()))),
        (
            200,
            "{\"silenceIDs\":[\"x\",\"\"],\"errors\":[{\"index\":1,\"message\":\"a<b\"}]}\n"
                .to_owned()
        )
    );
    assert_eq!(respond(Err(RequestError::NotFound)), (404, String::new()));
    assert_eq!(respond(Ok(Done::Reloaded(None))), (200, String::new()));
    assert_eq!(
        respond(Ok(Done::Reloaded(Some("f:1:1: a\nf:2:1: b".to_owned())))),
        (200, "The new configuration is active. Warnings:\nf:1:1: a\nf:2:1: b\n".to_owned())
    );
    assert_eq!(
        respond(Err(RequestError::Reload("x".to_owned()))),
        (500, "failed to reload config: x\n".to_owned())
    );
    let timed = Site { timeout: Some(Duration::from_secs(5)), ..site.clone() };
    assert_eq!(text(&timed.timed_out()), "Exceeded configured timeout of 5s.\n");
    assert_eq!(
        text(&site.gate_full()),
        "Limit of concurrent GET requests reached (8), try again later.\n\n"
    );
}

#[test]
fn warnings_and_rejections_are_logged() {
    let handled = site().route(&head("GET", "/api/v2/alerts?filter=a%3Db+c", &[]), b"", None);
    assert!(matches!(&*handled.events, [Event::MatcherWarning { input, .. }] if input == "a=b c"));
    let handled = site().route(&head("GET", "/api/v1/status", &[]), b"", None);
    assert!(matches!(&*handled.events, [Event::ApiV1Used { .. }]));
    let handled = site().route(&head("POST", "/api/v2/alerts", &[JSON]), b"[", None);
    assert!(matches!(&*handled.events, [Event::RequestRefused { code: 400, .. }]));
}

#[test]
fn modes_come_from_the_features() {
    let settings = Settings {
        features: Features { classic_mode: true, ..Features::default() },
        web_timeout: Some(Duration::ZERO),
        ..Settings::default()
    };
    let external = ExternalUrl::resolve(&settings, "host", 9093).expect("a valid URL");
    let site = Site::with_settings(&settings, &external, 64);
    assert_eq!((site.mode, site.get_max(), site.timeout()), (Mode::Classic, 64, None));
}

const TARGETS: [&str; 12] = [
    "/api/v2/alerts",
    "/api/v2/alerts/groups",
    "/api/v2/silences",
    "/api/v2/silence/c2b1a0f0-0000-4000-8000-000000000000",
    "/api/v2/receivers",
    "/api/v2/status",
    "/-/reload",
    "/",
    "/metrics?name[]=",
    "/api/v1/alerts",
    "//%zz",
    "http://h/api/v2/alerts?filter=",
];

proptest! {
    #[test]
    fn no_request_panics(
        method in proptest::sample::select(&["GET", "POST", "DELETE", "OPTIONS", "HEAD", "x"][..]),
        target in proptest::sample::select(&TARGETS[..]),
        more in "[a-z?&=%{}\"~!,/.;+\\[\\]0-9]{0,16}|\\PC{0,8}",
        body in proptest::collection::vec(any::<u8>(), 0..40),
        prefix in proptest::sample::select(&["http://h", "http://h/a/b"][..]),
    ) {
        let site = site_at(prefix);
        let target = format!("{target}{more}");
        let head = Head { method, target: &target, headers: &[JSON] };
        let _ = site.admit(&head);
        let handled = site.route(&head, &body, None);
        if let Next::Respond(response) = handled.action {
            let known = response.handler.is_empty()
                || campana_snapshot::metrics::handler_label(&response.handler).is_some();
            prop_assert!(known, "{}", response.handler);
            for (_, value) in &response.headers {
                prop_assert!(value.bytes().all(|b| (0x20..0x7f).contains(&b)), "{value}");
            }
        }
    }
}

/// Returns the paths and methods of the OpenAPI description, parsed by indentation.
fn described() -> Vec<(String, String)> {
    let mut path = String::new();
    let mut found = Vec::new();
    let description = get("/api/v2/openapi.yaml");
    for line in text(&description).lines() {
        let name = line.trim_start().trim_end_matches(':');
        match line.len() - line.trim_start().len() {
            2 if name.starts_with('/') => path = format!("/api/v2{name}"),
            4 if ["get", "head", "post", "put", "delete"].contains(&name) => {
                found.push((path.clone(), name.to_uppercase()));
            }
            _ => {}
        }
    }
    found
}

#[test]
fn the_description_has_every_operation_and_no_other() {
    let response = get("/api/v2/openapi.yaml");
    assert_eq!(
        (response.status, value(&response, "Content-Type")),
        (200, Some("application/yaml"))
    );
    let mut described = described();
    described.sort();
    // The match is exhaustive, so a new operation must be added here.
    let place = |operation| match operation {
        Operation::WhoAmI => ("/api/v2/whoami", "GET"),
        Operation::Status => ("/api/v2/status", "GET"),
        Operation::Receivers => ("/api/v2/receivers", "GET"),
        Operation::Alerts => ("/api/v2/alerts", "GET"),
        Operation::PostAlerts => ("/api/v2/alerts", "POST"),
        Operation::Groups => ("/api/v2/alerts/groups", "GET"),
        Operation::Silences => ("/api/v2/silences", "GET"),
        Operation::PostSilence => ("/api/v2/silences", "POST"),
        Operation::PostSilences => ("/api/v2/silences/import", "POST"),
        Operation::Silence => ("/api/v2/silence/{silenceID}", "GET"),
        Operation::ExpireSilence => ("/api/v2/silence/{silenceID}", "DELETE"),
        Operation::Acknowledgements => ("/api/v2/acknowledgements", "GET"),
        Operation::PostAcknowledgement => ("/api/v2/acknowledgements", "POST"),
        Operation::Acknowledgement => ("/api/v2/acknowledgements/{id}", "GET"),
        Operation::ExpireAcknowledgement => ("/api/v2/acknowledgements/{id}", "DELETE"),
        Operation::Escalate => ("/api/v2/escalations", "POST"),
        Operation::Explain => ("/api/v2/alerts/{fingerprint}/explain", "GET"),
        Operation::History(Resource::Events) => ("/api/v2/history", "GET"),
        Operation::History(Resource::Problems) => ("/api/v2/history/problems", "GET"),
        Operation::History(Resource::Files) => ("/api/v2/history/files", "GET"),
        Operation::History(Resource::Shifts) => ("/api/v2/history/shifts", "GET"),
        Operation::History(Resource::Report) => ("/api/v2/history/report", "GET"),
        Operation::Forecast => ("/api/v2/silences/forecast", "POST"),
        Operation::AskWhatIf => ("/api/v2/what-if", "POST"),
        Operation::WhatIf => ("/api/v2/what-if/{id}", "GET"),
        Operation::CancelWhatIf => ("/api/v2/what-if/{id}", "DELETE"),
        Operation::Heartbeats => ("/api/v2/heartbeats", "GET"),
        Operation::Schedules => ("/api/v2/schedules", "GET"),
        Operation::Calendar => ("/api/v2/schedules/{name}/calendar.ics", "GET"),
        Operation::Overrides => ("/api/v2/overrides", "GET"),
        Operation::PostOverride => ("/api/v2/overrides", "POST"),
        Operation::EndOverride => ("/api/v2/overrides/{id}", "DELETE"),
        Operation::Pages => ("/api/v2/pages", "GET"),
        Operation::PostPage => ("/api/v2/pages", "POST"),
        Operation::ResolvePage => ("/api/v2/pages/{id}", "DELETE"),
        Operation::Beat => ("/api/v2/heartbeats/{name}", "POST"),
        Operation::ClearFailures => ("/api/v2/heartbeat-failures/{name}", "DELETE"),
        Operation::MaintenanceWindows => ("/api/v2/maintenance-windows", "GET"),
        Operation::Health => ("/api/v2/receivers/health", "GET"),
        Operation::TestReceiver => ("/api/v2/receivers/test", "POST"),
    };
    let all = [
        Operation::WhoAmI,
        Operation::Status,
        Operation::Receivers,
        Operation::Alerts,
        Operation::PostAlerts,
        Operation::Groups,
        Operation::Silences,
        Operation::PostSilence,
        Operation::PostSilences,
        Operation::Silence,
        Operation::ExpireSilence,
        Operation::Acknowledgements,
        Operation::PostAcknowledgement,
        Operation::Acknowledgement,
        Operation::ExpireAcknowledgement,
        Operation::Escalate,
        Operation::Explain,
        Operation::History(Resource::Events),
        Operation::History(Resource::Problems),
        Operation::History(Resource::Files),
        Operation::History(Resource::Report),
        Operation::History(Resource::Shifts),
        Operation::Forecast,
        Operation::AskWhatIf,
        Operation::WhatIf,
        Operation::CancelWhatIf,
        Operation::Heartbeats,
        Operation::Schedules,
        Operation::Calendar,
        Operation::Overrides,
        Operation::PostOverride,
        Operation::EndOverride,
        Operation::Pages,
        Operation::PostPage,
        Operation::ResolvePage,
        Operation::Beat,
        Operation::ClearFailures,
        Operation::MaintenanceWindows,
        Operation::Health,
        Operation::TestReceiver,
    ];
    let mut routed: Vec<(String, String)> =
        all.map(place).map(|(path, method)| (path.to_owned(), method.to_owned())).into();
    routed.push(("/api/v2/openapi.yaml".to_owned(), "GET".to_owned()));
    for path in ["/api/v2/heartbeats/{name}", "/api/v2/heartbeats/{name}/{status}"] {
        routed.extend(["GET", "HEAD", "POST"].map(|it| (path.to_owned(), it.to_owned())));
    }
    routed.sort();
    routed.dedup();
    assert_eq!(described, routed);
    for (path, method) in &described {
        let target = path
            .replace("{silenceID}", "00000000-0000-4000-8000-000000000000")
            .replace("{fingerprint}", "0011223344556677")
            .replace("{id}", "1");
        let respond = |method: &str| {
            route(&Mount::default(), &head(method, &target, &[])).map(|it| it.handler)
        };
        assert_eq!(respond(method).ok(), Some(&**path), "{method}");
        // Every undocumented method is rejected.
        let others = ["GET", "POST", "PUT", "DELETE", "HEAD"].into_iter();
        let has = |it: &&str| described.contains(&(path.clone(), (*it).to_owned()));
        for other in others.filter(|it| !has(it)) {
            assert_eq!(respond(other).map_err(|it| it.status), Err(405), "{other} {target}");
        }
    }
}

fn site_behind_proxy(url: &str) -> Site {
    let settings = Settings {
        web_external_url: Some(url.to_owned()),
        web_route_prefix: Some("/".to_owned()),
        ..Settings::default()
    };
    Site::with_settings(
        &settings,
        &ExternalUrl::resolve(&settings, "host", 9093).expect("a valid URL"),
        4,
    )
}

#[test]
fn redirects_carry_the_prefix_that_a_proxy_strips() {
    let forwarded = [("X-Forwarded-Prefix", "/alerts/")];
    for (url, headers) in [("https://h/alerts/", &[][..]), ("https://h", &forwarded[..])] {
        let site = site_behind_proxy(url);
        for (target, location) in [
            ("/ui/", "/alerts/"),
            ("//silences?a=b", "/alerts/silences?a=b"),
            ("/metrics/", "/alerts/metrics"),
            ("/api/v2", "/alerts/api/v2/"),
        ] {
            let response = send(&site, &head("GET", target, headers), b"");
            assert_eq!(value(&response, "Location"), Some(location), "{url} {target}");
        }
        let description = send(&site, &head("GET", "/api/v2/openapi.yaml", headers), b"");
        assert!(text(&description).contains("- url: /alerts/api/v2\n"));
    }
}

#[test]
fn a_forwarded_prefix_cannot_name_another_host() {
    for (prefix, location) in [
        ("//other.example", "/other.example/"),
        ("/\\other.example", "/%5Cother.example/"),
        ("https://other.example", "/"),
        ("/\"><a", "/%22%3E%3Ca/"),
    ] {
        let response = send(&site(), &head("GET", "/ui", &[("X-Forwarded-Prefix", prefix)]), b"");
        assert_eq!(value(&response, "Location"), Some(location));
    }
}

#[test]
fn the_external_path_is_served_without_the_proxy() {
    for (url, target, prefix) in [
        ("https://h/alerts", "/alerts/", "/alerts"),
        ("https://h/alerts", "/alerts/status", "/alerts"),
        ("https://h/alerts", "/alerts/api/v2/status", "/alerts"),
        ("https://h/alerts", "/alerts//api/v2/status", "/alerts"),
        ("https://h/alerts", "/alerts/alerts/0123456789abcdef", "/alerts"),
        ("https://h/alerts", "/alerts/0123456789abcdef", ""),
        ("https://h/silences", "/silences", ""),
        ("https://h/api/v2", "/api/v2/status", ""),
    ] {
        let site = site_behind_proxy(url);
        assert_eq!(route::prefix_of(&site.mount, &head("GET", target, &[])), prefix, "{target}");
    }
}
