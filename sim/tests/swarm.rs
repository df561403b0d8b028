//! Random runs are deterministic and pass their checks, and the checks are independent of core.

use std::{fs, path::Path, time::Duration};

use campana_sim::{
    delivery::{self, Detail},
    swarm::{Kinds, Plan, run},
};

fn plan(seed: u64, draws_settings: bool) -> Plan {
    Plan {
        seed,
        nodes: Some(2),
        draws_settings,
        duration: Duration::from_secs(300),
        faults: Kinds::ALL,
        timeline: false,
        traces: false,
    }
}

#[test]
fn a_seed_gives_the_same_run_twice() {
    for draws_settings in [false, true] {
        let [first, second] = [(); 2].map(|()| run(plan(3, draws_settings)).expect("it starts"));
        assert_eq!(first.digest, second.digest);
        assert_eq!(first.findings.problems, [""; 0]);
        assert_eq!(first.mix.settings.flags.is_empty(), !draws_settings);
    }
}

#[test]
fn runs_that_need_a_rare_coincidence_have_no_violation() {
    for (seed, seconds, coincidence) in [
        (358, 1800, "two members decide at once, with a short peer timeout"),
        (934, 1800, "a silenced group ends while its resolution waits for peers"),
        (3184, 300, "a lease begins just before the next member's turn"),
        (7148, 300, "two members resolve an alert that a third sends as firing"),
        (7997, 300, "a member resolves an alert whose only attempts were cut off"),
        (8404, 300, "a member whose clock is behind delivers twice in a partition"),
    ] {
        let plan = Plan { nodes: None, duration: Duration::from_secs(seconds), ..plan(seed, true) };
        let problems = run(plan).expect("it starts").findings.problems;
        assert!(problems.is_empty(), "{coincidence}: {}", problems.join("\n"));
    }
}

#[test]
fn plain_settings_are_the_defaults() {
    let settings = run(plan(5, false)).expect("it starts").mix.settings;
    let options = campana_core::cli::Options::default();
    let timing = settings.timing;
    assert_eq!(timing.peer_timeout, options.cluster.peer_timeout);
    assert_eq!(timing.settle_timeout, options.cluster.settle_timeout);
    assert_eq!(timing.start_delay, options.dispatch_start_delay);
    assert_eq!(timing.warm_up, options.dispatch_warm_up);
    assert_eq!(settings.gossip_interval, options.cluster.gossip_interval);
}

#[test]
fn delivery_schedules_are_no_worse_than_the_model() {
    let play = |seed| delivery::run(seed, Duration::from_secs(300), Detail::None).expect("it runs");
    let mut episodes = 0;
    for seed in 1..=40 {
        let report = play(seed).report;
        assert!(report.problems.is_empty(), "seed {seed}: {}", report.problems.join("\n"));
        episodes += report.episodes;
    }
    assert!(episodes > 200, "only {episodes} episodes were compared");
    assert_eq!(play(2).digest, play(2).digest);
}

/// Returns the path and the text of every source file in a module of the simulator.
fn sources(module: &str) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut paths = vec![root.join(module), root.join(module).with_extension("rs")];
    let mut sources = Vec::new();
    while let Some(path) = paths.pop() {
        if let Ok(entries) = fs::read_dir(&path) {
            paths.extend(entries.map(|entry| entry.expect("a readable directory").path()));
        } else if let Ok(text) = fs::read_to_string(&path) {
            sources.push((path.display().to_string(), text));
        }
    }
    assert!(!sources.is_empty(), "there is no module {module}");
    sources
}

#[test]
fn the_model_and_the_comparison_use_nothing_from_core() {
    let independent = ["model", "schedule", "compare", "rules", "rng"];
    let modules = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("src")).expect("sources");
    let modules = modules.filter_map(|it| Some(it.ok()?.path().file_stem()?.to_str()?.to_owned()));
    let mut forbidden: Vec<String> = modules.filter(|it| !independent.contains(&&**it)).collect();
    forbidden.push("campana_core".to_owned());
    for (path, text) in independent.into_iter().flat_map(sources) {
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        for line in code {
            let is_used = |name: &&String| {
                line.contains(&format!("{name}::")) || line.trim() == format!("{name},")
            };
            assert_eq!(forbidden.iter().find(is_used), None, "{path}: {line}");
        }
    }
}

#[test]
fn no_checker_takes_a_limit_from_core() {
    for (path, text) in
        ["fault_scenarios", "delivery", "swarm", "timing"].into_iter().flat_map(sources)
    {
        assert!(!text.contains("limits::") && !text.contains("::limits"), "{path}");
    }
}
