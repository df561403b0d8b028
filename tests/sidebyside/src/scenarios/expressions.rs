//! Many regular expressions, and many receivers that share their templates.

use std::{
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use super::{
    ALERTS, MIB, Part, QUIET, Row, SILENCES, Scenario, Schedule, Values, millis,
    teams::{self, host, host_list},
};
use crate::{Subject, load, server::Server};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "expressions",
    title: "Expressions and templates",
    about: "Each case has its own server. The routes have one alert each and no integrations, and \
            are reloaded six times.\nThe silences meet 2,000 alerts. A list has 40 hosts and ends \
            in `:.*`, and a pattern with digits has `[0-9]{3}`.\nThe teams have the five \
            integrations of the large installation, and no alerts.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[
        Part { rows: &[Row::new("1,000 routes with expressions: memory", "MiB")], measure: routes },
        Part { rows: &[Row::new("300 lists of hosts: memory", "MiB")], measure: lists },
        Part {
            rows: &[
                Row::new("1,000 patterns with digits: memory", "MiB"),
                Row::new("1,000 patterns with digits: startup", "ms"),
            ],
            measure: digits,
        },
        Part {
            rows: &[
                Row::new("5,000 integrations: startup", "ms"),
                Row::new("5,000 integrations: reload", "ms"),
            ],
            measure: integrations,
        },
    ],
};

fn routes(subject: &Subject) -> Values {
    let count = subject.size(1000);
    let config = |count| teams::config(count, |_| json!({})).to_string();
    let server = subject.start(&config(count), &[])?;
    post(&server, count, |n| json!({"alertname": "Down", "namespace": format!("prod-team-{n}")}))?;
    for added in 1..=6 {
        server.reload(&config(count + added))?;
        server.json::<Vec<Value>>(ALERTS)?;
    }
    Ok(vec![settled_memory(&server)?])
}

fn lists(subject: &Subject) -> Values {
    let server = silenced(subject, (0..subject.size(300)).map(|n| host_list(n * 7, 13)))?;
    Ok(vec![settled_memory(&server)?])
}

fn digits(subject: &Subject) -> Values {
    let pattern = |n: usize| format!(r"host-{n:02}[0-9]{{3}}\.dc1\.example\.com:9100");
    let mut server = silenced(subject, (0..subject.size(1000)).map(pattern))?;
    let memory = settled_memory(&server)?;
    server.restart(true)?;
    Ok(vec![memory, millis(server.ready_after)])
}

fn integrations(subject: &Subject) -> Values {
    let count = subject.size(1000);
    let configs = [0, 1, 2, 3].map(|it| teams::config(count + it, teams::integrations).to_string());
    let server = subject.start(&configs[0], &[])?;
    server.wait_idle()?;
    let began = Instant::now();
    configs[1..].iter().try_for_each(|it| server.reload(it))?;
    Ok(vec![millis(server.ready_after), millis(began.elapsed()) / 3.0])
}

/// Starts a server with a silence for each pattern, and lists its alerts.
fn silenced(subject: &Subject, patterns: impl Iterator<Item = String>) -> Result<Server, String> {
    let server = subject.start(QUIET, &[])?;
    let labels = |n| json!({"alertname": "Down", "instance": host(n) + ":9100"});
    post(&server, subject.size(2000), labels)?;
    let silence = |it| teams::silence(&json!([{"name": "instance", "value": it, "isRegex": true}]));
    server.post_all(SILENCES, &Vec::from_iter(patterns.map(silence)), 4)?;
    for _ in 0..3 {
        if server.json::<Vec<Value>>("/api/v2/alerts?active=false")?.is_empty() {
            return Err("no alert is silenced".into());
        }
    }
    Ok(server)
}

fn post(server: &Server, count: usize, labels: impl Fn(usize) -> Value) -> Result<(), String> {
    let ends = load::from_now(Duration::from_secs(3600));
    let alerts = Vec::from_iter((0..count).map(|n| json!({"labels": labels(n), "endsAt": ends})));
    let bodies = alerts.chunks(load::BATCH).map(|it| load::body(it.iter().map(Value::to_string)));
    server.post_all(ALERTS, &Vec::from_iter(bodies), 4).map(drop)
}

/// Returns the memory in MiB, once the server has had a second to free what it no longer needs.
fn settled_memory(server: &Server) -> Result<f64, String> {
    server.wait_idle()?;
    thread::sleep(Duration::from_secs(1));
    Ok(server.resident()? / MIB)
}
