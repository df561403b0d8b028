//! The binaries and the machine of a benchmark run.

use std::{fs, path::Path, process::Command};

use serde::{Deserialize, Serialize};

use crate::Subject;

/// The conditions that all results of a run have in common.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The version and the revision that campana's binaries report.
    pub(crate) version: String,
    pub(crate) commit: String,
    /// Whether `campana` is linked statically.
    pub(crate) is_static: bool,
    /// Alertmanager's version.
    pub(crate) alertmanager: String,
    pub(crate) machine: String,
    pub(crate) is_runner_optimized: bool,
}

impl Origin {
    /// Describes this machine and the binaries.
    ///
    /// # Errors
    /// If a binary does not run, or campana's are not release builds of one commit.
    pub fn detect([alertmanager, campana, campana_std]: &[Subject; 3]) -> Result<Self, String> {
        let commit = version_field(&campana.path, "revision: ")?;
        let other = version_field(&campana_std.path, "revision: ")?;
        if !campana.is_smoke && (commit != other || commit == "unknown") {
            return Err(format!(
                "campana reports revision {commit} and campana-std {other}; \
                 set CAMPANA_BIN to a directory with `dist` builds of one commit"
            ));
        }
        let binary = fs::read(&campana.path).map_err(|e| format!("cannot read campana: {e}"))?;
        Ok(Self {
            version: version_field(&campana.path, "version ")?,
            commit,
            // A dynamically linked binary names its loader in the first page.
            is_static: !binary.windows(4).take(4096).any(|bytes| bytes == b"/ld-"),
            alertmanager: version_field(&alertmanager.path, "version ")?,
            machine: machine(),
            is_runner_optimized: !cfg!(debug_assertions),
        })
    }
}

/// Returns the word after `key` in the output of `--version`.
fn version_field(program: &Path, key: &str) -> Result<String, String> {
    let name = program.display();
    let output = Command::new(program).arg("--version").output();
    let output = output.map_err(|e| format!("cannot run {name}: {e}"))?;
    let text = String::from_utf8_lossy_owned([output.stdout, output.stderr].concat());
    let word = text.split_once(key).and_then(|(_, rest)| rest.split([' ', ',', ')']).next());
    word.map(str::to_owned).ok_or(format!("{name} --version does not print {key:?}"))
}

fn machine() -> String {
    let file = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let line = |text: String, key: &str| {
        let found = text.lines().find_map(|line| line.strip_prefix(key).map(str::to_owned));
        found.unwrap_or_default().trim_start_matches([' ', '\t', ':']).to_owned()
    };
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpu = line(file("/proc/cpuinfo"), "model name");
    let memory = line(file("/proc/meminfo"), "MemTotal");
    let kibibytes: f64 = memory.trim_end_matches(" kB").parse().unwrap_or_default();
    let memory = format!("{:.0} GiB", kibibytes / f64::from(1 << 20));
    let kernel = file("/proc/sys/kernel/osrelease");
    format!("{cores} cores, {cpu}, {memory}, Linux {}", kernel.trim())
}
