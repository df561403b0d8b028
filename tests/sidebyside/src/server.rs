//! A server under measurement, and what the kernel says about it.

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

/// How long a server may take from its start until it is ready.
const PATIENCE: Duration = Duration::from_secs(120);

/// Who is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Which {
    /// Alertmanager.
    Alertmanager,
    /// campana on smol.
    Campana,
    /// campana on threads.
    CampanaStd,
}

impl Which {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Alertmanager, Self::Campana, Self::CampanaStd];

    /// Returns the name of the program.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alertmanager => "alertmanager",
            Self::Campana => "campana",
            Self::CampanaStd => "campana-std",
        }
    }

    /// Returns who has a name.
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|which| which.name() == name)
    }
}

impl fmt::Display for Which {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A running server with its files.
#[derive(Debug)]
pub struct Server {
    /// Who it is.
    pub which: Which,
    /// The process.
    pub program: Program,
    /// From the start of the process until it said that it is ready.
    pub ready_after: Duration,
    folder: TempDir,
    path: std::path::PathBuf,
    flags: Vec<String>,
}

impl Server {
    /// Starts a server without a cluster and waits until it is ready.
    ///
    /// # Errors
    /// Why it did not come up.
    pub fn start(which: Which, path: &Path, config: &str, flags: &[&str]) -> Result<Self, String> {
        Self::start_in(which, path, Self::prepare(config, &[])?, flags)
    }

    /// Makes the folder of a server. `log` is a notification log as Alertmanager leaves it, or
    /// empty.
    pub(crate) fn prepare(config: &str, log: &[u8]) -> Result<TempDir, String> {
        let prepare = || -> io::Result<TempDir> {
            let folder = tempfile::tempdir()?;
            fs::write(folder.path().join("config.yml"), config)?;
            if !log.is_empty() {
                fs::create_dir(folder.path().join("data"))?;
                let mut file = fs::File::create(folder.path().join("data/nflog"))?;
                file.write_all(log)?;
                // Or the system would write it while something is measured.
                file.sync_all()?;
            }
            Ok(folder)
        };
        prepare().map_err(|e| e.to_string())
    }

    /// As [`Self::start`], in a folder that was [prepared](Self::prepare).
    pub(crate) fn start_in(
        which: Which,
        path: &Path,
        folder: TempDir,
        flags: &[&str],
    ) -> Result<Self, String> {
        let mut flags: Vec<String> = flags.iter().map(|&flag| flag.to_owned()).collect();
        if !flags.iter().any(|flag| flag.starts_with("--cluster.listen-address")) {
            flags.push("--cluster.listen-address=".into());
        }
        if which != Which::Alertmanager {
            // Nobody waits for known senders: Alertmanager does not, either.
            flags.push("--dispatch.warm-up=0s".into());
        }
        let (program, ready_after) = spawn(path, folder.path(), &flags)?;
        Ok(Self { which, program, ready_after, folder, path: path.to_owned(), flags })
    }

    /// Ends the server, with or without a warning, and starts it again on its files.
    ///
    /// # Errors
    /// As [`Self::start`], or that it does not end.
    pub fn restart(&mut self, is_clean: bool) -> Result<(), String> {
        if is_clean {
            self.program.stop()?;
        } else {
            self.program.kill();
        }
        (self.program, self.ready_after) = spawn(&self.path, self.folder.path(), &self.flags)?;
        Ok(())
    }

    /// Lets it run only while nothing else wants to, as if it were on another machine.
    pub(crate) fn stand_back(&self) -> Result<(), String> {
        let pid = self.program.id().to_string();
        let status =
            Command::new("chrt").args(["--idle", "--all-tasks", "--pid", "0", &pid]).status();
        let status = status.map_err(|e| format!("chrt: {e} (it comes with util-linux)"))?;
        if status.success() { Ok(()) } else { Err(format!("chrt: {status}")) }
    }

    /// Replaces the configuration file, for the next reload.
    ///
    /// # Errors
    /// That it cannot be written.
    pub fn write_config(&self, config: &str) -> Result<(), String> {
        fs::write(self.folder.path().join("config.yml"), config).map_err(|e| e.to_string())
    }

    /// Returns when it last wrote down its log: Alertmanager in a file of its own, campana in its
    /// checkpoint.
    pub fn saved_at(&self) -> Option<SystemTime> {
        let file = if self.which == Which::Alertmanager { "nflog" } else { CHECKPOINT_FILE };
        fs::metadata(self.folder.path().join("data").join(file)).ok()?.modified().ok()
    }

    /// Returns where it listens.
    pub fn address(&self) -> SocketAddr {
        self.program.address()
    }

    /// Opens a connection to it.
    ///
    /// # Errors
    /// That it does not take one.
    pub fn connect(&self) -> Result<Client, String> {
        Client::connect(self.address()).map_err(|e| e.to_string())
    }

    /// Returns the CPU time that the process used so far, in seconds.
    ///
    /// # Errors
    /// That the process has ended.
    pub fn cpu(&self) -> Result<f64, String> {
        // The clock of another process counts nanoseconds; /proc has hundredths of a second.
        let used = clock_getcpuclockid(Pid::from_raw(self.program.id() as i32))
            .and_then(clock_gettime)
            .map_err(|error| format!("the CPU time of {}: {error}", self.which))?;
        Ok(Duration::from(used).as_secs_f64())
    }

    /// Returns the memory that it occupies now, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn resident(&self) -> Result<f64, String> {
        self.status("VmRSS:")
    }

    /// Returns the most memory that it ever occupied, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn peak(&self) -> Result<f64, String> {
        self.status("VmHWM:")
    }

    /// Returns the size of the program's file, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn size(&self) -> Result<f64, String> {
        let path = format!("/proc/{}/exe", self.program.id());
        Ok(fs::metadata(path).map_err(|e| e.to_string())?.len() as f64)
    }

    /// Waits until the server is at rest: it uses less than a twentieth of a CPU.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub fn rest(&self) -> Result<(), String> {
        let end = Instant::now() + PATIENCE;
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

fn spawn(path: &Path, folder: &Path, flags: &[String]) -> Result<(Program, Duration), String> {
    let address = campana_tests::cluster::free_address();
    let mut command = Command::new(path);
    command
        .arg(format!("--config.file={}", folder.join("config.yml").display()))
        .arg(format!("--storage.path={}", folder.join("data").display()))
        .arg(format!("--web.listen-address={address}"))
        .arg("--log.level=warn")
        .args(flags);
    let began = Instant::now();
    let mut program = Program::spawn_at(command, Stdio::null(), address)?;
    loop {
        let is_ready = Client::connect(address)
            .and_then(|mut client| client.get("/-/ready"))
            .is_ok_and(|answer| answer.status == 200);
        if is_ready {
            return Ok((program, began.elapsed()));
        }
        if began.elapsed() > PATIENCE || program.has_ended() {
            return Err(format!("it is not ready:\n{}", program.log().join("\n")));
        }
        thread::sleep(Duration::from_micros(500));
    }
}
