//! Data written by released versions loads completely and causes no duplicate notifications.

use std::{fs, path::Path, process::Command, thread, time::Duration};

use campana_tests::drivers::{Ctl, Launcher, Output, Program};
use serde_json::Value;

campana_tests::on_both! {
    data_of_released_versions_loads_completely,
    released_on_call_records_load_completely,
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

fn data_of_released_versions_loads_completely(executable: &Path) {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released");
    let mut checked = 0;
    for version in fs::read_dir(&released).expect("samples are there").flatten() {
        for end in ["clean", "crashed"] {
            let sample = version.path().join(format!("{end}.tar.gz"));
            if sample.is_file() {
                checked += 1;
                open(executable, &sample, &version.path().join(format!("{end}.json")));
            }
        }
    }
    assert!(checked >= 6, "samples are missing");
}

#[test]
fn a_released_bundle_exports_the_same_history() {
    ["9b38a3d", "a01af93"].into_iter().for_each(export);
}

fn export(release: &str) {
    let release = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released").join(release);
    let mut command =
        Ctl::new(&release).command(&["history", "export", "--history=sample.campana"]);
    command.env_clear().args(["--since=2026-01-01T00:00:00Z", "--until=2027-01-01T00:00:00Z"]);
    let events = |text: &[u8]| -> Value {
        let values = serde_json::Deserializer::from_slice(text).into_iter::<Value>();
        values.map(|value| value.expect("JSON")).collect()
    };
    let expected = events(&fs::read(release.join("history.jsonl")).expect("it is there"));
    let exported = events(Output::of(&mut command).success().as_bytes());
    assert!(holds(&exported, &expected), "{exported:#}");
}

fn released_on_call_records_load_completely(executable: &Path) {
    let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/released/a01af93/on-call.tar.gz");
    let flags = ["--config.file=config.yml", "--config.extensions-file=extensions.yml"];
    let (program, _directory) = start(executable, &sample, &flags);
    let recorded: Value =
        serde_json::from_str(include_str!("../../data/released/a01af93/on-call.json"))
            .expect("JSON");
    for name in ["acknowledgements", "heartbeats"] {
        let response = program.request("GET", &format!("/api/v2/{name}"), b"").expect("a response");
        let response: Value = serde_json::from_slice(&response.body).expect("JSON");
        assert!(holds(&response, &recorded[name]), "{response:#}");
    }
}

fn start(executable: &Path, sample: &Path, flags: &[&str]) -> (Program, tempfile::TempDir) {
    let directory = tempfile::tempdir().expect("a directory");
    let mut unpack = Command::new("tar");
    unpack.arg("-xzf").arg(sample).arg("-C").arg(directory.path());
    assert!(unpack.status().expect("there is tar").success());
    let launcher = Launcher::new(executable, &directory).flags(flags);
    (launcher.flags(["--data.retention=876000h", "--dispatch.warm-up=0s"]).start(), directory)
}

fn open(executable: &Path, sample: &Path, recorded: &Path) {
    let (program, _directory) = start(executable, sample, &["--config.file=c.yml"]);
    let recorded: Value =
        serde_json::from_slice(&fs::read(recorded).expect("it is there")).expect("JSON");
    for (path, name, id) in
        [("/api/v2/alerts", "alerts", "fingerprint"), ("/api/v2/silences", "silences", "id")]
    {
        let response = program.request("GET", path, b"").expect("a response");
        let mut response: Value = serde_json::from_slice(&response.body).expect("JSON");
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
    let released = [
        include_str!("../../data/released/9b38a3d/metrics"),
        include_str!("../../data/released/a01af93/metrics"),
    ];
    for name in released.into_iter().flat_map(str::lines) {
        assert!(metrics.contains(&format!("# TYPE {name} ")), "the metric {name} is missing");
    }
    thread::sleep(SPAN);
    let notified = program.log().into_iter().find(|line| line.contains("msg=notification"));
    assert_eq!(notified, None, "{}: a duplicate was sent", sample.display());
}
