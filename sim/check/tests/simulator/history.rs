//! Compares history, replay and what-if with the notifications that a simulated server's receivers
//! got, for random workloads. A difference that the result does not announce is a failure.

mod on_call;

use std::collections::BTreeSet;

use campana_config::settings::Settings;
use campana_core::{
    simulation::{
        compare::{REPLAY_TOLERANCE, verify},
        excerpt::excerpt,
        past::{Repeated, load_routing, repeat},
        what_if::{Candidate, Job, Period},
    },
    time::Timestamp,
};
use campana_sim::workload::{Accepted, Faults, HOOKS, Setup, Workload, accepted, history};
use campana_sim_world::{Fleet, SimRng};
use campana_storage::history::{EventKind, Gap, GapCause, HistoryFilter, RecordedHistory, bundle};

use crate::seeds::for_each_seed;

/// The maximum round-trip time of a request, in microseconds.
const LATENCY: i64 = 100_000;

const ALL: Faults = Faults::ALL;

/// A delivered notification of a history.
#[derive(Debug)]
struct Recorded {
    at: i64,
    hook: &'static str,
    group: String,
    firing: Vec<String>,
    resolved: Vec<String>,
    is_by_peer: bool,
}

impl Recorded {
    fn all(history: &RecordedHistory) -> Vec<Self> {
        let events = history
            .select(&HistoryFilter { limit: usize::MAX, ..HistoryFilter::default() })
            .into_iter();
        let notified = events.filter_map(|event| match event.kind {
            EventKind::Notification(index) => {
                Some((event.at.as_micros(), history.notification(index)))
            }
            _ => None,
        });
        let read =
            notified.filter(|(_, notified)| notified.is_delivered()).map(|(at, notified)| {
                let names = |resolved: bool| {
                    let alerts =
                        history.notified_alerts(notified).iter().filter(|it| it.1 == resolved);
                    let names = alerts.map(|(alert, _)| {
                        let label = |name| history.labels(*alert).get(name).expect("a label");
                        format!("{}/{}", label("alertname"), label("instance"))
                    });
                    Vec::from_iter(names.collect::<BTreeSet<String>>())
                };
                let slot = (history.text(notified.receiver), history.text(notified.integration));
                let hook = HOOKS
                    .iter()
                    .find(|it| (it.0, it.1) == (&*slot.0, &*slot.1))
                    .expect("a webhook")
                    .2;
                let (group, is_by_peer) =
                    (history.text(notified.group_key).into_owned(), notified.is_by_peer());
                Self { at, hook, group, firing: names(false), resolved: names(true), is_by_peer }
            });
        read.collect()
    }

    fn is_like(&self, real: &Accepted) -> bool {
        (self.hook, &self.group) == (real.hook, &real.notification.group)
            && (self.at - real.at).abs() < LATENCY
    }

    fn is(&self, real: &Accepted) -> bool {
        self.is_like(real)
            && (&self.firing, &self.resolved)
                == (&real.notification.firing, &real.notification.resolved)
    }
}

/// Pairs notifications, and fails for each one without a partner that `is_announced` does not
/// excuse. Returns the number of pairs.
fn compare(
    what: &str,
    recorded: &[Recorded],
    real: &[Accepted],
    is_announced: impl Fn(&str, i64) -> bool,
) -> usize {
    let mut left: Vec<&Accepted> = real.iter().collect();
    let mut problems = Vec::new();
    for it in recorded {
        match left.iter().position(|real| it.is(real)) {
            Some(index) => _ = left.remove(index),
            None if is_announced(it.hook, it.at) => {}
            None => problems.push((it.at, format!("not sent: {it:?}"))),
        }
    }
    let missing = left.iter().filter(|it| !is_announced(it.hook, it.at));
    problems.extend(missing.map(|it| (it.at, format!("missing: {it:?}"))));
    problems.sort();
    let first: Vec<&str> = problems.iter().take(4).map(|(_, text)| &**text).collect();
    assert!(first.is_empty(), "{what}:\n{}", first.join("\n"));
    real.len() - left.len()
}

/// Returns whether a notification may have ended in a gap.
fn is_in_gap(gaps: &[Gap], at: i64) -> bool {
    let mut gaps = gaps.iter().filter(|gap| gap.cause == GapCause::Crashed);
    gaps.any(|gap| (gap.from.as_micros() - LATENCY..gap.until.as_micros()).contains(&at))
}

/// Returns the history of a server, and the period from before its start until now.
fn history_of(fleet: &mut Fleet, number: usize) -> (RecordedHistory, (Timestamp, Timestamp)) {
    let history = RecordedHistory::read(history(fleet, number).expect("it runs"));
    assert_eq!(history.read_errors(), [""; 0]);
    (history, (Timestamp::EPOCH, fleet.world.wall(fleet.host(number))))
}

fn check_replay(
    what: &str,
    history: &RecordedHistory,
    period: (Timestamp, Timestamp),
    real: &[Accepted],
) -> usize {
    let Repeated { past: replayed, span, caveats, .. } =
        repeat(history, period, |_| {}).expect("valid");
    let gaps = history.gaps(period.0, period.1);
    let has_retries = caveats.iter().any(|it| it.starts_with("a webhook[1] failed"));
    let is_announced = |hook: &str, at: i64| {
        at < span.0.as_micros() + LATENCY
            || is_in_gap(&gaps, at)
            || has_retries && hook.starts_with('a')
    };
    let same = compare(what, &Recorded::all(&replayed), real, is_announced);
    let differences = verify(history, &replayed, span, REPLAY_TOLERANCE).differences;
    let is_retry = |line: &String| has_retries && line.contains(" a/webhook");
    assert!(differences.iter().all(is_retry), "{what}: {differences:#?}");
    same
}

/// Checks the history of a run, its replay and a bundle. Returns the number of notifications.
fn check_history(seed: u64, fleet: &mut Fleet) -> usize {
    let ((history, period), real) = (history_of(fleet, 0), accepted(fleet));
    let gaps = history.gaps(period.0, period.1);
    let is_announced = |_: &str, at| is_in_gap(&gaps, at);
    compare(&format!("history of seed {seed}"), &Recorded::all(&history), &real, is_announced);
    let same = check_replay(&format!("replay of seed {seed}"), &history, period, &real);

    let since =
        history.events()[0].at + fleet.world.age().mul_f64(0.7 * SimRng::new(seed, 1).unit());
    let bundle = RecordedHistory::read(excerpt(&history, since).expect("valid"));
    let what = format!("bundle of seed {seed} since {}", since.as_micros());
    assert_eq!(
        bundle.gaps(since, period.1).iter().filter(|it| it.cause == GapCause::Damaged).count(),
        0
    );
    let begins =
        bundle.gaps(since, period.1).first().filter(|gap| gap.from == since).map(|it| it.until);
    check_replay(&what, &bundle, (begins.unwrap_or(since), period.1), &real);
    same
}

#[test]
#[ignore = "needs an optimized build"]
fn history_and_its_replay_have_what_the_receivers_got() {
    let compared = for_each_seed(40, &[77, 311, 376, 719, 1571], |seed| {
        let mut fleet = Workload::new(seed, Faults { outages: seed % 2 == 0, ..ALL })
            .play(None)
            .expect("it runs");
        check_history(seed, &mut fleet)
    });
    let compared: usize = compared.into_iter().sum();
    assert!(compared > 100, "{compared} notifications");
}

#[test]
#[ignore = "needs an optimized build"]
fn the_history_of_a_member_has_only_what_its_peers_sent() {
    let of_peers = for_each_seed(6, &[1072], |seed| {
        let mut fleet = Workload::new(seed, Faults { flags: false, ..ALL })
            .play_in_cluster(2)
            .expect("it runs");
        let (real, mut count) = (accepted(&fleet), 0);
        for number in 0..2 {
            let mut left: Vec<&Accepted> = real.iter().collect();
            for it in Recorded::all(&history_of(&mut fleet, number).0) {
                let is_part =
                    |part: &[String], all: &[String]| part.iter().all(|it| all.contains(it));
                let is_it = |real: &&Accepted| match real.notification.from == fleet.host(number) {
                    true => !it.is_by_peer && it.is(real),
                    false => {
                        it.is_by_peer
                            && it.is_like(real)
                            && is_part(&it.firing, &real.notification.firing)
                            && is_part(&it.resolved, &real.notification.resolved)
                    }
                };
                let index = left.iter().position(is_it);
                let near = real
                    .iter()
                    .filter(|real| real.hook == it.hook && (real.at - it.at).abs() < 30_000_000);
                left.remove(index.unwrap_or_else(|| {
                    panic!(
                        "seed {seed}, member {number}: not sent: {it:?}\n{:#?}",
                        near.map(|it| format!("{it:?}")).collect::<Vec<_>>()
                    )
                }));
                count += usize::from(it.is_by_peer);
            }
        }
        count
    });
    let of_peers: usize = of_peers.into_iter().sum();
    assert!(of_peers > 10, "{of_peers} notifications of peers");
}

/// Checks a what-if against a second run. Returns the number of its notifications.
fn check_what_if(seed: u64, workload: &Workload, other: &Setup) -> usize {
    let [mut fleet, second] = [None, Some(other)].map(|setup| {
        let mut fleet = workload.play(setup).expect("it runs");
        // A what-if continues until the resolutions that wait for the hourly window are sent.
        fleet.run(3600.0);
        fleet
    });
    let runs = [accepted(&fleet), accepted(&second)];
    let (history, (since, until)) = history_of(&mut fleet, 0);
    let config = load_routing(other.text().as_bytes(), &Settings::default()).expect("valid");
    let candidate = Candidate { config, lacks_templates: false };
    let mut job = Job::new(&history, candidate, Period { since, until }).expect("it has history");
    let mut steps = std::iter::repeat_with(|| job.step().expect("valid")).take(10_000);
    let comparison = steps.find_map(|report| report).expect("it ends").comparison;

    for receiver in ["a", "b"] {
        let counts = runs
            .each_ref()
            .map(|run| run.iter().filter(|it| it.hook.starts_with(receiver)).count() as u64);
        let predicted = comparison.receivers.get(receiver).copied().unwrap_or_default();
        assert_eq!(predicted.map(|it| it.all()), counts, "seed {seed}, receiver {receiver}");
    }
    let [before, after] = runs.each_ref().map(|run| {
        let firing =
            run.iter().flat_map(|it| it.notification.firing.iter().map(|alert| (it.hook, alert)));
        firing.collect::<BTreeSet<_>>()
    });
    for (hook, alert) in before.difference(&after) {
        let is_it = |it: &&campana_core::simulation::compare::Changed| {
            ["alertname", "instance"].map(|name| it.labels.get(name).expect("a label")).join("/")
                == **alert
        };
        let mut losers = comparison.changed.iter().filter(is_it).flat_map(|it| it.losers());
        assert!(
            losers.any(|name| name.starts_with(&hook[..1])),
            "seed {seed}: {hook} loses {alert}"
        );
    }
    runs[1].len()
}

#[test]
#[ignore = "needs an optimized build"]
fn what_if_is_what_a_second_run_sends() {
    let compared = for_each_seed(30, &[1627, 1689], |seed| {
        let workload = Workload::new(seed, Faults { crashes: false, outages: false, ..ALL });
        let other = workload.setup.other(&mut SimRng::new(seed, 1));
        check_what_if(seed, &workload, &other)
    });
    let compared: usize = compared.into_iter().sum();
    assert!(compared > 100, "{compared} notifications");
}

/// Format 1 with the records that 0.2 skips. The sample is the history of seed 16.
#[test]
fn a_stored_sample_is_read_and_replayed() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/simulator/history/sample.campana");
    let history = RecordedHistory::read(
        bundle::unpack(&std::fs::read(path).expect("it is there")).expect("a bundle"),
    );
    let period = (history.events()[0].at, Timestamp::MAX);
    let causes: BTreeSet<&str> =
        history.gaps(period.0, period.1).iter().map(|gap| gap.cause.name()).collect();
    assert!(causes.contains("crashed") && causes.contains("paused"), "{causes:?}");
    let replayed = repeat(&history, period, |_| {}).expect("valid");
    let verdict = verify(&history, &replayed.past, replayed.span, REPLAY_TOLERANCE);
    // Its server notified a restored alert that had been muted, ten seconds before its next post.
    // The replay waits for that post, which also moves the group's next repeat. `resolve_muted`
    // was off by default then, so only the replay resolves muted alerts.
    assert_eq!(
        verdict.differences,
        Vec::from_iter(include_str!("history/sample.replay.txt").lines())
    );
    assert_eq!(verdict.same, 76);
}
