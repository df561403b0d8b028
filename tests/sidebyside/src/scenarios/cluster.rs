//! Replication and deduplication in a cluster of three members.

use std::{
    thread,
    time::{Duration, Instant},
};

use campana_tests::cluster::free_address;
use serde_json::Value;

use super::{
    ALERTS, Part, Row, SILENCES, Scenario, Schedule, Values, config, duplicates, open_sink,
    percentile, sleep_until,
};
use crate::{
    Subject,
    load::{self, Groups},
    server::Server,
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "cluster",
    title: "Cluster",
    about: "Three members replicate 30 silences. Then 1,000 groups fire at once, and all must be \
            notified.\nThe rounds run concurrently, with staggered bursts.",
    rounds: 3,
    // Members notify one peer timeout (15 s) apart. All nine bursts fit in between.
    schedule: Schedule::Staggered(Duration::from_millis(1650)),
    parts: &[Part {
        rows: &[
            Row::new("Silence replication, p50", "ms"),
            Row::new("Duplicate notifications, 1,000 groups at once", ""),
        ],
        measure,
    }],
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The time between two silences. It does not divide the gossip interval, so that the silences
/// sample all its phases.
const PAUSE: Duration = Duration::from_millis(107);

fn measure(subject: &Subject) -> Values {
    let (began, groups) = (Instant::now(), subject.size(1000));
    let sink = open_sink()?;
    let members = start(subject, &config(&sink, "1s", "1h"), &[])?;
    let latencies = replicate(&members[0], &members[2])?;
    // Keep the bursts staggered although the servers take different times to settle.
    sleep_until(began + subject.duration(15));
    for body in load::alerts(0..groups, Groups::Each).chunks(1) {
        members.iter().try_for_each(|member| member.post_all(ALERTS, body, 1).map(drop))?;
    }
    // The last member notifies after twice the peer timeout.
    thread::sleep(subject.duration(34));
    Ok(vec![percentile(latencies, 50), duplicates(&sink, groups)? as f64])
}

/// Starts three members and waits until they have settled.
pub(super) fn start(subject: &Subject, config: &str, more: &[&str]) -> Result<Vec<Server>, String> {
    let addresses: Vec<_> = (0..3).map(|_| free_address()).collect();
    let mut members = Vec::new();
    for (number, address) in addresses.iter().enumerate() {
        let mut flags = vec![
            format!("--cluster.listen-address={address}"),
            format!("--cluster.peer-name=member{number}"),
        ];
        flags.extend(addresses[..number].iter().map(|peer| format!("--cluster.peer={peer}")));
        let flags: Vec<&str> =
            flags.iter().map(String::as_str).chain(more.iter().copied()).collect();
        members.push(subject.start(config, &flags)?);
    }
    let end = Instant::now() + TIMEOUT;
    for member in &members {
        while !is_settled(member)? {
            if Instant::now() > end {
                return Err("the cluster does not settle".into());
            }
            thread::sleep(Duration::from_millis(100));
        }
    }
    Ok(members)
}

fn is_settled(member: &Server) -> Result<bool, String> {
    let cluster = &member.json::<Value>("/api/v2/status")?["cluster"];
    Ok(cluster["status"] == "ready" && cluster["peers"].as_array().is_some_and(|p| p.len() == 3))
}

/// Creates silences on one member, and returns the time that each took to reach another.
fn replicate(from: &Server, to: &Server) -> Result<Vec<Duration>, String> {
    let replicate_one = |body: Vec<u8>| {
        let (mut from, mut to) = (from.connect()?, to.connect()?);
        from.request_ok("POST", SILENCES, &body)?;
        let created = Instant::now();
        let response: Value = serde_json::from_slice(from.body()).map_err(|e| e.to_string())?;
        let id = response["silenceID"].as_str().ok_or("the response has no silenceID")?;
        while to.request_ok("GET", &format!("/api/v2/silence/{id}"), b"").is_err() {
            if created.elapsed() > Duration::from_secs(2) {
                return Ok(Duration::MAX);
            }
            thread::sleep(Duration::from_millis(4));
        }
        Ok(created.elapsed())
    };
    let latencies: Vec<Duration> = thread::scope(|scope| {
        let mut threads = Vec::new();
        for body in load::silences(0..30) {
            threads.push(scope.spawn(|| replicate_one(body)));
            thread::sleep(PAUSE);
        }
        let outcomes = threads.into_iter().map(|it| it.join().expect("a client does not panic"));
        outcomes.collect::<Result<_, String>>()
    })?;
    // Gossip may miss a member, which does not affect the median unless it is the rule.
    if 2 * latencies.iter().filter(|&&it| it == Duration::MAX).count() >= latencies.len() {
        return Err("half of the silences were not replicated within 2 s".into());
    }
    Ok(latencies)
}
