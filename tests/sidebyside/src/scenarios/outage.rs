//! A temporary receiver outage.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{scenario::Behaviour, sink::Sink};
use serde_json::Value;

use super::{
    super::{
        Bench,
        client::post_all,
        load::{self, Groups},
    },
    config,
};

const GROUPS: usize = 50;
const OUTAGE: Duration = Duration::from_secs(60);
/// Alertmanager waits for up to ninety seconds between two attempts.
const TIMEOUT: Duration = Duration::from_secs(200);

pub(super) fn outage(bench: &mut Bench) -> Result<(), String> {
    let ends = load::from_now(Duration::from_secs(3 * 3600));
    let alerts = load::alerts(0, GROUPS, Groups::Each, &ends);
    bench.each(&format!("{GROUPS} groups"), |bench, which| {
        let sink = Sink::open().map_err(|e| e.to_string())?;
        sink.behave(Behaviour::Responds(503));
        let server = bench.start(which, &config(&sink.url(), "1s", "5m"), &[])?;
        post_all(server.address(), "/api/v2/alerts", &alerts, 1)?;
        thread::sleep(OUTAGE);
        let request_count = sink.count();
        sink.behave(Behaviour::Responds(200));
        let back = Instant::now();
        let notified = loop {
            let notified = accepted(&sink);
            if notified.len() == GROUPS || back.elapsed() > TIMEOUT {
                break notified;
            }
            thread::sleep(Duration::from_millis(10));
        };
        let last = notified.values().filter_map(|times| times.first()).max();
        let last = last.map_or(0.0, |at| at.duration_since(back).as_secs_f64());
        thread::sleep(Duration::from_secs(5));
        let twice = accepted(&sink).values().filter(|times| times.len() > 1).count();
        bench.note("requests during the outage", "", which, request_count as f64);
        bench.note("notified", "groups", which, notified.len() as f64);
        bench.note("last delivery after recovery", "s", which, last);
        bench.note("duplicates", "groups", which, twice as f64);
        Ok(())
    })
}

/// Returns the times at which each group was delivered.
fn accepted(sink: &Sink) -> BTreeMap<String, Vec<Instant>> {
    let mut notified: BTreeMap<String, Vec<Instant>> = BTreeMap::new();
    for request in sink.received().into_iter().filter(|it| it.status == 200) {
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        notified.entry(body["groupKey"].to_string()).or_default().push(request.at);
    }
    notified
}
