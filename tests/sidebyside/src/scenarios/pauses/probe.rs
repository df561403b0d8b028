//! The latency of small posts that run concurrently with a large operation.

use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use crate::{client::Client, floor::BaselineServer};

/// The intervals between posts of an existing alert, and between posts of new alerts.
const PACE: Duration = Duration::from_millis(1);
const NEW_PACE: Duration = Duration::from_millis(20);

/// How long posting continues before and after a large operation.
const MARGIN: Duration = Duration::from_millis(250);

/// The latencies of posts.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// Posts of an existing alert.
    pub(super) known: Vec<Duration>,
    /// Posts of a new alert, which campana writes to its journal before it responds.
    pub(super) new: Vec<Duration>,
    /// Posts to the baseline server, which show the delay that the machine itself causes.
    pub(super) bare: Vec<Duration>,
}

impl Waits {
    /// Posts before, during and after `work`, and records the latencies. Returns the maximum for
    /// the existing alert and for the baseline server.
    pub(super) fn measure(
        &mut self,
        server: SocketAddr,
        known: &[u8],
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<[Duration; 2], String> {
        let bare = BaselineServer::open(1)?;
        let is_over = AtomicBool::new(false);
        let first = self.new.len();
        let again = |_| known.to_vec();
        let new_alerts =
            |n| format!(r#"[{{"labels":{{"alertname":"New","n":"{}"}}}}]"#, first + n).into();
        let (outcome, [known, new, idle]) = thread::scope(|scope| {
            let posters = [
                scope.spawn(|| post_until(&is_over, server, PACE, again)),
                scope.spawn(|| post_until(&is_over, server, NEW_PACE, new_alerts)),
                scope.spawn(|| post_until(&is_over, bare.address, PACE, again)),
            ];
            thread::sleep(MARGIN);
            let outcome = work();
            thread::sleep(MARGIN);
            is_over.store(true, Ordering::Relaxed);
            (outcome, posters.map(|poster| poster.join().expect("a client does not panic")))
        });
        outcome?;
        let (known, idle) = (known?, idle?);
        bare.close()?;
        let longest = [&known, &idle].map(|took| took.iter().copied().max().unwrap_or_default());
        self.known.extend(known);
        self.new.extend(new?);
        self.bare.extend(idle);
        Ok(longest)
    }
}

fn post_until(
    is_over: &AtomicBool,
    to: SocketAddr,
    pace: Duration,
    body: impl Fn(usize) -> Vec<u8>,
) -> Result<Vec<Duration>, String> {
    let mut client = Client::connect(to).map_err(|e| e.to_string())?;
    let mut took = Vec::new();
    while !is_over.load(Ordering::Relaxed) {
        took.push(client.request_ok("POST", "/api/v2/alerts", &body(took.len()))?.took);
        thread::sleep(pace);
    }
    Ok(took)
}
