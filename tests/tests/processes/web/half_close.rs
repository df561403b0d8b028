//! Clients that close their sending side after a request, as `nc -N` does, or that leave at once.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Shutdown, TcpStream},
};

use rustls::version::{TLS12, TLS13};

use super::{Program, TIMEOUT, TLS, Test, wait};
use crate::pki::Client;

const SILENCE: &str = r#"{"matchers": [{"name": "a", "value": "b", "isRegex": false}],
    "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2200-01-01T00:00:00Z",
    "createdBy": "ann", "comment": "maintenance"}"#;

const LIST: &str = "GET /api/v2/alerts HTTP/1.1\r\nHost: x\r\n\r\n";

pub(super) fn half_closed_requests_are_served(name: &'static str) {
    let test = Test::new(name);
    let plain = test.run(&[]).expect("it runs");
    check_requests("plain", |requests| {
        let mut stream = TcpStream::connect(plain.address()).expect("it listens");
        stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
        stream.write_all(requests.as_bytes()).expect("it reads");
        stream.shutdown(Shutdown::Write).expect("a socket");
        let mut responses = String::new();
        stream.read_to_string(&mut responses).expect("the server closes the connection");
        responses
    });
    let secure = test.start(TLS);
    for version in [&TLS12, &TLS13] {
        let client = test.pki().client_of(None, &[version], &[]);
        for notifies in [true, false] {
            let case = format!("{version:?}-{notifies}");
            check_requests(&case, |requests| send_over_tls(&client, &secure, requests, notifies));
        }
    }
}

pub(super) fn departed_clients_free_their_connections(name: &'static str) {
    let test = Test::new(name);
    let program = test.run(&[]).expect("it runs");
    let open_files = || fs::read_dir(format!("/proc/{}/fd", program.pid())).expect("Linux").count();
    let before = open_files();
    let whole = post("/api/v2/alerts", &alerts("Departed", 10));
    let truncated = post("/api/v2/alerts", &alerts("Truncated", 100_000));
    for _ in 0..20 {
        for request in [&whole, &truncated[..truncated.len() - 1], LIST] {
            let mut stream = TcpStream::connect(program.address()).expect("it listens");
            stream.write_all(request.as_bytes()).expect("it reads");
        }
    }
    let list = || program.request("GET", "/api/v2/alerts", b"").expect("a response").text();
    wait("the whole request is processed", || list().contains("Departed"));
    // The server may have opened a few files of its own since it began to listen.
    wait("the sockets are closed", || open_files() < before + 10);
    let large = program.request("POST", "/api/v2/alerts", alerts("Large", 100_000).as_bytes());
    assert_eq!(large.expect("a response").status, 200);
    assert!(!list().contains("Truncated"));
}

/// Checks each kind of request. `send` half-closes a new connection, and returns all responses.
fn check_requests(case: &str, send: impl Fn(&str) -> String) {
    let names =
        ["small", "large", "first", "second", "chunked"].map(|kind| format!("{case}-{kind}"));
    let [small, large, first, second, chunked] = &names;
    let post_alert = |name, size| post("/api/v2/alerts", &alerts(name, size));
    let chunk = alerts(chunked, 10);
    let post_chunked = format!(
        "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\
         Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{chunk}\r\n0\r\n\r\n",
        chunk.len()
    );
    let unknown_silence = "/api/v2/silence/00000000-0000-4000-8000-000000000000";
    let without_body = |line: &str| format!("{line} HTTP/1.1\r\nHost: x\r\n\r\n");
    for (requests, expected) in [
        (post_alert(small, 10), &["200"][..]),
        (post_alert(large, 100_000), &["200"]),
        (post_alert(first, 100_000) + &post_alert(second, 10) + &post_chunked, &["200"; 3]),
        (post("/api/v2/silences", SILENCE), &["200"]),
        (without_body(&format!("DELETE {unknown_silence}")), &["404"]),
        (without_body("POST /-/reload"), &["200"]),
        (without_body("GET /metrics") + &without_body("HEAD /-/ready"), &["200"; 2]),
    ] {
        let responses = send(&requests);
        let statuses: Vec<&str> =
            responses.split("HTTP/1.1 ").skip(1).map(|response| &response[..3]).collect();
        assert_eq!(statuses, expected, "{case}: {:?}", requests.lines().next());
    }
    // With two large alerts, the list is streamed.
    let list = send(LIST);
    assert!(list.ends_with("\r\n0\r\n\r\n"), "{case}: the list is incomplete");
    let whole = send(&LIST.replace("HTTP/1.1", "HTTP/1.0"));
    for name in &names {
        assert!(whole.contains(name), "{name} is not stored");
    }
}

/// Half-closes with or without a `close_notify`.
fn send_over_tls(client: &Client, program: &Program, requests: &str, notifies: bool) -> String {
    let mut connection = client.connect(program.address()).expect("the handshake succeeds");
    connection.write_all(requests.as_bytes()).expect("it reads");
    if notifies {
        connection.conn.send_close_notify();
    }
    connection.flush().expect("it reads");
    connection.sock.shutdown(Shutdown::Write).expect("a socket");
    let mut responses = Vec::new();
    // The server need not send a `close_notify` either.
    connection.read_to_end(&mut responses).ok();
    String::from_utf8(responses).expect("UTF-8")
}

fn alerts(name: &str, size: usize) -> String {
    let log = "x".repeat(size);
    format!(r#"[{{"labels": {{"alertname": "{name}"}}, "annotations": {{"log": "{log}"}}}}]"#)
}

fn post(path: &str, body: &str) -> String {
    format!(
        "POST {path} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    )
}
