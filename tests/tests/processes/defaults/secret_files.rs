//! A secret file that is missing or empty shows in the health of its receiver before any page.

use campana_tests::scenario::Behaviour;
use serde_json::{Value, json};

use super::*;

campana_tests::on_both! {
    an_integration_fails_if_its_attempts_would_make_no_request,
    the_return_of_a_file_clears_no_other_failure,
}

/// Starts a server with a route for each receiver, except for one that is named `unused`.
fn launcher(executable: &Path, directory: &Path, receivers: &Value) -> Launcher {
    let names = receivers.as_array().expect("a list").iter().map(|receiver| &receiver["name"]);
    let route = |name| json!({"receiver": name, "matchers": [format!("alertname={name}")]});
    let routes = Vec::from_iter(names.filter(|name| *name != "unused").map(route));
    let root = json!({"receiver": receivers[0]["name"], "group_wait": "0s", "routes": routes});
    let config = json!({"route": root, "receivers": receivers});
    Launcher::new(executable, directory).config(&config.to_string())
}

fn hook(name: &str, file: &str) -> Value {
    json!({"name": name, "webhook_configs": [{"url_file": file}]})
}

/// Returns the receivers with a failing integration, sorted.
fn failing(server: &Program) -> Vec<String> {
    let metrics = request(server, "GET", "/metrics").text();
    let lines = metrics.lines().filter(|line| line.starts_with("campana_receiver_failing{"));
    let name =
        |line: &str| Some(line.split_once("receiver_name=\"")?.1.split('"').next()?.to_owned());
    let mut names = Vec::from_iter(lines.filter(|line| line.ends_with(" 1")).filter_map(name));
    names.sort();
    names
}

fn an_integration_fails_if_its_attempts_would_make_no_request(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a port"));
    write(&directory, "blank", "\n");
    write(&directory, "url", &sink.url());
    let with_password = |name: &str, file: &str| {
        let http = json!({"basic_auth": {"username": "u", "password_file": file}});
        json!({"name": name, "webhook_configs": [{"url": sink.url(), "http_config": http}]})
    };
    let receivers = json!([
        hook("sound", "url"),
        hook("missing", "none"),
        hook("empty", "blank"),
        hook("unused", "none"),
        with_password("no-password", "none"),
        with_password("empty-password", "blank"),
        {"name": "empty-key", "pagerduty_configs": [{"url": sink.url(), "routing_key_file": "blank"}]},
        {"name": "no-token", "ntfy_configs": [
            {"api_url": sink.url(), "topic": "t", "access_token_file": "blank"}]},
    ]);
    let launcher = launcher(executable, directory.path(), &receivers);
    let mut server = launcher.start();
    wait("the start has checked the files", || !failing(&server).is_empty());
    assert_eq!(failing(&server), ["empty", "empty-key", "missing", "no-password"]);
    let health = request(&server, "GET", "/api/v2/receivers/health").text();
    assert!(
        health.contains("blank is empty") && health.contains("unable to read url_file"),
        "{health}"
    );

    write(&directory, "none", &sink.url());
    assert_eq!(request(&server, "POST", "/-/reload").status, 200);
    wait("the reload has checked them", || failing(&server) == ["empty", "empty-key"]);
    assert_eq!((server.stop(), sink.count()), (Ok(0), 0));

    write(&directory, "blank", &sink.url());
    fs::remove_file(directory.path().join("url")).expect("it exists");
    let server = launcher.start();
    wait("a restart inherits nothing", || failing(&server) == ["sound"]);
    write(&directory, "url", &sink.url());
    post_alert(&server, "sound");
    wait("an attempt is made, and shows that it works", || failing(&server).is_empty());
    assert_eq!(sink.count(), 1);
}

fn the_return_of_a_file_clears_no_other_failure(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a port"));
    sink.behave(Behaviour::Responds(400));
    write(&directory, "url", &sink.url());
    let server = launcher(executable, directory.path(), &json!([hook("pager", "url")])).start();
    post_alert(&server, "pager");
    let has_error =
        |text| request(&server, "GET", "/api/v2/receivers/health").text().contains(text);
    wait("the service refuses it", || has_error("status code 400"));
    fs::remove_file(directory.path().join("url")).expect("it exists");
    request(&server, "POST", "/-/reload");
    wait("the file is missing", || has_error("unable to read"));
    write(&directory, "url", &sink.url());
    request(&server, "POST", "/-/reload");
    wait("the other failure is back", || has_error("status code 400"));
    assert_eq!(failing(&server), ["pager"]);
    assert!(!server.log().join("\n").contains("recovered"), "{:#?}", server.log());
}
