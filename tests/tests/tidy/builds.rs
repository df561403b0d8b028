//! The README's two commands share one build.

use std::{collections::BTreeSet, process::Command};

use campana_tests::drivers::Output;

use super::{report, source::root};

/// Returns each package with its features, as Cargo resolves them for some kinds of dependencies.
fn packages(kinds: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(root()).args(["tree", "--quiet", "--frozen", "--workspace", "--color=never"]);
    cargo.args(["--prefix=none", "--format={p} [{f}]", "--edges", kinds]);
    let tree = Output::of(&mut cargo).success();
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn tests_enable_no_feature_that_cargo_run_lacks() {
    let advice = "tests add a feature; make its user a normal dependency in tests/Cargo.toml";
    // A package's copy for build scripts and macros could hide a change of the other copy.
    for kinds in ["normal,build", "normal,no-proc-macro"] {
        let (run, test) = (packages(kinds), packages(&format!("{kinds},dev")));
        assert!(run.iter().any(|package| package.starts_with("campana-core ")), "{run:#?}");
        let problems = run.difference(&test).map(|package| format!("{package}: {advice}"));
        report("`cargo test` reuses the build of `cargo run`", &Vec::from_iter(problems));
    }
}
