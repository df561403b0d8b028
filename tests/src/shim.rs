//! Fault injection for real processes: an `LD_PRELOAD` library that shifts the wall clock and makes
//! the disk fail, controlled by the test while the process runs.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
    time::Duration,
};

use tempfile::TempDir;

/// The controller of the faults that are injected into a process.
#[derive(Debug)]
pub struct Shim {
    control: File,
    directory: TempDir,
}

impl Shim {
    /// Creates a shim with no active faults. Prints a notice and returns `None` if there is no C
    /// compiler.
    ///
    /// # Errors
    /// If the directory or the control file cannot be written.
    pub fn new() -> io::Result<Option<Self>> {
        if library().is_none() {
            return Ok(None);
        }
        let directory = tempfile::tempdir()?;
        let mut control = File::create(directory.path().join("orders"))?;
        control.write_all(&[0; 32])?;
        Ok(Some(Self { control, directory }))
    }

    /// Preloads the shim into a command. Disk faults apply to the directory `disk`.
    ///
    /// # Panics
    /// If the library was not built because there is no C compiler.
    pub fn apply(&self, command: &mut Command, disk: &Path) {
        command
            .env("LD_PRELOAD", library().expect("it was built before"))
            .env("SHIM_ORDERS", self.directory.path().join("orders"))
            .env("SHIM_FOLDER", disk);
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
#[allow(clippy::print_stderr, reason = "a test that cannot be set up here says so")]
fn library() -> Option<&'static Path> {
    static LIBRARY: OnceLock<Option<(TempDir, PathBuf)>> = OnceLock::new();
    let built = LIBRARY.get_or_init(|| {
        let directory = tempfile::tempdir().ok()?;
        let source = directory.path().join("shim.c");
        fs::write(&source, include_str!("../testdata/shim.c")).ok()?;
        let to = directory.path().join("shim.so");
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&to).arg(&source).arg("-ldl");
        match cc.output() {
            Err(error) => {
                eprintln!("skipped: there is no C compiler here: {error}");
                None
            }
            Ok(output) => {
                let stderr = String::from_utf8_lossy(&output.stderr);
                assert!(output.status.success(), "the shim does not build: {stderr}");
                Some((directory, to))
            }
        }
    });
    built.as_ref().map(|(_, path)| &**path)
}
