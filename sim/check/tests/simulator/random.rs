//! Random runs are deterministic and pass their checks, and the checks are independent of core.
//!
//! The first seeds of some profiles show here that the checks have cases. `.ci/run` plays them in
//! an optimized build, and its sweeps continue after them.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use campana_sim::{
    check::check,
    generate::{Bounds, Profile, empty, generate, generate_within, grid},
    play::play,
    run::{LoggedError, Run},
    schedule::{
        Alert, Attempt, ClockError, Cut, Fault, Outage, OutageKind, Partition, Response, Role,
        Schedule, Selector, Sender, Silence, Span, Webhook,
    },
    shrink::shrink,
};

/// Asserts that schedules have no violation, and returns how many cases each check had.
#[track_caller]
fn all_passing_cases(
    schedules: impl IntoIterator<Item = Schedule>,
) -> BTreeMap<&'static str, usize> {
    let mut cases = BTreeMap::new();
    for schedule in schedules {
        let found = check(&play(&schedule).expect("it can be played"));
        assert_eq!(found.violations.first(), None, "seed {}", schedule.seed);
        for (name, count) in found.checked {
            *cases.entry(name).or_default() += count;
        }
    }
    cases
}

/// As [`all_passing_cases`], for one check.
#[track_caller]
fn passing_cases(name: &str, schedules: impl IntoIterator<Item = Schedule>) -> usize {
    all_passing_cases(schedules).get(name).copied().unwrap_or(0)
}

const DELIVERED: &str = "delivery: a firing alert is delivered";

#[test]
#[ignore = "needs an optimized build"]
fn every_profile_is_deterministic() {
    for ((name, profile), has_default_flags) in
        Profile::ALL.into_iter().zip([true, false].repeat(4))
    {
        let bounds =
            Bounds { members: Some(2), has_default_flags, duration: 300.0, ..Bounds::default() };
        let schedule = || generate_within(profile, 3, &bounds);
        let digest = || play(&schedule()).expect("it can be played").digest;
        assert_eq!(digest(), digest(), "{name}");
        passing_cases(DELIVERED, [schedule()]);
    }
}

#[test]
fn plain_settings_are_the_defaults() {
    let bounds = Bounds { members: Some(2), has_default_flags: true, ..Bounds::default() };
    let Schedule { settings, flags, .. } = generate_within(Profile::Swarm, 5, &bounds);
    let options = campana_config::settings::Settings::default();
    assert_eq!(settings.peer_timeout, options.cluster().peer_timeout.as_secs_f64());
    assert_eq!(settings.warm_up, options.dispatch_warm_up().as_secs_f64());
    assert_eq!(flags, [""; 0]);
}

#[test]
#[ignore = "needs an optimized build"]
fn events_around_a_flush_cause_no_violation() {
    // The last four seeds have found bugs.
    let seeds = (1..=60).chain([26_667, 33_608, 35_526, 35_865]);
    assert!(passing_cases(DELIVERED, seeds.map(|it| generate(Profile::Flushes, it))) > 60);
    assert!(passing_cases(DELIVERED, grid().step_by(151).map(|it| it.1)) > 60);
}

#[test]
#[ignore = "needs an optimized build"]
fn delivery_schedules_are_no_worse_than_the_model_and_keep_their_limits() {
    let schedules = (1..=100).map(|seed| generate(Profile::Delivery, seed));
    let cases = all_passing_cases(schedules);
    assert!(cases["comparison: no later than Alertmanager"] > 200, "{cases:?}");
    assert!(cases["limit: one summary a minute"] > 0, "{cases:?}");
}

#[test]
#[ignore = "needs an optimized build"]
fn seeds_that_have_found_bugs_pass() {
    let mixed = [
        984, 1316, 2253, 2652, 2750, 2811, 2918, 3387, 3677, 3972, 4402, 4480, 4949, 5005, 5336,
        5928, 6236, 6424, 6776, 8426, 9153, 9760,
    ];
    let schedules = (mixed.map(|it| (Profile::Mixed, it)).into_iter())
        .chain([791, 987, 1278, 2486, 2734, 3135, 5353].map(|it| (Profile::Delivery, it)))
        .chain([(Profile::Flushes, 8934), (Profile::OnCall, 41)]);
    // These seeds found their bugs without side paths, and most without a limit.
    let bounds = Bounds { has_side_paths: false, ..Bounds::default() };
    let main_paths = |profile, seed| generate_within(profile, seed, &bounds);
    let schedules = schedules.map(|(profile, seed)| {
        let mut schedule = main_paths(profile, seed);
        schedule.settings.limit = None;
        schedule
    });
    assert!(passing_cases(DELIVERED, schedules) > 0);
    let limited = [(Profile::Mixed, 1384), (Profile::Delivery, 913), (Profile::Delivery, 1794)];
    assert!(passing_cases(DELIVERED, limited.map(|it| main_paths(it.0, it.1))) > 0);
}

#[test]
#[ignore = "needs an optimized build"]
fn random_runs_page_the_person_on_call() {
    let bounds = Bounds { members: Some(2), duration: 600.0, ..Bounds::default() };
    let schedules = (1..=30).map(|seed| generate_within(Profile::Mixed, seed, &bounds));
    let with_rota = schedules.filter(|it| it.rota.is_some());
    assert!(passing_cases("schedules: an unattended alert pages", with_rota) > 0);
}

#[test]
#[ignore = "needs an optimized build"]
fn random_runs_lose_no_step() {
    let schedules = (1..=4).map(|seed| generate(Profile::OnCall, seed));
    assert!(passing_cases("escalation: a due step is sent", schedules) > 0);
}

/// Returns a schedule with an alert that fires from second 100 to 200, and again from 400. Its
/// group flushes at 105 and then every 30 s.
fn incident(seed: u64, members: usize) -> Schedule {
    let mut it = Schedule { end: 600.0, ..empty(seed, members) };
    (it.settings.group_wait, it.settings.group_interval) = (5.0, 30.0);
    it.webhooks.push(Webhook::new(Role::Primary, true));
    it.alerts.push(Alert::new(0, 0, vec![Span::new(100.0, 200.0), Span::new(400.0, 900.0)]));
    Sender::prometheus(0..members).post(&mut it, 0..1, || 0.0);
    it
}

#[test]
fn an_alert_is_resolved_after_the_peer_that_had_it_has_lost_it_unnoticed() {
    let mut it = Schedule { end: 1200.0, ..empty(1, 2) };
    (it.settings.group_wait, it.settings.group_interval) = (5.0, 30.0);
    it.settings.repeat_interval = 50.0;
    it.webhooks.push(Webhook::new(Role::Primary, true));
    it.alerts.push(Alert::new(0, 0, vec![Span::new(100.0, 2000.0)]));
    Sender::prometheus(0..2).post(&mut it, 0..1, || 0.0);
    // It expires at the second member in second 400, and the first repeats it until 465.
    it.posts.retain(|post| post.at < [500.0, 200.0][post.member]);
    it.outages.push(Outage { member: 0, span: Span::new(500.0, 500.1), kind: OutageKind::NewDisk });

    let run = play(&it).expect("it can be played");
    let last = run.attempts.last().expect("an attempt");
    assert_eq!((last.member, &last.resolved[..]), (1, &[0][..]));
    // The entry expires after 100 s, and the wait is 160 s. A flush and the member's turn follow.
    assert!(Span::new(725.0, 775.0).contains(last.at), "{}", last.at);
}

fn delay_posts(schedule: &mut Schedule, member: usize, by: f64) {
    for post in schedule.posts.iter_mut().filter(|it| it.member == member) {
        post.at += by;
        post.alerts[0].1.from += by;
    }
    schedule.posts.sort_by(|a, b| a.at.total_cmp(&b.at));
}

/// Each coincidence has caused a bug. Its second argument varies the timing by up to a second.
#[test]
#[ignore = "needs an optimized build"]
fn rare_coincidences_cause_no_violation() {
    let coincidences: [fn(&mut Schedule, f64); 6] = [
        // Two members decide at once, with a short peer timeout.
        |it, shift| {
            (it.settings.peer_timeout, it.settings.gossip_interval) = (0.5, 0.02);
            delay_posts(it, 0, 0.5 + shift / 50.0);
        },
        // A silenced group ends while its resolution waits for peers.
        |it, shift| {
            it.settings.peer_timeout = 40.0;
            it.webhooks[0]
                .faults
                .push(Fault { member: Some(0), ..Fault::new(Span::ALWAYS, Response::Refused) });
            it.silences.push(Silence::new(1, Selector::Group(0), Span::new(226.0 + shift, 390.0)));
        },
        // A lease begins just before the next member's turn.
        |it, shift| {
            it.webhooks[0].response_time = 4.0;
            delay_posts(it, 0, 14.9 + shift);
        },
        // Two members resolve an alert that a third sends as firing.
        |it, shift| {
            it.settings.repeat_interval = 80.0;
            it.posts.retain(|it| it.member != 0 || !(199.0..300.0).contains(&it.at));
            delay_posts(it, 0, 45.0 + shift);
        },
        // A member resolves an alert whose only attempts were cut off.
        |it, shift| {
            it.webhooks[0].faults.push(Fault::new(Span::new(0.0, 225.0 + shift), Response::Hang))
        },
        // A member whose clock is behind delivers twice in a partition.
        |it, shift| {
            it.clocks.push(ClockError { offset: -15.0 + 5.0 * shift, ..ClockError::default() });
            it.partitions.push(Partition {
                inside: vec![0],
                span: Span::new(90.0, 300.0),
                cut: Cut::Both,
            });
        },
    ];
    passing_cases(
        DELIVERED,
        (0..30).map(|seed| {
            let mut schedule = incident(seed, 3);
            coincidences[seed as usize / 5](&mut schedule, (seed % 5) as f64 / 2.0 - 1.0);
            schedule
        }),
    );
}

#[test]
fn a_falsified_run_violates_its_invariant() {
    type Falsify = fn(&mut Run<'_>);
    let falsifications: [(&str, Falsify); 8] = [
        ("delivery", |it| it.attempts.truncate(2)),
        ("comparison", |it| it.attempts[0].at += 26.0),
        ("duplicates", |it| it.attempts.insert(0, it.attempts[0].clone())),
        ("resolution: a firing", |it| it.attempts[1].at = 150.0),
        ("resolution: an end", |it| _ = it.attempts.remove(1)),
        ("memory", |it| it.attempts[2].at = 300.0),
        ("group wait", |it| it.attempts[0].at = 101.0),
        ("group status", |it| it.attempts[2].reason = "new alerts added".into()),
    ];
    let schedule = incident(1, 1);
    for (name, falsify) in falsifications {
        let mut run = play(&schedule).expect("it can be played");
        assert_eq!(check(&run).violations, []);
        falsify(&mut run);
        assert!(check(&run).violations.iter().any(|it| it.name.starts_with(name)), "{name}");
    }
}

#[test]
fn a_falsified_summary_of_old_pages_violates_its_invariant() {
    type Falsify = fn(&mut Vec<Attempt>);
    let falsifications: [(&str, Falsify); 5] = [
        ("delivery", Vec::clear),
        ("delivery", |sent| sent.iter_mut().for_each(|late| late.at += 4000.0)),
        ("resolution: it follows", |sent| sent.truncate(1)),
        ("memory: only an old", |sent| sent.iter_mut().for_each(|early| early.at = 600.0)),
        ("duplicates: an old", |sent| {
            sent.extend_from_within(..);
            sent[2..].iter_mut().for_each(|again| again.at += 100.0);
        }),
    ];
    let mut schedule = incident(1, 1);
    let outage = Fault::new(Span::new(0.0, 2400.0), Response::status(500));
    schedule.webhooks[0].faults.push(outage);
    schedule.end = 6000.0;
    let mut honest = play(&schedule).expect("it can be played");
    honest.old_summaries.retain(|sent| sent.response.is_success());
    assert_eq!(check(&honest).violations, []);
    for (name, falsify) in falsifications {
        let mut run = honest.clone();
        falsify(&mut run.old_summaries);
        assert!(check(&run).violations.iter().any(|found| found.name.starts_with(name)), "{name}");
    }
}

/// Removes or moves all notifications of random runs with all features.
#[test]
#[ignore = "needs an optimized build"]
fn every_invariant_notices_a_falsified_run() {
    let mut missing = vec![
        "answers",
        "comparison",
        "delivery",
        "duplicates",
        "escalation",
        "fallback",
        "flush",
        "group status",
        "group wait",
        "heartbeats",
        "limit",
        "lost page",
        "memory",
        "muting",
        "operation",
        "receipts",
        "resolution",
        "schedules",
        "withdrawal",
    ];
    let falsifications: [fn(&mut Run<'_>); 6] = [
        |it| it.attempts.retain(|it| !it.response.is_success()),
        |it| it.attempts.iter_mut().for_each(|it| it.at += 100.0),
        |it| it.attempts.iter_mut().for_each(|it| it.at *= 0.5),
        |it| it.attempts.iter_mut().for_each(|it| it.is_lost = it.response.is_success()),
        |it| it.attempts.iter_mut().for_each(|it| it.answers.clear()),
        |it| it.errors.push((1.0, 0, LoggedError::Other("a forged error".into()))),
    ];
    let bounds = Bounds { members: Some(1), duration: 900.0, ..Bounds::default() };
    for seed in 1..=40 {
        let schedule = generate_within(Profile::Mixed, seed, &bounds);
        let honest = play(&schedule).expect("it can be played");
        assert_eq!(check(&honest).violations, []);
        for falsify in falsifications {
            let mut run = honest.clone();
            falsify(&mut run);
            let found = check(&run).violations;
            missing.retain(|name| !found.iter().any(|it| it.name.starts_with(name)));
        }
        if missing.is_empty() {
            return;
        }
    }
    panic!("never violated: {missing:?}");
}

#[test]
fn shrinking_keeps_only_the_events_that_a_failure_needs() {
    let shrunk = shrink(generate(Profile::OnCall, 1), |it| !it.acknowledgements.is_empty());
    assert_eq!(
        (shrunk.acknowledgements.len(), shrunk.posts.len(), shrunk.webhooks.len()),
        (1, 0, 1)
    );
}

/// Returns the source directories of the checker and of the simulator.
fn source_directories() -> [PathBuf; 2] {
    ["src", "../src"].map(|directory| Path::new(env!("CARGO_MANIFEST_DIR")).join(directory))
}

/// Returns the path and the text of every source file in a module of the simulator.
fn sources(module: &str) -> Vec<(String, String)> {
    let mut paths = Vec::new();
    for root in source_directories() {
        paths.extend([root.join(module), root.join(module).with_extension("rs")]);
    }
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
fn the_model_and_the_checker_use_nothing_from_core() {
    let independent =
        ["model", "schedule", "script", "run", "facts", "check", "rules", "rng", "tamper"];
    let modules =
        source_directories().into_iter().flat_map(|root| fs::read_dir(root).expect("sources"));
    let modules = modules.filter_map(|it| Some(it.ok()?.path().file_stem()?.to_str()?.to_owned()));
    let mut forbidden: Vec<String> = modules.filter(|it| !independent.contains(&&**it)).collect();
    forbidden.push("campana_core".to_owned());
    let core = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../core")).expect("core");
    let directories = core.map(|entry| entry.expect("a readable directory").file_name());
    forbidden.extend(directories.map(|name| format!("campana_{}", name.display())));
    for (path, text) in independent.into_iter().flat_map(sources) {
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        for line in code {
            // The name of this crate ends like that of a module.
            let line = line.replace("campana_sim_world::", "crate::");
            let is_used = |name: &&String| {
                line.contains(&format!("{name}::")) || line.trim() == format!("{name},")
            };
            assert_eq!(forbidden.iter().find(is_used), None, "{path}: {line}");
        }
    }
}
