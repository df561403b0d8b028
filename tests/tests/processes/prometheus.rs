//! Runs the real Prometheus and amtool against both servers, and against Alertmanager to validate
//! the test's expectations.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::free_address,
    drivers::{Ctl, Launcher, Program, built_program, start_prometheus, tool},
    scenario::Behaviour,
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::Value;

#[test]
#[ignore = "needs Prometheus and amtool"]
fn campana_serves_prometheus_and_amtool() {
    serve("campana");
}

#[test]
#[ignore = "needs Prometheus and amtool"]
fn campana_std_serves_prometheus_and_amtool() {
    serve("campana-std");
}

#[test]
#[ignore = "needs Alertmanager, Prometheus and amtool"]
fn alertmanager_serves_prometheus_and_amtool() {
    serve("alertmanager");
}

#[test]
#[ignore = "needs Prometheus"]
fn campana_delivers_every_alert_through_an_outage_and_a_restart() {
    deliver_through_faults("campana");
}

#[test]
#[ignore = "needs Prometheus"]
fn campana_std_delivers_every_alert_through_an_outage_and_a_restart() {
    deliver_through_faults("campana-std");
}

/// `Always` fires, `Brief` fires and resolves while the webhook is down, the server restarts, and
/// `Late` fires afterwards.
fn deliver_through_faults(name: &str) {
    let directory = campana_tests::tempdir();
    let directory = directory.path();
    let sink = Sink::open().expect("a sink");
    let launcher = Launcher::new(&built_program(name), directory)
        .config(&CONFIG.replace("{{sink}}", &sink.url()))
        .flags([format!("--web.listen-address={}", free_address())]);
    let statuses = |alert: &str, code: u16| -> Vec<String> {
        let received = sink.received().into_iter().filter(|request| request.status == code);
        let bodies = received.filter_map(|it| serde_json::from_slice::<Value>(&it.body).ok());
        let bodies = bodies.filter(|body| body["groupLabels"]["alertname"] == alert);
        bodies.map(|body| body["status"].as_str().expect("a string").to_owned()).collect()
    };
    let wait = |what: &str, holds: &dyn Fn() -> bool| {
        let end = Instant::now() + Duration::from_secs(60);
        while !holds() {
            assert!(Instant::now() < end, "{what}: {:?}", sink.received());
            thread::sleep(Duration::from_millis(50));
        }
    };
    let mut program = launcher.start();
    let prometheus = prometheus_for(directory, &program, "1");
    let fire = |firing: &[&str]| {
        let rules = ["Always", "Brief", "Late"].map(|alert| {
            let limit = if firing.contains(&alert) { 1 } else { 2 };
            format!("{{alert: {alert}, expr: 'vector(1) >= {limit}', labels: {{severity: page}}}}")
        });
        let text = format!("groups: [{{name: g, interval: 1s, rules: [{}]}}]", rules.join(", "));
        fs::write(directory.join("rules.yml"), text).expect("the directory is ours");
        prometheus.signal(Signal::HUP);
    };
    wait("Always is delivered", &|| statuses("Always", 200) == ["firing"]);

    sink.behave(Behaviour::Responds(503));
    fire(&["Always", "Brief"]);
    wait("Brief is attempted", &|| !statuses("Brief", 503).is_empty());
    fire(&["Always"]);
    wait("Brief resolves", &|| {
        let alerts = program.request("GET", "/api/v2/alerts", b"").expect("a response");
        !String::from_utf8_lossy(&alerts.body).contains("Brief")
    });
    program.kill();
    let _program = launcher.start();
    fire(&["Always", "Late"]);
    wait("Late is attempted", &|| !statuses("Late", 503).is_empty());

    sink.behave(Behaviour::Responds(200));
    wait("Brief is delivered", &|| statuses("Brief", 200) == ["firing", "resolved"]);
    wait("Late is delivered", &|| statuses("Late", 200).first().is_some_and(|it| it == "firing"));
    fire(&[]);
    for alert in ["Always", "Late"] {
        wait(alert, &|| statuses(alert, 200).last().is_some_and(|it| it == "resolved"));
    }
}

fn serve(name: &str) {
    let amtool = tool("amtool");
    let executable = if name == "alertmanager" { tool(name) } else { built_program(name) };
    let directory = campana_tests::tempdir();
    let directory = directory.path();
    let sink = Sink::open().expect("a sink");
    let config = CONFIG.replace("{{sink}}", &sink.url());
    let program = Launcher::new(&executable, directory).config(&config).start();

    let prometheus = prometheus_for(directory, &program, "1");
    let notified = wait_notified(&sink, "firing");
    let alert = &notified["alerts"][0];
    assert_eq!(notified["groupLabels"]["alertname"], "Always");
    assert_eq!(notified["receiver"], "team");
    assert_eq!(alert["labels"]["severity"], "page");
    assert_eq!(alert["labels"]["datacenter"], "here", "the external label of Prometheus");
    assert_eq!(alert["annotations"]["summary"], "It is 1.");
    let url = alert["generatorURL"].as_str().expect("a string");
    assert!(url.contains("/graph?g0.expr=vector"), "{url}");

    use_amtool(&Ctl::of(&amtool, directory).server(&program.url()), directory);

    write_rule(directory, "2");
    prometheus.signal(Signal::HUP);
    let notified = wait_notified(&sink, "resolved");
    assert_eq!(notified["alerts"][0]["status"], "resolved");
    if name == "alertmanager" {
        return; // It takes a refused request for an error of its own.
    }
    let errors: Vec<String> =
        program.log().into_iter().filter(|line| line.contains("level=ERROR")).collect();
    assert!(errors.is_empty(), "{errors:#?}");
}

const CONFIG: &str = "
route:
  receiver: team
  group_by: [alertname]
  group_wait: 200ms
  group_interval: 1s
  routes: [{receiver: db, matchers: [service=db]}]
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
- {name: db}
";

fn write_rule(directory: &Path, limit: &str) {
    let rule = format!(
        "
groups:
- name: g
  interval: 1s
  rules:
  - alert: Always
    expr: vector(1) >= {limit}
    labels: {{severity: page}}
    annotations: {{summary: 'It is {{{{ $value }}}}.'}}
"
    );
    fs::write(directory.join("rules.yml"), rule).expect("the directory is writable");
}

fn prometheus_for(directory: &Path, to: &Program, limit: &str) -> Program {
    write_rule(directory, limit);
    let config = format!(
        "
global: {{evaluation_interval: 1s, external_labels: {{datacenter: here}}}}
rule_files: [rules.yml]
alerting: {{alertmanagers: [{{static_configs: [{{targets: ['{}']}}]}}]}}
",
        to.address()
    );
    let path = directory.join("prometheus.yml");
    fs::write(&path, config).expect("the directory is writable");
    start_prometheus(directory, "1s")
}

fn wait_notified(sink: &Sink, status: &str) -> Value {
    let end = Instant::now() + Duration::from_secs(40);
    while Instant::now() < end {
        let received = sink.received();
        let bodies = received.iter().filter_map(|r| serde_json::from_slice(&r.body).ok());
        if let Some(body) = bodies.into_iter().find(|body: &Value| body["status"] == status) {
            return body;
        }
        thread::sleep(Duration::from_millis(50));
    }
    panic!("no {status} notification arrived: {:?}", sink.received());
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is missing in:\n{text}");
}

fn use_amtool(amtool: &Ctl, home: &Path) {
    let run = |args: &[&str]| amtool.run(args).success();
    let alerts = run(&["alert", "query"]);
    has(&alerts, "Always");
    has(&alerts, "It is 1.");
    let alerts: Value =
        serde_json::from_str(&run(&["-o", "json", "alert", "query", "severity=~p.*"]))
            .expect("JSON");
    assert_eq!(alerts[0]["receivers"][0]["name"], "team");
    assert!(!run(&["alert", "query", "severity=none"]).contains("Always"));
    run(&["alert", "add", "Extra", "service=db", "--annotation=summary=by hand"]);
    has(&run(&["alert", "query", "--receiver=db"]), "by hand");

    let add = ["silence", "add", "-a", "me", "-c", "quiet", "-d", "1h", "alertname=Extra"];
    let id = run(&add).trim().to_owned();
    has(&run(&["silence", "query"]), &id);
    has(&run(&["silence", "query", "-q"]), &id);
    assert!(!run(&["alert", "query"]).contains("Extra"));
    has(&run(&["alert", "query", "--silenced"]), "Extra");
    let exported = run(&["-o", "json", "silence", "query"]);
    has(&exported, "\"comment\":\"quiet\"");
    run(&["silence", "update", "-c", "longer", "-d", "2h", &id]);
    has(&run(&["silence", "query"]), "longer");
    let id = run(&["silence", "query", "-q"]).trim().to_owned();
    run(&["silence", "expire", &id]);
    assert_eq!(run(&["silence", "query", "-q"]).trim(), "");
    has(&run(&["silence", "query", "--expired", "-q"]), &id);
    let file = home.join("silences.json");
    fs::write(&file, exported).expect("the directory is writable");
    has(&run(&["silence", "import", &file.display().to_string()]), "-");
    has(&run(&["silence", "query"]), "quiet");
    amtool.run(&["silence", "add", "-a", "me", "-c", "c", "alertname=~.*"]).failure();
    amtool.run(&["silence", "expire", "nonsense"]).failure();

    let config = run(&["config", "show"]);
    has(&config, "receiver: team");
    has(&config, "service=\"db\"");
    has(&run(&["config", "routes"]), "receiver: db");
    assert_eq!(run(&["config", "routes", "test", "service=db"]).trim(), "db");
    has(&run(&["cluster", "show"]), "disabled");
}
