//! Building the programs under test, and asking Cargo where they are.

use std::{
    collections::BTreeMap,
    env,
    fs::File,
    path::{self, PathBuf},
    process::{Command, Stdio},
    sync::Mutex,
};

use serde_json::Value;

/// The profile of the programs that a test runs. Cargo does not tell a test its own profile.
const TEST_PROFILE: &str = if cfg!(debug_assertions) { "dev" } else { "release" };

/// The paths of executables, by the names of their targets.
type Executables = BTreeMap<String, PathBuf>;

/// Returns the path of a workspace binary. It comes from the directory in `CAMPANA_BIN`, or is
/// built first so that no test runs a stale one.
///
/// # Panics
/// If the binary cannot be built.
pub fn built_program(name: &str) -> PathBuf {
    built_program_in(TEST_PROFILE, name)
}

/// Like [`built_program`], with a Cargo profile.
///
/// # Panics
/// As [`built_program`].
pub fn built_program_in(profile: &'static str, name: &str) -> PathBuf {
    static BY_PROFILE: Mutex<BTreeMap<&str, Executables>> = Mutex::new(BTreeMap::new());
    let mut by_profile = BY_PROFILE.lock().expect("an earlier build has failed");
    let executables = by_profile.entry(profile).or_insert_with(|| {
        let executables = match env::var_os("CAMPANA_BIN") {
            Some(directory) => list(&path::absolute(directory).expect("CAMPANA_BIN is not empty")),
            None => build(profile, &["--bins"]),
        };
        // The kernel would otherwise write a build's output while the tests run, and stall the
        // servers' own reads and writes.
        if let Some(file) = executables.values().find_map(|path| File::open(path).ok()) {
            rustix::fs::syncfs(file).ok();
        }
        executables
    });
    let path = executables.get(name).cloned();
    // One missing program must not poison the lock for the tests of the others.
    drop(by_profile);
    path.unwrap_or_else(|| panic!("there is no program {name}; check CAMPANA_BIN if it is set"))
}

/// Builds an example, and returns its path.
///
/// # Panics
/// If it cannot be built.
pub fn built_example(name: &str) -> PathBuf {
    build(TEST_PROFILE, &["--example", name]).remove(name).expect("Cargo reports what it builds")
}

/// Returns the files of a directory.
fn list(directory: &path::Path) -> Executables {
    let files = directory.read_dir().unwrap_or_else(|e| panic!("{}: {e}", directory.display()));
    files.flatten().map(|file| (file.file_name().to_string_lossy().into(), file.path())).collect()
}

/// Builds some targets, and returns the executables that Cargo reports.
fn build(profile: &str, targets: &[&str]) -> Executables {
    let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(env!("CARGO_MANIFEST_DIR")).stderr(Stdio::inherit());
    command.args(["build", "--quiet", "--message-format=json-render-diagnostics", "--workspace"]);
    command.args(["--profile", profile]).args(targets);
    // The package variables that cargo sets for this test would trigger rebuilds of other packages.
    let is_of_package =
        |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_of_package)) {
        command.env_remove(name);
    }
    let output = command.output().expect("cargo is in CARGO or PATH");
    assert!(output.status.success(), "the programs do not build");
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let executable = |message: Value| {
        Some((message["target"]["name"].as_str()?.into(), message["executable"].as_str()?.into()))
    };
    messages.map(|message| message.expect("Cargo prints JSON")).filter_map(executable).collect()
}
