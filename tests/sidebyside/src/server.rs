//! A server under measurement, and its resource usage.

use std::{
    fmt, fs,
    io::{self, Write as _},
    net::SocketAddr,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant, SystemTime},
};

use nix::{
    time::{clock_getcpuclockid, clock_gettime},
    unistd::Pid,
};
use tempfile::TempDir;

use super::client::Client;
use campana_core::persist::CHECKPOINT_FILE;
use campana_tests::drivers::Program;

/// The timeout for a server to become ready.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A server implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Implementation {
    /// Alertmanager.
    Alertmanager,
    /// campana on smol.
    Campana,
    /// campana on threads.
    CampanaStd,
    /// campana on smol, linked statically with musl. Only some scenarios measure it.
    CampanaStatic,
}

impl Implementation {
    /// The implementations that every scenario measures.
    pub const ALL: [Self; 3] = [Self::Alertmanager, Self::Campana, Self::CampanaStd];

    /// Returns the name in results, which is that of the binary for [`Self::ALL`].
    pub fn name(self) -> &'static str {
        match self {
            Self::Alertmanager => "alertmanager",
            Self::Campana => "campana",
            Self::CampanaStd => "campana-std",
            Self::CampanaStatic => "campana-static",
        }
    }

    /// Returns the implementation with this name.
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().chain([Self::CampanaStatic]).find(|which| which.name() == name)
    }
}

impl fmt::Display for Implementation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A running server with its files.
#[derive(Debug)]
pub struct Server {
    /// The implementation.
    pub which: Implementation,
    /// The process.
    pub program: Program,
    /// The time from the start of the process until it reported ready.
    pub ready_after: Duration,
    directory: TempDir,
    path: std::path::PathBuf,
    flags: Vec<String>,
}

impl Server {
    /// Starts a server without a cluster and waits until it is ready.
    ///
    /// # Errors
    /// If the server does not start.
    pub fn start(
        which: Implementation,
        path: &Path,
        config: &str,
        flags: &[&str],
    ) -> Result<Self, String> {
        Self::start_in(which, path, Self::prepare(config, &[])?, flags)
    }

    /// Creates a server's directory. `log` is an Alertmanager notification log file, or empty.
    pub(crate) fn prepare(config: &str, log: &[u8]) -> Result<TempDir, String> {
        let prepare = || -> io::Result<TempDir> {
            let directory = tempfile::tempdir()?;
            fs::write(directory.path().join("config.yml"), config)?;
            if !log.is_empty() {
                fs::create_dir(directory.path().join("data"))?;
                let mut file = fs::File::create(directory.path().join("data/nflog"))?;
                file.write_all(log)?;
                // Otherwise the kernel would write the file back during a measurement.
                file.sync_all()?;
            }
            Ok(directory)
        };
        prepare().map_err(|e| e.to_string())
    }

    /// As [`Self::start`], in a [prepared](Self::prepare) directory.
    pub(crate) fn start_in(
        which: Implementation,
        path: &Path,
        directory: TempDir,
        flags: &[&str],
    ) -> Result<Self, String> {
        let mut flags: Vec<String> = flags.iter().map(|&flag| flag.to_owned()).collect();
        if !flags.iter().any(|flag| flag.starts_with("--cluster.listen-address")) {
            flags.push("--cluster.listen-address=".into());
        }
        if which != Implementation::Alertmanager {
            // Disable the warm-up, which Alertmanager does not have.
            flags.push("--dispatch.warm-up=0s".into());
        }
        let (program, ready_after) = spawn(path, directory.path(), &flags)?;
        Ok(Self { which, program, ready_after, directory, path: path.to_owned(), flags })
    }

    /// Stops or kills the server, and restarts it on the same files.
    ///
    /// # Errors
    /// As [`Self::start`], or if the server does not exit.
    pub fn restart(&mut self, is_clean: bool) -> Result<(), String> {
        if is_clean {
            self.program.stop()?;
        } else {
            self.program.kill();
        }
        (self.program, self.ready_after) = spawn(&self.path, self.directory.path(), &self.flags)?;
        Ok(())
    }

    /// Gives the server idle scheduling priority, to approximate running it on another machine.
    pub(crate) fn set_idle_priority(&self) -> Result<(), String> {
        let pid = self.program.id().to_string();
        let status =
            Command::new("chrt").args(["--idle", "--all-tasks", "--pid", "0", &pid]).status();
        let status = status.map_err(|e| format!("chrt: {e} (it comes with util-linux)"))?;
        if status.success() { Ok(()) } else { Err(format!("chrt: {status}")) }
    }

    /// Replaces the configuration file, for the next reload.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_config(&self, config: &str) -> Result<(), String> {
        fs::write(self.directory.path().join("config.yml"), config).map_err(|e| e.to_string())
    }

    /// Returns when the server last saved its notification log: Alertmanager to `nflog`, campana to
    /// its checkpoint.
    pub fn saved_at(&self) -> Option<SystemTime> {
        let file =
            if self.which == Implementation::Alertmanager { "nflog" } else { CHECKPOINT_FILE };
        fs::metadata(self.directory.path().join("data").join(file)).ok()?.modified().ok()
    }

    /// Returns the listen address.
    pub fn address(&self) -> SocketAddr {
        self.program.address()
    }

    /// Opens a connection to the server.
    ///
    /// # Errors
    /// If the connection fails.
    pub fn connect(&self) -> Result<Client, String> {
        Client::connect(self.address()).map_err(|e| e.to_string())
    }

    /// Returns the CPU time that the process used so far, in seconds.
    ///
    /// # Errors
    /// If the process has exited.
    pub fn cpu(&self) -> Result<f64, String> {
        // A process's CPU clock has nanosecond resolution, while /proc has only 10 ms.
        let used = clock_getcpuclockid(Pid::from_raw(self.program.id() as i32))
            .and_then(clock_gettime)
            .map_err(|error| format!("the CPU time of {}: {error}", self.which))?;
        Ok(Duration::from(used).as_secs_f64())
    }

    /// Returns the current resident memory, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn resident(&self) -> Result<f64, String> {
        self.status("VmRSS:")
    }

    /// Returns the peak resident memory, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn peak(&self) -> Result<f64, String> {
        self.status("VmHWM:")
    }

    /// Returns the size of the binary, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn size(&self) -> Result<f64, String> {
        let path = format!("/proc/{}/exe", self.program.id());
        Ok(fs::metadata(path).map_err(|e| e.to_string())?.len() as f64)
    }

    /// Waits until the server is idle, using less than 5% of a CPU.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn wait_idle(&self) -> Result<(), String> {
        let end = Instant::now() + TIMEOUT;
        let mut before = self.cpu()?;
        while Instant::now() < end {
            thread::sleep(Duration::from_millis(400));
            let now = self.cpu()?;
            if now - before < 0.02 {
                break;
            }
            before = now;
        }
        Ok(())
    }

    fn status(&self, key: &str) -> Result<f64, String> {
        let status = self.proc("status")?;
        let line = status.lines().find_map(|line| line.strip_prefix(key)).ok_or("no such line")?;
        let kib: f64 = line.trim().trim_end_matches(" kB").parse().map_err(|_| "no number")?;
        Ok(kib * 1024.0)
    }

    fn proc(&self, file: &str) -> Result<String, String> {
        let path = format!("/proc/{}/{file}", self.program.id());
        fs::read_to_string(&path).map_err(|e| format!("{path}: {e}"))
    }
}

fn spawn(path: &Path, directory: &Path, flags: &[String]) -> Result<(Program, Duration), String> {
    let address = campana_tests::cluster::free_address();
    let mut command = Command::new(path);
    command
        .arg(format!("--config.file={}", directory.join("config.yml").display()))
        .arg(format!("--storage.path={}", directory.join("data").display()))
        .arg(format!("--web.listen-address={address}"))
        .arg("--log.level=warn")
        .args(flags);
    let began = Instant::now();
    let mut program = Program::spawn_at(command, Stdio::null(), address)?;
    loop {
        let is_ready = Client::connect(address)
            .and_then(|mut client| client.get("/-/ready"))
            .is_ok_and(|response| response.status == 200);
        if is_ready {
            return Ok((program, began.elapsed()));
        }
        if began.elapsed() > TIMEOUT || program.has_ended() {
            return Err(format!("it is not ready:\n{}", program.log().join("\n")));
        }
        thread::sleep(Duration::from_micros(500));
    }
}
