//! More clients than connection slots: idle connections are evicted, and no request is aborted.

use std::{
    io::{Read, Write},
    net::TcpStream,
    pin::Pin,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use http_body_util::BodyExt as _;
use hyper::{
    Request,
    body::{Body, Bytes, Frame},
    client::conn::http2::Builder,
};
use smol::{channel, stream::Stream as _};

use super::{
    Program, TIMEOUT, TLS, Test,
    http2::{Tasks, connect},
    pki::Client,
};

/// The server's open file limit, low enough for a few connections to fill it.
const FILES: &str = "120";

/// More than twice as many connections as the server has slots.
const CROWD: usize = 200;

/// The clients that arrive while the oldest connections have requests in flight.
const LATECOMERS: usize = 4;

/// The maximum wait of a new client on a loaded machine.
const WAIT_MAX: Duration = Duration::from_secs(5);

const GET: &[u8] = b"GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n";
const ALERT: &[u8] = br#"[{"labels": {"alertname": "Slow"}}]"#;

impl Test {
    /// Starts the server with a low open file limit.
    fn start_with_few_files(&self, flags: &[&str]) -> Program {
        self.launcher().script(&format!("ulimit -n {FILES}; exec \"$@\"")).flags(flags).start()
    }
}

trait Line: Read + Write {}
impl<T: Read + Write> Line for T {}

/// Opens a connection, over TLS if a client is given.
fn open(program: &Program, client: Option<&Client>) -> Box<dyn Line> {
    if let Some(client) = client {
        return Box::new(client.connect(program.address()).expect("the handshake succeeds"));
    }
    let stream = TcpStream::connect(program.address()).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    Box::new(stream)
}

/// Writes the rest of a request, and reads a response that ends with `end`.
#[track_caller]
fn finish(line: &mut dyn Line, rest: &[u8], status: &str, end: &str) {
    line.write_all(rest).expect("it is open");
    let mut response = Vec::new();
    while !response.ends_with(end.as_bytes()) {
        let mut byte = [0];
        let read = line.read(&mut byte);
        let text = String::from_utf8_lossy(&response);
        assert_eq!(read.ok(), Some(1), "the connection ended: {text}");
        response.push(byte[0]);
    }
    let text = String::from_utf8_lossy(&response);
    assert!(text.starts_with(status), "{text}");
}

fn ask(line: &mut dyn Line) {
    finish(line, GET, "HTTP/1.1 200", "\r\n\r\nOK");
}

pub(super) fn the_longest_idle_connection_is_evicted(name: &'static str) {
    let test = Test::new(name);
    test.write("web.yml", TLS);
    let client = test.pki().client(None);
    for (flags, client) in [(&[][..], None), (&[&*test.web_flag()], Some(&client))] {
        let program = test.start_with_few_files(flags);
        let post = format!(
            "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n",
            ALERT.len()
        );
        let (half, rest) = ALERT.split_at(10);
        let mut first = open(&program, client);
        ask(&mut *first);
        let mut crowd = Vec::new();
        for n in 0..CROWD {
            let began = Instant::now();
            let mut line = open(&program, client);
            // The other connections never send anything.
            if n % 2 == 0 {
                ask(&mut *line);
                assert!(began.elapsed() < WAIT_MAX, "{n} waited for {:?}", began.elapsed());
            }
            crowd.push(line);
        }
        let (mut busy, mut slow) = (open(&program, client), open(&program, client));
        busy.write_all(&[post.as_bytes(), half].concat()).expect("it is open");
        slow.write_all(&GET[..10]).expect("it is open");
        // A request on each other connection makes these two the oldest. As many handshakes could
        // outlast their timeouts on a busy machine.
        crowd.retain_mut(|it| it.write_all(GET).is_ok());
        crowd.retain_mut(|it| it.read(&mut [0]).is_ok_and(|n| n > 0));
        for _ in 0..LATECOMERS {
            let mut line = open(&program, client);
            ask(&mut *line);
            crowd.push(line);
        }
        finish(&mut *slow, &GET[10..], "HTTP/1.1 200", "\r\n\r\nOK");
        finish(&mut *busy, rest, "HTTP/1.1 200", "\r\n\r\n");
        // A TLS connection may end without close_notify.
        assert!(!first.read(&mut [0]).is_ok_and(|n| n > 0), "the first is still there");
        ask(&mut **crowd.last_mut().expect("it has just come"));
        let log = program.log();
        assert!(!log.iter().any(|line| line.contains("ConnectionsLimited")), "{log:#?}");
    }
}

/// A request body whose chunks come from a channel.
struct Chunks(Pin<Box<channel::Receiver<&'static [u8]>>>);

impl Body for Chunks {
    type Data = Bytes;
    type Error = !;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let next = self.0.as_mut().poll_next(cx);
        next.map(|piece| piece.map(|piece| Ok(Frame::data(Bytes::from_static(piece)))))
    }
}

fn request(method: &str, path: &str) -> (channel::Sender<&'static [u8]>, Request<Chunks>) {
    let (sender, pieces) = channel::unbounded();
    let request = Request::builder()
        .method(method)
        .uri(format!("https://x{path}"))
        .header("Content-Type", "application/json")
        .body(Chunks(Box::pin(pieces)));
    (sender, request.expect("a request"))
}

/// `campana-std` does not serve HTTP/2.
#[test]
fn idle_http2_connections_are_evicted() {
    let test = Test::new("campana");
    test.write("web.yml", TLS);
    let program = test.start_with_few_files(&[&test.web_flag()]);
    let settings = Builder::new(Tasks);
    let to = program.address();
    let get = || request("GET", "/-/healthy").1;
    smol::block_on(async {
        let mut crowd = Vec::new();
        for n in 0..CROWD {
            let began = Instant::now();
            let mut sender = connect(&test, to, &settings).await;
            let response = sender.send_request(get()).await;
            let body = response.expect("a response").into_body().collect().await;
            assert_eq!(&body.expect("whole").to_bytes()[..], b"OK");
            assert!(began.elapsed() < WAIT_MAX, "{n} waited for {:?}", began.elapsed());
            crowd.push(sender);
        }
        let gone = crowd.iter().filter(|sender| sender.is_closed()).count();
        assert!(crowd[0].is_closed() && gone > CROWD / 2 && gone < CROWD - 50, "{gone}");
        let mut busy = connect(&test, to, &settings).await;
        let (body, post) = request("POST", "/api/v2/alerts");
        let (half, rest) = ALERT.split_at(10);
        body.try_send(half).expect("there is room");
        let response = busy.send_request(post);
        // As above, this makes it the oldest connection. Those that were evicted fail.
        for response in Vec::from_iter(crowd.iter_mut().map(|it| it.send_request(get()))) {
            response.await.ok();
        }
        for _ in 0..LATECOMERS {
            crowd.push(connect(&test, to, &settings).await);
        }
        body.try_send(rest).expect("there is room");
        drop(body);
        assert_eq!(response.await.expect("a response").status(), 200);
    });
}
