//! Compares campana with the recordings of a running Alertmanager 0.35.1 in `tests/golden`.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use campana_core::time::rfc3339::parse_rfc3339;
use campana_sim_world::{Fleet, HostSpec};
use campana_tests::{
    drivers::{Launcher, Program},
    mock::{DISCONNECT, Server, Tls, response},
    sink::Sink,
};
use serde_json::{Value, json};

use crate::{
    conformance::evaluate,
    recorder::{normalise, wait},
    released::clock_just_after,
};

campana_tests::on_both! {
    its_data_files_are_imported,
    failures_have_its_reasons_in_metrics_and_logs,
}

fn golden(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden").join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(golden(name)).expect("a recording")
}

pub(crate) fn json_lines(name: &str) -> Vec<Value> {
    let all = Vec::from_iter(read(name).lines().map(|it| serde_json::from_str(it).expect("JSON")));
    assert!(!all.is_empty(), "{name}");
    all
}

fn get(program: &Program, path: &str) -> String {
    program.request("GET", path, b"").expect("a response").text()
}

#[test]
fn every_key_is_declared() {
    let sections = campana_config::sections();
    let is_declared = |path: &str| {
        let mut names = path.split('.').filter(|it| *it != "*").map(|it| it.trim_end_matches("[]"));
        let last = names.try_fold("configuration", |section, name| {
            // That type is either a string or this section.
            let section = if section == "jira_text" { "jira_field" } else { section };
            let keys = &sections.iter().find(|it| it.name == section)?.keys;
            keys.iter()
                .find(|it| it.name == name && !it.is_campana_only)?
                .type_name
                .rsplit(' ')
                .next()
        });
        last.is_some()
    };
    let text = read("server/config-keys.tsv");
    let paths = text.lines().map(|it| it.split_once('\t').expect("two columns").0);
    assert_eq!(Vec::from_iter(paths.filter(|it| !is_declared(it))), [""; 0]);
}

#[test]
fn every_file_that_it_loads_is_loaded() {
    for case in json_lines("server/config-verdicts.jsonl").iter().filter(|it| it["loads"] == true) {
        assert_eq!(evaluate(&json!({"op": "config", "yaml": case["yaml"]}))["ok"], true, "{case}");
    }
}

#[test]
fn the_rollback_check_has_its_verdict_on_every_file() {
    let of_server = json_lines("server/config-verdicts.jsonl").into_iter();
    let of_server =
        of_server.map(|it| (json!({"op": "config", "yaml": it["yaml"]}), it["loads"] == true));
    let of_loader = ["config", "config-corners", "config-server", "config-values"]
        .into_iter()
        .flat_map(|it| json_lines(&format!("{it}.jsonl")))
        .map(|it| (it["request"].clone(), it["response"]["ok"] == true));
    let differences = of_server.chain(of_loader).filter_map(|(mut request, loads)| {
        request["rollback"] = 35.into();
        // The check fails anyway for a file that campana refuses.
        let obstacles = evaluate(&request).get("obstacles")?.clone();
        ((obstacles == json!([])) != loads).then(|| format!("{request}: {obstacles}\n"))
    });
    let differences = String::from_iter(differences);
    assert!(differences.is_empty(), "{differences}");
}

#[test]
fn rendered_strings_in_structures_get_its_values() {
    let differences = json_lines("server/structure-values.jsonl").into_iter().filter_map(|case| {
        let text = &case["rendered"];
        let ours = evaluate(&json!({"op": "deepcopy", "raw": text, "value": "{{ . }}"}));
        // Alertmanager takes `#channel` for a comment, and loses it.
        let expected = if text.as_str()?.starts_with('#') { text } else { &case["value"] };
        let is_equal = if case["fails"] == true {
            ours["ok"] == false
        } else {
            ours == json!({"ok": true, "value": expected})
        };
        (!is_equal).then(|| format!("{case}: {ours}"))
    });
    assert_eq!(Vec::from_iter(differences), [""; 0]);
}

fn request(fleet: &mut Fleet, method: &str, path: &str, body: &Value) -> Value {
    let (path, body) = (format!("/api/v2/{path}"), body.to_string());
    let response =
        fleet.world.request(fleet.host(0), method, &path, body.as_bytes()).expect("it runs");
    assert_eq!(response.status, 200, "{}", String::from_utf8_lossy(&response.body));
    serde_json::from_slice(&response.body).unwrap_or_default()
}

/// Returns a silence of one hour for the alerts with `i="3"`.
fn silence(fleet: &Fleet, comment: &str) -> Value {
    let [starts, ends] = [0.0, 3600.0].map(|it| fleet.stamp(fleet.world.now(), it));
    json!({
        "matchers": [{"name": "i", "value": "3", "isRegex": false}],
        "startsAt": starts, "endsAt": ends, "createdBy": "ann", "comment": comment,
    })
}

fn simulate(config: &Value) -> Fleet {
    let flags =
        ["--enable-feature=event-recorder", "--dispatch.warm-up=0s"].map(String::from).into();
    Fleet::standalone(1, HostSpec { flags, ..HostSpec::new(config.to_string()) })
        .expect("it starts")
}

/// Plays the scenario of `state/events.jsonl` up to its last notification.
fn play_events(fleet: &mut Fleet) {
    let began = fleet.world.now();
    let (mut first, second) = (silence(fleet, "work"), silence(fleet, "second"));
    let other = json!({"name": "env", "value": "d\"ü.*", "isRegex": true, "isEqual": false});
    first["matchers"] = json!([first["matchers"][0], other]);
    first["annotations"] = json!({"empty": "", "ticket": "OPS-1"});
    first["id"] = request(fleet, "POST", "silences", &first)["silenceID"].take();
    request(fleet, "POST", "silences", &second);
    first["comment"] = json!("edited");
    request(fleet, "POST", "alerts", &json!([{"labels": {"alertname": "Repeat", "i": "1"}}]));
    let post = |fleet: &mut Fleet, i: u8, ends: f64| {
        let role = match i {
            4 => "source",
            5 => "target",
            _ => "",
        };
        let summary = if i == 1 { json!({"summary": "<full> & \"ü\"\n"}) } else { json!({}) };
        let alert = json!({
            "labels": {"alertname": "Disk", "team": "db", "i": i.to_string(), "role": role},
            "annotations": summary,
            "startsAt": fleet.stamp(began, 0.0), "endsAt": fleet.stamp(began, ends),
        });
        request(fleet, "POST", "alerts", &json!([alert]));
    };
    (1..=5).for_each(|i| post(fleet, i, if i == 2 { 3.0 } else { 11.0 }));
    fleet.run(3.0);
    post(fleet, 6, 7.0);
    request(fleet, "POST", "silences", &first);
    fleet.run(12.0);
    fleet.world.stop(fleet.host(0)).expect("it stops");
}

#[test]
fn a_named_output_gets_its_events() {
    let mut config: Value = serde_json::from_str(&read("state/events-config.json")).expect("JSON");
    config["event_recorder"] =
        json!({"webhook_outputs": [{"name": "a b/ü", "url": "http://events/"}]});
    let mut fleet = simulate(&config);
    play_events(&mut fleet);
    let normal = |mut event: Value| {
        let flush = event["data"].pointer("/notification/flushId").cloned();
        normalise(&mut event);
        format!("{event} {flush:?}")
    };
    let ours = fleet.world.receivers().received("events").iter();
    let ours =
        BTreeSet::from_iter(ours.map(|it| normal(serde_json::from_slice(&it.body).expect("JSON"))));
    let theirs = BTreeSet::from_iter(json_lines("state/events.jsonl").into_iter().map(normal));
    assert_eq!(theirs.difference(&ours).next(), None, "{ours:#?}");
    // The recording has all notifications, but only two events of each other kind.
    assert_eq!(ours.difference(&theirs).find(|it| it.contains("\"notification\"")), None);
}

#[test]
fn groups_have_current_route_labels_and_all_muting_intervals() {
    let summary = "{{ .RouteLabels.team }} {{ len .Alerts }}";
    let mut config = json!({
        "route": {"receiver": "r", "labels": {"team": "db", "summary": summary}, "routes": [{}]},
        "receivers": [{"name": "r", "webhook_configs": [{"url": "http://hook/"}]}],
        "time_intervals": [
            {"name": "past", "time_intervals": [{"years": ["1999"]}]},
            {"name": "always", "time_intervals": [{}]},
        ],
    });
    let mut fleet = simulate(&config);
    let group = |fleet: &mut Fleet| request(fleet, "GET", "alerts/groups", &Value::Null)[0].take();
    let silence = silence(&fleet, "work");
    request(&mut fleet, "POST", "silences", &silence);
    for (i, expected) in [("3", "db 1"), ("1", "db 2")] {
        request(&mut fleet, "POST", "alerts", &json!([{"labels": {"i": i}}]));
        assert_eq!(group(&mut fleet)["routeLabels"], json!({"team": "db", "summary": expected}));
    }
    fleet.run(31.0);
    let body = &fleet.world.receivers().received("hook")[0].body;
    assert_eq!(
        serde_json::from_slice::<Value>(body).expect("JSON")["routeLabels"]["summary"],
        "db 2"
    );

    config["route"]["routes"][0] = json!({
        "labels": {"team": "web"},
        "active_time_intervals": ["past"], "mute_time_intervals": ["always"],
    });
    fleet.reload(&config.to_string()).expect("it is valid");
    let group = group(&mut fleet);
    assert_eq!(group["routeLabels"]["summary"], "web 2");
    assert_eq!(group["alerts"][0]["status"]["mutedBy"], json!(["past", "always"]));
}

fn its_data_files_are_imported(executable: &Path) {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a free port"));
    let data = directory.path().join("data");
    fs::create_dir(&data).expect("a new directory");
    for name in ["silences", "nflog"] {
        fs::copy(golden("state").join(name), data.join(name)).expect("a recording");
    }
    let config = json!({
        "route": {"receiver": "team", "group_by": ["alertname"], "group_wait": "0s"},
        "receivers": [{"name": "team", "webhook_configs": [{"url": sink.url()}]}],
    });
    let shim = clock_just_after(parse_rfc3339("2027-01-03T00:15:11Z").expect("a time").at);
    let launcher = Launcher::new(executable, &directory).config(&config.to_string());
    let program = shim.apply(launcher, directory.path()).exact_timing().start();
    let [ours, theirs] =
        [get(&program, "/api/v2/silences"), read("state/silences.json")].map(|it| {
            let all: Vec<Value> = serde_json::from_str(&it).expect("a list");
            BTreeSet::from_iter(all.iter().map(Value::to_string))
        });
    assert_eq!(ours, theirs);
    // The log has the first group as firing, and the second as resolved.
    for name in ["Part", "Again"] {
        let alerts = json!([{"labels": {"alertname": name, "i": "1"}}]).to_string();
        program.request("POST", "/api/v2/alerts", alerts.as_bytes()).expect("a response");
    }
    let metrics = || get(&program, "/metrics");
    wait(metrics, "alertmanager_nflog_queries_total 2\n", 1);
    assert!(metrics().contains("alertmanager_notifications_total{integration=\"webhook\"} 1\n"));
}

fn failures_have_its_reasons_in_metrics_and_logs(executable: &Path) {
    let service = Server::start(Tls::None, |request| match request.line.rsplit('/').next() {
        Some("drop") => DISCONNECT.into(),
        Some("timeout") => {
            thread::sleep(Duration::from_secs(3));
            DISCONNECT.into()
        }
        status => response(&format!("{} Error", status.expect("a path")), "", ""),
    });
    let receiver = |name: &str| {
        let (kind, fault) = name.split_once('-')?;
        let key = if kind == "pdv1" { "service_key" } else { "routing_key" };
        let mut settings = match (kind, fault) {
            ("webhook", "drop" | "timeout") => json!({}),
            ("pagerduty" | "pdv1", "nofile") => json!({format!("{key}_file"): "missing"}),
            ("pagerduty" | "pdv1", "emptykey") => json!({key: "{{ .CommonLabels.key }}"}),
            ("pagerduty", "badkey") => json!({key: "{{ .Missing }}"}),
            ("pagerduty", "drop" | "timeout" | "400" | "401" | "500") => json!({key: "s3cret"}),
            _ => return None,
        };
        settings["url"] = json!(format!("http://{}/{fault}", service.address()));
        settings["timeout"] = json!(if fault == "timeout" { "300ms" } else { "0s" });
        if kind == "pdv1" {
            // This API ignores `url`.
            settings["http_config"] = json!({"proxy_url": format!("http://{}", service.address())});
        }
        let list = if kind == "webhook" { "webhook_configs" } else { "pagerduty_configs" };
        Some(json!({"name": name, list: [settings]}))
    };
    let table = read("server/failure-reasons.tsv");
    let cases = table.lines().filter_map(|it| it.split_once('\t'));
    let cases = Vec::from_iter(cases.filter(|(name, _)| receiver(name).is_some()));
    assert_eq!(cases.len(), 12);
    let routes =
        Value::from_iter(cases.iter().map(|(name, _)| json!({"receiver": name, "continue": true})));
    let receivers = Value::from_iter(cases.iter().filter_map(|(name, _)| receiver(name)));
    let route = json!({
        "receiver": "webhook-drop", "group_wait": "0s", "group_interval": "10s", "routes": routes,
    });
    let directory = campana_tests::tempdir();
    let program = Launcher::new(executable, &directory)
        .config(&json!({"route": route, "receivers": receivers}).to_string())
        .flags(["--enable-feature=receiver-name-in-metrics,muted-alerts-in-nflog"])
        .start();
    program.request("POST", "/api/v2/alerts", br#"[{"labels":{"a":"b"}}]"#).expect("a response");
    for (name, reason) in cases {
        let receiver = format!("receiver={name}");
        program.wait_lines(&[
            "\"Notify failed\"",
            &receiver,
            "integration=",
            &format!("reason={reason}"),
        ]);
        program.wait_lines(&["event.rs:NotifyFailed", "\"Notify for alerts failed\"", &receiver]);
        let series = format!("reason=\"{reason}\",receiver_name=\"{name}\"}} ");
        let metrics = get(&program, "/metrics");
        assert!(metrics.contains(&series) && !metrics.contains(&format!("{series}0")), "{series}");
    }
    program.wait_lines(&["will retry later", "receiver=pagerduty-drop", "reason=requestError"]);
    program.wait_lines(&["WARN", "Setting has no effect", "muted-alerts-in-nflog"]);
}
