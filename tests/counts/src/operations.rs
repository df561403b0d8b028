//! The operations, each with a setup and a counted part.

use std::{collections::VecDeque, hint::black_box, net::Ipv4Addr, sync::Arc, time::Duration};

use campana_base::hash::xxh64;
use campana_config::{
    access::Peer,
    join_extensions,
    settings::{ExternalUrl, Settings},
};
use campana_core::{
    engine::{FLUSHES_PER_CALL_MAX, Input, Output, Request, Work, load_config},
    id::CallId,
    label::Labels,
    simulation::forecast,
    time::Timestamp,
};
use campana_integrations::{Notification, NotificationAlert, data::Data, render::Render};
use campana_model::{
    alert::{AlertBatch, Entry},
    nflog::{self, Reason},
    silence,
};
use campana_snapshot::metrics::{Process, Traffic};
use campana_storage::persist::{CHECKPOINT_FILE, DataFile, Saved, recover};
use campana_template::Set;
use campana_web::api::{Admit, Head, Next, QueryContext, Site};

use crate::load::{self, CONFIG, FLUSH_ONCE, Host, START};

mod gossip;
mod on_call;

/// The number of alerts per POST, as in Prometheus.
const POST: usize = 64;

/// A frequent operation.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// Its name, without spaces.
    pub name: &'static str,
    /// The number of iterations in the counted part.
    pub times: u64,
    /// Runs the setup and returns the counted part. Buffers are allocated and caches are warm, as
    /// in a long-running server.
    pub prepare: fn() -> Box<dyn FnMut()>,
}

const fn operation(name: &'static str, times: u64, prepare: fn() -> Box<dyn FnMut()>) -> Operation {
    Operation { name, times, prepare }
}

/// All operations that have a budget.
pub const OPERATIONS: [Operation; 28] = [
    operation("refresh", 64, refresh),
    operation("refresh-later-end", 64, refresh_later_end),
    operation("new-alert-joins-group", 64, || new_alert(100)),
    operation("new-alert-makes-group", 64, || new_alert(usize::MAX)),
    operation("flush-first", 64, flush_first),
    operation("flush-nothing-new", 64, flush_nothing_new),
    operation("flush-to-webhook", 16, || flush_to_webhook(16, 10)),
    operation("flush-of-one-to-webhook", 64, || flush_to_webhook(64, 1)),
    operation("escalations-10000-for-5m", 1, on_call::escalations),
    operation("heartbeats-1000-for-1m", 1, on_call::heartbeats),
    operation("dedup-100-alerts", 100, dedup),
    operation("silence-check-of-10", 100, || silence_check(10)),
    operation("silence-check-of-10000", 100, || silence_check(10_000)),
    operation("inhibition-check", 100, inhibition_check),
    operation("route-500-routes", 64, route),
    operation("swim-node-second", 50, gossip::swim),
    operation("packet-encode", 100, gossip::encode),
    operation("packet-decode", 100, gossip::decode),
    operation("template-title", 10, || template(r#"{{ template "slack.default.title" . }}"#)),
    operation("template-mail", 1, mail),
    operation("decode-post", 64, decode_post),
    operation("serve-post", 64, || serve_post(false)),
    operation("serve-post-with-access-rules", 64, || serve_post(true)),
    operation("restart", 1000, restart),
    operation("checkpoint-beside-1000000", 1, || checkpoint(1_000_000)),
    operation("get-alerts", 1000, || get("/api/v2/alerts")),
    operation("get-alerts-one-name", 1, || get("/api/v2/alerts?filter=service%3Dservice-0007")),
    operation("get-groups", 1000, || get("/api/v2/alerts/groups")),
];

fn post(batch: AlertBatch) -> Input {
    Input::request(CallId(1), Request::PostAlerts(batch))
}

/// Posting an existing alert without changes.
fn refresh() -> Box<dyn FnMut()> {
    let mut host = Host::with_alerts(CONFIG, 500, 1);
    host.post(load::batch((0..POST).map(|i| (i, 0))));
    let mut input = Some(post(load::batch((0..POST).map(|i| (i, 0)))));
    Box::new(move || host.handle(input.take().expect("done once")))
}

/// Posting an existing alert with a later end time, as Prometheus does. This must be journaled.
fn refresh_later_end() -> Box<dyn FnMut()> {
    let mut host = Host::with_alerts(CONFIG, 500, 1);
    let refresh = |minute: u64| {
        let end = START + Duration::from_secs(400 * 86_400 + minute * 60);
        post(load::batch_until((0..POST).map(|i| (i, 0)), end))
    };
    for minute in 0..2 {
        host.handle(refresh(minute));
        host.settle();
        host.pass(Duration::from_secs(2));
    }
    let mut input = Some(refresh(2));
    Box::new(move || host.handle(input.take().expect("done once")))
}

/// Posting a new alert into one of `groups` groups.
fn new_alert(groups: usize) -> Box<dyn FnMut()> {
    let mut host = Host::with_alerts(CONFIG, 500, 1);
    let mut input = Some(post(load::batch((1000..1000 + POST).map(|i| (i % groups, i)))));
    Box::new(move || host.handle(input.take().expect("done once")))
}

/// A host whose 64 groups are due.
fn due(config: &str, each: usize) -> Host {
    let mut host = Host::with_alerts(config, 64, each);
    host.pass(Duration::from_secs(30));
    host
}

/// The event loop's share of a group's first flush, from the deadline to dispatching worker jobs.
fn flush_first() -> Box<dyn FnMut()> {
    let mut host = due(CONFIG, 1);
    Box::new(move || flush_64(&mut host))
}

/// Flushes 64 due groups on the event loop.
fn flush_64(host: &mut Host) {
    for _ in 0..64_usize.div_ceil(FLUSHES_PER_CALL_MAX) {
        host.handle(Input::Timeout);
    }
}

/// A flush of a group whose alerts have all been notified.
fn flush_nothing_new() -> Box<dyn FnMut()> {
    let mut host = due(CONFIG, 1);
    assert_eq!(host.settle().sent, 64);
    host.pass(Duration::from_secs(301));
    Box::new(move || flush_64(&mut host))
}

/// Complete flushes of `groups` groups, including rendering the bodies and handling the responses.
fn flush_to_webhook(groups: usize, alerts: usize) -> Box<dyn FnMut()> {
    let mut host = Host::with_alerts(FLUSH_ONCE, groups, alerts);
    host.pass(Duration::from_secs(30));
    Box::new(move || assert_eq!(host.settle().sent, groups))
}

/// The deduplication decision for a group of 100 alerts.
fn dedup() -> Box<dyn FnMut()> {
    let hash = |n: usize| xxh64(load::labels(n, n).as_bytes());
    let mut firing: Vec<u64> = (0..100).map(hash).collect();
    firing.sort_unstable();
    let until = START + Duration::from_secs(1_000_000);
    let entry = nflog::Notified::new(START, until, firing.clone().into(), Arc::default());
    Box::new(move || {
        let tick = START + Duration::from_secs(300);
        let repeat = Duration::from_secs(3600);
        for _ in 0..100 {
            let firing = black_box(&firing);
            black_box(nflog::dedup::compare(Some(&entry), firing, &[], true, tick, repeat));
        }
    })
}

/// Checking whether an alert is silenced, with `count` silences that do not match.
fn silence_check(count: usize) -> Box<dyn FnMut()> {
    let mut host = Host::new(CONFIG);
    host.silence(count);
    let table = host.0.engine.snapshot().view().silences.clone();
    let labels: Vec<Labels> = (0..100).map(|n| load::labels(n, n)).collect();
    let mut scratch = silence::Scratch::default();
    let now = host.0.now.wall;
    let mut run = move || {
        for labels in &labels {
            black_box(table.silences(labels, now, &mut scratch));
        }
    };
    run();
    Box::new(run)
}

/// Whether an alert is inhibited, with 100 rules, each for one service of a hundred.
fn inhibition_check() -> Box<dyn FnMut()> {
    let mut config = String::from(CONFIG) + "inhibit_rules:\n";
    for n in 0..100 {
        config += &format!(
            "  - source_matchers: ['severity=\"critical\"', 'service=\"service-{n:04}\"']\n    \
             target_matchers: ['severity=\"warning\"', 'service=\"service-{n:04}\"']\n    \
             equal: [cluster, namespace]\n"
        );
    }
    let mut host = Host::new(&config);
    let mut batch = AlertBatch::new();
    for n in 0..100 {
        let pairs = [
            ("alertname", format!("Down{n}")),
            ("cluster", "prod-eu-west-1".into()),
            ("namespace", if n % 2 == 0 { "checkout".into() } else { format!("other-{n}") }),
            ("service", format!("service-{n:04}")),
            ("severity", "critical".into()),
        ];
        batch.push_labels(&Labels::from_pairs(pairs), &Labels::empty(), "", (None, None));
    }
    host.post(batch);
    let view = host.0.engine.snapshot().view();
    let labels: Vec<Labels> = (0..100).map(|n| load::labels(n, n)).collect();
    let mut scratch = campana_snapshot::Scratch::default();
    let now = host.0.now.wall;
    let mut run = move || {
        let found = |labels| view.inhibiting(labels, now, &mut scratch).is_some();
        assert_eq!(labels.iter().map(found).filter(|found| *found).count(), 50);
    };
    run();
    Box::new(run)
}

/// Routing an alert through 500 sibling routes.
fn route() -> Box<dyn FnMut()> {
    let config = load_config(load::many_routes(500).as_bytes(), &Settings::default());
    let tree = config.expect("valid").tree;
    let alerts: Vec<Labels> = (0..POST).map(|n| load::labels(n, n)).collect();
    let mut routes = Vec::new();
    let mut run = move || {
        routes.clear();
        alerts.iter().for_each(|labels| tree.matches(labels, &mut routes));
        assert_eq!(routes.len(), POST);
    };
    run();
    Box::new(run)
}

/// A notification of ten alerts.
fn notification() -> Notification {
    let host = Host::with_alerts(CONFIG, 1, 10);
    let notified = |(_, entry): (u32, &Entry)| {
        NotificationAlert::new(entry.alert.clone(), entry.fingerprint, entry.nflog_hash, START)
    };
    Notification {
        receiver: "team-checkout".into(),
        group_key: "{}:{alertname=\"HighRequestLatency00000\"}".into(),
        aggregation: None,
        group_labels: Labels::from_pairs([("alertname", "HighRequestLatency00000")]),
        route_labels: Labels::empty(),
        alerts: host.0.engine.snapshot().view().alerts.iter().map(notified).collect(),
        external_url: "http://alertmanager.example:9093".into(),
        tick: START,
        flush: 1,
    }
}

/// Rendering a one-line template.
fn template(text: &'static str) -> Box<dyn FnMut()> {
    let notification = notification();
    let set = Set::with_defaults();
    let run = move || {
        let data = Data::of_all(&notification, Reason::FirstNotification);
        let mut render = Render::new(data, &set, START);
        for _ in 0..10 {
            black_box(render.text(text));
        }
    };
    run();
    Box::new(run)
}

/// Rendering the default HTML email.
fn mail() -> Box<dyn FnMut()> {
    let notification = notification();
    let set = Set::with_defaults();
    let run = move || {
        let data = Data::of_all(&notification, Reason::FirstNotification);
        let mut render = Render::new(data, &set, START);
        assert!(render.html(r#"{{ template "email.default.html" . }}"#).len() > 1000);
    };
    run();
    Box::new(run)
}

fn site() -> Site {
    let settings = Settings::default();
    let url = ExternalUrl::resolve(&settings, "localhost", 9093).expect("the default is valid");
    Site::with_settings(&settings, &url, 1)
}

/// Admitting and decoding a POST from a proxy. The two rows differ by the cost of access control.
fn serve_post(has_rules: bool) -> Box<dyn FnMut()> {
    let mut rules = "access:\n  proxy: {from: [127.0.0.1], user_header: X-User, groups_header: \
                     X-Groups}\n  grants:\n    - {users: [prometheus], may: [post]}\n"
        .to_owned();
    for n in 0..100 {
        rules += &format!("    - {{groups: [g{n}], may: [silence], scope: {{team: [t{n}]}}}}\n");
    }
    let text = join_extensions(CONFIG.as_bytes(), "extensions.yml", rules.as_bytes());
    let config = load_config(&text, &Settings::default()).expect("the rules are valid");
    let peer = Peer::new(Some(Ipv4Addr::LOCALHOST.into()), None);
    let site = site();
    let body = load::body((0..POST).map(|i| (i, i)));
    let length = body.len().to_string();
    Box::new(move || {
        let headers = [
            ("Host", "localhost:9093"),
            ("User-Agent", "Prometheus/3.0.0"),
            ("Content-Type", "application/json"),
            ("Content-Length", length.as_str()),
            ("X-User", "prometheus"),
        ];
        let head = Head { method: "POST", target: "/api/v2/alerts", headers: &headers };
        let body = black_box(body.as_bytes());
        let (admit, handled) = match config.access_rules().filter(|_| has_rules) {
            Some(rules) => {
                let actor = Arc::new(rules.identify_by_proxy(&peer, &headers).expect("a user"));
                (
                    site.admit_as(&head, &actor).expect("allowed"),
                    site.route(&head, body, Some(&actor)),
                )
            }
            None => (site.admit(&head), site.route(&head, body, None)),
        };
        assert!(matches!(admit, Admit::Read { .. }));
        assert!(
            matches!(handled.action, Next::Request(_, Request::PostAlerts(it)) if it.len() == POST)
        );
    })
}

/// Decoding the JSON of a POST into a batch, which happens off the event loop.
fn decode_post() -> Box<dyn FnMut()> {
    let site = site();
    let body = load::body((0..POST).map(|i| (i, i)));
    let length = body.len().to_string();
    Box::new(move || {
        let headers = [("Content-Type", "application/json"), ("Content-Length", length.as_str())];
        let head = Head { method: "POST", target: "/api/v2/alerts", headers: &headers };
        let handled = site.route(&head, black_box(body.as_bytes()), None);
        assert!(
            matches!(handled.action, Next::Request(_, Request::PostAlerts(it)) if it.len() == POST)
        );
    })
}

/// Startup from a checkpoint with 1,000 notified single-alert groups and 100 silences.
fn restart() -> Box<dyn FnMut()> {
    let mut host = Host::with_alerts(CONFIG, 1000, 1);
    host.silence(100);
    host.pass(Duration::from_secs(30));
    assert_eq!(host.settle().sent, 1000);
    let file = DataFile { name: CHECKPOINT_FILE.into(), bytes: host.end() };
    let mut found = Some(vec![file]);
    Box::new(move || {
        let recovery = recover(found.take().expect("done once"), false).expect("not damaged");
        let host = Host::again(CONFIG, recovery.saved);
        assert_eq!(host.0.engine.snapshot().view().alerts.len(), 1000);
        std::mem::forget(host);
    })
}

/// The event loop's share of a checkpoint, which must not grow with the number of notification log
/// entries.
fn checkpoint(entries: usize) -> Box<dyn FnMut()> {
    let until = START + Duration::from_secs(1_000_000);
    let entry = nflog::Entry::new(START, until, vec![1], Vec::new(), Default::default());
    let key = |n: usize| nflog::Key {
        group_key: format!("{{}}:{{alertname=\"A{n:07}\"}}").into(),
        receiver: "hook".into(),
        integration: "webhook".into(),
        index: 0,
    };
    let nflog = (0..entries).map(|n| (key(n), entry.clone())).collect();
    let mut host = Host::again(CONFIG, Saved { nflog, ..Saved::default() });
    Box::new(move || {
        let mut inputs = VecDeque::from([Input::Shutdown]);
        let mut is_begun = false;
        while let Some(input) = inputs.pop_front() {
            host.0.engine.handle(host.0.now, input);
            while let Some(output) = host.0.engine.poll() {
                match output {
                    Output::Append(append) => inputs.push_back(Input::Appended(append.id, Ok(()))),
                    Output::Work(_, Work::EncodeCheckpoint(_)) => is_begun = true,
                    _ => {}
                }
            }
        }
        assert!(is_begun, "a shutdown starts a checkpoint");
    })
}

/// Serving a GET request with 1,000 alerts in 100 groups.
fn get(target: &'static str) -> Box<dyn FnMut()> {
    let host = Host::with_alerts(CONFIG, 100, 10);
    let (reader, view, now) = (Reader::new(), host.0.engine.snapshot().view(), host.0.now.wall);
    Box::new(move || _ = black_box(reader.get(target, &view, now)))
}

/// The HTTP layer of a server, for queries.
#[derive(Debug)]
pub(crate) struct Reader(Site, Traffic);

impl Reader {
    pub(crate) fn new() -> Self {
        Self(site(), Traffic::new(1))
    }

    pub(crate) fn get(
        &self,
        target: &str,
        view: &Arc<campana_snapshot::View>,
        now: Timestamp,
    ) -> campana_web::api::Response {
        self.get_with_history(target, view, now, Vec::new())
    }

    pub(crate) fn get_with_history(
        &self,
        target: &str,
        view: &Arc<campana_snapshot::View>,
        now: Timestamp,
        files: Vec<(String, Vec<u8>)>,
    ) -> campana_web::api::Response {
        let head = Head { method: "GET", target, headers: &[] };
        let Next::Query(query) = self.0.route(&head, b"", None).action else {
            panic!("{target} is not a query")
        };
        let side = QueryContext {
            traffic: &self.1,
            process: Process::default(),
            packets_dropped: 0,
            give_way: || (),
            foresee: forecast::make_forecast,
        };
        query.with_history(files).response(&self.0, view, now, &side)
    }
}
