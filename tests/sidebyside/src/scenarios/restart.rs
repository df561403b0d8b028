//! Clean restarts and restarts after a crash.

use std::{
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::{
    super::{
        Bench, Server,
        client::post_all,
        load::{self, Groups},
    },
    MIB, config,
    notify::{keeps_alerts, wait_for},
};
use campana_tests::sink::Sink;

const GROUPS: usize = 100_000;
const SILENCES: usize = 10_000;
const MORE: usize = 100;
const ALERTS: &str = "/api/v2/alerts";

pub(super) fn restart(bench: &mut Bench) -> Result<(), String> {
    let groups = if bench.has_size(GROUPS) { GROUPS } else { 1000 };
    let ends = load::from_now(Duration::from_secs(3 * 3600));
    let alerts = load::alerts(0, groups, Groups::Each, &ends);
    let more = load::alerts(groups, groups + MORE, Groups::Each, &ends);
    bench.each(&format!("{groups} groups"), |bench, which| {
        let sink = Sink::open().map_err(|e| e.to_string())?;
        let mut server = bench.start(which, &config(&sink.url(), "1s", "10h"), &[])?;
        // Post the silences last, because they add milliseconds to each new alert in Alertmanager.
        post_all(server.address(), ALERTS, &alerts, 4)?;
        wait_for(&sink, groups, Duration::from_secs(600))?;
        post_all(server.address(), "/api/v2/silences", &load::silences(0, SILENCES), 4)?;
        let began = Instant::now();
        server.restart(true)?;
        let both = began.elapsed();
        let ready = server.ready_after;
        let milliseconds = |span: Duration| span.as_secs_f64() * 1000.0;
        bench.note("startup time", "ms", which, milliseconds(ready));
        bench.note("shutdown time", "ms", which, milliseconds(both.saturating_sub(ready)));
        bench.note("memory after restart", "MiB", which, server.resident()? / MIB);
        check(bench, &server, groups)?;
        // The senders repeat their alerts, which must cause no notification. For Alertmanager the
        // alerts are new and expensive, so it gets only a sample.
        let repeated = if keeps_alerts(which) { alerts.len() } else { alerts.len().min(16) };
        let before = sink.count();
        post_all(server.address(), ALERTS, &alerts[..repeated], 4)?;
        thread::sleep(Duration::from_secs(5));
        let again = (sink.count() - before) as f64;
        bench.note("duplicates after restart", "groups", which, again);
        kill(bench, &mut server, &sink, &more)
    })
}

/// Checks that the silences and alerts were restored.
fn check(bench: &mut Bench, server: &Server, groups: usize) -> Result<(), String> {
    let which = server.which;
    let silences = ask(server, "/api/v2/silences")?;
    if silences != SILENCES {
        return Err(format!("{silences} of {SILENCES} silences after the start"));
    }
    if keeps_alerts(which) {
        let alerts = ask(server, ALERTS)?;
        if alerts != groups {
            return Err(format!("{alerts} of {groups} alerts after the start"));
        }
        bench.note("alerts restored", "", which, alerts as f64);
    }
    Ok(())
}

fn ask(server: &Server, path: &str) -> Result<usize, String> {
    let mut client = server.connect()?;
    client.get(path).map_err(|e| e.to_string())?;
    let list: Value = serde_json::from_slice(client.body()).map_err(|e| e.to_string())?;
    list.as_array().map(Vec::len).ok_or_else(|| format!("{path} is no list"))
}

/// Kills the server with SIGKILL shortly after new silences and notifications.
fn kill(
    bench: &mut Bench,
    server: &mut Server,
    sink: &Sink,
    more: &[Vec<u8>],
) -> Result<(), String> {
    let which = server.which;
    let silences = load::silences(SILENCES, SILENCES + MORE);
    post_all(server.address(), "/api/v2/silences", &silences, 4)?;
    let before = sink.count();
    post_all(server.address(), ALERTS, more, 2)?;
    wait_for(sink, before + MORE, Duration::from_secs(30))?;
    thread::sleep(Duration::from_millis(1000));
    server.restart(false)?;
    bench.note(
        "startup time after `kill -9`",
        "ms",
        which,
        server.ready_after.as_secs_f64() * 1000.0,
    );
    let lost = (SILENCES + MORE).saturating_sub(ask(server, "/api/v2/silences")?);
    bench.note("silences lost after `kill -9`", "of 100", which, lost as f64);
    let before = sink.count();
    post_all(server.address(), ALERTS, more, 2)?;
    thread::sleep(Duration::from_secs(4));
    let again = (sink.count() - before) as f64;
    bench.note("duplicates after `kill -9`", "of 100", which, again);
    Ok(())
}
