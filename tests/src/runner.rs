//! A test harness that runs many mostly idle tests concurrently, with libtest's arguments and
//! output.
#![allow(clippy::print_stdout, reason = "it reports as test programs do")]

use std::{
    any::Any,
    env, fmt,
    process::ExitCode,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::Instant,
};

/// The result of a test: `Ok(Some(..))` has the reason for a skip, and an error the failure.
pub type Outcome = Result<Option<&'static str>, String>;

/// One test.
pub struct Test {
    name: String,
    run: Box<dyn Fn() -> Outcome + Send + Sync>,
}

impl Test {
    /// Creates a named test. A panic counts as a failure.
    pub fn new(name: String, run: impl Fn() -> Outcome + Send + Sync + 'static) -> Self {
        Self { name, run: Box::new(run) }
    }
}

impl fmt::Debug for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Test").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Runs the tests that the command line selects with name filters, `--exact` and `--list`.
/// `--test-threads=N` overrides `threads`, the number of concurrent tests.
pub fn run(mut tests: Vec<Test>, mut threads: usize) -> ExitCode {
    let mut filters = Vec::new();
    let mut is_exact = false;
    let mut is_listing = false;
    for argument in env::args().skip(1) {
        match argument.as_str() {
            "--exact" => is_exact = true,
            "--list" => is_listing = true,
            flag if flag.starts_with("--") => {
                if let Some(count) = flag.strip_prefix("--test-threads=") {
                    threads = count.parse().unwrap_or(threads).max(1);
                }
            }
            filter => filters.push(filter.to_owned()),
        }
    }
    tests.retain(|test| {
        let fits = |filter: &String| {
            if is_exact { test.name == *filter } else { test.name.contains(filter) }
        };
        filters.is_empty() || filters.iter().any(fits)
    });
    if is_listing {
        tests.iter().for_each(|test| println!("{}: test", test.name));
        return ExitCode::SUCCESS;
    }
    run_all(&tests, threads)
}

fn run_all(tests: &[Test], threads: usize) -> ExitCode {
    let next = AtomicUsize::new(0);
    let failures = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some(test) = tests.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let started = Instant::now();
                    let outcome = run_one(test);
                    let took = started.elapsed().as_secs_f64();
                    let name = &test.name;
                    match outcome {
                        Ok(None) => println!("test {name} ... ok ({took:.1} s)"),
                        Ok(Some(why)) => println!("test {name} ... skipped: {why}"),
                        Err(why) => {
                            println!("test {name} ... FAILED ({took:.1} s)");
                            failures.lock().expect("not poisoned").push((name, why));
                        }
                    }
                }
            });
        }
    });
    let failures = failures.into_inner().expect("not poisoned");
    for (name, why) in &failures {
        println!("\n---- {name}\n{why}");
    }
    let failed = failures.len();
    let all = tests.len();
    println!("\n{all} tests, {failed} failed");
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs a test on a thread named after it, so that a panic message names the test.
fn run_one(test: &Test) -> Outcome {
    thread::scope(|scope| {
        let thread = thread::Builder::new().name(test.name.clone());
        let running = thread.spawn_scoped(scope, || (test.run)()).map_err(|e| e.to_string())?;
        running.join().unwrap_or_else(|panic| Err(text_of(&*panic)))
    })
}

fn text_of(panic: &(dyn Any + Send)) -> String {
    if let Some(text) = panic.downcast_ref::<String>() {
        return text.clone();
    }
    let text = panic.downcast_ref::<&str>().copied();
    text.unwrap_or("it panicked without a text").to_owned()
}
