//! The schedules that have found bugs. Unlike a seed, a stored schedule keeps its meaning when the
//! generator changes, and it can never be listed as a known failure.

use std::{fs, path::Path, sync::Mutex, thread};

use campana_sim::{
    check::check,
    parallel::{attempt, for_each},
    play::play,
};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/schedules");

/// Returns the names of the schedules, sorted.
fn names() -> Vec<String> {
    let files = fs::read_dir(DIRECTORY).expect("a directory");
    let files = files.map(|it| it.expect("a file").file_name());
    let mut names =
        Vec::from_iter(files.filter_map(|it| Some(it.to_str()?.strip_suffix(".json")?.to_owned())));
    names.sort_unstable();
    assert!(names.len() >= 10, "{names:?}");
    names
}

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(DIRECTORY).join(file)).expect("a file")
}

#[test]
#[ignore = "needs an optimized build"]
fn every_schedule_passes() {
    let (names, failures) = (names(), Mutex::new(Vec::new()));
    let jobs = thread::available_parallelism().map_or(2, |it| it.get() as u64);
    let run = |number: u64| {
        let name = &names[number as usize];
        let result = attempt(|| {
            let schedule =
                serde_json::from_str(&read(&format!("{name}.json"))).expect("a schedule");
            check(&play(&schedule)?).worst().map_or(Ok(()), |it| Err(format!("violation {it}")))
        });
        failures.lock().expect("no panic").extend(result.err().map(|it| format!("{name}: {it}")));
    };
    for_each(names.len() as u64, jobs, || true, run);
    let failures = failures.into_inner().expect("no panic");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_schedule_is_in_the_index_and_is_not_named_after_a_seed() {
    let index = read("README.md");
    let rows = index.lines().filter_map(|it| it.strip_prefix("| `")?.split('`').next());
    assert_eq!(Vec::from_iter(rows), names());
    assert_eq!(names().iter().find(|it| it.ends_with(|it: char| it.is_ascii_digit())), None);
}
