//! Acknowledgements on both servers, as `campanactl ack` makes them.

use std::{fs, path::Path, time::Duration};

use campana_tests::drivers::{Ctl, Launcher, Program};
use serde_json::Value;

campana_tests::on_both! {
    an_acknowledgement_survives_a_kill_and_is_expired,
}

const CONFIG: &str = "
route: {receiver: chat, group_wait: 0s}
receivers: [{name: chat, log_configs: [{}]}, {name: phone, log_configs: [{}]}]
";
const EXTENSIONS: &str = "escalations: [{receiver: chat, steps: [{after: 1s, receiver: phone}]}]";

fn an_acknowledgement_survives_a_kill_and_is_expired(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    fs::write(home.join("e.yml"), EXTENSIONS).expect("the directory is writable");
    let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
    let launcher = Launcher::new(executable, home).config(CONFIG).flags(flags);
    let client = |server: &Program| Ctl::new(home).server(&server.url());
    let get = |server: &Program, path| server.request("GET", path, b"").expect("a response").text();

    let mut server = launcher.start();
    client(&server).run(&["alert", "add", "DiskFull", "team=db"]).success();
    assert!(
        server.wait_log("Escalation step delivered", Duration::from_secs(60)),
        "{:?}",
        server.log()
    );
    let metrics = get(&server, "/metrics");
    assert!(
        metrics.contains("campana_escalation_steps_delivered_total{receiver_name=\"phone\"} 1\n")
    );
    for (words, reason) in [
        (&["ack", "add", "Other", "-c", "x"][..], "no firing alert matches"),
        (&["ack", "add", "DiskFull"], "comment required"),
        (&["ack", "add", "DiskFull", "-c", "x", "-d", "5d"], "at most 4d"),
        (&["ack", "expire", "00000000-0000-4000-8000-000000000000"], "does not exist"),
    ] {
        let error = client(&server).run(words).failure();
        assert!(error.contains(reason), "{error}");
    }
    let comment = "--comment=on\nit \x1b[2J";
    let add = ["ack", "add", "DiskFull", "team=db", "--author=ann", comment, "--duration=2h"];
    let id = client(&server).run(&add).success();
    server.kill();

    let server = launcher.start();
    let run = |words: &[&str]| client(&server).run(words).success();
    assert_eq!(run(&["ack", "query", "-q", "team=db"]), id);
    assert_eq!(run(&["ack", "query", "-q", "--created-by=ben"]), "");
    let table = run(&["ack"]);
    let row: Vec<_> = table
        .lines()
        .skip(1)
        .flat_map(|it| it.split("  "))
        .map(str::trim)
        .filter(|it| !it.is_empty())
        .collect();
    assert_eq!(row[..3], [id.trim(), "alertname=\"DiskFull\" team=\"db\"", "1"], "{table}");
    assert_eq!(row[4..], ["ann", "on␣it ␣[2J"], "{table}");
    let listed: Value = serde_json::from_str(&run(&["ack", "query", "-o", "json"])).expect("JSON");
    assert_eq!(listed[0]["comment"], "on\nit \x1b[2J");
    let fingerprint = listed[0]["alerts"][0].as_str().expect("it covers the alert");
    assert!(run(&["ack", "query", "-o", "extended"]).contains(fingerprint));
    assert_eq!(run(&["silence", "query", "-q"]), "");
    // The records are notification log entries, but no notifications.
    for path in ["/metrics", "/api/v2/history/report", "/api/v2/history", "/history", "/status"] {
        let text = get(&server, path);
        assert!(!text.contains("campana/ack") && !text.contains("campana/esc"), "{path}: {text}");
    }

    run(&["ack", "expire", id.trim()]);
    assert_eq!(run(&["ack", "query", "-q"]), "");
    assert_eq!(run(&["ack", "query", "-q", "--expired"]), id);
}
