//! The event recorder on real sockets and files. Both servers and Alertmanager run one scenario,
//! and their events are compared with Alertmanager's recording of it.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{Stamp, Timestamp, rfc3339::write_seconds};
use campana_tests::{
    drivers::{Launcher, Program, tool},
    scenario::Behaviour,
    sink::Sink,
};
use serde_json::{Value, json};

/// What Alertmanager 0.33.1 recorded.
const REAL: &str = include_str!("../../../core/testdata/events.jsonl");

/// The timeout for any step on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The configuration of the recording, without outputs. Its receivers are at [`NOBODY`].
const SCENARIO_CONFIG: &str = include_str!("../../../core/testdata/events.yml");
const NOBODY: &str = "http://127.0.0.1:1/";
const FILE: &str = "  file_outputs: [{path: events.jsonl}]\n";

campana_tests::on_both! {
    events_match_the_alertmanager_recording,
    a_rotated_file_is_reopened,
    writes_to_standard_output,
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_matches_its_recording() {
    let executable = tool("alertmanager");
    events_match_the_alertmanager_recording(&executable);
}

fn launcher(executable: &Path, directory: &Path) -> Launcher {
    Launcher::new(executable, directory).exact_timing().flags(["--enable-feature=event-recorder"])
}

fn time(seconds: i64) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_secs();
    let mut out = String::new();
    let at = Timestamp::from_parts(now.cast_signed() + seconds, 0);
    write_seconds(&mut out, Stamp::utc(at));
    out
}

fn send(program: &Program, path: &str, body: &Value) -> Value {
    let response = program.request("POST", path, body.to_string().as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{}", response.text());
    serde_json::from_slice(&response.body).unwrap_or_default()
}

fn silence(program: &Program, id: Option<&str>, by: &str, comment: &str, since: &str) -> String {
    let body = json!({
        "id": id, "startsAt": since, "endsAt": time(7200), "createdBy": by, "comment": comment,
        "matchers": [
            {"name": "alertname", "value": "Sil", "isRegex": false, "isEqual": true},
            {"name": "x", "value": "y.*", "isRegex": true, "isEqual": false},
        ],
    });
    send(program, "/api/v2/silences", &body)["silenceID"].as_str().expect("an id").into()
}

/// Waits until `text` occurs `count` times in the output of `read`.
pub(crate) fn wait(mut read: impl FnMut() -> String, text: &str, count: usize) {
    let began = Instant::now();
    while read().matches(text).count() < count {
        assert!(began.elapsed() < TIMEOUT, "{count} times {text} in:\n{}", read());
        thread::sleep(Duration::from_millis(20));
    }
}

/// Runs the recorded scenario; `events` returns the events recorded so far.
fn play(program: &Program, events: impl Fn() -> String) {
    let id = silence(program, None, "me", "c", &time(0));
    let source = json!({"alertname": "A", "severity": "critical", "i": "1"});
    let alerts = json!([
        {"labels": source, "annotations": {"summary": "s"}, "generatorURL": "http://g/"},
        {"labels": {"alertname": "A", "severity": "warning", "i": "2"}},
        {"labels": {"alertname": "Sil"}},
        {"labels": {"alertname": "T", "team": "x", "sev": "a"}},
    ]);
    send(program, "/api/v2/alerts", &alerts);
    wait(&events, "\"notification\":", 2);
    wait(&events, "\"silenceMutedAlert\":", 1);
    let end = json!([{"labels": source, "startsAt": time(-60), "endsAt": time(0)}]);
    send(program, "/api/v2/alerts", &end);
    silence(program, Some(&id), "me2", "c2", &time(-5));
    wait(&events, "\"alertResolved\":", 1);
    wait(&events, "\"createdBy\":\"me2\"", 2);
}

/// Masks the strings that vary between runs: times, random ids and build information. The result is
/// a set, because how often each alert of a group is muted depends on timing.
fn normal(lines: &str) -> BTreeSet<String> {
    let line = |line: &str| {
        let mut event: Value = serde_json::from_str(line).expect("JSON");
        normalise(&mut event);
        event.to_string()
    };
    lines.lines().map(line).collect()
}

pub(crate) fn normalise(value: &mut Value) {
    match value {
        Value::Array(list) => list.iter_mut().for_each(normalise),
        Value::Object(members) => members.iter_mut().for_each(|(key, value)| match value {
            Value::String(text) => {
                let is_built = ["version", "buildContext", "instance", "flushId"].contains(&&**key);
                let is_time = text.starts_with("20") && text.ends_with('Z');
                if is_built || is_time || (text.len() == 36 && text.matches('-').count() == 4) {
                    *text = "*".into();
                }
            }
            value => normalise(value),
        }),
        _ => {}
    }
}

fn events_match_the_alertmanager_recording(executable: &Path) {
    let directory = campana_tests::tempdir();
    let sink = Sink::open().expect("a port");
    let events = Sink::open().expect("a port");
    let config = SCENARIO_CONFIG.replace(NOBODY, &sink.url());
    let url = events.url();
    let posts = format!("  webhook_outputs: [{{url: '{url}', retry_backoff: 100ms}}]\n");
    fs::write(directory.path().join("config.yml"), config + FILE + &posts).expect("written");
    let file = directory.path().join("events.jsonl");
    let mut program = launcher(executable, directory.path()).start();
    let read = || fs::read_to_string(&file).unwrap_or_default();
    wait(read, "alertmanagerStartupEvent", 1);
    // A failed post is retried.
    events.behave(Behaviour::Responds(500));
    play(&program, read);
    events.behave(Behaviour::Responds(200));
    wait(|| String::from_utf8_lossy(&bodies(&events)).into_owned(), "\"alertResolved\":", 1);
    let metrics = || program.request("GET", "/metrics", b"").expect("a response").text();
    let count = format!(
        "alertmanager_events_recorded_total{{event_type=\"alert_created\",\
         output=\"file:{}\",result=\"success\"}} 4\n",
        file.display()
    );
    wait(metrics, &count, 1);
    assert_eq!(program.stop().expect("it ends"), 0);
    let recorded = read();
    assert!(recorded.ends_with('\n'));
    let found = normal(&recorded);
    let expected = normal(REAL);
    let missing: Vec<_> = expected.difference(&found).collect();
    let more: Vec<_> = found.difference(&expected).collect();
    assert!(missing.is_empty() && more.is_empty(), "missing {missing:#?}\nmore {more:#?}");
    let posted = String::from_utf8_lossy(&bodies(&events)).into_owned();
    assert!(posted.contains("alertmanagerShutdownEvent"), "the end waits for posts");
    assert!(events.received().iter().any(|it| it.status == 500));
}

fn bodies(sink: &Sink) -> Vec<u8> {
    let mut all = Vec::new();
    for received in sink.received() {
        let event: Value = serde_json::from_slice(&received.body).expect("one event a post");
        assert!(event["data"].is_object());
        all.extend_from_slice(&received.body);
        all.push(b'\n');
    }
    all
}

fn a_rotated_file_is_reopened(executable: &Path) {
    let directory = campana_tests::tempdir();
    fs::write(directory.path().join("config.yml"), format!("{SCENARIO_CONFIG}{FILE}"))
        .expect("written");
    let file = directory.path().join("events.jsonl");
    let old = directory.path().join("old");
    let mut program = launcher(executable, directory.path()).start();
    let read = || fs::read_to_string(&file).unwrap_or_default();
    wait(read, "alertmanagerStartupEvent", 1);
    fs::rename(&file, &old).expect("moved");
    silence(&program, None, "me", "c", &time(0));
    wait(read, "silenceCreated", 1);
    assert_eq!(fs::read_to_string(&old).expect("it is there").lines().count(), 1);
    // A directory in the file's place is reported, and writing resumes once it is removed.
    fs::remove_file(&file).expect("removed");
    fs::create_dir(&file).expect("made");
    silence(&program, None, "me", "c", &time(0));
    assert!(program.wait_log("Failed to write events", TIMEOUT));
    fs::remove_dir(&file).expect("removed");
    silence(&program, None, "me3", "c", &time(0));
    wait(read, "me3", 1);
    assert_eq!(program.stop().expect("it ends"), 0);
    assert!(read().contains("alertmanagerShutdownEvent"));
}

fn writes_to_standard_output(executable: &Path) {
    let directory = campana_tests::tempdir();
    let config = format!("{SCENARIO_CONFIG}  stdout_outputs: [{{}}]\n");
    fs::write(directory.path().join("config.yml"), config).expect("written");
    let out = directory.path().join("out");
    let mut program = launcher(executable, directory.path()).script("exec \"$@\" >out").start();
    silence(&program, None, "me", "c", &time(0));
    wait(|| fs::read_to_string(&out).unwrap_or_default(), "silenceCreated", 1);
    assert_eq!(program.stop().expect("it ends"), 0);
    assert_eq!(fs::read_to_string(&out).expect("it is there").lines().count(), 3);
}
