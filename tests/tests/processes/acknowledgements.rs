//! Acknowledgements and manual escalations on both servers, as `campanactl` makes them.

use std::{fs, path::Path, time::Duration};

use campana_tests::drivers::{Ctl, Launcher, Program, built_program};
use serde_json::Value;

campana_tests::on_both! {
    an_acknowledgement_survives_a_kill_and_is_expired,
    a_manual_escalation_ends_the_acknowledgement_and_survives_a_kill,
    a_terminal_gets_subjects_and_no_control_characters_of_users,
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

fn a_manual_escalation_ends_the_acknowledgement_and_survives_a_kill(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let extensions = "
receivers: [{name: lead, log_configs: [{}]}]
escalations: [{receiver: chat, steps: [{after: 1h, receiver: phone}, {after: 2h, receiver: lead}]}]
";
    fs::write(home.join("e.yml"), extensions).expect("the directory is writable");
    let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
    let launcher = Launcher::new(executable, home).config(CONFIG).flags(flags);
    let run = |server: &Program, words: &[&str]| Ctl::new(home).server(&server.url()).run(words);
    let escalate = ["alert", "escalate", "DiskFull", "--author=ann", "--comment=help"];

    let mut server = launcher.start();
    assert!(run(&server, &escalate).failure().contains("no firing alert matches"));
    run(&server, &["alert", "add", "DiskFull"]).success();
    run(&server, &["ack", "add", "DiskFull", "--author=ann", "--comment=mine"]).success();
    let table = run(&server, &["alert", "query"]).success();
    assert!(table.contains("Acknowledged") && table.contains(" ann until "), "{table}");
    assert_eq!(run(&server, &escalate).success(), "Escalated 1 alert to phone.\n");
    assert!(server.wait_log("Escalation step delivered", Duration::from_secs(60)));
    server.kill();

    let server = launcher.start();
    assert!(!run(&server, &["alert", "query"]).success().contains("Acknowledged"));
    assert_eq!(run(&server, &escalate).success(), "Escalated 1 alert to lead.\n");
    assert!(run(&server, &escalate).failure().contains("have no next step"));
}

fn a_terminal_gets_subjects_and_no_control_characters_of_users(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let server = Launcher::new(executable, home).config(CONFIG).start();
    let (client, text) = (Ctl::new(home).server(&server.url()), "\x1b]0;title\x07");
    let (summary, comment) = (format!("--annotation=summary={text}"), format!("--comment={text}"));
    for pod in ["pod=web-1", "pod=web-2"] {
        client.run(&["alert", "add", "Crash", pod, "cluster=eu", &summary]).success();
    }
    client.run(&["ack", "add", "Crash", &format!("--author={text}"), &comment]).success();
    client.run(&["silence", "add", "Other", &comment]).success();
    let (program, url) = (built_program("campanactl"), server.url());
    let (program, url) = (program.display().to_string(), format!("--alertmanager.url={url}"));
    for setting in ["NO_COLOR=1", "TERM=dumb", "TERM=xterm"] {
        let run = |words: &[&str]| {
            let all = [&[setting, &program, &url], words].concat();
            Ctl::of(Path::new("env"), home).run_on_terminal(&all)
        };
        for list in ["alert", "silence", "ack"] {
            for format in ["simple", "extended"] {
                let out = run(&[list, "query", "-o", format]);
                assert!(out.contains("]0;title") && !out.contains('\x07'), "{setting}: {out:?}");
                assert!(!out.contains("\x1b]"), "{setting}: {out:?}");
            }
        }
        let out = run(&["alert", "query"]);
        assert!(out.contains("web-1") && out.contains("web-2") && !out.contains("eu"), "{out}");
    }
}
