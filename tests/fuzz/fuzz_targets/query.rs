//! GET requests with arbitrary queries and credentials, through to the JSON or HTML response, on a
//! state with alerts, groups and silences.
#![no_main]

use std::{
    sync::{Arc, LazyLock},
    time::Duration,
};

use campana_base::rng::Seed;
use campana_config::{
    Origin,
    settings::{ExternalUrl, Settings},
    web,
};
use campana_core::{
    engine::{Input, Request, Start, load_config},
    id::CallId,
    label::{Labels, Matcher, Matchers, Op},
    simulation::{RecordingReceivers, forecast, run::Run},
    time::{Instant, Now, Timestamp},
};
use campana_model::{alert::AlertBatch, silence::Draft};
use campana_snapshot::{
    View,
    metrics::{Process, Traffic},
};
use campana_web::api::{Guard, Head, Next, QueryContext, Site};
use libfuzzer_sys::fuzz_target;

const NOW: Timestamp = Timestamp::from_parts(1_704_067_200, 0);
const PATHS: [&str; 13] = [
    "/api/v2/alerts",
    "/api/v2/alerts/groups",
    "/api/v2/silences",
    "/api/v2/receivers",
    "/api/v2/silence/0",
    "/api/v2/alerts/0/explain",
    "/metrics",
    "/",
    "/alerts",
    "/silences",
    "/silences/new",
    "/status",
    "/explain",
];

static VIEW: LazyLock<Arc<View>> = LazyLock::new(view);

fuzz_target!(|request: (u8, &str, &str)| {
    let (path, query, authorization) = request;
    let path = PATHS[usize::from(path) % PATHS.len()];
    let targets = [
        format!("{path}?{query}"),
        // The query as a client would escape it.
        format!("{path}?filter={}", escape(query)),
        format!("{path}{query}"),
    ];
    let external = ExternalUrl { text: "http://am".into(), route_prefix: "/".into() };
    let site = Site::with_settings(&Settings::default(), &external, 1);
    let origin = Origin { file: "web.yml", directory: "" };
    let users =
        "basic_auth_users: {a: $2y$05$abcdefghijklmnopqrstuuwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ2}";
    let users = Arc::new(web(users.as_bytes(), &origin).expect("valid"));
    for target in &targets {
        let headers = [("Authorization", authorization)];
        let head = Head { method: "GET", target, headers: &headers };
        let _ = Guard::new(users.clone(), [0; 32]).check(Instant::from_nanos(0), &head);
        let _ = site.admit(&head);
        if let Next::Query(query) = site.route(&head, b"", None).action {
            let traffic = Traffic::new(1);
            let process = Process::default();
            let side = QueryContext {
                traffic: &traffic,
                process,
                packets_dropped: 0,
                give_way: || (),
                foresee: forecast::make_forecast,
            };
            let answer = query.response(&site, &VIEW, NOW, &side);
            assert!(std::str::from_utf8(&answer.body).is_ok());
        }
    }
});

fn escape(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02x}")).collect()
}

fn view() -> Arc<View> {
    let config = "route: {receiver: a, group_by: [job], routes: [{matchers: [job=x], receiver: b}]}
receivers: [{name: a, webhook_configs: [{url: 'http://h/'}]}, {name: b}]
inhibit_rules: [{source_matchers: [sev=crit], target_matchers: [sev=warn], equal: [job]}]";
    let settings = Arc::new(Settings::default().with_config_file("c.yml"));
    let now = Now { instant: Instant::from_nanos(0), wall: NOW };
    let start = Start::new(
        settings.clone(),
        Arc::new(load_config(config.as_bytes(), &settings).expect("valid")),
        Seed::from_number(1),
    )
    .with_address("http://am".into(), "am".into());
    let mut run = Run::begin(now, start, RecordingReceivers::default());
    let mut batch = AlertBatch::new();
    for (name, sev, job) in [("A", "crit", "x"), ("B", "warn", "x"), ("C", "warn", "ÿ <\"&'>")] {
        let labels = Labels::from_pairs([("alertname", name), ("sev", sev), ("job", job)]);
        batch.push_labels(&labels, &labels, "http://prom/graph?a=b", (None, None));
    }
    run.input(Input::request(CallId(1), Request::PostAlerts(batch)));
    let draft = Draft {
        id: None,
        matcher_sets: vec![Matchers::new(vec![
            Matcher::new("job", Op::Regex, "x|y").expect("valid"),
        ])],
        starts_at: NOW,
        ends_at: NOW + Duration::from_secs(3600),
        created_by: "me".into(),
        comment: "c".into(),
        annotations: Default::default(),
    };
    run.input(Input::request(CallId(2), Request::PutSilence(Box::new(draft))));
    run.engine.snapshot().view()
}
