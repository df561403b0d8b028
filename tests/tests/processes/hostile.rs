//! Bad input, clients, files and timing: both servers stay up, report the problem and keep working.
#![allow(clippy::print_stderr, reason = "resource use is printed")]

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Launcher, Output, Program},
    http,
    scenario::Behaviour,
    sink::Sink,
};
use rustix::process::Signal;
use tempfile::TempDir;

campana_tests::on_both! {
    invalid_alert_bodies_are_rejected,
    unusual_but_valid_bodies_are_accepted,
    large_bodies_are_refused,
    unfinished_uploads_take_no_memory_for_their_missing_parts,
    heads_that_are_too_large_or_ambiguous_are_refused,
    slow_and_broken_clients_are_disconnected,
    long_responses_arrive_complete_at_the_clients_pace,
    many_idle_connections_do_not_block_the_server,
    hanging_receivers_do_not_delay_others,
    startup_errors_are_explained,
    help_and_version_are_printed,
    a_bad_reload_is_explained_and_changes_nothing,
    signals_reload_and_stop_the_server,
    a_lost_data_directory_is_logged_and_survived,
    a_full_disk_is_logged_and_survived: "needs user namespaces",
    a_corrupt_checkpoint_prevents_startup,
}

const CONFIG: &str = "
route: {receiver: team, group_wait: 1h}
receivers: [{name: team}]
";

/// A server in its own directory.
struct Test {
    directory: TempDir,
    program: Program,
}

impl Test {
    fn start(executable: &Path, flags: &[&str]) -> Self {
        let directory = campana_tests::tempdir();
        Self {
            program: Launcher::new(executable, &directory).config(CONFIG).flags(flags).start(),
            directory,
        }
    }

    fn config(&self) -> PathBuf {
        self.directory.path().join("config.yml")
    }

    fn data(&self) -> PathBuf {
        self.directory.path().join("data")
    }

    #[track_caller]
    fn post(&self, body: &[u8]) -> http::Response {
        self.program.request("POST", "/api/v2/alerts", body).expect("a response")
    }

    #[track_caller]
    fn metric(&self, sample: &str) -> f64 {
        let page = self.program.request("GET", "/metrics", b"").expect("a response").text();
        let line = page.lines().find_map(|line| line.strip_prefix(&format!("{sample} ")));
        let line = line.unwrap_or_else(|| panic!("there is no {sample}"));
        line.parse().expect("a number")
    }

    /// Asserts that the server still accepts alerts.
    #[track_caller]
    fn assert_healthy(&self) {
        self.assert_accepts_alerts(200);
    }

    /// Asserts that a post gets this status and that its alert is listed.
    #[track_caller]
    fn assert_accepts_alerts(&self, status: u16) {
        let body = br#"[{"labels": {"alertname": "StillHere"}}]"#;
        assert_eq!(self.post(body).status, status);
        let list = self.program.request("GET", "/api/v2/alerts", b"").expect("a response");
        assert!(list.text().contains("StillHere"), "{}", list.text());
        let log = self.program.log();
        assert!(!log.iter().any(|line| line.contains("panicked")), "{log:#?}");
    }

    #[track_caller]
    fn logs(&self, text: &str) {
        let found = self.program.wait_log(text, Duration::from_secs(30));
        assert!(found, "{text:?} is missing in {:#?}", self.program.log());
    }
}

fn invalid_alert_bodies_are_rejected(executable: &Path) {
    let test = Test::start(executable, &[]);
    let deep = "[".repeat(200_000);
    let bad: [&[u8]; 15] = [
        b"[",
        b"nul",
        b"{}",
        b"\"text\"",
        b"[1]",
        b"[null]",
        b"[{}]",
        b"[{\"labels\": null}]",
        b"[{\"labels\": []}]",
        b"[{\"labels\": {}}]",
        b"[{\"labels\": {\"a\": null}}]",
        b"[{\"labels\": {\"a\": {\"b\": \"c\"}}}]",
        b"[{\"labels\": {\"\": \"x\"}}]",
        b"[{\"labels\": {\"a\": \"b\"}, \"startsAt\": \"yesterday\"}]",
        deep.as_bytes(),
    ];
    for body in bad {
        let response = test.post(body);
        let shown = String::from_utf8_lossy(&body[..body.len().min(80)]);
        assert!(
            (400..500).contains(&response.status),
            "{shown}: {} {}",
            response.status,
            response.text()
        );
        assert!(response.text().len() > 2, "{shown}: it does not say why");
    }
    assert_eq!(
        test.program.request("GET", "/api/v2/alerts", b"").expect("a response").text().trim(),
        "[]"
    );
    let silence = br#"{"matchers": [null], "startsAt": "2099-01-01T00:00:00Z", "comment": "c",
        "endsAt": "2099-01-02T00:00:00Z", "createdBy": "x"}"#;
    let response = test.program.request("POST", "/api/v2/silences", silence).expect("a response");
    assert!((400..500).contains(&response.status), "{} {}", response.status, response.text());
    test.assert_healthy();
}

fn unusual_but_valid_bodies_are_accepted(executable: &Path) {
    let test = Test::start(executable, &[]);
    let good: [&[u8]; 7] = [
        b"[{\"labels\": {\"alertname\": \"first\"}}] what follows the value is not looked at",
        b"[{\"labels\": {\"alertname\": \"bad\xff\"}}]",
        br#"[{"labels": {"alertname": "lone\ud800"}}]"#,
        br#"[{"labels": {"alertname": "zero\u0000"}}]"#,
        br#"[{"labels": {"alertname": "unknown"}, "more": [{"x": 1}]}]"#,
        "[{\"labels\": {\"alertname\": \"ünïcode 🔔\", \"größe\": \"1\"}}]".as_bytes(),
        b" [ { \"labels\" : { \"a\" : \"b\" , \"empty\" : \"\" } } ] \n",
    ];
    for body in good {
        let response = test.post(body);
        let shown = String::from_utf8_lossy(body);
        assert_eq!(response.status, 200, "{shown}: {}", response.text());
    }
    let long = format!(r#"[{{"labels": {{"alertname": "{}"}}}}]"#, "x".repeat(1 << 20));
    assert_eq!(test.post(long.as_bytes()).status, 200);
    for path in ["/api/v2/alerts", "/api/v2/alerts/groups", "/metrics"] {
        let response = test.program.request("GET", path, b"").expect("a response");
        assert_eq!(response.status, 200);
        assert!(String::from_utf8(response.body).is_ok(), "{path} is UTF-8");
    }
    test.assert_healthy();
}

fn large_bodies_are_refused(executable: &Path) {
    let test = Test::start(executable, &[]);
    let to = test.program.address();
    let head = |rest: &str| {
        format!(
            "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n{rest}\r\n\r\n"
        )
    };
    let announced = http::raw(to, head("Content-Length: 10000000000").as_bytes());
    assert_eq!(announced.expect("a response").status, 413);
    let mut stream = TcpStream::connect(to).expect("it listens");
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a socket");
    stream.write_all(head("Transfer-Encoding: chunked").as_bytes()).expect("it reads");
    let chunk = [b"100000\r\n".as_slice(), &vec![b' '; 1 << 20], b"\r\n"].concat();
    let mut sent = 0;
    while sent < 200 && stream.write_all(&chunk).is_ok() {
        sent += 1;
    }
    let mut response = Vec::new();
    // The server may reset the connection after its response, or instead of it.
    let _ = stream.read_to_end(&mut response);
    let text = String::from_utf8_lossy(&response);
    assert!(sent < 200 || text.contains(" 413 "), "it read {sent} MiB and said {text:?}");
    let silence = vec![b' '; 2 << 20];
    let response = test.program.request("POST", "/api/v2/silences", &silence).expect("a response");
    assert_eq!(response.status, 413);
    test.assert_healthy();
}

fn unfinished_uploads_take_no_memory_for_their_missing_parts(executable: &Path) {
    // Both announce 32 MiB.
    for framing in ["Content-Length: 33554432\r\n", "Transfer-Encoding: chunked\r\n\r\n2000000"] {
        let test = Test::start(executable, &[]);
        let peak_mib = || {
            let path = format!("/proc/{}/status", test.program.pid());
            let status = fs::read_to_string(path).expect("the server runs");
            let kib = status.split_whitespace().skip_while(|it| *it != "VmHWM:").nth(1);
            kib.and_then(|it| it.parse::<u64>().ok()).expect("a size") >> 10
        };
        let before = peak_mib();
        let request = format!(
            "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\
             {framing}\r\n{}",
            " ".repeat(7 << 20)
        );
        let uploads = [(); 8].map(|()| {
            let mut stream = TcpStream::connect(test.program.address()).expect("it listens");
            stream.write_all(request.as_bytes()).expect("it reads");
            stream
        });
        test.assert_healthy();
        for mut stream in uploads {
            // The server closes the connection once it has read everything.
            stream.shutdown(Shutdown::Write).expect("a socket");
            let mut response = String::new();
            let _ = stream.read_to_string(&mut response);
            assert!(!response.contains(" 503 "), "the uploads fit into the budget");
        }
        let growth = peak_mib().saturating_sub(before);
        assert!(growth < 128, "56 MiB of bodies took {growth} MiB with {framing:?}");
    }
}

fn heads_that_are_too_large_or_ambiguous_are_refused(executable: &Path) {
    let test = Test::start(executable, &[]);
    let to = test.program.address();
    let large = format!("GET / HTTP/1.1\r\nHost: x\r\nX: {}\r\n\r\n", "y".repeat(1 << 20));
    let long = format!("GET /{} HTTP/1.1\r\nHost: x\r\n\r\n", "y".repeat(1 << 20));
    let many = format!("GET / HTTP/1.1\r\nHost: x\r\n{}\r\n", "a: b\r\n".repeat(100_000));
    for head in [&large, &long, &many] {
        // The unread rest of the request may reset the connection before the response is read.
        if let Ok(response) = http::raw(to, head.as_bytes()) {
            assert!((400..500).contains(&response.status), "{}", response.head);
        }
    }
    let post = "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n";
    let bad = [
        format!("{post}Content-Length: 2\r\nContent-Length: 3\r\n\r\n[]"),
        format!("{post}Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
        format!("{post}Content-Length: -1\r\n\r\n"),
        format!("{post}Content-Length: two\r\n\r\n[]"),
        format!("{post}Transfer-Encoding: gzip\r\n\r\n[]"),
        format!("{post}Transfer-Encoding: chunked\r\n\r\nzz\r\n"),
        "GET / HTTP/9.9\r\nHost: x\r\n\r\n".to_owned(),
        "nonsense\r\n\r\n".to_owned(),
        "GET / HTTP/1.1\r\nbad header\r\n\r\n".to_owned(),
        "\0\0\0\0\r\n\r\n".to_owned(),
    ];
    for request in &bad {
        // Closing the connection without a response is acceptable too.
        if let Ok(response) = http::raw(to, request.as_bytes()) {
            assert!(response.status >= 400, "{request:?}: {}", response.head);
        }
    }
    let close = "Connection: close\r\n\r\n";
    let unknown = http::raw(to, format!("BREW / HTTP/1.1\r\nHost: x\r\n{close}").as_bytes());
    let status = unknown.expect("a response").status;
    assert!((400..502).contains(&status), "{status}");
    let old = http::raw(to, b"GET /-/healthy HTTP/1.0\r\n\r\n").expect("a response");
    assert_eq!((old.status, old.text().as_str()), (200, "OK"));
    test.assert_healthy();
}

fn slow_and_broken_clients_are_disconnected(executable: &Path) {
    let test = Test::start(executable, &[]);
    let to = test.program.address();
    let post = "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n";
    let half = format!("{post}Content-Length: 100\r\n\r\n[{{");
    let open = |bytes: &str| {
        let mut stream = TcpStream::connect(to).expect("it listens");
        stream.write_all(bytes.as_bytes()).expect("it reads");
        stream.set_read_timeout(Some(Duration::from_secs(50))).expect("a socket");
        stream
    };
    // Clients that disconnect in mid-request are cleaned up immediately.
    for _ in 0..50 {
        open(&half).shutdown(Shutdown::Write).expect("a socket");
        drop(open(&half));
        drop(open("POST /api/v2/al"));
    }
    // Stalled clients are disconnected, after 10 s in the head and after 30 s in the body.
    let began = Instant::now();
    let slow_head = open("GET /-/heal");
    let slow_body = open(&half);
    let ends = [(slow_head, 20), (slow_body, 45)].map(|(mut stream, limit)| {
        thread::spawn(move || {
            let ended = stream.read_to_end(&mut Vec::new());
            (began.elapsed() < Duration::from_secs(limit)
                && ended.as_ref().err().map(std::io::Error::kind)
                    != Some(std::io::ErrorKind::WouldBlock))
            .then_some(())
            .ok_or_else(|| format!("{ended:?} after {:?}", began.elapsed()))
        })
    });
    test.assert_healthy();
    for end in ends {
        end.join().expect("no panic").expect("the client is disconnected");
    }
    test.assert_healthy();
}

fn long_responses_arrive_complete_at_the_clients_pace(executable: &Path) {
    let test = Test::start(executable, &[]);
    let to = test.program.address();
    let text = "é<x>".repeat(100);
    for part in 0..10 {
        let alerts = (0..400).map(|n| {
            let labels = format!(r#""alertname": "A{part}", "instance": "{n}""#);
            format!(r#"{{"labels": {{{labels}}}, "annotations": {{"summary": "{text}"}}}}"#)
        });
        let body = format!("[{}]", alerts.collect::<Vec<_>>().join(","));
        assert_eq!(test.post(body.as_bytes()).status, 200);
    }
    for path in ["/api/v2/alerts", "/api/v2/alerts/groups"] {
        let whole = test.program.request("GET", path, b"").expect("a response").text();
        let list: serde_json::Value = serde_json::from_str(&whole).expect("valid JSON");
        assert_eq!(list.to_string().matches("fingerprint").count(), 4000);
        assert!(whole.len() > 4 << 20 && whole.ends_with("]\n"), "{}", whole.len());
        let ask = |line: &str, rest: &str| {
            let mut stream = TcpStream::connect(to).expect("it listens");
            stream.set_read_timeout(Some(Duration::from_secs(50))).expect("a socket");
            stream
                .write_all(format!("GET {line}\r\nHost: x\r\n{rest}\r\n").as_bytes())
                .expect("room");
            stream
        };
        // An HTTP/1.0 client gets the same body without chunking, however slowly it reads.
        let mut stream = ask(&format!("{path} HTTP/1.0"), "");
        let mut response = Vec::new();
        let mut buffer = vec![0; 50_000];
        loop {
            let n = stream.read(&mut buffer).expect("it goes on");
            response.extend_from_slice(&buffer[..n]);
            thread::sleep(Duration::from_millis(3));
            if n == 0 {
                break;
            }
        }
        let response = String::from_utf8(response).expect("UTF-8");
        let (head, body) = response.split_once("\r\n\r\n").expect("a head");
        assert!(!head.to_ascii_lowercase().contains("chunked"), "{head}");
        assert!(body == whole, "{head}\n{} of {} bytes", body.len(), whole.len());
        // Clients that disconnect are cleaned up, and a connection that stays open can be reused.
        for _ in 0..20 {
            ask(&format!("{path} HTTP/1.1"), "").read_exact(&mut [0; 1000]).expect("it begins");
        }
        let mut twice = ask(
            &format!("{path} HTTP/1.1"),
            "\r\nGET /-/healthy HTTP/1.1\r\nHost: x\r\nConnection: close\r\n",
        );
        assert_response_ends_with_ok(&mut twice);
    }
    test.assert_healthy();
}

#[track_caller]
fn assert_response_ends_with_ok(stream: &mut TcpStream) {
    let mut response = Vec::new();
    stream.read_to_end(&mut response).expect("it ends");
    assert!(response.ends_with(b"\r\n\r\nOK"), "{}", response.len());
}

fn many_idle_connections_do_not_block_the_server(executable: &Path) {
    let test = Test::start(executable, &[]);
    let to = test.program.address();
    let mut idle = Vec::new();
    for i in 0..1500 {
        let Ok(mut stream) = TcpStream::connect(to) else { break };
        // Some connections send nothing, some half a head, and some are between two requests.
        let bytes: &[u8] = match i % 3 {
            0 => b"",
            1 => b"GET / HT",
            _ => b"GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n",
        };
        // A connection that the connection limit rejected may fail here.
        let _ = stream.write_all(bytes);
        idle.push(stream);
    }
    assert!(idle.len() > 1000, "{}", idle.len());
    // A rejected client retries.
    let end = Instant::now() + Duration::from_secs(20);
    while test.program.request("GET", "/-/healthy", b"").is_err() {
        assert!(Instant::now() < end, "it serves nobody while others idle");
        thread::sleep(Duration::from_millis(100));
    }
    drop(idle);
    thread::sleep(Duration::from_millis(300));
    test.assert_healthy();
}

fn hanging_receivers_do_not_delay_others(executable: &Path) {
    const RECEIVERS: usize = 6;
    let directory = campana_tests::tempdir();
    let path = |name: &str| directory.path().join(name);
    let hangs = Sink::open().expect("a free port");
    let good = Sink::open().expect("a free port");
    hangs.behave(Behaviour::Hangs);
    fs::write(path("good"), good.url()).expect("the directory is writable");
    // The URL file becomes a pipe below. Nothing writes to it, so reading it blocks forever.
    fs::write(path("pipe"), good.url()).expect("the directory is writable");
    let mut routes = String::new();
    let mut receivers = String::new();
    let mut add = |name: &str, place: String| {
        routes += &format!("  - {{matchers: [to={name}], receiver: {name}}}\n");
        receivers += &format!("- {{name: {name}, webhook_configs: [{{{place}}}]}}\n");
    };
    for n in 0..RECEIVERS {
        add(&format!("hangs{n}"), format!("url: '{}'", hangs.url()));
    }
    add("pipe", format!("url_file: '{}'", path("pipe").display()));
    add("good", format!("url_file: '{}'", path("good").display()));
    let config = format!(
        "route:\n  receiver: good\n  group_by: [alertname]\n  group_wait: 100ms\n  \
         group_interval: 5m\n  routes:\n{routes}receivers:\n{receivers}"
    );
    fs::write(path("config.yml"), config).expect("the directory is writable");
    let flags = ["--dispatch.warm-up=0s"];
    let test =
        Test { program: Launcher::new(executable, &directory).flags(flags).start(), directory };
    fs::remove_file(test.directory.path().join("pipe")).expect("it is ours");
    let made = Command::new("mkfifo").arg(test.directory.path().join("pipe")).status();
    assert!(made.expect("it is there").success());

    let alerts = |to: &str, count: usize| {
        let alert = |n| format!(r#"{{"labels": {{"alertname": "{to}{n}", "to": "{to}"}}}}"#);
        let all: Vec<String> = (0..count).map(alert).collect();
        assert_eq!(test.post(format!("[{}]", all.join(",")).as_bytes()).status, 200);
    };
    for n in 0..RECEIVERS {
        alerts(&format!("hangs{n}"), 100);
    }
    alerts("pipe", 30);
    // Wait for the limit of requests in flight, plus one for each of the other receivers.
    let end = Instant::now() + Duration::from_secs(60);
    while hangs.count() < 200 {
        assert!(Instant::now() < end, "only {} are tried", hangs.count());
        thread::sleep(Duration::from_millis(50));
    }
    for n in 0..3 {
        let began = Instant::now();
        alerts("good", n + 1);
        while good.count() <= n {
            assert!(began.elapsed() < Duration::from_secs(10), "the others hold it up");
            thread::sleep(Duration::from_millis(10));
        }
    }
    let pid = test.program.pid();
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let figures = status.lines().filter(|it| it.starts_with("VmRSS") || it.starts_with("Threads"));
    eprintln!("{} under way: {:?}", hangs.count(), figures.collect::<Vec<_>>());
    test.assert_healthy();
}

fn startup_errors_are_explained(executable: &Path) {
    let directory = campana_tests::tempdir();
    let path = |name: &str| directory.path().join(name).display().to_string();
    fs::write(path("good.yml"), CONFIG).expect("the directory is writable");
    fs::write(path("bad.yml"), "route: {receiver: nobody}\nreceivers: []\n").expect("ours");
    fs::write(path("typo.yml"), format!("{CONFIG}\nbogus: 1\n")).expect("ours");
    fs::write(path("broken.yml"), "route: [\n").expect("ours");
    fs::write(path("file"), "").expect("ours");
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port");
    let taken = taken.local_addr().expect("a port").to_string();
    let listen = format!("--web.listen-address={taken}");
    let storage = format!("--storage.path={}/below", path("file"));
    let cases: [(&str, &[&str], &str); 10] = [
        ("missing.yml", &[], "missing.yml"),
        ("bad.yml", &[], "nobody"),
        ("typo.yml", &[], "bogus"),
        ("broken.yml", &[], "broken.yml"),
        ("good.yml", &["--no-such-flag"], "--no-such-flag"),
        ("good.yml", &["--data.retention=five"], "five"),
        ("good.yml", &["--enable-feature=nonsense"], "nonsense"),
        ("good.yml", &["--web.external-url=ftp://x"], "ftp"),
        ("good.yml", &[&listen], &taken),
        ("good.yml", &[&storage], "file"),
    ];
    for (config, flags, expected) in cases {
        let launcher = Launcher::new(executable, &directory).path("--config.file", config.as_ref());
        let error = launcher.flags(flags).try_start().expect_err(expected);
        assert!(error.contains("exit status: 1:"), "{config} {flags:?}: {error}");
        assert!(error.contains(expected), "{config} {flags:?} does not say {expected}: {error}");
        assert!(!error.contains("panicked"), "{error}");
    }
}

fn help_and_version_are_printed(executable: &Path) {
    let Output { code, out: text, err } = Output::of(Command::new(executable).arg("--help"));
    assert_eq!((code, err.as_str()), (0, ""));
    for flag in ["--config.file", "--storage.path", "--web.listen-address", "--data.retention"] {
        assert!(text.contains(flag), "{flag} is missing in:\n{text}");
    }
    let Output { code, out: text, err } = Output::of(Command::new(executable).arg("--version"));
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(text.contains("version"), "{text}");
    Output::of(Command::new(executable).arg("-h")).success();
}

fn a_bad_reload_is_explained_and_changes_nothing(executable: &Path) {
    let test = Test::start(executable, &[]);
    let sample = "alertmanager_config_last_reload_successful";
    assert_eq!(test.metric(sample), 1.0);
    let reload = || test.program.request("POST", "/-/reload", b"").expect("a response");
    let bad: [(&[u8], &str); 5] = [
        (b"route: {receiver: nobody}\nreceivers: []\n", "nobody"),
        (b"route: [\n", "config.yml"),
        (b"\xff\xfe\x00", ""),
        (b"", "route"),
        (b"a: &a [*a, *a]\n", ""),
    ];
    for (text, expected) in bad {
        fs::write(test.config(), text).expect("the directory is writable");
        let response = reload();
        let shown = String::from_utf8_lossy(text);
        assert_eq!(response.status, 500, "{shown:?}: {}", response.text());
        assert!(response.text().contains("failed to reload config"), "{}", response.text());
        assert!(response.text().contains(expected), "{shown:?}: {}", response.text());
        assert_eq!(test.metric(sample), 0.0);
    }
    fs::remove_file(test.config()).expect("the directory is writable");
    assert_eq!(reload().status, 500);
    let status = test.program.request("GET", "/api/v2/status", b"").expect("a response").text();
    assert!(status.contains("receiver: team"), "{status}");
    fs::write(test.config(), CONFIG).expect("the directory is writable");
    assert_eq!(reload().status, 200);
    assert_eq!(test.metric(sample), 1.0);
    test.assert_healthy();
}

fn signals_reload_and_stop_the_server(executable: &Path) {
    let mut test = Test::start(executable, &[]);
    fs::write(test.config(), CONFIG.replace("team", "crew")).expect("the directory is writable");
    test.program.signal(Signal::HUP);
    let end = Instant::now() + Duration::from_secs(30);
    let status = || test.program.request("GET", "/api/v2/status", b"").expect("a response").text();
    while !status().contains("receiver: crew") {
        assert!(Instant::now() < end, "it does not reload");
        thread::sleep(Duration::from_millis(20));
    }
    fs::write(test.config(), "route: [\n").expect("the directory is writable");
    test.program.signal(Signal::HUP);
    test.logs("level=ERROR");
    fs::write(test.config(), CONFIG).expect("the directory is writable");
    test.assert_healthy();
    for signal in [Signal::TERM, Signal::INT] {
        let began = Instant::now();
        test.program.signal(signal);
        assert_eq!(test.program.wait(), Ok(0), "{:#?}", test.program.log());
        assert!(began.elapsed() < Duration::from_secs(8), "{:?}", began.elapsed());
        let files = fs::read_dir(test.data()).expect("it is there");
        let names = files.map(|file| file.expect("it is there").file_name());
        // The journal is that since the spare checkpoint.
        let kinds = names.filter_map(|name| Some(name.to_str()?.split('.').nth(1)?.to_owned()));
        let mut state = Vec::from_iter(kinds.filter(|kind| !kind.starts_with("history")));
        state.sort();
        assert_eq!(state, ["checkpoint", "journal", "spare"]);
        test.program = Launcher::new(executable, &test.directory).start();
        let list = test.program.request("GET", "/api/v2/alerts", b"").expect("a response").text();
        assert!(list.contains("StillHere"), "{list}");
    }
}

fn a_lost_data_directory_is_logged_and_survived(executable: &Path) {
    let mut test = Test::start(executable, &["--data.maintenance-interval=200ms"]);
    test.assert_healthy();
    fs::remove_dir_all(test.data()).expect("the directory is writable");
    // Put a file in its place, so that the directory cannot be recreated.
    fs::write(test.data(), "").expect("the directory is writable");
    test.logs("level=ERROR");
    test.assert_healthy();
    let end = Instant::now() + Duration::from_secs(30);
    while test.metric("alertmanager_nflog_maintenance_errors_total") < 1.0 {
        assert!(Instant::now() < end, "the failure is not counted");
        thread::sleep(Duration::from_millis(20));
    }
    test.program.signal(Signal::TERM);
    // The unsaved state is lost, which the server must report but cannot prevent.
    test.program.wait().expect("it ends all the same");
}

fn a_full_disk_is_logged_and_survived(executable: &Path) {
    let directory = campana_tests::tempdir();
    let program = Launcher::new(executable, &directory)
        .config(CONFIG)
        .flags(["--data.maintenance-interval=200ms"])
        .in_namespace("mkdir data && mount -t tmpfs -o size=64k tmpfs data")
        .start();
    let test = Test { directory, program };
    let text = "x".repeat(200);
    let alert = |i: u32| format!(r#"{{"labels": {{"alertname": "A{i}", "text": "{text}"}}}}"#);
    let alerts: Vec<String> = (0..1000).map(alert).collect();
    let response = test.post(format!("[{}]", alerts.join(",")).as_bytes());
    assert_eq!(response.status, 503, "they are not durable");
    assert!(String::from_utf8_lossy(&response.body).contains("the alerts were accepted"));
    test.logs("No space left on device");
    test.assert_accepts_alerts(503);
}

fn a_corrupt_checkpoint_prevents_startup(executable: &Path) {
    let mut test = Test::start(executable, &[]);
    test.assert_healthy();
    assert_eq!(test.program.stop(), Ok(0));
    let file = test.data().join("campana.checkpoint");
    let mut bytes = fs::read(&file).expect("it is ours");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, &bytes).expect("it is ours");
    let error =
        Launcher::new(executable, &test.directory).try_start().expect_err("it must not start");
    assert!(error.contains("exit status: 1") && error.contains("checkpoint"), "{error}");
    assert_eq!(fs::read(&file).expect("it is ours"), bytes, "what is left of it is not touched");
}
