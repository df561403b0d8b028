//! Prints which receivers a configuration file would notify of an alert, when and why. Without a
//! file, a small built-in configuration is used:
//! `cargo run --example forecast -- alertmanager.yml severity=critical`

#![allow(clippy::print_stdout, clippy::disallowed_methods, reason = "it is a program")]

use std::{env, fs, time::Duration};

use campana_core::{
    AlertBatch, Labels,
    engine::{Input, Request, Settings, load_config},
    id::CallId,
    simulation::run::{Simulation, simulate},
    time::{Stamp, Timestamp},
};

const CONFIG: &str = "
route:
  receiver: team
  repeat_interval: 4h
  routes: [{matchers: [severity=critical], receiver: pager, repeat_interval: 1h, continue: true}]
receivers:
  - {name: team, slack_configs: [{api_url: 'https://chat.example/', channel: ops}]}
  - {name: pager, webhook_configs: [{url: 'https://pager.example/'}]}
";

/// How long the alert fires.
const FIRING_FOR: Duration = Duration::from_secs(3 * 3600);

fn main() {
    let mut args = env::args().skip(1);
    let text = args.next().map_or_else(
        || CONFIG.to_owned(),
        |file| fs::read_to_string(&file).unwrap_or_else(|error| panic!("{file}: {error}")),
    );
    let config = load_config(text.as_bytes(), &Settings::default())
        .unwrap_or_else(|error| panic!("the configuration is refused: {error}"));

    let mut pairs: Vec<(String, String)> = vec![("alertname".into(), "Example".into())];
    pairs.extend(args.filter_map(|it| it.split_once('=').map(|(a, b)| (a.into(), b.into()))));
    if pairs.len() == 1 {
        pairs.push(("severity".into(), "critical".into()));
    }
    let start = Timestamp::from_parts(0, 0);
    let mut batch = AlertBatch::new();
    let end = Stamp::utc(start + FIRING_FOR);
    let labels = Labels::from_pairs(pairs.iter().map(|(name, value)| (&**name, &**value)));
    batch.push_labels(&labels, &Labels::empty(), "", (None, Some(end)));

    println!("{labels} fires for {FIRING_FOR:?}");
    for notification in simulate(Simulation {
        happenings: vec![(Duration::ZERO, Input::request(CallId(1), Request::PostAlerts(batch)))],
        lasts: FIRING_FOR + Duration::from_secs(3600),
        ..Simulation::new(config, start)
    }) {
        let after = notification.at.since(start);
        println!(
            "{after:>8.0?} {}/{}: {}",
            notification.receiver, notification.integration, notification.reason
        );
    }
}
