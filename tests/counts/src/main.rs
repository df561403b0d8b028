//! Counts what operations cost, and compares that with their budgets.
//!
//! `counts` compares; `counts --write` writes the budgets anew; `counts --show NAME...` prints the
//! counts of some operations, each divided by how often it is done. `counts --do NAME` is how it
//! runs itself under callgrind, which counts the instructions inside of [`measured`].
//!
//! Of what is large (`longest-...`), the budget is for the longest piece that the owner of a node
//! does between two inputs.

#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a program for the terminal")]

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
        self, Crowd, Meter, Size, Worker,
        peers::{MEETINGS, Pair},
    },
    table::{self, Counts, Row},
};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// What callgrind counts in: a function of this program that is not inlined, see [`measured`].
const COUNTED: &str = "counts::measured";

/// Alerts of the node that does what is large: enough that a piece which grows with them shows.
const CROWD: usize = 8000;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let result = match args[..] {
        [] => check(),
        ["--write"] => write(),
        ["--show", ref names @ ..] => show(names),
        ["--do", "longest"] => perform_large(),
        ["--do", name] => perform(name),
        _ => Err("usage: counts [--write | --show NAME...]".into()),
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

/// Returns what the counts depend on beside the sources.
fn comments() -> Vec<String> {
    let rustc = Command::new("rustc").arg("--version").output();
    let version = rustc.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    vec![version.unwrap_or_else(|_| "rustc unknown".into())]
}

/// Measures all that has a budget.
fn measure_everything() -> Result<Vec<Row>, String> {
    let mut rows = measure_all(&OPERATIONS)?;
    rows.extend(measure_large()?);
    Ok(rows)
}

/// Measures operations, two at a time.
fn measure_all(operations: &[Operation]) -> Result<Vec<Row>, String> {
    let next = AtomicUsize::new(0);
    // Each thread takes what is next, since some operations take much longer than others.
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
    let (said, profile) = count(name, &[])?;
    let figures: Vec<u64> = said.split_whitespace().filter_map(|n| n.parse().ok()).collect();
    match (&figures[..], instructions(&profile).next()) {
        (&[allocations, bytes], Some(instructions)) if instructions > 0 => Ok(Row {
            name: name.into(),
            times: operation.times,
            counts: Counts { instructions, allocations, bytes },
        }),
        _ => Err(format!("{name}: nothing was counted")),
    }
}

/// Has one node do everything that is large, and returns the longest piece of each.
fn measure_large() -> Result<Vec<Row>, String> {
    let after = format!("--dump-after={COUNTED}");
    // What the allocator does in one piece depends on all that came before, down to the length of
    // this program's path. It is left out; its calls and their bytes have budgets of their own.
    let before = format!("--zero-before={COUNTED}");
    let apart = ["malloc", "calloc", "realloc", "free"].map(|it| format!("--toggle-collect={it}"));
    let mut options = vec![&*before, &after, "--combine-dumps=yes", "--dump-line=no"];
    options.extend(apart.iter().map(String::as_str));
    let (said, profile) = count("longest", &options)?;
    let mut counted = instructions(&profile);
    let mut rows = Vec::new();
    for line in said.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let numbers: Vec<u64> = words.iter().skip(1).filter_map(|n| n.parse().ok()).collect();
        let (&[name, ..], &[pieces, allocations, bytes]) = (&words[..], &numbers[..]) else {
            return Err(format!("longest: not understood: {line}"));
        };
        let longest = counted.by_ref().take(pieces as usize).max();
        let instructions = longest.ok_or_else(|| format!("{name}: nothing was counted"))?;
        let counts = Counts { instructions, allocations, bytes };
        rows.push(Row { name: format!("longest-{name}"), times: 1, counts });
    }
    Ok(rows)
}

/// Runs this program under callgrind, and returns what it said and the profile.
fn count(name: &str, options: &[&str]) -> Result<(String, String), String> {
    let own = std::env::current_exe().map_err(|e| e.to_string())?;
    let file = own.with_file_name(format!("counts-{}-{name}.callgrind", std::process::id()));
    // The environment and its length are part of what a process is given; all get none.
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

/// Returns the sums of the parts of a profile of callgrind.
fn instructions(profile: &str) -> impl Iterator<Item = u64> {
    let totals = profile.lines().filter_map(|line| line.strip_prefix("totals:"));
    totals.filter_map(|total| total.trim().parse().ok())
}

/// Does an operation and prints its allocations and their bytes.
fn perform(name: &str) -> Result<(), String> {
    let operation = OPERATIONS.iter().find(|operation| operation.name == name);
    let operation = operation.ok_or_else(|| format!("there is no operation {name}"))?;
    let mut run = (operation.prepare)();
    let region = Region::new(ALLOCATOR);
    measured(&mut *run);
    let stats = region.change();
    println!("{} {}", stats.allocations + stats.reallocations, stats.bytes_allocated);
    Ok(())
}

/// Does everything that is large.
fn perform_large() -> Result<(), String> {
    let size = Size::of(CROWD);
    let mut crowd = Crowd::new(size, Worker::Owner);
    for operation in pauses::OPERATIONS {
        perform_pieces(operation.name, |meter| (operation.play)(&mut crowd, meter));
    }
    for (name, meeting) in MEETINGS {
        let mut pair = Pair::new(meeting, size, || Worker::Owner);
        perform_pieces(name, |meter| pair.meet(meter));
    }
    Ok(())
}

/// Does something large. Prints its pieces, and the most allocations and bytes of one.
fn perform_pieces(name: &str, play: impl FnOnce(Meter<'_>)) {
    let (mut pieces, mut allocations, mut bytes) = (0, 0, 0);
    play(&mut |piece| {
        let region = Region::new(ALLOCATOR);
        measured(piece);
        let stats = region.change();
        pieces += 1;
        allocations = allocations.max(stats.allocations + stats.reallocations);
        bytes = bytes.max(stats.bytes_allocated);
    });
    println!("{name} {pieces} {allocations} {bytes}");
}

/// Does what is counted.
#[inline(never)]
fn measured(run: &mut dyn FnMut()) {
    run();
}
