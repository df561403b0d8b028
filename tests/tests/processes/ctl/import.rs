//! Silence import: in batches if the server supports it, and one by one otherwise.

use std::{collections::BTreeSet, fs, path::Path};

use campana_tests::drivers::{Program, built_program, tool};
use serde_json::{Value, json};

use super::Workdir;

const COUNT: usize = 1100;

/// Returns a silence in the export format.
fn silence(id: &str, name: &str, ends_at: &str) -> Value {
    json!({
        "id": id, "comment": "a file's <own>", "createdBy": "me",
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": ends_at, "updatedAt": "2020-01-01T00:00:00Z",
        "matchers": [{"name": "alertname", "value": name, "isRegex": false, "isEqual": true}],
        "status": {"state": "active"},
    })
}

fn known(server: &Program) -> Vec<Value> {
    let response = server.request("GET", "/api/v2/silences", b"").expect("a response");
    serde_json::from_slice(&response.body).expect("JSON")
}

/// Imports a file with one expired silence, and then imports the server's own export.
fn imports(executable: &Path) {
    let workdir = Workdir::new();
    let start = || workdir.serve(executable, "tree.yml");
    let mut server = start();
    let run = |server: &Program, args: &[&str], input: &str| {
        let url = format!("--alertmanager.url={}", server.url());
        let args = [&[url.as_str(), "--no-version-check", "silence"], args].concat();
        workdir.run(&built_program("campanactl"), &args, input)
    };
    let far = "2099-01-01T00:00:00Z";
    let mut all: Vec<Value> = (0..COUNT)
        .map(|n| silence(&format!("00000000-0000-4000-8000-{n:012}"), &format!("A{n}"), far))
        .collect();
    all[1034] = silence("ended", "Old", "2020-01-02T00:00:00Z");
    let result = run(&server, &["import"], &Value::from(all).to_string());
    assert_eq!(result.code, 1);
    let lines: Vec<&str> = result.err.lines().collect();
    let [ended, tally] = lines[..] else { panic!("{}", result.err) };
    assert!(ended.starts_with("Error adding silence id='ended': "), "{ended}");
    assert!(ended.contains("end time can't be in the past"), "{ended}");
    assert!(tally.ends_with("couldn't import 1 out of 1100 silences"), "{tally}");
    let ids: BTreeSet<&str> = result.out.lines().collect();
    assert_eq!((ids.len(), result.out.lines().count()), (COUNT - 1, COUNT - 1));
    let silences = known(&server);
    let names = silences.iter().map(|silence| silence["id"].as_str().expect("an id"));
    assert_eq!(names.collect::<BTreeSet<_>>(), ids);

    // Acknowledged silences are on disk, and importing one with its id creates no duplicate.
    server.kill();
    let mut server = start();
    assert_eq!(known(&server), silences);
    let exported = run(&server, &["query", "-o", "json"], "").out;
    let result = run(&server, &["import"], &exported);
    assert!(result.code == 0 && result.err.is_empty(), "{}", result.err);
    assert_eq!(result.out.lines().collect::<BTreeSet<_>>(), ids);
    assert_eq!(known(&server).len(), COUNT - 1);
    let result = run(&server, &["import", "--force", "--worker=1"], &exported);
    assert_eq!(result.out.lines().filter(|id| ids.contains(id)).count(), 0);
    assert_eq!(known(&server).len(), 2 * (COUNT - 1));
    assert_eq!(server.stop(), Ok(0));
}

#[test]
fn campana_imports_a_file() {
    imports(&built_program("campana"));
}

#[test]
fn campana_std_imports_a_file() {
    imports(&built_program("campana-std"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_imports_a_file() {
    imports_one_by_one(&tool("alertmanager"));
}

/// Imports into a server that accepts only one silence per request.
fn imports_one_by_one(executable: &Path) {
    let workdir = Workdir::new();
    let server = workdir.serve(executable, "tree.yml");
    let file = workdir.directory.path().join("silences.json");
    let far = "2099-01-01T00:00:00Z";
    let id = "00000000-0000-4000-8000-000000000000";
    let list = json!([
        silence(id, "A", far),
        silence("", "B", far),
        silence("", "C", "2020-01-02T00:00:00Z"),
    ]);
    fs::write(&file, list.to_string()).expect("the directory is writable");
    let url = format!("--alertmanager.url={}", server.url());
    let file = file.to_str().expect("UTF-8");
    let result = workdir.ours(&[&url, "--no-version-check", "silence", "import", file]);
    assert!(result.code == 1 && result.err.contains("couldn't import 1 out of 3"), "{result:?}");
    assert_eq!((result.out.lines().count(), known(&server).len()), (2, 2));
}
