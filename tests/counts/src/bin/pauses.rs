//! Prints how long one node keeps everybody else waiting while it does something large.
//!
//! `pauses 1000000` does everything beside a million alerts; names after the number choose what is
//! printed. Processor time is measured, so that other work on the machine does not count.

#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

use std::{process::ExitCode, time::Duration};

use campana_counts::pauses::{
    Crowd, OPERATIONS, Size, Worker,
    peers::{MEETINGS, Pair},
    tidy,
};
use nix::time::{ClockId, clock_gettime};

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let Some((Ok(alerts), names)) = args.split_first().map(|(n, rest)| (n.parse(), rest)) else {
        eprintln!("usage: pauses ALERTS [NAME...]");
        return ExitCode::FAILURE;
    };
    let is_wanted = |name: &str| names.is_empty() || names.iter().any(|it| name.contains(&**it));
    println!(
        "{:<20} {:>10} {:>8} {:>10} {:>8}",
        "operation", "longest ms", "above 5", "all ms", "pieces"
    );
    if OPERATIONS.iter().any(|operation| is_wanted(operation.name)) {
        let mut crowd = Crowd::new(Size::of(alerts), Worker::thread());
        for operation in OPERATIONS {
            let mut pieces = Vec::new();
            (operation.play)(&mut crowd, &mut |piece| pieces.push(timed(piece)));
            if is_wanted(operation.name) {
                print(operation.name, &pieces);
            }
        }
    }
    for (name, meeting) in MEETINGS.into_iter().filter(|(name, _)| is_wanted(name)) {
        let mut pieces = Vec::new();
        Pair::new(meeting, Size::of(alerts), Worker::thread)
            .meet(&mut |piece| pieces.push(timed(piece)));
        print(name, &pieces);
    }
    ExitCode::SUCCESS
}

/// Prints the longest piece of an operation, how many took more than 5 ms, and the sum of all.
fn print(name: &str, pieces: &[Duration]) {
    let millis = |time: Duration| time.as_secs_f64() * 1000.0;
    let longest = millis(pieces.iter().copied().max().unwrap_or_default());
    let long = pieces.iter().filter(|piece| piece.as_millis() >= 5).count();
    let all = millis(pieces.iter().sum());
    println!("{name:<20} {longest:>10.2} {long:>8} {all:>10.0} {:>8}", pieces.len());
}

/// Does a piece of work, and returns the processor time that it took.
fn timed(piece: &mut dyn FnMut()) -> Duration {
    let begin = processor_time();
    tidy();
    piece();
    processor_time().saturating_sub(begin)
}

/// Returns the processor time that this thread has taken.
fn processor_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).expect("every Linux has this clock").into()
}
