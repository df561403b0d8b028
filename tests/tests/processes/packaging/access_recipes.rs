//! Runs the recipes of docs/ACCESS.md with a real Prometheus. `access_proxy` runs that for nginx.

use std::{
    fs,
    os::unix::fs::symlink,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Ctl, Launcher, Program, built_program, start_prometheus},
    http::{self, Response},
};
use campana_yaml::Node;
use serde_json::{Value, json};

use super::{OPERATORS, field, launcher_in, packaging};

campana_tests::on_both! {
    the_operator_recipe_works: "needs Prometheus",
    the_recipes_for_other_programs_work: "needs Prometheus",
}

const MANUAL: &str = include_str!("../../../../docs/ACCESS.md");

/// Returns the YAML blocks after a heading, with the file system moved below `root`.
fn blocks<const N: usize>(heading: &str, root: &Path) -> [String; N] {
    let (_, section) = MANUAL.split_once(&format!("# {heading}\n")).expect("the heading exists");
    let mut blocks = section.split("```yaml\n").skip(1).filter_map(|it| it.split("```").next());
    let etc = format!("{}/etc/", root.display());
    [(); N].map(|()| blocks.next().expect("a block").replace("/etc/", &etc))
}

/// Returns the text at a path of keys. A list stands for its first item.
fn lookup(text: &str, path: &str) -> String {
    fn first(node: &Node) -> &Node {
        match &node.value {
            campana_yaml::Value::List(items) => &items[0],
            _ => node,
        }
    }
    let root = campana_yaml::load(text).expect("YAML").expect("a document");
    path.split('.').fold(&root, |node, key| first(field(node, key))).text().expect("a text").into()
}

fn write(root: &Path, path: &str, text: &str) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a directory")).expect("it is writable");
    fs::write(path, text).expect("it is writable");
}

fn token(user: &str) -> String {
    format!("{user}-0123456789abcdef")
}

fn send(server: &Program, line: &str, headers: &str, body: &str) -> Response {
    let (to, length) = (server.address(), body.len());
    let text = format!(
        "{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\nContent-Type: application/json\r\n\
         Content-Length: {length}\r\n{headers}\r\n\r\n{body}"
    );
    let response = http::raw(to, text.as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{line}: {}", response.text());
    response
}

/// Runs Prometheus with an `alerting` section until its alert has reached all servers.
fn deliver(root: &Path, alerting: &str, servers: &[&Program]) {
    write(root, "rules.yml", "groups: [{name: g, rules: [{alert: Down, expr: vector(1)}]}]");
    let rest = "global: {evaluation_interval: 1s}\nrule_files: [rules.yml]\n";
    write(root, "prometheus.yml", &format!("{rest}{alerting}"));
    let (prometheus, began) = (start_prometheus(root, "1s"), Instant::now());
    let header = format!("Authorization: Bearer {}", token("prometheus"));
    for server in servers {
        let metrics = || send(server, "GET /metrics", &header, "").text();
        while !metrics().contains("alertmanager_alerts{state=\"active\"} 1") {
            assert!(began.elapsed() < Duration::from_secs(60), "{:#?}", prometheus.log());
            thread::sleep(Duration::from_millis(100));
        }
        run_the_health_check(root, server);
    }
}

/// Runs the `HEALTHCHECK` of the image.
fn run_the_health_check(root: &Path, server: &Program) {
    let image = fs::read_to_string(packaging().join("Containerfile")).expect("it is there");
    let line = image.lines().find_map(|it| it.strip_prefix("HEALTHCHECK CMD ")).expect("a check");
    let line = line.replace("http://127.0.0.1:9093", &server.url());
    let words: Vec<&str> = serde_json::from_str(&line).expect("a list");
    let amtool = root.join("amtool");
    if !amtool.exists() {
        symlink(built_program("campanactl"), &amtool).expect("it is writable");
    }
    assert_eq!(Ctl::of(&amtool, root).run(&words[1..]).success(), "OK\n");
}

fn the_operator_recipe_works(executable: &Path) {
    let root = campana_tests::tempdir();
    let root = root.path();
    let [rules, alertmanager, prometheus] = blocks("Prometheus Operator", root);
    let spec = |path| lookup(&alertmanager, &format!("spec.{path}"));
    let credentials = "spec.alerting.alertmanagers.authorization.credentials";
    let [secret, key] =
        ["name", "key"].map(|it| lookup(&prometheus, &format!("{credentials}.{it}")));
    assert_eq!(secret, spec("secrets"));
    write(root, &format!("etc/alertmanager/secrets/{secret}/{key}"), &token("prometheus"));
    write(
        root,
        &format!("etc/alertmanager/configmaps/{}/extensions.yml", spec("configMaps")),
        &rules,
    );
    let server = launcher_in(executable, root, &OPERATORS.map(str::to_owned))
        .flags([format!("--{}={}", spec("additionalArgs.name"), spec("additionalArgs.value"))])
        .flags(
            alertmanager
                .contains("{name: cluster.trusted-network}")
                .then_some("--cluster.trusted-network"),
        )
        .start();
    let target = json!({
        "path_prefix": "/", "scheme": "http", "api_version": "v2",
        "authorization": {"type": "Bearer", "credentials": token("prometheus")},
        "static_configs": [{"targets": [server.address().to_string()]}],
    });
    deliver(root, &format!("alerting: {{alertmanagers: [{target}]}}"), &[&server]);
    let anonymous = |method, path| server.request(method, path, b"").expect("a response");
    let reloaded = anonymous("POST", "/-/reload");
    assert_eq!((reloaded.status, &*reloaded.text()), (200, ""));
    assert_eq!(anonymous("GET", "/metrics").status, 200);
    assert_eq!(anonymous("POST", "/api/v2/alerts").status, 401);
}

fn the_recipes_for_other_programs_work(executable: &Path) {
    let root = campana_tests::tempdir();
    let root = root.path();
    for user in ["prometheus", "grafana", "karma"] {
        write(root, &format!("etc/campana/{user}.token"), &token(user));
    }
    write(root, "etc/prometheus/campana.token", &token("prometheus"));
    let servers = ["Tokens", "oauth2-proxy", "Grafana", "karma"].map(|heading| {
        let [rules] = blocks(heading, root);
        write(root, &format!("{heading}/rules.yml"), &rules);
        Launcher::new(executable, root.join(heading))
            .flags(["--config.extensions-file=rules.yml"])
            .start()
    });
    let [[_, alerting], [_, karma]] = ["Tokens", "karma"].map(|it| blocks(it, root));
    let mut senders = include_str!("../../../../docs/SENDERS.md").split("```");
    let grafana = senders.find_map(|it| it.strip_prefix("yaml\n# Grafana\n")).expect("a recipe");
    let targets = servers.each_ref().map(|it| it.address().to_string()).join(", ");
    deliver(root, &alerting.replace("campana:9093", &targets), &servers.each_ref());

    let proxy = "X-Forwarded-Email: sam@example.org\r\nX-Forwarded-Groups: staff,sre".to_owned();
    let grafana = ["jsonData.httpHeaderName1", "secureJsonData.httpHeaderValue1"]
        .map(|it| lookup(grafana, &format!("datasources.{it}")))
        .join(": ");
    // karma passes the browser's origin on, and rewrites `Host`.
    let karma = lookup(&karma, "alertmanager.servers.headers.Authorization");
    let karma = format!("Authorization: {karma}\r\nOrigin: http://karma.example");
    let clients = [("sam@example.org", proxy), ("grafana", grafana), ("karma", karma)];
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "Down", "isRegex": false}],
        "startsAt": "2000-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z",
        "createdBy": "ann", "comment": "c",
    });
    for (server, (user, headers)) in servers[1..].iter().zip(clients) {
        let headers = headers.replace("TOKEN", &token(user));
        let call = |line: &str, body: &str| -> Value {
            serde_json::from_slice(&send(server, line, &headers, body).body).unwrap_or_default()
        };
        call("GET /api/v2/status", "");
        assert_eq!(
            call("GET /api/v2/alerts/groups", "")[0]["alerts"][0]["labels"]["alertname"],
            "Down"
        );
        call("POST /api/v2/silences", &silence.to_string());
        let stored = &call("GET /api/v2/silences", "")[0];
        assert_eq!(stored["createdBy"], user);
        assert!(server.wait_log("author=ann", Duration::from_secs(30)));
        call(&format!("DELETE /api/v2/silence/{}", stored["id"].as_str().expect("an ID")), "");
    }
}
