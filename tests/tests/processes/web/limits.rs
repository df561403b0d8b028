//! Limits during and after the TLS handshake.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    thread,
    time::{Duration, Instant},
};

use campana_tests::http;

use super::{TLS, Test};

pub(super) fn plain_http_to_a_tls_port_is_rejected(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(TLS);
    let response = http::request(program.address(), "GET", "/", b"").expect("a response");
    assert_eq!(response.status, 400);
    assert_eq!(response.text(), "Client sent an HTTP request to an HTTPS server.\n");
    assert_eq!(test.pki().client(None).status(program.address()), Ok(200));
}

pub(super) fn slow_handshakes_time_out(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(TLS);
    let to = program.address();
    // No data, a partial handshake, garbage, and a handshake without a request.
    let beginnings: [&[u8]; 3] = [b"", &[22, 3, 1, 2, 0, 1], b"\x80\x00nonsense"];
    let ends: Vec<_> = beginnings
        .into_iter()
        .map(|bytes| {
            let mut stream = TcpStream::connect(to).expect("it listens");
            stream.write_all(bytes).expect("it is open");
            stream.set_read_timeout(Some(Duration::from_secs(50))).expect("a socket");
            let began = Instant::now();
            thread::spawn(move || {
                // A TLS alert may come first.
                let ended = stream.read_to_end(&mut Vec::new());
                let late = ended.is_err_and(|e| e.kind() == std::io::ErrorKind::WouldBlock);
                !late && began.elapsed() < Duration::from_secs(40)
            })
        })
        .collect();
    let mut silent = test.pki().client(None).connect(to).expect("the handshake succeeds");
    silent.sock.set_read_timeout(Some(Duration::from_secs(50))).expect("a socket");
    assert_eq!(test.pki().client(None).status(to), Ok(200));
    for end in ends {
        assert!(end.join().expect("no panic"), "it is cut off");
    }
    let began = Instant::now();
    let ended = silent.read(&mut [0; 100]);
    let late = ended.is_err_and(|e| e.kind() == std::io::ErrorKind::WouldBlock);
    assert!(!late && began.elapsed() < Duration::from_secs(40));
    assert_eq!(test.pki().client(None).status(to), Ok(200));
}

pub(super) fn limits_hold_under_tls(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(TLS);
    let client = test.pki().client(None);
    let to = program.address();
    let long = format!("X-Long: {}\r\n", "x".repeat(80 << 10));
    let response = client.ask(to, "GET /-/healthy", &long).expect("a response");
    assert_eq!(response.status, 431);
    let many: String = (0..2000).map(|n| format!("X-{n}: x\r\n")).collect();
    let status = client.ask(to, "GET /-/healthy", &many).expect("a response").status;
    assert_eq!(status, 431);
    let json = "Content-Type: application/json\r\nContent-Length: 99999999\r\n";
    let response = client.ask(to, "POST /api/v2/alerts", json).expect("a response");
    assert_eq!(response.status, 413);
    // A response larger than any buffer arrives complete.
    let alerts: Vec<String> = (0..3000)
        .map(|n| format!(r#"{{"labels": {{"alertname": "N{n}", "x": "{}"}}}}"#, "y".repeat(300)))
        .collect();
    let body = format!("[{}]", alerts.join(","));
    let head = format!("Content-Type: application/json\r\nContent-Length: {}\r\n", body.len());
    let text =
        format!("POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{head}\r\n{body}");
    let mut connection = client.connect(to).expect("the handshake succeeds");
    let response = http::round_trip(&mut connection, text.as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{response:?}");
    let response = client.ask(to, "GET /api/v2/alerts", "").expect("a response");
    assert_eq!(response.text().matches("\"alertname\"").count(), 3000);
}

pub(super) fn debug_endpoints_do_not_exist(name: &'static str) {
    let test = Test::new(name);
    let program = test.run(&[]).expect("it runs");
    for path in
        ["/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/cmdline", "/debug/vars", "/debug"]
    {
        let response = program.request("GET", path, b"").expect("a response");
        assert_eq!(response.status, 404, "{path}");
    }
}
