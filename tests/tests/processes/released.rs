//! Data written by released versions loads completely and causes no duplicate notifications.
//!
//! Records expire and notifications repeat, so each sample is opened at the time of its recording.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_core::time::{
    Timestamp,
    rfc3339::{parse_rfc3339, utc_millis},
};
use campana_host::clock;
use campana_tests::{
    drivers::{Ctl, Launcher, Output, Program},
    mock::{self, Tls},
    shim::Shim,
};
use campana_yaml::Node;
use serde_json::{Value, json};

campana_tests::on_both! {
    data_of_released_versions_loads_completely,
    released_on_call_records_load_completely,
    released_overrides_load_completely,
    released_deltas_load_completely,
    released_old_pages_responders_and_senders_load_completely,
    released_pages_and_contact_lists_load_completely,
}

/// How long to wait for unexpected notifications from restored groups.
const SPAN: Duration = Duration::from_secs(2);

/// Returns whether a response contains every expected field; it may have more.
fn holds(response: &Value, expected: &Value) -> bool {
    match (response, expected) {
        (Value::Object(response), Value::Object(expected)) => expected
            .iter()
            .all(|(name, value)| response.get(name).is_some_and(|response| holds(response, value))),
        (Value::Array(response), Value::Array(expected)) => {
            response.len() == expected.len()
                && response
                    .iter()
                    .zip(expected)
                    .all(|(response, expected)| holds(response, expected))
        }
        _ => response == expected,
    }
}

/// Returns the directories of the releases that have a sample, which are at least `count`.
fn releases_with(sample: &str, count: usize) -> Vec<PathBuf> {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released");
    let all = fs::read_dir(released).expect("samples are there").flatten().map(|it| it.path());
    let releases: Vec<PathBuf> = all.filter(|it| it.join(sample).is_file()).collect();
    assert!(releases.len() >= count, "only {releases:?} have {sample}");
    releases
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("it is there")).expect("JSON")
}

fn get(program: &Program, name: &str) -> Value {
    let response = program.request("GET", &format!("/api/v2/{name}"), b"").expect("a response");
    serde_json::from_slice(&response.body).expect("JSON")
}

fn data_of_released_versions_loads_completely(executable: &Path) {
    for end in ["clean", "crashed"] {
        let sample = format!("{end}.tar.gz");
        // Each server is watched for a while, so they all run at once.
        let servers = releases_with(&sample, 11).into_iter().map(|release| {
            let (sample, recorded) = (release.join(&sample), release.join(format!("{end}.json")));
            (open(executable, &sample, &recorded), sample)
        });
        let servers = Vec::from_iter(servers);
        thread::sleep(SPAN);
        for ((program, _directory), sample) in &servers {
            assert_nothing_was_sent(program, sample);
        }
    }
}

#[test]
fn a_released_bundle_exports_the_same_history() {
    for release in releases_with("sample.campana", 10) {
        let expected = events(&fs::read(release.join("history.jsonl")).expect("it is there"));
        assert_exports(&release, "--history=sample.campana", &expected);
    }
}

fn events(lines: &[u8]) -> Value {
    let values = serde_json::Deserializer::from_slice(lines).into_iter::<Value>();
    values.map(|value| value.expect("JSON")).collect()
}

fn assert_exports(directory: &Path, source: &str, expected: &Value) {
    let time = |event: &Value| parse_rfc3339(event["at"].as_str().expect("a string"));
    let times = expected.as_array().expect("a list").iter().map(|it| time(it).expect("a time").at);
    let recorded_at = times.max().expect("an event");
    let day = Duration::from_secs(86_400);
    let [since, until] = [recorded_at - day, recorded_at + day].map(utc_millis);
    let shim = clock_just_after(recorded_at);
    let mut command = Ctl::new(directory).command(&["history", "export", source]);
    command.envs(shim.variables()).args([format!("--since={since}"), format!("--until={until}")]);
    let exported = events(Output::of(&mut command).success().as_bytes());
    assert!(holds(&exported, expected), "{exported:#}");
}

#[test]
fn the_api_keeps_its_released_operations_and_fields() {
    let current = api_items(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../core/web/src/api"));
    for release in releases_with("openapi.yaml", 8) {
        let released = api_items(&release);
        assert!(released.contains("/paths//whoami/get/responses/200"), "{released:#?}");
        assert_eq!(Vec::from_iter(released.difference(&current)), [""; 0]);
    }
}

/// Returns the path of every key, parameter and listed value in a directory's OpenAPI file.
fn api_items(directory: &Path) -> BTreeSet<String> {
    fn collect(node: &Node, path: &str, items: &mut BTreeSet<String>) {
        items.insert(path.to_owned());
        for (key, value) in node.entries() {
            collect(value, &format!("{path}/{}", key.text().expect("a text")), items);
        }
        if let campana_yaml::Value::List(list) = &node.value {
            for item in list {
                let is_name = |it: &&(Node, Node)| matches!(it.0.text(), Some("name" | "$ref"));
                let name = item.entries().iter().find(is_name).map_or(item, |it| &it.1);
                collect(item, &format!("{path}/{}", name.text().unwrap_or_default()), items);
            }
        }
    }
    let text = fs::read_to_string(directory.join("openapi.yaml")).expect("it is there");
    let mut items = BTreeSet::new();
    collect(&campana_yaml::load(&text).expect("YAML").expect("a document"), "", &mut items);
    items
}

const WITH_EXTENSIONS: [&str; 2] =
    ["--config.file=config.yml", "--config.extensions-file=extensions.yml"];

fn released_on_call_records_load_completely(executable: &Path) {
    for release in releases_with("on-call.tar.gz", 9) {
        let sample = release.join("on-call.tar.gz");
        let (program, directory) = start(executable, &sample, &WITH_EXTENSIONS);
        let recorded = read_json(&release.join("on-call.json"));
        for name in ["acknowledgements", "heartbeats"] {
            let response = get(&program, name);
            assert!(holds(&response, &recorded[name]), "{}: {response:#}", sample.display());
        }
        // If the escalation's count were lost, it would start again, and send its step this late.
        let extensions = read_json(&directory.path().join("extensions.yml"));
        let after = extensions["escalations"][0]["steps"][0]["after"].as_str().expect("a step");
        thread::sleep(Duration::from_secs(after.trim_end_matches('s').parse().expect("seconds")));
        assert_nothing_is_sent(&program, &sample);
    }
}

/// The sample has an override, an alert that has paged its person, and a failed heartbeat.
fn released_overrides_load_completely(executable: &Path) {
    for release in releases_with("schedules.tar.gz", 8) {
        let sample = release.join("schedules.tar.gz");
        let (program, _directory) = start(executable, &sample, &WITH_EXTENSIONS);
        let recorded = read_json(&release.join("schedules.json"));
        let overrides = get(&program, "overrides");
        assert!(holds(&overrides, &recorded["overrides"]), "{overrides:#}");
        assert_nothing_is_sent(&program, &sample);
        let alerts = get(&program, "alerts");
        let alerts = alerts.as_array().expect("a list").iter();
        let mut names: Vec<&str> =
            alerts.filter_map(|it| it["labels"]["alertname"].as_str()).collect();
        names.sort_unstable();
        assert_eq!(Value::from(names), recorded["alerts"]);
    }
}

/// The sample has changed annotations and configurations, and an alert that was escalated by hand.
fn released_deltas_load_completely(executable: &Path) {
    for release in releases_with("deltas.tar.gz", 7) {
        let sample = release.join("deltas.tar.gz");
        let recorded = read_json(&release.join("deltas.json"));
        assert_exports(unpack(&sample).path(), "--history=data", &recorded["history"]);
        let (program, _directory) = start(executable, &sample, &WITH_EXTENSIONS);
        assert_nothing_is_sent(&program, &sample);
        let alerts = get(&program, "alerts");
        let texts = alerts.as_array().expect("a list").iter().map(|it| {
            (it["fingerprint"].as_str().expect("a string"), it["annotations"]["text"].clone())
        });
        assert_eq!(Value::from_iter(texts), recorded["alerts"]);
    }
}

/// The sample has an old page of the alert `Short` for a webhook, the alert `Down` for which the
/// receiver `network` was paged by hand, and two failed senders of a heartbeat.
fn released_old_pages_responders_and_senders_load_completely(executable: &Path) {
    for release in releases_with("teams.tar.gz", 2) {
        let sample = release.join("teams.tar.gz");
        let directory = unpack(&sample);
        let proxy = proxy_webhooks(directory.path());
        let program = start_in(executable, directory.path(), &WITH_EXTENSIONS);
        assert_only_short_is_sent(&program, &proxy, &sample);

        let alerts = get(&program, "alerts");
        let alerts = alerts.as_array().expect("a list");
        let pages = alerts.iter().filter(|alert| alert["labels"]["campana_page"].is_string());
        let pages = pages.map(|page| json!([page["labels"]["alertname"], page["receivers"]]));
        assert_eq!(Value::from_iter(pages), json!([["Down", [{"name": "network"}]]]));
        // The responder of 0.7.0 was not an alert, so that release has recorded no labels for it.
        let is_recorded = |alert: &&Value| {
            !release.ends_with("8eb49b4e") || alert["labels"]["campana_page"].is_null()
        };
        let label_sets = alerts.iter().filter(is_recorded).map(|alert| pairs(&alert["labels"]));
        assert_same_elements(label_sets, &read_json(&release.join("teams.json")));

        let end_of_alert = utc_millis(last_write(unpack(&sample).path()));
        let resolution = json!([{"labels": {"alertname": "Down"}, "endsAt": end_of_alert}]);
        let response = program.request("POST", "/api/v2/alerts", resolution.to_string().as_bytes());
        assert_eq!(response.expect("a response").status, 200);
        program.wait_lines(&["msg=notification", "receiver=network", "status=resolved"]);
    }
}

/// The sample has an open and an answered page by hand, a job's failure with its output, a pending
/// page of the resolved alert `Short`, and a contact list whose third entry is due in 30 minutes.
fn released_pages_and_contact_lists_load_completely(executable: &Path) {
    for release in releases_with("pages.tar.gz", 1) {
        let sample = release.join("pages.tar.gz");
        let recorded = read_json(&release.join("pages.json"));
        let directory = unpack(&sample);
        let recorded_at = last_write(directory.path());
        let proxy = proxy_webhooks(directory.path());
        let mut program = start_in(executable, directory.path(), &WITH_EXTENSIONS);
        assert_only_short_is_sent(&program, &proxy, &sample);

        let alerts = get(&program, "alerts");
        let alerts = (alerts.as_array().expect("a list").iter())
            .map(|alert| json!([pairs(&alert["labels"]), pairs(&alert["annotations"])]));
        assert_same_elements(alerts, &recorded["alerts"]);
        let acknowledgements = get(&program, "acknowledgements");
        assert_eq!(recorded["acknowledged"], acknowledgements.as_array().expect("a list").len());
        assert_eq!(program.stop(), Ok(0));

        let third_entry_due = recorded_at + Duration::from_mins(30);
        let mut program = start_at(third_entry_due, executable, directory.path(), &WITH_EXTENSIONS);
        let third_entry = program.wait_lines(&["msg=notification", "receiver=ann/call"]);
        thread::sleep(SPAN);
        assert_eq!(program.stop(), Ok(0));
        let mut notifications = program.log();
        notifications.retain(|line| line.contains("msg=notification"));
        assert_eq!(notifications, third_entry[..1]);
        assert_eq!(proxy.received().len(), 2);
    }
}

/// Sends the webhooks of an unpacked sample to a proxy on a free port, so that their recorded URLs
/// stay as they are.
fn proxy_webhooks(directory: &Path) -> mock::Server {
    let proxy = mock::Server::start(Tls::None, |_| mock::response("200 OK", "", ""));
    let config_file = directory.join("config.yml");
    let mut config = read_json(&config_file);
    config["global"] = json!({"http_config": {"proxy_url": format!("http://{}", proxy.address())}});
    fs::write(config_file, config.to_string()).expect("the directory is writable");
    proxy
}

/// Asserts that the webhook gets the page of the resolved alert `Short`, and then its resolution.
fn assert_only_short_is_sent(program: &Program, proxy: &mock::Server, sample: &Path) {
    let end = Instant::now() + Duration::from_secs(30);
    while proxy.received().len() < 2 {
        assert!(Instant::now() < end, "the page is lost: {:#?}", program.log());
        thread::sleep(Duration::from_millis(20));
    }
    assert_nothing_is_sent(program, sample);
    let summarize = |request: &mock::Received| {
        let body: Value = serde_json::from_str(&request.body).expect("JSON");
        json!([body["status"], body["commonLabels"]["alertname"]])
    };
    let summaries = Value::from_iter(proxy.received().iter().map(summarize));
    assert_eq!(summaries, json!([["firing", "Short"], ["resolved", "Short"]]));
}

/// Returns labels or annotations as the samples list them: as pairs, sorted by name.
fn pairs(object: &Value) -> Value {
    json!(Vec::from_iter(BTreeMap::from_iter(object.as_object().expect("an object"))))
}

/// Asserts that a recorded list has the same elements, in any order.
#[track_caller]
fn assert_same_elements(found: impl Iterator<Item = Value>, recorded: &Value) {
    let mut found = Vec::from_iter(found);
    let mut recorded = recorded.as_array().expect("a list").clone();
    found.sort_by_key(Value::to_string);
    recorded.sort_by_key(Value::to_string);
    assert_eq!(found, recorded);
}

#[test]
fn a_released_escalation_to_a_receiver_is_shown_and_replayed() {
    for release in releases_with("teams.tar.gz", 2) {
        // Since 0.8.0, the same request is recorded as a page by hand.
        let words = match release.ends_with("8eb49b4e") {
            true => ["escalated", "to network by"],
            false => ["page", "created: to network for Down by"],
        };
        let directory = unpack(&release.join("teams.tar.gz"));
        let shim = clock_just_after(last_write(directory.path()));
        let run = |name: &str| {
            let mut command = Ctl::new(directory.path()).command(&[name, "--history=data"]);
            Output::of(command.envs(shim.variables()))
        };
        let shown = run("history").success();
        let is_escalation = |line: &str| words.iter().all(|word| line.contains(word));
        assert!(shown.lines().any(is_escalation), "{shown}");
        let Output { code, out, err } = run("replay");
        assert!(code <= 1 && out.contains("identical in the replay"), "{out}{err}");
    }
}

fn unpack(sample: &Path) -> tempfile::TempDir {
    let directory = campana_tests::tempdir();
    let mut unpack = Command::new("tar");
    unpack.arg("-xzf").arg(sample).arg("-C").arg(directory.path());
    assert!(unpack.status().expect("there is tar").success());
    directory
}

/// Returns the time of the last write to an unpacked sample's data, which tar has preserved.
fn last_write(directory: &Path) -> Timestamp {
    let files = fs::read_dir(directory.join("data")).expect("a data directory").flatten();
    let seconds = files.map(|it| it.metadata().expect("it is there").mtime()).max();
    Timestamp::from_parts(seconds.expect("a file"), 0)
}

/// Returns a shim whose wall clock starts in the second after `time`.
pub(crate) fn clock_just_after(time: Timestamp) -> Shim {
    let shim = Shim::new().expect("a shim");
    shim.step_clock(time.parts().0 + 1 - clock::wall().parts().0);
    shim
}

fn start(executable: &Path, sample: &Path, flags: &[&str]) -> (Program, tempfile::TempDir) {
    let directory = unpack(sample);
    (start_in(executable, directory.path(), flags), directory)
}

/// Starts a server on an unpacked sample.
fn start_in(executable: &Path, directory: &Path, flags: &[&str]) -> Program {
    start_at(last_write(directory), executable, directory, flags)
}

fn start_at(time: Timestamp, executable: &Path, directory: &Path, flags: &[&str]) -> Program {
    // The server maps the shim's control file at startup, so its clock outlives `shim`.
    let shim = clock_just_after(time);
    let launcher = shim.apply(Launcher::new(executable, directory), directory).flags(flags);
    launcher.flags(["--data.retention=876000h", "--dispatch.warm-up=0s"]).start()
}

/// Starts a server on a sample, and compares its alerts, silences and metrics with the record.
fn open(executable: &Path, sample: &Path, recorded: &Path) -> (Program, tempfile::TempDir) {
    let (program, directory) = start(executable, sample, &["--config.file=c.yml"]);
    let recorded = read_json(recorded);
    for (name, id) in [("alerts", "fingerprint"), ("silences", "id")] {
        let mut response = get(&program, name);
        let mut expected = recorded[name].clone();
        for list in [&mut response, &mut expected] {
            let list = list.as_array_mut().expect("a list");
            list.sort_by_key(|entry| entry[id].to_string());
        }
        assert!(holds(&response, &expected), "{}: {response:#}", sample.display());
    }
    // `alertmanager_http_response_size_bytes` has no series until a request outside the API.
    program.request("GET", "/metrics", b"").expect("a response");
    let metrics = program.request("GET", "/metrics", b"").expect("a response").body;
    let metrics = String::from_utf8_lossy(&metrics);
    let read = |release: &PathBuf| fs::read_to_string(release.join("metrics")).expect("text");
    let released: String = releases_with("metrics", 10).iter().map(read).collect();
    for name in released.lines() {
        assert!(metrics.contains(&format!("# TYPE {name} ")), "the metric {name} is missing");
    }
    (program, directory)
}

fn assert_nothing_is_sent(program: &Program, sample: &Path) {
    thread::sleep(SPAN);
    assert_nothing_was_sent(program, sample);
}

fn assert_nothing_was_sent(program: &Program, sample: &Path) {
    let notified = program.log().into_iter().find(|line| line.contains("msg=notification"));
    assert_eq!(notified, None, "{}: a duplicate was sent", sample.display());
}
