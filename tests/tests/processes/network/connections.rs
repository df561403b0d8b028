//! Hosts with an address that drops packets, pooled connections that a firewall has dropped, and
//! the text of connection errors.

use std::{
    cell::Cell,
    net::{Ipv6Addr, SocketAddr, TcpListener, TcpStream},
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::Member,
    mock::{Received, Server, Tls},
};
use serde_json::json;
use socket2::{Domain, Socket, Type};

use super::{Site, post, wait, wait_log};
use crate::mail;

campana_tests::on_both! {
    a_black_holed_address_delays_no_protocol: "needs aiosmtpd, IPv6 and user namespaces",
    a_black_holed_address_does_not_delay_gossip: "needs IPv6 and user namespaces",
    dropped_connections_cost_one_attempt,
    errors_name_host_and_port_only,
}

/// A name whose preferred address is the IPv6 one.
const HOSTS: &str = "::1 dual.test\n127.0.0.1 dual.test\n";

/// Well below the ten seconds after which a connection attempt is given up.
const PROMPTLY: Duration = Duration::from_secs(7);

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

/// Makes `[::1]:port` drop connection attempts, as a listener with a full queue does.
fn black_hole(port: u16) -> (Socket, Vec<TcpStream>) {
    let address = SocketAddr::from((Ipv6Addr::LOCALHOST, port));
    let socket = Socket::new(Domain::IPV6, Type::STREAM, None).expect("the host has IPv6");
    socket.bind(&address.into()).expect("the port is free on ::1");
    socket.listen(0).expect("it is bound");
    let connect = |_| TcpStream::connect_timeout(&address, Duration::from_millis(200)).ok();
    (socket, (0..8).map_while(connect).collect())
}

fn a_black_holed_address_delays_no_protocol(executable: &Path) {
    let site = Site::new();
    site.write("hosts", HOSTS);
    let server = Server::start(Tls::None, |received| {
        if !received.line.ends_with("/token") {
            return OK.into();
        }
        let body = r#"{"access_token":"t","token_type":"bearer"}"#;
        let head = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close";
        format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    });
    let relay = mail::Server::start(json!({}));
    let (port, smtp) = (server.port, relay.program.address().port());
    let _holes = [port, smtp].map(black_hole);
    let dual = format!("http://dual.test:{port}");
    let oauth2 =
        json!({"client_id": "a", "client_secret": "b", "token_url": format!("{dual}/token")});
    let receiver = json!({
        "webhook_configs": [
            {"url": format!("{dual}/direct")},
            {"url": "http://target.invalid/proxied", "http_config": {"proxy_url": dual}},
            {"url": format!("http://127.0.0.1:{port}/oauth2"), "http_config": {"oauth2": oauth2}},
        ],
        "email_configs": [{
            "smarthost": format!("dual.test:{smtp}"), "require_tls": false,
            "from": "am@b.test", "to": "a@b.test",
        }],
    });
    let program =
        site.launcher(executable, receiver).in_namespace("mount --bind hosts /etc/hosts").start();
    let began = Instant::now();
    post(&program, &["A"]);
    for path in ["/direct", "/proxied", "/oauth2"] {
        wait(path, &program, || server.at(path).len() == 1);
    }
    relay.mail(&program);
    assert!(began.elapsed() < PROMPTLY, "{:?}", began.elapsed());
}

fn a_black_holed_address_does_not_delay_gossip(executable: &Path) {
    let site = Site::new();
    site.write("hosts", HOSTS);
    let first = Member::start(executable, "a", &[], &[]);
    let silence = format!("/api/v2/silence/{}", first.silence("A"));
    let _hole = black_hole(first.gossip.port());
    let second = site
        .launcher(executable, json!({}))
        .gossip()
        .flags([format!("--cluster.peer=dual.test:{}", first.gossip.port())])
        .in_namespace("mount --bind hosts /etc/hosts")
        .start();
    let began = Instant::now();
    let has_silence = || second.request("GET", &silence, b"").is_ok_and(|it| it.status == 200);
    wait("the silence arrives", &second, has_silence);
    assert!(began.elapsed() < PROMPTLY, "{:?}", began.elapsed());
}

/// Responds to a storm slowly, and to nothing else on the connections that carried it.
fn firewall(received: &Received) -> String {
    thread_local! {
        /// Each connection has a thread of its own.
        static IS_DROPPED: Cell<bool> = const { Cell::new(false) };
    }
    if received.body.contains("Storm") {
        IS_DROPPED.set(true);
        thread::sleep(Duration::from_millis(700));
    } else if IS_DROPPED.get() {
        return String::new();
    }
    OK.into()
}

fn dropped_connections_cost_one_attempt(executable: &Path) {
    let site = Site::new();
    let server = Server::start(Tls::None, firewall);
    let hook = json!({"url": format!("http://127.0.0.1:{}/", server.port), "timeout": "3s"});
    let program = site.launcher(executable, json!({"webhook_configs": [hook]})).start();
    post(&program, &["Storm1", "Storm2", "Storm3", "Storm4", "Storm5"]);
    wait("the storm is delivered", &program, || server.received().len() == 5);
    let last_pooled = server.received().iter().map(|received| received.connection).max();
    assert!(last_pooled >= Some(2), "the storm used {last_pooled:?} + 1 connections");
    let metrics = || program.request("GET", "/metrics", b"").expect("it responds").text();
    let responses = "alertmanager_notification_latency_seconds_count{integration=\"webhook\"} 5\n";
    wait("the responses arrive", &program, || metrics().contains(responses));
    // The connections are on their way back to the pool.
    thread::sleep(Duration::from_millis(300));
    post(&program, &["Later"]);
    wait("two attempts", &program, || server.received().len() >= 7);
    let is_pooled = |received: &Received| Some(received.connection) <= last_pooled;
    assert_eq!(server.received()[5..].iter().map(is_pooled).collect::<Vec<_>>(), [true, false]);
    wait_log(&program, &format!("127.0.0.1:{}: context deadline exceeded", server.port));
}

fn errors_name_host_and_port_only(executable: &Path) {
    let site = Site::new();
    // Bound and not listening, so that connections are refused and no other test gets the port.
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).expect("a free port");
    let closed = socket.local_addr().ok().and_then(|it| it.as_socket()).expect("it is bound");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let rude = listener.local_addr().expect("it is bound");
    thread::spawn(move || listener.incoming().take(100).for_each(drop));
    let url = |host: &dyn ToString| format!("http://u:s3cret@{}/s3cret?s3cret", host.to_string());
    let proxy = json!({"proxy_url": format!("http://u:s3cret@{closed}")});
    let email = json!({"smarthost": closed, "from": "am@b.test", "to": "a@b.test"});
    let receiver = json!({
        "webhook_configs": [
            {"url": url(&closed)},
            {"url": url(&rude)},
            {"url": url(&"target.invalid"), "http_config": proxy},
        ],
        "email_configs": [email],
    });
    let program = site.launcher(executable, receiver).start();
    post(&program, &["A"]);
    let refused = format!("dial tcp {closed}: connect: connection refused");
    wait_log(&program, &format!("Post \\\"<redacted>\\\": {refused}"));
    wait_log(&program, &format!("Post \\\"<redacted>\\\": {rude}: "));
    wait_log(&program, &format!(": target.invalid:80: proxyconnect tcp: {refused}"));
    wait_log(&program, &format!("establish connection to server: {refused}"));
    assert!(!program.log().concat().contains("s3cret"), "{:#?}", program.log());
}
