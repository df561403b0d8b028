//! The README's two commands share one build.

use std::{collections::BTreeSet, process::Command};

use campana_tests::drivers::Output;

use super::{report, source::root};

/// Returns each package with its features, as Cargo resolves them for some kinds of dependencies.
fn packages(kinds: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(root()).args(["tree", "--quiet", "--frozen", "--workspace", "--prefix=none"]);
    let tree = Output::of(cargo.args(["--format={p} [{f}]", "--edges", kinds])).success();
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn tests_enable_no_feature_that_cargo_run_lacks() {
    let (run, test) = (packages("normal,build"), packages("normal,build,dev"));
    assert!(run.iter().any(|package| package.starts_with("campana-core ")), "{run:#?}");
    let advice = "tests add a feature; make its user a normal dependency in tests/Cargo.toml";
    let problems = run.difference(&test).map(|package| format!("{package}: {advice}"));
    report("`cargo test` reuses the build of `cargo run`", &Vec::from_iter(problems));
}
