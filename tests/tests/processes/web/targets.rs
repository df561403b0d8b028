//! Request targets with unescaped quotes and non-ASCII letters, as real clients send them.

use campana_tests::http::{self, Response};
use rustls::version::TLS13;
use serde_json::Value;

use super::{TLS, Test};

const ALERTS: &str = r#"[{"labels": {"alertname": "Öl"}}, {"labels": {"alertname": "Other"}}]"#;

pub(super) fn targets_need_no_escapes(name: &'static str) {
    let test = Test::new(name);
    let program = test.run(&[]).expect("it runs");
    check_filters(name, |request| http::raw(program.address(), request).expect("a response"));
}

pub(super) fn targets_need_no_escapes_over_tls(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(TLS);
    // curl and Go clients offer both protocols.
    let client = test.pki().client_of(None, &[&TLS13], &["h2", "http/1.1"]);
    check_filters(name, |request| {
        let mut connection = client.connect(program.address()).expect("the handshake succeeds");
        http::round_trip(&mut connection, request).expect("a response")
    });
}

fn check_filters(name: &str, send: impl Fn(&[u8]) -> Response) {
    let post = format!(
        "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{ALERTS}",
        ALERTS.len()
    );
    assert_eq!(send(post.as_bytes()).status, 200);
    for (filter, names) in [
        ("alertname=\"Öl\"", &["Öl"][..]),
        ("alertname=%22%C3%96l%22", &["Öl"]),
        ("alertname=~\"O.*\"", &["Other"]),
        ("alertname!=\"<b>#1|^`\\\\\"", &["Other", "Öl"]),
    ] {
        let target = format!("/api/v2/alerts?filter={filter}");
        let get = format!("GET {target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        let response = send(get.as_bytes());
        let body = String::from_utf8_lossy(&response.body).into_owned();
        assert_eq!(response.status, 200, "{name} {target}: {body}");
        let alerts: Value = serde_json::from_str(&body).expect("JSON");
        let listed = alerts.as_array().expect("a list").iter();
        let mut listed: Vec<&str> =
            listed.map(|alert| alert["labels"]["alertname"].as_str().expect("a name")).collect();
        listed.sort_unstable();
        assert_eq!(listed, names, "{name} {target}");
    }
}
