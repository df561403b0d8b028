//! Which redirected notifications count as delivered, and that those are posted only once.

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::Launcher,
    mock::{Received, Server, Tls},
};

use super::{TIMEOUT, post};

campana_tests::on_both! {
    see_other_is_a_success,
    a_redirect_to_a_login_is_a_failure,
}

/// A path `/NAME/STEP/STEP/...` scripts the response: its first step is carried out, and a redirect
/// leads to the path without that step.
fn respond(received: &Received) -> String {
    let path = received.line.split_once(" /").map_or("", |(_, path)| path);
    let mut parts = path.splitn(3, '/');
    let [name, step, rest] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let page = |status: &str, body: &str| {
        format!("HTTP/1.1 {status} x\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    };
    let redirect = |status: &str, origin: &str| {
        let location = format!("Location: {origin}/{name}/{rest}");
        format!("HTTP/1.1 {status} x\r\n{location}\r\nContent-Length: 0\r\n\r\n")
    };
    let host = received.header("host").unwrap_or_default();
    match step {
        "301" | "302" | "303" | "307" | "308" => redirect(step, ""),
        "away" => redirect("303", &format!("http://{}", host.replace("127.0.0.1", "localhost"))),
        "loop" => redirect("303", "").replace(&format!("/{name}/"), &format!("/{name}/loop/x")),
        "guarded" => redirect("302", "").replace(&format!("/{name}/"), &format!("/{name}/login")),
        "ticket" => page("200", "<html><a href=/login>Sign in</a><form><input name=q></form>"),
        "form" => page("200", "<html><form><INPUT name=p Type='password'></form>"),
        "login" => page("200", "<!DOCTYPE html><script src=app.js></script>"),
        "garbage" => "not HTTP\r\n\r\n".into(),
        "silent" => String::new(),
        status => page(status, ""),
    }
}

/// Sends one notification for each case: an integration and a path. Asserts whether they were all
/// delivered with one request or all failed.
fn play(executable: &Path, cases: &[(&str, &str)], is_delivered: bool) {
    let server = Server::start(Tls::None, respond);
    let names: Vec<String> = (0..cases.len()).map(|number| format!("case{number}x")).collect();
    let (mut routes, mut receivers) = (String::new(), String::new());
    for (name, (kind, path)) in names.iter().zip(cases) {
        let origin = format!("http://127.0.0.1:{}/{name}", server.port);
        let url = format!("{origin}/{path}");
        let settings = match *kind {
            "slack" => format!("slack_configs: [{{api_url: '{url}'}}]"),
            "telegram" => {
                format!("telegram_configs: [{{api_url: '{url}', bot_token: t, chat_id: 1}}]")
            }
            "rocketchat" => {
                format!("rocketchat_configs: [{{api_url: '{url}', token: t, token_id: i}}]")
            }
            "token" => format!(
                "webhook_configs: [{{url: '{origin}/200', http_config: {{oauth2: \
                 {{client_id: i, client_secret: s, token_url: '{url}'}}}}}}]"
            ),
            _ => format!("webhook_configs: [{{url: '{url}'}}]"),
        };
        routes += &format!("  - {{receiver: {name}, matchers: ['case={name}']}}\n");
        receivers += &format!("- name: {name}\n  {settings}\n");
    }
    let directory = campana_tests::tempdir();
    let text = format!(
        "route:\n  receiver: case0x\n  group_by: ['...']\n  group_wait: 0s\n  routes:\n{routes}\
         receivers:\n{receivers}"
    );
    let program =
        Launcher::new(executable, &directory).config(&text).flags(["--log.level=debug"]).start();
    post(&program, &names.iter().map(String::as_str).collect::<Vec<_>>());

    let end = Instant::now() + TIMEOUT;
    for (name, case) in names.iter().zip(cases) {
        let verdict = || {
            let log = program.log().into_iter().filter(|line| line.contains(name));
            log.into_iter().find(|line| line.contains("Notify success") || line.contains(" err="))
        };
        while verdict().is_none() && Instant::now() < end {
            thread::sleep(Duration::from_millis(50));
        }
        let verdict = verdict().unwrap_or_else(|| panic!("{case:?}: {:#?}", program.log()));
        assert_eq!(verdict.contains("Notify success"), is_delivered, "{case:?}: {verdict}");
        if is_delivered {
            let mut received = server.received();
            received.retain(|received| received.line.contains(name));
            let posts =
                received.iter().filter(|received| received.line.starts_with("POST ")).count();
            assert_eq!(posts, 1 + case.1.matches("307").count(), "{case:?}: {received:#?}");
            let last = received.last().expect("a request");
            assert!(last.line.starts_with("GET ") && last.body.is_empty(), "{case:?}: {last:?}");
        }
    }
}

fn see_other_is_a_success(executable: &Path) {
    let cases = [
        ("webhook", "303/200"),
        ("webhook", "303/ticket"),
        ("webhook", "303/404"),
        ("webhook", "303/429"),
        ("webhook", "303/503"),
        ("webhook", "303/garbage"),
        ("webhook", "303/silent"),
        ("webhook", "away/200"),
        ("webhook", "307/303/302/ticket"),
        ("webhook", "loop"),
        ("slack", "303/ticket"),
        ("slack", "303/500"),
        ("telegram", "303/ticket"),
        ("rocketchat", "303/404"),
    ];
    play(executable, &cases, true);
}

fn a_redirect_to_a_login_is_a_failure(executable: &Path) {
    let cases = [
        ("webhook", "301/form"),
        ("webhook", "302/form"),
        ("webhook", "303/form"),
        ("webhook", "307/form"),
        ("webhook", "308/form"),
        ("webhook", "guarded"),
        ("webhook", "303/guarded"),
        ("webhook", "away/form"),
        ("webhook", "away/ticket"),
        ("webhook", "away/404"),
        ("webhook", "away/503"),
        ("webhook", "away/garbage"),
        ("webhook", "303/away/503"),
        ("webhook", "303/401"),
        ("webhook", "303/302/403"),
        ("slack", "303/form"),
        // A 303 is not a successful token response.
        ("token", "303/404"),
        ("token", "302/form"),
    ];
    play(executable, &cases, false);
}
