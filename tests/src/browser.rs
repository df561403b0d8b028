//! Finds the prerequisites of tests in a browser.

use std::{
    env,
    path::{Path, PathBuf},
};

/// The environment variable that overrides the path of Chromium.
pub const CHROMIUM: &str = "CAMPANA_CHROMIUM";

/// Debian's paths of Chromium. The headless shell comes first because it is a third faster.
const CHROMIUM_PATHS: [&str; 2] = ["/usr/bin/chromium-headless-shell", "/usr/bin/chromium"];

/// Returns the directory of the browser's scripts.
pub fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("browser")
}

/// Returns the path of Chromium.
///
/// # Panics
/// If Chromium or the packages of `tests/browser` are missing.
pub fn chromium() -> PathBuf {
    let packages = directory().join("node_modules/playwright-core");
    assert!(packages.is_dir(), "the packages of tests/browser are missing; run .ci/setup");
    let installed = CHROMIUM_PATHS.map(PathBuf::from).into_iter().find(|path| path.is_file());
    let chromium = env::var_os(CHROMIUM).map(PathBuf::from).or(installed);
    chromium.unwrap_or_else(|| panic!("Chromium is missing; run .ci/setup, or set {CHROMIUM}"))
}
