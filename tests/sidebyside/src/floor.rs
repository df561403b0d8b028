//! What this machine takes at least: to read the JSON of posts and answer them, and to post
//! notifications, with nothing behind it.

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

/// Returns the processor time, in microseconds, of an alert that is taken in and of a notification.
///
/// # Errors
/// What the network did not do.
pub fn floor() -> Result<(f64, f64), String> {
    let ends = load::from_now(Duration::from_secs(3600));
    let bodies = load::alerts(0, ALERTS, Groups::Some(1000), &ends);
    let bare = Bare::open(CONNECTIONS)?;
    post_all(bare.address, "/api/v2/alerts", &bodies, CONNECTIONS)?;
    let taken = bare.close()?;

    let sink = Sink::open().map_err(|e| e.to_string())?;
    let to = sink.url().trim_start_matches("http://").trim_end_matches("/hook").parse();
    let mut client =
        Client::connect(to.map_err(|_| "a sink has an address")?).map_err(|e| e.to_string())?;
    let body = "x".repeat(NOTIFICATION);
    let began = processor_time();
    for _ in 0..NOTIFICATIONS {
        client.post("/hook", body.as_bytes()).map_err(|e| e.to_string())?;
    }
    let told = processor_time() - began;
    Ok((micros_each(taken, ALERTS), micros_each(told, NOTIFICATIONS)))
}

/// A server that reads the JSON of posts, answers, and does nothing else.
pub(crate) struct Bare {
    pub(crate) address: SocketAddr,
    thread: JoinHandle<io::Result<f64>>,
}

impl Bare {
    /// Starts one that takes so many connections.
    pub(crate) fn open(connections: usize) -> Result<Self, String> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(|e| e.to_string())?;
        let address = listener.local_addr().map_err(|e| e.to_string())?;
        let thread = thread::spawn(move || {
            let answering: io::Result<Vec<_>> = (0..connections)
                .map(|_| listener.accept().map(|(stream, _)| thread::spawn(|| answer(stream))))
                .collect();
            answering?.into_iter().map(|one| one.join().expect("it does not panic")).sum()
        });
        Ok(Self { address, thread })
    }

    /// Waits until all clients have left, and returns the seconds of processor time it took.
    pub(crate) fn close(self) -> Result<f64, String> {
        self.thread.join().expect("it does not panic").map_err(|e| e.to_string())
    }
}

/// Answers the posts of a connection, whose JSON it reads, and returns the processor time.
fn answer(stream: TcpStream) -> io::Result<f64> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::with_capacity(1 << 17, stream);
    let (mut line, mut body) = (String::new(), Vec::new());
    loop {
        let mut length = 0;
        loop {
            line.clear();
            if stream.read_line(&mut line)? == 0 {
                return Ok(processor_time());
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

/// Returns the seconds of processor time that this thread has taken.
fn processor_time() -> f64 {
    let time = clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).expect("every Linux has this clock");
    Duration::from(time).as_secs_f64()
}
