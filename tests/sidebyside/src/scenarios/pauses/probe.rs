//! Small posts beside something large, and how long they take.

use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use crate::{client::Client, floor::Bare};

/// The time between two posts of a known alert, and between two new ones.
const PACE: Duration = Duration::from_millis(1);
const NEW_PACE: Duration = Duration::from_millis(20);

/// How long posts go on before something large begins and after it has ended.
const MARGIN: Duration = Duration::from_millis(250);

/// How long posts took.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// Those of an alert that the server knows.
    pub(super) known: Vec<Duration>,
    /// Those of a new alert, which campana writes to its journal before it answers.
    pub(super) new: Vec<Duration>,
    /// Those to a server that does nothing else: what the machine keeps everybody waiting for.
    pub(super) bare: Vec<Duration>,
}

impl Waits {
    /// Posts before, during and after some work, and adds how long the posts took. Returns the
    /// longest of those of the known alert, and of those to the bare server.
    pub(super) fn measure(
        &mut self,
        server: SocketAddr,
        known: &[u8],
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<[Duration; 2], String> {
        let bare = Bare::open(1)?;
        let is_over = AtomicBool::new(false);
        let first = self.new.len();
        let again = |_| known.to_vec();
        let anew =
            |n| format!(r#"[{{"labels":{{"alertname":"New","n":"{}"}}}}]"#, first + n).into();
        let (outcome, [known, new, idle]) = thread::scope(|scope| {
            let posters = [
                scope.spawn(|| post_until(&is_over, server, PACE, again)),
                scope.spawn(|| post_until(&is_over, server, NEW_PACE, anew)),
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
        took.push(client.demand("POST", "/api/v2/alerts", &body(took.len()))?.took);
        thread::sleep(pace);
    }
    Ok(took)
}
