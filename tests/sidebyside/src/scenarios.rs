//! The benchmark scenarios, and their common helpers.

mod api;
mod cluster;
mod expressions;
mod ingest;
mod large;
mod notify;
mod outage;
mod restart;
mod steady;
mod teams;
mod templates;

use std::{
    collections::BTreeSet,
    thread,
    time::{Duration, Instant},
};

use campana_tests::sink::Sink;
use serde::Deserialize;

use crate::Subject;

/// All scenarios, in the order of the run and the page.
pub const SCENARIOS: [Scenario; 9] = [
    steady::SCENARIO,
    ingest::SCENARIO,
    notify::SCENARIO,
    api::SCENARIO,
    large::SCENARIO,
    expressions::SCENARIO,
    restart::SCENARIO,
    outage::SCENARIO,
    cluster::SCENARIO,
];

/// A section of the page, which can be measured alone.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The name on the command line.
    pub name: &'static str,
    pub(crate) title: &'static str,
    /// The description of the workload.
    pub(crate) about: &'static str,
    pub(crate) rounds: usize,
    pub(crate) schedule: Schedule,
    pub(crate) parts: &'static [Part],
}

impl Scenario {
    pub(crate) fn rows(&self) -> impl Iterator<Item = &'static Row> {
        self.parts.iter().flat_map(|part| part.rows)
    }
}

/// How the parts, servers and rounds of a scenario share the machine.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Schedule {
    InTurn,
    /// Concurrently, started this far apart. For workloads that mostly wait.
    Staggered(Duration),
}

/// A workload on new servers.
#[derive(Debug)]
pub(crate) struct Part {
    pub(crate) rows: &'static [Row],
    pub(crate) measure: fn(&Subject) -> Values,
}

/// One value for each row of a part.
pub(crate) type Values = Result<Vec<f64>, String>;

/// A measurement in which lower is better.
#[derive(Debug)]
pub(crate) struct Row {
    /// The name, which is unique on the page.
    pub(crate) name: &'static str,
    /// The unit, which is empty for a count.
    pub(crate) unit: &'static str,
    pub(crate) is_charted: bool,
}

impl Row {
    pub(crate) const fn new(name: &'static str, unit: &'static str) -> Self {
        Self { name, unit, is_charted: false }
    }

    const fn charted(name: &'static str, unit: &'static str) -> Self {
        Self { name, unit, is_charted: true }
    }
}

const ALERTS: &str = "/api/v2/alerts";
const SILENCES: &str = "/api/v2/silences";
const MIB: f64 = 1024.0 * 1024.0;

/// Returns a configuration with one webhook, one route and its timing.
fn config(sink: &Sink, wait: &str, interval: &str) -> String {
    format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: {wait}, \
         group_interval: {interval}}}\n\
         receivers: [{{name: team, webhook_configs: [{{url: '{}'}}]}}]\n",
        sink.url()
    )
}

/// A configuration that flushes no group during a scenario.
const QUIET: &str = "route: {receiver: team, group_by: [alertname], group_wait: 10h}\n\
                     receivers: [{name: team}]\n";

fn open_sink() -> Result<Sink, String> {
    Sink::open().map_err(|e| format!("cannot open a receiver: {e}"))
}

/// Waits for up to a minute until `received` returns `count` notifications.
fn wait_for(count: usize, received: impl Fn() -> usize) -> Result<(), String> {
    let began = Instant::now();
    while received() < count {
        if began.elapsed() > Duration::from_secs(60) {
            return Err(format!("{} of {count} notifications after a minute", received()));
        }
        thread::sleep(Duration::from_millis(2));
    }
    Ok(())
}

/// Returns the number of duplicate deliveries. Fails unless all groups were notified.
fn duplicates(sink: &Sink, groups: usize) -> Result<usize, String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Webhook {
        group_key: String,
    }
    let (mut keys, mut duplicates) = (BTreeSet::new(), 0);
    for request in sink.received().into_iter().filter(|it| it.status == 200) {
        let webhook: Webhook = serde_json::from_slice(&request.body).map_err(|e| e.to_string())?;
        duplicates += usize::from(!keys.insert(webhook.group_key));
    }
    if keys.len() != groups {
        return Err(format!("{} of {groups} groups were notified", keys.len()));
    }
    Ok(duplicates)
}

fn sleep_until(time: Instant) {
    thread::sleep(time.saturating_duration_since(Instant::now()));
}

fn micros_each(seconds: f64, count: usize) -> f64 {
    seconds * 1e6 / count as f64
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

/// Returns a percentile below 100, in milliseconds.
fn percentile(mut values: Vec<Duration>, percent: usize) -> f64 {
    values.sort_unstable();
    millis(values[values.len() * percent / 100])
}
