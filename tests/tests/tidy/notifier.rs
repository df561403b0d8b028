//! The floors of the notifier: which of its files import which.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    modules::in_cycles,
    report,
    source::{after_closing, sources, words},
};

const ROOT: &str = "notifier";

/// The directories of the lower floors, low to high. Every other file is wiring.
const FLOORS: [&str; 3] = ["facts", "stages", "components"];

/// Returns the code of each module of the notifier, by its path from the root of the crate.
fn modules() -> BTreeMap<String, String> {
    let all = sources().into_iter().filter_map(|source| {
        let module = source.path.strip_circumfix("core/dispatch/src/", ".rs")?.replace('/', "::");
        let is_own = module.starts_with(ROOT) && !module.ends_with("::tests");
        is_own.then_some((module, source.product))
    });
    all.collect()
}

fn floor(module: &str) -> usize {
    let directory = module.split("::").nth(1);
    FLOORS.iter().position(|floor| Some(*floor) == directory).unwrap_or(FLOORS.len())
}

/// Returns the component that a module belongs to, if any.
fn component(module: &str) -> Option<&str> {
    module.strip_prefix("notifier::components::")?.split("::").next()
}

/// Expands the braces of a `use` tree without white space.
fn expand(tree: &str) -> Vec<String> {
    let Some(open) = tree.find('{') else { return vec![tree.to_owned()] };
    let mut rest = &tree[open + 1..tree.len() - 1];
    let mut paths = Vec::new();
    while !rest.is_empty() {
        let end = match rest.find([',', '{']) {
            Some(at) if rest[at..].starts_with('{') => after_closing(rest, at),
            Some(at) => at,
            None => rest.len(),
        };
        paths.extend(expand(&rest[..end]).iter().map(|path| format!("{}{path}", &tree[..open])));
        rest = rest[end..].trim_start_matches(',');
    }
    paths
}

/// Returns the modules of the notifier from which each of them imports.
fn imports(modules: &BTreeMap<String, String>) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut imports = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (module, code) in modules {
        let parent = module.rfind("::").map_or("", |at| &module[..at + "::".len()]);
        for at in words(code, "use") {
            let (tree, _) = code[at + "use".len()..].split_once(';').expect("a statement ends");
            for path in expand(&String::from_iter(tree.split_whitespace())) {
                let absolute = match path.split_once("::") {
                    Some(("crate", rest)) => format!("{rest}::"),
                    Some(("super", rest)) => format!("{parent}{rest}::"),
                    Some(("self", rest)) => format!("{module}::{rest}::"),
                    _ => continue,
                };
                let owners = modules.keys().filter(|own| absolute.starts_with(&format!("{own}::")));
                let owner = owners.max_by_key(|own| own.len());
                // A file may import the variants of its own enums.
                let other = owner.filter(|owner| *owner != module);
                imports.entry(module).or_default().extend(other.map(String::as_str));
            }
        }
    }
    imports
}

#[test]
fn only_the_wiring_sees_the_notifier() {
    let mut problems = Vec::new();
    for (module, code) in modules() {
        if floor(&module) < FLOORS.len() && words(&code, "Notifier").next().is_some() {
            problems.push(module);
        }
    }
    report("facts, stages and components never see the `Notifier`", &problems);
}

#[test]
fn a_file_of_the_notifier_uses_no_higher_floor_and_no_other_component() {
    let modules = modules();
    let mut problems = Vec::new();
    for (user, all) in imports(&modules) {
        for used in all {
            let is_other_component =
                component(user).zip(component(used)).is_some_and(|(own, other)| own != other);
            if floor(used) > floor(user) || is_other_component {
                problems.push(format!("{user} uses {used}"));
            }
        }
    }
    report("the wiring passes results between components; move shared types to `facts`", &problems);
}

#[test]
fn the_files_of_the_notifier_form_no_cycle() {
    let modules = modules();
    let imports = imports(&modules);
    assert!(imports["notifier::decide"].contains("notifier::stages::dedup"));
    let problems = in_cycles(imports);
    report("the notifier has no import cycle; these are in one, or import from one", &problems);
}
