//! An empty server, and a burst of new and repeated alerts.

use std::{thread, time::Duration};

use super::{ALERTS, MIB, Part, QUIET, Row, Scenario, Schedule, Values, micros_each, percentile};
use crate::{
    Subject,
    load::{self, Groups},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "ingest",
    title: "Alert bursts and memory",
    about: "100,000 alerts in 1,000 groups are posted twice, in batches of 64 over four \
            connections.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[Part {
        rows: &[
            Row::new("Binary size", "MiB"),
            Row::new("Memory, idle", "MiB"),
            Row::charted("Memory, 100,000 alerts", "MiB"),
            Row::charted("CPU time per new alert", "µs"),
            Row::new("CPU time per repeated alert", "µs"),
            Row::new("Posting new alerts, p99", "ms"),
        ],
        measure,
    }],
};

fn measure(subject: &Subject) -> Values {
    let size = subject.size(100_000);
    let server = subject.start(QUIET, &[])?;
    let bodies = load::alerts(0..size, Groups::Some(1000));
    thread::sleep(Duration::from_millis(500));
    let idle = server.resident()?;
    let (new, latencies) = server.cpu_of(|| server.post_all(ALERTS, &bodies, 4))?;
    let loaded = server.resident()?;
    // A sender advances `endsAt` with each post.
    let bodies = load::alerts(0..size, Groups::Some(1000));
    let (repeated, _) = server.cpu_of(|| server.post_all(ALERTS, &bodies, 4))?;
    Ok(vec![
        server.size()? / MIB,
        idle / MIB,
        loaded / MIB,
        micros_each(new, size),
        micros_each(repeated, size),
        percentile(latencies, 99),
    ])
}
