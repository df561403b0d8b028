//! A temporary receiver outage.

use std::{
    thread,
    time::{Duration, Instant},
};

use campana_tests::scenario::Behaviour;

use super::{ALERTS, Part, Row, Scenario, Schedule, Values, config, duplicates, open_sink};
use crate::{
    Subject,
    load::{self, Groups},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "outage",
    title: "Receiver outage",
    about: "The webhook of 50 groups returns 503 for 20 seconds. All groups must be notified \
            afterwards. The rounds run concurrently.",
    rounds: 3,
    schedule: Schedule::Staggered(Duration::from_millis(200)),
    parts: &[Part {
        rows: &[
            Row::new("Requests during the outage", ""),
            Row::new("Last delivery after recovery", "s"),
        ],
        measure,
    }],
};

/// Alertmanager's longest retry backoff.
const TIMEOUT: Duration = Duration::from_secs(90);

fn measure(subject: &Subject) -> Values {
    let groups = subject.size(50);
    let sink = open_sink()?;
    sink.behave(Behaviour::Responds(503));
    let server = subject.start(&config(&sink, "1s", "5m"), &[])?;
    server.post_all(ALERTS, &load::alerts(0..groups, Groups::Each), 1)?;
    thread::sleep(subject.duration(20));
    let (requests, recovered) = (sink.count(), Instant::now());
    sink.behave(Behaviour::Responds(200));
    while let Err(missing) = duplicates(&sink, groups) {
        if recovered.elapsed() > TIMEOUT {
            return Err(missing);
        }
        thread::sleep(Duration::from_millis(250));
    }
    let last = sink.last_at().expect("all groups were notified");
    Ok(vec![requests as f64, (last - recovered).as_secs_f64()])
}
