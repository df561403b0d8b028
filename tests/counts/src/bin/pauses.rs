//! Prints how long large operations stall a node's event loop.
//!
//! `pauses 1000000` runs every operation with a million alerts; names after the number select the
//! rows to print. `pauses teams` runs the events of a large installation instead. It measures CPU
//! time, so other load on the machine does not count.

#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

use std::{process::ExitCode, time::Duration};

use campana_counts::pauses::{
    LargeNode, OPERATIONS, Size, Worker, coalesce_heap,
    installation::{EVENTS, Installation, Shape},
    peers::{JOIN_KINDS, Pair},
};
use nix::time::{ClockId, clock_gettime};

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if args == ["teams"] {
        print_heading();
        let mut installation = Installation::new(Shape::LARGE, Worker::thread());
        for event in EVENTS {
            let mut steps = Vec::new();
            (event.play)(&mut installation, &mut |step| steps.push(timed(step)));
            print(event.name, &steps);
        }
        return ExitCode::SUCCESS;
    }
    let Some((Ok(alerts), names)) = args.split_first().map(|(n, rest)| (n.parse(), rest)) else {
        eprintln!("usage: pauses ALERTS [NAME...] | pauses teams");
        return ExitCode::FAILURE;
    };
    let is_wanted = |name: &str| names.is_empty() || names.iter().any(|it| name.contains(&**it));
    print_heading();
    if OPERATIONS.iter().any(|operation| is_wanted(operation.name)) {
        let mut node = LargeNode::new(Size::of(alerts), Worker::thread());
        for operation in OPERATIONS {
            let mut steps = Vec::new();
            (operation.play)(&mut node, &mut |step| steps.push(timed(step)));
            if is_wanted(operation.name) {
                print(operation.name, &steps);
            }
        }
    }
    for (name, meeting) in JOIN_KINDS.into_iter().filter(|(name, _)| is_wanted(name)) {
        let mut steps = Vec::new();
        Pair::new(meeting, Size::of(alerts), Worker::thread)
            .meet(&mut |step| steps.push(timed(step)));
        print(name, &steps);
    }
    ExitCode::SUCCESS
}

fn print_heading() {
    println!(
        "{:<20} {:>10} {:>8} {:>10} {:>8}",
        "operation", "longest ms", "above 5", "all ms", "pieces"
    );
}

/// Prints an operation's longest step, the number of steps above 5 ms, and the total time.
fn print(name: &str, steps: &[Duration]) {
    let millis = |time: Duration| time.as_secs_f64() * 1000.0;
    let longest = millis(steps.iter().copied().max().unwrap_or_default());
    let long = steps.iter().filter(|step| step.as_millis() >= 5).count();
    let all = millis(steps.iter().sum());
    println!("{name:<20} {longest:>10.2} {long:>8} {all:>10.0} {:>8}", steps.len());
}

/// Runs one step and returns its CPU time.
fn timed(step: &mut dyn FnMut()) -> Duration {
    let begin = cpu_time();
    coalesce_heap();
    step();
    cpu_time().saturating_sub(begin)
}

/// Returns this thread's CPU time.
fn cpu_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).expect("every Linux has this clock").into()
}
