//! Stress tests for clusters of real processes on loopback: alert storms, a kill during a storm,
//! and a rolling replacement of Alertmanager.
//!
//! Timeouts are generous, because the machine may be loaded; counts are exact.
#![allow(clippy::print_stderr, reason = "results are printed")]

use std::{
    collections::BTreeMap,
    env,
    net::SocketAddr,
    ops::Range,
    path::Path,
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    thread,
    time::{Duration, Instant},
};

use campana_dispatch::delivery::INTEGRATION_SENDS_MAX;
use campana_tests::{
    StopOnDrop,
    cluster::{GOSSIP_TIMEOUT, Member, PEER_TIMEOUT, Setup, free_address, wait_ready},
    drivers::{built_program, tool},
    http,
    scenario::Behaviour,
};
use rustix::process::Signal;
use serde_json::{Value, json};

/// The number of groups in a storm. A debug build on a loaded machine sends a few hundred per
/// second. [`STORM_GROUPS`] overrides it for other builds.
const GROUPS: usize = if cfg!(debug_assertions) { 1_000 } else { 5_000 };
/// The environment variable with the number of groups, for binaries from `CAMPANA_BIN`.
const STORM_GROUPS: &str = "CAMPANA_STORM";
/// Alerts in one post.
const BATCH: usize = 100;
/// The number of silences created during a storm.
const SILENCES: usize = 10;
/// The timeout for a whole storm.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The receiver's response time in the kill test, and the number of notifications before the first
/// member is killed. By then the others know most of what it has sent.
const RESPONSE_TIME: Duration = Duration::from_millis(150);
const KILLED_AFTER: usize = 750;
/// How long after a delivery its notification log entry may still be in flight: the response time,
/// two gossip intervals, and a margin for a loaded machine.
const RECORDS_IN_FLIGHT: Duration = Duration::from_millis(1_500);

/// How often alerts are posted while members are replaced.
const POSTING: Duration = Duration::from_millis(250);
/// The number of new alerts per post.
const POSTED: usize = 5;
/// The maximum number of duplicates for a whole replacement. It covers the alerts that arrive
/// within half a second of the first member settling, because that member does not know of log
/// entries still in flight to it. Replacing Alertmanager with itself causes 4 or 5.
const DUPLICATES_MAX: usize = 2 * POSTED;

/// A configuration in which each group is notified only once.
const STORM: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 5m}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
";

/// Starts members `a`, `b` and `c`, one per binary, and waits until they see each other.
fn cluster(executables: [&Path; 3]) -> [Member; 3] {
    let addresses = [(); 3].map(|()| free_address());
    let members = [0, 1, 2].map(|n| {
        let executable = executables[n];
        let name = ["a", "b", "c"][n];
        let gossip = addresses[n];
        let setup = Setup { executable, name, gossip, config: STORM, log: "info" };
        let others = addresses.iter().filter(|address| **address != gossip);
        let peers: Vec<String> = others.map(|other| format!("--cluster.peer={other}")).collect();
        let mut flags: Vec<&str> = peers.iter().map(|peer| &**peer).collect();
        flags.push("--cluster.settle-timeout=4s");
        Member::start_as(setup, &[], &flags)
    });
    let [a, b, c] = &members;
    wait_ready(&[a, b, c]);
    members
}

/// Returns the number of groups in a storm.
fn groups() -> usize {
    env::var(STORM_GROUPS).map_or(GROUPS, |n| n.parse().expect("a number of groups"))
}

fn alert_name(n: usize) -> String {
    format!("Alert{n:05}")
}

/// Posts long-lived alerts. A member that was killed in the meantime is ignored.
fn post(to: SocketAddr, alerts: Range<usize>) {
    let refused = try_post(to, alerts);
    assert!(refused.is_none(), "{}", refused.map(|response| response.text()).unwrap_or_default());
}

/// Posts long-lived alerts to a member that may be shutting down, and then correctly responds with
/// 503. The caller posts them again, as Prometheus does.
fn post_or_later(to: SocketAddr, alerts: Range<usize>) {
    if let Some(response) = try_post(to, alerts) {
        assert_eq!(response.status, 503, "{}", response.text());
    }
}

/// Posts alerts, and returns the first response that is not 200.
fn try_post(to: SocketAddr, alerts: Range<usize>) -> Option<http::Response> {
    let alerts: Vec<usize> = alerts.collect();
    for batch in alerts.chunks(BATCH) {
        let batch = batch.iter().map(|n| {
            json!({"labels": {"alertname": alert_name(*n), "service": "shop"},
                   "endsAt": "2099-01-01T00:00:00Z"})
        });
        let body = Value::Array(batch.collect()).to_string();
        let response = http::request(to, "POST", "/api/v2/alerts", body.as_bytes()).ok()?;
        if response.status != 200 {
            return Some(response);
        }
    }
    None
}

/// Returns the time and sender of each notification, by group name.
fn notified<'a>(members: &[&'a Member]) -> BTreeMap<String, Vec<(Instant, &'a str)>> {
    let mut notified = BTreeMap::<String, Vec<_>>::new();
    for member in members {
        for request in member.sink.received() {
            let body: Value = serde_json::from_slice(&request.body).expect("JSON");
            let name = body["groupLabels"]["alertname"].as_str().unwrap_or_default();
            notified.entry(name.to_owned()).or_default().push((request.at, &*member.name));
        }
    }
    notified
}

/// Waits until every group has been notified at least once.
fn wait_notified(members: &[&Member], groups: usize) {
    let end = Instant::now() + TIMEOUT;
    loop {
        let count = notified(members).len();
        if count == groups {
            return;
        }
        assert!(Instant::now() < end, "{count} of {groups} groups notified in {TIMEOUT:?}");
        thread::sleep(Duration::from_millis(250));
    }
}

/// Waits until the last member's peer wait is over and no more notifications arrive.
fn wait_quiet(members: &[&Member]) {
    thread::sleep(PEER_TIMEOUT * (members.len() as u32 - 1));
    let count = || members.iter().map(|member| member.sink.count()).sum::<usize>();
    let end = Instant::now() + TIMEOUT;
    let mut before = count();
    loop {
        thread::sleep(PEER_TIMEOUT);
        let now = count();
        if now == before {
            return;
        }
        assert!(Instant::now() < end, "still sending: {now} notifications");
        before = now;
    }
}

/// Creates silences on one member, and returns the longest time that one took to reach the others.
fn silence_meanwhile(from: &Member, others: &[&Member]) -> Duration {
    let mut longest = Duration::ZERO;
    for n in 0..SILENCES {
        let id = from.silence(&format!("Quiet{n}"));
        let made = Instant::now();
        for other in others {
            while other.state_of(&id) != "active" {
                let waited = made.elapsed();
                assert!(waited < TIMEOUT, "silence {n} is not on {}", other.name);
                thread::sleep(Duration::from_millis(10));
            }
        }
        longest = longest.max(made.elapsed());
        thread::sleep(Duration::from_millis(100));
    }
    longest
}

/// The results of a storm.
#[derive(Debug)]
struct Figures {
    duplicates: usize,
    /// The longest time that a silence took to reach all members.
    silence: Duration,
}

/// All groups fire at once at all members.
fn storm(executables: [&Path; 3]) -> Figures {
    let [a, b, c] = cluster(executables);
    let members = [&a, &b, &c];
    let alone = crate::alone();
    let began = Instant::now();
    let silence = thread::scope(|scope| {
        for member in members {
            scope.spawn(move || post(member.program.address(), 0..groups()));
        }
        let silence = scope.spawn(|| silence_meanwhile(&b, &[&a, &c]));
        wait_notified(&members, groups());
        silence.join().expect("every silence arrives")
    });
    drop(alone);
    wait_quiet(&members);
    let notified = notified(&members);
    let last =
        notified.values().filter_map(|times| times.iter().map(|notified| notified.0).min()).max();
    let arrived = last.map_or(Duration::ZERO, |last| last - began);
    let duplicates = notified.values().map(|times| times.len() - 1).sum();
    let shares = members.map(|member| member.sink.count());
    eprintln!(
        "storm of {} groups, {executables:?}: {duplicates} duplicates, all told after \
         {arrived:?}, by each {shares:?}, silences everywhere after {silence:?} at most",
        groups(),
    );
    Figures { duplicates, silence }
}

#[track_caller]
fn assert_storm_without_duplicates(executables: [&Path; 3]) {
    let Figures { duplicates, silence, .. } = storm(executables);
    assert_eq!(duplicates, 0);
    assert!(silence <= GOSSIP_TIMEOUT, "{silence:?}");
}

/// Kills the first member while it notifies. No notification may be lost, and every duplicate must
/// have been in flight: either its log entry had not reached the others yet, or it had no response
/// yet, which applies to at most [`INTEGRATION_SENDS_MAX`].
fn kill_in_storm(executable: &Path) {
    let [mut a, b, c] = cluster([executable; 3]);
    a.sink.behave(Behaviour::RespondsAfter(RESPONSE_TIME));
    let alone = crate::alone();
    let killed = thread::scope(|scope| {
        for member in [&a, &b, &c] {
            scope.spawn(move || post(member.program.address(), 0..groups()));
        }
        let end = Instant::now() + TIMEOUT;
        while a.sink.count() < KILLED_AFTER {
            assert!(Instant::now() < end, "a sends nothing");
            thread::sleep(Duration::from_millis(2));
        }
        a.program.signal(Signal::KILL);
        Instant::now()
    });
    a.program.kill();
    let members = [&a, &b, &c];
    wait_notified(&members, groups());
    let arrived = killed.elapsed();
    drop(alone);
    wait_quiet(&members);
    let notified = notified(&members);
    let doubled: Vec<_> = notified.iter().filter(|(_, times)| times.len() > 1).collect();
    let recent = |since: Duration| {
        let received = a.sink.received();
        received.iter().filter(|request| request.at + since >= killed).count()
    };
    let shares = members.map(|member| member.sink.count());
    let ages = doubled.iter().filter_map(|(_, times)| {
        let first = times.iter().find(|(_, by)| *by == "a")?;
        Some(killed.saturating_duration_since(first.0))
    });
    let oldest = ages.max().unwrap_or_default();
    eprintln!(
        "kill in a storm of {} groups, {}: {} doubled, all told {arrived:?} after it, told by \
         each {shares:?}; the first told {} in the last 0.4 s, {} in the last \
         {RECORDS_IN_FLIGHT:?}; the oldest doubled was told {oldest:?} before, and {} since",
        groups(),
        executable.display(),
        doubled.len(),
        recent(Duration::from_millis(400)),
        recent(RECORDS_IN_FLIGHT),
        recent(oldest),
    );
    let bound = INTEGRATION_SENDS_MAX + recent(RECORDS_IN_FLIGHT);
    assert!(doubled.len() <= bound, "{} doubled, {bound} were in flight", doubled.len());
    for (name, times) in doubled {
        assert_eq!(times.len(), 2, "{name}: {times:?}");
        let first =
            times.iter().find(|(_, by)| *by == "a").expect("only notifications of a are in flight");
        assert!(first.0 + RECORDS_IN_FLIGHT >= killed, "{name}: sent by b as well, long after a");
    }
}

/// Replaces one binary with another, member by member, while alerts are posted to all and repeated
/// as Prometheus does. Asserts that none is lost and returns the number of duplicates.
///
/// A restarted member sends nothing until it has settled. The next member sends the alerts that
/// arrive in the meantime, after its peer wait. If that wait ends just as the first member settles,
/// both send. An Alertmanager cluster does the same, and it is the only source of duplicates here.
fn replace_one_by_one(old: &Path, new: &Path) -> usize {
    let mut members = cluster([old; 3]);
    // Under the load of other tests, late gossip would cause further duplicates.
    let _alone = crate::alone();
    let addresses = Mutex::new(members.each_ref().map(|member| member.program.address()));
    let posted = AtomicUsize::new(0);
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let _stop = StopOnDrop(&is_over);
        scope.spawn(|| {
            while !is_over.load(SeqCst) {
                let count = posted.fetch_add(POSTED, SeqCst) + POSTED;
                let now = *addresses.lock().expect("nobody panics with the lock held");
                now.into_iter().for_each(|to| post_or_later(to, 0..count));
                thread::sleep(POSTING);
            }
        });
        for n in 0..members.len() {
            members[n].replace(new);
            let address = members[n].program.address();
            addresses.lock().expect("nobody panics with the lock held")[n] = address;
            let [a, b, c] = &members;
            wait_ready(&[a, b, c]);
        }
    });
    let [a, b, c] = &members;
    let members = [a, b, c];
    let posted = posted.load(SeqCst);
    wait_notified(&members, posted);
    wait_quiet(&members);
    let notified = notified(&members);
    let doubled: Vec<_> = notified.iter().filter(|(_, times)| times.len() > 1).collect();
    let shares = members.map(|member| member.sink.count());
    eprintln!(
        "{} replaced by {}: {posted} alerts, told by each {shares:?}, {} doubled",
        old.display(),
        new.display(),
        doubled.len(),
    );
    for (name, times) in &doubled {
        let [one, other] = times[..] else { panic!("{name}: {times:?}") };
        let apart = one.0.max(other.0) - one.0.min(other.0);
        assert!(one.1 != other.1 && apart < RECORDS_IN_FLIGHT, "{name}: {times:?}");
    }
    doubled.len()
}

#[test]
#[ignore = "needs the machine to itself"]
fn campana_notifies_a_storm_once() {
    assert_storm_without_duplicates([&built_program("campana"); 3]);
}

#[test]
#[ignore = "needs the machine to itself"]
fn campana_std_notifies_a_storm_once() {
    assert_storm_without_duplicates([&built_program("campana-std"); 3]);
}

#[test]
#[ignore = "needs the machine to itself"]
fn killed_campana_loses_nothing() {
    kill_in_storm(&built_program("campana"));
}

#[test]
#[ignore = "needs the machine to itself"]
fn killed_campana_std_loses_nothing() {
    kill_in_storm(&built_program("campana-std"));
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_peers_send_no_duplicates_in_a_storm() {
    let alertmanager = tool("alertmanager");
    assert_storm_without_duplicates([&built_program("campana"), &alertmanager, &alertmanager]);
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_replaces_alertmanager() {
    let alertmanager = tool("alertmanager");
    let doubled = replace_one_by_one(&alertmanager, &built_program("campana"));
    assert!(doubled <= DUPLICATES_MAX, "{doubled}");
}

#[test]
#[ignore = "needs Alertmanager"]
fn campana_std_replaces_alertmanager() {
    let alertmanager = tool("alertmanager");
    let doubled = replace_one_by_one(&alertmanager, &built_program("campana-std"));
    assert!(doubled <= DUPLICATES_MAX, "{doubled}");
}

#[test]
#[ignore = "needs the machine to itself"]
fn campana_replaces_campana_std() {
    assert_eq!(replace_one_by_one(&built_program("campana-std"), &built_program("campana")), 0);
}

/// Measures Alertmanager in the same storm, for comparison only.
#[test]
#[ignore = "measures Alertmanager, for comparison"]
fn measurement_of_alertmanagers_in_a_storm() {
    let alertmanager = tool("alertmanager");
    storm([&alertmanager; 3]);
}

#[test]
#[ignore = "measures Alertmanager, for comparison"]
fn measurement_of_alertmanager_replacing_alertmanager() {
    let alertmanager = tool("alertmanager");
    replace_one_by_one(&alertmanager, &alertmanager);
}
