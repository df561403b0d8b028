//! Drivers, which run scenarios against real processes.

pub mod process;
pub mod program;

use std::{env, path::PathBuf};

pub use self::program::{Program, built_program};

/// The environment variable that names the directory of the real `alertmanager`, `amtool` and
/// `prometheus`.
pub const PEERS: &str = "CAMPANA_PEERS";

/// The flags that make campana follow Alertmanager's timing exactly, so that one scenario holds for
/// both. The improved default timing has its own tests.
pub const EXACT: [&str; 2] = ["--dispatch.warm-up=0s", "--no-dispatch.flush-on-unmute"];

/// Returns the path of a binary in the [`PEERS`] directory, if it exists.
pub fn peer(name: &str) -> Option<PathBuf> {
    let path = PathBuf::from(env::var_os(PEERS)?).join(name);
    path.is_file().then_some(path)
}

/// Generates two tests for each function that takes the path of a binary: one in the module
/// `campana` and one in `campana_std`. The caller imports [`built_program`].
#[macro_export]
macro_rules! on_both {
    ($($name:ident),* $(,)?) => {
        mod campana {
            $(#[test] fn $name() { super::$name(&super::built_program("campana")); })*
        }
        mod campana_std {
            $(#[test] fn $name() { super::$name(&super::built_program("campana-std")); })*
        }
    };
}
