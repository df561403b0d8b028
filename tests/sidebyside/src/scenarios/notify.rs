//! Notification throughput and latency.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::{
    super::{
        Bench, Implementation,
        client::post_all,
        load::{self, Groups},
        micros_each, percentile,
    },
    MIB, config,
};
use campana_tests::sink::Sink;

const ALERTS: &str = "/api/v2/alerts";

/// Waits until a sink has received `count` requests.
///
/// # Errors
/// On timeout.
pub(super) fn wait_for(sink: &Sink, count: usize, timeout: Duration) -> Result<(), String> {
    wait_for_count(|| sink.count(), count, timeout)
}

/// As [`wait_for`], with a function that returns the number of notifications so far.
pub(super) fn wait_for_count(
    received: impl Fn() -> usize,
    count: usize,
    timeout: Duration,
) -> Result<(), String> {
    let end = Instant::now() + timeout;
    while received() < count {
        if Instant::now() > end {
            return Err(format!("{} of {count} notifications after {timeout:?}", received()));
        }
        thread::sleep(Duration::from_millis(2));
    }
    Ok(())
}

pub(super) fn notify(bench: &mut Bench) -> Result<(), String> {
    for size in [10_000, 100_000] {
        if !bench.has_size(size) {
            continue;
        }
        let ends = load::from_now(Duration::from_secs(3600));
        let bodies = load::alerts(0, size, Groups::Each, &ends);
        bench.each(&format!("{size} groups"), |bench, which| {
            let sink = Sink::open().map_err(|e| e.to_string())?;
            let server = bench.start(which, &config(&sink.url(), "1s", "10h"), &[])?;
            let cpu = server.cpu()?;
            let idle = server.resident()?;
            let began = Instant::now();
            post_all(server.address(), ALERTS, &bodies, 4)?;
            wait_for(&sink, size, Duration::from_secs(300))?;
            let wall = began.elapsed().as_secs_f64();
            server.wait_idle()?;
            let each = micros_each(server.cpu()? - cpu, size);
            bench.note(&format!("{size}: CPU per notification"), "µs", which, each);
            bench.note(&format!("{size}: time until all notified"), "s", which, wall);
            let most = server.peak()? / MIB;
            bench.note(&format!("{size}: peak memory"), "MiB", which, most);
            let more = (server.peak()? - idle) / size as f64;
            bench.note(&format!("{size}: memory per group"), "bytes", which, more);
            let (lost, doubled) = compare(&sink, size);
            bench.note(&format!("{size}: lost"), "groups", which, lost as f64);
            bench.note(&format!("{size}: duplicates"), "groups", which, doubled as f64);
            Ok(())
        })?;
    }
    Ok(())
}

/// Returns the number of groups that were not notified, and the number of duplicates.
pub(super) fn compare(sink: &Sink, size: usize) -> (usize, usize) {
    let mut notified: BTreeMap<String, usize> = BTreeMap::new();
    for received in sink.received() {
        let body: Value = serde_json::from_slice(&received.body).unwrap_or(Value::Null);
        *notified.entry(body["groupKey"].to_string()).or_default() += 1;
    }
    (size.saturating_sub(notified.len()), notified.values().map(|times| times - 1).sum())
}

/// Records the memory of notified alerts with one group each. They are posted a thousand at a time,
/// so that queued notifications are not included.
pub(super) fn memory_after_notifying(bench: &mut Bench, size: usize) -> Result<(), String> {
    let bodies = load::alerts(0, size, Groups::Each, &load::from_now(Duration::from_secs(3600)));
    let what = format!("{size} in one group each, notified once");
    bench.each(&what, |bench, which| {
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let server = bench.start(which, &config(&sink.url(), "1s", "10h"), &[])?;
        let idle = server.resident()?;
        let mut posted = 0;
        for some in bodies.chunks(16) {
            post_all(server.address(), ALERTS, some, 1)?;
            posted = size.min(posted + some.len() * load::BATCH);
            wait_for(&sink, posted, Duration::from_secs(60))?;
        }
        server.wait_idle()?;
        let each = (server.resident()? - idle) / size as f64;
        bench.note(&what, "bytes per alert", which, each);
        Ok(())
    })
}

pub(super) fn latency(bench: &mut Bench) -> Result<(), String> {
    const COUNT: usize = 300;
    bench.each("one alert after the other", |bench, which| {
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let server = bench.start(which, &config(&sink.url(), "0s", "10h"), &[])?;
        let mut client = server.connect()?;
        let ends = load::from_now(Duration::from_secs(3600));
        let mut took = Vec::with_capacity(COUNT);
        for n in 0..COUNT {
            let body = load::alerts(n, n + 1, Groups::Each, &ends).remove(0);
            let began = Instant::now();
            client.post(ALERTS, &body).map_err(|e| e.to_string())?;
            wait_for(&sink, n + 1, Duration::from_secs(20))?;
            let at = sink.last_at().ok_or("nothing came")?;
            took.push(at.saturating_duration_since(began));
            thread::sleep(Duration::from_millis(3));
        }
        let [half, most] = [50, 99].map(|part| percentile(&mut took, part).as_secs_f64() * 1000.0);
        bench.note("p50", "ms", which, half);
        bench.note("p99", "ms", which, most);
        Ok(())
    })
}

pub(super) fn resolve(bench: &mut Bench) -> Result<(), String> {
    const SIZE: usize = 10_000;
    bench.each(&format!("{SIZE} groups"), |bench, which| {
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let server = bench.start(which, &config(&sink.url(), "1s", "5s"), &[])?;
        let ends = load::from_now(Duration::from_secs(3600));
        post_all(server.address(), ALERTS, &load::alerts(0, SIZE, Groups::Each, &ends), 4)?;
        wait_for(&sink, SIZE, Duration::from_secs(120))?;
        let idle = idle_ticks(&server)?;
        let ended = load::before_now(Duration::from_millis(1));
        let bodies = load::alerts(0, SIZE, Groups::Each, &ended);
        let cpu = server.cpu()?;
        let began = Instant::now();
        post_all(server.address(), ALERTS, &bodies, 4)?;
        wait_for(&sink, SIZE * 2, Duration::from_secs(120))?;
        let wall = began.elapsed().as_secs_f64();
        let each = micros_each(server.cpu()? - cpu, SIZE);
        bench.note("CPU per notification", "µs", which, each);
        bench.note("time until all notified", "s", which, wall);
        let each = micros_each(idle, SIZE);
        bench.note("CPU per flush without changes", "µs", which, each);
        // No more may follow: each group is notified once as firing and once as resolved.
        thread::sleep(Duration::from_secs(6));
        let more = (sink.count() - SIZE * 2) as f64;
        bench.note("duplicates", "groups", which, more);
        Ok(())
    })
}

/// Returns the CPU seconds of one group interval in which every flush has nothing to send.
fn idle_ticks(server: &super::super::Server) -> Result<f64, String> {
    thread::sleep(Duration::from_secs(1));
    let cpu = server.cpu()?;
    thread::sleep(Duration::from_secs(5));
    Ok(server.cpu()? - cpu)
}

/// Returns whether a server keeps its alerts across a restart.
pub(super) fn keeps_alerts(which: Implementation) -> bool {
    which != Implementation::Alertmanager
}
