//! Readers of a large history stay within their memory budget, and keep no other request out.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::Path,
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use campana_core::{
    engine::HISTORY_FILE_BYTES,
    label::Labels,
    time::{Stamp, Timestamp},
};
use campana_model::alert::Alert;
use campana_storage::history::{Lifecycle, NotificationFields, Writer, bundle, file_name, header};
use campana_tests::{
    drivers::{Launcher, Program, built_program},
    http,
};
use serde_json::json;

campana_tests::on_both! {
    eight_readers_add_at_most_100_mib,
    clients_that_do_not_read_keep_no_post_out,
}

const CONFIG: &str = "route: {receiver: team, group_by: [alertname]}
receivers: [{name: team, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}]";

/// Writes `bytes` of recent history, in which `distinct` alerts fire in turn, ten to a group.
/// `padding` is the length of one label, which a file stores once but a reader for each alert.
fn write_history(directory: &Path, bytes: usize, distinct: u64, padding: usize) {
    let present = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    let mut now = Timestamp::EPOCH + (present - Duration::from_secs(12 * 3600));
    let (mut next, padding) = (0, "x".repeat(padding));
    let files = (bytes as u64).div_ceil(HISTORY_FILE_BYTES);
    for number in 1..=files {
        let (mut file, mut writer) = (header(now.as_micros()), Writer::default());
        writer.run(now, "0.2.0", "", Lifecycle::GoesOn);
        writer.config(now, 1, CONFIG);
        writer.whole(now);
        while file.len() < bytes / files as usize {
            let (ids, name) = ((next..next + 10).map(|n| n % distinct), format!("A{}", next % 50));
            let sent = NotificationFields {
                receiver: "team",
                integration: "webhook[0]",
                group_key: &name,
                reason: "first notification",
                error: "",
                attempts: 1,
                took_us: 900,
            };
            for id in ids.clone() {
                let pod = format!("pod-{id}");
                let alert = Alert {
                    labels: Labels::from_pairs([
                        ("alertname", &name),
                        ("job", &padding),
                        ("pod", &pod),
                    ]),
                    annotations: Labels::from_pairs([("summary", format!("{pod} is down"))]),
                    generator_url: "http://p/g".into(),
                    starts_at: Stamp::utc(now),
                    ends_at: Stamp::ZERO,
                    updated_at: now,
                    timeout: false,
                };
                writer.fires(now, &alert, id, false);
            }
            writer.notified(now, &sent, ids.clone().map(|id| (id, false)));
            (now, next) = (now + Duration::from_millis(20), next + 10);
            ids.clone().for_each(|id| writer.ends(now, id, now, true));
            writer.notified(now, &sent, ids.map(|id| (id, true)));
            file.extend(writer.take());
        }
        fs::write(directory.join(file_name(number)), file).expect("a file");
    }
}

fn start(executable: &Path, directory: &Path) -> Program {
    Launcher::new(executable, directory).config(CONFIG).flags(["--storage.path=."]).start()
}

/// Returns the peak resident memory, or 0 on a system without `/proc`.
fn peak_mib(server: &Program) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", server.pid())).unwrap_or_default();
    let kib = status.split_whitespace().skip_while(|it| *it != "VmHWM:").nth(1);
    kib.map_or(0, |it| it.parse::<u64>().expect("a number") >> 10)
}

/// Sends a GET request without a timeout.
fn get(server: &Program, path: &str) -> http::Response {
    let mut stream = TcpStream::connect(server.address()).expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nConnection: close\r\nHost: a\r\n\r\n");
    http::round_trip(&mut stream, request.as_bytes()).expect("a response")
}

/// Sends eight requests at once, checks the memory that they add, and returns it in MiB.
fn read_together(server: &Program) -> u64 {
    let idle = peak_mib(server);
    let paths = [
        "/history",
        "/history?range=week",
        "/history?filter=alertname%3DA0",
        "/alerts/0123456789abcdef?days=7",
        "/api/v2/history?limit=10000",
        "/api/v2/history/problems?limit=10000",
        "/api/v2/history/report",
        "/api/v2/history/files",
    ];
    thread::scope(|scope| {
        for path in paths {
            scope.spawn(move || {
                let mut statuses = (0..200).map(|retries| {
                    thread::sleep(Duration::from_secs(retries.min(5)));
                    get(server, path).status
                });
                let status = statuses.find(|status| *status != 503);
                assert_eq!(status, Some(if path.contains("alerts") { 404 } else { 200 }), "{path}");
            });
        }
    });
    let added = peak_mib(server) - idle;
    assert!(added <= 100, "eight readers added {added} MiB");
    added
}

fn eight_readers_add_at_most_100_mib(executable: &Path) {
    let directory = campana_tests::tempdir();
    write_history(directory.path(), 2 << 20, u64::MAX, 3000);
    let server = start(executable, directory.path());
    read_together(&server);
    assert!(get(&server, "/history").text().contains("the result is incomplete"));
    let body = json!({"config": CONFIG}).to_string();
    let response = server.request("POST", "/api/v2/what-if", body.as_bytes()).expect("a response");
    assert!(response.text().contains("would exceed the memory budget"), "{}", response.text());
}

fn clients_that_do_not_read_keep_no_post_out(executable: &Path) {
    let directory = campana_tests::tempdir();
    // One record that is larger than the buffers of a socket.
    write_history(directory.path(), 100, 1, 16 << 20);
    let written = fs::read(directory.path().join(file_name(1))).expect("it is there");
    let server = start(executable, directory.path());
    let files = bundle::unpack(&get(&server, "/api/v2/history/files").body).expect("a bundle");
    // The records that the server has not written yet can follow.
    assert!(files[0].1.starts_with(&written));
    let stall = |_| {
        let mut stream = TcpStream::connect(server.address()).expect("it listens");
        stream.write_all(b"GET /api/v2/history/files HTTP/1.1\r\nHost: a\r\n\r\n").expect("sent");
        stream.read_exact(&mut [0]).expect("the response begins");
        stream
    };
    let _stalled: Vec<TcpStream> = (0..24).map(stall).collect();
    let refused = get(&server, "/api/v2/history/files");
    assert_eq!((refused.status, refused.header("retry-after")), (503, Some("5")));
    let posted = server.request("POST", "/api/v2/alerts", br#"[{"labels": {"a": "b"}}]"#);
    assert_eq!((posted.expect("a response").status, get(&server, "/metrics").status), (200, 200));
}

#[test]
#[ignore = "measures readers of twice the default maximum of history"]
#[allow(clippy::print_stdout, reason = "it measures")]
fn measurement_of_readers_of_the_largest_history() {
    for (name, distinct) in [("ever-new", u64::MAX), ("flapping", 50)] {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::remove_dir_all(&directory).ok();
        fs::create_dir_all(&directory).expect("a directory");
        write_history(&directory, 200_000_000, distinct, 20);
        for program in ["campana", "campana-std"] {
            let added = read_together(&start(&built_program(program), &directory));
            println!("{name} alerts, {program}: eight readers added {added} MiB");
        }
    }
}
