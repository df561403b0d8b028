//! The generated pages in `docs/reference`, and the JSON Schemas of `campanactl config schema`.
//!
//! `UPDATE_GOLDEN=1 cargo test --workspace --test processes reference::` regenerates the pages.

mod flags;
mod json_schema;
mod metrics;

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use campana_tests::drivers::{Output, ctl};

const REGENERATE: &str = "UPDATE_GOLDEN=1 cargo test --workspace --test processes reference::";

/// Returns the root of the repository.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Runs `campanactl config schema`, and returns its standard output or its error message.
fn config_schema(args: &[&str]) -> Result<String, String> {
    let Output { code, out, err } = ctl(root(), &[&["config", "schema"], args].concat());
    if code == 0 { Ok(out) } else { Err(err) }
}

/// Compares a page with its generated text, or writes it.
fn check_page(name: &str, text: &str) {
    let path = root().join("docs/reference").join(name);
    let text = format!("{text}\n<!-- Generated; do not edit. To update: {REGENERATE} -->\n");
    if env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(path, text).expect("the page is writable");
    }
    let page = fs::read_to_string(path).unwrap_or_default();
    let difference = page.lines().zip(text.lines()).find(|(old, new)| old != new);
    assert!(page == text, "docs/reference/{name} is stale; run `{REGENERATE}`\n{difference:#?}");
}

/// Formats a row of a Markdown table.
fn row(cells: &[&str]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    format!("| {} |\n", cells.join(" | "))
}

#[test]
fn the_configuration_page_is_current() {
    check_page("configuration.md", &config_schema(&["--markdown"]).expect("it prints the page"));
}
