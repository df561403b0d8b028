//! Ingestion of new and existing alerts, and their memory use.

use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use super::{
    super::{
        Bench, Server,
        client::{Client, post_all},
        load::{self, Groups},
        micros_each, percentile,
    },
    MIB, notify, quiet,
};

const HOUR: Duration = Duration::from_secs(3600);
const CONNECTIONS: usize = 4;
const PATH: &str = "/api/v2/alerts";

pub(super) fn idle(bench: &mut Bench) -> Result<(), String> {
    bench.each("an idle server", |bench, which| {
        let server = bench.start(which, &quiet(), &[])?;
        measure_idle(bench, &server, "")?;
        drop(server);
        match bench.start_small(which, &quiet())? {
            Some(server) => measure_idle(bench, &server, "small profile: "),
            None => Ok(()),
        }
    })
}

/// Records the memory, binary size and startup time of an idle server.
fn measure_idle(bench: &mut Bench, server: &Server, of: &str) -> Result<(), String> {
    thread::sleep(Duration::from_secs(2));
    let resident = server.resident()? / MIB;
    let size = server.size()? / MIB;
    bench.note(&format!("{of}memory"), "MiB", server.which, resident);
    let what = format!("{of}binary size");
    bench.note(&what, "MiB", server.which, size);
    let ready = server.ready_after.as_secs_f64() * 1000.0;
    let what = format!("{of}startup time");
    bench.note(&what, "ms", server.which, ready);
    Ok(())
}

pub(super) fn ingest(bench: &mut Bench) -> Result<(), String> {
    for size in [10_000, 100_000, 1_000_000] {
        if !bench.has_size(size) {
            continue;
        }
        let bodies = load::alerts(0, size, Groups::Some(1000), &load::from_now(HOUR));
        bench.each(&format!("{size} new alerts"), |bench, which| {
            let server = bench.start(which, &quiet(), &[])?;
            post(bench, &server, &bodies, size, &format!("{size} new"))
        })?;
    }
    Ok(())
}

/// Posts the bodies and records the cost.
fn post(
    bench: &mut Bench,
    server: &Server,
    bodies: &[Vec<u8>],
    size: usize,
    what: &str,
) -> Result<(), String> {
    let which = server.which;
    let cpu = server.cpu()?;
    let began = Instant::now();
    let mut took = post_all(server.address(), PATH, bodies, CONNECTIONS)?;
    let wall = began.elapsed().as_secs_f64();
    server.wait_idle()?;
    let cpu = server.cpu()? - cpu;
    let each = micros_each(cpu, size);
    bench.note(&format!("{what}: CPU per alert"), "µs", which, each);
    let each = micros_each(wall, size);
    bench.note(&format!("{what}: time per alert"), "µs", which, each);
    let p99 = percentile(&mut took, 99).as_secs_f64() * 1000.0;
    bench.note(&format!("{what}: request latency p99"), "ms", which, p99);
    bench.note(&format!("{what}: memory"), "MiB", which, server.resident()? / MIB);
    bench.note(&format!("{what}: peak memory"), "MiB", which, server.peak()? / MIB);
    Ok(())
}

pub(super) fn refresh(bench: &mut Bench) -> Result<(), String> {
    for size in [10_000, 100_000] {
        if !bench.has_size(size) {
            continue;
        }
        let first = load::alerts(0, size, Groups::Some(1000), &load::from_now(HOUR));
        bench.each(&format!("{size} existing alerts"), |bench, which| {
            let server = bench.start(which, &quiet(), &[])?;
            post_all(server.address(), PATH, &first, CONNECTIONS)?;
            server.wait_idle()?;
            let again = load::alerts(0, size, Groups::Some(1000), &load::from_now(HOUR * 2));
            let cpu = server.cpu()?;
            for _ in 0..3 {
                post_all(server.address(), PATH, &again, CONNECTIONS)?;
            }
            let each = micros_each(server.cpu()? - cpu, size * 3);
            let what = format!("{size} existing: CPU per alert");
            bench.note(&what, "µs", which, each);
            server.wait_idle()?;
            read_meanwhile(bench, &server, &again, size)
        })?;
    }
    Ok(())
}

fn read_meanwhile(
    bench: &mut Bench,
    server: &Server,
    bodies: &[Vec<u8>],
    size: usize,
) -> Result<(), String> {
    let is_over = AtomicBool::new(false);
    let cpu = server.cpu()?;
    let began = Instant::now();
    let wall = thread::scope(|scope| {
        let readers: Vec<_> =
            (0..4).map(|_| scope.spawn(|| read(server.address(), &is_over))).collect();
        let posted = (0..3).try_for_each(|_| post_all(server.address(), PATH, bodies, 4).map(drop));
        let wall = began.elapsed().as_secs_f64();
        is_over.store(true, Ordering::Relaxed);
        for reader in readers {
            reader.join().expect("a reader does not panic")?;
        }
        posted.map(|()| wall)
    })?;
    let which = server.which;
    let each = micros_each(server.cpu()? - cpu, size * 3);
    let what = format!("{size} existing, with readers: CPU per alert");
    bench.note(&what, "µs", which, each);
    let what = format!("{size} existing, with readers: time per alert");
    bench.note(&what, "µs", which, micros_each(wall, size * 3));
    Ok(())
}

/// Requests all groups once per second, or back to back if responses take longer.
fn read(to: SocketAddr, is_over: &AtomicBool) -> Result<(), String> {
    let mut client = Client::connect(to).map_err(|e| e.to_string())?;
    while !is_over.load(Ordering::Relaxed) {
        let began = Instant::now();
        client.get("/api/v2/alerts/groups").map_err(|e| e.to_string())?;
        while began.elapsed() < Duration::from_secs(1) && !is_over.load(Ordering::Relaxed) {
            thread::sleep(Duration::from_millis(5));
        }
    }
    Ok(())
}

pub(super) fn memory(bench: &mut Bench) -> Result<(), String> {
    let cases = [
        (100_000, Groups::Some(100), "100 groups"),
        (100_000, Groups::Each, "one group each"),
        (1_000_000, Groups::Some(100), "100 groups"),
        (1_000_000, Groups::Each, "one group each"),
    ];
    for (size, groups, how) in cases {
        if !bench.has_size(size) {
            continue;
        }
        let least = load::distinct_bytes(size, groups) as f64 / size as f64;
        let bodies = load::alerts(0, size, groups, &load::from_now(HOUR));
        bench.each(&format!("{size} alerts in {how}"), |bench, which| {
            let server = bench.start(which, &quiet(), &[])?;
            let idle = server.resident()?;
            post_all(server.address(), PATH, &bodies, CONNECTIONS)?;
            server.wait_idle()?;
            let each = (server.resident()? - idle) / size as f64;
            let what = format!("{size} in {how}");
            bench.note(&what, "bytes per alert", which, each);
            let what = format!("{size} in {how}, relative to distinct string bytes");
            bench.note(&what, "×", which, each / least);
            Ok(())
        })?;
    }
    if bench.has_size(100_000) {
        notify::memory_after_notifying(bench, 100_000)?;
    }
    Ok(())
}
