//! Prints which receivers a configuration file would notify of an alert, when and why. Without a
//! file, a small built-in configuration is used:
//! `cargo run --example forecast -- alertmanager.yml severity=critical`

#![allow(clippy::print_stdout, clippy::disallowed_methods, reason = "it is a program")]

use std::{env, fs, time::Duration};

use campana_core::{
    alert::AlertBatch,
    api::Call,
    cli::Options,
    foresee::{Question, foresee},
    id::CallId,
    label::Labels,
    node::{Input, load_config},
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
const LASTS: Duration = Duration::from_secs(3 * 3600);

fn main() {
    let mut words = env::args().skip(1);
    let text = words.next().map_or_else(
        || CONFIG.to_owned(),
        |file| fs::read_to_string(&file).unwrap_or_else(|why| panic!("{file}: {why}")),
    );
    let config = load_config(text.as_bytes(), &Options::default())
        .unwrap_or_else(|why| panic!("the configuration is refused: {why}"));

    let mut pairs: Vec<(String, String)> = vec![("alertname".into(), "Example".into())];
    pairs.extend(words.filter_map(|it| it.split_once('=').map(|(a, b)| (a.into(), b.into()))));
    if pairs.len() == 1 {
        pairs.push(("severity".into(), "critical".into()));
    }
    let begins = Timestamp::from_parts(0, 0);
    let mut batch = AlertBatch::new();
    let end = Stamp::utc(begins + LASTS);
    let labels = Labels::from_pairs(pairs.iter().map(|(name, value)| (&**name, &**value)));
    batch.push_labels(&labels, &Labels::empty(), "", (None, Some(end)));

    println!("{labels} fires for {LASTS:?}");
    for told in foresee(Question {
        happenings: vec![(Duration::ZERO, Input::Call(CallId(1), Call::PostAlerts(batch)))],
        lasts: LASTS + Duration::from_secs(3600),
        ..Question::new(config, begins)
    }) {
        let after = told.at.since(begins);
        println!("{after:>8.0?} {}/{}: {}", told.receiver, told.integration, told.reason);
    }
}
