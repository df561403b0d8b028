//! A mistake in a configuration that changes what a receiver gets is found by what-if, and by the
//! test that `history test` writes. `CAMPANA_SEEDS` sets the number of seeds.

use std::{collections::BTreeSet, fs};

use campana_sim::workload::{Faults, Workload, accepted, history};
use campana_sim_world::{Fleet, HostSpec, SimRng};
use serde_json::json;

use super::{Output, ctl, json_of};

/// Returns which webhook got which alert as firing.
fn received(fleet: &Fleet) -> BTreeSet<(&'static str, String)> {
    let all = accepted(fleet).into_iter();
    all.flat_map(|it| it.notification.firing.into_iter().map(move |alert| (it.hook, alert)))
        .collect()
}

#[test]
#[ignore = "needs much CPU time"]
fn what_if_and_a_generated_test_find_each_mistake_that_matters() {
    let seeds = std::env::var("CAMPANA_SEEDS").unwrap_or_else(|_| "30".into());
    let (first, last) = seeds.split_once("..").unwrap_or(("1", &seeds));
    let [first, last]: [u64; 2] = [first, last].map(|it| it.parse().expect("a number"));
    let (mut found, mut missed) = (BTreeSet::new(), Vec::new());
    // The last two need milliseconds and the age of an alert.
    for seed in (first..=last).chain([360, 1327]) {
        let workload = Workload::new(seed, Faults::default());
        let (mistake, mutated) = workload.setup.mutated(&mut SimRng::new(seed, 1));
        let mut fleet = workload.play(None).expect("it runs");
        let (before, after) =
            (received(&fleet), received(&workload.play(Some(&mutated)).expect("it runs")));
        if before == after {
            continue;
        }
        let directory = campana_tests::tempdir();
        let write = |name: &str, bytes: &[u8]| {
            let path = directory.path().join(name);
            fs::write(&path, bytes).expect("a file");
            path.display().to_string()
        };
        history(&mut fleet, 0)
            .expect("it runs")
            .iter()
            .for_each(|(name, bytes)| _ = write(name, bytes));
        let (config, history) =
            (write("new.yml", mutated.text().as_bytes()), directory.path().display().to_string());
        let period =
            ["--since=1970-01-02T00:00:00Z", "--until=2200-01-01T00:00:00Z", "--history", &history];
        let run = |words: &[&[&str]]| ctl(directory.path(), &words.concat());

        let Output { out, err, .. } =
            run(&[&["what-if", &config, "-ojson", period[0]], &period[2..]]);
        assert_eq!(err, "", "seed {seed}");
        // The files come from a running server, so they do not cover the time after the last
        // record.
        let covered = out.split_once("history covers ").and_then(|it| it.1.split(' ').next());
        assert!(covered.is_some_and(|it| !it.contains(['d', 'w', 'y'])), "{out}");
        let is_moved = |it: &serde_json::Value| it["before"] != it["after"];
        if !json_of(out.as_bytes())["changed"].as_array().expect("a list").iter().any(is_moved) {
            missed.push(format!("seed {seed}: what-if misses {mistake}"));
        }
        let Output { out: test, err, .. } = run(&[&["history", "test"], &period]);
        assert_eq!(err, "", "seed {seed}");
        // A test may lack notifications of history, and says so.
        let is_announced =
            |hook: &str| test.contains(&format!("# Not covered: {} received ", &hook[..1]));
        let is_covered = before.symmetric_difference(&after).any(|(hook, _)| !is_announced(hook));
        let test = write("a.test.yml", test.as_bytes());
        let original = write("old.yml", workload.setup.text().as_bytes());
        let Output { code, out, err } = run(&[&["test", &test, "--config.file", &original]]);
        assert_eq!(code, 0, "seed {seed}: {out}{err}");
        let Output { code, out, .. } = run(&[&["test", &test, "--config.file", &config]]);
        if is_covered && (code != 1 || !out.contains("<--")) {
            missed.push(format!("seed {seed}: the test misses {mistake}: {out}"));
        }
        found.extend((code == 1).then_some(mistake));
    }
    assert!(missed.is_empty(), "{missed:#?}");
    assert_eq!(found.len(), 5, "{found:?}");
}

#[test]
fn a_test_of_outages_and_crashes_passes_for_its_own_configuration() {
    let (mut retries, mut crashes) = (0, 0);
    for seed in 1..=6 {
        let faults = Faults { outages: true, crashes: true, ..Faults::default() };
        let mut fleet = Workload::new(seed, faults).play(None).expect("it runs");
        let directory = campana_tests::tempdir();
        let home = directory.path();
        for (name, bytes) in history(&mut fleet, 0).expect("it runs") {
            fs::write(home.join(name), bytes).expect("a file");
        }
        let history = format!("--history={}", home.display());
        let Output { out: test, err, .. } =
            ctl(home, &["history", "test", "--since=1970-01-02T00:00:00Z", &history]);
        let path = home.join("a.test.yml");
        fs::write(&path, &test).expect("a file");
        let Output { code, out, .. } = ctl(home, &["test", &path.display().to_string()]);
        assert_eq!(code, 0, "seed {seed}: {err}{out}");
        retries += test.matches("between:").count();
        crashes += test.matches("restart: kill").count();
    }
    assert!(retries > 0 && crashes > 0, "{retries} retries, {crashes} crashes");
}

#[test]
fn a_generated_test_acknowledges_the_firing_that_was_acknowledged() {
    let config = "{route: {receiver: a}, receivers: [{name: a, log_configs: [{}]}]}";
    let spec = HostSpec { keeps_history: true, ..HostSpec::new(config) };
    let mut fleet = Fleet::standalone(1, spec).expect("it starts");
    fleet.run(10.0);
    let stamp = |second| fleet.stamp(fleet.world.now(), second);
    let alert =
        |end| json!([{"labels": {"alertname": "A"}, "startsAt": stamp(0.0), "endsAt": stamp(end)}]);
    let matchers = json!([{"name": "alertname", "value": "A", "isRegex": false}]);
    for (path, body) in [
        ("/api/v2/alerts", alert(9000.0)),
        ("/api/v2/acknowledgements", json!({"matchers": matchers, "createdBy": "a"})),
        ("/api/v2/alerts", alert(799.0)),
        ("/api/v2/alerts", alert(9000.0)),
    ] {
        let response =
            fleet.world.request(fleet.host(0), "POST", path, body.to_string().as_bytes());
        assert_eq!(response.expect("it runs").status, 200);
        fleet.run(400.0);
    }
    let directory = campana_tests::tempdir();
    let home = directory.path();
    for (name, bytes) in history(&mut fleet, 0).expect("it runs") {
        fs::write(home.join(name), bytes).expect("a file");
    }
    let history = format!("--history={}", home.display());
    let Output { out: test, err, .. } =
        ctl(home, &["history", "test", "--since=1970-01-02T00:00:00Z", &history]);
    assert!(test.contains(" resolve:"), "{err}{test}");
    let (first_firing, _) = test.split_once(" resolve:").expect("the alert resolves");
    assert!(first_firing.contains(" ack:"), "{test}");
}
