//! Fault injection for real processes: an `LD_PRELOAD` library that shifts the wall clock and makes
//! the disk fail, controlled by the test while the process runs.

use std::{
    env,
    ffi::OsString,
    fs::File,
    io::{self, Write as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
    time::Duration,
};

use tempfile::TempDir;

use crate::drivers::{Launcher, Output};

/// The controller of the faults that are injected into a process.
#[derive(Debug)]
pub struct Shim {
    control: File,
    directory: TempDir,
}

impl Shim {
    /// Creates a shim with no active faults.
    ///
    /// # Errors
    /// If the directory or the control file cannot be written.
    pub fn new() -> io::Result<Self> {
        let directory = tempfile::tempdir()?;
        let mut control = File::create(directory.path().join("orders"))?;
        control.write_all(&[0; 32])?;
        Ok(Self { control, directory })
    }

    /// Preloads the shim into a server. Disk faults apply to the directory `disk`.
    pub fn apply(&self, launcher: Launcher, disk: &Path) -> Launcher {
        let launcher = launcher.env("SHIM_FOLDER", disk);
        self.variables().into_iter().fold(launcher, |it, (name, value)| it.env(name, value))
    }

    /// Returns the environment variables that preload the shim into any process.
    pub fn variables(&self) -> [(&'static str, OsString); 2] {
        let mut libraries = library().into_os_string();
        // Clock steps are relative to the test's clock, which another library may have shifted.
        if let Some(inherited) = env::var_os("LD_PRELOAD") {
            libraries.push(":");
            libraries.push(inherited);
        }
        [("LD_PRELOAD", libraries), ("SHIM_ORDERS", self.directory.path().join("orders").into())]
    }

    /// Sets the wall clock that many seconds ahead of the real one, from now on.
    pub fn step_clock(&self, seconds: i64) {
        self.set_control(0, seconds);
    }

    /// Makes writes and syncs fail with these `errno` values from now on; 0 means no failure.
    pub fn fail(&self, writes: i32, syncs: i32) {
        self.set_control(8, writes.into());
        self.set_control(16, syncs.into());
    }

    /// Makes each read, write and sync of the disk, and each write to the log, take this long. A
    /// shorter delay also shortens the calls in progress.
    pub fn slow_down(&self, delay: Duration) {
        self.set_control(24, i64::try_from(delay.as_millis()).unwrap_or(i64::MAX));
    }

    fn set_control(&self, at: u64, number: i64) {
        self.control.write_all_at(&number.to_ne_bytes(), at).expect("the directory is writable");
    }
}

/// Builds the library once.
fn library() -> PathBuf {
    static DIRECTORY: OnceLock<TempDir> = OnceLock::new();
    let directory = DIRECTORY.get_or_init(|| {
        let directory = tempfile::tempdir().expect("a directory");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/shim.c");
        let args = ["-shared", "-fPIC", "-O1", "-o", "shim.so", source, "-ldl"];
        Output::of(Command::new("cc").current_dir(&directory).args(args)).success();
        directory
    });
    directory.path().join("shim.so")
}
