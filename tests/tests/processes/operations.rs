//! Changing files, optional entries and senders other than Prometheus, on both servers.

use std::{
    fs,
    os::unix::fs::symlink,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    cluster::free_address,
    drivers::{Ctl, Launcher, Program, built_program, start_prometheus},
    http,
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::{Value, json};

campana_tests::on_both! {
    a_broken_file_is_logged_once_and_its_repair_is_loaded,
    a_held_change_is_shown_until_a_manual_reload_accepts_it,
    an_anonymous_reload_accepts_no_held_change_under_access_rules,
    optional_entries_follow_the_receivers_of_the_main_file,
    a_switch_survives_a_kill_and_takes_any_output,
    the_days_of_an_override_follow_the_clock_of_its_schedule,
    only_misleading_parameters_and_fields_are_refused,
    a_time_interval_and_a_prefix_mislead_no_dashboard,
    a_terminal_learns_when_an_added_alert_expires,
}

const CONFIG: &str = "
route: {receiver: duty, group_wait: 0s}
receivers: [{name: duty}, {name: log, log_configs: [{}]}]
";

const AUTO_RELOAD: [&str; 2] = ["--config.auto-reload", "--config.auto-reload-interval=200ms"];

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const RULES: &str = "access: {anonymous: [admin, health, metrics, read, reload], \
    tokens: [{user: ann, token_file: token}], grants: [{users: [ann], may: [reload]}]}";

fn reload_with_token(server: &Program) -> u16 {
    let request = format!(
        "POST /-/reload HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\
         Authorization: Bearer {TOKEN}\r\n\r\n"
    );
    http::raw(server.address(), request.as_bytes()).expect("a response").status
}

fn launcher(executable: &Path, home: &Path, extensions: &str) -> Launcher {
    fs::write(home.join("e.yml"), extensions).expect("the directory is writable");
    let flags = ["--config.extensions-file=e.yml", "--dispatch.warm-up=0s"];
    Launcher::new(executable, home).config(CONFIG).flags(flags)
}

fn get(server: &Program, path: &str) -> String {
    server.request("GET", path, b"").expect("a response").text()
}

#[track_caller]
pub(crate) fn wait(what: &str, holds: impl Fn() -> bool) {
    let end = Instant::now() + Duration::from_secs(60);
    while !holds() {
        assert!(Instant::now() < end, "{what}");
        thread::sleep(Duration::from_millis(50));
    }
}

fn has_metric(server: &Program, line: &str) -> bool {
    get(server, "/metrics").lines().any(|it| it == line)
}

fn a_broken_file_is_logged_once_and_its_repair_is_loaded(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let server = launcher(executable, home, "{}").flags(AUTO_RELOAD).start();
    fs::write(home.join("e.yml"), "heartbeats: [{nam: job}]").expect("writable");
    wait("the failure", || has_metric(&server, "alertmanager_config_last_reload_successful 0"));
    thread::sleep(Duration::from_secs(1));
    fs::write(home.join("e.yml"), "heartbeats: [{name: job}]").expect("writable");
    wait("the repair", || get(&server, "/api/v2/heartbeats").contains("job"));
    assert_eq!(server.wait_lines(&["did you mean name?"]).len(), 1, "{:?}", server.log());

    // An edit that is reloaded by hand, and undone before a poll can confirm it.
    fs::write(home.join("e.yml"), "heartbeats: [{name: other}]").expect("writable");
    server.request("POST", "/-/reload", b"").expect("a response");
    fs::write(home.join("e.yml"), "heartbeats: [{name: job}]").expect("writable");
    wait("the undo", || get(&server, "/api/v2/heartbeats").contains("job"));
}

fn a_held_change_is_shown_until_a_manual_reload_accepts_it(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let write = |name: &str, text: &str| fs::write(home.join(name), text).expect("writable");
    let config = |name: &str| format!("{}templates: [t.tmpl]", CONFIG.replace("duty", name));
    let jobs = "heartbeats: [{name: job}]\n";
    let rules = format!("{jobs}{RULES}");
    write("token", TOKEN);
    write("t.tmpl", "{{ define \"a\" }}{{ end }}");
    let server = launcher(executable, home, &rules).config(&config("first")).flags(AUTO_RELOAD);
    let server = server.start();
    let is_active = |name: &str| get(&server, "/api/v2/receivers").contains(name);
    for (name, file, text, reason) in [
        ("second", "t.tmpl", "{{/* generated */}}\n", "t.tmpl has become empty"),
        ("third", "e.yml", jobs, "e.yml would turn access control off"),
    ] {
        write(file, text);
        write("config.yml", &config(name));
        wait(reason, || get(&server, "/").contains(reason));
        assert!(get(&server, "/").contains("campanactl reload") && !is_active(name));
        assert!(has_metric(&server, "alertmanager_config_last_reload_successful 0"));

        assert_eq!(reload_with_token(&server), 200);
        assert!(is_active(name) && !get(&server, "/").contains(reason));
        write("config.yml", &config("later"));
        wait("the next change applies", || is_active("later"));
        assert!(has_metric(&server, "alertmanager_config_last_reload_successful 1"));
        assert_eq!(get(&server, "/").contains("removed the access rules"), name == "third");
    }

    write("t.tmpl", "{{ define \"a\" }}a{{ end }}");
    let slack = "slack_configs: [{api_url: 'http://127.0.0.1:1/', text: '{{ template \"a\" }}'}]";
    write("config.yml", &config("chat").replace("name: chat", &format!("name: chat, {slack}")));
    wait("the receiver with a template", || is_active("chat"));
    fs::remove_file(home.join("t.tmpl")).expect("it exists");
    wait("the hold", || get(&server, "/").contains("t.tmpl is gone"));

    write("config.yml", CONFIG);
    write("e.yml", "escalations: [{receiver: renamed, repeat: 1h}]\nreceivers: [{name: renamed}]");
    wait("the warning", || get(&server, "/").contains("No route uses receiver renamed"));
}

fn an_anonymous_reload_accepts_no_held_change_under_access_rules(executable: &Path) {
    // No poll falls within the test, so only the requests reload.
    let automatic = ["--config.auto-reload", "--config.auto-reload-interval=1h"];
    for (rules, flags, is_held) in [
        (RULES, &automatic[..], true),
        ("receivers: [{name: spare}]", &automatic, false),
        (RULES, &[], false),
    ] {
        let directory = campana_tests::tempdir();
        let home = directory.path();
        fs::write(home.join("token"), TOKEN).expect("writable");
        let server = launcher(executable, home, rules).flags(flags).start();
        let has_job = || get(&server, "/api/v2/heartbeats").contains("job");
        let reload = |text: &str| {
            fs::write(home.join("e.yml"), text).expect("writable");
            server.request("POST", "/-/reload", b"").expect("a response")
        };
        assert_eq!(reload(&format!("heartbeats: [{{name: job}}]\n{rules}")).status, 200);
        assert!(has_job());
        let response = reload("{}");
        assert_eq!((response.status, has_job()), (if is_held { 500 } else { 200 }, is_held));
        assert_eq!(response.text().contains("as an authenticated user, or send SIGHUP"), is_held);
        server.signal(Signal::HUP);
        wait("the signal accepts the file", || !has_job());
    }
}

fn optional_entries_follow_the_receivers_of_the_main_file(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let extensions = "
receivers: [{name: shop/a/pager, optional: true, resolve_muted: true}]
escalations:
- {receiver: shop/a/pager, optional: true, repeat: 1h}
- receiver: duty
  optional: true
  steps: [{after: 1h, receiver: shop/a/pager}, {after: 2h, receiver: log}]
";
    let server = launcher(executable, home, extensions).start();
    let client = Ctl::new(home).server(&server.url());
    let first_step = |name: &str| {
        client.run(&["alert", "add", name]).success();
        client.run(&["alert", "escalate", name, "--author=ann", "--comment=help"]).success()
    };
    assert!(has_metric(&server, "campana_config_skipped_entries 3"));
    assert!(get(&server, "/status").contains("skips the step to receiver"));
    assert!(server.wait_log("is skipped, because the main file lacks", Duration::from_secs(60)));
    assert_eq!(first_step("A"), "Escalated 1 alert to log.\n");

    let with_team = CONFIG.replace("{name: duty}", "{name: duty}, {name: shop/a/pager}");
    fs::write(home.join("config.yml"), with_team).expect("writable");
    assert_eq!(client.run(&["reload"]).success(), "Reloaded.\n");
    assert!(has_metric(&server, "campana_config_skipped_entries 0"));
    assert_eq!(first_step("B"), "Escalated 1 alert to shop/a/pager.\n");

    fs::write(home.join("config.yml"), CONFIG).expect("writable");
    let required = "escalations: [{receiver: shop/a/pager, repeat: 1h}]";
    fs::write(home.join("e.yml"), required).expect("writable");
    let error = client.run(&["reload"]).failure();
    assert!(error.contains("undefined receiver") && error.contains("optional: true"), "{error}");
}

fn a_switch_survives_a_kill_and_takes_any_output(executable: &Path) {
    let directory = campana_tests::tempdir();
    let launcher = launcher(executable, directory.path(), "heartbeats: [{name: job}]");
    let fires = |server: &Program| get(server, "/api/v2/alerts").contains("HeartbeatMissing");
    let output = "x".repeat(3 << 20);
    let mut server = launcher.start();
    assert!(!fires(&server) && get(&server, "/api/v2/heartbeats").contains(r#""timeout":"0s""#));
    let response = server.request("POST", "/api/v2/heartbeats/job/1", output.as_bytes());
    assert_eq!(response.expect("a response").status, 200);
    server.kill();

    let server = launcher.start();
    wait("the alert is restored", || fires(&server));
    let chunked = format!(
        "POST /api/v2/heartbeats/job HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\
         Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{output}\r\n0\r\n\r\n",
        output.len()
    );
    assert_eq!(http::raw(server.address(), chunked.as_bytes()).expect("a response").status, 200);
    assert!(!fires(&server));
}

/// Returns an extensions file in which one person is on call, and each has a channel like this.
fn rota(person: &str, channel: &str) -> String {
    let channels = ["ann", "bob"].map(|it| channel.replace("NAME", it));
    format!(
        "
people: [{{name: ann, via: {{push: ann}}}}, {{name: bob, via: {{push: bob}}}}]
schedules:
- name: db
  location: Europe/Berlin
  fallback: log
  rotations: [{{from: 2024-01-01T09:00, every: 1w, people: [{person}]}}]
receivers:
- {{name: duty, on_call: {{schedule: db, via: push}}}}
- {{name: ann, {}}}
- {{name: bob, {}}}
",
        channels[0], channels[1]
    )
}

fn the_days_of_an_override_follow_the_clock_of_its_schedule(executable: &Path) {
    let directory = campana_tests::tempdir();
    let home = directory.path();
    let server = launcher(executable, home, &rota("ann", "log_configs: [{}]")).start();
    let client = Ctl::new(home).server(&server.url());
    // One of two periods from now crosses a change of the clock.
    let ends = |durations: [&str; 3]| {
        durations.map(|it| {
            let words = ["schedule", "override", "db", "bob", &format!("--duration={it}")];
            let id = client.run(&words).success();
            let list = client.run(&["schedule", "overrides"]).success();
            let row = list.lines().find(|row| row.starts_with(id.trim())).expect("it is listed");
            let words = Vec::from_iter(row.split_whitespace().map(str::to_owned));
            // What is printed can be passed back.
            client
                .run(&["schedule", "show", &format!("--at={}", words[7..11].join(" "))])
                .success();
            words[5] == words[9]
        })
    };
    assert_eq!(ends(["17w", "238d", "51w"]), [true; 3]);
    assert_ne!(ends(["2856h", "5712h", "8568h"]), [true; 3]);
}

fn only_misleading_parameters_and_fields_are_refused(executable: &Path) {
    let directory = campana_tests::tempdir();
    let server = launcher(executable, directory.path(), "{}").start();
    let status = |method, path: &str, body: &Value| {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        server.request(method, &format!("/api/v2/{path}"), body.as_bytes()).expect("sent").status
    };
    for (path, expected) in [
        ("heartbeats?nocache=1&nocache=2", 200),
        ("history?orgId=1", 200),
        ("history?snice=1h", 422),
        ("heartbeats?filter=a%3Db", 422),
    ] {
        assert_eq!(status("GET", path, &Value::Null), expected, "{path}");
    }
    assert_eq!(status("POST", "alerts", &json!([{"labels": {"a": "b"}}])), 200);
    for (field, expected) in [("ticket", 200), ("durations", 400), ("until", 400)] {
        let matchers = json!([{"name": "a", "value": "b", "isRegex": false, "uid": 1}]);
        let body = json!({"matchers": matchers, "createdBy": "ann", field: {"id": [1]}});
        assert_eq!(status("POST", "acknowledgements", &body), expected, "{field}");
    }
}

fn a_time_interval_and_a_prefix_mislead_no_dashboard(executable: &Path) {
    let directory = campana_tests::tempdir();
    let config = "
route: {receiver: a, routes: [{group_wait: 0s, mute_time_intervals: [always]}]}
receivers: [{name: a}]
time_intervals: [{name: always, time_intervals: [{weekdays: ['sunday:saturday']}]}]
";
    let flags = ["--web.external-url=https://ops.example/alertmanager", "--web.route-prefix=/"];
    let server = Launcher::new(executable, directory.path()).config(config).flags(flags).start();
    Ctl::new(directory.path()).server(&server.url()).run(&["alert", "add", "A"]).success();
    wait("it is active", || has_metric(&server, "alertmanager_alerts{state=\"active\"} 1"));
    for (agent, expected) in [("Grafana/12.0.0", 404), ("amtool", 200)] {
        let request = format!(
            "GET /alertmanager/api/v2/status HTTP/1.1\r\nHost: a\r\nUser-Agent: {agent}\r\n\
             Connection: close\r\n\r\n"
        );
        assert_eq!(http::raw(server.address(), request.as_bytes()).expect("sent").status, expected);
    }
}

fn a_terminal_learns_when_an_added_alert_expires(executable: &Path) {
    let directory = campana_tests::tempdir();
    let server = launcher(executable, directory.path(), "{}").start();
    let client = Ctl::new(directory.path()).server(&server.url());
    assert_eq!(client.run(&["alert", "add", "A"]).success(), "");
    let out = client.run_on_terminal(&["alert", "add", "B", "--date.format=2006-01-02T15:04:05"]);
    let alerts: Value =
        serde_json::from_str(&get(&server, "/api/v2/alerts?filter=alertname%3DB")).expect("JSON");
    let end = &alerts[0]["endsAt"].as_str().expect("a time")[..19];
    assert!(out.contains(&format!("expires at {end} unless")), "{out}");
}

#[test]
#[ignore = "needs Prometheus"]
fn a_swapped_link_pages_the_new_person_of_a_cluster_once() {
    let (directory, sink) = (campana_tests::tempdir(), Sink::open().expect("a sink"));
    let home = directory.path();
    let channel = format!("webhook_configs: [{{url: '{}/NAME'}}]", sink.url());
    for person in ["ann", "bob"] {
        fs::create_dir(home.join(person)).expect("writable");
        fs::write(home.join(person).join("e.yml"), rota(person, &channel)).expect("writable");
    }
    // The layout of a ConfigMap volume.
    let select = |person| {
        symlink(person, home.join("..new")).expect("writable");
        fs::rename(home.join("..new"), home.join("..data")).expect("writable");
    };
    select("ann");
    symlink("..data/e.yml", home.join("e.yml")).expect("writable");
    let addresses = [(); 3].map(|()| free_address());
    let members = addresses.map(|own| {
        // The members poll at different times.
        thread::sleep(Duration::from_secs(2));
        let data = home.join(own.port().to_string());
        fs::create_dir(&data).expect("writable");
        Launcher::new(&built_program("campana"), data)
            .config(CONFIG)
            .path("--config.extensions-file", &home.join("e.yml"))
            .flags(["--config.auto-reload".to_owned(), format!("--cluster.listen-address={own}")])
            .flags(addresses.map(|it| format!("--cluster.peer={it}")))
            .start()
    });
    let targets = members.each_ref().map(|it| it.address().to_string());
    let config = json!({
        "global": {"evaluation_interval": "1s"},
        "rule_files": ["rules.yml"],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": targets}]}]},
    });
    fs::write(home.join("prometheus.yml"), config.to_string()).expect("writable");
    let rules = "groups: [{name: g, rules: [{alert: Always, expr: vector(1)}]}]";
    fs::write(home.join("rules.yml"), rules).expect("writable");
    let _prometheus = start_prometheus(home, "1s");
    let paged = || {
        let bodies =
            sink.received().into_iter().map(|it| serde_json::from_slice::<Value>(&it.body));
        Vec::from_iter(bodies.map(|it| it.expect("JSON")["receiver"].clone()))
    };
    wait("ann is paged", || paged() == ["ann"]);
    select("bob");
    wait("bob is paged", || paged().len() > 1);
    wait("all have reloaded", || {
        members.iter().all(|it| get(it, "/api/v2/schedules").contains("\"onCall\":\"bob\""))
    });
    // The last member sends after two peer timeouts, if it is going to.
    thread::sleep(Duration::from_secs(35));
    assert_eq!(paged(), ["ann", "bob"]);
}
