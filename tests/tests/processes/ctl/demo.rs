//! `campanactl demo`: its sample data, and the servers that it refuses.

use std::{fs, net::TcpListener, path::Path, thread, time::Duration};

use campana_config::default_text;
use campana_core::time::{Timestamp, rfc3339::parse_api};
use campana_tests::{
    drivers::{Launcher, Output, Program, built_program, tool},
    mock,
    sink::Sink,
};
use serde_json::{Value, json};

use super::{Workdir, server::serve_once};

campana_tests::on_both! {
    a_second_run_extends_the_demo_and_stop_spares_real_alerts,
    a_server_with_outputs_or_extensions_is_refused,
    a_server_with_live_or_unreachable_peers_is_refused,
}

fn a_second_run_extends_the_demo_and_stop_spares_real_alerts(executable: &Path) {
    let directory = campana_tests::tempdir();
    let server = Launcher::new(executable, &directory).gossip().start();
    let url = server.url();
    for name in ["BackupMissing", "HighErrorRate"] {
        ctl(&url, &["alert", "add", name]).success();
    }
    let out = ctl(&url, &["demo"]).success();
    assert!(out.contains("9 sample alerts") && out.contains(&format!(" {url}/\n")), "{out}");
    assert!(out.ends_with(&format!("campanactl demo --stop --alertmanager.url={url}\n")), "{out}");
    assert_eq!(get(&server, "schedules")[0]["name"], "demo");
    let incident = (0..300).find_map(|_| {
        thread::sleep(Duration::from_millis(100));
        get(&server, "history?kind=resolved")["events"][0]["fingerprint"].as_str().map(String::from)
    });
    let incident = incident.expect("history gets a resolved alert");
    let page = server.request("GET", &format!("/alerts/{incident}"), b"").expect("a response");
    for text in ["Escalated by demo", "(on call) was notified", "Acknowledged by demo", "Resolved"]
    {
        assert!(page.text().contains(text), "{text}: {}", page.text());
    }
    let first_end = time(&get(&server, "silences")[0]["endsAt"]);

    // The command knows the server's clock only to a second.
    thread::sleep(Duration::from_secs(3));
    assert_eq!(ctl(&url, &["demo"]).success(), out);
    let lists = ["alerts", "alerts?active=false", "silences", "acknowledgements?expired=true"];
    assert_eq!(counts(&server, lists), [11, 1, 1, 2]);
    let silence = &get(&server, "silences")[0];
    let end = time(&silence["endsAt"]);
    assert!(end > first_end);
    assert_eq!(end.since(time(&silence["updatedAt"])).as_secs().div_ceil(60), 60);
    let samples = "alerts?filter=source%3Dcampanactl-demo";
    let ends = get(&server, samples);
    let ends = ends.as_array().expect("a list").iter().map(|it| time(&it["endsAt"]));
    assert_eq!(Vec::from_iter(ends), [end; 9]);
    let covered = &get(&server, &format!("{samples}&filter=alertname%3DHighErrorRate"))[0];
    assert_eq!(get(&server, "acknowledgements")[0]["alerts"], json!([covered["fingerprint"]]));

    let active = ["alerts", "alerts?active=false", "acknowledgements"];
    for _ in 0..2 {
        ctl(&url, &["demo", "--stop"]).success();
        assert_eq!(counts(&server, active), [2, 0, 0]);
        assert_eq!(get(&server, "silences")[0]["status"]["state"], "expired");
    }
    ctl(&url, &["demo"]).success();
    assert_eq!(counts(&server, active), [11, 1, 1]);
}

fn a_server_with_outputs_or_extensions_is_refused(executable: &Path) {
    let sink = Sink::open().expect("a port");
    let url = sink.url();
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).flags(["--enable-feature=event-recorder"]);
    for addition in [
        format!("    webhook_configs: [{{url: '{url}'}}]\n"),
        format!("event_recorder: {{webhook_outputs: [{{url: '{url}'}}]}}\n"),
    ] {
        let server = launcher.clone().config(&format!("{}{addition}", default_text())).start();
        assert_refused(&server, "is not the built-in default");
    }
    let extensions = directory.path().join("extensions.yml");
    fs::write(&extensions, "{}").expect("the directory is writable");
    let launcher = launcher.config(default_text()).path("--config.extensions-file", &extensions);
    assert_refused(&launcher.start(), "has an extensions file");
}

fn a_server_with_live_or_unreachable_peers_is_refused(executable: &Path) {
    let directories = [(); 3].map(|()| campana_tests::tempdir());
    let [first, second, third] =
        directories.each_ref().map(|it| Launcher::new(executable, it).gossip());
    let first = first.start();
    let status = get(&first, "status");
    let address = status["cluster"]["peers"][0]["address"].as_str().expect("an address");
    let _second = second.flags([format!("--cluster.peer={address}")]).start();
    let joined = (0..300).any(|_| {
        thread::sleep(Duration::from_millis(100));
        get(&first, "status")["cluster"]["peers"][1].is_object()
    });
    assert!(joined);
    assert_refused(&first, "has cluster peers");

    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let peer = format!("--cluster.peer={}", silent.local_addr().expect("bound"));
    assert_refused(&third.flags([peer]).start(), "has cluster peers");
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_is_refused() {
    let workdir = Workdir::new();
    assert_refused(&workdir.serve(&tool("alertmanager"), "small.yml"), "is not campana");
}

#[test]
fn a_server_whose_status_is_unreadable_is_refused() {
    for (status, body, cause) in [
        ("403 Forbidden", "no", "[GET /status][403]"),
        ("200 OK", "<html>", "it is an HTML page"),
        ("200 OK", "{}", "missing field"),
    ] {
        let (url, received) = serve_once(mock::response(status, "", body));
        let Output { code, err, .. } = ctl(&url, &["demo"]);
        assert!(code == 1 && err.contains(cause) && err.contains("Nothing was changed"), "{err}");
        assert!(received.join().expect("a request").starts_with("GET /api/v2/status "));
    }
}

#[track_caller]
fn assert_refused(server: &Program, reason: &str) {
    for (args, fix) in [(&["demo"][..], "Start a server"), (&["demo", "--stop"], "silence add")] {
        let Output { code, err, .. } = ctl(&server.url(), args);
        assert!(code == 1 && err.contains(reason) && err.contains(fix), "{err}");
    }
    assert_eq!(counts(server, ["alerts", "silences"]), [0, 0]);
}

fn ctl(url: &str, args: &[&str]) -> Output {
    let url = format!("--alertmanager.url={url}");
    Workdir::new().run(&built_program("campanactl"), &[args, &[&url]].concat(), "")
}

fn get(server: &Program, path: &str) -> Value {
    let response = server.request("GET", &format!("/api/v2/{path}"), b"").expect("a response");
    serde_json::from_slice(&response.body).expect("JSON")
}

fn counts<const N: usize>(server: &Program, paths: [&str; N]) -> [usize; N] {
    paths.map(|path| get(server, path).as_array().expect("a list").len())
}

fn time(text: &Value) -> Timestamp {
    parse_api(text.as_str().expect("a string")).expect("a time").at
}
