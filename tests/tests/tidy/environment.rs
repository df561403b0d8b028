//! `settings::ENVIRONMENT` against the code that reads environment variables.
//!
//! The runtimes pass only the listed variables to core. Unit tests build the environment
//! themselves, so they do not notice a variable that is missing from the list.

use std::collections::{BTreeMap, BTreeSet};

use campana_config::settings::ENVIRONMENT;

use super::{
    report,
    source::{Source, sources, words},
};

/// The file that defines the list.
const LIST: &str = "core/config/src/settings.rs";

#[test]
fn runtimes_pass_exactly_the_variables_that_core_reads() {
    let mut read = BTreeMap::new();
    for source in sources().iter().filter(|it| it.core_path().is_some() && it.path != LIST) {
        read.extend(variables(source).into_iter().map(|name| (name, source.path.clone())));
    }
    let missing = read.iter().filter(|(name, _)| !ENVIRONMENT.contains(&name.as_str()));
    let unused = ENVIRONMENT.iter().filter(|name| !read.contains_key(**name));
    let problems: Vec<String> = missing
        .map(|(name, path)| format!("{path}: {name} is read; add it to settings::ENVIRONMENT"))
        .chain(unused.map(|name| format!("{LIST}: {name} is listed, but no code reads it")))
        .collect();
    report("settings::ENVIRONMENT lists the variables that core reads", &problems);
}

/// Returns the variable names among the string literals of a file that uses the environment.
///
/// `UPPER_CASE` with an underscore is always a name. In a file that does the lookup itself, so are
/// `lower_case_proxy` and a single upper-case word. If that file has prefixes such as `OTEL_`, a
/// single word is a suffix for each of them.
fn variables(source: &Source) -> BTreeSet<String> {
    if words(&source.product, "environment").next().is_none() {
        return BTreeSet::new();
    }
    let code: String = source.product.split_whitespace().collect();
    let does_lookup = code.contains("environment.get(");
    let literals = literals(source);
    let prefixes: Vec<&&str> =
        literals.iter().filter(|it| is_upper_case(it) && it.ends_with('_')).collect();
    let mut names = BTreeSet::new();
    for literal in literals.iter().filter(|it| !it.ends_with('_')) {
        let is_word = is_upper_case(literal) && !literal.contains('_');
        if is_word && does_lookup && !prefixes.is_empty() {
            names.extend(prefixes.iter().map(|prefix| format!("{prefix}{literal}")));
        } else if (is_upper_case(literal) && !is_word)
            || (does_lookup && (is_word || literal.ends_with("_proxy")))
        {
            names.insert((*literal).to_owned());
        }
    }
    names
}

fn is_upper_case(literal: &str) -> bool {
    literal.starts_with(|c: char| c.is_ascii_uppercase())
        && literal.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}

/// Returns the one-line string literals outside of tests that consist of a single identifier.
fn literals(source: &Source) -> Vec<&str> {
    let is_identifier = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let quotes = source.product.match_indices('"').map(|(at, _)| at + 1);
    let found = quotes.filter_map(|start| {
        let rest = &source.text[start..];
        let end = rest.find(|c| !is_identifier(c))?;
        (end > 0 && rest[end..].starts_with('"')).then(|| &rest[..end])
    });
    found.collect()
}
