//! Follows markers from the settings, and from a service that echoes them, to every output.
//! `history/sharing.rs` does that for labels, bundles and generated tests.

use std::{fs, net::Ipv4Addr, path::Path};

use campana_config::{join_extensions, main_of_status_text, settings::Settings};
use campana_core::engine::load_config;
use campana_tests::{
    drivers::{Ctl, Launcher, ctl},
    mock::{Received, Server, Tls, response},
    sink::Sink,
};
use serde_json::{Value, json};

use super::{EXTENSIONS_FLAG, get_with_token, post_alert, request, write};
use crate::operations::wait;

campana_tests::on_both! {
    no_output_has_a_secret_and_only_admins_see_more,
    another_host_gets_no_secret_header,
    a_url_as_the_tracing_endpoint_is_masked,
}

/// The beginning of the values that nobody sees, and of those that only admins see.
const SECRET: &str = "s3cret";
const PRIVATE: &str = "pr1vate";
const NUMBER: &str = "5555550101";

/// Rejects a request, and quotes its parts one by one.
fn echo(request: &Received) -> String {
    let parts = request.line.split(['/', '?', '&', '=', ' ']).chain(request.all("x-key"));
    let proxy_user = request.header("proxy-authorization").map(|_| "s3cret-u");
    let parts = parts.flat_map(|part| part.split([' ', ';', '='])).chain(proxy_user);
    let parts = parts.map(|part| part.trim_start_matches("bot"));
    let parts = parts.chain(request.body.split(['"', '&', '=']));
    let markers = parts.filter(|part| [SECRET, PRIVATE, NUMBER].iter().any(|it| part.contains(it)));
    response("400 Bad Request", "", &format!("unknown {}", Vec::from_iter(markers).join(" ")))
}

/// Returns both files, with a receiver for each place at which a setting can have a credential.
fn marked_files(service: &Server, chat: &Sink) -> [Value; 2] {
    let base = format!("http://{}", service.address());
    let url = |name: &str| {
        let address = service.address();
        format!("http://{SECRET}-u:{SECRET}-p@{address}/{PRIVATE}-{name}/?key={SECRET}-{name}")
    };
    let hook = |keys: Value| {
        let mut keys = keys;
        keys["url"] = base.clone().into();
        json!({"webhook_configs": [keys]})
    };
    let header = json!({"X-Key": {"values": ["pr1vate-header"], "secrets": ["Bearer s3cret-header", "id=s3cret-cookie; a=b"]}});
    let oauth2 = json!({"client_id": "c", "client_secret": "s3cret-client", "token_url": url("token"),
        "endpoint_params": {"password": "pr1vate-grant"}});
    let sigv4 = json!({"region": "r", "access_key": "a", "secret_key": "s3cret-aws"});
    let main = [
        hook(json!({"http_config": {"http_headers": header}})),
        hook(json!({"payload": {"nested": [{"key": "pr1vate-payload"}]}})),
        hook(json!({"http_config": {"oauth2": oauth2}})),
        hook(json!({"http_config": {"proxy_url": url("proxy")}})),
        json!({"pagerduty_configs": [{"url": url("pd"), "routing_key": "k",
            "details": {"key": "pr1vate-details"}}]}),
        json!({"webhook_configs": [{"url": format!("{base}/hooks/s3cret-hook")}]}),
        json!({"slack_configs": [{"api_url": format!("{base}/T1/s3cret-slack")}]}),
        json!({"telegram_configs": [{"api_url": base, "bot_token": "s3cret-bot", "chat_id": 1}]}),
        json!({"sns_configs": [{"api_url": url("sns"), "topic_arn": "t", "sigv4": sigv4}]}),
        json!({"email_configs": [{"to": "a@b", "from": "a@b", "smarthost": "127.0.0.1:1",
            "headers": {"X-Key": "pr1vate-mail"}}]}),
    ];
    let own = [
        json!({"ntfy_configs": [{"api_url": url("ntfy"), "topic": "t"}]}),
        json!({"twilio_configs": [{"api_url": base, "account_sid": "A", "auth_token": "s3cret-sms",
            "from": "+15555550100", "to": [format!("+1{NUMBER}")]}]}),
    ];
    let (mut receivers, mut routes) = (Vec::new(), Vec::new());
    for (index, mut receiver) in main.iter().chain(&own).cloned().enumerate() {
        receiver["name"] = format!("r{index}").into();
        receiver["on_failure"] = json!({"receiver": "chat", "after": "1s"});
        routes.push(json!({"receiver": receiver["name"], "continue": true}));
        receivers.push(receiver);
    }
    let more = receivers.split_off(main.len());
    receivers.push(json!({"name": "chat", "webhook_configs": [{"url": chat.url()}]}));
    let tracing = json!({"client_type": "http", "endpoint": service.address().to_string(),
        "insecure": true, "sampling_fraction": 1, "headers": header});
    let recorder =
        json!({"file_outputs": [{"path": "events"}], "webhook_outputs": [{"url": url("e")}]});
    let access = json!({"anonymous": ["read", "post", "reload", "metrics"],
        "tokens": [{"user": "root", "token_file": "token"}],
        "grants": [{"users": ["root"], "may": ["admin"]}]});
    // The forecast on an alert's page ends after 100 notifications, so repeats make it short.
    let route = json!({"receiver": "chat", "group_wait": "0s", "repeat_interval": "10m",
        "routes": routes});
    [
        json!({"global": {"opsgenie_api_url": url("global")}, "receivers": receivers,
            "route": route,
            "tracing": tracing, "event_recorder": recorder}),
        json!({"receivers": more, "access": access}),
    ]
}

#[track_caller]
fn assert_lacks(place: &str, text: &str, markers: &[&str]) {
    for marker in markers {
        let line = text.lines().find(|line| line.contains(marker));
        assert_eq!(line, None, "{place} has {marker}");
    }
}

fn no_output_has_a_secret_and_only_admins_see_more(executable: &Path) {
    let directory = campana_tests::tempdir();
    let (service, chat) = (Server::start(Tls::None, echo), Sink::open().expect("a port"));
    let ([main, more], token) = (marked_files(&service, &chat), "t".repeat(32));
    write(&directory, "more.yml", &more.to_string());
    write(&directory, "token", &token);
    let flags = [EXTENSIONS_FLAG, "--log.level=debug", "--enable-feature=event-recorder"];
    let launcher = Launcher::new(executable, &directory).config(&main.to_string()).flags(flags);
    let mut server = launcher.env("AWS_EC2_METADATA_DISABLED", "true").start();
    post_alert(&server, "A");
    let receivers = main["route"]["routes"].as_array().expect("a list").len();
    wait("the fallback has every failure", || chat.count() >= receivers);
    let get = |path: &str| request(&server, "GET", path).text();
    wait("history has the failures", || get("/api/v2/history").contains("unknown"));
    let alerts: Value = serde_json::from_str(&get("/api/v2/alerts")).expect("JSON");
    let alert = format!("/alerts/{}", alerts[0]["fingerprint"].as_str().expect("a fingerprint"));

    let mut for_admins = String::new();
    let pages = "/ /status /history /on-call /metrics /api/v2/status /api/v2/receivers \
        /api/v2/receivers/health /api/v2/alerts/groups /api/v2/history /api/v2/history/problems \
        /api/v2/history/report";
    for path in pages.split(' ').chain([&*alert, &format!("/api/v2{alert}/explain")]) {
        let response = request(&server, "GET", path);
        assert_eq!(response.status, 200, "{path}");
        assert_lacks(path, &response.text(), &[SECRET, PRIVATE, NUMBER]);
        for_admins += &get_with_token(&server, path, &token).text();
    }
    assert_lacks("an admin's pages", &for_admins, &[SECRET]);
    for name in "header payload grant details mail token pd sns ntfy global".split(' ') {
        assert!(for_admins.contains(&format!("{PRIVATE}-{name}")), "an admin sees {name}");
    }
    assert!(for_admins.contains("unknown pr1vate-payload") && for_admins.contains(NUMBER));
    for path in ["/-/reload?dry_run=true", "/-/reload"] {
        assert_lacks(path, &request(&server, "POST", path).text(), &[SECRET, PRIVATE, NUMBER]);
    }
    for message in chat.received() {
        let body = String::from_utf8_lossy(&message.body);
        assert_lacks("the fallback's message", &body, &[SECRET, PRIVATE, NUMBER]);
    }

    let status: Value = serde_json::from_str(&get("/api/v2/status")).expect("JSON");
    let [main, more] =
        ["original", "extensions"].map(|key| status["config"][key].as_str().expect("a text"));
    let joined = join_extensions(main_of_status_text(main).as_bytes(), "more", more.as_bytes());
    let printed = load_config(&joined, &Settings::default());
    assert_eq!(printed.expect("it still loads").receivers.len(), receivers + 1);
    Ctl::new(&directory).server(&server.url()).run(&["config", "routes", "show"]).success();

    assert_eq!(server.stop(), Ok(0));
    assert_lacks("the log", &server.log().join("\n"), &[SECRET]);
    let traces = service.at("/v1/traces");
    assert!(!traces.is_empty());
    traces.iter().for_each(|export| assert_lacks("a trace", &export.body, &[SECRET]));
    let data = fs::read_dir(directory.path().join("data")).expect("a directory");
    let files = data.map(|entry| entry.expect("readable").path());
    for path in files.chain([directory.path().join("events")]) {
        let bytes = fs::read(&path).expect("readable");
        assert_lacks(&path.to_string_lossy(), &String::from_utf8_lossy(&bytes), &[SECRET]);
    }
    for line in ["check-config", "what-if --history=data"] {
        let args = Vec::from_iter(line.split(' ').chain(["config.yml", EXTENSIONS_FLAG]));
        assert_lacks(line, &ctl(&directory, &args).text(), &[SECRET, PRIVATE]);
    }
}

fn another_host_gets_no_secret_header(executable: &Path) {
    let directory = campana_tests::tempdir();
    let accept = |_: &Received| response("200 OK", "", r#"{"success": true}"#);
    let other = Server::start_on(Ipv4Addr::new(127, 0, 0, 2), Tls::None, accept);
    let location = format!("Location: http://{}/\r\n", other.address());
    let own = Server::start(Tls::None, move |_| response("307 Moved", &location, ""));
    let url = format!("http://{}/", own.address());
    write(&directory, "key", "s3cret-file");
    let header = json!({"values": ["s3cret-value"], "secrets": ["s3cret"], "files": ["key"]});
    let receiver = json!({"name": "r",
        "webhook_configs": [{"url": url, "http_config": {"http_headers": {"X-Key": header}}}],
        "rocketchat_configs": [{"api_url": url, "token": "s3cret", "token_id": "s3cret-id"}]});
    let config = json!({"route": {"receiver": "r", "group_wait": "0s"}, "receivers": [receiver]});
    let server = Launcher::new(executable, &directory).config(&config.to_string()).start();
    post_alert(&server, "A");
    wait("both are redirected", || other.received().len() == 2);
    assert!(own.received().iter().all(|request| request.headers.concat().contains(SECRET)));
    for request in other.received() {
        assert_lacks("the redirect", &request.headers.join("\n"), &[SECRET]);
        assert_eq!(request.header("content-type"), Some("application/json"));
    }
}

fn a_url_as_the_tracing_endpoint_is_masked(executable: &Path) {
    let directory = campana_tests::tempdir();
    let collector = Server::start(Tls::None, echo);
    let endpoint = format!("{SECRET}:{SECRET}@{}/{PRIVATE}?key={SECRET}", collector.address());
    let tracing = json!({"client_type": "http", "endpoint": endpoint, "insecure": true,
        "sampling_fraction": 1});
    let config =
        json!({"route": {"receiver": "r"}, "receivers": [{"name": "r"}], "tracing": tracing});
    write(&directory, "more.yml", "access: {anonymous: [read, post]}");
    let launcher = Launcher::new(executable, &directory).config(&config.to_string());
    let mut server = launcher.flags([EXTENSIONS_FLAG]).start();
    post_alert(&server, "A");
    let status = request(&server, "GET", "/api/v2/status").text();
    assert!(status.contains(&collector.address().to_string()), "{status}");
    assert_lacks("the status", &status, &[SECRET, PRIVATE]);
    assert_eq!(server.stop(), Ok(0));
    assert_lacks("the log", &server.log().join("\n"), &[SECRET]);
}

#[test]
fn an_error_in_a_file_quotes_no_value() {
    let directory = campana_tests::tempdir();
    for (list, integration, part) in [
        ("pagerduty", "{routing_key:s3cret}", "routing_key... not found; write `routing_key: `"),
        ("pagerduty", "{routing_key=s3cret: a}", "field routing_key... not found"),
        ("pagerduty", "{routing_key: a,s3cret}", "its name is not shown"),
        ("pagerduty", "{s3cret, s3cret}", "its name is not shown"),
        ("webhook", "{'https://h/s3cret': a}", "its name is not shown"),
        ("webhook", "{colour: red}", "field colour not found"),
        ("webhook", "{send_resolve}", "did you mean send_resolved?"),
        ("pushover", "'a:s3cret'", "into a map"),
        ("webhook", "{http_config: {http_headers: {A: {secrets: s3cret}}}}", "into a list"),
        ("email", "{smarthost: 'smtp://a:s3cret@h:25'}", "without credentials"),
    ] {
        let receiver = format!("{{name: r, {list}_configs: [{integration}]}}");
        let text = format!("{{route: {{receiver: r}}, receivers: [{receiver}]}}");
        write(&directory, "config.yml", &text);
        let output = ctl(&directory, &["check-config", "config.yml"]).text();
        assert!(output.contains(part) && !output.contains(SECRET), "{integration}: {output}");
    }
}

#[test]
fn the_literal_parts_around_a_reference_are_masked_too() {
    let text = "{route: {receiver: r}, receivers: [{name: r, pagerduty_configs: [
        {routing_key: k, url: 'https://s3cret@${env:HOST}/a?key=s3cret'},
        {routing_key: k, url: '${env:URL}?key=s3cret'}]}]}";
    let config = load_config(text.as_bytes(), &Settings::default().without_variables());
    let printed = config.expect("valid").original;
    assert!(printed.contains("${env:HOST}/a?") && !printed.contains(SECRET), "{printed}");
}
