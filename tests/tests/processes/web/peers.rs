//! campanactl, amtool and Prometheus over HTTPS, with a password and a client certificate.

use std::{path::Path, thread, time::Duration};

use campana_tests::{
    drivers::{Ctl, Program, built_program, start_prometheus, tool},
    http::{self, Response},
};

use super::{
    TLS, Test,
    users::{USERS, basic},
    wait,
};

/// Starts a server that requires both a password and a certificate, and writes the client
/// configurations.
fn start(test: &Test) -> Program {
    test.pki().issue("ca", "good", &["good.example"]);
    let verify = ", client_ca_file: ca.pem, client_auth_type: RequireAndVerifyClientCert}";
    test.write(
        "http.yml",
        "basic_auth: {username: ann, password: secret}\n\
         tls_config: {ca_file: ca.pem, cert_file: good.pem, key_file: good.key}\n",
    );
    test.write("wrong.yml", &super::read(&test.pki().path("http.yml")).replace("secret", "guess"));
    test.write("bare.yml", "tls_config: {ca_file: ca.pem}\n");
    test.start(&format!("{}{USERS}", TLS.replace('}', verify)))
}

/// Checks that a client is admitted only with both credentials, and returns it with them.
fn assert_authenticates(executable: &Path, test: &Test, server: &Program) -> Ctl {
    let client =
        Ctl::of(executable, &test.directory).server(&format!("https://{}", server.address()));
    let with = |file: &str| client.clone().flag(&format!("--http.config.file={file}"));
    let run = |args: &[&str]| with("http.yml").run(args).success();
    run(&["alert", "add", "Extra", "service=db", "--annotation=summary=by hand"]);
    assert!(run(&["alert", "query"]).contains("by hand"));
    let add = ["silence", "add", "-a", "me", "-c", "quiet", "-d", "1h", "alertname=Extra"];
    let id = run(&add).trim().to_owned();
    assert!(run(&["silence", "query"]).contains(&id));
    assert!(!run(&["alert", "query"]).contains("Extra"));
    run(&["silence", "expire", &id]);
    assert!(run(&["config", "show"]).contains("receiver: team"));
    for (file, part) in [("wrong.yml", "401"), ("bare.yml", "")] {
        let error = with(file).run(&["alert", "query"]).failure();
        assert!(error.contains(part) && !error.contains("guess"), "{file}: {error}");
    }
    with("http.yml")
}

pub(super) fn campanactl_authenticates(name: &'static str) {
    let test = Test::new(name);
    let program = start(&test);
    assert_authenticates(&built_program("campanactl"), &test, &program);
}

pub(super) fn amtool_and_prometheus_authenticate(name: &'static str) {
    let amtool = tool("amtool");
    let test = Test::new(name);
    let program = start(&test);
    let amtool = assert_authenticates(&amtool, &test, &program);

    test.write(
        "rules.yml",
        "groups: [{name: g, interval: 1s, rules: [{alert: Always, expr: vector(1)}]}]\n",
    );
    let http = super::read(&test.pki().path("http.yml"));
    let http: Vec<String> = http.lines().map(|line| format!("    {line}\n")).collect();
    let to = program.address();
    test.write(
        "prometheus.yml",
        &format!(
            "global: {{evaluation_interval: 1s}}\nrule_files: [rules.yml]\nalerting:\n  \
             alertmanagers:\n  - scheme: https\n{}    static_configs: [{{targets: ['{to}']}}]\n",
            http.concat()
        ),
    );
    let prometheus = start_prometheus(test.directory.path(), "1s");
    wait(&format!("Prometheus authenticates: {:#?}", prometheus.log()), || {
        thread::sleep(Duration::from_millis(400));
        amtool.run(&["alert", "query"]).success().contains("Always")
    });
}

/// Returns the parts of a response that the guard controls: status, headers, and the body of a
/// rejection.
fn guard_parts(response: &Response) -> (u16, Vec<Option<String>>, String) {
    let names = [
        "www-authenticate",
        "strict-transport-security",
        "x-frame-options",
        "x-content-type-options",
        "content-type",
    ];
    // The guard does not produce successful responses, so their content is not compared.
    let is_refused = response.status >= 400;
    let wanted = if is_refused { &names[..] } else { &names[..3] };
    let headers = wanted.iter().map(|name| response.header(name).map(str::to_owned)).collect();
    (response.status, headers, if is_refused { response.text() } else { String::new() })
}

/// The status, the guard's headers, and the body.
type GuardResponse = (u16, Vec<Option<String>>, String);

fn responses(name: &'static str) -> Vec<(String, GuardResponse)> {
    let test = Test::new(name);
    let headers = "http_server_config: {headers: {Strict-Transport-Security: max-age=1, \
                   X-Frame-Options: deny}}\n";
    let program = test.start(&format!("{TLS}{headers}{USERS}"));
    let client = test.pki().client(None);
    let to = program.address();
    let mut all = Vec::new();
    for line in ["GET /-/healthy", "GET /api/v2/silences", "HEAD /-/ready", "POST /-/reload"] {
        for user in ["", "ann:secret", "ann:wrong", "nobody:secret", "ann", "ann:", "x:geheim"] {
            let header = if user.is_empty() { String::new() } else { basic(user) };
            let response = client.ask(to, line, &format!("{header}Content-Length: 0\r\n"));
            all.push((format!("{line} {user}"), guard_parts(&response.expect("a response"))));
        }
    }
    let plain = http::request(to, "GET", "/", b"").expect("a response");
    all.push(("plain HTTP".into(), (plain.status, Vec::new(), plain.text())));
    drop(program);
    let program = test.start("rate_limit: {interval: 1h, burst: 2}\n");
    for n in 0..4 {
        let response = program.request("GET", "/-/healthy", b"").expect("a response");
        all.push((format!("request {n}"), guard_parts(&response)));
    }
    all
}

#[test]
#[ignore = "needs Alertmanager"]
fn rejections_match_those_of_alertmanager() {
    let expected = responses("alertmanager");
    for name in ["campana", "campana-std"] {
        for (ours, theirs) in responses(name).iter().zip(&expected) {
            assert_eq!(ours, theirs, "{name}");
        }
    }
}
