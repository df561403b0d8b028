//! Egress restrictions for notifications.

use std::net::{Ipv4Addr, SocketAddr};

use campana_tests::mock::{self, Server, Tls};

use super::{Program, Test, wait};

/// Starts a server on `127.0.0.HOST` that responds to every request with a redirect or with 200.
fn serve(host: u8, location: Option<&str>) -> Server {
    let response = match location {
        Some(to) => mock::response("307 x", &format!("Location: {to}\r\n"), ""),
        None => mock::response("200 OK", "", ""),
    };
    Server::start_on(Ipv4Addr::new(127, 0, 0, host), Tls::None, move |_| response.clone())
}

/// Starts the server with the given receivers, and posts an alert for each.
fn start_and_post(test: &Test, receivers: &[(&str, String)], flags: &[&str]) -> Program {
    let route = |(name, _): &(&str, String)| {
        format!("  - {{receiver: {name}, matchers: [alertname={name}]}}\n")
    };
    let receiver = |(name, text): &(&str, String)| format!("- name: {name}\n  {text}\n");
    let config = format!(
        "route:\n  receiver: none\n  group_wait: 0s\n  group_by: [alertname]\n  routes:\n{}\
         receivers:\n- name: none\n{}",
        receivers.iter().map(route).collect::<String>(),
        receivers.iter().map(receiver).collect::<String>(),
    );
    test.write("config.yml", &config);
    let program = test.run(flags).expect("it runs");
    let alerts: Vec<String> = receivers
        .iter()
        .map(|(name, _)| format!(r#"{{"labels": {{"alertname": "{name}"}}}}"#))
        .collect();
    let body = format!("[{}]", alerts.join(","));
    let response = program.request("POST", "/api/v2/alerts", body.as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{response:?}");
    program
}

fn webhook(url: &str) -> String {
    format!("webhook_configs: [{{url: '{url}'}}]")
}

/// Waits until the log shows that a receiver's notification failed permanently at its first
/// attempt.
#[track_caller]
fn wait_denied(program: &Program, receiver: &str, address: &str) {
    let logged = || {
        let log = program.log();
        let found = log.iter().find(|line| {
            line.contains("Notify for alerts failed") && line.contains(&format!("{receiver}/"))
        });
        found.cloned()
    };
    wait(&format!("{receiver} fails: {:#?}", program.log()), || logged().is_some());
    let line = logged().unwrap_or_default();
    let reason = format!("connections to {address} are denied by --notify.deny-egress");
    assert!(line.contains(&reason), "{line}");
    assert!(line.contains("unrecoverable"), "{line}");
}

pub(super) fn denied_addresses_are_not_contacted(name: &'static str) {
    let test = Test::new(name);
    let server = serve(1, None);
    let port = server.port;
    let receivers = [
        ("digits", webhook(&format!("http://127.0.0.1:{port}/x"))),
        ("named", webhook(&format!("http://localhost:{port}/x"))),
        ("mapped", webhook(&format!("http://[::ffff:127.0.0.1]:{port}/x"))),
        ("zero", webhook(&format!("http://0.0.0.0:{port}/x"))),
    ];
    let program = start_and_post(&test, &receivers, &["--notify.deny-egress=loopback,::1"]);
    wait_denied(&program, "digits", "127.0.0.1");
    wait_denied(&program, "mapped", "::ffff:127.0.0.1");
    wait_denied(&program, "zero", "0.0.0.0");
    wait("named fails", || {
        let log = program.log();
        log.iter().any(|line| line.contains("named/") && line.contains("are denied by"))
    });
    assert_eq!(server.connections(), 0);
    drop(program);

    let allowed = ["--notify.deny-egress=loopback", "--notify.allow-egress=127.0.0.1"];
    let _program = start_and_post(&test, &receivers[..2], &allowed);
    wait("the allowed receivers are notified", || server.connections() >= 2);
    let error = test.run(&["--notify.deny-egress=everything"]).expect_err("no range");
    assert!(error.contains("or one of metadata, loopback, private"), "{error}");
}

pub(super) fn redirects_proxies_and_mail_are_guarded(name: &'static str) {
    let test = Test::new(name);
    let inside = serve(2, None);
    let target = format!("http://{}/", inside.address());
    let redirecting = serve(1, Some(&target));
    let proxy = serve(1, None);
    let through = |proxy: SocketAddr, url: &str| {
        format!("webhook_configs: [{{url: '{url}', http_config: {{proxy_url: 'http://{proxy}'}}}}]")
    };
    let receivers = [
        ("redirected", webhook(&format!("http://{}/", redirecting.address()))),
        ("proxied", through(proxy.address(), &target)),
        ("byproxy", through(inside.address(), "http://example.invalid/")),
        (
            "mailed",
            format!(
                "email_configs: [{{to: a@x, from: b@x, smarthost: '{}', require_tls: false}}]",
                inside.address()
            ),
        ),
        ("good", through(proxy.address(), "http://example.invalid/")),
    ];
    let program = start_and_post(&test, &receivers, &["--notify.deny-egress=127.0.0.2/32"]);
    for receiver in ["redirected", "proxied", "byproxy", "mailed"] {
        wait_denied(&program, receiver, "127.0.0.2");
    }
    wait("the proxy relays what it may", || proxy.connections() == 1);
    assert_eq!((inside.connections(), redirecting.connections()), (0, 1));
}
