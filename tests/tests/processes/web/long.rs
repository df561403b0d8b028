//! Long streamed responses: they arrive complete over every protocol, and block no other client.

use std::{
    io::{Read as _, Write as _},
    net::SocketAddr,
};

use campana_tests::http;
use http_body_util::{BodyExt as _, Empty};
use hyper::{
    Request, Response,
    body::{Body as _, Bytes, Incoming},
    client::conn::http2::{Builder, SendRequest},
};

use super::{
    Program, TIMEOUT, TLS, Test,
    http2::{Tasks, connect},
};

/// Enough alerts for 10 MB, more than the kernel buffers for a client that does not read.
const ALERTS: usize = 4000;

const LIST: &str = "/api/v2/alerts";

/// Returns the POST bodies that create the alerts.
fn posts() -> Vec<Vec<u8>> {
    let alert = |n: usize| {
        let text = format!("{n:04}").repeat(560);
        format!(
            r#"{{"labels": {{"alertname": "N{n}"}}, "annotations": {{"text": "{text}"}},
            "startsAt": "2026-01-01T00:00:00Z", "endsAt": "2999-01-01T00:00:00Z"}}"#
        )
    };
    let numbers: Vec<usize> = (0..ALERTS).collect();
    let body = |part: &[usize]| part.iter().map(|&n| alert(n)).collect::<Vec<_>>().join(",");
    numbers.chunks(1000).map(|part| format!("[{}]", body(part)).into_bytes()).collect()
}

/// Returns an alert list without the `updatedAt` values.
fn timeless(body: &[u8]) -> String {
    let text = std::str::from_utf8(body).expect("JSON is text");
    let mut parts = text.split("\"updatedAt\":\"");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |out, part| out + part.split_once('"').map_or(part, |(_, rest)| rest))
}

/// Compares without printing megabytes.
#[track_caller]
fn assert_whole(body: &[u8], whole: &str) {
    let body = timeless(body);
    assert!(body == whole, "{} bytes instead of {}", body.len(), whole.len());
}

/// Fills an HTTP server and an HTTPS server with the same alerts. Returns both, and the first one's
/// alert list.
fn fill(test: &Test) -> (Program, Program, String) {
    let plain = test.run(&[]).expect("it runs");
    let secure = test.start(TLS);
    for body in posts() {
        let response = plain.request("POST", LIST, &body).expect("a response");
        assert_eq!(response.status, 200, "{}", response.text());
        let head = format!(
            "POST {LIST} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        let mut line =
            test.pki().client(None).connect(secure.address()).expect("the handshake succeeds");
        let response =
            http::round_trip(&mut line, &[head.as_bytes(), &body].concat()).expect("a response");
        assert_eq!(response.status, 200, "{}", response.text());
    }
    let response = plain.request("GET", LIST, b"").expect("a response");
    let whole = timeless(&response.body);
    assert_eq!(whole.matches("\"alertname\"").count(), ALERTS);
    assert!(whole.len() > 9_000_000 && whole.ends_with("}]\n"), "{}", whole.len());
    (plain, secure, whole)
}

pub(super) fn long_responses_arrive_complete(name: &'static str) {
    let test = Test::new(name);
    let (plain, secure, whole) = fill(&test);
    let client = test.pki().client(None);
    let response = client.ask(secure.address(), &format!("GET {LIST}"), "").expect("a response");
    assert_whole(&response.body, &whole);
    // An HTTP/1.0 client does not support chunked encoding.
    let old = format!("GET {LIST} HTTP/1.0\r\nHost: x\r\n\r\n");
    let response = http::raw(plain.address(), old.as_bytes()).expect("a response");
    assert_eq!(response.header("transfer-encoding"), None);
    assert_whole(&response.body, &whole);
    if name == "campana" {
        smol::block_on(over_http2(&test, secure.address(), &whole));
    }
}

pub(super) fn a_stalled_reader_blocks_no_other_client(name: &'static str) {
    let test = Test::new(name);
    let (plain, secure, whole) = fill(&test);
    let get = format!("GET {LIST} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    // Open more stalled connections of each kind than the server has threads to block on them.
    let mut slow: Vec<_> = (0..8)
        .map(|_| {
            let mut line = std::net::TcpStream::connect(plain.address()).expect("it listens");
            line.set_read_timeout(Some(TIMEOUT)).expect("a socket");
            line.write_all(get.as_bytes()).expect("it is open");
            line.read_exact(&mut [0; 12]).expect("it begins");
            line
        })
        .collect();
    let client = test.pki().client(None);
    let mut secret: Vec<_> = (0..8)
        .map(|_| {
            let mut line = client.connect(secure.address()).expect("the handshake succeeds");
            line.write_all(get.as_bytes()).expect("it is open");
            line.read_exact(&mut [0; 12]).expect("it begins");
            line
        })
        .collect();
    for program in [&plain, &secure] {
        let ask = |path: &str| {
            if std::ptr::eq(program, &plain) {
                return program.request("GET", path, b"").expect("a response");
            }
            let line = format!("GET {path}");
            client.ask(program.address(), &line, "").expect("a response")
        };
        assert_eq!(ask("/-/healthy").status, 200);
        assert_whole(&ask(LIST).body, &whole);
    }
    // A client that resumes reading gets the rest.
    let mut rest = Vec::new();
    slow[7].read_to_end(&mut rest).expect("it goes on");
    assert!(rest.len() > whole.len() && rest.ends_with(b"\r\n0\r\n\r\n"), "{}", rest.len());
    rest.clear();
    secret[7].read_to_end(&mut rest).expect("it goes on");
    assert!(rest.len() > whole.len() && rest.ends_with(b"\r\n0\r\n\r\n"), "{}", rest.len());
}

type Sender = SendRequest<Empty<Bytes>>;

async fn get(sender: &mut Sender, path: &str) -> Response<Incoming> {
    let request = Request::get(format!("https://x{path}")).body(Empty::new());
    sender.send_request(request.expect("a request")).await.expect("a response")
}

/// Stalls one stream partway, completes others on the same connection, and then reads the rest of
/// the first.
async fn over_http2(test: &Test, to: SocketAddr, whole: &str) {
    let mut settings = Builder::new(Tasks);
    settings.initial_stream_window_size(100_000).initial_connection_window_size(1 << 20);
    let mut sender = connect(test, to, &settings).await;
    let mut slow = get(&mut sender, LIST).await.into_body();
    let frame = slow.frame().await.expect("it begins").expect("it begins");
    let mut body = frame.into_data().expect("data").to_vec();
    for _ in 0..2 {
        let small = get(&mut sender, "/-/healthy").await.into_body().collect().await;
        assert_eq!(&small.expect("whole").to_bytes()[..], b"OK");
        let large = get(&mut sender, LIST).await.into_body().collect().await;
        assert_whole(&large.expect("whole").to_bytes(), whole);
    }
    assert!(!slow.is_end_stream());
    body.extend_from_slice(&slow.collect().await.expect("whole").to_bytes());
    assert_whole(&body, whole);
    // An abandoned stream does not block later ones.
    drop(get(&mut sender, LIST).await);
    assert_eq!(get(&mut sender, "/-/healthy").await.status(), 200);
}
