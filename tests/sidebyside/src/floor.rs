//! The lower bound on this machine: the cost of only parsing and acknowledging posts, and of only
//! posting notifications.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    thread::{self, JoinHandle},
    time::Duration,
};

use nix::time::{ClockId, clock_gettime};
use serde::de::IgnoredAny;

use super::{
    client::{Client, post_all},
    load::{self, Groups},
    micros_each,
};
use campana_tests::sink::Sink;

const ALERTS: usize = 100_000;
const CONNECTIONS: usize = 4;
const NOTIFICATIONS: usize = 20_000;

/// Bytes of a notification of one alert with ten labels.
const NOTIFICATION: usize = 1500;

/// Returns the CPU time in microseconds per ingested alert and per notification.
///
/// # Errors
/// If a network operation fails.
pub fn floor() -> Result<(f64, f64), String> {
    let ends = load::from_now(Duration::from_secs(3600));
    let bodies = load::alerts(0, ALERTS, Groups::Some(1000), &ends);
    let bare = BaselineServer::open(CONNECTIONS)?;
    post_all(bare.address, "/api/v2/alerts", &bodies, CONNECTIONS)?;
    let taken = bare.close()?;

    let sink = Sink::open().map_err(|e| e.to_string())?;
    let to = sink.url().trim_start_matches("http://").trim_end_matches("/hook").parse();
    let mut client =
        Client::connect(to.map_err(|_| "a sink has an address")?).map_err(|e| e.to_string())?;
    let body = "x".repeat(NOTIFICATION);
    let began = cpu_time();
    for _ in 0..NOTIFICATIONS {
        client.post("/hook", body.as_bytes()).map_err(|e| e.to_string())?;
    }
    let notified = cpu_time() - began;
    Ok((micros_each(taken, ALERTS), micros_each(notified, NOTIFICATIONS)))
}

/// A baseline server that only parses the JSON of posts and responds.
pub(crate) struct BaselineServer {
    pub(crate) address: SocketAddr,
    thread: JoinHandle<io::Result<f64>>,
}

impl BaselineServer {
    /// Starts a server that accepts this many connections.
    pub(crate) fn open(connections: usize) -> Result<Self, String> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(|e| e.to_string())?;
        let address = listener.local_addr().map_err(|e| e.to_string())?;
        let thread = thread::spawn(move || {
            let answering: io::Result<Vec<_>> = (0..connections)
                .map(|_| listener.accept().map(|(stream, _)| thread::spawn(|| serve_posts(stream))))
                .collect();
            answering?.into_iter().map(|one| one.join().expect("it does not panic")).sum()
        });
        Ok(Self { address, thread })
    }

    /// Waits until all clients have disconnected, and returns the server's CPU time in seconds.
    pub(crate) fn close(self) -> Result<f64, String> {
        self.thread.join().expect("it does not panic").map_err(|e| e.to_string())
    }
}

/// Parses and responds to the posts of one connection, and returns the CPU time used.
fn serve_posts(stream: TcpStream) -> io::Result<f64> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::with_capacity(1 << 17, stream);
    let (mut line, mut body) = (String::new(), Vec::new());
    loop {
        let mut length = 0;
        loop {
            line.clear();
            if stream.read_line(&mut line)? == 0 {
                return Ok(cpu_time());
            }
            if line == "\r\n" {
                break;
            }
            if let Some(value) = line.strip_prefix("Content-Length:") {
                length = value.trim().parse().map_err(io::Error::other)?;
            }
        }
        body.resize(length, 0);
        stream.read_exact(&mut body)?;
        serde_json::from_slice::<IgnoredAny>(&body).map_err(|e| io::Error::other(e.to_string()))?;
        stream.get_mut().write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")?;
    }
}

/// Returns this thread's CPU time in seconds.
fn cpu_time() -> f64 {
    let time = clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).expect("every Linux has this clock");
    Duration::from(time).as_secs_f64()
}
