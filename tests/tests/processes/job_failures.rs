//! The output of a failed job, and clearing its failure, on a real server.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Ctl, Launcher, Program},
    http,
    mock::{self, Server, Tls},
};
use serde_json::Value;

campana_tests::on_both! {
    the_output_is_in_messages_but_not_in_sms_calls_or_history,
    a_team_clears_only_its_own_failures,
}

const MAIN: &str = "
route: {receiver: all, group_by: ['...'], group_wait: 0s}
receivers:
- name: all
  matrix_configs: [{api_url: 'URL/matrix', access_token: t, room_id: '!r'}]
  ntfy_configs: [{api_url: 'URL/ntfy', topic: t}]
  dingtalk_configs: [{webhook_url: 'URL/dingtalk'}]
  sns_configs:
  - api_url: 'URL/topic'
    topic_arn: 'arn:aws:sns:x:1:T'
    sigv4: &keys {region: x, access_key: a, secret_key: s}
  - {api_url: 'URL/phone', phone_number: '+11', sigv4: *keys}
  twilio_configs:
  - {api_url: 'URL/sms', account_sid: a, auth_token: t, from: f, to: ['+11']}
  - {api_url: 'URL/call', account_sid: a, auth_token: t, from: f, to: ['+11'], mode: call}
";

const ACCESS: &str = "
heartbeats: [{name: job}]
access:
  tokens:
  - {user: ann, token_file: ann.token}
  - {user: job, token_file: job.token}
  - {user: sam, token_file: sam.token}
  grants:
  - {users: [ann], may: [read]}
  - {users: [ann], may: [acknowledge], scope: {instance: [a, b]}}
  - {users: [sam], may: [admin]}
  - {users: [job], may: [beat, read]}
";

fn launcher(executable: &Path, directory: &Path, main: &str, extensions: &str) -> Launcher {
    let path = directory.join("extensions.yml");
    fs::write(&path, extensions).expect("the directory is writable");
    Launcher::new(executable, directory).config(main).path("--config.extensions-file", &path)
}

/// Sends a request with the token of a user, and returns the status and the body of the response.
fn send(server: &Program, user: &str, line: &str, headers: &str, body: &str) -> (u16, String) {
    let (to, length) = (server.address(), body.len());
    let request = format!(
        "{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\nContent-Length: {length}\r\n\
         Authorization: Bearer {user}-0123456789abcdef\r\n{headers}\r\n{body}"
    );
    let response = http::raw(to, request.as_bytes()).expect("a response");
    (response.status, String::from_utf8_lossy(&response.body).into_owned())
}

/// Waits for the first message to a service, and returns its body.
fn message(services: &Server, service: &str) -> String {
    let end = Instant::now() + Duration::from_secs(60);
    loop {
        let all = services.received().into_iter();
        if let Some(sent) =
            all.filter(|sent| !sent.body.is_empty()).find(|sent| sent.line.contains(service))
        {
            return sent.body;
        }
        assert!(Instant::now() < end, "no message to {service}");
        thread::sleep(Duration::from_millis(20));
    }
}

fn the_output_is_in_messages_but_not_in_sms_calls_or_history(executable: &Path) {
    let directory = campana_tests::tempdir();
    let services = Server::start(Tls::None, |_| mock::response("200 OK", "", "{}"));
    let url = format!("http://{}", services.address());
    let extensions = "heartbeats: [{name: job, include_output: true}]";
    let launcher = launcher(executable, directory.path(), &MAIN.replace("URL", &url), extensions)
        .env("AWS_EC2_METADATA_SERVICE_ENDPOINT", &url);
    let mut server = launcher.start();
    let output = "copying <b>\n\x1b[31mDiskquota exceeded\n";
    for target in ["job/1", "job/1?instance=a"] {
        let line = format!("POST /api/v2/heartbeats/{target}");
        assert_eq!(send(&server, "job", &line, "", output).0, 200);
    }
    for (service, text) in [
        ("/matrix", r"copying \u0026lt;b\u0026gt;\nDiskquota exceeded"),
        ("/ntfy", r"\n  Diskquota exceeded"),
        ("/dingtalk", r"\n  - Diskquota exceeded"),
        ("/topic", "Diskquota"),
    ] {
        let body = message(&services, service).replace('&', r"\u0026");
        assert!(body.contains(text), "{body}");
    }
    for service in ["/phone", "/sms", "/call"] {
        let body = message(&services, service);
        assert!(body.contains("failed") && !body.contains("Diskquota"), "{body}");
    }
    let (_, alerts) = send(&server, "job", "GET /api/v2/alerts", "", "");
    let alerts: Value = serde_json::from_str(&alerts).expect("JSON");
    let line = format!("GET /alerts/{}", alerts[0]["fingerprint"].as_str().expect("a string"));
    let (_, page) = send(&server, "job", &line, "", "");
    assert!(page.contains("copying &lt;b&gt;\nDiskquota exceeded</pre>"), "{page}");

    // A start writes the restored alerts and records into a new file of history.
    server.stop().expect("it stops");
    launcher.start().stop().expect("it stops");
    let files = fs::read_dir(directory.path().join("data")).expect("the server has made it");
    let paths = files.map(|file| file.expect("an entry").path());
    let paths = paths.filter(|path| path.to_string_lossy().contains("campana.history."));
    let history = paths.map(fs::read).collect::<Result<Vec<_>, _>>().expect("readable").concat();
    let history = String::from_utf8_lossy(&history);
    assert!(history.contains("exit status 1") && !history.contains("Diskquota"));
}

fn a_team_clears_only_its_own_failures(executable: &Path) {
    let directory = campana_tests::tempdir();
    let main = "{route: {receiver: nobody}, receivers: [{name: nobody}]}";
    for user in ["ann", "job", "sam"] {
        let path = directory.path().join(format!("{user}.token"));
        fs::write(path, format!("{user}-0123456789abcdef")).expect("the directory is writable");
    }
    let server = launcher(executable, directory.path(), main, ACCESS).start();
    for host in ["a", "b", "c", "d", "e"] {
        let line = format!("POST /api/v2/heartbeats/job/1?instance={host}");
        assert_eq!(send(&server, "job", &line, "", "").0, 200);
    }
    let buttons = |user| {
        let (_, page) = send(&server, user, "GET /status", "", "");
        page.matches(">Clear").count()
    };
    assert_eq!(["job", "ann", "sam"].map(buttons), [0, 2, 6]);

    for (user, query, status) in [
        ("job", "?instance=a", 403),
        ("ann", "", 403),
        ("ann", "?instance=c", 403),
        ("ann", "?instance=a", 200),
    ] {
        let line = format!("DELETE /api/v2/heartbeat-failures/job{query}");
        assert_eq!(send(&server, user, &line, "", "").0, status, "{user} {query}");
    }
    let form = "heartbeat=job&sender=instance%3Db";
    for (site, status) in [("cross-site", 403), ("same-origin", 303)] {
        let headers = format!("Sec-Fetch-Site: {site}\r\n");
        assert_eq!(send(&server, "ann", "POST /status", &headers, form).0, status);
    }
    let http_config = directory.path().join("http.yml");
    fs::write(&http_config, "authorization: {credentials: sam-0123456789abcdef}")
        .expect("writable");
    let ctl = Ctl::new(&directory).server(&server.url());
    let ctl = ctl.flag(&format!("--http.config.file={}", http_config.display()));
    let clear = |words: &[&str]| ctl.run(&[&["heartbeat", "clear"], words].concat());
    assert_eq!(clear(&["job", "instance=\"c\""]).success(), "Cleared 1 failure.\n");
    assert!(clear(&["job", "instance=c"]).success().starts_with("No sender"));
    assert!(clear(&["job", "d"]).failure().contains("instance=db1"));
    assert!(clear(&["jobs"]).failure().contains("unknown heartbeat"));
    assert_eq!(clear(&["job"]).success(), "Cleared 2 failures.\n");
    let (_, alerts) = send(&server, "sam", "GET /api/v2/alerts", "", "");
    assert_eq!(alerts.trim(), "[]");
    for parts in [
        ["heartbeat.clear", "user=ann", "AccessDenied"],
        ["heartbeat.clear", "user=sam", "Succeeded"],
    ] {
        assert!(!server.wait_lines(&parts).is_empty());
    }
}
