//! Drivers, which run scenarios against real processes.

mod build;
mod client;
pub(crate) mod launcher;
pub mod program;

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

pub use self::{
    build::{built_example, built_program, built_program_in},
    client::{Ctl, Output, ctl},
    launcher::{Launcher, start_prometheus},
    program::Program,
};

/// The environment variable with a directory of programs, such as `alertmanager`, that take
/// precedence over those of `.ci/setup`.
pub const PEERS: &str = "CAMPANA_PEERS";

/// The flags that make campana follow Alertmanager's timing exactly, so that one scenario holds for
/// both. The improved default timing has its own tests.
pub const EXACT: [&str; 2] = ["--dispatch.warm-up=0s", "--no-dispatch.flush-on-unmute"];

/// Looks for a program in the [`PEERS`] directory, and then among those of `.ci/setup`.
pub fn find_tool(name: &str) -> Option<PathBuf> {
    let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools");
    let directories = env::var_os(PEERS).map(PathBuf::from).into_iter().chain([installed]);
    directories.filter_map(|it| Some(it.canonicalize().ok()?.join(name))).find(|it| it.is_file())
}

/// Returns the path of an external program, for a test that is ignored by default.
///
/// # Panics
/// If [`find_tool`] does not find the program.
pub fn tool(name: &str) -> PathBuf {
    find_tool(name).unwrap_or_else(|| panic!("{name} is missing; run .ci/setup, or set {PEERS}"))
}

/// Returns a command that runs a script below `tests/tests` in a Python that has `module`.
///
/// # Panics
/// If there is no such Python.
pub fn python(module: &str, script: &str) -> Command {
    let has_module = |python: &&str| {
        let output = Command::new(python).args(["-c", &format!("import {module}")]).output();
        output.is_ok_and(|output| output.status.success())
    };
    let python = ["/usr/bin/python3", "python3"].into_iter().find(has_module);
    let python = python.unwrap_or_else(|| panic!("no python3 has {module}; run .ci/setup"));
    let mut command = Command::new(python);
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(script));
    command
}

/// Generates two tests for each function that takes the path of a binary: one in the module
/// `campana` and one in `campana_std`. `name: "needs ..."` makes both tests ignored.
#[macro_export]
macro_rules! on_both {
    ($($name:ident $(: $needs:literal)?),* $(,)?) => {
        mod campana {
            $(#[test] $(#[ignore = $needs])? fn $name() {
                super::$name(&$crate::drivers::built_program("campana"));
            })*
        }
        mod campana_std {
            $(#[test] $(#[ignore = $needs])? fn $name() {
                super::$name(&$crate::drivers::built_program("campana-std"));
            })*
        }
    };
}
