//! The command line of every server that a test starts.

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::{EXACT, Program, tool};

/// The log message with a server's address.
const LISTENING: &str = "msg=\"Listening on\"";

const FREE_PORT: &str = "--web.listen-address=127.0.0.1:0";

/// Starts campana or Alertmanager in a working directory.
///
/// Unless a flag overrides it, the server listens on a free loopback port, does not gossip, stores
/// its state in `data`, and loads `config.yml` if that file exists.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Launcher {
    executable: PathBuf,
    directory: PathBuf,
    wrapper: Vec<OsString>,
    flags: Vec<String>,
    variables: Vec<(String, OsString)>,
    clears_environment: bool,
}

impl Launcher {
    /// Creates a launcher with the default flags.
    pub fn new(executable: &Path, directory: impl AsRef<Path>) -> Self {
        let (executable, directory) = (executable.into(), directory.as_ref().into());
        Self { executable, directory, ..Self::default() }
    }

    /// Writes `config.yml`.
    pub fn config(self, text: &str) -> Self {
        fs::write(self.directory.join("config.yml"), text).expect("the directory is writable");
        self
    }

    /// Adds flags. Each replaces the default of the same name.
    pub fn flags(mut self, flags: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.flags.extend(flags.into_iter().map(|flag| flag.as_ref().to_owned()));
        self
    }

    /// Adds a flag whose value is a path.
    pub fn path(self, flag: &str, path: &Path) -> Self {
        self.flags([format!("{flag}={}", path.display())])
    }

    /// Enables gossip on a free loopback port.
    pub fn gossip(self) -> Self {
        self.flags(["--cluster.listen-address=127.0.0.1:0"])
    }

    /// Makes campana follow Alertmanager's timing.
    pub fn exact_timing(self) -> Self {
        if self.executable.ends_with("alertmanager") { self } else { self.flags(EXACT) }
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.variables.push((name.into(), value.into()));
        self
    }

    /// Passes only the variables that [`Self::env`] sets.
    pub fn env_clear(self) -> Self {
        Self { clears_environment: true, ..self }
    }

    /// Starts the server through a shell script, in which `"$@"` is its command line.
    pub fn script(mut self, script: &str) -> Self {
        self.wrapper.extend(["sh", "-c", script, "sh"].map(Into::into));
        self
    }

    /// Starts the server in private user and mount namespaces, after a shell command such as
    /// `mount`.
    pub fn in_namespace(mut self, setup: &str) -> Self {
        self.wrapper.extend(["unshare", "--map-root-user", "--mount"].map(Into::into));
        self.script(&format!("{setup} && exec \"$@\""))
    }

    /// Starts the server and waits until it listens.
    ///
    /// # Panics
    /// If the server does not start.
    #[track_caller]
    pub fn start(&self) -> Program {
        match self.try_start() {
            Ok(program) => program,
            Err(why) => panic!("cannot start {self:?}: {why}"),
        }
    }

    /// Like [`Self::start`], for a server that may refuse to start.
    ///
    /// # Errors
    /// The exit status and the log.
    pub fn try_start(&self) -> Result<Program, String> {
        self.try_start_with(Stdio::null())
    }

    /// Like [`Self::try_start`], with a standard input.
    ///
    /// # Errors
    /// The exit status and the log.
    pub fn try_start_with(&self, standard_input: Stdio) -> Result<Program, String> {
        // Concurrent tests hold more connections than the usual soft limit of 1,024 files.
        let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
        setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).expect("a valid limit");

        let words = [&self.wrapper[..], &[self.executable.clone().into()]].concat();
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args(with_defaults(self.defaults(), &self.flags));
        if self.clears_environment {
            command.env_clear();
        }
        command.current_dir(&self.directory).envs(self.variables.clone());
        Program::spawn_with(command, standard_input, LISTENING)
    }

    fn defaults(&self) -> Vec<String> {
        let [data, config] = ["data", "config.yml"].map(|name| self.directory.join(name));
        let mut flags = vec![FREE_PORT.into(), "--cluster.listen-address=".into()];
        flags.push(format!("--storage.path={}", data.display()));
        flags.extend(config.exists().then(|| format!("--config.file={}", config.display())));
        flags
    }
}

/// Starts Prometheus with the `prometheus.yml` of a directory, and a resend delay for alerts.
///
/// # Panics
/// If Prometheus is missing or does not start.
pub fn start_prometheus(directory: &Path, resend_delay: &str) -> Program {
    let mut command = Command::new(tool("prometheus"));
    command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", FREE_PORT]);
    command.current_dir(directory).arg(format!("--rules.alert.resend-delay={resend_delay}"));
    Program::spawn(command, LISTENING).expect("Prometheus starts")
}

/// Returns the defaults that no flag overrides, and the flags. Servers reject a repeated flag.
pub(crate) fn with_defaults(mut defaults: Vec<String>, flags: &[impl AsRef<str>]) -> Vec<String> {
    let flags = flags.iter().map(AsRef::as_ref);
    defaults.retain(|own| flags.clone().all(|it| it.split('=').next() != own.split('=').next()));
    defaults.extend(flags.map(str::to_owned));
    defaults
}
