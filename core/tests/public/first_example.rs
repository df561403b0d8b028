//! The documentation's original example, which existing programs are based on.

use std::sync::Arc;

use campana_core::{
    alert::AlertBatch,
    api::{Call, Reply},
    cli::Options,
    config,
    event::Event,
    id::CallId,
    label::Labels,
    node::{Input, Node, Output, Start, load_config},
    persist::Saved,
    rng::Seed,
    time::{Instant, Now, Timestamp},
};

#[test]
fn an_alert_from_post_to_notification() {
    // The default configuration, whose receiver prints to the log.
    let options = Arc::new(Options::default());
    let config = load_config(config::default_text().as_bytes(), &options).expect("it is valid");

    // Both clocks are plain numbers and may start anywhere.
    let mut now = Now { instant: Instant::from_nanos(0), wall: Timestamp::EPOCH };
    let start = Start {
        options,
        config: Arc::new(config),
        external_url: "http://localhost:9093".into(),
        hostname: "localhost".into(),
        saved: Saved::default(),
        gossip: None,
        seed: Seed::from_number(1),
    };
    let mut node = Node::new(now, start);
    while let Some(_greeting) = node.poll() {}

    // A client posts an alert.
    let mut batch = AlertBatch::new();
    let labels = Labels::from_pairs([("alertname", "Hello")]);
    batch.push_labels(&labels, &Labels::empty(), "", (None, None));
    node.handle(now, Input::Call(CallId(1), Call::PostAlerts(batch)));

    let mut notified = None;
    let alerts = loop {
        // Drain and execute the node's outputs.
        while let Some(output) = node.poll() {
            match output {
                Output::Reply(CallId(1), Reply::AlertsPosted(refused)) => {
                    assert!(refused.is_empty());
                }
                Output::Work(id, work) => node.handle(now, Input::Worked(id, work.run())),
                Output::Log(Event::Notification { alerts, .. }) => notified = Some(alerts),
                _ => {}
            }
        }
        if let Some(alerts) = notified.take() {
            break alerts;
        }
        // Advance the clocks to the deadline instead of sleeping.
        let deadline = node.deadline().expect("the alert's group waits for its flush");
        let slept = deadline.at.since(now.instant);
        now = Now { instant: deadline.at, wall: now.wall + slept };
        node.handle(now, Input::Timeout);
    };

    assert_eq!((alerts.len(), &*alerts[0]), (1, "{alertname=\"Hello\"}"));
    // The default `group_wait` has passed.
    assert_eq!(now.wall, Timestamp::from_parts(5, 0));
}
