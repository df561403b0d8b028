//! `docs/reference/metrics.md`, from the text that scrapes return.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    sync::Arc,
    thread,
    time::Duration,
};

use campana_config::settings::MetricLabels;
use campana_gossip::{ClockOffset, Oversized, Stats, Status, TlsStats};
use campana_snapshot::{
    ClusterView,
    metrics::{
        AlertStates, Counter, Gossip, Metrics, Process, Recorder, Suppressed, Traffic, scrape,
    },
};
use campana_tests::{
    drivers::{Launcher, built_program},
    host::flags_for_all_metrics,
};

use super::{check_page, root, row};

const INTRODUCTION: &str = "\
# Metric reference

The metrics that `/metrics` exposes in the Prometheus text format.

- Only campana has the metrics that start with `campana_`. The others have Alertmanager's names.
- A metric with labels appears once it has a series. Cluster metrics require clustering, TLS transport metrics require
  `--cluster.tls-config`, and event metrics require the event recorder.
- A label in parentheses is added by a [feature](flags.md#features).
";

/// The prefix of each part of the page, and its heading.
const PARTS: [(&str, &str); 4] = [
    ("campana_", "Metrics that only campana has"),
    ("alertmanager_", "Alertmanager's metrics"),
    ("process_", "Process"),
    ("promhttp_", "Scrapes"),
];

#[derive(Default)]
struct Family {
    kind: String,
    help: String,
    labels: BTreeSet<String>,
}

#[test]
fn the_metrics_page_is_current() {
    let server = scrape_server();
    let plain = parse(&(scrape_samples(MetricLabels::default()) + &server));
    let detail = MetricLabels { alert_names: true, receiver_names: true, group_keys: true };
    let detailed = parse(&(scrape_samples(detail) + &server));

    let mut declared = BTreeSet::new();
    find_declared(&root().join("core/src"), &mut declared);
    for entry in fs::read_dir(root().join("core")).expect("the folder can be read") {
        find_declared(&entry.expect("an entry").path().join("src"), &mut declared);
    }
    assert!(declared.len() > 80, "the search found only {declared:?}");
    declared.retain(|name| !plain.keys().any(|known| known.starts_with(name)));
    assert!(declared.is_empty(), "give these a series in `scrape_samples`: {declared:?}");

    let mut page = INTRODUCTION.to_owned();
    let mut count = 0;
    for (prefix, heading) in PARTS {
        page += &format!("\n## {heading}\n\n| Metric | Type | Labels | Description |\n");
        page += "|---|---|---|---|\n";
        for (name, family) in plain.iter().filter(|(name, _)| name.starts_with(prefix)) {
            let optional = detailed[name].labels.difference(&family.labels);
            let labels = family.labels.iter().map(|label| format!("`{label}`"));
            let labels: Vec<_> = labels.chain(optional.map(|it| format!("(`{it}`)"))).collect();
            page += &row(&[&format!("`{name}`"), &family.kind, &labels.join(", "), &family.help]);
            count += 1;
        }
    }
    assert_eq!(count, plain.len(), "a metric has a prefix that PARTS lacks");
    check_page("metrics.md", &page);
}

/// Scrapes a server, for the metrics that the API adds. One of them needs a delivery.
fn scrape_server() -> String {
    let directory = campana_tests::tempdir();
    let flags = flags_for_all_metrics(directory.path());
    let server = Launcher::new(&built_program("campana"), &directory)
        .gossip()
        .flags(flags)
        .exact_timing()
        .start();
    // An alert that is older than `group_wait` is notified at once.
    let alert = br#"[{"labels": {"alertname": "x"}, "startsAt": "2020-01-01T00:00:00Z"}]"#;
    assert_eq!(server.request("POST", "/api/v2/alerts", alert).expect("it responds").status, 200);
    let mut scrapes = (0..600).map(|_| {
        thread::sleep(Duration::from_millis(100));
        server.request("GET", "/metrics", b"").expect("it responds").text()
    });
    scrapes
        .find(|page| page.contains("campana_notification_delay_seconds_count"))
        .expect("the notification is delivered")
}

/// Returns a scrape in which every metric that needs some event or feature has a series.
fn scrape_samples(detail: MetricLabels) -> String {
    let name: Arc<str> = "x".into();
    let mut recorder = Recorder::default();
    recorder.record_event("x", &name, Ok(1));
    recorder.record_dropped("x");
    recorder.record_output_drops(&name, 1);
    let mut metrics = Metrics::new(detail);
    metrics.recorder = Some(Arc::new(recorder));
    metrics.record_limited("x");
    metrics.record_escalation_steps(&name, 1);
    metrics.set_alerts(AlertStates::default());
    metrics.notifications.record_notification("webhook", "x");
    metrics.notifications.record_suppressed(Suppressed::Silence, 1);
    let mut traffic = Traffic::new(1);
    traffic.record("/metrics", "GET", 200, 0.0, 0);
    let process = Process {
        start_time_seconds: Some(0.0),
        cpu_seconds_total: Some(0.0),
        resident_memory_bytes: Some(0.0),
        virtual_memory_bytes: Some(0.0),
        virtual_memory_max_bytes: Some(0.0),
        network_receive_bytes_total: Some(0.0),
        network_transmit_bytes_total: Some(0.0),
        open_fds: Some(0.0),
        max_fds: Some(0.0),
    };
    let mut gossip = Gossip::default();
    gossip.record_ping(&name, 0.0);
    gossip.add_state("x");
    gossip.set_clock_offsets([(name.clone(), ClockOffset::default())]);
    let cluster = ClusterView {
        name: name.clone(),
        status: Status::Ready,
        peers: Vec::new(),
        position: 0,
        missing_peers: Vec::new(),
        health_score: 0,
        awaits_state: false,
        states_missing: 0,
        queued: 0,
        stats: Stats {
            alive_messages: [(name, Counter(0))].into(),
            oversized: [("x", Oversized::default())].into(),
            secured: Some(TlsStats::default()),
            ..Stats::default()
        },
    };
    scrape(&metrics, &traffic, &process, &[], |page| cluster.collect(&gossip, page))
}

/// Reads the families of scrapes whose label values contain no commas.
fn parse(text: &str) -> BTreeMap<String, Family> {
    let mut families: BTreeMap<String, Family> = BTreeMap::new();
    let mut current = "";
    for line in text.lines() {
        let comment = |kind: &str| line.strip_prefix(kind)?.split_once(' ');
        if let Some((name, help)) = comment("# HELP ") {
            current = name;
            families.entry(name.to_owned()).or_default().help = help.to_owned();
        } else if let Some((name, kind)) = comment("# TYPE ") {
            families.entry(name.to_owned()).or_default().kind = kind.to_owned();
        } else if let Some((_, labels)) = line.split_once('{') {
            let names = labels.split(',').filter_map(|pair| Some(pair.split_once('=')?.0));
            let family = families.get_mut(current).expect("HELP precedes the series");
            family.labels.extend(names.filter(|name| *name != "le").map(str::to_owned));
        }
    }
    families
}

/// Collects the metric names and prefixes in the source files that write metrics.
fn find_declared(path: &Path, names: &mut BTreeSet<String>) {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.for_each(|entry| find_declared(&entry.expect("an entry").path(), names));
    }
    let source = fs::read_to_string(path).unwrap_or_default();
    let source = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    if ["page.family(", "page.gauge(", "page.counter("].iter().any(|call| source.contains(call)) {
        let is_name = |text: &&str| {
            PARTS.iter().any(|(prefix, _)| text.starts_with(prefix))
                && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
        };
        names.extend(source.split('"').filter(is_name).map(str::to_owned));
    }
}
