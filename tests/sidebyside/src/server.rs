//! A server under measurement, and its resource usage.

use std::{
    fmt, fs,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use campana_tests::drivers::Program;
use nix::{
    time::{clock_getcpuclockid, clock_gettime},
    unistd::Pid,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tempfile::TempDir;

use super::client::Client;

/// The timeout for a server to become ready or idle.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A server implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Implementation {
    /// Alertmanager.
    Alertmanager,
    /// campana on smol.
    Campana,
    /// campana on threads.
    CampanaStd,
}

impl Implementation {
    /// The implementations that every scenario measures.
    pub const ALL: [Self; 3] = [Self::Alertmanager, Self::Campana, Self::CampanaStd];

    /// Returns the name of the binary.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alertmanager => "alertmanager",
            Self::Campana => "campana",
            Self::CampanaStd => "campana-std",
        }
    }
}

impl fmt::Display for Implementation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A running server with its files.
#[derive(Debug)]
pub(crate) struct Server {
    /// The implementation.
    pub(crate) which: Implementation,
    /// The process.
    pub(crate) program: Program,
    /// The time from the start of the process until it reported ready.
    pub(crate) ready_after: Duration,
    directory: TempDir,
    path: std::path::PathBuf,
    flags: Vec<String>,
}

impl Server {
    /// Starts a server and waits until it is ready. Clustering is off unless a flag enables it.
    ///
    /// # Errors
    /// If the server does not start.
    pub(crate) fn start(
        which: Implementation,
        path: &Path,
        config: &str,
        flags: &[&str],
    ) -> Result<Self, String> {
        let directory = tempfile::tempdir().map_err(|e| e.to_string())?;
        fs::write(directory.path().join("config.yml"), config).map_err(|e| e.to_string())?;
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
    pub(crate) fn restart(&mut self, is_clean: bool) -> Result<(), String> {
        if is_clean {
            self.program.stop()?;
        } else {
            self.program.kill();
        }
        (self.program, self.ready_after) = spawn(&self.path, self.directory.path(), &self.flags)?;
        Ok(())
    }

    /// Replaces the configuration file and reloads it.
    pub(crate) fn reload(&self, config: &str) -> Result<(), String> {
        fs::write(self.directory.path().join("config.yml"), config).map_err(|e| e.to_string())?;
        self.connect()?.request_ok("POST", "/-/reload", b"").map(drop)
    }

    /// Posts bodies over several concurrent connections and returns the latency of each.
    pub(crate) fn post_all(
        &self,
        path: &str,
        bodies: &[Vec<u8>],
        connections: usize,
    ) -> Result<Vec<Duration>, String> {
        let post = |bodies: &[Vec<u8>]| -> Result<Vec<Duration>, String> {
            let mut client = self.connect()?;
            bodies.iter().map(|body| Ok(client.request_ok("POST", path, body)?.took)).collect()
        };
        thread::scope(|scope| {
            let shares = bodies.chunks(bodies.len().div_ceil(connections));
            let workers: Vec<_> = shares.map(|share| scope.spawn(move || post(share))).collect();
            let mut latencies = Vec::new();
            for worker in workers {
                latencies.extend(worker.join().expect("a client does not panic")?);
            }
            Ok(latencies)
        })
    }

    /// Returns the parsed response to a GET request.
    pub(crate) fn json<T: DeserializeOwned>(&self, path: &str) -> Result<T, String> {
        let mut client = self.connect()?;
        client.request_ok("GET", path, b"")?;
        serde_json::from_slice(client.body()).map_err(|e| format!("{path}: {e}"))
    }

    /// Returns the sum of a metric's samples.
    pub(crate) fn metric(&self, name: &str) -> Result<f64, String> {
        let mut client = self.connect()?;
        client.request_ok("GET", "/metrics", b"")?;
        let text = String::from_utf8_lossy(client.body());
        let lines = text.lines().filter(|line| line.starts_with(name));
        Ok(lines.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).sum())
    }

    /// Runs `work`, and also returns the CPU seconds that the server uses until it is idle again.
    pub(crate) fn cpu_of<T>(
        &self,
        work: impl FnOnce() -> Result<T, String>,
    ) -> Result<(f64, T), String> {
        let before = self.cpu()?;
        let outcome = work()?;
        self.wait_idle()?;
        Ok((self.cpu()? - before, outcome))
    }

    /// Opens a connection to the server.
    ///
    /// # Errors
    /// If the connection fails.
    pub(crate) fn connect(&self) -> Result<Client, String> {
        Client::connect(self.program.address()).map_err(|e| e.to_string())
    }

    /// Returns the CPU time that the process used so far, in seconds.
    ///
    /// # Errors
    /// If the process has exited.
    pub(crate) fn cpu(&self) -> Result<f64, String> {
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
    pub(crate) fn resident(&self) -> Result<f64, String> {
        self.status("VmRSS:")
    }

    /// Returns the peak resident memory, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub(crate) fn peak(&self) -> Result<f64, String> {
        self.status("VmHWM:")
    }

    /// Returns the size of the binary, in bytes.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub(crate) fn size(&self) -> Result<f64, String> {
        let path = format!("/proc/{}/exe", self.program.id());
        Ok(fs::metadata(path).map_err(|e| e.to_string())?.len() as f64)
    }

    /// Waits until the server is idle, using less than 5% of a CPU.
    ///
    /// # Errors
    /// As [`Self::cpu`].
    pub(crate) fn wait_idle(&self) -> Result<(), String> {
        let end = Instant::now() + TIMEOUT;
        let mut before = self.cpu()?;
        while Instant::now() < end {
            thread::sleep(Duration::from_millis(200));
            let now = self.cpu()?;
            if now - before < 0.01 {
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
