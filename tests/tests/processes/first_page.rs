//! Measures the latency and size of the first page of alerts, on both servers.
//!
//! ```sh
//! cargo build --profile dist
//! export CAMPANA_BIN=$PWD/target/dist
//! cargo test --workspace --test processes first_page -- --ignored --nocapture
//! ```
//!
//! It prints the figures, and fails if the page is too slow or too large. To compare its CPU time
//! with that of another build, set `CAMPANA_BASELINE_BIN` to that build's directory.
#![allow(clippy::print_stdout, reason = "the tables are what it is for")]

use std::{
    collections::BTreeSet,
    env,
    fmt::Write as _,
    fs,
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use campana_core::time::{Stamp, Timestamp, rfc3339};
use campana_tests::{
    drivers::{Launcher, Program, built_program},
    http,
};
use serde_json::{Value, json};

/// The number of requests per page.
const TIMES: usize = 15;

/// The maximum median latency of the first page with [`MANY`] alerts.
const BOUND: Duration = Duration::from_millis(300);

/// The largest number of alerts that is measured.
const MANY: usize = 50_000;

/// The maximum uncompressed size of the first page and its assets.
const BYTES_MAX: usize = 150_000;

/// The number of alerts with which two builds are compared.
const STORM: usize = 20_000;

/// The maximum CPU time of a list, relative to the baseline build.
const CPU_RATIO_MAX: f64 = 1.5;

/// A configuration that sends nothing during the measurement. Groups average 20 alerts.
const CONFIG: &str = "
route:
  receiver: on-call
  group_by: [alertname, cluster]
  group_wait: 2h
  routes:
    - {receiver: database, matchers: [team=\"team-1\"]}
    - {receiver: network, matchers: ['team=~\"team-(2|3)\"']}
receivers: [{name: on-call}, {name: database}, {name: network}]
inhibit_rules:
  - source_matchers: [severity=\"critical\"]
    target_matchers: [severity=\"info\"]
    equal: [cluster, instance]
";

/// The description and URL of each measured page.
const PAGES: [(&str, &str); 8] = [
    ("first page", "/"),
    ("two words", "/?q=host-0123+slow"),
    ("words that nothing has", "/?q=nothing+at+all"),
    ("one severity", "/?filter=severity%3D%22critical%22"),
    ("all states", "/?state=all"),
    ("a question for the age", "/?filter=%40age%3E1h"),
    ("by labels of choice", "/?rows=labels&group=team,severity"),
    ("each alert", "/?rows=alert"),
];

fn rfc3339(seconds: i64) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("later than 1970").as_secs();
    let at = now.cast_signed() + seconds;
    let mut text = String::new();
    rfc3339::write_millis(&mut text, Stamp::utc(Timestamp::from_parts(at, 0)));
    text
}

/// Returns an alert with 8 labels and 2 annotations, and with `extra` further labels.
fn alert(n: usize, groups: usize, extra: usize) -> Value {
    let severity = ["critical", "warning", "warning", "info"][n % 4];
    let starts_at = rfc3339(-((n % 240) as i64) * 60);
    let mut alert = json!({
        "startsAt": starts_at,
        "endsAt": rfc3339(7200),
        "generatorURL": "http://prometheus.example:9090/graph?g0.expr=latency&g0.tab=1",
        "labels": {
            "alertname": format!("HighLatency{:04}", n % groups),
            "cluster": "eu-west-1",
            "instance": format!("host-{:05}:9100", n / 2),
            "job": "node",
            "pod": format!("frontend-7d9c5b8f4-{n:06}"),
            "service": format!("service-{}", n % 97),
            "severity": severity,
            "team": format!("team-{}", n % groups % 7),
        },
        "annotations": {
            "summary": format!("Requests to host {n} are slow for ten minutes"),
            "description": "The 99th percentile is above the objective of 300 milliseconds",
        },
    });
    for label in 0..extra {
        let value = format!("value-{}", n % (1 + label % 5));
        alert["labels"][format!("label_{label:03}")] = value.into();
    }
    alert
}

fn post(to: SocketAddr, path: &str, body: &Value) {
    let response =
        http::request(to, "POST", path, body.to_string().as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{}", response.text());
}

/// Fills a server with alerts, some of them silenced or inhibited.
fn fill(to: SocketAddr, count: usize, extra_labels: usize) {
    let groups = (count / 20).max(5);
    for from in (0..count).step_by(1000) {
        let batch =
            (from..count.min(from + 1000)).map(|n| alert(n, groups, extra_labels)).collect();
        post(to, "/api/v2/alerts", &Value::Array(batch));
    }
    for n in 0..50 {
        post(
            to,
            "/api/v2/silences",
            &json!({
                "matchers": [
                    {"name": "service", "value": format!("service-{n}"), "isRegex": false},
                    {"name": "instance", "value": "host-.*7:9100", "isRegex": true},
                ],
                "startsAt": rfc3339(0), "endsAt": rfc3339(7200),
                "createdBy": "maria", "comment": "Planned work",
            }),
        );
    }
}

fn fetch(to: SocketAddr, path: &str, packed: bool) -> http::Response {
    let coding = if packed { "Accept-Encoding: gzip\r\n" } else { "" };
    let text = format!("GET {path} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n{coding}\r\n");
    let response = http::raw(to, text.as_bytes()).expect("a response");
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response
}

/// Returns the URLs of all assets that a page loads.
fn loaded(page: &str) -> BTreeSet<String> {
    ["script src=\"", "link rel=\"stylesheet\" href=\"", "svg+xml\" href=\""]
        .iter()
        .flat_map(|sign| page.split(sign).skip(1))
        .filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()))
        .collect()
}

/// The timings of [`TIMES`] requests for a page.
#[derive(Clone, Copy)]
struct Took {
    median: Duration,
    slowest: Duration,
    /// The mean CPU time, which excludes other load on the machine.
    cpu: Duration,
}

/// Returns the CPU time of a process.
fn cpu(pid: u32) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).expect("it runs");
    let (_, rest) = stat.rsplit_once(')').expect("the name stands in brackets");
    let ticks = rest.split_whitespace().skip(11).take(2).filter_map(|it| it.parse::<u64>().ok());
    // Linux reports CPU time in hundredths of a second, whatever the kernel's tick rate.
    Duration::from_millis(ticks.sum::<u64>() * 10)
}

fn time(program: &Program, path: &str) -> Took {
    let before = cpu(program.id());
    let times = (0..TIMES).map(|_| {
        let began = Instant::now();
        fetch(program.address(), path, false);
        began.elapsed()
    });
    let mut times: Vec<Duration> = times.collect();
    times.sort_unstable();
    let cpu = (cpu(program.id()) - before) / TIMES as u32;
    Took { median: times[TIMES / 2], slowest: times[TIMES - 1], cpu }
}

fn shown(took: Took) -> String {
    let [median, slowest, cpu] =
        [took.median, took.slowest, took.cpu].map(|time| time.as_secs_f64() * 1e3);
    format!("{median:.1} / {slowest:.1} / {cpu:.1} ms")
}

/// Measures both servers with `count` alerts, adds rows to the tables, and returns the failures.
fn measure(count: usize, sizes: &mut String, kinds: &mut String) -> Vec<String> {
    let mut wrong = Vec::new();
    let data = tempfile::tempdir().expect("a data directory");
    let mut firsts = Vec::new();
    let mut rows = vec![Vec::new(); PAGES.len()];
    let mut size = 0;
    let mut whole = 0;
    let mut packed = 0;
    for name in ["campana", "campana-std"] {
        let program = Launcher::new(&built_program(name), &data)
            .config(CONFIG)
            .path("--storage.path", name.as_ref())
            .start();
        let to = program.address();
        fill(to, count, 0);
        let page = fetch(to, "/", false).text();
        let files = loaded(&page);
        assert!(files.len() == 3, "the files of the page are found: {files:?}");
        let sum = |packed| files.iter().map(|it| fetch(to, it, packed).body.len()).sum::<usize>();
        size = page.len();
        whole = size + sum(false);
        packed = fetch(to, "/", true).body.len() + sum(true);
        if whole >= BYTES_MAX {
            wrong.push(format!("the first page of {count} alerts loads {whole} bytes"));
        }
        for (row, (_, path)) in rows.iter_mut().zip(PAGES) {
            row.push(time(&program, path));
        }
        firsts.push(rows[0].last().copied().expect("it was measured"));
    }
    let kb = |bytes: usize| format!("{} kB", bytes.div_ceil(1000));
    let first = shown(firsts[0]);
    let second = shown(firsts[1]);
    let size = kb(size);
    let whole = kb(whole);
    let packed = kb(packed);
    let _ = writeln!(sizes, "| {count} | {first} | {second} | {size} | {whole} | {packed} |");
    if count == MANY {
        for (row, (what, _)) in rows.iter().zip(PAGES) {
            let _ = writeln!(kinds, "| {what} | {} | {} |", shown(row[0]), shown(row[1]));
        }
        let slow = firsts.iter().filter(|took| took.median >= BOUND);
        wrong.extend(
            slow.map(|it| format!("the first page of {count} alerts took {:?}", it.median)),
        );
    }
    wrong
}

#[test]
#[ignore = "measures for a minute; use release builds"]
fn measurement_of_first_page() {
    let mut sizes = String::from(
        "| alerts | `campana` | `campana-std` | page | everything | everything, packed by gzip |\n\
         |--:|--:|--:|--:|--:|--:|\n",
    );
    let mut kinds = format!("| of {MANY} | `campana` | `campana-std` |\n|---|--:|--:|\n");
    let mut wrong = Vec::new();
    for count in [100, 10_000, MANY] {
        wrong.extend(measure(count, &mut sizes, &mut kinds));
    }
    println!("Median, slowest and processor time of {TIMES} requests:\n\n{sizes}\n{kinds}");
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The lists have several pages and therefore an overview. Release 0.5.2 is a baseline without one.
#[test]
#[ignore = "measures for half a minute; use release builds"]
fn measurement_of_cpu_time_in_a_storm() {
    compare_cpu_time(0);
}

#[test]
#[ignore = "measures for a minute; use release builds"]
fn measurement_of_cpu_time_in_a_storm_with_wide_label_sets() {
    compare_cpu_time(100);
}

fn compare_cpu_time(extra_labels: usize) {
    const ROUNDS: u32 = 4;
    let baseline = env::var_os("CAMPANA_BASELINE_BIN").map(|bin| Path::new(&bin).join("campana"));
    let data = tempfile::tempdir().expect("a data directory");
    let binaries = [("this build", Some(built_program("campana"))), ("baseline", baseline)];
    let mut programs = Vec::new();
    for (name, binary) in binaries {
        let Some(binary) = binary else { continue };
        let launcher = Launcher::new(&binary, &data).config(CONFIG);
        let program = launcher.path("--storage.path", name.as_ref()).start();
        fill(program.address(), STORM, extra_labels);
        // The first round includes the work that follows the posts.
        time(&program, "/");
        programs.push(program);
    }
    println!("CPU time per request with {STORM} alerts, of this build and of the baseline:");
    let mut expensive = Vec::new();
    for path in ["/", "/?state=all", "/?rows=name", "/?rows=group"] {
        let mut means = vec![Duration::ZERO; programs.len()];
        // The servers take turns, so that other load affects them alike.
        for _ in 0..ROUNDS {
            for (mean, program) in means.iter_mut().zip(&programs) {
                *mean += time(program, path).cpu / ROUNDS;
            }
        }
        println!("{path:<14} {means:.1?}");
        if matches!(means[..], [own, baseline] if own > baseline.mul_f64(CPU_RATIO_MAX)) {
            expensive.push(path);
        }
    }
    assert!(expensive.is_empty(), "over {CPU_RATIO_MAX} times the baseline: {expensive:?}");
}
