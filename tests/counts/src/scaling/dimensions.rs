//! Checks that the cost of an event follows what it touches, and not the size of the installation.

use campana_counts::pauses::{
    Worker,
    installation::{EVENTS, Installation, Reach, Shape},
};

use super::FACTOR_MAX;
use crate::{COUNTED, count, measured, steps};

/// How many times as much an event may cost if something grows that it does not touch.
const UNTOUCHED_FACTOR_MAX: f64 = 2.0;

const SMALL: Shape =
    Shape { teams: 25, people: 30, schedules: 10, rules: 20, silences: 100, alerts: 120 };

/// The installations that are ten times as large in one dimension.
const LARGER: [(&str, Shape); 6] = [
    ("teams", Shape { teams: 10 * SMALL.teams, ..SMALL }),
    ("people", Shape { people: 10 * SMALL.people, ..SMALL }),
    ("schedules", Shape { schedules: 10 * SMALL.schedules, ..SMALL }),
    ("rules", Shape { rules: 10 * SMALL.rules, ..SMALL }),
    ("silences", Shape { silences: 10 * SMALL.silences, ..SMALL }),
    ("groups", Shape { alerts: 10 * SMALL.alerts, ..SMALL }),
];

/// Prints the factor of each event in each dimension, and checks them.
pub(crate) fn check() -> Result<(), String> {
    let (_, profile) = count("dimensions", &super::options())?;
    let counts = steps::instructions(&profile, COUNTED)?;
    let (runs, _) = counts.as_chunks::<{ EVENTS.len() }>();
    let Some((small, larger)) = runs.split_first().filter(|it| it.1.len() == LARGER.len()) else {
        return Err(format!("{} events were counted", counts.len()));
    };
    println!(
        "{:<18}{:>13}{}",
        "event",
        "instructions",
        LARGER.map(|it| format!("{:>11}", it.0)).concat()
    );
    let mut failures = Vec::new();
    for (at, event) in EVENTS.iter().enumerate() {
        print!("{:<18}{:>13}", event.name, small[at]);
        for ((dimension, shape), large) in LARGER.iter().zip(larger) {
            let factor = large[at] as f64 / small[at] as f64;
            let is_touched = event.reach == Reach::All
                || event.reach == Reach::Alerts && shape.alerts > SMALL.alerts;
            let limit = if is_touched { FACTOR_MAX } else { UNTOUCHED_FACTOR_MAX };
            print!("{factor:>10.1}x");
            if factor > limit {
                failures.push(format!(
                    "{} costs over {limit} times as much with ten times the {dimension}",
                    event.name
                ));
            }
        }
        println!();
    }
    if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
}

/// Runs all events in each installation.
pub(crate) fn perform() {
    let mut counter = steps::Counter::default();
    for shape in [SMALL].into_iter().chain(LARGER.map(|it| it.1)) {
        let mut installation = Installation::new(shape, Worker::EventLoop);
        for event in EVENTS {
            counter.count(measured, &mut || (event.play)(&mut installation, &mut |step| step()));
        }
    }
}
