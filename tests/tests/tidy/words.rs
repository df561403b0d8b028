//! Words that have no place in product code, or in any file.

use super::{
    report,
    source::{Source, files, line_of, root, sources, words},
};

/// Macros and methods without a place outside of tests, and what to do instead.
const UNFINISHED: [(&str, &str); 5] = [
    (".unwrap()", "handle it, or `expect` with the reason why it cannot fail"),
    ("todo!", "finish it"),
    ("unimplemented!", "finish it"),
    ("dbg!", "remove it"),
    ("panic!(\"not implemented", "finish it"),
];

/// The name endings of text files; the others hold binary or recorded data.
const TEXT_ENDINGS: [&str; 7] = ["rs", "toml", "md", "yml", "yaml", "sh", "run"];

fn places<'a>(source: &'a Source, word: &'a str) -> impl Iterator<Item = String> + 'a {
    let code = &source.product;
    let found = code.match_indices(word).map(|(at, _)| at);
    found.map(move |at| format!("{}:{}: {word}", source.path, line_of(code, at)))
}

fn is_product(source: &Source) -> bool {
    let directories = [
        "runtime-smol/src/",
        "runtime-std/src/",
        "runtime-std/ctl/",
        "runtime-std/host/",
        "sim/check/src/",
        "sim/src/",
    ];
    source.core_path().is_some()
        || directories.iter().any(|directory| source.path.starts_with(directory))
}

#[test]
fn core_does_without_std() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| source.core_path().is_some()) {
        for at in words(&source.product, "std") {
            let place = format!("{}:{}", source.path, line_of(&source.product, at));
            problems.push(format!("{place}: std; use core or alloc, or let the runtime do it"));
        }
        for word in ["println!", "print!"] {
            problems.extend(places(source, word).map(|place| format!("{place}; log an event")));
        }
        if source.core_path() == Some("lib.rs") {
            let required = ["#![no_std]", "#![forbid(unsafe_code)]"];
            let missing = required.iter().filter(|line| !source.code.contains(**line));
            problems.extend(missing.map(|line| format!("{}: must say {line}", source.path)));
        }
    }
    report("core has no I/O, clock, entropy or threads", &problems);
}

#[test]
fn product_code_is_finished() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| is_product(source)) {
        for (word, hint) in UNFINISHED {
            problems.extend(places(source, word).map(|place| format!("{place}; {hint}")));
        }
    }
    report("nothing in the product is left open", &problems);
}

#[test]
fn files_name_no_machine() {
    // Put together here, so that this file does not name them.
    let directories = [concat!("/wo", "rk/"), concat!("/ro", "ot/"), concat!("/ho", "me/")];
    let mut problems = Vec::new();
    for path in files("") {
        let ending = path.rsplit(['.', '/']).next().unwrap_or_default();
        if !TEXT_ENDINGS.contains(&ending) {
            continue;
        }
        // Some test data is invalid on purpose.
        let Ok(text) = std::fs::read_to_string(root().join(&path)) else { continue };
        for (number, line) in text.lines().enumerate() {
            for directory in directories.iter().filter(|directory| line.contains(**directory)) {
                problems.push(format!("{path}:{}: {directory}; use a relative path", number + 1));
            }
        }
    }
    report("no file names a folder of somebody's machine", &problems);
}

#[test]
fn the_readme_tests_what_ci_tests() {
    let readme = super::source::read("README.md");
    let command = readme.lines().find(|line| line.starts_with("cargo test"));
    let command = command.expect("README.md shows the test command on a line of its own");
    assert!(
        super::source::read(".ci/run")
            .lines()
            .any(|line| line.trim() == format!("test_step {command}")),
        ".ci/run must run what README.md shows: {command}"
    );
}

/// Returns the name by which links find a heading.
fn anchor(line: &str) -> Option<String> {
    let text = line.strip_prefix('#')?.trim_start_matches('#').trim();
    let kept = text.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    Some(kept.collect::<String>().to_lowercase().replace(' ', "-"))
}

#[test]
fn links_between_documents_hold() {
    let mut problems = Vec::new();
    for path in files("").iter().filter(|path| path.ends_with(".md")) {
        let text = super::source::read(path);
        let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
        for target in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            if target.contains(':') {
                continue;
            }
            let (file, heading) = target.split_once('#').unwrap_or((target, ""));
            let file =
                if file.is_empty() { root().join(path) } else { root().join(directory).join(file) };
            if !file.exists() {
                problems.push(format!("{path}: {target} does not exist"));
            } else if !heading.is_empty() {
                let text = std::fs::read_to_string(&file).unwrap_or_default();
                if !text.lines().any(|line| anchor(line).is_some_and(|it| it == heading)) {
                    problems.push(format!("{path}: {target} has no such heading"));
                }
            }
        }
    }
    report("links between documents lead somewhere", &problems);
}
