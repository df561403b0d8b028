//! Checks that the webhook examples in `docs/INTEGRATIONS.md` post the bodies shown below them.
#![allow(clippy::disallowed_methods, reason = "tests read documents")]
#![allow(clippy::unwrap_used)]

use std::{fs, path::Path, sync::Arc, time::Duration};

use campana_client::{Exchange, SessionInput};
use campana_config::{Config, LoadOptions, Origin, load};
use campana_core::{
    label::{Labels, Mode},
    time::{Stamp, Timestamp},
};
use campana_integrations::{Attempt, Job, Notification, NotificationAlert, Step};
use campana_model::{alert::Alert, nflog::Reason};
use serde_json::Value;

/// Returns the fenced code blocks of a language, in order.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let fence = format!("```{language}\n");
    text.split(&*fence).skip(1).map(|rest| rest.split("```").next().unwrap()).collect()
}

fn read(text: &str) -> Config {
    let origin = Origin { file: "INTEGRATIONS.md", directory: "" };
    let rules = LoadOptions { mode: Mode::Fallback, retention: Duration::from_secs(120 * 3600) };
    load(text.as_bytes(), &origin, &rules).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn sample_alert() -> NotificationAlert {
    let labels = [("alertname", "DiskFull"), ("instance", "db1"), ("severity", "critical")];
    let labels = Labels::from_pairs(labels);
    let now = Timestamp::from_parts(1_709_251_200, 0);
    NotificationAlert {
        fingerprint: labels.fingerprint(),
        hash: labels.nflog_hash(),
        resolved: false,
        alert: Alert {
            labels,
            annotations: Labels::from_pairs([("summary", "Disk full: /var")]),
            generator_url: "".into(),
            starts_at: Stamp::utc(now),
            ends_at: Stamp::ZERO,
            updated_at: now,
            timeout: false,
        },
    }
}

/// Returns the request of the only receiver. Each file contains a URL that ends with its path.
fn post(config: &Config) -> Exchange {
    let job = Job {
        notification: Arc::new(Notification {
            receiver: "x".into(),
            group_key: "{}:{alertname=\"DiskFull\"}".into(),
            aggregation: None,
            group_labels: Labels::from_pairs([("alertname", "DiskFull")]),
            route_labels: Labels::empty(),
            alerts: vec![sample_alert()].into(),
            external_url: "http://am.example:9093".into(),
            tick: Timestamp::from_parts(1_709_251_200, 0),
            flush: 1,
        }),
        integration: config.receivers[0].integrations[0].clone(),
        reason: Reason::FirstNotification,
        user_agent: "x".into(),
        environment: Arc::default(),
        hostname: "h.example".into(),
        templates: config.templates.clone().unwrap(),
        stored: Default::default(),
    };
    let mut attempt = Attempt::new(job.notification.tick, 7, Arc::default());
    let mut fed = SessionInput::Start;
    loop {
        fed = match attempt.step(&job, fed) {
            Step::Read(path) => SessionInput::File(Ok(format!("https://h.example{path}\n").into())),
            Step::Send(exchange) => return exchange,
            step => panic!("{step:?}"),
        };
    }
}

#[test]
fn the_examples_post_the_documented_bodies() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/INTEGRATIONS.md");
    let text = fs::read_to_string(path).unwrap();
    let section = text.split("\n## ").find(|it| it.starts_with("Webhooks")).unwrap();
    let (configs, bodies) = (blocks(section, "yaml"), blocks(section, "json"));
    assert_eq!((configs.len(), bodies.len()), (2, 2));
    for ((config, body), file) in configs.into_iter().zip(bodies).zip(["google-chat", "slack"]) {
        let exchange = post(&read(config));
        let [sent, shown] = [&exchange.body, body.as_bytes()].map(serde_json::from_slice::<Value>);
        assert_eq!(sent.unwrap(), shown.unwrap());
        assert_eq!(exchange.url.expose(), format!("https://h.example/etc/campana/{file}-url"));
    }
}
