//! Checks with a counting allocator how much memory alerts take, and that refreshing them allocates
//! nothing.
//!
//! The counts are process-wide, so the checks run sequentially on the main thread.

mod outage;

use std::{alloc::System, io::Write as _, time::Duration};

use campana_core::{
    engine::{Input, Request},
    id::CallId,
};
use campana_counts::{
    load::{self, CONFIG, FLUSH_ONCE, Host},
    pauses::{LargeNode, Size, Worker},
};
use libtest_mimic::{Arguments, Trial};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

fn main() {
    let checks: [(&str, fn()); 9] = [
        (
            "a_refresh_that_moves_the_end_allocates_nothing",
            a_refresh_that_moves_the_end_allocates_nothing,
        ),
        ("a_refresh_allocates_nothing", a_refresh_allocates_nothing),
        (
            "a_refresh_under_a_reader_copies_each_chunk_once",
            a_refresh_under_a_reader_copies_each_chunk_once,
        ),
        (
            "a_new_alert_allocates_its_strings_and_little_else",
            a_new_alert_allocates_its_strings_and_little_else,
        ),
        (
            "a_flush_allocates_per_group_and_not_per_alert",
            a_flush_allocates_per_group_and_not_per_alert,
        ),
        (
            "no_step_of_a_regrouping_grows_with_the_alerts",
            no_step_of_a_regrouping_grows_with_the_alerts,
        ),
        ("memory_is_proportional_to_alert_strings", memory_is_proportional_to_alert_strings),
        ("a_notified_group_costs_one_nflog_entry", a_notified_group_costs_one_nflog_entry),
        (
            "an_outage_of_an_hour_loses_no_notification_and_leaks_no_memory",
            outage::an_outage_of_an_hour_loses_no_notification_and_leaks_no_memory,
        ),
    ];
    let tests = checks.map(|(name, check)| {
        Trial::test(name, move || {
            check();
            Ok(())
        })
    });
    let arguments = Arguments { test_threads: Some(1), ..Arguments::from_args() };
    libtest_mimic::run(&arguments, tests.into()).exit_if_failed();
}

fn say(text: &str) {
    writeln!(std::io::stdout(), "{text}").ok();
}

/// Counts the allocations of a call.
fn allocations(run: impl FnOnce()) -> u64 {
    let region = Region::new(ALLOCATOR);
    run();
    let stats = region.change();
    (stats.allocations + stats.reallocations) as u64
}

/// An index of all alerts must be built on a worker, because posts wait for the event loop.
fn no_step_of_a_regrouping_grows_with_the_alerts() {
    let [small, large] = [10_000, 40_000].map(|alerts| {
        let size = Size { alerts, groups: alerts / 50, ..Size::of(0) };
        let mut bytes_max = 0;
        LargeNode::new(size, Worker::EventLoop).regroup_under_same_keys(&mut |step| {
            let region = Region::new(ALLOCATOR);
            step();
            bytes_max = region.change().bytes_allocated.max(bytes_max);
        });
        bytes_max
    });
    say(&format!("largest step: {small} bytes, and {large} with four times the alerts"));
    assert!(large < 2 * small);
}

fn a_refresh_allocates_nothing() {
    let mut host = Host::with_alerts(CONFIG, 1000, 1);
    let mut refresh = |count: usize| {
        let batch = load::batch((0..count).map(|i| (i, 0)));
        let input = Input::request(CallId(1), Request::PostAlerts(batch));
        allocations(|| host.handle(input))
    };
    // The first batch of this size grows a buffer.
    refresh(1000);
    for count in [1, 64, 1000] {
        assert_eq!(refresh(count), 0, "for {count} known alerts");
    }
}

/// Prometheus posts a later end time with every refresh, which must be journaled.
fn a_refresh_that_moves_the_end_allocates_nothing() {
    let mut host = Host::with_alerts(CONFIG, 1000, 1);
    host.settle();
    for minute in 0..4 {
        host.pass(Duration::from_secs(2));
        host.settle();
        let end = load::START + Duration::from_secs(400 * 86_400 + minute * 60);
        let batch = load::batch_until((0..1000).map(|i| (i, 0)), end);
        let input = Input::request(CallId(1), Request::PostAlerts(batch));
        let count = allocations(|| host.handle(input));
        // Buffers grow in the first round.
        assert!(minute == 0 || count == 0, "{count} allocations in minute {minute}");
    }
}

fn a_refresh_under_a_reader_copies_each_chunk_once() {
    let mut host = Host::with_alerts(CONFIG, 1000, 1);
    let refresh = |host: &mut Host| {
        let input =
            Input::request(CallId(1), Request::PostAlerts(load::batch((0..64).map(|i| (i, 0)))));
        allocations(|| host.handle(input))
    };
    refresh(&mut host);
    let view = host.0.engine.snapshot().view();
    assert!(refresh(&mut host) <= 4, "a chunk and its parts");
    assert_eq!(refresh(&mut host), 0, "the chunk is the node's own now");
    drop(view);
}

/// Allocations of handling an input.
fn cost(host: &mut Host, input: Input) -> u64 {
    allocations(|| host.handle(input))
}

fn post(alerts: impl Iterator<Item = (usize, usize)>) -> Input {
    Input::request(CallId(1), Request::PostAlerts(load::batch(alerts)))
}

fn a_new_alert_allocates_its_strings_and_little_else() {
    // Labels, annotations and generator URL; the rest is table growth.
    let mut host = Host::with_alerts(CONFIG, 100, 1);
    let joining = cost(&mut host, post((1000..2000).map(|i| (i % 100, i))));
    assert!(joining < 4000, "{joining} allocations for 1000 alerts");
    // A new group adds its labels, key, members and slots.
    let founding = cost(&mut host, post((2000..3000).map(|i| (i, i))));
    assert!(founding < 11_000, "{founding} allocations for 1000 groups");
}

fn a_flush_allocates_per_group_and_not_per_alert() {
    let mut host = Host::with_alerts(CONFIG, 1, 1000);
    host.pass(Duration::from_secs(30));
    let first = cost(&mut host, Input::Timeout);
    // Eight of them journal the intent to notify, for use after a restart. Some initialize the
    // receiver's health state.
    assert!(first < 60, "{first} allocations for the first flush");
    let mut host = Host::with_alerts(CONFIG, 200, 1);
    host.pass(Duration::from_secs(30));
    host.settle();
    host.pass(Duration::from_secs(301));
    let idle = cost(&mut host, Input::Timeout);
    assert!(idle < 200 * 12, "{idle} allocations for 200 flushes that send nothing");
}

/// Returns the bytes in use per alert, and those of its labels and annotations among them.
fn bytes_per_alert(groups: usize, each: usize) -> (f64, f64) {
    let mut host = Host::new(CONFIG);
    let region = Region::new(ALLOCATOR);
    let mut texts = 0;
    for group in 0..groups {
        let batch = load::batch((0..each).map(|instance| (group, instance)));
        texts +=
            batch.iter().map(|alert| alert.labels.len() + alert.annotations.len()).sum::<usize>();
        host.post(batch);
    }
    let count = (groups * each) as f64;
    let stats = region.change();
    let used = stats.bytes_allocated as f64 - stats.bytes_deallocated as f64;
    (used / count, texts as f64 / count)
}

fn a_notified_group_costs_one_nflog_entry() {
    const GROUPS: usize = 10_000;
    let mut host = Host::with_alerts(FLUSH_ONCE, GROUPS, 1);
    host.settle();
    let region = Region::new(ALLOCATOR);
    host.pass(Duration::from_secs(31));
    assert_eq!(host.settle().sent, GROUPS);
    let stats = region.change();
    let more = (stats.bytes_allocated as f64 - stats.bytes_deallocated as f64) / GROUPS as f64;
    // The entry takes 128 bytes, plus 24 for the alert's hash. The rest is the decision log, which
    // is bounded.
    assert!((150.0..260.0).contains(&more), "{more} bytes per notified group");
}

fn memory_is_proportional_to_alert_strings() {
    for (groups, each, factor) in [(10, 1000, 2.0), (10_000, 1, 2.5)] {
        let (used, texts) = bytes_per_alert(groups, each);
        say(&format!(
            "{groups} groups of {each}: {used:.0} bytes an alert, {texts:.0} of them texts"
        ));
        assert!(used <= factor * texts, "{groups} groups of {each}: {used:.0} bytes an alert");
    }
}
