//! An engine receives an alert and, after `group_wait`, outputs a notification to print.

#![allow(clippy::print_stdout, reason = "it is a program")]

use std::sync::Arc;

use campana_core::{
    AlertBatch, Labels, Seed, config,
    engine::{Engine, Input, Output, Request, Settings, Start, load_config},
    id::CallId,
    time::{Instant, Now, Timestamp},
};

fn main() {
    // The default configuration, whose receiver prints to the log.
    let settings = Arc::new(Settings::default());
    let config = load_config(config::default_text().as_bytes(), &settings).expect("it is valid");
    let start = Start::new(settings, Arc::new(config), Seed::from_number(1));
    // Both clocks are plain numbers and may start anywhere.
    let mut now = Now { instant: Instant::from_nanos(0), wall: Timestamp::EPOCH };
    let mut engine = Engine::new(now, start);
    // The first outputs come before the first input.
    execute(&mut engine, now);

    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs([("alertname", "Hello")]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    engine.handle(now, Input::request(CallId(1), Request::PostAlerts(batch)));

    for _ in 0..3 {
        execute(&mut engine, now);
        // A real runtime would sleep until the deadline. This example advances the clocks.
        let next = engine.deadline().expect("a running engine has a deadline").at;
        now = Now { instant: next, wall: now.wall + next.since(now.instant) };
        engine.handle(now, Input::Timeout);
    }
}

fn execute(engine: &mut Engine, now: Now) {
    while let Some(output) = engine.poll() {
        match output {
            // The engine appends to its journal. Report every write as successful.
            Output::Append(it) => engine.handle(now, Input::Appended(it.id, Ok(()))),
            Output::Work(id, work) => engine.handle(now, Input::Worked(id, work.run())),
            output => println!("{:?} {output:?}", now.instant),
        }
    }
}
