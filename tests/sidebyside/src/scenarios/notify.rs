//! Notification throughput and latency.

use std::time::{Duration, Instant};

use super::{
    ALERTS, MIB, Part, Row, Scenario, Schedule, Values, config, duplicates, micros_each, open_sink,
    percentile, sleep_until, templates, wait_for,
};
use crate::{
    Subject,
    load::{self, Groups},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "notify",
    title: "Notifications",
    about: "10,000 groups of one alert are posted and due at once. Latency is for one alert at a \
            time, without `group_wait`.\nSlack (a custom template, over TLS) and email (the \
            default template, without TLS) get 500 groups of five alerts;\ntheir CPU time excludes \
            receiving the alerts.",
    rounds: 3,
    schedule: Schedule::InTurn,
    parts: &[
        Part {
            rows: &[
                Row::charted("Notifying 10,000 groups", "s"),
                Row::new("Peak memory, 10,000 groups", "MiB"),
                Row::charted("CPU time per webhook", "µs"),
            ],
            measure: burst,
        },
        Part { rows: &[Row::new("CPU time per Slack message", "µs")], measure: templates::slack },
        Part { rows: &[Row::new("CPU time per email", "µs")], measure: templates::email },
        Part { rows: &[Row::new("Latency from alert to webhook, p99", "ms")], measure: latency },
    ],
};

fn burst(subject: &Subject) -> Values {
    let size = subject.size(10_000);
    let bodies = load::alerts(0..size, Groups::Each);
    let sink = open_sink()?;
    let server = subject.start(&config(&sink, "1s", "1h"), &[])?;
    let (cpu, took) = server.cpu_of(|| {
        let began = Instant::now();
        server.post_all(ALERTS, &bodies, 4)?;
        wait_for(size, || sink.count())?;
        Ok(began.elapsed())
    })?;
    duplicates(&sink, size)?;
    Ok(vec![took.as_secs_f64(), server.peak()? / MIB, micros_each(cpu, size)])
}

fn latency(subject: &Subject) -> Values {
    let sink = open_sink()?;
    let server = subject.start(&config(&sink, "0s", "1h"), &[])?;
    let mut client = server.connect()?;
    let (mut latencies, mut due) = (Vec::new(), Instant::now());
    for n in 0..subject.size(300) {
        let body = load::alerts(n..n + 1, Groups::Each).remove(0);
        sleep_until(due);
        let began = Instant::now();
        client.request_ok("POST", ALERTS, &body)?;
        wait_for(n + 1, || sink.count())?;
        let arrived = sink.last_at().expect("a notification arrived");
        latencies.push(arrived - began);
        due = arrived + Duration::from_millis(3);
    }
    Ok(vec![percentile(latencies, 99)])
}
