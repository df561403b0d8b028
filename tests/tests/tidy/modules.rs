//! Which modules use which, inside a crate. Between crates, the compiler checks that.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    report,
    source::{Source, after_closing, line_of, sources, words},
};

/// The template interpreter is recursive: it calls functions that execute templates. So these
/// modules count as one.
const INTERPRETER: [&str; 11] = [
    "arithmetic",
    "builtin",
    "compare",
    "exec",
    "func",
    "funcs",
    "html",
    "humanize",
    "method",
    "parse",
    "strings",
];

#[test]
fn the_modules_of_a_crate_form_no_cycle() {
    let mut imports = BTreeMap::<String, BTreeSet<String>>::new();
    for source in &sources() {
        let Some((package, path)) = source.path.split_once("src/") else { continue };
        let node = |module: &str| {
            let is_interpreter = package == "core/template/" && INTERPRETER.contains(&module);
            format!("{package}src/{}", if is_interpreter { "exec" } else { module })
        };
        let user = node(module(path));
        let used = Vec::from_iter(used_modules(source).iter().map(|used| node(used)));
        let others = used.into_iter().filter(|used| *used != user);
        imports.entry(user.clone()).or_default().extend(others);
    }
    assert!(imports["core/dispatch/src/notifier"].contains("core/dispatch/src/notification_log"));
    report("modules form no cycle; these are in one, or import from one", &in_cycles(imports));
}

/// Returns the modules that are in a cycle of imports, or import from one.
pub(super) fn in_cycles<Name: Ord + Clone + ToString>(
    mut remaining: BTreeMap<Name, BTreeSet<Name>>,
) -> Vec<String> {
    // A module that imports none of the remaining ones is in no cycle.
    loop {
        let names = BTreeSet::from_iter(remaining.keys().cloned());
        remaining.retain(|_, used| !used.is_disjoint(&names));
        if remaining.len() == names.len() {
            return Vec::from_iter(remaining.keys().map(ToString::to_string));
        }
    }
}

/// Returns the top-level module of a path below `src/`.
fn module(path: &str) -> &str {
    let inside = path.trim_end_matches(".rs");
    inside.split('/').next().unwrap_or(inside)
}

/// Finds every module that a file names from the root of its crate.
fn used_modules(source: &Source) -> Vec<String> {
    let code = &source.product;
    let mut used = Vec::new();
    for at in words(code, "crate") {
        if let Some(rest) = code[at + "crate".len()..].strip_prefix("::") {
            heads(rest, &mut used);
        }
    }
    // A file of depth n reaches the root with n times `super`.
    let (_, path) = source.path.split_once("src/").expect("a file of a crate");
    let depth = path.split('/').count();
    for (at, path) in super_paths(code) {
        if path.matches("super::").count() >= depth {
            heads(&code[at + path.len()..], &mut used);
        }
    }
    used
}

/// Finds the runs of `super::`, each once.
fn super_paths(code: &str) -> Vec<(usize, &str)> {
    let starts = words(code, "super").filter(|&at| !code[..at].ends_with("super::"));
    let length = |at: usize| {
        let mut end = at;
        while code[end..].starts_with("super::") {
            end += "super::".len();
        }
        end
    };
    starts.map(|at| (at, &code[at..length(at)])).filter(|(_, path)| !path.is_empty()).collect()
}

/// Reads the first names of a path: one, or those of a list in braces.
fn heads(rest: &str, used: &mut Vec<String>) {
    if !rest.starts_with('{') {
        let name: String =
            rest.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect();
        if !name.is_empty() {
            used.push(name);
        }
        return;
    }
    let inside = &rest[1..after_closing(rest, 0) - 1];
    let mut depth = 0usize;
    let mut start = 0;
    for (place, byte) in inside.bytes().chain(*b",").enumerate() {
        match byte {
            b'{' => depth += 1,
            b'}' => depth -= 1,
            b',' if depth == 0 => {
                heads(inside[start..place].trim(), used);
                start = place + 1;
            }
            _ => {}
        }
    }
}

#[test]
fn only_the_wiring_sees_the_engine() {
    const WIRING: [&str; 4] =
        ["engine.rs", "engine/flow.rs", "engine/flow/", "engine/lifecycle.rs"];
    let is_wiring = |path: &str| WIRING.iter().any(|wiring| path.starts_with(wiring));
    let mut problems = Vec::new();
    for source in &sources() {
        let path = source.path.strip_prefix("core/src/");
        let Some(path) = path.filter(|path| !is_wiring(path)) else { continue };
        let code = &source.product;
        // Inside of `engine`, no component may name the type. Other modules may use it.
        let is_forbidden = |at: &usize| module(path) == "engine" || code[..*at].ends_with("impl ");
        let places = words(code, "Engine").filter(is_forbidden);
        problems.extend(places.map(|at| format!("{}:{}", source.path, line_of(code, at))));
    }
    report("components never see the engine, and `impl Engine` is in the wiring", &problems);
}

#[test]
fn a_file_belongs_to_one_package() {
    let mut problems = Vec::new();
    for source in sources() {
        for (at, _) in source.code.match_indices("#[path") {
            let line = line_of(&source.code, at);
            let text = source.text.lines().nth(line - 1).unwrap_or_default();
            if text.contains("../") {
                problems.push(format!("{}:{line}: {}", source.path, text.trim()));
            }
        }
    }
    report("what two packages share is a package, such as campana-host", &problems);
}

#[test]
fn used_modules_are_found_in_every_form() {
    let code = "use crate::{a::X,\n b::{c, d::E}, f as g};\nfn h() { crate::i::j() }\n\
                use super::k;\nuse super::super::l::m;\npub(crate) fn n() {}\n\
                use campana_base::{o, p::Q};";
    let source = |path: &str| Source {
        path: path.into(),
        text: code.into(),
        code: code.into(),
        product: code.into(),
    };
    let names = |path: &str| used_modules(&source(path));
    assert_eq!(names("core/src/x.rs"), ["a", "b", "f", "i", "k", "l"]);
    assert_eq!(names("core/src/x/y.rs"), ["a", "b", "f", "i", "l"]);
    assert_eq!(names("core/base/src/x.rs"), names("core/src/x.rs"));
    assert_eq!(names("core/base/src/x/y.rs"), names("core/src/x/y.rs"));
}
