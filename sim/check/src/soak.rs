//! The soak test: the same load with ever-new labels must cost the same on an early and a late day.

mod outage;
mod workload;

use std::time::Duration;

use campana_sim_world::HostId;
use campana_storage::persist::CHECKPOINT_FILE;

use self::workload::Workload;

/// The maximum difference between the two days, in percent.
const CHANGE_MAX: f64 = 10.0;

const FIGURES: [&str; 6] = [
    "Heap of all members, bytes",
    "Heap of the member that never restarts, bytes",
    "Checkpoints, bytes",
    "Written per day, bytes",
    "Gossiped per day, bytes",
    "Notifications per day",
];

/// The days of a receiver's outage that are compared, and their figures.
const OUTAGE_DAYS: [u64; 2] = [3, 7];
const OUTAGE_FIGURES: [&str; 3] = ["Heap, bytes", "Checkpoint, bytes", "Written per day, bytes"];

/// Returns the report, and whether the test has passed.
pub(crate) fn command(args: &[String]) -> Result<(String, bool), String> {
    let (days, retention) = match args {
        [] => ([30, 90], Duration::from_hours(120)),
        [flag] if flag == "--short" => ([2, 6], Duration::from_hours(12)),
        _ => return Err("the only option of soak is --short".into()),
    };
    // Measuring the heap ends a run. The second one repeats the first and continues.
    let (mut text, has_passed) = compare("", days, FIGURES, |day| measure(day, retention));
    let (outage, is_bounded) =
        compare("A receiver fails", OUTAGE_DAYS, OUTAGE_FIGURES, measure_outage);
    text += &format!("\n{outage}");
    Ok((text, has_passed && is_bounded))
}

/// Returns the table of the figures with some `names` on two days, and whether they agree.
fn compare<const N: usize>(
    title: &str,
    days: [u64; 2],
    names: [&str; N],
    measure: impl Fn(u64) -> Result<[u64; N], String>,
) -> (String, bool) {
    let (early, late) = match days.map(measure) {
        [Ok(early), Ok(late)] => (early, late),
        [Err(error), _] | [_, Err(error)] => return (format!("FAILED: {error}\n"), false),
    };
    let [first, last] = days;
    let mut text = format!("| {title} | Day {first} | Day {last} | Change |\n|---|--:|--:|--:|\n");
    let mut has_passed = true;
    for ((name, early), late) in names.into_iter().zip(early).zip(late) {
        let change = 100.0 * (late as f64 / early as f64 - 1.0);
        has_passed &= change.abs() <= CHANGE_MAX;
        text += &format!("| {name} | {early} | {late} | {change:+.1} % |\n");
    }
    if !has_passed {
        text += &format!("FAILED: a figure has changed by more than {CHANGE_MAX} %\n");
    }
    (text, has_passed)
}

/// Lets a receiver fail for some days, and returns the [`OUTAGE_FIGURES`] of the last one.
fn measure_outage(days: u64) -> Result<[u64; 3], String> {
    let mut server = outage::start();
    let mut before = 0;
    for day in 1..=days {
        [before, _] = server.traffic();
        outage::play_day(&mut server, day);
    }
    let [written, _] = server.traffic();
    let checkpoint = server.world.disk_mut(HostId(0)).read(CHECKPOINT_FILE)?.len() as u64;
    let heap = server.world.into_nodes().into_iter().map(heap_of).sum();
    Ok([heap, checkpoint, written - before])
}

/// Runs for some days, and returns the [`FIGURES`] of the last one.
fn measure(days: u64, retention: Duration) -> Result<[u64; 6], String> {
    let mut workload = Workload::new(retention);
    let (mut before, mut notifications) = ([0; 2], 0);
    for day in 1..=days {
        before = workload.servers.traffic();
        notifications = workload.play_day(day).map_err(|error| format!("day {day}: {error}"))?;
    }
    let [written, gossiped] = workload.servers.traffic();
    let (mut world, mut checkpoints) = (workload.servers.world, 0);
    for id in world.host_ids() {
        checkpoints += world.disk_mut(id).read(CHECKPOINT_FILE)?.len() as u64;
    }
    let heaps: Vec<u64> = world.into_nodes().into_iter().map(heap_of).collect();
    let heap = heaps.iter().sum();
    Ok([heap, heaps[0], checkpoints, written - before[0], gossiped - before[1], notifications])
}

/// Returns the bytes that dropping a value frees.
fn heap_of<T>(value: T) -> u64 {
    // This allocator counts by thread. Shared counters would slow down the parallel sweeps.
    allocation_counter::measure(|| drop(value)).bytes_current.unsigned_abs()
}
