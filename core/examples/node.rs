//! A node receives an alert and, after `group_wait`, outputs a notification to print.

#![allow(clippy::print_stdout, reason = "it is a program")]

use std::sync::Arc;

use campana_core::{
    AlertBatch, Call, Input, Labels, Node, Options, Output, Saved, Seed, Start, config,
    id::CallId,
    load_config,
    time::{Instant, Now, Timestamp},
};

fn main() {
    // The default configuration, whose receiver prints to the log.
    let options = Arc::new(Options::default());
    let config = load_config(config::default_text().as_bytes(), &options).expect("it is valid");
    let start = Start {
        options,
        config: Arc::new(config),
        external_url: "http://localhost:9093".into(),
        hostname: "localhost".into(),
        saved: Saved::default(),
        gossip: None,
        seed: Seed::from_number(1),
    };
    // Both clocks are plain numbers and may start anywhere.
    let mut now = Now { instant: Instant::from_nanos(0), wall: Timestamp::EPOCH };
    let mut node = Node::new(now, start);

    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs([("alertname", "Hello")]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    node.handle(now, Input::Call(CallId(1), Call::PostAlerts(batch)));

    for _ in 0..3 {
        while let Some(output) = node.poll() {
            match output {
                // The node appends to its journal. Report every write as successful.
                Output::Append(it) => node.handle(now, Input::Appended(it.id, Ok(()))),
                Output::Work(id, work) => node.handle(now, Input::Worked(id, work.run())),
                output => println!("{:?} {output:?}", now.instant),
            }
        }
        // A real runtime would sleep until the deadline. This example advances the clocks.
        let next = node.deadline().expect("a running node has a deadline").at;
        now = Now { instant: next, wall: now.wall + next.since(now.instant) };
        node.handle(now, Input::Timeout);
    }
}
