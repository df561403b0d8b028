//! Silences that match no alert, which should not slow down ingestion.

use std::time::{Duration, Instant};

use super::{
    super::{
        Bench, Implementation,
        client::post_all,
        load::{self, Groups},
        micros_each,
    },
    gossip, quiet,
};

const PATH: &str = "/api/v2/silences";

pub(super) fn silences(bench: &mut Bench) -> Result<(), String> {
    // Alertmanager compares every alert with every silence, so use fewer alerts where that would
    // take minutes.
    for (size, alerts) in [(1000, 10_000), (10_000, 2000), (50_000, 400)] {
        if !bench.has_size(size) {
            continue;
        }
        let ends = load::from_now(Duration::from_secs(3600));
        let bodies = load::alerts(0, alerts, Groups::Some(1000), &ends);
        let silences = load::silences(0, size);
        bench.each(&format!("{size} silences"), |bench, which| {
            let server = bench.start(which, &quiet(), &[])?;
            let cpu = server.cpu()?;
            post_all(server.address(), PATH, &silences, 4)?;
            server.wait_idle()?;
            let each = micros_each(server.cpu()? - cpu, size);
            bench.note(&format!("{size}: CPU per silence"), "µs", which, each);
            let cpu = server.cpu()?;
            let began = Instant::now();
            post_all(server.address(), "/api/v2/alerts", &bodies, 4)?;
            server.connect()?.get("/api/v2/alerts").map_err(|e| e.to_string())?;
            let wall = began.elapsed().as_secs_f64();
            server.wait_idle()?;
            let each = micros_each(server.cpu()? - cpu, alerts);
            let what = format!("{size}: CPU per alert, posted and queried");
            bench.note(&what, "µs", which, each);
            let what = format!("{size}: time per alert, posted and queried");
            bench.note(&what, "µs", which, micros_each(wall, alerts));
            let response = server.connect()?.get(PATH).map_err(|e| e.to_string())?;
            let took = response.took.as_secs_f64() * 1000.0;
            bench.note(&format!("{size}: list all silences"), "ms", which, took);
            Ok(())
        })?;
    }
    Ok(())
}

pub(super) fn import(bench: &mut Bench) -> Result<(), String> {
    const SIZE: usize = 50_000;
    let silences = load::silences(0, SIZE);
    let list = |some: &[Vec<u8>]| [b"[", &*some.join(&b','), b"]"].concat();
    let lists: Vec<Vec<u8>> = silences.chunks(1000).map(list).collect();
    bench.each(&format!("{SIZE} silences"), |bench, which| {
        let server = bench.start(which, &quiet(), &[])?;
        let cpu = server.cpu()?;
        let began = Instant::now();
        if which == Implementation::Alertmanager {
            post_all(server.address(), PATH, &silences, 8)?;
        } else {
            post_all(server.address(), "/api/v2/silences/import", &lists, 1)?;
        }
        let wall = began.elapsed().as_secs_f64();
        server.wait_idle()?;
        let each = micros_each(server.cpu()? - cpu, SIZE);
        let active = gossip::active(&server)?;
        if active != SIZE as f64 {
            return Err(format!("{active} of {SIZE} silences are active"));
        }
        bench.note("total time", "s", which, wall);
        bench.note("CPU per silence", "µs", which, each);
        Ok(())
    })
}
