//! The layers of core: which modules use which.
//!
//! The order spans `campana-core` and the crates below it. Modules of the same name in several
//! crates, such as `wire`, count as one.

use std::collections::BTreeMap;

use super::{
    report,
    source::{Source, after_closing, line_of, sources, words},
};

/// The layers of core, low to high, and inside of a layer the modules in an order of their own.
///
/// A module may use modules of lower layers, and of its own layer those that stand before it. So
/// there is no cycle anywhere. The order inside of the layers follows from what the modules are: a
/// silence and an inhibition select alerts, a checkpoint (`persist`) holds what the others keep, a
/// delivery carries out notifications that a route asked for, the API serves the web UI.
const LAYERS: [&[&str]; 11] = [
    &["time", "id", "rng", "hash", "map", "cow", "timer", "word"],
    &["wire", "event", "instrument"],
    &["echo", "label"],
    &[
        "cluster",
        "interval",
        "template",
        "yaml",
        "schema",
        "nflog",
        "digest_key",
        "alert",
        "silence",
        "inhibit",
        "on_call",
        "decision_log",
        "health",
        "persist",
        "history",
    ],
    &["client", "access"],
    &["notify", "metrics", "route", "group", "delivery"],
    &["config"],
    &["view"],
    &["request", "cli", "engine"],
    &["ui", "api"],
    &["simulation", "work"],
];

/// What breaks the order and may, each with its reason: `(user, used, reason)`.
const EXCEPTIONS: [(&str, &str, &str); 0] = [];

#[test]
fn modules_of_core_use_lower_layers_only() {
    let order: BTreeMap<&str, (usize, usize)> = LAYERS
        .iter()
        .enumerate()
        .flat_map(|(layer, names)| {
            names.iter().enumerate().map(move |(place, name)| (*name, (layer, place)))
        })
        .collect();
    let mut problems = Vec::new();
    for source in &sources() {
        let Some(user) = source.core_path().map(module) else { continue };
        if user == "lib" {
            continue;
        }
        let Some(&here) = order.get(user) else {
            problems.push(format!("{}: module {user} has no layer; add it to LAYERS", source.path));
            continue;
        };
        for (used, at) in used_modules(source) {
            let place = format!("{}:{}", source.path, line_of(&source.product, at));
            let excused =
                |exception: &(&str, &str, &str)| (exception.0, exception.1) == (user, &used);
            match order.get(used.as_str()) {
                None => problems.push(format!("{place}: crate::{used} has no layer")),
                Some(_) if used == user || EXCEPTIONS.iter().any(excused) => {}
                Some(there) if there < &here => {}
                Some(there) if there.0 == here.0 => problems.push(format!(
                    "{place}: {user} uses {used}, which comes after it in layer {}",
                    here.0
                )),
                Some(there) => problems.push(format!(
                    "{place}: {user} (layer {}) uses {used} (layer {}) above it",
                    here.0, there.0
                )),
            }
        }
    }
    report("a module of core uses lower layers, and its own layer downwards", &problems);
}

/// Returns the top-level module of a path below `src/`.
fn module(path: &str) -> &str {
    let inside = path.trim_end_matches(".rs");
    inside.split('/').next().unwrap_or(inside)
}

/// Finds every module that a file names from the root of its own or another crate, and where.
fn used_modules(source: &Source) -> Vec<(String, usize)> {
    let code = &source.product;
    let mut used = Vec::new();
    for at in words(code, "crate") {
        if let Some(rest) = code[at + 5..].strip_prefix("::") {
            heads(rest, at + 7, &mut used);
        }
    }
    for (at, _) in code.match_indices("campana_") {
        let path = code[at..].trim_start_matches(|c: char| c.is_ascii_lowercase() || c == '_');
        if let Some(rest) = path.strip_prefix("::") {
            heads(rest, code.len() - rest.len(), &mut used);
        }
    }
    // A file of depth n reaches the root with n times `super`.
    let depth = source.core_path().expect("a file of core").split('/').count();
    for (at, path) in super_paths(code) {
        let supers = path.matches("super::").count();
        if supers >= depth {
            heads(&code[at + path.len()..], at + path.len(), &mut used);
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
fn heads(rest: &str, at: usize, used: &mut Vec<(String, usize)>) {
    if !rest.starts_with('{') {
        let name: String =
            rest.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect();
        // An item that the root re-exports has no layer, so it must be named by its module.
        if !name.is_empty() {
            used.push((name, at));
        }
        return;
    }
    let inside = &rest[1..after_closing(rest, 0) - 1];
    let mut depth = 0usize;
    let mut start = 0;
    for (place, byte) in inside.bytes().chain([b',']).enumerate() {
        match byte {
            b'{' => depth += 1,
            b'}' => depth -= 1,
            b',' if depth == 0 => {
                let item = &inside[start..place];
                let indent = item.len() - item.trim_start().len();
                heads(item.trim(), at + 1 + start + indent, used);
                start = place + 1;
            }
            _ => {}
        }
    }
}

#[test]
fn only_the_wiring_sees_the_engine() {
    const WIRING: [&str; 3] = ["engine.rs", "engine/flow.rs", "engine/lifecycle.rs"];
    let mut problems = Vec::new();
    for source in &sources() {
        let path = source.path.strip_prefix("core/src/");
        let Some(path) = path.filter(|path| !WIRING.contains(path)) else { continue };
        let code = &source.product;
        // Inside of `engine`, no component may name the type. Other modules may use it.
        let is_forbidden = |at: &usize| module(path) == "engine" || code[..*at].ends_with("impl ");
        let places = words(code, "Engine").filter(is_forbidden);
        problems.extend(places.map(|at| format!("{}:{}", source.path, line_of(code, at))));
    }
    report("components never see the engine, and `impl Engine` is in three files", &problems);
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
    let names = |path: &str| {
        let used = used_modules(&source(path));
        used.iter().map(|(name, at)| format!("{name}:{}", line_of(code, *at))).collect::<Vec<_>>()
    };
    assert_eq!(names("core/src/x.rs"), ["a:1", "b:2", "f:2", "i:3", "o:7", "p:7", "k:4", "l:5"]);
    assert_eq!(names("core/src/x/y.rs"), ["a:1", "b:2", "f:2", "i:3", "o:7", "p:7", "l:5"]);
    assert_eq!(names("core/base/src/x.rs"), names("core/src/x.rs"));
    assert_eq!(names("core/base/src/x/y.rs"), names("core/src/x/y.rs"));
}
