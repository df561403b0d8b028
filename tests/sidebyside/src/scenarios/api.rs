//! API requests for alerts and silences.

use super::{ALERTS, Part, QUIET, Row, SILENCES, Scenario, Schedule, Values, percentile};
use crate::{
    Subject,
    load::{self, Groups},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "api",
    title: "API",
    about: "Median response times with 10,000 alerts in 1,000 groups. Then 1,000 silences are \
            created, one at a time.\nOnly campana calls fsync before it confirms a silence.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[Part {
        rows: &[
            Row::charted("Listing 10,000 alerts", "ms"),
            Row::new("Filtering by alert name", "ms"),
            Row::charted("Creating a silence", "ms"),
            Row::new("Listing 1,000 silences", "ms"),
        ],
        measure,
    }],
};

const FILTERED: &str = "/api/v2/alerts?filter=alertname%3D%22HighRequestLatency0000007%22";

fn measure(subject: &Subject) -> Values {
    let server = subject.start(QUIET, &[])?;
    server.post_all(ALERTS, &load::alerts(0..subject.size(10_000), Groups::Some(1000)), 4)?;
    server.wait_idle()?;
    let mut client = server.connect()?;
    let mut query = |path| {
        let latencies = (0..5).map(|_| client.request_ok("GET", path, b"").map(|it| it.took));
        latencies.collect::<Result<_, _>>().map(|latencies| percentile(latencies, 50))
    };
    let (all, filtered) = (query(ALERTS)?, query(FILTERED)?);
    let created = server.post_all(SILENCES, &load::silences(0..subject.size(1000)), 1)?;
    server.wait_idle()?;
    Ok(vec![all, filtered, percentile(created, 50), query(SILENCES)?])
}
