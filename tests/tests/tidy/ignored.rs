//! Ignored tests. `.ci/run` runs all of them except the measurements, which it selects by name.

use super::{
    report,
    source::{line_of, read, sources},
};

#[test]
fn an_ignored_test_names_its_prerequisite_or_is_a_measurement() {
    let mut problems = Vec::new();
    for source in sources() {
        for (at, _) in source.code.match_indices("#[ignore") {
            let (attribute, name) = source.text[at..].split_once("fn ").expect("a test follows");
            let verb = if name.starts_with("measurement_of_") { "measures" } else { "needs" };
            // A macro passes on the reason of its caller.
            if !attribute.contains(&format!("= \"{verb} ")) && !attribute.contains("= $needs") {
                let line = line_of(&source.text, at);
                problems.push(format!("{}:{line}: begin the reason with {verb:?}", source.path));
            }
        }
    }
    report("an ignored test names its prerequisite, or is named measurement_of_...", &problems);
}

#[test]
fn ci_runs_the_ignored_tests_of_every_binary() {
    let script = read(".ci/run").replace("\\\n", " ");
    let commands = Vec::from_iter(script.lines().filter(|line| line.contains(" --ignored")));
    let is_run = |path: &str| {
        let binary = path.split_once("/tests/").and_then(|(_, rest)| rest.split_once('/'));
        let Some((binary, _)) = binary else { return false };
        commands.iter().any(|command| command.contains(&format!(" --test {binary} ")))
    };
    let problems = (sources().into_iter())
        // The macro `on_both!` is defined there.
        .filter(|source| source.path != "tests/src/drivers.rs")
        .filter(|source| source.code.contains("#[ignore") && !is_run(&source.path))
        .map(|source| format!("{}: .ci/run does not pass --ignored to its binary", source.path));
    report("an ignored test runs in .ci/run", &Vec::from_iter(problems));
}
