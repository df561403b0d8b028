//! Counts the cost of operations and compares it with their budgets.
//!
//! `counts` compares; `counts --write` rewrites the budgets; `counts --show NAME...` prints the
//! per-iteration counts of some operations. The binary runs itself as `counts --do NAME` under
//! callgrind, which counts the instructions inside [`measured`].
//!
//! For a large operation (`longest-...`), the budget applies to the longest event loop step between
//! two inputs.
//!
//! `counts --scaling [TEXT]` compares the costs of two sizes of a group and of an installation; see
//! [`scaling`]. The text `dimensions` selects the installation, and `history` the reads after a
//! storm.

#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

mod scaling;
mod steps;

use std::{
    alloc::System,
    fs,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

use campana_counts::{
    operations::{OPERATIONS, Operation},
    pauses::{
        self, LargeNode, Meter, Size, Worker,
        peers::{JOIN_KINDS, Pair},
    },
    table::{self, Counts, Row},
};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// The function in which callgrind counts; see [`measured`].
const COUNTED: &str = "counts::measured";

/// The number of alerts for large operations, enough to expose a step that grows with the state.
const LARGE_ALERTS: usize = 8000;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let result = match args[..] {
        [] => check(),
        ["--write"] => write(),
        ["--show", ref names @ ..] => show(names),
        ["--scaling"] => {
            scaling::dimensions::check().and(scaling::history::check()).and(scaling::check(""))
        }
        ["--scaling", "dimensions"] => scaling::dimensions::check(),
        ["--scaling", "history"] => scaling::history::check(),
        ["--scaling", filter] => scaling::check(filter),
        ["--do", "longest"] => perform_large(),
        ["--do", name] => perform(name),
        _ => Err("usage: counts [--write | --show NAME... | --scaling [TEXT]]".into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("counts: {error}");
            ExitCode::FAILURE
        }
    }
}

fn budget_file() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("budget.txt")
}

fn check() -> Result<(), String> {
    let path = budget_file();
    let text = fs::read_to_string(&path).map_err(|e| format!("{}: {e}", path.display()))?;
    let budgets = table::read(&text).map_err(|e| format!("{}: {e}", path.display()))?;
    let made_by = comments();
    let same = |comment: &String| text.lines().any(|line| line.trim_start_matches("# ") == comment);
    if cfg!(not(target_arch = "x86_64")) {
        println!("notice: the budgets are those of x86_64; nothing is compared");
        return Ok(());
    }
    let measured = measure_everything()?;
    print!("{}", table::write(&measured, &made_by));
    let findings = table::compare(&measured, &budgets);
    for hint in &findings.hints {
        println!("lower the budget (counts --write): {hint}");
    }
    for failure in &findings.failures {
        println!("over the budget: {failure}");
    }
    if let Some(other) = made_by.iter().find(|comment| !same(comment)) {
        println!("notice: here is {other}, the budgets were written with another");
    }
    match findings.failures.len() {
        0 => Ok(()),
        n => Err(format!("{n} figures are over their budgets, which are in {}", path.display())),
    }
}

fn write() -> Result<(), String> {
    let path = budget_file();
    let text = table::write(&measure_everything()?, &comments());
    fs::write(&path, text).map_err(|e| format!("{}: {e}", path.display()))
}

fn show(names: &[&str]) -> Result<(), String> {
    let chosen = |operation: &&Operation| {
        names.is_empty() || names.iter().any(|name| operation.name.contains(name))
    };
    let operations: Vec<Operation> = OPERATIONS.iter().filter(chosen).copied().collect();
    let mut rows = measure_all(&operations)?;
    if names.iter().any(|name| name.starts_with("longest")) {
        rows.extend(measure_large()?);
    }
    for Row { name, times, counts } in rows {
        let each = |figure: u64| figure as f64 / times as f64;
        let instructions = each(counts.instructions);
        let allocations = each(counts.allocations);
        let bytes = each(counts.bytes);
        println!("{name:<28} {instructions:>12.0} {allocations:>9.2} {bytes:>10.0}");
    }
    Ok(())
}

/// Returns the toolchain version, on which the counts depend in addition to the sources.
fn comments() -> Vec<String> {
    let rustc = Command::new("rustc").arg("--version").output();
    let version = rustc.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    vec![version.unwrap_or_else(|_| "rustc unknown".into())]
}

/// Measures every operation that has a budget.
fn measure_everything() -> Result<Vec<Row>, String> {
    let mut rows = measure_all(&OPERATIONS)?;
    rows.extend(measure_large()?);
    Ok(rows)
}

/// Measures operations, two at a time.
fn measure_all(operations: &[Operation]) -> Result<Vec<Row>, String> {
    let next = AtomicUsize::new(0);
    // The threads share a queue, because some operations take much longer than others.
    let some = || -> Result<Vec<(usize, Row)>, String> {
        let mut rows = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(operation) = operations.get(index) else { return Ok(rows) };
            rows.push((index, measure(operation)?));
        }
    };
    let mut rows: Vec<(usize, Row)> = thread::scope(|scope| {
        let other = scope.spawn(some);
        let mut rows = some()?;
        rows.extend(other.join().map_err(|_| "a measurement panicked")??);
        Ok::<_, String>(rows)
    })?;
    rows.sort_by_key(|(index, _)| *index);
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

/// Runs one operation in a process of its own.
fn measure(operation: &Operation) -> Result<Row, String> {
    let name = operation.name;
    let (stdout, profile) = count(name, &[])?;
    let figures: Vec<u64> = stdout.split_whitespace().filter_map(|n| n.parse().ok()).collect();
    match (&figures[..], total(&profile)) {
        (&[allocations, bytes], Some(instructions)) if instructions > 0 => Ok(Row {
            name: name.into(),
            times: operation.times,
            counts: Counts { instructions, allocations, bytes },
        }),
        _ => Err(format!("{name}: nothing was counted")),
    }
}

/// Runs all large operations in one process, and returns the longest step of each.
fn measure_large() -> Result<Vec<Row>, String> {
    // The allocator's work in one step depends on all earlier allocations, down to the length of
    // this binary's path, so it is excluded. Allocation counts and bytes have their own budgets.
    let apart = ["malloc", "calloc", "realloc", "free"].map(|it| format!("--toggle-collect={it}"));
    // callgrind forgets the earlier options of a function if those of others come in between.
    let options = [&steps::options(COUNTED), &apart[..]].concat();
    let (stdout, profile) = count("longest", &options)?;
    let mut counted = steps::instructions(&profile, COUNTED)?.into_iter();
    let mut rows = Vec::new();
    for line in stdout.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let numbers: Vec<u64> = words.iter().skip(1).filter_map(|n| n.parse().ok()).collect();
        let (&[name, ..], &[steps, allocations, bytes]) = (&words[..], &numbers[..]) else {
            return Err(format!("longest: not understood: {line}"));
        };
        let own: Vec<u64> = counted.by_ref().take(steps as usize).collect();
        let longest = own.iter().max().filter(|_| own.len() as u64 == steps);
        let &instructions = longest.ok_or_else(|| format!("{name}: steps were not counted"))?;
        let counts = Counts { instructions, allocations, bytes };
        rows.push(Row { name: format!("longest-{name}"), times: 1, counts });
    }
    Ok(rows)
}

/// Runs this binary under callgrind, and returns its output and the profile.
fn count(name: &str, options: &[String]) -> Result<(String, String), String> {
    let own = std::env::current_exe().map_err(|e| e.to_string())?;
    let file = own.with_file_name(format!("counts-{}-{name}.callgrind", std::process::id()));
    // Clear the environment, because its content and size affect the counts.
    let output = Command::new("valgrind")
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .args(["--tool=callgrind", "--error-exitcode=9", "--collect-atstart=no"])
        .arg(format!("--toggle-collect={COUNTED}"))
        .arg(format!("--callgrind-out-file={}", file.display()))
        .args(options)
        .arg(own)
        .args(["--do", name])
        .output()
        .map_err(|e| format!("valgrind: {e} (it is a package of that name)"))?;
    let profile = fs::read_to_string(&file).unwrap_or_default();
    fs::remove_file(&file).ok();
    if !output.status.success() {
        return Err(format!("{name}: {}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok((String::from_utf8_lossy(&output.stdout).into_owned(), profile))
}

/// Returns the instruction total of a callgrind profile.
fn total(profile: &str) -> Option<u64> {
    profile.lines().find_map(|line| line.strip_prefix("totals:"))?.trim().parse().ok()
}

/// Runs an operation and prints its number of allocations and allocated bytes.
fn perform(name: &str) -> Result<(), String> {
    if let Some(filter) = name.strip_prefix("scaling:") {
        scaling::perform(filter);
        return Ok(());
    }
    if name == "dimensions" {
        scaling::dimensions::perform();
        return Ok(());
    }
    if name == "history" {
        scaling::history::perform();
        return Ok(());
    }
    let operation = OPERATIONS.iter().find(|operation| operation.name == name);
    let operation = operation.ok_or_else(|| format!("there is no operation {name}"))?;
    let mut run = (operation.prepare)();
    let region = Region::new(ALLOCATOR);
    measured(&mut *run);
    let stats = region.change();
    println!("{} {}", stats.allocations + stats.reallocations, stats.bytes_allocated);
    Ok(())
}

/// Runs all large operations.
fn perform_large() -> Result<(), String> {
    let size = Size::of(LARGE_ALERTS);
    let (mut node, mut counter) =
        (LargeNode::new(size, Worker::EventLoop), steps::Counter::default());
    for operation in pauses::OPERATIONS {
        perform_steps(operation.name, &mut counter, |meter| (operation.play)(&mut node, meter));
    }
    for (name, meeting) in JOIN_KINDS {
        let mut pair = Pair::new(meeting, size, || Worker::EventLoop);
        perform_steps(name, &mut counter, |meter| pair.meet(meter));
    }
    Ok(())
}

/// Runs a large operation. Prints its number of steps, and the maximum allocations and bytes per
/// step.
fn perform_steps(name: &str, counter: &mut steps::Counter, play: impl FnOnce(Meter<'_>)) {
    let (mut steps, mut allocations, mut bytes) = (0, 0, 0);
    play(&mut |step| {
        let region = Region::new(ALLOCATOR);
        counter.count(measured, step);
        let stats = region.change();
        steps += 1;
        allocations = allocations.max(stats.allocations + stats.reallocations);
        bytes = bytes.max(stats.bytes_allocated);
    });
    println!("{name} {steps} {allocations} {bytes}");
}

/// Runs the counted code. It is not inlined, so that callgrind can find it.
#[inline(never)]
fn measured(run: &mut dyn FnMut()) {
    run();
}
