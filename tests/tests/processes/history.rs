//! History on both servers: recording, queries, what-if, replay and generated tests; and forecasts.

mod explanations;
mod fidelity;
mod memory;
mod mutations;
mod pages;
mod periods;
mod predictions;
mod recording;
mod report;
mod settings;
mod sharing;
mod shifts;
mod silences;
mod states;
mod timeline;
mod what_if;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use campana_base::{event::Event, rng::Seed};
use campana_client::HttpResponse;
use campana_config::settings::Settings;
use campana_core::{
    engine::{self, Input, Request, Start, load_config},
    id::CallId,
    label::Labels,
    simulation::{
        compare::REPLAY_TOLERANCE,
        run::{Run, World, successful_result},
        with_logging_integrations,
    },
    time::{Now, Stamp, Timestamp},
};
use campana_model::alert::AlertBatch;
use campana_storage::persist::Saved;
use campana_tests::{
    drivers::{Launcher, Output, ctl},
    sink::Sink,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    history_forecasts_and_what_if_work_on_a_live_server,
}

/// The timeout for history to reach the disk.
const TIMEOUT: Duration = Duration::from_secs(20);

fn json_of(body: &[u8]) -> Value {
    serde_json::from_slice(body).expect("JSON")
}

fn history_forecasts_and_what_if_work_on_a_live_server(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let sink = Sink::open().expect("a port");
    let text = format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 1h}}\n\
         receivers: [{{name: team, webhook_configs: [{{url: '{}'}}]}}]\n",
        sink.url()
    );
    let program = Launcher::new(executable, home).config(&text).start();
    let ask = |method: &str, path: &str, body: &Value| {
        let body = if body.is_null() { Vec::new() } else { body.to_string().into_bytes() };
        let response = program.request(method, path, &body).expect("a response");
        (response.status, response.body)
    };
    // A replay compares no notification at the edges of history.
    thread::sleep(REPLAY_TOLERANCE);
    let alert = json!([{"labels": {"alertname": "DiskFull", "team": "db"}}]);
    assert_eq!(ask("POST", "/api/v2/alerts", &alert).0, 200);
    let recorded = |kind: &str| {
        let until = Instant::now() + TIMEOUT;
        loop {
            let path = format!("/api/v2/history?since=1h&kind={kind}");
            let (status, body) = ask("GET", &path, &Value::Null);
            assert_eq!(status, 200);
            let events = json_of(&body)["events"].clone();
            if events.as_array().is_some_and(|events| !events.is_empty()) {
                break events;
            }
            assert!(Instant::now() < until, "history has no {kind}");
            thread::sleep(Duration::from_millis(100));
        }
    };
    let until = Instant::now() + TIMEOUT;
    let notified = recorded("notification");
    assert_eq!(notified[0]["receiver"], "team");
    assert_eq!(notified[0]["alerts"][0]["labels"]["team"], "db");

    // The server started within the hour, and is recording.
    for route in ["history", "history/problems", "history/report"] {
        let gaps =
            &json_of(&ask("GET", &format!("/api/v2/{route}?since=1h"), &Value::Null).1)["gaps"];
        assert_eq!(gaps[0]["cause"], "before-first", "{route}");
        assert!(
            gaps.as_array().expect("a list")[1..].iter().all(|it| it["cause"] == "paused"),
            "{gaps}"
        );
    }
    let (_, csv) =
        ask("GET", "/api/v2/history/report?format=csv&timezone=Asia/Tokyo", &Value::Null);
    assert!(String::from_utf8_lossy(&csv).contains("\r\nalert,team,DiskFull,1,"), "{csv:?}");
    assert_eq!(ask("GET", "/api/v2/history/report?timezone=Mars", &Value::Null).0, 422);

    // The forecasts for the alert and for a draft silence.
    let alerts = json_of(&ask("GET", "/api/v2/alerts", &Value::Null).1);
    let print = alerts[0]["fingerprint"].as_str().expect("a fingerprint");
    let path = format!("/api/v2/alerts/{print}/explain");
    let forecast = json_of(&ask("GET", &path, &Value::Null).1)["forecast"].clone();
    let reasons = |list: &Value| -> Vec<String> {
        let notified = list.as_array().expect("a list").iter();
        notified.map(|it| it["reason"].as_str().expect("a string").to_owned()).collect()
    };
    assert_eq!(reasons(&forecast["ifItEndsNow"]), ["all alerts resolved"], "{forecast}");
    let repeats = reasons(&forecast["ifNothingChanges"]);
    assert!(!repeats.is_empty(), "{forecast}");
    assert!(repeats.iter().all(|reason| reason == "repeat interval elapsed"), "{forecast}");
    let url = format!("--alertmanager.url=http://{}", program.address());
    let Output { code, out, err } =
        ctl(home, &[&url, "silence", "add", "team=db", "-d9h", "-cx", "--dry-run"]);
    assert_eq!(code, 0, "{out}{err}");
    assert!(out.starts_with("1 alert would be silenced until "), "{out}");
    assert!(out.contains("These notifications would be suppressed:"), "{out}");
    assert_eq!(json_of(&ask("GET", "/api/v2/silences", &Value::Null).1), json!([]));

    // What-if through the API.
    let changed = "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n";
    let (status, body) = ask("POST", "/api/v2/what-if?since=1h", &json!({"config": changed}));
    assert_eq!(status, 200, "{}", String::from_utf8_lossy(&body));
    let path = format!("/api/v2/what-if/{}", json_of(&body)["id"].as_str().expect("an id"));
    let response = loop {
        let state = json_of(&ask("GET", &path, &Value::Null).1);
        if state["state"] != "running" {
            break state;
        }
        assert!(Instant::now() < until + TIMEOUT, "{state}");
        thread::sleep(Duration::from_millis(50));
    };
    assert_eq!((&response["state"], &response["answer"]["lost"]), (&json!("done"), &json!(1)));
    let (status, body) = ask("POST", "/api/v2/what-if", &json!({"config": "route: {}"}));
    assert_eq!(status, 400);
    assert!(String::from_utf8_lossy(&body).contains("receiver"));
    assert_eq!(ask("GET", "/api/v2/what-if/77", &Value::Null).0, 404);

    // What-if through campanactl, as a check before a configuration change.
    let new = home.join("new.yml");
    fs::write(&new, changed).expect("the directory is writable");
    let new = new.to_str().expect("a plain path");
    let Output { code, out, err } =
        ctl(home, &[&url, "what-if", new, "--since=1h", "--fail-if=lost"]);
    assert!(code == 1 && out.contains("1 OF THEM WOULD REACH NOBODY"), "{out}{err}");
    thread::sleep(REPLAY_TOLERANCE);
    let Output { code, err, .. } = ctl(home, &[&url, "silence", "add", "team=other", "-cx"]);
    assert_eq!(code, 0, "{err}");
    recorded("silence");
    let bundle = home.join("b.campana");
    let bundle = bundle.to_str().expect("a plain path");
    let Output { code, err, .. } = ctl(home, &[&url, "bundle", bundle]);
    assert_eq!(code, 0, "{err}");
    let Output { code, out, err } = ctl(home, &["replay", &format!("--history={bundle}")]);
    assert_eq!(code, 0, "{out}{err}");
    assert!(out.starts_with("1 notification in history, 1 identical"), "{out}");
}

#[test]
fn a_period_before_the_first_record_is_a_gap() {
    let config = "route: {receiver: a}\nreceivers: [{name: a}]";
    let directory = recording::Recording::begin(config, 60).stop();
    let history = format!("--history={}", directory.path().display());
    let Output { out, .. } =
        ctl(directory.path(), &["history", &history, "--since=7d", "--until=1d"]);
    assert!(
        out.contains("GAP  no history until 2") && out.ends_with("no matching event is recorded\n"),
        "{out}"
    );
}

fn afternoon(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data/afternoon").join(name)
}

/// Runs every history command on recordings that both servers made of a real Prometheus with forty
/// rules.
#[test]
fn a_real_recording_is_replayed_compared_and_tested() {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    // Version 0.1.0 recorded both. In the first, the end of a silence cut a `group_wait` short. In
    // the second it held a page for the warm-up although no rule could inhibit it, which shifted
    // that group's ticks, left out two alerts that ended between flushes, and never delivered a
    // `TargetDown` that resolved during an outage of the receiver. The replay reports exactly that.
    for program in ["campana", "campana-std"] {
        let differences =
            fs::read_to_string(afternoon(&format!("{program}.replay.txt"))).expect("it is there");
        let history = format!("--history={}", afternoon(program).display());
        let all = ["--since=2000-01-01T00:00:00Z", &history];
        let Output { code, out, err } =
            ctl(home, &[&["history", "show", "severity=page"], &all[..]].concat());
        assert_eq!((code, &*err), (0, ""));
        assert!(out.contains("FIRING") && out.contains("UTC  delivered  duty webhook[0]"), "{out}");
        let Output { code, out, err } = ctl(home, &[&["replay"], &all[..]].concat());
        assert_eq!((code, out), (1, differences), "{err}");

        // This configuration has a route that diverts pages from the on-call receiver.
        let changed = afternoon("changed.yml");
        let changed = changed.to_str().expect("a plain path");
        let Output { code, out, err } =
            ctl(home, &[&["what-if", changed, "--fail-if=lost"], &all[..]].concat());
        assert_eq!(code, 1, "{out}{err}");
        assert!(err.contains("would reach no receiver"), "{err}");
        assert!(out.contains("differ from history: "), "{out}");

        let Output { code, out: test, err } =
            ctl(home, &[&["history", "test", "team=db", "severity=page"], &all[..]].concat());
        assert_eq!((code, &*err), (0, ""));
        let file = home.join("incident.test.yml");
        fs::write(&file, test).expect("the directory is writable");
        let file = file.to_str().expect("a plain path");
        let on = |config: &str| {
            let config = format!("--config.file={}", afternoon(config).display());
            ctl(home, &["test", file, &config])
        };
        let Output { code, out, err } = on("alertmanager.yml");
        assert_eq!(code, 0, "{out}{err}");
        let Output { code, out, .. } = on("changed.yml");
        assert!(code == 1 && out.contains("<-- MISSING"), "{out}");
    }
}

/// Collects the history files of a node in memory, and what its logging receivers get.
#[derive(Default)]
struct Files {
    by_name: BTreeMap<String, Vec<u8>>,
    received: Vec<Received>,
}

/// A notification that a logging receiver has got.
struct Received {
    at: Timestamp,
    receiver: Arc<str>,
    /// The number of its firing alerts.
    firing: u64,
}

/// The URL of a receiver that fails in a recording.
const DOWN: &str = "http://down.invalid/";

/// The URL of a receiver that fails during the first `OUTAGE` of a recording.
const RECOVERS: &str = "http://recovers.invalid/";
const OUTAGE: Duration = Duration::from_secs(200);

/// The URL of a Twilio API at which a person answers every call.
const ANSWERS: &str = "http://answers.invalid/";

impl World for Files {
    fn carry_out(&mut self, now: Now, output: engine::Output) -> Option<Input> {
        match output {
            engine::Output::Record(id, path, bytes) => {
                let name = path.expect("history has files");
                let name = name.rsplit('/').next().expect("there is a last part").to_owned();
                self.by_name.entry(name).or_default().extend_from_slice(&bytes);
                Some(Input::Recorded(id, Ok(())))
            }
            engine::Output::Send(id, request, _)
                if request.url.expose() == DOWN
                    || request.url.expose() == RECOVERS
                        && Duration::from_nanos(now.instant.as_nanos()) < OUTAGE =>
            {
                Some(Input::Sent(id, Ok(HttpResponse { status: 500, ..HttpResponse::default() })))
            }
            engine::Output::Send(id, request, _) if request.url.expose().starts_with(ANSWERS) => {
                let call = json!({
                    "sid": "CA1", "status": "completed", "answered_by": "human", "duration": "25",
                });
                let body = call.to_string().into_bytes();
                Some(Input::Sent(id, Ok(HttpResponse { status: 200, body, ..Default::default() })))
            }
            engine::Output::Log(Event::Notification { receiver, firing, .. }) => {
                self.received.push(Received { at: now.wall, receiver, firing });
                None
            }
            output => successful_result(output),
        }
    }
}

/// A week of 5,000 alerts a day, each of which is posted every minute for half an hour.
#[test]
#[ignore = "measures the size of a week of history"]
#[allow(clippy::print_stdout, reason = "it measures")]
fn measurement_of_a_week_of_history() {
    const DAYS: u64 = 7;
    const BEGINS: i64 = 1_767_571_200;
    // Replace the short intervals of the recording with realistic ones.
    let at_ease = |name: &str| {
        let text = fs::read_to_string(afternoon(name)).expect("it is there");
        text.replace("interval: 20s", "interval: 5m").replace("interval: 4m", "interval: 4h")
    };
    let text = at_ease("alertmanager.yml");
    let settings = Settings::default().with_config_file("c.yml");
    let config = load_config(text.as_bytes(), &settings).expect("valid");
    let wall = Timestamp::from_parts(BEGINS, 0);
    let start = Start::new(
        Arc::new(settings),
        Arc::new(with_logging_integrations(config)),
        Seed::from_number(1),
    )
    .with_saved(Saved { history: Some(Vec::new()), ..Saved::default() });
    let first = campana_core::time::Instant::from_nanos(0);
    let mut run = Run::begin(Now { instant: first, wall }, start, Files::default());
    let per_minute = 5000.0 / 1440.0;
    let mut call = 0;
    for minute in 0..DAYS * 1440 {
        let at = first + Duration::from_secs(minute * 60);
        run.play_until(at);
        let mut batch = AlertBatch::new();
        let born = |minute: u64| (minute as f64 * per_minute) as u64;
        let now = wall + Duration::from_secs(minute * 60);
        for number in born(minute.saturating_sub(31))..born(minute) {
            let name = format!("Alert{}", number % 40);
            let instance = format!("host{}.example:9100", number * 7 % 300);
            let severity = ["page", "warning", "info"][number as usize % 3];
            let team = ["db", "web", "net"][number as usize % 3];
            let labels = [
                ("alertname", &*name),
                ("instance", &*instance),
                ("severity", severity),
                ("team", team),
            ];
            let summary = format!("{name} on {instance}: {number}");
            let began = wall + Duration::from_secs((number as f64 / per_minute * 60.0) as u64);
            let is_over = number < born(minute.saturating_sub(30));
            let ends = if is_over { now } else { now + Duration::from_secs(240) };
            let annotations = Labels::from_pairs([("summary", &*summary)]);
            let times = (Some(Stamp::utc(began)), Some(Stamp::utc(ends)));
            batch.push_labels(&Labels::from_pairs(labels), &annotations, "http://p/g", times);
        }
        call += 1;
        run.input(Input::request(CallId(call), Request::PostAlerts(batch)));
    }
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("week");
    fs::create_dir_all(&directory).expect("the directory is writable");
    fs::write(directory.with_extension("yml"), at_ease("changed.yml"))
        .expect("the directory is writable");
    let files = &run.world.by_name;
    let bytes: usize = files.values().map(Vec::len).sum();
    println!("{DAYS} days: {bytes} bytes in {} files in {}", files.len(), directory.display());
    for (name, bytes) in files {
        fs::write(directory.join(name), bytes).expect("the directory is writable");
    }
}
