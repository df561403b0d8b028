//! Kills servers under load at random times, and checks them against a model of what they
//! acknowledged.
//!
//! * If creating or expiring a silence returned 200, the change is there after the next start.
//! * A notification is *confirmed* once the server logs `Notify success`. Its log entry is then on
//!   disk, and the notification is not sent again. One that the receiver accepted but that was not
//!   confirmed before the kill may be sent again.
//! * With `--storage.sync=always`, an alert whose post returned 200 is there after the next start.
//!
//! `CAMPANA_KILLS=200` sets the number of kills, and `CAMPANA_CRASH_SECONDS=100` kills for that
//! long instead. The results are printed, and saved in `target/tmp/crash-*.txt`.
#![allow(clippy::print_stderr, reason = "the figures are the result")]

mod damage;

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::{Duration, Instant},
};

use campana_storage::persist::{DataFile, Saved, is_state, recover};
use campana_tests::{
    drivers::{Launcher, Program, built_program, tool},
    http,
    sink::Sink,
};
use tempfile::TempDir;

/// The default number of kills.
const KILLS: usize = 12;

#[test]
fn campana_keeps_acknowledged_writes() {
    let figures = run(&built_program("campana"), 1);
    figures.assert_nothing_is_lost();
}

#[test]
fn campana_std_keeps_acknowledged_writes() {
    let figures = run(&built_program("campana-std"), 2);
    figures.assert_nothing_is_lost();
}

/// Asserts nothing: this is the baseline for the other measurements.
#[test]
#[ignore = "measures Alertmanager, for comparison"]
fn measurement_of_alertmanager_for_comparison() {
    run(&tool("alertmanager"), 3);
}

/// Returns whether another kill is due.
fn wants_another_kill(kills: usize, began: Instant) -> bool {
    let number = |name| env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    match (number("CAMPANA_KILLS"), number("CAMPANA_CRASH_SECONDS")) {
        (Some(wanted), _) => (kills as u64) < wanted,
        (None, Some(seconds)) => began.elapsed() < Duration::from_secs(seconds),
        (None, None) => kills < KILLS,
    }
}

/// The counters of a run.
#[derive(Debug, Default)]
struct Figures {
    kills: usize,
    silences: usize,
    silences_lost: usize,
    ends: usize,
    ends_lost: usize,
    alerts: usize,
    alerts_lost: usize,
    /// The lost alerts that had a durable acknowledgement.
    durable_lost: usize,
    notified: usize,
    confirmed: usize,
    entries_lost: usize,
    repeated: usize,
    repeated_in_flight: usize,
    unnotified: usize,
}

impl Figures {
    fn table(&self, name: &str, took: Duration) -> String {
        let kept = self.silences + self.ends + self.confirmed;
        let lost = self.silences_lost + self.ends_lost + self.entries_lost + self.durable_lost;
        let rows = [
            ("kills", self.kills),
            ("acknowledged records", kept + self.alerts),
            ("lost", lost),
            ("repeated", self.repeated),
            ("  silences confirmed", self.silences),
            ("  of these lost", self.silences_lost),
            ("  ends of silences confirmed", self.ends),
            ("  of these lost", self.ends_lost),
            ("  notifications confirmed", self.confirmed),
            ("  log entries of these lost", self.entries_lost),
            ("  repeated, in flight at the kill", self.repeated_in_flight),
            ("  alerts answered with 200", self.alerts),
            ("  of these lost, promised", self.durable_lost),
            ("  of these lost, not promised", self.alerts_lost - self.durable_lost),
            ("  alerts that nobody was told of", self.unnotified),
        ];
        let mut table = format!("\n{:<36}{:>10}\n", format!("{name}, {} s", took.as_secs()), "");
        for (what, count) in rows {
            table += &format!("{what:<36}{count:>10}\n");
        }
        table
    }

    fn assert_nothing_is_lost(&self) {
        assert!(self.silences > self.kills && self.confirmed > self.kills, "too little load");
        let Self {
            silences_lost, ends_lost, durable_lost, entries_lost, repeated, unnotified, ..
        } = self;
        let bad = [silences_lost, ends_lost, durable_lost, entries_lost, repeated, unnotified];
        assert_eq!(bad, [&0; 6], "{self:#?}");
    }
}

/// A server and everything that it acknowledged.
struct CrashTest {
    executable: PathBuf,
    directory: TempDir,
    sink: Sink,
    is_campana: bool,
    began: Instant,
    /// The acknowledged silences, and whether their expiry was acknowledged.
    silences: BTreeMap<String, bool>,
    /// The acknowledged alerts, with the run that acknowledged each.
    alerts: BTreeMap<String, usize>,
    /// Groups whose notification was confirmed, and by which run.
    confirmed: BTreeMap<String, usize>,
    /// The number of starts.
    runs: usize,
    figures: Figures,
}

/// The acknowledgements that clients received in one run.
#[derive(Default)]
struct Acknowledged {
    created: Vec<String>,
    ended: Vec<String>,
    /// The requested expiries. Those not in `ended` may or may not have taken effect.
    maybe_ended: Vec<String>,
    posted: Vec<String>,
}

fn run(executable: &Path, seed: u64) -> Figures {
    let mut test = CrashTest::new(executable);
    let mut rng = Rng(seed);
    while wants_another_kill(test.figures.kills, test.began) {
        test.round(test.figures.kills, &mut rng);
    }
    test.end();
    let name = executable.file_name().unwrap_or_default().to_string_lossy();
    let table = test.figures.table(&name, test.began.elapsed());
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("crash-{name}.txt"));
    fs::write(kept, &table).expect("the target directory is writable");
    eprintln!("{table}");
    test.figures
}

impl CrashTest {
    fn new(executable: &Path) -> Self {
        let sink = Sink::open().expect("a free port");
        let directory = tempfile::tempdir().expect("a directory");
        let config = format!(
            "global: {{resolve_timeout: 48h}}\n\
             route: {{receiver: hook, group_by: [alertname], group_wait: 20ms, \
             group_interval: 1h, repeat_interval: 24h}}\n\
             receivers: [{{name: hook, webhook_configs: [{{url: '{}'}}]}}]\n",
            sink.url()
        );
        fs::write(directory.path().join("config.yml"), config).expect("the directory is writable");
        Self {
            is_campana: !executable.ends_with("alertmanager"),
            executable: executable.to_owned(),
            directory,
            sink,
            began: Instant::now(),
            silences: BTreeMap::new(),
            alerts: BTreeMap::new(),
            confirmed: BTreeMap::new(),
            runs: 0,
            figures: Figures::default(),
        }
    }

    fn data(&self) -> PathBuf {
        self.directory.path().join("data")
    }

    fn start(&mut self, flags: &[&str]) -> Program {
        let mut all = vec!["--log.level=debug".to_owned()];
        if self.is_campana {
            // Checkpoints happen between kills and during them.
            all.extend(
                ["--data.maintenance-interval=150ms", "--dispatch.warm-up=0s"].map(Into::into),
            );
            all.extend(flags.iter().map(|flag| (*flag).to_owned()));
        }
        // A notification names its run. The receiver may read it only after the next has begun.
        all.push(format!("--web.external-url=http://run-{}.example", self.runs));
        self.runs += 1;
        Launcher::new(&self.executable, &self.directory).flags(all).start()
    }

    /// Runs one round: start, load, kill, and check the files on disk.
    fn round(&mut self, round: usize, rng: &mut Rng) {
        let is_always = rng.below(2) == 0;
        let mode = if is_always { "--storage.sync=always" } else { "--storage.sync=mixed" };
        let mut program = self.start(&[mode]);
        self.check_silences(&program);
        let old: Vec<String> = self.silences.keys().cloned().collect();
        let known: Vec<String> = self.alerts.keys().cloned().collect();
        let acknowledged = Mutex::new(Acknowledged::default());
        let over = AtomicBool::new(false);
        let life = Duration::from_millis(150 + rng.below(850));
        let seeds = [rng.bits(), rng.bits()];
        thread::scope(|scope| {
            let to = program.address();
            let acknowledged = &acknowledged;
            let over = &over;
            let _stop = campana_tests::StopOnDrop(over);
            for seed in seeds {
                let old = &old;
                scope.spawn(move || silence(to, seed, old, acknowledged, over));
            }
            scope.spawn(move || post(to, round, &known, acknowledged, over));
            thread::sleep(life);
            program.kill();
        });
        self.figures.kills += 1;
        self.note(round, &acknowledged.into_inner().expect("no thread panics"), &program.log());
        self.check_disk(round, is_always);
    }

    fn note(&mut self, round: usize, acknowledged: &Acknowledged, log: &[String]) {
        self.silences.extend(acknowledged.created.iter().map(|id| (id.clone(), false)));
        for id in &acknowledged.maybe_ended {
            self.silences.remove(id);
        }
        self.silences.extend(acknowledged.ended.iter().map(|id| (id.clone(), true)));
        self.figures.silences += acknowledged.created.len();
        self.figures.ends += acknowledged.ended.len();
        self.figures.alerts += acknowledged.posted.len();
        self.alerts.extend(acknowledged.posted.iter().map(|name| (name.clone(), round)));
        for line in log.iter().filter(|line| line.contains("msg=\"Notify success\"")) {
            if let Some(name) = name_in(line) {
                self.confirmed.entry(name).or_insert(round);
                self.figures.confirmed += 1;
            }
        }
    }

    /// Checks every silence that was ever acknowledged.
    fn check_silences(&mut self, program: &Program) {
        let response = program.request("GET", "/api/v2/silences", b"").expect("a response");
        let list: serde_json::Value = serde_json::from_slice(&response.body).expect("JSON");
        let state = |silence: &serde_json::Value| {
            let id = silence["id"].as_str()?.to_owned();
            Some((id, silence["status"]["state"].as_str()? == "expired"))
        };
        let there: BTreeMap<String, bool> =
            list.as_array().expect("a list").iter().filter_map(state).collect();
        let mut lost = Vec::new();
        for (id, has_ended) in &self.silences {
            match there.get(id) {
                Some(ended) if ended == has_ended => {}
                Some(_) if *has_ended => self.figures.ends_lost += 1,
                _ => self.figures.silences_lost += 1,
            }
            if there.get(id) != Some(has_ended) {
                lost.push(id.clone());
            }
        }
        // Count each loss only once.
        for id in lost {
            self.silences.remove(&id);
        }
    }

    /// Looks for log entries and alerts in the files that the kill left.
    fn check_disk(&mut self, round: usize, is_always: bool) {
        let saved = read(&self.data());
        let entries: BTreeSet<String> =
            saved.nflog.iter().filter_map(|(key, _)| name_in(&key.group_key)).collect();
        let confirmed = self.confirmed.iter().filter(|(_, run)| **run == round);
        self.figures.entries_lost += confirmed.filter(|(name, _)| !entries.contains(*name)).count();
        let alerts: BTreeSet<&str> =
            saved.alerts.iter().filter_map(|alert| alert.labels.get("alertname")).collect();
        let posted = self.alerts.iter().filter(|(_, run)| **run == round);
        let lost = posted.filter(|(name, _)| !alerts.contains(&***name)).count();
        self.figures.alerts_lost += lost;
        self.figures.durable_lost += if is_always { lost } else { 0 };
    }

    /// Lets the server send the remaining notifications, and checks what the receiver got.
    fn end(&mut self) {
        let program = self.start(&[]);
        self.check_silences(&program);
        let known: Vec<String> = self.alerts.keys().cloned().collect();
        for names in known.chunks(500) {
            post_alerts(program.address(), names);
        }
        let deadline = Instant::now() + Duration::from_secs(20);
        while self.unnotified() > 0 && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(100));
        }
        thread::sleep(Duration::from_secs(1));
        self.figures.unnotified = self.unnotified();
        let mut copies: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for notice in self.sink.received() {
            let body = String::from_utf8_lossy(&notice.body).into_owned();
            let run = (0..self.runs).find(|it| body.contains(&format!("//run-{it}.example")));
            let run = run.expect("a notification has the external URL");
            if let Some(name) = name_in(&body) {
                copies.entry(name).or_default().push(run);
            }
        }
        for (name, mut runs) in copies {
            runs.sort_unstable();
            self.figures.notified += runs.len();
            for pair in runs.windows(2) {
                let was_confirmed = self.confirmed.get(&name).is_some_and(|run| *run < pair[1]);
                if was_confirmed || pair[0] == pair[1] {
                    self.figures.repeated += 1;
                } else {
                    self.figures.repeated_in_flight += 1;
                }
            }
        }
    }

    /// Counts the alerts that were never notified.
    fn unnotified(&self) -> usize {
        let bodies = self.sink.received();
        let notified: BTreeSet<String> = bodies
            .iter()
            .filter_map(|notice| name_in(&String::from_utf8_lossy(&notice.body)))
            .collect();
        self.alerts.keys().filter(|name| !notified.contains(*name)).count()
    }
}

/// Reads the data files of campana or Alertmanager.
fn read(data: &Path) -> Saved {
    let files = fs::read_dir(data).expect("it is there").map(|entry| entry.expect("it is ours"));
    let found = files.filter_map(|entry| {
        let name = entry.file_name().into_string().ok().filter(|name| is_state(name))?;
        Some(DataFile { name, bytes: fs::read(entry.path()).ok()? })
    });
    recover(found.collect(), false).expect("a crash leaves nothing that is refused").saved
}

/// Finds the name of a group, `N` and digits, in a log line, a key or a body.
fn name_in(text: &str) -> Option<String> {
    let start = text.find("alertname=")? + "alertname=".len();
    let name = text[start..].trim_start_matches(['\\', '"']);
    let end = name.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(name.len());
    Some(name[..end].to_owned()).filter(|name| name.starts_with('N'))
}

/// Creates silences and expires some of them, as fast as the server responds.
fn silence(
    to: std::net::SocketAddr,
    seed: u64,
    old: &[String],
    acknowledged: &Mutex<Acknowledged>,
    over: &AtomicBool,
) {
    let mut rng = Rng(seed);
    let body = br#"{"matchers":[{"name":"nothing","value":"at all","isRegex":false}],
        "startsAt":"2020-01-01T00:00:00Z","endsAt":"2120-01-01T00:00:00Z",
        "createdBy":"crash","comment":"to be kept"}"#;
    while !over.load(Relaxed) {
        let victim = old.get(rng.below(old.len() as u64 * 2) as usize);
        if let Some(id) = victim.filter(|_| rng.below(4) == 0) {
            acknowledged.lock().expect("no thread panics").maybe_ended.push(id.clone());
            let response = http::request(to, "DELETE", &format!("/api/v2/silence/{id}"), b"");
            if response.is_ok_and(|response| response.status == 200) {
                acknowledged.lock().expect("no thread panics").ended.push(id.clone());
            }
            continue;
        }
        let Ok(response) = http::request(to, "POST", "/api/v2/silences", body) else { continue };
        let json: serde_json::Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if let Some(id) = json["silenceID"].as_str().filter(|_| response.status == 200) {
            acknowledged.lock().expect("no thread panics").created.push(id.to_owned());
        }
    }
}

/// Reposts existing alerts, as Prometheus does after a restart, and then posts new ones.
fn post(
    to: std::net::SocketAddr,
    round: usize,
    known: &[String],
    acknowledged: &Mutex<Acknowledged>,
    over: &AtomicBool,
) {
    let newest = known.len().saturating_sub(200);
    post_alerts(to, &known[newest..]);
    for n in 0.. {
        if over.load(Relaxed) {
            return;
        }
        let name = format!("N{round}x{n}");
        if post_alerts(to, std::slice::from_ref(&name)) {
            acknowledged.lock().expect("no thread panics").posted.push(name);
        }
        thread::sleep(Duration::from_millis(8));
    }
}

fn post_alerts(to: std::net::SocketAddr, names: &[String]) -> bool {
    let alerts: Vec<String> = names
        .iter()
        .map(|name| {
            format!(
                r#"{{"labels":{{"alertname":"{name}"}},"startsAt":"2026-01-01T00:00:00Z",
                "endsAt":"2120-01-01T00:00:00Z"}}"#
            )
        })
        .collect();
    let body = format!("[{}]", alerts.join(","));
    http::request(to, "POST", "/api/v2/alerts", body.as_bytes())
        .is_ok_and(|response| response.status == 200)
}

/// A seeded random number generator (SplitMix64).
struct Rng(u64);

impl Rng {
    fn bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, end: u64) -> u64 {
        if end == 0 { 0 } else { self.bits() % end }
    }
}
